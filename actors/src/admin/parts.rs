//! What the admin endpoint shows of gateways and archivers.

use std::collections::BTreeMap;
use std::time::Instant;

use loglog_proto::parts::{PartKind, PartStatus};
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
}

#[derive(Serialize)]
struct Own {
    name: &'static str,
    trouble: Option<String>,
}

pub(super) fn parts(state: &NodeState) -> Parts {
    let own = state.parts.states().map(|(name, trouble)| Own { name, trouble }).collect();
    Parts { own, reported: reported(state), archive_lag_bytes: archive_lags(state) }
}

pub(super) fn reported(state: &NodeState) -> Option<Vec<PartStatus>> {
    Some(state.roster.get(&state.view)?.list(Instant::now()))
}

/// On the leader: the committed bytes that each archive lacks, by its cursor. Without a report that
/// can be a segment too much, since the cursor stays at a segment's base.
pub(super) fn archive_lags(state: &NodeState) -> BTreeMap<String, u64> {
    let Some((parts, snapshot)) = reported(state).zip(state.view.cursors()) else {
        return BTreeMap::new();
    };
    let archives =
        snapshot.cursors.iter().filter(|it| PartKind::of(&it.1) == Some(PartKind::Archive));
    let lags = archives.map(|(cursor, name)| {
        let told = parts.iter().filter(|it| it.report.cursor == **name).map(|it| it.report.offset);
        (
            name.to_string(),
            snapshot.committed.get().saturating_sub(told.fold(*cursor, Ord::max).get()),
        )
    });
    lags.collect()
}
