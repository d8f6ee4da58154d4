//! Searches an archive by time.

use std::cell::OnceCell;
use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use loglog_client::ClockJump;
use loglog_proto::{Length, Offset, since, walk};
use tokio::runtime::Handle;

use crate::archive::Archive;
use crate::error::ArchiveError;

impl Archive {
    /// As [`Client::offset_at`](loglog_client::Client::offset_at).
    ///
    /// # Errors
    /// [`ArchiveError`] if the store cannot be read, or the search meets damage: an early answer
    /// would end a restore too soon.
    pub async fn offset_at(&self, time: SystemTime) -> Result<Offset, ArchiveError> {
        let time = time.duration_since(UNIX_EPOCH).unwrap_or_default();
        let (archive, runtime) = (self.clone(), Handle::current());
        let searching = tokio::task::spawn_blocking(move || {
            let bases: Vec<Offset> = archive.segments().iter().map(|it| it.start).collect();
            let failure = OnceCell::new();
            let read = |at, max| match runtime.block_on(archive.read_entries(at, Length::of(max))) {
                Ok(bytes) => Some(bytes),
                Err(ArchiveError::Hole { .. } | ArchiveError::Expired { .. }) => None,
                Err(error) => failure.set(error).ok().and(None),
            };
            let found = since::offset_at(time, &bases, archive.range().end, &read);
            failure.into_inner().map_or(Ok(found), Err)
        });
        searching.await.expect("a search does not panic")
    }

    /// Where a restore ends that leaves out what was appended from `time` on, or why a clock that
    /// ran ahead leaves a choice.
    ///
    /// # Errors
    /// As [`Archive::offset_at`].
    #[doc(hidden)]
    pub async fn end_at(
        &self,
        time: SystemTime,
    ) -> Result<Result<Offset, ClockJump>, ArchiveError> {
        let found = self.offset_at(time).await?;
        Ok(self.client().clock_jump(time, found).await?.map_or(Ok(found), Err))
    }

    /// As [`Archive::read`] from where an entry begins, and checks the whole entries.
    async fn read_entries(&self, offset: Offset, limit: Length) -> Result<Bytes, ArchiveError> {
        let (object, bytes) = self.read(offset, limit).await?;
        let mut entries = walk::Entries::new(offset, &bytes);
        while entries.next_entry().map_err(|it| self.damaged(&object, it))?.is_some() {}
        if offset + limit >= object.to && !entries.rest().is_empty() {
            return Err(self.damaged(&object, "it ends inside an entry"));
        }
        Ok(bytes)
    }
}
