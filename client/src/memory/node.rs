//! The node behind a [`MemoryLog`](super::MemoryLog). Answers are sent once what they depend on
//! is committed (S30).

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::limits::{READ_BYTES_MAX, READ_WAIT_MS_MAX, WRITER_SEQUENCES_MAX};
use loglog_proto::manage::{Change, Manage, Managed, NameChange};
use loglog_proto::marks::millis;
use loglog_proto::request::{Read, Request, RequestBody};
use loglog_proto::response::{Data, Response, ResponseBody, Status, Welcome, WireLimits};
use loglog_proto::versions::{LEVELS, PROTOCOL};
use loglog_proto::{ClusterId, Length, NodeId, Offset, RequestId, TermTag};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::model::ModelNode;
use super::names::Names;
use super::raw::RawLog;
use crate::local::{LocalNode, LocalSocket};

/// The same as in a real node.
const MEMORY: Length = Length::new(256 << 20);
/// The limit for requests in flight on one connection.
const CONNECTION_BYTES: u64 = 32 << 20;

#[derive(Debug)]
pub(super) struct MemoryNode {
    log: Arc<MemoryState>,
}

#[derive(Debug)]
struct MemoryState {
    cluster: ClusterId,
    inner: Mutex<Inner>,
    committed: watch::Sender<Offset>,
    /// A new value breaks all connections.
    life: watch::Sender<u64>,
}

/// The receiver of an answer.
type Whom = (UnboundedSender<Vec<Response>>, RequestId);

#[derive(Debug)]
struct Inner {
    model: ModelNode<Whom>,
    names: Names<Whom>,
    raw: RawLog,
    /// Number of entries whose bytes are in `raw`.
    encoded: usize,
    is_paused: bool,
    /// On the clock that tests can pause, and in milliseconds since 1970.
    began: (Instant, u64),
}

impl MemoryNode {
    pub(super) fn new() -> Self {
        let mut model = ModelNode::new(MEMORY, WRITER_SEQUENCES_MAX);
        // Eight bytes like a leader's wall clock, so that offsets are the same as in a real node.
        let clock =
            std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
        let clock = u64::try_from(clock.as_millis()).unwrap_or_default();
        // Random, so that no other log has the same entry at the same offset.
        let term = TermTag::new(rand::random());
        model.set_term(term);
        model.begin_term(Bytes::copy_from_slice(&clock.to_le_bytes()));
        let inner = Inner {
            model,
            names: Names::new(),
            raw: RawLog::new(Offset::ZERO, term),
            encoded: 0,
            is_paused: false,
            began: (Instant::now(), clock),
        };
        let cluster = std::iter::repeat_with(|| ClusterId::new(rand::random())).flatten().next();
        let log = MemoryState {
            cluster: cluster.expect("an endless search ends with one"),
            inner: Mutex::new(inner),
            committed: watch::Sender::new(Offset::ZERO),
            life: watch::Sender::new(0),
        };
        log.settle();
        Self { log: Arc::new(log) }
    }

    pub(super) fn break_connections(&self) {
        self.log.life.send_modify(|life| *life += 1);
    }

    pub(super) fn pause(&self, is_paused: bool) {
        self.log.lock().is_paused = is_paused;
        self.log.settle();
    }

    pub(super) fn damage(&self, at: Offset) {
        self.log.lock().raw.flip(at);
    }
}

impl LocalNode for Arc<MemoryNode> {
    fn connect(&self) -> Option<LocalSocket> {
        let ((to_node, requests), (to_client, responses)) =
            (unbounded_channel(), unbounded_channel());
        tokio::spawn(serve(self.log.clone(), requests, to_client));
        Some(LocalSocket { requests: to_node, responses })
    }
}

/// Serves one connection until the client has gone or the connection is broken.
async fn serve(
    log: Arc<MemoryState>,
    mut requests: UnboundedReceiver<Vec<Request>>,
    to: UnboundedSender<Vec<Response>>,
) {
    let mut life = log.life.subscribe();
    loop {
        let requests = tokio::select! {
            biased;
            _ = life.changed() => return log.forget(&to),
            requests = requests.recv() => requests,
        };
        let Some(requests) = requests else { return };
        for Request { id, body } in requests {
            if let Some(body) = log.handle(id, body, &to) {
                // The client may have gone.
                let _ = to.send(vec![Response { id, body }]);
            }
        }
        log.settle();
    }
}

