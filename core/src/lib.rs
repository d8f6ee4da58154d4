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

pub mod admission;
pub mod append;
pub mod batch;
pub mod chunk;
pub mod consensus;
pub mod control;
pub mod copies;
pub mod effects;
pub mod favourite;
pub mod formation;
pub mod line;
pub mod membership;
pub mod names;
pub mod old_batches;
pub mod payloads;
pub mod repair;
pub mod retention;
pub mod silence;
pub mod sources;
pub mod start;
pub mod times;
pub mod transfer;
pub mod turns;
pub mod waiters;
pub mod witnesses;
mod write_queue;
pub mod writers;

pub use append::Append;
pub use consensus::{Consensus, ConsensusStatus, Moment, PeerProgress, Recovery, Role, Settings};
pub use effects::{Answer, Committed, Effect};
pub use times::Times;
pub use waiters::Waiters;
pub use write_queue::{Truncation, WriteGroup};
pub use writers::Writers;

#[cfg(test)]
mod cluster_test;
