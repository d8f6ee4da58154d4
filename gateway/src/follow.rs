//! Finds where a store goes on in the log.

use loglog_client::{Client, Error, Length, Offset, TermTag, checkpoint};

/// The newest entry that the store has applied.
#[derive(Clone, Copy, Debug)]
pub struct LastEntry {
    pub offset: Offset,
    pub end: Offset,
    pub term: TermTag,
}

impl LastEntry {
    /// Fails with [`Error::Trimmed`] if only the archive has this entry, and the nodes have a
    /// checkpoint of the `service`. A new store from that needs no archive, which may be down.
    pub async fn check_on_nodes(self, log: &Client, service: &str) -> Result<(), Error> {
        if !log.has_archive() {
            return Ok(());
        }
        let nodes = log.without_archive();
        let start = nodes.known_ends().await?.start;
        match self.offset < start && checkpoint::find(&nodes, service).await?.is_some() {
            true => Err(Error::Trimmed { offset: self.offset, start }),
            false => Ok(()),
        }
    }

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
