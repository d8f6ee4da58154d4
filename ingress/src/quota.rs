//! The one way in which clients share a resource: bytes, open requests or disk jobs.
//!
//! An owner gets more only while as much stays free as it already holds. So one owner gets about
//! half, and two leave a third (dynamic thresholds: Choudhury and Hahne, 1998). Owners wait in
//! rotation, and each owner's requests wait in order.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::timeout;

use crate::Owner;
use crate::limits::RECALL_AFTER;

/// A fixed number of units. Clones share them, also among threads.
#[derive(Clone, Debug)]
pub struct Quota(Arc<Mutex<Ledger>>);

/// Units that an owner holds. They return when this is dropped.
#[derive(Debug)]
pub struct Permit {
    quota: Quota,
    owner: Owner,
    units: usize,
}

/// While this lives, the quota may ask for a [`Permit`] back.
#[derive(Debug)]
pub struct Recall {
    quota: Quota,
    owner: Owner,
    number: u64,
    signal: oneshot::Receiver<()>,
}

#[derive(Debug, Default)]
struct Ledger {
    total: usize,
    free: usize,
    /// Only of owners that hold something or wait.
    accounts: HashMap<Owner, Account>,
    /// The owners that wait. The first has gone longest without a grant.
    ring: VecDeque<Owner>,
    /// The first owner in the ring that holds nothing. Nobody overtakes it, or small requests
    /// could keep a large one waiting for ever.
    starved: Option<Owner>,
    counter: u64,
}

#[derive(Debug, Default)]
struct Account {
    held: usize,
    /// Both by number, so the oldest is first.
    waiting: BTreeMap<u64, Claim>,
    recallable: BTreeMap<u64, Claim>,
}

/// Units that are waited for or may be recalled. Dropping it wakes their task.
#[derive(Debug)]
struct Claim {
    units: usize,
    _signal: oneshot::Sender<()>,
}

/// A request in its owner's queue. Dropping it withdraws it, or returns what it was granted.
struct Queued<'a> {
    quota: &'a Quota,
    owner: Owner,
    number: u64,
    units: usize,
}

impl Quota {
    /// A quota of `total` units, all free.
    #[must_use]
    pub fn new(total: usize) -> Self {
        Self(Arc::new(Mutex::new(Ledger { total, free: total, ..Ledger::default() })))
    }

    /// Units that all owners hold together.
    #[must_use]
    pub fn held(&self) -> usize {
        let ledger = self.0.lock();
        ledger.total - ledger.free
    }

    /// A permit for nothing yet, which [`Permit::resize`] makes larger.
    #[must_use]
    pub fn empty_permit(&self, owner: Owner) -> Permit {
        Permit { quota: self.clone(), owner, units: 0 }
    }

    /// Takes `units` if the owner may have them now. More than the total counts as the total.
    #[must_use]
    pub fn try_take(&self, owner: Owner, units: usize) -> Option<Permit> {
        let mut ledger = self.0.lock();
        let units = units.min(ledger.total);
        ledger.try_grant(owner, units).then(|| Permit { quota: self.clone(), owner, units })
    }

    /// Takes one unit, unless the owner holds one already.
    #[must_use]
    pub fn try_take_first(&self, owner: Owner) -> Option<Permit> {
        let mut ledger = self.0.lock();
        let is_granted = !ledger.accounts.contains_key(&owner) && ledger.try_grant(owner, 1);
        is_granted.then(|| Permit { quota: self.clone(), owner, units: 1 })
    }

    /// Waits for `units`. The caller must hold no permit of this quota that it would return only
    /// afterwards.
    pub async fn take(&self, owner: Owner, units: usize) -> Permit {
        if let Some(permit) = self.try_take(owner, units) {
            return permit;
        }
        let (signal, mut granted) = oneshot::channel();
        let (number, units) = self.0.lock().enqueue(owner, units, signal);
        let queued = Queued { quota: self, owner, number, units };
        while timeout(RECALL_AFTER, &mut granted).await.is_err() {
            self.0.lock().recall_for(number);
        }
        std::mem::forget(queued);
        Permit { quota: self.clone(), owner, units }
    }
}

