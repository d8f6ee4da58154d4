//! What the tests in `admin_metrics` share.

use loglog_integration_tests::http::get;
use loglog_integration_tests::openmetrics::Exposition;

pub(crate) fn scrape(admin: &str) -> (String, Exposition) {
    let reply = get(admin, "/metrics");
    assert_eq!(reply.status, 200);
    assert_eq!(
        reply.header("content-type"),
        "application/openmetrics-text; version=1.0.0; charset=utf-8"
    );
    let read = Exposition::parse(&reply.body)
        .unwrap_or_else(|problem| panic!("{problem}\n{}", reply.body));
    (reply.body, read)
}

/// How often clients have met a limit of the node.
pub(crate) fn limit_reached(admin: &str, limit: &str) -> f64 {
    scrape(admin).1.value("loglog_limit_reached_total", &[("limit", limit)]).unwrap()
}

/// Dashboards and alerts go by these names.
pub(crate) const EXPECTED: &[&str] = &[
    "loglog_append_seconds",
    "loglog_cursor_lost_bytes",
    "loglog_sync_seconds",
    "loglog_write_group_bytes",
    "loglog_write_group_entries",
    "loglog_appended_entries",
    "loglog_appended_bytes",
    "loglog_committed_offset",
    "loglog_durable_offset",
    "loglog_start_offset",
    "loglog_term",
    "loglog_is_leader",
    "loglog_leader_changes",
    "loglog_trouble",
    "loglog_health_trouble",
    "loglog_peer_lag_batches",
    "loglog_peer_lag_bytes",
    "loglog_peer_connected",
    "loglog_upload_buffer_bytes",
    "loglog_fetches",
    "loglog_fetched_bytes",
    "loglog_peer_payload_bytes",
    "loglog_peer_sent_bytes",
    "loglog_connections",
    "loglog_limit_reached",
    "loglog_read_bytes",
    "loglog_waiting_reads",
    "loglog_actor_restarts",
    "loglog_actor_panics",
    "loglog_actor_mailbox_depth",
    "loglog_actor_stalled",
    "loglog_actor_handled",
    "loglog_torn_bytes",
    "loglog_repairs",
    "loglog_damage_found",
    "loglog_disk_free_bytes",
    "loglog_log_records_dropped",
    "loglog_build",
    "process_cpu_seconds",
    "process_resident_memory_bytes",
    "process_resident_memory_peak_bytes",
];
