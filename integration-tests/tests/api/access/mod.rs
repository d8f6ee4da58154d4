//! Who gets in, and what it may do: certificates, tokens and rights, against real processes.

mod admin;
mod certificates;
mod crowds;
mod file;
mod gateways;
mod neighbours;
mod peers;
mod rights;
mod secrets;
mod start;
mod tokens;
mod wire;
