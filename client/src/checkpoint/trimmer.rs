//! Trims the start of the log, as far as only services' dead entries and leases' lie there.

use std::ops::Range;

use loglog_proto::archives::{self, ArchiveLimit, is_position};
use loglog_proto::error::Code;
use loglog_proto::health::Trouble;
use loglog_proto::holds::{Holds, SAVED_CURSORS_TOLD};
use loglog_proto::manage::Change;
use loglog_proto::urls::shown_cursor;
use loglog_proto::{Length, NodeId, Offset};

use super::owners::{Owner, Owners};
use crate::client::Client;
use crate::error::Error;

/// So much of the log is read in one round, so that a gateway's other work does not wait long.
const CHECK_BYTES: Length = Length::new(256 << 20);

/// What a service remembers between its trims.
#[derive(Debug, Default)]
pub struct Trimmer {
    /// From the log's start up to here, nobody needs an entry that no hold protects.
    checked_end: Offset,
    /// The entry that has stopped that check, and who needs it.
    needed: Option<(Offset, Need)>,
    /// A gateway without a hold whose switch was found, and where.
    switched: Option<(&'static str, Offset)>,
    /// A trim to this base has freed nothing.
    tried: Offset,
    /// After a refusal it trims one segment at a time: `keep.never_before` may allow that much.
    is_cautious: bool,
    /// Why the last step has trimmed less than the holds allow.
    obstacle: Option<Obstacle>,
}

/// Who may need an entry that no hold protects.
#[derive(Debug)]
enum Need {
    User,
    /// A reader whose cursor lies before this entry of a lease.
    Reader,
    /// The service with this hold, whose history it is.
    History(String),
    /// Gateways that have not set this hold yet.
    Unswitched(&'static str),
}

impl Need {
    /// Whether the entry at offset `at` must stay.
    fn lasts(&self, at: Offset, holds: &Holds) -> bool {
        match self {
            Self::User => true,
            Self::Reader => slowest_reader(holds).is_some_and(|(cursor, _)| *cursor <= at),
            Self::History(name) => holds.get(name).is_some(),
            Self::Unswitched(name) => holds.get(name).is_none(),
        }
    }

    /// For the entry at offset `at`, which stops a trim up to `end`.
    fn trouble(&self, at: Offset, end: Offset, holds: &Holds) -> Trouble {
        let owner = match self {
            Self::Reader if let Some((cursor, name)) = slowest_reader(holds) => {
                return cursor_trouble(*cursor, name);
            }
            Self::User | Self::Reader => String::new(),
            Self::History(name) => format!(" (the history of {name:?})"),
            Self::Unswitched(name) => format!(" (of gateways without the hold {name:?})"),
        };
        Trouble::warning(
            "entry_stops_trims",
            "log",
            format!(
                "the entry at offset {at} is another program's{owner}, and only you may remove it"
            ),
            format!(
                "give all nodes archive.url and a limit in [keep]: such entries then leave the \
                 disks, and stay readable in the archive. If nobody needs them, set only [keep], \
                 or remove all so far with `loglog trim --before {end}`"
            ),
        )
    }
}

fn cursor_trouble(at: Offset, name: &str) -> Trouble {
    Trouble::warning(
        "cursor_stops_trims",
        name,
        format!("cursor {name:?} keeps the log from offset {at} on"),
        "let its reader catch up. If that is gone for good, run `loglog names release`",
    )
}

/// The lowest saved cursor that is no archive's position.
fn slowest_reader(holds: &Holds) -> Option<&(Offset, String)> {
    holds.saved_cursors.iter().find(|(_, name)| !is_position(name))
}

/// Where trims must stop for the sake of archives. A leader of 0.3.0 neither tells nor enforces
/// that, but it lists all that decides it.
async fn archive_limit(log: &Client, holds: &Holds) -> Result<Option<ArchiveLimit>, Error> {
    if holds.guards_archives {
        return Ok(holds.archive_limit.clone());
    }
    let known = log.manage(Change::Names).await?;
    let voters = known.members.iter().filter(|it| it.role == "voter");
    let voters: Vec<_> = voters.filter_map(|it| NodeId::new(it.node)).collect();
    let cursors = known.names.iter().filter_map(|it| Some((Offset::new(it.offset?), &*it.name)));
    Ok(ArchiveLimit::of(cursors, &voters, holds.start))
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
        match self.check_and_trim(log, own, holds, target, seen).await {
            // Another service, or an operator, has trimmed what this step was reading.
            Err(Error::Trimmed { start, .. }) if start > holds.start => Ok(true),
            stepped => stepped,
        }
    }

