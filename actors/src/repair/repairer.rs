//! Repairer: repairs a damaged log from the other nodes, while consensus is not there (S10).
//!
//! ```text
//!   open ─► a gap ─► ask every peer ─► core::repair decides ─┬─► copy ─┐
//!     ▲                                ▲                     ├─► cut ──┤
//!     │                                └─ without the peers ─┤ failed  │
//!     │                                                      └─► wait  │ 0.2 s … 2 s
//!     └────────────────────────────────────────────────────────────────┘
//! ```
//!
//! Owns:   the directory, between a recovery that refused and the next one; connections to peers,
//!         for asking only.
//! Keeps:  this node neither votes nor leads meanwhile: it has no consensus. What is copied is
//!         checked on both sides (S34); the damaged file is kept aside (S7). It can be dropped at
//!         any moment: what was not put in place by then is begun again.
//! Never:  decides what fills a gap.

use std::sync::Arc;
use std::time::{Duration, Instant};

use loglog_core::recovery::repair::{self, PeerAnswer, Step, Why};
use loglog_core::recovery::witnesses::Witnesses;
use loglog_core::replication::sources::Rounds;
use loglog_core::replication::transfer::Transfer;
use loglog_proto::error::Code;
use loglog_proto::health::Trouble;
use loglog_proto::{Index, LogId, Offset, RaftId};
use loglog_runtime::workers;
use loglog_storage::{
    DataDir, Gap, IoFailure, OpenError, OpenOptions, Repair, RepairError, ScanError,
};
use slog::{Logger, info, warn};

use super::source::{BulkError, BulkSource};
use super::sources::BulkSources;
use crate::failure::RecoveryError;
use crate::log::storage_group::log_migration;
use crate::measures::Measures;
use crate::peer::SharedIdentity;
use crate::view::LogView;

const REPAIRING: &str = "the log is damaged: repairing it from the other nodes; until that is done \
    this node neither votes nor leads";

/// How long a gap is left alone that a repair has not changed. Each repair copies up to a segment.
const USELESS_REPAIR_WAIT: Duration = Duration::from_secs(60);

/// The pause after a copy that was dropped because it ends before bytes that the disk cannot read.
const UNREADABLE_WAIT: Duration = Duration::from_secs(30);
const UNREADABLE: &str = "the disk cannot read bytes that no other node gives: check the disk. \
    Only if they are lost, start once with data.accept_loss = true";

const DISPROVED: &str = "the other nodes proved that it was never committed";
const HELD_BY_TOO_FEW: &str = "too few voters hold it for it to have been committed";
const GIVEN_UP: &str = "data.accept_loss gives it up, and it may have been acknowledged";

/// What may be done about damage that no other node repairs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Alternative {
    /// They may need what is damaged here, so only an end above the mark can be given up.
    pub(crate) has_other_voters: bool,
    pub(crate) accepts_loss: bool,
}

pub(crate) struct Repairer {
    dir: Arc<DataDir>,
    options: OpenOptions,
    alternative: Alternative,
    identity: SharedIdentity,
    /// These are asked what they hold.
    peers: Vec<BulkSource>,
    sources: BulkSources,
    measures: Arc<Measures>,
    /// Another node has trimmed what lies before.
    trimmed: Offset,
    /// What has come of the batch that is copied next.
    transfer: Transfer,
    /// Why the log is cut at `options.uncommitted_from`.
    cut_reason: &'static str,
    /// When a copy was last dropped because of bytes that the disk cannot read.
    unreadable_since: Option<Instant>,
    view: Arc<LogView>,
    log: Logger,
}

/// What has come of a gap so far.
struct CopyProgress {
    repair: Option<Repair>,
    /// The node that gave the last chunk.
    node: u32,
    /// The first batch that has not come.
    next: Index,
    is_complete: bool,
}

/// Why a step, or a copy, came to nothing.
enum Failed {
    /// Ask again, or another peer.
    Later(String),
    /// There is no going on.
    Final(RecoveryError),
}

