//! Connections: shares the gateway's places, thread and store among the addresses of its clients.
//!
//! Keeps:  a newcomer finds a place, as at a node (`loglog_core::places`).

use std::collections::HashMap;
use std::io;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use loglog_actors::{KernelBudget, WatchedSendHalf, unsent_bytes_max};
use loglog_core::places::Places;
use loglog_ingress::{Owner, Scheduler};
use loglog_platform::{SendHalf, Socket};
use loglog_proto::marks::millis;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, timeout};

use crate::reply::Failure;

/// Connections at a time.
const CONNECTIONS_MAX: u64 = 20_000;
/// File descriptors that stay for the store, the log, the lobby, and evicted connections that are
/// not closed yet.
const DESCRIPTORS_RESERVED: u64 = 256;
/// Connections that may wait while all places are taken: a quarter of that reserve.
pub(crate) const LOBBY_PLACES: usize = 64;
/// An address with more connections gets small buffers, since they wait long for their handshakes.
const CROWD_CONNECTIONS: usize = 1024;
/// Such a buffer still takes ten packets in a round trip.
const CROWD_BUFFER_BYTES: usize = 32 << 10;
/// Bytes that one address may have on their way in each [`Direction`]. Another address waits behind
/// no more than these.
const CREDIT_BYTES: u32 = 1 << 20;
/// The credit for even the smallest append.
const REQUEST_BYTES: u32 = 1 << 10;
/// How long a request waits for credit: as long as the client tries an append.
const CREDIT_WAIT: Duration = Duration::from_secs(30);

pub(crate) struct Connections {
    tasks: JoinSet<()>,
    turns: Arc<Scheduler>,
    table: Arc<Mutex<PlaceTable>>,
    sources: HashMap<IpAddr, Weak<AddressShare>>,
    opened: u64,
}

struct PlaceTable {
    places: Places<IpAddr>,
    kernel: Arc<KernelBudget>,
    open: HashMap<u64, OpenConnection>,
}

struct OpenConnection {
    task: AbortHandle,
    used_at: Instant,
}

/// What the connections of one address share.
struct AddressShare {
    turns: Arc<Scheduler>,
    owner: Owner,
    handshakes: Semaphore,
    credits: [Arc<Semaphore>; 2],
}

/// Each has its own credit, so that reads go on while the log takes no appends.
#[derive(Clone, Copy)]
pub(crate) enum Direction {
    ToLog,
    FromStore,
}

/// Bytes of an address that are on their way. The work holds it, and not the request: that ends
/// when its client hangs up.
pub(crate) struct AddressCredit {
    _bytes: OwnedSemaphorePermit,
    /// Otherwise a new connection of the address would find a new budget.
    _source: Arc<AddressShare>,
}

/// The place of one connection. It is free again when this is dropped.
pub(crate) struct Place {
    number: u64,
    source: Arc<AddressShare>,
    table: Arc<Mutex<PlaceTable>>,
}

impl Connections {
    /// No connections yet. It raises the process's limit of open files.
    pub(crate) fn new(turns: Arc<Scheduler>, kernel: Arc<KernelBudget>) -> Self {
        let places = Places::new(connections_max());
        let table = PlaceTable { places, kernel, open: HashMap::new() };
        let table = Arc::new(Mutex::new(table));
        Self { tasks: JoinSet::new(), turns, table, sources: HashMap::new(), opened: 0 }
    }

    /// Serves a connection from `address`, unless all places are in use by addresses that have no
    /// more of them.
    pub(crate) fn open<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        address: IpAddr,
        serve: impl FnOnce(Arc<Place>) -> F,
    ) {
        while self.tasks.try_join_next().is_some() {}
        self.opened += 1;
        let (number, source, now) = (self.opened, self.source(address), Instant::now());
        let PlaceTable { places, open, .. } = &mut *lock(&self.table);
        let silence = |other| open.get(&other).map_or(0, |it| millis(now - it.used_at));
        // After a restart all readers are strangers at once, so none is evicted without need.
        if places.free() == 0 {
            let Ok(Some(evicted)) = places.make_room(address, silence) else { return };
            places.leave(evicted);
            open.remove(&evicted).inspect(|it| it.task.abort());
        }
        places.enter(number, address);
        let serving = serve(Arc::new(Place { number, source, table: Arc::clone(&self.table) }));
        let task = self.tasks.spawn(serving);
        open.insert(number, OpenConnection { task, used_at: now });
    }

    pub(crate) fn free(&self) -> usize {
        lock(&self.table).places.free()
    }

    fn source(&mut self, address: IpAddr) -> Arc<AddressShare> {
        if self.sources.len() > 2 * self.tasks.len() {
            self.sources.retain(|_, source| source.strong_count() > 0);
        }
        let known = self.sources.entry(address).or_default();
        let source = known.upgrade().unwrap_or_else(|| {
            let credits = [(); 2].map(|()| Arc::new(Semaphore::new(CREDIT_BYTES as usize)));
            Arc::new(AddressShare {
                turns: Arc::clone(&self.turns),
                owner: Owner::address(address),
                handshakes: Semaphore::new(1),
                credits,
            })
        });
        *known = Arc::downgrade(&source);
        source
    }

    /// Waits until all connections have ended.
    pub(crate) async fn ended(&mut self) {
        while self.tasks.join_next().await.is_some() {}
    }
}

