//! Gateways as real processes.

mod access;
mod crowds;
mod others;
mod restarts;
mod stores;
