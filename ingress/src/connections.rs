//! The table of connections: how many a port has, and which one is closed for a new one.
//!
//! The busiest owner loses the connection that it has not used for the longest time. Connections
//! that have not said who they are have a cap of their own, and beyond it only replace each other.
//! Among these, one that has stalled goes first, and a handshake that makes progress stays.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use loglog_platform::clock::now_us;
use parking_lot::Mutex;
use tokio::sync::{Notify, SetOnce};
use tokio::time::{Instant, timeout};

use crate::limits::{FEW_CONNECTIONS, IN_USE_US, STALL_CHECK_INTERVAL, STALLED_AFTER_US};
use crate::{LimitCounter, Owner};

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
    /// Count how often `max` and `unidentified_max` are met.
    full: LimitCounter,
    unidentified_full: LimitCounter,
    freed: Arc<Notify>,
}

#[derive(Debug, Default)]
struct Group {
    owners: HashMap<Owner, BTreeMap<u64, Arc<Usage>>>,
    len: usize,
}

#[derive(Debug)]
struct Usage {
    used_us: AtomicU64,
    /// Since when the server waits for the client. The maximum while it does not.
    silent_since_us: AtomicU64,
    is_protected: AtomicBool,
    /// Set when the slot is lost: to true if it went to another connection.
    is_evicted: SetOnce<bool>,
}

/// What an unidentified connection does. The greatest is evicted first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    /// The server has spent time on it, which an eviction would waste.
    Protected,
    /// It has just come, or waits for the server.
    New,
    Stalled,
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

    /// Counts each connection that finds all slots taken in `full`, and each that finds only those
    /// for unidentified connections taken in `unidentified_full`.
    pub fn count_in(&self, full: LimitCounter, unidentified_full: LimitCounter) {
        let mut table = self.0.lock();
        (table.full, table.unidentified_full) = (full, unidentified_full);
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
    /// that one is in use or protected, and its owner is no busier than this address.
    #[must_use]
    pub fn admit(&self, address: Owner) -> Option<Slot> {
        self.admit_or_refuse(address, now_us(), |_| true)
    }

    /// As [`ConnectionTable::admit`], but evicts no connection from the same address.
    #[must_use]
    pub fn admit_sparing_own(&self, address: Owner) -> Option<Slot> {
        self.admit_or_refuse(address, now_us(), |other| other != address)
    }

    /// As [`ConnectionTable::admit`], but for up to `patience` it waits for a free slot rather than
    /// evict a connection that has not stalled. Only one task may wait at a time.
    pub(crate) async fn admit_within(&self, address: Owner, patience: Duration) -> Option<Slot> {
        let (deadline, freed) = (Instant::now() + patience, Arc::clone(&self.0.lock().freed));
        if patience.is_zero() {
            return self.admit(address);
        }
        let admit = || self.admit_at(address, now_us(), Stage::Stalled, |_| true);
        let counter = match admit() {
            Ok(slot) => return Some(slot),
            Err(counter) => counter,
        };
        let waiting = async {
            while Instant::now() < deadline {
                let _ = timeout(STALL_CHECK_INTERVAL, freed.notified()).await;
                if let Ok(slot) = admit() {
                    return Some(slot);
                }
            }
            self.admit(address)
        };
        counter.note_wait(address, waiting).await
    }

    fn admit_or_refuse(
        &self,
        address: Owner,
        now_us: u64,
        may_lose: impl Fn(Owner) -> bool,
    ) -> Option<Slot> {
        self.admit_at(address, now_us, Stage::New, may_lose).map_err(|it| it.note(address)).ok()
    }

    /// Evicts an unidentified connection before the stage `least` only from a much busier owner.
    /// Without a slot, returns the counter of the limit that is in the way.
    fn admit_at(
        &self,
        address: Owner,
        now_us: u64,
        least: Stage,
        may_lose: impl Fn(Owner) -> bool,
    ) -> Result<Slot, LimitCounter> {
        let (mut table, mut evicted) = (self.0.lock(), None);
        if let Some(counter) = table.limit_met() {
            let victim = table.choose(address, now_us, least).filter(|it| may_lose(it.owner));
            let Some(Candidate { owner, number, .. }) = victim else { return Err(counter) };
            let usage = table.remove(owner, number.0).expect("a candidate is in the table");
            let _ = usage.is_evicted.set(true);
            evicted = Some((counter, owner));
        }
        table.counter += 1;
        let number = table.counter;
        let usage = Arc::new(Usage {
            used_us: now_us.into(),
            silent_since_us: now_us.into(),
            is_protected: false.into(),
            is_evicted: SetOnce::new(),
        });
        table.unidentified.insert(address, number, Arc::clone(&usage));
        drop(table);
        if let Some((counter, owner)) = evicted {
            counter.note(owner);
        }
        Ok(Slot { table: self.clone(), number, address, owner: Default::default(), usage })
    }
}

impl Table {
    const fn count(&self) -> usize {
        self.identified.len + self.unidentified.len
    }

    fn limit_met(&self) -> Option<LimitCounter> {
        if self.count() >= self.max {
            return Some(self.full.clone());
        }
        (self.unidentified.len >= self.unidentified_max).then(|| self.unidentified_full.clone())
    }

    /// The connection that is closed for one from `address`.
    fn choose(&self, address: Owner, now_us: u64, least: Stage) -> Option<Candidate> {
        let unidentified = self.choose_unidentified(address, now_us, least);
        if self.unidentified.len >= self.unidentified_max {
            return unidentified;
        }
        let own = self.identified.count_of(address) + self.unidentified.count_of(address);
        let identified = self.identified.candidates().map(|(it, _)| it).max().filter(|it| {
            it.used_us.0 + IN_USE_US <= now_us || self.identified.count_of(it.owner) > own + 1
        });
        identified.max(unidentified)
    }

