//! `loglog-kafka`: the gateway as a program.

mod ask;

use std::error::Error;
use std::io::{Write as _, stdout};
use std::process::ExitCode;

use clap::Parser;
use loglog::logging::{LevelSpec, LogFormat, Logging};
use loglog_cli_common::gateway::{self, LogArgs};
use loglog_cli_common::{signals, tell};
use loglog_cli_manage::data::topics::without_unit;
use loglog_kafka::{Options, Server};

/// The C library's allocator gives large buffers back to the system after each request.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[derive(Parser)]
#[command(name = "loglog-kafka", version, max_term_width = 110)]
#[command(args_conflicts_with_subcommands = true)]
#[command(about = "Serves Kafka's clients from a log (docs/kafka.md)")]
#[command(after_help = "\
Exit codes:
  0  done
  1  the gateway could not start, has failed, or has not answered
  2  the command line is wrong")]
struct Cli {
    #[command(flatten)]
    nodes: LogArgs,

    #[command(flatten)]
    options: Options,

    /// What the gateway logs to standard error
    #[arg(long, value_name = "LEVEL", default_value = "info")]
    log: LevelSpec,

    #[command(subcommand)]
    command: Option<ask::Command>,
}

fn main() -> ExitCode {
    // With huge pages an idle gateway takes twice the memory.
    #[cfg(target_os = "linux")]
    let _ = nix::sys::prctl::set_thp_disable(true);
    signals::prepare();
    loglog_archive::on_notice(|notice| tell!("loglog-kafka: {notice}"));
    let (cli, _) = loglog_cli_common::arguments::parse().unwrap_or_else(|error| error.exit());
    gateway::run("loglog-kafka", run(cli))
}

async fn run(mut cli: Cli) -> Result<(), Box<dyn Error>> {
    if let Some(command) = cli.command {
        return command.run().await;
    }
    for setting in &mut cli.options.topic_default {
        *setting = without_unit(setting).map_err(|why| format!("--topic-default: {why}"))?;
    }
    let logging = Logging::start(LogFormat::Auto, &cli.log);
    let log =
        cli.nodes.connect("loglog-kafka").await.map_err(|error| format!("the nodes: {error}"))?;
    let server = Server::new(log.clone(), cli.options, logging.logger().clone())?;
    signals::listen_without_limit();
    let (ready, address) = (server.ready(), server.addresses()[0]);
    tokio::spawn(async move {
        ready.await;
        let _ = writeln!(stdout(), "serving {address}");
    });
    tokio::select! {
        served = server.serve(Box::pin(signals::asked())) => Ok(served?),
        error = gateway::refusal(log) => Err(format!("the nodes: {error}").into()),
    }
}
