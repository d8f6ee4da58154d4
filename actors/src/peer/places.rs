//! Places at the peer port: how many connections there are, and whose goes when another comes.
//!
//! Owns:   the list of connections that live.
//! Keeps:  a member always finds a place, whatever strangers do, and its link whatever else it
//!         does: each kind of connection has places of its own.
//! Never:  reads a byte.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use loglog_core::control::MEMBERS_MAX;
use loglog_platform::network;
use loglog_proto::RaftId;
use loglog_runtime::handle::Life;

use crate::access::oldest_of_most;

/// All connections together.
pub(super) const CONNECTIONS_MAX: usize =
    2 * STRANGERS_MAX + MEMBERS_MAX * (HELLOS_MAX + COPIES_MAX + LINKS_MAX);
/// Strangers that have said nothing. As many may wait for an answer to a hello in a name that is no
/// member's.
pub(super) const STRANGERS_MAX: usize = 32;
/// Unexpected hellos in one member's name: its link and two copies. It is asked about each, so
/// more would pass a flood on to it.
const HELLOS_MAX: usize = 4;
/// Of one member: a dozen for payloads, others for searches, and those that a broken network
/// has left behind.
const COPIES_MAX: usize = 32;
/// The two of its link, and those left behind.
const LINKS_MAX: usize = 8;

/// The places; they outlive the listener's restarts.
#[derive(Default)]
pub struct PeerPlaces(Mutex<Vec<Living>>);

/// A connection that lives, or did a moment ago.
struct Living {
    life: Life,
    place: PeerPlace,
}

/// Who has a place.
#[derive(Clone, Debug)]
pub(super) struct PeerPlace {
    /// Where it comes from.
    network: IpAddr,
    row: Arc<Mutex<Row>>,
}

/// With whom a connection shares places: it takes none from others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Row {
    /// Strangers that have said nothing.
    Silent,
    /// Strangers that wait for an answer to a hello in the name of this member, or, with `None`, in
    /// any other name. If the member hangs, that takes seconds.
    Greeted(Option<RaftId>),
    /// What a member copies, and its hellos once they are expected.
    Copies(RaftId),
    /// What brings a member's Raft messages.
    Link(RaftId),
}

impl Row {
    const fn places(self) -> usize {
        match self {
            Self::Silent | Self::Greeted(None) => STRANGERS_MAX,
            Self::Greeted(Some(_)) => HELLOS_MAX,
            Self::Copies(_) => COPIES_MAX,
            Self::Link(_) => LINKS_MAX,
        }
    }
}

impl PeerPlace {
    /// That of a stranger.
    pub(super) fn new(from: IpAddr) -> Self {
        Self { network: network(from), row: Arc::new(Mutex::new(Row::Silent)) }
    }

    fn row(&self) -> MutexGuard<'_, Row> {
        self.row.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl PeerPlaces {
    /// A stranger's connection takes a place; the one that has to give way ends.
    pub(super) fn enter(&self, place: PeerPlace, spawn: impl FnOnce() -> Life) {
        let mut living = self.lock();
        if let Some(at) = in_the_way(living.iter().map(|it| &it.place), Row::Silent, STRANGERS_MAX)
        {
            living.remove(at).life.kill();
        }
        living.push(Living { life: spawn(), place });
    }

    /// A connection has shown what it is for. True if it has a place there; another may have to
    /// end for it.
    ///
    /// A hello never evicts one from its own network or one that names a member:
    /// otherwise none of a flood would live long enough to be judged. Judging a false hello tells
    /// this node which one to expect from the member, whose next attempt then finds a place.
    pub(super) fn change(&self, place: &PeerPlace, row: Row) -> bool {
        if *place.row() == row {
            return true;
        }
        let mut living = self.lock();
        if let Some(at) = in_the_way(living.iter().map(|it| &it.place), row, row.places()) {
            match row {
                Row::Greeted(Some(_)) => return false,
                Row::Greeted(None) if living[at].place.network == place.network => return false,
                _ => living.remove(at).life.kill(),
            }
        }
        *place.row() = row;
        true
    }

    /// How many live.
    pub(super) fn count(&self) -> usize {
        self.lock().len()
    }

    /// Those that live.
    fn lock(&self) -> MutexGuard<'_, Vec<Living>> {
        let mut living = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        living.retain(|it| !it.life.has_ended());
        living
    }
}

/// Which place of a row must be given up before there is another, if there may be `max`.
fn in_the_way<'a>(
    places: impl Iterator<Item = &'a PeerPlace>,
    row: Row,
    max: usize,
) -> Option<usize> {
    let theirs: Vec<_> = places.enumerate().filter(|(_, place)| *place.row() == row).collect();
    if theirs.len() < max {
        return None;
    }
    oldest_of_most(theirs.iter().map(|(_, place)| place.network)).map(|at| theirs[at].0)
}

#[cfg(test)]
mod tests {
    use loglog_proto::{Incarnation, NodeId};

    use super::*;

    fn places(from: &[&str]) -> Vec<PeerPlace> {
        from.iter().map(|address| PeerPlace::new(address.parse().unwrap())).collect()
    }

    #[test]
    fn the_network_with_most_gives_way_and_only_to_its_like() {
        let many = ["fe80::1", "fe80::2", "fe80::3"].repeat(3);
        let places = places(&[&["10.0.0.1"][..], &many].concat());
        let of = |row, max| in_the_way(places.iter(), row, max);
        assert_eq!(of(Row::Silent, 11), None);
        assert_eq!(of(Row::Silent, 10), Some(1), "the oldest of one network");
        let member = RaftId::new(NodeId::new(7).unwrap(), Incarnation::new(1).unwrap());
        *places[1].row() = Row::Link(member);
        *places[3].row() = Row::Copies(member);
        assert_eq!(of(Row::Silent, 8), Some(0), "none has many");
        assert_eq!((of(Row::Copies(member), 2), of(Row::Copies(member), 1)), (None, Some(3)));
        assert_eq!(of(Row::Greeted(None), 1), None);
    }
}
