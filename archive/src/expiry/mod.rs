//! Deletes what an archive no longer needs (S44).
//!
//! An object that replaces others is stored first, and its name says what is left out. So a reader
//! tells expiry from a loss, and several archivers need no lock: whatever one of them has found
//! unneeded at its point stays unneeded.

mod plan;
mod sweep;

use std::collections::HashMap;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use loglog_client::Entry;
use loglog_client::checkpoint::{HISTORY, Named};
use loglog_proto::entry::{EntryRef, Kind};
use loglog_proto::service::{self, Found};
use loglog_proto::versions::GAPS_IN_ARCHIVES;
use loglog_proto::{Length, Offset, walk};

use self::plan::Candidate;
use self::sweep::Sweep;
use crate::archive::Archive;
use crate::error::ArchiveError;
use crate::object::{Object, Statement};
use crate::store::Description;
use crate::thin::{self, Stretch};

/// So many objects expire before the replaced ones are deleted, so that a long first round frees
/// space as it goes.
const STEP_OBJECTS: usize = 64;
/// Expiry moves more bytes than the archiver does, so it keeps up only with several objects at once.
const AT_ONCE_MAX: usize = 6;
/// Unless they are larger than this together, since what is needed of each is in memory.
const AT_ONCE_BYTES: u64 = 400 << 20;
/// The entry that says where the last user's entry has ended lies within so many bytes of a base.
const OPENING_BYTES: Length = Length::new(64 << 10);

/// What must stay, so that a restore can end at `point` or at any later offset.
#[derive(Clone, Debug, Default)]
pub struct Wanted {
    /// The oldest point of the window.
    pub point: Offset,
    /// Where the nodes' log began at that point. All from here on stays.
    pub floor: Offset,
    /// What topics and streams need, in any order.
    pub needed: Vec<Range<Offset>>,
    /// Whether users' entries and the history of services may go.
    pub takes_entries: bool,
    /// The time since 1970, by which pins end.
    pub now: Duration,
}

/// What one round of expiry remembers for the next, so that it downloads nothing twice in vain.
#[derive(Debug, Default)]
pub struct Expiry {
    /// The objects that have stayed, each with the needed bytes from which on it stays again.
    stays: Mutex<HashMap<Object, u64>>,
    /// The replaced objects that could not be deleted, and how often.
    undeleted: HashMap<Object, u32>,
}

