//! Cluster: several real `loglogd` processes that keep one log.
//!
//! Owns:   the processes, each stopped by its id when this is dropped; their configuration, ports,
//!         directories and logs.
//! Keeps:  a node comes back at the addresses it had.

mod logs;
mod members;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read as _, Seek, SeekFrom};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus, Stdio};
use std::time::Duration;

use loglog_proto::request::RequestBody;
use loglog_proto::response::{ResponseBody, Status};
use serde_json::Value;
use tempfile::TempDir;

use crate::daemon::{freeze, signal};
use crate::layout::{Layout, NodeLocation};
use crate::raw::RawClient;
use crate::socket_threads;
use crate::wait::{until, within};

pub use self::logs::final_log;

/// The cluster id of every cluster here.
pub const CLUSTER: &str = "10910910910910ab";

/// How long a start, an election or a convergence may take: ten times what a slow machine needs.
const DEADLINE: Duration = Duration::from_secs(30);
/// Lines of each node that a test shows when it fails.
const LAST_LINES: usize = 12;
/// How long a node may take to say how it is; a frozen one never does.
const PATIENCE: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub struct Cluster {
    program: PathBuf,
    dir: Option<TempDir>,
    nodes: BTreeMap<u32, Node>,
    segment_bytes_max: String,
    socket_threads: Option<String>,
}

#[derive(Debug)]
struct Node {
    place: NodeLocation,
    child: Option<Child>,
    /// Where this life's log begins.
    life: u64,
}

impl Cluster {
    /// Starts `n` nodes with segments of 1 MiB and waits until all serve.
    ///
    /// # Panics
    /// If they do not.
    #[must_use]
    pub fn start(program: impl Into<PathBuf>, n: u32) -> Self {
        Self::form(Layout::new(program, n))
    }

    /// Starts nodes that lie as `layout` says and waits until all serve under one leader.
    ///
    /// # Panics
    /// If they do not.
    #[must_use]
    pub fn form(layout: Layout) -> Self {
        let mut cluster = Self::laid_out(layout);
        for id in cluster.ids() {
            cluster.launch(id);
        }
        cluster.all_serve();
        // The first election can have two winners, of which one leads for some milliseconds.
        until("all nodes name one leader", DEADLINE, || {
            let named: Vec<_> = cluster.ids().map(|id| cluster.status(id)?.leader).collect();
            named.iter().all(|it| it.is_some() && *it == named[0])
        });
        cluster
    }

    /// Writes the configuration of `n` nodes; none is started.
    ///
    /// # Panics
    /// If it cannot.
    #[must_use]
    pub fn prepare(program: impl Into<PathBuf>, n: u32) -> Self {
        Self::laid_out(Layout::new(program, n))
    }

    /// Writes the configuration of nodes that lie as `layout` says; none is started.
    ///
    /// # Panics
    /// If it cannot.
    #[must_use]
    pub fn laid_out(layout: Layout) -> Self {
        let dir = tempfile::tempdir().expect("a folder");
        let members: Vec<_> =
            layout.places.keys().map(|id| (*id, layout.members_for(*id))).collect();
        let nodes =
            layout.places.into_iter().map(|(id, place)| (id, Node { place, child: None, life: 0 }));
        let segment_bytes_max = layout.segment_bytes_max;
        let cluster = Self {
            program: layout.program,
            dir: Some(dir),
            nodes: nodes.collect(),
            segment_bytes_max,
            socket_threads: socket_threads::choose(),
        };
        for (id, members) in members {
            cluster.configure(id, &format!("cluster.nodes = [\n{members}]"));
        }
        cluster
    }

    /// A node that is alone, running; others can be taken in.
    ///
    /// # Panics
    /// If it does not serve.
    #[must_use]
    pub fn alone(program: impl Into<PathBuf>) -> Self {
        let mut cluster = Self::laid_out(Layout::new(program, 1));
        cluster.configure(1, "");
        cluster.launch(1);
        cluster.all_serve();
        cluster
    }

