//! The cleaner's rounds. Each looks at the log and the state, and then does what is due in the
//! order copy, apply, hold, trim. So a crash anywhere only wastes a copy (rule 2).

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use loglog_client::checkpoint::{self, Checkpoint, ReadError, Reader, Trimmer};
use loglog_client::{Error, HeldCursor, Holds, Length, Offset, Trouble};
use tokio::time::{Instant, sleep, timeout};

use super::archive::Needs;
use super::budget::{Budget, Purpose};
use super::plan::{Facts, Piece, Plan, plan};
use super::sizes::Sizes;
use super::survey::Survey;
use super::{Cleaner, Report, Setback, Tenant, Wish, jobs};

/// Between two rounds, unless the log grows by [`Sizes::step`] before.
const REST: Duration = Duration::from_secs(1);
const GROWTH_POLL: Duration = Duration::from_millis(20);
/// So long work must be due before another gateway than the last one does it.
const PATIENCE_MS: Range<u64> = 10_000..20_000;
/// A hold that moves little, and the live bytes beside it, are saved no more often.
const HOLD_INTERVAL: Duration = Duration::from_secs(2);
/// What outlives the nodes' retention, and is costly to copy, is copied so often.
const OVERDUE_INTERVAL: Duration = Duration::from_secs(24 * 3600);

const NOT_FREED: &str = "space cannot be freed";

struct Worker<S: Tenant> {
    service: Arc<S>,
    jobs: S::Jobs,
    trimmer: Trimmer,
    /// The newest whole checkpoint that it knows, and its size or 0.
    checkpoint: Option<(Checkpoint, u64)>,
    hold_saved: Instant,
    patience: Duration,
    /// Since when this gateway waits for another's work, and the last signs of that.
    takeover: Option<(Instant, [Offset; 3])>,
    /// With the end of the log when each came.
    wishes: Vec<(Wish, u64)>,
    sweep: Sweep,
    /// What lies before this offset may be copied for the nodes' retention, since then.
    overdue_pass: Option<(u64, Instant)>,
}

/// On full disks any dead space is worth a copy of all that lies before it.
#[derive(Clone, Copy)]
enum Sweep {
    Idle,
    /// All before this offset is being copied.
    Until(u64),
    /// The least that was dead behind the lowest hold since, and the most that was live.
    Done {
        dead: u64,
        live: u64,
    },
}

/// What a round has seen.
struct Look {
    holds: Holds,
    held: HeldCursor,
    sizes: Sizes,
    survey: Survey,
    plan: Plan,
    /// A new gateway reads the log from here on.
    replay_from: u64,
    is_full: bool,
    budget: Budget,
    /// A topic that needs bytes which the archive has lost.
    lost_in_archive: Option<u64>,
}

/// Cleans for ever. The gateway must have caught up, and each new trouble goes to `tell`.
pub async fn run<S: Tenant>(service: Arc<S>, tell: impl Fn(&str) + Send) -> Infallible {
    let cleaner = service.cleaner();
    tokio::select! {
        never = cleaner.archive.run(&cleaner.log) => never,
        never = run_rounds(Arc::clone(&service), tell) => never,
    }
}

