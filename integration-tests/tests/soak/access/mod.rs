//! Who gets in, and what it may do: certificates, tokens and rights, against real processes.

mod crowd;
mod flood;
mod peers;
mod rights;
mod rotation;
mod tokens;
