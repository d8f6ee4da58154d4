//! Gives a gateway or a service the log's entries in order, without reading back its own.
//!
//! While own entries follow each other directly, the log has no others between them, and no read is
//! open. A gap is read by itself, since it is mostly one of the log's internal entries. Another's
//! entry in it, or a pause in the own appends, opens a read again.
//!
//! The locks here are std's, which work in the child of a Python program that has forked.

mod clock;
mod own;
mod progress;

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt as _;
use loglog_proto::{Length, Offset, TermTag};
use tokio::task::yield_now;
use tokio::time::{Instant, Sleep, sleep};

pub use self::clock::MembersClock;
pub use self::own::OwnEntries;
pub use self::progress::Progress;
use crate::client::Client;
use crate::error::Error;
use crate::read::{EntriesOptions, Entry, Follow};

/// Bytes of the log that are applied in one step: its first request waits for its last.
const STEP_BYTES: Length = Length::new(256 << 10);
/// Reading stops after so many own entries in a row. Programs that are equally busy
/// seldom get there, and each restart costs a read.
const STREAK_MIN: u32 = 16;
/// Reading begins again if no own entry comes within a period of this length.
const QUIET: Duration = Duration::from_millis(4);
/// While an append is in flight, that takes so many periods. A slow sync is no pause, but an
/// append that hangs must not hide the entries of others.
const PERIODS_IN_FLIGHT: u32 = 12;

/// The newest entry that a state has applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastEntry {
    pub offset: Offset,
    pub end: Offset,
    pub term: TermTag,
}

impl LastEntry {
    #[must_use]
    pub const fn of(entry: &Entry) -> Self {
        Self { offset: entry.offset, end: entry.end, term: entry.term }
    }

    /// Fails with [`Error::OtherHistory`] if `log` has something else in this entry's place.
    pub async fn check(self, log: &Client) -> Result<(), Error> {
        // The whole entry is read, so that its CRC tells damage from another history. Terms are
        // random, so no other log has this one at this offset.
        match log.entries(self.offset..self.end).next().await {
            Some(Ok(entry)) if Self::of(&entry) == self => Ok(()),
            Some(Err(Error::Trimmed { .. })) => Ok(()),
            Some(Ok(_) | Err(Error::NotAnEntry { .. } | Error::BeyondEnd { .. })) | None => {
                Err(Error::OtherHistory { offset: self.end })
            }
            Some(Err(error)) => Err(error),
        }
    }
}

pub struct Follower {
    log: Client,
    own: Arc<OwnEntries>,
    at: Offset,
    /// Only the log's internal entries lie between `at` and this offset, if it is later.
    passed: Offset,
    /// The entry before `at`, without its payload.
    last: Option<Entry>,
    follow: Option<Follow>,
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

/// What a follower reads for.
#[derive(Clone, Copy)]
enum Purpose {
    Follow,
    /// It begins with this entry, which the follower has returned before.
    Resume(LastEntry),
    /// It reads up to the own entry at this offset, and that entry.
    Bridge(Offset),
}

impl Follower {
    /// The entries of `log` from `at` on.
    pub fn new(log: Client, own: Arc<OwnEntries>, at: Offset) -> Self {
        own.waiting().at = at;
        Self {
            log,
            own,
            at,
            passed: at,
            last: None,
            follow: None,
            read_to: at,
            purpose: Purpose::Follow,
            streak: (0, at),
            period: Box::pin(sleep(QUIET)),
            ticks: 0,
        }
    }

    /// All data entries before this offset were returned, and none after it.
    #[must_use]
    pub fn end(&self) -> Offset {
        self.at.max(self.passed)
    }

