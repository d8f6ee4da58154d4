//! A model of a node: the log, and the rules for appends (S27, S28, S30). It is written from the
//! rules and shares no code with the server, so that tests can compare the two. The memory log and
//! the fake nodes of the client's tests use it.

use std::collections::{HashMap, HashSet};

use bytes::Bytes;
use loglog_proto::entry::{Kind, OVERHEAD};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::request::Append;
use loglog_proto::response::Appended;
use loglog_proto::{Length, Offset, Sequence, TermTag, WriterId, service};

#[derive(Clone, Debug)]
pub(crate) struct ModelEntry {
    pub(crate) kind: Kind,
    pub(crate) writer: WriterId,
    pub(crate) sequence: Sequence,
    pub(crate) payload: Bytes,
    pub(crate) at: Appended,
}

pub(crate) type Answer = Result<Appended, Refusal>;

/// A node without sockets. `T` identifies the receiver of an answer.
#[derive(Debug)]
pub(crate) struct ModelNode<T> {
    entries: Vec<ModelEntry>,
    /// The entries of each writer, as indexes.
    writers: HashMap<WriterId, Vec<usize>>,
    /// Writers with a name, whose last sequence is never forgotten (S41).
    named: HashSet<WriterId>,
    committed: usize,
    waiting: Vec<(T, Offset, Answer)>,
    memory: Length,
    sequences_max: usize,
    start: Offset,
    end: Offset,
    term: TermTag,
}

impl<T> ModelNode<T> {
    /// `memory`: how many bytes of log writers are remembered for. `sequences_max`: how many
    /// appends of each.
    pub(crate) fn new(memory: Length, sequences_max: usize) -> Self {
        let (entries, writers, waiting) = (Vec::new(), HashMap::new(), Vec::new());
        let (start, end) = (Offset::ZERO, Offset::ZERO);
        Self {
            entries,
            writers,
            named: HashSet::new(),
            committed: 0,
            waiting,
            memory,
            sequences_max,
            start,
            end,
            term: TermTag::new(1),
        }
    }

    pub(crate) fn set_term(&mut self, term: TermTag) {
        self.term = term;
    }

    #[cfg(test)]
    pub(crate) fn entries(&self) -> &[ModelEntry] {
        &self.entries
    }

    /// Committed entries from index `from` on.
    pub(crate) fn committed_entries(&self, from: usize) -> &[ModelEntry] {
        &self.entries[from..self.committed]
    }

    pub(crate) fn start(&self) -> Offset {
        self.start
    }

    /// The next byte to be written.
    #[cfg(test)]
    pub(crate) fn end(&self) -> Offset {
        self.end
    }

    /// The next byte to be committed.
    pub(crate) fn committed(&self) -> Offset {
        self.entries[..self.committed]
            .last()
            .map_or(self.start, |entry| entry.at.end.max(self.start))
    }

    /// Takes an append. [`ModelNode::answers`] returns its answer, perhaps at once.
    pub(crate) fn append(&mut self, whom: T, append: &Append) {
        let payload = append.payload.clone().unwrap_or_default();
        if append.crc.is_some_and(|crc| crc != loglog_proto::crc32c(&payload)) {
            let refusal = Refusal::new(Code::Damaged, "the payload does not match its CRC");
            return self.waiting.push((whom, Offset::ZERO, Err(refusal)));
        }
        match self.decide(append) {
            Ok(None) => {
                let length = Length::of(payload.len() + OVERHEAD);
                let at = self.write(Kind::Data, append.writer, append.sequence, payload, length);
                self.waiting.push((whom, at.end, Ok(at)));
            }
            Ok(Some(at)) => self.waiting.push((whom, at.end, Ok(at))),
            Err(refusal) => self.waiting.push((whom, self.end, Err(refusal))),
        }
    }

    /// Judges in the order of S28. `None`: append it.
    fn decide(&self, append: &Append) -> Result<Option<Appended>, Refusal> {
        let window = self.end.saturating_back(self.memory).max(self.start);
        let own = self.writers.get(&append.writer).map_or(&[][..], Vec::as_slice);
        let newest = own.iter().rev().take(self.sequences_max).map(|at| &self.entries[*at]);
        let mut remembered = newest.take_while(|entry| entry.at.offset >= window);
        let unknown = || Err(Refusal::new(Code::UnknownWriter, "unknown writer"));
        let is_named = self.named.contains(&append.writer);
        let last = own.last().map(|at| &self.entries[*at]);
        let last = last.filter(|it| is_named || it.at.offset >= window).map(|it| it.sequence);
        if !is_named && last.is_none() && append.known_end.is_none_or(|known| known < window) {
            return unknown();
        }
        if last.is_some_and(|last| append.sequence <= last) {
            let listed = remembered.find(|entry| entry.sequence == append.sequence);
            return match listed {
                Some(entry) if entry.payload == append.payload.clone().unwrap_or_default() => {
                    Ok(Some(entry.at))
                }
                _ if is_named => Err(Refusal::out_of_order(last)),
                Some(_) => Err(Refusal::sequence_taken(append.sequence)),
                None => unknown(),
            };
        }
        if append.previous != last {
            return Err(Refusal::out_of_order(last));
        }
        let last_payload = own.last().map(|at| &self.entries[*at].payload);
        if let (Some(last), Some(payload), Some(crc)) = (last, last_payload, append.previous_crc)
            && loglog_proto::crc32c(payload) != crc
        {
            return Err(Refusal::sequence_taken(last));
        }
        // The cluster's own entries and service entries break no condition.
        let users_last = self.entries.iter().rfind(|entry| {
            entry.writer != WriterId::NONE && !service::is_marked(entry.writer, entry.sequence)
        });
        let unchanged = users_last.map_or(self.start, |entry| entry.at.end)..=self.end;
        match append.expect_end {
            Some(expected) if !unchanged.contains(&expected) => {
                Err(Refusal::conflict(expected, self.end))
            }
            _ => Ok(None),
        }
    }

