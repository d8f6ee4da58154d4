//! Limits the number of client connections, and chooses which one is evicted.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use loglog_core::Places;
use loglog_platform::clock::now_us;

/// What a place counts for. One client may have many addresses, and many clients one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Holder {
    Address(IpAddr),
    /// The number of a client's name.
    Name(usize),
}

impl Holder {
    /// Its number as an owner of connections that take turns.
    pub(super) fn owner(self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.hash(&mut hasher);
        hasher.finish()
    }
}

/// Places of clients that came through the port, and of those that came through the Unix socket.
pub(super) struct ClientPlaces {
    pub(super) port: Places<Holder>,
    pub(super) unix: Places<Holder>,
}

impl ClientPlaces {
    /// At most `max` through each.
    pub(super) fn new(max: usize) -> Self {
        Self { port: Places::new(max), unix: Places::new(max) }
    }

    /// A connection has ended.
    pub(super) fn leave(&mut self, number: u64) {
        self.port.leave(number);
        self.unix.leave(number);
    }
}

/// When a connection asked for something last.
pub(super) type Heard = Arc<AtomicU64>;

/// What a connection tells of itself, by which it keeps its place.
pub(crate) struct ClientPlace {
    number: u64,
    heard: Heard,
    places: Arc<Mutex<ClientPlaces>>,
}

impl ClientPlace {
    pub(super) const fn new(number: u64, heard: Heard, places: Arc<Mutex<ClientPlaces>>) -> Self {
        Self { number, heard, places }
    }

    /// The client has asked for something.
    pub(crate) fn heard(&self) {
        self.heard.store(now_us(), Ordering::Relaxed);
    }

    /// The client has said hello.
    pub(crate) fn greeted(&self) {
        let mut places = lock(&self.places);
        places.port.greet(self.number);
        places.unix.greet(self.number);
    }

    /// The client has said hello, under the name with this number.
    pub(crate) fn greeted_as(&self, name: usize) {
        let mut places = lock(&self.places);
        places.port.greet_as(self.number, Holder::Name(name));
        places.unix.greet_as(self.number, Holder::Name(name));
    }
}

/// What these locks guard is sound also after a panic.
pub(super) fn lock<T>(guarded: &Mutex<T>) -> MutexGuard<'_, T> {
    guarded.lock().unwrap_or_else(PoisonError::into_inner)
}
