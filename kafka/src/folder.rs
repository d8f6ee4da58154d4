//! Opens the store in `--data`, or builds a new one from the log.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use loglog_client::{Client, Ends, Offset};
use loglog_gateway::{StoreError, resume_at};
use redb::Durability;
use slog::{Logger, info, warn};

use crate::checkpoint;
use crate::error::GatewayError;
use crate::gateway::blocking;
use crate::replica::Replica;
use crate::store::{Store, StoreResult};

/// The same for every version, so that an earlier release finds the store and refuses it.
const FILE: &str = "kafka.redb";
/// A new store, until it is whole. So an old one stays if no new one can be built.
const DRAFT: &str = "kafka-draft.redb";

/// No other gateway can use the folder while this lives.
pub(crate) struct Folder {
    path: PathBuf,
    locked: File,
}

impl Folder {
    pub(crate) fn lock(path: &Path) -> StoreResult<Self> {
        DirBuilder::new().recursive(true).mode(0o700).create(path)?;
        let locked = File::open(path)?;
        match locked.try_lock() {
            Ok(()) => Ok(Self { path: path.to_owned(), locked }),
            Err(TryLockError::WouldBlock) => Err(StoreError::InUse),
            Err(TryLockError::Error(error)) => Err(error.into()),
        }
    }

    pub(crate) fn has_store(&self) -> bool {
        self.path.join(FILE).exists()
    }

    /// Opens the store, and checks that `log` continues it.
    pub(crate) async fn open(&self, log: &Client) -> Result<(Store, Replica), GatewayError> {
        let file = self.path.join(FILE);
        let (replica, store) = blocking(move || {
            let store = Store::open(&file)?;
            let replica = Replica::load(&store.view()?)?;
            Ok((replica, store))
        })
        .await?;
        if replica.cluster() != log.cluster().await?.to_string() {
            return Err(GatewayError::OtherLog);
        }
        if let Some(last) = replica.last_entry() {
            last.check(log).await?;
        }
        resume_at(log, replica.end()).await?;
        Ok((store, replica))
    }

    /// Replaces the store by one with the earliest state that the log can still give.
    pub(crate) async fn build(
        &self,
        log: &Client,
        no_topics_trimmed: bool,
        logger: &Logger,
    ) -> Result<(Store, Replica), GatewayError> {
        let (cluster, Ends { start, end, .. }) =
            (log.cluster().await?.to_string(), log.ends().await?);
        let mut from = start;
        let (store, at) = loop {
            let found =
                if start == Offset::ZERO { None } else { checkpoint::find(log, from..end).await? };
            let Some(found) = found else {
                if start > Offset::ZERO {
                    // The flag may have stayed from the first start, so it is not believed blindly.
                    let names = log.names().await?;
                    if self.has_store() || names.iter().any(|it| it.name == checkpoint::CURSOR) {
                        return Err(GatewayError::CheckpointsLost { start });
                    }
                    if !no_topics_trimmed {
                        return Err(GatewayError::NoCheckpoint { start });
                    }
                }
                break (self.draft()?, start);
            };
            info!(logger, "loading a checkpoint"; "mark" => found.start.get());
            match checkpoint::load(log, found.clone(), self.draft()?).await? {
                Some(store) => break (store, found.start),
                None => warn!(logger, "the checkpoint is not sound: looking for a later one"),
            }
            from = found.end;
        };
        let built = blocking(move || {
            let mut replica = Replica::load(&store.view()?)?;
            replica.begin_at(cluster, at);
            store.write(&replica.take_changes(), Durability::Immediate)?;
            Ok((store, replica))
        })
        .await?;
        let renamed = fs::rename(self.path.join(DRAFT), self.path.join(FILE));
        renamed.and_then(|()| self.locked.sync_all()).map_err(StoreError::from)?;
        Ok(built)
    }

    fn draft(&self) -> StoreResult<Store> {
        let file = self.path.join(DRAFT);
        if file.exists() {
            fs::remove_file(&file)?;
        }
        Store::create(&file)
    }
}
