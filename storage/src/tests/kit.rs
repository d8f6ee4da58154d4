//! Builds logs for the tests.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use loglog_proto::entry::Kind;
use loglog_proto::{
    ClusterId, Incarnation, Index, Length, LogId, NodeId, Offset, RaftId, Sequence, Term, WriterId,
};

use crate::frame::batch_bytes;
use crate::vfs::SimVfs;
use crate::{
    DataDir, LogStart, Mark, Member, Membership, MetaState, NewBatch, NewEntry, OpenError,
    OpenOptions, Recovered, Vfs,
};

/// The directory of [`log`], and the G (S3) that it is opened with.
pub(crate) const D: &str = "/d";
pub(super) const G: Length = Length::new(1000);

/// The first state of a cluster whose segments are full at `limit` bytes.
pub(super) fn genesis(limit: u64) -> MetaState {
    let node = NodeId::new(1).unwrap();
    let incarnation = Incarnation::new(77).unwrap();
    let member = Member {
        id: RaftId::new(node, incarnation),
        peer_address: "127.0.0.1:19195".to_owned(),
        client_address: "127.0.0.1:19194".to_owned(),
    };
    MetaState {
        cluster: ClusterId::new(0xabcd).unwrap(),
        node,
        incarnation,
        term: Term::new(1),
        vote: None,
        membership: Membership {
            index: Index::new(1),
            level: 1,
            voters: vec![member],
            learners: vec![],
        },
        start: LogStart::GENESIS,
        trimmed: Default::default(),
        segment_bytes_max: Length::new(limit),
    }
}

pub(super) fn entry(kind: Kind, sequence: u64, payload: Vec<u8>) -> NewEntry {
    let payload_crc = loglog_proto::crc32c(&payload);
    let writer = if kind == Kind::Data { WriterId::new(5) } else { WriterId::NONE };
    NewEntry {
        kind,
        writer,
        sequence: Sequence::new(sequence),
        payload: Bytes::from(payload),
        payload_crc,
    }
}

/// A batch of data entries with payloads of these sizes. Their bytes depend on place and term.
pub(super) fn batch(term: u64, index: u64, offset: u64, sizes: &[usize]) -> NewBatch {
    let entries = sizes.iter().enumerate().map(|(at, size)| {
        let seed = (term << 40) ^ (index << 8) ^ at as u64;
        let payload = (0..*size)
            .map(|i| (seed.wrapping_mul(31).wrapping_add(i as u64 * 7) >> 1).to_le_bytes()[0])
            .collect();
        entry(Kind::Data, index * 100 + at as u64, payload)
    });
    let log_id = LogId { term: Term::new(term), index: Index::new(index) };
    NewBatch { log_id, offset: Offset::new(offset), entries: entries.collect() }
}

/// Builds consecutive batches.
#[derive(Clone, Debug)]
pub(crate) struct Chain {
    pub(super) index: u64,
    pub(super) offset: u64,
}

impl Chain {
    /// The first batch after genesis.
    pub(crate) fn new() -> Self {
        Self { index: 2, offset: 0 }
    }

    pub(crate) fn next(&mut self, term: u64, sizes: &[usize]) -> NewBatch {
        let batch = batch(term, self.index, self.offset, sizes);
        self.index += 1;
        self.offset += batch_bytes(&batch).get();
        batch
    }
}

/// Locks the directory, forms it if needed, and opens it.
pub(crate) fn open(vfs: &Arc<dyn Vfs>, path: &Path, limit: u64) -> (DataDir, Recovered) {
    let dir = DataDir::lock(Arc::clone(vfs), path).unwrap();
    if !dir.is_formed().unwrap() {
        dir.form(&genesis(limit)).unwrap();
    }
    let recovered = dir.open(OpenOptions::default()).unwrap();
    (dir, recovered)
}

/// Replaces bytes on the disk with zeros, as if they had never been written.
pub(super) fn lose(sim: &SimVfs, path: &Path, range: Range<usize>) {
    let mut bytes = sim.contents(path).unwrap();
    bytes[range].fill(0);
    sim.plant(path, &bytes);
}

/// The bytes of a batch on the disk.
pub(super) fn framed(batch: &NewBatch) -> Vec<u8> {
    let mut out = Vec::new();
    let mut at = batch.offset;
    for (place, entry) in batch.entries.iter().enumerate() {
        let prefix = loglog_proto::entry::Prefix {
            kind: entry.kind,
            last_of_batch: place + 1 == batch.entries.len(),
            payload_len: u32::try_from(entry.payload.len()).unwrap(),
            term: batch.log_id.term.tag(),
            writer: entry.writer,
            sequence: entry.sequence,
        };
        loglog_proto::entry::encode_into(&mut out, at, &prefix, &entry.payload, entry.payload_crc);
        at += prefix.entry_len();
    }
    out
}

/// A log of batches with one 68-byte payload, 100 bytes each, in these terms. The mark covers
/// `marked` of them.
pub(super) fn log(limit: u64, terms: &[u64], marked: usize) -> (SimVfs, Vec<NewBatch>) {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (_dir, mut log) = open(&vfs, Path::new(D), limit);
    let mut chain = Chain::new();
    let batches: Vec<NewBatch> = terms.iter().map(|term| chain.next(*term, &[68])).collect();
    log.writer.write(&batches).unwrap();
    log.meta
        .save_mark(Mark {
            index: Index::new(marked as u64 + 1),
            offset: Offset::new(marked as u64 * 100),
        })
        .unwrap();
    log.meta.sync().unwrap();
    (sim, batches)
}

pub(super) fn segment(base: u64) -> PathBuf {
    Path::new(D).join(crate::names::segment(Offset::new(base)))
}

pub(super) fn reopen(sim: &SimVfs, accept_loss: bool) -> Result<Recovered, OpenError> {
    let dir = DataDir::lock(Arc::new(sim.clone()), Path::new(D)).unwrap();
    dir.open_with(OpenOptions { accept_loss, ..OpenOptions::default() }, G)
}

/// Recovery refuses with these words, file and offset, and accepts the loss with `left` batches.
pub(super) fn corrupt(sim: &SimVfs, base: u64, offset: u64, words: &str, left: usize) {
    let error = reopen(sim, false).unwrap_err();
    let text = error.to_string();
    let OpenError::Corrupt { path, offset: found, .. } = error else { panic!("{text}") };
    assert_eq!((path, found), (segment(base), Offset::new(offset)), "{text}");
    assert!(text.contains(words), "{text}");
    assert!(
        !crate::verify::verify_with(sim, Path::new(D), G).unwrap().is_sound(),
        "verify sees it too"
    );
    let before = reopen(sim, false).unwrap_err().to_string();
    assert_eq!(before, text, "a refusal changes nothing");
    let accepted = reopen(sim, true).unwrap();
    let loss = accepted.report.lost.expect("said");
    assert_eq!(
        (accepted.end.get(), loss.from.get()),
        (left as u64 * 100, left as u64 * 100),
        "{text}"
    );
    assert!(!accepted.report.side_files.is_empty(), "what was cut is kept");
    let again = reopen(sim, false).unwrap();
    assert_eq!((again.end, again.last), (accepted.end, accepted.last));
    assert!(again.meta.mark().offset <= again.end);
}
