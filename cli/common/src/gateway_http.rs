//! Asks a running gateway over HTTP.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use loglog_platform::Socket;
use loglog_platform::tls::Credentials;
use loglog_proto::certificates::{HTTP_PROTOCOL, NODE_NAME, Token};
use serde_json::Value;
use tokio::time::timeout;

use crate::admin;
use crate::exit::{Exit, Outcome, Stop};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Where a gateway is, and who asks it.
pub struct GatewayAt {
    /// `host:port`.
    pub address: String,
    pub tls: Option<Arc<Credentials>>,
    pub token: Option<Token>,
}

impl GatewayAt {
    /// The JSON of its answer, which must begin within `wait`. An empty answer is `null`.
    pub async fn ask(&self, method: &str, path: &str, wait: Duration) -> Outcome<Value> {
        let address = &self.address;
        let failed = |why: String| {
            let message =
                format!("no gateway answers at {address} ({why}): check --gateway and --tls");
            Stop::new(Exit::Unavailable, message)
        };
        let asking = async {
            let socket = timeout(CONNECT_TIMEOUT, self.connect()).await??;
            let peer = socket.peer_addr();
            let is_local = peer.is_some_and(|it| it.ip().to_canonical().is_loopback());
            if self.token.is_some() && !is_local && !socket.is_encrypted() {
                return Err(io::Error::other("a token is sent to another machine only with TLS"));
            }
            let host = admin::host_header(address, peer);
            let request =
                admin::request(method, &host, path, self.token.as_ref().map(Token::reveal))?;
            admin::exchange(socket, request, wait).await
        };
        match asking.await.map_err(|error| failed(error.to_string()))? {
            Some((204, _)) => Ok(Value::Null),
            Some((200, body)) => serde_json::from_slice(&body).map_err(|it| failed(it.to_string())),
            Some((status, why)) => {
                let exit = match status {
                    404 => Exit::NotFound,
                    503 => Exit::Unavailable,
                    _ => Exit::Failed,
                };
                let why = String::from_utf8_lossy(&why).trim().replace(char::is_control, " ");
                Err(Stop::new(exit, format!("{address} says: {why:.500}")))
            }
            None => Err(failed("the connection was closed".to_owned())),
        }
    }

    async fn connect(&self) -> io::Result<Socket> {
        let connect = || loglog_platform::connect(&self.address);
        let Some(tls) = &self.tls else { return connect().await };
        let host = self.address.rsplit_once(':').map_or("", |it| it.0).trim_matches(['[', ']']);
        let error = match tls.connect(connect().await?, HTTP_PROTOCOL, host).await {
            Ok(socket) => return Ok(socket),
            Err(error) => io::Error::other(format!("{error}; its certificate must name {host}")),
        };
        // A gateway in a daemon has its node's certificate, which need not name a host.
        tls.connect(connect().await?, HTTP_PROTOCOL, NODE_NAME).await.map_err(|_| error)
    }
}
