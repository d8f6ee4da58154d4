//! A node: what is on its disk, and what it has in memory.

use super::*;

pub(super) const NODES: u32 = 3;
/// The incarnation of the nodes that form the cluster; those taken in later count up from here.
pub(super) const FIRST: u32 = 7;

pub(super) fn raft_id(node: u32) -> RaftId {
    RaftId::new(NodeId::new(node).unwrap(), Incarnation::new(FIRST).unwrap())
}

pub(super) fn member(id: RaftId) -> Member {
    Member { id, peer_address: format!("p{id}"), client_address: format!("n{id}") }
}

pub(super) fn payload(writer: u64, sequence: u64) -> Bytes {
    // Every third one too large to come in the leader's messages.
    let length = if sequence.is_multiple_of(3) { INLINE_BYTES_MAX + 1 } else { 0 };
    Bytes::from(format!("{writer}:{sequence:0length$}"))
}

/// One node: what is on its disk, and what it has in memory.
pub(super) struct Node {
    pub(super) id: RaftId,
    pub(super) consensus: Consensus<u64>,
    pub(super) meta: MetaState,
    pub(super) mark: Mark,
    pub(super) synced_mark: Mark,
    pub(super) disk: Vec<NewBatch>,
    pub(super) unsynced: VecDeque<WriteGroup>,
    pub(super) committed: Offset,
    /// The batches on its disk before this offset were compared with those of the other nodes.
    /// Whatever replaces batches sets it back.
    pub(super) checked: Offset,
    pub(super) wants: Vec<Want>,
    pub(super) install: Option<Install>,
}

impl Node {
    pub(super) fn new(node: u32, seed: u64) -> Self {
        let voters = (1..=NODES).map(|node| member(raft_id(node))).collect();
        let membership =
            Membership { index: Index::new(1), level: 1, voters, learners: Vec::new() };
        Self::begin(raft_id(node), membership, LogStart::GENESIS, seed)
    }

    /// A node that waits to be taken in.
    pub(super) fn joining(id: RaftId, seed: u64) -> Self {
        let membership =
            Membership { index: Index::ZERO, level: 1, voters: Vec::new(), learners: Vec::new() };
        Self::begin(id, membership, LogStart::NOTHING, seed)
    }

    pub(super) fn begin(id: RaftId, membership: Membership, start: LogStart, seed: u64) -> Self {
        let meta = MetaState {
            cluster: ClusterId::new(5).unwrap(),
            node: id.node(),
            incarnation: id.incarnation(),
            term: start.previous_term,
            vote: None,
            membership,
            start,
            trimmed: Default::default(),
            segment_bytes_max: Length::new(1 << 20),
        };
        let mark = start.mark();
        let consensus = recover(&meta, mark, &[], false, seed);
        Self {
            id,
            consensus,
            meta,
            mark,
            synced_mark: mark,
            disk: Vec::new(),
            unsynced: VecDeque::new(),
            committed: Offset::ZERO,
            checked: Offset::ZERO,
            wants: Vec::new(),
            install: None,
        }
    }

    /// Old batches for a peer.
    pub(super) fn read(&mut self, fetch: Fetch) {
        let range = fetch.first..=fetch.last;
        let read = self.disk.iter().filter(|batch| range.contains(&batch.log_id.index)).take(5);
        let contents = read.map(|batch| {
            let first = &batch.entries[0];
            let content = match first.kind {
                Kind::Noop => Content::Noop(first.payload.clone()),
                Kind::Control => Content::Control(first.payload.clone()),
                Kind::Data => Content::Data(batch.entries.iter().map(reference).collect(), None),
            };
            // With their small payloads or without, as a leader may choose.
            let inline = if batch.log_id.index.get().is_multiple_of(2) {
                inline::gather(&batch.entries)
            } else {
                Bytes::new()
            };
            OldBatch { log_id: batch.log_id, content, inline }
        });
        let contents = contents.collect();
        self.consensus.fetched(fetch.number, contents);
    }

    pub(super) fn write_next(&mut self) -> bool {
        let Some(group) = self.unsynced.pop_front() else { return false };
        if let Some(truncation) = group.truncate {
            assert!(truncation.to >= self.mark.offset, "s05: never below the mark");
            self.disk.retain(|batch| batch.log_id.index < truncation.first_removed);
            self.checked = Offset::ZERO;
        }
        for batch in group.batches.iter().cloned() {
            assert_eq!(batch.offset, self.end(), "contiguous on disk");
            self.disk.push(batch);
        }
        true
    }

