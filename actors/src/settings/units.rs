//! Parses and prints sizes (`64 MiB`) and durations (`250 ms`) without loss. A plain number is
//! refused, with a suggestion.
//!
//! The words for units of time are those of `humantime`. Its arithmetic is not used: it rounds
//! fractions, and its years and months are shorter than some in the calendar.

use std::time::Duration;

/// Units of bytes. The preferred one for printing comes first.
const BYTES: &[(&str, u64)] = &[
    ("TiB", 1 << 40),
    ("GiB", 1 << 30),
    ("MiB", 1 << 20),
    ("KiB", 1 << 10),
    ("B", 1),
    ("TB", 1_000_000_000_000),
    ("GB", 1_000_000_000),
    ("MB", 1_000_000),
    ("kB", 1_000),
];

/// In microseconds, as all units of time.
pub(super) const DAY: u64 = 86_400_000_000;
/// The longest year and month, so that what must be kept for such a time is kept no shorter.
const YEAR: u64 = 366 * DAY;
const MONTH: u64 = 31 * DAY;

/// The units in which durations are printed. The preferred one comes first.
const TIMES: &[(&str, u64)] = &[
    ("years", YEAR),
    ("d", DAY),
    ("h", 3_600_000_000),
    ("min", 60_000_000),
    ("s", 1_000_000),
    ("ms", 1_000),
    ("us", 1),
];

const TOO_LARGE: &str = "too large";

#[derive(Clone, Copy)]
enum Quantity {
    Bytes,
    Duration,
}

impl Quantity {
    /// What to write.
    const fn expected(self) -> &'static str {
        match self {
            Self::Bytes => {
                "expected a number of bytes with its unit (B, KiB, MiB, GiB, TiB, kB, MB, GB, \
                 TB), such as \"64 MiB\""
            }
            Self::Duration => {
                "expected a duration with its unit (us, ms, s, min, h, d, years), such as \
                 \"250 ms\""
            }
        }
    }

    const fn smallest(self) -> &'static str {
        match self {
            Self::Bytes => "bytes",
            Self::Duration => "microseconds",
        }
    }

    const fn units(self) -> &'static [(&'static str, u64)] {
        match self {
            Self::Bytes => BYTES,
            Self::Duration => TIMES,
        }
    }

    /// What a plain number `count` may have meant.
    fn suggestion(self, count: u64) -> String {
        match self {
            Self::Bytes => {
                let (plain, neat) = (format!("{count} B"), format_bytes(count));
                if plain == neat {
                    format!("\"{plain}\"")
                } else {
                    format!("\"{plain}\" or \"{neat}\"")
                }
            }
            Self::Duration => format!("\"{count} s\" or \"{count} ms\""),
        }
    }

    /// The number of bytes or microseconds, or what is wrong and what to write.
    fn parse(self, text: &str) -> Result<u64, String> {
        let text = text.trim();
        let split = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
        let (number, unit) = (&text[..split], text[split..].trim());
        let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
        if whole.is_empty() || fraction.is_empty() || fraction.contains('.') {
            return Err(format!("no number: {}", self.expected()));
        }
        if unit.is_empty() {
            let count = whole.parse().map_err(|_| TOO_LARGE)?;
            return Err(format!("a unit is missing: write {}", self.suggestion(count)));
        }
        let factor = self.factor(unit).ok_or_else(|| self.unknown(unit))?;
        let not_whole = || format!("not a whole number of {}", self.smallest());
        // No unit can use more than nine decimals, and with these the product fits into 128 bits.
        let fraction = fraction.trim_end_matches('0');
        if fraction.len() > 9 {
            return Err(not_whole());
        }
        let mut scale = 1_u128;
        let mut digits = u128::from(whole.parse::<u64>().map_err(|_| TOO_LARGE)?);
        for digit in fraction.bytes() {
            scale *= 10;
            digits = digits * 10 + u128::from(digit - b'0');
        }
        let product = digits * u128::from(factor);
        if product % scale != 0 {
            return Err(not_whole());
        }
        u64::try_from(product / scale).map_err(|_| TOO_LARGE.to_owned())
    }

    fn factor(self, unit: &str) -> Option<u64> {
        match self {
            Self::Bytes => BYTES.iter().find(|(name, _)| *name == unit).map(|(_, factor)| *factor),
            // A month to some programs, and a minute to others.
            Self::Duration if unit == "M" => None,
            Self::Duration if !unit.chars().all(char::is_alphabetic) => None,
            Self::Duration => {
                let one = humantime::parse_duration(&format!("1{}", unit.to_lowercase())).ok()?;
                match u64::try_from(one.as_micros()).ok()? {
                    0 => None,
                    micros if micros > MONTH => Some(YEAR),
                    micros if micros > 7 * DAY => Some(MONTH),
                    micros => Some(micros),
                }
            }
        }
    }

    fn unknown(self, unit: &str) -> String {
        match self.units().iter().find(|(name, _)| name.eq_ignore_ascii_case(unit)) {
            Some((name, _)) => format!("unknown unit '{unit}': did you mean '{name}'?"),
            None => format!("unknown unit '{unit}': {}", self.expected()),
        }
    }
}

