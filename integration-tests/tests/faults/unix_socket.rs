//! A node as a process on this machine: clients come through a Unix socket, and its file's
//! permissions say who may.

use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::path::Path;
use std::process::{Command, Output};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use loglog_integration_tests::RawClient;
use loglog_proto::request::RequestBody;
use tempfile::TempDir;

use crate::kit::daemon;
use crate::kit::unix_socket::{loglog, with_socket};

/// A user with no rights.
const NOBODY: &str = "65534";

fn append(socket: &str, payload: &Path) -> Output {
    loglog(&[], socket, &["append", "--whole", payload.to_str().unwrap()])
}

#[test]
fn the_command_line_works_over_it_and_what_a_killed_node_left_is_replaced() {
    let dir = tempfile::tempdir().unwrap();
    let (options, socket) = with_socket(&dir);
    let payload = dir.path().join("payload");
    std::fs::write(&payload, "over the socket").unwrap();
    let node = options.start();
    assert!(append(&socket, &payload).status.success());
    let read = loglog(&[], &socket, &["read"]);
    assert_eq!(String::from_utf8_lossy(&read.stdout), "over the socket\n");
    let status = loglog(&[], &socket, &["status"]);
    assert!(status.status.success(), "{status:?}");
    // Another node may not take it.
    let other = TempDir::new().unwrap();
    let (status, said) = daemon(&other).set(&format!("listen.unix={socket}")).start_refused();
    assert_eq!(status.code(), Some(1));
    assert!(said.contains(&socket) && said.contains("another process"), "{said}");
    assert!(append(&socket, &payload).status.success(), "it is still there");
    // Killed, it leaves the file; the next life takes its place, and removes it at its end.
    node.kill();
    assert_eq!(append(&socket, &payload).status.code(), Some(5));
    assert!(std::fs::symlink_metadata(&socket).unwrap().file_type().is_socket());
    let node = options.start();
    assert!(append(&socket, &payload).status.success());
    assert_eq!(node.stop().0.code(), Some(0));
    assert!(!Path::new(&socket).exists());
}

#[test]
fn its_permissions_say_who_may_connect() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::set_permissions(dir.path(), PermissionsExt::from_mode(0o755)).unwrap();
    let (options, socket) = with_socket(&dir);
    for (mode, may_others) in [("600", false), ("660", false), ("666", true)] {
        let node = options.clone().set(&format!("listen.unix_mode={mode}")).start();
        let found = std::fs::metadata(&socket).unwrap().permissions().mode() & 0o777;
        assert_eq!(format!("{found:o}"), mode);
        if std::env::var("LOGLOG_ROOT_TESTS").as_deref() != Ok("1") {
            println!("skipped: as another user, which needs root (LOGLOG_ROOT_TESTS=1)");
        } else {
            // The program itself must be where that user can find it.
            let program = dir.path().join("loglog");
            // By a process of its own: a file that this one has open for writing cannot be run.
            let copied = Command::new("cp").arg(crate::kit::LOGLOG).arg(&program).status().unwrap();
            assert!(copied.success());
            std::fs::set_permissions(&program, PermissionsExt::from_mode(0o755)).unwrap();
            let output = Command::new("setpriv")
                .args(["--reuid", NOBODY, "--regid", NOBODY, "--clear-groups"])
                .arg(&program)
                .args(["--endpoints", &format!("unix:{socket}"), "end"])
                .output()
                .unwrap();
            let said = String::from_utf8_lossy(&output.stderr);
            assert_eq!(output.status.success(), may_others, "mode {mode}: {said}");
            assert!(may_others || said.contains("ermission denied"), "{said}");
        }
        assert_eq!(node.stop().0.code(), Some(0));
    }
    let (status, said) = options.set("listen.unix_mode=999").start_refused();
    assert_eq!(status.code(), Some(2));
    assert!(said.contains("listen.unix_mode") && said.contains("octal"), "{said}");
}

/// The operator gets in however many others have come through the port.
#[test]
fn it_has_places_of_its_own() {
    let dir = tempfile::tempdir().unwrap();
    let (options, socket) = with_socket(&dir);
    let node = options.set("connection.max=1").start();
    let port = node.address().split(',').next().unwrap();
    let stop = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let mut busy = RawClient::connect(port);
        let stop = &stop;
        scope.spawn(move || {
            while !stop.load(Ordering::Relaxed) {
                busy.ask(RequestBody::End { linearizable: false });
            }
        });
        let turned_away = RawClient::open(port, Duration::from_secs(10)).is_err();
        let ended = loglog(&[], &socket, &["end"]).status.success();
        stop.store(true, Ordering::Relaxed);
        assert!(turned_away && ended, "{turned_away}, {ended}");
    });
}
