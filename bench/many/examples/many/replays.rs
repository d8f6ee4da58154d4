//! The part `replays`: consumers of a daemon and of Kafka, from the start and at the end.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::thread;
use std::time::{Duration, Instant};

use loglog_bench_kit::quantiles::Latencies;
use loglog_bench_many::stats::bytes_text;

use crate::kafka::{Consumer, Producer, Share, Topic};
use crate::parts::in_turns;
use crate::system::System;
use crate::table::Table;
use crate::topics::{SYNCING, delete, fill, warm_pair};
use crate::{Args, Result};

const PAYLOADS: [usize; 4] = [100, 3000, 16_000, 500_000];
/// What a replayed topic has, unless that takes more than [`BATCHES_MAX`]. Even one partition of
/// twelve is larger than a gateway's cache.
const TOPIC_BYTES: usize = 600_000_000;
const BATCHES_MAX: usize = 500_000;
/// The payload of the loads with several consumers.
const USUAL_BYTES: usize = 16_000;
/// So many consumers replay beside the lone producer, each its own topic.
const COLD_CONSUMERS: usize = 4;
/// So many consumers follow a producer that sends as fast as it can.
const FOLLOWERS: usize = 3;

type Pair = [System; 2];

pub(crate) fn beside_kafka(args: &Args, table: &mut Table) -> Result<()> {
    let pair = &warm_pair(args, 1)?;
    for &partitions in args.partitions.as_deref().unwrap_or(&[12]) {
        for &bytes in args.payloads.as_deref().unwrap_or(&PAYLOADS) {
            replay(args, pair, (partitions, bytes), table)?;
        }
    }
    if args.partitions.is_none() && args.payloads.is_none() {
        produce_beside_replays(args, pair, table)?;
        follow(args, pair, table)?;
    }
    Ok(())
}

fn filled(system: &System, (partitions, bytes): (usize, usize), all: usize) -> Result<Topic> {
    let topic = Topic::create(system.clients(), partitions, &[])?;
    fill(Producer::connect(&topic, 6, bytes)?, (all / bytes).min(BATCHES_MAX))?;
    system.settle().map(|()| topic)
}

/// One pass over a topic.
struct Pass {
    mb_per_s: f64,
    /// The bytes that the server has read from files, for each that it has served.
    reads: f64,
}

fn pass(system: &System, topic: &Topic, share: Share, is_cold: bool) -> Result<Pass> {
    system.settle()?;
    if is_cold {
        system.evict()?;
    }
    let (mut consumers, before) = (Consumer::connect(topic, share)?, system.file_reads()?);
    let began = Instant::now();
    Consumer::replay(&mut consumers)?;
    let (took, bytes) = (began.elapsed(), Consumer::bytes(&consumers) as f64);
    let reads = (system.file_reads()? - before) as f64 / bytes;
    Ok(Pass { mb_per_s: bytes / 1e6 / took.as_secs_f64(), reads })
}

fn replay(
    args: &Args,
    [ours, theirs]: &Pair,
    shape @ (partitions, bytes): (usize, usize),
    table: &mut Table,
) -> Result<()> {
    let topics = [filled(ours, shape, TOPIC_BYTES)?, filled(theirs, shape, TOPIC_BYTES)?];
    let mut measure = |name: &str, share, is_cold, round| -> Result<()> {
        let (our, their) = in_turns(
            round,
            || pass(ours, &topics[0], share, is_cold),
            || pass(theirs, &topics[1], share, is_cold),
        )?;
        let row = table.row(&format!("{}, {name}", bytes_text(bytes)));
        row.add_with_range("Ratio", our.mb_per_s / their.mb_per_s);
        row.add("LogLog", our.mb_per_s);
        row.add("Kafka", their.mb_per_s);
        row.add("Read ÷ served", our.reads);
        Ok(())
    };
    let [all, one] = ["all", "one of"].map(|it| format!("{it} {partitions}"));
    measure(&format!("{all}, first pass"), Share::All, true, 1)?;
    // A whole pass comes before each of one partition, and pushes that out of the gateway's cache.
    for (is_cold, state) in [(false, "warm"), (true, "cold")] {
        for round in 1..=args.rounds {
            eprintln!("{}, {state}: round {round} of {}", bytes_text(bytes), args.rounds);
            measure(&format!("{all}, {state}"), Share::All, is_cold, round)?;
            measure(&format!("{one}, {state}"), Share::One, is_cold, round)?;
        }
    }
    let [our, their] = topics;
    delete(our, ours).and(delete(their, theirs))
}

/// Runs `work` while each of `readers` repeats its step on a thread of its own.
fn beside<T>(
    readers: impl IntoIterator<Item = impl FnMut(&AtomicBool) -> Result<()> + Send>,
    work: impl FnOnce() -> Result<T>,
) -> Result<T> {
    let stop = &AtomicBool::new(false);
    thread::scope(|scope| {
        let start = |mut reader| scope.spawn(move || until_stopped(&mut reader, stop));
        let threads: Vec<_> = readers.into_iter().map(start).collect();
        let done = work();
        stop.store(true, Relaxed);
        threads.into_iter().try_for_each(|it| it.join().expect("readers do not panic")).and(done)
    })
}

