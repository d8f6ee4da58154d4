use std::time::Duration;

use loglog_proto::Offset;

/// Limits of a pipeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub struct PipelineOptions {
    /// See [`Self::bytes_max()`].
    pub bytes_max: usize,
    /// See [`Self::entries_max()`].
    pub entries_max: usize,
    /// See [`Self::timeout()`].
    pub timeout: Option<Duration>,
}

impl Default for PipelineOptions {
    fn default() -> Self {
        Self { bytes_max: 32 << 20, entries_max: 1024, timeout: Some(Duration::from_secs(30)) }
    }
}

impl PipelineOptions {
    /// The most bytes of appends without an outcome. Each counts 256 bytes besides its payload. An
    /// append that is larger than this waits until it is alone. The same bytes are uploaded to the
    /// other nodes, and at most 16 MiB wait for a slow one. By default 32 MiB.
    pub const fn bytes_max(mut self, bytes: usize) -> Self {
        self.bytes_max = bytes;
        self
    }

    /// The most appends in flight, at most 4,096. By default 1,024.
    pub const fn entries_max(mut self, entries: usize) -> Self {
        self.entries_max = entries;
        self
    }

    /// How long an append is tried while nothing moves: from its call, or from the last
    /// acknowledgement of this pipeline if that is later, plus a second for each 64 KiB. Time in
    /// which the connection is busy sending does not count. By default 30 s; `None` tries until the
    /// outcome is known. If you need a fixed deadline, put a timeout around the call.
    pub const fn timeout(mut self, timeout: Option<Duration>) -> Self {
        self.timeout = timeout;
        self
    }
}

/// Options of one append.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct AppendOptions {
    /// See [`Self::expect_end()`].
    pub expect_end: Option<Offset>,
}

impl AppendOptions {
    /// Append only if nobody has appended since the log ended at this offset.
    pub const fn expect_end(mut self, end: Offset) -> Self {
        self.expect_end = Some(end);
        self
    }
}
