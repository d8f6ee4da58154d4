//! Managing: what must be looked up before consensus can decide about an order.
//!
//! Owns:   finding the segment that a trim names, asking a node that is to be taken in who it is,
//!         and asking all members which levels they know.
//! Never:  decides whether an order is a good one: `core` does.

use std::time::Duration;

use futures_util::future::try_join_all;
use loglog_core::Role;
use loglog_core::cluster::membership::{self, MemberChange};
use loglog_core::consensus::AdminRequest;
use loglog_core::log::retention::CommittedLog;
use loglog_ingress::Owner;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::manage::{Change, Manage, Managed, NewMember, SegmentStatus};
use loglog_proto::peer::PeerMessage;
use loglog_proto::versions::{ARCHIVE_LEVEL_MAX, LEVELS};
use loglog_proto::{NodeId, Offset, RaftId};
use loglog_storage::{Member, SegmentInfo};
use slog::{Logger, info};
use tokio::sync::MutexGuard;
use tokio::time::Instant;

use super::services::{Services, unavailable};
use crate::peer::{SharedIdentity, socket};
use crate::settings::units::format_duration;
use crate::view::LogView;

/// The order that a request comes to.
///
/// # Errors
/// Why it comes to none.
pub(crate) async fn order(
    manage: Manage,
    owner: Owner,
    services: &Services,
    log: &Logger,
) -> Result<AdminRequest, Refusal> {
    let (view, identity) = (&services.state.view, &services.identity);
    if matches!(manage.what, Change::Add(_) | Change::Replace(_) | Change::Upgrade) {
        check_leads(view, identity)?;
    }
    Ok(match manage.what {
        Change::List => AdminRequest::List,
        Change::Since { .. } | Change::Segment(_) => unreachable!("the connection answers it"),
        Change::Trim(before) => trim(before, owner, services).await?,
        Change::Promote(node) => AdminRequest::Members(MemberChange::Promote(node)),
        Change::Remove(node) => AdminRequest::Members(MemberChange::Remove(node)),
        Change::Lead(node) => AdminRequest::Lead(node),
        Change::Names => AdminRequest::Names,
        Change::Name(change) => AdminRequest::Name(change),
        Change::Upgrade => AdminRequest::Upgrade(common_level(identity).await?),
        Change::Add(new) => {
            let (Some(peer), Some(client)) = (new.peer, new.client) else {
                let message = "a node that is taken in needs a peer address and a client address";
                return Err(Refusal::new(Code::BadRequest, message));
            };
            AdminRequest::Members(MemberChange::Add(
                find(new.node, (peer, client), identity, log).await?,
            ))
        }
        Change::Replace(new) => {
            let (peer, client) = addresses(&new, identity)?;
            let found = find(new.node, (peer, client), identity, log).await?;
            AdminRequest::Members(MemberChange::Replace(found))
        }
    })
}

/// Only the leader contacts other nodes for an order, and only it knows the members' time.
pub(super) fn check_leads(view: &LogView, identity: &SharedIdentity) -> Result<(), Refusal> {
    let Some(status) = view.consensus().filter(|status| status.role != Role::Leader) else {
        return Ok(());
    };
    let leader = status.leader.and_then(|leader| identity.member(leader));
    Err(Refusal::not_leader(leader.map(|leader| leader.client_address)))
}

/// The order to trim what lies before an offset, unless `keep.never_before` protects it (S43). It
/// stops at the lowest hold (S47), and at what an archive lacks (S44).
async fn trim(before: Offset, owner: Owner, services: &Services) -> Result<AdminRequest, Refusal> {
    let turn = Some((&services.trim_searches, owner));
    let end = services.state.view.committed();
    let hold = services.state.trim_stops().lowest();
    let Some(age) = services.never_before else {
        return services.with_log(turn, end, move |log| log.trim_within(before, hold).0).await;
    };
    check_leads(&services.state.view, &services.identity)?;
    let Some(now_ms) = services.order(AdminRequest::List).await?.clock_ms else {
        let message = "keep.never_before needs the time, and the members' clocks do not agree on \
            it yet: try again, or set the clock that `loglog status` names";
        return Err(Refusal::new(Code::Unavailable, message));
    };
    let checked = move |log: CommittedLog| {
        let (order, start) = log.trim_within(before, hold);
        let young = log.offset_at(Duration::from_millis(now_ms).saturating_sub(age));
        if start <= young.max(log.start()) {
            return Ok(order);
        }
        let message = format!(
            "nothing is trimmed: keep.never_before protects entries for {}, which are those from \
             offset {young} on",
            format_duration(age)
        );
        Err(Refusal::new(Code::Forbidden, message))
    };
    services.with_log(turn, end, checked).await?
}

