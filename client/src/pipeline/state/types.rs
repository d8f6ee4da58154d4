//! Inputs and outputs of the state.

use std::time::Duration;

use bytes::Bytes;
use loglog_proto::request::Append;
use loglog_proto::response::Appended;
use loglog_proto::{Offset, Sequence, WriterId};

use crate::append_error::AppendError;

/// The number of a connection, from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LinkId(pub(crate) u64);

/// Identifies the append that an answer belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Attempt {
    /// The number of the pipeline's writer, from 0.
    pub(crate) generation: u32,
    pub(crate) sequence: Sequence,
}

/// Limits of a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LinkLimits {
    pub(crate) appends_max: usize,
    pub(crate) bytes_max: usize,
    /// The top 16 bits of the writer ids that it takes from this client.
    pub(crate) writer_prefix: Option<u16>,
}

#[cfg(test)]
impl LinkLimits {
    pub(crate) const fn of(appends_max: usize, bytes_max: usize) -> Self {
        Self { appends_max, bytes_max, writer_prefix: None }
    }
}

/// What a failed append means for those behind it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AfterFailure {
    /// They are appended all the same: their callers know nothing of each other.
    GoOn,
    /// They end, too, until the caller has heard of the failure. So the log gets no gaps.
    Stop,
}

/// An append as it was called. `T` is how its outcome gets back.
#[derive(Debug)]
pub(crate) struct Wish<T> {
    pub(crate) token: T,
    pub(crate) payload: Bytes,
    pub(crate) crc: u32,
    pub(crate) expect_end: Option<Offset>,
    pub(crate) called: Duration,
}

/// What a node says of its log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Learnt {
    /// Where it ends.
    pub(crate) end: Offset,
    /// Whether it has the [`State::last_written`](super::State::last_written), or has trimmed it.
    pub(crate) has_last: bool,
}

/// An entry that was acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Written {
    pub(crate) offset: Offset,
    pub(crate) writer: WriterId,
    pub(crate) sequence: Sequence,
}

/// What to do now.
#[derive(Debug)]
pub(crate) struct Effects<T> {
    /// Outcomes, in order.
    pub(crate) done: Vec<(T, Result<Appended, AppendError>)>,
    /// Appends to send on the current connection, in order.
    pub(crate) sends: Vec<(Attempt, Append)>,
    pub(crate) connect: bool,
    /// Whether to ask the node what [`Learnt`] has.
    pub(crate) learn: bool,
    /// Whether to give up the connection. The inner value is the leader's address, if known.
    pub(crate) leave: Option<Option<String>>,
}

impl<T> Default for Effects<T> {
    fn default() -> Self {
        Self { done: Vec::new(), sends: Vec::new(), connect: false, learn: false, leave: None }
    }
}
