//! Starts `loglogd` processes to measure. They end with the bench, and their files are removed.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use loglog_cli_common::exit::{Exit, Outcome, Stop};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::folder::Folder;
use crate::ports::Ports;

/// How often to start a cluster again because another program took one of its ports.
const TRIES: usize = 5;
/// The limit for an orderly stop.
const END: Duration = Duration::from_secs(60);
/// How often to check a node.
const LOOK: Duration = Duration::from_millis(1);

/// What to start.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) nodes: u16,
    /// `--set` of each node.
    pub(crate) set: Vec<String>,
    /// How long they may take to recover and to serve.
    pub(crate) patience: Duration,
}

/// Dropping it kills the processes; [`OwnNodes::stop`] stops them in order.
#[derive(Debug)]
pub(crate) struct OwnNodes {
    // Dropped before the directory, which is removed when no process writes to it any more.
    running: Vec<OwnNode>,
    folder: Folder,
    plan: Plan,
    program: PathBuf,
}

#[derive(Debug)]
struct OwnNode {
    child: Child,
    log: PathBuf,
    client: String,
    admin: String,
}

impl OwnNodes {
    /// Starts nodes in a new directory below `data`, and waits until all of them serve.
    pub(crate) async fn start(plan: Plan, data: &Path) -> Outcome<Self> {
        let folder = Folder::make(data)?;
        let mut nodes = Self { running: Vec::new(), folder, plan, program: program()? };
        nodes.start_again().await?;
        Ok(nodes)
    }

    /// Starts nodes again that were stopped or killed.
    pub(crate) async fn start_again(&mut self) -> Outcome {
        for tries in 1.. {
            match self.try_start().await {
                Err(Stop::Failure(_, message)) if is_taken(&message) && tries < TRIES => {
                    self.running.clear();
                    // A cluster forms only with all its nodes.
                    for number in 1..=self.plan.nodes {
                        let _ = std::fs::remove_dir_all(self.data(number));
                    }
                }
                outcome => return outcome,
            }
        }
        Ok(())
    }

    async fn try_start(&mut self) -> Outcome {
        let ports = Ports::choose(self.plan.nodes)?;
        for number in 1..=self.plan.nodes {
            let node = self.spawn(number, &ports)?;
            self.running.push(node);
        }
        let deadline = Instant::now() + self.plan.patience;
        for node in &mut self.running {
            node.serves(deadline).await?;
        }
        Ok(())
    }

    fn data(&self, number: u16) -> PathBuf {
        self.folder.path().join(number.to_string())
    }

    fn spawn(&self, number: u16, ports: &Ports) -> Outcome<OwnNode> {
        let log = self.data(number).with_extension("log");
        let failed =
            |what: &Path, error| Stop::failed(format!("cannot run {}: {error}", what.display()));
        let words = File::create(&log).map_err(|error| failed(&log, error))?;
        let mut command = Command::new(&self.program);
        let dir = format!("data.dir={}", self.data(number).display());
        for setting in ports.settings(number).iter().chain([&dir]).chain(&self.plan.set) {
            command.arg("--set").arg(setting);
        }
        // Variables for a daemon would apply to all of them.
        for (name, _) in std::env::vars_os() {
            if name.to_str().is_some_and(|name| name.starts_with("LOGLOGD_")) {
                command.env_remove(name);
            }
        }
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(words);
        let child = command.spawn().map_err(|error| failed(&self.program, error))?;
        Ok(OwnNode { child, log, client: String::new(), admin: String::new() })
    }

    /// The client addresses, separated by commas.
    pub(crate) fn endpoints(&self) -> String {
        self.running.iter().map(|node| node.client.as_str()).collect::<Vec<_>>().join(",")
    }

    /// The admin endpoints.
    pub(crate) fn admins(&self) -> Vec<String> {
        self.running.iter().map(|node| node.admin.clone()).collect()
    }

    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Stops the nodes in order.
    pub(crate) async fn stop(&mut self) -> Outcome {
        for node in &self.running {
            node.signal(Signal::TERM);
        }
        let deadline = Instant::now() + END;
        for node in &mut self.running {
            node.ended(deadline).await?;
        }
        self.running.clear();
        Ok(())
    }

    /// As `kill -9`.
    pub(crate) fn kill(&mut self) {
        self.running.clear();
    }
}

impl OwnNode {
    /// Waits until the node serves, and notes its addresses.
    async fn serves(&mut self, deadline: Instant) -> Outcome {
        loop {
            let log = std::fs::read_to_string(&self.log).unwrap_or_default();
            if let Some(record) = serving(&log) {
                let text = |name: &str| record[name].as_str().unwrap_or_default().to_owned();
                (self.client, self.admin) = (text("clients"), text("admin"));
                return Ok(());
            }
            if let Ok(Some(status)) = self.child.try_wait() {
                let last = last_words(&log);
                let exit = if status.code() == Some(Exit::Usage as i32) {
                    Exit::Usage
                } else {
                    Exit::Failed
                };
                return Err(Stop::new(
                    exit,
                    format!("a node of the bench ended with {status}: {last}"),
                ));
            }
            if Instant::now() > deadline {
                let last = last_words(&log);
                return Err(Stop::new(
                    Exit::Unavailable,
                    format!("a node of the bench did not start in time: {last}"),
                ));
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    fn signal(&self, signal: Signal) {
        // The process may have ended by itself.
        if let Some(pid) = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw) {
            let _ = kill_process(pid, signal);
        }
    }

    async fn ended(&mut self, deadline: Instant) -> Outcome {
        while let Ok(None) = self.child.try_wait() {
            if Instant::now() > deadline {
                return Err(Stop::failed(
                    "a node of the bench did not stop in time and was killed",
                ));
            }
            tokio::time::sleep(LOOK).await;
        }
        Ok(())
    }
}

impl Drop for OwnNode {
    fn drop(&mut self) {
        // Both fail if it has ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn is_taken(message: &str) -> bool {
    message.contains("in use")
}

/// `loglogd` is in the same directory as this program.
fn program() -> Outcome<PathBuf> {
    let own = std::env::current_exe()
        .map_err(|error| Stop::failed(format!("cannot find this program's own path: {error}")))?;
    let path = own.with_file_name("loglogd");
    if path.exists() {
        Ok(path)
    } else {
        Err(Stop::failed(format!(
            "--nodes needs loglogd beside this program: there is no {}",
            path.display()
        )))
    }
}

/// The log line with which a node begins to serve.
fn serving(log: &str) -> Option<Value> {
    let line = log.lines().find(|line| line.contains("\"serving\""))?;
    serde_json::from_str(line).ok()
}

/// Why a node ended: the last line for people, or else the last line.
fn last_words(log: &str) -> &str {
    let plain = log.lines().rfind(|line| line.starts_with("loglogd: "));
    plain.or(log.lines().next_back()).unwrap_or("it logged nothing")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_node_says_is_found() {
        let log = "{\"msg\":\"configured\"}\n{\"msg\":\"serving\",\"clients\":\"a:1\",\"admin\":\"a:2\"}\nloglogd: no\n";
        assert_eq!(serving(log).unwrap()["clients"], "a:1");
        assert_eq!(last_words(log), "loglogd: no");
        assert_eq!(last_words("x\ny\n"), "y");
        assert!(serving("{\"msg\":\"serving\"").is_none(), "half a line");
    }
}
