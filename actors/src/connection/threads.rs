//! The threads that serve clients' sockets. Each has a scheduler, a dispatcher and read waiters.

use std::io;
use std::sync::Arc;

use loglog_ingress::{Scheduler, socket_threads};
use loglog_platform::machine;
use loglog_runtime::supervisor::Supervisor;
use loglog_runtime::thread::{Thread, ThreadHandle};

use super::dispatcher::{self, Dispatcher, DispatcherParts};
use super::lane::ReadyLanes;
use crate::log::read_waiters::{self, WaitersHandle};
use crate::messages::ConsensusSlot;
use crate::settings::NodeSettings;
use crate::state::NodeState;
use crate::tree::permanent;

/// What the connections of one thread share.
pub(crate) struct SocketThread {
    pub(super) handle: ThreadHandle,
    pub(super) scheduler: Arc<Scheduler>,
    pub(super) ready: Arc<ReadyLanes>,
    pub(crate) waiters: WaitersHandle,
}

/// How many threads a node starts for sockets. With none, they use the thread of consensus.
pub(crate) fn own_threads(settings: &NodeSettings) -> usize {
    let has_sockets = settings.listen.client.is_some() || settings.listen.unix.is_some();
    // A simulation must not depend on the machine that runs it.
    let is_real = machine::here().is_none();
    socket_threads(settings.network.threads, has_sockets && is_real)
}

/// Starts the threads, which end when they are dropped, and the actors of each.
pub(crate) fn start(
    settings: &NodeSettings,
    consensus_thread: &Thread,
    supervisor: &Supervisor,
    consensus: &ConsensusSlot,
    state: &Arc<NodeState>,
) -> io::Result<(Vec<Thread>, Vec<Arc<SocketThread>>)> {
    let own = (1..=own_threads(settings)).map(|number| Thread::start(&format!("sockets-{number}")));
    let own = own.collect::<io::Result<Vec<_>>>()?;
    let serving = own.iter().chain(own.is_empty().then_some(consensus_thread));
    let equip = |(number, thread): (usize, &Thread)| {
        let name =
            |kind: &str| if number == 1 { kind.to_owned() } else { format!("{kind}-{number}") };
        let (handle, scheduler) = (thread.handle(), Arc::new(Scheduler::sharing_its_thread()));
        handle.spawn(Arc::clone(&scheduler).run());
        let parts = DispatcherParts {
            name: name(dispatcher::NAME),
            ready: Arc::default(),
            counter: Arc::default(),
            consensus: consensus.clone(),
            state: Arc::clone(state),
            busy_poll: settings.connection.busy_poll,
        };
        let (ready, child) = (Arc::clone(&parts.ready), permanent(&parts.name, "Dispatcher"));
        let dispatcher = supervisor.spawn(child, &handle, move || Dispatcher::new(parts.clone()));
        state.faults.enlist(&name(dispatcher::NAME), &dispatcher);
        let waiters = WaitersHandle::spawn(&name(read_waiters::NAME), &handle, supervisor, state);
        Arc::new(SocketThread { handle, scheduler, ready, waiters })
    };
    let serving = (1..).zip(serving).map(equip).collect();
    Ok((own, serving))
}
