//! Accepts connections, and routes their requests.

use std::collections::HashMap;
use std::convert::Infallible;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use std::time::Duration;

use hyper::body::Incoming;
use hyper::header::HeaderValue;
use hyper::http::request::Parts;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use loglog_actors::Word;
use loglog_client::Client;
use loglog_platform::tls::{Certificate, ClientAuth};
use loglog_platform::{Acceptor, Listener, Socket};
use loglog_proto::certificates::HTTP_PROTOCOL;
use redb::ReadableTableMetadata as _;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::io::{AsyncWriteExt as _, copy, sink};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::access::Access;
use crate::error::GatewayError;
use crate::gateway::Gateway;
use crate::headers::{self, TEXT_BYTES_MAX};
use crate::metrics::{self, Metrics};
use crate::options::Options;
use crate::reply::{Failure, Reply};
use crate::{read, write};

/// Connections at a time. One address may have half of them.
const CONNECTIONS_MAX: u64 = 20_000;
/// File descriptors that stay for the store and the log.
const DESCRIPTORS_RESERVED: u64 = 128;
/// Connections that wait to be accepted: after a restart all readers come at once.
const ARRIVING_MAX: i32 = 4096;
/// How long a client may be silent between requests, or take nothing of a response.
const IDLE_MAX: Duration = Duration::from_secs(75);
/// Enough for a slow network.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long requests may finish at a stop, a client may take to close, and a health check waits.
const GRACE: Duration = Duration::from_secs(2);
/// Wait after a failed accept: the process may be out of file descriptors.
const ACCEPT_RETRY_WAIT: Duration = Duration::from_millis(50);
/// The buffer of a connection in each direction, and so the limit for a request's head.
const BUFFER_BYTES_MAX: usize = 64 << 10;

const METHODS: &str = "GET, HEAD, PUT, POST, DELETE, OPTIONS";
const REQUEST_HEADERS: &str = "authorization, content-type, if-none-match, last-event-id, \
    producer-epoch, producer-id, producer-seq, stream-closed, stream-expires-at, \
    stream-fork-offset, stream-fork-sub-offset, stream-forked-from, stream-seq, stream-ttl";
/// On every response that does not set them itself. A stream of HTML must not run as our page.
const DEFAULT_HEADERS: [(&str, &str); 5] = [
    ("cache-control", "no-store"),
    ("content-security-policy", "sandbox"),
    ("cross-origin-resource-policy", "same-origin"),
    ("vary", "origin"),
    ("x-content-type-options", "nosniff"),
];

/// A gateway that listens, and has opened its store.
pub struct Server {
    acceptor: Acceptor,
    address: SocketAddr,
    cursor: Option<String>,
    routes: Arc<Routes>,
}

struct Routes {
    gateway: Arc<Gateway>,
    access: Arc<Access>,
    metrics: Metrics,
    is_stopping: watch::Sender<bool>,
}

impl Server {
    /// Prepares to serve the streams in `log`.
    ///
    /// # Errors
    /// [`GatewayError`] says what to change.
    pub async fn start(log: Client, options: Options) -> Result<Self, GatewayError> {
        let access = Arc::new(Access::new(&options)?);
        let refused = |source| GatewayError::Listen { address: options.listen, source };
        let listener = Listener::bind(options.listen, ARRIVING_MAX).map_err(refused)?;
        let gateway = Gateway::open(log, &options).await?;
        let is_stopping = watch::Sender::new(false);
        Ok(Self {
            acceptor: listener.accept().map_err(refused)?,
            address: listener.local_addr().unwrap_or(options.listen),
            cursor: options.cursor,
            routes: Arc::new(Routes { gateway, access, metrics: Metrics::new(), is_stopping }),
        })
    }

    /// Where it answers, such as `http://127.0.0.1:4437`.
    #[must_use]
    pub fn url(&self) -> String {
        format!("{}://{}", self.routes.access.scheme(), self.address)
    }

