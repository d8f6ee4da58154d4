//! The state: pairs in redb, and the times at which some of them expire.

use std::io::{Read, Write};
use std::path::Path;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use loglog::service::{Context, RowChange, Store, View};
use loglog::{ApplyError, TimedService};
use redb::{
    Database, Durability, ReadTransaction, ReadableDatabase as _, ReadableTable as _,
    TableDefinition, WriteTransaction,
};
use serde::{Deserialize, Serialize};

/// Each value with the millisecond at which it expires.
const PAIRS: TableDefinition<&str, (Option<u64>, &str)> = TableDefinition::new("pairs");
const EXPIRY: TableDefinition<(u64, &str), ()> = TableDefinition::new("expiry");
const ROWS: TableDefinition<u64, &[u8]> = TableDefinition::new("replica");
const CACHE_BYTES: usize = 32 << 20;
/// The log is what is durable. A sync only bounds what a restart must apply again.
const SYNC_INTERVAL: Duration = Duration::from_millis(500);
/// The same in bytes, since commands wait while they are synced.
const UNSYNCED_BYTES_MAX: usize = 4 << 20;

pub(crate) struct Pairs {
    /// That of the present run.
    transaction: Option<WriteTransaction>,
    database: Database,
    /// No key expires before this millisecond.
    first_expiry: Option<u64>,
    /// When the store was last synced, and the bytes since.
    unsynced: (Instant, usize),
}

/// Sets a key, or removes it with a value of `None`.
#[derive(Serialize, Deserialize)]
pub(crate) struct Put {
    pub(crate) key: String,
    pub(crate) value: Option<String>,
    pub(crate) condition: Condition,
    pub(crate) life_ms: Option<u64>,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Condition {
    Always,
    IsMissing,
    Has(String),
}

fn millis(time: SystemTime) -> Result<u64, ApplyError> {
    Ok(time.duration_since(UNIX_EPOCH)?.as_millis().try_into()?)
}

impl Pairs {
    pub(crate) fn get(&self, key: &str) -> Result<Option<String>, ApplyError> {
        let pairs = self.database.begin_read()?.open_table(PAIRS)?;
        Ok(pairs.get(key)?.map(|it| it.value().1.to_owned()))
    }

    fn transaction(&self) -> &WriteTransaction {
        self.transaction.as_ref().expect("a run has begun")
    }

    fn set(&mut self, key: &str, new: Option<(Option<u64>, &str)>) -> Result<(), ApplyError> {
        let mut pairs = self.transaction().open_table(PAIRS)?;
        let old = if let Some(new) = new { pairs.insert(key, new)? } else { pairs.remove(key)? };
        let (old_end, new_end) = (old.and_then(|it| it.value().0), new.and_then(|it| it.0));
        drop(pairs);
        if old_end != new_end {
            let mut expiry = self.transaction().open_table(EXPIRY)?;
            old_end.map(|end| expiry.remove((end, key)).map(drop)).transpose()?;
            new_end.map(|end| expiry.insert((end, key), ()).map(drop)).transpose()?;
            let first = expiry.first()?.map(|(it, _)| it.value().0);
            drop(expiry);
            self.first_expiry = first;
        }
        self.unsynced.1 += key.len() + new.map_or(0, |it| it.1.len());
        Ok(())
    }
}

impl TimedService for Pairs {
    type Command = Put;
    /// Whether the condition held.
    type Output = bool;

    fn apply(&mut self, put: Put, context: &Context) -> Result<bool, ApplyError> {
        let has = |wanted: Option<&str>| -> Result<bool, ApplyError> {
            let pairs = self.transaction().open_table(PAIRS)?;
            Ok(pairs.get(&*put.key)?.as_ref().map(|it| it.value().1) == wanted)
        };
        let holds = match &put.condition {
            Condition::Always => true,
            Condition::IsMissing => has(None)?,
            Condition::Has(value) => has(Some(value))?,
        };
        if holds {
            let now = millis(context.time)?;
            let end = put.life_ms.map(|life| now.saturating_add(life));
            self.set(&put.key, put.value.as_deref().map(|value| (end, value)))?;
        }
        Ok(holds)
    }

