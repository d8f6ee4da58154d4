//! What an operator has to look at in consensus, and the words that say so.

use loglog_proto::NodeId;
use loglog_proto::health::Trouble;
use loglog_proto::peer::SilentVoter;

use super::{ConsensusStatus, Fork, MemberRole, WrongClock};

impl ConsensusStatus {
    /// All that applies to the node `own`, the most urgent first. The fields of this type explain
    /// each condition.
    #[must_use]
    pub fn troubles(&self, own: NodeId) -> Vec<Trouble> {
        self.troubles_of(&format!("node {own}"))
    }

    /// The most urgent trouble in a sentence.
    #[must_use]
    pub fn trouble(&self) -> Option<String> {
        self.troubles_of("").first().map(Trouble::to_string)
    }

    fn troubles_of(&self, own: &str) -> Vec<Trouble> {
        let forgotten = self.forgotten.filter(|_| !self.is_in_doubt);
        let troubles = [
            self.fork.map(|fork| forked(own, fork, forgotten)),
            forgotten.filter(|_| self.fork.is_none()).map(|node| reverted(own, node)),
            self.incomparable.map(|node| incomparable(own, node)),
            self.lacking.map(|bytes| no_space_for_snapshot(own, bytes)),
            self.learner_ahead.map(learner_ahead),
            self.predecessor.map(|cluster| {
                let problem = format!(
                    "the members of cluster {cluster} know this node with another directory: if \
                     it was lost, what is appended here is not in their log"
                );
                let cure = "stop this node, keep its directory, and see docs/operations/backups.md";
                Trouble::error("directory_replaced", own, problem, cure)
            }),
            (self.place == MemberRole::Gone).then(|| {
                let cure = "stop it. Delete its directory, unless some node was put back from a \
                    copy or snapshot";
                Trouble::error("node_removed", own, "this node was removed from its cluster", cure)
            }),
            self.is_outdated.then(|| outdated(own)),
            // Waiting does not end the doubt of a copy that lacks what a member has lost.
            (self.is_in_doubt && !self.is_awaited_put_back).then(|| in_doubt(own)),
            self.disk_full.then(|| full(own, self.is_full_alone)),
            self.awaited.map(|node| awaits(node, self.is_awaited_put_back)),
            self.silent_voter.map(silent_voter),
            self.wrong_clock.map(wrong_clock),
            self.is_log_ahead.then(|| {
                let problem = "the newest time in the log is hours ahead of the clocks";
                let cure = "set them if they are behind. If they were ahead once, entries show \
                    that time until it comes, and expire by age only from level 6 on (`loglog \
                    upgrade`)";
                Trouble::warning("log_time_ahead", "log", problem, cure)
            }),
        ];
        troubles.into_iter().flatten().collect()
    }
}

const REVERTED_CURE: &str = "stop this node and keep its directory (docs/operations/backups.md). \
    Or, to give up the newer entries, stop all nodes that joined since, and restart this node";

fn forked(own: &str, fork: Fork, forgotten: Option<NodeId>) -> Trouble {
    let (mut problem, mut cure) = (fork.problem(), Fork::CURE);
    if let Some(node) = forgotten {
        problem = format!("{problem}. This directory was put back to before node {node} joined");
        cure = REVERTED_CURE;
    }
    Trouble::error("log_forked", own, problem, cure)
}

fn reverted(own: &str, node: NodeId) -> Trouble {
    let problem = format!(
        "the log may have forked: this directory was put back to before node {node} joined"
    );
    Trouble::error("directory_reverted", own, problem, REVERTED_CURE)
}

fn incomparable(own: &str, node: NodeId) -> Trouble {
    let problem = format!(
        "the logs of this node and node {node} are too many elections apart to be compared"
    );
    let cure = "if one was put back from a copy, keep both directories \
        (docs/operations/backups.md). Otherwise start this node once with data.accept_loss = true";
    Trouble::error("logs_incomparable", own, problem, cure)
}

fn no_space_for_snapshot(own: &str, bytes: u64) -> Trouble {
    let problem = format!(
        "the other nodes have trimmed the log beyond the end of this one, and this disk lacks \
         {bytes} bytes for a copy of theirs"
    );
    let cure = "free some space, or replace this node: `loglog members replace`";
    Trouble::error("no_space_for_copy", own, problem, cure)
}

fn learner_ahead(learner: NodeId) -> Trouble {
    let problem = format!(
        "all voters were put back from copies, and node {learner}, a learner, has newer entries"
    );
    let cure = "make a new cluster from its directory with `loglog recover`, or give these \
        entries up with data.accept_loss = true";
    Trouble::error("learner_ahead", format_args!("node {learner}"), problem, cure)
}

fn outdated(own: &str) -> Trouble {
    let problem =
        "another node says that members came since: this directory may be a copy from before";
    let cure = "if only this node was put back, replace it. If all were, name their peer \
        addresses in cluster.nodes here, and restart (docs/operations/recovery.md). If no members \
        came, start once with data.accept_loss = true";
    Trouble::warning("members_outdated", own, problem, cure)
}

fn in_doubt(own: &str) -> Trouble {
    let problem = "this directory is a copy, or its log was cut or migrated";
    let cure = "the node votes again once a leader has brought it up to date, or once all voters \
        are reachable. This includes learners that may have become voters. With \
        data.accept_loss = true it waits for them for 30 election timeouts";
    Trouble::warning("node_in_doubt", own, problem, cure)
}

fn full(own: &str, is_alone: bool) -> Trouble {
    let cure = "add space, or trim the log (check bytes and inodes)";
    if is_alone {
        let problem = "the disk is nearly full here, so this node will fall behind. Appends go on \
            through the other members, but one more failure may stop them";
        return Trouble::error("follower_disk_full", own, problem, cure);
    }
    let problem = "appends are refused, reads go on: the disk is nearly full here, or on so many \
        members that no majority has room";
    Trouble::error("disk_full", own, problem, cure)
}

fn awaits(node: NodeId, is_put_back: bool) -> Trouble {
    let subject = format!("node {node}");
    if is_put_back {
        let problem = format!(
            "no leader is known: node {node} was put back to an older copy, and this node lacks \
             what it had committed"
        );
        let cure = "start a member that holds it. If none does, this node was put back, too: stop \
            it and keep its directory (docs/operations/backups.md)";
        return Trouble::error("lost_entries_awaited", subject, problem, cure);
    }
    let problem =
        format!("no leader is known: a leader must hold all that node {node} has committed");
    let cure = format!("start a node that holds it. If node {node} has forked, restart this node");
    Trouble::error("entries_awaited", subject, problem, cure)
}

/// The trouble of a voter that does not answer, while the others are a majority.
#[must_use]
pub fn silent_voter(SilentVoter { node, is_last_spare }: SilentVoter) -> Trouble {
    let risk = if is_last_spare { ": one more failure stops appends" } else { "" };
    let problem = format!("node {node} does not answer{risk}");
    let cure = "start it, or repair the network to its peer port";
    Trouble::warning("voter_silent", format_args!("node {node}"), problem, cure)
}

fn wrong_clock(WrongClock { node, ahead_s }: WrongClock) -> Trouble {
    let (seconds, direction) =
        (ahead_s.unsigned_abs(), if ahead_s < 0 { "behind" } else { "ahead of" });
    let problem = format!("the clock of node {node} is {seconds} s {direction} the others'");
    let cure = "set it, for example with NTP, or entries may not be found by their time";
    Trouble::warning("clock_wrong", format_args!("node {node}"), problem, cure)
}
