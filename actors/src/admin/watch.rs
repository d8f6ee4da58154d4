//! Watch: looks at the node once a second, from outside: an actor that is stuck cannot tell. Tells
//! the program around the node how it is.
//!
//! Owns:   a task in the node's own thread, which runs no actor. It ends with this value.
//! Keeps:  a stall is counted and logged once, when it is noticed; so is the node's health when it
//!         changes for longer than a second. The history has a sample a second.
//! Never:  does anything about a stall: a handler that blocks cannot be broken off.

use std::sync::Arc;
use std::time::Duration;

use loglog_proto::response::Severity;
use loglog_runtime::thread::spawn_here;
use slog::{Logger, error, info, warn};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, MissedTickBehavior, interval_at};

use super::health::{self, Health};
use crate::state::NodeState;

/// Time between two looks.
pub(crate) const INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Watch(JoinHandle<()>);

impl Watch {
    /// Begins to watch, from this thread.
    pub(crate) fn begin(
        state: Arc<NodeState>,
        health: Option<watch::Sender<Health>>,
        log: Logger,
    ) -> Self {
        Self(spawn_here(async move {
            let mut looks = interval_at(Instant::now() + INTERVAL, INTERVAL);
            looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            let (mut seen, mut told) = (Health::default(), Health::default());
            loop {
                looks.tick().await;
                state.measures.sample();
                for stall in state.registry.look() {
                    warn!(log, "an actor is stuck"; "actor" => &*stall.actor, "in" => stall.inside,
                        "for" => ?stall.lasted, "queued" => stall.queued);
                }
                let now = health::ready(&state);
                if now == seen && (&now.why, now.severity) != (&told.why, told.severity) {
                    tell(&now, &log);
                    told.clone_from(&now);
                }
                if let Some(health) = health.as_ref().filter(|_| now != seen) {
                    health.send_replace(now.clone());
                }
                seen = now;
            }
        }))
    }
}

fn tell(health: &Health, log: &Logger) {
    match (health.severity, &health.why) {
        (Some(Severity::Error), Some(why)) => error!(log, "{}", why),
        (_, Some(why)) => warn!(log, "{}", why),
        (_, None) => info!(log, "all is well again"),
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.0.abort();
    }
}
