//! Who gets in, and what it may do: certificates, tokens and rights, against real processes.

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