/// Describes the segment that holds the committed byte at `offset`.
pub(super) fn segment(offset: Offset, services: &Services) -> Result<Managed, Refusal> {
    let view = &services.state.view;
    if let Some(refusal) = view.contradiction() {
        return Err(refusal);
    }
    let committed = view.committed();
    if offset >= committed {
        let message = format!("this node has not committed offset {offset} yet: try again");
        return Err(Refusal::new(Code::Unavailable, message));
    }
    let reader = view.reader().ok_or_else(unavailable)?;
    let found = reader.segment_at(offset);
    let start = reader.start();
    if offset < start {
        return Err(Refusal::trimmed(offset, start));
    }
    let SegmentInfo { header, end, sealed, .. } = found.ok_or_else(unavailable)?;
    let segment = SegmentStatus {
        base_offset: header.base_offset,
        base_index: header.base_index.get(),
        term: header.term.get(),
        previous_term: header.previous_term.get(),
        end: end.min(committed),
        is_sealed: sealed && end < committed,
        bytes_max: services.identity.segment_bytes_max.get(),
    };
    let level = services.identity.levels().oldest.min(ARCHIVE_LEVEL_MAX);
    Ok(Managed { start: start.get(), level, segment: Some(segment), ..Managed::default() })
}

/// Only one order at a time opens connections to other nodes.
fn look_alone(identity: &SharedIdentity) -> Result<MutexGuard<'_, ()>, Refusal> {
    let busy = |_| Refusal::new(Code::Busy, "another change is under way: try again soon");
    identity.looking.try_lock().map_err(busy)
}

/// The newest level that every member knows.
async fn common_level(identity: &SharedIdentity) -> Result<u32, Refusal> {
    let _looking = look_alone(identity)?;
    let others = identity.others();
    let ask = async |member: &Member| match socket::announce(&member.peer_address, identity).await {
        Ok(PeerMessage::Announced(theirs)) if theirs.node == member.id.node() => {
            Ok(theirs.levels.newest)
        }
        _ => {
            let message = format!(
                "node {} does not answer: the level is raised once all members have said that \
                 they know it",
                member.id.node()
            );
            Err(Refusal::new(Code::Unavailable, message))
        }
    };
    let told = try_join_all(others.iter().map(ask)).await?;
    Ok(told.into_iter().fold(LEVELS.newest, u32::min))
}

/// Where the successor of a member is, if nothing else is said: where the member was.
fn addresses(new: &NewMember, identity: &SharedIdentity) -> Result<(String, String), Refusal> {
    let old = identity.members().into_iter().flatten().find(|it| it.id.node() == new.node);
    let old = old.ok_or_else(|| {
        Refusal::new(Code::BadRequest, format!("node {} is no member: use `members add`", new.node))
    })?;
    let or =
        |given: &Option<String>, before: &String| given.clone().unwrap_or_else(|| before.clone());
    Ok((or(&new.peer, &old.peer_address), or(&new.client, &old.client_address)))
}

/// The node at a peer address, with the incarnation that it tells.
///
/// Whoever may ask for this can name any address inside our network. So there is one look at
/// a time, and whatever is no node takes as long and is answered alike: what it was stands
/// in the log.
async fn find(
    node: NodeId,
    (peer_address, client_address): (String, String),
    identity: &SharedIdentity,
    log: &Logger,
) -> Result<Member, Refusal> {
    let bad = |message: String| Err(Refusal::new(Code::BadRequest, message));
    membership::check_lengths(&peer_address, &client_address)?;
    if identity.address.is_empty() {
        let message = "this node has no port for other nodes: start it again with listen.peer";
        return Err(Refusal::new(Code::Forbidden, message));
    }
    let _looking = look_alone(identity)?;
    let deadline = Instant::now() + identity.question_wait();
    match socket::announce(&peer_address, identity).await {
        Ok(PeerMessage::Announced(theirs)) => {
            let id = RaftId::new(theirs.node, theirs.incarnation);
            if theirs.cluster != identity.cluster {
                let message =
                    format!("the node at {peer_address} is of cluster {}", theirs.cluster);
                return Err(Refusal::new(Code::WrongCluster, message));
            }
            if theirs.node != node {
                let message =
                    format!("the node at {peer_address} is node {}, not {node}", theirs.node);
                return Err(Refusal::new(Code::WrongNode, message));
            }
            if identity.member(id).is_none() {
                identity.check_waiting(&peer_address).await.map_err(|refusal| {
                    let message = format!("node {node} at {peer_address}: {}", refusal.message);
                    Refusal::new(refusal.code, message)
                })?;
            }
            Ok(Member { id, peer_address, client_address })
        }
        Ok(PeerMessage::Refused(refusal)) => {
            let message = format!("node {node} at {peer_address} refuses: {}", refusal.message);
            Err(Refusal::new(refusal.code, message))
        }
        // With TLS only an operator gets here, so this may be told.
        Err(error) if let Some(refusal) = socket::refusal(&error) => {
            bad(format!("node {node} at {peer_address}: {}", refusal.message))
        }
        other => {
            let found =
                other.map_or_else(|error| error.to_string(), |_| "no answer of a node".to_owned());
            info!(log, "found no node to take in";
                "node" => node.get(), "address" => &peer_address, "error" => found);
            tokio::time::sleep_until(deadline).await;
            let message = format!(
                "no node answers at {peer_address}: start node {node} first, with cluster.join \
                 and the members in cluster.nodes. This node's log says what is there instead"
            );
            Err(Refusal::new(Code::Unavailable, message))
        }
    }
}
