//! What nodes and this program use during a measurement. The nodes' admin endpoints are asked only
//! before and after it.

use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crate::report::{Report, rounded};
use crate::window::Window;
use loglog::units::about_bytes;
use loglog_bench_kit::process::own_cpu_time;
use loglog_cli_common::admin;
use loglog_cli_common::exit::{Outcome, Stop};

#[derive(Clone, Debug)]
pub(crate) struct Probe {
    admins: Vec<String>,
}

/// The figures of one node.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Node {
    cpu_s: f64,
    /// Memory now, and the most so far.
    pub(crate) memory: f64,
    peak: f64,
    peer_sent: f64,
    leads: bool,
}

/// The figures of all nodes and this program.
#[derive(Clone, Debug)]
pub(crate) struct Reading {
    pub(crate) nodes: Vec<Node>,
    own: Duration,
}

/// The difference of two readings.
#[derive(Clone, Debug)]
pub(crate) struct Usage {
    own: Duration,
    nodes: Vec<NodeUsage>,
}

#[derive(Clone, Copy, Debug)]
struct NodeUsage {
    cpu_s: f64,
    peak: f64,
    /// Bytes sent to peers, if the node leads.
    sent: Option<f64>,
}

/// Readings at the begin and end of a window.
pub(crate) struct Watch {
    /// Dropping it ends the wait.
    cancel: mpsc::Sender<()>,
    thread: JoinHandle<Outcome<Usage>>,
}

impl Probe {
    pub(crate) fn new(admins: Vec<String>) -> Self {
        Self { admins }
    }

    /// Asks all nodes now.
    pub(crate) fn read(&self) -> Outcome<Reading> {
        let read = |admin: &String| Ok(Node::parse(&admin::get_text(admin, "/metrics")?));
        let nodes = self.admins.iter().map(read).collect::<Outcome<_>>()?;
        Ok(Reading { nodes, own: own_cpu_time() })
    }

    /// Asks at the begin and end of `window`, on a thread of its own.
    pub(crate) fn watch(self, window: Window) -> Watch {
        let (cancel, cancelled) = mpsc::channel::<()>();
        let wait = move |until: Instant| {
            let _ = cancelled.recv_timeout(until.saturating_duration_since(Instant::now()));
        };
        let thread = std::thread::spawn(move || {
            wait(window.begin);
            let before = self.read()?;
            wait(window.end);
            Ok(Usage::between(&before, &self.read()?))
        });
        Watch { cancel, thread }
    }
}

impl Watch {
    /// The usage. If the load ended early, so does the window.
    pub(crate) fn usage(self) -> Outcome<Usage> {
        drop(self.cancel);
        self.thread
            .join()
            .unwrap_or_else(|_| Err(Stop::failed("the thread that asks the nodes has panicked")))
    }
}

impl Node {
    /// Reads the answer of `/metrics`; a missing figure is 0.
    fn parse(text: &str) -> Self {
        let value = |name: &str| {
            let is_it = |line: &&str| line.split(' ').next() == Some(name);
            let line = text.lines().find(is_it)?;
            line.split(' ').nth(1)?.parse::<f64>().ok()
        };
        let or_none = |name| value(name).unwrap_or(0.0);
        Self {
            cpu_s: or_none("process_cpu_seconds_total"),
            memory: or_none("process_resident_memory_bytes"),
            peak: or_none("process_resident_memory_peak_bytes"),
            peer_sent: or_none("loglog_peer_sent_bytes_total"),
            leads: value("loglog_is_leader") == Some(1.0),
        }
    }
}

impl Usage {
    /// The difference of two readings.
    pub(crate) fn between(before: &Reading, after: &Reading) -> Self {
        let node = |(before, after): (&Node, &Node)| NodeUsage {
            cpu_s: after.cpu_s - before.cpu_s,
            peak: after.peak,
            sent: after.leads.then_some(after.peer_sent - before.peer_sent),
        };
        let nodes = before.nodes.iter().zip(&after.nodes).map(node).collect();
        Self { own: after.own.saturating_sub(before.own), nodes }
    }

