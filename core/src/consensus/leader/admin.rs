//! Admin requests are decided, proposed and answered.
//!
//! Keeps:  one change of members at a time, each applied before the next is proposed (S12, S26);
//!         an outcome without an entry of its own waits for a ReadIndex round (S46).

use loglog_proto::entry::Kind;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::manage::{Managed, MemberStatus};
use loglog_proto::{Index, LogId, NodeId, Offset, RaftId, Term, marks};
use loglog_storage::{Member, Membership};
use raft::ProgressState;

use super::hand_over::hand_over;
use super::names::NameChanges;
use super::trial::new_voters;
use super::{Decided, IS_NEW, Leader, Proposed, ProposedRequest, Reply};
use crate::cluster::membership;
use crate::cluster::membership::{ClusterView, MemberChange, PROMOTION_LAG_MAX, Plan, Reached};
use crate::consensus::apply::conf_change;
use crate::consensus::local::{LocalNode, ids};
use crate::consensus::ready::own_entry;
use crate::consensus::turn::Turn;
use crate::consensus::{AdminRequest, Consensus, Role, messages};
use crate::effects::Answer;
use crate::log::batch::Content;
use crate::log::control::Control;

/// `Busy`, since this node leads and makes progress: the client need not look for another.
fn under_way() -> Refusal {
    Refusal::new(Code::Busy, "a change is under way: one at a time, so try again soon")
}

impl<T> Leader<T> {
    /// See [`Consensus::manage`](crate::Consensus::manage).
    pub(in crate::consensus) fn manage(&mut self, token: T, request: AdminRequest, dry_run: bool) {
        self.admin_requests.push_back((token, request, dry_run));
    }

    /// See [`Consensus::set_addresses`](crate::Consensus::set_addresses).
    pub(in crate::consensus) fn set_addresses(&mut self, peer: Reached, client: Reached) {
        self.addresses = Some((peer, client));
    }

    /// Whether a change of members may be proposed now.
    fn check_may_change(&self, local: &LocalNode) -> Result<(), Refusal> {
        if !local.raw.raft.commit_to_current_term() {
            return Err(Refusal::new(Code::Unavailable, IS_NEW));
        }
        // S12: a node that starts takes a change for committed if another one was requested after
        // it.
        let is_coming = self.trial.is_some() || local.raw.store().coming_members().is_some();
        let is_proposed = self.proposed_requests.iter().any(|it| it.is_of_members);
        if is_coming || local.raw.raft.has_pending_conf() || is_proposed {
            return Err(under_way());
        }
        Ok(())
    }

    pub(super) fn propose_control(
        &mut self,
        local: &mut LocalNode,
        token: T,
        control: &Control,
        message: String,
        turn: &mut Turn<T>,
    ) {
        let is_of_members = matches!(control, Control::Members { .. });
        match self.propose_entry(local, control) {
            Ok(log_id) => {
                self.proposed_requests.push_back(ProposedRequest {
                    log_id,
                    token,
                    message,
                    name: None,
                    reply: Reply::Managed,
                    is_of_members,
                });
            }
            Err(refusal) => turn.answers.push((token, Answer::Refused(refusal))),
        }
    }

    pub(super) fn propose_entry(
        &mut self,
        local: &mut LocalNode,
        control: &Control,
    ) -> Result<LogId, Refusal> {
        let last = local.raw.store().last();
        assert_eq!(
            last.index.get(),
            local.raw.raft.raft_log.last_index(),
            "all of Raft's own entries have their place"
        );
        let log_id = LogId { term: Term::new(local.raw.raft.term), index: last.index.next() };
        let payload = control.encode();
        let steps = match control {
            Control::Trim(_)
            | Control::Time(_)
            | Control::Names(_)
            | Control::Seal
            | Control::LateSeal(_)
            | Control::Reading(_)
            | Control::UsersEnd(_) => Vec::new(),
            Control::Members { voters, learners, .. } => {
                membership::steps(&local.meta.membership, voters, learners)
            }
        };
        let result = if steps.is_empty() {
            local.raw.propose(Vec::new(), Content::Control(payload.clone()).encode().into())
        } else {
            local.raw.propose_conf_change(Vec::new(), conf_change(&steps))
        };
        result.map_err(|error| {
            Refusal::new(Code::Unavailable, format!("the log cannot take entries: {error}"))
        })?;
        assert_eq!(
            local.raw.raft.raft_log.last_index(),
            log_id.index.get(),
            "a proposal gets the next index"
        );
        let entries = vec![own_entry(Kind::Control, payload)];
        self.proposed.push_back(Proposed { log_id, entries, waiting: Vec::new() });
        Ok(log_id)
    }

