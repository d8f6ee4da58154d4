//! What a peer asks for to copy: where batches lie, payloads, and the batches themselves.

use std::io;
use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant};

use actix::fut::wrap_future;
use actix::{ActorContext, ActorFutureExt, AsyncContext};
use bytes::{Bytes, BytesMut};
use loglog_core::consensus::Flow;
use loglog_core::copies;
use loglog_core::turns::Turns;
use loglog_proto::error::{Code, Refusal};
use loglog_proto::peer::{Copied, Copy, Locate, PeerMessage, Seek};
use loglog_proto::{Index, LogId, RaftId};
use loglog_runtime::context::Ctx;
use loglog_runtime::workers;
use loglog_storage::NewBatch;
use slog::warn;
use tokio::io::AsyncWriteExt;
use tokio::sync::oneshot;

use super::{ENCODED_HERE_MAX, Peer, PeerConnection};
use crate::log::upload_buffer::Lend;
use crate::messages::{ConsensusSlot, PeerLives, Unsynced};

/// A copy is written in pieces, so that its progress shows: two seconds at 1 Mbit/s.
const PIECE_BYTES: usize = 256 << 10;
/// Consensus hears of progress at most this often. Pieces that only fill the socket's buffer take
/// less time, and prove nothing.
const PROGRESS_EVERY: Duration = Duration::from_millis(200);

impl PeerConnection {
    /// Answers from what is known in memory. A node that may have forked names no commit (S40).
    pub(super) fn locate(&self, locate: Locate, ctx: &mut Ctx<Self>) {
        let may_have_forked = self.view.contradiction().is_some();
        let committed = if may_have_forked { Index::ZERO } else { self.view.committed_index() };
        let located = match self.view.reader() {
            Some(reader) => copies::locate(&reader, committed, locate),
            None => Err(Refusal::new(Code::Unavailable, "the log is being recovered")),
        };
        self.answer(located.map_or_else(PeerMessage::Refused, PeerMessage::Located), false, ctx);
    }

    /// Looks in the upload buffer, then answers.
    pub(super) fn seek(&self, seek: Seek, ctx: &mut Ctx<Self>) {
        let (answer, answered) = oneshot::channel();
        // A buffer that is gone answers nothing, which is the same as having nothing.
        let _ = self.uploads.tell(Lend { seek, answer });
        let (send, traffic, turn) = (self.send.clone(), Arc::clone(&self.traffic), self.turn());
        let lending = Arc::clone(&self.lending);
        let serving = async move {
            let _turn = turn;
            let Some(send) = send else { return Ok(()) };
            let mut payload = answered.await.ok();
            let mut lent = None;
            if let Some(large) = payload.take_if(|it| it.len() >= ENCODED_HERE_MAX) {
                lent = lending.wait(large.len()).await;
                payload = lent.is_some().then_some(large);
            }
            let bytes = payload.as_ref().map_or(0, Bytes::len);
            let nothing = || Refusal::new(Code::NotUploaded, "no such payload was uploaded here");
            let answer =
                payload.map_or_else(|| PeerMessage::Refused(nothing()), PeerMessage::Sought);
            let out = encode(answer, bytes).await?;
            send.lock().await.write_all(&out).await?;
            traffic.served(bytes);
            drop(lent);
            Ok(())
        };
        self.serve_or_stop(serving, ctx);
    }

    fn serve_or_stop(
        &self,
        serving: impl Future<Output = io::Result<()>> + 'static,
        ctx: &mut Ctx<Self>,
    ) {
        ctx.spawn(wrap_future::<_, Self>(serving).map(
            |result: io::Result<()>, _, ctx: &mut Ctx<Self>| {
                if result.is_err() {
                    ctx.stop();
                }
            },
        ));
    }

