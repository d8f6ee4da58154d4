//! Metrics described: what each counts, in which unit, and when to worry.

use prometheus_client::registry::Unit;

/// How Prometheus shows a metric to whoever reads it.
pub(super) struct Metric {
    /// Without its prefix and its unit.
    pub(super) name: &'static str,
    pub(super) unit: Option<&'static Unit>,
    pub(super) help: &'static str,
}

const fn plain(name: &'static str, help: &'static str) -> Metric {
    Metric { name, unit: None, help }
}

const fn bytes(name: &'static str, help: &'static str) -> Metric {
    Metric { name, unit: Some(&Unit::Bytes), help }
}

const fn seconds(name: &'static str, help: &'static str) -> Metric {
    Metric { name, unit: Some(&Unit::Seconds), help }
}

macro_rules! metrics {
    ($($id:ident = $unit:ident($name:literal, $help:literal);)*) => {
        $(pub(super) const $id: Metric = $unit($name, $help);)*
    };
}

// The log.
metrics! {
    APPEND = seconds("append", "Time from the arrival of an append at the leader to its answer. If \
        it rises, see whether the disk (loglog_sync_seconds) or a follower (loglog_peer_lag_bytes) \
        is slow.");
    SYNC = seconds("sync", "Time to write and sync one write group. Every append waits for at \
        least one sync: if it rises, the disk is overloaded or failing.");
    WRITE_GROUP = bytes("write_group", "Log bytes that one sync made durable.");
    WRITE_GROUP_ENTRIES = plain("write_group_entries", "Entries that one sync made durable.");
    APPENDED_ENTRIES = plain("appended_entries", "Entries written and synced in this node's log, \
        as leader or as follower.");
    APPENDED = bytes("appended", "Log bytes written and synced on this node, as leader or as \
        follower.");
    START_OFFSET = plain("start_offset", "Offset of the first byte that the log still has. \
        Trimming moves it.");
    COMMITTED_OFFSET = plain("committed_offset", "Offset of the committed end of the log, as far \
        as this node knows. If it stands still here and grows elsewhere, this node is cut off.");
    DURABLE_OFFSET = plain("durable_offset", "Offset up to which this node has written and synced \
        the log.");
    TORN = bytes("torn", "Bytes of unfinished writes, never acknowledged, that were cut off the \
        end of the log after a crash.");
    REPAIRS = plain("repairs", "Damaged ranges of this node's log that were replaced by the copy \
        of another node. If there are several, replace the disk.");
    DAMAGE_FOUND = plain("damage_found", "Damage in this node's log that clients reported and a \
        check confirmed. The node repairs it from another one; check the disk.");
    HELD = bytes("held", "Log bytes that stay beyond keep.bytes_max or keep.age_max, because the \
        cursor in the label `cursor` has not passed them. Only the leader reports it.");
    HOLD_LEFT = seconds("hold_left", "Time until the position of the cursor in the label `cursor` \
        is trimmed, and its reader loses entries. Only the leader reports it.");
    CURSOR_LOST = bytes("cursor_lost", "Log bytes that were trimmed before the cursor in the label \
        `cursor` had passed them. Only the cursor that has lost most is shown, until it is moved \
        or released.");
    DISK_FREE = bytes("disk_free", "Free disk space for new entries. Below data.free_min, appends \
        are refused: trim the log or enlarge the disk in time.");
}

// Consensus.
metrics! {
    TERM = plain("term", "Raft's term, which grows with each election. 0 while the log is being \
        recovered.");
    IS_LEADER = plain("is_leader", "1 if this node leads. If the sum over all nodes stays 0, \
        appends wait: a majority of the members does not run or does not reach each other.");
    LEADER_CHANGES = plain("leader_changes", "How often this node saw a new leader, the first one \
        included. If it keeps growing, the members or their network are overloaded.");
    TROUBLE = plain("trouble", "The same as loglog_health_trouble, with only the labels `severity` \
        and `why`.");
    HEALTH_TROUBLE = plain("health_trouble", "1 for each of this node's troubles, and absent if all \
        is well. The labels `code`, `severity` and `subject` are the same as in /health/ready, and \
        `why` has the problem and its cure.");
}

