//! A connection to one node, shared by all callers.
//!
//! ```text
//!     callers ─► mpsc ─► task: encode all that waits, write once ─► socket
//!     callers ◄─ oneshot, or a batch for a pipeline ◄─ decode all that came ◄─┘
//! ```
//!
//! For a few small appends, the pipeline's task does this work itself: see [`task`].
//!
//! A lost connection stays lost: the hub opens another. Nothing is repeated here.

mod appender;
mod hello;
mod local;
mod outbox;
mod pending;
mod task;
#[cfg(test)]
mod task_test;
mod wire;

use std::sync::Arc;
use std::time::Duration;

use loglog_platform::machine;
use loglog_proto::request::{Append, RequestBody};
use loglog_proto::response::{ResponseBody, Welcome};
use tokio::sync::{mpsc, oneshot};

pub(crate) use appender::Appender;
pub(crate) use hello::{Greeted, Greeting, HELLO_ID, greet};
pub(crate) use outbox::{Outbox, VECTORED_FROM};
pub(crate) use pending::{Reply, ReplySink};
pub(crate) use task::Habits;

use local::LocalLink;
use pending::Command;
use task::{SharedWire, Task};
use wire::Wire;

use crate::endpoints::Endpoint;
use crate::error::Error;
use crate::patience;
use crate::pipeline::state::Attempt;
use crate::runtime::Home;

/// The kernel closes a connection whose other machine acknowledges nothing for so long. Answers to
/// large appends are waited for longer. Much less would also end those to a node that takes no
/// more for a while, but still answers.
const GONE_AFTER: Duration = Duration::from_secs(30);

/// With more unsent bytes than this, requests that another connection can take go there.
const CLOGGED_BYTES: usize = 64 << 10;

#[derive(Clone, Debug)]
pub(crate) struct Connection {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    endpoint: Endpoint,
    welcome: Welcome,
    way: Way,
    home: Home,
    round_trip: Duration,
}

/// How requests reach the node. The channels are unbounded, since callers are bounded: pipelines by
/// their window, others because they wait for the answer.
#[derive(Debug)]
enum Way {
    Socket(mpsc::UnboundedSender<Command>, Arc<SharedWire>),
    Local(LocalLink),
}

impl Way {
    fn send(&self, command: Command) {
        match self {
            Self::Socket(commands, wire) => wire.queue(commands, command),
            Self::Local(link) => link.send(command),
        }
    }
}

impl Connection {
    /// Connects to a node and says hello.
    pub(crate) async fn open(
        endpoint: &Endpoint,
        greeting: &Greeting,
        habits: Habits,
    ) -> Result<Self, Error> {
        let (way, welcome, round_trip) = if let Endpoint::Local(node) = endpoint {
            let Greeting { cluster, timeout, .. } = *greeting;
            let opened = patience::timeout(timeout, LocalLink::open(node, cluster)).await;
            let (link, welcome) =
                opened.unwrap_or_else(|_| Err(hello::too_late(endpoint, timeout)))?;
            (Way::Local(link), welcome, Duration::ZERO)
        } else {
            let Greeted { reader, writer, received, welcome, round_trip } =
                greet(endpoint, greeting).await?;
            // If the socket is lost already, the task finds out.
            let _ = reader.give_up_after(GONE_AFTER);
            let (commands, receiver) = mpsc::unbounded_channel();
            let wire = Wire::new(reader, writer, receiver, &received, habits.busy_poll);
            let (task, wire) = Task::new(wire, habits.quiet);
            machine::spawn(task.run());
            (Way::Socket(commands, wire), welcome, round_trip)
        };
        Ok(Self {
            shared: Arc::new(Shared {
                endpoint: endpoint.clone(),
                welcome,
                way,
                home: Home::here(),
                round_trip,
            }),
        })
    }

    pub(crate) fn endpoint(&self) -> &Endpoint {
        &self.shared.endpoint
    }

    /// Where its task runs.
    pub(crate) fn home(&self) -> Home {
        self.shared.home
    }

    /// The answer to the hello.
    pub(crate) fn welcome(&self) -> &Welcome {
        &self.shared.welcome
    }

    /// How long the node took to answer the hello.
    pub(crate) fn round_trip(&self) -> Duration {
        self.shared.round_trip
    }

    /// Whether a new request would have to wait for many unsent bytes.
    pub(crate) fn is_clogged(&self) -> bool {
        matches!(&self.shared.way, Way::Socket(_, wire) if wire.unsent() > CLOGGED_BYTES)
    }

    /// For how long, in all, the connection was busy sending.
    pub(crate) fn busy(&self) -> Duration {
        match &self.shared.way {
            Way::Socket(_, wire) => wire.busy(),
            Way::Local(_) => Duration::ZERO,
        }
    }

    pub(crate) fn is_closed(&self) -> bool {
        match &self.shared.way {
            Way::Socket(commands, _) => commands.is_closed(),
            Way::Local(link) => link.is_closed(),
        }
    }

    pub(crate) async fn closed(&self) {
        match &self.shared.way {
            Way::Socket(commands, _) => commands.closed().await,
            Way::Local(link) => link.closed().await,
        }
    }

    /// Whether both are handles of the same connection.
    pub(crate) fn is(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.shared, &other.shared)
    }

    /// Sends a request and waits for the answer, without a time limit. A refusal is an answer, too.
    pub(crate) async fn ask(&self, body: RequestBody) -> Result<ResponseBody, Error> {
        let (reply, answer) = oneshot::channel();
        self.shared.way.send(Command::Ask { body, reply });
        answer.await.map_err(|_| self.lost())
    }

    /// Sends appends in order. Answers go to `sink`, until the connection is lost.
    pub(crate) fn append(&self, appends: Vec<(Attempt, Append)>, sink: ReplySink) {
        self.shared.way.send(Command::Appends { appends, sink });
    }

    /// The error for an answer of the wrong kind.
    pub(crate) fn unexpected(&self) -> Error {
        let what = "the answer is of another kind than the request".to_owned();
        Error::Protocol { address: self.shared.endpoint.to_string(), what }
    }

    pub(crate) fn lost(&self) -> Error {
        let why = "it was closed, or the node fell silent".to_owned();
        Error::Lost { address: self.shared.endpoint.to_string(), why }
    }
}