    /// raft-rs put a noop where a change of members was proposed (S21).
    pub(super) fn refuse_proposed_request(&mut self, id: LogId, turn: &mut Turn<T>) {
        // It is the last one proposed.
        if let Some(it) = self.proposed_requests.pop_back_if(|it| it.log_id == id) {
            turn.answers.push((it.token, Answer::Refused(under_way())));
        }
    }

    /// This node leads no more: what comes of its admin requests is open.
    pub(super) fn give_up_requests(&mut self, refusal: &Refusal, turn: &mut Turn<T>) {
        let proposed_requests = self.proposed_requests.drain(..).map(|it| it.token);
        let tried = self.trial.take().map(|it| it.token);
        turn.answers.extend(
            proposed_requests.chain(tried).map(|token| (token, Answer::Refused(refusal.clone()))),
        );
    }
}

impl<T> Consensus<T> {
    /// Decides about the admin requests that wait.
    pub(in crate::consensus) fn decide_requests(&mut self, turn: &mut Turn<T>) {
        self.end_trial(turn);
        self.settle_segment(false, turn);
        let mut names = NameChanges::new();
        while let Some((token, request, dry_run)) = self.leader.admin_requests.pop_front() {
            if let AdminRequest::Lead(node) = request
                && !dry_run
                && let Some(leader) = self.local.leader_elsewhere()
            {
                // Whoever asks may not reach the leader, and move the lead for that reason.
                let term = Term::new(self.local.raw.raft.term);
                turn.messages.push(messages::let_lead(self.local.id(), leader, term, node));
                let managed = self.managed(format!("the leader is told to let node {node} lead"));
                turn.answers.push((token, Answer::Managed(Box::new(managed))));
                continue;
            }
            let is_of_names = matches!(
                request,
                AdminRequest::Name(_) | AdminRequest::OpenCursor(_) | AdminRequest::Holds(_)
            );
            let confirm = |this: &mut Self, names: &mut NameChanges<T>, token, answer| {
                if is_of_names {
                    names.confirm(token, answer);
                } else {
                    this.leader.read_index.answer(token, answer, this.local.committed.offset);
                }
            };
            match self.decide_request(&request, dry_run, &mut names) {
                Ok(Decided::ToldAtOnce(managed)) => {
                    turn.answers.push((token, Answer::Managed(Box::new(managed))))
                }
                Ok(Decided::Told(managed)) => {
                    confirm(self, &mut names, token, Answer::Managed(Box::new(managed)));
                }
                Ok(Decided::Listed) => self.leader.read_index.names(token),
                Ok(Decided::Found(offset)) => names.confirm(token, Answer::Cursor(offset)),
                Ok(Decided::Holds) => names.confirm(token, Answer::Holds(self.holds())),
                Ok(Decided::Propose { control, message }) if dry_run => {
                    let managed = self.would(&control, message);
                    confirm(self, &mut names, token, Answer::Managed(Box::new(managed)));
                }
                Ok(Decided::Propose { control: Control::Names(change), message }) => {
                    if names.add(&self.writers.names, token, change, message, &request) {
                        self.change_names(&mut names, turn);
                    }
                }
                Ok(Decided::Propose { control, message }) => {
                    // A trim moves cursors, and must not overwrite what is planned for them.
                    self.change_names(&mut names, turn);
                    self.seal_before(&control, turn);
                    if let AdminRequest::Trim { passed, to, .. } = &request {
                        self.settle_segment(true, turn);
                        self.move_cursors(passed.clone(), to.offset, turn);
                    }
                    if let Control::Trim(start) = &control
                        && self.writers.names.are_due_before_trim(
                            self.local.meta.start.offset..start.offset,
                            self.members.disk_full(&self.local, 0),
                        )
                    {
                        self.state_names(turn);
                    }
                    match (request, new_voters(&self.local, &control)) {
                        (AdminRequest::Members(change), Some(voters)) => {
                            self.leader.begin_trial(&mut self.local, token, change, voters, turn);
                        }
                        _ => self.leader.propose_control(
                            &mut self.local,
                            token,
                            &control,
                            message,
                            turn,
                        ),
                    }
                    self.drain(turn);
                }
                Ok(Decided::Never(refusal)) => {
                    self.leader.read_index.refuse(token, refusal, self.local.raw.store().end());
                }
                Err(refusal) if refusal.code.is_retryable() => {
                    turn.answers.push((token, Answer::Refused(refusal)));
                }
                Err(refusal) => confirm(self, &mut names, token, Answer::Refused(refusal)),
            }
        }
        self.change_names(&mut names, turn);
    }

