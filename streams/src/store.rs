//! A gateway's copy of all streams, in an embedded database.
//!
//! The log makes commands durable, so transactions are not synced. A checkpoint is, and a gateway
//! that was killed continues from its last one.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use loglog_client::{Entry, Offset, TermTag};
use loglog_gateway::rows::{Field, Schema};
use loglog_gateway::{LastEntry, contained};
use parking_lot::Mutex;
use redb::{
    Database, Durability, ReadOnlyDatabase, ReadTransaction, ReadableDatabase as _,
    TableHandle as _, WriteTransaction,
};
use serde::{Deserialize, Serialize};

use crate::apply::{DEADLINES, GARBAGE, Machine, PIECES, PRODUCERS};
use crate::command::{Action, Command, Progress, RequestKey};
use crate::error::{Damage, StoreError};
use crate::legacy;
use crate::pages::{CHUNKS, DATA, PATHS, STREAMS, View};
use crate::rules::{Outcome, Rejection};

/// The same for every version, so that an earlier release finds the store and refuses it.
pub(crate) const FILE: &str = "streams-1.redb";
/// How the names of files begin that are to replace it.
const DRAFT_PREFIX: &str = "streams-draft-";

const VERSION: u64 = 2;
/// Version 1 lacks this table. Later ones must keep it as it is.
const VERSION_ROW: Schema<(), u64> = Schema::new("version");
const STATE: Schema<(), State> = Schema::new("state");
/// The tables of the state machine, as bytes.
pub(crate) const TABLES: [Schema<Vec<u8>, Vec<u8>>; 8] = [
    Schema::new(PATHS.name),
    Schema::new(STREAMS.name),
    Schema::new(CHUNKS.name),
    Schema::new(DATA.name),
    Schema::new(PRODUCERS.name),
    Schema::new(PIECES.name),
    Schema::new(DEADLINES.name),
    Schema::new(GARBAGE.name),
];

/// The database's own cache. The system's page cache lies below it.
const CACHE_BYTES: usize = 64 << 20;
/// Less free space than this is not worth a copy of the store.
const WASTE_BYTES_MIN: u64 = 16 << 20;
/// A file has been about four times its content, with awkward sizes of rows.
const FILE_BYTES_PER_BYTE_MAX: u64 = 5;
/// What a copy leaves free: twice the default reserve of a node, which may use the same disk.
const FREE_BYTES_MIN: u64 = 256 << 20;
/// Damaged rows that are remembered. Others are found again when these are mended.
const DAMAGE_MAX: usize = 1024;

pub(crate) struct Store {
    file: PathBuf,
    database: Mutex<Arc<Database>>,
    /// What reads have found, and is not mended yet.
    damage: Mutex<BTreeSet<Damage>>,
}

/// A store that is to replace another. Unless it does, its file goes with it.
pub(crate) struct Draft(Store);

/// How far a store has got, and how much it holds.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct State {
    /// The fields of [`LastEntry`].
    pub(crate) last: Option<(u64, u64, u32)>,
    /// The size of the rows in [`TABLES`].
    pub(crate) bytes: u64,
    /// The most that this file has held. It uses free space again, but does not give it back.
    pub(crate) bytes_peak: u64,
}

/// What one transaction has done.
pub(crate) struct Applied {
    pub(crate) outcomes: Vec<(RequestKey, Outcome)>,
    pub(crate) changed: Vec<u64>,
    pub(crate) has_garbage: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    Empty,
    Version1,
    Current,
}

impl Layout {
    pub(crate) fn of(transaction: &ReadTransaction) -> Result<Self, StoreError> {
        let names: Vec<_> = transaction.list_tables()?.map(|it| it.name().to_owned()).collect();
        if !names.iter().any(|name| name == VERSION_ROW.name) {
            return Ok(if names.is_empty() { Self::Empty } else { Self::Version1 });
        }
        match VERSION_ROW.read(transaction)?.get(&())?.ok_or(Damage::Index)? {
            VERSION => {
                // A write would take a table whose name is damaged for an empty one.
                TABLES.into_iter().try_for_each(|table| table.read(transaction).map(drop))?;
                Ok(Self::Current)
            }
            later => Err(StoreError::Later(later)),
        }
    }
}

