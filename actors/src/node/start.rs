//! Node start: puts the actors together.
//!
//! Owns:   the order in which a node comes up, and who is given what.
//! Never:  serves; what happens once all of them run is in the parent module.

use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use futures_util::future::LocalBoxFuture;
use loglog_core::membership::Reached;
use loglog_core::payloads::upload::UploadLimits;
use loglog_ingress::limits::BACKLOG;
use loglog_ingress::limits::client::DISK_JOBS_QUOTA;
use loglog_platform::Listener;
use loglog_proto::{Index, RaftId};
use loglog_runtime::backoff::Restart;
use loglog_runtime::faults::Faults;
use loglog_runtime::registry::Registry;
use loglog_runtime::seldom::Seldom;
use loglog_runtime::stats::State;
use loglog_runtime::supervisor::Supervisor;
use loglog_runtime::thread::Thread;
use loglog_runtime::workers;
use loglog_storage::DataDir;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use slog::{Logger, info, warn};
use tokio::sync::mpsc::unbounded_channel;

use super::{GROUP_TIMEOUT, Node, NodeError, NodeOptions, release};
use crate::access::Access;
use crate::admin::Admin;
use crate::admin::watch::Watch;
use crate::connection::client_socket::{ClientSockets, UnixSocket};
use crate::connection::disk_jobs::DiskJobs;
use crate::connection::listener::{self, Connections};
use crate::connection::local_port::LocalPort;
use crate::connection::quotas::Quotas;
use crate::connection::services::{Services, Surveys};
use crate::failure::{Fatal, RecoveryError};
use crate::log::read_waiters::{self, ReadWaiters};
use crate::log::storage_group::{GroupParts, Opened, StorageGroup};
use crate::log::upload_buffer::{self, UploadBuffer};
use crate::measures::Measures;
use crate::messages::{ConsensusSlot, FetcherSlot};
use crate::node::first_start::{form, open_peer_port};
use crate::node::genesis::{peer_address, reached_at, reached_beside};
use crate::node::trimmer::Trimmer;
use crate::node::{descriptors, formation};
use crate::peer::links::{LinkParts, Links};
use crate::peer::pace::Pace;
use crate::peer::parts::PeerParts;
use crate::peer::port::PeerPort;
use crate::peer::{PeerIdentity, SharedIdentity, socket};
use crate::repair::check::DamageCheck;
use crate::repair::snapshot::ReceiverParts;
use crate::settings::NodeSettings;
use crate::state::NodeState;
use crate::tree::{self, permanent};
use crate::view::LogView;

/// How long an upload waits for its append.
const UPLOAD_EXPIRY: Duration = Duration::from_secs(30);
/// How long a starting node waits until all that it recovered is committed again.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(10);

