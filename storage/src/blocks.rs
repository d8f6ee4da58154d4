//! Buffers for direct I/O: whole blocks at block-aligned addresses.

/// The unit of writing: what a disk takes without reading first, and a page of memory.
pub(crate) const BLOCK: usize = 4096;

/// A disk writes a sector as a whole or not at all.
pub(crate) const SECTOR: usize = 512;

/// The most zeros that [`zeros`] returns.
pub(crate) const ZEROS_MAX: usize = 1 << 20;

/// A buffer is replaced if less than this part of it would be used, so that one large group does
/// not hold its memory for ever.
const KEPT_FOR: usize = 4;
const KEPT_BELOW: usize = 128 << 10;
/// Large buffers come in steps of this size, so that one serves groups of a similar size.
const STEP: usize = 128 << 10;

#[repr(align(4096))]
struct Zeros([u8; ZEROS_MAX]);

static ZEROS: Zeros = Zeros([0; ZEROS_MAX]);

/// `count` zeros at a block-aligned address; at most [`ZEROS_MAX`].
pub(crate) fn zeros(count: usize) -> &'static [u8] {
    &ZEROS.0[..count]
}

/// As `bytes.resize(len, 0)`. Builds for tests run that byte by byte, without optimisation: it took
/// 40 % of the simulator's time.
pub(crate) fn resize(bytes: &mut Vec<u8>, len: usize) {
    bytes.truncate(len);
    while bytes.len() < len {
        bytes.extend_from_slice(zeros((len - bytes.len()).min(ZEROS_MAX)));
    }
}

/// The start of the block that holds `position`.
pub(crate) const fn block_of(position: u64) -> u64 {
    position - position % BLOCK as u64
}

/// The end of the block that holds the byte before `position`.
pub(crate) const fn blocks_to(position: u64) -> u64 {
    position.next_multiple_of(BLOCK as u64)
}

/// Bytes to be written in whole blocks.
#[derive(Debug, Default)]
pub(crate) struct BlockBuffer {
    memory: Vec<u8>,
    /// The first aligned byte.
    begin: usize,
}

impl BlockBuffer {
    /// Empties the buffer and reserves space for `bytes`, rounded up to whole blocks.
    pub(crate) fn empty_for(&mut self, bytes: usize) {
        let wanted = (bytes + BLOCK).next_multiple_of(if bytes >= STEP / 2 { STEP } else { BLOCK });
        self.memory.clear();
        if self.memory.capacity() < wanted
            || self.memory.capacity() > KEPT_FOR * wanted.max(KEPT_BELOW)
        {
            // Allocated anew, since growing would copy the old content.
            self.memory = Vec::with_capacity(wanted);
        }
        self.begin = self.memory.as_ptr().align_offset(BLOCK);
        resize(&mut self.memory, self.begin);
    }

    /// To append to. It must not grow beyond what [`BlockBuffer::empty_for`] reserved.
    pub(crate) const fn memory(&mut self) -> &mut Vec<u8> {
        &mut self.memory
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.memory[self.begin..]
    }

    /// Replaces everything from `at` on with as many `bytes` as fit, and returns their number. That
    /// does not depend on the buffer's address, which differs between two runs of a simulation.
    pub(crate) fn put_at(&mut self, at: usize, bytes: &[u8]) -> usize {
        let count = bytes.len().min(self.memory.capacity().saturating_sub(BLOCK + at));
        self.memory.truncate(self.begin + at);
        self.memory.extend_from_slice(&bytes[..count]);
        count
    }

    pub(crate) fn overwrite_start(&mut self, bytes: &[u8]) {
        self.memory[self.begin..][..bytes.len()].copy_from_slice(bytes);
    }

    /// Fills the last block with zeros.
    pub(crate) fn fill_block(&mut self) {
        let filled = self.bytes().len().next_multiple_of(BLOCK);
        resize(&mut self.memory, self.begin + filled);
    }

    pub(crate) const fn capacity(&self) -> usize {
        self.memory.capacity()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_lie_at_a_block_and_do_not_move() {
        let mut buffer = BlockBuffer::default();
        for bytes in [1, BLOCK - 1, BLOCK, BLOCK + 1, 100_000, 7] {
            buffer.empty_for(bytes);
            let at = buffer.bytes().as_ptr();
            assert!(at.addr().is_multiple_of(BLOCK));
            buffer.memory().extend(std::iter::repeat_n(1, bytes));
            buffer.fill_block();
            assert_eq!(buffer.bytes().as_ptr(), at);
            assert_eq!(buffer.bytes().len(), bytes.next_multiple_of(BLOCK));
            assert!(buffer.bytes()[bytes..].iter().all(|byte| *byte == 0));
        }
        assert!(zeros(BLOCK).as_ptr().addr().is_multiple_of(BLOCK));
    }

    #[test]
    fn positions_are_rounded_to_blocks() {
        assert_eq!([0, 1, 4095, 4096, 4097].map(block_of), [0, 0, 0, 4096, 4096]);
        assert_eq!([0, 1, 4095, 4096, 4097].map(blocks_to), [0, 4096, 4096, 4096, 8192]);
    }
}
