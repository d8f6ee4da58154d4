//! `loglog read PATH`: prints the entries of a data directory or segment file. It needs no node,
//! and goes on behind damage.

use std::ops::{ControlFlow, Range};
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::output::Output;
use loglog_cli_common::tell;
use loglog_client::{Entry, JumpSearch};
use loglog_proto::Offset;
use loglog_proto::entry::Kind;
use loglog_proto::marks;
use loglog_proto::service::is_marked;
use loglog_storage::{InspectedEntry, Item, inspect};

use crate::read::{From, READ_TO_OFFSET, Wanted};

/// Prints the data entries at `path`.
pub(super) fn run(path: &Path, from: From, wanted: Wanted, has_service_entries: bool) -> Outcome {
    let from = match from {
        From::Start => Offset::ZERO,
        From::At(offset) => offset,
        From::End | From::Last(_) | From::Time(_) => {
            let message = "a directory is read from an offset, or from the start";
            return Err(Stop::new(Exit::Usage, message));
        }
    };
    std::fs::metadata(path)
        .map_err(|error| Stop::failed(format!("cannot read {}: {error}", path.display())))?;
    let mut found = Found {
        output: Output::new(),
        wanted,
        has_service_entries,
        from,
        first: None,
        time: None,
        is_over: false,
        search: wanted.until.map(|until| JumpSearch::new(until, Offset::ZERO)),
        late: None,
        is_directory: path.is_dir(),
        is_skipped: false,
        is_segment: false,
        damage: None,
    };
    let mut outcome = Ok(());
    inspect(path, &mut |item| {
        outcome = found.take(item);
        let is_over = outcome.is_err() || found.is_over;
        if is_over { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })
    .map_err(|failure| Stop::failed(failure.to_string()))?;
    outcome?;
    found.output.flush()?;
    if let (Some(search), Some(late)) = (&found.search, &found.late)
        && let Some(jump) = search.finish(late.end, (!found.is_over).then_some(late.end))
    {
        return Err(Stop::failed(format!("{jump}. {READ_TO_OFFSET}")));
    }
    found.sum(path)
}

/// Copies of segments may lie beside them under other names. Their entries would be printed twice.
fn is_named_as_segment(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "seg")
}

struct Found {
    output: Output,
    wanted: Wanted,
    has_service_entries: bool,
    from: Offset,
    /// What the last time mark says.
    time: Option<SystemTime>,
    /// Where the first printed entry begins.
    first: Option<Offset>,
    /// Whether all that is wanted was printed.
    is_over: bool,
    search: Option<JumpSearch>,
    /// The entries from the first one on that came too late. Only the search sees them.
    late: Option<Range<Offset>>,
    is_directory: bool,
    /// Whether what follows lies in a file that is no part of the log.
    is_skipped: bool,
    is_segment: bool,
    /// Where the first damage is, and how many places are damaged.
    damage: Option<(Offset, u64)>,
}

impl Found {
    fn take(&mut self, item: &Item<'_>) -> Outcome {
        if let (Item::Entry(entry), Some(search)) = (item, &mut self.search)
            && entry.crc_ok
            && !self.is_skipped
        {
            search.note(entry.offset, entry.kind, entry.payload);
            if let Some(late) = &mut self.late {
                late.end = entry.end();
                self.is_over = late.end > late.start + JumpSearch::BYTES_MAX;
            }
        }
        match item {
            Item::Segment { path, .. } if self.is_directory && !is_named_as_segment(path) => {
                self.is_skipped = true;
            }
            Item::Entry(_) | Item::Damage { .. } if self.is_skipped || self.late.is_some() => {}
            Item::Entry(entry) if entry.offset < self.from => self.pass(entry),
            Item::Entry(entry) if !entry.crc_ok => self.damaged(entry.offset),
            Item::Entry(entry)
                if !self.has_service_entries && is_marked(entry.writer, entry.sequence) => {}
            Item::Entry(entry) if entry.kind == Kind::Data => return self.entry(entry),
            Item::Damage { offset, .. } if *offset >= self.from => self.damaged(*offset),
            Item::Segment { header, path, .. } => {
                (self.is_segment, self.is_skipped) = (true, false);
                if let Err(error) = header {
                    tell!("loglog: {} has no valid header: {error}", path.display());
                }
            }
            Item::Entry(entry) => self.pass(entry),
            _ => {}
        }
        Ok(())
    }

    fn pass(&mut self, entry: &InspectedEntry<'_>) {
        if let Some(told) = marks::told_by(entry.kind, entry.payload) {
            self.time = told.marks_follow.then(|| UNIX_EPOCH + told.time);
        }
    }

    fn entry(&mut self, entry: &InspectedEntry<'_>) -> Outcome {
        let entry = Entry {
            offset: entry.offset,
            end: entry.end(),
            term: entry.term,
            writer: entry.writer,
            sequence: entry.sequence,
            time: self.time,
            payload: Bytes::copy_from_slice(entry.payload),
        };
        let first = *self.first.get_or_insert(entry.offset);
        let is_too_much = entry.offset > first && (entry.end - first).get() > self.wanted.max;
        self.is_over = is_too_much || entry.offset >= self.wanted.to || self.wanted.number == 0;
        if self.is_over {
            return Ok(());
        }
        if self.wanted.is_late(entry.time) {
            self.late = Some(entry.offset..entry.end);
            return Ok(());
        }
        self.wanted.number -= u64::from(self.wanted.form.shows(&entry));
        self.output.entry(&entry, self.wanted.form)
    }

    fn damaged(&mut self, offset: Offset) {
        let (_, places) = self.damage.get_or_insert((offset, 0));
        *places += 1;
    }

    fn sum(&self, path: &Path) -> Outcome {
        match self.damage {
            _ if !self.is_segment => {
                Err(Stop::failed(format!("{} holds no segment of a log", path.display())))
            }
            Some((first, places)) => Err(Stop::new(
                Exit::Damaged,
                format!(
                    "{places} damaged ranges were left out, the first at offset {first}: `loglog \
                     inspect` shows them"
                ),
            )),
            None => Ok(()),
        }
    }
}
