//! The archiver as a part of a daemon.
//!
//! An object store is the same for all nodes, so only the leader fills it. A folder may be each
//! host's own, so every node fills it, with a cursor of its own. The other nodes try their store
//! now and then, so that wrong credentials show before a failover.

use std::cell::RefCell;
use std::convert::Infallible;
use std::fmt::Display;
use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, LocalBoxFuture};
use loglog::config::ArchiveConfig;
use loglog_actors::settings::NodeSettings;
use loglog_actors::{Host, Part};
use loglog_archive::{Archive, ArchiveError, Archiver, ArchiverEvent, Origin};
use loglog_client::{Client, Offset, PartReport, Trouble};
use slog::{Logger, info, warn};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::restored::ORIGIN_FILE;
use crate::archive::{Reporter, pause_after, round_interval};
use loglog_upkeep::read_back::ReadBack;
use loglog_upkeep::window::{Expirer, Window};

/// How late a change of the leader is noticed.
const LEAD_POLL: Duration = Duration::from_millis(200);
/// How long a stop waits for the last entries.
const LAST_ROUND_MAX: Duration = Duration::from_secs(8);
/// Between two checks of an object store that is well, since each request costs money.
const BUCKET_CHECK_INTERVAL: Duration = Duration::from_secs(600);
/// The same for a folder, and for an archive with a hole.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// After a store has failed its check, so that a cure soon shows.
const RECHECK_INTERVAL: Duration = Duration::from_secs(10);
/// One round of expiry may fail because a trim or another archiver has overtaken it.
const EXPIRY_FAILURES_TOLD: u32 = 3;

static LOGGER: OnceLock<Logger> = OnceLock::new();

#[derive(Debug)]
pub(super) struct Archiving {
    node: NodeSettings,
    url: String,
    every: Duration,
    is_folder: bool,
    cursor: String,
    /// `None` if nothing expires.
    window: Option<Window>,
    read_back: Option<Duration>,
}

/// The archive's URL. That of a folder is its whole path.
pub(crate) fn url_of(config: &ArchiveConfig) -> Result<String, String> {
    loglog_cli_common::identity::normal_url(&config.url)
        .map_err(|error| format!("archive.url: {error}"))
}

impl Archiving {
    pub(super) fn new(node: &NodeSettings, config: &ArchiveConfig) -> Result<Self, String> {
        let url = url_of(config)?;
        let is_folder = url.starts_with('/');
        if std::path::absolute(&node.data.dir).is_ok_and(|dir| Path::new(&url).starts_with(dir)) {
            return Err(
                "archive.url: name a folder outside data.dir, or both are lost at once".into()
            );
        }
        let own = if is_folder { &format!("{url}@{}", node.node.id) } else { &url };
        let cursor = Archiver::cursor_for(own);
        let window = config.keep.map(|keep| Window {
            length: keep.max(node.keep.never_before.unwrap_or_default()),
            takes_entries: config.expire_entries,
        });
        let (every, read_back) = (config.every, config.read_back);
        Ok(Self { node: node.clone(), url, every, is_folder, cursor, window, read_back })
    }

    fn is_due(&self, host: &Host) -> bool {
        self.is_folder || host.leads()
    }

    async fn until_due_is(&self, wanted: bool, host: &Host) {
        while self.is_due(host) != wanted {
            sleep(LEAD_POLL).await;
        }
    }

    /// After a restore, it first tells the archive which older segments it must take over.
    async fn open(&self, log: &Client) -> Result<Archiver, ArchiveError> {
        let mut archiver = Archiver::new(log.clone(), &self.url, Some(self.cursor.clone())).await?;
        let file = self.node.data.dir.join(ORIGIN_FILE);
        let unusable = |why: &dyn Display| {
            let why = format!("{}, which names its origin, cannot be used: {why}", file.display());
            ArchiveError::Unusable { url: self.url.clone(), why }
        };
        if file.exists() {
            let text = std::fs::read(&file).map_err(|it| unusable(&it))?;
            archiver
                .set_origin(&serde_json::from_slice(&text).map_err(|it| unusable(&it))?)
                .await?;
            std::fs::remove_file(&file).map_err(|it| unusable(&it))?;
        }
        Ok(archiver)
    }

