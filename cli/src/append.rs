//! `loglog append`: appends lines, or a whole file.
//!
//! ```text
//!     reader thread ─► chunks ─► pipeline ─► tickets, in order ─► offsets on standard output
//! ```
//!
//! An offset is printed once its entry is committed, in the order of the input. So after a failure,
//! everything printed is in the log. Appending goes on even if nobody reads the offsets, but ends
//! if they cannot be written: to a full disk, for instance.

mod import;
mod imported;
pub(crate) mod receipt;

use std::path::PathBuf;
use std::pin::pin;
use std::task::Poll;
use std::time::{Duration, Instant};

use futures_util::poll;
use indicatif::ProgressBar;
use loglog::units::{about_bytes, parse_duration};
use loglog_cli_common::connect::{Endpoints, stop_append};
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::output::Output;
use loglog_cli_common::signals;
use loglog_cli_common::table::{counted, grouped};
use loglog_cli_common::tell;
use loglog_client::{
    AppendError, AppendOptions, Appended, Client, Pipeline, PipelineOptions, Ticket,
};
use loglog_proto::Offset;
use tokio::sync::{Notify, mpsc};

use self::import::Unended;
use crate::input::{Chunk, Input, Shape};
use crate::progress::progress;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Make each line an entry, without its newline (the default)
    #[arg(long, conflicts_with_all = ["whole", "message"])]
    lines: bool,

    /// Make the whole input one entry
    #[arg(long)]
    whole: bool,

    /// Read the input in the format of `loglog read --json`, which can hold any bytes
    #[arg(long, conflicts_with_all = ["whole", "lines"])]
    json: bool,

    /// Append this text instead of a file
    #[arg(short, long, value_name = "TEXT", conflicts_with_all = ["file", "whole", "json"])]
    message: Option<String>,

    /// Append only if the log ends at this offset. With several lines this applies to the first;
    /// the others follow it
    #[arg(long, value_name = "N")]
    expect_end: Option<u64>,

    /// Let the log remember under this name how many lines it has. If the command runs again with
    /// the same input, or one that has grown, it skips these
    #[arg(long, value_name = "NAME", conflicts_with = "expect_end")]
    writer: Option<String>,

    /// With --writer: the input is whole, so append its last line also without a newline
    #[arg(long, requires = "writer")]
    finished: bool,

    /// With --writer: also skip lines that cannot be compared, since the log has trimmed them or
    /// may not be read. If they are not those of this input, they are lost
    #[arg(long, requires = "writer")]
    same_input: bool,

    /// How long to keep trying while nothing is acknowledged. Large entries get more time
    #[arg(long, value_name = "TIME", default_value = "30 s", value_parser = parse_duration)]
    timeout: Duration,

    /// Do not print offsets
    #[arg(long, short)]
    quiet: bool,

    /// The file to append, text or not [default: standard input]
    file: Option<PathBuf>,
}

pub(crate) async fn run(args: Args, at: &Endpoints) -> Outcome {
    let shape = match (args.whole, args.json) {
        (true, _) => Shape::Whole,
        (_, true) => Shape::Json,
        _ => Shape::Lines,
    };
    let (size, chunks) = match &args.message {
        Some(text) => (None, Chunk::alone(text.clone())),
        None => {
            let input = Input::open(args.file.as_deref()).map_err(Stop::failed)?;
            (input.size, input.read(shape))
        }
    };
    let client = at.connect_to_append(args.timeout).await?;
    let mut acknowledged = Acknowledged::new(progress(size, !args.quiet), !args.quiet);
    signals::listen();
    let appending = async {
        let Some(name) = &args.writer else {
            return append_all(&client, chunks, &args, &mut acknowledged).await;
        };
        let unended = match size {
            _ if args.finished || shape != Shape::Lines || args.message.is_some() => {
                Unended::Appended
            }
            Some(_) => Unended::MayGrow,
            None => Unended::MayBeCut,
        };
        import::run(&client, name, chunks, unended, &args, &mut acknowledged).await
    };
    let outcome = tokio::select! {
        outcome = appending => outcome,
        () = signals::asked() => {
            let message = "interrupted: some of the next entries may be in the log, too";
            Err(Stop::new(Exit::Unknown, message))
        }
    };
    acknowledged.finish();
    outcome.and(acknowledged.unprinted()).map_err(|stop| stop.after(&acknowledged.words()))
}

