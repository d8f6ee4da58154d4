//! The jobs that write blocks for every service: gathering, copying and merging.

use std::collections::{BTreeMap, VecDeque};
use std::future::ready;

use futures_util::future::{Either, try_join_all};
use loglog_client::Offset;
use loglog_platform::machine;

use super::plan::Plan;
use super::runs::Run;
use super::sizes::Sizes;
use super::{Cleaner, Purpose, Setback, Tenant};
use crate::blocks::{Draft, Rewrite, Row, Sequence, SequenceId};

/// With so many more entries, one sequence can fill a round.
const FURTHER_TURNS: usize = 7;

/// Whether large bodies are copied into the blocks, or stay where they are.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Bodies {
    /// Apart from those of archivable blocks that all lie before this offset.
    Copied {
        from: u64,
    },
    Left,
}

#[derive(Clone, Copy)]
struct Job {
    bodies: Bodies,
    purpose: Purpose,
    /// It begins no entry once it has written so much.
    bytes_max: u64,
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
    let job = Job { bodies: Bodies::Left, purpose: Purpose::Tidying, bytes_max: sizes.round() };
    rewrite(service, wanted.collect(), run, job, sizes).await
}

/// What the archive alone has before the `hold` stays there.
pub(super) async fn copy(
    service: &impl Tenant,
    Plan { pieces, copies, .. }: &Plan,
    hold: Offset,
    sizes: Sizes,
) -> Result<(), Setback> {
    let old =
        pieces.iter().take_while(|it| it.extent.start < copies.before).filter_map(|it| it.place);
    let before = copies.before.get();
    let run = |id, sequence: &Sequence, from| Run::older_than(id, sequence, (from, before), sizes);
    let bodies = Bodies::Copied { from: hold.get() };
    let job = Job { bodies, purpose: Purpose::Freeing, bytes_max: copies.bytes };
    rewrite(service, old.collect(), run, job, sizes).await
}

pub(super) async fn merge(
    service: &impl Tenant,
    small: &[(SequenceId, i64)],
    sizes: Sizes,
) -> Result<(), Setback> {
    let run = |id, sequence: &Sequence, from| Run::small(id, sequence, from, sizes);
    let bodies = Bodies::Copied { from: 0 };
    let job = Job { bodies, purpose: Purpose::Tidying, bytes_max: sizes.round() };
    rewrite(service, small.iter().copied().collect(), run, job, sizes).await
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
///
/// A run is chosen only once the one before it is applied (rule 1). But its rows are read while
/// that one is appended, and are used if the same run is then chosen.
async fn rewrite<P: Wanted>(
    service: &impl Tenant,
    mut wanted: VecDeque<(SequenceId, P)>,
    choose: impl Fn(SequenceId, &Sequence, P) -> Option<Run>,
    Job { bodies, purpose, bytes_max }: Job,
    sizes: Sizes,
) -> Result<(), Setback> {
    let (cleaner, archivable, mut written) = (service.cleaner(), service.archivable(), 0);
    let read = async |run: &Run| match bodies {
        Bodies::Copied { from } if archivable.contains_key(&run.id().topic) => {
            cleaner.read_from(run, from).await
        }
        Bodies::Copied { .. } => cleaner.read(run).await,
        Bodies::Left => Ok(run.loose.clone()),
    };
    let mut ahead = BTreeMap::<SequenceId, (Run, Vec<Row>)>::new();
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
                Some((_, rows)) => Either::Left(ready(Ok(rows))),
                None => Either::Right(read(run)),
            });
        }
        let rows = try_join_all(reading).await?;
        let is_last = written + runs.iter().map(|it| it.bytes() as u64).sum::<u64>() >= bytes_max;
        let mut next = Vec::new();
        if !is_last && bodies != Bodies::Left {
            next = next_runs(service, &mut left_by(&runs, &wanted), &choose, sizes);
        }
        let rewrites = runs.iter().map(Run::rewrite).collect();
        let reading = try_join_all(next.iter().map(&read).collect::<Vec<_>>());
        let (bytes, next_rows) = tokio::join!(append(cleaner, rewrites, rows, sizes), reading);
        let bytes = bytes?;
        written += bytes;
        known += 1;
        if purpose == Purpose::Freeing {
            cleaner.totals.lock().copied_bytes += bytes;
        }
        ahead = next.into_iter().zip(next_rows?).map(|it| (it.0.id(), it)).collect();
    }
    Ok(())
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
    sizes: Sizes,
) -> Result<u64, Setback> {
    let name = cleaner.name;
    // This copies megabytes, for which apply must not wait.
    let encoding = machine::blocking(move || {
        let mut draft = Draft::default();
        for (rewrite, rows) in rewrites.into_iter().zip(rows) {
            draft.add(rewrite, &rows, sizes.block());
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
