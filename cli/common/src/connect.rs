//! Connects to nodes, and turns the client's errors into messages and exit codes.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use clap::Args;
use loglog_archive::{ArchiveError, is_archive_url};
use loglog_client::{AppendError, Client, ClientBuilder, Code, Error};
use loglog_platform::path::unquoted;
use loglog_platform::read_token;
use loglog_platform::tls::{Credentials, CredentialsDir};
use loglog_proto::certificates::{NODE_NAME, Token};

use crate::exit::{Exit, Outcome, Stop};
use crate::{arguments, tell};

/// How long the nodes of a cluster may take to start.
const STARTING: Duration = Duration::from_secs(10);
/// Wait between two attempts.
const PAUSE: Duration = Duration::from_millis(100);

/// Where this machine's node is.
const DEFAULT: &str = "127.0.0.1:19194";

/// The folder of --tls.
static TLS: OnceLock<PathBuf> = OnceLock::new();
/// Names a file with the token by which a client is known that has no certificate.
const TOKEN_FILE: &str = "LOGLOG_TOKEN_FILE";

/// Options for connecting, with who this command is.
pub fn builder() -> Outcome<ClientBuilder> {
    let mut builder = Client::builder();
    if let Some(dir) = TLS.get() {
        builder = builder.tls(dir).map_err(|error| stop(&error))?;
    }
    if let Some(file) = token_file()? {
        builder = builder.token_file(file).map_err(|error| stop(&error))?;
    }
    Ok(builder)
}

/// A blocking connection, with or without TLS.
pub trait Stream: Read + Write + Send {}

impl<T: Read + Write + Send> Stream for T {}

pub fn is_encrypted() -> bool {
    TLS.get().is_some()
}

/// What the folder of --tls holds now, if there is one.
pub fn credentials() -> io::Result<Option<Arc<Credentials>>> {
    let Some(dir) = TLS.get() else { return Ok(None) };
    Ok(Some(CredentialsDir::open(dir).map_err(io::Error::other)?.current()))
}

/// Encrypts a connection to a node's port that speaks `protocol`, if --tls asks for it.
pub fn protect(socket: TcpStream, protocol: &[u8]) -> io::Result<Box<dyn Stream>> {
    let Some(credentials) = credentials()? else { return Ok(Box::new(socket)) };
    Ok(Box::new(credentials.blocking(socket, protocol, NODE_NAME)?))
}

/// The error does not quote the variable, since somebody may have put the token itself there.
fn token_file() -> Outcome<Option<PathBuf>> {
    let file = arguments::variable(TOKEN_FILE).map(|file| arguments::path(&file).unwrap_or(file));
    match file {
        Some(file) if !file.exists() => {
            let message = format!("{TOKEN_FILE} names no file: set it to the token's path");
            Err(Stop::new(Exit::Usage, message))
        }
        file => Ok(file),
    }
}

/// The token in the file that `LOGLOG_TOKEN_FILE` names, if any.
pub fn token() -> Outcome<Option<Token>> {
    let text = token_file()?.as_deref().map(read_token).transpose();
    let text = text.map_err(|error| Stop::new(Exit::Usage, error.to_string()))?;
    Ok(text.map(|text| Token::new(&text)))
}

/// Endpoints as people write them, separated by commas and with the paths that are meant.
pub fn with_commas(written: &str) -> Result<String, String> {
    arguments::no_secret(written)?;
    let meant = |address: &str| {
        let node = address.trim_end_matches('/');
        let has_port = node.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        if has_port && !node.contains('/') && !Path::new(address).exists() {
            Ok(node.to_owned())
        } else if is_archive_url(address) {
            arguments::path_as_text(address)
        } else {
            Ok(address.to_owned())
        }
    };
    let mut all = Vec::new();
    let written = String::from_utf8_lossy(unquoted(written.as_bytes()));
    for piece in written.split(',').map(str::trim) {
        // The name of a folder may have blanks, and end as an address does.
        if is_archive_url(piece) && Path::new(piece).exists() {
            all.push(meant(piece)?);
        } else {
            for address in loglog_client::Endpoints::from(piece).iter() {
                all.push(meant(address)?);
            }
        }
    }
    Ok(all.join(","))
}

