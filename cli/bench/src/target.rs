//! What is measured: the log at `--endpoints`, or nodes of the bench's own.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use loglog::units::parse_duration;
use loglog_bench_kit::disk::{self, Disk};
use loglog_cli_common::admin;
use loglog_cli_common::connect::{Endpoints, stop};
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::signals;
use loglog_client::{Client, Offset};

use crate::nodes::{OwnNodes, Plan};
use crate::probe::Probe;

/// How long nodes may take to form a cluster, or to recover a log.
const STARTING: Duration = Duration::from_secs(120);

#[derive(clap::Args, Clone, Debug)]
pub(crate) struct Where {
    /// Start this many nodes on this machine and measure them, instead of the log at --endpoints.
    /// They and their data are removed at the end
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=7))]
    pub(crate) nodes: Option<u16>,

    /// The directory below which --nodes keep their data [default: .]. Without --nodes: a directory
    /// on the node's disk, to measure it as well
    #[arg(long, value_name = "DIR")]
    pub(crate) data: Option<PathBuf>,

    /// Configuration of --nodes, like loglogd's --set: `--set 'segment.bytes_max=256 MiB'`
    #[arg(long, value_name = "KEY=VALUE", requires = "nodes")]
    pub(crate) set: Vec<String>,

    /// How long the client polls for an answer without sleeping, if one request is in flight. For
    /// the node use --set 'connection.busy_poll=100 us'
    #[arg(long, value_name = "TIME", default_value = "0 s", value_parser = parse_duration)]
    pub(crate) busy_poll: Duration,

    /// Admin endpoints of the nodes, separated by commas, to measure the nodes' use of resources.
    /// Not needed with --nodes
    #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',', conflicts_with = "nodes")]
    pub(crate) admin: Vec<String>,

    /// Append also to a log that has data. Its readers get the bench's entries, and its retention
    /// may trim real ones for them
    #[arg(long, conflicts_with = "nodes")]
    pub(crate) even_with_data: bool,
}

#[derive(Debug)]
pub(crate) struct Target {
    busy_poll: Duration,
    at: Endpoints,
    admins: Vec<String>,
    /// A directory on the disk to measure.
    data: Option<PathBuf>,
    own: Option<OwnNodes>,
}

impl Where {
    /// As [`Self::measure_reading`], for `work` that appends.
    pub(crate) async fn measure<T>(
        &self,
        at: &Endpoints,
        work: impl AsyncFnOnce(&mut Target) -> Outcome<T>,
    ) -> Outcome<T> {
        let checked = async |target: &mut Target| {
            self.check_may_append(target).await?;
            work(target).await
        };
        self.measure_reading(at, checked).await
    }

    /// Refuses a log that has data, or has had some, since no entry can be taken out again.
    pub(crate) async fn check_may_append(&self, target: &Target) -> Outcome {
        if self.nodes.is_some() || self.even_with_data {
            return Ok(());
        }
        let log = target.client().await?.with_service_entries();
        let is_trimmed = log.ends().await.map_err(|error| stop(&error))?.start > Offset::ZERO;
        let why = match log.entries(..).next().await {
            None if !is_trimmed => return Ok(()),
            Some(Err(error)) if error.is_retryable() => return Err(stop(&error)),
            Some(Err(error)) => format!("it cannot be read, and may have data ({error})"),
            Some(Ok(_)) | None => "it has entries, gateways or services".to_owned(),
        };
        Err(Stop::failed(format!(
            "nothing was appended to the log at --endpoints, since {why}. Measure a new node with \
             --nodes 1 --data DIR. If the bench's entries may stay in this log, and reach its \
             readers, add --even-with-data"
        )))
    }

    /// Opens the target, lets `work` measure it, and closes it in any case, also after an
    /// interrupt.
    pub(crate) async fn measure_reading<T>(
        &self,
        at: &Endpoints,
        work: impl AsyncFnOnce(&mut Target) -> Outcome<T>,
    ) -> Outcome<T> {
        signals::listen_without_limit();
        let whole = async {
            let mut target = self.open(at).await?;
            let result = work(&mut target).await;
            let closed = target.close().await;
            let result = result?;
            closed.map(|()| result)
        };
        // Dropping the nodes kills their processes and removes their files.
        tokio::select! {
            biased;
            () = signals::asked() => Err(Stop::failed("interrupted")),
            result = whole => result,
        }
    }