impl MemoryState {
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Answers a request that need not wait.
    fn handle(
        self: &Arc<Self>,
        id: RequestId,
        body: RequestBody,
        to: &UnboundedSender<Vec<Response>>,
    ) -> Option<ResponseBody> {
        if let Err(wrong) = body.check() {
            return Some(ResponseBody::Refused(Refusal::new(Code::BadRequest, wrong.to_string())));
        }
        let refused = |code, message: &str| ResponseBody::Refused(Refusal::new(code, message));
        Some(match body {
            RequestBody::Hello { .. } => ResponseBody::Welcome(Box::new(self.welcome())),
            RequestBody::Append(append) => {
                self.lock().model.append((to.clone(), id), &append);
                return None;
            }
            RequestBody::Read(read) => {
                let (log, to) = (self.clone(), to.clone());
                tokio::spawn(async move {
                    let mut life = log.life.subscribe();
                    tokio::select! {
                        body = log.read(read) => drop(to.send(vec![Response { id, body }])),
                        _ = life.changed() => {}
                    }
                });
                return None;
            }
            RequestBody::End { .. } => {
                let end = *self.committed.borrow();
                let inner = self.lock();
                let (start, term) = (inner.model.start(), Some(inner.raw.term()));
                ResponseBody::End { start, end, term }
            }
            RequestBody::Status => ResponseBody::Status(Box::new(self.status()), Vec::new()),
            RequestBody::Upload(_) => ResponseBody::Uploaded,
            RequestBody::Gather(_) => {
                ResponseBody::Refused(Refusal::new(Code::BadRequest, "ask with plain reads"))
            }
            RequestBody::Parts(_) => ResponseBody::Parts(Vec::new()),
            RequestBody::OpenCursor(open) => {
                let Inner { model, names, .. } = &mut *self.lock();
                return names.open(model, open, (to.clone(), id)).err().map(ResponseBody::Refused);
            }
            RequestBody::Holds(request) => {
                let Inner { model, names, .. } = &mut *self.lock();
                let asked = names.hold(model, &request, (to.clone(), id));
                return asked.err().map(ResponseBody::Refused);
            }
            RequestBody::Manage(manage) => match *manage {
                Manage { what: Change::Trim(before), dry_run } => self.trim(before, dry_run),
                Manage { what: Change::Names, .. } => {
                    let inner = self.lock();
                    ResponseBody::Managed(Box::new(inner.names.list(&inner.model)))
                }
                Manage { what: Change::Name(change), dry_run } => {
                    return self.change_name(&change, dry_run, (to.clone(), id));
                }
                Manage { what: Change::List, .. } => {
                    let (began, began_ms) = self.lock().began;
                    let clock_ms = Some(began_ms + millis(began.elapsed()));
                    ResponseBody::Managed(Box::new(Managed { clock_ms, ..Managed::default() }))
                }
                Manage { what: Change::Since { .. } | Change::Segment(_), .. } => {
                    ResponseBody::Managed(Box::default())
                }
                _ => refused(Code::Forbidden, "a log in memory has no members to manage"),
            },
            _ => refused(Code::BadRequest, "a log in memory does not do that"),
        })
    }

    fn welcome(&self) -> Welcome {
        let limits = WireLimits::with_connection_bytes(CONNECTION_BYTES);
        let node = NodeId::new(1).expect("one is not zero");
        Welcome {
            version: PROTOCOL.newest,
            cluster: self.cluster,
            node,
            leader: Some(node),
            members: Vec::new(),
            limits,
            start: self.lock().model.start(),
            end: *self.committed.borrow(),
            name: None,
            may: None,
            writer_prefix: None,
            refuses_uploads: false,
        }
    }

    fn status(&self) -> Status {
        let end = self.committed.borrow().get();
        Status {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            cluster: self.cluster.to_string(),
            node: 1,
            role: "leader".to_owned(),
            term: 1,
            leader: Some(1),
            start: self.lock().model.start().get(),
            committed: end,
            durable: end,
            level: LEVELS.newest,
            level_newest: LEVELS.newest,
            ..Status::default()
        }
    }

