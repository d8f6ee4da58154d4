//! `loglog archive`: copies the log into an archive.

use std::cell::Cell;
use std::ops::Range;
use std::time::Duration;

use loglog::units::parse_duration;
use loglog_archive::{ArchiveError, ArchiverEvent, KnownArchive, canonical_url, check_no_secret};
use loglog_cli_common::connect::Endpoints;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::notices::{Notices, RETRY_WAIT};
use loglog_cli_common::output::{Output, after_change};
use loglog_cli_common::signals;
use loglog_client::{Client, Error, PartReport};
use loglog_proto::archives::{node_of, once_name, position_name};
use tokio::time::{Instant, sleep_until, timeout};

pub(crate) use self::check::check;
use self::duties::{Duties, Filler, Target};
pub(crate) use self::reporter::Reporter;
use crate::progress::progress;

mod check;
pub(crate) mod duties;
mod forget;
mod reporter;

/// How long a single round is tried again, for example after a node has returned damaged bytes.
const ONCE_RETRY_MAX: Duration = Duration::from_secs(2);
/// To restore an object from cold storage takes minutes at least.
const COLD_PAUSE: Duration = Duration::from_secs(60);
/// An archive that is missing takes several requests to find so.
const MISSING_PAUSE: Duration = Duration::from_secs(3);
/// An idle archiver must not keep the node and the store busy.
const ROUND_INTERVAL_MIN: Duration = Duration::from_millis(50);

#[derive(clap::Args)]
#[command(
    subcommand_negates_reqs = true,
    after_help = "\
Credentials and servers come from these variables. Without credentials, those of the cloud machine,
container or pod are used.
  s3://  AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN and AWS_REGION
         for other servers AWS_ENDPOINT_URL, AWS_CA_BUNDLE and AWS_ALLOW_HTTP=true
  gs://  GOOGLE_APPLICATION_CREDENTIALS or GOOGLE_SERVICE_ACCOUNT, with the path of a key file
  az://  AZURE_STORAGE_ACCOUNT, and AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN
AWS_PROFILE and ~/.aws are not read. A variable that is ignored gets a warning.
More: docs/operations/archives.md."
)]
pub(crate) struct Args {
    /// A folder, or s3://, gs:// or az:// and BUCKET/PREFIX
    #[arg(required = true)]
    url: Option<String>,

    /// Keep running, and have each entry in the archive within this time, such as 5s. Without it,
    /// archive what is there now and print the archive's end
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    every: Option<Duration>,

    /// The cursor that keeps entries until they are archived. With --every it is archive/URL, which
    /// no trim passes. Any other name, such as a single run's archived-once/URL, only delays retention
    #[arg(long, value_name = "NAME")]
    cursor: Option<String>,

    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Check every object of an archive against its CRCs, whether a restore would be whole, and
    /// after a restore whether the old archive may go
    Check {
        /// The archive
        url: String,
        /// Print the result as JSON
        #[arg(long)]
        json: bool,
    },
    /// Let the log go on without an archive that nothing fills any more, or that is lost. Trims
    /// then no longer wait for it. It deletes no object
    Forget {
        /// The archive, or PATH@NODE for one node's folder
        url: String,
        /// Also if topics, streams or trimmed entries lie there alone
        #[arg(long)]
        accept_loss: bool,
    },
}

pub(crate) async fn run(args: Args, at: &Endpoints) -> Outcome {
    match &args.command {
        Some(Command::Check { url, json }) => return check(url, None, *json).await,
        Some(Command::Forget { url, accept_loss }) => {
            return forget::forget(url, *accept_loss, at).await;
        }
        None => {}
    }
    if args.every.is_some() {
        signals::listen();
    }
    tokio::select! {
        outcome = archive(args, at) => outcome,
        () = signals::overdue() => Err(unfinished()),
    }
}

/// From the start of one round to that of the next. A quarter of the time is left for the upload.
pub(crate) fn round_interval(every: Duration) -> Duration {
    ROUND_INTERVAL_MIN.max(every * 3 / 4)
}

/// How long to wait before the next round. `None` if waiting does not cure the error.
pub(crate) fn pause_after(error: &ArchiveError) -> Option<Duration> {
    match error {
        ArchiveError::Cold { .. } => Some(COLD_PAUSE),
        ArchiveError::Missing { .. }
        | ArchiveError::Undescribed { .. }
        | ArchiveError::Origin { .. } => Some(MISSING_PAUSE),
        _ => error.is_retryable().then_some(RETRY_WAIT),
    }
}

/// What an operator must be told of an event, if anything.
pub(crate) fn warning(event: &ArchiverEvent) -> Option<String> {
    Some(match event {
        ArchiverEvent::Left(_) => return None,
        ArchiverEvent::Hole(Range { start, end }) => {
            format!("offsets {start} to {end} were trimmed before they were archived")
        }
        ArchiverEvent::NoCursor(error) => {
            format!("retention may not wait, since --cursor is not saved: {error}")
        }
        ArchiverEvent::NotDeleted(error) => error.to_string(),
    })
}

fn unfinished() -> Stop {
    let message = "stopped before the last entries were archived: the next run takes them";
    Stop::new(Exit::Unavailable, message)
}

