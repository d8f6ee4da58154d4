//! The cleaner's rounds. Each looks at the log and the state, has [`plan`] decide, and carries out
//! its [`Agenda`]. A hold follows only from the applied copies of earlier rounds, and a trim from
//! saved holds. So a crash anywhere only wastes a copy (rule 2).

use std::convert::Infallible;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use loglog_client::checkpoint::{self, Checkpoint, ReadError, Reader, Trimmer};
use loglog_client::{Error, HeldCursor, Holds, Length, Offset, Trouble};
use tokio::time::{Instant, sleep, timeout};

use super::archive::Needs;
use super::idle::Idle;
use super::obstacles::{Obstacles, is_stuck};
use super::plan::{Agenda, Backlog, Facts, Job, Plan, Saved, Wished, plan};
use super::sizes::Sizes;
use super::survey::{self, Place, Scope, Survey};
use super::{
    Cleaner, Purpose, Report, Setback, Tenant, Wish, erasing, jobs, purging, troubles, unreadable,
};

/// Between two rounds, unless the log grows by [`Sizes::step`] before.
const REST: Duration = Duration::from_secs(1);
const GROWTH_POLL: Duration = Duration::from_millis(20);
/// So long work must be due before another gateway than the last one does it.
const PATIENCE_MS: Range<u64> = 10_000..20_000;
/// A hold that moves little is saved no more often.
const HOLD_INTERVAL: Duration = Duration::from_secs(2);
const DAY: Duration = Duration::from_secs(24 * 3600);
/// Between two searches for the offset of a day ago, each of which may read a segment.
const SEARCH_INTERVAL: Duration = Duration::from_secs(600);
/// For so long after a copy, on large disks, health says that copies are costly.
const COST_TOLD_FOR: Duration = Duration::from_secs(3600);

struct Worker<S: Tenant> {
    service: Arc<S>,
    jobs: S::Jobs,
    trimmer: Trimmer,
    /// The newest whole checkpoint that it knows, and its size or 0.
    checkpoint: Option<(Checkpoint, u64)>,
    /// Where that checkpoint's state lies, and the bytes that had died when this gateway learnt of it.
    deleted_before: (Option<Offset>, u64),
    hold_saved: Instant,
    patience: Duration,
    /// Since when this gateway waits for another's work, and the last signs of that.
    takeover: Option<(Instant, [Offset; 3])>,
    /// The cleaner's `own_work_end` when this gateway last started or took over.
    took_over_at: Offset,
    wishes: Vec<Granted>,
    small_from: Place,
    /// See [`Facts::day_ago`], and when it was searched.
    day_ago: Option<(Offset, Instant)>,
    copied_at: Option<Instant>,
    obstacles: Obstacles,
    idle: Idle,
}

/// A wish that is being carried out.
struct Granted {
    wish: Wish,
    /// The end of the log, and the time, when it came.
    end: Offset,
    since: Instant,
}

/// What a round has seen, and what follows from it.
struct Look {
    facts: Facts,
    survey: Survey,
    plan: Plan,
    /// A sequence that needs bytes which the archive has lost, and the end of those rows.
    lost_in_archive: Option<Place>,
}

/// Cleans for ever. Each new trouble goes to `tell`.
///
/// The service's old data must be converted before, or the hold would pass what only stores have.
pub async fn run<S: Tenant>(service: Arc<S>, tell: impl Fn(&str) + Send) -> Infallible {
    let cleaner = service.cleaner();
    tokio::select! {
        never = cleaner.archive.run(&cleaner.log) => never,
        never = Box::pin(unreadable::run(&*service)) => never,
        never = erasing::run(&service) => never,
        never = purging::look_ahead(cleaner) => never,
        never = run_rounds(Arc::clone(&service), tell) => never,
    }
}