    /// Gives out the linearizable answers that are certain now (S30, S46).
    pub(in crate::consensus) fn answer_reads(&mut self, turn: &mut Turn<T>) {
        let (committed, log) = (self.local.committed, self.local.raw.store());
        let term = || log.term_of(committed.index).unwrap_or(Term::ZERO).tag();
        let start = self.local.meta.start.offset;
        for token in self.leader.read_index.take(start, committed, term, &mut turn.answers) {
            turn.answers.push((token, Answer::Managed(Box::new(self.all_names()))));
        }
    }

    fn decide_request(
        &mut self,
        request: &AdminRequest,
        dry_run: bool,
        names: &mut NameChanges<T>,
    ) -> Result<Decided, Refusal> {
        if *request == AdminRequest::List {
            return Ok(Decided::ToldAtOnce(self.managed(String::new())));
        }
        if self.local.role != Role::Leader {
            return Err(self.local.not_leader());
        }
        match request {
            AdminRequest::List => unreachable!("answered above"),
            AdminRequest::Trim { asked, to, .. } => {
                let start = self.local.meta.start.offset;
                if *asked > self.local.committed.offset {
                    return beyond_end(&self.local, *asked);
                }
                let stop = self.trim_stop(names).filter(|(at, _)| at < asked);
                if let Some((at, why)) = &stop
                    && to.offset > start.max(*at)
                {
                    // The next attempt is rounded down to that offset, once it is committed.
                    let message = format!("{why}, as the leader has just learnt: try again");
                    return Err(Refusal::new(Code::Busy, message));
                }
                let held = stop
                    .map(|(_, why)| format!("the log begins at {}: {why}", start.max(to.offset)));
                if to.offset <= start {
                    let message = format!(
                        "the log begins at {start} already: its first segment holds {asked}, or \
                         the end of the last entry before"
                    );
                    return Ok(Decided::Told(self.managed(held.unwrap_or(message))));
                }
                // A trim may write all names again, so a flood of them would stall appends.
                if self.leader.proposed_requests.iter().any(|it| it.name.is_none()) {
                    return Err(under_way());
                }
                let message = if to.offset == *asked {
                    format!("the log begins at {asked}")
                } else {
                    format!(
                        "the log begins at {}: only whole segments are dropped, and the end of \
                         the last entry stays",
                        to.offset
                    )
                };
                Ok(Decided::Propose {
                    control: Control::Trim(*to),
                    message: held.unwrap_or(message),
                })
            }
            AdminRequest::Members(change) => self.decide_members(change, dry_run, Index::ZERO),
            AdminRequest::Upgrade(level) => self.decide_level(*level),
            AdminRequest::Names => names.list_once(),
            AdminRequest::Cursors => self.list_names(),
            AdminRequest::Name(change) => self.decide_name(&self.moved_to_start(change), names),
            AdminRequest::OpenCursor(open) => self.decide_open(open, names),
            AdminRequest::Holds(request) => self.decide_hold(request, names),
            AdminRequest::Lead(node) => {
                let managed = self.decide_lead(*node, dry_run)?;
                // The hand-over would end the round.
                let hands_over = !dry_run && *node != self.local.id().node();
                Ok(if hands_over { Decided::ToldAtOnce(managed) } else { Decided::Told(managed) })
            }
        }
    }

