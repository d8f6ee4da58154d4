//! HTTP to an object store from a simulated machine, whose network reqwest cannot use.

use std::io;

use futures_util::future::BoxFuture;
use http_body_util::BodyExt as _;
use hyper_util::rt::TokioIo;
use object_store::client::{HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService};

use crate::transport::{SILENCE_MAX, within};

/// It opens a connection for each request.
#[derive(Debug)]
pub(crate) struct Transport;

impl HttpService for Transport {
    fn call<'own, 'call>(
        &'own self,
        request: HttpRequest,
    ) -> BoxFuture<'call, Result<HttpResponse, HttpError>>
    where
        'own: 'call,
        Self: 'call,
    {
        Box::pin(within(SILENCE_MAX, async {
            exchange(request).await.map_err(|error| HttpError::new(HttpErrorKind::Connect, error))
        }))
    }
}

async fn exchange(request: HttpRequest) -> io::Result<HttpResponse> {
    let address = request.uri().authority().map(ToString::to_string).unwrap_or_default();
    let socket = TokioIo::new(loglog_platform::connect(&address).await?);
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(socket).await.map_err(io::Error::other)?;
    let asking = async move {
        let (head, body) = sender.send_request(request).await?.into_parts();
        Ok(HttpResponse::from_parts(head, body.collect().await?.to_bytes().into()))
    };
    let (answer, _): (hyper::Result<_>, _) = tokio::join!(asking, connection);
    answer.map_err(io::Error::other)
}
