//! Every public item of one release. If this file does not compile, a program that was written
//! against that release does not compile either: bring back what went, and leave this file alone.
//!
//! Written by `rust_interface.py`. Nothing here runs.

/// A value of whatever type is needed.
const fn any<T>() -> T { loop {} }
/// A value of a type that has no public name.
const fn like<T>(_: &T) -> T { loop {} }
/// A user's type that implements a trait. `N` tells the implementations apart. Nothing is known of
/// `T`, so a new supertrait such as `Send` is noticed.
struct Mine<const N: usize, T>(T);

// loglog::ActorStatus
fn _0(it: loglog::ActorStatus) -> loglog::ActorStatus { it }

// loglog_client::ActorStatus
fn _1(it: loglog_client::ActorStatus) -> loglog::ActorStatus { it }

// loglog::ActorStatus.name
fn _2(mut it: loglog::ActorStatus) { let _: *mut std::string::String = &raw mut it.name; }

// loglog::ActorStatus.kind
fn _3(mut it: loglog::ActorStatus) { let _: *mut std::string::String = &raw mut it.kind; }

// loglog::ActorStatus.parent
fn _4(mut it: loglog::ActorStatus) { let _: *mut std::string::String = &raw mut it.parent; }

// loglog::ActorStatus.state
fn _5(mut it: loglog::ActorStatus) { let _: *mut std::string::String = &raw mut it.state; }

// loglog::ActorStatus.mailbox
fn _6(mut it: loglog::ActorStatus) { let _: *mut u64 = &raw mut it.mailbox; }

// loglog::ActorStatus.handled
fn _7(mut it: loglog::ActorStatus) { let _: *mut u64 = &raw mut it.handled; }

// loglog::ActorStatus.restarts
fn _8(mut it: loglog::ActorStatus) { let _: *mut u64 = &raw mut it.restarts; }

// loglog::ActorStatus.last_panic
fn _9(mut it: loglog::ActorStatus) { let _: *mut std::option::Option<std::string::String> = &raw mut
    it.last_panic; }

// loglog::ActorStatus literal
fn _10(mut it: loglog::ActorStatus) { it = loglog::ActorStatus { name: any(), kind: any(), parent:
    any(), state: any(), mailbox: any(), handled: any(), restarts: any(), last_panic: any() }; }

// loglog::ActorStatus traits
fn _11() where loglog::ActorStatus: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::ActorStatus: serde::de::Deserialize<'de>
fn _12<'any, 'de>() where loglog::ActorStatus: std::default::Default { fn needs<'any, 'de>() where
    loglog::ActorStatus: std::default::Default, loglog::ActorStatus: serde::de::Deserialize<'de> {}
    needs() }

// loglog::AppendAtError
fn _13(it: loglog::AppendAtError) -> loglog::AppendAtError { it }

// loglog_client::AppendAtError
fn _14(it: loglog_client::AppendAtError) -> loglog::AppendAtError { it }

// loglog::AppendAtError::Overtaken
fn _15(mut it: loglog::AppendAtError) { if let loglog::AppendAtError::Overtaken { .. } = it {} }

// loglog::AppendAtError::Overtaken.last
fn _16(mut it: loglog::AppendAtError) { if let loglog::AppendAtError::Overtaken { last: field, .. }
    = &mut it { let _: *mut u64 = &raw mut *field; } }

// loglog::AppendAtError::Overtaken literal
fn _17(mut it: loglog::AppendAtError) { it = loglog::AppendAtError::Overtaken { last: any() }; }

// loglog::AppendAtError::SetBack
fn _18(mut it: loglog::AppendAtError) { if let loglog::AppendAtError::SetBack { .. } = it {} }

// loglog::AppendAtError::SetBack.known
fn _19(mut it: loglog::AppendAtError) { if let loglog::AppendAtError::SetBack { known: field, .. } =
    &mut it { let _: *mut u64 = &raw mut *field; } }

// loglog::AppendAtError::SetBack literal
fn _20(mut it: loglog::AppendAtError) { it = loglog::AppendAtError::SetBack { known: any() }; }

// loglog::AppendAtError::Failed
fn _21(mut it: loglog::AppendAtError) { if let loglog::AppendAtError::Failed { .. } = it {} }

// loglog::AppendAtError::Failed.0
fn _22(mut it: loglog::AppendAtError) { if let loglog::AppendAtError::Failed { 0: field, .. } = &mut
    it { let _: *mut loglog::Error = &raw mut *field; } }

// loglog::AppendAtError::Failed literal
fn _23(mut it: loglog::AppendAtError) { it = loglog::AppendAtError::Failed(any()); }

// loglog::AppendAtError exhaustive match
fn _24(mut it: loglog::AppendAtError) { match it { loglog::AppendAtError::Overtaken { .. } => {}
    loglog::AppendAtError::SetBack { .. } => {} loglog::AppendAtError::Failed { .. } => {} } }

// loglog::AppendAtError traits
fn _25() where loglog::AppendAtError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::error::Error + std::fmt::Display + std::convert::From<loglog::Error> {}

// loglog::AppendError
fn _26(it: loglog::AppendError) -> loglog::AppendError { it }

// loglog_client::AppendError
fn _27(it: loglog_client::AppendError) -> loglog::AppendError { it }

// loglog::AppendError::TooLarge
fn _28(mut it: loglog::AppendError) { if let loglog::AppendError::TooLarge { .. } = it {} }

// loglog::AppendError::TooLarge.length
fn _29(mut it: loglog::AppendError) { if let loglog::AppendError::TooLarge { length: field, .. } =
    &mut it { let _: *mut usize = &raw mut *field; } }

// loglog::AppendError::TooLarge.max
fn _30(mut it: loglog::AppendError) { if let loglog::AppendError::TooLarge { max: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::AppendError::TooLarge literal
fn _31(mut it: loglog::AppendError) { it = loglog::AppendError::TooLarge { length: any(), max: any()
    }; }

// loglog::AppendError::Conflict
fn _32(mut it: loglog::AppendError) { if let loglog::AppendError::Conflict { .. } = it {} }

// loglog::AppendError::Conflict.expected
fn _33(mut it: loglog::AppendError) { if let loglog::AppendError::Conflict { expected: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::AppendError::Conflict.end
fn _34(mut it: loglog::AppendError) { if let loglog::AppendError::Conflict { end: field, .. } = &mut
    it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::AppendError::Conflict literal
fn _35(mut it: loglog::AppendError) { it = loglog::AppendError::Conflict { expected: any(), end:
    any() }; }

// loglog::AppendError::Refused
fn _36(mut it: loglog::AppendError) { if let loglog::AppendError::Refused { .. } = it {} }

// loglog::AppendError::Refused.refusal
fn _37(mut it: loglog::AppendError) { if let loglog::AppendError::Refused { refusal: field, .. } =
    &mut it { let _: *mut loglog::Refusal = &raw mut *field; } }

// loglog::AppendError::Refused.may_have_happened
fn _38(mut it: loglog::AppendError) { if let loglog::AppendError::Refused { may_have_happened:
    field, .. } = &mut it { let _: *mut bool = &raw mut *field; } }

// loglog::AppendError::Refused.writer
fn _39(mut it: loglog::AppendError) { if let loglog::AppendError::Refused { writer: field, .. } =
    &mut it { let _: *mut loglog::WriterId = &raw mut *field; } }

// loglog::AppendError::Refused.sequence
fn _40(mut it: loglog::AppendError) { if let loglog::AppendError::Refused { sequence: field, .. } =
    &mut it { let _: *mut loglog::Sequence = &raw mut *field; } }

// loglog::AppendError::Refused literal
fn _41(mut it: loglog::AppendError) { it = loglog::AppendError::Refused { refusal: any(),
    may_have_happened: any(), writer: any(), sequence: any() }; }

// loglog::AppendError::TimedOut
fn _42(mut it: loglog::AppendError) { if let loglog::AppendError::TimedOut { .. } = it {} }

// loglog::AppendError::TimedOut.after
fn _43(mut it: loglog::AppendError) { if let loglog::AppendError::TimedOut { after: field, .. } =
    &mut it { let _: *mut std::time::Duration = &raw mut *field; } }

// loglog::AppendError::TimedOut.may_have_happened
fn _44(mut it: loglog::AppendError) { if let loglog::AppendError::TimedOut { may_have_happened:
    field, .. } = &mut it { let _: *mut bool = &raw mut *field; } }

// loglog::AppendError::TimedOut.last
fn _45(mut it: loglog::AppendError) { if let loglog::AppendError::TimedOut { last: field, .. } =
    &mut it { let _: *mut std::option::Option<std::string::String> = &raw mut *field; } }

// loglog::AppendError::TimedOut.writer
fn _46(mut it: loglog::AppendError) { if let loglog::AppendError::TimedOut { writer: field, .. } =
    &mut it { let _: *mut loglog::WriterId = &raw mut *field; } }

// loglog::AppendError::TimedOut.sequence
fn _47(mut it: loglog::AppendError) { if let loglog::AppendError::TimedOut { sequence: field, .. } =
    &mut it { let _: *mut loglog::Sequence = &raw mut *field; } }

// loglog::AppendError::TimedOut literal
fn _48(mut it: loglog::AppendError) { it = loglog::AppendError::TimedOut { after: any(),
    may_have_happened: any(), last: any(), writer: any(), sequence: any() }; }

// loglog::AppendError::UnknownOutcome
fn _49(mut it: loglog::AppendError) { if let loglog::AppendError::UnknownOutcome { .. } = it {} }

// loglog::AppendError::UnknownOutcome.writer
fn _50(mut it: loglog::AppendError) { if let loglog::AppendError::UnknownOutcome { writer: field, ..
    } = &mut it { let _: *mut loglog::WriterId = &raw mut *field; } }

// loglog::AppendError::UnknownOutcome.sequence
fn _51(mut it: loglog::AppendError) { if let loglog::AppendError::UnknownOutcome { sequence: field,
    .. } = &mut it { let _: *mut loglog::Sequence = &raw mut *field; } }

// loglog::AppendError::UnknownOutcome literal
fn _52(mut it: loglog::AppendError) { it = loglog::AppendError::UnknownOutcome { writer: any(),
    sequence: any() }; }

// loglog::AppendError::OtherHistory
fn _53(mut it: loglog::AppendError) { if let loglog::AppendError::OtherHistory { .. } = it {} }

// loglog::AppendError::OtherHistory.offset
fn _54(mut it: loglog::AppendError) { if let loglog::AppendError::OtherHistory { offset: field, .. }
    = &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::AppendError::OtherHistory literal
fn _55(mut it: loglog::AppendError) { it = loglog::AppendError::OtherHistory { offset: any() }; }

// loglog::AppendError::Skipped
fn _56(mut it: loglog::AppendError) { if let loglog::AppendError::Skipped { .. } = it {} }

// loglog::AppendError::Skipped.may_have_happened
fn _57(mut it: loglog::AppendError) { if let loglog::AppendError::Skipped { may_have_happened:
    field, .. } = &mut it { let _: *mut bool = &raw mut *field; } }

// loglog::AppendError::Skipped literal
fn _58(mut it: loglog::AppendError) { it = loglog::AppendError::Skipped { may_have_happened: any()
    }; }

// loglog::AppendError::Closed
fn _59(mut it: loglog::AppendError) { if let loglog::AppendError::Closed { .. } = it {} }

// loglog::AppendError::Closed.may_have_happened
fn _60(mut it: loglog::AppendError) { if let loglog::AppendError::Closed { may_have_happened: field,
    .. } = &mut it { let _: *mut bool = &raw mut *field; } }

// loglog::AppendError::Closed literal
fn _61(mut it: loglog::AppendError) { it = loglog::AppendError::Closed { may_have_happened: any() };
    }

// loglog::AppendError::NoRoom
fn _62(mut it: loglog::AppendError) { if let loglog::AppendError::NoRoom { .. } = it {} }

// loglog::AppendError::NoRoom.after
fn _63(mut it: loglog::AppendError) { if let loglog::AppendError::NoRoom { after: field, .. } = &mut
    it { let _: *mut std::time::Duration = &raw mut *field; } }

// loglog::AppendError::NoRoom literal
fn _64(mut it: loglog::AppendError) { it = loglog::AppendError::NoRoom { after: any() }; }

// loglog::AppendError::is_retryable
const fn _65<'it>(a0: &'it loglog::AppendError) -> bool { <loglog::AppendError>::is_retryable(a0) }

// loglog::AppendError::may_have_happened
const fn _66<'it>(a0: &'it loglog::AppendError) -> bool {
    <loglog::AppendError>::may_have_happened(a0) }

// loglog::AppendError traits
fn _67() where loglog::AppendError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::LeaseError: std::convert::From<loglog::AppendError>
fn _68() where loglog::LeaseError: std::convert::From<loglog::AppendError> {}

// loglog::ServiceError: std::convert::From<loglog::AppendError>
fn _69() where loglog::ServiceError: std::convert::From<loglog::AppendError> {}

// loglog::DecideError<E>: std::convert::From<loglog::AppendError>
fn _70<'any, E>() { fn needs<'any, E>() where loglog::DecideError<E>:
    std::convert::From<loglog::AppendError> {} needs::<E>() }

// loglog::AppendOptions
fn _71(it: loglog::AppendOptions) -> loglog::AppendOptions { it }

// loglog_client::AppendOptions
fn _72(it: loglog_client::AppendOptions) -> loglog::AppendOptions { it }

// loglog::AppendOptions.expect_end
fn _73(mut it: loglog::AppendOptions) { let _: *mut std::option::Option<loglog::Offset> = &raw mut
    it.expect_end; }

// loglog::AppendOptions literal
fn _74(mut it: loglog::AppendOptions) { it = loglog::AppendOptions { expect_end: any() }; }

// loglog::AppendOptions::expect_end
const fn _75(a0: loglog::AppendOptions, a1: loglog::Offset) -> loglog::AppendOptions {
    <loglog::AppendOptions>::expect_end(a0, a1) }

// loglog::AppendOptions traits
fn _76() where loglog::AppendOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Appended
fn _77(it: loglog::Appended) -> loglog::Appended { it }

// loglog_client::Appended
fn _78(it: loglog_client::Appended) -> loglog::Appended { it }

// loglog::Appended.offset
fn _79(mut it: loglog::Appended) { let _: *mut loglog::Offset = &raw mut it.offset; }

// loglog::Appended.end
fn _80(mut it: loglog::Appended) { let _: *mut loglog::Offset = &raw mut it.end; }

// loglog::Appended.term
fn _81(mut it: loglog::Appended) { let _: *mut loglog::TermTag = &raw mut it.term; }

// loglog::Appended literal
fn _82(mut it: loglog::Appended) { it = loglog::Appended { offset: any(), end: any(), term: any() };
    }

// loglog::Appended traits
fn _83() where loglog::Appended: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::ApplyError
fn _84(it: loglog::ApplyError) -> loglog::ApplyError { it }

// loglog::state_machine::ApplyError
fn _85(it: loglog::state_machine::ApplyError) -> loglog::ApplyError { it }

// loglog_client::ApplyError
fn _86(it: loglog_client::ApplyError) -> loglog::ApplyError { it }

// loglog_client::state_machine::ApplyError
fn _87(it: loglog_client::state_machine::ApplyError) -> loglog::ApplyError { it }

// loglog::ApplyError is an alias
fn _88(mut it: loglog::ApplyError) { let _: *mut std::boxed::Box<dyn std::error::Error +
    std::marker::Send + std::marker::Sync> = &raw mut it; }

// loglog::Change
fn _89(it: loglog::Change) -> loglog::Change { it }

// loglog_client::Change
fn _90(it: loglog_client::Change) -> loglog::Change { it }

// loglog::Change::List
fn _91(mut it: loglog::Change) { if let loglog::Change::List { .. } = it {} }

// loglog::Change::List literal
fn _92(mut it: loglog::Change) { it = loglog::Change::List; }

// loglog::Change::Trim
fn _93(mut it: loglog::Change) { if let loglog::Change::Trim { .. } = it {} }

// loglog::Change::Trim.0
fn _94(mut it: loglog::Change) { if let loglog::Change::Trim { 0: field, .. } = &mut it { let _:
    *mut loglog::Offset = &raw mut *field; } }

// loglog::Change::Trim literal
fn _95(mut it: loglog::Change) { it = loglog::Change::Trim(any()); }

// loglog::Change::Add
fn _96(mut it: loglog::Change) { if let loglog::Change::Add { .. } = it {} }

// loglog::Change::Add.0
fn _97(mut it: loglog::Change) { if let loglog::Change::Add { 0: field, .. } = &mut it { let _: *mut
    loglog::NewMember = &raw mut *field; } }

// loglog::Change::Add literal
fn _98(mut it: loglog::Change) { it = loglog::Change::Add(any()); }

// loglog::Change::Promote
fn _99(mut it: loglog::Change) { if let loglog::Change::Promote { .. } = it {} }

// loglog::Change::Promote.0
fn _100(mut it: loglog::Change) { if let loglog::Change::Promote { 0: field, .. } = &mut it { let _:
    *mut loglog::NodeId = &raw mut *field; } }

// loglog::Change::Promote literal
fn _101(mut it: loglog::Change) { it = loglog::Change::Promote(any()); }

// loglog::Change::Remove
fn _102(mut it: loglog::Change) { if let loglog::Change::Remove { .. } = it {} }

// loglog::Change::Remove.0
fn _103(mut it: loglog::Change) { if let loglog::Change::Remove { 0: field, .. } = &mut it { let _:
    *mut loglog::NodeId = &raw mut *field; } }

// loglog::Change::Remove literal
fn _104(mut it: loglog::Change) { it = loglog::Change::Remove(any()); }

// loglog::Change::Replace
fn _105(mut it: loglog::Change) { if let loglog::Change::Replace { .. } = it {} }

// loglog::Change::Replace.0
fn _106(mut it: loglog::Change) { if let loglog::Change::Replace { 0: field, .. } = &mut it { let _:
    *mut loglog::NewMember = &raw mut *field; } }

// loglog::Change::Replace literal
fn _107(mut it: loglog::Change) { it = loglog::Change::Replace(any()); }

// loglog::Change::Lead
fn _108(mut it: loglog::Change) { if let loglog::Change::Lead { .. } = it {} }

// loglog::Change::Lead.0
fn _109(mut it: loglog::Change) { if let loglog::Change::Lead { 0: field, .. } = &mut it { let _:
    *mut loglog::NodeId = &raw mut *field; } }

// loglog::Change::Lead literal
fn _110(mut it: loglog::Change) { it = loglog::Change::Lead(any()); }

// loglog::Change::Upgrade
fn _111(mut it: loglog::Change) { if let loglog::Change::Upgrade { .. } = it {} }

// loglog::Change::Upgrade literal
fn _112(mut it: loglog::Change) { it = loglog::Change::Upgrade; }

// loglog::Change::Names
fn _113(mut it: loglog::Change) { if let loglog::Change::Names { .. } = it {} }

// loglog::Change::Names literal
fn _114(mut it: loglog::Change) { it = loglog::Change::Names; }

// loglog::Change::Name
fn _115(mut it: loglog::Change) { if let loglog::Change::Name { .. } = it {} }

// loglog::Change::Name.0
fn _116(mut it: loglog::Change) { if let loglog::Change::Name { 0: field, .. } = &mut it { let _:
    *mut loglog::NameChange = &raw mut *field; } }

// loglog::Change::Name literal
fn _117(mut it: loglog::Change) { it = loglog::Change::Name(any()); }

// loglog::Change::Since
fn _118(mut it: loglog::Change) { if let loglog::Change::Since { .. } = it {} }

// loglog::Change::Since.unix_ms
fn _119(mut it: loglog::Change) { if let loglog::Change::Since { unix_ms: field, .. } = &mut it {
    let _: *mut u64 = &raw mut *field; } }

// loglog::Change::Since.end
fn _120(mut it: loglog::Change) { if let loglog::Change::Since { end: field, .. } = &mut it { let _:
    *mut loglog::Offset = &raw mut *field; } }

// loglog::Change::Since literal
fn _121(mut it: loglog::Change) { it = loglog::Change::Since { unix_ms: any(), end: any() }; }

// loglog::Change::Segment
fn _122(mut it: loglog::Change) { if let loglog::Change::Segment { .. } = it {} }

// loglog::Change::Segment.0
fn _123(mut it: loglog::Change) { if let loglog::Change::Segment { 0: field, .. } = &mut it { let _:
    *mut loglog::Offset = &raw mut *field; } }

// loglog::Change::Segment literal
fn _124(mut it: loglog::Change) { it = loglog::Change::Segment(any()); }

// loglog::Change exhaustive match
fn _125(mut it: loglog::Change) { match it { loglog::Change::List { .. } => {} loglog::Change::Trim
    { .. } => {} loglog::Change::Add { .. } => {} loglog::Change::Promote { .. } => {}
    loglog::Change::Remove { .. } => {} loglog::Change::Replace { .. } => {} loglog::Change::Lead {
    .. } => {} loglog::Change::Upgrade { .. } => {} loglog::Change::Names { .. } => {}
    loglog::Change::Name { .. } => {} loglog::Change::Since { .. } => {} loglog::Change::Segment {
    .. } => {} } }

// loglog::Change traits
fn _126() where loglog::Change: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::Change: serde::de::Deserialize<'de>
fn _127<'any, 'de>() { fn needs<'any, 'de>() where loglog::Change: serde::de::Deserialize<'de> {}
    needs() }

// loglog::Client
fn _128(it: loglog::Client) -> loglog::Client { it }

// loglog_client::Client
fn _129(it: loglog_client::Client) -> loglog::Client { it }

// loglog::Client::connect
async fn _130(a0: impl std::convert::Into<loglog::Endpoints>) -> std::result::Result<loglog::Client,
    loglog::Error> { <loglog::Client>::connect(a0).await }

// loglog::Client::connect returns Send
fn _131(a0: impl Send + Sync + std::convert::Into<loglog::Endpoints>) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::connect(a0)) }

// loglog::Client::connect returns Sync
fn _132(a0: impl Send + Sync + std::convert::Into<loglog::Endpoints>) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::connect(a0)) }

// loglog::Client::builder
fn _133() -> loglog::ClientBuilder { <loglog::Client>::builder() }

// loglog::Client::as_service
fn _134<'it>(a0: &'it loglog::Client) -> loglog::Client { <loglog::Client>::as_service(a0) }

// loglog::Client::with_service_entries
fn _135<'it>(a0: &'it loglog::Client) -> loglog::Client { <loglog::Client>::with_service_entries(a0)
    }

// loglog::Client::append
async fn _136<'it>(a0: &'it loglog::Client, a1: impl std::convert::Into<bytes::Bytes>) ->
    std::result::Result<loglog::Appended, loglog::AppendError> { <loglog::Client>::append(a0,
    a1).await }

// loglog::Client::append returns Send
fn _137<'it>(a0: &'it loglog::Client, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>) { fn
    needs(_: impl Send) {} needs(<loglog::Client>::append(a0, a1)) }

// loglog::Client::append returns Sync
fn _138<'it>(a0: &'it loglog::Client, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>) { fn
    needs(_: impl Sync) {} needs(<loglog::Client>::append(a0, a1)) }

// loglog::Client::append_with
async fn _139<'it>(a0: &'it loglog::Client, a1: impl std::convert::Into<bytes::Bytes>, a2:
    loglog::AppendOptions) -> std::result::Result<loglog::Appended, loglog::AppendError> {
    <loglog::Client>::append_with(a0, a1, a2).await }

// loglog::Client::append_with returns Send
fn _140<'it>(a0: &'it loglog::Client, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>, a2:
    loglog::AppendOptions) { fn needs(_: impl Send) {} needs(<loglog::Client>::append_with(a0, a1,
    a2)) }

// loglog::Client::append_with returns Sync
fn _141<'it>(a0: &'it loglog::Client, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>, a2:
    loglog::AppendOptions) { fn needs(_: impl Sync) {} needs(<loglog::Client>::append_with(a0, a1,
    a2)) }

// loglog::Client::pipeline
fn _142<'it>(a0: &'it loglog::Client, a1: loglog::PipelineOptions) -> loglog::Pipeline {
    <loglog::Client>::pipeline(a0, a1) }

// loglog::Client::ends
async fn _143<'it>(a0: &'it loglog::Client) -> std::result::Result<loglog::Ends, loglog::Error> {
    <loglog::Client>::ends(a0).await }

// loglog::Client::ends returns Send
fn _144<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {} needs(<loglog::Client>::ends(a0))
    }

// loglog::Client::ends returns Sync
fn _145<'it>(a0: &'it loglog::Client) { fn needs(_: impl Sync) {} needs(<loglog::Client>::ends(a0))
    }

// loglog::Client::end
async fn _146<'it>(a0: &'it loglog::Client) -> std::result::Result<loglog::Offset, loglog::Error> {
    <loglog::Client>::end(a0).await }

// loglog::Client::end returns Send
fn _147<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {} needs(<loglog::Client>::end(a0)) }

// loglog::Client::end returns Sync
fn _148<'it>(a0: &'it loglog::Client) { fn needs(_: impl Sync) {} needs(<loglog::Client>::end(a0)) }

// loglog::Client::known_ends
async fn _149<'it>(a0: &'it loglog::Client) -> std::result::Result<loglog::Ends, loglog::Error> {
    <loglog::Client>::known_ends(a0).await }

// loglog::Client::known_ends returns Send
fn _150<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::known_ends(a0)) }

// loglog::Client::known_ends returns Sync
fn _151<'it>(a0: &'it loglog::Client) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::known_ends(a0)) }

// loglog::Client::has_archive
fn _152<'it>(a0: &'it loglog::Client) -> bool { <loglog::Client>::has_archive(a0) }

// loglog::Client::archived
async fn _153<'it>(a0: &'it loglog::Client) ->
    std::result::Result<std::option::Option<std::ops::Range<loglog::Offset>>, loglog::Error> {
    <loglog::Client>::archived(a0).await }

// loglog::Client::archived returns Send
fn _154<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::archived(a0)) }

// loglog::Client::archived returns Sync
fn _155<'it>(a0: &'it loglog::Client) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::archived(a0)) }

// loglog::Client::status
async fn _156<'it>(a0: &'it loglog::Client) -> std::result::Result<loglog::Status, loglog::Error> {
    <loglog::Client>::status(a0).await }

// loglog::Client::status returns Send
fn _157<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::status(a0)) }

// loglog::Client::status returns Sync
fn _158<'it>(a0: &'it loglog::Client) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::status(a0)) }

// loglog::Client::welcome
async fn _159<'it>(a0: &'it loglog::Client) -> std::result::Result<loglog::Welcome, loglog::Error> {
    <loglog::Client>::welcome(a0).await }

// loglog::Client::welcome returns Send
fn _160<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::welcome(a0)) }

// loglog::Client::welcome returns Sync
fn _161<'it>(a0: &'it loglog::Client) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::welcome(a0)) }

// loglog::Client::cluster
async fn _162<'it>(a0: &'it loglog::Client) -> std::result::Result<loglog::ClusterId, loglog::Error>
    { <loglog::Client>::cluster(a0).await }

// loglog::Client::cluster returns Send
fn _163<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::cluster(a0)) }

// loglog::Client::cluster returns Sync
fn _164<'it>(a0: &'it loglog::Client) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::cluster(a0)) }

// loglog::Client::fault
async fn _165<'it>(a0: &'it loglog::Client, a1: impl std::convert::Into<std::string::String>, a2:
    impl std::convert::Into<std::string::String>) -> std::result::Result<(), loglog::Error> {
    <loglog::Client>::fault(a0, a1, a2).await }

// loglog::Client::fault returns Send
fn _166<'it>(a0: &'it loglog::Client, a1: impl Send + Sync +
    std::convert::Into<std::string::String>, a2: impl Send + Sync +
    std::convert::Into<std::string::String>) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::fault(a0, a1, a2)) }

// loglog::Client::fault returns Sync
fn _167<'it>(a0: &'it loglog::Client, a1: impl Send + Sync +
    std::convert::Into<std::string::String>, a2: impl Send + Sync +
    std::convert::Into<std::string::String>) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::fault(a0, a1, a2)) }

// loglog::Client::holds
async fn _168<'it>(a0: &'it loglog::Client) -> std::result::Result<loglog::Holds, loglog::Error> {
    <loglog::Client>::holds(a0).await }

// loglog::Client::holds returns Send
fn _169<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {} needs(<loglog::Client>::holds(a0))
    }

// loglog::Client::holds returns Sync
fn _170<'it>(a0: &'it loglog::Client) { fn needs(_: impl Sync) {} needs(<loglog::Client>::holds(a0))
    }

// loglog::Client::set_hold
async fn _171<'it>(a0: &'it loglog::Client, a1: loglog::HeldCursor) ->
    std::result::Result<loglog::Holds, loglog::Error> { <loglog::Client>::set_hold(a0, a1).await }

// loglog::Client::set_hold returns Send
fn _172<'it>(a0: &'it loglog::Client, a1: loglog::HeldCursor) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::set_hold(a0, a1)) }

// loglog::Client::set_hold returns Sync
fn _173<'it>(a0: &'it loglog::Client, a1: loglog::HeldCursor) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::set_hold(a0, a1)) }

// loglog::Client::release_hold_accepting_loss
async fn _174<'it>(a0: &'it loglog::Client, a1: &str) -> std::result::Result<loglog::Holds,
    loglog::Error> { <loglog::Client>::release_hold_accepting_loss(a0, a1).await }

// loglog::Client::release_hold_accepting_loss returns Send
fn _175<'it>(a0: &'it loglog::Client, a1: &str) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::release_hold_accepting_loss(a0, a1)) }

// loglog::Client::release_hold_accepting_loss returns Sync
fn _176<'it>(a0: &'it loglog::Client, a1: &str) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::release_hold_accepting_loss(a0, a1)) }

// loglog::Client::manage
async fn _177<'it>(a0: &'it loglog::Client, a1: loglog::Change) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::manage(a0, a1).await }

// loglog::Client::manage returns Send
fn _178<'it>(a0: &'it loglog::Client, a1: loglog::Change) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::manage(a0, a1)) }

// loglog::Client::manage returns Sync
fn _179<'it>(a0: &'it loglog::Client, a1: loglog::Change) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::manage(a0, a1)) }

// loglog::Client::dry_run
async fn _180<'it>(a0: &'it loglog::Client, a1: loglog::Change) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::dry_run(a0, a1).await }

// loglog::Client::dry_run returns Send
fn _181<'it>(a0: &'it loglog::Client, a1: loglog::Change) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::dry_run(a0, a1)) }

// loglog::Client::dry_run returns Sync
fn _182<'it>(a0: &'it loglog::Client, a1: loglog::Change) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::dry_run(a0, a1)) }

// loglog::Client::members
async fn _183<'it>(a0: &'it loglog::Client) -> std::result::Result<loglog::Managed, loglog::Error> {
    <loglog::Client>::members(a0).await }

// loglog::Client::members returns Send
fn _184<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::members(a0)) }

// loglog::Client::members returns Sync
fn _185<'it>(a0: &'it loglog::Client) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::members(a0)) }

// loglog::Client::trim
async fn _186<'it>(a0: &'it loglog::Client, a1: loglog::Offset) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::trim(a0, a1).await }

// loglog::Client::trim returns Send
fn _187<'it>(a0: &'it loglog::Client, a1: loglog::Offset) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::trim(a0, a1)) }

// loglog::Client::trim returns Sync
fn _188<'it>(a0: &'it loglog::Client, a1: loglog::Offset) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::trim(a0, a1)) }

// loglog::Client::add_member
async fn _189<'it>(a0: &'it loglog::Client, a1: loglog::NewMember) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::add_member(a0, a1).await
    }

// loglog::Client::add_member returns Send
fn _190<'it>(a0: &'it loglog::Client, a1: loglog::NewMember) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::add_member(a0, a1)) }

// loglog::Client::add_member returns Sync
fn _191<'it>(a0: &'it loglog::Client, a1: loglog::NewMember) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::add_member(a0, a1)) }

// loglog::Client::promote
async fn _192<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::promote(a0, a1).await }

// loglog::Client::promote returns Send
fn _193<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::promote(a0, a1)) }

// loglog::Client::promote returns Sync
fn _194<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::promote(a0, a1)) }

// loglog::Client::remove
async fn _195<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::remove(a0, a1).await }

// loglog::Client::remove returns Send
fn _196<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::remove(a0, a1)) }

// loglog::Client::remove returns Sync
fn _197<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::remove(a0, a1)) }

// loglog::Client::replace
async fn _198<'it>(a0: &'it loglog::Client, a1: loglog::NewMember) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::replace(a0, a1).await }

// loglog::Client::replace returns Send
fn _199<'it>(a0: &'it loglog::Client, a1: loglog::NewMember) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::replace(a0, a1)) }

// loglog::Client::replace returns Sync
fn _200<'it>(a0: &'it loglog::Client, a1: loglog::NewMember) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::replace(a0, a1)) }

// loglog::Client::move_leader
async fn _201<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::move_leader(a0,
    a1).await }

// loglog::Client::move_leader returns Send
fn _202<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::move_leader(a0, a1)) }

// loglog::Client::move_leader returns Sync
fn _203<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::move_leader(a0, a1)) }

// loglog::Client::writer
async fn _204<'it>(a0: &'it loglog::Client, a1: &str) -> std::result::Result<loglog::NamedWriter,
    loglog::Error> { <loglog::Client>::writer(a0, a1).await }

// loglog::Client::writer returns Send
fn _205<'it>(a0: &'it loglog::Client, a1: &str) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::writer(a0, a1)) }

// loglog::Client::writer returns Sync
fn _206<'it>(a0: &'it loglog::Client, a1: &str) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::writer(a0, a1)) }

// loglog::Client::cursor
async fn _207<'it>(a0: &'it loglog::Client, a1: &str) -> std::result::Result<loglog::Cursor,
    loglog::Error> { <loglog::Client>::cursor(a0, a1).await }

// loglog::Client::cursor returns Send
fn _208<'it>(a0: &'it loglog::Client, a1: &str) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::cursor(a0, a1)) }

// loglog::Client::cursor returns Sync
fn _209<'it>(a0: &'it loglog::Client, a1: &str) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::cursor(a0, a1)) }

// loglog::Client::cursor_or
async fn _210<'it>(a0: &'it loglog::Client, a1: &str, a2: loglog::Offset) ->
    std::result::Result<loglog::Cursor, loglog::Error> { <loglog::Client>::cursor_or(a0, a1,
    a2).await }

// loglog::Client::cursor_or returns Send
fn _211<'it>(a0: &'it loglog::Client, a1: &str, a2: loglog::Offset) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::cursor_or(a0, a1, a2)) }

// loglog::Client::cursor_or returns Sync
fn _212<'it>(a0: &'it loglog::Client, a1: &str, a2: loglog::Offset) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::cursor_or(a0, a1, a2)) }

// loglog::Client::find_cursor
async fn _213<'it>(a0: &'it loglog::Client, a1: &str) ->
    std::result::Result<std::option::Option<loglog::Cursor>, loglog::Error> {
    <loglog::Client>::find_cursor(a0, a1).await }

// loglog::Client::find_cursor returns Send
fn _214<'it>(a0: &'it loglog::Client, a1: &str) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::find_cursor(a0, a1)) }

// loglog::Client::find_cursor returns Sync
fn _215<'it>(a0: &'it loglog::Client, a1: &str) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::find_cursor(a0, a1)) }

// loglog::Client::set_cursor
async fn _216<'it>(a0: &'it loglog::Client, a1: &str, a2: loglog::Offset) -> std::result::Result<(),
    loglog::Error> { <loglog::Client>::set_cursor(a0, a1, a2).await }

// loglog::Client::set_cursor returns Send
fn _217<'it>(a0: &'it loglog::Client, a1: &str, a2: loglog::Offset) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::set_cursor(a0, a1, a2)) }

// loglog::Client::set_cursor returns Sync
fn _218<'it>(a0: &'it loglog::Client, a1: &str, a2: loglog::Offset) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::set_cursor(a0, a1, a2)) }

// loglog::Client::names
async fn _219<'it>(a0: &'it loglog::Client) -> std::result::Result<std::vec::Vec<loglog::Name>,
    loglog::Error> { <loglog::Client>::names(a0).await }

// loglog::Client::names returns Send
fn _220<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {} needs(<loglog::Client>::names(a0))
    }

// loglog::Client::names returns Sync
fn _221<'it>(a0: &'it loglog::Client) { fn needs(_: impl Sync) {} needs(<loglog::Client>::names(a0))
    }

// loglog::Client::release
async fn _222<'it>(a0: &'it loglog::Client, a1: &str) -> std::result::Result<(), loglog::Error> {
    <loglog::Client>::release(a0, a1).await }

// loglog::Client::release returns Send
fn _223<'it>(a0: &'it loglog::Client, a1: &str) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::release(a0, a1)) }

// loglog::Client::release returns Sync
fn _224<'it>(a0: &'it loglog::Client, a1: &str) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::release(a0, a1)) }

// loglog::Client::parts
async fn _225<'it>(a0: &'it loglog::Client) ->
    std::result::Result<std::vec::Vec<loglog::PartStatus>, loglog::Error> {
    <loglog::Client>::parts(a0).await }

// loglog::Client::parts returns Send
fn _226<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {} needs(<loglog::Client>::parts(a0))
    }

// loglog::Client::parts returns Sync
fn _227<'it>(a0: &'it loglog::Client) { fn needs(_: impl Sync) {} needs(<loglog::Client>::parts(a0))
    }

// loglog::Client::keep_reporting
async fn _228<'it, F: std::future::Future<Output = loglog::PartReport>>(a0: &'it loglog::Client, a1:
    impl std::ops::FnMut() -> F) -> std::convert::Infallible {
    <loglog::Client>::keep_reporting::<F>(a0, a1).await }

// loglog::Client::keep_reporting returns Send
fn _229<'it, F: std::future::Future<Output = loglog::PartReport>>(a0: &'it loglog::Client, a1: impl
    Send + Sync + std::ops::FnMut() -> F) where F: Send + Sync { fn needs(_: impl Send) {}
    needs(<loglog::Client>::keep_reporting::<F>(a0, a1)) }

// loglog::Client::keep_reporting returns Sync
fn _230<'it, F: std::future::Future<Output = loglog::PartReport>>(a0: &'it loglog::Client, a1: impl
    Send + Sync + std::ops::FnMut() -> F) where F: Send + Sync { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::keep_reporting::<F>(a0, a1)) }

// loglog::Client::report_stop
async fn _231<'it>(a0: &'it loglog::Client, a1: loglog::PartReport) {
    <loglog::Client>::report_stop(a0, a1).await }

// loglog::Client::report_stop returns Send
fn _232<'it>(a0: &'it loglog::Client, a1: loglog::PartReport) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::report_stop(a0, a1)) }

// loglog::Client::report_stop returns Sync
fn _233<'it>(a0: &'it loglog::Client, a1: loglog::PartReport) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::report_stop(a0, a1)) }

// loglog::Client::entries
fn _234<'it>(a0: &'it loglog::Client, a1: impl std::ops::RangeBounds<loglog::Offset>) ->
    loglog::Entries { <loglog::Client>::entries(a0, a1) }

// loglog::Client::entries_with
fn _235<'it>(a0: &'it loglog::Client, a1: impl std::ops::RangeBounds<loglog::Offset>, a2:
    loglog::EntriesOptions) -> loglog::Entries { <loglog::Client>::entries_with(a0, a1, a2) }

// loglog::Client::follow
fn _236<'it>(a0: &'it loglog::Client, a1: loglog::Offset) -> loglog::Follow {
    <loglog::Client>::follow(a0, a1) }

// loglog::Client::follow_with
fn _237<'it>(a0: &'it loglog::Client, a1: loglog::Offset, a2: loglog::EntriesOptions) ->
    loglog::Follow { <loglog::Client>::follow_with(a0, a1, a2) }

// loglog::Client::offset_at
async fn _238<'it>(a0: &'it loglog::Client, a1: std::time::SystemTime) ->
    std::result::Result<loglog::Offset, loglog::Error> { <loglog::Client>::offset_at(a0, a1).await }

// loglog::Client::offset_at returns Send
fn _239<'it>(a0: &'it loglog::Client, a1: std::time::SystemTime) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::offset_at(a0, a1)) }

// loglog::Client::offset_at returns Sync
fn _240<'it>(a0: &'it loglog::Client, a1: std::time::SystemTime) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::offset_at(a0, a1)) }

// loglog::Client::offset_at_before
async fn _241<'it>(a0: &'it loglog::Client, a1: loglog::Ends, a2: std::time::SystemTime) ->
    std::result::Result<loglog::Offset, loglog::Error> { <loglog::Client>::offset_at_before(a0, a1,
    a2).await }

// loglog::Client::offset_at_before returns Send
fn _242<'it>(a0: &'it loglog::Client, a1: loglog::Ends, a2: std::time::SystemTime) { fn needs(_:
    impl Send) {} needs(<loglog::Client>::offset_at_before(a0, a1, a2)) }

// loglog::Client::offset_at_before returns Sync
fn _243<'it>(a0: &'it loglog::Client, a1: loglog::Ends, a2: std::time::SystemTime) { fn needs(_:
    impl Sync) {} needs(<loglog::Client>::offset_at_before(a0, a1, a2)) }

// loglog::Client::time_before
async fn _244<'it>(a0: &'it loglog::Client, a1: loglog::Offset) ->
    std::result::Result<std::option::Option<std::time::SystemTime>, loglog::Error> {
    <loglog::Client>::time_before(a0, a1).await }

// loglog::Client::time_before returns Send
fn _245<'it>(a0: &'it loglog::Client, a1: loglog::Offset) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::time_before(a0, a1)) }

// loglog::Client::time_before returns Sync
fn _246<'it>(a0: &'it loglog::Client, a1: loglog::Offset) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::time_before(a0, a1)) }

// loglog::Client::tail_start
async fn _247<'it>(a0: &'it loglog::Client, a1: u64) -> std::result::Result<loglog::Offset,
    loglog::Error> { <loglog::Client>::tail_start(a0, a1).await }

// loglog::Client::tail_start returns Send
fn _248<'it>(a0: &'it loglog::Client, a1: u64) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::tail_start(a0, a1)) }

// loglog::Client::tail_start returns Sync
fn _249<'it>(a0: &'it loglog::Client, a1: u64) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::tail_start(a0, a1)) }

// loglog::Client::tail_start_before
async fn _250<'it>(a0: &'it loglog::Client, a1: loglog::Ends, a2: u64) ->
    std::result::Result<loglog::Offset, loglog::Error> { <loglog::Client>::tail_start_before(a0, a1,
    a2).await }

// loglog::Client::tail_start_before returns Send
fn _251<'it>(a0: &'it loglog::Client, a1: loglog::Ends, a2: u64) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::tail_start_before(a0, a1, a2)) }

// loglog::Client::tail_start_before returns Sync
fn _252<'it>(a0: &'it loglog::Client, a1: loglog::Ends, a2: u64) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::tail_start_before(a0, a1, a2)) }

// loglog::Client::read
async fn _253<'it>(a0: &'it loglog::Client, a1: loglog::Offset, a2: loglog::Length) ->
    std::result::Result<loglog::Data, loglog::Error> { <loglog::Client>::read(a0, a1, a2).await }

// loglog::Client::read returns Send
fn _254<'it>(a0: &'it loglog::Client, a1: loglog::Offset, a2: loglog::Length) { fn needs(_: impl
    Send) {} needs(<loglog::Client>::read(a0, a1, a2)) }

// loglog::Client::read returns Sync
fn _255<'it>(a0: &'it loglog::Client, a1: loglog::Offset, a2: loglog::Length) { fn needs(_: impl
    Sync) {} needs(<loglog::Client>::read(a0, a1, a2)) }

// loglog::Client::read_with
async fn _256<'it>(a0: &'it loglog::Client, a1: loglog::ReadOptions) ->
    std::result::Result<loglog::Data, loglog::Error> { <loglog::Client>::read_with(a0, a1).await }

// loglog::Client::read_with returns Send
fn _257<'it>(a0: &'it loglog::Client, a1: loglog::ReadOptions) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::read_with(a0, a1)) }

// loglog::Client::read_with returns Sync
fn _258<'it>(a0: &'it loglog::Client, a1: loglog::ReadOptions) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::read_with(a0, a1)) }

// loglog::Client::segment_at
async fn _259<'it>(a0: &'it loglog::Client, a1: loglog::Offset) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::segment_at(a0, a1).await
    }

// loglog::Client::segment_at returns Send
fn _260<'it>(a0: &'it loglog::Client, a1: loglog::Offset) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::segment_at(a0, a1)) }

// loglog::Client::segment_at returns Sync
fn _261<'it>(a0: &'it loglog::Client, a1: loglog::Offset) { fn needs(_: impl Sync) {}
    needs(<loglog::Client>::segment_at(a0, a1)) }

// loglog::Client traits
fn _262() where loglog::Client: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::fmt::Debug + loglog::Log {}

// loglog::ClientBuilder
fn _263(it: loglog::ClientBuilder) -> loglog::ClientBuilder { it }

// loglog_client::ClientBuilder
fn _264(it: loglog_client::ClientBuilder) -> loglog::ClientBuilder { it }

// loglog::ClientBuilder::endpoints
fn _265(a0: loglog::ClientBuilder, a1: impl std::convert::Into<loglog::Endpoints>) ->
    loglog::ClientBuilder { <loglog::ClientBuilder>::endpoints(a0, a1) }

// loglog::ClientBuilder::cluster
fn _266(a0: loglog::ClientBuilder, a1: loglog::ClusterId) -> loglog::ClientBuilder {
    <loglog::ClientBuilder>::cluster(a0, a1) }

// loglog::ClientBuilder::tls
fn _267(a0: loglog::ClientBuilder, a1: impl std::convert::AsRef<std::path::Path>) ->
    std::result::Result<loglog::ClientBuilder, loglog::Error> { <loglog::ClientBuilder>::tls(a0, a1)
    }

// loglog::ClientBuilder::token_file
fn _268(a0: loglog::ClientBuilder, a1: impl std::convert::AsRef<std::path::Path>) ->
    std::result::Result<loglog::ClientBuilder, loglog::Error> {
    <loglog::ClientBuilder>::token_file(a0, a1) }

// loglog::ClientBuilder::connect_timeout
fn _269(a0: loglog::ClientBuilder, a1: std::time::Duration) -> loglog::ClientBuilder {
    <loglog::ClientBuilder>::connect_timeout(a0, a1) }

// loglog::ClientBuilder::request_timeout
fn _270(a0: loglog::ClientBuilder, a1: std::time::Duration) -> loglog::ClientBuilder {
    <loglog::ClientBuilder>::request_timeout(a0, a1) }

// loglog::ClientBuilder::append_timeout
fn _271(a0: loglog::ClientBuilder, a1: std::option::Option<std::time::Duration>) ->
    loglog::ClientBuilder { <loglog::ClientBuilder>::append_timeout(a0, a1) }

// loglog::ClientBuilder::append_options
fn _272(a0: loglog::ClientBuilder, a1: loglog::PipelineOptions) -> loglog::ClientBuilder {
    <loglog::ClientBuilder>::append_options(a0, a1) }

// loglog::ClientBuilder::on_damage
fn _273(a0: loglog::ClientBuilder, a1: impl std::ops::Fn(&loglog::Damage) + std::marker::Send +
    std::marker::Sync + 'static) -> loglog::ClientBuilder { <loglog::ClientBuilder>::on_damage(a0,
    a1) }

// loglog::ClientBuilder::busy_poll
fn _274(a0: loglog::ClientBuilder, a1: std::time::Duration) -> loglog::ClientBuilder {
    <loglog::ClientBuilder>::busy_poll(a0, a1) }

// loglog::ClientBuilder::archive
fn _275(a0: loglog::ClientBuilder, a1: &loglog::Client) -> loglog::ClientBuilder {
    <loglog::ClientBuilder>::archive(a0, a1) }

// loglog::ClientBuilder::connect
async fn _276(a0: loglog::ClientBuilder) -> std::result::Result<loglog::Client, loglog::Error> {
    <loglog::ClientBuilder>::connect(a0).await }

// loglog::ClientBuilder::connect returns Send
fn _277(a0: loglog::ClientBuilder) { fn needs(_: impl Send) {}
    needs(<loglog::ClientBuilder>::connect(a0)) }

// loglog::ClientBuilder::connect returns Sync
fn _278(a0: loglog::ClientBuilder) { fn needs(_: impl Sync) {}
    needs(<loglog::ClientBuilder>::connect(a0)) }

// loglog::ClientBuilder::connect_lazily
fn _279(a0: loglog::ClientBuilder) -> std::result::Result<loglog::Client, loglog::Error> {
    <loglog::ClientBuilder>::connect_lazily(a0) }

// loglog::ClientBuilder::local
fn _280(a0: loglog::ClientBuilder, a1: loglog::LocalEndpoint) -> loglog::Client {
    <loglog::ClientBuilder>::local(a0, a1) }

// loglog::ClientBuilder traits
fn _281() where loglog::ClientBuilder: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::fmt::Debug {}

// loglog::ClusterId
fn _282(it: loglog::ClusterId) -> loglog::ClusterId { it }

// loglog_client::ClusterId
fn _283(it: loglog_client::ClusterId) -> loglog::ClusterId { it }

// loglog::ClusterId::new
const fn _284(a0: u64) -> std::option::Option<loglog::ClusterId> { <loglog::ClusterId>::new(a0) }

// loglog::ClusterId::get
const fn _285(a0: loglog::ClusterId) -> u64 { <loglog::ClusterId>::get(a0) }

// loglog::ClusterId::descendant
fn _286(a0: loglog::ClusterId, a1: u32) -> std::option::Option<loglog::ClusterId> {
    <loglog::ClusterId>::descendant(a0, a1) }

// loglog::ClusterId::is_related_to
fn _287(a0: loglog::ClusterId, a1: loglog::ClusterId) -> bool {
    <loglog::ClusterId>::is_related_to(a0, a1) }

// loglog::ClusterId traits
fn _288() where loglog::ClusterId: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + serde::ser::Serialize
    {}

// loglog::ClusterId: serde::de::Deserialize<'de>
fn _289<'any, 'de>() { fn needs<'any, 'de>() where loglog::ClusterId: serde::de::Deserialize<'de> {}
    needs() }

// loglog::ClusterId traits
fn _290() where loglog::ClusterId: std::fmt::Display + std::str::FromStr {}

// loglog::Code
fn _291(it: loglog::Code) -> loglog::Code { it }

// loglog_client::Code
fn _292(it: loglog_client::Code) -> loglog::Code { it }

// loglog::Code::BadRequest
fn _293(mut it: loglog::Code) { if let loglog::Code::BadRequest { .. } = it {} }

// loglog::Code::BadRequest literal
fn _294(mut it: loglog::Code) { it = loglog::Code::BadRequest; }

// loglog::Code::Version
fn _295(mut it: loglog::Code) { if let loglog::Code::Version { .. } = it {} }

// loglog::Code::Version literal
fn _296(mut it: loglog::Code) { it = loglog::Code::Version; }

// loglog::Code::WrongCluster
fn _297(mut it: loglog::Code) { if let loglog::Code::WrongCluster { .. } = it {} }

// loglog::Code::WrongCluster literal
fn _298(mut it: loglog::Code) { it = loglog::Code::WrongCluster; }

// loglog::Code::TooLarge
fn _299(mut it: loglog::Code) { if let loglog::Code::TooLarge { .. } = it {} }

// loglog::Code::TooLarge literal
fn _300(mut it: loglog::Code) { it = loglog::Code::TooLarge; }

// loglog::Code::Damaged
fn _301(mut it: loglog::Code) { if let loglog::Code::Damaged { .. } = it {} }

// loglog::Code::Damaged literal
fn _302(mut it: loglog::Code) { it = loglog::Code::Damaged; }

// loglog::Code::BeyondEnd
fn _303(mut it: loglog::Code) { if let loglog::Code::BeyondEnd { .. } = it {} }

// loglog::Code::BeyondEnd literal
fn _304(mut it: loglog::Code) { it = loglog::Code::BeyondEnd; }

// loglog::Code::Trimmed
fn _305(mut it: loglog::Code) { if let loglog::Code::Trimmed { .. } = it {} }

// loglog::Code::Trimmed literal
fn _306(mut it: loglog::Code) { it = loglog::Code::Trimmed; }

// loglog::Code::NotLeader
fn _307(mut it: loglog::Code) { if let loglog::Code::NotLeader { .. } = it {} }

// loglog::Code::NotLeader literal
fn _308(mut it: loglog::Code) { it = loglog::Code::NotLeader; }

// loglog::Code::Conflict
fn _309(mut it: loglog::Code) { if let loglog::Code::Conflict { .. } = it {} }

// loglog::Code::Conflict literal
fn _310(mut it: loglog::Code) { it = loglog::Code::Conflict; }

// loglog::Code::OutOfOrder
fn _311(mut it: loglog::Code) { if let loglog::Code::OutOfOrder { .. } = it {} }

// loglog::Code::OutOfOrder literal
fn _312(mut it: loglog::Code) { it = loglog::Code::OutOfOrder; }

// loglog::Code::UnknownWriter
fn _313(mut it: loglog::Code) { if let loglog::Code::UnknownWriter { .. } = it {} }

// loglog::Code::UnknownWriter literal
fn _314(mut it: loglog::Code) { it = loglog::Code::UnknownWriter; }

// loglog::Code::DiskFull
fn _315(mut it: loglog::Code) { if let loglog::Code::DiskFull { .. } = it {} }

// loglog::Code::DiskFull literal
fn _316(mut it: loglog::Code) { it = loglog::Code::DiskFull; }

// loglog::Code::Unavailable
fn _317(mut it: loglog::Code) { if let loglog::Code::Unavailable { .. } = it {} }

// loglog::Code::Unavailable literal
fn _318(mut it: loglog::Code) { it = loglog::Code::Unavailable; }

// loglog::Code::Interrupted
fn _319(mut it: loglog::Code) { if let loglog::Code::Interrupted { .. } = it {} }

// loglog::Code::Interrupted literal
fn _320(mut it: loglog::Code) { it = loglog::Code::Interrupted; }

// loglog::Code::NotUploaded
fn _321(mut it: loglog::Code) { if let loglog::Code::NotUploaded { .. } = it {} }

// loglog::Code::NotUploaded literal
fn _322(mut it: loglog::Code) { it = loglog::Code::NotUploaded; }

// loglog::Code::Forbidden
fn _323(mut it: loglog::Code) { if let loglog::Code::Forbidden { .. } = it {} }

// loglog::Code::Forbidden literal
fn _324(mut it: loglog::Code) { it = loglog::Code::Forbidden; }

// loglog::Code::Internal
fn _325(mut it: loglog::Code) { if let loglog::Code::Internal { .. } = it {} }

// loglog::Code::Internal literal
fn _326(mut it: loglog::Code) { it = loglog::Code::Internal; }

// loglog::Code::TimedOut
fn _327(mut it: loglog::Code) { if let loglog::Code::TimedOut { .. } = it {} }

// loglog::Code::TimedOut literal
fn _328(mut it: loglog::Code) { it = loglog::Code::TimedOut; }

// loglog::Code::Busy
fn _329(mut it: loglog::Code) { if let loglog::Code::Busy { .. } = it {} }

// loglog::Code::Busy literal
fn _330(mut it: loglog::Code) { it = loglog::Code::Busy; }

// loglog::Code::WrongNode
fn _331(mut it: loglog::Code) { if let loglog::Code::WrongNode { .. } = it {} }

// loglog::Code::WrongNode literal
fn _332(mut it: loglog::Code) { it = loglog::Code::WrongNode; }

// loglog::Code::NotMember
fn _333(mut it: loglog::Code) { if let loglog::Code::NotMember { .. } = it {} }

// loglog::Code::NotMember literal
fn _334(mut it: loglog::Code) { it = loglog::Code::NotMember; }

// loglog::Code::SequenceTaken
fn _335(mut it: loglog::Code) { if let loglog::Code::SequenceTaken { .. } = it {} }

// loglog::Code::SequenceTaken literal
fn _336(mut it: loglog::Code) { it = loglog::Code::SequenceTaken; }

// loglog::Code::Unknown
fn _337(mut it: loglog::Code) { if let loglog::Code::Unknown { .. } = it {} }

// loglog::Code::Unknown literal
fn _338(mut it: loglog::Code) { it = loglog::Code::Unknown; }

// loglog::Code::ALL
fn _339() { let _: &[loglog::Code] = const { <loglog::Code>::ALL }; }

// loglog::Code::number
const fn _340(a0: loglog::Code) -> u16 { <loglog::Code>::number(a0) }

// loglog::Code::from_number
const fn _341(a0: u16) -> std::option::Option<loglog::Code> { <loglog::Code>::from_number(a0) }

// loglog::Code::name
const fn _342(a0: loglog::Code) -> &'static str { <loglog::Code>::name(a0) }

// loglog::Code::is_retryable
const fn _343(a0: loglog::Code) -> bool { <loglog::Code>::is_retryable(a0) }

// loglog::Code::may_have_happened
const fn _344(a0: loglog::Code) -> bool { <loglog::Code>::may_have_happened(a0) }

// loglog::Code traits
fn _345() where loglog::Code: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Display {}

// loglog::Compression
fn _346(it: loglog::Compression) -> loglog::Compression { it }

// loglog::pack::Compression
fn _347(it: loglog::pack::Compression) -> loglog::Compression { it }

// loglog_client::Compression
fn _348(it: loglog_client::Compression) -> loglog::Compression { it }

// loglog_client::pack::Compression
fn _349(it: loglog_client::pack::Compression) -> loglog::Compression { it }

// loglog::Compression::None
fn _350(mut it: loglog::Compression) { if let loglog::Compression::None { .. } = it {} }

// loglog::Compression::None literal
fn _351(mut it: loglog::Compression) { it = loglog::Compression::None; }

// loglog::Compression::Lz4
fn _352(mut it: loglog::Compression) { if let loglog::Compression::Lz4 { .. } = it {} }

// loglog::Compression::Lz4 literal
fn _353(mut it: loglog::Compression) { it = loglog::Compression::Lz4; }

// loglog::Compression traits
fn _354() where loglog::Compression: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Copier
fn _355(it: loglog::Copier) -> loglog::Copier { it }

// loglog_client::Copier
fn _356(it: loglog_client::Copier) -> loglog::Copier { it }

// loglog::Copier::new
async fn _357(a0: loglog::Client, a1: loglog::Client, a2: &str, a3: loglog::CopyOptions) ->
    std::result::Result<loglog::Copier, loglog::CopyError> { <loglog::Copier>::new(a0, a1, a2,
    a3).await }

// loglog::Copier::new returns Send
fn _358(a0: loglog::Client, a1: loglog::Client, a2: &str, a3: loglog::CopyOptions) { fn needs(_:
    impl Send) {} needs(<loglog::Copier>::new(a0, a1, a2, a3)) }

// loglog::Copier::new returns Sync
fn _359(a0: loglog::Client, a1: loglog::Client, a2: &str, a3: loglog::CopyOptions) { fn needs(_:
    impl Sync) {} needs(<loglog::Copier>::new(a0, a1, a2, a3)) }

// loglog::Copier::source_id
const fn _360<'it>(a0: &'it loglog::Copier) -> loglog::ClusterId { <loglog::Copier>::source_id(a0) }

// loglog::Copier::run
async fn _361<'it>(a0: &'it loglog::Copier, a1: impl std::ops::Fn(loglog::CopyEvent<'_>)) ->
    std::result::Result<loglog::Offset, loglog::CopyError> { <loglog::Copier>::run(a0, a1).await }

// loglog::Copier::run returns Send
fn _362<'it>(a0: &'it loglog::Copier, a1: impl Send + Sync + std::ops::Fn(loglog::CopyEvent<'_>)) {
    fn needs(_: impl Send) {} needs(<loglog::Copier>::run(a0, a1)) }

// loglog::Copier traits
fn _363() where loglog::Copier: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::fmt::Debug {}

// loglog::CopyError
fn _364(it: loglog::CopyError) -> loglog::CopyError { it }

// loglog_client::CopyError
fn _365(it: loglog_client::CopyError) -> loglog::CopyError { it }

// loglog::CopyError::Source
fn _366(mut it: loglog::CopyError) { if let loglog::CopyError::Source { .. } = it {} }

// loglog::CopyError::Source.0
fn _367(mut it: loglog::CopyError) { if let loglog::CopyError::Source { 0: field, .. } = &mut it {
    let _: *mut loglog::Error = &raw mut *field; } }

// loglog::CopyError::Source literal
fn _368(mut it: loglog::CopyError) { it = loglog::CopyError::Source(any()); }

// loglog::CopyError::Target
fn _369(mut it: loglog::CopyError) { if let loglog::CopyError::Target { .. } = it {} }

// loglog::CopyError::Target.0
fn _370(mut it: loglog::CopyError) { if let loglog::CopyError::Target { 0: field, .. } = &mut it {
    let _: *mut loglog::Error = &raw mut *field; } }

// loglog::CopyError::Target literal
fn _371(mut it: loglog::CopyError) { it = loglog::CopyError::Target(any()); }

// loglog::CopyError::PositionLost
fn _372(mut it: loglog::CopyError) { if let loglog::CopyError::PositionLost { .. } = it {} }

// loglog::CopyError::PositionLost.cursor
fn _373(mut it: loglog::CopyError) { if let loglog::CopyError::PositionLost { cursor: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::CopyError::PositionLost literal
fn _374(mut it: loglog::CopyError) { it = loglog::CopyError::PositionLost { cursor: any() }; }

// loglog::CopyError::SourceRestored
fn _375(mut it: loglog::CopyError) { if let loglog::CopyError::SourceRestored { .. } = it {} }

// loglog::CopyError::SourceRestored.writer
fn _376(mut it: loglog::CopyError) { if let loglog::CopyError::SourceRestored { writer: field, .. }
    = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::CopyError::SourceRestored.last
fn _377(mut it: loglog::CopyError) { if let loglog::CopyError::SourceRestored { last: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::CopyError::SourceRestored literal
fn _378(mut it: loglog::CopyError) { it = loglog::CopyError::SourceRestored { writer: any(), last:
    any() }; }

// loglog::CopyError::SameLog
fn _379(mut it: loglog::CopyError) { if let loglog::CopyError::SameLog { .. } = it {} }

// loglog::CopyError::SameLog literal
fn _380(mut it: loglog::CopyError) { it = loglog::CopyError::SameLog; }

// loglog::CopyError exhaustive match
fn _381(mut it: loglog::CopyError) { match it { loglog::CopyError::Source { .. } => {}
    loglog::CopyError::Target { .. } => {} loglog::CopyError::PositionLost { .. } => {}
    loglog::CopyError::SourceRestored { .. } => {} loglog::CopyError::SameLog { .. } => {} } }

// loglog::CopyError traits
fn _382() where loglog::CopyError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::error::Error + std::fmt::Display {}

// loglog::CopyEvent
fn _383<'a>(it: loglog::CopyEvent<'a>) -> loglog::CopyEvent<'a> { it }

// loglog_client::CopyEvent
fn _384<'a>(it: loglog_client::CopyEvent<'a>) -> loglog::CopyEvent<'a> { it }

// loglog::CopyEvent::Copied
fn _385<'a>(mut it: loglog::CopyEvent<'a>) { if let loglog::CopyEvent::Copied { .. } = it {} }

// loglog::CopyEvent::Copied.0
fn _386<'a>(mut it: loglog::CopyEvent<'a>) { if let loglog::CopyEvent::Copied { 0: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::CopyEvent::Copied literal
fn _387<'a>(mut it: loglog::CopyEvent<'a>) { it = loglog::CopyEvent::Copied(any()); }

// loglog::CopyEvent::Interrupted
fn _388<'a>(mut it: loglog::CopyEvent<'a>) { if let loglog::CopyEvent::Interrupted { .. } = it {} }

// loglog::CopyEvent::Interrupted.0
fn _389<'a>(mut it: loglog::CopyEvent<'a>) { if let loglog::CopyEvent::Interrupted { 0: field, .. }
    = &mut it { let _: *mut &'a loglog::CopyError = &raw mut *field; } }

// loglog::CopyEvent::Interrupted literal
fn _390<'a>(mut it: loglog::CopyEvent<'a>) { it = loglog::CopyEvent::Interrupted(any()); }

// loglog::CopyEvent::NoCursor
fn _391<'a>(mut it: loglog::CopyEvent<'a>) { if let loglog::CopyEvent::NoCursor { .. } = it {} }

// loglog::CopyEvent::NoCursor.0
fn _392<'a>(mut it: loglog::CopyEvent<'a>) { if let loglog::CopyEvent::NoCursor { 0: field, .. } =
    &mut it { let _: *mut &'a loglog::Error = &raw mut *field; } }

// loglog::CopyEvent::NoCursor literal
fn _393<'a>(mut it: loglog::CopyEvent<'a>) { it = loglog::CopyEvent::NoCursor(any()); }

// loglog::CopyEvent exhaustive match
fn _394<'a>(mut it: loglog::CopyEvent<'a>) { match it { loglog::CopyEvent::Copied { .. } => {}
    loglog::CopyEvent::Interrupted { .. } => {} loglog::CopyEvent::NoCursor { .. } => {} } }

// loglog::CopyEvent<'a>: std::marker::Send
fn _395<'any, 'a>() { fn needs<'any, 'a>() where loglog::CopyEvent<'a>: std::marker::Send {} needs()
    }

// loglog::CopyEvent<'a>: std::marker::Sync
fn _396<'any, 'a>() { fn needs<'any, 'a>() where loglog::CopyEvent<'a>: std::marker::Sync {} needs()
    }

// loglog::CopyEvent<'a>: std::marker::Unpin
fn _397<'any, 'a>() { fn needs<'any, 'a>() where loglog::CopyEvent<'a>: std::marker::Unpin {}
    needs() }

// loglog::CopyEvent<'a>: std::panic::UnwindSafe
fn _398<'any, 'a>() { fn needs<'any, 'a>() where loglog::CopyEvent<'a>: std::panic::UnwindSafe {}
    needs() }

// loglog::CopyEvent<'a>: std::panic::RefUnwindSafe
fn _399<'any, 'a>() { fn needs<'any, 'a>() where loglog::CopyEvent<'a>: std::panic::RefUnwindSafe {}
    needs() }

// loglog::CopyEvent<'a>: std::clone::Clone
fn _400<'any, 'a>() { fn needs<'any, 'a>() where loglog::CopyEvent<'a>: std::clone::Clone {} needs()
    }

// loglog::CopyEvent<'a>: std::marker::Copy
fn _401<'any, 'a>() { fn needs<'any, 'a>() where loglog::CopyEvent<'a>: std::marker::Copy {} needs()
    }

// loglog::CopyEvent<'a>: std::fmt::Debug
fn _402<'any, 'a>() { fn needs<'any, 'a>() where loglog::CopyEvent<'a>: std::fmt::Debug {} needs() }

// loglog::CopyOptions
fn _403(it: loglog::CopyOptions) -> loglog::CopyOptions { it }

// loglog_client::CopyOptions
fn _404(it: loglog_client::CopyOptions) -> loglog::CopyOptions { it }

// loglog::CopyOptions.first
fn _405(mut it: loglog::CopyOptions) { let _: *mut std::option::Option<loglog::Offset> = &raw mut
    it.first; }

// loglog::CopyOptions.from
fn _406(mut it: loglog::CopyOptions) { let _: *mut std::option::Option<loglog::Offset> = &raw mut
    it.from; }

// loglog::CopyOptions.to
fn _407(mut it: loglog::CopyOptions) { let _: *mut std::option::Option<loglog::Offset> = &raw mut
    it.to; }

// loglog::CopyOptions.until
fn _408(mut it: loglog::CopyOptions) { let _: *mut std::option::Option<std::time::SystemTime> = &raw
    mut it.until; }

// loglog::CopyOptions literal
fn _409(mut it: loglog::CopyOptions) { it = loglog::CopyOptions { first: any(), from: any(), to:
    any(), until: any() }; }

// loglog::CopyOptions traits
fn _410() where loglog::CopyOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default {}

// loglog::Cursor
fn _411(it: loglog::Cursor) -> loglog::Cursor { it }

// loglog_client::Cursor
fn _412(it: loglog_client::Cursor) -> loglog::Cursor { it }

// loglog::Cursor::at
const fn _413<'it>(a0: &'it loglog::Cursor) -> loglog::Offset { <loglog::Cursor>::at(a0) }

// loglog::Cursor::save
async fn _414<'it>(a0: &'it mut loglog::Cursor, a1: &loglog::Entry) -> std::result::Result<(),
    loglog::Error> { <loglog::Cursor>::save(a0, a1).await }

// loglog::Cursor::save returns Send
fn _415<'it>(a0: &'it mut loglog::Cursor, a1: &loglog::Entry) { fn needs(_: impl Send) {}
    needs(<loglog::Cursor>::save(a0, a1)) }

// loglog::Cursor::save returns Sync
fn _416<'it>(a0: &'it mut loglog::Cursor, a1: &loglog::Entry) { fn needs(_: impl Sync) {}
    needs(<loglog::Cursor>::save(a0, a1)) }

// loglog::Cursor traits
fn _417() where loglog::Cursor: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::fmt::Debug {}

// loglog::Damage
fn _418(it: loglog::Damage) -> loglog::Damage { it }

// loglog_client::Damage
fn _419(it: loglog_client::Damage) -> loglog::Damage { it }

// loglog::Damage.node
fn _420(mut it: loglog::Damage) { let _: *mut loglog::NodeId = &raw mut it.node; }

// loglog::Damage.address
fn _421(mut it: loglog::Damage) { let _: *mut std::string::String = &raw mut it.address; }

// loglog::Damage.offset
fn _422(mut it: loglog::Damage) { let _: *mut loglog::Offset = &raw mut it.offset; }

// loglog::Damage.what
fn _423(mut it: loglog::Damage) { let _: *mut loglog::EntryError = &raw mut it.what; }

// loglog::Damage.offer
fn _424(mut it: loglog::Damage) { let _: *mut loglog::Offer = &raw mut it.offer; }

// loglog::Damage literal
fn _425(mut it: loglog::Damage) { it = loglog::Damage { node: any(), address: any(), offset: any(),
    what: any(), offer: any() }; }

// loglog::Damage traits
fn _426() where loglog::Damage: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::fmt::Display {}

// loglog::Data
fn _427(it: loglog::Data) -> loglog::Data { it }

// loglog_client::Data
fn _428(it: loglog_client::Data) -> loglog::Data { it }

// loglog::Data.offset
fn _429(mut it: loglog::Data) { let _: *mut loglog::Offset = &raw mut it.offset; }

// loglog::Data.end
fn _430(mut it: loglog::Data) { let _: *mut loglog::Offset = &raw mut it.end; }

// loglog::Data.bytes
fn _431(mut it: loglog::Data) { let _: *mut bytes::Bytes = &raw mut it.bytes; }

// loglog::Data literal
fn _432(mut it: loglog::Data) { it = loglog::Data { offset: any(), end: any(), bytes: any() }; }

// loglog::Data traits
fn _433() where loglog::Data: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq {}

// loglog::DecideError
fn _434<E>(it: loglog::DecideError<E>) -> loglog::DecideError<E> { it }

// loglog::state_machine::DecideError
fn _435<E>(it: loglog::state_machine::DecideError<E>) -> loglog::DecideError<E> { it }

// loglog_client::DecideError
fn _436<E>(it: loglog_client::DecideError<E>) -> loglog::DecideError<E> { it }

// loglog_client::state_machine::DecideError
fn _437<E>(it: loglog_client::state_machine::DecideError<E>) -> loglog::DecideError<E> { it }

// loglog::DecideError::Refused
fn _438<E>(mut it: loglog::DecideError<E>) { if let loglog::DecideError::Refused { .. } = it {} }

// loglog::DecideError::Refused.0
fn _439<E>(mut it: loglog::DecideError<E>) { if let loglog::DecideError::Refused { 0: field, .. } =
    &mut it { let _: *mut E = &raw mut *field; } }

// loglog::DecideError::Refused literal
fn _440<E>(mut it: loglog::DecideError<E>) { it = loglog::DecideError::Refused(any()); }

// loglog::DecideError::Behind
fn _441<E>(mut it: loglog::DecideError<E>) { if let loglog::DecideError::Behind { .. } = it {} }

// loglog::DecideError::Behind.0
fn _442<E>(mut it: loglog::DecideError<E>) { if let loglog::DecideError::Behind { 0: field, .. } =
    &mut it { let _: *mut loglog::ReplicaError = &raw mut *field; } }

// loglog::DecideError::Behind literal
fn _443<E>(mut it: loglog::DecideError<E>) { it = loglog::DecideError::Behind(any()); }

// loglog::DecideError::Append
fn _444<E>(mut it: loglog::DecideError<E>) { if let loglog::DecideError::Append { .. } = it {} }

// loglog::DecideError::Append.0
fn _445<E>(mut it: loglog::DecideError<E>) { if let loglog::DecideError::Append { 0: field, .. } =
    &mut it { let _: *mut loglog::AppendError = &raw mut *field; } }

// loglog::DecideError::Append literal
fn _446<E>(mut it: loglog::DecideError<E>) { it = loglog::DecideError::Append(any()); }

// loglog::DecideError::Unapplied
fn _447<E>(mut it: loglog::DecideError<E>) { if let loglog::DecideError::Unapplied { .. } = it {} }

// loglog::DecideError::Unapplied.appended
fn _448<E>(mut it: loglog::DecideError<E>) { if let loglog::DecideError::Unapplied { appended:
    field, .. } = &mut it { let _: *mut loglog::Appended = &raw mut *field; } }

// loglog::DecideError::Unapplied.source
fn _449<E>(mut it: loglog::DecideError<E>) { if let loglog::DecideError::Unapplied { source: field,
    .. } = &mut it { let _: *mut loglog::ReplicaError = &raw mut *field; } }

// loglog::DecideError::Unapplied literal
fn _450<E>(mut it: loglog::DecideError<E>) { it = loglog::DecideError::Unapplied { appended: any(),
    source: any() }; }

// loglog::DecideError::may_have_happened
const fn _451<'it, E>(a0: &'it loglog::DecideError<E>) -> bool {
    <loglog::DecideError<E>>::may_have_happened(a0) }

// loglog::DecideError<E>: std::marker::Send
fn _452<'any, E>() where E: std::marker::Send { fn needs<'any, E>() where E: std::marker::Send,
    loglog::DecideError<E>: std::marker::Send {} needs::<E>() }

// loglog::DecideError<E>: std::marker::Sync
fn _453<'any, E>() where E: std::marker::Sync { fn needs<'any, E>() where E: std::marker::Sync,
    loglog::DecideError<E>: std::marker::Sync {} needs::<E>() }

// loglog::DecideError<E>: std::marker::Unpin
fn _454<'any, E>() where E: std::marker::Unpin { fn needs<'any, E>() where E: std::marker::Unpin,
    loglog::DecideError<E>: std::marker::Unpin {} needs::<E>() }

// loglog::DecideError<E>: std::fmt::Debug
fn _455<'any, E: std::fmt::Debug>() { fn needs<'any, E: std::fmt::Debug>() where
    loglog::DecideError<E>: std::fmt::Debug {} needs::<E>() }

// loglog::DecideError<E>: std::error::Error
fn _456<'any, E>() where loglog::DecideError<E>: std::fmt::Debug + std::fmt::Display { fn
    needs<'any, E>() where loglog::DecideError<E>: std::fmt::Debug + std::fmt::Display,
    loglog::DecideError<E>: std::error::Error {} needs::<E>() }

// loglog::DecideError<E>: std::fmt::Display
fn _457<'any, E>() where E: std::fmt::Display { fn needs<'any, E>() where E: std::fmt::Display,
    loglog::DecideError<E>: std::fmt::Display {} needs::<E>() }

// loglog::DecideError<E>: std::convert::From<loglog::ReplicaError>
fn _458<'any, E>() { fn needs<'any, E>() where loglog::DecideError<E>:
    std::convert::From<loglog::ReplicaError> {} needs::<E>() }

// loglog::DecideError<E>: std::convert::From<loglog::AppendError>
fn _459<'any, E>() { fn needs<'any, E>() where loglog::DecideError<E>:
    std::convert::From<loglog::AppendError> {} needs::<E>() }

// loglog::Detail
fn _460(it: loglog::Detail) -> loglog::Detail { it }

// loglog_client::Detail
fn _461(it: loglog_client::Detail) -> loglog::Detail { it }

// loglog::Detail::Nil
fn _462(mut it: loglog::Detail) { if let loglog::Detail::Nil { .. } = it {} }

// loglog::Detail::Nil literal
fn _463(mut it: loglog::Detail) { it = loglog::Detail::Nil; }

// loglog::Detail::Number
fn _464(mut it: loglog::Detail) { if let loglog::Detail::Number { .. } = it {} }

// loglog::Detail::Number.0
fn _465(mut it: loglog::Detail) { if let loglog::Detail::Number { 0: field, .. } = &mut it { let _:
    *mut u64 = &raw mut *field; } }

// loglog::Detail::Number literal
fn _466(mut it: loglog::Detail) { it = loglog::Detail::Number(any()); }

// loglog::Detail::Text
fn _467(mut it: loglog::Detail) { if let loglog::Detail::Text { .. } = it {} }

// loglog::Detail::Text.0
fn _468(mut it: loglog::Detail) { if let loglog::Detail::Text { 0: field, .. } = &mut it { let _:
    *mut std::string::String = &raw mut *field; } }

// loglog::Detail::Text literal
fn _469(mut it: loglog::Detail) { it = loglog::Detail::Text(any()); }

// loglog::Detail exhaustive match
fn _470(mut it: loglog::Detail) { match it { loglog::Detail::Nil { .. } => {} loglog::Detail::Number
    { .. } => {} loglog::Detail::Text { .. } => {} } }

// loglog::Detail traits
fn _471() where loglog::Detail: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Effect
fn _472(it: loglog::Effect) -> loglog::Effect { it }

// loglog::service::Effect
fn _473(it: loglog::service::Effect) -> loglog::Effect { it }

// loglog_client::Effect
fn _474(it: loglog_client::Effect) -> loglog::Effect { it }

// loglog_client::service::Effect
fn _475(it: loglog_client::service::Effect) -> loglog::Effect { it }

// loglog::Effect::Never
fn _476(mut it: loglog::Effect) { if let loglog::Effect::Never { .. } = it {} }

// loglog::Effect::Never literal
fn _477(mut it: loglog::Effect) { it = loglog::Effect::Never; }

// loglog::Effect::Unknown
fn _478(mut it: loglog::Effect) { if let loglog::Effect::Unknown { .. } = it {} }

// loglog::Effect::Unknown literal
fn _479(mut it: loglog::Effect) { it = loglog::Effect::Unknown; }

// loglog::Effect::Once
fn _480(mut it: loglog::Effect) { if let loglog::Effect::Once { .. } = it {} }

// loglog::Effect::Once literal
fn _481(mut it: loglog::Effect) { it = loglog::Effect::Once; }

// loglog::Effect exhaustive match
fn _482(mut it: loglog::Effect) { match it { loglog::Effect::Never { .. } => {}
    loglog::Effect::Unknown { .. } => {} loglog::Effect::Once { .. } => {} } }

// loglog::Effect traits
fn _483() where loglog::Effect: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::fmt::Display {}

// loglog::Endpoint
fn _484(it: loglog::Endpoint) -> loglog::Endpoint { it }

// loglog_client::Endpoint
fn _485(it: loglog_client::Endpoint) -> loglog::Endpoint { it }

// loglog::Endpoint::Tcp
fn _486(mut it: loglog::Endpoint) { if let loglog::Endpoint::Tcp { .. } = it {} }

// loglog::Endpoint::Tcp.0
fn _487(mut it: loglog::Endpoint) { if let loglog::Endpoint::Tcp { 0: field, .. } = &mut it { let _:
    *mut std::string::String = &raw mut *field; } }

// loglog::Endpoint::Tcp literal
fn _488(mut it: loglog::Endpoint) { it = loglog::Endpoint::Tcp(any()); }

// loglog::Endpoint::Unix
fn _489(mut it: loglog::Endpoint) { if let loglog::Endpoint::Unix { .. } = it {} }

// loglog::Endpoint::Unix.0
fn _490(mut it: loglog::Endpoint) { if let loglog::Endpoint::Unix { 0: field, .. } = &mut it { let
    _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::Endpoint::Unix literal
fn _491(mut it: loglog::Endpoint) { it = loglog::Endpoint::Unix(any()); }

// loglog::Endpoint::Local
fn _492(mut it: loglog::Endpoint) { if let loglog::Endpoint::Local { .. } = it {} }

// loglog::Endpoint::Local.0
fn _493(mut it: loglog::Endpoint) { if let loglog::Endpoint::Local { 0: field, .. } = &mut it { let
    _: *mut loglog::LocalEndpoint = &raw mut *field; } }

// loglog::Endpoint::Local literal
fn _494(mut it: loglog::Endpoint) { it = loglog::Endpoint::Local(any()); }

// loglog::Endpoint exhaustive match
fn _495(mut it: loglog::Endpoint) { match it { loglog::Endpoint::Tcp { .. } => {}
    loglog::Endpoint::Unix { .. } => {} loglog::Endpoint::Local { .. } => {} } }

// loglog::Endpoint traits
fn _496() where loglog::Endpoint: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash +
    std::fmt::Display {}

// loglog::Endpoints
fn _497(it: loglog::Endpoints) -> loglog::Endpoints { it }

// loglog_client::Endpoints
fn _498(it: loglog_client::Endpoints) -> loglog::Endpoints { it }

// loglog::Endpoints::iter
fn _499<'it>(a0: &'it loglog::Endpoints) -> impl std::iter::Iterator<Item = &'it str> {
    <loglog::Endpoints>::iter(a0) }

// loglog::Endpoints::iter returns Send
fn _500<'it>(a0: &'it loglog::Endpoints) { fn needs(_: impl Send) {}
    needs(<loglog::Endpoints>::iter(a0)) }

// loglog::Endpoints::iter returns Sync
fn _501<'it>(a0: &'it loglog::Endpoints) { fn needs(_: impl Sync) {}
    needs(<loglog::Endpoints>::iter(a0)) }

// loglog::Endpoints::iter returns Unpin
fn _502<'it>(a0: &'it loglog::Endpoints) { fn needs(_: impl Unpin) {}
    needs(<loglog::Endpoints>::iter(a0)) }

// loglog::Endpoints traits
fn _503() where loglog::Endpoints: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Endpoints: std::convert::From<&str>
fn _504<'any>() { fn needs<'any>() where loglog::Endpoints: std::convert::From<&'any str> {} needs()
    }

// loglog::Endpoints: std::convert::From<std::string::String>
fn _505() where loglog::Endpoints: std::convert::From<std::string::String> {}

// loglog::Endpoints: std::convert::From<&std::string::String>
fn _506<'any>() { fn needs<'any>() where loglog::Endpoints: std::convert::From<&'any
    std::string::String> {} needs() }

// loglog::Endpoints: std::convert::From<std::vec::Vec<std::string::String>>
fn _507() where loglog::Endpoints: std::convert::From<std::vec::Vec<std::string::String>> {}

// loglog::Endpoints: std::convert::From<&[std::string::String]>
fn _508<'any>() { fn needs<'any>() where loglog::Endpoints: std::convert::From<&'any
    [std::string::String]> {} needs() }

// loglog::Endpoints: std::convert::From<[&str; N]>
fn _509<'any, const N: usize>() { fn needs<'any, const N: usize>() where loglog::Endpoints:
    std::convert::From<[&'any str; N]> {} needs::<N>() }

// loglog::Endpoints: std::convert::From<std::net::SocketAddr>
fn _510() where loglog::Endpoints: std::convert::From<std::net::SocketAddr> {}

// loglog::Ends
fn _511(it: loglog::Ends) -> loglog::Ends { it }

// loglog_client::Ends
fn _512(it: loglog_client::Ends) -> loglog::Ends { it }

// loglog::Ends.start
fn _513(mut it: loglog::Ends) { let _: *mut loglog::Offset = &raw mut it.start; }

// loglog::Ends.end
fn _514(mut it: loglog::Ends) { let _: *mut loglog::Offset = &raw mut it.end; }

// loglog::Ends.term
fn _515(mut it: loglog::Ends) { let _: *mut std::option::Option<loglog::TermTag> = &raw mut it.term;
    }

// loglog::Ends literal
fn _516(mut it: loglog::Ends) { it = loglog::Ends { start: any(), end: any(), term: any() }; }

// loglog::Ends::length
fn _517<'it>(a0: &'it loglog::Ends) -> loglog::Length { <loglog::Ends>::length(a0) }

// loglog::Ends traits
fn _518() where loglog::Ends: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Entries
fn _519(it: loglog::Entries) -> loglog::Entries { it }

// loglog_client::Entries
fn _520(it: loglog_client::Entries) -> loglog::Entries { it }

// loglog::Entries::at
fn _521<'it>(a0: &'it loglog::Entries) -> std::option::Option<loglog::Offset> {
    <loglog::Entries>::at(a0) }

// loglog::Entries::next
async fn _522<'it>(a0: &'it mut loglog::Entries) ->
    std::option::Option<std::result::Result<loglog::Entry, loglog::Error>> {
    <loglog::Entries>::next(a0).await }

// loglog::Entries::next returns Send
fn _523<'it>(a0: &'it mut loglog::Entries) { fn needs(_: impl Send) {}
    needs(<loglog::Entries>::next(a0)) }

// loglog::Entries traits
fn _524() where loglog::Entries: std::marker::Send + std::marker::Unpin +
    futures_util::stream::Stream<Item = std::result::Result<loglog::Entry, loglog::Error>> +
    std::fmt::Debug {}

// loglog::EntriesOptions
fn _525(it: loglog::EntriesOptions) -> loglog::EntriesOptions { it }

// loglog_client::EntriesOptions
fn _526(it: loglog_client::EntriesOptions) -> loglog::EntriesOptions { it }

// loglog::EntriesOptions.chunk
fn _527(mut it: loglog::EntriesOptions) { let _: *mut loglog::Length = &raw mut it.chunk; }

// loglog::EntriesOptions.checked
fn _528(mut it: loglog::EntriesOptions) { let _: *mut bool = &raw mut it.checked; }

// loglog::EntriesOptions literal
fn _529(mut it: loglog::EntriesOptions) { it = loglog::EntriesOptions { chunk: any(), checked: any()
    }; }

// loglog::EntriesOptions::chunk
const fn _530(a0: loglog::EntriesOptions, a1: loglog::Length) -> loglog::EntriesOptions {
    <loglog::EntriesOptions>::chunk(a0, a1) }

// loglog::EntriesOptions::unchecked
const fn _531(a0: loglog::EntriesOptions) -> loglog::EntriesOptions {
    <loglog::EntriesOptions>::unchecked(a0) }

// loglog::EntriesOptions traits
fn _532() where loglog::EntriesOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::Entry
fn _533(it: loglog::Entry) -> loglog::Entry { it }

// loglog_client::Entry
fn _534(it: loglog_client::Entry) -> loglog::Entry { it }

// loglog::Entry.offset
fn _535(mut it: loglog::Entry) { let _: *mut loglog::Offset = &raw mut it.offset; }

// loglog::Entry.end
fn _536(mut it: loglog::Entry) { let _: *mut loglog::Offset = &raw mut it.end; }

// loglog::Entry.term
fn _537(mut it: loglog::Entry) { let _: *mut loglog::TermTag = &raw mut it.term; }

// loglog::Entry.writer
fn _538(mut it: loglog::Entry) { let _: *mut loglog::WriterId = &raw mut it.writer; }

// loglog::Entry.sequence
fn _539(mut it: loglog::Entry) { let _: *mut loglog::Sequence = &raw mut it.sequence; }

// loglog::Entry.time
fn _540(mut it: loglog::Entry) { let _: *mut std::option::Option<std::time::SystemTime> = &raw mut
    it.time; }

// loglog::Entry.payload
fn _541(mut it: loglog::Entry) { let _: *mut bytes::Bytes = &raw mut it.payload; }

// loglog::Entry literal
fn _542(mut it: loglog::Entry) { it = loglog::Entry { offset: any(), end: any(), term: any(),
    writer: any(), sequence: any(), time: any(), payload: any() }; }

// loglog::Entry::is_service
const fn _543<'it>(a0: &'it loglog::Entry) -> bool { <loglog::Entry>::is_service(a0) }

// loglog::Entry::is_lease
fn _544<'it>(a0: &'it loglog::Entry) -> bool { <loglog::Entry>::is_lease(a0) }

// loglog::Entry::events
fn _545<'it>(a0: &'it loglog::Entry) -> std::result::Result<loglog::Events, loglog::PackError> {
    <loglog::Entry>::events(a0) }

// loglog::Entry::events_unchecked
fn _546<'it>(a0: &'it loglog::Entry) -> std::result::Result<loglog::Events, loglog::PackError> {
    <loglog::Entry>::events_unchecked(a0) }

// loglog::Entry traits
fn _547() where loglog::Entry: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::Eq + std::cmp::PartialEq {}

// loglog::EntryError
fn _548(it: loglog::EntryError) -> loglog::EntryError { it }

// loglog_client::EntryError
fn _549(it: loglog_client::EntryError) -> loglog::EntryError { it }

// loglog::EntryError::Short
fn _550(mut it: loglog::EntryError) { if let loglog::EntryError::Short { .. } = it {} }

// loglog::EntryError::Short.at
fn _551(mut it: loglog::EntryError) { if let loglog::EntryError::Short { at: field, .. } = &mut it {
    let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::EntryError::Short.needed
fn _552(mut it: loglog::EntryError) { if let loglog::EntryError::Short { needed: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::EntryError::Short.found
fn _553(mut it: loglog::EntryError) { if let loglog::EntryError::Short { found: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::EntryError::Short literal
fn _554(mut it: loglog::EntryError) { it = loglog::EntryError::Short { at: any(), needed: any(),
    found: any() }; }

// loglog::EntryError::Kind
fn _555(mut it: loglog::EntryError) { if let loglog::EntryError::Kind { .. } = it {} }

// loglog::EntryError::Kind.at
fn _556(mut it: loglog::EntryError) { if let loglog::EntryError::Kind { at: field, .. } = &mut it {
    let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::EntryError::Kind.code
fn _557(mut it: loglog::EntryError) { if let loglog::EntryError::Kind { code: field, .. } = &mut it
    { let _: *mut u8 = &raw mut *field; } }

// loglog::EntryError::Kind literal
fn _558(mut it: loglog::EntryError) { it = loglog::EntryError::Kind { at: any(), code: any() }; }

// loglog::EntryError::LengthMismatch
fn _559(mut it: loglog::EntryError) { if let loglog::EntryError::LengthMismatch { .. } = it {} }

// loglog::EntryError::LengthMismatch.at
fn _560(mut it: loglog::EntryError) { if let loglog::EntryError::LengthMismatch { at: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::EntryError::LengthMismatch.before
fn _561(mut it: loglog::EntryError) { if let loglog::EntryError::LengthMismatch { before: field, ..
    } = &mut it { let _: *mut u32 = &raw mut *field; } }

// loglog::EntryError::LengthMismatch.behind
fn _562(mut it: loglog::EntryError) { if let loglog::EntryError::LengthMismatch { behind: field, ..
    } = &mut it { let _: *mut u32 = &raw mut *field; } }

// loglog::EntryError::LengthMismatch literal
fn _563(mut it: loglog::EntryError) { it = loglog::EntryError::LengthMismatch { at: any(), before:
    any(), behind: any() }; }

// loglog::EntryError::Crc
fn _564(mut it: loglog::EntryError) { if let loglog::EntryError::Crc { .. } = it {} }

// loglog::EntryError::Crc.at
fn _565(mut it: loglog::EntryError) { if let loglog::EntryError::Crc { at: field, .. } = &mut it {
    let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::EntryError::Crc.expected
fn _566(mut it: loglog::EntryError) { if let loglog::EntryError::Crc { expected: field, .. } = &mut
    it { let _: *mut u32 = &raw mut *field; } }

// loglog::EntryError::Crc.found
fn _567(mut it: loglog::EntryError) { if let loglog::EntryError::Crc { found: field, .. } = &mut it
    { let _: *mut u32 = &raw mut *field; } }

// loglog::EntryError::Crc literal
fn _568(mut it: loglog::EntryError) { it = loglog::EntryError::Crc { at: any(), expected: any(),
    found: any() }; }

// loglog::EntryError exhaustive match
fn _569(mut it: loglog::EntryError) { match it { loglog::EntryError::Short { .. } => {}
    loglog::EntryError::Kind { .. } => {} loglog::EntryError::LengthMismatch { .. } => {}
    loglog::EntryError::Crc { .. } => {} } }

// loglog::EntryError traits
fn _570() where loglog::EntryError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::Error
fn _571(it: loglog::Error) -> loglog::Error { it }

// loglog_client::Error
fn _572(it: loglog_client::Error) -> loglog::Error { it }

// loglog::Error::NoEndpoint
fn _573(mut it: loglog::Error) { if let loglog::Error::NoEndpoint { .. } = it {} }

// loglog::Error::NoEndpoint literal
fn _574(mut it: loglog::Error) { it = loglog::Error::NoEndpoint; }

// loglog::Error::Endpoint
fn _575(mut it: loglog::Error) { if let loglog::Error::Endpoint { .. } = it {} }

// loglog::Error::Endpoint.address
fn _576(mut it: loglog::Error) { if let loglog::Error::Endpoint { address: field, .. } = &mut it {
    let _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::Endpoint.why
fn _577(mut it: loglog::Error) { if let loglog::Error::Endpoint { why: field, .. } = &mut it { let
    _: *mut &'static str = &raw mut *field; } }

// loglog::Error::Endpoint literal
fn _578(mut it: loglog::Error) { it = loglog::Error::Endpoint { address: any(), why: any() }; }

// loglog::Error::Credentials
fn _579(mut it: loglog::Error) { if let loglog::Error::Credentials { .. } = it {} }

// loglog::Error::Credentials.0
fn _580(mut it: loglog::Error) { if let loglog::Error::Credentials { 0: field, .. } = &mut it { let
    _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::Credentials literal
fn _581(mut it: loglog::Error) { it = loglog::Error::Credentials(any()); }

// loglog::Error::Unreachable
fn _582(mut it: loglog::Error) { if let loglog::Error::Unreachable { .. } = it {} }

// loglog::Error::Unreachable.tried
fn _583(mut it: loglog::Error) { if let loglog::Error::Unreachable { tried: field, .. } = &mut it {
    let _: *mut std::vec::Vec<std::string::String> = &raw mut *field; } }

// loglog::Error::Unreachable literal
fn _584(mut it: loglog::Error) { it = loglog::Error::Unreachable { tried: any() }; }

// loglog::Error::NoLeader
fn _585(mut it: loglog::Error) { if let loglog::Error::NoLeader { .. } = it {} }

// loglog::Error::NoLeader.tried
fn _586(mut it: loglog::Error) { if let loglog::Error::NoLeader { tried: field, .. } = &mut it { let
    _: *mut std::vec::Vec<std::string::String> = &raw mut *field; } }

// loglog::Error::NoLeader literal
fn _587(mut it: loglog::Error) { it = loglog::Error::NoLeader { tried: any() }; }

// loglog::Error::WrongCluster
fn _588(mut it: loglog::Error) { if let loglog::Error::WrongCluster { .. } = it {} }

// loglog::Error::WrongCluster.address
fn _589(mut it: loglog::Error) { if let loglog::Error::WrongCluster { address: field, .. } = &mut it
    { let _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::WrongCluster.expected
fn _590(mut it: loglog::Error) { if let loglog::Error::WrongCluster { expected: field, .. } = &mut
    it { let _: *mut loglog::ClusterId = &raw mut *field; } }

// loglog::Error::WrongCluster.found
fn _591(mut it: loglog::Error) { if let loglog::Error::WrongCluster { found: field, .. } = &mut it {
    let _: *mut loglog::ClusterId = &raw mut *field; } }

// loglog::Error::WrongCluster literal
fn _592(mut it: loglog::Error) { it = loglog::Error::WrongCluster { address: any(), expected: any(),
    found: any() }; }

// loglog::Error::Version
fn _593(mut it: loglog::Error) { if let loglog::Error::Version { .. } = it {} }

// loglog::Error::Version.address
fn _594(mut it: loglog::Error) { if let loglog::Error::Version { address: field, .. } = &mut it {
    let _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::Version.why
fn _595(mut it: loglog::Error) { if let loglog::Error::Version { why: field, .. } = &mut it { let _:
    *mut std::string::String = &raw mut *field; } }

// loglog::Error::Version literal
fn _596(mut it: loglog::Error) { it = loglog::Error::Version { address: any(), why: any() }; }

// loglog::Error::Lost
fn _597(mut it: loglog::Error) { if let loglog::Error::Lost { .. } = it {} }

// loglog::Error::Lost.address
fn _598(mut it: loglog::Error) { if let loglog::Error::Lost { address: field, .. } = &mut it { let
    _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::Lost.why
fn _599(mut it: loglog::Error) { if let loglog::Error::Lost { why: field, .. } = &mut it { let _:
    *mut std::string::String = &raw mut *field; } }

// loglog::Error::Lost literal
fn _600(mut it: loglog::Error) { it = loglog::Error::Lost { address: any(), why: any() }; }

// loglog::Error::Ended
fn _601(mut it: loglog::Error) { if let loglog::Error::Ended { .. } = it {} }

// loglog::Error::Ended literal
fn _602(mut it: loglog::Error) { it = loglog::Error::Ended; }

// loglog::Error::TimedOut
fn _603(mut it: loglog::Error) { if let loglog::Error::TimedOut { .. } = it {} }

// loglog::Error::TimedOut.after
fn _604(mut it: loglog::Error) { if let loglog::Error::TimedOut { after: field, .. } = &mut it { let
    _: *mut std::time::Duration = &raw mut *field; } }

// loglog::Error::TimedOut.last
fn _605(mut it: loglog::Error) { if let loglog::Error::TimedOut { last: field, .. } = &mut it { let
    _: *mut std::option::Option<std::string::String> = &raw mut *field; } }

// loglog::Error::TimedOut literal
fn _606(mut it: loglog::Error) { it = loglog::Error::TimedOut { after: any(), last: any() }; }

// loglog::Error::Trimmed
fn _607(mut it: loglog::Error) { if let loglog::Error::Trimmed { .. } = it {} }

// loglog::Error::Trimmed.offset
fn _608(mut it: loglog::Error) { if let loglog::Error::Trimmed { offset: field, .. } = &mut it { let
    _: *mut loglog::Offset = &raw mut *field; } }

// loglog::Error::Trimmed.start
fn _609(mut it: loglog::Error) { if let loglog::Error::Trimmed { start: field, .. } = &mut it { let
    _: *mut loglog::Offset = &raw mut *field; } }

// loglog::Error::Trimmed literal
fn _610(mut it: loglog::Error) { it = loglog::Error::Trimmed { offset: any(), start: any() }; }

// loglog::Error::BeyondEnd
fn _611(mut it: loglog::Error) { if let loglog::Error::BeyondEnd { .. } = it {} }

// loglog::Error::BeyondEnd.offset
fn _612(mut it: loglog::Error) { if let loglog::Error::BeyondEnd { offset: field, .. } = &mut it {
    let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::Error::BeyondEnd.end
fn _613(mut it: loglog::Error) { if let loglog::Error::BeyondEnd { end: field, .. } = &mut it { let
    _: *mut loglog::Offset = &raw mut *field; } }

// loglog::Error::BeyondEnd literal
fn _614(mut it: loglog::Error) { it = loglog::Error::BeyondEnd { offset: any(), end: any() }; }

// loglog::Error::OtherHistory
fn _615(mut it: loglog::Error) { if let loglog::Error::OtherHistory { .. } = it {} }

// loglog::Error::OtherHistory.offset
fn _616(mut it: loglog::Error) { if let loglog::Error::OtherHistory { offset: field, .. } = &mut it
    { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::Error::OtherHistory literal
fn _617(mut it: loglog::Error) { it = loglog::Error::OtherHistory { offset: any() }; }

// loglog::Error::NotAnEntry
fn _618(mut it: loglog::Error) { if let loglog::Error::NotAnEntry { .. } = it {} }

// loglog::Error::NotAnEntry.offset
fn _619(mut it: loglog::Error) { if let loglog::Error::NotAnEntry { offset: field, .. } = &mut it {
    let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::Error::NotAnEntry.source
fn _620(mut it: loglog::Error) { if let loglog::Error::NotAnEntry { source: field, .. } = &mut it {
    let _: *mut loglog::EntryError = &raw mut *field; } }

// loglog::Error::NotAnEntry literal
fn _621(mut it: loglog::Error) { it = loglog::Error::NotAnEntry { offset: any(), source: any() }; }

// loglog::Error::Damaged
fn _622(mut it: loglog::Error) { if let loglog::Error::Damaged { .. } = it {} }

// loglog::Error::Damaged.source
fn _623(mut it: loglog::Error) { if let loglog::Error::Damaged { source: field, .. } = &mut it { let
    _: *mut loglog::EntryError = &raw mut *field; } }

// loglog::Error::Damaged.node
fn _624(mut it: loglog::Error) { if let loglog::Error::Damaged { node: field, .. } = &mut it { let
    _: *mut std::option::Option<loglog::NodeId> = &raw mut *field; } }

// loglog::Error::Damaged literal
fn _625(mut it: loglog::Error) { it = loglog::Error::Damaged { source: any(), node: any() }; }

// loglog::Error::Refused
fn _626(mut it: loglog::Error) { if let loglog::Error::Refused { .. } = it {} }

// loglog::Error::Refused.0
fn _627(mut it: loglog::Error) { if let loglog::Error::Refused { 0: field, .. } = &mut it { let _:
    *mut loglog::Refusal = &raw mut *field; } }

// loglog::Error::Refused literal
fn _628(mut it: loglog::Error) { it = loglog::Error::Refused(any()); }

// loglog::Error::Protocol
fn _629(mut it: loglog::Error) { if let loglog::Error::Protocol { .. } = it {} }

// loglog::Error::Protocol.address
fn _630(mut it: loglog::Error) { if let loglog::Error::Protocol { address: field, .. } = &mut it {
    let _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::Protocol.what
fn _631(mut it: loglog::Error) { if let loglog::Error::Protocol { what: field, .. } = &mut it { let
    _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::Protocol literal
fn _632(mut it: loglog::Error) { it = loglog::Error::Protocol { address: any(), what: any() }; }

// loglog::Error::is_retryable
const fn _633<'it>(a0: &'it loglog::Error) -> bool { <loglog::Error>::is_retryable(a0) }

// loglog::Error traits
fn _634() where loglog::Error: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe {}

// loglog::checkpoint::ReadError: std::convert::From<loglog::Error>
fn _635() where loglog::checkpoint::ReadError: std::convert::From<loglog::Error> {}

// loglog::Error traits
fn _636() where loglog::Error: std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq +
    std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::AppendAtError: std::convert::From<loglog::Error>
fn _637() where loglog::AppendAtError: std::convert::From<loglog::Error> {}

// loglog::ServiceError: std::convert::From<loglog::Error>
fn _638() where loglog::ServiceError: std::convert::From<loglog::Error> {}

// loglog::ReplicaError: std::convert::From<loglog::Error>
fn _639() where loglog::ReplicaError: std::convert::From<loglog::Error> {}

// loglog::EventPosition
fn _640(it: loglog::EventPosition) -> loglog::EventPosition { it }

// loglog::pack::EventPosition
fn _641(it: loglog::pack::EventPosition) -> loglog::EventPosition { it }

// loglog_client::EventPosition
fn _642(it: loglog_client::EventPosition) -> loglog::EventPosition { it }

// loglog_client::pack::EventPosition
fn _643(it: loglog_client::pack::EventPosition) -> loglog::EventPosition { it }

// loglog::EventPosition.entry
fn _644(mut it: loglog::EventPosition) { let _: *mut loglog::Offset = &raw mut it.entry; }

// loglog::EventPosition.number
fn _645(mut it: loglog::EventPosition) { let _: *mut u32 = &raw mut it.number; }

// loglog::EventPosition literal
fn _646(mut it: loglog::EventPosition) { it = loglog::EventPosition { entry: any(), number: any() };
    }

// loglog::EventPosition traits
fn _647() where loglog::EventPosition: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord +
    std::hash::Hash + std::fmt::Display {}

// loglog::Events
fn _648(it: loglog::Events) -> loglog::Events { it }

// loglog::pack::Events
fn _649(it: loglog::pack::Events) -> loglog::Events { it }

// loglog_client::Events
fn _650(it: loglog_client::Events) -> loglog::Events { it }

// loglog_client::pack::Events
fn _651(it: loglog_client::pack::Events) -> loglog::Events { it }

// loglog::Events::have_checksums
const fn _652<'it>(a0: &'it loglog::Events) -> bool { <loglog::Events>::have_checksums(a0) }

// loglog::Events traits
fn _653() where loglog::Events: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::iter::Iterator<Item = (loglog::EventPosition, bytes::Bytes)> + std::iter::ExactSizeIterator
    + std::iter::FusedIterator {}

// loglog::Follow
fn _654(it: loglog::Follow) -> loglog::Follow { it }

// loglog_client::Follow
fn _655(it: loglog_client::Follow) -> loglog::Follow { it }

// loglog::Follow::at
fn _656<'it>(a0: &'it loglog::Follow) -> loglog::Offset { <loglog::Follow>::at(a0) }

// loglog::Follow::next
async fn _657<'it>(a0: &'it mut loglog::Follow) ->
    std::option::Option<std::result::Result<loglog::Entry, loglog::Error>> {
    <loglog::Follow>::next(a0).await }

// loglog::Follow::next returns Send
fn _658<'it>(a0: &'it mut loglog::Follow) { fn needs(_: impl Send) {}
    needs(<loglog::Follow>::next(a0)) }

// loglog::Follow traits
fn _659() where loglog::Follow: std::marker::Send + std::marker::Unpin +
    futures_util::stream::Stream<Item = std::result::Result<loglog::Entry, loglog::Error>> +
    std::fmt::Debug {}

// loglog::HeldCursor
fn _660(it: loglog::HeldCursor) -> loglog::HeldCursor { it }

// loglog_client::HeldCursor
fn _661(it: loglog_client::HeldCursor) -> loglog::HeldCursor { it }

// loglog::HeldCursor.name
fn _662(mut it: loglog::HeldCursor) { let _: *mut std::string::String = &raw mut it.name; }

// loglog::HeldCursor.hold
fn _663(mut it: loglog::HeldCursor) { let _: *mut loglog::Offset = &raw mut it.hold; }

// loglog::HeldCursor.cursor
fn _664(mut it: loglog::HeldCursor) { let _: *mut loglog::Offset = &raw mut it.cursor; }

// loglog::HeldCursor.live_bytes
fn _665(mut it: loglog::HeldCursor) { let _: *mut u64 = &raw mut it.live_bytes; }

// loglog::HeldCursor::new
fn _666(a0: impl std::convert::Into<std::string::String>, a1: loglog::Offset, a2: loglog::Offset,
    a3: u64) -> loglog::HeldCursor { <loglog::HeldCursor>::new(a0, a1, a2, a3) }

// loglog::HeldCursor traits
fn _667() where loglog::HeldCursor: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::HeldCursor: serde::de::Deserialize<'de>
fn _668<'any, 'de>() where loglog::HeldCursor: std::default::Default { fn needs<'any, 'de>() where
    loglog::HeldCursor: std::default::Default, loglog::HeldCursor: serde::de::Deserialize<'de> {}
    needs() }

// loglog::Holds
fn _669(it: loglog::Holds) -> loglog::Holds { it }

// loglog_client::Holds
fn _670(it: loglog_client::Holds) -> loglog::Holds { it }

// loglog::Holds.holds
fn _671(mut it: loglog::Holds) { let _: *mut std::vec::Vec<loglog::HeldCursor> = &raw mut it.holds;
    }

// loglog::Holds.start
fn _672(mut it: loglog::Holds) { let _: *mut loglog::Offset = &raw mut it.start; }

// loglog::Holds.end
fn _673(mut it: loglog::Holds) { let _: *mut loglog::Offset = &raw mut it.end; }

// loglog::Holds.level
fn _674(mut it: loglog::Holds) { let _: *mut u32 = &raw mut it.level; }

// loglog::Holds.segment_bytes_max
fn _675(mut it: loglog::Holds) { let _: *mut u64 = &raw mut it.segment_bytes_max; }

// loglog::Holds.free_bytes
fn _676(mut it: loglog::Holds) { let _: *mut u64 = &raw mut it.free_bytes; }

// loglog::Holds.least_free_bytes
fn _677(mut it: loglog::Holds) { let _: *mut u64 = &raw mut it.least_free_bytes; }

// loglog::Holds.retention_start
fn _678(mut it: loglog::Holds) { let _: *mut loglog::Offset = &raw mut it.retention_start; }

// loglog::Holds.saved_cursors
fn _679(mut it: loglog::Holds) { let _: *mut std::vec::Vec<(loglog::Offset, std::string::String)> =
    &raw mut it.saved_cursors; }

// loglog::Holds::get
fn _680<'it>(a0: &'it loglog::Holds, a1: &str) -> std::option::Option<&'it loglog::HeldCursor> {
    <loglog::Holds>::get(a0, a1) }

// loglog::Holds traits
fn _681() where loglog::Holds: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::Holds: serde::de::Deserialize<'de>
fn _682<'any, 'de>() where loglog::Holds: std::default::Default { fn needs<'any, 'de>() where
    loglog::Holds: std::default::Default, loglog::Holds: serde::de::Deserialize<'de> {} needs() }

// loglog::Lease
fn _683<L>(it: loglog::Lease<L>) -> loglog::Lease<L> { it }

// loglog::lease::Lease
fn _684<L>(it: loglog::lease::Lease<L>) -> loglog::Lease<L> { it }

// loglog_client::Lease
fn _685<L>(it: loglog_client::Lease<L>) -> loglog::Lease<L> { it }

// loglog_client::lease::Lease
fn _686<L>(it: loglog_client::lease::Lease<L>) -> loglog::Lease<L> { it }

// loglog::Lease::open
async fn _687<L: loglog::Log>(a0: L, a1: impl std::convert::Into<std::string::String>, a2:
    std::time::Duration) -> std::result::Result<loglog::Lease<L>, loglog::LeaseError> {
    <loglog::Lease<L>>::open(a0, a1, a2).await }

// loglog::Lease::open returns Send
fn _688<L: loglog::Log>(a0: L, a1: impl Send + Sync + std::convert::Into<std::string::String>, a2:
    std::time::Duration) where L: Send + Sync { fn needs(_: impl Send) {}
    needs(<loglog::Lease<L>>::open(a0, a1, a2)) }

// loglog::Lease::try_acquire
async fn _689<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) ->
    std::result::Result<std::option::Option<loglog::Offset>, loglog::LeaseError> {
    <loglog::Lease<L>>::try_acquire(a0).await }

// loglog::Lease::try_acquire returns Send
fn _690<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) where L: Send + Sync { fn needs(_: impl
    Send) {} needs(<loglog::Lease<L>>::try_acquire(a0)) }

// loglog::Lease::acquire
async fn _691<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) ->
    std::result::Result<loglog::Offset, loglog::LeaseError> { <loglog::Lease<L>>::acquire(a0).await
    }

// loglog::Lease::acquire returns Send
fn _692<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) where L: Send + Sync { fn needs(_: impl
    Send) {} needs(<loglog::Lease<L>>::acquire(a0)) }

// loglog::Lease::renew
async fn _693<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) ->
    std::result::Result<std::option::Option<loglog::Offset>, loglog::LeaseError> {
    <loglog::Lease<L>>::renew(a0).await }

// loglog::Lease::renew returns Send
fn _694<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) where L: Send + Sync { fn needs(_: impl
    Send) {} needs(<loglog::Lease<L>>::renew(a0)) }

// loglog::Lease::release
async fn _695<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) -> std::result::Result<(),
    loglog::LeaseError> { <loglog::Lease<L>>::release(a0).await }

// loglog::Lease::release returns Send
fn _696<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) where L: Send + Sync { fn needs(_: impl
    Send) {} needs(<loglog::Lease<L>>::release(a0)) }

// loglog::Lease::held
fn _697<'it, L: loglog::Log>(a0: &'it loglog::Lease<L>) -> std::option::Option<loglog::Offset> {
    <loglog::Lease<L>>::held(a0) }

// loglog::Lease::held_until
fn _698<'it, L: loglog::Log>(a0: &'it loglog::Lease<L>) -> std::option::Option<(loglog::Offset,
    tokio::time::Instant)> { <loglog::Lease<L>>::held_until(a0) }

// loglog::Lease<L>: std::marker::Send
fn _699<'any, L>() where L: std::marker::Send { fn needs<'any, L>() where L: std::marker::Send,
    loglog::Lease<L>: std::marker::Send {} needs::<L>() }

// loglog::Lease<L>: std::marker::Unpin
fn _700<'any, L>() where L: std::marker::Unpin { fn needs<'any, L>() where L: std::marker::Unpin,
    loglog::Lease<L>: std::marker::Unpin {} needs::<L>() }

// loglog::Lease<L>: std::fmt::Debug
fn _701<'any, L: std::fmt::Debug>() { fn needs<'any, L: std::fmt::Debug>() where loglog::Lease<L>:
    std::fmt::Debug {} needs::<L>() }

// loglog::LeaseError
fn _702(it: loglog::LeaseError) -> loglog::LeaseError { it }

// loglog::lease::LeaseError
fn _703(it: loglog::lease::LeaseError) -> loglog::LeaseError { it }

// loglog_client::LeaseError
fn _704(it: loglog_client::LeaseError) -> loglog::LeaseError { it }

// loglog_client::lease::LeaseError
fn _705(it: loglog_client::lease::LeaseError) -> loglog::LeaseError { it }

// loglog::LeaseError::Read
fn _706(mut it: loglog::LeaseError) { if let loglog::LeaseError::Read { .. } = it {} }

// loglog::LeaseError::Read.0
fn _707(mut it: loglog::LeaseError) { if let loglog::LeaseError::Read { 0: field, .. } = &mut it {
    let _: *mut loglog::ReplicaError = &raw mut *field; } }

// loglog::LeaseError::Read literal
fn _708(mut it: loglog::LeaseError) { it = loglog::LeaseError::Read(any()); }

// loglog::LeaseError::Append
fn _709(mut it: loglog::LeaseError) { if let loglog::LeaseError::Append { .. } = it {} }

// loglog::LeaseError::Append.0
fn _710(mut it: loglog::LeaseError) { if let loglog::LeaseError::Append { 0: field, .. } = &mut it {
    let _: *mut loglog::AppendError = &raw mut *field; } }

// loglog::LeaseError::Append literal
fn _711(mut it: loglog::LeaseError) { it = loglog::LeaseError::Append(any()); }

// loglog::LeaseError traits
fn _712() where loglog::LeaseError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::fmt::Debug + std::error::Error + std::fmt::Display +
    std::convert::From<loglog::ReplicaError> + std::convert::From<loglog::AppendError> {}

// loglog::Length
fn _713(it: loglog::Length) -> loglog::Length { it }

// loglog_client::Length
fn _714(it: loglog_client::Length) -> loglog::Length { it }

// loglog::Length::ZERO
fn _715() { let _: loglog::Length = const { <loglog::Length>::ZERO }; }

// loglog::Length::new
const fn _716(a0: u64) -> loglog::Length { <loglog::Length>::new(a0) }

// loglog::Length::get
const fn _717(a0: loglog::Length) -> u64 { <loglog::Length>::get(a0) }

// loglog::Length::of
fn _718(a0: usize) -> loglog::Length { <loglog::Length>::of(a0) }

// loglog::Length::as_usize
fn _719(a0: loglog::Length) -> usize { <loglog::Length>::as_usize(a0) }

// loglog::Length traits
fn _720() where loglog::Length: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq +
    std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + serde::ser::Serialize {}

// loglog::Length: serde::de::Deserialize<'de>
fn _721<'any, 'de>() { fn needs<'any, 'de>() where loglog::Length: serde::de::Deserialize<'de> {}
    needs() }

// loglog::Length traits
fn _722() where loglog::Length: std::fmt::Display + std::convert::From<u64> + std::str::FromStr<Err
    = std::num::ParseIntError> {}

// loglog::Offset traits
fn _723() where loglog::Offset: std::ops::Add<loglog::Length, Output = loglog::Offset> +
    std::ops::AddAssign<loglog::Length> {}

// loglog::Length traits
fn _724() where loglog::Length: std::ops::Add<Output = loglog::Length> + std::ops::AddAssign {}

// loglog::LocalEndpoint
fn _725(it: loglog::LocalEndpoint) -> loglog::LocalEndpoint { it }

// loglog_client::LocalEndpoint
fn _726(it: loglog_client::LocalEndpoint) -> loglog::LocalEndpoint { it }

// loglog::LocalEndpoint::new
fn _727(a0: impl loglog::LocalNode) -> loglog::LocalEndpoint { <loglog::LocalEndpoint>::new(a0) }

// loglog::LocalEndpoint traits
fn _728() where loglog::LocalEndpoint: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug +
    std::fmt::Display {}

// loglog::LocalNode supertraits
fn _729<User: loglog::LocalNode>() { fn needs<User: loglog::LocalNode>() where User:
    std::marker::Send + std::marker::Sync + 'static {} needs::<User>() }

// dyn loglog::LocalNode
fn _730(_: &dyn loglog::LocalNode) {}

// loglog::LocalNode::connect
fn _731<'it, User: loglog::LocalNode>(a0: &'it User) -> std::option::Option<loglog::LocalSocket> {
    <User as loglog::LocalNode>::connect(a0) }

// loglog::LocalNode implemented
impl<Any> loglog::LocalNode for Mine<0, (Any,)> where Self: std::marker::Send + std::marker::Sync +
    'static { fn connect(self: &Self) -> std::option::Option<loglog::LocalSocket> { loop {} } }

// loglog_client::LocalNode supertraits
fn _733<User: loglog_client::LocalNode>() { fn needs<User: loglog_client::LocalNode>() where User:
    std::marker::Send + std::marker::Sync + 'static {} needs::<User>() }

// dyn loglog_client::LocalNode
fn _734(_: &dyn loglog_client::LocalNode) {}

// loglog_client::LocalNode::connect
fn _735<'it, User: loglog_client::LocalNode>(a0: &'it User) ->
    std::option::Option<loglog::LocalSocket> { <User as loglog_client::LocalNode>::connect(a0) }

// loglog_client::LocalNode implemented
impl<Any> loglog_client::LocalNode for Mine<1, (Any,)> where Self: std::marker::Send +
    std::marker::Sync + 'static { fn connect(self: &Self) ->
    std::option::Option<loglog::LocalSocket> { loop {} } }

// loglog::LocalSocket
fn _737(it: loglog::LocalSocket) -> loglog::LocalSocket { it }

// loglog_client::LocalSocket
fn _738(it: loglog_client::LocalSocket) -> loglog::LocalSocket { it }

// loglog::LocalSocket.requests
fn _739(mut it: loglog::LocalSocket) { let _: *mut
    tokio::sync::mpsc::UnboundedSender<std::vec::Vec<_>> = &raw mut it.requests; }

// Not checked: the types without a public name in loglog::LocalSocket.requests

// loglog::LocalSocket.responses
fn _741(mut it: loglog::LocalSocket) { let _: *mut
    tokio::sync::mpsc::UnboundedReceiver<std::vec::Vec<_>> = &raw mut it.responses; }

// Not checked: the types without a public name in loglog::LocalSocket.responses

// loglog::LocalSocket literal
fn _743(mut it: loglog::LocalSocket) { it = loglog::LocalSocket { requests: any(), responses: any()
    }; }

// loglog::LocalSocket traits
fn _744() where loglog::LocalSocket: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::fmt::Debug {}

// loglog::Log supertraits
fn _745<User: loglog::Log>() { fn needs<User: loglog::Log>() where User: std::clone::Clone +
    std::marker::Send + std::marker::Sync + 'static {} needs::<User>() }

// loglog::Log::cluster
fn _746<'it, User: loglog::Log>(a0: &'it User) -> impl std::future::Future<Output =
    std::result::Result<loglog::ClusterId, loglog::Error>> + std::marker::Send { <User as
    loglog::Log>::cluster(a0) }

// loglog::Log::cluster returns Send
fn _747<'it, User: loglog::Log>(a0: &'it User) where User: Send + Sync { fn needs(_: impl Send) {}
    needs(<User as loglog::Log>::cluster(a0)) }

// loglog::Log::append_with
fn _748<'it, User: loglog::Log>(a0: &'it User, a1: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send, a2: loglog::AppendOptions) -> impl std::future::Future<Output =
    std::result::Result<loglog::Appended, loglog::AppendError>> + std::marker::Send { <User as
    loglog::Log>::append_with(a0, a1, a2) }

// loglog::Log::append_with returns Send
fn _749<'it, User: loglog::Log>(a0: &'it User, a1: impl Send + Sync +
    std::convert::Into<bytes::Bytes> + std::marker::Send, a2: loglog::AppendOptions) where User:
    Send + Sync { fn needs(_: impl Send) {} needs(<User as loglog::Log>::append_with(a0, a1, a2)) }

// loglog::Log::append
fn _750<'it, User: loglog::Log>(a0: &'it User, a1: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send) -> impl std::future::Future<Output = std::result::Result<loglog::Appended,
    loglog::AppendError>> + std::marker::Send { <User as loglog::Log>::append(a0, a1) }

// loglog::Log::append returns Send
fn _751<'it, User: loglog::Log>(a0: &'it User, a1: impl Send + Sync +
    std::convert::Into<bytes::Bytes> + std::marker::Send) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog::Log>::append(a0, a1)) }

// loglog::Log::pipeline
fn _752<'it, User: loglog::Log>(a0: &'it User, a1: loglog::PipelineOptions) -> loglog::Pipeline {
    <User as loglog::Log>::pipeline(a0, a1) }

// loglog::Log::read_with
fn _753<'it, User: loglog::Log>(a0: &'it User, a1: loglog::ReadOptions) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { <User as loglog::Log>::read_with(a0, a1) }

// loglog::Log::read_with returns Send
fn _754<'it, User: loglog::Log>(a0: &'it User, a1: loglog::ReadOptions) where User: Send + Sync { fn
    needs(_: impl Send) {} needs(<User as loglog::Log>::read_with(a0, a1)) }

// loglog::Log::read
fn _755<'it, User: loglog::Log>(a0: &'it User, a1: loglog::Offset, a2: loglog::Length) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { <User as loglog::Log>::read(a0, a1, a2) }

// loglog::Log::read returns Send
fn _756<'it, User: loglog::Log>(a0: &'it User, a1: loglog::Offset, a2: loglog::Length) where User:
    Send + Sync { fn needs(_: impl Send) {} needs(<User as loglog::Log>::read(a0, a1, a2)) }

// loglog::Log::ends
fn _757<'it, User: loglog::Log>(a0: &'it User) -> impl std::future::Future<Output =
    std::result::Result<loglog::Ends, loglog::Error>> + std::marker::Send { <User as
    loglog::Log>::ends(a0) }

// loglog::Log::ends returns Send
fn _758<'it, User: loglog::Log>(a0: &'it User) where User: Send + Sync { fn needs(_: impl Send) {}
    needs(<User as loglog::Log>::ends(a0)) }

// loglog::Log::end
fn _759<'it, User: loglog::Log>(a0: &'it User) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { <User as
    loglog::Log>::end(a0) }

// loglog::Log::end returns Send
fn _760<'it, User: loglog::Log>(a0: &'it User) where User: Send + Sync { fn needs(_: impl Send) {}
    needs(<User as loglog::Log>::end(a0)) }

// loglog::Log::known_ends
fn _761<'it, User: loglog::Log>(a0: &'it User) -> impl std::future::Future<Output =
    std::result::Result<loglog::Ends, loglog::Error>> + std::marker::Send { <User as
    loglog::Log>::known_ends(a0) }

// loglog::Log::known_ends returns Send
fn _762<'it, User: loglog::Log>(a0: &'it User) where User: Send + Sync { fn needs(_: impl Send) {}
    needs(<User as loglog::Log>::known_ends(a0)) }

// loglog::Log::entries_with
fn _763<'it, User: loglog::Log>(a0: &'it User, a1: impl std::ops::RangeBounds<loglog::Offset>, a2:
    loglog::EntriesOptions) -> loglog::Entries { <User as loglog::Log>::entries_with(a0, a1, a2) }

// loglog::Log::entries
fn _764<'it, User: loglog::Log>(a0: &'it User, a1: impl std::ops::RangeBounds<loglog::Offset>) ->
    loglog::Entries { <User as loglog::Log>::entries(a0, a1) }

// loglog::Log::follow_with
fn _765<'it, User: loglog::Log>(a0: &'it User, a1: loglog::Offset, a2: loglog::EntriesOptions) ->
    loglog::Follow { <User as loglog::Log>::follow_with(a0, a1, a2) }

// loglog::Log::follow
fn _766<'it, User: loglog::Log>(a0: &'it User, a1: loglog::Offset) -> loglog::Follow { <User as
    loglog::Log>::follow(a0, a1) }

// loglog::Log::tail_start
fn _767<'it, User: loglog::Log>(a0: &'it User, a1: u64) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { <User as
    loglog::Log>::tail_start(a0, a1) }

// loglog::Log::tail_start returns Send
fn _768<'it, User: loglog::Log>(a0: &'it User, a1: u64) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog::Log>::tail_start(a0, a1)) }

// loglog::Log::trim
fn _769<'it, User: loglog::Log>(a0: &'it User, a1: loglog::Offset) -> impl
    std::future::Future<Output = std::result::Result<loglog::Offset, loglog::Error>> +
    std::marker::Send { <User as loglog::Log>::trim(a0, a1) }

// loglog::Log::trim returns Send
fn _770<'it, User: loglog::Log>(a0: &'it User, a1: loglog::Offset) where User: Send + Sync { fn
    needs(_: impl Send) {} needs(<User as loglog::Log>::trim(a0, a1)) }

// loglog::Log implemented
impl<Any> loglog::Log for Mine<2, (Any,)> where Self: std::clone::Clone + std::marker::Send +
    std::marker::Sync + 'static { fn cluster(self: &Self) -> impl std::future::Future<Output =
    std::result::Result<loglog::ClusterId, loglog::Error>> + std::marker::Send {
    std::future::pending() } fn append_with(self: &Self, _: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send, _: loglog::AppendOptions) -> impl std::future::Future<Output =
    std::result::Result<loglog::Appended, loglog::AppendError>> + std::marker::Send {
    std::future::pending() } fn pipeline(self: &Self, _: loglog::PipelineOptions) ->
    loglog::Pipeline { loop {} } fn read_with(self: &Self, _: loglog::ReadOptions) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn ends(self: &Self) -> impl
    std::future::Future<Output = std::result::Result<loglog::Ends, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn known_ends(self: &Self) -> impl
    std::future::Future<Output = std::result::Result<loglog::Ends, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn entries_with(self: &Self, _: impl
    std::ops::RangeBounds<loglog::Offset>, _: loglog::EntriesOptions) -> loglog::Entries { loop {} }
    fn follow_with(self: &Self, _: loglog::Offset, _: loglog::EntriesOptions) -> loglog::Follow {
    loop {} } fn tail_start(self: &Self, _: u64) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { std::future::pending()
    } fn trim(self: &Self, _: loglog::Offset) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { std::future::pending()
    } }

// loglog::Log implemented with provided methods
impl<Any> loglog::Log for Mine<3, (Any,)> where Self: std::clone::Clone + std::marker::Send +
    std::marker::Sync + 'static { fn cluster(self: &Self) -> impl std::future::Future<Output =
    std::result::Result<loglog::ClusterId, loglog::Error>> + std::marker::Send {
    std::future::pending() } fn append_with(self: &Self, _: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send, _: loglog::AppendOptions) -> impl std::future::Future<Output =
    std::result::Result<loglog::Appended, loglog::AppendError>> + std::marker::Send {
    std::future::pending() } fn pipeline(self: &Self, _: loglog::PipelineOptions) ->
    loglog::Pipeline { loop {} } fn read_with(self: &Self, _: loglog::ReadOptions) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn ends(self: &Self) -> impl
    std::future::Future<Output = std::result::Result<loglog::Ends, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn known_ends(self: &Self) -> impl
    std::future::Future<Output = std::result::Result<loglog::Ends, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn entries_with(self: &Self, _: impl
    std::ops::RangeBounds<loglog::Offset>, _: loglog::EntriesOptions) -> loglog::Entries { loop {} }
    fn follow_with(self: &Self, _: loglog::Offset, _: loglog::EntriesOptions) -> loglog::Follow {
    loop {} } fn tail_start(self: &Self, _: u64) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { std::future::pending()
    } fn trim(self: &Self, _: loglog::Offset) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { std::future::pending()
    } fn append(self: &Self, _: impl std::convert::Into<bytes::Bytes> + std::marker::Send) -> impl
    std::future::Future<Output = std::result::Result<loglog::Appended, loglog::AppendError>> +
    std::marker::Send { std::future::pending() } fn read(self: &Self, _: loglog::Offset, _:
    loglog::Length) -> impl std::future::Future<Output = std::result::Result<loglog::Data,
    loglog::Error>> + std::marker::Send { std::future::pending() } fn end(self: &Self) -> impl
    std::future::Future<Output = std::result::Result<loglog::Offset, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn entries(self: &Self, _: impl
    std::ops::RangeBounds<loglog::Offset>) -> loglog::Entries { loop {} } fn follow(self: &Self, _:
    loglog::Offset) -> loglog::Follow { loop {} } }

// loglog_client::Log supertraits
fn _773<User: loglog_client::Log>() { fn needs<User: loglog_client::Log>() where User:
    std::clone::Clone + std::marker::Send + std::marker::Sync + 'static {} needs::<User>() }

// loglog_client::Log::cluster
fn _774<'it, User: loglog_client::Log>(a0: &'it User) -> impl std::future::Future<Output =
    std::result::Result<loglog::ClusterId, loglog::Error>> + std::marker::Send { <User as
    loglog_client::Log>::cluster(a0) }

// loglog_client::Log::cluster returns Send
fn _775<'it, User: loglog_client::Log>(a0: &'it User) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog_client::Log>::cluster(a0)) }

// loglog_client::Log::append_with
fn _776<'it, User: loglog_client::Log>(a0: &'it User, a1: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send, a2: loglog::AppendOptions) -> impl std::future::Future<Output =
    std::result::Result<loglog::Appended, loglog::AppendError>> + std::marker::Send { <User as
    loglog_client::Log>::append_with(a0, a1, a2) }

// loglog_client::Log::append_with returns Send
fn _777<'it, User: loglog_client::Log>(a0: &'it User, a1: impl Send + Sync +
    std::convert::Into<bytes::Bytes> + std::marker::Send, a2: loglog::AppendOptions) where User:
    Send + Sync { fn needs(_: impl Send) {} needs(<User as loglog_client::Log>::append_with(a0, a1,
    a2)) }

// loglog_client::Log::append
fn _778<'it, User: loglog_client::Log>(a0: &'it User, a1: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send) -> impl std::future::Future<Output = std::result::Result<loglog::Appended,
    loglog::AppendError>> + std::marker::Send { <User as loglog_client::Log>::append(a0, a1) }

// loglog_client::Log::append returns Send
fn _779<'it, User: loglog_client::Log>(a0: &'it User, a1: impl Send + Sync +
    std::convert::Into<bytes::Bytes> + std::marker::Send) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog_client::Log>::append(a0, a1)) }

// loglog_client::Log::pipeline
fn _780<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::PipelineOptions) ->
    loglog::Pipeline { <User as loglog_client::Log>::pipeline(a0, a1) }

// loglog_client::Log::read_with
fn _781<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::ReadOptions) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { <User as loglog_client::Log>::read_with(a0, a1) }

// loglog_client::Log::read_with returns Send
fn _782<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::ReadOptions) where User: Send +
    Sync { fn needs(_: impl Send) {} needs(<User as loglog_client::Log>::read_with(a0, a1)) }

// loglog_client::Log::read
fn _783<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::Offset, a2: loglog::Length) ->
    impl std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { <User as loglog_client::Log>::read(a0, a1, a2) }

// loglog_client::Log::read returns Send
fn _784<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::Offset, a2: loglog::Length) where
    User: Send + Sync { fn needs(_: impl Send) {} needs(<User as loglog_client::Log>::read(a0, a1,
    a2)) }

// loglog_client::Log::ends
fn _785<'it, User: loglog_client::Log>(a0: &'it User) -> impl std::future::Future<Output =
    std::result::Result<loglog::Ends, loglog::Error>> + std::marker::Send { <User as
    loglog_client::Log>::ends(a0) }

// loglog_client::Log::ends returns Send
fn _786<'it, User: loglog_client::Log>(a0: &'it User) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog_client::Log>::ends(a0)) }

// loglog_client::Log::end
fn _787<'it, User: loglog_client::Log>(a0: &'it User) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { <User as
    loglog_client::Log>::end(a0) }

// loglog_client::Log::end returns Send
fn _788<'it, User: loglog_client::Log>(a0: &'it User) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog_client::Log>::end(a0)) }

// loglog_client::Log::known_ends
fn _789<'it, User: loglog_client::Log>(a0: &'it User) -> impl std::future::Future<Output =
    std::result::Result<loglog::Ends, loglog::Error>> + std::marker::Send { <User as
    loglog_client::Log>::known_ends(a0) }

// loglog_client::Log::known_ends returns Send
fn _790<'it, User: loglog_client::Log>(a0: &'it User) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog_client::Log>::known_ends(a0)) }

// loglog_client::Log::entries_with
fn _791<'it, User: loglog_client::Log>(a0: &'it User, a1: impl
    std::ops::RangeBounds<loglog::Offset>, a2: loglog::EntriesOptions) -> loglog::Entries { <User as
    loglog_client::Log>::entries_with(a0, a1, a2) }

// loglog_client::Log::entries
fn _792<'it, User: loglog_client::Log>(a0: &'it User, a1: impl
    std::ops::RangeBounds<loglog::Offset>) -> loglog::Entries { <User as
    loglog_client::Log>::entries(a0, a1) }

// loglog_client::Log::follow_with
fn _793<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::Offset, a2:
    loglog::EntriesOptions) -> loglog::Follow { <User as loglog_client::Log>::follow_with(a0, a1,
    a2) }

// loglog_client::Log::follow
fn _794<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::Offset) -> loglog::Follow { <User
    as loglog_client::Log>::follow(a0, a1) }

// loglog_client::Log::tail_start
fn _795<'it, User: loglog_client::Log>(a0: &'it User, a1: u64) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { <User as
    loglog_client::Log>::tail_start(a0, a1) }

// loglog_client::Log::tail_start returns Send
fn _796<'it, User: loglog_client::Log>(a0: &'it User, a1: u64) where User: Send + Sync { fn needs(_:
    impl Send) {} needs(<User as loglog_client::Log>::tail_start(a0, a1)) }

// loglog_client::Log::trim
fn _797<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::Offset) -> impl
    std::future::Future<Output = std::result::Result<loglog::Offset, loglog::Error>> +
    std::marker::Send { <User as loglog_client::Log>::trim(a0, a1) }

// loglog_client::Log::trim returns Send
fn _798<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::Offset) where User: Send + Sync {
    fn needs(_: impl Send) {} needs(<User as loglog_client::Log>::trim(a0, a1)) }

// loglog_client::Log implemented
impl<Any> loglog_client::Log for Mine<4, (Any,)> where Self: std::clone::Clone + std::marker::Send +
    std::marker::Sync + 'static { fn cluster(self: &Self) -> impl std::future::Future<Output =
    std::result::Result<loglog::ClusterId, loglog::Error>> + std::marker::Send {
    std::future::pending() } fn append_with(self: &Self, _: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send, _: loglog::AppendOptions) -> impl std::future::Future<Output =
    std::result::Result<loglog::Appended, loglog::AppendError>> + std::marker::Send {
    std::future::pending() } fn pipeline(self: &Self, _: loglog::PipelineOptions) ->
    loglog::Pipeline { loop {} } fn read_with(self: &Self, _: loglog::ReadOptions) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn ends(self: &Self) -> impl
    std::future::Future<Output = std::result::Result<loglog::Ends, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn known_ends(self: &Self) -> impl
    std::future::Future<Output = std::result::Result<loglog::Ends, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn entries_with(self: &Self, _: impl
    std::ops::RangeBounds<loglog::Offset>, _: loglog::EntriesOptions) -> loglog::Entries { loop {} }
    fn follow_with(self: &Self, _: loglog::Offset, _: loglog::EntriesOptions) -> loglog::Follow {
    loop {} } fn tail_start(self: &Self, _: u64) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { std::future::pending()
    } fn trim(self: &Self, _: loglog::Offset) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { std::future::pending()
    } }

// loglog_client::Log implemented with provided methods
impl<Any> loglog_client::Log for Mine<5, (Any,)> where Self: std::clone::Clone + std::marker::Send +
    std::marker::Sync + 'static { fn cluster(self: &Self) -> impl std::future::Future<Output =
    std::result::Result<loglog::ClusterId, loglog::Error>> + std::marker::Send {
    std::future::pending() } fn append_with(self: &Self, _: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send, _: loglog::AppendOptions) -> impl std::future::Future<Output =
    std::result::Result<loglog::Appended, loglog::AppendError>> + std::marker::Send {
    std::future::pending() } fn pipeline(self: &Self, _: loglog::PipelineOptions) ->
    loglog::Pipeline { loop {} } fn read_with(self: &Self, _: loglog::ReadOptions) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn ends(self: &Self) -> impl
    std::future::Future<Output = std::result::Result<loglog::Ends, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn known_ends(self: &Self) -> impl
    std::future::Future<Output = std::result::Result<loglog::Ends, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn entries_with(self: &Self, _: impl
    std::ops::RangeBounds<loglog::Offset>, _: loglog::EntriesOptions) -> loglog::Entries { loop {} }
    fn follow_with(self: &Self, _: loglog::Offset, _: loglog::EntriesOptions) -> loglog::Follow {
    loop {} } fn tail_start(self: &Self, _: u64) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { std::future::pending()
    } fn trim(self: &Self, _: loglog::Offset) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { std::future::pending()
    } fn append(self: &Self, _: impl std::convert::Into<bytes::Bytes> + std::marker::Send) -> impl
    std::future::Future<Output = std::result::Result<loglog::Appended, loglog::AppendError>> +
    std::marker::Send { std::future::pending() } fn read(self: &Self, _: loglog::Offset, _:
    loglog::Length) -> impl std::future::Future<Output = std::result::Result<loglog::Data,
    loglog::Error>> + std::marker::Send { std::future::pending() } fn end(self: &Self) -> impl
    std::future::Future<Output = std::result::Result<loglog::Offset, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn entries(self: &Self, _: impl
    std::ops::RangeBounds<loglog::Offset>) -> loglog::Entries { loop {} } fn follow(self: &Self, _:
    loglog::Offset) -> loglog::Follow { loop {} } }

// loglog::Managed
fn _801(it: loglog::Managed) -> loglog::Managed { it }

// loglog_client::Managed
fn _802(it: loglog_client::Managed) -> loglog::Managed { it }

// loglog::Managed.message
fn _803(mut it: loglog::Managed) { let _: *mut std::string::String = &raw mut it.message; }

// loglog::Managed.start
fn _804(mut it: loglog::Managed) { let _: *mut u64 = &raw mut it.start; }

// loglog::Managed.membership
fn _805(mut it: loglog::Managed) { let _: *mut u64 = &raw mut it.membership; }

// loglog::Managed.level
fn _806(mut it: loglog::Managed) { let _: *mut u32 = &raw mut it.level; }

// loglog::Managed.members
fn _807(mut it: loglog::Managed) { let _: *mut std::vec::Vec<loglog::MemberStatus> = &raw mut
    it.members; }

// loglog::Managed.names
fn _808(mut it: loglog::Managed) { let _: *mut std::vec::Vec<loglog::Name> = &raw mut it.names; }

// loglog::Managed.found
fn _809(mut it: loglog::Managed) { let _: *mut std::option::Option<loglog::Offset> = &raw mut
    it.found; }

// loglog::Managed.segment
fn _810(mut it: loglog::Managed) { let _: *mut std::option::Option<_> = &raw mut it.segment; }

// loglog::Managed.clock_ms
fn _811(mut it: loglog::Managed) { let _: *mut std::option::Option<u64> = &raw mut it.clock_ms; }

// loglog::Managed.log_ahead_ms
fn _812(mut it: loglog::Managed) { let _: *mut std::option::Option<u64> = &raw mut it.log_ahead_ms;
    }

// loglog::Managed literal
fn _813(mut it: loglog::Managed) { it = loglog::Managed { message: any(), start: any(), membership:
    any(), level: any(), members: any(), names: any(), found: any(), segment: any(), clock_ms:
    any(), log_ahead_ms: any() }; }

// loglog::Managed traits
fn _814() where loglog::Managed: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::Managed: serde::de::Deserialize<'de>
fn _815<'any, 'de>() where loglog::Managed: std::default::Default { fn needs<'any, 'de>() where
    loglog::Managed: std::default::Default, loglog::Managed: serde::de::Deserialize<'de> {} needs()
    }

// loglog::MemberStatus
fn _816(it: loglog::MemberStatus) -> loglog::MemberStatus { it }

// loglog_client::MemberStatus
fn _817(it: loglog_client::MemberStatus) -> loglog::MemberStatus { it }

// loglog::MemberStatus.node
fn _818(mut it: loglog::MemberStatus) { let _: *mut u32 = &raw mut it.node; }

// loglog::MemberStatus.incarnation
fn _819(mut it: loglog::MemberStatus) { let _: *mut std::string::String = &raw mut it.incarnation; }

// loglog::MemberStatus.role
fn _820(mut it: loglog::MemberStatus) { let _: *mut std::string::String = &raw mut it.role; }

// loglog::MemberStatus.leads
fn _821(mut it: loglog::MemberStatus) { let _: *mut bool = &raw mut it.leads; }

// loglog::MemberStatus.peer
fn _822(mut it: loglog::MemberStatus) { let _: *mut std::string::String = &raw mut it.peer; }

// loglog::MemberStatus.client
fn _823(mut it: loglog::MemberStatus) { let _: *mut std::string::String = &raw mut it.client; }

// loglog::MemberStatus.active
fn _824(mut it: loglog::MemberStatus) { let _: *mut std::option::Option<bool> = &raw mut it.active;
    }

// loglog::MemberStatus.matched
fn _825(mut it: loglog::MemberStatus) { let _: *mut std::option::Option<u64> = &raw mut it.matched;
    }

// loglog::MemberStatus.lag
fn _826(mut it: loglog::MemberStatus) { let _: *mut std::option::Option<u64> = &raw mut it.lag; }

// loglog::MemberStatus.lag_bytes
fn _827(mut it: loglog::MemberStatus) { let _: *mut std::option::Option<u64> = &raw mut
    it.lag_bytes; }

// loglog::MemberStatus.is_copying
fn _828(mut it: loglog::MemberStatus) { let _: *mut std::option::Option<bool> = &raw mut
    it.is_copying; }

// loglog::MemberStatus literal
fn _829(mut it: loglog::MemberStatus) { it = loglog::MemberStatus { node: any(), incarnation: any(),
    role: any(), leads: any(), peer: any(), client: any(), active: any(), matched: any(), lag:
    any(), lag_bytes: any(), is_copying: any() }; }

// loglog::MemberStatus traits
fn _830() where loglog::MemberStatus: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::MemberStatus: serde::de::Deserialize<'de>
fn _831<'any, 'de>() where loglog::MemberStatus: std::default::Default { fn needs<'any, 'de>() where
    loglog::MemberStatus: std::default::Default, loglog::MemberStatus: serde::de::Deserialize<'de>
    {} needs() }

// loglog::MemoryLog
fn _832(it: loglog::MemoryLog) -> loglog::MemoryLog { it }

// loglog_client::MemoryLog
fn _833(it: loglog_client::MemoryLog) -> loglog::MemoryLog { it }

// loglog::MemoryLog::new
fn _834() -> loglog::MemoryLog { <loglog::MemoryLog>::new() }

// loglog::MemoryLog::client
fn _835<'it>(a0: &'it loglog::MemoryLog) -> &'it loglog::Client { <loglog::MemoryLog>::client(a0) }

// loglog::MemoryLog::writer
async fn _836<'it>(a0: &'it loglog::MemoryLog, a1: &str) -> std::result::Result<loglog::NamedWriter,
    loglog::Error> { <loglog::MemoryLog>::writer(a0, a1).await }

// loglog::MemoryLog::writer returns Send
fn _837<'it>(a0: &'it loglog::MemoryLog, a1: &str) { fn needs(_: impl Send) {}
    needs(<loglog::MemoryLog>::writer(a0, a1)) }

// loglog::MemoryLog::writer returns Sync
fn _838<'it>(a0: &'it loglog::MemoryLog, a1: &str) { fn needs(_: impl Sync) {}
    needs(<loglog::MemoryLog>::writer(a0, a1)) }

// loglog::MemoryLog::cursor
async fn _839<'it>(a0: &'it loglog::MemoryLog, a1: &str) -> std::result::Result<loglog::Cursor,
    loglog::Error> { <loglog::MemoryLog>::cursor(a0, a1).await }

// loglog::MemoryLog::cursor returns Send
fn _840<'it>(a0: &'it loglog::MemoryLog, a1: &str) { fn needs(_: impl Send) {}
    needs(<loglog::MemoryLog>::cursor(a0, a1)) }

// loglog::MemoryLog::cursor returns Sync
fn _841<'it>(a0: &'it loglog::MemoryLog, a1: &str) { fn needs(_: impl Sync) {}
    needs(<loglog::MemoryLog>::cursor(a0, a1)) }

// loglog::MemoryLog::cursor_or
async fn _842<'it>(a0: &'it loglog::MemoryLog, a1: &str, a2: loglog::Offset) ->
    std::result::Result<loglog::Cursor, loglog::Error> { <loglog::MemoryLog>::cursor_or(a0, a1,
    a2).await }

// loglog::MemoryLog::cursor_or returns Send
fn _843<'it>(a0: &'it loglog::MemoryLog, a1: &str, a2: loglog::Offset) { fn needs(_: impl Send) {}
    needs(<loglog::MemoryLog>::cursor_or(a0, a1, a2)) }

// loglog::MemoryLog::cursor_or returns Sync
fn _844<'it>(a0: &'it loglog::MemoryLog, a1: &str, a2: loglog::Offset) { fn needs(_: impl Sync) {}
    needs(<loglog::MemoryLog>::cursor_or(a0, a1, a2)) }

// loglog::MemoryLog::find_cursor
async fn _845<'it>(a0: &'it loglog::MemoryLog, a1: &str) ->
    std::result::Result<std::option::Option<loglog::Cursor>, loglog::Error> {
    <loglog::MemoryLog>::find_cursor(a0, a1).await }

// loglog::MemoryLog::find_cursor returns Send
fn _846<'it>(a0: &'it loglog::MemoryLog, a1: &str) { fn needs(_: impl Send) {}
    needs(<loglog::MemoryLog>::find_cursor(a0, a1)) }

// loglog::MemoryLog::find_cursor returns Sync
fn _847<'it>(a0: &'it loglog::MemoryLog, a1: &str) { fn needs(_: impl Sync) {}
    needs(<loglog::MemoryLog>::find_cursor(a0, a1)) }

// loglog::MemoryLog::set_cursor
async fn _848<'it>(a0: &'it loglog::MemoryLog, a1: &str, a2: loglog::Offset) ->
    std::result::Result<(), loglog::Error> { <loglog::MemoryLog>::set_cursor(a0, a1, a2).await }

// loglog::MemoryLog::set_cursor returns Send
fn _849<'it>(a0: &'it loglog::MemoryLog, a1: &str, a2: loglog::Offset) { fn needs(_: impl Send) {}
    needs(<loglog::MemoryLog>::set_cursor(a0, a1, a2)) }

// loglog::MemoryLog::set_cursor returns Sync
fn _850<'it>(a0: &'it loglog::MemoryLog, a1: &str, a2: loglog::Offset) { fn needs(_: impl Sync) {}
    needs(<loglog::MemoryLog>::set_cursor(a0, a1, a2)) }

// loglog::MemoryLog::names
async fn _851<'it>(a0: &'it loglog::MemoryLog) -> std::result::Result<std::vec::Vec<loglog::Name>,
    loglog::Error> { <loglog::MemoryLog>::names(a0).await }

// loglog::MemoryLog::names returns Send
fn _852<'it>(a0: &'it loglog::MemoryLog) { fn needs(_: impl Send) {}
    needs(<loglog::MemoryLog>::names(a0)) }

// loglog::MemoryLog::names returns Sync
fn _853<'it>(a0: &'it loglog::MemoryLog) { fn needs(_: impl Sync) {}
    needs(<loglog::MemoryLog>::names(a0)) }

// loglog::MemoryLog::release
async fn _854<'it>(a0: &'it loglog::MemoryLog, a1: &str) -> std::result::Result<(), loglog::Error> {
    <loglog::MemoryLog>::release(a0, a1).await }

// loglog::MemoryLog::release returns Send
fn _855<'it>(a0: &'it loglog::MemoryLog, a1: &str) { fn needs(_: impl Send) {}
    needs(<loglog::MemoryLog>::release(a0, a1)) }

// loglog::MemoryLog::release returns Sync
fn _856<'it>(a0: &'it loglog::MemoryLog, a1: &str) { fn needs(_: impl Sync) {}
    needs(<loglog::MemoryLog>::release(a0, a1)) }

// loglog::MemoryLog::break_connections
fn _857<'it>(a0: &'it loglog::MemoryLog) { <loglog::MemoryLog>::break_connections(a0) }

// loglog::MemoryLog::pause
fn _858<'it>(a0: &'it loglog::MemoryLog) { <loglog::MemoryLog>::pause(a0) }

// loglog::MemoryLog::resume
fn _859<'it>(a0: &'it loglog::MemoryLog) { <loglog::MemoryLog>::resume(a0) }

// loglog::MemoryLog::damage
fn _860<'it>(a0: &'it loglog::MemoryLog, a1: loglog::Offset) { <loglog::MemoryLog>::damage(a0, a1) }

// loglog::MemoryLog traits
fn _861() where loglog::MemoryLog: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::fmt::Debug + std::default::Default + loglog::Log {}

// loglog::Name
fn _862(it: loglog::Name) -> loglog::Name { it }

// loglog_client::Name
fn _863(it: loglog_client::Name) -> loglog::Name { it }

// loglog::Name.name
fn _864(mut it: loglog::Name) { let _: *mut std::string::String = &raw mut it.name; }

// loglog::Name.writer
fn _865(mut it: loglog::Name) { let _: *mut std::option::Option<loglog::WriterId> = &raw mut
    it.writer; }

// loglog::Name.last
fn _866(mut it: loglog::Name) { let _: *mut std::option::Option<u64> = &raw mut it.last; }

// loglog::Name.offset
fn _867(mut it: loglog::Name) { let _: *mut std::option::Option<u64> = &raw mut it.offset; }

// loglog::Name literal
fn _868(mut it: loglog::Name) { it = loglog::Name { name: any(), writer: any(), last: any(), offset:
    any() }; }

// loglog::Name traits
fn _869() where loglog::Name: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::Name: serde::de::Deserialize<'de>
fn _870<'any, 'de>() where loglog::Name: std::default::Default { fn needs<'any, 'de>() where
    loglog::Name: std::default::Default, loglog::Name: serde::de::Deserialize<'de> {} needs() }

// loglog::NameChange
fn _871(it: loglog::NameChange) -> loglog::NameChange { it }

// loglog_client::NameChange
fn _872(it: loglog_client::NameChange) -> loglog::NameChange { it }

// loglog::NameChange::Writer
fn _873(mut it: loglog::NameChange) { if let loglog::NameChange::Writer { .. } = it {} }

// loglog::NameChange::Writer.name
fn _874(mut it: loglog::NameChange) { if let loglog::NameChange::Writer { name: field, .. } = &mut
    it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::NameChange::Writer.id
fn _875(mut it: loglog::NameChange) { if let loglog::NameChange::Writer { id: field, .. } = &mut it
    { let _: *mut loglog::WriterId = &raw mut *field; } }

// loglog::NameChange::Writer literal
fn _876(mut it: loglog::NameChange) { it = loglog::NameChange::Writer { name: any(), id: any() }; }

// loglog::NameChange::Cursor
fn _877(mut it: loglog::NameChange) { if let loglog::NameChange::Cursor { .. } = it {} }

// loglog::NameChange::Cursor.name
fn _878(mut it: loglog::NameChange) { if let loglog::NameChange::Cursor { name: field, .. } = &mut
    it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::NameChange::Cursor.offset
fn _879(mut it: loglog::NameChange) { if let loglog::NameChange::Cursor { offset: field, .. } = &mut
    it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::NameChange::Cursor literal
fn _880(mut it: loglog::NameChange) { it = loglog::NameChange::Cursor { name: any(), offset: any()
    }; }

// loglog::NameChange::Release
fn _881(mut it: loglog::NameChange) { if let loglog::NameChange::Release { .. } = it {} }

// loglog::NameChange::Release.0
fn _882(mut it: loglog::NameChange) { if let loglog::NameChange::Release { 0: field, .. } = &mut it
    { let _: *mut std::string::String = &raw mut *field; } }

// loglog::NameChange::Release literal
fn _883(mut it: loglog::NameChange) { it = loglog::NameChange::Release(any()); }

// loglog::NameChange exhaustive match
fn _884(mut it: loglog::NameChange) { match it { loglog::NameChange::Writer { .. } => {}
    loglog::NameChange::Cursor { .. } => {} loglog::NameChange::Release { .. } => {} } }

// loglog::NameChange::name
fn _885<'it>(a0: &'it loglog::NameChange) -> &'it str { <loglog::NameChange>::name(a0) }

// loglog::NameChange traits
fn _886() where loglog::NameChange: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::NameChange: serde::de::Deserialize<'de>
fn _887<'any, 'de>() { fn needs<'any, 'de>() where loglog::NameChange: serde::de::Deserialize<'de>
    {} needs() }

// loglog::NamedWriter
fn _888(it: loglog::NamedWriter) -> loglog::NamedWriter { it }

// loglog_client::NamedWriter
fn _889(it: loglog_client::NamedWriter) -> loglog::NamedWriter { it }

// loglog::NamedWriter::last
const fn _890<'it>(a0: &'it loglog::NamedWriter) -> std::option::Option<u64> {
    <loglog::NamedWriter>::last(a0) }

// loglog::NamedWriter::append_at
async fn _891<'it>(a0: &'it mut loglog::NamedWriter, a1: u64, a2: impl
    std::convert::Into<bytes::Bytes>) -> std::result::Result<std::option::Option<loglog::Appended>,
    loglog::AppendAtError> { <loglog::NamedWriter>::append_at(a0, a1, a2).await }

// loglog::NamedWriter::append_at returns Send
fn _892<'it>(a0: &'it mut loglog::NamedWriter, a1: u64, a2: impl Send + Sync +
    std::convert::Into<bytes::Bytes>) { fn needs(_: impl Send) {}
    needs(<loglog::NamedWriter>::append_at(a0, a1, a2)) }

// loglog::NamedWriter::append_at returns Sync
fn _893<'it>(a0: &'it mut loglog::NamedWriter, a1: u64, a2: impl Send + Sync +
    std::convert::Into<bytes::Bytes>) { fn needs(_: impl Sync) {}
    needs(<loglog::NamedWriter>::append_at(a0, a1, a2)) }

// loglog::NamedWriter::append_range
async fn _894<'it>(a0: &'it mut loglog::NamedWriter, a1: std::ops::RangeInclusive<u64>, a2: impl
    std::convert::Into<bytes::Bytes>) -> std::result::Result<std::option::Option<loglog::Appended>,
    loglog::AppendAtError> { <loglog::NamedWriter>::append_range(a0, a1, a2).await }

// loglog::NamedWriter::append_range returns Send
fn _895<'it>(a0: &'it mut loglog::NamedWriter, a1: std::ops::RangeInclusive<u64>, a2: impl Send +
    Sync + std::convert::Into<bytes::Bytes>) { fn needs(_: impl Send) {}
    needs(<loglog::NamedWriter>::append_range(a0, a1, a2)) }

// loglog::NamedWriter::append_range returns Sync
fn _896<'it>(a0: &'it mut loglog::NamedWriter, a1: std::ops::RangeInclusive<u64>, a2: impl Send +
    Sync + std::convert::Into<bytes::Bytes>) { fn needs(_: impl Sync) {}
    needs(<loglog::NamedWriter>::append_range(a0, a1, a2)) }

// loglog::NamedWriter::append_run
async fn _897<'it>(a0: &'it mut loglog::NamedWriter, a1: &[bytes::Bytes]) ->
    std::result::Result<std::vec::Vec<loglog::Appended>, loglog::AppendAtError> {
    <loglog::NamedWriter>::append_run(a0, a1).await }

// loglog::NamedWriter::append_run returns Send
fn _898<'it>(a0: &'it mut loglog::NamedWriter, a1: &[bytes::Bytes]) { fn needs(_: impl Send) {}
    needs(<loglog::NamedWriter>::append_run(a0, a1)) }

// loglog::NamedWriter::append_run returns Sync
fn _899<'it>(a0: &'it mut loglog::NamedWriter, a1: &[bytes::Bytes]) { fn needs(_: impl Sync) {}
    needs(<loglog::NamedWriter>::append_run(a0, a1)) }

// loglog::NamedWriter::may_end_with
async fn _900<'it>(a0: &'it mut loglog::NamedWriter, a1: &[u8]) ->
    std::result::Result<std::option::Option<bool>, loglog::AppendAtError> {
    <loglog::NamedWriter>::may_end_with(a0, a1).await }

// loglog::NamedWriter::may_end_with returns Send
fn _901<'it>(a0: &'it mut loglog::NamedWriter, a1: &[u8]) { fn needs(_: impl Send) {}
    needs(<loglog::NamedWriter>::may_end_with(a0, a1)) }

// loglog::NamedWriter::may_end_with returns Sync
fn _902<'it>(a0: &'it mut loglog::NamedWriter, a1: &[u8]) { fn needs(_: impl Sync) {}
    needs(<loglog::NamedWriter>::may_end_with(a0, a1)) }

// loglog::NamedWriter::id
const fn _903<'it>(a0: &'it loglog::NamedWriter) -> loglog::WriterId { <loglog::NamedWriter>::id(a0)
    }

// loglog::NamedWriter traits
fn _904() where loglog::NamedWriter: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::fmt::Debug {}

// loglog::NewMember
fn _905(it: loglog::NewMember) -> loglog::NewMember { it }

// loglog_client::NewMember
fn _906(it: loglog_client::NewMember) -> loglog::NewMember { it }

// loglog::NewMember.node
fn _907(mut it: loglog::NewMember) { let _: *mut loglog::NodeId = &raw mut it.node; }

// loglog::NewMember.peer
fn _908(mut it: loglog::NewMember) { let _: *mut std::option::Option<std::string::String> = &raw mut
    it.peer; }

// loglog::NewMember.client
fn _909(mut it: loglog::NewMember) { let _: *mut std::option::Option<std::string::String> = &raw mut
    it.client; }

// loglog::NewMember literal
fn _910(mut it: loglog::NewMember) { it = loglog::NewMember { node: any(), peer: any(), client:
    any() }; }

// loglog::NewMember traits
fn _911() where loglog::NewMember: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::NewMember: serde::de::Deserialize<'de>
fn _912<'any, 'de>() { fn needs<'any, 'de>() where loglog::NewMember: serde::de::Deserialize<'de> {}
    needs() }

// loglog::Node
fn _913(it: loglog::Node) -> loglog::Node { it }

// loglog::node::Node
fn _914(it: loglog::node::Node) -> loglog::Node { it }

// loglog::Node::builder
fn _915() -> loglog::NodeBuilder { <loglog::Node>::builder() }

// loglog::Node::log
fn _916<'it>(a0: &'it loglog::Node) -> loglog::Client { <loglog::Node>::log(a0) }

// loglog::Node::id
fn _917<'it>(a0: &'it loglog::Node) -> loglog::NodeId { <loglog::Node>::id(a0) }

// loglog::Node::cluster
fn _918<'it>(a0: &'it loglog::Node) -> loglog::ClusterId { <loglog::Node>::cluster(a0) }

// loglog::Node::client_address
fn _919<'it>(a0: &'it loglog::Node) -> std::option::Option<std::net::SocketAddr> {
    <loglog::Node>::client_address(a0) }

// loglog::Node::admin_address
fn _920<'it>(a0: &'it loglog::Node) -> std::option::Option<std::net::SocketAddr> {
    <loglog::Node>::admin_address(a0) }

// loglog::Node::shutdown
async fn _921(a0: loglog::Node) -> std::result::Result<(), loglog::node::EndError> {
    <loglog::Node>::shutdown(a0).await }

// loglog::Node::shutdown returns Send
fn _922(a0: loglog::Node) { fn needs(_: impl Send) {} needs(<loglog::Node>::shutdown(a0)) }

// loglog::Node::shutdown returns Sync
fn _923(a0: loglog::Node) { fn needs(_: impl Sync) {} needs(<loglog::Node>::shutdown(a0)) }

// loglog::Node::ended
async fn _924<'it>(a0: &'it loglog::Node) -> std::result::Result<(), loglog::node::EndError> {
    <loglog::Node>::ended(a0).await }

// loglog::Node::ended returns Send
fn _925<'it>(a0: &'it loglog::Node) { fn needs(_: impl Send) {} needs(<loglog::Node>::ended(a0)) }

// loglog::Node::ended returns Sync
fn _926<'it>(a0: &'it loglog::Node) { fn needs(_: impl Sync) {} needs(<loglog::Node>::ended(a0)) }

// loglog::Node traits
fn _927() where loglog::Node: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::fmt::Debug {}

// loglog::NodeBuilder
fn _928(it: loglog::NodeBuilder) -> loglog::NodeBuilder { it }

// loglog::node::NodeBuilder
fn _929(it: loglog::node::NodeBuilder) -> loglog::NodeBuilder { it }

// loglog::NodeBuilder::data_dir
fn _930(a0: loglog::NodeBuilder, a1: impl std::convert::Into<std::path::PathBuf>) ->
    loglog::NodeBuilder { <loglog::NodeBuilder>::data_dir(a0, a1) }

// loglog::NodeBuilder::id
fn _931(a0: loglog::NodeBuilder, a1: u32) -> loglog::NodeBuilder { <loglog::NodeBuilder>::id(a0, a1)
    }

// loglog::NodeBuilder::listen
fn _932(a0: loglog::NodeBuilder, a1: &str) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::listen(a0, a1) }

// loglog::NodeBuilder::listen_unix
fn _933(a0: loglog::NodeBuilder, a1: &str) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::listen_unix(a0, a1) }

// loglog::NodeBuilder::listen_peers
fn _934(a0: loglog::NodeBuilder, a1: &str) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::listen_peers(a0, a1) }

// loglog::NodeBuilder::listen_admin
fn _935(a0: loglog::NodeBuilder, a1: &str) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::listen_admin(a0, a1) }

// loglog::NodeBuilder::cluster
fn _936(a0: loglog::NodeBuilder, a1: loglog::ClusterId) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::cluster(a0, a1) }

// loglog::NodeBuilder::member
fn _937(a0: loglog::NodeBuilder, a1: u32, a2: &str, a3: &str) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::member(a0, a1, a2, a3) }

// loglog::NodeBuilder::join
fn _938(a0: loglog::NodeBuilder, a1: loglog::ClusterId) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::join(a0, a1) }

// loglog::NodeBuilder::set
fn _939(a0: loglog::NodeBuilder, a1: &str, a2: &str) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::set(a0, a1, a2) }

// loglog::NodeBuilder::logger
fn _940(a0: loglog::NodeBuilder, a1: slog::Logger) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::logger(a0, a1) }

// loglog::NodeBuilder::start
async fn _941(a0: loglog::NodeBuilder) -> std::result::Result<loglog::Node,
    loglog::node::StartError> { <loglog::NodeBuilder>::start(a0).await }

// loglog::NodeBuilder::start returns Send
fn _942(a0: loglog::NodeBuilder) { fn needs(_: impl Send) {} needs(<loglog::NodeBuilder>::start(a0))
    }

// loglog::NodeBuilder::start returns Sync
fn _943(a0: loglog::NodeBuilder) { fn needs(_: impl Sync) {} needs(<loglog::NodeBuilder>::start(a0))
    }

// loglog::NodeBuilder traits
fn _944() where loglog::NodeBuilder: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug {}

// loglog::NodeId
fn _945(it: loglog::NodeId) -> loglog::NodeId { it }

// loglog_client::NodeId
fn _946(it: loglog_client::NodeId) -> loglog::NodeId { it }

// loglog::NodeId::new
const fn _947(a0: u32) -> std::option::Option<loglog::NodeId> { <loglog::NodeId>::new(a0) }

// loglog::NodeId::get
const fn _948(a0: loglog::NodeId) -> u32 { <loglog::NodeId>::get(a0) }

// loglog::NodeId traits
fn _949() where loglog::NodeId: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord +
    std::hash::Hash + serde::ser::Serialize {}

// loglog::NodeId: serde::de::Deserialize<'de>
fn _950<'any, 'de>() { fn needs<'any, 'de>() where loglog::NodeId: serde::de::Deserialize<'de> {}
    needs() }

// loglog::NodeId: std::fmt::Display
fn _951() where loglog::NodeId: std::fmt::Display {}

// loglog::Offer
fn _952(it: loglog::Offer) -> loglog::Offer { it }

// loglog_client::Offer
fn _953(it: loglog_client::Offer) -> loglog::Offer { it }

// loglog::Offer::Sound
fn _954(mut it: loglog::Offer) { if let loglog::Offer::Sound { .. } = it {} }

// loglog::Offer::Sound literal
fn _955(mut it: loglog::Offer) { it = loglog::Offer::Sound; }

// loglog::Offer::Repairing
fn _956(mut it: loglog::Offer) { if let loglog::Offer::Repairing { .. } = it {} }

// loglog::Offer::Repairing literal
fn _957(mut it: loglog::Offer) { it = loglog::Offer::Repairing; }

// loglog::Offer::Damaged
fn _958(mut it: loglog::Offer) { if let loglog::Offer::Damaged { .. } = it {} }

// loglog::Offer::Damaged.0
fn _959(mut it: loglog::Offer) { if let loglog::Offer::Damaged { 0: field, .. } = &mut it { let _:
    *mut std::string::String = &raw mut *field; } }

// loglog::Offer::Damaged literal
fn _960(mut it: loglog::Offer) { it = loglog::Offer::Damaged(any()); }

// loglog::Offer::Failed
fn _961(mut it: loglog::Offer) { if let loglog::Offer::Failed { .. } = it {} }

// loglog::Offer::Failed.0
fn _962(mut it: loglog::Offer) { if let loglog::Offer::Failed { 0: field, .. } = &mut it { let _:
    *mut loglog::Error = &raw mut *field; } }

// loglog::Offer::Failed literal
fn _963(mut it: loglog::Offer) { it = loglog::Offer::Failed(any()); }

// loglog::Offer::is_confirmed
const fn _964<'it>(a0: &'it loglog::Offer) -> bool { <loglog::Offer>::is_confirmed(a0) }

// loglog::Offer traits
fn _965() where loglog::Offer: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::fmt::Display {}

// loglog::Offset
fn _966(it: loglog::Offset) -> loglog::Offset { it }

// loglog_client::Offset
fn _967(it: loglog_client::Offset) -> loglog::Offset { it }

// loglog::Offset::ZERO
fn _968() { let _: loglog::Offset = const { <loglog::Offset>::ZERO }; }

// loglog::Offset::new
const fn _969(a0: u64) -> loglog::Offset { <loglog::Offset>::new(a0) }

// loglog::Offset::get
const fn _970(a0: loglog::Offset) -> u64 { <loglog::Offset>::get(a0) }

// loglog::Offset::checked_back
fn _971(a0: loglog::Offset, a1: loglog::Length) -> std::option::Option<loglog::Offset> {
    <loglog::Offset>::checked_back(a0, a1) }

// loglog::Offset::saturating_back
fn _972(a0: loglog::Offset, a1: loglog::Length) -> loglog::Offset {
    <loglog::Offset>::saturating_back(a0, a1) }

// loglog::Offset traits
fn _973() where loglog::Offset: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq +
    std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + serde::ser::Serialize {}

// loglog::Offset: serde::de::Deserialize<'de>
fn _974<'any, 'de>() { fn needs<'any, 'de>() where loglog::Offset: serde::de::Deserialize<'de> {}
    needs() }

// loglog::Offset traits
fn _975() where loglog::Offset: std::fmt::Display + std::convert::From<u64> + std::str::FromStr<Err
    = std::num::ParseIntError> + std::ops::Add<loglog::Length, Output = loglog::Offset> +
    std::ops::AddAssign<loglog::Length> + std::ops::Sub<Output = loglog::Length> {}

// loglog::Pack
fn _976(it: loglog::Pack) -> loglog::Pack { it }

// loglog::pack::Pack
fn _977(it: loglog::pack::Pack) -> loglog::Pack { it }

// loglog_client::Pack
fn _978(it: loglog_client::Pack) -> loglog::Pack { it }

// loglog_client::pack::Pack
fn _979(it: loglog_client::pack::Pack) -> loglog::Pack { it }

// loglog::Pack literal
fn _980(mut it: loglog::Pack) { it = loglog::Pack; }

// loglog::Pack::events
fn _981(a0: loglog::Offset, a1: &bytes::Bytes) -> std::result::Result<loglog::Events,
    loglog::PackError> { <loglog::Pack>::events(a0, a1) }

// loglog::Pack::events_unchecked
fn _982(a0: loglog::Offset, a1: &bytes::Bytes) -> std::result::Result<loglog::Events,
    loglog::PackError> { <loglog::Pack>::events_unchecked(a0, a1) }

// loglog::Pack traits
fn _983() where loglog::Pack: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug {}

// loglog::PackBuilder
fn _984(it: loglog::PackBuilder) -> loglog::PackBuilder { it }

// loglog::pack::PackBuilder
fn _985(it: loglog::pack::PackBuilder) -> loglog::PackBuilder { it }

// loglog_client::PackBuilder
fn _986(it: loglog_client::PackBuilder) -> loglog::PackBuilder { it }

// loglog_client::pack::PackBuilder
fn _987(it: loglog_client::pack::PackBuilder) -> loglog::PackBuilder { it }

// loglog::PackBuilder::new
fn _988() -> loglog::PackBuilder { <loglog::PackBuilder>::new() }

// loglog::PackBuilder::with
fn _989(a0: loglog::PackOptions) -> loglog::PackBuilder { <loglog::PackBuilder>::with(a0) }

// loglog::PackBuilder::push
fn _990<'it>(a0: &'it mut loglog::PackBuilder, a1: &[u8]) -> std::result::Result<u32,
    loglog::PackError> { <loglog::PackBuilder>::push(a0, a1) }

// loglog::PackBuilder::len
const fn _991<'it>(a0: &'it loglog::PackBuilder) -> usize { <loglog::PackBuilder>::len(a0) }

// loglog::PackBuilder::is_empty
const fn _992<'it>(a0: &'it loglog::PackBuilder) -> bool { <loglog::PackBuilder>::is_empty(a0) }

// loglog::PackBuilder::byte_len
fn _993<'it>(a0: &'it loglog::PackBuilder) -> usize { <loglog::PackBuilder>::byte_len(a0) }

// loglog::PackBuilder::finish
fn _994(a0: loglog::PackBuilder) -> bytes::Bytes { <loglog::PackBuilder>::finish(a0) }

// loglog::PackBuilder traits
fn _995() where loglog::PackBuilder: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default {}

// loglog::PackError
fn _996(it: loglog::PackError) -> loglog::PackError { it }

// loglog::pack::PackError
fn _997(it: loglog::pack::PackError) -> loglog::PackError { it }

// loglog_client::PackError
fn _998(it: loglog_client::PackError) -> loglog::PackError { it }

// loglog_client::pack::PackError
fn _999(it: loglog_client::pack::PackError) -> loglog::PackError { it }

// loglog::PackError::NotAPack
fn _1000(mut it: loglog::PackError) { if let loglog::PackError::NotAPack { .. } = it {} }

// loglog::PackError::NotAPack literal
fn _1001(mut it: loglog::PackError) { it = loglog::PackError::NotAPack; }

// loglog::PackError::Version
fn _1002(mut it: loglog::PackError) { if let loglog::PackError::Version { .. } = it {} }

// loglog::PackError::Version.found
fn _1003(mut it: loglog::PackError) { if let loglog::PackError::Version { found: field, .. } = &mut
    it { let _: *mut u8 = &raw mut *field; } }

// loglog::PackError::Version literal
fn _1004(mut it: loglog::PackError) { it = loglog::PackError::Version { found: any() }; }

// loglog::PackError::Flags
fn _1005(mut it: loglog::PackError) { if let loglog::PackError::Flags { .. } = it {} }

// loglog::PackError::Flags.found
fn _1006(mut it: loglog::PackError) { if let loglog::PackError::Flags { found: field, .. } = &mut it
    { let _: *mut u8 = &raw mut *field; } }

// loglog::PackError::Flags literal
fn _1007(mut it: loglog::PackError) { it = loglog::PackError::Flags { found: any() }; }

// loglog::PackError::Short
fn _1008(mut it: loglog::PackError) { if let loglog::PackError::Short { .. } = it {} }

// loglog::PackError::Short.expected
fn _1009(mut it: loglog::PackError) { if let loglog::PackError::Short { expected: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Short.found
fn _1010(mut it: loglog::PackError) { if let loglog::PackError::Short { found: field, .. } = &mut it
    { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Short literal
fn _1011(mut it: loglog::PackError) { it = loglog::PackError::Short { expected: any(), found: any()
    }; }

// loglog::PackError::TooLong
fn _1012(mut it: loglog::PackError) { if let loglog::PackError::TooLong { .. } = it {} }

// loglog::PackError::TooLong.length
fn _1013(mut it: loglog::PackError) { if let loglog::PackError::TooLong { length: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::TooLong.max
fn _1014(mut it: loglog::PackError) { if let loglog::PackError::TooLong { max: field, .. } = &mut it
    { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::TooLong literal
fn _1015(mut it: loglog::PackError) { it = loglog::PackError::TooLong { length: any(), max: any() };
    }

// loglog::PackError::Length
fn _1016(mut it: loglog::PackError) { if let loglog::PackError::Length { .. } = it {} }

// loglog::PackError::Length.expected
fn _1017(mut it: loglog::PackError) { if let loglog::PackError::Length { expected: field, .. } =
    &mut it { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Length.found
fn _1018(mut it: loglog::PackError) { if let loglog::PackError::Length { found: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Length literal
fn _1019(mut it: loglog::PackError) { it = loglog::PackError::Length { expected: any(), found: any()
    }; }

// loglog::PackError::Compressed
fn _1020(mut it: loglog::PackError) { if let loglog::PackError::Compressed { .. } = it {} }

// loglog::PackError::Compressed.reason
fn _1021(mut it: loglog::PackError) { if let loglog::PackError::Compressed { reason: field, .. } =
    &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::PackError::Compressed literal
fn _1022(mut it: loglog::PackError) { it = loglog::PackError::Compressed { reason: any() }; }

// loglog::PackError::Event
fn _1023(mut it: loglog::PackError) { if let loglog::PackError::Event { .. } = it {} }

// loglog::PackError::Event.number
fn _1024(mut it: loglog::PackError) { if let loglog::PackError::Event { number: field, .. } = &mut
    it { let _: *mut u32 = &raw mut *field; } }

// loglog::PackError::Event.at
fn _1025(mut it: loglog::PackError) { if let loglog::PackError::Event { at: field, .. } = &mut it {
    let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Event literal
fn _1026(mut it: loglog::PackError) { it = loglog::PackError::Event { number: any(), at: any() }; }

// loglog::PackError::Checksum
fn _1027(mut it: loglog::PackError) { if let loglog::PackError::Checksum { .. } = it {} }

// loglog::PackError::Checksum.position
fn _1028(mut it: loglog::PackError) { if let loglog::PackError::Checksum { position: field, .. } =
    &mut it { let _: *mut loglog::EventPosition = &raw mut *field; } }

// loglog::PackError::Checksum.at
fn _1029(mut it: loglog::PackError) { if let loglog::PackError::Checksum { at: field, .. } = &mut it
    { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Checksum.stored
fn _1030(mut it: loglog::PackError) { if let loglog::PackError::Checksum { stored: field, .. } =
    &mut it { let _: *mut u32 = &raw mut *field; } }

// loglog::PackError::Checksum.computed
fn _1031(mut it: loglog::PackError) { if let loglog::PackError::Checksum { computed: field, .. } =
    &mut it { let _: *mut u32 = &raw mut *field; } }

// loglog::PackError::Checksum literal
fn _1032(mut it: loglog::PackError) { it = loglog::PackError::Checksum { position: any(), at: any(),
    stored: any(), computed: any() }; }

// loglog::PackError::Trailing
fn _1033(mut it: loglog::PackError) { if let loglog::PackError::Trailing { .. } = it {} }

// loglog::PackError::Trailing.bytes
fn _1034(mut it: loglog::PackError) { if let loglog::PackError::Trailing { bytes: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Trailing.events
fn _1035(mut it: loglog::PackError) { if let loglog::PackError::Trailing { events: field, .. } =
    &mut it { let _: *mut u32 = &raw mut *field; } }

// loglog::PackError::Trailing literal
fn _1036(mut it: loglog::PackError) { it = loglog::PackError::Trailing { bytes: any(), events: any()
    }; }

// loglog::PackError::Full
fn _1037(mut it: loglog::PackError) { if let loglog::PackError::Full { .. } = it {} }

// loglog::PackError::Full.length
fn _1038(mut it: loglog::PackError) { if let loglog::PackError::Full { length: field, .. } = &mut it
    { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Full.max
fn _1039(mut it: loglog::PackError) { if let loglog::PackError::Full { max: field, .. } = &mut it {
    let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Full literal
fn _1040(mut it: loglog::PackError) { it = loglog::PackError::Full { length: any(), max: any() }; }

// loglog::PackError traits
fn _1041() where loglog::PackError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::PackOptions
fn _1042(it: loglog::PackOptions) -> loglog::PackOptions { it }

// loglog::pack::PackOptions
fn _1043(it: loglog::pack::PackOptions) -> loglog::PackOptions { it }

// loglog_client::PackOptions
fn _1044(it: loglog_client::PackOptions) -> loglog::PackOptions { it }

// loglog_client::pack::PackOptions
fn _1045(it: loglog_client::pack::PackOptions) -> loglog::PackOptions { it }

// loglog::PackOptions.compression
fn _1046(mut it: loglog::PackOptions) { let _: *mut loglog::Compression = &raw mut it.compression; }

// loglog::PackOptions.checksums
fn _1047(mut it: loglog::PackOptions) { let _: *mut bool = &raw mut it.checksums; }

// loglog::PackOptions literal
fn _1048(mut it: loglog::PackOptions) { it = loglog::PackOptions { compression: any(), checksums:
    any() }; }

// loglog::PackOptions::compression
const fn _1049(a0: loglog::PackOptions, a1: loglog::Compression) -> loglog::PackOptions {
    <loglog::PackOptions>::compression(a0, a1) }

// loglog::PackOptions::checksums
const fn _1050(a0: loglog::PackOptions) -> loglog::PackOptions {
    <loglog::PackOptions>::checksums(a0) }

// loglog::PackOptions traits
fn _1051() where loglog::PackOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::PartKind
fn _1052(it: loglog::PartKind) -> loglog::PartKind { it }

// loglog_client::PartKind
fn _1053(it: loglog_client::PartKind) -> loglog::PartKind { it }

// loglog::PartKind::Kafka
fn _1054(mut it: loglog::PartKind) { if let loglog::PartKind::Kafka { .. } = it {} }

// loglog::PartKind::Kafka literal
fn _1055(mut it: loglog::PartKind) { it = loglog::PartKind::Kafka; }

// loglog::PartKind::Streams
fn _1056(mut it: loglog::PartKind) { if let loglog::PartKind::Streams { .. } = it {} }

// loglog::PartKind::Streams literal
fn _1057(mut it: loglog::PartKind) { it = loglog::PartKind::Streams; }

// loglog::PartKind::Archive
fn _1058(mut it: loglog::PartKind) { if let loglog::PartKind::Archive { .. } = it {} }

// loglog::PartKind::Archive literal
fn _1059(mut it: loglog::PartKind) { it = loglog::PartKind::Archive; }

// loglog::PartKind::of
fn _1060(a0: &str) -> std::option::Option<loglog::PartKind> { <loglog::PartKind>::of(a0) }

// loglog::PartKind::section
const fn _1061(a0: loglog::PartKind) -> &'static str { <loglog::PartKind>::section(a0) }

// loglog::PartKind traits
fn _1062() where loglog::PartKind: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord +
    std::fmt::Display {}

// loglog::PartReport
fn _1063(it: loglog::PartReport) -> loglog::PartReport { it }

// loglog_client::PartReport
fn _1064(it: loglog_client::PartReport) -> loglog::PartReport { it }

// loglog::PartReport.cursor
fn _1065(mut it: loglog::PartReport) { let _: *mut std::string::String = &raw mut it.cursor; }

// loglog::PartReport.instance
fn _1066(mut it: loglog::PartReport) { let _: *mut std::string::String = &raw mut it.instance; }

// loglog::PartReport.url
fn _1067(mut it: loglog::PartReport) { let _: *mut std::option::Option<std::string::String> = &raw
    mut it.url; }

// loglog::PartReport.offset
fn _1068(mut it: loglog::PartReport) { let _: *mut loglog::Offset = &raw mut it.offset; }

// loglog::PartReport.summary
fn _1069(mut it: loglog::PartReport) { let _: *mut std::string::String = &raw mut it.summary; }

// loglog::PartReport.trouble
fn _1070(mut it: loglog::PartReport) { let _: *mut std::option::Option<std::string::String> = &raw
    mut it.trouble; }

// loglog::PartReport.is_last
fn _1071(mut it: loglog::PartReport) { let _: *mut bool = &raw mut it.is_last; }

// loglog::PartReport::new
fn _1072(a0: impl std::convert::Into<std::string::String>, a1: impl
    std::convert::Into<std::string::String>) -> loglog::PartReport { <loglog::PartReport>::new(a0,
    a1) }

// loglog::PartReport traits
fn _1073() where loglog::PartReport: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::PartReport: serde::de::Deserialize<'de>
fn _1074<'any, 'de>() where loglog::PartReport: std::default::Default { fn needs<'any, 'de>() where
    loglog::PartReport: std::default::Default, loglog::PartReport: serde::de::Deserialize<'de> {}
    needs() }

// loglog::PartStatus
fn _1075(it: loglog::PartStatus) -> loglog::PartStatus { it }

// loglog_client::PartStatus
fn _1076(it: loglog_client::PartStatus) -> loglog::PartStatus { it }

// loglog::PartStatus.report
fn _1077(mut it: loglog::PartStatus) { let _: *mut loglog::PartReport = &raw mut it.report; }

// loglog::PartStatus.host
fn _1078(mut it: loglog::PartStatus) { let _: *mut std::string::String = &raw mut it.host; }

// loglog::PartStatus.is_silent
fn _1079(mut it: loglog::PartStatus) { let _: *mut bool = &raw mut it.is_silent; }

// loglog::PartStatus.lag_bytes
fn _1080(mut it: loglog::PartStatus) { let _: *mut u64 = &raw mut it.lag_bytes; }

// loglog::PartStatus traits
fn _1081() where loglog::PartStatus: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::PartStatus: serde::de::Deserialize<'de>
fn _1082<'any, 'de>() where loglog::PartStatus: std::default::Default { fn needs<'any, 'de>() where
    loglog::PartStatus: std::default::Default, loglog::PartStatus: serde::de::Deserialize<'de> {}
    needs() }

// loglog::PartStatus: std::fmt::Display
fn _1083() where loglog::PartStatus: std::fmt::Display {}

// loglog::Pipeline
fn _1084(it: loglog::Pipeline) -> loglog::Pipeline { it }

// loglog_client::Pipeline
fn _1085(it: loglog_client::Pipeline) -> loglog::Pipeline { it }

// loglog::Pipeline::append
async fn _1086<'it>(a0: &'it loglog::Pipeline, a1: impl std::convert::Into<bytes::Bytes>) ->
    std::result::Result<loglog::Ticket, loglog::AppendError> { <loglog::Pipeline>::append(a0,
    a1).await }

// loglog::Pipeline::append returns Send
fn _1087<'it>(a0: &'it loglog::Pipeline, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>) {
    fn needs(_: impl Send) {} needs(<loglog::Pipeline>::append(a0, a1)) }

// loglog::Pipeline::append returns Sync
fn _1088<'it>(a0: &'it loglog::Pipeline, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>) {
    fn needs(_: impl Sync) {} needs(<loglog::Pipeline>::append(a0, a1)) }

// loglog::Pipeline::append_with
async fn _1089<'it>(a0: &'it loglog::Pipeline, a1: impl std::convert::Into<bytes::Bytes>, a2:
    loglog::AppendOptions) -> std::result::Result<loglog::Ticket, loglog::AppendError> {
    <loglog::Pipeline>::append_with(a0, a1, a2).await }

// loglog::Pipeline::append_with returns Send
fn _1090<'it>(a0: &'it loglog::Pipeline, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>,
    a2: loglog::AppendOptions) { fn needs(_: impl Send) {} needs(<loglog::Pipeline>::append_with(a0,
    a1, a2)) }

// loglog::Pipeline::append_with returns Sync
fn _1091<'it>(a0: &'it loglog::Pipeline, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>,
    a2: loglog::AppendOptions) { fn needs(_: impl Sync) {} needs(<loglog::Pipeline>::append_with(a0,
    a1, a2)) }

// loglog::Pipeline::flush
async fn _1092<'it>(a0: &'it loglog::Pipeline) -> std::result::Result<(), loglog::AppendError> {
    <loglog::Pipeline>::flush(a0).await }

// loglog::Pipeline::flush returns Send
fn _1093<'it>(a0: &'it loglog::Pipeline) { fn needs(_: impl Send) {}
    needs(<loglog::Pipeline>::flush(a0)) }

// loglog::Pipeline::flush returns Sync
fn _1094<'it>(a0: &'it loglog::Pipeline) { fn needs(_: impl Sync) {}
    needs(<loglog::Pipeline>::flush(a0)) }

// loglog::Pipeline traits
fn _1095() where loglog::Pipeline: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::fmt::Debug + std::ops::Drop {}

// loglog::PipelineOptions
fn _1096(it: loglog::PipelineOptions) -> loglog::PipelineOptions { it }

// loglog_client::PipelineOptions
fn _1097(it: loglog_client::PipelineOptions) -> loglog::PipelineOptions { it }

// loglog::PipelineOptions.bytes_max
fn _1098(mut it: loglog::PipelineOptions) { let _: *mut usize = &raw mut it.bytes_max; }

// loglog::PipelineOptions.entries_max
fn _1099(mut it: loglog::PipelineOptions) { let _: *mut usize = &raw mut it.entries_max; }

// loglog::PipelineOptions.timeout
fn _1100(mut it: loglog::PipelineOptions) { let _: *mut std::option::Option<std::time::Duration> =
    &raw mut it.timeout; }

// loglog::PipelineOptions literal
fn _1101(mut it: loglog::PipelineOptions) { it = loglog::PipelineOptions { bytes_max: any(),
    entries_max: any(), timeout: any() }; }

// loglog::PipelineOptions::bytes_max
const fn _1102(a0: loglog::PipelineOptions, a1: usize) -> loglog::PipelineOptions {
    <loglog::PipelineOptions>::bytes_max(a0, a1) }

// loglog::PipelineOptions::entries_max
const fn _1103(a0: loglog::PipelineOptions, a1: usize) -> loglog::PipelineOptions {
    <loglog::PipelineOptions>::entries_max(a0, a1) }

// loglog::PipelineOptions::timeout
const fn _1104(a0: loglog::PipelineOptions, a1: std::option::Option<std::time::Duration>) ->
    loglog::PipelineOptions { <loglog::PipelineOptions>::timeout(a0, a1) }

// loglog::PipelineOptions traits
fn _1105() where loglog::PipelineOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin
    + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::ProposeError
fn _1106(it: loglog::ProposeError) -> loglog::ProposeError { it }

// loglog::service::ProposeError
fn _1107(it: loglog::service::ProposeError) -> loglog::ProposeError { it }

// loglog_client::ProposeError
fn _1108(it: loglog_client::ProposeError) -> loglog::ProposeError { it }

// loglog_client::service::ProposeError
fn _1109(it: loglog_client::service::ProposeError) -> loglog::ProposeError { it }

// loglog::ProposeError.effect
fn _1110(mut it: loglog::ProposeError) { let _: *mut loglog::Effect = &raw mut it.effect; }

// loglog::ProposeError.cause
fn _1111(mut it: loglog::ProposeError) { let _: *mut loglog::ServiceError = &raw mut it.cause; }

// loglog::ProposeError::may_have_happened
fn _1112<'it>(a0: &'it loglog::ProposeError) -> bool { <loglog::ProposeError>::may_have_happened(a0)
    }

// loglog::ProposeError traits
fn _1113() where loglog::ProposeError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::ReadOptions
fn _1114(it: loglog::ReadOptions) -> loglog::ReadOptions { it }

// loglog_client::ReadOptions
fn _1115(it: loglog_client::ReadOptions) -> loglog::ReadOptions { it }

// loglog::ReadOptions.offset
fn _1116(mut it: loglog::ReadOptions) { let _: *mut loglog::Offset = &raw mut it.offset; }

// loglog::ReadOptions.limit
fn _1117(mut it: loglog::ReadOptions) { let _: *mut loglog::Length = &raw mut it.limit; }

// loglog::ReadOptions.wait
fn _1118(mut it: loglog::ReadOptions) { let _: *mut std::time::Duration = &raw mut it.wait; }

// loglog::ReadOptions.min_end
fn _1119(mut it: loglog::ReadOptions) { let _: *mut std::option::Option<loglog::Offset> = &raw mut
    it.min_end; }

// loglog::ReadOptions literal
fn _1120(mut it: loglog::ReadOptions) { it = loglog::ReadOptions { offset: any(), limit: any(),
    wait: any(), min_end: any() }; }

// loglog::ReadOptions::at
const fn _1121(a0: loglog::Offset) -> loglog::ReadOptions { <loglog::ReadOptions>::at(a0) }

// loglog::ReadOptions::limit
const fn _1122(a0: loglog::ReadOptions, a1: loglog::Length) -> loglog::ReadOptions {
    <loglog::ReadOptions>::limit(a0, a1) }

// loglog::ReadOptions::wait
const fn _1123(a0: loglog::ReadOptions, a1: std::time::Duration) -> loglog::ReadOptions {
    <loglog::ReadOptions>::wait(a0, a1) }

// loglog::ReadOptions::min_end
const fn _1124(a0: loglog::ReadOptions, a1: loglog::Offset) -> loglog::ReadOptions {
    <loglog::ReadOptions>::min_end(a0, a1) }

// loglog::ReadOptions traits
fn _1125() where loglog::ReadOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Refusal
fn _1126(it: loglog::Refusal) -> loglog::Refusal { it }

// loglog_client::Refusal
fn _1127(it: loglog_client::Refusal) -> loglog::Refusal { it }

// loglog::Refusal.code
fn _1128(mut it: loglog::Refusal) { let _: *mut loglog::Code = &raw mut it.code; }

// loglog::Refusal.message
fn _1129(mut it: loglog::Refusal) { let _: *mut std::string::String = &raw mut it.message; }

// loglog::Refusal.detail
fn _1130(mut it: loglog::Refusal) { let _: *mut loglog::Detail = &raw mut it.detail; }

// loglog::Refusal literal
fn _1131(mut it: loglog::Refusal) { it = loglog::Refusal { code: any(), message: any(), detail:
    any() }; }

// loglog::Refusal::new
fn _1132(a0: loglog::Code, a1: impl std::convert::Into<std::string::String>) -> loglog::Refusal {
    <loglog::Refusal>::new(a0, a1) }

// loglog::Refusal::beyond_end
fn _1133(a0: loglog::Offset, a1: loglog::Offset) -> loglog::Refusal {
    <loglog::Refusal>::beyond_end(a0, a1) }

// loglog::Refusal::trimmed
fn _1134(a0: loglog::Offset, a1: loglog::Offset) -> loglog::Refusal { <loglog::Refusal>::trimmed(a0,
    a1) }

// loglog::Refusal::conflict
fn _1135(a0: loglog::Offset, a1: loglog::Offset) -> loglog::Refusal {
    <loglog::Refusal>::conflict(a0, a1) }

// loglog::Refusal::out_of_order
fn _1136(a0: std::option::Option<loglog::Sequence>) -> loglog::Refusal {
    <loglog::Refusal>::out_of_order(a0) }

// loglog::Refusal::sequence_taken
fn _1137(a0: loglog::Sequence) -> loglog::Refusal { <loglog::Refusal>::sequence_taken(a0) }

// loglog::Refusal::not_leader
fn _1138(a0: std::option::Option<std::string::String>) -> loglog::Refusal {
    <loglog::Refusal>::not_leader(a0) }

// loglog::Refusal traits
fn _1139() where loglog::Refusal: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::Replica
fn _1140<L, S>(it: loglog::Replica<L, S>) -> loglog::Replica<L, S> { it }

// loglog::state_machine::Replica
fn _1141<L, S>(it: loglog::state_machine::Replica<L, S>) -> loglog::Replica<L, S> { it }

// loglog_client::Replica
fn _1142<L, S>(it: loglog_client::Replica<L, S>) -> loglog::Replica<L, S> { it }

// loglog_client::state_machine::Replica
fn _1143<L, S>(it: loglog_client::state_machine::Replica<L, S>) -> loglog::Replica<L, S> { it }

// loglog::Replica::decide
async fn _1144<'it, L: loglog::Log, S: loglog::StateMachine, P, E>(a0: &'it mut loglog::Replica<L,
    S>, a1: impl std::ops::FnMut(&S) -> std::result::Result<P, E>) ->
    std::result::Result<loglog::Appended, loglog::DecideError<E>> where P:
    std::convert::Into<bytes::Bytes> { <loglog::Replica<L, S>>::decide::<P, E>(a0, a1).await }

// loglog::Replica::decide returns Send
fn _1145<'it, L: loglog::Log, S: loglog::StateMachine, P, E>(a0: &'it mut loglog::Replica<L, S>, a1:
    impl Send + Sync + std::ops::FnMut(&S) -> std::result::Result<P, E>) where P:
    std::convert::Into<bytes::Bytes>, L: Send + Sync, S: Send + Sync, P: Send + Sync, E: Send + Sync
    { fn needs(_: impl Send) {} needs(<loglog::Replica<L, S>>::decide::<P, E>(a0, a1)) }

// loglog::Replica::open
async fn _1146<L: loglog::Log, S: loglog::StateMachine>(a0: L, a1: S, a2: loglog::ReplicaOptions) ->
    std::result::Result<loglog::Replica<L, S>, loglog::ReplicaError> { <loglog::Replica<L,
    S>>::open(a0, a1, a2).await }

// loglog::Replica::open returns Send
fn _1147<L: loglog::Log, S: loglog::StateMachine>(a0: L, a1: S, a2: loglog::ReplicaOptions) where L:
    Send + Sync, S: Send + Sync { fn needs(_: impl Send) {} needs(<loglog::Replica<L, S>>::open(a0,
    a1, a2)) }

// loglog::Replica::restore
async fn _1148<L: loglog::Log, S: loglog::StateMachine>(a0: L, a1: S, a2: loglog::ReplicaOptions) ->
    std::result::Result<loglog::Replica<L, S>, loglog::ReplicaError> { <loglog::Replica<L,
    S>>::restore(a0, a1, a2).await }

// loglog::Replica::restore returns Send
fn _1149<L: loglog::Log, S: loglog::StateMachine>(a0: L, a1: S, a2: loglog::ReplicaOptions) where L:
    Send + Sync, S: Send + Sync { fn needs(_: impl Send) {} needs(<loglog::Replica<L,
    S>>::restore(a0, a1, a2)) }

// loglog::Replica::state
const fn _1150<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it loglog::Replica<L, S>) -> &'it
    S { <loglog::Replica<L, S>>::state(a0) }

// loglog::Replica::at
const fn _1151<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it loglog::Replica<L, S>) ->
    loglog::Offset { <loglog::Replica<L, S>>::at(a0) }

// loglog::Replica::log
const fn _1152<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it loglog::Replica<L, S>) -> &'it
    L { <loglog::Replica<L, S>>::log(a0) }

// loglog::Replica::catch_up
async fn _1153<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) ->
    std::result::Result<loglog::Offset, loglog::ReplicaError> { <loglog::Replica<L,
    S>>::catch_up(a0).await }

// loglog::Replica::catch_up returns Send
fn _1154<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) where L:
    Send + Sync, S: Send + Sync { fn needs(_: impl Send) {} needs(<loglog::Replica<L,
    S>>::catch_up(a0)) }

// loglog::Replica::catch_up_until
async fn _1155<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>, a1:
    fn(&S) -> bool) -> std::result::Result<loglog::Offset, loglog::ReplicaError> {
    <loglog::Replica<L, S>>::catch_up_until(a0, a1).await }

// loglog::Replica::catch_up_until returns Send
fn _1156<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>, a1:
    fn(&S) -> bool) where L: Send + Sync, S: Send + Sync { fn needs(_: impl Send) {}
    needs(<loglog::Replica<L, S>>::catch_up_until(a0, a1)) }

// loglog::Replica::catch_up_to
async fn _1157<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>, a1:
    loglog::Offset) -> std::result::Result<loglog::Offset, loglog::ReplicaError> {
    <loglog::Replica<L, S>>::catch_up_to(a0, a1).await }

// loglog::Replica::catch_up_to returns Send
fn _1158<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>, a1:
    loglog::Offset) where L: Send + Sync, S: Send + Sync { fn needs(_: impl Send) {}
    needs(<loglog::Replica<L, S>>::catch_up_to(a0, a1)) }

// loglog::Replica::next
async fn _1159<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) ->
    std::result::Result<loglog::Entry, loglog::ReplicaError> { <loglog::Replica<L,
    S>>::next(a0).await }

// loglog::Replica::next returns Send
fn _1160<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) where L:
    Send + Sync, S: Send + Sync { fn needs(_: impl Send) {} needs(<loglog::Replica<L, S>>::next(a0))
    }

// loglog::Replica::follow
async fn _1161<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) ->
    std::result::Result<std::convert::Infallible, loglog::ReplicaError> { <loglog::Replica<L,
    S>>::follow(a0).await }

// loglog::Replica::follow returns Send
fn _1162<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) where L:
    Send + Sync, S: Send + Sync { fn needs(_: impl Send) {} needs(<loglog::Replica<L,
    S>>::follow(a0)) }

// loglog::Replica::snapshot
fn _1163<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) ->
    std::result::Result<loglog::Offset, loglog::ReplicaError> { <loglog::Replica<L,
    S>>::snapshot(a0) }

// loglog::Replica<L, S>: std::marker::Send
fn _1164<'any, L, S>() where L: std::marker::Send, S: std::marker::Send { fn needs<'any, L, S>()
    where L: std::marker::Send, S: std::marker::Send, loglog::Replica<L, S>: std::marker::Send {}
    needs::<L, S>() }

// loglog::Replica<L, S>: std::marker::Unpin
fn _1165<'any, L, S>() where L: std::marker::Unpin, S: std::marker::Unpin { fn needs<'any, L, S>()
    where L: std::marker::Unpin, S: std::marker::Unpin, loglog::Replica<L, S>: std::marker::Unpin {}
    needs::<L, S>() }

// loglog::Replica<L, S>: std::fmt::Debug
fn _1166<'any, L: std::fmt::Debug, S: std::fmt::Debug>() { fn needs<'any, L: std::fmt::Debug, S:
    std::fmt::Debug>() where loglog::Replica<L, S>: std::fmt::Debug {} needs::<L, S>() }

// loglog::ReplicaError
fn _1167(it: loglog::ReplicaError) -> loglog::ReplicaError { it }

// loglog::state_machine::ReplicaError
fn _1168(it: loglog::state_machine::ReplicaError) -> loglog::ReplicaError { it }

// loglog_client::ReplicaError
fn _1169(it: loglog_client::ReplicaError) -> loglog::ReplicaError { it }

// loglog_client::state_machine::ReplicaError
fn _1170(it: loglog_client::state_machine::ReplicaError) -> loglog::ReplicaError { it }

// loglog::ReplicaError::Snapshot
fn _1171(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Snapshot { .. } = it {} }

// loglog::ReplicaError::Snapshot.0
fn _1172(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Snapshot { 0: field, .. } =
    &mut it { let _: *mut loglog::SnapshotError = &raw mut *field; } }

// loglog::ReplicaError::Snapshot literal
fn _1173(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::Snapshot(any()); }

// loglog::ReplicaError::OtherLog
fn _1174(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherLog { .. } = it {} }

// loglog::ReplicaError::OtherLog.path
fn _1175(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherLog { path: field, .. } =
    &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::ReplicaError::OtherLog.expected
fn _1176(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherLog { expected: field, ..
    } = &mut it { let _: *mut loglog::ClusterId = &raw mut *field; } }

// loglog::ReplicaError::OtherLog.found
fn _1177(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherLog { found: field, .. }
    = &mut it { let _: *mut loglog::ClusterId = &raw mut *field; } }

// loglog::ReplicaError::OtherLog literal
fn _1178(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::OtherLog { path: any(),
    expected: any(), found: any() }; }

// loglog::ReplicaError::OtherHistory
fn _1179(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherHistory { .. } = it {} }

// loglog::ReplicaError::OtherHistory.offset
fn _1180(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherHistory { offset: field,
    .. } = &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::OtherHistory.term
fn _1181(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherHistory { term: field, ..
    } = &mut it { let _: *mut loglog::TermTag = &raw mut *field; } }

// loglog::ReplicaError::OtherHistory literal
fn _1182(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::OtherHistory { offset: any(),
    term: any() }; }

// loglog::ReplicaError::Trimmed
fn _1183(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Trimmed { .. } = it {} }

// loglog::ReplicaError::Trimmed.at
fn _1184(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Trimmed { at: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::Trimmed.start
fn _1185(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Trimmed { start: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::Trimmed literal
fn _1186(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::Trimmed { at: any(), start:
    any() }; }

// loglog::ReplicaError::BeyondEnd
fn _1187(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::BeyondEnd { .. } = it {} }

// loglog::ReplicaError::BeyondEnd.at
fn _1188(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::BeyondEnd { at: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::BeyondEnd.end
fn _1189(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::BeyondEnd { end: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::BeyondEnd literal
fn _1190(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::BeyondEnd { at: any(), end:
    any() }; }

// loglog::ReplicaError::Apply
fn _1191(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Apply { .. } = it {} }

// loglog::ReplicaError::Apply.at
fn _1192(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Apply { at: field, .. } = &mut
    it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::Apply.source
fn _1193(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Apply { source: field, .. } =
    &mut it { let _: *mut loglog::ApplyError = &raw mut *field; } }

// loglog::ReplicaError::Apply literal
fn _1194(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::Apply { at: any(), source: any()
    }; }

// loglog::ReplicaError::Stopped
fn _1195(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Stopped { .. } = it {} }

// loglog::ReplicaError::Stopped.at
fn _1196(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Stopped { at: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::Stopped literal
fn _1197(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::Stopped { at: any() }; }

// loglog::ReplicaError::NoFile
fn _1198(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::NoFile { .. } = it {} }

// loglog::ReplicaError::NoFile literal
fn _1199(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::NoFile; }

// loglog::ReplicaError::Log
fn _1200(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Log { .. } = it {} }

// loglog::ReplicaError::Log.0
fn _1201(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Log { 0: field, .. } = &mut it
    { let _: *mut loglog::Error = &raw mut *field; } }

// loglog::ReplicaError::Log literal
fn _1202(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::Log(any()); }

// loglog::ReplicaError::is_retryable
const fn _1203<'it>(a0: &'it loglog::ReplicaError) -> bool {
    <loglog::ReplicaError>::is_retryable(a0) }

// loglog::ReplicaError traits
fn _1204() where loglog::ReplicaError: std::marker::Send + std::marker::Sync + std::marker::Unpin {}

// loglog::LeaseError: std::convert::From<loglog::ReplicaError>
fn _1205() where loglog::LeaseError: std::convert::From<loglog::ReplicaError> {}

// loglog::ReplicaError traits
fn _1206() where loglog::ReplicaError: std::fmt::Debug + std::error::Error + std::fmt::Display +
    std::convert::From<loglog::SnapshotError> + std::convert::From<loglog::Error> {}

// loglog::DecideError<E>: std::convert::From<loglog::ReplicaError>
fn _1207<'any, E>() { fn needs<'any, E>() where loglog::DecideError<E>:
    std::convert::From<loglog::ReplicaError> {} needs::<E>() }

// loglog::ReplicaOptions
fn _1208(it: loglog::ReplicaOptions) -> loglog::ReplicaOptions { it }

// loglog::state_machine::ReplicaOptions
fn _1209(it: loglog::state_machine::ReplicaOptions) -> loglog::ReplicaOptions { it }

// loglog_client::ReplicaOptions
fn _1210(it: loglog_client::ReplicaOptions) -> loglog::ReplicaOptions { it }

// loglog_client::state_machine::ReplicaOptions
fn _1211(it: loglog_client::state_machine::ReplicaOptions) -> loglog::ReplicaOptions { it }

// loglog::ReplicaOptions.snapshot
fn _1212(mut it: loglog::ReplicaOptions) { let _: *mut std::option::Option<std::path::PathBuf> =
    &raw mut it.snapshot; }

// loglog::ReplicaOptions.snapshot_every
fn _1213(mut it: loglog::ReplicaOptions) { let _: *mut std::option::Option<loglog::Length> = &raw
    mut it.snapshot_every; }

// loglog::ReplicaOptions.from
fn _1214(mut it: loglog::ReplicaOptions) { let _: *mut loglog::Offset = &raw mut it.from; }

// loglog::ReplicaOptions.entries
fn _1215(mut it: loglog::ReplicaOptions) { let _: *mut loglog::EntriesOptions = &raw mut it.entries;
    }

// loglog::ReplicaOptions literal
fn _1216(mut it: loglog::ReplicaOptions) { it = loglog::ReplicaOptions { snapshot: any(),
    snapshot_every: any(), from: any(), entries: any() }; }

// loglog::ReplicaOptions::snapshot
fn _1217(a0: loglog::ReplicaOptions, a1: impl std::convert::Into<std::path::PathBuf>) ->
    loglog::ReplicaOptions { <loglog::ReplicaOptions>::snapshot(a0, a1) }

// loglog::ReplicaOptions::snapshot_every
const fn _1218(a0: loglog::ReplicaOptions, a1: loglog::Length) -> loglog::ReplicaOptions {
    <loglog::ReplicaOptions>::snapshot_every(a0, a1) }

// loglog::ReplicaOptions::at
const fn _1219(a0: loglog::ReplicaOptions, a1: loglog::Offset) -> loglog::ReplicaOptions {
    <loglog::ReplicaOptions>::at(a0, a1) }

// loglog::ReplicaOptions::entries
const fn _1220(a0: loglog::ReplicaOptions, a1: loglog::EntriesOptions) -> loglog::ReplicaOptions {
    <loglog::ReplicaOptions>::entries(a0, a1) }

// loglog::ReplicaOptions traits
fn _1221() where loglog::ReplicaOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin
    + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Replicated
fn _1222<S: loglog::Service>(it: loglog::Replicated<S>) -> loglog::Replicated<S> { it }

// loglog::service::Replicated
fn _1223<S: loglog::Service>(it: loglog::service::Replicated<S>) -> loglog::Replicated<S> { it }

// loglog_client::Replicated
fn _1224<S: loglog::Service>(it: loglog_client::Replicated<S>) -> loglog::Replicated<S> { it }

// loglog_client::service::Replicated
fn _1225<S: loglog::Service>(it: loglog_client::service::Replicated<S>) -> loglog::Replicated<S> {
    it }

// loglog::Replicated::open
async fn _1226<S: loglog::Service>(a0: &loglog::Client, a1: &str, a2: S) ->
    std::result::Result<loglog::Replicated<S>, loglog::ServiceError> {
    <loglog::Replicated<S>>::open(a0, a1, a2).await }

// loglog::Replicated::open returns Send
fn _1227<S: loglog::Service>(a0: &loglog::Client, a1: &str, a2: S) where S: Send + Sync { fn
    needs(_: impl Send) {} needs(<loglog::Replicated<S>>::open(a0, a1, a2)) }

// loglog::Replicated::open_with
async fn _1228<S: loglog::Service>(a0: &loglog::Client, a1: &str, a2: S, a3: loglog::ServiceOptions)
    -> std::result::Result<loglog::Replicated<S>, loglog::ServiceError> {
    <loglog::Replicated<S>>::open_with(a0, a1, a2, a3).await }

// loglog::Replicated::open_with returns Send
fn _1229<S: loglog::Service>(a0: &loglog::Client, a1: &str, a2: S, a3: loglog::ServiceOptions) where
    S: Send + Sync { fn needs(_: impl Send) {} needs(<loglog::Replicated<S>>::open_with(a0, a1, a2,
    a3)) }

// loglog::Replicated::propose
async fn _1230<'it, S: loglog::Service>(a0: &'it loglog::Replicated<S>, a1: S::Command) ->
    std::result::Result<S::Output, loglog::ProposeError> { <loglog::Replicated<S>>::propose(a0,
    a1).await }

// loglog::Replicated::propose returns Send
fn _1231<'it, S: loglog::Service>(a0: &'it loglog::Replicated<S>, a1: S::Command) where S: Send +
    Sync { fn needs(_: impl Send) {} needs(<loglog::Replicated<S>>::propose(a0, a1)) }

// loglog::Replicated::read
async fn _1232<'it, S: loglog::Service, T>(a0: &'it loglog::Replicated<S>, a1: impl
    std::ops::FnOnce(&S) -> T) -> std::result::Result<T, loglog::ServiceError> {
    <loglog::Replicated<S>>::read::<T>(a0, a1).await }

// loglog::Replicated::read returns Send
fn _1233<'it, S: loglog::Service, T>(a0: &'it loglog::Replicated<S>, a1: impl Send + Sync +
    std::ops::FnOnce(&S) -> T) where S: Send + Sync, T: Send + Sync { fn needs(_: impl Send) {}
    needs(<loglog::Replicated<S>>::read::<T>(a0, a1)) }

// loglog::Replicated::read returns Sync
fn _1234<'it, S: loglog::Service, T>(a0: &'it loglog::Replicated<S>, a1: impl Send + Sync +
    std::ops::FnOnce(&S) -> T) where S: Send + Sync, T: Send + Sync { fn needs(_: impl Sync) {}
    needs(<loglog::Replicated<S>>::read::<T>(a0, a1)) }

// loglog::Replicated::read_local
fn _1235<'it, S: loglog::Service, T>(a0: &'it loglog::Replicated<S>, a1: impl std::ops::FnOnce(&S)
    -> T) -> std::result::Result<T, loglog::ServiceError> {
    <loglog::Replicated<S>>::read_local::<T>(a0, a1) }

// loglog::Replicated::wait_until
async fn _1236<'it, S: loglog::Service>(a0: &'it loglog::Replicated<S>, a1: impl std::ops::FnMut(&S)
    -> bool) -> std::result::Result<(), loglog::ServiceError> {
    <loglog::Replicated<S>>::wait_until(a0, a1).await }

// loglog::Replicated::wait_until returns Send
fn _1237<'it, S: loglog::Service>(a0: &'it loglog::Replicated<S>, a1: impl Send + Sync +
    std::ops::FnMut(&S) -> bool) where S: Send + Sync { fn needs(_: impl Send) {}
    needs(<loglog::Replicated<S>>::wait_until(a0, a1)) }

// loglog::Replicated::wait_until returns Sync
fn _1238<'it, S: loglog::Service>(a0: &'it loglog::Replicated<S>, a1: impl Send + Sync +
    std::ops::FnMut(&S) -> bool) where S: Send + Sync { fn needs(_: impl Sync) {}
    needs(<loglog::Replicated<S>>::wait_until(a0, a1)) }

// loglog::Replicated::snapshot
async fn _1239<'it, S: loglog::Service>(a0: &'it loglog::Replicated<S>) ->
    std::result::Result<loglog::Offset, loglog::ServiceError> {
    <loglog::Replicated<S>>::snapshot(a0).await }

// loglog::Replicated::snapshot returns Send
fn _1240<'it, S: loglog::Service>(a0: &'it loglog::Replicated<S>) where S: Send + Sync { fn needs(_:
    impl Send) {} needs(<loglog::Replicated<S>>::snapshot(a0)) }

// loglog::Replicated::snapshot returns Sync
fn _1241<'it, S: loglog::Service>(a0: &'it loglog::Replicated<S>) where S: Send + Sync { fn needs(_:
    impl Sync) {} needs(<loglog::Replicated<S>>::snapshot(a0)) }

// loglog::Replicated::trouble
fn _1242<'it, S: loglog::Service>(a0: &'it loglog::Replicated<S>) ->
    std::option::Option<std::string::String> { <loglog::Replicated<S>>::trouble(a0) }

// loglog::Replicated::stopped
async fn _1243<'it, S: loglog::Service>(a0: &'it loglog::Replicated<S>) -> loglog::ServiceError {
    <loglog::Replicated<S>>::stopped(a0).await }

// loglog::Replicated::stopped returns Send
fn _1244<'it, S: loglog::Service>(a0: &'it loglog::Replicated<S>) where S: Send + Sync { fn needs(_:
    impl Send) {} needs(<loglog::Replicated<S>>::stopped(a0)) }

// loglog::Replicated::stopped returns Sync
fn _1245<'it, S: loglog::Service>(a0: &'it loglog::Replicated<S>) where S: Send + Sync { fn needs(_:
    impl Sync) {} needs(<loglog::Replicated<S>>::stopped(a0)) }

// loglog::Replicated<S>: std::marker::Send
fn _1246<'any, S>() where S: loglog::Service { fn needs<'any, S>() where S: loglog::Service,
    loglog::Replicated<S>: std::marker::Send {} needs::<S>() }

// loglog::Replicated<S>: std::marker::Sync
fn _1247<'any, S>() where S: loglog::Service { fn needs<'any, S>() where S: loglog::Service,
    loglog::Replicated<S>: std::marker::Sync {} needs::<S>() }

// loglog::Replicated<S>: std::marker::Unpin
fn _1248<'any, S>() where S: loglog::Service { fn needs<'any, S>() where S: loglog::Service,
    loglog::Replicated<S>: std::marker::Unpin {} needs::<S>() }

// loglog::Replicated<S>: std::clone::Clone
fn _1249<'any, S: loglog::Service>() { fn needs<'any, S: loglog::Service>() where
    loglog::Replicated<S>: std::clone::Clone {} needs::<S>() }

// loglog::Replicated<S>: std::fmt::Debug
fn _1250<'any, S: loglog::Service>() { fn needs<'any, S: loglog::Service>() where
    loglog::Replicated<S>: std::fmt::Debug {} needs::<S>() }

// loglog::Sequence
fn _1251(it: loglog::Sequence) -> loglog::Sequence { it }

// loglog_client::Sequence
fn _1252(it: loglog_client::Sequence) -> loglog::Sequence { it }

// loglog::Sequence::new
const fn _1253(a0: u64) -> loglog::Sequence { <loglog::Sequence>::new(a0) }

// loglog::Sequence::get
const fn _1254(a0: loglog::Sequence) -> u64 { <loglog::Sequence>::get(a0) }

// loglog::Sequence traits
fn _1255() where loglog::Sequence: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord +
    std::hash::Hash + serde::ser::Serialize {}

// loglog::Sequence: serde::de::Deserialize<'de>
fn _1256<'any, 'de>() { fn needs<'any, 'de>() where loglog::Sequence: serde::de::Deserialize<'de> {}
    needs() }

// loglog::Sequence: std::fmt::Display
fn _1257() where loglog::Sequence: std::fmt::Display {}

// loglog::Service supertraits
fn _1258<User: loglog::Service>() { fn needs<User: loglog::Service>() where User: loglog::Snapshot +
    std::marker::Send + std::marker::Sync + 'static {} needs::<User>() }

// loglog::Service::Command
fn _1259<User: loglog::Service>() { fn needs<User: loglog::Service>() where User::Command:
    serde::ser::Serialize + serde::de::DeserializeOwned + std::marker::Send {} needs::<User>() }

// loglog::Service::Output
fn _1260<User: loglog::Service>() { fn needs<User: loglog::Service>() where User::Output:
    std::marker::Send + 'static {} needs::<User>() }

// loglog::Service::apply
fn _1261<'it, User: loglog::Service>(a0: &'it mut User, a1: User::Command) ->
    std::result::Result<User::Output, loglog::ApplyError> { <User as loglog::Service>::apply(a0, a1)
    }

// loglog::Service implemented
impl<Any, MyCommand: serde::ser::Serialize + serde::de::DeserializeOwned + std::marker::Send,
    MyOutput: std::marker::Send + 'static> loglog::Service for Mine<6, (Any, MyCommand, MyOutput)>
    where Self: loglog::Snapshot + std::marker::Send + std::marker::Sync + 'static { type Command =
    MyCommand; type Output = MyOutput; fn apply(self: &mut Self, _: Self::Command) ->
    std::result::Result<Self::Output, loglog::ApplyError> { loop {} } }

// loglog::service::Service supertraits
fn _1263<User: loglog::service::Service>() { fn needs<User: loglog::service::Service>() where User:
    loglog::Snapshot + std::marker::Send + std::marker::Sync + 'static {} needs::<User>() }

// loglog::service::Service::Command
fn _1264<User: loglog::service::Service>() { fn needs<User: loglog::service::Service>() where
    User::Command: serde::ser::Serialize + serde::de::DeserializeOwned + std::marker::Send {}
    needs::<User>() }

// loglog::service::Service::Output
fn _1265<User: loglog::service::Service>() { fn needs<User: loglog::service::Service>() where
    User::Output: std::marker::Send + 'static {} needs::<User>() }

// loglog::service::Service::apply
fn _1266<'it, User: loglog::service::Service>(a0: &'it mut User, a1: User::Command) ->
    std::result::Result<User::Output, loglog::ApplyError> { <User as
    loglog::service::Service>::apply(a0, a1) }

// loglog::service::Service implemented
impl<Any, MyCommand: serde::ser::Serialize + serde::de::DeserializeOwned + std::marker::Send,
    MyOutput: std::marker::Send + 'static> loglog::service::Service for Mine<7, (Any, MyCommand,
    MyOutput)> where Self: loglog::Snapshot + std::marker::Send + std::marker::Sync + 'static { type
    Command = MyCommand; type Output = MyOutput; fn apply(self: &mut Self, _: Self::Command) ->
    std::result::Result<Self::Output, loglog::ApplyError> { loop {} } }

// loglog_client::Service supertraits
fn _1268<User: loglog_client::Service>() { fn needs<User: loglog_client::Service>() where User:
    loglog::Snapshot + std::marker::Send + std::marker::Sync + 'static {} needs::<User>() }

// loglog_client::Service::Command
fn _1269<User: loglog_client::Service>() { fn needs<User: loglog_client::Service>() where
    User::Command: serde::ser::Serialize + serde::de::DeserializeOwned + std::marker::Send {}
    needs::<User>() }

// loglog_client::Service::Output
fn _1270<User: loglog_client::Service>() { fn needs<User: loglog_client::Service>() where
    User::Output: std::marker::Send + 'static {} needs::<User>() }

// loglog_client::Service::apply
fn _1271<'it, User: loglog_client::Service>(a0: &'it mut User, a1: User::Command) ->
    std::result::Result<User::Output, loglog::ApplyError> { <User as
    loglog_client::Service>::apply(a0, a1) }

// loglog_client::Service implemented
impl<Any, MyCommand: serde::ser::Serialize + serde::de::DeserializeOwned + std::marker::Send,
    MyOutput: std::marker::Send + 'static> loglog_client::Service for Mine<8, (Any, MyCommand,
    MyOutput)> where Self: loglog::Snapshot + std::marker::Send + std::marker::Sync + 'static { type
    Command = MyCommand; type Output = MyOutput; fn apply(self: &mut Self, _: Self::Command) ->
    std::result::Result<Self::Output, loglog::ApplyError> { loop {} } }

// loglog_client::service::Service supertraits
fn _1273<User: loglog_client::service::Service>() { fn needs<User:
    loglog_client::service::Service>() where User: loglog::Snapshot + std::marker::Send +
    std::marker::Sync + 'static {} needs::<User>() }

// loglog_client::service::Service::Command
fn _1274<User: loglog_client::service::Service>() { fn needs<User:
    loglog_client::service::Service>() where User::Command: serde::ser::Serialize +
    serde::de::DeserializeOwned + std::marker::Send {} needs::<User>() }

// loglog_client::service::Service::Output
fn _1275<User: loglog_client::service::Service>() { fn needs<User:
    loglog_client::service::Service>() where User::Output: std::marker::Send + 'static {}
    needs::<User>() }

// loglog_client::service::Service::apply
fn _1276<'it, User: loglog_client::service::Service>(a0: &'it mut User, a1: User::Command) ->
    std::result::Result<User::Output, loglog::ApplyError> { <User as
    loglog_client::service::Service>::apply(a0, a1) }

// loglog_client::service::Service implemented
impl<Any, MyCommand: serde::ser::Serialize + serde::de::DeserializeOwned + std::marker::Send,
    MyOutput: std::marker::Send + 'static> loglog_client::service::Service for Mine<9, (Any,
    MyCommand, MyOutput)> where Self: loglog::Snapshot + std::marker::Send + std::marker::Sync +
    'static { type Command = MyCommand; type Output = MyOutput; fn apply(self: &mut Self, _:
    Self::Command) -> std::result::Result<Self::Output, loglog::ApplyError> { loop {} } }

// loglog::ServiceError
fn _1278(it: loglog::ServiceError) -> loglog::ServiceError { it }

// loglog::service::ServiceError
fn _1279(it: loglog::service::ServiceError) -> loglog::ServiceError { it }

// loglog_client::ServiceError
fn _1280(it: loglog_client::ServiceError) -> loglog::ServiceError { it }

// loglog_client::service::ServiceError
fn _1281(it: loglog_client::service::ServiceError) -> loglog::ServiceError { it }

// loglog::ServiceError::Log
fn _1282(mut it: loglog::ServiceError) { if let loglog::ServiceError::Log { .. } = it {} }

// loglog::ServiceError::Log.0
fn _1283(mut it: loglog::ServiceError) { if let loglog::ServiceError::Log { 0: field, .. } = &mut it
    { let _: *mut loglog::Error = &raw mut *field; } }

// loglog::ServiceError::Log literal
fn _1284(mut it: loglog::ServiceError) { it = loglog::ServiceError::Log(any()); }

// loglog::ServiceError::Append
fn _1285(mut it: loglog::ServiceError) { if let loglog::ServiceError::Append { .. } = it {} }

// loglog::ServiceError::Append.0
fn _1286(mut it: loglog::ServiceError) { if let loglog::ServiceError::Append { 0: field, .. } = &mut
    it { let _: *mut loglog::AppendError = &raw mut *field; } }

// loglog::ServiceError::Append literal
fn _1287(mut it: loglog::ServiceError) { it = loglog::ServiceError::Append(any()); }

// loglog::ServiceError::TimedOut
fn _1288(mut it: loglog::ServiceError) { if let loglog::ServiceError::TimedOut { .. } = it {} }

// loglog::ServiceError::TimedOut.after
fn _1289(mut it: loglog::ServiceError) { if let loglog::ServiceError::TimedOut { after: field, .. }
    = &mut it { let _: *mut std::time::Duration = &raw mut *field; } }

// loglog::ServiceError::TimedOut literal
fn _1290(mut it: loglog::ServiceError) { it = loglog::ServiceError::TimedOut { after: any() }; }

// loglog::ServiceError::Name
fn _1291(mut it: loglog::ServiceError) { if let loglog::ServiceError::Name { .. } = it {} }

// loglog::ServiceError::Name.length
fn _1292(mut it: loglog::ServiceError) { if let loglog::ServiceError::Name { length: field, .. } =
    &mut it { let _: *mut usize = &raw mut *field; } }

// loglog::ServiceError::Name literal
fn _1293(mut it: loglog::ServiceError) { it = loglog::ServiceError::Name { length: any() }; }

// loglog::ServiceError::TooLarge
fn _1294(mut it: loglog::ServiceError) { if let loglog::ServiceError::TooLarge { .. } = it {} }

// loglog::ServiceError::TooLarge.length
fn _1295(mut it: loglog::ServiceError) { if let loglog::ServiceError::TooLarge { length: field, .. }
    = &mut it { let _: *mut usize = &raw mut *field; } }

// loglog::ServiceError::TooLarge literal
fn _1296(mut it: loglog::ServiceError) { it = loglog::ServiceError::TooLarge { length: any() }; }

// loglog::ServiceError::Encode
fn _1297(mut it: loglog::ServiceError) { if let loglog::ServiceError::Encode { .. } = it {} }

// loglog::ServiceError::Encode.why
fn _1298(mut it: loglog::ServiceError) { if let loglog::ServiceError::Encode { why: field, .. } =
    &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::ServiceError::Encode literal
fn _1299(mut it: loglog::ServiceError) { it = loglog::ServiceError::Encode { why: any() }; }

// loglog::ServiceError::Decode
fn _1300(mut it: loglog::ServiceError) { if let loglog::ServiceError::Decode { .. } = it {} }

// loglog::ServiceError::Decode.at
fn _1301(mut it: loglog::ServiceError) { if let loglog::ServiceError::Decode { at: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ServiceError::Decode.why
fn _1302(mut it: loglog::ServiceError) { if let loglog::ServiceError::Decode { why: field, .. } =
    &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::ServiceError::Decode literal
fn _1303(mut it: loglog::ServiceError) { it = loglog::ServiceError::Decode { at: any(), why: any()
    }; }

// loglog::ServiceError::Apply
fn _1304(mut it: loglog::ServiceError) { if let loglog::ServiceError::Apply { .. } = it {} }

// loglog::ServiceError::Apply.at
fn _1305(mut it: loglog::ServiceError) { if let loglog::ServiceError::Apply { at: field, .. } = &mut
    it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ServiceError::Apply.why
fn _1306(mut it: loglog::ServiceError) { if let loglog::ServiceError::Apply { why: field, .. } =
    &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::ServiceError::Apply literal
fn _1307(mut it: loglog::ServiceError) { it = loglog::ServiceError::Apply { at: any(), why: any() };
    }

// loglog::ServiceError::Restore
fn _1308(mut it: loglog::ServiceError) { if let loglog::ServiceError::Restore { .. } = it {} }

// loglog::ServiceError::Restore.at
fn _1309(mut it: loglog::ServiceError) { if let loglog::ServiceError::Restore { at: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ServiceError::Restore.why
fn _1310(mut it: loglog::ServiceError) { if let loglog::ServiceError::Restore { why: field, .. } =
    &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::ServiceError::Restore literal
fn _1311(mut it: loglog::ServiceError) { it = loglog::ServiceError::Restore { at: any(), why: any()
    }; }

// loglog::ServiceError::Snapshot
fn _1312(mut it: loglog::ServiceError) { if let loglog::ServiceError::Snapshot { .. } = it {} }

// loglog::ServiceError::Snapshot.why
fn _1313(mut it: loglog::ServiceError) { if let loglog::ServiceError::Snapshot { why: field, .. } =
    &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::ServiceError::Snapshot literal
fn _1314(mut it: loglog::ServiceError) { it = loglog::ServiceError::Snapshot { why: any() }; }

// loglog::ServiceError::Deleted
fn _1315(mut it: loglog::ServiceError) { if let loglog::ServiceError::Deleted { .. } = it {} }

// loglog::ServiceError::Deleted literal
fn _1316(mut it: loglog::ServiceError) { it = loglog::ServiceError::Deleted; }

// loglog::ServiceError::OutputLost
fn _1317(mut it: loglog::ServiceError) { if let loglog::ServiceError::OutputLost { .. } = it {} }

// loglog::ServiceError::OutputLost literal
fn _1318(mut it: loglog::ServiceError) { it = loglog::ServiceError::OutputLost; }

// loglog::ServiceError::Closed
fn _1319(mut it: loglog::ServiceError) { if let loglog::ServiceError::Closed { .. } = it {} }

// loglog::ServiceError::Closed literal
fn _1320(mut it: loglog::ServiceError) { it = loglog::ServiceError::Closed; }

// loglog::ServiceError::is_retryable
const fn _1321<'it>(a0: &'it loglog::ServiceError) -> bool {
    <loglog::ServiceError>::is_retryable(a0) }

// loglog::ServiceError traits
fn _1322() where loglog::ServiceError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display +
    std::convert::From<loglog::Error> + std::convert::From<loglog::AppendError> {}

// loglog::ServiceOptions
fn _1323(it: loglog::ServiceOptions) -> loglog::ServiceOptions { it }

// loglog::service::ServiceOptions
fn _1324(it: loglog::service::ServiceOptions) -> loglog::ServiceOptions { it }

// loglog_client::ServiceOptions
fn _1325(it: loglog_client::ServiceOptions) -> loglog::ServiceOptions { it }

// loglog_client::service::ServiceOptions
fn _1326(it: loglog_client::service::ServiceOptions) -> loglog::ServiceOptions { it }

// loglog::ServiceOptions::trim
const fn _1327(a0: loglog::ServiceOptions, a1: bool) -> loglog::ServiceOptions {
    <loglog::ServiceOptions>::trim(a0, a1) }

// loglog::ServiceOptions::snapshot_every
const fn _1328(a0: loglog::ServiceOptions, a1: loglog::Length) -> loglog::ServiceOptions {
    <loglog::ServiceOptions>::snapshot_every(a0, a1) }

// loglog::ServiceOptions::timeout
const fn _1329(a0: loglog::ServiceOptions, a1: std::option::Option<std::time::Duration>) ->
    loglog::ServiceOptions { <loglog::ServiceOptions>::timeout(a0, a1) }

// loglog::ServiceOptions traits
fn _1330() where loglog::ServiceOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin
    + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::Snapshot supertraits
fn _1331<User: loglog::Snapshot>() { fn needs<User: loglog::Snapshot>() where User:
    std::marker::Sized {} needs::<User>() }

// loglog::Snapshot::snapshot
fn _1332<'it, User: loglog::Snapshot>(a0: &'it User, a1: &mut dyn std::io::Write) ->
    std::io::Result<()> { <User as loglog::Snapshot>::snapshot(a0, a1) }

// loglog::Snapshot::restore
fn _1333<User: loglog::Snapshot>(a0: &mut dyn std::io::Read) -> std::io::Result<User> { <User as
    loglog::Snapshot>::restore(a0) }

// loglog::Snapshot implemented
impl<Any> loglog::Snapshot for Mine<10, (Any,)> where Self: std::marker::Sized { fn snapshot(self:
    &Self, _: &mut dyn std::io::Write) -> std::io::Result<()> { loop {} } fn restore(_: &mut dyn
    std::io::Read) -> std::io::Result<Self> { loop {} } }

// loglog::service::Snapshot supertraits
fn _1335<User: loglog::service::Snapshot>() { fn needs<User: loglog::service::Snapshot>() where
    User: std::marker::Sized {} needs::<User>() }

// loglog::service::Snapshot::snapshot
fn _1336<'it, User: loglog::service::Snapshot>(a0: &'it User, a1: &mut dyn std::io::Write) ->
    std::io::Result<()> { <User as loglog::service::Snapshot>::snapshot(a0, a1) }

// loglog::service::Snapshot::restore
fn _1337<User: loglog::service::Snapshot>(a0: &mut dyn std::io::Read) -> std::io::Result<User> {
    <User as loglog::service::Snapshot>::restore(a0) }

// loglog::service::Snapshot implemented
impl<Any> loglog::service::Snapshot for Mine<11, (Any,)> where Self: std::marker::Sized { fn
    snapshot(self: &Self, _: &mut dyn std::io::Write) -> std::io::Result<()> { loop {} } fn
    restore(_: &mut dyn std::io::Read) -> std::io::Result<Self> { loop {} } }

// loglog_client::Snapshot supertraits
fn _1339<User: loglog_client::Snapshot>() { fn needs<User: loglog_client::Snapshot>() where User:
    std::marker::Sized {} needs::<User>() }

// loglog_client::Snapshot::snapshot
fn _1340<'it, User: loglog_client::Snapshot>(a0: &'it User, a1: &mut dyn std::io::Write) ->
    std::io::Result<()> { <User as loglog_client::Snapshot>::snapshot(a0, a1) }

// loglog_client::Snapshot::restore
fn _1341<User: loglog_client::Snapshot>(a0: &mut dyn std::io::Read) -> std::io::Result<User> { <User
    as loglog_client::Snapshot>::restore(a0) }

// loglog_client::Snapshot implemented
impl<Any> loglog_client::Snapshot for Mine<12, (Any,)> where Self: std::marker::Sized { fn
    snapshot(self: &Self, _: &mut dyn std::io::Write) -> std::io::Result<()> { loop {} } fn
    restore(_: &mut dyn std::io::Read) -> std::io::Result<Self> { loop {} } }

// loglog_client::service::Snapshot supertraits
fn _1343<User: loglog_client::service::Snapshot>() { fn needs<User:
    loglog_client::service::Snapshot>() where User: std::marker::Sized {} needs::<User>() }

// loglog_client::service::Snapshot::snapshot
fn _1344<'it, User: loglog_client::service::Snapshot>(a0: &'it User, a1: &mut dyn std::io::Write) ->
    std::io::Result<()> { <User as loglog_client::service::Snapshot>::snapshot(a0, a1) }

// loglog_client::service::Snapshot::restore
fn _1345<User: loglog_client::service::Snapshot>(a0: &mut dyn std::io::Read) ->
    std::io::Result<User> { <User as loglog_client::service::Snapshot>::restore(a0) }

// loglog_client::service::Snapshot implemented
impl<Any> loglog_client::service::Snapshot for Mine<13, (Any,)> where Self: std::marker::Sized { fn
    snapshot(self: &Self, _: &mut dyn std::io::Write) -> std::io::Result<()> { loop {} } fn
    restore(_: &mut dyn std::io::Read) -> std::io::Result<Self> { loop {} } }

// loglog::SnapshotError
fn _1347(it: loglog::SnapshotError) -> loglog::SnapshotError { it }

// loglog::state_machine::SnapshotError
fn _1348(it: loglog::state_machine::SnapshotError) -> loglog::SnapshotError { it }

// loglog_client::SnapshotError
fn _1349(it: loglog_client::SnapshotError) -> loglog::SnapshotError { it }

// loglog_client::state_machine::SnapshotError
fn _1350(it: loglog_client::state_machine::SnapshotError) -> loglog::SnapshotError { it }

// loglog::SnapshotError::Io
fn _1351(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Io { .. } = it {} }

// loglog::SnapshotError::Io.what
fn _1352(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Io { what: field, .. } =
    &mut it { let _: *mut &'static str = &raw mut *field; } }

// loglog::SnapshotError::Io.path
fn _1353(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Io { path: field, .. } =
    &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::SnapshotError::Io.source
fn _1354(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Io { source: field, .. } =
    &mut it { let _: *mut std::io::Error = &raw mut *field; } }

// loglog::SnapshotError::Io literal
fn _1355(mut it: loglog::SnapshotError) { it = loglog::SnapshotError::Io { what: any(), path: any(),
    source: any() }; }

// loglog::SnapshotError::Write
fn _1356(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Write { .. } = it {} }

// loglog::SnapshotError::Write.path
fn _1357(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Write { path: field, .. } =
    &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::SnapshotError::Write.source
fn _1358(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Write { source: field, .. }
    = &mut it { let _: *mut std::io::Error = &raw mut *field; } }

// loglog::SnapshotError::Write literal
fn _1359(mut it: loglog::SnapshotError) { it = loglog::SnapshotError::Write { path: any(), source:
    any() }; }

// loglog::SnapshotError::InUse
fn _1360(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::InUse { .. } = it {} }

// loglog::SnapshotError::InUse.path
fn _1361(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::InUse { path: field, .. } =
    &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::SnapshotError::InUse literal
fn _1362(mut it: loglog::SnapshotError) { it = loglog::SnapshotError::InUse { path: any() }; }

// loglog::SnapshotError::Damaged
fn _1363(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Damaged { .. } = it {} }

// loglog::SnapshotError::Damaged.path
fn _1364(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Damaged { path: field, .. }
    = &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::SnapshotError::Damaged.what
fn _1365(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Damaged { what: field, .. }
    = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::SnapshotError::Damaged literal
fn _1366(mut it: loglog::SnapshotError) { it = loglog::SnapshotError::Damaged { path: any(), what:
    any() }; }

// loglog::SnapshotError::Version
fn _1367(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Version { .. } = it {} }

// loglog::SnapshotError::Version.path
fn _1368(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Version { path: field, .. }
    = &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::SnapshotError::Version.found
fn _1369(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Version { found: field, .. }
    = &mut it { let _: *mut u16 = &raw mut *field; } }

// loglog::SnapshotError::Version literal
fn _1370(mut it: loglog::SnapshotError) { it = loglog::SnapshotError::Version { path: any(), found:
    any() }; }

// loglog::SnapshotError::Restore
fn _1371(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Restore { .. } = it {} }

// loglog::SnapshotError::Restore.path
fn _1372(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Restore { path: field, .. }
    = &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::SnapshotError::Restore.source
fn _1373(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Restore { source: field, ..
    } = &mut it { let _: *mut std::io::Error = &raw mut *field; } }

// loglog::SnapshotError::Restore literal
fn _1374(mut it: loglog::SnapshotError) { it = loglog::SnapshotError::Restore { path: any(), source:
    any() }; }

// loglog::SnapshotError traits
fn _1375() where loglog::SnapshotError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::fmt::Debug + std::error::Error + std::fmt::Display {}

// loglog::ReplicaError: std::convert::From<loglog::SnapshotError>
fn _1376() where loglog::ReplicaError: std::convert::From<loglog::SnapshotError> {}

// loglog::Splitter
fn _1377(it: loglog::Splitter) -> loglog::Splitter { it }

// loglog_client::Splitter
fn _1378(it: loglog_client::Splitter) -> loglog::Splitter { it }

// loglog::Splitter::new
fn _1379(a0: loglog::Offset, a1: bool) -> loglog::Splitter { <loglog::Splitter>::new(a0, a1) }

// loglog::Splitter::at
const fn _1380<'it>(a0: &'it loglog::Splitter) -> loglog::Offset { <loglog::Splitter>::at(a0) }

// loglog::Splitter::wanted
fn _1381<'it>(a0: &'it loglog::Splitter) -> loglog::Offset { <loglog::Splitter>::wanted(a0) }

// loglog::Splitter::feed
fn _1382<'it>(a0: &'it mut loglog::Splitter, a1: bytes::Bytes, a2: &mut
    std::collections::VecDeque<loglog::Entry>) -> std::result::Result<(), loglog::EntryError> {
    <loglog::Splitter>::feed(a0, a1, a2) }

// loglog::Splitter traits
fn _1383() where loglog::Splitter: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::fmt::Debug {}

// dyn loglog::StateMachine
fn _1384(_: &dyn loglog::StateMachine) {}

// loglog::StateMachine::apply
fn _1385<'it, User: loglog::StateMachine>(a0: &'it mut User, a1: &loglog::Entry) ->
    std::result::Result<(), loglog::ApplyError> { <User as loglog::StateMachine>::apply(a0, a1) }

// loglog::StateMachine::snapshot
fn _1386<'it, User: loglog::StateMachine>(a0: &'it User, a1: &mut dyn std::io::Write) ->
    std::io::Result<()> { <User as loglog::StateMachine>::snapshot(a0, a1) }

// loglog::StateMachine::restore
fn _1387<'it, User: loglog::StateMachine>(a0: &'it mut User, a1: &mut dyn std::io::Read) ->
    std::io::Result<()> { <User as loglog::StateMachine>::restore(a0, a1) }

// loglog::StateMachine implemented
impl<Any> loglog::StateMachine for Mine<14, (Any,)> { fn apply(self: &mut Self, _: &loglog::Entry)
    -> std::result::Result<(), loglog::ApplyError> { loop {} } fn snapshot(self: &Self, _: &mut dyn
    std::io::Write) -> std::io::Result<()> { loop {} } fn restore(self: &mut Self, _: &mut dyn
    std::io::Read) -> std::io::Result<()> { loop {} } }

// dyn loglog::state_machine::StateMachine
fn _1389(_: &dyn loglog::state_machine::StateMachine) {}

// loglog::state_machine::StateMachine::apply
fn _1390<'it, User: loglog::state_machine::StateMachine>(a0: &'it mut User, a1: &loglog::Entry) ->
    std::result::Result<(), loglog::ApplyError> { <User as
    loglog::state_machine::StateMachine>::apply(a0, a1) }

// loglog::state_machine::StateMachine::snapshot
fn _1391<'it, User: loglog::state_machine::StateMachine>(a0: &'it User, a1: &mut dyn std::io::Write)
    -> std::io::Result<()> { <User as loglog::state_machine::StateMachine>::snapshot(a0, a1) }

// loglog::state_machine::StateMachine::restore
fn _1392<'it, User: loglog::state_machine::StateMachine>(a0: &'it mut User, a1: &mut dyn
    std::io::Read) -> std::io::Result<()> { <User as
    loglog::state_machine::StateMachine>::restore(a0, a1) }

// loglog::state_machine::StateMachine implemented
impl<Any> loglog::state_machine::StateMachine for Mine<15, (Any,)> { fn apply(self: &mut Self, _:
    &loglog::Entry) -> std::result::Result<(), loglog::ApplyError> { loop {} } fn snapshot(self:
    &Self, _: &mut dyn std::io::Write) -> std::io::Result<()> { loop {} } fn restore(self: &mut
    Self, _: &mut dyn std::io::Read) -> std::io::Result<()> { loop {} } }

// dyn loglog_client::StateMachine
fn _1394(_: &dyn loglog_client::StateMachine) {}

// loglog_client::StateMachine::apply
fn _1395<'it, User: loglog_client::StateMachine>(a0: &'it mut User, a1: &loglog::Entry) ->
    std::result::Result<(), loglog::ApplyError> { <User as loglog_client::StateMachine>::apply(a0,
    a1) }

// loglog_client::StateMachine::snapshot
fn _1396<'it, User: loglog_client::StateMachine>(a0: &'it User, a1: &mut dyn std::io::Write) ->
    std::io::Result<()> { <User as loglog_client::StateMachine>::snapshot(a0, a1) }

// loglog_client::StateMachine::restore
fn _1397<'it, User: loglog_client::StateMachine>(a0: &'it mut User, a1: &mut dyn std::io::Read) ->
    std::io::Result<()> { <User as loglog_client::StateMachine>::restore(a0, a1) }

// loglog_client::StateMachine implemented
impl<Any> loglog_client::StateMachine for Mine<16, (Any,)> { fn apply(self: &mut Self, _:
    &loglog::Entry) -> std::result::Result<(), loglog::ApplyError> { loop {} } fn snapshot(self:
    &Self, _: &mut dyn std::io::Write) -> std::io::Result<()> { loop {} } fn restore(self: &mut
    Self, _: &mut dyn std::io::Read) -> std::io::Result<()> { loop {} } }

// dyn loglog_client::state_machine::StateMachine
fn _1399(_: &dyn loglog_client::state_machine::StateMachine) {}

// loglog_client::state_machine::StateMachine::apply
fn _1400<'it, User: loglog_client::state_machine::StateMachine>(a0: &'it mut User, a1:
    &loglog::Entry) -> std::result::Result<(), loglog::ApplyError> { <User as
    loglog_client::state_machine::StateMachine>::apply(a0, a1) }

// loglog_client::state_machine::StateMachine::snapshot
fn _1401<'it, User: loglog_client::state_machine::StateMachine>(a0: &'it User, a1: &mut dyn
    std::io::Write) -> std::io::Result<()> { <User as
    loglog_client::state_machine::StateMachine>::snapshot(a0, a1) }

// loglog_client::state_machine::StateMachine::restore
fn _1402<'it, User: loglog_client::state_machine::StateMachine>(a0: &'it mut User, a1: &mut dyn
    std::io::Read) -> std::io::Result<()> { <User as
    loglog_client::state_machine::StateMachine>::restore(a0, a1) }

// loglog_client::state_machine::StateMachine implemented
impl<Any> loglog_client::state_machine::StateMachine for Mine<17, (Any,)> { fn apply(self: &mut
    Self, _: &loglog::Entry) -> std::result::Result<(), loglog::ApplyError> { loop {} } fn
    snapshot(self: &Self, _: &mut dyn std::io::Write) -> std::io::Result<()> { loop {} } fn
    restore(self: &mut Self, _: &mut dyn std::io::Read) -> std::io::Result<()> { loop {} } }

// loglog::Status
fn _1404(it: loglog::Status) -> loglog::Status { it }

// loglog_client::Status
fn _1405(it: loglog_client::Status) -> loglog::Status { it }

// loglog::Status.version
fn _1406(mut it: loglog::Status) { let _: *mut std::string::String = &raw mut it.version; }

// loglog::Status.level
fn _1407(mut it: loglog::Status) { let _: *mut u32 = &raw mut it.level; }

// loglog::Status.level_newest
fn _1408(mut it: loglog::Status) { let _: *mut u32 = &raw mut it.level_newest; }

// loglog::Status.cluster
fn _1409(mut it: loglog::Status) { let _: *mut std::string::String = &raw mut it.cluster; }

// loglog::Status.node
fn _1410(mut it: loglog::Status) { let _: *mut u32 = &raw mut it.node; }

// loglog::Status.incarnation
fn _1411(mut it: loglog::Status) { let _: *mut std::string::String = &raw mut it.incarnation; }

// loglog::Status.role
fn _1412(mut it: loglog::Status) { let _: *mut std::string::String = &raw mut it.role; }

// loglog::Status.term
fn _1413(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.term; }

// loglog::Status.leader
fn _1414(mut it: loglog::Status) { let _: *mut std::option::Option<u32> = &raw mut it.leader; }

// loglog::Status.start
fn _1415(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.start; }

// loglog::Status.committed
fn _1416(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.committed; }

// loglog::Status.durable
fn _1417(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.durable; }

// loglog::Status.segments
fn _1418(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.segments; }

// loglog::Status.upload_bytes
fn _1419(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.upload_bytes; }

// loglog::Status.connections
fn _1420(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.connections; }

// loglog::Status.waiting_reads
fn _1421(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.waiting_reads; }

// loglog::Status.peer_payload_bytes
fn _1422(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.peer_payload_bytes; }

// loglog::Status.fetched_bytes
fn _1423(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.fetched_bytes; }

// loglog::Status.fetches
fn _1424(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.fetches; }

// loglog::Status.disk_free
fn _1425(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.disk_free; }

// loglog::Status.disk_full
fn _1426(mut it: loglog::Status) { let _: *mut bool = &raw mut it.disk_full; }

// loglog::Status.trouble
fn _1427(mut it: loglog::Status) { let _: *mut std::option::Option<std::string::String> = &raw mut
    it.trouble; }

// loglog::Status.severity
fn _1428(mut it: loglog::Status) { let _: *mut std::option::Option<_> = &raw mut it.severity; }

// loglog::Status.hold
fn _1429(mut it: loglog::Status) { let _: *mut std::option::Option<_> = &raw mut it.hold; }

// loglog::Status.uptime_s
fn _1430(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.uptime_s; }

// loglog::Status.data_dir
fn _1431(mut it: loglog::Status) { let _: *mut std::string::String = &raw mut it.data_dir; }

// loglog::Status.admin_address
fn _1432(mut it: loglog::Status) { let _: *mut std::option::Option<std::string::String> = &raw mut
    it.admin_address; }

// loglog::Status.generation
fn _1433(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.generation; }

// loglog::Status.torn_bytes
fn _1434(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.torn_bytes; }

// loglog::Status.restarts
fn _1435(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.restarts; }

// loglog::Status.actors
fn _1436(mut it: loglog::Status) { let _: *mut std::vec::Vec<loglog::ActorStatus> = &raw mut
    it.actors; }

// loglog::Status literal
fn _1437(mut it: loglog::Status) { it = loglog::Status { version: any(), level: any(), level_newest:
    any(), cluster: any(), node: any(), incarnation: any(), role: any(), term: any(), leader: any(),
    start: any(), committed: any(), durable: any(), segments: any(), upload_bytes: any(),
    connections: any(), waiting_reads: any(), peer_payload_bytes: any(), fetched_bytes: any(),
    fetches: any(), disk_free: any(), disk_full: any(), trouble: any(), severity: any(), hold:
    any(), uptime_s: any(), data_dir: any(), admin_address: any(), generation: any(), torn_bytes:
    any(), restarts: any(), actors: any() }; }

// loglog::Status traits
fn _1438() where loglog::Status: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::Status: serde::de::Deserialize<'de>
fn _1439<'any, 'de>() where loglog::Status: std::default::Default { fn needs<'any, 'de>() where
    loglog::Status: std::default::Default, loglog::Status: serde::de::Deserialize<'de> {} needs() }

// loglog::Status: std::default::Default
fn _1440() where loglog::Status: std::default::Default {}

// loglog::Term
fn _1441(it: loglog::Term) -> loglog::Term { it }

// loglog_client::Term
fn _1442(it: loglog_client::Term) -> loglog::Term { it }

// loglog::Term is an alias
fn _1443(mut it: loglog::Term) { let _: *mut loglog::TermTag = &raw mut it; }

// loglog::TermTag
fn _1444(it: loglog::TermTag) -> loglog::TermTag { it }

// loglog_client::TermTag
fn _1445(it: loglog_client::TermTag) -> loglog::TermTag { it }

// loglog::TermTag::ZERO
fn _1446() { let _: loglog::TermTag = const { <loglog::TermTag>::ZERO }; }

// loglog::TermTag::new
const fn _1447(a0: u32) -> loglog::TermTag { <loglog::TermTag>::new(a0) }

// loglog::TermTag::get
const fn _1448(a0: loglog::TermTag) -> u32 { <loglog::TermTag>::get(a0) }

// loglog::TermTag traits
fn _1449() where loglog::TermTag: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq +
    std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + serde::ser::Serialize {}

// loglog::TermTag: serde::de::Deserialize<'de>
fn _1450<'any, 'de>() { fn needs<'any, 'de>() where loglog::TermTag: serde::de::Deserialize<'de> {}
    needs() }

// loglog::TermTag traits
fn _1451() where loglog::TermTag: std::fmt::Display + std::convert::From<u32> +
    std::str::FromStr<Err = std::num::ParseIntError> {}

// loglog::Ticket
fn _1452(it: loglog::Ticket) -> loglog::Ticket { it }

// loglog_client::Ticket
fn _1453(it: loglog_client::Ticket) -> loglog::Ticket { it }

// loglog::Ticket traits
fn _1454() where loglog::Ticket: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::fmt::Debug + std::future::Future<Output = std::result::Result<loglog::Appended,
    loglog::AppendError>> {}

// loglog::Welcome
fn _1455(it: loglog::Welcome) -> loglog::Welcome { it }

// loglog_client::Welcome
fn _1456(it: loglog_client::Welcome) -> loglog::Welcome { it }

// loglog::Welcome.version
fn _1457(mut it: loglog::Welcome) { let _: *mut u32 = &raw mut it.version; }

// loglog::Welcome.cluster
fn _1458(mut it: loglog::Welcome) { let _: *mut loglog::ClusterId = &raw mut it.cluster; }

// loglog::Welcome.node
fn _1459(mut it: loglog::Welcome) { let _: *mut loglog::NodeId = &raw mut it.node; }

// loglog::Welcome.leader
fn _1460(mut it: loglog::Welcome) { let _: *mut std::option::Option<loglog::NodeId> = &raw mut
    it.leader; }

// loglog::Welcome.members
fn _1461(mut it: loglog::Welcome) { let _: *mut std::vec::Vec<_> = &raw mut it.members; }

// loglog::Welcome.limits
fn _1462(mut it: loglog::Welcome) { let _: *mut _ = &raw mut it.limits; }

// loglog::Welcome.start
fn _1463(mut it: loglog::Welcome) { let _: *mut loglog::Offset = &raw mut it.start; }

// loglog::Welcome.end
fn _1464(mut it: loglog::Welcome) { let _: *mut loglog::Offset = &raw mut it.end; }

// loglog::Welcome.name
fn _1465(mut it: loglog::Welcome) { let _: *mut std::option::Option<std::string::String> = &raw mut
    it.name; }

// loglog::Welcome.may
fn _1466(mut it: loglog::Welcome) { let _: *mut
    std::option::Option<std::vec::Vec<std::string::String>> = &raw mut it.may; }

// loglog::Welcome.writer_prefix
fn _1467(mut it: loglog::Welcome) { let _: *mut std::option::Option<u16> = &raw mut
    it.writer_prefix; }

// loglog::Welcome.refuses_uploads
fn _1468(mut it: loglog::Welcome) { let _: *mut bool = &raw mut it.refuses_uploads; }

// loglog::Welcome literal
fn _1469(mut it: loglog::Welcome) { it = loglog::Welcome { version: any(), cluster: any(), node:
    any(), leader: any(), members: any(), limits: any(), start: any(), end: any(), name: any(), may:
    any(), writer_prefix: any(), refuses_uploads: any() }; }

// loglog::Welcome traits
fn _1470() where loglog::Welcome: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::Welcome: serde::de::Deserialize<'de>
fn _1471<'any, 'de>() { fn needs<'any, 'de>() where loglog::Welcome: serde::de::Deserialize<'de> {}
    needs() }

// loglog::WriterId
fn _1472(it: loglog::WriterId) -> loglog::WriterId { it }

// loglog_client::WriterId
fn _1473(it: loglog_client::WriterId) -> loglog::WriterId { it }

// loglog::WriterId::new
const fn _1474(a0: u64) -> loglog::WriterId { <loglog::WriterId>::new(a0) }

// loglog::WriterId::get
const fn _1475(a0: loglog::WriterId) -> u64 { <loglog::WriterId>::get(a0) }

// loglog::WriterId::NONE
fn _1476() { let _: loglog::WriterId = const { <loglog::WriterId>::NONE }; }

// loglog::WriterId::with_prefix
fn _1477(a0: loglog::WriterId, a1: std::option::Option<u16>) -> loglog::WriterId {
    <loglog::WriterId>::with_prefix(a0, a1) }

// loglog::WriterId::prefix
const fn _1478(a0: loglog::WriterId) -> u16 { <loglog::WriterId>::prefix(a0) }

// loglog::WriterId::has_prefix
fn _1479(a0: loglog::WriterId, a1: std::option::Option<u16>) -> bool {
    <loglog::WriterId>::has_prefix(a0, a1) }

// loglog::WriterId traits
fn _1480() where loglog::WriterId: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord +
    std::hash::Hash + serde::ser::Serialize {}

// loglog::WriterId: serde::de::Deserialize<'de>
fn _1481<'any, 'de>() { fn needs<'any, 'de>() where loglog::WriterId: serde::de::Deserialize<'de> {}
    needs() }

// loglog::WriterId: std::fmt::Display
fn _1482() where loglog::WriterId: std::fmt::Display {}

// loglog::block_on
fn _1483<F: std::future::Future>(a0: F) -> F::Output { loglog::block_on::<F>(a0) }

// loglog_client::block_on
fn _1484<F: std::future::Future>(a0: F) -> F::Output { loglog_client::block_on::<F>(a0) }

// loglog::checkpoint
use loglog::checkpoint as _;

// loglog_client::checkpoint
use loglog_client::checkpoint as _;

// loglog::checkpoint::Checkpoint
fn _1487(it: loglog::checkpoint::Checkpoint) -> loglog::checkpoint::Checkpoint { it }

// loglog_client::checkpoint::Checkpoint
fn _1488(it: loglog_client::checkpoint::Checkpoint) -> loglog::checkpoint::Checkpoint { it }

// loglog::checkpoint::Checkpoint.at
fn _1489(mut it: loglog::checkpoint::Checkpoint) { let _: *mut loglog::Offset = &raw mut it.at; }

// loglog::checkpoint::Checkpoint.first
fn _1490(mut it: loglog::checkpoint::Checkpoint) { let _: *mut loglog::Offset = &raw mut it.first; }

// loglog::checkpoint::Checkpoint literal
fn _1491(mut it: loglog::checkpoint::Checkpoint) { it = loglog::checkpoint::Checkpoint { at: any(),
    first: any() }; }

// loglog::checkpoint::Checkpoint traits
fn _1492() where loglog::checkpoint::Checkpoint: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::marker::Copy + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::checkpoint::HISTORY
fn _1493() { let _: u8 = const { loglog::checkpoint::HISTORY }; }

// loglog_client::checkpoint::HISTORY
fn _1494() { let _: u8 = const { loglog_client::checkpoint::HISTORY }; }

// loglog::checkpoint::KAFKA
fn _1495() { let _: &str = const { loglog::checkpoint::KAFKA }; }

// loglog_client::checkpoint::KAFKA
fn _1496() { let _: &str = const { loglog_client::checkpoint::KAFKA }; }

// loglog::checkpoint::Named
fn _1497<'a>(it: loglog::checkpoint::Named<'a>) -> loglog::checkpoint::Named<'a> { it }

// loglog_client::checkpoint::Named
fn _1498<'a>(it: loglog_client::checkpoint::Named<'a>) -> loglog::checkpoint::Named<'a> { it }

// loglog::checkpoint::Named.service
fn _1499<'a>(mut it: loglog::checkpoint::Named<'a>) { let _: *mut &'a str = &raw mut it.service; }

// loglog::checkpoint::Named.kind
fn _1500<'a>(mut it: loglog::checkpoint::Named<'a>) { let _: *mut u8 = &raw mut it.kind; }

// loglog::checkpoint::Named.body
fn _1501<'a>(mut it: loglog::checkpoint::Named<'a>) { let _: *mut bytes::Bytes = &raw mut it.body; }

// loglog::checkpoint::Named literal
fn _1502<'a>(mut it: loglog::checkpoint::Named<'a>) { it = loglog::checkpoint::Named { service:
    any(), kind: any(), body: any() }; }

// loglog::checkpoint::Named::of
fn _1503<'a>(a0: &'a loglog::Entry) -> std::option::Option<loglog::checkpoint::Named<'a>> {
    <loglog::checkpoint::Named<'a>>::of(a0) }

// loglog::checkpoint::Named::header
fn _1504<'a>(a0: &str, a1: u8) -> std::vec::Vec<u8> { <loglog::checkpoint::Named<'a>>::header(a0,
    a1) }

// loglog::checkpoint::Named<'a>: std::marker::Send
fn _1505<'any, 'a>() { fn needs<'any, 'a>() where loglog::checkpoint::Named<'a>: std::marker::Send
    {} needs() }

// loglog::checkpoint::Named<'a>: std::marker::Sync
fn _1506<'any, 'a>() { fn needs<'any, 'a>() where loglog::checkpoint::Named<'a>: std::marker::Sync
    {} needs() }

// loglog::checkpoint::Named<'a>: std::marker::Unpin
fn _1507<'any, 'a>() { fn needs<'any, 'a>() where loglog::checkpoint::Named<'a>: std::marker::Unpin
    {} needs() }

// loglog::checkpoint::Named<'a>: std::panic::UnwindSafe
fn _1508<'any, 'a>() { fn needs<'any, 'a>() where loglog::checkpoint::Named<'a>:
    std::panic::UnwindSafe {} needs() }

// loglog::checkpoint::Named<'a>: std::panic::RefUnwindSafe
fn _1509<'any, 'a>() { fn needs<'any, 'a>() where loglog::checkpoint::Named<'a>:
    std::panic::RefUnwindSafe {} needs() }

// loglog::checkpoint::Named<'a>: std::clone::Clone
fn _1510<'any, 'a>() { fn needs<'any, 'a>() where loglog::checkpoint::Named<'a>: std::clone::Clone
    {} needs() }

// loglog::checkpoint::Named<'a>: std::fmt::Debug
fn _1511<'any, 'a>() { fn needs<'any, 'a>() where loglog::checkpoint::Named<'a>: std::fmt::Debug {}
    needs() }

// loglog::checkpoint::Named<'a>: std::cmp::PartialEq
fn _1512<'any, 'a>() { fn needs<'any, 'a>() where loglog::checkpoint::Named<'a>: std::cmp::PartialEq
    {} needs() }

// loglog::checkpoint::Named<'a>: std::cmp::Eq
fn _1513<'any, 'a>() { fn needs<'any, 'a>() where loglog::checkpoint::Named<'a>: std::cmp::Eq {}
    needs() }

// loglog::checkpoint::Owners
fn _1514(it: loglog::checkpoint::Owners) -> loglog::checkpoint::Owners { it }

// loglog_client::checkpoint::Owners
fn _1515(it: loglog_client::checkpoint::Owners) -> loglog::checkpoint::Owners { it }

// loglog::checkpoint::Owners::since
const fn _1516(a0: loglog::Offset) -> loglog::checkpoint::Owners {
    <loglog::checkpoint::Owners>::since(a0) }

// loglog::checkpoint::Owners::note
fn _1517<'it>(a0: &'it mut loglog::checkpoint::Owners, a1: &loglog::Entry, a2: &str) {
    <loglog::checkpoint::Owners>::note(a0, a1, a2) }

// loglog::checkpoint::Owners traits
fn _1518() where loglog::checkpoint::Owners: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::default::Default {}

// loglog::checkpoint::PIECE
fn _1519() { let _: u8 = const { loglog::checkpoint::PIECE }; }

// loglog_client::checkpoint::PIECE
fn _1520() { let _: u8 = const { loglog_client::checkpoint::PIECE }; }

// loglog::checkpoint::Piece
fn _1521(it: loglog::checkpoint::Piece) -> loglog::checkpoint::Piece { it }

// loglog_client::checkpoint::Piece
fn _1522(it: loglog_client::checkpoint::Piece) -> loglog::checkpoint::Piece { it }

// loglog::checkpoint::Piece.of
fn _1523(mut it: loglog::checkpoint::Piece) { let _: *mut loglog::checkpoint::Checkpoint = &raw mut
    it.of; }

// loglog::checkpoint::Piece.position
fn _1524(mut it: loglog::checkpoint::Piece) { let _: *mut u64 = &raw mut it.position; }

// loglog::checkpoint::Piece.is_last
fn _1525(mut it: loglog::checkpoint::Piece) { let _: *mut bool = &raw mut it.is_last; }

// loglog::checkpoint::Piece.data
fn _1526(mut it: loglog::checkpoint::Piece) { let _: *mut bytes::Bytes = &raw mut it.data; }

// loglog::checkpoint::Piece literal
fn _1527(mut it: loglog::checkpoint::Piece) { it = loglog::checkpoint::Piece { of: any(), position:
    any(), is_last: any(), data: any() }; }

// loglog::checkpoint::Piece::of
fn _1528(a0: &loglog::Entry, a1: &str) -> std::option::Option<loglog::checkpoint::Piece> {
    <loglog::checkpoint::Piece>::of(a0, a1) }

// loglog::checkpoint::Piece traits
fn _1529() where loglog::checkpoint::Piece: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::checkpoint::ReadError
fn _1530(it: loglog::checkpoint::ReadError) -> loglog::checkpoint::ReadError { it }

// loglog_client::checkpoint::ReadError
fn _1531(it: loglog_client::checkpoint::ReadError) -> loglog::checkpoint::ReadError { it }

// loglog::checkpoint::ReadError::NotWhole
fn _1532(mut it: loglog::checkpoint::ReadError) { if let loglog::checkpoint::ReadError::NotWhole {
    .. } = it {} }

// loglog::checkpoint::ReadError::NotWhole.0
fn _1533(mut it: loglog::checkpoint::ReadError) { if let loglog::checkpoint::ReadError::NotWhole {
    0: field, .. } = &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::checkpoint::ReadError::NotWhole literal
fn _1534(mut it: loglog::checkpoint::ReadError) { it =
    loglog::checkpoint::ReadError::NotWhole(any()); }

// loglog::checkpoint::ReadError::Log
fn _1535(mut it: loglog::checkpoint::ReadError) { if let loglog::checkpoint::ReadError::Log { .. } =
    it {} }

// loglog::checkpoint::ReadError::Log.0
fn _1536(mut it: loglog::checkpoint::ReadError) { if let loglog::checkpoint::ReadError::Log { 0:
    field, .. } = &mut it { let _: *mut loglog::Error = &raw mut *field; } }

// loglog::checkpoint::ReadError::Log literal
fn _1537(mut it: loglog::checkpoint::ReadError) { it = loglog::checkpoint::ReadError::Log(any()); }

// loglog::checkpoint::ReadError exhaustive match
fn _1538(mut it: loglog::checkpoint::ReadError) { match it { loglog::checkpoint::ReadError::NotWhole
    { .. } => {} loglog::checkpoint::ReadError::Log { .. } => {} } }

// loglog::checkpoint::ReadError traits
fn _1539() where loglog::checkpoint::ReadError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::fmt::Debug +
    std::error::Error + std::fmt::Display + std::convert::From<loglog::Error> {}

// loglog::checkpoint::Reader
fn _1540(it: loglog::checkpoint::Reader) -> loglog::checkpoint::Reader { it }

// loglog_client::checkpoint::Reader
fn _1541(it: loglog_client::checkpoint::Reader) -> loglog::checkpoint::Reader { it }

// loglog::checkpoint::Reader::new
fn _1542(a0: &loglog::Client, a1: &str, a2: loglog::checkpoint::Checkpoint) ->
    loglog::checkpoint::Reader { <loglog::checkpoint::Reader>::new(a0, a1, a2) }

// loglog::checkpoint::Reader::next
async fn _1543<'it>(a0: &'it mut loglog::checkpoint::Reader) ->
    std::result::Result<std::option::Option<bytes::Bytes>, loglog::checkpoint::ReadError> {
    <loglog::checkpoint::Reader>::next(a0).await }

// loglog::checkpoint::Reader::next returns Send
fn _1544<'it>(a0: &'it mut loglog::checkpoint::Reader) { fn needs(_: impl Send) {}
    needs(<loglog::checkpoint::Reader>::next(a0)) }

// loglog::checkpoint::Reader traits
fn _1545() where loglog::checkpoint::Reader: std::marker::Send + std::marker::Unpin +
    std::fmt::Debug {}

// loglog::checkpoint::STREAMS
fn _1546() { let _: &str = const { loglog::checkpoint::STREAMS }; }

// loglog_client::checkpoint::STREAMS
fn _1547() { let _: &str = const { loglog_client::checkpoint::STREAMS }; }

// loglog::checkpoint::Trimmer
fn _1548(it: loglog::checkpoint::Trimmer) -> loglog::checkpoint::Trimmer { it }

// loglog_client::checkpoint::Trimmer
fn _1549(it: loglog_client::checkpoint::Trimmer) -> loglog::checkpoint::Trimmer { it }

// loglog::checkpoint::Trimmer::target
fn _1550(a0: &loglog::Holds, a1: loglog::Length) -> loglog::Offset {
    <loglog::checkpoint::Trimmer>::target(a0, a1) }

// loglog::checkpoint::Trimmer::obstacle
fn _1551<'it>(a0: &'it loglog::checkpoint::Trimmer) -> std::option::Option<&'it str> {
    <loglog::checkpoint::Trimmer>::obstacle(a0) }

// loglog::checkpoint::Trimmer::step
async fn _1552<'it>(a0: &'it mut loglog::checkpoint::Trimmer, a1: &loglog::Client, a2: &str, a3:
    &loglog::Holds, a4: loglog::Offset, a5: &loglog::checkpoint::Owners) ->
    std::result::Result<bool, loglog::Error> { <loglog::checkpoint::Trimmer>::step(a0, a1, a2, a3,
    a4, a5).await }

// loglog::checkpoint::Trimmer::step returns Send
fn _1553<'it>(a0: &'it mut loglog::checkpoint::Trimmer, a1: &loglog::Client, a2: &str, a3:
    &loglog::Holds, a4: loglog::Offset, a5: &loglog::checkpoint::Owners) { fn needs(_: impl Send) {}
    needs(<loglog::checkpoint::Trimmer>::step(a0, a1, a2, a3, a4, a5)) }

// loglog::checkpoint::Trimmer traits
fn _1554() where loglog::checkpoint::Trimmer: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::fmt::Debug +
    std::default::Default {}

// loglog::checkpoint::Writer
fn _1555(it: loglog::checkpoint::Writer) -> loglog::checkpoint::Writer { it }

// loglog_client::checkpoint::Writer
fn _1556(it: loglog_client::checkpoint::Writer) -> loglog::checkpoint::Writer { it }

// loglog::checkpoint::Writer::new
fn _1557(a0: &loglog::Client, a1: &str, a2: loglog::Offset) -> loglog::checkpoint::Writer {
    <loglog::checkpoint::Writer>::new(a0, a1, a2) }

// loglog::checkpoint::Writer::write
async fn _1558<'it>(a0: &'it mut loglog::checkpoint::Writer, a1: &[u8]) -> std::result::Result<(),
    loglog::AppendError> { <loglog::checkpoint::Writer>::write(a0, a1).await }

// loglog::checkpoint::Writer::write returns Send
fn _1559<'it>(a0: &'it mut loglog::checkpoint::Writer, a1: &[u8]) { fn needs(_: impl Send) {}
    needs(<loglog::checkpoint::Writer>::write(a0, a1)) }

// loglog::checkpoint::Writer::write returns Sync
fn _1560<'it>(a0: &'it mut loglog::checkpoint::Writer, a1: &[u8]) { fn needs(_: impl Sync) {}
    needs(<loglog::checkpoint::Writer>::write(a0, a1)) }

// loglog::checkpoint::Writer::finish
async fn _1561(a0: loglog::checkpoint::Writer) ->
    std::result::Result<loglog::checkpoint::Checkpoint, loglog::AppendError> {
    <loglog::checkpoint::Writer>::finish(a0).await }

// loglog::checkpoint::Writer::finish returns Send
fn _1562(a0: loglog::checkpoint::Writer) { fn needs(_: impl Send) {}
    needs(<loglog::checkpoint::Writer>::finish(a0)) }

// loglog::checkpoint::Writer::finish returns Sync
fn _1563(a0: loglog::checkpoint::Writer) { fn needs(_: impl Sync) {}
    needs(<loglog::checkpoint::Writer>::finish(a0)) }

// loglog::checkpoint::Writer traits
fn _1564() where loglog::checkpoint::Writer: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::fmt::Debug {}

// loglog::checkpoint::at
async fn _1565(a0: &loglog::Client, a1: &str, a2: loglog::Offset) ->
    std::result::Result<std::option::Option<loglog::checkpoint::Checkpoint>, loglog::Error> {
    loglog::checkpoint::at(a0, a1, a2).await }

// loglog::checkpoint::at returns Send
fn _1566(a0: &loglog::Client, a1: &str, a2: loglog::Offset) { fn needs(_: impl Send) {}
    needs(loglog::checkpoint::at(a0, a1, a2)) }

// loglog_client::checkpoint::at
async fn _1567(a0: &loglog::Client, a1: &str, a2: loglog::Offset) ->
    std::result::Result<std::option::Option<loglog::checkpoint::Checkpoint>, loglog::Error> {
    loglog_client::checkpoint::at(a0, a1, a2).await }

// loglog_client::checkpoint::at returns Send
fn _1568(a0: &loglog::Client, a1: &str, a2: loglog::Offset) { fn needs(_: impl Send) {}
    needs(loglog_client::checkpoint::at(a0, a1, a2)) }

// loglog::checkpoint::find
async fn _1569(a0: &loglog::Client, a1: &str) ->
    std::result::Result<std::option::Option<loglog::checkpoint::Checkpoint>, loglog::Error> {
    loglog::checkpoint::find(a0, a1).await }

// loglog::checkpoint::find returns Send
fn _1570(a0: &loglog::Client, a1: &str) { fn needs(_: impl Send) {}
    needs(loglog::checkpoint::find(a0, a1)) }

// loglog_client::checkpoint::find
async fn _1571(a0: &loglog::Client, a1: &str) ->
    std::result::Result<std::option::Option<loglog::checkpoint::Checkpoint>, loglog::Error> {
    loglog_client::checkpoint::find(a0, a1).await }

// loglog_client::checkpoint::find returns Send
fn _1572(a0: &loglog::Client, a1: &str) { fn needs(_: impl Send) {}
    needs(loglog_client::checkpoint::find(a0, a1)) }

// loglog::checkpoint::newest_in
async fn _1573(a0: &loglog::Client, a1: &str, a2: std::ops::Range<loglog::Offset>) ->
    std::result::Result<std::option::Option<loglog::checkpoint::Checkpoint>, loglog::Error> {
    loglog::checkpoint::newest_in(a0, a1, a2).await }

// loglog::checkpoint::newest_in returns Send
fn _1574(a0: &loglog::Client, a1: &str, a2: std::ops::Range<loglog::Offset>) { fn needs(_: impl
    Send) {} needs(loglog::checkpoint::newest_in(a0, a1, a2)) }

// loglog_client::checkpoint::newest_in
async fn _1575(a0: &loglog::Client, a1: &str, a2: std::ops::Range<loglog::Offset>) ->
    std::result::Result<std::option::Option<loglog::checkpoint::Checkpoint>, loglog::Error> {
    loglog_client::checkpoint::newest_in(a0, a1, a2).await }

// loglog_client::checkpoint::newest_in returns Send
fn _1576(a0: &loglog::Client, a1: &str, a2: std::ops::Range<loglog::Offset>) { fn needs(_: impl
    Send) {} needs(loglog_client::checkpoint::newest_in(a0, a1, a2)) }

// loglog::config
use loglog::config as _;

// loglog::config::ActorsConfig
fn _1578(it: loglog::config::ActorsConfig) -> loglog::config::ActorsConfig { it }

// loglog::config::ActorsConfig is an alias
fn _1579(mut it: loglog::config::ActorsConfig) { let _: *mut _ = &raw mut it; }

// loglog::config::AdvertiseConfig
fn _1580(it: loglog::config::AdvertiseConfig) -> loglog::config::AdvertiseConfig { it }

// loglog::config::AdvertiseConfig is an alias
fn _1581(mut it: loglog::config::AdvertiseConfig) { let _: *mut _ = &raw mut it; }

// loglog::config::ArchiveConfig
fn _1582(it: loglog::config::ArchiveConfig) -> loglog::config::ArchiveConfig { it }

// loglog::config::ArchiveConfig.url
fn _1583(mut it: loglog::config::ArchiveConfig) { let _: *mut std::string::String = &raw mut it.url;
    }

// loglog::config::ArchiveConfig.every
fn _1584(mut it: loglog::config::ArchiveConfig) { let _: *mut std::time::Duration = &raw mut
    it.every; }

// loglog::config::ArchiveConfig.serve
fn _1585(mut it: loglog::config::ArchiveConfig) { let _: *mut bool = &raw mut it.serve; }

// loglog::config::ArchiveConfig traits
fn _1586() where loglog::config::ArchiveConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::config::ArchiveConfig: serde::de::Deserialize<'de>
fn _1587<'any, 'de>() where loglog::config::ArchiveConfig: std::default::Default { fn needs<'any,
    'de>() where loglog::config::ArchiveConfig: std::default::Default,
    loglog::config::ArchiveConfig: serde::de::Deserialize<'de> {} needs() }

// loglog::config::ArchiveConfig: std::default::Default
fn _1588() where loglog::config::ArchiveConfig: std::default::Default {}

// loglog::config::ClusterConfig
fn _1589(it: loglog::config::ClusterConfig) -> loglog::config::ClusterConfig { it }

// loglog::config::ClusterConfig is an alias
fn _1590(mut it: loglog::config::ClusterConfig) { let _: *mut _ = &raw mut it; }

// loglog::config::ConfigError
fn _1591(it: loglog::config::ConfigError) -> loglog::config::ConfigError { it }

// loglog::config::ConfigError::Read
fn _1592(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Read { .. } = it
    {} }

// loglog::config::ConfigError::Read.path
fn _1593(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Read { path:
    field, .. } = &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::config::ConfigError::Read.source
fn _1594(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Read { source:
    field, .. } = &mut it { let _: *mut std::io::Error = &raw mut *field; } }

// loglog::config::ConfigError::Read literal
fn _1595(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::Read { path:
    any(), source: any() }; }

// loglog::config::ConfigError::Syntax
fn _1596(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Syntax { .. } =
    it {} }

// loglog::config::ConfigError::Syntax.path
fn _1597(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Syntax { path:
    field, .. } = &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::config::ConfigError::Syntax.message
fn _1598(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Syntax {
    message: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::Syntax literal
fn _1599(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::Syntax { path:
    any(), message: any() }; }

// loglog::config::ConfigError::Environment
fn _1600(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Environment { ..
    } = it {} }

// loglog::config::ConfigError::Environment.message
fn _1601(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Environment {
    message: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::Environment literal
fn _1602(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::Environment {
    message: any() }; }

// loglog::config::ConfigError::Flag
fn _1603(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Flag { .. } = it
    {} }

// loglog::config::ConfigError::Flag.found
fn _1604(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Flag { found:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::Flag literal
fn _1605(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::Flag { found:
    any() }; }

// loglog::config::ConfigError::UnknownKey
fn _1606(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::UnknownKey { ..
    } = it {} }

// loglog::config::ConfigError::UnknownKey.key
fn _1607(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::UnknownKey {
    key: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::UnknownKey.layer
fn _1608(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::UnknownKey {
    layer: field, .. } = &mut it { let _: *mut loglog::config::Layer = &raw mut *field; } }

// loglog::config::ConfigError::UnknownKey.hint
fn _1609(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::UnknownKey {
    hint: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::UnknownKey literal
fn _1610(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::UnknownKey { key:
    any(), layer: any(), hint: any() }; }

// loglog::config::ConfigError::BadValue
fn _1611(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::BadValue { .. }
    = it {} }

// loglog::config::ConfigError::BadValue.key
fn _1612(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::BadValue { key:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::BadValue.value
fn _1613(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::BadValue {
    value: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::BadValue.layer
fn _1614(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::BadValue {
    layer: field, .. } = &mut it { let _: *mut loglog::config::Layer = &raw mut *field; } }

// loglog::config::ConfigError::BadValue.problem
fn _1615(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::BadValue {
    problem: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::BadValue literal
fn _1616(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::BadValue { key:
    any(), value: any(), layer: any(), problem: any() }; }

// loglog::config::ConfigError::Conflict
fn _1617(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Conflict { .. }
    = it {} }

// loglog::config::ConfigError::Conflict.key
fn _1618(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Conflict { key:
    field, .. } = &mut it { let _: *mut &'static str = &raw mut *field; } }

// loglog::config::ConfigError::Conflict.layer
fn _1619(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Conflict {
    layer: field, .. } = &mut it { let _: *mut loglog::config::Layer = &raw mut *field; } }

// loglog::config::ConfigError::Conflict.problem
fn _1620(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Conflict {
    problem: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::Conflict literal
fn _1621(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::Conflict { key:
    any(), layer: any(), problem: any() }; }

// loglog::config::ConfigError exhaustive match
fn _1622(mut it: loglog::config::ConfigError) { match it { loglog::config::ConfigError::Read { .. }
    => {} loglog::config::ConfigError::Syntax { .. } => {} loglog::config::ConfigError::Environment
    { .. } => {} loglog::config::ConfigError::Flag { .. } => {}
    loglog::config::ConfigError::UnknownKey { .. } => {} loglog::config::ConfigError::BadValue { ..
    } => {} loglog::config::ConfigError::Conflict { .. } => {} } }

// loglog::config::ConfigError traits
fn _1623() where loglog::config::ConfigError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::fmt::Debug + std::error::Error + std::fmt::Display {}

// loglog::node::StartError: std::convert::From<loglog::config::ConfigError>
fn _1624() where loglog::node::StartError: std::convert::From<loglog::config::ConfigError> {}

// loglog::config::ConnectionConfig
fn _1625(it: loglog::config::ConnectionConfig) -> loglog::config::ConnectionConfig { it }

// loglog::config::ConnectionConfig is an alias
fn _1626(mut it: loglog::config::ConnectionConfig) { let _: *mut _ = &raw mut it; }

// loglog::config::DaemonArgs
#[cfg(feature = "all-features")]
fn _1627(it: loglog::config::DaemonArgs) -> loglog::config::DaemonArgs { it }

// loglog::config::DaemonArgs.config
#[cfg(feature = "all-features")]
fn _1628(mut it: loglog::config::DaemonArgs) { let _: *mut std::option::Option<std::path::PathBuf> =
    &raw mut it.config; }

// loglog::config::DaemonArgs.set
#[cfg(feature = "all-features")]
fn _1629(mut it: loglog::config::DaemonArgs) { let _: *mut std::vec::Vec<std::string::String> = &raw
    mut it.set; }

// loglog::config::DaemonArgs.print_config
#[cfg(feature = "all-features")]
fn _1630(mut it: loglog::config::DaemonArgs) { let _: *mut bool = &raw mut it.print_config; }

// loglog::config::DaemonArgs literal
#[cfg(feature = "all-features")]
fn _1631(mut it: loglog::config::DaemonArgs) { it = loglog::config::DaemonArgs { config: any(), set:
    any(), print_config: any() }; }

// loglog::config::DaemonArgs::load
#[cfg(feature = "all-features")]
fn _1632<'it>(a0: &'it loglog::config::DaemonArgs) -> std::result::Result<loglog::config::Effective,
    loglog::config::ConfigError> { <loglog::config::DaemonArgs>::load(a0) }

// loglog::config::DaemonArgs traits
#[cfg(feature = "all-features")]
fn _1633() where loglog::config::DaemonArgs: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + clap::Parser +
    clap::CommandFactory + clap::FromArgMatches + clap::Args + std::clone::Clone + std::fmt::Debug
    {}

// loglog::config::DataConfig
fn _1634(it: loglog::config::DataConfig) -> loglog::config::DataConfig { it }

// loglog::config::DataConfig is an alias
fn _1635(mut it: loglog::config::DataConfig) { let _: *mut _ = &raw mut it; }

// loglog::config::DebugConfig
fn _1636(it: loglog::config::DebugConfig) -> loglog::config::DebugConfig { it }

// loglog::config::DebugConfig is an alias
fn _1637(mut it: loglog::config::DebugConfig) { let _: *mut _ = &raw mut it; }

// loglog::config::Effective
fn _1638(it: loglog::config::Effective) -> loglog::config::Effective { it }

// loglog::config::Effective.config
fn _1639(mut it: loglog::config::Effective) { let _: *mut loglog::config::NodeConfig = &raw mut
    it.config; }

// loglog::config::Effective.parts
fn _1640(mut it: loglog::config::Effective) { let _: *mut loglog::config::PartsConfig = &raw mut
    it.parts; }

// loglog::config::Effective::options
fn _1641<'it>(a0: &'it loglog::config::Effective, a1:
    std::option::Option<&loglog::logging::Logging>) {
    std::mem::forget::<_>(<loglog::config::Effective>::options(a0, a1)) }

// loglog::config::Effective::entries
fn _1642<'it>(a0: &'it loglog::config::Effective) -> impl std::iter::Iterator<Item =
    (std::string::String, std::string::String, &'it loglog::config::Layer)> {
    <loglog::config::Effective>::entries(a0) }

// loglog::config::Effective::entries returns Send
fn _1643<'it>(a0: &'it loglog::config::Effective) { fn needs(_: impl Send) {}
    needs(<loglog::config::Effective>::entries(a0)) }

// loglog::config::Effective::entries returns Sync
fn _1644<'it>(a0: &'it loglog::config::Effective) { fn needs(_: impl Sync) {}
    needs(<loglog::config::Effective>::entries(a0)) }

// loglog::config::Effective::entries returns Unpin
fn _1645<'it>(a0: &'it loglog::config::Effective) { fn needs(_: impl Unpin) {}
    needs(<loglog::config::Effective>::entries(a0)) }

// loglog::config::Effective::warnings
fn _1646<'it>(a0: &'it loglog::config::Effective) -> impl std::iter::Iterator<Item =
    std::string::String> { <loglog::config::Effective>::warnings(a0) }

// loglog::config::Effective::warnings returns Send
fn _1647<'it>(a0: &'it loglog::config::Effective) { fn needs(_: impl Send) {}
    needs(<loglog::config::Effective>::warnings(a0)) }

// loglog::config::Effective::warnings returns Sync
fn _1648<'it>(a0: &'it loglog::config::Effective) { fn needs(_: impl Sync) {}
    needs(<loglog::config::Effective>::warnings(a0)) }

// loglog::config::Effective::warnings returns Unpin
fn _1649<'it>(a0: &'it loglog::config::Effective) { fn needs(_: impl Unpin) {}
    needs(<loglog::config::Effective>::warnings(a0)) }

// loglog::config::Effective::summary
fn _1650<'it>(a0: &'it loglog::config::Effective) -> std::string::String {
    <loglog::config::Effective>::summary(a0) }

// loglog::config::Effective::to_toml
fn _1651<'it>(a0: &'it loglog::config::Effective) -> std::string::String {
    <loglog::config::Effective>::to_toml(a0) }

// loglog::config::Effective::values
fn _1652<'it>(a0: &'it loglog::config::Effective) -> std::vec::Vec<(std::string::String,
    std::string::String)> { <loglog::config::Effective>::values(a0) }

// loglog::config::Effective traits
fn _1653() where loglog::config::Effective: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::config::IdentityConfig
fn _1654(it: loglog::config::IdentityConfig) -> loglog::config::IdentityConfig { it }

// loglog::config::IdentityConfig is an alias
fn _1655(mut it: loglog::config::IdentityConfig) { let _: *mut _ = &raw mut it; }

// loglog::config::KafkaConfig
fn _1656(it: loglog::config::KafkaConfig) -> loglog::config::KafkaConfig { it }

// loglog::config::KafkaConfig.listen
fn _1657(mut it: loglog::config::KafkaConfig) { let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.listen; }

// loglog::config::KafkaConfig.advertise
fn _1658(mut it: loglog::config::KafkaConfig) { let _: *mut std::option::Option<std::string::String>
    = &raw mut it.advertise; }

// loglog::config::KafkaConfig.more_listeners
fn _1659(mut it: loglog::config::KafkaConfig) { let _: *mut
    std::vec::Vec<loglog::config::KafkaListener> = &raw mut it.more_listeners; }

// loglog::config::KafkaConfig.partitions
fn _1660(mut it: loglog::config::KafkaConfig) { let _: *mut u32 = &raw mut it.partitions; }

// loglog::config::KafkaConfig.topic_defaults
fn _1661(mut it: loglog::config::KafkaConfig) { let _: *mut std::vec::Vec<std::string::String> =
    &raw mut it.topic_defaults; }

// loglog::config::KafkaConfig.auto_create
fn _1662(mut it: loglog::config::KafkaConfig) { let _: *mut bool = &raw mut it.auto_create; }

// loglog::config::KafkaConfig.group_delay
fn _1663(mut it: loglog::config::KafkaConfig) { let _: *mut std::time::Duration = &raw mut
    it.group_delay; }

// loglog::config::KafkaConfig.no_topics_trimmed
fn _1664(mut it: loglog::config::KafkaConfig) { let _: *mut bool = &raw mut it.no_topics_trimmed; }

// loglog::config::KafkaConfig::listeners
fn _1665<'it>(a0: &'it loglog::config::KafkaConfig) -> std::vec::Vec<loglog::config::KafkaListener>
    { <loglog::config::KafkaConfig>::listeners(a0, any::<&_>()) }

// loglog::config::KafkaConfig traits
fn _1666() where loglog::config::KafkaConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::config::KafkaConfig: serde::de::Deserialize<'de>
fn _1667<'any, 'de>() where loglog::config::KafkaConfig: std::default::Default { fn needs<'any,
    'de>() where loglog::config::KafkaConfig: std::default::Default, loglog::config::KafkaConfig:
    serde::de::Deserialize<'de> {} needs() }

// loglog::config::KafkaConfig: std::default::Default
fn _1668() where loglog::config::KafkaConfig: std::default::Default {}

// loglog::config::KafkaListener
fn _1669(it: loglog::config::KafkaListener) -> loglog::config::KafkaListener { it }

// loglog::config::KafkaListener.listen
fn _1670(mut it: loglog::config::KafkaListener) { let _: *mut std::net::SocketAddr = &raw mut
    it.listen; }

// loglog::config::KafkaListener.advertise
fn _1671(mut it: loglog::config::KafkaListener) { let _: *mut
    std::option::Option<std::string::String> = &raw mut it.advertise; }

// loglog::config::KafkaListener.tls
fn _1672(mut it: loglog::config::KafkaListener) { let _: *mut std::option::Option<bool> = &raw mut
    it.tls; }

// loglog::config::KafkaListener traits
fn _1673() where loglog::config::KafkaListener: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::config::KafkaListener: serde::de::Deserialize<'de>
fn _1674<'any, 'de>() { fn needs<'any, 'de>() where loglog::config::KafkaListener:
    serde::de::Deserialize<'de> {} needs() }

// loglog::config::Layer
fn _1675(it: loglog::config::Layer) -> loglog::config::Layer { it }

// loglog::config::Layer::Default
fn _1676(mut it: loglog::config::Layer) { if let loglog::config::Layer::Default { .. } = it {} }

// loglog::config::Layer::Default literal
fn _1677(mut it: loglog::config::Layer) { it = loglog::config::Layer::Default; }

// loglog::config::Layer::File
fn _1678(mut it: loglog::config::Layer) { if let loglog::config::Layer::File { .. } = it {} }

// loglog::config::Layer::File.0
fn _1679(mut it: loglog::config::Layer) { if let loglog::config::Layer::File { 0: field, .. } = &mut
    it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::config::Layer::File literal
fn _1680(mut it: loglog::config::Layer) { it = loglog::config::Layer::File(any()); }

// loglog::config::Layer::Variable
fn _1681(mut it: loglog::config::Layer) { if let loglog::config::Layer::Variable { .. } = it {} }

// loglog::config::Layer::Variable.0
fn _1682(mut it: loglog::config::Layer) { if let loglog::config::Layer::Variable { 0: field, .. } =
    &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::Layer::Variable literal
fn _1683(mut it: loglog::config::Layer) { it = loglog::config::Layer::Variable(any()); }

// loglog::config::Layer::Flag
fn _1684(mut it: loglog::config::Layer) { if let loglog::config::Layer::Flag { .. } = it {} }

// loglog::config::Layer::Flag literal
fn _1685(mut it: loglog::config::Layer) { it = loglog::config::Layer::Flag; }

// loglog::config::Layer::Builder
fn _1686(mut it: loglog::config::Layer) { if let loglog::config::Layer::Builder { .. } = it {} }

// loglog::config::Layer::Builder literal
fn _1687(mut it: loglog::config::Layer) { it = loglog::config::Layer::Builder; }

// loglog::config::Layer exhaustive match
fn _1688(mut it: loglog::config::Layer) { match it { loglog::config::Layer::Default { .. } => {}
    loglog::config::Layer::File { .. } => {} loglog::config::Layer::Variable { .. } => {}
    loglog::config::Layer::Flag { .. } => {} loglog::config::Layer::Builder { .. } => {} } }

// loglog::config::Layer traits
fn _1689() where loglog::config::Layer: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::fmt::Display {}

// loglog::config::ListenConfig
fn _1690(it: loglog::config::ListenConfig) -> loglog::config::ListenConfig { it }

// loglog::config::ListenConfig is an alias
fn _1691(mut it: loglog::config::ListenConfig) { let _: *mut _ = &raw mut it; }

// loglog::config::LogConfig
fn _1692(it: loglog::config::LogConfig) -> loglog::config::LogConfig { it }

// loglog::config::LogConfig.level
fn _1693(mut it: loglog::config::LogConfig) { let _: *mut loglog::logging::LevelSpec = &raw mut
    it.level; }

// loglog::config::LogConfig.format
fn _1694(mut it: loglog::config::LogConfig) { let _: *mut loglog::logging::LogFormat = &raw mut
    it.format; }

// loglog::config::LogConfig literal
fn _1695(mut it: loglog::config::LogConfig) { it = loglog::config::LogConfig { level: any(), format:
    any() }; }

// loglog::config::LogConfig traits
fn _1696() where loglog::config::LogConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::config::LogConfig: serde::de::Deserialize<'de>
fn _1697<'any, 'de>() where loglog::config::LogConfig: std::default::Default { fn needs<'any, 'de>()
    where loglog::config::LogConfig: std::default::Default, loglog::config::LogConfig:
    serde::de::Deserialize<'de> {} needs() }

// loglog::config::LogConfig: std::default::Default
fn _1698() where loglog::config::LogConfig: std::default::Default {}

// loglog::config::NodeAddress
fn _1699(it: loglog::config::NodeAddress) -> loglog::config::NodeAddress { it }

// loglog::config::NodeAddress is an alias
fn _1700(mut it: loglog::config::NodeAddress) { let _: *mut _ = &raw mut it; }

// loglog::config::NodeConfig
fn _1701(it: loglog::config::NodeConfig) -> loglog::config::NodeConfig { it }

// loglog::config::NodeConfig.settings
fn _1702(mut it: loglog::config::NodeConfig) { let _: *mut _ = &raw mut it.settings; }

// loglog::config::NodeConfig.log
fn _1703(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::LogConfig = &raw mut
    it.log; }

// loglog::config::NodeConfig literal
fn _1704(mut it: loglog::config::NodeConfig) { it = loglog::config::NodeConfig { settings: any(),
    log: any() }; }

// loglog::config::NodeConfig traits
fn _1705() where loglog::config::NodeConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default +
    serde::ser::Serialize {}

// loglog::config::NodeConfig: serde::de::Deserialize<'de>
fn _1706<'any, 'de>() where loglog::config::NodeConfig: std::default::Default { fn needs<'any,
    'de>() where loglog::config::NodeConfig: std::default::Default, loglog::config::NodeConfig:
    serde::de::Deserialize<'de> {} needs() }

// loglog::config::NodeConfig traits
fn _1707() where loglog::config::NodeConfig: std::ops::Deref + std::ops::DerefMut {}

// loglog::config::PartsConfig
fn _1708(it: loglog::config::PartsConfig) -> loglog::config::PartsConfig { it }

// loglog::config::PartsConfig.kafka
fn _1709(mut it: loglog::config::PartsConfig) { let _: *mut loglog::config::KafkaConfig = &raw mut
    it.kafka; }

// loglog::config::PartsConfig.streams
fn _1710(mut it: loglog::config::PartsConfig) { let _: *mut loglog::config::StreamsConfig = &raw mut
    it.streams; }

// loglog::config::PartsConfig.archive
fn _1711(mut it: loglog::config::PartsConfig) { let _: *mut loglog::config::ArchiveConfig = &raw mut
    it.archive; }

// loglog::config::PartsConfig.debug
fn _1712(mut it: loglog::config::PartsConfig) { let _: *mut loglog::config::PartsDebugConfig = &raw
    mut it.debug; }

// loglog::config::PartsConfig traits
fn _1713() where loglog::config::PartsConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq +
    serde::ser::Serialize {}

// loglog::config::PartsConfig: serde::de::Deserialize<'de>
fn _1714<'any, 'de>() where loglog::config::PartsConfig: std::default::Default { fn needs<'any,
    'de>() where loglog::config::PartsConfig: std::default::Default, loglog::config::PartsConfig:
    serde::de::Deserialize<'de> {} needs() }

// loglog::config::PartsDebugConfig
fn _1715(it: loglog::config::PartsDebugConfig) -> loglog::config::PartsDebugConfig { it }

// loglog::config::PartsDebugConfig.cleaner_unit
fn _1716(mut it: loglog::config::PartsDebugConfig) { let _: *mut u32 = &raw mut it.cleaner_unit; }

// loglog::config::PartsDebugConfig traits
fn _1717() where loglog::config::PartsDebugConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq +
    serde::ser::Serialize {}

// loglog::config::PartsDebugConfig: serde::de::Deserialize<'de>
fn _1718<'any, 'de>() where loglog::config::PartsDebugConfig: std::default::Default { fn needs<'any,
    'de>() where loglog::config::PartsDebugConfig: std::default::Default,
    loglog::config::PartsDebugConfig: serde::de::Deserialize<'de> {} needs() }

// loglog::config::PeersConfig
fn _1719(it: loglog::config::PeersConfig) -> loglog::config::PeersConfig { it }

// loglog::config::PeersConfig is an alias
fn _1720(mut it: loglog::config::PeersConfig) { let _: *mut _ = &raw mut it; }

// loglog::config::RaftConfig
fn _1721(it: loglog::config::RaftConfig) -> loglog::config::RaftConfig { it }

// loglog::config::RaftConfig is an alias
fn _1722(mut it: loglog::config::RaftConfig) { let _: *mut _ = &raw mut it; }

// loglog::config::SegmentConfig
fn _1723(it: loglog::config::SegmentConfig) -> loglog::config::SegmentConfig { it }

// loglog::config::SegmentConfig is an alias
fn _1724(mut it: loglog::config::SegmentConfig) { let _: *mut _ = &raw mut it; }

// loglog::config::Sources
fn _1725(it: loglog::config::Sources) -> loglog::config::Sources { it }

// loglog::config::Sources.file
fn _1726(mut it: loglog::config::Sources) { let _: *mut std::option::Option<std::path::PathBuf> =
    &raw mut it.file; }

// loglog::config::Sources.environment
fn _1727(mut it: loglog::config::Sources) { let _: *mut
    std::option::Option<config::Map<std::string::String, std::string::String>> = &raw mut
    it.environment; }

// loglog::config::Sources.set
fn _1728(mut it: loglog::config::Sources) { let _: *mut std::vec::Vec<std::string::String> = &raw
    mut it.set; }

// loglog::config::Sources literal
fn _1729(mut it: loglog::config::Sources) { it = loglog::config::Sources { file: any(), environment:
    any(), set: any() }; }

// loglog::config::Sources::load
fn _1730<'it>(a0: &'it loglog::config::Sources) -> std::result::Result<loglog::config::Effective,
    loglog::config::ConfigError> { <loglog::config::Sources>::load(a0) }

// loglog::config::Sources traits
fn _1731() where loglog::config::Sources: std::marker::Send + std::marker::Sync + std::marker::Unpin
    + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default {}

// loglog::config::StreamsConfig
fn _1732(it: loglog::config::StreamsConfig) -> loglog::config::StreamsConfig { it }

// loglog::config::StreamsConfig.listen
fn _1733(mut it: loglog::config::StreamsConfig) { let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.listen; }

// loglog::config::StreamsConfig.allow_origins
fn _1734(mut it: loglog::config::StreamsConfig) { let _: *mut std::vec::Vec<std::string::String> =
    &raw mut it.allow_origins; }

// loglog::config::StreamsConfig.no_streams_trimmed
fn _1735(mut it: loglog::config::StreamsConfig) { let _: *mut bool = &raw mut it.no_streams_trimmed;
    }

// loglog::config::StreamsConfig traits
fn _1736() where loglog::config::StreamsConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq +
    serde::ser::Serialize {}

// loglog::config::StreamsConfig: serde::de::Deserialize<'de>
fn _1737<'any, 'de>() where loglog::config::StreamsConfig: std::default::Default { fn needs<'any,
    'de>() where loglog::config::StreamsConfig: std::default::Default,
    loglog::config::StreamsConfig: serde::de::Deserialize<'de> {} needs() }

// loglog::config::UploadConfig
fn _1738(it: loglog::config::UploadConfig) -> loglog::config::UploadConfig { it }

// loglog::config::UploadConfig is an alias
fn _1739(mut it: loglog::config::UploadConfig) { let _: *mut _ = &raw mut it; }

// loglog::config::host_of
fn _1740() -> std::option::Option<std::string::String> { loglog::config::host_of(any::<&_>()) }

// loglog::lease
use loglog::lease as _;

// loglog_client::lease
use loglog_client::lease as _;

// loglog::logging
use loglog::logging as _;

// loglog::logging::CaptureError
fn _1744(it: loglog::logging::CaptureError) -> loglog::logging::CaptureError { it }

// loglog::logging::CaptureError traits
fn _1745() where loglog::logging::CaptureError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::marker::Copy + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::error::Error +
    std::fmt::Display {}

// loglog::logging::FormatError
fn _1746(it: loglog::logging::FormatError) -> loglog::logging::FormatError { it }

// loglog::logging::FormatError literal
fn _1747(mut it: loglog::logging::FormatError) { it = loglog::logging::FormatError; }

// loglog::logging::FormatError traits
fn _1748() where loglog::logging::FormatError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::logging::LevelError
fn _1749(it: loglog::logging::LevelError) -> loglog::logging::LevelError { it }

// loglog::logging::LevelError traits
fn _1750() where loglog::logging::LevelError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::logging::LevelHandle
fn _1751(it: loglog::logging::LevelHandle) -> loglog::logging::LevelHandle { it }

// loglog::logging::LevelHandle::set
fn _1752<'it>(a0: &'it loglog::logging::LevelHandle, a1: loglog::logging::LevelSpec) {
    <loglog::logging::LevelHandle>::set(a0, a1) }

// loglog::logging::LevelHandle::get
fn _1753<'it>(a0: &'it loglog::logging::LevelHandle) -> loglog::logging::LevelSpec {
    <loglog::logging::LevelHandle>::get(a0) }

// loglog::logging::LevelHandle::allows_any
fn _1754<'it>(a0: &'it loglog::logging::LevelHandle, a1: slog::Level) -> bool {
    <loglog::logging::LevelHandle>::allows_any(a0, a1) }

// loglog::logging::LevelHandle::allows
fn _1755<'it>(a0: &'it loglog::logging::LevelHandle, a1: slog::Level, a2: &str) -> bool {
    <loglog::logging::LevelHandle>::allows(a0, a1, a2) }

// loglog::logging::LevelHandle traits
fn _1756() where loglog::logging::LevelHandle: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug {}

// loglog::logging::LevelSpec
fn _1757(it: loglog::logging::LevelSpec) -> loglog::logging::LevelSpec { it }

// loglog::logging::LevelSpec::all
const fn _1758(a0: slog::FilterLevel) -> loglog::logging::LevelSpec {
    <loglog::logging::LevelSpec>::all(a0) }

// loglog::logging::LevelSpec::info
const fn _1759() -> loglog::logging::LevelSpec { <loglog::logging::LevelSpec>::info() }

// loglog::logging::LevelSpec traits
fn _1760() where loglog::logging::LevelSpec: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::str::FromStr<Err =
    loglog::logging::LevelError> + std::fmt::Display {}

// loglog::logging::LogFormat
fn _1761(it: loglog::logging::LogFormat) -> loglog::logging::LogFormat { it }

// loglog::logging::LogFormat::Auto
fn _1762(mut it: loglog::logging::LogFormat) { if let loglog::logging::LogFormat::Auto { .. } = it
    {} }

// loglog::logging::LogFormat::Auto literal
fn _1763(mut it: loglog::logging::LogFormat) { it = loglog::logging::LogFormat::Auto; }

// loglog::logging::LogFormat::Terminal
fn _1764(mut it: loglog::logging::LogFormat) { if let loglog::logging::LogFormat::Terminal { .. } =
    it {} }

// loglog::logging::LogFormat::Terminal literal
fn _1765(mut it: loglog::logging::LogFormat) { it = loglog::logging::LogFormat::Terminal; }

// loglog::logging::LogFormat::Json
fn _1766(mut it: loglog::logging::LogFormat) { if let loglog::logging::LogFormat::Json { .. } = it
    {} }

// loglog::logging::LogFormat::Json literal
fn _1767(mut it: loglog::logging::LogFormat) { it = loglog::logging::LogFormat::Json; }

// loglog::logging::LogFormat exhaustive match
fn _1768(mut it: loglog::logging::LogFormat) { match it { loglog::logging::LogFormat::Auto { .. } =>
    {} loglog::logging::LogFormat::Terminal { .. } => {} loglog::logging::LogFormat::Json { .. } =>
    {} } }

// loglog::logging::LogFormat::name
const fn _1769(a0: loglog::logging::LogFormat) -> &'static str {
    <loglog::logging::LogFormat>::name(a0) }

// loglog::logging::LogFormat::resolve
fn _1770(a0: loglog::logging::LogFormat) -> loglog::logging::LogFormat {
    <loglog::logging::LogFormat>::resolve(a0) }

// loglog::logging::LogFormat traits
fn _1771() where loglog::logging::LogFormat: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::fmt::Display +
    std::str::FromStr<Err = loglog::logging::FormatError> + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default +
    serde::ser::Serialize {}

// loglog::logging::LogFormat: serde::de::Deserialize<'de>
fn _1772<'any, 'de>() { fn needs<'any, 'de>() where loglog::logging::LogFormat:
    serde::de::Deserialize<'de> {} needs() }

// loglog::logging::Logging
fn _1773(it: loglog::logging::Logging) -> loglog::logging::Logging { it }

// loglog::logging::Logging::start
fn _1774(a0: loglog::logging::LogFormat, a1: &loglog::logging::LevelSpec) ->
    loglog::logging::Logging { <loglog::logging::Logging>::start(a0, a1) }

// loglog::logging::Logging::with_drain
fn _1775<D>(a0: D, a1: &loglog::logging::LevelSpec) -> loglog::logging::Logging where D:
    slog::Drain<Ok = (), Err = slog::Never> + std::marker::Send + 'static {
    <loglog::logging::Logging>::with_drain::<D>(a0, a1) }

// loglog::logging::Logging::logger
fn _1776<'it>(a0: &'it loglog::logging::Logging) -> &'it slog::Logger {
    <loglog::logging::Logging>::logger(a0) }

// loglog::logging::Logging::level
fn _1777<'it>(a0: &'it loglog::logging::Logging) -> &'it loglog::logging::LevelHandle {
    <loglog::logging::Logging>::level(a0) }

// loglog::logging::Logging::control
fn _1778<'it>(a0: &'it loglog::logging::Logging) {
    std::mem::forget::<std::sync::Arc<_>>(<loglog::logging::Logging>::control(a0)) }

// Not checked: the types without a public name in loglog::logging::Logging::control()

// loglog::logging::Logging::dropped
fn _1780<'it>(a0: &'it loglog::logging::Logging) -> u64 { <loglog::logging::Logging>::dropped(a0) }

// loglog::logging::Logging::capture_dependencies
fn _1781<'it>(a0: &'it loglog::logging::Logging) -> std::result::Result<(),
    loglog::logging::CaptureError> { <loglog::logging::Logging>::capture_dependencies(a0) }

// loglog::logging::Logging traits
fn _1782() where loglog::logging::Logging: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::ops::Drop {}

// loglog::logging::SlogLayer
fn _1783(it: loglog::logging::SlogLayer) -> loglog::logging::SlogLayer { it }

// loglog::logging::SlogLayer::new
const fn _1784(a0: slog::Logger, a1: loglog::logging::LevelHandle) -> loglog::logging::SlogLayer {
    <loglog::logging::SlogLayer>::new(a0, a1) }

// loglog::logging::SlogLayer traits
fn _1785() where loglog::logging::SlogLayer: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug {}

// loglog::logging::SlogLayer: tracing_subscriber::Layer<S>
fn _1786<'any, S: tracing_core::Subscriber>() { fn needs<'any, S: tracing_core::Subscriber>() where
    loglog::logging::SlogLayer: tracing_subscriber::Layer<S> {} needs::<S>() }

// loglog::logging::for_a_while
fn _1787(a0: impl std::ops::FnOnce() + std::marker::Send + 'static) {
    loglog::logging::for_a_while(a0) }

// loglog::logging::rfc3339
fn _1788(a0: std::time::SystemTime) -> std::string::String { loglog::logging::rfc3339(a0) }

// loglog::node
use loglog::node as _;

// loglog::node::EndError
fn _1790(it: loglog::node::EndError) -> loglog::node::EndError { it }

// loglog::node::EndError is an alias
fn _1791(mut it: loglog::node::EndError) { let _: *mut std::sync::Arc<_> = &raw mut it; }

// loglog::node::StartError
fn _1792(it: loglog::node::StartError) -> loglog::node::StartError { it }

// loglog::node::StartError::Config
fn _1793(mut it: loglog::node::StartError) { if let loglog::node::StartError::Config { .. } = it {}
    }

// loglog::node::StartError::Config.0
fn _1794(mut it: loglog::node::StartError) { if let loglog::node::StartError::Config { 0: field, ..
    } = &mut it { let _: *mut loglog::config::ConfigError = &raw mut *field; } }

// loglog::node::StartError::Config literal
fn _1795(mut it: loglog::node::StartError) { it = loglog::node::StartError::Config(any()); }

// loglog::node::StartError::Node
fn _1796(mut it: loglog::node::StartError) { if let loglog::node::StartError::Node { .. } = it {} }

// loglog::node::StartError::Node.0
fn _1797(mut it: loglog::node::StartError) { if let loglog::node::StartError::Node { 0: field, .. }
    = &mut it { let _: *mut _ = &raw mut *field; } }

// loglog::node::StartError::Node literal
fn _1798(mut it: loglog::node::StartError) { it = loglog::node::StartError::Node(any()); }

// loglog::node::StartError::Client
fn _1799(mut it: loglog::node::StartError) { if let loglog::node::StartError::Client { .. } = it {}
    }

// loglog::node::StartError::Client.0
fn _1800(mut it: loglog::node::StartError) { if let loglog::node::StartError::Client { 0: field, ..
    } = &mut it { let _: *mut loglog::Error = &raw mut *field; } }

// loglog::node::StartError::Client literal
fn _1801(mut it: loglog::node::StartError) { it = loglog::node::StartError::Client(any()); }

// loglog::node::StartError::Thread
fn _1802(mut it: loglog::node::StartError) { if let loglog::node::StartError::Thread { .. } = it {}
    }

// loglog::node::StartError::Thread.0
fn _1803(mut it: loglog::node::StartError) { if let loglog::node::StartError::Thread { 0: field, ..
    } = &mut it { let _: *mut std::io::Error = &raw mut *field; } }

// loglog::node::StartError::Thread literal
fn _1804(mut it: loglog::node::StartError) { it = loglog::node::StartError::Thread(any()); }

// loglog::node::StartError exhaustive match
fn _1805(mut it: loglog::node::StartError) { match it { loglog::node::StartError::Config { .. } =>
    {} loglog::node::StartError::Node { .. } => {} loglog::node::StartError::Client { .. } => {}
    loglog::node::StartError::Thread { .. } => {} } }

// loglog::node::StartError traits
fn _1806() where loglog::node::StartError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::error::Error + std::fmt::Display +
    std::convert::From<loglog::config::ConfigError> + std::fmt::Debug {}

// loglog::options
use loglog::options as _;

// loglog::options::FlatOptions
fn _1808(it: loglog::options::FlatOptions) -> loglog::options::FlatOptions { it }

// loglog::options::FlatOptions.data_dir
fn _1809(mut it: loglog::options::FlatOptions) { let _: *mut std::path::PathBuf = &raw mut
    it.data_dir; }

// loglog::options::FlatOptions.cluster
fn _1810(mut it: loglog::options::FlatOptions) { let _: *mut std::option::Option<loglog::ClusterId>
    = &raw mut it.cluster; }

// loglog::options::FlatOptions.node
fn _1811(mut it: loglog::options::FlatOptions) { let _: *mut loglog::NodeId = &raw mut it.node; }

// loglog::options::FlatOptions.listen_client
fn _1812(mut it: loglog::options::FlatOptions) { let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.listen_client; }

// loglog::options::FlatOptions.listen_unix
fn _1813(mut it: loglog::options::FlatOptions) { let _: *mut
    std::option::Option<(std::path::PathBuf, u32)> = &raw mut it.listen_unix; }

// loglog::options::FlatOptions.listen_peer
fn _1814(mut it: loglog::options::FlatOptions) { let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.listen_peer; }

// loglog::options::FlatOptions.listen_admin
fn _1815(mut it: loglog::options::FlatOptions) { let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.listen_admin; }

// loglog::options::FlatOptions.cluster_nodes
fn _1816(mut it: loglog::options::FlatOptions) { let _: *mut std::vec::Vec<_> = &raw mut
    it.cluster_nodes; }

// loglog::options::FlatOptions.join
fn _1817(mut it: loglog::options::FlatOptions) { let _: *mut bool = &raw mut it.join; }

// loglog::options::FlatOptions.advertise_client
fn _1818(mut it: loglog::options::FlatOptions) { let _: *mut
    std::option::Option<std::string::String> = &raw mut it.advertise_client; }

// loglog::options::FlatOptions.advertise_peer
fn _1819(mut it: loglog::options::FlatOptions) { let _: *mut
    std::option::Option<std::string::String> = &raw mut it.advertise_peer; }

// loglog::options::FlatOptions.segment_bytes_max
fn _1820(mut it: loglog::options::FlatOptions) { let _: *mut loglog::Length = &raw mut
    it.segment_bytes_max; }

// loglog::options::FlatOptions.upload_bytes_max
fn _1821(mut it: loglog::options::FlatOptions) { let _: *mut usize = &raw mut it.upload_bytes_max; }

// loglog::options::FlatOptions.connection_bytes_max
fn _1822(mut it: loglog::options::FlatOptions) { let _: *mut u32 = &raw mut it.connection_bytes_max;
    }

// loglog::options::FlatOptions.connections_max
fn _1823(mut it: loglog::options::FlatOptions) { let _: *mut u64 = &raw mut it.connections_max; }

// loglog::options::FlatOptions.busy_poll
fn _1824(mut it: loglog::options::FlatOptions) { let _: *mut std::time::Duration = &raw mut
    it.busy_poll; }

// loglog::options::FlatOptions.bulk_bytes_per_second
fn _1825(mut it: loglog::options::FlatOptions) { let _: *mut u64 = &raw mut
    it.bulk_bytes_per_second; }

// loglog::options::FlatOptions.free_min
fn _1826(mut it: loglog::options::FlatOptions) { let _: *mut u64 = &raw mut it.free_min; }

// loglog::options::FlatOptions.accept_loss
fn _1827(mut it: loglog::options::FlatOptions) { let _: *mut bool = &raw mut it.accept_loss; }

// loglog::options::FlatOptions.direct_io
fn _1828(mut it: loglog::options::FlatOptions) { let _: *mut bool = &raw mut it.direct_io; }

// loglog::options::FlatOptions.tail_bytes_max
fn _1829(mut it: loglog::options::FlatOptions) { let _: *mut usize = &raw mut it.tail_bytes_max; }

// loglog::options::FlatOptions.tick
fn _1830(mut it: loglog::options::FlatOptions) { let _: *mut std::time::Duration = &raw mut it.tick;
    }

// loglog::options::FlatOptions.are_faults_allowed
fn _1831(mut it: loglog::options::FlatOptions) { let _: *mut bool = &raw mut it.are_faults_allowed;
    }

// loglog::options::FlatOptions.config
fn _1832(mut it: loglog::options::FlatOptions) { let _: *mut std::vec::Vec<(std::string::String,
    std::string::String)> = &raw mut it.config; }

// loglog::options::FlatOptions.log_control
fn _1833(mut it: loglog::options::FlatOptions) { let _: *mut std::option::Option<std::sync::Arc<_>>
    = &raw mut it.log_control; }

// Not checked: the types without a public name in loglog::options::FlatOptions.log_control

// loglog::options::FlatOptions.measure
fn _1835(mut it: loglog::options::FlatOptions) { let _: *mut bool = &raw mut it.measure; }

// loglog::options::FlatOptions.version
fn _1836(mut it: loglog::options::FlatOptions) { let _: *mut &'static str = &raw mut it.version; }

// loglog::options::FlatOptions traits
fn _1837() where loglog::options::FlatOptions: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::clone::Clone + std::fmt::Debug {}

// loglog::options::node_options
fn _1838(a0: &loglog::config::Effective, a1: std::option::Option<&loglog::logging::Logging>) ->
    loglog::options::FlatOptions { loglog::options::node_options(a0, a1) }

// loglog::pack
use loglog::pack as _;

// loglog_client::pack
use loglog_client::pack as _;

// loglog::service
use loglog::service as _;

// loglog_client::service
use loglog_client::service as _;

// loglog::service::COMMAND_BYTES_MAX
fn _1843() { let _: usize = const { loglog::service::COMMAND_BYTES_MAX }; }

// loglog_client::service::COMMAND_BYTES_MAX
fn _1844() { let _: usize = const { loglog_client::service::COMMAND_BYTES_MAX }; }

// loglog::state_machine
use loglog::state_machine as _;

// loglog_client::state_machine
use loglog_client::state_machine as _;

// loglog::units
use loglog::units as _;

// loglog::units::Quantity
fn _1848(it: loglog::units::Quantity) -> loglog::units::Quantity { it }

// loglog::units::Quantity::Bytes
fn _1849(mut it: loglog::units::Quantity) { if let loglog::units::Quantity::Bytes { .. } = it {} }

// loglog::units::Quantity::Bytes literal
fn _1850(mut it: loglog::units::Quantity) { it = loglog::units::Quantity::Bytes; }

// loglog::units::Quantity::Duration
fn _1851(mut it: loglog::units::Quantity) { if let loglog::units::Quantity::Duration { .. } = it {}
    }

// loglog::units::Quantity::Duration literal
fn _1852(mut it: loglog::units::Quantity) { it = loglog::units::Quantity::Duration; }

// loglog::units::Quantity exhaustive match
fn _1853(mut it: loglog::units::Quantity) { match it { loglog::units::Quantity::Bytes { .. } => {}
    loglog::units::Quantity::Duration { .. } => {} } }

// loglog::units::Quantity::expected
const fn _1854(a0: loglog::units::Quantity) -> &'static str {
    <loglog::units::Quantity>::expected(a0) }

// loglog::units::Quantity traits
fn _1855() where loglog::units::Quantity: std::marker::Send + std::marker::Sync + std::marker::Unpin
    + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::units::UnitError
fn _1856(it: loglog::units::UnitError) -> loglog::units::UnitError { it }

// loglog::units::UnitError::NoUnit
fn _1857(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::NoUnit { .. } = it {}
    }

// loglog::units::UnitError::NoUnit.suggestion
fn _1858(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::NoUnit { suggestion:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::units::UnitError::NoUnit literal
fn _1859(mut it: loglog::units::UnitError) { it = loglog::units::UnitError::NoUnit { suggestion:
    any() }; }

// loglog::units::UnitError::UnknownUnit
fn _1860(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::UnknownUnit { .. } =
    it {} }

// loglog::units::UnitError::UnknownUnit.unit
fn _1861(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::UnknownUnit { unit:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::units::UnitError::UnknownUnit.quantity
fn _1862(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::UnknownUnit {
    quantity: field, .. } = &mut it { let _: *mut loglog::units::Quantity = &raw mut *field; } }

// loglog::units::UnitError::UnknownUnit literal
fn _1863(mut it: loglog::units::UnitError) { it = loglog::units::UnitError::UnknownUnit { unit:
    any(), quantity: any() }; }

// loglog::units::UnitError::Letters
fn _1864(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::Letters { .. } = it {}
    }

// loglog::units::UnitError::Letters.unit
fn _1865(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::Letters { unit: field,
    .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::units::UnitError::Letters.suggestion
fn _1866(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::Letters { suggestion:
    field, .. } = &mut it { let _: *mut &'static str = &raw mut *field; } }

// loglog::units::UnitError::Letters literal
fn _1867(mut it: loglog::units::UnitError) { it = loglog::units::UnitError::Letters { unit: any(),
    suggestion: any() }; }

// loglog::units::UnitError::NoNumber
fn _1868(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::NoNumber { .. } = it
    {} }

// loglog::units::UnitError::NoNumber.quantity
fn _1869(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::NoNumber { quantity:
    field, .. } = &mut it { let _: *mut loglog::units::Quantity = &raw mut *field; } }

// loglog::units::UnitError::NoNumber literal
fn _1870(mut it: loglog::units::UnitError) { it = loglog::units::UnitError::NoNumber { quantity:
    any() }; }

// loglog::units::UnitError::NotWhole
fn _1871(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::NotWhole { .. } = it
    {} }

// loglog::units::UnitError::NotWhole.quantity
fn _1872(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::NotWhole { quantity:
    field, .. } = &mut it { let _: *mut loglog::units::Quantity = &raw mut *field; } }

// loglog::units::UnitError::NotWhole literal
fn _1873(mut it: loglog::units::UnitError) { it = loglog::units::UnitError::NotWhole { quantity:
    any() }; }

// loglog::units::UnitError::TooLarge
fn _1874(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::TooLarge { .. } = it
    {} }

// loglog::units::UnitError::TooLarge literal
fn _1875(mut it: loglog::units::UnitError) { it = loglog::units::UnitError::TooLarge; }

// loglog::units::UnitError exhaustive match
fn _1876(mut it: loglog::units::UnitError) { match it { loglog::units::UnitError::NoUnit { .. } =>
    {} loglog::units::UnitError::UnknownUnit { .. } => {} loglog::units::UnitError::Letters { .. }
    => {} loglog::units::UnitError::NoNumber { .. } => {} loglog::units::UnitError::NotWhole { .. }
    => {} loglog::units::UnitError::TooLarge { .. } => {} } }

// loglog::units::UnitError traits
fn _1877() where loglog::units::UnitError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::units::about_bytes
fn _1878(a0: u64) -> std::string::String { loglog::units::about_bytes(a0) }

// loglog::units::format_bytes
fn _1879(a0: u64) -> std::string::String { loglog::units::format_bytes(a0) }

// loglog::units::format_duration
fn _1880(a0: std::time::Duration) -> std::string::String { loglog::units::format_duration(a0) }

// loglog::units::parse_bytes
fn _1881(a0: &str) -> std::result::Result<u64, std::string::String> { loglog::units::parse_bytes(a0)
    }

// loglog::units::parse_bytes_or_plain
fn _1882(a0: &str) -> std::result::Result<u64, std::string::String> {
    loglog::units::parse_bytes_or_plain(a0) }

// loglog::units::parse_duration
fn _1883(a0: &str) -> std::result::Result<std::time::Duration, std::string::String> {
    loglog::units::parse_duration(a0) }

// loglog_archive::Archive
fn _1884(it: loglog_archive::Archive) -> loglog_archive::Archive { it }

// loglog_archive::Archive::open
async fn _1885(a0: &str) -> std::result::Result<loglog_archive::Archive,
    loglog_archive::ArchiveError> { <loglog_archive::Archive>::open(a0).await }

// loglog_archive::Archive::open returns Send
fn _1886(a0: &str) { fn needs(_: impl Send) {} needs(<loglog_archive::Archive>::open(a0)) }

// loglog_archive::Archive::description
const fn _1887<'it>(a0: &'it loglog_archive::Archive) -> loglog_archive::Description {
    <loglog_archive::Archive>::description(a0) }

// loglog_archive::Archive::range
fn _1888<'it>(a0: &'it loglog_archive::Archive) -> std::ops::Range<loglog::Offset> {
    <loglog_archive::Archive>::range(a0) }

// loglog_archive::Archive::segments
fn _1889<'it>(a0: &'it loglog_archive::Archive) -> std::vec::Vec<std::ops::Range<loglog::Offset>> {
    <loglog_archive::Archive>::segments(a0) }

// loglog_archive::Archive::holes
fn _1890<'it>(a0: &'it loglog_archive::Archive) -> std::vec::Vec<std::ops::Range<loglog::Offset>> {
    <loglog_archive::Archive>::holes(a0) }

// loglog_archive::Archive::offset_at
async fn _1891<'it>(a0: &'it loglog_archive::Archive, a1: std::time::SystemTime) ->
    std::result::Result<loglog::Offset, loglog_archive::ArchiveError> {
    <loglog_archive::Archive>::offset_at(a0, a1).await }

// loglog_archive::Archive::offset_at returns Send
fn _1892<'it>(a0: &'it loglog_archive::Archive, a1: std::time::SystemTime) { fn needs(_: impl Send)
    {} needs(<loglog_archive::Archive>::offset_at(a0, a1)) }

// loglog_archive::Archive::offset_at returns Sync
fn _1893<'it>(a0: &'it loglog_archive::Archive, a1: std::time::SystemTime) { fn needs(_: impl Sync)
    {} needs(<loglog_archive::Archive>::offset_at(a0, a1)) }

// loglog_archive::Archive::scan
async fn _1894<'it>(a0: &'it loglog_archive::Archive, a1: std::ops::Range<loglog::Offset>) ->
    std::result::Result<loglog_archive::SegmentScan, loglog_archive::ArchiveError> {
    <loglog_archive::Archive>::scan(a0, a1).await }

// loglog_archive::Archive::scan returns Send
fn _1895<'it>(a0: &'it loglog_archive::Archive, a1: std::ops::Range<loglog::Offset>) { fn needs(_:
    impl Send) {} needs(<loglog_archive::Archive>::scan(a0, a1)) }

// loglog_archive::Archive::check_chain
fn _1896<'it>(a0: &'it loglog_archive::Archive, a1: &loglog_archive::Scanned) ->
    std::result::Result<(), loglog_archive::ArchiveError> {
    <loglog_archive::Archive>::check_chain(a0, a1, any::<&_>()) }

// loglog_archive::Archive::check_parts
async fn _1897<'it>(a0: &'it loglog_archive::Archive) -> std::vec::Vec<loglog_archive::ArchiveError>
    { <loglog_archive::Archive>::check_parts(a0).await }

// loglog_archive::Archive::check_parts returns Send
fn _1898<'it>(a0: &'it loglog_archive::Archive) { fn needs(_: impl Send) {}
    needs(<loglog_archive::Archive>::check_parts(a0)) }

// loglog_archive::Archive::client
fn _1899<'it>(a0: &'it loglog_archive::Archive) -> loglog::Client {
    <loglog_archive::Archive>::client(a0) }

// loglog_archive::Archive traits
fn _1900() where loglog_archive::Archive: std::marker::Send + std::marker::Sync + std::marker::Unpin
    + std::clone::Clone + std::fmt::Debug {}

// loglog_archive::ArchiveError
fn _1901(it: loglog_archive::ArchiveError) -> loglog_archive::ArchiveError { it }

// loglog_archive::ArchiveError::Unusable
fn _1902(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Unusable { ..
    } = it {} }

// loglog_archive::ArchiveError::Unusable.url
fn _1903(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Unusable {
    url: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog_archive::ArchiveError::Unusable.why
fn _1904(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Unusable {
    why: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog_archive::ArchiveError::Unusable literal
fn _1905(mut it: loglog_archive::ArchiveError) { it = loglog_archive::ArchiveError::Unusable { url:
    any(), why: any() }; }

// loglog_archive::ArchiveError::Empty
fn _1906(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Empty { .. } =
    it {} }

// loglog_archive::ArchiveError::Empty.url
fn _1907(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Empty { url:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog_archive::ArchiveError::Empty literal
fn _1908(mut it: loglog_archive::ArchiveError) { it = loglog_archive::ArchiveError::Empty { url:
    any() }; }

// loglog_archive::ArchiveError::Store
fn _1909(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Store { .. } =
    it {} }

// loglog_archive::ArchiveError::Store.action
fn _1910(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Store {
    action: field, .. } = &mut it { let _: *mut &'static str = &raw mut *field; } }

// loglog_archive::ArchiveError::Store.object
fn _1911(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Store {
    object: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog_archive::ArchiveError::Store.why
fn _1912(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Store { why:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog_archive::ArchiveError::Store literal
fn _1913(mut it: loglog_archive::ArchiveError) { it = loglog_archive::ArchiveError::Store { action:
    any(), object: any(), why: any() }; }

// loglog_archive::ArchiveError::Cold
fn _1914(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Cold { .. } =
    it {} }

// loglog_archive::ArchiveError::Cold.object
fn _1915(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Cold { object:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog_archive::ArchiveError::Cold literal
fn _1916(mut it: loglog_archive::ArchiveError) { it = loglog_archive::ArchiveError::Cold { object:
    any() }; }

// loglog_archive::ArchiveError::Gone
fn _1917(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Gone { .. } =
    it {} }

// loglog_archive::ArchiveError::Gone.object
fn _1918(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Gone { object:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog_archive::ArchiveError::Gone literal
fn _1919(mut it: loglog_archive::ArchiveError) { it = loglog_archive::ArchiveError::Gone { object:
    any() }; }

// loglog_archive::ArchiveError::OtherCluster
fn _1920(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::OtherCluster {
    .. } = it {} }

// loglog_archive::ArchiveError::OtherCluster.url
fn _1921(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::OtherCluster {
    url: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog_archive::ArchiveError::OtherCluster.expected
fn _1922(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::OtherCluster {
    expected: field, .. } = &mut it { let _: *mut loglog::ClusterId = &raw mut *field; } }

// loglog_archive::ArchiveError::OtherCluster.found
fn _1923(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::OtherCluster {
    found: field, .. } = &mut it { let _: *mut loglog::ClusterId = &raw mut *field; } }

// loglog_archive::ArchiveError::OtherCluster literal
fn _1924(mut it: loglog_archive::ArchiveError) { it = loglog_archive::ArchiveError::OtherCluster {
    url: any(), expected: any(), found: any() }; }

// loglog_archive::ArchiveError::OtherHistory
fn _1925(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::OtherHistory {
    .. } = it {} }

// loglog_archive::ArchiveError::OtherHistory.end
fn _1926(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::OtherHistory {
    end: field, .. } = &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog_archive::ArchiveError::OtherHistory literal
fn _1927(mut it: loglog_archive::ArchiveError) { it = loglog_archive::ArchiveError::OtherHistory {
    end: any() }; }

// loglog_archive::ArchiveError::Hole
fn _1928(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Hole { .. } =
    it {} }

// loglog_archive::ArchiveError::Hole.from
fn _1929(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Hole { from:
    field, .. } = &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog_archive::ArchiveError::Hole.to
fn _1930(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Hole { to:
    field, .. } = &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog_archive::ArchiveError::Hole literal
fn _1931(mut it: loglog_archive::ArchiveError) { it = loglog_archive::ArchiveError::Hole { from:
    any(), to: any() }; }

// loglog_archive::ArchiveError::Damaged
fn _1932(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Damaged { .. }
    = it {} }

// loglog_archive::ArchiveError::Damaged.object
fn _1933(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Damaged {
    object: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog_archive::ArchiveError::Damaged.what
fn _1934(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Damaged {
    what: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog_archive::ArchiveError::Damaged literal
fn _1935(mut it: loglog_archive::ArchiveError) { it = loglog_archive::ArchiveError::Damaged {
    object: any(), what: any() }; }

// loglog_archive::ArchiveError::Log
fn _1936(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Log { .. } =
    it {} }

// loglog_archive::ArchiveError::Log.0
fn _1937(mut it: loglog_archive::ArchiveError) { if let loglog_archive::ArchiveError::Log { 0:
    field, .. } = &mut it { let _: *mut loglog::Error = &raw mut *field; } }

// loglog_archive::ArchiveError::Log literal
fn _1938(mut it: loglog_archive::ArchiveError) { it = loglog_archive::ArchiveError::Log(any()); }

// loglog_archive::ArchiveError::is_retryable
const fn _1939<'it>(a0: &'it loglog_archive::ArchiveError) -> bool {
    <loglog_archive::ArchiveError>::is_retryable(a0) }

// loglog_archive::ArchiveError traits
fn _1940() where loglog_archive::ArchiveError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::error::Error + std::fmt::Display + std::convert::From<loglog::Error> {}

// loglog_archive::Archiver
fn _1941(it: loglog_archive::Archiver) -> loglog_archive::Archiver { it }

// loglog_archive::Archiver::new
async fn _1942(a0: loglog::Client, a1: &str, a2: std::option::Option<std::string::String>) ->
    std::result::Result<loglog_archive::Archiver, loglog_archive::ArchiveError> {
    <loglog_archive::Archiver>::new(a0, a1, a2).await }

// loglog_archive::Archiver::new returns Send
fn _1943(a0: loglog::Client, a1: &str, a2: std::option::Option<std::string::String>) { fn needs(_:
    impl Send) {} needs(<loglog_archive::Archiver>::new(a0, a1, a2)) }

// loglog_archive::Archiver::new returns Sync
fn _1944(a0: loglog::Client, a1: &str, a2: std::option::Option<std::string::String>) { fn needs(_:
    impl Sync) {} needs(<loglog_archive::Archiver>::new(a0, a1, a2)) }

// loglog_archive::Archiver::cursor
fn _1945<'it>(a0: &'it loglog_archive::Archiver) -> &'it str {
    <loglog_archive::Archiver>::cursor(a0) }

// loglog_archive::Archiver::cursor_for
fn _1946(a0: &str) -> std::string::String { <loglog_archive::Archiver>::cursor_for(a0) }

// loglog_archive::Archiver::round
async fn _1947<'it>(a0: &'it mut loglog_archive::Archiver, a1: impl
    std::ops::Fn(loglog_archive::ArchiverEvent)) -> std::result::Result<loglog::Offset,
    loglog_archive::ArchiveError> { <loglog_archive::Archiver>::round(a0, a1).await }

// loglog_archive::Archiver::round returns Send
fn _1948<'it>(a0: &'it mut loglog_archive::Archiver, a1: impl Send + Sync +
    std::ops::Fn(loglog_archive::ArchiverEvent)) { fn needs(_: impl Send) {}
    needs(<loglog_archive::Archiver>::round(a0, a1)) }

// loglog_archive::Archiver traits
fn _1949() where loglog_archive::Archiver: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::fmt::Debug {}

// loglog_archive::ArchiverEvent
fn _1950(it: loglog_archive::ArchiverEvent) -> loglog_archive::ArchiverEvent { it }

// loglog_archive::ArchiverEvent::Left
fn _1951(mut it: loglog_archive::ArchiverEvent) { if let loglog_archive::ArchiverEvent::Left { .. }
    = it {} }

// loglog_archive::ArchiverEvent::Left.0
fn _1952(mut it: loglog_archive::ArchiverEvent) { if let loglog_archive::ArchiverEvent::Left { 0:
    field, .. } = &mut it { let _: *mut std::ops::Range<loglog::Offset> = &raw mut *field; } }

// loglog_archive::ArchiverEvent::Left literal
fn _1953(mut it: loglog_archive::ArchiverEvent) { it = loglog_archive::ArchiverEvent::Left(any()); }

// loglog_archive::ArchiverEvent::Hole
fn _1954(mut it: loglog_archive::ArchiverEvent) { if let loglog_archive::ArchiverEvent::Hole { .. }
    = it {} }

// loglog_archive::ArchiverEvent::Hole.0
fn _1955(mut it: loglog_archive::ArchiverEvent) { if let loglog_archive::ArchiverEvent::Hole { 0:
    field, .. } = &mut it { let _: *mut std::ops::Range<loglog::Offset> = &raw mut *field; } }

// loglog_archive::ArchiverEvent::Hole literal
fn _1956(mut it: loglog_archive::ArchiverEvent) { it = loglog_archive::ArchiverEvent::Hole(any()); }

// loglog_archive::ArchiverEvent::NoCursor
fn _1957(mut it: loglog_archive::ArchiverEvent) { if let loglog_archive::ArchiverEvent::NoCursor {
    .. } = it {} }

// loglog_archive::ArchiverEvent::NoCursor.0
fn _1958(mut it: loglog_archive::ArchiverEvent) { if let loglog_archive::ArchiverEvent::NoCursor {
    0: field, .. } = &mut it { let _: *mut loglog::Error = &raw mut *field; } }

// loglog_archive::ArchiverEvent::NoCursor literal
fn _1959(mut it: loglog_archive::ArchiverEvent) { it =
    loglog_archive::ArchiverEvent::NoCursor(any()); }

// loglog_archive::ArchiverEvent::NotDeleted
fn _1960(mut it: loglog_archive::ArchiverEvent) { if let loglog_archive::ArchiverEvent::NotDeleted {
    .. } = it {} }

// loglog_archive::ArchiverEvent::NotDeleted.0
fn _1961(mut it: loglog_archive::ArchiverEvent) { if let loglog_archive::ArchiverEvent::NotDeleted {
    0: field, .. } = &mut it { let _: *mut loglog_archive::ArchiveError = &raw mut *field; } }

// loglog_archive::ArchiverEvent::NotDeleted literal
fn _1962(mut it: loglog_archive::ArchiverEvent) { it =
    loglog_archive::ArchiverEvent::NotDeleted(any()); }

// loglog_archive::ArchiverEvent exhaustive match
fn _1963(mut it: loglog_archive::ArchiverEvent) { match it { loglog_archive::ArchiverEvent::Left {
    .. } => {} loglog_archive::ArchiverEvent::Hole { .. } => {}
    loglog_archive::ArchiverEvent::NoCursor { .. } => {} loglog_archive::ArchiverEvent::NotDeleted {
    .. } => {} } }

// loglog_archive::ArchiverEvent traits
fn _1964() where loglog_archive::ArchiverEvent: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::fmt::Debug {}

// loglog_archive::Description
fn _1965(it: loglog_archive::Description) -> loglog_archive::Description { it }

// loglog_archive::Description.cluster
fn _1966(mut it: loglog_archive::Description) { let _: *mut loglog::ClusterId = &raw mut it.cluster;
    }

// loglog_archive::Description.level
fn _1967(mut it: loglog_archive::Description) { let _: *mut u32 = &raw mut it.level; }

// loglog_archive::Description.segment_bytes_max
fn _1968(mut it: loglog_archive::Description) { let _: *mut u64 = &raw mut it.segment_bytes_max; }

// loglog_archive::Description literal
fn _1969(mut it: loglog_archive::Description) { it = loglog_archive::Description { cluster: any(),
    level: any(), segment_bytes_max: any() }; }

// loglog_archive::Description traits
fn _1970() where loglog_archive::Description: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::marker::Copy + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize
    {}

// loglog_archive::Description: serde::de::Deserialize<'de>
fn _1971<'any, 'de>() { fn needs<'any, 'de>() where loglog_archive::Description:
    serde::de::Deserialize<'de> {} needs() }

// loglog_archive::Scanned
fn _1972(it: loglog_archive::Scanned) -> loglog_archive::Scanned { it }

// loglog_archive::Scanned.header
fn _1973(mut it: loglog_archive::Scanned) { let _: *mut _ = &raw mut it.header; }

// loglog_archive::Scanned.end
fn _1974(mut it: loglog_archive::Scanned) { let _: *mut loglog::Offset = &raw mut it.end; }

// loglog_archive::Scanned.next_index
fn _1975(mut it: loglog_archive::Scanned) { let _: *mut _ = &raw mut it.next_index; }

// loglog_archive::Scanned.entries
fn _1976(mut it: loglog_archive::Scanned) { let _: *mut u64 = &raw mut it.entries; }

// loglog_archive::Scanned literal
fn _1977(mut it: loglog_archive::Scanned) { it = loglog_archive::Scanned { header: any(), end:
    any(), next_index: any(), entries: any() }; }

// loglog_archive::Scanned traits
fn _1978() where loglog_archive::Scanned: std::marker::Send + std::marker::Sync + std::marker::Unpin
    + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug {}

// loglog_archive::SegmentScan
fn _1979(it: loglog_archive::SegmentScan) -> loglog_archive::SegmentScan { it }

// loglog_archive::SegmentScan::scanned
const fn _1980<'it>(a0: &'it loglog_archive::SegmentScan) -> loglog_archive::Scanned {
    <loglog_archive::SegmentScan>::scanned(a0) }

// loglog_archive::SegmentScan::next
async fn _1981<'it>(a0: &'it mut loglog_archive::SegmentScan) ->
    std::result::Result<std::option::Option<bytes::Bytes>, loglog_archive::ArchiveError> {
    <loglog_archive::SegmentScan>::next(a0).await }

// loglog_archive::SegmentScan::next returns Send
fn _1982<'it>(a0: &'it mut loglog_archive::SegmentScan) { fn needs(_: impl Send) {}
    needs(<loglog_archive::SegmentScan>::next(a0)) }

// loglog_archive::SegmentScan traits
fn _1983() where loglog_archive::SegmentScan: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::fmt::Debug {}

// loglog_archive::connect
async fn _1984(a0: loglog::ClientBuilder, a1: &str) -> std::result::Result<loglog::Client,
    loglog_archive::ArchiveError> { loglog_archive::connect(a0, a1).await }

// loglog_archive::connect returns Send
fn _1985(a0: loglog::ClientBuilder, a1: &str) { fn needs(_: impl Send) {}
    needs(loglog_archive::connect(a0, a1)) }

// loglog_archive::connect_lazily
async fn _1986(a0: loglog::ClientBuilder, a1: &str) -> std::result::Result<loglog::Client,
    loglog_archive::ArchiveError> { loglog_archive::connect_lazily(a0, a1).await }

// loglog_archive::connect_lazily returns Send
fn _1987(a0: loglog::ClientBuilder, a1: &str) { fn needs(_: impl Send) {}
    needs(loglog_archive::connect_lazily(a0, a1)) }

// loglog_archive::is_archive_url
fn _1988(a0: &str) -> bool { loglog_archive::is_archive_url(a0) }

// loglog_archive::on_notice
fn _1989(a0: fn(&str)) { loglog_archive::on_notice(a0) }

// loglog_sim::Check
fn _1990<S>(it: loglog_sim::Check<S>) -> loglog_sim::Check<S> { it }

// loglog_sim::Check::program
fn _1991<S, F>(a0: loglog_sim::Check<S>, a1: impl std::ops::Fn(loglog_sim::Host) -> F +
    std::marker::Send + std::marker::Sync + 'static) -> loglog_sim::Check<S> where S:
    loglog::StateMachine + std::cmp::PartialEq + std::fmt::Debug + 'static, F:
    std::future::Future<Output = std::result::Result<(), std::boxed::Box<dyn std::error::Error>>> +
    'static { <loglog_sim::Check<S>>::program::<F>(a0, a1) }

// loglog_sim::Check::invariant
fn _1992<S>(a0: loglog_sim::Check<S>, a1: impl std::convert::Into<std::string::String>, a2: impl
    std::ops::Fn(&S) -> bool + std::marker::Send + std::marker::Sync + 'static) ->
    loglog_sim::Check<S> where S: loglog::StateMachine + std::cmp::PartialEq + std::fmt::Debug +
    'static { <loglog_sim::Check<S>>::invariant(a0, a1, a2) }

// loglog_sim::Check::run
fn _1993<S>(a0: loglog_sim::Check<S>, a1: impl std::iter::IntoIterator<Item = u64>) where S:
    loglog::StateMachine + std::cmp::PartialEq + std::fmt::Debug + 'static {
    <loglog_sim::Check<S>>::run(a0, a1) }

// loglog_sim::Check::try_run
fn _1994<S>(a0: loglog_sim::Check<S>, a1: impl std::iter::IntoIterator<Item = u64>) ->
    std::result::Result<(), std::string::String> where S: loglog::StateMachine + std::cmp::PartialEq
    + std::fmt::Debug + 'static { <loglog_sim::Check<S>>::try_run(a0, a1) }

// loglog_sim::Check<S>: std::marker::Send
fn _1995<'any, S>() { fn needs<'any, S>() where loglog_sim::Check<S>: std::marker::Send {}
    needs::<S>() }

// loglog_sim::Check<S>: std::marker::Sync
fn _1996<'any, S>() { fn needs<'any, S>() where loglog_sim::Check<S>: std::marker::Sync {}
    needs::<S>() }

// loglog_sim::Check<S>: std::marker::Unpin
fn _1997<'any, S>() { fn needs<'any, S>() where loglog_sim::Check<S>: std::marker::Unpin {}
    needs::<S>() }

// loglog_sim::Detail
fn _1998(it: loglog_sim::Detail) -> loglog_sim::Detail { it }

// loglog_sim::Detail::Hash
fn _1999(mut it: loglog_sim::Detail) { if let loglog_sim::Detail::Hash { .. } = it {} }

// loglog_sim::Detail::Hash literal
fn _2000(mut it: loglog_sim::Detail) { it = loglog_sim::Detail::Hash; }

// loglog_sim::Detail::Events
fn _2001(mut it: loglog_sim::Detail) { if let loglog_sim::Detail::Events { .. } = it {} }

// loglog_sim::Detail::Events literal
fn _2002(mut it: loglog_sim::Detail) { it = loglog_sim::Detail::Events; }

// loglog_sim::Detail::Traffic
fn _2003(mut it: loglog_sim::Detail) { if let loglog_sim::Detail::Traffic { .. } = it {} }

// loglog_sim::Detail::Traffic literal
fn _2004(mut it: loglog_sim::Detail) { it = loglog_sim::Detail::Traffic; }

// loglog_sim::Detail exhaustive match
fn _2005(mut it: loglog_sim::Detail) { match it { loglog_sim::Detail::Hash { .. } => {}
    loglog_sim::Detail::Events { .. } => {} loglog_sim::Detail::Traffic { .. } => {} } }

// loglog_sim::Detail traits
fn _2006() where loglog_sim::Detail: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq +
    std::cmp::PartialOrd + std::cmp::Ord {}

// loglog_sim::Ear
fn _2007(it: loglog_sim::Ear) -> loglog_sim::Ear { it }

// loglog_sim::Ear is an alias
fn _2008(mut it: loglog_sim::Ear) { let _: *mut std::boxed::Box<dyn
    std::ops::FnMut(&loglog_sim::Said<'_>) + std::marker::Send> = &raw mut it; }

// loglog_sim::Host
fn _2009(it: loglog_sim::Host) -> loglog_sim::Host { it }

// loglog_sim::Host.log
fn _2010(mut it: loglog_sim::Host) { let _: *mut loglog::Client = &raw mut it.log; }

// loglog_sim::Host.number
fn _2011(mut it: loglog_sim::Host) { let _: *mut u32 = &raw mut it.number; }

// loglog_sim::Host.dir
fn _2012(mut it: loglog_sim::Host) { let _: *mut std::path::PathBuf = &raw mut it.dir; }

// loglog_sim::Host literal
fn _2013(mut it: loglog_sim::Host) { it = loglog_sim::Host { log: any(), number: any(), dir: any()
    }; }

// loglog_sim::Host traits
fn _2014() where loglog_sim::Host: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::fmt::Debug {}

// loglog_sim::Machine
fn _2015(it: loglog_sim::Machine) -> loglog_sim::Machine { it }

// loglog_sim::Machine::address
fn _2016<'it>(a0: &'it loglog_sim::Machine) -> std::net::IpAddr { <loglog_sim::Machine>::address(a0)
    }

// loglog_sim::Machine::disk
fn _2017<'it>(a0: &'it loglog_sim::Machine) {
    std::mem::forget::<&_>(<loglog_sim::Machine>::disk(a0)) }

// loglog_sim::Machine::set_disk_time
fn _2018<'it>(a0: &'it loglog_sim::Machine, a1: std::time::Duration, a2: std::time::Duration) {
    <loglog_sim::Machine>::set_disk_time(a0, a1, a2) }

// loglog_sim::Machine::reset_disk_time
fn _2019<'it>(a0: &'it loglog_sim::Machine) { <loglog_sim::Machine>::reset_disk_time(a0) }

// loglog_sim::Machine::set_clock_error
fn _2020<'it>(a0: &'it loglog_sim::Machine, a1: i64) { <loglog_sim::Machine>::set_clock_error(a0,
    a1) }

// loglog_sim::Machine::pause
fn _2021<'it>(a0: &'it loglog_sim::Machine, a1: std::time::Duration) {
    <loglog_sim::Machine>::pause(a0, a1) }

// loglog_sim::Machine::cut_power_after
fn _2022<'it>(a0: &'it loglog_sim::Machine, a1: u64) { <loglog_sim::Machine>::cut_power_after(a0,
    a1) }

// loglog_sim::Machine::heal
fn _2023<'it>(a0: &'it loglog_sim::Machine) { <loglog_sim::Machine>::heal(a0) }

// loglog_sim::Machine::has_power
fn _2024<'it>(a0: &'it loglog_sim::Machine) -> bool { <loglog_sim::Machine>::has_power(a0) }

// loglog_sim::Machine::run
fn _2025<'it, T: 'static>(a0: &'it loglog_sim::Machine, a1: impl std::future::Future<Output = T> +
    'static) -> loglog_sim::Process<T> { <loglog_sim::Machine>::run::<T>(a0, a1) }

// loglog_sim::Machine::kill
async fn _2026<'it>(a0: &'it loglog_sim::Machine) { <loglog_sim::Machine>::kill(a0).await }

// loglog_sim::Machine::kill returns Send
fn _2027<'it>(a0: &'it loglog_sim::Machine) { fn needs(_: impl Send) {}
    needs(<loglog_sim::Machine>::kill(a0)) }

// loglog_sim::Machine::kill returns Sync
fn _2028<'it>(a0: &'it loglog_sim::Machine) { fn needs(_: impl Sync) {}
    needs(<loglog_sim::Machine>::kill(a0)) }

// loglog_sim::Machine::cut_power
async fn _2029<'it>(a0: &'it loglog_sim::Machine) { <loglog_sim::Machine>::cut_power(a0,
    any::<_>()).await }

// loglog_sim::Machine::cut_power returns Send
fn _2030<'it>(a0: &'it loglog_sim::Machine) { fn needs(_: impl Send) {}
    needs(<loglog_sim::Machine>::cut_power(a0, any::<_>())) }

// loglog_sim::Machine::cut_power returns Sync
fn _2031<'it>(a0: &'it loglog_sim::Machine) { fn needs(_: impl Sync) {}
    needs(<loglog_sim::Machine>::cut_power(a0, any::<_>())) }

// loglog_sim::Machine traits
fn _2032() where loglog_sim::Machine: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug {}

// loglog_sim::Network
fn _2033(it: loglog_sim::Network) -> loglog_sim::Network { it }

// loglog_sim::Network::listen_in
fn _2034<'it>(a0: &'it loglog_sim::Network, a1: loglog_sim::Ear) {
    <loglog_sim::Network>::listen_in(a0, a1) }

// loglog_sim::Network::set_quality
fn _2035<'it>(a0: &'it loglog_sim::Network, a1: loglog_sim::Quality) {
    <loglog_sim::Network>::set_quality(a0, a1) }

// loglog_sim::Network::set_line_quality
fn _2036<'it>(a0: &'it loglog_sim::Network, a1: std::net::IpAddr, a2: std::net::IpAddr, a3:
    loglog_sim::Quality) { <loglog_sim::Network>::set_line_quality(a0, a1, a2, a3) }

// loglog_sim::Network::cut
fn _2037<'it>(a0: &'it loglog_sim::Network, a1: std::net::IpAddr, a2: std::net::IpAddr) {
    <loglog_sim::Network>::cut(a0, a1, a2) }

// loglog_sim::Network::mend
fn _2038<'it>(a0: &'it loglog_sim::Network, a1: std::net::IpAddr, a2: std::net::IpAddr) {
    <loglog_sim::Network>::mend(a0, a1, a2) }

// loglog_sim::Network::reset
fn _2039<'it>(a0: &'it loglog_sim::Network, a1: std::net::IpAddr, a2: std::net::IpAddr) {
    <loglog_sim::Network>::reset(a0, a1, a2) }

// loglog_sim::Network traits
fn _2040() where loglog_sim::Network: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug {}

// loglog_sim::Process
fn _2041<T>(it: loglog_sim::Process<T>) -> loglog_sim::Process<T> { it }

// loglog_sim::Process::ended
fn _2042<'it, T>(a0: &'it mut loglog_sim::Process<T>) -> std::option::Option<T> {
    <loglog_sim::Process<T>>::ended(a0) }

// loglog_sim::Process<T>: std::marker::Send
fn _2043<'any, T>() where T: std::marker::Send { fn needs<'any, T>() where T: std::marker::Send,
    loglog_sim::Process<T>: std::marker::Send {} needs::<T>() }

// loglog_sim::Process<T>: std::marker::Sync
fn _2044<'any, T>() where T: std::marker::Send { fn needs<'any, T>() where T: std::marker::Send,
    loglog_sim::Process<T>: std::marker::Sync {} needs::<T>() }

// loglog_sim::Process<T>: std::marker::Unpin
fn _2045<'any, T>() { fn needs<'any, T>() where loglog_sim::Process<T>: std::marker::Unpin {}
    needs::<T>() }

// loglog_sim::Process<T>: std::fmt::Debug
fn _2046<'any, T: std::fmt::Debug>() { fn needs<'any, T: std::fmt::Debug>() where
    loglog_sim::Process<T>: std::fmt::Debug {} needs::<T>() }

// loglog_sim::Process<T>: std::future::Future<Output = std::option::Option<T>>
fn _2047<'any, T>() { fn needs<'any, T>() where loglog_sim::Process<T>: std::future::Future<Output =
    std::option::Option<T>> {} needs::<T>() }

// loglog_sim::Quality
fn _2048(it: loglog_sim::Quality) -> loglog_sim::Quality { it }

// loglog_sim::Quality.latency
fn _2049(mut it: loglog_sim::Quality) { let _: *mut (std::time::Duration, std::time::Duration) =
    &raw mut it.latency; }

// loglog_sim::Quality.bytes_per_second
fn _2050(mut it: loglog_sim::Quality) { let _: *mut std::option::Option<u64> = &raw mut
    it.bytes_per_second; }

// loglog_sim::Quality.loss
fn _2051(mut it: loglog_sim::Quality) { let _: *mut f64 = &raw mut it.loss; }

// loglog_sim::Quality literal
fn _2052(mut it: loglog_sim::Quality) { it = loglog_sim::Quality { latency: any(), bytes_per_second:
    any(), loss: any() }; }

// loglog_sim::Quality traits
fn _2053() where loglog_sim::Quality: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::default::Default {}

// loglog_sim::Run
fn _2054<T>(it: loglog_sim::Run<T>) -> loglog_sim::Run<T> { it }

// loglog_sim::Run.result
fn _2055<T>(mut it: loglog_sim::Run<T>) { let _: *mut std::result::Result<T, std::string::String> =
    &raw mut it.result; }

// loglog_sim::Run.panics
fn _2056<T>(mut it: loglog_sim::Run<T>) { let _: *mut std::vec::Vec<std::string::String> = &raw mut
    it.panics; }

// loglog_sim::Run.time
fn _2057<T>(mut it: loglog_sim::Run<T>) { let _: *mut std::time::Duration = &raw mut it.time; }

// loglog_sim::Run.hash
fn _2058<T>(mut it: loglog_sim::Run<T>) { let _: *mut u64 = &raw mut it.hash; }

// loglog_sim::Run.transcript
fn _2059<T>(mut it: loglog_sim::Run<T>) { let _: *mut std::vec::Vec<std::string::String> = &raw mut
    it.transcript; }

// loglog_sim::Run literal
fn _2060<T>(mut it: loglog_sim::Run<T>) { it = loglog_sim::Run { result: any(), panics: any(), time:
    any(), hash: any(), transcript: any() }; }

// loglog_sim::Run<T>: std::marker::Send
fn _2061<'any, T>() where T: std::marker::Send { fn needs<'any, T>() where T: std::marker::Send,
    loglog_sim::Run<T>: std::marker::Send {} needs::<T>() }

// loglog_sim::Run<T>: std::marker::Sync
fn _2062<'any, T>() where T: std::marker::Sync { fn needs<'any, T>() where T: std::marker::Sync,
    loglog_sim::Run<T>: std::marker::Sync {} needs::<T>() }

// loglog_sim::Run<T>: std::marker::Unpin
fn _2063<'any, T>() where T: std::marker::Unpin { fn needs<'any, T>() where T: std::marker::Unpin,
    loglog_sim::Run<T>: std::marker::Unpin {} needs::<T>() }

// loglog_sim::Run<T>: std::panic::UnwindSafe
fn _2064<'any, T>() where T: std::panic::UnwindSafe { fn needs<'any, T>() where T:
    std::panic::UnwindSafe, loglog_sim::Run<T>: std::panic::UnwindSafe {} needs::<T>() }

// loglog_sim::Run<T>: std::panic::RefUnwindSafe
fn _2065<'any, T>() where T: std::panic::RefUnwindSafe { fn needs<'any, T>() where T:
    std::panic::RefUnwindSafe, loglog_sim::Run<T>: std::panic::RefUnwindSafe {} needs::<T>() }

// loglog_sim::Run<T>: std::fmt::Debug
fn _2066<'any, T: std::fmt::Debug>() { fn needs<'any, T: std::fmt::Debug>() where
    loglog_sim::Run<T>: std::fmt::Debug {} needs::<T>() }

// loglog_sim::Said
fn _2067<'a>(it: loglog_sim::Said<'a>) -> loglog_sim::Said<'a> { it }

// loglog_sim::Said.connection
fn _2068<'a>(mut it: loglog_sim::Said<'a>) { let _: *mut u64 = &raw mut it.connection; }

// loglog_sim::Said.from
fn _2069<'a>(mut it: loglog_sim::Said<'a>) { let _: *mut std::net::SocketAddr = &raw mut it.from; }

// loglog_sim::Said.to
fn _2070<'a>(mut it: loglog_sim::Said<'a>) { let _: *mut std::net::SocketAddr = &raw mut it.to; }

// loglog_sim::Said.bytes
fn _2071<'a>(mut it: loglog_sim::Said<'a>) { let _: *mut &'a [u8] = &raw mut it.bytes; }

// loglog_sim::Said literal
fn _2072<'a>(mut it: loglog_sim::Said<'a>) { it = loglog_sim::Said { connection: any(), from: any(),
    to: any(), bytes: any() }; }

// loglog_sim::Said<'a>: std::marker::Send
fn _2073<'any, 'a>() { fn needs<'any, 'a>() where loglog_sim::Said<'a>: std::marker::Send {} needs()
    }

// loglog_sim::Said<'a>: std::marker::Sync
fn _2074<'any, 'a>() { fn needs<'any, 'a>() where loglog_sim::Said<'a>: std::marker::Sync {} needs()
    }

// loglog_sim::Said<'a>: std::marker::Unpin
fn _2075<'any, 'a>() { fn needs<'any, 'a>() where loglog_sim::Said<'a>: std::marker::Unpin {}
    needs() }

// loglog_sim::Said<'a>: std::panic::UnwindSafe
fn _2076<'any, 'a>() { fn needs<'any, 'a>() where loglog_sim::Said<'a>: std::panic::UnwindSafe {}
    needs() }

// loglog_sim::Said<'a>: std::panic::RefUnwindSafe
fn _2077<'any, 'a>() { fn needs<'any, 'a>() where loglog_sim::Said<'a>: std::panic::RefUnwindSafe {}
    needs() }

// loglog_sim::Said<'a>: std::clone::Clone
fn _2078<'any, 'a>() { fn needs<'any, 'a>() where loglog_sim::Said<'a>: std::clone::Clone {} needs()
    }

// loglog_sim::Said<'a>: std::marker::Copy
fn _2079<'any, 'a>() { fn needs<'any, 'a>() where loglog_sim::Said<'a>: std::marker::Copy {} needs()
    }

// loglog_sim::Said<'a>: std::fmt::Debug
fn _2080<'any, 'a>() { fn needs<'any, 'a>() where loglog_sim::Said<'a>: std::fmt::Debug {} needs() }

// loglog_sim::Seed
fn _2081(it: loglog_sim::Seed) -> loglog_sim::Seed { it }

// loglog_sim::Seed.0
fn _2082(mut it: loglog_sim::Seed) { let _: *mut u64 = &raw mut it.0; }

// loglog_sim::Seed literal
fn _2083(mut it: loglog_sim::Seed) { it = loglog_sim::Seed(any()); }

// loglog_sim::Seed::stream
fn _2084(a0: loglog_sim::Seed, a1: &str) -> rand::rngs::StdRng { <loglog_sim::Seed>::stream(a0, a1)
    }

// loglog_sim::Seed traits
fn _2085() where loglog_sim::Seed: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq {}

// loglog_sim::ServiceCheck
fn _2086<S>(it: loglog_sim::ServiceCheck<S>) -> loglog_sim::ServiceCheck<S> { it }

// loglog_sim::ServiceCheck::program
fn _2087<S: loglog::Service + std::cmp::PartialEq + std::fmt::Debug, F>(a0:
    loglog_sim::ServiceCheck<S>, a1: impl std::ops::Fn(loglog_sim::Host) -> F + std::marker::Send +
    std::marker::Sync + 'static) -> loglog_sim::ServiceCheck<S> where F: std::future::Future<Output
    = std::result::Result<(), std::boxed::Box<dyn std::error::Error>>> + 'static {
    <loglog_sim::ServiceCheck<S>>::program::<F>(a0, a1) }

// loglog_sim::ServiceCheck::invariant
fn _2088<S: loglog::Service + std::cmp::PartialEq + std::fmt::Debug>(a0:
    loglog_sim::ServiceCheck<S>, a1: impl std::convert::Into<std::string::String>, a2: impl
    std::ops::Fn(&S) -> bool + std::marker::Send + std::marker::Sync + 'static) ->
    loglog_sim::ServiceCheck<S> { <loglog_sim::ServiceCheck<S>>::invariant(a0, a1, a2) }

// loglog_sim::ServiceCheck::run
fn _2089<S: loglog::Service + std::cmp::PartialEq + std::fmt::Debug>(a0:
    loglog_sim::ServiceCheck<S>, a1: impl std::iter::IntoIterator<Item = u64>) {
    <loglog_sim::ServiceCheck<S>>::run(a0, a1) }

// loglog_sim::ServiceCheck::try_run
fn _2090<S: loglog::Service + std::cmp::PartialEq + std::fmt::Debug>(a0:
    loglog_sim::ServiceCheck<S>, a1: impl std::iter::IntoIterator<Item = u64>) ->
    std::result::Result<(), std::string::String> { <loglog_sim::ServiceCheck<S>>::try_run(a0, a1) }

// loglog_sim::ServiceCheck<S>: std::marker::Send
fn _2091<'any, S>() { fn needs<'any, S>() where loglog_sim::ServiceCheck<S>: std::marker::Send {}
    needs::<S>() }

// loglog_sim::ServiceCheck<S>: std::marker::Sync
fn _2092<'any, S>() { fn needs<'any, S>() where loglog_sim::ServiceCheck<S>: std::marker::Sync {}
    needs::<S>() }

// loglog_sim::ServiceCheck<S>: std::marker::Unpin
fn _2093<'any, S>() { fn needs<'any, S>() where loglog_sim::ServiceCheck<S>: std::marker::Unpin {}
    needs::<S>() }

// loglog_sim::Transcript
fn _2094(it: loglog_sim::Transcript) -> loglog_sim::Transcript { it }

// loglog_sim::Transcript::add
fn _2095<'it>(a0: &'it loglog_sim::Transcript, a1: &str) { <loglog_sim::Transcript>::add(a0, a1) }

// loglog_sim::Transcript::hash
fn _2096<'it>(a0: &'it loglog_sim::Transcript) -> u64 { <loglog_sim::Transcript>::hash(a0) }

// loglog_sim::Transcript::take_lines
fn _2097<'it>(a0: &'it loglog_sim::Transcript) -> std::vec::Vec<std::string::String> {
    <loglog_sim::Transcript>::take_lines(a0) }

// loglog_sim::Transcript traits
fn _2098() where loglog_sim::Transcript: std::marker::Send + std::marker::Sync + std::marker::Unpin
    + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug {}

// loglog_sim::World
fn _2099(it: loglog_sim::World) -> loglog_sim::World { it }

// loglog_sim::World::machine
fn _2100<'it>(a0: &'it loglog_sim::World, a1: std::net::IpAddr) -> loglog_sim::Machine {
    <loglog_sim::World>::machine(a0, a1) }

// loglog_sim::World::network
const fn _2101<'it>(a0: &'it loglog_sim::World) -> &'it loglog_sim::Network {
    <loglog_sim::World>::network(a0) }

// loglog_sim::World::transcript
const fn _2102<'it>(a0: &'it loglog_sim::World) -> &'it loglog_sim::Transcript {
    <loglog_sim::World>::transcript(a0) }

// loglog_sim::World::chance
fn _2103<'it>(a0: &'it loglog_sim::World, a1: &str) -> rand::rngs::StdRng {
    <loglog_sim::World>::chance(a0, a1) }

// loglog_sim::World traits
fn _2104() where loglog_sim::World: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug {}

// loglog_sim::check
fn _2105<S>(a0: impl std::ops::Fn() -> S + std::marker::Send + std::marker::Sync + 'static) ->
    loglog_sim::Check<S> where S: loglog::StateMachine + std::cmp::PartialEq + std::fmt::Debug +
    'static { loglog_sim::check::<S>(a0) }

// loglog_sim::check_service
fn _2106<S>(a0: &str, a1: impl std::ops::Fn() -> S + std::marker::Send + std::marker::Sync +
    'static) -> loglog_sim::ServiceCheck<S> where S: loglog::Service + std::cmp::PartialEq +
    std::fmt::Debug { loglog_sim::check_service::<S>(a0, a1) }

// loglog_sim::cluster
use loglog_sim::cluster as _;

// loglog_sim::cluster::CLIENT_PORT
fn _2108() { let _: u16 = const { loglog_sim::cluster::CLIENT_PORT }; }

// loglog_sim::cluster::DATA_DIR
fn _2109() { let _: &str = const { loglog_sim::cluster::DATA_DIR }; }

// loglog_sim::cluster::PEER_PORT
fn _2110() { let _: u16 = const { loglog_sim::cluster::PEER_PORT }; }

// loglog_sim::cluster::SimulatedNode
fn _2111(it: loglog_sim::cluster::SimulatedNode) -> loglog_sim::cluster::SimulatedNode { it }

// loglog_sim::cluster::SimulatedNode::new
fn _2112(a0: &loglog_sim::World, a1: u32, a2: u32) -> loglog_sim::cluster::SimulatedNode {
    <loglog_sim::cluster::SimulatedNode>::new(a0, a1, a2, |_: &mut _| any::<()>()) }

// loglog_sim::cluster::SimulatedNode::machine
const fn _2113<'it>(a0: &'it loglog_sim::cluster::SimulatedNode) -> &'it loglog_sim::Machine {
    <loglog_sim::cluster::SimulatedNode>::machine(a0) }

// loglog_sim::cluster::SimulatedNode::wipe
fn _2114<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode, a1: usize) {
    <loglog_sim::cluster::SimulatedNode>::wipe(a0, a1) }

// loglog_sim::cluster::SimulatedNode::set_tick
const fn _2115<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode, a1: std::time::Duration) {
    <loglog_sim::cluster::SimulatedNode>::set_tick(a0, a1) }

// loglog_sim::cluster::SimulatedNode::start
fn _2116<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) {
    <loglog_sim::cluster::SimulatedNode>::start(a0) }

// loglog_sim::cluster::SimulatedNode::ended
async fn _2117<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) ->
    std::option::Option<std::result::Result<(), std::string::String>> {
    <loglog_sim::cluster::SimulatedNode>::ended(a0).await }

// loglog_sim::cluster::SimulatedNode::ended returns Send
fn _2118<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) { fn needs(_: impl Send) {}
    needs(<loglog_sim::cluster::SimulatedNode>::ended(a0)) }

// loglog_sim::cluster::SimulatedNode::ended returns Sync
fn _2119<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) { fn needs(_: impl Sync) {}
    needs(<loglog_sim::cluster::SimulatedNode>::ended(a0)) }

// loglog_sim::cluster::SimulatedNode::is_running
const fn _2120<'it>(a0: &'it loglog_sim::cluster::SimulatedNode) -> bool {
    <loglog_sim::cluster::SimulatedNode>::is_running(a0) }

// loglog_sim::cluster::SimulatedNode::kill
async fn _2121<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) {
    <loglog_sim::cluster::SimulatedNode>::kill(a0).await }

// loglog_sim::cluster::SimulatedNode::kill returns Send
fn _2122<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) { fn needs(_: impl Send) {}
    needs(<loglog_sim::cluster::SimulatedNode>::kill(a0)) }

// loglog_sim::cluster::SimulatedNode::kill returns Sync
fn _2123<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) { fn needs(_: impl Sync) {}
    needs(<loglog_sim::cluster::SimulatedNode>::kill(a0)) }

// loglog_sim::cluster::SimulatedNode::cut_power
async fn _2124<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) {
    <loglog_sim::cluster::SimulatedNode>::cut_power(a0, any::<_>()).await }

// loglog_sim::cluster::SimulatedNode::cut_power returns Send
fn _2125<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) { fn needs(_: impl Send) {}
    needs(<loglog_sim::cluster::SimulatedNode>::cut_power(a0, any::<_>())) }

// loglog_sim::cluster::SimulatedNode::cut_power returns Sync
fn _2126<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) { fn needs(_: impl Sync) {}
    needs(<loglog_sim::cluster::SimulatedNode>::cut_power(a0, any::<_>())) }

// loglog_sim::cluster::SimulatedNode::stop
async fn _2127<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) -> std::result::Result<(),
    std::string::String> { <loglog_sim::cluster::SimulatedNode>::stop(a0).await }

// loglog_sim::cluster::SimulatedNode::stop returns Send
fn _2128<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) { fn needs(_: impl Send) {}
    needs(<loglog_sim::cluster::SimulatedNode>::stop(a0)) }

// loglog_sim::cluster::SimulatedNode::stop returns Sync
fn _2129<'it>(a0: &'it mut loglog_sim::cluster::SimulatedNode) { fn needs(_: impl Sync) {}
    needs(<loglog_sim::cluster::SimulatedNode>::stop(a0)) }

// loglog_sim::cluster::SimulatedNode traits
fn _2130() where loglog_sim::cluster::SimulatedNode: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::fmt::Debug {}

// loglog_sim::cluster::client_machine
fn _2131(a0: &loglog_sim::World, a1: u32) -> loglog_sim::Machine {
    loglog_sim::cluster::client_machine(a0, a1) }

// loglog_sim::cluster::endpoints
fn _2132(a0: impl std::iter::IntoIterator<Item = u32>) -> std::string::String {
    loglog_sim::cluster::endpoints(a0) }

// loglog_sim::cluster::new_member
fn _2133(a0: loglog::NodeId) -> loglog::NewMember { loglog_sim::cluster::new_member(a0) }

// loglog_sim::cluster::node_address
fn _2134(a0: u32) -> std::net::IpAddr { loglog_sim::cluster::node_address(a0) }

// loglog_sim::elapsed
fn _2135() -> std::time::Duration { loglog_sim::elapsed() }

// loglog_sim::faults
use loglog_sim::faults as _;

// loglog_sim::faults::Cluster
fn _2137(it: loglog_sim::faults::Cluster) -> loglog_sim::faults::Cluster { it }

// loglog_sim::faults::Cluster.nodes
fn _2138(mut it: loglog_sim::faults::Cluster) { let _: *mut
    std::vec::Vec<loglog_sim::cluster::SimulatedNode> = &raw mut it.nodes; }

// loglog_sim::faults::Cluster.spares
fn _2139(mut it: loglog_sim::faults::Cluster) { let _: *mut std::collections::BTreeSet<usize> = &raw
    mut it.spares; }

// loglog_sim::faults::Cluster.chance
fn _2140(mut it: loglog_sim::faults::Cluster) { let _: *mut rand::rngs::StdRng = &raw mut it.chance;
    }

// loglog_sim::faults::Cluster::new
fn _2141(a0: &loglog_sim::World, a1: std::vec::Vec<loglog_sim::cluster::SimulatedNode>, a2:
    rand::rngs::StdRng, a3: (std::time::Duration, std::time::Duration)) ->
    loglog_sim::faults::Cluster { <loglog_sim::faults::Cluster>::new(a0, a1, a2, a3) }

// loglog_sim::faults::Cluster::in_service
fn _2142<'it>(a0: &'it loglog_sim::faults::Cluster) -> std::vec::Vec<usize> {
    <loglog_sim::faults::Cluster>::in_service(a0) }

// loglog_sim::faults::Cluster::draw_survival
fn _2143<'it>(a0: &'it mut loglog_sim::faults::Cluster) {
    std::mem::forget::<_>(<loglog_sim::faults::Cluster>::draw_survival(a0)) }

// loglog_sim::faults::Cluster::kill
async fn _2144<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize) {
    <loglog_sim::faults::Cluster>::kill(a0, a1).await }

// loglog_sim::faults::Cluster::kill returns Send
fn _2145<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize) { fn needs(_: impl Send) {}
    needs(<loglog_sim::faults::Cluster>::kill(a0, a1)) }

// loglog_sim::faults::Cluster::kill returns Sync
fn _2146<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize) { fn needs(_: impl Sync) {}
    needs(<loglog_sim::faults::Cluster>::kill(a0, a1)) }

// loglog_sim::faults::Cluster::cut_power
async fn _2147<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize) {
    <loglog_sim::faults::Cluster>::cut_power(a0, a1, any::<_>()).await }

// loglog_sim::faults::Cluster::cut_power returns Send
fn _2148<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize) { fn needs(_: impl Send) {}
    needs(<loglog_sim::faults::Cluster>::cut_power(a0, a1, any::<_>())) }

// loglog_sim::faults::Cluster::cut_power returns Sync
fn _2149<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize) { fn needs(_: impl Sync) {}
    needs(<loglog_sim::faults::Cluster>::cut_power(a0, a1, any::<_>())) }

// loglog_sim::faults::Cluster::pause
fn _2150<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize) -> std::time::Duration {
    <loglog_sim::faults::Cluster>::pause(a0, a1) }

// loglog_sim::faults::Cluster::slow_disk
fn _2151<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize, a2: (u64, u64)) ->
    std::time::Duration { <loglog_sim::faults::Cluster>::slow_disk(a0, a1, a2) }

// loglog_sim::faults::Cluster::drift
async fn _2152<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize) -> std::time::Duration {
    <loglog_sim::faults::Cluster>::drift(a0, a1).await }

// loglog_sim::faults::Cluster::drift returns Send
fn _2153<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize) { fn needs(_: impl Send) {}
    needs(<loglog_sim::faults::Cluster>::drift(a0, a1)) }

// loglog_sim::faults::Cluster::drift returns Sync
fn _2154<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize) { fn needs(_: impl Sync) {}
    needs(<loglog_sim::faults::Cluster>::drift(a0, a1)) }

// loglog_sim::faults::Cluster::set_clock
fn _2155<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize) -> i64 {
    <loglog_sim::faults::Cluster>::set_clock(a0, a1) }

// loglog_sim::faults::Cluster::cut_lines
fn _2156<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: &[(usize, usize)], a2:
    std::time::Duration) { <loglog_sim::faults::Cluster>::cut_lines(a0, a1, a2) }

// loglog_sim::faults::Cluster::cut_lines_where
fn _2157<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: impl std::ops::FnMut(&mut
    rand::rngs::StdRng, usize, usize) -> bool) -> std::vec::Vec<(usize, usize)> {
    <loglog_sim::faults::Cluster>::cut_lines_where(a0, a1) }

// loglog_sim::faults::Cluster::reset_connections
fn _2158<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: usize) -> std::option::Option<usize> {
    <loglog_sim::faults::Cluster>::reset_connections(a0, a1) }

// loglog_sim::faults::Cluster::undo_later
fn _2159<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: loglog_sim::faults::Undo) {
    <loglog_sim::faults::Cluster>::undo_later(a0, a1) }

// loglog_sim::faults::Cluster::undo_after
fn _2160<'it>(a0: &'it mut loglog_sim::faults::Cluster, a1: std::time::Duration, a2:
    loglog_sim::faults::Undo) { <loglog_sim::faults::Cluster>::undo_after(a0, a1, a2) }

// loglog_sim::faults::Cluster::next_undo
fn _2161<'it>(a0: &'it loglog_sim::faults::Cluster) -> std::option::Option<tokio::time::Instant> {
    <loglog_sim::faults::Cluster>::next_undo(a0) }

// loglog_sim::faults::Cluster::undo_due
async fn _2162<'it>(a0: &'it mut loglog_sim::faults::Cluster) {
    <loglog_sim::faults::Cluster>::undo_due(a0).await }

// loglog_sim::faults::Cluster::undo_due returns Send
fn _2163<'it>(a0: &'it mut loglog_sim::faults::Cluster) { fn needs(_: impl Send) {}
    needs(<loglog_sim::faults::Cluster>::undo_due(a0)) }

// loglog_sim::faults::Cluster::undo_due returns Sync
fn _2164<'it>(a0: &'it mut loglog_sim::faults::Cluster) { fn needs(_: impl Sync) {}
    needs(<loglog_sim::faults::Cluster>::undo_due(a0)) }

// loglog_sim::faults::Cluster::heal
async fn _2165<'it>(a0: &'it mut loglog_sim::faults::Cluster) {
    <loglog_sim::faults::Cluster>::heal(a0).await }

// loglog_sim::faults::Cluster::heal returns Send
fn _2166<'it>(a0: &'it mut loglog_sim::faults::Cluster) { fn needs(_: impl Send) {}
    needs(<loglog_sim::faults::Cluster>::heal(a0)) }

// loglog_sim::faults::Cluster::heal returns Sync
fn _2167<'it>(a0: &'it mut loglog_sim::faults::Cluster) { fn needs(_: impl Sync) {}
    needs(<loglog_sim::faults::Cluster>::heal(a0)) }

// loglog_sim::faults::Cluster traits
fn _2168() where loglog_sim::faults::Cluster: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::fmt::Debug {}

// loglog_sim::faults::RESTART
fn _2169() { let _: std::time::Duration = const { loglog_sim::faults::RESTART }; }

// loglog_sim::faults::TICK
fn _2170() { let _: std::time::Duration = const { loglog_sim::faults::TICK }; }

// loglog_sim::faults::Undo
fn _2171(it: loglog_sim::faults::Undo) -> loglog_sim::faults::Undo { it }

// loglog_sim::faults::Undo::Off
fn _2172(mut it: loglog_sim::faults::Undo) { if let loglog_sim::faults::Undo::Off { .. } = it {} }

// loglog_sim::faults::Undo::Off.0
fn _2173(mut it: loglog_sim::faults::Undo) { if let loglog_sim::faults::Undo::Off { 0: field, .. } =
    &mut it { let _: *mut usize = &raw mut *field; } }

// loglog_sim::faults::Undo::Off literal
fn _2174(mut it: loglog_sim::faults::Undo) { it = loglog_sim::faults::Undo::Off(any()); }

// loglog_sim::faults::Undo::Cut
fn _2175(mut it: loglog_sim::faults::Undo) { if let loglog_sim::faults::Undo::Cut { .. } = it {} }

// loglog_sim::faults::Undo::Cut.0
fn _2176(mut it: loglog_sim::faults::Undo) { if let loglog_sim::faults::Undo::Cut { 0: field, .. } =
    &mut it { let _: *mut usize = &raw mut *field; } }

// loglog_sim::faults::Undo::Cut.1
fn _2177(mut it: loglog_sim::faults::Undo) { if let loglog_sim::faults::Undo::Cut { 1: field, .. } =
    &mut it { let _: *mut usize = &raw mut *field; } }

// loglog_sim::faults::Undo::Cut literal
fn _2178(mut it: loglog_sim::faults::Undo) { it = loglog_sim::faults::Undo::Cut(any(), any()); }

// loglog_sim::faults::Undo::SlowDisk
fn _2179(mut it: loglog_sim::faults::Undo) { if let loglog_sim::faults::Undo::SlowDisk { .. } = it
    {} }

// loglog_sim::faults::Undo::SlowDisk.0
fn _2180(mut it: loglog_sim::faults::Undo) { if let loglog_sim::faults::Undo::SlowDisk { 0: field,
    .. } = &mut it { let _: *mut usize = &raw mut *field; } }

// loglog_sim::faults::Undo::SlowDisk literal
fn _2181(mut it: loglog_sim::faults::Undo) { it = loglog_sim::faults::Undo::SlowDisk(any()); }

// loglog_sim::faults::Undo::FullDisk
fn _2182(mut it: loglog_sim::faults::Undo) { if let loglog_sim::faults::Undo::FullDisk { .. } = it
    {} }

// loglog_sim::faults::Undo::FullDisk.0
fn _2183(mut it: loglog_sim::faults::Undo) { if let loglog_sim::faults::Undo::FullDisk { 0: field,
    .. } = &mut it { let _: *mut usize = &raw mut *field; } }

// loglog_sim::faults::Undo::FullDisk literal
fn _2184(mut it: loglog_sim::faults::Undo) { it = loglog_sim::faults::Undo::FullDisk(any()); }

// loglog_sim::faults::Undo::Drift
fn _2185(mut it: loglog_sim::faults::Undo) { if let loglog_sim::faults::Undo::Drift { .. } = it {} }

// loglog_sim::faults::Undo::Drift.0
fn _2186(mut it: loglog_sim::faults::Undo) { if let loglog_sim::faults::Undo::Drift { 0: field, .. }
    = &mut it { let _: *mut usize = &raw mut *field; } }

// loglog_sim::faults::Undo::Drift literal
fn _2187(mut it: loglog_sim::faults::Undo) { it = loglog_sim::faults::Undo::Drift(any()); }

// loglog_sim::faults::Undo exhaustive match
fn _2188(mut it: loglog_sim::faults::Undo) { match it { loglog_sim::faults::Undo::Off { .. } => {}
    loglog_sim::faults::Undo::Cut { .. } => {} loglog_sim::faults::Undo::SlowDisk { .. } => {}
    loglog_sim::faults::Undo::FullDisk { .. } => {} loglog_sim::faults::Undo::Drift { .. } => {} } }

// loglog_sim::faults::Undo traits
fn _2189() where loglog_sim::faults::Undo: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::marker::Copy + std::fmt::Debug {}

// loglog_sim::run
fn _2190<T, F>(a0: loglog_sim::Seed, a1: loglog_sim::Detail, a2: impl
    std::ops::FnOnce(loglog_sim::World) -> F + std::marker::Send + 'static) -> loglog_sim::Run<T>
    where T: std::marker::Send + 'static, F: std::future::Future<Output = T> + 'static {
    loglog_sim::run::<T, F>(a0, a1, a2) }

// loglog::Managed.segment.base_offset
fn _2191() { let mut it = like(&any::<loglog::Managed>().segment).unwrap(); let _: *mut
    loglog::Offset = &raw mut it.base_offset; }

// loglog::Managed.segment.base_index
fn _2192() { let mut it = like(&any::<loglog::Managed>().segment).unwrap(); let _: *mut u64 = &raw
    mut it.base_index; }

// loglog::Managed.segment.term
fn _2193() { let mut it = like(&any::<loglog::Managed>().segment).unwrap(); let _: *mut u64 = &raw
    mut it.term; }

// loglog::Managed.segment.previous_term
fn _2194() { let mut it = like(&any::<loglog::Managed>().segment).unwrap(); let _: *mut u64 = &raw
    mut it.previous_term; }

// loglog::Managed.segment.end
fn _2195() { let mut it = like(&any::<loglog::Managed>().segment).unwrap(); let _: *mut
    loglog::Offset = &raw mut it.end; }

// loglog::Managed.segment.is_sealed
fn _2196() { let mut it = like(&any::<loglog::Managed>().segment).unwrap(); let _: *mut bool = &raw
    mut it.is_sealed; }

// loglog::Managed.segment.bytes_max
fn _2197() { let mut it = like(&any::<loglog::Managed>().segment).unwrap(); let _: *mut u64 = &raw
    mut it.bytes_max; }

// loglog::Managed.segment.header()
fn _2198() { let mut it = like(&any::<loglog::Managed>().segment).unwrap(); let _: _ =
    it.header(any::<loglog::ClusterId>()); }

// loglog::Managed.segment traits
fn _2199() { let mut it = like(&any::<loglog::Managed>().segment).unwrap(); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize) {} needs(it) }

// loglog::Status.severity traits
fn _2200() { let mut it = like(&any::<loglog::Status>().severity).unwrap(); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord +
    serde::ser::Serialize + std::fmt::Display) {} needs(it) }

// loglog::Status.hold.cursor
fn _2201() { let mut it = like(&any::<loglog::Status>().hold).unwrap(); let _: *mut
    std::string::String = &raw mut it.cursor; }

// loglog::Status.hold.bytes
fn _2202() { let mut it = like(&any::<loglog::Status>().hold).unwrap(); let _: *mut u64 = &raw mut
    it.bytes; }

// loglog::Status.hold.left_s
fn _2203() { let mut it = like(&any::<loglog::Status>().hold).unwrap(); let _: *mut u64 = &raw mut
    it.left_s; }

// loglog::Status.hold traits
fn _2204() { let mut it = like(&any::<loglog::Status>().hold).unwrap(); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug + std::default::Default +
    std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize) {} needs(it) }

// loglog::Welcome.members.node
fn _2205() { let mut it = like(&any::<loglog::Welcome>().members).remove(0); let _: *mut
    loglog::NodeId = &raw mut it.node; }

// loglog::Welcome.members.address
fn _2206() { let mut it = like(&any::<loglog::Welcome>().members).remove(0); let _: *mut
    std::string::String = &raw mut it.address; }

// loglog::Welcome.members traits
fn _2207() { let mut it = like(&any::<loglog::Welcome>().members).remove(0); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq +
    std::cmp::Eq + serde::ser::Serialize) {} needs(it) }

// loglog::Welcome.limits.payload_bytes_max
fn _2208() { let mut it = like(&any::<loglog::Welcome>().limits); let _: *mut u64 = &raw mut
    it.payload_bytes_max; }

// loglog::Welcome.limits.frame_bytes_max
fn _2209() { let mut it = like(&any::<loglog::Welcome>().limits); let _: *mut u64 = &raw mut
    it.frame_bytes_max; }

// loglog::Welcome.limits.read_bytes_max
fn _2210() { let mut it = like(&any::<loglog::Welcome>().limits); let _: *mut u64 = &raw mut
    it.read_bytes_max; }

// loglog::Welcome.limits.read_wait_ms_max
fn _2211() { let mut it = like(&any::<loglog::Welcome>().limits); let _: *mut u64 = &raw mut
    it.read_wait_ms_max; }

// loglog::Welcome.limits.writer_appends_max
fn _2212() { let mut it = like(&any::<loglog::Welcome>().limits); let _: *mut u64 = &raw mut
    it.writer_appends_max; }

// loglog::Welcome.limits.connection_bytes_max
fn _2213() { let mut it = like(&any::<loglog::Welcome>().limits); let _: *mut u64 = &raw mut
    it.connection_bytes_max; }

// loglog::Welcome.limits traits
fn _2214() { let mut it = like(&any::<loglog::Welcome>().limits); fn needs(_: impl std::marker::Send
    + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe +
    std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq +
    serde::ser::Serialize) {} needs(it) }

// loglog::config::ActorsConfig.measure
fn _2215() { let mut it = any::<loglog::config::ActorsConfig>(); let _: *mut bool = &raw mut
    it.measure; }

// loglog::config::ActorsConfig traits
fn _2216() { let mut it = any::<loglog::config::ActorsConfig>(); fn needs(_: impl std::marker::Send
    + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe +
    std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize
    + std::default::Default) {} needs(it) }

// loglog::config::AdvertiseConfig.client
fn _2217() { let mut it = any::<loglog::config::AdvertiseConfig>(); let _: *mut
    std::option::Option<std::string::String> = &raw mut it.client; }

// loglog::config::AdvertiseConfig.peer
fn _2218() { let mut it = any::<loglog::config::AdvertiseConfig>(); let _: *mut
    std::option::Option<std::string::String> = &raw mut it.peer; }

// loglog::config::AdvertiseConfig traits
fn _2219() { let mut it = any::<loglog::config::AdvertiseConfig>(); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq +
    std::cmp::Eq + serde::ser::Serialize + std::default::Default) {} needs(it) }

// loglog::config::ClusterConfig.id
fn _2220() { let mut it = any::<loglog::config::ClusterConfig>(); let _: *mut
    std::option::Option<loglog::ClusterId> = &raw mut it.id; }

// loglog::config::ClusterConfig.nodes
fn _2221() { let mut it = any::<loglog::config::ClusterConfig>(); let _: *mut std::vec::Vec<_> =
    &raw mut it.nodes; }

// loglog::config::ClusterConfig.join
fn _2222() { let mut it = any::<loglog::config::ClusterConfig>(); let _: *mut bool = &raw mut
    it.join; }

// loglog::config::ClusterConfig traits
fn _2223() { let mut it = any::<loglog::config::ClusterConfig>(); fn needs(_: impl std::marker::Send
    + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe +
    std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize
    + std::default::Default) {} needs(it) }

// loglog::config::ConnectionConfig.bytes_max
fn _2224() { let mut it = any::<loglog::config::ConnectionConfig>(); let _: *mut loglog::Length =
    &raw mut it.bytes_max; }

// loglog::config::ConnectionConfig.max
fn _2225() { let mut it = any::<loglog::config::ConnectionConfig>(); let _: *mut u32 = &raw mut
    it.max; }

// loglog::config::ConnectionConfig.busy_poll
fn _2226() { let mut it = any::<loglog::config::ConnectionConfig>(); let _: *mut std::time::Duration
    = &raw mut it.busy_poll; }

// loglog::config::ConnectionConfig traits
fn _2227() { let mut it = any::<loglog::config::ConnectionConfig>(); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq +
    std::cmp::Eq + serde::ser::Serialize + std::default::Default) {} needs(it) }

// loglog::config::DataConfig.dir
fn _2228() { let mut it = any::<loglog::config::DataConfig>(); let _: *mut std::path::PathBuf = &raw
    mut it.dir; }

// loglog::config::DataConfig.create
fn _2229() { let mut it = any::<loglog::config::DataConfig>(); let _: *mut bool = &raw mut
    it.create; }

// loglog::config::DataConfig.free_min
fn _2230() { let mut it = any::<loglog::config::DataConfig>(); let _: *mut loglog::Length = &raw mut
    it.free_min; }

// loglog::config::DataConfig.accept_loss
fn _2231() { let mut it = any::<loglog::config::DataConfig>(); let _: *mut bool = &raw mut
    it.accept_loss; }

// loglog::config::DataConfig.direct_io
fn _2232() { let mut it = any::<loglog::config::DataConfig>(); let _: *mut bool = &raw mut
    it.direct_io; }

// loglog::config::DataConfig.tail_bytes_max
fn _2233() { let mut it = any::<loglog::config::DataConfig>(); let _: *mut loglog::Length = &raw mut
    it.tail_bytes_max; }

// loglog::config::DataConfig traits
fn _2234() { let mut it = any::<loglog::config::DataConfig>(); fn needs(_: impl std::marker::Send +
    std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe +
    std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize
    + std::default::Default) {} needs(it) }

// loglog::config::DebugConfig.faults
fn _2235() { let mut it = any::<loglog::config::DebugConfig>(); let _: *mut bool = &raw mut
    it.faults; }

// loglog::config::DebugConfig traits
fn _2236() { let mut it = any::<loglog::config::DebugConfig>(); fn needs(_: impl std::marker::Send +
    std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe +
    std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize
    + std::default::Default) {} needs(it) }

// loglog::config::Effective::options().settings
fn _2237() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut _ = &raw mut it.settings;
    }

// loglog::config::Effective::options().consensus
fn _2238() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut _ = &raw mut it.consensus;
    }

// loglog::config::Effective::options().disk
fn _2239() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut std::sync::Arc<_> = &raw
    mut it.disk; }

// Not checked: the types without a public name in loglog::config::Effective::options().disk

// loglog::config::Effective::options().config
fn _2241() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::vec::Vec<(std::string::String, std::string::String)> = &raw mut it.config; }

// loglog::config::Effective::options().log_control
fn _2242() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::option::Option<std::sync::Arc<_>> = &raw mut it.log_control; }

// Not checked: the types without a public name in loglog::config::Effective::options().log_control

// loglog::config::Effective::options().health
fn _2244() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::option::Option<tokio::sync::watch::Sender<_>> = &raw mut it.health; }

// Not checked: the types without a public name in loglog::config::Effective::options().health

// loglog::config::Effective::options().reloads
fn _2246() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::option::Option<tokio::sync::watch::Receiver<_>> = &raw mut it.reloads; }

// Not checked: the types without a public name in loglog::config::Effective::options().reloads

// loglog::config::Effective::options().parts
fn _2248() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::vec::Vec<std::sync::Arc<_>> = &raw mut it.parts; }

// Not checked: the types without a public name in loglog::config::Effective::options().parts

// loglog::config::Effective::options().version
fn _2250() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut &'static str = &raw mut
    it.version; }

// loglog::config::Effective::options() traits
fn _2251() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); fn needs(_: impl std::marker::Send +
    std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug) {} needs(it) }

// loglog::config::IdentityConfig.id
fn _2252() { let mut it = any::<loglog::config::IdentityConfig>(); let _: *mut loglog::NodeId = &raw
    mut it.id; }

// loglog::config::IdentityConfig traits
fn _2253() { let mut it = any::<loglog::config::IdentityConfig>(); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq +
    std::cmp::Eq + serde::ser::Serialize + std::default::Default) {} needs(it) }

// loglog::config::ListenConfig.client
fn _2254() { let mut it = any::<loglog::config::ListenConfig>(); let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.client; }

// loglog::config::ListenConfig.unix
fn _2255() { let mut it = any::<loglog::config::ListenConfig>(); let _: *mut
    std::option::Option<std::path::PathBuf> = &raw mut it.unix; }

// loglog::config::ListenConfig.unix_mode
fn _2256() { let mut it = any::<loglog::config::ListenConfig>(); let _: *mut u32 = &raw mut
    it.unix_mode; }

// loglog::config::ListenConfig.peer
fn _2257() { let mut it = any::<loglog::config::ListenConfig>(); let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.peer; }

// loglog::config::ListenConfig.admin
fn _2258() { let mut it = any::<loglog::config::ListenConfig>(); let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.admin; }

// loglog::config::ListenConfig traits
fn _2259() { let mut it = any::<loglog::config::ListenConfig>(); fn needs(_: impl std::marker::Send
    + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe +
    std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize
    + std::default::Default) {} needs(it) }

// loglog::config::NodeAddress.id
fn _2260() { let mut it = any::<loglog::config::NodeAddress>(); let _: *mut loglog::NodeId = &raw
    mut it.id; }

// loglog::config::NodeAddress.peer
fn _2261() { let mut it = any::<loglog::config::NodeAddress>(); let _: *mut std::string::String =
    &raw mut it.peer; }

// loglog::config::NodeAddress.client
fn _2262() { let mut it = any::<loglog::config::NodeAddress>(); let _: *mut std::string::String =
    &raw mut it.client; }

// loglog::config::NodeAddress traits
fn _2263() { let mut it = any::<loglog::config::NodeAddress>(); fn needs(_: impl std::marker::Send +
    std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe +
    std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq +
    serde::ser::Serialize) {} needs(it) }

// loglog::config::NodeConfig.settings.cluster
fn _2264() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.cluster; }

// loglog::config::NodeConfig.settings.node
fn _2265() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.node; }

// loglog::config::NodeConfig.settings.data
fn _2266() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.data; }

// loglog::config::NodeConfig.settings.listen
fn _2267() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.listen; }

// loglog::config::NodeConfig.settings.advertise
fn _2268() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.advertise; }

// loglog::config::NodeConfig.settings.segment
fn _2269() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.segment; }

// loglog::config::NodeConfig.settings.keep
fn _2270() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.keep; }

// loglog::config::NodeConfig.settings.upload
fn _2271() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.upload; }

// loglog::config::NodeConfig.settings.tls
fn _2272() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.tls; }

// loglog::config::NodeConfig.settings.access
fn _2273() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.access; }

// loglog::config::NodeConfig.settings.connection
fn _2274() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.connection; }

// loglog::config::NodeConfig.settings.network
fn _2275() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.network; }

// loglog::config::NodeConfig.settings.peers
fn _2276() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.peers; }

// loglog::config::NodeConfig.settings.raft
fn _2277() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.raft; }

// loglog::config::NodeConfig.settings.actors
fn _2278() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.actors; }

// loglog::config::NodeConfig.settings.debug
fn _2279() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); let _: *mut _ = &raw
    mut it.debug; }

// loglog::config::NodeConfig.settings traits
fn _2280() { let mut it = like(&any::<loglog::config::NodeConfig>().settings); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug + std::default::Default +
    std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize) {} needs(it) }

// loglog::config::PeersConfig.bulk_bytes_per_second
fn _2281() { let mut it = any::<loglog::config::PeersConfig>(); let _: *mut loglog::Length = &raw
    mut it.bulk_bytes_per_second; }

// loglog::config::PeersConfig traits
fn _2282() { let mut it = any::<loglog::config::PeersConfig>(); fn needs(_: impl std::marker::Send +
    std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe +
    std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize
    + std::default::Default) {} needs(it) }

// loglog::config::RaftConfig.tick
fn _2283() { let mut it = any::<loglog::config::RaftConfig>(); let _: *mut std::time::Duration =
    &raw mut it.tick; }

// loglog::config::RaftConfig traits
fn _2284() { let mut it = any::<loglog::config::RaftConfig>(); fn needs(_: impl std::marker::Send +
    std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe +
    std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize
    + std::default::Default) {} needs(it) }

// loglog::config::SegmentConfig.bytes_max
fn _2285() { let mut it = any::<loglog::config::SegmentConfig>(); let _: *mut loglog::Length = &raw
    mut it.bytes_max; }

// loglog::config::SegmentConfig traits
fn _2286() { let mut it = any::<loglog::config::SegmentConfig>(); fn needs(_: impl std::marker::Send
    + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe +
    std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize
    + std::default::Default) {} needs(it) }

// loglog::config::UploadConfig.bytes_max
fn _2287() { let mut it = any::<loglog::config::UploadConfig>(); let _: *mut loglog::Length = &raw
    mut it.bytes_max; }

// loglog::config::UploadConfig traits
fn _2288() { let mut it = any::<loglog::config::UploadConfig>(); fn needs(_: impl std::marker::Send
    + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe +
    std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize
    + std::default::Default) {} needs(it) }

// loglog::node::EndError traits
fn _2289() { let mut it = like(&*any::<loglog::node::EndError>()); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::fmt::Debug + std::error::Error
    + std::fmt::Display) {} needs(it) }

// loglog_archive::Scanned.header.cluster
fn _2290() { let mut it = like(&any::<loglog_archive::Scanned>().header); let _: *mut
    loglog::ClusterId = &raw mut it.cluster; }

// loglog_archive::Scanned.header.base_offset
fn _2291() { let mut it = like(&any::<loglog_archive::Scanned>().header); let _: *mut loglog::Offset
    = &raw mut it.base_offset; }

// loglog_archive::Scanned.header.base_index
fn _2292() { let mut it = like(&any::<loglog_archive::Scanned>().header); let _: *mut _ = &raw mut
    it.base_index; }

// loglog_archive::Scanned.header.term
fn _2293() { let mut it = like(&any::<loglog_archive::Scanned>().header); let _: *mut _ = &raw mut
    it.term; }

// loglog_archive::Scanned.header.previous_term
fn _2294() { let mut it = like(&any::<loglog_archive::Scanned>().header); let _: *mut _ = &raw mut
    it.previous_term; }

// loglog_archive::Scanned.header.encode()
fn _2295() { let mut it = like(&any::<loglog_archive::Scanned>().header); let _: [u8; 64] =
    it.encode(); }

// loglog_archive::Scanned.header traits
fn _2296() { let mut it = like(&any::<loglog_archive::Scanned>().header); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq) {} needs(it) }

// loglog_archive::Scanned.next_index.get()
fn _2297() { let mut it = like(&any::<loglog_archive::Scanned>().next_index); let _: u64 = it.get();
    }

// loglog_archive::Scanned.next_index.next()
fn _2298() { let mut it = like(&any::<loglog_archive::Scanned>().next_index); let _: _ = it.next();
    }

// loglog_archive::Scanned.next_index.previous()
fn _2299() { let mut it = like(&any::<loglog_archive::Scanned>().next_index); let _: _ =
    it.previous(); }

// loglog_archive::Scanned.next_index traits
fn _2300() { let mut it = like(&any::<loglog_archive::Scanned>().next_index); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd +
    std::cmp::Ord + std::hash::Hash + serde::ser::Serialize + std::fmt::Display +
    std::convert::From<u64> + std::str::FromStr) {} needs(it) }

// loglog_sim::Machine::disk().fork()
fn _2301() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _: _
    = it.fork(); }

// loglog_sim::Machine::disk().counts()
fn _2302() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _: _
    = it.counts(); }

// loglog_sim::Machine::disk().power_off_after()
fn _2303() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    () = it.power_off_after(any::<u64>()); }

// loglog_sim::Machine::disk().has_power()
fn _2304() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    bool = it.has_power(); }

// Not checked: the types without a public name in loglog_sim::Machine::disk().power_cut()

// loglog_sim::Machine::disk().kill()
fn _2306() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    () = it.kill(); }

// loglog_sim::Machine::disk().inject()
fn _2307() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    () = it.inject(any::<_>(), any::<u64>(), any::<_>()); }

// loglog_sim::Machine::disk().set_space()
fn _2308() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    () = it.set_space(any::<std::option::Option<u64>>()); }

// loglog_sim::Machine::disk().set_out_of_descriptors()
fn _2309() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    () = it.set_out_of_descriptors(any::<bool>()); }

// loglog_sim::Machine::disk().corrupt()
fn _2310() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    std::io::Result<()> = it.corrupt(any::<&std::path::Path>(), any::<u64>(), any::<u8>()); }

// loglog_sim::Machine::disk().make_unreadable()
fn _2311() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    std::io::Result<()> = it.make_unreadable(any::<&std::path::Path>(), any::<u64>()); }

// loglog_sim::Machine::disk().limit_read_errors()
fn _2312() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    std::io::Result<()> = it.limit_read_errors(any::<&std::path::Path>(), any::<u32>()); }

// loglog_sim::Machine::disk().listen()
fn _2313() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    std::vec::Vec<std::string::String> = it.listen(); }

// loglog_sim::Machine::disk().plant()
fn _2314() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    () = it.plant(any::<&std::path::Path>(), any::<&[u8]>()); }

// loglog_sim::Machine::disk().put_back()
fn _2315() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    () = it.put_back(any::<&std::path::Path>(), any::<&_>()); }

// loglog_sim::Machine::disk().revert()
fn _2316() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    () = it.revert(any::<&_>()); }

// loglog_sim::Machine::disk().lose()
fn _2317() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    () = it.lose(any::<&std::path::Path>()); }

// loglog_sim::Machine::disk().heal()
fn _2318() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    () = it.heal(); }

// loglog_sim::Machine::disk().contents()
fn _2319() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); let _:
    std::io::Result<std::vec::Vec<u8>> = it.contents(any::<&std::path::Path>()); }

// loglog_sim::Machine::disk() traits
fn _2320() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())); fn
    needs(_: impl std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default) {} needs(it) }

// loglog_sim::faults::Cluster::draw_survival() traits
fn _2321() { let mut it = <loglog_sim::faults::Cluster>::draw_survival(any::<&mut
    loglog_sim::faults::Cluster>()); fn needs(_: impl std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::marker::Copy + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq) {} needs(it) }

// loglog::config::Effective::options().consensus.groups_max
fn _2322() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).consensus; let _: *mut usize = &raw mut
    it.groups_max; }

// loglog::config::Effective::options().consensus.group_bytes
fn _2323() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).consensus; let _: *mut loglog::Length =
    &raw mut it.group_bytes; }

// loglog::config::Effective::options().consensus.election_ticks
fn _2324() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).consensus; let _: *mut usize = &raw mut
    it.election_ticks; }

// loglog::config::Effective::options().consensus.heartbeat_ticks
fn _2325() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).consensus; let _: *mut usize = &raw mut
    it.heartbeat_ticks; }

// loglog::config::Effective::options().consensus.free_min
fn _2326() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).consensus; let _: *mut u64 = &raw mut
    it.free_min; }

// loglog::config::Effective::options().consensus.message_batches_max
fn _2327() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).consensus; let _: *mut usize = &raw mut
    it.message_batches_max; }

// loglog::config::Effective::options().consensus.gate_bytes_max
fn _2328() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).consensus; let _: *mut loglog::Length =
    &raw mut it.gate_bytes_max; }

// loglog::config::Effective::options().consensus.recent_bytes_max
fn _2329() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).consensus; let _: *mut usize = &raw mut
    it.recent_bytes_max; }

// loglog::config::Effective::options().consensus.writer_memory
fn _2330() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).consensus; let _: *mut loglog::Length =
    &raw mut it.writer_memory; }

// loglog::config::Effective::options().consensus.accept_loss
fn _2331() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).consensus; let _: *mut bool = &raw mut
    it.accept_loss; }

// loglog::config::Effective::options().consensus.seal_interval
fn _2332() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).consensus; let _: *mut
    std::option::Option<std::time::Duration> = &raw mut it.seal_interval; }

// loglog::config::Effective::options().consensus traits
fn _2333() { let mut it = <loglog::config::Effective>::options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).consensus; fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy + std::fmt::Debug +
    std::default::Default) {} needs(it) }

// loglog::config::NodeConfig.settings.keep.bytes_max
fn _2334() { let mut it = like(&any::<loglog::config::NodeConfig>().settings).keep; let _: *mut
    std::option::Option<loglog::Length> = &raw mut it.bytes_max; }

// loglog::config::NodeConfig.settings.keep.age_max
fn _2335() { let mut it = like(&any::<loglog::config::NodeConfig>().settings).keep; let _: *mut
    std::option::Option<std::time::Duration> = &raw mut it.age_max; }

// loglog::config::NodeConfig.settings.keep.hold_max
fn _2336() { let mut it = like(&any::<loglog::config::NodeConfig>().settings).keep; let _: *mut
    std::time::Duration = &raw mut it.hold_max; }

// loglog::config::NodeConfig.settings.keep.never_before
fn _2337() { let mut it = like(&any::<loglog::config::NodeConfig>().settings).keep; let _: *mut
    std::option::Option<std::time::Duration> = &raw mut it.never_before; }

// loglog::config::NodeConfig.settings.keep traits
fn _2338() { let mut it = like(&any::<loglog::config::NodeConfig>().settings).keep; fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq +
    std::cmp::Eq + serde::ser::Serialize + std::default::Default) {} needs(it) }

// loglog::config::NodeConfig.settings.tls.dir
fn _2339() { let mut it = like(&any::<loglog::config::NodeConfig>().settings).tls; let _: *mut
    std::option::Option<std::path::PathBuf> = &raw mut it.dir; }

// loglog::config::NodeConfig.settings.tls traits
fn _2340() { let mut it = like(&any::<loglog::config::NodeConfig>().settings).tls; fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq +
    std::cmp::Eq + serde::ser::Serialize + std::default::Default) {} needs(it) }

// loglog::config::NodeConfig.settings.access.file
fn _2341() { let mut it = like(&any::<loglog::config::NodeConfig>().settings).access; let _: *mut
    std::option::Option<std::path::PathBuf> = &raw mut it.file; }

// loglog::config::NodeConfig.settings.access.open
fn _2342() { let mut it = like(&any::<loglog::config::NodeConfig>().settings).access; let _: *mut
    bool = &raw mut it.open; }

// loglog::config::NodeConfig.settings.access traits
fn _2343() { let mut it = like(&any::<loglog::config::NodeConfig>().settings).access; fn needs(_:
    impl std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq +
    std::cmp::Eq + serde::ser::Serialize + std::default::Default) {} needs(it) }

// loglog::config::NodeConfig.settings.network.threads
fn _2344() { let mut it = like(&any::<loglog::config::NodeConfig>().settings).network; let _: *mut
    u32 = &raw mut it.threads; }

// loglog::config::NodeConfig.settings.network traits
fn _2345() { let mut it = like(&any::<loglog::config::NodeConfig>().settings).network; fn needs(_:
    impl std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq +
    std::cmp::Eq + serde::ser::Serialize + std::default::Default) {} needs(it) }

// loglog_archive::Scanned.header.term.get()
fn _2346() { let mut it = like(&any::<loglog_archive::Scanned>().header).term; let _: u64 =
    it.get(); }

// loglog_archive::Scanned.header.term.round()
fn _2347() { let mut it = like(&any::<loglog_archive::Scanned>().header).term; let _: u64 =
    it.round(); }

// loglog_archive::Scanned.header.term.tag()
fn _2348() { let mut it = like(&any::<loglog_archive::Scanned>().header).term; let _:
    loglog::TermTag = it.tag(); }

// loglog_archive::Scanned.header.term.next_round()
fn _2349() { let mut it = like(&any::<loglog_archive::Scanned>().header).term; let _: _ =
    it.next_round(any::<u32>()); }

// loglog_archive::Scanned.header.term traits
fn _2350() { let mut it = like(&any::<loglog_archive::Scanned>().header).term; fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd +
    std::cmp::Ord + std::hash::Hash + serde::ser::Serialize + std::fmt::Display) {} needs(it) }

// loglog_sim::Machine::disk().counts().total
fn _2351() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())).counts();
    let _: *mut u64 = &raw mut it.total; }

// loglog_sim::Machine::disk().counts().writes
fn _2352() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())).counts();
    let _: *mut u64 = &raw mut it.writes; }

// loglog_sim::Machine::disk().counts().syncs
fn _2353() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())).counts();
    let _: *mut u64 = &raw mut it.syncs; }

// loglog_sim::Machine::disk().counts().dir_syncs
fn _2354() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())).counts();
    let _: *mut u64 = &raw mut it.dir_syncs; }

// loglog_sim::Machine::disk().counts().names
fn _2355() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())).counts();
    let _: *mut u64 = &raw mut it.names; }

// loglog_sim::Machine::disk().counts().lengths
fn _2356() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())).counts();
    let _: *mut u64 = &raw mut it.lengths; }

// loglog_sim::Machine::disk().counts() traits
fn _2357() { let mut it = like(<loglog_sim::Machine>::disk(any::<&loglog_sim::Machine>())).counts();
    fn needs(_: impl std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq) {} needs(it) }
