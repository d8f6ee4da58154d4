//! Builds packs.

use bytes::{Buf, BufMut, Bytes, BytesMut};

use super::form::{self, HEADER_2, Header, PACK_BYTES_MAX, SUM};
use super::{Compression, PackError, PackOptions, lz4};

/// Packs several events into one payload.
#[derive(Clone, Debug)]
pub struct PackBuilder {
    options: PackOptions,
    /// Space for the longer header, then the body.
    bytes: BytesMut,
    events: u32,
    /// The checksums, which follow the body.
    sums: Vec<u8>,
}

impl PackBuilder {
    /// An empty pack without compression and checksums.
    #[must_use]
    pub fn new() -> Self {
        Self::with(PackOptions::default())
    }

    /// An empty pack with these options.
    #[must_use]
    pub fn with(options: PackOptions) -> Self {
        let mut bytes = BytesMut::with_capacity(1024);
        bytes.put_bytes(0, HEADER_2);
        Self { options, bytes, events: 0, sums: Vec::new() }
    }

    /// Adds an event and returns its number in the pack.
    ///
    /// # Errors
    /// [`PackError::Full`]; the pack is unchanged. Its size before compression counts.
    pub fn push(&mut self, event: &[u8]) -> Result<u32, PackError> {
        let sum = if self.options.checksums { SUM } else { 0 };
        let length =
            self.byte_len().saturating_add(form::event_bytes(event.len())).saturating_add(sum);
        if length > PACK_BYTES_MAX {
            return Err(PackError::Full { length, max: PACK_BYTES_MAX });
        }
        let number = self.events;
        form::encode_event(event, &mut self.bytes);
        if self.options.checksums {
            self.sums.put_u32_le(form::sum(number, event));
        }
        self.events += 1;
        Ok(number)
    }

    /// The number of events.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.events as usize
    }

    /// Whether there are no events yet.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.events == 0
    }

    /// Size of the payload without compression, which [`PackBuilder::finish`] does not exceed.
    #[must_use]
    pub fn byte_len(&self) -> usize {
        Header::bytes(self.options) + self.body().len() + self.sums.len()
    }

    /// Returns the payload. Compression happens here and takes some milliseconds for each MiB of
    /// events, during which it blocks the thread.
    #[must_use]
    pub fn finish(mut self) -> Bytes {
        let (options, events) = (self.options, self.events);
        let length = self.body().len();
        let plain = PackOptions { compression: Compression::None, ..options };
        // Only the checksum of a sole event lies right behind that event.
        let sole_sum = <&mut [u8; SUM]>::try_from(&mut self.sums[..]).ok();
        let has_padded_sums = sole_sum.is_some();
        if let Some(sum) = sole_sum {
            *sum = form::padded(u32::from_le_bytes(*sum)).to_le_bytes();
        }
        if options.compression == Compression::Lz4 {
            let block = lz4::compress(self.body());
            if HEADER_2 + block.len() < Header::bytes(plain) + length {
                // Without spare capacity, since it may wait long for its acknowledgement.
                let mut payload = BytesMut::with_capacity(HEADER_2 + block.len() + self.sums.len());
                Header { events, options, length, has_padded_sums }.encode(&mut payload);
                payload.put_slice(&block);
                payload.put_slice(&self.sums);
                return payload.freeze();
            }
        }
        self.bytes.put_slice(&self.sums);
        self.bytes.advance(HEADER_2 - Header::bytes(plain));
        Header { events, options: plain, length, has_padded_sums }.encode(&mut self.bytes[..]);
        self.bytes.freeze()
    }

    fn body(&self) -> &[u8] {
        &self.bytes[HEADER_2..]
    }
}

impl Default for PackBuilder {
    fn default() -> Self {
        Self::new()
    }
}
