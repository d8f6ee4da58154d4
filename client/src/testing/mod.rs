//! Fake nodes and logs for the client's tests.

pub(crate) mod clock;
pub(crate) mod cluster;
pub(crate) mod fake_log;
pub(crate) mod node;
