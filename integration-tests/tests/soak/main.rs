//! Tests that take long, flood the machine or measure time. One story a file.
//!
//! `.ci/soak` runs them one at a time, on an optimised build.

// Helpers of tests are tests: an unwrap that fails is a test that fails.
#![allow(clippy::unwrap_used, clippy::cast_possible_truncation)]

#[path = "../kit/mod.rs"]
mod kit;

mod access;
mod admin;
mod archives;
mod bench;
mod busy_poll;
mod far_follower;
mod floods;
mod forwarders;
mod gateway;
mod hostile;
mod kafka;
mod limits;
mod package;
mod peers;
mod python;
mod repair;
mod rounds;
mod slow_follower;
mod strangers;
mod thin_lines;
mod upgrades;
mod uploads;
