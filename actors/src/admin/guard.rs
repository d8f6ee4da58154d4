//! Guard: keeps web pages of others from using the browser of somebody who may reach this port.
//!
//! - A page of another site can have the browser send requests here, but not with `Content-Type:
//!   application/json` unless a preflight allows it, and none is ever answered with leave. So
//!   whatever changes something must say that.
//! - A page whose name is made to point at this machine (DNS rebinding) is no other site to the
//!   browser, but its name stands in `Host`. So a request must name an address, an advertised host
//!   or one in `access.allow_hosts`. [`OtherHosts`] has the exceptions.
//!
//! Owns:   the checks of `Host` and `Content-Type`; the headers that every answer carries.
//! Never:  trusts a certificate in place of them: a browser sends it for any page.

use std::net::SocketAddr;

use hyper::header::{CONTENT_TYPE, HOST, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Method, StatusCode, Version};
use loglog_ingress::hosts::{Hosts, is_for_monitoring};

use super::reply::{Refused, Reply};

/// On every answer: nothing is kept, guessed, framed or loaded from elsewhere.
const HEADERS: [(&str, &str); 5] = [
    ("cache-control", "no-store"),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
    ("referrer-policy", "no-referrer"),
    ("content-security-policy", "default-src 'self'"),
];

/// What a caller may read under a host that is not allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OtherHosts {
    /// Nothing, since the endpoint is for this machine alone.
    Refused,
    /// Health and metrics.
    ForMonitoring,
    /// All but users' data, since no foreign page has a certificate or a token for its name.
    ForReading,
}

impl OtherHosts {
    /// For an endpoint that listens at `admin`.
    pub(super) fn at(admin: SocketAddr, hosts: &Hosts, is_open: bool) -> Self {
        if is_here(admin) && !is_open {
            Self::Refused
        } else if is_open || !hosts.listed.is_empty() {
            Self::ForMonitoring
        } else {
            // Beyond loopback, a node starts only with TLS or `access.open`.
            Self::ForReading
        }
    }
}

/// Refuses a request if it may come from such a page.
pub(super) fn check(others: OtherHosts, hosts: &Hosts, request: &Parts) -> Result<(), Refused> {
    let mut all = request.headers.get_all(HOST).iter();
    let host = all.next();
    if all.next().is_some() || (host.is_none() && request.version >= Version::HTTP_11) {
        return Err(Refused::bad("a request needs one Host header"));
    }
    let is_change = !matches!(request.method, Method::GET | Method::HEAD);
    let is_exempt = match others {
        OtherHosts::Refused => false,
        OtherHosts::ForMonitoring => !is_change && is_for_monitoring(request.uri.path()),
        OtherHosts::ForReading => !is_change,
    };
    if !is_exempt && !hosts.allow(host) {
        return Err(Refused::forbidden(
            "the Host header must be an IP address, localhost or an advertised host: reach this \
             node by its address, or add this name to access.allow_hosts",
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
        let hosts = Hosts::default();
        let others = OtherHosts::at(listen.parse().unwrap(), &hosts, false);
        check(others, &hosts, &head).map_or_else(|it| it.status.as_u16(), |()| 200)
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
        assert!(check(OtherHosts::ForReading, &Hosts::default(), &two).is_err());
    }

    #[test]
    fn with_tls_any_name_may_read_but_change_nothing() {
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