    /// The sum with another usage.
    pub(crate) fn and(mut self, other: &Self) -> Self {
        self.own += other.own;
        for (node, more) in self.nodes.iter_mut().zip(&other.nodes) {
            node.cpu_s += more.cpu_s;
            node.peak = node.peak.max(more.peak);
            node.sent = node.sent.zip(more.sent).map(|(sent, more)| sent + more);
        }
        self
    }

    /// A short form, for which names begin with `prefix`.
    #[expect(clippy::cast_precision_loss, reason = "few digits are printed")]
    pub(crate) fn brief(&self, report: &mut Report, prefix: &str, entries: u64) -> String {
        let each = |seconds: f64| seconds * 1e6 / entries.max(1) as f64;
        let (own, nodes) =
            (each(self.own.as_secs_f64()), self.nodes.iter().map(|node| node.cpu_s).sum());
        let nodes = (!self.nodes.is_empty()).then_some(each(nodes));
        report.number(&format!("{prefix}_client_cpu_us_per_entry"), own);
        report.maybe(&format!("{prefix}_nodes_cpu_us_per_entry"), nodes);
        let peak = self.nodes.iter().map(|node| node.peak).max_by(f64::total_cmp);
        report.maybe(&format!("{prefix}_node_peak_bytes"), peak);
        let sent = self.nodes.iter().find_map(|node| node.sent);
        report.maybe(&format!("{prefix}_leader_sent_bytes"), sent);
        let words = nodes.map_or(String::new(), |nodes| format!(", nodes {nodes:.2} us"));
        format!("client {own:.2} us{words} for each entry")
    }

    /// Adds the figures for each of `entries`.
    pub(crate) fn tell(&self, report: &mut Report, entries: u64) {
        self.tell_each(report, entries, "entry");
    }

    /// The same for `count` things called `of`.
    #[expect(clippy::cast_precision_loss, reason = "few digits are printed")]
    pub(crate) fn tell_each(&self, report: &mut Report, count: u64, of: &str) {
        let each = |value: f64| value / count.max(1) as f64;
        let name = |who: &str| format!("{who}_cpu_us_per_{of}");
        let own = each(self.own.as_secs_f64() * 1e6);
        report.number(&name("client"), own);
        let mut words = vec![format!("client {own:.2} us")];
        let mut memory = Vec::new();
        for (number, node) in (1..).zip(&self.nodes) {
            let cpu = each(node.cpu_s * 1e6);
            report.number(&name(&format!("node{number}")), cpu);
            report.count(&format!("node{number}_peak_bytes"), rounded(node.peak));
            words.push(format!("node {number} {cpu:.2} us"));
            memory.push(format!("node {number} {}", about_bytes(rounded(node.peak))));
        }
        let sent = self.nodes.iter().find_map(|node| node.sent);
        report.maybe("leader_sent_bytes", sent);
        let what = if of == "mib" { "MiB" } else { of };
        report.row("processor", format!("{} for each {what}", words.join(", ")));
        if !memory.is_empty() {
            report.row("memory", format!("{} at most", memory.join(", ")));
        }
        if let Some(sent) = sent.filter(|_| self.nodes.len() > 1) {
            let all = about_bytes(rounded(sent));
            report.row(
                "leader sent",
                format!("{all} to its peers, {:.1} bytes for each {what}", each(sent)),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_are_read() {
        let text = "# TYPE process_cpu_seconds counter\nprocess_cpu_seconds_total \
            1.5\nloglog_is_leader 1\n\
                    process_resident_memory_bytes 4096\nloglog_peer_sent_bytes_total 7\n# EOF\n";
        let node = Node::parse(text);
        let want = Node { cpu_s: 1.5, memory: 4096.0, peak: 0.0, peer_sent: 7.0, leads: true };
        assert_eq!(node, want);
        assert_eq!(Node::parse("nonsense"), Node::default());
    }
}
