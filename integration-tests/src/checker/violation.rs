//! Violation: one way in which a history breaks what the log promises, with the facts that tell
//! where to look.
//!
//! Keeps:  each is printed in one line.

use std::fmt;

use loglog_proto::entry::EntryError;
use loglog_proto::error::Code;
use loglog_proto::response::Appended;
use loglog_proto::{NodeId, Offset, Sequence, TermTag};

use super::fact::Fact;
use crate::history::{Author, CursorAction, OpId, Tick};

/// Who told some bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// What a node held in the end.
    Final(NodeId),
    Read(NodeId, Tick),
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Final(node) => write!(f, "the final log of node {node}"),
            Self::Read(node, at) => write!(f, "what node {node} served at {at}"),
        }
    }
}

/// What is wrong.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Violation {
    // The log itself.
    /// Nothing to judge by.
    #[error("no node's final log was recorded")]
    NoFinalLog,
    /// A node has fewer bytes than it says are committed, or begins behind them.
    #[error(
        "node {node}: its log from {start} to {end} does not reach its committed end {committed}"
    )]
    FinalCutShort { node: NodeId, start: Offset, end: Offset, committed: Offset },
    /// Two nodes hold different committed bytes.
    #[error("byte {at} is {found:02x} in {of} and {known:02x} in {other}")]
    NodesDiffer { at: Offset, of: Source, found: u8, other: Source, known: u8 },
    /// A reader got bytes that the log does not have there.
    #[error("byte {at} is {found:02x} in {of} and {known:02x} in {other}")]
    ReadDiffers { at: Offset, of: Source, found: u8, other: Source, known: u8 },
    /// Two readers got different bytes, from where the log is trimmed by now.
    #[error("byte {at} is {found:02x} in {of} and was {known:02x} in {other}")]
    ByteChanged { at: Offset, of: Source, found: u8, other: Source, known: u8 },
    /// No entry where one must begin.
    #[error("{0}")]
    NotFramed(EntryError),
    /// A final log ends within an entry.
    #[error("the entry at {at} is cut short by the end of what is known, {end}")]
    EntryCutShort { at: Offset, end: Offset },
    /// A node's committed end is none.
    #[error("node {node} says that it has committed up to {committed}, where no batch ends")]
    CommittedWithinBatch { node: NodeId, committed: Offset },
    /// A batch ends where it must not, or does not where it must.
    #[error("the batch before {at} has no end")]
    BatchNotEnded { at: Offset },
    /// A term that had ended before another one.
    #[error("the entry at {at} has term {term}, which had ended before")]
    TermCameBack { at: Offset, term: TermTag },
    /// A term that does not begin with an entry of Raft's own.
    #[error("term {term} begins at {at} with a client's entry")]
    TermNotOpened { at: Offset, term: TermTag },

    // What is in it.
    /// A payload that no operation has.
    #[error("the entry at {at} is nobody's: its payload is that of no operation")]
    Stranger { at: Offset },
    /// A payload of an operation that was not invoked, or never sent.
    #[error("the entry at {at} is that of {op}, which nobody has sent")]
    NeverSent { at: Offset, op: OpId },
    /// Writer or sequence of another.
    #[error(
        "the entry at {at} is that of {op} by {author}, but says writer {writer:016x}, sequence \
         {sequence}"
    )]
    WrongAuthor { at: Offset, op: OpId, author: Author, writer: u64, sequence: Sequence },
    /// An operation more than once.
    #[error("{op} is in the log twice, at {first} and at {second}")]
    Twice { op: OpId, first: Offset, second: Offset },
    /// A writer's sequences out of order, or one of them twice.
    #[error("writer {writer:016x}: sequence {found} at {at} behind sequence {before}")]
    SequenceOrder { writer: u64, at: Offset, found: Sequence, before: Sequence },
    /// A pipeline's appends out of order.
    #[error("{op}, {author}, lies at {at}, behind {behind}, which was handed in later")]
    PipelineOrder { op: OpId, author: Author, at: Offset, behind: OpId },
    /// An entry without the one that it was to follow.
    #[error(
        "{op}, {author}, is at {at}; it named {named} as the entry before it, and that is {found}"
    )]
    Hole { op: OpId, author: Author, at: Offset, named: String, found: String },

    // Answers to appends.
    /// Acknowledged, and not in the log.
    #[error("{op} was acknowledged for {} at {at}, and is not in the log", acknowledged.offset)]
    AcknowledgedLost { op: OpId, at: Tick, acknowledged: Appended },
    /// Acknowledged as something else than what is in the log.
    #[error(
        "{op} was acknowledged as {} to {} in term {}, and is {} to {} in term {}",
        acknowledged.offset, acknowledged.end, acknowledged.term, found.offset, found.end, found.term
    )]
    AcknowledgedElsewhere { op: OpId, acknowledged: Appended, found: Appended },
    /// Acknowledged with an extent that its payload cannot have.
    #[error("{op} was acknowledged as {offset} to {end}; its entry has {length} bytes")]
    AcknowledgedLength { op: OpId, offset: Offset, end: Offset, length: u64 },
    /// Two operations in one place: at least one of them is not there, even where nobody can
    /// look any more.
    #[error("{one} and {other} were both acknowledged for byte {at}")]
    PlacesOverlap { one: OpId, other: OpId, at: Offset },
    /// Retries of one operation with different answers.
    #[error("{op} was acknowledged at {} in term {}, and again at {} in term \
        {}", first.offset, first.term, again.offset, again.term)]
    RetriesDisagree { op: OpId, first: Appended, again: Appended },
    /// It was said that this is not in the log and never will be.
    #[error("{op} was refused for good ({code}), and is in the log at {at}")]
    RefusedInLog { op: OpId, at: Offset, code: Code },
    /// A refusal that proves that no attempt was or will be written, beside an acknowledgement.
    #[error("{op} was acknowledged at {acknowledged}, and refused since the log ends at {end}")]
    RefusedAndAcknowledged { op: OpId, acknowledged: Offset, end: Offset },
    /// It is elsewhere than its condition allows.
    #[error("{op} was to be the first client's entry from {expected} on, and lies at {found}")]
    ExpectedEndIgnored { op: OpId, expected: Offset, found: Offset },
    /// A conflict that was none.
    #[error("{op} expected {expected:?} and was refused at {at} for an end {end}: {why}")]
    ConflictUntrue { op: OpId, expected: Option<Offset>, end: Offset, at: Tick, why: &'static str },

    // Time.
    /// An operation lies before one that was over before it began.
    #[error(
        "{op} was invoked at {invoked} and lies at {at}, before the end that was known: {fact}"
    )]
    RealTimeOrder { op: OpId, invoked: Tick, at: Offset, fact: Fact },
    /// An operation lies in a part of the log that was seen as committed before
    /// the operation began.
    #[error("{op} was invoked at {invoked} and lies at {at}, before an end that was seen: {fact}")]
    WrittenIntoThePast { op: OpId, invoked: Tick, at: Offset, fact: Fact },
    /// A linearizable end before what was acknowledged.
    #[error(
        "the linearizable end of node {node}, {end}, asked for at {invoked}, is older than this: \
         {fact}"
    )]
    StaleEnd { node: NodeId, end: Offset, invoked: Tick, fact: Fact },
    /// A linearizable end before another one.
    #[error(
        "the linearizable end of node {node}, {end}, asked for at {invoked}, went back behind \
         this: {fact}"
    )]
    EndWentBack { node: NodeId, end: Offset, invoked: Tick, fact: Fact },
    /// A linearizable end before what somebody saw as committed.
    #[error(
        "the linearizable end of node {node}, {end}, asked for at {invoked}, is older than what \
         was seen: {fact}"
    )]
    EndBehindSeen { node: NodeId, end: Offset, invoked: Tick, fact: Fact },
    /// A conflict judged by an old end.
    #[error("{op}, sent at {sent}, was refused for an end {end} that is older than this: {fact}")]
    StaleConflict { op: OpId, sent: Tick, end: Offset, fact: Fact },

    // Readers.
    /// More than committed.
    #[error(
        "the read of node {node} at {offset}: {length} bytes go beyond the end {end} that it tells"
    )]
    ReadBeyondEnd { node: NodeId, offset: Offset, length: usize, end: Offset },
    /// More than asked for.
    #[error("the read of node {node} at {offset}: {length} bytes, {limit} asked for")]
    ReadTooLong { node: NodeId, offset: Offset, length: usize, limit: u64 },
    /// Told as committed, and not there in the end.
    #[error("an end beyond the final one, {last}: {fact}")]
    EndBeyondFinal { fact: Fact, last: Offset },
    /// Told as an end, and within a batch or an entry.
    #[error("an end at which no batch ends: {0}")]
    EndWithinBatch(Fact),
    /// *Beyond the end*, of an offset that is not.
    #[error("node {node} refused {offset} as beyond the end {end}")]
    BeyondEndUntrue { node: NodeId, offset: Offset, end: Offset },
    /// A decoded entry that the log does not have there.
    #[error("reader {reader} saw {op:?} from {offset} to {end}, where it is not")]
    SightingDiffers { reader: u64, op: Option<OpId>, offset: Offset, end: Offset },
    /// A reader who met an entry again, or left one out.
    #[error("reader {reader} saw the entry at {offset} next, after the one at {before}")]
    SightingOrder { reader: u64, offset: Offset, before: Offset },

    // Trims.
    /// The log begins behind what anybody has asked for.
    #[error(
        "{what} says that the log starts at {start}, and nobody had asked for more than {asked}"
    )]
    TrimmedTooFar { what: String, start: Offset, asked: Offset },
    /// The start went back.
    #[error(
        "{what} says that the log starts at {start}, and in the end no node's starts behind {last}"
    )]
    StartWentBack { what: String, start: Offset, last: Offset },
    /// The log begins within an entry.
    #[error("{what} says that the log starts at {start}, where no entry begins")]
    StartWithinEntry { what: String, start: Offset },
    /// *Trimmed*, of an offset that is not.
    #[error("node {node} refused {offset} as trimmed, with the start {start}")]
    TrimmedUntrue { node: NodeId, offset: Offset, start: Offset },

    // Names.
    /// No order of the requests about a cursor explains this answer.
    #[error(
        "cursor '{name}': {action:?}, invoked at {invoked}, was answered with {told:?} at \
         {completed}, but the cursor stood at one of {possible:?}"
    )]
    StaleCursor {
        name: String,
        action: CursorAction,
        invoked: Tick,
        completed: Tick,
        told: Option<Offset>,
        possible: Vec<Option<Offset>>,
    },
    /// A name that nobody released stands for two writers.
    #[error("the name '{name}' was that of writer {one:016x}, and of writer {other:016x}")]
    WriterChanged { name: String, one: u64, other: u64 },
    /// A named writer's last sequence is older than one that was known before.
    #[error("writer '{name}', asked for at {invoked}, had got to {last:?}, but {known} was known")]
    StaleWriter { name: String, invoked: Tick, last: Option<u64>, known: u64 },
    /// A named writer's last sequence is that of no append.
    #[error("writer '{name}' had got to {last} at {completed}, which nobody had sent")]
    WriterAhead { name: String, completed: Tick, last: u64 },

    // The history itself.
    /// The run proves nothing.
    #[error("too little happened: {seen} of {wanted} {what}")]
    TooLittle { what: String, seen: u64, wanted: u64 },
    /// Two operations are one, by id or by author: whoever recorded this made a mistake.
    #[error("the history names {one} and {other} alike: {author}")]
    NamedAlike { one: OpId, other: OpId, author: Author },
}
