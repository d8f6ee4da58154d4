//! Logs that are more terms apart than a node remembers (S40).
//!
//! Regression: a given-up voter was elected, and its snapshot replaced a restored log.

use loglog_proto::peer::{RaftKind, RaftMessage};
use loglog_proto::{Index, Offset, Term};
use loglog_storage::{LogStart, TrimmedTerms};

use super::led;
use crate::consensus::history::fork_at;
use crate::consensus::tests::elections::{batch, id, message, told};
use crate::effects::Effect;
use crate::log::control::SnapshotContent;

/// So many terms from 5 on, with one batch each from index 2 on.
fn terms(count: u64) -> TrimmedTerms {
    let mut terms = TrimmedTerms::default();
    for at in 0..count {
        terms.note(Term::new(5 + at), Index::new(2 + at), Index::new(2 + at));
    }
    terms
}

#[test]
fn s40_a_vote_counts_only_if_the_voters_last_commit_can_be_compared() {
    for (count, committed, counts) in
        [(256, batch(5, 2), true), (257, batch(5, 2), false), (257, batch(1, 1), true)]
    {
        let mut shell = led();
        shell.consensus.local.raw.mut_store().trimmed = terms(count);
        let request = (0..100).find_map(|_| {
            shell.consensus.tick();
            shell.consensus.messages().into_iter().find(|it| it.kind == RaftKind::RequestPreVote)
        });
        let term = request.expect("it campaigns").term.get();
        let vote = message(RaftKind::RequestPreVoteResponse, 3, term, batch(0, 0), committed);
        told(&mut shell, vote);
        assert_eq!(shell.consensus.local.raw.raft.state == raft::StateRole::Candidate, counts);
        assert_eq!(shell.consensus.status().incomparable, (!counts).then_some(id(3).node()));
    }
}

#[test]
fn s40_a_snapshot_replaces_a_log_that_it_cannot_be_compared_with_only_if_the_operator_says_so() {
    for (count, accepts_loss, is_fresh, installs) in [
        (256, false, true, true),
        (257, false, true, false),
        (257, true, false, false),
        (257, true, true, true),
    ] {
        let mut shell = led();
        shell.consensus.local.settings.accept_loss = accepts_loss;
        if is_fresh {
            shell.consensus.local.recent_commits.clear();
        }
        let (index, previous_term) = (Index::new(2 + count), Term::new(4 + count));
        let content = SnapshotContent {
            start: LogStart { offset: Offset::new(9000), index, previous_term },
            end: Offset::new(10_000),
            trimmed: terms(count),
            segment_bytes_max: shell.consensus.local.meta.segment_bytes_max,
            membership: shell.consensus.local.meta.membership.clone(),
        };
        let snapshot = message(RaftKind::Snapshot, 3, 400, batch(400, 300), batch(0, 0));
        shell.consensus.step(1, RaftMessage { context: content.encode(), ..snapshot }).unwrap();
        let effects = shell.consensus.effects();
        assert_eq!(effects.iter().any(|it| matches!(it, Effect::Install(_))), installs);
        assert_eq!(effects.iter().any(|it| matches!(it, Effect::FreeSpace(_))), installs);
        let trouble = shell.consensus.status().trouble().unwrap_or_default();
        assert_eq!(trouble.contains("too many elections apart"), !installs, "{trouble}");
    }
}

#[test]
fn s40_the_bound_of_a_forgotten_term_proves_a_fork() {
    let mut shell = led();
    let log = shell.consensus.local.raw.mut_store();
    // Only terms from 6 on are left, so batch 0 has none above that.
    log.trimmed = terms(257);
    let bound = log.trimmed.displaced_by(Index::ZERO).unwrap().get();
    let forks =
        [bound, bound + 1].map(|term| fork_at(&shell.consensus.local, id(3), batch(term, 0)));
    assert_eq!(forks.map(|it| it.is_some()), [false, true]);
}
