//! Search: asks the peers for a payload that a client has uploaded only to them (S31).

use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use loglog_proto::crc32c;
use loglog_proto::peer::{PeerMessage, Seek};
use loglog_storage::Member;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::pool::{Heard, Pool};
use super::traffic::PeerTraffic;
use crate::messages::SeekUpload;

/// When all peers are asked for an upload: their clients may be about to bring it.
const SEEK_AT: [Duration; 3] =
    [Duration::ZERO, Duration::from_millis(10), Duration::from_millis(50)];
/// How long a peer may say nothing to that.
const SEEK_SILENCE_MAX: Duration = Duration::from_secs(1);

/// Asks all `peers` for an upload, until one has it or nobody waits for `found`.
pub(super) async fn search(
    pool: &Pool,
    peers: &[Member],
    wanted: SeekUpload,
    traffic: &PeerTraffic,
) {
    let SeekUpload { seek, mut found } = wanted;
    let (began, ended) = (Instant::now(), CancellationToken::new());
    let mut answers = FuturesUnordered::new();
    let asking = async {
        for at in SEEK_AT {
            tokio::time::sleep_until(began + at).await;
            // Appends of that writer wait: for a silent peer no more than once.
            let asked = peers.iter().filter(|peer| at.is_zero() || !pool.is_slow(peer.id));
            answers.extend(asked.map(|peer| Box::pin(ask_for(pool, peer, seek, &ended))));
            while let Some(answer) = answers.next().await {
                if answer.is_some() {
                    return answer;
                }
            }
        }
        None
    };
    let upload = tokio::select! {
        biased;
        () = found.closed() => None,
        upload = asking => upload,
    };
    ended.cancel();
    if let Some((payload, crc)) = upload {
        traffic.fetched(payload.len());
        let _ = found.send((payload, crc));
    }
    // Answers that are on their way are taken, so that their connections can be used again.
    answers.for_each(|_| std::future::ready(())).await;
}

/// Asks a peer for an upload; `None` if it has none that will do, or is silent.
async fn ask_for(
    pool: &Pool,
    peer: &Member,
    seek: Seek,
    ended: &CancellationToken,
) -> Option<(Bytes, u32)> {
    // Ended searches leave the queue. It would grow without bound at the slowest peer.
    let _turn = ended.run_until_cancelled(pool.turn(peer.id)).await??;
    let (heard, questions) = (Heard::new(), [PeerMessage::Seek(seek)]);
    let patience = (pool.allowance(peer.id) + SEEK_SILENCE_MAX, SEEK_SILENCE_MAX);
    let answer = heard.while_heard(patience, pool.ask(peer, &questions, &heard)).await;
    pool.set_slow(peer.id, answer.is_none());
    match answer?.ok()?.pop()? {
        PeerMessage::Sought(payload) => {
            let crc = crc32c(&payload);
            seek.crc.is_none_or(|wanted| wanted == crc).then_some((payload, crc))
        }
        _ => None,
    }
}
