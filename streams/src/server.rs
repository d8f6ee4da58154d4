//! Accepts connections, and routes their requests.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hyper::body::Incoming;
use hyper::header::HeaderValue;
use hyper::http::request::Parts;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use loglog_client::{Client, PartReport};
use loglog_gateway::cleaner::STREAMS;
use loglog_gateway::reporting::{self, Health};
use loglog_gateway::{Folder, Port, SocketThread, SocketThreads, metrics, runner};
use loglog_ingress::console::{Answer, Console, Question};
use loglog_ingress::counted::HTTP_REQUEST;
use loglog_ingress::limits::gateway::{BUFFER_BYTES_MAX, IDLE_MAX};
use loglog_ingress::permissions::Permissions;
use loglog_ingress::rights::Right;
use loglog_ingress::{Incoming as IncomingConnections, Slot};
use loglog_platform::Socket;
use loglog_platform::tls::Certificate;
use tokio::io::{AsyncWriteExt as _, copy, sink};
use tokio::sync::watch;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{Instant, sleep, timeout};

use crate::access::Access;
use crate::appender::HOLD_MAX;
use crate::command::TEXT_BYTES_MAX;
use crate::connections::{Connection, Connections};
use crate::error::GatewayError;
use crate::gateway::Gateway;
use crate::headers;
use crate::life::Runner;
use crate::metrics::Metrics;
use crate::notices::tell;
use crate::options::Options;
use crate::reply::{Failure, Reply};
use crate::store::lock_folder;
use crate::{console, paths, read, write};

/// How long a client may take to close, and a health check waits.
const GRACE: Duration = Duration::from_secs(2);
/// How long requests may take to finish at a stop. Docker kills a process after ten seconds.
const DRAIN_MAX: Duration = Duration::from_secs(8);
/// How long the port still accepts at a stop, since closing it resets its backlog.
const BACKLOG_AT_STOP: Duration = Duration::from_millis(50);
/// How long idle connections stay open at a stop, since a request may be on the wire.
const IDLE_AT_STOP: Duration = Duration::from_millis(500);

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

/// A gateway that listens, and has locked its folder.
///
/// Its futures are boxed, or each program that runs a gateway would compile all of it again.
pub struct Server {
    incoming: IncomingConnections,
    connections: SocketThreads,
    address: SocketAddr,
    log: Client,
    folder: Arc<Folder>,
    options: Options,
    routes: Arc<Routes>,
}

struct Routes {
    connections: Arc<Connections>,
    /// `None` until a node has answered.
    gateway: watch::Sender<Option<Arc<Gateway>>>,
    access: Arc<Access>,
    metrics: Metrics,
    is_stopping: watch::Sender<bool>,
}

impl Server {
    /// Prepares to serve the streams in `log`, in the current runtime. It asks no node yet. It
    /// raises the process's limit of open files.
    ///
    /// # Errors
    /// [`GatewayError`] says what to change.
    pub fn new(log: Client, options: Options) -> Result<Self, GatewayError> {
        let access = Arc::new(Access::new(&options)?);
        let refused = |source| GatewayError::Listen { address: options.listen, source };
        let port = Port::new(Arc::clone(&access.gate));
        let (incoming, address) = Port::listen(options.listen, &access.gate).map_err(refused)?;
        let connections = SocketThreads::start("streams", options.threads, port.table.clone())
            .map_err(refused)?;
        let routes = Arc::new(Routes {
            connections: Connections::new(port),
            gateway: watch::Sender::new(None),
            access,
            metrics: Metrics::new(),
            is_stopping: watch::Sender::new(false),
        });
        Ok(Self {
            incoming,
            connections,
            address,
            log,
            folder: lock_folder(&options.data)?,
            options,
            routes,
        })
    }

