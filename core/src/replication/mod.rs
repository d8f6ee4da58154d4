//! Copying log bytes between nodes outside of Raft: from whom, how fast, and with which checks.

pub mod chunk;
pub mod copies;
pub mod favourite;
pub mod link;
pub mod old_batches;
pub mod silence;
pub mod sources;
pub mod transfer;
pub mod turns;
