//! Keeps a value for each owner, for as long as anything of that owner uses it. An owner is a
//! client's name, or else its address.

use std::collections::HashMap;
use std::ops::Deref;
use std::sync::{Arc, Mutex};

use loglog_runtime::stats::lock;

#[derive(Debug, Default)]
pub(crate) struct ByOwner<T>(Arc<Mutex<HashMap<u64, Arc<T>>>>);

/// An owner's value, which goes with the last of these.
#[derive(Debug)]
pub(crate) struct OfOwner<T> {
    all: Arc<Mutex<HashMap<u64, Arc<T>>>>,
    owner: u64,
    value: Arc<T>,
}

impl<T: Default> ByOwner<T> {
    pub(crate) fn of(&self, owner: u64) -> OfOwner<T> {
        let value = Arc::clone(lock(&self.0).entry(owner).or_default());
        OfOwner { all: Arc::clone(&self.0), owner, value }
    }

    /// The owner's value, unless something of that owner uses it already.
    pub(crate) fn alone(&self, owner: u64) -> Option<OfOwner<T>> {
        Some(self.of(owner)).filter(|it| it.users() == 1)
    }
}

impl<T> OfOwner<T> {
    /// How many use the owner's value, this one included.
    fn users(&self) -> usize {
        // One reference is the map's.
        Arc::strong_count(&self.value) - 1
    }
}

impl<T> Deref for OfOwner<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T> Drop for OfOwner<T> {
    fn drop(&mut self) {
        let mut all = lock(&self.all);
        if self.users() == 1 {
            all.remove(&self.owner);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_shared_by_its_owner_and_goes_with_its_last_user() {
        let all = ByOwner::<Mutex<u32>>::default();
        let (first, second) = (all.of(1), all.of(1));
        *lock(&first) = 7;
        drop(first);
        assert_eq!([*lock(&all.of(1)), *lock(&all.of(2))], [7, 0]);
        assert!(all.alone(1).is_none() && all.alone(2).is_some());
        drop(second);
        assert!(lock(&all.0).is_empty());
    }
}
