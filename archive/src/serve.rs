//! Answers a client from an archive, as a node would that takes no appends.

use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use loglog_client::{Client, ClientBuilder, LocalEndpoint, LocalNode, LocalSocket};
use loglog_proto::entry::OVERHEAD;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::limits::{PAYLOAD_BYTES_MAX, READ_WAIT_MS_MAX};
use loglog_proto::manage::{Change, Managed};
use loglog_proto::request::{Read, Request, RequestBody};
use loglog_proto::response::{Data, Response, ResponseBody, Welcome, WireLimits};
use loglog_proto::versions::PROTOCOL;
use loglog_proto::{Length, NodeId, Offset};
use tokio::sync::Mutex;
use tokio::sync::mpsc::unbounded_channel;
use tokio::time::{Instant, sleep_until};

use crate::archive::Archive;
use crate::error::ArchiveError;
use crate::scan::READ_BYTES;
use crate::store::is_archive_url;

/// How often a read at the end looks for new objects. Object stores charge for each listing.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// An object store is slower than a node.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Connects to `endpoints`, separated by commas: nodes, an archive, or both. With both, the archive
/// serves what the nodes have trimmed.
///
/// # Errors
/// [`ArchiveError`] says which of them cannot be used.
pub async fn connect(builder: ClientBuilder, endpoints: &str) -> Result<Client, ArchiveError> {
    let all = endpoints.split(',').map(str::trim).filter(|endpoint| !endpoint.is_empty());
    let (archives, nodes): (Vec<&str>, Vec<&str>) = all.partition(|it| is_archive_url(it));
    let builder = match archives[..] {
        [] => builder,
        [url] if nodes.is_empty() => return Ok(Archive::open(url).await?.client()),
        [url] => builder.archive(&Archive::open(url).await?.client()),
        [one, other, ..] => {
            let why = format!("the endpoints name the archive {one}, too: remove one");
            return Err(ArchiveError::Unusable { url: other.to_owned(), why });
        }
    };
    Ok(builder.endpoints(nodes.join(",")).connect().await?)
}

impl Archive {
    /// The archive as a log that can be read, followed and searched by time. Everything else is
    /// refused. A hole reads as [`Error::Trimmed`](loglog_client::Error::Trimmed).
    #[must_use]
    pub fn client(&self) -> Client {
        let server = Server { archive: self.clone(), last_read: Arc::default() };
        Client::builder().request_timeout(REQUEST_TIMEOUT).local(LocalEndpoint::new(server))
    }
}

#[derive(Clone)]
struct Server {
    archive: Archive,
    /// Clients ask for less at a time than is worth a request to the store.
    last_read: Arc<Mutex<(Offset, Bytes)>>,
}

impl LocalNode for Server {
    fn connect(&self) -> Option<LocalSocket> {
        let (to_server, mut requests) = unbounded_channel::<Vec<Request>>();
        let (to_client, responses) = unbounded_channel();
        let server = self.clone();
        tokio::spawn(async move {
            while let Some(requests) = requests.recv().await {
                for Request { id, body } in requests {
                    let (server, to_client) = (server.clone(), to_client.clone());
                    tokio::spawn(async move {
                        let body = server.answer(body).await.unwrap_or_else(ResponseBody::Refused);
                        // The client may have gone.
                        let _ = to_client.send(vec![Response { id, body }]);
                    });
                }
            }
        });
        Some(LocalSocket { requests: to_server, responses })
    }
}

impl Server {
    async fn answer(&self, request: RequestBody) -> Result<ResponseBody, Refusal> {
        Ok(match request {
            RequestBody::Hello { .. } => ResponseBody::Welcome(Box::new(self.welcome())),
            RequestBody::Read(read) => ResponseBody::Data(self.read(read).await?),
            RequestBody::End { .. } => {
                let end = self.newest_end().await?;
                ResponseBody::End { start: self.archive.range().start, end, term: None }
            }
            RequestBody::Manage(manage) if let Change::Since { unix_ms, end } = manage.what => {
                self.newest_end().await?;
                let found = self.archive.offset_at(UNIX_EPOCH + Duration::from_millis(unix_ms));
                let found = Some(found.await.map_err(refusal)?.min(end));
                ResponseBody::Managed(Box::new(Managed { found, ..Managed::default() }))
            }
            _ => {
                let url = &self.archive.store.url;
                let message = format!("{url} is an archive, which can only be read: ask a node");
                return Err(Refusal::new(Code::Forbidden, message));
            }
        })
    }

    async fn newest_end(&self) -> Result<Offset, Refusal> {
        self.archive.refresh(self.archive.range().end).await.map_err(refusal)?;
        Ok(self.archive.range().end)
    }

    async fn read(&self, Read { offset, limit, wait_ms, min_end }: Read) -> Result<Data, Refusal> {
        let deadline = Instant::now() + Duration::from_millis(wait_ms.min(READ_WAIT_MS_MAX));
        let is_enough = |end: Offset| end > offset && Some(end) >= min_end;
        let mut end = self.archive.range().end;
        while !is_enough(end) {
            end = self.newest_end().await?;
            if is_enough(end) || Instant::now() >= deadline {
                break;
            }
            sleep_until(deadline.min(Instant::now() + POLL_INTERVAL)).await;
        }
        let needed = offset.max(min_end.unwrap_or_default());
        if end < needed {
            return Err(Refusal::beyond_end(needed, end));
        }
        let mut bytes = if offset < end {
            self.bytes_at(offset, Length::new(limit)).await?
        } else {
            Bytes::new()
        };
        bytes.truncate(Length::new(limit).min(end - offset).as_usize());
        Ok(Data { offset, end, bytes })
    }

    async fn bytes_at(&self, offset: Offset, limit: Length) -> Result<Bytes, Refusal> {
        let (at, bytes) = &mut *self.last_read.lock().await;
        // Callers expect the prefix or suffix of an entry in one piece.
        let needed = offset + limit.min(Length::of(OVERHEAD));
        if offset < *at || needed > *at + Length::of(bytes.len()) {
            *bytes = self.archive.read(offset, READ_BYTES).await.map_err(refusal)?.1;
            *at = offset;
        }
        Ok(bytes.slice((offset - *at).as_usize()..))
    }

    fn welcome(&self) -> Welcome {
        let node = NodeId::new(1).expect("one is not zero");
        let range = self.archive.range();
        Welcome {
            version: PROTOCOL.newest,
            cluster: self.archive.description().cluster,
            node,
            leader: Some(node),
            members: Vec::new(),
            limits: WireLimits::with_connection_bytes(PAYLOAD_BYTES_MAX as u64),
            start: range.start,
            end: range.end,
            name: None,
            may: None,
            writer_prefix: None,
            refuses_uploads: false,
        }
    }
}

fn refusal(error: ArchiveError) -> Refusal {
    match error {
        ArchiveError::Hole { from, to } => Refusal::trimmed(from, to),
        error if error.is_retryable() => Refusal::new(Code::Unavailable, error.to_string()),
        error => Refusal::new(Code::Damaged, error.to_string()),
    }
}