    /// Starts another node, in an empty directory, that waits to be taken in. One of this id that
    /// is down is started anew.
    ///
    /// # Panics
    /// If it does not.
    pub fn join(&mut self, id: u32) {
        self.nodes.entry(id).or_insert_with(|| Node {
            place: NodeLocation::here(),
            child: None,
            life: 0,
        });
        let others = self.ids().filter(|it| *it != id).collect::<Vec<_>>();
        self.configure(id, &format!("cluster.join = true\n{}", self.nodes_setting(&others)));
        self.launch(id);
        self.serves(id);
    }

    /// A node that is down, or is to be ended now, counts no more.
    pub fn forget(&mut self, id: u32) {
        if let Some(mut child) = self.nodes.remove(&id).and_then(|node| node.child) {
            let _ = child.kill();
            let _ = child.wait();
        }
    }

    /// A node that is down will be at other addresses.
    pub fn relocate(&mut self, id: u32) {
        self.nodes.get_mut(&id).expect("a node of this cluster").place = NodeLocation::here();
        self.name_nodes(id, &self.ids().collect::<Vec<_>>());
    }

    /// All nodes are down, and each will be where the next one was.
    pub fn rotate(&mut self) {
        let ids: Vec<u32> = self.ids().collect();
        let places: Vec<NodeLocation> = ids.iter().map(|id| self.nodes[id].place.clone()).collect();
        for (id, place) in ids.iter().zip(places.into_iter().cycle().skip(1)) {
            self.nodes.get_mut(id).expect("a node of this cluster").place = place;
        }
        for id in &ids {
            self.name_nodes(*id, &ids);
        }
    }

    fn configure(&self, id: u32, cluster: &str) {
        // For a look at what went wrong. Programs of the release before do not know access.open.
        let level = std::env::var("LOGLOG_TEST_LEVEL").unwrap_or_else(|_| "info".to_owned());
        let (place, segment_bytes_max) = (&self.nodes[&id].place, &self.segment_bytes_max);
        let access = if place.client.starts_with("127.") { "" } else { "access.open = true\n" };
        // Little of it in memory: what a test does to the files is to be seen by those who read.
        let text = format!(
            "cluster.id = \"{CLUSTER}\"\n{cluster}\nnode.id = {id}\n\
             listen.client = \"{}\"\nlisten.peer = \"{}\"\nlisten.admin \
             = \"127.0.0.1:0\"\ndata.dir = \"{}\"\ndata.free_min = \"1 MiB\"\n\
             data.tail_bytes_max = \"64 KiB\"\nsegment.bytes_max \
             = \"{segment_bytes_max}\"\nraft.tick = \"50 ms\"\nlog.format = \"json\"\n\
             log.level = \"{level}\"\ndebug.faults = true\n{access}",
            place.client,
            place.peer,
            self.data(id).display(),
        );
        std::fs::write(self.path().join(format!("{id}.toml")), text).expect("a configuration");
    }

    /// Every node's id.
    pub fn ids(&self) -> impl Iterator<Item = u32> + use<> {
        self.nodes.keys().copied().collect::<Vec<_>>().into_iter()
    }

    /// Where clients of a node connect.
    #[must_use]
    pub fn client(&self, id: u32) -> &str {
        &self.nodes[&id].place.client
    }

    /// Where peers of a node connect.
    #[must_use]
    pub fn peer(&self, id: u32) -> &str {
        &self.nodes[&id].place.peer
    }

    /// Where the admin endpoint of a node is that is up; known before it serves clients.
    ///
    /// # Panics
    /// If it does not come up.
    #[must_use]
    pub fn admin(&self, id: u32) -> String {
        let named =
            || self.records(id).iter().find_map(|it| it["admin"].as_str().map(str::to_owned));
        within("the admin endpoint is there", DEADLINE, named).0
    }

    /// Where clients connect, every node's.
    #[must_use]
    pub fn clients(&self) -> Vec<String> {
        self.nodes.values().map(|node| node.place.client.clone()).collect()
    }

    /// Where a node's data lies.
    #[must_use]
    pub fn data(&self, id: u32) -> PathBuf {
        self.path().join(id.to_string())
    }

    /// Whether the process was started and not ended by us since.
    #[must_use]
    pub fn is_up(&self, id: u32) -> bool {
        self.nodes[&id].child.is_some()
    }

    /// What the nodes run that are started from now on.
    pub fn install(&mut self, program: &Path) {
        program.clone_into(&mut self.program);
    }

