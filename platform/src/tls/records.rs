//! Counts the TLS records that arrive, which rustls does not tell (RFC 8446 §5.1).

use std::io::{self, Read};

/// Content type, version and length.
const HEADER_BYTES: usize = 5;

/// Follows the records of one connection, from its first byte on.
#[derive(Debug, Default)]
pub(super) struct Records {
    /// Bytes of the next header that have arrived.
    header: usize,
    /// The last two of them, which are the length once the header is whole.
    length: u16,
    /// Bytes of the present record that are still to come.
    left: usize,
    begun: usize,
}

/// A source of bytes, all of which pass the count.
pub(super) struct Counted<'a, R>(pub(super) R, pub(super) &'a mut Records);

impl Records {
    /// How many records have begun since the last call.
    pub(super) fn take(&mut self) -> usize {
        std::mem::take(&mut self.begun)
    }

    fn pass(&mut self, mut bytes: &[u8]) {
        while let Some((&byte, rest)) = bytes.split_first() {
            if self.left > 0 {
                let skipped = self.left.min(bytes.len());
                (self.left, bytes) = (self.left - skipped, &bytes[skipped..]);
                continue;
            }
            (self.length, bytes) = (self.length << 8 | u16::from(byte), rest);
            self.header = (self.header + 1) % HEADER_BYTES;
            if self.header == 0 {
                self.left = self.length.into();
                self.begun += 1;
            }
        }
    }
}

impl<R: Read> Read for Counted<'_, R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(into)?;
        self.1.pass(&into[..count]);
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_counted_however_their_bytes_are_cut() {
        let record =
            |len: u16| [&[23, 3, 3][..], &len.to_be_bytes(), &vec![1; len.into()]].concat();
        let bytes = [0, 1, 300, 17].map(record).concat();
        for piece in 1..bytes.len() {
            let mut records = Records::default();
            bytes.chunks(piece).for_each(|bytes| records.pass(bytes));
            assert_eq!([records.take(), records.take(), records.left], [4, 0, 0]);
        }
    }
}
