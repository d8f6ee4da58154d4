//! The jobs that write blocks for every service: gathering, copying and merging.

use std::collections::{BTreeMap, VecDeque};
use std::future::ready;
use std::time::Duration;

use futures_util::future::{Either, join_all};
use loglog_platform::machine;
use tokio::time::sleep;

use super::plan::Plan;
use super::runs::Run;
use super::sizes::Sizes;
use super::{Cleaner, Purpose, Setback, Tenant};
use crate::blocks::{Draft, Rewrite, Row, Sequence, SequenceId};

/// With so many more entries, one sequence can fill a round.
const FURTHER_TURNS: usize = 7;
/// An entry that another gateway has under way arrives within this time.
const ARRIVAL: Duration = Duration::from_secs(1);

/// Whether large bodies are copied into the blocks, or stay where they are.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Bodies {
    /// Apart from those before this hold. They have left the nodes, so the archive is not read.
    CopiedFrom(u64),
    /// Also from the archive.
    Copied,
    Left,
}

/// How a job rewrites its runs.
#[derive(Clone, Copy)]
struct Terms {
    bodies: Bodies,
    purpose: Purpose,
    /// It begins no entry once it has written so much.
    bytes_max: u64,
}

/// Writes an entry without rewrites, and waits for those of other gateways. The last writer cleans.
pub(super) async fn claim(cleaner: &Cleaner) -> Result<(), Setback> {
    cleaner.append(&Draft::default()).await?;
    sleep(ARRIVAL).await;
    Ok(())
}

pub(super) async fn gather(
    service: &impl Tenant,
    loose: &[(SequenceId, bool)],
    sizes: Sizes,
) -> Result<(), Setback> {
    let run = |id, sequence: &Sequence, takes_rest| Run::gathered(id, sequence, takes_rest, sizes);
    // One entry may not take all full blocks of a busy sequence, whose rows would then pile up.
    let again = loose.iter().map(|(id, _)| (*id, false));
    let wanted = loose.iter().copied().chain(std::iter::repeat_n(again, FURTHER_TURNS).flatten());
    let terms = Terms { bodies: Bodies::Left, purpose: Purpose::Tidying, bytes_max: sizes.round() };
    rewrite(service, wanted.collect(), run, terms, sizes).await.map(drop)
}

/// A sequence that cannot be read keeps no other from being copied. The error then names it.
pub(super) async fn copy(service: &impl Tenant, plan: &Plan, sizes: Sizes) -> Result<(), Setback> {
    let Plan { copies, hold, .. } = plan;
    // Without an archive, all that is live lies behind the hold, or is lost.
    let hold = if service.cleaner().log.has_archive() { hold.get() } else { 0 };
    let run = |id, sequence: &Sequence, from| {
        Run::older_than(id, sequence, from, hold..copies.before.get(), sizes)
    };
    let bodies = Bodies::CopiedFrom(hold);
    let terms = Terms { bodies, purpose: Purpose::Freeing, bytes_max: copies.bytes };
    match rewrite(service, plan.places_to_copy().collect(), run, terms, sizes).await?.pop_first() {
        Some((id, setback)) => Err(setback.of_job(service, id, "copied")),
        None => Ok(()),
    }
}

/// A sequence that cannot be read is set aside.
pub(super) async fn merge(
    service: &impl Tenant,
    small: &[(SequenceId, i64)],
    sizes: Sizes,
) -> Result<(), Setback> {
    let run = |id, sequence: &Sequence, from| Run::small(id, sequence, from, sizes);
    let terms =
        Terms { bodies: Bodies::Copied, purpose: Purpose::Tidying, bytes_max: sizes.round() };
    for (id, setback) in
        rewrite(service, small.iter().copied().collect(), run, terms, sizes).await?
    {
        set_aside(service, id, "merged", setback)?;
    }
    Ok(())
}

/// Lets other sequences go first for a while, since this one cannot be `done`, such as `compacted`.
/// It returns a `setback` that would strike any sequence.
pub fn set_aside(
    service: &impl Tenant,
    id: SequenceId,
    done: &str,
    setback: Setback,
) -> Result<(), Setback> {
    if !setback.may_be_of_one() {
        return Err(setback);
    }
    service.cleaner().set_aside.add(id, setback.of_job(service, id, done));
    Ok(())
}

/// Where in a sequence a job looks for a run.
trait Wanted: Copy {
    /// Whether `run` of the same sequence leaves nothing to do there.
    fn is_done_by(self, run: &Run) -> bool;
}

/// Copying and merging want a position in the sequence.
impl Wanted for i64 {
    fn is_done_by(self, run: &Run) -> bool {
        self < run.range().end
    }
}

/// Gathering wants the first loose rows. With `true`, it also takes those that fill no block.
impl Wanted for bool {
    fn is_done_by(self, _: &Run) -> bool {
        true
    }
}

