//! The result of a bench, for people, as JSON and as CSV. JSON and CSV have the same fields.

use loglog_bench_kit::quantiles::{self, Latencies};
use loglog_cli_common::exit::Outcome;
use loglog_cli_common::output::Output;
use loglog_cli_common::table::facts;
use serde::ser::{Serialize, SerializeMap, Serializer};

#[derive(clap::Args, Clone, Copy, Debug)]
pub(crate) struct Form {
    /// Print the result as JSON
    #[arg(long)]
    json: bool,

    /// Print the result as CSV: a line of names, and a line of figures
    #[arg(long, conflicts_with = "json")]
    csv: bool,
}

#[derive(Clone, Debug, PartialEq)]
enum Figure {
    Count(u64),
    Number(f64),
    Text(String),
    None,
}

/// Named figures, and the same in words.
#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    figures: Vec<(String, Figure)>,
    rows: Vec<(String, String)>,
}

impl Report {
    /// Adds the quantiles under names that begin with `prefix`.
    pub(crate) fn latencies(&mut self, prefix: &str, latencies: &Latencies) {
        for (name, value) in [
            ("p50_us", latencies.at(0.5)),
            ("p99_us", latencies.at(0.99)),
            ("p999_us", latencies.at(0.999)),
            ("max_us", latencies.max()),
        ] {
            self.number(&format!("{prefix}{name}"), value);
        }
    }

    /// A whole number.
    pub(crate) fn count(&mut self, name: &str, value: u64) {
        self.figures.push((name.to_owned(), Figure::Count(value)));
    }

    /// A number with three decimals.
    pub(crate) fn number(&mut self, name: &str, value: f64) {
        let figure = if value.is_finite() {
            Figure::Number((value * 1e3).round() / 1e3)
        } else {
            Figure::None
        };
        self.figures.push((name.to_owned(), figure));
    }

    /// A number that may be unknown.
    pub(crate) fn maybe(&mut self, name: &str, value: Option<f64>) {
        self.number(name, value.unwrap_or(f64::NAN));
    }

    pub(crate) fn text(&mut self, name: &str, value: &str) {
        self.figures.push((name.to_owned(), Figure::Text(value.to_owned())));
    }

    /// A line for people.
    pub(crate) fn row(&mut self, name: &str, words: String) {
        self.rows.push((name.to_owned(), words));
    }

    fn csv(&self) -> [String; 2] {
        let names: Vec<&str> = self.figures.iter().map(|(name, _)| name.as_str()).collect();
        let values: Vec<String> = self.figures.iter().map(|(_, figure)| figure.csv()).collect();
        [names.join(","), values.join(",")]
    }

    /// All lines for people.
    pub(crate) fn for_people(&self) -> String {
        let rows: Vec<(&str, String)> =
            self.rows.iter().map(|(name, words)| (name.as_str(), words.clone())).collect();
        facts(&rows)
    }
}

impl Figure {
    fn csv(&self) -> String {
        match self {
            Self::Count(value) => value.to_string(),
            Self::Number(value) => value.to_string(),
            Self::Text(text) if text.contains([',', '"', '\n']) => {
                format!("\"{}\"", text.replace('"', "\"\""))
            }
            Self::Text(text) => text.clone(),
            Self::None => String::new(),
        }
    }
}

impl Serialize for Report {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.figures.len()))?;
        for (name, figure) in &self.figures {
            match figure {
                Figure::Count(value) => map.serialize_entry(name, value)?,
                Figure::Number(value) => map.serialize_entry(name, value)?,
                Figure::Text(value) => map.serialize_entry(name, value)?,
                Figure::None => map.serialize_entry(name, &())?,
            }
        }
        map.end()
    }
}

impl Form {
    pub(crate) fn print(self, report: &Report) -> Outcome {
        let mut output = Output::new();
        if self.json {
            output.json(report)?;
        } else if self.csv {
            report.csv().iter().try_for_each(|line| output.line(line))?;
        } else {
            output.bytes(report.for_people().as_bytes())?;
        }
        output.flush()
    }

    /// Prints several reports: as a JSON list, or one CSV line each.
    pub(crate) fn print_all(self, reports: &[Report]) -> Outcome {
        let mut output = Output::new();
        if self.json {
            output.json(&reports)?;
        } else if self.csv {
            if let Some(first) = reports.first() {
                output.line(&first.csv()[0])?;
            }
            reports.iter().try_for_each(|report| output.line(&report.csv()[1]))?;
        } else {
            let words: Vec<String> = reports.iter().map(Report::for_people).collect();
            output.bytes(words.join("\n").as_bytes())?;
        }
        output.flush()
    }
}

/// Rounds a figure that is never negative.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "figures are positive and fit"
)]
pub(crate) fn rounded(value: f64) -> u64 {
    value.round() as u64
}

/// The median of the rounds' figures, or 0 if there was no round.
pub(crate) fn median(rounds: impl Iterator<Item = f64>) -> f64 {
    quantiles::median(rounds).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn json_and_csv_have_the_same_fields() {
        let mut report = Report::default();
        report.count("entries", 7);
        report.number("p50_us", 1.23456);
        report.maybe("disk", None);
        report.text("payload", "100:8,\"x\"");
        let json = serde_json::to_string(&report).unwrap();
        assert_eq!(json, r#"{"entries":7,"p50_us":1.235,"disk":null,"payload":"100:8,\"x\""}"#);
        let [names, values] = report.csv();
        assert_eq!(names, "entries,p50_us,disk,payload");
        assert_eq!(values, "7,1.235,,\"100:8,\"\"x\"\"\"");
        let fields: Value = serde_json::from_str(&json).unwrap();
        let mut named: Vec<&str> = names.split(',').collect();
        named.sort_unstable();
        assert_eq!(fields.as_object().unwrap().keys().collect::<Vec<_>>(), named);
    }

    #[test]
    fn what_is_no_number_is_none() {
        let mut report = Report::default();
        report.number("ratio", 1.0 / 0.0);
        assert_eq!(serde_json::to_string(&report).unwrap(), r#"{"ratio":null}"#);
    }
}
