//! HTTP to an object store, which gives up on silence only: a transfer may take any time.
//!
//! A download has a limit for each wait. The library shows no progress of an upload, so the kernel
//! watches that: reqwest sets `TCP_USER_TIMEOUT` to 30 s. The wait for the answer begins when the
//! last byte has been handed over.
//!
//! Each request that fails, also on a simulated machine, ends with a typed [`Failure`].

use std::io;
use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt as _, Limited};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse,
    HttpResponseBody, HttpService, ReqwestConnector,
};
use object_store::{Certificate, ClientConfigKey, ClientOptions, PutPayload};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use crate::failure::Failure;

/// A request fails when nothing has arrived for so long.
pub(crate) const SILENCE_MAX: Duration = Duration::from_secs(30);
/// Bytes of an upload that may still lie in the buffers of sockets when all are handed over.
const BUFFERED_MAX: u32 = 4 << 20;
/// Bytes a second at which these are expected to leave, at least.
const RATE_MIN: u32 = 64 << 10;
/// An upload is handed over in such pieces, so that no layer takes it all at once.
const PIECE_BYTES: usize = 64 << 10;
/// Far more than a store's explanation of a failure has.
const EXPLANATION_BYTES_MAX: usize = 64 << 10;
/// Far more than a page of a listing has. Only a read of a range may bring more.
const DOCUMENT_BYTES_MAX: usize = 32 << 20;
/// Marks the request for a token of EC2's metadata service.
const METADATA_TOKEN_HEADER: &str = "x-aws-ec2-metadata-token-ttl-seconds";

/// Makes the library's HTTP clients.
#[derive(Debug)]
pub(crate) struct Connector {
    pub(crate) silence_max: Duration,
    /// Trusted beside those of the system.
    pub(crate) authorities: Vec<Certificate>,
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        if loglog_platform::machine::here().is_some() {
            return Ok(HttpClient::new(Typed(crate::simulated::Transport)));
        }
        let plain = options.clone().with_timeout_disabled();
        let options =
            self.authorities.iter().cloned().fold(plain, ClientOptions::with_root_certificate);
        let downloads = match options.get_config_value(&ClientConfigKey::ReadTimeout) {
            Some(_) => options.clone(),
            None => options.clone().with_read_timeout(self.silence_max),
        };
        Ok(HttpClient::new(Typed(Transport {
            silence_max: self.silence_max,
            downloads: client(downloads)?,
            // That limit would count the whole upload as silence.
            uploads: client(options.with_read_timeout_disabled())?,
        })))
    }
}

/// The library makes no client on a system without root certificates, though `http://` needs none.
/// The client that is made instead trusts no authority, so it refuses every `https://` server.
fn client(options: ClientOptions) -> object_store::Result<HttpClient> {
    let library = ReqwestConnector::default();
    library.connect(&options).or_else(|error| {
        library.connect(&options.with_no_system_certificates(true)).map_err(|_| error)
    })
}

/// Turns all that is no success into a [`Failure`], and limits the size of answers.
#[derive(Debug)]
struct Typed<T>(T);

impl<T: HttpService> HttpService for Typed<T> {
    fn call<'own, 'call>(
        &'own self,
        request: HttpRequest,
    ) -> BoxFuture<'call, Result<HttpResponse, HttpError>>
    where
        'own: 'call,
        Self: 'call,
    {
        // The library needs the status of this one, for AWS_IMDSV1_FALLBACK.
        if request.headers().contains_key(METADATA_TOKEN_HEADER) {
            return Box::pin(self.0.call(request));
        }
        Box::pin(async move {
            self.exchange(request).await.map_err(|it| HttpError::new(HttpErrorKind::Unknown, it))
        })
    }
}

impl<T: HttpService> Typed<T> {
    async fn exchange(&self, request: HttpRequest) -> Result<HttpResponse, Failure> {
        let (uri, is_range) = (request.uri(), request.headers().contains_key("range"));
        let (scheme, host) = (uri.scheme_str().unwrap_or_default(), uri.host().unwrap_or_default());
        let port = uri.port().map(|it| format!(":{it}")).unwrap_or_default();
        let server = format!("{scheme}://{host}{port}");
        let unanswered = |error| Failure::of_exchange(&server, &error);
        let answer = self.0.call(request).await.map_err(unanswered)?;
        let status = answer.status();
        if status.is_success() {
            let limit = if is_range { usize::MAX } else { DOCUMENT_BYTES_MAX };
            return Ok(answer.map(|body| limited(body, limit)));
        }
        let body = match limited(answer.into_body(), EXPLANATION_BYTES_MAX).bytes().await {
            Ok(body) => body,
            // No store sends so long a page.
            Err(error) if error.kind() == HttpErrorKind::Decode => Bytes::new(),
            Err(error) => return Err(unanswered(error)),
        };
        Err(Failure::of_answer(&server, status, &body))
    }
}

