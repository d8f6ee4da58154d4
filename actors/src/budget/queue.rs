//! Orders the frames that wait for receive memory.
//!
//! First comes the frame that would be whole first if it did not have to wait. So no frame waits
//! long for slower ones, or for ever for faster ones. The frames of one origin count as if they had
//! come when its last one was served, so a client gains nothing by many connections.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::Instant;

/// A client that has sent a whole request of the size is served before others that came up to so
/// much earlier. So it can work on however many connections begin large requests and never end one.
/// After a known client, the first stranger has no such delay: else new clients would starve.
const STRANGER_WAITS: Duration = Duration::from_secs(1);
/// No frame counts as slower than this, since some times are too long to be added to the clock.
const LONGEST: Duration = Duration::from_secs(600);

/// Connections that share their turns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Origin {
    /// The client's name, or else its address.
    pub(super) owner: u64,
    /// Whether the connection has yet to send a whole request of this size.
    pub(super) is_stranger: bool,
}

#[derive(Debug)]
pub(super) struct Need {
    pub(super) bytes: usize,
    /// How long its frame needs until it is whole.
    pub(super) time: Duration,
    /// Frames that begin to wait up to so much after it may go first.
    pub(super) later: Duration,
    pub(super) grant: oneshot::Sender<()>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Turn {
    whole_at: Instant,
    number: u64,
}

#[derive(Debug, Default)]
pub(super) struct Queue {
    /// An origin is removed with its last frame.
    origins: BTreeMap<Origin, Needs>,
    /// Each origin, by the turn of its first frame.
    order: BTreeMap<Turn, Origin>,
    /// Whether the frame that was served last was no stranger's.
    has_served_known: bool,
}

#[derive(Debug, Default)]
struct Needs {
    frames: BTreeMap<Turn, Need>,
    served_at: Option<Instant>,
}

impl Need {
    fn whole_at(&self, from: Instant) -> Instant {
        from + self.time.min(LONGEST) + self.later
    }
}

impl Needs {
    fn turn(&self) -> Option<Turn> {
        let (turn, need) = self.frames.first_key_value()?;
        let since_served = self.served_at.map_or(turn.whole_at, |at| need.whole_at(at));
        Some(Turn { whole_at: turn.whole_at.max(since_served), ..*turn })
    }
}

impl Queue {
    pub(super) fn is_empty(&self) -> bool {
        self.order.is_empty()
    }

    pub(super) fn has_owner(&self, owner: u64) -> bool {
        let has = |is_stranger| self.origins.contains_key(&Origin { owner, is_stranger });
        has(false) || has(true)
    }

    /// `number` is greater than that of any frame before.
    pub(super) fn push(&mut self, origin: Origin, need: Need, number: u64) -> Turn {
        let waits = if origin.is_stranger { STRANGER_WAITS } else { Duration::ZERO };
        let turn = Turn { whole_at: need.whole_at(Instant::now() + waits), number };
        self.change(origin, |needs| needs.frames.insert(turn, need));
        turn
    }

    /// `None` if it was served.
    pub(super) fn remove(&mut self, origin: Origin, turn: Turn) -> Option<Need> {
        self.change(origin, |needs| needs.frames.remove(&turn))
    }

    pub(super) fn is_first(&self, turn: Turn) -> bool {
        self.order.first_key_value().is_some_and(|(first, _)| first.number == turn.number)
    }

    /// Takes the first frame of an origin.
    pub(super) fn pop(&mut self, origin: Origin) -> Option<Need> {
        self.has_served_known = !origin.is_stranger;
        self.change(origin, |needs| {
            needs.served_at = Some(Instant::now());
            needs.frames.pop_first().map(|(_, need)| need)
        })
    }

    /// The first frame of each origin, in their order.
    pub(super) fn firsts(&self) -> impl Iterator<Item = (Origin, &Need)> {
        let first = |origin: &Origin| Some((*origin, self.origins[origin].frames.values().next()?));
        let stranger = self.stranger_in_turn();
        let others = self.order.values().filter(move |it| Some(*it) != stranger);
        stranger.into_iter().chain(others).filter_map(first)
    }

    /// The stranger that would be first without [`STRANGER_WAITS`], if it is a stranger's turn.
    fn stranger_in_turn(&self) -> Option<&Origin> {
        let (first, _) = self.order.first_key_value().filter(|_| self.has_served_known)?;
        let until = Turn { whole_at: first.whole_at + STRANGER_WAITS, ..*first };
        self.order.range(..until).map(|(_, origin)| origin).find(|it| it.is_stranger)
    }

    /// The first frame of each origin, then all other frames.
    pub(super) fn all(&self) -> impl Iterator<Item = &Need> {
        let others = self.origins.values().flat_map(|needs| needs.frames.values().skip(1));
        self.firsts().map(|(_, need)| need).chain(others)
    }

    fn change<T>(&mut self, origin: Origin, change: impl FnOnce(&mut Needs) -> T) -> T {
        let needs = self.origins.entry(origin).or_default();
        if let Some(turn) = needs.turn() {
            self.order.remove(&turn);
        }
        let changed = change(needs);
        if let Some(turn) = needs.turn() {
            self.order.insert(turn, origin);
        } else {
            self.origins.remove(&origin);
        }
        changed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pop_first(queue: &mut Queue) -> Option<Need> {
        let (origin, _) = queue.firsts().next()?;
        queue.pop(origin)
    }

    /// Found by an adversary: 20 connections of one client made all others wait for 15 s.
    #[tokio::test(start_paused = true)]
    async fn a_frame_waits_for_one_frame_of_another_origin_however_many_have_waited_longer() {
        let mut queue = Queue::default();
        let mut push = |owner, number: u64| {
            let (time, later) = (Duration::ZERO, Duration::from_millis(100));
            let need = Need { bytes: owner, time, later, grant: oneshot::channel().0 };
            queue.push(Origin { owner: owner as u64, is_stranger: false }, need, number);
        };
        (1..=3).for_each(|number| push(1, number));
        tokio::time::advance(Duration::from_secs(10)).await;
        push(2, 4);
        tokio::time::advance(Duration::from_millis(1)).await;
        let served = std::iter::from_fn(|| pop_first(&mut queue)).map(|need| need.bytes);
        assert_eq!(served.collect::<Vec<_>>(), [1, 2, 1, 1]);
        assert!(queue.origins.is_empty());
    }

    /// Beside 64 busy clients, a new one was evicted again and again before its turn came.
    #[tokio::test(start_paused = true)]
    async fn known_clients_and_strangers_that_came_before_them_take_turns() {
        let mut queue = Queue::default();
        for (owner, is_stranger) in [(1, true), (2, true), (3, false), (4, false), (5, false)] {
            let (time, later) = (Duration::ZERO, Duration::ZERO);
            let need = Need { bytes: owner, time, later, grant: oneshot::channel().0 };
            queue.push(Origin { owner: owner as u64, is_stranger }, need, owner as u64);
        }
        let served = std::iter::from_fn(|| pop_first(&mut queue)).map(|need| need.bytes);
        assert_eq!(served.collect::<Vec<_>>(), [3, 1, 4, 2, 5]);
    }
}
