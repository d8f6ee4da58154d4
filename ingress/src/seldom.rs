//! Seldom: which lines are logged that anybody who reaches a port can cause, at any rate.
//!
//! Owns:   what was logged lately, and how much was left out.
//! Never:  writes the line.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// For so long a line is not repeated, by default.
const WINDOW: Duration = Duration::from_secs(60);
/// The most lines within that time.
const LINES_MAX: usize = 10;

/// A limit that is shared by all who log lines of a kind.
#[derive(Debug)]
pub struct Seldom {
    window: Duration,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    logged: VecDeque<(Instant, String)>,
    left_out: u64,
}

impl Default for Seldom {
    fn default() -> Self {
        Self::within(WINDOW)
    }
}

impl Seldom {
    pub fn within(window: Duration) -> Self {
        Self { window, state: Mutex::default() }
    }

    /// How many lines were left out that no later line has counted.
    pub fn take_left_out(&self) -> u64 {
        std::mem::take(&mut self.state.lock().left_out)
    }

    /// Whether to log a line that says `text`; and how many were left out before it.
    pub fn may_log(&self, text: &str) -> Option<u64> {
        self.may_log_at(text, Instant::now())
    }

    fn may_log_at(&self, text: &str, now: Instant) -> Option<u64> {
        let State { logged, left_out } = &mut *self.state.lock();
        while logged
            .pop_front_if(|(at, _)| now.saturating_duration_since(*at) >= self.window)
            .is_some()
        {}
        if logged.len() >= LINES_MAX || logged.iter().any(|(_, line)| line == text) {
            *left_out += 1;
            return None;
        }
        logged.push_back((now, text.to_owned()));
        Some(std::mem::take(left_out))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_not_repeated_and_there_are_few_a_minute() {
        let (seldom, began) = (Seldom::default(), Instant::now());
        let may = |text: &str, second| seldom.may_log_at(text, began + Duration::from_secs(second));
        assert_eq!(may("a", 0), Some(0));
        assert_eq!(may("a", 1), None);
        assert_eq!(may("b", 2), Some(1), "another line, and one was left out before it");
        let others = (0..100).filter(|it| may(&it.to_string(), 3).is_some()).count();
        assert_eq!(others, LINES_MAX - 2);
        assert_eq!(may("a", 60), Some(92));
    }
}
