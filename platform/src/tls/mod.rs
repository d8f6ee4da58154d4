//! TLS under a connection: whoever uses a [`Socket`] sees no difference, but for the certificate of
//! the other side. TLS 1.3 only, and each port has a protocol name (ALPN) of its own, so that a
//! connection cannot be led to another port.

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

pub use certificate::{Certificate, is_host};
pub use credentials::{ClientAuth, Credentials, CredentialsDir};
pub use ends::{Ending, Ends};
use records::Records;
pub use session::Session;
use session::Wire;

use crate::socket::Socket;

const HTTP: &[u8] = b"http/1.1";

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
        let config = self.server(protocol, callers)?;
        let tls = ServerConnection::new(config).map_err(io::Error::other)?;
        shake_hands(socket, tls.into(), protocol).await
    }

    /// Opens a session over a connection to the server that has a certificate for `name`.
    ///
    /// # Errors
    /// Why one of the two refuses the other, or that the connection is lost.
    pub async fn connect(&self, socket: Socket, protocol: &[u8], name: &str) -> io::Result<Socket> {
        let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
        let config = Arc::new(self.client(protocol)?);
        let tls = ClientConnection::new(config, name).map_err(io::Error::other)?;
        shake_hands(socket, tls.into(), protocol).await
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

async fn shake_hands(socket: Socket, mut tls: Connection, protocol: &[u8]) -> io::Result<Socket> {
    let tcp = socket.into_tcp()?;
    let mut received = 0;
    let mut records = Records::default();
    while tls.is_handshaking() || tls.wants_write() {
        if received > HANDSHAKE_BYTES_MAX && matches!(tls, Connection::Server(_)) {
            let message = format!("its handshake has more than {HANDSHAKE_BYTES_MAX} bytes");
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        let ready = if tls.wants_write() {
            session::send(&mut tls, &mut Wire::Task(&tcp))
        } else {
            tcp.readable().await?;
            match session::receive(&mut tls, &tcp, &mut records) {
                Ok(0) => Err(io::ErrorKind::UnexpectedEof.into()),
                more => more.map(|more| received += more),
            }
        };
        match ready {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                if tls.wants_write() {
                    tcp.writable().await?;
                }
            }
            ready => ready?,
        }
    }
    // Not every HTTP client names its protocol. Ours do.
    if tls.alpn_protocol() != Some(protocol) && protocol != HTTP {
        Session::new(tls, records, None).close(&tcp);
        let message = "the other side did not say which protocol it speaks (ALPN)";
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, message));
    }
    let certificate = tls.peer_certificates().and_then(<[_]>::first);
    let certificate = certificate.map(|der| Certificate::read(der)).transpose();
    let certificate = certificate.map_err(|why| io::Error::new(io::ErrorKind::InvalidData, why))?;
    Ok(Socket::over_tls(tcp, Arc::new(Session::new(tls, records, certificate))))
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
