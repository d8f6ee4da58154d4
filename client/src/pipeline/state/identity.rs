//! The writer of a pipeline, and what is known about it in the log.

use loglog_proto::{Offset, Sequence, WriterId};
use rand::Rng;
use rand::rngs::SmallRng;

/// One of our appends: its sequence, and the CRC-32C of its payload if that is known.
pub(super) type Named = (Sequence, Option<u32>);

#[derive(Debug)]
pub(super) struct Identity {
    pub(super) writer: WriterId,
    pub(super) generation: u32,
    next: u64,
    /// The newest sequence known to be in the log.
    pub(super) last: Option<Named>,
    /// What `last` was before anything was sent in this round.
    pub(super) last_before: Option<Sequence>,
    pub(super) acknowledged: bool,
    /// An end of the log that was known before anything was sent (S29).
    pub(super) known_end: Option<Offset>,
    /// Whether anything was sent under this writer.
    pub(super) exposed: bool,
    /// Whether the known end must be asked for again, because the last one was too old.
    pub(super) must_learn: bool,
    /// Whether another client appends under this writer. If its entry has the CRC of ours, what we
    /// sent behind ours may have been written, so only the answers can tell.
    pub(super) is_shared: bool,
}

impl Identity {
    pub(super) fn draw(rng: &mut SmallRng, generation: u32) -> Self {
        let writer = WriterId::new(rng.random_range(1..=u64::MAX));
        let (last, known_end) = (None, None);
        Self {
            writer,
            generation,
            next: 1,
            last,
            last_before: None,
            acknowledged: false,
            known_end,
            exposed: false,
            must_learn: false,
            is_shared: false,
        }
    }

    /// The next sequence.
    pub(super) fn number(&mut self) -> Sequence {
        let sequence = Sequence::new(self.next);
        self.next += 1;
        sequence
    }
}
