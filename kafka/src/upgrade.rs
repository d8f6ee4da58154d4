//! Switches the log to the newest version of the commands, once nothing needs the old one.

use std::sync::Arc;

use loglog_gateway::cleaner::Setback;
use loglog_proto::versions::GATEWAYS_2;
use slog::info;

use crate::command::{Command, VERSION_NEWEST};
use crate::error::{Verdict, require};
use crate::gateway::Gateway;
use crate::legacy;

/// The switch stops older gateways for good. So it waits until the operator has given up the way
/// back by `loglog upgrade`, and until no such gateway lives.
pub(crate) async fn switch_if_due(gateway: &Arc<Gateway>) -> Result<(), Setback> {
    let is_due = || {
        let state = &gateway.replica().state;
        state.version() < VERSION_NEWEST && state.brokers.all_know(VERSION_NEWEST)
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
        info!(gateway.logger, "commands have version {} from now on", VERSION_NEWEST; "offset" => at);
    }
    Ok(())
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
