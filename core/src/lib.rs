//! LogLog's decisions, as plain state machines.
//!
//! This crate is internal and makes no promise: any version may change it. Use `loglog-node` to run
//! a node in your program.
//!
//! Owns:   every decision of a node: consensus, group commit, the writers' table, the upload
//!         buffer, waiters.
//! Never:  imports a runtime, opens a socket or a file, reads a clock or draws a random number of
//!         its own: time, randomness and completed effects are passed in, so that a simulator
//!         drives what production runs.

pub mod cluster;
pub mod consensus;
pub mod effects;
pub mod log;
pub mod payloads;
pub mod recovery;
pub mod replication;

pub use consensus::{Consensus, ConsensusStatus, Moment, PeerProgress, Recovery, Role, Settings};
pub use effects::{Answer, Committed, Effect};
pub use log::append::Append;
pub use log::times::Times;
pub use log::waiters::Waiters;
pub use log::write_queue::{Truncation, WriteGroup};
pub use log::writers::Writers;

#[cfg(test)]
mod cluster_test;
