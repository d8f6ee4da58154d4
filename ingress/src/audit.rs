//! The audit records of refused callers, which are the same at every port.
//!
//! Anybody can cause a refusal at any rate, so at most 20 records a second are written.

use std::fmt::{self, Display, Write as _};
use std::time::Duration;

use slog::{Logger, info, o};

use crate::AUDIT_TAG;
use crate::seldom::Seldom;

/// The most bytes that are logged of a text from outside. A request may have 16 MiB.
const LOGGED_MAX: usize = 300;

/// Who was refused.
#[derive(Clone, Copy, Debug)]
pub struct Asker<'a> {
    /// `None` if the caller is not known.
    pub who: Option<&'a str>,
    /// What proves its name.
    pub by: &'static str,
    pub from: &'a str,
}

impl<'a> Asker<'a> {
    pub const fn unknown(from: &'a str) -> Self {
        Self { who: None, by: "nothing", from }
    }
}

#[derive(Debug)]
pub struct Refusals {
    log: Logger,
    /// Refusals of unknown and of known callers are counted apart, so that a flood of the first
    /// hides none of the second.
    unknown: Seldom,
    known: Seldom,
    handshakes: Seldom,
}

impl Refusals {
    pub fn new(log: &Logger) -> Self {
        let [unknown, known] = [Duration::from_secs(1); 2].map(Seldom::within);
        Self { log: log.new(o!("audit" => true)), unknown, known, handshakes: Seldom::default() }
    }

    pub fn note(&self, Asker { who, by, from }: Asker<'_>, what: impl Display, why: &str) {
        let limit = if who.is_some() { &self.known } else { &self.unknown };
        let (who, what, why) = (short(who.unwrap_or("unknown")), short(what), short(why));
        if let Some(left_out) = limit.may_log(&format!("{who} {from} {what} {why}")) {
            info!(self.log, #AUDIT_TAG, "refused"; "who" => who, "by" => by, "from" => from,
                "what" => what, "why" => why, "left_out_before" => left_out);
        }
    }

    /// Each cause is logged once a minute. A browser that was told to ignore our certificate fails
    /// once before each request.
    pub fn note_failed_https(&self, from: &str, why: &str) {
        if self.handshakes.may_log(why).is_some() {
            self.note(Asker::unknown(from), "to connect", why);
        }
    }

    /// Logs the number of refusals that no record has counted yet.
    pub fn count_left_out(&self) {
        let count = self.unknown.take_left_out() + self.known.take_left_out();
        if count > 0 {
            info!(self.log, #AUDIT_TAG, "refused more"; "left_out_before" => count);
        }
    }
}

/// The beginning of a text, as [`escaped`] gives it.
pub fn short(text: impl Display) -> String {
    escaped(text, LOGGED_MAX)
}

/// About `bytes_max` bytes of a text, without control characters that could forge a log's line.
pub fn escaped(text: impl Display, bytes_max: usize) -> String {
    struct Escaped(String, usize);

    impl fmt::Write for Escaped {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            for character in text.chars() {
                match character {
                    _ if self.0.len() >= self.1 => return Err(fmt::Error),
                    _ if character.is_control() || matches!(character, '\u{2028}' | '\u{2029}') => {
                        self.0.extend(character.escape_default());
                    }
                    _ => self.0.push(character),
                }
            }
            Ok(())
        }
    }

    let mut escaped = Escaped(String::new(), bytes_max);
    // The error only says that the text is long enough.
    let _ = write!(escaped, "{text}");
    escaped.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_from_outside_is_one_short_line() {
        assert_eq!(short("a\nINFO \x1b[2J\u{9b}\u{2028}"), "a\\nINFO \\u{1b}[2J\\u{9b}\\u{2028}");
        assert_eq!(short("x".repeat(1 << 20)).len(), LOGGED_MAX);
    }
}