#[derive(Args, Clone, Debug)]
pub struct Endpoints {
    /// Addresses of the nodes, separated by commas: host:port, or unix:/path. If you add the URL or
    /// path of an archive, trimmed entries are read from there. An archive alone is enough for
    /// reading
    #[arg(
        long,
        global = true,
        value_name = "HOST:PORT,…",
        env = "LOGLOG_ENDPOINTS",
        hide_env_values = true,
        default_value = DEFAULT,
        value_parser = with_commas
    )]
    endpoints: String,

    /// Encrypt connections, with ca.crt, tls.crt and tls.key of this folder (`loglog certs`). If
    /// LOGLOG_TOKEN_FILE names a file with a token, only ca.crt is needed
    #[arg(long, global = true, value_name = "DIR", env = "LOGLOG_TLS")]
    tls: Option<PathBuf>,
}

impl Endpoints {
    /// These addresses, separated by commas, in place of those on the command line.
    pub fn of(endpoints: &str) -> Self {
        // What is not understood fails when it is used.
        let endpoints = with_commas(endpoints).unwrap_or_else(|_| endpoints.to_owned());
        Self { endpoints, tls: None }
    }

    /// Encrypts all connections of this process, if that was asked for.
    pub fn encrypt(&self) {
        if let Some(dir) = &self.tls {
            // Once: the command line has one --tls.
            let _ = TLS.set(dir.clone());
        }
    }

    /// Whether they are this machine's node.
    pub fn is_default(&self) -> bool {
        self.endpoints == DEFAULT
    }

    /// All of them, separated by commas.
    pub fn text(&self) -> &str {
        &self.endpoints
    }

    fn all(&self) -> impl Iterator<Item = &str> {
        self.endpoints.split(',').map(str::trim).filter(|endpoint| !endpoint.is_empty())
    }

    /// The addresses of nodes.
    pub fn list(&self) -> impl Iterator<Item = &str> {
        self.all().filter(|endpoint| !is_archive_url(endpoint))
    }

    /// The same without an archive.
    pub fn nodes(&self) -> Self {
        Self::of(&self.list().collect::<Vec<_>>().join(","))
    }

    pub fn archive(&self) -> Option<&str> {
        self.all().find(|endpoint| is_archive_url(endpoint))
    }

    /// Where to reach what a node told. If it listens on all of its addresses, it tells none of
    /// them, but one of them is here.
    pub fn reach(&self, told: String) -> String {
        let endpoint = self.list().find(|endpoint| !endpoint.starts_with("unix:"));
        match (told.parse::<SocketAddr>(), endpoint) {
            (Ok(every), Some(endpoint)) if every.ip().is_unspecified() => {
                let with_port = endpoint.rsplit_once(':').filter(|_| !endpoint.ends_with(']'));
                let host = with_port.map_or(endpoint, |(host, _)| host);
                format!("{host}:{}", every.port())
            }
            _ => told,
        }
    }

    /// Connects for appends, which give up after `timeout`. If several nodes are named and none
    /// answers, they may still be starting: wait for them.
    pub async fn connect_to_append(&self, timeout: Duration) -> Outcome<Client> {
        let patience =
            if self.endpoints.contains(',') { timeout.min(STARTING) } else { Duration::ZERO };
        let began = Instant::now();
        loop {
            match self.connect_as(|builder| builder.append_timeout(Some(timeout))).await {
                Err(Stop::Failure(Exit::Unavailable, _)) if began.elapsed() < patience => {
                    tokio::time::sleep(PAUSE).await;
                }
                outcome => return outcome,
            }
        }
    }

    pub async fn connect(&self) -> Outcome<Client> {
        self.connect_as(|builder| builder).await
    }

    /// Connects with other client options.
    pub async fn connect_as(
        &self,
        with: impl FnOnce(ClientBuilder) -> ClientBuilder,
    ) -> Outcome<Client> {
        self.connect_with(with(builder()?)).await
    }

