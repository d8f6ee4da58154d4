//! The last step of `clean`: has all gateways erase their files, and finds who keeps deleted data.
//!
//! The order travels in the log and the answers in the gateways' reports, so the command need not
//! reach every gateway.

use std::time::Duration;

use loglog_cli_common::connect::{stop, stop_append};
use loglog_cli_common::exit::Outcome;
use loglog_client::checkpoint::{ERASURE, Named};
use loglog_client::{Client, Managed, Offset, PartKind, PartStatus};
use loglog_proto::parts::REPORT_INTERVAL;
use loglog_proto::versions::GATEWAYS_4;
use tokio::time::{Instant, sleep};

/// How long gateways get to copy their stores. A store of a few GiB takes less.
const ERASE_WAIT: Duration = Duration::from_secs(120);
const POLL: Duration = Duration::from_millis(200);

pub(super) struct Erasure<'a> {
    log: &'a Client,
    /// The leader, and since when it is known to lead. A new one has not heard of all gateways yet.
    leader: (Option<u32>, Instant),
}

pub(super) struct Left {
    /// Who still has the data, each with the reason.
    pub(super) kept_by: Vec<String>,
    pub(super) has_running_gateway: bool,
}

fn leader_of(members: &Managed) -> Option<u32> {
    members.members.iter().find(|it| it.leads).map(|it| it.node)
}

/// Whether this part is a gateway that has not carried out the order which ends at `order_end`.
fn is_due(part: &PartStatus, order_end: Offset) -> bool {
    matches!(PartKind::of(&part.report.cursor), Some(PartKind::Kafka | PartKind::Streams))
        && part.report.space.is_none_or(|it| it.erased_before < Some(order_end))
}

/// Why it is of no use to wait for this gateway.
fn obstacle(part: &PartStatus) -> Option<&'static str> {
    if part.is_silent {
        Some("does not report: start it, or delete its folder")
    } else if part.report.level_newest < GATEWAYS_4 {
        Some("is older than 0.4.0: update it, and run this again")
    } else {
        None
    }
}

impl<'a> Erasure<'a> {
    pub(super) async fn prepare(log: &'a Client) -> Outcome<Self> {
        let members = log.members().await.map_err(|it| stop(&it))?;
        Ok(Self { log, leader: (leader_of(&members), Instant::now()) })
    }

    /// The log must be trimmed by now, so that no gateway can apply deleted records again.
    pub(super) async fn finish(mut self) -> Outcome<Left> {
        let order = self.log.append(Named::header(ERASURE, 1)).await;
        let order_end = order.map_err(|it| stop_append(&it))?.end;
        let until = Instant::now() + ERASE_WAIT;
        let (members, due) = loop {
            let mut due = self.log.parts().await.map_err(|it| stop(&it))?;
            due.retain(|it| is_due(it, order_end));
            let members = self.log.members().await.map_err(|it| stop(&it))?;
            if leader_of(&members) != self.leader.0 {
                self.leader = (leader_of(&members), Instant::now());
            }
            let knows_all = self.leader.1.elapsed() >= 2 * REPORT_INTERVAL;
            let waits = due.iter().any(|it| obstacle(it).is_none()) && Instant::now() < until;
            if knows_all && !waits {
                break (members, due);
            }
            sleep(POLL).await;
        };

        let mut kept_by = Vec::new();
        for member in members.members.iter().filter(|it| it.active == Some(false)) {
            let node = member.node;
            kept_by.push(format!("node {node} with its gateways, until it answers again"));
        }
        for part in &due {
            let why = obstacle(part).unwrap_or(if members.level < GATEWAYS_4 {
                "has not finished, or reports to a leader that is older than 0.4.0: update all nodes"
            } else {
                "has not finished: see `loglog status`"
            });
            kept_by.push(format!("the {part}, which {why}"));
        }
        for name in self.log.names().await.map_err(|it| stop(&it))? {
            if PartKind::of(&name.name) == Some(PartKind::Archive) {
                kept_by.push(format!("the archive {:?}, until it expires there", name.name));
            }
        }
        Ok(Left { kept_by, has_running_gateway: due.iter().any(|it| !it.is_silent) })
    }
}
