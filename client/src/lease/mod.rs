//! A lease: at most one of many programs holds it, as a leader or as a lock.
//!
//! ```text
//!     contender A   take at 100 ── renew ── renew ──╳ dies
//!     contender B   sees the renewals, then none for `time` ──────► take at 900
//! ```
//!
//! # How it works
//!
//! - The log says who holds the lease: the last *take* that was not released. The holder renews it
//!   long before `time` is over.
//! - A contender that has seen neither a renewal nor a release for `time`, by its own clock, takes
//!   over.
//! - Every take and release says how far its contender had read. It counts only if no entry of the
//!   lease that counts came in between, which all contenders judge alike. So only one of two
//!   succeeds, and what others append does not matter.
//! - The **token** of a grant is the offset of its take. Each one is higher than all before.
//!
//! # What it guarantees
//!
//! The log has one holder at a time. As long as clocks run equally fast, [`Lease::held`] returns a
//! token to one contender at most.
//!
//! But a program can be paused at any moment, also between [`Lease::held`] and what it does next.
//! Then it acts although another contender holds the lease. No lock service can prevent that. **So
//! send the token along, and let the resource refuse tokens lower than the highest that it has
//! seen.** An append to this log can use `expect_end` for that.
//!
//! All contenders must use the same name and the same `time`. Each one reads all that is appended
//! to the log, so it must be able to read as fast as others append.
//!
//! A lease's entries are ordinary ones, which reach every reader and state machine of the log.
//! [`Entry::is_lease`](crate::Entry::is_lease) tells them from the others. Services and gateways
//! trim them like their own dead entries. A contender that has missed some waits for one `time`.

#[cfg(test)]
mod lease_test;
mod state;

use std::time::Duration;

use loglog_proto::{Length, Offset};
use tokio::time::{Instant, timeout_at};

use crate::append_error::AppendError;
use crate::log::Log;
use crate::state_machine::{Replica, ReplicaError, ReplicaOptions};
pub(crate) use state::is_lease;
use state::{Grants, Word};

/// A log up to this size is read from its start, to know at once whether the lease is free.
const READ_ALL: Length = Length::new(1 << 20);

/// One contender for a lease.
#[derive(Debug)]
pub struct Lease<L> {
    replica: Replica<L, Grants>,
    /// Drawn at random, so that a restarted program is another contender.
    me: u64,
    name: String,
    time: Duration,
    /// The newest entry of the lease, and when this contender saw it. `None` if it lies before the
    /// part of the log that was read.
    seen: (Option<Offset>, Instant),
    held: Option<Held>,
}

#[derive(Clone, Copy, Debug)]
struct Held {
    token: Offset,
    until: Instant,
}

