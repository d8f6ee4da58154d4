//! The version of a stream, as `ETag` tells it and `If-Match` names it.

use hyper::HeaderMap;

use crate::command::{EXPECTED_MAX, Expected};
use crate::headers;
use crate::reply::Failure;
use crate::rules::Stream;

/// The `ETag` of the bytes from `from` to `end`. If that is the tail, the tag names the version.
pub(crate) fn tag(stream: &Stream, from: u64, end: u64) -> String {
    let state = match (end == stream.tail, stream.config.is_closed) {
        (false, _) => "more",
        (true, false) => "open",
        (true, true) => "closed",
    };
    format!("\"{}-{from}-{end}-{state}\"", stream.id)
}

/// The versions of which `If-Match` demands one. `None` if any will do.
pub(crate) fn expected(headers: &HeaderMap) -> Result<Option<Vec<Expected>>, Failure> {
    let Some(list) = headers::text(headers, "if-match")?.filter(|it| it.trim() != "*") else {
        return Ok(None);
    };
    if list.split(',').count() > EXPECTED_MAX {
        return Err(Failure::bad(format!("send at most {EXPECTED_MAX} tags in If-Match")));
    }
    let versions: Vec<_> = list.split(',').filter_map(parse).collect();
    // After a 412 its client would try for ever with `null`, or with a tag that a proxy weakens.
    if versions.is_empty() && !list.starts_with('"') {
        let why = format!("If-Match is '{list}': send a strong ETag, or the Stream-Next-Offset");
        return Err(Failure::bad(why));
    }
    Ok(Some(versions))
}

/// `None` for a tag that matches no version, such as a weak one.
fn parse(tag: &str) -> Option<Expected> {
    let tag = tag.trim().trim_matches('"');
    if let [id, _from, tail, state @ ("open" | "closed")] = tag.split('-').collect::<Vec<_>>()[..] {
        let (id, tail) = (id.parse().ok()?, tail.parse().ok()?);
        return Some(Expected::Tag { id, tail, is_closed: state == "closed" });
    }
    headers::parse_offset(tag).ok().map(Expected::Tail)
}
