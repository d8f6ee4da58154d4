//! Messages for the operator.

use std::io::{Write as _, stderr};
use std::sync::OnceLock;

use loglog_client::Offset;
use loglog_ingress::AUDIT_TAG;
use loglog_ingress::console::Caller;
use slog::{Logger, info, warn};

static LOGGER: OnceLock<Logger> = OnceLock::new();

/// Sends the messages of all gateways in this process to `logger`, and not to standard error. Only
/// the first call counts.
pub fn log_to(logger: Logger) {
    let _ = LOGGER.set(logger);
}

pub(crate) fn tell(text: &str) {
    match LOGGER.get() {
        Some(logger) => warn!(logger, "{}", text),
        None => drop(writeln!(stderr(), "loglog-streams: {text}")),
    }
}

/// Records who has asked to delete a stream. `done` is the offset of the deletion, or why there is
/// none.
pub(crate) fn tell_deletion(path: &str, caller: &Caller, done: Result<Offset, String>) {
    let (what, who, from) = (format!("delete stream {path}"), caller.who(), &caller.from);
    match (LOGGER.get(), done) {
        (Some(logger), done) => info!(logger, #AUDIT_TAG, "a change was asked for";
            "audit" => true, "who" => who, "from" => from, "what" => what,
            "answer" => done.as_ref().err().map_or("done", String::as_str),
            "offset" => done.as_ref().ok().map(|it| it.get())),
        (None, Ok(at)) => {
            tell(&format!("{who} at {from} has asked to {what}: done at offset {at}"))
        }
        (None, Err(why)) => tell(&format!("{who} at {from} has asked to {what}: {why}")),
    }
}
