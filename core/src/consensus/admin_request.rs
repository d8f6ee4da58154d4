//! Admin requests: what an operator asks of the log.

use std::ops::Range;

use loglog_proto::entry::Kind;
use loglog_proto::holds::HoldRequest;
use loglog_proto::manage::NameChange;
use loglog_proto::request::OpenCursor;
use loglog_proto::service::{self, Found, SEARCH_BYTES_MAX, SEARCH_STEP};
use loglog_proto::{Length, NodeId, Offset, seal};
use loglog_storage::{LogReader, LogStart, SegmentInfo};

use crate::cluster::membership::MemberChange;

/// So many bytes of the cluster's own entries may follow the last client's before a trim drops them
/// with it: several lists of all names. Readers that save their places must not fill the disk.
const OWN_BYTES_MAX: Length = Length::new(2 << 20);

/// What an operator asks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdminRequest {
    /// Who keeps the log, and how far each is.
    List,
    /// Drop what lies before `to`, the base of a segment that holds a committed batch, at or before
    /// what was asked for.
    Trim {
        /// What was asked for.
        asked: Offset,
        /// What that comes to.
        to: LogStart,
        /// A reader in this range has missed no user's entry, and goes on at its end. It is empty
        /// unless a late seal is at `to`, or service entries lie before it.
        passed: Range<Offset>,
    },
    /// Change the members.
    Members(MemberChange),
    /// Raise the cluster's level to this one, which all members have said they know.
    Upgrade(u32),
    /// Let this voter lead.
    Lead(NodeId),
    /// Which names the log remembers.
    Names,
    /// As `Names`, for retention. It has no rate limit, so clients cannot starve it. It needs no
    /// ReadIndex round, since a deposed leader cannot commit the trim that follows.
    Cursors,
    /// Change one of them.
    Name(NameChange),
    /// Tell a cursor's position, after creating the cursor if its name is new.
    OpenCursor(OpenCursor),
    /// List the holds, or change one.
    Holds(HoldRequest),
}

impl AdminRequest {
    /// To drop what lies before `before`: down to the base of the segment that holds it, or of the
    /// last one that holds a committed batch. Whether `before` lies beyond the log's end is for the
    /// leader to say, who knows.
    ///
    /// The end of the last client's entry before that place stays, with its segment if others
    /// follow it there. A reader that has missed nothing goes on from there, and must not be told
    /// that it is trimmed. Only a late seal can tell it to go on behind those others. Reads
    /// backwards to that entry.
    #[must_use]
    pub fn trim(reader: &LogReader, before: Offset, committed: Offset) -> Self {
        let (to, clients_end) = Self::new_start(reader, before, committed);
        let passed = without_users(reader, to.offset, committed).unwrap_or(clients_end..to.offset);
        Self::Trim { asked: before, to, passed }
    }

    /// Also returns the offset from which on no client's entry is trimmed.
    fn new_start(reader: &LogReader, before: Offset, committed: Offset) -> (LogStart, Offset) {
        let segments = reader.segments();
        // One that begins where the committed end is may hold nothing that stays.
        let is_before =
            |it: &SegmentInfo| it.header.base_offset <= before && it.header.base_offset < committed;
        let asked = segments.iter().rposition(is_before).map(|at| segments[at].header.base_offset);
        let kept = asked.map(|base| last_clients_end(reader, base).unwrap_or(base));
        let first =
            kept.and_then(|kept| segments.iter().rposition(|it| it.header.base_offset <= kept));
        let to = first.map_or(LogStart::GENESIS, |first| LogStart::of(&segments[first].header));
        if let Some(clients_end) = kept.filter(|kept| to.offset < *kept) {
            let says_so = |it: &&SegmentInfo| {
                let base = it.header.base_offset;
                let first = reader.read(base, seal::LATE_BYTES.as_usize(), committed);
                first.is_ok_and(|first| seal::clients_end_at(base, &first) == Some(clients_end))
            };
            let later = segments.iter().filter(|it| it.header.base_offset > clients_end);
            if let Some(sealed) = later.filter(|it| is_before(it)).find(says_so) {
                return (LogStart::of(&sealed.header), clients_end);
            }
        }
        (to, to.offset)
    }
}

