//! The audit log: who changed what, who was refused, and what each connection did.
//!
//! Keeps:  only a client that may trim or manage can cause more than some 20 tagged records a
//!         second, so nobody else can fill their queue.
//! Never:  logs a payload or a token.

use std::fmt::{self, Display, Write as _};
use std::time::Duration;

use loglog_ingress::AUDIT_TAG;
use loglog_runtime::seldom::Seldom;
use slog::{Logger, info, o};

use super::who::{Caller, Who};

/// The most bytes that are logged of a text from outside. A request may have 16 MiB.
const LOGGED_MAX: usize = 300;

#[derive(Debug)]
pub(crate) struct Audit {
    log: Logger,
    /// Refusals of unidentified connections and of known clients are counted apart, so that a flood
    /// of the first hides none of the second.
    unidentified: Seldom,
    known: Seldom,
    /// An open page repeats its requests every second.
    browsers: Seldom,
    viewers: Seldom,
}

/// A change that is logged once it has its answer.
#[derive(Debug)]
pub(crate) struct AuditedChange(Logger);

/// What a connection has done.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Usage {
    pub(crate) entries_appended: u64,
    pub(crate) bytes_read: u64,
}

impl Audit {
    pub(super) fn new(log: &Logger) -> Self {
        let [unidentified, known] = [Duration::from_secs(1); 2].map(Seldom::within);
        Self {
            log: log.new(o!("audit" => true)),
            unidentified,
            known,
            browsers: Seldom::default(),
            viewers: Seldom::default(),
        }
    }

    fn of(&self, Caller { who, from }: &Caller) -> Logger {
        self.log.new(o!("who" => who.to_string(), "by" => who.proof(), "from" => from.clone()))
    }

    pub(crate) fn refused(&self, caller: &Caller, what: impl Display, why: &str) {
        let limit = if caller.who == Who::Unknown { &self.unidentified } else { &self.known };
        let (what, why) = (short(what), short(why));
        if let Some(left_out) = limit.may_log(&format!("{} {what} {why}", caller.from)) {
            info!(self.of(caller), #AUDIT_TAG, "refused";
                "what" => what, "why" => why, "left_out_before" => left_out);
        }
    }

    /// A browser that was told to ignore the node's certificate fails once before each request.
    pub(super) fn failed_https(&self, caller: &Caller, why: &str) {
        if self.browsers.may_log(why).is_some() {
            self.refused(caller, "to connect", why);
        }
    }

    /// Logs the number of refusals that no record has counted yet.
    pub(super) fn count_left_out(&self) {
        let count = self.unidentified.take_left_out() + self.known.take_left_out();
        if count > 0 {
            info!(self.log, #AUDIT_TAG, "refused more"; "left_out_before" => count);
        }
    }

    /// A change that takes the right `trim` or `manage`.
    pub(crate) fn change(&self, caller: &Caller, what: impl Display) -> AuditedChange {
        AuditedChange(self.of(caller).new(o!("what" => short(what))))
    }

    /// The admin endpoint shows the newest entries to a client with a name.
    pub(crate) fn showed_entries(&self, caller: &Caller) {
        if self.viewers.may_log(&caller.who.to_string()).is_some() {
            info!(self.of(caller), #AUDIT_TAG, "showed the newest entries");
        }
    }

    /// This record has no tag, since any client may connect at any rate.
    pub(crate) fn ended(&self, caller: &Caller, usage: Usage) {
        info!(self.of(caller), "a connection ended";
            "entries_appended" => usage.entries_appended, "bytes_read" => usage.bytes_read);
    }
}

impl AuditedChange {
    pub(crate) fn answered(&self, answer: impl Display) {
        info!(self.0, #AUDIT_TAG, "a change was asked for"; "answer" => short(answer));
    }
}

/// The beginning of a text, without control characters that could forge a line of the log.
fn short(text: impl Display) -> String {
    struct Short(String);

    impl fmt::Write for Short {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            for character in text.chars() {
                match character {
                    _ if self.0.len() >= LOGGED_MAX => return Err(fmt::Error),
                    _ if character.is_control() => self.0.extend(character.escape_default()),
                    _ => self.0.push(character),
                }
            }
            Ok(())
        }
    }

    let mut short = Short(String::new());
    // The error only says that the text is long enough.
    let _ = write!(short, "{text}");
    short.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_from_outside_is_one_short_line() {
        assert_eq!(short("a\nINFO \x1b[2J"), "a\\nINFO \\u{1b}[2J");
        assert_eq!(short("x".repeat(1 << 20)).len(), LOGGED_MAX);
    }
}