    async fn check_and_trim(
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
            // A position has moved back since the look at the holds, so a later trim may succeed.
            Ok(_) if log.holds().await?.archive_limit.is_some_and(|it| it.offset < base) => {}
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

    /// The entry that would stop a trim of the whole log, whatever the holds. It reads all before.
    ///
    /// # Errors
    /// The log fails.
    pub async fn entry_in_the_way(
        log: &Client,
        own: &str,
        holds: &Holds,
    ) -> Result<Option<Trouble>, Error> {
        let (mut trimmer, unseen) = (Self::default(), Owners::since(holds.end));
        while trimmer.check(log, own, holds, holds.end, &unseen).await? < holds.end {
            if let Some(obstacle) = trimmer.obstacle.take() {
                return Ok(Some(obstacle.trouble));
            }
        }
        Ok(None)
    }

    /// How far trims could get once the gateways have moved their holds, but not beyond `end`. They
    /// surely get to the start of the answer, and never beyond its end. Each call reads on until
    /// both are equal. It trims nothing.
    ///
    /// # Errors
    /// The log fails.
    pub async fn look_ahead(
        &mut self,
        log: &Client,
        own: &str,
        holds: &Holds,
        mut end: Offset,
        seen: &Owners,
    ) -> Result<Range<Offset>, Error> {
        // The nodes' retention takes what is overdue, whoever needs it, but it passes no hold.
        let mut holds = holds.clone();
        if holds.retention_start > holds.start {
            holds.start = base_of(log, holds.retention_start.min(end)).await?;
        }
        end = archive_limit(log, &holds).await?.map_or(end, |it| end.min(it.offset));
        for (at, _) in holds.saved_cursors.iter().filter(|(_, name)| !is_position(name)) {
            if (holds.start..end).contains(at) && base_of(log, *at).await? == *at {
                end = *at;
            }
        }
        let checked = self.check(log, own, &holds, end, seen).await?;
        let possible = self.needed.as_ref().map_or(end, |(at, _)| end.min(*at));
        let whole_segments = async |offset: Offset| match offset.max(holds.start) {
            offset if offset < holds.end => base_of(log, offset).await,
            offset => Ok(offset),
        };
        Ok(whole_segments(checked.min(possible)).await?..whole_segments(possible).await?)
    }

    /// An archiver needs every byte. One that keeps no position is known by a cursor at the base of
    /// a segment. Other readers lose nothing here, since no user's entry is trimmed.
    async fn spare_archivers(
        &mut self,
        log: &Client,
        holds: &Holds,
        mut base: Offset,
    ) -> Result<Offset, Error> {
        if let Some(limit) = archive_limit(log, holds).await?.filter(|it| it.offset < base) {
            base = base_of(log, limit.offset).await?;
            let name = shown_cursor(&limit.position);
            let trouble =
                Trouble::warning("cursor_stops_trims", &name, &limit, archives::cure(&name));
            self.obstacle = Some(Obstacle::of(trouble));
        }
        for (number, (at, name)) in
            (1..).zip(&holds.saved_cursors).take_while(|(_, it)| it.0 < base)
        {
            let its_base = base_of(log, *at).await?;
            if its_base == *at && !is_position(name) {
                self.obstacle = Some(Obstacle::of(cursor_trouble(*at, name)));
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

    /// Up to where, but not beyond `end`, nobody needs an entry that no hold protects.
    async fn check(
        &mut self,
        log: &Client,
        own: &str,
        holds: &Holds,
        end: Offset,
        seen: &Owners,
    ) -> Result<Offset, Error> {
        if self.checked_end < holds.start {
            (self.checked_end, self.needed) = (holds.start, None);
        }
        self.needed.take_if(|(at, need)| !need.lasts(*at, holds));
        // What the service has applied need not be read again.
        let is_seen = seen.unmarked.iter().all(|it| holds.get(it).is_some())
            && slowest_reader(holds).is_none_or(|it| it.0 >= seen.leases_end.min(end));
        let unseen_end = if is_seen { seen.owned_from.min(end) } else { end };
        if self.needed.is_none() && self.checked_end < unseen_end {
            let mut entries =
                log.entries(self.checked_end..unseen_end.min(self.checked_end + CHECK_BYTES));
            while let Some(entry) = entries.next().await.transpose()? {
                let need = match Owner::of(&entry, own) {
                    Owner::Service(_) => continue,
                    Owner::User => Need::User,
                    Owner::Lease => Need::Reader,
                    Owner::History(name) => Need::History(name.to_owned()),
                    Owner::Unmarked(name) => Need::Unswitched(name),
                };
                let at = entry.offset;
                if need.lasts(at, holds) && !self.is_given_up(log, &need, at..holds.end).await? {
                    self.needed = Some((at, need));
                    break;
                }
            }
            let stopped_at = self.needed.as_ref().map(|(at, _)| *at);
            self.checked_end = stopped_at.or(entries.at()).unwrap_or(self.checked_end);
        }
        if let Some((at, need)) = self.needed.as_ref().filter(|(at, _)| *at < end) {
            self.obstacle = Some(Obstacle::of(need.trouble(*at, end, holds)));
        }
        Ok(if self.checked_end >= unseen_end { end } else { self.checked_end })
    }

    /// Whether gateways without a hold have switched early in `range`, so that they once had one.
    async fn is_given_up(
        &mut self,
        log: &Client,
        need: &Need,
        Range { start, end }: Range<Offset>,
    ) -> Result<bool, Error> {
        let Need::Unswitched(name) = *need else { return Ok(false) };
        if self.switched.is_some_and(|(known, at)| known == name && start < at) {
            return Ok(true);
        }
        let mut entries = log.entries(start..end.min(start + CHECK_BYTES));
        while let Some(entry) = entries.next().await.transpose()? {
            if Owner::of(&entry, name) == Owner::Service(name) {
                self.switched = Some((name, entry.offset));
                return Ok(true);
            }
        }
        Ok(false)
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
            (Named::header("released/snapshot", PIECE), [true, false]),
            (Named::header("released/snapshot", HISTORY), [true, false]),
            (b"lease renew 77 mailer".to_vec(), [true, true]),
            (b"lease of a flat".to_vec(), [false, false]),
            (b"text".to_vec(), [false, false]),
        ] {
            let found = [is_trimmed(&payload, true).await, is_trimmed(&payload, false).await];
            assert_eq!(found, expected, "{}", payload.escape_ascii());
        }
    }

    #[tokio::test]
    async fn a_position_before_the_start_stops_trims_that_a_leader_of_0_3_would_allow() {
        let (memory, mut trimmer) = (MemoryLog::new(), Trimmer::default());
        let (log, name, mut at) = (&memory.client().as_service(), "archive/s3://a", Vec::new());
        for _ in 0..4 {
            at.push(log.append(Named::header(KAFKA, PIECE)).await.unwrap().offset);
        }
        let mut start_with = async |saved: Offset| {
            log.set_cursor(name, saved).await.unwrap();
            let mut holds = log.holds().await.unwrap();
            (holds.guards_archives, holds.archive_limit) = (false, None);
            trimmer.step(log, KAFKA, &holds, at[3], &Owners::since(Offset::ZERO)).await.unwrap();
            assert!(trimmer.obstacle().unwrap().ends_with("`loglog archive forget s3://a`"));
            log.ends().await.unwrap().start
        };
        assert_eq!(start_with(at[1]).await, at[1]);
        assert_eq!(start_with(at[0]).await, at[1]);
        assert_eq!(start_with(at[2]).await, at[2]);
    }

    #[tokio::test]
    async fn a_look_ahead_stops_at_an_archiver_and_at_a_users_entry_that_is_not_overdue() {
        let memory = MemoryLog::new();
        let (log, dead) = (&memory.client().as_service(), Named::header(KAFKA, PIECE));
        log.append(dead.clone()).await.unwrap();
        let users = memory.client().append("mine").await.unwrap();
        let last = log.append(dead).await.unwrap();
        let mut holds = log.holds().await.unwrap();
        let look = async |holds: &Holds| {
            let (mut trimmer, unseen) = (Trimmer::default(), Owners::since(holds.end));
            trimmer.look_ahead(log, KAFKA, holds, holds.end, &unseen).await.unwrap()
        };
        assert_eq!(look(&holds).await, users.offset..users.offset);
        holds.retention_start = users.end;
        assert_eq!(look(&holds).await, last.end..last.end);
        holds.archive_limit =
            Some(ArchiveLimit { offset: last.offset, position: "archive/a".into() });
        assert_eq!(look(&holds).await, last.offset..last.offset);
        assert_eq!(log.ends().await.unwrap().start, Offset::ZERO);
    }

    #[tokio::test]
    async fn a_step_that_another_trim_overtakes_succeeds_and_the_next_goes_on() {
        let (memory, mut trimmer) = (MemoryLog::new(), Trimmer::default());
        let (log, mut at) = (&memory.client().as_service(), Vec::new());
        for _ in 0..4 {
            at.push(log.append(Named::header(KAFKA, PIECE)).await.unwrap().offset);
        }
        let (stale, unseen) = (log.holds().await.unwrap(), Owners::since(at[3]));
        log.trim(at[1]).await.unwrap();
        assert_eq!(trimmer.step(log, BANK, &stale, at[3], &unseen).await, Ok(true));
        let holds = log.holds().await.unwrap();
        assert_eq!(trimmer.step(log, BANK, &holds, at[3], &unseen).await, Ok(true));
        assert_eq!(log.ends().await.unwrap().start, at[3]);
    }

    /// How far Kafka's trimmer gets in a log with these entries, each with or without the mark.
    async fn trimmed(entries: &[(&[u8], bool)], cursor: Option<usize>) -> usize {
        let memory = MemoryLog::new();
        let (user, log, mut places) = (memory.client(), &memory.client().as_service(), Vec::new());
        for (payload, is_marked) in entries {
            places
                .push(if *is_marked { log } else { user }.append(payload.to_vec()).await.unwrap());
        }
        let end = places.last().unwrap().end;
        log.set_hold(HeldCursor::new(KAFKA, end, end, 0)).await.unwrap();
        let (mut holds, mut seen) = (log.holds().await.unwrap(), Owners::since(Offset::ZERO));
        let mut all = log.entries(Offset::ZERO..end);
        while let Some(entry) = all.next().await {
            seen.note(&entry.unwrap(), KAFKA);
        }
        holds.saved_cursors.extend(cursor.map(|it| (places[it].offset, "reader".to_owned())));
        let checked = Trimmer::default().check(log, KAFKA, &holds, end, &seen).await.unwrap();
        places.iter().filter(|it| it.end <= checked).count()
    }

    #[tokio::test]
    async fn commands_from_before_a_switch_stay_unless_the_switch_follows_them() {
        let (command, switch) =
            ([&streams_magic(1), &b"\x95\x92"[..]].concat(), Named::header(STREAMS, 2));
        let (command, switch) = ((&command[..], false), (&switch[..], true));
        assert_eq!(trimmed(&[command, command], None).await, 0);
        assert_eq!(trimmed(&[command, command, switch, command], None).await, 3);
    }

    #[tokio::test]
    async fn a_leases_entry_stays_until_every_saved_cursor_has_passed_it() {
        let renewals = [(&b"lease renew 77 mailer"[..], false); 3];
        assert_eq!([trimmed(&renewals, None).await, trimmed(&renewals, Some(1)).await], [3, 1]);
    }
}
