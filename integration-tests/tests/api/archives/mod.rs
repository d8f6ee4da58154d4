//! Retention, archives and copies, with real processes.

mod archive;
mod copy;
mod readers;
mod signals;
mod stores;
