//! The Debian package, the archive and the image, on a machine of their own: `packaging/test`.

use std::path::Path;
use std::process::Command;

use loglog_integration_tests::loop_fs::has;

use crate::kit::LOGLOGD;

#[test]
fn the_package_is_installed_upgraded_and_removed_and_the_data_stays() {
    if std::env::var("LOGLOG_ROOT_TESTS").as_deref() != Ok("1") {
        println!("skipped: installs a package; run as root with LOGLOG_ROOT_TESTS=1");
        return;
    }
    for tool in ["buildah", "curl", "dpkg-deb", "lintian", "strip", "systemctl", "unshare"] {
        if !has(tool) {
            println!("skipped: needs `{tool}`, which is not installed");
            return;
        }
    }
    let programs = Path::new(LOGLOGD).with_file_name("");
    let test = crate::kit::root().join("packaging/test");
    let done = Command::new(test).arg(programs).output().unwrap();
    let said = [done.stdout, done.stderr].concat();
    println!("{}", String::from_utf8_lossy(&said));
    assert!(done.status.success(), "{:?}", done.status);
}
