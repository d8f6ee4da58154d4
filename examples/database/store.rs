//! The state: pairs in redb, and the times at which some of them expire.
//!
//! Many runs share one transaction of redb, since a crash may lose any number of whole runs.

use std::io::{Read, Write};
use std::path::Path;
use std::sync::Mutex;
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
const SAVE_INTERVAL: Duration = Duration::from_millis(500);
/// The same in bytes, since commands wait while they are synced.
const UNSAVED_BYTES_MAX: usize = 4 << 20;

pub(crate) struct Pairs {
    /// It has the runs that are not saved yet.
    transaction: Mutex<Option<WriteTransaction>>,
    database: Database,
    is_in_run: bool,
    /// No key expires before this millisecond.
    first_expiry: Option<u64>,
    /// When the store was last saved, and the bytes since.
    unsaved: (Instant, usize),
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
    fn with<T>(
        &self,
        work: impl FnOnce(&WriteTransaction) -> Result<T, redb::Error>,
    ) -> Result<T, ApplyError> {
        let transaction = &mut *self.transaction.lock().map_err(|_| "it has panicked")?;
        Ok(work(match transaction {
            Some(open) => open,
            None => transaction.insert(self.database.begin_write()?),
        })?)
    }

    fn save(&self) -> Result<(), ApplyError> {
        let open = self.transaction.lock().map_err(|_| "it has panicked")?.take();
        let Some(mut transaction) = open else { return Ok(()) };
        // Without this, redb reads its whole file after a crash.
        transaction.set_quick_repair(true);
        Ok(transaction.commit()?)
    }

    pub(crate) fn get(&self, key: &str) -> Result<Option<String>, ApplyError> {
        self.with(|it| Ok(it.open_table(PAIRS)?.get(key)?.map(|it| it.value().1.to_owned())))
    }

    fn first_to_expire(&self) -> Result<Option<(u64, String)>, ApplyError> {
        let owned = |(end, key): (u64, &str)| (end, key.to_owned());
        self.with(|it| Ok(it.open_table(EXPIRY)?.first()?.map(|(it, _)| owned(it.value()))))
    }

    fn set(&mut self, key: &str, new: Option<(Option<u64>, &str)>) -> Result<(), ApplyError> {
        let moves_expiry = self.with(|transaction| {
            let mut pairs = transaction.open_table(PAIRS)?;
            let old =
                if let Some(new) = new { pairs.insert(key, new)? } else { pairs.remove(key)? };
            let (old_end, new_end) = (old.and_then(|it| it.value().0), new.and_then(|it| it.0));
            if old_end != new_end {
                let mut expiry = transaction.open_table(EXPIRY)?;
                old_end.map(|end| expiry.remove((end, key)).map(drop)).transpose()?;
                new_end.map(|end| expiry.insert((end, key), ()).map(drop)).transpose()?;
            }
            Ok(old_end != new_end)
        })?;
        if moves_expiry {
            self.first_expiry = self.first_to_expire()?.map(|(end, _)| end);
        }
        self.unsaved.1 += key.len() + new.map_or(0, |it| it.1.len());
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
            self.set(&put.key, put.value.as_deref().map(|value| (end, value)))?;
        }
        Ok(holds)
    }

    fn wake_at(&self) -> Option<SystemTime> {
        UNIX_EPOCH.checked_add(Duration::from_millis(self.first_expiry?))
    }

    fn wake(&mut self, context: &Context) -> Result<(), ApplyError> {
        while self.wake_at().is_some_and(|at| at <= context.time) {
            let (_, key) = self.first_to_expire()?.ok_or("no key expires")?;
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
        let (transaction, unsaved) = (Mutex::default(), (Instant::now(), 0));
        let mut pairs =
            Self { transaction, database, is_in_run: false, first_expiry: None, unsaved };
        pairs.with(|it| Ok(it.open_table(PAIRS).map(drop)?))?;
        pairs.first_expiry = pairs.first_to_expire()?.map(|(end, _)| end);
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
        if self.unsaved.0.elapsed() >= SAVE_INTERVAL || self.unsaved.1 >= UNSAVED_BYTES_MAX {
            self.unsaved = (Instant::now(), 0);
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
            self.set(&key, Some((end, &value)))?;
            if self.unsaved.1 >= UNSAVED_BYTES_MAX {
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
