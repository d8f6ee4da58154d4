//! Credits: the bytes that appends and uploads may hold in memory until they are answered.
//!
//! A connection takes credit for a batch of requests before it hands them on, and it returns with
//! the last answer. A client that sends more is held back by the kernel's socket buffers. So memory
//! is bounded however deep the mailboxes are.
//!
//! An owner that holds shared credit gets more only if as much stays free as it holds. So one owner
//! gets about half, and two leave a third (dynamic thresholds: Choudhury and Hahne, 1998).
//!
//! Similar batches wait in one [`Lane`], so full lanes do not delay the others.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::sync::{Mutex, Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use super::owners::{ByOwner, OfOwner};

/// A connection's own bytes: for requests that are being received, for those that are not answered,
/// and for answers that are not sent. Enough for a hello, for reads and for small appends.
pub const OWN_BYTES: usize = 4 << 10;

/// What an append costs beyond its payload, bytes. It takes a quarter of that in memory;
/// but all that have credit may be in one queue, and a later request is to wait for less
/// than a tenth of a second.
pub const APPEND_COST: usize = 1 << 10;
/// The same for uploads, and for other requests that consensus answers. Both take longer.
pub const SLOW_REQUEST_COST: usize = 3 << 10;
/// The same for each part of an upload, which is checked by itself even if it is empty.
pub const PART_COST: usize = 128;

/// How often an owner at its threshold looks whether others have returned credit.
const LOOK_INTERVAL: Duration = Duration::from_millis(50);

/// What a request keeps in memory of a connection that has ended.
const CONNECTION_COST: u32 = 8 << 10;

/// A lane asks for one in so many bytes of the budget at a time, or for one larger batch. One small
/// batch would not do: its connection may wait for a turn before the next one can follow.
const LANE_SHARE: usize = 32;
/// The most bytes of a batch in each lane but the last two. They match the receive buffers.
const LANE_BYTES: [usize; 3] = [32 << 10, 256 << 10, 2 << 20];

/// Selects the queue in which a batch waits for credit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Batches of few requests are told apart by their bytes.
    BySize,
    /// Many small requests.
    Flood,
}

/// The node's budget, shared by its connections.
#[derive(Clone, Debug)]
pub struct NodeCredits {
    all: Budget,
    lanes: Arc<[Budget; LANE_BYTES.len() + 2]>,
    /// One for each connection, which its requests keep if they outlive it.
    permits: Budget,
    accounts: Arc<ByOwner<Account>>,
    connection_bytes_max: u32,
}

#[derive(Clone, Debug)]
struct Budget {
    bytes: Arc<Semaphore>,
    max: u32,
}

/// What one owner has of the shared budget.
#[derive(Debug, Default)]
struct Account {
    held: AtomicUsize,
    returned: Notify,
    /// Only one connection waits for the budget, so an owner gains nothing by many.
    turn: Mutex<()>,
}

/// One connection's budget, within the node's.
#[derive(Clone, Debug)]
pub struct Credits {
    /// What nobody else can use up.
    own: Budget,
    permits: Budget,
    permit: Arc<ConnectionPermit>,
    /// What all connections share.
    shared: Budget,
    lanes: Arc<[Budget; LANE_BYTES.len() + 2]>,
    accounts: Arc<ByOwner<Account>>,
    /// It changes at the hello, if the client has a name.
    owner: Arc<AtomicU64>,
    /// The most that this connection may have of both.
    connection: Budget,
}

/// Bytes taken; they return when it is dropped.
#[derive(Debug)]
pub struct Credit {
    _connection: OwnedSemaphorePermit,
    bytes: OwnedSemaphorePermit,
    /// `None` if they are the connection's own.
    account: Option<OfOwner<Account>>,
    _permit: Arc<ConnectionPermit>,
}

/// The right to own bytes. It is missing while requests of ended connections hold all permits.
type ConnectionPermit = OnceLock<OwnedSemaphorePermit>;

impl Drop for Credit {
    fn drop(&mut self) {
        let Some(account) = &self.account else { return };
        account.held.fetch_sub(self.bytes.num_permits(), Relaxed);
        account.returned.notify_one();
    }
}

