//! Limits on everything that another party can fill, each with its reason.

pub mod budget;
pub mod fair;
pub mod fair_queue;
pub mod memory;
pub mod moment;
pub mod turns;

use std::time::Duration;

/// The largest frame from a client: Kafka's default of `socket.request.max.bytes`.
pub const CLIENT_FRAME: usize = 100 * 1024 * 1024;

/// The largest CBOR header from a peer. A metadata request of 10,000 records fits; record batches
/// follow after the header.
pub const PEER_HEADER: usize = 8 * 1024 * 1024;

/// The largest frame from a peer, with its record batches: a fetch response
/// (`replica.fetch.response.max.bytes`, 10 MiB) plus one batch that is larger by itself.
pub const PEER_FRAME: usize = 120 * 1024 * 1024;

/// The bytes that a connection may send before it has identified itself, and how long that may take.
pub const HANDSHAKE_BYTES: usize = 64 * 1024;
pub const HANDSHAKE_TIME: Duration = Duration::from_secs(5);

/// The bytes that a connection may hold back when an ordered fault makes the node slow: enough for 5 MB/s with
/// a delay of 200 ms.
pub const LATE_BYTES: usize = 1024 * 1024;

/// CBOR nesting. The deepest message has seven levels.
pub const CBOR_DEPTH: usize = 16;

/// CBOR items in one header: twice 10,000 partitions with seven fields.
pub const CBOR_ITEMS: usize = 262_144;

/// Partitions in one message between nodes, so that it stays well below [`CBOR_ITEMS`].
pub const MESSAGE_PARTITIONS: usize = 5_000;

/// Partitions that one fetcher of a follower may have on one shard of its leader.
pub const SESSION_PARTITIONS: usize = 100_000;

/// Bytes of records in an answer to a follower, unless a single batch is larger: both fit in [`PEER_FRAME`].
pub const REPLICA_ANSWER: usize = 16 * 1024 * 1024;

/// Client connections in total and per address, if there are enough descriptors.
pub const CONNECTIONS: usize = 10_000;
pub const CONNECTIONS_PER_IP: usize = 4_000;

/// Connections that have not yet sent the bytes that show whether they are a client's or a peer's.
/// Both send them at once. Beyond the limit the connection that has been silent for the longest
/// time is closed.
pub const UNIDENTIFIED_CONNECTIONS: usize = 1_024;

/// The time for a client's whole TLS handshake. Until its end the connection is an unidentified one.
pub const TLS_HANDSHAKE_TIME: Duration = Duration::from_secs(10);

/// How long to wait for a connection's first four bytes.
pub const FIRST_BYTES_TIME: Duration = Duration::from_secs(30);

/// The longest message of a login, and the time for all of them. Those of SCRAM have some 200 bytes and take
/// milliseconds, but a client may wait for its user.
pub const LOGIN_BYTES: usize = 64 * 1024;
pub const LOGIN_TIME: Duration = Duration::from_secs(30);

/// When there is no place for another client, a connection that has sent nothing for this time is
/// closed. Kafka, too, closes the least recently used one.
pub const CLIENT_SILENCE: Duration = Duration::from_secs(30);

/// Requests that are read ahead on one client connection. A client with more requests in flight
/// waits.
pub const REQUESTS_IN_FLIGHT: usize = 64;

/// Array elements and tagged fields in one client request: a fetch of 100,000 partitions of as many
/// topics fits. A decoded element takes up to [`REQUEST_ITEM_BYTES`] in addition to its bytes on
/// the wire. The worst case is a struct of 112 bytes whose only tagged field creates a map node of
/// 412.
pub const REQUEST_ITEMS: usize = 262_144;
pub const REQUEST_ITEM_BYTES: usize = 288;

/// Invalid records that one Produce response lists. The other records of their batches are refused
/// as well, so a client loses nothing by a shorter list.
pub const RECORD_ERRORS: usize = 1_000;
pub const RECORD_ERROR_BYTES: usize = 200;

/// The bytes of a client's regular expression: as many as a string has in older versions of the protocol.
pub const TOPIC_PATTERN_LENGTH: usize = 32_767;

/// The memory for such an expression when it is compiled: a list of some hundred topics. Usual ones take a few kilobytes.
pub const TOPIC_PATTERN_BYTES: usize = 256 * 1024;

/// The work of matching it with all names, in visited states: at most about a second, and enough for the longest list
/// of topics. Usual ones need a few thousand.
pub const TOPIC_PATTERN_STEPS: usize = 256_000_000;

