//! A connection to Kafka's gateways, and what an operator asks through it.

use std::time::Duration;

use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::{
    CreateTopicsRequest, DeleteTopicsRequest, FindCoordinatorRequest, TopicName,
};
use kafka_protocol::protocol::Request;
use loglog_platform::Socket;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::{sleep, timeout};

use super::Caller;
use crate::daemons::{self, KAFKA_PORT};
use crate::model::{Checked, require};
use crate::wire::{self, make, text};

const BACKOFF: Duration = Duration::from_millis(100);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Which gateway a link asks.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Target {
    Any,
    Only(u32),
    Group(&'static str),
    Transaction(&'static str),
}

pub(crate) struct Link {
    pub(crate) caller: Caller,
    target: Target,
    /// After this time it gives a request up, and closes its connection.
    patience: Duration,
    backoff: Duration,
    socket: Option<Socket>,
    /// The gateway of the last request.
    pub(crate) at: u32,
    /// How often a request was repeated after an error.
    pub(crate) refusals: u64,
}

pub(crate) fn topic(name: &str) -> TopicName {
    text(name).into()
}

/// Whether real clients send the same request again.
const fn is_passing(code: Code) -> bool {
    use Code::*;
    matches!(
        code,
        NotLeaderOrFollower
            | RequestTimedOut
            | NotEnoughReplicas
            | KafkaStorageError
            | NotController
            | NotCoordinator
            | CoordinatorNotAvailable
            | CoordinatorLoadInProgress
            | ConcurrentTransactions
            | UnstableOffsetCommit
    )
}

async fn connect(id: u32) -> Option<Socket> {
    let address = daemons::address(id, KAFKA_PORT);
    timeout(CONNECT_TIMEOUT, loglog_platform::connect(&address)).await.ok()?.ok()
}

async fn exchange<R: Request>(
    socket: &mut Socket,
    version: i16,
    request: &R,
) -> Option<R::Response> {
    socket.write_all(&wire::with_length(&wire::encode(version, request))).await.ok()?;
    let mut answer = vec![0; socket.read_u32().await.ok()? as usize];
    socket.read_exact(&mut answer).await.ok()?;
    Some(wire::decode::<R>(version, answer.into()))
}

impl Link {
    pub(crate) const fn new(caller: Caller, target: Target, patience_s: u64) -> Self {
        let patience = Duration::from_secs(patience_s);
        Self { caller, target, patience, backoff: BACKOFF, socket: None, at: 0, refusals: 0 }
    }

    /// Repeats requests only after so many seconds, since a long outage would else take much
    /// processor time.
    pub(crate) const fn with_backoff(mut self, seconds: u64) -> Self {
        self.backoff = Duration::from_secs(seconds);
        self
    }

    async fn open(&mut self) -> Option<Socket> {
        self.at = match self.target {
            Target::Only(id) => id,
            _ => self.caller.any_daemon(),
        };
        let mut socket = connect(self.at).await?;
        let (key_type, key) = match self.target {
            Target::Any | Target::Only(_) => return Some(socket),
            Target::Group(name) => (0_i8, text(name)),
            Target::Transaction(name) => (1, text(name)),
        };
        let request = make!(FindCoordinatorRequest { key: key, key_type: key_type });
        let found = timeout(CONNECT_TIMEOUT, exchange(&mut socket, 3, &request)).await.ok()??;
        self.at = found.node_id.0.try_into().ok().filter(|_| found.error_code == 0)?;
        connect(self.at).await
    }

    /// Sends the request at most once. After `None` the next one gets a new connection.
    pub(crate) async fn ask<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> Option<R::Response> {
        let mut socket = match self.socket.take() {
            Some(socket) => socket,
            None => self.open().await?,
        };
        let answer =
            timeout(self.patience, exchange(&mut socket, version, request)).await.ok()??;
        self.socket = Some(socket);
        Some(answer)
    }

    /// The next request looks for its gateway again.
    pub(crate) async fn back_off(&mut self) {
        self.socket = None;
        sleep(self.backoff).await;
    }

    /// Repeats the request until its answer has no error, or one that repeats do not cure.
    pub(crate) async fn insist<R: Request>(
        &mut self,
        version: i16,
        request: &R,
        code_of: impl Fn(&R::Response) -> i16,
    ) -> Result<R::Response, Code> {
        loop {
            if let Some(answer) = self.ask(version, request).await {
                let Some(code) = Code::try_from_code(code_of(&answer)) else { return Ok(answer) };
                let name = std::any::type_name::<R>().rsplit(':').next().unwrap();
                self.caller.tell(format_args!("{name} at gateway {}: {code:?}", self.at));
                if !is_passing(code) {
                    return Err(code);
                }
                self.refusals += 1;
            }
            self.back_off().await;
        }
    }

    pub(crate) async fn create(
        &mut self,
        name: &str,
        partitions: i32,
        settings: &[(&str, &str)],
    ) -> Checked {
        let configs = settings.iter().map(|(name, value)| {
            make!(CreatableTopicConfig { name: text(name), value: Some(text(value)) })
        });
        let wanted = make!(CreatableTopic {
            name: topic(name),
            num_partitions: partitions,
            replication_factor: -1_i16,
            configs: configs.collect::<Vec<_>>(),
        });
        let request = make!(CreateTopicsRequest { topics: vec![wanted], timeout_ms: 30_000 });
        let code = self.insist(5, &request, |it| it.topics[0].error_code).await.err();
        let is_made = matches!(code, None | Some(Code::TopicAlreadyExists));
        require!(is_made, "refused: the topic {name}, with {code:?}");
        Ok(())
    }

    pub(crate) async fn delete(&mut self, name: &str) -> Checked {
        let request =
            make!(DeleteTopicsRequest { topic_names: vec![topic(name)], timeout_ms: 30_000 });
        let code = self.insist(4, &request, |it| it.responses[0].error_code).await.err();
        let is_gone = matches!(code, None | Some(Code::UnknownTopicOrPartition));
        require!(is_gone, "refused: the deletion of {name}, with {code:?}");
        Ok(())
    }
}
