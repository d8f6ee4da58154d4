//! Managing: an operator's orders are decided, proposed and answered.
//!
//! Keeps:  one change of members at a time, each applied before the next is proposed (S12, S26).

use loglog_proto::entry::Kind;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::manage::{Managed, MemberStatus};
use loglog_proto::marks;
use loglog_proto::{Index, LogId, NodeId, Offset, RaftId, Term};
use loglog_storage::{Member, Membership};
use raft::ProgressState;

use super::apply::conf_change;
use super::names::NameChanges;
use super::order::{Decided, IS_NEW, Ordered};
use super::ready::own_entry;
use super::standing::ids;
use super::{Consensus, Order, Proposed, Role, Turn, messages, own_id};
use crate::batch::Content;
use crate::control::Control;
use crate::effects::Answer;
use crate::membership::{self, MemberChange, PROMOTION_LAG_MAX, Plan, Reached, Standing};

/// `Busy`, since this node leads and makes progress: the client need not look for another.
fn under_way() -> Refusal {
    Refusal::new(Code::Busy, "a change is under way: one at a time, so try again soon")
}

impl<T> Consensus<T> {
    /// Takes an order; it is decided in a later [`Consensus::turn`]. A dry run only says
    /// what would happen.
    pub fn manage(&mut self, token: T, order: Order, dry_run: bool) {
        self.orders.push_back((token, order, dry_run));
    }

    /// Where this node is reached now; it goes into the log with the next change of members.
    pub fn set_addresses(&mut self, peer: Reached, client: Reached) {
        self.addresses = Some((peer, client));
    }

    /// Decides about the orders that wait.
    pub(super) fn obey(&mut self, turn: &mut Turn<T>) {
        self.end_trial(turn);
        let mut names = NameChanges::new();
        while let Some((token, order, dry_run)) = self.orders.pop_front() {
            if let Order::Lead(node) = order
                && !dry_run
                && let Some(leader) = self.leader_elsewhere()
            {
                // Whoever asks may not reach the leader, and move the lead for that reason.
                let term = Term::new(self.raw.raft.term);
                turn.messages.push(messages::let_lead(own_id(&self.meta), leader, term, node));
                let managed = self.managed(format!("the leader is told to let node {node} lead"));
                turn.answers.push((token, Answer::Managed(Box::new(managed))));
                continue;
            }
            match self.decide_order(&order, dry_run, &mut names) {
                Ok(Decided::Told(managed)) => {
                    turn.answers.push((token, Answer::Managed(Box::new(managed))))
                }
                Ok(Decided::Propose { control, message }) if dry_run => {
                    let managed = self.would(&control, message);
                    turn.answers.push((token, Answer::Managed(Box::new(managed))));
                }
                Ok(Decided::Propose { control: Control::Names(change), message }) => {
                    if names.add(&self.writers.names, token, change, message) {
                        self.change_names(&mut names, turn);
                    }
                }
                Ok(Decided::Propose { control, message }) => {
                    self.seal_before(&control, turn);
                    if let Control::Trim(start) = &control
                        && self.writers.names.are_due_before_trim(
                            self.meta.start.offset..start.offset,
                            self.disk_full(0),
                        )
                    {
                        self.state_names(turn);
                    }
                    match (order, self.new_voters(&control)) {
                        (Order::Members(change), Some(voters)) => {
                            self.begin_trial(token, change, voters, turn);
                        }
                        _ => self.propose_control(token, &control, message, turn),
                    }
                    self.drain(turn);
                }
                Ok(Decided::Never(refusal)) => {
                    self.read_index.refuse(token, refusal, self.raw.store().end());
                }
                Err(refusal) => turn.answers.push((token, Answer::Refused(refusal))),
            }
        }
        self.change_names(&mut names, turn);
    }

