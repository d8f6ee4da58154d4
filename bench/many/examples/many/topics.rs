//! The parts that speak Kafka's protocol: the gateway beside native appends, and beside Kafka.

use std::time::{Duration, Instant};

use loglog_bench_many::stats::bytes_text;

use crate::client::{Client, Session};
use crate::kafka::{Consumer, Producer, Share, Topic};
use crate::loglog::Writer;
use crate::parts::{in_turns, load_name};
use crate::system::{Figures, Kind, System};
use crate::table::Table;
use crate::{Args, Result, library};

/// Connections, requests in flight on each, and bytes of payload.
const LOADS: [Load; 5] = [(1, 1, 100), (64, 1, 100), (256, 1, 100), (16, 5, 3000), (8, 5, 16_000)];
/// The batches of a replay, each with one record of 100 B. They are more than a gateway's cache has.
const REPLAYED: usize = 400_000;
const REPLAY: &str = "replay of 100 B";
/// With this setting of a topic, Kafka syncs before it acknowledges, as LogLog always does.
pub(crate) const SYNCING: &[(&str, &str)] = &[("flush.messages", "1")];
/// What a measured topic of the part `kafka` keeps. Even with 100 partitions, batches live long
/// enough to be gathered into blocks.
const RETAINED_BYTES: usize = 256 << 20;
/// The size of the batches that bring such a topic to its limit.
const FILLER_BYTES: usize = 16_000;
/// The cleaner begins its work on a load within this time.
const CLEANER_REST: Duration = Duration::from_secs(1);
/// Longer than its pauses while it has a backlog.
const CLEANER_CALM: Duration = Duration::from_millis(50);
/// The connections of the part `sizes`, and the requests in flight on each.
const SIZES_IN_FLIGHT: (usize, usize) = (8, 5);

type Load = (usize, usize, usize);

fn loads(args: &Args) -> Vec<Load> {
    if args.connections.is_none() && args.payloads.is_none() {
        return LOADS.into();
    }
    args.loads(&[64], &[100]).into_iter().map(|(count, bytes)| (count, args.depth, bytes)).collect()
}

fn name((connections, depth, bytes): Load) -> String {
    let name = load_name(connections, bytes);
    if depth == 1 { name } else { format!("{name} × {depth}") }
}

fn produce(args: &Args, system: &System, topic: &Topic, load: Load) -> Result<Figures> {
    system.produce(&Args { depth: load.1, ..args.clone() }, topic, load.0, load.2)
}

/// Both systems free the space within a second, for which the next load must not pay.
pub(crate) fn delete(topic: Topic, system: &System) -> Result<()> {
    topic.delete()?;
    std::thread::sleep(Duration::from_secs(1));
    system.settle()
}

/// Writes at least `count` payloads.
pub(crate) fn fill(mut writers: Client<impl Session>, count: usize) -> Result<()> {
    // Few payloads are large ones, of which less should be in flight.
    let (mut written, depth) = (0, (count / 1000).clamp(1, 32));
    while written < count as u64 {
        let until = Instant::now() + Duration::from_millis(50);
        written += writers.run(depth, |_, now| now >= until)?.len();
    }
    writers.drain()
}

fn filled_topic(system: &System, partitions: usize) -> Result<Topic> {
    let topic = Topic::create(system.clients(), partitions, &[])?;
    fill(Producer::connect(&topic, 6, 100)?, REPLAYED)?;
    system.settle().map(|()| topic)
}

/// Records per second.
fn replay(topic: &Topic) -> Result<f64> {
    let (mut consumers, began) = (Consumer::connect(topic, Share::All)?, Instant::now());
    Ok(Consumer::replay(&mut consumers)? as f64 / began.elapsed().as_secs_f64())
}

/// One round of the part `gateway`. The native node has no gateway, which would read every entry.
pub(crate) fn beside_native(args: &Args, round: usize, table: &mut Table) -> Result<()> {
    let loads = loads(args);
    let through_gateway = || {
        let system = System::start(args, Kind::Gateway, 1)?;
        let partitions = args.partitions.as_ref().map_or(1, |it| it[0]);
        let replayed = replay(&filled_topic(&system, partitions)?)?;
        let topic = Topic::create(system.clients(), partitions, &[])?;
        let each = loads.iter().map(|load| produce(args, &system, &topic, *load));
        Ok((replayed, each.collect::<Result<Vec<_>>>()?))
    };
    let native = || {
        let system = System::start(args, Kind::LogLog, 1)?;
        fill(Writer::connect(system.leader(), 6, 100)?, REPLAYED)?;
        system.settle()?;
        let replayed = library::replay(system.leader())?;
        let append = |&(count, depth, bytes): &Load| {
            system.append(&Args { depth, ..args.clone() }, count, bytes)
        };
        Ok((replayed, loads.iter().map(append).collect::<Result<Vec<_>>>()?))
    };
    let (kafka, native) = in_turns(round, through_gateway, native)?;
    for ((load, kafka), native) in loads.iter().zip(kafka.1).zip(native.1) {
        let row = table.row(&name(*load));
        row.add_with_range("Ratio", kafka.rate / native.rate);
        for (name, figures) in [("Gateway", kafka), ("Native", native)] {
            row.add(&format!("{name}, per s"), figures.rate);
            row.add(&format!("{name} p50 µs"), figures.p50_us);
            row.add(&format!("{name} server µs"), figures.threads_us.values().sum());
        }
    }
    let row = table.row(REPLAY);
    row.add_with_range("Ratio", kafka.0 / native.0);
    row.add("Gateway, per s", kafka.0);
    row.add("Native, per s", native.0);
    Ok(())
}

