//! Ticket: the duty to answer one request, once.
//!
//! It travels with the request through the actors. Wherever it is dropped unanswered (an actor
//! panics, a queue dies with it), the client learns that the outcome is unknown, and may ask again.
//!
//! Keeps:  every request is answered exactly once while its connection lives; what a request
//!         holds is returned before its answer leaves, so the client's next request finds it free.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use actix::Message;
use loglog_core::Answer;
use loglog_core::payloads::upload::ClientId;
use loglog_core::payloads::{OwnUploads, Payer};
use loglog_ingress::Owner;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::response::{Response, ResponseBody};
use loglog_proto::{RequestId, Sequence, WriterId};
use loglog_runtime::handle::{Closed, Tell};
use parking_lot::Mutex;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use crate::access::AuditedChange;
use crate::connection::batch::Held;
use crate::connection::quotas::Credit;
use crate::state::NodeState;

/// Replies to this client.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Replies(pub Vec<Response>);

impl Tell<Replies> for UnboundedSender<Replies> {
    fn tell(&self, replies: Replies) -> Result<(), Closed> {
        self.send(replies).map_err(|_| Closed { actor: crate::tree::NAME.into() })
    }
}

/// Where the answers of one batch of requests go, and the memory that they hold until then.
#[derive(Debug)]
pub struct Route {
    client: ClientId,
    owner: Owner,
    connection: Arc<dyn Tell<Replies>>,
    held: Held,
    /// What the connection has uploaded, this batch included.
    own_uploads: OwnUploads,
    /// For payloads that its appends got from uploads.
    paid: Mutex<Vec<Credit>>,
    /// When the batch was decoded; 0 where no times are taken.
    since: u64,
    state: Arc<NodeState>,
    /// Logged with the answer, also if the client has hung up by then.
    audit: OnceLock<AuditedChange>,
    /// Tells the connection that some of these appends may still be in the upload buffer.
    offered: OnceLock<Arc<()>>,
}

/// The duty to answer one request. It is small, since it is moved with each append many times.
#[derive(Debug)]
pub struct Ticket {
    /// `None` once it is answered.
    route: Option<Arc<Route>>,
    id: RequestId,
}

impl Route {
    pub(crate) fn new(
        client: ClientId,
        owner: Owner,
        connection: Arc<dyn Tell<Replies>>,
        held: Held,
        own_uploads: OwnUploads,
        state: Arc<NodeState>,
    ) -> Arc<Self> {
        let since = state.measures.now();
        let (paid, audit, offered) = Default::default();
        Arc::new(Self {
            client,
            owner,
            connection,
            held,
            own_uploads,
            paid,
            since,
            state,
            audit,
            offered,
        })
    }

    /// A route for requests whose memory is counted elsewhere.
    pub(crate) fn bare(
        client: ClientId,
        owner: Owner,
        to: Arc<dyn Tell<Replies>>,
        state: Arc<NodeState>,
    ) -> Arc<Self> {
        Self::new(client, owner, to, Held::default(), OwnUploads::default(), state)
    }

    pub(crate) fn note_offer(&self, offered: Arc<()>) {
        self.offered.get_or_init(|| offered);
    }

    /// Logs the answer of a route that has a single request.
    pub(crate) fn audit(&self, change: AuditedChange) {
        self.audit.get_or_init(|| change);
    }

    /// Gives up this share of the route first: the connection's thread may send the answers, and
    /// take the next request, before this thread goes on.
    fn reply(self: Arc<Self>, responses: Vec<Response>) {
        let connection = Arc::clone(&self.connection);
        drop(self);
        // A connection that is gone needs no answer.
        let _ = connection.tell(Replies(responses));
    }
}

impl Ticket {
    pub(crate) fn new(route: &Arc<Route>, id: RequestId) -> Self {
        Self { route: Some(Arc::clone(route)), id }
    }

    /// A ticket for a request of the node itself, and where its answer arrives.
    pub(crate) fn own(state: Arc<NodeState>) -> (Self, UnboundedReceiver<Replies>) {
        let (to, replies) = unbounded_channel();
        let route = Route::bare(internal_client(), Owner::SERVER, Arc::new(to), state);
        (Self::new(&route, RequestId::new(0)), replies)
    }

