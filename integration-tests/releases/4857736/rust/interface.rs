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

// loglog::AppendError
fn _13(it: loglog::AppendError) -> loglog::AppendError { it }

// loglog_client::AppendError
fn _14(it: loglog_client::AppendError) -> loglog::AppendError { it }

// loglog::AppendError::TooLarge
fn _15(mut it: loglog::AppendError) { if let loglog::AppendError::TooLarge { .. } = it {} }

// loglog::AppendError::TooLarge.length
fn _16(mut it: loglog::AppendError) { if let loglog::AppendError::TooLarge { length: field, .. } =
    &mut it { let _: *mut usize = &raw mut *field; } }

// loglog::AppendError::TooLarge.max
fn _17(mut it: loglog::AppendError) { if let loglog::AppendError::TooLarge { max: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::AppendError::TooLarge literal
fn _18(mut it: loglog::AppendError) { it = loglog::AppendError::TooLarge { length: any(), max: any()
    }; }

// loglog::AppendError::NoRoom
fn _19(mut it: loglog::AppendError) { if let loglog::AppendError::NoRoom { .. } = it {} }

// loglog::AppendError::NoRoom.after
fn _20(mut it: loglog::AppendError) { if let loglog::AppendError::NoRoom { after: field, .. } = &mut
    it { let _: *mut std::time::Duration = &raw mut *field; } }

// loglog::AppendError::NoRoom literal
fn _21(mut it: loglog::AppendError) { it = loglog::AppendError::NoRoom { after: any() }; }

// loglog::AppendError::Conflict
fn _22(mut it: loglog::AppendError) { if let loglog::AppendError::Conflict { .. } = it {} }

// loglog::AppendError::Conflict.expected
fn _23(mut it: loglog::AppendError) { if let loglog::AppendError::Conflict { expected: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::AppendError::Conflict.end
fn _24(mut it: loglog::AppendError) { if let loglog::AppendError::Conflict { end: field, .. } = &mut
    it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::AppendError::Conflict literal
fn _25(mut it: loglog::AppendError) { it = loglog::AppendError::Conflict { expected: any(), end:
    any() }; }

// loglog::AppendError::Refused
fn _26(mut it: loglog::AppendError) { if let loglog::AppendError::Refused { .. } = it {} }

// loglog::AppendError::Refused.refusal
fn _27(mut it: loglog::AppendError) { if let loglog::AppendError::Refused { refusal: field, .. } =
    &mut it { let _: *mut loglog::Refusal = &raw mut *field; } }

// loglog::AppendError::Refused.may_have_happened
fn _28(mut it: loglog::AppendError) { if let loglog::AppendError::Refused { may_have_happened:
    field, .. } = &mut it { let _: *mut bool = &raw mut *field; } }

// loglog::AppendError::Refused.writer
fn _29(mut it: loglog::AppendError) { if let loglog::AppendError::Refused { writer: field, .. } =
    &mut it { let _: *mut loglog::WriterId = &raw mut *field; } }

// loglog::AppendError::Refused.sequence
fn _30(mut it: loglog::AppendError) { if let loglog::AppendError::Refused { sequence: field, .. } =
    &mut it { let _: *mut loglog::Sequence = &raw mut *field; } }

// loglog::AppendError::Refused literal
fn _31(mut it: loglog::AppendError) { it = loglog::AppendError::Refused { refusal: any(),
    may_have_happened: any(), writer: any(), sequence: any() }; }

// loglog::AppendError::TimedOut
fn _32(mut it: loglog::AppendError) { if let loglog::AppendError::TimedOut { .. } = it {} }

// loglog::AppendError::TimedOut.after
fn _33(mut it: loglog::AppendError) { if let loglog::AppendError::TimedOut { after: field, .. } =
    &mut it { let _: *mut std::time::Duration = &raw mut *field; } }

// loglog::AppendError::TimedOut.may_have_happened
fn _34(mut it: loglog::AppendError) { if let loglog::AppendError::TimedOut { may_have_happened:
    field, .. } = &mut it { let _: *mut bool = &raw mut *field; } }

// loglog::AppendError::TimedOut.last
fn _35(mut it: loglog::AppendError) { if let loglog::AppendError::TimedOut { last: field, .. } =
    &mut it { let _: *mut std::option::Option<std::string::String> = &raw mut *field; } }

// loglog::AppendError::TimedOut.writer
fn _36(mut it: loglog::AppendError) { if let loglog::AppendError::TimedOut { writer: field, .. } =
    &mut it { let _: *mut loglog::WriterId = &raw mut *field; } }

// loglog::AppendError::TimedOut.sequence
fn _37(mut it: loglog::AppendError) { if let loglog::AppendError::TimedOut { sequence: field, .. } =
    &mut it { let _: *mut loglog::Sequence = &raw mut *field; } }

// loglog::AppendError::TimedOut literal
fn _38(mut it: loglog::AppendError) { it = loglog::AppendError::TimedOut { after: any(),
    may_have_happened: any(), last: any(), writer: any(), sequence: any() }; }

// loglog::AppendError::UnknownOutcome
fn _39(mut it: loglog::AppendError) { if let loglog::AppendError::UnknownOutcome { .. } = it {} }

// loglog::AppendError::UnknownOutcome.writer
fn _40(mut it: loglog::AppendError) { if let loglog::AppendError::UnknownOutcome { writer: field, ..
    } = &mut it { let _: *mut loglog::WriterId = &raw mut *field; } }

// loglog::AppendError::UnknownOutcome.sequence
fn _41(mut it: loglog::AppendError) { if let loglog::AppendError::UnknownOutcome { sequence: field,
    .. } = &mut it { let _: *mut loglog::Sequence = &raw mut *field; } }

// loglog::AppendError::UnknownOutcome literal
fn _42(mut it: loglog::AppendError) { it = loglog::AppendError::UnknownOutcome { writer: any(),
    sequence: any() }; }

// loglog::AppendError::Closed
fn _43(mut it: loglog::AppendError) { if let loglog::AppendError::Closed { .. } = it {} }

// loglog::AppendError::Closed.may_have_happened
fn _44(mut it: loglog::AppendError) { if let loglog::AppendError::Closed { may_have_happened: field,
    .. } = &mut it { let _: *mut bool = &raw mut *field; } }

// loglog::AppendError::Closed literal
fn _45(mut it: loglog::AppendError) { it = loglog::AppendError::Closed { may_have_happened: any() };
    }

// loglog::AppendError::is_retryable
const fn _46<'it>(a0: &'it loglog::AppendError) -> bool { <loglog::AppendError>::is_retryable(a0) }

// loglog::AppendError::may_have_happened
const fn _47<'it>(a0: &'it loglog::AppendError) -> bool {
    <loglog::AppendError>::may_have_happened(a0) }

// loglog::AppendError traits
fn _48() where loglog::AppendError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::LeaseError: std::convert::From<loglog::AppendError>
fn _49() where loglog::LeaseError: std::convert::From<loglog::AppendError> {}

// loglog::AppendOptions
fn _50(it: loglog::AppendOptions) -> loglog::AppendOptions { it }

// loglog_client::AppendOptions
fn _51(it: loglog_client::AppendOptions) -> loglog::AppendOptions { it }

// loglog::AppendOptions.expect_end
fn _52(mut it: loglog::AppendOptions) { let _: *mut std::option::Option<loglog::Offset> = &raw mut
    it.expect_end; }

// loglog::AppendOptions literal
fn _53(mut it: loglog::AppendOptions) { it = loglog::AppendOptions { expect_end: any() }; }

// loglog::AppendOptions traits
fn _54() where loglog::AppendOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Appended
fn _55(it: loglog::Appended) -> loglog::Appended { it }

// loglog_client::Appended
fn _56(it: loglog_client::Appended) -> loglog::Appended { it }

// loglog::Appended.offset
fn _57(mut it: loglog::Appended) { let _: *mut loglog::Offset = &raw mut it.offset; }

// loglog::Appended.end
fn _58(mut it: loglog::Appended) { let _: *mut loglog::Offset = &raw mut it.end; }

// loglog::Appended.term
fn _59(mut it: loglog::Appended) { let _: *mut loglog::Term = &raw mut it.term; }

// loglog::Appended literal
fn _60(mut it: loglog::Appended) { it = loglog::Appended { offset: any(), end: any(), term: any() };
    }

// loglog::Appended traits
fn _61() where loglog::Appended: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::ApplyError
fn _62(it: loglog::ApplyError) -> loglog::ApplyError { it }

// loglog::state_machine::ApplyError
fn _63(it: loglog::state_machine::ApplyError) -> loglog::ApplyError { it }

// loglog_client::ApplyError
fn _64(it: loglog_client::ApplyError) -> loglog::ApplyError { it }

// loglog_client::state_machine::ApplyError
fn _65(it: loglog_client::state_machine::ApplyError) -> loglog::ApplyError { it }

// loglog::ApplyError is an alias
fn _66(mut it: loglog::ApplyError) { let _: *mut std::boxed::Box<dyn std::error::Error +
    std::marker::Send + std::marker::Sync> = &raw mut it; }

// loglog::Change
fn _67(it: loglog::Change) -> loglog::Change { it }

// loglog_client::Change
fn _68(it: loglog_client::Change) -> loglog::Change { it }

// loglog::Change::List
fn _69(mut it: loglog::Change) { if let loglog::Change::List { .. } = it {} }

// loglog::Change::List literal
fn _70(mut it: loglog::Change) { it = loglog::Change::List; }

// loglog::Change::Trim
fn _71(mut it: loglog::Change) { if let loglog::Change::Trim { .. } = it {} }

// loglog::Change::Trim.0
fn _72(mut it: loglog::Change) { if let loglog::Change::Trim { 0: field, .. } = &mut it { let _:
    *mut loglog::Offset = &raw mut *field; } }

// loglog::Change::Trim literal
fn _73(mut it: loglog::Change) { it = loglog::Change::Trim(any()); }

// loglog::Change::Add
fn _74(mut it: loglog::Change) { if let loglog::Change::Add { .. } = it {} }

// loglog::Change::Add.0
fn _75(mut it: loglog::Change) { if let loglog::Change::Add { 0: field, .. } = &mut it { let _: *mut
    loglog::NewMember = &raw mut *field; } }

// loglog::Change::Add literal
fn _76(mut it: loglog::Change) { it = loglog::Change::Add(any()); }

// loglog::Change::Promote
fn _77(mut it: loglog::Change) { if let loglog::Change::Promote { .. } = it {} }

// loglog::Change::Promote.0
fn _78(mut it: loglog::Change) { if let loglog::Change::Promote { 0: field, .. } = &mut it { let _:
    *mut loglog::NodeId = &raw mut *field; } }

// loglog::Change::Promote literal
fn _79(mut it: loglog::Change) { it = loglog::Change::Promote(any()); }

// loglog::Change::Remove
fn _80(mut it: loglog::Change) { if let loglog::Change::Remove { .. } = it {} }

// loglog::Change::Remove.0
fn _81(mut it: loglog::Change) { if let loglog::Change::Remove { 0: field, .. } = &mut it { let _:
    *mut loglog::NodeId = &raw mut *field; } }

// loglog::Change::Remove literal
fn _82(mut it: loglog::Change) { it = loglog::Change::Remove(any()); }

// loglog::Change::Replace
fn _83(mut it: loglog::Change) { if let loglog::Change::Replace { .. } = it {} }

// loglog::Change::Replace.0
fn _84(mut it: loglog::Change) { if let loglog::Change::Replace { 0: field, .. } = &mut it { let _:
    *mut loglog::NewMember = &raw mut *field; } }

// loglog::Change::Replace literal
fn _85(mut it: loglog::Change) { it = loglog::Change::Replace(any()); }

// loglog::Change::Lead
fn _86(mut it: loglog::Change) { if let loglog::Change::Lead { .. } = it {} }

// loglog::Change::Lead.0
fn _87(mut it: loglog::Change) { if let loglog::Change::Lead { 0: field, .. } = &mut it { let _:
    *mut loglog::NodeId = &raw mut *field; } }

// loglog::Change::Lead literal
fn _88(mut it: loglog::Change) { it = loglog::Change::Lead(any()); }

// loglog::Change exhaustive match
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _89(mut it: loglog::Change) { match it { loglog::Change::List { .. } => {} loglog::Change::Trim {
    .. } => {} loglog::Change::Add { .. } => {} loglog::Change::Promote { .. } => {}
    loglog::Change::Remove { .. } => {} loglog::Change::Replace { .. } => {} loglog::Change::Lead {
    .. } => {} } }

// loglog::Change traits
fn _90() where loglog::Change: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::Change: serde::de::Deserialize<'de>
fn _91<'any, 'de>() { fn needs<'any, 'de>() where loglog::Change: serde::de::Deserialize<'de> {}
    needs() }

// loglog::Client
fn _92(it: loglog::Client) -> loglog::Client { it }

// loglog_client::Client
fn _93(it: loglog_client::Client) -> loglog::Client { it }

// loglog::Client::connect
async fn _94(a0: impl std::convert::Into<loglog::Endpoints>) -> std::result::Result<loglog::Client,
    loglog::Error> { <loglog::Client>::connect(a0).await }

// loglog::Client::connect returns Send
fn _95(a0: impl Send + Sync + std::convert::Into<loglog::Endpoints>) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::connect(a0)) }

// loglog::Client::builder
fn _96() -> loglog::ClientBuilder { <loglog::Client>::builder() }

// loglog::Client::append
async fn _97<'it>(a0: &'it loglog::Client, a1: impl std::convert::Into<bytes::Bytes>) ->
    std::result::Result<loglog::Appended, loglog::AppendError> { <loglog::Client>::append(a0,
    a1).await }

// loglog::Client::append returns Send
fn _98<'it>(a0: &'it loglog::Client, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>) { fn
    needs(_: impl Send) {} needs(<loglog::Client>::append(a0, a1)) }

// loglog::Client::append returns Sync
fn _99<'it>(a0: &'it loglog::Client, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>) { fn
    needs(_: impl Sync) {} needs(<loglog::Client>::append(a0, a1)) }

// loglog::Client::append_with
async fn _100<'it>(a0: &'it loglog::Client, a1: impl std::convert::Into<bytes::Bytes>, a2:
    loglog::AppendOptions) -> std::result::Result<loglog::Appended, loglog::AppendError> {
    <loglog::Client>::append_with(a0, a1, a2).await }

// loglog::Client::append_with returns Send
fn _101<'it>(a0: &'it loglog::Client, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>, a2:
    loglog::AppendOptions) { fn needs(_: impl Send) {} needs(<loglog::Client>::append_with(a0, a1,
    a2)) }

// loglog::Client::append_with returns Sync
fn _102<'it>(a0: &'it loglog::Client, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>, a2:
    loglog::AppendOptions) { fn needs(_: impl Sync) {} needs(<loglog::Client>::append_with(a0, a1,
    a2)) }

// loglog::Client::pipeline
fn _103<'it>(a0: &'it loglog::Client, a1: loglog::PipelineOptions) -> loglog::Pipeline {
    <loglog::Client>::pipeline(a0, a1) }

// loglog::Client::ends
#[cfg(any())] // Never compiled: see `contradicted.txt`.
async fn _104<'it>(a0: &'it loglog::Client, a1: bool) -> std::result::Result<loglog::Ends,
    loglog::Error> { <loglog::Client>::ends(a0, a1).await }

// loglog::Client::ends returns Send
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _105<'it>(a0: &'it loglog::Client, a1: bool) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::ends(a0, a1)) }

// loglog::Client::end
#[cfg(any())] // Never compiled: see `contradicted.txt`.
async fn _106<'it>(a0: &'it loglog::Client, a1: bool) -> std::result::Result<loglog::Offset,
    loglog::Error> { <loglog::Client>::end(a0, a1).await }

// loglog::Client::end returns Send
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _107<'it>(a0: &'it loglog::Client, a1: bool) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::end(a0, a1)) }

// loglog::Client::status
async fn _108<'it>(a0: &'it loglog::Client) -> std::result::Result<loglog::Status, loglog::Error> {
    <loglog::Client>::status(a0).await }

// loglog::Client::status returns Send
fn _109<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::status(a0)) }

// loglog::Client::welcome
async fn _110<'it>(a0: &'it loglog::Client) -> std::result::Result<loglog::Welcome, loglog::Error> {
    <loglog::Client>::welcome(a0).await }

// loglog::Client::welcome returns Send
fn _111<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::welcome(a0)) }

// loglog::Client::cluster
async fn _112<'it>(a0: &'it loglog::Client) -> std::result::Result<loglog::ClusterId, loglog::Error>
    { <loglog::Client>::cluster(a0).await }

// loglog::Client::cluster returns Send
fn _113<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::cluster(a0)) }

// loglog::Client::fault
async fn _114<'it>(a0: &'it loglog::Client, a1: impl std::convert::Into<std::string::String>, a2:
    impl std::convert::Into<std::string::String>) -> std::result::Result<(), loglog::Error> {
    <loglog::Client>::fault(a0, a1, a2).await }

// loglog::Client::fault returns Send
fn _115<'it>(a0: &'it loglog::Client, a1: impl Send + Sync +
    std::convert::Into<std::string::String>, a2: impl Send + Sync +
    std::convert::Into<std::string::String>) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::fault(a0, a1, a2)) }

// loglog::Client::manage
async fn _116<'it>(a0: &'it loglog::Client, a1: loglog::Change) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::manage(a0, a1).await }

// loglog::Client::manage returns Send
fn _117<'it>(a0: &'it loglog::Client, a1: loglog::Change) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::manage(a0, a1)) }

// loglog::Client::dry_run
async fn _118<'it>(a0: &'it loglog::Client, a1: loglog::Change) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::dry_run(a0, a1).await }

// loglog::Client::dry_run returns Send
fn _119<'it>(a0: &'it loglog::Client, a1: loglog::Change) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::dry_run(a0, a1)) }

// loglog::Client::members
async fn _120<'it>(a0: &'it loglog::Client) -> std::result::Result<loglog::Managed, loglog::Error> {
    <loglog::Client>::members(a0).await }

// loglog::Client::members returns Send
fn _121<'it>(a0: &'it loglog::Client) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::members(a0)) }

// loglog::Client::trim
async fn _122<'it>(a0: &'it loglog::Client, a1: loglog::Offset) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::trim(a0, a1).await }

// loglog::Client::trim returns Send
fn _123<'it>(a0: &'it loglog::Client, a1: loglog::Offset) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::trim(a0, a1)) }

// loglog::Client::add_member
async fn _124<'it>(a0: &'it loglog::Client, a1: loglog::NewMember) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::add_member(a0, a1).await
    }

// loglog::Client::add_member returns Send
fn _125<'it>(a0: &'it loglog::Client, a1: loglog::NewMember) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::add_member(a0, a1)) }

// loglog::Client::promote
async fn _126<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::promote(a0, a1).await }

// loglog::Client::promote returns Send
fn _127<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::promote(a0, a1)) }

// loglog::Client::remove
async fn _128<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::remove(a0, a1).await }

// loglog::Client::remove returns Send
fn _129<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::remove(a0, a1)) }

// loglog::Client::replace
async fn _130<'it>(a0: &'it loglog::Client, a1: loglog::NewMember) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::replace(a0, a1).await }

// loglog::Client::replace returns Send
fn _131<'it>(a0: &'it loglog::Client, a1: loglog::NewMember) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::replace(a0, a1)) }

// loglog::Client::move_leader
async fn _132<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) ->
    std::result::Result<loglog::Managed, loglog::Error> { <loglog::Client>::move_leader(a0,
    a1).await }

// loglog::Client::move_leader returns Send
fn _133<'it>(a0: &'it loglog::Client, a1: loglog::NodeId) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::move_leader(a0, a1)) }

// loglog::Client::entries
fn _134<'it>(a0: &'it loglog::Client, a1: impl std::ops::RangeBounds<loglog::Offset>) ->
    loglog::Entries { <loglog::Client>::entries(a0, a1) }

// loglog::Client::entries_with
fn _135<'it>(a0: &'it loglog::Client, a1: impl std::ops::RangeBounds<loglog::Offset>, a2:
    loglog::EntriesOptions) -> loglog::Entries { <loglog::Client>::entries_with(a0, a1, a2) }

// loglog::Client::follow
fn _136<'it>(a0: &'it loglog::Client, a1: loglog::Offset) -> loglog::Follow {
    <loglog::Client>::follow(a0, a1) }

// loglog::Client::follow_with
fn _137<'it>(a0: &'it loglog::Client, a1: loglog::Offset, a2: loglog::EntriesOptions) ->
    loglog::Follow { <loglog::Client>::follow_with(a0, a1, a2) }

// loglog::Client::tail_start
async fn _138<'it>(a0: &'it loglog::Client, a1: u64) -> std::result::Result<loglog::Offset,
    loglog::Error> { <loglog::Client>::tail_start(a0, a1).await }

// loglog::Client::tail_start returns Send
fn _139<'it>(a0: &'it loglog::Client, a1: u64) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::tail_start(a0, a1)) }

// loglog::Client::tail_start_before
async fn _140<'it>(a0: &'it loglog::Client, a1: loglog::Ends, a2: u64) ->
    std::result::Result<loglog::Offset, loglog::Error> { <loglog::Client>::tail_start_before(a0, a1,
    a2).await }

// loglog::Client::tail_start_before returns Send
fn _141<'it>(a0: &'it loglog::Client, a1: loglog::Ends, a2: u64) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::tail_start_before(a0, a1, a2)) }

// loglog::Client::read
async fn _142<'it>(a0: &'it loglog::Client, a1: loglog::Offset, a2: loglog::Length) ->
    std::result::Result<loglog::Data, loglog::Error> { <loglog::Client>::read(a0, a1, a2).await }

// loglog::Client::read returns Send
fn _143<'it>(a0: &'it loglog::Client, a1: loglog::Offset, a2: loglog::Length) { fn needs(_: impl
    Send) {} needs(<loglog::Client>::read(a0, a1, a2)) }

// loglog::Client::read_with
async fn _144<'it>(a0: &'it loglog::Client, a1: loglog::ReadOptions) ->
    std::result::Result<loglog::Data, loglog::Error> { <loglog::Client>::read_with(a0, a1).await }

// loglog::Client::read_with returns Send
fn _145<'it>(a0: &'it loglog::Client, a1: loglog::ReadOptions) { fn needs(_: impl Send) {}
    needs(<loglog::Client>::read_with(a0, a1)) }

// loglog::Client traits
fn _146() where loglog::Client: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::fmt::Debug + loglog::Log {}

// loglog::ClientBuilder
fn _147(it: loglog::ClientBuilder) -> loglog::ClientBuilder { it }

// loglog_client::ClientBuilder
fn _148(it: loglog_client::ClientBuilder) -> loglog::ClientBuilder { it }

// loglog::ClientBuilder::endpoints
fn _149(a0: loglog::ClientBuilder, a1: impl std::convert::Into<loglog::Endpoints>) ->
    loglog::ClientBuilder { <loglog::ClientBuilder>::endpoints(a0, a1) }

// loglog::ClientBuilder::cluster
fn _150(a0: loglog::ClientBuilder, a1: loglog::ClusterId) -> loglog::ClientBuilder {
    <loglog::ClientBuilder>::cluster(a0, a1) }

// loglog::ClientBuilder::connect_timeout
fn _151(a0: loglog::ClientBuilder, a1: std::time::Duration) -> loglog::ClientBuilder {
    <loglog::ClientBuilder>::connect_timeout(a0, a1) }

// loglog::ClientBuilder::request_timeout
fn _152(a0: loglog::ClientBuilder, a1: std::time::Duration) -> loglog::ClientBuilder {
    <loglog::ClientBuilder>::request_timeout(a0, a1) }

// loglog::ClientBuilder::append_timeout
fn _153(a0: loglog::ClientBuilder, a1: std::option::Option<std::time::Duration>) ->
    loglog::ClientBuilder { <loglog::ClientBuilder>::append_timeout(a0, a1) }

// loglog::ClientBuilder::append_options
fn _154(a0: loglog::ClientBuilder, a1: loglog::PipelineOptions) -> loglog::ClientBuilder {
    <loglog::ClientBuilder>::append_options(a0, a1) }

// loglog::ClientBuilder::on_damage
fn _155(a0: loglog::ClientBuilder, a1: impl std::ops::Fn(&loglog::Damage) + std::marker::Send +
    std::marker::Sync + 'static) -> loglog::ClientBuilder { <loglog::ClientBuilder>::on_damage(a0,
    a1) }

// loglog::ClientBuilder::busy_poll
fn _156(a0: loglog::ClientBuilder, a1: std::time::Duration) -> loglog::ClientBuilder {
    <loglog::ClientBuilder>::busy_poll(a0, a1) }

