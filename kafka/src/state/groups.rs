//! Which groups exist, and how much they may hold.

use std::collections::{BTreeMap, BTreeSet};

use super::group::{Group, Phase};
use super::table::{Stored, Table};
use crate::command::Membership;
use crate::error::{Code, Verdict, require};
use crate::limits::{GROUP_BYTES_MAX, GROUPS_BYTES_MAX, GROUPS_MAX, NAME_BYTES_MAX};

pub(crate) struct Groups(Table<String, Group>);

impl Default for Groups {
    fn default() -> Self {
        Self(Table::weighed(b'G', |_, group| group.bytes()))
    }
}

impl Groups {
    pub(super) fn table(&mut self) -> &mut dyn Stored {
        &mut self.0
    }

    pub(crate) fn all(&self) -> &BTreeMap<String, Group> {
        &self.0
    }

    /// Whether nine tenths of the limit are reached.
    pub(crate) fn is_nearly_full(&self) -> bool {
        self.0.len() >= GROUPS_MAX / 10 * 9
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Group> {
        self.0.get(name)
    }

    /// The group, if `who` is a member of its present generation.
    pub(crate) fn of(&self, who: &Membership) -> Verdict<&Group> {
        let group = self.get(&who.group).ok_or(Code::UnknownMemberId)?;
        group.check(who).map(|()| group)
    }

    /// `change` also gets the bytes by which the group may grow.
    pub(super) fn change(
        &mut self,
        at: u64,
        name: &str,
        change: impl FnOnce(&mut Group, usize) -> Verdict,
    ) -> Verdict {
        let room = GROUPS_BYTES_MAX.saturating_sub(self.0.weight());
        let changed = self.0.update(&name.to_owned(), |group| {
            change(group, room.min(GROUP_BYTES_MAX.saturating_sub(group.bytes())))?;
            group.note_use(at);
            Ok(())
        });
        changed.ok_or(Code::UnknownMemberId)?
    }

    pub(super) fn change_or_create(
        &mut self,
        at: u64,
        name: &str,
        change: impl FnOnce(&mut Group, usize) -> Verdict,
    ) -> Verdict {
        if self.0.contains_key(name) {
            return self.change(at, name, change);
        }
        require!(
            (1..=NAME_BYTES_MAX).contains(&name.len()),
            InvalidGroupId,
            "group.id must have 1 to {NAME_BYTES_MAX} bytes"
        );
        require!(
            self.0.len() < GROUPS_MAX,
            PolicyViolation,
            "there are {GROUPS_MAX} groups: delete those that you no longer need"
        );
        self.0.insert(name.to_owned(), Group::default());
        self.change(at, name, change).inspect_err(|_| drop(self.0.remove(name)))
    }

    pub(super) fn admit_commit(
        &mut self,
        at: u64,
        who: &Membership,
        is_transactional: bool,
    ) -> Verdict {
        let has_members = self.get(&who.group).is_some_and(|it| it.phase() != Phase::Empty);
        match (who.generation < 0, has_members) {
            // The consumer chooses its partitions itself.
            (true, false) => return self.change_or_create(at, &who.group, |_, _| Ok(())),
            // Before version 3, TxnOffsetCommit names no member.
            (true, true) if is_transactional && who.member.is_empty() => return Ok(()),
            _ => {}
        }
        require!(self.of(who)?.phase() != Phase::Syncing || is_transactional, RebalanceInProgress);
        Ok(())
    }

    pub(super) fn delete(&mut self, name: &str) -> Verdict {
        require!(
            self.get(name).ok_or(Code::GroupIdNotFound)?.phase() == Phase::Empty,
            NonEmptyGroup
        );
        self.0.remove(name);
        Ok(())
    }

    pub(super) fn forget(&mut self, before: u64) {
        self.0.remove_where(|_, group| group.is_unused_since(before));
    }

    pub(super) fn forget_named(&mut self, names: &BTreeSet<String>) {
        self.0.remove_where(|name, _| names.contains(name));
    }
}