    fn decide_order(
        &mut self,
        order: &Order,
        dry_run: bool,
        names: &mut NameChanges<T>,
    ) -> Result<Decided, Refusal> {
        if *order == Order::List {
            return Ok(Decided::Told(self.managed(String::new())));
        }
        if self.role != Role::Leader {
            return Err(self.not_leader());
        }
        match order {
            Order::List => unreachable!("answered above"),
            Order::Trim { asked, to } => {
                let start = self.meta.start.offset;
                if *asked > self.committed.offset {
                    return self.beyond_end(*asked);
                }
                if to.offset <= start {
                    let message = format!(
                        "the log begins at {start} already: its first segment holds {asked}, or \
                         the end of the last entry before"
                    );
                    return Ok(Decided::Told(self.managed(message)));
                }
                // A trim may write all names again, so a flood of them would stall appends.
                if self.ordered.iter().any(|ordered| ordered.name.is_none()) {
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
                Ok(Decided::Propose { control: Control::Trim(*to), message })
            }
            Order::Members(change) => self.decide_members(change, dry_run, Index::ZERO),
            Order::Upgrade(level) => self.decide_level(*level),
            Order::Names => self.list_names_once(names),
            Order::Cursors => self.list_names(),
            Order::Name(change) => self.decide_name(change, names),
            Order::Lead(node) => self.decide_lead(*node, dry_run).map(Decided::Told),
        }
    }

    /// The answer to an order that names an offset beyond the committed end.
    pub(super) fn beyond_end(&self, asked: Offset) -> Result<Decided, Refusal> {
        if asked <= self.raw.store().end() {
            // Another node may know already that it is committed.
            let message = format!("offset {asked} is not known to be committed yet: try again");
            return Err(Refusal::new(Code::Unavailable, message));
        }
        Ok(Decided::Never(Refusal::beyond_end(asked, self.committed.offset)))
    }

    /// Only members that have stored the entry at `stored` count.
    pub(super) fn decide_members(
        &mut self,
        change: &MemberChange,
        dry_run: bool,
        stored: Index,
    ) -> Result<Decided, Refusal> {
        self.check_may_change()?;
        let (active, mut lag) = (self.active(), self.lags());
        // A member that is probed, or copies a snapshot, may lack anything, unless it was heard to
        // hold all that is committed.
        lag.retain(|id, lag| {
            let progress = self.raw.raft.prs().get(id.get());
            let is_near = *lag == 0
                || progress.as_ref().is_some_and(|it| it.state == ProgressState::Replicate);
            is_near && progress.is_some_and(|it| it.matched >= stored.get())
        });
        let own = (own_id(&self.meta), !self.has_room(self.refused_bytes));
        let others = ids(&self.meta.membership).into_iter().map(|id| (id, self.is_low(id)));
        let full = others.chain([own]).filter(|(_, is_low)| *is_low).map(|(id, _)| id).collect();
        let standing = Standing {
            own: own_id(&self.meta),
            membership: &self.meta.membership,
            active: &active,
            lag: &lag,
            full: &full,
        };
        match membership::plan(&standing, change)? {
            Plan::Done(message) => Ok(Decided::Told(self.managed(message))),
            Plan::HandOver(refusal) if dry_run => Ok(Decided::Told(self.managed(refusal.message))),
            Plan::HandOver(refusal) => {
                self.hand_over();
                Err(refusal)
            }
            Plan::Change { message, mut voters, learners } => {
                if let Some((peer, client)) = &self.addresses
                    && let Some(own) = voters.iter_mut().find(|it| it.id == own_id(&self.meta))
                {
                    let is_alone = ids(&self.meta.membership).len() == 1;
                    peer.update(&mut own.peer_address, is_alone);
                    client.update(&mut own.client_address, is_alone);
                }
                if let MemberChange::Add(new) | MemberChange::Replace(new) = change {
                    let own = voters.iter().find(|it| it.id == own_id(&self.meta));
                    membership::check_addresses(own.into_iter().chain([new]))?;
                }
                let level = self.meta.membership.level;
                let control = Control::Members { level, voters, learners };
                Ok(Decided::Propose { control, message })
            }
        }
    }

    /// Whether a change of members may be proposed now.
    fn check_may_change(&self) -> Result<(), Refusal> {
        if !self.raw.raft.commit_to_current_term() {
            return Err(Refusal::new(Code::Unavailable, IS_NEW));
        }
        // S12: a node that starts takes a change for committed if another one was ordered after it.
        let is_coming = self.trial.is_some() || self.raw.store().coming_members().is_some();
        let is_ordered = self.ordered.iter().any(|it| it.is_of_members);
        if is_coming || self.raw.raft.has_pending_conf() || is_ordered {
            return Err(under_way());
        }
        Ok(())
    }

    /// Raises the cluster's level to one that all members know. It never sinks.
    fn decide_level(&self, level: u32) -> Result<Decided, Refusal> {
        let now = self.meta.membership.level;
        if level <= now {
            let message =
                format!("the cluster is at level {now}, the newest that all members know");
            return Ok(Decided::Told(self.managed(message)));
        }
        self.check_may_change()?;
        let message = format!(
            "the cluster is at level {level}: LogLog versions that do not know it are refused"
        );
        Ok(Decided::Propose { control: self.same_members(level), message })
    }

    /// An entry that names the members as they are.
    pub(super) fn same_members(&self, level: u32) -> Control {
        let Membership { voters, learners, .. } = self.meta.membership.clone();
        Control::Members { level, voters, learners }
    }

    fn leader_elsewhere(&self) -> Option<RaftId> {
        RaftId::from_raw(self.raw.raft.leader_id).filter(|leader| *leader != own_id(&self.meta))
    }

    pub(super) fn decide_lead(&mut self, node: NodeId, dry_run: bool) -> Result<Managed, Refusal> {
        let voter =
            self.meta.membership.voters.iter().find(|it| it.id.node() == node).map(|it| it.id);
        let Some(voter) = voter else {
            return Err(Refusal::new(
                Code::BadRequest,
                format!("node {node} is no voter: it cannot lead"),
            ));
        };
        if voter == own_id(&self.meta) {
            return Ok(self.managed(format!("node {node} leads")));
        }
        if !self.active().contains(&voter) {
            let message = format!("node {node} does not answer: it cannot lead now");
            return Err(Refusal::new(Code::Unavailable, message));
        }
        let lag = self.lags().get(&voter).copied().unwrap_or(0);
        if lag > PROMOTION_LAG_MAX {
            // Until it has caught up, or a timeout has passed, no append would be accepted.
            let message =
                format!("node {node} lacks {lag} batches: it can lead once it has caught up");
            return Err(Refusal::new(Code::Unavailable, message));
        }
        if !dry_run {
            self.raw.transfer_leader(voter.get());
            self.draw_timeout();
        }
        Ok(self.managed(format!("node {node} is asked to lead")))
    }

    pub(super) fn propose_control(
        &mut self,
        token: T,
        control: &Control,
        message: String,
        turn: &mut Turn<T>,
    ) {
        let is_of_members = matches!(control, Control::Members { .. });
        match self.propose_entry(control) {
            Ok(log_id) => {
                self.ordered.push_back(Ordered {
                    log_id,
                    token,
                    message,
                    name: None,
                    is_of_members,
                });
            }
            Err(refusal) => turn.answers.push((token, Answer::Refused(refusal))),
        }
    }

    pub(super) fn propose_entry(&mut self, control: &Control) -> Result<LogId, Refusal> {
        let last = self.raw.store().last();
        assert_eq!(
            last.index.get(),
            self.raw.raft.raft_log.last_index(),
            "all of Raft's own entries have their place"
        );
        let log_id = LogId { term: Term::new(self.raw.raft.term), index: last.index.next() };
        let payload = control.encode();
        let steps = match control {
            Control::Trim(_) | Control::Time(_) | Control::Names(_) | Control::Seal => Vec::new(),
            Control::Members { voters, learners, .. } => {
                membership::steps(&self.meta.membership, voters, learners)
            }
        };
        let result = if steps.is_empty() {
            self.raw.propose(Vec::new(), Content::Control(payload.clone()).encode().into())
        } else {
            self.raw.propose_conf_change(Vec::new(), conf_change(&steps))
        };
        result.map_err(|error| {
            Refusal::new(Code::Unavailable, format!("the log cannot take entries: {error}"))
        })?;
        assert_eq!(
            self.raw.raft.raft_log.last_index(),
            log_id.index.get(),
            "a proposal gets the next index"
        );
        let entries = vec![own_entry(Kind::Control, payload)];
        self.proposed.push_back(Proposed { log_id, entries, waiting: Vec::new() });
        Ok(log_id)
    }

    /// raft-rs put a noop where a change of members was proposed (S21).
    pub(super) fn refuse_ordered(&mut self, id: LogId, turn: &mut Turn<T>) {
        // It is the last one proposed.
        if let Some(it) = self.ordered.pop_back_if(|it| it.log_id == id) {
            turn.answers.push((it.token, Answer::Refused(under_way())));
        }
    }

    /// This node leads no more: what comes of its orders is open.
    pub(super) fn give_up_orders(&mut self, refusal: &Refusal, turn: &mut Turn<T>) {
        let ordered = self.ordered.drain(..).map(|it| it.token);
        let tried = self.trial.take().map(|it| it.token);
        turn.answers
            .extend(ordered.chain(tried).map(|token| (token, Answer::Refused(refusal.clone()))));
    }

    /// Control entries up to `index` are committed and applied.
    pub(super) fn answer_orders(&mut self, index: Index, turn: &mut Turn<T>) {
        while let Some(it) = self.ordered.pop_front_if(|it| it.log_id.index <= index) {
            let name = it.name.and_then(|name| self.writers.names.find(&name));
            let names = name.into_iter().collect();
            let managed = Managed { names, ..self.managed(it.message) };
            turn.answers.push((it.token, Answer::Managed(Box::new(managed))));
        }
    }

    /// How things stand.
    pub(super) fn managed(&self, message: String) -> Managed {
        let Membership { index, voters, learners, .. } = &self.meta.membership;
        self.describe(message, *index, voters, learners)
    }

    fn would(&self, control: &Control, message: String) -> Managed {
        let message = format!("it would be done: {message}");
        match control {
            Control::Trim(start) => Managed { start: start.offset.get(), ..self.managed(message) },
            Control::Time(_) | Control::Names(_) | Control::Seal => self.managed(message),
            Control::Members { level, voters, learners } => {
                let index = self.raw.store().last().index.next();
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
        let (leads, own) = (self.role == Role::Leader, own_id(&self.meta));
        let (active, lags) = (self.active(), self.lags());
        let status = |role: &str, it: &Member| {
            let progress = self.raw.raft.prs().get(it.id.get());
            let is_own = it.id == own;
            MemberStatus {
                node: it.id.node().get(),
                incarnation: it.id.incarnation().to_string(),
                role: role.to_owned(),
                leads: Some(it.id) == RaftId::from_raw(self.raw.raft.leader_id),
                peer: it.peer_address.clone(),
                client: it.client_address.clone(),
                active: leads.then(|| active.contains(&it.id)),
                matched: leads.then(|| {
                    if is_own { self.write.durable().last.index.get() } else { self.matched(it.id) }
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
            start: self.meta.start.offset.get(),
            membership: index.get(),
            level: self.meta.membership.level,
            members,
            names: Vec::new(),
            found: None,
            segment: None,
            clock_ms: self.clocks.time().filter(|_| leads).map(marks::millis),
            log_ahead_ms: self.log_ahead().filter(|_| leads).map(marks::millis),
        }
    }
}