    async fn read(&self, read: Read) -> ResponseBody {
        let deadline = Instant::now() + Duration::from_millis(read.wait_ms.min(READ_WAIT_MS_MAX));
        let min_end = read.min_end.unwrap_or(Offset::ZERO);
        let mut committed = self.committed.subscribe();
        let enough = |end: &Offset| *end >= min_end && *end != read.offset;
        // The caller checks whether it came in time.
        let _ = timeout_at(deadline, committed.wait_for(enough)).await;
        let (inner, end) = (self.lock(), *self.committed.borrow());
        let start = inner.model.start();
        ResponseBody::Refused(if read.offset < start {
            Refusal::trimmed(read.offset, start)
        } else if end < min_end {
            Refusal::new(Code::TimedOut, format!("committed up to {end}, not yet to {min_end}"))
        } else if read.offset > end {
            Refusal::beyond_end(read.offset, end)
        } else {
            let limit = usize::try_from(read.limit).unwrap_or(usize::MAX).min(READ_BYTES_MAX);
            let bytes = inner.raw.read(read.offset, limit.min((end - read.offset).as_usize()));
            return ResponseBody::Data(Data { offset: read.offset, end, bytes });
        })
    }

    /// Drops complete entries before `before`.
    fn trim(&self, before: Offset, dry_run: bool) -> ResponseBody {
        let (mut inner, end) = (self.lock(), *self.committed.borrow());
        if before > end {
            return ResponseBody::Refused(Refusal::beyond_end(before, end));
        }
        let before = inner.names.within_holds(before);
        let start =
            if dry_run { inner.model.start_if_trimmed(before) } else { inner.model.trim(before) };
        let message = format!("the log starts at {start}");
        ResponseBody::Managed(Box::new(Managed {
            message,
            start: start.get(),
            ..Managed::default()
        }))
    }

    /// Returns the answer, unless it must wait for the commit.
    fn change_name(&self, change: &NameChange, dry_run: bool, whom: Whom) -> Option<ResponseBody> {
        let Inner { model, names, .. } = &mut *self.lock();
        if dry_run {
            let answer = names.dry_run(model, change).map(Box::new);
            return Some(answer.map_or_else(ResponseBody::Refused, ResponseBody::Managed));
        }
        names.change(model, change, whom).err().map(ResponseBody::Refused)
    }

    /// Forgets a client that has gone.
    fn forget(&self, to: &UnboundedSender<Vec<Response>>) {
        let is_gone = |(whom, _): &Whom| whom.same_channel(to);
        let mut inner = self.lock();
        inner.model.forget(is_gone);
        inner.names.forget(is_gone);
    }

    /// Commits, unless the node is paused. Then sends the answers that are due, and wakes readers.
    fn settle(&self) {
        let mut inner = self.lock();
        let Inner { model, names, raw, encoded, is_paused, .. } = &mut *inner;
        if !*is_paused {
            model.commit(usize::MAX / 2);
        }
        for entry in model.committed_entries(*encoded) {
            raw.entry(entry.kind, entry.writer, entry.sequence, &entry.payload);
            *encoded += 1;
        }
        let end = raw.end();
        // Done before the answers: a client that hears of an end must be able to read up to it.
        self.committed.send_if_modified(|committed| std::mem::replace(committed, end) != end);
        for ((to, id), body) in names.commit(model) {
            let _ = to.send(vec![Response { id, body }]);
        }
        let mut run: Option<(UnboundedSender<Vec<Response>>, Vec<Response>)> = None;
        for ((to, id), answer) in model.answers() {
            let body = answer.map_or_else(ResponseBody::Refused, ResponseBody::Appended);
            match &mut run {
                Some((whom, responses)) if whom.same_channel(&to) => {
                    responses.push(Response { id, body })
                }
                _ => {
                    if let Some((whom, responses)) = run.replace((to, vec![Response { id, body }]))
                    {
                        let _ = whom.send(responses);
                    }
                }
            }
        }
        if let Some((whom, responses)) = run {
            let _ = whom.send(responses);
        }
    }
}
