//! The archiver as a part of a daemon.
//!
//! An object store is the same for all nodes, so only the leader fills it. A folder may be each
//! host's own, so every node fills it, with a cursor of its own. The other nodes try their store
//! now and then, so that wrong credentials show before a failover.

use std::cell::RefCell;
use std::convert::Infallible;
use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, LocalBoxFuture};
use loglog::config::ArchiveConfig;
use loglog_actors::settings::NodeSettings;
use loglog_actors::{Host, Part};
use loglog_archive::{ArchiveError, canonical_url, save_position};
use loglog_cli_common::identity::sibling_url;
use loglog_client::{Client, PartReport, Trouble};
use loglog_proto::archives::position_name;
use loglog_upkeep::window::Window;
use slog::{Logger, info, warn};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::restored::{ORIGIN_FILE, read_origin};
use crate::archive::duties::{BUCKET_CHECK_INTERVAL, Duties, Filler, RECHECK_INTERVAL, Target};
use crate::archive::{Reporter, pause_after, round_interval};

/// How late a change of the leader is noticed.
const LEAD_POLL: Duration = Duration::from_millis(200);
/// How long a stop waits for the last entries.
const LAST_ROUND_MAX: Duration = Duration::from_secs(8);

static LOGGER: OnceLock<Logger> = OnceLock::new();

#[derive(Debug)]
pub(super) struct Archiving {
    node: NodeSettings,
    target: Target,
    every: Duration,
}

/// What to do with the `url` of an archive that the log cannot continue.
pub(crate) fn new_address(url: &str) -> String {
    match sibling_url(url) {
        Some(sibling) => format!("set archive.url to a new address, such as {sibling}"),
        None => "set archive.url to a new address".to_owned(),
    }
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
        let origin_file = node.data.dir.join(ORIGIN_FILE);
        if read_origin(&origin_file)?
            .is_some_and(|it| canonical_url(&it.url) == canonical_url(&url))
        {
            return Err(format!(
                "this log was restored or recovered, and cannot continue its old archive {url}: \
                 {}. The daemon then copies what it needs of the old one",
                new_address(&url)
            ));
        }
        let own = is_folder.then_some(node.node.id);
        let window = config.keep.map(|keep| Window {
            length: keep.max(node.keep.never_before.unwrap_or_default()),
            takes_entries: config.expire_entries,
        });
        let target = Target {
            cursor: position_name(&url, own),
            url,
            node: own,
            origin_file: Some(origin_file),
            window,
            read_back: config.read_back,
        };
        Ok(Self { node: node.clone(), target, every: config.every })
    }

    fn is_due(&self, host: &Host) -> bool {
        self.target.is_folder() || host.leads()
    }

    async fn until_due_is(&self, wanted: bool, host: &Host) {
        while self.is_due(host) != wanted {
            sleep(LEAD_POLL).await;
        }
    }

    /// Tries the store while another node fills it.
    async fn stand_by(&self, log: &Client, host: &Host) -> Infallible {
        let mut told = None;
        loop {
            while !host.follows() {
                sleep(LEAD_POLL).await;
            }
            let why = match async { self.target.archiver(log).await?.try_store().await }.await {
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

    /// Archives until an error comes that waiting does not cure, and says what to do.
    async fn fill(&self, duties: &Duties<'_>, filler: &mut Filler, host: &Host) -> String {
        let told = RefCell::new(String::new());
        let warn = |text: String| {
            if told.replace(text.clone()) != text {
                warn!(host.log, "{}", text);
            }
        };
        let tell = |event| {
            host.note_started();
            crate::archive::warning(&event).into_iter().for_each(warn);
        };
        loop {
            let began = Instant::now();
            match duties.round(filler, tell).await {
                Ok(_) => {
                    host.note_started();
                    sleep_until(began + round_interval(self.every)).await;
                }
                Err(error @ ArchiveError::OtherHistory { .. }) => {
                    return format!("{error}: {}", new_address(&self.target.url));
                }
                Err(error) => {
                    let Some(pause) = pause_after(&error) else { return error.cause() };
                    warn(format!("{error}; trying again"));
                    sleep(pause).await;
                }
            }
        }
    }
}

/// Takes what the gateways have acknowledged while they drained.
async fn finish(duties: &Duties<'_>, filler: &mut Filler, host: &Host) {
    match timeout(LAST_ROUND_MAX, duties.round(filler, drop)).await {
        Ok(Ok(end)) => info!(host.log, "archived the log"; "end" => end.get()),
        _ => warn!(host.log, "stopping before the last entries are archived"),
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

    fn position(&self) -> Option<&str> {
        Some(&self.target.cursor)
    }

    fn find_earlier_log(&self) -> LocalBoxFuture<'_, Result<Option<String>, String>> {
        Box::pin(async move {
            let has_archive =
                loglog_archive::has_archive(&self.target.url).await.map_err(|it| it.cause())?;
            Ok(has_archive.then(|| format!("the archive {}", self.target.url)))
        })
    }

    /// A new archive needs all that the log has, and after a restore most of that is due for a trim.
    fn prepare(&self, host: Host) -> LocalBoxFuture<'_, ()> {
        Box::pin(async move {
            let Ok(builder) = super::builder(&self.node, &host) else { return };
            // If this fails, the first round saves the cursor, or says why it cannot.
            let _ = save_position(&super::client(builder, &host), &self.target.cursor).await;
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
                let own = PartReport::new(&self.target.cursor, format!("of node {}", host.node));
                let duties = Duties::new(&log, &self.target, Reporter::new(own, self.every));
                let mut filler = Filler::default();
                let ended = tokio::select! {
                    biased;
                    () = stop.clone() => Some(Ok(())),
                    why = self.fill(&duties, &mut filler, &host) => Some(Err(why)),
                    never = duties.beside_rounds() => match never {},
                    () = self.until_due_is(false, &host) => None,
                };
                if ended == Some(Ok(())) {
                    finish(&duties, &mut filler, &host).await;
                }
                if let Some(ended) = ended {
                    duties.reporter.stop(&log).await;
                    return ended;
                }
            }
        })
    }
}
