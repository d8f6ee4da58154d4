//! `loglog status`: the state of a node or of all members of a cluster.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use loglog::units::about_bytes;

use loglog_cli_common::connect::{Endpoints, stop};
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::output::Output;
use loglog_cli_common::statuses::ask;
use loglog_cli_common::table::{counted, facts, grouped, table};
use loglog_cli_common::tell;
use loglog_client::{Client, PartStatus};
use loglog_proto::response::{ActorStatus, MemberAddress, Severity, Status};
use tokio::time::timeout;

/// Without a leader, the status of the nodes matters more, and must not wait.
const PARTS_WAIT: Duration = Duration::from_secs(1);

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Print as JSON
    #[arg(long)]
    json: bool,

    /// Show only the node that answers, with its actors
    #[arg(long)]
    node: bool,

    /// Print only what needs attention. The exit code is 1 if anything does, and 5 if no node leads
    #[arg(long, conflicts_with_all = ["json", "node"])]
    check: bool,
}

pub(crate) async fn run(args: Args, at: &Endpoints) -> Outcome {
    let client = at.connect().await?;
    let members = client.welcome().await.map_err(|error| stop(&error))?.members;
    let mut output = Output::new();
    let is_cluster = members.len() > 1 && !args.node;
    let asked: Vec<String> = if is_cluster {
        members.iter().map(|member| member.address.clone()).collect()
    } else {
        at.list().map(str::to_owned).collect()
    };
    let statuses = if asked.len() > 1 { ask(&asked).await } else { Vec::new() };
    if let Some(mixed) = several_clusters(&asked, &statuses) {
        if args.check {
            return Err(Stop::new(Exit::Failed, mixed));
        }
        tell!("loglog: {mixed}");
    }
    if is_cluster {
        if args.check {
            return check(troubles(&members, &statuses), statuses.iter().flatten());
        }
        if args.json {
            let parts = parts(&client).await;
            let each = statuses.iter().map(|it| it.as_ref().map(|it| WithParts::of(it, &parts)));
            output.json(&each.collect::<Vec<_>>())?;
        } else {
            output.bytes(cluster(&members, &statuses).as_bytes())?;
            output.bytes(table_of(parts(&client).await).as_bytes())?;
        }
        return output.flush();
    }
    let status = client.status().await.map_err(|error| stop(&error))?;
    if args.check {
        return check(sentences([&status].into_iter()).collect(), [&status].into_iter());
    }
    if args.json {
        output.json(&WithParts::of(&status, &parts(&client).await))?;
    } else {
        output.bytes(for_people(&status).as_bytes())?;
        output.bytes(table_of(parts(&client).await).as_bytes())?;
    }
    output.flush()
}

/// A node's status as JSON. That of the leader has the gateways and archivers, if there are any.
#[derive(serde::Serialize)]
struct WithParts<'a> {
    #[serde(flatten)]
    status: &'a Status,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    parts: &'a [PartStatus],
}

impl<'a> WithParts<'a> {
    fn of(status: &'a Status, parts: &'a [PartStatus]) -> Self {
        Self { status, parts: if status.role == "leader" { parts } else { &[] } }
    }
}

/// The gateways and archivers. None if no leader tells.
async fn parts(client: &Client) -> Vec<PartStatus> {
    timeout(PARTS_WAIT, client.parts()).await.ok().and_then(Result::ok).unwrap_or_default()
}

fn table_of(parts: Vec<PartStatus>) -> String {
    if parts.is_empty() {
        return String::new();
    }
    let mut rows = vec![["part", "address", "lag", "state"].map(str::to_owned).to_vec()];
    for part in parts {
        let (name, lag, report) = (part.to_string(), about_bytes(part.lag_bytes), part.report);
        let address =
            report.url.as_deref().and_then(|it| it.split_once("://")).map_or("-", |it| it.1);
        let state = if part.is_silent {
            "silent"
        } else {
            report.trouble.as_ref().unwrap_or(&report.summary)
        };
        rows.push(vec![name, address.to_owned(), lag, state.to_owned()]);
    }
    format!("\n{}", table(&rows))
}

/// What is wrong if the nodes at these addresses have different logs.
fn several_clusters(addresses: &[String], statuses: &[Option<Status>]) -> Option<String> {
    let mut clusters = BTreeMap::<&str, Vec<&str>>::new();
    for (address, status) in addresses.iter().zip(statuses) {
        if let Some(status) = status {
            clusters.entry(&status.cluster).or_default().push(address);
        }
    }
    let each = clusters.iter().map(|(cluster, at)| format!("{cluster} at {}", at.join(" and ")));
    let each: Vec<String> = each.collect();
    (each.len() > 1).then(|| {
        format!(
            "these addresses belong to different clusters, so clients may append to the wrong \
             one: {}",
            each.join(", ")
        )
    })
}

