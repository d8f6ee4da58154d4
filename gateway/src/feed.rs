//! Gives a gateway the log's entries in order, without reading back those that it has appended.
//!
//! While the gateway's own entries follow each other directly, the log has no others between them,
//! and no read is open. A gap is read by itself, since it is mostly one of the log's internal
//! entries. Another's entry in it, or a pause in the gateway's appends, has the feed follow again.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::Fuse;
use futures_util::{FutureExt as _, StreamExt as _};
use loglog_client::{Appended, Client, EntriesOptions, Entry, Error, Follow, Length, Offset};
use loglog_proto::{WriterId, service};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::yield_now;
use tokio::time::{Instant, Sleep, sleep};

use crate::LastEntry;

/// Bytes of the log that are applied in one step: its first request waits for its last.
const STEP_BYTES: Length = Length::new(256 << 10);
/// Own entries are kept up to so far ahead of the feed. One that lags reads them later.
const AHEAD_BYTES_MAX: Length = Length::new(32 << 20);
/// The feed stops reading after so many own entries in a row. Gateways that are equally busy
/// seldom get there, and each restart costs a read.
const STREAK_MIN: u32 = 16;
/// It reads again if no own entry comes within a period of this length.
const QUIET: Duration = Duration::from_millis(4);
/// While an append is in flight, it waits for so many periods. A slow sync is no pause, but an
/// append that hangs must not hide the entries of others.
const PERIODS_IN_FLIGHT: u32 = 12;

/// The entries that a gateway has had acknowledged, until its [`Feed`] takes them.
#[derive(Default)]
pub struct OwnEntries {
    waiting: Mutex<Waiting>,
    has_grown: Notify,
    /// Each append in flight holds a clone.
    in_flight: Arc<()>,
}

#[derive(Default)]
struct Waiting {
    /// The feed has returned all entries before this offset.
    at: Offset,
    entries: BTreeMap<Offset, Entry>,
}

impl OwnEntries {
    /// Awaits the `append` of `payload`, which is a service entry if it `is_marked`.
    pub async fn keep<E>(
        &self,
        append: impl Future<Output = Result<Appended, E>>,
        payload: Bytes,
        is_marked: bool,
    ) -> Result<Appended, E> {
        let _in_flight = Arc::clone(&self.in_flight);
        append.await.inspect(|appended| self.note(*appended, payload, is_marked))
    }

    fn note(&self, Appended { offset, end, term }: Appended, payload: Bytes, is_marked: bool) {
        // Gateways look only at the mark in a writer and a sequence.
        let (writer, sequence) = (WriterId::new(1), service::FIRST_SEQUENCE);
        let writer = if is_marked { service::marked(writer) } else { writer };
        let entry = Entry { offset, end, term, writer, sequence, time: None, payload };
        let mut waiting = self.waiting.lock();
        if end <= waiting.at + AHEAD_BYTES_MAX {
            waiting.entries.insert(offset, entry);
            drop(waiting);
            self.has_grown.notify_one();
        }
    }
}

pub struct Feed {
    log: Client,
    own: Arc<OwnEntries>,
    at: Offset,
    /// The entry before `at`, without its payload.
    last: Option<Entry>,
    follow: Option<Fuse<Follow>>,
    /// How far `follow` has come. That is before `at` if own entries have overtaken it.
    read_to: Offset,
    purpose: Purpose,
    /// How many own entries have followed each other directly, and where the last one ends.
    streak: (u32, Offset),
    /// It ticks while no read is open.
    period: Pin<Box<Sleep>>,
    /// The ticks since the last own entry.
    ticks: u32,
}

/// What a feed reads for.
#[derive(Clone, Copy)]
enum Purpose {
    Follow,
    /// It begins with this entry, which the feed has returned before.
    Resume(LastEntry),
    /// It reads up to the own entry at this offset, and that entry.
    Bridge(Offset),
}

