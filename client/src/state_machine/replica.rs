//! A replica: a state that follows the log.
//!
//! ```text
//!     open: restore the snapshot, catch up ─► next, follow: entries as they are committed
//!                                               ├─► decide: append what depends on the state
//!                                               └─► snapshot: on request, or regularly
//! ```
//!
//! Everything before `at` is applied, and nothing after it, also if a call is cancelled. After an
//! entry that could not be applied, the replica does nothing more.

use std::convert::Infallible;
use std::fmt;
use std::ops::ControlFlow;
use std::path::PathBuf;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use loglog_proto::{ClusterId, Length, Offset};

use super::StateMachine;
use super::error::{ReplicaError, SnapshotError};
use super::file::SnapshotFile;
use super::header::{Applied, StatePosition};
use crate::client::Ends;
use crate::error::Error;
use crate::history::{has_entry, has_missed_nothing};
use crate::log::Log;
use crate::read::{EntriesOptions, Entry, Follow};

/// Options of a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct ReplicaOptions {
    /// See [`Self::snapshot()`].
    pub snapshot: Option<PathBuf>,
    /// See [`Self::snapshot_every()`].
    pub snapshot_every: Option<Length>,
    /// See [`Self::at()`].
    pub from: Offset,
    /// See [`Self::entries()`].
    pub entries: EntriesOptions,
}

impl ReplicaOptions {
    /// The file for its snapshot, in an existing directory. NAME.tmp and NAME.lock appear next to
    /// it. By default there is none, and every start applies the whole log.
    pub fn snapshot(mut self, path: impl Into<PathBuf>) -> Self {
        self.snapshot = Some(path.into());
        self
    }

    /// Write a snapshot after each so many bytes of log. By default only on request.
    pub const fn snapshot_every(mut self, bytes: Length) -> Self {
        self.snapshot_every = Some(bytes);
        self
    }

    /// How far the state given to [`Replica::open`] has come, if it is stored elsewhere, for
    /// example in a database together with this offset. An entry must begin here, or the log must
    /// end here. If there is a snapshot, it is used instead. By default 0, for an empty state.
    pub const fn at(mut self, offset: Offset) -> Self {
        self.from = offset;
        self
    }

    /// How to read the log.
    pub const fn entries(mut self, options: EntriesOptions) -> Self {
        self.entries = options;
        self
    }
}

/// A state machine that follows a log.
#[derive(Debug)]
pub struct Replica<L, S> {
    log: L,
    cluster: ClusterId,
    state: S,
    place: StatePosition,
    options: ReplicaOptions,
    file: Option<SnapshotFile>,
    /// The offset of the last snapshot, or of the last automatic attempt.
    tried: Offset,
    /// The log's ends when the state was last known to belong to it.
    seen: Option<Ends>,
    /// The entry that could not be applied, or that caused a panic.
    stopped: Option<Offset>,
    following: Option<Following>,
}

/// Entries that are read ahead. They begin at the replica's place.
struct Following {
    /// Checks first that the log still has the last applied entry. Kept while the caller does
    /// something else: begun anew each time, it would never end.
    check: Option<BoxFuture<'static, Result<(), ReplicaError>>>,
    entries: Follow,
}

impl Following {
    async fn next(&mut self) -> Result<Entry, ReplicaError> {
        if let Some(check) = &mut self.check {
            let checked = check.await;
            self.check = None;
            checked?;
        }
        let ended = || {
            let why = "following has ended".to_owned();
            Err(Error::Lost { address: "the log".to_owned(), why })
        };
        Ok(self.entries.next().await.unwrap_or_else(ended)?)
    }
}

impl fmt::Debug for Following {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.entries.fmt(f)
    }
}

impl<L: Log, S: StateMachine> Replica<L, S> {
    /// Restores `state` from the snapshot, if there is one, and applies everything that was
    /// acknowledged to anyone before this call.
    ///
    /// # Errors
    /// As [`Replica::restore`] and [`Replica::catch_up`].
    pub async fn open(log: L, state: S, options: ReplicaOptions) -> Result<Self, ReplicaError> {
        let mut replica = Self::restore(log, state, options).await?;
        let saved = replica.tried;
        let mut has_failed = false;
        while let Err(error) = replica.catch_up().await {
            if !matches!(error, ReplicaError::Snapshot(_)) {
                return Err(error);
            }
            has_failed = true;
        }
        if has_failed {
            // The program can start without a snapshot. The next call tries again, and may fail.
            replica.tried = saved;
        }
        Ok(replica)
    }