// loglog::ClientBuilder::connect
async fn _157(a0: loglog::ClientBuilder) -> std::result::Result<loglog::Client, loglog::Error> {
    <loglog::ClientBuilder>::connect(a0).await }

// loglog::ClientBuilder::connect returns Send
fn _158(a0: loglog::ClientBuilder) { fn needs(_: impl Send) {}
    needs(<loglog::ClientBuilder>::connect(a0)) }

// loglog::ClientBuilder::local
fn _159(a0: loglog::ClientBuilder, a1: loglog::LocalEndpoint) -> loglog::Client {
    <loglog::ClientBuilder>::local(a0, a1) }

// loglog::ClientBuilder traits
fn _160() where loglog::ClientBuilder: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::fmt::Debug {}

// loglog::ClusterId
fn _161(it: loglog::ClusterId) -> loglog::ClusterId { it }

// loglog_client::ClusterId
fn _162(it: loglog_client::ClusterId) -> loglog::ClusterId { it }

// loglog::ClusterId::new
const fn _163(a0: u64) -> std::option::Option<loglog::ClusterId> { <loglog::ClusterId>::new(a0) }

// loglog::ClusterId::get
const fn _164(a0: loglog::ClusterId) -> u64 { <loglog::ClusterId>::get(a0) }

// loglog::ClusterId traits
fn _165() where loglog::ClusterId: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + serde::ser::Serialize
    {}

// loglog::ClusterId: serde::de::Deserialize<'de>
fn _166<'any, 'de>() { fn needs<'any, 'de>() where loglog::ClusterId: serde::de::Deserialize<'de> {}
    needs() }

// loglog::ClusterId traits
fn _167() where loglog::ClusterId: std::fmt::Display + std::str::FromStr {}

// loglog::Code
fn _168(it: loglog::Code) -> loglog::Code { it }

// loglog_client::Code
fn _169(it: loglog_client::Code) -> loglog::Code { it }

// loglog::Code::BadRequest
fn _170(mut it: loglog::Code) { if let loglog::Code::BadRequest { .. } = it {} }

// loglog::Code::BadRequest literal
fn _171(mut it: loglog::Code) { it = loglog::Code::BadRequest; }

// loglog::Code::Version
fn _172(mut it: loglog::Code) { if let loglog::Code::Version { .. } = it {} }

// loglog::Code::Version literal
fn _173(mut it: loglog::Code) { it = loglog::Code::Version; }

// loglog::Code::WrongCluster
fn _174(mut it: loglog::Code) { if let loglog::Code::WrongCluster { .. } = it {} }

// loglog::Code::WrongCluster literal
fn _175(mut it: loglog::Code) { it = loglog::Code::WrongCluster; }

// loglog::Code::TooLarge
fn _176(mut it: loglog::Code) { if let loglog::Code::TooLarge { .. } = it {} }

// loglog::Code::TooLarge literal
fn _177(mut it: loglog::Code) { it = loglog::Code::TooLarge; }

// loglog::Code::Damaged
fn _178(mut it: loglog::Code) { if let loglog::Code::Damaged { .. } = it {} }

// loglog::Code::Damaged literal
fn _179(mut it: loglog::Code) { it = loglog::Code::Damaged; }

// loglog::Code::BeyondEnd
fn _180(mut it: loglog::Code) { if let loglog::Code::BeyondEnd { .. } = it {} }

// loglog::Code::BeyondEnd literal
fn _181(mut it: loglog::Code) { it = loglog::Code::BeyondEnd; }

// loglog::Code::Trimmed
fn _182(mut it: loglog::Code) { if let loglog::Code::Trimmed { .. } = it {} }

// loglog::Code::Trimmed literal
fn _183(mut it: loglog::Code) { it = loglog::Code::Trimmed; }

// loglog::Code::NotLeader
fn _184(mut it: loglog::Code) { if let loglog::Code::NotLeader { .. } = it {} }

// loglog::Code::NotLeader literal
fn _185(mut it: loglog::Code) { it = loglog::Code::NotLeader; }

// loglog::Code::Conflict
fn _186(mut it: loglog::Code) { if let loglog::Code::Conflict { .. } = it {} }

// loglog::Code::Conflict literal
fn _187(mut it: loglog::Code) { it = loglog::Code::Conflict; }

// loglog::Code::OutOfOrder
fn _188(mut it: loglog::Code) { if let loglog::Code::OutOfOrder { .. } = it {} }

// loglog::Code::OutOfOrder literal
fn _189(mut it: loglog::Code) { it = loglog::Code::OutOfOrder; }

// loglog::Code::UnknownWriter
fn _190(mut it: loglog::Code) { if let loglog::Code::UnknownWriter { .. } = it {} }

// loglog::Code::UnknownWriter literal
fn _191(mut it: loglog::Code) { it = loglog::Code::UnknownWriter; }

// loglog::Code::DiskFull
fn _192(mut it: loglog::Code) { if let loglog::Code::DiskFull { .. } = it {} }

// loglog::Code::DiskFull literal
fn _193(mut it: loglog::Code) { it = loglog::Code::DiskFull; }

// loglog::Code::Unavailable
fn _194(mut it: loglog::Code) { if let loglog::Code::Unavailable { .. } = it {} }

// loglog::Code::Unavailable literal
fn _195(mut it: loglog::Code) { it = loglog::Code::Unavailable; }

// loglog::Code::Interrupted
fn _196(mut it: loglog::Code) { if let loglog::Code::Interrupted { .. } = it {} }

// loglog::Code::Interrupted literal
fn _197(mut it: loglog::Code) { it = loglog::Code::Interrupted; }

// loglog::Code::NotUploaded
fn _198(mut it: loglog::Code) { if let loglog::Code::NotUploaded { .. } = it {} }

// loglog::Code::NotUploaded literal
fn _199(mut it: loglog::Code) { it = loglog::Code::NotUploaded; }

// loglog::Code::Forbidden
fn _200(mut it: loglog::Code) { if let loglog::Code::Forbidden { .. } = it {} }

// loglog::Code::Forbidden literal
fn _201(mut it: loglog::Code) { it = loglog::Code::Forbidden; }

// loglog::Code::Internal
fn _202(mut it: loglog::Code) { if let loglog::Code::Internal { .. } = it {} }

// loglog::Code::Internal literal
fn _203(mut it: loglog::Code) { it = loglog::Code::Internal; }

// loglog::Code::TimedOut
fn _204(mut it: loglog::Code) { if let loglog::Code::TimedOut { .. } = it {} }

// loglog::Code::TimedOut literal
fn _205(mut it: loglog::Code) { it = loglog::Code::TimedOut; }

// loglog::Code::Busy
fn _206(mut it: loglog::Code) { if let loglog::Code::Busy { .. } = it {} }

// loglog::Code::Busy literal
fn _207(mut it: loglog::Code) { it = loglog::Code::Busy; }

// loglog::Code::WrongNode
fn _208(mut it: loglog::Code) { if let loglog::Code::WrongNode { .. } = it {} }

// loglog::Code::WrongNode literal
fn _209(mut it: loglog::Code) { it = loglog::Code::WrongNode; }

// loglog::Code::NotMember
fn _210(mut it: loglog::Code) { if let loglog::Code::NotMember { .. } = it {} }

// loglog::Code::NotMember literal
fn _211(mut it: loglog::Code) { it = loglog::Code::NotMember; }

// loglog::Code::ALL
fn _212() { let _: &[loglog::Code] = const { <loglog::Code>::ALL }; }

// loglog::Code::number
const fn _213(a0: loglog::Code) -> u16 { <loglog::Code>::number(a0) }

// loglog::Code::from_number
const fn _214(a0: u16) -> std::option::Option<loglog::Code> { <loglog::Code>::from_number(a0) }

// loglog::Code::name
const fn _215(a0: loglog::Code) -> &'static str { <loglog::Code>::name(a0) }

// loglog::Code::is_retryable
const fn _216(a0: loglog::Code) -> bool { <loglog::Code>::is_retryable(a0) }

// loglog::Code::may_have_happened
const fn _217(a0: loglog::Code) -> bool { <loglog::Code>::may_have_happened(a0) }

// loglog::Code traits
fn _218() where loglog::Code: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Display {}

// loglog::Compression
fn _219(it: loglog::Compression) -> loglog::Compression { it }

// loglog::pack::Compression
fn _220(it: loglog::pack::Compression) -> loglog::Compression { it }

// loglog_client::Compression
fn _221(it: loglog_client::Compression) -> loglog::Compression { it }

// loglog_client::pack::Compression
fn _222(it: loglog_client::pack::Compression) -> loglog::Compression { it }

// loglog::Compression::None
fn _223(mut it: loglog::Compression) { if let loglog::Compression::None { .. } = it {} }

// loglog::Compression::None literal
fn _224(mut it: loglog::Compression) { it = loglog::Compression::None; }

// loglog::Compression::Lz4
fn _225(mut it: loglog::Compression) { if let loglog::Compression::Lz4 { .. } = it {} }

// loglog::Compression::Lz4 literal
fn _226(mut it: loglog::Compression) { it = loglog::Compression::Lz4; }

// loglog::Compression traits
fn _227() where loglog::Compression: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Damage
fn _228(it: loglog::Damage) -> loglog::Damage { it }

// loglog_client::Damage
fn _229(it: loglog_client::Damage) -> loglog::Damage { it }

// loglog::Damage.node
fn _230(mut it: loglog::Damage) { let _: *mut loglog::NodeId = &raw mut it.node; }

// loglog::Damage.address
fn _231(mut it: loglog::Damage) { let _: *mut std::string::String = &raw mut it.address; }

// loglog::Damage.offset
fn _232(mut it: loglog::Damage) { let _: *mut loglog::Offset = &raw mut it.offset; }

// loglog::Damage.what
fn _233(mut it: loglog::Damage) { let _: *mut loglog::EntryError = &raw mut it.what; }

// loglog::Damage.offer
fn _234(mut it: loglog::Damage) { let _: *mut loglog::Offer = &raw mut it.offer; }

// loglog::Damage literal
fn _235(mut it: loglog::Damage) { it = loglog::Damage { node: any(), address: any(), offset: any(),
    what: any(), offer: any() }; }

// loglog::Damage traits
fn _236() where loglog::Damage: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::fmt::Display {}

// loglog::Data
fn _237(it: loglog::Data) -> loglog::Data { it }

// loglog_client::Data
fn _238(it: loglog_client::Data) -> loglog::Data { it }

// loglog::Data.offset
fn _239(mut it: loglog::Data) { let _: *mut loglog::Offset = &raw mut it.offset; }

// loglog::Data.end
fn _240(mut it: loglog::Data) { let _: *mut loglog::Offset = &raw mut it.end; }

// loglog::Data.bytes
fn _241(mut it: loglog::Data) { let _: *mut bytes::Bytes = &raw mut it.bytes; }

// loglog::Data literal
fn _242(mut it: loglog::Data) { it = loglog::Data { offset: any(), end: any(), bytes: any() }; }

// loglog::Data traits
fn _243() where loglog::Data: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Detail
fn _244(it: loglog::Detail) -> loglog::Detail { it }

// loglog_client::Detail
fn _245(it: loglog_client::Detail) -> loglog::Detail { it }

// loglog::Detail::Nil
fn _246(mut it: loglog::Detail) { if let loglog::Detail::Nil { .. } = it {} }

// loglog::Detail::Nil literal
fn _247(mut it: loglog::Detail) { it = loglog::Detail::Nil; }

// loglog::Detail::Number
fn _248(mut it: loglog::Detail) { if let loglog::Detail::Number { .. } = it {} }

// loglog::Detail::Number.0
fn _249(mut it: loglog::Detail) { if let loglog::Detail::Number { 0: field, .. } = &mut it { let _:
    *mut u64 = &raw mut *field; } }

// loglog::Detail::Number literal
fn _250(mut it: loglog::Detail) { it = loglog::Detail::Number(any()); }

// loglog::Detail::Text
fn _251(mut it: loglog::Detail) { if let loglog::Detail::Text { .. } = it {} }

// loglog::Detail::Text.0
fn _252(mut it: loglog::Detail) { if let loglog::Detail::Text { 0: field, .. } = &mut it { let _:
    *mut std::string::String = &raw mut *field; } }

// loglog::Detail::Text literal
fn _253(mut it: loglog::Detail) { it = loglog::Detail::Text(any()); }

// loglog::Detail exhaustive match
fn _254(mut it: loglog::Detail) { match it { loglog::Detail::Nil { .. } => {} loglog::Detail::Number
    { .. } => {} loglog::Detail::Text { .. } => {} } }

// loglog::Detail traits
fn _255() where loglog::Detail: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Endpoint
fn _256(it: loglog::Endpoint) -> loglog::Endpoint { it }

// loglog_client::Endpoint
fn _257(it: loglog_client::Endpoint) -> loglog::Endpoint { it }

// loglog::Endpoint::Tcp
fn _258(mut it: loglog::Endpoint) { if let loglog::Endpoint::Tcp { .. } = it {} }

// loglog::Endpoint::Tcp.0
fn _259(mut it: loglog::Endpoint) { if let loglog::Endpoint::Tcp { 0: field, .. } = &mut it { let _:
    *mut std::string::String = &raw mut *field; } }

// loglog::Endpoint::Tcp literal
fn _260(mut it: loglog::Endpoint) { it = loglog::Endpoint::Tcp(any()); }

// loglog::Endpoint::Unix
fn _261(mut it: loglog::Endpoint) { if let loglog::Endpoint::Unix { .. } = it {} }

// loglog::Endpoint::Unix.0
fn _262(mut it: loglog::Endpoint) { if let loglog::Endpoint::Unix { 0: field, .. } = &mut it { let
    _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::Endpoint::Unix literal
fn _263(mut it: loglog::Endpoint) { it = loglog::Endpoint::Unix(any()); }

// loglog::Endpoint::Local
fn _264(mut it: loglog::Endpoint) { if let loglog::Endpoint::Local { .. } = it {} }

// loglog::Endpoint::Local.0
fn _265(mut it: loglog::Endpoint) { if let loglog::Endpoint::Local { 0: field, .. } = &mut it { let
    _: *mut loglog::LocalEndpoint = &raw mut *field; } }

// loglog::Endpoint::Local literal
fn _266(mut it: loglog::Endpoint) { it = loglog::Endpoint::Local(any()); }

// loglog::Endpoint exhaustive match
fn _267(mut it: loglog::Endpoint) { match it { loglog::Endpoint::Tcp { .. } => {}
    loglog::Endpoint::Unix { .. } => {} loglog::Endpoint::Local { .. } => {} } }

// loglog::Endpoint traits
fn _268() where loglog::Endpoint: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash +
    std::fmt::Display {}

// loglog::Endpoints
fn _269(it: loglog::Endpoints) -> loglog::Endpoints { it }

// loglog_client::Endpoints
fn _270(it: loglog_client::Endpoints) -> loglog::Endpoints { it }

// loglog::Endpoints::iter
fn _271<'it>(a0: &'it loglog::Endpoints) -> impl std::iter::Iterator<Item = &'it str> {
    <loglog::Endpoints>::iter(a0) }

// loglog::Endpoints::iter returns Send
fn _272<'it>(a0: &'it loglog::Endpoints) { fn needs(_: impl Send) {}
    needs(<loglog::Endpoints>::iter(a0)) }

// loglog::Endpoints::iter returns Sync
fn _273<'it>(a0: &'it loglog::Endpoints) { fn needs(_: impl Sync) {}
    needs(<loglog::Endpoints>::iter(a0)) }

// loglog::Endpoints::iter returns Unpin
fn _274<'it>(a0: &'it loglog::Endpoints) { fn needs(_: impl Unpin) {}
    needs(<loglog::Endpoints>::iter(a0)) }

// loglog::Endpoints traits
fn _275() where loglog::Endpoints: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Endpoints: std::convert::From<&str>
fn _276<'any>() { fn needs<'any>() where loglog::Endpoints: std::convert::From<&'any str> {} needs()
    }

// loglog::Endpoints: std::convert::From<std::string::String>
fn _277() where loglog::Endpoints: std::convert::From<std::string::String> {}

// loglog::Endpoints: std::convert::From<&std::string::String>
fn _278<'any>() { fn needs<'any>() where loglog::Endpoints: std::convert::From<&'any
    std::string::String> {} needs() }

// loglog::Endpoints: std::convert::From<std::vec::Vec<std::string::String>>
fn _279() where loglog::Endpoints: std::convert::From<std::vec::Vec<std::string::String>> {}

// loglog::Endpoints: std::convert::From<&[std::string::String]>
fn _280<'any>() { fn needs<'any>() where loglog::Endpoints: std::convert::From<&'any
    [std::string::String]> {} needs() }

// loglog::Endpoints: std::convert::From<[&str; N]>
fn _281<'any, const N: usize>() { fn needs<'any, const N: usize>() where loglog::Endpoints:
    std::convert::From<[&'any str; N]> {} needs::<N>() }

// loglog::Endpoints: std::convert::From<std::net::SocketAddr>
fn _282() where loglog::Endpoints: std::convert::From<std::net::SocketAddr> {}

// loglog::Ends
fn _283(it: loglog::Ends) -> loglog::Ends { it }

// loglog_client::Ends
fn _284(it: loglog_client::Ends) -> loglog::Ends { it }

// loglog::Ends.start
fn _285(mut it: loglog::Ends) { let _: *mut loglog::Offset = &raw mut it.start; }

// loglog::Ends.end
fn _286(mut it: loglog::Ends) { let _: *mut loglog::Offset = &raw mut it.end; }

// loglog::Ends literal
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _287(mut it: loglog::Ends) { it = loglog::Ends { start: any(), end: any() }; }

// loglog::Ends::length
fn _288<'it>(a0: &'it loglog::Ends) -> loglog::Length { <loglog::Ends>::length(a0) }

// loglog::Ends traits
fn _289() where loglog::Ends: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Entries
fn _290(it: loglog::Entries) -> loglog::Entries { it }

// loglog_client::Entries
fn _291(it: loglog_client::Entries) -> loglog::Entries { it }

// loglog::Entries traits
fn _292() where loglog::Entries: std::marker::Send + std::marker::Unpin +
    futures_util::stream::Stream<Item = std::result::Result<loglog::Entry, loglog::Error>> +
    std::fmt::Debug {}

// loglog::EntriesOptions
fn _293(it: loglog::EntriesOptions) -> loglog::EntriesOptions { it }

// loglog_client::EntriesOptions
fn _294(it: loglog_client::EntriesOptions) -> loglog::EntriesOptions { it }

// loglog::EntriesOptions.chunk
fn _295(mut it: loglog::EntriesOptions) { let _: *mut loglog::Length = &raw mut it.chunk; }

// loglog::EntriesOptions.checked
fn _296(mut it: loglog::EntriesOptions) { let _: *mut bool = &raw mut it.checked; }

// loglog::EntriesOptions literal
fn _297(mut it: loglog::EntriesOptions) { it = loglog::EntriesOptions { chunk: any(), checked: any()
    }; }

// loglog::EntriesOptions traits
fn _298() where loglog::EntriesOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::Entry
fn _299(it: loglog::Entry) -> loglog::Entry { it }

// loglog_client::Entry
fn _300(it: loglog_client::Entry) -> loglog::Entry { it }

// loglog::Entry.offset
fn _301(mut it: loglog::Entry) { let _: *mut loglog::Offset = &raw mut it.offset; }

// loglog::Entry.end
fn _302(mut it: loglog::Entry) { let _: *mut loglog::Offset = &raw mut it.end; }

// loglog::Entry.term
fn _303(mut it: loglog::Entry) { let _: *mut loglog::Term = &raw mut it.term; }

// loglog::Entry.writer
fn _304(mut it: loglog::Entry) { let _: *mut loglog::WriterId = &raw mut it.writer; }

// loglog::Entry.sequence
fn _305(mut it: loglog::Entry) { let _: *mut loglog::Sequence = &raw mut it.sequence; }

// loglog::Entry.payload
fn _306(mut it: loglog::Entry) { let _: *mut bytes::Bytes = &raw mut it.payload; }

// loglog::Entry literal
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _307(mut it: loglog::Entry) { it = loglog::Entry { offset: any(), end: any(), term: any(),
    writer: any(), sequence: any(), payload: any() }; }

// loglog::Entry::events
fn _308<'it>(a0: &'it loglog::Entry) -> std::result::Result<loglog::Events, loglog::PackError> {
    <loglog::Entry>::events(a0) }

// loglog::Entry::events_unchecked
fn _309<'it>(a0: &'it loglog::Entry) -> std::result::Result<loglog::Events, loglog::PackError> {
    <loglog::Entry>::events_unchecked(a0) }

// loglog::Entry traits
fn _310() where loglog::Entry: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq {}

// loglog::EntryError
fn _311(it: loglog::EntryError) -> loglog::EntryError { it }

// loglog_client::EntryError
fn _312(it: loglog_client::EntryError) -> loglog::EntryError { it }

// loglog::EntryError::Short
fn _313(mut it: loglog::EntryError) { if let loglog::EntryError::Short { .. } = it {} }

