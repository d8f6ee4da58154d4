//! The tables that hold streams, and how a stream is read from them through its forks.

use std::ops::Range;

use redb::{Error, ReadableTable, TableDefinition};

use crate::command::Format;
use crate::rules::Stream;

/// A stream's id, and the position at which a chunk of it ends.
pub(crate) type ChunkKey = (u64, u64);
/// The chunk's key in [`DATA`], and whether an append ends with it.
pub(crate) type ChunkValue = (u64, bool);

pub(crate) const PATHS: TableDefinition<&str, u64> = TableDefinition::new("paths");
/// A [`Stream`] in MessagePack, by its id.
pub(crate) const STREAMS: TableDefinition<u64, &[u8]> = TableDefinition::new("streams");
pub(crate) const CHUNKS: TableDefinition<ChunkKey, ChunkValue> = TableDefinition::new("chunks");
/// The data of an entry, by its offset in the log.
pub(crate) const DATA: TableDefinition<u64, &[u8]> = TableDefinition::new("data");

/// A page ends with the chunk that reaches this size. It is what a slow reader holds in memory.
pub(crate) const PAGE_BYTES: u64 = 64 << 10;
/// How far a fork may reach into an append. Every gateway reads that much while all requests wait.
const ADVANCE_BYTES_MAX: u64 = 2 << 20;

/// The tables of a transaction that reads or writes.
pub(crate) struct Pages<P, B, C> {
    pub(crate) paths: P,
    pub(crate) streams: B,
    pub(crate) data: B,
    pub(crate) chunks: C,
}

impl<P, B, C> Pages<P, B, C>
where
    P: ReadableTable<&'static str, u64>,
    B: ReadableTable<u64, &'static [u8]>,
    C: ReadableTable<ChunkKey, ChunkValue>,
{
    pub(crate) fn at_path(&self, path: &str) -> Result<Option<Stream>, Error> {
        self.paths.get(path)?.map_or(Ok(None), |id| self.stream(id.value()))
    }

    pub(crate) fn stream(&self, id: u64) -> Result<Option<Stream>, Error> {
        let decoded = self.streams.get(id)?.map(|row| rmp_serde::from_slice(row.value()));
        decoded.transpose().map_err(|_| damaged(id))
    }

    /// Shows `visit` the bytes in `range` chunk by chunk, and whether an append ends there, for as
    /// long as it returns true.
    fn walk(
        &self,
        stream: &Stream,
        range: Range<u64>,
        mut visit: impl FnMut(&[u8], bool) -> bool,
    ) -> Result<(), Error> {
        // Each stream that has some of the bytes, with the end of these. The oldest comes last.
        let mut owners = vec![(stream.id, range.end)];
        let (mut parent, mut inherited) = (stream.parent, stream.base.min(range.end));
        while let Some(id) = parent.filter(|_| range.start < inherited) {
            let older = self.stream(id)?.ok_or_else(|| damaged(id))?;
            owners.push((id, inherited));
            (parent, inherited) = (older.parent, older.base.min(inherited));
        }
        let mut at = range.start;
        for (id, end) in owners.into_iter().rev() {
            let mut chunks = self.chunks.range((id, at + 1)..=(id, u64::MAX))?;
            while at < end {
                let (key, value) = chunks.next().ok_or_else(|| damaged(id))??;
                let ((_, chunk_end), (offset, is_last)) = (key.value(), value.value());
                let data = self.data.get(offset)?.ok_or_else(|| damaged(id))?;
                let (bytes, to) = (data.value(), chunk_end.min(end));
                let index =
                    |position| bytes.len().checked_sub(usize::try_from(chunk_end - position).ok()?);
                let (first, last) = index(at).zip(index(to)).ok_or_else(|| damaged(id))?;
                at = to;
                if !visit(&bytes[first..last], is_last || at == end) {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// The first page of `range`. Of JSON it has whole messages.
    pub(crate) fn page(&self, stream: &Stream, range: Range<u64>) -> Result<Vec<u8>, Error> {
        let mut page = Vec::new();
        self.walk(stream, range, |bytes, _| {
            page.extend_from_slice(bytes);
            (page.len() as u64) < PAGE_BYTES
        })?;
        Ok(page)
    }

    /// Whether a read or a fork may begin at `position`.
    pub(crate) fn is_boundary(&self, stream: &Stream, position: u64) -> Result<bool, Error> {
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
    ) -> Result<Option<u64>, Error> {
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

fn damaged(id: u64) -> Error {
    Error::Corrupted(format!("stream {id} is incomplete: start with an empty folder"))
}