impl State {
    pub(crate) fn last_entry(&self) -> Option<LastEntry> {
        self.last.map(|(offset, end, term)| LastEntry {
            offset: Offset::new(offset),
            end: Offset::new(end),
            term: TermTag::new(term),
        })
    }

    pub(crate) fn end(&self) -> Offset {
        self.last_entry().map_or(Offset::ZERO, |last| last.end)
    }

    pub(crate) fn grow(&mut self, bytes: i64) {
        self.bytes = self.bytes.saturating_add_signed(bytes);
        self.bytes_peak = self.bytes_peak.max(self.bytes);
    }

    /// Whether a copy would free more than it has to write.
    pub(crate) fn is_wasteful(&self) -> bool {
        self.bytes_peak.saturating_sub(self.bytes) > self.bytes.max(WASTE_BYTES_MIN)
    }

    fn check_room_for_copy(&self, free: u64) -> io::Result<()> {
        let copy = self.bytes.saturating_mul(FILE_BYTES_PER_BYTE_MAX);
        let needed = copy.saturating_add(FREE_BYTES_MIN);
        if free >= needed {
            return Ok(());
        }
        let message = format!("a copy needs {} MiB of free disk space", needed >> 20);
        Err(io::Error::new(io::ErrorKind::StorageFull, message))
    }
}

impl Field for State {
    fn put(&self, bytes: &mut Vec<u8>) {
        rmp_serde::encode::write(bytes, self).expect("a vector takes every state");
    }
    fn take(bytes: &mut &[u8]) -> Option<Self> {
        rmp_serde::from_slice(std::mem::take(bytes)).ok()
    }
}

impl Draft {
    /// A new store beside `file`, with the rows that `fill` writes.
    fn beside(
        file: &Path,
        fill: impl FnOnce(&WriteTransaction) -> Result<State, StoreError>,
    ) -> Result<Self, StoreError> {
        let name = format!("{DRAFT_PREFIX}{:016x}", rand::random::<u64>());
        let draft = Self(Store::at(file.with_file_name(name))?);
        draft.0.initialize(fill)?;
        Ok(draft)
    }

    pub(crate) const fn store(&self) -> &Store {
        &self.0
    }

    /// Renames it to `file`, so that a crash leaves either store whole.
    fn replace(&self, file: &Path) -> Result<Arc<Database>, StoreError> {
        fs::rename(&self.0.file, file)?;
        Ok(self.0.database())
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        // The next start removes what is left.
        let _ = fs::remove_file(&self.0.file);
    }
}

impl Store {
    /// Opens or makes the store in `dir`, and migrates one of version 1.
    pub(crate) fn open(dir: &Path) -> Result<Self, StoreError> {
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        contained(|| {
            let store = Self::at(dir.join(FILE))?;
            let layout = Layout::of(&store.database().begin_read()?)?;
            for found in fs::read_dir(dir)? {
                let found = found?;
                if found.file_name().to_string_lossy().starts_with(DRAFT_PREFIX) {
                    fs::remove_file(found.path())?;
                }
            }
            match layout {
                Layout::Empty => store.initialize(|_| Ok(State::default())).map(|()| store),
                Layout::Version1 => store.migrate(),
                Layout::Current => Ok(store),
            }
        })
    }

    fn at(file: PathBuf) -> Result<Self, StoreError> {
        let database = Database::builder().set_cache_size(CACHE_BYTES).create(&file)?;
        Ok(Self { file, database: Mutex::new(Arc::new(database)), damage: Mutex::default() })
    }

    fn initialize(
        &self,
        fill: impl FnOnce(&WriteTransaction) -> Result<State, StoreError>,
    ) -> Result<(), StoreError> {
        let mut transaction = self.database().begin_write()?;
        transaction.set_quick_repair(true);
        TABLES.into_iter().try_for_each(|table| table.write(&transaction).map(drop))?;
        VERSION_ROW.write(&transaction)?.insert(&(), &VERSION)?;
        let state = fill(&transaction)?;
        STATE.write(&transaction)?.insert(&(), &state)?;
        Ok(transaction.commit()?)
    }

