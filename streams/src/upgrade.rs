//! The switch to version 4: from it on, a command can name its subject, and a deleted stream can
//! be brought back.
//!
//! A gateway of 0.2.0 would skip such commands. It would then acknowledge what the others refuse,
//! and its cleaner would free their data. So the switch waits while one runs, and it is made of
//! entries at which one stops for good, should it start later:
//!
//! 1. a command that creates a stream at a path that no request can have;
//! 2. a rewrite of that stream whose block has a wrong CRC;
//! 3. a fork of that stream, which cannot be applied without reading the block. This is the switch.
//!
//! Later gateways create neither stream, so the rewrite is void for them. At the switch they delete
//! the first, in case their store is one with which a gateway of 0.2.0 has stopped there.

use std::convert::Infallible;
use std::time::Duration;

use loglog_client::{PartKind, PartStatus, Trouble};
use loglog_gateway::blocks::{Draft, Rewrite};
use loglog_gateway::cleaner::{STREAMS, Setback};
use loglog_proto::parts::REPORT_INTERVAL;
use loglog_proto::versions::GATEWAYS_3;
use tokio::time::{Instant, sleep};

use crate::chunks::{Chunk, stream_id};
use crate::command::{Action, Command, Create, Fork};
use crate::gateway::{Gateway, command};

/// How the paths of the switch's commands begin.
pub(crate) const PATH: &str = "version 4 of ";
const DATA: &[u8] = b"update this gateway";
/// How often a gateway asks whether it may switch, and afterwards whether an old one has come.
const POLL_BEFORE: Duration = Duration::from_secs(1);
const POLL_AFTER: Duration = Duration::from_secs(5);
/// A new leader lists no gateway before that has reported to it, so one look proves nothing.
const ABSENCE_MIN: Duration = REPORT_INTERVAL.saturating_mul(2).saturating_add(POLL_BEFORE);

/// What the leader has said of gateways of 0.2.0. Earlier ones do not report.
#[derive(Default)]
pub(crate) struct Outdated {
    pub(crate) troubles: Vec<Trouble>,
    /// The first and the last of the latest looks that have all found none.
    absent: Option<(Instant, Instant)>,
}

impl Outdated {
    fn note(&mut self, is_absent: bool, now: Instant) {
        self.absent = is_absent.then(|| (self.absent.map_or(now, |(first, _)| first), now));
    }

    pub(crate) fn is_surely_absent(&self) -> bool {
        self.absent.is_some_and(|(first, last)| last - first >= ABSENCE_MIN)
    }
}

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
    let parts = log.parts().await.inspect_err(|_| gateway.outdated.lock().absent = None)?;
    let old: Vec<_> = parts.into_iter().filter(is_outdated).collect();
    gateway.outdated.lock().note(old.is_empty(), Instant::now());
    let mut is_wanted = false;
    if !store.has_subjects() && store.is_switched() {
        let holds = log.holds().await?;
        progress.reach(holds.end).await?;
        is_wanted = holds.level >= GATEWAYS_3;
    }
    let has_switched = store.has_subjects();
    let named = old.iter().filter(|_| is_wanted || has_switched);
    let troubles: Vec<_> = named.map(|it| trouble(it, has_switched)).collect();
    let before = std::mem::replace(&mut gateway.outdated.lock().troubles, troubles.clone());
    troubles.iter().filter(|it| !before.contains(it)).for_each(|it| gateway.tell(&it.to_string()));
    // A log without streams does not wait, so that its first write has version 4.
    let is_new_log = old.is_empty() && !gateway.v1.may_have_older_peers();
    let is_alone = is_new_log || gateway.outdated.lock().is_surely_absent();
    // Gateways before 0.2.0 may run until the streams are copied into the log.
    let may_have_older = store.has_inherited() || gateway.v1.forbids_conditions();
    if has_switched || !is_wanted || !is_alone || may_have_older {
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

fn is_outdated(part: &PartStatus) -> bool {
    let is_gateway = PartKind::of(&part.report.cursor) == Some(PartKind::Streams);
    is_gateway && !part.is_silent && part.report.level_newest < GATEWAYS_3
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_empty_list_of_a_new_leader_does_not_prove_that_old_gateways_are_gone() {
        let (mut outdated, began) = (Outdated::default(), Instant::now());
        let mut look = |second: u64| {
            outdated.note(![0, 4].contains(&second), began + Duration::from_secs(second));
            outdated.is_surely_absent()
        };
        assert_eq!((0..20).find(|second| look(*second)), Some(12));
    }
}
