//! The one way in which commands end on SIGTERM and SIGINT.
//!
//! A command that runs on calls [`listen`], and ends by itself once it is [`asked`]. Any other one
//! is killed by the signal, so that a script does not take half of its work for the whole.

use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, LazyLock, Once, mpsc};
use std::time::{Duration, Instant};

use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use signal_hook::{flag, low_level};
use tokio::sync::watch;

/// How long a command may go on after a signal. Docker kills it after ten seconds.
const GRACE: Duration = Duration::from_secs(8);
/// A command that has not ended so long after that is stuck, as in a write to a full pipe.
const STUCK_AFTER: Duration = Duration::from_secs(1);
/// `timeout` and `sudo` deliver one signal twice. One that comes later ends the process at once.
const ECHO: Duration = Duration::from_secs(1);

static IS_LISTENING: AtomicBool = AtomicBool::new(false);
static HAS_LIMIT: AtomicBool = AtomicBool::new(false);
/// Set in the handler itself: a child that got the same signal may end before our thread runs.
static IS_ASKED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);
static ASKED_AT: LazyLock<watch::Sender<Option<Instant>>> = LazyLock::new(Default::default);

/// To be called first in a program. The kernel drops signals for process 1 of a container unless
/// that has a handler.
pub fn prepare() {
    if std::process::id() == 1 {
        start();
    }
}

/// From now on a signal asks the command to end, which it must do before it is [`overdue`].
pub fn listen() {
    HAS_LIMIT.store(true, SeqCst);
    listen_without_limit();
}

/// As [`listen`], for a command whose end may take any time.
pub fn listen_without_limit() {
    IS_LISTENING.store(true, SeqCst);
    start();
}

/// Whether a signal has come.
pub fn is_asked() -> bool {
    IS_ASKED.load(SeqCst)
}

/// Whether a command has used up half of the time that it may take to end after a signal.
pub fn is_late() -> bool {
    is_asked() && ASKED_AT.borrow().is_some_and(|at| at.elapsed() > GRACE / 2)
}

/// Waits for a signal.
pub async fn asked() {
    // The sender is never dropped.
    let _ = ASKED_AT.subscribe().wait_for(Option::is_some).await;
}

/// Waits until the time after a signal is up.
pub async fn overdue() {
    asked().await;
    let asked_at = ASKED_AT.borrow().unwrap_or_else(Instant::now);
    tokio::time::sleep_until((asked_at + GRACE).into()).await;
}

/// A thread of its own, since that of a command may be blocked. If the system has none left, the
/// signals keep killing the process.
fn start() {
    static START: Once = Once::new();
    START.call_once(|| {
        let (is_starting, started) = mpsc::channel::<()>();
        let _ = std::thread::Builder::new().name("signals".to_owned()).spawn(move || {
            let Ok(signals) = Signals::new([SIGTERM, SIGINT]) else { return };
            for signal in [SIGTERM, SIGINT] {
                let _ = flag::register(signal, Arc::clone(&IS_ASKED));
            }
            drop(is_starting);
            serve(signals);
        });
        let _ = started.recv();
    });
}

fn serve(mut signals: Signals) {
    for signal in signals.forever() {
        let asked_at = *ASKED_AT.borrow();
        if !IS_LISTENING.load(SeqCst) || asked_at.is_some_and(|at| at.elapsed() > ECHO) {
            die(signal);
        }
        if asked_at.is_none() {
            IS_ASKED.store(true, SeqCst);
            ASKED_AT.send_replace(Some(Instant::now()));
            if HAS_LIMIT.load(SeqCst) {
                let _ = std::thread::Builder::new().spawn(move || {
                    std::thread::sleep(GRACE + STUCK_AFTER);
                    die(signal);
                });
            }
        }
    }
}

/// Ends as if there were no handler. Process 1 cannot, so it gives the code that a shell would.
fn die(signal: i32) -> ! {
    if std::process::id() != 1 {
        let _ = low_level::emulate_default_handler(signal);
    }
    low_level::exit(128 + signal)
}