    fn migrate(self) -> Result<Self, StoreError> {
        let Self { file, database, damage } = self;
        drop(database);
        // Otherwise damaged bytes would get a CRC that fits them.
        let old = open_verified(&file)?;
        let draft = Draft::beside(&file, |to| legacy::migrate(&old.begin_read()?, to))?;
        let store = Self { database: Mutex::new(draft.replace(&file)?), file, damage };
        store.sync_folder().map(|()| store)
    }

    fn sync_folder(&self) -> Result<(), StoreError> {
        Ok(File::open(self.file.with_file_name("."))?.sync_all()?)
    }

    fn database(&self) -> Arc<Database> {
        Arc::clone(&self.database.lock())
    }

    /// Runs `work`, and remembers the damage that it finds.
    fn with<T>(
        &self,
        work: impl FnOnce(&Database) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        contained(|| work(&self.database())).inspect_err(|error| self.note(error))
    }

    fn note(&self, error: &StoreError) {
        let mut known = self.damage.lock();
        if let (StoreError::Damaged(damage), ..DAMAGE_MAX) = (error, known.len()) {
            known.insert(*damage);
        }
    }

    pub(crate) fn damage(&self) -> Vec<Damage> {
        self.damage.lock().iter().copied().collect()
    }

    pub(crate) fn read<T>(
        &self,
        work: impl FnOnce(&View) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        self.with(|database| work(&View::open(&database.begin_read()?)?))
    }

    pub(crate) fn state(&self) -> Result<State, StoreError> {
        self.with(|database| state(&database.begin_read()?))
    }

    /// Whether a stream may have expired by this time.
    pub(crate) fn has_due(&self, now_ms: u64) -> Result<bool, StoreError> {
        self.with(|database| {
            let deadlines = DEADLINES.read(&database.begin_read()?)?;
            let first = deadlines.starting_at(&(0, 0))?.next().transpose()?;
            Ok(first.is_some_and(|((at, _), ())| at <= now_ms))
        })
    }

    /// Why `action` with data would be refused at this time. It says nothing where an append that
    /// is still in flight, or an expiry, could change the answer.
    pub(crate) fn foresee(
        &self,
        path: &str,
        action: &Action,
        now_ms: u64,
    ) -> Result<Option<Rejection>, StoreError> {
        self.with(|database| {
            let transaction = database.begin_read()?;
            let view = View::open(&transaction)?;
            Ok(match (action, view.at_path(path)?) {
                (_, Some(stream)) if stream.is_expired(now_ms) => None,
                (Action::Create(_), Some(stream)) if stream.is_deleted => Some(Rejection::HasForks),
                (Action::Create(create), Some(stream)) => {
                    (!stream.matches(create)).then_some(Rejection::OtherConfig)
                }
                (Action::Create(create), None) => {
                    let Some(fork) = &create.fork else { return Ok(None) };
                    match view.at_path(&fork.source)? {
                        None => Some(Rejection::Missing),
                        Some(source) if source.is_expired(now_ms) => None,
                        Some(source) => source.admits_fork(create).err(),
                    }
                }
                (_, None) => Some(Rejection::Missing),
                (_, Some(stream)) if stream.is_deleted => Some(Rejection::Deleted),
                (Action::Append(append), Some(stream)) => {
                    let key = append.producer.as_ref().map(|it| (stream.id, it.id.clone()));
                    let known = key.map(|key| PRODUCERS.read(&transaction)?.get(&key));
                    let known = known.transpose()?.flatten();
                    let known = known.map(|(epoch, sequence)| Progress { epoch, sequence });
                    let refusal = stream.admits(append, true, known).err();
                    refusal
                        .filter(|it| !matches!(it, Rejection::Gap { .. } | Rejection::EpochStart))
                }
                _ => None,
            })
        })
    }

    pub(crate) fn apply(&self, entries: &[Entry]) -> Result<Applied, StoreError> {
        self.with(|database| {
            let mut transaction = database.begin_write()?;
            transaction.set_durability(Durability::None)?;
            let applied = self.apply_in(&transaction, entries)?;
            transaction.commit()?;
            Ok(applied)
        })
    }