// loglog::EntryError::Short.at
fn _314(mut it: loglog::EntryError) { if let loglog::EntryError::Short { at: field, .. } = &mut it {
    let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::EntryError::Short.needed
fn _315(mut it: loglog::EntryError) { if let loglog::EntryError::Short { needed: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::EntryError::Short.found
fn _316(mut it: loglog::EntryError) { if let loglog::EntryError::Short { found: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::EntryError::Short literal
fn _317(mut it: loglog::EntryError) { it = loglog::EntryError::Short { at: any(), needed: any(),
    found: any() }; }

// loglog::EntryError::Kind
fn _318(mut it: loglog::EntryError) { if let loglog::EntryError::Kind { .. } = it {} }

// loglog::EntryError::Kind.at
fn _319(mut it: loglog::EntryError) { if let loglog::EntryError::Kind { at: field, .. } = &mut it {
    let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::EntryError::Kind.code
fn _320(mut it: loglog::EntryError) { if let loglog::EntryError::Kind { code: field, .. } = &mut it
    { let _: *mut u8 = &raw mut *field; } }

// loglog::EntryError::Kind literal
fn _321(mut it: loglog::EntryError) { it = loglog::EntryError::Kind { at: any(), code: any() }; }

// loglog::EntryError::LengthMismatch
fn _322(mut it: loglog::EntryError) { if let loglog::EntryError::LengthMismatch { .. } = it {} }

// loglog::EntryError::LengthMismatch.at
fn _323(mut it: loglog::EntryError) { if let loglog::EntryError::LengthMismatch { at: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::EntryError::LengthMismatch.before
fn _324(mut it: loglog::EntryError) { if let loglog::EntryError::LengthMismatch { before: field, ..
    } = &mut it { let _: *mut u32 = &raw mut *field; } }

// loglog::EntryError::LengthMismatch.behind
fn _325(mut it: loglog::EntryError) { if let loglog::EntryError::LengthMismatch { behind: field, ..
    } = &mut it { let _: *mut u32 = &raw mut *field; } }

// loglog::EntryError::LengthMismatch literal
fn _326(mut it: loglog::EntryError) { it = loglog::EntryError::LengthMismatch { at: any(), before:
    any(), behind: any() }; }

// loglog::EntryError::Crc
fn _327(mut it: loglog::EntryError) { if let loglog::EntryError::Crc { .. } = it {} }

// loglog::EntryError::Crc.at
fn _328(mut it: loglog::EntryError) { if let loglog::EntryError::Crc { at: field, .. } = &mut it {
    let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::EntryError::Crc.expected
fn _329(mut it: loglog::EntryError) { if let loglog::EntryError::Crc { expected: field, .. } = &mut
    it { let _: *mut u32 = &raw mut *field; } }

// loglog::EntryError::Crc.found
fn _330(mut it: loglog::EntryError) { if let loglog::EntryError::Crc { found: field, .. } = &mut it
    { let _: *mut u32 = &raw mut *field; } }

// loglog::EntryError::Crc literal
fn _331(mut it: loglog::EntryError) { it = loglog::EntryError::Crc { at: any(), expected: any(),
    found: any() }; }

// loglog::EntryError exhaustive match
fn _332(mut it: loglog::EntryError) { match it { loglog::EntryError::Short { .. } => {}
    loglog::EntryError::Kind { .. } => {} loglog::EntryError::LengthMismatch { .. } => {}
    loglog::EntryError::Crc { .. } => {} } }

// loglog::EntryError traits
fn _333() where loglog::EntryError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::Error
fn _334(it: loglog::Error) -> loglog::Error { it }

// loglog_client::Error
fn _335(it: loglog_client::Error) -> loglog::Error { it }

// loglog::Error::NoEndpoint
fn _336(mut it: loglog::Error) { if let loglog::Error::NoEndpoint { .. } = it {} }

// loglog::Error::NoEndpoint literal
fn _337(mut it: loglog::Error) { it = loglog::Error::NoEndpoint; }

// loglog::Error::Endpoint
fn _338(mut it: loglog::Error) { if let loglog::Error::Endpoint { .. } = it {} }

// loglog::Error::Endpoint.address
fn _339(mut it: loglog::Error) { if let loglog::Error::Endpoint { address: field, .. } = &mut it {
    let _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::Endpoint.why
fn _340(mut it: loglog::Error) { if let loglog::Error::Endpoint { why: field, .. } = &mut it { let
    _: *mut &'static str = &raw mut *field; } }

// loglog::Error::Endpoint literal
fn _341(mut it: loglog::Error) { it = loglog::Error::Endpoint { address: any(), why: any() }; }

// loglog::Error::Unreachable
fn _342(mut it: loglog::Error) { if let loglog::Error::Unreachable { .. } = it {} }

// loglog::Error::Unreachable.tried
fn _343(mut it: loglog::Error) { if let loglog::Error::Unreachable { tried: field, .. } = &mut it {
    let _: *mut std::vec::Vec<std::string::String> = &raw mut *field; } }

// loglog::Error::Unreachable literal
fn _344(mut it: loglog::Error) { it = loglog::Error::Unreachable { tried: any() }; }

// loglog::Error::NoLeader
fn _345(mut it: loglog::Error) { if let loglog::Error::NoLeader { .. } = it {} }

// loglog::Error::NoLeader.tried
fn _346(mut it: loglog::Error) { if let loglog::Error::NoLeader { tried: field, .. } = &mut it { let
    _: *mut std::vec::Vec<std::string::String> = &raw mut *field; } }

// loglog::Error::NoLeader literal
fn _347(mut it: loglog::Error) { it = loglog::Error::NoLeader { tried: any() }; }

// loglog::Error::WrongCluster
fn _348(mut it: loglog::Error) { if let loglog::Error::WrongCluster { .. } = it {} }

// loglog::Error::WrongCluster.address
fn _349(mut it: loglog::Error) { if let loglog::Error::WrongCluster { address: field, .. } = &mut it
    { let _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::WrongCluster.expected
fn _350(mut it: loglog::Error) { if let loglog::Error::WrongCluster { expected: field, .. } = &mut
    it { let _: *mut loglog::ClusterId = &raw mut *field; } }

// loglog::Error::WrongCluster.found
fn _351(mut it: loglog::Error) { if let loglog::Error::WrongCluster { found: field, .. } = &mut it {
    let _: *mut loglog::ClusterId = &raw mut *field; } }

// loglog::Error::WrongCluster literal
fn _352(mut it: loglog::Error) { it = loglog::Error::WrongCluster { address: any(), expected: any(),
    found: any() }; }

// loglog::Error::Version
fn _353(mut it: loglog::Error) { if let loglog::Error::Version { .. } = it {} }

// loglog::Error::Version.address
fn _354(mut it: loglog::Error) { if let loglog::Error::Version { address: field, .. } = &mut it {
    let _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::Version.why
fn _355(mut it: loglog::Error) { if let loglog::Error::Version { why: field, .. } = &mut it { let _:
    *mut std::string::String = &raw mut *field; } }

// loglog::Error::Version literal
fn _356(mut it: loglog::Error) { it = loglog::Error::Version { address: any(), why: any() }; }

// loglog::Error::Lost
fn _357(mut it: loglog::Error) { if let loglog::Error::Lost { .. } = it {} }

// loglog::Error::Lost.address
fn _358(mut it: loglog::Error) { if let loglog::Error::Lost { address: field, .. } = &mut it { let
    _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::Lost.why
fn _359(mut it: loglog::Error) { if let loglog::Error::Lost { why: field, .. } = &mut it { let _:
    *mut std::string::String = &raw mut *field; } }

// loglog::Error::Lost literal
fn _360(mut it: loglog::Error) { it = loglog::Error::Lost { address: any(), why: any() }; }

// loglog::Error::Ended
fn _361(mut it: loglog::Error) { if let loglog::Error::Ended { .. } = it {} }

// loglog::Error::Ended literal
fn _362(mut it: loglog::Error) { it = loglog::Error::Ended; }

// loglog::Error::TimedOut
fn _363(mut it: loglog::Error) { if let loglog::Error::TimedOut { .. } = it {} }

// loglog::Error::TimedOut.after
fn _364(mut it: loglog::Error) { if let loglog::Error::TimedOut { after: field, .. } = &mut it { let
    _: *mut std::time::Duration = &raw mut *field; } }

// loglog::Error::TimedOut.last
fn _365(mut it: loglog::Error) { if let loglog::Error::TimedOut { last: field, .. } = &mut it { let
    _: *mut std::option::Option<std::string::String> = &raw mut *field; } }

// loglog::Error::TimedOut literal
fn _366(mut it: loglog::Error) { it = loglog::Error::TimedOut { after: any(), last: any() }; }

// loglog::Error::Trimmed
fn _367(mut it: loglog::Error) { if let loglog::Error::Trimmed { .. } = it {} }

// loglog::Error::Trimmed.offset
fn _368(mut it: loglog::Error) { if let loglog::Error::Trimmed { offset: field, .. } = &mut it { let
    _: *mut loglog::Offset = &raw mut *field; } }

// loglog::Error::Trimmed.start
fn _369(mut it: loglog::Error) { if let loglog::Error::Trimmed { start: field, .. } = &mut it { let
    _: *mut loglog::Offset = &raw mut *field; } }

// loglog::Error::Trimmed literal
fn _370(mut it: loglog::Error) { it = loglog::Error::Trimmed { offset: any(), start: any() }; }

// loglog::Error::BeyondEnd
fn _371(mut it: loglog::Error) { if let loglog::Error::BeyondEnd { .. } = it {} }

// loglog::Error::BeyondEnd.offset
fn _372(mut it: loglog::Error) { if let loglog::Error::BeyondEnd { offset: field, .. } = &mut it {
    let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::Error::BeyondEnd.end
fn _373(mut it: loglog::Error) { if let loglog::Error::BeyondEnd { end: field, .. } = &mut it { let
    _: *mut loglog::Offset = &raw mut *field; } }

// loglog::Error::BeyondEnd literal
fn _374(mut it: loglog::Error) { it = loglog::Error::BeyondEnd { offset: any(), end: any() }; }

// loglog::Error::NotAnEntry
fn _375(mut it: loglog::Error) { if let loglog::Error::NotAnEntry { .. } = it {} }

// loglog::Error::NotAnEntry.offset
fn _376(mut it: loglog::Error) { if let loglog::Error::NotAnEntry { offset: field, .. } = &mut it {
    let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::Error::NotAnEntry.source
fn _377(mut it: loglog::Error) { if let loglog::Error::NotAnEntry { source: field, .. } = &mut it {
    let _: *mut loglog::EntryError = &raw mut *field; } }

// loglog::Error::NotAnEntry literal
fn _378(mut it: loglog::Error) { it = loglog::Error::NotAnEntry { offset: any(), source: any() }; }

// loglog::Error::Damaged
fn _379(mut it: loglog::Error) { if let loglog::Error::Damaged { .. } = it {} }

// loglog::Error::Damaged.source
fn _380(mut it: loglog::Error) { if let loglog::Error::Damaged { source: field, .. } = &mut it { let
    _: *mut loglog::EntryError = &raw mut *field; } }

// loglog::Error::Damaged.node
fn _381(mut it: loglog::Error) { if let loglog::Error::Damaged { node: field, .. } = &mut it { let
    _: *mut std::option::Option<loglog::NodeId> = &raw mut *field; } }

// loglog::Error::Damaged literal
fn _382(mut it: loglog::Error) { it = loglog::Error::Damaged { source: any(), node: any() }; }

// loglog::Error::Refused
fn _383(mut it: loglog::Error) { if let loglog::Error::Refused { .. } = it {} }

// loglog::Error::Refused.0
fn _384(mut it: loglog::Error) { if let loglog::Error::Refused { 0: field, .. } = &mut it { let _:
    *mut loglog::Refusal = &raw mut *field; } }

// loglog::Error::Refused literal
fn _385(mut it: loglog::Error) { it = loglog::Error::Refused(any()); }

// loglog::Error::Protocol
fn _386(mut it: loglog::Error) { if let loglog::Error::Protocol { .. } = it {} }

// loglog::Error::Protocol.address
fn _387(mut it: loglog::Error) { if let loglog::Error::Protocol { address: field, .. } = &mut it {
    let _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::Protocol.what
fn _388(mut it: loglog::Error) { if let loglog::Error::Protocol { what: field, .. } = &mut it { let
    _: *mut std::string::String = &raw mut *field; } }

// loglog::Error::Protocol literal
fn _389(mut it: loglog::Error) { it = loglog::Error::Protocol { address: any(), what: any() }; }

// loglog::Error::is_retryable
const fn _390<'it>(a0: &'it loglog::Error) -> bool { <loglog::Error>::is_retryable(a0) }

// loglog::Error traits
fn _391() where loglog::Error: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::ReplicaError: std::convert::From<loglog::Error>
fn _392() where loglog::ReplicaError: std::convert::From<loglog::Error> {}

// loglog::EventPosition
fn _393(it: loglog::EventPosition) -> loglog::EventPosition { it }

// loglog::pack::EventPosition
fn _394(it: loglog::pack::EventPosition) -> loglog::EventPosition { it }

// loglog_client::EventPosition
fn _395(it: loglog_client::EventPosition) -> loglog::EventPosition { it }

// loglog_client::pack::EventPosition
fn _396(it: loglog_client::pack::EventPosition) -> loglog::EventPosition { it }

// loglog::EventPosition.entry
fn _397(mut it: loglog::EventPosition) { let _: *mut loglog::Offset = &raw mut it.entry; }

// loglog::EventPosition.number
fn _398(mut it: loglog::EventPosition) { let _: *mut u32 = &raw mut it.number; }

// loglog::EventPosition literal
fn _399(mut it: loglog::EventPosition) { it = loglog::EventPosition { entry: any(), number: any() };
    }

// loglog::EventPosition traits
fn _400() where loglog::EventPosition: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord +
    std::hash::Hash + std::fmt::Display {}

// loglog::Events
fn _401(it: loglog::Events) -> loglog::Events { it }

// loglog::pack::Events
fn _402(it: loglog::pack::Events) -> loglog::Events { it }

// loglog_client::Events
fn _403(it: loglog_client::Events) -> loglog::Events { it }

// loglog_client::pack::Events
fn _404(it: loglog_client::pack::Events) -> loglog::Events { it }

// loglog::Events::have_checksums
const fn _405<'it>(a0: &'it loglog::Events) -> bool { <loglog::Events>::have_checksums(a0) }

// loglog::Events traits
fn _406() where loglog::Events: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::iter::Iterator<Item = (loglog::EventPosition, bytes::Bytes)> + std::iter::ExactSizeIterator
    + std::iter::FusedIterator {}

// loglog::Follow
fn _407(it: loglog::Follow) -> loglog::Follow { it }

// loglog_client::Follow
fn _408(it: loglog_client::Follow) -> loglog::Follow { it }

// loglog::Follow traits
fn _409() where loglog::Follow: std::marker::Send + std::marker::Unpin +
    futures_util::stream::Stream<Item = std::result::Result<loglog::Entry, loglog::Error>> +
    std::fmt::Debug {}

// loglog::Lease
fn _410<L>(it: loglog::Lease<L>) -> loglog::Lease<L> { it }

// loglog::lease::Lease
fn _411<L>(it: loglog::lease::Lease<L>) -> loglog::Lease<L> { it }

// loglog_client::Lease
fn _412<L>(it: loglog_client::Lease<L>) -> loglog::Lease<L> { it }

// loglog_client::lease::Lease
fn _413<L>(it: loglog_client::lease::Lease<L>) -> loglog::Lease<L> { it }

// loglog::Lease::open
async fn _414<L: loglog::Log>(a0: L, a1: impl std::convert::Into<std::string::String>, a2:
    std::time::Duration) -> std::result::Result<loglog::Lease<L>, loglog::LeaseError> {
    <loglog::Lease<L>>::open(a0, a1, a2).await }

// loglog::Lease::open returns Send
fn _415<L: loglog::Log>(a0: L, a1: impl Send + Sync + std::convert::Into<std::string::String>, a2:
    std::time::Duration) where L: Send + Sync { fn needs(_: impl Send) {}
    needs(<loglog::Lease<L>>::open(a0, a1, a2)) }

// loglog::Lease::try_acquire
async fn _416<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) ->
    std::result::Result<std::option::Option<loglog::Offset>, loglog::LeaseError> {
    <loglog::Lease<L>>::try_acquire(a0).await }

// loglog::Lease::try_acquire returns Send
fn _417<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) where L: Send + Sync { fn needs(_: impl
    Send) {} needs(<loglog::Lease<L>>::try_acquire(a0)) }

// loglog::Lease::acquire
async fn _418<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) ->
    std::result::Result<loglog::Offset, loglog::LeaseError> { <loglog::Lease<L>>::acquire(a0).await
    }

// loglog::Lease::acquire returns Send
fn _419<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) where L: Send + Sync { fn needs(_: impl
    Send) {} needs(<loglog::Lease<L>>::acquire(a0)) }

// loglog::Lease::renew
async fn _420<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) ->
    std::result::Result<std::option::Option<loglog::Offset>, loglog::LeaseError> {
    <loglog::Lease<L>>::renew(a0).await }

// loglog::Lease::renew returns Send
fn _421<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) where L: Send + Sync { fn needs(_: impl
    Send) {} needs(<loglog::Lease<L>>::renew(a0)) }

// loglog::Lease::release
async fn _422<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) -> std::result::Result<(),
    loglog::LeaseError> { <loglog::Lease<L>>::release(a0).await }

// loglog::Lease::release returns Send
fn _423<'it, L: loglog::Log>(a0: &'it mut loglog::Lease<L>) where L: Send + Sync { fn needs(_: impl
    Send) {} needs(<loglog::Lease<L>>::release(a0)) }

// loglog::Lease::held
fn _424<'it, L: loglog::Log>(a0: &'it loglog::Lease<L>) -> std::option::Option<loglog::Offset> {
    <loglog::Lease<L>>::held(a0) }

// loglog::Lease<L>: std::marker::Send
fn _425<'any, L>() where L: std::marker::Send { fn needs<'any, L>() where L: std::marker::Send,
    loglog::Lease<L>: std::marker::Send {} needs::<L>() }

// loglog::Lease<L>: std::marker::Unpin
fn _426<'any, L>() where L: std::marker::Unpin { fn needs<'any, L>() where L: std::marker::Unpin,
    loglog::Lease<L>: std::marker::Unpin {} needs::<L>() }

// loglog::Lease<L>: std::fmt::Debug
fn _427<'any, L: std::fmt::Debug>() { fn needs<'any, L: std::fmt::Debug>() where loglog::Lease<L>:
    std::fmt::Debug {} needs::<L>() }

// loglog::LeaseError
fn _428(it: loglog::LeaseError) -> loglog::LeaseError { it }

// loglog::lease::LeaseError
fn _429(it: loglog::lease::LeaseError) -> loglog::LeaseError { it }

// loglog_client::LeaseError
fn _430(it: loglog_client::LeaseError) -> loglog::LeaseError { it }

// loglog_client::lease::LeaseError
fn _431(it: loglog_client::lease::LeaseError) -> loglog::LeaseError { it }

// loglog::LeaseError::Read
fn _432(mut it: loglog::LeaseError) { if let loglog::LeaseError::Read { .. } = it {} }

// loglog::LeaseError::Read.0
fn _433(mut it: loglog::LeaseError) { if let loglog::LeaseError::Read { 0: field, .. } = &mut it {
    let _: *mut loglog::ReplicaError = &raw mut *field; } }

// loglog::LeaseError::Read literal
fn _434(mut it: loglog::LeaseError) { it = loglog::LeaseError::Read(any()); }

// loglog::LeaseError::Append
fn _435(mut it: loglog::LeaseError) { if let loglog::LeaseError::Append { .. } = it {} }

// loglog::LeaseError::Append.0
fn _436(mut it: loglog::LeaseError) { if let loglog::LeaseError::Append { 0: field, .. } = &mut it {
    let _: *mut loglog::AppendError = &raw mut *field; } }

// loglog::LeaseError::Append literal
fn _437(mut it: loglog::LeaseError) { it = loglog::LeaseError::Append(any()); }

// loglog::LeaseError traits
fn _438() where loglog::LeaseError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::fmt::Debug + std::error::Error + std::fmt::Display +
    std::convert::From<loglog::ReplicaError> + std::convert::From<loglog::AppendError> {}

// loglog::Length
fn _439(it: loglog::Length) -> loglog::Length { it }

// loglog_client::Length
fn _440(it: loglog_client::Length) -> loglog::Length { it }

// loglog::Length::ZERO
fn _441() { let _: loglog::Length = const { <loglog::Length>::ZERO }; }

// loglog::Length::new
const fn _442(a0: u64) -> loglog::Length { <loglog::Length>::new(a0) }

// loglog::Length::get
const fn _443(a0: loglog::Length) -> u64 { <loglog::Length>::get(a0) }

// loglog::Length::of
fn _444(a0: usize) -> loglog::Length { <loglog::Length>::of(a0) }

// loglog::Length::as_usize
fn _445(a0: loglog::Length) -> usize { <loglog::Length>::as_usize(a0) }

// loglog::Length traits
fn _446() where loglog::Length: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq +
    std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + serde::ser::Serialize {}

// loglog::Length: serde::de::Deserialize<'de>
fn _447<'any, 'de>() { fn needs<'any, 'de>() where loglog::Length: serde::de::Deserialize<'de> {}
    needs() }

// loglog::Length: std::fmt::Display
fn _448() where loglog::Length: std::fmt::Display {}

// loglog::Offset traits
fn _449() where loglog::Offset: std::ops::Add<loglog::Length, Output = loglog::Offset> +
    std::ops::AddAssign<loglog::Length> {}

// loglog::Length traits
fn _450() where loglog::Length: std::ops::Add<Output = loglog::Length> + std::ops::AddAssign {}

// loglog::LocalEndpoint
fn _451(it: loglog::LocalEndpoint) -> loglog::LocalEndpoint { it }

// loglog_client::LocalEndpoint
fn _452(it: loglog_client::LocalEndpoint) -> loglog::LocalEndpoint { it }

// loglog::LocalEndpoint::new
fn _453(a0: impl loglog::LocalNode) -> loglog::LocalEndpoint { <loglog::LocalEndpoint>::new(a0) }

// loglog::LocalEndpoint traits
fn _454() where loglog::LocalEndpoint: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::cmp::PartialEq + std::cmp::Eq + std::hash::Hash + std::fmt::Debug +
    std::fmt::Display {}

// loglog::LocalNode supertraits
fn _455<User: loglog::LocalNode>() { fn needs<User: loglog::LocalNode>() where User:
    std::marker::Send + std::marker::Sync + 'static {} needs::<User>() }

// dyn loglog::LocalNode
fn _456(_: &dyn loglog::LocalNode) {}

// loglog::LocalNode::connect
fn _457<'it, User: loglog::LocalNode>(a0: &'it User) -> std::option::Option<loglog::LocalSocket> {
    <User as loglog::LocalNode>::connect(a0) }

// loglog::LocalNode implemented
impl<Any> loglog::LocalNode for Mine<0, (Any,)> where Self: std::marker::Send + std::marker::Sync +
    'static { fn connect(self: &Self) -> std::option::Option<loglog::LocalSocket> { loop {} } }

// loglog_client::LocalNode supertraits
fn _459<User: loglog_client::LocalNode>() { fn needs<User: loglog_client::LocalNode>() where User:
    std::marker::Send + std::marker::Sync + 'static {} needs::<User>() }

// dyn loglog_client::LocalNode
fn _460(_: &dyn loglog_client::LocalNode) {}

// loglog_client::LocalNode::connect
fn _461<'it, User: loglog_client::LocalNode>(a0: &'it User) ->
    std::option::Option<loglog::LocalSocket> { <User as loglog_client::LocalNode>::connect(a0) }

// loglog_client::LocalNode implemented
impl<Any> loglog_client::LocalNode for Mine<1, (Any,)> where Self: std::marker::Send +
    std::marker::Sync + 'static { fn connect(self: &Self) ->
    std::option::Option<loglog::LocalSocket> { loop {} } }

// loglog::LocalSocket
fn _463(it: loglog::LocalSocket) -> loglog::LocalSocket { it }

// loglog_client::LocalSocket
fn _464(it: loglog_client::LocalSocket) -> loglog::LocalSocket { it }

// loglog::LocalSocket.requests
fn _465(mut it: loglog::LocalSocket) { let _: *mut
    tokio::sync::mpsc::UnboundedSender<std::vec::Vec<_>> = &raw mut it.requests; }

// Not checked: the types without a public name in loglog::LocalSocket.requests

// loglog::LocalSocket.responses
fn _467(mut it: loglog::LocalSocket) { let _: *mut
    tokio::sync::mpsc::UnboundedReceiver<std::vec::Vec<_>> = &raw mut it.responses; }

// Not checked: the types without a public name in loglog::LocalSocket.responses

// loglog::LocalSocket literal
fn _469(mut it: loglog::LocalSocket) { it = loglog::LocalSocket { requests: any(), responses: any()
    }; }

// loglog::LocalSocket traits
fn _470() where loglog::LocalSocket: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::fmt::Debug {}

// loglog::Log supertraits
fn _471<User: loglog::Log>() { fn needs<User: loglog::Log>() where User: std::clone::Clone +
    std::marker::Send + std::marker::Sync + 'static {} needs::<User>() }

// loglog::Log::cluster
fn _472<'it, User: loglog::Log>(a0: &'it User) -> impl std::future::Future<Output =
    std::result::Result<loglog::ClusterId, loglog::Error>> + std::marker::Send { <User as
    loglog::Log>::cluster(a0) }

// loglog::Log::cluster returns Send
fn _473<'it, User: loglog::Log>(a0: &'it User) where User: Send + Sync { fn needs(_: impl Send) {}
    needs(<User as loglog::Log>::cluster(a0)) }

// loglog::Log::append_with
fn _474<'it, User: loglog::Log>(a0: &'it User, a1: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send, a2: loglog::AppendOptions) -> impl std::future::Future<Output =
    std::result::Result<loglog::Appended, loglog::AppendError>> + std::marker::Send { <User as
    loglog::Log>::append_with(a0, a1, a2) }

// loglog::Log::append_with returns Send
fn _475<'it, User: loglog::Log>(a0: &'it User, a1: impl Send + Sync +
    std::convert::Into<bytes::Bytes> + std::marker::Send, a2: loglog::AppendOptions) where User:
    Send + Sync { fn needs(_: impl Send) {} needs(<User as loglog::Log>::append_with(a0, a1, a2)) }

// loglog::Log::append
fn _476<'it, User: loglog::Log>(a0: &'it User, a1: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send) -> impl std::future::Future<Output = std::result::Result<loglog::Appended,
    loglog::AppendError>> + std::marker::Send { <User as loglog::Log>::append(a0, a1) }

// loglog::Log::append returns Send
fn _477<'it, User: loglog::Log>(a0: &'it User, a1: impl Send + Sync +
    std::convert::Into<bytes::Bytes> + std::marker::Send) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog::Log>::append(a0, a1)) }

// loglog::Log::pipeline
fn _478<'it, User: loglog::Log>(a0: &'it User, a1: loglog::PipelineOptions) -> loglog::Pipeline {
    <User as loglog::Log>::pipeline(a0, a1) }

// loglog::Log::read_with
fn _479<'it, User: loglog::Log>(a0: &'it User, a1: loglog::ReadOptions) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { <User as loglog::Log>::read_with(a0, a1) }

// loglog::Log::read_with returns Send
fn _480<'it, User: loglog::Log>(a0: &'it User, a1: loglog::ReadOptions) where User: Send + Sync { fn
    needs(_: impl Send) {} needs(<User as loglog::Log>::read_with(a0, a1)) }

// loglog::Log::read
fn _481<'it, User: loglog::Log>(a0: &'it User, a1: loglog::Offset, a2: loglog::Length) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { <User as loglog::Log>::read(a0, a1, a2) }

// loglog::Log::read returns Send
fn _482<'it, User: loglog::Log>(a0: &'it User, a1: loglog::Offset, a2: loglog::Length) where User:
    Send + Sync { fn needs(_: impl Send) {} needs(<User as loglog::Log>::read(a0, a1, a2)) }

// loglog::Log::ends
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _483<'it, User: loglog::Log>(a0: &'it User, a1: bool) -> impl std::future::Future<Output =
    std::result::Result<loglog::Ends, loglog::Error>> + std::marker::Send { <User as
    loglog::Log>::ends(a0, a1) }

