//! Where a client's tasks run: in the caller's tokio runtime, or else on a thread of the client's
//! own. Once a second runtime uses the client, they run on that thread as well: a runtime runs its
//! tasks only while it is waited for, and the callers of the other would wait for ever. What
//! another runtime has taken with it (connections, pipelines) is opened again.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use loglog_platform::machine::{self, Here, Machine};
use tokio::runtime::{Builder, Handle, Id};
use tokio::sync::oneshot;

/// The caller's runtime, or the client's own.
#[derive(Clone, Debug, Default)]
pub(crate) struct Runtime(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    /// The simulated machine of the client. A caller need not know it, such as a task that tokio
    /// started.
    machine: Option<Arc<dyn Machine>>,
    thread: OnceLock<Thread>,
    /// The first caller's.
    first: OnceLock<Home>,
    has_several: AtomicBool,
}

impl Default for Shared {
    fn default() -> Self {
        let machine = machine::here();
        Self { machine, thread: OnceLock::new(), first: OnceLock::new(), has_several: false.into() }
    }
}

/// The runtime in which tasks were started, if any.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Home(Option<Id>);

impl Home {
    pub(crate) fn here() -> Self {
        Self(Handle::try_current().ok().map(|handle| handle.id()))
    }
}

/// A thread that ends when the last handle is dropped.
#[derive(Debug)]
struct Thread {
    handle: Handle,
    _ends: oneshot::Sender<()>,
}

impl Thread {
    fn start() -> std::io::Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let handle = runtime.handle().clone();
        let (ends, ended) = oneshot::channel::<()>();
        let work = move || {
            // Nothing is ever sent here. The sender is dropped.
            let _ = runtime.block_on(ended);
        };
        std::thread::Builder::new().name("loglog-client".to_owned()).spawn(work)?;
        Ok(Self { handle, _ends: ends })
    }
}

impl Runtime {
    fn own(&self) -> &Handle {
        &self
            .0
            .thread
            .get_or_init(|| Thread::start().expect("a thread for the client's tasks"))
            .handle
    }

    /// Returns where the task runs.
    ///
    /// # Panics
    /// If the system cannot start the client's own thread where that is needed.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) -> Home {
        if !self.is_own() {
            let _here = self.0.machine.as_ref().map(Here::enter);
            machine::spawn(task);
            return Home::here();
        }
        self.own().spawn(task);
        Home(Some(self.own().id()))
    }

    /// Whether tasks run on the client's own thread: if the caller has no runtime, or another than
    /// those before it.
    pub(crate) fn is_own(&self) -> bool {
        let (here, shared) = (Home::here(), &self.0);
        let first = *shared.first.get_or_init(|| here);
        if here.0.is_none() || here != first {
            shared.has_several.store(true, Ordering::Relaxed);
        }
        shared.has_several.load(Ordering::Relaxed)
    }

    /// Whether this task runs on the client's own thread.
    pub(crate) fn is_here(&self) -> bool {
        self.0.thread.get().is_some_and(|own| Home::here().0 == Some(own.handle.id()))
    }

    /// Whether tasks that were started in `home` run whenever this caller waits for them.
    pub(crate) fn runs(&self, home: Home) -> bool {
        !self.is_own() || home.0 == Some(self.own().id())
    }

    /// Lets `future` use timers, sockets and tasks in any thread.
    ///
    /// # Panics
    /// As [`Runtime::spawn`].
    pub(crate) async fn within<F: Future>(&self, future: F) -> F::Output {
        let mut future = pin!(future);
        std::future::poll_fn(|context| {
            let _here = self.0.machine.as_ref().map(Here::enter);
            let _runtime = self.is_own().then(|| self.own().enter());
            future.as_mut().poll(context)
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_and_tasks_are_there_for_who_has_none() {
        let runtime = Runtime::default();
        let slept = runtime.within(async {
            tokio::time::sleep(std::time::Duration::from_millis(1)).await;
            tokio::spawn(async { 7 }).await.unwrap()
        });
        assert_eq!(crate::block_on(slept), 7);
    }

    /// Regression: the second of two synchronous wrappers of one client waited for ever.
    #[test]
    fn two_runtimes_may_take_turns() {
        use crate::{Log, MemoryLog};
        let runtime = || Builder::new_current_thread().enable_all().build().unwrap();
        let (log, one, other) = (MemoryLog::new(), runtime(), runtime());
        let within = |future| tokio::time::timeout(std::time::Duration::from_secs(20), future);
        for _ in 0..3 {
            for runtime in [&one, &other] {
                runtime.block_on(async { within(log.append("a")).await.unwrap().unwrap() });
            }
            crate::block_on(log.append("a")).unwrap();
        }
    }

    /// Regression: with a full budget, the second append waited for ever.
    #[test]
    fn a_pipeline_ends_with_its_runtime() {
        use crate::{AppendError, Log, MemoryLog, PipelineOptions};
        let runtime = || Builder::new_current_thread().enable_all().build().unwrap();
        let (log, one) = (MemoryLog::new(), runtime());
        log.pause();
        let pipeline = one.block_on(async {
            let pipeline = log.pipeline(PipelineOptions { bytes_max: 1, ..Default::default() });
            drop(pipeline.append("a").await.unwrap());
            pipeline
        });
        drop(one);
        let waited = std::time::Duration::from_secs(20);
        let append = async { tokio::time::timeout(waited, pipeline.append("b")).await };
        let closed = runtime().block_on(append).expect("it has ended").unwrap_err();
        assert_eq!(closed, AppendError::Closed { may_have_happened: false });
    }

    #[test]
    fn who_has_a_runtime_uses_that() {
        let (runtime, own) = (Builder::new_current_thread().build().unwrap(), Runtime::default());
        let id = runtime.block_on(own.within(async { Handle::current().id() }));
        assert_eq!(id, runtime.handle().id());
        assert!(own.0.thread.get().is_none(), "no thread was needed");
    }
}
