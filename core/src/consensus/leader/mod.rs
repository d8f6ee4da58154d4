//! The leader's part: appends and admin requests, from their arrival to their answer.
//!
//! Only this folder sees the fields of [`Leader`]. A step that lets Raft run between two proposals,
//! or that needs the log's tables, is a method of [`Consensus`](super::Consensus) in this folder.

mod admin;
mod announce;
mod archives;
mod catch_up;
mod gather;
mod hand_over;
mod holds;
mod links;
mod names;
mod pieces;
mod propose;
mod queue;
mod read_index;
mod seals;
mod trial;
mod users_end;
mod window;

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use loglog_proto::error::Refusal;
use loglog_proto::manage::Managed;
use loglog_proto::response::Appended;
use loglog_proto::{Index, LogId, Offset, RaftId};
use loglog_storage::NewEntry;
use raft::GetEntriesContext;

use self::announce::Announcements;
use self::catch_up::SentRead;
use self::gather::Gathering;
pub(super) use self::hand_over::hand_over;
pub use self::links::Flow;
use self::links::Links;
use self::queue::AppendQueue;
use self::read_index::ReadIndexQueue;
use self::seals::Seals;
use self::trial::Trial;
use self::users_end::LastSegment;
use self::window::Window;
use super::local::LocalNode;
use super::turn::Turn;
use super::{AdminRequest, Role, Settings};
use crate::cluster::membership::Reached;
use crate::effects::{Answer, Reminder};
use crate::log::append::Append;
use crate::log::control::Control;
use crate::payloads::inline;

/// What a node keeps in order to lead. While it does not lead, it refuses all that is queued.
pub(super) struct Leader<T> {
    queue: AppendQueue<T>,
    window: Window,
    announcements: Announcements,
    gathering: Gathering,
    proposed: VecDeque<Proposed<T>>,
    read_index: ReadIndexQueue<T>,
    /// Answers to repeated appends, by the end that must be committed first.
    repeats: BTreeMap<(Offset, u64), (T, Appended)>,
    repeats_next: u64,
    /// While it leads others.
    recent: inline::Recent,
    seals: Seals,
    last_segment: LastSegment,
    /// Old batches that the shell reads for raft-rs.
    fetching: Vec<(u64, Index, GetEntriesContext)>,
    fetches: u64,
    /// For each peer, the reads that are on their way to it.
    sent_reads: BTreeMap<u64, Vec<SentRead>>,
    /// Reads that wait for an acknowledgement, by their first batches.
    deferred_reads: Vec<(Index, GetEntriesContext)>,
    links: Links,
    /// Who was asked last to lead instead, and when, in ticks.
    asked: Option<(RaftId, u64)>,
    /// Admin requests to be decided, and those whose control entries are not committed yet.
    admin_requests: VecDeque<(T, AdminRequest, bool)>,
    proposed_requests: VecDeque<ProposedRequest<T>>,
    trial: Option<Trial<T>>,
    /// Where this node is reached, if that is better known than by the membership.
    addresses: Option<(Reached, Reached)>,
    /// The name of the position of this node's archiver.
    own_position: Option<String>,
}

/// A batch of ours that is not committed yet.
struct Proposed<T> {
    log_id: LogId,
    entries: Vec<NewEntry>,
    waiting: Vec<(T, Appended)>,
}

/// An admin request whose control entry is not committed yet.
struct ProposedRequest<T> {
    log_id: LogId,
    token: T,
    message: String,
    /// The name that is changed.
    name: Option<String>,
    reply: Reply,
    is_of_members: bool,
}

/// The form of the answer to an admin request.
#[derive(Clone, Copy)]
enum Reply {
    Managed,
    /// The position of a cursor that the request creates by opening it.
    Opened(Offset),
    Holds,
}