// loglog::Log::ends returns Send
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _484<'it, User: loglog::Log>(a0: &'it User, a1: bool) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog::Log>::ends(a0, a1)) }

// loglog::Log::end
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _485<'it, User: loglog::Log>(a0: &'it User, a1: bool) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { <User as
    loglog::Log>::end(a0, a1) }

// loglog::Log::end returns Send
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _486<'it, User: loglog::Log>(a0: &'it User, a1: bool) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog::Log>::end(a0, a1)) }

// loglog::Log::entries_with
fn _487<'it, User: loglog::Log>(a0: &'it User, a1: impl std::ops::RangeBounds<loglog::Offset>, a2:
    loglog::EntriesOptions) -> loglog::Entries { <User as loglog::Log>::entries_with(a0, a1, a2) }

// loglog::Log::entries
fn _488<'it, User: loglog::Log>(a0: &'it User, a1: impl std::ops::RangeBounds<loglog::Offset>) ->
    loglog::Entries { <User as loglog::Log>::entries(a0, a1) }

// loglog::Log::follow_with
fn _489<'it, User: loglog::Log>(a0: &'it User, a1: loglog::Offset, a2: loglog::EntriesOptions) ->
    loglog::Follow { <User as loglog::Log>::follow_with(a0, a1, a2) }

// loglog::Log::follow
fn _490<'it, User: loglog::Log>(a0: &'it User, a1: loglog::Offset) -> loglog::Follow { <User as
    loglog::Log>::follow(a0, a1) }

// loglog::Log::tail_start
fn _491<'it, User: loglog::Log>(a0: &'it User, a1: u64) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { <User as
    loglog::Log>::tail_start(a0, a1) }

// loglog::Log::tail_start returns Send
fn _492<'it, User: loglog::Log>(a0: &'it User, a1: u64) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog::Log>::tail_start(a0, a1)) }

// loglog::Log::trim
fn _493<'it, User: loglog::Log>(a0: &'it User, a1: loglog::Offset) -> impl
    std::future::Future<Output = std::result::Result<loglog::Offset, loglog::Error>> +
    std::marker::Send { <User as loglog::Log>::trim(a0, a1) }

// loglog::Log::trim returns Send
fn _494<'it, User: loglog::Log>(a0: &'it User, a1: loglog::Offset) where User: Send + Sync { fn
    needs(_: impl Send) {} needs(<User as loglog::Log>::trim(a0, a1)) }

// loglog::Log implemented
#[cfg(any())] // Never compiled: see `contradicted.txt`.
impl<Any> loglog::Log for Mine<2, (Any,)> where Self: std::clone::Clone + std::marker::Send +
    std::marker::Sync + 'static { fn cluster(self: &Self) -> impl std::future::Future<Output =
    std::result::Result<loglog::ClusterId, loglog::Error>> + std::marker::Send {
    std::future::pending() } fn append_with(self: &Self, _: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send, _: loglog::AppendOptions) -> impl std::future::Future<Output =
    std::result::Result<loglog::Appended, loglog::AppendError>> + std::marker::Send {
    std::future::pending() } fn pipeline(self: &Self, _: loglog::PipelineOptions) ->
    loglog::Pipeline { loop {} } fn read_with(self: &Self, _: loglog::ReadOptions) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn ends(self: &Self, _: bool) -> impl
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
#[cfg(any())] // Never compiled: see `contradicted.txt`.
impl<Any> loglog::Log for Mine<3, (Any,)> where Self: std::clone::Clone + std::marker::Send +
    std::marker::Sync + 'static { fn cluster(self: &Self) -> impl std::future::Future<Output =
    std::result::Result<loglog::ClusterId, loglog::Error>> + std::marker::Send {
    std::future::pending() } fn append_with(self: &Self, _: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send, _: loglog::AppendOptions) -> impl std::future::Future<Output =
    std::result::Result<loglog::Appended, loglog::AppendError>> + std::marker::Send {
    std::future::pending() } fn pipeline(self: &Self, _: loglog::PipelineOptions) ->
    loglog::Pipeline { loop {} } fn read_with(self: &Self, _: loglog::ReadOptions) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn ends(self: &Self, _: bool) -> impl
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
    loglog::Error>> + std::marker::Send { std::future::pending() } fn end(self: &Self, _: bool) ->
    impl std::future::Future<Output = std::result::Result<loglog::Offset, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn entries(self: &Self, _: impl
    std::ops::RangeBounds<loglog::Offset>) -> loglog::Entries { loop {} } fn follow(self: &Self, _:
    loglog::Offset) -> loglog::Follow { loop {} } }

// loglog_client::Log supertraits
fn _497<User: loglog_client::Log>() { fn needs<User: loglog_client::Log>() where User:
    std::clone::Clone + std::marker::Send + std::marker::Sync + 'static {} needs::<User>() }

// loglog_client::Log::cluster
fn _498<'it, User: loglog_client::Log>(a0: &'it User) -> impl std::future::Future<Output =
    std::result::Result<loglog::ClusterId, loglog::Error>> + std::marker::Send { <User as
    loglog_client::Log>::cluster(a0) }

// loglog_client::Log::cluster returns Send
fn _499<'it, User: loglog_client::Log>(a0: &'it User) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog_client::Log>::cluster(a0)) }

// loglog_client::Log::append_with
fn _500<'it, User: loglog_client::Log>(a0: &'it User, a1: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send, a2: loglog::AppendOptions) -> impl std::future::Future<Output =
    std::result::Result<loglog::Appended, loglog::AppendError>> + std::marker::Send { <User as
    loglog_client::Log>::append_with(a0, a1, a2) }

// loglog_client::Log::append_with returns Send
fn _501<'it, User: loglog_client::Log>(a0: &'it User, a1: impl Send + Sync +
    std::convert::Into<bytes::Bytes> + std::marker::Send, a2: loglog::AppendOptions) where User:
    Send + Sync { fn needs(_: impl Send) {} needs(<User as loglog_client::Log>::append_with(a0, a1,
    a2)) }

// loglog_client::Log::append
fn _502<'it, User: loglog_client::Log>(a0: &'it User, a1: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send) -> impl std::future::Future<Output = std::result::Result<loglog::Appended,
    loglog::AppendError>> + std::marker::Send { <User as loglog_client::Log>::append(a0, a1) }

// loglog_client::Log::append returns Send
fn _503<'it, User: loglog_client::Log>(a0: &'it User, a1: impl Send + Sync +
    std::convert::Into<bytes::Bytes> + std::marker::Send) where User: Send + Sync { fn needs(_: impl
    Send) {} needs(<User as loglog_client::Log>::append(a0, a1)) }

// loglog_client::Log::pipeline
fn _504<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::PipelineOptions) ->
    loglog::Pipeline { <User as loglog_client::Log>::pipeline(a0, a1) }

// loglog_client::Log::read_with
fn _505<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::ReadOptions) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { <User as loglog_client::Log>::read_with(a0, a1) }

// loglog_client::Log::read_with returns Send
fn _506<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::ReadOptions) where User: Send +
    Sync { fn needs(_: impl Send) {} needs(<User as loglog_client::Log>::read_with(a0, a1)) }

// loglog_client::Log::read
fn _507<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::Offset, a2: loglog::Length) ->
    impl std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { <User as loglog_client::Log>::read(a0, a1, a2) }

// loglog_client::Log::read returns Send
fn _508<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::Offset, a2: loglog::Length) where
    User: Send + Sync { fn needs(_: impl Send) {} needs(<User as loglog_client::Log>::read(a0, a1,
    a2)) }

// loglog_client::Log::ends
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _509<'it, User: loglog_client::Log>(a0: &'it User, a1: bool) -> impl std::future::Future<Output =
    std::result::Result<loglog::Ends, loglog::Error>> + std::marker::Send { <User as
    loglog_client::Log>::ends(a0, a1) }

// loglog_client::Log::ends returns Send
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _510<'it, User: loglog_client::Log>(a0: &'it User, a1: bool) where User: Send + Sync { fn
    needs(_: impl Send) {} needs(<User as loglog_client::Log>::ends(a0, a1)) }

// loglog_client::Log::end
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _511<'it, User: loglog_client::Log>(a0: &'it User, a1: bool) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { <User as
    loglog_client::Log>::end(a0, a1) }

// loglog_client::Log::end returns Send
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _512<'it, User: loglog_client::Log>(a0: &'it User, a1: bool) where User: Send + Sync { fn
    needs(_: impl Send) {} needs(<User as loglog_client::Log>::end(a0, a1)) }

// loglog_client::Log::entries_with
fn _513<'it, User: loglog_client::Log>(a0: &'it User, a1: impl
    std::ops::RangeBounds<loglog::Offset>, a2: loglog::EntriesOptions) -> loglog::Entries { <User as
    loglog_client::Log>::entries_with(a0, a1, a2) }

// loglog_client::Log::entries
fn _514<'it, User: loglog_client::Log>(a0: &'it User, a1: impl
    std::ops::RangeBounds<loglog::Offset>) -> loglog::Entries { <User as
    loglog_client::Log>::entries(a0, a1) }

// loglog_client::Log::follow_with
fn _515<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::Offset, a2:
    loglog::EntriesOptions) -> loglog::Follow { <User as loglog_client::Log>::follow_with(a0, a1,
    a2) }

// loglog_client::Log::follow
fn _516<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::Offset) -> loglog::Follow { <User
    as loglog_client::Log>::follow(a0, a1) }

// loglog_client::Log::tail_start
fn _517<'it, User: loglog_client::Log>(a0: &'it User, a1: u64) -> impl std::future::Future<Output =
    std::result::Result<loglog::Offset, loglog::Error>> + std::marker::Send { <User as
    loglog_client::Log>::tail_start(a0, a1) }

// loglog_client::Log::tail_start returns Send
fn _518<'it, User: loglog_client::Log>(a0: &'it User, a1: u64) where User: Send + Sync { fn needs(_:
    impl Send) {} needs(<User as loglog_client::Log>::tail_start(a0, a1)) }

// loglog_client::Log::trim
fn _519<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::Offset) -> impl
    std::future::Future<Output = std::result::Result<loglog::Offset, loglog::Error>> +
    std::marker::Send { <User as loglog_client::Log>::trim(a0, a1) }

// loglog_client::Log::trim returns Send
fn _520<'it, User: loglog_client::Log>(a0: &'it User, a1: loglog::Offset) where User: Send + Sync {
    fn needs(_: impl Send) {} needs(<User as loglog_client::Log>::trim(a0, a1)) }

// loglog_client::Log implemented
#[cfg(any())] // Never compiled: see `contradicted.txt`.
impl<Any> loglog_client::Log for Mine<4, (Any,)> where Self: std::clone::Clone + std::marker::Send +
    std::marker::Sync + 'static { fn cluster(self: &Self) -> impl std::future::Future<Output =
    std::result::Result<loglog::ClusterId, loglog::Error>> + std::marker::Send {
    std::future::pending() } fn append_with(self: &Self, _: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send, _: loglog::AppendOptions) -> impl std::future::Future<Output =
    std::result::Result<loglog::Appended, loglog::AppendError>> + std::marker::Send {
    std::future::pending() } fn pipeline(self: &Self, _: loglog::PipelineOptions) ->
    loglog::Pipeline { loop {} } fn read_with(self: &Self, _: loglog::ReadOptions) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn ends(self: &Self, _: bool) -> impl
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
#[cfg(any())] // Never compiled: see `contradicted.txt`.
impl<Any> loglog_client::Log for Mine<5, (Any,)> where Self: std::clone::Clone + std::marker::Send +
    std::marker::Sync + 'static { fn cluster(self: &Self) -> impl std::future::Future<Output =
    std::result::Result<loglog::ClusterId, loglog::Error>> + std::marker::Send {
    std::future::pending() } fn append_with(self: &Self, _: impl std::convert::Into<bytes::Bytes> +
    std::marker::Send, _: loglog::AppendOptions) -> impl std::future::Future<Output =
    std::result::Result<loglog::Appended, loglog::AppendError>> + std::marker::Send {
    std::future::pending() } fn pipeline(self: &Self, _: loglog::PipelineOptions) ->
    loglog::Pipeline { loop {} } fn read_with(self: &Self, _: loglog::ReadOptions) -> impl
    std::future::Future<Output = std::result::Result<loglog::Data, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn ends(self: &Self, _: bool) -> impl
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
    loglog::Error>> + std::marker::Send { std::future::pending() } fn end(self: &Self, _: bool) ->
    impl std::future::Future<Output = std::result::Result<loglog::Offset, loglog::Error>> +
    std::marker::Send { std::future::pending() } fn entries(self: &Self, _: impl
    std::ops::RangeBounds<loglog::Offset>) -> loglog::Entries { loop {} } fn follow(self: &Self, _:
    loglog::Offset) -> loglog::Follow { loop {} } }

// loglog::Managed
fn _523(it: loglog::Managed) -> loglog::Managed { it }

// loglog_client::Managed
fn _524(it: loglog_client::Managed) -> loglog::Managed { it }

// loglog::Managed.message
fn _525(mut it: loglog::Managed) { let _: *mut std::string::String = &raw mut it.message; }

// loglog::Managed.start
fn _526(mut it: loglog::Managed) { let _: *mut u64 = &raw mut it.start; }

// loglog::Managed.membership
fn _527(mut it: loglog::Managed) { let _: *mut u64 = &raw mut it.membership; }

// loglog::Managed.members
fn _528(mut it: loglog::Managed) { let _: *mut std::vec::Vec<loglog::MemberStatus> = &raw mut
    it.members; }

// loglog::Managed literal
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _529(mut it: loglog::Managed) { it = loglog::Managed { message: any(), start: any(), membership:
    any(), members: any() }; }

// loglog::Managed traits
fn _530() where loglog::Managed: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::Managed: serde::de::Deserialize<'de>
fn _531<'any, 'de>() where loglog::Managed: std::default::Default { fn needs<'any, 'de>() where
    loglog::Managed: std::default::Default, loglog::Managed: serde::de::Deserialize<'de> {} needs()
    }

// loglog::MemberStatus
fn _532(it: loglog::MemberStatus) -> loglog::MemberStatus { it }

// loglog_client::MemberStatus
fn _533(it: loglog_client::MemberStatus) -> loglog::MemberStatus { it }

// loglog::MemberStatus.node
fn _534(mut it: loglog::MemberStatus) { let _: *mut u32 = &raw mut it.node; }

// loglog::MemberStatus.incarnation
fn _535(mut it: loglog::MemberStatus) { let _: *mut std::string::String = &raw mut it.incarnation; }

// loglog::MemberStatus.role
fn _536(mut it: loglog::MemberStatus) { let _: *mut std::string::String = &raw mut it.role; }

// loglog::MemberStatus.leads
fn _537(mut it: loglog::MemberStatus) { let _: *mut bool = &raw mut it.leads; }

// loglog::MemberStatus.peer
fn _538(mut it: loglog::MemberStatus) { let _: *mut std::string::String = &raw mut it.peer; }

// loglog::MemberStatus.client
fn _539(mut it: loglog::MemberStatus) { let _: *mut std::string::String = &raw mut it.client; }

// loglog::MemberStatus.active
fn _540(mut it: loglog::MemberStatus) { let _: *mut std::option::Option<bool> = &raw mut it.active;
    }

// loglog::MemberStatus.matched
fn _541(mut it: loglog::MemberStatus) { let _: *mut std::option::Option<u64> = &raw mut it.matched;
    }

// loglog::MemberStatus.lag
fn _542(mut it: loglog::MemberStatus) { let _: *mut std::option::Option<u64> = &raw mut it.lag; }

// loglog::MemberStatus.is_copying
fn _543(mut it: loglog::MemberStatus) { let _: *mut std::option::Option<bool> = &raw mut
    it.is_copying; }

// loglog::MemberStatus literal
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _544(mut it: loglog::MemberStatus) { it = loglog::MemberStatus { node: any(), incarnation: any(),
    role: any(), leads: any(), peer: any(), client: any(), active: any(), matched: any(), lag:
    any(), is_copying: any() }; }

// loglog::MemberStatus traits
fn _545() where loglog::MemberStatus: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::MemberStatus: serde::de::Deserialize<'de>
fn _546<'any, 'de>() where loglog::MemberStatus: std::default::Default { fn needs<'any, 'de>() where
    loglog::MemberStatus: std::default::Default, loglog::MemberStatus: serde::de::Deserialize<'de>
    {} needs() }

// loglog::MemoryLog
fn _547(it: loglog::MemoryLog) -> loglog::MemoryLog { it }

// loglog_client::MemoryLog
fn _548(it: loglog_client::MemoryLog) -> loglog::MemoryLog { it }

// loglog::MemoryLog::new
fn _549() -> loglog::MemoryLog { <loglog::MemoryLog>::new() }

// loglog::MemoryLog::client
fn _550<'it>(a0: &'it loglog::MemoryLog) -> &'it loglog::Client { <loglog::MemoryLog>::client(a0) }

// loglog::MemoryLog::break_connections
fn _551<'it>(a0: &'it loglog::MemoryLog) { <loglog::MemoryLog>::break_connections(a0) }

// loglog::MemoryLog::pause
fn _552<'it>(a0: &'it loglog::MemoryLog) { <loglog::MemoryLog>::pause(a0) }

// loglog::MemoryLog::resume
fn _553<'it>(a0: &'it loglog::MemoryLog) { <loglog::MemoryLog>::resume(a0) }

// loglog::MemoryLog::damage
fn _554<'it>(a0: &'it loglog::MemoryLog, a1: loglog::Offset) { <loglog::MemoryLog>::damage(a0, a1) }

// loglog::MemoryLog traits
fn _555() where loglog::MemoryLog: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::clone::Clone + std::fmt::Debug + std::default::Default + loglog::Log {}

// loglog::NewMember
fn _556(it: loglog::NewMember) -> loglog::NewMember { it }

// loglog_client::NewMember
fn _557(it: loglog_client::NewMember) -> loglog::NewMember { it }

// loglog::NewMember.node
fn _558(mut it: loglog::NewMember) { let _: *mut loglog::NodeId = &raw mut it.node; }

// loglog::NewMember.peer
fn _559(mut it: loglog::NewMember) { let _: *mut std::option::Option<std::string::String> = &raw mut
    it.peer; }

// loglog::NewMember.client
fn _560(mut it: loglog::NewMember) { let _: *mut std::option::Option<std::string::String> = &raw mut
    it.client; }

// loglog::NewMember literal
fn _561(mut it: loglog::NewMember) { it = loglog::NewMember { node: any(), peer: any(), client:
    any() }; }

// loglog::NewMember traits
fn _562() where loglog::NewMember: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::NewMember: serde::de::Deserialize<'de>
fn _563<'any, 'de>() { fn needs<'any, 'de>() where loglog::NewMember: serde::de::Deserialize<'de> {}
    needs() }

// loglog::Node
fn _564(it: loglog::Node) -> loglog::Node { it }

// loglog::node::Node
fn _565(it: loglog::node::Node) -> loglog::Node { it }

// loglog::Node::builder
fn _566() -> loglog::NodeBuilder { <loglog::Node>::builder() }

// loglog::Node::log
fn _567<'it>(a0: &'it loglog::Node) -> loglog::Client { <loglog::Node>::log(a0) }

// loglog::Node::id
fn _568<'it>(a0: &'it loglog::Node) -> loglog::NodeId { <loglog::Node>::id(a0) }

// loglog::Node::cluster
fn _569<'it>(a0: &'it loglog::Node) -> loglog::ClusterId { <loglog::Node>::cluster(a0) }

// loglog::Node::client_address
fn _570<'it>(a0: &'it loglog::Node) -> std::option::Option<std::net::SocketAddr> {
    <loglog::Node>::client_address(a0) }

// loglog::Node::admin_address
fn _571<'it>(a0: &'it loglog::Node) -> std::option::Option<std::net::SocketAddr> {
    <loglog::Node>::admin_address(a0) }

// loglog::Node::shutdown
async fn _572(a0: loglog::Node) -> std::result::Result<(), loglog::node::EndError> {
    <loglog::Node>::shutdown(a0).await }

// loglog::Node::shutdown returns Send
fn _573(a0: loglog::Node) { fn needs(_: impl Send) {} needs(<loglog::Node>::shutdown(a0)) }

// loglog::Node::shutdown returns Sync
fn _574(a0: loglog::Node) { fn needs(_: impl Sync) {} needs(<loglog::Node>::shutdown(a0)) }

// loglog::Node::ended
async fn _575<'it>(a0: &'it loglog::Node) -> std::result::Result<(), loglog::node::EndError> {
    <loglog::Node>::ended(a0).await }

// loglog::Node::ended returns Send
fn _576<'it>(a0: &'it loglog::Node) { fn needs(_: impl Send) {} needs(<loglog::Node>::ended(a0)) }

// loglog::Node::ended returns Sync
fn _577<'it>(a0: &'it loglog::Node) { fn needs(_: impl Sync) {} needs(<loglog::Node>::ended(a0)) }

// loglog::Node traits
fn _578() where loglog::Node: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::fmt::Debug {}

// loglog::NodeBuilder
fn _579(it: loglog::NodeBuilder) -> loglog::NodeBuilder { it }

// loglog::node::NodeBuilder
fn _580(it: loglog::node::NodeBuilder) -> loglog::NodeBuilder { it }

// loglog::NodeBuilder::data_dir
fn _581(a0: loglog::NodeBuilder, a1: impl std::convert::Into<std::path::PathBuf>) ->
    loglog::NodeBuilder { <loglog::NodeBuilder>::data_dir(a0, a1) }

// loglog::NodeBuilder::id
fn _582(a0: loglog::NodeBuilder, a1: u32) -> loglog::NodeBuilder { <loglog::NodeBuilder>::id(a0, a1)
    }

// loglog::NodeBuilder::listen
fn _583(a0: loglog::NodeBuilder, a1: &str) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::listen(a0, a1) }

// loglog::NodeBuilder::listen_unix
fn _584(a0: loglog::NodeBuilder, a1: &str) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::listen_unix(a0, a1) }

// loglog::NodeBuilder::listen_peers
fn _585(a0: loglog::NodeBuilder, a1: &str) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::listen_peers(a0, a1) }

// loglog::NodeBuilder::listen_admin
fn _586(a0: loglog::NodeBuilder, a1: &str) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::listen_admin(a0, a1) }

// loglog::NodeBuilder::cluster
fn _587(a0: loglog::NodeBuilder, a1: loglog::ClusterId) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::cluster(a0, a1) }

// loglog::NodeBuilder::member
fn _588(a0: loglog::NodeBuilder, a1: u32, a2: &str, a3: &str) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::member(a0, a1, a2, a3) }

// loglog::NodeBuilder::join
fn _589(a0: loglog::NodeBuilder, a1: loglog::ClusterId) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::join(a0, a1) }

// loglog::NodeBuilder::set
fn _590(a0: loglog::NodeBuilder, a1: &str, a2: &str) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::set(a0, a1, a2) }

// loglog::NodeBuilder::logger
fn _591(a0: loglog::NodeBuilder, a1: slog::Logger) -> loglog::NodeBuilder {
    <loglog::NodeBuilder>::logger(a0, a1) }

// loglog::NodeBuilder::start
async fn _592(a0: loglog::NodeBuilder) -> std::result::Result<loglog::Node,
    loglog::node::StartError> { <loglog::NodeBuilder>::start(a0).await }

// loglog::NodeBuilder::start returns Send
fn _593(a0: loglog::NodeBuilder) { fn needs(_: impl Send) {} needs(<loglog::NodeBuilder>::start(a0))
    }

// loglog::NodeBuilder::start returns Sync
fn _594(a0: loglog::NodeBuilder) { fn needs(_: impl Sync) {} needs(<loglog::NodeBuilder>::start(a0))
    }

// loglog::NodeBuilder traits
fn _595() where loglog::NodeBuilder: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug {}

// loglog::NodeId
fn _596(it: loglog::NodeId) -> loglog::NodeId { it }

// loglog_client::NodeId
fn _597(it: loglog_client::NodeId) -> loglog::NodeId { it }

// loglog::NodeId::new
const fn _598(a0: u32) -> std::option::Option<loglog::NodeId> { <loglog::NodeId>::new(a0) }

// loglog::NodeId::get
const fn _599(a0: loglog::NodeId) -> u32 { <loglog::NodeId>::get(a0) }

// loglog::NodeId traits
fn _600() where loglog::NodeId: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord +
    std::hash::Hash + serde::ser::Serialize {}

// loglog::NodeId: serde::de::Deserialize<'de>
fn _601<'any, 'de>() { fn needs<'any, 'de>() where loglog::NodeId: serde::de::Deserialize<'de> {}
    needs() }

