//! Retention, archives and copies, with real processes.

mod copy;
mod retention;
mod s3;