/// Why it is not known who holds the lease.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LeaseError {
    /// The log could not be read.
    #[error(transparent)]
    Read(#[from] ReplicaError),
    /// An entry of the lease could not be appended, or its outcome is unknown. The next
    /// call finds out.
    #[error(transparent)]
    Append(#[from] AppendError),
}

impl<L: Log> Lease<L> {
    /// A contender for the lease `name` of this log. `time` is how long a grant lasts without a
    /// renewal, usually some seconds. After a holder dies, nobody holds the lease for that long. It
    /// should be many times what an append takes.
    ///
    /// In a log of over 1 MiB, the old entries are not read, and the lease counts as held
    /// for one `time`.
    ///
    /// # Errors
    /// [`LeaseError::Read`].
    pub async fn open(log: L, name: impl Into<String>, time: Duration) -> Result<Self, LeaseError> {
        let name = name.into();
        let ends = log.ends().await.map_err(ReplicaError::from)?;
        let is_all = ends.start == Offset::ZERO && ends.length() <= READ_ALL;
        let from = if is_all { Offset::ZERO } else { ends.end };
        let grants = Grants::new(&name, from);
        let replica = Replica::restore(log, grants, ReplicaOptions::default().at(from)).await?;
        Ok(Self {
            replica,
            me: rand::random(),
            name,
            time,
            seen: (None, Instant::now()),
            held: None,
        })
    }

    /// Takes the lease if it is free or was not renewed in time, and renews it if this contender
    /// holds it. Returns the token, or `None` if another contender holds it.
    ///
    /// # Errors
    /// [`LeaseError`]. Call again to find out whether the lease was taken.
    pub async fn try_acquire(&mut self) -> Result<Option<Offset>, LeaseError> {
        loop {
            self.look().await?;
            if self.replica.state().is_held_by(self.me) {
                return self.renew().await;
            }
            if self.free_at().is_some_and(|at| Instant::now() < at) {
                return Ok(None);
            }
            let seen = self.replica.at();
            let take = Word::Take { holder: self.me, time: self.time, seen };
            if let Some(token) = self.append(take).await? {
                return Ok(Some(token));
            }
        }
    }

    /// Waits until the lease is free, takes it and returns the token. Needs a tokio
    /// runtime with timers.
    ///
    /// # Errors
    /// As [`Lease::try_acquire`].
    pub async fn acquire(&mut self) -> Result<Offset, LeaseError> {
        loop {
            if let Some(token) = self.try_acquire().await? {
                return Ok(token);
            }
            // It was free for a moment: look again.
            let Some(at) = self.free_at() else { continue };
            // Until a renewal or a release comes; what others append may never pause.
            while self.replica.state().newest() == self.seen.0 && Instant::now() < at {
                if let Ok(next) = timeout_at(at, self.replica.next()).await {
                    self.skip_trimmed(next.map(drop)).await?;
                }
            }
        }
    }

    /// Extends the grant by `time` from now. Returns its token, or `None` if another contender has
    /// the lease. Call it at least every third of `time`.
    ///
    /// # Errors
    /// [`LeaseError`]. Call again while [`Lease::held`] returns the token.
    pub async fn renew(&mut self) -> Result<Option<Offset>, LeaseError> {
        self.look().await?;
        let Some(token) = self.replica.state().token_of(self.me) else {
            self.held = None;
            return Ok(None);
        };
        self.append(Word::Renew { token }).await
    }

    /// Releases the lease, so that the next contender need not wait. Does nothing if the lease
    /// is lost already.
    ///
    /// # Errors
    /// [`LeaseError`]. This contender no longer holds the lease, but others may have to wait until
    /// its time is over.
    pub async fn release(&mut self) -> Result<(), LeaseError> {
        self.held = None;
        self.look().await?;
        // A renewal that was given up may come in between, and then the release does not count.
        while let Some(token) = self.replica.state().token_of(self.me) {
            let seen = self.replica.at();
            self.append(Word::Release { token, seen }).await?;
            self.held = None;
        }
        Ok(())
    }

    /// The token, while the grant lasts by this contender's clock. Check it before each action that
    /// only the holder may take. It sends no request.
    #[must_use]
    pub fn held(&self) -> Option<Offset> {
        self.held.filter(|held| Instant::now() < held.until).map(|held| held.token)
    }

    /// The newest token, and when [`Lease::held`] stops returning it unless it is renewed.
    #[must_use]
    pub fn held_until(&self) -> Option<(Offset, Instant)> {
        self.held.map(|held| (held.token, held.until))
    }

    /// Reads the log to its end.
    async fn look(&mut self) -> Result<(), LeaseError> {
        let read = self.replica.catch_up().await;
        self.skip_trimmed(read.map(drop)).await?;
        let newest = self.replica.state().newest();
        if newest != self.seen.0 {
            // The time after the read and never before it, so that a contender waits too long
            // rather than too short.
            self.seen = (newest, Instant::now());
        }
        Ok(())
    }

    /// Begins anew at the log's end if `read` has met a trim. The lease then counts as another's.
    async fn skip_trimmed(&mut self, read: Result<(), ReplicaError>) -> Result<(), LeaseError> {
        let Err(ReplicaError::Trimmed { .. }) = read else { return Ok(read?) };
        *self = Self::open(self.replica.log().clone(), self.name.clone(), self.time).await?;
        Ok(())
    }

    /// When the lease may be taken; `None` if it is free now.
    fn free_at(&self) -> Option<Instant> {
        self.replica.state().lasts(self.time).map(|time| self.seen.1 + time)
    }

    /// Appends an entry of the lease and reads up to it. Returns the token, if this contender has
    /// the lease then.
    async fn append(&mut self, word: Word) -> Result<Option<Offset>, LeaseError> {
        let until = Instant::now() + self.time;
        let place = self.replica.log().append(word.encode(&self.name)).await?;
        let read = self.replica.catch_up_to(place.end).await;
        self.skip_trimmed(read.map(drop)).await?;
        let token = self.replica.state().token_of(self.me);
        self.held = token.map(|token| Held { token, until });
        Ok(token)
    }
}