impl Permit {
    /// Holds exactly `units` from now on. False if too few are free, or the owner would have
    /// more than half. What is resized cannot wait, so it leaves only an eighth of that free.
    #[must_use]
    pub fn resize(&mut self, units: usize) -> bool {
        if units < self.units {
            self.quota.0.lock().release(self.owner, self.units - units);
        } else if units > self.units
            && !self.quota.0.lock().try_grow(self.owner, units - self.units)
        {
            return false;
        }
        self.units = units;
        true
    }

    /// Grows towards `wanted` units for something that can also do with less, and returns its size.
    /// That stops at a third of the quota, and leaves the rest of the owner's half for what cannot.
    pub fn grow_modestly(&mut self, wanted: usize) -> usize {
        let mut ledger = self.quota.0.lock();
        let held = ledger.accounts.get(&self.owner).map_or(0, |account| account.held);
        let more = wanted.saturating_sub(self.units).min(ledger.free.saturating_sub(2 * held) / 3);
        if ledger.try_grant(self.owner, more) {
            self.units += more;
        }
        self.units
    }

    /// Offers these units to an owner that holds nothing and has waited for long.
    #[must_use]
    pub fn recallable(&self) -> Recall {
        let (mut ledger, (_signal, signal)) = (self.quota.0.lock(), oneshot::channel());
        let number = ledger.next_number();
        if let Some(account) = ledger.accounts.get_mut(&self.owner) {
            account.recallable.insert(number, Claim { units: self.units, _signal });
        }
        Recall { quota: self.quota.clone(), owner: self.owner, number, signal }
    }
}

impl Recall {
    /// Waits until the permit is to be dropped.
    pub async fn wait(&mut self) {
        if !self.signal.is_terminated() {
            let _ = (&mut self.signal).await;
        }
    }
}

impl Ledger {
    const fn next_number(&mut self) -> u64 {
        self.counter += 1;
        self.counter
    }

    fn try_grant(&mut self, owner: Owner, units: usize) -> bool {
        let is_allowed = match self.accounts.get(&owner) {
            _ if units == 0 => return true,
            _ if self.starved.is_some() => false,
            Some(account) => account.waiting.is_empty() && account.may_have(units, self.free),
            None => units <= self.free,
        };
        if is_allowed {
            self.grant(owner, units);
        }
        is_allowed
    }

    fn try_grow(&mut self, owner: Owner, units: usize) -> bool {
        let held = self.accounts.get(&owner).map_or(0, |account| account.held);
        let after = held + units;
        let is_allowed =
            self.ring.is_empty() && after <= self.total / 2 && units + after / 8 <= self.free;
        if is_allowed {
            self.grant(owner, units);
        }
        is_allowed
    }

    fn grant(&mut self, owner: Owner, units: usize) {
        self.accounts.entry(owner).or_default().held += units;
        self.free -= units;
    }

    /// Returns the request's number, and the units that it will get.
    fn enqueue(&mut self, owner: Owner, units: usize, signal: oneshot::Sender<()>) -> (u64, usize) {
        let (number, units) = (self.next_number(), units.min(self.total));
        let account = self.accounts.entry(owner).or_default();
        if account.waiting.is_empty() {
            self.ring.push_back(owner);
        }
        account.waiting.insert(number, Claim { units, _signal: signal });
        self.serve();
        (number, units)
    }

    /// False if the request was granted meanwhile.
    fn withdraw(&mut self, owner: Owner, number: u64) -> bool {
        let account = self.accounts.get_mut(&owner).expect("it waits or holds");
        let was_waiting = account.waiting.remove(&number).is_some();
        if was_waiting && account.waiting.is_empty() {
            self.ring.retain(|other| *other != owner);
        }
        was_waiting
    }

    fn release(&mut self, owner: Owner, units: usize) {
        let account = self.accounts.get_mut(&owner).expect("it waits or holds");
        account.held -= units;
        self.free += units;
        if account.held == 0 && account.waiting.is_empty() {
            self.accounts.remove(&owner);
        }
        self.serve();
    }

