//! What the tests in `unix_socket` share.

use std::process::{Command, Output, Stdio};

use loglog_integration_tests::DaemonOptions;
use tempfile::TempDir;

use crate::kit::daemon;

pub(crate) fn with_socket(dir: &TempDir) -> (DaemonOptions, String) {
    let socket = dir.path().join("log.sock");
    let socket = socket.to_str().unwrap().to_owned();
    (daemon(dir).set(&format!("listen.unix={socket}")), socket)
}

pub(crate) fn loglog(under: &[&str], socket: &str, args: &[&str]) -> Output {
    let mut words: Vec<&str> = under.to_vec();
    let endpoint = format!("unix:{socket}");
    words.push(crate::kit::LOGLOG);
    words.extend(["--endpoints", &endpoint]);
    words.extend(args);
    Command::new(words[0]).args(&words[1..]).stdin(Stdio::null()).output().unwrap()
}
