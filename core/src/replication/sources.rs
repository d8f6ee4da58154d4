//! Sources of copies: which peers to ask first, how long to wait between rounds over all of them,
//! and when to give up.

use std::time::Duration;

use loglog_proto::RaftId;
use loglog_storage::{Member, Membership};

const WAIT_MIN: Duration = Duration::from_millis(200);
const WAIT_MAX: Duration = Duration::from_secs(2);

/// Rounds over all peers. After each in vain, the next one begins later.
#[derive(Clone, Copy, Debug)]
pub struct Rounds {
    wait: Duration,
}

/// Why a peer gave nothing, from the most hopeful reason to the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Failure {
    /// It does not answer, and may only be far away. Snapshots also count a failed connection here.
    Silent,
    Refused,
    /// It no longer has the bytes.
    Trimmed,
}

impl Default for Rounds {
    fn default() -> Self {
        Self { wait: WAIT_MIN }
    }
}

impl Rounds {
    /// How long to wait after a round in vain.
    pub fn wait(&mut self) -> Duration {
        let wait = self.wait;
        self.wait = (wait * 2).min(WAIT_MAX);
        wait
    }

    /// Whether several rounds were in vain.
    #[must_use]
    pub fn are_long(&self) -> bool {
        self.wait == WAIT_MAX
    }

    /// Whether to give up after a round in which every peer failed. What one has trimmed, the
    /// silent ones will trim, too. Other refusals may pass.
    #[must_use]
    pub fn are_over(&self, failures: &[Failure]) -> bool {
        failures.contains(&Failure::Trimmed)
            || (self.are_long() && !failures.contains(&Failure::Silent))
    }
}

/// The peers that may have what a snapshot stands for: the members of now, and those of the
/// snapshot. The leader comes last, since everybody's appends go over its link. Each copy that
/// has `failed` before moves the first one to the end: trims may overtake a slow or silent peer.
#[must_use]
pub fn of_snapshot(
    own: RaftId,
    mut peers: Vec<Member>,
    then: &Membership,
    leader: Option<RaftId>,
    failed: usize,
) -> Vec<Member> {
    for member in then.voters.iter().chain(&then.learners) {
        if member.id != own && !peers.iter().any(|known| known.id == member.id) {
            peers.push(member.clone());
        }
    }
    peers.sort_by_key(|peer| Some(peer.id) == leader);
    let moved = failed % peers.len().max(1);
    peers.rotate_left(moved);
    peers
}

/// Puts the peers first that probably answer soonest with the payloads of a batch. The leader has
/// what it has just sent. What was committed before, others have too.
pub fn sort_for_payloads(
    peers: &mut [Member],
    leader: Option<RaftId>,
    is_old: bool,
    failure: impl Fn(RaftId) -> Option<Failure>,
) {
    peers.sort_by_key(|peer| (failure(peer.id), (Some(peer.id) == leader) == is_old));
}

#[cfg(test)]
mod tests {
    use loglog_proto::{Incarnation, Index, NodeId};

    use super::*;

    fn id(node: u32) -> RaftId {
        RaftId::new(NodeId::new(node).unwrap(), Incarnation::new(7).unwrap())
    }

    fn members(nodes: &[u32]) -> Vec<Member> {
        let member = |node: &u32| Member {
            id: id(*node),
            peer_address: String::new(),
            client_address: String::new(),
        };
        nodes.iter().map(member).collect()
    }

    fn nodes(members: &[Member]) -> Vec<u32> {
        members.iter().map(|member| member.id.node().get()).collect()
    }

    #[test]
    fn rounds_in_vain_become_rarer_and_end_once_nobody_can_help() {
        let mut rounds = Rounds::default();
        assert!(!rounds.are_over(&[Failure::Refused]), "a refusal may pass");
        assert!(rounds.are_over(&[Failure::Silent, Failure::Trimmed]));
        let waits: Vec<u128> = (0..6).map(|_| rounds.wait().as_millis()).collect();
        assert_eq!(waits, [200, 400, 800, 1600, 2000, 2000]);
        assert!(rounds.are_over(&[Failure::Refused, Failure::Refused]));
        assert!(!rounds.are_over(&[Failure::Refused, Failure::Silent]), "it may come back");
    }

    #[test]
    fn a_snapshot_comes_from_whoever_kept_the_log_and_from_the_leader_last() {
        let then = Membership {
            index: Index::new(9),
            level: 1,
            voters: members(&[1, 2]),
            learners: members(&[5]),
        };
        let after = |failed| of_snapshot(id(1), members(&[2, 3, 4]), &then, Some(id(2)), failed);
        assert_eq!(nodes(&after(0)), [3, 4, 5, 2]);
        assert_eq!(nodes(&after(5)), [4, 5, 2, 3], "node 3 may have been what held up the copy");
    }

    #[test]
    fn new_payloads_come_from_the_leader_first_and_old_ones_last() {
        let mut peers = members(&[1, 2, 3, 4]);
        sort_for_payloads(&mut peers, Some(id(3)), false, |peer| {
            (peer == id(1)).then_some(Failure::Silent)
        });
        assert_eq!(nodes(&peers), [3, 2, 4, 1]);
        sort_for_payloads(&mut peers, Some(id(3)), true, |_| None);
        assert_eq!(nodes(&peers), [2, 4, 1, 3]);
        let failure = |peer| Some(if peer == id(3) { Failure::Silent } else { Failure::Refused });
        sort_for_payloads(&mut peers, Some(id(3)), true, failure);
        assert_eq!(nodes(&peers), [3, 2, 4, 1], "a far leader comes before dead followers");
    }
}
