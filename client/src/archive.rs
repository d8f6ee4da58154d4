//! What a client needs of its log's archive. The crate `loglog-archive` implements it.

use std::fmt::Debug;
use std::ops::Range;

use futures_util::future::BoxFuture;
use loglog_proto::Offset;

use crate::client::Client;

/// An archive that may be out of reach. Its errors are one line that stays the same for one cause.
pub trait ArchiveSource: Debug + Send + Sync + 'static {
    /// A client that reads it. This never waits.
    ///
    /// # Errors
    /// Why it has not been opened yet.
    fn client(&self) -> Result<Client, String>;

    /// The same for reading new objects back, which must not evict what readers are about to need.
    ///
    /// # Errors
    /// As [`Self::client`].
    fn client_for_checks(&self) -> Result<Client, String> {
        self.client()
    }

    /// Ends when the first attempt to open it has ended, or has taken some seconds.
    fn opening(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Whether it is a folder, so that requests cost no money.
    fn is_folder(&self) -> bool {
        false
    }

    /// The URL of the object with the byte at `offset`, by the last listing.
    fn object_at(&self, _offset: Offset) -> Option<String> {
        None
    }

    /// Has the next read of these bytes ask the store, which may have a repaired object.
    fn forget_downloads(&self, _range: Range<Offset>) {}

    /// The offsets that it has now, in order and with a hole between any two ranges. What lies
    /// before `from` may be left out.
    fn list(&self, from: Offset) -> BoxFuture<'_, Result<Vec<Range<Offset>>, String>>;
}

/// A client knows no holes.
impl ArchiveSource for Client {
    fn client(&self) -> Result<Client, String> {
        Ok(self.clone())
    }

    fn list(&self, _: Offset) -> BoxFuture<'_, Result<Vec<Range<Offset>>, String>> {
        Box::pin(async move {
            let ends = self.known_ends().await.map_err(|error| error.to_string())?;
            Ok(Vec::from_iter(std::iter::once(ends.start..ends.end)))
        })
    }
}
