//! The Rust replica below `loglog/_replica.py`, which reads the log, checks its history, and keeps
//! the snapshot file.
//!
//! Python code must not run below native code. So the state of this replica is a queue, from which
//! Python takes the entries and applies them itself.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use loglog::{ApplyError, Client, Entry, Offset, ReplicaOptions, StateMachine};
use pyo3::prelude::*;
use tokio::sync::{OwnedMutexGuard, watch};

use crate::call::{Call, lock};
use crate::closing::{Access, Closing};
use crate::error::Failure;
use crate::process::Owned;
use crate::values::{Received, payload};

/// How many bytes of log may wait for Python, plus one entry. Each stop discards what was read
/// ahead, so this is several reads.
const QUEUED_BYTES_MAX: u64 = 4 << 20;

/// How many entries Python applies before other asyncio tasks get a turn.
const BATCH_ENTRIES: usize = 512;

#[derive(Default)]
struct ReplicaInbox {
    entries: Arc<Mutex<VecDeque<Entry>>>,
    /// Python's state, between its methods and the snapshot file.
    snapshot: Mutex<Option<Bytes>>,
}

impl ReplicaInbox {
    fn is_full(&self) -> bool {
        let entries = lock(&self.entries);
        let ends = entries.front().zip(entries.back());
        ends.is_some_and(|(first, last)| (last.end - first.offset).get() >= QUEUED_BYTES_MAX)
    }
}

impl StateMachine for ReplicaInbox {
    fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError> {
        lock(&self.entries).push_back(entry.clone());
        Ok(())
    }

    fn snapshot(&self, to: &mut dyn Write) -> io::Result<()> {
        match lock(&self.snapshot).take() {
            Some(state) if lock(&self.entries).is_empty() => to.write_all(&state),
            _ => Err(io::Error::other("it lacks entries that were read: catch up first")),
        }
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let mut state = Vec::new();
        from.read_to_end(&mut state)?;
        *lock(&self.snapshot) = Some(state.into());
        Ok(())
    }
}

/// `None` once it is closed.
type Open = Option<loglog::Replica<Client, ReplicaInbox>>;

#[pyclass(frozen, module = "loglog._native")]
pub(crate) struct Replica {
    replica: Owned<Arc<tokio::sync::Mutex<Open>>>,
    entries: Owned<Arc<Mutex<VecDeque<Entry>>>>,
    is_closed: Owned<watch::Sender<bool>>,
    /// Of its log.
    closing: Closing,
}

fn closed() -> Failure {
    Failure::new("the replica is closed: open it again")
}

impl Replica {
    /// Returns the replica, its offset, and the state in its snapshot.
    pub(crate) async fn restore(
        log: Client,
        snapshot: Option<PathBuf>,
        from: Offset,
        closing: Closing,
    ) -> Result<(Self, u64, Option<Vec<u8>>), Failure> {
        let options = ReplicaOptions { snapshot, from, ..ReplicaOptions::default() };
        let replica = loglog::Replica::restore(log, ReplicaInbox::default(), options).await?;
        let state = lock(&replica.state().snapshot).take().map(Vec::from);
        let entries = Owned::new(Arc::clone(&replica.state().entries));
        let at = replica.at().get();
        let replica = Owned::new(Arc::new(tokio::sync::Mutex::new(Some(replica))));
        let is_closed = Owned::new(watch::Sender::new(false));
        Ok((Self { replica, entries, is_closed, closing }, at, state))
    }

    /// A call that needs the log, and so ends when that is closed.
    fn read<T, F>(
        &self,
        with: impl FnOnce(OwnedMutexGuard<Open>) -> F + Send + 'static,
    ) -> PyResult<Call>
    where
        T: for<'py> IntoPyObject<'py> + Send + 'static,
        F: Future<Output = Result<T, Failure>> + Send + 'static,
    {
        let replica = Arc::clone(self.replica.get()?);
        let address = Arc::as_ptr(&replica).addr();
        let reading = async move { with(replica.lock_owned().await).await };
        Ok(self.closing.call(Access::Reads, reading)?.locking(address))
    }

    fn call<T, F>(
        &self,
        with: impl FnOnce(OwnedMutexGuard<Open>) -> F + Send + 'static,
    ) -> PyResult<Call>
    where
        T: for<'py> IntoPyObject<'py> + Send + 'static,
        F: Future<Output = Result<T, Failure>> + Send + 'static,
    {
        let replica = Arc::clone(self.replica.get()?);
        let address = Arc::as_ptr(&replica).addr();
        Ok(Call::new(async move { with(replica.lock_owned().await).await }).locking(address))
    }
}

#[pymethods]
impl Replica {
    /// Raises in the child of a fork.
    fn check_process(&self) -> PyResult<()> {
        Ok(self.replica.get().map(|_| ())?)
    }

    /// Fills the queue. Returns the offset that the queue reaches, and the log's end.
    fn fetch(&self) -> PyResult<Call> {
        self.read(|mut open| async move {
            let replica = open.as_mut().ok_or_else(closed)?;
            let end = replica.catch_up_until(ReplicaInbox::is_full).await?;
            Ok((replica.at().get(), end.get()))
        })
    }

    /// Waits for one entry, and queues it.
    fn fetch_next(&self) -> PyResult<Call> {
        self.read(|mut open| async move {
            open.as_mut().ok_or_else(closed)?.next().await?;
            Ok(())
        })
    }

    fn take(&self) -> PyResult<Vec<Received>> {
        let mut entries = lock(self.entries.get()?);
        let count = entries.len().min(BATCH_ENTRIES);
        Ok(entries.drain(..count).map(Received).collect())
    }

    /// `state` must contain every entry that was fetched.
    fn snapshot(&self, state: &Bound<'_, PyAny>) -> PyResult<Call> {
        let state = payload(state)?;
        self.call(|mut open| async move {
            // The thread owns the lock, so a cancelled call cannot let the offset move meanwhile.
            let write = move || -> Result<u64, Failure> {
                let replica = open.as_mut().ok_or_else(closed)?;
                *lock(&replica.state().snapshot) = Some(state);
                Ok(replica.snapshot()?.get())
            };
            tokio::task::spawn_blocking(write).await.map_err(Failure::new)?
        })
    }

    /// Lets a call on another object raise when this replica is closed.
    fn fail_on_close(&self, call: &Call) -> PyResult<()> {
        let mut is_closed = self.is_closed.get()?.subscribe();
        call.fail_on(async move {
            // An error means that the replica was dropped, which closes it, too.
            drop(is_closed.wait_for(|it| *it).await);
            closed()
        })
    }

    fn close(&self) -> PyResult<Call> {
        self.is_closed.get()?.send_replace(true);
        self.call(|mut open| async move {
            *open = None;
            Ok(())
        })
    }
}
