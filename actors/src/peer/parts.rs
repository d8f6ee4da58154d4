//! Parts: what the connections of peers, and the fetcher, work with.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Instant;

use loglog_core::replication::turns::Turns;
use loglog_ingress::seldom::Seldom;
use loglog_runtime::faults::Faults;
use loglog_runtime::handle::Handle;
use loglog_runtime::supervisor::Supervisor;
use loglog_runtime::thread::ThreadHandle;
use parking_lot::Mutex;

use super::SharedIdentity;
use super::lending::Lending;
use super::links::Links;
use super::pace::Pace;
use super::slots::PeerSlots;
use super::traffic::PeerTraffic;
use crate::log::upload_buffer::UploadBuffer;
use crate::messages::{ConsensusSlot, FetcherSlot};
use crate::view::LogView;

/// What peer connections work with.
#[derive(Clone)]
pub struct PeerParts {
    /// Who we are to them.
    pub identity: SharedIdentity,
    /// The consensus of the moment.
    pub consensus: ConsensusSlot,
    /// Where copies are read.
    pub view: Arc<LogView>,
    /// Spawns their actors.
    pub supervisor: Supervisor,
    /// In this thread.
    pub thread: ThreadHandle,
    pub next: Arc<AtomicU64>,
    /// Answers to those who speak to us.
    pub links: Arc<Links>,
    /// How many there may be.
    pub slots: Arc<PeerSlots>,
    /// Which refusals are logged.
    pub refusals: Arc<Seldom>,
    /// Counts the log bytes that go to and fro.
    pub traffic: Arc<PeerTraffic>,
    /// Where payloads wait for their place.
    pub uploads: Handle<UploadBuffer>,
    /// Where the upload buffer finds the fetcher.
    pub fetcher: FetcherSlot,
    /// How fast this node copies what it missed.
    pub pace: Pace,
    /// Who is sent a large batch first.
    pub turns: Arc<Mutex<Turns>>,
    pub(crate) lending: Arc<Lending>,
    /// From when on the times of the turns count.
    pub began: Instant,
    pub faults: Faults,
}
