//! Http: one connection over any stream, from its first byte to its end.
//!
//! Keeps:  a connection takes one request. A second one could keep it open without an end.

use std::convert::Infallible;
use std::time::Duration;

use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use loglog_ingress::Limit;
use loglog_ingress::counted::{HTTP_REQUEST, SILENCE};
use loglog_ingress::limits::admin::{HEAD_BYTES_MAX, TIMEOUT};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, copy, sink};
use tokio::time::timeout;

use super::reply::Reply;

const HEAD_IS_LATE: &[u8] =
    b"HTTP/1.1 408 Request Timeout\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
/// How long a client may take to close after the answer.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Errors are ignored: they concern this client alone, and it notices. `met` is told of a limit
/// that the client meets.
pub(super) async fn serve<F: Future<Output = Reply>>(
    mut socket: impl AsyncRead + AsyncWrite + Unpin,
    answer: impl Fn(Request<Incoming>) -> F,
    met: impl Fn(Limit),
) {
    let service = service_fn(|request| {
        let answer = answer(request);
        async {
            let reply = answer.await;
            match reply.status() {
                StatusCode::PAYLOAD_TOO_LARGE => met(HTTP_REQUEST),
                StatusCode::REQUEST_TIMEOUT => met(SILENCE),
                _ => {}
            }
            Ok::<_, Infallible>(reply)
        }
    });
    let served = http1::Builder::new()
        .keep_alive(false)
        // Some clients close their side once they have asked.
        .half_close(true)
        .timer(TokioTimer::new())
        .header_read_timeout(TIMEOUT)
        .max_buf_size(HEAD_BYTES_MAX)
        .max_header_size(HEAD_BYTES_MAX)
        .serve_connection(TokioIo::new(&mut socket), service)
        .await;
    match served {
        Err(error) if error.is_timeout() => {
            met(SILENCE);
            let _ = socket.write_all(HEAD_IS_LATE).await;
        }
        Err(error) if error.is_parse_too_large() => met(HTTP_REQUEST),
        _ => {}
    }
    let _ = socket.shutdown().await;
    // If bytes are unread when a socket is closed, the client may lose the answer.
    let _ = timeout(CLOSE_TIMEOUT, copy(&mut socket, &mut sink())).await;
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, duplex};

    use super::*;

    /// All that a client receives which sends `request` and then waits.
    async fn received(request: &str) -> String {
        let (mut client, server) = duplex(1 << 16);
        client.write_all(request.as_bytes()).await.unwrap();
        let mut text = String::new();
        let serving = serve(server, |_| async { Reply::new("here".to_owned()) }, drop);
        let ((), read) = tokio::join!(serving, client.read_to_string(&mut text));
        read.unwrap();
        text
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_takes_one_request_and_its_head_may_not_be_late() {
        let head = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";
        let text = received(&head.repeat(2)).await;
        assert!(
            text.starts_with("HTTP/1.1 200 OK\r\n") && text.ends_with("\r\n\r\nhere"),
            "{text}"
        );
        assert_eq!(text.matches("HTTP/1.1").count(), 1, "{text}");
        for late in ["", &head[..head.len() - 1]] {
            assert!(received(late).await.starts_with("HTTP/1.1 408 "), "{late}");
        }
    }
}
