//! Tells whose entries are, so that a trim takes none that somebody needs.

use std::collections::BTreeSet;

use loglog_proto::Offset;

use super::commands::{KAFKA, STREAMS, service_of};
use super::header::{HISTORY, Named, PIECE};
use crate::read::Entry;

/// Whose an entry is. A service is known by the name of its hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Owner<'a> {
    User,
    /// Contenders need no earlier entry of their lease, but other readers get it, too.
    Lease,
    /// Its hold protects what it needs. Without a hold it was given up.
    Service(&'a str),
    /// What a service keeps for as long as it has a hold, however far that has moved.
    History(&'a str),
    /// A gateway's command from before its switch, when it had no hold.
    Unmarked(&'static str),
}

impl<'a> Owner<'a> {
    /// As the service `own` sees it, which may trim its own history.
    pub(super) fn of(entry: &'a Entry, own: &str) -> Self {
        match (service_of(entry), Named::of(entry)) {
            (Some(name), _) if entry.is_service() => Self::Service(name),
            (Some(name), _) => Self::Unmarked(name),
            (_, Some(it)) if it.kind == HISTORY && it.service != own => Self::History(it.service),
            (_, Some(it)) => Self::Service(it.service),
            _ if entry.is_lease() => Self::Lease,
            _ => Self::User,
        }
    }
}

/// What a service has learnt from the entries that it has applied, so that no trim reads them
/// again.
#[derive(Clone, Debug, Default)]
pub struct Owners {
    /// No user's entry and no other service's history lies from here on.
    pub(super) owned_from: Offset,
    /// The gateways with unmarked commands there.
    pub(super) unmarked: BTreeSet<&'static str>,
    /// Where the last entry of a lease ends.
    pub(super) leases_end: Offset,
    /// For Kafka's gateways and those of streams: see [`Self::commands_end`].
    commands_ends: [Offset; 2],
}

impl Owners {
    /// For a service that applies the log from `offset` on.
    #[must_use]
    pub const fn since(offset: Offset) -> Self {
        Self {
            owned_from: offset,
            unmarked: BTreeSet::new(),
            leases_end: Offset::ZERO,
            commands_ends: [offset; 2],
        }
    }

    /// From this offset on, the gateways with this hold have appended nothing but checkpoints.
    #[must_use]
    pub fn commands_end(&self, gateways: &str) -> Offset {
        self.commands_ends[usize::from(gateways != KAFKA)]
    }

    /// To be called for each entry that the service `own` applies, apart from its own commands.
    pub fn note(&mut self, entry: &Entry, own: &str) {
        let owner = Owner::of(entry, own);
        if let Owner::Service(name @ (KAFKA | STREAMS)) | Owner::Unmarked(name) = owner
            && Named::of(entry).is_none_or(|it| it.kind != PIECE)
        {
            self.commands_ends[usize::from(name != KAFKA)] = entry.end;
        }
        match owner {
            Owner::Service(_) => {}
            Owner::Lease => self.leases_end = entry.end,
            Owner::Unmarked(name) => drop(self.unmarked.insert(name)),
            Owner::User | Owner::History(_) => self.owned_from = entry.end,
        }
    }
}
