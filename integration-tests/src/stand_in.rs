//! Stand-in: a peer port that a test answers at, in place of a node that is down or never was.
//!
//! Owns:   the listening socket and the thread that answers.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use loglog_proto::codec::Codec;
use loglog_proto::peer::{Confirmed, PEER_HELLO_BYTES_MAX, PeerMessage};
use tokio_util::codec::Decoder as _;

/// How long whoever connects may take to say something.
const PATIENCE: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub struct StandIn {
    address: String,
    is_over: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl StandIn {
    /// Answers the first message of every connection to `address`; one that is not answered ends.
    ///
    /// # Panics
    /// If nobody can listen there.
    #[must_use]
    pub fn new(
        address: &str,
        answer: impl Fn(PeerMessage) -> Option<PeerMessage> + Send + 'static,
    ) -> Self {
        let listener = TcpListener::bind(address).expect("a free address");
        let address = listener.local_addr().expect("an address").to_string();
        let is_over = Arc::new(AtomicBool::new(false));
        let ending = Arc::clone(&is_over);
        let thread = std::thread::spawn(move || {
            for socket in listener.incoming() {
                if ending.load(Ordering::Relaxed) {
                    return;
                }
                // Who is gone meanwhile needs no answer.
                let _ = socket.and_then(|socket| exchange(socket, &answer));
            }
        });
        Self { address, is_over, thread: Some(thread) }
    }

    /// Confirms the hellos that carry `secret`, as the process would that said them;
    /// knows no members.
    #[must_use]
    pub fn confirming(address: &str, secret: u64) -> Self {
        Self::new(address, move |asked| {
            let PeerMessage::Confirm(asked) = asked else { return None };
            let is_speaker = asked.secret == secret;
            Some(PeerMessage::Confirmed(Confirmed {
                is_speaker,
                members: Bytes::new(),
                digest: None,
                history: None,
            }))
        })
    }

    /// Where it listens.
    #[must_use]
    pub fn address(&self) -> &str {
        &self.address
    }
}

impl Drop for StandIn {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        // Wakes it.
        let _ = TcpStream::connect(&self.address);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

fn exchange(
    mut socket: TcpStream,
    answer: impl Fn(PeerMessage) -> Option<PeerMessage>,
) -> io::Result<()> {
    socket.set_read_timeout(Some(PATIENCE))?;
    let (mut received, mut chunk) = (BytesMut::new(), [0; PEER_HELLO_BYTES_MAX]);
    let mut codec = Codec::<PeerMessage>::new(PEER_HELLO_BYTES_MAX);
    let asked = loop {
        if let Some(asked) = codec.decode(&mut received)? {
            break asked;
        }
        match socket.read(&mut chunk)? {
            0 => return Ok(()),
            read => received.extend_from_slice(&chunk[..read]),
        }
    };
    let mut out = BytesMut::new();
    if let Some(answer) = answer(asked) {
        answer.encode(&mut out);
    }
    socket.write_all(&out)
}
