//! The tests of the policy's six rules begin with `policy_1_` and so on.

use std::collections::VecDeque;

use super::*;
use crate::blocks::SequenceId;

const OWN: &str = "own";
const ARCHIVER: &str = "archive/s3://bucket/log";
/// 2,000 dead bytes are tolerated, a round has 500, and the cleaner works 4,000 ahead.
const SIZES: Sizes = Sizes::new(1000, 1000);
const MIB: u64 = 1 << 20;

const fn at(offset: u64) -> Offset {
    Offset::new(offset)
}

fn saved(offset: u64) -> Option<Saved> {
    let checkpoint = Checkpoint { at: at(offset), first: at(offset) };
    Some(Saved { checkpoint, bytes: 0, replay_from: at(offset), checkpoint_bytes_since: 0 })
}

/// A log on a vast disk, with a checkpoint at its end.
fn facts(end: u64) -> Facts {
    let (held, mut holds) = (HeldCursor::new(OWN, at(0), at(end), 0), Holds::default());
    (holds.end, holds.holds) = (at(end), vec![held.clone()]);
    let facts = Facts { holds, held, applied: at(end), saved: saved(end), ..Facts::default() };
    Facts { sizes: SIZES, ..facts }.with_free(1 << 50, 1 << 50)
}

impl Facts {
    fn with_free(mut self, of_majority: u64, least: u64) -> Self {
        (self.holds.free_bytes, self.holds.least_free_bytes) = (of_majority, least);
        self
    }

    fn with_hold(mut self, hold: u64) -> Self {
        self.held.hold = at(hold);
        self
    }

    fn with_other(mut self, hold: u64, live: u64) -> Self {
        self.holds.holds.push(HeldCursor::new("other", at(hold), at(hold), live));
        self
    }

    fn with_cursor(mut self, name: &str) -> Self {
        self.holds.saved_cursors.push((at(0), name.to_owned()));
        self
    }

    fn with_retention(mut self, start: u64) -> Self {
        self.holds.retention_start = at(start);
        self
    }
}

fn piece(extent: Range<u64>) -> Piece {
    let (bytes, place) = (extent.end - extent.start, Some((SequenceId::default(), 0)));
    Piece { extent: at(extent.start)..at(extent.end), bytes, place, ..Piece::default() }
}

/// A piece in each 100 bytes of the range, of which so many tenths are live.
fn spread(range: Range<u64>, live_tenths: u64) -> Vec<Piece> {
    range.step_by(100).map(|at| piece(at..at + 10 * live_tenths)).collect()
}

fn copies_before(facts: &Facts, pieces: Vec<Piece>) -> u64 {
    plan(facts, pieces).copies.before.get()
}

fn agenda<'a>(facts: &Facts, pieces: Vec<Piece>, backlog: Backlog<'a>) -> Agenda<'a> {
    facts.agenda(&plan(facts, pieces), Backlog { applied: facts.applied, ..backlog })
}

fn saved_hold(facts: &Facts, pieces: Vec<Piece>) -> Option<HeldCursor> {
    agenda(facts, pieces, Backlog::default()).hold
}

fn writes_checkpoint(facts: &Facts, pieces: Vec<Piece>) -> bool {
    agenda(facts, pieces, Backlog::default()).jobs.contains(&Job::Checkpoint)
}

/// The plan with real sizes, for a log and a disk whose figures are in MiB.
fn real(end: u64, disk: u64, live: &[Range<u64>]) -> Plan {
    let sizes = Sizes::new(256 * MIB, 64 * MIB);
    let facts =
        Facts { sizes, ..facts(end * MIB) }.with_free((disk - end) * MIB, (disk - end) * MIB);
    let starts = live.iter().flat_map(|it| it.clone().step_by(4));
    plan(&facts, starts.map(|it| piece(it * MIB..(it + 4) * MIB)).collect())
}

