//! Read waiters actor: wakes connections whose reads wait for the log to grow.
//!
//! Each connection has one alarm here, for all of its reads: so the log's growth costs as much as
//! there are connections, and a connection with many reads answers them in its own turns.
//!
//! Never:  reads a byte: a woken connection does.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actix::{Actor, AsyncContext, Handler, Message, SpawnHandle};
use loglog_core::Waiters;
use loglog_core::payloads::upload::ClientId;
use loglog_proto::Offset;
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, Faults, fail_as_told};
use loglog_runtime::handle::Tell;
use serde_json::json;

use crate::view::LogView;

/// The name of the one actor of this kind in a node.
pub const NAME: &str = "read-waiters";

/// How finely deadlines are kept.
const GRAIN: Duration = Duration::from_millis(5);

pub struct ReadWaiters {
    waiters: Waiters<ClientId>,
    connections: HashMap<ClientId, Arc<dyn Tell<Woken>>>,
    view: Arc<LogView>,
    faults: Faults,
    began: Instant,
    /// When it looks next whose time is up, milliseconds, and what wakes it then.
    alarm: Option<(u64, SpawnHandle)>,
}

/// Some of its reads may go on: the log has grown, or their time is up.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Woken;

/// A connection has reads that wait. It takes the place of what it said before.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Wait {
    pub client: ClientId,
    /// Whom to wake.
    pub connection: Arc<dyn Tell<Woken>>,
    /// Once the log is committed this far.
    pub end: Offset,
    /// Or this much time has passed.
    pub timeout: Duration,
}

/// A connection has ended.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct ClientGone(pub ClientId);

/// The log has grown; how far, the view says.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Grown;

impl ReadWaiters {
    /// Nobody waits yet.
    pub fn new(view: Arc<LogView>, faults: Faults) -> Self {
        let (waiters, connections) = (Waiters::default(), HashMap::new());
        Self { waiters, connections, view, faults, began: Instant::now(), alarm: None }
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Sees to it that the next whose time is up is woken; several at a time where they
    /// are close together.
    fn set_alarm(&mut self, ctx: &mut Ctx<Self>) {
        let Some(deadline) = self.waiters.next_deadline_ms() else { return };
        if self.alarm.is_some_and(|(alarm, _)| alarm <= deadline) {
            return;
        }
        if let Some((_, later)) = self.alarm.take() {
            // Left to itself it would be one of thousands where short waits come beside a long one.
            ctx.cancel_future(later);
        }
        let wait = Duration::from_millis(deadline.saturating_sub(self.now_ms()));
        let alarm = ctx.run_later(wait.max(GRAIN), |waiters, ctx| {
            waiters.alarm = None;
            let expired = waiters.waiters.expire(waiters.now_ms());
            waiters.wake(expired);
            waiters.set_alarm(ctx);
        });
        self.alarm = Some((deadline, alarm));
    }

    fn wake(&mut self, woken: Vec<ClientId>) {
        for connection in woken.iter().filter_map(|client| self.connections.remove(client)) {
            // A connection that is gone needs no waking.
            let _ = connection.tell(Woken);
        }
    }
}

impl Actor for ReadWaiters {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.faults.on_start(NAME);
        ctx.show(|it| json!({ "connections": it.connections.len() }));
    }
}

impl Drop for ReadWaiters {
    /// After a panic nobody would be woken: every connection looks again for itself, and waits anew
    /// if it must.
    fn drop(&mut self) {
        let all = self.waiters.expire(u64::MAX);
        self.wake(all);
    }
}

impl Handler<Wait> for ReadWaiters {
    type Result = ();

    fn handle(&mut self, Wait { client, connection, end, timeout }: Wait, ctx: &mut Self::Context) {
        let timeout = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
        let deadline = self.now_ms().saturating_add(timeout);
        self.waiters.wait(client, end, deadline);
        self.connections.insert(client, connection);
        // The log may have grown since the connection looked.
        let woken = self.waiters.committed(self.view.committed());
        self.wake(woken);
        self.set_alarm(ctx);
    }
}

impl Handler<Grown> for ReadWaiters {
    type Result = ();

    fn handle(&mut self, _grown: Grown, _ctx: &mut Self::Context) {
        let woken = self.waiters.committed(self.view.committed());
        self.wake(woken);
    }
}

impl Handler<ClientGone> for ReadWaiters {
    type Result = ();

    fn handle(&mut self, ClientGone(client): ClientGone, _ctx: &mut Self::Context) {
        if self.connections.remove(&client).is_some() {
            self.waiters.remove(&client);
        }
    }
}

impl Handler<Fault> for ReadWaiters {
    type Result = ();

    fn handle(&mut self, Fault(how): Fault, ctx: &mut Self::Context) {
        fail_as_told(how, ctx);
    }
}
