//! What the programs of the gateways share: how they reach the log, and how they run.

use std::error::Error;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use loglog_client::Client;
use tokio::runtime::Builder;

use crate::tell;

/// The store's threads never end: tokio panics if it has none left and cannot make one.
const THREAD_KEEP_ALIVE: Duration = Duration::from_secs(u32::MAX as u64);

#[derive(clap::Args)]
pub struct LogArgs {
    /// Addresses of the nodes, and optionally of the log's archive, separated by commas
    #[arg(
        long,
        value_name = "HOST:PORT,…",
        env = "LOGLOG_ENDPOINTS",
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
    pub async fn connect(&self) -> Result<Client, Box<dyn Error>> {
        let builder =
            self.tls.iter().try_fold(Client::builder(), |builder, dir| builder.tls(dir))?;
        let builder =
            self.token_file.iter().try_fold(builder, |builder, file| builder.token_file(file))?;
        Ok(loglog_archive::connect(builder, &self.endpoints).await?)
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
