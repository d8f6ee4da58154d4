//! What the tests in `health` share.

use std::process::Command;
use std::time::{Duration, Instant};

use loglog_integration_tests::Cluster;
use loglog_integration_tests::http::get;
use loglog_integration_tests::openmetrics::Exposition;

use crate::kit::LOGLOGD;

pub(crate) const DEADLINE: Duration = Duration::from_secs(60);

pub(crate) fn program() -> &'static str {
    LOGLOGD
}

/// The exit code and all that `loglog` printed.
pub(crate) fn loglog(args: &[&str]) -> (Option<i32>, String) {
    let output = Command::new(crate::kit::LOGLOG).args(args).output().unwrap();
    let text = [output.stdout, output.stderr].concat();
    (output.status.code(), String::from_utf8(text).unwrap())
}

/// Waits until a node says everywhere that something of this severity needs attention, in a
/// sentence that begins like this.
pub(crate) fn says(cluster: &Cluster, id: u32, severity: &str, begin: &str) {
    let (admin, client) = (cluster.admin(id), cluster.client(id));
    let began = Instant::now();
    loop {
        let ready = get(&admin, "/health/ready").json();
        let why = ready["why"].as_str().unwrap_or_default();
        let mut listed = ready["troubles"].as_array().unwrap().iter();
        let listed = listed.find(|it| why.starts_with(it["problem"].as_str().unwrap()));
        let [code, subject] =
            ["code", "subject"].map(|key| listed.and_then(|it| it[key].as_str()).unwrap_or("-"));
        let labels = [("severity", severity), ("why", why), ("code", code), ("subject", subject)];
        let metrics = Exposition::parse(&get(&admin, "/metrics").body).unwrap();
        let records = cluster.records(id);
        let sentence = format!("{severity} on node {id}: {why} [{code}]");
        let (exit, status) = loglog(&["status", "--node", "--endpoints", client]);
        // A node whose log is closed has no status, and refuses clients with the reason.
        let refusal = (exit == Some(5)).then_some(why);
        let places = [
            ("health check", ready["severity"] == severity && why.starts_with(begin)),
            ("metrics", metrics.value("loglog_health_trouble", &labels) == Some(1.0)),
            ("released metric", metrics.value("loglog_trouble", &labels[..2]) == Some(1.0)),
            ("log", records.iter().any(|it| it["msg"] == why && it["level"] == severity)),
            ("status", status.contains(refusal.unwrap_or(&sentence))),
            ("top", loglog(&["top", "--once", "--admin", &admin]).1.contains(&sentence)),
        ];
        let silent: Vec<_> = places.iter().filter(|(_, agrees)| !agrees).collect();
        if silent.is_empty() {
            println!("{sentence}, after {:?}", began.elapsed());
            return;
        }
        assert!(began.elapsed() < DEADLINE, "{begin}: {silent:?} do not say {ready}\n{status}");
    }
}
