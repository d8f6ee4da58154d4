//! What a gateway counts, as Prometheus reads it.

use std::sync::atomic::AtomicU64;
use std::time::SystemTime;

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

use crate::access::Access;

pub(crate) const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

pub(crate) struct Metrics {
    pub(crate) responses: Family<[(&'static str, u16); 1], Counter>,
    pub(crate) append_seconds: Histogram,
    pub(crate) connections: Gauge,
    pub(crate) streams: Gauge<u64, AtomicU64>,
    pub(crate) damaged_rows: Gauge<u64, AtomicU64>,
    pub(crate) applied_offset: Gauge<u64, AtomicU64>,
    files_trouble: Gauge,
    certificate_expires: Gauge<u64, AtomicU64>,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        Self {
            responses: Family::default(),
            append_seconds: Histogram::new(exponential_buckets(0.000_25, 2.0, 16)),
            connections: Gauge::default(),
            streams: Gauge::default(),
            damaged_rows: Gauge::default(),
            applied_offset: Gauge::default(),
            files_trouble: Gauge::default(),
            certificate_expires: Gauge::default(),
        }
    }

    pub(crate) fn note_files(&self, access: &Access) {
        self.files_trouble.set(access.trouble().is_some().into());
        let ends = access.tls.as_ref().and_then(|tls| tls.current().ends().earliest());
        if let Some(since) = ends.and_then(|it| it.duration_since(SystemTime::UNIX_EPOCH).ok()) {
            self.certificate_expires.set(since.as_secs());
        }
    }

    pub(crate) fn text(&self) -> String {
        let mut all = Registry::with_prefix("loglog_streams");
        all.register("responses", "Responses by their status", self.responses.clone());
        all.register(
            "append_seconds",
            "Time from a POST to its answer",
            self.append_seconds.clone(),
        );
        all.register("connections", "Open connections of clients", self.connections.clone());
        all.register("stored", "Streams in the store", self.streams.clone());
        let damaged = "Damaged rows that reads have found in the store, and that are not repaired";
        all.register("damaged_rows", damaged, self.damaged_rows.clone());
        let applied = "Log offset that the store has reached. Compare with loglog_committed_offset";
        all.register("applied_offset", applied, self.applied_offset.clone());
        let trouble = "1 if certificates or the access file need attention. /health/ready says why";
        all.register("files_trouble", trouble, self.files_trouble.clone());
        if self.certificate_expires.get() > 0 {
            let expires = "When the first certificate in tls.crt and ca.crt expires, in Unix time";
            all.register(
                "certificate_expires_unix_seconds",
                expires,
                self.certificate_expires.clone(),
            );
        }
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &all).expect("a string takes all");
        text
    }
}
