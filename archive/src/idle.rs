//! Tells whether a log has only heartbeats that its archive lacks, so that an upload can wait.
//!
//! Kafka gateways append one every two seconds. Without this, an idle cluster would pay for a
//! listing, an upload and a deletion in each round.

use std::time::Duration;

use loglog_client::checkpoint::is_heartbeat;
use loglog_client::{Client, ReadOptions};
use loglog_proto::entry::{EntryRef, Kind};
use loglog_proto::{Length, Offset, marks, service, walk};
use tokio::time::Instant;

/// Rounds upload for so long after a client's entry, so that whoever has just asked for the log's
/// end soon finds that offset in the archive.
const BUSY_FOR: Duration = Duration::from_secs(60);
/// Heartbeats wait no longer. That keeps the archive's time marks recent, by which it expires.
const WAIT_MAX: Duration = Duration::from_secs(900);
/// A log that has grown by more between two rounds is not idle, and is not read.
const GROWTH_MAX: Length = Length::new(1 << 20);

#[derive(Debug, Default)]
pub(crate) struct Idleness {
    /// Up to where the log was looked at, and since when it has had no client's entry.
    seen: Option<(Offset, Instant)>,
    /// The archive's end after the last round that was not left out, and when that began.
    archived: Option<(Offset, Instant)>,
}

/// What a log has gained, from the least to the most urgent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Gain {
    /// With their time marks.
    Heartbeats,
    /// Such as names, holds, seals and trims. A restore needs them, too.
    InternalEntries,
    ClientsEntries,
}

impl Idleness {
    /// The archive's end, if a round towards the log's `end` can be left out.
    pub(crate) async fn archive_end(&mut self, log: &Client, end: Offset) -> Option<Offset> {
        let (mut gain, mut since) = (Gain::ClientsEntries, Instant::now());
        if let Some((from, before)) = self.seen {
            gain = Gain::between(log, from, end).await.unwrap_or(gain);
            since = if gain == Gain::ClientsEntries { since } else { before };
        }
        if gain > Gain::Heartbeats {
            self.archived = None;
        }
        self.seen = Some((end, since));
        let (archived, at) = self.archived?;
        (at >= since + BUSY_FOR && at.elapsed() < WAIT_MAX).then_some(archived)
    }

    /// A round that `began` then has ended, with the archive's end unless it has failed.
    pub(crate) fn note_round(&mut self, began: Instant, archived: Option<Offset>) {
        self.archived = archived.map(|end| (end, began));
    }
}

impl Gain {
    /// `None` if the log does not tell, or has grown much.
    async fn between(log: &Client, mut from: Offset, end: Offset) -> Option<Self> {
        if end < from || end - from > GROWTH_MAX {
            return None;
        }
        let mut gain = Self::Heartbeats;
        while from < end && gain < Self::ClientsEntries {
            let options = ReadOptions::at(from).limit(end - from).min_end(end);
            let bytes = log.read_with(options).await.ok()?.bytes;
            let mut entries = walk::Entries::new(from, &bytes);
            while let Some(entry) = entries.next_entry().ok()? {
                gain = gain.max(Self::of(&entry));
            }
            from = Some(entries.at()).filter(|at| *at > from)?;
        }
        Some(gain)
    }

    fn of(EntryRef { prefix, payload, .. }: &EntryRef<'_>) -> Self {
        let is_marked = service::is_marked(prefix.writer, prefix.sequence);
        match prefix.kind {
            Kind::Data if is_marked && is_heartbeat(payload) => Self::Heartbeats,
            Kind::Data => Self::ClientsEntries,
            Kind::Control if matches!(payload, [marks::TIME | marks::READING, ..]) => {
                Self::Heartbeats
            }
            Kind::Control | Kind::Noop => Self::InternalEntries,
        }
    }
}

#[cfg(test)]
mod tests {
    use loglog_client::MemoryLog;
    use loglog_client::checkpoint::KAFKA_MAGIC;

    use super::*;

    const ROUND: Duration = Duration::from_secs(5);

    #[tokio::test(start_paused = true)]
    async fn heartbeats_are_uploaded_four_times_an_hour_and_any_other_entry_at_once() {
        let memory = MemoryLog::new();
        let (user, service) = (memory.client(), memory.client().as_service());
        let heartbeat = [KAFKA_MAGIC, b"\x04\x93\x07\xc0\x81\xa5Alive\x90"].concat();
        let mut idleness = Idleness::default();
        let mut uploads = async |rounds| {
            let mut count = 0;
            for _ in 0..rounds {
                tokio::time::sleep(ROUND).await;
                let end = service.append(heartbeat.clone()).await.unwrap().end;
                if idleness.archive_end(user, end).await.is_none() {
                    idleness.note_round(Instant::now(), Some(end));
                    count += 1;
                }
            }
            count
        };
        assert_eq!([uploads(13).await, uploads(730).await], [13, 4]);
        // A user's entry is never taken for a heartbeat.
        user.append(heartbeat.clone()).await.unwrap();
        assert_eq!([uploads(13).await, uploads(20).await], [13, 0]);
    }
}
