//! The handle of a service with the user's types, and the task that applies its commands.

use std::any::Any;
use std::fmt;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, PoisonError, RwLock};

use bytes::Bytes;
use loglog_platform::machine;
use loglog_proto::Offset;

use super::Service;
use super::error::{ProposeError, ServiceError};
use super::feed::{Command, Feed, Step};
use super::link::Link;
use super::options::ServiceOptions;
use super::saved::SavedState;
use crate::client::Client;

/// After a step with so many commands, the runtime's other tasks get a turn.
const LONG_STEP: usize = 64;
/// A snapshot up to this size is read once before it replaces the last one. A larger one would
/// double the memory, and most states were small before.
const CHECKED_BYTES_MAX: usize = 16 << 20;

/// A handle of one replica of a [`Service`]. Clones share the replica, which follows the log in the
/// background until the last one is dropped. That happens in the runtime that has opened it, or
/// without one on the client's own thread.
pub struct Replicated<S: Service> {
    link: Link<S::Output>,
    state: Arc<RwLock<S>>,
}

impl<S: Service> Clone for Replicated<S> {
    fn clone(&self) -> Self {
        Self { link: self.link.clone(), state: Arc::clone(&self.state) }
    }
}

impl<S: Service> fmt::Debug for Replicated<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Replicated").field(&self.link).finish()
    }
}

impl<S: Service> Replicated<S> {
    /// Opens the service with this `name`, and returns once the replica has caught up. If the log
    /// has no such service, it is created with the state `first`.
    ///
    /// # Errors
    /// The log fails, or this program cannot read the service's snapshot or apply its commands.
    pub async fn open(log: &Client, name: &str, first: S) -> Result<Self, ServiceError> {
        Self::open_with(log, name, first, ServiceOptions::default()).await
    }

    /// As [`Replicated::open`], with options.
    ///
    /// # Errors
    /// As [`Replicated::open`].
    pub async fn open_with(
        log: &Client,
        name: &str,
        first: S,
        options: ServiceOptions,
    ) -> Result<Self, ServiceError> {
        let saved = encode_state(&first).map_err(|why| ServiceError::Snapshot { why })?;
        let (link, feed) = Link::open(log, name, saved, options).await?;
        let state = Arc::new(RwLock::new(first));
        log.hub().runtime().spawn(follow(feed, Arc::clone(&state)));
        link.ready().await?;
        Ok(Self { link, state })
    }

    /// Appends a command, and returns what [`Service::apply`] has made of it here.
    ///
    /// If the call is cancelled, the command takes effect once or never. To learn which of the two
    /// is known, use [`ServiceOptions::timeout`] in place of a timeout around the call.
    ///
    /// # Errors
    /// [`ProposeError`] says whether the command takes effect all the same.
    pub async fn propose(&self, command: S::Command) -> Result<S::Output, ProposeError> {
        let wrong = |why| ProposeError::never(ServiceError::Encode { why });
        self.link.propose(encode_command::<S>(&command).map_err(wrong)?).await
    }

    /// Calls `look` with a state that has every command that was committed before this call. So the
    /// read is linearizable. Commands wait while `look` runs.
    ///
    /// # Errors
    /// The replica has stopped, or no leader has answered in time.
    pub async fn read<T>(&self, look: impl FnOnce(&S) -> T) -> Result<T, ServiceError> {
        self.link.catch_up().await?;
        self.read_local(look)
    }

    /// Calls `look` with the state as it is here, which may be old. It has all proposals for which
    /// this replica has returned an output. This works without a leader.
    ///
    /// # Errors
    /// The replica has stopped.
    pub fn read_local<T>(&self, look: impl FnOnce(&S) -> T) -> Result<T, ServiceError> {
        let state = self.state.read().unwrap_or_else(PoisonError::into_inner);
        self.link.check().map(|()| look(&state))
    }

    /// Waits until the state here meets a condition. Several commands may be applied between two
    /// calls of `holds`. It has no timeout, and may be cancelled.
    ///
    /// # Errors
    /// The replica has stopped.
    pub async fn wait_until(&self, mut holds: impl FnMut(&S) -> bool) -> Result<(), ServiceError> {
        loop {
            let version = self.link.version();
            if self.read_local(&mut holds)? {
                return Ok(());
            }
            self.link.changed_since(version).await?;
        }
    }

