//! Settings and files with which a node does not start, and which a running node does not take.

use std::fs;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use loglog::Node;
use loglog_integration_tests::DaemonOptions;
use loglog_integration_tests::daemon::signal;

use crate::kit::LOGLOGD;
use crate::kit::access::{
    Certs, assert_says, loglog_as, printed, run, says, text, wait_for_record, write_private,
};

fn refused(options: &DaemonOptions) -> String {
    let (status, words) = options.start_refused();
    assert_eq!(status.code(), Some(2), "{words}");
    words
}

#[tokio::test]
async fn a_port_that_other_machines_reach_needs_tls_or_consent() {
    let dir = tempfile::tempdir().unwrap();
    for key in ["listen.client", "listen.peer", "listen.admin"] {
        for address in ["0.0.0.0:0", "[::]:0"] {
            let why = format!("other machines could reach {key} and nobody would be asked");
            assert_says(refused(&crate::kit::daemon(&dir).set(&format!("{key}={address}"))), &why);
            let inside = Node::builder().data_dir(dir.path()).set(key, address).start().await;
            assert_says(inside.unwrap_err(), &why);
        }
    }
    let node =
        crate::kit::daemon(&dir).set("listen.admin=0.0.0.0:0").set("access.open=true").start();
    wait_for_record(&node, "connections without TLS are taken");
}

#[test]
fn files_that_others_may_read_are_refused() {
    for file in ["node-1/tls.key", "access.toml"] {
        let certs = Certs::new();
        let options = certs.daemon_with("");
        fs::set_permissions(certs.path(file), Permissions::from_mode(0o644)).unwrap();
        assert_says(refused(&options), &format!("{file}: others may read or change it: chmod 600"));
    }
}

#[test]
fn files_that_do_not_belong_together_are_refused_and_the_old_ones_work_on() {
    let (certs, others) = (Certs::new(), Certs::new());
    let orders = certs.client("orders");
    let both = &["tls.crt", "tls.key"][..];
    for (from, files, why) in [
        (&orders, &["tls.key"][..], "the key of another certificate"),
        (&orders, both, "needs the name node.loglog"),
        (&others.node(1), both, "ca.crt does not vouch for"),
        (&certs.node(2), both, "name node-1."),
    ] {
        let options = certs.daemon();
        let node = options.start();
        for file in files {
            write_private(&certs.path("node-1").join(file), &text(&from.join(file)));
        }
        signal(node.id(), "HUP");
        wait_for_record(&node, why);
        printed(&run(loglog_as(node.address(), &orders).arg("append")));
        node.stop();
        assert_says(refused(&options), why);
    }
}

#[test]
fn a_mistake_in_the_access_file_is_named_by_its_line_and_changes_nothing() {
    let certs = Certs::new();
    let options = certs.daemon_with(&certs.usual_rights());
    let node = options.start();
    certs.rights("[orders]\nmay = [\"apend\"]");
    let why = "line 2: no such permission; there are read, append, trim, manage";
    signal(node.id(), "HUP");
    wait_for_record(&node, why);
    printed(&run(loglog_as(node.address(), &certs.client("orders")).arg("append")));
    assert!(node.records().iter().all(|record| !record.to_string().contains("apend")));
    node.stop();
    let words = refused(&options);
    assert!(words.contains(why) && !words.contains("apend"), "{words}");

    let shadow = certs.rights("root:$6$secret:19000");
    let said = says(&run(Command::new(LOGLOGD).args(["--config", &shadow])));
    assert!(said.contains("line 1") && !said.contains("secret"), "{said}");
}
