//! What the tests of retention, archives and copies share.

pub(crate) mod bucket;
pub(crate) mod copy;
pub(crate) mod retention;
pub(crate) mod s3;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use loglog::{Client, Entry, Length, Offset, PipelineOptions, block_on};
use loglog_integration_tests::daemon::signal;
use loglog_integration_tests::wait::within;
use loglog_integration_tests::{Cluster, Daemon, DaemonOptions, Layout};
use tempfile::TempDir;

use crate::kit::LOGLOGD;

pub(crate) const DEADLINE: Duration = Duration::from_secs(90);

/// A folder for nodes and archives.
pub(crate) struct Scratch(pub(crate) TempDir);

impl Scratch {
    pub(crate) fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    pub(crate) fn path(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }

    /// Starts a node in the folder `name`, with segments of 64 KiB.
    pub(crate) fn node(&self, name: &str, settings: &[&str]) -> (Daemon, Client) {
        let all = ["data.free_min=1 MiB", "segment.bytes_max=64 KiB", "listen.peer="];
        let options = DaemonOptions::new(LOGLOGD, self.path(name));
        let node = all.iter().chain(settings).fold(options, |all, it| all.set(it)).start();
        let log = block_on(Client::connect(node.address())).unwrap();
        (node, log)
    }
}

/// Three nodes with segments of 1 MiB, and a limit.
pub(crate) fn cluster(bytes_max: &str) -> (Cluster, Client) {
    let mut layout = Layout::new(LOGLOGD, 3);
    for place in layout.places.values_mut() {
        place.environment.insert("LOGLOGD_KEEP__BYTES_MAX".to_owned(), bytes_max.to_owned());
    }
    let cluster = Cluster::form(layout);
    let log = block_on(Client::connect(&cluster.clients().join(","))).unwrap();
    (cluster, log)
}

/// `loglog` with the words of `line`.
pub(crate) fn command(line: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_loglog"));
    command.args(line.split(' ')).stdin(Stdio::null());
    command
}

/// All that a command prints, which must end with this exit code.
#[track_caller]
pub(crate) fn ends_with(code: i32, command: &mut Command) -> String {
    let output = command.output().unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(code), "{command:?}: {text:.2000}");
    text
}

/// Runs `loglog` with an expected exit code and a format string.
macro_rules! run {
    ($code:literal, $($line:tt)+) => { ends_with($code, &mut command(&format!($($line)+))) };
}
pub(crate) use run;

/// A process that must not end by itself. It is killed with this value.
pub(crate) struct Background(pub(crate) Child);

impl Background {
    pub(crate) fn start(command: &mut Command) -> Self {
        Self(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        let ended = self.0.try_wait().unwrap();
        let _ = self.0.kill();
        self.0.wait().unwrap();
        assert!(ended.is_none() || std::thread::panicking(), "it has ended: {ended:?}");
    }
}

/// A process that is to end on a signal. It is killed with this value.
pub(crate) struct Running(pub(crate) Child);

impl Running {
    pub(crate) fn start(command: &mut Command) -> Self {
        Self(command.spawn().unwrap())
    }

    pub(crate) fn ended(&mut self) -> ExitStatus {
        within("it ends", DEADLINE, || self.0.try_wait().unwrap()).0
    }

    /// Sends SIGTERM, and expects this exit code.
    #[track_caller]
    pub(crate) fn stop(mut self, code: i32) {
        signal(self.0.id(), "TERM");
        assert_eq!(self.ended().code(), Some(code));
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Appends these numbers in entries of 1 KiB, 16 at a time, and returns the log's end.
pub(crate) fn append(log: &Client, numbers: Range<u64>) -> Offset {
    block_on(async {
        let pipeline = log.pipeline(PipelineOptions::default().entries_max(16));
        let mut last = None;
        for number in numbers {
            last = Some(pipeline.append(format!("{number:0992}")).await.unwrap());
        }
        last.unwrap().await.unwrap().end
    })
}

pub(crate) fn number(entry: &Entry) -> u64 {
    str::from_utf8(&entry.payload).unwrap().parse().unwrap()
}

pub(crate) fn entries(log: &Client) -> Vec<Entry> {
    let mut entries = log.entries(..);
    std::iter::from_fn(|| block_on(entries.next())).map(Result::unwrap).collect()
}

pub(crate) fn numbers(log: &Client) -> Vec<u64> {
    entries(log).iter().map(number).collect()
}

pub(crate) fn start(log: &Client) -> u64 {
    block_on(log.ends()).unwrap().start.get()
}

pub(crate) fn raw(log: &Client, range: Range<Offset>) -> Vec<u8> {
    let mut bytes = Vec::new();
    while let at = range.start + Length::of(bytes.len())
        && at < range.end
    {
        let read = block_on(log.read(at, range.end - at)).unwrap().bytes;
        assert!(!read.is_empty(), "the log ends at {at}");
        bytes.extend_from_slice(&read);
    }
    bytes
}

/// The files in a folder whose names end so, in order.
pub(crate) fn files(dir: impl AsRef<Path>, ending: &str) -> Vec<PathBuf> {
    let all = std::fs::read_dir(dir).into_iter().flatten().map(|file| file.unwrap().path());
    let mut files: Vec<_> = all.filter(|path| path.to_str().unwrap().ends_with(ending)).collect();
    files.sort();
    files
}
