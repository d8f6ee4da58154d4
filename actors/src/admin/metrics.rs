//! Metrics: the same counters once more, as Prometheus reads them.
//!
//! Keeps:  the number of series is bounded: connections are one series together, links one for each
//!         peer.
//! Never:  keeps a number of its own: each is looked up when it is asked for.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::SystemTime;

use loglog_core::{ConsensusStatus, Role};
use loglog_proto::health::Trouble;
use loglog_proto::parts::PartKind;
use loglog_runtime::histogram::Snapshot;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::text::encode;
use prometheus_client::encoding::{
    DescriptorEncoder, EncodeCounterValue, EncodeGaugeValue, MetricEncoder, NoLabelSet,
};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::Registry;

use super::answers::{self, MemberReport};
use super::described::{self as metric, Metric};
use super::health;
use crate::admin::{parts, process};
use crate::state::NodeState;

/// What [`Metrics::text`] is.
pub(super) const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// All metrics of a node.
pub(super) struct Metrics(Registry);

impl Metrics {
    pub(super) fn new(state: Arc<NodeState>) -> Self {
        let mut registry = Registry::default();
        registry
            .sub_registry_with_prefix("loglog")
            .register_collector(Box::new(NodeCollector(state)));
        registry.sub_registry_with_prefix("process").register_collector(Box::new(ProcessCollector));
        Self(registry)
    }

    /// Their values now, behind those of the node's `parts`.
    pub(super) fn text(&self, parts: &[String]) -> String {
        let mut text: String = parts.iter().map(|it| it.trim_end_matches("# EOF\n")).collect();
        encode(&mut text, &self.0).expect("a text takes whatever is written to it");
        text
    }
}

#[derive(Debug)]
struct NodeCollector(Arc<NodeState>);

impl Collector for NodeCollector {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut out = Out(encoder);
        self.log(&mut out)?;
        self.consensus(&mut out)?;
        self.peers(&mut out)?;
        self.clients(&mut out)?;
        self.parts(&mut out)?;
        self.actors(&mut out)?;
        self.program(&mut out)
    }
}

/// What is not LogLog's own, under the names that other programs give it, too.
#[derive(Debug)]
struct ProcessCollector;

impl Collector for ProcessCollector {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut out = Out(encoder);
        if let Some(time) = process::cpu_time() {
            out.counter(&metric::CPU, time.as_secs_f64())?;
        }
        if let Some(memory) = process::memory() {
            out.gauge(&metric::RESIDENT_MEMORY, memory.resident)?;
            out.gauge(&metric::RESIDENT_MEMORY_PEAK, memory.peak)?;
        }
        Ok(())
    }
}

impl NodeCollector {
    fn log(&self, out: &mut Out<'_>) -> fmt::Result {
        let NodeState { view, measures, .. } = &*self.0;
        out.histogram(&metric::APPEND, &measures.append.snapshot(), Scale::MICROSECONDS)?;
        out.histogram(&metric::SYNC, &measures.sync.snapshot(), Scale::MICROSECONDS)?;
        out.histogram(&metric::WRITE_GROUP, &measures.group_bytes.snapshot(), Scale::BYTES)?;
        let entries = measures.group_entries.snapshot();
        out.histogram(&metric::WRITE_GROUP_ENTRIES, &entries, Scale::ENTRIES)?;
        out.counter(&metric::APPENDED_ENTRIES, measures.entries())?;
        out.counter(&metric::APPENDED, measures.bytes())?;
        out.counter(&metric::TORN, view.torn_bytes())?;
        out.counter(&metric::REPAIRS, measures.repairs())?;
        out.counter(&metric::DAMAGE_FOUND, measures.damage_found())?;
        // While the cluster forms, or the log is repaired at the first start, there is none: better
        // no number than a wrong one.
        if view.reader().is_some() {
            out.gauge(&metric::START_OFFSET, view.start().get())?;
            out.gauge(&metric::COMMITTED_OFFSET, view.committed().get())?;
            out.gauge(&metric::DURABLE_OFFSET, answers::durable(&self.0))?;
            out.gauge(&metric::DISK_FREE, view.available())?;
        }
        let lost = view.lost_cursor();
        out.gauges(&metric::CURSOR_LOST, "cursor", lost.iter().map(|it| (&*it.0, it.1)))?;
        let hold = view.hold();
        out.gauges(&metric::HELD, "cursor", hold.iter().map(|it| (&*it.cursor, it.bytes)))?;
        out.gauges(&metric::HOLD_LEFT, "cursor", hold.iter().map(|it| (&*it.cursor, it.left_s)))
    }

