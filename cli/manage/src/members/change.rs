//! Asks for a change of the members, and prints the outcome.

use std::time::Duration;

use loglog::units::about_bytes;
use loglog_cli_common::connect::stop_change;
use loglog_cli_common::exit::Outcome;
use loglog_cli_common::output::{Output, after_change};
use loglog_cli_common::table::table;
use loglog_cli_common::tell;
use loglog_client::{Change, Client, Code, Error, Managed, MemberStatus};

#[derive(clap::Args)]
pub(crate) struct How {
    /// Only check, and say what would happen
    #[arg(long)]
    pub(crate) dry_run: bool,

    /// Print the result as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(clap::Args)]
pub(crate) struct Until {
    /// Leave it a learner; `loglog members promote` makes it a voter later
    #[arg(long)]
    pub(super) learner: bool,

    /// How long to wait until the node has caught up. If the time runs out, run the same command
    /// again
    #[arg(long, value_name = "TIME", default_value = "30 \
        min", value_parser = loglog::units::parse_duration)]
    pub(super) timeout: Duration,
}

/// Makes one change and prints the result.
pub(super) async fn change(client: &Client, what: Change, how: &How) -> Outcome {
    let managed = ask(client, what, how.dry_run).await?;
    tell(&managed, how);
    after_change(show(&managed, how.json))
}

/// Asks the leader, again and again while it is busy. On a thin line a change takes as long as the
/// entries before it, and the one that is under way may be this command's own.
pub(crate) async fn ask(client: &Client, what: Change, dry_run: bool) -> Outcome<Managed> {
    loop {
        let what = what.clone();
        let answer = if dry_run { client.dry_run(what).await } else { client.manage(what).await };
        match answer {
            Err(Error::Refused(refusal)) if refusal.code == Code::Busy => {
                tell!("loglog: waiting: {}", refusal.message);
            }
            answer => return answer.map_err(|error| stop_change(&error)),
        }
    }
}

/// Prints the leader's message.
pub(crate) fn tell(managed: &Managed, how: &How) {
    let would = if how.dry_run { "dry run: " } else { "" };
    if !managed.message.is_empty() {
        tell!("loglog: {would}{}", managed.message);
    }
}

/// Prints the members.
pub(crate) fn show(managed: &Managed, json: bool) -> Outcome {
    let mut output = Output::new();
    if json {
        output.json(managed)?;
    } else {
        output.bytes(for_people(&managed.members).as_bytes())?;
    }
    output.flush()
}

fn for_people(members: &[MemberStatus]) -> String {
    let heading = ["node", "role", "leads", "incarnation", "peer", "client", "lag", "active"];
    let mut rows = vec![heading.map(str::to_owned).to_vec()];
    for member in members {
        rows.push(vec![
            member.node.to_string(),
            member.role.clone(),
            if member.leads { "leads" } else { "-" }.to_owned(),
            member.incarnation.clone(),
            member.peer.clone(),
            member.client.clone(),
            lag(member),
            match member.active {
                Some(true) => "yes",
                Some(false) => "no",
                None => "?",
            }
            .to_owned(),
        ]);
    }
    table(&rows)
}

/// How much of the log a member lacks.
pub(super) fn lag(member: &MemberStatus) -> String {
    match (member.is_copying, member.lag_bytes) {
        (Some(true), _) => "copying".to_owned(),
        (_, Some(bytes)) => about_bytes(bytes),
        // Only the leader knows.
        (_, None) => "?".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_a_table() {
        let leader = MemberStatus {
            node: 1,
            incarnation: "0000000b".into(),
            role: "voter".into(),
            leads: true,
            peer: "h:2".into(),
            client: "h:1".into(),
            active: Some(true),
            lag_bytes: Some(0),
            ..MemberStatus::default()
        };
        let learner =
            MemberStatus { node: 4, role: "learner".into(), leads: false, ..leader.clone() };
        let behind =
            MemberStatus { active: Some(false), lag_bytes: Some(12_345), ..learner.clone() };
        let copying = MemberStatus { is_copying: Some(true), ..behind.clone() };
        let unknown = MemberStatus { active: None, lag_bytes: None, ..learner };
        let text = for_people(&[leader, behind, copying, unknown]);
        assert_eq!(
            text,
            "node  role     leads  incarnation  peer  client       lag  active\n\
             \x20  1  voter    leads  0000000b     h:2   h:1          0 B  yes\n\
             \x20  4  learner  -      0000000b     h:2   h:1     12.1 KiB  no\n\
             \x20  4  learner  -      0000000b     h:2   h:1      copying  no\n\
             \x20  4  learner  -      0000000b     h:2   h:1            ?  ?\n"
        );
    }
}