    /// Grants what can be granted, one request of an owner at a time.
    fn serve(&mut self) {
        self.starved = None;
        let mut at = 0;
        while let Some(&owner) = self.ring.get(at) {
            let account = self.accounts.get_mut(&owner).expect("it waits");
            let units = account.waiting.values().next().expect("it waits").units;
            if account.may_have(units, self.free) {
                account.held += units;
                self.free -= units;
                account.waiting.pop_first();
                self.ring.remove(at);
                self.ring.extend((!account.waiting.is_empty()).then_some(owner));
            } else if account.held == 0 {
                self.starved = Some(owner);
                return;
            } else {
                at += 1;
            }
        }
    }

    /// Recalls what the starved owner lacks, the largest holder's newest permit first. An owner
    /// keeps its oldest, so that a slow client finishes.
    fn recall_for(&mut self, number: u64) {
        let next = self.starved.and_then(|it| self.accounts[&it].waiting.first_key_value());
        let Some((_, claim)) = next.filter(|(first, _)| **first == number) else { return };
        let mut lacking = claim.units - self.free;
        let mut holders: Vec<_> = self.accounts.values_mut().collect();
        holders.sort_by_key(|account| account.held);
        for account in holders.into_iter().rev() {
            while lacking > 0 && account.recallable.len() > 1 {
                let (_, newest) = account.recallable.pop_last().expect("there are several");
                lacking = lacking.saturating_sub(newest.units);
            }
        }
    }
}

impl Account {
    const fn may_have(&self, units: usize, free: usize) -> bool {
        self.held.saturating_add(units) <= free
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        if self.units > 0 {
            self.quota.0.lock().release(self.owner, self.units);
        }
    }
}

impl Drop for Queued<'_> {
    fn drop(&mut self) {
        let mut ledger = self.quota.0.lock();
        let granted = if ledger.withdraw(self.owner, self.number) { 0 } else { self.units };
        ledger.release(self.owner, granted);
    }
}

impl Drop for Recall {
    fn drop(&mut self) {
        if let Some(account) = self.quota.0.lock().accounts.get_mut(&self.owner) {
            account.recallable.remove(&self.number);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
    use std::time::Duration;

    use futures_util::FutureExt as _;
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use tokio::runtime::{Builder, Runtime};

    use super::*;
    use crate::owner::numbered;

    const TOTAL: usize = 100;
    const UNITS_MAX: usize = TOTAL / 3;
    const OWNERS: usize = 5;
    /// An owner's last grant left as much free as it held before.
    const SHARE_MAX: usize = (TOTAL + UNITS_MAX) / 2;

    fn runtime() -> Runtime {
        Builder::new_current_thread().enable_time().build().unwrap()
    }

    fn is_untouched(quota: &Quota) -> bool {
        let ledger = quota.0.lock();
        ledger.free == ledger.total && ledger.accounts.is_empty() && ledger.ring.is_empty()
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            cases: 128,
            ..ProptestConfig::default()
        })]

        #[test]
        fn the_total_and_each_share_are_bounded_and_every_waiter_is_served_in_order(
            steps in vec((0..7_u8, 0..OWNERS, 1..=UNITS_MAX), 1..150),
        ) {
            let (runtime, quota) = (runtime(), Quota::new(TOTAL));
            let _timers = runtime.enter();
            let (mut held, mut waiting) = (Vec::<Permit>::new(), Vec::new());
            let releases = vec![(4, 0, 0); 2 * steps.len()];
            for (step, owner, units) in steps.into_iter().chain(releases) {
                let (owner, at) = (numbered(owner), units % held.len().max(1));
                match step {
                    0..=2 => waiting.push((owner, quota.take(owner, units).boxed())),
                    3 => held.extend(quota.try_take(owner, units)),
                    4 if !held.is_empty() => drop(held.remove(at)),
                    5 if !held.is_empty() => drop(held[at].resize(units)),
                    6 if !waiting.is_empty() => drop(waiting.remove(units % waiting.len())),
                    _ => {}
                }
                let mut unserved = Vec::new();
                waiting.retain_mut(|(owner, taking)| {
                    let Some(permit) = taking.now_or_never() else {
                        unserved.push(*owner);
                        return true;
                    };
                    assert!(!unserved.contains(owner), "it overtook its owner's request");
                    held.push(permit);
                    false
                });
                let shares = (0..OWNERS).map(numbered).map(|owner| {
                    held.iter().filter(|it| it.owner == owner).map(|it| it.units).sum::<usize>()
                });
                prop_assert!(shares.clone().all(|share| share <= SHARE_MAX));
                prop_assert_eq!(shares.sum::<usize>(), quota.held());
                prop_assert!(quota.held() <= TOTAL);
            }
            prop_assert!(waiting.is_empty() && is_untouched(&quota));
        }

