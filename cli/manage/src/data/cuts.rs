//! How `loglog topics cut` and `loglog groups reset --cut` name a cut, and what they say of it.

use std::time::UNIX_EPOCH;

use loglog_cli_common::moment;
use loglog_cli_common::tell;
use serde_json::Value;

use super::{fields, time_cell};

/// An offset of the log or a time, as the gateway takes it.
pub(super) fn moment(text: &str) -> Result<String, String> {
    if text.parse::<u64>().is_ok() {
        return Ok(text.to_owned());
    }
    let time = moment::parse(text).map_err(|why| format!("not an offset of the log, and {why}"))?;
    Ok(format!("@{}", time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis()))
}

/// Tells on standard error how the `cut` differs from what was asked for.
pub(super) fn warn(cut: &Value) {
    let (asked, offset) = (&cut["asked"], &cut["offset"]);
    if let Some(why) = cut["doubt"].as_str() {
        tell!(
            "loglog: a committed transaction may lie on both sides of the cut at offset {offset}: {why}"
        );
    } else if asked != offset {
        tell!(
            "loglog: transactions were open at offset {asked}, so the cut lies at offset {offset}"
        );
    }
}

pub(super) fn describe(cut: &Value) -> String {
    let positions = fields(&cut["positions"], &["topic", "partition", "offset", "start"]);
    format!(
        "the cut at offset {} of the log, after {}\n\n{positions}",
        cut["offset"],
        time_cell(&cut["unix_ms"])
    )
}
