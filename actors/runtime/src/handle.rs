//! Handle: what others hold of an actor: its address, its stop signal, its end.
//!
//! Keeps:  no message is dropped unseen: [`Handle::tell`] says so when an actor has ended.

use std::cell::Cell;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::{Context as TaskContext, Poll};

use actix::dev::ToEnvelope;
use actix::{Actor, Addr, Handler, Message};
use futures_util::task::AtomicWaker;
use tokio::sync::SetOnce;

use crate::catch::Panic;
use crate::stats::ActorStats;

thread_local! {
    /// When the message that is just being told was told, for its envelope; 0: nobody knows.
    static TOLD: Cell<u64> = const { Cell::new(0) };
}

/// Has the envelopes packed in `send` know that they were told at `told`.
fn told_at<T>(told: u64, send: impl FnOnce() -> T) -> T {
    TOLD.set(told);
    let sent = send();
    TOLD.set(0);
    sent
}

/// When the message that is being put into an envelope was told; 0: nobody knows.
pub(crate) fn told() -> u64 {
    TOLD.get()
}

/// Something the parent has to know about a child.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChildEvent {
    /// The child's name.
    pub name: Arc<str>,
    /// Whose child it is.
    pub parent: Arc<str>,
    /// What happened to it.
    pub kind: ChildEventKind,
}

/// What happened to a child.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChildEventKind {
    /// It panicked, waited, and is about to start again.
    Restarted { panic: Panic },
    /// It panicked too often, and ended.
    GaveUp {
        /// The last one of its panics.
        panic: Panic,
    },
    /// It ended: asked to, by itself, or by a panic it may not be restarted after.
    Ended {
        /// The panic that ended it, if one did.
        panic: Option<Panic>,
    },
}

/// The actor has ended, or was asked to: it takes no more messages.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("actor {actor} takes no more messages")]
pub struct Closed {
    /// The actor's name.
    pub actor: Arc<str>,
}

/// Everything others hold of a child, save its address.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) stats: Arc<ActorStats>,
    pub(crate) stop: Stop,
    /// Set when the child has ended for good, to the panic that ended it.
    pub(crate) ended: SetOnce<Option<Panic>>,
}

/// Speaks to a supervised actor, through all its restarts.
pub struct Handle<A: Actor> {
    address: Addr<A>,
    shared: Arc<Shared>,
}

impl<A: Actor> Clone for Handle<A> {
    fn clone(&self) -> Self {
        Self { address: self.address.clone(), shared: Arc::clone(&self.shared) }
    }
}

impl<A: Actor> fmt::Debug for Handle<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Handle").field(self.shared.stats.name()).finish()
    }
}

impl<A: Actor> Handle<A> {
    pub(crate) fn new(address: Addr<A>, shared: Arc<Shared>) -> Self {
        Self { address, shared }
    }

    /// Puts a message into the mailbox, which takes any number of them.
    ///
    /// `Ok` says queued, not handled: an actor that ends or panics later may still lose it. If that
    /// matters, let the message carry a oneshot, whose receiver fails when the message is dropped.
    ///
    /// # Errors
    /// [`Closed`] if the actor has ended or was asked to; the message is dropped.
    pub fn tell<M>(&self, message: M) -> Result<(), Closed>
    where
        A: Handler<M>,
        A::Context: ToEnvelope<A, M>,
        M: Message<Result: Send> + Send + 'static,
    {
        let Shared { stats, stop, .. } = &*self.shared;
        if !stop.is_asked() {
            // Counted first, lest the actor be seen to have handled more than was sent.
            let told = stats.count_enqueued();
            // `do_send` would drop silently; with no bound on the mailbox `try_send` refuses only
            // when closed.
            if told_at(told, || self.address.try_send(message)).is_ok() {
                return Ok(());
            }
            stats.uncount_enqueued();
        }
        Err(Closed { actor: Arc::clone(stats.name()) })
    }

