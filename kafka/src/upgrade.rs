//! Switches the log to the newest version of the commands, once nothing needs the old one.

use std::sync::Arc;
use std::time::Duration;

use loglog_gateway::cleaner::Setback;
use loglog_proto::versions::{GATEWAYS_2, GATEWAYS_3};
use slog::info;
use tokio::time::sleep;

use crate::command::Command;
use crate::error::{Verdict, require};
use crate::gateway::Gateway;
use crate::legacy;

/// Between two looks at the cluster's level, while the commands have version 2.
const LEVEL_POLL: Duration = Duration::from_secs(1);

/// A switch stops older gateways for good. So it waits until the operator has given up the way
/// back by `loglog upgrade`, and until no such gateway lives.
pub(crate) async fn switch_if_due(gateway: &Arc<Gateway>) -> Result<(), Setback> {
    switch_to_2_if_due(gateway).await?;
    switch_to_3_if_due(gateway).await
}

async fn switch_to_2_if_due(gateway: &Arc<Gateway>) -> Result<(), Setback> {
    let is_due = || {
        let state = &gateway.replica().state;
        state.version() == 1 && state.brokers.all_know(2)
    };
    if !is_due() || gateway.log.status().await?.level < GATEWAYS_2 {
        return Ok(());
    }
    gateway.catch_up().await?;
    check_room(gateway).await?;
    // Until the first checkpoint of version 2, a new gateway needs one of version 1. It takes a
    // hold without any for the sign of a loss, so the checkpoint comes first.
    keep_checkpoint(gateway).await?;
    if is_due() {
        gateway.cleaner.hold_all().await?;
        keep_checkpoint(gateway).await?;
        let at = gateway.submit(Command::Switch).await?.at;
        info!(gateway.logger, "commands have version 2 from now on"; "offset" => at);
    }
    Ok(())
}

async fn switch_to_3_if_due(gateway: &Gateway) -> Result<(), Setback> {
    let is_due = || {
        let state = &gateway.replica().state;
        state.version() == 2 && state.brokers.all_know(3)
    };
    if !is_due() || gateway.log.status().await?.level < GATEWAYS_3 {
        return Ok(());
    }
    gateway.catch_up().await?;
    if is_due() {
        let at = gateway.submit(Command::SwitchTo3).await?.at;
        info!(gateway.logger, "commands have version 3 from now on"; "offset" => at);
    }
    Ok(())
}

/// Ends once the log has version 3. Only an outage of the log makes an attempt fail.
pub(crate) async fn wait_for_version_3(gateway: &Gateway) {
    while gateway.replica().state.version() < 3 {
        let _ = switch_to_3_if_due(gateway).await;
        sleep(LEVEL_POLL).await;
    }
}

/// Refuses what older gateways would ignore or stop at, as long as these may still run.
pub(crate) fn check_understood(command: &Command, version: u8) -> Verdict {
    // Consumers try again after this code. A new log switches within seconds.
    require!(
        version > 1 || !matches!(command, Command::Beat { .. }),
        CoordinatorLoadInProgress,
        "for group.protocol=consumer first update all gateways, and run `loglog upgrade`"
    );
    require!(
        version > 1 || !matches!(command, Command::SetTiming { .. }),
        InvalidConfig,
        "for the settings of groups first update all gateways, and run `loglog upgrade`"
    );
    if let Command::CreateTopic { settings, .. } | Command::SetConfig { settings, .. } = command {
        require!(
            version > 1 || !settings.rules_times(),
            InvalidConfig,
            "for message.timestamp.* first update all gateways, and run `loglog upgrade`"
        );
    }
    Ok(())
}

async fn keep_checkpoint(gateway: &Arc<Gateway>) -> Result<(), Setback> {
    let start = gateway.log.holds().await?.start.get();
    if start > 0 && gateway.replica().checkpoints().range(start..).next().is_none() {
        legacy::checkpoint::write(gateway).await?;
    }
    Ok(())
}

/// All rows of the store go into the log, which cannot be trimmed meanwhile.
async fn check_room(gateway: &Arc<Gateway>) -> Result<(), Setback> {
    gateway.save(redb::Durability::None).await?;
    let extents = gateway.with_store(|it| it.store.view()?.extents()).await?;
    let needed = 2 * extents.iter().map(|(_, it)| it.bytes).sum::<u64>();
    let free = gateway.log.holds().await?.free_bytes;
    if free < needed {
        return Err(Setback::lasting(format!(
            "it needs {} MiB of free space on the nodes, which have {}",
            needed.div_ceil(1 << 20),
            free >> 20
        )));
    }
    Ok(())
}
