//! GET, PUT and DELETE of a key. `If-Match: VALUE` and `If-None-Match: *` make a change
//! conditional.

use std::convert::Infallible;
use std::io;

use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use loglog::{Replicated, ServiceError};
use tokio::net::TcpListener;

use super::{Command, Pairs};

const VALUE_BYTES_MAX: usize = 1 << 20;

type Answer = (StatusCode, String);

/// Returns why the replica has stopped.
pub(crate) async fn serve(address: String, pairs: Replicated<Pairs>) -> io::Result<ServiceError> {
    let listener = TcpListener::bind(&address).await?;
    println!("serving http://{address}");
    loop {
        let socket = tokio::select! {
            accepted = listener.accept() => accepted,
            why = pairs.stopped() => return Ok(why),
        };
        let Ok((socket, _)) = socket else { continue };
        let pairs = pairs.clone();
        tokio::spawn(async move {
            let service = service_fn(|request| async {
                let (Ok((status, body)) | Err((status, body))) = answer(&pairs, request).await;
                let mut response = Response::new(Full::new(Bytes::from(body)));
                *response.status_mut() = status;
                Ok::<_, Infallible>(response)
            });
            http1::Builder::new().serve_connection(TokioIo::new(socket), service).await
        });
    }
}

async fn answer(pairs: &Replicated<Pairs>, request: Request<Incoming>) -> Result<Answer, Answer> {
    let (head, body) = request.into_parts();
    let key = head.uri.path().trim_start_matches('/').to_owned();
    let value = match head.method.as_str() {
        "GET" => {
            let value = pairs.read(|pairs| pairs.0.get(&key).cloned()).await;
            let value =
                value.map_err(|error| (StatusCode::SERVICE_UNAVAILABLE, error.to_string()))?;
            return Ok((StatusCode::OK, value.ok_or((StatusCode::NOT_FOUND, String::new()))?));
        }
        "PUT" => {
            let body = Limited::new(body, VALUE_BYTES_MAX).collect().await;
            let body = body.map_err(|error| (StatusCode::BAD_REQUEST, error.to_string()))?;
            Some(text(&body.to_bytes())?)
        }
        "DELETE" => None,
        _ => return Err((StatusCode::METHOD_NOT_ALLOWED, String::new())),
    };
    let command = match (head.headers.get("if-match"), head.headers.get("if-none-match")) {
        (Some(old), _) => Command::Swap { key, expected: Some(text(old.as_bytes())?), value },
        (_, Some(_)) => Command::Swap { key, expected: None, value },
        _ => Command::Set { key, value },
    };
    Ok(match pairs.propose(command).await {
        Ok(true) => (StatusCode::NO_CONTENT, String::new()),
        Ok(false) => (StatusCode::PRECONDITION_FAILED, String::new()),
        Err(error) if error.may_have_happened() => (StatusCode::GATEWAY_TIMEOUT, error.to_string()),
        Err(error) => (StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
    })
}

fn text(bytes: &[u8]) -> Result<String, Answer> {
    let text = str::from_utf8(bytes).map(str::to_owned);
    text.map_err(|_| (StatusCode::BAD_REQUEST, "a value is text in UTF-8".to_owned()))
}
