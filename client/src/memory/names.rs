//! The cursors and named writers of a log in memory (S41).
//!
//! Each change is a control entry, as in a real node. So it moves the log's end, and it is neither
//! answered nor listed before it is committed.

use std::collections::{BTreeMap, VecDeque};

use bytes::{BufMut as _, Bytes};
use loglog_proto::archives::ArchiveLimit;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::holds::{HeldCursor, HoldRequest, Holds};
use loglog_proto::limits::{NAME_BYTES_MAX, NAMES_MAX};
use loglog_proto::manage::{Managed, Name, NameChange};
use loglog_proto::request::OpenCursor;
use loglog_proto::response::ResponseBody;
use loglog_proto::versions::LEVELS;
use loglog_proto::{Offset, Sequence, WriterId};

use super::model::ModelNode;

/// How a control entry begins that changes some names: docs/reference/format.md#control-entries.
const SOME_NAMES: [u8; 2] = [4, 0];

/// The live bytes, the reserve and the moved bytes of a hold.
type HeldBytes = [u64; 3];

#[derive(Clone, Copy, Debug)]
enum Named {
    Writer(WriterId),
    Cursor(Offset),
    Held { cursor: Offset, hold: Offset, bytes: HeldBytes },
}

/// The request that waits for a change, which decides the form of the answer.
#[derive(Clone, Copy, Debug)]
enum Asked {
    Change,
    Open,
    Holds,
}

/// A change whose entry is not committed yet.
#[derive(Debug)]
struct Uncommitted<T> {
    end: Offset,
    name: String,
    /// `None` releases the name.
    named: Option<Named>,
    receiver: Option<T>,
    asked: Asked,
}

/// `T` identifies the receiver of an answer.
#[derive(Debug)]
pub(super) struct Names<T> {
    committed: BTreeMap<String, Named>,
    /// The names after all changes. New changes are checked against these.
    latest: BTreeMap<String, Named>,
    uncommitted: VecDeque<Uncommitted<T>>,
}

impl<T> Names<T> {
    pub(super) const fn new() -> Self {
        Self { committed: BTreeMap::new(), latest: BTreeMap::new(), uncommitted: VecDeque::new() }
    }

    pub(super) fn list(&self, log: &ModelNode<T>) -> Managed {
        let names = self.committed.iter().map(|(name, named)| describe(log, name, *named));
        Managed { names: names.collect(), start: log.start().get(), ..Managed::default() }
    }

    pub(super) fn dry_run(
        &self,
        log: &ModelNode<T>,
        change: &NameChange,
    ) -> Result<Managed, Refusal> {
        self.plan(log, change).map(|_| saved(log, change.name(), None))
    }

    /// Appends the entry for a change. [`Names::commit`] returns its answer.
    pub(super) fn change(
        &mut self,
        log: &mut ModelNode<T>,
        change: &NameChange,
        receiver: T,
    ) -> Result<(), Refusal> {
        let (name, named) = (change.name().to_owned(), self.plan(log, change)?);
        let (end, receiver) = (self.append(log, &name, named), Some(receiver));
        self.uncommitted.push_back(Uncommitted {
            end,
            name,
            named,
            receiver,
            asked: Asked::Change,
        });
        Ok(())
    }

    /// Appends an entry only if the name is new. [`Names::commit`] returns the answer, after those
    /// of the changes before it (S46).
    pub(super) fn open(
        &mut self,
        log: &mut ModelNode<T>,
        OpenCursor { name, start, .. }: OpenCursor,
        receiver: T,
    ) -> Result<(), Refusal> {
        let (end, named) =
            if let Some(saved @ (Named::Cursor(_) | Named::Held { .. })) = self.latest.get(&name) {
                (self.uncommitted.back().map_or(Offset::ZERO, |last| last.end), Some(*saved))
            } else {
                let offset = start.unwrap_or(log.start());
                let named = self.plan(log, &NameChange::Cursor { name: name.clone(), offset })?;
                (self.append(log, &name, named), named)
            };
        let receiver = Some(receiver);
        self.uncommitted.push_back(Uncommitted { end, name, named, receiver, asked: Asked::Open });
        Ok(())
    }

