//! Health: whether the node lives, whether it can do its work, and all that needs attention.
//!
//! Owns:   the one list of troubles. Health check, page, metrics, log and the status for `loglog`
//!         all tell what [`ready`] says.
//! Never:  counts load as illness: a node that is slow is ready.

use std::net::SocketAddr;
use std::time::Instant;

use loglog_core::ConsensusStatus;
use loglog_core::consensus::{MemberRole, silent_voter};
use loglog_proto::NodeId;
use loglog_proto::archives::is_position;
use loglog_proto::health::Trouble;
use loglog_proto::parts::PartKind;
use loglog_proto::peer::SilentVoter;
use loglog_proto::response::Severity;
use loglog_runtime::backoff::Restart;
use serde::Serialize;

use crate::parts::backlog::Facts;
use crate::state::NodeState;

/// Cursors listed with one code. Each is a series of a metric, and a log has thousands.
const CURSORS_MAX: usize = 16;

/// The answer of `/health/live`.
#[derive(Serialize)]
pub(super) struct Live {
    status: &'static str,
}

/// Whether a node can do its work: the answer of `/health/ready`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Health {
    pub ready: bool,
    /// What stands in the way; of a node that is ready, the first of its troubles.
    pub why: Option<String>,
    pub severity: Option<Severity>,
    /// Errors come first.
    pub troubles: Vec<Trouble>,
}

pub(super) const fn live() -> Live {
    Live { status: "live" }
}

pub(crate) fn ready(state: &NodeState) -> Health {
    let mut troubles = stalled(state);
    let is_stalled = !troubles.is_empty();
    let ready = add_those_of_the_log(state, &mut troubles) && !is_stalled;
    let hindrance = troubles.first().filter(|_| !ready).cloned();
    let own_parts = state.parts.troubles();
    let reported = reported(state, &own_parts);
    troubles.extend(own_parts.into_iter().map(|(_, trouble)| trouble).chain(reported));
    troubles.extend(state.parts.noted());
    troubles.extend(state.access.troubles(&own(state)));
    troubles.extend(state.identity.get().into_iter().flat_map(|it| it.differing_settings()));
    troubles.extend(overdue(state));
    // These come last, since one of their cures gives entries up.
    troubles.extend(state.view.holding(CURSORS_MAX).iter().map(|it| holding(it)));
    troubles.extend(lost_cursors(state));
    Trouble::arrange(&mut troubles);
    let first = hindrance.as_ref().or(troubles.first());
    let (severity, why) = first.map(|it| (it.severity, it.to_string())).unzip();
    Health { ready, why, severity, troubles }
}

fn own(state: &NodeState) -> String {
    format!("node {}", state.node)
}

fn stalled(state: &NodeState) -> Vec<Trouble> {
    // Of one whose client is stuck with it, and is no other's business, nothing follows for the
    // node.
    let actors = state.registry.snapshot_of(|actor| actor.restart != Restart::Never);
    let stalled = actors.into_iter().filter(|it| it.stalled_ms.is_some()).map(|actor| {
        let name = actor.name;
        let cure = format!("see /api/actors/{name}, and check the disk");
        let problem = format!("{name} makes no progress");
        Trouble::error("actor_stalled", format_args!("actor {name}"), problem, cure)
    });
    stalled.collect()
}

