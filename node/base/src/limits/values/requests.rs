//! What one request of a client may contain and cause.

use std::time::Duration;

/// The largest frame from a client: Kafka's default of `socket.request.max.bytes`.
pub const CLIENT_FRAME: usize = 100 * 1024 * 1024;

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

/// Bytes of a name that a member chooses: its id, its instance id, its rack, its protocols. A coordinator copies
/// them for short requests.
pub const MEMBER_NAME: usize = 4_096;

/// Characters of a client's name that its group remembers. Member ids begin with them.
pub const MEMBER_CLIENT_ID: usize = 255;

/// The longest time that a client may wait for records, acknowledgements or the controller. Kafka's
/// clients ask for half a minute, and give up after two.
pub const LONGEST_WAIT: Duration = Duration::from_secs(300);

/// Groups or partitions of one request that are handled at the same time. Each takes a kilobyte meanwhile.
pub const PARTS_AT_ONCE: usize = 64;

/// With this many topics in the cluster, metadata requests no longer create missing topics, as if
/// `auto.create.topics.enable` were false: otherwise any client that may request metadata could
/// create topics without end.
pub const AUTO_CREATION_ENDS: usize = 10_000;