#[test]
fn rule_2_the_hold_is_the_oldest_live_byte_but_never_beyond_what_is_applied() {
    let pieces = || vec![piece(700..710), piece(300..310)];
    assert_eq!(plan(&facts(1000), pieces()).hold, at(300));
    // The checkpoint may be newer than the state, which then lacks pieces before it.
    assert_eq!(plan(&Facts { applied: at(200), ..facts(1000) }, pieces()).hold, at(200));
    assert_eq!(plan(&Facts { saved: saved(100), ..facts(1000) }, pieces()).hold, at(100));
    assert_eq!(plan(&Facts { saved: None, ..facts(1000) }, pieces()).hold, at(0));
}

#[test]
fn a_piece_that_reaches_across_the_hold_keeps_it_there() {
    let facts = facts(1000).with_hold(305);
    assert_eq!(plan(&facts, vec![piece(300..310), piece(700..710)]).hold, at(305));
    assert_eq!(plan(&facts, vec![piece(300..305), piece(700..710)]).hold, at(700));
}

/// Plays a busy topic beside so many percent of cold data, on a disk of 100 GiB. Returns the bytes
/// written for each produced one, and the most that was copied while 64 MiB were produced.
fn play(percent: u64) -> (f64, u64) {
    const STEP: u64 = 64;
    let disk = 100 << 10;
    let mut cold: VecDeque<u64> =
        (0..disk * percent / 100).step_by(STEP.try_into().unwrap()).collect();
    let (mut end, mut produced, mut most) = (disk * percent / 100, 0, 0);
    let mut measured_from = None;
    while end < 4 * disk {
        (end, produced) = (end + STEP, produced + STEP);
        let before = end;
        loop {
            let free = (disk - (end - cold[0])) * MIB;
            let mut facts = facts(end * MIB).with_free(free, free).with_hold(cold[0] * MIB);
            (facts.sizes, facts.holds.start) = (Sizes::new(256 * MIB, 64 * MIB), facts.held.hold);
            let plan =
                plan(&facts, cold.iter().map(|it| piece(it * MIB..(it + STEP) * MIB)).collect());
            assert!(plan.budget.allows(Purpose::Data, facts.holds.end) && plan.share.is_none());
            if plan.copies.bytes < facts.sizes.round() {
                break;
            }
            cold.pop_front();
            cold.push_back(end);
            end += STEP;
        }
        most = most.max(end - before);
        measured_from = measured_from.or((end >= 2 * disk).then_some((end, produced)));
    }
    let (first_end, first_produced) = measured_from.unwrap();
    ((end - first_end) as f64 / (produced - first_produced) as f64, most)
}

#[test]
fn policy_2_cold_data_is_copied_in_time_and_evenly() {
    for (percent, by_model, most) in [(25, 1.4, 64), (50, 2.4, 128), (80, 4.9, 8 * 64)] {
        let played = play(percent);
        assert!(played.0 <= 1.2 * by_model && played.1 <= most, "{percent} %: {played:?}");
    }
}

#[test]
fn policy_3_producers_are_slowed_only_if_the_copies_would_be_too_late() {
    let share = |end| real(end, 25_000, &[0..10_000, end - 100..end]).share;
    assert_eq!(share(18_000), None, "the cleaner is late, but can still catch up");
    // 10,000 MiB must be copied while 1,976 are produced, less a margin of 347.
    assert_eq!(share(22_000).map(|it| (1.0 / it).round()), Some(8.0));
    assert_eq!(real(90_000, 1 << 20, &[0..10_000, 89_900..90_000]).share, None, "a vast disk");
    assert_eq!(real(23_900, 25_000, &[0..10_000, 10_000..23_900]).share, None, "nothing is dead");
}

#[test]
fn policy_5_nothing_is_copied_unless_enough_is_dead_behind_it() {
    let copies =
        |end, dead: u64| real(end, 25_000, &[0..20_000, 20_000 + dead..end]).copies.bytes / MIB;
    assert_eq!([0, 200, 400].map(|dead| copies(23_900, dead)), [0, 0, 32]);
    assert_eq!([32, 40].map(|dead| copies(24_000, dead)), [0, 32], "data is refused");
}