/// Parses a size with its unit: `64 MiB`, `1.5 GiB`, `10kB`.
///
/// # Errors
/// Says what is wrong, and what to write.
pub fn parse_bytes(text: &str) -> Result<u64, String> {
    Quantity::Bytes.parse(text)
}

/// As [`parse_bytes`], but a plain number counts as bytes, as on a command line.
///
/// # Errors
/// Says what is wrong, and what to write.
pub fn parse_bytes_or_plain(text: &str) -> Result<u64, String> {
    text.trim().parse().or_else(|_| parse_bytes(text))
}

/// Parses a duration with its units: `250 ms`, `1.5 min`, `24 hours`, `1h30m`. A month has 31 days,
/// and a year 366.
///
/// # Errors
/// Says what is wrong, and what to write.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let (mut rest, mut sum) = (text.trim(), 0_u64);
    loop {
        let unit = rest.find(char::is_alphabetic).unwrap_or(rest.len());
        let next = rest[unit..].find(|c: char| c.is_ascii_digit());
        let (term, behind) = rest.split_at(next.map_or(rest.len(), |next| unit + next));
        sum = sum.checked_add(Quantity::Duration.parse(term)?).ok_or(TOO_LARGE)?;
        if behind.is_empty() {
            return Ok(Duration::from_micros(sum));
        }
        rest = behind;
    }
}

/// As [`parse_duration`], for an age beyond which entries are removed. Where a unit is missing or
/// ambiguous, it neither guesses nor advises one that is too short.
///
/// # Errors
/// Says what is wrong, and what to write.
pub fn parse_age(text: &str) -> Result<Duration, String> {
    let text = text.trim();
    let is_number = |text: &str| text.trim().parse::<f64>().is_ok_and(f64::is_finite);
    match text.strip_suffix(['m', 'M']).map(str::trim) {
        Some(number) if is_number(number) => {
            Err(format!("'m' has two meanings: write \"{number} months\" or \"{number} min\""))
        }
        _ if is_number(text) => Err(format!("a unit is missing: for days, write \"{text} d\"")),
        _ if has_doubtful_m(text) => Err("'m' has two meanings: write months or min".to_owned()),
        _ => parse_duration(text),
    }
}

/// Whether a unit is `m`, and does not follow hours: `1y6m` is not meant to end in minutes.
fn has_doubtful_m(text: &str) -> bool {
    let units = text.split(|c: char| !c.is_alphabetic()).filter(|unit| !unit.is_empty());
    let before = std::iter::once("").chain(units.clone());
    units.zip(before).any(|(unit, before)| unit == "m" && !before.starts_with(['h', 'H']))
}

/// The shortest exact text, which [`parse_bytes`] can read.
#[must_use]
pub fn format_bytes(count: u64) -> String {
    format_exact(count, &BYTES[..5])
}

/// The shortest exact text, which [`parse_duration`] can read. It has whole microseconds, like
/// every parsed duration.
#[must_use]
pub fn format_duration(duration: Duration) -> String {
    let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
    if micros == 0 { "0 s".to_owned() } else { format_exact(micros, TIMES) }
}

/// A rough size for people: three digits and a unit.
#[must_use]
#[expect(clippy::cast_precision_loss, reason = "three digits are printed")]
pub fn about_bytes(count: u64) -> String {
    for (name, factor) in &BYTES[..4] {
        if count >= *factor {
            return format!("{} {name}", three_digits(count as f64 / *factor as f64));
        }
    }
    format!("{count} B")
}

fn three_digits(number: f64) -> String {
    match number {
        n if n < 9.995 => format!("{n:.2}"),
        n if n < 99.95 => format!("{n:.1}"),
        n => format!("{n:.0}"),
    }
}

