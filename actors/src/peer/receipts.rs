//! Receipts: issues this node's own, and holds those of other members (S22, S40).
//!
//! Only this directory and its copies have the key. `core::cluster::peer_auth` decides what
//! receipts prove.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use loglog_proto::peer::{PeerHello, Receipt};
use loglog_proto::{Index, LogId, RaftId};
use loglog_storage::Member;
use sha2::{Digest as _, Sha256};

/// So many keys from before a start in doubt are kept. A restore takes few starts.
const OLD_KEYS_MAX: usize = 32;

/// These bits of a tag are made with the first key, which all copies of a directory share.
const SHARED_BITS: u64 = u64::MAX << 32;

/// A receipt in the file is four numbers.
const RECEIPT_BYTES: usize = 32;

/// In the file, this stands between the former and the present members. Older programs skip it, as
/// it is no Raft id, and ignore a member among their former ones.
const PRESENT_FOLLOW: u64 = 0;

/// The keys of this directory, and the newest receipt of each other member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Receipts {
    key: u64,
    /// The keys of the directories that this one was copied from. The first one is never dropped.
    old_keys: Vec<u64>,
    /// The former members, for the file.
    pub(super) former: Vec<RaftId>,
    /// The same for the present ones.
    pub(super) present: BTreeSet<RaftId>,
    /// The same for its memberships that name the present nodes.
    pub(super) unchanged: RangeInclusive<Index>,
    pub(super) held: BTreeMap<RaftId, Receipt>,
    /// Those of them that came with the copy. They serve only until the first leader: later they
    /// would introduce the copy's members to the original's.
    inherited: Vec<Receipt>,
}

impl Receipts {
    pub(super) fn draw() -> Self {
        Self {
            key: rand::random(),
            old_keys: Vec::new(),
            former: Vec::new(),
            present: BTreeSet::new(),
            unchanged: Index::ZERO..=Index::ZERO,
            held: BTreeMap::new(),
            inherited: Vec::new(),
        }
    }

    /// The directory is a copy. Its original may still run, and must take no receipt from it.
    pub(super) fn note_copy(&mut self) {
        self.old_keys.push(std::mem::replace(&mut self.key, rand::random()));
        self.old_keys.drain(1..=self.old_keys.len().saturating_sub(OLD_KEYS_MAX));
        self.inherited = self.held.values().copied().collect();
    }

    pub(super) fn drop_inherited(&mut self) {
        let inherited = std::mem::take(&mut self.inherited);
        self.held.retain(|_, it| !inherited.contains(it));
    }

    pub(super) fn issue(&self, issuer: RaftId, members: LogId) -> Receipt {
        Receipt { issuer, members, tag: self.tag(members, self.key) }
    }

    pub(super) fn has_issued(&self, receipt: &Receipt) -> bool {
        self.is_made_with(receipt, self.key)
    }

    pub(super) fn has_issued_before_restore(&self, receipt: &Receipt) -> bool {
        self.old_keys.iter().any(|key| self.is_made_with(receipt, *key))
    }

    /// Whether this directory or any copy has issued the receipt, also with a key that it drew
    /// after this copy was taken.
    pub(super) fn is_from_any_copy(&self, receipt: &Receipt) -> bool {
        (receipt.tag ^ self.tag(receipt.members, self.key)) & SHARED_BITS == 0
            || self.has_issued(receipt)
            || self.has_issued_before_restore(receipt)
    }

    /// Older programs made the whole tag with one key.
    fn is_made_with(&self, receipt: &Receipt, key: u64) -> bool {
        [self.tag(receipt.members, key), hash(receipt.members, key)].contains(&receipt.tag)
    }

    fn tag(&self, members: LogId, key: u64) -> u64 {
        let first_key = self.old_keys.first().copied().unwrap_or(self.key);
        hash(members, first_key) & SHARED_BITS | hash(members, key) & !SHARED_BITS
    }

    /// Keeps the receipts of the `others` from a hello that was accepted.
    pub(super) fn hold(&mut self, hello: &PeerHello, others: &[Member]) {
        let is_member = |id| others.iter().any(|member| member.id == id);
        for receipt in hello.receipts.iter().filter(|it| is_member(it.issuer)) {
            let held = self.held.entry(receipt.issuer).or_insert(*receipt);
            if receipt.issuer == hello.from || receipt.members.index > held.members.index {
                *held = *receipt;
            }
        }
        self.held.retain(|id, _| is_member(*id));
        self.inherited.retain(|it| it.issuer != hello.from);
    }

    /// The file `receipts` (docs/reference/format.md).
    pub(super) fn encode(&self) -> Vec<u8> {
        let former = self.former.iter().map(|id| id.get());
        let present = self.present.iter().map(|id| id.get());
        let members = former.chain([PRESENT_FOLLOW]).chain(present).collect();
        let lists =
            [&self.old_keys, &members].map(|list| [&[list.len() as u64], &list[..]].concat());
        let numbers = std::iter::once(self.key).chain(lists.concat());
        let held = Receipt::encode_all(self.held.values());
        let unchanged = [self.unchanged.start(), self.unchanged.end()];
        let unchanged = unchanged.into_iter().flat_map(|index| index.get().to_le_bytes());
        numbers.flat_map(u64::to_le_bytes).chain(held).chain(unchanged).collect()
    }

