//! Retention, archives and copies, with real processes.
//!
//! The target has the name of the one in `integration-tests/tests`, so that `cargo test --test
//! integration` builds both programs.

// An unwrap that fails is a test that fails.
#![allow(clippy::unwrap_used, clippy::cast_possible_truncation)]

mod archive;
mod copy;
mod kit;
mod readers;
mod restore;
mod retention;
mod s3;
