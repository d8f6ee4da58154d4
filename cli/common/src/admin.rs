//! Sends requests to a node's admin endpoint, with just enough HTTP for it.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::time::Duration;

use loglog_proto::certificates::HTTP_PROTOCOL;
use serde_json::Value;

use crate::connect::{Endpoints, is_encrypted, protect, stop, token};
use crate::exit::{Exit, Outcome, Stop};
use crate::statuses::every;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The limit for each part of the answer.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// Enough to describe over ten thousand connections.
const ANSWER_BYTES_MAX: u64 = 64 << 20;

/// How long a node may take to say where its admin endpoint is.
const FIND_TIMEOUT: Duration = Duration::from_secs(2);
/// The endpoint of this machine's node, which answers also while clients are not served yet.
const DEFAULT: &str = "127.0.0.1:19196";

#[derive(clap::Args, Clone, Debug)]
pub struct AdminAt {
    /// Admin endpoints of the nodes (their listen.admin), separated by commas. By default the nodes
    /// at --endpoints are asked for them
    #[arg(long, value_name = "HOST:PORT,…", env = "LOGLOG_ADMIN", value_delimiter = ',')]
    admin: Vec<String>,
}

impl AdminAt {
    /// The endpoint of one node.
    pub async fn one(&self, at: &Endpoints) -> Outcome<String> {
        let mut found = self.find(at, false).await?;
        if found.len() > 1 {
            crate::tell!("loglog: this command asks one node, the first of --admin: {}", found[0]);
        }
        Ok(found.swap_remove(0))
    }

    /// The endpoints of all members.
    pub async fn all(&self, at: &Endpoints) -> Outcome<Vec<String>> {
        self.find(at, true).await
    }

    async fn find(&self, at: &Endpoints, all: bool) -> Outcome<Vec<String>> {
        let given = loglog_client::Endpoints::from(&self.admin[..]);
        let given: Vec<String> = given.iter().map(str::to_owned).collect();
        if !given.is_empty() {
            return Ok(given);
        }
        match ask_nodes(at, all).await {
            Ok(told) if !told.is_empty() => Ok(told),
            _ if at.is_default() => Ok(vec![DEFAULT.to_owned()]),
            Ok(_) => Err(Stop::new(
                Exit::Unavailable,
                "no node at --endpoints has an admin endpoint that other machines can reach: set \
                 listen.admin, or run this on the node's own machine with --admin",
            )),
            Err(stop) => Err(stop),
        }
    }
}

/// What the nodes say of their admin endpoints.
async fn ask_nodes(at: &Endpoints, all: bool) -> Outcome<Vec<String>> {
    let client = at.connect_as(|builder| builder.connect_timeout(FIND_TIMEOUT)).await?;
    let members = client.welcome().await.map_err(|error| stop(&error))?.members;
    if all && members.len() > 1 {
        let statuses = every(&members).await.into_iter().flatten();
        return Ok(statuses.filter_map(|status| status.admin_address).collect());
    }
    let status = client.status().await.map_err(|error| stop(&error))?;
    Ok(status.admin_address.map(|told| at.reach(told)).into_iter().collect())
}

/// The JSON answer of the endpoint at `admin` to `GET path`.
pub fn get(admin: &str, path: &str) -> Outcome<Value> {
    let (status, body) = ask(admin, path)?;
    let value: Value = serde_json::from_slice(&body).map_err(|_| no_endpoint(admin))?;
    match status {
        200 => Ok(value),
        // A node that is not ready answers with 503.
        503 if value.get("ready").is_some() => Ok(value),
        _ => {
            let words = value["error"].as_str().unwrap_or("the admin endpoint refused the request");
            let exit = if status == 503 { Exit::Unavailable } else { Exit::Failed };
            Err(Stop::new(exit, words))
        }
    }
}

/// The same for an answer in plain text.
pub fn get_text(admin: &str, path: &str) -> Outcome<String> {
    match ask(admin, path)? {
        (200, body) => String::from_utf8(body).map_err(|_| no_endpoint(admin)),
        _ => Err(no_endpoint(admin)),
    }
}

fn no_endpoint(admin: &str) -> Stop {
    unavailable(host(admin), "the program that answers is not an admin endpoint")
}

fn host(admin: &str) -> &str {
    let host = admin.strip_prefix("http://").or_else(|| admin.strip_prefix("https://"));
    host.unwrap_or(admin).trim_end_matches('/')
}