fn until_stopped(
    step: &mut impl FnMut(&AtomicBool) -> Result<()>,
    stop: &AtomicBool,
) -> Result<()> {
    while !stop.load(Relaxed) {
        step(stop)?;
    }
    Ok(())
}

fn produce_beside_replays(args: &Args, pair: &Pair, table: &mut Table) -> Result<()> {
    let prepare = |system: &System, settings| -> Result<(Topic, Vec<Topic>)> {
        let cold = (0..COLD_CONSUMERS).map(|_| filled(system, (12, USUAL_BYTES), TOPIC_BYTES / 2));
        Ok((Topic::create(system.clients(), 1, settings)?, cold.collect::<Result<_>>()?))
    };
    let topics = [prepare(&pair[0], &[])?, prepare(&pair[1], SYNCING)?];
    // The producer stops with the first consumer that has all, since the rest would be warm.
    let p99_us = |at: usize| -> Result<f64> {
        let (system, (written, cold)) = (&pair[at], &topics[at]);
        let (mut producer, is_over) = (Producer::connect(written, 1, 100)?, AtomicBool::new(false));
        system.settle().and_then(|()| system.evict())?;
        let replay = |topic| {
            let is_over = &is_over;
            move |stop: &AtomicBool| {
                let ran = Consumer::connect(topic, Share::All).and_then(|mut consumers| {
                    consumers.run(1, |all, _| Consumer::are_at_end(all) || stop.load(Relaxed))
                });
                is_over.store(true, Relaxed);
                ran.map(drop)
            }
        };
        let latencies =
            beside(cold.iter().map(replay), || producer.run(1, |_, _| is_over.load(Relaxed)))?;
        producer.drain().map(|()| latencies.at(0.99))
    };
    for round in 1..=args.rounds {
        let (our, their) = in_turns(round, || p99_us(0), || p99_us(1))?;
        add(table, "p99 µs of a synced Produce beside four cold replays", our, their);
    }
    for ((written, cold), system) in topics.into_iter().zip(pair) {
        cold.into_iter().try_for_each(Topic::delete)?;
        delete(written, system)?;
    }
    Ok(())
}

fn add(table: &mut Table, name: &str, our: f64, their: f64) {
    let row = table.row(name);
    row.add_with_range("Ratio", our / their);
    row.add("LogLog", our);
    row.add("Kafka", their);
}

fn follow(args: &Args, [ours, theirs]: &Pair, table: &mut Table) -> Result<()> {
    // The JVM compiles its code for a Fetch that waits.
    delay_us(&Args { duration: args.kafka_warmup / 4, ..args.clone() }, theirs, 4)?;
    for round in 1..=args.rounds {
        for count in [1, 20] {
            let delay = |system| delay_us(args, system, count);
            let (our, their) = in_turns(round, || delay(ours), || delay(theirs))?;
            add(table, &format!("p99 µs from a Produce to {count} that follow"), our, their);
        }
        let rate = |system| followed_mb_per_s(args, system);
        let (our, their) = in_turns(round, || rate(ours), || rate(theirs))?;
        add(table, &format!("MB/s to {FOLLOWERS} that follow"), our, their);
    }
    Ok(())
}

/// The p99 of the time from a lone Produce until all of `count` consumers have its record.
fn delay_us(args: &Args, system: &System, count: usize) -> Result<f64> {
    let topic = Topic::create(system.clients(), 12, &[])?;
    let mut producer = Producer::connect(&topic, 1, 100)?;
    let mut consumers = Consumer::connect(&topic, Share::Copies(count))?;
    let mut records = Consumer::replay(&mut consumers)? / count as u64;
    let (mut latencies, until) = (Latencies::default(), Instant::now() + args.duration);
    while Instant::now() < until {
        // The consumers' requests reach the server meanwhile.
        thread::sleep(Duration::from_micros(500));
        let began = Instant::now();
        records += 1;
        producer.run(1, |_, _| true)?;
        consumers.run(1, |all, _| all.sessions().all(|it| it.records() >= records))?;
        latencies.record(began.elapsed());
        producer.drain()?;
    }
    topic.delete().map(|()| latencies.at(0.99))
}

/// What the consumers get together, while producers send as fast as they can.
fn followed_mb_per_s(args: &Args, system: &System) -> Result<f64> {
    let topic = Topic::create(system.clients(), 12, &[])?;
    let mut producers = Producer::connect(&topic, 8, USUAL_BYTES)?;
    let mut consumers = Consumer::connect(&topic, Share::Copies(FOLLOWERS))?;
    let began = Instant::now();
    let follow = |stop: &AtomicBool| consumers.run(1, |_, _| stop.load(Relaxed)).map(drop);
    beside([follow], || producers.run(5, |_, now| now >= began + args.duration))?;
    let rate = Consumer::bytes(&consumers) as f64 / 1e6 / began.elapsed().as_secs_f64();
    producers.drain()?;
    delete(topic, system).map(|()| rate)
}
