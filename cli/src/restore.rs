//! `loglog restore`: makes the directory of a new cluster from an archive.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::time::SystemTime;

use bytes::Bytes;
use futures_util::stream::{self, StreamExt as _};
use indicatif::ProgressBar;
use loglog::units::about_bytes;
use loglog_archive::{Archive, Origin, Scanned};
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::output::{Output, after_change};
use loglog_cli_common::table::grouped;
use loglog_cli_common::tell;
use loglog_proto::entry::{Prefix, encode_into};
use loglog_proto::header::SegmentHeader;
use loglog_proto::limits::WRITER_MEMORY;
use loglog_proto::walk::last_entry;
use loglog_proto::{ClusterId, Length, Offset, RaftId};
use loglog_storage::{LogStart, Mark, Member, Membership, MetaState, OsVfs, Restore, Vfs as _};
use serde_json::json;
use tokio::runtime::Handle;

use self::target::Target;
use crate::archive::controls::{self, Hold};
use crate::archive::needs::{Loss, Needs};
use crate::archive::normal_url;
use crate::moment;
use crate::parts::restored;
use crate::progress::progress;
use crate::recover::{draw_identity, warn_of_missing_names};

mod target;

/// Segments at a time, so that the store, the processor and the disk all have work.
const PARALLEL: usize = 4;

#[derive(clap::Args)]
#[command(after_help = "The steps after it: docs/operations/archives.md#restore.")]
pub(crate) struct Args {
    /// The archive: a folder, or s3://, gs:// or az:// and BUCKET/PREFIX
    url: String,

    /// Where to make the new data directory: a directory without a log, made if it does not exist
    #[arg(required_unless_present = "config")]
    dir: Option<PathBuf>,

    /// Make the directory of the node with this configuration. Once it runs, it takes in the other
    /// nodes of its cluster.nodes
    #[arg(long, value_name = "FILE", conflicts_with = "dir")]
    config: Option<PathBuf>,

    /// Leave out the entry at this offset, and all after it
    #[arg(long, value_name = "OFFSET")]
    end: Option<Offset>,

    /// Leave out what was appended from this time on, and up to a minute before it: '10 min ago',
    /// '2026-12-01 09:00'
    #[arg(long, value_name = "TIME", value_parser = moment::parse, conflicts_with = "end")]
    until: Option<SystemTime>,

    /// Leave out the segments before this offset, or with `hold` those before the gateways' data.
    /// Topics keep their older records in the archive. The last 256 MiB are always restored, since
    /// they contain the names of writers and cursors
    #[arg(long, value_name = "OFFSET|hold")]
    from: Option<From>,

    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy)]
enum From {
    At(Offset),
    Hold,
}

impl FromStr for From {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "hold" => Ok(Self::Hold),
            text => text.parse().map(Self::At).map_err(|_| "expected an offset, or 'hold'"),
        }
    }
}

/// What the threads of a restore share.
struct Job {
    archive: Archive,
    dir: Restore,
    cluster: ClusterId,
    bar: ProgressBar,
    has_failed: AtomicBool,
    /// An archive's description does not tell the level that its control entries need.
    level: AtomicU32,
    /// A hold that had passed records, since the old archive has them. It must protect those that
    /// are restored until the new archive has them.
    lowered: Option<Hold>,
}

