//! Accepts the connections of a port, in portions, so that the thread's other tasks go on.

use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::time::Duration;

use loglog_platform::machine;
use loglog_platform::{Acceptor, Listener, Socket};
use tokio::runtime::Handle;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{Instant, sleep};

use crate::limits::ACCEPT_RETRY_WAIT;
use crate::{ConnectionTable, Owner, Slot};

/// The connections of a port, as they come.
#[derive(Debug)]
pub struct Incoming {
    acceptor: Acceptor,
    per_turn: usize,
    in_this_turn: usize,
    has_failed: bool,
    queued_since: Instant,
}

impl Incoming {
    /// Accepts in the current runtime, `per_turn` connections between two looks at the others.
    ///
    /// # Errors
    /// There is no file descriptor left.
    pub fn new(listener: &Listener, per_turn: usize) -> io::Result<Self> {
        let (acceptor, queued_since) = (listener.accept()?, Instant::now());
        Ok(Self { acceptor, per_turn, in_this_turn: 0, has_failed: false, queued_since })
    }

    /// How long the kernel's queue has not been empty. No connection has waited there for longer.
    #[must_use]
    pub fn queued_for(&self) -> Duration {
        self.queued_since.elapsed()
    }

    /// The next connection.
    ///
    /// # Errors
    /// There is no file descriptor left. The next call waits a moment before it tries again.
    pub async fn next(&mut self) -> io::Result<Socket> {
        if self.has_failed {
            sleep(ACCEPT_RETRY_WAIT).await;
        } else if self.in_this_turn >= self.per_turn {
            self.in_this_turn = 0;
            yield_now().await;
        }
        let (mut accepting, mut was_empty) = (pin!(self.acceptor.next()), false);
        let accepted = poll_fn(|task| {
            let polled = accepting.as_mut().poll(task);
            was_empty |= polled.is_pending();
            polled
        })
        .await;
        if was_empty {
            self.queued_since = Instant::now();
        }
        self.in_this_turn += 1;
        self.has_failed = accepted.is_err();
        accepted
    }
}

/// Serves each connection of a table in a task. Dropping this closes them all.
#[derive(Debug)]
pub struct ConnectionTasks {
    table: ConnectionTable,
    tasks: JoinSet<()>,
}

impl ConnectionTasks {
    #[must_use]
    pub fn new(table: ConnectionTable) -> Self {
        Self { table, tasks: JoinSet::new() }
    }

    /// Runs `serve` until it ends, or its slot is evicted or dropped. Without a slot the connection
    /// is closed at once.
    pub fn spawn<F>(&mut self, socket: Socket, serve: impl FnOnce(Socket, Slot) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        if let Some(slot) = self.table.admit(Owner::address(socket.source())) {
            self.run(socket, slot, serve);
        }
    }

    /// As [`ConnectionTasks::spawn`], but waits up to `patience` for a slot rather than close a
    /// connection that has not stalled. Meanwhile the rest of a crowd waits in the kernel's queue.
    pub async fn spawn_within<F>(
        &mut self,
        patience: Duration,
        socket: Socket,
        serve: impl FnOnce(Socket, Slot) -> F,
    ) where
        F: Future<Output = ()> + Send + 'static,
    {
        let address = Owner::address(socket.source());
        if let Some(slot) = self.table.admit_within(address, patience).await {
            self.run(socket, slot, serve);
        }
    }

    /// As [`ConnectionTasks::spawn`], in another thread's `runtime`. A socket that cannot move is
    /// closed, and its client tries again.
    pub fn spawn_on<F>(
        &mut self,
        runtime: &Handle,
        socket: Socket,
        serve: impl FnOnce(Socket, Slot) -> F + Send + 'static,
    ) where
        F: Future<Output = ()> + Send + 'static,
    {
        let Some(slot) = self.table.admit(Owner::address(socket.source())) else { return };
        let Ok(socket) = socket.detach() else { return };
        while self.tasks.try_join_next().is_some() {}
        let serving = async {
            if let Ok(socket) = socket.attach() {
                until_evicted(socket, slot, serve).await;
            }
        };
        self.tasks.spawn_on(serving, runtime);
    }

    fn run<F>(&mut self, socket: Socket, slot: Slot, serve: impl FnOnce(Socket, Slot) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        while self.tasks.try_join_next().is_some() {}
        machine::spawn_in(&mut self.tasks, until_evicted(socket, slot, serve));
    }

    /// Waits until all connections have ended.
    pub async fn ended(&mut self) {
        while self.tasks.join_next().await.is_some() {}
    }
}

fn until_evicted<F: Future<Output = ()> + Send + 'static>(
    socket: Socket,
    slot: Slot,
    serve: impl FnOnce(Socket, Slot) -> F,
) -> Pin<Box<dyn Future<Output = ()> + Send>> {
    let (is_evicted, serving) = (slot.is_evicted(), Box::pin(serve(socket, slot)));
    Box::pin(async {
        tokio::select! {
            biased;
            _ = is_evicted => {}
            () = serving => {}
        }
    })
}