    /// Waits until [`Self::end`] moves, and returns the data entries that it has passed. It may be
    /// cancelled, and must not be called after an error.
    pub async fn next(&mut self) -> Result<Vec<Entry>, Error> {
        let (before, mut has_yielded) = (self.end(), false);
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
            } else {
                let entries = self.read(behind_gap).await?;
                if self.end() > before {
                    return Ok(entries);
                }
            }
        }
    }

    /// The own entries that come next, and one that waits behind a gap.
    fn take_own(&mut self) -> (Vec<Entry>, Option<Entry>) {
        let (own, began_at, mut taken) = (Arc::clone(&self.own), self.at, Vec::new());
        let waiting = &mut *own.waiting();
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
            () = self.own.grown() => {}
            () = &mut self.period => {
                self.period.as_mut().reset(Instant::now() + QUIET);
                self.ticks += 1;
                if self.ticks > if self.own.is_in_flight() { PERIODS_IN_FLIGHT } else { 1 } {
                    self.streak.0 = 0;
                }
            }
        }
    }

    fn open(&mut self, behind_gap: Option<Entry>) -> Follow {
        let (mut from, mut options) = (self.at, EntriesOptions::default());
        self.purpose = match (&self.last, behind_gap) {
            (Some(last), Some(own)) if last.term == own.term && self.streak.0 >= STREAK_MIN => {
                options.chunk = options.chunk.min(own.end - from);
                Purpose::Bridge(own.offset)
            }
            // The log may have been put back from a copy meanwhile, so it must show `last` again.
            (Some(last), _) => {
                from = last.offset;
                Purpose::Resume(LastEntry::of(last))
            }
            (None, _) => Purpose::Follow,
        };
        self.read_to = from;
        self.log.follow_with(from, options)
    }

    /// The new entries of the next read, or none if an own entry comes first.
    async fn read(&mut self, behind_gap: Option<Entry>) -> Result<Vec<Entry>, Error> {
        let follow = self.follow.take().unwrap_or_else(|| self.open(behind_gap));
        // Internal entries count only once the log has shown all that was returned before. A bridge
        // waits for its own entry.
        let is_following = self.read_to >= self.at && matches!(self.purpose, Purpose::Follow);
        let end = is_following.then(|| self.end());
        let follow = self.follow.insert(follow);
        let read = tokio::select! {
            biased;
            () = self.own.grown() => return Ok(Vec::new()),
            read = poll_fn(|context| poll_entries(follow, end, context)) => read,
        };
        let (purpose, follow_at) = (self.purpose, follow.at());
        self.purpose = Purpose::Follow;
        let mut entries = match (purpose, read) {
            // A trim takes whole entries, so a log that starts within this one is another.
            (Purpose::Resume(last), Err(Error::Trimmed { start, .. })) if start >= last.end => {
                (self.follow, self.read_to) = (Some(self.log.follow(self.at)), self.at);
                return Ok(Vec::new());
            }
            (Purpose::Resume(_), Err(Error::Trimmed { .. } | Error::NotAnEntry { .. })) => {
                Err(Error::OtherHistory { offset: self.at })
            }
            (_, read) => read,
        }?;
        if let Purpose::Resume(last) = purpose
            && entries.first().map(LastEntry::of) != Some(last)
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
        if self.read_to >= self.at {
            self.passed = self.passed.max(follow_at);
        }
        entries.retain(|it| it.offset >= self.at);
        Ok(entries.into_iter().map(|it| self.pass(it)).collect())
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

/// The entries that have arrived. There may be none if `follow` has come beyond `end`.
fn poll_entries(
    follow: &mut Follow,
    end: Option<Offset>,
    context: &mut Context<'_>,
) -> Poll<Result<Vec<Entry>, Error>> {
    let (began_at, mut entries) = (follow.at(), Vec::<Entry>::new());
    while entries.last().is_none_or(|last| last.end - began_at < STEP_BYTES)
        && let Poll::Ready(Some(entry)) = follow.poll_next_unpin(context)
    {
        entries.push(entry?);
    }
    let has_moved = !entries.is_empty() || end.is_some_and(|end| follow.at() > end);
    if has_moved { Poll::Ready(Ok(entries)) } else { Poll::Pending }
}

#[cfg(test)]
mod tests;
