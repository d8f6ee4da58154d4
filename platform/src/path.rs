//! Takes a path as people write it where no shell has read it first: in a configuration, a
//! variable, an env file or a systemd unit.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

/// First components that stand for the home directory.
const HOME: [&str; 3] = ["~", "$HOME", "${HOME}"];

/// The path to use.
#[derive(Debug, PartialEq, Eq)]
pub struct Meant {
    /// Empty if only blanks were written.
    pub path: PathBuf,
    /// Set if the path is used literally, since there is data there.
    pub warning: Option<String>,
}

/// Removes blanks and quotes around a path, and expands `~`. If the literal path is a file, or a
/// directory that has files, it stays as it is: a log may have been begun there.
///
/// # Errors
/// The path begins with a home directory that is not known.
pub fn meant(written: &Path) -> Result<Meant, String> {
    let expanded = expand(written, std::env::home_dir);
    if expanded.as_ref().is_ok_and(|path| path.as_os_str() == written) || !has_data(written) {
        return expanded.map(|path| Meant { path, warning: None });
    }
    let literal = std::path::absolute(written).unwrap_or_else(|_| written.to_owned());
    let cure = match expanded {
        Ok(path) => format!(": if you meant {path:?}, move it there while nothing uses it"),
        Err(_) => String::new(),
    };
    let warning = format!("{written:?} is taken literally, since {literal:?} exists{cure}");
    Ok(Meant { path: written.to_owned(), warning: Some(warning) })
}

/// The bytes without the blanks around them, and without one pair of quotes.
#[must_use]
pub fn unquoted(written: &[u8]) -> &[u8] {
    match written.trim_ascii() {
        [b'"', inside @ .., b'"'] | [b'\'', inside @ .., b'\''] => inside,
        trimmed => trimmed,
    }
}

fn expand(written: &Path, home: impl FnOnce() -> Option<PathBuf>) -> Result<PathBuf, String> {
    let path = Path::new(OsStr::from_bytes(unquoted(written.as_os_str().as_bytes())));
    if let Some(rest) = HOME.iter().find_map(|name| path.strip_prefix(name).ok()) {
        let home = home().ok_or("the home directory is not known: write the whole path")?;
        return Ok(home.join(rest));
    }
    match path.as_os_str().as_bytes() {
        [b'~', rest @ ..] if rest.contains(&b'/') => {
            Err("`~` stands only for your own home directory: write the whole path".to_owned())
        }
        _ => Ok(path.to_owned()),
    }
}

fn has_data(path: &Path) -> bool {
    path.read_dir().map_or_else(|_| path.exists(), |mut files| files.next().is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blanks_and_quotes_go_and_the_home_is_expanded() {
        let expand = |written: &str| expand(written.as_ref(), || Some("/home/a".into()));
        for (written, path) in [
            ("~/log", "/home/a/log"),
            ("~", "/home/a"),
            ("${HOME}/log", "/home/a/log"),
            (" \"~/my log\"\r", "/home/a/my log"),
            (" /x\r", "/x"),
            ("./~/log", "./~/log"),
            ("~backup", "~backup"),
            ("\r", ""),
        ] {
            assert_eq!(expand(written), Ok(path.into()), "{written:?}");
        }
        assert!(expand("~anna/log").is_err());
        assert!(super::expand("~/log".as_ref(), || None).is_err());
    }

    #[test]
    fn data_at_the_literal_path_stays_in_use() {
        let dir = tempfile::tempdir().unwrap();
        let (written, trimmed) = (dir.path().join("log\r"), dir.path().join("log"));
        std::fs::create_dir(&written).unwrap();
        assert_eq!(meant(&written), Ok(Meant { path: trimmed, warning: None }));
        std::fs::write(written.join("meta"), "").unwrap();
        let Meant { path, warning } = meant(&written).unwrap();
        assert_eq!(path, written);
        assert!(warning.unwrap().contains("log\\r\" is taken literally"));
    }
}
