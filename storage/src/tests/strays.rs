//! Files with names of segments that are no part of the log, and first segments that are missing.

use std::path::{Path, PathBuf};

use loglog_proto::{Index, Offset, Term};

use super::kit::{D, G, log, reopen, segment};
use crate::verify::verify_with;
use crate::vfs::SimVfs;
use crate::{LogStart, Mark, OpenError, Vfs};

/// Eight committed batches of 100 bytes in segments of three. The first segment was trimmed.
fn trimmed() -> SimVfs {
    let (sim, _) = log(300, &[1; 8], 8);
    let mut found = reopen(&sim, false).unwrap();
    let start =
        LogStart { offset: Offset::new(300), index: Index::new(5), previous_term: Term::new(1) };
    let state = crate::MetaState { start, ..found.meta.state().clone() };
    found.meta.save(state).unwrap();
    found.keeper.trim(start).unwrap();
    sim
}

#[test]
fn s07_foreign_files_are_left_alone_and_own_temporaries_removed() {
    let (sim, _) = log(300, &[1; 5], 3);
    for name in ["notes.txt", "x.tmp", "0.seg", "segment-7.tmp", "meta.tmp"] {
        sim.plant(&Path::new(D).join(name), b"bytes");
    }
    let found = reopen(&sim, false).unwrap();
    assert_eq!(found.report.temporary_files_removed, 2);
    for name in ["notes.txt", "x.tmp", "0.seg"] {
        assert_eq!(sim.contents(&Path::new(D).join(name)).unwrap(), b"bytes");
    }
}

/// Regression: a directory that was copied twice to one place kept the active segment of the first
/// time, with the length reserved for it.
#[test]
fn s36_a_file_before_the_start_is_removed_whatever_its_length() {
    for (base, len) in [(0, 364), (0, 10_000), (200, 0), (200, 364)] {
        let sim = trimmed();
        sim.plant(&segment(base), &vec![0; len]);
        assert!(verify_with(&sim, Path::new(D), G).unwrap().is_sound(), "{base} {len}");
        let found = reopen(&sim, false).unwrap();
        assert_eq!(
            (found.end.get(), found.report.segments, found.report.trimmed_segments_removed),
            (800, 2, 1)
        );
        assert!(!sim.exists(&segment(base)).unwrap(), "{base} {len}");
    }
}

/// Regression: the advised `data.accept_loss` dropped all segments behind that one.
#[test]
fn s10_a_flipped_bit_in_a_header_is_corrected() {
    let (sim, _) = log(300, &[1; 8], 8);
    let whole = sim.contents(&segment(300)).unwrap();
    for bit in 0..64 * 8 {
        let (sim, mut flipped) = (sim.fork(), whole.clone());
        flipped[bit / 8] ^= 1 << (bit % 8);
        sim.plant(&segment(300), &flipped);
        let report = verify_with(&sim, Path::new(D), G).unwrap();
        assert!(report.is_sound() && report.findings.len() == 1, "{bit}: {:?}", report.findings);
        let found = reopen(&sim, false).unwrap();
        assert_eq!((found.end.get(), found.report.headers_corrected), (800, 1), "{bit}");
        assert_eq!(sim.contents(&segment(300)).unwrap(), whole, "{bit}");
    }
}

/// Regression: the log after such a file was taken for damaged, and repaired without end.
#[test]
fn s11_a_file_without_which_the_log_goes_on_is_kept_aside() {
    let (sim, _) = log(300, &[1; 8], 8);
    let other = sim.contents(&segment(300)).unwrap();
    for base in [100, 301, 599, 700, 10_000, u64::MAX] {
        for bytes in [&b""[..], b"no header", &other, &[7; 5000]] {
            let sim = sim.fork();
            sim.plant(&segment(base), bytes);
            assert!(
                verify_with(&sim, Path::new(D), G).unwrap().is_sound(),
                "{base} {}",
                bytes.len()
            );
            let found = reopen(&sim, false).unwrap();
            assert_eq!(
                (found.end.get(), found.report.segments, found.report.strays),
                (800, 3, 1),
                "{base}"
            );
            let aside: Vec<PathBuf> = found.report.side_files.clone();
            assert_eq!(aside, [Path::new(D).join(crate::names::lost(Offset::new(base), 0))]);
            assert_eq!(sim.contents(&aside[0]).unwrap(), bytes);
        }
    }
}

#[test]
fn s10_an_accepted_loss_of_the_first_segments_keeps_the_others() {
    let (whole, _) = log(300, &[1; 8], 8);
    type Harm = fn(&SimVfs);
    let harms: [(Harm, usize); 3] = [
        (|sim| sim.remove(&segment(0)).unwrap(), 0),
        (|sim| sim.corrupt(&segment(0), 20, 3).unwrap(), 1),
        (|sim| sim.plant(&segment(0), b""), 1),
    ];
    for (at, (harm, aside)) in harms.into_iter().enumerate() {
        let sim = whole.fork();
        harm(&sim);
        assert!(!verify_with(&sim, Path::new(D), G).unwrap().is_sound(), "{at}");
        let refused = reopen(&sim, false).unwrap_err();
        assert!(matches!(refused, OpenError::Corrupt { .. }), "{at}: {refused}");
        let found = reopen(&sim, true).unwrap();
        let start = found.meta.state().start;
        assert_eq!((start.offset.get(), start.index.get(), found.end.get()), (300, 5, 800), "{at}");
        assert_eq!(
            (found.report.began_late, found.report.side_files.len()),
            (Some(Offset::ZERO), aside)
        );
        drop(found);
        assert_eq!(
            reopen(&sim, false).unwrap().end.get(),
            800,
            "{at}: it need not be accepted again"
        );
    }
}

/// Regression: `meta` was copied first, then the log was trimmed, then the segments were copied.
#[test]
fn a_copy_begins_behind_what_was_trimmed_while_it_was_taken() {
    for marked in [0, 2, 3, 8] {
        let (sim, _) = log(300, &[1; 8], marked);
        let meta = sim.contents(&Path::new(D).join("meta")).unwrap();
        sim.remove(&segment(0)).unwrap();
        assert!(reopen(&sim, false).is_err(), "in its own directory that is damage");
        sim.plant(&Path::new(D).join("meta"), &meta);
        assert!(verify_with(&sim, Path::new(D), G).unwrap().is_sound(), "{marked}");
        let found = reopen(&sim, false).unwrap();
        assert_eq!(
            (found.meta.state().start.offset.get(), found.end.get()),
            (300, 800),
            "{marked}"
        );
        assert!(found.meta.mark() >= Mark { index: Index::new(4), offset: Offset::new(300) });
        assert!(found.meta.is_in_doubt() && found.report.began_late == Some(Offset::ZERO));
        drop(found);
        assert_eq!(reopen(&sim, false).unwrap().end.get(), 800, "{marked}");
    }
}
