//! What an operator must know of the nodes' space, the cleaner and the archive.

use loglog_client::Trouble;

use super::{Cleaner, REFUSED, Report, Room};

const MAKE_ROOM: &str = "add space, or remove what `loglog status` names as an obstacle. Otherwise \
    lower the retention or min.compaction.lag.ms of topics, or delete topics or streams with --purge";

impl Cleaner {
    /// Why an operator must look.
    pub fn troubles(&self) -> Vec<Trouble> {
        let report = self.report();
        let inheriting = report.is_inheriting.then(|| {
            let problem = "the gateways still copy their data into the log";
            Trouble::warning("switch_copying", self.name, problem, "keep their folders")
        });
        let own = [
            self.lack_of_space(&report),
            self.waiting(),
            self.cost(&report),
            self.outage(),
            loss(&report),
            inheriting,
            self.erasure.trouble(),
        ];
        own.into_iter().flatten().chain(report.obstacles).collect()
    }

    fn lack_of_space(&self, Report { largest, is_short, .. }: &Report) -> Option<Trouble> {
        let subject = largest.as_deref().unwrap_or("disks");
        let most = largest.as_ref().map(|it| format!(", and {it} takes the most space"));
        let most = most.unwrap_or_default();
        if self.room(0) == Room::None {
            return Some(Trouble::error(
                "writes_refused",
                subject,
                format!("{REFUSED}{most}"),
                MAKE_ROOM,
            ));
        }
        let problem = format!("the nodes' disks fill up, so that producers must soon wait{most}");
        is_short.then(|| Trouble::warning("space_short", subject, problem, MAKE_ROOM))
    }

    fn cost(&self, report: &Report) -> Option<Trouble> {
        (report.is_costly && !report.is_short).then(|| {
            Trouble::warning(
                "copying_costly",
                self.name,
                "live data takes over half of the disks, so more is copied than produced",
                "add space, or let old records lie only in the archive (docs/operations/tier.md)",
            )
        })
    }

    fn waiting(&self) -> Option<Trouble> {
        self.totals.lock().waits.are_long().then(|| {
            Trouble::warning(
                "cleaner_behind",
                self.name,
                "producers wait for seconds, since the cleaner is behind",
                "check the load of the nodes' disks and processors, or produce less",
            )
        })
    }

    fn outage(&self) -> Option<Trouble> {
        let (why, is_needed) = self.archive.failure()?;
        let cure = "check its address, its store and the credentials";
        Some(match is_needed {
            true => {
                let problem = format!("data that lies only in the archive cannot be read: {why}");
                Trouble::error("archived_data_unreadable", "archive", problem, cure)
            }
            false => {
                let problem = format!("the gateway cannot read the archive: {why}");
                Trouble::warning("archive_unreadable", "archive", problem, cure)
            }
        })
    }
}

fn loss(report: &Report) -> Option<Trouble> {
    let name = report.lost_in_archive.as_deref()?;
    Some(Trouble::error(
        "archived_data_lost",
        name,
        format!("the archive has lost data of {name} that the nodes no longer have"),
        "put its objects back from a copy or from the bucket's old versions, and check the \
         bucket's lifecycle rules. To give the data up instead, delete it with --purge or \
         lower its retention",
    ))
}
