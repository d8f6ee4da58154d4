//! Keeps an entry from being copied back into a log that it came from (S45).
//!
//! A copier's writer names its source. Further logs that its entries have passed are names of their
//! own, `WRITER/imported/from-ID`, which stand in the target before the first such entry.

use std::collections::{HashMap, HashSet};

use loglog_proto::entry::EntryRef;
use loglog_proto::error::Code;
use loglog_proto::manage::Name;
use loglog_proto::{ClusterId, Length, Offset, WriterId};

use super::CopyError;
use super::receipts::INFIX;
use crate::client::Client;
use crate::error::Error;
use crate::read::{Entry, ReadOptions};

/// Bounds the memory for an archive with many writers. One that is forgotten costs another read.
const FOREIGN_WRITERS_MAX: usize = 100_000;

/// One of the two logs of a copy.
#[derive(Clone, Debug)]
pub(super) struct Side {
    pub(super) log: Client,
    pub(super) id: ClusterId,
}

impl Side {
    /// A restored log has a new id, but still the entries of the old one.
    fn is_or_continues(&self, other: ClusterId) -> bool {
        self.id == other || self.id.is_related_to(other)
    }
}

/// A copier's writer in the source.
#[derive(Debug)]
struct Inflow {
    name: String,
    /// The logs from which its entries may stem.
    origins: HashSet<ClusterId>,
}

/// Decides for each entry of a source whether the target may get it.
#[derive(Debug)]
pub(super) struct Origins {
    source: Side,
    target: Side,
    /// The name of our writer in the target.
    writer: String,
    inflows: HashMap<WriterId, Inflow>,
    /// `inflows` has every name that the source had at this offset.
    known_to: Option<Offset>,
    /// The origins that the target is known to have.
    recorded: HashSet<ClusterId>,
    /// Set for an archive alone, which has no names: writers that do not copy from the target.
    foreign_writers: Option<HashSet<WriterId>>,
}

impl Origins {
    pub(super) fn new(source: Side, target: Side, writer: String) -> Self {
        let (inflows, recorded) = Default::default();
        Self { source, target, writer, inflows, known_to: None, recorded, foreign_writers: None }
    }

    /// Refuses an entry that may stem from the target, and records the origins of any other there.
    pub(super) async fn admit(&mut self, entry: &Entry) -> Result<(), CopyError> {
        // Only a control entry changes names, and that leaves a gap between two data entries.
        if self.known_to < Some(entry.offset) {
            self.learn().await?;
        }
        self.known_to = self.known_to.max(Some(entry.end));
        if self.is_found_in_target(entry).await? {
            let end = self.end_of_run(entry).await.map_err(CopyError::Source)?;
            let (writer, offset) = (entry.writer.to_string(), entry.offset);
            return Err(CopyError::Circle { writer, offset, end });
        }
        let Some(inflow) = self.inflows.get(&entry.writer) else { return Ok(()) };
        if inflow.origins.iter().any(|origin| self.target.is_or_continues(*origin)) {
            let end = self.end_of_run(entry).await.map_err(CopyError::Source)?;
            let (writer, offset) = (inflow.name.clone(), entry.offset);
            return Err(CopyError::Circle { writer, offset, end });
        }
        for origin in &inflow.origins {
            if !self.recorded.contains(origin) {
                self.record(*origin).await?;
                self.recorded.insert(*origin);
            }
        }
        Ok(())
    }

    async fn learn(&mut self) -> Result<(), CopyError> {
        let end = self.source.log.known_ends().await.map_err(CopyError::Source)?.end;
        self.inflows = match self.source.log.names().await {
            // An archive has none.
            Err(Error::Refused(refusal)) if refusal.code == Code::Forbidden => {
                self.check_target_was_no_source().await?;
                self.foreign_writers.get_or_insert_default();
                HashMap::new()
            }
            names => inflows(&names.map_err(CopyError::Source)?),
        };
        self.known_to = Some(end);
        Ok(())
    }

