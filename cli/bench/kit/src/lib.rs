//! What `loglog bench`, `loglog dev` and the comparison in `bench/` share: local clusters, the disk
//! probe and quantiles. Errors are messages for the user.
//!
//! It depends on no other crate of LogLog, so that the comparison need not compile a second node.
//! This crate is internal and makes no promise: any version may change it.

pub mod cluster;
pub mod disk;
pub mod folder;
pub mod process;
pub mod quantiles;