/// The cursor of a single run. It moves the position of a lasting archiver, and otherwise has a
/// cursor of its own, so that one run does not stop all later trims.
async fn cursor_of_single_run(log: &Client, url: &str) -> Result<String, Error> {
    let (position, own) = (position_name(url, None), once_name(url));
    let known = KnownArchive::all_in(&log.names().await?).into_iter().find(|it| it.url == url);
    let KnownArchive { mut positions, records, .. } = known.unwrap_or_default();
    positions.retain(|(name, _)| node_of(name).is_none());
    let Some(lowest) = positions.iter().map(|(_, at)| *at).min() else { return Ok(own) };
    if !records.is_empty() || log.parts().await?.iter().any(|it| it.report.cursor == position) {
        return Ok(position);
    }
    // Single runs of 0.3.0 have left these. Without the permission to release one, it is moved on.
    log.set_cursor(&own, lowest).await?;
    for (name, _) in positions {
        if log.release(&name).await.is_err() {
            return Ok(name);
        }
    }
    Ok(own)
}

async fn archive(args: Args, at: &Endpoints) -> Outcome {
    let url = args.url.unwrap_or_default();
    check_no_secret(&url)?;
    let url = canonical_url(&url);
    let bar = progress(Some(1), false);
    let (outages, others) = (Notices::new(&bar), Notices::new(&bar));
    let limit = args.every.map_or(ONCE_RETRY_MAX, |_| Duration::MAX);
    let connect = async || match at.nodes().connect().await {
        Err(Stop::Failure(Exit::Unavailable, _)) if signals::is_asked() => Ok(None),
        connected => connected.map(Some),
    };
    let log = outages.retry(limit, connect).await?.ok_or_else(unfinished)?;
    let cursor = match (args.cursor, args.every) {
        (Some(cursor), _) => cursor,
        (None, Some(_)) => position_name(&url, None),
        // Without a leader, a run still archives what one node has.
        (None, None) => match timeout(ONCE_RETRY_MAX, cursor_of_single_run(&log, &url)).await {
            Ok(Ok(cursor)) => cursor,
            Ok(Err(_)) | Err(_) => once_name(&url),
        },
    };
    let own = PartReport::new(&cursor, format!("with process id {}", std::process::id()));
    let target = Target { url, cursor, ..Target::default() };
    let duties = Duties::new(&log, &target, Reporter::new(own, args.every.unwrap_or_default()));
    let (first, has_hole) = (Cell::new(None), Cell::new(false));
    let tell = |event| match (&event, warning(&event)) {
        (ArchiverEvent::Left(Range { start, end }), _) => {
            let began = first.get().unwrap_or(start.get());
            first.set(Some(began));
            bar.set_length(end.get().saturating_sub(began));
            bar.set_position(start.get().saturating_sub(began));
        }
        (ArchiverEvent::Hole(_), Some(warning)) => {
            has_hole.set(true);
            others.always(warning);
        }
        (_, warning) => warning.into_iter().for_each(|it| others.trouble(it)),
    };
    let rounds = async {
        let (mut filler, mut failing_since) = (Filler::default(), None);
        loop {
            // The last round begins after the signal, so that it takes all that came before it.
            let (began, is_last) = (Instant::now(), args.every.is_none() || signals::is_asked());
            let next = match duties.round(&mut filler, tell).await {
                Ok(end) if is_last => return Ok(end),
                Ok(end) => {
                    failing_since = None;
                    tell(ArchiverEvent::Left(end..end));
                    outages.recovered(format_args!("the archive has caught up, to offset {end}"));
                    began + round_interval(args.every.unwrap_or_default())
                }
                Err(error) => {
                    let failed_for = failing_since.get_or_insert_with(Instant::now).elapsed();
                    // The store has outlasted short outages itself, and spaces its next requests.
                    let is_final = failed_for >= limit
                        || (is_last
                            && matches!(
                                error,
                                ArchiveError::Store { .. } | ArchiveError::Cold { .. }
                            ));
                    let Some(pause) = pause_after(&error).filter(|_| !is_final) else {
                        return Err(error);
                    };
                    outages.trouble(format_args!("{error}; trying again"));
                    Instant::now() + pause
                }
            };
            tokio::select! {
                () = sleep_until(next) => {}
                () = signals::asked(), if !is_last => {}
            }
        }
    };
    // Without a leader, a round archives what one node has, which may not be all.
    let acknowledged = if args.every.is_none() { Some(log.end().await) } else { None };
    let end = tokio::select! {
        end = rounds => end?,
        never = duties.beside_rounds(), if args.every.is_some() => match never {},
    };
    if args.every.is_some() {
        duties.reporter.stop(&log).await;
    }
    bar.finish_and_clear();
    let mut output = Output::new();
    after_change(output.line(end).and_then(|()| output.flush()))?;
    if !has_hole.get() && acknowledged.is_some_and(|it| !it.is_ok_and(|goal| goal <= end)) {
        let message = "no leader has answered in time, so the archive may lack acknowledged \
            entries: run the command again once the cluster has a leader";
        return Err(Stop::new(Exit::Unavailable, message));
    }
    if has_hole.get() && args.every.is_none() {
        Err(Stop::new(
            Exit::NotFound,
            "the archive has a hole: run with --every, which no trim passes",
        ))
    } else {
        Ok(())
    }
}