/// The read buffer of a connection. It grows only as a longer frame arrives.
pub const CLIENT_READ: usize = 64 * 1024;

/// The longest pause that a client may make within a request, or while it receives a response.
pub const CLIENT_FRAME_TIME: Duration = Duration::from_secs(50);

/// How much of a large request a client must send, or of a large response it must receive, in each
/// such time while others wait for the memory. That is 64 KiB a second, less than any link that is
/// used for such requests.
pub const CLIENT_PACE_BYTES: usize = 128 * 1024;
pub const CLIENT_PACE_TIME: Duration = Duration::from_secs(2);

/// A client that has closed its sending side may still wait for acknowledgements. It is
/// indistinguishable from one that is dead, so its connection is closed after this time.
pub const CLIENT_CLOSED_TIME: Duration = Duration::from_secs(30);

/// A broker that has just started accepts clients and lets them wait until it has the metadata,
/// which saves them a second connection. If it has no metadata after this time, because there is no
/// quorum, it closes them at once: a starting client tries the next broker only then.
pub const CLIENT_START_WAIT: Duration = Duration::from_secs(5);

/// An idle connection is closed after this time: Kafka's default of `connections.max.idle.ms`.
pub const CLIENT_IDLE: Duration = Duration::from_secs(600);

/// Finished responses that are combined into one write.
pub const RESPONSE_COALESCE: usize = 1024 * 1024;

/// Memory for all clients together. Requests count from their arrival until their records are in
/// the log or their response is ready; responses count until they are sent.
pub const REQUEST_MEMORY: usize = 512 * 1024 * 1024;
pub const ANSWER_MEMORY: usize = 512 * 1024 * 1024;

/// Bytes of a group's name unless `coordinator.id.max.bytes` is set: it is part of each of the group's records, one for
/// each offset.
pub const GROUP_ID: usize = 4_096;

/// Bytes of a name that a member chooses: its id, its instance id, its rack, its protocols. A coordinator copies
/// them for short requests.
pub const MEMBER_NAME: usize = 4_096;

/// Characters of a client's name that its group remembers. Member ids begin with them.
pub const MEMBER_CLIENT_ID: usize = 255;

/// Memory for the state of fetches and acknowledgements that wait: 1.3 million partitions of
/// [`WAITING_ITEM_BYTES`], for example 650 consumers with 2,000 each. Fetches beyond the limit do
/// not wait.
pub const WAITING_MEMORY: usize = 256 * 1024 * 1024;
pub const WAITING_ITEM_BYTES: usize = 200;

/// The connections of one user, or those of one address without a login, may take half of each of
/// these budgets, and one connection a quarter, in which a frame of [`CLIENT_FRAME`] fits.
pub const CLIENT_SHARE: usize = 2;
pub const CONNECTION_SHARE: usize = 4;

/// A request or response above the first size leaves a quarter of the budget to others, one above
/// the second a half. The first size is enough for most requests and responses, the second for the
/// largest batch of a default configuration.
pub const BUDGET_SMALL: usize = 64 * 1024;
pub const BUDGET_MEDIUM: usize = 2 * 1024 * 1024;

/// How long memory counts as short after a request did not get enough. Consumers fetch twice a
/// second.
pub const BUDGET_SHORTAGE: Duration = Duration::from_secs(2);

/// If there is no memory for the records of a fetch, it gets an empty response after this time, and
/// the client fetches again.
pub const NO_ROOM_WAIT: Duration = Duration::from_millis(200);

/// When the other memory is used up, requests that have arrived in part complete with this reserve.
/// It has the size of the largest frame, decoded.
pub const LAST_REQUEST_MEMORY: usize = CLIENT_FRAME + REQUEST_ITEMS * REQUEST_ITEM_BYTES;

/// Memory for large requests to the controller. Those beyond the limit wait for it while other
/// requests continue.
pub const CONTROLLER_REQUEST_MEMORY: usize = 128 * 1024 * 1024;

/// Responses up to this size do not count: with [`REQUESTS_IN_FLIGHT`] they take less than
/// [`CLIENT_READ`], which each connection has anyway.
pub const FREE_ANSWER: usize = 512;

/// The longest time that a client may wait for records, acknowledgements or the controller. Kafka's
/// clients ask for half a minute, and give up after two.
pub const LONGEST_WAIT: Duration = Duration::from_secs(300);

