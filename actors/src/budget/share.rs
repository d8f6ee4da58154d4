//! Share: what one connection holds of something that all share, beyond what is its own.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use loglog_runtime::handle::Life;
use loglog_runtime::stats::lock;

/// An owner that holds more than one in so many units is the only one that is evicted.
const MUCH_SHARE: usize = 8;

/// Something that all connections share: bytes, or places.
#[derive(Clone, Debug)]
pub struct Pool(Arc<Mutex<Holders>>);

#[derive(Debug)]
struct Holders {
    free: usize,
    /// In the order in which they began to hold something.
    all: BTreeMap<u64, Holder>,
    next: u64,
}

#[derive(Debug)]
struct Holder {
    owner: u64,
    taken: usize,
    connection: Option<Life>,
}

/// One connection's share.
#[derive(Debug)]
pub struct Share {
    pool: Pool,
    /// Stands for the client's name, or else for its address.
    pub owner: u64,
    /// How much is its own, and never taken from the pool.
    own: usize,
    /// Its key among the holders. It was evicted if the pool lacks this key.
    key: Option<u64>,
    /// An eviction kills this connection. Otherwise it would hold the memory until its next turn.
    pub connection: Option<Life>,
    /// The same amount of what all connections of the client's name may hold.
    of_name: Option<Box<Self>>,
}

impl Pool {
    /// So much to share.
    #[must_use]
    pub fn new(units: usize) -> Self {
        Self(Arc::new(Mutex::new(Holders { free: units, all: BTreeMap::new(), next: 0 })))
    }

    /// A connection's share, of which `own` is always there.
    #[must_use]
    pub fn share(&self, own: usize) -> Share {
        Share { pool: self.clone(), owner: 0, own, key: None, connection: None, of_name: None }
    }
}

impl Holders {
    fn taken(&self, key: Option<u64>) -> usize {
        key.and_then(|key| self.all.get(&key)).map_or(0, |holder| holder.taken)
    }

    /// The owner that holds the most, if that is much.
    fn greediest(&self) -> Option<u64> {
        let mut held = BTreeMap::<u64, usize>::new();
        self.all.values().for_each(|it| *held.entry(it.owner).or_default() += it.taken);
        let total = self.free + held.values().sum::<usize>();
        let (owner, most) = held.into_iter().max_by_key(|(_, held)| *held)?;
        (most > total / MUCH_SHARE).then_some(owner)
    }

    /// Frees `lacking` more for a holder of `owner`. It evicts holders of the greediest owner, or
    /// else of all, the oldest first. Those younger than `key` go only if they are another, greedy
    /// owner's. Evicts none if that would not be enough.
    fn evict(&mut self, lacking: usize, key: Option<u64>, owner: u64) {
        let greediest = self.greediest();
        let before = key.filter(|_| greediest.is_none_or(|it| it == owner)).unwrap_or(u64::MAX);
        let (mut freed, mut evicted) = (0, Vec::new());
        for (key, holder) in self.all.range(..before) {
            if greediest.is_none_or(|it| it == holder.owner) {
                freed += holder.taken;
                evicted.push(*key);
            }
            if freed >= lacking {
                let evicted = evicted.iter().filter_map(|key| self.all.remove(key));
                evicted
                    .filter_map(|holder| holder.connection)
                    .for_each(|connection| connection.kill());
                self.free += freed;
                return;
            }
        }
    }
}

impl Share {
    /// From now on it is also taken from `pool`.
    pub fn limit_by(&mut self, pool: &Pool) {
        let mut of_name = pool.share(self.own + lock(&self.pool.0).taken(self.key));
        of_name.connection.clone_from(&self.connection);
        self.of_name = Some(Box::new(of_name));
    }

    /// How much it could hold just now.
    #[must_use]
    pub fn room(&self) -> usize {
        let of_name = self.of_name.as_ref().map_or(usize::MAX, |share| share.room());
        let holders = lock(&self.pool.0);
        of_name.min(self.own + holders.taken(self.key) + holders.free)
    }