impl Expiry {
    /// Lets go of all that is not `wanted`, as far as the last listing of `archive` shows it.
    ///
    /// # Errors
    /// [`ArchiveError`]. The next round continues wherever this one has stopped. An object that
    /// is damaged or cannot be deleted stays, and fails the round only after all others are done.
    pub async fn round(&mut self, archive: &Archive, wanted: Wanted) -> Result<(), ArchiveError> {
        let wanted = &wanted.in_order();
        // The takeover may have ended since the listing.
        let first = archive.contents().all().first().copied();
        if first.is_some_and(|it| archive.is_inherited(&it))
            || archive.store.origin().await?.is_some()
        {
            return Ok(());
        }
        let notes = archive.store.notes().await?;
        let (pins, mut failure) = (&plan::pins(&notes, wanted.now), None);
        let candidates = plan::candidates(&archive.contents(), wanted, pins);
        let known = archive.contents().objects().to_vec();
        self.stays().retain(|object, _| known.binary_search(object).is_ok());
        let is_new = |it: &Candidate| match it {
            Candidate::Dead(object) => self.stays().get(object) != Some(&0),
            Candidate::Sparse(object, bytes) => {
                self.stays().get(object).is_none_or(|it| bytes < it)
            }
            Candidate::Hole(_) => true,
        };
        let candidates: Vec<_> = candidates.into_iter().filter(is_new).collect();
        if !candidates.is_empty() && archive.description().level < GAPS_IN_ARCHIVES {
            let description = Description { level: GAPS_IN_ARCHIVES, ..archive.description() };
            archive.store.describe(&description).await?;
        }
        let at_once = at_once(&known);
        // The last step has no candidates, and deletes what earlier rounds have left.
        for step in candidates.chunks(STEP_OBJECTS).chain([&[][..]]) {
            let mut dead = Vec::new();
            let tries: Vec<_> =
                step.iter().map(|it| self.try_candidate(archive, wanted, pins, it)).collect();
            let mut tries = stream::iter(tries).buffered(at_once);
            while let Some(tried) = tries.next().await {
                match tried {
                    Ok(found) => dead.extend(found),
                    // Another archiver was quicker.
                    Err(ArchiveError::Gone { .. } | ArchiveError::Expired { .. }) => {}
                    Err(error) if error.is_retryable() => return Err(error),
                    Err(error) => failure = failure.or(Some(error)),
                }
            }
            drop(tries);
            for (range, _) in &dead {
                plan::assert_may_expire(range, &[], wanted, pins);
            }
            let markers = plan::markers(&archive.contents(), dead);
            for marker in markers {
                archive.store.put(&marker, Bytes::new()).await?;
                archive.contents().insert(marker);
            }
            let sweep = Sweep { archive, wanted, at_once, is_last: step.is_empty() };
            match sweep.run(&mut self.undeleted).await {
                Ok(refused) => failure = failure.or(refused),
                Err(error) => {
                    // The store may have lost the thin objects for which these stay.
                    self.stays().retain(|it, _| !step.iter().any(|tried| tried.is_of(it)));
                    return Err(error);
                }
            }
        }
        failure = failure.or(sweep::delete_ended_pins(archive, &notes, wanted.now).await);
        failure.map_or(Ok(()), Err)
    }

    fn stays(&self) -> MutexGuard<'_, HashMap<Object, u64>> {
        self.stays.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Thins a sparse object out. For a dead one or a hole, it returns what a marker must say.
    async fn try_candidate(
        &self,
        archive: &Archive,
        wanted: &Wanted,
        pins: &[Range<Offset>],
        candidate: &Candidate,
    ) -> Result<Option<(Range<Offset>, Statement)>, ArchiveError> {
        let own = Statement { point: wanted.point, takes_entries: wanted.takes_entries };
        let (object, needed_bytes) = match candidate {
            Candidate::Hole(hole) => {
                let may_go = wanted.takes_entries || had_no_users_entry(archive, hole).await?;
                return Ok(may_go.then(|| (hole.clone(), own)));
            }
            Candidate::Dead(object) => (object, 0),
            Candidate::Sparse(object, bytes) => (object, *bytes),
        };
        let statement = object.statement().map_or(own, |it| it.and(own));
        let must_read = needed_bytes > 0 || !(wanted.takes_entries || object.statement().is_some());
        let kept =
            if must_read { needed_of(archive, wanted, object).await } else { Ok(Some(Vec::new())) };
        let kept = match kept {
            Err(ArchiveError::Damaged { .. })
                if needed_bytes == 0 && had_no_users_entry(archive, &object.range()).await? =>
            {
                Some(Vec::new())
            }
            // Nothing tells whether it has users' entries or history, and nothing can be copied.
            Err(ArchiveError::Cold { .. }) => {
                self.stays().insert(*object, u64::from(needed_bytes > 0));
                return Ok(None);
            }
            kept => kept?,
        };
        let Some(kept) = kept else {
            self.stays().insert(*object, 0);
            return Ok(None);
        };
        if needed_bytes == 0 {
            return Ok(Some((object.range(), statement)));
        }
        if kept.is_empty() {
            // A thin object lacks all that is needed of it. A marker would hide that loss.
            self.stays().insert(*object, 1);
            return Ok(None);
        }
        // A thin object may lack needed bytes from the start, but a whole one has them all.
        if object.statement().is_none() {
            let range = |(at, bytes): &Stretch| *at..*at + Length::of(bytes.len());
            let ranges: Vec<_> = kept.iter().map(range).collect();
            plan::assert_may_expire(&object.range(), &ranges, wanted, pins);
        }
        let (thin, bytes) =
            thin::encode(&archive.header(object).await?, object.to, statement, &kept);
        // The header and the table of a small object can outweigh what it would lose.
        if thin.size() < object.size() / 8 * 7 {
            archive.store.put(&thin, bytes).await?;
            archive.contents().insert(thin);
            self.stays().insert(thin, needed_bytes / 4 * 3 + 1);
        }
        self.stays().insert(*object, needed_bytes / 4 * 3 + 1);
        Ok(None)
    }
}