pub(crate) async fn run(args: Args) -> Outcome {
    let archive = Archive::open(&args.url).await?;
    let (segments, needs) = choose(&archive, &args).await.map_err(with_advice)?;
    let (start, end) = (segments[0].start, segments[segments.len() - 1].end);
    let target = match &args.config {
        Some(file) => Target::configured(file, &args.url, archive.description().cluster).await?,
        None => Target::at(args.dir.clone().unwrap_or_default()),
    };
    let origin = origin(&archive, &args.url, &needs, start)?;
    if let Some(cure) = target.tier_lacks.filter(|_| origin.is_some()) {
        let message = format!(
            "topics have records before offset {start}, which stay in the archive: {cure}. Or \
             leave --from out"
        );
        return Err(Stop::new(Exit::Usage, message));
    }
    let losses = needs.losses(&archive, &[]);
    let lowered = needs.tiered().map(|(hold, oldest)| hold.moved_back_to(oldest.max(start)));
    let (drawn, incarnation) = draw_identity(archive.description().cluster);
    let (cluster, (peer_address, client_address)) =
        (target.cluster.unwrap_or(drawn), target.addresses);
    let member = Member { id: RaftId::new(target.node, incarnation), peer_address, client_address };
    let dir = Restore::begin(Arc::new(OsVfs::new(true)), &target.dir).map_err(failed)?;
    let bar = progress(Some((end - start).get()), false);
    let (has_failed, level) = (AtomicBool::new(false), AtomicU32::new(0));
    let job = Arc::new(Job { archive, dir, cluster, bar, has_failed, level, lowered });
    let origin_file = target.dir.join(restored::ORIGIN_FILE);
    let restoring = async {
        check_space(&target.dir, start..end, needs.lowest_hold())?;
        // The origin is written first, since a node can start as soon as the log is complete.
        let _ = std::fs::remove_file(&origin_file);
        if let Some(origin) = &origin {
            crate::certs::write(&origin_file, &json!(origin).to_string(), 0o600)?;
        }
        job.restore(segments, member).await
    };
    let done = restoring.await;
    job.bar.finish_and_clear();
    // The first error says more than one of cleaning up.
    let clean_up = |_: &Stop| drop((std::fs::remove_file(&origin_file), job.dir.abandon()));
    let entries = done.inspect_err(clean_up).map_err(with_advice)?;
    if args.config.is_some() {
        crate::certs::write(&target.dir.join(restored::FILE), "", 0o600)?;
    }
    let (mut output, dir, node) = (Output::new(), target.dir.display(), target.node);
    warn_of_missing_names(start, end);
    let kept_from = origin.as_ref().map_or(start, |it| it.from);
    if job.archive.range().start < kept_from {
        tell!("loglog: only {} keeps your programs' entries before offset {kept_from}", args.url);
    }
    Loss::lines(&losses).iter().for_each(|loss| tell!("loglog: not in the archive: {loss}"));
    let shown = if args.json {
        output.json(&json!({
            "directory": dir.to_string(), "cluster": cluster.to_string(), "node": node,
            "start": start, "end": end, "entries": entries, "missing": losses, "origin": origin,
        }))
    } else {
        let next = match args.config {
            Some(_) => "start all nodes: this one passes the log to the others".to_owned(),
            None => format!(
                "start it with data.dir = \"{dir}\", without cluster.nodes and cluster.id, and with \
                 a new archive.url\n\
                 with a separate archiver, set no limits in [keep] until it is archived: see \
                 docs/operations/archives.md"
            ),
        };
        let state = if losses.is_empty() { "whole and checked" } else { "checked, but NOT WHOLE" };
        let tier = origin.map(|Origin { url, .. }| {
            format!(
                "\nolder records stay in {url}: set archive.serve, and keep that archive until \
                 `loglog status --check` passes"
            )
        });
        let tier = tier.unwrap_or_default();
        output.line(format!(
            "{dir} holds the log from offset {start} to {end}, {state}: {} entries\n\
             it is a new cluster, {cluster}, whose only member is node {node}\n{next}{tier}",
            grouped(entries)
        ))
    };
    after_change(shown.and_then(|()| output.flush()))
}

fn with_advice(stop: Stop) -> Stop {
    let Stop::Failure(Exit::Damaged, why) = stop else { return stop };
    let advice = "Move that object away to restore what lies before or after it";
    Stop::new(Exit::Damaged, format!("{why}. {advice}"))
}

/// What topics need of the archive at `url` before the `start` of the restored log.
fn origin(archive: &Archive, url: &str, needs: &Needs, start: Offset) -> Outcome<Option<Origin>> {
    let (url, cluster) = (normal_url(url)?, archive.description().cluster);
    let first = needs
        .tiered()
        .and_then(|(_, oldest)| archive.segments().into_iter().find(|it| it.end > oldest));
    let from = first.map(|it| it.start).filter(|from| *from < start);
    Ok(from.map(|from| Origin { url, cluster, from, to: start }))
}

