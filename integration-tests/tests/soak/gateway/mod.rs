//! Gateways as real processes.

mod crowds;
mod others;
mod restarts;
mod scale;
mod sharing;
mod tokens;
