//! What the gateway remembers of one connection.

use std::collections::VecDeque;
use std::fmt::Display;
use std::sync::Arc;

use loglog_ingress::rights::Rights;
use loglog_ingress::{Owner, Slot};
use loglog_platform::clock::now_us;
use loglog_platform::tls::Certificate;
use parking_lot::Mutex;

use crate::command::ProducerEpoch;
use crate::gateway::Gateway;
use crate::service::Service;

/// Several consumers may share a connection, and join at the same time.
const OFFERED_IDS_MAX: usize = 64;

/// Why a connection ends.
#[derive(Debug)]
pub(crate) enum Close {
    /// The client has gone, which is not worth a line in the log.
    Quietly,
    Because(String),
}

pub(crate) struct Session {
    pub(crate) service: Arc<Service>,
    pub(crate) gateway: Arc<Gateway>,
    pub(crate) host: String,
    slot: Slot,
    certificate: Option<Certificate>,
    memory: Mutex<Memory>,
}

#[derive(Default)]
struct Memory {
    token: Option<String>,
    /// Ids that new members have got, and with which they will join.
    offered_ids: VecDeque<String>,
    /// The entry with which this connection last added to a transaction.
    added_at: Option<(ProducerEpoch, u64)>,
    is_closed: bool,
}

impl Close {
    pub(crate) fn because(why: impl Display) -> Self {
        Self::Because(why.to_string())
    }
}

impl From<std::io::Error> for Close {
    fn from(_: std::io::Error) -> Self {
        Self::Quietly
    }
}

impl From<tokio::time::error::Elapsed> for Close {
    fn from(_: tokio::time::error::Elapsed) -> Self {
        Self::because("the client has not logged in, spoken or read its answer in time")
    }
}

impl Session {
    pub(crate) fn new(
        service: Arc<Service>,
        gateway: Arc<Gateway>,
        slot: Slot,
        certificate: Option<Certificate>,
        host: String,
    ) -> Self {
        Self { service, gateway, host, slot, certificate, memory: Mutex::default() }
    }

    pub(crate) fn owner(&self) -> Owner {
        self.slot.owner()
    }

    /// The client's name and permissions by the files as they are now, if it is known.
    pub(crate) fn caller(&self) -> Option<(String, Rights)> {
        let (gate, memory) = (&self.service.port.gate, self.memory.lock());
        let (name, rights) = gate.identify(self.certificate.as_ref(), memory.token.as_deref())?;
        self.slot.identify(if name.is_empty() { self.owner() } else { Owner::name(&name) });
        self.slot.note_use(now_us());
        Some((name, rights))
    }

    pub(crate) fn note_token(&self, token: &str) {
        self.memory.lock().token = Some(token.to_owned());
    }

    pub(crate) fn offer_id(&self, id: String) {
        let ids = &mut self.memory.lock().offered_ids;
        ids.truncate(OFFERED_IDS_MAX - 1);
        ids.push_front(id);
    }

    /// True only once for an id, so that a member that was removed cannot come back with it.
    pub(crate) fn take_offered_id(&self, id: &str) -> bool {
        let ids = &mut self.memory.lock().offered_ids;
        ids.iter().position(|it| it == id).and_then(|at| ids.remove(at)).is_some()
    }

    pub(crate) fn note_added(&self, added_at: Option<(ProducerEpoch, u64)>) {
        self.memory.lock().added_at = added_at;
    }

    pub(crate) fn added_at(&self, producer: ProducerEpoch) -> Option<u64> {
        self.memory.lock().added_at.filter(|(by, _)| *by == producer).map(|(_, at)| at)
    }

    pub(crate) fn note_closed(&self) {
        self.memory.lock().is_closed = true;
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.memory.lock().is_closed
    }
}
