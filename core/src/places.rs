//! Places: who may stay connected, and who gives way to a newcomer when every place is taken.
//!
//! Any number of clients may share an address: many live behind one address translation. What
//! counts is who has more than others once there is no place left. Then a connection of the address
//! with the most connections goes, if it has many: the one that was silent for the longest. So a
//! newcomer finds a place however many others hold one and do nothing with it.
//!
//! Never:  closes a connection, or reads a clock: the caller does, and says how long each was
//!         silent.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};
use std::hash::Hash;

/// A connection silent for less is in use, and gives way only to an address that has fewer places.
/// It is so short that a flood of newcomers cannot fill all places within it.
const IDLE_MS: u64 = 100;

/// Of all places, connections that have not said hello may have one in so many, but always
/// [`STRANGERS_MIN`]: so that sockets that say nothing take no places from clients that are idle.
const STRANGERS_SHARE: usize = 4;
const STRANGERS_MIN: usize = 32;

/// Up to 1/512 of the places, the address with most is not singled out for eviction: it may be a
/// busy client among thousands of idle ones.
const FEW_SHARE: usize = 512;
/// If no address exceeds [`FEW_SHARE`], the idlest connection is evicted among the largest
/// addresses that together hold 1/8 of the places.
const HOLDERS_SHARE: usize = 8;

/// So many that give way are chosen at a time, since each choice looks at all connections.
const CHOSEN_AT_ONCE: usize = 64;

/// Numbers connections; later ones are greater.
type Connection = u64;

/// The places of one listening socket. `A` tells addresses apart.
#[derive(Debug)]
pub struct Places<A> {
    max: usize,
    taken: HashMap<Connection, A>,
    /// How many each address has.
    counts: HashMap<A, usize>,
    strangers: Strangers<A>,
    /// Those that give way next, the last one first.
    chosen: Vec<Connection>,
}

/// Connections that have not said hello.
#[derive(Debug)]
struct Strangers<A> {
    count: usize,
    by_address: HashMap<A, BTreeSet<Connection>>,
    /// For each address how many it has, and its oldest one. The last gives way next.
    ranks: BTreeSet<(usize, Reverse<Connection>)>,
}

impl<A: Copy + Eq + Hash> Strangers<A> {
    fn change(&mut self, address: A, change: impl FnOnce(&mut BTreeSet<Connection>) -> bool) {
        let rank = |own: &BTreeSet<_>| own.first().map(|oldest| (own.len(), Reverse(*oldest)));
        let own = self.by_address.entry(address).or_default();
        if let Some(before) = rank(own) {
            self.ranks.remove(&before);
        }
        self.count -= own.len();
        change(own);
        self.count += own.len();
        self.ranks.extend(rank(own));
        if own.is_empty() {
            self.by_address.remove(&address);
        }
    }
}

impl<A: Copy + Eq + Hash> Places<A> {
    /// `max` places, all free.
    #[must_use]
    pub fn new(max: usize) -> Self {
        let strangers = Strangers { count: 0, by_address: HashMap::new(), ranks: BTreeSet::new() };
        Self { max, taken: HashMap::new(), counts: HashMap::new(), strangers, chosen: Vec::new() }
    }

    /// How many there are.
    #[must_use]
    pub const fn max(&self) -> usize {
        self.max
    }

    /// How many are not taken.
    #[must_use]
    pub fn free(&self) -> usize {
        self.max.saturating_sub(self.taken.len())
    }

    /// Which connection must go before one from `address` can have a place; `Ok(None)`: none.
    /// `silence` says for how many milliseconds a connection has asked for nothing.
    ///
    /// # Errors
    /// All places are in use, by addresses that have no more of them than this one.
    pub fn make_room(
        &mut self,
        address: A,
        silence: impl Fn(Connection) -> u64,
    ) -> Result<Option<Connection>, AllInUse> {
        let strangers_max = (self.max / STRANGERS_SHARE).max(STRANGERS_MIN);
        if self.strangers.count >= strangers_max {
            return Ok(self.strangers.ranks.last().map(|(_, Reverse(oldest))| *oldest));
        }
        if self.taken.len() < self.max {
            return Ok(None);
        }
        let is_idle = |connection: &Connection| silence(*connection) >= IDLE_MS;
        while let Some(next) = self.chosen.pop() {
            if self.taken.contains_key(&next) && is_idle(&next) {
                return Ok(Some(next));
            }
        }
        let most = self.counts.values().copied().max().unwrap_or(0);
        let has_fewer = self.counts.get(&address).copied().unwrap_or(0) + 1 < most;
        let least = if most > self.max / FEW_SHARE { most } else { self.evictable_count_min() };
        let may_go = |(connection, address): &(&Connection, &A)| {
            let count = self.counts.get(address).copied().unwrap_or(0);
            count == most || count >= least && is_idle(connection)
        };
        let mut silent: Vec<(u64, Connection)> =
            self.taken.iter().filter(may_go).map(|(it, _)| (silence(*it), *it)).collect();
        silent.sort_unstable();
        let (longest, first) = silent.pop().ok_or(AllInUse)?;
        if longest < IDLE_MS && !has_fewer {
            return Err(AllInUse);
        }
        let others = silent.len().saturating_sub(CHOSEN_AT_ONCE - 1);
        self.chosen.extend(silent.drain(others..).map(|(_, connection)| connection));
        Ok(Some(first))
    }

