//! Completes a restore: the node that has the log takes in the other members of its configuration.
//!
//! `loglog restore --config` and `recover --config` leave a file in the directory, which stays
//! until all are members.

use std::io::ErrorKind::{NotADirectory, NotFound};
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::future::{BoxFuture, LocalBoxFuture};
use loglog_actors::settings::{ClusterNode, NodeSettings};
use loglog_actors::{Host, Part};
use loglog_archive::Origin;
use loglog_cli_common::exit::Outcome;
use loglog_client::{Client, Error, NewMember, PartReport, Trouble};
use loglog_proto::archives::{ONCE_PREFIX, is_position};
use serde_json::json;
use slog::{info, warn};
use tokio::time::sleep;

/// It is empty until the old archive's names are released.
pub(crate) const FILE: &str = "restored";
/// Names the old archive until the new one knows it.
pub(crate) const ORIGIN_FILE: &str = "origin.json";
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// What a restore or a recovery has left in `file`.
pub(crate) fn read_origin(file: &Path) -> Result<Option<Origin>, String> {
    let read = match std::fs::read(file) {
        Err(error) if matches!(error.kind(), NotFound | NotADirectory) => return Ok(None),
        Err(error) => Err(error.to_string()),
        Ok(text) => serde_json::from_slice(&text).map_err(|error| error.to_string()),
    };
    read.map_err(|why| {
        format!("{}, which names the old archive, cannot be used: {why}", file.display())
    })
}

pub(crate) fn write_origin(dir: &Path, origin: &Origin) -> Outcome {
    loglog_cli_manage::certs::write(&dir.join(ORIGIN_FILE), &json!(origin).to_string(), 0o600)
}

#[derive(Debug)]
pub(super) struct Restored {
    node: NodeSettings,
    file: PathBuf,
    has_archive: bool,
}

impl Restored {
    pub(super) fn find(node: &NodeSettings, has_archive: bool) -> Option<Self> {
        let file = node.data.dir.join(FILE);
        file.exists().then(|| Self { node: node.clone(), file, has_archive })
    }

    /// Tries each node that is no voter yet. Returns what the restore waits for.
    async fn take_in(&self, log: &Client) -> Result<Vec<Trouble>, Error> {
        // Another leader would not know where the restore has found the old archive.
        if self.has_archive && self.node.data.dir.join(ORIGIN_FILE).exists() {
            let problem = "the new archive does not know yet which records lie in the old one";
            let cure = "check archive.url, and the credentials in this daemon's environment";
            return Ok(vec![Trouble::warning("restore_incomplete", "archive", problem, cure)]);
        }
        let (members, mut waits) = (log.members().await?.members, Vec::new());
        for ClusterNode { id, peer, client } in self.node.cluster.nodes.iter().cloned() {
            let done = match members.iter().find(|it| it.node == id.get()) {
                Some(member) if member.role == "voter" => continue,
                Some(_) => log.promote(id).await,
                None => {
                    log.add_member(NewMember { node: id, peer: Some(peer), client: Some(client) })
                        .await
                }
            };
            let why =
                done.map_or_else(|error| error.to_string(), |_| "it copies the log".to_owned());
            let problem = format!("the restored log is not yet on node {id}: {why}");
            let cure = "start that node with an empty directory and cluster.join = true, and wait";
            waits.push(Trouble::warning("restore_incomplete", format!("node {id}"), problem, cure));
        }
        Ok(waits)
    }
}

impl Part for Restored {
    fn name(&self) -> &'static str {
        "restore"
    }

    /// Until its first report, one member would pass for a whole cluster.
    fn takes_time_to_start(&self) -> bool {
        true
    }

    /// Without an archiver, which does that itself, the old log's positions would stop all trims.
    fn prepare(&self, host: Host) -> LocalBoxFuture<'_, ()> {
        Box::pin(async move {
            if self.has_archive || std::fs::metadata(&self.file).is_ok_and(|it| it.len() > 0) {
                return;
            }
            let Ok(log) = super::builder(&self.node, &host).map(|it| super::client(it, &host))
            else {
                return;
            };
            let releasing = async {
                for it in log.names().await? {
                    if is_position(&it.name) || it.name.starts_with(ONCE_PREFIX) {
                        log.release(&it.name).await?;
                    }
                }
                Ok::<_, Error>(())
            };
            if let Err(error) = releasing.await {
                warn!(host.log, "run `loglog archive forget` for the old archive"; "error" => %error);
            }
            // From now on, such cursors are those of the new archive.
            let _ = std::fs::write(&self.file, "released\n");
        })
    }

    fn run(
        &self,
        host: Host,
        stop: BoxFuture<'static, ()>,
    ) -> LocalBoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            let log = super::client(super::builder(&self.node, &host)?, &host);
            let (own, waits) = (
                PartReport::new("restore", format!("on node {}", host.node)),
                std::cell::RefCell::new(Vec::new()),
            );
            let taking_in = async {
                loop {
                    match self.take_in(&log).await {
                        Ok(why) if why.is_empty() => break,
                        Ok(why) => *waits.borrow_mut() = why,
                        Err(_) => {}
                    }
                    sleep(LOOK_INTERVAL).await;
                }
            };
            let report = || {
                let mut report = own.clone();
                report.set_troubles(waits.borrow().clone());
                std::future::ready(report)
            };
            tokio::select! {
                biased;
                () = stop => return Ok(()),
                () = taking_in => {}
                never = log.keep_reporting(report) => match never {},
            }
            log.report_stop(own).await;
            host.note_started();
            info!(host.log, "the restore is complete: all nodes are members");
            std::fs::remove_file(&self.file)
                .map_err(|it| format!("delete {}: {it}", self.file.display()))
        })
    }
}
