//! Connects to `host:port` over TCP, even if names are slow to look up or some of their
//! addresses are dead. Also connects to Unix sockets, even if they are busy.
//!
//! A name is looked up for each connection, since machines move. If the answer is late, the last
//! known addresses are tried meanwhile. If an address does not answer, the next one is tried as
//! well (RFC 8305). Callers limit the time.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::future::ready;
use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::pin::pin;
use std::time::Duration;

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _, TryFutureExt as _};
use socket2::{Domain, SockAddr, Type};
use tokio::net::{TcpStream, UnixStream};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until};

use crate::socket::Socket;
use crate::{machine, names};

/// After this time without an answer, the next address is tried as well ("Connection Attempt Delay"
/// of RFC 8305).
const HEAD_START: Duration = Duration::from_millis(250);
/// The same once an address has accepted. A far node needs up to two more round trips for its
/// greeting, and a near one must not overtake it: the far one may be the leader.
const GREETING_HEAD_START: Duration = Duration::from_secs(1);
/// Limits the wait for other addresses after a failed greeting. It allows a far node's greeting,
/// and ends before the caller's timeout, which would hide the error.
const AFTER_FAILURE_WAIT: Duration = Duration::from_millis(1500);
/// How often a thread that waits at a Unix socket checks whether its caller has given up.
const QUEUE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Connects to `host:port`. The host is a name, an IPv4 address, or an IPv6 address in brackets,
/// with a zone if needed.
///
/// # Errors
/// That of the last address tried, or of the look-up.
pub async fn connect(address: &str) -> io::Result<Socket> {
    let Ok(socket) = connect_and(address, |it| ready(Ok::<_, Infallible>(it))).await?;
    Ok(socket)
}

/// As [`connect`], but an address counts as answering only once `greet` has succeeded there: the
/// kernel also accepts connections for a process that hangs.
///
/// # Errors
/// The outer error says that no address accepted. The inner one is the first of `greet`, and the
/// next call then begins at another address.
pub async fn connect_and<T, E, G: Future<Output = Result<T, E>>>(
    address: &str,
    greet: impl Fn(Socket) -> G,
) -> io::Result<Result<T, E>> {
    if let Some(machine) = machine::here() {
        return Ok(greet(machine.connect(address).await?.into()).await);
    }
    if let Ok(address) = address.parse::<SocketAddr>() {
        return Ok(greet(TcpStream::connect(address).await?.into()).await);
    }
    let connect = |peer| {
        // If the caller gives up, its next call goes on at the last address that was tried.
        names::prefer(address, peer);
        async move { TcpStream::connect(peer).await.map(Socket::from) }
    };
    // If the look-up cannot begin, the known addresses are tried.
    let look_up = async { names::look_up(address)?.await };
    let (peer, greeted) = race(names::known(address), look_up, connect, greet).await?;
    names::prefer(address, peer);
    if greeted.is_err() {
        names::pass_over(address);
    }
    Ok(greeted)
}

/// Connects to a Unix socket on this machine, and waits if its queue is full.
///
/// # Errors
/// Those of the connection, or there is no thread to wait on.
pub async fn connect_unix(path: &Path) -> io::Result<Socket> {
    match UnixStream::connect(path).await {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
        connected => return connected.map(Socket::from),
    }
    // Only a blocking call gets a turn. Repeated tries would lose each place to those that block.
    let (address, (tell, told)) = (SockAddr::unix(path)?, oneshot::channel());
    std::thread::Builder::new().name("loglog-connect".to_owned()).spawn(move || {
        let connected = wait_in_queue(&address, || tell.is_closed());
        drop(tell.send(connected));
    })?;
    let socket = told.await.map_err(io::Error::other)??;
    socket.set_nonblocking(true)?;
    UnixStream::from_std(OwnedFd::from(socket).into()).map(Socket::from)
}

fn wait_in_queue(
    address: &SockAddr,
    is_given_up: impl Fn() -> bool,
) -> io::Result<socket2::Socket> {
    use io::ErrorKind::{Interrupted, WouldBlock};
    let socket = socket2::Socket::new(Domain::UNIX, Type::STREAM, None)?;
    socket.set_write_timeout(Some(QUEUE_CHECK_INTERVAL))?;
    loop {
        match socket.connect(address) {
            Err(error) if matches!(error.kind(), WouldBlock | Interrupted) && !is_given_up() => {}
            connected => return connected.map(|()| socket),
        }
    }
}

/// Waits until possible addresses of `address` are known, so that a slow look-up does not count as
/// a slow node.
///
/// # Errors
/// Those of the look-up.
pub async fn find(address: &str) -> io::Result<()> {
    let is_known = address.parse::<SocketAddr>().is_ok() || !names::known(address).is_empty();
    if !is_known && machine::here().is_none() {
        names::look_up(address)?.await?;
    }
    Ok(())
}

