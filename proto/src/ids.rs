//! Ids of clusters, nodes, writers and requests. Nothing here draws random numbers: the caller
//! passes them in.

use std::fmt;
use std::str::FromStr;

use serde::de::{Error as _, Unexpected};
use serde::{Deserialize, Deserializer, Serialize};

/// Names one log for ever. Printed as 16 hex digits, never zero.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(transparent)]
pub struct ClusterId(u64);

/// A node's number in its cluster, from 1, as people type it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(transparent)]
pub struct NodeId(u32);

/// The incarnation of a node's directory: random, never zero, never used again (S22).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(transparent)]
pub struct Incarnation(u32);

/// The source of appends: a random number that a client draws for each pipeline. Raft's own
/// entries have zero.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct WriterId(u64);

/// A writer's number for an append, greater than all before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Sequence(u64);

/// Relates a response to its request on one connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RequestId(u64);

/// A node as Raft knows it: node id in the low half, incarnation in the high half (S22).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(transparent)]
pub struct RaftId(u64);

/// Ids that must not be zero, also when they are deserialised.
macro_rules! not_zero {
    ($($name:ident($number:ident))*) => {$(
        impl $name {
            /// `None` for zero.
            #[must_use]
            pub const fn new(id: $number) -> Option<Self> {
                if id == 0 { None } else { Some(Self(id)) }
            }

            #[must_use]
            pub const fn get(self) -> $number {
                self.0
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                read_id(from, Self::new)
            }
        }
    )*};
}

/// Ids that may be any number.
macro_rules! any_number {
    ($($name:ident)*) => {$(
        impl $name {
            #[must_use]
            pub const fn new(number: u64) -> Self {
                Self(number)
            }

            #[must_use]
            pub const fn get(self) -> u64 {
                self.0
            }
        }
    )*};
}

not_zero! { ClusterId(u64) NodeId(u32) Incarnation(u32) }
any_number! { WriterId Sequence RequestId }

fn read_id<'de, D: Deserializer<'de>, N: Deserialize<'de> + Copy + Into<u64>, T>(
    from: D,
    new: impl FnOnce(N) -> Option<T>,
) -> Result<T, D::Error> {
    let raw = N::deserialize(from)?;
    new(raw).ok_or_else(|| {
        D::Error::invalid_value(Unexpected::Unsigned(raw.into()), &"an id that is not zero")
    })
}

impl<'de> Deserialize<'de> for RaftId {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        read_id(from, Self::from_raw)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{found}' is no {what}")]
pub struct ParseIdError {
    what: &'static str,
    found: String,
}

/// Odd, so a multiplication by it can be undone. It spreads ids that people chose, which differ in
/// few bits (Knuth, TAOCP 3, §6.4).
const SPREAD: u64 = 0x9e37_79b9_7f4a_7c15;
const SPREAD_INVERSE: u64 = 0xf1de_83e1_9937_733d;
const _: () = assert!(SPREAD.wrapping_mul(SPREAD_INVERSE) == 1);

impl ClusterId {
    /// The id of a new cluster that continues this one's log, as after a restore. It has 32 bits of
    /// ancestry in common with it (S45). `None` if `random` makes it zero or this id.
    #[must_use]
    pub fn descendant(self, random: u32) -> Option<Self> {
        let spread = self.ancestry() << 32 | u64::from(random);
        Self::new(spread.wrapping_mul(SPREAD_INVERSE)).filter(|new| *new != self)
    }

    /// Whether one is a [descendant](Self::descendant) of the other, or both are of a third.
    #[must_use]
    pub fn is_related_to(self, other: Self) -> bool {
        self != other && self.ancestry() == other.ancestry()
    }

    const fn ancestry(self) -> u64 {
        self.0.wrapping_mul(SPREAD) >> 32
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for ClusterId {
    type Err = ParseIdError;

    fn from_str(text: &str) -> Result<Self, ParseIdError> {
        let id = if text.len() <= 16 { u64::from_str_radix(text, 16).ok() } else { None };
        id.and_then(Self::new).ok_or_else(|| ParseIdError {
            what: "cluster id (1 to 16 hex digits, not zero)",
            found: text.to_owned(),
        })
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Incarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08x}", self.0)
    }
}

impl RaftId {
    #[must_use]
    pub const fn new(node: NodeId, incarnation: Incarnation) -> Self {
        Self((incarnation.0 as u64) << 32 | node.0 as u64)
    }

    /// `None` if either half is zero.
    #[must_use]
    #[expect(clippy::cast_possible_truncation, reason = "takes the halves apart")]
    pub const fn from_raw(raw: u64) -> Option<Self> {
        if raw as u32 == 0 || (raw >> 32) as u32 == 0 { None } else { Some(Self(raw)) }
    }

    #[must_use]
    pub const fn get(self) -> u64 {
        self.0
    }

    #[must_use]
    #[expect(clippy::cast_possible_truncation, reason = "takes the low half")]
    pub const fn node(self) -> NodeId {
        NodeId(self.0 as u32)
    }

    #[must_use]
    pub const fn incarnation(self) -> Incarnation {
        Incarnation((self.0 >> 32) as u32)
    }
}

impl fmt::Display for RaftId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.node(), self.incarnation())
    }
}

impl WriterId {
    /// The writer of Raft's own entries.
    pub const NONE: Self = Self(0);

    /// This id with the top 16 bits that a welcome names, if it names any.
    #[must_use]
    pub fn with_prefix(self, prefix: Option<u16>) -> Self {
        let low = (self.0 << 16 >> 16).max(1);
        prefix.map_or(self, |prefix| Self(u64::from(prefix) << 48 | low))
    }

    /// Its top 16 bits.
    #[must_use]
    pub const fn prefix(self) -> u16 {
        (self.0 >> 48) as u16
    }

    /// Whether it has these top 16 bits. Every id has the prefix `None`.
    #[must_use]
    pub fn has_prefix(self, prefix: Option<u16>) -> bool {
        prefix.is_none_or(|prefix| self.prefix() == prefix)
    }
}

impl fmt::Display for WriterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl fmt::Display for Sequence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn s45_descendants_are_related_and_chosen_ids_are_not() {
        let ids: Vec<ClusterId> = (1..=5000).filter_map(ClusterId::new).collect();
        for &id in &ids {
            let [child, sibling] = [1 << 8, 2 << 8].map(|random| id.descendant(random).unwrap());
            let grandchild = child.descendant(3 << 8).unwrap();
            assert!([id, child, sibling].iter().all(|other| grandchild.is_related_to(*other)));
            assert_eq!(ids.iter().filter(|other| child.is_related_to(**other)).count(), 1);
            assert!(!ids.iter().any(|other| id.is_related_to(*other)));
        }
    }

    #[test]
    fn a_raft_id_holds_both_halves() {
        let id = RaftId::new(NodeId(3), Incarnation(0xfeed_beef));
        assert_eq!((id.node(), id.incarnation()), (NodeId(3), Incarnation(0xfeed_beef)));
        assert_eq!(RaftId::from_raw(id.get()), Some(id));
        assert_eq!(RaftId::from_raw(3), None);
    }

    #[test]
    fn a_cluster_id_is_printed_as_it_is_parsed() {
        let id: ClusterId = "00000000000000ab".parse().unwrap();
        assert_eq!(id.to_string(), "00000000000000ab");
        for bad in ["", "0", "xyz", "10000000000000000", "-1"] {
            assert!(bad.parse::<ClusterId>().is_err(), "{bad}");
        }
    }
}
