//! The client of `bench/service`, which starts the servers. It prints one line of JSON for each
//! result, and reads nothing but its arguments.

mod etcd;
mod web;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use clap::Parser;
use loglog_bench_kit::quantiles::Latencies;
use loglog_client::{ApplyError, Client, Replicated, Service, ServiceOptions};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::task::JoinSet;

use self::etcd::Etcd;
use self::web::Web;

type Failure = Box<dyn std::error::Error + Send + Sync>;

const KEYS: u64 = 10_000;
const VALUE_BYTES: usize = 100;
const FILL_VALUE_BYTES: usize = 1000;
const DISK_VALUE_BYTES: usize = 16_000;
const WARM_UP: Duration = Duration::from_millis(300);

#[derive(Parser)]
enum Args {
    /// Measures one load.
    Load { load: Load, endpoints: String, callers: usize, seconds: f64 },
    /// Fills the example `key_value`, and then measures the pause that a snapshot causes here.
    Fill { endpoints: String, megabytes: u64 },
    /// Fills the example `database` over HTTP, from so many megabytes up to so many.
    FillDisk { address: String, from: u64, to: u64 },
}

#[derive(Clone, Copy, clap::ValueEnum)]
enum Load {
    Append,
    Propose,
    Put,
    Read,
    DiskPut,
    EtcdPut,
    EtcdRead,
}

/// The state of the example `key_value`, and the one of its commands that is needed here.
#[derive(Default, Serialize, Deserialize)]
struct Pairs(BTreeMap<String, String>);

#[derive(Serialize, Deserialize)]
enum Command {
    Set { key: String, value: String },
}

impl Service for Pairs {
    type Command = Command;
    type Output = ();

    fn apply(&mut self, Command::Set { key, value }: Command) -> Result<(), ApplyError> {
        self.0.insert(key, value);
        Ok(())
    }
}

/// A service whose `apply` costs nothing, so that only the library is measured.
#[derive(Default, Serialize, Deserialize)]
struct ByteCount(usize);

impl Service for ByteCount {
    type Command = String;
    type Output = usize;

    fn apply(&mut self, text: String) -> Result<usize, ApplyError> {
        self.0 += text.len();
        Ok(self.0)
    }
}

#[derive(Clone)]
enum Target {
    Append(Client),
    Propose(Replicated<ByteCount>),
    Put(Replicated<Pairs>, usize),
    Read(Replicated<Pairs>),
    DiskPut(Web, usize),
    EtcdPut(Etcd),
    EtcdRead(Etcd),
}

impl Target {
    async fn call(&self, number: u64) -> Result<(), Failure> {
        let (key, value) = (format!("{number:016x}"), |bytes| "v".repeat(bytes));
        let found = match self {
            Self::Append(log) => {
                return Ok(log.append(key + &value(VALUE_BYTES)).await.map(drop)?);
            }
            Self::Propose(count) => {
                return Ok(count.propose(key + &value(VALUE_BYTES)).await.map(drop)?);
            }
            Self::Put(pairs, bytes) => {
                return Ok(pairs.propose(Command::Set { key, value: value(*bytes) }).await?);
            }
            Self::DiskPut(web, bytes) => return web.put(&key, value(*bytes)).await,
            Self::EtcdPut(etcd) => return etcd.put(&key, &value(VALUE_BYTES)).await,
            Self::Read(pairs) => pairs.read(|it| it.0.get(&key).cloned()).await?.is_some(),
            Self::EtcdRead(etcd) => etcd.get(&key).await?.len() > VALUE_BYTES,
        };
        found.then_some(()).ok_or_else(|| format!("key {key} is missing").into())
    }

    /// Calls it once for each number, from many callers.
    async fn fill(&self, count: u64) -> Result<(), Failure> {
        self.fill_from(0, count).await
    }

    async fn fill_from(&self, first: u64, count: u64) -> Result<(), Failure> {
        let (next, mut callers) = (Arc::new(AtomicU64::new(first)), JoinSet::new());
        for _ in 0..256 {
            let (target, next) = (self.clone(), Arc::clone(&next));
            callers.spawn(async move {
                while let Some(number) = Some(next.fetch_add(1, Relaxed)).filter(|it| *it < count) {
                    target.call(number).await?;
                }
                Ok(())
            });
        }
        callers.join_all().await.into_iter().collect()
    }

