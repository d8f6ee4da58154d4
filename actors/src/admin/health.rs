//! Health: whether the node lives, whether it can do its work, and what needs attention.
//!
//! Owns:   the words for that. Health check, page, metrics, log and the status for `loglog` all
//!         tell what [`ready`] says.
//! Never:  counts load as illness: a node that is slow is ready.

use std::net::SocketAddr;
use std::time::Instant;

use loglog_core::consensus::MemberRole;
use loglog_proto::response::Severity;
use loglog_runtime::backoff::Restart;
use serde::Serialize;

use crate::state::NodeState;

/// The answer of `/health/live`.
#[derive(Serialize)]
pub(super) struct Live {
    status: &'static str,
}

/// Whether a node can do its work: the answer of `/health/ready`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Health {
    pub ready: bool,
    /// What stands in the way; of a node that is ready, what people have to look at all the same.
    pub why: Option<String>,
    pub severity: Option<Severity>,
}

pub(super) const fn live() -> Live {
    Live { status: "live" }
}

pub(crate) fn ready(state: &NodeState) -> Health {
    let trouble = || {
        let consensus = state.view.consensus()?;
        let is_error =
            consensus.disk_full || consensus.fork.is_some() || consensus.predecessor.is_some();
        let severity = if is_error { Severity::Error } else { Severity::Warning };
        Some((severity, consensus.trouble()?))
    };
    let hindrance = hindrance(state);
    let ready = hindrance.is_none();
    // A certificate that ends next month must not hide a full disk.
    let worst = || {
        // A hold can still be ended without a loss, so it comes first.
        let cursor = hold(state).or_else(|| lost_cursor(state)).or_else(|| overdue(state));
        let parts =
            state.parts.trouble().into_iter().chain(reported(state)).chain(state.parts.starting());
        let troubles =
            trouble().into_iter().chain(cursor).chain(parts).chain(state.access.trouble());
        troubles.min_by_key(|(severity, _)| *severity != Severity::Error)
    };
    let (severity, why) = hindrance.or_else(worst).unzip();
    Health { ready, why, severity }
}

/// On the leader: what needs attention among the gateways and archivers of the log.
fn reported(state: &NodeState) -> Option<(Severity, String)> {
    let holds = state.view.holds();
    state.roster.get(&state.view)?.trouble(holds.iter().map(|(_, name)| &**name), Instant::now())
}

/// The time that is left is not part of the sentence: each new sentence is logged.
fn hold(state: &NodeState) -> Option<(Severity, String)> {
    let why = format!(
        "cursor '{}' keeps the log beyond its limits: let its reader catch up, or run `loglog \
         names release`",
        state.view.hold()?.cursor.escape_debug()
    );
    Some((Severity::Warning, why))
}

fn lost_cursor(state: &NodeState) -> Option<(Severity, String)> {
    let why = format!(
        "cursor '{}' has lost entries to a trim: let its reader go on from an archive, or run \
         `loglog names set` or `loglog names release`",
        state.view.lost_cursor()?.0.escape_debug()
    );
    Some((Severity::Warning, why))
}

fn overdue(state: &NodeState) -> Option<(Severity, String)> {
    let why = "the last entries stay beyond keep.age_max, since readers continue inside their \
        segment: run `loglog upgrade`, and they are trimmed after keep.age_max more";
    state.view.is_overdue().then(|| (Severity::Warning, why.to_owned()))
}

/// What stands in the way, the root of it first.
fn hindrance(state: &NodeState) -> Option<(Severity, String)> {
    // Of one whose client is stuck with it, and is no other's business, nothing follows for the
    // node.
    let actors = state.registry.snapshot_of(|actor| actor.restart != Restart::Never);
    let stalled = actors.into_iter().find_map(|actor| {
        let name = actor.stalled_ms.and(Some(actor.name))?;
        Some((Severity::Error, format!("{name} makes no progress: see /api/actors/{name}")))
    });
    if stalled.is_some() {
        return stalled;
    }
    let soon = |why: &str| Some((Severity::Warning, why.to_owned()));
    let Some(consensus) = state.view.consensus() else {
        return soon(state.view.waits_for().as_deref().unwrap_or("the log is being recovered"));
    };
    let trouble = consensus.trouble().map(|trouble| (Severity::Error, trouble));
    match consensus.place {
        MemberRole::Joining => return soon(&joining(state)),
        MemberRole::Gone => return trouble,
        MemberRole::Voter | MemberRole::Learner => {}
    }
    if consensus.leader.is_none() {
        return trouble.or_else(|| Some((Severity::Error, leaderless(state))));
    }
    if !consensus.is_caught_up {
        let behind = "the node is catching up with its cluster's log: `loglog members list` shows \
            how far it is";
        return trouble.or_else(|| soon(behind));
    }
    if state.is_serving() {
        None
    } else {
        soon("clients are not served: the node is starting or stopping")
    }
}

/// With the command that helps.
fn joining(state: &NodeState) -> String {
    let node = state.node;
    if state.identity.get().is_some_and(|it| it.members().is_some()) {
        return format!("node {node} is being taken in: `loglog members list` shows how far it is");
    }
    let (peer, client) = state.identity.get().map_or_else(Default::default, |it| {
        (reachable(&it.address), reachable(&it.client_address))
    });
    format!(
        "node {node} waits to be taken in: run `loglog members add {node} --peer {peer} --client \
         {client}`, or `loglog members replace {node}` if it takes the place of a member"
    )
}

/// For a node that listens on all of its addresses, the reader has to fill in one.
fn reachable(address: &str) -> String {
    match address.parse::<SocketAddr>() {
        Ok(every) if every.ip().is_unspecified() => format!("ITS_ADDRESS:{}", every.port()),
        _ => address.to_owned(),
    }
}

fn leaderless(state: &NodeState) -> String {
    let identity = state.identity.get();
    let voters = identity.and_then(|it| it.membership()).map_or_else(Vec::new, |it| it.voters);
    let is_away = |id| identity.is_some_and(|it| id != it.raft_id() && !it.is_linked(id));
    let away = voters.iter().map(|voter| voter.id).filter(|id| is_away(*id));
    let away: Vec<String> = away.map(|id| id.node().to_string()).collect();
    if voters.len() - away.len() > voters.len() / 2 {
        return "no leader is known: an election goes on".to_owned();
    }
    let advice = match identity.is_some_and(|it| it.has_newer_members_claim()) {
        true => {
            ". Another node says that members have joined: if so, name their peer \
            addresses in cluster.nodes here, and restart"
        }
        false => "",
    };
    let who = if away.len() == 1 { "node" } else { "nodes" };
    let verb = if away.len() == 1 { "does" } else { "do" };
    format!("{who} {} {verb} not answer: appends wait for a majority{advice}", away.join(", "))
}
