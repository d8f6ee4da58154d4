//! Whole clusters in simulated time. Unoptimised they take six times as long, so run them with
//! the profile `checked`.

// Helpers of tests are tests: an unwrap that fails is a test that fails.
#![allow(clippy::unwrap_used, clippy::cast_possible_truncation)]

mod forks;
mod published;
mod storms;
