//! How fast the client alone is: appends through one pipeline to a fake node that answers at once
//! and keeps nothing. With several nodes it also prints which share of the payloads was uploaded
//! to the others.
//!
//! `cargo run --release -p loglog-client --example append_speed [PAYLOAD_BYTES]
//! [IN_FLIGHT] [SECONDS] [NODES]`
//!
//! With `--many ADDRESS [PAYLOAD_BYTES] [CLIENTS] [APPENDS_OF_EACH]`, many clients on one thread
//! append to a real log, each with one append in flight. It prints the processor time for an
//! append, and needs Linux for that.

use std::error::Error;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use loglog_client::{
    Appended, Client, ClusterId, Length, Offset, PipelineOptions, TermTag, Welcome,
};
use loglog_proto::codec::Codec;
use loglog_proto::request::{Request, RequestBody};
use loglog_proto::response::{MemberAddress, Response, ResponseBody, WireLimits};
use loglog_proto::{NodeId, entry, limits};
use tokio_util::codec::Decoder as _;

type Failure = Box<dyn Error + Send + Sync>;

fn main() -> Result<(), Failure> {
    match &std::env::args().skip(1).collect::<Vec<_>>()[..] {
        [flag, address, numbers @ ..] if flag == "--many" => many_clients(address, numbers),
        numbers => one_pipeline(numbers),
    }
}

#[tokio::main(flavor = "current_thread")]
async fn many_clients(address: &str, numbers: &[String]) -> Result<(), Failure> {
    let mut numbers = numbers.iter().map(|text| text.parse::<usize>());
    let mut number = |default| numbers.next().unwrap_or(Ok(default));
    let (payload, count, each) = (Bytes::from(vec![7; number(100)?]), number(256)?, number(200)?);
    let mut clients = Vec::new();
    for _ in 0..count {
        let client = Client::connect(address).await?;
        client.append(payload.clone()).await?;
        clients.push(client);
    }
    let (began, used) = (Instant::now(), processor_time()?);
    let mut tasks = tokio::task::JoinSet::new();
    for client in &clients {
        let (client, payload) = (client.clone(), payload.clone());
        tasks.spawn(async move {
            for _ in 0..each {
                client.append(payload.clone()).await?;
            }
            Ok::<_, Failure>(())
        });
    }
    tasks.join_all().await.into_iter().collect::<Result<(), _>>()?;
    let appended = (count * each) as f64;
    println!(
        "{:.0} appends per second, {:.1} µs of processor time for each",
        appended / began.elapsed().as_secs_f64(),
        (processor_time()? - used).as_secs_f64() * 1e6 / appended
    );
    Ok(())
}

