//! LogLog's actors: thin shells around `core`, and the supervisor that restarts what fails.
//!
//! This crate is internal and makes no promise: any version may change it. Use `loglog-node` to run
//! a node in your program. What a program can reach through that crate, such as the settings, keeps
//! its promise.
//!
//! ARCHITECTURE.md says which actors there are, and what happens when one fails.
//!
//! Owns:   threads, mailboxes, sockets, restarts.
//! Never:  decides anything that a unit test could not reach without a runtime: that is `core`'s.

mod access;
pub mod admin;
pub mod connection;
mod failure;
pub mod log;
pub mod measures;
mod messages;
pub mod node;
mod parts;
pub mod peer;
mod repair;
pub mod settings;
pub mod state;
pub mod ticket;
mod tree;
pub mod view;

pub use admin::health::Health;
pub use connection::local_port::{LocalChannels, LocalPort};
pub use loglog_ingress::AUDIT_TAG;
pub use loglog_ingress::hosts::{HostPattern, Hosts};
pub use loglog_runtime::thread::start_system;
pub use node::{Node, NodeError, NodeOptions};
pub use parts::{Host, Part};
pub use state::LogControl;
