//! Keeps trims from passing what an archive lacks (S44).

use loglog_proto::archives::{ArchiveLimit, RECORD_PREFIX, is_position};
use loglog_proto::{NodeId, Offset};

use super::Leader;
use super::names::NameChanges;
use crate::consensus::Consensus;

/// Whether a name is an archive's position or record. Full disks must not keep these from changing,
/// since no trim frees the disks until they do.
pub(super) fn is_of_archive(name: &str) -> bool {
    is_position(name) || name.starts_with(RECORD_PREFIX)
}

impl<T> Leader<T> {
    /// See [`Consensus::set_own_position`].
    pub(in crate::consensus) fn set_own_position(&mut self, name: String) {
        self.own_position = Some(name);
    }
}

impl<T> Consensus<T> {
    /// Where the committed positions stop a trim.
    pub(super) fn archive_limit(&self) -> Option<ArchiveLimit> {
        let (start, own) = (self.local.meta.start.offset, self.leader.own_position.as_deref());
        ArchiveLimit::of_leader(self.committed_positions(), &self.voting_nodes(), start, own)
    }

    /// The same with those that are proposed or planned. A change counts only once it is committed
    /// if it raises or releases a position, since the next leader may not have it.
    pub(super) fn lowest_archive_limit(
        &self,
        changes: &mut NameChanges<T>,
    ) -> Option<ArchiveLimit> {
        let coming = changes.uncommitted(|| self.uncommitted_names()).lowest_positions();
        let all = self.committed_positions().chain(coming);
        let with_coming = ArchiveLimit::of(all, &self.voting_nodes(), self.local.meta.start.offset);
        self.archive_limit().into_iter().chain(with_coming).min()
    }

    fn committed_positions(&self) -> impl Iterator<Item = (Offset, &str)> + Clone {
        self.writers.names.positions().iter().map(|(name, offset)| (*offset, &**name))
    }

    fn voting_nodes(&self) -> Vec<NodeId> {
        self.local.meta.membership.voters.iter().map(|it| it.id.node()).collect()
    }
}