    /// Reads off this thread, then answers.
    pub(super) fn copy(&self, copy: Copy, ctx: &mut Ctx<Self>) {
        let Some(Peer { id, .. }) = self.peer() else { return };
        if let Some(consensus) = self.consensus.get() {
            // The next request says it again.
            let _ = consensus.tell(PeerLives { peer: id, flow: Flow::Asked(copy.skip) });
        }
        let (reader, send, log) = (self.view.reader(), self.send.clone(), ctx.log().clone());
        let (traffic, consensus, turn) =
            (Arc::clone(&self.traffic), self.consensus.clone(), self.turn());
        let (turns, began) = (Arc::clone(&self.turns), self.began);
        let refusals = Arc::clone(&self.refusals);
        let serving = async move {
            let _turn = turn;
            let Some(send) = send else { return Ok(()) };
            let answer = match reader {
                Some(reader) => workers::run(move || copies::copy(&reader, copy)).await?,
                None => Err(Refusal::new(Code::Unavailable, "the log is being recovered")),
            };
            let answer = match answer {
                // Our disk may hang or be full: who wants one batch need not wait for it.
                Err(refusal)
                    if refusal.code == Code::NotUploaded && copy.first == copy.last.index =>
                {
                    match unsynced(&consensus, copy.last).await {
                        Some(batch) => workers::run(move || copies::unsynced(&batch, copy)).await?,
                        None => None,
                    }
                    .ok_or(refusal)
                }
                answer => answer,
            };
            let answer = answer.and_then(|part| in_turn(&turns, began, id, copy, part));
            let answer = answer.map_or_else(
                |refusal| {
                    if refusal.code == Code::Damaged && refusals.may_log(&refusal.message).is_some()
                    {
                        warn!(log, "a peer asked for bytes that are damaged here";
                            "batch" => %copy.last, "why" => %refusal);
                    }
                    PeerMessage::Refused(refusal)
                },
                PeerMessage::Copied,
            );
            let bytes =
                if let PeerMessage::Copied(copied) = &answer { copied.bytes.len() } else { 0 };
            let out = encode(answer, bytes).await?;
            let mut send = send.lock().await;
            let mut told = Instant::now();
            for piece in out.chunks(PIECE_BYTES) {
                send.write_all(piece).await?;
                if told.elapsed() >= PROGRESS_EVERY
                    && let Some(consensus) = consensus.get()
                {
                    told = Instant::now();
                    // The next piece says it again.
                    let _ = consensus.tell(PeerLives { peer: id, flow: Flow::To });
                }
            }
            traffic.served(bytes);
            Ok(())
        };
        self.serve_or_stop(serving, ctx);
    }
}

/// Encodes an answer that carries `bytes` bytes. That copies them, so a worker encodes large ones.
async fn encode(answer: PeerMessage, bytes: usize) -> io::Result<BytesMut> {
    let encode = move || {
        let mut out = BytesMut::new();
        answer.encode(&mut out);
        out
    };
    if bytes < ENCODED_HERE_MAX { Ok(encode()) } else { Ok(workers::run(encode).await?) }
}

/// A part of a batch, unless another peer is to have that first.
fn in_turn(
    turns: &std::sync::Mutex<Turns>,
    began: Instant,
    peer: RaftId,
    copy: Copy,
    part: Copied,
) -> Result<Copied, Refusal> {
    let is_part = part.rest > 0 || copy.skip > 0;
    let mut turns = turns.lock().unwrap_or_else(PoisonError::into_inner);
    if copy.first < copy.last.index
        || !is_part
        || turns.is_next(peer, copy.last, (part.rest, copy.limit), began.elapsed())
    {
        return Ok(part);
    }
    Err(Refusal::new(Code::Busy, "another node is sent this batch first: ask again"))
}

/// A batch that is not synced here yet, if there is such a one.
async fn unsynced(consensus: &ConsensusSlot, batch: LogId) -> Option<NewBatch> {
    let (answer, answered) = oneshot::channel();
    // A consensus that is gone answers nothing, which is the same as having nothing.
    let _ = consensus.get()?.tell(Unsynced { batch, answer });
    answered.await.ok()
}