fn at_once(objects: &[Object]) -> usize {
    let largest = objects.iter().map(Object::size).fold(1, u64::max);
    Length::new(AT_ONCE_BYTES / largest).as_usize().clamp(1, AT_ONCE_MAX)
}

/// The needed bytes of an object, checked. `None` if it has entries that must stay.
async fn needed_of(
    archive: &Archive,
    wanted: &Wanted,
    object: &Object,
) -> Result<Option<Vec<Stretch>>, ArchiveError> {
    let mut kept = Vec::new();
    let mut keep = |at: Offset, bytes: &[u8]| {
        for range in wanted.needed_in(at..at + Length::of(bytes.len())) {
            let within = (range.start - at).as_usize()..(range.end - at).as_usize();
            kept.push((range.start, Bytes::copy_from_slice(&bytes[within])));
        }
    };
    if object.statement().is_some() {
        archive.stretches(object).await?.iter().for_each(|(at, bytes)| keep(*at, bytes));
        return Ok(Some(kept));
    }
    let (mut scan, mut at) = (archive.scan(object.range()).await?, object.from);
    let mut has_clients_entry = false;
    while let Some(bytes) = scan.next().await? {
        has_clients_entry |= clients_entries(at, &bytes).next().is_some();
        if !wanted.takes_entries && has_users_entry_or_history(at, &bytes) {
            return Ok(None);
        }
        keep(at, &bytes);
        at = scan.scanned().end;
    }
    if at != object.to {
        return Err(archive.damaged(object, "it ends inside an entry"));
    }
    // Only a service's entry makes the next segment tell readers that they missed nothing (S48).
    let is_passable = wanted.takes_entries
        || has_clients_entry
        || had_no_users_entry(archive, &object.range()).await?;
    Ok(is_passable.then_some(kept))
}

/// For whole and checked entries that lie at `at`.
fn clients_entries(at: Offset, bytes: &[u8]) -> impl Iterator<Item = EntryRef<'_>> {
    let mut entries = walk::Entries::unchecked(at, bytes);
    std::iter::from_fn(move || entries.next_entry().ok()?).filter(|it| it.prefix.kind == Kind::Data)
}

/// For whole and checked entries that lie at `at`.
pub(crate) fn has_users_entry_or_history(at: Offset, bytes: &Bytes) -> bool {
    clients_entries(at, bytes).any(|it| {
        let entry = Entry {
            offset: it.offset,
            end: it.end(),
            term: it.prefix.term,
            writer: it.prefix.writer,
            sequence: it.prefix.sequence,
            time: None,
            payload: bytes.slice_ref(it.payload),
        };
        !entry.is_service() || Named::of(&entry).is_some_and(|it| it.kind == HISTORY)
    })
}

/// Whether the next whole segment says that the last user's entry lies before the `lost` offsets (S48).
pub(crate) async fn had_no_users_entry(
    archive: &Archive,
    lost: &Range<Offset>,
) -> Result<bool, ArchiveError> {
    let Some(base) = archive.contents().next_whole(lost.end) else { return Ok(false) };
    let opening = match archive.read(base, OPENING_BYTES).await {
        Err(ArchiveError::Cold { .. }) => return Ok(false),
        read => read?.1,
    };
    let found = service::search(base, &opening);
    Ok(matches!(found, Found::NoUsers(range) if range.start <= lost.start))
}

#[cfg(test)]
pub(crate) mod tests;
