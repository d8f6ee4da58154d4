//! The objects of an archive, and their names (S44).
//!
//! Source: docs/reference/format.md#archives.

use std::ops::Range;

use loglog_proto::header::HEADER;
use loglog_proto::limits::POSITION_MAX;
use loglog_proto::{Length, Offset};

/// More than the largest segment has, which is 1 GiB and one batch. No read allocates more.
pub(crate) const OBJECT_BYTES_MAX: u64 = (1 << 30) + (32 << 20);

/// An object that stands for the log from `from` to `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Object {
    /// The base of its first segment.
    pub(crate) base: Offset,
    pub(crate) from: Offset,
    pub(crate) to: Offset,
    pub(crate) form: Form,
}

/// Of two objects for one segment, the later one in this order replaces the earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Form {
    /// A segment's header, and some of its batches.
    Part,
    /// The whole file of a sealed segment.
    Sealed,
    /// What is still needed of a sealed segment. See [`crate::thin`].
    Thin { statement: Statement, table_crc: u32, size: u64 },
    /// An empty object, which says that nothing is needed of one or more segments.
    Gone(Statement),
}

/// What the name of an object says about the bytes that expiry has left out of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Statement {
    /// No restore that ends at this offset or later needs them.
    pub(crate) point: Offset,
    /// Whether users' entries may have been among them.
    pub(crate) takes_entries: bool,
}

pub(crate) fn offset_in_name(hex: &str) -> Option<Offset> {
    u64::from_str_radix(hex, 16).ok().filter(|it| *it <= POSITION_MAX).map(Offset::new)
}

impl Statement {
    fn parse(point: &str, what: &str) -> Option<Self> {
        Some(Self { point: offset_in_name(point)?, takes_entries: what == "all" })
    }

    fn name(self) -> String {
        format!("{:016x}-{}", self.point.get(), if self.takes_entries { "all" } else { "dead" })
    }

    /// The statement that holds for the bytes of both.
    pub(crate) fn and(self, other: Self) -> Self {
        let takes_entries = self.takes_entries || other.takes_entries;
        Self { point: self.point.max(other.point), takes_entries }
    }
}

impl Object {
    pub(crate) const fn of(range: Range<Offset>, form: Form) -> Self {
        Self { base: range.start, from: range.start, to: range.end, form }
    }

    /// `None` for an object that is not ours.
    pub(crate) fn parse(name: &str, size: u64) -> Option<Self> {
        let fields: Vec<&str> = name.split(['.', '-']).collect();
        let (first, offset) = (offset_in_name(fields[0])?, offset_in_name);
        let object = match fields[1..] {
            ["seg"] => {
                let length = size.saturating_sub(HEADER as u64).clamp(1, POSITION_MAX);
                Self::of(first..first + Length::new(length), Form::Sealed)
            }
            [from, to, "part"] => {
                Self { base: first, ..Self::of(offset(from)?..offset(to)?, Form::Part) }
            }
            [to, point, what, crc, "thin"] => {
                let statement = Statement::parse(point, what)?;
                let table_crc = u32::from_str_radix(crc, 16).ok()?;
                let to = offset(to).filter(|to| to.get() <= first.get() + OBJECT_BYTES_MAX)?;
                Self::of(first..to, Form::Thin { statement, table_crc, size })
            }
            [from, point, what, "gone"] => {
                let form = Form::Gone(Statement::parse(point, what)?);
                Self::of(offset(from)?..first + Length::new(1), form)
            }
            _ => return None,
        };
        let is_ordered = object.base <= object.from && object.from < object.to;
        (is_ordered && object.name() == name).then_some(object)
    }

    pub(crate) fn name(&self) -> String {
        let [base, from, to] = [self.base, self.from, self.to].map(Offset::get);
        match self.form {
            Form::Part => format!("{base:016x}.{from:016x}-{to:016x}.part"),
            Form::Sealed => format!("{base:016x}.seg"),
            Form::Thin { statement, table_crc, .. } => {
                format!("{base:016x}.{to:016x}-{}-{table_crc:08x}.thin", statement.name())
            }
            // The name begins with the last offset, so that a listing from any of them finds it.
            Form::Gone(statement) => {
                format!("{:016x}.{from:016x}-{}.gone", to - 1, statement.name())
            }
        }
    }

    pub(crate) const fn range(&self) -> Range<Offset> {
        self.from..self.to
    }

    /// Whether no more bytes will be added to its segment.
    pub(crate) fn is_sealed(&self) -> bool {
        self.form != Form::Part
    }

    pub(crate) const fn is_gone(&self) -> bool {
        matches!(self.form, Form::Gone(_))
    }

    /// `None` if it has all bytes of its range.
    pub(crate) const fn statement(&self) -> Option<Statement> {
        match self.form {
            Form::Thin { statement, .. } | Form::Gone(statement) => Some(statement),
            Form::Part | Form::Sealed => None,
        }
    }

    /// Whether a listing of the segments from `base` on has it.
    pub(crate) fn is_listed_from(&self, base: Offset) -> bool {
        if self.is_gone() { self.to > base } else { self.base >= base }
    }

    /// About the bytes that it takes in the store.
    pub(crate) fn size(&self) -> u64 {
        match self.form {
            Form::Part | Form::Sealed => self.position(self.to),
            Form::Thin { size, .. } => size,
            Form::Gone(_) => 0,
        }
    }

    /// Where the log's byte at `offset` lies in an object without a statement.
    pub(crate) fn position(&self, offset: Offset) -> u64 {
        HEADER as u64 + (offset - self.from).get()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_our_names_are_objects() {
        let sealed = Object::parse("0000000000000100.seg", 74).unwrap();
        assert_eq!((sealed.from.get(), sealed.to.get()), (256, 266));
        let statement = Statement { point: Offset::new(0x500), takes_entries: true };
        let dead = Statement { takes_entries: false, ..statement };
        for (form, name) in [
            (Form::Part, "0000000000000100.0000000000000100-000000000000010a.part"),
            (
                Form::Thin { statement, table_crc: 0xab, size: 74 },
                "0000000000000100.000000000000010a-0000000000000500-all-000000ab.thin",
            ),
            (Form::Gone(dead), "0000000000000109.0000000000000100-0000000000000500-dead.gone"),
        ] {
            assert_eq!(Object::parse(name, 74), Some(Object { form, ..sealed }));
        }
        let backwards = Object { to: Offset::ZERO, form: Form::Part, ..sealed }.name();
        let endless = "0000000000000100.0000010000000000-0000000000000500-all-000000ab.thin";
        assert_eq!(Object::parse(endless, 74), None);
        for name in ["100.seg", "ffffffffffffffff.seg", "0000000000000100.seg#1", &backwards, ""] {
            assert_eq!(Object::parse(name, u64::MAX), None, "{name}");
        }
    }
}
