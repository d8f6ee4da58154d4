//! The nodes and clients of commit 4857736, whose protocols and files later commits changed.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use loglog_integration_tests::{Cluster, until};
use serde_json::Value;

use super::{DEADLINE, programs_of};
use crate::kit::python::has_msgpack;
use crate::kit::{LOGLOG, LOGLOGD, loglog, root};

const COMMIT: &str = "4857736";

/// A client's process, whose output goes into a file.
struct Running {
    child: Child,
    output: PathBuf,
}

impl Running {
    fn start(command: &mut Command, output: PathBuf) -> Self {
        let file = File::create(&output).unwrap();
        Self { child: command.stdin(Stdio::piped()).stdout(file).spawn().unwrap(), output }
    }

    /// The lines that it has completed.
    fn lines(&self) -> Vec<String> {
        let text = fs::read_to_string(&self.output).unwrap();
        text[..text.rfind('\n').unwrap_or(0)].lines().map(str::to_owned).collect()
    }

    fn prints(&self, more: usize) {
        let wanted = self.lines().len() + more;
        until("a client goes on", DEADLINE, || self.lines().len() >= wanted);
    }

    fn succeeds(&mut self) {
        drop(self.child.stdin.take());
        until("a client ends", DEADLINE, || self.child.try_wait().unwrap().is_some());
        assert!(self.child.wait().unwrap().success());
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// `loglog append`, which is given lines until it is told to stop.
struct Writer {
    running: Running,
    name: String,
    stop: Arc<AtomicBool>,
}

impl Writer {
    fn start(programs: &Path, cluster: &Cluster, name: &str) -> Self {
        let mut command = client(programs, cluster, &["append"]);
        let mut running = Running::start(&mut command, cluster.path().join(name));
        let (mut input, stop) = (running.child.stdin.take().unwrap(), Arc::<AtomicBool>::default());
        let (is_stopped, own) = (Arc::clone(&stop), name.to_owned());
        std::thread::spawn(move || {
            let mut numbers = (0..1_000_000).take_while(|_| !is_stopped.load(Ordering::Relaxed));
            numbers.try_for_each(|number| {
                // Paces the load, so that the log stays small.
                if number % 10 == 0 {
                    std::thread::sleep(std::time::Duration::from_millis(5));
                }
                writeln!(input, "{}", line(&own, number))
            })
        });
        Self { running, name: name.to_owned(), stop }
    }

    fn acknowledged(&self) -> Vec<(u64, String)> {
        let offsets = self.running.lines().into_iter().map(|offset| offset.parse().unwrap());
        offsets.zip(0..).map(|(offset, number)| (offset, line(&self.name, number))).collect()
    }
}

/// Every twentieth is large enough to be uploaded.
fn line(name: &str, number: usize) -> String {
    format!("{name} {number} {}", "x".repeat(if number.is_multiple_of(20) { 5000 } else { 300 }))
}

fn client(programs: &Path, cluster: &Cluster, arguments: &[&str]) -> Command {
    let mut command = Command::new(programs.join("loglog"));
    command.args(["--endpoints", &cluster.clients().join(",")]).args(arguments);
    command
}

fn output_of(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The payloads in the output of `read --json`, by their offsets. None may be there twice.
fn entries(json: &str) -> BTreeMap<u64, String> {
    let entry = |line| {
        let entry: Value = serde_json::from_str(line).unwrap();
        (entry["offset"].as_u64().unwrap(), entry["payload"].as_str().unwrap().to_owned())
    };
    let entries: BTreeMap<_, _> = json.lines().map(entry).collect();
    assert_eq!(entries.values().collect::<BTreeSet<_>>().len(), json.lines().count());
    entries
}

fn verify(cluster: &Cluster, flags: &[&str]) -> String {
    let directories = cluster.ids().map(|id| cluster.data(id));
    output_of(Command::new(LOGLOG).arg("verify").args(flags).args(directories))
}

/// Lets the old programs write and trim in several terms, and kills them under load. Returns the
/// acknowledged entries from the last trim on.
fn write_and_kill(programs: &Path, cluster: &mut Cluster) -> Vec<(u64, String)> {
    let writers = ["a", "b", "c"].map(|name| Writer::start(programs, cluster, name));
    let go_on = || writers.iter().for_each(|writer| writer.running.prints(1000));
    let mut trimmed = 0;
    for id in cluster.ids().collect::<Vec<_>>().into_iter().cycle().take(3) {
        go_on();
        trimmed = writers[0].acknowledged().last().unwrap().0;
        cluster.kill(id);
        cluster.restart(id);
        go_on();
        output_of(&mut client(programs, cluster, &["trim", "--before", &trimmed.to_string()]));
    }
    cluster.ids().for_each(|id| cluster.kill(id));
    let acknowledged = writers.iter().flat_map(Writer::acknowledged);
    acknowledged.filter(|(offset, _)| *offset >= trimmed).collect()
}

fn opens_whole_and_takes_in_a_node(mut cluster: Cluster, acknowledged: &[(u64, String)]) {
    let migrations = |cluster: &Cluster, id| cluster.text(id).matches("migrated the dir").count();
    cluster.install(Path::new(LOGLOGD));
    let (ids, endpoints) = (cluster.ids().collect::<Vec<_>>(), cluster.clients().join(","));
    for id in cluster.ids() {
        if !cluster.is_up(id) {
            cluster.launch(id);
        }
    }
    cluster.all_serve();
    loglog(&endpoints, &["append"], b"after the upgrade\n");
    assert!(ids.iter().all(|id| migrations(&cluster, *id) == 1));
    for file in fs::read_dir(cluster.data(1)).unwrap().map(Result::unwrap) {
        assert!(file.metadata().ok().is_none_or(|it| it.mode() & 0o077 == 0), "S7: {file:?}");
    }

    let new = ids.last().unwrap() + 1;
    cluster.join(new);
    cluster.take_in(new);
    loglog(&endpoints, &["upgrade"], b"");
    loglog(&endpoints, &["append"], b"at the newest level\n");
    cluster.stop(1);
    cluster.restart(1);
    let (end, _) = cluster.converge();
    assert_eq!(migrations(&cluster, 1), 0);
    for id in cluster.ids() {
        assert!(cluster.status(id).unwrap().start > 0, "node {id} has trimmed");
        let entries = entries(&loglog(cluster.client(id), &["read", "--json"], b""));
        assert!(acknowledged.iter().all(|(offset, line)| entries.get(offset) == Some(line)));
        assert_eq!(entries.values().last().unwrap(), "at the newest level");
    }
    let files = cluster.assert_identical_files(end);
    cluster.ids().for_each(|id| cluster.stop(id));
    let verdict = verify(&cluster, &["--compare"]);
    println!("{} entries at their offsets, {files} equal files\n{verdict}", acknowledged.len());
}

#[test]
fn a_single_node_that_was_killed_opens_whole() {
    let Some(programs) = programs_of(COMMIT) else { return };
    let mut cluster = Cluster::alone(programs.join("loglogd"));
    let acknowledged = write_and_kill(&programs, &mut cluster);
    let (data, backup) = (cluster.data(1), cluster.path().join("backup"));
    let offline = |arguments: &[&OsStr]| output_of(Command::new(LOGLOG).args(arguments));
    let read = entries(&offline(&["read".as_ref(), "--json".as_ref(), data.as_ref()]));
    assert!(acknowledged.iter().all(|(offset, line)| read.get(offset) == Some(line)));
    offline(&["backup".as_ref(), data.as_ref(), backup.as_ref()]);
    assert!(verify(&cluster, &[]).contains("the next start migrates it"));
    opens_whole_and_takes_in_a_node(cluster, &acknowledged);
}

#[test]
fn a_start_that_migrates_and_then_finds_damage_says_both() {
    let Some(programs) = programs_of(COMMIT) else { return };
    let mut cluster = Cluster::alone(programs.join("loglogd"));
    let writer = Writer::start(&programs, &cluster, "a");
    writer.running.prints(5000);
    cluster.stop(1);
    let first = File::options().write(true).open(cluster.data(1).join("0000000000000000.seg"));
    first.unwrap().write_all_at(b"damage", 1000).unwrap();
    cluster.install(Path::new(LOGLOGD));
    cluster.launch(1);
    assert!(!cluster.ended(1).success());
    let text = cluster.text(1);
    assert!(cluster.says(1, "migrated the directory") && text.contains("is damaged"), "{text}");
}

#[test]
fn a_cluster_that_was_killed_opens_whole() {
    let Some(programs) = programs_of(COMMIT) else { return };
    let mut cluster = Cluster::start(programs.join("loglogd"), 3);
    let acknowledged = write_and_kill(&programs, &mut cluster);

    // Somebody tries one node after the other.
    cluster.restart(2);
    cluster.install(Path::new(LOGLOGD));
    cluster.restart(1);
    for message in ["refused a peer", "a peer refuses this node"] {
        let says_why = |it: &Value| {
            it["msg"] == message && it["why"].to_string().contains("stop all nodes, replace the")
        };
        until("the new node names the cure", DEADLINE, || cluster.records(1).iter().any(says_why));
    }
    cluster.kill(2);
    verify(&cluster, &["--compare"]);
    opens_whole_and_takes_in_a_node(cluster, &acknowledged);
}

#[test]
fn its_clients_append_read_and_follow_while_leaders_are_killed() {
    let Some(programs) = programs_of(COMMIT).filter(|_| has_msgpack()) else { return };
    let mut cluster = Cluster::start(LOGLOGD, 3);
    // The Python client learns the members only when it connects, and a node names none before it
    // has had a leader.
    until("node 1 has a leader", DEADLINE, || {
        cluster.status(1).is_some_and(|it| it.leader.is_some())
    });
    let module = format!("{COMMIT}:integration-tests/client.py");
    let module = output_of(Command::new("git").current_dir(root()).args(["show", &module]));
    fs::write(cluster.path().join("client.py"), module).unwrap();
    let python = |job: &str| {
        let mut command = Command::new("python3");
        command.arg(root().join("integration-tests/tests/soak/upgrades/old_client.py"));
        command.env("PYTHONPATH", cluster.path()).args([job, cluster.client(1)]);
        Running::start(&mut command, cluster.path().join(job))
    };
    let (mut appending, following) = (python("append"), python("follow"));
    let mut tail = client(&programs, &cluster, &["tail", "--follow", "-n", "1000000"]);
    let tail = Running::start(&mut tail, cluster.path().join("tail"));
    let mut writer = Writer::start(&programs, &cluster, "a");
    let go_on = || [&writer.running, &appending, &following, &tail].map(|it| it.prints(200));
    for _ in 0..3 {
        go_on();
        let (leader, _) = cluster.leader();
        cluster.kill(leader);
        go_on();
        cluster.restart(leader);
    }
    writer.stop.store(true, Ordering::Relaxed);
    writer.running.succeeds();
    appending.succeeds();

    let placed = |lines: Vec<String>| {
        let split =
            |line: &String| line.split_once(' ').map(|(at, it)| (at.parse(), it.to_owned()));
        lines.iter().filter_map(split).map(|(at, it)| (at.unwrap(), it)).collect::<Vec<(u64, _)>>()
    };
    let mut acknowledged = [writer.acknowledged(), placed(appending.lines())].concat();
    acknowledged.sort();
    let _ = cluster.converge();
    let read = entries(&output_of(&mut client(&programs, &cluster, &["read", "--json"])));
    assert!(read.into_iter().eq(acknowledged.iter().cloned()), "each entry is there once");
    let have_all = || [&following, &tail].iter().all(|it| it.lines().len() >= acknowledged.len());
    until("both followers have everything", DEADLINE, have_all);
    assert!(placed(following.lines()) == acknowledged);
    assert!(tail.lines().iter().eq(acknowledged.iter().map(|(_, line)| line)));
    println!("{} entries, {} of them from Python", acknowledged.len(), appending.lines().len());

    // The old client's own checks, which expect to be alone.
    drop((following, tail));
    let mut own = Command::new("python3");
    let own = output_of(own.arg(cluster.path().join("client.py")).arg(cluster.client(1)));
    assert!(own.contains("all held"), "{own}");
}