    async fn measure(&self, callers: usize, time: Duration) -> Result<Latencies, Failure> {
        // A new cluster may still be busy with its start.
        self.call(0).await?;
        let (from, mut tasks) = (Instant::now() + WARM_UP, JoinSet::new());
        for _ in 0..callers {
            let target = self.clone();
            tasks.spawn(async move {
                let (mut latencies, mut began) = (Vec::new(), Instant::now());
                while began < from + time {
                    target.call(rand::random_range(0..KEYS)).await?;
                    let ended = Instant::now();
                    latencies.extend((from..from + time).contains(&ended).then(|| ended - began));
                    began = ended;
                }
                Ok::<_, Failure>(latencies)
            });
        }
        let mut all = Latencies::default();
        for latencies in tasks.join_all().await {
            latencies?.into_iter().for_each(|took| all.record(took));
        }
        Ok(all)
    }
}

async fn open(endpoints: &str) -> Result<Replicated<Pairs>, Failure> {
    let (log, options) = (Client::connect(endpoints).await?, ServiceOptions::default().trim(true));
    Ok(Replicated::open_with(&log, "pairs", Pairs::default(), options).await?)
}

async fn target(load: Load, endpoints: &str) -> Result<Target, Failure> {
    Ok(match load {
        Load::Append => Target::Append(Client::connect(endpoints).await?),
        Load::Propose => {
            let log = Client::connect(endpoints).await?;
            Target::Propose(Replicated::open(&log, "count", ByteCount(0)).await?)
        }
        Load::Put => Target::Put(open(endpoints).await?, VALUE_BYTES),
        Load::Read => {
            let pairs = open(endpoints).await?;
            Target::Put(pairs.clone(), VALUE_BYTES).fill(KEYS).await?;
            Target::Read(pairs)
        }
        Load::DiskPut => Target::DiskPut(Web::connect(endpoints).await?, VALUE_BYTES),
        Load::EtcdPut => Target::EtcdPut(Etcd::connect(endpoints).await?),
        Load::EtcdRead => {
            let etcd = Etcd::connect(endpoints).await?;
            Target::EtcdPut(etcd.clone()).fill(KEYS).await?;
            Target::EtcdRead(etcd)
        }
    })
}

async fn fill(endpoints: &str, megabytes: u64) -> Result<(), Failure> {
    let pairs = open(endpoints).await?;
    let target = Target::Put(pairs.clone(), FILL_VALUE_BYTES);
    target.fill(megabytes * 1_000_000 / FILL_VALUE_BYTES as u64).await?;
    // The second one meets no snapshot that the filling has made due.
    pairs.snapshot().await?;
    println!("{}", json!({ "filled_mb": megabytes }));
    let (began, mut longest) = (Instant::now(), Duration::ZERO);
    let probing = async {
        loop {
            let sent = Instant::now();
            if let Err(error) = target.call(0).await {
                return error;
            }
            longest = longest.max(sent.elapsed());
        }
    };
    tokio::select! {
        error = probing => return Err(error),
        saved = pairs.snapshot() => saved?,
    };
    let (pause, took) = (longest.as_secs_f64(), began.elapsed().as_secs_f64());
    println!("{}", json!({ "pause_s": pause, "snapshot_s": took }));
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Failure> {
    match Args::parse() {
        Args::Load { load, endpoints, callers, seconds } => {
            let target = target(load, &endpoints).await?;
            let all = target.measure(callers, Duration::try_from_secs_f64(seconds)?).await?;
            println!("{}", json!({ "per_s": all.len() as f64 / seconds, "p50_us": all.at(0.5) }));
            Ok(())
        }
        Args::FillDisk { address, from, to } => {
            let [from, to] = [from, to].map(|it| it * 1_000_000 / DISK_VALUE_BYTES as u64);
            Target::DiskPut(Web::connect(&address).await?, DISK_VALUE_BYTES)
                .fill_from(from, to)
                .await
        }
        Args::Fill { endpoints, megabytes } => fill(&endpoints, megabytes).await,
    }
}
