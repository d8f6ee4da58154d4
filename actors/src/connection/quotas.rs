//! The quotas that limit a node's memory for clients, and one connection's allowance within them.
//!
//! A connection has a little memory of its own, so a small request touches nothing that is shared.
//! What it needs beyond that is taken from a quota before the memory is. A client that has to wait
//! is held back by the kernel's socket buffers. The numbers are in [`loglog_ingress::limits`].

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};

use loglog_ingress::counted::node as counted;
use loglog_ingress::limits::client::{
    self, CONNECTION_COST, CONNECTION_MANAGE_MAX, COSTLY_REQUESTS_QUOTA, MANAGE_QUOTA, OWN_COST,
    READS_QUOTA, SLOW_REQUEST_COST,
};
use loglog_ingress::{LimitCounter, LimitCounters, Owner, Permit, Quota};
use tokio::sync::Notify;

/// A node's quotas.
#[derive(Debug)]
pub(crate) struct Quotas {
    /// Bytes of large frames, from their arrival until they are answered.
    pub(super) frames: Quota,
    /// Bytes of buffers for many small frames, until the last of these is answered.
    pub(super) pipelines: Quota,
    /// Bytes of answers that clients have not taken.
    pub(super) answers: Quota,
    pub(super) reads: Quota,
    /// Connections whose appends a dispatcher takes.
    pub(super) lanes: Quota,
    /// Lists of all names that their connection has not taken yet.
    pub(super) listings: Quota,
    /// Unanswered appends, uploads and questions for the end.
    pub(super) appends: RequestQuota,
    pub(super) manage: RequestQuota,
}

/// Limits unanswered requests of one kind.
#[derive(Clone, Debug)]
pub(super) struct RequestQuota {
    shared: Quota,
    /// The connections that have memory of their own. Requests outlive their connection, so the
    /// number of open connections does not bound that memory.
    connections: Quota,
    connection_max: usize,
    /// Counts the waits at `connection_max`.
    connection_full: OnceLock<LimitCounter>,
}

/// One connection's part of a [`RequestQuota`].
#[derive(Debug)]
pub(crate) struct Allowance {
    quota: RequestQuota,
    owner: Owner,
    may_use_own: OnceLock<Permit>,
    own_held: AtomicUsize,
    held: AtomicUsize,
    returned: Notify,
}

/// What requests hold until they are answered, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Cost {
    /// What counts against the connection's limit.
    pub(super) total: usize,
    /// What no other quota has counted yet.
    pub(super) unpaid: usize,
}

/// A paid [`Cost`]. It returns when this is dropped.
#[derive(Debug)]
pub(crate) struct Credit {
    allowance: Arc<Allowance>,
    cost: Cost,
    /// `None` if the connection's own memory was enough.
    shared: Option<Permit>,
}

impl Quotas {
    /// The arguments are the settings `upload.bytes_max`, `connection.bytes_max` and
    /// `connection.max`.
    pub(crate) fn new(bytes: usize, connection_bytes: usize, connections: usize) -> Self {
        let requests = |total, connection_max| RequestQuota {
            shared: Quota::new(total),
            // One owner gets half, and may have all connections.
            connections: Quota::new(2 * connections),
            connection_max,
            connection_full: OnceLock::new(),
        };
        Self {
            frames: Quota::new(client::frame_quota(bytes)),
            pipelines: Quota::new(client::pipeline_quota(bytes)),
            answers: Quota::new(client::request_and_answer_quota(bytes)),
            reads: Quota::new(READS_QUOTA),
            lanes: Quota::new(client::SHORT_PATH_QUOTA),
            listings: Quota::new(COSTLY_REQUESTS_QUOTA),
            appends: requests(client::request_and_answer_quota(bytes), connection_bytes),
            manage: requests(
                MANAGE_QUOTA * SLOW_REQUEST_COST,
                CONNECTION_MANAGE_MAX * SLOW_REQUEST_COST,
            ),
        }
    }

    /// Counts how often clients meet these quotas. Refusals of `manage` are counted by its caller.
    pub(super) fn count_in(&self, limits: &LimitCounters) {
        for (quota, limit) in [
            (&self.frames, counted::FRAMES),
            (&self.pipelines, counted::PIPELINES),
            (&self.answers, counted::ANSWERS),
            (&self.reads, counted::READS),
            (&self.lanes, counted::SHORT_PATH),
            (&self.listings, counted::LISTS),
            (&self.appends.shared, counted::REQUESTS),
        ] {
            quota.count_in(limits.of(limit));
        }
        self.appends.connection_full.get_or_init(|| limits.of(counted::CONNECTION_BYTES));
    }
}