    /// The bare actix address. What is sent past [`tell`](Self::tell) counts as handled but not as
    /// enqueued, which makes `queued` come out too small: prefer the handle.
    pub fn addr(&self) -> Addr<A> {
        self.address.clone()
    }

    /// Whether both speak to the same actor.
    pub fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.shared, &other.shared)
    }

    /// The actor's counters.
    pub fn stats(&self) -> &ActorStats {
        &self.shared.stats
    }

    /// Asks the actor to stop once it has handled what is queued; [`tell`](Self::tell) is closed
    /// from here on.
    ///
    /// Its running futures are cut off then, `stopping` may still refuse, and a backoff ends
    /// without another restart.
    pub fn stop(&self) {
        self.shared.stop.ask(Stop::DRAIN);
    }

    /// Asks the actor to stop before the next message; what is queued is dropped. `stopped`
    /// is still run.
    pub fn kill(&self) {
        self.shared.stop.ask(Stop::KILL);
    }

    /// Waits until the actor has ended for good and been dropped; gives the panic that ended it,
    /// if one did.
    pub async fn ended(&self) -> Option<Panic> {
        self.shared.ended.wait().await.clone()
    }

    /// The actor's life, whatever it understands.
    pub fn life(&self) -> Life {
        Life(Arc::clone(&self.shared))
    }
}

/// An actor that takes messages `M`, as those see it who need not know more of it.
pub trait Tell<M>: fmt::Debug + Send + Sync {
    /// As [`Handle::tell`].
    ///
    /// # Errors
    /// [`Closed`] if the actor has ended or was asked to; the message is dropped.
    fn tell(&self, message: M) -> Result<(), Closed>;
}

impl<A, M> Tell<M> for Handle<A>
where
    A: Actor<Context: ToEnvelope<A, M>> + Handler<M>,
    M: Message<Result: Send> + Send + 'static,
{
    fn tell(&self, message: M) -> Result<(), Closed> {
        Self::tell(self, message)
    }
}

/// The life of an actor of any kind: it can be ended, and waited for.
#[derive(Clone, Debug)]
pub struct Life(Arc<Shared>);

impl Life {
    /// As [`Handle::kill`].
    pub fn kill(&self) {
        self.0.stop.ask(Stop::KILL);
    }

    /// Whether the actor is gone for good.
    pub fn has_ended(&self) -> bool {
        self.0.stats.state().has_ended()
    }
}

/// Ends all of `lives`, in their order, and waits until each is gone: nothing of theirs runs
/// any more then.
///
/// In peace, `drop_queued` is false: what is queued is handled.
pub async fn stop_all(lives: &[Life], drop_queued: bool) {
    let wish = if drop_queued { Stop::KILL } else { Stop::DRAIN };
    for Life(shared) in lives {
        shared.stop.ask(wish);
    }
    for Life(shared) in lives {
        shared.ended.wait().await;
    }
}

/// The wish that an actor stop: set by any handle, seen by its guard.
#[derive(Debug, Default)]
pub(crate) struct Stop {
    wish: AtomicU8,
    guard: AtomicWaker,
}

impl Stop {
    const DRAIN: u8 = 1;
    const KILL: u8 = 2;

    /// The stronger wish wins.
    fn ask(&self, wish: u8) {
        self.wish.fetch_max(wish, Ordering::AcqRel);
        self.guard.wake();
    }

    pub(crate) fn is_asked(&self) -> bool {
        self.wish.load(Ordering::Acquire) != 0
    }

    pub(crate) fn is_kill(&self) -> bool {
        self.wish.load(Ordering::Acquire) == Self::KILL
    }

    /// Ready once the actor is to stop.
    pub(crate) fn poll(&self, task: &mut TaskContext<'_>) -> Poll<()> {
        self.guard.register(task.waker());
        if self.is_asked() { Poll::Ready(()) } else { Poll::Pending }
    }
}
