//! A gateway's copy of all streams, in an embedded database.
//!
//! The log makes commands durable, so transactions are not synced. A checkpoint is, and a gateway
//! that was killed continues from its last one.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use loglog_client::{Entry, Offset, TermTag};
use redb::{
    Database, Durability, Error, ReadOnlyTable, ReadableDatabase as _, ReadableTable as _,
    TableDefinition,
};

use crate::apply::{DEADLINES, Machine};
use crate::command::{Command, RequestKey};
use crate::pages::{CHUNKS, ChunkKey, ChunkValue, DATA, PATHS, Pages, STREAMS};
use crate::rules::Outcome;

/// The fields of [`LastEntry`].
const LAST_ENTRY: TableDefinition<(), (u64, u64, u32)> = TableDefinition::new("last entry");

/// The database's own cache. The system's page cache lies below it.
const CACHE_BYTES: usize = 64 << 20;

pub(crate) type View = Pages<
    ReadOnlyTable<&'static str, u64>,
    ReadOnlyTable<u64, &'static [u8]>,
    ReadOnlyTable<ChunkKey, ChunkValue>,
>;

#[derive(Debug)]
pub(crate) struct Store(Database);

/// The newest entry that the store has applied.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LastEntry {
    pub(crate) offset: Offset,
    pub(crate) end: Offset,
    pub(crate) term: TermTag,
}

/// What one transaction has done.
pub(crate) struct Applied {
    pub(crate) outcomes: Vec<(RequestKey, Outcome)>,
    pub(crate) changed: Vec<u64>,
    pub(crate) has_garbage: bool,
}

impl Store {
    pub(crate) fn open(dir: &Path) -> Result<Self, Error> {
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        let store = Self(
            Database::builder().set_cache_size(CACHE_BYTES).create(dir.join("streams-1.redb"))?,
        );
        // This makes the tables.
        store.apply(&[])?;
        store.checkpoint()?;
        Ok(store)
    }

    pub(crate) fn view(&self) -> Result<View, Error> {
        let transaction = self.0.begin_read()?;
        Ok(Pages {
            paths: transaction.open_table(PATHS)?,
            streams: transaction.open_table(STREAMS)?,
            data: transaction.open_table(DATA)?,
            chunks: transaction.open_table(CHUNKS)?,
        })
    }

    pub(crate) fn last_entry(&self) -> Result<Option<LastEntry>, Error> {
        let table = self.0.begin_read()?.open_table(LAST_ENTRY)?;
        Ok(table.get(())?.map(|row| row.value()).map(|(offset, end, term)| LastEntry {
            offset: Offset::new(offset),
            end: Offset::new(end),
            term: TermTag::new(term),
        }))
    }

    /// Whether a stream may have expired by this time.
    pub(crate) fn has_due(&self, now_ms: u64) -> Result<bool, Error> {
        let table = self.0.begin_read()?.open_table(DEADLINES)?;
        Ok(table.first()?.is_some_and(|(key, _)| key.value().0 <= now_ms))
    }

    pub(crate) fn apply(&self, entries: &[Entry]) -> Result<Applied, Error> {
        let mut transaction = self.0.begin_write()?;
        transaction.set_durability(Durability::None)?;
        let applied = {
            let mut machine = Machine::open(&transaction)?;
            let mut outcomes = Vec::new();
            for entry in entries {
                if let Some((command, data)) = Command::decode(&entry.payload) {
                    outcomes.push((
                        command.request,
                        machine.apply(entry.offset.get(), &command, data)?,
                    ));
                }
            }
            let mut table = transaction.open_table(LAST_ENTRY)?;
            if let Some(last) = entries.last() {
                table.insert((), (last.offset.get(), last.end.get(), last.term.get()))?;
            }
            Applied { outcomes, has_garbage: machine.collect_garbage()?, changed: machine.changed }
        };
        transaction.commit()?;
        Ok(applied)
    }

    pub(crate) fn checkpoint(&self) -> Result<(), Error> {
        let mut transaction = self.0.begin_write()?;
        // Otherwise a start after a crash reads the whole file.
        transaction.set_quick_repair(true);
        Ok(transaction.commit()?)
    }
}

#[cfg(test)]
mod tests {
    use loglog_client::{Sequence, WriterId};
    use proptest::prelude::*;
    use redb::ReadableTableMetadata as _;

    use super::*;
    use crate::command::{Action, Append, Create, Fork};

    fn run(store: &Store, path: usize, pieces: usize, action: Action, data: &[u8]) -> Outcome {
        let offset = store.last_entry().unwrap().map_or(Offset::ZERO, |last| last.end);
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
            let found = store.view().unwrap().at_path(&source.to_string()).unwrap();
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
            let view = store.view().unwrap();
            for (path, expected) in model.iter().enumerate() {
                let stream = view.at_path(&path.to_string()).unwrap().filter(|it| !it.is_deleted);
                let read = stream.map(|it| view.page(&it, it.tail / 3..it.tail).unwrap());
                assert_eq!(read.as_deref(), expected.as_ref().map(|it| &it[it.len() / 3..]));
            }
        }
        (0..5).for_each(|path| drop(run(&store, path, 0, Action::Delete, &[])));
        let view = store.view().unwrap();
        let rows = [view.paths.len(), view.streams.len(), view.chunks.len(), view.data.len()];
        assert_eq!(rows.map(Result::unwrap), [0; 4]);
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
}
