//! `loglogd`: one node and its parts as a process, with flags, signals and an exit code.

mod notify;

use std::backtrace::{Backtrace, BacktraceStatus};
use std::convert::Infallible;
use std::error::Error;
use std::io::Write as _;
use std::process::ExitCode;
use std::sync::Arc;

use clap::Parser;
use loglog::config::{DaemonArgs, Effective};
use loglog::logging::{self, Logging};
use loglog_actors::settings::NodeSettings;
use loglog_actors::{Health, Node, NodeError, NodeOptions, Part};
use slog::{Logger, error, info, warn};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;

/// Entries are allocated on one thread and freed on another. This allocator needs less processor
/// time for that than the C library's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The configuration is invalid.
const EXIT_USAGE: u8 = 2;

fn main() -> ExitCode {
    let args = match DaemonArgs::try_parse().map_err(loglog_cli_common::arguments::without_secrets)
    {
        Ok(args) => args,
        Err(error) if error.use_stderr() => error.exit(),
        // For --help and --version.
        Err(text) => return told(text.print()),
    };
    let effective = match args.load() {
        Ok(effective) => effective,
        Err(error) => {
            complain(&error);
            return ExitCode::from(EXIT_USAGE);
        }
    };
    if args.print_config {
        effective.warnings().for_each(|warning| complain(&warning));
        return told(std::io::stdout().write_all(effective.to_toml().as_bytes()));
    }
    let listen = &effective.config.settings.listen;
    if listen.client.is_none() && listen.unix.is_none() {
        complain(&"no client could reach this node: set 'listen.client' or 'listen.unix'");
        return ExitCode::from(EXIT_USAGE);
    }
    let parts = match loglog_cli::parts::of(&effective) {
        Ok(parts) => parts,
        Err(error) => {
            complain(&error);
            return ExitCode::from(EXIT_USAGE);
        }
    };
    // With huge pages an idle gateway takes twice the memory.
    #[cfg(all(feature = "gateways", target_os = "linux"))]
    if !parts.is_empty() {
        let _ = nix::sys::prctl::set_thp_disable(true);
    }
    let logging = Logging::start(effective.config.log.format, &effective.config.log.level);
    let log = logging.logger().clone();
    if let Err(error) = logging.capture_dependencies() {
        warn!(log, "log messages of libraries are not shown"; "error" => %error);
    }
    log_panics(log.clone());
    info!(log, "configured"; "values" => effective.summary());
    effective.warnings().for_each(|warning| warn!(log, "{warning}"));
    raise_descriptor_limit(&log);
    let result = match loglog_actors::start_system() {
        Ok(system) => system.block_on(run(&args, &effective, parts, &logging)),
        Err(error) => Err(format!("cannot start: {error}").into()),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(reason) => {
            error!(log, "loglogd ends"; "error" => %reason);
            drop(logging);
            complain(&reason);
            match reason.downcast_ref() {
                Some(NodeError::Access(_)) => ExitCode::from(EXIT_USAGE),
                _ => ExitCode::FAILURE,
            }
        }
    }
}

/// Has panics logged like everything else. The standard hook writes to standard error in the thread
/// that panicked, and that thread would hang for as long as nobody reads it.
fn log_panics(log: Logger) {
    std::panic::set_hook(Box::new(move |panic| {
        let at = panic.location().map(ToString::to_string);
        let trace = Backtrace::capture();
        let trace = (trace.status() == BacktraceStatus::Captured).then(|| trace.to_string());
        error!(log, "panicked: {}", panic.payload_as_str().unwrap_or("no message"); "at" => at,
            "backtrace" => trace);
    }));
}

/// The exit code after writing to standard output. If the reader has closed it, that is no error.
fn told(written: std::io::Result<()>) -> ExitCode {
    match written.and_then(|()| std::io::stdout().flush()) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            complain(&format!("cannot write to standard output: {error}"));
            ExitCode::FAILURE
        }
        _ => ExitCode::SUCCESS,
    }
}

/// Writes to standard error. Neither a panic nor a pipe that nobody reads may hide the exit code.
fn complain(reason: &dyn std::fmt::Display) {
    let line = format!("loglogd: {reason}");
    logging::for_a_while(move || drop(writeln!(std::io::stderr(), "{line}")));
}

