//! Items that the first release exported, and that nothing here needs any more.

/// The part of a term that entries keep. It tells terms apart and does not order them.
#[deprecated(note = "use `TermTag`")]
pub type Term = loglog_proto::TermTag;
