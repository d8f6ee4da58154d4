//! Regular expressions that clients send. As in Kafka, one must match a whole name.

use std::time::{Duration, Instant};

use regex_lite::{Regex, RegexBuilder};

use super::Call;
use crate::error::{Code, Refusal, Verdict, require};
use crate::limits::{PATTERN_BYTES_MAX, PATTERN_GROUPS_MAX};

/// Counted repeats multiply the compiled size. A match takes memory for that size times the number
/// of groups, which is about 20 MB at both limits.
const COMPILED_BYTES_MAX: usize = 192 << 10;
/// For all names of one request. A usual pattern takes a microsecond or two for each.
const TIME_MAX: Duration = Duration::from_secs(3);

fn compile(text: &str) -> Verdict<Regex> {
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
    // It is built alone first, since the added brackets could pair with wrong ones of the text.
    require!(
        build(text)?.captures_len() <= 1 + PATTERN_GROUPS_MAX,
        InvalidRegularExpression,
        "a pattern may have {PATTERN_GROUPS_MAX} groups: write the others as (?:…)"
    );
    build(&format!("^(?:{text})$"))
}

/// The items whose names match. It runs on another thread, so that no pattern holds others up.
pub(super) async fn filter<T: Send + 'static>(
    call: &Call<'_>,
    text: &str,
    items: Vec<T>,
    name: fn(&T) -> &str,
) -> Verdict<Vec<T>> {
    let text = text.to_owned();
    let matching = move || {
        let (regex, began, mut found) = (compile(&text)?, Instant::now(), Vec::new());
        for item in items {
            // Clients try again after this code, since a busy machine can be the cause, too.
            require!(
                began.elapsed() < TIME_MAX,
                CoordinatorLoadInProgress,
                "the pattern '{text:.100}' takes too long: make it simpler"
            );
            found.extend(regex.is_match(name(&item)).then_some(item));
        }
        Ok(found)
    };
    call.session.asker().unpacking(matching).await
}
