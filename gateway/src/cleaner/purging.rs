//! Chooses which deleted topics or streams go early, since the disks are short of space.

use std::cmp::Reverse;

use super::Sizes;

/// The largest of these, until they make up half of all bytes. So small ones stay for as long as
/// purging the others helps. None goes if all together would free next to nothing.
pub fn heavier_half<T>(mut weighed: Vec<(u64, T)>, sizes: Sizes) -> impl Iterator<Item = T> {
    weighed.sort_by_key(|(bytes, _)| Reverse(*bytes));
    let all = weighed.iter().map(|(bytes, _)| bytes).sum::<u64>();
    let mut left = if all < sizes.step() { 0 } else { all.div_ceil(2) };
    weighed.into_iter().map_while(move |(bytes, it)| {
        let is_needed = left > 0;
        left = left.saturating_sub(bytes);
        is_needed.then_some(it)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_go_first_and_none_if_that_frees_next_to_nothing() {
        let sizes = Sizes::new(64, 0);
        let goes = |all: &[u64]| heavier_half(all.iter().map(|it| (*it, *it)).collect(), sizes);
        assert!(goes(&[1, 4, 0, 3, 2]).eq([4, 3]));
        assert!(goes(&[0, 2]).eq([2]));
        assert_eq!(goes(&[0, 1]).count(), 0);
    }
}
