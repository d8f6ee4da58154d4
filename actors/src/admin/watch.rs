//! Watch: looks at the node once a second, from outside: an actor that is stuck cannot tell. Tells
//! the program around the node how it is.
//!
//! Owns:   a task in the node's own thread, which runs no actor. It ends with this value.
//! Keeps:  a stall is counted and logged once, when it is noticed; so is each trouble that lasts
//!         longer than a second. The history has a sample a second.
//! Never:  does anything about a stall: a handler that blocks cannot be broken off.

use std::sync::Arc;
use std::time::Duration;

use loglog_proto::health::Trouble;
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
            let (mut seen, mut told) = (Health::default(), Vec::new());
            loop {
                looks.tick().await;
                state.measures.sample();
                for stall in state.registry.look() {
                    warn!(log, "an actor is stuck"; "actor" => &*stall.actor, "in" => stall.inside,
                        "for" => ?stall.lasted, "queued" => stall.queued);
                }
                let now = health::ready(&state);
                tell(&now.troubles, &seen.troubles, &mut told, &log);
                if let Some(health) = health.as_ref().filter(|_| now != seen) {
                    health.send_replace(now.clone());
                }
                seen = now;
            }
        }))
    }
}

/// Logs what is new `now` and was there at the look `before`, too. `told` is what was logged.
fn tell(now: &[Trouble], before: &[Trouble], told: &mut Vec<Trouble>, log: &Logger) {
    if now.is_empty() && before.is_empty() && !told.is_empty() {
        info!(log, "all is well again");
        told.clear();
    }
    let lasting: Vec<Trouble> = now.iter().filter(|it| before.contains(it)).cloned().collect();
    for trouble in lasting.iter().filter(|it| !told.contains(it)) {
        match trouble.severity {
            Severity::Error => error!(log, "{}", trouble; "code" => &trouble.code),
            Severity::Warning => warn!(log, "{}", trouble; "code" => &trouble.code),
        }
    }
    if !lasting.is_empty() {
        *told = lasting;
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.0.abort();
    }
}