/// Returns whether the log serves. If it does not, the root of that is added first.
fn add_those_of_the_log(state: &NodeState, troubles: &mut Vec<Trouble>) -> bool {
    let Some(consensus) = state.view.consensus() else {
        troubles.push(state.view.waits_for().unwrap_or_else(|| {
            let cure = "wait, and read the node's log if that lasts";
            Trouble::warning("log_recovering", own(state), "the log is being recovered", cure)
        }));
        return false;
    };
    let mut found = consensus.troubles(state.node);
    if let Some(first) = consensus.silent_voter {
        // The leader's reports name only one.
        let others = voters_away(state).0.into_iter().filter(|node| *node != first.node);
        found.extend(others.map(|node| silent_voter(SilentVoter { node, ..first })));
    }
    let is_member = matches!(consensus.place, MemberRole::Voter | MemberRole::Learner);
    let is_current = consensus.leader.is_some() && consensus.is_caught_up;
    if is_member && !is_current {
        let is_doubt =
            |it: &&mut Trouble| matches!(&*it.code, "node_in_doubt" | "members_outdated");
        found.iter_mut().filter(is_doubt).for_each(|it| it.severity = Severity::Error);
    }
    Trouble::arrange(&mut found);
    let errors = found.partition_point(|it| it.severity == Severity::Error);
    match consensus.place {
        MemberRole::Joining => found.insert(0, joining(state)),
        MemberRole::Gone => {}
        _ if !is_current => {
            let behind = behind(state, &consensus, errors > 0);
            found.splice(errors..errors, behind).for_each(drop);
        }
        _ if !state.is_serving() => {
            let problem = "clients are not served: the node is starting or stopping";
            found.insert(0, Trouble::warning("not_serving", own(state), problem, "wait"));
        }
        _ => {
            troubles.append(&mut found);
            return true;
        }
    }
    troubles.append(&mut found);
    false
}

/// On the leader: what needs attention among the gateways and archivers of the log.
fn reported(state: &NodeState, own_parts: &[(&str, Trouble)]) -> Vec<Trouble> {
    let Some(mut roster) = state.roster.get(&state.view) else { return Vec::new() };
    let (holds, positions, now) = (state.view.holds(), state.positions(), Instant::now());
    let held = holds.iter().map(|(_, name)| &**name);
    let mut expected: Vec<_> = held.chain(positions.iter().map(|(_, name)| &**name)).collect();
    // A part that starts or fails here is not missing, and its own trouble has the cure.
    expected.retain(|cursor| {
        let is_here = !is_position(cursor) || state.parts.position() == Some(cursor);
        let section = PartKind::of(cursor).filter(|_| is_here).map(PartKind::section);
        own_parts.iter().all(|(name, _)| Some(*name) != section)
    });
    let mut troubles = roster.troubles(&expected, now);
    troubles.extend(backlog_facts(state).and_then(|facts| roster.backlog(&facts, now)));
    troubles
}

fn backlog_facts(state: &NodeState) -> Option<Facts> {
    let (view, identity, limit) = (&state.view, state.identity.get()?, state.archive_limit());
    let (overdue, start) = (view.overdue(), view.start());
    let is_trimmed = overdue.has_limit || !view.holds().is_empty();
    let archived = limit.as_ref().filter(|_| is_trimmed).map_or(start, |it| it.offset);
    let free = view.available().saturating_sub(identity.free_min.unwrap_or(0));
    Some(Facts {
        limit,
        end: view.committed(),
        segment_bytes_max: identity.segment_bytes_max,
        is_overdue: overdue.waits_for_archive,
        room: free.saturating_add(archived.get().saturating_sub(start.get())),
    })
}

/// A part's cursor stands for a gateway's data, so nobody is told to release it. The part may run,
/// start or be restarted where this node does not see it.
fn cure_of_part(cursor: &str) -> Option<String> {
    Some(format!(
        "let its {} catch up, and start or mend it if it does not work. If you no longer use it, \
         see docs/operations/troubleshooting.md",
        PartKind::of(cursor)?
    ))
}

/// The time that is left is not part of the sentence: each new sentence is logged.
fn holding(cursor: &str) -> Trouble {
    let subject = format!("cursor '{}'", cursor.escape_debug());
    let cure = cure_of_part(cursor);
    let cure = cure.as_deref().unwrap_or("let its reader catch up, or run `loglog names release`");
    let problem = format!("{subject} keeps the log beyond its limits");
    Trouble::warning("cursor_holds", subject, problem, cure)
}

