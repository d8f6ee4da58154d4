//! Takes the log's entries and the notices of the replica's tasks.

use std::pin::pin;
use std::task::{Context, Poll};

use loglog_proto::response::Appended;
use loglog_proto::service::{FIRST_SEQUENCE, marked};
use loglog_proto::{Offset, WriterId};

use super::start::log_error;
use super::{Feed, Halt, Notice};
use crate::checkpoint::{Named, PIECE, Piece};
use crate::error::Error;
use crate::read::Entry;
use crate::service::error::ServiceError;
use crate::service::format::{Batch, CommandId, Header, Note, Record};
use crate::service::steps::Command;

/// A step takes no further entry beyond so many entries or commands. Readers wait for no more.
const STEP_MAX: usize = 512;

impl<O> Feed<O> {
    /// Takes what has arrived. It is ready if anything has changed.
    pub(super) fn poll_round(
        &mut self,
        context: &mut Context<'_>,
        commands: &mut Vec<Command<O>>,
    ) -> Poll<Result<(), ServiceError>> {
        let (before, mut is_ready) = (self.at, false);
        if let Some(entry) = self.start.take_held_back() {
            return Poll::Ready(self.take_entry(&entry, commands));
        }
        while let Poll::Ready(Some(notice)) = self.notices.poll_recv(context) {
            is_ready = true;
            self.take_notice(notice, commands)?;
        }
        for _ in 0..STEP_MAX {
            let has_room = commands.len() < STEP_MAX && !self.must_halt();
            let Some(reader) = self.reader.as_mut().filter(|_| has_room) else { break };
            // `next` may be cancelled, and continues where it was.
            let Poll::Ready(read) = pin!(reader.next()).poll(context) else {
                self.at = self.at.max(reader.read_to());
                break;
            };
            is_ready = true;
            match read.map_err(|error| log_error(error, self.at)) {
                // The replay ends within the log's own entries before this one.
                Ok(entry) if self.is_replaying && entry.offset >= self.ledger.end() => {
                    self.at = entry.offset;
                    self.start.hold_back(entry);
                }
                Ok(entry) => self.take_entry(&entry, commands)?,
                Err(Error::Trimmed { .. }) => self.reader = None,
                Err(error) => return Poll::Ready(Err(error.into())),
            }
        }
        self.poll_timer(context);
        if is_ready || self.at > before { Poll::Ready(Ok(())) } else { Poll::Pending }
    }

    fn take_notice(
        &mut self,
        notice: Notice,
        commands: &mut Vec<Command<O>>,
    ) -> Result<(), ServiceError> {
        match notice {
            // Nothing lies before this entry, so its callers need not wait until it is read back.
            Notice::Committed { appended: Appended { offset, end, term }, payload, .. }
                if offset == self.at && !self.is_replaying =>
            {
                let (writer, sequence) = (marked(WriterId::NONE), FIRST_SEQUENCE);
                let entry = Entry { offset, end, term, writer, sequence, time: None, payload };
                self.take_record(&entry, commands)?;
                self.unread.push_back((offset, term));
            }
            Notice::Committed { batch, appended, .. } => {
                self.committed.push_back((appended.end, batch));
            }
            Notice::Wish(wish, wisher) => self.take_wish(wish, wisher),
            Notice::NotAnnounced(why) => self.snapshots.refuse(&why),
            Notice::Saved => self.snapshots.note_saved(),
        }
        Ok(())
    }

    pub(super) fn take_entry(
        &mut self,
        entry: &Entry,
        commands: &mut Vec<Command<O>>,
    ) -> Result<(), ServiceError> {
        self.owners.note(entry, &self.shared.hold);
        if Named::of(entry).is_none_or(|it| it.kind != PIECE) {
            self.turns.note_entry(entry.end - entry.offset);
        }
        match self.unread.pop_front() {
            Some(applied) if applied == (entry.offset, entry.term) => Ok(()),
            Some(_) => Err(Error::OtherHistory { offset: self.at }.into()),
            None => self.take_record(entry, commands),
        }
    }