    /// Where what is on its disk ends.
    pub(super) fn end(&self) -> Offset {
        end_of(&self.disk).max(self.meta.start.offset)
    }

    /// Takes the place of its log by what another holds (S25).
    pub(super) fn install(
        &mut self,
        install: &Install,
        disk: Vec<NewBatch>,
        start: LogStart,
        seed: u64,
    ) {
        self.meta.start = start;
        self.meta.membership = install.content.membership.clone();
        self.mark = Mark { index: install.last.index, offset: install.content.end };
        (self.disk, self.checked) = (disk, Offset::ZERO);
        self.synced_mark = self.mark;
        self.unsynced.clear();
        self.wants.clear();
        assert_eq!(self.end(), install.content.end, "s25: a snapshot ends where it says");
        self.consensus = recover(&self.meta, self.mark, &self.disk, false, seed);
    }

    /// Starts from a copy of its directory whose `meta` names these members, though the log lacks
    /// the change that made them.
    pub(super) fn put_back(&mut self, members: Membership, seed: u64) {
        self.meta.membership = members;
        self.unsynced.clear();
        self.wants.clear();
        self.consensus = recover(&self.meta, self.mark, &self.disk, true, seed);
    }
}

/// Consensus as it starts with what is on the disk of a node.
pub(crate) fn recover(
    meta: &MetaState,
    mark: Mark,
    disk: &[NewBatch],
    is_in_doubt: bool,
    seed: u64,
) -> Consensus<u64> {
    let mut writers = Writers::new(WRITER_MEMORY, WRITER_SEQUENCES_MAX, meta.start.offset);
    let (mut terms, mut tail) = (Vec::<(Index, Term)>::new(), Vec::new());
    for batch in disk {
        if terms.last().is_none_or(|(_, term)| *term < batch.log_id.term) {
            terms.push((batch.log_id.index, batch.log_id.term));
        }
        let (mut end, mut entries) = (batch.offset, Vec::new());
        for new in &batch.entries {
            let length = Length::of(new.payload.len() + OVERHEAD);
            if new.kind == Kind::Data {
                writers.record(&Reference::of(new), &new.payload, end, batch.log_id.term.tag());
            }
            entries.push(RecoveredEntry {
                kind: new.kind,
                writer: new.writer,
                sequence: new.sequence,
                offset: end,
                payload_len: u32::try_from(new.payload.len()).unwrap(),
                payload_crc: new.payload_crc,
                payload: if new.kind == Kind::Data { Bytes::new() } else { new.payload.clone() },
            });
            end += length;
        }
        if batch.log_id.index > mark.index {
            tail.push(RecoveredBatch { log_id: batch.log_id, offset: batch.offset, end, entries });
        }
    }
    writers.commit(mark.offset);
    let recovery = Recovery {
        meta: meta.clone(),
        mark,
        tail,
        terms,
        writers,
        times: crate::Times::default(),
        is_in_doubt,
    };
    let logger = Logger::root(slog::Discard, slog::o!());
    Consensus::new(Settings::default(), recovery, StdRng::seed_from_u64(seed), &logger)
}

/// What `meta` keeps, whoever writes it.
pub(super) fn successor(seed: u64, old: &MetaState, new: &MetaState, what: &str) {
    assert!(new.term >= old.term, "seed {seed}: {what}: term sinks");
    assert!(
        !(new.term == old.term && old.vote.is_some() && new.vote != old.vote),
        "seed {seed}: {what}: revoted"
    );
    assert!(new.start.offset >= old.start.offset, "seed {seed}: {what}: start sinks");
    assert!(new.membership.index >= old.membership.index, "seed {seed}: {what}: membership sinks");
}

pub(super) fn reference(entry: &NewEntry) -> Reference {
    Reference {
        writer: entry.writer,
        sequence: entry.sequence,
        payload_len: u32::try_from(entry.payload.len()).unwrap(),
        payload_crc: entry.payload_crc,
    }
}

pub(super) fn end_of(disk: &[NewBatch]) -> Offset {
    disk.last().map_or(Offset::ZERO, |batch| {
        let bytes: usize = batch.entries.iter().map(|it| it.payload.len() + OVERHEAD).sum();
        batch.offset + Length::of(bytes)
    })
}
