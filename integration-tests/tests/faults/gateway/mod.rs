//! Gateways as real processes.

mod access;
mod crowds;
mod nginx;
mod others;
mod restarts;
mod stores;
