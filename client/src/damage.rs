//! What a client reports about a node that returned damaged bytes.

use std::collections::HashSet;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use loglog_proto::entry::EntryError;
use loglog_proto::{NodeId, Offset};

use crate::error::Error;

/// A node returned damaged bytes. The reader gets the right ones from another node, if
/// there is one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    /// The node that returned them.
    pub node: NodeId,
    /// The address at which the node was reached.
    pub address: String,
    /// The damaged entry, or where one should begin.
    pub offset: Offset,
    /// What is wrong with it.
    pub what: EntryError,
    /// The node's answer to the report.
    pub offer: Offer,
}

/// A node's answer to a report of damage. It reads its own copy before it answers.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Offer {
    /// Its copy is undamaged: it was repaired meanwhile, or the bytes were damaged on
    /// their way here.
    Sound,
    /// Its copy is damaged, and it is repairing it from the other nodes.
    Repairing,
    /// Its copy is damaged and cannot be repaired now. The text says why, and what to do.
    Damaged(String),
    /// The node could not be asked: it is busy with another check, or gone.
    Failed(Error),
}

impl Offer {
    /// Whether the node itself found its copy damaged.
    #[must_use]
    pub const fn is_confirmed(&self) -> bool {
        matches!(self, Self::Repairing | Self::Damaged(_))
    }
}

impl fmt::Display for Offer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sound => f.write_str("it finds its copy sound now"),
            Self::Repairing => f.write_str("it repairs its copy from the other nodes"),
            Self::Damaged(why) => write!(f, "its copy stays damaged: {why}"),
            Self::Failed(error) => write!(f, "its repair could not be offered: {error}"),
        }
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { node, address, offset, what, offer } = self;
        write!(
            f,
            "node {node} at {address} gave damaged bytes at offset {offset} ({what}); {offer}"
        )
    }
}

type Tell = dyn Fn(&Damage) + Send + Sync;

/// The callback of [`ClientBuilder::on_damage`](crate::ClientBuilder::on_damage).
#[derive(Clone, Default)]
pub(crate) struct OnDamage(Option<Arc<Tell>>);

impl OnDamage {
    pub(crate) fn new(tell: impl Fn(&Damage) + Send + Sync + 'static) -> Self {
        Self(Some(Arc::new(tell)))
    }

    pub(crate) fn tell(&self, damage: &Damage) {
        if let Some(tell) = &self.0 {
            tell(damage);
        }
    }
}

impl fmt::Debug for OnDamage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_some() { "OnDamage" } else { "nobody" })
    }
}

/// Reports that are under way, for all reads of a client.
#[derive(Debug, Default)]
pub(crate) struct Offers {
    under_way: Mutex<HashSet<NodeId>>,
}

/// No other report to the node begins while this is held. The one that holds it may be given up.
pub(crate) struct Offering<'a>(&'a Offers, NodeId);

impl Offers {
    /// The right to report to this node, if no other report to it is under way.
    pub(crate) fn begin(&self, node: NodeId) -> Option<Offering<'_>> {
        let is_free = self.lock().insert(node);
        // An `Offering` that is made and dropped would end the other report's right.
        if is_free { Some(Offering(self, node)) } else { None }
    }

    fn lock(&self) -> MutexGuard<'_, HashSet<NodeId>> {
        self.under_way.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Offering<'_> {
    fn drop(&mut self) {
        self.0.lock().remove(&self.1);
    }
}

#[cfg(test)]
mod offer_tests {
    use super::*;

    #[test]
    fn a_second_report_to_a_node_is_declined_until_the_first_has_ended() {
        let (offers, node) = (Offers::default(), NodeId::new(1).unwrap());
        let first = offers.begin(node).unwrap();
        assert!(offers.begin(node).is_none());
        assert!(offers.begin(node).is_none());
        drop(first);
        assert!(offers.begin(node).is_some());
    }
}
