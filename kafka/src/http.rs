//! Health, metrics and reports over HTTP, on the port of Kafka's clients.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use hyper::header::{CONTENT_TYPE, HeaderValue, WWW_AUTHENTICATE, X_CONTENT_TYPE_OPTIONS};
use hyper::http::request::Parts;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use loglog_gateway::{bearer_token, metrics};
use loglog_ingress::Slot;
use loglog_ingress::counted::HTTP_REQUEST;
use loglog_ingress::limits::HANDSHAKE_TIMEOUT;
use loglog_ingress::limits::gateway::BUFFER_BYTES_MAX;
use loglog_ingress::limits::kafka::OWN_BYTES;
use loglog_ingress::rights::{Right, names_an_address};
use loglog_platform::tls::Certificate;
use loglog_proto::crc32c_append;
use loglog_proto::marks::millis;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;

use crate::error::{Refusal, Verdict};
use crate::gateway::Gateway;
use crate::replica::is_shared;
use crate::service::Service;
use crate::{legacy, reports};

/// How long a health check waits for the log.
const READY_WAIT: Duration = Duration::from_secs(2);
const TEXT: &str = "text/plain; charset=utf-8";

/// A content type and a body.
type Content = (&'static str, String);
struct Failure(StatusCode, String);

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        unavailable(&refusal.to_string())
    }
}

fn unavailable(why: &str) -> Failure {
    Failure(StatusCode::SERVICE_UNAVAILABLE, why.to_owned())
}

/// Answers one request.
pub(crate) async fn serve(
    service: &Service,
    socket: impl AsyncRead + AsyncWrite + Unpin,
    slot: &Slot,
    certificate: Option<Certificate>,
) {
    let permit = Mutex::new(None);
    let answer = service_fn(|request: Request<_>| async {
        let routed = route(service, &request.into_parts().0, certificate.as_ref()).await;
        Ok::<_, Infallible>(respond(routed.and_then(|content| {
            let taken = service
                .quotas
                .answers
                .try_take(slot.owner(), content.1.len().saturating_sub(OWN_BYTES));
            *permit.lock() =
                Some(taken.ok_or_else(|| unavailable("earlier answers are not read yet"))?);
            Ok(content)
        })))
    });
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(HANDSHAKE_TIMEOUT);
    builder.max_buf_size(BUFFER_BYTES_MAX).max_header_size(BUFFER_BYTES_MAX).keep_alive(false);
    // Errors concern this client alone, and it notices.
    let served = builder.serve_connection(TokioIo::new(socket), answer).await;
    if served.is_err_and(|error| error.is_parse_too_large()) {
        service.port.limits.of(HTTP_REQUEST).note(slot.owner());
    }
}