    /// Tries the store while another node fills it.
    async fn stand_by(&self, log: &Client, host: &Host) -> Infallible {
        let mut told = None;
        loop {
            while !host.follows() {
                sleep(LEAD_POLL).await;
            }
            let why = match async { self.open(log).await?.try_store().await }.await {
                // The node's own health tells that.
                Err(ArchiveError::Log(_)) => {
                    sleep(LEAD_POLL).await;
                    continue;
                }
                tried => tried.err().map(|error| error.cause()),
            };
            let trouble = why.map(|why| {
                Trouble::warning(
                    "standby_archive_fails",
                    format!("node {}", host.node),
                    format!("node {} could not fill the archive if it led: {why}", host.node),
                    "check archive.url, and the credentials in that daemon's environment",
                )
            });
            if let Some(new) = trouble.as_ref().filter(|_| trouble != told) {
                warn!(host.log, "{}", new);
            }
            host.note_trouble(trouble.clone());
            host.note_started();
            told = trouble;
            sleep(if told.is_some() { RECHECK_INTERVAL } else { BUCKET_CHECK_INTERVAL }).await;
        }
    }

    /// Looks for objects that the archive has lost, and reads some back. A store that fails is the
    /// rounds' to tell.
    async fn audit(&self, log: &Client, reporter: &Reporter) -> Infallible {
        let (mut read_back, mut is_lacking, mut is_damaged) =
            (ReadBack::new(self.read_back), false, false);
        loop {
            let mut listed = None;
            let holes = async { Some(listed.insert(Archive::open(&self.url).await.ok()?).holes()) };
            let has_hole = reporter.audit(holes).await;
            match listed.as_ref().map(|it| it.range().start) {
                Some(Offset::ZERO) => is_lacking = reporter.note_start(Offset::ZERO, None),
                // Asked after the listing, since holds only move forward.
                Some(start) if let Ok(holds) = log.holds().await => {
                    is_lacking = reporter.note_start(start, holds.holds.first());
                }
                _ => {}
            }
            if let Some(archive) = listed
                && let Ok(damage) = read_back.round(&archive).await
            {
                reporter.note_damage(&damage);
                is_damaged = !damage.is_empty();
            }
            let is_soon = has_hole || is_lacking || is_damaged || self.is_folder;
            let pause = if is_soon { CHECK_INTERVAL } else { BUCKET_CHECK_INTERVAL };
            sleep(self.read_back.map_or(pause, |period| pause.min(period / 8))).await;
        }
    }

    /// Deletes what no restore within the window needs.
    async fn expire(&self, log: &Client, reporter: &Reporter) -> Infallible {
        let Some(window) = self.window else { std::future::pending().await };
        // The first round refuses another log's archive, and tells a new one of its origin.
        while !reporter.has_archived() {
            sleep(LEAD_POLL).await;
        }
        let (mut expirer, mut failures) = (Expirer::new(window), 0);
        loop {
            let overdue = async {
                sleep(window.round_max()).await;
                reporter.note_slow_expiry(window.round_max());
                std::future::pending().await
            };
            let error = tokio::select! {
                biased;
                ended = expirer.round(log, &self.url) => ended.err(),
                never = overdue => never,
            };
            failures = if error.is_some() { failures + 1 } else { 0 };
            reporter.note_expiry(error.as_ref().filter(|_| failures >= EXPIRY_FAILURES_TOLD));
            // A round may download much before it fails, so a lasting failure slows the attempts.
            let retry = (failures > 0).then(|| CHECK_INTERVAL.saturating_mul(failures));
            sleep(window.pause().min(retry.unwrap_or(Duration::MAX))).await;
        }
    }

    /// Completes the archive of a restored log, and has status name its origin until then.
    async fn inherit(&self, reporter: &Reporter) -> Infallible {
        while self.node.data.dir.join(ORIGIN_FILE).exists() {
            reporter.note_origin(Some("the old archive"), None);
            sleep(LEAD_POLL).await;
        }
        let mut failure = None;
        loop {
            match Origin::of(&self.url).await {
                Ok(None) => break,
                Ok(Some(origin)) => {
                    reporter.note_origin(Some(&origin.url), failure.as_ref());
                    // The newest entries come first, and the copies must join them.
                    while !reporter.has_archived() {
                        sleep(LEAD_POLL).await;
                    }
                    let Err(error) = origin.take_over(&self.url).await else { break };
                    reporter.note_origin(Some(&origin.url), Some(&*failure.insert(error)));
                }
                // The rounds tell of a store that fails.
                Err(_) => {}
            }
            sleep(RECHECK_INTERVAL).await;
        }
        reporter.note_origin(None, None);
        std::future::pending().await
    }

