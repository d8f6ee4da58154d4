//! The names of the tests of the tier's rules begin with `tier_3_` and so on.

use std::fs;

use loglog_proto::entry::{OVERHEAD, Prefix, encode_into};
use loglog_proto::header::SegmentHeader;
use loglog_proto::service::{FIRST_SEQUENCE, marked};
use loglog_proto::{ClusterId, Index, Sequence, Term, WriterId, crc32c};
use proptest::collection::vec;
use proptest::prelude::*;
use tempfile::TempDir;

use super::*;
use crate::contents::Contents;
use crate::object::Form;
use crate::store::Store;

const ENTRY: u64 = 1000;
const SEGMENT: u64 = 10 * ENTRY;

pub(crate) const fn at(offset: u64) -> Offset {
    Offset::new(offset)
}

/// A folder with an archive, and the bytes of its log.
pub(crate) struct Sample {
    folder: TempDir,
    log: Vec<u8>,
}

impl Sample {
    /// Each letter is a segment, from number `first` on. `s` has only a service's entries. In `u` one
    /// is a user's, and in `h` one is history. `n` has only the cluster's own.
    pub(crate) async fn of(cluster: u64, first: u64, segments: &str) -> Self {
        let (folder, cluster) = (tempfile::tempdir().unwrap(), ClusterId::new(cluster).unwrap());
        let mut sample =
            Self { folder, log: vec![0; at(first * SEGMENT).get().try_into().unwrap()] };
        let store = Store::open(sample.url()).unwrap();
        store
            .describe(&Description { cluster, level: 2, segment_bytes_max: SEGMENT })
            .await
            .unwrap();
        for (number, kind) in (first..).zip(segments.chars()) {
            let (base, term) = (at(number * SEGMENT), Term::new(1));
            let base_index = Index::new(number * 10 + 2);
            let header =
                SegmentHeader { cluster, base_offset: base, base_index, term, previous_term: term };
            let mut bytes = Vec::new();
            for (entry, offset) in (0..10).map(|it| (it, base + Length::new(it * ENTRY))) {
                let (writer, sequence) = match (kind, entry) {
                    ('u', 7) => (WriterId::new(1), Sequence::new(1)),
                    _ => (marked(WriterId::new(1)), FIRST_SEQUENCE),
                };
                let mut payload =
                    Named::header("bank", if (kind, entry) == ('h', 7) { HISTORY } else { 1 });
                payload.resize(
                    Length::new(ENTRY).as_usize() - OVERHEAD,
                    (number * 10 + entry).to_le_bytes()[0],
                );
                let payload_len = payload.len().try_into().unwrap();
                let prefix = Prefix {
                    kind: if kind == 'n' { Kind::Noop } else { Kind::Data },
                    last_of_batch: true,
                    payload_len,
                    term: term.tag(),
                    writer,
                    sequence,
                };
                encode_into(&mut bytes, offset, &prefix, &payload, crc32c(&payload));
            }
            sample.log.extend(&bytes);
            let object = Object::of(base..base + Length::new(SEGMENT), Form::Sealed);
            store.put(&object, [&header.encode()[..], &bytes].concat().into()).await.unwrap();
        }
        sample
    }

    pub(crate) fn url(&self) -> &str {
        self.folder.path().to_str().unwrap()
    }

    pub(crate) async fn open(&self) -> Archive {
        Archive::open(self.url()).await.unwrap()
    }

    pub(crate) async fn expire(&self, wanted: Wanted) -> Result<(), ArchiveError> {
        Expiry::default().round(&self.open().await, wanted).await
    }

    /// Each object's ending, and the numbers of its first segment and of the one behind its last.
    pub(crate) async fn objects(&self) -> String {
        let all = self.open().await.contents().all();
        let show = |it: &Object| {
            let ending = it.name().rsplit('.').next().unwrap().to_owned();
            format!("{ending}{}-{}", it.from.get() / SEGMENT, it.to.get() / SEGMENT)
        };
        all.iter().map(show).collect::<Vec<_>>().join(" ")
    }

    pub(crate) async fn assert_has(&self, archive: &Archive, ranges: &[Range<Offset>]) {
        for Range { start, end } in ranges.iter().cloned() {
            let mut found = Vec::new();
            while let next = start + Length::of(found.len())
                && next < end
            {
                found.extend(archive.read(next, end - next).await.unwrap().1);
            }
            assert!(found == self.log[(start - at(0)).as_usize()..(end - at(0)).as_usize()]);
        }
    }

