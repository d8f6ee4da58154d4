//! What a test names: a state machine, programs, invariants.

use std::error::Error;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;

use loglog_client::Client;

type Running = Pin<Box<dyn Future<Output = Result<(), Box<dyn Error>>>>>;
pub(super) type Program = Arc<dyn Fn(Host) -> Running + Send + Sync>;

/// What a program finds where it runs.
#[derive(Clone, Debug)]
pub struct Host {
    /// A client of the log. It gives an append up after a short time, so that its outcome is often
    /// unknown.
    pub log: Client,
    /// Which of the programs this is, from 1 on. It stays the same when the program is started
    /// again.
    pub number: u32,
    /// A directory for this program. Its files are still there when the program is started again.
    pub dir: PathBuf,
}

/// All of it.
pub(super) struct Plan<S> {
    /// Makes the state before the first entry.
    pub(super) new: Box<dyn Fn() -> S + Send + Sync>,
    pub(super) programs: Vec<Program>,
    pub(super) invariants: Vec<Invariant<S>>,
    /// The service whose commands the state gets, in place of plain entries.
    pub(super) service: Option<ServicePlan<S>>,
}

pub(super) struct ServicePlan<S> {
    pub(super) name: String,
    pub(super) version: u32,
    pub(super) is_timed: bool,
    /// The encoded output of the last command, which a repeat of its request gets.
    pub(super) last_output: fn(&S) -> &[u8],
}

pub(super) struct Invariant<S> {
    pub(super) name: String,
    pub(super) holds: Box<dyn Fn(&S) -> bool + Send + Sync>,
}
