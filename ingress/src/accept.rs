//! Accepts the connections of a port, in portions, so that the thread's other tasks go on.

use std::io;

use loglog_platform::{Acceptor, Listener, Socket};
use tokio::task::{JoinSet, yield_now};
use tokio::time::sleep;

use crate::limits::ACCEPT_RETRY_WAIT;
use crate::{ConnectionTable, Owner, Slot};

/// The connections of a port, as they come.
#[derive(Debug)]
pub struct Incoming {
    acceptor: Acceptor,
    per_turn: usize,
    in_this_turn: usize,
    has_failed: bool,
}

impl Incoming {
    /// Accepts in the current runtime, `per_turn` connections between two looks at the others.
    ///
    /// # Errors
    /// There is no file descriptor left.
    pub fn new(listener: &Listener, per_turn: usize) -> io::Result<Self> {
        Ok(Self { acceptor: listener.accept()?, per_turn, in_this_turn: 0, has_failed: false })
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
        let accepted = self.acceptor.next().await;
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
        while self.tasks.try_join_next().is_some() {}
        let Some(slot) = self.table.admit(Owner::address(socket.source())) else { return };
        let (is_evicted, serving) = (slot.is_evicted(), Box::pin(serve(socket, slot)));
        self.tasks.spawn(async {
            tokio::select! {
                biased;
                _ = is_evicted => {}
                () = serving => {}
            }
        });
    }

    /// Waits until all connections have ended.
    pub async fn ended(&mut self) {
        while self.tasks.join_next().await.is_some() {}
    }
}