    fn apply_in(
        &self,
        transaction: &WriteTransaction,
        entries: &[Entry],
    ) -> Result<Applied, StoreError> {
        let mut machine = Machine::open(transaction)?;
        let mut outcomes = Vec::new();
        for entry in entries {
            if let Some((command, data)) = Command::decode(&entry.payload) {
                outcomes
                    .push((command.request, machine.apply(entry.offset.get(), &command, data)?));
            }
        }
        let has_garbage = match machine.collect_garbage() {
            // No outcome depends on garbage, so its damage need not stop the gateway.
            Err(error @ StoreError::Damaged(_)) => {
                self.note(&error);
                false
            }
            has_garbage => has_garbage?,
        };
        let mut table = STATE.write(transaction)?;
        let mut state = table.get(&())?.ok_or(Damage::Index)?;
        let last = entries.last().map(|last| (last.offset.get(), last.end.get(), last.term.get()));
        state.last = last.or(state.last);
        state.grow(machine.growth());
        table.insert(&(), &state)?;
        Ok(Applied { outcomes, has_garbage, changed: machine.changed })
    }

    pub(crate) fn checkpoint(&self) -> Result<(), StoreError> {
        self.with(|database| {
            let mut transaction = database.begin_write()?;
            // Otherwise a start after a crash reads the whole file.
            transaction.set_quick_repair(true);
            Ok(transaction.commit()?)
        })
    }

    /// Puts the `data` of the entry at `offset` back, if its row is still there and damaged.
    pub(crate) fn mend(&self, offset: u64, data: Option<&[u8]>) -> Result<(), StoreError> {
        self.with(|database| {
            let mut transaction = database.begin_write()?;
            transaction.set_quick_repair(true);
            let mut table = DATA.write(&transaction)?;
            if let Err(error) = table.get(&offset) {
                table.insert(&offset, &data.ok_or(error)?.to_vec())?;
                table.get(&offset)?;
            }
            drop(table);
            Ok(transaction.commit()?)
        })?;
        self.damage.lock().remove(&Damage::Data(offset));
        Ok(())
    }

    pub(crate) fn empty_draft(&self) -> Result<Draft, StoreError> {
        Draft::beside(&self.file, |_| Ok(State::default()))
    }

    /// A copy without the free space. It gives up once it is no longer wanted.
    pub(crate) fn copied_draft(&self, is_wanted: &dyn Fn() -> bool) -> Result<Draft, StoreError> {
        self.with(|database| {
            let from = database.begin_read()?;
            let space = rustix::fs::statvfs(&self.file).map_err(io::Error::from)?;
            state(&from)?.check_room_for_copy(space.f_bavail.saturating_mul(space.f_frsize))?;
            Draft::beside(&self.file, |to| {
                let mut copied = State { last: state(&from)?.last, ..State::default() };
                for table in TABLES {
                    let mut new = Schema::<Vec<u8>, Vec<u8>>::new(table.name).write(to)?;
                    let old = table.read(&from)?;
                    for row in old.starting_at(&Vec::new())? {
                        if !is_wanted() {
                            return Err(io::Error::from(io::ErrorKind::Interrupted).into());
                        }
                        let (key, value) = row?;
                        new.insert(&key, &value)?;
                    }
                    copied.grow(new.growth());
                }
                Ok(copied)
            })
        })
    }

    /// Continues with `draft`, whose last checkpoint must have the same entries as this store.
    pub(crate) fn adopt(&self, draft: &Draft) -> Result<(), StoreError> {
        let new = draft.replace(&self.file)?;
        let old = std::mem::replace(&mut *self.database.lock(), new);
        self.damage.lock().clear();
        // Closing it reads some of its pages.
        let _ = catch_unwind(AssertUnwindSafe(|| drop(old)));
        self.sync_folder()
    }
}

fn state(transaction: &ReadTransaction) -> Result<State, StoreError> {
    Ok(STATE.read(transaction)?.get(&())?.ok_or(Damage::Index)?)
}

/// Opens `file` after all its pages were compared with the database's own checksums.
pub(crate) fn open_verified(file: &Path) -> Result<ReadOnlyDatabase, StoreError> {
    let mut builder = Database::builder();
    Ok(builder
        .set_cache_size(CACHE_BYTES)
        .set_check_integrity_on_open(true)
        .open_read_only(file)?)
}