async fn run_rounds<S: Tenant>(service: Arc<S>, tell: impl Fn(&str) + Send) -> Infallible {
    let mut worker = Worker {
        service: Arc::clone(&service),
        jobs: S::Jobs::default(),
        trimmer: Trimmer::default(),
        checkpoint: None,
        hold_saved: Instant::now(),
        patience: Duration::from_millis(rand::random_range(PATIENCE_MS)),
        takeover: None,
        wishes: Vec::new(),
        sweep: Sweep::Idle,
        overdue_pass: None,
    };
    let (cleaner, mut told) = (service.cleaner(), None);
    // It works until it sees that another gateway does.
    *cleaner.own_work_end.lock() = cleaner.progress.applied();
    loop {
        let began_at = cleaner.progress.applied();
        let outcome = Box::pin(worker.round()).await;
        if let Err(trouble) = &outcome {
            worker
                .wishes
                .drain(..)
                .for_each(|(wish, _)| drop(wish.answer.send(Err(trouble.clone()))));
            let report = &mut *cleaner.report.lock();
            report.is_behind = false;
            if !trouble.is_passing {
                let problem = format!("{NOT_FREED}: {trouble}");
                report.obstacles.retain(|it| it.code != "space_not_freed");
                let cure = "remove the cause, and the cleaner goes on by itself";
                report.obstacles.push(Trouble::warning(
                    "space_not_freed",
                    cleaner.name,
                    problem,
                    cure,
                ));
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
            Err(setback) if setback.awaits_archive => drop(timeout(REST, resting).await),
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

/// The topic of the first piece that has an offset in one of the sorted `ranges`.
fn first_in(pieces: &[Piece], ranges: &[Range<u64>]) -> Option<u64> {
    let overlaps = |Piece { extent, .. }: &&Piece| {
        let next = ranges.get(ranges.partition_point(|it| it.end <= extent.start));
        next.is_some_and(|it| it.start < extent.end)
    };
    pieces.iter().find(overlaps)?.place.map(|(id, _)| id.topic)
}

/// The topic with the most bytes on the nodes, unless another service needs more than this one.
fn largest(plan: &Plan) -> Option<u64> {
    let mut bytes = BTreeMap::<u64, u64>::new();
    for piece in plan.pieces.iter().filter(|_| plan.live >= plan.all_live / 2) {
        if let Some((id, _)) = piece.place {
            *bytes.entry(id.topic).or_default() += piece.bytes;
        }
    }
    bytes.into_iter().max_by_key(|(_, bytes)| *bytes).map(|(topic, _)| topic)
}

impl<S: Tenant> Worker<S> {
    /// Returns whether it has done something, so that more may be due.
    async fn round(&mut self) -> Result<bool, Setback> {
        let service = Arc::clone(&self.service);
        let cleaner = service.cleaner();
        let new: Vec<_> = std::mem::take(&mut *cleaner.wishes.lock());
        let known = self.wishes.len();
        self.wishes.extend(new.into_iter().map(|wish| (wish, 0)));
        let Some(look) = self.look().await? else { return cleaner.hold_all().await.map(|()| true) };
        self.wishes[known..].iter_mut().for_each(|it| it.1 = look.holds.end.get());
        self.answer_wishes(&look)?;
        let is_stuck = look.holds.free_bytes < self.room_to_work(&look);
        for (wish, _) in self.wishes.extract_if(.., |_| is_stuck) {
            drop(wish.answer.send(Err(Setback::lasting("the nodes' disks are full: add space"))));
        }

        let copy_before = self.copy_before(&look);
        let Look { holds, sizes, survey, plan, .. } = &look;
        let report = self.publish(&look, copy_before);
        let copies =
            plan.pieces.iter().any(|it| it.place.is_some() && it.extent.start < copy_before);
        let gathers = !survey.loose.is_empty() && cleaner.may_write(Purpose::Tidying);
        let merges = !survey.small.is_empty() && !look.is_full && !survey.has_inherited;
        let checkpoints = self.is_checkpoint_due(&look, copy_before);
        let works = service.has_work(&mut self.jobs, &report);
        let writes = copies || merges || checkpoints || works || gathers;
        let saves = self.is_hold_due(&look);
        let target = Trimmer::target(holds, Length::new(sizes.margin()));
        let trims = target > holds.start + Length::new(holds.segment_bytes_max);
        if is_stuck {
            // What follows may wait for the disks.
            self.tell_obstacles(&look);
        }
        if !self.may_work(writes || saves || trims, &look) {
            cleaner.report.lock().obstacles.retain(|_| trims || writes || is_stuck);
            return Ok(false);
        }

        // None may keep the others from their turn: on full disks the nodes take only some.
        let saved = if saves { self.save_hold(&look).await } else { Ok(()) };
        let seen = cleaner.observed.lock().owners.clone();
        let trimmed = self.trimmer.step(&cleaner.log, cleaner.name, holds, target, &seen).await;
        let gathered = jobs::gather(&*service, &survey.loose, *sizes).await;
        let has_trimmed = saved.and(gathered).and(trimmed.map_err(Setback::from))?;
        if checkpoints {
            self.write_checkpoint().await?;
        }
        if copies {
            jobs::copy(&*service, &plan.pieces, look.held.hold.get()..copy_before, *sizes).await?;
        }
        if works {
            service.work(&mut self.jobs, &report).await?;
        }
        if merges {
            jobs::merge(&*service, &survey.small, *sizes).await?;
        }
        self.tell_obstacles(&look);
        Ok(copies
            || merges
            || checkpoints
            || works
            || saves
            || has_trimmed
            || (gathers && survey.loose.iter().any(|it| it.1)))
    }

    /// `None` if the service has no hold.
    async fn look(&mut self) -> Result<Option<Look>, Setback> {
        let service = Arc::clone(&self.service);
        let cleaner = service.cleaner();
        let holds = cleaner.log.holds().await?;
        let Some(held) = holds.get(cleaner.name).cloned() else { return Ok(None) };
        cleaner.progress.reach(holds.end).await?;
        self.learn_checkpoint(&held).await?;
        let (sizes, archivable) = (Sizes::of(&holds, cleaner.unit), service.archivable());
        let applied = cleaner.progress.applied().get();
        let mut survey = service.sequences(|it| Survey::of(it, sizes, &archivable));
        let mut pieces = std::mem::take(&mut survey.pieces);
        let oldest = pieces.iter().map(|it| it.extent.start).min();
        let archived = cleaner.archive.want(Needs {
            alone: oldest.map(|it| it..holds.start.get()).filter(|it| !it.is_empty()),
            hold: held.hold.get(),
            waits: holds.retention_start > held.hold && !archivable.is_empty(),
        });
        let lost_in_archive = first_in(&pieces, &cleaner.archive.missing());
        // Without a checkpoint, or with rows that only stores have, all behind the hold is needed.
        let (from, bytes) = match self.checkpoint.filter(|_| !survey.has_inherited) {
            Some((Checkpoint { at, .. }, bytes)) => {
                (service.oldest_read_since(at.get()).unwrap_or(u64::MAX).min(at.get()), bytes)
            }
            None => (held.hold.get(), 0),
        };
        pieces.push(Piece { extent: from..u64::MAX, bytes, ..Piece::default() });
        let reach = Offset::new(holds.start.get().saturating_add(sizes.ahead() - 1));
        let last = if held.hold > reach { end_of_segment(cleaner, reach).await? } else { None };
        let others = holds.holds.iter().filter(|it| it.name != cleaner.name);
        let facts = Facts {
            sizes,
            log: holds.start.get()..holds.end.get(),
            last_segment_end: last.map_or(0, Offset::get),
            applied,
            hold: held.hold.get(),
            others: others.map(|it| (it.hold.get(), it.live_bytes)).collect(),
            least_free: holds.least_free_bytes,
            retention_start: holds.retention_start.get(),
            archived,
            loose_bytes: survey.inline_bytes,
        };
        let budget = Budget::of(&holds, sizes, bytes);
        let is_full = !budget.allows(Purpose::Data, holds.end.get());
        let plan = plan(&facts, pieces);
        Ok(Some(Look {
            plan,
            holds,
            held,
            sizes,
            survey,
            replay_from: from,
            is_full,
            budget,
            lost_in_archive,
        }))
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

    async fn save_hold(&mut self, Look { held, plan, .. }: &Look) -> Result<(), Setback> {
        let cleaner = self.service.cleaner();
        let (hold, cursor) = (Offset::new(plan.hold), self.checkpoint.map(|(it, _)| it.first));
        let held = HeldCursor::new(cleaner.name, hold, cursor.unwrap_or(held.cursor), plan.live);
        cleaner.set_hold(held).await.inspect(|()| self.hold_saved = Instant::now())
    }

    async fn write_checkpoint(&mut self) -> Result<(), Setback> {
        let cleaner = self.service.cleaner();
        self.checkpoint = Some((self.service.write_checkpoint().await?, 0));
        *cleaner.own_work_end.lock() = cleaner.log.end().await?;
        Ok(())
    }

    fn is_checkpoint_due(&self, look: &Look, copy_before: u64) -> bool {
        let Some((Checkpoint { at, first }, bytes)) = self.checkpoint else {
            return !look.survey.has_inherited;
        };
        // Otherwise the services' checkpoints would cause each other.
        let of_checkpoints = self.service.cleaner().observed.lock().checkpoint_bytes_since;
        let distance = look.holds.end.get().saturating_sub(at.get()).saturating_sub(of_checkpoints);
        let is_due = distance >= look.sizes.checkpoint_distance(bytes)
            || look.replay_from < copy_before
            || self.wishes.iter().any(|(_, end)| look.replay_from < *end);
        let fits = look.budget.allows(Purpose::Freeing, look.holds.end.get().saturating_add(bytes));
        // While the cursor cannot be saved, each would be in vain.
        is_due && fits && first <= look.held.cursor && !look.survey.has_inherited
    }

    /// With less free space than this, a round of copies or a checkpoint does not fit.
    fn room_to_work(&self, Look { sizes, budget, .. }: &Look) -> u64 {
        let checkpoint = self.checkpoint.map_or(0, |(_, bytes)| bytes);
        sizes.round().max(budget.left_by(Purpose::Freeing).saturating_add(checkpoint + 1))
    }

    fn is_hold_due(&self, Look { held, plan, sizes, is_full, .. }: &Look) -> bool {
        let moved = plan.hold - held.hold.get();
        let tolerated = if *is_full { 0 } else { plan.live / 8 }.max(sizes.step());
        let is_live_stale = plan.live.abs_diff(held.live_bytes) > tolerated;
        let may_save = self.hold_saved.elapsed() >= HOLD_INTERVAL || !self.wishes.is_empty();
        self.checkpoint.is_some_and(|(it, _)| it.first > held.cursor)
            || moved > sizes.step()
            || is_live_stale
            || (moved > 0 && may_save)
    }

    /// Adds to the plan what depends on earlier rounds: wishes, full disks and the nodes'
    /// retention.
    fn copy_before(&mut self, Look { holds, plan, sizes, survey, is_full, .. }: &Look) -> u64 {
        // What is left of a disk that another program has filled is for deleting.
        if survey.has_inherited || holds.free_bytes < sizes.round() {
            return 0;
        }
        let (end, mut before) = (holds.end.get(), plan.copy_before);
        let lowest = holds.holds.first().map_or(holds.start, |it| it.hold);
        let (dead, live) =
            (end.saturating_sub(lowest.get()).saturating_sub(plan.all_live), plan.all_live);
        self.sweep = match self.sweep {
            _ if !is_full => Sweep::Idle,
            Sweep::Idle if dead < sizes.round() / 2 => Sweep::Idle,
            Sweep::Until(until) if plan.hold >= until.min(end.saturating_sub(sizes.margin())) => {
                Sweep::Done { dead, live }
            }
            until @ Sweep::Until(_) => until,
            // A round of another service's copies looks like dead space until its hold has moved.
            Sweep::Done { dead: least, live: most }
                if dead < least + 2 * sizes.round() && most < live + sizes.round() / 2 =>
            {
                Sweep::Done { dead: least.min(dead), live: most.max(live) }
            }
            Sweep::Idle | Sweep::Done { .. } => Sweep::Until(end),
        };
        if let Sweep::Until(until) = self.sweep {
            before = before.max(until.min(plan.copy_limit));
        }
        if plan.overdue_before > before {
            self.overdue_pass.take_if(|(_, began)| began.elapsed() >= OVERDUE_INTERVAL);
            let (until, _) = self.overdue_pass.get_or_insert((end, Instant::now()));
            before = before.max(plan.overdue_before.min(*until));
        }
        self.wishes
            .iter()
            .filter(|(wish, _)| wish.copies)
            .map(|(_, end)| *end)
            .fold(before, u64::max)
    }

    fn answer_wishes(
        &mut self,
        Look { holds, held, plan, sizes, survey, .. }: &Look,
    ) -> Result<(), Setback> {
        self.wishes.retain(|(wish, _)| !wish.answer.is_closed());
        if survey.has_inherited && !self.wishes.is_empty() {
            return Err(Setback::passing(
                "the gateways still move their old data into blocks: try again",
            ));
        }
        let saved = self
            .checkpoint
            .filter(|(it, _)| it.first <= held.cursor && plan.hold == held.hold.get());
        let is_done = |(wish, end): &mut (Wish, u64)| {
            saved.is_some_and(|(it, _)| it.at.get() >= *end) && (!wish.copies || plan.hold >= *end)
        };
        self.wishes
            .extract_if(.., is_done)
            .for_each(|(wish, _)| drop(wish.answer.send(Ok(held.hold))));
        let lacks_room = |(wish, end): &mut (Wish, u64)| {
            wish.copies
                && plan.bytes_before(*end).saturating_add(sizes.reserve(0)) > holds.free_bytes
        };
        for (wish, end) in self.wishes.extract_if(.., lacks_room) {
            let needed = (plan.bytes_before(end) + sizes.reserve(0)) >> 20;
            let why =
                format!("a copy of all live data needs {needed} MiB of free space on the nodes");
            drop(wish.answer.send(Err(Setback::lasting(why))));
        }
        Ok(())
    }

    fn publish(&self, look: &Look, copy_before: u64) -> Report {
        let Look { holds, held, plan, sizes, survey, budget, .. } = look;
        let is_short = budget.is_short(holds.end.get());
        let describe = |topic| self.service.describe(topic);
        let largest = is_short.then(|| largest(plan)).flatten().and_then(describe);
        let lost_in_archive = look.lost_in_archive.and_then(describe);
        let report = &mut *self.service.cleaner().report.lock();
        let obstacles = std::mem::take(&mut report.obstacles);
        *report = Report {
            sizes: *sizes,
            start: holds.start,
            hold: held.hold,
            checkpoint_at: self.checkpoint.map_or(Offset::ZERO, |(it, _)| it.at),
            live_bytes: plan.live,
            dead_bytes: plan.dead,
            overdue_before: Some(holds.retention_start).filter(|at| *at > holds.start),
            lost: plan.lost,
            is_inheriting: survey.has_inherited
                || (report.is_inheriting && self.checkpoint.is_none()),
            is_short,
            budget: *budget,
            largest,
            lost_in_archive,
            is_behind: plan.hold < copy_before
                && plan.dead > sizes.overdue_dead(plan.all_live)
                && obstacles.is_empty(),
            obstacles,
        };
        report.clone()
    }

    /// Whether this gateway has written the last block or checkpoint, or has waited long enough for
    /// the one that has.
    fn may_work(&mut self, is_due: bool, look: &Look) -> bool {
        let cleaner = self.service.cleaner();
        let work_at = cleaner.observed.lock().work_at;
        if work_at <= *cleaner.own_work_end.lock() || !self.wishes.is_empty() {
            self.takeover = None;
            return true;
        }
        let signs = [work_at, look.held.hold, look.holds.start];
        self.takeover.take_if(|(_, before)| !is_due || *before != signs);
        let (since, _) = self.takeover.get_or_insert((Instant::now(), signs));
        let patience = match look.survey.is_crowded {
            true => REST,
            false => look.sizes.scaled(self.patience).max(2 * REST),
        };
        let takes_over = is_due && since.elapsed() >= patience;
        if takes_over {
            *cleaner.own_work_end.lock() = work_at;
        }
        takes_over
    }

    fn tell_obstacles(&self, look: &Look) {
        let mut obstacles = self.obstacles(look);
        obstacles.iter_mut().for_each(|it| it.problem = format!("{NOT_FREED}: {}", it.problem));
        self.service.cleaner().report.lock().obstacles = obstacles;
    }

    /// What keeps dead space in the log, if that is much.
    fn obstacles(&self, look: &Look) -> Vec<Trouble> {
        let Look { holds, plan, sizes, budget, .. } = look;
        let name = self.service.cleaner().name;
        let no_room = (holds.free_bytes < self.room_to_work(look)).then(|| {
            Trouble::error(
                "no_room_to_clean",
                "disks",
                "moving live data needs more space beyond data.free_min on the nodes",
                "add space. Deleting helps only with the data that lies first in the log",
            )
        });
        let is_blocked = plan.hold >= holds.start.get().saturating_add(sizes.ahead());
        let other = holds.holds.first().filter(|it| it.name != name && is_blocked);
        let other = other.filter(|_| plan.is_overdue_for_all(*sizes)).map(|it| {
            let problem = format!(
                "{:?} holds the log from offset {} on, and has not moved its data",
                it.name, it.hold
            );
            let cure = "start that service, or see its health";
            Trouble::warning("hold_stops_trims", &it.name, problem, cure)
        });
        let is_short = budget.is_short(holds.end.get());
        let matters = is_short || plan.dead > sizes.dead();
        // The nodes' retention frees the space where the cleaner may not.
        let is_kept = holds.retention_start > Offset::ZERO && !is_short;
        let of_trims = self.trimmer.trouble().filter(|_| !is_kept).cloned();
        no_room.into_iter().chain(of_trims.into_iter().chain(other).filter(|_| matters)).collect()
    }
}
