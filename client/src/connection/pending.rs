//! The requests of one connection that have no answer yet. An id is never used twice, and answers
//! to one pipeline are delivered together.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use loglog_proto::RequestId;
use loglog_proto::error::Refusal;
use loglog_proto::request::{Append, Request, RequestBody};
use loglog_proto::response::{Appended, Response, ResponseBody};
use tokio::sync::{mpsc, oneshot};

use crate::patience::time_to_send;
use crate::pipeline::state::{Attempt, LinkId};

#[derive(Debug)]
pub(super) enum Command {
    Ask { body: RequestBody, reply: oneshot::Sender<ResponseBody> },
    Appends { appends: Vec<(Attempt, Append)>, sink: ReplySink },
}

/// Where the answers to a pipeline's appends go.
#[derive(Clone, Debug)]
pub(crate) struct ReplySink {
    pub(crate) link: LinkId,
    pub(crate) to: mpsc::UnboundedSender<Replies>,
}

impl ReplySink {
    fn is(&self, other: &Self) -> bool {
        self.link == other.link && self.to.same_channel(&other.to)
    }
}

/// Answers to appends, in the order in which they arrived.
#[derive(Debug)]
pub(crate) struct Replies {
    pub(crate) link: LinkId,
    pub(crate) replies: Vec<Reply>,
}

pub(crate) type Reply = (Attempt, Result<Appended, Refusal>);

/// The receiver of one answer.
#[derive(Debug)]
pub(crate) enum Waiter {
    Ask(oneshot::Sender<ResponseBody>),
    /// The connection itself, which checks that the node is alive.
    Ping,
}

/// Appends that were sent together and have consecutive ids.
#[derive(Debug)]
struct Run {
    first: u64,
    sink: ReplySink,
    /// `None` once the answer has arrived.
    attempts: Vec<Option<Attempt>>,
    left: usize,
}

#[derive(Debug)]
pub(crate) struct Pending {
    waiters: HashMap<u64, Waiter>,
    /// In the order of their ids, which is roughly the order of the answers.
    runs: VecDeque<Run>,
    /// How long the large ones among the appends may take on a slow line, by id.
    large: BTreeMap<u64, Duration>,
    next: u64,
    batch: Option<(ReplySink, Vec<Reply>)>,
}

impl Pending {
    /// Ids begin at `next`.
    pub(crate) fn new(next: u64) -> Self {
        Self {
            waiters: HashMap::new(),
            runs: VecDeque::new(),
            large: BTreeMap::new(),
            next,
            batch: None,
        }
    }

    /// Whether exactly one answer is missing.
    pub(crate) fn is_lone(&self) -> bool {
        let mut left = self.waiters.len();
        // Two runs without all answers are enough to know.
        for run in &self.runs {
            left += run.left;
            if left > 1 {
                break;
            }
        }
        left == 1
    }

    /// Adds a waiter and returns the id for its request, which has so many bytes of payload.
    pub(crate) fn add(&mut self, waiter: Waiter, payload: usize) -> RequestId {
        let id = self.next;
        self.next += 1;
        self.waiters.insert(id, waiter);
        self.note_large(id, payload);
        RequestId::new(id)
    }

    fn note_large(&mut self, id: u64, payload: usize) {
        let takes = time_to_send(payload);
        if !takes.is_zero() {
            self.large.insert(id, takes);
        }
    }

    /// Adds appends that are sent together, and returns their requests.
    pub(crate) fn add_run(
        &mut self,
        appends: Vec<(Attempt, Append)>,
        sink: ReplySink,
        mut give: impl FnMut(Request),
    ) {
        let (first, left) = (self.next, appends.len());
        self.next += left as u64;
        let mut attempts = Vec::with_capacity(left);
        for ((attempt, append), id) in appends.into_iter().zip(first..) {
            attempts.push(Some(attempt));
            self.note_large(id, append.payload.as_ref().map_or(0, Bytes::len));
            give(Request { id: RequestId::new(id), body: RequestBody::Append(append) });
        }
        if left > 0 {
            self.runs.push_back(Run { first, sink, attempts, left });
        }
    }

    /// How long a slow line may be busy with the next append that has no answer.
    pub(crate) fn time_to_send(&self) -> Duration {
        self.large.values().next().copied().unwrap_or_default()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiters.is_empty() && self.runs.is_empty()
    }

