//! Names: writers and cursors that the log remembers until they are released, whatever others
//! append (S41).
//!
//! Keeps:  a function of the log's bytes. All names stand in the log again once in half of what a
//!         node remembers of it, and before a trim would remove them.
//!
//! Source: docs/reference/format.md#control-entries.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use loglog_proto::archives::is_position;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::holds::{HeldCursor, SAVED_CURSORS_TOLD};
use loglog_proto::limits::{HOLDS_MAX, NAME_BYTES_MAX, NAMES_MAX};
use loglog_proto::manage::{Name, NameChange};
use loglog_proto::{Length, Offset, Sequence, WriterId};

/// The most bytes of one statement. It travels in one frame, which must get through a flaky link.
pub(crate) const STATEMENT_BYTES_MAX: usize = 32 << 10;

/// A trim writes the names without need only if it frees this many times their bytes. The trims
/// that this causes then end soon.
const FREED_PER_WRITTEN_MIN: usize = 4;

/// The most bytes that a name takes in a statement. The few with a hold take up to 24 more.
pub(crate) const fn bytes_of(name: &str) -> usize {
    name.len() + 18
}

/// What a name stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Named {
    Writer {
        id: WriterId,
        /// Of its newest entry.
        last: Option<Sequence>,
    },
    /// How far a reader has got.
    Cursor(Offset),
    /// A cursor that its reader has opened and never saved. So it is an archiver's only if its
    /// name says so, even at the base of a segment.
    Opened(Offset),
    /// A cursor whose reader also reads service entries, so that no trim moves it (S48).
    OfAll(Offset),
    /// A cursor with a hold (S47).
    Held { cursor: Offset, hold: Offset, live_bytes: u64, claim: Claim },
}

/// What the owner of a hold asks of the nodes' space, in bytes. See [`HeldCursor`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Claim {
    pub reserve: u64,
    pub moved: u64,
}

impl Claim {
    pub const NONE: Self = Self { reserve: 0, moved: 0 };
}

impl Named {
    /// The offset of a cursor of any kind.
    pub(crate) const fn cursor(self) -> Option<Offset> {
        match self {
            Self::Writer { .. } => None,
            Self::Cursor(cursor)
            | Self::Opened(cursor)
            | Self::OfAll(cursor)
            | Self::Held { cursor, .. } => Some(cursor),
        }
    }

    #[must_use]
    pub const fn hold(self) -> Option<Offset> {
        if let Self::Held { hold, .. } = self { Some(hold) } else { None }
    }
}

/// What a control entry says of names; `None` releases one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement {
    /// Whether there are no other names.
    pub is_full: bool,
    pub names: Vec<(String, Option<Named>)>,
}

/// The name of each named writer. A change makes a new map, so other threads may keep this one.
pub type NamedWriters = Arc<BTreeMap<WriterId, Arc<str>>>;

/// A cursor's offset and name.
pub type Cursor = (Offset, Arc<str>);

/// The offset and name of each hold. A change makes a new set, so other threads may keep this one.
pub type HoldSet = Arc<BTreeSet<Cursor>>;

/// The position of each archive, by its name (S44). A change makes a new map, as for holds.
pub type Positions = Arc<BTreeMap<Arc<str>, Offset>>;

/// Changes of names that are not committed yet. They lie over the committed names, which are too
/// many to be copied for each change.
#[derive(Debug, Default)]
pub(crate) struct Uncommitted {
    changed: BTreeMap<String, Option<Named>>,
    /// By how many the names grow.
    added: isize,
    /// The lowest hold that any of them has set.
    lowest_hold: Option<Cursor>,
    /// The lowest offset that any of them has given to each archive's position.
    lowest_positions: BTreeMap<String, Offset>,
}

impl Uncommitted {
    /// A full statement releases no name here, since it only repeats those that there are.
    pub(crate) fn note(&mut self, committed: &Names, statement: Statement) {
        for (name, named) in statement.names {
            let was_there = self.get(committed, &name).is_some();
            self.added += isize::from(named.is_some()) - isize::from(was_there);
            let hold = named.and_then(Named::hold).map(|hold| (hold, name.as_str().into()));
            self.lowest_hold = self.lowest_hold.take().into_iter().chain(hold).min();
            if let Some(offset) = named.and_then(Named::cursor).filter(|_| is_position(&name)) {
                let lowest = self.lowest_positions.entry(name.clone()).or_insert(offset);
                *lowest = offset.min(*lowest);
            }
            self.changed.insert(name, named);
        }
    }

