//! Read waiters actor: wakes connections whose reads wait for the log to grow.
//!
//! Each connection has one alarm here, for all of its reads: so the log's growth costs as much as
//! there are connections, and a connection with many reads answers them in its own turns.
//!
//! Never:  reads a byte: a woken connection does.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::AcqRel};
use std::time::{Duration, Instant};

use actix::{Actor, AsyncContext, Handler, Message, SpawnHandle};
use loglog_core::Waiters;
use loglog_core::payloads::upload::ClientId;
use loglog_proto::Offset;
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, Faults, fail_as_told};
use loglog_runtime::handle::{Handle, Tell};
use loglog_runtime::supervisor::Supervisor;
use loglog_runtime::thread::ThreadHandle;
use serde_json::json;

use crate::state::NodeState;
use crate::tree::permanent;
use crate::view::LogView;

/// The name of the first thread's. The others have their thread's number behind it.
pub const NAME: &str = "read-waiters";

/// How finely deadlines are kept.
const GRAIN: Duration = Duration::from_millis(5);

/// The read waiters of one thread.
#[derive(Clone)]
pub struct WaitersHandle {
    pub(crate) actor: Handle<ReadWaiters>,
    /// Whether it wants to hear that the log has grown.
    is_listening: Arc<AtomicBool>,
}

impl WaitersHandle {
    pub(crate) fn spawn(
        name: &str,
        thread: &ThreadHandle,
        supervisor: &Supervisor,
        state: &NodeState,
    ) -> Self {
        let is_listening = Arc::<AtomicBool>::default();
        let (view, faults) = (Arc::clone(&state.view), state.faults.clone());
        let (own_name, flag) = (name.to_owned(), Arc::clone(&is_listening));
        let actor = supervisor.spawn(permanent(name, "ReadWaiters"), thread, move || ReadWaiters {
            name: own_name.clone(),
            is_listening: Arc::clone(&flag),
            waiters: Waiters::default(),
            connections: HashMap::new(),
            view: Arc::clone(&view),
            faults: faults.clone(),
            began: Instant::now(),
            alarm: None,
        });
        state.faults.enlist(name, &actor);
        Self { actor, is_listening }
    }

    /// To be called after the view shows the new end. Without readers it costs no actor's turn.
    pub(crate) fn grown(&self) {
        if self.is_listening.swap(false, AcqRel) {
            // While the waiters restart, each wait looks at the view again by itself.
            let _ = self.actor.tell(Grown);
        }
    }
}

pub struct ReadWaiters {
    name: String,
    is_listening: Arc<AtomicBool>,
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
    fn wake_committed(&mut self) {
        // Both sides swap, so either this sees the new end, or consensus sees the flag.
        self.is_listening.swap(!self.connections.is_empty(), AcqRel);
        let woken = self.waiters.committed(self.view.committed());
        self.wake(woken);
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
        self.faults.on_start(&self.name);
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
        self.wake_committed();
        self.set_alarm(ctx);
    }
}

impl Handler<Grown> for ReadWaiters {
    type Result = ();

    fn handle(&mut self, _grown: Grown, _ctx: &mut Self::Context) {
        self.wake_committed();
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