#[test]
fn evenly_dead_space_is_copied_from_two_thirds_on_and_only_so_far_ahead() {
    let sized = |tenths| {
        let pieces = (0..3000).map(|it| piece(it * 10 * MIB..(it * 10 + tenths) * MIB));
        let facts = Facts { sizes: Sizes::new(256 * MIB, 64 * MIB), ..facts(30_000 * MIB) };
        copies_before(&facts, pieces.collect()) / MIB
    };
    assert_eq!([4, 3].map(sized), [0, 256]);
    assert_eq!(copies_before(&facts(1900), vec![piece(0..5)]), 0, "too little is dead");
    assert_eq!(copies_before(&facts(3500), vec![piece(0..5)]), 2500, "the end is never trimmed");
}

#[test]
fn a_stretched_segment_is_copied_to_its_end() {
    let facts = Facts { last_segment_end: at(6000), ..facts(30_000).with_hold(4500) };
    assert_eq!(copies_before(&facts, spread(4500..30_000, 1)), 6000);
}

#[test]
fn the_fullest_disk_sets_the_pace_for_as_long_as_it_can_keep_up() {
    let copies = |least_free, live_tenths| {
        let pieces = (0..3000).map(|it| piece(it * 10 * MIB..(it * 10 + live_tenths) * MIB));
        let facts = Facts { sizes: Sizes::new(256 * MIB, 64 * MIB), ..facts(30_000 * MIB) };
        let plan = plan(&facts.with_free(1 << 50, least_free * MIB), pieces.collect());
        (plan.copies.bytes > 0, plan.share.is_some())
    };
    assert_eq!([copies(9000, 8), copies(1100, 8)], [(false, false), (true, true)]);
    assert_eq!([copies(0, 8), copies(0, 9)], [(true, false), (false, false)]);
}

#[test]
fn a_small_topic_pins_no_large_log() {
    let pieces = [vec![piece(0..50)], spread(3000..30_000, 10)].concat();
    assert_eq!(copies_before(&facts(30_000), pieces), 3200);
}

#[test]
fn dead_space_before_the_hold_causes_no_copy() {
    assert_eq!(copies_before(&facts(30_000), spread(3000..30_000, 10)), 0);
}

#[test]
fn the_live_data_of_other_services_is_not_taken_for_dead() {
    let own = || vec![piece(0..50)];
    assert_eq!(copies_before(&facts(30_000), own()), 4000);
    assert_eq!(copies_before(&facts(30_000).with_other(0, 20_000), own()), 0);
}

#[test]
fn a_small_service_pins_no_log_before_the_hold_of_a_large_one() {
    assert_eq!(copies_before(&facts(30_000).with_other(3000, 27_000), vec![piece(0..50)]), 3000);
}

#[test]
fn a_service_makes_way_for_another_that_must_begin_to_copy() {
    let copies = |other_hold| {
        let sizes = Sizes::new(256 * MIB, 64 * MIB);
        let facts = Facts { sizes, ..facts(20_000 * MIB) }.with_free(5000 * MIB, 5000 * MIB);
        let facts = facts.with_other(other_hold * MIB, 10_000 * MIB);
        copies_before(&facts, vec![piece(0..100 * MIB)]) / MIB
    };
    assert_eq!([100, 256].map(copies), [0, 128]);
}

#[test]
fn policy_5_retention_causes_a_costly_copy_only_for_a_users_entry_and_once_a_day() {
    let copies = |live, users_end, day_ago| {
        let mut facts = Facts { day_ago: at(day_ago), ..facts(2000).with_retention(1500) };
        facts.holds.overdue_users_end = at(users_end);
        copies_before(&facts, vec![piece(0..live)])
    };
    assert_eq!(copies(150, 0, 0), 1500, "it is cheap");
    assert_eq!([copies(160, 0, 2000), copies(160, 900, 0), copies(160, 900, 700)], [0, 0, 700]);
}

