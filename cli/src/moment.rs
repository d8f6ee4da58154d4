//! Moments in time, as people write them.

use std::time::SystemTime;

use chrono::{DateTime, Local, NaiveDate, NaiveDateTime, NaiveTime};
use loglog::units::parse_duration;

/// Parses `10 min ago`, `2026-12-01`, or `2026-12-01 09:00`, in local time unless it ends with an
/// offset as in RFC 3339.
pub(crate) fn parse(text: &str) -> Result<SystemTime, String> {
    let wrong = || format!("'{text}' is no time: write '10 min ago' or '2026-12-01 09:00'");
    if let Some(before) = text.strip_suffix("ago") {
        let before = parse_duration(before.trim())?;
        return SystemTime::now().checked_sub(before).ok_or_else(wrong);
    }
    if let Ok(time) = DateTime::parse_from_rfc3339(text) {
        return Ok(time.into());
    }
    let minutes = ["%Y-%m-%d %H:%M", "%Y-%m-%d %H:%M:%S", "%Y-%m-%dT%H:%M:%S"];
    let time = minutes.iter().find_map(|format| NaiveDateTime::parse_from_str(text, format).ok());
    let midnight = || Some(text.parse::<NaiveDate>().ok()?.and_time(NaiveTime::MIN));
    // An hour that clocks skipped or repeated has no single time.
    let local = time.or_else(midnight).and_then(|time| time.and_local_timezone(Local).earliest());
    local.map(SystemTime::from).ok_or_else(wrong)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn people_write_times_in_many_ways() {
        let noon = parse("2026-12-01T12:00:00Z").unwrap();
        assert_eq!(parse("2026-12-01T14:00:00+02:00").unwrap(), noon);
        let hour = parse("2026-12-01 13:00").unwrap();
        assert_eq!(hour, parse("2026-12-01 13:00:00").unwrap());
        assert_eq!(hour, parse("2026-12-01").unwrap() + Duration::from_secs(13 * 3600));
        let ago = SystemTime::now().duration_since(parse("2 h ago").unwrap()).unwrap();
        assert!((7190..7260).contains(&ago.as_secs()), "{ago:?}");
        for wrong in ["", "yesterday", "12", "2026-13-01", "x ago", "2026-12-01 25:00"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
