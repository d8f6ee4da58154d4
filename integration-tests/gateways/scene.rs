//! The daemons, the bucket and the clients of one run.

use std::net::IpAddr;
use std::rc::Rc;
use std::time::Duration;

use loglog_client::{Client, Holds};
use loglog_sim::cluster::{client_machine, endpoints};
use loglog_sim::faults::{Cluster, RESTART, Undo};
use loglog_sim::{Machine, Process, World};
use tokio::time::{Instant, sleep, timeout};

use crate::bucket::Bucket;
use crate::clients::kafka::{Link, Target};
use crate::clients::{Caller, http};
use crate::daemons;
use crate::model::{Checked, Model};
use crate::shape::{FREE_MIN, SEGMENT, Shape};

/// Within this, daemons without faults must do what they are asked.
pub(crate) const CALM_MAX: Duration = Duration::from_secs(120);
const LOOK_INTERVAL: Duration = Duration::from_millis(100);

pub(crate) struct Scene {
    pub(crate) world: World,
    pub(crate) shape: Shape,
    pub(crate) cluster: Cluster,
    pub(crate) bucket: Bucket,
    pub(crate) model: Rc<Model>,
    pub(crate) log: Client,
    /// Those that have not ended.
    clients: Vec<Running>,
    started: u32,
}

struct Running {
    name: String,
    machine: Machine,
    process: Process<Checked>,
}

/// A client of so many daemons. It stays with the first log that it finds there.
pub(crate) fn connect(daemons: u32) -> Client {
    Client::builder().endpoints(endpoints(1..=daemons)).connect_lazily().unwrap()
}

impl Scene {
    /// Returns once all gateways serve.
    pub(crate) async fn begin(world: World, shape: Shape) -> Checked<Self> {
        world.transcript().add(&format!("{shape:?}"));
        let mut scene = Self {
            cluster: daemons::cluster(&world, &shape),
            bucket: Bucket::new(&world),
            log: connect(shape.daemons),
            world,
            shape,
            model: Rc::new(Model { daemons: shape.daemons, ..Model::default() }),
            clients: Vec::new(),
            started: 0,
        };
        scene.bucket.start();
        scene.heal().await;
        scene.until_healthy().await?;
        Ok(scene)
    }

    pub(crate) fn tell(&self, line: &str) {
        self.world.transcript().add(line);
    }

    /// Ends the faults of the daemons and the lines between them.
    pub(crate) async fn heal(&mut self) {
        self.cluster.heal().await;
        (0..self.cluster.nodes.len()).for_each(|at| self.resize_disk(at, self.shape.disks[at]));
    }

    pub(crate) fn resize_disk(&self, at: usize, bytes: u64) {
        self.cluster.nodes[at].machine().disk().set_space(Some(bytes + FREE_MIN));
    }

    pub(crate) fn caller(&self, name: &str) -> Caller {
        Caller {
            name: name.to_owned(),
            model: Rc::clone(&self.model),
            chance: self.world.chance(name),
            transcript: self.world.transcript().clone(),
        }
    }

    /// For the story's own requests.
    pub(crate) fn link(&self, name: &str) -> Link {
        Link::new(self.caller(name), Target::Any, 30)
    }

    /// Runs a client on a machine of its own.
    pub(crate) fn start<F>(&mut self, name: &str, client: impl FnOnce(Caller) -> F)
    where
        F: Future<Output = Checked> + 'static,
    {
        self.started += 1;
        let machine = client_machine(&self.world, self.started);
        let process = machine.run(client(self.caller(name)));
        self.clients.push(Running { name: name.to_owned(), machine, process });
    }

    pub(crate) async fn kill_clients(&mut self) {
        for client in self.clients.drain(..) {
            client.machine.kill().await;
        }
    }

    pub(crate) fn client_addresses(&self) -> Vec<IpAddr> {
        self.clients.iter().map(|it| it.machine.address()).collect()
    }

