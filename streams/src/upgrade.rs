//! The switch: from this entry on, the streams' data lies in the log, and no longer in each store.
//!
//! Released gateways skip it, and go on with their stores for as long as they keep up.

use std::sync::Arc;
use std::time::Duration;

use loglog_client::Entry;
use loglog_client::checkpoint::Named;
use loglog_gateway::cleaner::{STREAMS, Setback};
use loglog_proto::versions::GATEWAYS_2;
use tokio::time::sleep;

use crate::gateway::Gateway;
use crate::{checkpoint, subjects};

/// Its body is one byte: whether commands without the mark still count.
const KIND: u8 = 2;
/// How often a gateway asks whether the cluster has reached the level.
const LEVEL_POLL: Duration = Duration::from_secs(1);
/// Nodes log each hold that they refuse.
const REFUSAL_WAIT: Duration = Duration::from_secs(5);

/// Whether unmarked commands count after this entry, if it is a switch.
pub(crate) fn switch_of(entry: &Entry) -> Option<bool> {
    let named = Named::of(entry).filter(|it| it.service == STREAMS && it.kind == KIND)?;
    named.body.first().map(|byte| *byte != 0)
}

/// Returns once the log has switched. Until then health says what stands in the way.
pub(crate) async fn run(gateway: &Arc<Gateway>) {
    loop {
        let (trouble, wait) = match switch_if_due(gateway).await {
            Err(trouble) if trouble.is_passing() && !gateway.store.is_switched() => {
                sleep(LEVEL_POLL / 10).await;
                continue;
            }
            Err(trouble) if !gateway.store.is_switched() => {
                let why = format!("only the gateways' folders keep trimmed streams: {trouble}");
                (Some(why), REFUSAL_WAIT)
            }
            _ => (None, LEVEL_POLL),
        };
        let before = std::mem::replace(&mut *gateway.switch_trouble.lock(), trouble.clone());
        trouble.iter().filter(|_| trouble != before).for_each(|why| gateway.tell(why));
        if gateway.store.is_switched() && !gateway.store.has_subjects() {
            // So the first write to a new log has version 4. If this fails, it is tried again.
            let _ = Box::pin(subjects::switch_if_due(gateway)).await;
        }
        gateway.is_settled.send_replace(true);
        if gateway.store.is_switched() {
            return;
        }
        sleep(wait).await;
    }
}

async fn switch_if_due(gateway: &Arc<Gateway>) -> Result<(), Setback> {
    if gateway.store.is_switched() {
        return Ok(());
    }
    let holds = gateway.log.holds().await?;
    if holds.level < GATEWAYS_2 {
        return Ok(());
    }
    gateway.progress.reach(holds.end).await?;
    if gateway.store.is_switched() {
        return Ok(());
    }
    // All data of the store goes into the log, which cannot be trimmed meanwhile.
    let needed = 2 * gateway.store.state().map_err(Setback::lasting)?.bytes;
    if holds.free_bytes < needed {
        let (needed, free) = (needed.div_ceil(1 << 20), holds.free_bytes >> 20);
        let why = format!("their copy needs {needed} MiB on the nodes, which have {free} free");
        return Err(Setback::lasting(why));
    }
    gateway.cleaner.hold_all().await?;
    let mut switch = Named::header(STREAMS, KIND);
    switch.push(gateway.may_have_older_peers().into());
    gateway.progress.reach(gateway.log.append(switch).await?.end).await?;
    // In a trimmed log, no other gateway can start before that.
    if holds.start.get() > 0 && !gateway.store.has_inherited() {
        checkpoint::write(gateway).await?;
    }
    Ok(())
}
