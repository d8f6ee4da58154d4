//! `loglog upgrade`: shows the version that each node runs, and raises the cluster's level.

use loglog_cli_common::connect::{Endpoints, stop};
use loglog_cli_common::exit::Outcome;
use loglog_cli_common::output::{Output, after_change};
use loglog_cli_common::statuses;
use loglog_cli_common::table::table;
use loglog_client::Change;
use loglog_proto::response::{MemberAddress, Status};

use crate::data::topics;
use crate::members::{How, ask, show, tell};

#[derive(clap::Args)]
pub struct Args {
    #[command(flatten)]
    how: How,
}

pub async fn run(args: Args, at: &Endpoints) -> Outcome {
    let client = at.connect().await?;
    let members = client.welcome().await.map_err(|error| stop(&error))?.members;
    let addresses: Vec<_> = members.iter().map(|it| it.address.clone()).collect();
    let answers = statuses::ask(&addresses).await;
    if !args.how.json {
        let statuses = answers.iter().map(|it| Some(it.as_ref().ok()?.status.clone()));
        let mut output = Output::new();
        output.bytes(nodes(&members, &Vec::from_iter(statuses)).as_bytes())?;
        output.flush()?;
    }
    if let Some(warning) = topics::unlimited_warning(answers.iter().flatten()) {
        loglog_cli_common::tell!("loglog: {warning}");
        if let Some(names) = topics::unlimited_names(at).await {
            loglog_cli_common::tell!("loglog: {names}");
        }
    }
    let managed = ask(&client, Change::Upgrade, args.how.dry_run).await?;
    tell(&managed, &args.how);
    if args.how.json { after_change(show(&managed, true)) } else { Ok(()) }
}

fn nodes(members: &[MemberAddress], statuses: &[Option<Status>]) -> String {
    let heading = ["node", "address", "version", "knows level", "is at level"];
    let mut rows = vec![heading.map(str::to_owned).to_vec()];
    for (member, status) in members.iter().zip(statuses) {
        let mut row = vec![member.node.to_string(), member.address.clone()];
        row.extend(match status {
            Some(status) => vec![
                status.version.clone(),
                format!("up to {}", status.level_newest),
                status.level.to_string(),
            ],
            None => vec!["no answer".to_owned()],
        });
        rows.push(row);
    }
    table(&rows)
}

#[cfg(test)]
mod tests {
    use loglog_client::NodeId;

    use super::*;

    #[test]
    fn each_node_says_what_it_knows() {
        let member = |node| MemberAddress {
            node: NodeId::new(node).unwrap(),
            address: format!("h{node}:1"),
        };
        let status =
            Status { version: "0.2.0".into(), level: 1, level_newest: 2, ..Status::default() };
        assert_eq!(
            nodes(&[member(1), member(2)], &[Some(status), None]),
            "node  address    version  knows level  is at level\n\
             \x20  1  h1:1         0.2.0  up to 2                1\n\
             \x20  2  h2:1     no answer\n"
        );
    }
}