    /// As [`Replica::open`], but applies nothing yet, so that the state may be old: for programs
    /// that look at each entry ([`Replica::next`]), or that must start while the log has no leader.
    ///
    /// This checks that the snapshot belongs to this log: to the same cluster, or to one that
    /// `loglog recover` made from it. It reads the file in the current thread.
    ///
    /// # Errors
    /// The snapshot is damaged, in use, or does not belong to this log, or the log cannot be read.
    /// [`ReplicaError`] says what to do.
    pub async fn restore(
        log: L,
        mut state: S,
        options: ReplicaOptions,
    ) -> Result<Self, ReplicaError> {
        let cluster = log.cluster().await?;
        let mut place = StatePosition { at: options.from, last: None };
        let mut other_log = None;
        let file = options.snapshot.clone().map(SnapshotFile::lock).transpose()?;
        if let Some(file) = &file
            && let Some(mut snapshot) = file.read()?
        {
            let (path, found) = (file.path().to_owned(), snapshot.header.cluster);
            if found != cluster {
                let path = path.clone();
                other_log = Some(ReplicaError::OtherLog { path, expected: cluster, found });
            }
            state
                .restore(&mut snapshot.body)
                .map_err(|source| SnapshotError::Restore { path, source })?;
            place = snapshot.header.place;
        }
        match (belongs(&log, place).await, other_log) {
            // The snapshot's cluster may have been recovered as this new one.
            (Ok(Belongs::ByItsLastEntry { end }), _) => place.at = end,
            (Ok(Belongs::AsFarAsKnown), None) => {}
            (Err(error), Some(_)) if error.is_retryable() => return Err(error),
            (_, Some(other_log)) => return Err(other_log),
            (Err(error), None) => return Err(error),
        }
        let tried = place.at;
        Ok(Self {
            log,
            cluster,
            state,
            place,
            options,
            file,
            tried,
            seen: None,
            stopped: None,
            following: None,
        })
    }

    /// The state after all entries before [`Replica::at`].
    #[must_use]
    pub const fn state(&self) -> &S {
        &self.state
    }

    /// How far the state has come: everything before is applied, and nothing after.
    #[must_use]
    pub const fn at(&self) -> Offset {
        self.place.at
    }

    /// The log that the replica reads and appends to.
    #[must_use]
    pub const fn log(&self) -> &L {
        &self.log
    }

    /// Applies everything that was acknowledged to anyone before this
    /// call. Returns [`Replica::at`].
    ///
    /// # Errors
    /// [`ReplicaError`]. The entries applied until then stay applied.
    pub async fn catch_up(&mut self) -> Result<Offset, ReplicaError> {
        self.catch_up_until(|_| false).await?;
        Ok(self.place.at)
    }

    /// As [`Replica::catch_up`], but it stops early once `is_full` holds, and returns the log's
    /// end. For the Python package, whose state is a bounded queue of entries.
    #[doc(hidden)]
    pub async fn catch_up_until(
        &mut self,
        is_full: fn(&S) -> bool,
    ) -> Result<Offset, ReplicaError> {
        self.runs()?;
        let ends = self.log.ends().await?;
        let end = ends.end;
        if end < self.place.at {
            return Err(ReplicaError::BeyondEnd { at: self.place.at, end });
        }
        if self.place.at == end && self.seen != Some(ends) {
            check_last(&self.log, self.place).await?;
        }
        if self.apply_before(end, is_full).await?.is_break() {
            return Ok(end);
        }
        self.seen = Some(ends);
        // Only Raft's own entries are left before it.
        if self.place.at < end {
            self.place.at = end;
        }
        Ok(end)
    }

    /// Applies all entries that begin before `min_end`. With the `end` of an
    /// [`Appended`](crate::Appended), the state includes that append. If it already does, no
    /// request is sent. Returns [`Replica::at`].
    ///
    /// # Errors
    /// As [`Replica::catch_up`], and [`Error::BeyondEnd`] if the log ends before.
    pub async fn catch_up_to(&mut self, min_end: Offset) -> Result<Offset, ReplicaError> {
        self.runs()?;
        self.apply_before(min_end, |_| false).await.map(|_| self.place.at)
    }

