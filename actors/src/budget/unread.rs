//! Bounds the bytes of clients that the kernel holds unread.
//!
//! Once the machine's memory for TCP is used up, all connections lose packets, also those between
//! nodes. The kernel grows a receive buffer when it is read, and never shrinks it. So each size is
//! paid for until the connection ends, and a buffer that cannot be paid for gets a fixed size.

use std::collections::HashMap;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, ready};

use loglog_platform::ReceiveHalf;
use tokio::io::{AsyncRead, ReadBuf};

use crate::runtime::stats::lock;

/// For the sizes that the kernel gives to new connections: 2,048 of its usual 128 KiB.
const INITIAL_BYTES: usize = 256 << 20;
/// For growth, which long round trips need. It is apart, so that it costs no newcomer its buffer.
const GROWTH_BYTES: usize = 256 << 20;
/// A new connection that cannot pay gets this, divided by the number of connections.
const CROWD_BYTES: usize = 128 << 20;
/// The smallest of these buffers still takes ten packets in a round trip.
const CROWD_BUFFER_MIN: usize = 32 << 10;
/// The largest is the kernel's usual one.
const CROWD_BUFFER_MAX: usize = 128 << 10;

/// The budget for the receive buffers of a port's connections. 10,000 hold at most 850 MiB.
#[derive(Debug)]
pub struct ReceiveBudget {
    initial: Arc<Mutex<Ledger>>,
    growth: Arc<Mutex<Ledger>>,
}

/// What one connection has paid of a [`ReceiveBudget`].
#[derive(Debug)]
pub struct ReceiveBuffer {
    initial: Paid,
    growth: Paid,
    /// Whether the kernel may still make it larger.
    can_grow: bool,
}

/// The receiving side of a connection that pays for its buffer with each read.
#[derive(Debug)]
pub struct MeteredReceiveHalf {
    half: ReceiveHalf,
    buffer: ReceiveBuffer,
}

#[derive(Debug)]
struct Ledger {
    free: usize,
    by_owner: HashMap<u64, usize>,
}

#[derive(Debug)]
struct Paid {
    ledger: Arc<Mutex<Ledger>>,
    owner: u64,
    bytes: usize,
}

impl Default for ReceiveBudget {
    fn default() -> Self {
        Self::new(INITIAL_BYTES, GROWTH_BYTES)
    }
}

impl ReceiveBudget {
    fn new(initial: usize, growth: usize) -> Self {
        let ledger = |free| Arc::new(Mutex::new(Ledger { free, by_owner: HashMap::new() }));
        Self { initial: ledger(initial), growth: ledger(growth) }
    }

    /// Pays for the buffer of a new connection of `owner`, which is one of so many `connections`.
    ///
    /// # Errors
    /// Those of the socket.
    pub fn open(
        &self,
        half: &ReceiveHalf,
        owner: u64,
        connections: u64,
    ) -> io::Result<ReceiveBuffer> {
        let unpaid = |ledger| Paid { ledger: Arc::clone(ledger), owner, bytes: 0 };
        let (mut initial, growth) = (unpaid(&self.initial), unpaid(&self.growth));
        let can_grow = half.unread_max()?.is_some_and(|bytes| initial.resize(bytes));
        if !can_grow {
            let bytes = CROWD_BYTES / usize::try_from(connections.max(1)).unwrap_or(usize::MAX);
            half.limit_unread(bytes.clamp(CROWD_BUFFER_MIN, CROWD_BUFFER_MAX))?;
        }
        Ok(ReceiveBuffer { initial, growth, can_grow })
    }
}

impl ReceiveBuffer {
    /// Joins it with the connection that it was opened for.
    #[must_use]
    pub const fn meter(self, half: ReceiveHalf) -> MeteredReceiveHalf {
        MeteredReceiveHalf { half, buffer: self }
    }