impl From<RepairError> for Failed {
    fn from(error: RepairError) -> Self {
        match error {
            RepairError::Failed(failure) if !failure.is_shortage() => Self::Final(failed(failure)),
            error => Self::Later(error.to_string()),
        }
    }
}

fn failed(failure: IoFailure) -> RecoveryError {
    RecoveryError::Open(OpenError::Io(failure))
}

impl Repairer {
    /// A repairer for this refusal of a recovery; none where it is no damage, or there are no other
    /// nodes to ask.
    pub(crate) fn new(
        dir: Arc<DataDir>,
        mut options: OpenOptions,
        alternative: Alternative,
        refused: &RecoveryError,
        identity: &SharedIdentity,
        (view, measures): (Arc<LogView>, Arc<Measures>),
        log: &Logger,
    ) -> Option<Self> {
        match refused {
            RecoveryError::Corrupt(_) => {}
            RecoveryError::Scan(ScanError::Corrupt { offset, .. }) => {
                options.scan_from = Some(*offset)
            }
            _ => return None,
        }
        let peers = BulkSource::all(identity);
        if peers.is_empty() {
            return None;
        }
        warn!(log, "{}", REPAIRING; "damage" => %refused.damage(), "peers" => peers.len());
        let cure = "keep the other nodes running, and check this disk";
        view.publish_wait(Trouble::warning("log_repairing", "log", REPAIRING, cure));
        let transfer = Transfer::new(Index::ZERO, Offset::ZERO);
        Some(Self {
            dir,
            options,
            alternative,
            identity: Arc::clone(identity),
            peers,
            sources: BulkSources::new(identity, None),
            measures,
            trimmed: Offset::ZERO,
            transfer,
            cut_reason: "",
            unreadable_since: None,
            view,
            log: log.clone(),
        })
    }

    /// Repairs until the log opens, or nobody helps and the loss is accepted. Returns how far other
    /// nodes have trimmed the log, if they lack a damaged part for that reason: it stays damaged.
    ///
    /// # Errors
    /// [`RecoveryError`] for what no other node can repair.
    pub(crate) async fn run(mut self) -> Result<Offset, RecoveryError> {
        let (mut rounds, mut repaired) = (Rounds::default(), None);
        while let Some(gap) = self.open().await? {
            if repaired.take().is_some_and(|before| before == gap) {
                self.waits(&gap, "a repair from another node has changed nothing");
                actix_rt::time::sleep(USELESS_REPAIR_WAIT).await;
            }
            let (before, was_trimmed) = (self.transfer.reached(), self.trimmed > gap.offset);
            match self.step(&gap).await {
                Ok(()) => (rounds, repaired) = (Rounds::default(), Some(gap)),
                Err(Failed::Final(error)) => return Err(error),
                Err(Failed::Later(_)) if self.trimmed > gap.offset && !was_trimmed => {
                    info!(self.log, "the other nodes have trimmed what is damaged here";
                        "from" => gap.offset.get(), "they_begin_at" => self.trimmed.get());
                    // Found only because it was looked for: the log opens with it.
                    self.options.scan_from = None;
                    if let Some(known) = &mut self.options.known {
                        known.suspect = known.durable;
                    }
                }
                Err(Failed::Later(why)) => {
                    if self.transfer.reached() != before {
                        rounds = Rounds::default();
                    }
                    self.waits(&gap, &why);
                    if self.alternative.accepts_loss && rounds.are_long() {
                        if !self.alternative.has_other_voters {
                            return Ok(self.trimmed);
                        }
                        if self.may_be_given_up(&gap) {
                            self.cut_in_doubt(&gap, GIVEN_UP);
                        }
                    }
                    actix_rt::time::sleep(rounds.wait()).await;
                    // Reconnects, since the members and their `PeerAccepted` may have changed.
                    self.peers = BulkSource::all(&self.identity);
                }
            }
        }
        info!(self.log, "the log is repaired");
        Ok(self.trimmed)
    }

