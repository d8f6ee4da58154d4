//! Turns a store into a checkpoint, and that into a new store. A row's kind is its table's index
//! in [`TABLES`].

use std::sync::Arc;

use loglog_client::Client;
use loglog_client::checkpoint::{Checkpoint, ReadError, Reader};
use loglog_gateway::blocking;
use loglog_gateway::checkpoint::{self, take_rows};
use loglog_gateway::cleaner::{STREAMS, Setback};

use crate::error::{GatewayError, StoreError};
use crate::gateway::Gateway;
use crate::store::{Draft, Store};
use crate::tables::{Layout, TABLES, has_data};

pub(crate) async fn write(gateway: &Arc<Gateway>) -> Result<Checkpoint, Setback> {
    let position = gateway.position.lock().await;
    let (at, snapshot) = (gateway.progress.applied(), gateway.store.snapshot());
    drop(position);
    let snapshot = snapshot.map_err(Setback::lasting)?;
    checkpoint::write(&gateway.log, STREAMS, at, async |mut cutter| {
        let cut = move |store: &Store| {
            store.watched(|| {
                let tables = Layout::of(&snapshot)?.tables();
                for (kind, table) in (0..).zip(tables).filter(|(_, it)| !has_data(it.name)) {
                    let table = table.read(&snapshot)?;
                    for row in table.starting_at(&Vec::new())? {
                        let (key, value) = row?;
                        if !cutter.put(kind, &key, &value) {
                            break;
                        }
                    }
                }
                Ok(cutter.finish())
            })
        };
        gateway.with_store(cut).await.map_err(Setback::lasting)
    })
    .await
}

/// Fills an empty store. `None` if the checkpoint is not sound.
pub(crate) async fn load(
    log: &Client,
    checkpoint: Checkpoint,
    mut draft: Draft,
) -> Result<Option<Draft>, GatewayError> {
    let (mut reader, mut rest) = (Reader::new(log, STREAMS, checkpoint), Vec::new());
    loop {
        match reader.next().await {
            Ok(Some(piece)) => rest.extend_from_slice(&piece),
            Ok(None) => break,
            Err(ReadError::NotWhole(_)) => return Ok(None),
            Err(ReadError::Log(error)) => return Err(error.into()),
        }
        let mut rows = Vec::new();
        let taken = take_rows(&mut rest, |kind, key, value| {
            rows.push((TABLES.get(usize::from(kind))?.name, key.to_vec(), value.to_vec()));
            Some(())
        });
        if taken.is_none() {
            return Ok(None);
        }
        draft = blocking(move || draft.store().insert(&rows).map(|()| draft)).await?;
    }
    match blocking(move || draft.store().load_switched().map(|()| draft)).await {
        Err(StoreError::Damaged(_)) => Ok(None),
        loaded => Ok(Some(loaded?).filter(|it| rest.is_empty() && it.store().is_switched())),
    }
}
