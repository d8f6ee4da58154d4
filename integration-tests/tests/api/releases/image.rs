//! Reads the folders that `integration-tests/releases/tools/images.py` has written as text.

use std::collections::BTreeMap;

use super::from_hex;

/// The content of each file, by its path.
pub(super) fn files(image: &str) -> BTreeMap<String, Vec<u8>> {
    let mut files: Vec<(String, Vec<u8>)> = Vec::new();
    for line in image.lines() {
        match line.split(' ').collect::<Vec<_>>()[..] {
            ["file", name, length] => files.push((name.into(), vec![0; length.parse().unwrap()])),
            [offset, hex, ref count @ ..] => {
                let run = from_hex(hex).repeat(count.first().map_or(1, |it| it.parse().unwrap()));
                let (_, content) = files.last_mut().unwrap();
                content[offset.parse().unwrap()..][..run.len()].copy_from_slice(&run);
            }
            _ => panic!("no line of an image: {line}"),
        }
    }
    files.into_iter().collect()
}