    /// The first gap; none if the log opens.
    async fn open(&mut self) -> Result<Option<Box<Gap>>, RecoveryError> {
        loop {
            match self.try_open().await {
                Err(error) if error.wait_for_descriptors(&self.log).await => {}
                opened => return opened,
            }
        }
    }

    async fn try_open(&mut self) -> Result<Option<Box<Gap>>, RecoveryError> {
        let (dir, options) = (Arc::clone(&self.dir), self.options);
        let opened = blocking(move || dir.open(options).map(|recovered| recovered.report));
        let report = match opened.await? {
            Ok(report) => report,
            Err(OpenError::Corrupt { gap, .. }) => return Ok(Some(gap)),
            Err(error) => return Err(RecoveryError::Open(error)),
        };
        log_migration(&self.log, &report);
        let aside = &report.side_files;
        if let Some(cut) = &report.disproved {
            self.measures.repaired();
            warn!(self.log, "cut the damaged end of the log: {}", self.cut_reason;
                "from" => cut.from.get(), "bytes" => cut.bytes, "kept_aside" => ?aside);
        } else if let Some(at) = report.torn_at {
            warn!(self.log, "cut an unfinished write behind what was repaired";
                "from" => at.get(), "bytes" => report.torn_bytes, "kept_aside" => ?aside,
                "may_have_been_acknowledged" => report.may_have_been_acknowledged);
        } else if !aside.is_empty() {
            info!(self.log, "moved files aside that the log does not need"; "kept_aside" => ?aside);
        }
        Ok(None)
    }

    fn waits_for_disk(&self) -> bool {
        self.unreadable_since.is_some_and(|since| since.elapsed() < UNREADABLE_WAIT)
    }

    async fn step(&mut self, gap: &Gap) -> Result<(), Failed> {
        if self.waits_for_disk() {
            return Err(Failed::Later(UNREADABLE.to_owned()));
        }
        let (mut answers, silent) = self.ask(gap).await;
        let mut failed = String::new();
        loop {
            let step = repair::decide(gap, &answers);
            if matches!(step, Step::Copy { .. } | Step::Wait(Why::NotHeld))
                && self.witnesses().are_too_few_holders(gap)
            {
                self.cut_in_doubt(gap, HELD_BY_TOO_FEW);
                return Ok(());
            }
            let Step::Copy { peer, last } = step else {
                return self.without_a_copy(step, gap, failed + &silent).await;
            };
            let holders = repair::holders(gap, &answers, peer, last);
            let members = holders.iter().map(|at| self.peers[*at].peer.clone());
            self.sources.set_peers(members.collect());
            match self.copy(gap, last).await {
                // They say from memory what they hold, and may be damaged there as we are: in this
                // round they are not asked again.
                Err(Failed::Later(why)) if !self.waits_for_disk() => {
                    failed += &format!("; {why}");
                    for at in holders {
                        answers[at] = answers[at].map(PeerAnswer::without_what_it_holds);
                    }
                }
                done => return done,
            }
        }
    }

    fn witnesses(&self) -> Witnesses {
        let voters = self.identity.membership().map_or_else(Vec::new, |it| it.voters);
        let others = self.peers.iter().filter(|it| voters.iter().any(|one| one.id == it.peer.id));
        Witnesses { voters: voters.len(), others: others.filter_map(BulkSource::witness).collect() }
    }

    fn may_be_given_up(&self, gap: &Gap) -> bool {
        !self.waits_for_disk() && self.witnesses().allow_giving_up(gap)
    }