async fn run_rounds<S: Tenant>(service: Arc<S>, tell: impl Fn(&str) + Send) -> Infallible {
    let mut worker = Worker {
        service: Arc::clone(&service),
        jobs: S::Jobs::default(),
        trimmer: Trimmer::default(),
        checkpoint: None,
        deleted_before: (None, 0),
        hold_saved: Instant::now(),
        patience: Duration::from_millis(rand::random_range(PATIENCE_MS)),
        takeover: None,
        took_over_at: Offset::ZERO,
        wishes: Vec::new(),
        small_from: Place::default(),
        day_ago: None,
        copied_at: None,
        obstacles: Obstacles::default(),
        idle: Idle::default(),
    };
    let (cleaner, mut told) = (service.cleaner(), None);
    // It works until it sees that another gateway does. After a crash it applies its own last
    // blocks again, which must not count as another's.
    let _ = cleaner.progress.catch_up().await;
    worker.take_over(cleaner.progress.applied());
    loop {
        let began_at = cleaner.progress.applied();
        let outcome = Box::pin(worker.round()).await;
        if let Err(trouble) = &outcome {
            let new = std::mem::take(&mut *cleaner.wishes.lock());
            let wishes = worker.wishes.drain(..).map(|it| it.wish).chain(new);
            for wish in wishes {
                drop(wish.answer.send(Err(trouble.clone())));
            }
            let report = &mut *cleaner.report.lock();
            if !trouble.is_passing {
                report.obstacles.retain(|it| it.code != "space_not_freed");
                report.obstacles.push(cleaner.setback(trouble));
            }
        }
        let trouble = Trouble::sentence(&cleaner.troubles());
        if let Some(why) = trouble.as_ref().filter(|_| trouble != told) {
            tell(why);
        }
        told = trouble;
        let grown = began_at + Length::new(cleaner.report().sizes.step());
        let resting = async {
            while cleaner.progress.applied() < grown {
                if timeout(GROWTH_POLL, cleaner.is_wished.notified()).await.is_ok() {
                    break;
                }
            }
        };
        match outcome {
            Ok(true) => {}
            Ok(false) => drop(timeout(REST, resting).await),
            Err(setback) if setback.is_of_one => drop(timeout(REST, resting).await),
            Err(_) => sleep(REST).await,
        }
    }
}

/// `None` unless the checkpoint is whole.
async fn bytes_of(cleaner: &Cleaner, checkpoint: Checkpoint) -> Result<Option<u64>, Setback> {
    let (mut reader, mut bytes) = (Reader::new(&cleaner.log, cleaner.name, checkpoint), 0);
    loop {
        match reader.next().await {
            Ok(Some(piece)) => bytes += piece.len() as u64,
            Ok(None) => return Ok(Some(bytes)),
            Err(ReadError::Log(error)) if error.is_retryable() => return Err(error.into()),
            Err(_) => return Ok(None),
        }
    }
}

async fn end_of_segment(cleaner: &Cleaner, at: Offset) -> Result<Option<Offset>, Setback> {
    match cleaner.log.segment_at(at).await {
        Err(Error::Trimmed { .. }) => Ok(None),
        told => Ok(told?.segment.map(|it| it.end)),
    }
}