#[cfg(test)]
mod tests {
    use loglog_client::{Sequence, WriterId};
    use proptest::prelude::*;

    use super::*;
    use crate::command::{Append, Create, Fork, Producer};

    fn run(store: &Store, path: usize, pieces: usize, action: Action, data: &[u8]) -> Outcome {
        let offset = store.state().unwrap().end();
        let command =
            Command { request: (0, 0), now_ms: 0, path: path.to_string(), pieces, action };
        let entry = Entry {
            offset,
            end: Offset::new(offset.get() + 1),
            term: TermTag::new(1),
            writer: WriterId::new(1),
            sequence: Sequence::new(1),
            time: None,
            payload: command.encode(data),
        };
        store.apply(&[entry]).unwrap().outcomes.remove(0).1
    }

    fn compare_with_model(steps: Vec<(u8, usize, usize, u8)>) {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let mut model: [Option<Vec<u8>>; 5] = Default::default();
        for (step, (kind, path, source, position)) in (0u8..).zip(steps) {
            let found = store.read(|view| view.at_path(&source.to_string())).unwrap();
            let offset = found.map(|it| (it.family, position.into()));
            let fork = Fork { source: source.to_string(), position: offset, further: 0 };
            let fork = (kind > 0).then_some(fork);
            let action = match kind {
                0..4 => Action::Create(Create {
                    content_type: String::new(),
                    lifetime: None,
                    is_closed: false,
                    fork,
                }),
                4..7 => Action::Append(Append::default()),
                _ => Action::Delete,
            };
            let data = [step, 200, 201];
            run(&store, path, 0, Action::Piece, &data[..2]);
            model[path] = match run(&store, path, 1, action, &data[2..]) {
                Outcome::Created(_) if kind == 0 => Some(data.to_vec()),
                Outcome::Created(_) => {
                    Some([&model[source].as_ref().unwrap()[..position.into()], &data].concat())
                }
                Outcome::Appended(..) => Some([&model[path].as_ref().unwrap()[..], &data].concat()),
                Outcome::Done => None,
                _ => model[path].take(),
            };
            if step % 16 == 15 {
                store.adopt(&store.copied_draft(&|| true).unwrap()).unwrap();
            }
            let view = View::open(&store.database().begin_read().unwrap()).unwrap();
            for (path, expected) in model.iter().enumerate() {
                let stream = view.at_path(&path.to_string()).unwrap().filter(|it| !it.is_deleted);
                let read = stream.map(|it| view.page(&it, it.tail / 3..it.tail).unwrap());
                assert_eq!(read.as_deref(), expected.as_ref().map(|it| &it[it.len() / 3..]));
            }
        }
        (0..5).for_each(|path| drop(run(&store, path, 0, Action::Delete, &[])));
        let count = |view: &View| {
            Ok([view.paths.count(), view.streams.count(), view.chunks.count(), view.data.count()])
        };
        assert_eq!(store.read(count).unwrap().map(Result::unwrap), [0; 4]);
        assert_eq!(store.state().unwrap().bytes, 0);
    }

    fn create(store: &Store, path: usize, data: &[u8]) {
        let create =
            Create { content_type: String::new(), lifetime: None, is_closed: false, fork: None };
        run(store, path, 0, Action::Create(create), data);
    }

