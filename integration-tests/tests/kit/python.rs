//! What the tests in `python` share.

use std::process::Command;

pub(crate) fn has_msgpack() -> bool {
    let has_msgpack = Command::new("python3").args(["-c", "import msgpack"]).output();
    let has_msgpack = has_msgpack.is_ok_and(|output| output.status.success());
    if !has_msgpack {
        println!("skipped: needs python3 with msgpack (pip install msgpack)");
    }
    has_msgpack
}