    pub(crate) fn owner(&self) -> u64 {
        self.route.as_ref().map_or(0, |route| route.owner.get())
    }

    /// Answers this one request.
    pub(crate) fn answer(self, answer: Answer) {
        answer_all([(self, answer)]);
    }

    fn close(&mut self, answer: Answer) -> (Arc<Route>, Response) {
        let route = self.route.take().expect("a ticket is closed once");
        match (route.audit.get(), &answer) {
            (Some(change), Answer::Managed(managed)) => change.answered(&managed.message),
            (Some(change), Answer::Cursor(offset)) => change.answered(format_args!("at {offset}")),
            (Some(change), Answer::Holds(_)) => change.answered("done"),
            (Some(change), Answer::Refused(why)) => change.answered(format_args!("refused: {why}")),
            _ => {}
        }
        let body = match answer {
            Answer::Appended(appended) => ResponseBody::Appended(appended),
            Answer::Uploaded => ResponseBody::Uploaded,
            Answer::End { start, end, term } => ResponseBody::End { start, end, term: Some(term) },
            Answer::Managed(mut managed) => {
                route.state.view.measure_lags(&mut managed.members);
                ResponseBody::Managed(managed)
            }
            Answer::Cursor(offset) => ResponseBody::Cursor(offset),
            Answer::Holds(mut holds) => {
                let overdue = route.state.view.overdue();
                (holds.retention_start, holds.overdue_users_end) = (overdue.end, overdue.users_end);
                holds.has_retention = overdue.has_limit;
                ResponseBody::Holds(holds)
            }
            Answer::Refused(refusal) => ResponseBody::Refused(refusal),
        };
        (route, Response { id: self.id, body })
    }
}

impl Payer for Ticket {
    fn pay(&self, bytes: usize) -> bool {
        let Some(route) = &self.route else { return false };
        let credit = route.held.allowance.as_ref().and_then(|it| it.try_take_payload(bytes));
        credit.map(|credit| route.paid.lock().push(credit)).is_some()
    }

    fn may_have_uploaded(&self, writer: WriterId, sequence: Sequence) -> bool {
        self.route.as_ref().is_some_and(|route| route.own_uploads.may_include(writer, sequence))
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        if self.route.is_some() {
            let message = "the node was interrupted while it handled this request: it may have \
                been done, so send it again";
            let (route, response) =
                self.close(Answer::Refused(Refusal::new(Code::Interrupted, message)));
            route.reply(vec![response]);
        }
    }
}

/// A new id for a client inside the node. Connections count up, so these count down.
pub(crate) fn internal_client() -> ClientId {
    static NEXT: AtomicU64 = AtomicU64::new(u64::MAX);
    NEXT.fetch_sub(1, Ordering::Relaxed)
}

/// Answers many, with one message for each connection, however their answers are mixed.
pub(crate) fn answer_all(answers: impl IntoIterator<Item = (Ticket, Answer)>) {
    let (mut pending, mut index_of) = (Vec::<PendingReplies>::new(), BTreeMap::new());
    let mut at = 0;
    for (mut ticket, answer) in answers {
        let appended = u64::from(matches!(answer, Answer::Appended(_)));
        let (route, response) = ticket.close(answer);
        if pending.get(at).is_none_or(|replies| replies.route.client != route.client) {
            at = *index_of.entry(route.client).or_insert(pending.len());
        }
        let Some(replies) = pending.get_mut(at) else {
            pending.push(PendingReplies { route, appended, responses: vec![response] });
            continue;
        };
        if !Arc::ptr_eq(&replies.route, &route) {
            replies.measure();
            (replies.route, replies.appended) = (route, 0);
        }
        replies.appended += appended;
        replies.responses.push(response);
    }
    pending.into_iter().for_each(PendingReplies::send);
}

/// Answers on their way to one connection.
struct PendingReplies {
    /// Where the last of them came from.
    route: Arc<Route>,
    /// Acknowledged appends that came from there.
    appended: u64,
    responses: Vec<Response>,
}

impl PendingReplies {
    /// The time that the appends of one batch of requests took.
    fn measure(&self) {
        self.route.state.measures.acknowledged(self.route.since, self.appended);
    }

    fn send(self) {
        self.measure();
        self.route.reply(self.responses);
    }
}
