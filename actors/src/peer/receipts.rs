//! Receipts: an unknown peer proves to this node that this node's directory was reverted (S40).
//!
//! Each hello gives the listener a receipt for the members that the speaker has saved. Only
//! the speaker's directory has the key. So a receipt for members that a node does not know proves
//! that it has forgotten them, whoever shows it.

use std::collections::BTreeMap;

use loglog_proto::peer::Receipt;
use loglog_proto::{Index, RaftId};
use sha2::{Digest as _, Sha256};

/// The key of this directory, and the last receipt of each other member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Receipts {
    key: u64,
    pub(super) held: BTreeMap<RaftId, Receipt>,
}

impl Receipts {
    pub(super) fn draw() -> Self {
        Self { key: rand::random(), held: BTreeMap::new() }
    }

    pub(super) fn issue(&self, members: Index) -> Receipt {
        Receipt { members, tag: keyed_hash(members.get(), self.key) }
    }

    pub(super) fn has_issued(&self, receipt: Receipt) -> bool {
        self.issue(receipt.members) == receipt
    }

    /// The key, then Raft id, index and tag of each receipt, as little-endian u64.
    pub(super) fn encode(&self) -> Vec<u8> {
        let held = self.held.iter().flat_map(|(id, it)| [id.get(), it.members.get(), it.tag]);
        std::iter::once(self.key).chain(held).flat_map(u64::to_le_bytes).collect()
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let numbers: Vec<u64> =
            bytes.as_chunks().0.iter().map(|it| u64::from_le_bytes(*it)).collect();
        let (&key, held) = numbers.split_first()?;
        let held = held.as_chunks().0.iter().filter_map(|&[id, members, tag]| {
            Some((RaftId::from_raw(id)?, Receipt { members: Index::new(members), tag }))
        });
        Some(Self { key, held: held.collect() })
    }
}

/// The first 8 bytes of the SHA-256 of both numbers, all big-endian.
pub(super) fn keyed_hash(number: u64, key: u64) -> u64 {
    let hash = Sha256::digest([number.to_be_bytes(), key.to_be_bytes()].as_flattened());
    u64::from_be_bytes(*hash.first_chunk().expect("a hash has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn s40_a_receipt_outlasts_a_restart_and_counts_only_for_its_key_and_its_members() {
        let (mut own, other) = (Receipts::draw(), Receipts::draw());
        let receipt = own.issue(Index::new(7));
        own.held.insert(RaftId::from_raw(2 << 32 | 5).unwrap(), other.issue(Index::new(3)));
        let read = Receipts::decode(&own.encode()).unwrap();
        assert_eq!(read, own);
        assert!(read.has_issued(receipt) && !other.has_issued(receipt));
        assert!(!read.has_issued(Receipt { members: Index::new(8), ..receipt }));
        assert_eq!(Receipts::decode(&[1; 7]), None);
    }
}
