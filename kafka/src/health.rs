//! Whether the gateway serves, and what needs attention: for `/health/ready`, and for the leader.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use loglog_client::{Client, PartReport, Trouble};
use loglog_gateway::reporting::{self, Health};
use loglog_ingress::rights::Rights;
use loglog_proto::marks::millis;
use tokio::time::timeout;

use crate::gateway::Gateway;
use crate::reports::{self, GroupReport};
use crate::service::Service;

/// How long a health check waits for the log.
const READY_WAIT: Duration = Duration::from_secs(2);

/// The gateway once it has caught up, or why it has not.
pub(crate) async fn ready(service: &Service) -> Result<Arc<Gateway>, &'static str> {
    let gateway = service.gateway.borrow().clone().filter(|it| !it.presence.is_leaving());
    let why = "the gateway waits for the log, reads it, or stops: its standard error says which";
    let gateway = gateway.ok_or(why)?;
    match timeout(READY_WAIT, gateway.catch_up()).await {
        Ok(Ok(())) => Ok(gateway),
        _ => Err("the gateway lags behind the log, or reaches no leader"),
    }
}

/// Groups are named only to a caller who `may_know` them.
pub(crate) async fn check(service: &Service, may_know: bool) -> Result<Health, String> {
    let gateway = ready(service).await?;
    let mut troubles = [gateway.troubles(), service.port.gate.troubles()].concat();
    troubles.extend(clock_ahead(&gateway).await);
    let replica = gateway.replica();
    let groups = reports::groups(&replica, &Rights::ALL.into());
    let lags = groups.iter().map(|it| it.lag.values().sum::<u64>());
    let lag = lags.max().map(|lag| format!(", largest lag {lag}")).unwrap_or_default();
    troubles.extend(loss(&groups, may_know));
    troubles.extend(service.rollouts.troubles(&replica.state.groups, may_know));
    Ok(Health {
        applied: gateway.progress.applied(),
        summary: format!(
            "topics {}, groups {}{lag}",
            replica.state.topics.all().len(),
            groups.len()
        ),
        troubles,
    })
}

pub(crate) async fn report(service: &Service, log: &Client, own: &PartReport) -> Infallible {
    let mut gateway = service.gateway.subscribe();
    let serves = async move { drop(gateway.wait_for(Option::is_some).await) };
    reporting::run(log, own, serves, || check(service, false)).await
}

/// Times in the log never fall, so after a clock that was ahead nothing gets older for a while.
async fn clock_ahead(gateway: &Gateway) -> Option<Trouble> {
    /// Clocks that NTP sets differ by far less.
    const AHEAD_MS_MAX: u64 = 3_600_000;
    let log_ms = gateway.replica().state.clock.now_ms();
    let own_ms = millis(UNIX_EPOCH.elapsed().ok()?);
    (log_ms > own_ms + AHEAD_MS_MAX).then_some(())?;
    // This machine's own clock may be the wrong one.
    timeout(READY_WAIT, gateway.log.members()).await.ok()?.ok()?.log_ahead_ms?;
    let hours = (log_ms - own_ms) / 3_600_000;
    let problem = format!("the log's time is {hours} h ahead, since a node's clock once was");
    let cure = "until then no record expires by retention.ms. Limit topics by retention.bytes \
        meanwhile";
    Some(Trouble::warning("retention_paused", "topics", problem, cure))
}

/// The first group that has lost records.
fn loss(groups: &[GroupReport], may_know: bool) -> Option<Trouble> {
    let (group, (topic, count)) =
        groups.iter().find_map(|it| Some((it, it.lost.first_key_value()?)))?;
    let what = match may_know {
        true => format!("group {:?} has lost {count} offsets of '{topic}'", group.name),
        false => "a group has lost records".to_owned(),
    };
    let problem = format!("{what}, which were deleted before it had read them");
    let cure = "see `loglog groups list`, and let the group go on, or reset or delete it";
    Some(Trouble::warning("records_lost", "groups", problem, cure))
}
