//! What an operator has to look at, and the sentence that says so.

use std::fmt;

use loglog_proto::NodeId;

use super::{Fork, WrongClock};

/// The variants are ordered by urgency, and a node reports only the first that applies.
/// The fields of [`ConsensusStatus`](super::ConsensusStatus) explain each condition.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Trouble {
    Forked {
        fork: Fork,
        reverted: Option<NodeId>,
    },
    Reverted(NodeId),
    Incomparable(NodeId),
    NoSpaceForSnapshot(u64),
    LearnerAhead(NodeId),
    /// The id of that cluster, as it is printed.
    Predecessor(String),
    Removed,
    Outdated,
    InDoubt,
    Full,
    FullAlone,
    AwaitsLostBatches(NodeId),
    AwaitsBatches(NodeId),
    SilentVoter {
        node: NodeId,
        is_last_spare: bool,
    },
    WrongClock(WrongClock),
    LogAhead,
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Forked { fork, reverted: None } => write!(f, "{fork}"),
            Self::Forked { fork, reverted: Some(node) } => {
                write!(f, "{fork}. This {}", reverted(*node))
            }
            Self::Reverted(node) => write!(f, "the log may have forked: this {}", reverted(*node)),
            Self::Incomparable(node) => write!(
                f,
                "the logs of this node and node {node} are too many elections apart to be \
                 compared. If one was put back from a copy, keep both directories \
                 (docs/operations/backups.md). Otherwise start this node once with \
                 data.accept_loss = true"
            ),
            Self::NoSpaceForSnapshot(bytes) => write!(
                f,
                "the other nodes have trimmed the log beyond the end of this one, and this disk \
                 lacks {bytes} bytes for a copy of theirs: free some space, or replace this node: \
                 `loglog members replace`"
            ),
            Self::LearnerAhead(learner) => write!(
                f,
                "all voters were put back from copies, and node {learner}, a learner, has newer \
                 entries: make a new cluster from its directory with `loglog recover`, or give \
                 these entries up with data.accept_loss = true"
            ),
            Self::Predecessor(cluster) => write!(
                f,
                "the members of cluster {cluster} know this node with another directory: if it \
                 was lost, what is appended here is not in their log. Stop this node, keep its \
                 directory, and see docs/operations/backups.md"
            ),
            Self::Removed => write!(
                f,
                "this node was removed from its cluster: stop it. Delete its directory, unless \
                 some node was put back from a copy or snapshot"
            ),
            Self::Outdated => write!(
                f,
                "another node says that members came since: this directory may be a copy from \
                 before. If only this node was put back, replace it. If all were, name their peer \
                 addresses in cluster.nodes here, and restart (docs/operations/backups.md). If no \
                 members came, start once with data.accept_loss = true"
            ),
            Self::InDoubt => write!(
                f,
                "this directory is a copy, or its log was cut or migrated: the node votes again \
                 once a leader has brought it up to date, or once all voters are reachable. This \
                 includes learners that may have become voters. With data.accept_loss = true it \
                 waits for them for 30 election timeouts"
            ),
            Self::Full => write!(
                f,
                "appends are refused, reads go on: the disk is nearly full here, or on so many \
                 members that no majority has room (check bytes and inodes)"
            ),
            Self::FullAlone => write!(
                f,
                "the disk is nearly full here, so this node will fall behind (check bytes and \
                 inodes). Appends go on through the other members, but one more failure may stop \
                 them"
            ),
            Self::AwaitsLostBatches(node) => write!(
                f,
                "no leader is known: node {node} was put back to an older copy, and this node \
                 lacks what it had committed. Start a member that holds it. If none does, this \
                 node was put back, too: stop it and keep its directory \
                 (docs/operations/backups.md)"
            ),
            Self::AwaitsBatches(node) => write!(
                f,
                "no leader is known: a leader must hold all that node {node} has committed. Start \
                 a node that holds it. If node {node} has forked, restart this node"
            ),
            Self::SilentVoter { node, is_last_spare } => {
                let risk = if *is_last_spare { ": one more failure stops appends" } else { "" };
                write!(f, "node {node} does not answer{risk}")
            }
            Self::WrongClock(WrongClock { node, ahead_s }) => {
                let direction = if *ahead_s < 0 { "behind" } else { "ahead of" };
                write!(
                    f,
                    "the clock of node {node} is {} s {direction} the others': set it, for \
                     example with NTP, or entries may not be found by their time",
                    ahead_s.unsigned_abs()
                )
            }
            Self::LogAhead => write!(
                f,
                "the newest time in the log is hours ahead of the clocks: set them if they are \
                 behind. If a leader's clock was ahead once, `loglog trim --older-than` keeps all \
                 that came since: trim with --before"
            ),
        }
    }
}

fn reverted(node: NodeId) -> String {
    format!(
        "directory was put back to before node {node} joined. Stop this node and keep its \
         directory (docs/operations/backups.md). Or, to give up the newer entries, stop all nodes \
         that joined since, and restart this node"
    )
}