// loglog::NodeId: std::fmt::Display
fn _602() where loglog::NodeId: std::fmt::Display {}

// loglog::Offer
fn _603(it: loglog::Offer) -> loglog::Offer { it }

// loglog_client::Offer
fn _604(it: loglog_client::Offer) -> loglog::Offer { it }

// loglog::Offer::Sound
fn _605(mut it: loglog::Offer) { if let loglog::Offer::Sound { .. } = it {} }

// loglog::Offer::Sound literal
fn _606(mut it: loglog::Offer) { it = loglog::Offer::Sound; }

// loglog::Offer::Repairing
fn _607(mut it: loglog::Offer) { if let loglog::Offer::Repairing { .. } = it {} }

// loglog::Offer::Repairing literal
fn _608(mut it: loglog::Offer) { it = loglog::Offer::Repairing; }

// loglog::Offer::Damaged
fn _609(mut it: loglog::Offer) { if let loglog::Offer::Damaged { .. } = it {} }

// loglog::Offer::Damaged.0
fn _610(mut it: loglog::Offer) { if let loglog::Offer::Damaged { 0: field, .. } = &mut it { let _:
    *mut std::string::String = &raw mut *field; } }

// loglog::Offer::Damaged literal
fn _611(mut it: loglog::Offer) { it = loglog::Offer::Damaged(any()); }

// loglog::Offer::Failed
fn _612(mut it: loglog::Offer) { if let loglog::Offer::Failed { .. } = it {} }

// loglog::Offer::Failed.0
fn _613(mut it: loglog::Offer) { if let loglog::Offer::Failed { 0: field, .. } = &mut it { let _:
    *mut loglog::Error = &raw mut *field; } }

// loglog::Offer::Failed literal
fn _614(mut it: loglog::Offer) { it = loglog::Offer::Failed(any()); }

// loglog::Offer::is_confirmed
const fn _615<'it>(a0: &'it loglog::Offer) -> bool { <loglog::Offer>::is_confirmed(a0) }

// loglog::Offer traits
fn _616() where loglog::Offer: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::fmt::Display {}

// loglog::Offset
fn _617(it: loglog::Offset) -> loglog::Offset { it }

// loglog_client::Offset
fn _618(it: loglog_client::Offset) -> loglog::Offset { it }

// loglog::Offset::ZERO
fn _619() { let _: loglog::Offset = const { <loglog::Offset>::ZERO }; }

// loglog::Offset::new
const fn _620(a0: u64) -> loglog::Offset { <loglog::Offset>::new(a0) }

// loglog::Offset::get
const fn _621(a0: loglog::Offset) -> u64 { <loglog::Offset>::get(a0) }

// loglog::Offset::checked_back
fn _622(a0: loglog::Offset, a1: loglog::Length) -> std::option::Option<loglog::Offset> {
    <loglog::Offset>::checked_back(a0, a1) }

// loglog::Offset::saturating_back
fn _623(a0: loglog::Offset, a1: loglog::Length) -> loglog::Offset {
    <loglog::Offset>::saturating_back(a0, a1) }

// loglog::Offset traits
fn _624() where loglog::Offset: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq +
    std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + serde::ser::Serialize {}

// loglog::Offset: serde::de::Deserialize<'de>
fn _625<'any, 'de>() { fn needs<'any, 'de>() where loglog::Offset: serde::de::Deserialize<'de> {}
    needs() }

// loglog::Offset traits
fn _626() where loglog::Offset: std::fmt::Display + std::ops::Add<loglog::Length, Output =
    loglog::Offset> + std::ops::AddAssign<loglog::Length> + std::ops::Sub<Output = loglog::Length>
    {}

// loglog::Pack
fn _627(it: loglog::Pack) -> loglog::Pack { it }

// loglog::pack::Pack
fn _628(it: loglog::pack::Pack) -> loglog::Pack { it }

// loglog_client::Pack
fn _629(it: loglog_client::Pack) -> loglog::Pack { it }

// loglog_client::pack::Pack
fn _630(it: loglog_client::pack::Pack) -> loglog::Pack { it }

// loglog::Pack literal
fn _631(mut it: loglog::Pack) { it = loglog::Pack; }

// loglog::Pack::events
fn _632(a0: loglog::Offset, a1: &bytes::Bytes) -> std::result::Result<loglog::Events,
    loglog::PackError> { <loglog::Pack>::events(a0, a1) }

// loglog::Pack::events_unchecked
fn _633(a0: loglog::Offset, a1: &bytes::Bytes) -> std::result::Result<loglog::Events,
    loglog::PackError> { <loglog::Pack>::events_unchecked(a0, a1) }

// loglog::Pack traits
fn _634() where loglog::Pack: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug {}

// loglog::PackBuilder
fn _635(it: loglog::PackBuilder) -> loglog::PackBuilder { it }

// loglog::pack::PackBuilder
fn _636(it: loglog::pack::PackBuilder) -> loglog::PackBuilder { it }

// loglog_client::PackBuilder
fn _637(it: loglog_client::PackBuilder) -> loglog::PackBuilder { it }

// loglog_client::pack::PackBuilder
fn _638(it: loglog_client::pack::PackBuilder) -> loglog::PackBuilder { it }

// loglog::PackBuilder::new
fn _639() -> loglog::PackBuilder { <loglog::PackBuilder>::new() }

// loglog::PackBuilder::with
fn _640(a0: loglog::PackOptions) -> loglog::PackBuilder { <loglog::PackBuilder>::with(a0) }

// loglog::PackBuilder::push
fn _641<'it>(a0: &'it mut loglog::PackBuilder, a1: &[u8]) -> std::result::Result<u32,
    loglog::PackError> { <loglog::PackBuilder>::push(a0, a1) }

// loglog::PackBuilder::len
const fn _642<'it>(a0: &'it loglog::PackBuilder) -> usize { <loglog::PackBuilder>::len(a0) }

// loglog::PackBuilder::is_empty
const fn _643<'it>(a0: &'it loglog::PackBuilder) -> bool { <loglog::PackBuilder>::is_empty(a0) }

// loglog::PackBuilder::byte_len
fn _644<'it>(a0: &'it loglog::PackBuilder) -> usize { <loglog::PackBuilder>::byte_len(a0) }

// loglog::PackBuilder::finish
fn _645(a0: loglog::PackBuilder) -> bytes::Bytes { <loglog::PackBuilder>::finish(a0) }

// loglog::PackBuilder traits
fn _646() where loglog::PackBuilder: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default {}

// loglog::PackError
fn _647(it: loglog::PackError) -> loglog::PackError { it }

// loglog::pack::PackError
fn _648(it: loglog::pack::PackError) -> loglog::PackError { it }

// loglog_client::PackError
fn _649(it: loglog_client::PackError) -> loglog::PackError { it }

// loglog_client::pack::PackError
fn _650(it: loglog_client::pack::PackError) -> loglog::PackError { it }

// loglog::PackError::NotAPack
fn _651(mut it: loglog::PackError) { if let loglog::PackError::NotAPack { .. } = it {} }

// loglog::PackError::NotAPack literal
fn _652(mut it: loglog::PackError) { it = loglog::PackError::NotAPack; }

// loglog::PackError::Version
fn _653(mut it: loglog::PackError) { if let loglog::PackError::Version { .. } = it {} }

// loglog::PackError::Version.found
fn _654(mut it: loglog::PackError) { if let loglog::PackError::Version { found: field, .. } = &mut
    it { let _: *mut u8 = &raw mut *field; } }

// loglog::PackError::Version literal
fn _655(mut it: loglog::PackError) { it = loglog::PackError::Version { found: any() }; }

// loglog::PackError::Flags
fn _656(mut it: loglog::PackError) { if let loglog::PackError::Flags { .. } = it {} }

// loglog::PackError::Flags.found
fn _657(mut it: loglog::PackError) { if let loglog::PackError::Flags { found: field, .. } = &mut it
    { let _: *mut u8 = &raw mut *field; } }

// loglog::PackError::Flags literal
fn _658(mut it: loglog::PackError) { it = loglog::PackError::Flags { found: any() }; }

// loglog::PackError::Short
fn _659(mut it: loglog::PackError) { if let loglog::PackError::Short { .. } = it {} }

// loglog::PackError::Short.expected
fn _660(mut it: loglog::PackError) { if let loglog::PackError::Short { expected: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Short.found
fn _661(mut it: loglog::PackError) { if let loglog::PackError::Short { found: field, .. } = &mut it
    { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Short literal
fn _662(mut it: loglog::PackError) { it = loglog::PackError::Short { expected: any(), found: any()
    }; }

// loglog::PackError::TooLong
fn _663(mut it: loglog::PackError) { if let loglog::PackError::TooLong { .. } = it {} }

// loglog::PackError::TooLong.length
fn _664(mut it: loglog::PackError) { if let loglog::PackError::TooLong { length: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::TooLong.max
fn _665(mut it: loglog::PackError) { if let loglog::PackError::TooLong { max: field, .. } = &mut it
    { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::TooLong literal
fn _666(mut it: loglog::PackError) { it = loglog::PackError::TooLong { length: any(), max: any() };
    }

// loglog::PackError::Length
fn _667(mut it: loglog::PackError) { if let loglog::PackError::Length { .. } = it {} }

// loglog::PackError::Length.expected
fn _668(mut it: loglog::PackError) { if let loglog::PackError::Length { expected: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Length.found
fn _669(mut it: loglog::PackError) { if let loglog::PackError::Length { found: field, .. } = &mut it
    { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Length literal
fn _670(mut it: loglog::PackError) { it = loglog::PackError::Length { expected: any(), found: any()
    }; }

// loglog::PackError::Compressed
fn _671(mut it: loglog::PackError) { if let loglog::PackError::Compressed { .. } = it {} }

// loglog::PackError::Compressed.reason
fn _672(mut it: loglog::PackError) { if let loglog::PackError::Compressed { reason: field, .. } =
    &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::PackError::Compressed literal
fn _673(mut it: loglog::PackError) { it = loglog::PackError::Compressed { reason: any() }; }

// loglog::PackError::Event
fn _674(mut it: loglog::PackError) { if let loglog::PackError::Event { .. } = it {} }

// loglog::PackError::Event.number
fn _675(mut it: loglog::PackError) { if let loglog::PackError::Event { number: field, .. } = &mut it
    { let _: *mut u32 = &raw mut *field; } }

// loglog::PackError::Event.at
fn _676(mut it: loglog::PackError) { if let loglog::PackError::Event { at: field, .. } = &mut it {
    let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Event literal
fn _677(mut it: loglog::PackError) { it = loglog::PackError::Event { number: any(), at: any() }; }

// loglog::PackError::Checksum
fn _678(mut it: loglog::PackError) { if let loglog::PackError::Checksum { .. } = it {} }

// loglog::PackError::Checksum.position
fn _679(mut it: loglog::PackError) { if let loglog::PackError::Checksum { position: field, .. } =
    &mut it { let _: *mut loglog::EventPosition = &raw mut *field; } }

// loglog::PackError::Checksum.at
fn _680(mut it: loglog::PackError) { if let loglog::PackError::Checksum { at: field, .. } = &mut it
    { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Checksum.stored
fn _681(mut it: loglog::PackError) { if let loglog::PackError::Checksum { stored: field, .. } = &mut
    it { let _: *mut u32 = &raw mut *field; } }

// loglog::PackError::Checksum.computed
fn _682(mut it: loglog::PackError) { if let loglog::PackError::Checksum { computed: field, .. } =
    &mut it { let _: *mut u32 = &raw mut *field; } }

// loglog::PackError::Checksum literal
fn _683(mut it: loglog::PackError) { it = loglog::PackError::Checksum { position: any(), at: any(),
    stored: any(), computed: any() }; }

// loglog::PackError::Trailing
fn _684(mut it: loglog::PackError) { if let loglog::PackError::Trailing { .. } = it {} }

// loglog::PackError::Trailing.bytes
fn _685(mut it: loglog::PackError) { if let loglog::PackError::Trailing { bytes: field, .. } = &mut
    it { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Trailing.events
fn _686(mut it: loglog::PackError) { if let loglog::PackError::Trailing { events: field, .. } = &mut
    it { let _: *mut u32 = &raw mut *field; } }

// loglog::PackError::Trailing literal
fn _687(mut it: loglog::PackError) { it = loglog::PackError::Trailing { bytes: any(), events: any()
    }; }

// loglog::PackError::Full
fn _688(mut it: loglog::PackError) { if let loglog::PackError::Full { .. } = it {} }

// loglog::PackError::Full.length
fn _689(mut it: loglog::PackError) { if let loglog::PackError::Full { length: field, .. } = &mut it
    { let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Full.max
fn _690(mut it: loglog::PackError) { if let loglog::PackError::Full { max: field, .. } = &mut it {
    let _: *mut usize = &raw mut *field; } }

// loglog::PackError::Full literal
fn _691(mut it: loglog::PackError) { it = loglog::PackError::Full { length: any(), max: any() }; }

// loglog::PackError traits
fn _692() where loglog::PackError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::PackOptions
fn _693(it: loglog::PackOptions) -> loglog::PackOptions { it }

// loglog::pack::PackOptions
fn _694(it: loglog::pack::PackOptions) -> loglog::PackOptions { it }

// loglog_client::PackOptions
fn _695(it: loglog_client::PackOptions) -> loglog::PackOptions { it }

// loglog_client::pack::PackOptions
fn _696(it: loglog_client::pack::PackOptions) -> loglog::PackOptions { it }

// loglog::PackOptions.compression
fn _697(mut it: loglog::PackOptions) { let _: *mut loglog::Compression = &raw mut it.compression; }

// loglog::PackOptions.checksums
fn _698(mut it: loglog::PackOptions) { let _: *mut bool = &raw mut it.checksums; }

// loglog::PackOptions literal
fn _699(mut it: loglog::PackOptions) { it = loglog::PackOptions { compression: any(), checksums:
    any() }; }

// loglog::PackOptions traits
fn _700() where loglog::PackOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Pipeline
fn _701(it: loglog::Pipeline) -> loglog::Pipeline { it }

// loglog_client::Pipeline
fn _702(it: loglog_client::Pipeline) -> loglog::Pipeline { it }

// loglog::Pipeline::append
async fn _703<'it>(a0: &'it loglog::Pipeline, a1: impl std::convert::Into<bytes::Bytes>) ->
    std::result::Result<loglog::Ticket, loglog::AppendError> { <loglog::Pipeline>::append(a0,
    a1).await }

// loglog::Pipeline::append returns Send
fn _704<'it>(a0: &'it loglog::Pipeline, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>) {
    fn needs(_: impl Send) {} needs(<loglog::Pipeline>::append(a0, a1)) }

// loglog::Pipeline::append returns Sync
fn _705<'it>(a0: &'it loglog::Pipeline, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>) {
    fn needs(_: impl Sync) {} needs(<loglog::Pipeline>::append(a0, a1)) }

// loglog::Pipeline::append_with
async fn _706<'it>(a0: &'it loglog::Pipeline, a1: impl std::convert::Into<bytes::Bytes>, a2:
    loglog::AppendOptions) -> std::result::Result<loglog::Ticket, loglog::AppendError> {
    <loglog::Pipeline>::append_with(a0, a1, a2).await }

// loglog::Pipeline::append_with returns Send
fn _707<'it>(a0: &'it loglog::Pipeline, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>, a2:
    loglog::AppendOptions) { fn needs(_: impl Send) {} needs(<loglog::Pipeline>::append_with(a0, a1,
    a2)) }

// loglog::Pipeline::append_with returns Sync
fn _708<'it>(a0: &'it loglog::Pipeline, a1: impl Send + Sync + std::convert::Into<bytes::Bytes>, a2:
    loglog::AppendOptions) { fn needs(_: impl Sync) {} needs(<loglog::Pipeline>::append_with(a0, a1,
    a2)) }

// loglog::Pipeline::flush
async fn _709<'it>(a0: &'it loglog::Pipeline) -> std::result::Result<(), loglog::AppendError> {
    <loglog::Pipeline>::flush(a0).await }

// loglog::Pipeline::flush returns Send
fn _710<'it>(a0: &'it loglog::Pipeline) { fn needs(_: impl Send) {}
    needs(<loglog::Pipeline>::flush(a0)) }

// loglog::Pipeline::flush returns Sync
fn _711<'it>(a0: &'it loglog::Pipeline) { fn needs(_: impl Sync) {}
    needs(<loglog::Pipeline>::flush(a0)) }

// loglog::Pipeline traits
fn _712() where loglog::Pipeline: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::fmt::Debug {}

// loglog::PipelineOptions
fn _713(it: loglog::PipelineOptions) -> loglog::PipelineOptions { it }

// loglog_client::PipelineOptions
fn _714(it: loglog_client::PipelineOptions) -> loglog::PipelineOptions { it }

// loglog::PipelineOptions.bytes_max
fn _715(mut it: loglog::PipelineOptions) { let _: *mut usize = &raw mut it.bytes_max; }

// loglog::PipelineOptions.entries_max
fn _716(mut it: loglog::PipelineOptions) { let _: *mut usize = &raw mut it.entries_max; }

// loglog::PipelineOptions.timeout
fn _717(mut it: loglog::PipelineOptions) { let _: *mut std::option::Option<std::time::Duration> =
    &raw mut it.timeout; }

// loglog::PipelineOptions literal
fn _718(mut it: loglog::PipelineOptions) { it = loglog::PipelineOptions { bytes_max: any(),
    entries_max: any(), timeout: any() }; }

// loglog::PipelineOptions traits
fn _719() where loglog::PipelineOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin
    + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::ReadOptions
fn _720(it: loglog::ReadOptions) -> loglog::ReadOptions { it }

// loglog_client::ReadOptions
fn _721(it: loglog_client::ReadOptions) -> loglog::ReadOptions { it }

// loglog::ReadOptions.offset
fn _722(mut it: loglog::ReadOptions) { let _: *mut loglog::Offset = &raw mut it.offset; }

// loglog::ReadOptions.limit
fn _723(mut it: loglog::ReadOptions) { let _: *mut loglog::Length = &raw mut it.limit; }

// loglog::ReadOptions.wait
fn _724(mut it: loglog::ReadOptions) { let _: *mut std::time::Duration = &raw mut it.wait; }

// loglog::ReadOptions.min_end
fn _725(mut it: loglog::ReadOptions) { let _: *mut std::option::Option<loglog::Offset> = &raw mut
    it.min_end; }

// loglog::ReadOptions literal
fn _726(mut it: loglog::ReadOptions) { it = loglog::ReadOptions { offset: any(), limit: any(), wait:
    any(), min_end: any() }; }

// loglog::ReadOptions::at
const fn _727(a0: loglog::Offset) -> loglog::ReadOptions { <loglog::ReadOptions>::at(a0) }

// loglog::ReadOptions traits
fn _728() where loglog::ReadOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Refusal
fn _729(it: loglog::Refusal) -> loglog::Refusal { it }

// loglog_client::Refusal
fn _730(it: loglog_client::Refusal) -> loglog::Refusal { it }

// loglog::Refusal.code
fn _731(mut it: loglog::Refusal) { let _: *mut loglog::Code = &raw mut it.code; }

// loglog::Refusal.message
fn _732(mut it: loglog::Refusal) { let _: *mut std::string::String = &raw mut it.message; }

// loglog::Refusal.detail
fn _733(mut it: loglog::Refusal) { let _: *mut loglog::Detail = &raw mut it.detail; }

// loglog::Refusal literal
fn _734(mut it: loglog::Refusal) { it = loglog::Refusal { code: any(), message: any(), detail: any()
    }; }

// loglog::Refusal::new
fn _735(a0: loglog::Code, a1: impl std::convert::Into<std::string::String>) -> loglog::Refusal {
    <loglog::Refusal>::new(a0, a1) }

// loglog::Refusal::beyond_end
fn _736(a0: loglog::Offset, a1: loglog::Offset) -> loglog::Refusal {
    <loglog::Refusal>::beyond_end(a0, a1) }

// loglog::Refusal::trimmed
fn _737(a0: loglog::Offset, a1: loglog::Offset) -> loglog::Refusal { <loglog::Refusal>::trimmed(a0,
    a1) }

// loglog::Refusal::conflict
fn _738(a0: loglog::Offset, a1: loglog::Offset) -> loglog::Refusal { <loglog::Refusal>::conflict(a0,
    a1) }

// loglog::Refusal::out_of_order
fn _739(a0: std::option::Option<loglog::Sequence>) -> loglog::Refusal {
    <loglog::Refusal>::out_of_order(a0) }

// loglog::Refusal::not_leader
fn _740(a0: std::option::Option<std::string::String>) -> loglog::Refusal {
    <loglog::Refusal>::not_leader(a0) }

// loglog::Refusal traits
fn _741() where loglog::Refusal: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::Replica
fn _742<L, S>(it: loglog::Replica<L, S>) -> loglog::Replica<L, S> { it }

// loglog::state_machine::Replica
fn _743<L, S>(it: loglog::state_machine::Replica<L, S>) -> loglog::Replica<L, S> { it }

// loglog_client::Replica
fn _744<L, S>(it: loglog_client::Replica<L, S>) -> loglog::Replica<L, S> { it }

// loglog_client::state_machine::Replica
fn _745<L, S>(it: loglog_client::state_machine::Replica<L, S>) -> loglog::Replica<L, S> { it }

// loglog::Replica::open
async fn _746<L: loglog::Log, S: loglog::StateMachine>(a0: L, a1: S, a2: loglog::ReplicaOptions) ->
    std::result::Result<loglog::Replica<L, S>, loglog::ReplicaError> { <loglog::Replica<L,
    S>>::open(a0, a1, a2).await }

// loglog::Replica::open returns Send
fn _747<L: loglog::Log, S: loglog::StateMachine>(a0: L, a1: S, a2: loglog::ReplicaOptions) where L:
    Send + Sync, S: Send + Sync { fn needs(_: impl Send) {} needs(<loglog::Replica<L, S>>::open(a0,
    a1, a2)) }

// loglog::Replica::state
const fn _748<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it loglog::Replica<L, S>) -> &'it
    S { <loglog::Replica<L, S>>::state(a0) }

// loglog::Replica::at
const fn _749<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it loglog::Replica<L, S>) ->
    loglog::Offset { <loglog::Replica<L, S>>::at(a0) }

// loglog::Replica::log
const fn _750<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it loglog::Replica<L, S>) -> &'it
    L { <loglog::Replica<L, S>>::log(a0) }

// loglog::Replica::catch_up
async fn _751<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) ->
    std::result::Result<loglog::Offset, loglog::ReplicaError> { <loglog::Replica<L,
    S>>::catch_up(a0).await }

// loglog::Replica::catch_up returns Send
fn _752<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) where L:
    Send + Sync, S: Send + Sync { fn needs(_: impl Send) {} needs(<loglog::Replica<L,
    S>>::catch_up(a0)) }

// loglog::Replica::catch_up_to
async fn _753<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>, a1:
    loglog::Offset) -> std::result::Result<loglog::Offset, loglog::ReplicaError> {
    <loglog::Replica<L, S>>::catch_up_to(a0, a1).await }

// loglog::Replica::catch_up_to returns Send
fn _754<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>, a1:
    loglog::Offset) where L: Send + Sync, S: Send + Sync { fn needs(_: impl Send) {}
    needs(<loglog::Replica<L, S>>::catch_up_to(a0, a1)) }

// loglog::Replica::next
async fn _755<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) ->
    std::result::Result<loglog::Entry, loglog::ReplicaError> { <loglog::Replica<L,
    S>>::next(a0).await }

// loglog::Replica::next returns Send
fn _756<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) where L:
    Send + Sync, S: Send + Sync { fn needs(_: impl Send) {} needs(<loglog::Replica<L, S>>::next(a0))
    }

// loglog::Replica::follow
async fn _757<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) ->
    std::result::Result<std::convert::Infallible, loglog::ReplicaError> { <loglog::Replica<L,
    S>>::follow(a0).await }

// loglog::Replica::follow returns Send
fn _758<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) where L:
    Send + Sync, S: Send + Sync { fn needs(_: impl Send) {} needs(<loglog::Replica<L,
    S>>::follow(a0)) }

// loglog::Replica::snapshot
fn _759<'it, L: loglog::Log, S: loglog::StateMachine>(a0: &'it mut loglog::Replica<L, S>) ->
    std::result::Result<loglog::Offset, loglog::ReplicaError> { <loglog::Replica<L,
    S>>::snapshot(a0) }

// loglog::Replica<L, S>: std::marker::Send
fn _760<'any, L, S>() where L: std::marker::Send, S: std::marker::Send { fn needs<'any, L, S>()
    where L: std::marker::Send, S: std::marker::Send, loglog::Replica<L, S>: std::marker::Send {}
    needs::<L, S>() }

