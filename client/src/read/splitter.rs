//! Splits raw bytes, which arrive in pieces of any size, into entries. Only an entry that is cut by
//! the end of a piece is copied.

use std::collections::VecDeque;
use std::time::{SystemTime, UNIX_EPOCH};

use bytes::{Bytes, BytesMut};
use loglog_proto::entry::{EntryError, EntryRef, Kind, PREFIX, Prefix, SUFFIX};
use loglog_proto::{Length, Offset};
use loglog_proto::{marks, service, walk};

use super::Entry;

/// Splits bytes that begin with an entry.
#[derive(Debug)]
pub struct Splitter {
    /// Where the next entry begins.
    at: Offset,
    /// The part of it that has arrived.
    head: BytesMut,
    /// The end of the entry before it.
    before: Option<[u8; SUFFIX]>,
    /// What the last time mark says.
    time: Option<SystemTime>,
    checked: bool,
    has_service_entries: bool,
}

impl Splitter {
    /// `at` is the offset of the first byte to come.
    #[must_use]
    pub fn new(at: Offset, checked: bool) -> Self {
        Self {
            at,
            head: BytesMut::new(),
            before: None,
            time: None,
            checked,
            has_service_entries: false,
        }
    }

    /// Sets whether it returns service entries, too.
    pub(crate) fn service_entries(self, has_service_entries: bool) -> Self {
        Self { has_service_entries, ..self }
    }

    /// Where the next entry begins.
    #[must_use]
    pub const fn at(&self) -> Offset {
        self.at
    }

    /// The next byte wanted.
    #[must_use]
    pub fn wanted(&self) -> Offset {
        self.at + Length::of(self.head.len())
    }

    /// The last bytes before [`Splitter::at`], if they were among those given. They contain a CRC
    /// of the entry with its offset and term, so another log has others there.
    pub(crate) const fn before(&self) -> Option<[u8; SUFFIX]> {
        self.before
    }

    /// Sets [`Splitter::before`], if it was read by itself.
    pub(crate) const fn follows(&mut self, before: [u8; SUFFIX]) {
        self.before = Some(before);
    }

    /// Takes the bytes at [`Splitter::wanted`] and adds the complete data entries to `out`.
    ///
    /// # Errors
    /// Bytes that are not an entry.
    pub fn feed(&mut self, mut bytes: Bytes, out: &mut VecDeque<Entry>) -> Result<(), EntryError> {
        while !self.head.is_empty() && !bytes.is_empty() {
            let needed = self.needed()?;
            let missing = (needed - self.head.len()).min(bytes.len());
            self.head.extend_from_slice(&bytes.split_to(missing));
            if self.head.len() == self.needed()? {
                let whole = self.head.split().freeze();
                let mut walk = self.walk(&whole);
                let entry = walk.next_entry()?;
                self.at = walk.at();
                self.before = whole.last_chunk().copied();
                out.extend(entry.and_then(|entry| self.take(&whole, entry)));
            }
        }
        let mut walk = self.walk(&bytes);
        let stop = loop {
            match walk.next_entry() {
                Ok(Some(entry)) => out.extend(self.take(&bytes, entry)),
                Ok(None) => break Ok(()),
                Err(error) => break Err(error),
            }
        };
        self.at = walk.at();
        let whole = &bytes[..bytes.len() - walk.rest().len()];
        self.before = whole.last_chunk().copied().or(self.before);
        if stop.is_ok() {
            self.head.extend_from_slice(walk.rest());
        }
        stop
    }

    /// Continues with the entry at `at`, without the bytes before it.
    pub(crate) fn skip_to(&mut self, at: Offset) {
        *self = Self::new(at, self.checked).service_entries(self.has_service_entries);
    }

    /// Begins again after the last complete entry, because the bytes were damaged.
    pub(crate) fn restart(&mut self) {
        self.head.clear();
    }

    /// How many bytes must have arrived before more can be said.
    fn needed(&self) -> Result<usize, EntryError> {
        if self.head.len() < PREFIX {
            return Ok(PREFIX);
        }
        Ok(Prefix::decode(self.at, &self.head)?.entry_len().as_usize())
    }

    fn take(&mut self, whole: &Bytes, entry: EntryRef<'_>) -> Option<Entry> {
        let is_skipped = !self.has_service_entries
            && service::is_marked(entry.prefix.writer, entry.prefix.sequence);
        if is_skipped { None } else { data(whole, entry, &mut self.time) }
    }

