//! Retention, archives and copies, with real processes.

mod archive;
mod clock_jumps;
mod copy;
mod credentials;
mod expiry;
mod first_start;
mod last_copy;
mod new_cluster;
mod positions;
mod readers;
mod signals;
mod stores;
