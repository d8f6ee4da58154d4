//! The state machine: carries out the commands of the log in a transaction of the store.
//!
//! Keeps:  outcomes depend on the log alone. No entry makes it fail, whoever has written it.

use redb::{Error, ReadableTable as _, Table, TableDefinition, WriteTransaction};

use crate::command::{Action, Append, Command, Create, Progress};
use crate::pages::{CHUNKS, ChunkKey, ChunkValue, DATA, PATHS, Pages, STREAMS};
use crate::rules::{Outcome, Rejection, Stream};

/// A request's id, and the offset of one of its pieces.
type PieceKey = (u64, u64, u64);

/// Epoch and sequence, by stream and producer.
const PRODUCERS: TableDefinition<(u64, &str), (u64, u64)> = TableDefinition::new("producers");
/// The lengths of the pieces of unfinished requests.
const PIECES: TableDefinition<PieceKey, u64> = TableDefinition::new("pieces");
/// When to look at a stream that may have expired, and its id.
pub(crate) const DEADLINES: TableDefinition<(u64, u64), ()> = TableDefinition::new("deadlines");
/// Removed streams that still have rows.
const GARBAGE: TableDefinition<u64, ()> = TableDefinition::new("garbage");

/// The pieces of a request are dropped after this time, since its gateway may have died.
const PIECES_KEPT_MS: u64 = 24 * 3_600_000;
/// Rows that one step of cleaning up takes, so that appends wait little for it.
const STEP_ROWS: usize = 256;
/// Each read of a fork may look at all its ancestors.
const FORK_DEPTH_MAX: u32 = 256;

type WritablePages<'a> = Pages<
    Table<'a, &'static str, u64>,
    Table<'a, u64, &'static [u8]>,
    Table<'a, ChunkKey, ChunkValue>,
>;

pub(crate) struct Machine<'a> {
    pages: WritablePages<'a>,
    producers: Table<'a, (u64, &'static str), (u64, u64)>,
    pieces: Table<'a, PieceKey, u64>,
    deadlines: Table<'a, (u64, u64), ()>,
    garbage: Table<'a, u64, ()>,
    /// The streams whose readers must look again.
    pub(crate) changed: Vec<u64>,
}

/// Data of a request that lies in [`DATA`].
struct Piece {
    offset: u64,
    length: u64,
}

