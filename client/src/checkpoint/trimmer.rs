//! Trims the start of the log, as far as only services' dead entries lie there.

use loglog_proto::error::Code;
use loglog_proto::health::Trouble;
use loglog_proto::holds::{Holds, SAVED_CURSORS_TOLD};
use loglog_proto::parts::PartKind;
use loglog_proto::{Length, Offset};

use super::owners::{Owners, owner};
use crate::client::Client;
use crate::error::Error;

/// So much of the log is read in one round, so that a gateway's other work does not wait long.
const CHECK_BYTES: Length = Length::new(256 << 20);

/// What a service remembers between its trims.
#[derive(Debug, Default)]
pub struct Trimmer {
    /// From the log's start up to here, every entry belongs to one of `services`.
    checked_end: Offset,
    services: Vec<String>,
    /// The entry that has stopped that check, and its service.
    foreign: Option<(Offset, Option<String>)>,
    /// A trim to this base has freed nothing.
    tried: Offset,
    /// After a refusal it trims one segment at a time: `keep.never_before` may allow that much.
    is_cautious: bool,
    /// Why the last step has trimmed less than the holds allow.
    obstacle: Option<Obstacle>,
}

#[derive(Debug)]
struct Obstacle {
    trouble: Trouble,
    sentence: String,
}

impl Obstacle {
    fn of(trouble: Trouble) -> Self {
        Self { sentence: trouble.to_string(), trouble }
    }
}

impl Trimmer {
    /// How far the holds allow a trim that leaves the newest `margin` of the log.
    #[must_use]
    pub fn target(holds: &Holds, margin: Length) -> Offset {
        holds.holds.iter().map(|it| it.hold).fold(holds.end.saturating_back(margin), Offset::min)
    }

    /// Why the last step has trimmed less than its target.
    #[must_use]
    pub fn obstacle(&self) -> Option<&str> {
        self.obstacle.as_ref().map(|it| it.sentence.as_str())
    }

    /// The same with its code and cure.
    #[must_use]
    pub fn trouble(&self) -> Option<&Trouble> {
        self.obstacle.as_ref().map(|it| &it.trouble)
    }

    /// Trims towards `target` for the service `own`, and returns whether it has got further. `log`
    /// must read service entries, and `seen` must know the entries up to `target`.
    ///
    /// # Errors
    /// The log fails.
    pub async fn step(
        &mut self,
        log: &Client,
        own: &str,
        holds: &Holds,
        target: Offset,
        seen: &Owners,
    ) -> Result<bool, Error> {
        self.obstacle = None;
        if target <= holds.start {
            return Ok(false);
        }
        let base = self.spare_archivers(log, holds, base_of(log, target).await?).await?;
        if base <= holds.start.max(self.tried) {
            return Ok(false);
        }
        let checked_before = self.checked_end;
        let owned_end = self.check(log, own, holds, base, seen).await?;
        let base = if owned_end < base { base_of(log, owned_end).await? } else { base };
        if base <= holds.start.max(self.tried) {
            return Ok(self.checked_end > checked_before.max(holds.start));
        }
        let first = log.segment_at(holds.start.max(self.tried)).await?.segment;
        let first_end = first.map_or(base, |it| it.end.min(base));
        self.is_cautious &= first_end < base;
        let base = if self.is_cautious { first_end } else { base };
        match log.trim(base).await {
            Ok(trimmed) if trimmed.start > holds.start.get() => return Ok(true),
            Ok(_) => self.tried = base,
            Err(Error::Refused(refusal)) if refusal.code == Code::Forbidden => {
                self.is_cautious = true;
                self.obstacle = Some(Obstacle::of(Trouble::warning(
                    "trims_refused",
                    own,
                    format!("the nodes refuse its trims: {}", refusal.message),
                    "give it `trim` in the nodes' access file, or see their keep.never_before",
                )));
            }
            Err(error) => return Err(error),
        }
        Ok(false)
    }

    /// An archiver needs every byte, and saves its cursor at the base of a segment. Other readers
    /// lose nothing here, since no user's entry is trimmed.
    async fn spare_archivers(
        &mut self,
        log: &Client,
        holds: &Holds,
        base: Offset,
    ) -> Result<Offset, Error> {
        for (number, (at, name)) in
            (1..).zip(&holds.saved_cursors).take_while(|(_, it)| it.0 < base)
        {
            let its_base = base_of(log, *at).await?;
            if its_base == *at {
                self.obstacle = Some(Obstacle::of(Trouble::warning(
                    "cursor_stops_trims",
                    name.as_str(),
                    format!("cursor {name:?} keeps the log from offset {at} on"),
                    match PartKind::of(name) {
                        Some(_) => "start its archiver, or cure what `loglog status` says of it",
                        None => {
                            "let its reader catch up. If that is gone for good, run `loglog \
                             names release`"
                        }
                    },
                )));
                return Ok(*at);
            }
            // An archiver may hide behind these. The trim to the next base brings them together.
            if number == SAVED_CURSORS_TOLD {
                let segment = log.segment_at(*at).await?.segment;
                return Ok(segment.map_or(its_base, |it| it.end.min(base)));
            }
        }
        Ok(base)
    }

