//! Takes in a node as a learner, waits until it has caught up, and makes it a voter.
//!
//! ```text
//!     not a member, or to be replaced ─► learner ─► caught up ─► voter
//! ```
//!
//! Each step follows from what the leader says, so the command can be run again after an
//! interruption. No step is undone, since a learner does no harm.

use std::io::{self, IsTerminal};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use loglog_cli_common::connect::{stop, stop_change};
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::output::after_change;
use loglog_cli_common::signals;
use loglog_cli_common::tell;
use loglog_client::{Change, Client, Error, Managed, MemberStatus, NewMember, NodeId};
use tokio::time::{Instant, sleep, timeout_at};

use super::change::{How, Until, ask, lag, show, tell};

/// How often to ask the leader for the new member's progress.
const EVERY: Duration = Duration::from_millis(500);
/// How often to print the progress if there is no terminal.
const LINE_EVERY: Duration = Duration::from_secs(10);
/// Under load some batches are always missing, so a vote is asked for with so few. The leader
/// decides.
const LAG_MAX: u64 = 256;

/// Where to begin.
#[derive(Debug, PartialEq, Eq)]
enum Begin {
    /// The change must be made.
    Change,
    /// The node is a learner already.
    Learner,
    /// There is nothing to do.
    Voter,
}

/// The state of the new member.
#[derive(Debug, PartialEq, Eq)]
enum Standing {
    /// Another command has removed it.
    Gone,
    /// It has all but the last part of the log.
    CaughtUp,
    /// It lacks more, and the text says how much.
    Behind(String),
    /// It is a voter.
    Voter,
}

/// Makes the change `what`, and everything that follows from it.
pub(super) async fn run(
    client: &Client,
    what: Change,
    new: &NewMember,
    until: &Until,
    how: &How,
) -> Outcome {
    if how.dry_run {
        return super::change(client, what, how).await;
    }
    let (node, deadline) = (new.node, Instant::now() + until.timeout);
    let members = client.members().await.map_err(|error| stop(&error))?;
    let begin = begin(&members, &what, new)?;
    // A node that takes the place of a learner gets no vote that nobody asked for.
    let was_learner =
        begin == Begin::Change && find(&members, node).is_some_and(|it| it.role == LEARNER);
    let process = |members: &Managed| {
        let member = members.members.iter().find(|it| it.node == node.get());
        member.map(|it| (it.incarnation.clone(), it.peer.clone(), it.client.clone()))
    };
    let before = process(&members);
    let managed = match begin {
        Begin::Voter => {
            tell!("loglog: node {node} is a voter already");
            return show(&members, how.json);
        }
        Begin::Learner => {
            tell!("loglog: node {node} is a learner already: continuing");
            members
        }
        Begin::Change => {
            let asking = timeout_at(deadline, ask(client, what, false)).await;
            let managed = asking.map_err(|_| not_there(node, until.timeout))??;
            tell(&managed, how);
            managed
        }
    };
    // If nothing has changed, this command continues one that was interrupted.
    let was_learner = was_learner && process(&managed) != before;
    if was_learner && !until.learner {
        tell!(
            "loglog: node {node} was a learner and stays one: `loglog members promote {node}` \
             makes it a voter"
        );
    }
    if until.learner || was_learner || standing(&managed, node) == Standing::Voter {
        return after_change(show(&managed, how.json));
    }
    signals::listen();
    let managed = tokio::select! {
        promoted = promote(client, node, (deadline, until.timeout)) => promoted?,
        () = signals::asked() => {
            return Err(Stop::failed(format!("interrupted: node {node} is a member without a vote \
                yet; {}", go_on(node))));
        }
    };
    tell(&managed, how);
    after_change(show(&managed, how.json))
}

/// Waits until `node` has caught up, and makes it a voter.
async fn promote(
    client: &Client,
    node: NodeId,
    (deadline, timeout): (Instant, Duration),
) -> Outcome<Managed> {
    let (mut progress, mut last) = (Progress::new(node), "it has not answered yet".to_owned());
    loop {
        let step = async {
            let members = client.members().await?;
            match standing(&members, node) {
                Standing::Voter => Ok(Step::Done(members)),
                Standing::Gone => Ok(Step::Gone),
                Standing::Behind(text) => Ok(Step::Wait(text)),
                Standing::CaughtUp => client.promote(node).await.map(Step::Done),
            }
        };
        match timeout_at(deadline, step).await {
            Ok(Ok(Step::Done(managed))) => return Ok(managed),
            Ok(Ok(Step::Gone)) => {
                return Err(Stop::failed(format!(
                    "node {node} is no longer a member: another command removed it"
                )));
            }
            Ok(Ok(Step::Wait(text))) => last = text,
            // Elections, other changes, or a learner that falls behind again: all of that passes.
            Ok(Err(error)) if error.is_retryable() => last = brief(&error),
            Ok(Err(error)) => {
                return Err(stop_change(&error).after(&format!("node {node} stays a learner: ")));
            }
            Err(_) => return Err(too_late(node, timeout, &last)),
        }
        progress.show(&last);
        if Instant::now() + EVERY > deadline {
            return Err(too_late(node, timeout, &last));
        }
        sleep(EVERY).await;
    }
}