/// For how long this thread has run, in the kernel and outside.
fn processor_time() -> Result<Duration, Failure> {
    let times = std::fs::read_to_string("/proc/thread-self/schedstat")?;
    Ok(Duration::from_nanos(times.split(' ').next().unwrap_or_default().parse()?))
}

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn one_pipeline(numbers: &[String]) -> Result<(), Failure> {
    let mut numbers = numbers.iter().map(|text| text.parse::<usize>());
    let mut number = |default| numbers.next().unwrap_or(Ok(default));
    let (payload, entries_max, seconds, nodes) =
        (number(100)?, number(1024)?, number(3)? as u64, number(1)?);
    let listeners =
        (0..nodes).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<Vec<_>, _>>()?;
    let mut members = Vec::new();
    for (listener, id) in listeners.iter().zip(1..) {
        let node = NodeId::new(id).ok_or("no node zero")?;
        members.push(MemberAddress { node, address: listener.local_addr()?.to_string() });
    }
    let (address, uploads) = (members[0].address.clone(), Arc::new(AtomicU64::new(0)));
    for (listener, node) in listeners.into_iter().zip(members.iter().map(|member| member.node)) {
        let (members, uploads) = (members.clone(), uploads.clone());
        std::thread::spawn(move || {
            listener
                .incoming()
                .flatten()
                .try_for_each(|stream| serve(stream, node, &members, &uploads))
        });
    }

    let client = Client::connect(address).await?;
    let payload = Bytes::from(vec![7; payload]);
    let began = Instant::now();
    let appending = tokio::spawn(async move {
        let pipeline = client.pipeline(PipelineOptions::default().entries_max(entries_max));
        let mut appended = 0_u64;
        let mut tickets = std::collections::VecDeque::with_capacity(2 * entries_max);
        while began.elapsed() < Duration::from_secs(seconds) {
            tickets.push_back(pipeline.append(payload.clone()).await?);
            // As many tickets as appends in flight, like a caller that waits for each outcome.
            if tickets.len() > entries_max
                && let Some(ticket) = tickets.pop_front()
            {
                ticket.await?;
                appended += 1;
            }
        }
        pipeline.flush().await?;
        Ok::<_, loglog_client::AppendError>(appended + tickets.len() as u64)
    });
    let appended = appending.await??;
    let took = began.elapsed();
    println!(
        "{appended} appends in {took:.2?}: {:.0} per second",
        appended as f64 / took.as_secs_f64()
    );
    if nodes > 1 {
        std::thread::sleep(Duration::from_millis(100));
        let share = uploads.load(Ordering::Relaxed) as f64 / (appended * (nodes as u64 - 1)) as f64;
        println!("{:.1} % of the payloads were uploaded to the other nodes", 100.0 * share);
    }
    Ok(())
}

fn serve(
    stream: TcpStream,
    node: NodeId,
    members: &[MemberAddress],
    uploads: &AtomicU64,
) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    let (mut reader, mut writer) = (stream.try_clone()?, stream);
    let (mut received, mut out) = (BytesMut::new(), BytesMut::new());
    let (mut chunk, mut end) = (vec![0; 256 << 10], Offset::ZERO);
    let mut codec = Codec::<Request>::new(limits::FRAME_BYTES_MAX);
    loop {
        let count = reader.read(&mut chunk)?;
        if count == 0 {
            return Ok(());
        }
        received.extend_from_slice(&chunk[..count]);
        while let Some(request) = codec.decode(&mut received)? {
            let body = match request.body {
                RequestBody::Append(append) => {
                    let length =
                        append.payload.map_or(0, |payload| payload.len()) + entry::OVERHEAD;
                    let offset = end;
                    end += Length::of(length);
                    ResponseBody::Appended(Appended { offset, end, term: TermTag::new(1) })
                }
                RequestBody::Hello { .. } => {
                    ResponseBody::Welcome(Box::new(welcome(node, members)))
                }
                RequestBody::Upload(upload) => {
                    uploads.fetch_add(upload.parts.len() as u64, Ordering::Relaxed);
                    ResponseBody::Uploaded
                }
                _ => ResponseBody::End { start: Offset::ZERO, end, term: None },
            };
            Response { id: request.id, body }.encode(&mut out);
        }
        writer.write_all(&out)?;
        out.clear();
    }
}

fn welcome(node: NodeId, members: &[MemberAddress]) -> Welcome {
    let limits = WireLimits {
        payload_bytes_max: limits::PAYLOAD_BYTES_MAX as u64,
        frame_bytes_max: limits::FRAME_BYTES_MAX as u64,
        read_bytes_max: limits::READ_BYTES_MAX as u64,
        read_wait_ms_max: limits::READ_WAIT_MS_MAX,
        writer_appends_max: limits::WRITER_SEQUENCES_MAX as u64,
        connection_bytes_max: 64 << 20,
    };
    Welcome {
        version: 1,
        cluster: ClusterId::new(1).expect("not zero"),
        node,
        leader: NodeId::new(1),
        members: members.to_vec(),
        limits,
        start: Offset::ZERO,
        end: Offset::ZERO,
        name: None,
        may: None,
        writer_prefix: None,
        refuses_uploads: false,
    }
}
