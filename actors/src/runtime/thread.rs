//! Thread: one that actors run on, and that ends with its owner. On a simulated machine it is a
//! future that the machine polls beside its other threads.

use std::io;

use actix_rt::{Arbiter, ArbiterHandle, System, SystemRunner};
use loglog_platform::machine;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::LocalSet;

/// Starts the actor system that a node runs in, on this thread.
///
/// # Errors
/// The process has too few file descriptors or too little memory.
pub fn start_system() -> io::Result<SystemRunner> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    Ok(System::with_tokio_rt(|| runtime))
}

/// A thread for actors. Dropped, it ends after what it does just now.
#[derive(Debug)]
pub(crate) struct Thread(ThreadHandle);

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
    /// # Errors
    /// The system allows no further thread, or file descriptor.
    pub(crate) fn start() -> io::Result<Self> {
        let Some(machine) = machine::here() else {
            return Ok(Self(Arbiter::try_new()?.handle().into()));
        };
        let (commands, receiver) = unbounded_channel();
        machine.start_thread(Box::pin(run_simulated(receiver)));
        Ok(Self(ThreadHandle(Kind::Simulated(commands))))
    }

    pub(crate) fn handle(&self) -> ThreadHandle {
        self.0.clone()
    }

    /// Ends it after what it does just now.
    pub(crate) fn stop(&self) {
        match &self.0.0 {
            Kind::Arbiter(arbiter) => drop(arbiter.stop()),
            Kind::Simulated(commands) => drop(commands.send(Command::Stop)),
        }
    }
}

impl Drop for Thread {
    fn drop(&mut self) {
        self.stop();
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
    pub(crate) fn run(&self, work: impl FnOnce() + Send + 'static) {
        match &self.0 {
            Kind::Arbiter(arbiter) => drop(arbiter.spawn_fn(work)),
            Kind::Simulated(commands) => drop(commands.send(Command::Run(Box::new(work)))),
        }
    }

    /// Starts a task there; it is dropped if the thread has ended.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.run(|| drop(actix_rt::spawn(task)));
    }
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
