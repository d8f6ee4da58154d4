//! TLS under a connection: whoever uses a [`Socket`] sees no difference, but for the certificate of
//! the other side. TLS 1.3 only, except at the gateways. Each port has a protocol name (ALPN) of
//! its own, so that a connection cannot be led to another port.

pub(crate) mod certificate;
mod credentials;
mod ends;
mod error;
#[cfg(test)]
mod files_test;
pub mod pem;
mod records;
mod revoked;
pub(crate) mod session;
#[cfg(test)]
mod tests;
mod verifier;

use std::io::{self, BufReader, Read, Write};
use std::sync::Arc;

use rustls::pki_types::ServerName;
use rustls::{ClientConnection, Connection, ServerConnection};
use tokio::io::Interest;
use tokio::net::TcpStream;

pub use certificate::{Certificate, Serial, is_host};
pub use credentials::{ClientAuth, Credentials, CredentialsDir, Oldest};
pub use ends::{Ending, Ends};
use records::Records;
use session::Wire;
pub use session::{NoData, Session};

use crate::socket::Socket;

const HTTP: &[u8] = b"http/1.1";
/// A port with this protocol also admits the clients of HTTP/1.
pub const HTTP_2: &[u8] = b"h2";

/// The first byte of a TLS connection. No frame of ours begins with it.
const FIRST_BYTE: u8 = 0x16;

impl Credentials {
    /// Accepts a connection that speaks `protocol`.
    ///
    /// # Errors
    /// Why the caller is refused, or that it is gone.
    pub async fn accept(
        &self,
        socket: Socket,
        protocol: &[u8],
        callers: ClientAuth,
    ) -> io::Result<Socket> {
        self.answer(socket, protocol, callers).await?.finish().await
    }

    /// The first step of [`Credentials::accept`]: reads the caller's hello, and answers it.
    ///
    /// # Errors
    /// Why the caller is refused, or that it is gone.
    pub async fn answer<'a>(
        &self,
        socket: Socket,
        protocol: &'a [u8],
        callers: ClientAuth,
    ) -> io::Result<Handshake<'a>> {
        let tcp = socket.into_tcp()?;
        // A caller that has given up while it waited is not worth a signature.
        if tcp.ready(Interest::READABLE).await?.is_read_closed() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let config = self.server(protocol, callers)?;
        let tls = ServerConnection::new(config).map_err(io::Error::other)?;
        let mut handshake = Handshake::new(tcp, tls.into(), protocol);
        while !handshake.tls.wants_write() {
            handshake.step().await?;
        }
        while handshake.tls.wants_write() {
            handshake.step().await?;
        }
        Ok(handshake)
    }

    /// Opens a session over a connection to the server that has a certificate for `name`.
    ///
    /// # Errors
    /// Why one of the two refuses the other, or that the connection is lost.
    pub async fn connect(&self, socket: Socket, protocol: &[u8], name: &str) -> io::Result<Socket> {
        let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
        let config = Arc::new(self.client(protocol)?);
        let tls = ClientConnection::new(config, name).map_err(io::Error::other)?;
        Handshake::new(socket.into_tcp()?, tls.into(), protocol).finish().await
    }
}

/// A socket that receives many records with one system call. rustls asks for 4 KiB at a time.
struct Buffered(BufReader<std::net::TcpStream>);

impl Read for Buffered {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.0.read(into)
    }
}

impl Write for Buffered {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.get_mut().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Credentials {
    /// As [`Credentials::connect`], but blocking. The first read or write runs the handshake.
    ///
    /// # Errors
    /// The credentials cannot be used.
    pub fn blocking(
        &self,
        tcp: std::net::TcpStream,
        protocol: &[u8],
        name: &str,
    ) -> io::Result<impl Read + Write + Send + use<>> {
        let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
        let tls = ClientConnection::new(Arc::new(self.client(protocol)?), name);
        tcp.set_nodelay(true)?;
        let tcp = Buffered(BufReader::with_capacity(session::BURST_BYTES, tcp));
        Ok(rustls::StreamOwned::new(tls.map_err(io::Error::other)?, tcp))
    }
}

/// Limits what a caller sends in a handshake, since rustls keeps it: a hello, and a whole chain.
const HANDSHAKE_BYTES_MAX: usize = 32 << 10;

/// A handshake that has begun.
#[derive(Debug)]
pub struct Handshake<'a> {
    tcp: TcpStream,
    tls: Connection,
    protocol: &'a [u8],
    records: Records,
    received: usize,
}

impl<'a> Handshake<'a> {
    fn new(tcp: TcpStream, tls: Connection, protocol: &'a [u8]) -> Self {
        Self { tcp, tls, protocol, records: Records::default(), received: 0 }
    }

    /// Runs the rest of it.
    ///
    /// # Errors
    /// Why one side refuses the other, or that the connection is lost.
    pub async fn finish(mut self) -> io::Result<Socket> {
        while self.tls.is_handshaking() || self.tls.wants_write() {
            self.step().await?;
        }
        let Self { tcp, tls, protocol, records, .. } = self;
        // Not every HTTP client names its protocol. Ours do.
        if tls.alpn_protocol() != Some(protocol) && ![HTTP, HTTP_2].contains(&protocol) {
            Session::new(tls, records, None).close(&tcp);
            let message = "the other side did not say which protocol it speaks (ALPN)";
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, message));
        }
        let certificate = tls.peer_certificates().and_then(<[_]>::first);
        let certificate = certificate.map(|der| Certificate::read(der)).transpose();
        let certificate =
            certificate.map_err(|why| io::Error::new(io::ErrorKind::InvalidData, why))?;
        Ok(Socket::over_tls(tcp, Arc::new(Session::new(tls, records, certificate))))
    }

    /// Sends or receives once.
    async fn step(&mut self) -> io::Result<()> {
        let Self { tcp, tls, records, received, .. } = self;
        if *received > HANDSHAKE_BYTES_MAX && matches!(tls, Connection::Server(_)) {
            let message = format!("its handshake has more than {HANDSHAKE_BYTES_MAX} bytes");
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        let ready = if tls.wants_write() {
            session::send(tls, &mut Wire::Task(tcp))
        } else {
            tcp.readable().await?;
            match session::receive(tls, tcp, records) {
                Ok(0) => Err(io::ErrorKind::UnexpectedEof.into()),
                more => more.map(|more| *received += more),
            }
        };
        match ready {
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => Err(error),
            Err(_) if tls.wants_write() => tcp.writable().await,
            _ => Ok(()),
        }
    }
}

/// Whether the caller begins with TLS. Waits for its first byte.
///
/// # Errors
/// The caller is gone.
pub async fn begins(socket: &Socket) -> io::Result<bool> {
    let mut first = [0];
    match socket.peek(&mut first).await? {
        0 => Err(io::ErrorKind::UnexpectedEof.into()),
        _ => Ok(first[0] == FIRST_BYTE),
    }
}