async fn append_all(
    client: &Client,
    mut chunks: mpsc::Receiver<Result<Chunk, String>>,
    args: &Args,
    acknowledged: &mut Acknowledged,
) -> Outcome {
    let mut first = None;
    if let Some(end) = args.expect_end {
        let Some(chunk) = chunks.recv().await else { return Ok(()) };
        let mut chunk = chunk.map_err(Stop::failed)?;
        // The reader sends no empty chunks.
        let payload = chunk.payloads.remove(0);
        let length = payload.len();
        let options = AppendOptions::default().expect_end(end.into());
        let appended =
            client.append_with(payload, options).await.map_err(|error| stop_append(&error))?;
        acknowledged.take(&appended, length);
        first = Some(chunk);
    }
    let pipeline = client.pipeline(PipelineOptions::default().timeout(Some(args.timeout)));
    // Unbounded, since the pipeline limits the tickets.
    let (tickets, waiting) = mpsc::unbounded_channel();
    let failed = Notify::new();
    let (fed, settled) = tokio::join!(
        feed(&pipeline, first, chunks, tickets, &failed),
        settle(waiting, acknowledged, &failed)
    );
    // An error of the log comes before one of the later input.
    settled.and(fed)
}

/// Appends every payload as fast as the pipeline takes them, until one has `failed`.
async fn feed(
    pipeline: &Pipeline,
    mut first: Option<Chunk>,
    mut chunks: mpsc::Receiver<Result<Chunk, String>>,
    tickets: mpsc::UnboundedSender<(Ticket, usize)>,
    failed: &Notify,
) -> Outcome {
    let mut failed = pin!(failed.notified());
    loop {
        let chunk = match first.take() {
            Some(chunk) => chunk,
            None => tokio::select! {
                biased;
                () = &mut failed => return Ok(()),
                chunk = chunks.recv() => match chunk {
                    Some(chunk) => chunk.map_err(Stop::failed)?,
                    None => return Ok(()),
                },
            },
        };
        for payload in chunk.payloads {
            let length = payload.len();
            let ticket = tokio::select! {
                biased;
                () = &mut failed => return Ok(()),
                ticket = pipeline.append(payload) => ticket.map_err(|error| stop_append(&error))?,
            };
            // The other side takes tickets until this one ends.
            let _ = tickets.send((ticket, length));
        }
    }
}

/// Waits for every ticket, in order. After a failure it only counts what became of the later ones:
/// an entry may be in the log although the one before it is not. Nothing more is to be appended
/// after that, nor when offsets cannot be printed.
async fn settle(
    mut tickets: mpsc::UnboundedReceiver<(Ticket, usize)>,
    acknowledged: &mut Acknowledged,
    failed: &Notify,
) -> Outcome {
    let mut failure: Option<Broken> = None;
    loop {
        if acknowledged.unprinted.is_some() {
            failed.notify_one();
        }
        let (ticket, length) = match tickets.try_recv() {
            Ok(next) => next,
            Err(_) => {
                // Print known offsets without waiting for more.
                acknowledged.flush();
                match tickets.recv().await {
                    Some(next) => next,
                    None => break,
                }
            }
        };
        let mut ticket = pin!(ticket);
        let answer = match poll!(ticket.as_mut()) {
            Poll::Ready(answer) => answer,
            Poll::Pending => {
                acknowledged.flush();
                ticket.await
            }
        };
        match (answer, &mut failure) {
            (Ok(appended), None) => acknowledged.take(&appended, length),
            (Err(error), None) => {
                failure = Some(Broken { error, in_log: 0, unknown: 0 });
                failed.notify_one();
            }
            (Ok(_), Some(broken)) => broken.in_log += 1,
            (Err(error), Some(broken)) => broken.unknown += u64::from(error.may_have_happened()),
        }
    }
    failure.map_or(Ok(()), |broken| Err(broken.stop()))
}