#[test]
fn the_hold_passes_a_piece_once_it_may_leave_and_is_archived() {
    let hold = |retention_start, archived: Range<u64>, stay| {
        let pieces = vec![Piece { stay, ..piece(100..200) }, piece(1900..1950)];
        let archived = listed(archived);
        let plan = plan(&Facts { archived, ..facts(2000).with_retention(retention_start) }, pieces);
        (plan.hold.get(), plan.copies.before.get())
    };
    assert_eq!(hold(1500, 0..200, Stay::UntilOverdue), (1900, 0));
    assert_eq!(hold(1500, 0..199, Stay::UntilOverdue), (100, 0), "it waits for the archiver");
    assert_eq!(hold(1500, 101..2000, Stay::UntilOverdue), (100, 1500), "the archive has lost it");
    assert_eq!(hold(0, 0..2000, Stay::UntilOverdue), (100, 0));
    assert_eq!(hold(1500, 0..2000, Stay::Always), (100, 1500));
    assert_eq!(hold(0, 0..200, Stay::UntilArchived), (1900, 0));
    assert_eq!(hold(0, 0..199, Stay::UntilArchived), (100, 0));
    assert_eq!(hold(0, 101..2000, Stay::UntilArchived), (100, 0));
}

#[test]
fn a_wish_that_does_not_fit_is_copied_as_far_as_trims_follow() {
    let copies = |free| {
        let wished = Wished { checkpoint: at(30_000), copy_before: at(30_000) };
        copies_before(
            &Facts { wished, ..facts(30_000).with_free(free, free) },
            spread(0..30_000, 10),
        )
    };
    assert_eq!([40_000, 20_000].map(copies), [30_000, 4000]);
}

#[test]
fn the_hold_announces_the_reserve_and_the_moved_bytes() {
    let facts = Facts { moved_bytes: 70, ..facts(1000) };
    let saves = saved_hold(&facts, vec![piece(0..10)]).unwrap();
    assert_eq!((saves.live_bytes, saves.reserve_bytes, saves.moved_bytes), (10, 4000, 70));
}

fn listed(range: Range<u64>) -> Archived {
    Archived { listed: at(range.start)..at(range.end), ..Archived::default() }
}

fn tiered(extent: Range<u64>, needs_packing: bool) -> Piece {
    Piece { stay: Stay::UntilArchived, needs_packing, ..piece(extent) }
}

#[test]
fn tier_1_the_oldest_tiered_pieces_leave_early_once_live_data_takes_a_third_of_the_disks() {
    let hold = |free| {
        let pieces = spread(0..10_000, 10).into_iter();
        let pieces = pieces.map(|it| Piece { stay: Stay::UntilPressed, ..it }).collect();
        let facts = Facts { archived: listed(0..10_000), ..facts(10_000) };
        plan(&facts.with_free(free, free), pieces).hold.get()
    };
    // The reserve has 4,000 bytes.
    assert_eq!([hold(24_000), hold(12_000)], [0, 4000]);
}

#[test]
fn tier_2_a_piece_with_pointers_is_copied_before_it_leaves_and_a_packed_one_is_not() {
    let facts = Facts { archived: listed(0..2000), ..facts(2000) }.with_cursor(ARCHIVER);
    let decide = |pieces| {
        let plan = plan(&facts, pieces);
        (plan.hold.get(), plan.copies.before.get())
    };
    assert_eq!(decide(vec![tiered(100..400, true), tiered(400..700, true)]), (100, 401));
    assert_eq!(decide(vec![tiered(100..400, false), tiered(400..700, true)]), (400, 401));
    assert_eq!(decide(vec![tiered(100..400, false), tiered(400..700, false)]), (2000, 0));
    assert_eq!(decide(vec![piece(50..100), tiered(100..400, true)]), (50, 0), "it frees nothing");
}

#[test]
fn tier_2_what_stays_makes_way_for_packing_but_only_while_an_archiver_runs() {
    let copies_before = |cursor| {
        let pieces = vec![piece(0..100), tiered(100..9000, true)];
        copies_before(&facts(10_000).with_cursor(cursor), pieces)
    };
    assert_eq!([copies_before(ARCHIVER), copies_before("reader")], [4000, 0]);
}