/// Fails unless the `log` fits into `dir`.
fn check_space(dir: &Path, log: Range<Offset>, lowest: Option<&Hold>) -> Outcome {
    let free = OsVfs::new(true).free_bytes(dir).map_err(failed)?;
    let needed = (log.end - log.start).get();
    let from_hold = lowest.map(|it| it.offset.min(log.end.saturating_back(WRITER_MEMORY)));
    let cure = match from_hold.filter(|from| (log.end - *from).get() < free.min(needed)) {
        Some(_) => "restore with --from hold, which leaves older records in the archive",
        None => "use a larger disk, or leave old segments out with --from",
    };
    let (dir, [needs, has]) = (dir.display(), [needed, free].map(about_bytes));
    let message = format!("no space: the log takes {needs}, and {dir} has room for {has}: {cure}");
    (needed <= free).then_some(()).ok_or_else(|| Stop::failed(message))
}

/// The offsets of each segment to restore: at least one, and without a hole.
async fn choose(archive: &Archive, args: &Args) -> Outcome<(Vec<Range<Offset>>, Needs)> {
    let end = match args.until {
        Some(time) => Some(archive.offset_at(time).await?),
        None => args.end,
    };
    let all = archive.range();
    let end = end.unwrap_or(all.end);
    let needs = Needs::of(archive, end).await?;
    let hold = needs.lowest_hold().filter(|_| args.from.is_some());
    let from = match (args.from, hold) {
        (Some(From::At(from)), _) => from,
        (Some(From::Hold), Some(hold)) => hold.offset,
        (Some(From::Hold), None) => {
            let message = "the archived log has no hold: name an offset, or leave --from out";
            return Err(Stop::new(Exit::NotFound, message));
        }
        (None, _) => Offset::ZERO,
    };
    let not_found = |message| Err(Stop::new(Exit::NotFound, message));
    let until = args.until.map(moment::in_utc);
    if let Some(time) = &until
        && end <= all.start
        && !all.is_empty()
    {
        return not_found(format!(
            "no entry of the archive is known to be older than {time}: choose a later --until. \
             `loglog read --time` shows when entries were appended"
        ));
    }
    let mut start = from.min(end.saturating_back(WRITER_MEMORY));
    for hole in archive.holes().into_iter().filter(|hole| hole.start < end) {
        if from < hole.end {
            return not_found(format!(
                "the archive lacks the offsets {0} to {1}: restore with --end {0} or --from {1}",
                hole.start, hole.end
            ));
        }
        start = start.max(hole.end);
    }
    let segments = archive.segments().into_iter().filter(|it| it.end > start && it.start < end);
    let segments: Vec<_> = segments.map(|it| it.start..it.end.min(end)).collect();
    if from > end || segments.last().is_none_or(|last| last.end < end) {
        return not_found(format!(
            "the archive holds the offsets {} to {}: a restore from {} to {end} is not possible",
            all.start,
            all.end,
            from.max(all.start)
        ));
    }
    // What the archive lacks is lost anyway, and must not keep the rest from being restored.
    let is_left_out = |hold| {
        let mut kept = archive.segments().into_iter();
        hold < segments[0].start
            && kept.any(|it| it.contains(&hold))
            && archive.holes().iter().all(|hole| hole.end <= hold || hole.start >= end)
    };
    if let Some(Hold { offset: hold, name, .. }) = hold.filter(|it| is_left_out(it.offset)) {
        return Err(Stop::failed(format!(
            "{name:?} holds the log from offset {hold} on, for data that its service needs: \
             restore with --from hold"
        )));
    }
    if let Some(time) = until
        && end == all.end
    {
        tell!("loglog: --until leaves nothing out: the archive ends before {time}");
    }
    Ok((segments, needs))
}