    pub(crate) fn get(&self, committed: &Names, name: &str) -> Option<Named> {
        self.changed.get(name).copied().unwrap_or_else(|| committed.names.get(name).copied())
    }

    pub(crate) fn lowest_hold(&self) -> Option<Cursor> {
        self.lowest_hold.clone()
    }

    pub(crate) fn lowest_positions(&self) -> impl Iterator<Item = (Offset, &str)> {
        self.lowest_positions.iter().map(|(name, offset)| (*offset, name.as_str()))
    }

    fn has_writer(&self, writer: WriterId) -> bool {
        self.changed
            .values()
            .any(|it| matches!(it, Some(Named::Writer { id, .. }) if *id == writer))
    }
}

/// The names, as far as the log is committed.
#[derive(Clone, Debug, Default)]
pub struct Names {
    names: BTreeMap<String, Named>,
    pub(crate) writers: NamedWriters,
    /// The cursors without a hold, by their offsets.
    cursors: BTreeSet<Cursor>,
    holds: HoldSet,
    positions: Positions,
    /// Where all names stood last. The leader's own may not be committed yet.
    stated_at: Offset,
}

impl Names {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// Carries out a committed statement at `offset`.
    pub fn apply(&mut self, offset: Offset, statement: Statement) {
        let mut before = BTreeMap::new();
        if statement.is_full {
            self.stated_at = self.stated_at.max(offset);
            self.writers = NamedWriters::default();
            self.cursors.clear();
            self.holds = HoldSet::default();
            self.positions = Positions::default();
            before = std::mem::take(&mut self.names);
        }
        for (name, named) in statement.names {
            let old = self.release(&name).or_else(|| before.remove(&name));
            let Some(mut named) = named else { continue };
            if let Named::Writer { id, last } = &mut named {
                // It may have been written before what was appended since.
                if let Some(Named::Writer { id: same, last: newer }) = old
                    && same == *id
                {
                    *last = (*last).max(newer);
                }
                Arc::make_mut(&mut self.writers).insert(*id, name.as_str().into());
            }
            if let Some(hold) = named.hold() {
                Arc::make_mut(&mut self.holds).insert((hold, name.as_str().into()));
            } else if let Some(offset) = named.cursor() {
                self.cursors.insert((offset, name.as_str().into()));
            }
            if let Some(offset) = named.cursor().filter(|_| is_position(&name)) {
                Arc::make_mut(&mut self.positions).insert(name.as_str().into(), offset);
            }
            self.names.insert(name, named);
        }
    }

    fn release(&mut self, name: &str) -> Option<Named> {
        let released = self.names.remove(name);
        if self.positions.contains_key(name) {
            Arc::make_mut(&mut self.positions).remove(name);
        }
        match released {
            Some(Named::Writer { id, .. }) => drop(Arc::make_mut(&mut self.writers).remove(&id)),
            Some(Named::Cursor(offset) | Named::Opened(offset) | Named::OfAll(offset)) => {
                self.cursors.remove(&(offset, name.into()));
            }
            Some(Named::Held { hold, .. }) => {
                Arc::make_mut(&mut self.holds).remove(&(hold, name.into()));
            }
            None => {}
        }
        released
    }

    pub(crate) fn is_of_all(&self, name: &str) -> bool {
        matches!(self.names.get(name), Some(Named::OfAll(_)))
    }

    pub(crate) fn cursors(&self) -> impl Iterator<Item = &Cursor> {
        self.cursors.iter()
    }

    #[must_use]
    pub const fn holds(&self) -> &HoldSet {
        &self.holds
    }

    pub(crate) const fn positions(&self) -> &Positions {
        &self.positions
    }

    pub(crate) fn held_cursors(&self) -> Vec<HeldCursor> {
        let held = self.holds.iter().filter_map(|(_, name)| match *self.names.get(&**name)? {
            Named::Held { cursor, hold, live_bytes, claim } => {
                let mut held = HeldCursor::new(&**name, hold, cursor, live_bytes);
                (held.reserve_bytes, held.moved_bytes) = (claim.reserve, claim.moved);
                Some(held)
            }
            _ => None,
        });
        held.collect()
    }

    /// The largest reserve of all holds, and the sum of their moved bytes.
    pub(crate) fn claim(&self) -> Claim {
        self.holds.iter().fold(Claim::NONE, |all, (_, name)| match self.names.get(&**name) {
            Some(Named::Held { claim, .. }) => Claim {
                reserve: all.reserve.max(claim.reserve),
                moved: all.moved.saturating_add(claim.moved),
            },
            _ => all,
        })
    }

