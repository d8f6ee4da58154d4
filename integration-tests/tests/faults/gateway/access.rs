//! Certificates, tokens, and pages of other sites.

use std::fs;
use std::fs::Permissions;
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Command, Stdio};

use loglog_integration_tests::until;

use crate::kit::access::admin::https;
use crate::kit::access::{Secured, loglog_as};
use crate::kit::gateway::{DEADLINE, Gateway, Process, loglog, node, run};

#[test]
fn callers_may_do_what_the_access_file_says_for_as_long_as_it_does() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    for line in ["new", "client gateway 127.0.0.1", "client orders"] {
        loglog(dir, &format!("certs {line}"));
    }
    let [token, line] = loglog(dir, "certs token reports");
    let rights = "[orders]\nmay = [\"append\"]\n";
    fs::write(dir.join("access"), format!("{rights}[reports]\nmay = [\"read\"]\n{line}")).unwrap();
    fs::set_permissions(dir.join("access"), Permissions::from_mode(0o600)).unwrap();
    let node = node(dir);
    let gateway =
        Gateway::start(dir, node.address(), "--serve-tls certs/gateway --access access").unwrap();
    let curl = |who: &str, method: &str, path: &str| {
        let mut curl = Command::new("curl");
        curl.current_dir(dir).args(["-sN", "--cacert", "certs/ca.crt", "-w", "\n%{http_code}"]);
        curl.args(who.split_whitespace()).args(["-X", method]).arg(gateway.url.clone() + path);
        curl
    };
    let status =
        |who, method, path| run(&mut curl(who, method, path))[0].lines().last().unwrap().to_owned();
    let orders = "--cert certs/orders/tls.crt --key certs/orders/tls.key -d x";
    let reports = &format!("--oauth2-bearer {token}");
    for (who, expected) in [
        (orders, ["201", "204", "403", "403"]),
        (reports, ["403", "403", "200", "403"]),
        ("--oauth2-bearer wrong", ["401"; 4]),
        ("", ["401"; 4]),
    ] {
        assert_eq!(
            ["PUT", "POST", "GET", "DELETE"].map(|it| status(who, it, "/v1/stream/s")),
            expected
        );
    }
    fs::write(dir.join("long"), vec![0; 1 << 20]).unwrap();
    assert_eq!(status("-T long", "PUT", "/v1/stream/s"), "401");
    let fork = &format!("{orders} -H stream-forked-from:/v1/stream/s");
    assert_eq!(status(fork, "PUT", "/v1/stream/f"), "403");
    assert_eq!(["/metrics", "/health/ready"].map(|path| status("", "GET", path)), ["401", "200"]);

    let mut follower = curl(reports, "GET", "/v1/stream/s?offset=now&live=sse");
    let mut follower = Process(follower.stdout(Stdio::piped()).spawn().unwrap());
    follower.0.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    fs::write(dir.join("access"), rights).unwrap();
    until("the token is unknown", DEADLINE, || status(reports, "GET", "/metrics") == "401");
    status(orders, "POST", "/v1/stream/s");
    until("the follower is sent away", DEADLINE, || follower.0.try_wait().unwrap().is_some());
    assert!(
        !std::io::read_to_string(follower.0.stdout.take().unwrap())
            .unwrap()
            .contains("event: data")
    );
}

#[test]
fn a_nodes_certificate_ends_at_a_running_gateway_when_the_node_is_removed() {
    let secured = Secured::start("");
    let (endpoints, certs) = (secured.endpoints(), &secured.certs);
    let leader = secured.leader();
    let options = &format!("--serve-tls node-{leader} --tls node-{leader}");
    let gateway = Gateway::start(certs.0.path(), &endpoints, options).unwrap();
    let status = |id| https(gateway.address(), &secured.folder(id), "GET /streams", &[]).status;
    let removed = leader % 3 + 1;
    until("the member is known", DEADLINE, || status(removed) == 200);
    let mut operator = loglog_as(&endpoints, &secured.folder(leader));
    run(operator.args(["members", "remove", &removed.to_string()]));
    until("the removed node is refused", DEADLINE, || status(removed) == 401);
    assert_eq!(status(leader), 200);
}
