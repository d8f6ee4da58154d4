//! Purges deleted topics once their day is over, and sooner while the disks are short of space.

use loglog_gateway::cleaner::{Report, Sizes, heavier_half};

use crate::error::Verdict;
use crate::gateway::Gateway;
use crate::state::State;
use crate::state::command::{Command, Deletion};
use crate::state::deletion::KEPT_MS;
use crate::state::topics::Deleted;

/// The most topics in one command, so that its entry stays small enough for full disks.
const PURGED_MAX: usize = 100;

/// The nodes need space.
#[derive(Clone, Copy)]
pub(crate) struct Shortage {
    /// The start of their log. What lies before it frees none.
    pub(crate) start: u64,
    /// Whether tiered topics leave the nodes anyway.
    pub(crate) has_archive: bool,
    pub(crate) sizes: Sizes,
}

pub(crate) fn due(state: &State, shortage: Option<Shortage>) -> Vec<Deletion> {
    let (deleted, old) = (state.topics.deleted().values(), state.clock.older_than(KEPT_MS));
    let (mut due, young): (Vec<_>, Vec<_>) = deleted.partition(|it| it.deleted_at < old);
    if let Some(Shortage { start, has_archive, sizes }) = shortage {
        let local_bytes = |it: &Deleted| {
            let sequences = it.topic.partition_ids().filter_map(|id| state.sequences.get(id));
            sequences.map(|it| it.body_bytes().saturating_sub(it.bytes_before(start))).sum()
        };
        let local = young.into_iter().filter(|it| !(has_archive && it.topic.settings.is_tiered()));
        due.extend(heavier_half(local.map(|it| (local_bytes(it), it)).collect(), sizes));
    }
    due.into_iter().map(Deleted::deletion).collect()
}

pub(crate) async fn purge_due(gateway: &Gateway) -> Verdict {
    let Report { is_short, start, sizes, .. } = gateway.cleaner.report();
    let shortage = Shortage { start: start.get(), has_archive: gateway.log.has_archive(), sizes };
    let shortage = (is_short || gateway.is_full()).then_some(shortage);
    let due = due(&gateway.replica().state, shortage);
    purge(gateway, &due).await
}

pub(crate) async fn purge(gateway: &Gateway, deletions: &[Deletion]) -> Verdict {
    for some in deletions.chunks(PURGED_MAX) {
        let at = gateway.submit(Command::PurgeTopics(some.to_vec())).await?.at;
        slog::info!(gateway.logger, "purged deleted topics"; "count" => some.len(), "offset" => at);
    }
    Ok(())
}
