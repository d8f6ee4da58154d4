//! Loads that need LogLog's own client: it uploads payloads, and checks the entries that it reads.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Instant;

use bytes::Bytes;
use loglog_client::{Client, Offset, PipelineOptions};

use crate::client::payload;
use crate::{Args, Result, check_signals};

fn on_one_thread<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(work)
}

/// Appends per second of one pipeline.
pub(crate) fn append(
    args: &Args,
    leader: SocketAddr,
    in_flight: usize,
    bytes: usize,
) -> Result<f64> {
    on_one_thread(async {
        let client = Client::connect(&leader.to_string()).await?;
        let pipeline = client.pipeline(PipelineOptions::default().bytes_max(64 << 20));
        let (mut tickets, mut rate) = (VecDeque::new(), 0.0);
        for duration in [args.warmup, args.duration] {
            let (began, mut count) = (Instant::now(), 0);
            while began.elapsed() < duration {
                while tickets.len() < in_flight {
                    tickets.push_back(
                        pipeline.append(Bytes::from_static(payload(count, bytes))).await?,
                    );
                }
                tickets.pop_front().ok_or("nothing is in flight")?.await?;
                count += 1;
            }
            rate = count as f64 / began.elapsed().as_secs_f64();
        }
        pipeline.flush().await?;
        check_signals().map(|()| rate)
    })
}

/// Entries per second of a reader that reads the whole log.
pub(crate) fn replay(node: SocketAddr) -> Result<f64> {
    on_one_thread(async {
        let client = Client::connect(&node.to_string()).await?;
        let mut entries = client.entries(Offset::ZERO..client.end().await?);
        let (began, mut count) = (Instant::now(), 0_u64);
        while entries.next().await.transpose()?.is_some() {
            count += 1;
        }
        Ok(count as f64 / began.elapsed().as_secs_f64())
    })
}