fn lost_cursors(state: &NodeState) -> Vec<Trouble> {
    let Some((slowest, _)) = state.view.lost_cursor() else { return Vec::new() };
    let snapshot = state.view.cursors();
    let others = snapshot.iter().flat_map(|snapshot| {
        snapshot.cursors.iter().take_while(|(offset, _)| *offset < snapshot.start)
    });
    let others =
        others.map(|(_, name)| name).filter(|name| **name != slowest && !is_position(name));
    let lost = [&slowest].into_iter().chain(others).take(CURSORS_MAX).map(|cursor| {
        let subject = format!("cursor '{}'", cursor.escape_debug());
        let cure = cure_of_part(cursor);
        let cure = cure.as_deref().unwrap_or(
            "let its reader go on from an archive, or run `loglog names set` or `loglog names \
             release`",
        );
        let problem = format!("{subject} has lost entries to a trim");
        Trouble::warning("cursor_lost", subject, problem, cure)
    });
    lost.collect()
}

fn overdue(state: &NodeState) -> Option<Trouble> {
    let problem =
        "the last entries stay beyond keep.age_max, since readers continue inside their segment";
    let cure = "run `loglog upgrade`, and they are trimmed after keep.age_max more";
    state.view.is_overdue().then(|| Trouble::warning("trim_overdue", "log", problem, cure))
}

/// With the command that helps.
fn joining(state: &NodeState) -> Trouble {
    let (node, own) = (state.node, own(state));
    if state.identity.get().is_some_and(|it| it.members().is_some()) {
        let cure = "`loglog members list` shows how far it is";
        return Trouble::warning("node_joining", &own, format!("{own} is being taken in"), cure);
    }
    let (peer, client) = state.identity.get().map_or_else(Default::default, |it| {
        (reachable(&it.address), reachable(&it.client_address))
    });
    let cure = format!(
        "run `loglog members add {node} --peer {peer} --client {client}`, or `loglog members \
         replace {node}` if it takes the place of a member"
    );
    Trouble::warning("node_not_added", &own, format!("{own} waits to be taken in"), cure)
}

/// For a node that listens on all of its addresses, the reader has to fill in one.
fn reachable(address: &str) -> String {
    match address.parse::<SocketAddr>() {
        Ok(every) if every.ip().is_unspecified() => format!("ITS_ADDRESS:{}", every.port()),
        _ => address.to_owned(),
    }
}

/// The voters to which this node has no link, and whether the others are a majority.
fn voters_away(state: &NodeState) -> (Vec<NodeId>, bool) {
    let identity = state.identity.get();
    let voters = identity.and_then(|it| it.membership()).map_or_else(Vec::new, |it| it.voters);
    let is_away = |id| identity.is_some_and(|it| id != it.raft_id() && !it.is_linked(id));
    let away = voters.iter().map(|voter| voter.id).filter(|id| is_away(*id));
    let away: Vec<NodeId> = away.map(|id| id.node()).collect();
    let has_majority = voters.len() - away.len() > voters.len() / 2;
    (away, has_majority)
}

/// Why a member lacks a leader or its entries. If an error `is_explained` already, waiting for an
/// election is no cure.
fn behind(state: &NodeState, consensus: &ConsensusStatus, is_explained: bool) -> Option<Trouble> {
    if consensus.leader.is_some() {
        let problem = "the node is catching up with its cluster's log";
        let cure = "`loglog members list` shows how far it is";
        return Some(Trouble::warning("node_catching_up", own(state), problem, cure));
    }
    let (away, has_majority) = voters_away(state);
    if has_majority {
        let problem = "no leader is known: an election goes on";
        let cure = "if that lasts, read the health of the other voters";
        return (!is_explained).then(|| Trouble::error("no_leader", "cluster", problem, cure));
    }
    let (who, verb, them) =
        if away.len() == 1 { ("node", "does", "it") } else { ("nodes", "do", "them") };
    let away: Vec<String> = away.iter().map(NodeId::to_string).collect();
    let subject = format!("{who} {}", away.join(", "));
    let mut cure = format!("start {them}, or check the network and the certificates");
    if state.identity.get().is_some_and(|it| it.has_newer_members_claim()) {
        cure += ". Another node says that members have joined: if so, name their peer addresses \
            in cluster.nodes here, and restart";
    }
    let problem = format!("{subject} {verb} not answer: appends wait for a majority");
    Some(Trouble::error("no_majority", subject, problem, cure))
}