    /// Connects with other credentials than those of the command line.
    pub async fn connect_with(&self, builder: ClientBuilder) -> Outcome<Client> {
        // Reading continues with another node, or ends with an error. This names the node with the
        // damage.
        let builder = builder.on_damage(|damage| tell!("loglog: {damage}"));
        let client = loglog_archive::connect(builder, &self.endpoints).await;
        client.map_err(|error| match Stop::from(error) {
            Stop::Failure(Exit::Unavailable, message) if self.is_default() => Stop::new(
                Exit::Unavailable,
                format!(
                    "{message} (start one with `loglogd`, or set --endpoints or LOGLOG_ENDPOINTS \
                     to its address)"
                ),
            ),
            Stop::Failure(exit, message) => Stop::new(exit, message + &self.files_for_hosts()),
            other => other,
        })
    }

    /// Advice for names of files that were taken for hosts.
    fn files_for_hosts(&self) -> String {
        let advice = |name: &str| {
            let kind = Path::new(name).metadata().ok()?.file_type();
            let right = if kind.is_dir() { "./" } else { kind.is_socket().then_some("unix:")? };
            Some(format!(". '{name}' was taken for a host: for the path, write {right}{name}"))
        };
        self.list().filter_map(advice).collect()
    }
}

/// The outcome for `error`.
pub fn stop(error: &Error) -> Stop {
    let exit = match error {
        Error::Trimmed { .. }
        | Error::BeyondEnd { .. }
        | Error::OtherHistory { .. }
        | Error::NotAnEntry { .. } => Exit::NotFound,
        Error::Refused(refusal) if refusal.code == Code::BeyondEnd => Exit::NotFound,
        Error::Damaged { .. } => Exit::Damaged,
        Error::NoEndpoint | Error::Endpoint { .. } | Error::Credentials(_) => Exit::Usage,
        _ if error.is_retryable() => Exit::Unavailable,
        Error::Refused(refusal)
            if refusal.code == Code::Unknown && arguments::variable(TOKEN_FILE).is_none() =>
        {
            let dir = TLS.get().filter(|dir| !dir.join("tls.crt").exists());
            let hint = dir.map(|dir| format!("; {} has no tls.crt", dir.display()));
            return Stop::failed(format!("{error}{}", hint.unwrap_or_default()));
        }
        _ => Exit::Failed,
    };
    Stop::new(exit, error.to_string())
}

impl From<ArchiveError> for Stop {
    fn from(error: ArchiveError) -> Self {
        let exit = match &error {
            ArchiveError::Log(error) => return stop(error),
            ArchiveError::Hole { .. } | ArchiveError::OtherHistory { .. } => Exit::NotFound,
            ArchiveError::Damaged { .. } => Exit::Damaged,
            _ if error.is_retryable() => Exit::Unavailable,
            _ => Exit::Failed,
        };
        Self::new(exit, error.to_string())
    }
}

/// The outcome for a failed change of members, leader or start. Each change may be repeated, so
/// "try again" is always right.
pub fn stop_change(error: &Error) -> Stop {
    let is_open = match error {
        Error::Lost { .. } | Error::TimedOut { .. } => true,
        Error::Refused(refusal) => refusal.code.may_have_happened(),
        _ => false,
    };
    match stop(error) {
        Stop::Failure(exit, message) if is_open => Stop::new(
            exit,
            format!("{message} (it may have been done all the same: `loglog members list` tells)"),
        ),
        stop => stop,
    }
}

/// The outcome for a failed append.
pub fn stop_append(error: &AppendError) -> Stop {
    let exit = match error {
        AppendError::Conflict { .. } => Exit::Conflict,
        AppendError::OtherHistory { .. } => Exit::NotFound,
        _ if error.may_have_happened() => Exit::Unknown,
        _ if error.is_retryable() => Exit::Unavailable,
        _ => Exit::Failed,
    };
    Stop::new(exit, error.to_string())
}