    fn write(
        &mut self,
        kind: Kind,
        writer: WriterId,
        sequence: Sequence,
        payload: Bytes,
        length: Length,
    ) -> Appended {
        let at = Appended { offset: self.end, end: self.end + length, term: self.term };
        self.writers.entry(writer).or_default().push(self.entries.len());
        self.entries.push(ModelEntry { kind, writer, sequence, payload, at });
        self.end = at.end;
        at
    }

    /// Appends an entry of another client.
    #[cfg(test)]
    pub(crate) fn append_of_another(&mut self, length: Length) {
        self.write(
            Kind::Data,
            WriterId::new(u64::MAX),
            Sequence::new(self.entries.len() as u64),
            Bytes::new(),
            length,
        );
    }

    /// Begins a term, like a new leader.
    #[cfg(test)]
    pub(crate) fn noop(&mut self) {
        self.begin_term(Bytes::new());
    }

    /// The same with a payload.
    pub(crate) fn begin_term(&mut self, payload: Bytes) {
        self.write_own(Kind::Noop, payload);
    }

    /// Appends a control entry, and returns its end.
    pub(crate) fn append_control(&mut self, payload: Bytes) -> Offset {
        self.write_own(Kind::Control, payload).end
    }

    fn write_own(&mut self, kind: Kind, payload: Bytes) -> Appended {
        let sequence = Sequence::new(self.entries.len() as u64);
        let length = Length::of(OVERHEAD + payload.len());
        self.write(kind, WriterId::NONE, sequence, payload, length)
    }

    /// Remembers the writer's last sequence until [`ModelNode::release_writer`].
    pub(crate) fn keep_writer(&mut self, writer: WriterId) {
        self.named.insert(writer);
    }

    pub(crate) fn release_writer(&mut self, writer: WriterId) {
        self.named.remove(&writer);
    }

    /// The sequence of the writer's newest committed entry.
    pub(crate) fn last_committed(&self, writer: WriterId) -> Option<Sequence> {
        let at = self.writers.get(&writer)?.iter().rfind(|at| **at < self.committed)?;
        Some(self.entries[*at].sequence)
    }

    /// Commits up to `count` more entries.
    pub(crate) fn commit(&mut self, count: usize) {
        self.committed = self.entries.len().min(self.committed + count);
    }

    /// The number of uncommitted entries.
    #[cfg(test)]
    pub(crate) fn tail_len(&self) -> usize {
        self.entries.len() - self.committed
    }

    /// The answers that may be sent now, in the order of the appends.
    pub(crate) fn answers(&mut self) -> Vec<(T, Answer)> {
        let committed = self.committed();
        let ready = self.waiting.extract_if(.., |(_, rests_on, _)| *rests_on <= committed);
        ready.map(|(whom, _, answer)| (whom, answer)).collect()
    }

    /// Makes the log begin at or before `before`. Returns its new start.
    pub(crate) fn trim(&mut self, before: Offset) -> Offset {
        self.start = self.start_if_trimmed(before);
        self.start
    }

    /// Where the log would start: the last begin of an entry at or before `before`. Control entries
    /// directly before it stay, so that a cursor that has missed nothing is not trimmed (S36).
    pub(crate) fn start_if_trimmed(&self, before: Offset) -> Offset {
        let entries = &self.entries[..self.committed];
        let behind = entries.partition_point(|entry| entry.at.end <= before);
        let last = entries[..behind].iter().rfind(|entry| entry.kind != Kind::Control);
        last.map_or(Offset::ZERO, |entry| entry.at.end).max(self.start)
    }

    /// Drops the answers for these receivers.
    pub(crate) fn forget(&mut self, mut who: impl FnMut(&T) -> bool) {
        self.waiting.retain(|(whom, ..)| !who(whom));
    }

    /// The process dies and restarts. Answers are lost, and the first `kept`
    /// uncommitted entries survive.
    #[cfg(test)]
    pub(crate) fn crash(&mut self, kept: usize) {
        self.waiting.clear();
        self.entries.truncate(self.committed + kept);
        for own in self.writers.values_mut() {
            own.retain(|at| *at < self.entries.len());
        }
        self.committed = self.entries.len();
        self.end = self.committed();
        self.term = TermTag::new(self.term.get() + 1);
    }
}