    fn choose_unidentified(&self, address: Owner, now_us: u64, least: Stage) -> Option<Candidate> {
        let group = &self.unidentified;
        let staged = group.candidates().map(|(it, usage)| (it, usage.stage(now_us)));
        let (victim, stage) = staged.max_by_key(|&(it, stage)| {
            // Of the protected ones, the newest is the furthest from its end.
            (it.weight, stage, (stage == Stage::Protected).then_some(it.number.0), it)
        })?;
        // The addresses of one crowd have about as many connections each, and leave each other
        // alone.
        let margin = FEW_CONNECTIONS.min(self.unidentified_max / 2);
        let is_much_busier = group.count_of(victim.owner) > 2 * group.count_of(address) + margin;
        (stage >= least || is_much_busier).then_some(victim)
    }

    fn remove(&mut self, owner: Owner, number: u64) -> Option<Arc<Usage>> {
        self.identified.remove(owner, number).or_else(|| self.unidentified.remove(owner, number))
    }
}

impl Group {
    fn count_of(&self, owner: Owner) -> usize {
        self.owners.get(&owner).map_or(0, BTreeMap::len)
    }

    fn candidates(&self) -> impl Iterator<Item = (Candidate, &Usage)> {
        self.owners.iter().flat_map(|(owner, connections)| {
            connections.iter().map(|(number, usage)| {
                let candidate = Candidate {
                    weight: connections.len().max(FEW_CONNECTIONS),
                    used_us: Reverse(usage.used_us.load(Relaxed)),
                    number: Reverse(*number),
                    owner: *owner,
                };
                (candidate, &**usage)
            })
        })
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

impl Usage {
    fn stage(&self, now_us: u64) -> Stage {
        if self.is_protected.load(Relaxed) {
            Stage::Protected
        } else if now_us.saturating_sub(self.silent_since_us.load(Relaxed)) < STALLED_AFTER_US {
            Stage::New
        } else {
            Stage::Stalled
        }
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

    /// The connection makes progress. While it is unidentified, only an owner with far fewer
    /// connections can evict it. The caller must limit its time.
    pub fn protect(&self) {
        self.usage.is_protected.store(true, Relaxed);
    }

    /// The connection waits for the server, and so does not stall.
    pub(crate) fn wait_for_turn(&self) {
        self.usage.silent_since_us.store(u64::MAX, Relaxed);
    }

    /// The connection stalls if its client stays silent from now on. This ends its protection.
    pub(crate) fn wait_for_client(&self) {
        self.usage.silent_since_us.store(now_us(), Relaxed);
        self.usage.is_protected.store(false, Relaxed);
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
        let mut table = self.table.0.lock();
        table.remove(self.owner(), self.number);
        table.freed.notify_one();
        let _ = self.usage.is_evicted.set(false);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;
    use crate::LimitCounters;
    use crate::counted::node::{CONNECTIONS, HELLOS};
    use crate::owner::numbered;

    fn connect(table: &ConnectionTable, address: usize, now_us: u64) -> Option<Slot> {
        table.admit_or_refuse(numbered(address), now_us, |_| true)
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

    fn protected(table: &ConnectionTable, addresses: impl Iterator<Item = usize>) -> Vec<Slot> {
        addresses
            .map(|address| connect(table, address, 0).inspect(Slot::protect).unwrap())
            .collect()
    }

    #[test]
    fn a_protected_connection_goes_only_for_a_much_lighter_owner_and_the_newest_first() {
        let table = ConnectionTable::new(40, 40);
        let slots = protected(&table, [1; 24].into_iter().chain([2; 16]));
        assert!(connect(&table, 1, u64::MAX).is_none() && connect(&table, 2, u64::MAX).is_none());
        assert!(connect(&table, 3, 0).is_some());
        assert_eq!(evicted(&slots), [23]);
    }

    #[test]
    fn a_patient_connection_evicts_only_one_whose_client_has_stalled() {
        let table = ConnectionTable::new(3, 3);
        let slots = [0, 1, 2].map(|now_us| connect(&table, 1, now_us).unwrap());
        slots[0].protect();
        slots[1].wait_for_turn();
        let patient = |now_us| table.admit_at(numbered(1), now_us, Stage::Stalled, |_| true);
        assert!(patient(STALLED_AFTER_US).is_err());
        assert!(patient(2 * STALLED_AFTER_US).is_ok());
        assert_eq!(evicted(&slots), [2]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_waits_for_a_slot_until_its_patience_ends() {
        let (table, patience) = (ConnectionTable::new(2, 2), Duration::from_secs(2));
        let (mut slots, began) = (protected(&table, [1; 2].into_iter()), Instant::now());
        assert!(table.admit_within(numbered(1), patience).await.is_none());
        assert!(began.elapsed() >= patience);
        let mut waiting = table.admit_within(numbered(1), patience).boxed();
        assert!((&mut waiting).now_or_never().is_none());
        slots.pop();
        assert!(waiting.now_or_never().unwrap().is_some() && evicted(&slots).is_empty());
    }

    #[test]
    fn evictions_and_refusals_count_for_the_limit_that_was_met() {
        let counters = LimitCounters::default();
        let table = ConnectionTable::new(3, 2);
        table.count_in(counters.of(CONNECTIONS), counters.of(HELLOS));
        let silent = [0; 3].map(|_| connect(&table, 1, 0).unwrap());
        silent[1..].iter().for_each(|slot| slot.identify(numbered(1)));
        let _last = identified(&table, [1].into_iter());
        assert!(connect(&table, 1, 0).is_none() && connect(&table, 1, IN_USE_US).is_some());
        assert_eq!(counters.counts(), [("connections", 2), ("hellos", 1)]);
    }
}
