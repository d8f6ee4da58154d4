//! Moments in time, as people write them.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use chrono::{
    DateTime, Days, Local, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, TimeZone, Utc,
};
use loglog::units::parse_duration;

/// For the help of commands that take a time.
pub(crate) const HELP: &str = "\
A time is '2 hours ago', yesterday, 'today 09:00', 2026-12-01, '2026-12-01 09:00', or @ and \
seconds since 1970. It is in this machine's time zone (TZ), unless it ends with Z, UTC or an \
offset such as +02:00. Times are printed in UTC.";

/// Parses what [`HELP`] describes. A duration counts back from now, also without `ago`.
pub(crate) fn parse(text: &str) -> Result<SystemTime, String> {
    parse_at(text, &Local::now())
}

fn parse_at<Zone: TimeZone>(text: &str, now: &DateTime<Zone>) -> Result<SystemTime, String> {
    let text = text.trim();
    let wrong = || format!("'{text}' is no time. {HELP}");
    let back = |span| SystemTime::from(now.clone()).checked_sub(span).ok_or_else(wrong);
    if let Some(span) = text.strip_suffix("ago") {
        let one = span.strip_prefix("a ").or(span.strip_prefix("an "));
        return back(parse_duration(&one.map_or(span.to_owned(), |unit| format!("1 {unit}")))?);
    }
    if let Ok(span) = parse_duration(text.strip_prefix('-').unwrap_or(text)) {
        return back(span);
    }
    if let Some(seconds) = text.strip_prefix('@') {
        let since = seconds.parse().ok().map(Duration::from_secs);
        return since.and_then(|since| UNIX_EPOCH.checked_add(since)).ok_or_else(wrong);
    }
    let words = text.to_uppercase();
    if words == "NOW" {
        return back(Duration::ZERO);
    }
    let utc = words.strip_suffix('Z').or(words.strip_suffix("UTC"));
    let time = match utc {
        Some(words) => in_zone(words.trim_end(), &now.with_timezone(&Utc)),
        None => with_offset(&words).or_else(|| in_zone(&words, now)),
    };
    time.ok_or_else(wrong)
}

fn with_offset(words: &str) -> Option<SystemTime> {
    let words = words.replacen('T', " ", 1);
    let formats = ["%Y-%m-%d %H:%M %#z", "%Y-%m-%d %H:%M:%S%.f %#z"];
    formats.iter().find_map(|format| DateTime::parse_from_str(&words, format).ok()).map(Into::into)
}

/// A day, a time of day or both, in the time zone of `now`.
fn in_zone<Zone: TimeZone>(words: &str, now: &DateTime<Zone>) -> Option<SystemTime> {
    let today = now.date_naive();
    let named =
        [("YESTERDAY", today - Days::new(1)), ("TODAY", today), ("TOMORROW", today + Days::new(1))];
    let (day, rest) = named
        .into_iter()
        .find_map(|(name, day)| Some((day, words.strip_prefix(name)?)))
        .or_else(|| NaiveDate::parse_and_remainder(words, "%Y-%m-%d").ok())
        .or_else(|| words.contains(':').then_some((today, words)))?;
    let time = match rest.strip_prefix('T').unwrap_or(rest).trim() {
        "" => NaiveTime::MIN,
        time => time.parse().ok()?,
    };
    // An hour that clocks repeated counts the first time, and one that they skipped as the next.
    let local = |time| now.timezone().from_local_datetime(&time).earliest();
    let time = NaiveDateTime::new(day, time);
    local(time).or_else(|| local(time.checked_add_signed(TimeDelta::hours(1))?)).map(Into::into)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_write_times_in_many_ways() {
        let at = |text| DateTime::parse_from_rfc3339(text).unwrap();
        let now = at("2026-12-10T01:30:00+02:00");
        for (text, expected) in [
            ("now", "2026-12-09T23:30:00Z"),
            ("2 h ago", "2026-12-09T21:30:00Z"),
            ("2 hours ago", "2026-12-09T21:30:00Z"),
            ("an hour ago", "2026-12-09T22:30:00Z"),
            ("1 week ago", "2026-12-02T23:30:00Z"),
            ("24 hours", "2026-12-08T23:30:00Z"),
            ("-1h30m", "2026-12-09T22:00:00Z"),
            ("yesterday", "2026-12-08T22:00:00Z"),
            ("Yesterday 09:00", "2026-12-09T07:00:00Z"),
            ("today UTC", "2026-12-09T00:00:00Z"),
            ("01:00", "2026-12-09T23:00:00Z"),
            ("2026-12-01", "2026-11-30T22:00:00Z"),
            ("2026-12-01 09:00", "2026-12-01T07:00:00Z"),
            ("2026-12-01T09:00", "2026-12-01T07:00:00Z"),
            ("2026-12-01 09:00:05\r", "2026-12-01T07:00:05Z"),
            ("2026-12-01T09:00Z", "2026-12-01T09:00:00Z"),
            ("2026-12-01t09:00:00.250z", "2026-12-01T09:00:00.25Z"),
            ("2026-12-01T09:00:00-05:00", "2026-12-01T14:00:00Z"),
            ("2026-12-01 09:00 +0100", "2026-12-01T08:00:00Z"),
            ("@1000000000", "2001-09-09T01:46:40Z"),
        ] {
            assert_eq!(parse_at(text, &now), Ok(at(expected).into()), "{text}");
        }
        for wrong in ["", "Z", "12", "2026-13-01", "x ago", "2026-12-01 25:00", "01/02/2026"] {
            assert!(parse_at(wrong, &now).is_err(), "{wrong}");
        }
    }
}
