//! Appends to a Redis stream.

use std::io::{Read as _, Write as _};
use std::net::SocketAddr;

use bytes::{Buf as _, BytesMut};
use loglog_bench_many::resp;

use crate::Result;
use crate::client::{Client, Session, dial, payload};

pub(crate) struct Writer {
    /// The command up to its payload.
    head: Vec<u8>,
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
            // Without a round trip, the connections would overflow the listener's backlog.
            let mut socket = dial(address)?;
            socket.write_all(b"PING\r\n")?;
            let mut pong = [0; 7];
            socket.read_exact(&mut pong)?;
            if &pong != b"+PONG\r\n" {
                return Err(format!("Redis answered a ping with {}", pong.escape_ascii()).into());
            }
            Ok((socket, Self::new(payload_bytes)))
        })
    }

    fn new(payload_bytes: usize) -> Self {
        let mut command = Vec::new();
        resp::xadd(&mut command, "s", payload(0, payload_bytes));
        Self { head: command[..command.len() - payload_bytes - 2].to_vec(), payload_bytes, sent: 0 }
    }
}

impl Session for Writer {
    fn request(&mut self, out: &mut BytesMut) {
        self.sent += 1;
        out.extend_from_slice(&self.head);
        out.extend_from_slice(payload(self.sent, self.payload_bytes));
        out.extend_from_slice(b"\r\n");
    }

    fn answer(&mut self, input: &mut BytesMut, _: &mut BytesMut) -> Result<bool> {
        let Some(length) = resp::reply(input)? else { return Ok(false) };
        if !input.starts_with(b"$") {
            return Err(format!("Redis sent no id: {}", input[..length].escape_ascii()).into());
        }
        input.advance(length);
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::answered_after;

    #[test]
    fn only_an_id_acknowledges() {
        let answers = |text: &str| answered_after(&mut Writer::new(1), text.as_bytes());
        assert_eq!(answers("$3\r\n1-0\r\n$3\r\n1-1\r\n").unwrap(), [9, 18]);
        for wrong in ["+OK\r\n", "-OOM full\r\n", "$-1\r\n"] {
            assert!(answers(wrong).is_err(), "{wrong}");
        }
    }
}
