//! Cluster: servers of one system, for as long as a run takes.
//!
//! Owns:   their processes and their folder. Both are gone when this is dropped, whatever ended the
//!         run.
//! Never:  ends a process that it has not started, or by a name.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use loglog_bench_kit::folder::Folder;
use loglog_bench_kit::process::Process;

/// How long a server may take to stop before it is killed: its data is thrown away, so
/// it loses nothing.
const STOP_WITHIN: Duration = Duration::from_secs(5);
/// Lines of a server's own words that go into an error.
const WORDS: usize = 8;

/// Servers, and where clients reach them. Fields go in this order: processes before what
/// they write to.
#[derive(Debug)]
pub struct Cluster {
    processes: Vec<Process>,
    pub clients: Vec<SocketAddr>,
    folder: Folder,
}

impl Cluster {
    pub fn new(within: &Path) -> Result<Self, String> {
        Ok(Self { processes: Vec::new(), clients: Vec::new(), folder: Folder::make(within)? })
    }

    pub fn path(&self) -> &Path {
        self.folder.path()
    }

    /// A folder of one node's own.
    pub fn node_path(&self, node: usize) -> Result<PathBuf, String> {
        let path = self.path().join(format!("node-{node}"));
        fs::create_dir(&path).map_err(|error| format!("{}: {error}", path.display()))?;
        Ok(path)
    }

    /// Starts one server; what it says goes to a file.
    pub fn start(&mut self, command: &mut Command) -> Result<(), String> {
        let log = self.path().join(format!("server-{}.log", self.processes.len() + 1));
        self.processes.push(Process::start(command, log)?);
        Ok(())
    }

    pub fn pids(&self) -> Vec<u32> {
        self.processes.iter().map(Process::id).collect()
    }

    /// Whether all of them still run. The error has their last words.
    pub fn alive(&mut self) -> Result<(), String> {
        for (at, process) in self.processes.iter_mut().enumerate() {
            if let Some(status) = process.exit_status() {
                return Err(format!(
                    "server {} ended ({status}):\n{}",
                    at + 1,
                    last_words(process)
                ));
            }
        }
        Ok(())
    }

    /// What every server said last.
    pub fn last_words(&self) -> String {
        self.processes.iter().map(last_words).collect::<Vec<_>>().join("\n")
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for process in &mut self.processes {
            process.terminate();
        }
        let deadline = Instant::now() + STOP_WITHIN;
        for process in &mut self.processes {
            while process.exit_status().is_none() && Instant::now() < deadline {
                std::thread::sleep(Duration::from_millis(5));
            }
        }
    }
}

fn last_words(process: &Process) -> String {
    let text = process.output();
    let lines: Vec<&str> = text.lines().collect();
    let words = &lines[lines.len().saturating_sub(WORDS)..];
    words.iter().map(|line| format!("    {line}")).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_leaves_nothing_behind() {
        let within = tempfile::tempdir().expect("a folder");
        let mut cluster = Cluster::new(within.path()).expect("made");
        let path = cluster.path().to_owned();
        cluster.start(Command::new("sleep").arg("600")).expect("started");
        assert_eq!(cluster.alive(), Ok(()));
        let pid = cluster.pids()[0];
        drop(cluster);
        assert!(!path.exists());
        assert!(!Path::new(&format!("/proc/{pid}")).exists());
    }

    #[test]
    fn a_server_that_ends_says_why() {
        let within = tempfile::tempdir().expect("a folder");
        let mut cluster = Cluster::new(within.path()).expect("made");
        cluster
            .start(Command::new("sh").args(["-c", "echo no luck >&2; exit 3"]))
            .expect("started");
        let error = loop {
            if let Err(error) = cluster.alive() {
                break error;
            }
        };
        assert!(error.contains("no luck") && error.contains('3'), "{error}");
        assert!(
            cluster
                .start(&mut Command::new("/nowhere/at/all"))
                .is_err_and(|e| e.contains("/nowhere/at/all"))
        );
    }
}