/// What needs attention, in sentences.
fn troubles(members: &[MemberAddress], statuses: &[Option<Status>]) -> Vec<String> {
    let (mut answers, mut silent) = (Vec::new(), Vec::new());
    for (member, status) in members.iter().zip(statuses) {
        match status {
            Some(status) if status.node == member.node.get() => answers.push(status),
            _ => silent.push(format!("node {} does not answer clients", member.node)),
        }
    }
    sentences(answers.into_iter()).chain(silent).collect()
}

fn sentences<'a>(statuses: impl Iterator<Item = &'a Status>) -> impl Iterator<Item = String> {
    let said = |status: &'a Status| {
        let severity = status.severity.unwrap_or(Severity::Error);
        Some((severity, status.trouble.as_deref()?, status.node))
    };
    attention(statuses.filter_map(said)).into_iter().map(|(_, sentence)| sentence)
}

/// What nodes say needs attention: errors first, and each sentence once.
pub(crate) fn attention<'a>(
    said: impl Iterator<Item = (Severity, &'a str, u32)>,
) -> Vec<(Severity, String)> {
    let mut troubles = BTreeMap::<_, Vec<String>>::new();
    for (severity, why, node) in said {
        troubles.entry((Reverse(severity), why)).or_default().push(node.to_string());
    }
    let line = |((Reverse(severity), why), nodes): ((Reverse<Severity>, &str), Vec<String>)| {
        let s = if nodes.len() > 1 { "s" } else { "" };
        (severity, format!("{severity} on node{s} {}: {why}", nodes.join(", ")))
    };
    troubles.into_iter().map(line).collect()
}

fn check<'a>(troubles: Vec<String>, mut statuses: impl Iterator<Item = &'a Status>) -> Outcome {
    let exit = match statuses.any(|status| status.leader.is_some()) {
        true if troubles.is_empty() => {
            let mut output = Output::new();
            output.line("all is well")?;
            return output.flush();
        }
        true => Exit::Failed,
        false => Exit::Unavailable,
    };
    Err(Stop::new(
        exit,
        if troubles.is_empty() { "no node leads".to_owned() } else { troubles.join("\n") },
    ))
}

/// What needs attention, and a table with one line for each member.
fn cluster(members: &[MemberAddress], statuses: &[Option<Status>]) -> String {
    let end = statuses.iter().flatten().map(|status| status.committed).max().unwrap_or(0);
    let heading = [
        "node",
        "address",
        "role",
        "term",
        "committed",
        "durable",
        "lag",
        "start",
        "leader",
        "restarts",
        "up",
    ];
    let mut rows = vec![heading.map(str::to_owned).to_vec()];
    for (member, status) in members.iter().zip(statuses) {
        let (node, address) = (member.node.to_string(), member.address.clone());
        rows.push(match status {
            // If addresses are mixed up, another node answers.
            Some(status) if status.node == member.node.get() => vec![
                node,
                address,
                status.role.clone(),
                status.term.to_string(),
                status.committed.to_string(),
                status.durable.to_string(),
                about_bytes(end.saturating_sub(status.committed)),
                status.start.to_string(),
                status.leader.map_or("none known".to_owned(), |leader| leader.to_string()),
                status.restarts.to_string(),
                uptime(status.uptime_s),
            ],
            _ => vec![node, address, "no answer".to_owned()],
        });
    }
    let troubles: String =
        troubles(members, statuses).iter().map(|trouble| format!("{trouble}\n")).collect();
    let troubles = troubles + &statuses.iter().flatten().filter_map(hold).collect::<String>();
    let gap = if troubles.is_empty() { "" } else { "\n" };
    format!("{troubles}{gap}{}", table(&rows))
}

/// A line about the cursor that holds retention back.
fn hold(status: &Status) -> Option<String> {
    let hold = status.hold.as_ref()?;
    Some(format!(
        "cursor '{}' holds {} for another {}: then its reader loses entries\n",
        hold.cursor.escape_debug(),
        about_bytes(hold.bytes),
        uptime(hold.left_s)
    ))
}