    fn walk<'a>(&self, bytes: &'a [u8]) -> walk::Entries<'a> {
        if self.checked {
            walk::Entries::new(self.at, bytes)
        } else {
            walk::Entries::unchecked(self.at, bytes)
        }
    }
}

/// The entry, if it is a client's. Others may tell the `time`.
fn data(whole: &Bytes, entry: EntryRef<'_>, time: &mut Option<SystemTime>) -> Option<Entry> {
    if entry.prefix.kind != Kind::Data {
        if let Some(told) = marks::told_by(entry.prefix.kind, entry.payload) {
            *time = told.marks_follow.then(|| UNIX_EPOCH + told.time);
        }
        return None;
    }
    Some(Entry {
        offset: entry.offset,
        end: entry.end(),
        term: entry.prefix.term,
        writer: entry.prefix.writer,
        sequence: entry.prefix.sequence,
        time: *time,
        payload: whole.slice_ref(entry.payload),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::memory::raw::RawLog;
    use loglog_proto::TermTag;
    use proptest::prelude::*;

    #[test]
    fn after_damage_it_begins_again_behind_what_was_whole() {
        let mut log = RawLog::new(Offset::ZERO, TermTag::new(1));
        for payload in [&b"abc"[..], b"defg", b"hi"] {
            log.data(payload);
        }
        let bytes = log.bytes();
        for at in 0..bytes.len() {
            for piece in 1..bytes.len() {
                let mut damaged = bytes.to_vec();
                damaged[at] ^= 4;
                let (mut splitter, mut out) = (Splitter::new(Offset::ZERO, true), VecDeque::new());
                let pieces = damaged.chunks(piece).map(Bytes::copy_from_slice);
                let _ = pieces.into_iter().try_for_each(|piece| splitter.feed(piece, &mut out));
                splitter.restart();
                let from = usize::try_from(splitter.wanted().get()).unwrap();
                splitter.feed(bytes.slice(from..), &mut out).unwrap();
                let payloads: Vec<&[u8]> = out.iter().map(|entry| &entry.payload[..]).collect();
                assert_eq!(payloads, [&b"abc"[..], b"defg", b"hi"], "byte {at}, pieces of {piece}");
            }
        }
    }

    #[test]
    fn a_wrong_byte_is_an_error_and_can_be_left_unseen() {
        let mut log = RawLog::new(Offset::ZERO, TermTag::new(1));
        log.data(b"abc");
        let mut bytes = log.bytes().to_vec();
        bytes[PREFIX] ^= 1;
        for checked in [true, false] {
            let result = Splitter::new(Offset::ZERO, checked)
                .feed(Bytes::from(bytes.clone()), &mut VecDeque::new());
            assert_eq!(result.is_err(), checked);
        }
    }

    proptest! {
        #[test]
        fn pieces_cut_anywhere_give_the_same_entries(
            base in 0u64..1 << 40,
            payloads in proptest::collection::vec((any::<bool>(), proptest::collection::vec(any::<u8>(), 0..100)), 1..12),
            cuts in proptest::collection::vec(1usize..200, 1..40),
        ) {
            let mut log = RawLog::new(Offset::new(base), TermTag::new(1));
            for (is_data, payload) in &payloads {
                if *is_data { log.data(payload) } else { log.noop() };
            }
            let mut rest = log.bytes();
            let (mut splitter, mut out) = (Splitter::new(Offset::new(base), true), VecDeque::new());
            for cut in cuts.iter().cycle() {
                if rest.is_empty() { break; }
                let wanted = splitter.wanted();
                prop_assert_eq!(wanted, Offset::new(base) + Length::of(log.bytes().len() - rest.len()));
                splitter.feed(rest.split_to((*cut).min(rest.len())), &mut out).unwrap();
            }
            let found: Vec<_> = out.iter().map(|entry| entry.payload.to_vec()).collect();
            let given: Vec<_> = payloads.into_iter().filter(|(is_data, _)| *is_data).map(|(_, payload)| payload).collect();
            prop_assert_eq!(found, given);
            prop_assert_eq!(splitter.at(), log.end());
        }

        #[test]
        fn arbitrary_bytes_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..300), cut in 1usize..50) {
            let mut splitter = Splitter::new(Offset::ZERO, false);
            for piece in bytes.chunks(cut) {
                if splitter.feed(Bytes::copy_from_slice(piece), &mut VecDeque::new()).is_err() { break; }
            }
        }
    }
}
