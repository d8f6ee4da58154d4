//! Gateways as real processes.

mod access;
mod crowds;
mod manual;
mod nginx;
mod others;
mod restarts;
mod stores;
