//! Decides what an archived log needs of its archive: for restores, expiry and takeovers.
//!
//! Unlike `loglog-archive`, it reads control entries and the gateways' checkpoints.
//!
//! Source: docs/internals/tier.md.

pub mod controls;
pub mod needs;
pub mod read_back;
pub mod window;