    fn file(&self, ending: &str) -> std::path::PathBuf {
        let files = fs::read_dir(&self.folder).unwrap().map(|it| it.unwrap().path());
        files.filter(|it| it.to_str().unwrap().ends_with(ending)).min().unwrap()
    }
}

/// All from segment `floor` on stays, and that is also the point.
pub(crate) fn wanted(floor: u64, needed: &[(u64, u64)]) -> Wanted {
    let needed = needed.iter().map(|(from, to)| at(*from)..at(*to)).collect();
    Wanted { point: at(floor * SEGMENT), floor: at(floor * SEGMENT), needed, ..Wanted::default() }
}

#[tokio::test]
async fn tier_3_a_segment_stays_if_no_reader_of_entries_could_tell_that_it_had_none() {
    let sample = Sample::of(1, 0, "unuss").await;
    sample.expire(wanted(4, &[])).await.unwrap();
    assert_eq!(sample.objects().await, "seg0-1 seg1-2 seg2-3 gone3-4 seg4-5");
}

#[tokio::test]
async fn tier_3_dead_segments_go_wherever_they_lie_and_sparse_ones_keep_only_what_is_needed() {
    let sample = Sample::of(1, 0, "ssssssss").await;
    let first =
        wanted(6, &[(10_000, 19_000), (40_500, 41_200), (47_000, 48_000), (41_000, 41_700)]);
    sample.expire(first.clone()).await.unwrap();
    assert_eq!(sample.objects().await, "gone0-1 seg1-2 gone2-4 thin4-5 gone5-6 seg6-7 seg7-8");
    let archive = sample.open().await;
    sample.assert_has(&archive, &first.needed).await;
    assert_eq!(
        archive.read_back(at(40_000)).await.unwrap(),
        [at(40_500)..at(41_700), at(47_000)..at(48_000)]
    );
    assert_eq!((archive.unexpired_start(), archive.earliest_point()), (at(60_000), at(60_000)));
    assert_eq!(archive.description().level, GAPS_IN_ARCHIVES);

    sample.expire(wanted(7, &[(47_000, 48_000)])).await.unwrap();
    assert_eq!(sample.objects().await, "gone0-4 thin4-5 gone5-7 seg7-8");
    assert!(sample.open().await.stored_bytes() < SEGMENT + 1300);
    sample.expire(wanted(8, &[])).await.unwrap();
    assert_eq!(sample.objects().await, "gone0-7 seg7-8", "archivers continue from the last one");
}

#[tokio::test]
async fn tier_3_users_entries_and_history_stay_unless_they_may_expire() {
    let sample = Sample::of(1, 0, "suhsus").await;
    sample.expire(wanted(5, &[(40_000, 41_000)])).await.unwrap();
    assert_eq!(sample.objects().await, "gone0-1 seg1-2 seg2-3 gone3-4 seg4-5 seg5-6");
    assert_eq!(sample.open().await.entries_start(), at(10_000));
    sample.expire(Wanted { takes_entries: true, ..wanted(5, &[(10_000, 20_000)]) }).await.unwrap();
    assert_eq!(sample.objects().await, "gone0-1 seg1-2 gone2-5 seg5-6");
    assert_eq!(sample.open().await.entries_start(), at(50_000));
}

#[tokio::test]
async fn tier_5_a_reader_tells_expired_bytes_from_lost_ones() {
    let sample = Sample::of(1, 0, "ssssss").await;
    sample.expire(wanted(5, &[(10_000, 11_000), (30_000, 40_000)])).await.unwrap();
    let archive = sample.open().await;
    assert_eq!(archive.holes(), []);
    for offset in [0, 11_000, 25_000] {
        let error = archive.read(at(offset), Length::new(1)).await.unwrap_err();
        assert!(
            matches!(error, ArchiveError::Expired { next, .. } if next == at(30_000)),
            "{error}"
        );
    }
    fs::remove_file(sample.file(".thin")).unwrap();
    sample.expire(wanted(5, &[(30_000, 40_000)])).await.unwrap();
    assert_eq!(sample.open().await.holes(), [at(10_000)..at(20_000)], "it may have had entries");
    sample.expire(Wanted { takes_entries: true, ..wanted(5, &[(10_000, 10_001)]) }).await.unwrap();
    assert_eq!(sample.open().await.holes(), [at(10_000)..at(20_000)], "it is still needed");
    sample.expire(Wanted { takes_entries: true, ..wanted(5, &[]) }).await.unwrap();
    assert_eq!(sample.objects().await, "gone0-5 seg5-6");
}

