//! Trims the start of the log, as far as only services' dead entries lie there.

use loglog_proto::error::Code;
use loglog_proto::holds::{Holds, SAVED_CURSORS_TOLD};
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
    obstacle: Option<String>,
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
        self.obstacle.as_deref()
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
                self.obstacle = Some(format!("the nodes refuse its trims: {}", refusal.message));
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
                self.obstacle = Some(format!(
                    "cursor {name:?} keeps the log from offset {at} on: let its reader catch up, \
                     or run `loglog names release`"
                ));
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
            self.obstacle = Some(format!(
                "the entry at offset {at} is another program's{owner}, and only you may remove \
                 it. `loglog trim --before {end}` removes all such entries before that offset. \
                 Limits in the nodes' [keep] do so regularly, and also apply to topics without a \
                 retention"
            ));
        }
        Ok(if self.checked_end >= unseen_end { end } else { self.checked_end })
    }
}

/// The base of the segment that has the committed byte at `offset`.
async fn base_of(log: &Client, offset: Offset) -> Result<Offset, Error> {
    // A log in memory has no segments, and is trimmed at any entry.
    Ok(log.segment_at(offset).await?.segment.map_or(offset, |it| it.base_offset))
}
