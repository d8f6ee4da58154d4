//! Seek: appends that wait until their payload is found on another node, and what came behind them.
//!
//! ```text
//!   append 7, payload elsewhere ─► sought ─► found ─► goes on, then 8, then 9
//!   append 8, 9, payloads here  ─► wait behind 7: else they would be out of order
//! ```
//!
//! Owns:   the order of a writer's appends while one of them waits.
//! Keeps:  one payload of a writer is sought at a time. Neither other writers wait for it, nor
//!         other clients: one that appends under a writer id that is not its own holds up nobody.
//! Never:  asks anybody.

use std::collections::{HashMap, VecDeque};

use loglog_proto::WriterId;

use crate::payloads::upload::ClientId;

/// Who appends, over which connection.
pub type Appender = (ClientId, WriterId);

/// Writers for whom a payload may be sought at a time. Appends hold their memory while they
/// wait for all of these searches.
const APPENDERS_MAX: usize = 32;

/// The appends that wait. `T` is an append with what belongs to it.
#[derive(Debug)]
pub(super) struct Seek<T> {
    appenders: HashMap<Appender, VecDeque<T>>,
}

impl<T> Default for Seek<T> {
    fn default() -> Self {
        Self { appenders: HashMap::new() }
    }
}

impl<T> Seek<T> {
    /// Whether an append of this writer waits.
    pub(super) fn has(&self, appender: Appender) -> bool {
        self.appenders.contains_key(&appender)
    }

    /// The append of this writer whose payload is sought.
    pub(super) fn first(&mut self, appender: Appender) -> Option<&mut T> {
        self.appenders.get_mut(&appender)?.front_mut()
    }

    /// Queues an append behind those of its writer that wait. The payload of the first is sought.
    pub(super) fn wait(&mut self, appender: Appender, append: T) {
        self.appenders.entry(appender).or_default().push_back(append);
    }

    /// Whether the payload of one more writer may be sought.
    #[must_use]
    pub(super) fn has_room(&self) -> bool {
        self.appenders.len() < APPENDERS_MAX
    }

    /// The search for the payload of the writer's first append has ended. It and all behind it, in
    /// order; nothing waits any more.
    pub(super) fn end(&mut self, appender: Appender) -> VecDeque<T> {
        self.appenders.remove(&appender).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_comes_behind_waits_and_others_do_not() {
        let (mut seek, one, other) =
            (Seek::default(), (1, WriterId::new(1)), (1, WriterId::new(2)));
        seek.wait(one, 7);
        assert!(seek.has(one) && !seek.has(other));
        assert!(!seek.has((2, one.1)), "another client under the same id");
        seek.wait(one, 8);
        assert_eq!(seek.end(one), [7, 8]);
        assert!(!seek.has(one));
        assert!(seek.end(other).is_empty());
    }

    #[test]
    fn writers_are_bounded() {
        let mut seek = Seek::default();
        for writer in 0..APPENDERS_MAX as u64 {
            assert!(seek.has_room());
            seek.wait((1, WriterId::new(writer)), ());
        }
        assert!(!seek.has_room());
    }
}
