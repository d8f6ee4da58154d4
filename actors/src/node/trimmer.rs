//! The actor that proposes the trims which `keep.*` asks for, while its node leads (S43).

use std::sync::Arc;
use std::time::{Duration, Instant};

use actix::fut::wrap_future;
use actix::{Actor, AsyncContext, Handler};
use loglog_core::consensus::AdminRequest;
use loglog_core::log::retention::{Keep, Overdue, Plan, Retention};
use loglog_proto::Offset;
use loglog_proto::error::Refusal;
use loglog_proto::versions::{CLOCK_READINGS, SEALS};
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, fail_as_told};
use loglog_runtime::handle::Handle;
use loglog_runtime::supervisor::Supervisor;
use loglog_runtime::thread::Thread;
use serde_json::json;
use slog::{Logger, debug, warn};
use tokio::time::{sleep, timeout};

use crate::connection::services::Services;
use crate::settings::KeepSettings;
use crate::tree::permanent;

const NAME: &str = "trimmer";

/// How late a change of time, cursors or leader is noticed. Growth of the log is noticed at once.
const INTERVAL: Duration = Duration::from_secs(1);

const NEEDS_UPGRADE: &str = "below cluster level 3, a quiet log keeps entries beyond keep.age_max \
    until their segment is full: update all nodes, then run `loglog upgrade`";

pub(super) struct Trimmer {
    keep: Keep,
    services: Arc<Services>,
}

impl Trimmer {
    /// Starts the actor, if the log has a limit.
    pub(super) fn spawn(
        settings: &KeepSettings,
        services: &Arc<Services>,
        supervisor: &Supervisor,
        thread: &Thread,
    ) -> Option<Handle<Self>> {
        let KeepSettings { bytes_max, age_max, hold_max, never_before } = *settings;
        if bytes_max.is_none() && age_max.is_none() {
            return None;
        }
        let keep = Keep { bytes_max, age_max, hold_max, never_before };
        let own = Arc::clone(services);
        let new = move || Self { keep, services: Arc::clone(&own) };
        let trimmer = supervisor.spawn(permanent(NAME, "Trimmer"), &thread.handle(), new);
        services.state.faults.enlist(NAME, &trimmer);
        Some(trimmer)
    }
}

impl Actor for Trimmer {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.services.state.faults.on_start(NAME);
        ctx.show(|trimmer| json!({ "hold": trimmer.services.state.view.hold() }));
        ctx.spawn(wrap_future(run(self.keep, Arc::clone(&self.services), ctx.log().clone())));
    }
}

impl Handler<Fault> for Trimmer {
    type Result = ();

    fn handle(&mut self, Fault(how): Fault, ctx: &mut Self::Context) {
        fail_as_told(how, ctx);
    }
}

async fn run(keep: Keep, services: Arc<Services>, log: Logger) {
    let (mut retention, view) = (None, &services.state.view);
    let started = Instant::now();
    let mut advised = false;
    loop {
        match trim(&mut retention, &mut advised, keep, started, &services, &log).await {
            Ok(Some(full_at)) => drop(timeout(INTERVAL, view.committed_beyond(full_at)).await),
            Ok(None) => sleep(INTERVAL).await,
            Err(refusal) => {
                debug!(log, "this node does not trim now"; "reason" => %refusal);
                view.publish_retention(None, Vec::new(), false);
                view.publish_overdue(Overdue::default());
                // A node that begins to lead must trim before the log has grown much.
                let grown = view.committed() + services.identity.segment_bytes_max;
                drop(timeout(INTERVAL, view.committed_beyond(grown)).await);
            }
        }
    }
}

/// Trims what is due, and returns [`Plan::full_at`].
async fn trim(
    remembered: &mut Option<Retention>,
    advised: &mut bool,
    keep: Keep,
    started: Instant,
    services: &Services,
    log: &Logger,
) -> Result<Option<Offset>, Refusal> {
    let view = &services.state.view;
    // Taken first, so that the cursors are at least as new.
    let end = view.committed();
    let mut known = services.order(AdminRequest::Cursors).await?;
    // Health, metrics and messages show these names.
    for it in &mut known.names {
        it.name = loglog_proto::urls::shown_cursor(&it.name).into();
    }
    let now = known.clock_ms.map(Duration::from_millis);
    let (is_full, leeway) =
        view.consensus().map(|it| (it.is_majority_full, it.leeway)).unwrap_or_default();
    let mut retention =
        remembered.take().unwrap_or_else(|| Retention::new(keep, started.elapsed()));
    retention.set_leeway(leeway);
    retention.set_log_ahead(known.log_ahead_ms.is_some() && known.level >= CLOCK_READINGS);
    let (holds, mut names) = (view.holds(), known.names.clone());
    names.retain(|it| holds.iter().all(|(_, held)| **held != it.name));
    let stops = services.state.trim_stops();
    let planning = move |log| (retention.plan(&log, now, &names, stops, is_full), retention);
    let (Plan { trim, hold, holding, overdue, full_at, is_overdue }, retention) =
        services.with_log(None, end, planning).await?;
    *remembered = Some(retention);
    let needs_upgrade = keep.age_max.is_some() && known.level < SEALS;
    view.publish_overdue(overdue);
    view.publish_retention(hold, holding, is_overdue && !needs_upgrade);
    if needs_upgrade && !std::mem::replace(advised, true) {
        warn!(log, "{NEEDS_UPGRADE}");
    }
    if let Some(order) = trim {
        let passed = match &order {
            AdminRequest::Trim { passed, .. } => passed.start.get(),
            _ => u64::MAX,
        };
        let trimmed = known.start..services.order(order).await?.start.min(passed);
        for lost in
            known.names.iter().filter(|it| it.offset.is_some_and(|at| trimmed.contains(&at)))
        {
            warn!(log, "trimmed entries that a cursor had not passed"; "cursor" => &lost.name,
                "from" => lost.offset, "to" => trimmed.end, "disk_full" => is_full);
        }
    }
    Ok(full_at)
}
