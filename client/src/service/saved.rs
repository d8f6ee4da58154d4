//! The bytes of a snapshot in memory.

use std::collections::VecDeque;
use std::io::{self, Read, Write};

use bytes::{Buf as _, Bytes};

const CHUNK_BYTES: usize = 1 << 20;

/// A state's bytes between its program and the log. They lie in chunks, so that growing copies
/// nothing, and reading frees them.
#[derive(Clone, Debug, Default)]
pub struct SavedState {
    chunks: VecDeque<Bytes>,
    /// What follows the chunks.
    open: Vec<u8>,
}

impl SavedState {
    /// The number of bytes that are not read yet.
    #[must_use]
    pub fn unread(&self) -> usize {
        self.chunks.iter().map(Bytes::len).sum::<usize>() + self.open.len()
    }

    /// Adds bytes without a copy.
    pub fn push(&mut self, chunk: Bytes) {
        let both = [std::mem::take(&mut self.open).into(), chunk];
        self.chunks.extend(both.into_iter().filter(|it| !it.is_empty()));
    }

    /// The bytes that are not read yet, in their order.
    pub fn chunks(&self) -> impl Iterator<Item = &[u8]> {
        self.chunks.iter().map(|it| &it[..]).chain([&self.open[..]])
    }

    pub(super) fn pop(&mut self) -> Option<Bytes> {
        self.push(Bytes::new());
        self.chunks.pop_front()
    }
}

impl Write for SavedState {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.open.len() == CHUNK_BYTES {
            self.push(Bytes::new());
            self.open.reserve_exact(CHUNK_BYTES);
        }
        let count = bytes.len().min(CHUNK_BYTES - self.open.len());
        self.open.extend_from_slice(&bytes[..count]);
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for SavedState {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.chunks.is_empty() {
            self.push(Bytes::new());
        }
        let Some(chunk) = self.chunks.front_mut() else { return Ok(0) };
        let count = into.len().min(chunk.len());
        chunk.copy_to_slice(&mut into[..count]);
        if chunk.is_empty() {
            self.chunks.pop_front();
        }
        Ok(count)
    }
}
