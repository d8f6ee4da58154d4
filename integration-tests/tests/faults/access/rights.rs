//! What each word of the access file allows.

use std::fs;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use crate::kit::access::rights::take_a_client_out;
use crate::kit::access::{Certs, assert_says, is_root, printed, run, says};

#[test]
fn a_client_that_is_taken_out_is_refused_and_closed_and_its_entries_stay() {
    take_a_client_out();
}

#[test]
fn users_of_the_unix_socket_have_the_words_of_their_line() {
    if !is_root() {
        return println!("skipped: needs root and LOGLOG_ROOT_TESTS=1");
    }
    let (certs, public) = (Certs::new(), tempfile::tempdir().unwrap());
    fs::set_permissions(public.path(), Permissions::from_mode(0o755)).unwrap();
    // Copied by another process: a file that this one has open for writing could not be run.
    printed(&run(Command::new("install").arg(crate::kit::LOGLOG).arg(public.path())));
    let socket = public.path().join("socket").display().to_string();
    let options = certs.daemon_with("['uid:1001']\nmay = ['append']");
    let _node = options.set(&format!("listen.unix={socket}")).set("listen.unix_mode=666").start();
    let as_user = |user, command| {
        let mut loglog = Command::new(public.path().join("loglog"));
        run(loglog.uid(user).args(["--endpoints", &format!("unix:{socket}"), command]))
    };
    assert_says(says(&as_user(1002, "append")), "'uid:1002' may do nothing");
    printed(&as_user(1001, "append"));
    assert_says(says(&as_user(1001, "read")), "needs the permission read");
    printed(&as_user(0, "append"));
    assert_eq!(printed(&as_user(0, "read")), "a line\na line\n");
}
