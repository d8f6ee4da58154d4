//! What the log contains, and the tables that a node derives from it.

pub mod append;
pub mod batch;
pub mod control;
pub mod names;
pub mod retention;
pub mod times;
pub mod waiters;
pub(crate) mod write_queue;
pub mod writers;
