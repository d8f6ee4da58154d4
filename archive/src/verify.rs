//! Checks that a store has what was uploaded, and that an archive belongs to a log's history.

use loglog_client::{Client, Error};
use loglog_proto::header::{HEADER, SegmentHeader};
use loglog_proto::walk::whole_batches;
use loglog_proto::{ClusterId, Length, Offset};

use crate::archive::Archive;
use crate::error::ArchiveError;
use crate::object::Object;
use crate::store::Store;

impl Store {
    /// Downloads a part or a sealed segment of the log `cluster` in one read, and checks all CRCs.
    pub(crate) async fn verify(
        &self,
        object: &Object,
        cluster: ClusterId,
    ) -> Result<(), ArchiveError> {
        let bytes = self.read(object, 0..object.size()).await?;
        let header = SegmentHeader::decode(&bytes[..HEADER]);
        let header = header.map_err(|error| self.damaged(object, error))?;
        let whole = whole_batches(object.from, &bytes[HEADER..], header.term, u64::MAX);
        if (header.cluster, header.base_offset, whole.end) == (cluster, object.base, object.to) {
            return Ok(());
        }
        Err(self.damaged(object, "it is not what was uploaded"))
    }
}

#[doc(hidden)]
impl Archive {
    /// Whether its segment at `offset` is the one that `log` has there. True if either has none.
    ///
    /// # Errors
    /// [`ArchiveError`] if the log or the store fails.
    pub async fn agrees_with(&self, log: &Client, offset: Offset) -> Result<bool, ArchiveError> {
        let Some(object) = self.contents().holding(offset) else { return Ok(true) };
        let segment = match log.segment_at(offset).await {
            Err(Error::Trimmed { .. }) => None,
            answer => answer?.segment,
        };
        let Some(segment) = segment else { return Ok(true) };
        match self.header(&object).await {
            Ok(header) => Ok(header == segment.header(header.cluster)),
            Err(ArchiveError::Cold { .. } | ArchiveError::Damaged { .. }) => Ok(true),
            Err(error) => Err(error),
        }
    }

    /// Whether it is of the same log as `other`, and has that archive's last byte, too.
    ///
    /// # Errors
    /// [`ArchiveError`] if a store fails.
    pub async fn has_end_of(&self, other: &Self) -> Result<bool, ArchiveError> {
        let Some(last) = other.contents().last() else { return Ok(false) };
        let own = self.contents().holding(last.to.saturating_back(Length::new(1)));
        let Some(own) = own else { return Ok(false) };
        Ok(self.header(&own).await? == other.header(&last).await?)
    }

    /// Whether `log` has all of it, as far as that can be told. One that was put back from a backup
    /// has not.
    ///
    /// # Errors
    /// As [`Archive::agrees_with`].
    pub async fn is_continued_by(&self, log: &Client) -> Result<bool, ArchiveError> {
        let end = self.range().end;
        let last = end.saturating_back(Length::new(1));
        Ok(end <= log.end().await? && self.agrees_with(log, last).await?)
    }
}