    /// Appends the entry for a change of a hold (S47). [`Names::commit`] returns the answer.
    pub(super) fn hold(
        &mut self,
        log: &mut ModelNode<T>,
        request: &HoldRequest,
        receiver: T,
    ) -> Result<(), Refusal> {
        let name = request.name().unwrap_or_default().to_owned();
        let known = self.latest.get(&name).copied();
        let (end, named) = match (request, known) {
            (HoldRequest::Release(_), Some(Named::Held { .. })) => {
                (self.append(log, &name, None), None)
            }
            (HoldRequest::List | HoldRequest::Release(_), _) => {
                (self.uncommitted.back().map_or(Offset::ZERO, |last| last.end), known)
            }
            (HoldRequest::Set(wanted), _) => {
                let HeldCursor { mut cursor, mut hold, .. } = *wanted;
                let bytes = [wanted.live_bytes, wanted.reserve_bytes, wanted.moved_bytes];
                self.plan(
                    log,
                    &NameChange::Cursor { name: name.clone(), offset: hold.max(cursor) },
                )?;
                if let Some(Named::Held { cursor: saved, hold: held, .. }) = known {
                    (cursor, hold) = (cursor.max(saved), hold.max(held));
                } else if hold < log.start() {
                    return Err(Refusal::trimmed(hold, log.start()));
                }
                let named = Some(Named::Held { cursor, hold, bytes });
                (self.append(log, &name, named), named)
            }
        };
        let receiver = Some(receiver);
        self.uncommitted.push_back(Uncommitted { end, name, named, receiver, asked: Asked::Holds });
        Ok(())
    }

    /// How far a trim may go.
    pub(super) fn within_holds(&self, before: Offset) -> Offset {
        let holds = held_cursors(&self.committed).into_iter().chain(held_cursors(&self.latest));
        let limits = [&self.committed, &self.latest].map(|it| archive_limit(it, Offset::ZERO));
        let limits = limits.into_iter().flatten().map(|it| it.offset);
        holds.map(|it| it.hold).chain(limits).fold(before, Offset::min)
    }

    /// Returns the end of the change's entry.
    fn append(&mut self, log: &mut ModelNode<T>, name: &str, named: Option<Named>) -> Offset {
        set(&mut self.latest, name, named);
        log.append_control(encode(log, name, named))
    }

    /// Applies the changes that `log` has committed, and returns their answers.
    pub(super) fn commit(&mut self, log: &mut ModelNode<T>) -> Vec<(T, ResponseBody)> {
        let count = self.uncommitted.partition_point(|change| change.end <= log.committed());
        let mut answers = Vec::new();
        for Uncommitted { name, named, receiver, asked, .. } in self.uncommitted.drain(..count) {
            if let Some(Named::Writer(id)) = set(&mut self.committed, &name, named) {
                log.release_writer(id);
            }
            if let Some(Named::Writer(id)) = named {
                log.keep_writer(id);
            }
            let answer = match (asked, named) {
                (Asked::Open, Some(Named::Cursor(cursor) | Named::Held { cursor, .. })) => {
                    ResponseBody::Cursor(cursor)
                }
                (Asked::Holds, _) => {
                    let mut told = Holds::default();
                    (told.holds, told.level) = (held_cursors(&self.committed), LEVELS.newest);
                    (told.start, told.end) = (log.start(), log.committed());
                    (told.free_bytes, told.least_free_bytes) = (u64::MAX, u64::MAX);
                    told.guards_archives = true;
                    told.archive_limit = archive_limit(&self.committed, log.start());
                    ResponseBody::Holds(Box::new(told))
                }
                _ => ResponseBody::Managed(Box::new(saved(log, &name, named))),
            };
            answers.extend(receiver.map(|receiver| (receiver, answer)));
        }
        answers
    }

    /// Drops the answers for these receivers. Their changes are still made.
    pub(super) fn forget(&mut self, is_gone: impl Fn(&T) -> bool) {
        for change in &mut self.uncommitted {
            change.receiver.take_if(|receiver| is_gone(receiver));
        }
    }

