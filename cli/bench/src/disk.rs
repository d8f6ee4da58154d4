//! Reports what the disk probe measured.

use loglog_bench_kit::disk::Disk;
use loglog_cli_common::table::grouped;

use crate::report::Report;

/// Adds the disk's figures before and after, if it was measured.
pub(crate) fn tell(report: &mut Report, before: Option<Disk>, after: Option<Disk>) {
    let us = |disk: Option<Disk>| disk.map(|disk| disk.sync_4k_p50_us);
    let mb = |disk: Option<Disk>| disk.map(|disk| disk.sync_1m_mb_per_s);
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
                grouped(round(before.sync_4k_p50_us)),
                grouped(round(after.sync_4k_p50_us)),
                grouped(round(before.sync_1m_mb_per_s)),
                grouped(round(after.sync_1m_mb_per_s)),
            ),
        );
    }
}
