//! What an archive holds, by the names and sizes of its objects (S44).

use std::ops::Range;

use loglog_proto::header::HEADER;
use loglog_proto::limits::POSITION_MAX;
use loglog_proto::{Length, Offset};

/// Larger parts are not joined with others, so that a round never uploads much again.
const JOINED_BYTES_MAX: Length = Length::new(1 << 20);

/// A segment's header, and its batches from `from` to `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Object {
    pub(crate) base: Offset,
    pub(crate) from: Offset,
    pub(crate) to: Offset,
    /// Whether it is the whole file of a sealed segment, and not a part.
    pub(crate) is_sealed: bool,
}

impl Object {
    /// `None` for an object that is not ours.
    pub(crate) fn parse(name: &str, size: u64) -> Option<Self> {
        let offset = |hex: &str| {
            u64::from_str_radix(hex, 16).ok().filter(|it| *it <= POSITION_MAX).map(Offset::new)
        };
        let (base, rest) = name.split_once('.')?;
        let base = offset(base)?;
        let object = if rest == "seg" {
            let length = Length::new(size.saturating_sub(HEADER as u64).clamp(1, POSITION_MAX));
            Self { base, from: base, to: base + length, is_sealed: true }
        } else {
            let (from, to) = rest.strip_suffix(".part")?.split_once('-')?;
            Self { base, from: offset(from)?, to: offset(to)?, is_sealed: false }
        };
        (base <= object.from && object.from < object.to && object.name() == name).then_some(object)
    }

    pub(crate) fn name(&self) -> String {
        let [base, from, to] = [self.base, self.from, self.to].map(Offset::get);
        match self.is_sealed {
            true => format!("{base:016x}.seg"),
            false => format!("{base:016x}.{from:016x}-{to:016x}.part"),
        }
    }

    /// Where the log's byte at `offset` lies in the object.
    pub(crate) fn position(&self, offset: Offset) -> u64 {
        HEADER as u64 + (offset - self.from).get()
    }

    /// Whether `other` is a part that adds nothing to this object. No two replace each other.
    fn replaces(&self, other: &Self) -> bool {
        self != other && !other.is_sealed && self.from <= other.from && other.to <= self.to
    }
}

/// The objects of an archive, in order. Parts may overlap.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Contents(Vec<Object>);

impl Contents {
    /// Takes a new listing of the segments from `base` on.
    pub(crate) fn update(&mut self, base: Offset, mut listed: Vec<Object>) {
        self.0.truncate(self.0.partition_point(|object| object.base < base));
        listed.sort_unstable();
        self.0.append(&mut listed);
    }

    pub(crate) fn insert(&mut self, object: Object) {
        if let Err(at) = self.0.binary_search(&object) {
            self.0.insert(at, object);
        }
    }

    /// Forgets all but the last segment.
    pub(crate) fn keep_last(&mut self) {
        let base = self.0.last().map(|last| last.base);
        self.0.retain(|object| Some(object.base) == base);
    }

    pub(crate) fn objects(&self) -> &[Object] {
        &self.0
    }

    /// The objects of the last segment that begins at or before `offset`.
    pub(crate) fn around(&self, offset: Offset) -> &[Object] {
        let before = &self.0[..self.0.partition_point(|object| object.base <= offset)];
        before.chunk_by(|a, b| a.base == b.base).next_back().unwrap_or_default()
    }

    /// The object that reaches furthest.
    pub(crate) fn last(&self) -> Option<Object> {
        furthest(self.around(self.0.last()?.base).iter())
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
            objects[0].base..objects.iter().fold(objects[0].base, reach)
        };
        self.0.chunk_by(|a, b| a.base == b.base).map(whole).filter(|it| !it.is_empty()).collect()
    }

    /// The offsets that it has, with a hole between any two ranges.
    pub(crate) fn ranges(&self) -> Vec<Range<Offset>> {
        let mut ranges = Vec::<Range<Offset>>::new();
        for object in &self.0 {
            match ranges.last_mut() {
                Some(last) if object.from <= last.end => last.end = last.end.max(object.to),
                _ => ranges.push(object.from..object.to),
            }
        }
        ranges
    }

    pub(crate) fn holes(&self) -> Vec<Range<Offset>> {
        let mut end = self.0.first().map(|first| first.base).unwrap_or_default();
        let gaps = self.0.iter().map(|object| {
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
        Some(Object { base, from, to, is_sealed: false })
    }

    /// Takes out the parts whose bytes one other object has.
    pub(crate) fn take_replaced(&mut self) -> Vec<Object> {
        let is_replaced = |part: &Object| {
            !part.is_sealed && self.around(part.base).iter().any(|other| other.replaces(part))
        };
        let replaced: Vec<Object> = self.0.iter().copied().filter(is_replaced).collect();
        self.0.retain(|object| replaced.binary_search(object).is_err());
        replaced
    }
}

fn furthest<'a>(objects: impl Iterator<Item = &'a Object>) -> Option<Object> {
    objects.max_by_key(|object| (object.to, object.is_sealed)).copied()
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn only_our_names_are_objects() {
        let sealed = Object::parse("0000000000000100.seg", 74).unwrap();
        assert_eq!((sealed.from.get(), sealed.to.get()), (256, 266));
        let part = Object { is_sealed: false, ..sealed };
        assert_eq!(Object::parse(&part.name(), 74), Some(part));
        let backwards = Object { to: Offset::ZERO, ..part }.name();
        for name in ["100.seg", "ffffffffffffffff.seg", "0000000000000100.seg#1", &backwards, ""] {
            assert_eq!(Object::parse(name, u64::MAX), None, "{name}");
        }
    }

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
                store.0.retain(|object| !(deletes && replaced.contains(object)));
                prop_assert_eq!(store.segments(), [Offset::ZERO..end]);
                prop_assert_eq!(store.holes(), []);
            }
            store.take_replaced();
            prop_assert!(store.0.len() < 20, "{}", store.0.len());
        }
    }
}