fn respond(routed: Result<Content, Failure>) -> Response<String> {
    let (status, (kind, body)) = match routed {
        Ok(content) => (StatusCode::OK, content),
        Err(Failure(status, why)) => (status, (TEXT, why + "\n")),
    };
    let mut response = Response::new(body);
    *response.status_mut() = status;
    let challenge = (status == StatusCode::UNAUTHORIZED).then_some((WWW_AUTHENTICATE, "Bearer"));
    for (name, value) in
        [(CONTENT_TYPE, kind), (X_CONTENT_TYPE_OPTIONS, "nosniff")].into_iter().chain(challenge)
    {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

async fn route(
    service: &Service,
    head: &Parts,
    certificate: Option<&Certificate>,
) -> Result<Content, Failure> {
    let permit = |needs| permit(service, head, certificate, needs);
    let json = |value: Value| Ok(("application/json", format!("{value}\n")));
    match (head.method.as_str(), head.uri.path()) {
        ("GET" | "HEAD", "/health/live") => Ok((TEXT, "live\n".to_owned())),
        ("GET" | "HEAD", "/health/ready") => {
            let gateway = ready(service).await?;
            let trouble = gateway.trouble().or_else(|| service.port.gate.trouble());
            let may_know = permit(Some(Right::Read)).is_ok();
            let trouble =
                trouble.or(clock_ahead(&gateway).await).or_else(|| loss(&gateway, may_know));
            let but = trouble.map(|why| format!(", but {why}"));
            Ok((TEXT, format!("ready{}\n", but.unwrap_or_default())))
        }
        ("GET" | "HEAD", "/metrics") => {
            permit(None)?;
            let gateway = service.gateway.borrow().clone();
            Ok((metrics::CONTENT_TYPE, service.metrics.text(&service.port, gateway.as_deref())))
        }
        ("GET", "/topics") => {
            permit(None)?;
            json(json!(reports::topics(&ready(service).await?.replica())))
        }
        ("GET", "/groups") => {
            permit(Some(Right::Read))?;
            json(json!(reports::groups(&ready(service).await?.replica())))
        }
        ("GET", "/state") => {
            permit(Some(Right::Manage))?;
            let gateway = ready(service).await?;
            // In a task of its own: apply waits for it, and must not wait for this client's turn.
            let digesting = tokio::spawn(async move { digest(&gateway).await });
            let (offset, digest) = digesting.await.map_err(|it| unavailable(&it.to_string()))??;
            json(json!({ "offset": offset, "digest": format!("{digest:08x}") }))
        }
        ("POST", path @ ("/checkpoint" | "/clean")) => {
            permit(Some(Right::Manage))?;
            let (gateway, copies) = (ready(service).await?, path == "/clean");
            let has_switched = gateway.replica().state.version() > 1;
            let offset = match (has_switched, copies) {
                (true, _) => gateway
                    .cleaner
                    .wish(copies)
                    .await
                    .map_err(|it| unavailable(&it.to_string()))?
                    .get(),
                (false, false) => legacy::checkpoint::write(&gateway).await?,
                (false, true) => {
                    return Err(unavailable("first update all gateways, and run `loglog upgrade`"));
                }
            };
            json(json!({ "offset": offset }))
        }
        _ => {
            let routes = "this port serves Kafka's clients, GET /health/live, /health/ready, \
                          /metrics, /topics, /groups and /state, and POST /checkpoint and /clean";
            Err(Failure(StatusCode::NOT_FOUND, routes.to_owned()))
        }
    }
}

fn permit(
    service: &Service,
    head: &Parts,
    certificate: Option<&Certificate>,
    needs: Option<Right>,
) -> Result<(), Failure> {
    let (gate, forbidden) =
        (&service.port.gate, |why: &str| Failure(StatusCode::FORBIDDEN, why.to_owned()));
    if head.headers.contains_key("origin") {
        return Err(forbidden("web pages may not use this port"));
    }
    // A page whose name is made to point at this machine sends no origin.
    if gate.admits_all() && !service.is_open && !names_an_address(head.headers.get("host")) {
        return Err(forbidden("use an IP address or localhost, or start with --open"));
    }
    let token = head.headers.get("authorization").and_then(|it| bearer_token(it.to_str().ok()?));
    let unknown = || {
        Failure(
            StatusCode::UNAUTHORIZED,
            "send a token or certificate that --access knows".to_owned(),
        )
    };
    let (name, rights) = gate.identify(certificate, token).ok_or_else(unknown)?;
    needs
        .map_or(Ok(()), |right| rights.check_right(&name, right))
        .map_err(|it| forbidden(&it.message))
}

async fn ready(service: &Service) -> Result<Arc<Gateway>, Failure> {
    let gateway = service.gateway.borrow().clone().filter(|it| !it.presence.is_leaving());
    let why = "the gateway waits for the log, reads it, or stops: its standard error says which";
    let gateway = gateway.ok_or_else(|| unavailable(why))?;
    match timeout(READY_WAIT, gateway.catch_up()).await {
        Ok(Ok(())) => Ok(gateway),
        _ => Err(unavailable("the gateway lags behind the log, or reaches no leader")),
    }
}

/// Times in the log never fall, so after a clock that was ahead nothing gets older for a while.
async fn clock_ahead(gateway: &Gateway) -> Option<String> {
    /// Clocks that NTP sets differ by far less.
    const AHEAD_MS_MAX: u64 = 3_600_000;
    let log_ms = gateway.replica().state.clock.now_ms();
    let own_ms = millis(UNIX_EPOCH.elapsed().ok()?);
    (log_ms > own_ms + AHEAD_MS_MAX).then_some(())?;
    // This machine's own clock may be the wrong one.
    timeout(READY_WAIT, gateway.log.members()).await.ok()?.ok()?.log_ahead_ms?;
    let hours = (log_ms - own_ms) / 3_600_000;
    Some(format!(
        "the log's time is {hours} h ahead, since a node's clock once was: until then no record \
         expires by retention.ms. Limit topics by retention.bytes meanwhile"
    ))
}

/// The first group that has lost records. It is named only to a caller who `may_know` it.
fn loss(gateway: &Gateway, may_know: bool) -> Option<String> {
    let groups = reports::groups(&gateway.replica());
    let (group, (topic, count)) =
        groups.iter().find_map(|it| Some((it, it.lost.first_key_value()?)))?;
    let what = match may_know {
        true => format!("group {:?} has lost {count} offsets of '{topic}'", group.name),
        false => "a group has lost records".to_owned(),
    };
    Some(format!("{what}, which were deleted before it had read them: see `loglog-kafka groups`"))
}

/// The last entry that was applied, and a checksum that all gateways have at that entry.
pub(crate) async fn digest(gateway: &Arc<Gateway>) -> Verdict<(u64, u32)> {
    let snapshot = gateway.snapshot().await?;
    let digesting = gateway.with_store(move |_| {
        let mut crc = 0;
        snapshot.view.each_state_row(|key, value| {
            if is_shared(key) {
                crc = crc32c_append(crc32c_append(crc, key), value);
            }
            Ok(())
        })?;
        Ok((snapshot.at, crc))
    });
    digesting.await
}
