//! The part `tools`: Kafka's own benchmarks and its Java client, against both systems.

use std::process::Command;

use loglog_bench_many::launch;

use crate::kafka::Topic;
use crate::parts::in_turns;
use crate::system::{Kind, System};
use crate::table::Table;
use crate::topics::{SYNCING, delete, warm_pair};
use crate::{Args, Result, check_signals};

const PARTITIONS: usize = 12;
/// Of 1,000 B. Even the fastest system needs some seconds for them.
const RECORDS: u32 = 400_000;
/// Round trips from a producer to a consumer.
const TRIPS: u32 = 2000;

/// What `java` prints for the class and the arguments in `words`.
fn run(args: &Args, words: &str) -> Result<String> {
    let mut command: Command = launch::java(&args.kafka);
    let output = command.args(words.split(' ')).output()?;
    check_signals()?;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    let errors = String::from_utf8_lossy(&output.stderr);
    if output.status.success() && !printed.contains("WARNING") {
        return Ok(printed);
    }
    Err(format!("java {words} has failed:\n{printed}{errors}").into())
}

/// The number behind the last `label`.
fn number_after(printed: &str, label: &str) -> Result<f64> {
    let rest = printed.rsplit_once(label).map_or("", |(_, rest)| rest);
    let number = rest.split(|it: char| !it.is_ascii_digit() && it != '.').next();
    Ok(number.and_then(|it| it.parse().ok()).ok_or(format!("no {label:?} in:\n{printed}"))?)
}

fn measure(
    args: &Args,
    system: &System,
    settings: &[(&str, &str)],
) -> Result<[(&'static str, f64); 5]> {
    let (topic, broker) = (Topic::create(system.clients(), PARTITIONS, settings)?, system.leader());
    let tool = |name: &str, flags: &str| {
        let place = format!("--bootstrap-server {broker} --topic {}", topic.name);
        run(args, &format!("org.apache.kafka.tools.{name} {place} {flags}"))
    };
    let flags = format!("--num-records {RECORDS} --record-size 1000 --throughput -1");
    let produced = number_after(&tool("ProducerPerformance", &flags)?, "records sent, ")?;
    system.settle()?;
    // Its last column leaves out the time for joining the group.
    let consumed = tool("ConsumerPerformance", &format!("--num-records {RECORDS}"))?;
    let java = run(args, &format!("Timings {broker} {} {TRIPS}", topic.name))?;
    delete(topic, system)?;
    Ok([
        ("ProducerPerformance, records/s", produced),
        ("ConsumerPerformance, records/s", number_after(&consumed, ", ")?),
        ("producer to consumer, p50 µs", number_after(&java, "p50 ")?),
        ("producer to consumer, p99 µs", number_after(&java, "p99 ")?),
        ("transactions/s", number_after(&java, "transactions ")?),
    ])
}

/// All rounds. The servers stay, apart from those whose start is measured.
pub(crate) fn beside_kafka(args: &Args, table: &mut Table) -> Result<()> {
    for &nodes in &args.nodes {
        let mut add =
            |name: &str, figures| table.row(&format!("{nodes}: {name}")).add_beside_kafka(figures);
        for round in 1..=args.rounds {
            let start = |kind| Ok(System::start(args, kind, nodes)?.start_took().as_secs_f64());
            let (ours, theirs) = in_turns(round, || start(Kind::Gateway), || start(Kind::Kafka))?;
            add("start, s", [ours, theirs, theirs]);
        }
        let [ours, theirs] = &warm_pair(args, nodes)?;
        // The JVM compiles its code for groups and transactions.
        measure(args, theirs, &[])?;
        for round in 1..=args.rounds {
            eprintln!("{nodes} nodes: round {round} of {}", args.rounds);
            let kafka = || {
                in_turns(round, || measure(args, theirs, SYNCING), || measure(args, theirs, &[]))
            };
            let (loglog, (syncing, plain)) = in_turns(round, || measure(args, ours, &[]), kafka)?;
            for (at, (name, figure)) in loglog.into_iter().enumerate() {
                add(name, [figure, syncing[at].1, plain[at].1]);
            }
            add("resident MB", [ours.resident_mb()?, theirs.resident_mb()?, theirs.resident_mb()?]);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_line_of_a_tool_counts() {
        let printed =
            "9 records sent, 1.5 records/sec (1 MB/sec)\n20 records sent, 2.25 records/sec";
        assert_eq!(number_after(printed, "records sent, ").unwrap(), 2.25);
        assert!(number_after(printed, "p99 ").is_err());
    }
}
