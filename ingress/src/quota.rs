//! The one way in which clients share a resource: bytes, open requests or disk jobs.
//!
//! An owner gets more only while as much stays free as it already holds. So one owner gets about
//! half, and two leave a third (dynamic thresholds: Choudhury and Hahne, 1998). Owners wait in
//! rotation, and each owner's requests wait in order.
//!
//! A request that fits may pass one that waits, but only while that one would not fit even if all
//! that have passed were returned. So small requests never keep a large one waiting for ever.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::timeout;

use crate::limits::RECALL_AFTER;
use crate::{LimitCounter, Owner};

/// A fixed number of units. Clones share them, also among threads.
#[derive(Clone, Debug)]
pub struct Quota(Arc<Mutex<Ledger>>);

/// Units that an owner holds. They return when this is dropped.
#[derive(Debug)]
pub struct Permit {
    quota: Quota,
    owner: Owner,
    units: usize,
    /// Those of its units that have passed a waiting request.
    passed: usize,
}

/// While this lives, the quota may ask for a [`Permit`] back.
#[derive(Debug)]
pub struct Recall {
    quota: Quota,
    owner: Owner,
    number: u64,
    signal: oneshot::Receiver<Grant>,
}

#[derive(Debug, Default)]
struct Ledger {
    total: usize,
    free: usize,
    /// Held units that have passed a waiting request.
    passed: usize,
    /// Only of owners that hold something or wait.
    accounts: HashMap<Owner, Account>,
    /// The owners that wait. The first has gone longest without a grant.
    ring: VecDeque<Owner>,
    /// The first owner in the ring that holds nothing but what has passed, and for whose request
    /// too little is free. All other requests wait behind that one, or pass it.
    starved: Option<Owner>,
    counter: u64,
    met: LimitCounter,
}

#[derive(Debug, Default)]
struct Account {
    held: usize,
    passed: usize,
    /// The units and number of each waiting request, so the smallest is first.
    by_size: BTreeSet<(usize, u64)>,
    /// Both by number, so the oldest is first.
    waiting: BTreeMap<u64, Claim>,
    recallable: BTreeMap<u64, Claim>,
}

/// Units that are waited for or may be recalled. Dropping it recalls them.
#[derive(Debug)]
struct Claim {
    units: usize,
    signal: oneshot::Sender<Grant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Grant {
    InOrder,
    Passing,
}

/// A request in its owner's queue. Dropping it withdraws it, or returns what it was granted.
struct Queued<'a> {
    quota: &'a Quota,
    owner: Owner,
    number: u64,
    units: usize,
    /// Terminated once the grant has become a [`Permit`].
    granted: oneshot::Receiver<Grant>,
}

impl Quota {
    /// A quota of `total` units, all free.
    #[must_use]
    pub fn new(total: usize) -> Self {
        Self(Arc::new(Mutex::new(Ledger { total, free: total, ..Ledger::default() })))
    }

    /// Counts each request that has to wait or is refused.
    pub fn count_in(&self, counter: LimitCounter) {
        self.0.lock().met = counter;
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
        self.permit(owner, 0, Grant::InOrder)
    }

    /// Takes `units` if the owner may have them now. More than the total counts as the total.
    #[must_use]
    pub fn try_take(&self, owner: Owner, units: usize) -> Option<Permit> {
        self.take_now(owner, units).or_else(|| self.refuse(owner))
    }

    /// Takes one unit, unless the owner holds one already.
    #[must_use]
    pub fn try_take_first(&self, owner: Owner) -> Option<Permit> {
        let mut ledger = self.0.lock();
        let is_first = !ledger.accounts.contains_key(&owner);
        let grant = is_first.then(|| ledger.try_grant(owner, 1)).flatten();
        drop(ledger);
        grant.map(|grant| self.permit(owner, 1, grant)).or_else(|| self.refuse(owner))
    }

    /// Waits for `units`. The caller must hold no permit of this quota that it would return only
    /// afterwards.
    pub async fn take(&self, owner: Owner, units: usize) -> Permit {
        if let Some(permit) = self.take_now(owner, units) {
            return permit;
        }
        let (signal, granted) = oneshot::channel();
        let (number, units) = self.0.lock().enqueue(owner, units, signal);
        let mut queued = Queued { quota: self, owner, number, units, granted };
        let waiting = async {
            loop {
                match timeout(RECALL_AFTER, &mut queued.granted).await {
                    Ok(grant) => break grant.expect("a claim waits until it is granted"),
                    Err(_) => self.0.lock().recall_for(number),
                }
            }
        };
        let grant = Box::pin(self.counter().note_wait(owner, waiting)).await;
        self.permit(owner, units, grant)
    }

