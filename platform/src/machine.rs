//! The machine on which threads and tasks run: that of the operating system, or a simulated one.
//!
//! Code on a simulated machine finds it as tokio's tasks find their runtime, so it is never passed
//! as an argument. Outside a simulation [`here`] is `None`.

use std::cell::RefCell;
use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures_util::future::BoxFuture;
use tokio::task::{AbortHandle, JoinHandle, JoinSet};

pub use crate::simulated::{SimulatedListener, SimulatedSocket};

/// Everything that a thread does.
pub type ThreadBody = Pin<Box<dyn Future<Output = ()>>>;
pub type BlockingWork = Box<dyn FnOnce() + Send>;
pub type Connecting = Pin<Box<dyn Future<Output = io::Result<Arc<dyn SimulatedSocket>>> + Send>>;

/// A simulated machine.
pub trait Machine: Debug + Send + Sync {
    /// Starts a thread. It ends with its body, or with the machine.
    fn start_thread(&self, body: ThreadBody);

    /// Runs `work` outside the machine's threads, some time from now.
    fn run_blocking(&self, work: BlockingWork);

    /// Registers a task of the runtime that must end with the machine.
    fn adopt(&self, task: AbortHandle);

    /// Pending while the machine stands still, and with it the tasks that it has adopted.
    fn poll_awake(&self, task: &Context<'_>) -> Poll<()>;

    /// Connects to `host:port`.
    fn connect(&self, address: &str) -> Connecting;

    /// Listens at an address of this machine. With port 0 the machine chooses one.
    fn listen(&self, address: SocketAddr) -> io::Result<SimulatedListener>;
}

thread_local! {
    static HERE: RefCell<Option<Arc<dyn Machine>>> = const { RefCell::new(None) };
}

/// The simulated machine on which the caller runs.
#[must_use]
pub fn here() -> Option<Arc<dyn Machine>> {
    HERE.with_borrow(Clone::clone)
}

/// Starts a task in tokio's current runtime, on the caller's machine.
pub fn spawn<F>(task: F) -> JoinHandle<F::Output>
where
    F: Future<Output: Send> + Send + 'static,
{
    spawn_boxed(Box::pin(task))
}

/// As [`spawn`], for a task that ends with `set`.
pub fn spawn_in<T: Send + 'static>(
    set: &mut JoinSet<T>,
    task: impl Future<Output = T> + Send + 'static,
) {
    let task: BoxFuture<'static, T> = Box::pin(task);
    match here() {
        Some(machine) => machine.adopt(set.spawn(simulated(&machine, task))),
        None => drop(set.spawn(task)),
    }
}

/// Runs `work` where it may block. `None` if it has panicked, or the runtime or machine has ended.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    let (sender, result) = tokio::sync::oneshot::channel();
    start_blocking(Box::new(move || drop(sender.send(work()))));
    result.await.ok()
}

/// Not generic, so that it is compiled once, and not for each caller.
fn start_blocking(work: BlockingWork) {
    match here() {
        Some(machine) => machine.run_blocking(work),
        None => drop(tokio::task::spawn_blocking(work)),
    }
}

/// Tokio's code for a task is compiled for each type of future. Boxed, there is one type for each
/// type of result.
fn spawn_boxed<T: Send + 'static>(task: BoxFuture<'static, T>) -> JoinHandle<T> {
    let Some(machine) = here() else { return tokio::spawn(task) };
    let task = tokio::spawn(simulated(&machine, task));
    machine.adopt(task.abort_handle());
    task
}

fn simulated<T: 'static>(
    machine: &Arc<dyn Machine>,
    task: BoxFuture<'static, T>,
) -> BoxFuture<'static, T> {
    let mut task = OnMachine::new(Arc::clone(machine), task);
    Box::pin(std::future::poll_fn(move |context| {
        ready!(task.machine.poll_awake(context));
        Pin::new(&mut task).poll(context)
    }))
}

/// A future that runs on a simulated machine, and so does its destructor.
#[derive(Debug)]
pub struct OnMachine<F: ?Sized> {
    machine: Arc<dyn Machine>,
    /// `None` once it is done.
    future: Option<Pin<Box<F>>>,
}

impl<F: ?Sized> OnMachine<F> {
    pub fn new(machine: Arc<dyn Machine>, future: Pin<Box<F>>) -> Self {
        Self { machine, future: Some(future) }
    }
}

impl<F: Future + ?Sized> Future for OnMachine<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<F::Output> {
        let _here = Here::enter(&self.machine);
        let future = self.future.as_mut().expect("not polled again once it is done");
        let polled = future.as_mut().poll(task);
        if polled.is_ready() {
            self.future = None;
        }
        polled
    }
}

impl<F: ?Sized> Drop for OnMachine<F> {
    fn drop(&mut self) {
        let _here = Here::enter(&self.machine);
        self.future = None;
    }
}

/// While it lives, this thread runs on the machine.
#[derive(Debug)]
pub struct Here {
    before: Option<Arc<dyn Machine>>,
}

impl Here {
    #[must_use]
    pub fn enter(machine: &Arc<dyn Machine>) -> Self {
        Self { before: HERE.replace(Some(Arc::clone(machine))) }
    }
}

impl Drop for Here {
    fn drop(&mut self) {
        HERE.set(self.before.take());
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    #[derive(Debug, Default)]
    struct Fake {
        tasks: Mutex<Vec<AbortHandle>>,
    }

    impl Machine for Fake {
        fn start_thread(&self, _body: ThreadBody) {}

        fn run_blocking(&self, _work: BlockingWork) {}

        fn adopt(&self, task: AbortHandle) {
            self.tasks.lock().unwrap().push(task);
        }

        fn poll_awake(&self, _: &Context<'_>) -> Poll<()> {
            Poll::Ready(())
        }

        fn connect(&self, _address: &str) -> Connecting {
            Box::pin(async { Err(io::ErrorKind::ConnectionRefused.into()) })
        }

        fn listen(&self, _address: SocketAddr) -> io::Result<SimulatedListener> {
            Err(io::ErrorKind::AddrInUse.into())
        }
    }

    /// Notes whether its destructor ran on a machine.
    struct Dropped(Arc<Mutex<Option<bool>>>);

    impl Drop for Dropped {
        fn drop(&mut self) {
            *self.0.lock().unwrap() = Some(here().is_some());
        }
    }

    #[tokio::test]
    async fn tasks_of_a_machine_stay_on_it_and_end_with_it() {
        assert!(here().is_none());
        let (machine, dropped) = (Arc::new(Fake::default()), Arc::new(Mutex::new(None)));
        let inner = Dropped(Arc::clone(&dropped));
        let first = async {
            let second = async {
                let _inner = inner;
                std::future::pending::<()>().await;
            };
            (spawn(async { here().is_some() }).await.unwrap(), spawn(second))
        };
        let (is_there, second) = OnMachine::new(machine.clone(), Box::pin(first)).await;
        assert!(is_there && here().is_none());
        tokio::task::yield_now().await;
        machine.tasks.lock().unwrap().iter().for_each(AbortHandle::abort);
        assert!(second.await.unwrap_err().is_cancelled());
        assert_eq!(*dropped.lock().unwrap(), Some(true));
    }
}