fn format_exact(count: u64, units: &[(&str, u64)]) -> String {
    if count > 0 {
        for (name, factor) in units {
            if count.is_multiple_of(*factor) {
                return format!("{} {name}", count / factor);
            }
        }
    }
    format!("{count} B")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_exact() {
        for (text, bytes) in [
            ("0 B", 0),
            ("64 MiB", 64 << 20),
            ("64MiB", 64 << 20),
            (" 1.5 GiB ", 3 << 29),
            ("10 kB", 10_000),
            ("2 MB", 2_000_000),
            ("1.25 kB", 1250),
            ("3 GB", 3_000_000_000),
            ("18446744073709551615 B", u64::MAX),
        ] {
            assert_eq!(parse_bytes(text), Ok(bytes), "{text}");
        }
    }

    #[test]
    fn durations_are_exact() {
        for (text, micros) in [
            ("5 s", 5_000_000),
            ("250 ms", 250_000),
            ("1 us", 1),
            ("1 µs", 1),
            ("1.5 min", 90_000_000),
            ("2h", 7_200_000_000),
            ("24 hours", DAY),
            ("1h30m", 5_400_000_000),
            ("1 Hour 30 minutes", 5_400_000_000),
            ("2 weeks", 14 * DAY),
            ("6 months", 186 * DAY),
            ("1 year", 366 * DAY),
            ("7y", 7 * 366 * DAY),
        ] {
            assert_eq!(parse_duration(text), Ok(Duration::from_micros(micros)), "{text}");
        }
    }

    #[test]
    fn what_is_printed_is_read_back() {
        for bytes in [0, 1, 1000, 1024, 1025, 64 << 20, 3 << 29, 5 << 40, u64::MAX] {
            assert_eq!(parse_bytes(&format_bytes(bytes)), Ok(bytes));
        }
        for micros in [0, 1, 1000, 1500, 60_000_000, 90_000_000, 3_600_000_000] {
            let duration = Duration::from_micros(micros);
            assert_eq!(parse_duration(&format_duration(duration)), Ok(duration));
        }
        assert_eq!(format_bytes(3 << 29), "1536 MiB");
        assert_eq!(format_duration(Duration::from_millis(90_000)), "90 s");
    }

    #[test]
    fn a_plain_number_is_told_what_to_write() {
        let message = |text| parse_bytes(text).unwrap_err();
        assert_eq!(message("67108864"), "a unit is missing: write \"67108864 B\" or \"64 MiB\"");
        assert_eq!(message("5"), "a unit is missing: write \"5 B\"");
        let message = |text| parse_duration(text).unwrap_err();
        assert_eq!(message("5"), "a unit is missing: write \"5 s\" or \"5 ms\"");
        assert_eq!(parse_bytes_or_plain("5"), Ok(5));
        assert_eq!(parse_bytes_or_plain("5 kB"), Ok(5000));
    }

    #[test]
    fn a_bad_unit_is_named() {
        assert_eq!(parse_bytes("64 mib").unwrap_err(), "unknown unit 'mib': did you mean 'MiB'?");
        assert!(parse_bytes("64 s").unwrap_err().contains("such as \"64 MiB\""));
        assert!(parse_duration("5 parsecs").unwrap_err().contains("us, ms, s, min, h"));
    }

    #[test]
    fn what_is_not_a_number_is_refused() {
        for text in ["", "MiB", "-5 MiB", ". MiB", "1. MiB", "1.2.3 MiB", "+1 B", "1e3 B", "0x10 B"]
        {
            assert!(parse_bytes(text).is_err(), "{text}");
        }
        assert_eq!(parse_bytes("1.5 B").unwrap_err(), "not a whole number of bytes");
        assert_eq!(parse_duration("0.1 us").unwrap_err(), "not a whole number of microseconds");
        assert_eq!(parse_bytes("99999999999 GiB").unwrap_err(), TOO_LARGE);
        assert_eq!(parse_bytes("99999999999999999999 B").unwrap_err(), TOO_LARGE);
    }

    #[test]
    fn people_see_three_digits() {
        for (bytes, text) in [
            (0, "0 B"),
            (1023, "1023 B"),
            (1536, "1.50 KiB"),
            (10 << 20, "10.0 MiB"),
            (999 << 30, "999 GiB"),
        ] {
            assert_eq!(about_bytes(bytes), text);
        }
    }

    #[test]
    fn what_may_mean_two_durations_is_refused() {
        for text in ["1 30m", "1h30", "5M", "1,5 h", "h", "1 ns"] {
            assert!(parse_duration(text).is_err(), "{text}");
        }
        assert!(parse_age("6m").unwrap_err().contains("\"6 months\" or \"6 min\""));
        assert!(parse_age("90").unwrap_err().ends_with("write \"90 d\""));
        for text in ["1y6m", "2 years 6m", "6m 10d"] {
            assert!(parse_age(text).unwrap_err().contains("two meanings"), "{text}");
        }
        assert_eq!(parse_age("1h30m"), Ok(Duration::from_secs(5400)));
    }
}
