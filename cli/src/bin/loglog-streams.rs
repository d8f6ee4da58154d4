//! `loglog-streams`: the gateway as a program.

use std::error::Error;
use std::io::{Write as _, stderr, stdout};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use loglog_cli_common::{signals, tell};
use loglog_client::Client;
use loglog_streams::{Options, Server};
use tokio::runtime::Builder;

#[derive(Parser)]
#[command(name = "loglog-streams", version, max_term_width = 110)]
#[command(args_conflicts_with_subcommands = true)]
#[command(about = "Serves named streams over HTTP from a log (docs/streams.md)")]
#[command(after_help = "\
Exit codes:
  0  done
  1  the gateway could not start or has failed, or `check` has found damage
  2  the command line is wrong")]
struct Cli {
    /// Addresses of the nodes, and optionally of the log's archive, separated by commas
    #[arg(
        long,
        value_name = "HOST:PORT,…",
        env = "LOGLOG_ENDPOINTS",
        default_value = "127.0.0.1:19194",
        value_parser = loglog_cli_common::connect::with_commas
    )]
    endpoints: String,

    /// Encrypt connections to the nodes, with the certificates of this folder
    #[arg(long, value_name = "DIR", env = "LOGLOG_TLS")]
    tls: Option<PathBuf>,

    /// A file with the token that authenticates this gateway to the nodes
    #[arg(long, value_name = "FILE", env = "LOGLOG_TOKEN_FILE", hide_env_values = true)]
    token_file: Option<PathBuf>,

    #[command(flatten)]
    options: Options,

    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Compare the whole store of a stopped gateway with its checksums. Exits with 1 on damage
    Check {
        /// The gateway's folder
        #[arg(long, value_name = "DIR", default_value_os_t = Options::default().data)]
        data: PathBuf,
    },
}

/// The store's threads never end: tokio panics if it has none left and cannot make one.
const THREAD_KEEP_ALIVE: Duration = Duration::from_secs(u32::MAX as u64);

fn main() -> ExitCode {
    signals::prepare();
    loglog_archive::on_notice(|notice| tell!("loglog-streams: {notice}"));
    let (cli, _) = loglog_cli_common::arguments::parse().unwrap_or_else(|error| error.exit());
    let runtime =
        Builder::new_current_thread().enable_all().thread_keep_alive(THREAD_KEEP_ALIVE).build();
    match runtime.map_err(Box::from).and_then(|it| it.block_on(run(cli))) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            let _ = writeln!(stderr(), "loglog-streams: {error}");
            ExitCode::FAILURE
        }
    }
}

async fn run(cli: Cli) -> Result<(), Box<dyn Error>> {
    if let Some(Command::Check { data }) = &cli.command {
        loglog_streams::check(data)?;
        return Ok(writeln!(stdout(), "the store in {} is sound", data.display())?);
    }
    let builder = cli.tls.iter().try_fold(Client::builder(), |builder, dir| builder.tls(dir))?;
    let builder =
        cli.token_file.iter().try_fold(builder, |builder, file| builder.token_file(file))?;
    let log = loglog_archive::connect(builder, &cli.endpoints).await?;
    let server = Server::start(log, cli.options).await?;
    signals::listen_without_limit();
    let _ = writeln!(stdout(), "serving {}", server.url());
    Ok(server.serve(signals::asked()).await?)
}
