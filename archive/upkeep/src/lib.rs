//! Decides what an archived log needs of its archive: for restores, expiry and takeovers.
//!
//! Unlike `loglog-archive`, it reads control entries and the gateways' checkpoints.
//!
//! Source: docs/internals/tier.md and docs/internals/last-copy.md.

pub mod check;
pub mod controls;
pub mod forget;
pub mod needs;
pub mod origin;
pub mod read_back;
pub mod takeover;
pub mod window;