    fn consensus(&self, out: &mut Out<'_>) -> fmt::Result {
        let consensus = self.0.view.consensus();
        let is =
            |what: fn(&ConsensusStatus) -> bool| u64::from(consensus.as_ref().is_some_and(what));
        out.gauge(&metric::TERM, consensus.as_ref().map_or(0, |it| it.term.round()))?;
        out.gauge(&metric::IS_LEADER, is(|it| it.role == Role::Leader))?;
        out.counter(&metric::LEADER_CHANGES, self.0.measures.leader_changes())?;
        self.troubles(out)
    }

    fn troubles(&self, out: &mut Out<'_>) -> fmt::Result {
        let labels = |it: Trouble| {
            let (severity, why) = (it.severity.to_string(), it.to_string());
            [("severity", severity), ("why", why), ("code", it.code), ("subject", it.subject)]
        };
        let all: Vec<_> = health::ready(&self.0).troubles.into_iter().map(labels).collect();
        // Released rules match the labels of `loglog_trouble` in full, so it can gain none.
        for (metric, count) in [(&metric::TROUBLE, 2), (&metric::HEALTH_TROUBLE, 4)] {
            let mut encoder = out.describe(metric, MetricType::Gauge)?;
            for labels in all.iter().map(|it| &it[..count]).collect::<BTreeSet<_>>() {
                encoder.encode_family(&labels)?.encode_gauge(&1_u64)?;
            }
        }
        Ok(())
    }

    fn peers(&self, out: &mut Out<'_>) -> fmt::Result {
        let peers: Vec<(String, MemberReport)> = answers::members(&self.0)
            .into_iter()
            .filter(|member| !member.is_self)
            .map(|member| (member.node.to_string(), member))
            .collect();
        let of = |what: fn(&MemberReport) -> Option<u64>| {
            peers.iter().filter_map(move |(name, member)| Some((name.as_str(), what(member)?)))
        };
        out.gauges(&metric::PEER_CONNECTED, "peer", of(|it| it.connected.map(u64::from)))?;
        // Followers know the lags, too, but a sum over all nodes must count each lag once.
        let leads = self.0.view.consensus().is_some_and(|it| it.role == Role::Leader);
        let lags = |what| of(what).filter(move |_| leads);
        out.gauges(&metric::PEER_LAG_BATCHES, "peer", lags(|it| it.lag_batches))?;
        out.gauges(&metric::PEER_LAG, "peer", lags(|it| it.lag_bytes))?;
        let traffic = &self.0.traffic;
        out.counter(&metric::FETCHES, traffic.fetches())?;
        out.counter(&metric::FETCHED, traffic.fetched_bytes())?;
        out.counter(&metric::PEER_PAYLOAD, traffic.served_bytes())?;
        out.counter(&metric::PEER_SENT, traffic.sent_bytes())
    }

    fn clients(&self, out: &mut Out<'_>) -> fmt::Result {
        let NodeState { connections, upload_bytes, waiting_reads, .. } = &*self.0;
        out.gauge(&metric::CONNECTIONS, connections.load(Relaxed))?;
        out.counters(&metric::LIMIT_REACHED, "limit", self.0.access.limits.counts().into_iter())?;
        out.counter(&metric::READ, self.0.measures.read_bytes())?;
        out.gauge(&metric::WAITING_READS, waiting_reads.load(Relaxed))?;
        out.gauge(&metric::UPLOAD_BUFFER, upload_bytes.load(Relaxed))
    }

