//! Slows a candidate's clock while its votes come too late (S18).
//!
//! A voter syncs its vote before it sends it. If that takes longer than an election timeout, every
//! candidate would give up too early, and no leader would ever be elected.

/// Limits a candidate's timeout to 8 times the usual one. More would delay elections after a lost
/// vote.
const DOUBLINGS_MAX: u32 = 3;

/// What has happened since this node last knew a leader.
#[derive(Debug, Default)]
pub(super) struct LateVotes {
    doublings: u32,
    /// The last term in which a vote came too late.
    term: u64,
    candidate_ticks: u64,
}

impl LateVotes {
    /// Records a vote that arrived after its election had ended.
    pub(super) fn note(&mut self, term: u64) {
        if term > self.term {
            self.term = term;
            self.doublings = DOUBLINGS_MAX.min(self.doublings + 1);
        }
    }

    /// Counts a tick. True if the candidate's timeout must ignore it.
    pub(super) const fn skips_tick(&mut self) -> bool {
        self.candidate_ticks += 1;
        !self.candidate_ticks.is_multiple_of(1 << self.doublings)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use loglog_proto::peer::{RaftKind, RaftMessage};

    use super::super::tests::elections::{batch, follower, id, message};
    use crate::Role;

    /// Regression: with syncs of 1.2 s on all disks, no leader was elected.
    #[test]
    fn s18_a_candidate_waits_longer_once_a_vote_has_come_too_late() {
        let mut node = follower().consensus;
        let vote_ticks = 3 * node.local.settings.election_ticks;
        let mut answers: VecDeque<(usize, RaftMessage)> = VecDeque::new();
        for tick in 0..20 * vote_ticks {
            node.tick();
            while let Some((_, answer)) = answers.pop_front_if(|(due, _)| *due <= tick) {
                node.step(1, answer).unwrap();
            }
            for asked in node.messages().into_iter().filter(|it| it.to == id(2)) {
                let (kind, due) = match asked.kind {
                    RaftKind::RequestPreVote => (RaftKind::RequestPreVoteResponse, tick),
                    RaftKind::RequestVote => (RaftKind::RequestVoteResponse, tick + vote_ticks),
                    _ => continue,
                };
                let none = batch(0, 0);
                answers.push_back((due, message(kind, 2, asked.term.get(), none, none)));
            }
            if node.local.role == Role::Leader {
                return;
            }
        }
        panic!("it was never elected");
    }
}
