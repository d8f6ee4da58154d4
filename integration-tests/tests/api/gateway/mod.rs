//! Gateways as real processes.

mod access;
mod bodies;
mod crowds;
mod paths;
mod sharing;
mod stopping;
