//! What every listening port needs to keep the promise of docs/limits.md, in nodes and gateways.
//!
//! This crate is internal and makes no promise: any version may change it.

pub mod limits;
mod owner;
pub mod rights;
mod scheduler;

pub use owner::Owner;
pub use scheduler::{Scheduler, Turns};