    /// Starts a node; waits for nothing.
    ///
    /// # Panics
    /// If it runs already.
    pub fn launch(&mut self, id: u32) {
        self.launch_under(id, &[]);
    }

    /// Starts a node through another program and its arguments, which must become the node's
    /// process; waits for nothing.
    ///
    /// # Panics
    /// If it runs already.
    pub fn launch_under(&mut self, id: u32, under: &[&str]) {
        let (log, config) = (self.log(id), self.path().join(format!("{id}.toml")));
        let mut command = self.nodes[&id].place.command(&self.program, under);
        command.envs(self.socket_threads.iter().map(|it| (socket_threads::VARIABLE, it)));
        command.arg("--config").arg(config).stdin(Stdio::null()).stdout(Stdio::null());
        let log = File::options().create(true).append(true).open(log).expect("a log file");
        let life = log.metadata().expect("a file's length").len();
        let node = self.nodes.get_mut(&id).expect("a node of this cluster");
        assert!(node.child.is_none(), "node {id} runs already");
        node.life = life;
        node.child = Some(command.stderr(log).spawn().expect("loglogd starts"));
    }

    /// Starts a node and waits until it serves; returns how long that took.
    ///
    /// # Panics
    /// If it does not.
    pub fn restart(&mut self, id: u32) -> Duration {
        self.launch(id);
        self.serves(id)
    }

    /// Waits until every node that is up serves.
    ///
    /// # Panics
    /// If one does not.
    pub fn all_serve(&mut self) {
        for id in self.ids().filter(|id| self.is_up(*id)).collect::<Vec<_>>() {
            self.serves(id);
        }
    }

    /// Waits until a node serves.
    ///
    /// # Panics
    /// If it does not.
    pub fn serves(&mut self, id: u32) -> Duration {
        until(&format!("node {id} serves"), DEADLINE, || {
            let child = self
                .nodes
                .get_mut(&id)
                .and_then(|node| node.child.as_mut())
                .expect("a node that is up");
            if let Some(status) = child.try_wait().expect("a child can be asked") {
                panic!("node {id} ended with {status}:\n{}", self.text(id));
            }
            self.says(id, "serving")
        })
    }

    /// kill -9, and waits for the end.
    ///
    /// # Panics
    /// If there was nothing left to kill.
    pub fn kill(&mut self, id: u32) {
        let mut child = self.take(id);
        child.kill().expect("it runs");
        let status = child.wait().expect("a child can be waited for");
        assert_eq!(
            status.signal(),
            Some(9),
            "node {id} ran until it was killed:\n{}",
            self.text(id)
        );
    }

    /// Whether the process has ended by itself.
    ///
    /// # Panics
    /// If it was not up.
    pub fn has_ended(&mut self, id: u32) -> bool {
        let child = self
            .nodes
            .get_mut(&id)
            .and_then(|node| node.child.as_mut())
            .expect("a node that is up");
        child.try_wait().expect("a child can be asked").is_some()
    }

    /// kill -9 unless it has ended by itself meanwhile; returns how it ended.
    ///
    /// # Panics
    /// If it was not up.
    pub fn end(&mut self, id: u32) -> ExitStatus {
        let mut child = self.take(id);
        let _ = child.kill();
        child.wait().expect("a child can be waited for")
    }

    /// SIGTERM, and waits for the end.
    ///
    /// # Panics
    /// If it does not end in peace.
    pub fn stop(&mut self, id: u32) {
        signal(self.process(id), "TERM");
        let status = self.ended(id);
        assert_eq!(status.code(), Some(0), "{}", self.text(id));
    }

    /// Waits until a node ends by itself.
    ///
    /// # Panics
    /// If it does not.
    pub fn ended(&mut self, id: u32) -> ExitStatus {
        let mut child = self.take(id);
        within("it ends", DEADLINE, || child.try_wait().expect("a child can be asked")).0
    }

    /// Returns once the node can answer nothing more.
    pub fn freeze(&self, id: u32) {
        freeze(self.process(id));
    }

    pub fn thaw(&self, id: u32) {
        signal(self.process(id), "CONT");
    }