    /// See [`Holds::saved_cursors`](loglog_proto::holds::Holds::saved_cursors).
    pub(crate) fn lowest_saved_cursors(&self, start: Offset) -> Vec<(Offset, String)> {
        let mut lowest = Vec::<(Offset, String)>::new();
        for (at, name) in self.cursors.range((start, Arc::from(""))..) {
            if lowest.len() == SAVED_CURSORS_TOLD {
                break;
            }
            let mut same = lowest.iter().rev().take_while(|it| it.0 == *at);
            let is_new = same.all(|it| is_position(&it.1) != is_position(name));
            if is_new && matches!(self.names.get(&**name), Some(Named::Cursor(_))) {
                lowest.push((*at, name.to_string()));
            }
        }
        lowest
    }

    /// The reader's cursor that is furthest behind. An archiver reports its holes itself.
    pub(crate) fn slowest_cursor(&self) -> Option<&Cursor> {
        self.cursors.iter().find(|(_, name)| !is_position(name))
    }

    /// An entry of a writer is committed.
    pub(crate) fn appended(&mut self, writer: WriterId, sequence: Sequence) {
        if let Some(name) = self.writers.get(&writer)
            && let Some(Named::Writer { last, .. }) = self.names.get_mut(&**name)
        {
            *last = Some(sequence);
        }
    }

    /// The newest committed sequence of a writer that has a name.
    pub(crate) fn last_of(&self, writer: WriterId) -> Option<Option<Sequence>> {
        match self.names.get(&**self.writers.get(&writer)?)? {
            Named::Writer { last, .. } => Some(*last),
            _ => None,
        }
    }

    /// The end of the log is gone, and with it perhaps some of the last statements of all names.
    pub(crate) const fn roll_back(&mut self) {
        self.stated_at = Offset::ZERO;
    }

    /// Whether all names have to stand in the log again before the next append, which begins at
    /// `end`.
    pub(crate) fn are_due(&self, end: Offset, memory: Length) -> bool {
        let half = Length::new(memory.get() / 2);
        !self.is_empty() && end >= self.stated_at + half
    }

    /// Whether all names are written again before `trimmed` is removed. They are written even if
    /// their last statement stays, since a lagging node may follow a later trim early. But a trim
    /// must free much more than it writes, or retention would trim for ever. And on a full disk the
    /// names could block the trim that frees it.
    pub(crate) fn are_due_before_trim(&self, trimmed: Range<Offset>, is_disk_full: bool) -> bool {
        let bytes: usize = self.names.keys().map(|name| bytes_of(name)).sum();
        let is_cheap = trimmed.start + Length::of(bytes * FREED_PER_WRITTEN_MIN) <= trimmed.end;
        self.stated_at <= trimmed.end || is_cheap && !is_disk_full
    }

    /// All names now stand at `offset`.
    pub(crate) fn stated(&mut self, offset: Offset) {
        self.stated_at = offset;
    }

    /// Statements that together hold all names; `newest` knows what is not committed yet. If there
    /// are several, none is full, since the log may be cut between them.
    pub(crate) fn statements(
        &self,
        newest: impl Fn(WriterId) -> Option<Sequence>,
    ) -> Vec<Statement> {
        let now = |named: &Named| match *named {
            Named::Writer { id, last } => Named::Writer { id, last: newest(id).or(last) },
            cursor => cursor,
        };
        let (mut statements, mut names, mut bytes) = (Vec::new(), Vec::new(), 0);
        for (name, named) in &self.names {
            if bytes + bytes_of(name) > STATEMENT_BYTES_MAX {
                statements.push(Statement { is_full: false, names: std::mem::take(&mut names) });
                bytes = 0;
            }
            bytes += bytes_of(name);
            names.push((name.clone(), Some(now(named))));
        }
        statements.push(Statement { is_full: statements.is_empty(), names });
        statements
    }

