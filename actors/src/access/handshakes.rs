//! Handshakes that are under way at one port, and which of them gives way to a new one.
//!
//! A distant caller needs its place for a whole round trip after our answer. A flood of silent
//! connections would replace all places in that time. So handshakes are grouped by their last
//! answer, and each group can keep an equal share of the places.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use loglog_platform::tls::HelloReply;
use tokio::sync::Semaphore;
use tokio::task::AbortHandle;

use super::lobby::FEW;

/// The oldest comes first.
#[derive(Debug, Default)]
pub(super) struct Handshakes(VecDeque<(Arc<Handshake>, AbortHandle)>);

#[derive(Debug)]
pub(super) struct Handshake {
    from: IpAddr,
    turn: Arc<Semaphore>,
    /// The last [`HelloReply`], or 0.
    group: AtomicUsize,
}

impl Handshake {
    /// Shared by all handshakes from one address. A caller from another address waits for one of
    /// them, and not for a thousand.
    pub(super) fn turn(&self) -> &Semaphore {
        &self.turn
    }

    pub(super) fn note_answer(&self, answer: HelloReply) {
        self.group.store(answer as usize, Ordering::Relaxed);
    }

    fn group(&self) -> usize {
        self.group.load(Ordering::Relaxed)
    }
}

impl Handshakes {
    /// A handshake from this address, for [`Handshakes::add`].
    pub(super) fn begin(&self, from: IpAddr) -> Handshake {
        let other = self.0.iter().rev().find(|(other, _)| other.from == from);
        let turn = other.map_or_else(|| Arc::new(Semaphore::new(1)), |(it, _)| it.turn.clone());
        Handshake { from, turn, group: AtomicUsize::new(0) }
    }

    /// Beyond `max` handshakes, the task of one is aborted.
    pub(super) fn add(&mut self, new: Arc<Handshake>, task: AbortHandle, max: usize) {
        if self.0.len() >= max {
            self.0.retain(|(_, task)| !task.is_finished());
        }
        if self.0.len() >= max
            && let Some((_, task)) = self.next_to_go().and_then(|at| self.0.remove(at))
        {
            task.abort();
        }
        self.0.push_back((new, task));
    }

    /// Chooses from the largest group. The address with most handshakes loses its oldest. The
    /// younger half is spared for addresses with at most [`FEW`].
    fn next_to_go(&self) -> Option<usize> {
        let all = || self.0.iter().map(|(handshake, _)| handshake).enumerate();
        let mut sizes = [0_usize; HelloReply::Keys as usize + 1];
        all().for_each(|(_, it)| sizes[it.group()] += 1);
        let largest = (0..sizes.len()).rev().max_by_key(|group| sizes[*group])?;
        let group = all().filter(|(_, it)| it.group() == largest);
        let older_half = sizes[largest].div_ceil(2);
        let weighed = group.enumerate().filter_map(|(rank, (at, it))| {
            // Each handshake holds its address's `turn` once.
            let of_address = Arc::strong_count(&it.turn);
            (rank < older_half || of_address > FEW).then_some((Reverse(of_address), at))
        });
        weighed.min().map(|(_, at)| at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLACES: usize = 64;
    const KEYS: Option<HelloReply> = Some(HelloReply::Keys);
    const RETRY: Option<HelloReply> = Some(HelloReply::Retry);

    fn arrive(all: &mut Handshakes, address: u32, answer: Option<HelloReply>) {
        let handshake = Arc::new(all.begin(IpAddr::V4(address.into())));
        if let Some(answer) = answer {
            handshake.note_answer(answer);
        }
        all.add(handshake, tokio::spawn(std::future::pending::<()>()).abort_handle(), PLACES);
    }

    /// How many of so many handshakes from address 0 outlast the `later` ones of a flood.
    fn left(
        own: (usize, Option<HelloReply>),
        flood: (u32, Option<HelloReply>),
        later: u32,
    ) -> usize {
        let ((count, answer), (addresses, flood_answer)) = (own, flood);
        let mut all = Handshakes::default();
        (0..1000).for_each(|it| arrive(&mut all, 1 + it % addresses, flood_answer));
        (0..count).for_each(|_| arrive(&mut all, 0, answer));
        (0..later).for_each(|it| arrive(&mut all, 1 + it % addresses, flood_answer));
        assert_eq!(all.0.len(), PLACES);
        all.0.iter().filter(|(it, _)| it.from.is_unspecified()).count()
    }

    /// Found by an adversary: silent connections from 128 addresses kept distant clients out.
    #[tokio::test]
    async fn an_answered_handshake_outlasts_any_flood_of_silent_connections() {
        for (addresses, answer) in [(1, KEYS), (8, KEYS), (1000, KEYS), (1000, RETRY)] {
            assert_eq!(left((20, answer), (addresses, None), 1000), 20, "{addresses}");
        }
    }

    #[tokio::test]
    async fn a_single_handshake_outlasts_addresses_that_have_several() {
        assert_eq!(left((1, KEYS), (16, KEYS), 1000), 1);
        assert_eq!(left((1, None), (16, None), 1000), 1);
    }

    #[tokio::test]
    async fn a_few_new_handshakes_outlast_older_ones_of_many_addresses() {
        for answer in [None, KEYS] {
            assert_eq!(left((FEW, None), (1000, answer), 20), FEW);
        }
    }
}