    /// Reads what [`Receipts::encode`] wrote.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (key, rest) = bytes.split_first_chunk()?;
        let (old_keys, rest) = split_list(rest)?;
        let (members, held) = split_list(rest)?;
        let mut members = members.into_iter();
        let former = members.by_ref().take_while(|it| *it != PRESENT_FOLLOW);
        // Older programs neither write nor read what follows the last receipt.
        let (_, last) = held.as_chunks::<RECEIPT_BYTES>();
        let unchanged: [[u8; 8]; 2] = last.as_chunks().0.try_into().unwrap_or_default();
        let [first, last] = unchanged.map(|index| Index::new(u64::from_le_bytes(index)));
        Some(Self {
            unchanged: first..=last,
            key: u64::from_le_bytes(*key),
            old_keys,
            inherited: Vec::new(),
            former: former.filter_map(RaftId::from_raw).collect(),
            present: members.filter_map(RaftId::from_raw).collect(),
            held: Receipt::decode_all(held).into_iter().map(|it| (it.issuer, it)).collect(),
        })
    }
}

/// Reads a count and so many numbers. Returns the bytes after them, too.
fn split_list(bytes: &[u8]) -> Option<(Vec<u64>, &[u8])> {
    let (count, rest) = bytes.as_chunks().0.split_first()?;
    let (list, rest) = rest.split_at_checked(u64::from_le_bytes(*count).try_into().ok()?)?;
    Some((list.iter().copied().map(u64::from_le_bytes).collect(), rest.as_flattened()))
}

fn hash(members: LogId, key: u64) -> u64 {
    keyed_hash(members.term.get(), keyed_hash(members.index.get(), key))
}

/// The first 8 bytes of the SHA-256 of both numbers, all big-endian.
pub(super) fn keyed_hash(number: u64, key: u64) -> u64 {
    let hash = Sha256::digest([number.to_be_bytes(), key.to_be_bytes()].as_flattened());
    u64::from_be_bytes(*hash.first_chunk().expect("a hash has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use loglog_proto::Term;

    use super::*;

    #[test]
    fn s40_a_receipt_outlasts_a_restart_and_counts_only_for_its_key_and_its_members() {
        let batch = |term, index| LogId { term: Term::new(term), index: Index::new(index) };
        let [first, second] = [1, 2].map(|node| RaftId::from_raw(5 << 32 | node).unwrap());
        let (mut own, other) = (Receipts::draw(), Receipts::draw());
        let receipt = own.issue(first, batch(2, 7));
        own.held.insert(second, other.issue(second, batch(1, 3)));
        own.former = vec![first, second];
        own.present = [3, 4].map(|node| RaftId::from_raw(5 << 32 | node).unwrap()).into();
        let without_indices = Receipts::decode(own.encode().split_last_chunk::<16>().unwrap().0);
        assert_eq!(without_indices.as_ref(), Some(&own));
        own.unchanged = Index::new(3)..=Index::new(7);
        let read = Receipts::decode(&own.encode()).unwrap();
        assert_eq!(read, own);
        assert!(read.has_issued(&receipt) && !other.has_issued(&receipt));
        for members in [batch(2, 8), batch(3, 7)] {
            assert!(!read.has_issued(&Receipt { members, ..receipt }));
        }
        assert_eq!(Receipts::decode(&[1; 24]), None);

        own.note_copy();
        let copy = Receipts::decode(&own.encode()).unwrap();
        assert!(copy.has_issued_before_restore(&receipt) && !copy.has_issued(&receipt));
        assert!(!read.has_issued(&copy.issue(first, batch(2, 9))));
        own.drop_inherited();
        assert_eq!((copy.held.len(), own.held.len()), (1, 0));
    }

    #[test]
    fn the_file_of_a_release_names_only_former_members() {
        let former = RaftId::from_raw(5 << 32 | 2).unwrap();
        let file = [77, 0, 1, former.get(), 3, 7].map(u64::to_le_bytes);
        let read = Receipts::decode(file.as_flattened()).unwrap();
        assert_eq!((read.former, read.present), (vec![former], BTreeSet::new()));
        assert_eq!(read.unchanged, Index::new(3)..=Index::new(7));
    }

    #[test]
    fn s39_a_backup_recognises_the_receipts_of_all_later_copies() {
        let members = LogId { term: Term::new(2), index: Index::new(7) };
        let issuer = RaftId::from_raw(5 << 32 | 1).unwrap();
        let mut backup = Receipts::draw();
        let mut moved = backup.clone();
        backup.note_copy();
        for _ in 0..2 * OLD_KEYS_MAX {
            moved.note_copy();
            let receipt = moved.issue(issuer, members);
            assert!(backup.is_from_any_copy(&receipt) && !backup.has_issued(&receipt));
        }
        assert_eq!(moved.old_keys.len(), OLD_KEYS_MAX);
        assert!(!backup.is_from_any_copy(&Receipts::draw().issue(issuer, members)));
    }
}
