//! Gateways as real processes.

mod access;
mod crowds;
mod sharing;
