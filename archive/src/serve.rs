//! Answers a client from an archive, as a node would that takes no appends.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use loglog_client::{Client, ClientBuilder, LocalEndpoint, LocalNode, LocalSocket};
use loglog_platform::machine;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::limits::{PAYLOAD_BYTES_MAX, READ_WAIT_MS_MAX};
use loglog_proto::manage::{Change, Managed};
use loglog_proto::request::{Read, Request, RequestBody};
use loglog_proto::response::{Data, Response, ResponseBody, Welcome, WireLimits};
use loglog_proto::versions::PROTOCOL;
use loglog_proto::{Length, NodeId, Offset};
use tokio::sync::mpsc::unbounded_channel;
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::archive::Archive;
use crate::cache::{Cache, KEPT_BYTES_MAX, STEP};
use crate::error::ArchiveError;
use crate::source::LazyArchive;
use crate::store::{check_no_secret, folder_of, is_archive_url};

/// How often a read at the end looks for new objects. Object stores charge for each listing.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Longer than the store's retries take in an outage of a minute.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(90);
/// A client has asked again or given up by then.
const FORGOTTEN_AFTER: Duration = REQUEST_TIMEOUT.saturating_mul(2);

/// Connects to `endpoints`, separated by commas: nodes, an archive, or both. With both, the archive
/// serves what the nodes have trimmed.
///
/// # Errors
/// [`ArchiveError`] says which of them cannot be used.
pub async fn connect(builder: ClientBuilder, endpoints: &str) -> Result<Client, ArchiveError> {
    match Source::open(builder, endpoints).await? {
        Source::Archive(client) => Ok(client),
        Source::Nodes(builder) => Ok(builder.connect().await?),
    }
}

/// As [`connect`], but [without asking a node](ClientBuilder::connect_lazily).
///
/// # Errors
/// [`ArchiveError`] if an address is invalid, or the archive cannot be opened.
pub async fn connect_lazily(
    builder: ClientBuilder,
    endpoints: &str,
) -> Result<Client, ArchiveError> {
    match Source::open(builder, endpoints).await? {
        Source::Archive(client) => Ok(client),
        Source::Nodes(builder) => Ok(builder.connect_lazily()?),
    }
}

/// As [`connect_lazily`], but beside nodes the archive is a [`LazyArchive`].
///
/// # Errors
/// [`ArchiveError`] if an address is invalid, or names a folder that looks mistyped.
pub async fn connect_gateway(
    builder: ClientBuilder,
    endpoints: &str,
) -> Result<Client, ArchiveError> {
    let (archives, nodes) = archives_and_nodes(endpoints)?;
    match archives[..] {
        [url] if !nodes.is_empty() => {
            if folder_of(url).is_some_and(is_mistyped) {
                Archive::open(url).await?;
            }
            let builder = builder.archive_source(LazyArchive::open(url).await);
            Ok(builder.endpoints(nodes.join(",")).connect_lazily()?)
        }
        _ => connect_lazily(builder, endpoints).await,
    }
}

/// Whether a folder is missing among other files, which no waiting cures. A share that is not
/// mounted yet leaves an empty folder instead, at that path or above it.
fn is_mistyped(folder: &str) -> bool {
    let Ok(path) = std::path::absolute(folder) else { return false };
    let first_listing = path.ancestors().find_map(|it| std::fs::read_dir(it).ok());
    matches!(path.try_exists(), Ok(false))
        && first_listing.is_some_and(|mut it| it.next().is_some())
}

fn archives_and_nodes(endpoints: &str) -> Result<(Vec<&str>, Vec<&str>), ArchiveError> {
    // A password may have a comma, so the whole list is checked.
    check_no_secret(endpoints)?;
    let all = endpoints.split(',').map(str::trim).filter(|endpoint| !endpoint.is_empty());
    Ok(all.partition(|it| is_archive_url(it)))
}

/// What a list of endpoints names.
enum Source {
    Archive(Client),
    /// With or without an archive.
    Nodes(Box<ClientBuilder>),
}

impl Source {
    async fn open(builder: ClientBuilder, endpoints: &str) -> Result<Self, ArchiveError> {
        let (archives, nodes) = archives_and_nodes(endpoints)?;
        let builder = match archives[..] {
            [] => builder,
            [url] if nodes.is_empty() => {
                return Ok(Self::Archive(Archive::open(url).await?.client()));
            }
            [url] => builder.archive(&Archive::open(url).await?.client()),
            [one, other, ..] => {
                let why = format!("the endpoints name the archive {one}, too: remove one");
                return Err(ArchiveError::Unusable { url: other.to_owned(), why });
            }
        };
        Ok(Self::Nodes(Box::new(builder.endpoints(nodes.join(",")))))
    }
}

impl Archive {
    /// The archive as a log that can be read, followed and searched by time. Everything else is
    /// refused. A hole reads as [`Error::Trimmed`](loglog_client::Error::Trimmed).
    #[must_use]
    pub fn client(&self) -> Client {
        self.client_with(Cache::new(self.clone(), KEPT_BYTES_MAX))
    }

