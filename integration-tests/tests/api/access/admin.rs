//! The admin endpoint and its page, over HTTPS.

use crate::kit::access::admin::https;
use crate::kit::access::{Certs, assert_says, audited, loglog_as, printed, run, text};

const JSON: (&str, &str) = ("Content-Type", "application/json");

#[test]
fn all_but_health_needs_a_certificate_or_a_bearer_token() {
    let certs = Certs::new();
    let node = certs.daemon_with(&certs.usual_rights()).start();
    let ask =
        |request: &str, headers: &[_]| https(node.admin(), &certs.path("nobody"), request, headers);
    let token = text(&certs.path("monitor.token"));
    let bearer = format!("Bearer {token}");
    let monitor = ("Authorization", bearer.as_str());
    assert_says(&ask("GET /api/config", &[]).json()["error"], "say who you are");
    for (request, headers, status) in [
        ("GET /api/config", &[][..], 401),
        ("GET /metrics", &[], 401),
        (&format!("GET /api/config?token={token}"), &[], 401),
        ("GET /health/live", &[], 200),
        ("GET /health/../api/config", &[], 404),
        ("GET /api/config", &[monitor], 200),
        ("GET /api/entries", &[monitor], 403),
        ("PUT /api/log-level", &[monitor, JSON], 403),
        ("POST /api/faults", &[monitor, JSON], 403),
    ] {
        assert_eq!(ask(request, headers).status, status, "{request}");
    }
    assert_eq!(audited(&node, "PUT /api/log-level")[0]["by"], "token");
    let mut command = loglog_as(node.address(), &certs.path("nobody"));
    command.env("LOGLOG_TOKEN_FILE", certs.path("monitor.token"));
    assert_says(printed(&run(command.arg("actors"))), "segment-writer");
}

/// Sends what a browser sends for a page of another site, with the operator's certificate.
#[test]
fn another_site_gains_nothing_from_a_browsers_certificate() {
    let certs = Certs::new();
    let node = certs.daemon().start();
    let operator = certs.client("operator");
    let ask = |request: &str, headers: &[_]| https(node.admin(), &operator, request, headers);
    let origin = ("Origin", "https://evil.example");
    let rebound = ("Host", "evil.example");
    for (request, headers, status) in [
        // The browser keeps this answer from the page, since no header allows it.
        ("GET /api/entries", &[origin][..], 200),
        ("OPTIONS /api/log-level", &[origin, ("Access-Control-Request-Method", "PUT")], 415),
        ("POST /api/faults", &[origin, ("Content-Type", "text/plain")], 415),
        ("GET /api/entries", &[rebound], 403),
        ("PUT /api/log-level", &[rebound, JSON], 403),
    ] {
        let reply = ask(request, headers);
        assert_eq!(reply.status, status, "{request}");
        let allows = |name: &str| name.starts_with("access-control") || name == "set-cookie";
        assert!(!reply.headers.iter().any(|(name, _)| allows(name)), "{reply:?}");
        assert_eq!(reply.header("x-frame-options"), "DENY");
    }
    assert_says(ask("GET /api/log-level", &[]).body, "info");
    assert_eq!(ask("PUT /api/log-level", &[JSON]).status, 200);
    assert_eq!(audited(&node, "set the log level to off")[0]["who"], "operator");
}