/// The range around a segment's `base` that has no user's entry, if the log tells it there (S48).
fn without_users(reader: &LogReader, base: Offset, committed: Offset) -> Option<Range<Offset>> {
    let mut at = base;
    while at < committed.min(base + SEARCH_BYTES_MAX) {
        match service::search(at, &reader.read(at, SEARCH_STEP.as_usize(), committed).ok()?) {
            Found::NoUsers(range) => return Some(range),
            Found::NotYet(next) => at = next,
            Found::Nothing => break,
        }
    }
    None
}

/// Where the last client's entry before `before` ends, or the log begins if there is none. `None`
/// if that cannot be read, or lies more than [`OWN_BYTES_MAX`] back.
pub(crate) fn last_clients_end(reader: &LogReader, before: Offset) -> Option<Offset> {
    let (start, mut end) = (reader.start(), before);
    while end > start {
        let (at, prefix) = reader.entry_before(end).filter(|_| before - end <= OWN_BYTES_MAX)?;
        if prefix.kind == Kind::Data {
            break;
        }
        end = at;
    }
    Some(end)
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use bytes::Bytes;
    use loglog_proto::{Index, LogId, Sequence, Term, WriterId};
    use loglog_storage::vfs::SimVfs;
    use loglog_storage::{DataDir, NewBatch, NewEntry, OpenOptions, Recovered};

    use super::*;
    use crate::consensus::tests::meta;

    /// A log of entries of 100 bytes, clients' (`d`) and others. A space begins a segment.
    fn log(entries: &str) -> (DataDir, Recovered) {
        let dir = DataDir::lock(Arc::new(SimVfs::new()), Path::new("/d")).unwrap();
        dir.form(&meta()).unwrap();
        let mut log = dir.open(OpenOptions::default()).unwrap();
        let segments = (1..).zip(entries.split(' '));
        let entries =
            segments.flat_map(|(term, kinds)| kinds.chars().map(move |kind| (term, kind)));
        let batches = (0..).zip(entries).map(|(at, (term, kind))| {
            let payload = Bytes::from(vec![b'.'; 68]);
            let payload_crc = loglog_proto::crc32c(&payload);
            let (kind, writer) = match kind {
                'd' => (Kind::Data, WriterId::new(5)),
                _ => (Kind::Control, WriterId::NONE),
            };
            let entry = NewEntry { kind, writer, sequence: Sequence::new(0), payload, payload_crc };
            let log_id = LogId { term: Term::new(term), index: Index::new(at + 2) };
            NewBatch { log_id, offset: Offset::new(at * 100), entries: vec![entry] }
        });
        log.writer.write(&batches.collect::<Vec<_>>()).unwrap();
        (dir, log)
    }

    /// Regression: a replica that had applied everything was told that the log begins later.
    #[test]
    fn s36_the_end_of_the_last_clients_entry_is_never_trimmed() {
        for (entries, start) in [
            ("dd dd d", 400),
            ("dd dd c", 400),
            ("dd dd cc c", 400),
            ("dd dc c", 200),
            ("dd dc cc c", 200),
            ("dc dc d", 200),
            ("c c", 0),
        ] {
            let (_dir, log) = log(entries);
            let reader = log.reader;
            let end = reader.end();
            let AdminRequest::Trim { to, .. } = AdminRequest::trim(&reader, end, end) else {
                panic!()
            };
            assert_eq!(to.offset, Offset::new(start), "{entries}");
        }
    }

    /// Regression: a reader that only saved its place filled the disk for good.
    #[test]
    fn s36_the_clusters_own_entries_are_trimmed_however_small_their_segments_are() {
        let (_dir, log) = log(&format!("dc {}c", format!("{} ", "c".repeat(1000)).repeat(22)));
        let end = log.reader.end();
        let AdminRequest::Trim { to, .. } = AdminRequest::trim(&log.reader, end, end) else {
            panic!()
        };
        assert_eq!(to.offset, Offset::new(2_200_200));
    }
}
