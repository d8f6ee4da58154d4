//! What was observed of a program, in a form in which two builds can be compared.
//!
//! `integration-tests/releases/tools/sessions.py` lists the kinds of facts.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::Release;
use super::excuses::is_excused;

/// Each fact has all the values with which it was observed.
#[derive(Debug, Default)]
pub(super) struct Facts(BTreeMap<String, BTreeSet<String>>);

impl Facts {
    pub(super) fn recorded(record: &Value) -> Self {
        let mut facts = Self::default();
        for (name, values) in super::pairs(record) {
            let is_text = ["stdout", "body"].contains(&name);
            values.split(|it| it == '|' && !is_text).for_each(|value| facts.add(name, value));
        }
        facts
    }

    pub(super) fn add(&mut self, name: impl Into<String>, value: impl Into<String>) {
        self.0.entry(name.into()).or_default().insert(value.into());
    }

    /// The paths and types in a text with any number of JSON values.
    pub(super) fn add_json(&mut self, text: &str) {
        for value in serde_json::Deserializer::from_str(text).into_iter().map_while(Result::ok) {
            self.add_shape("", &value);
        }
    }

    fn add_shape(&mut self, path: &str, value: &Value) {
        let kind = match value {
            Value::Null => "null",
            Value::Bool(_) => "boolean",
            Value::Number(number) if number.is_f64() => "float",
            Value::Number(_) => "integer",
            Value::String(_) => "string",
            Value::Array(all) => {
                all.iter().for_each(|inner| self.add_shape(&format!("{path}[]"), inner));
                "array"
            }
            Value::Object(all) => {
                all.iter().for_each(|(key, inner)| self.add_shape(&format!("{path}.{key}"), inner));
                "object"
            }
        };
        self.add(format!("json {}", if path.is_empty() { "." } else { path }), kind);
    }

    /// The types and labels in a text of OpenMetrics.
    pub(super) fn add_metrics(&mut self, text: &str) {
        for line in text.lines() {
            if let Some((name, kind)) =
                line.strip_prefix("# TYPE ").and_then(|it| it.split_once(' '))
            {
                self.add(format!("metric {name}"), kind);
            } else if !line.starts_with('#') {
                let before_values =
                    line.split('"').step_by(2).filter_map(|it| it.strip_suffix('='));
                let mut labels: Vec<_> =
                    before_values.filter_map(|it| it.rsplit(['{', ',']).next()).collect();
                labels.sort_unstable();
                let name = line.split(['{', ' ']).next().unwrap();
                self.add(format!("sample {name}"), labels.join(","));
            }
        }
    }

    /// One line for each of these facts of a release that does not hold today, and has no excuse.
    pub(super) fn lost(&self, today: &Self, release: &Release, within: &str) -> Vec<String> {
        let describe = |(name, then): (&String, &BTreeSet<String>)| match today.0.get(name) {
            _ if is_excused(release, within, name) => None,
            Some(now) if holds(name, then, now) => None,
            Some(now) => Some(format!("{within}: {name} was {then:?}, and is {now:?}")),
            None => Some(format!("{within}: {name} is gone")),
        };
        self.0.iter().filter_map(describe).collect()
    }
}

fn holds(name: &str, then: &BTreeSet<String>, now: &BTreeSet<String>) -> bool {
    if name.starts_with("json ") {
        // A field that was only seen as null may have any type. Any other must still be seen with
        // a value, and with none that its readers do not know.
        let is_value = |kind: &&String| *kind != "null";
        let is_known =
            |kind: &String| then.contains(kind) || (kind == "integer" && then.contains("float"));
        !then.iter().any(|kind| is_value(&kind))
            || (now.iter().any(|kind| is_value(&kind)) && now.iter().filter(is_value).all(is_known))
    } else {
        then == now || (name.starts_with("header ") && then.contains("present"))
    }
}

#[track_caller]
pub(super) fn assert_none_lost(lost: &[String]) {
    assert!(lost.is_empty(), "this build breaks users of the release:\n{}", lost.join("\n"));
}
