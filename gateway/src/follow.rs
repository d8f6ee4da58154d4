//! Reads the log from where a store has stopped.

use futures_util::stream::FusedStream;
use futures_util::{FutureExt as _, StreamExt as _};
use loglog_client::{Client, Entry, Error, Length, Offset, TermTag};

/// Bytes of the log that are applied in one step: its first request waits for its last.
const STEP_BYTES: Length = Length::new(256 << 10);

/// The newest entry that the store has applied.
#[derive(Clone, Copy, Debug)]
pub struct LastEntry {
    pub offset: Offset,
    pub end: Offset,
    pub term: TermTag,
}

impl LastEntry {
    /// Fails with [`Error::OtherHistory`] if `log` has something else in this entry's place.
    pub async fn check(self, log: &Client) -> Result<(), Error> {
        let Self { offset, end, term } = self;
        // Terms are random, so no other log has this one at this offset.
        match log.entries(offset..end).next().await {
            Some(Ok(entry)) if (entry.end, entry.term) == (end, term) => Ok(()),
            Some(Err(Error::Trimmed { .. })) => Ok(()),
            Some(Ok(_) | Err(Error::NotAnEntry { .. })) | None => {
                Err(Error::OtherHistory { offset: end })
            }
            Some(Err(error)) => Err(error),
        }
    }
}

/// Where a store that has applied the log up to `applied` goes on. That is the log's start if a trim
/// has taken only the cluster's own entries after `applied` (S36).
pub async fn resume_at(log: &Client, applied: Offset) -> Result<Offset, Error> {
    let byte = Length::new(1);
    match log.read(applied, byte).await {
        Err(Error::Trimmed { start, .. }) => {
            // Unlike a read of bytes, this passes such a trim.
            log.entries(applied..start + byte).next().await.transpose()?;
            Ok(start)
        }
        read => read.map(|_| applied),
    }
}

/// Waits for an entry, and returns it with those that have arrived behind it. It may be cancelled.
pub async fn ready_entries(
    follow: &mut (impl FusedStream<Item = Result<Entry, Error>> + Unpin),
) -> Result<Vec<Entry>, Error> {
    let (mut next, mut entries) = (follow.next().await, Vec::<Entry>::new());
    while let Some(entry) = next.transpose()? {
        let has_space = entry.end - entries.first().unwrap_or(&entry).offset < STEP_BYTES;
        entries.push(entry);
        next = has_space.then(|| follow.next().now_or_never()).flatten().flatten();
    }
    Ok(entries)
}