/// The first greeting that succeeds, or else the first that fails: at a looked-up address, or at
/// one of the `known` ones while there is no answer, or none with addresses.
async fn race<S, T, E, C: Future<Output = io::Result<S>>, G: Future<Output = Result<T, E>>>(
    known: Vec<SocketAddr>,
    look_up: impl Future<Output = io::Result<Vec<SocketAddr>>>,
    connect: impl Fn(SocketAddr) -> C,
    greet: impl Fn(S) -> G,
) -> io::Result<(SocketAddr, Result<T, E>)> {
    let (mut waiting, mut tried) = (VecDeque::from(known), Vec::new());
    let (mut look_up, mut is_looking) = (pin!(look_up), true);
    let (mut tries, mut greetings) = (FuturesUnordered::new(), FuturesUnordered::new());
    let (mut failed_greeting, mut give_up_at) = (None, Instant::now());
    let mut error: io::Error = io::ErrorKind::AddrNotAvailable.into();
    let mut next_at = Instant::now() + HEAD_START;
    while is_looking || !tries.is_empty() || !greetings.is_empty() || !waiting.is_empty() {
        tokio::select! {
            biased;
            found = &mut look_up, if is_looking => {
                is_looking = false;
                if greetings.is_empty() {
                    next_at = Instant::now();
                }
                match found {
                    Ok(found) => waiting = found.into_iter().filter(|it| !tried.contains(it)).collect(),
                    Err(failed) => error = failed,
                }
            }
            Some(result) = tries.next() => match result {
                Ok((peer, socket)) => {
                    next_at = Instant::now() + GREETING_HEAD_START;
                    greetings.push(greet(socket).map(move |greeted| (peer, greeted)));
                }
                Err(failed) if greetings.is_empty() => (error, next_at) = (failed, Instant::now()),
                Err(failed) => error = failed,
            },
            Some((peer, greeted)) = greetings.next() => {
                if greeted.is_ok() {
                    return Ok((peer, greeted));
                }
                next_at = Instant::now();
                if failed_greeting.is_none() {
                    failed_greeting = Some((peer, greeted));
                    give_up_at = next_at + AFTER_FAILURE_WAIT;
                }
            }
            () = sleep_until(give_up_at), if failed_greeting.is_some() => break,
            () = sleep_until(next_at), if !waiting.is_empty() => {
                next_at = Instant::now() + HEAD_START;
                if let Some(address) = waiting.pop_front() {
                    tried.push(address);
                    tries.push(connect(address).map_ok(move |socket| (address, socket)));
                }
            }
        }
    }
    failed_greeting.ok_or(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEAD: &str = "[2001:db8::1]:1";
    const ALIVE: &str = "192.0.2.1:1";

    fn addresses(all: &[&str]) -> Vec<SocketAddr> {
        all.iter().map(|address| address.parse().unwrap()).collect()
    }

    /// Regression: beside a flood of connections, half of all commands failed at once.
    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn a_full_queue_at_a_unix_socket_is_waited_for() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("socket");
        let listener = socket2::Socket::new(Domain::UNIX, Type::STREAM, None).unwrap();
        listener.bind(&SockAddr::unix(&path).unwrap()).unwrap();
        listener.listen(0).unwrap();
        let _first = connect_unix(&path).await.unwrap();
        let mut second = pin!(connect_unix(&path));
        assert!(second.as_mut().now_or_never().is_none());
        listener.accept().unwrap();
        second.await.unwrap();
    }

    async fn connect(address: SocketAddr) -> io::Result<SocketAddr> {
        match address.port() {
            1 if address.is_ipv6() => std::future::pending().await,
            1 => Ok(address),
            _ => Err(io::ErrorKind::ConnectionRefused.into()),
        }
    }

    /// Which address is reached, and after how many milliseconds, if the look-up takes
    /// `look_up` of them.
    async fn reached(
        known: &[&str],
        looking_ms: u64,
        found: io::Result<Vec<SocketAddr>>,
    ) -> (io::Result<SocketAddr>, u128) {
        let began = Instant::now();
        let look_up = async {
            tokio::time::sleep(Duration::from_millis(looking_ms)).await;
            found
        };
        let reached = race(addresses(known), look_up, connect, |_| ready(Ok::<_, ()>(()))).await;
        (reached.map(|(peer, _)| peer), began.elapsed().as_millis())
    }

    #[tokio::test(start_paused = true)]
    async fn the_next_address_is_tried_beside_a_dead_one() {
        let (reached, took) = reached(&[], 10, Ok(addresses(&[DEAD, "192.0.2.9:9", ALIVE]))).await;
        assert_eq!((reached.unwrap().to_string(), took), (ALIVE.to_owned(), 260));
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_look_up_holds_nobody_up_who_knows_an_address() {
        let other = || Ok(addresses(&["192.0.2.2:1"]));
        let (there, took) = reached(&[ALIVE], 5000, other()).await;
        assert_eq!((there.unwrap().to_string(), took), (ALIVE.to_owned(), 250));
        let (there, took) = reached(&[ALIVE], 100, other()).await;
        assert_eq!(
            (there.unwrap().to_string(), took),
            ("192.0.2.2:1".to_owned(), 100),
            "it has moved"
        );
        let (there, took) = reached(&["192.0.2.9:9"], 5000, other()).await;
        assert_eq!((there.unwrap().to_string(), took), ("192.0.2.2:1".to_owned(), 5000));
        let (there, took) = reached(&[ALIVE], 100, Err(io::ErrorKind::TimedOut.into())).await;
        assert_eq!(
            (there.unwrap().to_string(), took),
            (ALIVE.to_owned(), 100),
            "nobody knows better"
        );
    }

    /// Regression: an address that closed at once won, and so did a near follower.
    #[tokio::test(start_paused = true)]
    async fn neither_a_failed_greeting_nor_a_near_node_beats_a_far_one() {
        let (failing, far, near) = ("192.0.2.3:1", "192.0.2.4:1", ALIVE);
        let greet = |peer: SocketAddr| async move {
            if peer.to_string() == far {
                tokio::time::sleep(Duration::from_millis(600)).await;
            }
            if peer.to_string() == failing { Err(()) } else { Ok(()) }
        };
        for (all, winner) in [
            ([failing, far], far),
            ([far, failing], far),
            ([far, near], far),
            ([failing, DEAD], failing),
        ] {
            let won = race(Vec::new(), ready(Ok(addresses(&all))), connect, greet).await;
            assert_eq!(won.unwrap().0.to_string(), winner, "{all:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn what_is_nowhere_is_said_to_be() {
        let kind = |reached: io::Result<SocketAddr>| reached.unwrap_err().kind();
        let (there, _) = reached(&[], 5, Err(io::ErrorKind::NotFound.into())).await;
        assert_eq!(kind(there), io::ErrorKind::NotFound);
        let (there, _) = reached(&[], 5, Ok(addresses(&["192.0.2.9:9"]))).await;
        assert_eq!(kind(there), io::ErrorKind::ConnectionRefused);
    }

    #[tokio::test]
    async fn a_name_is_connected_to_and_remembered() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("localhost:{}", listener.local_addr().unwrap().port());
        find(&address).await.unwrap();
        let socket = super::connect(&address).await.unwrap();
        assert_eq!(names::known(&address)[0], socket.peer_addr().unwrap());
        assert!(super::connect("no-such-name.invalid:1").await.is_err());
        assert!(super::connect("no port").await.is_err());
    }

    /// Regression: a client never got past a stopped node at the first address.
    #[tokio::test]
    async fn an_address_that_accepts_and_says_nothing_holds_up_no_other() {
        let bind = || tokio::net::TcpListener::bind("127.0.0.1:0");
        let listeners = [bind().await.unwrap(), bind().await.unwrap()];
        let [hung, alive] = listeners.each_ref().map(|it| it.local_addr().unwrap());
        let name = "hung.invalid:1";
        names::remember(name, vec![hung, alive]);
        let greet =
            |mut socket: Socket| async move { tokio::io::AsyncReadExt::read_u8(&mut socket).await };
        let answering = async {
            let (mut socket, _) = listeners[1].accept().await.unwrap();
            tokio::io::AsyncWriteExt::write_u8(&mut socket, 7).await.unwrap();
        };
        let both = async { tokio::join!(connect_and(name, greet), answering).0 };
        let greeted = tokio::time::timeout(100 * HEAD_START, both).await.unwrap();
        assert_eq!((greeted.unwrap().unwrap(), names::known(name)[0]), (7, alive));
        let refused = connect_and(name, |_| ready(Err::<(), _>("no"))).await;
        assert_eq!((refused.unwrap(), names::known(name)[0]), (Err("no"), hung));
    }

    #[tokio::test]
    async fn an_address_may_have_a_zone() {
        let found = names::look_up("[fe80::1%lo]:7").unwrap().await.unwrap();
        assert!(
            matches!(found[..], [SocketAddr::V6(it)] if it.scope_id() != 0 && it.port() == 7),
            "{found:?}"
        );
    }
}