#[test]
fn tier_2_a_packed_piece_waits_for_a_running_archiver_and_is_copied_without_one() {
    let is_copied = |cursor: &str| {
        let plan = plan(&facts(20_000).with_cursor(cursor), vec![tiered(100..200, false)]);
        assert_eq!(plan.hold, at(100));
        plan.pieces[0].place.is_some() && plan.copies.before > at(100)
    };
    assert_eq!([is_copied(ARCHIVER), is_copied("reader")], [false, true]);
}

#[test]
fn tier_6_the_hold_passes_only_what_was_checked_in_the_archive() {
    let decide = |checked: Range<u64>| {
        let checked = Some(Vec::from_iter([at(checked.start)..at(checked.end)]));
        let facts = Facts { archived: Archived { checked, ..listed(0..2000) }, ..facts(2000) };
        let plan = plan(&facts, vec![tiered(100..200, false), tiered(300..400, false)]);
        (plan.hold.get(), plan.unchecked.iter().map(|it| it.start.get()).collect::<Vec<_>>())
    };
    assert_eq!(decide(100..199), (100, vec![100, 300]));
    assert_eq!(decide(100..200), (300, vec![300]));
    assert_eq!(decide(101..400), (100, vec![100]));
}

#[test]
fn tier_6_no_hold_that_passes_live_data_is_saved_by_an_old_listing() {
    let saved = |is_listing_old| {
        let facts = Facts { archived: listed(0..2000), is_listing_old, ..facts(2000) };
        saved_hold(&facts, vec![tiered(100..200, false), piece(900..950)]).unwrap().hold.get()
    };
    assert_eq!([false, true].map(saved), [900, 100]);
}

#[test]
fn a_checkpoint_is_due_at_once_if_a_replay_would_read_before_the_hold() {
    let writes = |replay_from| {
        let saved = saved(2000).map(|it| Saved { replay_from: at(replay_from), ..it });
        writes_checkpoint(&Facts { saved, ..facts(2000).with_hold(500) }, Vec::new())
    };
    assert_eq!([499, 500].map(writes), [true, false]);
}

#[test]
fn policy_3_producers_are_slowed_while_packing_lags_on_a_filling_disk() {
    let share = |free| {
        let pieces = spread(0..10_000, 10).into_iter();
        let pieces =
            pieces.map(|it| Piece { stay: Stay::UntilArchived, needs_packing: true, ..it });
        plan(&facts(10_000).with_free(free, free).with_cursor(ARCHIVER), pieces.collect()).share
    };
    assert_eq!([share(20_000), share(8000)], [None, Some(0.4)]);
}

#[test]
fn deleting_much_causes_a_checkpoint_so_that_the_archive_can_let_it_go() {
    let writes =
        |deleted_bytes| writes_checkpoint(&Facts { deleted_bytes, ..facts(2000) }, Vec::new());
    assert_eq!([writes(999), writes(1000)], [false, true]);
}

#[test]
fn policy_4_on_full_disks_a_checkpoint_waits_while_much_live_data_lies_before_it() {
    let writes = |live: Range<u64>, free| {
        let facts = Facts { saved: saved(20_000), ..facts(22_000) }.with_free(free, free);
        writes_checkpoint(&facts, spread(live, 10))
    };
    assert_eq!([2499, 2500].map(|free| writes(0..10_000, free)), [false, true]);
    assert!(writes(19_000..20_000, 1000));
}

const FULL_BLOCKS: &[(SequenceId, bool)] = &[(SequenceId { topic: 1, index: 0 }, false)];
const SMALL: &[Place] = &[(SequenceId { topic: 2, index: 0 }, 7)];

#[test]
fn policy_4_copies_come_before_the_services_work_and_before_merging() {
    let idle = HeldCursor::new("idle", at(0), at(0), 0);
    let backlog = Backlog {
        loose: FULL_BLOCKS,
        small: SMALL,
        idle_hold: Some(&idle),
        has_service_work: true,
        ..Backlog::default()
    };
    let facts = Facts { saved: saved(20_000), ..facts(30_000) };
    let expected = [
        Job::Gather(FULL_BLOCKS),
        Job::Checkpoint,
        Job::Copy,
        Job::MoveIdleHold(&idle),
        Job::ServiceWork,
        Job::Merge(SMALL),
    ];
    assert_eq!(agenda(&facts, vec![piece(0..50)], backlog).jobs, expected);
}