impl RequestQuota {
    pub(super) fn allowance(&self, owner: Owner) -> Arc<Allowance> {
        let (may_use_own, own_held, held, returned) = Default::default();
        Arc::new(Allowance { quota: self.clone(), owner, may_use_own, own_held, held, returned })
    }
}

impl Cost {
    pub(super) const fn of(bytes: usize) -> Self {
        Self { total: bytes, unpaid: bytes }
    }
}

impl Allowance {
    pub(super) const fn owner(&self) -> Owner {
        self.owner
    }

    /// Bytes that the connection's requests hold.
    pub(super) fn held(&self) -> usize {
        self.held.load(Relaxed)
    }

    /// Pays for a payload that an append gets from an upload. The append holds credit already, so
    /// even the largest payload counts for only half of the connection's limit.
    pub(crate) fn try_take_payload(self: &Arc<Self>, bytes: usize) -> Option<Credit> {
        let cost = Cost { total: bytes.min(self.quota.connection_max / 2), unpaid: bytes };
        let credit = self.try_take(cost);
        if credit.is_none() && self.has_room(cost) {
            self.quota.shared.empty_permit(self.owner).note_refusal();
        } else if credit.is_none() {
            self.connection_full().note(self.owner);
        }
        credit
    }

    pub(super) fn try_take(self: &Arc<Self>, cost: Cost) -> Option<Credit> {
        if !self.has_room(cost) {
            return None;
        }
        let add = |held: usize| Some(held + cost.unpaid).filter(|sum| *sum <= OWN_COST);
        if self.may_use_own() && self.own_held.try_update(Relaxed, Relaxed, add).is_ok() {
            return Some(self.credit(cost, None));
        }
        let permit = self.quota.shared.take_now(self.owner, self.shared_cost(cost))?;
        Some(self.credit(cost, Some(permit)))
    }

    /// Waits for the connection's earlier requests, and then for the quota.
    pub(super) async fn take(self: &Arc<Self>, cost: Cost) -> Credit {
        if !self.has_room(cost) {
            let room = async {
                while !self.has_room(cost) {
                    self.returned.notified().await;
                }
            };
            self.connection_full().note_wait(self.owner, room).await;
        }
        let permit = self.quota.shared.take(self.owner, self.shared_cost(cost)).await;
        self.credit(cost, Some(permit))
    }

    fn connection_full(&self) -> LimitCounter {
        self.quota.connection_full.get().cloned().unwrap_or_default()
    }

    /// A batch that is larger than the limit goes alone.
    fn has_room(&self, cost: Cost) -> bool {
        self.held() <= self.quota.connection_max.saturating_sub(cost.total)
    }

    fn may_use_own(&self) -> bool {
        let take = || self.quota.connections.try_take(self.owner, 1);
        self.may_use_own.get().is_some()
            || take().is_some_and(|it| self.may_use_own.set(it).is_ok())
    }

    fn shared_cost(&self, cost: Cost) -> usize {
        cost.unpaid + if self.may_use_own() { 0 } else { CONNECTION_COST }
    }

    fn credit(self: &Arc<Self>, cost: Cost, shared: Option<Permit>) -> Credit {
        self.held.fetch_add(cost.total, Relaxed);
        Credit { allowance: Arc::clone(self), cost, shared }
    }
}

impl Drop for Credit {
    fn drop(&mut self) {
        if self.shared.is_none() {
            self.allowance.own_held.fetch_sub(self.cost.unpaid, Relaxed);
        }
        self.allowance.held.fetch_sub(self.cost.total, Relaxed);
        self.allowance.returned.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn a_connection_waits_at_its_limit_and_a_small_request_needs_no_quota() {
        let quota = Quotas::new(1 << 20, 100_000, 10).appends;
        let allowance = quota.allowance(Owner::name("a"));
        let small = allowance.try_take(Cost::of(OWN_COST)).unwrap();
        assert_eq!(quota.shared.held(), 0);
        let mut large = Box::pin(allowance.take(Cost { total: 200_000, unpaid: 7 }));
        assert!((&mut large).now_or_never().is_none());
        drop(small);
        let _large = large.now_or_never().unwrap();
        assert_eq!((allowance.held(), quota.shared.held()), (200_000, 7));
    }

    #[test]
    fn requests_of_ended_connections_are_bounded_and_leave_room_for_another_owner() {
        let quota = Quotas::new(1 << 20, 1 << 20, 10).appends;
        let append = |owner| quota.allowance(Owner::name(owner)).try_take(Cost::of(1024));
        let left: Vec<_> = (0..1000).map_while(|_| append("a")).collect();
        assert_eq!(left.len(), 10 + 256 / 9);
        assert!(append("b").unwrap().shared.is_none());
    }
}
