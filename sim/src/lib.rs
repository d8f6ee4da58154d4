//! A simulator that runs LogLog itself: nodes and clients as in production, on simulated machines,
//! in one thread, from one seed.
//!
//! [`check_service`] and [`check`] test your own state machine (docs/simulation.md). All else is
//! for tests of LogLog.
//!
//! ```text
//!     story ─► machines: threads, disk, clock, power ─┐
//!         └──► network: latency, bandwidth, cuts ─────┴─► transcript: equal for equal seeds
//! ```
//!
//! Time moves when nobody has anything to do, so an hour takes seconds. What nodes and clients ask
//! of the operating system is answered by [`Machine`] and [`Network`] through `loglog-platform`,
//! and by functions that take the place of the C library's for time, randomness and sleep.

mod chance;
mod check;
pub mod cluster;
pub mod faults;
mod machine;
mod network;
mod os;
mod simulation;
mod transcript;

pub use chance::Seed;
pub use check::{Check, Host, ServiceCheck, check, check_service};
pub use machine::{Machine, Process};
pub use network::{Ear, Network, Quality, Said};
pub use os::elapsed;
pub use simulation::{Run, World, run};
pub use transcript::{Detail, Transcript};
