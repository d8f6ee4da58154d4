//! Ends the connections that wait for a consensus which is stuck, so that their clients look for
//! another leader.
//!
//! Their requests cannot be answered instead: the tickets lie with the stuck actor.

use std::sync::Arc;
use std::time::Duration;

use actix::{ActorContext, Handler, Message};
use loglog_runtime::context::Ctx;
use slog::debug;
use tokio::time::sleep;

use super::Connection;
use crate::view::LogView;

/// Between two looks at consensus. A node at rest wakes as often for its ticks.
const INTERVAL: Duration = Duration::from_secs(1);

/// Consensus makes no progress.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct ConsensusStuck;

/// Calls `tell` again and again while consensus is stuck. It must run on another thread than
/// consensus.
pub(super) async fn watch(view: Arc<LogView>, tell: impl Fn()) {
    let mut was_stuck = false;
    loop {
        sleep(INTERVAL).await;
        // One look is not enough: after a pause of the process, this thread may wake first.
        let is_stuck = view.is_stuck();
        if is_stuck && was_stuck {
            tell();
        }
        was_stuck = is_stuck;
    }
}

impl Handler<ConsensusStuck> for Connection {
    type Result = ();

    fn handle(&mut self, _stuck: ConsensusStuck, ctx: &mut Ctx<Self>) {
        if self.in_flight + self.lane.as_ref().map_or(0, |lane| lane.in_flight()) > 0 {
            debug!(ctx.log(), "closing a connection that waits for consensus, which is stuck");
            ctx.stop();
        }
    }
}