impl Feed {
    /// The entries of `log` from `at` on.
    pub fn new(log: Client, own: Arc<OwnEntries>, at: Offset) -> Self {
        own.waiting.lock().at = at;
        Self {
            log,
            own,
            at,
            last: None,
            follow: None,
            read_to: at,
            purpose: Purpose::Follow,
            streak: (0, at),
            period: Box::pin(sleep(QUIET)),
            ticks: 0,
        }
    }

    /// Waits for an entry, and returns it with those that have arrived behind it. It may be
    /// cancelled.
    pub async fn next(&mut self) -> Result<Vec<Entry>, Error> {
        let mut has_yielded = false;
        loop {
            let (entries, behind_gap) = self.take_own();
            if !entries.is_empty() {
                return Ok(entries);
            }
            if behind_gap.is_none() && self.streak.0 >= STREAK_MIN {
                self.follow = None;
                self.rest().await;
            } else if self.follow.is_none() && !std::mem::replace(&mut has_yielded, true) {
                // Another task may be about to note the entry that is missing.
                yield_now().await;
            } else if let Some(entries) = self.read(behind_gap).await?.filter(|it| !it.is_empty()) {
                return Ok(entries);
            }
        }
    }

    /// The own entries that come next, and one that waits behind a gap.
    fn take_own(&mut self) -> (Vec<Entry>, Option<Entry>) {
        let (own, began_at, mut taken) = (Arc::clone(&self.own), self.at, Vec::new());
        let waiting = &mut *own.waiting.lock();
        while let Some(first) = waiting.entries.first_entry()
            && self.at - began_at < STEP_BYTES
        {
            let Entry { offset, end, term, .. } = *first.get();
            // Terms are random, so an equal one proves that this is the same log.
            let is_next = offset == self.at && self.last.as_ref().is_some_and(|it| it.term == term);
            if offset >= self.at && !is_next {
                break;
            }
            let count = if offset == self.streak.1 { self.streak.0.saturating_add(1) } else { 1 };
            (self.streak, self.ticks) = ((count, end), 0);
            let entry = first.remove();
            taken.extend(is_next.then(|| self.pass(entry)));
        }
        waiting.at = self.at;
        (taken, waiting.entries.values().next().cloned())
    }

    /// Moves behind `entry`. It gets the time of the last mark, which its reader may have missed.
    fn pass(&mut self, mut entry: Entry) -> Entry {
        entry.time = entry.time.or(self.last.as_ref().and_then(|last| {
            last.time.filter(|_| last.term == entry.term && last.end == entry.offset)
        }));
        (self.at, self.last) = (entry.end, Some(Entry { payload: Bytes::new(), ..entry }));
        entry
    }

    /// Waits for another own entry, or ends the streak.
    async fn rest(&mut self) {
        tokio::select! {
            biased;
            () = self.own.has_grown.notified() => {}
            () = &mut self.period => {
                self.period.as_mut().reset(Instant::now() + QUIET);
                let is_in_flight = Arc::strong_count(&self.own.in_flight) > 1;
                self.ticks += 1;
                if self.ticks > if is_in_flight { PERIODS_IN_FLIGHT } else { 1 } {
                    self.streak.0 = 0;
                }
            }
        }
    }

    fn open(&mut self, behind_gap: Option<Entry>) -> Fuse<Follow> {
        let (mut from, mut options) = (self.at, EntriesOptions::default());
        self.purpose = match (&self.last, behind_gap) {
            (Some(last), Some(own)) if last.term == own.term && self.streak.0 >= STREAK_MIN => {
                options.chunk = options.chunk.min(own.end - from);
                Purpose::Bridge(own.offset)
            }
            // The log may have been put back from a copy meanwhile, so it must show `last` again.
            (Some(last), _) => {
                from = last.offset;
                Purpose::Resume(LastEntry { offset: last.offset, end: last.end, term: last.term })
            }
            (None, _) => Purpose::Follow,
        };
        self.read_to = from;
        self.log.follow_with(from, options).fuse()
    }

