//! `loglog members`: shows and changes the members. The leader decides about changes, and its
//! messages are printed as they are.

mod change;
mod enrol;

use clap::Subcommand;
use loglog_client::{Change, NewMember, NodeId};

pub(crate) use change::{How, ask, show, tell};
use change::{Until, change};
use loglog_cli_common::connect::{Endpoints, stop};
use loglog_cli_common::exit::Outcome;

#[derive(Subcommand)]
pub enum Members {
    /// Show the members, and how much of the log each one has
    List(List),
    /// Add a node as a learner, and promote it to a voter once it has caught up
    ///
    /// The node must run in an empty directory, with `cluster.join = true`, the members in
    /// `cluster.nodes`, and addresses that the others reach. configs/join/4.toml is an example. If
    /// this is interrupted, run it again.
    Add(Add),
    /// Promote a learner that has caught up to a voter
    Promote(One),
    /// Remove a member. A leader first transfers its leadership; the last voter cannot be removed
    Remove(One),
    /// Replace a member whose disk is lost with an empty node of the same id
    ///
    /// The new node must run in an empty directory, with `cluster.join = true` and the members in
    /// `cluster.nodes`. Name its addresses if they differ from the old ones. If this is
    /// interrupted, run it again. A learner stays a learner.
    Replace(Replace),
}

#[derive(clap::Args)]
pub struct List {
    /// Print as JSON
    #[arg(long)]
    json: bool,
}

#[derive(clap::Args)]
pub struct One {
    /// The member's node id
    #[arg(value_name = "ID", value_parser = node_id)]
    node: NodeId,

    #[command(flatten)]
    how: How,
}

#[derive(clap::Args)]
pub struct Add {
    /// The new node's id, the same as its node.id
    #[arg(value_name = "ID", value_parser = node_id)]
    node: NodeId,

    /// The address at which other nodes reach it
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    peer: String,

    /// The address at which clients reach it
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    client: String,

    #[command(flatten)]
    until: Until,

    #[command(flatten)]
    how: How,
}

#[derive(clap::Args)]
pub struct Replace {
    /// The member's node id, which the new node must have, too
    #[arg(value_name = "ID", value_parser = node_id)]
    node: NodeId,

    /// The new node's address for other nodes, if it differs
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    peer: Option<String>,

    /// The new node's address for clients, if it differs
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    client: Option<String>,

    #[command(flatten)]
    until: Until,

    #[command(flatten)]
    how: How,
}

pub async fn run(what: Members, at: &Endpoints) -> Outcome {
    let client = at.connect().await?;
    match what {
        Members::List(args) => {
            let managed = client.members().await.map_err(|error| stop(&error))?;
            // Only the leader knows who is active.
            if managed.members.iter().all(|member| member.active.is_none()) {
                loglog_cli_common::tell!(
                    "loglog: no leader answers, so this is one node's list, which may be outdated"
                );
            }
            show(&managed, args.json)
        }
        Members::Promote(args) => change(&client, Change::Promote(args.node), &args.how).await,
        Members::Remove(args) => change(&client, Change::Remove(args.node), &args.how).await,
        Members::Add(args) => {
            let new =
                NewMember { node: args.node, peer: Some(args.peer), client: Some(args.client) };
            enrol::run(&client, Change::Add(new.clone()), &new, &args.until, &args.how).await
        }
        Members::Replace(args) => {
            let new = NewMember { node: args.node, peer: args.peer, client: args.client };
            enrol::run(&client, Change::Replace(new.clone()), &new, &args.until, &args.how).await
        }
    }
}

/// Parses a node id.
pub(crate) fn node_id(text: &str) -> Result<NodeId, String> {
    text.parse()
        .ok()
        .and_then(NodeId::new)
        .ok_or_else(|| "a node id is a whole number from 1".to_owned())
}

/// Checks an address. It is passed on as it is, since other machines must be able to use it.
fn address(text: &str) -> Result<String, String> {
    match text.rsplit_once(':').map(|(host, port)| (host, port.parse::<u16>())) {
        Some((host, Ok(port))) if !host.is_empty() && port > 0 => Ok(text.to_owned()),
        _ => Err("write host:port, such as 10.0.0.4:19195".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_and_addresses_are_checked_before_anything_is_asked() {
        assert_eq!(node_id("4"), Ok(NodeId::new(4).unwrap()));
        for bad in ["0", "-1", "x", "", "4294967296"] {
            assert!(node_id(bad).is_err(), "{bad}");
        }
        assert_eq!(address("[::1]:19195"), Ok("[::1]:19195".to_owned()));
        for bad in ["host", ":1", "host:0", "host:x", ""] {
            assert!(address(bad).is_err(), "{bad}");
        }
    }
}
