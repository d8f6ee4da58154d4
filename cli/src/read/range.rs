//! Which part of the log to print.

use std::str::FromStr;
use std::time::SystemTime;

use loglog::logging::rfc3339;
use loglog_cli_common::connect::stop;
use loglog_cli_common::exit::Outcome;
use loglog_cli_common::moment;
use loglog_cli_common::output::Form;
use loglog_cli_common::tell;
use loglog_client::{Client, Ends, Error};
use loglog_proto::{Length, Offset};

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
        let text = text.trim();
        if let Some(Ok(number)) = text.strip_prefix('-').map(str::parse) {
            return Ok(Self::Last(number));
        }
        match (text, text.parse()) {
            ("start", _) => Ok(Self::Start),
            ("end", _) => Ok(Self::End),
            (_, Ok(offset)) => Ok(Self::At(Offset::new(offset))),
            _ => moment::parse(text).map(Self::Time).map_err(|why| {
                format!(
                    "expected an offset, start, end, -N for the last N entries, or a time: {why}"
                )
            }),
        }
    }
}

impl From {
    /// The offset to begin at. If that is later than wanted, standard error says so.
    pub(crate) async fn find(self, client: &Client, ends: Ends) -> Outcome<Offset> {
        let found = match self {
            Self::Start => return Ok(ends.start),
            Self::End => return Ok(ends.end),
            Self::At(offset) if offset > ends.end => {
                Err(Error::BeyondEnd { offset, end: ends.end })
            }
            Self::At(offset) => return Ok(offset),
            Self::Time(time) => client.offset_at_before(ends, time).await,
            Self::Last(number) => client.tail_start_before(ends, number).await,
        };
        let found = found.map_err(|error| stop(&error))?;
        if let Some(missing) = self.missing(client, ends, found).await {
            tell!("loglog: {missing}");
        }
        Ok(found)
    }

    /// What was wanted and lies before `found`, in a part that was trimmed or is not archived.
    async fn missing(self, client: &Client, ends: Ends, found: Offset) -> Option<String> {
        let byte = Length::new(1);
        let gap = if found == Offset::ZERO {
            return None;
        } else if found <= ends.start {
            format!("the log before offset {found} was trimmed")
        } else if let Err(Error::Trimmed { .. }) =
            client.read(found.saturating_back(byte), byte).await
        {
            format!("the log has a hole before offset {found}")
        } else {
            return None;
        };
        let mut entries = client.entries(found..ends.end);
        match self {
            Self::Last(wanted) => {
                let mut count = 0;
                while let Some(entry) = entries.next().await {
                    count += entry.map(|_| 1).ok()?;
                }
                (count < wanted).then(|| format!("only {count} of {wanted} entries follow: {gap}"))
            }
            Self::Time(wanted) => {
                let first = entries.next().await.and_then(|entry| entry.ok()?.time);
                first
                    .is_none_or(|first| first >= wanted)
                    .then(|| format!("entries since {} may be missing: {gap}", rfc3339(wanted)))
            }
            Self::Start | Self::End | Self::At(_) => None,
        }
    }
}

/// What to print.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wanted {
    pub(crate) form: Form,
    /// Entries that begin here are not printed.
    pub(crate) to: Offset,
    /// Entries after a time mark of this time or a later one are not printed.
    pub(crate) until: Option<SystemTime>,
    pub(crate) number: u64,
    /// The most bytes of log, except for the first entry.
    pub(crate) max: u64,
}

impl Wanted {
    pub(crate) const fn all(form: Form) -> Self {
        Self { form, to: Offset::new(u64::MAX), until: None, number: u64::MAX, max: u64::MAX }
    }

    /// Whether an entry after a time mark with this `time` came too late.
    pub(crate) fn is_late(&self, time: Option<SystemTime>) -> bool {
        self.until.is_some_and(|until| time >= Some(until))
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
        for time in ["10 min ago", "yesterday", "1h30m", "-1h"] {
            assert!(matches!(time.parse(), Ok(From::Time(_))), "{time}");
        }
        for wrong in ["", "-", "--3", "1 MiB", "-start"] {
            assert!(wrong.parse::<From>().is_err(), "{wrong}");
        }
    }
}
