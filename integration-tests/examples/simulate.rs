//! Runs the simulator, prints what it came to, replays and shrinks a seed that fails.
//!
//! Exit codes: 0 no violation, 1 a violation, or too little that counts, 2 bad usage.

use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use clap::Parser;
use loglog_integration_tests::storm::{
    Counts, Detail, Fault, Options, Report, Verdict, run, run_replicated, run_services, run_stored,
    run_versions,
};
use parking_lot::Mutex;

/// As in `loglogd`. With the C library's a simulation takes a tenth longer.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Runs whole nodes and clients in simulated time, through faults drawn from seeds.
#[derive(Parser)]
#[command(version)]
struct Args {
    /// The first seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// How many seeds, one behind the other.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// Simulated time of each seed, seconds. Many short runs meet more than few long ones.
    #[arg(long, default_value_t = 600)]
    seconds: u64,
    /// Nodes at the start; drawn from the seed, 1 to 5, if not given.
    #[arg(long)]
    nodes: Option<u32>,
    /// Sets a fault's strength, such as power-cut=0.3; 0 turns it off.
    #[arg(long, value_parser = dial, value_delimiter = ',')]
    dial: Vec<(Fault, f64)>,
    /// Only these faults strike, each as often as it can.
    #[arg(long, value_parser = fault, value_delimiter = ',', conflicts_with = "dial")]
    only: Vec<Fault>,
    /// Runs the storm of holds and service entries, which has programs and faults of its own.
    #[arg(long, conflicts_with_all = ["nodes", "dial", "only", "shrink"])]
    services: bool,
    /// Runs the storm of a replicated key-value service, which has faults of its own, too.
    #[arg(long, conflicts_with_all = ["nodes", "dial", "only", "shrink", "services"])]
    replicated: bool,
    /// Runs the storm in which three versions of a service are rolled out and back.
    #[arg(long, conflicts_with_all = ["nodes", "dial", "only", "shrink", "services", "replicated"])]
    versions: bool,
    /// Runs the storm of a service on disk, with timers, wrong clocks and repeated requests.
    #[arg(long, conflicts_with_all = ["nodes", "dial", "only", "shrink", "services", "replicated", "versions"])]
    stored: bool,
    /// Fails if fewer hours than these count.
    #[arg(long, default_value_t = 0.0)]
    at_least: f64,
    /// Prints what happens; twice: also what is sent.
    #[arg(long, action = clap::ArgAction::Count)]
    transcript: u8,
    /// Looks for the least that still fails, if the seed does.
    #[arg(long)]
    shrink: bool,
    /// Seeds run side by side.
    #[arg(long, default_value_t = 1)]
    threads: usize,
}

fn fault(name: &str) -> Result<Fault, String> {
    let names = || Fault::ALL.iter().map(|fault| fault.name()).collect::<Vec<_>>().join(", ");
    let fault = Fault::ALL.iter().find(|fault| fault.name() == name);
    fault.copied().ok_or_else(|| format!("no fault is called {name}; there are: {}", names()))
}

fn dial(text: &str) -> Result<(Fault, f64), String> {
    let (name, strength) = text.split_once('=').ok_or("a dial is NAME=STRENGTH")?;
    match strength.parse() {
        Ok(strength) if (0.0..=1.0).contains(&strength) => Ok((fault(name)?, strength)),
        _ => Err(format!("a strength lies between 0 and 1, {strength} does not")),
    }
}

/// The command that runs this again.
fn command(options: &Options) -> String {
    let mut words = format!(
        "cargo run --profile checked --example simulate -p loglog-integration-tests \
         -- --seed {} --seconds {}",
        options.seed,
        options.time.as_secs()
    );
    if let Some(nodes) = options.nodes {
        words += &format!(" --nodes {nodes}");
    }
    let dials: Vec<String> =
        options.dials.iter().map(|(fault, to)| format!("{fault}={to}")).collect();
    if !dials.is_empty() {
        words += &format!(" --dial {}", dials.join(","));
    }
    words
}

/// What all seeds came to.
#[derive(Default)]
struct Total {
    counts: Counts,
    time: Duration,
    counted: Duration,
    operations: u64,
    acknowledged: u64,
    leaders: u64,
    takeovers: u64,
    healed: Duration,
    violations: u64,
}

impl Total {
    fn add(&mut self, time: Duration, report: &Report) {
        self.counts.merge(&report.counts);
        if report.is_counted(time) {
            self.counted += time;
        }
        self.operations += report.operations;
        self.acknowledged += report.acknowledged;
        self.leaders += report.leaders;
        self.takeovers += report.takeovers;
        self.healed = self.healed.max(report.healed);
    }
}

fn hours(time: Duration) -> f64 {
    time.as_secs_f64() / 3600.0
}

