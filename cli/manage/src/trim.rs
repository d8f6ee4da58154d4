//! `loglog trim`: removes the beginning of the log.

use std::str::FromStr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use loglog::logging::rfc3339;
use loglog_actors::settings::units::parse_age;
use loglog_cli_common::connect::{Endpoints, stop};
use loglog_cli_common::exit::{Outcome, Stop};
use loglog_cli_common::output::{Output, after_change};
use loglog_cli_common::tell;
use loglog_client::{Change, Client, Error, HeldCursor, Length, Managed, Offset, ReadOptions};
use loglog_proto::archives::{self, ArchiveLimit};
use loglog_proto::marks::AgeScan;
use loglog_proto::versions::CLOCK_READINGS;

use crate::members::{How, ask, show};

/// Clocks that NTP sets differ by far less, and an answer takes no longer.
const CLOCKS_DIFFER_MAX: Duration = Duration::from_secs(60);

#[derive(clap::Args)]
pub struct Args {
    /// Remove the segments that end at or before this offset. A reader that has read all entries
    /// before the offset can still continue. Each new leader begins a segment, so `end` may remove
    /// every entry. It stops at a hold, such as that of a gateway, and at what an archive lacks
    #[arg(long, value_name = "N|end", required_unless_present = "older_than")]
    before: Option<Before>,

    /// Remove the segments whose entries are all older than this, such as '7 d'
    #[arg(long, value_name = "TIME", value_parser = parse_age, conflicts_with = "before")]
    older_than: Option<Duration>,

    #[command(flatten)]
    how: How,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Before {
    At(Offset),
    End,
}

impl FromStr for Before {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "end" => Ok(Self::End),
            text => text
                .parse()
                .map(|offset| Self::At(Offset::new(offset)))
                .map_err(|_| "expected an offset, or 'end'".to_owned()),
        }
    }
}

pub async fn run(args: Args, at: &Endpoints) -> Outcome {
    let client = at.connect().await?;
    let before = match (args.before, args.older_than) {
        (Some(before), _) => before,
        (None, age) => {
            let members = client.members().await.map_err(|error| stop(&error))?;
            let now = common_time(&members, SystemTime::now()).map_err(Stop::failed)?;
            let found = aged_end(&client, &members, age.unwrap_or_default(), now).await;
            Before::At(found.map_err(|error| stop(&error))?)
        }
    };
    let offset = match before {
        Before::At(offset) => offset,
        Before::End => client.end().await.map_err(|error| stop(&error))?,
    };
    let managed = ask(&client, Change::Trim(offset), args.how.dry_run).await?;
    // The trim is done, so a failure here costs only the explanation.
    let holds = client.holds().await.unwrap_or_default();
    let held = holds.holds.first().filter(|it| it.hold < offset).map(stopped);
    let lacking = match holds.archive_limit {
        Some(limit) if has_stopped(&client, &limit, offset).await => Some(format!(
            "the trim stops at offset {}, since {limit}. Trim again once it has caught up. If it \
             stands still, {}",
            managed.start,
            archives::cure(&limit.position)
        )),
        _ => None,
    };
    let before = if held.is_some() || lacking.is_some() { Before::End } else { before };
    for words in remarks(before, &managed, args.how.dry_run).into_iter().chain(held).chain(lacking)
    {
        tell!("loglog: {words}");
    }
    if args.how.json {
        return after_change(show(&managed, true));
    }
    let mut output = Output::new();
    after_change(output.line(managed.start).and_then(|()| output.flush()))
}

/// Where the entries end that are older than `age`. If the log's time is ahead, this reads them.
async fn aged_end(
    client: &Client,
    members: &Managed,
    age: Duration,
    now: SystemTime,
) -> Result<Offset, Error> {
    let by_marks = client.offset_at(now.checked_sub(age).unwrap_or(UNIX_EPOCH)).await?;
    let Some(newest) = members.log_ahead_ms else { return Ok(by_marks) };
    if members.level < CLOCK_READINGS {
        let newest = rfc3339(UNIX_EPOCH + Duration::from_millis(newest));
        tell!(
            "loglog: the newest time in the log is {newest}, since a leader's clock was ahead. \
             Run `loglog upgrade`, so that the entries get older again, or trim with --before"
        );
        return Ok(by_marks);
    }
    let now = now.duration_since(UNIX_EPOCH).unwrap_or_default();
    let (ends, mut bytes) = (client.without_archive().ends().await?, Vec::new());
    let (mut scan, mut read_end) = (AgeScan::new(ends.start), ends.start);
    while read_end < ends.end {
        let data = client.read_with(ReadOptions::at(read_end).min_end(ends.end)).await?;
        read_end += Length::of(data.bytes.len());
        bytes.extend_from_slice(&data.bytes);
        let before = scan.at();
        if scan.feed(&bytes, age, now).is_none() || data.bytes.is_empty() {
            break;
        }
        bytes.drain(..(scan.at() - before).as_usize());
    }
    Ok(by_marks.max(scan.old_end()))
}