    /// What the name stands for after the change.
    fn plan(&self, log: &ModelNode<T>, change: &NameChange) -> Result<Option<Named>, Refusal> {
        let bad = |message| Err(Refusal::new(Code::BadRequest, message));
        let name = change.name();
        match (change, self.latest.get(name)) {
            (NameChange::Cursor { offset, .. }, _) if *offset > log.committed() => {
                Err(Refusal::beyond_end(*offset, log.committed()))
            }
            _ if name.is_empty() || name.len() > NAME_BYTES_MAX => {
                bad(format!("a name has 1 to {NAME_BYTES_MAX} bytes, not {}", name.len()))
            }
            (NameChange::Release(_), Some(Named::Held { .. })) => {
                bad(format!("'{name}' has a hold: to give its data up, accept the loss"))
            }
            (NameChange::Release(_), _) => Ok(None),
            (_, None) if self.latest.len() >= NAMES_MAX => bad(format!(
                "there are {NAMES_MAX} names already, the most there can be: release those that \
                 nobody needs"
            )),
            (NameChange::Writer { .. }, Some(Named::Cursor(_) | Named::Held { .. })) => {
                bad(format!("'{name}' is the name of a cursor: choose another"))
            }
            (NameChange::Cursor { .. }, Some(Named::Writer(_))) => {
                bad(format!("'{name}' is the name of a writer: choose another"))
            }
            (NameChange::Writer { .. }, Some(writer)) => Ok(Some(*writer)),
            (NameChange::Writer { .. }, None) => {
                Ok(Some(Named::Writer(WriterId::new(rand::random::<u64>().max(1)))))
            }
            (NameChange::Cursor { offset, .. }, Some(&Named::Held { hold, bytes, .. })) => {
                Ok(Some(Named::Held { cursor: *offset, hold, bytes }))
            }
            (NameChange::Cursor { offset, .. }, _) => Ok(Some(Named::Cursor(*offset))),
        }
    }
}

/// Returns what the name stood for before.
fn set(names: &mut BTreeMap<String, Named>, name: &str, named: Option<Named>) -> Option<Named> {
    match named {
        Some(named) => names.insert(name.to_owned(), named),
        None => names.remove(name),
    }
}

fn archive_limit(names: &BTreeMap<String, Named>, start: Offset) -> Option<ArchiveLimit> {
    let cursors = names.iter().filter_map(|(name, named)| match *named {
        Named::Cursor(cursor) | Named::Held { cursor, .. } => Some((cursor, name.as_str())),
        Named::Writer(_) => None,
    });
    ArchiveLimit::of(cursors, &[], start)
}

fn held_cursors(names: &BTreeMap<String, Named>) -> Vec<HeldCursor> {
    let held = names.iter().filter_map(|(name, named)| match *named {
        Named::Held { cursor, hold, bytes } => {
            let mut held = HeldCursor::new(name, hold, cursor, 0);
            [held.live_bytes, held.reserve_bytes, held.moved_bytes] = bytes;
            Some(held)
        }
        _ => None,
    });
    let mut held: Vec<_> = held.collect();
    held.sort_by_key(|it| it.hold);
    held
}

fn describe<T>(log: &ModelNode<T>, name: &str, named: Named) -> Name {
    let name = Name { name: name.to_owned(), ..Name::default() };
    match named {
        Named::Writer(id) => {
            Name { writer: Some(id), last: log.last_committed(id).map(Sequence::get), ..name }
        }
        Named::Cursor(cursor) | Named::Held { cursor, .. } => {
            Name { offset: Some(cursor.get()), ..name }
        }
    }
}

fn saved<T>(log: &ModelNode<T>, name: &str, named: Option<Named>) -> Managed {
    Managed {
        message: format!("'{name}' is saved"),
        names: named.into_iter().map(|named| describe(log, name, named)).collect(),
        start: log.start().get(),
        ..Managed::default()
    }
}

/// The payload of the control entry.
fn encode<T>(log: &ModelNode<T>, name: &str, named: Option<Named>) -> Bytes {
    let (tag, numbers) = match named {
        None => (0, vec![]),
        Some(Named::Writer(id)) => match log.last_committed(id) {
            None => (1, vec![id.get()]),
            Some(last) => (2, vec![id.get(), last.get()]),
        },
        Some(Named::Cursor(offset)) => (3, vec![offset.get()]),
        Some(Named::Held { cursor, hold, bytes: [live, 0, 0] }) => {
            (4, vec![cursor.get(), hold.get(), live])
        }
        Some(Named::Held { cursor, hold, bytes }) => {
            (7, [cursor.get(), hold.get()].into_iter().chain(bytes).collect())
        }
    };
    let mut payload = SOME_NAMES.to_vec();
    payload.put_u8(u8::try_from(name.len()).expect("the name's length was checked"));
    payload.put_slice(name.as_bytes());
    payload.put_u8(tag);
    payload.extend(numbers.into_iter().flat_map(u64::to_le_bytes));
    payload.into()
}
