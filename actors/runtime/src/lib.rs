//! What actors run on: supervision, threads, statistics. Nothing here knows of a log.
//!
//! This crate is internal and makes no promise: any version may change it.

pub mod backoff;
pub mod catch;
pub mod context;
pub mod family;
pub mod faults;
pub mod guard;
pub mod handle;
pub mod histogram;
pub mod portions;
pub mod registry;
pub mod report;
pub mod stats;
pub mod supervisor;
pub mod thread;
mod waiting;
pub mod workers;