    /// As [`Quota::try_take`], but counts no refusal: for a caller that goes on to wait.
    #[must_use]
    pub fn take_now(&self, owner: Owner, units: usize) -> Option<Permit> {
        let mut ledger = self.0.lock();
        let units = units.min(ledger.total);
        ledger.try_grant(owner, units).map(|grant| self.permit(owner, units, grant))
    }

    fn permit(&self, owner: Owner, units: usize, grant: Grant) -> Permit {
        Permit { quota: self.clone(), owner, units, passed: grant.passed(units) }
    }

    fn refuse(&self, owner: Owner) -> Option<Permit> {
        self.counter().note(owner);
        None
    }

    fn counter(&self) -> LimitCounter {
        self.0.lock().met.clone()
    }
}

impl Permit {
    /// Holds exactly `units` from now on. False if too few are free, or the owner would have
    /// more than half. What is resized cannot wait, so it leaves only an eighth of that free.
    #[must_use]
    pub fn resize(&mut self, units: usize) -> bool {
        if units < self.units {
            let passed = self.passed.saturating_sub(units);
            self.quota.0.lock().release(self.owner, self.units - units, passed);
            self.passed -= passed;
        } else if units > self.units
            && !self.quota.0.lock().try_grow(self.owner, units - self.units)
        {
            self.note_refusal();
            return false;
        }
        self.units = units;
        true
    }

    /// Counts a refusal of this permit's owner, as its quota does by itself when it refuses.
    pub fn note_refusal(&self) {
        self.quota.counter().note(self.owner);
    }

    /// Grows towards `wanted` units for something that can also do with less, and returns its size.
    /// That stops at a third of the quota, and leaves the rest of the owner's half for what cannot.
    pub fn grow_modestly(&mut self, wanted: usize) -> usize {
        let mut ledger = self.quota.0.lock();
        let held = ledger.accounts.get(&self.owner).map_or(0, |account| account.held);
        let more = wanted.saturating_sub(self.units).min(ledger.free.saturating_sub(2 * held) / 3);
        if let Some(grant) = ledger.try_grant(self.owner, more) {
            self.units += more;
            self.passed += grant.passed(more);
        }
        self.units
    }

