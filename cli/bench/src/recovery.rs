//! `loglog bench recovery`: how long a node takes to start with a log of a given size, and how fast
//! it appends then. The start is over when the node answers a linearizable request. The system's
//! caches are not dropped, so the log may be read from memory.

use std::path::PathBuf;
use std::time::Duration;

use loglog_bench_kit::quantiles::time;
use loglog_client::Client;

use crate::disk;
use crate::fill::{check_room, fill};
use crate::load::{Writer, in_flight};
use crate::payload::{Mix, Source};
use crate::probe::Usage;
use crate::report::{Form, Report, median, rounded};
use crate::target::{Target, Where};
use crate::window::Window;
use loglog::units::{about_bytes, parse_bytes, parse_duration};
use loglog_cli_common::connect::{Endpoints, stop, stop_append};
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::table::grouped;
use loglog_cli_common::tell;

/// Payload of the entries that fill the log.
const FILL: usize = 64 << 10;

#[derive(clap::Args, Clone, Debug)]
pub struct Args {
    /// Sizes of the log, separated by commas
    #[arg(long, value_name = "BYTES,…", default_value = "1 \
        GiB", value_delimiter = ',', value_parser = size)]
    sizes: Vec<u64>,

    /// Stop the node with kill -9
    #[arg(long)]
    kill: bool,

    /// How often to stop and start it
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=1000))]
    starts: u16,

    /// Payload of the measured appends, as for `bench append`
    #[arg(long, value_name = "BYTES", default_value = "100")]
    payload: Mix,

    /// Appends in flight
    #[arg(long, value_name = "N", default_value_t = 1024, value_parser = in_flight)]
    in_flight: usize,

    /// How long to measure appends, before and after
    #[arg(long, value_name = "TIME", default_value = "5 s", value_parser = parse_duration)]
    duration: Duration,

    /// The directory below which the node keeps its data
    #[arg(long, value_name = "DIR", default_value = ".")]
    data: PathBuf,

    /// Configuration of the node, like loglogd's --set
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,

    #[command(flatten)]
    form: Form,
}

fn size(text: &str) -> Result<u64, String> {
    parse_bytes(text).map_err(|error| error.to_string())
}

pub(crate) async fn run(args: &Args, at: &Endpoints) -> Outcome {
    // Checks the largest first, before hours are spent on the smaller ones.
    let largest = args.sizes.iter().max().copied().unwrap_or(0);
    check_room(&args.data, largest)?;
    let place = Where {
        nodes: Some(1),
        data: Some(args.data.clone()),
        set: args.set.clone(),
        busy_poll: Duration::ZERO,
        admin: Vec::new(),
        even_with_data: false,
    };
    let mut reports = Vec::new();
    for size in &args.sizes {
        let work = async |target: &mut Target| measure(args, *size, target).await;
        reports.push(place.measure(at, work).await?);
    }
    args.form.print_all(&reports)
}

async fn measure(args: &Args, size: u64, target: &mut Target) -> Outcome<Report> {
    let usage = |why| Stop::new(Exit::Usage, why);
    let source = Source::new(args.payload.clone(), None, 1).map_err(usage)?;
    let large = Source::new(Mix::one(FILL), None, 2).map_err(usage)?;
    let disk_before = target.disk()?;
    let client = target.client().await?;
    let (empty, ..) = rate(args, target, &client, &source).await?;
    tell!("loglog: filling a log to {}", about_bytes(size));
    check_room(&args.data, size)?;
    fill(&client, &large, size).await?;
    let ends = client.ends().await.map_err(|error| stop(&error))?;
    drop(client);
    let mut starts = Vec::new();
    for _ in 0..args.starts {
        target.end(args.kill).await?;
        starts.push(target.start_again().await?.as_secs_f64());
    }
    let client = target.client().await?;
    let again = client.ends().await.map_err(|error| stop(&error))?;
    if again.start != ends.start || again.end < ends.end {
        let message =
            format!("the log ended at {} and ends at {} after its recovery", ends.end, again.end);
        return Err(Stop::new(Exit::Damaged, message));
    }
    let (full, entries, used) = rate(args, target, &client, &source).await?;
    let disk_after = target.disk()?;
    let mut report = Report::default();
    let most = starts.iter().copied().max_by(f64::total_cmp).unwrap_or(0.0);
    let start = median(starts.iter().copied());
    report.count("log_bytes", ends.length().get());
    report.text("ended_by", if args.kill { "kill" } else { "term" });
    report.count("starts", u64::from(args.starts));
    report.number("start_ms", start * 1e3);
    report.number("start_max_ms", most * 1e3);
    report.number("payload_bytes", args.payload.mean());
    report.count("in_flight", args.in_flight as u64);
    report.number("empty_per_s", empty);
    report.number("full_per_s", full);
    report.number("ratio", full / empty);
    let by = if args.kill { "kill -9" } else { "SIGTERM" };
    report.row("log", format!("{}, the node ended by {by}", about_bytes(ends.length().get())));
    report.row(
        "start",
        format!(
            "{} until it answers, median of {}; {} at most",
            time(start * 1e6),
            args.starts,
            time(most * 1e6)
        ),
    );
    report.row(
        "appends/s",
        format!(
            "{} with that log, {} with an empty one ({} bytes, {} in flight, every \
             acknowledgement durable): {:.2} of it",
            grouped(rounded(full)),
            grouped(rounded(empty)),
            args.payload,
            args.in_flight,
            full / empty
        ),
    );
    used.tell(&mut report, entries);
    disk::tell(&mut report, disk_before, disk_after);
    Ok(report)
}

/// Durable appends a second, their number, and what they used.
#[expect(clippy::cast_precision_loss, reason = "a rate needs few digits")]
async fn rate(
    args: &Args,
    target: &Target,
    client: &Client,
    source: &Source,
) -> Outcome<(f64, u64, Usage)> {
    let window = Window::from_now(args.duration / 10, args.duration);
    let watch = target.probe().watch(window);
    let tally = Writer::new(client, source, 0, args.in_flight).closed_loop(window).await;
    match tally.first_error() {
        Some(error) => Err(stop_append(error)),
        None => {
            let per_s = tally.measured as f64 / args.duration.as_secs_f64();
            Ok((per_s, tally.measured, watch.usage()?))
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: Args,
    }

    #[test]
    fn sizes_have_units_and_commas_between() {
        let line = Line::try_parse_from(["x", "--sizes", "1 GiB,20 GiB"])
            .unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(line.args.sizes, [1 << 30, 20 << 30]);
        for (text, why) in [("1", "a unit is missing"), ("1 GiB,", "no number"), ("x", "no number")]
        {
            let error =
                Line::try_parse_from(["x", "--sizes", text]).err().map(|error| error.to_string());
            assert!(error.is_some_and(|error| error.contains(why)), "{text}");
        }
    }
}
