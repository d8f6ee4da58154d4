//! Frames: a u32 big-endian length, then one MessagePack array `[kind, request id, fields…]`.
//!
//! A length is checked against its limit before memory is reserved for it, and nothing recurses
//! without a bound, so hostile bytes cost little. Payloads are never copied: they stay slices of
//! the received bytes. Source: docs/reference/protocol.md#frames.

use bytes::{Buf, BufMut, Bytes, BytesMut};

use crate::error::Detail;
use crate::floats;
use crate::ids::RequestId;
use crate::versions::Versions;

/// Bytes of the length before a frame.
pub const LENGTH: usize = 4;
/// How deep a map may nest. Ours have three levels, and later versions may add some.
const MAP_DEPTH: usize = 16;
/// MessagePack's first byte of an array with up to 15 elements, whose number is added to it.
const SHORT_ARRAY: u8 = 0x90;
/// Its first byte of a `bin` whose length takes one byte.
const SHORT_BIN: u8 = 0xc4;
/// Enough for an append without its payload.
const STAGED_BYTES: usize = 80;

/// Why bytes are not a message. The connection can continue after any of
/// these but [`FrameError::TooLarge`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    /// The bytes that follow cannot be told apart from a frame any more.
    #[error("{}", too_large(*length, *max))]
    TooLarge { length: usize, max: usize },
    #[error("a payload of {length} bytes is over the limit of {max}: split it")]
    Payload { id: RequestId, length: usize, max: usize },
    #[error("{what}")]
    Malformed {
        /// `None` if it could not be read.
        id: Option<RequestId>,
        what: String,
    },
}

/// An HTTP server's answer begins as a frame of this length would.
const HTTP: usize = u32::from_be_bytes(*b"HTTP") as usize;

fn too_large(length: usize, max: usize) -> String {
    match length {
        HTTP => "it speaks HTTP, as a node's admin port does (listen.admin)".to_owned(),
        _ => format!("a frame of {length} bytes is over the limit of {max}"),
    }
}

/// Splits the first whole frame off `buffer` and returns it without its length. `None` means that
/// more bytes are needed, for which memory is now reserved.
///
/// [`Codec`](crate::codec::Codec) also reads the message in it.
///
/// # Errors
/// [`FrameError::TooLarge`]: nothing more can be read from this stream.
pub fn split(buffer: &mut BytesMut, max: usize) -> Result<Option<Bytes>, FrameError> {
    let Some(head) = buffer.first_chunk::<LENGTH>() else { return Ok(None) };
    let length = u32::from_be_bytes(*head) as usize;
    if length > max {
        return Err(FrameError::TooLarge { length, max });
    }
    if buffer.len() < LENGTH + length {
        buffer.reserve(LENGTH + length - buffer.len());
        return Ok(None);
    }
    buffer.advance(LENGTH);
    Ok(Some(buffer.split_to(length).freeze()))
}

/// Splits all whole frames off `buffer` at once, which costs less than one [`split`] for each.
///
/// # Errors
/// As [`split`], once no whole frame is left before the one that is too large.
pub fn split_all(buffer: &mut BytesMut, max: usize) -> Result<Option<Frames>, FrameError> {
    let whole: usize =
        frames(buffer).take_while(|it| it.len() <= max).map(|it| LENGTH + it.len()).sum();
    if whole == 0 {
        return split(buffer, max).map(|_| None);
    }
    Ok(Some(Frames(buffer.split_to(whole).freeze())))
}

/// Whole frames with their lengths, one after the other.
#[derive(Debug)]
pub struct Frames(pub(crate) Bytes);

/// The whole frames with which `rest` begins, without their lengths.
pub(crate) fn frames(mut rest: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (length, behind) = rest.split_first_chunk::<LENGTH>()?;
        let (frame, behind) = behind.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        rest = behind;
        Some(frame)
    })
}

/// The request id of a frame whose beginning has arrived, without its length.
#[must_use]
pub fn id_of_begun(begin: &Bytes) -> Option<RequestId> {
    Reader::begin(begin).ok().map(|(_, id, _)| id)
}

/// Writes one message. [`Writer::finish`] or [`Writer::finish_with_payload`] fill in its length.
pub(crate) struct Writer<'a> {
    out: &'a mut BytesMut,
    start: usize,
    /// Small fields are gathered here, since each write to `out` costs a call of `memcpy`.
    staged: [u8; STAGED_BYTES],
    used: usize,
}

