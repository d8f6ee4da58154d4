//! Gateways as real processes.

mod access;
mod bodies;
mod clocks;
mod conditions;
mod crowds;
mod last;
mod names;
mod paths;
mod restores;
mod sharing;
mod stopping;
mod tier;
mod topics;
mod users;