impl<S: Tenant> Worker<S> {
    /// Returns whether it has done something, so that more may be due.
    async fn round(&mut self) -> Result<bool, Setback> {
        let service = Arc::clone(&self.service);
        let cleaner = service.cleaner();
        let Some(look) = self.look().await? else { return cleaner.hold_all().await.map(|()| true) };
        let Look { facts, survey, plan, .. } = &look;
        self.obstacles.watch(&facts.holds, plan);
        self.answer_wishes(&look);
        let report = self.publish(&look);
        let backlog = Backlog {
            loose: &survey.loose,
            small: &survey.small,
            idle_hold: self.idle.due(facts),
            slows_producers: report.is_behind,
            must_claim: self.must_claim(),
            applied: cleaner.progress.applied(),
            has_service_work: service.has_work(&mut self.jobs, &report),
        };
        let agenda = facts.agenda(plan, backlog);

        let is_stuck = is_stuck(facts, plan);
        if is_stuck {
            // What follows may wait for the disks.
            self.tell_obstacles(&look);
        }
        if !self.may_work(agenda.is_due(), &look) {
            if !is_stuck && !agenda.works_on_log() {
                cleaner.report.lock().obstacles.clear();
            }
            return Ok(false);
        }
        if facts.archived.checked.is_none() && plan.uses_archive {
            // This gateway has just taken over, and its plan has trusted the archive's listing.
            return Ok(true);
        }
        let has_trimmed = self.carry_out(&agenda, &look, &report).await?;
        // A claim does not show that the jobs which have failed would now succeed.
        if agenda.jobs != [Job::Claim] {
            self.tell_obstacles(&look);
        }
        Ok(has_trimmed || agenda.may_leave_work())
    }

    /// Returns whether it has trimmed, or made way for a trim. The list ends once another gateway
    /// cleans, and with a job that fails, unless that is the copy of one sequence.
    async fn carry_out(
        &mut self,
        agenda: &Agenda<'_>,
        Look { facts, plan, .. }: &Look,
        report: &Report,
    ) -> Result<bool, Setback> {
        let Self { service, trimmer, hold_saved, .. } = self;
        let (cleaner, Facts { holds, sizes, .. }) = (service.cleaner(), facts);
        let freeing = async {
            let saved = match agenda.hold.clone() {
                Some(new) => cleaner.set_hold(new).await.inspect(|_| *hold_saved = Instant::now()),
                None => Ok(holds.clone()),
            };
            let newest = saved.as_ref().unwrap_or(holds);
            // What was seen reaches only to the end that this round has looked at.
            let target = facts.trim_target(newest).min(holds.end);
            let seen = cleaner.observed.lock().owners.clone();
            let trimmed = trimmer.step(&cleaner.log, cleaner.name, newest, target, &seen).await;
            saved.and(trimmed.map_err(Setback::from))
        };
        let writing = async {
            let mut copied = Ok(());
            for job in &agenda.jobs {
                if !cleaner.is_last_writer() && self.wishes.is_empty() {
                    break;
                }
                match job {
                    Job::Claim => jobs::claim(cleaner).await?,
                    Job::Gather(loose) => jobs::gather(&**service, loose, *sizes).await?,
                    Job::Checkpoint => {
                        self.checkpoint = Some((service.write_checkpoint().await?, 0));
                        let end = cleaner.log.end().await?;
                        *cleaner.own_work_end.lock() = end;
                        // The next job would take a late piece for another gateway's.
                        cleaner.progress.reach(end).await?;
                    }
                    Job::Copy => {
                        self.copied_at = Some(Instant::now());
                        match jobs::copy(&**service, plan, *sizes).await {
                            Err(setback) if setback.is_of_one => copied = Err(setback),
                            other => other?,
                        }
                    }
                    Job::MoveIdleHold(held) => self.idle.carry(cleaner, held, facts).await?,
                    Job::ServiceWork => service.work(&mut self.jobs, report).await?,
                    Job::Merge(small) => jobs::merge(&**service, small, *sizes).await?,
                }
            }
            copied
        };
        let works = cleaner.works();
        // Neither may keep the other from its turn: on full disks the nodes take only some writes.
        let (trimmed, written) = tokio::join!(freeing, writing);
        let has_trimmed = trimmed?;
        match written {
            // The next round finds the room that this trim, or the one behind these copies, frees.
            Err(it) if it.lacks_room && (has_trimmed || cleaner.works() > works) => Ok(true),
            written => written.map(|()| has_trimmed),
        }
    }

