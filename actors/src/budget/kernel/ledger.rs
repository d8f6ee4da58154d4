//! Shares bytes among owners, so that some are always left for a newcomer.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use crate::runtime::stats::lock;

#[derive(Debug)]
pub(super) struct Ledger(Arc<Mutex<Balances>>);

#[derive(Debug)]
struct Balances {
    free: usize,
    by_owner: HashMap<u64, usize>,
}

/// Bytes that one connection holds until this is dropped.
#[derive(Debug)]
pub(super) struct Account {
    balances: Arc<Mutex<Balances>>,
    owner: u64,
    bytes: usize,
}

impl Ledger {
    pub(super) fn new(free: usize) -> Self {
        Self(Arc::new(Mutex::new(Balances { free, by_owner: HashMap::new() })))
    }

    pub(super) fn account(&self, owner: u64) -> Account {
        Account { balances: Arc::clone(&self.0), owner, bytes: 0 }
    }
}

impl Account {
    pub(super) const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Refuses if the owner would hold more than is left. So one owner gets half, and several leave
    /// as much as each of them holds.
    pub(super) fn resize(&mut self, bytes: usize) -> bool {
        if bytes == self.bytes {
            return true;
        }
        let Balances { free, by_owner } = &mut *lock(&self.balances);
        let held = by_owner.get(&self.owner).map_or(0, |held| held - self.bytes) + bytes;
        if bytes > self.bytes && held + bytes > *free + self.bytes {
            return false;
        }
        *free = *free + self.bytes - bytes;
        self.bytes = bytes;
        match held {
            0 => by_owner.remove(&self.owner),
            _ => by_owner.insert(self.owner, held),
        };
        true
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        self.resize(0);
    }
}