    /// Serves until `stop` is done. It raises the process's limit of open files.
    ///
    /// # Errors
    /// [`GatewayError`] if the store fails, or the log does not continue it.
    pub async fn serve(self, stop: impl Future<Output = ()>) -> Result<(), GatewayError> {
        let gateway = &self.routes.gateway;
        let serving = async {
            let mut connections = JoinSet::new();
            tokio::select! {
                never = self.accept(&mut connections) => match never {},
                () = stop => self.routes.is_stopping.send_replace(true),
            };
            let _ =
                timeout(GRACE, async { while connections.join_next().await.is_some() {} }).await;
        };
        tokio::select! {
            Err(error) = gateway.follow() => Err(error),
            Err(error) = gateway.expire() => Err(error),
            never = gateway.hold(self.cursor.as_deref()) => match never {},
            () = serving => Ok(()),
        }
    }

    async fn accept(&self, connections: &mut JoinSet<()>) -> Infallible {
        let max = connections_max();
        // All connections of an address hold its turn for handshakes.
        let mut turns: HashMap<IpAddr, Weak<Semaphore>> = HashMap::new();
        loop {
            let Ok(socket) = self.acceptor.next().await else {
                sleep(ACCEPT_RETRY_WAIT).await;
                continue;
            };
            while connections.try_join_next().is_some() {}
            if turns.len() > 2 * max {
                turns.retain(|_, turn| turn.strong_count() > 0);
            }
            let known = turns.entry(socket.source()).or_default();
            if connections.len() >= max || known.strong_count() >= max / 2 {
                continue;
            }
            let turn = known.upgrade().unwrap_or_else(|| Arc::new(Semaphore::new(1)));
            *known = Arc::downgrade(&turn);
            let routes = Arc::clone(&self.routes);
            connections.spawn(async move {
                routes.metrics.connections.inc();
                // Errors concern this client alone, and it notices.
                let _ = routes.connection(socket, &turn).await;
                routes.metrics.connections.dec();
            });
        }
    }
}

fn connections_max() -> usize {
    let maximum = getrlimit(Resource::Nofile).maximum;
    // Otherwise the old limit counts.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
    let descriptors = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    let max = descriptors.saturating_sub(DESCRIPTORS_RESERVED).clamp(16, CONNECTIONS_MAX);
    usize::try_from(max).expect("it is small")
}

impl Routes {
    async fn connection(&self, mut socket: Socket, turn: &Semaphore) -> io::Result<()> {
        socket.give_up_after(IDLE_MAX)?;
        if let Some(tls) = self.access.tls.as_ref().map(|tls| tls.renewed()) {
            let accepting = tls.accept(socket, HTTP_PROTOCOL, ClientAuth::Optional, turn);
            socket = timeout(HANDSHAKE_TIMEOUT, accepting).await??;
        }
        let certificate = socket.certificate().cloned().map(Arc::new);
        let service = service_fn(|request| {
            let answering = self.answer(request, certificate.clone());
            Box::pin(async { Ok::<_, Infallible>(answering.await.0) })
        });
        let mut serving = Box::pin(
            http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(IDLE_MAX)
                .max_buf_size(BUFFER_BYTES_MAX)
                .serve_connection(TokioIo::new(&mut socket), service),
        );
        let mut is_stopping = self.is_stopping.subscribe();
        let served = tokio::select! {
            served = &mut serving => served,
            _ = is_stopping.changed() => {
                serving.as_mut().graceful_shutdown();
                serving.as_mut().await
            }
        };
        drop(serving);
        served.map_err(io::Error::other)?;
        // If bytes are unread when a socket is closed, the client may lose the answer.
        socket.shutdown().await?;
        timeout(GRACE, copy(&mut socket, &mut sink())).await?.map(drop)
    }