    /// `None` if the service has no hold.
    async fn look(&mut self) -> Result<Option<Look>, Setback> {
        let service = Arc::clone(&self.service);
        let cleaner = service.cleaner();
        // Only those that came before the question are sure to lie before its end.
        let new_wishes = cleaner.wishes.lock().len();
        let holds = cleaner.log.holds().await?;
        let Some(held) = holds.get(cleaner.name).cloned() else { return Ok(None) };
        let grant = |wish| Granted { wish, end: holds.end, since: Instant::now() };
        self.wishes.extend(cleaner.wishes.lock().drain(..new_wishes).map(grant));
        cleaner.progress.reach(holds.end).await?;
        self.learn_checkpoint(&held).await?;

        let (sizes, archivable) = (Sizes::of(&holds, cleaner.unit), &service.archivable());
        let (applied, missing) = (cleaner.progress.applied(), cleaner.archive.missing());
        let (small_from, set_aside) = (self.small_from, &cleaner.set_aside.ids());
        let scope = Scope { sizes, hold: held.hold, archivable, small_from, set_aside };
        let (mut survey, lost_in_archive) =
            service.sequences(|it| (Survey::of(it, &scope), survey::loser_of(it, &missing)));
        self.small_from = survey.small_from;
        let alone = survey.oldest.map(|(oldest, _)| oldest.get()..holds.start.get());
        // Asked first, so that a listing between the two questions errs on the safe side.
        let is_listing_old = cleaner.archive.is_listing_old();
        let archived = cleaner.archive.known(self.cleans());
        let deleted_bytes = self.deleted_since_checkpoint(survey.deleted_bytes);
        let saved = self.saved();
        let reach = holds.start + Length::new(sizes.ahead() - 1);
        let last = if held.hold > reach { end_of_segment(cleaner, reach).await? } else { None };
        let facts = Facts {
            sizes,
            is_hold_old: self.hold_saved.elapsed() >= HOLD_INTERVAL,
            applied,
            saved,
            loose_bytes: survey.inline_bytes,
            moved_bytes: survey.moved_bytes,
            last_segment_end: last.unwrap_or_default(),
            archived,
            is_listing_old,
            deleted_bytes,
            day_ago: self.day_ago(&holds).await,
            wished: self.wished(),
            holds,
            held,
        };
        let plan = plan(&facts, std::mem::take(&mut survey.pieces));
        cleaner.archive.want(Needs {
            alone: alone.filter(|it| !it.is_empty()),
            hold: facts.held.hold.get(),
            awaited_end: plan.leaving_end.get(),
            gives_up: plan.first_given_up.is_some(),
            has_loss: lost_in_archive.is_some(),
            is_pressed: plan.uses_archive && plan.share.is_some(),
            unchecked: plan.unchecked.clone(),
        });
        Ok(Some(Look { facts, survey, plan, lost_in_archive }))
    }

    /// What has died since the newest checkpoint, of so many `deleted` bytes in all. An archive keeps
    /// that, so without one it is 0.
    fn deleted_since_checkpoint(&mut self, deleted: u64) -> u64 {
        let at = self.checkpoint.map(|(it, _)| it.at);
        if self.deleted_before.0 != at {
            self.deleted_before = (at, deleted);
        }
        if self.service.cleaner().log.has_archive() { deleted - self.deleted_before.1 } else { 0 }
    }

    fn saved(&self) -> Option<Saved> {
        let (checkpoint, bytes) = self.checkpoint?;
        let read = self.service.oldest_read_since(checkpoint.at.get()).map(Offset::new);
        Some(Saved {
            checkpoint,
            bytes,
            replay_from: read.map_or(checkpoint.at, |it| it.min(checkpoint.at)),
            checkpoint_bytes_since: self.service.cleaner().observed.lock().checkpoint_bytes_since,
        })
    }

    fn wished(&self) -> Wished {
        let ends = |copies: bool| self.wishes.iter().filter(move |it| it.wish.copies || !copies);
        let end = |copies| ends(copies).map(|it| it.end).max().unwrap_or_default();
        Wished { checkpoint: end(false), copy_before: end(true) }
    }

