//! Proposing: what only a leader does.
//!
//! Owns:   deciding about appends, filling batches.
//! Keeps:  offsets are computed behind all of Raft's own entries, in the turn that proposes, and
//!         undone with a dropped proposal (S21).
//! Never:  steps a message between proposing a batch and taking its entries into the log.

use loglog_proto::entry::Kind;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::limits::{BATCH_BYTES, INLINE_BYTES_MAX};
use loglog_proto::response::Appended;
use loglog_proto::versions::TIMES_AND_NAMES;
use loglog_proto::{Length, LogId, RaftId, Term};
use loglog_storage::NewEntry;

use super::{Consensus, Proposed, Role, Turn, own_id};
use crate::append::Append;
use crate::batch::{Content, Reference};
use crate::control::Control;
use crate::effects::Answer;
use crate::payloads::fingerprint::{Fingerprint, Key};
use crate::writers::Decision;

/// A batch's references travel in one frame, which must get through a flaky line: 48 KiB.
const ENTRIES_PROPOSED_MAX: usize = 2048;

impl<T> Consensus<T> {
    /// Clients that wait for entries of ours learn that the outcome is open; sent
    /// again, it resolves.
    pub(super) fn give_up_waiting(&mut self, turn: &mut Turn<T>) {
        let message = "this node stopped leading before the entry was committed: it may have \
            happened. Sent again under its writer and sequence, it is taken once";
        let refusal = Refusal::new(Code::Interrupted, message);
        let waiting =
            self.proposed.drain(..).flat_map(|batch| batch.waiting).map(|(token, _)| token);
        let repeats = std::mem::take(&mut self.repeats).into_values().map(|(token, _)| token);
        turn.answers
            .extend(waiting.chain(repeats).map(|token| (token, Answer::Refused(refusal.clone()))));
        self.give_up_orders(&refusal, turn);
    }

    /// Decides and proposes what waits, as long as the writer and the majority keep up.
    pub(super) fn propose(&mut self, turn: &mut Turn<T>) {
        if self.role != Role::Leader {
            let refusal = self.not_leader();
            let waiting = std::iter::from_fn(|| self.queue.pop());
            turn.answers
                .extend(waiting.map(|(token, _)| (token, Answer::Refused(refusal.clone()))));
            return;
        }
        let mut room = self.settings.group_bytes.get();
        while room > 0 && self.may_propose() && self.queue.next().is_some() {
            let is_legacy = self.queue.next().is_some_and(|append| append.is_legacy);
            if self.may_end_with_mark() {
                self.seal_within_rate(turn);
            }
            self.tell_time(turn);
            self.keep_names(turn);
            let bytes = self.propose_batch(turn);
            room = room.saturating_sub(bytes.get());
            self.drain(turn);
            if is_legacy {
                // Such a client expects its next entry exactly at the end that it learns next.
                self.tell_time(turn);
            }
        }
    }

    fn may_propose(&self) -> bool {
        let is_open = self.window.is_open(self.clocks.now.steady_ms);
        // With full disks nothing is committed, and appends must still be refused (S37).
        self.write.has_room() && (is_open || self.disk_full(0))
    }

    /// Whether a time mark is due before an append that will add no entry behind it.
    fn may_end_with_mark(&mut self) -> bool {
        let end = self.raw.store().end();
        self.clocks.time().is_some_and(|clock| self.times.is_due(clock, end))
            && self.queue.next().is_some_and(|next| self.writers.decide(next, end) != Decision::Go)
    }

    /// Writes a time mark, if one has to stand before the next append or change of names.
    pub(super) fn tell_time(&mut self, turn: &mut Turn<T>) {
        let Some(clock) = self.clocks.time() else { return };
        let is_due = self.meta.membership.level >= TIMES_AND_NAMES
            && self.times.is_due(clock, self.raw.store().end())
            && !self.disk_full(0);
        // If the log cannot take entries just now, the append is told so.
        if is_due && self.propose_entry(&Control::Time(self.times.now(clock))).is_ok() {
            self.drain(turn);
        }
    }

