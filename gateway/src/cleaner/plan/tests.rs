use super::*;

/// The unit is 100: 200 dead bytes are tolerated, and the cleaner works 400 ahead.
fn facts(end: u64) -> Facts {
    let sizes = Sizes::new(100, 100);
    Facts { sizes, log: 0..end, applied: end, least_free: u64::MAX, ..Facts::default() }
}

fn piece(extent: Range<u64>) -> Piece {
    let (bytes, place) = (extent.end - extent.start, Some((SequenceId::default(), 0)));
    Piece { extent, bytes, place, ..Piece::default() }
}

/// Pieces of 10 bytes, of which the given part is live, from `range.start` on.
fn spread(range: Range<u64>, live_tenths: u64) -> Vec<Piece> {
    range.step_by(10).map(|at| piece(at..at + live_tenths)).collect()
}

#[test]
fn rule_2_the_hold_is_the_oldest_live_byte_but_never_beyond_what_is_applied() {
    let pieces = || vec![piece(700..710), piece(300..310)];
    assert_eq!(plan(&facts(1000), pieces()).hold, 300);
    // Rule 2: the checkpoint may be newer than the state, which then lacks pieces before it.
    assert_eq!(plan(&Facts { applied: 200, ..facts(1000) }, pieces()).hold, 200);
}

#[test]
fn a_piece_that_reaches_across_the_hold_keeps_it_there() {
    let facts = Facts { hold: 305, ..facts(1000) };
    assert_eq!(plan(&facts, vec![piece(300..310), piece(700..710)]).hold, 305);
    assert_eq!(plan(&facts, vec![piece(300..305), piece(700..710)]).hold, 700);
}

#[test]
fn evenly_dead_space_is_copied_from_two_thirds_on_and_only_so_far_ahead() {
    assert_eq!(plan(&facts(3000), spread(0..3000, 4)).copy_before, 0);
    assert_eq!(plan(&facts(3000), spread(0..3000, 3)).copy_before, 400);
    assert_eq!(plan(&facts(280), spread(0..280, 3)).copy_before, 0, "too little is dead");
    assert_eq!(plan(&facts(350), spread(0..350, 3)).copy_before, 250, "the end is never trimmed");
}

#[test]
fn another_service_is_blamed_only_if_its_own_figures_call_for_copies() {
    let blames = |dead| {
        Plan { dead, all_live: 7000, ..Plan::default() }.is_overdue_for_all(Sizes::new(100, 100))
    };
    // With 8,000 live bytes in its books, less than two thirds of 23,000 are dead.
    assert_eq!([16_000, 17_400, 17_401].map(blames), [false, false, true]);
}

#[test]
fn a_stretched_segment_is_copied_to_its_end() {
    let facts = Facts { hold: 450, last_segment_end: 600, ..facts(3000) };
    assert_eq!(plan(&facts, spread(450..3000, 3)).copy_before, 600);
}

#[test]
fn a_sixth_of_dead_space_is_copied_on_a_tight_disk() {
    let tight = |least_free| Facts { least_free, ..facts(3000) };
    assert_eq!(plan(&tight(750), spread(0..3000, 8)).copy_before, 0);
    assert_eq!(plan(&tight(749), spread(0..3000, 8)).copy_before, 400);
    assert_eq!(plan(&tight(0), spread(0..3000, 9)).copy_before, 0);
}

#[test]
fn a_small_topic_pins_no_large_log() {
    let pieces = [vec![piece(0..5)], spread(300..3000, 10)].concat();
    assert_eq!(plan(&facts(3000), pieces).copy_before, 320);
}

#[test]
fn dead_space_before_the_hold_causes_no_copy() {
    assert_eq!(plan(&facts(3000), spread(300..3000, 10)).copy_before, 0);
}

#[test]
fn the_live_data_of_other_services_is_not_taken_for_dead() {
    let own = || vec![piece(0..5)];
    assert_eq!(plan(&facts(3000), own()).copy_before, 400);
    assert_eq!(plan(&Facts { others: vec![(0, 2000)], ..facts(3000) }, own()).copy_before, 0);
}

#[test]
fn overdue_pieces_are_copied_at_once_only_if_that_is_cheap() {
    let facts = Facts { retention_start: 150, ..facts(200) };
    let cheap = plan(&facts, vec![piece(0..15)]);
    assert_eq!((cheap.copy_before, cheap.overdue_before), (150, 150));
    let costly = plan(&facts, vec![piece(0..16)]);
    assert_eq!((costly.copy_before, costly.overdue_before), (0, 150));
}

#[test]
fn the_hold_passes_an_archivable_piece_once_it_is_overdue_and_archived() {
    let hold = |retention_start, archived, is_archivable| {
        let pieces = vec![Piece { is_archivable, ..piece(10..20) }, piece(190..195)];
        let plan = plan(&Facts { retention_start, archived, ..facts(200) }, pieces);
        (plan.hold, plan.copy_before)
    };
    assert_eq!(hold(150, 0..20, true), (190, 0));
    assert_eq!(hold(150, 0..19, true), (10, 0), "it waits for the archiver");
    assert_eq!(hold(150, 11..200, true), (10, 150), "the archive has lost it");
    assert_eq!(hold(0, 0..200, true), (10, 0));
    assert_eq!(hold(150, 0..200, false), (10, 150));
}

#[test]
fn a_small_service_pins_no_log_before_the_hold_of_a_large_one() {
    let facts = Facts { others: vec![(300, 2700)], ..facts(3000) };
    assert_eq!(plan(&facts, vec![piece(0..5)]).copy_before, 300);
}

#[test]
fn a_new_block_does_not_bring_its_archived_bodies_back() {
    let inherited = |bodies: Range<u64>| {
        let own = Pointing { bodies_end: bodies.end, extent: 900..910, bytes: 10 };
        Piece { is_archivable: true, pointing: Some(own), ..piece(bodies.start..910) }
    };
    let facts =
        Facts { log: 500..1000, hold: 500, retention_start: 700, archived: 0..800, ..facts(1000) };
    let plan = plan(&facts, vec![inherited(0..400), inherited(400..600)]);
    assert_eq!((plan.hold, plan.live, plan.overdue_before), (900, 20, 0));
}
