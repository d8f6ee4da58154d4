//! Gateways as real processes. They need the other programs: run `cargo test --workspace`.

// An unwrap that fails is a test that fails.
#![allow(clippy::unwrap_used)]

mod access;
mod crowds;
mod kit;
mod others;
mod restarts;
mod sharing;