    /// Archives until an error comes that waiting does not cure.
    async fn fill(&self, log: &Client, reporter: &Reporter, host: &Host) -> ArchiveError {
        let (mut archiver, told) = (None, RefCell::new(String::new()));
        let warn = |text: String| {
            if told.replace(text.clone()) != text {
                warn!(host.log, "{}", text);
            }
        };
        let tell = |event| {
            host.note_started();
            reporter.note(&event);
            crate::archive::warning(&event).into_iter().for_each(warn);
        };
        loop {
            let began = Instant::now();
            let round = async {
                match &mut archiver {
                    Some(archiver) => archiver,
                    none => none.insert(self.open(log).await?),
                }
                .round(tell)
                .await
            };
            match reporter.watch(round).await {
                Ok(_) => {
                    host.note_started();
                    sleep_until(began + round_interval(self.every)).await;
                }
                Err(error) => {
                    let Some(pause) = pause_after(&error) else { return error };
                    warn(format!("{error}; trying again"));
                    sleep(pause).await;
                }
            }
        }
    }

    /// Takes what the gateways have acknowledged while they drained.
    async fn finish(&self, log: &Client, host: &Host) {
        let round = async { self.open(log).await?.round(|_: ArchiverEvent| {}).await };
        match timeout(LAST_ROUND_MAX, round).await {
            Ok(Ok(end)) => info!(host.log, "archived the log"; "end" => end.get()),
            _ => warn!(host.log, "stopping before the last entries are archived"),
        }
    }
}

impl Part for Archiving {
    fn name(&self) -> &'static str {
        "archive"
    }

    fn takes_time_to_start(&self) -> bool {
        true
    }

    fn stops_last(&self) -> bool {
        true
    }

    fn find_earlier_log(&self) -> LocalBoxFuture<'_, Result<Option<String>, String>> {
        Box::pin(async move {
            let has_archive =
                loglog_archive::has_archive(&self.url).await.map_err(|it| it.cause())?;
            Ok(has_archive.then(|| format!("the archive {}", self.url)))
        })
    }

    /// A new archive needs all that the log has, and after a restore most of that is due for a trim.
    fn prepare(&self, host: Host) -> LocalBoxFuture<'_, ()> {
        Box::pin(async move {
            let Ok(builder) = super::builder(&self.node, &host) else { return };
            // If this fails, the first round saves the cursor, or says why it cannot.
            let _ = super::client(builder, &host).cursor(&self.cursor).await;
        })
    }

    fn run(
        &self,
        host: Host,
        stop: BoxFuture<'static, ()>,
    ) -> LocalBoxFuture<'_, Result<(), String>> {
        let _ = LOGGER.set(host.log.clone());
        loglog_archive::on_notice(|notice| {
            LOGGER.get().into_iter().for_each(|it| warn!(it, "{}", notice))
        });
        Box::pin(async move {
            let (log, stop) =
                (super::client(super::builder(&self.node, &host)?, &host), stop.shared());
            loop {
                tokio::select! {
                    biased;
                    () = self.until_due_is(true, &host) => {}
                    () = stop.clone() => return Ok(()),
                    never = self.stand_by(&log, &host) => match never {},
                }
                host.note_trouble(None);
                let own = PartReport::new(&self.cursor, format!("of node {}", host.node));
                let reporter = Reporter::new(own, self.every);
                let ended = tokio::select! {
                    biased;
                    () = stop.clone() => Some(Ok(())),
                    error = self.fill(&log, &reporter, &host) => Some(Err(error.cause())),
                    never = self.audit(&log, &reporter) => match never {},
                    never = self.expire(&log, &reporter) => match never {},
                    never = self.inherit(&reporter) => match never {},
                    never = reporter.run(&log) => match never {},
                    () = self.until_due_is(false, &host) => None,
                };
                if ended == Some(Ok(())) {
                    self.finish(&log, &host).await;
                }
                if let Some(ended) = ended {
                    reporter.stop(&log).await;
                    return ended;
                }
            }
        })
    }
}
