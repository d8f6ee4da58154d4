//! Reads of one connection: which wait for the log to grow, which wait for their turn.
//!
//! Owns:   the order of reads; one runs at a time, and only while the client takes its replies, so
//!         that a client that never reads them costs what one read returns and no more.
//! Keeps:  the node is asked for one alarm at a time, however many reads wait for it.
//! Never:  touches a file.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use loglog_ingress::Permit;
use loglog_ingress::limits::client::{CONNECTION_READS_MAX, OWN_READS};
use loglog_proto::error::{Code, Refusal};
use loglog_proto::gather::Gather;
use loglog_proto::limits::{READ_BYTES_MAX, READ_WAIT_MS_MAX};
use loglog_proto::request::Read;
use loglog_proto::{Offset, RequestId};

/// A read that has waited so long ends early if the connection has no room for another. Many of
/// these were cancelled: the client does not tell the node.
const SHORTEST_WAIT: Duration = Duration::from_secs(1);

/// So many ranges of a gather take the memory of one more open read.
const RANGES_OF_A_READ: usize = 8;

/// A read that is not answered yet.
#[derive(Debug)]
struct OpenRead {
    read: Read,
    /// What it stands for, if that is no plain read.
    gather: Option<Box<Gather>>,
    began: Instant,
    deadline: Instant,
    /// How far the log must be committed before it is looked at again.
    waits_for: Option<Offset>,
}

/// What to do with a read now.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// It is in the queue of those that can run, or waits.
    Later,
    /// There is nothing to read: an empty answer.
    Nothing,
    /// It is refused.
    Refuse(Refusal),
}

/// When reads that wait are to be looked at: once the log is committed so far, or at this time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Alarm {
    pub(crate) end: Offset,
    pub(crate) deadline: Instant,
}

#[derive(Debug)]
pub(crate) struct Reads {
    open: HashMap<RequestId, OpenRead>,
    ready: VecDeque<RequestId>,
    /// What was asked for last, until it has come.
    alarm: Option<Alarm>,
    /// Pays for those beyond its own.
    permit: Permit,
    /// Of all open gathers.
    ranges: usize,
    /// Of all connections, shown to others.
    waiting: Arc<AtomicUsize>,
}

impl Reads {
    pub(crate) fn new(permit: Permit, waiting: Arc<AtomicUsize>) -> Self {
        Self {
            open: HashMap::new(),
            ready: VecDeque::new(),
            alarm: None,
            permit,
            ranges: 0,
            waiting,
        }
    }

    /// Holds quota for so many open reads. False if there is too little.
    fn pay_for(&mut self, reads: usize) -> bool {
        self.permit.resize((reads + self.ranges / RANGES_OF_A_READ).saturating_sub(OWN_READS))
    }

    /// If there is no room for a new read, ends the wait of the oldest, which is to be looked at.
    pub(crate) fn make_room(&mut self, now: Instant) -> Option<RequestId> {
        if self.open.len() >= CONNECTION_READS_MAX {
            self.permit.note_refusal();
        } else if self.pay_for(self.open.len() + 1) {
            return None;
        }
        let waiting = self.open.iter_mut().filter(|(_, open)| open.waits_for.is_some());
        let (id, longest) = waiting.min_by_key(|(_, open)| open.began)?;
        if now.saturating_duration_since(longest.began) < SHORTEST_WAIT {
            return None;
        }
        (longest.deadline, longest.waits_for) = (now, None);
        self.waiting.fetch_sub(1, Relaxed);
        Some(*id)
    }

    /// Takes a new read.
    pub(crate) fn open(&mut self, id: RequestId, read: Read, now: Instant) -> Result<(), Refusal> {
        if read.limit == 0 {
            return Err(Refusal::new(Code::BadRequest, "a read of 0 bytes: ask for at least 1"));
        }
        if self.open.len() >= CONNECTION_READS_MAX {
            let message =
                format!("{CONNECTION_READS_MAX} reads are open on this connection already");
            return Err(Refusal::new(Code::Busy, message));
        }
        if self.open.contains_key(&id) {
            return Err(Refusal::new(
                Code::BadRequest,
                "a read with this request id is open already",
            ));
        }
        if !self.pay_for(self.open.len() + 1) {
            let message = format!(
                "{} reads are open on this connection, and as many as the node can keep on all of \
                 them",
                self.open.len()
            );
            return Err(Refusal::new(Code::Busy, message));
        }
        let wait = Duration::from_millis(read.wait_ms.min(READ_WAIT_MS_MAX));
        self.open.insert(
            id,
            OpenRead { read, gather: None, began: now, deadline: now + wait, waits_for: None },
        );
        Ok(())
    }

