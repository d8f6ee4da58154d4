//! Follows the log, and applies each entry to the replica.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use loglog_client::follower::LastEntry;
use loglog_proto::marks::millis;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::{Gateway, Snapshot, timed_out};
use crate::error::{Code, GatewayError, Refusal, Verdict};
use crate::state::Outcome;
use crate::state::command::{Command, TimeMark};
use crate::store::replica::Content;

#[derive(Default)]
pub(super) struct Applier {
    /// The requests of this gateway's `Mark` commands, and who waits for their snapshots.
    marks: Mutex<Vec<(u64, oneshot::Sender<Snapshot>)>>,
    /// No entry is applied while a test has locked it.
    #[cfg(test)]
    applying: tokio::sync::Mutex<()>,
}

impl Gateway {
    pub(super) async fn follow(self: &Arc<Self>) -> Result<Infallible, GatewayError> {
        let mut follower = self.progress.follower();
        loop {
            let entries = follower.next().await?;
            #[cfg(test)]
            let _applying = self.applier.applying.lock().await;
            for entry in entries {
                self.cleaner.note(&entry);
                if let Some(time) = entry.time.and_then(|it| it.duration_since(UNIX_EPOCH).ok()) {
                    self.presence
                        .note_time(TimeMark { offset: entry.offset.get(), unix_ms: millis(time) });
                }
                self.recent.note(&entry);
                let request = self.apply(LastEntry::of(&entry), Content::of(&entry))?;
                let mark =
                    self.applier.marks.lock().extract_if(.., |it| Some(it.0) == request).next();
                if let Some((_, waiter)) = mark
                    && let Ok(snapshot) = self.snapshot().await
                {
                    drop(waiter.send(snapshot));
                }
            }
            self.progress.advance(follower.end());
            self.save_if_overdue().await;
        }
    }

    /// Returns the entry's request, unless it is foreign.
    fn apply(&self, entry: LastEntry, content: Content<'_>) -> Result<Option<u64>, GatewayError> {
        let mut replica = self.replica();
        assert!(replica.end() <= entry.offset, "an entry is applied twice");
        let applied = replica.apply(entry, content, |it| self.watchers.of(it).notify_waiters())?;
        self.progress.advance(entry.end);
        self.saver.note_change(&replica);
        let Some((request, outcome)) = applied else { return Ok(None) };
        if let Ok(Outcome { leaver: Some((id, address)), .. }) = &outcome {
            self.presence.note_drain(*id, address.clone());
        }
        self.appender.deliver(request, outcome);
        Ok(Some(request))
    }

    /// Appends a `Mark`, and returns the store as it is at that entry.
    pub(crate) async fn mark(&self) -> Verdict<Snapshot> {
        let (request, (waiter, snapshot)) = (rand::random(), oneshot::channel());
        self.applier.marks.lock().retain(|(_, waiter)| !waiter.is_closed());
        self.applier.marks.lock().push((request, waiter));
        let appended = self.log.append(self.encode(None, request, &Command::Mark, &[])).await;
        appended.map_err(|error| Refusal::new(Code::RequestTimedOut, error))?;
        snapshot.await.map_err(|_| timed_out())
    }

    #[cfg(test)]
    pub(crate) async fn stop_applying(&self) -> impl Drop {
        self.applier.applying.lock().await
    }
}
