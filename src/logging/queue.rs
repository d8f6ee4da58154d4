//! The bounded queue between loggers and the thread that writes. Loggers never wait. Lost records
//! are counted, and reported as soon as there is space, or at the end.

use std::sync::atomic::{AtomicU64, Ordering};

use loglog_actors::AUDIT_TAG;
use slog::{Drain, Never, OwnedKVList, Record, b, o, record};
use slog_async::AsyncCore;

pub(super) struct RecordQueue {
    core: AsyncCore,
    /// Audit records wait apart, so that a flood of other records loses none of them.
    audit: AsyncCore,
    /// Lost, and not yet reported.
    unreported: AtomicU64,
    /// Lost since the start.
    dropped: AtomicU64,
}

impl RecordQueue {
    pub(super) const fn new(core: AsyncCore, audit: AsyncCore) -> Self {
        Self { core, audit, unreported: AtomicU64::new(0), dropped: AtomicU64::new(0) }
    }

    pub(super) fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    /// Reports the lost records since the last report, if there are any and the queue has space.
    pub(super) fn report(&self) {
        let count = self.unreported.swap(0, Ordering::Relaxed);
        if count == 0 {
            return;
        }
        let told = self.core.log(
            &record!(
                slog::Level::Warning,
                "",
                &format_args!(
                    "log records were dropped: they came faster than they could be written"
                ),
                b!("dropped" => count)
            ),
            &o!().into(),
        );
        if told.is_err() {
            self.unreported.fetch_add(count, Ordering::Relaxed);
        }
    }
}

impl Drain for RecordQueue {
    type Ok = ();
    type Err = Never;

    fn log(&self, record: &Record<'_>, values: &OwnedKVList) -> Result<(), Never> {
        if self.unreported.load(Ordering::Relaxed) > 0 {
            self.report();
        }
        let core = if record.tag() == AUDIT_TAG { &self.audit } else { &self.core };
        if core.log(record, values).is_err() {
            self.unreported.fetch_add(1, Ordering::Relaxed);
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    }
}
