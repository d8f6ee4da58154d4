//! Services: what every connection of a node works with.
//!
//! Owns:   the handles of the actors that connections speak to, and what may be told about the
//!         node.
//! Never:  changes while the node runs, save through what it points to.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use loglog_core::cluster::membership::Reached;
use loglog_core::consensus::{AdminRequest, MemberRole};
use loglog_core::log::retention::CommittedLog;
use loglog_core::{ConsensusStatus, Role};
use loglog_ingress::Owner;
use loglog_ingress::seldom::Seldom;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::health::Trouble;
use loglog_proto::manage::Managed;
use loglog_proto::response::{
    ActorStatus, MemberAddress, ResponseBody, Status, Welcome, WireLimits,
};
use loglog_proto::{Offset, Term};
use loglog_runtime::handle::Handle;
use loglog_runtime::workers;
use loglog_storage::Member;
use parking_lot::Mutex;

use super::disk_jobs::DiskJobs;
use super::quotas::Quotas;
use crate::admin::health::{self, Health};
use crate::log::upload_buffer::UploadBuffer;
use crate::messages::{ConsensusSlot, Ordered};
use crate::peer::SharedIdentity;
use crate::repair::check::DamageCheck;
use crate::state::NodeState;
use crate::ticket::Ticket;

/// The kind of actor that a connection is.
pub const CONNECTION: &str = "Connection";

/// How long a survey may be used again, since clients may ask for a status as often as they like.
const SURVEY_FRESH: Duration = Duration::from_millis(250);

/// The last survey of a node's actors.
#[derive(Debug, Default)]
pub struct Surveys(Mutex<Option<Survey>>);

/// A node's actors as the status shows them, but for its clients' connections.
#[derive(Clone, Debug)]
struct Survey {
    made: Instant,
    /// The node's role and term at that time. Only a leader's health covers the parts of the log.
    standing: Option<(Role, Term)>,
    actors: Vec<ActorStatus>,
    health: Health,
}

impl Surveys {
    fn of(&self, state: &NodeState, consensus: Option<ConsensusStatus>) -> Survey {
        let standing = consensus.map(|it| (it.role, it.term));
        let is_fresh = |it: &&Survey| it.standing == standing && it.made.elapsed() < SURVEY_FRESH;
        let mut last = self.0.lock();
        if let Some(survey) = last.as_ref().filter(is_fresh) {
            return survey.clone();
        }
        let actors = state.registry.snapshot_of(|actor| actor.kind != CONNECTION).into_iter();
        let actors = actors.map(|actor| ActorStatus {
            name: actor.name,
            kind: actor.kind.to_owned(),
            parent: actor.parent.unwrap_or_default(),
            state: format!("{:?}", actor.state).to_lowercase(),
            mailbox: actor.mailbox,
            handled: actor.handled,
            restarts: actor.restarts,
            last_panic: actor.last_panic.map(|panic| panic.to_string()),
        });
        let (made, health) = (Instant::now(), health::ready(state));
        last.insert(Survey { made, standing, actors: actors.collect(), health }).clone()
    }
}

/// Shared by the connections of a node.
pub struct Services {
    pub state: Arc<NodeState>,
    /// Who the node is, and who its peers are.
    pub identity: SharedIdentity,
    /// Where clients reach this node, if that is better known than by the membership.
    pub client_address: Option<Reached>,
    /// How long a connection looks for its client's next request without sleeping.
    pub busy_poll: Duration,
    /// Where appends and uploads go.
    pub uploads: Handle<UploadBuffer>,
    /// The consensus of the moment.
    pub consensus: ConsensusSlot,
    /// What the status shows of the actors.
    pub surveys: Surveys,
    /// What clients may hold of the node's memory.
    pub(crate) quotas: Arc<Quotas>,
    pub(crate) disk_jobs: Arc<DiskJobs>,
    /// One connection's byte budget.
    pub connection_bytes_max: u32,
    /// Who looks where a client says that bytes do not hold.
    pub(crate) damage_check: Arc<DamageCheck>,
    /// Which closed connections are logged.
    pub(crate) refusals: Seldom,
    /// One at a time, since each may read a whole segment.
    pub(crate) time_searches: DiskJobs,
    /// Separate from the searches by time, so that no reader delays an operator's trim.
    pub(crate) trim_searches: DiskJobs,
    /// Younger entries are not trimmed.
    pub(crate) never_before: Option<Duration>,
    /// Where data lies.
    pub data_dir: PathBuf,
}

impl Services {
    /// Gives consensus an order of the node's own, and waits for the answer.
    pub(crate) async fn order(&self, order: AdminRequest) -> Result<Managed, Refusal> {
        let (ticket, mut replies) = Ticket::own(Arc::clone(&self.state));
        let ordered = Ordered { ticket, order, dry_run: false };
        // An order that is lost in a dying actor's mailbox is answered by its ticket.
        let _ = self.consensus.get().ok_or_else(unavailable)?.tell(ordered);
        match replies.recv().await.and_then(|mut replies| replies.0.pop()).map(|it| it.body) {
            Some(ResponseBody::Managed(managed)) => Ok(*managed),
            Some(ResponseBody::Refused(refusal)) => Err(refusal),
            _ => Err(unavailable()),
        }
    }

