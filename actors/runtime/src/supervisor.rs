//! Supervisor: gives birth to actors, and hears how they fare.
//!
//! ```text
//! node ── spawn ──► guard ► actor          Handle: tell, stop, ended
//!   ▲                 │
//!   └── ChildEvent ◄──┘                    Restarted · GaveUp · Ended
//! ```
//!
//! Never:  decides what follows a child's end for others: `family` does, and the reader of the
//!         events carries it out.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use actix::Actor;
use slog::{Logger, o};
use tokio::sync::SetOnce;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use crate::backoff::Restart;
use crate::context::Ctx;
use crate::guard::Guard;
use crate::handle::{ChildEvent, Handle, Shared, Stop};
use crate::registry::Registry;
use crate::thread::{ThreadHandle, spawn_here};

/// Who a child is.
#[derive(Debug, Clone)]
pub struct Child {
    /// Unique among the living; `peer-2`, `connection-417`.
    pub name: String,
    /// The type of actor.
    pub kind: &'static str,
    /// The actor or part it belongs to.
    pub parent: String,
    /// What follows its end.
    pub restart: Restart,
}

/// Spawns children under guards.
#[derive(Clone)]
pub struct Supervisor {
    registry: Registry,
    events: UnboundedSender<ChildEvent>,
    log: Logger,
    /// Each child draws its jitter from a seed of its own.
    seed: Arc<AtomicU64>,
}

impl Supervisor {
    /// A supervisor without children, and the events of those to come. The channel is
    /// unbounded: read it.
    pub fn new(log: Logger, seed: u64) -> (Self, UnboundedReceiver<ChildEvent>) {
        Self::with_registry(log, seed, Registry::new(true))
    }

    /// The same, with the list that its children are entered in.
    pub fn with_registry(
        log: Logger,
        seed: u64,
        registry: Registry,
    ) -> (Self, UnboundedReceiver<ChildEvent>) {
        let (events, receiver) = unbounded_channel();
        (Self { registry, events, log, seed: Arc::new(AtomicU64::new(seed)) }, receiver)
    }

    /// Where all children are found.
    pub fn registry(&self) -> &Registry {
        &self.registry
    }

    /// Starts a child on `thread`, where `factory` builds it, again for every restart.
    ///
    /// Messages may be told at once. If the thread has ended the child has ended before it began,
    /// and says so like any other.
    ///
    /// # Panics
    /// If a child of this name is alive.
    pub fn spawn<A: Actor<Context = Ctx<A>>>(
        &self,
        child: Child,
        thread: &ThreadHandle,
        factory: impl FnMut() -> A + Send + 'static,
    ) -> Handle<A> {
        let Child { name, kind, parent, restart } = child;
        let stats = self.registry.register(name.into(), kind, parent, restart);
        let log = self.log.new(o!("actor" => stats.name().to_string()));
        let shared = Arc::new(Shared { stats, stop: Stop::default(), ended: SetOnce::new() });
        let seed = self.seed.fetch_add(1, Ordering::Relaxed);
        let (registry, events) = (self.registry.clone(), self.events.clone());
        let (guard, address) = Guard::new(
            Box::new(factory),
            restart,
            Arc::clone(&shared),
            registry,
            events,
            log,
            seed,
        );
        // A refused closure is dropped, and the guard in it reports the end.
        thread.run(move || drop(spawn_here(Box::new(guard).run())));
        Handle::new(address, shared)
    }

    /// Starts a child that is built once, from values that can be given only once, such as a
    /// socket. For [`Restart::Never`] and [`Restart::Group`].
    ///
    /// # Panics
    /// If a child of this name is alive, or `child.restart` wants it built again.
    pub fn spawn_once<A: Actor<Context = Ctx<A>>>(
        &self,
        child: Child,
        thread: &ThreadHandle,
        factory: impl FnOnce() -> A + Send + 'static,
    ) -> Handle<A> {
        assert!(
            matches!(child.restart, Restart::Never | Restart::Group),
            "{} cannot be built twice",
            child.name
        );
        let mut factory = Some(factory);
        self.spawn(child, thread, move || (factory.take().expect("built once, as just asserted"))())
    }
}

#[cfg(test)]
mod tests;