    /// The new entries of the next read. `None` if an own entry comes first.
    async fn read(&mut self, behind_gap: Option<Entry>) -> Result<Option<Vec<Entry>>, Error> {
        let follow = self.follow.take().unwrap_or_else(|| self.open(behind_gap));
        let follow = self.follow.insert(follow);
        let read = tokio::select! {
            biased;
            () = self.own.has_grown.notified() => return Ok(None),
            read = ready_entries(follow) => read,
        };
        let purpose = std::mem::replace(&mut self.purpose, Purpose::Follow);
        let mut entries = match (purpose, read) {
            (Purpose::Resume(_), Err(Error::Trimmed { .. })) => {
                (self.follow, self.read_to) = (Some(self.log.follow(self.at).fuse()), self.at);
                return Ok(None);
            }
            (Purpose::Resume(_), Err(Error::NotAnEntry { .. })) => {
                Err(Error::OtherHistory { offset: self.at })
            }
            (_, read) => read,
        }?;
        if let Purpose::Resume(LastEntry { offset, end, term }) = purpose
            && entries.first().is_none_or(|it| (it.offset, it.end, it.term) != (offset, end, term))
        {
            return Err(Error::OtherHistory { offset: self.at });
        }
        self.check_overtaken(&entries)?;
        if let Purpose::Bridge(own_at) = purpose {
            self.follow = None;
            match entries.first() {
                Some(first) if first.offset == own_at => self.streak.1 = own_at,
                _ => self.streak.0 = 0,
            }
        }
        entries.retain(|it| it.offset >= self.at);
        Ok(Some(entries.into_iter().map(|it| self.pass(it)).collect()))
    }

    /// Fails unless `read` begins with the own entries that have overtaken it, which all have the
    /// term of `last`. A log that was put back may lack just these, and `follow` cannot tell.
    fn check_overtaken(&mut self, read: &[Entry]) -> Result<(), Error> {
        for entry in read {
            let is_overtaken = std::mem::replace(&mut self.read_to, entry.end) < self.at;
            if is_overtaken && self.last.as_ref().is_some_and(|last| last.term != entry.term) {
                return Err(Error::OtherHistory { offset: self.at });
            }
        }
        Ok(())
    }
}

