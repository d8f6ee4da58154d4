//! What actors run on: supervision, threads, statistics. Nothing here knows of a log.

pub mod backoff;
pub(crate) mod catch;
pub(crate) mod clock;
pub mod context;
pub(crate) mod fair;
pub mod family;
pub mod faults;
pub mod guard;
pub mod handle;
pub mod histogram;
pub(crate) mod portions;
pub mod registry;
pub mod report;
pub(crate) mod seldom;
pub mod stats;
pub mod supervisor;
pub(crate) mod thread;
pub(crate) mod waiting;
pub(crate) mod workers;
