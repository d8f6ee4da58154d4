//! GET, PUT and DELETE of a key, in HTTP/1.1 or HTTP/2. A POST writes a snapshot now.
//!
//! | Header | Meaning |
//! | --- | --- |
//! | `If-Match: VALUE`, `If-None-Match: *` | the change is conditional |
//! | `Expires-In: SECONDS` | the key is removed after this time |
//! | `Idempotency-Key: ID` | a repeat of the change has no effect, and gets the first answer |
//! | `Cache-Control: max-stale` | the read needs no leader, and may be old |

use std::io;

use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use loglog::service::Stored;
use loglog::{ApplyError, Replicated, ServiceError};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::store::{Condition, Pairs, Put};

const VALUE_BYTES_MAX: usize = 1 << 20;
/// On one connection of HTTP/2.
const REQUESTS_IN_FLIGHT_MAX: u32 = 1024;

pub(crate) type Replica = Replicated<Stored<Pairs>>;
type Answer = (StatusCode, String);

/// Returns why the replica has stopped.
pub(crate) async fn serve(address: String, pairs: Replica) -> io::Result<ServiceError> {
    let listener = TcpListener::bind(&address).await?;
    println!("serving http://{address}");
    // They end with this replica, so that their clients find the next one.
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => if let Ok((socket, _)) = accepted {
                connections.spawn(serve_connection(socket, pairs.clone()));
            },
            Some(_) = connections.join_next() => {}
            why = pairs.stopped() => return Ok(why),
        }
    }
}

async fn serve_connection(socket: TcpStream, pairs: Replica) -> Result<(), ApplyError> {
    socket.set_nodelay(true)?;
    let service = service_fn(move |request| {
        let pairs = pairs.clone();
        async move {
            let (Ok((status, body)) | Err((status, body))) = answer(&pairs, request).await;
            Response::builder().status(status).body(Full::new(Bytes::from(body)))
        }
    });
    let mut server = auto::Builder::new(TokioExecutor::new());
    server.http2().max_concurrent_streams(REQUESTS_IN_FLIGHT_MAX);
    server.serve_connection(TokioIo::new(socket), service).await
}

fn bad(why: impl ToString) -> Answer {
    (StatusCode::BAD_REQUEST, why.to_string())
}

fn unavailable(why: impl ToString) -> Answer {
    (StatusCode::SERVICE_UNAVAILABLE, why.to_string())
}

async fn answer(pairs: &Replica, request: Request<Incoming>) -> Result<Answer, Answer> {
    let (head, body) = request.into_parts();
    let key = head.uri.path().trim_start_matches('/').to_owned();
    let header = |name| head.headers.get(name).map(|it| text(it.as_bytes())).transpose();
    let value = match head.method.as_str() {
        "GET" => {
            let value = match header("cache-control")?.as_deref() {
                Some("max-stale") => pairs.read_local(|it| it.get(&key)),
                _ => pairs.read(|it| it.get(&key)).await,
            };
            let value = value.map_err(unavailable)?.map_err(unavailable)?;
            return Ok((StatusCode::OK, value.ok_or((StatusCode::NOT_FOUND, String::new()))?));
        }
        "PUT" => {
            let body = Limited::new(body, VALUE_BYTES_MAX).collect().await.map_err(bad)?;
            Some(text(&body.to_bytes())?)
        }
        "DELETE" => None,
        "POST" => {
            return Ok((StatusCode::OK, pairs.snapshot().await.map_err(unavailable)?.to_string()));
        }
        _ => return Err((StatusCode::METHOD_NOT_ALLOWED, String::new())),
    };
    let condition = match (header("if-match")?, header("if-none-match")?) {
        (Some(old), _) => Condition::Has(old),
        (_, Some(_)) => Condition::IsMissing,
        _ => Condition::Always,
    };
    let life = header("expires-in")?.map(|it| it.parse::<u32>()).transpose();
    let life = life.map_err(|_| bad("Expires-In is a whole number of seconds"))?;
    let put = Put { key, value, condition, life_ms: life.map(|it| u64::from(it) * 1000) };
    let output = match header("idempotency-key")? {
        Some(id) => pairs.propose_once(&id, put).await,
        None => pairs.propose(put).await,
    };
    Ok(match output {
        Ok(true) => (StatusCode::NO_CONTENT, String::new()),
        Ok(false) => (StatusCode::PRECONDITION_FAILED, String::new()),
        Err(error) if error.may_have_happened() => (StatusCode::GATEWAY_TIMEOUT, error.to_string()),
        Err(error) if matches!(error.cause, ServiceError::RequestId { .. }) => bad(error),
        Err(error) => unavailable(error),
    })
}

fn text(bytes: &[u8]) -> Result<String, Answer> {
    str::from_utf8(bytes)
        .map(str::to_owned)
        .map_err(|_| bad("values and headers are text in UTF-8"))
}