    /// Waits until [`Self::serve`] has reached a node, and serves streams.
    pub fn ready(&self) -> impl Future<Output = ()> + use<> {
        let mut gateway = self.routes.gateway.subscribe();
        async move {
            if gateway.wait_for(Option::is_some).await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Where it answers, such as `http://127.0.0.1:4437`.
    #[must_use]
    pub fn url(&self) -> String {
        format!("{}://{}", self.routes.access.scheme(), self.address)
    }

    /// What it shows to operators.
    #[must_use]
    pub fn console(&self) -> Arc<dyn Console> {
        Arc::clone(&self.routes) as _
    }

    /// Names it to the leader.
    fn report(&self) -> PartReport {
        let host = self.options.host.as_ref().filter(|_| self.address.ip().is_unspecified());
        let address =
            host.map_or(self.address.to_string(), |it| format!("{it}:{}", self.address.port()));
        let mut report = PartReport::new(STREAMS, &address);
        report.url = Some(format!("{}://{address}", self.routes.access.scheme()));
        report
    }

    /// Waits for a node, and serves until `stop` is done. Then it drains its clients.
    ///
    /// # Errors
    /// [`GatewayError`] if the store fails, or the log does not continue it.
    pub async fn serve(self, stop: impl Future<Output = ()> + Send) -> Result<(), GatewayError> {
        self.serve_boxed(Box::pin(stop)).await
    }

    fn serve_boxed(self, stop: BoxFuture<'_, ()>) -> BoxFuture<'_, Result<(), GatewayError>> {
        Box::pin(self.serve_until(stop))
    }

    async fn serve_until(self, stop: BoxFuture<'_, ()>) -> Result<(), GatewayError> {
        let (report, serves, reporter) = (self.report(), self.ready(), self.log.clone());
        let Self { mut incoming, mut connections, log, folder, options, routes, .. } = self;
        let port = &routes.connections.port;
        let health = || async { routes.health().await.map_err(|it| it.to_string()) };
        let serving = async {
            tokio::select! {
                never = routes.accept(&mut incoming, &mut connections) => match never {},
                never = Box::pin(reporting::run(&reporter, &report, serves, health)) => match never {},
                () = stop => {}
            }
            let _ = timeout(BACKLOG_AT_STOP, routes.accept(&mut incoming, &mut connections)).await;
            // A client that is refused knows that nothing was written.
            drop(incoming);
            routes.is_stopping.send_replace(true);
            if let Ok(gateway) = routes.gateway() {
                gateway.end_live_reads();
            }
            let _ =
                tokio::join!(timeout(DRAIN_MAX, connections.ended()), reporter.report_stop(report));
        };
        let mut helpers = JoinSet::new();
        port.limits.warn_with(move |warning| tell(&warning.to_string()));
        helpers.spawn(Arc::clone(&port.gate).watch(tell));
        let (current, is_stopping) = (&routes.gateway, routes.is_stopping.subscribe());
        let life = Runner { log, folder, options, current, is_stopping, opened: None.into() };
        tokio::select! {
            error = runner::run(life) => Err(error),
            () = serving => Ok(()),
        }
    }
}

impl Console for Routes {
    fn answer(self: Arc<Self>, question: Question) -> BoxFuture<'static, Answer> {
        Box::pin(async move { console::answer(self.gateway(), &question).await })
    }

    fn metrics(&self, _: &Permissions) -> String {
        self.metrics()
    }
}

impl Routes {
    fn gateway(&self) -> Result<Arc<Gateway>, Failure> {
        let waits =
            || Failure::unavailable("the gateway waits for the log: its standard error says why");
        self.gateway.borrow().clone().ok_or_else(waits)
    }

    /// The port opens before the store does. A browser gives up its server-sent events for good
    /// after a 503, so a request waits for the gateway as long as a write waits for the log.
    async fn started(&self) -> Result<Arc<Gateway>, Failure> {
        if self.gateway.borrow().is_none() {
            let mut current = self.gateway.subscribe();
            let _ = timeout(HOLD_MAX, current.wait_for(Option::is_some)).await;
        }
        self.gateway()
    }

    async fn health(&self) -> Result<Health, Failure> {
        let gateway = self.gateway()?;
        if gateway.is_stopping() {
            return Err(Failure::unavailable("the gateway stops"));
        }
        if !gateway.store.damage().is_empty() {
            return Err(Failure::unavailable(
                "the store is damaged. The gateway mends it from a checkpoint, the log, or an \
                 archive in --endpoints. Without these, copy the folder of another gateway",
            ));
        }
        let Ok(Ok(())) = timeout(GRACE, gateway.settled().then(|()| gateway.catch_up())).await
        else {
            return Err(Failure::unavailable(
                "the gateway lags behind the log, or reaches no leader",
            ));
        };
        let count = gateway.store.read(|view| view.paths.count())?;
        let trouble = gateway.trouble().or_else(|| self.access.gate.trouble());
        Ok(Health {
            applied: gateway.progress.applied(),
            summary: format!("streams {count}"),
            trouble,
        })
    }

    fn metrics(&self) -> String {
        let gateway = self.gateway().ok();
        if let Some(gateway) = &gateway {
            // Damage must not hide the metric that shows it.
            if let Ok(count) = gateway.store.read(|view| view.paths.count()) {
                self.metrics.streams.set(count);
            }
            self.metrics.damaged_rows.set(gateway.store.damage().len() as u64);
        }
        self.metrics.text(&self.connections.port, gateway.as_deref())
    }

    async fn accept(
        self: &Arc<Self>,
        incoming: &mut IncomingConnections,
        connections: &mut SocketThreads,
    ) -> Infallible {
        loop {
            let Ok(socket) = incoming.next().await else { continue };
            let routes = Arc::clone(self);
            connections.spawn(socket, |socket, slot, thread| async move {
                // Errors concern this client alone, and it notices.
                let _ = routes.serve(socket, slot, thread).await;
            });
        }
    }

    async fn serve(&self, socket: Socket, slot: Slot, thread: Arc<SocketThread>) -> io::Result<()> {
        // Tokio reads a new socket before it has polled its events. It would then miss that the
        // client has hung up behind its request, and an abandoned write would be carried out.
        yield_now().await;
        let mut socket = self
            .connections
            .port
            .prepare((socket, &slot), &self.access.gate, &thread.scheduler)
            .await?;
        let owner = slot.owner();
        let connection = self.connections.connection(slot, thread, socket.peer_addr());
        let certificate = socket.certificate().cloned().map(Arc::new);
        let service = service_fn(|request| {
            let answering = self.reply(request, certificate.clone(), &connection);
            Box::pin(async { Ok::<_, Infallible>(answering.await.0) })
        });
        let mut serving = Box::pin(
            http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(IDLE_MAX)
                .max_buf_size(BUFFER_BYTES_MAX)
                .max_header_size(BUFFER_BYTES_MAX)
                .serve_connection(TokioIo::new(&mut socket), service),
        );
        let mut is_stopping = self.is_stopping.subscribe();
        let stopped = async {
            // The sender outlives the connection.
            let _ = is_stopping.wait_for(|is_stopping| *is_stopping).await;
            sleep(IDLE_AT_STOP).await;
        };
        let served = connection.in_turns(async {
            tokio::select! {
                // A request that has arrived is read before the connection counts as idle.
                biased;
                served = &mut serving => served,
                () = stopped => {
                    serving.as_mut().graceful_shutdown();
                    serving.as_mut().await
                }
            }
        });
        let served = served.await;
        drop(serving);
        if served.as_ref().is_err_and(hyper::Error::is_parse_too_large) {
            self.connections.port.limits.of(HTTP_REQUEST).note(owner);
        }
        // A slow reader may still be taking the last answer when the next request is overdue.
        served.or_else(
            |error| if error.is_timeout() { Ok(()) } else { Err(io::Error::other(error)) },
        )?;
        // If bytes are unread when a socket is closed, the client may lose the answer.
        socket.shutdown().await?;
        timeout(GRACE, connection.in_turns(copy(&mut socket, &mut sink()))).await?.map(drop)
    }

    async fn reply(
        &self,
        request: Request<Incoming>,
        certificate: Option<Arc<Certificate>>,
        connection: &Arc<Connection>,
    ) -> Reply {
        let (head, body) = request.into_parts();
        let origin = match self.access.origin(&head.headers) {
            // A preflight is refused by the header that its answer lacks.
            Err(_) if head.method == "OPTIONS" => Ok(None),
            origin => origin,
        };
        let mut reply = match origin {
            Ok(origin) => (self
                .route(&head, body, certificate, connection)
                .await
                .unwrap_or_else(Failure::reply))
            .with_some("access-control-allow-origin", origin)
            .with_some("access-control-expose-headers", origin.and(Some("*"))),
            Err(failure) => failure.reply(),
        };
        for (name, value) in DEFAULT_HEADERS {
            reply.0.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
        }
        if *self.is_stopping.borrow() {
            reply = reply.with("connection", "close");
        }
        self.metrics.responses.get_or_create(&[("status", reply.0.status().as_u16())]).inc();
        reply
    }

    async fn route(
        &self,
        head: &Parts,
        body: Incoming,
        certificate: Option<Arc<Certificate>>,
        connection: &Arc<Connection>,
    ) -> Result<Reply, Failure> {
        let path = head.uri.path();
        let permit =
            |needs| self.access.permit(needs, certificate.clone(), &head.headers, connection);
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
            ("GET" | "HEAD", "/health/ready") => Ok(ok.text(self.health().await?.text())),
            ("GET" | "HEAD", "/metrics") => {
                permit(None)?;
                Ok(ok.with("content-type", metrics::CONTENT_TYPE).body(self.metrics()))
            }
            ("GET", "/streams" | "/stream" | "/messages") => {
                let question =
                    Question::new(permit(None)?.caller()?, false, path, head.uri.query());
                let answer = console::answer(self.gateway(), &question).await?;
                Ok(ok.with("content-type", "application/json").body(answer))
            }
            _ if !path.starts_with(paths::ROOT) || path.len() > TEXT_BYTES_MAX => {
                let message =
                    format!("streams lie at /v1/stream/NAME, with up to {TEXT_BYTES_MAX} bytes");
                Err(Failure::new(StatusCode::NOT_FOUND, message))
            }
            ("GET", _) => {
                let permit = permit(Some(Right::Read))?;
                read::get(&self.started().await?, head, permit).await
            }
            ("HEAD", _) => {
                let permit = permit(None)?;
                read::head(&self.started().await?, path, &permit).await
            }
            ("PUT", _) => {
                if head.headers.contains_key("stream-forked-from") {
                    permit(Some(Right::Read))?;
                }
                let location = headers::location(head, self.access.scheme())?;
                let permit = permit(Some(Right::Append))?;
                let reply = write::create(&self.started().await?, head, permit, body).await?;
                let is_new = reply.0.status() == StatusCode::CREATED;
                Ok(reply.with_some("location", is_new.then_some(location)))
            }
            ("POST", _) => {
                let (began, permit) = (Instant::now(), permit(Some(Right::Append))?);
                let reply = write::append(&self.started().await?, head, permit, body).await;
                self.metrics.append_seconds.observe(began.elapsed().as_secs_f64());
                reply
            }
            ("DELETE", _) => {
                let permit = permit(Some(Right::Trim))?;
                write::delete(&self.started().await?, head, permit).await
            }
            _ => Ok(Reply::new(StatusCode::METHOD_NOT_ALLOWED).with("allow", METHODS)),
        }
    }
}
