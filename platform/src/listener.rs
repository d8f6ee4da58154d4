//! Listening sockets.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::os::unix::net::UnixListener;

use crate::machine;
use crate::simulated::SimulatedListener;
use crate::socket::Socket;

/// A bound socket. Connections wait until one of its [`Acceptor`]s takes them.
#[derive(Debug)]
pub enum Listener {
    Tcp(TcpListener),
    Unix(UnixListener),
    Simulated(SimulatedListener),
}

/// Accepts connections in the runtime in which it was created.
#[derive(Debug)]
pub enum Acceptor {
    Tcp(tokio::net::TcpListener),
    Unix(tokio::net::UnixListener),
    Simulated(SimulatedListener),
}

impl Listener {
    /// Listens at `address`. With port 0 the system chooses one. At most `waiting_max` connections
    /// wait to be accepted; others get no answer and try again after a second. A long queue makes
    /// each connection wait for all before it, closed ones included.
    pub fn bind(address: SocketAddr, waiting_max: i32) -> io::Result<Self> {
        match machine::here() {
            Some(machine) => machine.listen(address).map(Self::Simulated),
            None => {
                let listener = TcpListener::bind(address)?;
                rustix::net::listen(&listener, waiting_max)?;
                Ok(Self::Tcp(listener))
            }
        }
    }

    /// The address, unless it is a file.
    #[must_use]
    pub fn local_addr(&self) -> Option<SocketAddr> {
        match self {
            Self::Tcp(listener) => listener.local_addr().ok(),
            Self::Unix(_) => None,
            Self::Simulated(listener) => Some(listener.address),
        }
    }

    /// Accepts connections in the current runtime.
    pub fn accept(&self) -> io::Result<Acceptor> {
        match self {
            Self::Tcp(listener) => {
                let listener = listener.try_clone()?;
                listener.set_nonblocking(true)?;
                Ok(Acceptor::Tcp(tokio::net::TcpListener::from_std(listener)?))
            }
            Self::Unix(listener) => {
                let listener = listener.try_clone()?;
                listener.set_nonblocking(true)?;
                Ok(Acceptor::Unix(tokio::net::UnixListener::from_std(listener)?))
            }
            Self::Simulated(listener) => Ok(Acceptor::Simulated(listener.clone())),
        }
    }
}

impl Acceptor {
    /// The next connection. This may fail because there is no file descriptor left.
    pub async fn next(&self) -> io::Result<Socket> {
        match self {
            Self::Tcp(listener) => Ok(listener.accept().await?.0.into()),
            Self::Unix(listener) => Ok(listener.accept().await?.0.into()),
            Self::Simulated(listener) => match listener.arriving.lock().await.recv().await {
                Some(socket) => Ok(socket.into()),
                None => std::future::pending().await,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;
    use std::time::Duration;

    use super::*;

    #[test]
    fn many_may_connect_before_one_is_accepted() {
        let listener = Listener::bind("127.0.0.1:0".parse().unwrap(), 1024).unwrap();
        let address = listener.local_addr().unwrap();
        // Who finds the queue full waits in vain, since nobody accepts.
        let connect = |_| TcpStream::connect_timeout(&address, Duration::from_secs(30));
        let waiting: io::Result<Vec<TcpStream>> = (0..500).map(connect).collect();
        assert_eq!(waiting.unwrap().len(), 500);
    }
}
