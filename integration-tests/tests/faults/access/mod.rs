//! Who gets in, and what it may do: certificates, tokens and rights, against real processes.
//!
//! A test whose name begins with `n01` to `n36` is that negative test of the threat model.

mod admin;
mod certificates;
mod flood;
mod issuers;
mod neighbours;
mod peers;
mod rights;
mod rotation;
mod secrets;
mod wire;