        #[test]
        fn the_same_holds_for_several_threads(
            threads in vec(vec((0..OWNERS, 1..=UNITS_MAX, 0..4_u8), 1..40), 4),
        ) {
            let (quota, all) = (Quota::new(TOTAL), AtomicUsize::new(0));
            let shares = [const { AtomicUsize::new(0) }; OWNERS];
            let request = async |&(owner, units, turns): &(usize, usize, u8)| {
                if turns == 0 {
                    return drop(quota.take(numbered(owner), units).now_or_never());
                }
                let _permit = quota.take(numbered(owner), units).await;
                assert!(all.fetch_add(units, SeqCst) + units <= TOTAL);
                assert!(shares[owner].fetch_add(units, SeqCst) + units <= SHARE_MAX);
                for _ in 0..turns {
                    tokio::task::yield_now().await;
                }
                shares[owner].fetch_sub(units, SeqCst);
                all.fetch_sub(units, SeqCst);
            };
            std::thread::scope(|scope| {
                for requests in &threads {
                    scope.spawn(|| runtime().block_on(async {
                        let all = futures_util::future::join_all(requests.iter().map(&request));
                        timeout(Duration::from_secs(60), all).await.expect("all are served");
                    }));
                }
            });
            prop_assert!(is_untouched(&quota));
        }
    }

    #[test]
    fn a_modest_owner_can_grow_to_its_half_after_others_have_come() {
        let quota = Quota::new(900);
        let mut permits = [1, 2, 3].map(|owner| quota.empty_permit(numbered(owner)));
        assert_eq!(permits.each_mut().map(|permit| permit.grow_modestly(900)), [300, 200, 133]);
        assert!(permits[0].resize(450) && !permits[0].resize(451));
        assert!(permits[2].resize(0) && permits[1].resize(400) && !permits[1].resize(401));
    }

    #[tokio::test]
    async fn small_requests_do_not_overtake_an_owner_that_holds_nothing() {
        let quota = Quota::new(10);
        let first = quota.try_take(numbered(1), 5).unwrap();
        let mut large = quota.take(numbered(2), 8).boxed();
        assert!((&mut large).now_or_never().is_none());
        assert!(quota.try_take(numbered(3), 1).is_none());
        drop(first);
        assert_eq!(large.now_or_never().unwrap().units, 8);
    }

    #[tokio::test(start_paused = true)]
    async fn a_starved_owner_gets_the_newest_of_the_largest_holder_and_never_an_oldest() {
        let quota = Quota::new(12);
        let held = [(1, 2), (1, 2), (1, 2), (2, 2), (2, 2), (3, 2)]
            .map(|(owner, units)| quota.try_take(numbered(owner), units).unwrap());
        let mut recalls = held.each_ref().map(Permit::recallable);
        let mut recalled_after = async |owner, units, wait| {
            assert!(timeout(wait, quota.take(numbered(owner), units)).await.is_err());
            recalls.each_mut().map(|it| u8::from(it.wait().now_or_never().is_some()))
        };
        assert_eq!(recalled_after(3, 2, RECALL_AFTER * 5).await, [0; 6], "it holds something");
        assert_eq!(recalled_after(4, 2, RECALL_AFTER / 2).await, [0; 6]);
        assert_eq!(recalled_after(4, 2, RECALL_AFTER * 3 / 2).await, [0, 0, 1, 0, 0, 0]);
        assert_eq!(recalled_after(4, 12, RECALL_AFTER * 5).await, [0, 1, 1, 0, 1, 0]);
    }
}
