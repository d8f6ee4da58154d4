//! A connection to a node in this program. Both ends live and die together, so there is no
//! timeout for silence.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use loglog_platform::machine;
use loglog_proto::request::{Request, RequestBody};
use loglog_proto::response::{Response, Welcome};
use loglog_proto::{ClusterId, RequestId};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::hello::{HELLO_ID, welcome};
use super::pending::{Command, Pending, Waiter};
use crate::endpoints::Endpoint;
use crate::error::Error;
use crate::local::{LocalEndpoint, LocalSocket};

#[derive(Debug)]
pub(super) struct LocalLink {
    requests: UnboundedSender<Vec<Request>>,
    waiting: Arc<LocalRequests>,
    /// The task holds the receiver and ends when this is dropped.
    alive: UnboundedSender<()>,
}

/// Requests without an answer; `None` once the connection is lost.
#[derive(Debug)]
struct LocalRequests(Mutex<Option<Pending>>);

impl LocalLink {
    /// Says hello to the node.
    pub(super) async fn open(
        node: &LocalEndpoint,
        cluster: Option<ClusterId>,
    ) -> Result<(Self, Welcome), Error> {
        let endpoint = Endpoint::Local(node.clone());
        let lost = || Error::Lost {
            address: endpoint.to_string(),
            why: "closed during the hello".to_owned(),
        };
        let LocalSocket { requests, mut responses } = node.connect().ok_or(Error::Ended)?;
        let body = RequestBody::hello(cluster);
        let hello = Request { id: RequestId::new(HELLO_ID), body };
        requests.send(vec![hello]).map_err(|_| lost())?;
        let reply = responses.recv().await.and_then(|replies| replies.into_iter().next());
        let welcome = welcome(reply.ok_or_else(lost)?, &endpoint, cluster)?;
        let waiting = Arc::new(LocalRequests(Mutex::new(Some(Pending::new(HELLO_ID + 1)))));
        let (alive, life) = unbounded_channel();
        let receiver = Receiver { responses, waiting: Arc::clone(&waiting), _life: life };
        machine::spawn(receiver.run());
        Ok((Self { requests, waiting, alive }, welcome))
    }

    pub(super) fn is_closed(&self) -> bool {
        self.alive.is_closed()
    }

    pub(super) async fn closed(&self) {
        self.alive.closed().await;
    }

    /// Sends a request. If the connection is lost, the caller's channel is closed.
    pub(super) fn send(&self, command: Command) {
        let mut requests = Vec::new();
        {
            let mut waiting = self.waiting.lock();
            let Some(pending) = waiting.as_mut() else { return };
            match command {
                Command::Ask { body, reply } => {
                    requests.push(Request { id: pending.add(Waiter::Ask(reply), 0), body });
                }
                Command::Appends { appends, sink } => {
                    requests.reserve_exact(appends.len());
                    pending.add_run(appends, sink, |request| requests.push(request));
                }
            }
        }
        // If the node has ended, so does the task, and all callers get an error.
        let _ = self.requests.send(requests);
    }
}

impl LocalRequests {
    fn lock(&self) -> MutexGuard<'_, Option<Pending>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The task that receives answers. Dropping it closes the connection, also if its runtime ends.
struct Receiver {
    responses: UnboundedReceiver<Vec<Response>>,
    waiting: Arc<LocalRequests>,
    _life: UnboundedReceiver<()>,
}

impl Receiver {
    /// Delivers the node's answers until the node ends or breaks the protocol.
    async fn run(mut self) {
        while let Some(replies) = self.responses.recv().await {
            let mut waiting = self.waiting.lock();
            let Some(pending) = waiting.as_mut() else { break };
            let delivered = replies.into_iter().try_for_each(|reply| pending.deliver(reply));
            pending.flush(None);
            if delivered.is_err() {
                break;
            }
        }
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        self.waiting.lock().take();
    }
}