    /// It is searched only while a user's entry is overdue, and is 0 if that fails.
    async fn day_ago(&mut self, holds: &Holds) -> Offset {
        self.day_ago.take_if(|(_, searched)| searched.elapsed() >= SEARCH_INTERVAL);
        if self.day_ago.is_none() && holds.overdue_users_end > holds.start {
            let searching = self.service.cleaner().log.offset_at_on_nodes(SystemTime::now() - DAY);
            self.day_ago = Some((searching.await.unwrap_or_default(), Instant::now()));
        }
        self.day_ago.map_or(Offset::ZERO, |(offset, _)| offset)
    }

    /// Takes the checkpoint at the cursor, unless this gateway has written a newer one.
    async fn learn_checkpoint(&mut self, held: &HeldCursor) -> Result<(), Setback> {
        let cleaner = self.service.cleaner();
        if self.checkpoint.is_none_or(|(known, _)| known.first < held.cursor) {
            let found = checkpoint::at(&cleaner.log, cleaner.name, held.cursor).await?;
            self.checkpoint = found.map(|it| (it, 0));
        }
        self.checkpoint.take_if(|(it, _)| it.at < held.hold);
        if let Some(((known, bytes), (seen, size))) =
            self.checkpoint.as_mut().zip(cleaner.observed.lock().checkpoint)
            && *known == seen
        {
            *bytes = size;
        }
        // This gateway has started behind it.
        if let Some((known, 0)) = self.checkpoint {
            self.checkpoint = bytes_of(cleaner, known).await?.map(|bytes| (known, bytes.max(1)));
        }
        Ok(())
    }

    fn answer_wishes(&mut self, Look { facts, plan, .. }: &Look) {
        let Facts { holds, held, sizes, .. } = facts;
        self.wishes.retain(|it| !it.wish.answer.is_closed());
        let saved =
            self.checkpoint.filter(|(it, _)| it.first <= held.cursor && plan.hold == held.hold);
        let outcome = |Granted { wish, end, since }: &Granted| {
            let is_copied = !wish.copies || plan.hold >= *end;
            let waits_for_trims = plan.hold >= plan.copy_limit && !plan.fits(*end, holds.end);
            if is_copied && saved.is_some_and(|(it, _)| it.at >= *end) {
                Some(Ok(held.hold))
            } else if is_stuck(facts, plan) {
                Some(Err(Setback::lasting("the nodes' disks are full: add space")))
            } else if !is_copied && waits_for_trims && self.obstacles.has_stalled(*since, *sizes) {
                let needed = (plan.bytes_before(*end) + plan.budget.left_by(Purpose::Data)) >> 20;
                Some(Err(Setback::lasting(format!(
                    "the log's start is not trimmed, so a copy of all live data needs {needed} MiB \
                     of free space on the nodes"
                ))))
            } else {
                None
            }
        };
        for granted in std::mem::take(&mut self.wishes) {
            match outcome(&granted) {
                Some(outcome) => drop(granted.wish.answer.send(outcome)),
                None => self.wishes.push(granted),
            }
        }
    }

