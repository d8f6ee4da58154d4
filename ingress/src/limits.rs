//! Every limit and timeout of a listening port. docs/limits.md has them as a table for users.

use std::time::Duration;

/// The time that clients' tasks get between two turns of a thread's other tasks. It is enough for
/// some hundred appends, which then share a sync.
pub(crate) const SLICE_US: u64 = 5_000;
/// The shortest slice on a node's thread for sockets. An append beside many readers waits for two.
pub(crate) const SHORT_SLICE_US: u64 = 250;
/// A turn with one small request. As many tasks are woken as a slice has time for such turns.
pub(crate) const LIGHT_TURN_US: u64 = 10;

/// How long an owner that holds nothing waits before unfinished requests of others are refused.
pub(crate) const RECALL_AFTER: Duration = Duration::from_secs(1);

/// A wait at a limit causes a warning once it has lasted so long.
pub(crate) const LONG_WAIT: Duration = Duration::from_secs(1);
/// The time between two warnings of one limit. Its counter shows what happens in between.
pub(crate) const WARNING_INTERVAL_US: u64 = 600_000_000;

/// A new connection whose client has been silent for so long has stalled, and nobody waits for its
/// slot. A flood of such connections passes a port at four times its slots a second.
pub(crate) const STALLED_AFTER_US: u64 = 250_000;
/// How often a connection that waits for a slot looks for one that has stalled.
pub(crate) const STALL_CHECK_INTERVAL: Duration = Duration::from_millis(25);
/// How long the kernel's queue of a peer or admin port may wait for slots. Health checks and
/// members have a second or two.
pub const SHORT_QUEUE_WAIT_MAX: Duration = Duration::from_millis(500);

/// A connection that was used within this time is evicted only for an owner that has fewer.
pub(crate) const IN_USE_US: u64 = 100_000;
/// Owners with up to so many connections count as equally busy: one program opens several.
pub(crate) const FEW_CONNECTIONS: usize = 8;

/// Connections that the kernel queues for a port. After a restart all clients come at once.
pub const BACKLOG: i32 = 4096;
/// Connections that are accepted in a row. A slice has time for all their first requests.
pub const ACCEPTS_PER_TURN: usize = 32;
/// The same where a TLS handshake follows, or slices are short. With more, a burst would evict
/// connections before they are heard.
pub const SLOW_ACCEPTS_PER_TURN: usize = 8;
/// The wait after a failed accept: the process may be out of file descriptors.
pub const ACCEPT_RETRY_WAIT: Duration = Duration::from_millis(50);

/// For a TLS handshake, and again for the hello. It is enough for a slow network.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// TLS handshakes of one of a node's ports at a time, each of up to 100 KiB. The three ports
/// together take at most an eighth of the process's file `descriptors`.
#[must_use]
pub fn handshakes_max(descriptors: u64) -> usize {
    usize::try_from(descriptors / 24).unwrap_or(usize::MAX).clamp(1, 1024)
}

/// Limits a new connection's unsent bytes in the kernel, given the number of `connections`. The
/// rest waits in the process, where a quota counts it.
#[must_use]
pub fn unsent_bytes_max(connections: u64) -> u32 {
    ((32 << 20) / u32::try_from(connections.max(1)).unwrap_or(u32::MAX)).clamp(16 << 10, 4 << 20)
}

/// A node's port and Unix socket for clients.
pub mod client {
    use std::time::Duration;

    use loglog_proto::frame::LENGTH;
    use loglog_proto::limits::FRAME_BYTES_MAX;

    /// Slots for connections that have not said hello, so that these cannot evict all idle clients.
    #[must_use]
    pub fn unidentified_max(connections_max: usize) -> usize {
        (connections_max / 4).max(32)
    }

    /// How long the kernel's queue may wait for slots for handshakes. Other owners are in that
    /// queue, too, and a client gives up after 5 s.
    pub const QUEUE_WAIT_MAX: Duration = Duration::from_secs(2);

    /// A connection is closed if its client acknowledges nothing or reads nothing for so long. A
    /// machine that has lost its power or its network would otherwise keep its slot for ever.
    pub const GONE_AFTER: Duration = Duration::from_secs(90);
    /// A connection is closed if nothing of a begun frame arrives for so long.
    pub const FRAME_SILENCE_MAX: Duration = Duration::from_secs(30);

    /// A frame gets `Busy` if it has waited so long for memory. Later requests of its connection
    /// wait behind it, and their client gives up after 10 s.
    pub const FRAME_WAIT_MAX: Duration = Duration::from_secs(5);

