//! The manual is true: its reference is made from the code, its links lead somewhere, and its
//! examples print what it shows.

mod admin_api;
mod cli;
mod configuration;
mod errors;
mod links;
mod metrics;
mod reference;
mod sessions;
mod votes;
