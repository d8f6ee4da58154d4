//! Bounds the bytes that the kernel holds for clients: those not read, and those not acknowledged.
//!
//! Once the machine's memory for TCP is used up, all connections lose packets, also those between
//! nodes. The kernel grows a socket's buffers while they are used, and never shrinks them. So each
//! size is paid for until the connection ends. A buffer that cannot be paid for gets a fixed size.

mod buffers;
mod halves;
mod ledger;

use std::io;
use std::sync::Mutex;

use loglog_platform::Socket;

pub use self::buffers::KernelBuffers;
use self::buffers::{ReceiveBuffer, SendBuffer};
pub use self::halves::{MeteredReceiveHalf, MeteredSendHalf};
use self::ledger::Ledger;

/// For the receive buffers that the kernel gives to new connections: 2,048 of its usual 128 KiB.
const INITIAL_BYTES: usize = 256 << 20;
/// For growth in each direction, which long round trips need.
const GROWTH_BYTES: usize = 256 << 20;
/// A buffer of this size, divided by the number of connections, is not paid for.
const FREE_BYTES: usize = 64 << 20;
/// The smallest free buffer still takes ten packets in a round trip.
const FREE_BUFFER_MIN: usize = 32 << 10;
/// The largest free buffer holds several packets even on loopback, where they have 64 KiB.
const FREE_BUFFER_MAX: usize = 256 << 10;

/// The budget for the socket buffers of a port. 10,000 connections hold at most 1.5 GiB, and those
/// of one owner 1.2 GiB.
#[derive(Debug)]
pub struct KernelBudget {
    /// It is apart from growth, so that a newcomer finds a usual buffer.
    initial: Ledger,
    receiving: Ledger,
    sending: Ledger,
}

impl Default for KernelBudget {
    fn default() -> Self {
        Self::new(INITIAL_BYTES, GROWTH_BYTES)
    }
}

impl KernelBudget {
    fn new(initial: usize, growth: usize) -> Self {
        Self {
            initial: Ledger::new(initial),
            receiving: Ledger::new(growth),
            sending: Ledger::new(growth),
        }
    }

    /// Pays for the buffers of a new connection of `owner`, which is one of so many `connections`.
    ///
    /// # Errors
    /// Those of the socket.
    pub fn open(&self, socket: &Socket, owner: u64, connections: u64) -> io::Result<KernelBuffers> {
        let share = FREE_BYTES / usize::try_from(connections.max(1)).unwrap_or(usize::MAX);
        // Bytes that cannot leave yet are better kept by the node, which can evict them.
        let unsent = (share / 2).clamp(FREE_BUFFER_MIN / 2, 4 << 20);
        socket.limit_unsent(u32::try_from(unsent).expect("it is small"))?;
        let free = share.clamp(FREE_BUFFER_MIN, FREE_BUFFER_MAX);
        let (initial, growth) = (self.initial.account(owner), self.receiving.account(owner));
        let receive = ReceiveBuffer::new(socket.receive_half(), free, initial, growth)?;
        let send = SendBuffer::new(free, self.sending.account(owner));
        Ok(KernelBuffers { receive: Mutex::new(receive), send: Mutex::new(send) })
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    struct Connection {
        client: TcpStream,
        receive: MeteredReceiveHalf,
        send: MeteredSendHalf,
    }

    impl Connection {
        async fn open(budget: &KernelBudget, owner: u64, connections: u64) -> Self {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
            let socket = Socket::from(listener.accept().await.unwrap().0);
            let (receive, send) = budget.open(&socket, owner, connections).unwrap().meter(socket);
            Self { client, receive, send }
        }

        fn unread_max(&self) -> usize {
            self.receive.half.unread_max().unwrap().unwrap()
        }
    }

    #[tokio::test]
    async fn a_crowd_gets_small_buffers_and_leaves_a_usual_one_to_a_newcomer() {
        let usual = Connection::open(&KernelBudget::default(), 0, 1).await.unread_max();
        let budget = KernelBudget::new(32 * usual, 0);
        let mut crowd = Vec::new();
        for number in 0..60 {
            crowd.push(Connection::open(&budget, number % 3, 10_000).await);
        }
        let small = crowd.iter().filter(|it| it.unread_max() == FREE_BUFFER_MIN);
        assert_eq!(small.count(), 60 - 24, "three owners hold a quarter each");
        assert_eq!(Connection::open(&budget, 9, 10_000).await.unread_max(), usual);
        // Found by an adversary: a reader that had ended gave back what its socket still held.
        let sending: Vec<_> = crowd.into_iter().map(|it| it.send).collect();
        assert!(!budget.initial.account(9).resize(5 * usual));
        drop(sending);
        assert!(budget.initial.account(1).resize(16 * usual), "all was given back");
    }

    /// Found by adversaries: each connection that had once been fast could hold 4 MB either way.
    #[tokio::test]
    async fn the_buffers_of_one_owner_grow_by_half_of_the_budget() {
        let budget = KernelBudget::new(INITIAL_BYTES, 2 << 20);
        let (mut open, mut receiving, mut sending) = (Vec::new(), 0, 0);
        let (sent, mut received) = (vec![0; 16 << 20], vec![0; 16 << 20]);
        for _ in 0..8 {
            let mut it = Connection::open(&budget, 1, 8).await;
            let before = it.unread_max();
            let Connection { client, receive, send } = &mut it;
            tokio::try_join!(client.write_all(&sent), receive.read_exact(&mut received)).unwrap();
            tokio::try_join!(send.write_all(&sent), client.read_exact(&mut received)).unwrap();
            sending += send.unacknowledged_max().unwrap().unwrap().saturating_sub(FREE_BUFFER_MAX);
            receiving += it.unread_max().saturating_sub(before);
            open.push(it);
        }
        assert!(receiving <= 1 << 20 && sending <= 1 << 20, "{receiving} and {sending} bytes");
    }
}
