//! Moments in time, as people write them.

use std::path::Path;
use std::sync::Once;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::tell;
use chrono::{
    DateTime, Days, FixedOffset, Local, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, TimeZone,
    Utc,
};
use loglog::units::parse_duration;

/// For the help of commands that take a time.
pub const HELP: &str = "\
A time is '2 hours ago', yesterday, 'today 09:00', 2026-12-01, '2026-12-01 09:00', or @ and \
seconds since 1970. It is in this machine's time zone (TZ), unless it ends with Z, UTC or an \
offset such as +02:00. Times are printed in UTC.";

/// As seconds since 1970 this is the year 5138, and as milliseconds 1973.
const LIKELY_MILLISECONDS: u64 = 100_000_000_000;

/// Where chrono looks for the zone that `TZ` names.
const ZONE_FOLDERS: [&str; 4] =
    ["/usr/share/zoneinfo", "/share/zoneinfo", "/etc/zoneinfo", "/usr/share/lib/zoneinfo"];

/// Parses what [`HELP`] describes. A duration counts back from now, also without `ago`.
///
/// Warns on standard error if the result is probably not what was meant.
pub fn parse(text: &str) -> Result<SystemTime, String> {
    static ZONE_WARNING: Once = Once::new();
    let (text, now) = (text.trim(), Local::now());
    let time = parse_at(text, &now)?;
    if let Ok(zone) = std::env::var("TZ")
        && depends_on_zone(text)
        && !is_known_zone(&zone)
    {
        ZONE_WARNING.call_once(|| {
            tell!(
                "loglog: this machine knows no time zone TZ={zone:?}, so '{text}' is taken as {}: \
                 use a name from tzdata such as Europe/Berlin, or an offset such as +02:00 after \
                 the date and time",
                in_utc(time)
            );
        });
    }
    if time > SystemTime::from(now) {
        let is_milliseconds = text.starts_with('@') && unix_seconds(time) >= LIKELY_MILLISECONDS;
        let hint = if is_milliseconds { ": @ takes seconds, not milliseconds" } else { "" };
        tell!("loglog: '{text}' is {}, which lies in the future{hint}", in_utc(time));
    }
    Ok(time)
}

/// For messages. It takes every result of [`parse`], also one that no calendar reaches.
pub fn in_utc(time: SystemTime) -> String {
    let seconds = unix_seconds(time);
    match i64::try_from(seconds).ok().and_then(|it| DateTime::from_timestamp(it, 0)) {
        _ if time < UNIX_EPOCH => "a time before 1970".to_owned(),
        Some(time) => time.to_string(),
        None => format!("{seconds} seconds after 1970"),
    }
}

fn unix_seconds(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

fn depends_on_zone(text: &str) -> bool {
    let (now, other) = (Utc::now(), FixedOffset::east_opt(3600).expect("less than a day"));
    parse_at(text, &now) != parse_at(text, &now.with_timezone(&other))
}

/// chrono does not tell when it falls back to the system's zone. Of a POSIX rule such as
/// `CET-1CEST,M3.5.0,M10.5.0/3`, only the beginning is checked.
fn is_known_zone(zone: &str) -> bool {
    let after_name = zone.trim_start_matches(|it: char| it.is_ascii_alphabetic());
    let has_offset = after_name.starts_with(|it| matches!(it, '+' | '-' | '0'..='9'));
    let is_rule = zone.starts_with('<') || (zone.len() - after_name.len() >= 3 && has_offset);
    let file = zone.strip_prefix(':').unwrap_or(zone);
    is_rule
        || matches!(file, "" | "UTC" | "Etc/UTC" | "localtime")
        || ZONE_FOLDERS.iter().any(|folder| Path::new(folder).join(file).is_file())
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
        let since = decimal_seconds(seconds);
        return since.and_then(|since| UNIX_EPOCH.checked_add(since)).ok_or_else(wrong);
    }
    if let Ok(time) = DateTime::parse_from_rfc2822(text) {
        return Ok(time.into());
    }
    // `date -Ins` writes a decimal comma.
    let words = text.to_uppercase().replace(',', ".");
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

/// Exact to the nanosecond, which a float is not.
fn decimal_seconds(text: &str) -> Option<Duration> {
    let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, ""));
    let since = Duration::new(whole.parse().ok()?, format!("{fraction:0<9.9}").parse().ok()?);
    fraction.bytes().all(|it| it.is_ascii_digit()).then_some(since)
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
            ("@1000000000.5", "2001-09-09T01:46:40.5Z"),
            ("@1000000000.0123456789", "2001-09-09T01:46:40.012345678Z"),
            ("Tue, 01 Dec 2026 09:00:05 +0100", "2026-12-01T08:00:05Z"),
            ("2026-12-01T09:00:05,123456789+01:00", "2026-12-01T08:00:05.123456789Z"),
        ] {
            assert_eq!(parse_at(text, &now), Ok(at(expected).into()), "{text}");
        }
        for wrong in
            ["", "Z", "12", "2026-13-01", "x ago", "2026-12-01 25:00", "01/02/2026", "@1.+5"]
        {
            assert!(parse_at(wrong, &now).is_err(), "{wrong}");
        }
    }
}
