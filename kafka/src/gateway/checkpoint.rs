//! Turns a store into the bytes of a checkpoint, and these into a new store.
//!
//! Only version 1 has rows of batches and aborts.

use std::sync::Arc;

use bytes::Bytes;
use loglog_client::Client;
use loglog_client::checkpoint::{Checkpoint, ReadError, Reader};
use loglog_gateway::StoreError;
use loglog_gateway::blocking;
use loglog_gateway::checkpoint::{self, Cutter};
use loglog_gateway::cleaner::{KAFKA, Setback};
use loglog_gateway::rows::Field;
use redb::Durability;
use slog::info;

use crate::error::GatewayError;
use crate::gateway::{Gateway, Snapshot};
use crate::store::replica::{Replica, is_shared};
use crate::store::{Changes, Store, StoreResult};

const STATE_ROW: u8 = 0;
const BATCH_ROW: u8 = 1;
const ABORT_ROW: u8 = 2;

pub(crate) async fn write(gateway: &Arc<Gateway>) -> Result<Checkpoint, Setback> {
    let snapshot = gateway.snapshot().await?;
    let checkpoint = checkpoint::write(&gateway.log, KAFKA, snapshot.end, async |cutter| {
        Ok(gateway.with_store(move |_| cut(&snapshot, cutter)).await?)
    })
    .await?;
    info!(gateway.logger, "wrote a checkpoint"; "mark" => checkpoint.at.get());
    Ok(checkpoint)
}

/// Fills an empty store. `None` if the checkpoint is not sound.
pub(crate) async fn load(
    log: &Client,
    checkpoint: Checkpoint,
    store: Store,
) -> Result<Option<Store>, GatewayError> {
    let (mut reader, mut loader) = (Reader::new(log, KAFKA, checkpoint), Loader::new(store));
    loop {
        match reader.next().await {
            Ok(Some(piece)) => match loader.add(&piece).await? {
                Some(next) => loader = next,
                None => return Ok(None),
            },
            Ok(None) => return loader.finish().await,
            Err(ReadError::NotWhole(_)) => return Ok(None),
            Err(ReadError::Log(error)) => return Err(error.into()),
        }
    }
}

/// Writes the pieces of a checkpoint into a store. Its methods return `None` for malformed bytes.
pub(crate) struct Loader {
    store: Store,
    rest: Vec<u8>,
}

impl Loader {
    pub(crate) const fn new(store: Store) -> Self {
        Self { store, rest: Vec::new() }
    }

    pub(crate) async fn add(mut self, piece: &[u8]) -> StoreResult<Option<Self>> {
        self.rest.extend_from_slice(piece);
        let Some(changes) = take_rows(&mut self.rest) else { return Ok(None) };
        blocking(move || self.store.write(&changes, Durability::None).map(|()| Some(self))).await
    }

    pub(crate) async fn finish(self) -> Result<Option<Store>, GatewayError> {
        let Self { store, rest } = self;
        match blocking(move || Replica::load(&store.view()?).map(|_| store)).await {
            Err(StoreError::Damaged(_)) => Ok(None),
            loaded => Ok(Some(loaded?).filter(|_| rest.is_empty())),
        }
    }
}

/// Returns the last piece.
pub(crate) fn cut(
    Snapshot { view, kept, .. }: &Snapshot,
    mut cutter: Cutter,
) -> StoreResult<Bytes> {
    view.each_state_row(|key, value| {
        if is_shared(key) {
            cutter.put(STATE_ROW, key, value);
        }
        Ok(())
    })?;
    for &(id, start) in kept {
        let key = id.encode();
        for row in view.rows(id, start)? {
            if !cutter.put(BATCH_ROW, &key, &row?.encode()) {
                return Ok(Bytes::new());
            }
        }
        for abort in view.aborts(id, start..i64::MAX)? {
            cutter.put(ABORT_ROW, &key, &abort.encode());
        }
    }
    Ok(cutter.finish())
}

/// Takes the whole rows from the start of `bytes`. `None` if one is malformed.
fn take_rows(bytes: &mut Vec<u8>) -> Option<Changes> {
    let mut changes = Changes::default();
    checkpoint::take_rows(bytes, |kind, mut key, mut value| {
        if kind == STATE_ROW && is_shared(key) {
            changes.state.push((key.to_vec(), Some(value.to_vec())));
            return Some(());
        }
        let partition = changes.partitions.entry(Field::take(&mut key)?).or_default();
        match kind {
            BATCH_ROW => partition.rows.push(Field::take(&mut value)?),
            ABORT_ROW => partition.aborts.push(Field::take(&mut value)?),
            _ => return None,
        }
        Some(())
    })?;
    Some(changes)
}