    /// The offset that no trim passes, and why: a hold (S47), or an archive's position (S44).
    fn trim_stop(&self, names: &mut NameChanges<T>) -> Option<(Offset, String)> {
        let hold = self.lowest_hold(names);
        let hold = hold.map(|(hold, name)| (hold, format!("'{name}' holds it from {hold} on")));
        let archive = self.lowest_archive_limit(names).map(|it| (it.offset, it.to_string()));
        hold.into_iter().chain(archive).min()
    }

    /// Only members that have stored the entry at `stored` count.
    pub(super) fn decide_members(
        &mut self,
        change: &MemberChange,
        dry_run: bool,
        stored: Index,
    ) -> Result<Decided, Refusal> {
        self.leader.check_may_change(&self.local)?;
        let (active, mut lag) = (self.members.active(&self.local), self.local.lags());
        // A member that is probed, or copies a snapshot, may lack anything, unless it was heard to
        // hold all that is committed.
        lag.retain(|id, lag| {
            let progress = self.local.raw.raft.prs().get(id.get());
            let is_near = *lag == 0
                || progress.as_ref().is_some_and(|it| it.state == ProgressState::Replicate);
            is_near && progress.is_some_and(|it| it.matched >= stored.get())
        });
        let own =
            (self.local.id(), !self.members.has_room(&self.local, self.members.refused_bytes()));
        let others = ids(&self.local.meta.membership)
            .into_iter()
            .map(|id| (id, self.members.is_low(&self.local, id)));
        let full = others.chain([own]).filter(|(_, is_low)| *is_low).map(|(id, _)| id).collect();
        let view = ClusterView {
            own: self.local.id(),
            membership: &self.local.meta.membership,
            active: &active,
            lag: &lag,
            full: &full,
        };
        match membership::plan(&view, change)? {
            Plan::Done(message) => Ok(Decided::Told(self.managed(message))),
            Plan::HandOver(refusal) if dry_run => Ok(Decided::Told(self.managed(refusal.message))),
            Plan::HandOver(refusal) => {
                hand_over(&mut self.local, &self.members);
                Err(refusal)
            }
            Plan::Change { message, mut voters, learners } => {
                if let Some((peer, client)) = &self.leader.addresses
                    && let Some(own) = voters.iter_mut().find(|it| it.id == self.local.id())
                {
                    let is_alone = ids(&self.local.meta.membership).len() == 1;
                    peer.update(&mut own.peer_address, is_alone);
                    client.update(&mut own.client_address, is_alone);
                }
                if let MemberChange::Add(new) | MemberChange::Replace(new) = change {
                    let own = voters.iter().find(|it| it.id == self.local.id());
                    membership::check_addresses(own.into_iter().chain([new]))?;
                }
                let level = self.local.meta.membership.level;
                let control = Control::Members { level, voters, learners };
                Ok(Decided::Propose { control, message })
            }
        }
    }

    /// Raises the cluster's level to one that all members know. It never sinks.
    fn decide_level(&self, level: u32) -> Result<Decided, Refusal> {
        let now = self.local.meta.membership.level;
        if level <= now {
            let message =
                format!("the cluster is at level {now}, the newest that all members know");
            return Ok(Decided::Told(self.managed(message)));
        }
        self.leader.check_may_change(&self.local)?;
        let message = format!(
            "the cluster is at level {level}: LogLog versions that do not know it are refused"
        );
        Ok(Decided::Propose { control: self.local.same_members(level), message })
    }

    pub(in crate::consensus) fn decide_lead(
        &mut self,
        node: NodeId,
        dry_run: bool,
    ) -> Result<Managed, Refusal> {
        let voter = self
            .local
            .meta
            .membership
            .voters
            .iter()
            .find(|it| it.id.node() == node)
            .map(|it| it.id);
        let Some(voter) = voter else {
            return Err(Refusal::new(
                Code::BadRequest,
                format!("node {node} is no voter: it cannot lead"),
            ));
        };
        if voter == self.local.id() {
            return Ok(self.managed(format!("node {node} leads")));
        }
        if !self.members.active(&self.local).contains(&voter) {
            let message = format!("node {node} does not answer: it cannot lead now");
            return Err(Refusal::new(Code::Unavailable, message));
        }
        let lag = self.local.lags().get(&voter).copied().unwrap_or(0);
        if lag > PROMOTION_LAG_MAX {
            // Until it has caught up, or a timeout has passed, no append would be accepted.
            let message =
                format!("node {node} lacks {lag} batches: it can lead once it has caught up");
            return Err(Refusal::new(Code::Unavailable, message));
        }
        if !dry_run {
            self.local.raw.transfer_leader(voter.get());
            self.local.draw_timeout();
        }
        Ok(self.managed(format!("node {node} is asked to lead")))
    }

