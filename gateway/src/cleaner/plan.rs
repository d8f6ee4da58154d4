//! Decides where the hold belongs and what is worth a copy. It is a pure function.

use std::ops::Range;

use super::sizes::Sizes;
use crate::blocks::SequenceId;

/// Something live in the log: a block, or the large bodies of a sequence's loose rows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Piece {
    /// It needs no byte of the log outside this.
    pub(super) extent: Range<u64>,
    pub(super) bytes: u64,
    /// A position in it. `None` for the checkpoint, which is copied by writing another.
    pub(super) place: Option<(SequenceId, i64)>,
    /// Whether the archive's copy is enough, once the nodes' retention waits for it.
    pub(super) is_archivable: bool,
    /// Of a block whose bodies lie outside it, and may be far older.
    pub(super) pointing: Option<Pointing>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Pointing {
    pub(super) bodies_end: u64,
    /// The piece's extent and bytes without those bodies.
    pub(super) extent: Range<u64>,
    pub(super) bytes: u64,
}

impl Piece {
    /// No entry with one of its bodies begins from here on.
    fn bodies_end(&self) -> u64 {
        self.pointing.as_ref().map_or(self.extent.end, |it| it.bodies_end)
    }
}

/// All offsets and sizes are the log's.
#[derive(Clone, Debug, Default)]
pub(super) struct Facts {
    pub(super) sizes: Sizes,
    pub(super) log: Range<u64>,
    /// Where the last segment within the reach of copies ends, or 0. A large batch can stretch it
    /// far beyond its limit.
    pub(super) last_segment_end: u64,
    /// The pieces are those of a state that has applied the log at least so far.
    pub(super) applied: u64,
    /// This service's hold, and those of the others with their live bytes.
    pub(super) hold: u64,
    pub(super) others: Vec<(u64, u64)>,
    pub(super) least_free: u64,
    /// Where the nodes' retention would have the log begin.
    pub(super) retention_start: u64,
    /// What the archive has behind its last hole.
    pub(super) archived: Range<u64>,
    /// What is live but not in a piece: the small bodies of loose rows.
    pub(super) loose_bytes: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Plan {
    /// The pieces that the nodes must keep, oldest first.
    pub(super) pieces: Vec<Piece>,
    pub(super) hold: u64,
    /// Of this service, and of all.
    pub(super) live: u64,
    pub(super) all_live: u64,
    pub(super) dead: u64,
    /// The pieces that begin before this offset are worth a copy.
    pub(super) copy_before: u64,
    /// Whatever the reason, a copy of what begins from here on would free nothing yet.
    pub(super) copy_limit: u64,
    /// If retention waits for pieces that only a copy can free: the offset before which they begin.
    pub(super) overdue_before: u64,
    /// A sequence with a piece that begins before the log, and that no archive stands for.
    pub(super) lost: Option<SequenceId>,
}

impl Plan {
    /// What a copy of the pieces before `offset` would write.
    pub(super) fn bytes_before(&self, offset: u64) -> u64 {
        self.pieces.iter().take_while(|it| it.extent.start < offset).map(|it| it.bytes).sum()
    }