// loglog::Replica<L, S>: std::marker::Unpin
fn _761<'any, L, S>() where L: std::marker::Unpin, S: std::marker::Unpin { fn needs<'any, L, S>()
    where L: std::marker::Unpin, S: std::marker::Unpin, loglog::Replica<L, S>: std::marker::Unpin {}
    needs::<L, S>() }

// loglog::Replica<L, S>: std::fmt::Debug
fn _762<'any, L: std::fmt::Debug, S: std::fmt::Debug>() { fn needs<'any, L: std::fmt::Debug, S:
    std::fmt::Debug>() where loglog::Replica<L, S>: std::fmt::Debug {} needs::<L, S>() }

// loglog::ReplicaError
fn _763(it: loglog::ReplicaError) -> loglog::ReplicaError { it }

// loglog::state_machine::ReplicaError
fn _764(it: loglog::state_machine::ReplicaError) -> loglog::ReplicaError { it }

// loglog_client::ReplicaError
fn _765(it: loglog_client::ReplicaError) -> loglog::ReplicaError { it }

// loglog_client::state_machine::ReplicaError
fn _766(it: loglog_client::state_machine::ReplicaError) -> loglog::ReplicaError { it }

// loglog::ReplicaError::Snapshot
fn _767(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Snapshot { .. } = it {} }

// loglog::ReplicaError::Snapshot.0
fn _768(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Snapshot { 0: field, .. } =
    &mut it { let _: *mut loglog::SnapshotError = &raw mut *field; } }

// loglog::ReplicaError::Snapshot literal
fn _769(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::Snapshot(any()); }

// loglog::ReplicaError::OtherLog
fn _770(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherLog { .. } = it {} }

