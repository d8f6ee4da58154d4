//! What the tests in `access::flood` share.

use std::collections::VecDeque;
use std::io::Write as _;
use std::net::TcpStream;

/// The begin of a TLS record that says that 512 bytes follow.
const HALF_A_HELLO: [u8; 6] = [0x16, 3, 1, 2, 0, 1];

/// Opens `count` connections that never finish their handshake. Keeps the newest open, and leaves
/// most file descriptors to other tests.
pub(crate) fn begin_handshakes(address: &str, count: usize) -> VecDeque<TcpStream> {
    let kept = rustix::process::getrlimit(rustix::process::Resource::Nofile).current;
    let kept = kept.map_or(usize::MAX, |limit| limit as usize / 8);
    let mut sockets = VecDeque::new();
    for _ in 0..count {
        let mut socket = TcpStream::connect(address).unwrap();
        // The node may have closed it already.
        let _ = socket.write_all(&HALF_A_HELLO);
        sockets.push_front(socket);
        sockets.truncate(kept);
    }
    sockets
}
