//! Starts `loglogd` processes to measure. They end with the bench, and their files are removed.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use loglog_bench_kit::cluster::Layout;
use loglog_bench_kit::folder::Folder;
use loglog_bench_kit::process::Process;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use serde_json::Value;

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
    process: Process,
    client: String,
    admin: String,
}

impl OwnNodes {
    /// Starts nodes in a new directory below `data`, and waits until all of them serve.
    pub(crate) async fn start(plan: Plan, data: &Path) -> Outcome<Self> {
        let folder = Folder::make(data).map_err(Stop::failed)?;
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
        let layout = match self.plan.nodes {
            1 => Layout::on_any_port(),
            nodes => Layout::on_free_ports(nodes.into()).map_err(Stop::failed)?,
        };
        for number in 1..=self.plan.nodes {
            let node = self.spawn(number, &layout)?;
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

    fn spawn(&self, number: u16, layout: &Layout) -> Outcome<OwnNode> {
        let data = self.data(number);
        let mut settings =
            vec!["listen.admin=127.0.0.1:0".to_owned(), "log.format=json".to_owned()];
        settings.extend_from_slice(&self.plan.set);
        let mut command = layout.command(&self.program, number.into(), &data, &settings);
        let process =
            Process::start(&mut command, data.with_extension("log")).map_err(Stop::failed)?;
        Ok(OwnNode { process, client: String::new(), admin: String::new() })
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
        for node in &mut self.running {
            node.process.terminate();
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
            // In this order, so that the log of a node that has ended is complete.
            let ended = self.process.exit_status();
            let log = self.process.output();
            if let Some(record) = serving(&log) {
                let text = |name: &str| record[name].as_str().unwrap_or_default().to_owned();
                (self.client, self.admin) = (text("clients"), text("admin"));
                return Ok(());
            }
            if let Some(status) = ended {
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

    async fn ended(&mut self, deadline: Instant) -> Outcome {
        while self.process.exit_status().is_none() {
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