    /// Lets time pass, and fails as soon as a client or a daemon does.
    pub(crate) async fn pass(&mut self, time: Duration) -> Checked {
        let until = Instant::now() + time;
        while Instant::now() < until {
            sleep(LOOK_INTERVAL).await;
            self.cluster.undo_due().await;
            let mut ended = Ok(());
            self.clients.retain_mut(|it| {
                let end = it.process.ended().map(|end| ended = ended.clone().and(end));
                end.is_none()
            });
            ended?;
            for at in 0..self.cluster.nodes.len() {
                match self.cluster.nodes[at].ended().await {
                    None => {}
                    // Another program has taken the space that a cut had just freed (S5).
                    Some(Err(why)) if why.contains("zeros") && why.contains("no storage space") => {
                        self.cluster.undo_after(RESTART, Undo::Off(at));
                    }
                    Some(end) => return Err(format!("ended: a daemon, with {end:?}")),
                }
            }
        }
        Ok(())
    }

    /// Waits until `lack` finds nothing. Otherwise what it has found is a violation of this `kind`.
    pub(crate) async fn until(
        &mut self,
        kind: &str,
        lack: impl AsyncFn(&Self) -> Option<String>,
    ) -> Checked {
        let began = Instant::now();
        while let Some(lack) = lack(self).await {
            if began.elapsed() > CALM_MAX {
                return Err(format!(
                    "{kind}: {lack}, after {CALM_MAX:?}. {}",
                    self.describe().await
                ));
            }
            self.pass(5 * LOOK_INTERVAL).await?;
        }
        Ok(())
    }

    /// Waits until every client has got something done from now on.
    pub(crate) async fn until_all_progress(&mut self) -> Checked {
        let since = Instant::now();
        self.until("stuck", async |scene| {
            let done_at = scene.model.done_at.borrow();
            let mut names = scene.clients.iter().map(|it| &it.name);
            let stuck = names.find(|it| done_at.get(*it).is_none_or(|at| *at < since));
            stuck.map(|name| format!("{name} gets nothing done"))
        })
        .await
    }

    pub(crate) async fn until_clients_end(&mut self) -> Checked {
        let running = async |scene: &Self| Some(format!("{} runs", scene.clients.first()?.name));
        self.until("stuck", running).await
    }

    pub(crate) async fn until_healthy(&mut self) -> Checked {
        self.until("unwell", Self::trouble).await
    }

    /// The first thing that a gateway or the leader's status has to report.
    pub(crate) async fn trouble(&self) -> Option<String> {
        for id in 1..=self.shape.daemons {
            for &port in self.shape.gateways {
                let said = http::health(id, port).await;
                if said != "ready" {
                    return Some(format!("{} says: {said}", daemons::address(id, port)));
                }
            }
        }
        match self.log.status_with_troubles().await {
            Ok((_, troubles)) => troubles.first().map(|it| format!("status says: {it}")),
            Err(error) => Some(error.to_string()),
        }
    }

    pub(crate) async fn holds(&self) -> Checked<Holds> {
        let holds = timeout(CALM_MAX, self.log.holds()).await.map_err(|it| it.to_string());
        let holds = holds.and_then(|it| it.map_err(|error| error.to_string()));
        holds.map_err(|why| format!("stuck: the log tells no holds: {why}"))
    }

    /// Whether the disks may refuse a write of one segment.
    pub(crate) fn is_full(&self, holds: &Holds) -> bool {
        let reserve = holds.holds.iter().map(|it| it.reserve_bytes).max().unwrap_or(0);
        holds.free_bytes <= reserve + self.shape.scale * SEGMENT
    }

    /// For a violation's text.
    pub(crate) async fn describe(&self) -> String {
        let log = self.holds().await.map(|it| Self::describe_log(&it));
        let mut told = vec![log.unwrap_or_else(|it| it)];
        for &port in self.shape.gateways {
            told.push(format!("Port {port}: {}", http::health(1, port).await));
        }
        let status = self.log.status_with_troubles().await;
        told.extend(status.into_iter().flat_map(|it| it.1).map(|it| format!("Status: {it}")));
        told.join(". ")
    }

    pub(crate) fn describe_log(holds: &Holds) -> String {
        let Holds { holds, start, end, free_bytes, least_free_bytes, .. } = holds;
        let each: Vec<_> =
            holds.iter().map(|it| (&it.name, it.hold.get(), it.live_bytes)).collect();
        format!(
            "The log has {start}..{end} and {free_bytes} bytes free, {least_free_bytes} on the \
             fullest disk, and the holds {each:?}"
        )
    }
}
