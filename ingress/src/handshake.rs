//! Runs a TLS handshake so that it finishes, however many others begin after it.

use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;

use loglog_platform::Socket;
use loglog_platform::tls::{ClientAuth, Credentials};

use crate::{Scheduler, Slot};

/// Accepts a connection that speaks `protocol`. The caller limits the time.
///
/// The two steps wait in different queues of the scheduler. In one queue, a client that has been
/// answered would wait behind the first steps of a whole crowd, and give up.
///
/// # Errors
/// Why the client is refused, or that it is gone.
pub async fn shake_hands(
    tls: &Credentials,
    (socket, slot): (Socket, &Slot),
    (protocol, callers): (&[u8], ClientAuth),
    scheduler: &Arc<Scheduler>,
) -> io::Result<Socket> {
    let answered = {
        let mut answering = pin!(tls.answer(socket, protocol, callers));
        let in_turn = poll_fn(|task| {
            let polled = answering.as_mut().poll(task);
            slot.wait_for_client();
            polled
        });
        let mut in_turns = pin!(scheduler.in_turns(slot.owner().handshakes(), in_turn));
        poll_fn(|task| {
            slot.wait_for_turn();
            in_turns.as_mut().poll(task)
        })
        .await?
    };
    slot.protect();
    let finished = scheduler.in_turns(slot.owner(), answered.finish()).await;
    slot.wait_for_client();
    finished
}
