//! Missing payloads: what the batches at the gate lack, and what is here of them.

use std::collections::HashMap;

use bytes::Bytes;
use loglog_proto::limits::INLINE_BYTES_MAX;
use loglog_proto::peer::RaftEntry;
use loglog_proto::{Length, LogId, Offset};
use loglog_storage::NewEntry;

use super::fingerprint::{Fingerprint, UNCOVERED_BYTES_MAX};
use super::inline::{self, Present};
use crate::log::batch::Reference;

/// Batches that are fetched at a time.
const OVERDUE_MAX: usize = 64;

/// Payloads that are missing for a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Want {
    pub log_id: LogId,
    /// Where it will begin.
    pub offset: Offset,
    /// Its log bytes.
    pub log_len: Length,
    /// Its entries whose payloads are missing.
    pub references: Vec<Reference>,
    /// By what the larger payloads of the batch are known.
    pub fingerprint: Option<Fingerprint>,
    /// Payloads that came inline and that the fingerprint covers, too. Each is paired with the
    /// count of missing payloads that precede it in the batch.
    pub covered: Vec<(usize, Bytes)>,
    /// Whether it was committed before its leader sent it: a node that catches up is the only one
    /// to wait for it.
    pub is_old: bool,
}

impl Want {
    /// Where its batch will end.
    #[must_use]
    pub fn end(&self) -> Offset {
        self.offset + self.log_len
    }

    /// Whether payloads that a client brought may be what is missing: they can be known
    /// as the leader's.
    #[must_use]
    pub fn may_be_uploaded(&self) -> bool {
        let is_small = |it: &Reference| it.payload_len as usize <= INLINE_BYTES_MAX;
        self.fingerprint.is_some() && !self.references.iter().any(is_small)
    }

    /// Whether payloads that a client brought are those that the leader has (S31).
    #[must_use]
    pub fn is_of_leader(&self, payloads: &[Bytes]) -> bool {
        let mut all: Vec<_> = self.covered.iter().map(|(at, it)| (*at, &it[..])).collect();
        all.extend(payloads.iter().map(|it| &it[..]).enumerate());
        // The sort is stable: an inline payload stays before the missing one of the same count.
        all.sort_by_key(|(missing_before, _)| *missing_before);
        let is_of = |it: Fingerprint| it.is_of(all.into_iter().map(|(_, payload)| payload));
        self.may_be_uploaded() && self.fingerprint.is_some_and(is_of)
    }
}

/// What is here of the batches that queue, and what is not.
#[derive(Debug, Default)]
pub(super) struct BatchPayloads {
    pub(super) wanted: HashMap<LogId, Incomplete>,
    pub(super) arrived: HashMap<LogId, Vec<NewEntry>>,
    /// What came inline, until it was told.
    pub(super) inline: Vec<Reference>,
}

/// A batch of which some came inline.
#[derive(Debug)]
pub(super) struct Incomplete {
    want: Want,
    present: Present,
    /// It lacked payloads at the last look already.
    is_overdue: bool,
}

impl BatchPayloads {
    /// Whether all payloads of a batch are here. What is missing is wanted, once it is known where
    /// the batch will begin: `place`, which names no references yet.
    pub(super) fn complete(
        &mut self,
        entry: &RaftEntry,
        mut references: Vec<Reference>,
        place: Option<Want>,
        newly: &mut Vec<Want>,
    ) -> bool {
        let log_id = entry.log_id;
        if self.arrived.contains_key(&log_id) {
            return true;
        }
        let waits = self.wanted.get(&log_id);
        if waits.is_some_and(|it| entry.inline.is_empty() || !it.present.is_empty()) {
            return false;
        }
        let present = inline::scatter(&references, &entry.inline);
        if present.len() == references.len() {
            // It may have been wanted since an earlier message that brought less of it.
            self.wanted.remove(&log_id);
            self.arrived.insert(log_id, present.into_iter().map(|(_, entry)| entry).collect());
            self.inline.append(&mut references);
            return true;
        }
        if let Some(place) = place
            && !self.wanted.contains_key(&log_id)
        {
            let (mut ats, mut at) = (present.iter().map(|(at, _)| *at).peekable(), 0);
            let is_here = |_: &mut Reference| {
                at += 1;
                ats.next_if_eq(&(at - 1)).is_some()
            };
            self.inline.extend(references.extract_if(.., is_here));
            let covered = (present.iter().enumerate())
                .filter(|(_, (_, entry))| entry.payload.len() > UNCOVERED_BYTES_MAX)
                .map(|(present_before, (at, entry))| (at - present_before, entry.payload.clone()));
            let want = Want { references, covered: covered.collect(), ..place };
            newly.push(want.clone());
            self.wanted.insert(log_id, Incomplete { want, present, is_overdue: false });
        }
        false
    }

    /// What was missing at the last call, too, in the log's order, the first of it.
    pub(super) fn overdue(&mut self) -> Option<Vec<Want>> {
        if self.wanted.is_empty() {
            return None;
        }
        let mut overdue = Vec::new();
        for batch in self.wanted.values_mut() {
            if std::mem::replace(&mut batch.is_overdue, true) {
                overdue.push(&batch.want);
            }
        }
        overdue.sort_by_key(|want| want.offset);
        Some(overdue.into_iter().take(OVERDUE_MAX).cloned().collect())
    }

    /// Not kept is what another message of the batch, which brought more or less of it,
    /// had left out.
    pub(super) fn arrive(&mut self, want: &Want, entries: Vec<NewEntry>) {
        let is_wanted = |it: &Incomplete| it.want.references == want.references;
        if self.wanted.get(&want.log_id).is_some_and(is_wanted)
            && let Some(Incomplete { present, .. }) = self.wanted.remove(&want.log_id)
        {
            self.arrived.insert(want.log_id, inline::merge(present, entries));
        }
    }
}
