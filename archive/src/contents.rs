//! What an archive holds, by the names and sizes of its objects (S44).

use std::cmp::Reverse;
use std::ops::Range;

use loglog_proto::{Length, Offset};

use crate::object::{Form, Object};

/// Larger parts are not joined with others, so that a round never uploads much again.
const JOINED_BYTES_MAX: Length = Length::new(1 << 20);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Contents {
    /// Those that have bytes, in order. Parts may overlap.
    objects: Vec<Object>,
    /// Those of the form [`Form::Gone`], in order. They may overlap each other and all others.
    gone: Vec<Object>,
}

impl Contents {
    /// Takes a new listing of the segments from `base` on.
    pub(crate) fn update(&mut self, base: Offset, mut listed: Vec<Object>) {
        self.objects.truncate(self.objects.partition_point(|object| object.base < base));
        self.gone.retain(|it| !it.is_listed_from(base));
        self.gone.extend(listed.extract_if(.., |it| it.is_gone()));
        self.gone.sort_unstable();
        listed.sort_unstable();
        self.objects.append(&mut listed);
    }

    pub(crate) fn insert(&mut self, object: Object) {
        let list = if object.is_gone() { &mut self.gone } else { &mut self.objects };
        if let Err(at) = list.binary_search(&object) {
            list.insert(at, object);
        }
    }

    pub(crate) fn remove(&mut self, object: &Object) {
        let list = if object.is_gone() { &mut self.gone } else { &mut self.objects };
        if let Ok(at) = list.binary_search(object) {
            list.remove(at);
        }
    }

    /// Forgets all but the last segment.
    pub(crate) fn keep_last(&mut self) {
        let base = self.objects.last().map(|last| last.base);
        self.objects.retain(|object| Some(object.base) == base);
    }

    pub(crate) fn objects(&self) -> &[Object] {
        &self.objects
    }

    pub(crate) fn gone(&self) -> &[Object] {
        &self.gone
    }

    /// Those of all forms, in order.
    pub(crate) fn all(&self) -> Vec<Object> {
        let mut all = [&self.objects[..], &self.gone].concat();
        all.sort();
        all
    }

    /// Where the first object of any form begins.
    pub(crate) fn start(&self) -> Option<Offset> {
        self.objects.first().into_iter().chain(self.gone.first()).map(|it| it.base).min()
    }

    /// The objects that lack bytes of their ranges.
    pub(crate) fn expired(&self) -> impl Iterator<Item = &Object> {
        self.objects.iter().chain(&self.gone).filter(|it| it.statement().is_some())
    }

    /// The base of the first segment from `offset` on that an object has without gaps.
    pub(crate) fn next_whole(&self, offset: Offset) -> Option<Offset> {
        let later = &self.objects[self.objects.partition_point(|it| it.base < offset)..];
        later.iter().find(|it| it.statement().is_none()).map(|it| it.base)
    }

    /// The objects of the last segment that begins at or before `offset`.
    pub(crate) fn around(&self, offset: Offset) -> &[Object] {
        let before = &self.objects[..self.objects.partition_point(|object| object.base <= offset)];
        before.chunk_by(|a, b| a.base == b.base).next_back().unwrap_or_default()
    }

    /// The object that reaches furthest.
    pub(crate) fn last(&self) -> Option<Object> {
        furthest(self.around(self.objects.last()?.base).iter())
    }

    /// The object with the byte at `offset` that reaches furthest.
    pub(crate) fn holding(&self, offset: Offset) -> Option<Object> {
        furthest(self.around(offset).iter().filter(|it| (it.from..it.to).contains(&offset)))
    }

    /// Each segment from its base up to its end, or to its first missing byte.
    pub(crate) fn segments(&self) -> Vec<Range<Offset>> {
        let whole = |objects: &[Object]| {
            let reach =
                |end: Offset, it: &Object| if it.from <= end { end.max(it.to) } else { end };
            let unexpired = objects.iter().filter(|it| it.statement().is_none());
            objects[0].base..unexpired.fold(objects[0].base, reach)
        };
        self.objects
            .chunk_by(|a, b| a.base == b.base)
            .map(whole)
            .filter(|it| !it.is_empty())
            .collect()
    }

    /// The offsets that it has or has let go, with a hole between any two ranges.
    pub(crate) fn ranges(&self) -> Vec<Range<Offset>> {
        let mut ranges = Vec::<Range<Offset>>::new();
        for object in self.all() {
            match ranges.last_mut() {
                Some(last) if object.from <= last.end => last.end = last.end.max(object.to),
                _ => ranges.push(object.from..object.to),
            }
        }
        ranges
    }

    pub(crate) fn holes(&self) -> Vec<Range<Offset>> {
        let mut end = self.start().unwrap_or_default();
        let gaps = self.all().into_iter().map(|object| {
            let gap = end..object.from;
            end = end.max(object.to);
            gap
        });
        gaps.filter(|gap| !gap.is_empty()).collect()
    }

    /// The part that completes the segment at `base` up to `to`, if anything is missing. It takes
    /// in the parts before it that are not much larger, so that their number stays logarithmic.
    pub(crate) fn next_part(&self, base: Offset, to: Offset) -> Option<Object> {
        let (mut from, mut before) = (base, Vec::new());
        while let Some(part) = self.holding(from).filter(|part| part.base == base) {
            before.push(part);
            from = part.to;
        }
        if from >= to {
            return None;
        }
        while let Some(part) = before.pop()
            && part.to - part.from < JOINED_BYTES_MAX.min((to - from) + (to - from))
        {
            from = part.from;
        }
        Some(Object { base, from, to, form: Form::Part })
    }

    /// Takes out the parts whose bytes one other object has.
    pub(crate) fn take_replaced(&mut self) -> Vec<Object> {
        // No two objects replace each other.
        let replaces = |other: &Object, part: &Object| {
            other != part && other.from <= part.from && part.to <= other.to
        };
        let is_replaced = |part: &Object| {
            !part.is_sealed() && self.around(part.base).iter().any(|it| replaces(it, part))
        };
        let replaced: Vec<Object> = self.objects.iter().copied().filter(is_replaced).collect();
        self.objects.retain(|object| replaced.binary_search(object).is_err());
        replaced
    }
}

/// Of several that reach equally far, it takes the one that lacks the least.
fn furthest<'a>(objects: impl Iterator<Item = &'a Object>) -> Option<Object> {
    objects.max_by_key(|it| (it.to, Reverse(it.statement()), it.is_sealed())).copied()
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Each step: which archiver, whether it lists first, the log's growth, whether it deletes.
        #[test]
        fn s44_archivers_with_old_listings_leave_no_hole_and_few_parts(
            steps in vec((0..3usize, any::<bool>(), 1..500u64, any::<bool>()), 1..500),
        ) {
            let (mut store, mut end) = (Contents::default(), Offset::ZERO);
            let mut seen: [Contents; 3] = Default::default();
            for (archiver, lists, growth, deletes) in steps {
                let seen = &mut seen[archiver];
                if lists {
                    seen.clone_from(&store);
                }
                end += Length::new(growth);
                let part = seen.next_part(Offset::ZERO, end).unwrap();
                store.insert(part);
                seen.insert(part);
                let replaced = seen.take_replaced();
                store.objects.retain(|object| !(deletes && replaced.contains(object)));
                prop_assert_eq!(store.segments(), [Offset::ZERO..end]);
                prop_assert_eq!(store.holes(), []);
            }
            store.take_replaced();
            prop_assert!(store.objects.len() < 20, "{}", store.objects.len());
        }
    }
}
