//! Which parts of the log the topics of a checkpoint need, for checks and restores of an archive.

use std::ops::Range;

use loglog_client::checkpoint::{self, KAFKA, ReadError, Reader};
use loglog_client::{Client, Error, Offset};
use loglog_gateway::blocks::{Block, Row};
use loglog_gateway::checkpoint::take_rows;

use crate::gateway::checkpoint::changes_of;
use crate::store::replica::Replica;

/// A topic's name, and in order the parts of the log outside which it needs nothing.
pub type TopicNeeds = (String, Vec<Range<Offset>>);

/// What each topic in the checkpoint at `cursor` needs. `None` if no readable one lies there.
///
/// No later state needs another byte before that checkpoint.
///
/// # Errors
/// The log is out of reach.
pub async fn needs_of_topics(
    log: &Client,
    cursor: Offset,
) -> Result<Option<Vec<TopicNeeds>>, Error> {
    let Some(replica) = load(log, cursor).await? else { return Ok(None) };
    let state = &replica.state;
    let each = state.topics.all().iter().map(|(name, topic)| {
        let sequences = topic.partition_ids().filter_map(|id| state.sequences.get(id));
        let extents = sequences.flat_map(|it| {
            it.blocks(0).map(Block::extent).chain(it.loose(0).filter_map(Row::pointer))
        });
        (name.clone(), joined(extents.collect()))
    });
    Ok(Some(each.collect()))
}

async fn load(log: &Client, cursor: Offset) -> Result<Option<Replica>, Error> {
    let Some(found) = checkpoint::at(log, KAFKA, cursor).await? else { return Ok(None) };
    let (mut reader, mut rest, mut rows) = (Reader::new(log, KAFKA, found), Vec::new(), Vec::new());
    loop {
        match reader.next().await {
            Ok(Some(piece)) => rest.extend_from_slice(&piece),
            Ok(None) => break,
            Err(ReadError::Log(error)) if error.is_retryable() => return Err(error),
            Err(_) => return Ok(None),
        }
        rows.extend(take_rows(&mut rest));
    }
    let Some(changes) = changes_of(rows) else { return Ok(None) };
    let mut rows = changes.state.iter().filter_map(|(key, value)| Some((key, value.as_ref()?)));
    Ok(Replica::from_rows(|visit| rows.try_for_each(|(key, value)| visit(key, value))).ok())
}

fn joined(mut extents: Vec<Range<u64>>) -> Vec<Range<Offset>> {
    extents.sort_unstable_by_key(|it| it.start);
    let mut all = Vec::<Range<Offset>>::new();
    for Range { start, end } in extents {
        let (start, end) = (Offset::new(start), Offset::new(end));
        match all.last_mut() {
            Some(last) if start <= last.end => last.end = last.end.max(end),
            _ => all.push(start..end),
        }
    }
    all
}
