//! The living gateways, and which of them clients should ask for what.

use std::collections::BTreeMap;

use loglog_proto::crc32c;
use serde::{Deserialize, Serialize};

use super::table::{Stored, Table};
use crate::command::Tenure;
use crate::error::{Verdict, require};
use crate::options::Address;

pub(crate) struct Brokers(Table<i32, Broker>);

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Broker {
    pub(crate) address: Address,
    pub(crate) alive_at: u64,
    first_alive_at: u64,
}

impl Default for Brokers {
    fn default() -> Self {
        Self(Table::new(b'B'))
    }
}

/// Rendezvous hashing: a gateway that comes or goes moves only its own share. The key is a topic
/// and a partition, or another name and 0.
pub(crate) fn choose(ids: impl Iterator<Item = i32>, name: &str, number: i32) -> Option<i32> {
    let key = mix(u64::from(crc32c(name.as_bytes())) << 32 | u64::from(number.cast_unsigned()));
    ids.max_by_key(|id| mix(key ^ u64::from(id.cast_unsigned())))
}

/// The output function of SplitMix64. Unlike Rust's own hashers, it is the same in every release.
const fn mix(mut bits: u64) -> u64 {
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}

impl Brokers {
    pub(super) fn table(&mut self) -> &mut dyn Stored {
        &mut self.0
    }

    pub(crate) fn all(&self) -> &BTreeMap<i32, Broker> {
        &self.0
    }

    pub(crate) fn tenure(&self, id: i32) -> Option<Tenure> {
        self.0.get(&id).map(|it| Tenure { id, since: it.first_alive_at })
    }

    /// Whether this gateway runs the timers of a group or a transactional producer.
    pub(crate) fn coordinates(&self, id: i32, name: &str) -> bool {
        choose(self.0.keys().copied(), name, 0) == Some(id)
    }

    pub(super) fn alive(&mut self, at: u64, id: i32, address: Address) -> Verdict {
        require!(
            self.0.get(&id).is_none_or(|it| it.address == address),
            DuplicateBrokerRegistration
        );
        let first_alive_at = self.tenure(id).map_or(at, |it| it.since);
        self.0.insert(id, Broker { address, alive_at: at, first_alive_at });
        Ok(())
    }

    pub(super) fn gone(&mut self, id: i32, alive_at: Option<u64>) {
        if alive_at.is_none() || alive_at == self.0.get(&id).map(|it| it.alive_at) {
            self.0.remove(&id);
        }
    }
}
