//! The tables that hold streams, and how a stream is read from them through its forks.

use std::ops::Range;

use loglog_gateway::rows::{Checked, Field, Readable, Rows, Schema};
use redb::{ReadTransaction, ReadableTable};

use crate::command::Format;
use crate::error::{Damage, StoreError};
use crate::rules::Stream;

/// A stream's id, and the position at which a chunk of it ends.
type ChunkKey = (u64, u64);
/// The chunk's key in [`DATA`], and whether an append ends with it.
type ChunkValue = (u64, bool);

pub(crate) const PATHS: Schema<String, u64> = Schema::new("paths");
/// A [`Stream`] in MessagePack, by its id.
pub(crate) const STREAMS: Schema<u64, Stream> = Schema::new("streams");
pub(crate) const CHUNKS: Schema<ChunkKey, ChunkValue> = Schema::new("chunks");
/// The data of an entry, by its offset in the log.
pub(crate) const DATA: Schema<u64, Vec<u8>> = Schema::by_entry("data");

/// A page ends with the chunk that reaches this size. It is what a slow reader holds in memory.
pub(crate) const PAGE_BYTES: u64 = 64 << 10;
/// How far a fork may reach into an append. Every gateway reads that much while all requests wait.
const ADVANCE_BYTES_MAX: u64 = 2 << 20;

/// The tables of a transaction that reads or writes.
pub(crate) struct Pages<T> {
    pub(crate) paths: Rows<T, String, u64>,
    pub(crate) streams: Rows<T, u64, Stream>,
    pub(crate) data: Rows<T, u64, Vec<u8>>,
    pub(crate) chunks: Rows<T, ChunkKey, ChunkValue>,
}

pub(crate) type View = Pages<Readable>;

impl Field for Stream {
    fn put(&self, bytes: &mut Vec<u8>) {
        rmp_serde::encode::write(bytes, self).expect("a vector takes every stream");
    }
    fn take(bytes: &mut &[u8]) -> Option<Self> {
        rmp_serde::from_slice(std::mem::take(bytes)).ok()
    }
}

impl View {
    pub(crate) fn open(transaction: &ReadTransaction) -> Result<Self, StoreError> {
        Ok(Self {
            paths: PATHS.read(transaction)?,
            streams: STREAMS.read(transaction)?,
            data: DATA.read(transaction)?,
            chunks: CHUNKS.read(transaction)?,
        })
    }
}

impl<T: ReadableTable<&'static [u8], Checked>> Pages<T> {
    pub(crate) fn at_path(&self, path: &str) -> Result<Option<Stream>, StoreError> {
        let Some(id) = self.paths.get(&path.to_owned())? else { return Ok(None) };
        Ok(Some(self.stream(id)?.ok_or(Damage::Index)?))
    }

    pub(crate) fn stream(&self, id: u64) -> Result<Option<Stream>, StoreError> {
        self.streams.get(&id)
    }

    /// Shows `visit` the bytes in `range` chunk by chunk, and whether an append ends there, for as
    /// long as it returns true.
    pub(crate) fn walk(
        &self,
        stream: &Stream,
        range: Range<u64>,
        mut visit: impl FnMut(&[u8], bool) -> bool,
    ) -> Result<(), StoreError> {
        // Each stream that has some of the bytes, with the end of these. The oldest comes last.
        let mut owners = vec![(stream.id, range.end)];
        let (mut parent, mut inherited) = (stream.parent, stream.base.min(range.end));
        while let Some(id) = parent.filter(|_| range.start < inherited) {
            let older = self.stream(id)?.ok_or(Damage::Index)?;
            owners.push((id, inherited));
            (parent, inherited) = (older.parent, older.base.min(inherited));
        }
        let mut at = range.start;
        for (id, end) in owners.into_iter().rev() {
            let mut chunks = self.chunks.starting_at(&(id, at + 1))?;
            while at < end {
                let chunk = chunks.next().transpose()?.filter(|((owner, _), _)| *owner == id);
                let ((_, chunk_end), (offset, is_last)) = chunk.ok_or(Damage::Index)?;
                let bytes = self.data.get(&offset)?.ok_or(Damage::Index)?;
                let to = chunk_end.min(end);
                let index =
                    |position| bytes.len().checked_sub(usize::try_from(chunk_end - position).ok()?);
                let (first, last) = index(at).zip(index(to)).ok_or(Damage::Index)?;
                at = to;
                if !visit(&bytes[first..last], is_last || at == end) {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// The first page of `range`. Of JSON it has whole messages.
    pub(crate) fn page(&self, stream: &Stream, range: Range<u64>) -> Result<Vec<u8>, StoreError> {
        let mut page = Vec::new();
        self.walk(stream, range, |bytes, _| {
            page.extend_from_slice(bytes);
            (page.len() as u64) < PAGE_BYTES
        })?;
        Ok(page)
    }

    /// Whether a read or a fork may begin at `position`.
    pub(crate) fn is_boundary(&self, stream: &Stream, position: u64) -> Result<bool, StoreError> {
        if stream.format() != Format::Json || position == 0 || position >= stream.tail {
            return Ok(position <= stream.tail);
        }
        Ok(self.page(stream, position - 1..position)? == b"\n")
    }

    /// The position `count` bytes or JSON messages after `position`, within one append.
    pub(crate) fn advance(
        &self,
        stream: &Stream,
        position: u64,
        count: u64,
    ) -> Result<Option<u64>, StoreError> {
        if !self.is_boundary(stream, position)? {
            return Ok(None);
        }
        let is_json = stream.format() == Format::Json;
        let (mut at, mut left) = (position, count);
        self.walk(
            stream,
            position..stream.tail.min(position + ADVANCE_BYTES_MAX),
            |bytes, is_last| {
                let mut taken = bytes.len() as u64;
                if is_json {
                    let wanted = usize::try_from(left).unwrap_or(usize::MAX);
                    let lines = bytes.split_inclusive(|byte| *byte == b'\n').take(wanted);
                    let lines = lines.filter(|line| line.ends_with(b"\n"));
                    taken = lines.inspect(|_| left -= 1).map(|line| line.len() as u64).sum();
                } else {
                    taken = taken.min(left);
                    left -= taken;
                }
                at += taken;
                left > 0 && !is_last
            },
        )?;
        Ok((left == 0).then_some(at))
    }
}
