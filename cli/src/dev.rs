//! `loglog dev`: a whole cluster in one process, to try things out. It is not for data that
//! matters.

use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};

use loglog::config::{Effective, Sources};
use loglog::logging::{LevelSpec, LogFormat, Logging};
use loglog_actors::Node;
use loglog_bench_kit::cluster::{Addresses, Layout};
use loglog_cli_common::exit::{Outcome, Stop};
use loglog_cli_common::signals;
use loglog_cli_common::tell;
use loglog_cli_manage::certs;
use loglog_proto::NodeId;
#[cfg(feature = "gateways")]
use loglog_streams::{Options, Server};
use tokio::sync::watch;

/// The same for all such clusters, which other machines cannot reach.
const CLUSTER: &str = "0000109109de0001";
/// Ports of the first node. Those of each next one are 100 higher.
const FIRST_PORT: u16 = 19194;
const PORT_STEP: u16 = 100;

const ACCESS_FILE: &str = "access.toml";
const RIGHTS: &str = r#"[admin]
may = ["read", "append", "trim", "manage"]

[orders]
may = ["append"]

[reports]
may = ["read"]
"#;

#[cfg(feature = "gateways")]
type Origin = loglog_streams::Origin;
#[cfg(not(feature = "gateways"))]
type Origin = String;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Number of nodes
    #[arg(short, long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=7))]
    nodes: u16,

    /// Where the nodes keep their data between runs, one directory each
    #[arg(long, value_name = "DIR", default_value = "./loglog-dev")]
    data: PathBuf,

    /// What the nodes log to standard error
    #[arg(long, value_name = "LEVEL", default_value = "warning")]
    log: LevelSpec,

    /// Also serve streams over HTTP, with a page that shows them (docs/streams.md)
    #[arg(long)]
    streams: bool,

    /// Let pages of this origin use the streams (CORS), or those of all with '*'. May be repeated
    #[arg(long, value_name = "ORIGIN", requires = "streams")]
    allow_origin: Vec<Origin>,

    /// Also serve Kafka's clients at 127.0.0.1:9092 (docs/kafka.md)
    #[arg(long)]
    kafka: bool,

    #[cfg(feature = "gateways")]
    #[arg(skip)]
    topics: loglog_streams::TopicLink,

    /// Encrypt all connections, and make certificates for three clients with different permissions
    // It takes the place of the global --tls DIR, so clap needs the same type.
    #[arg(long, num_args = 0, default_missing_value = "on")]
    tls: Option<PathBuf>,
}

impl Args {
    /// Where certificates and rights lie, if there are any.
    fn certs(&self) -> Option<PathBuf> {
        self.tls.as_ref().map(|_| self.data.join("certs"))
    }

    #[cfg(feature = "gateways")]
    fn streams_options(&self) -> Options {
        let certs = |name| self.certs().map(|dir| dir.join(name));
        Options {
            data: self.data.join("streams"),
            topics: self.kafka.then(|| self.topics.clone()),
            serve_tls: certs("node-1"),
            access: certs(ACCESS_FILE),
            allow_origin: self.allow_origin.clone(),
            ..Options::default()
        }
    }
}

/// Issues all certificates anew. The authority and the access file of an earlier run stay.
fn secure(dir: &Path, nodes: u16) -> Outcome {
    if !dir.join("ca.key").exists() {
        certs::new(dir, CLUSTER.parse().ok())?;
    }
    let hosts = ["localhost", "127.0.0.1"].map(str::to_owned);
    for node in (1..=nodes.into()).filter_map(NodeId::new) {
        certs::issue_node(dir, node, None, &hosts, certs::DAYS)?;
    }
    for client in ["admin", "orders", "reports"] {
        certs::issue_client(dir, client, &[], certs::DAYS)?;
    }
    if dir.join(ACCESS_FILE).exists() {
        return Ok(());
    }
    let token = certs::draw_token("reports");
    certs::write(&dir.join("reports/token"), &format!("{token}\n"), 0o600)?;
    certs::write(&dir.join(ACCESS_FILE), &format!("{RIGHTS}{}\n", certs::token_line(&token)), 0o600)
}

