//! The switch to version 4: from it on, a command can name its subject. Only a gateway that
//! knows its callers needs that, so no other appends it.
//!
//! A gateway of 0.2.0 would skip such commands. It would then acknowledge what the others refuse,
//! and its cleaner would free their data. So the switch waits while one runs, and it is made of
//! entries at which one stops for good, should it start later:
//!
//! 1. a command that creates a stream at a path that no request can have;
//! 2. a rewrite of that stream whose block has a wrong CRC;
//! 3. a fork of that stream, which cannot be applied without reading the block. This is the switch.
//!
//! Later gateways create neither stream, so the rewrite is void for them.

use std::convert::Infallible;
use std::time::Duration;

use loglog_client::{Error, PartKind, PartStatus, Trouble};
use loglog_gateway::blocks::{Draft, Rewrite};
use loglog_gateway::cleaner::{STREAMS, Setback};
use loglog_proto::versions::GATEWAYS_3;
use tokio::time::sleep;

use crate::chunks::{Chunk, stream_id};
use crate::command::{Action, Command, Create, Fork};
use crate::gateway::{Gateway, command};
use crate::notices::tell;

/// How the paths of the switch's commands begin.
const PATH: &str = "version 4 of ";
const DATA: &[u8] = b"update this gateway";
/// How often a gateway asks whether it may switch, and afterwards whether an old one has come.
const POLL_BEFORE: Duration = Duration::from_secs(1);
const POLL_AFTER: Duration = Duration::from_secs(5);

/// What a command is to the switch.
pub(crate) enum SwitchStep {
    Preparation,
    Switch,
}

impl SwitchStep {
    pub(crate) fn of(command: &Command) -> Option<Self> {
        command.path.starts_with(PATH).then_some(match command.action {
            Action::Create(Create { fork: Some(_), .. }) => Self::Switch,
            _ => Self::Preparation,
        })
    }
}

/// Switches when it may, and names old gateways in health, for ever.
pub(crate) async fn run(gateway: &Gateway) -> Infallible {
    loop {
        sleep(if gateway.store.has_subjects() { POLL_AFTER } else { POLL_BEFORE }).await;
        // What fails here fails for the cleaner, too, which reports it.
        if let Ok(true) = switch_if_due(gateway).await {
            // An old gateway could start from a checkpoint that lies within the switch.
            let _ = gateway.cleaner.wish(false).await;
        }
    }
}

/// Returns whether it has appended the switch.
pub(crate) async fn switch_if_due(gateway: &Gateway) -> Result<bool, Setback> {
    let Gateway { log, store, progress, .. } = gateway;
    if !store.has_subjects() {
        if gateway.admits_all {
            return Ok(false);
        }
        let holds = log.holds().await?;
        if holds.level < GATEWAYS_3 || !store.is_switched() {
            return Ok(false);
        }
        progress.reach(holds.end).await?;
    }
    let (parts, has_switched) = (outdated(gateway).await?, store.has_subjects());
    let old: Vec<_> = parts.iter().map(|it| trouble(it, has_switched)).collect();
    let before = std::mem::replace(&mut *gateway.outdated.lock(), old.clone());
    old.iter().filter(|it| !before.contains(it)).for_each(|it| tell(&it.to_string()));
    // Gateways before 0.2.0 may run until the streams are copied into the log.
    if has_switched || !old.is_empty() || store.has_inherited() || gateway.forbids_conditions() {
        return Ok(false);
    }

    let source = format!("{PATH}{}", rand::random::<u64>());
    let at = log.append(creation(&source, None).encode(DATA)).await?.offset.get();
    log.append(unreadable_rewrite(at)).await?;
    let path = format!("{source}, forked");
    let fork = Fork { source, position: Some((at, 0)), further: 1 };
    progress.reach(log.append(creation(&path, Some(fork)).encode(&[])).await?.end).await?;
    Ok(true)
}

/// The gateways of 0.2.0 that run. Earlier ones do not report.
pub(crate) async fn outdated(gateway: &Gateway) -> Result<Vec<PartStatus>, Error> {
    let is_old = |it: &PartStatus| {
        let is_gateway = PartKind::of(&it.report.cursor) == Some(PartKind::Streams);
        is_gateway && !it.is_silent && it.report.level_newest < GATEWAYS_3
    };
    Ok(gateway.log.parts().await?.into_iter().filter(is_old).collect())
}

fn trouble(part: &PartStatus, has_switched: bool) -> Trouble {
    let cure = "update or stop that gateway";
    if has_switched {
        let problem = format!("{part} runs 0.2.0, and serves nothing at level 5");
        return Trouble::error("old_http_gateway_stopped", part, problem, cure);
    }
    let problem = format!("{part} runs 0.2.0, so no HTTP gateway uses what level 5 brings");
    Trouble::warning("old_http_gateway_runs", part, problem, cure)
}

fn creation(path: &str, fork: Option<Fork>) -> Command {
    let content_type = "text/plain".to_owned();
    command(path, Action::Create(Create { content_type, lifetime: None, is_closed: false, fork }))
}

/// For the stream that the entry at `at` has created.
fn unreadable_rewrite(at: u64) -> Vec<u8> {
    let (row, mut draft) = (Chunk::inherited(at, DATA.to_vec()).row(0, true), Draft::default());
    let (id, range) = (stream_id(at), 0..row.last + 1);
    let rewrite = Rewrite { id, changed_at: 0, range, adopts: false, blocks: Vec::new() };
    draft.add(rewrite, &[row], usize::MAX);
    let mut payload = draft.encode(STREAMS).to_vec();
    payload.last_mut().into_iter().for_each(u8::make_ascii_uppercase);
    payload
}
