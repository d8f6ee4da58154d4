//! A pipeline's use of a connection.

use std::sync::Arc;
use std::task::Context;
use std::time::Duration;

use loglog_proto::request::Append;
use tokio::time::Instant;

use super::pending::ReplySink;
use super::task::Shortcut;
use super::{Connection, Way};
use crate::pipeline::state::Attempt;
use crate::runtime::Home;

/// Sends one pipeline's appends. It belongs to a task that calls [`Appender::receive`] whenever it
/// is woken.
pub(crate) struct Appender {
    shortcut: Option<Shortcut>,
    connection: Connection,
    sink: ReplySink,
}

impl Appender {
    /// Answers go to `sink`, until the connection is lost.
    pub(crate) fn new(connection: Connection, sink: ReplySink) -> Self {
        let shortcut = match &connection.shared.way {
            // Another runtime may stand still while callers of this connection wait for answers.
            Way::Socket(_, wire) if connection.home() == Home::here() => {
                Some(Shortcut::new(Arc::clone(wire)))
            }
            _ => None,
        };
        Self { shortcut, connection, sink }
    }

    pub(crate) const fn connection(&self) -> &Connection {
        &self.connection
    }

    /// As [`Connection::busy`].
    pub(crate) fn busy(&self) -> Duration {
        self.shortcut.as_ref().map_or_else(|| self.connection.busy(), Shortcut::busy)
    }

    /// Sends appends in order.
    pub(crate) fn send(
        &mut self,
        task: &mut Context<'_>,
        now: Instant,
        mut appends: Vec<(Attempt, Append)>,
    ) {
        let shortcut = self.shortcut.as_mut();
        if !shortcut.is_some_and(|it| it.try_send(task, now, &mut appends, &self.sink)) {
            self.connection.append(appends, self.sink.clone());
        }
    }

    /// May put answers into the sink without a wake-up, so look there afterwards.
    pub(crate) fn receive(&mut self, task: &mut Context<'_>, now: Instant) {
        if let Some(shortcut) = &mut self.shortcut {
            shortcut.receive(task, now, &self.sink);
        }
    }
}