    /// Says which `gather` a new read stands for. If there is no room for it, the read is closed.
    pub(crate) fn attach(&mut self, id: RequestId, gather: Box<Gather>) -> Result<(), Refusal> {
        if let Some(open) = self.open.get_mut(&id) {
            self.ranges += gather.ranges.len();
            open.gather = Some(gather);
        }
        if self.pay_for(self.open.len()) {
            return Ok(());
        }
        self.close(id);
        Err(Refusal::new(Code::Busy, "as many ranges are being read as the node can keep"))
    }

    /// Looks at a read that is new or was woken. Unless it waits or runs, it is closed by this. The
    /// log is kept from `start` on: what was trimmed is gone for readers at once, though its file
    /// may be there for a moment. `is_current` says whether the node gets what is new: if
    /// not, a read that waits for more would wait for ever.
    pub(crate) fn look(
        &mut self,
        id: RequestId,
        (start, committed): (Offset, Offset),
        is_current: bool,
        now: Instant,
    ) -> Option<Step> {
        let open = self.open.get_mut(&id)?;
        let OpenRead { read, deadline, .. } = *open;
        let wanted = read.min_end.unwrap_or(Offset::ZERO);
        let step = if read.offset < start {
            Step::Refuse(Refusal::trimmed(read.offset, start))
        } else if committed < wanted || read.offset == committed {
            if deadline > now {
                open.waits_for = Some(wanted.max(Offset::new(read.offset.get().saturating_add(1))));
                self.waiting.fetch_add(1, Relaxed);
                Step::Later
            } else if committed < wanted {
                let message =
                    format!("this node has committed up to {committed}, not yet to {wanted}");
                Step::Refuse(Refusal::new(Code::TimedOut, message))
            } else if read.wait_ms > 0 && !is_current {
                let message = "this node knows no leader or has fallen behind, and gets no new \
                    entries: read from another node";
                Step::Refuse(Refusal::new(Code::Unavailable, message))
            } else {
                Step::Nothing
            }
        } else if read.offset > committed {
            Step::Refuse(Refusal::beyond_end(read.offset, committed))
        } else {
            self.ready.push_back(id);
            Step::Later
        };
        if step != Step::Later {
            self.close(id);
        }
        Some(step)
    }

    /// The alarm to ask for, if that is another than was asked for last.
    pub(crate) fn alarm(&mut self) -> Option<Alarm> {
        let waiting = self.open.values().filter_map(|open| Some((open.waits_for?, open.deadline)));
        let alarm =
            waiting.map(|(end, deadline)| Alarm { end, deadline }).reduce(Alarm::earlier)?;
        (self.alarm.replace(alarm) != Some(alarm)).then_some(alarm)
    }

    /// The alarm has come: those that need not wait any more, to be looked at.
    pub(crate) fn woken(&mut self, committed: Offset, now: Instant) -> Vec<RequestId> {
        self.alarm = None;
        let mut woken = Vec::new();
        for (id, open) in &mut self.open {
            if open.waits_for.is_some_and(|end| end <= committed || open.deadline <= now) {
                open.waits_for = None;
                woken.push(*id);
            }
        }
        self.waiting.fetch_sub(woken.len(), Relaxed);
        woken
    }

    /// The next read to run, and how many bytes it gets at most.
    pub(crate) fn next(&mut self) -> Option<(RequestId, Offset, usize, Option<Box<Gather>>)> {
        let id = self.ready.pop_front()?;
        let OpenRead { read, gather, .. } = self.close(id)?;
        let limit = usize::try_from(read.limit).unwrap_or(usize::MAX).min(READ_BYTES_MAX);
        Some((id, read.offset, limit, gather))
    }

    /// Closes one read.
    pub(crate) fn forget(&mut self, id: RequestId) {
        self.close(id);
    }

    /// Closes every read that still waits; gives their ids. Those that can run, run.
    pub(crate) fn close_waiting(&mut self) -> Vec<RequestId> {
        let waiting = self.open.iter().filter(|(_, open)| open.waits_for.is_some());
        let waiting: Vec<RequestId> = waiting.map(|(id, _)| *id).collect();
        for id in &waiting {
            self.close(*id);
        }
        waiting
    }