    fn wake_at(&self) -> Option<SystemTime> {
        UNIX_EPOCH.checked_add(Duration::from_millis(self.first_expiry?))
    }

    fn wake(&mut self, context: &Context) -> Result<(), ApplyError> {
        while self.wake_at().is_some_and(|at| at <= context.time) {
            let expiry = self.transaction().open_table(EXPIRY)?;
            let key = expiry.first()?.ok_or("no key expires")?.0.value().1.to_owned();
            drop(expiry);
            self.set(&key, None)?;
        }
        Ok(())
    }
}

impl Store for Pairs {
    type View = PairsView;

    fn open(folder: &Path) -> Result<Self, ApplyError> {
        let database =
            Database::builder().set_cache_size(CACHE_BYTES).create(folder.join("redb"))?;
        let mut transaction = database.begin_write()?;
        drop((transaction.open_table(PAIRS)?, transaction.open_table(ROWS)?));
        let first_expiry = transaction.open_table(EXPIRY)?.first()?.map(|(it, _)| it.value().0);
        transaction.set_quick_repair(true);
        transaction.commit()?;
        Ok(Self { transaction: None, database, first_expiry, unsynced: (Instant::now(), 0) })
    }

    fn rows(&self) -> Result<Vec<(u64, Vec<u8>)>, ApplyError> {
        let table = self.database.begin_read()?.open_table(ROWS)?;
        let rows = table.iter()?.map(|row| row.map(|(key, it)| (key.value(), it.value().to_vec())));
        Ok(rows.collect::<Result<_, _>>()?)
    }

    fn begin(&mut self) -> Result<(), ApplyError> {
        self.transaction = Some(self.database.begin_write()?);
        Ok(())
    }

    fn commit(&mut self, rows: &[RowChange]) -> Result<(), ApplyError> {
        let mut transaction = self.transaction.take().expect("a run has begun");
        let mut table = transaction.open_table(ROWS)?;
        for (key, row) in rows {
            drop(if let Some(row) = row {
                table.insert(key, &row[..])?
            } else {
                table.remove(key)?
            });
        }
        drop(table);
        if self.unsynced.0.elapsed() < SYNC_INTERVAL && self.unsynced.1 < UNSYNCED_BYTES_MAX {
            transaction.set_durability(Durability::None)?;
        } else {
            // Without this, redb reads its whole file after a crash.
            transaction.set_quick_repair(true);
            self.unsynced = (Instant::now(), 0);
        }
        Ok(transaction.commit()?)
    }

    fn view(&self) -> Result<PairsView, ApplyError> {
        Ok(PairsView(self.database.begin_read()?))
    }

    fn restore(&mut self, _: u32, from: &mut dyn Read) -> Result<(), ApplyError> {
        self.begin()?;
        while let Some((key, end, value)) = rmp_serde::from_read::<_, Pair<String>>(&mut *from)? {
            self.set(&key, Some((end, &value)))?;
            if self.unsynced.1 >= UNSYNCED_BYTES_MAX {
                self.commit(&[]).and_then(|()| self.begin())?;
            }
        }
        self.commit(&[])
    }
}

/// A snapshot is a sequence of these, which ends with `None`.
type Pair<Text> = Option<(Text, Option<u64>, Text)>;

pub(crate) struct PairsView(ReadTransaction);

impl View for PairsView {
    fn snapshot(&self, to: &mut dyn Write) -> Result<(), ApplyError> {
        for pair in self.0.open_table(PAIRS)?.iter()? {
            let (key, found) = pair?;
            let (end, value) = found.value();
            rmp_serde::encode::write::<_, Pair<&str>>(to, &Some((key.value(), end, value)))?;
        }
        Ok(rmp_serde::encode::write::<_, Pair<&str>>(to, &None)?)
    }
}
