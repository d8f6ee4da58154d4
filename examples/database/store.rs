//! The state: pairs in redb, and the times at which some of them expire.
//!
//! Many runs share one transaction of redb, since a crash may lose any number of whole runs.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::path::Path;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use loglog::service::{Context, RowChange, Store, View};
use loglog::{ApplyError, TimedService};
use redb::{
    Database, ReadTransaction, ReadableDatabase as _, ReadableTable as _, TableDefinition,
    WriteTransaction,
};
use serde::{Deserialize, Serialize};

/// Each value with the millisecond at which it expires.
const PAIRS: TableDefinition<&str, (Option<u64>, &str)> = TableDefinition::new("pairs");
const EXPIRY: TableDefinition<(u64, &str), ()> = TableDefinition::new("expiry");
const ROWS: TableDefinition<u64, &[u8]> = TableDefinition::new("replica");
const CACHE_BYTES: usize = 32 << 20;
/// The log is what is durable. A commit of redb only bounds what a restart must apply again.
const SAVE_INTERVAL: Duration = Duration::from_secs(10);
/// The same in bytes, since commands wait while they are synced.
const UNSAVED_BYTES_MAX: usize = 4 << 20;
/// So many changes enter redb together, in the order of their keys. Commands wait meanwhile.
const BUFFERED_KEYS_MAX: usize = 4096;

/// A value, with the millisecond at which it expires.
type Value = (Option<u64>, String);

/// What the runs have changed since the store was saved.
#[derive(Default)]
struct Unsaved {
    transaction: Option<WriteTransaction>,
    /// The changes that the transaction does not have yet. `None` removes a key.
    buffered: BTreeMap<String, Option<Value>>,
}

pub(crate) struct Pairs {
    unsaved: Mutex<Unsaved>,
    database: Database,
    is_in_run: bool,
    /// The key that expires first, behind its millisecond.
    first_expiry: Option<(u64, String)>,
    saved_at: Instant,
    unsaved_bytes: usize,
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
    fn unsaved(&self) -> Result<MutexGuard<'_, Unsaved>, ApplyError> {
        Ok(self.unsaved.lock().map_err(|_| "it has panicked")?)
    }

    /// Lends the transaction, which lacks the buffered changes.
    fn with<T>(
        &self,
        work: impl FnOnce(&WriteTransaction) -> Result<T, redb::Error>,
    ) -> Result<T, ApplyError> {
        let transaction = &mut self.unsaved()?.transaction;
        Ok(work(match transaction {
            Some(open) => open,
            None => transaction.insert(self.database.begin_write()?),
        })?)
    }

    fn write_buffered(&self) -> Result<(), ApplyError> {
        let buffered = std::mem::take(&mut self.unsaved()?.buffered);
        self.with(|transaction| {
            let mut pairs = transaction.open_table(PAIRS)?;
            let mut expiry = transaction.open_table(EXPIRY)?;
            for (key, new) in &buffered {
                let old = match new {
                    Some((end, value)) => pairs.insert(&**key, (*end, &**value))?,
                    None => pairs.remove(&**key)?,
                };
                if let Some(end) = old.and_then(|it| it.value().0) {
                    expiry.remove((end, &**key))?;
                }
                if let Some((Some(end), _)) = new {
                    expiry.insert((*end, &**key), ())?;
                }
            }
            Ok(())
        })
    }

    fn save(&self) -> Result<(), ApplyError> {
        self.write_buffered()?;
        let Some(mut transaction) = self.unsaved()?.transaction.take() else { return Ok(()) };
        // Without this, redb reads its whole file after a crash.
        transaction.set_quick_repair(true);
        Ok(transaction.commit()?)
    }

    pub(crate) fn get(&self, key: &str) -> Result<Option<String>, ApplyError> {
        if let Some(new) = self.unsaved()?.buffered.get(key) {
            return Ok(new.as_ref().map(|(_, value)| value.clone()));
        }
        self.with(|it| Ok(it.open_table(PAIRS)?.get(key)?.map(|it| it.value().1.to_owned())))
    }

    fn find_first_expiry(&mut self) -> Result<(), ApplyError> {
        self.write_buffered()?;
        let owned = |(end, key): (u64, &str)| (end, key.to_owned());
        self.first_expiry =
            self.with(|it| Ok(it.open_table(EXPIRY)?.first()?.map(|(it, _)| owned(it.value()))))?;
        Ok(())
    }

    fn set(&mut self, key: String, new: Option<Value>) -> Result<(), ApplyError> {
        let (first, end) = (self.first_expiry.as_ref(), new.as_ref().and_then(|it| it.0));
        let moves_first_expiry = first.is_some_and(|it| it.1 == key)
            || end.is_some_and(|end| first.is_none_or(|it| end < it.0));
        self.unsaved_bytes += key.len() + new.as_ref().map_or(0, |it| it.1.len());
        self.unsaved()?.buffered.insert(key, new);
        if moves_first_expiry {
            self.find_first_expiry()?;
        } else if self.unsaved()?.buffered.len() >= BUFFERED_KEYS_MAX {
            self.write_buffered()?;
        }
        Ok(())
    }
}

