//! The names under which metrics and warnings show the [limits](crate::limits).

use crate::Limit;

const fn fixed(name: &'static str, effect: &'static str) -> Limit {
    Limit { name, setting: None, effect }
}

const fn set_by(setting: &'static str, name: &'static str, effect: &'static str) -> Limit {
    Limit { name, setting: Some(setting), effect }
}

const CLOSES_ONE: &str = "all slots are taken, so a connection is closed";

/// Any time limit for a client that says, acknowledges or reads nothing.
pub const SILENCE: Limit = fixed("silence", "its connection stood still, and is closed");
/// The size of an HTTP request's head, and at the admin endpoint that of its body.
pub const HTTP_REQUEST: Limit = fixed("http_request", "its request is too large, and is refused");

/// The three ports of a node.
pub mod node {
    use super::{CLOSES_ONE, HTTP_REQUEST, Limit, SILENCE, fixed, set_by};

    const UPLOAD: &str = "upload.bytes_max";

    pub const CONNECTIONS: Limit = set_by("connection.max", "connections", CLOSES_ONE);
    pub const HELLOS: Limit = set_by(
        "connection.max",
        "hellos",
        "too many connections have not said hello, so one is closed",
    );
    pub const HANDSHAKES: Limit = set_by(
        "ulimit -n, up to 24576",
        "handshakes",
        "too many TLS handshakes run at once, so new connections wait or are closed",
    );
    pub const TLS_RECORDS: Limit =
        fixed("tls_records", "its TLS records carry no data, so its connection is closed");
    pub const FRAMES: Limit =
        set_by(UPLOAD, "frames", "its requests above 4 KiB wait for memory, or get Busy");
    pub const PIPELINES: Limit =
        set_by(UPLOAD, "pipelines", "its pipelined requests are read 4 KiB at a time");
    pub const REQUESTS: Limit =
        set_by(UPLOAD, "requests", "its appends wait until earlier ones are answered");
    pub const CONNECTION_BYTES: Limit = set_by(
        "connection.bytes_max",
        "connection_bytes",
        "one of its connections waits until earlier appends are answered",
    );
    pub const SHORT_PATH: Limit =
        fixed("short_path", "small appends of further connections take more processor time");
    pub const UPLOADS: Limit =
        set_by("upload.bytes_max or connection.bytes_max", "uploads", "its uploads get Busy");
    pub const ANSWERS: Limit =
        set_by(UPLOAD, "answers", "it does not take its answers, so its connection is closed");
    pub const READS: Limit = fixed("reads", "its oldest read ends early, or a new one gets Busy");
    pub const DISK_READS: Limit = fixed("disk_reads", "its reads wait for the disk");
    pub const MANAGE: Limit = fixed("manage", "its Manage requests get Busy");
    pub const LISTS: Limit = fixed("lists", "its requests for all names get Busy");
    pub const CHECKS: Limit = fixed("checks", "its reports of damage get Busy");
    pub const PEER_CONNECTIONS: Limit = fixed("peer_connections", CLOSES_ONE);
    pub const ADMIN_CONNECTIONS: Limit =
        fixed("admin_connections", "all slots are taken, so new connections wait or one is closed");

    pub const ALL: [Limit; 20] = [
        CONNECTIONS,
        HELLOS,
        HANDSHAKES,
        TLS_RECORDS,
        FRAMES,
        PIPELINES,
        REQUESTS,
        CONNECTION_BYTES,
        SHORT_PATH,
        UPLOADS,
        ANSWERS,
        READS,
        DISK_READS,
        MANAGE,
        LISTS,
        CHECKS,
        PEER_CONNECTIONS,
        ADMIN_CONNECTIONS,
        SILENCE,
        HTTP_REQUEST,
    ];
}

/// The port of a gateway.
pub mod gateway {
    use super::{CLOSES_ONE, Limit, fixed, set_by};

    pub const CONNECTIONS: Limit = set_by("ulimit -Hn, up to 20256", "connections", CLOSES_ONE);

    // Only the HTTP gateway has these.
    pub const TO_LOG: Limit = fixed("to_log", "its writes wait for earlier ones");
    pub const MULTIPLEXED: Limit = fixed("multiplexed", "its further requests in HTTP/2 get 503");
    pub const UNFINISHED: Limit =
        fixed("unfinished", "its larger reads and writes wait for memory, or get 503");
    pub const FROM_STORE: Limit = fixed("from_store", "its reads wait for earlier ones");

    // Only the Kafka gateway has these.
    pub const FRAMES: Limit = fixed("frames", "its requests above 4 KiB wait for memory");
    pub const FIELDS: Limit = fixed("fields", "its requests with many fields wait for memory");
    pub const RECORDS: Limit = fixed("records", "its fetches wait until earlier ones are taken");
    pub const READS: Limit = fixed("reads", "its fetches wait for reads from the nodes");
    pub const UNPACKING: Limit = fixed("unpacking", "its batches wait to be unpacked");
    pub const ANSWERS: Limit =
        fixed("answers", "it does not take its answers, so its connection is closed");
}