    /// Whether the other services must find copies overdue, too. Each knows the others' live bytes
    /// only from their holds, where they may be off by an eighth.
    pub(super) fn is_overdue_for_all(&self, sizes: Sizes) -> bool {
        let doubt = self.all_live / 7;
        self.dead.saturating_sub(doubt) > sizes.overdue_dead(self.all_live.saturating_add(doubt))
    }
}

/// `pieces` must include a whole checkpoint, or the hold would pass entries that a new gateway
/// needs (rule 2).
pub(super) fn plan(facts: &Facts, mut pieces: Vec<Piece>) -> Plan {
    let Facts { sizes, log, retention_start, archived, .. } = facts;
    let is_overdue = |end: u64| *retention_start > log.start && end <= *retention_start;
    let needs_no_node = |it: &Piece| {
        let end = it.bodies_end();
        let is_archived = archived.start <= it.extent.start && end <= archived.end;
        it.is_archivable && (end <= facts.hold || (is_overdue(end) && is_archived))
    };
    for piece in pieces.iter_mut().filter(|it| needs_no_node(it)) {
        if let Some(own) = piece.pointing.take() {
            (piece.bytes, piece.extent) = (own.bytes, own.extent);
        }
    }
    let mut gone = pieces.iter().filter(|it| it.extent.start < log.start && !it.is_archivable);
    let lost = gone.find_map(|it| it.place).map(|(id, _)| id);
    let on_nodes_only = pieces.iter().filter(|it| !it.is_archivable && it.extent.end > facts.hold);
    let hold_max = on_nodes_only.map(|it| it.extent.start.max(facts.hold)).min();
    pieces.retain(|it| it.extent.end > facts.hold && !needs_no_node(it));
    pieces.sort_by_key(|it| it.extent.start);
    let oldest = pieces.first().map_or(facts.applied, |it| it.extent.start.min(facts.applied));
    let live = pieces.iter().map(|it| it.bytes).sum::<u64>() + facts.loose_bytes;
    let all_live = facts.others.iter().fold(live, |sum, (_, live)| sum.saturating_add(*live));
    let ahead = log.start.saturating_add(sizes.ahead()).max(facts.last_segment_end);
    let mut plan = Plan {
        pieces,
        lost,
        hold: oldest.max(facts.hold),
        live,
        all_live,
        dead: (log.end - log.start).saturating_sub(all_live),
        copy_limit: ahead.min(log.end.saturating_sub(sizes.margin())),
        ..Plan::default()
    };
    assert!(hold_max.is_none_or(|max| plan.hold <= max), "the hold passes a live byte");
    plan.copy_before = worth_for_space(facts, &plan).min(plan.copy_limit);

    let overdue_before = ahead.min(*retention_start);
    // What lies before `archived` never gets there, unless it is copied.
    let waits_for_archive = |it: &Piece| {
        it.is_archivable && is_overdue(it.bodies_end()) && archived.start <= it.extent.start
    };
    let mut overdue = plan.pieces.iter().take_while(|it| it.extent.start < overdue_before);
    if *retention_start > log.start
        && overdue.clone().next().is_some()
        && !overdue.any(waits_for_archive)
    {
        plan.overdue_before = overdue_before;
        if plan.bytes_before(overdue_before) <= (overdue_before - log.start) / 10 {
            plan.copy_before = plan.copy_before.max(overdue_before);
        }
    }
    plan
}

/// Up to where a copy pays by the dead space that it frees.
fn worth_for_space(Facts { sizes, log, others, least_free, .. }: &Facts, plan: &Plan) -> u64 {
    let length = log.end - log.start;
    if plan.dead <= sizes.dead() {
        return 0;
    }
    if plan.dead >= length / 3 * 2 || (plan.dead >= length / 6 && *least_free < length / 4) {
        return log.end;
    }
    // What lies before the hold goes without a copy, so it must not make one look cheap.
    let (mut live, mut found) = (0, 0);
    let ends = plan.pieces.iter().skip(1).map(|it| it.extent.start).chain([log.end]);
    for (piece, end) in plan.pieces.iter().zip(ends) {
        live += piece.bytes;
        // The piece may be all that keeps the log before another service's hold.
        let holds = others.iter().map(|(hold, _)| *hold);
        for end in holds.filter(|hold| (piece.extent.start + 1..end).contains(hold)).chain([end]) {
            let of_others = others.iter().filter(|(hold, _)| *hold < end);
            let live = of_others.fold(live, |sum, (_, live)| sum.saturating_add(*live));
            if live <= end.saturating_sub(plan.hold) / 10 {
                found = end.max(found);
            }
        }
    }
    found
}

#[cfg(test)]
mod tests;
