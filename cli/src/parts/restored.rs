//! Completes a restore: the node that has the log takes in the other members of its configuration.
//!
//! `loglog restore --config` leaves a file in the directory, which stays until all are members.

use std::path::PathBuf;
use std::time::Duration;

use futures_util::future::{BoxFuture, LocalBoxFuture};
use loglog_actors::settings::{ClusterNode, NodeSettings};
use loglog_actors::{Host, Part};
use loglog_client::{Client, Error, NewMember, PartKind, PartReport, Trouble};
use slog::{info, warn};
use tokio::time::sleep;

/// It is empty until the old archive's cursors are released.
pub(crate) const FILE: &str = "restored";
/// Names the old archive, if topics still need it, until the new one knows that.
pub(crate) const ORIGIN_FILE: &str = "origin.json";
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Restored {
    node: NodeSettings,
    file: PathBuf,
}

impl Restored {
    pub(super) fn find(node: &NodeSettings) -> Option<Self> {
        let file = node.data.dir.join(FILE);
        file.exists().then(|| Self { node: node.clone(), file })
    }

    /// Tries each node that is no voter yet. Returns what the restore waits for.
    async fn take_in(&self, log: &Client) -> Result<Vec<Trouble>, Error> {
        // Another leader would begin the new archive without its origin.
        if self.node.data.dir.join(ORIGIN_FILE).exists() {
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

    /// The old log's archivers would keep all of the new one. The new archiver prepares after this.
    fn prepare(&self, host: Host) -> LocalBoxFuture<'_, ()> {
        Box::pin(async move {
            if std::fs::metadata(&self.file).is_ok_and(|it| it.len() > 0) {
                return;
            }
            let Ok(log) = super::builder(&self.node, &host).map(|it| super::client(it, &host))
            else {
                return;
            };
            let releasing = async {
                for it in log.names().await? {
                    if it.offset.is_some() && PartKind::of(&it.name) == Some(PartKind::Archive) {
                        log.release(&it.name).await?;
                    }
                }
                Ok::<_, Error>(())
            };
            if let Err(error) = releasing.await {
                warn!(host.log, "run `loglog names release` for the old archive"; "error" => %error);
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