    /// Offers these units to an owner that holds nothing and has waited for long.
    #[must_use]
    pub fn recallable(&self) -> Recall {
        let (mut ledger, (recall, signal)) = (self.quota.0.lock(), oneshot::channel());
        let number = ledger.next_number();
        if let Some(account) = ledger.accounts.get_mut(&self.owner) {
            account.recallable.insert(number, Claim { units: self.units, signal: recall });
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

impl Grant {
    const fn passed(self, units: usize) -> usize {
        match self {
            Self::InOrder => 0,
            Self::Passing => units,
        }
    }
}

impl Ledger {
    const fn next_number(&mut self) -> u64 {
        self.counter += 1;
        self.counter
    }

    fn try_grant(&mut self, owner: Owner, units: usize) -> Option<Grant> {
        if units == 0 {
            return Some(Grant::InOrder);
        }
        let grant = self.judge(owner, units, None)?;
        self.grant(owner, units, grant);
        self.serve();
        Some(grant)
    }

    /// Whether and how a request may have its units now. It has a `number` if it waits.
    fn judge(&self, owner: Owner, units: usize, number: Option<u64>) -> Option<Grant> {
        let account = self.accounts.get(&owner);
        if account.map_or(0, |it| it.held).saturating_add(units) > self.free {
            return None;
        }
        let mut grant = Grant::InOrder;
        if let Some(account) = account
            && let Some((_, first_units)) = account.first().filter(|it| Some(it.0) != number)
        {
            if account.held - account.passed + first_units <= self.free + account.passed {
                return None;
            }
            grant = Grant::Passing;
        }
        match self.starved_request() {
            Some((_, starved_units)) if starved_units <= self.free + self.passed => None,
            Some(_) => Some(Grant::Passing),
            None => Some(grant),
        }
    }

    /// Its number and units.
    fn starved_request(&self) -> Option<(u64, usize)> {
        self.accounts[&self.starved?].first()
    }

    fn try_grow(&mut self, owner: Owner, units: usize) -> bool {
        let held = self.accounts.get(&owner).map_or(0, |account| account.held);
        let after = held + units;
        let is_allowed =
            self.ring.is_empty() && after <= self.total / 2 && units + after / 8 <= self.free;
        if is_allowed {
            self.grant(owner, units, Grant::InOrder);
        }
        is_allowed
    }

    fn grant(&mut self, owner: Owner, units: usize, grant: Grant) {
        let account = self.accounts.entry(owner).or_default();
        account.held += units;
        account.passed += grant.passed(units);
        self.free -= units;
        self.passed += grant.passed(units);
    }

    /// Returns the request's number, and the units that it will get.
    fn enqueue(
        &mut self,
        owner: Owner,
        units: usize,
        signal: oneshot::Sender<Grant>,
    ) -> (u64, usize) {
        let (number, units) = (self.next_number(), units.min(self.total));
        let account = self.accounts.entry(owner).or_default();
        if account.waiting.is_empty() {
            self.ring.push_back(owner);
        }
        account.waiting.insert(number, Claim { units, signal });
        account.by_size.insert((units, number));
        self.serve();
        (number, units)
    }

    /// Does nothing if the request was granted meanwhile.
    fn withdraw(&mut self, owner: Owner, number: u64) {
        let account = self.accounts.get_mut(&owner).expect("it waits or holds");
        if account.remove(number).is_some() && account.waiting.is_empty() {
            self.ring.retain(|other| *other != owner);
        }
    }

    /// `passed` of the `units` had passed a waiting request.
    fn release(&mut self, owner: Owner, units: usize, passed: usize) {
        let account = self.accounts.get_mut(&owner).expect("it waits or holds");
        account.held -= units;
        account.passed -= passed;
        self.free += units;
        self.passed -= passed;
        if account.held == 0 && account.waiting.is_empty() {
            self.accounts.remove(&owner);
        }
        self.serve();
    }

    /// Grants what can be granted. A grant can let further requests pass, since it leaves less for
    /// the one before them.
    fn serve(&mut self) {
        while self.serve_ring() {}
    }

    /// Grants one request of an owner at a time. Returns whether it has granted any.
    fn serve_ring(&mut self) -> bool {
        self.starved = None;
        let (mut at, mut has_granted) = (0, false);
        while let Some(&owner) = self.ring.get(at) {
            let account = &self.accounts[&owner];
            let (first, first_units) = account.first().expect("it waits");
            if self.starved.is_none() && account.held == account.passed && first_units > self.free {
                self.starved = Some(owner);
                if self.free == 0 || first_units <= self.free + self.passed {
                    break;
                }
            }
            let smallest = *account.by_size.first().expect("it waits");
            let next = [(first_units, first), smallest].into_iter().find_map(|(units, number)| {
                Some((number, self.judge(owner, units, Some(number))?))
            });
            let Some((number, grant)) = next else {
                at += 1;
                continue;
            };
            let account = self.accounts.get_mut(&owner).expect("it waits");
            let claim = account.remove(number).expect("it waits");
            // A request that is passed keeps its owner's position.
            if number == first {
                self.ring.remove(at);
                self.ring.extend((!account.waiting.is_empty()).then_some(owner));
            }
            self.grant(owner, claim.units, grant);
            claim.signal.send(grant).expect("a request is withdrawn before it is dropped");
            has_granted = true;
        }
        has_granted
    }

    /// Recalls what the starved owner lacks, the largest holder's newest permit first. An owner
    /// keeps its oldest, so that a slow client finishes.
    fn recall_for(&mut self, number: u64) {
        let Some((_, units)) = self.starved_request().filter(|it| it.0 == number) else { return };
        let mut lacking = units - self.free;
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
    /// The number and units of its oldest waiting request.
    fn first(&self) -> Option<(u64, usize)> {
        self.waiting.first_key_value().map(|(number, claim)| (*number, claim.units))
    }

    fn remove(&mut self, number: u64) -> Option<Claim> {
        let claim = self.waiting.remove(&number)?;
        self.by_size.remove(&(claim.units, number));
        Some(claim)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        if self.units > 0 {
            self.quota.0.lock().release(self.owner, self.units, self.passed);
        }
    }
}

impl Drop for Queued<'_> {
    fn drop(&mut self) {
        if self.granted.is_terminated() {
            return;
        }
        let mut ledger = self.quota.0.lock();
        ledger.withdraw(self.owner, self.number);
        match self.granted.try_recv() {
            Ok(grant) => ledger.release(self.owner, self.units, grant.passed(self.units)),
            Err(_) => ledger.release(self.owner, 0, 0),
        }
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
        ledger.free == ledger.total
            && ledger.passed == 0
            && ledger.accounts.is_empty()
            && ledger.ring.is_empty()
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            cases: 128,
            ..ProptestConfig::default()
        })]

        #[test]
        fn shares_are_bounded_and_every_waiter_is_served_and_passed_only_by_smaller_ones(
            steps in vec((0..7_u8, 0..OWNERS, 1..=UNITS_MAX), 1..150),
        ) {
            let (runtime, quota) = (runtime(), Quota::new(TOTAL));
            let _timers = runtime.enter();
            let (mut held, mut waiting) = (Vec::<Permit>::new(), Vec::new());
            let releases = vec![(4, 0, 0); 2 * steps.len()];
            for (step, owner, units) in steps.into_iter().chain(releases) {
                let (owner, at) = (numbered(owner), units % held.len().max(1));
                match step {
                    0..=2 => waiting.push((owner, units, quota.take(owner, units).boxed())),
                    3 => held.extend(quota.try_take(owner, units)),
                    4 if !held.is_empty() => drop(held.remove(at)),
                    5 if !held.is_empty() => drop(held[at].resize(units)),
                    6 if !waiting.is_empty() => drop(waiting.remove(units % waiting.len())),
                    _ => {}
                }
                // The first poll of a new request can let an earlier one pass.
                for _ in 0..2 {
                    let mut unserved = Vec::new();
                    waiting.retain_mut(|(owner, units, taking)| {
                        let Some(permit) = taking.now_or_never() else {
                            unserved.push((*owner, *units));
                            return true;
                        };
                        let is_no_larger = |it: &(Owner, usize)| it.0 == *owner && it.1 <= *units;
                        assert!(!unserved.iter().any(is_no_larger), "it passed an equal");
                        held.push(permit);
                        false
                    });
                }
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
    async fn small_requests_pass_an_owner_that_holds_nothing_until_only_they_are_in_its_way() {
        let quota = Quota::new(10);
        let first = quota.try_take(numbered(1), 5).unwrap();
        let mut large = quota.take(numbered(2), 9).boxed();
        assert!((&mut large).now_or_never().is_none());
        let small = [2, 3].map(|owner| quota.try_take(numbered(owner), 1).unwrap());
        drop(first);
        assert!(quota.try_take(numbered(4), 1).is_none() && (&mut large).now_or_never().is_none());
        drop(small);
        assert_eq!(large.now_or_never().unwrap().units, 9);
    }

    #[tokio::test]
    async fn small_requests_pass_their_owners_large_one_until_only_they_are_in_its_way() {
        let (quota, owner) = (Quota::new(100), numbered(1));
        let [first, _second] = [10, 30].map(|units| quota.try_take(owner, units).unwrap());
        let mut large = quota.take(owner, 35).boxed();
        assert!((&mut large).now_or_never().is_none());
        let passing = quota.try_take(owner, 10).unwrap();
        let mut queued = quota.take(owner, 5).boxed();
        assert!((&mut queued).now_or_never().is_none(), "the owner has its half");
        drop(passing);
        let passing = queued.now_or_never().unwrap();
        drop(first);
        assert!(quota.try_take(owner, 1).is_none() && (&mut large).now_or_never().is_none());
        drop(passing);
        assert_eq!(large.now_or_never().unwrap().units, 35);
    }

    #[tokio::test]
    async fn each_refusal_and_each_wait_is_counted_once() {
        let counters = crate::LimitCounters::default();
        let quota = Quota::new(4);
        quota.count_in(counters.of(crate::counted::node::FRAMES));
        let mut held = quota.take(numbered(1), 2).await;
        assert!(quota.try_take(numbered(1), 1).is_none() && !held.resize(3));
        assert!(quota.try_take_first(numbered(1)).is_none());
        assert!(quota.take(numbered(1), 1).now_or_never().is_none());
        assert_eq!(counters.counts(), [("frames", 4)]);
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
