//! The cost of a sync on the nodes' disk, without any of our code. It writes a file once, and then
//! again in place.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};

use loglog_cli_common::exit::{Outcome, Stop};
use loglog_cli_common::table::grouped;

use crate::folder::Folder;
use crate::report::Report;

/// Small enough to write at once, and larger than what is written between two syncs.
const FILE: usize = 16 << 20;
const SMALL: usize = 4 << 10;
const LARGE: usize = 1 << 20;
/// How long each size is measured, and how often at least.
const FOR: Duration = Duration::from_millis(250);
const TIMES_MIN: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Disk {
    /// The median of a 4 KiB write and its `fdatasync`, over blocks that already exist.
    sync_us: f64,
    /// The same with 1 MiB, in MB/s.
    mb_per_s: f64,
}

/// Measures the disk that `within` is on.
pub(crate) fn measure(within: &Path) -> Outcome<Disk> {
    let folder = Folder::make(within)?;
    try_measure(folder.path()).map_err(|error| {
        Stop::failed(format!("cannot measure the disk at {}: {error}", within.display()))
    })
}

#[expect(clippy::cast_precision_loss, reason = "few digits are printed")]
fn try_measure(folder: &Path) -> std::io::Result<Disk> {
    let file = File::create(folder.join("disk"))?;
    // Not zeros, which disks or file systems may treat specially.
    let bytes: Vec<u8> = (0..LARGE).map(|at| u8::try_from(at * 31 % 251).unwrap_or(0)).collect();
    for at in (0..FILE).step_by(LARGE) {
        file.write_all_at(&bytes, at as u64)?;
    }
    file.sync_all()?;
    let small = median_us(&file, &bytes[..SMALL])?;
    let large = median_us(&file, &bytes)?;
    Ok(Disk { sync_us: small, mb_per_s: LARGE as f64 / large })
}

fn median_us(file: &File, bytes: &[u8]) -> std::io::Result<f64> {
    let (began, mut times) = (Instant::now(), Vec::new());
    while times.len() < TIMES_MIN || began.elapsed() < FOR {
        let at = times.len() * bytes.len() % FILE;
        let one = Instant::now();
        file.write_all_at(bytes, at as u64)?;
        file.sync_data()?;
        times.push(one.elapsed());
    }
    times.sort_unstable();
    Ok(times[times.len() / 2].as_secs_f64() * 1e6)
}

/// Adds the disk's figures before and after, if it was measured.
pub(crate) fn tell(report: &mut Report, before: Option<Disk>, after: Option<Disk>) {
    let us = |disk: Option<Disk>| disk.map(|disk| disk.sync_us);
    let mb = |disk: Option<Disk>| disk.map(|disk| disk.mb_per_s);
    report.maybe("disk_sync_before_us", us(before));
    report.maybe("disk_sync_after_us", us(after));
    report.maybe("disk_before_mb_per_s", mb(before));
    report.maybe("disk_after_mb_per_s", mb(after));
    if let Some((before, after)) = before.zip(after) {
        let round = super::report::rounded;
        report.row(
            "disk",
            format!(
                "a sync of 4 KiB takes {} us before and {} us after; {} and {} MB/s at 1 MiB a \
                 sync",
                grouped(round(before.sync_us)),
                grouped(round(after.sync_us)),
                grouped(round(before.mb_per_s)),
                grouped(round(after.mb_per_s)),
            ),
        );
    }
}