    async fn answer(
        &self,
        request: Request<Incoming>,
        certificate: Option<Arc<Certificate>>,
    ) -> Reply {
        let (head, body) = request.into_parts();
        let origin = match self.access.origin(&head.headers) {
            // A preflight is refused by the header that its answer lacks.
            Err(_) if head.method == "OPTIONS" => Ok(None),
            origin => origin,
        };
        let mut reply = match origin {
            Ok(origin) => {
                (self.route(&head, body, certificate).await.unwrap_or_else(Failure::reply))
                    .with_some("access-control-allow-origin", origin)
                    .with_some("access-control-expose-headers", origin.and(Some("*")))
            }
            Err(failure) => failure.reply(),
        };
        for (name, value) in DEFAULT_HEADERS {
            reply.0.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
        }
        self.metrics.responses.get_or_create(&[("status", reply.0.status().as_u16())]).inc();
        reply
    }

    async fn route(
        &self,
        head: &Parts,
        body: Incoming,
        certificate: Option<Arc<Certificate>>,
    ) -> Result<Reply, Failure> {
        let (gateway, path) = (&self.gateway, head.uri.path());
        let permit = |needs| self.access.permit(needs, certificate.clone(), &head.headers);
        let ok = Reply::new(StatusCode::OK);
        match (head.method.as_str(), path) {
            ("OPTIONS", _) => Ok(Reply::new(StatusCode::NO_CONTENT)
                .with("access-control-allow-methods", METHODS)
                .with("access-control-allow-headers", REQUEST_HEADERS)
                .with("access-control-max-age", 600)),
            ("GET" | "HEAD", "/") => Ok(ok
                .with("content-type", "text/html; charset=utf-8")
                .with(
                    "content-security-policy",
                    "default-src 'self' 'unsafe-inline'; frame-ancestors 'none'",
                )
                .body(include_str!("example.html"))),
            ("GET" | "HEAD", "/health/live") => Ok(ok.text("live")),
            ("GET" | "HEAD", "/health/ready") => match timeout(GRACE, gateway.catch_up()).await {
                Ok(Ok(())) => Ok(ok.text("ready")),
                _ => Err(Failure::unavailable(
                    "the gateway lags behind the log, or reaches no leader",
                )),
            },
            ("GET" | "HEAD", "/metrics") => {
                permit(None)?;
                self.metrics
                    .streams
                    .set(gateway.store.view()?.paths.len().map_err(redb::Error::from)?);
                self.metrics.applied_offset.set(gateway.applied().get());
                Ok(ok.with("content-type", metrics::CONTENT_TYPE).body(self.metrics.text()))
            }
            _ if !path.starts_with("/v1/stream/") || path.len() > TEXT_BYTES_MAX => {
                let message =
                    format!("streams lie at /v1/stream/NAME, with up to {TEXT_BYTES_MAX} bytes");
                Err(Failure::new(StatusCode::NOT_FOUND, message))
            }
            ("GET", _) => read::get(gateway, head, permit(Some(Word::Read))?).await,
            ("HEAD", _) => {
                permit(None)?;
                read::head(gateway, path).await
            }
            ("PUT", _) => {
                if head.headers.contains_key("stream-forked-from") {
                    permit(Some(Word::Read))?;
                }
                let host = headers::text(&head.headers, "host")?;
                let reply = write::create(gateway, head, permit(Some(Word::Append))?, body).await?;
                let host = host.filter(|_| reply.0.status() == StatusCode::CREATED);
                Ok(reply.with_some(
                    "location",
                    host.map(|it| format!("{}://{it}{path}", self.access.scheme())),
                ))
            }
            ("POST", _) => {
                let began = Instant::now();
                let reply = write::append(gateway, head, permit(Some(Word::Append))?, body).await;
                self.metrics.append_seconds.observe(began.elapsed().as_secs_f64());
                reply
            }
            ("DELETE", _) => write::delete(gateway, head, permit(Some(Word::Trim))?).await,
            _ => Ok(Reply::new(StatusCode::METHOD_NOT_ALLOWED).with("allow", METHODS)),
        }
    }
}
