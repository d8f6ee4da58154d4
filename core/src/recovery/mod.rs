//! What a starting node reads from its log, and what it does about damage.

pub mod repair;
pub mod start;
pub mod witnesses;
