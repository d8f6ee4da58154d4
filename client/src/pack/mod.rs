//! Packs: several events in one entry, which share its 32 bytes and its round trip.
//!
//! [`PackBuilder`] makes packs. [`Pack`] and [`Entry::events`](crate::Entry::events) read them.
//! [`PackOptions`] offers two extras, which readers recognise by themselves:
//!
//! - **Compression** of all events together.
//! - **A checksum for each event.** The entry's CRC covers the payload from the append to the read.
//!   An event's checksum also covers it before and after: in the packer's memory, and wherever the
//!   pack is copied. It names the one event that has changed.
//!
//! Source: docs/reference/protocol.md#packs.

mod builder;
mod error;
mod events;
mod form;
mod lz4;
#[cfg(test)]
mod pack_test;

use std::fmt;

use loglog_proto::Offset;

pub use builder::PackBuilder;
pub use error::PackError;
pub use events::{Events, Pack};

/// Options of a pack. By default it has neither compression nor checksums.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct PackOptions {
    /// See [`Self::compression()`].
    pub compression: Compression,
    /// See [`Self::checksums()`].
    pub checksums: bool,
}

impl PackOptions {
    /// How the events are compressed.
    pub const fn compression(mut self, compression: Compression) -> Self {
        self.compression = compression;
        self
    }

    /// Gives each event a CRC-32C of its own, which takes 4 bytes.
    pub const fn checksums(mut self) -> Self {
        self.checksums = true;
        self
    }
}

/// How the events of a pack are compressed, all together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Compression {
    /// No compression.
    #[default]
    None,
    /// LZ4, unless the events would not become smaller.
    Lz4,
}

/// The position of an event in the log. Positions have the order of their events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EventPosition {
    /// The offset of its entry.
    pub entry: Offset,
    /// Its number in the entry, from 0.
    pub number: u32,
}

impl fmt::Display for EventPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.entry, self.number)
    }
}