    /// What a connection may receive, and may have of unsent answers, without any quota. It is
    /// enough for a hello, for reads and for small appends.
    pub const OWN_BYTES: usize = 4 << 10;
    /// What its unanswered requests may cost without any quota: one append that fills those bytes.
    pub const OWN_COST: usize = OWN_BYTES + APPEND_COST;

    /// The quota for frames above [`OWN_BYTES`], given `upload.bytes_max`. With three of the
    /// largest, one owner always leaves room for another's.
    #[must_use]
    pub fn frame_quota(upload_bytes_max: usize) -> usize {
        upload_bytes_max.max(3 * (LENGTH + FRAME_BYTES_MAX))
    }

    /// A buffer that takes many small frames with one system call.
    pub const PIPELINE_BUFFER_BYTES: usize = 256 << 10;

    /// The quota for such buffers. It is not that of frames: a connection keeps its buffer while it
    /// waits for a frame's bytes, so one owner's connections could wait for each other for ever.
    #[must_use]
    pub const fn pipeline_quota(upload_bytes_max: usize) -> usize {
        upload_bytes_max / 4
    }

    /// The quota for the cost of unanswered requests, and that for unsent answers.
    #[must_use]
    pub const fn request_and_answer_quota(upload_bytes_max: usize) -> usize {
        upload_bytes_max / 2
    }

    /// What an append costs beyond its payload, in bytes. It takes a quarter of that in memory, but
    /// all may be in one queue, and a later request should wait less than a tenth of a second.
    pub const APPEND_COST: usize = 1 << 10;
    /// The same for uploads, and for other requests that consensus answers. Both take longer.
    pub const SLOW_REQUEST_COST: usize = 3 << 10;
    /// The same for each part of an upload, which is checked by itself even if it is empty.
    pub const PART_COST: usize = 128;
    /// What a request keeps in memory of a connection that has ended.
    pub const CONNECTION_COST: usize = 8 << 10;

    /// Connections whose small appends pass the scheduler by. A round over one owner's half takes
    /// some 20 ms.
    pub const SHORT_PATH_QUOTA: usize = 4096;
    /// After so many of their appends, the thread's other tasks have a turn. With their answers
    /// they take about one slice.
    pub const ROUND_APPENDS_MAX: usize = 512;

    /// Open reads of all connections, beyond their own: some 10 MB.
    pub const READS_QUOTA: usize = 1 << 16;
    /// Open reads of one connection, so that it leaves most of its owner's to the others.
    pub const CONNECTION_READS_MAX: usize = 1024;
    /// Those that need no quota.
    pub const OWN_READS: usize = 16;

    /// Open `Manage` requests, beyond one for each connection. Appends wait behind them.
    pub const MANAGE_QUOTA: usize = 512;
    /// Those of one connection.
    pub const CONNECTION_MANAGE_MAX: usize = 128;
    /// Owners that may list the names at a time, or wait for a check. A list has up to 1 MiB.
    pub const COSTLY_REQUESTS_QUOTA: usize = 32;
    /// Reads of files at a time. A disk gains little from more.
    pub const DISK_JOBS_QUOTA: usize = 16;
}

/// A node's port for other nodes.
pub mod peer {
    /// Connections that have said nothing. As many may wait for the answer to a hello in a name
    /// that is no member's.
    pub const UNIDENTIFIED_MAX: usize = 32;
    /// Unexpected hellos in one member's name: its link and two copies. The member is asked about
    /// each, so more would pass a flood on to it.
    pub const HELLOS_MAX: usize = 4;
    /// Of one member: a dozen for payloads, others for searches, and those that a broken network
    /// has left behind.
    pub const COPIES_MAX: usize = 32;
    /// The two of its link, and those left behind.
    pub const LINKS_MAX: usize = 8;
    /// A member that asks back behind all connections that the kernel queues has two seconds.
    pub const BACKLOG: i32 = 1024;
}

/// A node's admin endpoint.
pub mod admin {
    use std::time::Duration;

    /// An answer takes milliseconds, so a connection that is older than so many is in no hurry.
    pub const CONNECTIONS_MAX: usize = 64;
    /// How long a request's head may take, or its body, or a client may leave the answer unread.
    pub const TIMEOUT: Duration = Duration::from_secs(5);
    /// A request's head. It is more than browsers send.
    pub const HEAD_BYTES_MAX: usize = 128 << 10;
    /// More than any request here needs.
    pub const BODY_BYTES_MAX: usize = 4096;
}

/// The port of a gateway.
pub mod gateway {
    use std::time::Duration;