    fn take_record(
        &mut self,
        entry: &Entry,
        commands: &mut Vec<Command<O>>,
    ) -> Result<(), ServiceError> {
        let Some(record) = Record::of(entry, &self.shared.hold)? else {
            self.at = entry.end;
            return Ok(());
        };
        if !self.is_replaying && self.ledger.note(entry.offset..entry.end, &record) {
            // The state stays before the order, so that no read behind it ends on that state.
            self.start.note_order();
            self.reader = None;
            return Ok(());
        }
        self.at = entry.end;
        match record {
            Record::Commands(batch) => self.take_commands(entry.offset, batch, commands)?,
            Record::Claim { replica, after } => {
                if self.turns.note_claim(entry.offset, after) && replica == self.shared.replica {
                    self.snapshots.note_turn();
                }
            }
            Record::Piece(piece) => self.take_piece(entry.offset, &piece)?,
            Record::Note { replica, note } => self.take_note(replica, &note)?,
            Record::Order(_) => {}
        }
        Ok(())
    }

    fn take_commands(
        &mut self,
        at: Offset,
        Batch { id, version, knows_orders, commands }: Batch,
        to: &mut Vec<Command<O>>,
    ) -> Result<(), ServiceError> {
        self.existed_at.get_or_insert(at);
        if version > self.shared.version {
            return Err(ServiceError::Outdated { own: self.shared.version, current: version });
        } else if version < self.shared.version {
            // It came too late, and its proposer has stopped without an output.
            return Ok(());
        }
        let is_own = id.replica == self.shared.replica;
        if !is_own && knows_orders {
            self.snapshots.note_peer(id.replica);
        }
        let callers = is_own.then(|| self.shared.proposals.take_committed(id.number));
        let mut callers = callers.into_iter().flatten();
        let all = commands.map(|(position, bytes)| Command {
            at,
            number: position.number,
            bytes,
            is_own,
            is_of_older_release: !knows_orders,
            caller: callers.next(),
        });
        let skips = self.ledger.skips();
        to.extend(all.filter(|it| !skips.contains(&CommandId { at, number: it.number })));
        self.checker.note_commands();
        Ok(())
    }

    fn take_piece(&mut self, offset: Offset, piece: &Piece) -> Result<(), ServiceError> {
        let creates = Header::of(piece).is_some_and(|it| it.is_first);
        if creates && self.existed_at.is_some_and(|at| at < piece.of.at) {
            return Err(ServiceError::Deleted);
        }
        self.turns.note_piece(offset, piece);
        if piece.is_last {
            self.shared.health.end_setback_before(piece.of.at);
            self.shared.health.set_ledger(&self.ledger);
        }
        Ok(())
    }

    fn take_note(&mut self, replica: u64, note: &Note) -> Result<(), ServiceError> {
        let (is_own, is_replayed) = (replica == self.shared.replica, self.is_replaying);
        match note {
            Note::Compare { snapshots } => {
                let saves = is_own && *snapshots && self.snapshots.is_announced();
                if self.checker.has_commands() || (*snapshots && !is_replayed) {
                    self.halt = Some(Halt { is_replayed, saves });
                }
            }
            _ if is_own => {}
            Note::Runs => self.snapshots.note_peer(replica),
            Note::Leaves | Note::Stopped(_) => self.snapshots.note_leaver(replica),
            Note::Digests(_) if is_replayed => self.snapshots.note_peer(replica),
            _ if is_replayed => {}
            Note::Digests(digests) => {
                self.snapshots.note_peer(replica);
                self.shared.health.set_ledger(&self.ledger);
                match self.ledger.comparison().difference() {
                    Some(it) => {
                        self.snapshots
                            .judge(Err(ServiceError::Differs { from: it.start, to: it.end }));
                    }
                    None => self.snapshots.note_agreement(digests.at),
                }
            }
            Note::Waits { version } if *version > self.shared.version => {
                self.turns.note_successor();
                self.tell(&Note::Runs);
            }
            Note::HandOver => {
                if let Some(until) = self.turns.begin_hand_over() {
                    self.shared.proposals.pause(until);
                }
            }
            Note::Deleted { before } if self.start.began_before(*before) => {
                return Err(ServiceError::Deleted);
            }
            Note::Waits { .. } | Note::SnapshotWanted | Note::Deleted { .. } => {}
        }
        Ok(())
    }
}
