//! Start: what consensus needs to know of a log that recovery found.
//!
//! Owns:   the writers' table as the log gives it (S27), the terms in the segments' headers.
//! Never:  changes anything.

use std::path::Path;

use loglog_proto::entry::{Kind, Prefix};
use loglog_proto::limits::WRITER_SEQUENCES_MAX;
use loglog_proto::{Index, Length, Offset, Term};
use loglog_storage::{IoFailure, LogReader, Recovered, RecoveredBatch, ScanError};

use crate::log::batch::{Content, Reference, recovered_content};
use crate::log::control::Control;
use crate::log::times::Times;
use crate::log::writers::Writers;

/// First index of each term in the segments' headers.
#[must_use]
pub fn terms_of(reader: &LogReader) -> Vec<(Index, Term)> {
    let mut terms: Vec<(Index, Term)> = Vec::new();
    for segment in reader.segments() {
        if terms.last().is_none_or(|(_, term)| *term < segment.header.term) {
            terms.push((segment.header.base_index, segment.header.term));
        }
    }
    terms
}

/// Checks that this program knows every control entry that it may have to carry out.
///
/// # Errors
/// A newer one wrote the log.
pub fn check_controls(recovered: &Recovered, dir: &Path) -> Result<(), IoFailure> {
    let is_unknown = |batch: &&RecoveredBatch| match recovered_content(batch) {
        Content::Control(payload) => Control::decode(&payload).is_err(),
        _ => false,
    };
    match recovered.tail.iter().find(is_unknown) {
        Some(batch) => {
            let what = format!("the control entry at offset {}", batch.offset);
            Err(IoFailure::newer(dir, &what))
        }
        None => Ok(()),
    }
}

/// What the log says of its past.
#[derive(Debug)]
pub struct Replayed {
    pub writers: Writers,
    pub times: Times,
    /// What was accepted: the past before it is unknown.
    pub damage: Option<ScanError>,
}

/// Reads the remembered part of the log for who appended what (S27), and when. If there is damage
/// before `accepted_before`, only the part behind it.
///
/// # Errors
/// Damage that is not accepted, or a read that failed.
pub fn read_history(
    recovered: &Recovered,
    accepted_before: Offset,
    writer_memory: Length,
) -> Result<Replayed, ScanError> {
    let reader = &recovered.reader;
    let mark = recovered.meta.mark().offset;
    // What follows the mark is committed anew, so the table must have it.
    let remembered = Writers::begins_at(recovered.end.saturating_back(writer_memory).min(mark));
    let mut from =
        reader.segment_base_at_or_before(remembered).unwrap_or(reader.start()).max(reader.start());
    let mut writers = Writers::new(writer_memory, WRITER_SEQUENCES_MAX, from);
    let (mut times, mut damage) = (Times::default(), None);
    for segment in reader.segments() {
        if segment.end <= from {
            continue;
        }
        let begin = segment.header.base_offset.max(from);
        let scanned = reader.scan(begin, segment.end, &mut |entry| {
            let Prefix { kind, writer, sequence, term, payload_len, .. } = entry.prefix;
            if kind == Kind::Data {
                let reference =
                    Reference { writer, sequence, payload_len, payload_crc: entry.payload_crc };
                writers.record(&reference, entry.payload, entry.offset, term);
            } else {
                times.note(entry.offset, kind, entry.payload);
                writers.note_own(kind, entry.payload);
                // The clock in a noop may look like a statement.
                if kind == Kind::Control
                    && entry.end() <= mark
                    && let Ok(Control::Names(statement)) = Control::decode(entry.payload)
                {
                    writers.names.apply(entry.end(), statement);
                }
            }
            // The table lets go of old entries as the scan goes on, which bounds its memory.
            if entry.prefix.last_of_batch && entry.end() <= mark {
                writers.commit(entry.end());
            }
        });
        if let Err(error) = scanned {
            if !matches!(error, ScanError::Corrupt { offset, .. } if offset < accepted_before) {
                return Err(error);
            }
            from = segment.end;
            let names = std::mem::take(&mut writers.names);
            writers = Writers::new(writer_memory, WRITER_SEQUENCES_MAX, from);
            writers.names = names;
            damage = Some(error);
        }
    }
    // Everything up to the mark is committed; the rest may yet be truncated.
    writers.commit(mark.max(from));
    Ok(Replayed { writers, times, damage })
}
