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

/// An archive that is opened in the background, as soon as that succeeds.
#[derive(Debug)]
pub struct LazyArchive(watch::Receiver<Result<Arc<(Archive, Client)>, String>>);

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
                drop(tell.send_replace(opened.map(|it| Arc::new((it.clone(), it.client())))));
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

    fn opened(&self) -> Result<Arc<(Archive, Client)>, String> {
        self.0.borrow().clone()
    }
}

impl ArchiveSource for LazyArchive {
    fn client(&self) -> Result<Client, String> {
        Ok(self.opened()?.1.clone())
    }

    fn list(&self, from: Offset) -> BoxFuture<'_, Result<Vec<Range<Offset>>, String>> {
        Box::pin(async move { self.opened()?.0.list(from).await.map_err(|error| error.cause()) })
    }
}