#[cfg(test)]
mod tests {
    use loglog_proto::error::Refusal;
    use loglog_proto::{Offset, Sequence, WriterId};

    use super::*;

    fn exit(stop: Stop) -> Exit {
        match stop {
            Stop::Failure(exit, _) => exit,
            Stop::Unread => panic!("a failure"),
        }
    }

    fn refused(code: Code, may_have_happened: bool) -> AppendError {
        let (writer, sequence) = (WriterId::new(1), Sequence::new(1));
        AppendError::Refused {
            refusal: Refusal::new(code, "no"),
            may_have_happened,
            writer,
            sequence,
        }
    }

    #[test]
    fn a_node_that_listens_everywhere_is_reached_where_it_was_asked() {
        for (endpoints, told, reached) in [
            ("unix:/s, 10.0.0.1:19194", "0.0.0.0:9", "10.0.0.1:9"),
            ("[2001:db8::1]:19194", "[::]:9", "[2001:db8::1]:9"),
            ("[::1]", "[::]:9", "[::1]:9"),
            ("unix:/s", "0.0.0.0:9", "0.0.0.0:9"),
            ("10.0.0.1:19194", "10.0.0.2:9", "10.0.0.2:9"),
        ] {
            assert_eq!(Endpoints::of(endpoints).reach(told.to_owned()), reached);
        }
    }

    #[test]
    fn a_conflict_is_not_an_unknown_outcome() {
        let conflict = AppendError::Conflict { expected: Offset::new(1), end: Offset::new(2) };
        assert_eq!(exit(stop_append(&conflict)), Exit::Conflict);
        assert_eq!(exit(stop_append(&refused(Code::Interrupted, true))), Exit::Unknown);
        assert_eq!(exit(stop_append(&refused(Code::DiskFull, false))), Exit::Unavailable);
        assert_eq!(exit(stop_append(&refused(Code::TooLarge, false))), Exit::Failed);
    }

    #[test]
    fn a_change_that_may_have_been_made_is_told_as_such() {
        let words = |stop| match stop {
            Stop::Failure(exit, message) => (exit, message.contains("may have been done")),
            Stop::Unread => panic!("a failure"),
        };
        let refused = |code| Error::Refused(Refusal::new(code, "no"));
        assert_eq!(words(stop_change(&refused(Code::Forbidden))), (Exit::Failed, false));
        assert_eq!(words(stop_change(&refused(Code::Unavailable))), (Exit::Unavailable, false));
        assert_eq!(words(stop_change(&refused(Code::Interrupted))), (Exit::Unavailable, true));
        let late = Error::TimedOut { after: Duration::from_secs(1), last: None };
        assert_eq!(words(stop_change(&late)), (Exit::Unavailable, true));
    }

    #[test]
    fn an_offset_that_is_not_there_is_no_failure_of_the_node() {
        let (offset, end) = (Offset::new(9), Offset::new(3));
        assert_eq!(exit(stop(&Error::BeyondEnd { offset, end })), Exit::NotFound);
        assert_eq!(exit(stop(&Error::Trimmed { offset: end, start: offset })), Exit::NotFound);
        let late = Error::TimedOut { after: Duration::from_secs(1), last: None };
        assert_eq!(exit(stop(&late)), Exit::Unavailable);
        assert_eq!(exit(stop(&Error::Refused(Refusal::new(Code::Forbidden, "no")))), Exit::Failed);
    }

    #[test]
    fn a_slash_makes_an_archive_of_a_path_and_not_of_a_node() {
        let at = Endpoints::of("a:1/ b:2;s3://bucket/a:1/, /my archive");
        assert_eq!(at.text(), "a:1,b:2,s3://bucket/a:1/,/my archive");
        assert_eq!(at.list().collect::<Vec<_>>(), ["a:1", "b:2"]);
        // Tests run in the folder of their package.
        assert!(Endpoints::of("src").files_for_hosts().ends_with("write ./src"));
        assert_eq!(at.files_for_hosts(), "");
    }
}