#[tokio::test(start_paused = true)]
async fn tier_5_nothing_is_deleted_before_the_archive_has_said_so() {
    let sample = Sample::of(1, 0, "sss").await;
    let statement = Statement { point: at(20_000), takes_entries: false };
    let marker = Object::of(at(0)..at(20_000), Form::Gone(statement));
    fs::create_dir_all(sample.folder.path().join(marker.name()).join("in the way")).unwrap();
    assert!(sample.expire(wanted(2, &[])).await.is_err());
    assert_eq!(sample.objects().await, "seg0-1 seg1-2 seg2-3");
}

#[tokio::test]
async fn tier_6_a_segment_stays_while_its_thin_copy_is_damaged() {
    let sample = Sample::of(1, 0, "ss").await;
    let (segment, needs) = (sample.file(".seg"), wanted(1, &[(1000, 2000)]));
    let whole = fs::read(&segment).unwrap();
    sample.expire(needs.clone()).await.unwrap();
    let (thin, sound) = (sample.file(".thin"), fs::read(sample.file(".thin")).unwrap());
    for position in (0..sound.len()).filter(|it| *it < 100 || it % 97 == 0) {
        let mut rotten = sound.clone();
        rotten[position] ^= 1;
        fs::write(&thin, rotten).unwrap();
        assert!(sample.open().await.read_back(at(0)).await.is_err(), "byte {position}");
    }
    fs::write(&segment, whole).unwrap();
    assert!(matches!(sample.expire(needs.clone()).await, Err(ArchiveError::Damaged { .. })));
    sample.assert_has(&sample.open().await, &needs.needed).await;
    sample.expire(needs.clone()).await.unwrap();
    assert_eq!(sample.objects().await, "thin0-1 seg1-2");
    sample.assert_has(&sample.open().await, &needs.needed).await;
}

#[tokio::test]
async fn tier_7_nothing_expires_while_a_restore_loads_the_log() {
    let (sample, holder) = (Sample::of(1, 0, "sss").await, ClusterId::new(2).unwrap());
    let archive = sample.open().await;
    archive.pin(holder).await.unwrap();
    sample.expire(wanted(2, &[])).await.unwrap();
    assert_eq!(sample.objects().await, "seg0-1 seg1-2 seg2-3");
    archive.unpin(holder).await.unwrap();
    sample.expire(wanted(2, &[])).await.unwrap();
    assert_eq!(sample.objects().await, "gone0-2 seg2-3");
}

fn contents(objects: &[Object]) -> Contents {
    let mut contents = Contents::default();
    contents.update(Offset::ZERO, objects.to_vec());
    contents
}

fn sealed(number: u64) -> Object {
    Object::of(at(number * SEGMENT)..at((number + 1) * SEGMENT), Form::Sealed)
}

/// Says that all before this segment is gone.
fn gone_before(number: u64) -> Object {
    let statement = Statement { point: at(number * SEGMENT), takes_entries: false };
    Object::of(at(0)..statement.point, Form::Gone(statement))
}

#[tokio::test]
async fn tier_5_an_object_stays_if_the_store_has_lost_its_replacement() {
    let sample = Sample::of(1, 0, "sss").await;
    let archive = sample.open().await;
    // This marker went to a bare mount point, which the share now hides.
    archive.contents().insert(gone_before(2));
    let outcome = Expiry::default().round(&archive, wanted(2, &[])).await;
    assert_eq!(sample.objects().await, "seg0-1 seg1-2 seg2-3");
    assert!(outcome.unwrap_err().is_retryable());
    sample.expire(wanted(2, &[])).await.unwrap();
    assert_eq!(sample.objects().await, "gone0-2 seg2-3");
}

#[test]
fn tier_7_pins_count_as_known_only_between_two_listings_of_the_real_store() {
    let real = contents(&[sealed(0), sealed(1), sealed(2), gone_before(2)]);
    let bare = contents(&[gone_before(2)]);
    let deleted = |before, pins: &[_], after| -> Vec<_> {
        plan::deletions(&wanted(2, &[]), before, pins, after).iter().map(|it| it.object).collect()
    };
    assert_eq!(deleted(&real, &[], &real), [sealed(0), sealed(1)]);
    assert_eq!(deleted(&real, &[sealed(1).range()], &real), [sealed(0)]);
    assert_eq!([deleted(&bare, &[], &real), deleted(&real, &[], &bare)], [[]; 2]);
}

