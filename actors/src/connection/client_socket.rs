//! Client sockets: what clients come through: TCP, a Unix socket, or channels within this program.
//!
//! Owns:   a Unix socket's file: made with its permissions before anybody can find it, gone when it
//!         is closed.
//! Keeps:  nobody gets in between the making of the file and its permissions; another process'
//!         socket is not taken away.
//! Never:  knows what is said.

use std::fs::{self, DirBuilder, Permissions};
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::os::unix::fs::{DirBuilderExt, FileTypeExt, MetadataExt, PermissionsExt};
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};

use loglog_ingress::Owner;
use loglog_platform::{DetachedSocket, Listener, Socket};
use loglog_proto::request::Request;
use loglog_proto::response::Response;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};

/// A client that was accepted.
#[derive(Debug)]
pub(crate) enum ClientSocket {
    /// Through the port for clients, from this machine or another.
    Port(Socket),
    /// Through the Unix socket, from this machine.
    Unix(Socket),
    /// From this program.
    Local(LocalSocket),
}

/// The node's ends of the channels to a client in this program.
#[derive(Debug)]
pub(crate) struct LocalSocket {
    pub(crate) requests: UnboundedReceiver<Vec<Request>>,
    pub(crate) responses: UnboundedSender<Vec<Response>>,
}

/// A client on its way to the thread that serves it.
pub(super) struct Arrival {
    /// Where it is, for people.
    pub(super) peer: String,
    pub(super) owner: Owner,
    pub(super) transport: Transport,
}

pub(super) enum Transport {
    Socket(DetachedSocket),
    Local(LocalSocket),
}

impl ClientSocket {
    pub(super) fn detach(self) -> io::Result<Arrival> {
        let (peer, owner) = (self.peer(), Owner::address(self.source()));
        let transport = match self {
            Self::Port(socket) | Self::Unix(socket) => Transport::Socket(socket.detach()?),
            Self::Local(local) => Transport::Local(local),
        };
        Ok(Arrival { peer, owner, transport })
    }

    /// Where the client is, for people.
    pub(crate) fn peer(&self) -> String {
        match self {
            // One that is gone again has no address.
            Self::Port(socket) => socket.peer_addr().map_or("gone".to_owned(), |it| it.to_string()),
            Self::Unix(_) => "unix".to_owned(),
            Self::Local(_) => "local".to_owned(),
        }
    }

    /// What it counts as an address.
    pub(crate) fn source(&self) -> IpAddr {
        match self {
            Self::Port(socket) => socket.source(),
            Self::Unix(_) | Self::Local(_) => Ipv4Addr::UNSPECIFIED.into(),
        }
    }
}

/// What clients are accepted from.
#[derive(Debug)]
pub(crate) struct ClientSockets {
    pub(crate) port: Option<Listener>,
    pub(crate) unix: Option<UnixSocket>,
}

/// A Unix socket that listens, and its file, which goes with it.
#[derive(Debug)]
pub(crate) struct UnixSocket {
    pub(crate) listener: Listener,
    path: PathBuf,
    /// Device and number of the file that is ours.
    file: (u64, u64),
}

impl UnixSocket {
    /// Listens at `path`, a file with these permissions. What a process left there that is
    /// gone is replaced.
    ///
    /// # Errors
    /// Another process listens there, something else lies there, or the file cannot be made.
    pub(crate) fn bind(path: &Path, mode: u32) -> io::Result<Self> {
        if let Ok(found) = fs::symlink_metadata(path) {
            if !found.file_type().is_socket() {
                return Err(io::Error::new(
                    io::ErrorKind::AlreadyExists,
                    "something that is no socket lies there",
                ));
            }
            if !is_dead(path)? {
                return Err(io::Error::new(
                    io::ErrorKind::AddrInUse,
                    "another process listens there",
                ));
            }
        }
        // In a folder that only we may enter, until the permissions are right; then at its place,
        // in one step. Its name is no longer than need be: the paths of sockets are short. What a
        // process that was killed left there under such a name is nobody's.
        let hidden = path.with_file_name(format!(".{:x}", rand::random::<u32>()));
        DirBuilder::new().mode(0o700).create(&hidden)?;
        let bound = Self::bind_in(&hidden, path, mode);
        // What is in the way of that would have been in the way before.
        let _ = fs::remove_dir(&hidden);
        bound
    }

