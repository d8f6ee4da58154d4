//! A gateway's file: the state as it was at one entry.

mod file;
pub(crate) mod lag;
pub(crate) mod replica;
pub(crate) mod reports;
pub(crate) mod slices;
pub(crate) mod traffic;
pub(crate) mod v1;

use std::collections::BTreeMap;
use std::path::Path;

use loglog_gateway::rows::Schema;
use loglog_gateway::{Damage, StoreError};
use redb::{Database, Durability, ReadTransaction, ReadableDatabase as _};

use self::v1::tables::{self, RowChanges};
use crate::state::VERSION_TAG;
use crate::state::table::Change;
use crate::state::topics::PartitionId;

/// A store has the version of its state. So an earlier release opens it until the log has switched
/// to a version that this release does not know.
const VERSION_FIRST: u64 = 1;
const VERSION_NEWEST: u64 = crate::state::command::VERSION_NEWEST as u64;
/// Later versions must keep this table as it is.
const VERSION_ROW: Schema<(), u64> = Schema::new("version");
const STATE: Schema<Vec<u8>, Vec<u8>> = Schema::new("state");

pub(crate) type StoreResult<T> = Result<T, StoreError>;

pub(crate) struct Store {
    database: Database,
}

/// The store as it was at one moment.
pub(crate) struct View {
    transaction: ReadTransaction,
    batches: tables::Batches,
}

/// What is written in one transaction.
#[derive(Default)]
pub(crate) struct Changes {
    pub(crate) state: Vec<Change>,
    pub(crate) partitions: BTreeMap<PartitionId, RowChanges>,
}

impl Store {
    /// Makes an empty store. `path` must not exist.
    pub(crate) fn create(path: &Path) -> StoreResult<Self> {
        let database = file::open(path, true)?;
        let transaction = database.begin_write()?;
        VERSION_ROW.write(&transaction)?.insert(&(), &VERSION_FIRST)?;
        transaction.commit()?;
        let store = Self { database };
        store.write(&Changes::default(), Durability::None).map(|()| store)
    }

    pub(crate) fn open(path: &Path) -> StoreResult<Self> {
        let database = file::open(path, false)?;
        let transaction = database.begin_read()?;
        match VERSION_ROW.read(&transaction)?.get(&())?.ok_or(Damage::Index)? {
            VERSION_FIRST..=VERSION_NEWEST => {}
            later => return Err(StoreError::Later(later)),
        }
        // A write would take a table whose name is damaged for an empty one.
        for name in tables::NAMES.into_iter().chain([STATE.name]) {
            Schema::<(), ()>::new(name).read(&transaction)?;
        }
        Ok(Self { database })
    }

    #[cfg(test)]
    pub(crate) fn block_writes(&self) -> redb::WriteTransaction {
        self.database.begin_write().unwrap()
    }

    pub(crate) fn view(&self) -> StoreResult<View> {
        let transaction = self.database.begin_read()?;
        Ok(View { batches: tables::batches(&transaction)?, transaction })
    }

    pub(crate) fn write(&self, changes: &Changes, durability: Durability) -> StoreResult<()> {
        let mut transaction = self.database.begin_write()?;
        // Otherwise a start after a crash reads the whole file.
        transaction.set_quick_repair(matches!(durability, Durability::Immediate));
        transaction.set_durability(durability)?;
        let mut state = STATE.write(&transaction)?;
        for (key, value) in &changes.state {
            match value {
                Some(value) => state.insert(key, value)?,
                None => state.remove(key)?,
            }
            if key.first() == Some(&VERSION_TAG) {
                let version = value.as_deref().and_then(|it| rmp_serde::from_slice(it).ok());
                VERSION_ROW.write(&transaction)?.insert(&(), &version.unwrap_or(VERSION_NEWEST))?;
            }
        }
        drop(state);
        tables::write(&transaction, &changes.partitions)?;
        Ok(transaction.commit()?)
    }
}

impl View {
    #[cfg(test)]
    pub(crate) fn version(&self) -> StoreResult<Option<u64>> {
        VERSION_ROW.read(&self.transaction)?.get(&())
    }

    pub(crate) fn each_state_row(
        &self,
        mut visit: impl FnMut(&[u8], &[u8]) -> StoreResult<()>,
    ) -> StoreResult<()> {
        let table = STATE.read(&self.transaction)?;
        table
            .starting_at(&Vec::new())?
            .try_for_each(|row| row.and_then(|(key, value)| visit(&key, &value)))
    }
}
