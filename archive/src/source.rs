//! The archive of a program that must serve while the archive is out of reach.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use loglog_client::{ArchiveSource, Client};
use loglog_platform::machine;
use loglog_proto::Offset;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::archive::Archive;

/// A start waits no longer for the first attempt to open the archive.
const FIRST_WAIT: Duration = Duration::from_secs(2);
/// The pause between two attempts doubles. A new log's archive appears within a second, and object
/// stores charge for each request.
const PAUSES: Range<Duration> = Duration::from_millis(250)..Duration::from_secs(5);
/// Checks read each byte once, so their cache holds only the downloads that they are about to take.
const CHECKED_BYTES_MAX: usize = 64 << 20;

#[derive(Debug)]
struct Opened {
    archive: Archive,
    for_readers: Client,
    for_checks: Client,
}

impl Opened {
    fn new(archive: Archive) -> Arc<Self> {
        let (for_readers, for_checks) = (archive.client(), archive.client_with(CHECKED_BYTES_MAX));
        Arc::new(Self { archive, for_readers, for_checks })
    }
}

/// An archive that is opened in the background, as soon as that succeeds.
#[derive(Debug)]
pub struct LazyArchive(watch::Receiver<Result<Arc<Opened>, String>>);

impl LazyArchive {
    /// Waits briefly for the first attempt. `url` is as for [`Archive::open`].
    pub async fn open(url: &str) -> Self {
        let (tell, mut state) = watch::channel(Err(format!("{url} has not answered yet")));
        let url = url.to_owned();
        machine::spawn(async move {
            let mut pause = PAUSES.start;
            while !tell.is_closed() {
                let opened = Archive::open(&url).await.map_err(|error| error.cause());
                let is_open = opened.is_ok();
                drop(tell.send_replace(opened.map(Opened::new)));
                if is_open {
                    break;
                }
                sleep(pause).await;
                pause = PAUSES.end.min(pause * 2);
            }
        });
        let _ = timeout(FIRST_WAIT, state.changed()).await;
        Self(state)
    }

    fn opened(&self) -> Result<Arc<Opened>, String> {
        self.0.borrow().clone()
    }
}

impl ArchiveSource for LazyArchive {
    fn client(&self) -> Result<Client, String> {
        Ok(self.opened()?.for_readers.clone())
    }

    fn client_for_checks(&self) -> Result<Client, String> {
        Ok(self.opened()?.for_checks.clone())
    }

    fn list(&self, from: Offset) -> BoxFuture<'_, Result<Vec<Range<Offset>>, String>> {
        Box::pin(
            async move { self.opened()?.archive.list(from).await.map_err(|error| error.cause()) },
        )
    }
}
