//! Parts: clients that the program runs beside its node, such as gateways. The node starts, watches
//! and stops them, and knows nothing of what they do.
//!
//! Keeps:  no failure of a part ends the node, or makes it unready.

pub(crate) mod backlog;
mod keeper;
pub(crate) mod roster;

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::{BoxFuture, LocalBoxFuture, join_all};
use loglog_core::Role;
use loglog_ingress::console::{Answer, Console, Question, Refused};
use loglog_ingress::permissions::Permissions;
use loglog_proto::health::Trouble;
use loglog_proto::{ClusterId, NodeId};
use loglog_runtime::supervisor::Supervisor;
use loglog_runtime::thread::ThreadHandle;
use parking_lot::Mutex;
use slog::{Logger, o, warn};
use tokio::sync::watch;
use tokio::time::timeout;

use self::keeper::Keeper;
use crate::LocalPort;
use crate::state::NodeState;
use crate::view::LogView;

/// Without a leader no part can prepare, and their ports should open all the same.
const PREPARE_TIMEOUT: Duration = Duration::from_secs(10);
/// Each part limits its own drain to 8 s.
const STOP_TIMEOUT: Duration = Duration::from_secs(9);
/// A part whose thread has run no timer for so long hangs.
const HANG_AFTER: Duration = Duration::from_secs(15);
/// A gateway gives up on the log after 10 s, and says why.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(12);
/// A part that hangs must not keep the node's own metrics from being read.
const METRICS_TIMEOUT: Duration = Duration::from_secs(2);

/// A client that lives as long as the node.
pub trait Part: fmt::Debug + Send + Sync {
    /// Of its actor and its thread.
    fn name(&self) -> &'static str;

    /// Whether it stops only after the other parts have.
    fn stops_last(&self) -> bool {
        false
    }

    /// Whether it calls [`Host::note_started`]. Until then, not all is well.
    fn takes_time_to_start(&self) -> bool {
        false
    }

    /// Where it finds a log that this node may have had, if anywhere. A node without a log asks
    /// before it begins one, and asks again after an error.
    fn find_earlier_log(&self) -> LocalBoxFuture<'_, Result<Option<String>, String>> {
        Box::pin(async { Ok(None) })
    }

    /// The name of the archive's position that it keeps. This node trims nothing while the log
    /// lacks that cursor, so the part must save it again after a failure or a release.
    fn position(&self) -> Option<&str> {
        None
    }

    /// What must be done before any part runs.
    fn prepare(&self, _host: Host) -> LocalBoxFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Runs until `stop` is done or its work is, in a runtime of its own. After an error, which says
    /// what to do, it is run again.
    fn run(
        &self,
        host: Host,
        stop: BoxFuture<'static, ()>,
    ) -> LocalBoxFuture<'_, Result<(), String>>;
}

/// What a part gets of its node.
#[derive(Clone)]
pub struct Host {
    pub local: LocalPort,
    pub cluster: ClusterId,
    pub node: NodeId,
    pub log: Logger,
    view: Arc<LogView>,
    hosted: Arc<Hosted>,
}

impl Host {
    #[must_use]
    pub fn leads(&self) -> bool {
        self.view.consensus().is_some_and(|it| it.role == Role::Leader)
    }

    /// Whether another node is known to lead.
    #[must_use]
    pub fn follows(&self) -> bool {
        self.view.consensus().is_some_and(|it| it.role != Role::Leader && it.leader.is_some())
    }

    pub fn note_started(&self) {
        self.hosted.is_starting.send_replace(false);
    }

    /// Adds a trouble to this node's list, until the next call or the end of the part's run.
    pub fn note_trouble(&self, trouble: Option<Trouble>) {
        *self.hosted.noted.lock() = trouble;
    }

    /// Has the admin endpoint show this, until the part's run ends.
    pub fn offer(&self, console: Arc<dyn Console>) {
        *self.hosted.console.lock() = Some((console, tokio::runtime::Handle::current()));
    }
}

/// A part, and how it fares.
struct Hosted {
    part: Arc<dyn Part>,
    /// Why its last run has ended, until the next one serves and has lasted.
    failure: Mutex<Option<String>>,
    noted: Mutex<Option<Trouble>>,
    /// While it has a thread: when that last ran a timer.
    beat: watch::Sender<Option<Instant>>,
    is_starting: watch::Sender<bool>,
    is_stopping: watch::Sender<bool>,
    console: Mutex<Option<(Arc<dyn Console>, tokio::runtime::Handle)>>,
}

impl Hosted {
    fn subject(&self) -> String {
        format!("part '{}'", self.part.name())
    }

    /// Why it hangs or has failed.
    fn trouble(&self) -> Option<Trouble> {
        let subject = self.subject();
        if self.beat.borrow().is_some_and(|at| at.elapsed() > HANG_AFTER) {
            let (problem, cure) =
                (format!("the {subject} hangs"), "check the disk, and restart loglogd");
            return Some(Trouble::error("part_hangs", subject, problem, cure));
        }
        let problem = format!("the {subject} has failed: {}", self.failure.lock().as_ref()?);
        let cure = "remove the cause, and it starts by itself";
        Some(Trouble::error("part_failed", subject, problem, cure))
    }