impl Drop for Pairs {
    fn drop(&mut self) {
        if !self.is_in_run {
            drop(self.save());
        }
    }
}

impl TimedService for Pairs {
    type Command = Put;
    /// Whether the condition held.
    type Output = bool;

    fn apply(&mut self, put: Put, context: &Context) -> Result<bool, ApplyError> {
        let holds = match put.condition {
            Condition::Always => true,
            Condition::IsMissing => self.get(&put.key)?.is_none(),
            Condition::Has(value) => self.get(&put.key)? == Some(value),
        };
        if holds {
            let now = millis(context.time)?;
            let end = put.life_ms.map(|life| now.saturating_add(life));
            self.set(put.key, put.value.map(|value| (end, value)))?;
        }
        Ok(holds)
    }

    fn wake_at(&self) -> Option<SystemTime> {
        UNIX_EPOCH.checked_add(Duration::from_millis(self.first_expiry.as_ref()?.0))
    }

    fn wake(&mut self, context: &Context) -> Result<(), ApplyError> {
        while self.wake_at().is_some_and(|at| at <= context.time) {
            let (_, key) = self.first_expiry.clone().ok_or("no key expires")?;
            self.set(key, None)?;
        }
        Ok(())
    }
}

impl Store for Pairs {
    type View = PairsView;

    fn open(folder: &Path) -> Result<Self, ApplyError> {
        let database =
            Database::builder().set_cache_size(CACHE_BYTES).create(folder.join("redb"))?;
        let mut pairs = Self {
            unsaved: Mutex::default(),
            database,
            is_in_run: false,
            first_expiry: None,
            saved_at: Instant::now(),
            unsaved_bytes: 0,
        };
        pairs.find_first_expiry()?;
        pairs.save().map(|()| pairs)
    }

    fn rows(&self) -> Result<Vec<(u64, Vec<u8>)>, ApplyError> {
        self.with(|transaction| {
            let table = transaction.open_table(ROWS)?;
            let rows =
                table.iter()?.map(|it| it.map(|(key, row)| (key.value(), row.value().into())));
            Ok(rows.collect::<Result<_, _>>()?)
        })
    }

    fn begin(&mut self) -> Result<(), ApplyError> {
        self.is_in_run = true;
        Ok(())
    }

    fn commit(&mut self, rows: &[RowChange]) -> Result<(), ApplyError> {
        self.with(|transaction| {
            let mut table = transaction.open_table(ROWS)?;
            rows.iter().try_for_each(|(key, row)| match row {
                Some(row) => Ok(table.insert(key, &row[..]).map(drop)?),
                None => Ok(table.remove(key).map(drop)?),
            })
        })?;
        self.is_in_run = false;
        if self.saved_at.elapsed() >= SAVE_INTERVAL || self.unsaved_bytes >= UNSAVED_BYTES_MAX {
            (self.saved_at, self.unsaved_bytes) = (Instant::now(), 0);
            self.save()?;
        }
        Ok(())
    }

    fn view(&self) -> Result<PairsView, ApplyError> {
        self.save()?;
        Ok(PairsView(self.database.begin_read()?))
    }

    fn restore(&mut self, _: u32, from: &mut dyn Read) -> Result<(), ApplyError> {
        while let Some((key, end, value)) = rmp_serde::from_read::<_, Pair<String>>(&mut *from)? {
            self.set(key, Some((end, value)))?;
            if self.unsaved_bytes >= UNSAVED_BYTES_MAX {
                self.commit(&[])?;
            }
        }
        self.save()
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
