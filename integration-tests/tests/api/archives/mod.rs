//! Retention, archives and copies, with real processes.

mod archive;
mod copy;
mod credentials;
mod first_start;
mod new_cluster;
mod readers;
mod signals;
mod stores;