    /// Control entries up to `index` are committed and applied.
    pub(in crate::consensus) fn answer_requests(&mut self, index: Index, turn: &mut Turn<T>) {
        while let Some(it) =
            self.leader.proposed_requests.pop_front_if(|it| it.log_id.index <= index)
        {
            let answer = match it.reply {
                Reply::Opened(offset) => Answer::Cursor(offset),
                Reply::Holds => Answer::Holds(self.holds()),
                Reply::Managed => {
                    let name = it.name.and_then(|name| self.writers.names.find(&name));
                    let names = name.into_iter().collect();
                    Answer::Managed(Box::new(Managed { names, ..self.managed(it.message) }))
                }
            };
            turn.answers.push((it.token, answer));
        }
    }

    /// How things stand.
    pub(super) fn managed(&self, message: String) -> Managed {
        let Membership { index, voters, learners, .. } = &self.local.meta.membership;
        self.describe(message, *index, voters, learners)
    }

    fn would(&self, control: &Control, message: String) -> Managed {
        let message = format!("it would be done: {message}");
        match control {
            Control::Trim(start) => Managed { start: start.offset.get(), ..self.managed(message) },
            Control::Time(_)
            | Control::Names(_)
            | Control::Seal
            | Control::LateSeal(_)
            | Control::Reading(_)
            | Control::UsersEnd(_) => self.managed(message),
            Control::Members { level, voters, learners } => {
                let index = self.local.raw.store().last().index.next();
                Managed { level: *level, ..self.describe(message, index, voters, learners) }
            }
        }
    }

    fn describe(
        &self,
        message: String,
        index: Index,
        voters: &[Member],
        learners: &[Member],
    ) -> Managed {
        let (leads, own) = (self.local.role == Role::Leader, self.local.id());
        let (active, lags) = (self.members.active(&self.local), self.local.lags());
        let status = |role: &str, it: &Member| {
            let progress = self.local.raw.raft.prs().get(it.id.get());
            let is_own = it.id == own;
            MemberStatus {
                node: it.id.node().get(),
                incarnation: it.id.incarnation().to_string(),
                role: role.to_owned(),
                leads: Some(it.id) == RaftId::from_raw(self.local.raw.raft.leader_id),
                peer: it.peer_address.clone(),
                client: it.client_address.clone(),
                active: leads.then(|| active.contains(&it.id)),
                matched: leads.then(|| {
                    if is_own {
                        self.write.durable().last.index.get()
                    } else {
                        self.local.matched(it.id)
                    }
                }),
                lag: leads.then(|| {
                    if is_own { 0 } else { lags.get(&it.id).copied().unwrap_or_default() }
                }),
                lag_bytes: None,
                is_copying: leads
                    .then(|| progress.is_some_and(|it| it.state == ProgressState::Snapshot)),
            }
        };
        let members = voters.iter().map(|it| status("voter", it));
        let members = members.chain(learners.iter().map(|it| status("learner", it)));
        let mut members: Vec<_> = members.collect();
        members.sort_by_key(|it| it.node);
        Managed {
            message,
            start: self.local.meta.start.offset.get(),
            membership: index.get(),
            level: self.local.meta.membership.level,
            members,
            names: Vec::new(),
            found: None,
            segment: None,
            clock_ms: self.members.clocks().time().filter(|_| leads).map(marks::millis),
            log_ahead_ms: self.log_ahead().filter(|_| leads).map(marks::millis),
        }
    }
}

/// The answer to an admin request that names an offset beyond the committed end.
pub(super) fn beyond_end(local: &LocalNode, asked: Offset) -> Result<Decided, Refusal> {
    if asked <= local.raw.store().end() {
        // Another node may know already that it is committed.
        let message = format!("offset {asked} is not known to be committed yet: try again");
        return Err(Refusal::new(Code::Unavailable, message));
    }
    Ok(Decided::Never(Refusal::beyond_end(asked, local.committed.offset)))
}
