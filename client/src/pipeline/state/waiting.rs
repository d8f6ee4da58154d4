//! An append without an outcome.

use loglog_proto::error::{Detail, Refusal};
use loglog_proto::{Offset, Sequence, WriterId};

use super::types::Wish;
use crate::append_error::AppendError;

/// An append without an outcome, and what its attempts have met.
#[derive(Debug)]
pub(super) struct Waiting<T> {
    pub(super) wish: Wish<T>,
    pub(super) sequence: Sequence,
    pub(super) stage: Stage,
    /// Whether an attempt may have been written, or may still be.
    pub(super) loose: bool,
    /// Whether the last answer was `UnknownWriter` or `SequenceTaken`.
    pub(super) forgotten: bool,
    /// The last error of this append, for the message of a timeout.
    pub(super) last: Option<Box<str>>,
    /// Whether it got more time because the process had been stopped.
    pub(super) excused: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// No attempt on this connection.
    Idle,
    /// An attempt on this connection has no answer yet.
    Out,
    /// An attempt on this connection was refused.
    Refused,
}

impl<T> Waiting<T> {
    pub(super) const fn new(wish: Wish<T>, sequence: Sequence) -> Self {
        let (stage, last) = (Stage::Idle, None);
        Self { wish, sequence, stage, loose: false, forgotten: false, last, excused: false }
    }

    /// The outcome after a conflict.
    pub(super) fn conflict(&self, refusal: &Refusal, writer: WriterId) -> AppendError {
        match (self.wish.expect_end, &refusal.detail) {
            (Some(expected), Detail::Number(end)) if !self.loose || *end > expected.get() => {
                AppendError::Conflict { expected, end: Offset::new(*end) }
            }
            _ => self.refused(refusal, writer),
        }
    }

    /// The outcome after a final refusal.
    pub(super) fn refused(&self, refusal: &Refusal, writer: WriterId) -> AppendError {
        let may_have_happened = self.loose || refusal.code.may_have_happened();
        AppendError::Refused {
            refusal: refusal.clone(),
            may_have_happened,
            writer,
            sequence: self.sequence,
        }
    }
}
