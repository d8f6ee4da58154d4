//! Copies of a directory while its log grows.

use std::ffi::OsString;
use std::fmt;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};

use loglog_proto::Offset;

use super::kit::{Chain, open};
use crate::scan::position;
use crate::vfs::{DirLockGuard, OpenMode, SimVfs, Survival, VfsFile};
use crate::{
    BackupError, DataDir, LogStart, Mark, OpenOptions, Recovered, Vfs, backup_on, verify_on,
};

/// Calls a function before each file is opened.
struct Busy(SimVfs, Mutex<Box<dyn FnMut() + Send>>);

impl fmt::Debug for Busy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Busy")
    }
}

impl Vfs for Busy {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn VfsFile>> {
        (self.1.lock().unwrap())();
        self.0.open(path, mode)
    }
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.rename(from, to)
    }
    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.link(from, to)
    }
    fn remove(&self, path: &Path) -> io::Result<()> {
        self.0.remove(path)
    }
    fn list(&self, dir: &Path) -> io::Result<Vec<OsString>> {
        self.0.list(dir)
    }
    fn exists(&self, path: &Path) -> io::Result<bool> {
        self.0.exists(path)
    }
    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        self.0.create_dir_all(dir)
    }
    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        self.0.sync_dir(dir)
    }
    fn free_bytes(&self, dir: &Path) -> io::Result<u64> {
        self.0.free_bytes(dir)
    }
    fn try_lock_dir(&self, dir: &Path) -> io::Result<Box<dyn DirLockGuard>> {
        self.0.try_lock_dir(dir)
    }
}

/// Appends some batches and commits the first of them. Every `trim_every` times it trims all but
/// the last two segments.
fn go_on(log: &mut Recovered, chain: &mut Chain, round: u64, trim_every: u64) {
    let batches: Vec<_> = (0..5).map(|_| chain.next(1, &[68])).collect();
    log.writer.write(&batches).unwrap();
    log.meta.save_mark(Mark { index: batches[3].log_id.index, offset: batches[4].offset }).unwrap();
    let segments = log.reader.segments();
    if round.is_multiple_of(trim_every) && segments.len() > 3 {
        let header = segments[segments.len() - 3].header;
        let start = LogStart {
            offset: header.base_offset,
            index: header.base_index,
            previous_term: header.previous_term,
        };
        let mut state = log.meta.state().clone();
        state.start = start;
        log.meta.save(state).unwrap();
        log.keeper.trim(start).unwrap();
    }
}

#[test]
fn a_copy_of_a_log_that_goes_on_is_whole() {
    for trim_every in [u64::MAX, 7, 2] {
        let sim = SimVfs::new();
        let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
        let (owner, mut log) = open(&vfs, Path::new("/from"), 700);
        let mut chain = Chain::new();
        (1..20).for_each(|round| go_on(&mut log, &mut chain, round, u64::MAX));
        let committed = log.meta.mark().offset;
        let mut round = 0;
        let meanwhile = move || {
            round += 1;
            // A log that is trimmed faster than it is copied can never be copied.
            if round < 60 {
                go_on(&mut log, &mut chain, round, trim_every);
            }
        };
        let report = backup_on(
            &Busy(sim.clone(), Mutex::new(Box::new(meanwhile))),
            Path::new("/from"),
            Path::new("/to"),
        );
        let report = report.unwrap();
        assert!(report.end >= committed && report.is_sound(), "{report:?}");
        drop(owner);
        sim.power_cut(Survival::None, &mut rand::rng());
        let copy = DataDir::lock(Arc::new(sim), Path::new("/to")).unwrap();
        assert_eq!(copy.open(OpenOptions::default()).unwrap().end, report.end);
    }
}

#[test]
fn a_copy_is_whole_whenever_a_new_leader_replaces_the_end_of_the_log() {
    for moment in 1..30 {
        let sim = SimVfs::new();
        let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
        let (_owner, mut log) = open(&vfs, Path::new("/from"), 700);
        let mut chain = Chain::new();
        (1..4).for_each(|round| go_on(&mut log, &mut chain, round, u64::MAX));
        let (last, end) = (log.writer.last(), log.writer.end());
        let mut other = Chain { index: chain.index, offset: chain.offset };
        log.writer.write(&[68; 9].map(|size| chain.next(1, &[size]))).unwrap();
        let mut opened = 0;
        let meanwhile = move || {
            opened += 1;
            if opened == moment {
                log.writer.truncate(last.index.next(), end, last).unwrap();
                log.writer.write(&[41; 20].map(|size| other.next(2, &[size]))).unwrap();
            }
        };
        let busy = Busy(sim.clone(), Mutex::new(Box::new(meanwhile)));
        let report = backup_on(&busy, Path::new("/from"), Path::new("/to"));
        assert!(report.as_ref().is_ok_and(|report| report.end >= end), "{moment}: {report:?}");
    }
}