    /// Whether the repair could go on without our bytes of this gap.
    async fn is_dispensable(&mut self, gap: &Gap) -> bool {
        let (answers, _) = self.ask(gap).await;
        let Alternative { has_other_voters, accepts_loss } = self.alternative;
        !matches!(repair::decide(gap, &answers), Step::Wait(_))
            || self.witnesses().are_too_few_holders(gap)
            || accepts_loss && (!has_other_voters || self.may_be_given_up(gap))
    }

    fn cut_in_doubt(&mut self, gap: &Gap, reason: &'static str) {
        self.options.uncommitted_from = Some(gap.offset);
        self.options.is_cut_in_doubt = true;
        self.cut_reason = reason;
    }

    /// A step other than a copy; `said` is what peers said that gave none.
    async fn without_a_copy(&mut self, step: Step, gap: &Gap, said: String) -> Result<(), Failed> {
        match step {
            Step::Copy { .. } => Ok(()),
            Step::Trim(header) => {
                let (dir, offset) = (Arc::clone(&self.dir), gap.offset);
                let repaired = blocking(move || dir.repair(header, offset)?.finish());
                let aside = repaired.await.map_err(Failed::Final)??;
                self.measures.repaired();
                warn!(self.log, "cut bytes off the end of a segment that are no part of the log";
                    "at" => offset.get(), "kept_aside" => ?aside);
                Ok(())
            }
            Step::Cut => {
                self.options.uncommitted_from = Some(gap.offset);
                self.options.is_cut_in_doubt = false;
                self.cut_reason = DISPROVED;
                Ok(())
            }
            Step::Wait(why) => Err(Failed::Later(format!("{why}{said}"))),
        }
    }

    /// What every peer says, and for people what those say that do not answer.
    async fn ask(&mut self, gap: &Gap) -> (Vec<Option<PeerAnswer>>, String) {
        let (mut answers, mut silent) = (Vec::new(), String::new());
        for peer in &mut self.peers {
            match peer.ask_about(gap).await {
                Ok(answer) => answers.push(Some(answer)),
                Err(error) => {
                    if let BulkError::Trimmed { start } = error {
                        self.trimmed = self.trimmed.max(start);
                    }
                    silent += &format!("; node {}: {}", peer.peer().id.node(), words(&error));
                    answers.push(None);
                }
            }
        }
        (answers, silent)
    }

    /// Copies the gap, or what of it lies in its first segment, and puts it in place. `Later` where
    /// nothing of it came.
    async fn copy(&mut self, gap: &Gap, last: LogId) -> Result<(), Failed> {
        if !self.transfer.begins_at(gap.first, gap.offset) {
            self.transfer = Transfer::new(gap.first, gap.offset);
        }
        let mut copied =
            CopyProgress { repair: None, node: 0, next: gap.first, is_complete: false };
        let mut rounds = Rounds::default();
        let (repair, failures) = loop {
            let before = self.transfer.reached();
            self.fetch(gap, last, &mut copied).await?;
            let why = |(peer, error): &(RaftId, BulkError)| {
                format!("node {}: {}", peer.node(), words(error))
            };
            let failures = self.sources.failures.iter().map(why).collect::<Vec<_>>().join("; ");
            let Some(repair) = copied.repair.take() else { return Err(Failed::Later(failures)) };
            let looking = blocking(move || (repair.is_short_of_unreadable_bytes(), repair));
            let (is_short, mut repair) = looking.await.map_err(Failed::Final)?;
            if !is_short {
                // If all peers have failed, the rest is the next gap.
                break (repair, failures);
            }
            let is_harmless =
                match repair::rest_of(gap, repair.header().term, copied.next, repair.end()) {
                    Some(rest) => copied.is_complete && self.is_dispensable(&rest).await,
                    None => true,
                };
            if is_harmless {
                repair.give_up_unreadable_bytes();
                break (repair, failures);
            }
            if self.transfer.reached() != before {
                rounds = Rounds::default();
            }
            if copied.is_complete || rounds.are_long() {
                self.unreadable_since = Some(Instant::now());
                return Err(Failed::Later(UNREADABLE.to_owned()));
            }
            // A part cannot be put in place, so a broken connection must not discard it.
            copied.repair = Some(repair);
            actix_rt::time::sleep(rounds.wait()).await;
        };
        let (base, end_offset) = (repair.header().base_offset, repair.end());
        let dir = Arc::clone(&self.dir);
        let finishing = blocking(move || {
            let finished = repair.finish();
            // Whoever drops this repairer meanwhile leaves the directory locked for as long as this
            // writes (S13).
            drop(dir);
            finished
        });
        let aside = finishing.await.map_err(Failed::Final)??;
        self.measures.repaired();
        warn!(self.log, "repaired a range of the log from another node";
            "node" => copied.node, "segment" => %base,
            "from" => gap.offset.get(), "to" => end_offset.get(), "kept_aside" => ?aside);
        if !failures.is_empty() {
            warn!(self.log, "some nodes gave no copy during this repair"; "why" => failures);
        }
        Ok(())
    }

