//! A clock for tests whose parties share one thread and talk over real sockets.
//!
//! Real time would let a busy machine fire their timeouts. A clock that is only paused would jump
//! to the next timeout whenever bytes are on their way.

use std::time::{Duration, Instant};

const TICK: Duration = Duration::from_millis(1);
/// What a stall counts for, however long it is.
const STEP_MAX: Duration = Duration::from_millis(5);

/// Lets tokio's clock follow real time, except while this thread stalls. Call it once in a test.
pub(crate) fn skip_stalls() {
    tokio::time::pause();
    let (tick, mut ticks) = tokio::sync::mpsc::channel(1);
    // Tokio does not move a paused clock by itself while a blocking task runs.
    tokio::task::spawn_blocking(move || {
        while tick.blocking_send(()).is_ok() {
            std::thread::sleep(TICK);
        }
    });
    tokio::spawn(async move {
        let mut last = Instant::now();
        while ticks.recv().await.is_some() {
            let now = Instant::now();
            tokio::time::advance((now - last).min(STEP_MAX)).await;
            last = now;
        }
    });
}