    /// Removes all that a node that is down has on disk.
    ///
    /// # Panics
    /// If it cannot.
    pub fn wipe(&self, id: u32) {
        assert!(!self.is_up(id), "node {id} is down");
        std::fs::remove_dir_all(self.data(id)).expect("a folder that can be removed");
    }

    /// The process of a node that is up.
    ///
    /// # Panics
    /// If it is not.
    #[must_use]
    pub fn process(&self, id: u32) -> u32 {
        self.nodes[&id].child.as_ref().expect("a node that is up").id()
    }

    /// What this life of a node has logged so far.
    #[must_use]
    pub fn records(&self, id: u32) -> Vec<Value> {
        self.text(id).lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
    }

    /// Whether this life of a node has logged a message that begins like this.
    #[must_use]
    pub fn says(&self, id: u32, begin: &str) -> bool {
        self.records(id).iter().any(|it| it["msg"].as_str().is_some_and(|it| it.starts_with(begin)))
    }

    /// How a node is; `None` if it does not say.
    #[must_use]
    pub fn status(&self, id: u32) -> Option<Status> {
        match RawClient::open(self.client(id), PATIENCE).ok()?.try_ask(RequestBody::Status).ok()? {
            ResponseBody::Status(status, _) => Some(*status),
            other => panic!("no status: {other:?}"),
        }
    }

    /// Has an actor of a node panic.
    ///
    /// # Panics
    /// If the node knows no such actor.
    pub fn inject(&self, id: u32, actor: &str, how: &str) {
        let fault = RequestBody::Fault { actor: actor.to_owned(), how: how.to_owned() };
        match RawClient::connect(self.client(id)).ask(fault) {
            ResponseBody::Injected => {}
            other => panic!("{actor} of node {id}: {other:?}"),
        }
    }

    /// Waits for a leader; returns it and how long that took.
    ///
    /// # Panics
    /// If none is elected.
    #[must_use]
    pub fn leader(&self) -> (u32, Duration) {
        within("there is a leader", DEADLINE, || {
            let up = self.ids().filter(|id| self.is_up(*id));
            let leads =
                up.filter_map(|id| self.status(id)).filter(|status| status.role == "leader");
            leads.max_by_key(|status| status.term).map(|status| status.node)
        })
    }

    /// A node that is up and does not lead.
    ///
    /// # Panics
    /// If there is none.
    #[must_use]
    pub fn follower(&self) -> u32 {
        let leader = self.leader().0;
        self.ids().find(|id| *id != leader && self.is_up(*id)).expect("a follower")
    }

    /// The folder of all nodes' files, which is removed with the cluster.
    #[must_use]
    pub fn path(&self) -> &Path {
        self.dir.as_ref().expect("the folder lives as long as the cluster").path()
    }

    fn log(&self, id: u32) -> PathBuf {
        self.path().join(format!("{id}.log"))
    }

    /// What the node wrote to its log in this life.
    #[must_use]
    pub fn text(&self, id: u32) -> String {
        let mut text = Vec::new();
        if let Ok(mut log) = File::open(self.log(id))
            && log.seek(SeekFrom::Start(self.nodes[&id].life)).is_ok()
        {
            let _ = log.read_to_end(&mut text);
        }
        String::from_utf8_lossy(&text).into_owned()
    }

    fn take(&mut self, id: u32) -> Child {
        self.nodes.get_mut(&id).and_then(|node| node.child.take()).expect("a node that is up")
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for child in self.nodes.values_mut().filter_map(|node| node.child.as_mut()) {
            let _ = child.kill();
            let _ = child.wait();
        }
        if std::thread::panicking() {
            for (id, node) in &self.nodes {
                let end = if node.child.is_some() { "was up" } else { "was down" };
                println!("node {id} {end}; the last that it said:");
                let text = self.text(*id);
                let lines: Vec<_> = text.lines().collect();
                lines[lines.len().saturating_sub(LAST_LINES)..]
                    .iter()
                    .for_each(|line| println!("    {line}"));
            }
        }
        if std::thread::panicking()
            && std::env::var_os("LOGLOG_TEST_KEEP").is_some()
            && let Some(dir) = self.dir.take()
        {
            println!("the nodes' files are kept in {}", dir.keep().display());
        }
    }
}