    /// Writes a snapshot now, although none is due. Returns the offset before which the service
    /// needs no entry any more.
    ///
    /// # Errors
    /// The state cannot be written, or the log fails. The last snapshot stays.
    pub async fn snapshot(&self) -> Result<Offset, ServiceError> {
        self.link.snapshot().await
    }

    /// Why the last snapshot or its trim has failed, if this replica has tried it. The service goes
    /// on, but the log grows. Show this in your health check.
    #[must_use]
    pub fn trouble(&self) -> Option<String> {
        self.link.trouble()
    }

    /// Waits until the replica stops for good, and returns why. Every call then fails with this.
    pub async fn stopped(&self) -> ServiceError {
        self.link.stopped().await
    }
}

/// A command that cannot be read again would stop every replica, so it is refused here.
fn encode_command<S: Service>(command: &S::Command) -> Result<Bytes, String> {
    let mut bytes = Vec::with_capacity(256);
    rmp_serde::encode::write_named(&mut bytes, command).map_err(|error| error.to_string())?;
    rmp_serde::from_slice::<S::Command>(&bytes).map_err(|error| error.to_string())?;
    Ok(bytes.into())
}

fn encode_state<S: Service>(state: &S) -> Result<SavedState, String> {
    let mut saved = SavedState::default();
    caught(|| state.snapshot(&mut saved))?;
    if saved.unread() <= CHECKED_BYTES_MAX {
        let restored = caught(|| S::restore(&mut saved.clone()));
        restored.map_err(|why| format!("its bytes cannot be read again: {why}"))?;
    }
    Ok(saved)
}

/// Runs the user's code, and turns its panic into an error.
fn caught<T, E: fmt::Display>(work: impl FnOnce() -> Result<T, E>) -> Result<T, String> {
    let result = catch_unwind(AssertUnwindSafe(work)).map_err(|panic| describe(&*panic))?;
    result.map_err(|error| error.to_string())
}

fn describe(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    format!("panic: {}", text.or_else(|| panic.downcast_ref().copied()).unwrap_or("no message"))
}

/// Carries out the feed's steps until the replica stops.
async fn follow<S: Service>(mut feed: Feed<S::Output>, state: Arc<RwLock<S>>) {
    while let Ok(step) = feed.next().await {
        match step {
            Step::Apply(mut commands) => {
                apply_all(&feed, &state, &mut commands);
                if commands.len() >= LONG_STEP {
                    tokio::task::yield_now().await;
                }
            }
            Step::Restore(at, saved) => {
                let state = Arc::clone(&state);
                let restoring = machine::blocking(move || caught(|| restore(&state, saved)));
                let Some(restored) = restoring.await else { return };
                if let Err(why) = restored {
                    feed.stop(ServiceError::Restore { at, why });
                }
            }
            Step::Snapshot => {
                let state = Arc::clone(&state);
                let encoding = machine::blocking(move || {
                    encode_state(&*state.read().unwrap_or_else(PoisonError::into_inner))
                });
                let Some(saved) = encoding.await else { return };
                feed.save(saved);
            }
        }
    }
}

/// Local reads go on with the old state meanwhile.
fn restore<S: Service>(state: &RwLock<S>, mut saved: SavedState) -> io::Result<()> {
    let mut other = S::restore(&mut saved)?;
    std::mem::swap(&mut *state.write().unwrap_or_else(PoisonError::into_inner), &mut other);
    Ok(())
}

fn apply_all<S: Service>(
    feed: &Feed<S::Output>,
    state: &RwLock<S>,
    commands: &mut [Command<S::Output>],
) {
    let mut state = state.write().unwrap_or_else(PoisonError::into_inner);
    for command in commands {
        let at = command.at;
        let decoded = caught(|| rmp_serde::from_slice(&command.bytes));
        let applied = decoded.map_err(|why| ServiceError::Decode { at, why }).and_then(|decoded| {
            caught(|| state.apply(decoded)).map_err(|why| ServiceError::Apply { at, why })
        });
        match applied {
            Ok(output) => command.answer(output),
            // Under the lock, since the state may have half of the command.
            Err(why) => return feed.stop(why),
        }
    }
}