fn unavailable(host: &str, what: &str) -> Stop {
    let message =
        format!("{what} at {host} (set --admin or LOGLOG_ADMIN to the node's listen.admin)");
    Stop::new(Exit::Unavailable, message)
}

/// Status and body.
fn ask(admin: &str, path: &str) -> Outcome<(u16, Vec<u8>)> {
    let host = host(admin);
    if host.rsplit_once(':').is_none_or(|(_, port)| port.parse::<u16>().is_err()) {
        return Err(Stop::new(Exit::Usage, format!("'{host}' is not an address: write host:port")));
    }
    let addresses = host
        .to_socket_addrs()
        .map_err(|error| unavailable(host, &format!("no such host ({error})")))?;
    let socket = connect(addresses)
        .map_err(|error| unavailable(host, &format!("no admin endpoint: {error}")))?;
    let is_private = is_encrypted()
        || socket.peer_addr().is_ok_and(|address| address.ip().to_canonical().is_loopback());
    let authorization = match token()? {
        Some(token) if is_private => format!("Authorization: Bearer {}\r\n", token.reveal()),
        Some(_) => {
            let message = format!("a token is sent to {host} only with --tls");
            return Err(Stop::new(Exit::Usage, message));
        }
        None => String::new(),
    };
    let request = format!(
        "GET {path} HTTP/1.1\r\nHost: {host}\r\nAccept: application/json, */*\r\n\
         {authorization}Connection: close\r\n\r\n"
    );
    let answer = exchange(socket, &request).map_err(|error| {
        unavailable(host, &format!("no answer from the admin endpoint: {error}"))
    })?;
    let (status, body) = split(&answer).ok_or_else(|| no_endpoint(admin))?;
    Ok((status, body.to_vec()))
}

/// Encodes `text` as one part of a path.
pub fn in_path(text: &str) -> String {
    let mut out = String::new();
    for byte in text.bytes() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'.' => {
                out.push(char::from(byte))
            }
            _ => out.push_str(&format!("%{byte:02X}")),
        }
    }
    out
}

fn connect(addresses: impl Iterator<Item = SocketAddr>) -> std::io::Result<TcpStream> {
    let mut last = std::io::ErrorKind::AddrNotAvailable.into();
    for address in addresses {
        match TcpStream::connect_timeout(&address, CONNECT_TIMEOUT) {
            Ok(socket) => return Ok(socket),
            Err(error) => last = error,
        }
    }
    Err(last)
}

fn exchange(socket: TcpStream, request: &str) -> std::io::Result<Vec<u8>> {
    socket.set_read_timeout(Some(READ_TIMEOUT))?;
    socket.set_write_timeout(Some(READ_TIMEOUT))?;
    let mut socket = protect(socket, HTTP_PROTOCOL)?;
    socket.write_all(request.as_bytes())?;
    let mut answer = Vec::new();
    socket.take(ANSWER_BYTES_MAX).read_to_end(&mut answer)?;
    Ok(answer)
}

/// Status and body of a complete answer. The endpoint always sends the length of the body.
fn split(answer: &[u8]) -> Option<(u16, &[u8])> {
    let end = answer.windows(4).position(|window| window == b"\r\n\r\n")?;
    let head = std::str::from_utf8(&answer[..end]).ok()?;
    let body = &answer[end + 4..];
    let mut lines = head.split("\r\n");
    let status = lines.next()?.strip_prefix("HTTP/1.1 ")?.split(' ').next()?.parse().ok()?;
    let length = lines.filter_map(|line| line.split_once(':')).find_map(|(name, value)| {
        name.eq_ignore_ascii_case("content-length").then(|| value.trim().parse::<usize>().ok())?
    })?;
    (body.len() == length).then_some((status, body))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_taken_apart_and_half_of_one_is_none() {
        let whole = b"HTTP/1.1 404 Not Found\r\ncontent-type: x\r\nContent-Length: 2\r\n\r\n{}";
        assert_eq!(split(whole), Some((404, &b"{}"[..])));
        assert_eq!(split(&whole[..whole.len() - 1]), None);
        assert_eq!(split(b"HTTP/1.1 200 OK\r\n\r\n"), None, "no length");
        assert_eq!(split(b"SSH-2.0-x\r\n"), None);
    }

    #[test]
    fn a_name_becomes_one_part_of_a_path() {
        assert_eq!(in_path("peer-link-2"), "peer-link-2");
        assert_eq!(in_path("../a b?\u{e9}"), "..%2Fa%20b%3F%C3%A9");
    }
}
