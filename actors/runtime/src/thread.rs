//! Runs actors on a thread that ends with its owner. On a simulated machine, the thread is a
//! future that the machine polls beside its other threads.

use std::cell::Cell;
use std::ffi::CString;
use std::io;
use std::sync::mpsc;
use std::time::Duration;

use actix_rt::{Arbiter, ArbiterHandle, System, SystemRunner};
use futures_util::future::LocalBoxFuture;
use loglog_platform::machine;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinHandle;
use tokio::task::LocalSet;

/// Limits the wait for a thread's end. That takes milliseconds, unless the thread hangs.
const END_TIMEOUT: Duration = Duration::from_secs(1);

thread_local! {
    /// Dropped when its thread ends, and so after all of the thread's tasks.
    static ALIVE: Cell<Option<mpsc::Sender<()>>> = const { Cell::new(None) };
}

/// Starts the actor system that a node runs in, on this thread.
///
/// # Errors
/// The process has too few file descriptors or too little memory.
pub fn start_system() -> io::Result<SystemRunner> {
    let runtime = new_runtime()?;
    Ok(System::with_tokio_rt(|| runtime))
}

fn new_runtime() -> io::Result<Runtime> {
    Builder::new_current_thread().enable_all().build()
}

/// A thread for actors. Dropping it blocks until it ends, for `END_TIMEOUT` at most. Then the
/// ports and files of its tasks are free for the next node.
#[derive(Debug)]
pub struct Thread {
    handle: ThreadHandle,
    /// A simulated thread has no sender: its machine could not run while we block.
    alive: mpsc::Receiver<()>,
}

/// Starts tasks on a thread.
#[derive(Clone, Debug)]
pub struct ThreadHandle(Kind);

#[derive(Clone, Debug)]
enum Kind {
    Arbiter(ArbiterHandle),
    Simulated(UnboundedSender<Command>),
}

enum Command {
    Run(Box<dyn FnOnce() + Send>),
    Stop,
}

impl Thread {
    /// `top` and `perf` show the first 15 bytes of `name`.
    ///
    /// # Errors
    /// The system allows no further thread, or file descriptor.
    pub fn start(name: &str) -> io::Result<Self> {
        let (sender, alive) = mpsc::channel();
        let Some(machine) = machine::here() else {
            let name = CString::new(name)?;
            let arbiter = Arbiter::try_with_tokio_rt(move || {
                loglog_platform::name_thread(&name);
                ALIVE.set(Some(sender));
                new_runtime()
            })?;
            return Ok(Self { handle: arbiter.handle().into(), alive });
        };
        let (commands, receiver) = unbounded_channel();
        machine.start_thread(Box::pin(run_simulated(receiver)));
        Ok(Self { handle: ThreadHandle(Kind::Simulated(commands)), alive })
    }

    pub fn handle(&self) -> ThreadHandle {
        self.handle.clone()
    }

    /// Ends it after its current work, and does not wait.
    pub fn stop(&self) {
        match &self.handle.0 {
            Kind::Arbiter(arbiter) => drop(arbiter.stop()),
            Kind::Simulated(commands) => drop(commands.send(Command::Stop)),
        }
    }
}

impl Drop for Thread {
    fn drop(&mut self) {
        self.stop();
        let _ = self.alive.recv_timeout(END_TIMEOUT);
    }
}

impl From<ArbiterHandle> for ThreadHandle {
    fn from(arbiter: ArbiterHandle) -> Self {
        Self(Kind::Arbiter(arbiter))
    }
}

impl ThreadHandle {
    /// Runs `work` there, where it may start tasks that stay on that thread; `work` is dropped if
    /// the thread has ended.
    pub fn run(&self, work: impl FnOnce() + Send + 'static) {
        let work: Box<dyn FnOnce() + Send> = Box::new(work);
        match &self.0 {
            Kind::Arbiter(arbiter) => drop(arbiter.spawn_fn(work)),
            Kind::Simulated(commands) => drop(commands.send(Command::Run(work))),
        }
    }

    /// Starts a task there; it is dropped if the thread has ended.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.run(|| drop(spawn_here(task)));
    }
}

/// Starts a task on this thread. It is boxed, since tokio's code for a task is compiled for each
/// type of future.
pub fn spawn_here<T: 'static>(task: impl Future<Output = T> + 'static) -> JoinHandle<T> {
    let task: LocalBoxFuture<'static, T> = Box::pin(task);
    actix_rt::spawn(task)
}

/// What an arbiter does on a thread of the operating system.
async fn run_simulated(mut commands: UnboundedReceiver<Command>) {
    let work = async {
        while let Some(Command::Run(work)) = commands.recv().await {
            work();
        }
    };
    LocalSet::new().run_until(work).await;
}