    /// The same with a cache of this archive.
    pub(crate) fn client_with(&self, cache: Arc<Cache<Self>>) -> Client {
        let server = Server { archive: self.clone(), cache, searches: Arc::default() };
        Client::builder().request_timeout(REQUEST_TIMEOUT).local(LocalEndpoint::new(server))
    }
}

#[derive(Clone)]
struct Server {
    archive: Archive,
    cache: Arc<Cache<Archive>>,
    /// By the time that is looked for, and the end up to which.
    searches: Arc<Mutex<HashMap<(u64, Offset), Search>>>,
}

/// The result of a search by time, once it has one.
type Search = watch::Receiver<Option<Result<Offset, Refusal>>>;

impl LocalNode for Server {
    fn connect(&self) -> Option<LocalSocket> {
        let (to_server, mut requests) = unbounded_channel::<Vec<Request>>();
        let (to_client, responses) = unbounded_channel();
        let server = self.clone();
        machine::spawn(async move {
            while let Some(requests) = requests.recv().await {
                for Request { id, body } in requests {
                    let (server, to_client) = (server.clone(), to_client.clone());
                    machine::spawn(async move {
                        let answer = timeout(FORGOTTEN_AFTER, server.answer(body)).await;
                        let Ok(answer) = answer else { return };
                        let body = answer.unwrap_or_else(ResponseBody::Refused);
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
                ResponseBody::End { start: self.archive.entries_start(), end, term: None }
            }
            RequestBody::Manage(manage) if let Change::Since { unix_ms, end } = manage.what => {
                let found = Some(self.search(unix_ms, end).await?);
                ResponseBody::Managed(Box::new(Managed { found, ..Managed::default() }))
            }
            _ => {
                let url = &self.archive.store.url;
                let message = format!("{url} is an archive, which can only be read: ask a node");
                return Err(Refusal::new(Code::Forbidden, message));
            }
        })
    }

    /// A search reads up to a whole segment. So it runs on its own, and the client asks again for
    /// as long as it is refused with [`Code::TimedOut`].
    async fn search(&self, unix_ms: u64, end: Offset) -> Result<Offset, Refusal> {
        let begin = || {
            let (server, (done, search)) = (self.clone(), watch::channel(None));
            machine::spawn(async move {
                let searching = async {
                    server.newest_end().await?;
                    let time = UNIX_EPOCH + Duration::from_millis(unix_ms);
                    server.archive.offset_at(time).await.map_err(|error| server.refusal(error))
                };
                done.send_replace(Some(searching.await.map(|found| found.min(end))));
                sleep(FORGOTTEN_AFTER).await;
                server.searches.lock().await.remove(&(unix_ms, end));
            });
            search
        };
        let mut search =
            self.searches.lock().await.entry((unix_ms, end)).or_insert_with(begin).clone();
        let has_ended = timeout(STEP, search.wait_for(Option::is_some)).await.is_ok();
        let code = if has_ended { Code::Unavailable } else { Code::TimedOut };
        let found = search.borrow().clone();
        found.unwrap_or_else(|| Err(Refusal::new(code, "the search has found nothing yet")))
    }

    async fn newest_end(&self) -> Result<Offset, Refusal> {
        self.archive.refresh(self.archive.range().end).await.map_err(|it| self.refusal(it))?;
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
            self.cache.read(offset, Length::new(limit)).await.map_err(|it| self.refusal(it))?
        } else {
            Bytes::new()
        };
        bytes.truncate(Length::new(limit).min(end - offset).as_usize());
        Ok(Data { offset, end, bytes })
    }

    fn welcome(&self) -> Welcome {
        let node = NodeId::new(1).expect("one is not zero");
        Welcome {
            version: PROTOCOL.newest,
            cluster: self.archive.description().cluster,
            node,
            leader: Some(node),
            members: Vec::new(),
            limits: WireLimits::with_connection_bytes(PAYLOAD_BYTES_MAX as u64),
            start: self.archive.entries_start(),
            end: self.archive.range().end,
            name: None,
            may: None,
            writer_prefix: None,
            refuses_uploads: false,
        }
    }

    fn refusal(&self, error: ArchiveError) -> Refusal {
        match error {
            ArchiveError::Hole { from, to } => Refusal::trimmed(from, to),
            // A reader goes on there by itself, if it has missed no user's entry (S48).
            ArchiveError::Expired { offset, next } => Refusal::trimmed(offset, next),
            ArchiveError::Cold { .. } => Refusal::new(Code::Forbidden, error.to_string()),
            error if error.is_retryable() => {
                // The client repeats its request, and one that follows the log never says why.
                self.archive.store.retries.tell(&error.to_string());
                Refusal::new(Code::Unavailable, error.to_string())
            }
            error => Refusal::new(Code::Damaged, error.to_string()),
        }
    }
}