/// Waits for an entry, and returns it with those that have arrived behind it. It may be cancelled.
async fn ready_entries(follow: &mut Fuse<Follow>) -> Result<Vec<Entry>, Error> {
    let (mut next, mut entries) = (follow.next().await, Vec::<Entry>::new());
    while let Some(entry) = next.transpose()? {
        let has_space = entry.end - entries.first().unwrap_or(&entry).offset < STEP_BYTES;
        entries.push(entry);
        next = has_space.then(|| follow.next().now_or_never()).flatten().flatten();
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use loglog_client::MemoryLog;
    use loglog_proto::TermTag;

    use super::*;

    struct Rig {
        log: Client,
        own: Arc<OwnEntries>,
        feed: Feed,
    }

    impl Rig {
        fn new(log: &MemoryLog) -> Self {
            let (log, own) = (log.client().as_service(), Arc::<OwnEntries>::default());
            Self { feed: Feed::new(log.clone(), Arc::clone(&own), Offset::ZERO), log, own }
        }

        /// The feed is told other bytes than the log has, so it shows what it has read back.
        async fn append_own(&self) {
            let appended = self.log.append("read").await.unwrap();
            self.own.note(appended, "kept".into(), true);
        }

        async fn take(&mut self, count: usize) -> Vec<String> {
            let mut taken = Vec::new();
            while taken.len() < count {
                let next = tokio::time::timeout(Duration::from_secs(30), self.feed.next());
                for entry in next.await.unwrap().unwrap() {
                    assert!(entry.is_service() || entry.payload == "user");
                    taken.push(String::from_utf8(entry.payload.to_vec()).unwrap());
                }
            }
            taken
        }

        async fn begin_streak(&mut self) {
            for _ in 0..2 * STREAK_MIN {
                self.append_own().await;
                self.take(1).await;
            }
            assert!(self.feed.next().now_or_never().is_none());
        }
    }

    #[tokio::test]
    async fn own_entries_in_a_row_are_not_read_back() {
        let mut rig = Rig::new(&MemoryLog::new());
        rig.begin_streak().await;
        assert!(rig.feed.follow.is_none(), "no read is open");
        rig.append_own().await;
        rig.append_own().await;
        assert_eq!(rig.take(2).await, ["kept", "kept"]);
    }

    #[tokio::test]
    async fn a_slow_append_keeps_the_streak_and_one_that_hangs_hides_no_entry() {
        let log = MemoryLog::new();
        let mut rig = Rig::new(&log);
        rig.begin_streak().await;
        let (own, never) = (Arc::clone(&rig.own), std::future::pending::<Result<_, ()>>());
        let mut append = Box::pin(own.keep(never, Bytes::new(), true));
        assert!(append.as_mut().now_or_never().is_none());
        for _ in 0..5 {
            rig.feed.rest().await;
        }
        assert!(rig.feed.streak.0 >= STREAK_MIN);
        log.client().append("user").await.unwrap();
        assert_eq!(rig.take(1).await, ["user"]);
    }

    #[tokio::test]
    async fn an_internal_entry_does_not_end_a_streak() {
        let mut rig = Rig::new(&MemoryLog::new());
        rig.begin_streak().await;
        let end = rig.log.end().await.unwrap();
        rig.log.set_cursor("reader", end).await.unwrap();
        assert!(rig.log.end().await.unwrap() > end);
        rig.append_own().await;
        assert_eq!(rig.take(1).await, ["read"]);
        assert!(rig.feed.next().now_or_never().is_none());
        assert!(rig.feed.streak.0 > STREAK_MIN && rig.feed.follow.is_none());
    }

    #[tokio::test]
    async fn a_foreign_entry_comes_in_its_place_and_also_at_the_end() {
        let log = MemoryLog::new();
        let mut rig = Rig::new(&log);
        rig.begin_streak().await;
        rig.append_own().await;
        log.client().append("user").await.unwrap();
        rig.append_own().await;
        let taken = rig.take(3).await;
        assert_eq!((&*taken[0], &*taken[1], taken.len()), ("kept", "user", 3));

        rig.begin_streak().await;
        log.client().append("user").await.unwrap();
        assert_eq!(rig.take(1).await, ["user"]);
    }

    #[tokio::test]
    async fn a_read_fails_if_the_log_has_lost_an_own_entry_that_overtook_it() {
        let log = MemoryLog::new();
        let mut rig = Rig::new(&log);
        rig.append_own().await;
        rig.take(1).await;
        // The log's own term stands for the one after the restore.
        let (offset, term) = (rig.feed.at, TermTag::new(77));
        rig.feed.last.as_mut().unwrap().term = term;
        rig.own.note(Appended { offset, end: offset + Length::new(36), term }, "lost".into(), true);
        assert_eq!(rig.take(1).await, ["lost"]);
        for _ in 0..3 {
            log.client().append("user").await.unwrap();
        }
        assert!(matches!(rig.feed.next().await, Err(Error::OtherHistory { .. })));
    }

    #[tokio::test]
    async fn a_read_that_resumes_in_another_log_fails() {
        let mut rig = Rig::new(&MemoryLog::new());
        rig.begin_streak().await;
        let other = MemoryLog::new();
        for _ in 0..4 * STREAK_MIN {
            other.client().append("other entry").await.unwrap();
        }
        rig.feed.log = other.client().as_service();
        assert!(matches!(rig.feed.next().await, Err(Error::OtherHistory { .. })));
    }
}