#[test]
fn tier_3_no_marker_costs_an_object_that_is_needed_or_lies_behind_the_floor() {
    let listed = contents(&[sealed(0), sealed(1), sealed(2), sealed(3), gone_before(9)]);
    let found = plan::deletions(&wanted(2, &[(500, 600)]), &listed, &[], &listed);
    assert_eq!(found.iter().map(|it| it.object).collect::<Vec<_>>(), [sealed(1)]);
}

#[test]
fn deletions_that_have_failed_come_last_and_take_turns() {
    let all: Vec<_> = (0..6).map(sealed).chain([gone_before(5)]).collect();
    let replaced = plan::replaced(&contents(&all));
    let failures = |it: &Object| [3, 1, 0, 2, 0][Length::new(it.base.get() / SEGMENT).as_usize()];
    let order: Vec<_> = plan::in_turn(&replaced, failures, 2).concat();
    assert_eq!(order.iter().map(|it| it.object).collect::<Vec<_>>(), [2, 4, 1, 3].map(sealed));
}

#[test]
fn tier_3_a_statement_that_takes_needed_pinned_or_new_bytes_fails_an_assertion() {
    let (wanted, pins) = (wanted(3, &[(11_000, 12_000)]), [sealed(2).range()]);
    let passes = |number, kept: &[Range<Offset>]| {
        let check = || plan::assert_may_expire(&sealed(number).range(), kept, &wanted, &pins);
        std::panic::catch_unwind(check).is_ok()
    };
    assert_eq!([0, 1, 2, 3].map(|it| passes(it, &[])), [true, false, false, false]);
    assert!(passes(1, &wanted.needed));
}

proptest! {
    /// Objects may overlap, lie in each other, and state anything.
    #[test]
    fn no_listing_fails_an_assertion(
        objects in vec((0..4u8, 0..12u64, 0..3u64, 1..5u64, 0..12u64), 0..12),
        needed in vec((0..120_000u64, 0..9000u64), 0..6),
        floor in 0..14u64,
    ) {
        let object = |(form, base, skipped, length, point): (u8, u64, u64, u64, u64)| {
            let statement = Statement { point: at(point * SEGMENT), takes_entries: point % 2 == 0 };
            let range = at(base * SEGMENT)..at((base + skipped + length) * SEGMENT);
            match form {
                0 => Object { from: at((base + skipped) * SEGMENT), ..Object::of(range, Form::Part) },
                1 => Object::of(range, Form::Sealed),
                2 => Object::of(range, Form::Thin { statement, table_crc: 0, size: length }),
                _ => Object::of(range, Form::Gone(statement)),
            }
        };
        let listed = contents(&objects.into_iter().map(object).collect::<Vec<_>>());
        let needed: Vec<_> = needed.iter().map(|(from, length)| (*from, from + length)).collect();
        let (wanted, pins) = (wanted(floor, &needed).in_order(), [sealed(4).range()]);
        for candidate in plan::candidates(&listed, &wanted, &pins) {
            let range = match candidate {
                Candidate::Dead(object) => object.range(),
                Candidate::Hole(hole) => hole,
                Candidate::Sparse(..) => continue,
            };
            plan::assert_may_expire(&range, &[], &wanted, &pins);
        }
        plan::deletions(&wanted, &listed, &pins, &listed);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// Each range is needed up to some point. Each step: an archiver, whether it lists first, and
    /// how far its point moves.
    #[test]
    fn s44_tier_4_archivers_with_old_listings_and_old_points_only_keep_too_much(
        ranges in vec((0..110_000u64, 1..9000u64, 0..16u64), 0..24),
        steps in vec((0..2usize, any::<bool>(), 0..4u64), 1..10),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let sample = Sample::of(1, 0, &"s".repeat(12)).await;
            let at_point = |point: u64| {
                let live = ranges.iter().filter(|it| it.2 >= point).map(|it| (it.0, it.0 + it.1));
                wanted(point, &live.collect::<Vec<_>>())
            };
            let (mut listings, mut points) = ([sample.open().await, sample.open().await], [0, 0]);
            for (archiver, lists, step) in steps {
                if lists {
                    listings[archiver] = sample.open().await;
                }
                points[archiver] = (points[archiver] + step).min(11);
                Expiry::default().round(&listings[archiver], at_point(points[archiver])).await.unwrap();
                let (archive, newest) = (sample.open().await, at_point(points[0].max(points[1])));
                assert_eq!(archive.holes(), []);
                assert!(archive.earliest_point() <= newest.point);
                sample.assert_has(&archive, &[newest.needed, vec![newest.floor..at(120_000)]].concat()).await;
            }
        });
    }
}
