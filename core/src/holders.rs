//! Chooses which connections give up their memory when all together hold too much.

use std::collections::{BTreeMap, BinaryHeap};

/// What one connection holds.
#[derive(Clone, Copy, Debug)]
pub struct Holder {
    pub owner: u64,
    pub bytes: usize,
}

/// The positions of the holders without which the rest has at most `limit` bytes. Each is the
/// largest of the owner that holds most at that point.
#[must_use]
pub fn largest_beyond(holders: &[Holder], limit: usize) -> Vec<usize> {
    let mut total: usize = holders.iter().map(|it| it.bytes).sum();
    if total <= limit {
        return Vec::new();
    }
    let mut by_owner = BTreeMap::<u64, (usize, BinaryHeap<(usize, usize)>)>::new();
    for (at, holder) in holders.iter().enumerate() {
        let (sum, own) = by_owner.entry(holder.owner).or_default();
        *sum += holder.bytes;
        own.push((holder.bytes, at));
    }
    let mut owners: BinaryHeap<_> = by_owner.iter().map(|(id, (sum, _))| (*sum, *id)).collect();
    let mut chosen = Vec::new();
    while total > limit
        && let Some((sum, owner)) = owners.pop()
    {
        if let Some((bytes, at)) = by_owner.get_mut(&owner).and_then(|(_, own)| own.pop()) {
            total -= bytes;
            chosen.push(at);
            owners.push((sum - bytes, owner));
        }
    }
    chosen
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_owner_that_holds_most_gives_first() {
        let holders = [(1, 45), (2, 30), (2, 40), (2, 20), (3, 0)];
        let holders = holders.map(|(owner, bytes)| Holder { owner, bytes });
        assert!(largest_beyond(&holders, 135).is_empty());
        assert_eq!(largest_beyond(&holders, 134), [2]);
        assert_eq!(largest_beyond(&holders, 60), [2, 1, 0]);
        assert_eq!(largest_beyond(&holders, 0), [2, 1, 0, 3]);
    }
}