    fn close(&mut self, id: RequestId) -> Option<OpenRead> {
        let closed = self.open.remove(&id)?;
        self.waiting.fetch_sub(usize::from(closed.waits_for.is_some()), Relaxed);
        self.ranges -= closed.gather.as_ref().map_or(0, |it| it.ranges.len());
        // It only shrinks.
        self.pay_for(self.open.len());
        // No quota covers unused capacity, so it is freed.
        let kept = 2 * self.open.len().max(OWN_READS);
        if self.open.capacity() > 2 * kept {
            self.open.shrink_to(kept);
            self.ready.shrink_to(kept);
        }
        Some(closed)
    }

    /// Reads that are not answered yet.
    pub(crate) fn len(&self) -> usize {
        self.open.len()
    }

    /// Whether one can run.
    pub(crate) fn is_ready(&self) -> bool {
        !self.ready.is_empty()
    }
}

impl Drop for Reads {
    fn drop(&mut self) {
        let waiting = self.open.values().filter(|open| open.waits_for.is_some()).count();
        self.waiting.fetch_sub(waiting, Relaxed);
    }
}

impl Alarm {
    fn earlier(self, other: Self) -> Self {
        Self { end: self.end.min(other.end), deadline: self.deadline.min(other.deadline) }
    }
}

#[cfg(test)]
mod tests {
    use loglog_ingress::{Owner, Quota};

    use super::*;

    const ID: RequestId = RequestId::new(1);

    #[test]
    fn a_read_that_waited_in_vain_is_sent_elsewhere_by_a_node_without_a_leader() {
        let (now, end) = (Instant::now(), Offset::new(10));
        for (wait_ms, is_current, is_refused) in
            [(5, true, false), (5, false, true), (0, false, false)]
        {
            let mut reads = reads(0);
            reads.open(ID, read(10, wait_ms, None), now).unwrap();
            let later = now + Duration::from_millis(5);
            let step = reads.look(ID, (Offset::ZERO, end), is_current, later).unwrap();
            let is_sent_elsewhere =
                matches!(&step, Step::Refuse(it) if it.code == Code::Unavailable);
            assert_eq!(is_sent_elsewhere, is_refused, "{step:?}");
            assert!(is_refused || step == Step::Nothing);
        }
    }

    fn reads(pool: usize) -> Reads {
        Reads::new(Quota::new(2 * pool).empty_permit(Owner::SERVER), Arc::default())
    }

    fn read(offset: u64, wait_ms: u64, min_end: Option<u64>) -> Read {
        Read { offset: Offset::new(offset), limit: 10, wait_ms, min_end: min_end.map(Offset::new) }
    }

    /// What is done with the one read there is, and what it waits for.
    fn step(
        offset: u64,
        wait_ms: u64,
        min_end: Option<u64>,
        committed: u64,
    ) -> (Step, Option<u64>) {
        let (mut reads, now) = (reads(0), Instant::now());
        reads.open(ID, read(offset, wait_ms, min_end), now).unwrap();
        let step = reads.look(ID, (Offset::new(3), Offset::new(committed)), true, now).unwrap();
        let alarm = reads.alarm();
        assert!(alarm.is_none_or(|alarm| alarm.deadline == now + Duration::from_millis(wait_ms)));
        assert_eq!(reads.waiting.load(Relaxed), usize::from(alarm.is_some()));
        (step, alarm.map(|alarm| alarm.end.get()))
    }

    #[test]
    fn a_read_runs_waits_or_is_refused_by_where_it_lies() {
        let (runs, waits) = ((Step::Later, None), |end| (Step::Later, Some(end)));
        assert_eq!(step(5, 0, None, 10), runs);
        assert_eq!(step(3, 0, None, 10), runs);
        let (gone, start) = (Offset::new(2), Offset::new(3));
        assert_eq!(step(2, 5, Some(20), 10), (Step::Refuse(Refusal::trimmed(gone, start)), None));
        assert_eq!(step(10, 0, None, 10), (Step::Nothing, None));
        assert_eq!(step(10, 5, None, 10), waits(11));
        let beyond = Refusal::beyond_end(Offset::new(11), Offset::new(10));
        assert_eq!(step(11, 5, None, 10), (Step::Refuse(beyond), None));
        assert_eq!(step(5, 5, Some(20), 10), waits(20));
        assert!(
            matches!(step(5, 0, Some(20), 10).0, Step::Refuse(refusal) if refusal.code == Code::TimedOut)
        );
        assert_eq!(step(15, 5, Some(12), 10), waits(16));
    }

