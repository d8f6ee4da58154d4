//! Recorded data never changes: if a test fails on it, today's build is wrong.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use sha2::{Digest as _, Sha256};

use super::{Release, check_each, list, to_hex};

const LIST: &str = "SHA256SUMS";

fn sum_up(top: &Path, folder: &Path, sums: &mut BTreeMap<String, String>) {
    for path in list(folder) {
        if path.is_dir() {
            sum_up(top, &path, sums);
        } else {
            let name = path.strip_prefix(top).unwrap().display().to_string();
            sums.insert(name, to_hex(&Sha256::digest(fs::read(path).unwrap())));
        }
    }
}

#[test]
fn no_recorded_file_has_changed() {
    check_each(&Release::folders(), |release| {
        let mut found = BTreeMap::new();
        sum_up(&release.folder, &release.folder, &mut found);
        // A deliberate break changes the record of the manual.
        found.retain(|name, _| name != LIST && !name.starts_with("manual/"));
        for line in release.text(LIST).lines() {
            let (sum, name) = line.split_once("  ").unwrap();
            let is_unchanged = found.remove(name).is_some_and(|it| it == sum);
            assert!(is_unchanged, "{name} has changed or is missing: restore it from git");
        }
        assert!(found.is_empty(), "these are not part of the record: {:?}", found.keys());
    });
}
