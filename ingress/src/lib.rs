//! What every listening port needs to keep the promise of docs/limits.md, in nodes and gateways.
//!
//! This crate is internal and makes no promise: any version may change it.

mod accept;
pub mod audit;
mod connections;
pub mod console;
pub mod counted;
mod counters;
mod handshake;
pub mod hosts;
pub mod issuer;
pub mod jwt_key;
pub mod limits;
mod owner;
pub mod permissions;
mod quota;
pub mod rights;
mod scheduler;
pub mod scram;
pub mod seldom;
mod threads;

pub use accept::{ConnectionTasks, Incoming};
pub use connections::{ConnectionTable, Slot};
pub use counters::{Limit, LimitCounter, LimitCounters, LimitWarning};
pub use handshake::shake_hands;
pub use owner::Owner;
pub use quota::{Permit, Quota, Recall};
pub use scheduler::{Scheduler, Turns};
pub use threads::socket_threads;

/// The `slog` tag of audit records that a flood of other records must not push out of a queue.
pub const AUDIT_TAG: &str = "audit";