fn limited(body: HttpResponseBody, bytes_max: usize) -> HttpResponseBody {
    HttpResponseBody::new(Limited::new(body, bytes_max).map_err(|error| match error.downcast() {
        Ok(own) => *own,
        Err(too_long) => HttpError::new_boxed(HttpErrorKind::Decode, too_long),
    }))
}

#[derive(Debug)]
struct Transport {
    silence_max: Duration,
    downloads: HttpClient,
    uploads: HttpClient,
}

impl HttpService for Transport {
    fn call<'own, 'call>(
        &'own self,
        request: HttpRequest,
    ) -> BoxFuture<'call, Result<HttpResponse, HttpError>>
    where
        'own: 'call,
        Self: 'call,
    {
        match request.body().content_length() {
            ..=PIECE_BYTES => Box::pin(self.downloads.execute(request)),
            _ => Box::pin(self.upload(request)),
        }
    }
}

/// The bytes of an upload. They are dropped when the connection has taken the last of them.
struct Upload {
    bytes: Bytes,
    _is_under_way: oneshot::Sender<()>,
}

impl AsRef<[u8]> for Upload {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Transport {
    async fn upload(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let (under_way, handed_over) = oneshot::channel();
        let bytes = body.collect().await?.to_bytes();
        let buffered = u32::try_from(bytes.len()).unwrap_or(u32::MAX).min(BUFFERED_MAX);
        let pieces = pieces(Bytes::from_owner(Upload { bytes, _is_under_way: under_way }));
        let began = Instant::now();
        let mut answering =
            pin!(self.uploads.execute(HttpRequest::from_parts(head, pieces.into())));
        let answer = tokio::select! {
            answer = &mut answering => answer?,
            _ = handed_over => {
                // The slower the link has been, the longer its buffers take.
                let draining = began.elapsed() + Duration::from_secs((buffered / RATE_MIN).into());
                within(self.silence_max + draining, answering).await?
            }
        };
        let (head, body) = answer.into_parts();
        Ok(HttpResponse::from_parts(head, within(self.silence_max, body.bytes()).await?.into()))
    }
}

fn pieces(all: Bytes) -> PutPayload {
    all.chunks(PIECE_BYTES).map(|piece| all.slice_ref(piece)).collect()
}

pub(crate) async fn within<T>(
    limit: Duration,
    waiting: impl Future<Output = Result<T, HttpError>>,
) -> Result<T, HttpError> {
    timeout(limit, waiting).await.unwrap_or_else(|_| {
        let silence = io::Error::other(format!("no answer within {} s", limit.as_secs()));
        Err(HttpError::new(HttpErrorKind::Timeout, silence))
    })
}

#[cfg(test)]
mod tests {
    use std::error::Error as _;
    use std::io::{Read as _, Write as _};
    use std::net::{TcpListener, TcpStream};

    use super::*;
    use crate::failure::Kind;

    const SILENCE: Duration = Duration::from_millis(100);

    /// Sends so many bytes to a server that does what `serve` says.
    async fn send(length: usize, serve: fn(TcpStream)) -> Result<Bytes, HttpError> {
        crate::bucket::choose_cryptography();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        std::thread::spawn(move || serve(listener.accept().unwrap().0));
        let options = ClientOptions::new().with_allow_http(true).with_timeout(SILENCE);
        let connector = Connector { silence_max: SILENCE, authorities: Vec::new() };
        let mut request = HttpRequest::new(vec![7; length].into());
        (*request.uri_mut(), *request.method_mut()) =
            (url.parse().unwrap(), "PUT".parse().unwrap());
        request.headers_mut().insert("content-length", length.into());
        connector.connect(&options).unwrap().execute(request).await?.into_body().bytes().await
    }

    #[tokio::test]
    async fn a_server_that_never_answers_is_given_up() {
        for length in [0, PIECE_BYTES + 1] {
            let swallow = |mut socket| drop(io::copy(&mut socket, &mut io::sink()));
            let error = send(length, swallow).await.unwrap_err();
            let failure: &Failure = error.source().unwrap().downcast_ref().unwrap();
            assert_eq!(failure.kind, Kind::Unreachable, "{failure}");
        }
    }

    #[tokio::test]
    async fn an_upload_that_moves_has_no_deadline() {
        let slowly = |mut socket: TcpStream| {
            for _ in 0..16 {
                // The pace of the link.
                std::thread::sleep(SILENCE / 2);
                socket.read_exact(&mut vec![0; 1 << 20]).unwrap();
            }
            socket.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").unwrap();
            drop(io::copy(&mut socket, &mut io::sink()));
        };
        send(16 << 20, slowly).await.unwrap();
    }
}
