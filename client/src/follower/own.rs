//! Keeps the entries that a program has had acknowledged, until its follower takes them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use loglog_proto::response::Appended;
use loglog_proto::{Length, Offset, WriterId, service};
use tokio::sync::Notify;

use crate::read::Entry;

/// Own entries are kept up to so far ahead of the follower. One that lags reads them later.
const AHEAD_BYTES_MAX: Length = Length::new(32 << 20);

#[derive(Default)]
pub struct OwnEntries {
    waiting: Mutex<Waiting>,
    has_grown: Notify,
    /// Each append in flight holds a clone.
    in_flight: Arc<()>,
}

#[derive(Default)]
pub(super) struct Waiting {
    /// The follower has returned all entries before this offset.
    pub(super) at: Offset,
    pub(super) entries: BTreeMap<Offset, Entry>,
}

impl OwnEntries {
    /// Awaits the `append` of `payload`, and keeps its entry.
    pub async fn keep<E>(
        &self,
        append: impl Future<Output = Result<Appended, E>>,
        payload: Bytes,
        is_service_entry: bool,
    ) -> Result<Appended, E> {
        let _in_flight = Arc::clone(&self.in_flight);
        append.await.inspect(|appended| self.note(*appended, payload, is_service_entry))
    }

    pub(super) fn note(&self, appended: Appended, payload: Bytes, is_service_entry: bool) {
        // Of a writer and a sequence, apply looks only at whether they make a service entry.
        let (writer, sequence) = (WriterId::new(1), service::FIRST_SEQUENCE);
        let writer = if is_service_entry { service::marked(writer) } else { writer };
        let Appended { offset, end, term } = appended;
        let entry = Entry { offset, end, term, writer, sequence, time: None, payload };
        let mut waiting = self.waiting();
        if end <= waiting.at + AHEAD_BYTES_MAX {
            waiting.entries.insert(offset, entry);
            drop(waiting);
            self.has_grown.notify_one();
        }
    }

    pub(super) fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) async fn grown(&self) {
        self.has_grown.notified().await;
    }

    pub(super) fn is_in_flight(&self) -> bool {
        Arc::strong_count(&self.in_flight) > 1
    }
}
