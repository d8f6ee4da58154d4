//! Keeps an entry from being copied back into a log that it came from (S45).
//!
//! A copier's writer names its source. Further logs that its entries have passed are names of their
//! own, `WRITER/imported/from-ID`, which stand in the target before the first such entry.

use std::collections::{HashMap, HashSet};

use loglog_proto::error::Code;
use loglog_proto::manage::Name;
use loglog_proto::{ClusterId, Offset, WriterId};

use super::CopyError;
use super::receipts::INFIX;
use crate::client::Client;
use crate::error::Error;
use crate::read::Entry;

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
}

impl Origins {
    pub(super) fn new(source: Side, target: Side, writer: String) -> Self {
        let (inflows, recorded) = Default::default();
        Self { source, target, writer, inflows, known_to: None, recorded }
    }

    /// Refuses an entry that may stem from the target, and records the origins of any other there.
    pub(super) async fn admit(&mut self, entry: &Entry) -> Result<(), CopyError> {
        // Only a control entry changes names, and that leaves a gap between two data entries.
        if self.known_to < Some(entry.offset) {
            self.learn().await?;
        }
        self.known_to = self.known_to.max(Some(entry.end));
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
                HashMap::new()
            }
            names => inflows(&names.map_err(CopyError::Source)?),
        };
        self.known_to = Some(end);
        Ok(())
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