    /// Runs `work` with the log up to the committed offset `end`, on a thread that may block.
    /// Work for a client waits for the `turn` of its owner.
    pub(crate) async fn with_log<T: Send + 'static>(
        &self,
        turn: Option<(&DiskJobs, Owner)>,
        end: Offset,
        work: impl FnOnce(CommittedLog) -> T + Send + 'static,
    ) -> Result<T, Refusal> {
        let view = Arc::clone(&self.state.view);
        let work = move || Some(work(CommittedLog::new(view.reader()?, end)));
        let done = match turn {
            Some((turns, owner)) => turns.run(owner, work).await,
            None => workers::run(work).await,
        };
        let done = done.map_err(|panicked| Refusal::new(Code::Internal, panicked.to_string()))?;
        done.ok_or_else(unavailable)
    }

    pub(crate) fn welcome(&self, version: u32) -> Welcome {
        let consensus = self.state.view.consensus();
        let leader = consensus.as_ref().and_then(|it| it.leader);
        Welcome {
            version,
            cluster: self.identity.cluster,
            node: self.identity.node,
            leader: leader.map(loglog_proto::RaftId::node),
            members: self.members(),
            limits: WireLimits::with_connection_bytes(self.connection_bytes_max.into()),
            start: self.state.view.start(),
            end: self.state.view.committed(),
            name: None,
            may: None,
            writer_prefix: None,
            refuses_uploads: consensus.is_some_and(|it| it.refuses_uploads),
        }
    }

    /// Every member, where clients reach it. None before this node has had a leader: it may run
    /// on a copy, and a client that tries out a backup must not be led to the cluster from which
    /// that was taken.
    fn members(&self) -> Vec<MemberAddress> {
        if !self.state.view.consensus().is_some_and(|it| it.has_been_led) {
            return Vec::new();
        }
        let own = self.identity.raft_id();
        let members = self.identity.members().unwrap_or_default();
        let is_alone = members.len() == 1;
        let address = |mut member: Member| {
            if let Some(here) = self.client_address.as_ref().filter(|_| member.id == own) {
                here.update(&mut member.client_address, is_alone);
            }
            member.client_address
        };
        members
            .into_iter()
            .map(|member| MemberAddress { node: member.id.node(), address: address(member) })
            .collect()
    }

    pub(crate) fn status(&self) -> (Status, Vec<Trouble>) {
        let consensus = self.state.view.consensus();
        let role = role(consensus);
        let Survey { actors, health, .. } = self.surveys.of(&self.state, consensus);
        let status = Status {
            version: self.state.version.to_owned(),
            level: self.identity.levels().oldest,
            level_newest: self.identity.levels().newest,
            cluster: self.identity.cluster.to_string(),
            node: self.identity.node.get(),
            incarnation: self.identity.incarnation.to_string(),
            role: role.to_owned(),
            term: consensus.map_or(0, |consensus| consensus.term.round()),
            leader: consensus
                .and_then(|consensus| consensus.leader)
                .map(|leader| leader.node().get()),
            start: self.state.view.start().get(),
            committed: self.state.view.committed().get(),
            durable: consensus.map_or(0, |consensus| consensus.durable.get()),
            segments: self.state.view.reader().map_or(0, |reader| reader.segment_count() as u64),
            upload_bytes: self.state.upload_bytes.load(Ordering::Relaxed) as u64,
            connections: self.state.connections.load(Ordering::Relaxed),
            waiting_reads: self.state.waiting_reads.load(Ordering::Relaxed) as u64,
            peer_payload_bytes: self.state.traffic.served_bytes(),
            fetched_bytes: self.state.traffic.fetched_bytes(),
            fetches: self.state.traffic.fetches(),
            disk_free: self.state.view.available(),
            disk_full: consensus.is_some_and(|consensus| consensus.disk_full),
            trouble: health.why,
            severity: health.severity,
            hold: self.state.view.hold(),
            uptime_s: self.state.began.elapsed().as_secs(),
            data_dir: self.data_dir.display().to_string(),
            admin_address: self.identity.admin_address_of(self.identity.raft_id()),
            generation: self.state.view.generation(),
            torn_bytes: self.state.view.torn_bytes(),
            restarts: self.state.registry.restarts(),
            actors,
        };
        (status, health.troubles)
    }
}

/// What a node does, in a word.
pub(crate) fn role(consensus: Option<ConsensusStatus>) -> &'static str {
    consensus.map_or("starting", |consensus| match (consensus.place, consensus.role) {
        (MemberRole::Joining, _) => "joining",
        (MemberRole::Gone, _) => "removed",
        (MemberRole::Learner, _) => "learner",
        (MemberRole::Voter, Role::Leader) => "leader",
        (MemberRole::Voter, Role::Follower) => "follower",
        (MemberRole::Voter, Role::Candidate) => "candidate",
    })
}

pub(crate) fn unavailable() -> Refusal {
    Refusal::new(Code::Unavailable, "the log is being recovered: try again shortly")
}