    /// Connections at a time, given the process's file `descriptors`. 256 of these stay for the
    /// store, the log, and evicted connections that are not closed yet.
    #[must_use]
    pub fn connections_max(descriptors: u64) -> usize {
        usize::try_from(descriptors.saturating_sub(256)).unwrap_or(usize::MAX).clamp(16, 20_000)
    }

    /// How long a client may be silent between requests, or take nothing of a response.
    pub const IDLE_MAX: Duration = Duration::from_secs(75);
    /// The buffer of a connection in each direction, and so the limit for a request's head.
    pub const BUFFER_BYTES_MAX: usize = 64 << 10;
    /// A request keeps its token's grants. Proxies allow as much for a header.
    pub const TOKEN_BYTES_MAX: usize = 8 << 10;
    /// Open requests on one connection of HTTP/2. Browsers use no more.
    pub const MULTIPLEXED_MAX: u32 = 256;
    /// Those of all connections, beside one for each. A request can hold as much memory as a
    /// connection of HTTP/1, so there are no more than of these.
    pub const MULTIPLEXED_QUOTA: usize = 20_000;
    /// Bytes of its body that a request in HTTP/2 may send ahead: 5 MB a second at a distance of
    /// 100 ms. They count for [`UNFINISHED_QUOTA`].
    pub const REQUEST_WINDOW_BYTES: u32 = 512 << 10;
    /// The same for a connection. With less, h2 closes one that fills a request's window with short
    /// lines.
    pub const WINDOW_BYTES: u32 = 16 * REQUEST_WINDOW_BYTES;
    /// Bytes of answers that clients have not read, and of bodies that they have not finished. One
    /// user's half holds some fifty of the largest messages.
    pub const UNFINISHED_QUOTA: usize = 128 << 20;
    /// An answer or a body of this size needs none of that.
    pub const OWN_BYTES: usize = 8 << 10;
    /// Bytes in flight to the log, and as many from the store. A request waits behind no more.
    pub const IN_FLIGHT_QUOTA: usize = 4 << 20;
    /// What even the smallest request takes of that.
    pub const REQUEST_COST: usize = 1 << 10;
    /// How long a request waits for it: as long as the gateway tries an append.
    pub const QUOTA_WAIT: Duration = Duration::from_secs(30);
}

/// The port of `loglog-kafka`, beside the limits of every [`gateway`].
pub mod kafka {
    use std::time::Duration;

    /// Kafka's `socket.request.max.bytes`. Some clients put a batch of each partition into one
    /// request, and rely on this.
    pub const REQUEST_BYTES_MAX: usize = 100 << 20;
    /// A request or an answer of this size needs no quota. It is enough for a heartbeat or a login.
    pub const OWN_BYTES: usize = 4 << 10;
    /// A connection that gets more than that at once borrows a buffer of this size, until it has
    /// taken its bytes. If so many are lent, it reads in small pieces.
    pub const WIDE_BYTES: usize = 128 << 10;
    pub const WIDE_BUFFERS_MAX: usize = 64;
    /// Bytes of larger requests, until they are answered. An owner gets about half of it, which
    /// leaves room for a large batch beside its largest request.
    pub const FRAMES_QUOTA: usize = 224 << 20;
    /// Requests of one connection that wait for their answers.
    pub const IN_FLIGHT_MAX: usize = 64;
    /// How long a connection may have no request: Kafka's `connections.max.idle.ms`.
    pub const UNUSED_MAX: Duration = Duration::from_secs(600);

    /// The numbers and lengths in one request: enough to fetch from 10,000 topics. A field of one
    /// byte can take a hundred in memory, so the limit on bytes is not enough.
    pub const FIELDS_MAX: usize = 1 << 17;
    /// A request with so few needs no quota for them.
    pub const OWN_FIELDS: usize = 64;
    /// The fields of all other requests: some 100 MB.
    pub const FIELDS_QUOTA: usize = 1 << 20;

    /// The batches in the answer to a Fetch, unless its first is larger. All are read before the
    /// first is sent, which a slow disk or archive must manage within the wait for the log.
    pub const FETCH_BYTES_MAX: usize = 16 << 20;
    /// How long a Fetch waits for records. It holds its quota meanwhile.
    pub const FETCH_WAIT_MAX: Duration = Duration::from_secs(30);
    /// Bytes of batches that consumers have not taken yet.
    pub const RECORDS_QUOTA: usize = 256 << 20;
    /// The same for all other answers.
    pub const ANSWERS_QUOTA: usize = 64 << 20;
    /// Reads from the nodes at a time, each of about 1 MiB.
    pub const READS_QUOTA: usize = 32;
    /// Batches that are unpacked at a time, each to at most 64 MiB.
    pub const UNPACKING_QUOTA: usize = 4;
}
