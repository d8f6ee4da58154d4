//! A gateway that serves Kafka's clients from one log.
//!
//! This crate is internal and makes no promise: any version may change it. Run the program
//! `loglog-kafka`, or use `loglog-client`.
//!
//! ```text
//!     connection ─► requests ─► command ─► log ─► every gateway applies it to its state ─► answer
//!                      └─► Fetch ─► loose rows in memory, or blocks and large batches from a node
//! ```
//!
//! Nothing is decided before the log has ordered it, so any gateway can serve any partition.

#![warn(missing_docs)]

mod announcer;
mod audit;
mod checkpoint;
mod cleaning;
mod command;
mod committed;
mod compaction;
mod connection;
mod console;
mod directory;
mod error;
mod folder;
mod forgetting;
mod gateway;
mod health;
mod http;
mod lag;
mod legacy;
mod limits;
mod listeners;
mod log_reads;
mod metrics;
mod options;
mod presence;
mod read_ahead;
mod reader;
mod records;
mod replays;
mod replica;
mod reports;
mod requests;
mod retention;
mod rollouts;
mod rounds;
mod rows;
mod sasl;
mod series;
mod server;
mod service;
mod session;
mod settings;
mod slices;
mod stalls;
mod state;
mod store;
mod survey;
mod timers;
mod timing;
mod traffic;
mod upgrade;
mod web;

pub use error::GatewayError;
pub use options::{Address, Listener, Options};
pub use server::Server;

#[cfg(test)]
mod checkpoint_test;
#[cfg(test)]
mod cleaning_test;
#[cfg(test)]
mod compaction_test;
#[cfg(test)]
mod console_test;
#[cfg(test)]
mod consumers_test;
#[cfg(test)]
mod declared_test;
#[cfg(test)]
mod fetch_test;
#[cfg(test)]
mod forgetting_test;
#[cfg(test)]
mod formats_test;
#[cfg(test)]
mod groups_test;
#[cfg(test)]
mod inspection_test;
#[cfg(test)]
mod lag_test;
#[cfg(test)]
mod outages_test;
#[cfg(test)]
mod permissions_test;
#[cfg(test)]
mod presence_test;
#[cfg(test)]
mod producers_test;
#[cfg(test)]
mod records_test;
#[cfg(test)]
mod replica_test;
#[cfg(test)]
mod requests_test;
#[cfg(test)]
mod retention_test;
#[cfg(test)]
mod rounds_test;
#[cfg(test)]
mod scale_test;
#[cfg(test)]
mod store_test;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod time_test;
#[cfg(test)]
mod topics_test;
