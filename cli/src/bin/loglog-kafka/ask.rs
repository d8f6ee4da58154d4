//! The commands that ask a running gateway.

use std::error::Error;
use std::io::{self, Write as _, stdout};
use std::path::PathBuf;
use std::time::Duration;

use loglog_cli_common::exit::Stop;
use loglog_cli_common::gateway_http::GatewayAt;
use loglog_cli_manage::data::{groups, topics};
use loglog_kafka::Address;
use loglog_platform::read_token;
use loglog_platform::tls::CredentialsDir;
use loglog_proto::certificates::Token;
use serde_json::Value;

const WAIT: Duration = Duration::from_secs(10);
/// A checkpoint can have more than a GiB.
const CHECKPOINT_WAIT: Duration = Duration::from_secs(600);
/// A copy of a terabyte takes hours.
const CLEAN_WAIT: Duration = Duration::from_secs(7 * 24 * 3600);

#[derive(clap::Subcommand)]
pub(crate) enum Command {
    /// List the topics with their sizes and settings
    Topics(Args),
    /// List the consumer groups with their lag in each topic
    Groups(Args),
    /// Write a checkpoint now, and print the offset up to which the log can be trimmed
    Checkpoint(Args),
    /// Copy all live records to the end of the log, and print the offset up to which it can be
    /// trimmed. Use it before a large trim of a shared log. To erase, use `loglog topics clean`
    Clean(Args),
}

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Any running gateway
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:9092")]
    gateway: Address,

    /// Encrypt the connection to the gateway, with the certificates of this folder
    #[arg(long, value_name = "DIR", env = "LOGLOG_TLS")]
    tls: Option<PathBuf>,

    /// A file with a token of the gateway's access file
    #[arg(long, value_name = "FILE", env = "LOGLOG_TOKEN_FILE", hide_env_values = true)]
    token_file: Option<PathBuf>,

    /// Print JSON
    #[arg(long)]
    json: bool,
}

impl Command {
    pub(crate) async fn run(self) -> Result<(), Box<dyn Error>> {
        let (args, answer) = match &self {
            Self::Topics(args) => (args, args.ask("GET", "/topics", WAIT).await?),
            Self::Groups(args) => (args, args.ask("GET", "/groups", WAIT).await?),
            Self::Checkpoint(args) => {
                (args, args.ask("POST", "/checkpoint", CHECKPOINT_WAIT).await?)
            }
            Self::Clean(args) => (args, args.ask("POST", "/clean", CLEAN_WAIT).await?),
        };
        let text = match self {
            _ if args.json => format!("{answer:#}"),
            Self::Topics(_) => topics::list(&answer),
            Self::Groups(_) => groups::list(&answer),
            Self::Checkpoint(_) | Self::Clean(_) => answer["offset"].to_string(),
        };
        match writeln!(stdout(), "{}", text.trim_end()) {
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error.into()),
            _ => Ok(()),
        }
    }
}

impl Args {
    async fn ask(&self, method: &str, path: &str, wait: Duration) -> Result<Value, Box<dyn Error>> {
        let token = self.token_file.as_deref().map(read_token).transpose()?;
        let tls = self.tls.as_deref().map(CredentialsDir::open).transpose()?;
        let (tls, token) = (tls.map(|it| it.current()), token.map(|it| Token::new(&it)));
        let gateway = GatewayAt { address: self.gateway.to_string(), tls, token };
        gateway.ask(method, path, wait).await.or_else(|stop| match stop {
            Stop::Failure(_, message) => Err(message.into()),
            Stop::Unread => Ok(Value::Null),
        })
    }
}
