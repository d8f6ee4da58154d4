//! The commands of `loglog` that show and manage a cluster.
//!
//! No entry passes them, so this crate is built without optimisation.
//!
//! It is internal and makes no promise: any version may change it. Run `loglog`.

#![cfg_attr(not(test), deny(clippy::print_stderr, clippy::print_stdout))]

pub mod actors;
pub mod certs;
pub mod data;
pub mod end;
pub mod fault;
pub mod leader;
pub mod members;
pub mod services;
pub mod setup;
pub mod status;
pub mod top;
pub mod trim;
pub mod upgrade;