/// Copies as other tools do: segments first, piece by piece, and `meta` last.
fn copy_by_name(sim: &SimVfs, mut meanwhile: impl FnMut()) {
    let (from, to) = (Path::new("/from"), Path::new("/to"));
    sim.create_dir_all(to).unwrap();
    for name in sim.list(from).unwrap() {
        let Some(name) = name.to_str().filter(|it| *it == "meta" || it.ends_with(".seg")) else {
            continue;
        };
        let mut copied = Vec::new();
        loop {
            let bytes = sim.contents(&from.join(name)).unwrap();
            let piece = &bytes[copied.len()..bytes.len().min(copied.len() + 4096)];
            if piece.is_empty() {
                break;
            }
            copied.extend_from_slice(piece);
            meanwhile();
        }
        sim.plant(&to.join(name), &copied);
    }
}

#[test]
fn s09_a_copy_taken_by_name_while_the_log_goes_on_starts_and_lacks_nothing_from_before() {
    for (limit, rounds) in [(700, 12), (1 << 20, 12), (1 << 20, 1), (20_000, 40)] {
        let sim = SimVfs::new();
        let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
        let (owner, mut log) = open(&vfs, Path::new("/from"), limit);
        let mut chain = Chain::new();
        (1..=rounds).for_each(|round| go_on(&mut log, &mut chain, round, u64::MAX));
        let committed = log.meta.mark().offset;
        let mut left = 100;
        copy_by_name(&sim, || {
            if left > 0 {
                left -= 1;
                go_on(&mut log, &mut chain, 1, u64::MAX);
            }
        });
        let original = log.reader.read(Offset::ZERO, 400, log.writer.end()).unwrap();
        drop((owner, log));
        let report = verify_on(&sim, Path::new("/to")).unwrap();
        assert!(report.is_sound(), "{report:?}");
        let mark = report.mark.unwrap();
        let open_on = |sim: &SimVfs| {
            let copy = DataDir::lock(Arc::new(sim.clone()), Path::new("/to")).unwrap();
            copy.open(OpenOptions::default())
        };
        for operations in 2.. {
            let sim = sim.fork();
            sim.power_off_after(operations);
            let is_done = open_on(&sim).is_ok();
            sim.power_cut(Survival::RandomSubset, &mut rand::rng());
            assert!(open_on(&sim).unwrap().end >= committed, "{operations}");
            if is_done {
                break;
            }
        }
        let open = || open_on(&sim);
        let found = open().unwrap();
        assert!(
            found.end >= committed && found.end < mark.offset,
            "{committed} {} {mark:?}",
            found.end
        );
        assert_eq!(found.report.copied_before, Some(mark));
        assert!(found.meta.is_in_doubt());
        assert_eq!(found.reader.read(Offset::ZERO, 400, found.end).unwrap(), original);
        let end = found.end;
        drop(found);
        let mut again = open().unwrap();
        assert_eq!((again.end, again.report.copied_before), (end, None));

        // Once a node has served from the copy, a lost end counts as damage.
        let (last, end) = (again.writer.last(), again.writer.end());
        again.meta.save_mark(Mark { index: last.index, offset: end }).unwrap();
        again.meta.sync().unwrap();
        let path = again.reader.segments().last().unwrap().path.clone();
        drop(again);
        let bytes = sim.contents(&path).unwrap();
        sim.plant(&path, &bytes[..64]);
        assert!(open().is_err());
    }
}

#[test]
fn a_copy_that_breaks_off_or_is_damaged_is_no_log() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (_owner, mut log) = open(&vfs, Path::new("/from"), 700);
    let mut chain = Chain::new();
    (1..20).for_each(|round| go_on(&mut log, &mut chain, round, u64::MAX));
    sim.create_dir_all(Path::new("/to/lost+found")).unwrap();
    for operations in 0.. {
        let sim = sim.fork();
        sim.power_off_after(operations);
        if backup_on(&sim, Path::new("/from"), Path::new("/to")).is_ok() {
            assert!(operations > 20, "{operations}");
            break;
        }
        sim.power_cut(Survival::All, &mut rand::rng());
        let is_log = sim.exists(Path::new("/to/meta")).unwrap();
        assert!(!is_log || verify_on(&sim, Path::new("/to")).unwrap().is_sound(), "{operations}");
    }
    sim.corrupt(&Path::new("/from").join(crate::names::segment(Offset::ZERO)), 200, 1).unwrap();
    let error = backup_on(&sim, Path::new("/from"), Path::new("/to")).unwrap_err();
    assert!(matches!(error, BackupError::Damaged { .. }), "{error}");
    assert!(!sim.exists(Path::new("/to/meta")).unwrap());
    let error = backup_on(&sim, Path::new("/from"), Path::new("/to")).unwrap_err();
    assert!(matches!(error, BackupError::HasLog { .. }), "{error}");
}

