//! Retention, archives and copies, with real processes.

mod archive;
mod copy;
mod holds;
mod positions;
mod readers;
mod restore;
mod retention;
mod s3;
mod signals;