    /// Flips a bit in each byte of the rows, in turn: in keys, values and CRCs.
    #[test]
    fn a_flipped_bit_in_a_row_changes_no_answer_in_silence() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let append = |epoch| {
            let progress = Progress { epoch, sequence: 0 };
            let producer = Some(Producer { id: "producer".to_owned(), progress });
            Action::Append(Append { producer, ..Append::default() })
        };
        for path in 100..103 {
            create(&store, path, b"one");
            run(&store, path, 0, append(1), b"two");
        }
        let answers = |store: &Store| -> Result<Vec<_>, StoreError> {
            let of = |path: usize| {
                let read = store.read(|view| {
                    let stream = view.at_path(&path.to_string())?;
                    stream.map(|it| Ok((it.encode(), view.page(&it, 0..it.tail)?))).transpose()
                });
                Ok((read?, store.foresee(&path.to_string(), &append(0), 0)?))
            };
            (99..104).map(of).collect()
        };
        let expected = answers(&store).unwrap();
        let transaction = store.database().begin_read().unwrap();
        let rows = TABLES.map(|table| {
            let table =
                redb::TableDefinition::<&[u8], loglog_gateway::rows::Checked>::new(table.name);
            let table = transaction.open_table(table).unwrap();
            let rows = redb::ReadableTable::iter(&table).unwrap().map(Result::unwrap);
            let (keys, values): (Vec<_>, Vec<_>) =
                rows.map(|(key, value)| (key.value().to_vec(), value.value().to_vec())).unzip();
            // So they lie in a page.
            [keys.concat(), values.concat()].concat()
        });
        drop((transaction, store));
        let file = dir.path().join(FILE);
        let (sound, mut flips) = (fs::read(&file).unwrap(), 0);
        for rows in rows.iter().filter(|rows| !rows.is_empty()) {
            let starts = (0..sound.len()).step_by(4096).flat_map(|page| page..page + 256);
            let starts: Vec<_> = starts.filter(|at| sound[*at..].starts_with(rows)).collect();
            assert!(!starts.is_empty());
            for byte in 0..rows.len() {
                let mut damaged = sound.clone();
                starts.iter().for_each(|start| damaged[start + byte] ^= 1 << (byte % 8));
                let backend = redb::backends::InMemoryBackend::new();
                redb::StorageBackend::set_len(&backend, damaged.len() as u64).unwrap();
                redb::StorageBackend::write(&backend, 0, &damaged).unwrap();
                let database = Database::builder().create_with_backend(backend).unwrap();
                let database = Mutex::new(Arc::new(database));
                let store = Store { file: file.clone(), database, damage: Mutex::default() };
                match answers(&store) {
                    Ok(found) => assert_eq!(found, expected),
                    Err(_) => flips += store.damage().len(),
                }
            }
        }
        assert!(flips > 300, "{flips}");
    }

    #[test]
    fn a_store_of_a_later_version_is_refused_and_a_draft_is_removed() {
        let dir = tempfile::tempdir().unwrap();
        let left = dir.path().join(format!("{DRAFT_PREFIX}0"));
        fs::write(&left, "").unwrap();
        let store = Store::open(dir.path()).unwrap();
        assert!(!left.exists());
        let transaction = store.database().begin_write().unwrap();
        VERSION_ROW.write(&transaction).unwrap().insert(&(), &3).unwrap();
        transaction.commit().unwrap();
        assert!(matches!(Store::open(dir.path()), Err(StoreError::InUse)));
        drop(store);
        assert!(matches!(Store::open(dir.path()), Err(StoreError::Later(3))));
    }

    /// The CRC is that of `paths`, the key and the id.
    #[test]
    fn golden_bytes() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        create(&store, 7, b"x");
        let transaction = store.database().begin_read().unwrap();
        let table = redb::TableDefinition::<&[u8], loglog_gateway::rows::Checked>::new("paths");
        let row = transaction.open_table(table).unwrap().get_owned(&b"7"[..]).unwrap().unwrap();
        let crc = loglog_proto::crc32c(b"paths7\0\0\0\0\0\0\0\0");
        assert_eq!(row.value(), [&[0; 8][..], &crc.to_le_bytes()].concat());
        assert_eq!(state(&transaction).unwrap().encode()[..5], *b"\x93\x93\x00\x01\x01");
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(30))]
        #[test]
        fn forks_read_like_copies_and_nothing_stays_of_deleted_streams(
            steps in proptest::collection::vec((0..8u8, 0..5usize, 0..5usize, 0..12u8), 1..80),
        ) {
            compare_with_model(steps);
        }
    }

    #[test]
    fn no_copy_is_begun_that_might_fill_the_disk() {
        let state = State { bytes: 100 << 20, ..State::default() };
        assert!(state.check_room_for_copy(756 << 20).is_ok());
        let error = state.check_room_for_copy(755 << 20).unwrap_err();
        assert_eq!(error.to_string(), "a copy needs 756 MiB of free disk space");
    }
}
