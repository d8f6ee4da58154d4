//! Options of a replicated service.

use std::time::Duration;

use loglog_proto::Length;

/// Options of one replica of a service. Give all replicas the same `trim` and `snapshot_every`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub struct ServiceOptions {
    pub(super) trims: bool,
    pub(super) snapshot_every: Length,
    pub(super) timeout: Option<Duration>,
    pub(super) must_exist: bool,
    pub(super) is_read_only: bool,
}

impl Default for ServiceOptions {
    fn default() -> Self {
        let timeout = Some(Duration::from_secs(30));
        let snapshot_every = Length::new(16 << 20);
        Self { trims: false, snapshot_every, timeout, must_exist: false, is_read_only: false }
    }
}

impl ServiceOptions {
    /// Whether to trim the log after each snapshot. It removes nothing that another service needs,
    /// and no plain entry. It needs the permission `trim`. By default all commands stay.
    pub const fn trim(mut self, trims: bool) -> Self {
        self.trims = trims;
        self
    }

    /// A snapshot is due after so many bytes of log, or after four times the last snapshot's size
    /// if that is more. By default 16 MiB.
    pub const fn snapshot_every(mut self, bytes: Length) -> Self {
        self.snapshot_every = bytes;
        self
    }

    /// How long a proposal or a linearizable read may take. By default 30 s. With `None` they end
    /// only when the client gives up a request.
    pub const fn timeout(mut self, timeout: Option<Duration>) -> Self {
        self.timeout = timeout;
        self
    }

    /// Whether opening fails if the log has no such service, as after a mistyped name. By default
    /// it creates the service.
    pub const fn must_exist(mut self, must_exist: bool) -> Self {
        self.must_exist = must_exist;
        self
    }

    /// Whether the replica never writes to the log: it creates no service, and refuses proposals
    /// and snapshots. It needs only the permission `read`.
    pub const fn read_only(mut self, is_read_only: bool) -> Self {
        self.is_read_only = is_read_only;
        self
    }
}
