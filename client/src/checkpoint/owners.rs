//! Tells to which services entries belong, so that a trim takes nobody else's.

use std::collections::BTreeSet;

use loglog_proto::Offset;

use super::commands::service_of;
use super::header::{HISTORY, Named};
use crate::read::Entry;

/// So many services are remembered. The entries of any other count as foreign.
const SERVICES_MAX: usize = 256;

/// The service whose hold decides when the service `own` may trim this entry. `None` if it never
/// may: the entry is a user's, or another service's history.
pub(super) fn owner<'a>(entry: &'a Entry, own: &str) -> Option<&'a str> {
    let named = || Named::of(entry).filter(|it| it.kind != HISTORY || it.service == own);
    service_of(entry).or_else(|| Some(named()?.service))
}

/// What a service has learnt from the entries that it has applied, so that no trim reads them
/// again.
#[derive(Clone, Debug, Default)]
pub struct Owners {
    /// All entries from here on belong to one of `services`.
    pub(super) owned_from: Offset,
    pub(super) services: BTreeSet<String>,
}

impl Owners {
    /// For a service that applies the log from `offset` on.
    #[must_use]
    pub const fn since(offset: Offset) -> Self {
        Self { owned_from: offset, services: BTreeSet::new() }
    }

    /// To be called for each entry that the service `own` applies, apart from its own commands.
    pub fn note(&mut self, entry: &Entry, own: &str) {
        match owner(entry, own) {
            Some(name) if self.services.contains(name) => {}
            Some(name) if self.services.len() < SERVICES_MAX => {
                self.services.insert(name.to_owned());
            }
            _ => self.owned_from = entry.end,
        }
    }
}
