//! The archive of a program that must serve while the archive is out of reach.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use loglog_client::{ArchiveSource, Client};
use loglog_platform::machine;
use loglog_proto::Offset;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::archive::Archive;
use crate::cache::{Cache, KEPT_BYTES_MAX};
use crate::store::folder_of;

/// A start waits no longer for the first attempt to open the archive.
const FIRST_WAIT: Duration = Duration::from_secs(2);
/// Until so long after the start, requests for old data wait for that attempt.
const REQUESTS_WAIT: Duration = Duration::from_secs(10);
/// The pause between two attempts doubles. A new log's archive appears within a second, and object
/// stores charge for each request.
const PAUSES: Range<Duration> = Duration::from_millis(250)..Duration::from_secs(5);
/// Checks read each byte once, so their cache holds only the downloads that they are about to take.
const CHECKED_BYTES_MAX: usize = 64 << 20;

struct Opened {
    archive: Archive,
    /// The cache of `for_readers`.
    cache: Arc<Cache<Archive>>,
    for_readers: Client,
    for_checks: Client,
}

impl Opened {
    fn new(archive: Archive) -> Arc<Self> {
        let cache = Cache::new(archive.clone(), KEPT_BYTES_MAX);
        let for_readers = archive.client_with(Arc::clone(&cache));
        let for_checks = archive.client_with(Cache::new(archive.clone(), CHECKED_BYTES_MAX));
        Arc::new(Self { archive, cache, for_readers, for_checks })
    }
}

/// An archive that is opened in the background, as soon as that succeeds.
pub struct LazyArchive {
    url: String,
    began: Instant,
    /// The outcome of the last attempt that has ended.
    state: watch::Receiver<Option<Result<Arc<Opened>, String>>>,
}

impl fmt::Debug for LazyArchive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LazyArchive").field("url", &self.url).finish_non_exhaustive()
    }
}

impl LazyArchive {
    /// Waits briefly for the first attempt. `url` is as for [`Archive::open`].
    pub async fn open(url: &str) -> Self {
        let (tell, state) = watch::channel(None);
        let mut lazy = Self { url: url.to_owned(), began: Instant::now(), state };
        let url = url.to_owned();
        machine::spawn(async move {
            let mut pause = PAUSES.start;
            while !tell.is_closed() {
                let opened = Archive::open(&url).await.map_err(|error| error.cause());
                let is_open = opened.is_ok();
                drop(tell.send_replace(Some(opened.map(Opened::new))));
                if is_open {
                    break;
                }
                sleep(pause).await;
                pause = PAUSES.end.min(pause * 2);
            }
        });
        let _ = timeout(FIRST_WAIT, lazy.state.changed()).await;
        lazy
    }

    fn opened(&self) -> Result<Arc<Opened>, String> {
        let state = self.state.borrow().clone();
        state.unwrap_or_else(|| Err(format!("{} has not answered yet", self.url)))
    }
}

impl ArchiveSource for LazyArchive {
    fn client(&self) -> Result<Client, String> {
        Ok(self.opened()?.for_readers.clone())
    }

    fn client_for_checks(&self) -> Result<Client, String> {
        Ok(self.opened()?.for_checks.clone())
    }

    fn opening(&self) -> BoxFuture<'_, ()> {
        let mut state = self.state.clone();
        Box::pin(async move {
            drop(timeout_at(self.began + REQUESTS_WAIT, state.wait_for(Option::is_some)).await);
        })
    }

    fn is_folder(&self) -> bool {
        folder_of(&self.url).is_some()
    }

    fn object_at(&self, offset: Offset) -> Option<String> {
        let archive = &self.opened().ok()?.archive;
        let object = archive.contents().holding(offset)?;
        Some(format!("{}/{}", archive.owner_of(&object).store.url, object.name()))
    }

    fn forget_downloads(&self, range: Range<Offset>) {
        if let Ok(opened) = self.opened() {
            opened.cache.forget(&range);
        }
    }

    fn list(&self, from: Offset) -> BoxFuture<'_, Result<Vec<Range<Offset>>, String>> {
        Box::pin(
            async move { self.opened()?.archive.list(from).await.map_err(|error| error.cause()) },
        )
    }
}