#[derive(Debug, thiserror::Error)]
enum NotDone {
    #[error(transparent)]
    Refused(#[from] Rejection),
    #[error(transparent)]
    Store(#[from] Error),
}

impl From<redb::StorageError> for NotDone {
    fn from(error: redb::StorageError) -> Self {
        Self::Store(error.into())
    }
}

impl<'a> Machine<'a> {
    pub(crate) fn open(transaction: &'a WriteTransaction) -> Result<Self, Error> {
        Ok(Self {
            pages: Pages {
                paths: transaction.open_table(PATHS)?,
                streams: transaction.open_table(STREAMS)?,
                data: transaction.open_table(DATA)?,
                chunks: transaction.open_table(CHUNKS)?,
            },
            producers: transaction.open_table(PRODUCERS)?,
            pieces: transaction.open_table(PIECES)?,
            deadlines: transaction.open_table(DEADLINES)?,
            garbage: transaction.open_table(GARBAGE)?,
            changed: Vec::new(),
        })
    }

    /// Carries out the command of the entry at `offset`.
    pub(crate) fn apply(
        &mut self,
        offset: u64,
        command: &Command,
        data: &[u8],
    ) -> Result<Outcome, Error> {
        let (began, number) = command.request;
        let own = (!data.is_empty()).then_some(Piece { offset, length: data.len() as u64 });
        if let Some(own) = &own {
            self.pages.data.insert(offset, data)?;
            if matches!(command.action, Action::Piece) {
                self.pieces.insert((began, number, offset), own.length)?;
                self.drop_pieces(command.now_ms.saturating_sub(PIECES_KEPT_MS))?;
                return Ok(Outcome::Done);
            }
        }
        let mut body = Vec::new();
        if command.pieces > 0 {
            for row in
                self.pieces.extract_if((began, number, 0)..(began, number, offset), |_, _| true)?
            {
                let (key, length) = row?;
                body.push(Piece { offset: key.value().2, length: length.value() });
            }
        }
        let is_whole = body.len() == command.pieces;
        body.extend(own);
        let outcome = match is_whole.then(|| self.decide(offset, command, &mut body)) {
            Some(Ok(outcome)) => outcome,
            Some(Err(NotDone::Refused(refusal))) => Outcome::Refused(refusal),
            Some(Err(NotDone::Store(error))) => return Err(error),
            None => Outcome::Refused(Rejection::PiecesLost),
        };
        for unused in body {
            // They become garbage, like a stream that this entry has made and deleted.
            self.pages.chunks.insert((offset, unused.offset), (unused.offset, false))?;
            self.garbage.insert(offset, ())?;
        }
        Ok(outcome)
    }

    /// Takes `body` if it becomes part of a stream.
    fn decide(
        &mut self,
        offset: u64,
        command: &Command,
        body: &mut Vec<Piece>,
    ) -> Result<Outcome, NotDone> {
        let now_ms = command.now_ms;
        Ok(match (&command.action, self.find(&command.path, now_ms)?) {
            (Action::Tick | Action::Piece, _) => {
                self.expire(now_ms)?;
                Outcome::Done
            }
            (Action::Create(create), None) => {
                Outcome::Created(self.create(offset, command, create, body)?)
            }
            (Action::Create(_), Some(stream)) if stream.is_deleted => {
                Outcome::Refused(Rejection::HasForks)
            }
            (Action::Create(create), Some(stream)) if stream.matches(create) => {
                Outcome::Exists(stream)
            }
            (Action::Create(_), Some(_)) => Outcome::Refused(Rejection::OtherConfig),
            (_, None) => Outcome::Refused(Rejection::Missing),
            (_, Some(stream)) if stream.is_deleted => Outcome::Refused(Rejection::Deleted),
            (Action::Append(append), Some(stream)) => self.append(stream, append, now_ms, body)?,
            (Action::Delete, Some(stream)) => {
                self.delete(stream)?;
                Outcome::Done
            }
            (Action::Touch, Some(mut stream)) => {
                stream.touch(now_ms);
                self.save(&stream)?;
                Outcome::Done
            }
        })
    }

    /// The stream at `path`, after it was deleted if it has expired.
    fn find(&mut self, path: &str, now_ms: u64) -> Result<Option<Stream>, Error> {
        match self.pages.at_path(path)? {
            Some(stream) if stream.is_expired(now_ms) => {
                self.delete(stream)?;
                self.pages.at_path(path)
            }
            found => Ok(found),
        }
    }

    fn create(
        &mut self,
        id: u64,
        command: &Command,
        create: &Create,
        body: &mut Vec<Piece>,
    ) -> Result<Stream, NotDone> {
        let mut stream = Stream {
            id,
            family: id,
            path: command.path.clone(),
            config: create.clone(),
            parent: None,
            base: 0,
            depth: 0,
            tail: 0,
            forks: 0,
            is_deleted: false,
            expires_ms: None,
            last_order: None,
        };
        if let Some(fork) = &mut stream.config.fork {
            let mut source = self.find(&fork.source, command.now_ms)?.ok_or(Rejection::Missing)?;
            if source.is_deleted {
                return Err(Rejection::HasForks.into());
            }
            if source.depth >= FORK_DEPTH_MAX {
                return Err(Rejection::TooDeep.into());
            }
            source.check_type(&create.content_type)?;
            let offset = *fork.position.get_or_insert((source.family, source.tail));
            let position = source.position(offset).ok_or(Rejection::Position)?;
            stream.base =
                self.pages.advance(&source, position, fork.further)?.ok_or(Rejection::Position)?;
            stream.tail = stream.base;
            stream.parent = Some(source.id);
            stream.family = source.family;
            stream.depth = source.depth + 1;
            stream.config.lifetime = create.lifetime.or(source.config.lifetime);
            source.forks += 1;
            self.save(&source)?;
        }
        self.extend(&mut stream, command.now_ms, body)?;
        self.pages.paths.insert(&*stream.path, id)?;
        if let Some(at) = stream.expires_ms {
            self.deadlines.insert((at, id), ())?;
        }
        Ok(stream)
    }

    fn append(
        &mut self,
        mut stream: Stream,
        append: &Append,
        now_ms: u64,
        body: &mut Vec<Piece>,
    ) -> Result<Outcome, NotDone> {
        let key = append.producer.as_ref().map(|producer| (stream.id, &*producer.id));
        let known =
            key.map(|key| self.producers.get(key)).transpose()?.flatten().map(|it| it.value());
        let known = known.map(|(epoch, sequence)| Progress { epoch, sequence });
        if !stream.admits(append, !body.is_empty(), known)? {
            return Ok(Outcome::Repeated(stream, known));
        }
        let progress = append.producer.as_ref().map(|producer| producer.progress);
        if let Some((key, progress)) = key.zip(progress) {
            self.producers.insert(key, (progress.epoch, progress.sequence))?;
        }
        stream.last_order = append.order.clone().or(stream.last_order);
        stream.config.is_closed = append.closes;
        self.extend(&mut stream, now_ms, body)?;
        Ok(Outcome::Appended(stream, progress))
    }

    fn extend(
        &mut self,
        stream: &mut Stream,
        now_ms: u64,
        body: &mut Vec<Piece>,
    ) -> Result<(), Error> {
        let last = body.last().map(|piece| piece.offset);
        for Piece { offset, length } in body.drain(..) {
            stream.tail += length;
            self.pages.chunks.insert((stream.id, stream.tail), (offset, Some(offset) == last))?;
        }
        stream.renew(now_ms);
        self.changed.push(stream.id);
        self.save(stream)
    }

    fn save(&mut self, stream: &Stream) -> Result<(), Error> {
        let row = rmp_serde::to_vec(stream).expect("a vector takes every stream");
        self.pages.streams.insert(stream.id, &*row)?;
        Ok(())
    }

    /// A stream with forks stays until the last of them is gone.
    fn delete(&mut self, mut stream: Stream) -> Result<(), Error> {
        stream.is_deleted = true;
        self.changed.push(stream.id);
        while stream.is_deleted && stream.forks == 0 {
            self.pages.paths.remove(&*stream.path)?;
            self.pages.streams.remove(stream.id)?;
            self.garbage.insert(stream.id, ())?;
            let parent = stream.parent.map_or(Ok(None), |id| self.pages.stream(id))?;
            let Some(parent) = parent else { return Ok(()) };
            stream = Stream { forks: parent.forks - 1, ..parent };
        }
        self.save(&stream)
    }

    /// Deletes some of the expired streams that nobody has asked for.
    fn expire(&mut self, now_ms: u64) -> Result<(), Error> {
        let due = self.deadlines.extract_if(..=(now_ms, u64::MAX), |_, ()| true)?.take(STEP_ROWS);
        let due: Vec<u64> =
            due.map(|row| row.map(|(key, _)| key.value().1)).collect::<Result<_, _>>()?;
        for id in due {
            match self.pages.stream(id)? {
                Some(stream) if stream.is_expired(now_ms) => self.delete(stream)?,
                Some(Stream { expires_ms: Some(at), is_deleted: false, .. }) => {
                    self.deadlines.insert((at, id), ())?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Drops some pieces of requests that began before this time.
    fn drop_pieces(&mut self, before_ms: u64) -> Result<(), Error> {
        for row in self.pieces.extract_if(..(before_ms, 0, 0), |_, _| true)?.take(STEP_ROWS) {
            self.pages.data.remove(row?.0.value().2)?;
        }
        Ok(())
    }

    /// Frees some rows of removed streams, and returns whether more may be left. No outcome depends
    /// on these rows, so each gateway does this at its own pace.
    pub(crate) fn collect_garbage(&mut self) -> Result<bool, Error> {
        let mut left = STEP_ROWS;
        while left > 0 {
            let Some(id) = self.garbage.first()?.map(|(id, _)| id.value()) else { break };
            for row in self.pages.chunks.extract_if((id, 0)..(id + 1, 0), |_, _| true)?.take(left) {
                self.pages.data.remove(row?.1.value().0)?;
                left -= 1;
            }
            for row in self.producers.extract_if((id, "")..(id + 1, ""), |_, _| true)?.take(left) {
                row?;
                left -= 1;
            }
            if left > 0 {
                self.garbage.remove(id)?;
                left -= 1;
            }
        }
        Ok(left == 0)
    }
}
