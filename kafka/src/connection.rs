//! Reads a connection's requests, and writes their answers in the same order.
//!
//! A Produce goes to the log without waiting for the answers to earlier ones. Any other request
//! runs alone: after all before it, and before all behind it.

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use loglog_ingress::limits::HANDSHAKE_TIMEOUT;
use loglog_ingress::limits::client::FRAME_SILENCE_MAX;
use loglog_ingress::limits::gateway::IDLE_MAX;
use loglog_ingress::limits::kafka::{IN_FLIGHT_MAX, OWN_BYTES, REQUEST_BYTES_MAX};
use loglog_ingress::{Permit, Slot};
use loglog_platform::{ReceiveHalf, SendHalf, Socket};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use crate::http;
use crate::listeners::Entrance;
use crate::requests::{self, Begun};
use crate::service::{Current, Service};
use crate::session::{Close, Session};

/// How long the requests that were read may go on when no more can come.
const LINGER: Duration = Duration::from_secs(2);
/// The same at a stop. Clients turn to another gateway only once the connection is closed.
const LINGER_AT_STOP: Duration = Duration::from_millis(100);
/// The most pieces that one system call takes.
const PIECES_MAX: usize = 1024;
/// The first byte of a TLS handshake.
const TLS: u8 = 0x16;

type Reader = BufReader<ReceiveHalf>;

struct Queued<'a> {
    begun: Begun<'a>,
    _frame: Option<Permit>,
    /// Dropping it lets the next request begin.
    _done: Option<oneshot::Sender<()>>,
}

/// `current` is the gateway that served when the connection was accepted, if one did.
pub(crate) async fn serve(
    service: Arc<Service>,
    socket: Socket,
    place: (Slot, Entrance),
    current: Option<Current>,
) {
    let host = socket.peer_addr().map(|it| it.ip().to_canonical().to_string()).unwrap_or_default();
    if let Err(Close::Because(why)) = choose_protocol(&service, socket, place, current, &host).await
    {
        service.tell("closed a connection", &host, why);
    }
}

async fn choose_protocol(
    service: &Arc<Service>,
    socket: Socket,
    (slot, entrance): (Slot, Entrance),
    current: Option<Current>,
    host: &str,
) -> Result<(), Close> {
    let owner = slot.owner();
    let socket = service.port.prepare(socket, &slot, &entrance.gate).await.map_err(|error| {
        match error.kind() {
            io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => Close::Quietly,
            _ => Close::because(format!(
                "{error}. A client needs security.protocol SSL or SASL_SSL, and TLS 1.2 or 1.3. \
                 It must trust the gateway's certificate, and connect to a host that this names"
            )),
        }
    })?;
    let certificate = socket.certificate().cloned();
    let (reader, writer) = socket.into_split();
    let mut reader = BufReader::with_capacity(OWN_BYTES, reader);
    // A request of Kafka's begins with its length, whose first byte is 0.
    let first = timeout(IDLE_MAX, reader.fill_buf()).await??.first().copied();
    match first.ok_or(Close::Quietly)? {
        b'G' | b'H' | b'P' => {
            let client = http::Client { slot: &slot, gate: &entrance.gate, certificate, host };
            let serving = http::serve(service, tokio::io::join(reader, writer), client);
            service.port.scheduler.in_turns(owner, Box::pin(serving)).await;
            Ok(())
        }
        TLS => Err(Close::because("the client speaks TLS: start the gateway with --serve-tls")),
        _ => {
            let mut current = current.unwrap_or_else(|| service.gateway.subscribe());
            let (shared, host) = (Arc::clone(service), host.to_owned());
            let session =
                Session::new(shared, current.clone(), (slot, entrance), certificate, host)
                    .ok_or(Close::Quietly)?;
            let stop = async { drop(current.changed().await) };
            service
                .port
                .scheduler
                .in_turns(owner, Box::pin(converse(&session, reader, writer, stop)))
                .await
        }
    }
}