    fn publish(&mut self, Look { facts, survey, plan, lost_in_archive }: &Look) -> Report {
        let (Facts { holds, held, sizes, .. }, service) = (facts, &self.service);
        let (budget, cleaner) = (plan.budget, service.cleaner());
        let lagging_archive = troubles::lagging_archive(holds, *sizes);
        let is_hindered = lagging_archive.is_some() || !cleaner.report.lock().obstacles.is_empty();
        // The cleaner lets dead bytes take most of the disks, since that saves copies.
        let is_short = budget.is_low(holds.end)
            && (budget.is_low_with(plan.all_live)
                || is_hindered
                || plan.pace.is_cramped(budget.room(holds.end)));
        let needs_purge = self.obstacles.needs_purge(facts, plan);
        let stuck_at = is_stuck(facts, plan).then(|| {
            let others = holds.holds.iter().filter(|it| it.name != held.name).map(|it| it.hold);
            others.fold(facts.saved.map_or(held.hold, |it| it.replay_from), Offset::min)
        });
        let is_largest = is_short && plan.live >= plan.all_live / 2;
        let largest =
            is_largest.then(|| service.sequences(|it| survey::largest_topic(it, plan.hold)));
        let largest = largest.flatten().and_then(|topic| service.describe(topic));
        let lost_in_archive = lost_in_archive.and_then(|(id, end)| {
            Some(troubles::loss(&service.describe(id.topic)?, "", &service.how_to_give_up(id, end)))
        });
        let has_copied =
            self.copied_at.is_some_and(|at| at.elapsed() < sizes.scaled(COST_TOLD_FOR));
        let produced = cleaner.observed.lock().produced_bytes;
        let report = &mut *cleaner.report.lock();
        report.throttle.awaits_archive = plan.uses_archive && !facts.archived.is_failing;
        report.throttle.update(plan.front, plan.share, produced, *sizes);
        let obstacles = std::mem::take(&mut report.obstacles);
        *report = Report {
            sizes: *sizes,
            start: holds.start,
            hold: held.hold,
            checkpoint_at: self.checkpoint.map_or(Offset::ZERO, |(it, _)| it.at),
            live_bytes: plan.live,
            dead_bytes: plan.dead,
            has_retention: holds.has_retention,
            overdue_before: Some(holds.retention_start).filter(|at| *at > holds.start),
            lost: survey.oldest.filter(|(oldest, _)| *oldest < holds.start).map(|(_, id)| id),
            is_short,
            needs_purge,
            stuck_at,
            deleted_bytes: survey.deleted_bytes,
            budget,
            largest,
            lagging_archive,
            lost_in_archive,
            is_behind: report.throttle.is_active(),
            throttle: report.throttle,
            is_costly: has_copied && budget.is_half_taken_by(plan.all_live),
            obstacles,
        };
        report.clone()
    }

    /// Whether this gateway has written the last block or checkpoint, or an operator has asked it.
    fn cleans(&self) -> bool {
        self.service.cleaner().is_last_writer() || !self.wishes.is_empty()
    }

    /// Whether this gateway is not yet the cleaner by a write of its own. One with an operator's
    /// wish needs no claim: it waits for nobody, so two of them would claim in turns for ever.
    fn must_claim(&self) -> bool {
        let cleaner = self.service.cleaner();
        let has_written = *cleaner.own_work_end.lock() != self.took_over_at;
        self.wishes.is_empty() && !(has_written && cleaner.is_last_writer())
    }

    /// Whether this gateway cleans, or has waited long enough for the one that does.
    fn may_work(&mut self, is_due: bool, look: &Look) -> bool {
        let work_end = self.service.cleaner().observed.lock().work_end;
        if self.cleans() {
            self.takeover = None;
            return true;
        }
        let signs = [work_end, look.facts.held.hold, look.facts.holds.start];
        self.takeover.take_if(|(_, before)| !is_due || *before != signs);
        let (since, _) = self.takeover.get_or_insert((Instant::now(), signs));
        let patience = if look.survey.is_crowded {
            REST
        } else {
            look.facts.sizes.scaled(self.patience).max(2 * REST)
        };
        let takes_over = is_due && since.elapsed() >= patience;
        if takes_over {
            self.take_over(work_end);
        }
        takes_over
    }

    /// This gateway cleans until another one writes behind `end`.
    fn take_over(&mut self, end: Offset) {
        self.took_over_at = end;
        *self.service.cleaner().own_work_end.lock() = end;
    }

    fn tell_obstacles(&self, Look { facts, plan, .. }: &Look) {
        let obstacles = self.obstacles.all(facts, plan, self.trimmer.trouble());
        self.service.cleaner().report.lock().obstacles = obstacles;
    }
}