    /// Up to where, but not beyond `end`, every entry belongs to a service with a hold.
    async fn check(
        &mut self,
        log: &Client,
        own: &str,
        holds: &Holds,
        end: Offset,
        seen: &Owners,
    ) -> Result<Offset, Error> {
        let is_held = |service: &str| holds.get(service).is_some();
        if self.checked_end < holds.start || !self.services.iter().all(|it| is_held(it)) {
            (self.checked_end, self.services, self.foreign) = (holds.start, Vec::new(), None);
        }
        self.foreign.take_if(|(_, service)| service.as_deref().is_some_and(is_held));
        // What the service has applied need not be read again.
        let are_held = seen.services.iter().all(|it| is_held(it));
        let unseen_end = if are_held { seen.owned_from.min(end) } else { end };
        if self.foreign.is_none() && self.checked_end < unseen_end {
            let mut entries =
                log.entries(self.checked_end..unseen_end.min(self.checked_end + CHECK_BYTES));
            while let Some(entry) = entries.next().await.transpose()? {
                match owner(&entry, own) {
                    Some(service) if self.services.iter().any(|it| it == service) => {}
                    Some(service) if is_held(service) => self.services.push(service.to_owned()),
                    service => {
                        self.foreign = Some((entry.offset, service.map(str::to_owned)));
                        break;
                    }
                }
            }
            let stopped_at = self.foreign.as_ref().map(|(at, _)| *at);
            self.checked_end = stopped_at.or(entries.at()).unwrap_or(self.checked_end);
        }
        if let Some((at, service)) = self.foreign.as_ref().filter(|(at, _)| *at < end) {
            let owner = service.as_ref().map(|it| format!(" (its hold {it:?} was released)"));
            let owner = owner.unwrap_or_default();
            self.obstacle = Some(Obstacle::of(Trouble::warning(
                "entry_stops_trims",
                "log",
                format!(
                    "the entry at offset {at} is another program's{owner}, \
                     and only you may remove it"
                ),
                format!(
                    "`loglog trim --before {end}` removes all such entries before that offset. \
                     Limits in the nodes' [keep] do so regularly, and also apply to topics without \
                     a retention"
                ),
            )));
        }
        Ok(if self.checked_end >= unseen_end { end } else { self.checked_end })
    }
}

/// The base of the segment that has the committed byte at `offset`.
async fn base_of(log: &Client, offset: Offset) -> Result<Offset, Error> {
    // A log in memory has no segments, and is trimmed at any entry.
    Ok(log.segment_at(offset).await?.segment.map_or(offset, |it| it.base_offset))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkpoint::{HISTORY, KAFKA, KAFKA_MAGIC, Named, PIECE, STREAMS, streams_magic};
    use crate::{HeldCursor, MemoryLog};

    const BANK: &str = "bank/snapshot";

    /// Whether the Kafka gateways' trimmer passes this entry, both if it has applied the entry and
    /// if it has to read it.
    async fn is_trimmed(payload: &[u8], is_marked: bool) -> bool {
        let mut outcomes = Vec::new();
        for has_applied in [false, true] {
            let memory = MemoryLog::new();
            let (user, log) = (memory.client(), &memory.client().as_service());
            let at = if is_marked { log } else { user }.append(payload.to_vec()).await.unwrap();
            for name in [KAFKA, STREAMS, BANK] {
                log.set_hold(HeldCursor::new(name, at.end, at.end, 0)).await.unwrap();
            }
            let mut seen = Owners::since(if has_applied { Offset::ZERO } else { at.end });
            if has_applied {
                seen.note(&log.entries(at.offset..).next().await.unwrap().unwrap(), KAFKA);
            }
            let (mut trimmer, holds) = (Trimmer::default(), log.holds().await.unwrap());
            trimmer.step(log, KAFKA, &holds, at.end, &seen).await.unwrap();
            let is_trimmed = log.ends().await.unwrap().start >= at.end;
            assert_eq!(trimmer.obstacle().is_none(), is_trimmed);
            outcomes.push(is_trimmed);
        }
        assert_eq!(outcomes[0], outcomes[1]);
        outcomes[0]
    }

    #[tokio::test]
    async fn every_kind_of_service_entry_is_trimmed_and_no_users_entry() {
        let kafka = |rest: &[u8]| [KAFKA_MAGIC, rest].concat();
        let streams = |version, rest: &[u8]| [&streams_magic(version), rest].concat();
        // Each payload, and whether it goes with the mark and without.
        for (payload, expected) in [
            (kafka(b"\x01\x93"), [true, true]),
            (kafka(b"\x02\x93"), [true, true]),
            (kafka(b"\x03\x94"), [true, false]),
            (kafka(b" is text"), [false, false]),
            (streams(1, b"\x95\x92"), [true, true]),
            (streams(2, b"\x92\x95\x92"), [true, true]),
            (streams(3, b"\x93"), [true, false]),
            (streams(2, b" is text"), [false, false]),
            (Named::header(KAFKA, PIECE), [true, false]),
            (Named::header(STREAMS, 1), [true, false]),
            (Named::header(STREAMS, 2), [true, false]),
            (Named::header(BANK, 1), [true, false]),
            (Named::header(BANK, HISTORY), [false, false]),
            (Named::header("released/snapshot", PIECE), [false, false]),
            (b"text".to_vec(), [false, false]),
        ] {
            let found = [is_trimmed(&payload, true).await, is_trimmed(&payload, false).await];
            assert_eq!(found, expected, "{}", payload.escape_ascii());
        }
    }
}
