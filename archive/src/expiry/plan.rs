//! Decides from a listing what expiry does. It asks the store nothing.

use std::ops::Range;
use std::time::Duration;

use loglog_proto::Offset;

use super::Wanted;
use crate::contents::Contents;
use crate::notes::Note;
use crate::object::{Form, Object, Statement};

/// What may be done with a sealed segment, or with a hole.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Candidate {
    /// Nothing in this object is needed, unless it has users' entries.
    Dead(Object),
    /// So many bytes of it are needed, which is less than three quarters.
    Sparse(Object, u64),
    /// Nothing in this hole is needed, unless it had users' entries.
    Hole(Range<Offset>),
}

impl Candidate {
    pub(super) fn is_of(&self, object: &Object) -> bool {
        matches!(self, Self::Dead(own) | Self::Sparse(own, _) if own == object)
    }
}

/// The ranges that restored logs and backups need at the time `now` since 1970.
pub(super) fn pins(notes: &[Note], now: Duration) -> Vec<Range<Offset>> {
    let lasting = |note: &Note| match note {
        Note::Pin { range, until, .. } if now < *until => Some(range.clone()),
        _ => None,
    };
    notes.iter().filter_map(lasting).collect()
}

pub(super) fn overlap(one: &Range<Offset>, other: &Range<Offset>) -> Option<Range<Offset>> {
    Some(one.start.max(other.start)..one.end.min(other.end)).filter(|it| !it.is_empty())
}

pub(super) fn is_pinned(range: &Range<Offset>, pins: &[Range<Offset>]) -> bool {
    pins.iter().any(|pin| overlap(pin, range).is_some())
}

impl Wanted {
    /// Sorts the needed ranges, and joins those that overlap.
    pub(super) fn in_order(mut self) -> Self {
        // An empty range would end the search in `needed_in`.
        self.needed.retain(|it| !it.is_empty());
        self.needed.sort_unstable_by_key(|it| it.start);
        self.needed.dedup_by(|next, last| {
            let joins = next.start <= last.end;
            if joins {
                last.end = last.end.max(next.end);
            }
            joins
        });
        self
    }

    /// The needed parts of `range`, in order.
    pub(super) fn needed_in(&self, range: Range<Offset>) -> impl Iterator<Item = Range<Offset>> {
        let later = &self.needed[self.needed.partition_point(|it| it.end <= range.start)..];
        later.iter().map_while(move |it| overlap(it, &range))
    }
}

/// What lies wholly before the floor, oldest first. The last segment stays, since archivers continue
/// from it.
pub(super) fn candidates(
    contents: &Contents,
    wanted: &Wanted,
    pins: &[Range<Offset>],
) -> Vec<Candidate> {
    let floor = wanted.floor.min(contents.last().map_or(Offset::ZERO, |it| it.base));
    let is_free = |range: &Range<Offset>| range.end <= floor && !is_pinned(range, pins);
    let needed = |range| wanted.needed_in(range).map(|it| (it.end - it.start).get()).sum::<u64>();
    let newest = contents.objects().chunk_by(|a, b| a.base == b.base).filter_map(|segment| {
        segment.iter().filter(|it| it.is_sealed()).max_by_key(|it| it.form).copied()
    });
    let markers = Markers::of(contents);
    let open = newest.filter(|it| is_free(&it.range()) && markers.covering(it).is_none());
    let objects = open.filter_map(|object| match needed(object.range()) {
        0 => Some(Candidate::Dead(object)),
        // A statement for a later point must not be replaced by one that keeps more.
        _ if object.statement().is_some_and(|it| it.point >= wanted.point) => None,
        bytes => (bytes < object.size() / 4 * 3).then_some(Candidate::Sparse(object, bytes)),
    });
    let holes = contents.holes().into_iter().filter(|it| is_free(it) && needed(it.clone()) == 0);
    objects.chain(holes.map(Candidate::Hole)).collect()
}

/// Asserts that a statement may leave out all of `range` but the `kept` parts. Only offsets of the
/// plan come here, so nothing that a store holds can fail this.
pub(super) fn assert_may_expire(
    range: &Range<Offset>,
    kept: &[Range<Offset>],
    wanted: &Wanted,
    pins: &[Range<Offset>],
) {
    assert!(range.end <= wanted.floor, "{range:?} reaches behind the floor {}", wanted.floor);
    assert!(!is_pinned(range, pins), "{range:?} is pinned");
    let bytes = |it: &Range<Offset>| (it.end - it.start).get();
    let needed: u64 = wanted.needed_in(range.clone()).map(|it| bytes(&it)).sum();
    assert_eq!(kept.iter().map(bytes).sum::<u64>(), needed, "needed bytes of {range:?}");
}

/// The objects that say that a range is gone, in order. Each comes with the furthest end so far.
struct Markers(Vec<(Object, Offset)>);

impl Markers {
    fn of(contents: &Contents) -> Self {
        let with_reach = contents.gone().iter().scan(Offset::ZERO, |reach, it| {
            *reach = it.to.max(*reach);
            Some((*it, *reach))
        });
        Self(with_reach.collect())
    }

