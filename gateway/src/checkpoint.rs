//! The rows of a store as the bytes of a checkpoint. They are a format.
//!
//! A row is a byte for its kind, then a key and a value, each behind its length of 64 bits. The
//! bytes are cut into pieces anywhere.

use bytes::{Bytes, BytesMut};
use loglog_client::checkpoint::{Checkpoint, Writer};
use loglog_client::{Client, Offset};
use loglog_platform::machine;
use tokio::sync::mpsc::{self, error::TrySendError};

use crate::cleaner::Setback;
use crate::rows::Field;

const PIECE_BYTES: usize = 1 << 20;

/// Cuts rows into pieces. It waits while these are appended, so it needs a thread of its own.
pub struct Cutter {
    rest: BytesMut,
    pieces: mpsc::Sender<Bytes>,
}

impl Cutter {
    /// It comes with the receiver of its full pieces.
    pub fn new() -> (Self, mpsc::Receiver<Bytes>) {
        // A simulated thread cannot wait.
        let (pieces, receiver) = mpsc::channel(if machine::here().is_some() { 1 << 20 } else { 1 });
        (Self { rest: BytesMut::new(), pieces }, receiver)
    }

    /// Returns whether more rows are wanted.
    pub fn put(&mut self, kind: u8, key: &[u8], value: &[u8]) -> bool {
        self.rest.extend([kind]);
        for part in [key, value] {
            self.rest.extend_from_slice(&(part.len() as u64).to_be_bytes());
            self.rest.extend_from_slice(part);
        }
        while self.rest.len() > PIECE_BYTES {
            let sent = self.pieces.try_send(self.rest.split_to(PIECE_BYTES).freeze());
            if let Err(TrySendError::Full(piece)) = sent {
                drop(self.pieces.blocking_send(piece));
            }
        }
        !self.pieces.is_closed()
    }

    /// The last piece.
    pub fn finish(self) -> Bytes {
        self.rest.freeze()
    }
}

/// Appends the checkpoint of a state that has applied the log up to `at`. `cut` returns its last
/// piece.
pub async fn write<F: Future<Output = Result<Bytes, Setback>>>(
    log: &Client,
    service: &str,
    at: Offset,
    cut: impl FnOnce(Cutter) -> F,
) -> Result<Checkpoint, Setback> {
    let ((cutter, mut pieces), mut writer) = (Cutter::new(), Writer::new(log, service, at));
    let appending = async move {
        while let Some(piece) = pieces.recv().await {
            writer.write(&piece).await?;
        }
        Ok::<_, Setback>(writer)
    };
    let (last, mut writer) = tokio::try_join!(cut(cutter), appending)?;
    writer.write(&last).await?;
    Ok(writer.finish().await?)
}

/// Takes the whole rows from the start of `bytes`. `None` if `visit` refuses one.
pub fn take_rows(
    bytes: &mut Vec<u8>,
    mut visit: impl FnMut(u8, &[u8], &[u8]) -> Option<()>,
) -> Option<()> {
    fn part<'a>(from: &mut &'a [u8]) -> Option<&'a [u8]> {
        let length = usize::try_from(<u64 as Field>::take(from)?).ok()?;
        from.split_off(..length)
    }
    let mut rest = &bytes[..];
    while let Some((kind, mut after)) = rest.split_first()
        && let Some(key) = part(&mut after)
        && let Some(value) = part(&mut after)
    {
        rest = after;
        visit(*kind, key, value)?;
    }
    bytes.drain(..bytes.len() - rest.len());
    Some(())
}