// Other nodes.
metrics! {
    PEER_CONNECTED = plain("peer_connected", "1 if this node is connected to that peer. If it \
        stays 0, check the peer and the network between them.");
    PEER_LAG_BATCHES = plain("peer_lag_batches", "Batches of the log that the peer lacks. Only the \
        leader reports it.");
    PEER_LAG = bytes("peer_lag", "Log bytes that the peer lacks. Only the leader reports it. If it \
        keeps growing, the peer is too slow for this log.");
    FETCHES = plain("fetches", "Requests to peers for log or payload bytes that no client had \
        uploaded here.");
    FETCHED = bytes("fetched", "Log and payload bytes that peers sent on request. If it grows as \
        fast as the log, clients do not reach this node with their uploads.");
    PEER_PAYLOAD = bytes("peer_payload", "Log and payload bytes sent to peers that requested \
        them.");
    PEER_SENT = bytes("peer_sent", "All bytes sent to peers.");
}

// Clients.
metrics! {
    CONNECTIONS = plain("connections", "Connections of clients. At connection.max, idle ones are \
        closed for new ones.");
    LIMIT_REACHED = plain("limit_reached", "How often the limit in the label `limit` made a client \
        wait, refused its request or closed its connection. A warning names client and setting.");
    READ = bytes("read", "Log bytes sent to clients that read.");
    WAITING_READS = plain("waiting_reads", "Reads that wait at the end of the log for new \
        entries.");
    UPLOAD_BUFFER = bytes("upload_buffer", "Memory of uploaded payloads that are not written yet. \
        Near upload.bytes_max, clients have to wait.");
}

// Gateways and archivers.
metrics! {
    PARTS_RUNNING = plain("parts_running", "Gateways or archivers of the kind in the label `part` \
        that report to the leader, wherever they run. Only the leader reports it.");
    PART_FAILED = plain("part_failed", "1 while the part that this node runs hangs, or cannot \
        start. /health/ready says why.");
    ARCHIVE_LAG = bytes("archive_lag", "Log bytes that the archive with the cursor in the label \
        `cursor` lacks. Only the leader reports it. If it keeps growing, check the archiver.");
    SERVICE_REPLICAS = plain("service_replicas", "Replicas of the replicated service in the label \
        `service` that report to the leader. Only the leader reports it.");
    SERVICE_VERSION = plain("service_version", "The version of that service which counts, while a \
        replica reports.");
    SERVICE_LAG = bytes("service_lag", "Log bytes that its slowest replica of that version had not \
        applied at its last report.");
    SERVICE_SNAPSHOT = bytes("service_snapshot", "The size of its newest snapshot.");
}

// Parts of the program.
metrics! {
    ACTOR_RESTARTS = plain("actor_restarts", "Restarts of this actor, alone or with its group. Its \
        log message says why.");
    ACTOR_PANICS = plain("actor_panics", "Panics of this actor. Each is a bug: please report it \
        with its log message.");
    ACTOR_MAILBOX_DEPTH = plain("actor_mailbox_depth", "Messages that wait for this actor. If it \
        keeps growing, the actor is overloaded.");
    ACTOR_STALLED = plain("actor_stalled", "1 while this actor has work and makes no progress. If \
        it lasts, the disk hangs or the node needs a restart.");
    ACTOR_HANDLED = plain("actor_handled", "Messages that this actor has handled.");
    LOG_RECORDS_DROPPED = plain("log_records_dropped", "Log messages of this program that were \
        lost, since they came faster than they could be written.");
    OPEN_CONNECTIONS = plain("open_connections", "Connections of clients without TLS that \
        access.open lets in. Turn access.open off once there are none.");
    CERTIFICATE_EXPIRES = seconds("certificate_expires_unix", "When the first certificate in the \
        node's tls.crt and ca.crt expires, in seconds since 1970. Issue a new one in time.");
    CERTIFICATE_WARNING = seconds("certificate_warning_unix", "When the node begins to warn that a \
        certificate expires, in seconds since 1970: at most 30 days before.");
    BUILD = plain("build", "The version of the program.");
    CPU = seconds("cpu", "Processor time that all threads of the process have used.");
    RESIDENT_MEMORY = bytes("resident_memory", "Memory that the process uses.");
    RESIDENT_MEMORY_PEAK = bytes("resident_memory_peak", "The most memory that the process has \
        used.");
}