    /// Breaks if it has stopped early because of `is_full`.
    async fn apply_before(
        &mut self,
        min_end: Offset,
        is_full: fn(&S) -> bool,
    ) -> Result<ControlFlow<()>, ReplicaError> {
        if self.place.at < min_end {
            self.following = None;
            check_last(&self.log, self.place).await?;
            let mut entries = self.log.entries_with(self.place.at..min_end, self.options.entries);
            while let Some(entry) = entries.next().await {
                let entry = entry.map_err(|error| self.unread(error))?;
                self.save()?;
                self.apply(&entry)?;
                if is_full(&self.state) {
                    return Ok(ControlFlow::Break(()));
                }
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Waits for the next entry, applies it and returns it. It continues after lost connections and
    /// new leaders, and may be cancelled at any time, for example by `tokio::select!`.
    ///
    /// # Errors
    /// As [`Replica::catch_up`], except those of the log that a retry can cure. After
    /// [`ReplicaError::Snapshot`] go on: the disk may be full, and the next snapshot is tried after
    /// as many bytes of log as the last one.
    pub async fn next(&mut self) -> Result<Entry, ReplicaError> {
        self.runs()?;
        self.save()?;
        let (log, place, options) = (&self.log, self.place, &self.options);
        let following = self.following.get_or_insert_with(|| {
            let checked = log.clone();
            let check = async move {
                loop {
                    // Each request has tried for long already.
                    match check_last(&checked, place).await {
                        Err(error) if error.is_retryable() => {}
                        checked => return checked,
                    }
                }
            };
            let check = Some(check.boxed());
            Following { check, entries: log.follow_with(place.at, options.entries) }
        });
        let applied = match following.next().await {
            Ok(entry) => self.apply(&entry).map(|()| entry),
            Err(ReplicaError::Log(error)) => Err(self.unread(error)),
            Err(error) => Err(error),
        };
        if applied.is_err() {
            // After an error it returns no more entries.
            self.following = None;
        }
        applied
    }

    /// Calls [`Replica::next`] for ever, and ends only with its error.
    pub async fn follow(&mut self) -> Result<Infallible, ReplicaError> {
        loop {
            self.next().await?;
        }
    }

    /// Replaces the snapshot file with the current state, durably. Returns the
    /// snapshot's offset: this replica no longer needs the log before it (see
    /// [Snapshot, then trim](crate::state_machine#snapshot-then-trim)).
    ///
    /// This blocks the thread, perhaps for long. Within a runtime, call
    /// it in `tokio::task::block_in_place`.
    ///
    /// # Errors
    /// [`ReplicaError::Snapshot`]. The last snapshot still exists, and the replica can continue.
    pub fn snapshot(&mut self) -> Result<Offset, ReplicaError> {
        self.runs()?;
        let file = self.file.as_ref().ok_or(ReplicaError::NoFile)?;
        file.write(self.cluster, self.place, |to| self.state.snapshot(to))?;
        self.tried = self.place.at;
        Ok(self.place.at)
    }

    fn apply(&mut self, entry: &Entry) -> Result<(), ReplicaError> {
        // Reset after the call: a panic also leaves an unknown state.
        self.stopped = Some(entry.offset);
        self.state
            .apply(entry)
            .map_err(|source| ReplicaError::Apply { at: entry.offset, source })?;
        self.stopped = None;
        let last = Some(Applied { offset: entry.offset, term: entry.term });
        self.place = StatePosition { at: entry.end, last };
        Ok(())
    }

    /// Writes the next automatic snapshot if it is due. Called before an entry is applied: after
    /// it, a snapshot that fails would look like an entry that was not applied.
    pub(super) fn save(&mut self) -> Result<(), ReplicaError> {
        let since = self.place.at - self.tried;
        let is_due = |every: Length| since >= every.max(Length::new(1));
        if self.file.is_some() && self.options.snapshot_every.is_some_and(is_due) {
            // After a failure it does not try again with the next entry.
            self.tried = self.place.at;
            self.snapshot()?;
        }
        Ok(())
    }

    fn runs(&self) -> Result<(), ReplicaError> {
        self.stopped.map_or(Ok(()), |at| Err(ReplicaError::Stopped { at }))
    }

    fn unread(&self, error: Error) -> ReplicaError {
        let at = self.place.at;
        match error {
            // The read may have got further than the state, past Raft's own entries.
            Error::Trimmed { start, .. } if start > at => ReplicaError::Trimmed { at, start },
            Error::BeyondEnd { offset, end } if offset == at => ReplicaError::BeyondEnd { at, end },
            error => ReplicaError::Log(error),
        }
    }
}

/// Why a state may belong to this log.
enum Belongs {
    /// The log has the last applied entry. Its term was drawn at random, so no other log has it at
    /// this offset. After its end lay nothing but Raft's own entries. If the log was put back from
    /// a copy, new ones may lie there now.
    ByItsLastEntry { end: Offset },
    /// Nothing contradicts it.
    AsFarAsKnown,
}

/// Checks whether a state at `place` belongs to this log.
async fn belongs(log: &impl Log, place: StatePosition) -> Result<Belongs, ReplicaError> {
    let at = place.at;
    let mut ends = log.known_ends().await?;
    if at > ends.end {
        // This node may lag.
        ends = log.ends().await?;
    }
    if at < ends.start && !has_missed_nothing(log, at, ends.start).await? {
        return Err(ReplicaError::Trimmed { at, start: ends.start });
    }
    let last = place.last.filter(|last| last.offset >= ends.start);
    if last.map_or(at, |last| last.offset + Length::new(1)) > ends.end {
        return Err(ReplicaError::BeyondEnd { at, end: ends.end });
    }
    let Some(last) = last else { return Ok(Belongs::AsFarAsKnown) };
    let other = ReplicaError::OtherHistory { offset: last.offset, term: last.term };
    match log.entries(last.offset..last.offset + Length::new(1)).next().await {
        Some(Ok(entry)) if (entry.offset, entry.term) == (last.offset, last.term) => {
            Ok(Belongs::ByItsLastEntry { end: entry.end })
        }
        // The entry was trimmed meanwhile, so there is nothing to compare.
        Some(Err(Error::Trimmed { start, .. })) if start <= at => Ok(Belongs::AsFarAsKnown),
        Some(Err(error)) if error.is_retryable() => Err(error.into()),
        _ => Err(other),
    }
}

/// The log may have been put back from a copy since the last entry was applied, and have others
/// there.
async fn check_last(log: &impl Log, place: StatePosition) -> Result<(), ReplicaError> {
    let Some(last) = place.last else { return Ok(()) };
    match has_entry(log, last.offset, last.term).await {
        Ok(true) => Ok(()),
        Ok(false) => Err(ReplicaError::OtherHistory { offset: last.offset, term: last.term }),
        Err(Error::BeyondEnd { end, .. }) => Err(ReplicaError::BeyondEnd { at: place.at, end }),
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::TermTag;

    use super::*;
    use crate::MemoryLog;

    /// Regression: the check of the last entry began anew with each request.
    #[tokio::test]
    async fn a_replica_goes_on_between_requests_that_never_pause() {
        struct Count(u64);
        impl StateMachine for Count {
            fn apply(&mut self, _: &Entry) -> Result<(), super::super::ApplyError> {
                self.0 += 1;
                Ok(())
            }

            fn snapshot(&self, _: &mut dyn std::io::Write) -> std::io::Result<()> {
                Ok(())
            }

            fn restore(&mut self, _: &mut dyn std::io::Read) -> std::io::Result<()> {
                Ok(())
            }
        }
        let log = MemoryLog::new();
        log.append("a").await.unwrap();
        let mut replica =
            Replica::open(log.clone(), Count(0), ReplicaOptions::default()).await.unwrap();
        replica.catch_up().await.unwrap();
        log.append("b").await.unwrap();
        for _ in 0..1000 {
            tokio::select! {
                biased;
                () = tokio::task::yield_now() => {}
                applied = replica.next() => drop(applied.unwrap()),
            }
        }
        assert_eq!(replica.state().0, 2);
    }

    /// Regression: a replica that ran on while its log was put back mixed two histories.
    #[tokio::test]
    async fn the_last_applied_entry_must_still_be_there() {
        let log = MemoryLog::new();
        let there = log.append("a").await.unwrap();
        let check = async |offset, term| {
            check_last(&log, StatePosition { at: there.end, last: Some(Applied { offset, term }) })
                .await
        };
        check(there.offset, there.term).await.unwrap();
        let other = check(there.offset, TermTag::new(there.term.get() ^ 1)).await.unwrap_err();
        assert!(matches!(other, ReplicaError::OtherHistory { .. }), "{other}");
        let lost = check(there.end + Length::new(99), there.term).await.unwrap_err();
        assert!(matches!(lost, ReplicaError::BeyondEnd { .. }), "{lost}");
    }
}