    fn parts(&self, out: &mut Out<'_>) -> fmt::Result {
        let mut running = BTreeMap::new();
        for part in parts::reported(&self.0).unwrap_or_default() {
            if let Some(kind) = PartKind::of(&part.report.cursor) {
                *running.entry(kind.section()).or_default() += u64::from(!part.is_silent);
            }
        }
        out.gauges(&metric::PARTS_RUNNING, "part", running.into_iter())?;
        let failed = self.0.parts.states().map(|(name, trouble)| (name, trouble.is_some().into()));
        out.gauges(&metric::PART_FAILED, "part", failed)?;
        let services = parts::services(&self.0);
        let of_services = |figure: fn(&parts::Service) -> Option<u64>| {
            services.iter().filter_map(move |it| Some((it.name.as_str(), figure(it)?)))
        };
        for (metric, values) in [
            (&metric::SERVICE_REPLICAS, of_services(|it| Some(it.replicas))),
            (&metric::SERVICE_VERSION, of_services(|it| it.version.map(u64::from))),
            (&metric::SERVICE_LAG, of_services(|it| it.lag_bytes)),
            (&metric::SERVICE_SNAPSHOT, of_services(|it| it.snapshot_bytes)),
        ] {
            out.gauges(metric, "service", values)?;
        }
        let lags = parts::archive_lags(&self.0);
        out.gauges(&metric::ARCHIVE_LAG, "cursor", lags.iter().map(|(name, lag)| (&**name, *lag)))
    }

    fn actors(&self, out: &mut Out<'_>) -> fmt::Result {
        let mut sums: BTreeMap<String, ActorSum> = BTreeMap::new();
        for actor in self.0.registry.snapshot() {
            let sum = sums.entry(series_of(&actor.name, actor.kind).to_owned()).or_default();
            sum.restarts += actor.restarts;
            sum.panics += actor.panics;
            sum.mailbox += actor.mailbox;
            sum.handled += actor.handled;
            sum.stalled += u64::from(actor.stalled_ms.is_some());
        }
        // Those that are gone count on, and where there was none yet, that is a zero.
        for (kind, series) in ONE_SERIES {
            let sum = sums.entry((*series).to_owned()).or_default();
            (sum.handled, sum.panics) = self.0.registry.totals(kind);
        }
        let of = |what: fn(&ActorSum) -> u64| {
            sums.iter().map(move |(name, sum)| (name.as_str(), what(sum)))
        };
        out.counters(&metric::ACTOR_RESTARTS, "actor", of(|it| it.restarts))?;
        out.counters(&metric::ACTOR_PANICS, "actor", of(|it| it.panics))?;
        out.gauges(&metric::ACTOR_MAILBOX_DEPTH, "actor", of(|it| it.mailbox))?;
        out.gauges(&metric::ACTOR_STALLED, "actor", of(|it| it.stalled))?;
        out.counters(&metric::ACTOR_HANDLED, "actor", of(|it| it.handled))
    }

    fn program(&self, out: &mut Out<'_>) -> fmt::Result {
        if let Some(log) = &self.0.log {
            out.counter(&metric::LOG_RECORDS_DROPPED, log.dropped())?;
        }
        out.gauge(&metric::OPEN_CONNECTIONS, self.0.access.plain_connections.load(Relaxed))?;
        if let Some((ends, warns)) = self.0.access.certificate_ends() {
            let unix = |time: SystemTime| {
                time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs()
            };
            out.gauge(&metric::CERTIFICATE_EXPIRES, unix(ends))?;
            out.gauge(&metric::CERTIFICATE_WARNING, unix(warns))?;
        }
        let mut info = out.describe(&metric::BUILD, MetricType::Info)?;
        info.encode_info(&[("version", self.0.version)])
    }
}

