//! Lobby: connections that the kernel has handed over, and that are not served yet.
//!
//! The kernel's queue serves connections in order, and once it is full, a newcomer loses a second.
//! To accept and close takes a small part of the time that it takes to serve a connection. So the
//! lobby empties that queue, and lets the addresses take turns.
//!
//! Keeps:  a flood from one address delays a connection from another by one of its own. A flood
//!         from many closes no connection of a peer's address, as long as that has only a few.
//!         A connection holds little in the kernel: its receive buffer does not grow, and closing
//!         resets it. A [`WatchedSendHalf`](crate::WatchedSendHalf) undoes both where that is safe.
//!         A peer's connection releases its buffer at the hello, and always ends with a reset.
//! Never:  holds the receive buffer of a connection that still waits here: that may grow.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::io;
use std::net::{IpAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use loglog_platform::{Socket, network, reset_on_close};
use loglog_runtime::stats::lock;
use tokio::task::yield_now;

/// After so much work, in accepts, the thread's other tasks have a turn: a few milliseconds.
const WORK_PER_TURN: usize = 512;
/// To begin to serve a connection takes as long as so many accepts.
const SERVING_WORK: usize = 16;
/// So many connections are served from a full lobby before it closes any. A burst ends within this
/// count; a flood does not.
const BURST_MAX: usize = 128;
/// So many addresses are compared with a newcomer's. All would take too long in a flood from many.
const COMPARED_MAX: usize = 16;
/// An address with up to so many connections counts like one with a single one. A member opens
/// several at once, and would always lose them in a flood that has an address for each.
pub(super) const FEW: usize = 8;

/// The addresses of the peers that this node has reached last. They connect from there, too, unless
/// addresses are translated. This affects only eviction from the lobby, never who is believed.
#[derive(Clone, Debug, Default)]
pub(super) struct PeerAddresses(Arc<Mutex<VecDeque<IpAddr>>>);

impl PeerAddresses {
    pub(super) fn note(&self, address: IpAddr) {
        let mut all = lock(&self.0);
        all.retain(|it| *it != address);
        // Fewer than are compared, so that another address can always be chosen.
        all.truncate(COMPARED_MAX - 2);
        all.push_front(address);
    }
}

/// Accepts the connections of one port, in turns by address.
#[derive(Debug)]
pub struct Lobby {
    /// Accepts without the cost of entering each socket into the runtime.
    listener: TcpListener,
    /// The same socket, to wait for it.
    watched: tokio::net::TcpListener,
    waiting: ByAddress<TcpStream>,
    /// How many may always wait.
    places: usize,
    /// Connections that were served from a full lobby since it was last empty.
    served_full: usize,
    work: usize,
}

impl Lobby {
    /// A lobby in the current runtime, for a port that no node connects to. Each of its `places`
    /// takes a file descriptor.
    ///
    /// # Errors
    /// There is no file descriptor left.
    pub fn without_peers(listener: &TcpListener, places: usize) -> io::Result<Self> {
        Self::new(listener, places, PeerAddresses::default())
    }

    pub(super) fn new(
        listener: &TcpListener,
        places: usize,
        peers: PeerAddresses,
    ) -> io::Result<Self> {
        let listener = listener.try_clone()?;
        listener.set_nonblocking(true)?;
        reset_on_close(&listener)?;
        let watched = tokio::net::TcpListener::from_std(listener.try_clone()?)?;
        Ok(Self {
            listener,
            watched,
            waiting: ByAddress::new(peers),
            places,
            served_full: 0,
            work: 0,
        })
    }

    /// The next connection. Beyond the lobby's own places, `free` more may wait.
    ///
    /// # Errors
    /// There is no file descriptor left.
    pub async fn next(&mut self, free: usize) -> io::Result<Socket> {
        loop {
            if self.work >= WORK_PER_TURN {
                self.work = 0;
                yield_now().await;
            }
            if self.waiting.len == 0 {
                self.served_full = 0;
                let (socket, from) = self.watched.accept().await?;
                self.waiting.push(network(from.ip()), socket.into_std()?, self.places);
            }
            self.accept_all(self.places + free);
            while let Some(socket) = self.waiting.pop() {
                // A connection that was reset meanwhile has no address.
                if socket.peer_addr().is_ok() {
                    self.work += SERVING_WORK;
                    socket.set_nonblocking(true)?;
                    let socket = Socket::from(tokio::net::TcpStream::from_std(socket)?);
                    socket.hold_receive_buffer();
                    return Ok(socket);
                }
                self.work += 1;
                if self.work >= WORK_PER_TURN {
                    break;
                }
            }
        }
    }

    /// Takes what the kernel has, as far as this turn allows.
    fn accept_all(&mut self, places: usize) {
        while self.work < WORK_PER_TURN {
            if self.waiting.len >= places && self.served_full < BURST_MAX {
                self.served_full += 1;
                break;
            }
            // An error that lasts is reported once the lobby is empty.
            let Ok((socket, from)) = self.listener.accept() else { break };
            self.work += 1;
            self.waiting.push(network(from.ip()), socket, places);
        }
    }
}

/// A queue in which addresses take turns.
#[derive(Debug)]
struct ByAddress<S> {
    queues: HashMap<IpAddr, VecDeque<S>>,
    turns: VecDeque<IpAddr>,
    len: usize,
    peers: PeerAddresses,
}

impl<S> ByAddress<S> {
    fn new(peers: PeerAddresses) -> Self {
        Self { queues: HashMap::new(), turns: VecDeque::new(), len: 0, peers }
    }

    /// Beyond `max`, the address with most loses its oldest connection.
    fn push(&mut self, from: IpAddr, socket: S, max: usize) {
        let queue = self.queues.entry(from).or_default();
        if queue.is_empty() {
            self.turns.push_back(from);
        }
        queue.push_back(socket);
        self.len += 1;
        if self.len <= max {
            return;
        }
        let own = queue.len();
        let peers = lock(&self.peers.0);
        let weight = |it| (self.queues[it].len().max(FEW), !peers.contains(it));
        let next = self.turns.iter().take(COMPARED_MAX).map(weight).enumerate();
        let (at, (most, _)) = next.rev().max_by_key(|(_, weight)| *weight).unwrap_or_default();
        drop(peers);
        if own > most {
            self.queues.get_mut(&from).and_then(VecDeque::pop_front);
            self.len -= 1;
        } else {
            self.take(at);
        }
    }

    fn pop(&mut self) -> Option<S> {
        self.take(0)
    }

    /// Takes the oldest connection of the address whose turn is at `at`, which then is last.
    fn take(&mut self, at: usize) -> Option<S> {
        let from = self.turns.remove(at)?;
        let Entry::Occupied(mut queue) = self.queues.entry(from) else { return None };
        let socket = queue.get_mut().pop_front();
        if queue.get().is_empty() {
            queue.remove();
        } else {
            self.turns.push_back(from);
        }
        self.len -= 1;
        socket
    }
}

/// Given the addresses of connections, the oldest first: which one is closed for a newcomer. That
/// is the oldest of the address with most, or of all if none has more than [`FEW`].
pub(crate) fn oldest_of_most(mut all: impl Iterator<Item = IpAddr> + Clone) -> Option<usize> {
    let mut counts = HashMap::new();
    all.clone().for_each(|from| *counts.entry(from).or_insert(0) += 1);
    let most = counts.values().copied().max().filter(|most| *most > FEW);
    all.position(|from| most.is_none_or(|most| counts[&from] == most))
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};

    use super::*;

    #[test]
    fn a_flood_loses_its_own_connections_and_delays_others_by_one() {
        let (flood, other) = (IpAddr::from([10, 0, 0, 1]), IpAddr::from([10, 0, 0, 2]));
        let mut queue = ByAddress::new(PeerAddresses::default());
        (0..1000).for_each(|number| queue.push(flood, number, 20));
        (5000..5002).for_each(|number| queue.push(other, number, 20));
        (1000..2000).for_each(|number| queue.push(flood, number, 20));
        let served: Vec<_> = std::iter::from_fn(|| queue.pop()).collect();
        assert_eq!((served.len(), &served[..4]), (20, &[5000, 1982, 5001, 1983][..]));
        assert!(queue.len == 0 && queue.queues.is_empty());
    }

    /// Found by an adversary: no member could open the two connections of its link.
    #[test]
    fn a_few_connections_of_one_address_outlive_older_ones_of_many() {
        let mut all: Vec<_> = (0..20).map(|number| IpAddr::from([10, 0, 1, number])).collect();
        all.extend([IpAddr::from([10, 0, 0, 1]); FEW]);
        assert_eq!(oldest_of_most(all.iter().copied()), Some(0));
        let mut queue = ByAddress::new(PeerAddresses::default());
        all.iter().enumerate().for_each(|(at, from)| queue.push(*from, at, 20));
        assert_eq!(std::iter::from_fn(|| queue.pop()).min(), Some(FEW));
        all.push(IpAddr::from([10, 0, 0, 1]));
        assert_eq!(oldest_of_most(all.into_iter()), Some(20), "more than a few");
    }

    /// Found by an adversary: 20,000 connects a second kept a restarted member out.
    #[test]
    fn a_peer_outlives_a_flood_from_many_addresses_and_is_served_next() {
        let (peer, peers) = (IpAddr::from([10, 0, 0, 1]), PeerAddresses::default());
        peers.note(peer);
        let mut queue = ByAddress::new(peers);
        for number in 0..1000 {
            let from = if number == 500 { peer } else { IpAddr::V4(number.into()) };
            queue.push(from, number, 50);
        }
        assert_eq!(queue.pop(), Some(500_u32));
    }

    #[tokio::test]
    async fn a_burst_is_served_whole_and_more_than_that_only_with_free_places() {
        for (count, free, served) in [(100, 0, 100), (400, 400, 400), (400, 0, BURST_MAX + 4)] {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            rustix::net::listen(&listener, 1024).unwrap();
            let mut lobby = Lobby::without_peers(&listener, 4).unwrap();
            let connect = |_| TcpStream::connect(listener.local_addr().unwrap()).unwrap();
            let clients: Vec<_> = (0..count).map(connect).collect();
            for _ in 0..served {
                drop(lobby.next(free).await.unwrap());
            }
            assert_eq!(lobby.waiting.len, 0);
            for mut client in clients {
                client.set_read_timeout(Some(std::time::Duration::from_secs(10))).unwrap();
                let end = client.read(&mut [0]).map_err(|error| error.kind());
                assert!(matches!(end, Ok(0) | Err(io::ErrorKind::ConnectionReset)), "{end:?}");
                assert!(client.write(&[0]).is_err(), "the kernel has forgotten it");
            }
        }
    }
}
