//! One number for the committed log: the SHA-256 of the bytes that `loglog read --raw` prints. All
//! nodes have the same bytes.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Seek as _, SeekFrom};

use loglog_proto::Offset;
use loglog_proto::header::HEADER;
use loglog_storage::VerifyReport;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::compare::CHUNK;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Digest {
    start: Offset,
    end: Offset,
    hex: String,
}

impl Digest {
    pub(super) fn as_text(&self) -> String {
        format!("{} of {} to {}", self.hex, self.start, self.end)
    }

    pub(super) fn as_json(&self) -> Value {
        json!({ "start": self.start.get(), "end": self.end.get(), "sha256": self.hex })
    }
}

/// The end of the entries that are known to be committed; `None` if the directory is damaged.
pub(super) fn committed(report: &VerifyReport) -> Option<Offset> {
    report.mark.filter(|_| report.is_sound()).map(|mark| mark.offset.min(report.end))
}

/// The digest from the start of the log to `end`, which must be [`committed`].
pub(super) fn digest(report: &VerifyReport, end: Offset) -> io::Result<Digest> {
    let start = report.segments.first().map_or(end, |first| first.header.base_offset).min(end);
    let mut hash = Sha256::new();
    for segment in &report.segments {
        let (from, to) = (segment.header.base_offset, segment.end.min(end));
        if from < to {
            let mut file = File::open(&segment.path)?;
            file.seek(SeekFrom::Start(HEADER as u64))?;
            let mut bytes = BufReader::with_capacity(CHUNK, file).take((to - from).get());
            while let chunk @ [_, ..] = bytes.fill_buf()? {
                hash.update(chunk);
                let length = chunk.len();
                bytes.consume(length);
            }
            if bytes.limit() > 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }
    let hex = hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect();
    Ok(Digest { start, end, hex })
}

#[cfg(test)]
mod tests {
    use super::super::compare::tests::report;
    use super::*;

    #[test]
    fn it_is_the_sha256_of_the_log_without_the_header() {
        let dir = tempfile::tempdir().unwrap();
        let report = report(dir.path(), b"abcd");
        assert_eq!(committed(&report), Some(Offset::new(1004)));
        // FIPS 180-4, "abc".
        let abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        let digest = digest(&report, Offset::new(1003)).unwrap();
        assert_eq!(digest.as_text(), format!("{abc} of 1000 to 1003"));
    }
}
