//! The table of connections: how many a port has, and which one is closed for a new one.
//!
//! The busiest owner loses the connection that it has not used for the longest time. Connections
//! that have not said who they are have a cap of their own, and beyond it only replace each other.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use loglog_platform::clock::now_us;
use parking_lot::Mutex;
use tokio::sync::SetOnce;

use crate::Owner;
use crate::limits::{FEW_CONNECTIONS, IN_USE_US};

/// The slots of one port. Clones share them, also among threads.
#[derive(Clone, Debug)]
pub struct ConnectionTable(Arc<Mutex<Table>>);

/// One connection's slot. It is free again when this is dropped.
#[derive(Debug)]
pub struct Slot {
    table: ConnectionTable,
    number: u64,
    address: Owner,
    /// Set once the connection is identified.
    owner: std::sync::OnceLock<Owner>,
    usage: Arc<Usage>,
}

#[derive(Debug, Default)]
struct Table {
    max: usize,
    unidentified_max: usize,
    identified: Group,
    unidentified: Group,
    counter: u64,
}

#[derive(Debug, Default)]
struct Group {
    owners: HashMap<Owner, BTreeMap<u64, Arc<Usage>>>,
    len: usize,
}

#[derive(Debug)]
struct Usage {
    used_us: AtomicU64,
    /// Set when the slot is lost: to true if it went to another connection.
    is_evicted: SetOnce<bool>,
}

/// A connection that may be evicted. The greatest goes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    weight: usize,
    used_us: Reverse<u64>,
    number: Reverse<u64>,
    owner: Owner,
}

impl ConnectionTable {
    /// A table of `max` slots, of which unidentified connections may have `unidentified_max`.
    #[must_use]
    pub fn new(max: usize, unidentified_max: usize) -> Self {
        Self(Arc::new(Mutex::new(Table { max, unidentified_max, ..Table::default() })))
    }

    /// How many slots there are.
    #[must_use]
    pub fn max(&self) -> usize {
        self.0.lock().max
    }

    /// How many slots are taken.
    #[must_use]
    pub fn count(&self) -> usize {
        self.0.lock().count()
    }

    /// A slot for a new connection from `address`, for which another may be evicted. `None` if
    /// that one is in use, and its owner has no more connections than this address would have.
    #[must_use]
    pub fn admit(&self, address: Owner) -> Option<Slot> {
        self.admit_at(address, now_us(), |_| true)
    }

    /// As [`ConnectionTable::admit`], but evicts no connection from the same address.
    #[must_use]
    pub fn admit_sparing_own(&self, address: Owner) -> Option<Slot> {
        self.admit_at(address, now_us(), |other| other != address)
    }

    fn admit_at(
        &self,
        address: Owner,
        now_us: u64,
        may_lose: impl Fn(Owner) -> bool,
    ) -> Option<Slot> {
        let mut table = self.0.lock();
        if table.count() >= table.max || table.unidentified.len >= table.unidentified_max {
            let victim = table.choose(address, now_us).filter(|it| may_lose(it.owner))?;
            let usage = table.remove(victim.owner, victim.number.0)?;
            let _ = usage.is_evicted.set(true);
        }
        table.counter += 1;
        let number = table.counter;
        let usage = Arc::new(Usage { used_us: now_us.into(), is_evicted: SetOnce::new() });
        table.unidentified.insert(address, number, Arc::clone(&usage));
        Some(Slot { table: self.clone(), number, address, owner: Default::default(), usage })
    }
}

impl Table {
    const fn count(&self) -> usize {
        self.identified.len + self.unidentified.len
    }

    /// The connection that is closed for one from `address`.
    fn choose(&self, address: Owner, now_us: u64) -> Option<Candidate> {
        let unidentified = self.unidentified.candidate();
        if self.unidentified.len >= self.unidentified_max {
            return unidentified;
        }
        let own = self.identified.count_of(address) + self.unidentified.count_of(address);
        let identified = self.identified.candidate().filter(|it| {
            it.used_us.0 + IN_USE_US <= now_us || self.identified.count_of(it.owner) > own + 1
        });
        identified.max(unidentified)
    }

    fn remove(&mut self, owner: Owner, number: u64) -> Option<Arc<Usage>> {
        self.identified.remove(owner, number).or_else(|| self.unidentified.remove(owner, number))
    }
}

impl Group {
    fn count_of(&self, owner: Owner) -> usize {
        self.owners.get(&owner).map_or(0, BTreeMap::len)
    }

