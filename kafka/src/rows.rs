//! What a store holds of a batch, and of an aborted transaction. These bytes are a format.

use bytes::{Buf as _, Bytes};
use loglog_gateway::rows::Field;

use crate::state::topics::PartitionId;

/// The `timestamp_max` of a transaction's marker, which no search by time finds.
pub(crate) const NO_TIMESTAMP: i64 = i64::MIN;

/// A batch. All numbers but `timestamp_max` rise from row to row, so each can be searched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    /// Its first and its last offset in the partition.
    pub(crate) base: i64,
    pub(crate) last: i64,
    /// The offset of its entry in the log.
    pub(crate) at: u64,
    /// Of this batch and all before it, as they were produced.
    pub(crate) bytes_so_far: u64,
    pub(crate) timestamp_max: i64,
    /// The highest timestamp of this batch and all before it.
    pub(crate) timestamp_peak: i64,
    pub(crate) body: Body,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Body {
    Inline(Bytes),
    InLog { offset: u64, length: usize },
}

/// The batches of `producer` from offset `first` up to `marker` are aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Abort {
    pub(crate) marker: i64,
    pub(crate) producer: i64,
    pub(crate) first: i64,
    /// No transaction with a later marker began before this offset, so a search can end here.
    pub(crate) stable_end: i64,
}

impl Body {
    pub(crate) const fn len(&self) -> usize {
        match self {
            Self::Inline(bytes) => bytes.len(),
            Self::InLog { length, .. } => *length,
        }
    }
}

impl Row {
    pub(crate) const fn memory(&self) -> usize {
        size_of::<Self>() + if let Body::Inline(bytes) = &self.body { bytes.len() } else { 0 }
    }
}

impl Field for PartitionId {
    fn put(&self, bytes: &mut Vec<u8>) {
        self.topic.put(bytes);
        bytes.extend(self.index.to_be_bytes());
    }
    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Some(Self { topic: Field::take(bytes)?, index: bytes.try_get_i32().ok()? })
    }
}

impl Field for Row {
    fn put(&self, bytes: &mut Vec<u8>) {
        bytes.reserve(self.memory());
        (self.base, self.last).put(bytes);
        (self.at, self.bytes_so_far).put(bytes);
        (self.timestamp_max, self.timestamp_peak).put(bytes);
        matches!(self.body, Body::Inline(_)).put(bytes);
        match &self.body {
            Body::Inline(batch) => bytes.extend_from_slice(batch),
            Body::InLog { offset, length } => (*offset, *length as u64).put(bytes),
        }
    }
    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let (base, last) = Field::take(bytes)?;
        let (at, bytes_so_far) = Field::take(bytes)?;
        let (timestamp_max, timestamp_peak) = Field::take(bytes)?;
        let body = if Field::take(bytes)? {
            Body::Inline(Bytes::copy_from_slice(std::mem::take(bytes)))
        } else {
            let (offset, length): (u64, u64) = Field::take(bytes)?;
            Body::InLog { offset, length: length.try_into().ok()? }
        };
        Some(Self { base, last, at, bytes_so_far, timestamp_max, timestamp_peak, body })
    }
}

impl Field for Abort {
    fn put(&self, bytes: &mut Vec<u8>) {
        ((self.marker, self.producer), (self.first, self.stable_end)).put(bytes);
    }
    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let ((marker, producer), (first, stable_end)) = Field::take(bytes)?;
        Some(Self { marker, producer, first, stable_end })
    }
}