async fn run(
    args: &DaemonArgs,
    effective: &Effective,
    parts: Vec<Arc<dyn Part>>,
    logging: &Logging,
) -> Result<(), Box<dyn Error>> {
    let log = logging.logger();
    // Done first, since a signal during recovery must not kill the process.
    let deaf = |error| format!("cannot listen to signals: {error}");
    let stop = stop_signal(log.clone()).map_err(deaf)?;
    let hangups = signal(SignalKind::hangup()).map_err(deaf)?;
    let _too_large = survive_file_size_limit().map_err(deaf)?;
    let health = watch::Sender::new(Health::default());
    let reloads = watch::Sender::new(effective.config.settings.clone());
    let options = NodeOptions {
        health: Some(health.clone()),
        reloads: Some(reloads.subscribe()),
        parts,
        ..effective.options(Some(logging))
    };
    tokio::select! {
        ended = serve(options, effective, log, stop) => Ok(ended?),
        never = reload(args, effective, logging, hangups, reloads) => match never {},
        never = notify::tell(health.subscribe()) => match never {},
    }
}

async fn serve(
    options: NodeOptions,
    effective: &Effective,
    log: &Logger,
    stop: impl Future<Output = ()>,
) -> Result<(), NodeError> {
    tokio::pin!(stop);
    let node = tokio::select! {
        node = Node::start(options, log.clone()) => node?,
        // Nothing is served yet, so nothing is in flight.
        () = &mut stop => return Ok(()),
    };
    let identity = node.identity();
    let admin = node.admin_address().map_or("off".to_owned(), |address| address.to_string());
    let clients = [
        node.address().map(|address| address.to_string()),
        effective
            .config
            .settings
            .listen
            .unix
            .as_ref()
            .map(|path| format!("unix:{}", path.display())),
    ];
    let clients: Vec<String> = clients.into_iter().flatten().collect();
    info!(log, "serving";
        "clients" => clients.join(","), "admin" => admin,
        "data" => %effective.config.settings.data.dir.display(),
        "cluster" => %identity.cluster, "node" => identity.node.get(),
        "version" => env!("CARGO_PKG_VERSION"));
    match identity.members().map_or(0, |members| members.len()) {
        0 => info!(log, "this node waits until a cluster takes it in"),
        1 => info!(
            log,
            "durability: an append is acknowledged after its bytes are synced to this node's \
             disk; a single node has no \
             copy elsewhere"
        ),
        members => info!(
            log,
            "durability: an append is acknowledged after its bytes are synced to the disks of a \
             majority";
            "members" => members
        ),
    }
    node.serve(stop).await
}

/// Raises the limit of file descriptors as far as the system allows: connections and segments need
/// them.
fn raise_descriptor_limit(log: &Logger) {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        warn!(log, "cannot raise the limit of open files"; "error" => %error);
    }
}

/// Ready when the process is asked to stop.
fn stop_signal(log: Logger) -> std::io::Result<impl Future<Output = ()>> {
    let (mut terminate, mut interrupt) =
        (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    Ok(async move {
        let name = tokio::select! {
            _ = terminate.recv() => "SIGTERM",
            _ = interrupt.recv() => "SIGINT",
        };
        info!(log, "asked to stop"; "signal" => name);
        notify::send(notify::STOPPING);
    })
}

/// Without this handler, a write beyond the limit of file sizes (`ulimit -f`) would kill the
/// process without a message.
fn survive_file_size_limit() -> std::io::Result<Signal> {
    signal(SignalKind::from_raw(rustix::process::Signal::XFSZ.as_raw()))
}

/// Reads the log level, `access.open`, certificates and rights again at each SIGHUP.
async fn reload(
    args: &DaemonArgs,
    running: &Effective,
    logging: &Logging,
    mut hangups: Signal,
    node: watch::Sender<NodeSettings>,
) -> Infallible {
    let log = logging.logger();
    loop {
        hangups.recv().await;
        match args.load() {
            Ok(effective) => {
                let settings = &effective.config.settings;
                let is_closing = !settings.access.open && running.config.settings.tls.dir.is_some();
                for ((key, old, _), (_, new, _)) in running.entries().zip(effective.entries()) {
                    let is_reloaded = key == "log.level" || (key == "access.open" && is_closing);
                    if old != new && !is_reloaded {
                        warn!(log, "a changed setting takes effect only after a restart";
                            "key" => key);
                    }
                }
                let level = effective.config.log.level;
                info!(log, "log level reloaded"; "log.level" => %level);
                logging.level().set(level);
                node.send_replace(effective.config.settings);
            }
            Err(error) => {
                warn!(log, "the configuration cannot be read, nothing is reloaded";
                    "error" => %error)
            }
        }
    }
}