fn for_people(status: &Status) -> String {
    let leader = match status.leader {
        Some(leader) if leader == status.node => "this node".to_owned(),
        Some(leader) => format!("node {leader}"),
        None => "none known".to_owned(),
    };
    let disk = if status.disk_full { ": full here or on a majority" } else { "" };
    let mut rows = vec![
        ("cluster", status.cluster.clone()),
        ("node", format!("{} ({}, term {})", status.node, status.role, status.term)),
        ("leader", leader),
        (
            "log",
            format!(
                "{} to {}, {} in {}",
                status.start,
                status.committed,
                about_bytes(status.committed.saturating_sub(status.start)),
                counted(status.segments, "segment", "segments")
            ),
        ),
        ("durable here", status.durable.to_string()),
        ("disk", format!("{} free{disk}", about_bytes(status.disk_free))),
        ("data", status.data_dir.clone()),
        (
            "clients",
            format!(
                "{}, {}, {} uploaded",
                counted(status.connections, "connection", "connections"),
                counted(status.waiting_reads, "waiting read", "waiting reads"),
                about_bytes(status.upload_bytes)
            ),
        ),
        (
            "peers",
            format!(
                "{} sent, {} fetched in {} batches",
                about_bytes(status.peer_payload_bytes),
                about_bytes(status.fetched_bytes),
                grouped(status.fetches)
            ),
        ),
        ("up", format!("{}, version {}", uptime(status.uptime_s), status.version)),
        (
            "recoveries",
            format!(
                "{}, {} torn bytes cut, {} restarts",
                status.generation, status.torn_bytes, status.restarts
            ),
        ),
    ];
    // One recovery is normal. More may need attention.
    if status.generation <= 1 && status.torn_bytes == 0 && status.restarts == 0 {
        rows.pop();
    }
    // A single node has no peers to exchange bytes with.
    if !status.actors.iter().any(|actor| actor.kind == "PeerListener") {
        rows.retain(|(name, _)| *name != "peers");
    }
    let trouble: String = sentences([status].into_iter())
        .map(|it| it + "\n\n")
        .chain(hold(status).map(|it| it + "\n"))
        .collect();
    // Only a client that may manage is told of the directory and the actors.
    if status.actors.is_empty() {
        rows.retain(|(name, _)| *name != "data");
        return format!("{trouble}{}", facts(&rows));
    }
    format!("{trouble}{}\n{}", facts(&rows), actors(&status.actors))
}

fn actors(actors: &[ActorStatus]) -> String {
    let heading = ["actor", "state", "mailbox", "handled", "restarts", "last panic"];
    let mut rows = vec![heading.map(str::to_owned).to_vec()];
    for actor in actors {
        rows.push(vec![
            actor.name.clone(),
            actor.state.clone(),
            grouped(actor.mailbox),
            grouped(actor.handled),
            grouped(actor.restarts),
            // The text may have several lines.
            actor
                .last_panic
                .as_deref()
                .unwrap_or_default()
                .lines()
                .next()
                .unwrap_or_default()
                .to_owned(),
        ]);
    }
    table(&rows)
}

pub(crate) fn uptime(seconds: u64) -> String {
    let (days, hours, minutes) = (seconds / 86_400, seconds / 3600 % 24, seconds / 60 % 60);
    match seconds {
        0..60 => format!("{seconds} s"),
        60..3600 => format!("{minutes} min"),
        3600..86_400 => format!("{hours} h {minutes} min"),
        _ => format!("{days} d {hours} h"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_is_legible() {
        let actor = ActorStatus {
            name: "consensus".into(),
            state: "running".into(),
            handled: 12_345,
            restarts: 1,
            last_panic: Some("broken\npromise".into()),
            ..ActorStatus::default()
        };
        let status = Status {
            cluster: "00000000000000ab".into(),
            node: 1,
            role: "leader".into(),
            term: 3,
            leader: Some(1),
            start: 0,
            committed: 3 << 20,
            segments: 2,
            generation: 2,
            uptime_s: 3700,
            peer_payload_bytes: 5 << 20,
            fetches: 1200,
            actors: vec![
                actor,
                ActorStatus { kind: "PeerListener".into(), ..ActorStatus::default() },
            ],
            ..Status::default()
        };
        let text = for_people(&status);
        for part in [
            "node          1 (leader, term 3)\n",
            "leader        this node\n",
            "0 to 3145728, 3.00 MiB in 2 segments\n",
            "1 h 1 min",
            "peers         5.00 MiB sent, 0 B fetched in 1,200 batches\n",
            "recoveries    2, 0 torn bytes cut, 0 restarts\n",
            "actor      state    mailbox  handled  restarts  last panic\n",
            "consensus  running        0   12,345         1  broken\n",
        ] {
            assert!(text.contains(part), "{part:?} in\n{text}");
        }
        let alone = for_people(&Status::default());
        assert!(!alone.contains("recoveries") && !alone.contains("peers"), "{alone}");
    }

    #[test]
    fn times_up_are_rounded_down() {
        for (seconds, text) in
            [(59, "59 s"), (60, "1 min"), (86_399, "23 h 59 min"), (90_000, "1 d 1 h")]
        {
            assert_eq!(uptime(seconds), text);
        }
    }
}