    fn pay_for_growth(&mut self, half: &ReceiveHalf) -> io::Result<()> {
        let growth = || {
            let bytes = half.unread_max()?.unwrap_or(0);
            io::Result::Ok(bytes.saturating_sub(self.initial.bytes))
        };
        if self.can_grow && !self.growth.resize(growth()?) {
            self.can_grow = false;
            half.limit_unread(self.initial.bytes + self.growth.bytes)?;
            // The system may allow less than it had given by itself.
            self.growth.resize(growth()?);
        }
        Ok(())
    }
}

impl MeteredReceiveHalf {
    pub(crate) fn poll_readable(&self, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.half.poll_readable(task)
    }
}

impl AsyncRead for MeteredReceiveHalf {
    fn poll_read(
        self: Pin<&mut Self>,
        task: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self { half, buffer } = self.get_mut();
        ready!(Pin::new(&mut *half).poll_read(task, into))?;
        Poll::Ready(buffer.pay_for_growth(half))
    }
}

impl Paid {
    /// Refuses if the owner would hold more than is left. So one owner gets half, and several leave
    /// as much as each of them holds.
    fn resize(&mut self, bytes: usize) -> bool {
        if bytes == self.bytes {
            return true;
        }
        let Ledger { free, by_owner } = &mut *lock(&self.ledger);
        let held = by_owner.get(&self.owner).map_or(0, |held| held - self.bytes) + bytes;
        if bytes > self.bytes && held + bytes > *free + self.bytes {
            return false;
        }
        *free = *free + self.bytes - bytes;
        self.bytes = bytes;
        match held {
            0 => by_owner.remove(&self.owner),
            _ => by_owner.insert(self.owner, held),
        };
        true
    }
}

impl Drop for Paid {
    fn drop(&mut self) {
        self.resize(0);
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use loglog_platform::Socket;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    async fn connect(budget: &ReceiveBudget, owner: u64) -> (TcpStream, MeteredReceiveHalf) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (half, _) = Socket::from(listener.accept().await.unwrap().0).into_split();
        (client, budget.open(&half, owner, 10_000).unwrap().meter(half))
    }

    fn size(metered: &MeteredReceiveHalf) -> usize {
        metered.half.unread_max().unwrap().unwrap()
    }

    #[tokio::test]
    async fn a_crowd_gets_small_buffers_and_leaves_a_usual_one_to_a_newcomer() {
        let usual = size(&connect(&ReceiveBudget::default(), 0).await.1);
        let budget = ReceiveBudget::new(32 * usual, 0);
        let mut crowd = Vec::new();
        for number in 0..60 {
            crowd.push(connect(&budget, number % 3).await);
        }
        let small = crowd.iter().filter(|(_, it)| size(it) == CROWD_BUFFER_MIN);
        assert_eq!(small.count(), 60 - 24, "three owners hold a quarter each");
        assert_eq!(size(&connect(&budget, 9).await.1), usual);
        drop(crowd);
        let ledger = lock(&budget.initial);
        assert_eq!((ledger.free, ledger.by_owner.len()), (32 * usual, 0));
    }

    /// Found by an adversary: each connection that had once sent fast could leave 4 MB unread.
    #[tokio::test]
    async fn the_buffers_of_one_owner_grow_by_half_of_the_budget() {
        let budget = ReceiveBudget::new(INITIAL_BYTES, 2 << 20);
        let (mut open, mut grown) = (Vec::new(), 0);
        let (sent, mut received) = (vec![0; 16 << 20], vec![0; 16 << 20]);
        for _ in 0..8 {
            let (mut client, mut metered) = connect(&budget, 1).await;
            let before = size(&metered);
            tokio::try_join!(client.write_all(&sent), metered.read_exact(&mut received)).unwrap();
            grown += size(&metered).saturating_sub(before);
            open.push(metered);
        }
        assert!(open.iter().any(|it| !it.buffer.can_grow), "the kernel grew no buffer");
        assert!(grown <= 1 << 20, "{grown} bytes");
    }
}