    /// Makes it as large as `wanted`, or returns what is not wanted any more. False: there is not
    /// so much, and it stays as it was; or it was evicted.
    #[must_use]
    pub fn resize(&mut self, wanted: usize) -> bool {
        // All connections share a thread, so what `room` says is there.
        (wanted <= self.own || wanted <= self.room()) && self.insist(wanted)
    }

    /// As [`Share::resize`], but evicts other shares if need be.
    #[must_use]
    pub fn insist(&mut self, wanted: usize) -> bool {
        if self.of_name.as_mut().is_some_and(|it| !it.insist(wanted)) {
            return false;
        }
        let wanted = wanted.saturating_sub(self.own);
        if wanted == 0 && self.key.is_none() {
            return true;
        }
        let mut holders = lock(&self.pool.0);
        if self.key.is_some_and(|key| !holders.all.contains_key(&key)) {
            return false;
        }
        let taken = holders.taken(self.key);
        if wanted > taken + holders.free {
            let lacking = wanted - taken - holders.free;
            holders.evict(lacking, self.key, self.owner);
        }
        let Some(free) = (taken + holders.free).checked_sub(wanted) else { return false };
        let key = self.key.unwrap_or(holders.next);
        (holders.free, holders.next) = (free, holders.next + 1);
        self.key = (wanted > 0).then_some(key);
        match wanted {
            0 => holders.all.remove(&key),
            taken => holders.all.insert(
                key,
                Holder { owner: self.owner, taken, connection: self.connection.clone() },
            ),
        };
        true
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        let Some(key) = self.key else { return };
        let mut holders = lock(&self.pool.0);
        holders.free += holders.all.remove(&key).map_or(0, |holder| holder.taken);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_evicted(share: &Share) -> bool {
        share.key.is_some_and(|key| !lock(&share.pool.0).all.contains_key(&key))
    }

    /// Found by an adversary: beside clients that read nothing, the node closed one that read all.
    #[test]
    fn the_oldest_holders_are_evicted_for_one_that_insists() {
        let pool = Pool::new(90);
        let mut all = [(); 4].map(|()| pool.share(10));
        assert!(all[..3].iter_mut().all(|share| share.resize(40)));
        assert!(!all[0].insist(41), "none is older");
        assert!(!all[3].insist(101), "all of them would not be enough");
        assert!(all[3].insist(41));
        let evicted = all.each_ref().map(is_evicted);
        assert_eq!(evicted, [true, true, false, false]);
        assert!(!all[0].resize(0) && all[2].resize(69) && !all[2].resize(70));
        drop(all);
        assert_eq!(pool.share(0).room(), 90);
    }

    /// Found by an adversary, who was always younger than its victims: it connected again.
    #[test]
    fn the_owner_that_holds_most_is_evicted_first() {
        let pool = Pool::new(100);
        let mut all = [1, 2, 2, 2, 2].map(|owner| {
            let mut share = pool.share(0);
            share.owner = owner;
            share
        });
        assert!(all[..4].iter_mut().all(|share| share.resize(25)));
        assert!(all[4].insist(25) && all[0].insist(26));
        let evicted = all.each_ref().map(is_evicted);
        assert_eq!(evicted, [false, true, true, false, false]);
    }

    #[test]
    fn what_is_its_own_is_there_when_the_pool_is_empty() {
        let pool = Pool::new(100);
        let (mut greedy, mut modest) = (pool.share(10), pool.share(10));
        assert!(greedy.resize(110));
        assert!(!greedy.resize(111));
        assert!(modest.resize(10));
        assert!(!modest.resize(11));
        assert_eq!((greedy.room(), modest.room()), (110, 10));
        assert!(greedy.resize(50));
        assert!(modest.resize(70));
        drop(greedy);
        assert_eq!(modest.room(), 110);
        assert!(modest.resize(0));
        assert_eq!(pool.share(0).room(), 100);
    }
}
