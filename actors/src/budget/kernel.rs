//! Bounds the bytes that the kernel holds for clients: those not read, and those not acknowledged.
//!
//! Once the machine's memory for TCP is used up, all connections lose packets, also those between
//! nodes. These bytes cannot be paid for in advance: a buffer that is large enough for a far line
//! is mostly empty. So they are measured, and the worst holders lose their buffers.

use std::io::{self, IoSlice};
use std::ops::Deref;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll};
use std::time::Duration;

use loglog_core::holders::{Backlog, worst_beyond};
use loglog_platform::{SendHalf, machine, tcp_bytes};
use loglog_runtime::stats::lock;
use loglog_runtime::workers;
use tokio::io::AsyncWrite;
use tokio::sync::Notify;

/// Beyond this, the worst holders get small buffers. Memory falls as they drain.
const SHRINK_BYTES: usize = 256 << 20;
/// Beyond this, they are reset. With 12 GiB of memory, TCP memory pressure begins at 768 MiB.
const RESET_BYTES: usize = 512 << 20;
/// Beyond this, on the whole machine, every closed connection is reset.
const LINGERING_BYTES: usize = SHRINK_BYTES / 2;
/// The most that one closed connection may leave in the kernel: a last packet, and its end.
const LAST_PACKET_BYTES: usize = 8 << 10;
/// The kernel's usual first size. A smaller buffer would stall on loopback.
const SMALL_BUFFER: usize = 128 << 10;
/// Up to this many sockets are not measured: with 36 MiB each they stay below `RESET_BYTES`.
const FEW_SOCKETS: usize = 12;
/// At 10 Gbit/s, 125 MB come between two measurements.
const MEASURE_EVERY: Duration = Duration::from_millis(100);

/// Limits a new connection's unsent bytes in the kernel, given the number of `connections`. The
/// rest waits in the process, where it is paid for.
#[must_use]
pub fn unsent_bytes_max(connections: u64) -> u32 {
    ((32 << 20) / u32::try_from(connections.max(1)).unwrap_or(u32::MAX)).clamp(16 << 10, 4 << 20)
}

/// The sockets of a port's clients.
#[derive(Debug, Default)]
pub struct KernelBudget {
    sockets: Mutex<Vec<Weak<WatchedSendHalf>>>,
    added: Notify,
}

/// The sending side of a socket that counts for a [`KernelBudget`]. Once it is dropped, nobody
/// counts its bytes. So it ends without a reset only if they are few, and memory is not short.
#[derive(Debug)]
pub struct WatchedSendHalf {
    half: SendHalf,
    /// It changes at the hello, if the client has a name.
    owner: Arc<AtomicU64>,
    backlog: Mutex<Backlog>,
}

impl KernelBudget {
    /// Counts a socket for `owner` until the result is dropped.
    pub fn watch(&self, half: SendHalf, owner: Arc<AtomicU64>) -> Arc<WatchedSendHalf> {
        half.release_receive_buffer();
        let watched = Arc::new(WatchedSendHalf { half, owner, backlog: Mutex::default() });
        let mut all = lock(&self.sockets);
        if all.len() == all.capacity() {
            all.retain(|it| it.strong_count() > 0);
        }
        all.push(Arc::downgrade(&watched));
        self.added.notify_one();
        watched
    }

    /// Keeps the sockets within the budget. It ends only on a simulated machine.
    pub async fn enforce(self: Arc<Self>) {
        while machine::here().is_none() {
            while !self.has_many() {
                self.added.notified().await;
            }
            tokio::time::sleep(MEASURE_EVERY).await;
            if tcp_bytes().is_none_or(|bytes| bytes > SHRINK_BYTES) {
                self.relieve(SHRINK_BYTES, RESET_BYTES).await;
            }
        }
    }

    fn has_many(&self) -> bool {
        lock(&self.sockets).iter().filter(|it| it.strong_count() > 0).nth(FEW_SOCKETS).is_some()
    }

    /// Runs in a worker: asking 10,000 sockets takes 50 ms, and ten times that on a busy machine.
    /// If no worker can be had, it delays the network's thread: that is better than no bound.
    async fn relieve(&self, shrink_bytes: usize, reset_bytes: usize) {
        let sockets = lock(&self.sockets).clone();
        // The panic hook reports a panic, and the next round tries again.
        let _ = workers::run_at_once(move || shrink_and_reset(sockets, shrink_bytes, reset_bytes))
            .await;
    }
}

/// Holds one socket at a time, so that closed connections free their descriptors meanwhile.
/// Errors are ignored: the socket's connection gets them, too.
fn shrink_and_reset(sockets: Vec<Weak<WatchedSendHalf>>, shrink_bytes: usize, reset_bytes: usize) {
    let (holders, sockets): (Vec<_>, Vec<_>) =
        sockets.into_iter().filter_map(|it| Some((it.upgrade()?.measure(), it))).unzip();
    let worst = |bytes| worst_beyond(&holders, bytes).into_iter();
    let large = worst(shrink_bytes).filter(|at| holders[*at].1.bytes() > SMALL_BUFFER);
    for socket in large.filter_map(|at| sockets[at].upgrade()) {
        let _ = socket.limit_buffers(SMALL_BUFFER);
    }
    for socket in worst(reset_bytes).filter_map(|at| sockets[at].upgrade()) {
        let _ = socket.reset();
    }
}

impl WatchedSendHalf {
    /// Its owner and its backlog.
    fn measure(&self) -> (u64, Backlog) {
        let held = self.half.kernel_bytes().unwrap_or(0);
        let mut backlog = lock(&self.backlog);
        backlog.note(held, self.half.passed_bytes().unwrap_or(0));
        (self.owner.load(Ordering::Relaxed), *backlog)
    }
}