/// What a decision about an admin request comes to.
enum Decided {
    /// Nothing is proposed. The answer holds if this node still leads.
    Told(Managed),
    /// The answer does not rest on who leads.
    ToldAtOnce(Managed),
    /// The names are listed if this node still leads.
    Listed,
    /// The cursor exists at this offset, if this node still leads.
    Found(Offset),
    /// The holds are listed if this node still leads.
    Holds,
    Propose {
        control: Control,
        message: String,
    },
    /// It is refused for good, if this node still leads.
    Never(Refusal),
}

/// Why nothing is certain yet.
const IS_NEW: &str = "the leader is new and has committed nothing yet: try again in a moment";

impl<T> Leader<T> {
    pub(super) fn new(settings: &Settings) -> Self {
        Self {
            queue: AppendQueue::new(),
            window: Window::new(),
            announcements: Announcements::default(),
            gathering: Gathering::default(),
            proposed: VecDeque::new(),
            read_index: ReadIndexQueue::new(),
            repeats: BTreeMap::new(),
            repeats_next: 0,
            recent: inline::Recent::new(settings.recent_bytes_max),
            seals: Seals::default(),
            last_segment: LastSegment::default(),
            fetching: Vec::new(),
            fetches: 0,
            sent_reads: BTreeMap::new(),
            deferred_reads: Vec::new(),
            links: Links::default(),
            asked: None,
            admin_requests: VecDeque::new(),
            proposed_requests: VecDeque::new(),
            trial: None,
            addresses: None,
            own_position: None,
        }
    }

    /// See [`Consensus::append`](crate::Consensus::append).
    pub(super) fn append(&mut self, token: T, owner: u64, append: Append) {
        self.queue.push(token, owner, append);
    }

    /// See [`Consensus::end`](crate::Consensus::end).
    pub(super) fn end(&mut self, token: T) {
        self.read_index.end(token);
    }

    /// A tick has passed. Answers that no majority has confirmed in time go to `refused`.
    pub(super) fn tick(&mut self, local: &mut LocalNode, refused: &mut Vec<(T, Answer)>) {
        self.announcements.tick(local);
        self.gathering.tick();
        self.watch_links(local);
        self.probe_deferred(local);
        self.read_index.tick(refused);
    }

    /// See [`Consensus::remind`](crate::Consensus::remind).
    pub(super) fn remind(&mut self, local: &mut LocalNode, reminder: Reminder) -> bool {
        match reminder {
            Reminder::Announce(commit) => self.announcements.time_out(local, commit),
            Reminder::CloseGroup(commit) => self.gathering.time_out(commit, self.queue.len()),
        }
    }

    /// Tells the followers of every commit at once, until this node is busy again.
    pub(super) fn announce_now(&mut self, local: &mut LocalNode) {
        self.announcements.finish(local);
    }

    /// The reminder for a commit that followers have not been told.
    pub(super) fn announce_later(&mut self, local: &LocalNode) -> Option<Reminder> {
        self.announcements.begin_reminder(local).map(Reminder::Announce)
    }

    /// Whether an append, an admin request or a linearizable read waits.
    pub(super) fn has_work(&self) -> bool {
        self.queue.len() + self.admin_requests.len() + self.proposed_requests.len() > 0
            || self.trial.is_some()
            || !self.read_index.is_empty()
    }

    /// Begins a new window. If the node does not lead now, all who wait for it are refused.
    pub(super) fn role_changed(&mut self, local: &LocalNode, turn: &mut Turn<T>) {
        self.window = Window::new();
        self.recent = inline::Recent::new(local.settings.recent_bytes_max);
        if local.role != Role::Leader {
            self.read_index.abandon(&local.not_leader(), &mut turn.answers);
            self.give_up_waiting(turn);
        }
    }

    /// The small payloads of a batch, if they are still in memory.
    pub(super) fn recent_payloads(&self, batch: LogId) -> Bytes {
        self.recent.get(batch)
    }

    /// See [`ConsensusStatus::queued`](super::ConsensusStatus::queued).
    pub(super) fn queued(&self) -> usize {
        self.queue.len()
    }

    /// See [`ConsensusStatus::in_flight`](super::ConsensusStatus::in_flight).
    pub(super) fn in_flight(&self) -> usize {
        self.proposed.len()
    }
}
