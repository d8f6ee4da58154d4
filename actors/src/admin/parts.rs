//! What the admin endpoint shows of gateways, archivers and services.

use std::collections::BTreeMap;
use std::time::Instant;

use loglog_proto::parts::{PartStatus, ReplicaReport, service_of};
use loglog_proto::urls::shown_cursor;
use serde::Serialize;

use crate::state::NodeState;

/// The answer of `/api/parts`.
#[derive(Serialize)]
pub(super) struct Parts {
    /// Those that this node runs.
    own: Vec<Own>,
    /// Those of the whole log. Only the leader knows them.
    reported: Option<Vec<PartStatus>>,
    archive_lag_bytes: BTreeMap<String, u64>,
    services: Vec<Service>,
}

/// A replicated service, by what its replicas report.
#[derive(Serialize)]
pub(super) struct Service {
    pub(super) name: String,
    /// Those that are not silent.
    pub(super) replicas: u64,
    pub(super) version: Option<u32>,
    /// Of the replica with that version which lags most.
    pub(super) lag_bytes: Option<u64>,
    pub(super) snapshot_bytes: Option<u64>,
}

#[derive(Serialize)]
struct Own {
    name: &'static str,
    trouble: Option<String>,
}

pub(super) fn parts(state: &NodeState) -> Parts {
    let own = state.parts.states().map(|(name, trouble)| Own { name, trouble }).collect();
    let (archive_lag_bytes, services) = (archive_lags(state), services(state));
    Parts { own, reported: reported(state), archive_lag_bytes, services }
}

/// Empty unless this node leads.
pub(super) fn services(state: &NodeState) -> Vec<Service> {
    let Some(parts) = reported(state) else { return Vec::new() };
    let service = |hold: &str| {
        let running = parts.iter().filter(|it| it.report.cursor == hold && !it.is_silent);
        let replicas: Vec<(&ReplicaReport, u64)> =
            running.filter_map(|it| Some((it.report.replica.as_ref()?, it.lag_bytes))).collect();
        let version = replicas.iter().map(|(it, _)| it.current_version).max();
        let current = replicas.iter().filter(|(it, _)| Some(it.version) == version);
        let newest = replicas.iter().max_by_key(|(it, _)| it.snapshot_offset);
        Some(Service {
            name: service_of(hold)?.to_owned(),
            replicas: replicas.len() as u64,
            version,
            lag_bytes: current.map(|(_, lag)| *lag).max(),
            snapshot_bytes: newest.map(|(it, _)| it.snapshot_bytes),
        })
    };
    let mut all: Vec<_> = state.view.holds().iter().filter_map(|(_, it)| service(it)).collect();
    all.sort_by(|one, other| one.name.cmp(&other.name));
    all
}

pub(super) fn reported(state: &NodeState) -> Option<Vec<PartStatus>> {
    Some(state.roster.get(&state.view)?.list(Instant::now()))
}

/// On the leader: the committed bytes that each archive lacks, by its cursor. Without a report that
/// can be a segment too much, since the cursor stays at a segment's base.
pub(super) fn archive_lags(state: &NodeState) -> BTreeMap<String, u64> {
    let Some(parts) = reported(state) else { return BTreeMap::new() };
    let (positions, end) = (state.positions(), state.view.committed());
    let lags = positions.iter().map(|(position, name)| {
        let told = parts.iter().filter(|it| it.report.cursor == *name).map(|it| it.report.offset);
        let archived = told.fold(*position, Ord::max);
        (shown_cursor(name).into_owned(), end.get().saturating_sub(archived.get()))
    });
    lags.collect()
}
