//! State machines: the same state in every program that applies the same entries.
//!
//! ```text
//!     log ──► Replica: apply, apply, apply … ──► state ──► snapshot ──► a later Replica
//! ```
//!
//! [`StateMachine`] is the program's part, [`Replica`] drives it. [`Replica::decide`] appends what
//! depends on the state.
//!
//! ```
//! # loglog_client::block_on(async {
//! use std::io::{self, Read, Write};
//!
//! use loglog_client::{ApplyError, Entry, Log, MemoryLog, Replica, ReplicaOptions, StateMachine};
//!
//! /// The sum of all numbers in the log.
//! #[derive(Default)]
//! struct Sum(i64);
//!
//! impl StateMachine for Sum {
//!     fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError> {
//!         // An entry of somebody else must not stop all replicas.
//!         let text = std::str::from_utf8(&entry.payload).unwrap_or_default();
//!         self.0 = self.0.saturating_add(text.parse().unwrap_or(0));
//!         Ok(())
//!     }
//!
//!     fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
//!         to.write_all(&self.0.to_le_bytes())
//!     }
//!
//!     fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
//!         let mut bytes = [0; 8];
//!         from.read_exact(&mut bytes)?;
//!         self.0 = i64::from_le_bytes(bytes);
//!         Ok(())
//!     }
//! }
//!
//! let log = MemoryLog::new();
//! # let dir = tempfile::tempdir()?;
//! # let path = dir.path().join("sum.snapshot");
//! let options = ReplicaOptions::default().snapshot(path);
//! let mut replica = Replica::open(log.clone(), Sum::default(), options.clone()).await?;
//!
//! log.append("40").await?;
//! let mine = log.append("2").await?;
//! replica.catch_up_to(mine.end).await?; // reads what was just written
//! assert_eq!(replica.state().0, 42);
//!
//! replica.snapshot()?;
//! drop(replica);
//! let replica = Replica::open(log, Sum::default(), options).await?; // from the snapshot
//! assert_eq!(replica.state().0, 42);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! # }).unwrap();
//! ```
//!
//! # Snapshot, then trim
//!
//! With a snapshot, a replica can start without the beginning of the log. To trim without loss:
//!
//! 1. Every replica calls [`Replica::snapshot`], which returns an offset.
//! 2. [`Log::trim`](crate::Log::trim) removes what lies before the lowest of these offsets.
//!
//! After that, a new replica, or one without its snapshot, needs a copy of another replica's file.
//!
//! Source: docs/reference/format.md#snapshots-of-state-machines.

mod decide;
mod error;
mod file;
#[cfg(test)]
mod file_test;
mod header;
mod replica;
#[cfg(test)]
mod replica_test;

use std::io::{self, Read, Write};

use crate::read::Entry;

pub use error::{DecideError, ReplicaError, SnapshotError};
pub use replica::{Replica, ReplicaOptions};

/// Why an entry could not be applied: any error, also `"words".into()`.
pub type ApplyError = Box<dyn std::error::Error + Send + Sync>;

/// A state that depends on the log alone.
pub trait StateMachine {
    /// Applies the next data entry. Every replica gets the same entries in the same order, and each
    /// one once. After a start from a snapshot, it gets the later ones only.
    ///
    /// The new state must depend on nothing but the old one and the entry: no clock, no random
    /// numbers, no settings, no order of a `HashMap`. Otherwise replicas differ. There must be no
    /// side effects, such as mails or appends, since every replica applies the entry, and perhaps
    /// again after a restart.
    ///
    /// # Errors
    /// An error stops the replica for good. Entries that make no sense, or belong to another
    /// program, are not errors: skip them, in the same way in every replica.
    fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError>;

    /// Writes the whole state. It needs neither length nor checksum, since the file has both.
    ///
    /// # Errors
    /// That of `to`, or why the state cannot be written.
    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()>;

    /// Reads the state that [`StateMachine::snapshot`] wrote, up to its end. The bytes have been
    /// checked. `self` is as it was given to [`Replica::open`].
    ///
    /// # Errors
    /// The bytes are not a state of this program, or of another version.
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()>;
}
