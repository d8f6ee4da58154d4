//! Tells the other gateways that this one lives, and tells clients which gateways they can use.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use slog::warn;
use tokio::time::{Instant, sleep};

use crate::command::{Command, Tenure, TimeMark};
use crate::error::GatewayError;
use crate::gateway::Gateway;
use crate::options::Address;
use crate::state::brokers::{Brokers, choose};

pub(crate) const ALIVE_INTERVAL: Duration = Duration::from_secs(2);
pub(crate) const GONE_AFTER: Duration = Duration::from_secs(6);

pub(crate) struct Presence {
    pub(crate) id: i32,
    address: Address,
    /// When its last `Alive` was applied.
    confirmed: Mutex<Instant>,
    /// That of its last `Alive`, which may be over.
    tenure: Mutex<Option<Tenure>>,
    time: Mutex<Option<TimeMark>>,
}

/// The gateways that clients should use. There is at least one.
pub(crate) struct Directory {
    all: BTreeMap<i32, Address>,
    /// It leads nothing, but stays in the list: clients take a missing broker for gone for good.
    cut_off: Option<i32>,
}

impl Presence {
    pub(crate) fn new(id: i32, address: Address) -> Self {
        Self {
            id,
            address,
            confirmed: Mutex::new(Instant::now()),
            tenure: Mutex::default(),
            time: Mutex::default(),
        }
    }

    pub(crate) fn note_time(&self, time: TimeMark) {
        *self.time.lock() = Some(time);
    }

    pub(crate) fn tenure(&self) -> Option<Tenure> {
        *self.tenure.lock()
    }

    pub(crate) fn unconfirmed_for(&self) -> Duration {
        self.confirmed.lock().elapsed()
    }

    /// Whether other gateways may have gone on without this one. It then sends clients to them.
    pub(crate) fn is_cut_off(&self, brokers: &Brokers) -> bool {
        self.unconfirmed_for() > GONE_AFTER && brokers.all().keys().any(|id| *id != self.id)
    }

    pub(crate) fn coordinates(&self, brokers: &Brokers, name: &str) -> bool {
        brokers.coordinates(self.id, name) && !self.is_cut_off(brokers)
    }

    /// Whether this gateway does what one of them must do, such as writing checkpoints.
    pub(crate) fn is_controller(&self, brokers: &Brokers) -> bool {
        self.coordinates(brokers, "")
    }

    pub(crate) fn directory(&self, brokers: &Brokers) -> Directory {
        let mut all: BTreeMap<_, _> =
            brokers.all().iter().map(|(id, it)| (*id, it.address.clone())).collect();
        if all.is_empty() {
            all.insert(self.id, self.address.clone());
        }
        Directory { all, cut_off: self.is_cut_off(brokers).then_some(self.id) }
    }
}

impl Directory {
    pub(crate) const fn all(&self) -> &BTreeMap<i32, Address> {
        &self.all
    }

    pub(crate) fn leader(&self, topic: &str, partition: i32) -> i32 {
        let usable = self.all.keys().copied().filter(|id| Some(*id) != self.cut_off);
        choose(usable, topic, partition).expect("there is a gateway")
    }

    pub(crate) fn coordinator(&self, name: &str) -> i32 {
        self.leader(name, 0)
    }

    pub(crate) fn controller(&self) -> i32 {
        self.coordinator("")
    }
}

/// Appends `Alive`. If its id has another address, that gateway must first prove to be gone.
pub(crate) async fn announce(gateway: &Gateway) -> Result<(), GatewayError> {
    let (presence, id) = (&gateway.presence, gateway.presence.id);
    let mut has_waited = false;
    loop {
        let alive =
            Command::Alive { id, address: presence.address.clone(), time: *presence.time.lock() };
        if gateway.submit_apart(alive, &[]).await?.is_ok() {
            let Some(tenure) = gateway.replica().state.brokers.tenure(id) else { continue };
            *presence.tenure.lock() = Some(tenure);
            *presence.confirmed.lock() = Instant::now();
            return Ok(());
        }
        let Some(other) = gateway.replica().state.brokers.all().get(&id).cloned() else { continue };
        if std::mem::replace(&mut has_waited, true) {
            return Err(GatewayError::IdInUse { id, address: other.address.to_string() });
        }
        sleep(GONE_AFTER).await;
        // The next `Alive` shows whether it was void.
        let _ =
            gateway.submit_apart(Command::Gone { id, alive_at: Some(other.alive_at) }, &[]).await?;
    }
}

pub(crate) async fn keep_announcing(gateway: Arc<Gateway>) -> GatewayError {
    loop {
        sleep(ALIVE_INTERVAL).await;
        match announce(&gateway).await {
            Ok(()) => {}
            Err(error @ GatewayError::Append(_)) => warn!(gateway.logger, "{}", error),
            Err(error) => return error,
        }
    }
}
