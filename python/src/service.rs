//! A replicated service below `loglog/_service.py`, which has the state and carries out the steps.

use std::io::Read as _;
use std::sync::{Arc, Mutex};

use loglog::service::untyped::{self, SavedState, Step};
use loglog::{Client, Offset, ServiceError, ServiceOptions};
use pyo3::IntoPyObjectExt as _;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyString};

use crate::call::{Call, lock};
use crate::digest::Digest;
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
    version: u32,
    first: SavedState,
    options: ServiceOptions,
) -> Result<(Link, Feed), Failure> {
    let (link, feed) = untyped::Link::open(&log, &name, version, first, options).await?;
    Ok((Link(Owned::new(link)), Feed(Owned::new(Arc::new(feed.into())))))
}

/// A plain value as MessagePack.
#[pyfunction]
pub(crate) fn encode<'py>(value: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyBytes>> {
    Ok(PyBytes::new(value.py(), &message_pack::encode(value)?))
}

#[pyfunction]
pub(crate) fn decode<'py>(py: Python<'py>, bytes: &[u8]) -> PyResult<Bound<'py, PyAny>> {
    message_pack::decode(py, bytes)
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
        let command = payload(command)?;
        self.call(|link| async move { link.propose(command).await })
    }

    fn catch_up(&self) -> PyResult<Call> {
        self.call(|link| async move { link.catch_up().await })
    }

    fn changes(&self) -> PyResult<u64> {
        Ok(self.0.get()?.changes())
    }

    fn changed_since(&self, changes: u64) -> PyResult<Call> {
        self.call(|link| async move { link.changed_since(changes).await })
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

    fn close(&self) -> PyResult<Call> {
        self.call(|link| async move { link.close().await })
    }

    /// In a child it does nothing.
    fn release(&self) {
        self.0.get().into_iter().for_each(untyped::Link::release);
    }
}

/// A step as Python gets it: a list of commands, or a tuple of the step's name and its arguments.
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
            Step::Restore(at, saved) => {
                ("restore", at.get(), bytes(py, saved)?).into_bound_py_any(py)
            }
            Step::Migrate(version, old) => {
                ("migrate", version, bytes(py, old)?).into_bound_py_any(py)
            }
            Step::Reveal => ("reveal",).into_bound_py_any(py),
            Step::Digest => ("digest",).into_bound_py_any(py),
            Step::Snapshot => ("snapshot",).into_bound_py_any(py),
        }
    }
}

fn bytes(py: Python<'_>, mut saved: SavedState) -> PyResult<Bound<'_, PyBytes>> {
    PyBytes::new_with(py, saved.unread(), |to| Ok(saved.read_exact(to)?))
}

/// A text says why there are no bytes.
fn saved_or_why(state: &Bound<'_, PyAny>) -> PyResult<Result<SavedState, String>> {
    match state.cast::<PyString>() {
        Ok(why) => Ok(Err(why.to_string_lossy().into_owned())),
        Err(_) => saved(state).map(Ok),
    }
}

impl Feed {
    /// Only between two steps.
    fn with<T>(&self, work: impl FnOnce(&mut untyped::Feed<Output>) -> T) -> PyResult<T> {
        Ok(work(&mut *self.0.get()?.try_lock().map_err(Failure::new)?))
    }
}

#[pymethods]
impl Feed {
    fn next(&self) -> PyResult<Call> {
        let feed = Arc::clone(self.0.get()?);
        Ok(Call::new(async move { Ok(NextStep(feed.lock().await.next().await?)) }))
    }

    fn is_strict(&self) -> PyResult<bool> {
        self.with(|feed| feed.is_strict())
    }

    fn note_output(&self, at: u64, digest: &Digest) -> PyResult<()> {
        self.with(|feed| feed.note_output(Offset::new(at), &digest.0))
    }

    fn note_unknown_field(&self, at: u64) -> PyResult<()> {
        self.with(|feed| feed.note_unknown_field(Offset::new(at)))
    }

    fn compare(&self, digest: Option<&Digest>) -> PyResult<()> {
        self.with(|feed| feed.compare(digest.map(|it| it.0)))
    }

    fn save(&self, digest: Option<&Digest>, state: &Bound<'_, PyAny>) -> PyResult<()> {
        let state = saved_or_why(state)?;
        self.with(|feed| feed.save(digest.map(|it| it.0)).finish(state))
    }

    fn migrate(&self, state: &Bound<'_, PyAny>) -> PyResult<()> {
        let state = saved_or_why(state)?;
        self.with(|feed| feed.migrate(state))
    }

    fn fail_to_restore(&self, at: u64, why: String) -> PyResult<()> {
        self.with(|feed| feed.stop(ServiceError::Restore { at: Offset::new(at), why }))
    }

    fn fail_to_decode(&self, at: u64, number: u32, why: String) -> PyResult<()> {
        self.with(|feed| feed.stop_at(number, ServiceError::Decode { at: Offset::new(at), why }))
    }

    fn fail_to_apply(&self, at: u64, number: u32, why: String) -> PyResult<()> {
        self.with(|feed| feed.stop_at(number, ServiceError::Apply { at: Offset::new(at), why }))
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

    #[getter]
    fn number(&self) -> PyResult<u32> {
        Ok(lock(self.0.get()?).number)
    }

    #[getter]
    fn is_of_older_release(&self) -> PyResult<bool> {
        Ok(lock(self.0.get()?).is_of_older_release)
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