    /// The fewest places of an address among those that [`HOLDERS_SHARE`] means.
    fn evictable_count_min(&self) -> usize {
        let mut counts: Vec<usize> = self.counts.values().copied().collect();
        counts.sort_unstable_by_key(|count| Reverse(*count));
        let mut held = 0;
        let is_enough = |count: &usize| {
            held += count;
            held >= self.max / HOLDERS_SHARE
        };
        counts.into_iter().find(is_enough).unwrap_or(0)
    }

    /// A connection takes a place.
    pub fn enter(&mut self, connection: Connection, address: A) {
        self.taken.insert(connection, address);
        *self.counts.entry(address).or_default() += 1;
        self.strangers.change(address, |own| own.insert(connection));
    }

    /// It has said hello.
    pub fn greet(&mut self, connection: Connection) {
        if let Some(address) = self.taken.get(&connection) {
            self.strangers.change(*address, |own| own.remove(&connection));
        }
    }

    /// It has said hello, and counts for `holder` in place of its address.
    pub fn greet_as(&mut self, connection: Connection, holder: A) {
        if self.taken.contains_key(&connection) {
            self.leave(connection);
            self.enter(connection, holder);
            self.greet(connection);
        }
    }

    /// It is gone, or about to go.
    pub fn leave(&mut self, connection: Connection) {
        self.greet(connection);
        let Some(address) = self.taken.remove(&connection) else { return };
        if let Some(count) = self.counts.get_mut(&address) {
            *count -= 1;
            if *count == 0 {
                self.counts.remove(&address);
            }
        }
    }
}

/// Every place is taken, by connections that are in use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("every place is taken by a connection that is in use")]
pub struct AllInUse;

#[cfg(test)]
mod tests {
    use super::*;

    /// Full: `addresses` have a connection each, numbered from 0, and all have said hello.
    fn full(addresses: &[u8]) -> Places<u8> {
        let mut places = Places::new(addresses.len());
        for (connection, address) in (0..).zip(addresses) {
            assert_eq!(places.make_room(*address, |_| 0), Ok(None));
            places.enter(connection, *address);
            places.greet(connection);
        }
        places
    }

    #[test]
    fn the_longest_silent_of_the_address_with_the_most_gives_way() {
        let mut places = full(&[1, 1, 2, 1]);
        let silence = |connection| [600, 900, 5000, 700][usize::try_from(connection).unwrap()];
        assert_eq!(places.make_room(2, silence), Ok(Some(1)));
        places.leave(1);
        places.enter(9, 2);
        places.greet(9);
    }

    #[test]
    fn connections_in_use_give_way_to_whoever_has_less_and_to_nobody_else() {
        let mut places = full(&[1, 1, 1]);
        assert_eq!(places.make_room(1, |_| 99), Err(AllInUse));
        assert_eq!(places.make_room(2, |it| it), Ok(Some(2)));
        let mut places = full(&[1, 2, 3]);
        assert_eq!(places.make_room(4, |_| 99), Err(AllInUse), "nobody has more than one");
    }

    /// Found by an adversary: beside 10,000 idle addresses, a busy client was evicted all the time.
    #[test]
    fn the_idlest_of_all_gives_way_if_no_address_has_many() {
        for (own, goes) in [(2, 1023), (3, 2)] {
            let mut places = Places::new(2 * FEW_SHARE);
            for connection in 0..1024 {
                places.enter(connection, if connection < own { 0 } else { connection });
                places.greet(connection);
            }
            assert_eq!(places.make_room(2000, |it| IDLE_MS + it), Ok(Some(goes)));
        }
    }

    /// Found by an adversary with 600 addresses: a client lost its only connection.
    #[test]
    fn a_single_connection_stays_beside_many_addresses_that_have_a_few() {
        let mut places = Places::new(2 * FEW_SHARE);
        for connection in 0..1024 {
            places.enter(connection, if connection < 1022 { connection / 2 } else { connection });
            places.greet(connection);
        }
        assert_eq!(places.make_room(2000, |it| IDLE_MS + it), Ok(Some(1021)));
    }

    #[test]
    fn many_give_way_one_after_the_other_and_those_that_spoke_again_stay() {
        let mut places = full(&[1; 100]);
        let silence = |connection| if connection == 98 { 0 } else { 1000 + connection };
        let mut gone = Vec::new();
        for newcomer in 100..150 {
            let goes =
                places.make_room(1, |it| if it < 100 { silence(it) } else { 0 }).unwrap().unwrap();
            places.leave(goes);
            places.enter(newcomer, 1);
            places.greet(newcomer);
            gone.push(goes);
        }
        let wanted: Vec<u64> = (49..100).rev().filter(|it| *it != 98).collect();
        assert_eq!(gone, wanted);
    }

    #[test]
    fn sockets_that_say_nothing_take_no_place_of_a_client() {
        let mut places = Places::new(100);
        for connection in 0..68 {
            places.enter(connection, 1);
            places.greet(connection);
        }
        for connection in 68..100 {
            assert_eq!(places.make_room(1, |_| 1000), Ok(None));
            places.enter(connection, 1);
        }
        assert_eq!(places.make_room(1, |_| 1000), Ok(Some(68)), "the oldest of them");
        places.leave(68);
        places.enter(68, 2);
        assert_eq!(places.make_room(1, |_| 1000), Ok(Some(69)), "of the address with the most");
    }
}
