//! Messages for the operator.

use std::fmt::{self, Write as _};
use std::io::{Write as _, stderr};
use std::sync::OnceLock;

use loglog_client::Offset;
use loglog_ingress::AUDIT_TAG;
use loglog_ingress::audit::escaped;
use loglog_ingress::console::Caller;
use slog::{Drain, KV as _, Key, Logger, Never, OwnedKVList, Record, Serializer, info, o, warn};

use crate::command::TEXT_BYTES_MAX;

static LOGGER: OnceLock<Logger> = OnceLock::new();

/// Sends the messages of all gateways in this process to `logger`, and not to standard error. Only
/// the first call counts.
pub fn log_to(logger: Logger) {
    let _ = LOGGER.set(logger);
}

/// The logger of [`log_to`], or else one that writes to standard error.
pub(crate) fn logger() -> Logger {
    LOGGER.get().cloned().unwrap_or_else(|| Logger::root(StandardError, o!()))
}

struct StandardError;

/// A message with its fields.
struct Line(String);

impl Serializer for Line {
    fn emit_arguments(&mut self, key: Key, value: &fmt::Arguments<'_>) -> slog::Result {
        Ok(write!(self.0, ", {key}: {value}")?)
    }
}

impl Drain for StandardError {
    type Ok = ();
    type Err = Never;

    fn log(&self, record: &Record<'_>, _: &OwnedKVList) -> Result<(), Never> {
        let mut line = Line(record.msg().to_string());
        // A string takes all.
        let _ = record.kv().serialize(record, &mut line);
        tell(&line.0);
        Ok(())
    }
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
    let what = format!("delete stream {}", escaped(path, TEXT_BYTES_MAX));
    let (who, from) = (caller.who(), &caller.from);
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
