//! Finds where a store goes on in the log.

use loglog_client::follower::LastEntry;
use loglog_client::{Client, Error, Length, Offset, checkpoint};

/// Fails unless `log` continues a store of the `service` that has applied `last`.
///
/// It fails with [`Error::Trimmed`] if only the archive has this entry, and the nodes have a
/// checkpoint. A new store from that needs no archive, which may be down.
pub async fn check_continued(log: &Client, service: &str, last: LastEntry) -> Result<(), Error> {
    if log.has_archive() {
        let nodes = log.without_archive();
        let start = nodes.known_ends().await?.start;
        if last.offset < start && checkpoint::find(&nodes, service).await?.is_some() {
            return Err(Error::Trimmed { offset: last.offset, start });
        }
    }
    last.check(log).await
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
