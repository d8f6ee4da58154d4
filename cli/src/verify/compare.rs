//! Compares two directories of one cluster. A segment file depends on the log alone (S35), so files
//! with the same base are equal up to the end of the shorter one. Only after the mark of either may
//! they differ, until the nodes have settled that.

use std::fmt;
use std::fs::File;
use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use loglog_proto::header::HEADER;
use loglog_proto::{Length, Offset};
use loglog_storage::{VerifiedSegment, VerifyReport};
use serde_json::{Value, json};

pub(super) const CHUNK: usize = 1 << 16;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Difference {
    dirs: [PathBuf; 2],
    offset: Option<Offset>,
    what: String,
    /// Whether this is damage. It is not, if one of the nodes has not committed it.
    pub(super) damage: bool,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = if self.damage { "DIFFERENT" } else { "note" };
        let place = self.offset.map(|offset| format!(", offset {offset}")).unwrap_or_default();
        write!(
            f,
            "{word}: {} and {}{place}: {}",
            self.dirs[0].display(),
            self.dirs[1].display(),
            self.what
        )
    }
}

impl Difference {
    pub(super) fn as_json(&self) -> Value {
        json!({
            "directories": self.dirs.each_ref().map(|dir| dir.to_string_lossy().into_owned()),
            "offset": self.offset.map(Offset::get),
            "what": self.what,
            "damage": self.damage,
        })
    }
}

/// Every difference between two checked directories.
pub(super) fn compare(
    one: (&Path, &VerifyReport),
    other: (&Path, &VerifyReport),
) -> io::Result<Vec<Difference>> {
    let mut found = Vec::new();
    let mut differ = |offset, what: &str, damage| {
        let dirs = [one.0.to_owned(), other.0.to_owned()];
        found.push(Difference { dirs, offset, what: what.to_owned(), damage });
    };
    if let (Some(a), Some(b)) = (&one.1.state, &other.1.state)
        && a.cluster != b.cluster
    {
        differ(None, "they belong to different clusters", true);
        return Ok(found);
    }
    let start = |report: &VerifyReport| report.segments.first().map(|it| it.header.base_offset);
    if start(one.1).max(start(other.1)) > Some(one.1.end.min(other.1.end)) {
        differ(None, "one ends before the other begins, so nothing can be compared", false);
    }
    // Up to here, both nodes know that the log is committed.
    let mark = |report: &VerifyReport| report.mark.map_or(Offset::ZERO, |mark| mark.offset);
    let certain = mark(one.1).min(mark(other.1));
    for segment in &one.1.segments {
        let base = segment.header.base_offset;
        match other.1.segments.iter().find(|candidate| candidate.header.base_offset == base) {
            Some(same) => {
                if let Some(offset) = first_difference(segment, same)? {
                    differ(Some(offset), "their bytes differ", offset < certain);
                }
            }
            None if covers(other.1, base) => {
                differ(Some(base), "only in the first does a segment begin here", base < certain);
            }
            None => {}
        }
    }
    for segment in &other.1.segments {
        let base = segment.header.base_offset;
        if covers(one.1, base) && !one.1.segments.iter().any(|same| same.header.base_offset == base)
        {
            differ(Some(base), "only in the second does a segment begin here", base < certain);
        }
    }
    Ok(found)
}

/// Whether `offset` lies within the part of the log in `report`, without its ends.
fn covers(report: &VerifyReport, offset: Offset) -> bool {
    let start = report.segments.first().map_or(report.end, |segment| segment.header.base_offset);
    start < offset && offset < report.end
}

/// The first difference of two files, as far as both are complete; the base if the headers differ.
fn first_difference(a: &VerifiedSegment, b: &VerifiedSegment) -> io::Result<Option<Offset>> {
    let base = a.header.base_offset;
    // By their content, since one of the directories may not be migrated yet.
    if a.header != b.header {
        return Ok(Some(base));
    }
    let length = a.end.min(b.end) - base;
    let open = |path| -> io::Result<_> {
        let mut file = File::open(path)?;
        file.seek(SeekFrom::Start(HEADER as u64))?;
        Ok(BufReader::new(file).take(length.get()))
    };
    let (mut a, mut b) = (open(&a.path)?, open(&b.path)?);
    let (mut left, mut right) = (vec![0; CHUNK], vec![0; CHUNK]);
    let mut at = 0_u64;
    while at < length.get() {
        let wanted = usize::try_from(length.get() - at).unwrap_or(CHUNK).min(CHUNK);
        a.read_exact(&mut left[..wanted])?;
        b.read_exact(&mut right[..wanted])?;
        if let Some(place) = left[..wanted].iter().zip(&right[..wanted]).position(|(a, b)| a != b) {
            return Ok(Some(base + Length::new(at + place as u64)));
        }
        at += wanted as u64;
    }
    Ok(None)
}

#[cfg(test)]
pub(super) mod tests {
    use std::io::Write as _;

    use loglog_proto::header::SegmentHeader;
    use loglog_proto::{ClusterId, Index, Term};
    use loglog_storage::Mark;

    use super::*;

    /// A report on one segment with `bytes` after its header, and the mark at its end.
    pub(in super::super) fn report(dir: &Path, bytes: &[u8]) -> VerifyReport {
        let header = SegmentHeader {
            cluster: ClusterId::new(1).unwrap(),
            base_offset: Offset::new(1000),
            base_index: Index::new(2),
            term: Term::new(1),
            previous_term: Term::new(0),
        };
        let path = dir.join("segment");
        let mut file = File::create(&path).unwrap();
        file.write_all(&[0; HEADER]).unwrap();
        file.write_all(bytes).unwrap();
        let end = header.base_offset + Length::of(bytes.len());
        VerifyReport {
            mark: Some(Mark { index: Index::new(3), offset: end }),
            segments: vec![VerifiedSegment { header, end, last: Index::new(3), path }],
            end,
            ..VerifyReport::default()
        }
    }

    #[test]
    fn equal_as_far_as_both_go() {
        let (a, b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let longer = report(a.path(), &[7; 200_000]);
        let shorter = report(b.path(), &[7; 150_000]);
        assert_eq!(compare((a.path(), &longer), (b.path(), &shorter)).unwrap(), []);
    }

    #[test]
    fn the_first_different_byte_is_named_and_weighed() {
        let (a, b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let one = report(a.path(), &[7; 200_000]);
        // They have the same length, and their checksums are not read.
        let mut bytes = [7; 200_000];
        bytes[123_456] = 8;
        let mut other = report(b.path(), &bytes);
        let found = compare((a.path(), &one), (b.path(), &other)).unwrap();
        assert_eq!(found.len(), 1);
        assert_eq!((found[0].offset, found[0].damage), (Some(Offset::new(124_456)), true));
        // After a mark, it is not committed on both.
        other.mark = Some(Mark { index: Index::new(2), offset: Offset::new(1000) });
        assert!(!compare((a.path(), &one), (b.path(), &other)).unwrap()[0].damage);
    }

    #[test]
    fn a_segment_that_only_one_has_is_seen_unless_it_was_trimmed_or_not_yet_written() {
        let (a, b) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let one = report(a.path(), &[7; 100]);
        let mut other = report(b.path(), &[7; 100]);
        let mut extra = other.segments[0].clone();
        extra.header.base_offset = Offset::new(1050);
        other.segments.push(extra.clone());
        let found = compare((a.path(), &one), (b.path(), &other)).unwrap();
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].offset, Some(Offset::new(1050)));
        other.segments[1].header.base_offset = Offset::new(1100);
        assert_eq!(compare((a.path(), &one), (b.path(), &other)).unwrap(), []);
    }
}