/// What time it is by the cluster's clocks and by ours, or why that is not certain. By a wrong one,
/// entries of just now may be old.
fn common_time(members: &Managed, own: SystemTime) -> Result<SystemTime, String> {
    let Some(clock_ms) = members.clock_ms else {
        return Err(
            "the leader does not know yet what time it is by most nodes' clocks: try again \
            in a moment. If `loglog status` says that a clock is wrong, set it first"
                .to_owned(),
        );
    };
    let leaders = UNIX_EPOCH + Duration::from_millis(clock_ms);
    let differ = own.duration_since(leaders).unwrap_or_else(|error| error.duration());
    if differ > CLOCKS_DIFFER_MAX {
        return Err(format!(
            "nothing is trimmed: it is {} by this machine's clock, and {} by the cluster's. Set the \
             clock that is wrong, or trim with --before",
            rfc3339(own),
            rfc3339(leaders)
        ));
    }
    Ok(own.min(leaders))
}

/// Whether `limit` keeps a whole segment before `wanted`. The position of an archive that lacks
/// nothing lies at the base of the last segment, which stays anyway.
async fn has_stopped(client: &Client, limit: &ArchiveLimit, wanted: Offset) -> bool {
    let found = client.segment_at(limit.offset).await.ok().and_then(|it| it.segment);
    limit.offset < wanted && found.is_none_or(|it| it.is_sealed && it.end <= wanted)
}

fn stopped(HeldCursor { name, hold, .. }: &HeldCursor) -> String {
    format!(
        "the trim stops before offset {hold}: {name:?} holds the log from there on, for data that \
         its service still needs. See docs/operations/retention.md#holds"
    )
}

/// What to say besides the new start.
fn remarks(before: Before, managed: &Managed, dry_run: bool) -> Vec<String> {
    let rounded = match before {
        Before::At(wanted) if managed.start < wanted.get() => Some(format!(
            "only whole segments are removed: {wanted} is rounded down to {}",
            managed.start
        )),
        Before::At(wanted) if managed.start > wanted.get() => {
            Some(format!("nothing to trim: the log starts at {}", managed.start))
        }
        _ => None,
    };
    let dry = dry_run.then(|| format!("dry run: the log would start at {}", managed.start));
    dry.into_iter().chain(rounded).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn where_to_trim_is_an_offset_or_the_end() {
        assert_eq!("300".parse(), Ok(Before::At(Offset::new(300))));
        assert_eq!("end".parse(), Ok(Before::End));
        assert!("start".parse::<Before>().is_err() && "-1".parse::<Before>().is_err());
    }

    /// Found in tests: a job whose clock was 40 days ahead removed entries of just now.
    #[test]
    fn nothing_is_old_while_clocks_differ() {
        let at = |seconds| UNIX_EPOCH + Duration::from_secs(seconds);
        let members = |clock_ms| Managed { clock_ms, ..Managed::default() };
        let time = |clock: u64, own| common_time(&members(Some(clock * 1000)), at(own)).ok();
        assert_eq!([time(900, 930), time(930, 900)], [Some(at(900)); 2], "the earlier one");
        assert_eq!([time(900, 3_456_900), time(3_456_900, 900)], [None; 2]);
        assert!(common_time(&members(None), at(900)).is_err());
    }

    #[test]
    fn rounding_is_said_where_an_offset_was_given() {
        let managed = |start| Managed { start, ..Managed::default() };
        let at = |offset| Before::At(Offset::new(offset));
        assert!(remarks(at(300), &managed(300), false).is_empty());
        assert!(remarks(Before::End, &managed(256), false).is_empty());
        assert_eq!(
            remarks(at(300), &managed(256), false),
            ["only whole segments are removed: 300 is rounded down to 256"]
        );
        assert_eq!(
            remarks(at(3), &managed(256), false),
            ["nothing to trim: the log starts at 256"]
        );
        assert_eq!(remarks(at(300), &managed(300), true), ["dry run: the log would start at 300"]);
    }
}