// loglog::ReplicaError::OtherLog.path
fn _771(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherLog { path: field, .. } =
    &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::ReplicaError::OtherLog.expected
fn _772(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherLog { expected: field, ..
    } = &mut it { let _: *mut loglog::ClusterId = &raw mut *field; } }

// loglog::ReplicaError::OtherLog.found
fn _773(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherLog { found: field, .. } =
    &mut it { let _: *mut loglog::ClusterId = &raw mut *field; } }

// loglog::ReplicaError::OtherLog literal
fn _774(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::OtherLog { path: any(), expected:
    any(), found: any() }; }

// loglog::ReplicaError::OtherHistory
fn _775(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherHistory { .. } = it {} }

// loglog::ReplicaError::OtherHistory.offset
fn _776(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherHistory { offset: field,
    .. } = &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::OtherHistory.term
fn _777(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::OtherHistory { term: field, ..
    } = &mut it { let _: *mut loglog::Term = &raw mut *field; } }

// loglog::ReplicaError::OtherHistory literal
fn _778(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::OtherHistory { offset: any(),
    term: any() }; }

// loglog::ReplicaError::Trimmed
fn _779(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Trimmed { .. } = it {} }

// loglog::ReplicaError::Trimmed.at
fn _780(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Trimmed { at: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::Trimmed.start
fn _781(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Trimmed { start: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::Trimmed literal
fn _782(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::Trimmed { at: any(), start: any()
    }; }

// loglog::ReplicaError::BeyondEnd
fn _783(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::BeyondEnd { .. } = it {} }

// loglog::ReplicaError::BeyondEnd.at
fn _784(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::BeyondEnd { at: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::BeyondEnd.end
fn _785(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::BeyondEnd { end: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::BeyondEnd literal
fn _786(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::BeyondEnd { at: any(), end: any()
    }; }

// loglog::ReplicaError::Apply
fn _787(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Apply { .. } = it {} }

// loglog::ReplicaError::Apply.at
fn _788(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Apply { at: field, .. } = &mut
    it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::Apply.source
fn _789(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Apply { source: field, .. } =
    &mut it { let _: *mut loglog::ApplyError = &raw mut *field; } }

// loglog::ReplicaError::Apply literal
fn _790(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::Apply { at: any(), source: any()
    }; }

// loglog::ReplicaError::Stopped
fn _791(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Stopped { .. } = it {} }

// loglog::ReplicaError::Stopped.at
fn _792(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Stopped { at: field, .. } =
    &mut it { let _: *mut loglog::Offset = &raw mut *field; } }

// loglog::ReplicaError::Stopped literal
fn _793(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::Stopped { at: any() }; }

// loglog::ReplicaError::NoFile
fn _794(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::NoFile { .. } = it {} }

// loglog::ReplicaError::NoFile literal
fn _795(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::NoFile; }

// loglog::ReplicaError::Log
fn _796(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Log { .. } = it {} }

// loglog::ReplicaError::Log.0
fn _797(mut it: loglog::ReplicaError) { if let loglog::ReplicaError::Log { 0: field, .. } = &mut it
    { let _: *mut loglog::Error = &raw mut *field; } }

// loglog::ReplicaError::Log literal
fn _798(mut it: loglog::ReplicaError) { it = loglog::ReplicaError::Log(any()); }

// loglog::ReplicaError::is_retryable
const fn _799<'it>(a0: &'it loglog::ReplicaError) -> bool { <loglog::ReplicaError>::is_retryable(a0)
    }

// loglog::ReplicaError traits
fn _800() where loglog::ReplicaError: std::marker::Send + std::marker::Sync + std::marker::Unpin {}

// loglog::LeaseError: std::convert::From<loglog::ReplicaError>
fn _801() where loglog::LeaseError: std::convert::From<loglog::ReplicaError> {}

// loglog::ReplicaError traits
fn _802() where loglog::ReplicaError: std::fmt::Debug + std::error::Error + std::fmt::Display +
    std::convert::From<loglog::SnapshotError> + std::convert::From<loglog::Error> {}

// loglog::ReplicaOptions
fn _803(it: loglog::ReplicaOptions) -> loglog::ReplicaOptions { it }

// loglog::state_machine::ReplicaOptions
fn _804(it: loglog::state_machine::ReplicaOptions) -> loglog::ReplicaOptions { it }

// loglog_client::ReplicaOptions
fn _805(it: loglog_client::ReplicaOptions) -> loglog::ReplicaOptions { it }

// loglog_client::state_machine::ReplicaOptions
fn _806(it: loglog_client::state_machine::ReplicaOptions) -> loglog::ReplicaOptions { it }

// loglog::ReplicaOptions.snapshot
fn _807(mut it: loglog::ReplicaOptions) { let _: *mut std::option::Option<std::path::PathBuf> = &raw
    mut it.snapshot; }

// loglog::ReplicaOptions.snapshot_every
fn _808(mut it: loglog::ReplicaOptions) { let _: *mut std::option::Option<loglog::Length> = &raw mut
    it.snapshot_every; }

// loglog::ReplicaOptions.from
fn _809(mut it: loglog::ReplicaOptions) { let _: *mut loglog::Offset = &raw mut it.from; }

// loglog::ReplicaOptions.entries
fn _810(mut it: loglog::ReplicaOptions) { let _: *mut loglog::EntriesOptions = &raw mut it.entries;
    }

// loglog::ReplicaOptions literal
fn _811(mut it: loglog::ReplicaOptions) { it = loglog::ReplicaOptions { snapshot: any(),
    snapshot_every: any(), from: any(), entries: any() }; }

// loglog::ReplicaOptions traits
fn _812() where loglog::ReplicaOptions: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::Sequence
fn _813(it: loglog::Sequence) -> loglog::Sequence { it }

// loglog_client::Sequence
fn _814(it: loglog_client::Sequence) -> loglog::Sequence { it }

// loglog::Sequence::new
const fn _815(a0: u64) -> loglog::Sequence { <loglog::Sequence>::new(a0) }

// loglog::Sequence::get
const fn _816(a0: loglog::Sequence) -> u64 { <loglog::Sequence>::get(a0) }

// loglog::Sequence traits
fn _817() where loglog::Sequence: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord +
    std::hash::Hash + serde::ser::Serialize {}

// loglog::Sequence: serde::de::Deserialize<'de>
fn _818<'any, 'de>() { fn needs<'any, 'de>() where loglog::Sequence: serde::de::Deserialize<'de> {}
    needs() }

// loglog::Sequence: std::fmt::Display
fn _819() where loglog::Sequence: std::fmt::Display {}

// loglog::SnapshotError
fn _820(it: loglog::SnapshotError) -> loglog::SnapshotError { it }

// loglog::state_machine::SnapshotError
fn _821(it: loglog::state_machine::SnapshotError) -> loglog::SnapshotError { it }

// loglog_client::SnapshotError
fn _822(it: loglog_client::SnapshotError) -> loglog::SnapshotError { it }

// loglog_client::state_machine::SnapshotError
fn _823(it: loglog_client::state_machine::SnapshotError) -> loglog::SnapshotError { it }

// loglog::SnapshotError::Io
fn _824(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Io { .. } = it {} }

// loglog::SnapshotError::Io.what
fn _825(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Io { what: field, .. } = &mut
    it { let _: *mut &'static str = &raw mut *field; } }

// loglog::SnapshotError::Io.path
fn _826(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Io { path: field, .. } = &mut
    it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::SnapshotError::Io.source
fn _827(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Io { source: field, .. } =
    &mut it { let _: *mut std::io::Error = &raw mut *field; } }

// loglog::SnapshotError::Io literal
fn _828(mut it: loglog::SnapshotError) { it = loglog::SnapshotError::Io { what: any(), path: any(),
    source: any() }; }

// loglog::SnapshotError::Write
fn _829(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Write { .. } = it {} }

// loglog::SnapshotError::Write.path
fn _830(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Write { path: field, .. } =
    &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::SnapshotError::Write.source
fn _831(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Write { source: field, .. } =
    &mut it { let _: *mut std::io::Error = &raw mut *field; } }

// loglog::SnapshotError::Write literal
fn _832(mut it: loglog::SnapshotError) { it = loglog::SnapshotError::Write { path: any(), source:
    any() }; }

// loglog::SnapshotError::InUse
fn _833(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::InUse { .. } = it {} }

// loglog::SnapshotError::InUse.path
fn _834(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::InUse { path: field, .. } =
    &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::SnapshotError::InUse literal
fn _835(mut it: loglog::SnapshotError) { it = loglog::SnapshotError::InUse { path: any() }; }

// loglog::SnapshotError::Damaged
fn _836(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Damaged { .. } = it {} }

// loglog::SnapshotError::Damaged.path
fn _837(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Damaged { path: field, .. } =
    &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::SnapshotError::Damaged.what
fn _838(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Damaged { what: field, .. } =
    &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::SnapshotError::Damaged literal
fn _839(mut it: loglog::SnapshotError) { it = loglog::SnapshotError::Damaged { path: any(), what:
    any() }; }

// loglog::SnapshotError::Version
fn _840(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Version { .. } = it {} }

// loglog::SnapshotError::Version.path
fn _841(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Version { path: field, .. } =
    &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::SnapshotError::Version.found
fn _842(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Version { found: field, .. }
    = &mut it { let _: *mut u16 = &raw mut *field; } }

// loglog::SnapshotError::Version literal
fn _843(mut it: loglog::SnapshotError) { it = loglog::SnapshotError::Version { path: any(), found:
    any() }; }

// loglog::SnapshotError::Restore
fn _844(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Restore { .. } = it {} }

// loglog::SnapshotError::Restore.path
fn _845(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Restore { path: field, .. } =
    &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::SnapshotError::Restore.source
fn _846(mut it: loglog::SnapshotError) { if let loglog::SnapshotError::Restore { source: field, .. }
    = &mut it { let _: *mut std::io::Error = &raw mut *field; } }

// loglog::SnapshotError::Restore literal
fn _847(mut it: loglog::SnapshotError) { it = loglog::SnapshotError::Restore { path: any(), source:
    any() }; }

// loglog::SnapshotError traits
fn _848() where loglog::SnapshotError: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::fmt::Debug + std::error::Error + std::fmt::Display {}

// loglog::ReplicaError: std::convert::From<loglog::SnapshotError>
fn _849() where loglog::ReplicaError: std::convert::From<loglog::SnapshotError> {}

// loglog::Splitter
fn _850(it: loglog::Splitter) -> loglog::Splitter { it }

// loglog_client::Splitter
fn _851(it: loglog_client::Splitter) -> loglog::Splitter { it }

// loglog::Splitter::new
fn _852(a0: loglog::Offset, a1: bool) -> loglog::Splitter { <loglog::Splitter>::new(a0, a1) }

// loglog::Splitter::at
const fn _853<'it>(a0: &'it loglog::Splitter) -> loglog::Offset { <loglog::Splitter>::at(a0) }

// loglog::Splitter::wanted
fn _854<'it>(a0: &'it loglog::Splitter) -> loglog::Offset { <loglog::Splitter>::wanted(a0) }

// loglog::Splitter::feed
fn _855<'it>(a0: &'it mut loglog::Splitter, a1: bytes::Bytes, a2: &mut
    std::collections::VecDeque<loglog::Entry>) -> std::result::Result<(), loglog::EntryError> {
    <loglog::Splitter>::feed(a0, a1, a2) }

// loglog::Splitter traits
fn _856() where loglog::Splitter: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::fmt::Debug {}

// dyn loglog::StateMachine
fn _857(_: &dyn loglog::StateMachine) {}

// loglog::StateMachine::apply
fn _858<'it, User: loglog::StateMachine>(a0: &'it mut User, a1: &loglog::Entry) ->
    std::result::Result<(), loglog::ApplyError> { <User as loglog::StateMachine>::apply(a0, a1) }

// loglog::StateMachine::snapshot
fn _859<'it, User: loglog::StateMachine>(a0: &'it User, a1: &mut dyn std::io::Write) ->
    std::io::Result<()> { <User as loglog::StateMachine>::snapshot(a0, a1) }

// loglog::StateMachine::restore
fn _860<'it, User: loglog::StateMachine>(a0: &'it mut User, a1: &mut dyn std::io::Read) ->
    std::io::Result<()> { <User as loglog::StateMachine>::restore(a0, a1) }

// loglog::StateMachine implemented
impl<Any> loglog::StateMachine for Mine<6, (Any,)> { fn apply(self: &mut Self, _: &loglog::Entry) ->
    std::result::Result<(), loglog::ApplyError> { loop {} } fn snapshot(self: &Self, _: &mut dyn
    std::io::Write) -> std::io::Result<()> { loop {} } fn restore(self: &mut Self, _: &mut dyn
    std::io::Read) -> std::io::Result<()> { loop {} } }

// dyn loglog::state_machine::StateMachine
fn _862(_: &dyn loglog::state_machine::StateMachine) {}

// loglog::state_machine::StateMachine::apply
fn _863<'it, User: loglog::state_machine::StateMachine>(a0: &'it mut User, a1: &loglog::Entry) ->
    std::result::Result<(), loglog::ApplyError> { <User as
    loglog::state_machine::StateMachine>::apply(a0, a1) }

// loglog::state_machine::StateMachine::snapshot
fn _864<'it, User: loglog::state_machine::StateMachine>(a0: &'it User, a1: &mut dyn std::io::Write)
    -> std::io::Result<()> { <User as loglog::state_machine::StateMachine>::snapshot(a0, a1) }

// loglog::state_machine::StateMachine::restore
fn _865<'it, User: loglog::state_machine::StateMachine>(a0: &'it mut User, a1: &mut dyn
    std::io::Read) -> std::io::Result<()> { <User as
    loglog::state_machine::StateMachine>::restore(a0, a1) }

// loglog::state_machine::StateMachine implemented
impl<Any> loglog::state_machine::StateMachine for Mine<7, (Any,)> { fn apply(self: &mut Self, _:
    &loglog::Entry) -> std::result::Result<(), loglog::ApplyError> { loop {} } fn snapshot(self:
    &Self, _: &mut dyn std::io::Write) -> std::io::Result<()> { loop {} } fn restore(self: &mut
    Self, _: &mut dyn std::io::Read) -> std::io::Result<()> { loop {} } }

// dyn loglog_client::StateMachine
fn _867(_: &dyn loglog_client::StateMachine) {}

// loglog_client::StateMachine::apply
fn _868<'it, User: loglog_client::StateMachine>(a0: &'it mut User, a1: &loglog::Entry) ->
    std::result::Result<(), loglog::ApplyError> { <User as loglog_client::StateMachine>::apply(a0,
    a1) }

// loglog_client::StateMachine::snapshot
fn _869<'it, User: loglog_client::StateMachine>(a0: &'it User, a1: &mut dyn std::io::Write) ->
    std::io::Result<()> { <User as loglog_client::StateMachine>::snapshot(a0, a1) }

// loglog_client::StateMachine::restore
fn _870<'it, User: loglog_client::StateMachine>(a0: &'it mut User, a1: &mut dyn std::io::Read) ->
    std::io::Result<()> { <User as loglog_client::StateMachine>::restore(a0, a1) }

// loglog_client::StateMachine implemented
impl<Any> loglog_client::StateMachine for Mine<8, (Any,)> { fn apply(self: &mut Self, _:
    &loglog::Entry) -> std::result::Result<(), loglog::ApplyError> { loop {} } fn snapshot(self:
    &Self, _: &mut dyn std::io::Write) -> std::io::Result<()> { loop {} } fn restore(self: &mut
    Self, _: &mut dyn std::io::Read) -> std::io::Result<()> { loop {} } }

// dyn loglog_client::state_machine::StateMachine
fn _872(_: &dyn loglog_client::state_machine::StateMachine) {}

// loglog_client::state_machine::StateMachine::apply
fn _873<'it, User: loglog_client::state_machine::StateMachine>(a0: &'it mut User, a1:
    &loglog::Entry) -> std::result::Result<(), loglog::ApplyError> { <User as
    loglog_client::state_machine::StateMachine>::apply(a0, a1) }

// loglog_client::state_machine::StateMachine::snapshot
fn _874<'it, User: loglog_client::state_machine::StateMachine>(a0: &'it User, a1: &mut dyn
    std::io::Write) -> std::io::Result<()> { <User as
    loglog_client::state_machine::StateMachine>::snapshot(a0, a1) }

// loglog_client::state_machine::StateMachine::restore
fn _875<'it, User: loglog_client::state_machine::StateMachine>(a0: &'it mut User, a1: &mut dyn
    std::io::Read) -> std::io::Result<()> { <User as
    loglog_client::state_machine::StateMachine>::restore(a0, a1) }

// loglog_client::state_machine::StateMachine implemented
impl<Any> loglog_client::state_machine::StateMachine for Mine<9, (Any,)> { fn apply(self: &mut Self,
    _: &loglog::Entry) -> std::result::Result<(), loglog::ApplyError> { loop {} } fn snapshot(self:
    &Self, _: &mut dyn std::io::Write) -> std::io::Result<()> { loop {} } fn restore(self: &mut
    Self, _: &mut dyn std::io::Read) -> std::io::Result<()> { loop {} } }

// loglog::Status
fn _877(it: loglog::Status) -> loglog::Status { it }

// loglog_client::Status
fn _878(it: loglog_client::Status) -> loglog::Status { it }

// loglog::Status.version
fn _879(mut it: loglog::Status) { let _: *mut std::string::String = &raw mut it.version; }

// loglog::Status.cluster
fn _880(mut it: loglog::Status) { let _: *mut std::string::String = &raw mut it.cluster; }

// loglog::Status.node
fn _881(mut it: loglog::Status) { let _: *mut u32 = &raw mut it.node; }

// loglog::Status.incarnation
fn _882(mut it: loglog::Status) { let _: *mut std::string::String = &raw mut it.incarnation; }

// loglog::Status.role
fn _883(mut it: loglog::Status) { let _: *mut std::string::String = &raw mut it.role; }

// loglog::Status.term
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _884(mut it: loglog::Status) { let _: *mut u32 = &raw mut it.term; }

// loglog::Status.leader
fn _885(mut it: loglog::Status) { let _: *mut std::option::Option<u32> = &raw mut it.leader; }

// loglog::Status.start
fn _886(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.start; }

// loglog::Status.committed
fn _887(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.committed; }

// loglog::Status.durable
fn _888(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.durable; }

// loglog::Status.segments
fn _889(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.segments; }

// loglog::Status.upload_bytes
fn _890(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.upload_bytes; }

// loglog::Status.connections
fn _891(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.connections; }

// loglog::Status.waiting_reads
fn _892(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.waiting_reads; }

// loglog::Status.peer_payload_bytes
fn _893(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.peer_payload_bytes; }

// loglog::Status.fetched_bytes
fn _894(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.fetched_bytes; }

// loglog::Status.fetches
fn _895(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.fetches; }

// loglog::Status.disk_free
fn _896(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.disk_free; }

// loglog::Status.disk_full
fn _897(mut it: loglog::Status) { let _: *mut bool = &raw mut it.disk_full; }

// loglog::Status.uptime_s
fn _898(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.uptime_s; }

// loglog::Status.data_dir
fn _899(mut it: loglog::Status) { let _: *mut std::string::String = &raw mut it.data_dir; }

// loglog::Status.generation
fn _900(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.generation; }

// loglog::Status.torn_bytes
fn _901(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.torn_bytes; }

// loglog::Status.restarts
fn _902(mut it: loglog::Status) { let _: *mut u64 = &raw mut it.restarts; }

// loglog::Status.actors
fn _903(mut it: loglog::Status) { let _: *mut std::vec::Vec<loglog::ActorStatus> = &raw mut
    it.actors; }

// loglog::Status literal
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _904(mut it: loglog::Status) { it = loglog::Status { version: any(), cluster: any(), node: any(),
    incarnation: any(), role: any(), term: any(), leader: any(), start: any(), committed: any(),
    durable: any(), segments: any(), upload_bytes: any(), connections: any(), waiting_reads: any(),
    peer_payload_bytes: any(), fetched_bytes: any(), fetches: any(), disk_free: any(), disk_full:
    any(), uptime_s: any(), data_dir: any(), generation: any(), torn_bytes: any(), restarts: any(),
    actors: any() }; }

// loglog::Status traits
fn _905() where loglog::Status: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::Status: serde::de::Deserialize<'de>
fn _906<'any, 'de>() where loglog::Status: std::default::Default { fn needs<'any, 'de>() where
    loglog::Status: std::default::Default, loglog::Status: serde::de::Deserialize<'de> {} needs() }

// loglog::Status: std::default::Default
fn _907() where loglog::Status: std::default::Default {}

// loglog::Term
fn _908(it: loglog::Term) -> loglog::Term { it }

// loglog_client::Term
fn _909(it: loglog_client::Term) -> loglog::Term { it }

// loglog::Term::ZERO
fn _910() { let _: loglog::Term = const { <loglog::Term>::ZERO }; }

// loglog::Term::new
const fn _911(a0: u32) -> loglog::Term { <loglog::Term>::new(a0) }

// loglog::Term::get
const fn _912(a0: loglog::Term) -> u32 { <loglog::Term>::get(a0) }

// loglog::Term traits
fn _913() where loglog::Term: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::default::Default + std::cmp::PartialEq + std::cmp::Eq +
    std::cmp::PartialOrd + std::cmp::Ord + std::hash::Hash + serde::ser::Serialize {}

// loglog::Term: serde::de::Deserialize<'de>
fn _914<'any, 'de>() { fn needs<'any, 'de>() where loglog::Term: serde::de::Deserialize<'de> {}
    needs() }

// loglog::Term: std::fmt::Display
fn _915() where loglog::Term: std::fmt::Display {}

// loglog::Ticket
fn _916(it: loglog::Ticket) -> loglog::Ticket { it }

// loglog_client::Ticket
fn _917(it: loglog_client::Ticket) -> loglog::Ticket { it }

// loglog::Ticket traits
fn _918() where loglog::Ticket: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::fmt::Debug + std::future::Future<Output = std::result::Result<loglog::Appended,
    loglog::AppendError>> {}

// loglog::Welcome
fn _919(it: loglog::Welcome) -> loglog::Welcome { it }

// loglog_client::Welcome
fn _920(it: loglog_client::Welcome) -> loglog::Welcome { it }

// loglog::Welcome.version
fn _921(mut it: loglog::Welcome) { let _: *mut u32 = &raw mut it.version; }

// loglog::Welcome.cluster
fn _922(mut it: loglog::Welcome) { let _: *mut loglog::ClusterId = &raw mut it.cluster; }

// loglog::Welcome.node
fn _923(mut it: loglog::Welcome) { let _: *mut loglog::NodeId = &raw mut it.node; }

// loglog::Welcome.leader
fn _924(mut it: loglog::Welcome) { let _: *mut std::option::Option<loglog::NodeId> = &raw mut
    it.leader; }

// loglog::Welcome.members
fn _925(mut it: loglog::Welcome) { let _: *mut std::vec::Vec<_> = &raw mut it.members; }

// loglog::Welcome.limits
fn _926(mut it: loglog::Welcome) { let _: *mut _ = &raw mut it.limits; }

// loglog::Welcome.start
fn _927(mut it: loglog::Welcome) { let _: *mut loglog::Offset = &raw mut it.start; }

// loglog::Welcome.end
fn _928(mut it: loglog::Welcome) { let _: *mut loglog::Offset = &raw mut it.end; }

// loglog::Welcome literal
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _929(mut it: loglog::Welcome) { it = loglog::Welcome { version: any(), cluster: any(), node:
    any(), leader: any(), members: any(), limits: any(), start: any(), end: any() }; }

// loglog::Welcome traits
fn _930() where loglog::Welcome: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + serde::ser::Serialize {}

// loglog::Welcome: serde::de::Deserialize<'de>
fn _931<'any, 'de>() { fn needs<'any, 'de>() where loglog::Welcome: serde::de::Deserialize<'de> {}
    needs() }

// loglog::WriterId
fn _932(it: loglog::WriterId) -> loglog::WriterId { it }

// loglog_client::WriterId
fn _933(it: loglog_client::WriterId) -> loglog::WriterId { it }

// loglog::WriterId::NONE
fn _934() { let _: loglog::WriterId = const { <loglog::WriterId>::NONE }; }

// loglog::WriterId::new
const fn _935(a0: u64) -> loglog::WriterId { <loglog::WriterId>::new(a0) }

// loglog::WriterId::get
const fn _936(a0: loglog::WriterId) -> u64 { <loglog::WriterId>::get(a0) }

// loglog::WriterId traits
fn _937() where loglog::WriterId: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::cmp::PartialOrd + std::cmp::Ord +
    std::hash::Hash + serde::ser::Serialize {}

// loglog::WriterId: serde::de::Deserialize<'de>
fn _938<'any, 'de>() { fn needs<'any, 'de>() where loglog::WriterId: serde::de::Deserialize<'de> {}
    needs() }

// loglog::WriterId: std::fmt::Display
fn _939() where loglog::WriterId: std::fmt::Display {}

// loglog::block_on
fn _940<F: std::future::Future>(a0: F) -> F::Output { loglog::block_on::<F>(a0) }

// loglog_client::block_on
fn _941<F: std::future::Future>(a0: F) -> F::Output { loglog_client::block_on::<F>(a0) }

// loglog::config
use loglog::config as _;

// loglog::config::ActorsConfig
fn _943(it: loglog::config::ActorsConfig) -> loglog::config::ActorsConfig { it }

// loglog::config::ActorsConfig.measure
fn _944(mut it: loglog::config::ActorsConfig) { let _: *mut bool = &raw mut it.measure; }

// loglog::config::ActorsConfig literal
fn _945(mut it: loglog::config::ActorsConfig) { it = loglog::config::ActorsConfig { measure: any()
    }; }

// loglog::config::ActorsConfig traits
fn _946() where loglog::config::ActorsConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::AdvertiseConfig
fn _947(it: loglog::config::AdvertiseConfig) -> loglog::config::AdvertiseConfig { it }

// loglog::config::AdvertiseConfig.client
fn _948(mut it: loglog::config::AdvertiseConfig) { let _: *mut
    std::option::Option<std::string::String> = &raw mut it.client; }

// loglog::config::AdvertiseConfig.peer
fn _949(mut it: loglog::config::AdvertiseConfig) { let _: *mut
    std::option::Option<std::string::String> = &raw mut it.peer; }

// loglog::config::AdvertiseConfig literal
fn _950(mut it: loglog::config::AdvertiseConfig) { it = loglog::config::AdvertiseConfig { client:
    any(), peer: any() }; }

// loglog::config::AdvertiseConfig traits
fn _951() where loglog::config::AdvertiseConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::ClusterConfig
fn _952(it: loglog::config::ClusterConfig) -> loglog::config::ClusterConfig { it }

// loglog::config::ClusterConfig.id
fn _953(mut it: loglog::config::ClusterConfig) { let _: *mut std::option::Option<loglog::ClusterId>
    = &raw mut it.id; }

// loglog::config::ClusterConfig.nodes
fn _954(mut it: loglog::config::ClusterConfig) { let _: *mut
    std::vec::Vec<loglog::config::NodeAddress> = &raw mut it.nodes; }

// loglog::config::ClusterConfig.join
fn _955(mut it: loglog::config::ClusterConfig) { let _: *mut bool = &raw mut it.join; }

// loglog::config::ClusterConfig literal
fn _956(mut it: loglog::config::ClusterConfig) { it = loglog::config::ClusterConfig { id: any(),
    nodes: any(), join: any() }; }

// loglog::config::ClusterConfig traits
fn _957() where loglog::config::ClusterConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::ConfigError
fn _958(it: loglog::config::ConfigError) -> loglog::config::ConfigError { it }

// loglog::config::ConfigError::Read
fn _959(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Read { .. } = it
    {} }

// loglog::config::ConfigError::Read.path
fn _960(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Read { path:
    field, .. } = &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::config::ConfigError::Read.source
fn _961(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Read { source:
    field, .. } = &mut it { let _: *mut std::io::Error = &raw mut *field; } }

// loglog::config::ConfigError::Read literal
fn _962(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::Read { path: any(),
    source: any() }; }

// loglog::config::ConfigError::Syntax
fn _963(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Syntax { .. } =
    it {} }

// loglog::config::ConfigError::Syntax.path
fn _964(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Syntax { path:
    field, .. } = &mut it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::config::ConfigError::Syntax.message
fn _965(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Syntax { message:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::Syntax literal
fn _966(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::Syntax { path:
    any(), message: any() }; }

// loglog::config::ConfigError::Environment
fn _967(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Environment { ..
    } = it {} }

// loglog::config::ConfigError::Environment.message
fn _968(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Environment {
    message: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::Environment literal
fn _969(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::Environment {
    message: any() }; }

// loglog::config::ConfigError::Flag
fn _970(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Flag { .. } = it
    {} }

// loglog::config::ConfigError::Flag.found
fn _971(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Flag { found:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::Flag literal
fn _972(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::Flag { found: any()
    }; }

// loglog::config::ConfigError::UnknownKey
fn _973(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::UnknownKey { .. }
    = it {} }

// loglog::config::ConfigError::UnknownKey.key
fn _974(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::UnknownKey { key:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::UnknownKey.layer
fn _975(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::UnknownKey {
    layer: field, .. } = &mut it { let _: *mut loglog::config::Layer = &raw mut *field; } }

// loglog::config::ConfigError::UnknownKey.hint
fn _976(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::UnknownKey {
    hint: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::UnknownKey literal
fn _977(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::UnknownKey { key:
    any(), layer: any(), hint: any() }; }

// loglog::config::ConfigError::BadValue
fn _978(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::BadValue { .. } =
    it {} }

// loglog::config::ConfigError::BadValue.key
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _979(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::BadValue { key:
    field, .. } = &mut it { let _: *mut &'static str = &raw mut *field; } }

// loglog::config::ConfigError::BadValue.value
fn _980(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::BadValue { value:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::BadValue.layer
fn _981(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::BadValue { layer:
    field, .. } = &mut it { let _: *mut loglog::config::Layer = &raw mut *field; } }

// loglog::config::ConfigError::BadValue.problem
fn _982(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::BadValue {
    problem: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::BadValue literal
fn _983(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::BadValue { key:
    any(), value: any(), layer: any(), problem: any() }; }

// loglog::config::ConfigError::Conflict
fn _984(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Conflict { .. } =
    it {} }

// loglog::config::ConfigError::Conflict.key
fn _985(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Conflict { key:
    field, .. } = &mut it { let _: *mut &'static str = &raw mut *field; } }

// loglog::config::ConfigError::Conflict.layer
fn _986(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Conflict { layer:
    field, .. } = &mut it { let _: *mut loglog::config::Layer = &raw mut *field; } }

// loglog::config::ConfigError::Conflict.problem
fn _987(mut it: loglog::config::ConfigError) { if let loglog::config::ConfigError::Conflict {
    problem: field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::ConfigError::Conflict literal
fn _988(mut it: loglog::config::ConfigError) { it = loglog::config::ConfigError::Conflict { key:
    any(), layer: any(), problem: any() }; }

// loglog::config::ConfigError exhaustive match
fn _989(mut it: loglog::config::ConfigError) { match it { loglog::config::ConfigError::Read { .. }
    => {} loglog::config::ConfigError::Syntax { .. } => {} loglog::config::ConfigError::Environment
    { .. } => {} loglog::config::ConfigError::Flag { .. } => {}
    loglog::config::ConfigError::UnknownKey { .. } => {} loglog::config::ConfigError::BadValue { ..
    } => {} loglog::config::ConfigError::Conflict { .. } => {} } }

// loglog::config::ConfigError traits
fn _990() where loglog::config::ConfigError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::fmt::Debug + std::error::Error + std::fmt::Display {}

// loglog::node::StartError: std::convert::From<loglog::config::ConfigError>
fn _991() where loglog::node::StartError: std::convert::From<loglog::config::ConfigError> {}

// loglog::config::ConnectionConfig
fn _992(it: loglog::config::ConnectionConfig) -> loglog::config::ConnectionConfig { it }

// loglog::config::ConnectionConfig.bytes_max
fn _993(mut it: loglog::config::ConnectionConfig) { let _: *mut loglog::Length = &raw mut
    it.bytes_max; }

// loglog::config::ConnectionConfig.max
fn _994(mut it: loglog::config::ConnectionConfig) { let _: *mut u32 = &raw mut it.max; }

// loglog::config::ConnectionConfig.busy_poll
fn _995(mut it: loglog::config::ConnectionConfig) { let _: *mut std::time::Duration = &raw mut
    it.busy_poll; }

// loglog::config::ConnectionConfig literal
fn _996(mut it: loglog::config::ConnectionConfig) { it = loglog::config::ConnectionConfig {
    bytes_max: any(), max: any(), busy_poll: any() }; }

// loglog::config::ConnectionConfig traits
fn _997() where loglog::config::ConnectionConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::DaemonArgs
#[cfg(feature = "all-features")]
fn _998(it: loglog::config::DaemonArgs) -> loglog::config::DaemonArgs { it }

// loglog::config::DaemonArgs.config
#[cfg(feature = "all-features")]
fn _999(mut it: loglog::config::DaemonArgs) { let _: *mut std::option::Option<std::path::PathBuf> =
    &raw mut it.config; }

// loglog::config::DaemonArgs.set
#[cfg(feature = "all-features")]
fn _1000(mut it: loglog::config::DaemonArgs) { let _: *mut std::vec::Vec<std::string::String> = &raw
    mut it.set; }

// loglog::config::DaemonArgs.print_config
#[cfg(feature = "all-features")]
fn _1001(mut it: loglog::config::DaemonArgs) { let _: *mut bool = &raw mut it.print_config; }

// loglog::config::DaemonArgs literal
#[cfg(feature = "all-features")]
fn _1002(mut it: loglog::config::DaemonArgs) { it = loglog::config::DaemonArgs { config: any(), set:
    any(), print_config: any() }; }

// loglog::config::DaemonArgs::load
#[cfg(feature = "all-features")]
fn _1003<'it>(a0: &'it loglog::config::DaemonArgs) -> std::result::Result<loglog::config::Effective,
    loglog::config::ConfigError> { <loglog::config::DaemonArgs>::load(a0) }

// loglog::config::DaemonArgs traits
#[cfg(feature = "all-features")]
fn _1004() where loglog::config::DaemonArgs: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + clap::Parser +
    clap::CommandFactory + clap::FromArgMatches + clap::Args + std::clone::Clone + std::fmt::Debug
    {}

// loglog::config::DataConfig
fn _1005(it: loglog::config::DataConfig) -> loglog::config::DataConfig { it }

// loglog::config::DataConfig.dir
fn _1006(mut it: loglog::config::DataConfig) { let _: *mut std::path::PathBuf = &raw mut it.dir; }

// loglog::config::DataConfig.free_min
fn _1007(mut it: loglog::config::DataConfig) { let _: *mut loglog::Length = &raw mut it.free_min; }

// loglog::config::DataConfig.accept_loss
fn _1008(mut it: loglog::config::DataConfig) { let _: *mut bool = &raw mut it.accept_loss; }

// loglog::config::DataConfig.direct_io
fn _1009(mut it: loglog::config::DataConfig) { let _: *mut bool = &raw mut it.direct_io; }

// loglog::config::DataConfig.tail_bytes_max
fn _1010(mut it: loglog::config::DataConfig) { let _: *mut loglog::Length = &raw mut
    it.tail_bytes_max; }

// loglog::config::DataConfig literal
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _1011(mut it: loglog::config::DataConfig) { it = loglog::config::DataConfig { dir: any(),
    free_min: any(), accept_loss: any(), direct_io: any(), tail_bytes_max: any() }; }

// loglog::config::DataConfig traits
fn _1012() where loglog::config::DataConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::DebugConfig
fn _1013(it: loglog::config::DebugConfig) -> loglog::config::DebugConfig { it }

// loglog::config::DebugConfig.faults
fn _1014(mut it: loglog::config::DebugConfig) { let _: *mut bool = &raw mut it.faults; }

// loglog::config::DebugConfig literal
fn _1015(mut it: loglog::config::DebugConfig) { it = loglog::config::DebugConfig { faults: any() };
    }

// loglog::config::DebugConfig traits
fn _1016() where loglog::config::DebugConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::Effective
fn _1017(it: loglog::config::Effective) -> loglog::config::Effective { it }

// loglog::config::Effective.config
fn _1018(mut it: loglog::config::Effective) { let _: *mut loglog::config::NodeConfig = &raw mut
    it.config; }

// loglog::config::Effective::entries
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _1019<'it>(a0: &'it loglog::config::Effective) -> impl std::iter::Iterator<Item = (&'static str,
    std::string::String, &'it loglog::config::Layer)> { <loglog::config::Effective>::entries(a0) }

// loglog::config::Effective::entries returns Send
fn _1020<'it>(a0: &'it loglog::config::Effective) { fn needs(_: impl Send) {}
    needs(<loglog::config::Effective>::entries(a0)) }

// loglog::config::Effective::entries returns Sync
fn _1021<'it>(a0: &'it loglog::config::Effective) { fn needs(_: impl Sync) {}
    needs(<loglog::config::Effective>::entries(a0)) }

// loglog::config::Effective::entries returns Unpin
fn _1022<'it>(a0: &'it loglog::config::Effective) { fn needs(_: impl Unpin) {}
    needs(<loglog::config::Effective>::entries(a0)) }

// loglog::config::Effective::values
fn _1023<'it>(a0: &'it loglog::config::Effective) -> std::vec::Vec<(std::string::String,
    std::string::String)> { <loglog::config::Effective>::values(a0) }

// loglog::config::Effective::summary
fn _1024<'it>(a0: &'it loglog::config::Effective) -> std::string::String {
    <loglog::config::Effective>::summary(a0) }

// loglog::config::Effective::to_toml
fn _1025<'it>(a0: &'it loglog::config::Effective) -> std::string::String {
    <loglog::config::Effective>::to_toml(a0) }

// loglog::config::Effective traits
fn _1026() where loglog::config::Effective: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::IdentityConfig
fn _1027(it: loglog::config::IdentityConfig) -> loglog::config::IdentityConfig { it }

// loglog::config::IdentityConfig.id
fn _1028(mut it: loglog::config::IdentityConfig) { let _: *mut loglog::NodeId = &raw mut it.id; }

// loglog::config::IdentityConfig literal
fn _1029(mut it: loglog::config::IdentityConfig) { it = loglog::config::IdentityConfig { id: any()
    }; }

// loglog::config::IdentityConfig traits
fn _1030() where loglog::config::IdentityConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::Layer
fn _1031(it: loglog::config::Layer) -> loglog::config::Layer { it }

// loglog::config::Layer::Default
fn _1032(mut it: loglog::config::Layer) { if let loglog::config::Layer::Default { .. } = it {} }

// loglog::config::Layer::Default literal
fn _1033(mut it: loglog::config::Layer) { it = loglog::config::Layer::Default; }

// loglog::config::Layer::File
fn _1034(mut it: loglog::config::Layer) { if let loglog::config::Layer::File { .. } = it {} }

// loglog::config::Layer::File.0
fn _1035(mut it: loglog::config::Layer) { if let loglog::config::Layer::File { 0: field, .. } = &mut
    it { let _: *mut std::path::PathBuf = &raw mut *field; } }

// loglog::config::Layer::File literal
fn _1036(mut it: loglog::config::Layer) { it = loglog::config::Layer::File(any()); }

// loglog::config::Layer::Variable
fn _1037(mut it: loglog::config::Layer) { if let loglog::config::Layer::Variable { .. } = it {} }

// loglog::config::Layer::Variable.0
fn _1038(mut it: loglog::config::Layer) { if let loglog::config::Layer::Variable { 0: field, .. } =
    &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::config::Layer::Variable literal
fn _1039(mut it: loglog::config::Layer) { it = loglog::config::Layer::Variable(any()); }

// loglog::config::Layer::Flag
fn _1040(mut it: loglog::config::Layer) { if let loglog::config::Layer::Flag { .. } = it {} }

// loglog::config::Layer::Flag literal
fn _1041(mut it: loglog::config::Layer) { it = loglog::config::Layer::Flag; }

// loglog::config::Layer::Builder
fn _1042(mut it: loglog::config::Layer) { if let loglog::config::Layer::Builder { .. } = it {} }

// loglog::config::Layer::Builder literal
fn _1043(mut it: loglog::config::Layer) { it = loglog::config::Layer::Builder; }

// loglog::config::Layer exhaustive match
fn _1044(mut it: loglog::config::Layer) { match it { loglog::config::Layer::Default { .. } => {}
    loglog::config::Layer::File { .. } => {} loglog::config::Layer::Variable { .. } => {}
    loglog::config::Layer::Flag { .. } => {} loglog::config::Layer::Builder { .. } => {} } }

// loglog::config::Layer traits
fn _1045() where loglog::config::Layer: std::marker::Send + std::marker::Sync + std::marker::Unpin +
    std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::cmp::PartialEq + std::cmp::Eq + std::fmt::Display {}

// loglog::config::ListenConfig
fn _1046(it: loglog::config::ListenConfig) -> loglog::config::ListenConfig { it }

// loglog::config::ListenConfig.client
fn _1047(mut it: loglog::config::ListenConfig) { let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.client; }

// loglog::config::ListenConfig.unix
fn _1048(mut it: loglog::config::ListenConfig) { let _: *mut std::option::Option<std::path::PathBuf>
    = &raw mut it.unix; }

// loglog::config::ListenConfig.unix_mode
fn _1049(mut it: loglog::config::ListenConfig) { let _: *mut u32 = &raw mut it.unix_mode; }

// loglog::config::ListenConfig.peer
fn _1050(mut it: loglog::config::ListenConfig) { let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.peer; }

// loglog::config::ListenConfig.admin
fn _1051(mut it: loglog::config::ListenConfig) { let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.admin; }

// loglog::config::ListenConfig literal
fn _1052(mut it: loglog::config::ListenConfig) { it = loglog::config::ListenConfig { client: any(),
    unix: any(), unix_mode: any(), peer: any(), admin: any() }; }

// loglog::config::ListenConfig traits
fn _1053() where loglog::config::ListenConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::LogConfig
fn _1054(it: loglog::config::LogConfig) -> loglog::config::LogConfig { it }

// loglog::config::LogConfig.level
fn _1055(mut it: loglog::config::LogConfig) { let _: *mut loglog::logging::LevelSpec = &raw mut
    it.level; }

// loglog::config::LogConfig.format
fn _1056(mut it: loglog::config::LogConfig) { let _: *mut loglog::logging::LogFormat = &raw mut
    it.format; }

// loglog::config::LogConfig literal
fn _1057(mut it: loglog::config::LogConfig) { it = loglog::config::LogConfig { level: any(), format:
    any() }; }

// loglog::config::LogConfig traits
fn _1058() where loglog::config::LogConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::NodeAddress
fn _1059(it: loglog::config::NodeAddress) -> loglog::config::NodeAddress { it }

// loglog::config::NodeAddress.id
fn _1060(mut it: loglog::config::NodeAddress) { let _: *mut loglog::NodeId = &raw mut it.id; }

// loglog::config::NodeAddress.peer
fn _1061(mut it: loglog::config::NodeAddress) { let _: *mut std::string::String = &raw mut it.peer;
    }

// loglog::config::NodeAddress.client
fn _1062(mut it: loglog::config::NodeAddress) { let _: *mut std::string::String = &raw mut
    it.client; }

// loglog::config::NodeAddress literal
fn _1063(mut it: loglog::config::NodeAddress) { it = loglog::config::NodeAddress { id: any(), peer:
    any(), client: any() }; }

// loglog::config::NodeAddress traits
fn _1064() where loglog::config::NodeAddress: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::config::NodeConfig
fn _1065(it: loglog::config::NodeConfig) -> loglog::config::NodeConfig { it }

// loglog::config::NodeConfig.cluster
fn _1066(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::ClusterConfig = &raw mut
    it.cluster; }

// loglog::config::NodeConfig.node
fn _1067(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::IdentityConfig = &raw mut
    it.node; }

// loglog::config::NodeConfig.data
fn _1068(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::DataConfig = &raw mut
    it.data; }

// loglog::config::NodeConfig.listen
fn _1069(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::ListenConfig = &raw mut
    it.listen; }

// loglog::config::NodeConfig.advertise
fn _1070(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::AdvertiseConfig = &raw
    mut it.advertise; }

// loglog::config::NodeConfig.segment
fn _1071(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::SegmentConfig = &raw mut
    it.segment; }

// loglog::config::NodeConfig.upload
fn _1072(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::UploadConfig = &raw mut
    it.upload; }

// loglog::config::NodeConfig.connection
fn _1073(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::ConnectionConfig = &raw
    mut it.connection; }

// loglog::config::NodeConfig.peers
fn _1074(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::PeersConfig = &raw mut
    it.peers; }

// loglog::config::NodeConfig.log
fn _1075(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::LogConfig = &raw mut
    it.log; }

// loglog::config::NodeConfig.raft
fn _1076(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::RaftConfig = &raw mut
    it.raft; }

// loglog::config::NodeConfig.actors
fn _1077(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::ActorsConfig = &raw mut
    it.actors; }

// loglog::config::NodeConfig.debug
fn _1078(mut it: loglog::config::NodeConfig) { let _: *mut loglog::config::DebugConfig = &raw mut
    it.debug; }

// loglog::config::NodeConfig literal
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _1079(mut it: loglog::config::NodeConfig) { it = loglog::config::NodeConfig { cluster: any(),
    node: any(), data: any(), listen: any(), advertise: any(), segment: any(), upload: any(),
    connection: any(), peers: any(), log: any(), raft: any(), actors: any(), debug: any() }; }

// loglog::config::NodeConfig traits
fn _1080() where loglog::config::NodeConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::PeersConfig
fn _1081(it: loglog::config::PeersConfig) -> loglog::config::PeersConfig { it }

// loglog::config::PeersConfig.bulk_bytes_per_second
fn _1082(mut it: loglog::config::PeersConfig) { let _: *mut loglog::Length = &raw mut
    it.bulk_bytes_per_second; }

// loglog::config::PeersConfig literal
fn _1083(mut it: loglog::config::PeersConfig) { it = loglog::config::PeersConfig {
    bulk_bytes_per_second: any() }; }

// loglog::config::PeersConfig traits
fn _1084() where loglog::config::PeersConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::RaftConfig
fn _1085(it: loglog::config::RaftConfig) -> loglog::config::RaftConfig { it }

// loglog::config::RaftConfig.tick
fn _1086(mut it: loglog::config::RaftConfig) { let _: *mut std::time::Duration = &raw mut it.tick; }

// loglog::config::RaftConfig literal
fn _1087(mut it: loglog::config::RaftConfig) { it = loglog::config::RaftConfig { tick: any() }; }

// loglog::config::RaftConfig traits
fn _1088() where loglog::config::RaftConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::SegmentConfig
fn _1089(it: loglog::config::SegmentConfig) -> loglog::config::SegmentConfig { it }

// loglog::config::SegmentConfig.bytes_max
fn _1090(mut it: loglog::config::SegmentConfig) { let _: *mut loglog::Length = &raw mut
    it.bytes_max; }

// loglog::config::SegmentConfig literal
fn _1091(mut it: loglog::config::SegmentConfig) { it = loglog::config::SegmentConfig { bytes_max:
    any() }; }

// loglog::config::SegmentConfig traits
fn _1092() where loglog::config::SegmentConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::config::Sources
fn _1093(it: loglog::config::Sources) -> loglog::config::Sources { it }

// loglog::config::Sources.file
fn _1094(mut it: loglog::config::Sources) { let _: *mut std::option::Option<std::path::PathBuf> =
    &raw mut it.file; }

// loglog::config::Sources.environment
fn _1095(mut it: loglog::config::Sources) { let _: *mut
    std::option::Option<config::Map<std::string::String, std::string::String>> = &raw mut
    it.environment; }

// loglog::config::Sources.set
fn _1096(mut it: loglog::config::Sources) { let _: *mut std::vec::Vec<std::string::String> = &raw
    mut it.set; }

// loglog::config::Sources literal
fn _1097(mut it: loglog::config::Sources) { it = loglog::config::Sources { file: any(), environment:
    any(), set: any() }; }

// loglog::config::Sources::load
fn _1098<'it>(a0: &'it loglog::config::Sources) -> std::result::Result<loglog::config::Effective,
    loglog::config::ConfigError> { <loglog::config::Sources>::load(a0) }

// loglog::config::Sources traits
fn _1099() where loglog::config::Sources: std::marker::Send + std::marker::Sync + std::marker::Unpin
    + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug +
    std::default::Default {}

// loglog::config::UploadConfig
fn _1100(it: loglog::config::UploadConfig) -> loglog::config::UploadConfig { it }

// loglog::config::UploadConfig.bytes_max
fn _1101(mut it: loglog::config::UploadConfig) { let _: *mut loglog::Length = &raw mut it.bytes_max;
    }

// loglog::config::UploadConfig literal
fn _1102(mut it: loglog::config::UploadConfig) { it = loglog::config::UploadConfig { bytes_max:
    any() }; }

// loglog::config::UploadConfig traits
fn _1103() where loglog::config::UploadConfig: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default {}

// loglog::lease
use loglog::lease as _;

// loglog_client::lease
use loglog_client::lease as _;

// loglog::logging
use loglog::logging as _;

// loglog::logging::CaptureError
fn _1107(it: loglog::logging::CaptureError) -> loglog::logging::CaptureError { it }

// loglog::logging::CaptureError traits
fn _1108() where loglog::logging::CaptureError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::marker::Copy + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::error::Error +
    std::fmt::Display {}

// loglog::logging::FormatError
fn _1109(it: loglog::logging::FormatError) -> loglog::logging::FormatError { it }

// loglog::logging::FormatError literal
fn _1110(mut it: loglog::logging::FormatError) { it = loglog::logging::FormatError; }

// loglog::logging::FormatError traits
fn _1111() where loglog::logging::FormatError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::logging::LevelError
fn _1112(it: loglog::logging::LevelError) -> loglog::logging::LevelError { it }

// loglog::logging::LevelError traits
fn _1113() where loglog::logging::LevelError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::logging::LevelHandle
fn _1114(it: loglog::logging::LevelHandle) -> loglog::logging::LevelHandle { it }

// loglog::logging::LevelHandle::set
fn _1115<'it>(a0: &'it loglog::logging::LevelHandle, a1: loglog::logging::LevelSpec) {
    <loglog::logging::LevelHandle>::set(a0, a1) }

// loglog::logging::LevelHandle::get
fn _1116<'it>(a0: &'it loglog::logging::LevelHandle) -> loglog::logging::LevelSpec {
    <loglog::logging::LevelHandle>::get(a0) }

// loglog::logging::LevelHandle::allows_any
fn _1117<'it>(a0: &'it loglog::logging::LevelHandle, a1: slog::Level) -> bool {
    <loglog::logging::LevelHandle>::allows_any(a0, a1) }

// loglog::logging::LevelHandle::allows
fn _1118<'it>(a0: &'it loglog::logging::LevelHandle, a1: slog::Level, a2: &str) -> bool {
    <loglog::logging::LevelHandle>::allows(a0, a1, a2) }

// loglog::logging::LevelHandle traits
fn _1119() where loglog::logging::LevelHandle: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug {}

// loglog::logging::LevelSpec
fn _1120(it: loglog::logging::LevelSpec) -> loglog::logging::LevelSpec { it }

// loglog::logging::LevelSpec::all
const fn _1121(a0: slog::FilterLevel) -> loglog::logging::LevelSpec {
    <loglog::logging::LevelSpec>::all(a0) }

// loglog::logging::LevelSpec::info
const fn _1122() -> loglog::logging::LevelSpec { <loglog::logging::LevelSpec>::info() }

// loglog::logging::LevelSpec traits
fn _1123() where loglog::logging::LevelSpec: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::str::FromStr<Err =
    loglog::logging::LevelError> + std::fmt::Display {}

// loglog::logging::LogFormat
fn _1124(it: loglog::logging::LogFormat) -> loglog::logging::LogFormat { it }

// loglog::logging::LogFormat::Auto
fn _1125(mut it: loglog::logging::LogFormat) { if let loglog::logging::LogFormat::Auto { .. } = it
    {} }

// loglog::logging::LogFormat::Auto literal
fn _1126(mut it: loglog::logging::LogFormat) { it = loglog::logging::LogFormat::Auto; }

// loglog::logging::LogFormat::Terminal
fn _1127(mut it: loglog::logging::LogFormat) { if let loglog::logging::LogFormat::Terminal { .. } =
    it {} }

// loglog::logging::LogFormat::Terminal literal
fn _1128(mut it: loglog::logging::LogFormat) { it = loglog::logging::LogFormat::Terminal; }

// loglog::logging::LogFormat::Json
fn _1129(mut it: loglog::logging::LogFormat) { if let loglog::logging::LogFormat::Json { .. } = it
    {} }

// loglog::logging::LogFormat::Json literal
fn _1130(mut it: loglog::logging::LogFormat) { it = loglog::logging::LogFormat::Json; }

// loglog::logging::LogFormat exhaustive match
fn _1131(mut it: loglog::logging::LogFormat) { match it { loglog::logging::LogFormat::Auto { .. } =>
    {} loglog::logging::LogFormat::Terminal { .. } => {} loglog::logging::LogFormat::Json { .. } =>
    {} } }

// loglog::logging::LogFormat::name
const fn _1132(a0: loglog::logging::LogFormat) -> &'static str {
    <loglog::logging::LogFormat>::name(a0) }

// loglog::logging::LogFormat::resolve
fn _1133(a0: loglog::logging::LogFormat) -> loglog::logging::LogFormat {
    <loglog::logging::LogFormat>::resolve(a0) }

// loglog::logging::LogFormat traits
fn _1134() where loglog::logging::LogFormat: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::marker::Copy + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::default::Default
    + std::fmt::Display + std::str::FromStr<Err = loglog::logging::FormatError> {}

// loglog::logging::Logging
fn _1135(it: loglog::logging::Logging) -> loglog::logging::Logging { it }

// loglog::logging::Logging::start
fn _1136(a0: loglog::logging::LogFormat, a1: &loglog::logging::LevelSpec) ->
    loglog::logging::Logging { <loglog::logging::Logging>::start(a0, a1) }

// loglog::logging::Logging::with_drain
fn _1137<D>(a0: D, a1: &loglog::logging::LevelSpec) -> loglog::logging::Logging where D:
    slog::Drain<Ok = (), Err = slog::Never> + std::marker::Send + 'static {
    <loglog::logging::Logging>::with_drain::<D>(a0, a1) }

// loglog::logging::Logging::logger
fn _1138<'it>(a0: &'it loglog::logging::Logging) -> &'it slog::Logger {
    <loglog::logging::Logging>::logger(a0) }

// loglog::logging::Logging::level
fn _1139<'it>(a0: &'it loglog::logging::Logging) -> &'it loglog::logging::LevelHandle {
    <loglog::logging::Logging>::level(a0) }

// loglog::logging::Logging::control
fn _1140<'it>(a0: &'it loglog::logging::Logging) {
    std::mem::forget::<std::sync::Arc<_>>(<loglog::logging::Logging>::control(a0)) }

// Not checked: the types without a public name in loglog::logging::Logging::control()

// loglog::logging::Logging::dropped
fn _1142<'it>(a0: &'it loglog::logging::Logging) -> u64 { <loglog::logging::Logging>::dropped(a0) }

// loglog::logging::Logging::capture_dependencies
fn _1143<'it>(a0: &'it loglog::logging::Logging) -> std::result::Result<(),
    loglog::logging::CaptureError> { <loglog::logging::Logging>::capture_dependencies(a0) }

// loglog::logging::Logging traits
fn _1144() where loglog::logging::Logging: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::ops::Drop {}

// loglog::logging::SlogLayer
fn _1145(it: loglog::logging::SlogLayer) -> loglog::logging::SlogLayer { it }

// loglog::logging::SlogLayer::new
const fn _1146(a0: slog::Logger, a1: loglog::logging::LevelHandle) -> loglog::logging::SlogLayer {
    <loglog::logging::SlogLayer>::new(a0, a1) }

// loglog::logging::SlogLayer traits
fn _1147() where loglog::logging::SlogLayer: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug {}

// loglog::logging::SlogLayer: tracing_subscriber::Layer<S>
fn _1148<'any, S: tracing_core::Subscriber>() { fn needs<'any, S: tracing_core::Subscriber>() where
    loglog::logging::SlogLayer: tracing_subscriber::Layer<S> {} needs::<S>() }

// loglog::node
use loglog::node as _;

// loglog::node::EndError
fn _1150(it: loglog::node::EndError) -> loglog::node::EndError { it }

// loglog::node::EndError is an alias
fn _1151(mut it: loglog::node::EndError) { let _: *mut std::sync::Arc<_> = &raw mut it; }

// loglog::node::StartError
fn _1152(it: loglog::node::StartError) -> loglog::node::StartError { it }

// loglog::node::StartError::Config
fn _1153(mut it: loglog::node::StartError) { if let loglog::node::StartError::Config { .. } = it {}
    }

// loglog::node::StartError::Config.0
fn _1154(mut it: loglog::node::StartError) { if let loglog::node::StartError::Config { 0: field, ..
    } = &mut it { let _: *mut loglog::config::ConfigError = &raw mut *field; } }

// loglog::node::StartError::Config literal
fn _1155(mut it: loglog::node::StartError) { it = loglog::node::StartError::Config(any()); }

// loglog::node::StartError::Node
fn _1156(mut it: loglog::node::StartError) { if let loglog::node::StartError::Node { .. } = it {} }

// loglog::node::StartError::Node.0
fn _1157(mut it: loglog::node::StartError) { if let loglog::node::StartError::Node { 0: field, .. }
    = &mut it { let _: *mut _ = &raw mut *field; } }

// loglog::node::StartError::Node literal
fn _1158(mut it: loglog::node::StartError) { it = loglog::node::StartError::Node(any()); }

// loglog::node::StartError::Thread
fn _1159(mut it: loglog::node::StartError) { if let loglog::node::StartError::Thread { .. } = it {}
    }

// loglog::node::StartError::Thread.0
fn _1160(mut it: loglog::node::StartError) { if let loglog::node::StartError::Thread { 0: field, ..
    } = &mut it { let _: *mut std::io::Error = &raw mut *field; } }

// loglog::node::StartError::Thread literal
fn _1161(mut it: loglog::node::StartError) { it = loglog::node::StartError::Thread(any()); }

// loglog::node::StartError exhaustive match
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _1162(mut it: loglog::node::StartError) { match it { loglog::node::StartError::Config { .. } =>
    {} loglog::node::StartError::Node { .. } => {} loglog::node::StartError::Thread { .. } => {} } }

// loglog::node::StartError traits
fn _1163() where loglog::node::StartError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::error::Error + std::fmt::Display +
    std::convert::From<loglog::config::ConfigError> + std::fmt::Debug {}

// loglog::options
use loglog::options as _;

// loglog::options::node_options
fn _1165(a0: &loglog::config::Effective, a1: std::option::Option<&loglog::logging::Logging>) {
    std::mem::forget::<_>(loglog::options::node_options(a0, a1)) }

// loglog::pack
use loglog::pack as _;

// loglog_client::pack
use loglog_client::pack as _;

// loglog::state_machine
use loglog::state_machine as _;

// loglog_client::state_machine
use loglog_client::state_machine as _;

// loglog::units
use loglog::units as _;

// loglog::units::Quantity
fn _1171(it: loglog::units::Quantity) -> loglog::units::Quantity { it }

// loglog::units::Quantity::Bytes
fn _1172(mut it: loglog::units::Quantity) { if let loglog::units::Quantity::Bytes { .. } = it {} }

// loglog::units::Quantity::Bytes literal
fn _1173(mut it: loglog::units::Quantity) { it = loglog::units::Quantity::Bytes; }

// loglog::units::Quantity::Duration
fn _1174(mut it: loglog::units::Quantity) { if let loglog::units::Quantity::Duration { .. } = it {}
    }

// loglog::units::Quantity::Duration literal
fn _1175(mut it: loglog::units::Quantity) { it = loglog::units::Quantity::Duration; }

// loglog::units::Quantity exhaustive match
fn _1176(mut it: loglog::units::Quantity) { match it { loglog::units::Quantity::Bytes { .. } => {}
    loglog::units::Quantity::Duration { .. } => {} } }

// loglog::units::Quantity::expected
const fn _1177(a0: loglog::units::Quantity) -> &'static str {
    <loglog::units::Quantity>::expected(a0) }

// loglog::units::Quantity traits
fn _1178() where loglog::units::Quantity: std::marker::Send + std::marker::Sync + std::marker::Unpin
    + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone + std::marker::Copy +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq {}

// loglog::units::UnitError
fn _1179(it: loglog::units::UnitError) -> loglog::units::UnitError { it }

// loglog::units::UnitError::NoUnit
fn _1180(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::NoUnit { .. } = it {}
    }

// loglog::units::UnitError::NoUnit.suggestion
fn _1181(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::NoUnit { suggestion:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::units::UnitError::NoUnit literal
fn _1182(mut it: loglog::units::UnitError) { it = loglog::units::UnitError::NoUnit { suggestion:
    any() }; }

// loglog::units::UnitError::UnknownUnit
fn _1183(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::UnknownUnit { .. } =
    it {} }

// loglog::units::UnitError::UnknownUnit.unit
fn _1184(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::UnknownUnit { unit:
    field, .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::units::UnitError::UnknownUnit.quantity
fn _1185(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::UnknownUnit {
    quantity: field, .. } = &mut it { let _: *mut loglog::units::Quantity = &raw mut *field; } }

// loglog::units::UnitError::UnknownUnit literal
fn _1186(mut it: loglog::units::UnitError) { it = loglog::units::UnitError::UnknownUnit { unit:
    any(), quantity: any() }; }

// loglog::units::UnitError::Letters
fn _1187(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::Letters { .. } = it {}
    }

// loglog::units::UnitError::Letters.unit
fn _1188(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::Letters { unit: field,
    .. } = &mut it { let _: *mut std::string::String = &raw mut *field; } }

// loglog::units::UnitError::Letters.suggestion
fn _1189(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::Letters { suggestion:
    field, .. } = &mut it { let _: *mut &'static str = &raw mut *field; } }

// loglog::units::UnitError::Letters literal
fn _1190(mut it: loglog::units::UnitError) { it = loglog::units::UnitError::Letters { unit: any(),
    suggestion: any() }; }

// loglog::units::UnitError::NoNumber
fn _1191(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::NoNumber { .. } = it
    {} }

// loglog::units::UnitError::NoNumber.quantity
fn _1192(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::NoNumber { quantity:
    field, .. } = &mut it { let _: *mut loglog::units::Quantity = &raw mut *field; } }

// loglog::units::UnitError::NoNumber literal
fn _1193(mut it: loglog::units::UnitError) { it = loglog::units::UnitError::NoNumber { quantity:
    any() }; }

// loglog::units::UnitError::NotWhole
fn _1194(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::NotWhole { .. } = it
    {} }

// loglog::units::UnitError::NotWhole.quantity
fn _1195(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::NotWhole { quantity:
    field, .. } = &mut it { let _: *mut loglog::units::Quantity = &raw mut *field; } }

// loglog::units::UnitError::NotWhole literal
fn _1196(mut it: loglog::units::UnitError) { it = loglog::units::UnitError::NotWhole { quantity:
    any() }; }

// loglog::units::UnitError::TooLarge
fn _1197(mut it: loglog::units::UnitError) { if let loglog::units::UnitError::TooLarge { .. } = it
    {} }

// loglog::units::UnitError::TooLarge literal
fn _1198(mut it: loglog::units::UnitError) { it = loglog::units::UnitError::TooLarge; }

// loglog::units::UnitError exhaustive match
fn _1199(mut it: loglog::units::UnitError) { match it { loglog::units::UnitError::NoUnit { .. } =>
    {} loglog::units::UnitError::UnknownUnit { .. } => {} loglog::units::UnitError::Letters { .. }
    => {} loglog::units::UnitError::NoNumber { .. } => {} loglog::units::UnitError::NotWhole { .. }
    => {} loglog::units::UnitError::TooLarge { .. } => {} } }

// loglog::units::UnitError traits
fn _1200() where loglog::units::UnitError: std::marker::Send + std::marker::Sync +
    std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe + std::clone::Clone +
    std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq + std::error::Error + std::fmt::Display {}

// loglog::units::about_bytes
fn _1201(a0: u64) -> std::string::String { loglog::units::about_bytes(a0) }

// loglog::units::format_bytes
fn _1202(a0: u64) -> std::string::String { loglog::units::format_bytes(a0) }

// loglog::units::format_duration
fn _1203(a0: std::time::Duration) -> std::string::String { loglog::units::format_duration(a0) }

// loglog::units::parse_bytes
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _1204(a0: &str) -> std::result::Result<u64, loglog::units::UnitError> {
    loglog::units::parse_bytes(a0) }

// loglog::units::parse_bytes_or_plain
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _1205(a0: &str) -> std::result::Result<u64, loglog::units::UnitError> {
    loglog::units::parse_bytes_or_plain(a0) }

// loglog::units::parse_duration
#[cfg(any())] // Never compiled: see `contradicted.txt`.
fn _1206(a0: &str) -> std::result::Result<std::time::Duration, loglog::units::UnitError> {
    loglog::units::parse_duration(a0) }

// loglog::Welcome.members.node
fn _1207() { let mut it = like(&any::<loglog::Welcome>().members).remove(0); let _: *mut
    loglog::NodeId = &raw mut it.node; }

// loglog::Welcome.members.address
fn _1208() { let mut it = like(&any::<loglog::Welcome>().members).remove(0); let _: *mut
    std::string::String = &raw mut it.address; }

// loglog::Welcome.members traits
fn _1209() { let mut it = like(&any::<loglog::Welcome>().members).remove(0); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq +
    std::cmp::Eq + serde::ser::Serialize) {} needs(it) }

// loglog::Welcome.limits.payload_bytes_max
fn _1210() { let mut it = like(&any::<loglog::Welcome>().limits); let _: *mut u64 = &raw mut
    it.payload_bytes_max; }

// loglog::Welcome.limits.frame_bytes_max
fn _1211() { let mut it = like(&any::<loglog::Welcome>().limits); let _: *mut u64 = &raw mut
    it.frame_bytes_max; }

// loglog::Welcome.limits.read_bytes_max
fn _1212() { let mut it = like(&any::<loglog::Welcome>().limits); let _: *mut u64 = &raw mut
    it.read_bytes_max; }

// loglog::Welcome.limits.read_wait_ms_max
fn _1213() { let mut it = like(&any::<loglog::Welcome>().limits); let _: *mut u64 = &raw mut
    it.read_wait_ms_max; }

// loglog::Welcome.limits.writer_appends_max
fn _1214() { let mut it = like(&any::<loglog::Welcome>().limits); let _: *mut u64 = &raw mut
    it.writer_appends_max; }

// loglog::Welcome.limits.connection_bytes_max
fn _1215() { let mut it = like(&any::<loglog::Welcome>().limits); let _: *mut u64 = &raw mut
    it.connection_bytes_max; }

// loglog::Welcome.limits traits
fn _1216() { let mut it = like(&any::<loglog::Welcome>().limits); fn needs(_: impl std::marker::Send
    + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe +
    std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::cmp::PartialEq + std::cmp::Eq +
    serde::ser::Serialize) {} needs(it) }

// loglog::node::EndError traits
fn _1217() { let mut it = like(&*any::<loglog::node::EndError>()); fn needs(_: impl
    std::marker::Send + std::marker::Sync + std::marker::Unpin + std::fmt::Debug + std::error::Error
    + std::fmt::Display) {} needs(it) }

// loglog::options::node_options().data_dir
fn _1218() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut std::path::PathBuf = &raw
    mut it.data_dir; }

// loglog::options::node_options().cluster
fn _1219() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::option::Option<loglog::ClusterId> = &raw mut it.cluster; }

// loglog::options::node_options().node
fn _1220() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut loglog::NodeId = &raw mut
    it.node; }

// loglog::options::node_options().listen_client
fn _1221() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.listen_client; }

// loglog::options::node_options().listen_unix
fn _1222() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::option::Option<(std::path::PathBuf, u32)> = &raw mut it.listen_unix; }

// loglog::options::node_options().listen_peer
fn _1223() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.listen_peer; }

// loglog::options::node_options().listen_admin
fn _1224() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::option::Option<std::net::SocketAddr> = &raw mut it.listen_admin; }

// loglog::options::node_options().cluster_nodes
fn _1225() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut std::vec::Vec<_> = &raw
    mut it.cluster_nodes; }

// loglog::options::node_options().join
fn _1226() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut bool = &raw mut it.join; }

// loglog::options::node_options().advertise_client
fn _1227() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::option::Option<std::string::String> = &raw mut it.advertise_client; }

