//! Messages for people, from work that goes on: a store's outage, a setting that has no effect.

use std::sync::OnceLock;

static LISTENER: OnceLock<fn(&str)> = OnceLock::new();

/// Has `tell` called with a line for the user when a store fails and is tried again, when it
/// answers again, and when a variable of the environment is ignored. It applies to all archives of
/// this process, and only the first call counts.
pub fn on_notice(tell: fn(&str)) {
    let _ = LISTENER.set(tell);
}

pub(crate) fn notice(message: &str) {
    if let Some(tell) = LISTENER.get() {
        tell(message);
    }
}
