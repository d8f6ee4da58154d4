//! An entry, as readers get it.

use std::time::SystemTime;

use bytes::Bytes;
use loglog_proto::{Offset, Sequence, TermTag, WriterId};

use crate::pack::{Events, Pack, PackError};

/// A data entry. Two are equal wherever reading began: [`Entry::time`] is not compared.
#[derive(Clone, Debug, Eq)]
pub struct Entry {
    /// The offset of its first byte.
    pub offset: Offset,
    /// The offset after its last byte, where reading continues.
    pub end: Offset,
    /// The tag of its term.
    pub term: TermTag,
    /// The writer that appended it.
    pub writer: WriterId,
    /// The writer's sequence for it.
    pub sequence: Sequence,
    /// The time mark before it, by the leader's clock: it was appended within a minute after that.
    /// `None` until the reader has passed a mark, and where an old version wrote the log.
    pub time: Option<SystemTime>,
    /// The payload. It is a slice of what one read returned and keeps all of that in memory. Copy
    /// what you keep for long.
    pub payload: Bytes,
}

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        let place = |it: &Self| (it.offset, it.end, it.term, it.writer, it.sequence);
        place(self) == place(other) && self.payload == other.payload
    }
}

impl Entry {
    /// Whether a service has appended it for itself. Readers get such entries only if they
    /// [ask for them](crate::Client::with_service_entries).
    #[must_use]
    pub const fn is_service(&self) -> bool {
        loglog_proto::service::is_marked(self.writer, self.sequence)
    }

    /// Whether it takes, renews or releases a [`Lease`](crate::Lease). Such entries reach every
    /// reader, and most readers skip them. The payload alone decides, as it does for contenders.
    #[must_use]
    pub fn is_lease(&self) -> bool {
        crate::lease::is_lease(&self.payload)
    }

    /// The events that a [`PackBuilder`](crate::PackBuilder) packed into it. Their checksums are
    /// checked, if they have some.
    ///
    /// # Errors
    /// [`PackError`], also if the payload is not a pack.
    pub fn events(&self) -> Result<Events, PackError> {
        Pack::events(self.offset, &self.payload)
    }

    /// As [`Entry::events`], without checking the events' checksums.
    ///
    /// # Errors
    /// As [`Entry::events`], except [`PackError::Checksum`].
    pub fn events_unchecked(&self) -> Result<Events, PackError> {
        Pack::events_unchecked(self.offset, &self.payload)
    }
}