pub(crate) fn run(args: &Args) -> Outcome {
    if (args.kafka || args.streams) && !cfg!(feature = "gateways") {
        return Err(Stop::failed(
            "this build has no gateways: build without --no-default-features",
        ));
    }
    if let Some(dir) = args.certs() {
        secure(&dir, args.nodes)?;
    }
    let logging = Logging::start(LogFormat::Auto, &args.log);
    let system = loglog_actors::start_system();
    let system = system.map_err(|error| Stop::failed(format!("cannot start: {error}")))?;
    system.block_on(serve(args, &logging))
}

async fn serve(args: &Args, logging: &Logging) -> Outcome {
    let mut starts = Vec::new();
    for at in 0..args.nodes {
        let log = logging.logger().new(slog::o!("node" => at + 1));
        starts.push(Node::start(configured(args, at)?.options(Some(logging)), log));
    }
    let mut started: Vec<Node> = Vec::new();
    for node in futures_util::future::join_all(starts).await {
        started.push(node.map_err(|error| Stop::failed(error.to_string()))?);
    }
    #[cfg(not(feature = "gateways"))]
    let streams = None::<String>;
    #[cfg(feature = "gateways")]
    let streams = if args.streams { Some(start_streams(args).await?) } else { None };
    #[cfg(feature = "gateways")]
    if args.kafka {
        start_kafka(args, logging).await?;
    }
    tell(&started, streams.as_deref(), args);
    signals::listen_without_limit();
    let (stop, stopped) = watch::channel(false);
    let serving = started.into_iter().map(|node| {
        let mut stopped = stopped.clone();
        node.serve(async move {
            // The sender lives as long as this process serves.
            let _ = stopped.wait_for(|stopped| *stopped).await;
        })
    });
    actix_rt::spawn(async move {
        signals::asked().await;
        // There may be no receiver, if the nodes have ended by themselves.
        let _ = stop.send(true);
    });
    let results = futures_util::future::join_all(serving).await;
    results
        .into_iter()
        .find_map(Result::err)
        .map_or(Ok(()), |error| Err(Stop::failed(error.to_string())))
}

#[cfg(feature = "gateways")]
async fn connect(args: &Args) -> Outcome<loglog_client::Client> {
    let builder = loglog_client::Client::builder().endpoints(address(0, 0).to_string());
    let builder = args.certs().iter().try_fold(builder, |it, dir| it.tls(dir.join("admin")));
    async { builder?.connect().await }
        .await
        .map_err(|error| loglog_cli_common::connect::stop(&error))
}

/// Returns once the gateway serves.
#[cfg(feature = "gateways")]
async fn start_kafka(args: &Args, logging: &Logging) -> Outcome {
    use loglog_kafka::{GatewayError, Options, Server};

    let loglog_streams::Options { serve_tls, access, .. } = args.streams_options();
    let options = Options {
        data: args.data.join("kafka"),
        serve_tls,
        access,
        topics: args.topics.clone(),
        ..Options::default()
    };
    let failed = |error| match error {
        GatewayError::Listen { address, source } => Stop::failed(format!(
            "cannot listen at {address} ({source}): stop the program there, or leave out --kafka \
             and run `loglog-kafka --listen IP:PORT`"
        )),
        error => Stop::failed(error.to_string()),
    };
    let server =
        Server::new(connect(args).await?, options, logging.logger().clone()).map_err(failed)?;
    let (ready, mut serving) = (server.ready(), server.serve(Box::pin(std::future::pending())));
    tokio::select! {
        ended = &mut serving => return ended.map_err(failed),
        () = ready => {}
    }
    actix_rt::spawn(async {
        if let Err(error) = serving.await {
            tell!("loglog: the gateway for Kafka's clients has ended: {error}");
        }
    });
    Ok(())
}

/// Returns the gateway's URL once it serves.
#[cfg(feature = "gateways")]
async fn start_streams(args: &Args) -> Outcome<String> {
    let failed = |error: loglog_streams::GatewayError| Stop::failed(error.to_string());
    let server =
        Server::new(connect(args).await?, args.streams_options(), loglog_streams::plain_logger())
            .map_err(failed)?;
    let (url, ready) = (server.url(), server.ready());
    let mut serving = Box::pin(server.serve(std::future::pending()));
    tokio::select! {
        Err(error) = &mut serving => return Err(failed(error)),
        () = ready => {}
    }
    actix_rt::spawn(async {
        if let Err(error) = serving.await {
            tell!("loglog: the streams have ended: {error}");
        }
    });
    Ok(url)
}

