//! A replicated service below `loglog/_service.py`, which has the state and carries out the steps.

use std::io::Read as _;
use std::sync::{Arc, Mutex};

use loglog::service::untyped::{self, SavedState, Step};
use loglog::{Client, Offset, ServiceError, ServiceOptions};
use pyo3::IntoPyObjectExt as _;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::call::{Call, lock};
use crate::error::Failure;
use crate::message_pack;
use crate::process::Owned;
use crate::values::payload;

type Output = Py<PyAny>;

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Link(Owned<untyped::Link<Output>>);

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Feed(Owned<Arc<tokio::sync::Mutex<untyped::Feed<Output>>>>);

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Command(Owned<Mutex<untyped::Command<Output>>>);

pub(crate) fn saved(state: &Bound<'_, PyAny>) -> PyResult<SavedState> {
    let mut saved = SavedState::default();
    saved.push(payload(state)?);
    Ok(saved)
}

pub(crate) async fn open(
    log: Client,
    name: String,
    first: SavedState,
    options: ServiceOptions,
) -> Result<(Link, Feed), Failure> {
    let (link, feed) = untyped::Link::open(&log, &name, first, options).await?;
    Ok((Link(Owned::new(link)), Feed(Owned::new(Arc::new(feed.into())))))
}

/// The value as every replica will get it.
#[pyfunction]
pub(crate) fn round_trip<'py>(value: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>> {
    message_pack::decode(value.py(), &message_pack::encode(value)?)
}

impl Link {
    fn call<T, E, F>(&self, with: impl FnOnce(untyped::Link<Output>) -> F) -> PyResult<Call>
    where
        T: for<'py> IntoPyObject<'py> + Send + 'static,
        Failure: From<E>,
        F: Future<Output = Result<T, E>> + Send + 'static,
    {
        let call = with(self.0.get()?.clone());
        Ok(Call::new(async { Ok(call.await?) }))
    }
}

#[pymethods]
impl Link {
    fn ready(&self) -> PyResult<Call> {
        self.call(|link| async move { link.ready().await })
    }

    fn propose(&self, command: &Bound<'_, PyAny>) -> PyResult<Call> {
        let command = message_pack::encode(command)?;
        self.call(|link| async move { link.propose(command).await })
    }

    fn catch_up(&self) -> PyResult<Call> {
        self.call(|link| async move { link.catch_up().await })
    }

    fn version(&self) -> PyResult<u64> {
        Ok(self.0.get()?.version())
    }

    fn changed_since(&self, version: u64) -> PyResult<Call> {
        self.call(|link| async move { link.changed_since(version).await })
    }

    fn snapshot(&self) -> PyResult<Call> {
        self.call(|link| async move { link.snapshot().await.map(Offset::get) })
    }

    fn trouble(&self) -> PyResult<Option<String>> {
        Ok(self.0.get()?.trouble())
    }

    /// Raises if the replica has stopped, and in the child of a fork.
    fn check(&self) -> PyResult<()> {
        Ok(self.0.get()?.check().map_err(Failure::from)?)
    }

    /// In a child it does nothing.
    fn close(&self) {
        self.0.get().into_iter().for_each(|link| link.stop(ServiceError::Closed));
    }
}

/// A step as Python gets it: a list of commands, a snapshot with its offset, or `None` for the
/// request to write one.
struct NextStep(Step<Output>);

impl<'py> IntoPyObject<'py> for NextStep {
    type Target = PyAny;
    type Output = Bound<'py, PyAny>;
    type Error = PyErr;

    fn into_pyobject(self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        match self.0 {
            Step::Apply(commands) => {
                let commands = commands.into_iter().map(|it| Command(Owned::new(it.into())));
                commands.collect::<Vec<_>>().into_bound_py_any(py)
            }
            Step::Restore(at, mut saved) => {
                let bytes = PyBytes::new_with(py, saved.unread(), |to| Ok(saved.read_exact(to)?))?;
                (at.get(), bytes).into_bound_py_any(py)
            }
            Step::Snapshot => py.None().into_bound_py_any(py),
        }
    }
}

impl Feed {
    /// Only between two steps.
    fn with(&self, work: impl FnOnce(&mut untyped::Feed<Output>)) -> PyResult<()> {
        work(&mut *self.0.get()?.try_lock().map_err(Failure::new)?);
        Ok(())
    }
}

#[pymethods]
impl Feed {
    fn next(&self) -> PyResult<Call> {
        let feed = Arc::clone(self.0.get()?);
        Ok(Call::new(async move { Ok(NextStep(feed.lock().await.next().await?)) }))
    }

    fn save(&self, state: &Bound<'_, PyAny>) -> PyResult<()> {
        let state = saved(state)?;
        self.with(|feed| feed.save(Ok(state)))
    }

    fn fail_to_save(&self, why: String) -> PyResult<()> {
        self.with(|feed| feed.save(Err(why)))
    }

    fn fail_to_restore(&self, at: u64, why: String) -> PyResult<()> {
        self.with(|feed| feed.stop(ServiceError::Restore { at: Offset::new(at), why }))
    }

    fn fail_to_decode(&self, at: u64, why: String) -> PyResult<()> {
        self.with(|feed| feed.stop(ServiceError::Decode { at: Offset::new(at), why }))
    }

    fn fail_to_apply(&self, at: u64, why: String) -> PyResult<()> {
        self.with(|feed| feed.stop(ServiceError::Apply { at: Offset::new(at), why }))
    }

    fn close(&self) {
        // It fails in a child, and while a step is awaited. Then dropping the feed does the same.
        drop(self.with(|feed| feed.stop(ServiceError::Closed)));
    }
}

#[pymethods]
impl Command {
    #[getter]
    fn at(&self) -> PyResult<u64> {
        Ok(lock(self.0.get()?).at.get())
    }

    fn decode<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        let bytes = lock(self.0.get()?).bytes.clone();
        message_pack::decode(py, &bytes)
    }

    fn answer(&self, output: Output) -> PyResult<()> {
        lock(self.0.get()?).answer(output);
        Ok(())
    }
}