impl<'a> Writer<'a> {
    #[inline(always)]
    pub(crate) fn begin(out: &'a mut BytesMut, kind: u8, id: RequestId, fields: u32) -> Self {
        let mut writer = Self { start: out.len(), out, staged: [0; STAGED_BYTES], used: 0 };
        if let (Ok(count @ 0..16), 0..0x80) = (u8::try_from(fields + 2), kind) {
            writer.stage([0, 0, 0, 0, SHORT_ARRAY | count, kind]);
        } else {
            writer.stage([0; LENGTH]);
            writer.put(|out| rmp::encode::write_array_len(out, fields + 2).map(drop));
            writer.uint(u64::from(kind));
        }
        writer.uint(id.get());
        writer
    }

    fn put<E: std::fmt::Debug>(
        &mut self,
        write: impl FnOnce(&mut bytes::buf::Writer<&mut BytesMut>) -> Result<(), E>,
    ) {
        self.flush();
        let mut out = (&mut *self.out).writer();
        write(&mut out).expect("memory takes every byte");
    }

    #[inline(always)]
    fn stage<const N: usize>(&mut self, bytes: [u8; N]) {
        if self.used > STAGED_BYTES - N {
            self.flush();
        }
        self.staged[self.used..][..N].copy_from_slice(&bytes);
        self.used += N;
    }

    fn flush(&mut self) {
        self.out.extend_from_slice(&self.staged[..std::mem::take(&mut self.used)]);
    }

    #[inline(always)]
    pub(crate) fn uint(&mut self, value: u64) {
        let [s, t, u, v, w, x, y, z] = value.to_be_bytes();
        match value {
            0..=0x7f => self.stage([z]),
            0x80..=0xff => self.stage([0xcc, z]),
            0x100..=0xffff => self.stage([0xcd, y, z]),
            0x1_0000..=0xffff_ffff => self.stage([0xce, w, x, y, z]),
            _ => self.stage([0xcf, s, t, u, v, w, x, y, z]),
        }
    }

    /// As two fields: the oldest and the newest.
    pub(crate) fn versions(&mut self, versions: Versions) {
        self.uint(u64::from(versions.oldest));
        self.uint(u64::from(versions.newest));
    }

    #[inline]
    pub(crate) fn optional(&mut self, value: Option<u64>) {
        match value {
            Some(value) => self.uint(value),
            None => self.nil(),
        }
    }

    pub(crate) fn nil(&mut self) {
        self.stage([0xc0]);
    }

    pub(crate) fn bool(&mut self, value: bool) {
        self.put(|out| rmp::encode::write_bool(out, value));
    }

    pub(crate) fn text(&mut self, value: &str) {
        self.put(|out| rmp::encode::write_str(out, value));
    }

    pub(crate) fn map<T: serde::Serialize>(&mut self, value: &T) {
        self.put(|out| rmp_serde::encode::write_named(out, value));
    }

    /// The header of a payload that the caller sends separately.
    pub(crate) fn payload_head(&mut self, length: usize) {
        if let Ok(length) = u8::try_from(length) {
            return self.stage([SHORT_BIN, length]);
        }
        let length = u32::try_from(length).expect("payloads are under 16 MiB");
        self.put(|out| rmp::encode::write_bin_len(out, length).map(drop));
    }

    pub(crate) fn payload(&mut self, payload: &[u8]) {
        self.payload_head(payload.len());
        self.raw(payload);
    }

    /// Bytes of a `bin` whose header is written.
    pub(crate) fn raw(&mut self, bytes: &[u8]) {
        self.flush();
        self.out.extend_from_slice(bytes);
    }

    #[inline(always)]
    pub(crate) fn finish(self) {
        self.finish_with_payload(0);
    }

    /// Ends the message. The caller sends its last `behind` bytes separately.
    #[inline(always)]
    pub(crate) fn finish_with_payload(mut self, behind: usize) {
        self.flush();
        let length = self.out.len() - self.start - LENGTH + behind;
        let length = u32::try_from(length).expect("messages are under 4 GiB");
        self.out[self.start..self.start + LENGTH].copy_from_slice(&length.to_be_bytes());
    }
}

/// Reads an unsigned integer of any width. Widths that no node or client of ours
/// writes take longer.
#[inline(always)]
fn read_uint(rest: &mut &[u8]) -> Result<u64, ()> {
    let (value, behind) = match **rest {
        [value @ 0..=0x7f, ref behind @ ..] => (u64::from(value), behind),
        [0xcc, value, ref behind @ ..] => (u64::from(value), behind),
        [0xcd, y, z, ref behind @ ..] => (u64::from(u16::from_be_bytes([y, z])), behind),
        [0xce, w, x, y, z, ref behind @ ..] => {
            (u64::from(u32::from_be_bytes([w, x, y, z])), behind)
        }
        [0xcf, s, t, u, v, w, x, y, z, ref behind @ ..] => {
            (u64::from_be_bytes([s, t, u, v, w, x, y, z]), behind)
        }
        _ => return read_signed_or_float(rest),
    };
    *rest = behind;
    Ok(value)
}

