//! What the answers of nodes mean.
//!
//! An *attempt* is one copy of an append, sent on one connection. It is acknowledged, refused, or
//! *loose*: the connection was lost before the answer, or the node said `Interrupted` or
//! `TimedOut`. A loose attempt may have been written, and may still be written later, since its
//! bytes may be in a buffer of the node.
//!
//! - **Acknowledged** is true, whichever attempt it answers, and however late.
//! - **A refusal** is about its attempt only. The append is certainly not in the log only if none
//!   of its attempts is loose. So a refusal that can be retried never ends an append, and a final
//!   one ends it with `may_have_happened` if an attempt is loose.
//! - **Conflict** says more. The node looks for the sequence first (S28), so no attempt was written
//!   before the end that it names, and this end is committed (S30). If it lies beyond the expected
//!   end, no loose attempt can succeed either: nothing was written. If it lies before, the log may
//!   still grow to just the expected end and take a loose attempt.
//! - **OutOfOrder** means that the named predecessor is not the writer's last entry. Either the
//!   predecessor was refused, or an append that was given up has been written after all. Neither is
//!   an error: the next attempt names the sequence in the answer. That is safe. Appends that were
//!   given up are either this last entry, or can no longer be written, since a later sequence is in
//!   the log.
//! - **UnknownWriter** means that the log no longer remembers the writer, or not this sequence.
//!   When all attempts have an answer or the connection ends, the oldest append decides. If it has
//!   a loose attempt, it may have been written before it was forgotten, and ends as
//!   `UnknownOutcome`. If not, it was never written, and neither was anything behind it, since each
//!   attempt names a predecessor. Nor will they ever be: the writer is forgotten, and the known end
//!   in the attempts is too old to make it new. So the pipeline draws a new writer and continues
//!   with all that is left, loose or not.
//! - **SequenceTaken** means that another client appended under our writer id: a copy of this
//!   program's memory, or somebody who read the id in the log. The same follows, since each attempt
//!   names its predecessor with the CRC of its payload, so nothing of ours was written after the
//!   foreign entry. Equal CRCs can break that, so all answers are awaited.
//! - **Forbidden** for a writer id that lacks the connection's prefix means that the client has
//!   another name by now (S42). It counts as UnknownWriter.
//! - **An impossible OutOfOrder** names a sequence before one that was known to be in the log
//!   before this attempt was sent. The log has lost entries, as after a restore from a backup. It
//!   counts as UnknownWriter.
//!
//! Before a new writer begins, the last acknowledged entry is read again. If the log has another
//! one there, or none, it was put back from a copy. The oldest append then fails with that error,
//! since the caller may want to append the missing entries again.

use std::time::Duration;

use loglog_proto::Sequence;
use loglog_proto::error::{Code, Detail, Refusal};
use loglog_proto::response::Appended;

use super::{FRUITLESS_ROUNDS, Link, Mode, Stage, State, Then, Written};
use crate::append_error::AppendError;

impl<T> State<T> {
    pub(super) fn acknowledged(&mut self, sequence: Sequence, appended: Appended) {
        self.identity.acknowledged = true;
        self.failures = 0;
        let (offset, writer) = (appended.offset, self.identity.writer);
        self.last_written = self.last_written.max(Some(Written { offset, writer, sequence }));
        let found = self.find(sequence);
        let crc = found.map(|at| self.queue[at].wish.crc);
        self.identity.last = self.identity.last.max(Some((sequence, crc)));
        if let Some(at) = found {
            self.finish(at, Ok(appended));
        }
    }

    pub(super) fn refused(&mut self, now: Duration, sequence: Sequence, refusal: Refusal) {
        let found = self.find(sequence).filter(|at| self.queue[*at].stage == Stage::Out);
        let mut then = match refusal.code {
            Code::OutOfOrder | Code::Conflict | Code::UnknownWriter | Code::SequenceTaken => {
                Then::SendAgain
            }
            Code::NotLeader => match &refusal.detail {
                Detail::Text(leader) => Then::Leave(Some(leader.clone())),
                _ if self.failures >= FRUITLESS_ROUNDS => Then::Leave(None),
                _ => Then::Wait,
            },
            Code::Unavailable | Code::Interrupted if self.failures >= FRUITLESS_ROUNDS => {
                Then::Leave(None)
            }
            code if code.is_retryable() => Then::Wait,
            _ => Then::SendAgain,
        };
        let last = match refusal.detail {
            Detail::Number(last) if refusal.code == Code::OutOfOrder => Some(Sequence::new(last)),
            _ => None,
        };
        if let Some(last) = last {
            self.learn_last(sequence, last);
        }
        self.identity.is_shared |= refusal.code == Code::SequenceTaken;
        let is_foreign = matches!(self.link, Link::Up { limits, .. }
            if !self.identity.writer.has_prefix(limits.writer_prefix));
        if let Some(at) = found {
            let waiting = &mut self.queue[at];
            waiting.stage = Stage::Refused;
            self.bytes_out -= waiting.wish.payload.len();
            let error = match refusal.code {
                Code::OutOfOrder => {
                    waiting.forgotten = last < self.identity.last_before;
                    None
                }
                Code::Conflict => Some(waiting.conflict(&refusal, self.identity.writer)),
                Code::UnknownWriter | Code::SequenceTaken => {
                    waiting.forgotten = true;
                    None
                }
                Code::Forbidden if is_foreign => {
                    waiting.forgotten = true;
                    None
                }
                code if code.is_retryable() => {
                    waiting.loose |= code.may_have_happened();
                    None
                }
                _ => Some(waiting.refused(&refusal, self.identity.writer)),
            };
            match error {
                Some(error) => {
                    // The connection works, so the next attempt need not wait.
                    self.failures = 0;
                    self.finish(at, Err(error));
                }
                None => waiting.last = Some(refusal.to_string().into()),
            }
        }
        if let Link::Up { mode, .. } = &mut self.link {
            let since = match mode {
                Mode::Draining { since, then: before } => {
                    then = then.max(before.clone());
                    *since
                }
                _ => now,
            };
            *mode = Mode::Draining { since, then };
        }
    }

    /// The connection has worked for `time`. A shared writer is replaced only once all its attempts
    /// have an answer, however long its backlog takes. So only silence ends its drain.
    pub(super) fn prolong_drain(&mut self, now: Duration, time: Duration) {
        if self.identity.is_shared
            && let Link::Up { mode: Mode::Draining { since, .. }, .. } = &mut self.link
        {
            *since = (*since + time).min(now);
        }
    }

    /// The node said that `last` is the writer's newest sequence, when `sequence`
    /// named another predecessor.
    fn learn_last(&mut self, sequence: Sequence, last: Sequence) {
        if last < sequence && self.identity.last.is_none_or(|(known, _)| known < last) {
            self.identity.last = Some((last, None));
            self.failures = 0;
        }
    }

    /// Handles a forgotten writer, or one whose id another client uses. Reports the appends whose
    /// outcome nobody can tell, and continues with the rest under a new writer.
    pub(super) fn settle_forgotten(&mut self) {
        while let Some(front) = self.queue.front().filter(|front| front.forgotten) {
            if front.loose {
                let (writer, sequence) = (self.identity.writer, front.sequence);
                self.finish(0, Err(AppendError::UnknownOutcome { writer, sequence }));
                self.skip_behind_failure();
                continue;
            }
            self.identity = self.identity.successor(&mut self.rng);
            self.identity.must_learn = true;
            for waiting in &mut self.queue {
                waiting.sequence = self.identity.number();
                (waiting.loose, waiting.forgotten) = (false, false);
            }
        }
    }
}
