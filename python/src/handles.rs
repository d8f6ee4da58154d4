//! The objects that a log hands out. `loglog/_sync.py` describes them.

use std::sync::Arc;

use futures_util::future::{FutureExt as _, Shared};
use futures_util::stream::{BoxStream, Stream, StreamExt as _};
use loglog::{Client, Offset};
use pyo3::prelude::*;
use tokio::sync::{Mutex, MutexGuard};

use crate::call::Call;
use crate::error::Failure;
use crate::process::Owned;
use crate::values::{Appended, Entry, Received, payload};

/// A value that one call at a time may change.
pub(crate) struct Exclusive<T>(Owned<Arc<Mutex<T>>>);

impl<T> Exclusive<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(Owned::new(Arc::new(Mutex::new(value))))
    }

    fn share(&self) -> Result<Arc<Mutex<T>>, Failure> {
        self.0.get().cloned()
    }

    fn idle(&self) -> Result<MutexGuard<'_, T>, Failure> {
        self.0
            .get()?
            .try_lock()
            .map_err(|_| Failure::new("another call uses this object: wait for it"))
    }
}

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Entries(Exclusive<BoxStream<'static, Result<loglog::Entry, Failure>>>);

impl Entries {
    pub(crate) fn new(
        entries: impl Stream<Item = Result<loglog::Entry, Failure>> + Send + 'static,
    ) -> Self {
        Self(Exclusive::new(entries.fuse().boxed()))
    }
}

#[pymethods]
impl Entries {
    fn next(&self) -> PyResult<Call> {
        let entries = self.0.share()?;
        Ok(Call::new(
            async move { Ok(entries.lock().await.next().await.transpose()?.map(Received)) },
        ))
    }
}

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Pipeline(pub(crate) Owned<Arc<loglog::Pipeline>>);

#[pymethods]
impl Pipeline {
    fn append(&self, value: &Bound<'_, PyAny>) -> PyResult<Call> {
        let (pipeline, payload) = (Arc::clone(self.0.get()?), payload(value)?);
        Ok(Call::new(
            async move { Ok(Ticket(Owned::new(pipeline.append(payload).await?.shared()))) },
        ))
    }

    fn flush(&self) -> PyResult<Call> {
        let pipeline = Arc::clone(self.0.get()?);
        Ok(Call::new(async move { Ok(pipeline.flush().await?) }))
    }
}

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Ticket(Owned<Shared<loglog::Ticket>>);

#[pymethods]
impl Ticket {
    fn result(&self) -> PyResult<Call> {
        let ticket = self.0.get()?.clone();
        Ok(Call::new(async { Ok(Appended::from(ticket.await?)) }))
    }
}

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Cursor(pub(crate) Exclusive<loglog::Cursor>);

#[pymethods]
impl Cursor {
    fn at(&self) -> PyResult<u64> {
        Ok(self.0.idle()?.at().get())
    }

    fn save(&self, entry: &Entry) -> PyResult<Call> {
        let (cursor, entry) = (self.0.share()?, entry.place.clone());
        Ok(Call::new(
            async move { cursor.lock().await.save(&entry).await.map_err(Failure::of_change) },
        ))
    }
}

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Writer(pub(crate) Exclusive<loglog::NamedWriter>);

#[pymethods]
impl Writer {
    fn last(&self) -> PyResult<Option<u64>> {
        Ok(self.0.idle()?.last())
    }

    fn append(&self, first: Option<u64>, last: u64, value: &Bound<'_, PyAny>) -> PyResult<Call> {
        let (writer, payload) = (self.0.share()?, payload(value)?);
        Ok(Call::new(async move {
            let positions = first.unwrap_or(last)..=last;
            Ok(writer.lock().await.append_range(positions, payload).await?.map(Appended::from))
        }))
    }
}

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Lease(pub(crate) Exclusive<loglog::Lease<Client>>);

#[pymethods]
impl Lease {
    fn held(&self) -> PyResult<Option<u64>> {
        Ok(self.0.idle()?.held().map(Offset::get))
    }

    fn acquire(&self) -> PyResult<Call> {
        let lease = self.0.share()?;
        Ok(Call::new(async move { Ok(lease.lock().await.acquire().await?.get()) }))
    }

    fn try_acquire(&self) -> PyResult<Call> {
        let lease = self.0.share()?;
        Ok(Call::new(async move { Ok(lease.lock().await.try_acquire().await?.map(Offset::get)) }))
    }

    fn renew(&self) -> PyResult<Call> {
        let lease = self.0.share()?;
        Ok(Call::new(async move { Ok(lease.lock().await.renew().await?.map(Offset::get)) }))
    }

    fn release(&self) -> PyResult<Call> {
        let lease = self.0.share()?;
        Ok(Call::new(async move { Ok(lease.lock().await.release().await?) }))
    }
}