    /// Adds to a copy until it is complete, or all peers fail.
    async fn fetch(
        &mut self,
        gap: &Gap,
        last: LogId,
        copied: &mut CopyProgress,
    ) -> Result<(), Failed> {
        let wanted = gap.until.map_or(gap.used.max(gap.mark.offset), |until| until.offset);
        while !copied.is_complete
            && let Some((peer, chunk)) = self.sources.chunk(&mut self.transfer, last).await
        {
            if copied.repair.as_ref().is_some_and(|repair| repair.header() != chunk.header) {
                copied.is_complete = true;
                break;
            }
            (copied.node, copied.next) = (peer.node().get(), chunk.next);
            copied.is_complete = chunk.next > last.index || chunk.end() >= wanted;
            let (dir, from) = (Arc::clone(&self.dir), gap.offset);
            let repair = copied.repair.take();
            let adding = blocking(move || {
                let mut repair = match repair {
                    Some(repair) => repair,
                    None => dir.repair(chunk.header, from)?,
                };
                repair.append(&chunk.bytes)?;
                Ok::<_, RepairError>(repair)
            });
            copied.repair = Some(adding.await.map_err(Failed::Final)??);
        }
        Ok(())
    }

    fn waits(&self, gap: &Gap, why: &str) {
        const WAIT: &str = "the node keeps trying (docs/operations/troubleshooting.md#damage)";
        let advice = match self.alternative {
            _ if self.alternative.accepts_loss || self.waits_for_disk() => WAIT,
            _ if gap.is_unreadable => {
                "the disk cannot read it now, and that may pass. Check the disk before you give \
                 anything up (docs/operations/troubleshooting.md#damage)"
            }
            Alternative { has_other_voters: false, .. } => {
                "no other node votes. Start once with data.accept_loss = true to go on without \
                 what is damaged"
            }
            _ if !self.may_be_given_up(gap) => WAIT,
            _ => {
                "it may have been acknowledged, so start the other voters. If they wait for \
                 other batches, repair by hand (docs/operations/troubleshooting.md). Accept the \
                 loss only if every other voter is lost or waits for the same batch: save the \
                 output of `loglog read DIR` on every remaining node, then start once with \
                 data.accept_loss = true"
            }
        };
        let problem = format!(
            "waiting to repair the log: batch {} at offset {}: {why}",
            gap.first, gap.offset
        );
        self.view.publish_wait(Trouble::warning("repair_waiting", "log", problem, advice));
    }
}

fn words(error: &BulkError) -> String {
    match error {
        BulkError::Trimmed { .. } => {
            format!(
                "{error}; if that is so on every node, replace this one: `loglog members replace`"
            )
        }
        BulkError::Refused(refusal) if refusal.code == Code::Damaged => {
            format!("it is damaged there too: {refusal}")
        }
        error => error.to_string(),
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, RecoveryError> {
    workers::run(work).await.map_err(|error| RecoveryError::Panicked(error.to_string()))
}
