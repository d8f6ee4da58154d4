//! What the tests in `access::admin` share.

use std::net::TcpStream;
use std::path::Path;

use loglog_integration_tests::http::{Reply, request_over};
use loglog_proto::certificates::HTTP_PROTOCOL;

use crate::kit::access::{config, encrypt};

/// `request` is a method and a path. One that is no GET asks for the log level `off`.
pub(crate) fn https(admin: &str, dir: &Path, request: &str, headers: &[(&str, &str)]) -> Reply {
    let (method, path) = request.split_once(' ').unwrap();
    let mut headers = headers.to_vec();
    if headers.iter().all(|(name, _)| *name != "Host") {
        headers.push(("Host", admin));
    }
    let body = if method == "GET" { "" } else { r#"{"level": "off"}"# };
    let stream = encrypt(TcpStream::connect(admin).unwrap(), config(dir, &[HTTP_PROTOCOL]));
    request_over(stream, method, path, &headers, body)
}
