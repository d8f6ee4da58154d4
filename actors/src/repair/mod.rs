//! Damage: found, and repaired from another node's copy.

pub(crate) mod check;
pub(crate) mod online;
pub(crate) mod repairer;
pub(crate) mod snapshot;
pub(crate) mod source;
mod sources;
