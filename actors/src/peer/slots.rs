//! The connection tables of the peer port: one for each purpose, so that a member's link finds a
//! slot whatever others do.

use std::collections::HashMap;
use std::sync::OnceLock;

use loglog_core::log::control::MEMBERS_MAX;
use loglog_ingress::limits::peer::{COPIES_MAX, HELLOS_MAX, LINKS_MAX, UNIDENTIFIED_MAX};
use loglog_ingress::{ConnectionTable, LimitCounter, Owner, Slot};
use loglog_proto::RaftId;
use parking_lot::Mutex;

/// All connections together.
pub(super) const CONNECTIONS_MAX: usize =
    2 * UNIDENTIFIED_MAX + MEMBERS_MAX * (HELLOS_MAX + COPIES_MAX + LINKS_MAX);

/// The tables. They outlive the listener's restarts.
#[derive(Default)]
pub struct PeerSlots {
    tables: Mutex<HashMap<Purpose, ConnectionTable>>,
    full: OnceLock<LimitCounter>,
}

/// What a connection is for, as far as that is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Purpose {
    /// It has said nothing.
    Silent,
    /// It waits for the answer to a hello in the name of this member, or, with `None`, in any other
    /// name. If the member hangs, that takes seconds.
    Greeted(Option<RaftId>),
    /// What a member copies, and its hellos once they are expected.
    Copies(RaftId),
    /// What brings a member's Raft messages.
    Link(RaftId),
}

impl PeerSlots {
    /// A slot for a connection from `address`.
    ///
    /// A hello never evicts one from its own address or one that names a member: otherwise none of
    /// a flood would live long enough to be judged. Judging a false hello tells this node which one
    /// to expect from the member, whose next attempt then finds a slot.
    pub(super) fn admit(&self, purpose: Purpose, address: Owner) -> Option<Slot> {
        let mut tables = self.tables.lock();
        tables.retain(|_, table| table.count() > 0);
        let table = tables.entry(purpose);
        let of = |max| table.or_insert_with(|| self.new_table(max));
        match purpose {
            Purpose::Silent => of(UNIDENTIFIED_MAX).admit(address),
            Purpose::Greeted(None) => of(UNIDENTIFIED_MAX).admit_sparing_own(address),
            Purpose::Greeted(Some(_)) => of(HELLOS_MAX).admit_sparing_own(Owner::SERVER),
            Purpose::Copies(_) => of(COPIES_MAX).admit(address),
            Purpose::Link(_) => of(LINKS_MAX).admit(address),
        }
    }

    /// Counts each connection that finds its table full.
    pub(super) fn count_in(&self, counter: LimitCounter) {
        self.full.get_or_init(|| counter);
    }

    fn new_table(&self, max: usize) -> ConnectionTable {
        let table = ConnectionTable::new(max, max);
        if let Some(full) = self.full.get() {
            table.count_in(full.clone(), full.clone());
        }
        table
    }

    pub(super) fn count(&self) -> usize {
        self.tables.lock().values().map(ConnectionTable::count).sum()
    }
}