#[test]
fn s39_a_copy_without_the_last_change_of_members_takes_nothing_behind_its_mark_for_committed() {
    for is_mark_saved in [false, true] {
        let sim = SimVfs::new();
        let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
        let (owner, mut log) = open(&vfs, Path::new("/from"), 700);
        let mut chain = Chain::new();
        (1..20).for_each(|round| go_on(&mut log, &mut chain, round, u64::MAX));
        let mark = log.meta.mark();
        copy_by_name(&sim, || ());
        log.writer.write(&[chain.next(1, &[68])]).unwrap();
        let mut state = log.meta.state().clone();
        state.membership.index = log.writer.last().index;
        log.meta.save(state.clone()).unwrap();
        if is_mark_saved {
            log.meta
                .save_mark(Mark { index: log.writer.last().index, offset: log.writer.end() })
                .unwrap();
        }
        drop((owner, log));
        sim.plant(Path::new("/to/meta"), &sim.contents(Path::new("/from/meta")).unwrap());
        let copy = DataDir::lock(Arc::new(sim), Path::new("/to")).unwrap();
        let found = copy.open(OpenOptions::default()).unwrap();
        let members = &found.meta.state().membership;
        assert!(found.last.index < state.membership.index, "the change is not in the copy");
        assert!(
            found.meta.mark() <= mark && members.index <= found.meta.mark().index,
            "{}",
            members.index
        );
        assert_eq!(members.voters, state.membership.voters, "the newest that are known");
    }
}

/// After a power cut the mark lies before entries that were acknowledged, and before the last
/// change of members.
#[test]
fn s12_a_copy_reaches_beyond_the_mark_and_damage_there_is_refused() {
    for limit in [700, 1 << 20] {
        let sim = SimVfs::new();
        let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
        let (_owner, mut log) = open(&vfs, Path::new("/from"), limit);
        let mut chain = Chain::new();
        (1..20).for_each(|round| go_on(&mut log, &mut chain, round, 7));
        let batches: Vec<_> = (0..20).map(|_| chain.next(1, &[68])).collect();
        log.writer.write(&batches).unwrap();
        let mut state = log.meta.state().clone();
        state.membership.index = batches[10].log_id.index;
        log.meta.save(state).unwrap();
        let report = backup_on(&sim, Path::new("/from"), Path::new("/to")).unwrap();
        assert_eq!(report.end, log.writer.end(), "{limit}");
        for batch in &batches {
            let (sim, base) = (sim.fork(), log.reader.segment_base_at_or_before(batch.offset));
            let path = Path::new("/from").join(crate::names::segment(base.unwrap()));
            sim.corrupt(&path, position(base.unwrap(), batch.offset) + 30, 1).unwrap();
            let error = backup_on(&sim, Path::new("/from"), Path::new("/other")).unwrap_err();
            assert!(matches!(error, BackupError::Damaged { .. }), "{error}");
        }
    }
}

/// Regression: the copy ended at the read error, and was called whole.
#[test]
fn a_backup_is_whole_or_fails_however_soon_a_read_error_passes() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (_owner, mut log) = open(&vfs, Path::new("/from"), 30_000);
    let mut chain = Chain::new();
    let batches: Vec<_> = (0..12).map(|_| chain.next(1, &[5000])).collect();
    log.writer.write(&batches).unwrap();
    log.meta.save_mark(Mark { index: batches[0].log_id.index, offset: batches[1].offset }).unwrap();
    let paths: Vec<_> = log.reader.segments().into_iter().map(|it| it.path).collect();
    for (path, failures) in paths.iter().flat_map(|path| (1..8).map(move |count| (path, count))) {
        for (at, is_last_header_unreadable) in [(0, false), (0, true), (9000, false), (9000, true)]
        {
            let sim = sim.fork();
            sim.make_unreadable(path, at).unwrap();
            sim.limit_read_errors(path, failures).unwrap();
            if is_last_header_unreadable {
                sim.make_unreadable(paths.last().unwrap(), 0).unwrap();
            }
            if let Ok(report) = backup_on(&sim, Path::new("/from"), Path::new("/to")) {
                assert_eq!(report.end, log.writer.end(), "{path:?} {at} {failures}");
            }
        }
    }
}

#[test]
fn a_backup_that_ends_before_its_mark_is_damaged() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (_owner, mut log) = open(&vfs, Path::new("/from"), 1 << 20);
    let mut chain = Chain::new();
    (1..20).for_each(|round| go_on(&mut log, &mut chain, round, u64::MAX));
    let report = backup_on(&sim, Path::new("/from"), Path::new("/to")).unwrap();
    super::kit::lose(&sim, &report.segments[0].path, 512..1024);
    assert!(!verify_on(&sim, Path::new("/to")).unwrap().is_sound());
    let copy = DataDir::lock(vfs, Path::new("/to")).unwrap();
    assert!(copy.open(OpenOptions::default()).is_err());
}

#[test]
fn a_backup_has_the_receipts() {
    let sim = SimVfs::new();
    let vfs: Arc<dyn Vfs> = Arc::new(sim.clone());
    let (from, to) = (Path::new("/from"), Path::new("/to"));
    let _open = open(&vfs, from, 1 << 20);
    crate::Note::Receipts.write(&sim, from, b"kept").unwrap();
    backup_on(&sim, from, to).unwrap();
    assert_eq!(crate::Note::Receipts.read(&sim, to).unwrap().unwrap(), b"kept");
}