/// Appends the runs that `choose` finds for the `wanted` places, one entry after the other.
/// Returns the sequences that it has passed over, since they cannot be read.
///
/// A run is chosen only once the one before it is applied (rule 1). But its rows are read while
/// that one is appended, and are used if the same run is then chosen.
async fn rewrite<P: Wanted>(
    service: &impl Tenant,
    mut wanted: VecDeque<(SequenceId, P)>,
    choose: impl Fn(SequenceId, &Sequence, P) -> Option<Run>,
    Terms { bodies, purpose, bytes_max }: Terms,
    sizes: Sizes,
) -> Result<BTreeMap<SequenceId, Setback>, Setback> {
    let (cleaner, mut written, mut failed) = (service.cleaner(), 0, BTreeMap::new());
    let read = async |run: &Run| match bodies {
        Bodies::CopiedFrom(hold) => cleaner.read_from(run, hold).await,
        Bodies::Copied => cleaner.read(run).await,
        Bodies::Left => Ok(run.loose.clone()),
    };
    let mut ahead = BTreeMap::<SequenceId, (Run, Result<Vec<Row>, Setback>)>::new();
    // While trims are blocked, all gateways take over, and would then copy the same rows. So this
    // job ends once another gateway has written. The last writer does the next round.
    let seen = || cleaner.observed.lock().works;
    let mut known = seen();
    while written < bytes_max && cleaner.may_write(purpose) && seen() <= known {
        let runs = next_runs(service, &mut wanted, &choose, sizes);
        if runs.is_empty() {
            break;
        }
        let mut reading = Vec::new();
        for run in &runs {
            let known = ahead.remove(&run.id()).filter(|(it, _)| it.has_rows_of(run));
            reading.push(match known {
                Some((_, rows)) => Either::Left(ready(rows)),
                None => Either::Right(read(run)),
            });
        }
        let (all_rows, mut sound, mut rows) = (join_all(reading).await, Vec::new(), Vec::new());
        for (run, read) in runs.into_iter().zip(all_rows) {
            match read {
                Ok(read) => {
                    sound.push(run);
                    rows.push(read);
                }
                Err(setback) if setback.may_be_of_one() => {
                    wanted.retain(|(id, _)| *id != run.id());
                    failed.insert(run.id(), setback);
                }
                Err(setback) => return Err(setback),
            }
        }
        let runs = sound;
        if runs.is_empty() {
            continue;
        }
        let is_last = written + runs.iter().map(|it| it.bytes() as u64).sum::<u64>() >= bytes_max;
        let mut next = Vec::new();
        if !is_last && bodies != Bodies::Left {
            next = next_runs(service, &mut left_by(&runs, &wanted), &choose, sizes);
        }
        let rewrites = runs.iter().map(Run::rewrite).collect();
        let reading = join_all(next.iter().map(&read).collect::<Vec<_>>());
        let appending = append(cleaner, rewrites, rows, bodies, sizes);
        let (bytes, next_rows) = tokio::join!(appending, reading);
        let bytes = bytes?;
        written += bytes;
        known += 1;
        if purpose == Purpose::Freeing {
            cleaner.totals.lock().copied_bytes += bytes;
        }
        ahead = next.into_iter().zip(next_rows).map(|it| (it.0.id(), it)).collect();
    }
    if seen() > known {
        // Two gateways have written at once. Each is the last writer until the other's entry
        // arrives, so without a pause they would take turns, and every other copy would be void.
        sleep(ARRIVAL).await;
    }
    Ok(failed)
}

/// The places that are still `wanted` once the `runs` are rewritten.
fn left_by<P: Wanted>(
    runs: &[Run],
    wanted: &VecDeque<(SequenceId, P)>,
) -> VecDeque<(SequenceId, P)> {
    let runs: BTreeMap<_, _> = runs.iter().map(|it| (it.id(), it)).collect();
    let is_left = |(id, place): &(_, P)| runs.get(id).is_none_or(|run| !place.is_done_by(run));
    wanted.iter().copied().filter(is_left).collect()
}

/// Appends one entry with the `rows` of each rewrite. Returns its size once it is applied.
async fn append(
    cleaner: &Cleaner,
    rewrites: Vec<Rewrite>,
    rows: Vec<Vec<Row>>,
    bodies: Bodies,
    sizes: Sizes,
) -> Result<u64, Setback> {
    let name = cleaner.name;
    // This copies megabytes, for which apply must not wait.
    let encoding = machine::blocking(move || {
        let mut draft = Draft::default();
        for (rewrite, rows) in rewrites.into_iter().zip(rows) {
            match bodies {
                // A block that points before the hold must not reach across it, or it stops it.
                Bodies::CopiedFrom(hold) if rows.iter().any(|it| it.pointer().is_some()) => {
                    let groups = rows.chunk_by(|a, b| (a.at < hold) == (b.at < hold));
                    draft.add_groups(rewrite, groups, sizes.block());
                }
                _ => draft.add(rewrite, &rows, sizes.block()),
            }
        }
        (draft.bytes(), draft.encode(name))
    });
    let (bytes, payload) = encoding.await.ok_or_else(Setback::of_panic)?;
    cleaner.append_encoded(payload).await.map(|_| bytes as u64)
}

/// The runs for one entry, which has at most one rewrite of each sequence.
fn next_runs<P: Copy>(
    service: &impl Tenant,
    wanted: &mut VecDeque<(SequenceId, P)>,
    choose: impl Fn(SequenceId, &Sequence, P) -> Option<Run>,
    sizes: Sizes,
) -> Vec<Run> {
    /// Apply waits meanwhile, so no more places than this are put off for one entry.
    const PUT_OFF_MAX: usize = 256;
    let (mut runs, mut bytes, mut put_off) = (Vec::<Run>::new(), 0, Vec::new());
    let mut taken = std::collections::BTreeSet::new();
    service.sequences(|sequences| {
        while put_off.len() < PUT_OFF_MAX
            && let Some((id, place)) = wanted.pop_front()
        {
            if taken.contains(&id) {
                put_off.push((id, place));
                continue;
            }
            let Some(run) = sequences.get(id).and_then(|it| choose(id, it, place)) else {
                continue;
            };
            // The index takes a little beside the bodies.
            bytes += run.bytes() + size_of::<Run>();
            if bytes > sizes.entry() && !runs.is_empty() {
                put_off.push((id, place));
                break;
            }
            taken.insert(id);
            runs.push(run);
        }
    });
    put_off.into_iter().rev().for_each(|place| wanted.push_front(place));
    runs
}
