//! Retention, archives and copies, with real processes.

mod archive;
mod copy;
mod credentials;
mod first_start;
mod readers;
mod signals;
mod stores;
