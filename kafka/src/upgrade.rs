//! Switches the log to the newest version of the commands, once nothing needs the old one.

use loglog_proto::versions::GATEWAYS_2;
use slog::info;

use crate::command::{Command, VERSION_NEWEST};
use crate::error::Verdict;
use crate::gateway::{Gateway, timed_out};

/// The switch stops older gateways for good. So it waits until the operator has given up the way
/// back by `loglog upgrade`, and until no such gateway lives.
pub(crate) async fn switch_if_due(gateway: &Gateway) -> Verdict {
    let is_due = || {
        let state = &gateway.replica().state;
        state.version() < VERSION_NEWEST && state.brokers.all_know(VERSION_NEWEST)
    };
    if !is_due() || gateway.log.status().await.map_err(|_| timed_out())?.level < GATEWAYS_2 {
        return Ok(());
    }
    gateway.catch_up().await?;
    if is_due() {
        let at = gateway.submit(Command::Switch).await?.at;
        info!(gateway.logger, "commands have version {} from now on", VERSION_NEWEST; "offset" => at);
    }
    Ok(())
}