impl Node {
    /// Recovers the log and starts to serve. Must run in an actix system.
    ///
    /// # Errors
    /// [`NodeError`] says what stands in the way; nothing was changed, save by recovery. The
    /// directory and the ports are free again, as after [`Node::serve`].
    pub fn start(
        options: NodeOptions,
        log: Logger,
    ) -> LocalBoxFuture<'static, Result<Self, NodeError>> {
        // Boxed, or each program would compile the start of every actor again.
        Box::pin(Self::start_or_release(options, log))
    }

    async fn start_or_release(options: NodeOptions, log: Logger) -> Result<Self, NodeError> {
        let mut locked = None;
        let started = Self::assemble(options, log, &mut locked).await;
        if let (Err(_), Some(dir)) = (&started, locked) {
            release(dir).await;
        }
        started
    }

    /// Puts the directory into `locked` once it has the lock.
    async fn assemble(
        options: NodeOptions,
        log: Logger,
        locked: &mut Option<Arc<DataDir>>,
    ) -> Result<Self, NodeError> {
        let began = Instant::now();
        let consensus = options.consensus();
        let (access, door) = Access::new(&options.settings, options.reloads.clone(), &log)?;
        let mut settings = options.settings.clone();
        // A certificate is for one cluster, so a new log is that cluster's.
        settings.cluster.id =
            settings.cluster.id.or_else(|| access.certified_cluster(settings.node.id));
        let settings = &settings;
        if let Some(cluster) = settings.cluster.id.filter(|_| settings.listen.peer.is_some()) {
            access.check_member(settings.node.id, cluster)?;
        }
        let upload_bytes_max = settings.upload.bytes_max.as_usize();
        let connection_bytes_max =
            u32::try_from(settings.connection.bytes_max.get()).unwrap_or(u32::MAX);
        let mut rng = StdRng::from_os_rng();
        let connections_max = descriptors::connections_max(settings)?;
        workers::start().map_err(NodeError::Thread)?;
        let dir = DataDir::lock(Arc::clone(&options.disk), &settings.data.dir)?;
        let dir = Arc::new(dir.with_group_bytes(consensus.group_bytes));
        *locked = Some(Arc::clone(&dir));
        let port = settings.listen.client.map(|address| {
            Listener::bind(address, BACKLOG).map_err(|source| NodeError::Bind { address, source })
        });
        let port = port.transpose()?;
        let address = port.as_ref().and_then(Listener::local_addr);
        let unix = settings.listen.unix.as_ref().map(|path| {
            UnixSocket::bind(path, settings.listen.unix_mode)
                .map_err(|source| NodeError::BindUnix { path: path.clone(), source })
        });
        let sockets = Arc::new(ClientSockets { port, unix: unix.transpose()? });
        let registry = Registry::new(settings.actors.measure);
        let stats = registry.part(tree::NAME, "Node", None, Restart::Never);
        let measures = Arc::new(Measures::new(settings.actors.measure));
        let (supervisor, events) = Supervisor::with_registry(log.clone(), rng.random(), registry);
        let (fatal_sender, mut fatal) = unbounded_channel();
        let fatal_handle = Fatal::new(fatal_sender);
        let net = Thread::start().map_err(NodeError::Thread)?;
        let consensus_thread = net.handle();
        let (view, slot, faults) =
            (Arc::new(LogView::default()), ConsensusSlot::default(), Faults::default());
        let (upload_bytes, waiting_reads, traffic) =
            (Arc::default(), Arc::default(), Arc::default());
        let connections_now: Arc<AtomicU64> = Arc::default();
        let state = Arc::new(NodeState {
            node: settings.node.id,
            version: options.version,
            began,
            identity: OnceLock::new(),
            is_serving: AtomicBool::new(false),
            registry: supervisor.registry().clone(),
            view: Arc::clone(&view),
            traffic: Arc::clone(&traffic),
            measures: Arc::clone(&measures),
            connections: Arc::clone(&connections_now),
            upload_bytes: Arc::clone(&upload_bytes),
            waiting_reads: Arc::clone(&waiting_reads),
            faults: faults.clone(),
            are_faults_allowed: settings.debug.faults,
            access: Arc::clone(&access),
            clients: settings.listen.client,
            keep: settings.keep.clone(),
            config: options.config.clone(),
            log: options.log_control.clone(),
        });
        let watch = Watch::begin(Arc::clone(&state), options.health.clone(), log.clone());
        // Before anything takes time: it tells how the start goes.
        let admin = match settings.listen.admin {
            Some(address) => Some(
                Admin::start(address, Arc::clone(&state), log.clone())
                    .map_err(|source| NodeError::BindAdmin { address, source })?,
            ),
            None => None,
        };
        if let Some(admin) = &admin {
            info!(log, "the admin endpoint answers"; "admin" => %admin.address());
        }
        let fetcher = FetcherSlot::default();

        let uploads = {
            let limits = UploadLimits {
                bytes_max: upload_bytes_max,
                client_bytes_max: connection_bytes_max as usize,
                expiry_ms: u64::try_from(UPLOAD_EXPIRY.as_millis()).unwrap_or(u64::MAX),
            };
            let (slot, faults, bytes) = (slot.clone(), faults.clone(), Arc::clone(&upload_bytes));
            let (view, fetcher) = (Arc::clone(&view), fetcher.clone());
            supervisor.spawn(
                permanent(upload_buffer::NAME, "UploadBuffer"),
                &net.handle(),
                move || {
                    let (view, fetcher) = (Arc::clone(&view), fetcher.clone());
                    UploadBuffer::new(
                        limits,
                        slot.clone(),
                        view,
                        fetcher,
                        faults.clone(),
                        Arc::clone(&bytes),
                    )
                },
            )
        };
        let waiters = {
            let (view, faults) = (Arc::clone(&view), faults.clone());
            supervisor.spawn(
                permanent(read_waiters::NAME, "ReadWaiters"),
                &net.handle(),
                move || ReadWaiters::new(Arc::clone(&view), faults.clone()),
            )
        };
        faults.enlist(upload_buffer::NAME, &uploads);
        faults.enlist(read_waiters::NAME, &waiters);

        let group = StorageGroup::new(GroupParts {
            dir: Arc::clone(&dir),
            cluster: settings.cluster.id,
            has_peer_port: settings.listen.peer.is_some(),
            tail_bytes: settings.data.tail_bytes_max.as_usize(),
            settings: consensus,
            tick: settings.raft.tick,
            seed: rng.random(),
            supervisor: supervisor.clone(),
            waiters: waiters.clone(),
            uploads: uploads.clone(),
            upload_bytes: Arc::clone(&upload_bytes),
            peers: None,
            here: None,
            slot: slot.clone(),
            view: Arc::clone(&view),
            measures: Arc::clone(&measures),
            fatal: fatal_handle.clone(),
            faults: faults.clone(),
            consensus_thread,
            log: log.clone(),
        });
        let mut group = group.map_err(NodeError::Thread)?;
        let (whole, installs) = unbounded_channel();
        let pace = Pace::new(settings.peers.bulk_bytes_per_second.get());
        let admin_address = admin.as_ref().map(Admin::address);
        let client_address = reached_at(settings.advertise.client.as_ref(), address);
        let port = |cluster, incarnation, segment_bytes_max| {
            let (id, address) =
                (RaftId::new(settings.node.id, incarnation), peer_address(settings));
            let admin_address = admin_address.map(|admin| reached_beside(&address, admin));
            let others = settings.cluster.nodes.iter().filter(|node| node.id != settings.node.id);
            let mut identity = PeerIdentity::new(cluster, id, segment_bytes_max, address);
            identity.free_min = Some(consensus.free_min);
            identity.client_address.clone_from(&client_address);
            identity.admin_address = admin_address.flatten().unwrap_or_default();
            identity.configure(others.map(|node| (node.id, node.peer.clone())).collect());
            identity.patience = socket::patience(settings.raft.tick, consensus.election_ticks);
            identity.access = Arc::clone(&access);
            access.set_cluster(cluster);
            let identity = Arc::new(identity);
            let links = Arc::new(Links::new(LinkParts {
                identity: Arc::clone(&identity),
                consensus: slot.clone(),
                view: Arc::clone(&view),
                traffic: Arc::clone(&traffic),
                supervisor: supervisor.clone(),
                thread: net.handle(),
                faults: faults.clone(),
            }));
            PeerPort::new(PeerParts {
                identity,
                consensus: slot.clone(),
                view: Arc::clone(&view),
                supervisor: supervisor.clone(),
                thread: net.handle(),
                next: Arc::default(),
                links,
                slots: Arc::default(),
                refusals: Arc::default(),
                uploads: uploads.clone(),
                fetcher: fetcher.clone(),
                traffic: Arc::clone(&traffic),
                pace: pace.clone(),
                turns: Arc::default(),
                lending: Arc::default(),
                began: Instant::now(),
                faults: faults.clone(),
            })
        };
        let mut peers = None;
        if !dir.is_formed()? {
            // Before anybody hears of this node: what has segments and no `meta` is no new node.
            dir.check_new()?;
            peers = form(settings, &dir, port, &mut rng, (&sockets, &view, &access), &log).await?;
        }
        let known = dir.peek().map_err(RecoveryError::Open)?;
        if known.node != settings.node.id {
            let (path, expected, found) = (settings.data.dir.clone(), settings.node.id, known.node);
            return Err(NodeError::OtherNode { path, expected, found });
        }
        let mut peers = peers.unwrap_or_else(|| {
            // Whatever is configured since, the cluster keeps its segment limit (S35).
            port(known.cluster, known.incarnation, known.segment_bytes_max)
        });
        peers.know(&known.membership);
        let recalled = peers.identity().recall(&dir).await;
        for address in recalled.map_err(|failure| RecoveryError::Open(failure.into()))? {
            warn!(log, "cluster.nodes names an outdated address, which is ignored: remove it. If a \
                member is there again, delete the file `spent` in data.dir and restart";
                "address" => address);
        }
        // Set once, here.
        let _ = state.identity.set(Arc::clone(peers.identity()));
        let is_alone = !known.membership.voters.is_empty() && known.membership.is_alone();
        if is_alone && names_self_and_others(settings) && known.membership.index == Index::new(1) {
            warn!(
                log,
                "cluster.nodes names other nodes, but this log was made by this node alone. \
                Take them in with `loglog members add`, or start with an empty directory"
            );
        }
        // Before the log is recovered: where that takes the others' help, they ask back here (S22).
        match open_peer_port(&mut peers, settings) {
            Ok(()) => {}
            // It can serve all the same; only nobody can be taken in.
            Err(NodeError::NoPeerPort) if is_alone => {}
            Err(error @ NodeError::BindPeer { .. }) if is_alone => {
                warn!(log, "cannot listen for other nodes: none can join this one until it is \
                    restarted"; "error" => %error)
            }
            Err(error) => return Err(error),
        }
        let Opened { state: meta, end } = tokio::select! {
            opened = open(&mut group, peers.identity()) => opened?,
            never = formation::turn_away(&sockets, &view, &access) => match never {},
        };
        let identity = Arc::clone(peers.identity());
        let receiver = ReceiverParts {
            identity: Arc::clone(&identity),
            consensus: slot.clone(),
            dir: Arc::clone(&dir),
            whole,
            pace: pace.clone(),
            traffic: Arc::clone(&traffic),
            fatal: fatal_handle,
            faults: faults.clone(),
        };
        // What a static cluster is configured with stands; any other node says where it is reached.
        let here = (!names_self_and_others(settings)
            && (settings.listen.peer.is_some() || address.is_some()))
        .then(|| {
            let client = identity.client_address.clone();
            (
                Reached {
                    address: identity.address.clone(),
                    is_told: settings.advertise.peer.is_some(),
                },
                Reached { address: client, is_told: settings.advertise.client.is_some() },
            )
        });
        let (found, suspects) = unbounded_channel();
        let damage_check = Arc::new(DamageCheck::new(
            Arc::clone(&view),
            Arc::clone(&identity),
            Arc::clone(&measures),
            found,
            log.clone(),
        ));
        let reached = peers.start(&meta.membership, receiver);
        group.set_peers(reached, Arc::clone(&damage_check), here.clone());
        group.run();
        // From here on there is a writer: who gives this start up must not leave the directory to
        // another node while that one may write (S13).
        let running = Running(Some(Arc::clone(&dir)));
        // A client that knew more of the log before a restart is not to be told that it ends
        // earlier. (A panic meanwhile is seen to once the node serves: then clients wait instead.)
        let began_waiting = Instant::now();
        while is_alone && view.committed() < end && began_waiting.elapsed() < COMMIT_TIMEOUT {
            if let Ok(reason) = fatal.try_recv() {
                // A member that hangs keeps the directory.
                if tokio::time::timeout(GROUP_TIMEOUT, group.stop(true)).await.is_ok() {
                    running.seen_to();
                }
                return Err(NodeError::Disk(reason));
            }
            actix_rt::time::sleep(Duration::from_millis(1)).await;
        }

        let services = Arc::new(Services {
            state: Arc::clone(&state),
            identity,
            client_address: here.map(|(_, client)| client),
            uploads: uploads.clone(),
            waiters: waiters.clone(),
            consensus: slot,
            surveys: Surveys::default(),
            quotas: Arc::new(Quotas::new(
                upload_bytes_max,
                connection_bytes_max as usize,
                settings.connection.max as usize,
            )),
            scheduler: Arc::default(),
            disk_jobs: Arc::new(DiskJobs::new(DISK_JOBS_QUOTA)),
            connection_bytes_max,
            busy_poll: settings.connection.busy_poll,
            damage_check,
            time_searches: DiskJobs::new(1),
            trim_searches: DiskJobs::new(1),
            refusals: Seldom::default(),
            never_before: settings.keep.never_before,
            data_dir: settings.data.dir.clone(),
        });
        net.handle().spawn(Arc::clone(&services.scheduler).run());
        let connections = Connections::new(supervisor.clone(), net.handle(), connections_max);
        let listener = {
            let (services, connections, sockets) =
                (Arc::clone(&services), connections.clone(), Arc::clone(&sockets));
            supervisor.spawn(permanent(listener::NAME, "Listener"), &net.handle(), move || {
                listener::Listener::new(
                    Arc::clone(&sockets),
                    Arc::clone(&services),
                    connections.clone(),
                )
            })
        };
        faults.enlist(listener::NAME, &listener);
        let local = LocalPort::new(connections.clone(), Arc::clone(&services));
        let trimmer = Trimmer::spawn(&settings.keep, &services, &supervisor, &net);
        state.set_serving(true);
        stats.set_state(State::Running);
        running.seen_to();
        Ok(Self {
            state,
            admin,
            services,
            listener,
            local,
            connections,
            uploads,
            waiters,
            trimmer,
            group,
            dir,
            installs,
            suspects,
            identity: Arc::clone(peers.identity()),
            repairing: None,
            repairing_online: None,
            lease: None,
            events,
            fatal,
            family: tree::family(rng),
            stats,
            _watch: watch,
            address,
            net,
            _door: door,
            log,
        })
    }
}

/// A storage group that nobody has yet who would stop it: if none comes, its directory stays locked
/// for as long as this process lives.
struct Running(Option<Arc<DataDir>>);

impl Running {
    fn seen_to(mut self) {
        self.0 = None;
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        std::mem::forget(self.0.take());
    }
}

/// Recovers the log; where it is damaged, once the other nodes have repaired it (S10).
async fn open(group: &mut StorageGroup, identity: &SharedIdentity) -> Result<Opened, NodeError> {
    loop {
        match group.recover(None).await {
            Ok(opened) => return Ok(opened),
            Err(refused) => match group.repairer(&refused, None, identity) {
                Some(repairer) => group.trimmed_elsewhere = repairer.run().await?,
                None => return Err(refused.into()),
            },
        }
    }
}

fn names_self_and_others(settings: &NodeSettings) -> bool {
    let nodes = &settings.cluster.nodes;
    nodes.len() > 1 && nodes.iter().any(|node| node.id == settings.node.id)
}