#[cold]
fn read_signed_or_float(rest: &mut &[u8]) -> Result<u64, ()> {
    floats::read_whole(rest).map_or_else(|| rmp::decode::read_int(rest).map_err(drop), Ok)
}

/// Reads a map, and tells whether bytes follow it.
fn read_map<T: serde::de::DeserializeOwned>(
    mut rest: &[u8],
) -> Result<(T, bool), rmp_serde::decode::Error> {
    let mut from = rmp_serde::Deserializer::new(&mut rest);
    from.set_max_depth(MAP_DEPTH);
    let value = T::deserialize(&mut from)?;
    Ok((value, !rest.is_empty()))
}

pub(crate) struct Reader<'a> {
    /// The bytes in which the frame lies.
    frame: &'a Bytes,
    rest: &'a [u8],
    id: Option<RequestId>,
    left: u32,
}

impl<'a> Reader<'a> {
    pub(crate) fn begin(frame: &'a Bytes) -> Result<(u8, RequestId, Self), FrameError> {
        Self::begin_within(frame, frame)
    }

    /// Begins to read `frame`, which is a part of `received`.
    #[inline(always)]
    pub(crate) fn begin_within(
        received: &'a Bytes,
        frame: &'a [u8],
    ) -> Result<(u8, RequestId, Self), FrameError> {
        let mut reader = Self { frame: received, rest: frame, id: None, left: 2 };
        let fields = match frame {
            [first, rest @ ..] if first & 0xf0 == SHORT_ARRAY => {
                reader.rest = rest;
                u32::from(first & 0x0f)
            }
            _ => rmp::decode::read_array_len(&mut reader.rest)
                .map_err(|_| reader.malformed("a message is a MessagePack array"))?,
        };
        if fields < 2 {
            return Err(reader.malformed("a message begins with its kind and request id"));
        }
        reader.left = fields;
        let kind = reader.uint("kind")?;
        let id = RequestId::new(reader.uint("request id")?);
        reader.id = Some(id);
        let kind =
            u8::try_from(kind).map_err(|_| reader.malformed(format!("unknown kind {kind}")))?;
        Ok((kind, id, reader))
    }

    #[cold]
    pub(crate) fn malformed(&self, what: impl Into<String>) -> FrameError {
        FrameError::Malformed { id: self.id, what: what.into() }
    }

    pub(crate) fn id(&self) -> RequestId {
        self.id.unwrap_or(RequestId::new(0))
    }

    /// How many fields are left.
    pub(crate) const fn left(&self) -> u32 {
        self.left
    }

    pub(crate) fn expect(&self, fields: u32) -> Result<(), FrameError> {
        if self.left == fields {
            Ok(())
        } else {
            Err(self.malformed(format!(
                "{} fields after the request id instead of {fields}",
                self.left
            )))
        }
    }

    #[inline(always)]
    fn field<T, E>(
        &mut self,
        name: &str,
        what: &str,
        read: impl FnOnce(&mut &'a [u8]) -> Result<T, E>,
    ) -> Result<T, FrameError> {
        if self.left > 0
            && let Ok(value) = read(&mut self.rest)
        {
            self.left -= 1;
            return Ok(value);
        }
        Err(self.wrong_field(name, what))
    }

    #[cold]
    fn wrong_field(&self, name: &str, what: &str) -> FrameError {
        match self.left {
            0 => self.malformed(format!("{name} is missing")),
            _ => self.malformed(format!("{name} is not {what}")),
        }
    }

    #[inline(always)]
    pub(crate) fn uint(&mut self, name: &str) -> Result<u64, FrameError> {
        self.field(name, "an unsigned integer", read_uint)
    }

    #[inline(always)]
    pub(crate) fn u32(&mut self, name: &str) -> Result<u32, FrameError> {
        let read = |rest: &mut &'a [u8]| {
            read_uint(rest).and_then(|value| u32::try_from(value).map_err(drop))
        };
        self.field(name, "an unsigned 32-bit integer", read)
    }

    pub(crate) fn versions(&mut self) -> Result<Versions, FrameError> {
        let (oldest, newest) = (self.u32("oldest version")?, self.u32("newest version")?);
        Ok(Versions { oldest, newest })
    }