// loglog::options::node_options().advertise_peer
fn _1228() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::option::Option<std::string::String> = &raw mut it.advertise_peer; }

// loglog::options::node_options().segment_bytes_max
fn _1229() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut loglog::Length = &raw mut
    it.segment_bytes_max; }

// loglog::options::node_options().upload_bytes_max
fn _1230() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut usize = &raw mut
    it.upload_bytes_max; }

// loglog::options::node_options().connection_bytes_max
fn _1231() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut u32 = &raw mut
    it.connection_bytes_max; }

// loglog::options::node_options().connections_max
fn _1232() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut u64 = &raw mut
    it.connections_max; }

// loglog::options::node_options().busy_poll
fn _1233() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut std::time::Duration = &raw
    mut it.busy_poll; }

// loglog::options::node_options().bulk_bytes_per_second
fn _1234() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut u64 = &raw mut
    it.bulk_bytes_per_second; }

// loglog::options::node_options().free_min
fn _1235() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut u64 = &raw mut
    it.free_min; }

// loglog::options::node_options().accept_loss
fn _1236() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut bool = &raw mut
    it.accept_loss; }

// loglog::options::node_options().direct_io
fn _1237() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut bool = &raw mut
    it.direct_io; }

// loglog::options::node_options().tail_bytes_max
fn _1238() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut usize = &raw mut
    it.tail_bytes_max; }

// loglog::options::node_options().tick
fn _1239() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut std::time::Duration = &raw
    mut it.tick; }

// loglog::options::node_options().are_faults_allowed
fn _1240() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut bool = &raw mut
    it.are_faults_allowed; }

// loglog::options::node_options().config
fn _1241() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::vec::Vec<(std::string::String, std::string::String)> = &raw mut it.config; }

// loglog::options::node_options().log_control
fn _1242() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut
    std::option::Option<std::sync::Arc<_>> = &raw mut it.log_control; }

// Not checked: the types without a public name in loglog::options::node_options().log_control

// loglog::options::node_options().measure
fn _1244() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut bool = &raw mut
    it.measure; }

// loglog::options::node_options().version
fn _1245() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); let _: *mut &'static str = &raw mut
    it.version; }

// loglog::options::node_options() traits
fn _1246() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()); fn needs(_: impl std::marker::Send +
    std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug) {} needs(it) }

// loglog::options::node_options().cluster_nodes.id
fn _1247() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).cluster_nodes.remove(0); let _: *mut
    loglog::NodeId = &raw mut it.id; }

// loglog::options::node_options().cluster_nodes.peer
fn _1248() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).cluster_nodes.remove(0); let _: *mut
    std::string::String = &raw mut it.peer; }

// loglog::options::node_options().cluster_nodes.client
fn _1249() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).cluster_nodes.remove(0); let _: *mut
    std::string::String = &raw mut it.client; }

// loglog::options::node_options().cluster_nodes traits
fn _1250() { let mut it = loglog::options::node_options(any::<&loglog::config::Effective>(),
    any::<std::option::Option<&loglog::logging::Logging>>()).cluster_nodes.remove(0); fn needs(_:
    impl std::marker::Send + std::marker::Sync + std::marker::Unpin + std::panic::UnwindSafe +
    std::panic::RefUnwindSafe + std::clone::Clone + std::fmt::Debug + std::cmp::PartialEq +
    std::cmp::Eq) {} needs(it) }