    async fn open(&self, at: &Endpoints) -> Outcome<Target> {
        let Some(nodes) = self.nodes else {
            let (admins, data) = (self.admin.clone(), self.data.clone());
            return Ok(Target {
                busy_poll: self.busy_poll,
                at: at.clone(),
                admins,
                data,
                own: None,
            });
        };
        let plan = Plan { nodes, set: self.set.clone(), patience: STARTING };
        let data = self.data.as_deref().unwrap_or(Path::new("."));
        let own = OwnNodes::start(plan, data).await?;
        let (busy_poll, at) = (self.busy_poll, Endpoints::of(""));
        let mut target = Target { busy_poll, at, admins: Vec::new(), data: None, own: Some(own) };
        target.learn().await?;
        Ok(target)
    }
}

impl Target {
    /// A client with connections of its own.
    pub(crate) async fn client(&self) -> Outcome<Client> {
        let client = self.at.connect_as(|builder| builder.busy_poll(self.busy_poll));
        client.await.map_err(|failure| match failure {
            Stop::Failure(Exit::Unavailable, message) => Stop::new(
                Exit::Unavailable,
                format!("{message}; or use --nodes 1 to measure a new node"),
            ),
            other => other,
        })
    }

    /// A node's address, for benches that do not use the client.
    pub(crate) fn address(&self) -> Outcome<String> {
        let first = self.at.list().next().unwrap_or_default();
        if first.starts_with("unix:") {
            let message = format!(
                "this bench needs a node's host:port, not {first}: see --endpoints or --nodes"
            );
            return Err(Stop::new(Exit::Usage, message));
        }
        Ok(first.to_owned())
    }

    /// A directory on the disk that is written to.
    pub(crate) fn data_or_here(&self) -> &Path {
        self.data.as_deref().unwrap_or(Path::new("."))
    }

    /// Stops the bench's own nodes, in order or with kill -9.
    pub(crate) async fn end(&mut self, kill: bool) -> Outcome {
        match &mut self.own {
            Some(own) if kill => own.kill(),
            Some(own) => own.stop().await?,
            None => {}
        }
        Ok(())
    }

    /// Starts them again. Returns the time until one answered a linearizable request.
    pub(crate) async fn start_again(&mut self) -> Outcome<Duration> {
        let began = Instant::now();
        let Some(own) = &mut self.own else { return Ok(Duration::ZERO) };
        own.start_again().await?;
        self.at = Endpoints::of(&own.endpoints());
        let answering = async { self.client().await?.end().await.map_err(|error| stop(&error)) };
        answering.await?;
        let took = began.elapsed();
        self.learn().await?;
        Ok(took)
    }

    /// Measures what the nodes use, if their admin endpoints are known.
    pub(crate) fn probe(&self) -> Probe {
        Probe::new(self.admins.clone())
    }

    /// The speed of the disk, if it may be measured.
    pub(crate) fn disk(&self) -> Outcome<Option<Disk>> {
        self.data.as_deref().map(disk::measure).transpose().map_err(Stop::failed)
    }

    /// The client address of each member, and whether it leads.
    pub(crate) async fn members(&self) -> Outcome<Vec<(String, bool)>> {
        let client = self.client().await?;
        let welcome = client.welcome().await.map_err(|error| stop(&error))?;
        let leads = |node| welcome.leader == Some(node);
        Ok(welcome
            .members
            .iter()
            .map(|member| (member.address.clone(), leads(member.node)))
            .collect())
    }

    /// Notes the addresses of our own nodes, and waits until all are ready.
    async fn learn(&mut self) -> Outcome {
        let Some(own) = &self.own else { return Ok(()) };
        self.at = Endpoints::of(&own.endpoints());
        self.admins = own.admins();
        self.data = Some(own.folder().to_owned());
        let deadline = Instant::now() + STARTING;
        for node in &self.admins {
            loop {
                let answer = admin::get(node, "/health/ready")?;
                if answer["ready"].as_bool() == Some(true) {
                    break;
                }
                if Instant::now() > deadline {
                    let why = answer["why"].as_str().unwrap_or("it does not say why");
                    return Err(Stop::new(
                        Exit::Unavailable,
                        format!("the nodes of the bench are not ready: {why}"),
                    ));
                }
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        }
        Ok(())
    }

    async fn close(mut self) -> Outcome {
        match &mut self.own {
            Some(own) => own.stop().await,
            None => Ok(()),
        }
    }
}
