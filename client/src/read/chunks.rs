//! Returns the entries of each read one by one. Only once a read is anything asynchronous done.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};

use futures_util::stream::{BoxStream, Stream, StreamExt};
use loglog_proto::Offset;

use super::Entry;
use crate::error::Error;

/// A stream of entries.
pub(super) struct Chunks {
    ready: VecDeque<Entry>,
    reads: BoxStream<'static, Result<VecDeque<Entry>, Error>>,
    progress: Progress,
}

/// The offset before which the reads have handed over every data entry. It also passes the log's
/// internal entries, for which the reads yield nothing.
#[derive(Clone)]
pub(super) struct Progress(Arc<Mutex<Option<Offset>>>);

impl Progress {
    pub(super) fn new(from: Option<Offset>) -> Self {
        Self(Arc::new(Mutex::new(from)))
    }

    pub(super) fn set(&self, at: Offset) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(at);
    }

    fn get(&self) -> Option<Offset> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Chunks {
    /// The entries of `reads`.
    pub(super) const fn new(
        reads: BoxStream<'static, Result<VecDeque<Entry>, Error>>,
        progress: Progress,
    ) -> Self {
        Self { ready: VecDeque::new(), reads, progress }
    }

    /// Every data entry before this offset was returned, and none after it.
    pub(super) fn at(&self) -> Option<Offset> {
        self.ready.front().map(|entry| entry.offset).or_else(|| self.progress.get())
    }
}

impl Stream for Chunks {
    type Item = Result<Entry, Error>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        loop {
            if let Some(entry) = self.ready.pop_front() {
                return Poll::Ready(Some(Ok(entry)));
            }
            match ready!(self.reads.poll_next_unpin(context)) {
                Some(Ok(entries)) => self.ready = entries,
                Some(Err(error)) => return Poll::Ready(Some(Err(error))),
                None => return Poll::Ready(None),
            }
        }
    }
}
