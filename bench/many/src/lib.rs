//! What the comparisons of `bench/run` share: starting servers, Redis's protocol, and numbers.
//! Errors are messages for the user.

pub mod cluster;
pub mod launch;
pub mod resp;
pub mod stats;
