//! The objects that a log hands out. `loglog/_sync.py` describes them.

use std::sync::Arc;

use futures_util::future::{BoxFuture, FutureExt as _, Shared};
use loglog::{Client, Offset};
use pyo3::prelude::*;
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::Instant;

use crate::call::{Call, lock};
use crate::closing::{Access, Closing};
use crate::error::Failure;
use crate::process::Owned;
use crate::values::{Appended, Entry, Received, payload};

/// A value that one call at a time may change, and a summary of it that is read without waiting.
pub(crate) struct Exclusive<T, S = ()>(Owned<Arc<Guarded<T, S>>>, Closing);

struct Guarded<T, S> {
    value: Mutex<T>,
    summarise: fn(&T) -> S,
    /// As it was when the running call began.
    summary: std::sync::Mutex<S>,
}

impl<T, S> Guarded<T, S> {
    async fn lock(&self) -> MutexGuard<'_, T> {
        let value = self.value.lock().await;
        *lock(&self.summary) = (self.summarise)(&value);
        value
    }
}

impl<T, S: Copy> Exclusive<T, S> {
    pub(crate) fn new(value: T, summarise: fn(&T) -> S, closing: Closing) -> Self {
        let summary = summarise(&value).into();
        Self(
            Owned::new(Arc::new(Guarded { value: Mutex::new(value), summarise, summary })),
            closing,
        )
    }

    fn call<R, F>(
        &self,
        access: Access,
        with: impl FnOnce(Arc<Guarded<T, S>>) -> F,
    ) -> PyResult<Call>
    where
        R: for<'py> IntoPyObject<'py> + Send + 'static,
        F: Future<Output = Result<R, Failure>> + Send + 'static,
    {
        let shared = self.0.get()?;
        Ok(self.1.call(access, with(Arc::clone(shared)))?.locking(Arc::as_ptr(shared).addr()))
    }

    fn summary(&self) -> Result<S, Failure> {
        let Guarded { value, summarise, summary } = &**self.0.get()?;
        Ok(value.try_lock().map_or_else(|_| *lock(summary), |value| summarise(&value)))
    }
}

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Entries(Exclusive<Reader, Option<Offset>>);

pub(crate) enum Reader {
    Range(loglog::Entries),
    Follow(loglog::Follow),
    /// Asks where the log starts, to follow it from there.
    Starting(BoxFuture<'static, Result<loglog::Follow, loglog::Error>>),
    FailedToStart,
}

impl Reader {
    async fn next(&mut self) -> Result<Option<loglog::Entry>, loglog::Error> {
        loop {
            match self {
                Self::Range(entries) => return entries.next().await.transpose(),
                Self::Follow(entries) => return entries.next().await.transpose(),
                Self::Starting(start) => {
                    let started = start.await;
                    *self = Self::FailedToStart;
                    *self = Self::Follow(started?);
                }
                Self::FailedToStart => return Ok(None),
            }
        }
    }

    fn at(&self) -> Option<Offset> {
        match self {
            Self::Range(entries) => entries.at(),
            Self::Follow(entries) => Some(entries.at()),
            Self::Starting(_) | Self::FailedToStart => None,
        }
    }
}

impl Entries {
    pub(crate) fn new(reader: Reader, closing: Closing) -> Self {
        Self(Exclusive::new(reader, Reader::at, closing))
    }
}

#[pymethods]
impl Entries {
    const fn __iter__(this: Py<Self>) -> Py<Self> {
        this
    }

    /// In Python, Ctrl-C could come between taking an entry and returning it.
    fn __next__(&self, py: Python<'_>) -> PyResult<Option<Py<PyAny>>> {
        Ok(Some(self.next()?.wait(py, None)?).filter(|entry| !entry.is_none(py)))
    }

    fn at(&self) -> PyResult<Option<u64>> {
        Ok(self.0.summary()?.map(Offset::get))
    }

    fn next(&self) -> PyResult<Call> {
        self.0.call(Access::Reads, |entries| async move {
            Ok(entries.lock().await.next().await?.map(Received))
        })
    }
}

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Pipeline(pub(crate) Owned<Arc<loglog::Pipeline>>, pub(crate) Closing);

#[pymethods]
impl Pipeline {
    fn append(&self, value: &Bound<'_, PyAny>) -> PyResult<Call> {
        let (pipeline, payload) = (Arc::clone(self.0.get()?), payload(value)?);
        let closing = self.1.clone();
        // A full pipeline has earlier appends in flight, and its caller gets no other error for them.
        self.1.call(Access::Writes, async move {
            Ok(Ticket(Owned::new(pipeline.append(payload).await?.shared()), closing))
        })
    }

    fn flush(&self) -> PyResult<Call> {
        let pipeline = Arc::clone(self.0.get()?);
        Ok(self.1.wait(Access::Writes, async move { Ok(pipeline.flush().await?) }))
    }
}

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Ticket(Owned<Shared<loglog::Ticket>>, Closing);

#[pymethods]
impl Ticket {
    fn result(&self) -> PyResult<Call> {
        let ticket = self.0.get()?.clone();
        Ok(self.1.wait(Access::Writes, async { Ok(Appended::from(ticket.await?)) }))
    }
}

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Cursor(pub(crate) Exclusive<loglog::Cursor, Offset>);

#[pymethods]
impl Cursor {
    fn at(&self) -> PyResult<u64> {
        Ok(self.0.summary()?.get())
    }

    fn save(&self, entry: &Entry) -> PyResult<Call> {
        let entry = entry.place.clone();
        self.0.call(Access::Writes, |cursor| async move {
            cursor.lock().await.save(&entry).await.map_err(Failure::of_change)
        })
    }
}

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Writer(pub(crate) Exclusive<loglog::NamedWriter, Option<u64>>);

#[pymethods]
impl Writer {
    fn last(&self) -> PyResult<Option<u64>> {
        Ok(self.0.summary()?)
    }

    fn append(&self, first: Option<u64>, last: u64, value: &Bound<'_, PyAny>) -> PyResult<Call> {
        let payload = payload(value)?;
        self.0.call(Access::Writes, |writer| async move {
            let positions = first.unwrap_or(last)..=last;
            Ok(writer.lock().await.append_range(positions, payload).await?.map(Appended::from))
        })
    }
}

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Lease(pub(crate) Exclusive<loglog::Lease<Client>, Option<(Offset, Instant)>>);

#[pymethods]
impl Lease {
    fn held(&self) -> PyResult<Option<u64>> {
        Ok(self
            .0
            .summary()?
            .filter(|(_, until)| Instant::now() < *until)
            .map(|(token, _)| token.get()))
    }

    fn acquire(&self) -> PyResult<Call> {
        self.0.call(
            Access::Writes,
            |lease| async move { Ok(lease.lock().await.acquire().await?.get()) },
        )
    }

    fn try_acquire(&self) -> PyResult<Call> {
        self.0.call(Access::Writes, |lease| async move {
            Ok(lease.lock().await.try_acquire().await?.map(Offset::get))
        })
    }

    fn renew(&self) -> PyResult<Call> {
        self.0.call(Access::Writes, |lease| async move {
            Ok(lease.lock().await.renew().await?.map(Offset::get))
        })
    }

    fn release(&self) -> PyResult<Call> {
        self.0.call(Access::Writes, |lease| async move {
            let mut value = lease.lock().await;
            *lock(&lease.summary) = None;
            Ok(value.release().await?)
        })
    }
}