/// Frames queued for one peer. When the queue is full, sending fails.
pub const LINK_QUEUE: usize = 4_096;

/// Messages from peers that wait for the quorum actor. Beyond the limit, messages of the quorum are
/// dropped, which the protocol allows.
pub const QUORUM_MAILBOX: usize = 8_192;

/// Open requests of one process to the controller.
pub const CONTROLLER_REQUESTS: usize = 4_096;

/// Requests of one user or address that a broker's coordinators have not received yet. Further ones wait.
pub const COORDINATOR_REQUESTS: usize = 1_024;

/// A larger request counts as several, because it stays in the queue when its client disconnects and frees its budget.
pub const COORDINATOR_REQUEST_BYTES: usize = 64 * 1024;

/// Bytes of its partition that a coordinator reads at once. All partitions of a topic may be read
/// at the same time.
pub const COORDINATOR_READ: usize = 1024 * 1024;

/// Bytes of client requests that wait for one shard. Clients beyond the limit wait.
pub const SHARD_MEMORY: usize = 64 * 1024 * 1024;

/// Bytes of follower requests that wait for one shard, in addition to those of clients: the
/// positions of 100,000 partitions, or some ten thousand small requests. Followers beyond the limit
/// start their session again.
pub const SHARD_PEER_MEMORY: usize = 16 * 1024 * 1024;

/// If a thread is busy with one task or blocked for longer than this, the process ends. The
/// controller fences a whole broker after 9 s without heartbeats (`broker.session.timeout.ms`).
pub const LONGEST_TURN: Duration = Duration::from_secs(10);

/// Commands that a shard handles before it sends its responses.
pub const COMMANDS_PER_TURN: usize = 256;

/// After this time for its commands or its waiting requests, a shard leaves the rest for its next turn.
pub const TIME_SLICE: Duration = Duration::from_millis(100);

/// New metadata and retention get so many times shorter slices, because a request can meet several of them on its way.
pub const SHORT_SLICES: u32 = 20;

/// The pause between two slices of new metadata, in which the thread serves its sockets and timers.
pub const SLICE_PAUSE: Duration = Duration::from_millis(1);

/// Batches of one user or address that are compressed again, as `compression.type` requires. Each takes a thread.
pub const RECOMPRESSING: usize = 4;

/// A batch takes one more of the [`RECOMPRESSING`] turns for each multiple of this size that it has decompressed.
pub const RECOMPRESSING_BYTES: usize = 2 * 1024 * 1024;

/// The largest effective `index.interval.bytes`. Each read walks the batches from an index entry to its offset.
pub const INDEX_INTERVAL: i64 = 64 * 1024;

/// Requests of one user or address that a broker has at the controller. Heartbeats and the quorum's messages wait behind
/// them, and the largest take some ten milliseconds.
pub const CONTROLLER_TURNS: usize = 4;

/// The time for which a request that has timed out delays the next ones of its user.
pub const ABANDONED_REQUEST_PAUSE: Duration = Duration::from_millis(250);

/// Groups or partitions of one request that are handled at the same time. Each takes a kilobyte meanwhile.
pub const PARTS_AT_ONCE: usize = 64;

/// Searches by timestamp that a broker does at once for clients: as many as a disk can use. Clients
/// beyond the limit wait.
pub const SEARCHES: usize = 16;

/// Waiting consumer fetches in one shard. Beyond the limit, fetches get a response at once.
pub const HELD_FETCHES_PER_SHARD: usize = 20_000;

/// Bytes that waiting fetches may read in one turn of a shard only to find that they are too few. Further ones get a
/// response with less than their `min_bytes`.
pub const DISCARDED_READS_PER_TURN: usize = 4 * 1024 * 1024;

/// Fetch sessions of one follower: one for each of its shards, and so one for each of its cores.
pub const FETCHERS_PER_PEER: usize = 256;

/// The pause after a leader has refused a fetch. Kafka's default of `replica.fetch.backoff.ms` is
/// 1000, because nothing wakes its fetcher. Here new metadata does.
pub const REFUSED_FETCH_BACKOFF: Duration = Duration::from_millis(50);

/// A replica repeats its report to the controller after this time. An election may wait for it.
pub const REPORT_INTERVAL: Duration = Duration::from_millis(500);

/// The pause before a fetcher starts again on a link whose queue was full.
pub const LINK_FULL_BACKOFF: Duration = Duration::from_millis(20);

/// The pause before an ISR proposal is sent again.
pub const ALTER_PARTITION_BACKOFF: Duration = Duration::from_millis(100);