/// The next step.
enum Step {
    Done(Managed),
    Gone,
    Wait(String),
}

/// Where to begin, according to the members.
fn begin(members: &Managed, what: &Change, new: &NewMember) -> Outcome<Begin> {
    let node = new.node;
    let known = find(members, node);
    let is_there = |member: &MemberStatus| {
        let same =
            |wanted: &Option<String>, is: &str| wanted.as_ref().is_none_or(|wanted| wanted == is);
        same(&new.peer, &member.peer) && same(&new.client, &member.client)
    };
    match (what, known) {
        (Change::Replace(_), None) => Err(Stop::failed(format!(
            "node {node} is not a member: take it in with `loglog members add {node} --peer … \
             --client …`"
        ))),
        // It was replaced before and is alive. If it is not, its disk may be lost again.
        (Change::Replace(_), Some(member)) => {
            let goes_on =
                member.role == LEARNER && member.active != Some(false) && is_there(member);
            Ok(if goes_on { Begin::Learner } else { Begin::Change })
        }
        (_, None) => Ok(Begin::Change),
        (_, Some(member)) if !is_there(member) => Err(Stop::failed(format!(
            "node {node} is already a member, with peer {} and client {}: move it with `loglog \
             members replace {node}`",
            member.peer, member.client
        ))),
        (_, Some(member)) => Ok(if member.role == LEARNER { Begin::Learner } else { Begin::Voter }),
    }
}

/// The state of `node` according to the leader.
fn standing(members: &Managed, node: NodeId) -> Standing {
    let no_leader = || Standing::Behind("no leader says how far it is".to_owned());
    let Some(member) = find(members, node) else {
        // Only the leader's list is surely the newest.
        let is_leaders = members.members.iter().any(|it| it.active.is_some());
        return if is_leaders { Standing::Gone } else { no_leader() };
    };
    if member.role != LEARNER {
        return Standing::Voter;
    }
    match (member.active, member.lag) {
        (Some(false), _) => Standing::Behind(format!(
            "not heard from: is it running, with a living member in its cluster.nodes? If it lost \
             its directory, use `loglog members replace {node}`"
        )),
        (Some(true), Some(lag)) if lag <= LAG_MAX && member.is_copying != Some(true) => {
            Standing::CaughtUp
        }
        (_, None) => no_leader(),
        _ if member.is_copying == Some(true) => Standing::Behind("copying the log".to_owned()),
        _ => Standing::Behind(format!("{} behind", lag(member))),
    }
}

const LEARNER: &str = "learner";

fn find(members: &Managed, node: NodeId) -> Option<&MemberStatus> {
    members.members.iter().find(|member| member.node == node.get())
}

fn go_on(node: NodeId) -> String {
    format!("to continue, run the same command again, or `loglog members promote {node}`")
}

fn not_there(node: NodeId, timeout: Duration) -> Stop {
    let timeout = loglog::units::format_duration(timeout);
    let message = format!(
        "node {node} was not taken in within {timeout}: is it running where the leader reaches \
         it, with cluster.join and the members in cluster.nodes? (`loglog members list` \
         tells whether it was after all)"
    );
    Stop::new(Exit::Unavailable, message)
}

fn too_late(node: NodeId, timeout: Duration, last: &str) -> Stop {
    let timeout = loglog::units::format_duration(timeout);
    let message =
        format!("node {node} is still a learner after {timeout} ({last}); {}", go_on(node));
    Stop::new(Exit::Unavailable, message)
}

/// A short form of the error.
fn brief(error: &Error) -> String {
    match error {
        Error::Refused(refusal) => refusal.message.clone(),
        error => error.to_string(),
    }
}

/// Shows the progress on standard error: one line that changes, or a line now and then if there is
/// no terminal.
struct Progress {
    node: NodeId,
    bar: Option<ProgressBar>,
    /// When the last line was printed, or this began: a node that is taken in at once prints none.
    told: Instant,
}

impl Progress {
    fn new(node: NodeId) -> Self {
        let bar = io::stderr().is_terminal().then(|| {
            let bar = ProgressBar::new_spinner();
            bar.enable_steady_tick(Duration::from_millis(200));
            // A wrong template would be our mistake, and no reason to stop.
            match ProgressStyle::with_template("{spinner} {msg}, {elapsed}") {
                Ok(style) => bar.with_style(style),
                Err(_) => bar,
            }
        });
        Self { node, bar, told: Instant::now() }
    }

