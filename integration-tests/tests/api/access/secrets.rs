//! Nothing that is printed contains a token or a key.

use std::path::Path;

use loglog_proto::request::RequestBody;

use crate::kit::access::admin::https;
use crate::kit::access::secrets::{by_token, contains, secrets};
use crate::kit::access::{Certs, client, hello, knock, known, printed, run, text, wait_for_record};

#[tokio::test]
async fn nothing_that_is_printed_has_a_token_or_a_key() {
    let certs = Certs::new();
    let options = certs.daemon_with(&certs.usual_rights());
    let options = options.set("log.level=trace").set("debug.faults=true");
    let node = options.start();
    let (own, token) = (certs.path("node-1"), text(&certs.path("reports.token")));
    let clients = [by_token(node.address(), &certs).await, client(node.address(), &own).await];
    let mut all = format!("{clients:?} {:?}", hello(Some(&token)));
    all += &format!("{:?}", knock(node.address(), &certs.client("orders"), Some(&token)));
    let panic = RequestBody::Fault { actor: "connection".into(), how: "handler".into() };
    known(node.address(), &own).0.ask(panic);
    wait_for_record(&node, "panicked");
    let bearer = format!("Bearer {token}");
    for path in ["/api/config", "/api/actors", "/api/actors/connection-1", "/metrics"] {
        let headers = [("Authorization", bearer.as_str())];
        let reply = https(node.admin(), &certs.path("nobody"), &format!("GET {path}"), &headers);
        assert_eq!(reply.status, 200);
        all += &reply.body;
    }
    https(node.admin(), &certs.path("nobody"), &format!("GET /metrics?token={token}"), &[]);
    all += &printed(&run(options.command(&certs.path("unused.log")).arg("--print-config")));
    all += &text(Path::new(&format!("/proc/{}/cmdline", node.id())));
    node.stop();
    all += &text(&certs.path("data.log"));
    for secret in secrets(&certs, &["node-1", "orders"]) {
        assert!(!contains(all.as_bytes(), &secret), "{}", String::from_utf8_lossy(&secret));
    }
}
