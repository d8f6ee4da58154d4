//! Publishes to a stream of NATS JetStream.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use bytes::{Buf as _, BytesMut};
use serde_json::{Value, json};

use crate::Result;
use crate::client::{Client, Session, dial, payload};

/// Takes the body of the next message from `input`, and answers pings on the way.
fn message(input: &mut BytesMut, out: &mut BytesMut) -> Result<Option<BytesMut>> {
    while let Some(newline) = input.iter().position(|byte| *byte == b'\n') {
        let line = str::from_utf8(&input[..newline])?.trim_end();
        if line.starts_with("MSG ") {
            let length = line.rsplit(' ').next().and_then(|word| word.parse::<u16>().ok());
            let length = usize::from(length.ok_or_else(|| format!("NATS sent {line}"))?) + 2;
            if input.len() <= newline + length {
                break;
            }
            input.advance(newline + 1);
            return Ok(Some(input.split_to(length)));
        } else if line == "PING" {
            out.extend_from_slice(b"PONG\r\n");
        } else if !line.starts_with("INFO ") {
            return Err(format!("NATS sent {line}").into());
        }
        input.advance(newline + 1);
    }
    Ok(None)
}

/// Connects, and returns the subject on which the connection gets its replies.
fn subscribe(address: SocketAddr) -> Result<(TcpStream, String)> {
    let mut socket = dial(address)?;
    let inbox = format!("r.{:x}", rand::random::<u64>());
    socket.write_all(format!("CONNECT {{\"verbose\":false}}\r\nSUB {inbox} 1\r\n").as_bytes())?;
    // The server's greeting shows that it has accepted the connection.
    socket.peek(&mut [0])?;
    Ok((socket, inbox))
}

/// Creates the stream if it is missing, and returns the server that leads it.
pub(crate) fn leader(servers: &[SocketAddr]) -> Result<SocketAddr> {
    let config = json!({"name": "s", "storage": "file", "num_replicas": servers.len()});
    call(servers[0], "CREATE", &config.to_string())?;
    let info = call(servers[0], "INFO", "")?;
    let leader = (0..servers.len()).find(|at| info["cluster"]["leader"] == format!("n{at}"));
    Ok(servers[leader.ok_or("the stream has no leader")?])
}

fn call(address: SocketAddr, verb: &str, body: &str) -> Result<Value> {
    let (mut socket, inbox) = subscribe(address)?;
    // A cluster without a leader drops the request.
    socket.set_read_timeout(Some(Duration::from_millis(500)))?;
    write!(socket, "PUB $JS.API.STREAM.{verb}.s {inbox} {}\r\n{body}\r\n", body.len())?;
    let (mut input, mut scratch) = (BytesMut::new(), [0; 4096]);
    while let length @ 1.. = socket.read(&mut scratch)? {
        input.extend_from_slice(&scratch[..length]);
        if let Some(body) = message(&mut input, &mut BytesMut::new())? {
            let reply: Value = serde_json::from_slice(&body)?;
            return match reply.get("error") {
                Some(error) => Err(format!("NATS refused: {error}").into()),
                None => Ok(reply),
            };
        }
    }
    Err("NATS closed the connection".into())
}

pub(crate) struct Writer {
    /// The command up to its payload.
    head: String,
    payload_bytes: usize,
    sent: u64,
}

impl Writer {
    pub(crate) fn connect(
        address: SocketAddr,
        count: usize,
        payload_bytes: usize,
    ) -> Result<Client<Self>> {
        Client::connect(count, || {
            let (socket, inbox) = subscribe(address)?;
            let head = format!("PUB s {inbox} {payload_bytes}\r\n");
            Ok((socket, Self { head, payload_bytes, sent: 0 }))
        })
    }
}

impl Session for Writer {
    fn request(&mut self, out: &mut BytesMut) {
        self.sent += 1;
        out.extend_from_slice(self.head.as_bytes());
        out.extend_from_slice(payload(self.sent, self.payload_bytes));
        out.extend_from_slice(b"\r\n");
    }

    fn answer(&mut self, input: &mut BytesMut, out: &mut BytesMut) -> Result<bool> {
        #[derive(serde::Deserialize)]
        struct Ack {
            seq: u64,
            error: Option<serde::de::IgnoredAny>,
        }
        let Some(body) = message(input, out)? else { return Ok(false) };
        match serde_json::from_slice(&body) {
            Ok(Ack { seq: 1.., error: None }) => Ok(true),
            _ => Err(format!("NATS refused: {}", String::from_utf8_lossy(&body)).into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::answered_after;

    #[test]
    fn only_a_sequence_without_an_error_acknowledges() {
        let mut writer = Writer { head: String::new(), payload_bytes: 0, sent: 0 };
        let reply = |body: &str| format!("INFO {{}}\r\nMSG r 1 {}\r\n{body}\r\n", body.len());
        let ack = reply(r#"{"stream":"s", "seq":7}"#);
        let ends = answered_after(&mut writer, ack.repeat(2).as_bytes()).unwrap();
        assert_eq!(ends, [ack.len(), 2 * ack.len()]);
        let refused = reply(r#"{"seq":7,"error":{"code":503}}"#);
        for wrong in [&refused, &reply(""), "-ERR 'Slow Consumer'\r\n", "MSG r 1 -1\r\n"] {
            assert!(answered_after(&mut writer, wrong.as_bytes()).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_ping_is_answered() {
        let mut out = BytesMut::new();
        assert_eq!(message(&mut "PING\r\n".into(), &mut out).unwrap(), None);
        assert_eq!(out, "PONG\r\n");
    }
}
