//! Reads text as editors save it: in UTF-8 with or without a byte order mark, or in UTF-16.

use std::fs::File;
use std::io::{self, ErrorKind, Read as _};
use std::path::Path;

/// The text of a file of at most `bytes_max` bytes, as [`decode`] gives it.
///
/// # Errors
/// Those of reading and of [`decode`], or the file is too large. They do not name the path.
pub fn read(path: &Path, bytes_max: usize) -> io::Result<String> {
    decode(&read_bytes(path, bytes_max)?)
}

pub(crate) fn read_bytes(path: &Path, bytes_max: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take((bytes_max as u64).saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() > bytes_max {
        let message = format!("it has more than {bytes_max} bytes: is it the right file?");
        return Err(io::Error::new(ErrorKind::FileTooLarge, message));
    }
    Ok(bytes)
}

/// The text without its byte order mark. Line ends stay as they are.
///
/// # Errors
/// The bytes are neither UTF-8, nor UTF-16 with a mark.
pub fn decode(bytes: &[u8]) -> io::Result<String> {
    let utf16 = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        let (pairs, []) = bytes.as_chunks() else { return None };
        char::decode_utf16(pairs.iter().copied().map(unit)).collect::<Result<_, _>>().ok()
    };
    let text = match bytes {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        // UTF-16 without a mark.
        [0, _, ..] | [_, 0, ..] => None,
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => str::from_utf8(rest).ok().map(str::to_owned),
    };
    let message = "it is not text in UTF-8: save it in that encoding";
    text.ok_or_else(|| io::Error::new(ErrorKind::InvalidData, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "café 🙂\r\n";

    #[test]
    fn every_encoding_with_a_mark_gives_the_same_text() {
        let marked = format!("\u{feff}{TEXT}");
        let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [TEXT.as_bytes(), marked.as_bytes(), &little, &big] {
            assert_eq!(decode(bytes).unwrap(), TEXT);
        }
        for bytes in [&b"caf\xe9"[..], &little[2..], &big[2..], &little[..5]] {
            assert!(decode(bytes).unwrap_err().to_string().contains("UTF-8"), "{bytes:?}");
        }
    }

    #[test]
    fn a_file_without_an_end_is_refused() {
        let error = read(Path::new("/dev/zero"), 100).unwrap_err();
        assert!(error.to_string().contains("more than 100 bytes"), "{error}");
    }
}