    fn sentence(&self) -> Option<String> {
        self.trouble().as_ref().map(Trouble::to_string)
    }

    fn starting(&self) -> Option<Trouble> {
        let subject = self.is_starting.borrow().then(|| self.subject())?;
        let problem = format!("the {subject} starts, and does not work yet");
        let cure = "wait, and read the node's log if that lasts";
        Some(Trouble::warning("part_starting", subject, problem, cure))
    }
}

/// The parts of one node.
pub(crate) struct Parts {
    all: Vec<Arc<Hosted>>,
}

impl Parts {
    pub(crate) fn new(parts: &[Arc<dyn Part>]) -> Self {
        let hosted = |part: &Arc<dyn Part>| Hosted {
            part: Arc::clone(part),
            failure: Mutex::default(),
            noted: Mutex::default(),
            beat: watch::Sender::new(None),
            is_starting: watch::Sender::new(part.takes_time_to_start()),
            is_stopping: watch::Sender::new(false),
            console: Mutex::default(),
        };
        let all = parts.iter().map(hosted).map(Arc::new).collect();
        Self { all }
    }

    /// See [`Part::position`].
    pub(crate) fn position(&self) -> Option<&str> {
        self.all.iter().find_map(|it| it.part.position())
    }

    /// Prepares the parts one after the other, and gives each an actor on `thread`.
    pub(crate) async fn start(
        state: Arc<NodeState>,
        (local, cluster): (LocalPort, ClusterId),
        (supervisor, thread): (Supervisor, ThreadHandle),
        log: Logger,
    ) {
        let host = |hosted: &Arc<Hosted>| Host {
            local: local.clone(),
            cluster,
            node: state.node,
            log: log.new(o!("part" => hosted.part.name())),
            view: Arc::clone(&state.view),
            hosted: Arc::clone(hosted),
        };
        let preparing = async {
            for hosted in &state.parts.all {
                hosted.part.prepare(host(hosted)).await;
            }
        };
        let _ = timeout(PREPARE_TIMEOUT, preparing).await;
        for hosted in &state.parts.all {
            Keeper::spawn(host(hosted), &state.faults, &supervisor, &thread);
        }
    }

    /// Lets the parts drain, while the node still serves them.
    pub(crate) async fn stop(&self, log: &Logger) {
        for is_last in [false, true] {
            let stage = self.all.iter().filter(|it| it.part.stops_last() == is_last);
            join_all(stage.map(async |hosted| {
                hosted.is_stopping.send_replace(true);
                let mut beat = hosted.beat.subscribe();
                if timeout(STOP_TIMEOUT, beat.wait_for(Option::is_none)).await.is_err() {
                    warn!(log, "a part has not stopped in time"; "part" => hosted.part.name());
                }
            }))
            .await;
        }
    }

    /// Tells all parts to stop, and does not wait.
    pub(crate) fn abandon(&self) {
        for hosted in &self.all {
            hosted.is_stopping.send_replace(true);
        }
    }

    /// The name and the trouble of each part that does not serve.
    pub(crate) fn troubles(&self) -> Vec<(&'static str, Trouble)> {
        let each = self.all.iter();
        each.filter_map(|it| Some((it.part.name(), it.trouble().or_else(|| it.starting())?)))
            .collect()
    }

    /// What the parts have [noted](Host::note_trouble).
    pub(crate) fn noted(&self) -> Vec<Trouble> {
        self.all.iter().filter_map(|it| it.noted.lock().clone()).collect()
    }

    /// Each part's name, and its trouble.
    pub(crate) fn states(&self) -> impl Iterator<Item = (&'static str, Option<String>)> {
        self.all.iter().map(|it| (it.part.name(), it.sentence()))
    }

    pub(crate) async fn ask(&self, name: &str, question: Question) -> Answer {
        let Some(hosted) = self.all.iter().find(|it| it.part.name() == name) else {
            return Err(Refused::not_found(format!(
                "this node runs no gateway: set {name}.listen"
            )));
        };
        let absent = || {
            Refused::unavailable(hosted.sentence().unwrap_or_else(|| format!("'{name}' starts")))
        };
        let (console, runtime) = hosted.console.lock().clone().ok_or_else(absent)?;
        let answering =
            runtime.spawn(async { timeout(ANSWER_TIMEOUT, console.answer(question)).await });
        match timeout(ANSWER_TIMEOUT, answering).await {
            Ok(Ok(Ok(answer))) => answer,
            _ => {
                Err(Refused::unavailable(format!("'{name}' does not answer: see `loglog status`")))
            }
        }
    }

    /// The metrics of each part that has some, and answers.
    pub(crate) async fn metrics(&self, permissions: &Permissions) -> Vec<String> {
        let each = self.all.iter().map(async |hosted| {
            let (console, runtime) = hosted.console.lock().clone()?;
            let permissions = permissions.clone();
            timeout(METRICS_TIMEOUT, runtime.spawn(async move { console.metrics(&permissions) }))
                .await
                .ok()?
                .ok()
        });
        join_all(each).await.into_iter().flatten().collect()
    }
}

impl fmt::Debug for Parts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.all.iter().map(|it| it.part.name())).finish()
    }
}
