//! Gateways as real processes.

mod access;
mod crowds;
mod manual;
mod nginx;
mod others;
mod outages;
mod restarts;
mod stores;
