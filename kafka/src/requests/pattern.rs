//! Regular expressions that clients send. As in Kafka, one must match a whole name.

use regex_lite::{Regex, RegexBuilder};

use crate::error::{Code, Refusal, Verdict, require};
use crate::limits::PATTERN_BYTES_MAX;

/// The time of a match grows with the compiled size, which counted repeats multiply.
const COMPILED_BYTES_MAX: usize = 512 << 10;

pub(super) fn compile(text: &str) -> Verdict<Regex> {
    require!(
        text.len() <= PATTERN_BYTES_MAX,
        InvalidRegularExpression,
        "a pattern may have {PATTERN_BYTES_MAX} bytes"
    );
    let build = |source: &str| {
        RegexBuilder::new(source).size_limit(COMPILED_BYTES_MAX).build().map_err(|why| {
            let why = format!("'{text:.100}' is no regular expression of RE2: {why}");
            Refusal::new(Code::InvalidRegularExpression, why)
        })
    };
    // The brackets could pair with wrong ones of the text.
    build(text)?;
    build(&format!("^(?:{text})$"))
}
