//! How a life of the log ends, and how the operator makes the next one.

use std::ffi::OsString;
use std::fs;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use loglog_client::{Client, NodeId, Offset};
use loglog_sim::Machine;
use loglog_sim::cluster::{DATA_DIR, new_member};
use loglog_storage::vfs::SimVfs;
use loglog_storage::{Vfs, verify_on};
use tokio::time::sleep;

use super::data::{Data, Point};
use super::store::{Place, Store};
use crate::clients::Caller;
use crate::daemons::{self, Stores};
use crate::model::Checked;
use crate::scene::{Scene, connect};

/// Where a copy of a data directory lies.
const COPY_DIR: &str = "/copy";

/// The data directory of the daemon `at`, which has all up to `point`.
pub(super) struct Directory {
    at: usize,
    files: Vec<(OsString, Vec<u8>)>,
    pub(super) point: Point,
}

/// What is left when all daemons are lost.
pub(super) enum Remains {
    /// Up to this end.
    Archive(Place, Offset),
    Directory(Directory),
}

fn files(disk: &SimVfs, dir: &str) -> Vec<(OsString, Vec<u8>)> {
    let read = |name| {
        let bytes = disk.contents(&Path::new(dir).join(&name)).unwrap();
        (name, bytes)
    };
    disk.list(dir.as_ref()).unwrap().into_iter().map(read).collect()
}

/// The index of the daemon that leads.
pub(super) async fn leader(log: &Client) -> Option<usize> {
    let members = log.members().await.ok()?.members;
    members.iter().find(|it| it.leads).map(|it| it.node as usize - 1)
}

/// The leader's directory as it is now.
pub(super) async fn directory(
    log: &Client,
    data: &Data,
    machines: &[Machine],
) -> Option<Directory> {
    let point = data.take_point(log).await?;
    let at = leader(log).await?;
    Some(Directory { at, files: files(machines[at].disk(), DATA_DIR), point })
}

/// Backs the leader up, onto another disk. `None` unless the command calls the copy whole.
pub(super) async fn back_up(
    caller: &Caller,
    data: &Data,
    machines: &[Machine],
) -> Option<Directory> {
    let log = connect(caller.model.daemons);
    let (point, at) = (data.take_point(&log).await?, leader(&log).await?);
    let disk = machines[at].disk().fork();
    disk.heal();
    let (from, to) = (DATA_DIR.as_ref(), COPY_DIR.as_ref());
    let done = loglog_cli::backup_on(&disk, from, to).await;
    caller.tell(format_args!("{done:?}"));
    let is_whole = done.ok()?.is_none_or(|older| older.doubt.is_none());
    is_whole.then(|| Directory { at, files: files(&disk, COPY_DIR), point })
}

impl Remains {
    /// The daemon that gets the log.
    const fn heir(&self) -> usize {
        match self {
            Self::Archive(..) => 0,
            Self::Directory(directory) => directory.at,
        }
    }

    /// Runs `loglog restore` or `loglog recover` on an empty disk.
    async fn try_on(&self, disk: &SimVfs) -> Result<(), String> {
        let (shared, folder) = (Arc::new(disk.clone()), daemons::folder(self.heir()));
        disk.put_back(DATA_DIR.as_ref(), &SimVfs::new());
        Stores::default().put_back(self.heir());
        fs::create_dir_all(&folder).unwrap();
        match self {
            Self::Archive(place, end) => {
                let target = (shared as _, DATA_DIR.as_ref());
                loglog_cli::restore_on(target, &folder, &place.url(), *end).await.map(drop)
            }
            Self::Directory(Directory { files, .. }) => {
                for (name, bytes) in files {
                    disk.plant(&Path::new(COPY_DIR).join(name), bytes);
                }
                let (from, to) = (COPY_DIR.as_ref(), DATA_DIR.as_ref());
                let done = loglog_cli::recover_on(shared, from, to, &folder).await;
                disk.put_back(from, &SimVfs::new());
                done.map(drop)
            }
        }
    }

    /// Makes the next life on the machines of the last, which do not run, and starts it. Returns
    /// the offsets of its log.
    pub(super) async fn revive(&self, scene: &mut Scene, store: &Store) -> Checked<Range<Offset>> {
        let disk = scene.cluster.nodes[self.heir()].machine().disk().clone();
        disk.heal();
        if let Err(why) = self.try_on(&disk).await {
            scene.tell(&format!("operator: {why}"));
            store.set_calm(true).await;
            self.try_on(&disk).await.map_err(|why| format!("unrestorable: {why}"))?;
            store.set_calm(false).await;
        }
        let report = verify_on(&disk, DATA_DIR.as_ref()).unwrap();
        let (state, shape) = (report.state.unwrap(), scene.shape);
        let place = Place(store.newest.get().0 + 1);
        store.newest.set(place);
        store.mount();
        for (at, node) in scene.cluster.nodes.iter_mut().enumerate() {
            if at != self.heir() {
                node.wipe(shape.daemons as usize);
                Stores::default().put_back(at);
            }
            node.adjust(|options| {
                if at == self.heir() {
                    options.settings.cluster = Default::default();
                } else {
                    options.settings.cluster.id = Some(state.cluster);
                }
                let id = options.settings.node.id.get();
                options.parts = daemons::parts(&options.settings, &shape, id, &place.url());
            });
        }
        // A restore loads the last 256 MiB, which is more than these disks have.
        let length = (report.end - state.start.offset).get();
        scene.shape.disks = shape.disks.map(|it| it.max(length + it / 4));
        scene.log = connect(shape.daemons);
        scene.heal().await;
        scene.start("operator of members", take_in_all);
        Ok(state.start.offset..report.end)
    }
}

/// Does what `loglog members add` does for each daemon.
async fn take_in_all(caller: Caller) -> Checked {
    let log = connect(caller.model.daemons);
    for node in (1..=caller.model.daemons).filter_map(NodeId::new) {
        loop {
            let members = log.members().await.map(|it| it.members).unwrap_or_default();
            let done = match members.iter().find(|it| it.node == node.get()) {
                Some(member) if member.role == "voter" => break,
                Some(_) => log.promote(node).await,
                None => log.add_member(new_member(node)).await,
            };
            if let Err(error) = done {
                caller.tell(error);
                sleep(Duration::from_millis(500)).await;
            }
        }
    }
    Ok(())
}