fn tell(nodes: &[Node], streams: Option<&str>, args: &Args) {
    let endpoints: Vec<String> =
        nodes.iter().filter_map(Node::address).map(|address| address.to_string()).collect();
    let list = endpoints.join(",");
    tell!(
        "{} nodes in this process, data in {}; ctrl-c stops them\n",
        endpoints.len(),
        args.data.display()
    );
    let scheme = if args.tls.is_some() { "https" } else { "http" };
    for (number, (endpoint, node)) in endpoints.iter().zip(nodes).enumerate() {
        let page =
            node.admin_address().map(|page| format!("  {scheme}://{page}/")).unwrap_or_default();
        tell!("  node {}  {endpoint}{page}", number + 1);
    }
    if let Some(streams) = streams {
        tell!("\n  streams, and an example for two windows: {streams}/");
    }
    if args.kafka {
        tell!("\n  for Kafka's clients: bootstrap.servers=127.0.0.1:9092");
        if args.tls.is_some() {
            tell!(
                "  and security.protocol=SSL, with the files in LOGLOG_TLS (docs/operations/kafka.md)"
            );
        }
    }
    tell!("\ntry, in another terminal:\n");
    tell!("  export LOGLOG_ENDPOINTS={list}");
    let certs = args.certs().map(|dir| std::path::absolute(&dir).unwrap_or(dir));
    if let Some(dir) = &certs {
        tell!("  export LOGLOG_TLS={}/admin", dir.display());
    }
    if args.kafka {
        if args.tls.is_none() {
            tell!("  echo hello | kcat -b 127.0.0.1 -t greetings -P");
            tell!("  kcat -b 127.0.0.1 -t greetings -C");
        }
        tell!("  loglog topics list");
    } else {
        tell!("  echo hello | loglog append");
        tell!("  loglog tail -f");
    }
    tell!("  loglog status");
    tell!("  loglog members list");
    tell!("  loglog top");
    if let Some(dir) = certs.as_deref().map(Path::display) {
        tell!("  loglog --tls {dir}/orders tail    # refused: it may only append");
        tell!("\nrights: {dir}/{ACCESS_FILE}");
        tell!("for the pages, let your browser trust {dir}/ca.crt");
        tell!("and sign in with the token in {dir}/reports/token");
    }
    tell!("");
}

fn address(at: u16, offset: u16) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], FIRST_PORT + at * PORT_STEP + offset))
}

/// The address of a node's admin endpoint. If its port is taken, any other will do.
fn admin(at: u16) -> SocketAddr {
    let wanted = address(at, 2);
    match TcpListener::bind(wanted) {
        Ok(_) => wanted,
        Err(error) => {
            tell!("loglog: no admin endpoint on {wanted} ({error}): it gets another port");
            SocketAddr::from(([127, 0, 0, 1], 0))
        }
    }
}

/// A node's configuration.
fn configured(args: &Args, at: u16) -> Outcome<Effective> {
    let addresses = |at| Addresses { client: address(at, 0), peer: address(at, 1) };
    let layout = Layout::fixed(CLUSTER, (0..args.nodes).map(addresses).collect());
    let mut set = layout.settings(usize::from(at) + 1);
    set.extend([format!("listen.admin={}", admin(at)), format!("log.level={}", args.log)]);
    // Environment variables for a daemon would apply to all nodes.
    let sources = Sources { file: None, environment: Some(Default::default()), set };
    let mut effective = sources.load().map_err(|error| Stop::failed(error.to_string()))?;
    // A path need not be valid text.
    effective.config.settings.data.dir = args.data.join((at + 1).to_string());
    if let Some(dir) = args.certs() {
        effective.config.settings.tls.dir = Some(dir.join(format!("node-{}", at + 1)));
        effective.config.settings.access.file = Some(dir.join(ACCESS_FILE));
    }
    Ok(effective)
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, FromArgMatches as _};

    use super::*;

    #[test]
    fn the_gateway_gets_the_allowed_origins() {
        let parse = |line: &str| {
            let command = Args::augment_args(clap::Command::new("dev"));
            Args::from_arg_matches(&command.try_get_matches_from(line.split(' '))?)
        };
        let args = parse("dev --streams --allow-origin http://a --allow-origin http://b").unwrap();
        let both = ["http://a", "http://b"].map(|it| it.parse::<Origin>().unwrap());
        assert_eq!(args.streams_options().allow_origin, both);
        assert!(parse("dev --allow-origin http://a").is_err());
    }
}
