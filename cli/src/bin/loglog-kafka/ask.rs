//! The commands that ask a running gateway.

use std::error::Error;
use std::io::{self, Write as _, stdout};
use std::path::PathBuf;
use std::time::Duration;

use loglog_cli_common::admin;
use loglog_cli_common::table::{grouped, table};
use loglog_kafka::{Address, GroupReport, TopicReport};
use loglog_platform::tls::CredentialsDir;
use loglog_platform::{Socket, read_token};
use loglog_proto::certificates::HTTP_PROTOCOL;
use serde_json::Value;
use tokio::time::timeout;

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
    /// trimmed. Use it to erase deleted records, or before a large trim of a shared log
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
            Self::Topics(_) => topics(serde_json::from_value(answer)?),
            Self::Groups(_) => groups(serde_json::from_value(answer)?),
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
        let host = self.gateway.to_string();
        let failed = |why: String| {
            format!("no gateway answers at {host} ({why}): check --gateway and --tls")
        };
        let token = self.token_file.as_deref().map(read_token).transpose()?;
        let tls = self.tls.as_deref().map(CredentialsDir::open).transpose()?;
        let asking = async {
            let socket = timeout(WAIT, self.connect(tls)).await??;
            let is_local =
                socket.peer_addr().is_some_and(|it| it.ip().to_canonical().is_loopback());
            if token.is_some() && !is_local && !socket.is_encrypted() {
                return Err(io::Error::other("a token is sent to another machine only with TLS"));
            }
            admin::exchange(socket, admin::request(method, &host, path, token.as_deref())?, wait)
                .await
        };
        match asking.await.map_err(|error| failed(error.to_string()))? {
            Some((200, body)) => {
                Ok(serde_json::from_slice(&body).map_err(|it| failed(it.to_string()))?)
            }
            Some((_, why)) => {
                Err(format!("{host} says: {:.500}", String::from_utf8_lossy(&why).trim()).into())
            }
            None => Err(failed("the connection was closed".to_owned()).into()),
        }
    }

    async fn connect(&self, tls: Option<CredentialsDir>) -> io::Result<Socket> {
        let socket = loglog_platform::connect(&self.gateway.to_string()).await?;
        let Some(tls) = tls else { return Ok(socket) };
        let host = &self.gateway.host;
        let connected = tls.current().connect(socket, HTTP_PROTOCOL, host).await;
        connected.map_err(|it| io::Error::other(format!("{it}; its certificate must name {host}")))
    }
}

fn topics(topics: Vec<TopicReport>) -> String {
    let heading = ["topic", "partitions", "offsets", "bytes", "log from", "settings"];
    let mut rows = vec![heading.map(String::from).to_vec()];
    for TopicReport { name, partitions, offsets, bytes, oldest_log_offset, settings, .. } in topics
    {
        let settings: Vec<_> =
            settings.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let oldest = oldest_log_offset.map_or("-".to_owned(), |it| it.to_string());
        rows.push(vec![
            name,
            partitions.to_string(),
            grouped(offsets),
            grouped(bytes),
            oldest,
            settings.join(" "),
        ]);
    }
    table(&rows)
}

fn groups(groups: Vec<GroupReport>) -> String {
    let has_losses = groups.iter().any(|it| !it.lost.is_empty());
    let heading = ["group", "state", "members", "topic", "lag"]
        .into_iter()
        .chain(has_losses.then_some("lost"));
    let mut rows = vec![heading.map(String::from).collect::<Vec<_>>()];
    for GroupReport { name, state, members, lag, lost } in groups {
        let group = vec![name, state, members.to_string()];
        for (topic, lag) in &lag {
            let own = [topic.clone(), grouped(*lag)]
                .into_iter()
                .chain(lost.get(topic).map(|it| grouped(*it)));
            rows.push(group.iter().cloned().chain(own).collect());
        }
        rows.extend(lag.is_empty().then_some(group));
    }
    table(&rows)
}
