//! Exit codes and error messages of the command. Scripts rely on the codes, so a number never gets
//! another meaning. "Nothing happened" is only said if it is certain.

use std::io;

/// Shown by `loglog --help`.
pub const EXIT_CODES: &str = "\
Exit codes:
  0  done
  1  failed: nothing happened except what was printed
  2  the command line is wrong
  3  conflict: the log does not end at --expect-end, and nothing was appended
  4  unknown: entries whose offsets were not printed may or may not be in the log
  5  unavailable: no node can be reached, or none can serve now; try again later
  6  not found: the offset was trimmed, lies beyond the end, or no entry begins there
  7  damaged: some data is not what was written
  8  the command of --each failed; with --cursor it will run for this entry again";

/// An exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    /// The command failed, and nothing happened except what was printed.
    Failed = 1,
    /// The command line is wrong.
    Usage = 2,
    /// The log does not end at the expected offset.
    Conflict = 3,
    /// Entries beyond the printed offsets may or may not be in the log.
    Unknown = 4,
    /// No node can be reached, or none can serve now.
    Unavailable = 5,
    /// The offset is trimmed, beyond the end, or no entry begins there.
    NotFound = 6,
    /// Data is damaged.
    Damaged = 7,
    /// What was to be done for an entry failed.
    Command = 8,
}

/// Why a command ends early.
#[derive(Debug)]
pub enum Stop {
    /// Nobody reads our output any more, which is not an error.
    Unread,
    /// The exit code, and a message.
    Failure(Exit, String),
}

/// The result of a command.
pub type Outcome<T = ()> = Result<T, Stop>;

impl Stop {
    pub fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self::Failure(exit, message.into())
    }

    /// Nothing happened, and a retry would fail again.
    pub fn failed(message: impl Into<String>) -> Self {
        Self::new(Exit::Failed, message)
    }

    /// The outcome if standard output cannot be written.
    pub fn output(error: &io::Error) -> Self {
        if error.kind() == io::ErrorKind::BrokenPipe {
            Self::Unread
        } else {
            Self::failed(format!("cannot write to standard output: {error}"))
        }
    }

    /// The same with `words` before its message.
    pub fn after(self, words: &str) -> Self {
        match self {
            Self::Unread => Self::Unread,
            Self::Failure(exit, message) => Self::Failure(exit, format!("{words}{message}")),
        }
    }
}

impl Exit {
    pub const fn code(self) -> u8 {
        self as u8
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_is_in_the_help() {
        let all = [
            Exit::Failed,
            Exit::Usage,
            Exit::Conflict,
            Exit::Unknown,
            Exit::Unavailable,
            Exit::NotFound,
            Exit::Damaged,
            Exit::Command,
        ];
        for (at, exit) in all.into_iter().enumerate() {
            assert_eq!(usize::from(exit.code()), at + 1);
            assert!(EXIT_CODES.contains(&format!("\n  {}  ", exit.code())));
        }
    }

    #[test]
    fn a_closed_pipe_is_no_failure() {
        assert!(matches!(Stop::output(&io::ErrorKind::BrokenPipe.into()), Stop::Unread));
        assert!(matches!(
            Stop::output(&io::ErrorKind::StorageFull.into()),
            Stop::Failure(Exit::Failed, _)
        ));
    }
}