/// Bytes queued for one peer: two of the largest frames, so that a slow link cannot take the memory
/// that others need.
pub const LINK_QUEUE_BYTES: usize = 2 * PEER_FRAME;

/// Bytes of a trace that are collected within a turn before they are written: some thousand
/// entries.
pub const TRACE_BUFFER: usize = 256 * 1024;

/// Peer connections in their handshake. Beyond the limit the oldest is closed. They have not been
/// authenticated yet, so they are few: with the next two limits they fit into the peers' share of
/// 1,024 descriptors.
pub const HANDSHAKES: usize = 64;

/// The same for addresses of known nodes of the cluster, so that others cannot take their places.
pub const HANDSHAKES_OF_KNOWN: usize = 32;

/// The TLS handshakes of each of these two groups may compute for a quarter of the time, so that half of a controller's
/// thread remains for the quorum. After a quiet time they may use the share of one second at once.
pub const HANDSHAKE_SHARE: u32 = 4;
pub const HANDSHAKE_BURST: Duration = Duration::from_secs(1);

/// A request for a certificate, which needs no login: a token and a signing request have about 600 bytes, with an RSA key
/// of 4,096 bits 1,600. The whole exchange counts as a handshake, for the limits of their number and time.
pub const ISSUER_REQUEST: usize = 4 * 1024;

/// The response to it: a certificate and all authorities of `peer.tls.ca`.
pub const ISSUER_RESPONSE: usize = 64 * 1024;

/// The time in which a token can be used: enough to copy it to a new host.
pub const TOKEN_LIFE: Duration = Duration::from_secs(60 * 60);

/// The life of a certificate from an issuer. It is renewed in the last third, so all issuers can be down for 30 days.
pub const CERTIFICATE_LIFE: Duration = Duration::from_secs(90 * 24 * 60 * 60);

/// Links to nodes that are neither voters nor registered brokers, or whose identity cannot be
/// checked: brokers that register for the first time, controllers that will be added, operators'
/// tools. Beyond the limit the oldest is closed; a real node connects again, and is soon known.
pub const UNPROVED_LINKS: usize = 64;

/// The largest frame from such a node. A broker's registration takes a few kilobytes.
pub const UNPROVED_FRAME: usize = 1024 * 1024;

/// Bytes queued for such a node, in addition to one response that is always accepted.
pub const UNPROVED_QUEUE_BYTES: usize = 2 * 1024 * 1024;

/// Host names that are resolved at once, each in its own thread. Most clusters have fewer nodes.
pub const LOOK_UPS: usize = 64;

/// Link events that wait to be handled. Beyond the limit the links wait, and so do their peers.
pub const LINK_EVENTS: usize = 1_024;

/// With this many topics in the cluster, metadata requests no longer create missing topics, as if
/// `auto.create.topics.enable` were false: otherwise any client that may request metadata could
/// create topics without end.
pub const AUTO_CREATION_ENDS: usize = 10_000;

/// Connections to `metrics.listener`, and the time that each may take. A probe or a scrape needs a
/// few milliseconds.
pub const METRICS_CONNECTIONS: usize = 64;
pub const METRICS_TIME: Duration = Duration::from_secs(5);

/// Committed offsets in one response to a scrape: 10,000 groups with 10 partitions each, which take
/// some 25 MB of text.
pub const METRICS_OFFSETS: usize = 100_000;

/// Transactions that one response to a scrape lists as open for long, and partitions that they hold back. Healthy
/// clusters have none.
pub const METRICS_TRANSACTIONS: usize = 1_000;

/// The pause between two checks for `/settled`. Each sends a request to the controller and looks at all
/// partitions, and probes need no login.
pub const SETTLED_PAUSE: Duration = Duration::from_millis(100);

/// How long a scrape or a probe waits for another node.
pub const METRICS_PEER_TIME: Duration = Duration::from_secs(1);

/// Scrapes within this time get the same committed offsets. Prometheus scrapes every 15 s or less
/// often.
pub const METRICS_REUSE: Duration = Duration::from_secs(1);

/// The least memory for the keys of a log that is compacted: Kafka's figure.
pub const CLEANER_MEMORY: usize = 1024 * 1024;

/// A log that could not be compacted is left alone for this time. The reason, such as a full disk,
/// may be gone then, and a damaged log does not keep others waiting.
pub const CLEANER_REST: Duration = Duration::from_secs(300);