impl Place {
    /// How many connections there are, from all addresses.
    pub(crate) fn count(&self) -> usize {
        lock(&self.table).open.len()
    }

    /// Counts the socket for the kernel budget, as at a node.
    pub(crate) fn watch(&self, send: SendHalf) -> Arc<WatchedSendHalf> {
        lock(&self.table).kernel.watch(send, Arc::new(self.source.owner.get().into()))
    }

    /// Limits what the kernel holds unsent, and what it holds before the connection is watched.
    pub(crate) fn limit_kernel_memory(&self, socket: &Socket, has_tls: bool) -> io::Result<()> {
        if has_tls && Arc::strong_count(&self.source) > CROWD_CONNECTIONS {
            socket.limit_buffers(CROWD_BUFFER_BYTES)?;
        }
        socket.limit_unsent(unsent_bytes_max(self.count() as u64))
    }

    /// The turn of this address for a TLS handshake.
    pub(crate) fn handshakes(&self) -> &Semaphore {
        &self.source.handshakes
    }

    /// Does `work` in the turns of this address. It must hold no lock while it waits, since each of
    /// its turns may come a round later.
    pub(crate) async fn in_turns<T>(&self, work: impl Future<Output = T>) -> T {
        self.source.turns.in_turns(self.source.owner, work).await
    }

    /// A caller with rights uses the connection. It is no stranger, and its silence begins anew.
    pub(crate) fn note_use(&self) {
        let mut table = lock(&self.table);
        table.places.greet(self.number);
        table.open.entry(self.number).and_modify(|it| it.used_at = Instant::now());
    }

    /// Waits until this address may have so many more `bytes` on their way.
    pub(crate) async fn credit(
        &self,
        direction: Direction,
        bytes: u64,
    ) -> Result<AddressCredit, Failure> {
        let bytes = u32::try_from(bytes).unwrap_or(u32::MAX).clamp(REQUEST_BYTES, CREDIT_BYTES);
        let source = Arc::clone(&self.source);
        let taking = timeout(
            CREDIT_WAIT,
            Arc::clone(&source.credits[direction as usize]).acquire_many_owned(bytes),
        );
        let late = || Failure::unavailable("earlier requests of this address wait: try again");
        let bytes = taking.await.ok().and_then(Result::ok).ok_or_else(late)?;
        Ok(AddressCredit { _bytes: bytes, _source: source })
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut table = lock(&self.table);
        table.places.leave(self.number);
        table.open.remove(&self.number);
    }
}

fn lock(table: &Mutex<PlaceTable>) -> MutexGuard<'_, PlaceTable> {
    table.lock().unwrap_or_else(PoisonError::into_inner)
}

fn connections_max() -> usize {
    let maximum = getrlimit(Resource::Nofile).maximum;
    // Otherwise the old limit counts.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
    let descriptors = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    let max = descriptors.saturating_sub(DESCRIPTORS_RESERVED).clamp(16, CONNECTIONS_MAX);
    usize::try_from(max).expect("it is small")
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    /// Found by an adversary: a client that hung up got its credit back, and reads waited behind
    /// appends to a full disk.
    #[tokio::test]
    async fn credit_outlasts_its_connection_and_holds_up_only_its_address_and_direction() {
        let mut connections = Connections::new(Arc::default(), Arc::default());
        let mut connect = |address: u8| {
            let mut opened = None;
            connections.open([127, 0, 0, address].into(), |place| {
                opened = Some(place);
                async {}
            });
            opened.unwrap()
        };
        let _all = connect(1).credit(Direction::ToLog, u64::MAX).await.unwrap();
        let mut is_free =
            |address, direction| connect(address).credit(direction, 1).now_or_never().is_some();
        assert!(!is_free(1, Direction::ToLog));
        assert!(is_free(1, Direction::FromStore) && is_free(2, Direction::ToLog));
    }
}