    /// Takes a nil, if it is next.
    fn nil(&mut self) -> bool {
        let nil = self.left > 0 && self.rest.first() == Some(&0xc0);
        if nil {
            self.rest = &self.rest[1..];
            self.left -= 1;
        }
        nil
    }

    #[inline(always)]
    pub(crate) fn optional(&mut self, name: &str) -> Result<Option<u64>, FrameError> {
        if self.nil() { Ok(None) } else { self.uint(name).map(Some) }
    }

    #[inline(always)]
    pub(crate) fn optional_u32(&mut self, name: &str) -> Result<Option<u32>, FrameError> {
        if self.nil() { Ok(None) } else { self.u32(name).map(Some) }
    }

    pub(crate) fn bool(&mut self, name: &str) -> Result<bool, FrameError> {
        self.field(name, "a boolean", rmp::decode::read_bool)
    }

    pub(crate) fn text(&mut self, name: &str) -> Result<&'a str, FrameError> {
        self.field(name, "a string", |rest| {
            let length = rmp::decode::read_str_len(rest).map_err(drop)? as usize;
            let (text, behind) = rest.split_at_checked(length).ok_or(())?;
            *rest = behind;
            std::str::from_utf8(text).map_err(drop)
        })
    }

    pub(crate) fn optional_text(&mut self, name: &str) -> Result<Option<&'a str>, FrameError> {
        if self.nil() { Ok(None) } else { self.text(name).map(Some) }
    }

    pub(crate) fn detail(&mut self) -> Result<Detail, FrameError> {
        if self.nil() {
            return Ok(Detail::Nil);
        }
        let is_text = matches!(self.rest.first(), Some(0xa0..=0xbf | 0xd9..=0xdb));
        if is_text {
            self.text("detail").map(|text| Detail::Text(text.to_owned()))
        } else {
            self.uint("detail").map(Detail::Number)
        }
    }

    pub(crate) fn bin(&mut self, name: &str) -> Result<&'a [u8], FrameError> {
        self.field(name, "binary", |rest| {
            let length = match **rest {
                [SHORT_BIN, length, ref behind @ ..] => {
                    *rest = behind;
                    usize::from(length)
                }
                _ => rmp::decode::read_bin_len(rest).map_err(drop)? as usize,
            };
            let (bytes, behind) = rest.split_at_checked(length).ok_or(())?;
            *rest = behind;
            Ok::<_, ()>(bytes)
        })
    }

    pub(crate) fn payload(&mut self, name: &str) -> Result<Bytes, FrameError> {
        let frame = self.frame;
        self.bin(name).map(|payload| frame.slice_ref(payload))
    }

    pub(crate) fn optional_payload(&mut self, name: &str) -> Result<Option<Bytes>, FrameError> {
        if self.nil() { Ok(None) } else { self.payload(name).map(Some) }
    }

    /// Reads the last field, which is a map.
    pub(crate) fn map<T: serde::de::DeserializeOwned>(
        mut self,
        name: &str,
    ) -> Result<T, FrameError> {
        self.expect(1)?;
        let read = read_map(self.rest).or_else(|error| match floats::as_integers(self.rest) {
            Some(bytes) => read_map(&bytes),
            None => Err(error),
        });
        let (value, has_more) = read.map_err(|error| self.malformed(format!("{name}: {error}")))?;
        self.left = 0;
        if !has_more {
            self.rest = &[];
        }
        self.end()?;
        Ok(value)
    }

    pub(crate) fn end(self) -> Result<(), FrameError> {
        self.expect(0)?;
        if self.rest.is_empty() {
            Ok(())
        } else {
            Err(self.malformed("the frame has more bytes than its message"))
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn all_frames_at_once_are_those_that_come_one_by_one(
            bodies in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..12), 0..8),
            cut in any::<prop::sample::Index>(),
        ) {
            let head = |body: &[u8]| u32::try_from(body.len()).unwrap().to_be_bytes();
            let bytes: Vec<u8> =
                bodies.iter().flat_map(|it| [&head(it), &it[..]].concat()).collect();
            let mut one_by_one = BytesMut::from(&bytes[..cut.index(bytes.len() + 1)]);
            let mut at_once = one_by_one.clone();
            while let Ok(Some(all)) = split_all(&mut at_once, 10) {
                for frame in frames(&all.0) {
                    prop_assert_eq!(split(&mut one_by_one, 10).unwrap().unwrap(), frame);
                }
            }
            prop_assert_eq!(split_all(&mut at_once, 10).err(), split(&mut one_by_one, 10).err());
            prop_assert_eq!(at_once, one_by_one);
        }
    }
}