/// Kinds that come and go without end, each with the one series that stands for all of them.
const ONE_SERIES: &[(&str, &str)] =
    &[("Connection", "connection"), ("PeerConnection", "peer-connection")];

fn series_of<'a>(name: &'a str, kind: &str) -> &'a str {
    ONE_SERIES.iter().find(|(own, _)| *own == kind).map_or(name, |(_, series)| series)
}

#[derive(Default)]
struct ActorSum {
    restarts: u64,
    panics: u64,
    mailbox: u64,
    handled: u64,
    stalled: u64,
}

/// How a histogram's numbers become buckets.
#[derive(Clone, Copy)]
struct Scale {
    /// The first bucket ends below this power of two.
    first: u32,
    /// What one of them is, in the metric's unit.
    one: f64,
    /// Whether a number stands for itself, and not for all that was cut off to get it.
    is_exact: bool,
}

impl Scale {
    const MICROSECONDS: Self = Self { first: 5, one: 1e-6, is_exact: false };
    const BYTES: Self = Self { first: 6, one: 1.0, is_exact: true };
    const ENTRIES: Self = Self { first: 1, one: 1.0, is_exact: true };
}

/// Where metrics go.
struct Out<'a>(DescriptorEncoder<'a>);

impl Out<'_> {
    fn describe<'s>(
        &'s mut self,
        metric: &'s Metric,
        kind: MetricType,
    ) -> Result<MetricEncoder<'s>, fmt::Error> {
        self.0.encode_descriptor(metric.name, metric.help, metric.unit, kind)
    }

    fn gauge(&mut self, metric: &Metric, value: impl EncodeGaugeValue) -> fmt::Result {
        self.describe(metric, MetricType::Gauge)?.encode_gauge(&value)
    }

    fn counter(&mut self, metric: &Metric, value: impl EncodeCounterValue) -> fmt::Result {
        let mut encoder = self.describe(metric, MetricType::Counter)?;
        encoder.encode_counter::<NoLabelSet, _, f64>(&value, None)
    }

    #[expect(clippy::cast_precision_loss, reason = "sums beyond 2^53 only become rough")]
    fn histogram(&mut self, metric: &Metric, seen: &Snapshot, scale: Scale) -> fmt::Result {
        let (mut buckets, mut counted) = (Vec::new(), 0);
        for (bound, below) in seen.below_powers(scale.first) {
            // A bucket holds what is at its bound, too.
            let bound = if scale.is_exact { bound - 1 } else { bound };
            buckets.push((bound as f64 * scale.one, below - counted));
            counted = below;
        }
        buckets.push((f64::INFINITY, seen.count() - counted));
        let mut encoder = self.describe(metric, MetricType::Histogram)?;
        encoder.encode_histogram::<NoLabelSet>(
            seen.sum as f64 * scale.one,
            seen.count(),
            &buckets,
            None,
        )
    }

    fn gauges<'v>(
        &mut self,
        metric: &Metric,
        label: &str,
        values: impl Iterator<Item = (&'v str, u64)>,
    ) -> fmt::Result {
        let mut encoder = self.describe(metric, MetricType::Gauge)?;
        for (of, value) in values {
            encoder.encode_family(&[(label, of)])?.encode_gauge(&value)?;
        }
        Ok(())
    }

    fn counters<'v>(
        &mut self,
        metric: &Metric,
        label: &str,
        values: impl Iterator<Item = (&'v str, u64)>,
    ) -> fmt::Result {
        let mut encoder = self.describe(metric, MetricType::Counter)?;
        for (of, value) in values {
            encoder
                .encode_family(&[(label, of)])?
                .encode_counter::<NoLabelSet, _, f64>(&value, None)?;
        }
        Ok(())
    }
}