/// Starts both systems, and warms them up. LogLog has no JVM, and needs a tenth of the time.
pub(crate) fn warm_pair(args: &Args, nodes: usize) -> Result<[System; 2]> {
    let start = |kind| -> Result<System> {
        let system = System::start(args, kind, nodes)?;
        let began = Instant::now();
        let time = if kind == Kind::Kafka { args.kafka_warmup } else { args.kafka_warmup / 10 };
        for settings in [&[], SYNCING].into_iter().cycle().take_while(|_| began.elapsed() < time) {
            let topic = Topic::create(system.clients(), 12, settings)?;
            let args = Args { duration: time / 20, ..args.clone() };
            LOADS.iter().try_for_each(|load| produce(&args, &system, &topic, *load).map(drop))?;
            replay(&topic)?;
            topic.delete()?;
        }
        Ok(system)
    };
    Ok([start(Kind::Gateway)?, start(Kind::Kafka)?])
}

/// All rounds of the part `kafka`. The servers stay.
pub(crate) fn beside_kafka(args: &Args, table: &mut Table) -> Result<()> {
    for &nodes in &args.nodes {
        let pair @ [ours, theirs] = &warm_pair(args, nodes)?;
        for &partitions in args.partitions.as_deref().unwrap_or(&[1, 12, 100]) {
            let place = format!("{nodes}, {partitions}");
            // These topics have no limit, so the cleaner must copy ours during the writes.
            let filled = [filled_topic(ours, partitions)?, filled_topic(theirs, partitions)?];
            write_beside_kafka(args, pair, partitions, &place, table)?;
            filled.into_iter().try_for_each(Topic::delete)?;
        }
    }
    Ok(())
}

/// All rounds of each load. Our topic is at its limit throughout, so each byte displaces another.
fn write_beside_kafka(
    args: &Args,
    [ours, theirs]: &[System; 2],
    partitions: usize,
    place: &str,
    table: &mut Table,
) -> Result<()> {
    let limit = (RETAINED_BYTES / partitions).to_string();
    let create = |system: &System, more: &[(&str, &str)]| {
        let settings = [&[("retention.bytes", limit.as_str())], more].concat();
        Topic::create(system.clients(), partitions, &settings)
    };
    let (full, syncing, plain) =
        (create(ours, &[])?, create(theirs, SYNCING)?, create(theirs, &[])?);
    // The filler takes the log near to the length at which the cleaner copies and trims.
    fill(Producer::connect(&full, 6, FILLER_BYTES)?, 4 * RETAINED_BYTES / FILLER_BYTES)?;
    for load in loads(args) {
        let title = format!("{place}: {}", name(load));
        for round in 1..=args.rounds {
            eprintln!("{title}: round {round} of {}", args.rounds);
            let rate = |topic| Ok(produce(args, theirs, topic, load)?.rate);
            let kafka = || in_turns(round, || rate(&syncing), || rate(&plain));
            let (loglog, kafka) = in_turns(round, || lasting_rate(args, ours, &full, load), kafka)?;
            let row = table.row(&title);
            row.add_beside_kafka([loglog, kafka.0, kafka.1]);
            row.add_with_range("Our disk, MB", ours.disk_mb()?);
        }
    }
    full.delete()?;
    syncing.delete()?;
    delete(plain, theirs)
}

/// Our rate with the cleaner at work. The time that it needs after the load counts as well.
fn lasting_rate(args: &Args, ours: &System, topic: &Topic, load: Load) -> Result<f64> {
    let warmup = args.warmup.max(CLEANER_REST);
    let figures = produce(&Args { warmup, ..args.clone() }, ours, topic, load)?;
    let calm_since = ours.await_calm(CLEANER_CALM)?;
    let (loaded, busy) = (warmup + args.duration, warmup + (calm_since - figures.began));
    Ok(figures.rate * loaded.div_duration_f64(busy))
}

/// One round of the part `sizes`. A step is the rate in bytes, divided by that at half the size.
pub(crate) fn sizes(args: &Args, round: usize, table: &mut Table) -> Result<()> {
    let doubling = (0..14).map(|steps| 100 << steps).chain([1 << 20]).collect();
    let mut sizes: Vec<usize> = args.payloads.clone().unwrap_or(doubling);
    let (connections, depth) = SIZES_IN_FLIGHT;
    let args = &Args { depth, ..args.clone() };
    for bytes in &sizes {
        table.row(&bytes_text(*bytes));
    }
    // Otherwise a system that slows down with its age would seem to lose at each step.
    let is_falling = round.is_multiple_of(2);
    if is_falling {
        sizes.reverse();
    }
    for way in ["Uploads", "No uploads", "Gateway"] {
        let kind = if way == "Gateway" { Kind::Gateway } else { Kind::LogLog };
        let system = System::start(args, kind, 3)?;
        let topic = (kind == Kind::Gateway)
            .then(|| Topic::create(system.clients(), 1, &[("max.message.bytes", "2000000")]))
            .transpose()?;
        let measure = |&bytes: &usize| -> Result<(usize, f64)> {
            let rate = match (way, &topic) {
                (_, Some(topic)) => system.produce(args, topic, connections, bytes)?.rate,
                ("Uploads", _) => {
                    library::append(args, system.leader(), connections * depth, bytes)?
                }
                _ => system.append(args, connections, bytes)?.rate,
            };
            system.settle().map(|()| (bytes, rate * bytes as f64 / 1e6))
        };
        let mut rates = sizes.iter().map(measure).collect::<Result<Vec<_>>>()?;
        if is_falling {
            rates.reverse();
        }
        for (&(bytes, rate), (_, before)) in rates.iter().zip(rates.iter().take(1).chain(&rates)) {
            let row = table.row(&bytes_text(bytes));
            row.add(&format!("{way} MB/s"), rate);
            row.add(&format!("{way}, step"), rate / before);
        }
    }
    Ok(())
}
