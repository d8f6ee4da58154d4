//! Decides whether a damaged end of the log may be cut though no peer has disproved it (S10).
//!
//! Garbage behind the end of a log looks like a damaged batch, and no peer can ever give it.

use loglog_proto::LogId;
use loglog_proto::peer::PeerAccepted;
use loglog_storage::Gap;

/// What the other voters have said of their logs since this node stopped acknowledging.
#[derive(Clone, Debug)]
pub struct Witnesses {
    /// The number of all voters, this node included.
    pub voters: usize,
    /// The voters that have answered.
    pub others: Vec<VoterReport>,
}

/// One voter's answers.
#[derive(Clone, Copy, Debug)]
pub struct VoterReport {
    pub accepted: PeerAccepted,
    /// Its batch at the index about which it was asked last, if it has one there.
    pub located: Option<LogId>,
}

impl Witnesses {
    /// Whether too few voters hold a gap's first batch for it to have been committed. Silent voters
    /// may hold it, so the cut puts this node in doubt (S39).
    #[must_use]
    pub fn are_too_few_holders(&self, gap: &Gap) -> bool {
        let all_lack_it = self.others.iter().all(|it| it.lacks(gap) && !it.may_yet_commit(gap));
        let not_in_doubt = self.others.iter().filter(|it| !it.accepted.is_in_doubt).count();
        let majority = self.voters / 2 + 1;
        !gap.is_below_mark()
            && all_lack_it
            && self.voters > 0
            && not_in_doubt + majority > self.voters
    }

    /// Whether an operator may give up a gap that [`Self::are_too_few_holders`] cannot judge: it is
    /// not known to be committed, and no voter that answers is known to hold it.
    #[must_use]
    pub fn allow_giving_up(&self, gap: &Gap) -> bool {
        // Without a term, no peer's uncommitted batch can be told to be ours.
        let is_unknown = gap.term.is_none() && gap.until.is_none();
        !gap.is_below_mark() && (is_unknown || self.others.iter().all(|it| it.lacks(gap)))
    }
}

impl VoterReport {
    /// Whether its disk lacks the gap's first batch. It may hold another leader's batch there.
    fn lacks(&self, gap: &Gap) -> bool {
        let is_another =
            |it: LogId| it.index == gap.first && gap.term.is_some_and(|ours| ours != it.term.tag());
        self.accepted.last.index < gap.first || self.located.is_some_and(is_another)
    }

    /// Whether it leads, and may have that batch in memory. It could count an old acknowledgement.
    fn may_yet_commit(&self, gap: &Gap) -> bool {
        let PeerAccepted { last, term, proposed, .. } = self.accepted;
        // Once a leader has synced a batch of its term, its memory only continues its disk.
        let disk_decides = last.term == term && last.index >= gap.first;
        proposed >= gap.first && !disk_decides
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::{Index, Offset, Term, TermTag};
    use loglog_storage::Mark;

    use super::*;

    fn id(term: u64, index: u64) -> LogId {
        LogId { term: Term::new(term), index: Index::new(index) }
    }

    /// Batch 20, of term 3, is damaged.
    fn gap(mark: u64) -> Gap {
        Gap {
            first: Index::new(20),
            offset: Offset::new(1000),
            term: Some(TermTag::new(3)),
            until: None,
            excess: None,
            used: Offset::new(2000),
            mark: Mark { index: Index::new(mark), offset: Offset::new(50 * mark) },
            terms: Vec::new(),
            is_unreadable: false,
        }
    }

    /// A follower whose log ends with `last`, and whose batch 20 has the same term.
    fn ends(last: LogId) -> VoterReport {
        let (term, proposed) = (last.term, Index::ZERO);
        let accepted = PeerAccepted { life: 1, last, term, is_in_doubt: false, proposed };
        VoterReport { accepted, located: (last.index.get() >= 20).then(|| id(term.get(), 20)) }
    }

    fn leads(mut witness: VoterReport, term: u64, proposed: u64) -> VoterReport {
        witness.accepted.term = Term::new(term);
        witness.accepted.proposed = Index::new(proposed);
        witness
    }

    /// Regression: a node waited for ever for garbage behind the end of its log.
    #[test]
    fn s10_a_batch_that_too_few_voters_hold_was_not_committed() {
        let (lacks, holds) = (ends(id(3, 19)), ends(id(3, 20)));
        let mut doubts = lacks;
        doubts.accepted.is_in_doubt = true;
        for (voters, needed) in [(1, 1), (2, 1), (3, 2), (4, 2), (5, 3)] {
            let mut all = Witnesses { voters, others: vec![lacks; needed] };
            assert!(all.are_too_few_holders(&gap(19)), "{voters}");
            assert!(!all.are_too_few_holders(&gap(20)), "below the mark");
            for other in [holds, leads(lacks, 3, 20), doubts] {
                all.others[0] = other;
                assert!(!all.are_too_few_holders(&gap(19)), "{voters} {other:?}");
            }
        }
        let allow = |mark, others| Witnesses { voters: 3, others }.allow_giving_up(&gap(mark));
        assert!(allow(19, vec![lacks]) && !allow(20, vec![lacks]));
        assert!(allow(19, Vec::new()) && !allow(19, vec![lacks, holds]));
    }

    /// Regression: after a hand-over, two voters never had a leader again.
    #[test]
    fn s10_a_voter_with_another_batch_at_that_index_lacks_ours() {
        let is_cut = |other, gap: &Gap| {
            Witnesses { voters: 2, others: vec![other] }.are_too_few_holders(gap)
        };
        let successor = ends(id(4, 20));
        assert!(is_cut(successor, &gap(19)) && is_cut(leads(successor, 4, 21), &gap(19)));
        assert!(!is_cut(leads(successor, 5, 21), &gap(19)), "ours may replace it from memory");
        let unknown = Gap { term: None, ..gap(19) };
        assert!(!is_cut(successor, &unknown), "it may be ours");
        assert!(Witnesses { voters: 2, others: vec![successor] }.allow_giving_up(&unknown));
        for located in [None, Some(id(4, 21))] {
            assert!(!is_cut(VoterReport { located, ..ends(id(4, 21)) }, &gap(19)), "{located:?}");
        }
    }
}
