//! Replicated services: you write `apply`, and every program gets the same state.
//!
//! ```
//! # loglog_client::block_on(async {
//! use loglog_client::{ApplyError, MemoryLog, Replicated, Service};
//!
//! #[derive(Default, serde::Serialize, serde::Deserialize)]
//! struct Sum(i64);
//!
//! impl Service for Sum {
//!     type Command = i64;
//!     type Output = i64;
//!
//!     fn apply(&mut self, number: i64) -> Result<i64, ApplyError> {
//!         self.0 = self.0.saturating_add(number);
//!         Ok(self.0)
//!     }
//! }
//!
//! let log = MemoryLog::new();
//! let here = Replicated::open(log.client(), "sum", Sum::default()).await?;
//! let there = Replicated::open(log.client(), "sum", Sum::default()).await?;
//! assert_eq!(here.propose(40).await?, 40);
//! assert_eq!(there.propose(2).await?, 42);
//! assert_eq!(here.read(|sum| sum.0).await?, 42);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! # }).unwrap();
//! ```
//!
//! `docs/state-machines.md` is the guide, and `docs/internals/services.md` says how it works.

mod error;
mod feed;
mod format;
mod keeper;
mod link;
mod options;
mod proposals;
mod replicated;
mod saved;
#[cfg(test)]
mod tests;
mod turns;

use std::io::{self, Read, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

pub use self::error::{Effect, ProposeError, ServiceError};
pub use self::format::COMMAND_BYTES_MAX;
pub use self::options::ServiceOptions;
pub use self::replicated::Replicated;
use crate::state_machine::ApplyError;

/// A service without its types, for the Python package, the simulator and the command line. Any
/// version may change this.
#[doc(hidden)]
pub mod untyped {
    pub use super::feed::{Command, Feed, Step};
    pub use super::format::{commands_in, hold_name};
    pub use super::link::Link;
    pub use super::saved::SavedState;
}

/// A state that only its own commands change. [`Replicated`] runs it.
pub trait Service: Snapshot + Send + Sync + 'static {
    /// What callers propose. The log has it as MessagePack, with the names of fields and variants.
    type Command: Serialize + DeserializeOwned + Send;

    /// What the proposer gets back. It never leaves its program.
    type Output: Send + 'static;

    /// Carries out the next command. Every replica gets the same commands in the same order.
    ///
    /// The new state must depend on nothing but the old one and the command: no clock, no random
    /// numbers, no settings, no order of a `HashMap`. There must be no side effects.
    ///
    /// # Errors
    /// An error or a panic stops every replica at this command, until the program is corrected. So
    /// to refuse a command, return `Ok` with an output that says so.
    fn apply(&mut self, command: Self::Command) -> Result<Self::Output, ApplyError>;
}

/// A state that can be written and read as a whole. Every type that serde can write and read has
/// this already, as MessagePack with the names of fields.
pub trait Snapshot: Sized {
    /// Writes the whole state. Commands wait meanwhile.
    ///
    /// # Errors
    /// Why the state cannot be written.
    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()>;

    /// Reads what [`Snapshot::snapshot`] wrote. The bytes have been checked.
    ///
    /// # Errors
    /// The bytes are those of another program or version.
    fn restore(from: &mut dyn Read) -> io::Result<Self>;
}

impl<T: Serialize + DeserializeOwned> Snapshot for T {
    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
        rmp_serde::encode::write_named(to, self).map_err(io::Error::other)
    }

    fn restore(from: &mut dyn Read) -> io::Result<Self> {
        rmp_serde::from_read(from).map_err(io::Error::other)
    }
}