    /// Fills one batch from the head of the queue and proposes it. Returns its log bytes.
    pub(super) fn propose_batch(&mut self, turn: &mut Turn<T>) -> Length {
        let (last, begin) = (self.raw.store().last(), self.raw.store().end());
        assert_eq!(
            last.index.get(),
            self.raw.raft.raft_log.last_index(),
            "all of Raft's own entries have their place"
        );
        let log_id = LogId { term: Term::new(self.raw.raft.term), index: last.index.next() };
        let mut end = begin;
        // The only voter waits for nothing but its own disk.
        let is_paced = !self.is_sole_voter();
        let batch_bytes = if is_paced { self.window.batch_bytes() } else { BATCH_BYTES };
        let count = self.queue.expected_in(batch_bytes).min(ENTRIES_PROPOSED_MAX);
        let mut references = Vec::with_capacity(count);
        let mut entries = Vec::with_capacity(count);
        let mut waiting = Vec::with_capacity(count);
        // Judged against entries of this very batch, so they stand and fall with it.
        let (mut repeats, mut refusals) = (Vec::new(), Vec::new());
        let space = self.space();
        while let Some(next) = self.queue.next() {
            let length = next.entry_len();
            let full = (end - begin + length).get() > batch_bytes as u64
                || references.len() == ENTRIES_PROPOSED_MAX;
            if full && !references.is_empty() {
                break;
            }
            let (token, append) = self.queue.pop().expect("there is a next one");
            match self.writers.decide(&append, end) {
                Decision::Repeat(appended) if appended.end <= self.committed.offset => {
                    turn.answers.push((token, Answer::Appended(appended)));
                }
                Decision::Repeat(appended) => repeats.push((token, appended)),
                Decision::Refuse(refusal) => {
                    self.writers.note_refused(&append);
                    refusals.push((token, refusal, end));
                }
                Decision::Go if space < Some((end - begin + length).get()) => {
                    self.refused_bytes = length.get();
                    let refusal = self.no_room((end - begin + length).get());
                    turn.answers.push((token, Answer::Refused(refusal)));
                }
                Decision::Go => {
                    let Append { writer, sequence, payload, payload_crc, .. } = append;
                    let entry =
                        NewEntry { kind: Kind::Data, writer, sequence, payload, payload_crc };
                    let reference = Reference::of(&entry);
                    self.writers.record(&reference, &entry.payload, end, log_id.term.tag());
                    waiting.push((
                        token,
                        Appended { offset: end, end: end + length, term: log_id.term.tag() },
                    ));
                    references.push(reference);
                    entries.push(entry);
                    end += length;
                }
            }
        }
        let is_large = |entry: &NewEntry| entry.payload.len() > INLINE_BYTES_MAX;
        let may_be_uploaded = self.has_others() && entries.iter().any(is_large);
        let fingerprint = may_be_uploaded.then(|| {
            Fingerprint::of(
                Key::draw(&mut self.rng),
                entries.iter().map(|entry| &entry.payload[..]),
            )
        });
        if !references.is_empty()
            && let Err(error) =
                self.raw.propose(Vec::new(), Content::Data(references, fingerprint).encode().into())
        {
            self.writers.roll_back(begin);
            let refusal =
                Refusal::new(Code::Unavailable, format!("the log cannot take entries: {error}"));
            let dropped = waiting.into_iter().map(|(token, _)| token);
            let dropped = dropped.chain(repeats.into_iter().map(|(token, _)| token));
            let dropped = dropped.chain(refusals.into_iter().map(|(token, ..)| token));
            turn.answers.extend(dropped.map(|token| (token, Answer::Refused(refusal.clone()))));
            return Length::ZERO;
        }
        for (token, appended) in repeats {
            self.repeats.insert((appended.end, self.repeats_next), (token, appended));
            self.repeats_next += 1;
        }
        for (token, refusal, judged_end) in refusals {
            self.read_index.refuse(token, refusal, judged_end);
        }
        if entries.is_empty() {
            return Length::ZERO;
        }
        assert_eq!(
            self.raw.raft.raft_log.last_index(),
            log_id.index.get(),
            "a proposal gets the next index"
        );
        self.available = self.available.saturating_sub((end - begin).get());
        self.proposed.push_back(Proposed { log_id, entries, waiting });
        self.note_append(log_id);
        if is_paced {
            self.window.proposed(begin, end, self.clocks.now.steady_ms);
        }
        end - begin
    }

    /// Begins a ReadIndex round for answers that need one.
    pub(super) fn begin_round(&mut self, turn: &mut Turn<T>) {
        if self.role != Role::Leader {
            let refusal = self.not_leader();
            self.read_index.abandon(&refusal, &mut turn.answers);
            return;
        }
        // Before its term's first commit raft-rs drops the request silently (S20): the next turn
        // asks again.
        if !self.raw.raft.commit_to_current_term() {
            return;
        }
        if let Some(round) = self.read_index.begin_round() {
            let mut context = Vec::with_capacity(24);
            for part in [own_id(&self.meta).get(), self.nonce, round] {
                context.extend_from_slice(&part.to_le_bytes());
            }
            self.raw.read_index(context);
            self.drain(turn);
        }
    }

    /// Which of our rounds a ReadIndex context names.
    pub(super) fn round_of(&self, context: &[u8]) -> Option<u64> {
        let (parts, rest) = context.as_chunks::<8>();
        let [id, nonce, round] = parts else { return None };
        let ours = u64::from_le_bytes(*id) == own_id(&self.meta).get()
            && u64::from_le_bytes(*nonce) == self.nonce;
        (ours && rest.is_empty()).then(|| u64::from_le_bytes(*round))
    }

    pub(super) fn not_leader(&self) -> Refusal {
        let leader = RaftId::from_raw(self.raw.raft.leader_id);
        let members = self.meta.membership.voters.iter();
        Refusal::not_leader(
            leader
                .and_then(|leader| members.clone().find(|it| it.id == leader))
                .map(|it| it.client_address.clone()),
        )
    }

    pub(super) fn no_room(&self, bytes: u64) -> Refusal {
        if self.raw.raft.lead_transferee.is_some() || self.successor_with_room(bytes).is_some() {
            let message = "this node's disk is nearly full: another node will lead soon, so try \
                again";
            return Refusal::new(Code::Unavailable, message);
        }
        let message = "the disk is nearly full: appends are refused, reads go on. Free some space, \
            or remove old entries with `loglog trim`";
        Refusal::new(Code::DiskFull, message)
    }
}
