//! The tables that hold streams, and their data from before the switch.

use std::ops::Range;

use loglog_gateway::blocks::Row;
use loglog_gateway::rows::{Checked, Field, Readable, Rows, Schema};
use redb::{ReadTransaction, ReadableTable};

use crate::chunks::{self, Chunk};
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
pub(crate) const ADVANCE_BYTES_MAX: u64 = 2 << 20;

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

    /// The streams that have the bytes of `range` in `stream`, each with its part, in their order.
    pub(crate) fn owners(
        &self,
        stream: &Stream,
        range: Range<u64>,
    ) -> Result<Vec<(u64, Range<u64>)>, StoreError> {
        let mut owners = vec![(stream.id, range.start.max(stream.base)..range.end)];
        let (mut parent, mut inherited) = (stream.parent, stream.base.min(range.end));
        while let Some(id) = parent.filter(|_| range.start < inherited) {
            let older = self.stream(id)?.ok_or(Damage::Index)?;
            owners.push((id, range.start.max(older.base)..inherited));
            (parent, inherited) = (older.parent, older.base.min(inherited));
        }
        Ok(owners.into_iter().rev().filter(|(_, part)| !part.is_empty()).collect())
    }

    /// Shows `visit` the stored chunks of the stream `id` that have a position in `range`, for as
    /// long as it returns true.
    pub(crate) fn walk_own(
        &self,
        id: u64,
        range: Range<u64>,
        mut visit: impl FnMut(Row) -> bool,
    ) -> Result<(), StoreError> {
        let Range { start: mut at, end } = range;
        if at >= end {
            return Ok(());
        }
        let mut chunks = self.chunks.starting_at(&(id, at + 1))?;
        while at < end {
            let chunk = chunks.next().transpose()?.filter(|((owner, _), _)| *owner == id);
            let ((_, chunk_end), (offset, is_last)) = chunk.ok_or(Damage::Index)?;
            let bytes = self.data.get(&offset)?.ok_or(Damage::Index)?;
            let base = chunk_end.checked_sub(bytes.len() as u64).filter(|base| *base <= at);
            if !visit(Chunk::inherited(offset, bytes).row(base.ok_or(Damage::Index)?, is_last)) {
                break;
            }
            at = chunk_end;
        }
        Ok(())
    }

    /// Before the switch: the chunks in `range`, each with whether an append or `range` ends there.
    pub(crate) fn stored(
        &self,
        stream: &Stream,
        range: Range<u64>,
    ) -> Result<Vec<(bytes::Bytes, bool)>, StoreError> {
        let mut found = Vec::new();
        for (id, part) in self.owners(stream, range)? {
            self.walk_own(id, part.clone(), |row| {
                let own = part.start.max(row.base.cast_unsigned())..part.end;
                let is_last = chunks::ends_append(&row) || row.bytes_so_far >= part.end;
                found.extend(chunks::slice(&row, &own).map(|bytes| (bytes, is_last)));
                true
            })?;
        }
        Ok(found)
    }

    /// Before the switch: the position `count` bytes or JSON messages after `position`.
    pub(crate) fn advance(
        &self,
        stream: &Stream,
        position: u64,
        count: u64,
    ) -> Result<Option<u64>, StoreError> {
        let is_boundary = match stream.is_boundary(position) {
            Some(is_boundary) => is_boundary,
            None => self.stored(stream, position - 1..position)?.iter().all(|it| it.0 == "\n"),
        };
        let mut advance = Advance::new(stream.format() == Format::Json, position, count);
        if is_boundary && count > 0 {
            let chunks =
                self.stored(stream, position..stream.tail.min(position + ADVANCE_BYTES_MAX))?;
            chunks.iter().all(|(bytes, is_last)| advance.pass(bytes, *is_last));
        }
        Ok(advance.position().filter(|_| is_boundary))
    }
}

/// Counts off bytes or JSON messages within one append.
pub(crate) struct Advance {
    is_json: bool,
    at: u64,
    left: u64,
}

impl Advance {
    pub(crate) const fn new(is_json: bool, position: u64, count: u64) -> Self {
        Self { is_json, at: position, left: count }
    }

    /// Takes the next chunk, and returns whether it wants another.
    pub(crate) fn pass(&mut self, bytes: &[u8], ends_append: bool) -> bool {
        if self.is_json {
            let wanted = usize::try_from(self.left).unwrap_or(usize::MAX);
            let lines = bytes.split_inclusive(|byte| *byte == b'\n').take(wanted);
            for line in lines.filter(|line| line.ends_with(b"\n")) {
                (self.at, self.left) = (self.at + line.len() as u64, self.left - 1);
            }
        } else {
            let taken = self.left.min(bytes.len() as u64);
            (self.at, self.left) = (self.at + taken, self.left - taken);
        }
        self.left > 0 && !ends_append
    }

    /// `None` if the append has ended too early.
    pub(crate) fn position(&self) -> Option<u64> {
        (self.left == 0).then_some(self.at)
    }
}
