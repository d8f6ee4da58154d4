//! `loglog archive`: copies the log into an archive, and checks archives.

use std::cell::Cell;
use std::ops::Range;
use std::time::Duration;

use loglog::units::parse_duration;
use loglog_archive::{Archive, ArchiveError, Archiver, ArchiverEvent, Scanned};
use loglog_cli_common::connect::Endpoints;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::output::{Output, after_change};
use loglog_cli_common::table::{counted, facts};
use loglog_proto::{Length, Offset};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use tokio::time::{Instant, sleep_until};

use crate::notices::Notices;
use crate::progress::progress;

/// How long a single round is tried again, for example after a node has returned damaged bytes.
const ONCE_RETRY_MAX: Duration = Duration::from_secs(2);
/// An idle archiver must not keep the node and the store busy.
const ROUND_INTERVAL_MIN: Duration = Duration::from_millis(50);

#[derive(clap::Args)]
#[command(
    subcommand_negates_reqs = true,
    after_help = "\
Credentials come from the environment: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION (for
other servers also AWS_ENDPOINT, and AWS_ALLOW_HTTP=true), GOOGLE_SERVICE_ACCOUNT, or
AZURE_STORAGE_ACCOUNT_NAME and AZURE_STORAGE_ACCOUNT_KEY. More: docs/years.md."
)]
pub(crate) struct Args {
    /// A folder, or s3://, gs:// or az:// and BUCKET/PREFIX
    #[arg(required = true)]
    url: Option<String>,

    /// Keep running, and have each entry in the archive within this time, such as 5s. Without it,
    /// archive what is there now and print the archive's end
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    every: Option<Duration>,

    /// The cursor that holds retention back. By default archive/URL
    #[arg(long, value_name = "NAME")]
    cursor: Option<String>,

    #[command(subcommand)]
    check: Option<Check>,
}

#[derive(clap::Subcommand)]
enum Check {
    /// Check every object of an archive against its CRCs, and look for holes
    Check {
        /// The archive
        url: String,
        /// Print the result as JSON
        #[arg(long)]
        json: bool,
    },
}

pub(crate) async fn run(args: Args, at: &Endpoints) -> Outcome {
    if let Some(Check::Check { url, json }) = &args.check {
        return check(url, None, *json).await;
    }
    let url = args.url.unwrap_or_default();
    let bar = progress(Some(1), false);
    let (outages, others) = (Notices::new(&bar), Notices::new(&bar));
    let limit = args.every.map_or(ONCE_RETRY_MAX, |_| Duration::MAX);
    let open =
        async || Ok(Archiver::new(at.nodes().connect().await?, &url, args.cursor.clone()).await?);
    let mut archiver = outages.retry(limit, open).await?;
    let (first, has_hole) = (Cell::new(None), Cell::new(false));
    let tell = |event| match event {
        ArchiverEvent::Left(Range { start, end }) => {
            let began = first.get().unwrap_or(start.get());
            first.set(Some(began));
            bar.set_length(end.get().saturating_sub(began));
            bar.set_position(start.get().saturating_sub(began));
        }
        ArchiverEvent::Hole(Range { start, end }) => {
            has_hole.set(true);
            others.always(format_args!(
                "offsets {start} to {end} were trimmed before they were archived"
            ));
        }
        ArchiverEvent::NoCursor(error) => others
            .trouble(format_args!("retention may not wait, since --cursor is not saved: {error}")),
        ArchiverEvent::NotDeleted(error) => others.trouble(error),
    };
    let end = loop {
        let began = Instant::now();
        let end = outages.retry(limit, async || Ok(archiver.round(tell).await?)).await?;
        tell(ArchiverEvent::Left(end..end));
        outages.recovered(format_args!("the archive has caught up, to offset {end}"));
        // A quarter of the time is left for the upload.
        let Some(every) = args.every else { break end };
        sleep_until(began + ROUND_INTERVAL_MIN.max(every * 3 / 4)).await;
    };
    bar.finish_and_clear();
    let mut output = Output::new();
    after_change(output.line(end).and_then(|()| output.flush()))?;
    match has_hole.get() {
        true => Err(Stop::new(
            Exit::NotFound,
            "the archive has a hole: raise keep.hold_max, or archive more often",
        )),
        false => Ok(()),
    }
}

/// Checks every byte of an archive, and prints the SHA-256 of its log up to `to`.
pub(crate) async fn check(url: &str, to: Option<Offset>, as_json: bool) -> Outcome {
    let archive = Archive::open(url).await?;
    let (Range { start, end }, segments) = (archive.range(), archive.segments());
    let to = to.unwrap_or(end);
    if !(start..=end).contains(&to) {
        return Err(Stop::new(Exit::NotFound, format!("choose --to between {start} and {end}")));
    }
    let holes = archive.holes().into_iter();
    let mut errors: Vec<_> =
        holes.map(|it| ArchiveError::Hole { from: it.start, to: it.end }).collect();
    let bar = progress(Some((end - start).get()), false);
    let (mut hash, mut unhashed) = (Sha256::new(), to - start);
    let (mut before, mut entries) = (None::<Scanned>, 0);
    for segment in &segments {
        let before_it = before.take().filter(|before| before.end >= segment.start);
        let scanning = async {
            let mut scan = archive.scan(segment.clone()).await?;
            before_it.iter().try_for_each(|it| archive.check_chain(it, &scan.scanned().header))?;
            while let Some(bytes) = scan.next().await? {
                let hashed = unhashed.min(Length::of(bytes.len()));
                hash.update(&bytes[..hashed.as_usize()]);
                unhashed = Length::new(unhashed.get() - hashed.get());
                bar.inc(bytes.len() as u64);
            }
            Ok::<_, ArchiveError>(scan.scanned())
        };
        match scanning.await {
            Ok(scanned) => (before, entries) = (Some(scanned), entries + scanned.entries),
            Err(error) if error.is_retryable() => return Err(error.into()),
            Err(error) => errors.push(error),
        }
    }
    errors.extend(archive.check_parts().await);
    bar.finish_and_clear();
    if let Some(error) = errors.iter().find(|error| error.is_retryable()) {
        return Err(error.clone().into());
    }
    let mut findings: Vec<String> = errors.iter().map(ToString::to_string).collect();
    findings.dedup();
    let is_sound = findings.is_empty();
    let hex = || hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    let sha256 = is_sound.then(hex);
    let cluster = archive.description().cluster.to_string();
    let mut output = Output::new();
    if as_json {
        output.json(&json!({
            "archive": url, "sound": is_sound, "cluster": cluster, "start": start, "end": end,
            "segments": segments.len(), "entries": entries, "sha256": sha256, "findings": findings,
        }))?;
    } else {
        output.line(format!("{url}: {}", if is_sound { "sound" } else { "DAMAGED" }))?;
        let entries = counted(entries, "entry", "entries");
        let segments = counted(segments.len() as u64, "segment", "segments");
        let log = format!("{start} to {end}, {entries} in {segments}");
        let mut rows = vec![("  cluster", cluster), ("  log", log)];
        rows.extend(sha256.map(|hex| ("  sha256", format!("{hex} of {start} to {to}"))));
        rows.extend(findings.into_iter().map(|finding| ("  found", finding)));
        output.bytes(facts(&rows).as_bytes())?;
    }
    output.flush()?;
    let advice = "the archive is damaged or has holes: put the segment files there from a node or \
        a backup that still has them";
    is_sound.then_some(()).ok_or_else(|| Stop::new(Exit::Damaged, advice))
}
