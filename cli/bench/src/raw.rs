//! Reads log bytes as fast as possible over blocking sockets, one thread for each, and ignores
//! them.

use std::collections::BTreeMap;
use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use loglog_cli_common::connect::{Stream, protect};
use loglog_proto::Offset;
use loglog_proto::certificates::CLIENT_PROTOCOL;

use crate::wire::{self, Head};

/// As large as in [`super::sendfile`].
pub(crate) const BUFFER: usize = 256 << 10;
/// A node that is silent for so long is dead.
const PATIENCE: Duration = Duration::from_secs(30);

/// How to read a range.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) address: String,
    pub(crate) range: Range<u64>,
    /// Bytes to ask for at once.
    pub(crate) limit: u64,
    pub(crate) connections: u16,
    /// Reads in flight on each connection.
    pub(crate) depth: usize,
}

/// Reads the whole range. Returns the number of bytes.
pub(crate) fn read_all(plan: &Plan) -> io::Result<u64> {
    let next = AtomicU64::new(plan.range.start);
    std::thread::scope(|scope| {
        let readers: Vec<_> = (0..plan.connections)
            .map(|_| scope.spawn(|| Connection::open(plan)?.share(plan, &next)))
            .collect();
        let all = readers.into_iter().map(|reader| {
            reader
                .join()
                .unwrap_or_else(|_| Err(io::Error::other("a thread that reads has panicked")))
        });
        all.sum()
    })
}

struct Connection {
    socket: Box<dyn Stream>,
    buffer: Box<[u8]>,
    /// The part of the buffer that was received and not yet handled.
    have: Range<usize>,
}

impl Connection {
    fn open(plan: &Plan) -> io::Result<Self> {
        let socket = TcpStream::connect(&plan.address)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(PATIENCE))?;
        let socket = protect(socket, CLIENT_PROTOCOL)?;
        let mut connection = Self { socket, buffer: vec![0; BUFFER].into(), have: 0..0 };
        connection.socket.write_all(&wire::hello())?;
        match connection.next()? {
            Head::Welcome(_) => Ok(connection),
            Head::Data { .. } => Err(io::Error::other("a read's answer to a hello")),
        }
    }

    /// Reads parts that no other connection has taken.
    fn share(mut self, plan: &Plan, next: &AtomicU64) -> io::Result<u64> {
        // The part that each open read is for.
        let (mut open, mut id, mut received) = (BTreeMap::new(), 1, 0);
        let part = || {
            let begin = next.fetch_add(plan.limit, Relaxed);
            (begin < plan.range.end).then(|| begin..(begin + plan.limit).min(plan.range.end))
        };
        loop {
            while open.len() < plan.depth
                && let Some(part) = part()
            {
                self.ask(&mut open, &mut id, part)?;
            }
            if open.is_empty() {
                return Ok(received);
            }
            let Head::Data { id: answered, body, .. } = self.next()? else {
                return Err(io::Error::other("a second welcome"));
            };
            let part =
                open.remove(&answered).ok_or_else(|| io::Error::other("an answer to no read"))?;
            if body == 0 {
                return Err(io::Error::other("the log ends before its end"));
            }
            received += body as u64;
            // A read ends where a segment does: ask for the rest again.
            let rest = part.start + body as u64..part.end;
            if !rest.is_empty() {
                self.ask(&mut open, &mut id, rest)?;
            }
        }
    }

    fn ask(
        &mut self,
        open: &mut BTreeMap<u64, Range<u64>>,
        id: &mut u64,
        part: Range<u64>,
    ) -> io::Result<()> {
        let frame = wire::read(*id, Offset::new(part.start), part.end - part.start, 0);
        open.insert(*id, part);
        *id += 1;
        self.socket.write_all(&frame)
    }

    /// The header of the next frame. Its body is received and ignored.
    fn next(&mut self) -> io::Result<Head> {
        let head = loop {
            let known = wire::head(&self.buffer[self.have.clone()]).map_err(io::Error::other)?;
            if let Some(head) = known {
                break head;
            }
            // A header may cross the buffer's end.
            self.buffer.copy_within(self.have.clone(), 0);
            self.have = 0..self.have.len();
            let received = self.socket.read(&mut self.buffer[self.have.end..])?;
            if received == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            self.have.end += received;
        };
        let mut left = match head {
            Head::Welcome(whole) => whole,
            Head::Data { head, body, .. } => head + body,
        };
        while left > self.have.len() {
            left -= self.have.len();
            let received = self.socket.read(&mut self.buffer)?;
            if received == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            self.have = 0..received;
        }
        self.have.start += left;
        Ok(head)
    }
}