#[test]
fn policy_4_rivals_claim_the_work_before_they_write_into_the_reserve() {
    let jobs = |free, saved_at, pieces, must_claim| {
        let facts = Facts { saved: saved(saved_at), ..facts(30_000) }.with_free(free, free);
        agenda(&facts, pieces, Backlog { must_claim, ..Backlog::default() }).jobs
    };
    let old = || vec![piece(0..50)];
    assert_eq!(jobs(3999, 30_000, old(), true), [Job::Claim]);
    assert_eq!(jobs(3999, 30_000, old(), false), [Job::Copy]);
    assert_eq!(jobs(4000, 30_000, old(), true), [Job::Copy]);
    assert_eq!(jobs(3999, 0, Vec::new(), true), [Job::Claim]);
    assert_eq!(jobs(3999, 30_000, Vec::new(), true), []);
    // A service without a checkpoint writes one even where no claim fits.
    let facts = Facts { saved: None, ..facts(30_000) }.with_free(100, 100);
    let backlog = Backlog { must_claim: true, ..Backlog::default() };
    assert_eq!(agenda(&facts, Vec::new(), backlog).jobs, [Job::Checkpoint]);
}

#[test]
fn policy_4_merging_stops_with_clients_data_and_gathering_stops_later() {
    let jobs = |free, slows_producers| {
        let backlog =
            Backlog { loose: FULL_BLOCKS, small: SMALL, slows_producers, ..Backlog::default() };
        agenda(&facts(1000).with_free(free, free), Vec::new(), backlog).jobs
    };
    assert_eq!(jobs(4000, false), [Job::Gather(FULL_BLOCKS), Job::Merge(SMALL)]);
    assert_eq!(jobs(4000, true), [Job::Gather(FULL_BLOCKS)]);
    assert_eq!([jobs(3999, false), jobs(2500, false)], [[Job::Gather(FULL_BLOCKS)]; 2]);
    assert_eq!(jobs(2499, false), []);
}

#[test]
fn a_checkpoint_at_the_logs_start_is_written_again_and_causes_no_copy() {
    let facts = Facts { saved: saved(0), ..facts(30_000) };
    assert!(copies_before(&facts, Vec::new()) > 0);
    assert_eq!(agenda(&facts, Vec::new(), Backlog::default()).jobs, [Job::Checkpoint]);
}

/// The hold is saved where it belongs, with the reserve and without live bytes.
fn settled(hold: u64, end: u64) -> Facts {
    let mut facts = facts(end).with_hold(hold);
    (facts.held.reserve_bytes, facts.holds.segment_bytes_max) = (4000, 1000);
    facts.holds.holds = vec![facts.held.clone()];
    facts
}

#[test]
fn a_takeover_is_due_for_a_job_a_hold_or_a_whole_dead_segment() {
    let is_due = |facts, backlog| {
        let agenda = agenda(&facts, Vec::new(), backlog);
        (agenda.is_due(), agenda.works_on_log())
    };
    let nothing = Backlog::default();
    assert_eq!(is_due(settled(2000, 2000), nothing), (false, false));
    assert_eq!(is_due(settled(2001, 2001), nothing), (true, true));
    assert_eq!(is_due(settled(0, 2000), nothing), (true, false));
    let work = Backlog { has_service_work: true, ..nothing };
    assert_eq!(is_due(settled(2000, 2000), work), (true, true));
}

#[test]
fn the_cleaner_rests_after_gathering_full_blocks_but_not_after_other_work() {
    let goes_on =
        |hold, backlog| agenda(&settled(hold, 2000), Vec::new(), backlog).may_leave_work();
    let (gathering, rest) =
        (Backlog { loose: FULL_BLOCKS, ..Backlog::default() }, [(SequenceId::default(), true)]);
    assert!(!goes_on(2000, gathering));
    assert!(goes_on(2000, Backlog { loose: &rest, ..gathering }));
    assert!(goes_on(2000, Backlog { small: SMALL, ..gathering }));
    assert!(goes_on(0, gathering));
}
