//! Segment keeper actor: prepares the next segment's file while the disk is idle.
//!
//! Writing over zeros that lie on the disk already makes a sync about a third faster than growing a
//! file, but preparing them while appends stream in would take half the disk from them. So it works
//! in small steps, and only while little is written.
//!
//! Owns:   the spare file.
//! Never:  touches an active segment (S4).

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use actix::{Actor, AsyncContext, Handler, Message};
use loglog_runtime::context::Ctx;
use loglog_runtime::faults::{Fault, Faults, fail_as_told};
use loglog_storage::{KeeperError, LogStart, OnlineRepair, Prepared, SegmentKeeper as Keeper};
use serde_json::json;
use slog::{debug, info};
use tokio::sync::oneshot;

use crate::failure::Fatal;

/// The name of the one actor of this kind in a node.
pub const NAME: &str = "segment-keeper";

/// Time between looks at how busy the disk is, while the next segment is being prepared.
const INTERVAL: Duration = Duration::from_millis(25);
/// The same when it is ready, and after a step that failed.
const PAUSE: Duration = Duration::from_secs(1);
/// Log bytes written between two looks that count as busy.
const BUSY_BYTES: u64 = 256 << 10;
/// While appends go on, a step follows after so many of their bytes: as many as it writes.
const STEP_AFTER_BYTES: u64 = 1 << 20;

pub struct SegmentKeeper {
    keeper: Keeper,
    written: Arc<AtomicU64>,
    pace: Pace,
    /// Only if segments are sealed by age.
    thrift: Option<Thrift>,
    fatal: Fatal,
    faults: Faults,
}

/// Spreads the zeros of a segment over the time in which appends fill the one before. Each step
/// delays a sync, so all of them in a row would slow appends down for seconds.
#[derive(Default)]
struct Pace {
    written_at_look: u64,
    written_at_step: u64,
}

impl Pace {
    const fn may_step(&mut self, written: u64) -> bool {
        let lately = written - std::mem::replace(&mut self.written_at_look, written);
        let is_due = written - self.written_at_step >= STEP_AFTER_BYTES;
        let may_step = lately == 0 || (is_due && lately <= BUSY_BYTES);
        if may_step {
            self.written_at_step = written;
        }
        may_step
    }
}

/// Prepares only twice as much as the active segment holds. A quiet log is sealed long before a
/// segment is full, and each seal would otherwise cost a whole segment of zeros.
#[derive(Default)]
struct Thrift {
    /// The writer's count of bytes when it had last taken the prepared file.
    written_then: u64,
}

impl Thrift {
    const fn is_enough(&mut self, spare_bytes: u64, written: u64) -> bool {
        if spare_bytes == 0 {
            self.written_then = written;
        }
        spare_bytes > 2 * (written - self.written_then)
    }
}

impl SegmentKeeper {
    /// The shell around `keeper`. `written` counts the writer's log bytes.
    pub fn new(
        keeper: Keeper,
        written: Arc<AtomicU64>,
        seals_by_age: bool,
        fatal: Fatal,
        faults: Faults,
    ) -> Self {
        Self {
            keeper,
            written,
            pace: Pace::default(),
            thrift: seals_by_age.then(Thrift::default),
            fatal,
            faults,
        }
    }

    fn look(&mut self, ctx: &mut Ctx<Self>) {
        let written = self.written.load(Ordering::Relaxed);
        let may_step = self.pace.may_step(written);
        let spare_bytes = self.keeper.spare_bytes();
        let is_enough = self.thrift.as_mut().is_some_and(|it| it.is_enough(spare_bytes, written));
        let step = if is_enough {
            Ok(Prepared::Done)
        } else if may_step {
            self.keeper.prepare_step()
        } else {
            Ok(Prepared::More)
        };
        let wait = match step {
            Ok(Prepared::More) => INTERVAL,
            Ok(Prepared::Done) => PAUSE,
            Err(error @ KeeperError::Shortage(_)) => {
                debug!(ctx.log(), "the next segment is not prepared"; "error" => %error);
                PAUSE
            }
            Err(error) => return self.fatal.report(format!("cannot prepare a segment: {error}")),
        };
        ctx.run_later(wait, Self::look);
    }
}

impl Actor for SegmentKeeper {
    type Context = Ctx<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.faults.on_start(NAME);
        ctx.show(|keeper| json!({ "spare_bytes": keeper.keeper.spare_bytes() }));
        ctx.run_later(INTERVAL, Self::look);
    }
}

/// The log begins here now; `meta` says so already, synced (S36).
#[derive(Clone, Copy, Debug, Message)]
#[rtype(result = "()")]
pub struct Trim(pub LogStart);

impl Handler<Trim> for SegmentKeeper {
    type Result = ();

    fn handle(&mut self, Trim(start): Trim, ctx: &mut Self::Context) {
        match self.keeper.trim(start) {
            Ok(report) => info!(ctx.log(), "trimmed the log"; "start" => report.start.get(),
                "segments" => report.segments, "bytes" => report.bytes),
            Err(error) => self.fatal.report(format!("cannot trim the log: {error}")),
        }
    }
}

/// Put this segment in place of the damaged one.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct PutInPlace {
    /// The new file, complete and synced.
    pub repair: OnlineRepair,
    /// Gets `false` if there is nothing to replace any more.
    pub done: oneshot::Sender<bool>,
}

impl Handler<PutInPlace> for SegmentKeeper {
    type Result = ();

    fn handle(&mut self, PutInPlace { repair, done }: PutInPlace, _: &mut Self::Context) {
        let put = self.keeper.put_in_place(&repair);
        // Its temporary file is gone before another repair begins.
        drop(repair);
        match put {
            // Who asked may be gone.
            Ok(is_put) => drop(done.send(is_put)),
            Err(error) => {
                self.fatal.report(format!("cannot put a repaired segment in place: {error}"))
            }
        }
    }
}

impl Handler<Fault> for SegmentKeeper {
    type Result = ();

    fn handle(&mut self, Fault(how): Fault, ctx: &mut Self::Context) {
        fail_as_told(how, ctx);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zeros_are_written_at_once_beside_nothing_and_no_faster_than_appends() {
        let steps = |bytes_per_look: u64| {
            let mut pace = Pace::default();
            (1..=64).filter(|look| pace.may_step(look * bytes_per_look)).count()
        };
        assert_eq!([0, 32 << 10, BUSY_BYTES, BUSY_BYTES + 1].map(steps), [64, 2, 16, 0]);
    }

    #[test]
    fn zeros_are_written_in_proportion_to_the_active_segment() {
        let mut thrift = Thrift::default();
        let mut prepared_mib = |had: u64, written: u64| {
            (had..64).find(|mib| thrift.is_enough(mib << 20, written)).unwrap_or(64)
        };
        assert_eq!(prepared_mib(0, 100), 1);
        assert_eq!(prepared_mib(1, 100 + (3 << 20)), 7);
        assert_eq!(prepared_mib(7, 40 << 20), 64);
        assert_eq!(prepared_mib(0, 41 << 20), 1);
    }
}