fn main() -> ExitCode {
    let mut args = Args::parse();
    if !args.only.is_empty() {
        let strength = |fault: &Fault| f64::from(u8::from(args.only.contains(fault)));
        args.dial = Fault::ALL.iter().map(|fault| (*fault, strength(fault))).collect();
    }
    let detail =
        [Detail::Hash, Detail::Events, Detail::Traffic][usize::from(args.transcript.min(2))];
    let (next, stop, total) =
        (AtomicU64::new(0), AtomicBool::new(false), Mutex::new(Total::default()));
    let began = Instant::now();
    thread::scope(|scope| {
        for _ in 0..args.threads.max(1) {
            scope.spawn(|| {
                while !stop.load(Ordering::Relaxed) {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    if number >= args.seeds {
                        return;
                    }
                    let options = Options {
                        seed: args.seed + number,
                        nodes: args.nodes,
                        time: Duration::from_secs(args.seconds),
                        dials: args.dial.clone(),
                        detail,
                    };
                    let (verdict, flag) = match (args.services, args.replicated) {
                        (true, _) => (run_services(&options), Some("--services")),
                        (_, true) => (run_replicated(&options), Some("--replicated")),
                        _ if args.versions => (run_versions(&options), Some("--versions")),
                        _ if args.stored => (run_stored(&options), Some("--stored")),
                        _ => (run(&options), None),
                    };
                    let mut total = total.lock();
                    total.time += verdict.time;
                    tell(&options, &verdict);
                    if let Some(flag) = flag.filter(|_| verdict.result.is_err()) {
                        println!("Add {flag} to that command.");
                    }
                    match &verdict.result {
                        Ok(report) => total.add(verdict.time, report),
                        Err(_) => {
                            total.violations += 1;
                            stop.store(true, Ordering::Relaxed);
                            if args.shrink {
                                shrink(options);
                            }
                        }
                    }
                }
            });
        }
    });
    let total = total.into_inner();
    println!(
        "\n{:.2} cluster-hours, {:.2} of them counted (10,000 operations and 20 strokes each), {} \
         violations, in {:.1} s",
        hours(total.time),
        hours(total.counted),
        total.violations,
        began.elapsed().as_secs_f64()
    );
    println!(
        "operations {}, acknowledged {}, terms with a leader {}, longest healing {:.1} s",
        total.operations,
        total.acknowledged,
        total.leaders,
        total.healed.as_secs_f64()
    );
    if args.versions {
        println!("a new version took over {} times", total.takeovers);
    }
    println!("faults that took effect:");
    for (fault, count) in &total.counts.0 {
        println!("  {:20} {count}", fault.name());
    }
    let is_enough = hours(total.counted) >= args.at_least;
    if !is_enough {
        println!("that is too little: at least {} hours are to count", args.at_least);
    }
    ExitCode::from(u8::from(total.violations > 0 || !is_enough))
}

fn tell(options: &Options, verdict: &Verdict) {
    verdict.transcript.iter().for_each(|line| println!("{line}"));
    let (seed, time) = (options.seed, verdict.time);
    match &verdict.result {
        Ok(report) => println!(
            "seed {seed:>6}: {} nodes, {:>6} operations, {:>5} acknowledged, {:>3} leaders, {:>4} \
             strokes, \
             healed in {:>4.1} s at most, transcript {:016x}{}",
            report.nodes,
            report.operations,
            report.acknowledged,
            report.leaders,
            report.counts.strokes(),
            report.healed.as_secs_f64(),
            verdict.hash,
            if report.is_counted(time) { "" } else { " (not counted)" },
        ),
        Err(violation) => println!(
            "VIOLATION, seed {seed}, at {:.1} s: {violation}\n  again: {}",
            time.as_secs_f64(),
            command(options)
        ),
    }
}

/// Leaves out what is not needed to fail: faults, time.
fn shrink(mut options: Options) {
    options.detail = Detail::Hash;
    let fails = |options: &Options| run(options).result.err();
    for fault in Fault::ALL {
        let mut less = options.clone();
        less.dials.retain(|(other, _)| other != fault);
        less.dials.push((*fault, 0.0));
        if fails(&less).is_some() {
            println!("  fails without {fault}, too");
            options = less;
        }
    }
    while options.time > Duration::from_secs(2) {
        let less = Options { time: options.time / 2, ..options.clone() };
        if fails(&less).is_none() {
            break;
        }
        options = less;
    }
    let left = Fault::ALL.iter().filter(|fault| !options.dials.contains(&(**fault, 0.0)));
    println!("  what is left: {}", left.map(|fault| fault.name()).collect::<Vec<_>>().join(", "));
    println!("  {}\n  again: {}", fails(&options).unwrap_or_default(), command(&options));
}