async fn converse(
    session: &Session,
    reader: Reader,
    writer: SendHalf,
    stop: impl Future<Output = ()>,
) -> Result<(), Close> {
    let (queue, queued) = mpsc::channel(IN_FLIGHT_MAX);
    let mut writing = pin!(write_answers(session, writer, queued));
    let (result, linger) = tokio::select! {
        biased;
        () = stop => (Ok(()), LINGER_AT_STOP),
        result = read_requests(session, reader, queue) => (result, LINGER),
        result = &mut writing => return result,
    };
    session.note_closed();
    match timeout(linger, writing).await {
        Ok(Err(close @ Close::Because(_))) => Err(close),
        _ => result,
    }
}

async fn read_requests<'a>(
    session: &'a Session,
    mut reader: Reader,
    queue: mpsc::Sender<Queued<'a>>,
) -> Result<(), Close> {
    let (login_by, mut earlier) = (Instant::now() + HANDSHAKE_TIMEOUT, None);
    loop {
        let place = queue.reserve().await.map_err(|_| Close::Quietly)?;
        // It reads on while a request runs, and so notices if the client hangs up.
        let (frame, _frame) = match session.caller() {
            Some(_) => read_frame(session, &mut reader, REQUEST_BYTES_MAX).await?,
            None => timeout_at(login_by, read_frame(session, &mut reader, OWN_BYTES)).await??,
        };
        if let Some(earlier) = earlier.take() {
            let _ = earlier.await;
        }
        let begun = requests::begin(session, frame).await?;
        let (_done, done) = begun.runs_alone.then(oneshot::channel).unzip();
        earlier = done;
        place.send(Queued { begun, _frame, _done });
    }
}

async fn read_frame(
    session: &Session,
    reader: &mut Reader,
    bytes_max: usize,
) -> Result<(Bytes, Option<Permit>), Close> {
    let length = reader.read_u32().await? as usize;
    if length > bytes_max {
        let cure = if bytes_max == OWN_BYTES { "log in first" } else { "send smaller requests" };
        return Err(Close::because(format!(
            "a request has {length} bytes, and the limit is {bytes_max}: {cure}"
        )));
    }
    let reading = async {
        let (mut frame, mut body) = (Vec::with_capacity(length), reader.take(length as u64));
        while frame.len() < length {
            if !matches!(timeout(FRAME_SILENCE_MAX, body.read_buf(&mut frame)).await, Ok(Ok(1..))) {
                return Err(Close::because(format!(
                    "a request stops after {} of {length} bytes",
                    frame.len()
                )));
            }
        }
        Ok(Bytes::from(frame))
    };
    if length <= OWN_BYTES {
        return Ok((reading.await?, None));
    }
    let permit = session.service.quotas.frames.take(session.owner(), length).await;
    let mut recall = permit.recallable();
    tokio::select! {
        biased;
        frame = reading => Ok((frame?, Some(permit))),
        () = recall.wait() => Err(Close::because("other clients need the memory of its unfinished request")),
    }
}

async fn write_answers(
    session: &Session,
    writer: SendHalf,
    mut queued: mpsc::Receiver<Queued<'_>>,
) -> Result<(), Close> {
    loop {
        let next = tokio::select! {
            biased;
            next = queued.recv() => next,
            () = session.idle_too_long() => None,
        };
        let Some(Queued { begun, _frame, _done }) = next else { break };
        let answer = begun.answer.await?;
        let mut pieces: Vec<_> = answer.pieces.iter().map(|piece| IoSlice::new(piece)).collect();
        let mut rest = &mut pieces[..];
        while !rest.is_empty() {
            let send = || writer.try_write_vectored(&rest[..rest.len().min(PIECES_MAX)]);
            let sent = timeout(IDLE_MAX, poll_fn(|task| writer.poll_send(task, send))).await??;
            IoSlice::advance_slices(&mut rest, sent);
        }
        if answer.is_last {
            break;
        }
    }
    Ok(())
}
