//! Which part of the log to print.

use std::str::FromStr;
use std::time::SystemTime;

use loglog_cli_common::connect::stop;
use loglog_cli_common::exit::Outcome;
use loglog_cli_common::output::Form;
use loglog_client::{Client, Ends, Error};
use loglog_proto::Offset;

use crate::moment;

/// Where to begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum From {
    Start,
    End,
    At(Offset),
    /// At the last so many entries.
    Last(u64),
    /// At what was appended since then.
    Time(SystemTime),
}

impl FromStr for From {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let wrong = || {
            "expected an offset, the word start or end, -N for the last N entries, or a time such \
             as '10 min ago' or '2026-12-01 09:00'"
                .to_owned()
        };
        match (text, text.strip_prefix('-')) {
            ("start", _) => Ok(Self::Start),
            ("end", _) => Ok(Self::End),
            (_, Some(number)) => number.parse().map(Self::Last).map_err(|_| wrong()),
            _ if text.contains(['-', ' ']) => moment::parse(text).map(Self::Time),
            _ => text.parse().map(|offset| Self::At(Offset::new(offset))).map_err(|_| wrong()),
        }
    }
}

impl From {
    /// The offset to begin at.
    pub(crate) async fn find(self, client: &Client, ends: Ends) -> Outcome<Offset> {
        match self {
            Self::Start => Ok(ends.start),
            Self::End => Ok(ends.end),
            Self::At(offset) if offset > ends.end => {
                Err(stop(&Error::BeyondEnd { offset, end: ends.end }))
            }
            Self::At(offset) => Ok(offset),
            Self::Time(time) => {
                client.offset_at_before(ends, time).await.map_err(|error| stop(&error))
            }
            Self::Last(number) => {
                client.tail_start_before(ends, number).await.map_err(|error| stop(&error))
            }
        }
    }
}

/// What to print.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wanted {
    pub(crate) form: Form,
    /// Entries that begin here are not printed.
    pub(crate) to: Offset,
    pub(crate) number: u64,
    /// The most bytes of log, except for the first entry.
    pub(crate) max: u64,
}

impl Wanted {
    pub(crate) const fn all(form: Form) -> Self {
        Self { form, to: Offset::new(u64::MAX), number: u64::MAX, max: u64::MAX }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_to_begin_is_a_word_or_a_number() {
        assert_eq!("start".parse(), Ok(From::Start));
        assert_eq!("end".parse(), Ok(From::End));
        assert_eq!("12".parse(), Ok(From::At(Offset::new(12))));
        assert_eq!("-3".parse(), Ok(From::Last(3)));
        assert!(matches!("2026-12-01 09:00".parse(), Ok(From::Time(_))));
        assert!(matches!("10 min ago".parse(), Ok(From::Time(_))));
        for wrong in ["", "-", "--3", "1 MiB", "-start"] {
            assert!(wrong.parse::<From>().is_err(), "{wrong}");
        }
    }
}