    fn show(&mut self, how_far: &str) {
        let text = format!("waiting for node {}: {how_far}", self.node);
        match &self.bar {
            Some(bar) => bar.set_message(text),
            None if self.told.elapsed() >= LINE_EVERY => {
                tell!("loglog: {text}");
                self.told = Instant::now();
            }
            None => {}
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(node: u32) -> NodeId {
        NodeId::new(node).unwrap()
    }

    fn member(node: u32, role: &str) -> MemberStatus {
        MemberStatus {
            node,
            role: role.into(),
            peer: format!("h{node}:2"),
            client: format!("h{node}:1"),
            active: Some(true),
            lag: Some(0),
            is_copying: Some(false),
            ..MemberStatus::default()
        }
    }

    fn members(fourth: Option<MemberStatus>) -> Managed {
        let three = (1..=3).map(|node| member(node, "voter"));
        Managed { members: three.chain(fourth).collect(), ..Managed::default() }
    }

    fn new(peer: Option<&str>) -> NewMember {
        NewMember { node: id(4), peer: peer.map(str::to_owned), client: None }
    }

    fn failure<T: std::fmt::Debug>(outcome: Outcome<T>) -> String {
        match outcome.unwrap_err() {
            Stop::Failure(Exit::Failed, message) => message,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn adding_goes_on_where_it_stands() {
        let add = |fourth, peer| begin(&members(fourth), &Change::Add(new(peer)), &new(peer));
        assert_eq!(add(None, Some("h4:2")).unwrap(), Begin::Change);
        assert_eq!(add(Some(member(4, "learner")), Some("h4:2")).unwrap(), Begin::Learner);
        assert_eq!(add(Some(member(4, "voter")), Some("h4:2")).unwrap(), Begin::Voter);
        let said = failure(add(Some(member(4, "voter")), Some("elsewhere:2")));
        assert!(said.contains("with peer h4:2") && said.contains("members replace 4"), "{said}");
    }

    #[test]
    fn replacing_goes_on_with_a_successor_that_lives_and_replaces_one_that_does_not() {
        let replace =
            |fourth, peer| begin(&members(fourth), &Change::Replace(new(peer)), &new(peer));
        assert!(failure(replace(None, None)).contains("members add 4"));
        assert_eq!(replace(Some(member(4, "voter")), None).unwrap(), Begin::Change);
        assert_eq!(replace(Some(member(4, "learner")), None).unwrap(), Begin::Learner);
        assert_eq!(replace(Some(member(4, "learner")), Some("h4:2")).unwrap(), Begin::Learner);
        assert_eq!(
            replace(Some(member(4, "learner")), Some("elsewhere:2")).unwrap(),
            Begin::Change
        );
        let dead = MemberStatus { active: Some(false), ..member(4, "learner") };
        assert_eq!(replace(Some(dead), None).unwrap(), Begin::Change);
    }

    #[test]
    fn a_vote_is_asked_for_once_the_learner_has_caught_up() {
        let learner = member(4, "learner");
        let of = |fourth: MemberStatus| standing(&members(Some(fourth)), id(4));
        assert_eq!(standing(&members(None), id(4)), Standing::Gone);
        let mut followers_list = members(None);
        followers_list.members.iter_mut().for_each(|it| it.active = None);
        assert!(matches!(standing(&followers_list, id(4)), Standing::Behind(_)));
        assert_eq!(of(member(4, "voter")), Standing::Voter);
        assert_eq!(of(learner.clone()), Standing::CaughtUp);
        assert_eq!(of(MemberStatus { lag: Some(LAG_MAX), ..learner.clone() }), Standing::CaughtUp);
        for (behind, text) in [
            (
                MemberStatus { lag: Some(300), lag_bytes: Some(2 << 20), ..learner.clone() },
                "2.00 MiB behind",
            ),
            (MemberStatus { is_copying: Some(true), ..learner.clone() }, "copying"),
            (MemberStatus { active: Some(false), ..learner.clone() }, "is it running"),
            (MemberStatus { active: None, lag: None, ..learner.clone() }, "no leader"),
        ] {
            let Standing::Behind(said) = of(behind) else { panic!("{text}") };
            assert!(said.contains(text), "{said}");
        }
    }

    #[test]
    fn who_gives_up_says_how_to_go_on() {
        let Stop::Failure(Exit::Unavailable, said) =
            too_late(id(4), Duration::from_secs(1800), "copying")
        else {
            panic!()
        };
        assert!(
            said.contains("after 30 min (copying)") && said.contains("members promote 4"),
            "{said}"
        );
    }
}
