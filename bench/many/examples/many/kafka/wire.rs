//! The fields of Kafka's messages, in versions without tagged fields.

use bytes::{Buf as _, BufMut};

use crate::Result;

// Key and version of each request.
pub(super) const PRODUCE: [i16; 2] = [0, 7];
pub(super) const FETCH: [i16; 2] = [1, 4];
pub(super) const METADATA: [i16; 2] = [3, 4];
pub(super) const CREATE_TOPICS: [i16; 2] = [19, 2];
pub(super) const DELETE_TOPICS: [i16; 2] = [20, 1];

pub(super) const TIMEOUT_MS: u32 = 60_000;

/// A request with its length. `body` writes what follows the header.
pub(super) fn request([key, version]: [i16; 2], body: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut frame = vec![0; 4];
    frame.put_i16(key);
    frame.put_i16(version);
    // Answers come in order, so one correlation id is enough. No client id follows.
    frame.put_u32(0);
    frame.put_i16(-1);
    body(&mut frame);
    let length = frame.len() - 4;
    put_count(&mut &mut frame[..4], length);
    frame
}

pub(super) fn put_count(out: &mut impl BufMut, count: usize) {
    out.put_uint(count as u64, 4);
}

pub(super) fn put_text(out: &mut impl BufMut, text: &str) {
    out.put_uint(text.len() as u64, 2);
    out.put_slice(text.as_bytes());
}

pub(super) fn put_varint(out: &mut impl BufMut, number: usize) {
    let mut rest = number << 1;
    while rest >= 0x80 {
        out.put_u8(rest.to_le_bytes()[0] | 0x80);
        rest >>= 7;
    }
    out.put_u8(rest.to_le_bytes()[0]);
}

/// The body of the first answer in `input`, if that is whole, and the length of that answer.
pub(super) fn answer(input: &[u8]) -> Option<(&[u8], usize)> {
    let length = 4 + u32::from_be_bytes(*input.first_chunk()?) as usize;
    Some((input.get(..length)?.get(8..).unwrap_or_default(), length))
}

pub(super) fn take<'a>(answer: &mut &'a [u8], bytes: usize) -> Result<&'a [u8]> {
    Ok(answer.split_off(..bytes).ok_or("an answer is too short")?)
}

/// Null is empty.
pub(super) fn take_text<'a>(answer: &mut &'a [u8]) -> Result<&'a str> {
    let length = answer.try_get_i16()?.try_into().unwrap_or(0);
    Ok(str::from_utf8(take(answer, length)?)?)
}

/// Null is 0.
pub(super) fn take_count(answer: &mut &[u8]) -> Result<usize> {
    Ok(answer.try_get_i32()?.try_into().unwrap_or(0))
}

/// Takes a list of one topic up to its name.
pub(super) fn take_only_topic(answer: &mut &[u8]) -> Result<()> {
    match take_count(answer)? {
        1 => take_text(answer).map(drop),
        count => Err(format!("an answer has {count} topics, and should have one").into()),
    }
}

pub(super) fn take_no_error(answer: &mut &[u8]) -> Result<()> {
    match answer.try_get_i16()? {
        0 => Ok(()),
        code => Err(format!("refused with Kafka's error {code}").into()),
    }
}