    /// The statement that makes a change, after those that are `uncommitted`.
    ///
    /// # Errors
    /// Why the name cannot be changed so, for the client that asked.
    pub(crate) fn plan(
        &self,
        uncommitted: &Uncommitted,
        change: &NameChange,
    ) -> Result<Statement, Refusal> {
        let bad = |message| Err(Refusal::new(Code::BadRequest, message));
        let name = change.name();
        let known = uncommitted.get(self, name);
        if name.is_empty() || name.len() > NAME_BYTES_MAX {
            return bad(format!("a name has 1 to {NAME_BYTES_MAX} bytes, not {}", name.len()));
        }
        let named = match (change, known) {
            (NameChange::Release(_), Some(Named::Held { hold, .. })) => {
                return bad(format!(
                    "'{name}' has a hold, which protects its service's data from offset {hold} on. \
                     To give that data up, run `loglog names release` with --accept-loss"
                ));
            }
            (NameChange::Release(_), _) => None,
            (NameChange::Writer { .. }, Some(writer @ Named::Writer { .. })) => Some(writer),
            (NameChange::Writer { .. }, Some(_)) => {
                return bad(format!("'{name}' is the name of a cursor: choose another"));
            }
            (NameChange::Cursor { .. }, Some(Named::Writer { .. })) => {
                return bad(format!("'{name}' is the name of a writer: choose another"));
            }
            (NameChange::Writer { id, .. }, None) => {
                let is_taken = self.writers.contains_key(id) || uncommitted.has_writer(*id);
                if *id == WriterId::NONE || is_taken {
                    return bad("the writer id that was drawn is taken: ask again".to_owned());
                }
                Some(Named::Writer { id: *id, last: None })
            }
            (
                NameChange::Cursor { offset, .. },
                Some(Named::Held { hold, live_bytes, claim, .. }),
            ) => Some(Named::Held { cursor: *offset, hold, live_bytes, claim }),
            (NameChange::Cursor { offset, .. }, Some(Named::OfAll(_))) => {
                Some(Named::OfAll(*offset))
            }
            (NameChange::Cursor { offset, .. }, _) => Some(Named::Cursor(*offset)),
        };
        let count = self.names.len().saturating_add_signed(uncommitted.added);
        if known.is_none() && named.is_some() && count >= NAMES_MAX {
            return bad(format!(
                "there are {NAMES_MAX} names already, the most there can be: `loglog names \
                 release` those that nobody needs"
            ));
        }
        Ok(Statement { is_full: false, names: vec![(name.to_owned(), named)] })
    }

    /// As [`Self::plan`], for a hold. Neither it nor its cursor moves back.
    pub(crate) fn plan_hold(
        &self,
        uncommitted: &Uncommitted,
        wanted: &HeldCursor,
        claim: Claim,
    ) -> Result<Statement, Refusal> {
        let HeldCursor { name, mut hold, mut cursor, live_bytes, .. } = wanted.clone();
        self.plan(uncommitted, &NameChange::Cursor { name: name.clone(), offset: cursor })?;
        let coming = uncommitted.changed.values().flatten().filter_map(|it| it.hold()).count();
        match uncommitted.get(self, &name) {
            Some(Named::Held { cursor: saved, hold: held, .. }) => {
                (hold, cursor) = (hold.max(held), cursor.max(saved));
            }
            _ if self.holds.len() + coming >= HOLDS_MAX => {
                let message = format!("there are {HOLDS_MAX} holds already, the most there can be");
                return Err(Refusal::new(Code::BadRequest, message));
            }
            _ => {}
        }
        let held = Named::Held { cursor, hold, live_bytes, claim };
        Ok(Statement { is_full: false, names: vec![(name, Some(held))] })
    }

    /// The names for an operator.
    #[must_use]
    pub fn list(&self) -> Vec<Name> {
        self.names.keys().filter_map(|name| self.find(name)).collect()
    }