/// A failed append, and what became of those after it.
struct Broken {
    error: AppendError,
    in_log: u64,
    unknown: u64,
}

impl Broken {
    fn stop(&self) -> Stop {
        let stop = stop_append(&self.error);
        let Stop::Failure(_, message) = &stop else { return stop };
        if self.in_log == 0 && self.unknown == 0 {
            return stop;
        }
        let behind = format!(
            "{message}; of the entries after it {} are in the log, and {} may be",
            grouped(self.in_log),
            grouped(self.unknown)
        );
        Stop::new(Exit::Unknown, behind)
    }
}

/// What is known to be in the log.
struct Acknowledged {
    /// `None` if nothing is to be printed, if nobody reads it any more, or after a failure.
    output: Option<Output>,
    /// Why not all offsets were printed, if somebody wanted them.
    unprinted: Option<String>,
    bar: ProgressBar,
    began: Instant,
    entries: u64,
    payload_bytes: u64,
    end: Option<Offset>,
}

impl Acknowledged {
    fn new(bar: ProgressBar, print: bool) -> Self {
        let output = print.then(Output::new);
        Self {
            output,
            unprinted: None,
            bar,
            began: Instant::now(),
            entries: 0,
            payload_bytes: 0,
            end: None,
        }
    }

    fn take(&mut self, appended: &Appended, length: usize) {
        self.entries += 1;
        self.payload_bytes += length as u64;
        self.end = Some(appended.end);
        // Each line also has a newline in the input.
        self.bar.inc(length as u64 + 1);
        self.print(|output| output.line(appended.offset));
    }

    fn flush(&mut self) {
        self.print(Output::flush);
    }

    fn print(&mut self, print: impl FnOnce(&mut Output) -> Outcome) {
        let Some(output) = &mut self.output else { return };
        if let Err(stop) = print(output) {
            self.output = None;
            if let Stop::Failure(_, why) = stop {
                self.unprinted = Some(why);
            }
        }
    }

    /// An error if offsets could not be printed: a script must not take them for not appended.
    fn unprinted(&self) -> Outcome {
        self.unprinted.as_ref().map_or(Ok(()), |why| Err(Stop::new(Exit::Unknown, why)))
    }

    fn finish(&mut self) {
        self.flush();
        if !self.bar.is_hidden() {
            self.bar.finish_and_clear();
            tell!(
                "{} entries, {}, in {:.1} s",
                grouped(self.entries),
                about_bytes(self.payload_bytes),
                self.began.elapsed().as_secs_f64()
            );
        }
    }

    /// Describes, before an error message, what is in the log all the same.
    fn words(&self) -> String {
        match self.end {
            None => String::new(),
            Some(end) => {
                format!(
                    "the first {} in the log, up to offset {end}; then: ",
                    counted(self.entries, "entry is", "entries are")
                )
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use loglog_proto::{Sequence, WriterId};

    use super::*;

    #[test]
    fn entries_behind_a_failed_one_make_the_outcome_unknown() {
        let error = AppendError::TimedOut {
            after: Duration::from_secs(1),
            may_have_happened: false,
            last: None,
            writer: WriterId::new(1),
            sequence: Sequence::new(1),
        };
        let exit = |in_log, unknown| match (Broken { error: error.clone(), in_log, unknown }).stop()
        {
            Stop::Failure(exit, _) => exit,
            Stop::Unread => panic!("a failure"),
        };
        assert_eq!(exit(0, 0), Exit::Unavailable);
        assert_eq!(exit(1, 0), Exit::Unknown);
        assert_eq!(exit(0, 1), Exit::Unknown);
    }
}