    fn candidate(&self) -> Option<Candidate> {
        let all = self.owners.iter().flat_map(|(owner, connections)| {
            connections.iter().map(|(number, usage)| Candidate {
                weight: connections.len().max(FEW_CONNECTIONS),
                used_us: Reverse(usage.used_us.load(Relaxed)),
                number: Reverse(*number),
                owner: *owner,
            })
        });
        all.max()
    }

    fn insert(&mut self, owner: Owner, number: u64, usage: Arc<Usage>) {
        self.owners.entry(owner).or_default().insert(number, usage);
        self.len += 1;
    }

    fn remove(&mut self, owner: Owner, number: u64) -> Option<Arc<Usage>> {
        let connections = self.owners.get_mut(&owner)?;
        let usage = connections.remove(&number)?;
        if connections.is_empty() {
            self.owners.remove(&owner);
        }
        self.len -= 1;
        Some(usage)
    }
}

impl Slot {
    /// For whom the connection counts.
    #[must_use]
    pub fn owner(&self) -> Owner {
        self.owner.get().copied().unwrap_or(self.address)
    }

    /// The connection has shown that it belongs here, and to whom. Only the first call counts.
    pub fn identify(&self, owner: Owner) {
        self.owner.get_or_init(|| {
            let mut table = self.table.0.lock();
            if let Some(usage) = table.unidentified.remove(self.address, self.number) {
                table.identified.insert(owner, self.number, usage);
            }
            owner
        });
    }

    /// The client has asked for something at this time of [`now_us`]. This takes no lock.
    pub fn note_use(&self, now_us: u64) {
        self.usage.used_us.store(now_us, Relaxed);
    }

    /// Waits until the slot is evicted (true) or dropped (false). The caller must close an evicted
    /// connection.
    pub fn is_evicted(&self) -> impl Future<Output = bool> + use<> {
        let usage = Arc::clone(&self.usage);
        async move { *usage.is_evicted.wait().await }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.table.0.lock().remove(self.owner(), self.number);
        let _ = self.usage.is_evicted.set(false);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;
    use crate::owner::numbered;

    fn connect(table: &ConnectionTable, address: usize, now_us: u64) -> Option<Slot> {
        table.admit_at(numbered(address), now_us, |_| true)
    }

    fn identified(table: &ConnectionTable, owners: impl Iterator<Item = usize>) -> Vec<Slot> {
        let slot = |owner| connect(table, 99, 0).inspect(|it| it.identify(numbered(owner)));
        owners.map(slot).map(Option::unwrap).collect()
    }

    fn evicted(slots: &[Slot]) -> Vec<usize> {
        (0..slots.len()).filter(|at| slots[*at].is_evicted().now_or_never().is_some()).collect()
    }

    #[test]
    fn the_busiest_owner_loses_its_idlest_connection_even_if_that_is_in_use() {
        let table = ConnectionTable::new(12, 4);
        let slots = identified(&table, [1, 1].into_iter().chain([2; 10]));
        slots[2..].iter().for_each(|slot| slot.note_use(9));
        slots[7].note_use(8);
        let new = connect(&table, 3, 10).unwrap();
        assert_eq!((evicted(&slots), table.count()), (vec![7], 12));
        drop((slots, new));
        assert_eq!(table.count(), 0);
    }

    #[test]
    fn an_owner_replaces_only_its_idle_connections() {
        let table = ConnectionTable::new(3, 3);
        let slots = identified(&table, [1; 3].into_iter());
        assert!(connect(&table, 1, IN_USE_US - 1).is_none());
        assert!(connect(&table, 1, IN_USE_US).is_some());
        assert_eq!(evicted(&slots), [0]);
    }

    #[test]
    fn among_owners_with_few_connections_the_idlest_goes() {
        let table = ConnectionTable::new(4, 4);
        let slots = identified(&table, [1, 1, 1, 2].into_iter());
        slots[..3].iter().for_each(|slot| slot.note_use(1));
        assert!(connect(&table, 3, 2 * IN_USE_US).is_some());
        assert_eq!(evicted(&slots), [3]);
    }

    #[test]
    fn silent_connections_replace_only_those_of_their_own_address() {
        let table = ConnectionTable::new(40, 20);
        let mut slots = identified(&table, [1; 20].into_iter());
        slots.extend(connect(&table, 2, 0));
        slots.extend((0..100).flat_map(|_| connect(&table, 3, IN_USE_US)));
        assert_eq!(evicted(&slots), (21..102).collect::<Vec<_>>());
        assert!(table.admit_sparing_own(numbered(3)).is_none());
        assert!(table.admit_sparing_own(numbered(2)).is_some());
    }
}