    /// Another object that says that all of this one is gone. Of two such objects at most one covers
    /// the other, so that two archivers never delete both.
    fn covering(&self, object: &Object) -> Option<&Object> {
        let earlier = &self.0[..self.0.partition_point(|(it, _)| it.from <= object.from)];
        let says_as_much = |it: &Object| match (it.form, object.form) {
            (Form::Gone(own), Form::Gone(other)) => own.and(other) == own && it != object,
            _ => true,
        };
        let near = earlier.iter().rev().take_while(|(_, reach)| object.to <= *reach);
        near.map(|(it, _)| it).find(|it| object.to <= it.to && says_as_much(it))
    }
}

/// The objects that say that the `dead` ranges are gone. Each takes in its neighbours, so that their
/// number does not grow with the age of the log.
pub(super) fn markers(contents: &Contents, dead: Vec<(Range<Offset>, Statement)>) -> Vec<Object> {
    let known = contents.gone().iter().filter_map(|it| Some((it.range(), it.statement()?)));
    let mut all: Vec<_> = known.chain(dead).collect();
    all.sort_by_key(|(range, _)| range.start);
    all.dedup_by(|(next, says), (range, statement)| {
        let joins = next.start <= range.end;
        if joins {
            (range.end, *statement) = (range.end.max(next.end), statement.and(*says));
        }
        joins
    });
    let all = all.into_iter().map(|(range, statement)| Object::of(range, Form::Gone(statement)));
    all.filter(|it| contents.gone().binary_search(it).is_err()).collect()
}

/// An object, and the one that has replaced it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Replaced {
    pub(super) object: Object,
    pub(super) by: Object,
}

/// Each object that another one has replaced, in order.
pub(super) fn replaced(contents: &Contents) -> Vec<Replaced> {
    let thinner = |object: &Object| {
        let all = contents.around(object.base).iter().filter(|it| it.statement().is_some());
        let newest = all.max_by_key(|it| it.form);
        newest.filter(|it| !object.is_gone() && it.form > object.form && it.to >= object.to)
    };
    let (all, markers) = (contents.all().into_iter(), Markers::of(contents));
    let replaced = |object| {
        let by = *markers.covering(&object).or_else(|| thinner(&object))?;
        Some(Replaced { object, by })
    };
    all.filter_map(replaced).collect()
}

/// Whether a store that is `listed` so looks empty, or has an object without the replacement that
/// is `expected`.
pub(super) fn has_lost_writes(expected: &[Replaced], listed: &Contents) -> bool {
    let (all, found) = (listed.all(), replaced(listed));
    let is_bare = |object: &Object| {
        all.binary_search(object).is_ok()
            && found.binary_search_by_key(object, |it| it.object).is_err()
    };
    // Expiry never takes the last segment.
    let has_whole = listed.objects().iter().any(|it| it.statement().is_none());
    !has_whole || expected.iter().any(|it| is_bare(&it.object))
}

/// What may be deleted, by the listings `before` and `after` the one of the `pins`.
///
/// A store may look empty for a while, as a bare mount point does. It then takes writes that it
/// loses, and shows no pin. So each listing must show both an object and its replacement.
///
/// Whatever a statement says, nothing goes that is `wanted`. Another archiver may have got further,
/// or an earlier log may have left a marker at this address.
pub(super) fn deletions(
    wanted: &Wanted,
    before: &Contents,
    pins: &[Range<Offset>],
    after: &Contents,
) -> Vec<Replaced> {
    let (mut found, still) = (replaced(before), after.all());
    let is_listed = |object| still.binary_search(&object).is_ok();
    found.retain(|it| is_listed(it.object) && is_listed(it.by));
    found.retain(|it| it.object.to <= wanted.floor && !is_pinned(&it.object.range(), pins));
    found.retain(|it| !it.by.is_gone() || wanted.needed_in(it.object.range()).next().is_none());
    for Replaced { object, by } in &found {
        if by.is_gone() {
            assert_may_expire(&object.range(), &[], wanted, pins);
        }
        assert!(by != object && by.statement().is_some(), "{by:?} says nothing of {object:?}");
        assert!(by.from <= object.from && object.to <= by.to, "{by:?} does not span {object:?}");
    }
    found
}

/// The deletions to try now, by segment. Those that have failed before come last, and only
/// `repeats_max` of them, which take turns: a bucket may refuse thousands for months.
pub(super) fn in_turn(
    deletions: &[Replaced],
    failures: impl Fn(&Object) -> u32,
    repeats_max: usize,
) -> Vec<&[Replaced]> {
    let failures = |segment: &&[Replaced]| segment.iter().map(|it| failures(&it.object)).min();
    let mut segments: Vec<_> = deletions.chunk_by(|a, b| a.object.base == b.object.base).collect();
    segments.sort_by_cached_key(failures);
    segments.truncate(segments.partition_point(|it| failures(it) == Some(0)) + repeats_max);
    segments
}
