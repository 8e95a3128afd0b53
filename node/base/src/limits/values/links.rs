//! Messages and queues between nodes.

/// The largest CBOR header from a peer. A metadata request of 10,000 records fits; record batches
/// follow after the header.
pub const PEER_HEADER: usize = 8 * 1024 * 1024;

/// The largest frame from a peer, with its record batches: a fetch response
/// (`replica.fetch.response.max.bytes`, 10 MiB) plus one batch that is larger by itself.
pub const PEER_FRAME: usize = 120 * 1024 * 1024;

/// CBOR nesting. The deepest message has seven levels.
pub const CBOR_DEPTH: usize = 16;

/// CBOR items in one header: twice 10,000 partitions with seven fields.
pub const CBOR_ITEMS: usize = 262_144;

/// Partitions in one message between nodes, so that it stays well below [`CBOR_ITEMS`].
pub const MESSAGE_PARTITIONS: usize = 5_000;

/// Frames queued for one peer. When the queue is full, sending fails.
pub const LINK_QUEUE: usize = 4_096;

/// Bytes queued for one peer: two of the largest frames, so that a slow link cannot take the memory
/// that others need.
pub const LINK_QUEUE_BYTES: usize = 2 * PEER_FRAME;

/// Link events that wait to be handled. Beyond the limit the links wait, and so do their peers.
pub const LINK_EVENTS: usize = 1_024;

/// Messages from peers that wait for the quorum actor. Beyond the limit, messages of the quorum are
/// dropped, which the protocol allows.
pub const QUORUM_MAILBOX: usize = 8_192;

/// Host names that are resolved at once, each in its own thread. Most clusters have fewer nodes.
pub const LOOK_UPS: usize = 64;

/// The bytes that a connection may hold back when an ordered fault makes the node slow: enough for 5 MB/s with
/// a delay of 200 ms.
pub(crate) const LATE_BYTES: usize = 1024 * 1024;
