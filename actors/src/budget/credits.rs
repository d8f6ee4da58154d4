//! Credits: the bytes that appends and uploads may hold in memory until they are answered.
//!
//! A connection takes credit for a batch of requests before it hands them on, and it returns with
//! the last answer. A client that sends more is held back by the kernel's socket buffers. So memory
//! is bounded however deep the mailboxes are.

use std::sync::{Arc, OnceLock};

use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore};

/// A connection's own bytes: for requests that are being received, for those that are not answered,
/// and for answers that are not sent. Enough for a hello, for reads and for small appends.
pub const OWN_BYTES: usize = 4 << 10;

/// What an append or upload costs beyond its payload, bytes. It takes a quarter of that in memory;
/// but all that have credit may be in one queue, and whoever comes behind them is to wait for less
/// than a tenth of a second.
pub const APPEND_COST: usize = 1 << 10;
/// The same for other requests that consensus answers, which take longer.
pub const QUESTION_COST: usize = 3 << 10;

/// Owners wait for shared credit in so many queues, by their hash. Only the first of each queue
/// waits at the budget, so an owner gains nothing by many connections.
const QUEUES: usize = 256;

/// The node's budget, shared by its connections.
#[derive(Clone, Debug)]
pub struct NodeCredits {
    all: Budget,
    queues: Arc<[Mutex<()>]>,
    connection_bytes_max: u32,
}

#[derive(Clone, Debug)]
pub(super) struct Budget {
    bytes: Arc<Semaphore>,
    max: u32,
}

/// One connection's budget, within the node's.
#[derive(Clone, Debug)]
pub struct Credits {
    /// What nobody else can use up.
    own: Budget,
    /// What all connections share.
    shared: Budget,
    queues: Arc<[Mutex<()>]>,
    /// The part of it that the connections of the client's name may have, once that is known.
    of_name: Arc<OnceLock<Budget>>,
    /// The most that this connection may have of both.
    connection: Budget,
}

/// Bytes taken; they return when it is dropped.
#[derive(Debug)]
pub struct Credit {
    _connection: OwnedSemaphorePermit,
    _own_or_shared: OwnedSemaphorePermit,
    _of_name: Option<OwnedSemaphorePermit>,
}

impl Budget {
    pub(super) fn new(bytes: usize) -> Self {
        let max = u32::try_from(bytes).unwrap_or(u32::MAX);
        Self { bytes: Arc::new(Semaphore::new(max as usize)), max }
    }

    fn try_take(&self, bytes: u32) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.bytes).try_acquire_many_owned(bytes).ok()
    }

    async fn take(&self, bytes: u32) -> OwnedSemaphorePermit {
        Arc::clone(&self.bytes).acquire_many_owned(bytes).await.expect("budgets are never closed")
    }

    /// More than there ever is counts as all of it: waiting for it would be waiting for ever.
    fn at_most(&self, bytes: usize) -> u32 {
        u32::try_from(bytes).unwrap_or(u32::MAX).min(self.max)
    }
}

impl NodeCredits {
    /// A node's budget of `bytes`; one connection may have `connection_bytes_max` at a time.
    #[must_use]
    pub fn new(bytes: usize, connection_bytes_max: u32) -> Self {
        let queues = (0..QUEUES).map(|_| Mutex::new(())).collect();
        Self { all: Budget::new(bytes), queues, connection_bytes_max }
    }

    /// The budget of a new connection.
    #[must_use]
    pub fn connection(&self) -> Credits {
        let connection = Budget::new(self.connection_bytes_max as usize);
        Credits {
            own: Budget::new(OWN_BYTES),
            shared: self.all.clone(),
            queues: Arc::clone(&self.queues),
            of_name: Arc::default(),
            connection,
        }
    }
}

impl Credits {
    pub(super) fn limit_by(&self, of_name: &Budget) {
        self.of_name.get_or_init(|| of_name.clone());
    }

    /// Bytes that this connection's requests hold.
    #[must_use]
    pub fn held(&self) -> usize {
        self.connection.max as usize - self.connection.bytes.available_permits()
    }

    /// Takes `bytes` for the payload of a request that holds credit already, if they are there.
    pub(crate) fn try_take_more(&self, bytes: usize) -> Option<Credit> {
        self.try_take(bytes.min(self.connection.max as usize / 2))
    }

    /// Takes `bytes`, if they are there.
    #[must_use]
    pub fn try_take(&self, bytes: usize) -> Option<Credit> {
        let bytes = self.connection.at_most(bytes);
        let connection = self.connection.try_take(bytes)?;
        if let Some(own) = self.own.try_take(bytes) {
            return Some(Credit { _connection: connection, _own_or_shared: own, _of_name: None });
        }
        let of_name = match self.of_name.get() {
            Some(budget) => Some(budget.try_take(bytes.min(budget.max))?),
            None => None,
        };
        let shared = self.shared.try_take(bytes.min(self.shared.max))?;
        Some(Credit { _connection: connection, _own_or_shared: shared, _of_name: of_name })
    }

    /// Takes `bytes`, waiting for them if need be. `owner` hashes the client's name or address.
    pub async fn take(&self, bytes: usize, owner: u64) -> Credit {
        let bytes = self.connection.at_most(bytes);
        let connection = self.connection.take(bytes).await;
        let of_name = match self.of_name.get() {
            Some(budget) => Some(budget.take(bytes.min(budget.max)).await),
            None => None,
        };
        let _first = self.queues[usize::from(owner.to_le_bytes()[0]) % QUEUES].lock().await;
        Credit {
            _connection: connection,
            _of_name: of_name,
            _own_or_shared: self.shared.take(bytes.min(self.shared.max)).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    #[test]
    fn a_greedy_connection_waits_and_others_go_on() {
        let node = NodeCredits::new(20_000, 10_000);
        let (greedy, modest) = (node.connection(), node.connection());
        let held = greedy.take(100_000, 0).now_or_never().expect("all that it may have");
        assert!(greedy.try_take(1).is_none() && greedy.take(1, 0).now_or_never().is_none());
        assert!(modest.take(10_000, 0).now_or_never().is_some(), "the rest is left for others");
        drop(held);
        assert!(greedy.take(10_000, 0).now_or_never().is_some());
    }

    #[test]
    fn a_little_is_there_for_each_connection_when_all_is_taken() {
        let node = NodeCredits::new(10_000, 10_000);
        let _all = node.connection().take(10_000, 0).now_or_never().expect("the budget is free");
        let modest = node.connection();
        let _own = modest.try_take(OWN_BYTES).expect("its own");
        assert!(modest.try_take(1).is_none());
        assert_eq!(modest.held(), OWN_BYTES);
    }

    /// Found by an adversary: 9,000 connections of one address made every other one wait 1.5 s.
    #[test]
    fn an_owner_waits_behind_one_connection_of_another() {
        let node = NodeCredits::new(10_000, 100_000);
        let all = node.connection().try_take(10_000);
        let take = |owner| {
            let credits = node.connection();
            Box::pin(async move { credits.take(10_000, owner).await })
        };
        let mut waiting = [1, 1, 1, 2].map(take);
        assert!(waiting.iter_mut().all(|it| it.now_or_never().is_none()));
        drop(all);
        let [first, second, _, other] = &mut waiting;
        let credit = first.now_or_never().expect("it came first");
        assert!(second.now_or_never().is_none());
        drop(credit);
        assert!(other.now_or_never().is_some());
    }
}
