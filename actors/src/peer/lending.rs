//! Orders the large uploads that are sent to a peer which seeks them.
//!
//! That peer can account for the bytes only when they have arrived, so it gets one at a time. Those
//! that wait may outlive their uploads, so they have a budget of their own.

use loglog_proto::limits::FRAME_BYTES_MAX;
use tokio::sync::{Mutex, Semaphore};

/// Limits the payloads held here: one of the largest is sent while another waits.
const BYTES_MAX: usize = 2 * FRAME_BYTES_MAX;

#[derive(Debug)]
pub(crate) struct Lending {
    turn: Mutex<()>,
    bytes: Semaphore,
}

impl Default for Lending {
    fn default() -> Self {
        Self { turn: Mutex::default(), bytes: Semaphore::new(BYTES_MAX) }
    }
}

impl Lending {
    /// Waits for the turn of a payload, which lasts until the result is dropped. `None` at once if
    /// too much waits: its client then sends it to the leader itself (S33).
    pub(super) async fn wait(&self, bytes: usize) -> Option<impl Sized> {
        let paid = self.bytes.try_acquire_many(u32::try_from(bytes).ok()?).ok()?;
        Some((paid, self.turn.lock().await))
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn one_payload_is_sent_at_a_time_and_few_bytes_wait() {
        let lending = Lending::default();
        let first = lending.wait(FRAME_BYTES_MAX).now_or_never().flatten().unwrap();
        let mut second = Box::pin(lending.wait(FRAME_BYTES_MAX));
        assert!((&mut second).now_or_never().is_none());
        assert!(matches!(lending.wait(1).now_or_never(), Some(None)));
        drop(first);
        assert!(second.now_or_never().flatten().is_some());
    }
}