impl Deref for WatchedSendHalf {
    type Target = SendHalf;

    fn deref(&self) -> &SendHalf {
        &self.half
    }
}

impl AsyncWrite for &WatchedSendHalf {
    fn poll_write(
        self: Pin<&mut Self>,
        task: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.half.poll_send(task, || self.half.try_write(bytes))
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        task: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.half.poll_send(task, || self.half.try_write_vectored(pieces))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _task: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    /// Waits for the client's acknowledgements first. Afterwards the kernel would not tell.
    fn poll_shutdown(self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        let close = || match self.half.try_drain()? {
            true => self.half.close().map(|()| 0),
            false => Err(io::ErrorKind::WouldBlock.into()),
        };
        self.half.poll_send(task, close).map_ok(drop)
    }
}

impl Drop for WatchedSendHalf {
    fn drop(&mut self) {
        let has_memory = || tcp_bytes().is_none_or(|all| all < LINGERING_BYTES);
        // The client may be gone.
        let _ = self.half.linger_if(|bytes| bytes <= LAST_PACKET_BYTES && has_memory());
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::pin::pin;
    use std::sync::mpsc;
    use std::time::Instant;

    use futures_util::FutureExt as _;
    use loglog_platform::Socket;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    #[tokio::test]
    async fn a_receive_buffer_grows_only_once_its_socket_is_watched() {
        use nix::{libc, setsockopt_impl, sockopt_impl};
        sockopt_impl!(LowWater, SetOnly, libc::SOL_SOCKET, libc::SO_RCVLOWAT, usize);
        const SO_BUF_LOCK: libc::c_int = 72;
        sockopt_impl!(BufferLock, SetOnly, libc::SOL_SOCKET, SO_BUF_LOCK, usize);
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let mut lobby = crate::access::Lobby::without_peers(&listener, 1).unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        if nix::sys::socket::setsockopt(&client, BufferLock, &0).is_err() {
            return println!("skipped: needs Linux 5.14");
        }
        // A low-water mark grows the buffer at once, unless that is held.
        let grown = |half: &SendHalf| {
            let SendHalf::Tcp(half) = half else { panic!("no TCP") };
            nix::sys::socket::setsockopt(half.as_ref(), LowWater, &(1 << 20)).unwrap();
            rustix::net::sockopt::socket_recv_buffer_size(half.as_ref()).unwrap()
        };
        let (_receive, send) = lobby.next(0).await.unwrap().into_split();
        assert!(grown(&send) < 1 << 20);
        assert!(grown(&KernelBudget::default().watch(send, Arc::default())) >= 1 << 20);
    }

    /// Measuring 10,000 sockets on the network's thread delayed all clients by half a second.
    #[tokio::test]
    async fn sockets_are_measured_in_a_worker_that_holds_one_at_a_time() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let budget = KernelBudget::default();
        let open = async || {
            let _client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
            let (_, send) = Socket::from(listener.accept().await.unwrap().0).into_split();
            budget.watch(send, Arc::default())
        };
        let (before, slow, after) = (open().await, open().await, open().await);
        let deadline = Instant::now() + Duration::from_secs(10);
        let (locked, is_locked) = mpsc::channel();
        let (release, released) = mpsc::channel::<()>();
        let mut relieving = pin!(budget.relieve(usize::MAX, usize::MAX));
        std::thread::scope(|scope| {
            // The lock stands for a measurement that takes long.
            let backlog = &slow.backlog;
            scope.spawn(move || {
                let _held = lock(backlog);
                locked.send(()).unwrap();
                let _ = released.recv_timeout(deadline - Instant::now());
            });
            is_locked.recv().unwrap();
            assert!(relieving.as_mut().now_or_never().is_none(), "it blocks its thread");
            while Arc::strong_count(&slow) == 1 {
                assert!(Instant::now() < deadline, "no worker measures");
                std::thread::yield_now();
            }
            assert_eq!([&before, &after].map(Arc::strong_count), [1, 1]);
            drop(release);
        });
        relieving.await;
    }

    /// Found by adversaries: each connection could hold megabytes, in either direction.
    #[tokio::test]
    async fn the_largest_owner_is_reset_until_the_rest_fits() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (budget, mut open) = (KernelBudget::default(), Vec::new());
        for owner in [1, 2, 2, 2, 2, 2] {
            let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
            let (receive, send) = Socket::from(listener.accept().await.unwrap().0).into_split();
            let send = budget.watch(send, Arc::new(owner.into()));
            client.writable().await.unwrap();
            send.writable().await.unwrap();
            while client.try_write(&[0; 4096]).is_ok() {}
            while owner == 2 && send.try_write(&[0; 4096]).is_ok() {}
            open.push((client, receive, send));
        }
        let held = |sockets: &[(_, _, Arc<WatchedSendHalf>)]| -> usize {
            sockets.iter().map(|(.., send)| send.kernel_bytes().unwrap()).sum()
        };
        let all = held(&open);
        assert!(held(&open[..1]) > 30_000, "unread bytes count");
        let passed = open[0].2.passed_bytes().unwrap();
        assert!((10_000..=all as u64).contains(&passed), "{passed}");
        budget.relieve(usize::MAX, all / 2).await;
        assert!(held(&open) > all / 2, "it may be a burst");
        budget.relieve(usize::MAX, all / 2).await;
        assert!((1..=all / 2).contains(&held(&open)), "{} of {all}", held(&open));
        let (client, _, send) = &mut open[0];
        (&**send).write_all(b"still there").await.unwrap();
        (&**send).shutdown().await.unwrap();
        assert_eq!(client.read_to_end(&mut Vec::new()).await.unwrap(), 11);
    }
}