impl Budget {
    fn new(bytes: usize) -> Self {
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
    /// A budget of `bytes` for so many connections. Each may have `connection_bytes_max` at a time.
    #[must_use]
    pub fn new(bytes: usize, connection_bytes_max: u32, connections: usize) -> Self {
        Self {
            all: Budget::new(bytes),
            lanes: Arc::new(std::array::from_fn(|_| Budget::new(bytes / LANE_SHARE))),
            permits: Budget::new(connections),
            accounts: Arc::default(),
            connection_bytes_max,
        }
    }

    /// The budget of a new connection. `owner` hashes the client's name or address.
    #[must_use]
    pub fn connection(&self, owner: &Arc<AtomicU64>) -> Credits {
        Credits {
            own: Budget::new(OWN_BYTES),
            permits: self.permits.clone(),
            permit: Arc::default(),
            shared: self.all.clone(),
            lanes: Arc::clone(&self.lanes),
            accounts: Arc::clone(&self.accounts),
            owner: Arc::clone(owner),
            connection: Budget::new(self.connection_bytes_max as usize),
        }
    }
}

impl Credits {
    /// Bytes that this connection's requests hold.
    #[must_use]
    pub fn held(&self) -> usize {
        self.connection.max as usize - self.connection.bytes.available_permits()
    }

    /// Whether this connection holds shared bytes while none are free. A waiting request takes all
    /// that are free, until it has enough.
    #[must_use]
    pub fn delays_others(&self) -> bool {
        let own = self.own.max as usize - self.own.bytes.available_permits();
        self.held() > own && self.shared.bytes.available_permits() == 0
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
        if self.has_permit()
            && let Some(own) = self.own.try_take(bytes)
        {
            return Some(self.credit(connection, own, None));
        }
        let (account, bytes) = (self.account(), self.shared_cost(bytes));
        if account.turn.try_lock().is_err() || !self.may_have(&account, bytes) {
            return None;
        }
        let taken = self.shared.try_take(bytes)?;
        Some(self.credit(connection, taken, Some(account)))
    }

    /// Takes `bytes`, waiting for them if need be.
    pub async fn take(&self, bytes: usize, lane: Lane) -> Credit {
        let lane = &self.lanes[match lane {
            Lane::BySize => LANE_BYTES.partition_point(|most| *most < bytes),
            Lane::Flood => LANE_BYTES.len() + 1,
        }];
        let bytes = self.connection.at_most(bytes);
        let connection = self.connection.take(bytes).await;
        let (account, bytes) = (self.account(), self.shared_cost(bytes));
        let turn = account.turn.lock().await;
        while !self.may_have(&account, bytes) {
            let _ = timeout(LOOK_INTERVAL, account.returned.notified()).await;
        }
        let in_lane = lane.take(bytes.min(lane.max)).await;
        let taken = self.shared.take(bytes).await;
        drop((in_lane, turn));
        self.credit(connection, taken, Some(account))
    }

    fn has_permit(&self) -> bool {
        self.permit.get().is_some()
            || self.permits.try_take(1).is_some_and(|permit| self.permit.set(permit).is_ok())
    }

    fn shared_cost(&self, bytes: u32) -> u32 {
        let beside = if self.has_permit() { 0 } else { CONNECTION_COST };
        bytes.saturating_add(beside).min(self.shared.max)
    }

    fn credit(
        &self,
        connection: OwnedSemaphorePermit,
        bytes: OwnedSemaphorePermit,
        account: Option<OfOwner<Account>>,
    ) -> Credit {
        if let Some(account) = &account {
            account.held.fetch_add(bytes.num_permits(), Relaxed);
        }
        Credit { _connection: connection, bytes, account, _permit: Arc::clone(&self.permit) }
    }

    fn account(&self) -> OfOwner<Account> {
        self.accounts.of(self.owner.load(Relaxed))
    }