    /// Delivers an answer. Answers to appends are collected until [`Pending::flush`].
    ///
    /// # Errors
    /// An answer that no correct node would send.
    pub(crate) fn deliver(&mut self, response: Response) -> Result<(), String> {
        let id = response.id.get();
        if let Some(attempt) = self.take_append(id) {
            let reply = match response.body {
                ResponseBody::Appended(appended) => Ok(appended),
                ResponseBody::Refused(refusal) => Err(refusal),
                _ => return Err(format!("the reply to append {id} is of another kind")),
            };
            if let Some((_, replies)) = &mut self.batch {
                replies.push((attempt, reply));
            }
            return Ok(());
        }
        self.large.remove(&id);
        match (self.waiters.remove(&id), response.body) {
            // The caller may have given up.
            (Some(Waiter::Ask(to)), body) => drop(to.send(body)),
            (Some(Waiter::Ping), _) => {}
            (None, ResponseBody::Refused(refusal)) => return Err(refusal.to_string()),
            (None, _) => return Err(format!("a reply to request {id}, which nobody made")),
        }
        Ok(())
    }

    /// Removes the append with this id. Answers are collected for its pipeline from now on.
    fn take_append(&mut self, id: u64) -> Option<Attempt> {
        let at = self.runs.partition_point(|run| run.first <= id).checked_sub(1)?;
        let run = &mut self.runs[at];
        let attempt = run.attempts.get_mut(usize::try_from(id - run.first).ok()?)?.take()?;
        run.left -= 1;
        if !self.large.is_empty() {
            self.large.remove(&id);
        }
        if !self.batch.as_ref().is_some_and(|(gathered, _)| gathered.is(&run.sink)) {
            let batch = (run.sink.clone(), Vec::with_capacity(run.left + 1));
            self.flush();
            self.batch = Some(batch);
        }
        while self.runs.front().is_some_and(|run| run.left == 0) {
            self.runs.pop_front();
        }
        Some(attempt)
    }

    /// Delivers the collected answers.
    pub(crate) fn flush(&mut self) {
        if let Some((sink, replies)) = self.batch.take() {
            // A pipeline that has ended needs no answers.
            let _ = sink.to.send(Replies { link: sink.link, replies });
        }
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::response::Appended;
    use loglog_proto::{Offset, Sequence, TermTag, WriterId};

    use super::*;

    fn append(sequence: u64) -> (Attempt, Append) {
        let sequence = Sequence::new(sequence);
        let append = Append {
            writer: WriterId::new(1),
            previous: None,
            previous_crc: None,
            sequence,
            known_end: None,
            expect_end: None,
            is_legacy: false,
            crc: None,
            payload: None,
        };
        (Attempt { generation: 0, sequence }, append)
    }

    fn reply(id: u64) -> Response {
        let place =
            Appended { offset: Offset::new(id), end: Offset::new(id + 1), term: TermTag::new(1) };
        Response { id: RequestId::new(id), body: ResponseBody::Appended(place) }
    }

    #[test]
    fn replies_find_their_appends_in_any_order_and_once() {
        let (to, mut replies) = mpsc::unbounded_channel();
        let sink = |link| ReplySink { link: LinkId(link), to: to.clone() };
        let mut pending = Pending::new(2);
        let mut ids = Vec::new();
        pending.add_run(vec![append(1), append(2)], sink(1), |request| ids.push(request.id.get()));
        let (asked, mut answer) = oneshot::channel();
        let ask = pending.add(Waiter::Ask(asked), 0);
        pending.add_run(vec![append(3)], sink(1), |request| ids.push(request.id.get()));
        pending.add_run(vec![append(1)], sink(2), |request| ids.push(request.id.get()));
        assert_eq!((ids.as_slice(), ask.get()), (&[2, 3, 5, 6][..], 4));
        for id in [5, 3, 6, 2] {
            pending.deliver(reply(id)).unwrap();
        }
        assert!(pending.deliver(reply(2)).is_err(), "once");
        assert!(!pending.is_empty());
        pending.deliver(reply(4)).unwrap();
        assert!(answer.try_recv().is_ok() && pending.is_empty());
        pending.flush();
        let mut found = Vec::new();
        while let Ok(Replies { link, replies }) = replies.try_recv() {
            found.push((
                link.0,
                replies.iter().map(|(at, _)| at.sequence.get()).collect::<Vec<_>>(),
            ));
        }
        assert_eq!(found, [(1, vec![3, 2]), (2, vec![1]), (1, vec![1])]);
    }
}
