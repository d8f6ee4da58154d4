//! The gateways that clients are told of, and which of them they should ask for what.

use std::collections::BTreeMap;

use crate::options::Address;
use crate::state::brokers::choose;

pub(crate) struct Directory {
    all: BTreeMap<i32, Address>,
    serving: Vec<i32>,
}

impl Directory {
    /// `serving` must not be empty. A `resting` gateway leads nothing, but stays in the list:
    /// clients take a missing broker for gone for good, and drop their requests to it.
    pub(crate) fn new(
        serving: BTreeMap<i32, Address>,
        resting: impl Iterator<Item = (i32, Address)>,
    ) -> Self {
        Self { serving: serving.keys().copied().collect(), all: resting.chain(serving).collect() }
    }

    /// Gives gateways another address, where `other` knows one for their id.
    pub(crate) fn with_addresses<'a>(mut self, other: impl Fn(i32) -> Option<&'a Address>) -> Self {
        for (id, address) in &mut self.all {
            if let Some(other) = other(*id) {
                address.clone_from(other);
            }
        }
        self
    }

    pub(crate) const fn all(&self) -> &BTreeMap<i32, Address> {
        &self.all
    }

    pub(crate) fn leader(&self, topic: &str, partition: i32) -> i32 {
        choose(self.serving.iter().copied(), topic, partition).expect("there is a gateway")
    }

    pub(crate) fn coordinator(&self, name: &str) -> i32 {
        self.leader(name, 0)
    }

    pub(crate) fn controller(&self) -> i32 {
        self.coordinator("")
    }
}