    fn may_have(&self, account: &Account, bytes: u32) -> bool {
        let left = self.shared.bytes.available_permits().saturating_sub(bytes as usize);
        account.held.load(Relaxed) <= left
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn of(node: &NodeCredits, owner: u64) -> Credits {
        node.connection(&Arc::new(owner.into()))
    }

    #[tokio::test]
    async fn a_greedy_connection_waits_and_others_go_on() {
        let node = NodeCredits::new(20_000, 10_000, 10);
        let (greedy, modest) = (of(&node, 1), of(&node, 2));
        let held = greedy.take(100_000, Lane::BySize).now_or_never().expect("all that it may have");
        assert!(
            greedy.try_take(1).is_none() && greedy.take(1, Lane::BySize).now_or_never().is_none()
        );
        assert!(
            modest.take(10_000, Lane::BySize).now_or_never().is_some(),
            "the rest is left for others"
        );
        drop(held);
        assert!(greedy.take(10_000, Lane::BySize).now_or_never().is_some());
    }

    #[tokio::test]
    async fn a_little_is_there_for_each_connection_when_all_is_taken() {
        let node = NodeCredits::new(10_000, 10_000, 10);
        let _all =
            of(&node, 1).take(10_000, Lane::BySize).now_or_never().expect("the budget is free");
        let modest = of(&node, 1);
        let _own = modest.try_take(OWN_BYTES).expect("its own");
        assert!(modest.try_take(1).is_none());
        assert_eq!(modest.held(), OWN_BYTES);
    }

    #[tokio::test]
    async fn only_shared_bytes_delay_one_that_waits() {
        let node = NodeCredits::new(100_000, 100_000, 10);
        let (modest, holder, large) = (of(&node, 1), of(&node, 2), of(&node, 3));
        let _held = (modest.try_take(OWN_BYTES), holder.try_take(20_000));
        assert!(!holder.delays_others());
        let mut waiting = Box::pin(large.take(90_000, Lane::BySize));
        assert!((&mut waiting).now_or_never().is_none());
        assert!(holder.delays_others() && !modest.delays_others());
    }

    /// Found by an adversary with 5,000 addresses: appends of 16 KiB waited for more than a second.
    #[tokio::test]
    async fn a_batch_waits_for_few_batches_of_another_lane() {
        const BATCH: usize = 10_000;
        let node = NodeCredits::new(LANE_SHARE * BATCH, u32::MAX, 1000);
        let mut held: Vec<_> = (1000..).map_while(|it| of(&node, it).try_take(BATCH)).collect();
        let wait = |owner, lane| {
            let credits = of(&node, owner);
            let mut waiting = Box::pin(async move { credits.take(BATCH, lane).await });
            assert!(waiting.as_mut().now_or_never().is_none());
            waiting
        };
        let _floods: Vec<_> = (1..20).map(|owner| wait(owner, Lane::Flood)).collect();
        let modest = wait(20, Lane::BySize);
        held.truncate(held.len() - 2);
        assert!(modest.now_or_never().is_some());
    }

    /// Found by an adversary, whose appends waited long after their connections had ended.
    #[tokio::test]
    async fn requests_of_connections_that_have_ended_are_bounded() {
        let node = NodeCredits::new(4 * (CONNECTION_COST as usize + 1), 100_000, 10);
        let held: Vec<_> = (0..100).map_while(|_| of(&node, 1).try_take(1)).collect();
        assert_eq!(held.len(), 10 + 2);
        assert!(of(&node, 2).try_take(OWN_BYTES).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn an_owner_at_its_threshold_goes_on_when_another_returns_credit() {
        let node = NodeCredits::new(100_000, 100_000, 10);
        let (_slow, other) = (of(&node, 1).try_take(20_000), of(&node, 2).try_take(70_000));
        let credits = of(&node, 1);
        let mut waiting = Box::pin(credits.take(10_000, Lane::BySize));
        assert!((&mut waiting).now_or_never().is_none());
        drop(other);
        timeout(10 * LOOK_INTERVAL, waiting).await.unwrap();
    }

    /// Found by an adversary: 9,000 connections of one address made every other one wait 1.5 s.
    #[tokio::test]
    async fn an_owner_waits_behind_one_connection_of_another() {
        let node = NodeCredits::new(10_000, 100_000, 10);
        let all = of(&node, 0).try_take(10_000);
        let take = |owner| {
            let credits = of(&node, owner);
            Box::pin(async move { credits.take(10_000, Lane::BySize).await })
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

    /// Found by an adversary, who held all credit and asked for 16 MB more.
    #[tokio::test]
    async fn owners_that_take_all_they_can_and_wait_for_more_hold_up_no_other() {
        let node = NodeCredits::new(640_000, 640_000, 100);
        let all =
            |owner| std::iter::from_fn(|| of(&node, owner).try_take(10_000)).collect::<Vec<_>>();
        let (mut first, second) = (all(1), all(2));
        assert_eq!((first.len(), second.len()), (32, 16));
        let greedy = of(&node, 1);
        let mut large = Box::pin(greedy.take(170_000, Lane::BySize));
        assert!((&mut large).now_or_never().is_none());
        assert!(of(&node, 3).try_take(160_000).is_some());
        first.truncate(15);
        assert!(greedy.try_take(10_000).is_none(), "small requests do not pass the large one");
        assert!(large.now_or_never().is_some());
    }
}