    #[test]
    fn the_ranges_of_gathers_count_against_the_quota_while_they_are_open() {
        let (mut reads, now) = (reads(20), Instant::now());
        let ranges = vec![Offset::new(1)..Offset::new(2); 128];
        let gather = Box::new(Gather { ranges, limit: 9, wait_ms: 0, is_dense: false });
        let open = |reads: &mut Reads, id| {
            reads.open(RequestId::new(id), gather.as_read(), now).unwrap();
            reads.attach(RequestId::new(id), gather.clone()).map_err(|it| it.code)
        };
        assert_eq!([1, 2, 3].map(|id| open(&mut reads, id)), [Ok(()), Ok(()), Err(Code::Busy)]);
        reads.forget(ID);
        assert_eq!((open(&mut reads, 3), reads.len()), (Ok(()), 2));
    }

    #[test]
    fn a_read_of_nothing_is_refused() {
        let nothing = Read { limit: 0, ..read(0, 0, None) };
        assert_eq!(reads(0).open(ID, nothing, Instant::now()).unwrap_err().code, Code::BadRequest);
    }

    #[test]
    fn one_alarm_wakes_all_reads_that_it_concerns() {
        let (mut reads, now, log) = (reads(0), Instant::now(), (Offset::ZERO, Offset::new(10)));
        let mut wait = |id, wait_ms, min_end| {
            reads.open(RequestId::new(id), read(10, wait_ms, min_end), now).unwrap();
            assert_eq!(reads.look(RequestId::new(id), log, true, now), Some(Step::Later));
            reads.alarm().map(|alarm| (alarm.end.get(), alarm.deadline - now))
        };
        let ms = Duration::from_millis;
        assert_eq!(wait(1, 50, Some(30)), Some((30, ms(50))));
        assert_eq!(wait(2, 90, Some(20)), Some((20, ms(50))));
        assert_eq!(wait(3, 70, Some(40)), None, "the alarm there is comes early enough");
        assert_eq!(reads.woken(Offset::new(25), now), [RequestId::new(2)]);
        assert_eq!(reads.alarm(), Some(Alarm { end: Offset::new(30), deadline: now + ms(50) }));
        let mut late = reads.woken(Offset::new(25), now + ms(70));
        late.sort_unstable();
        assert_eq!(late, [RequestId::new(1), RequestId::new(3)]);
        assert_eq!((reads.alarm(), reads.waiting.load(Relaxed)), (None, 0));
    }

    #[test]
    fn reads_that_were_cancelled_make_room_for_new_ones() {
        let (mut reads, mut now) = (reads(0), Instant::now());
        let log = (Offset::ZERO, Offset::new(10));
        for id in (1..100).map(RequestId::new) {
            if let Some(longest) = reads.make_room(now) {
                assert_eq!(reads.look(longest, log, true, now), Some(Step::Nothing));
            }
            reads.open(id, read(10, 60_000, None), now).unwrap();
            assert_eq!(reads.look(id, log, true, now), Some(Step::Later));
            now += SHORTEST_WAIT / 10;
        }
        assert_eq!((reads.len(), reads.waiting.load(Relaxed)), (OWN_READS, OWN_READS));
        let many_at_once = (100..).take_while(|id| {
            let longest = reads.make_room(now);
            longest.is_some_and(|id| reads.look(id, log, true, now) == Some(Step::Nothing))
                && reads.open(RequestId::new(*id), read(10, 60_000, None), now).is_ok()
        });
        assert_eq!(many_at_once.count(), OWN_READS - 9, "the others have just begun to wait");
    }

    #[test]
    fn each_connection_may_have_some_reads_open_when_others_have_all_the_rest() {
        let (pool, now) = (Quota::new(20), Instant::now());
        let open = |reads: &mut Reads| {
            let ids = (0..).map(RequestId::new);
            ids.take_while(|id| reads.open(*id, read(0, 0, None), now).is_ok()).count()
        };
        let mut greedy = Reads::new(pool.empty_permit(Owner::SERVER), Arc::default());
        assert_eq!(open(&mut greedy), OWN_READS + 10);
        assert_eq!(
            open(&mut Reads::new(pool.empty_permit(Owner::SERVER), Arc::default())),
            OWN_READS
        );
        drop(greedy);
        assert_eq!(
            open(&mut Reads::new(pool.empty_permit(Owner::SERVER), Arc::default())),
            OWN_READS + 10
        );
    }
}
