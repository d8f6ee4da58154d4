//! The file of an exported state. Source: docs/reference/format.md#exported-states.

use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use bytes::Bytes;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_client::service::untyped::SavedState;
use loglog_proto::crc32c_append;
use serde::{Deserialize, Serialize};

const FORMAT: u32 = 1;

/// The file's first line, as JSON.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Head {
    loglog_state: u32,
    version: u32,
    bytes: u64,
    crc32c: u32,
}

impl Head {
    fn of(version: u32, state: &SavedState) -> Self {
        let crc32c = state.chunks().fold(0, crc32c_append);
        Self { loglog_state: FORMAT, version, bytes: state.unread() as u64, crc32c }
    }
}

pub(super) fn write(path: &Path, version: u32, state: &SavedState) -> Outcome {
    let failed = |error| Stop::failed(format!("cannot write {}: {error}", path.display()));
    let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    let fill = |mut file: File| -> io::Result<()> {
        writeln!(file, "{}", serde_json::to_string(&Head::of(version, state))?)?;
        state.chunks().try_for_each(|it| file.write_all(it))?;
        file.sync_all()
    };
    fill(file.map_err(failed)?).inspect_err(|_| drop(std::fs::remove_file(path))).map_err(failed)
}

/// Returns the state with its version. A `bare` file has no first line, and is of that version.
pub(super) fn read(path: &Path, bare: Option<u32>) -> Outcome<(u32, SavedState)> {
    let bytes = std::fs::read(path)
        .map_err(|error| Stop::failed(format!("cannot read {}: {error}", path.display())))?;
    parse(bytes.into(), bare)
        .map_err(|why| Stop::new(Exit::Damaged, format!("{} {why}", path.display())))
}

fn parse(mut bytes: Bytes, bare: Option<u32>) -> Result<(u32, SavedState), &'static str> {
    let line = bytes.split_inclusive(|it| *it == b'\n').next().unwrap_or_default();
    let (head, length) = (serde_json::from_slice::<Head>(line).ok(), line.len());
    let mut state = SavedState::default();
    match (head, bare) {
        (Some(_), Some(_)) => Err("is an export, which names its version: leave out --bare"),
        (None, None) => Err("is no export: add --bare VERSION if it has only a snapshot's bytes"),
        (None, Some(version)) => {
            state.push(bytes);
            Ok((version, state))
        }
        (Some(head), None) if head.loglog_state != FORMAT => Err("is of a later LogLog: use that"),
        (Some(head), None) => {
            state.push(bytes.split_off(length));
            let why = "was cut or changed: copy it again. If you have changed it, remove its first \
                line, and add --bare VERSION";
            (Head::of(head.version, &state) == head).then_some((head.version, state)).ok_or(why)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_export_comes_back_and_any_change_of_it_is_refused() {
        let (dir, mut state) = (tempfile::tempdir().unwrap(), SavedState::default());
        let path = dir.path().join("state");
        state.push(Bytes::from_static(b"two\nlines"));
        assert!(write(&path, 7, &state).is_ok() && write(&path, 7, &state).is_err());
        let bytes = Bytes::from(std::fs::read(&path).unwrap());
        let (version, again) = parse(bytes.clone(), None).unwrap();
        assert_eq!(
            (version, again.chunks().collect::<Vec<_>>().concat()),
            (7, b"two\nlines".into())
        );
        assert!((0..bytes.len()).all(|cut| parse(bytes.slice(..cut), None).is_err()));
        let with_crlf = String::from_utf8_lossy(&bytes).replace('\n', "\r\n");
        assert!(parse(with_crlf.into(), None).unwrap_err().contains("changed"));
        assert!(parse(bytes, Some(7)).is_err());
        assert_eq!(parse(Bytes::from_static(b"{}"), Some(2)).unwrap().1.unread(), 2);
    }
}
