//! Every limit and timeout of a listening port. docs/limits.md has them as a table for users.

/// The time that clients' tasks get between two turns of a thread's other tasks. It is enough for
/// some hundred appends, which then share a sync.
pub const SLICE_US: u64 = 5_000;
/// Tasks that are woken for one slice: about as many as it has time for.
pub(crate) const SLICE_TASKS_MAX: usize = 256;
