//! What the programs of the gateways share: how they reach the log, and how they run.

use std::error::Error;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use loglog_client::Client;
use tokio::runtime::Builder;
use tokio::time::sleep;

use crate::tell;

/// The store's threads never end: tokio panics if it has none left and cannot make one.
const THREAD_KEEP_ALIVE: Duration = Duration::from_secs(u32::MAX as u64);
/// The wait before another attempt to start. Object stores charge for each request.
const RETRY_WAIT: Duration = Duration::from_secs(5);

#[derive(clap::Args)]
pub struct LogArgs {
    /// Addresses of the nodes, and optionally of the log's archive, separated by commas
    #[arg(
        long,
        value_name = "HOST:PORT,…",
        env = "LOGLOG_ENDPOINTS",
        hide_env_values = true,
        default_value = "127.0.0.1:19194",
        value_parser = crate::connect::with_commas
    )]
    endpoints: String,

    /// Encrypt connections to the nodes, with the certificates of this folder
    #[arg(long, value_name = "DIR", env = "LOGLOG_TLS")]
    tls: Option<PathBuf>,

    /// A file with the token that authenticates this gateway to the nodes
    #[arg(long, value_name = "FILE", env = "LOGLOG_TOKEN_FILE", hide_env_values = true)]
    token_file: Option<PathBuf>,
}

impl LogArgs {
    /// A client that has asked no node yet, so that the gateway listens while they start. It waits
    /// for an archive's store only if no node is named, and says so behind the program's `name`.
    pub async fn connect(&self, name: &str) -> Result<Client, Box<dyn Error>> {
        let builder =
            self.tls.iter().try_fold(Client::builder(), |builder, dir| builder.tls(dir))?;
        let builder =
            self.token_file.iter().try_fold(builder, |builder, file| builder.token_file(file))?;
        loop {
            match loglog_archive::connect_gateway(builder.clone(), &self.endpoints).await {
                Err(error) if error.is_retryable() => tell!("{name}: {error}; trying again"),
                connected => return Ok(connected?),
            }
            sleep(RETRY_WAIT).await;
        }
    }
}

/// Ends only if the first node that answers refuses this client, or has another log than the
/// archive.
pub async fn refusal(log: Client) -> loglog_client::Error {
    loop {
        match log.known_ends().await {
            Ok(_) => return std::future::pending().await,
            Err(error) if error.is_retryable() => sleep(RETRY_WAIT).await,
            Err(error) => return error,
        }
    }
}

/// Runs `program` on this thread, and prints its error behind its `name`.
pub fn run(name: &str, program: impl Future<Output = Result<(), Box<dyn Error>>>) -> ExitCode {
    let runtime =
        Builder::new_current_thread().enable_all().thread_keep_alive(THREAD_KEEP_ALIVE).build();
    match runtime.map_err(Box::from).and_then(|it| it.block_on(program)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tell!("{name}: {error}");
            ExitCode::FAILURE
        }
    }
}
