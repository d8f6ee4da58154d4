//! Keeps a restored cluster from sending its clients to the gateways of the original one.
//!
//! A restored log says that those gateways live, and they may still run at their addresses. A
//! client that is told of one writes into the original cluster. Every restore begins a new term and
//! new stores, so only a new store doubts a gateway, and only for an `Alive` of an earlier term.

use std::time::Duration;

use loglog_client::{Offset, TermTag};
use slog::info;
use tokio::time::{Instant, sleep, timeout};

use crate::gateway::Gateway;
use crate::gateway::presence::{ALIVE_INTERVAL, GONE_AFTER};
use crate::gateway::timers::LOOK_INTERVAL;
use crate::state::command::Command;

/// Full disks may refuse a `Gone`. The gateway must serve anyway, or nobody could delete anything.
const WAIT_MAX: Duration = Duration::from_secs(30);

/// The other gateways that the log named before this one announced itself.
pub(crate) struct Unproven {
    /// Each id, with the offset of its last `Alive`.
    alive_at: Vec<(i32, u64)>,
    since: Instant,
}

impl Unproven {
    pub(crate) fn of(gateway: &Gateway) -> Self {
        let replica = gateway.replica();
        let others = replica.state.brokers.all().iter().filter(|it| *it.0 != gateway.presence.id);
        Self {
            alive_at: others.map(|(id, it)| (*id, it.alive_at)).collect(),
            since: Instant::now(),
        }
    }

    /// Ends once each has announced itself to this cluster, or is gone.
    pub(crate) async fn settle(self, gateway: &Gateway) {
        let _ = timeout(WAIT_MAX, self.hear_or_remove(gateway)).await;
    }

    async fn hear_or_remove(self, gateway: &Gateway) {
        let last_alive =
            |id: i32| gateway.replica().state.brokers.all().get(&id).map(|it| it.alive_at);
        for (id, at) in self.alive_at {
            if last_alive(id) != Some(at) {
                continue;
            }
            let present = term_at(gateway, last_alive(gateway.presence.id)).await;
            if present.is_some() && term_at(gateway, Some(at)).await == present {
                continue;
            }
            while last_alive(id) == Some(at) {
                if self.since.elapsed() > GONE_AFTER {
                    info!(gateway.logger, "a gateway of an earlier term is silent"; "id" => id);
                    let gone = Command::Gone { id, alive_at: Some(at) };
                    if gateway.submit_apart(gone, &[]).await.is_ok() {
                        break;
                    }
                    sleep(ALIVE_INTERVAL).await;
                }
                sleep(LOOK_INTERVAL).await;
            }
        }
    }
}

/// The term of the entry at this offset, if that can be read.
async fn term_at(gateway: &Gateway, offset: Option<u64>) -> Option<TermTag> {
    let mut entries = gateway.log.entries(Offset::new(offset?)..);
    Some(entries.next().await?.ok()?.term)
}