    fn bind_in(hidden: &Path, path: &Path, mode: u32) -> io::Result<Self> {
        let first = hidden.join("s");
        let made = UnixListener::bind(&first).and_then(|listener| {
            // Older kernels cannot: `listen.unix_mode` in configs/default.toml warns of that.
            let _ = loglog_platform::refuse_descriptors(&listener);
            fs::set_permissions(&first, Permissions::from_mode(mode))?;
            let found = fs::symlink_metadata(&first)?;
            fs::rename(&first, path)?;
            Ok(Self {
                listener: Listener::Unix(listener),
                path: path.to_owned(),
                file: (found.dev(), found.ino()),
            })
        });
        if made.is_err() {
            // It may not be there.
            let _ = fs::remove_file(&first);
        }
        made
    }
}

/// Whether nobody listens at this socket any more. Only its refusal says so for certain: one that
/// may not be asked, or has no room in its queue, lives.
///
/// # Errors
/// It cannot be asked at all.
fn is_dead(path: &Path) -> io::Result<bool> {
    use rustix::net::{SocketAddrUnix, connect};
    // Without waiting: a process that has stopped has a full queue for ever.
    let asking = loglog_platform::unix_socket()?;
    Ok(connect(&asking, &SocketAddrUnix::new(path)?) == Err(rustix::io::Errno::CONNREFUSED))
}

impl Drop for UnixSocket {
    fn drop(&mut self) {
        // Another process may have put its own there meanwhile.
        if fs::symlink_metadata(&self.path)
            .is_ok_and(|found| (found.dev(), found.ino()) == self.file)
        {
            let _ = fs::remove_file(&self.path);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::UnixStream;

    use super::*;

    #[test]
    fn the_file_has_its_permissions_and_goes_with_the_socket() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log.sock");
        let socket = UnixSocket::bind(&path, 0o620).unwrap();
        assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, 0o620);
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1, "nothing else is left");
        UnixStream::connect(&path).unwrap();
        let error = UnixSocket::bind(&path, 0o600).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::AddrInUse);
        drop(socket);
        assert!(!path.exists());
    }

    #[test]
    fn who_lives_keeps_his_socket_also_where_he_takes_nobody() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log.sock");
        // One that is spoken to in another way.
        let other = std::os::unix::net::UnixDatagram::bind(&path).unwrap();
        assert_eq!(UnixSocket::bind(&path, 0o600).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        drop(other);
        fs::remove_file(&path).unwrap();
        // One whose queue is full.
        let listener = UnixListener::bind(&path).unwrap();
        rustix::net::listen(&listener, 0).unwrap();
        let mut waiting = Vec::new();
        for _ in 0..3 {
            let flags = rustix::net::SocketFlags::NONBLOCK;
            let (family, kind) =
                (rustix::net::AddressFamily::UNIX, rustix::net::SocketType::STREAM);
            let socket = rustix::net::socket_with(family, kind, flags, None).unwrap();
            let _ =
                rustix::net::connect(&socket, &rustix::net::SocketAddrUnix::new(&path).unwrap());
            waiting.push(socket);
        }
        assert_eq!(UnixSocket::bind(&path, 0o600).unwrap_err().kind(), io::ErrorKind::AddrInUse);
    }

    #[test]
    fn what_the_dead_left_is_replaced_and_what_is_no_socket_is_not() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log.sock");
        drop(UnixListener::bind(&path).unwrap());
        assert!(path.exists(), "as a process that is killed leaves it");
        let socket = UnixSocket::bind(&path, 0o600).unwrap();
        // Another's, put in its place.
        fs::remove_file(&path).unwrap();
        let other = UnixListener::bind(&path).unwrap();
        drop(socket);
        assert!(path.exists());
        drop(other);
        fs::remove_file(&path).unwrap();
        fs::write(&path, b"precious").unwrap();
        assert_eq!(
            UnixSocket::bind(&path, 0o600).unwrap_err().kind(),
            io::ErrorKind::AlreadyExists
        );
        assert_eq!(fs::read(&path).unwrap(), b"precious");
        assert!(UnixSocket::bind(&dir.path().join("missing/x"), 0o600).is_err());
    }
}
