//! One upload as the upload buffer holds it: its payloads, what became of each, and its cost.

use std::ops::Range;

use bytes::Bytes;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::request::Upload;
use loglog_proto::{Sequence, WriterId, crc32c};

use crate::log::append::check_crc;
use crate::log::batch::Reference;

/// What a held upload costs beyond its bytes, and each payload in it.
const OVERHEAD: usize = 256;
const PART_OVERHEAD: usize = 16;

/// A larger part is copied only for the first append that names it. Otherwise repeats of a few
/// bytes could make the node copy megabytes, again and again.
const COPY_AGAIN_MAX: usize = 4 << 10;

/// Which client a payload came from.
pub type ClientId = u64;

/// The writer and sequence of a payload.
pub(super) type Key = (WriterId, Sequence);

/// What came in one upload.
#[derive(Debug)]
pub(super) struct Held {
    pub(super) parts: Vec<HeldPart>,
    pub(super) payloads: Bytes,
    pub(super) client: ClientId,
    pub(super) expires_ms: u64,
    pub(super) arrival: u64,
    /// Payloads not let go of.
    pub(super) left: usize,
    /// Those of them that no append has named: while there are any, all of it counts
    /// as its client's.
    pub(super) unnamed: usize,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct HeldPart {
    /// Where its payload ends.
    end: u32,
    pub(super) crc: u32,
    state: PartState,
    pub(super) is_lent: bool,
    /// Whether an append has got it, even one that was refused.
    pub(super) is_given: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PartState {
    Unnamed,
    Named,
    Gone,
}

impl Held {
    pub(super) fn cost(&self) -> usize {
        cost(self.parts.len(), self.payloads.len())
    }

    pub(super) fn is_used(&self) -> bool {
        self.unnamed == 0
    }

    /// The part at `at`, if it is still held.
    pub(super) fn part(&self, at: usize) -> Option<&HeldPart> {
        self.parts.get(at).filter(|part| part.state != PartState::Gone)
    }

    pub(super) fn bounds(&self, at: usize) -> Range<usize> {
        let begin = at.checked_sub(1).map_or(0, |before| self.parts[before].end);
        begin as usize..self.parts[at].end as usize
    }

    /// A payload may outlive its upload, and pays only for itself. So a small part is copied.
    pub(super) fn payload(&self, at: usize) -> Bytes {
        let bounds = self.bounds(at);
        if bounds.len() < self.payloads.len() / 2 {
            return Bytes::copy_from_slice(&self.payloads[bounds]);
        }
        self.payloads.slice(bounds)
    }

    /// Whether an append gets the part at `at` without a copy, and pays for the whole upload.
    pub(super) fn is_shared(&self, at: usize) -> bool {
        let copied_once = COPY_AGAIN_MAX + 1..self.payloads.len() / 2;
        self.parts[at].is_given && copied_once.contains(&self.bounds(at).len())
    }

    /// Whether the part at `at` is still held, and is what the reference names.
    pub(super) fn is(&self, at: usize, reference: &Reference) -> bool {
        let length = reference.payload_len as usize;
        self.part(at).is_some_and(|part| part.crc == reference.payload_crc)
            && self.bounds(at).len() == length
    }

    /// Which of its parts has `key`; it begins with `first`.
    pub(super) fn place(&self, (writer, first): Key, key: Key) -> Option<usize> {
        let at = key.1.get().checked_sub(first.get()).filter(|_| writer == key.0)?;
        usize::try_from(at).ok().filter(|at| *at < self.parts.len())
    }

    /// Changes the state of the part at `at`, if it is still held. True if that was the last that
    /// no append had named.
    pub(super) fn set(&mut self, at: usize, state: PartState) -> bool {
        let Some(part) = self.parts.get_mut(at).filter(|part| part.state != PartState::Gone) else {
            return false;
        };
        let was_unnamed = part.state == PartState::Unnamed;
        part.state = state;
        self.left -= usize::from(state == PartState::Gone);
        self.unnamed -= usize::from(was_unnamed);
        was_unnamed && self.unnamed == 0
    }
}

pub(super) fn cost(parts: usize, payload_bytes: usize) -> usize {
    payload_bytes + parts * PART_OVERHEAD + OVERHEAD
}

/// The parts of an upload, if its payloads match them, and the number of the last.
pub(super) fn checked(upload: &Upload) -> Result<(Vec<HeldPart>, Sequence), Refusal> {
    let bad =
        || Refusal::new(Code::BadRequest, loglog_proto::request::BadRequest::Parts.to_string());
    let last = upload.last().ok_or_else(bad)?;
    let (mut parts, mut end) = (Vec::with_capacity(upload.parts.len()), 0_u32);
    for part in &upload.parts {
        let begin = end as usize;
        end = end.checked_add(part.length).ok_or_else(bad)?;
        let payload = upload.payloads.get(begin..end as usize).ok_or_else(bad)?;
        check_crc(Some(part.crc), crc32c(payload))?;
        parts.push(HeldPart {
            end,
            crc: part.crc,
            state: PartState::Unnamed,
            is_lent: false,
            is_given: false,
        });
    }
    Ok((parts, last))
}