impl Job {
    /// Returns the number of entries.
    async fn restore(
        self: &Arc<Self>,
        segments: Vec<Range<Offset>>,
        member: Member,
    ) -> Outcome<u64> {
        let spawn = |range| {
            let (job, runtime) = (Arc::clone(self), Handle::current());
            tokio::task::spawn_blocking(move || {
                let done =
                    (!job.has_failed.load(Relaxed)).then(|| runtime.block_on(job.segment(range)));
                job.has_failed.fetch_or(matches!(done, Some(Err(_))), Relaxed);
                done
            })
        };
        // The last one first: it shows a wrong --end. All threads end before the caller cleans up.
        let done: Vec<_> =
            stream::iter(segments.into_iter().rev()).map(spawn).buffered(PARALLEL).collect().await;
        let done =
            done.into_iter().rev().filter_map(|it| it.unwrap_or_else(|it| Some(Err(failed(it)))));
        let scanned = done.collect::<Outcome<Vec<Scanned>>>()?;
        scanned.windows(2).try_for_each(|two| self.archive.check_chain(&two[0], &two[1].header))?;

        let (first, last) = (scanned[0], scanned[scanned.len() - 1]);
        let mark = Mark { index: last.next_index.previous(), offset: last.end };
        let (node, incarnation) = (member.id.node(), member.id.incarnation());
        let description = self.archive.description();
        let state = MetaState {
            cluster: self.cluster,
            node,
            incarnation,
            term: last.header.term,
            vote: None,
            // At the mark, so that no old change of members is applied again.
            membership: Membership {
                index: mark.index,
                level: description.level.max(self.level.load(Relaxed)),
                voters: vec![member],
                learners: Vec::new(),
            },
            start: LogStart::of(&first.header),
            trimmed: Default::default(),
            segment_bytes_max: Length::new(description.segment_bytes_max),
        };
        self.dir.finish(&state, mark).map_err(failed)?;
        Ok(scanned.iter().map(|segment| segment.entries).sum())
    }

    /// Writes one segment file. It blocks its thread.
    async fn segment(&self, range: Range<Offset>) -> Outcome<Scanned> {
        let mut scan = self.archive.scan(range.clone()).await?;
        let mut scanned = scan.scanned();
        let header = SegmentHeader { cluster: self.cluster, ..scanned.header };
        let mut file = self.dir.segment(&header, range.end - range.start).map_err(failed)?;
        while let Some(mut bytes) = scan.next().await? {
            self.level.fetch_max(controls::level_needed(scanned.end, &bytes), Relaxed);
            if let Some(hold) = &self.lowered {
                let why =
                    || failed(format!("the entry with the hold {:?} is malformed", hold.name));
                bytes = hold.restate(scanned.end, bytes).ok_or_else(why)?;
            }
            scanned = scan.scanned();
            if scanned.end == range.end
                && let Some(closed) = close_batch(range.end, &bytes)
            {
                bytes = closed;
                scanned.next_index = scanned.next_index.next();
            }
            file.append(&bytes).map_err(failed)?;
            self.bar.inc(bytes.len() as u64);
        }
        if scanned.end < range.end {
            let message = format!(
                "offset {} lies inside an entry: to leave that out, restore with --end {}",
                range.end, scanned.end
            );
            return Err(Stop::new(Exit::NotFound, message));
        }
        file.finish().map_err(failed)?;
        Ok(scanned)
    }
}

/// A log ends with a whole batch. If the entries before `end` do not, this makes their last one the
/// end of its batch.
fn close_batch(end: Offset, bytes: &[u8]) -> Option<Bytes> {
    let last = last_entry(end, bytes).ok()?.filter(|last| !last.prefix.last_of_batch)?;
    let mut closed = bytes[..bytes.len() - last.len().as_usize()].to_vec();
    let prefix = Prefix { last_of_batch: true, ..last.prefix };
    encode_into(&mut closed, last.offset, &prefix, last.payload, last.payload_crc);
    Some(closed.into())
}

fn failed(error: impl ToString) -> Stop {
    Stop::failed(error.to_string())
}