    #[must_use]
    pub fn find(&self, name: &str) -> Option<Name> {
        let name = Name { name: name.to_owned(), ..Name::default() };
        Some(match *self.names.get(&name.name)? {
            Named::Writer { id, last } => {
                Name { writer: Some(id), last: last.map(Sequence::get), ..name }
            }
            cursor => Name { offset: cursor.cursor().map(Offset::get), ..name },
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMORY: Length = Length::new(1000);

    fn writer(names: &mut Names, name: &str, id: u64) -> Result<(), Refusal> {
        let change = NameChange::Writer { name: name.to_owned(), id: WriterId::new(id) };
        let statement = names.plan(&Uncommitted::default(), &change)?;
        names.apply(Offset::new(10), statement);
        Ok(())
    }

    #[test]
    fn s41_a_trim_that_leaves_the_names_writes_them_unless_it_is_small_or_urgent() {
        let mut names = Names::default();
        writer(&mut names, "rows/orders", 7).unwrap();
        names.stated(Offset::new(500));
        for (is_disk_full, expected) in [(false, [false, true, true]), (true, [false, false, true])]
        {
            let trims =
                [0..100, 0..200, 490..500].map(|it| Offset::new(it.start)..Offset::new(it.end));
            assert_eq!(trims.map(|trim| names.are_due_before_trim(trim, is_disk_full)), expected);
        }
    }

    #[test]
    fn s41_uncommitted_changes_count_for_the_next_one() {
        let cursor =
            |name: usize| NameChange::Cursor { name: name.to_string(), offset: Offset::ZERO };
        let (mut names, mut uncommitted) = (Names::default(), Uncommitted::default());
        for name in 1..NAMES_MAX {
            names.apply(Offset::ZERO, names.plan(&uncommitted, &cursor(name)).unwrap());
        }
        let mut is_taken = |change| {
            names.plan(&uncommitted, &change).map(|it| uncommitted.note(&names, it)).is_ok()
        };
        let writer = |name: &str| NameChange::Writer { name: name.into(), id: WriterId::new(7) };
        assert!(is_taken(writer("0")) && !is_taken(cursor(0)));
        assert!(!is_taken(cursor(NAMES_MAX)) && is_taken(cursor(1)));
        assert!(is_taken(NameChange::Release("1".into())));
        assert!(!is_taken(writer("1")) && is_taken(cursor(NAMES_MAX)));
    }

    #[test]
    fn the_slowest_cursor_is_known_until_it_moves_or_is_released() {
        let mut names = Names::default();
        let mut slowest = |is_full, name: &str, offset: Option<u64>| {
            let named = offset.map(|offset| Named::Cursor(Offset::new(offset)));
            names.apply(Offset::ZERO, Statement { is_full, names: vec![(name.into(), named)] });
            names.slowest_cursor().map(|(offset, name)| format!("{name} {offset}"))
        };
        assert_eq!(slowest(false, "a", Some(5)).unwrap(), "a 5");
        assert_eq!(slowest(false, "b", Some(7)).unwrap(), "a 5");
        assert_eq!(slowest(false, "a", Some(9)).unwrap(), "b 7");
        assert_eq!(slowest(true, "c", Some(11)).unwrap(), "c 11");
        assert_eq!(slowest(false, "c", None), None);
    }

    #[test]
    fn s41_a_name_keeps_its_writer_and_how_far_that_got() {
        let mut names = Names::default();
        writer(&mut names, "orders", 7).unwrap();
        names.appended(WriterId::new(7), Sequence::new(3));
        writer(&mut names, "orders", 8).unwrap();
        assert_eq!(names.last_of(WriterId::new(7)), Some(Some(Sequence::new(3))));
        assert_eq!(names.last_of(WriterId::new(8)), None, "the first one keeps the name");
        let cursor = NameChange::Cursor { name: "orders".to_owned(), offset: Offset::ZERO };
        assert_eq!(
            names.plan(&Uncommitted::default(), &cursor).unwrap_err().code,
            Code::BadRequest
        );
        let released =
            names.plan(&Uncommitted::default(), &NameChange::Release("orders".to_owned())).unwrap();
        names.apply(Offset::new(20), released);
        assert_eq!(names.last_of(WriterId::new(7)), None);
        assert!(writer(&mut names, &"x".repeat(129), 9).is_err());
    }

    #[test]
    fn s41_a_statement_of_all_names_says_what_was_lived_through() {
        let mut lived = Names::default();
        writer(&mut lived, "orders", 7).unwrap();
        assert!(!lived.are_due(Offset::new(400), MEMORY));
        assert!(lived.are_due(Offset::new(600), MEMORY));
        // Sequence 5 is in the log, and not committed yet.
        let statement = lived.statements(|_| Some(Sequence::new(5))).remove(0);
        lived.stated(Offset::new(600));
        assert!(!lived.are_due(Offset::new(1000), MEMORY));
        let mut rebuilt = Names::default();
        rebuilt.apply(Offset::new(600), statement.clone());
        lived.appended(WriterId::new(7), Sequence::new(5));
        lived.appended(WriterId::new(7), Sequence::new(6));
        lived.apply(Offset::new(600), statement);
        assert_eq!(lived.last_of(WriterId::new(7)), Some(Some(Sequence::new(6))), "never back");
        rebuilt.appended(WriterId::new(7), Sequence::new(6));
        assert_eq!(rebuilt.list(), lived.list());
        lived.roll_back();
        assert!(lived.are_due(Offset::new(700), MEMORY), "a truncated statement does not count");
    }

    #[test]
    fn s41_there_are_only_so_many_names() {
        let mut names = Names::default();
        for id in 1..=NAMES_MAX as u64 {
            writer(&mut names, &id.to_string(), id).unwrap();
        }
        let refusal = writer(&mut names, "one more", 9999).unwrap_err();
        assert!(refusal.message.contains("release"), "{refusal}");
    }
}
