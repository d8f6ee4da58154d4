//! Reads packs. A pack is checked as a whole before it returns an event, so iteration cannot fail.

use std::iter::FusedIterator;

use bytes::Bytes;
use loglog_proto::Offset;

use super::form::{self, Header, PACK_BYTES_MAX, SUM};
use super::{Compression, EventPosition, PackError, lz4};

/// Reads packs.
#[derive(Clone, Copy, Debug)]
pub struct Pack;

/// The events of one pack, in order, with their positions.
///
/// An event is a slice of the payload, or of the decompressed pack, and keeps all of it in memory.
/// Copy what you keep for long.
#[derive(Clone, Debug)]
pub struct Events {
    entry: Offset,
    next: u32,
    events: u32,
    checksums: bool,
    body: Bytes,
    /// Where the next event begins in the body.
    at: usize,
}

impl Pack {
    /// The events of the entry at `entry` with this payload. Their checksums are checked, if
    /// they have some.
    ///
    /// # Errors
    /// [`PackError`]. The whole payload is checked first.
    pub fn events(entry: Offset, payload: &Bytes) -> Result<Events, PackError> {
        Self::read(entry, payload, true)
    }

    /// As [`Pack::events`], without checking checksums.
    ///
    /// # Errors
    /// [`PackError`], except [`PackError::Checksum`].
    pub fn events_unchecked(entry: Offset, payload: &Bytes) -> Result<Events, PackError> {
        Self::read(entry, payload, false)
    }

    fn read(entry: Offset, payload: &Bytes, checked: bool) -> Result<Events, PackError> {
        let (header, head) = Header::decode(payload)?;
        let checksums = header.options.checksums;
        let sums = if checksums { SUM.saturating_mul(header.events as usize) } else { 0 };
        let frame = head.saturating_add(sums);
        // Both the actual and the stated length are bounded.
        let length = payload.len().max(frame.saturating_add(header.length));
        if length > PACK_BYTES_MAX {
            return Err(PackError::TooLong { length, max: PACK_BYTES_MAX });
        }
        if payload.len() < frame {
            return Err(PackError::Short { expected: frame, found: payload.len() });
        }
        let (body, sums) =
            (payload.slice(head..payload.len() - sums), &payload[payload.len() - sums..]);
        let body = match header.options.compression {
            Compression::Lz4 => Bytes::from(lz4::decompress(&body, header.length)?),
            Compression::None if body.len() == header.length => body,
            Compression::None => {
                return Err(PackError::Length { expected: header.length, found: body.len() });
            }
        };
        let events = Events { entry, next: 0, events: header.events, checksums, body, at: 0 };
        let sums = if checked { sums.as_chunks().0 } else { &[] };
        events.check(head, sums, header.has_padded_sums)?;
        Ok(events)
    }
}

impl Events {
    /// Whether each event has a checksum.
    #[must_use]
    pub const fn have_checksums(&self) -> bool {
        self.checksums
    }

    /// Checks the body, which begins at byte `head` of the pack. The error names the first wrong
    /// event, since after a damaged length all later ones look wrong, too.
    fn check(&self, head: usize, sums: &[[u8; SUM]], are_padded: bool) -> Result<(), PackError> {
        let mut at = 0;
        for number in 0..self.events {
            let Some(event) = form::event_at(&self.body, at) else {
                return Err(PackError::Event { number, at: head + at });
            };
            let end = event.end;
            if let Some(stored) = sums.get(number as usize) {
                let stored = u32::from_le_bytes(*stored);
                let sum = form::sum(number, &self.body[event]);
                let computed = if are_padded { form::padded(sum) } else { sum };
                if computed != stored {
                    let position = EventPosition { entry: self.entry, number };
                    return Err(PackError::Checksum { position, at: head + at, stored, computed });
                }
            }
            at = end;
        }
        match self.body.len() - at {
            0 => Ok(()),
            bytes => Err(PackError::Trailing { bytes, events: self.events }),
        }
    }
}

impl Iterator for Events {
    type Item = (EventPosition, Bytes);

    fn next(&mut self) -> Option<Self::Item> {
        if self.next == self.events {
            return None;
        }
        let event = form::event_at(&self.body, self.at)?;
        let position = EventPosition { entry: self.entry, number: self.next };
        (self.next, self.at) = (self.next + 1, event.end);
        Some((position, self.body.slice(event)))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        let left = (self.events - self.next) as usize;
        (left, Some(left))
    }
}

impl ExactSizeIterator for Events {}

impl FusedIterator for Events {}