    /// Whether an archive's entry is a copy of one of the target. A copy has the end of its
    /// original as its sequence, so one read for each writer tells.
    async fn is_found_in_target(&mut self, entry: &Entry) -> Result<bool, CopyError> {
        let length = entry.end - entry.offset;
        let Some(foreign) = &mut self.foreign_writers else { return Ok(false) };
        let Some(at) = entry.sequence.get().checked_sub(length.get()).map(Offset::new) else {
            return Ok(false);
        };
        if foreign.contains(&entry.writer) {
            return Ok(false);
        }
        let (target, end) = (&self.target.log, at + length);
        let ends = target.ends().await.map_err(CopyError::Target)?;
        let mut bytes = Vec::new();
        while at >= ends.start && end <= ends.end && bytes.len() < length.as_usize() {
            let from = at + Length::of(bytes.len());
            match target.read_with(ReadOptions::at(from).limit(end - from).min_end(end)).await {
                Ok(data) if !data.bytes.is_empty() => bytes.extend_from_slice(&data.bytes),
                Err(error) if error.is_retryable() => return Err(CopyError::Target(error)),
                // It was trimmed just now, or this client may only append.
                _ => break,
            }
        }
        if EntryRef::decode(at, &bytes).is_ok_and(|it| it.payload == entry.payload) {
            return Ok(true);
        }
        if foreign.len() == FOREIGN_WRITERS_MAX {
            foreign.clear();
        }
        foreign.insert(entry.writer);
        Ok(false)
    }

    /// A copier in the opposite direction has left its cursor in our target.
    async fn check_target_was_no_source(&self) -> Result<(), CopyError> {
        for known in self.target.log.names().await.map_err(CopyError::Target)? {
            let to = known.name.rsplit_once("/to-").and_then(|(_, id)| cluster_id(id));
            if known.offset.is_some() && to.is_some_and(|to| self.source.is_or_continues(to)) {
                return Err(CopyError::UnknownOrigin { cursor: known.name });
            }
        }
        Ok(())
    }

    async fn record(&self, origin: ClusterId) -> Result<(), CopyError> {
        let name = format!("{}{INFIX}from-{origin}", self.writer);
        match self.target.log.writer(&name).await {
            Ok(_) => Ok(()),
            Err(error) if error.is_retryable() => Err(CopyError::Target(error)),
            Err(error) => Err(CopyError::OriginRefused { name, error }),
        }
    }

    /// The end of the entries that follow `first` without another writer's in between.
    async fn end_of_run(&self, first: &Entry) -> Result<Offset, Error> {
        let (mut end, mut entries) = (first.end, self.source.log.entries(first.end..));
        while let Some(entry) = entries.next().await.transpose()?
            && entry.writer == first.writer
        {
            end = entry.end;
        }
        Ok(end)
    }
}

/// Only the form in which a copier writes an id, since `orders/1` is no copier.
fn cluster_id(text: &str) -> Option<ClusterId> {
    text.parse().ok().filter(|id: &ClusterId| id.to_string() == text)
}

fn inflows(names: &[Name]) -> HashMap<WriterId, Inflow> {
    let mut further = HashMap::<&str, HashSet<ClusterId>>::new();
    for known in names {
        if let Some((writer, rest)) = known.name.rsplit_once(INFIX)
            && let Some(origin) = rest.strip_prefix("from-").and_then(cluster_id)
        {
            further.entry(writer).or_default().insert(origin);
        }
    }
    let mut inflows = HashMap::new();
    for known in names {
        if let Some(writer) = known.writer
            && let Some(source) = known.name.rsplit_once('/').and_then(|(_, id)| cluster_id(id))
        {
            let mut origins = further.remove(known.name.as_str()).unwrap_or_default();
            origins.insert(source);
            inflows.insert(writer, Inflow { name: known.name.clone(), origins });
        }
    }
    inflows
}
