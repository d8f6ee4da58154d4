//! Guard: keeps web pages of others from using the browser of somebody who may reach this port.
//!
//! - A page of another site can have the browser send requests here, but not with `Content-Type:
//!   application/json` unless a preflight allows it, and none is ever answered with leave. So
//!   whatever changes something must say that.
//! - A page whose name is made to point at this machine (DNS rebinding) is no other site to the
//!   browser, but its name stands in `Host`. So whatever changes something, and everything where we
//!   listen on loopback only, must name an address or a host in `access.allow_hosts`. With that
//!   list, every request must.
//!
//! Owns:   the checks of `Host` and `Content-Type`; the headers that every answer carries.
//! Never:  trusts a certificate in place of them: a browser sends it for any page.

use std::net::SocketAddr;

use hyper::header::{CONTENT_TYPE, HOST, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Method, StatusCode, Version};
use loglog_ingress::hosts::{self, HostPattern};

use super::reply::{Refused, Reply};

/// On every answer: nothing is kept, guessed, framed or loaded from elsewhere.
const HEADERS: [(&str, &str); 5] = [
    ("cache-control", "no-store"),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
    ("referrer-policy", "no-referrer"),
    ("content-security-policy", "default-src 'self'"),
];

/// Refuses a request to an endpoint that listens at `admin` if it may come from such a page.
pub(super) fn check(
    admin: SocketAddr,
    listed: &[HostPattern],
    request: &Parts,
) -> Result<(), Refused> {
    let mut all = request.headers.get_all(HOST).iter();
    let host = all.next();
    if all.next().is_some() || (host.is_none() && request.version >= Version::HTTP_11) {
        return Err(Refused::bad("a request needs one Host header"));
    }
    let is_change = !matches!(request.method, Method::GET | Method::HEAD);
    // Some load balancers send no host in their checks, but every browser does.
    let is_checked = is_change || is_here(admin) || (host.is_some() && !listed.is_empty());
    if is_checked && !hosts::is_allowed(host, listed) {
        return Err(Refused::forbidden(
            "the Host header must be an IP address or localhost: reach this node by its address, \
             or add this name to access.allow_hosts",
        ));
    }
    if is_change && !is_json(request.headers.get(CONTENT_TYPE)) {
        return Err(Refused::new(
            StatusCode::UNSUPPORTED_MEDIA_TYPE,
            "what changes something needs the header Content-Type: application/json",
        ));
    }
    Ok(())
}

pub(super) fn add_headers(reply: &mut Reply) {
    for (name, value) in HEADERS {
        reply.headers_mut().insert(name, HeaderValue::from_static(value));
    }
}

fn is_json(content_type: Option<&HeaderValue>) -> bool {
    let Some(text) = content_type.and_then(|value| value.to_str().ok()) else { return false };
    text.split(';').next().is_some_and(|kind| kind.trim().eq_ignore_ascii_case("application/json"))
}

/// Whether somebody who asks from `from` could read the log as a client, who connects at `clients`.
pub(super) fn may_read(from: SocketAddr, clients: Option<SocketAddr>) -> bool {
    is_here(from) || clients.is_some_and(|clients| !is_here(clients))
}

fn is_here(address: SocketAddr) -> bool {
    address.ip().to_canonical().is_loopback()
}

#[cfg(test)]
mod tests {
    use hyper::Request;

    use super::*;

    fn status(listen: &str, method: &Method, host: Option<&str>, kind: Option<&str>) -> u16 {
        let mut request = Request::builder().method(method);
        for (name, value) in [(HOST, host), (CONTENT_TYPE, kind)] {
            if let Some(value) = value {
                request = request.header(name, value);
            }
        }
        let (head, ()) = request.body(()).unwrap().into_parts();
        check(listen.parse().unwrap(), &[], &head).map_or_else(|it| it.status.as_u16(), |()| 200)
    }

    #[test]
    fn who_may_not_connect_as_a_client_reads_no_entries() {
        let address = |text: &str| text.parse().unwrap();
        let (here, elsewhere) = (address("127.0.0.1:5"), address("10.0.0.9:5"));
        assert!(may_read(here, None) && may_read(elsewhere, Some(address("0.0.0.0:1"))));
        assert!(!may_read(elsewhere, Some(here)) && !may_read(elsewhere, None));
    }

    #[test]
    fn a_host_that_is_no_address_is_refused() {
        for good in [
            "127.0.0.1",
            "127.0.0.1:19196",
            "[::1]:19196",
            "[::1]",
            "localhost",
            "LOCALHOST:1",
            "10.0.0.7:80",
        ] {
            assert_eq!(status("127.0.0.1:1", &Method::GET, Some(good), None), 200, "{good}");
        }
        for bad in [
            "evil.example",
            "evil.example:19196",
            "127.0.0.1.evil.example",
            "localhost.evil.example:1",
            "127.0.0.1:x",
            "127.0.0.1:",
            "[::1",
            "[::1]x",
            "[evil]:1",
            "",
            "::1",
        ] {
            assert_eq!(status("127.0.0.1:1", &Method::GET, Some(bad), None), 403, "{bad}");
        }
        assert_eq!(status("127.0.0.1:1", &Method::GET, None, None), 400);
        let two = Request::builder().header(HOST, "127.0.0.1").header(HOST, "evil.example");
        let (two, ()) = two.body(()).unwrap().into_parts();
        assert!(check("0.0.0.0:1".parse().unwrap(), &[], &two).is_err());
    }

    #[test]
    fn by_a_name_one_may_read_what_is_open_to_others_but_change_nothing() {
        let (json, open) = (Some("application/json"), "0.0.0.0:1");
        assert_eq!(status(open, &Method::GET, Some("log-1.example"), None), 200);
        assert_eq!(status(open, &Method::HEAD, Some("log-1.example"), None), 200);
        assert_eq!(status(open, &Method::PUT, Some("log-1.example"), json), 403);
        assert_eq!(status(open, &Method::PUT, Some("10.0.0.7"), json), 200);
    }

    #[test]
    fn a_change_must_say_that_it_is_json() {
        let code = |method, kind| status("127.0.0.1:1", &method, Some("127.0.0.1"), kind);
        for kind in [
            None,
            Some("text/plain"),
            Some("application/x-www-form-urlencoded"),
            Some("application/jsonp"),
        ] {
            assert_eq!(code(Method::POST, kind), 415, "{kind:?}");
        }
        assert_eq!(code(Method::POST, Some("application/json")), 200);
        assert_eq!(code(Method::PUT, Some("Application/JSON; charset=utf-8")), 200);
        assert_eq!(code(Method::OPTIONS, None), 415, "a preflight gets no leave");
        assert_eq!(code(Method::GET, None), 200);
    }
}
