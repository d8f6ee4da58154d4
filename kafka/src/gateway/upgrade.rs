//! Switches the log from version 2 of the commands to version 3, and refuses what the present
//! version lacks.

use std::time::Duration;

use loglog_gateway::cleaner::Setback;
use loglog_proto::versions::GATEWAYS_3;
use slog::info;
use tokio::time::sleep;

use crate::error::{Verdict, require};
use crate::gateway::Gateway;
use crate::state::command::Command;

/// Between two looks at the cluster's level, while the commands have version 2.
const LEVEL_POLL: Duration = Duration::from_secs(1);

pub(crate) async fn switch_to_3_if_due(gateway: &Gateway) -> Result<(), Setback> {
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
