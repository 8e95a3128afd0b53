//! Bounds of the protocol's own collections, each with its reason. The node's bounds on frames,
//! queues and connections are in `kraft-node`'s `limits.rs`.

/// What a model makes of a [`Limit`] that it lowers.
pub const LOWERED: usize = 2;

/// A number of items that a machine does not go beyond. A model can lower one to [`LOWERED`], and so explore the branches
/// that otherwise only size reaches.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Limit {
    /// [`MAX_RECORDS_PER_BATCH`]
    RecordsPerBatch,
    /// [`MAX_ELECTIONS_PER_PASS`]
    ElectionsPerPass,
    /// [`MAX_AUTO_MOVES`]
    AutoMoves,
    /// [`MAX_QUOTA_ENTITIES`]
    QuotaEntities,
}

impl Limit {
    /// What it counts, in the plural.
    pub fn items(self) -> &'static str {
        match self {
            Limit::RecordsPerBatch => "records in a batch",
            Limit::ElectionsPerPass => "elections in a pass",
            Limit::AutoMoves => "moves at a time",
            Limit::QuotaEntities => "entities with quotas",
        }
    }

    /// Its value in a node.
    #[inline]
    pub(crate) fn shipped(self) -> usize {
        match self {
            Limit::RecordsPerBatch => MAX_RECORDS_PER_BATCH,
            Limit::ElectionsPerPass => MAX_ELECTIONS_PER_PASS,
            Limit::AutoMoves => MAX_AUTO_MOVES,
            Limit::QuotaEntities => MAX_QUOTA_ENTITIES,
        }
    }
}

/// Voters of the quorum. Clusters have at most seven controllers, and one more while a controller
/// is replaced.
pub const MAX_VOTERS: usize = 8;

/// The largest distance by which another node's epoch can credibly be above a node's own (Q13).
/// Each epoch takes an election and so some ten milliseconds at least: the node would have missed
/// hours of nothing but elections. 2,147 such steps use up all epochs.
pub const MAX_EPOCH_RISE: i32 = 1_000_000;

/// Replicas of a partition, those that a reassignment is adding and removing included: a move of
/// five replicas to five others fits.
pub const MAX_REPLICAS: usize = 10;

/// Records of one atomic batch of metadata (K1), and so the partitions that one request may create.
pub const MAX_RECORDS_PER_BATCH: usize = 10_000;

/// The elections that one event of a timer makes at most (P8), so that it does not delay other requests.
pub const MAX_ELECTIONS_PER_PASS: usize = 1_000;

/// The ACLs of a cluster, which every node has in memory: some 100,000.
pub const MAX_ACLS_BYTES: usize = 20 * 1024 * 1024;

/// The ACLs in a response to DeleteAcls, which has each one once for every filter that selects it.
/// Filters that do not overlap never reach this.
pub(crate) const MAX_DELETED_ACLS_BYTES: usize = MAX_ACLS_BYTES;

/// Users, client ids and addresses with quotas, which every node has in memory: some 15 MB.
pub const MAX_QUOTA_ENTITIES: usize = 50_000;

/// Bytes of a user or client id in a quota: enough for the subject of a certificate.
pub const MAX_QUOTA_NAME: usize = 512;

/// Token buckets of a broker. Under a default quota each client id has one, and clients choose their ids.
pub(crate) const MAX_QUOTA_BUCKETS: usize = 100_000;

/// Decisions of one coordinator that wait while an append is in progress: seconds of work for a
/// disk. Beyond that, clients try again.
pub(crate) const MAX_WAITING_DECISIONS: usize = 10_000;

/// Bytes of these decisions: as many as a disk writes in a fraction of a second. They stay when
/// their clients no longer wait, so without in-sync replicas they would grow without end.
pub(crate) const MAX_WAITING_BYTES: usize = 16 * 1024 * 1024;

/// The part of them for one group or transactional id, so that its client does not make the coordinator refuse others.
pub(crate) const MAX_WAITING_BYTES_OF_ONE: usize = MAX_WAITING_BYTES / 4;

/// Its decisions that need a batch of their own, such as offsets in transactions: a fraction of a second of replication.
pub(crate) const MAX_WAITING_BATCHES_OF_ONE: usize = 64;

/// Bytes of a configuration value (Kafka's figure).
pub const MAX_CONFIG_VALUE: usize = 32_767;

/// Bytes of list values that one request may append to or subtract from: 32 of the longest values.
/// The request itself does not contain them, and other requests wait while the controller edits
/// them.
pub const MAX_EDITED_BYTES: usize = 1024 * 1024;

/// Bytes of the configuration that one request may write: each value, with its key and the name of
/// its resource. They are one batch, which every node has to fetch in one message and replay in one
/// step.
pub const MAX_CONFIGURED_BYTES: usize = 20 * 1024 * 1024;

/// Groups with a configuration, which every node has in memory.
pub const MAX_CONFIGURED_GROUPS: usize = 50_000;

/// Partitions in one topic. One request adds fewer than [`MAX_RECORDS_PER_BATCH`], as in Kafka.
pub const MAX_PARTITIONS_PER_TOPIC: i32 = 100_000;

/// Bytes of a topic's name. Kafka's limit, which leaves room for `-<partition>` in a directory
/// name.
pub const MAX_TOPIC_NAME: usize = 249;

/// Bytes of a user's name: as many as of an email address.
pub const MAX_USER_NAME: usize = 254;

/// Bytes of the salt of a user's password. Kafka's own have about 26.
pub const MAX_SALT: usize = 256;

/// Batches remembered per idempotent producer and partition (I1, Kafka's figure).
pub const PRODUCER_BATCHES: usize = 5;

/// Producer ids handed to a broker in one block (K6, Kafka's figure).
pub const PRODUCER_ID_BLOCK: i64 = 1_000;

/// Idempotent producers remembered per partition: some 2 MB. Kafka bounds them by time alone.
pub const MAX_PRODUCERS: usize = 10_000;

/// So many are forgotten at once, because finding the oldest takes a look at all of them.
pub const FORGOTTEN_PRODUCERS: usize = MAX_PRODUCERS / 50;

/// Transactions that can be open in one partition at a time. Their producers are never forgotten.
pub const MAX_OPEN_TRANSACTIONS: usize = MAX_PRODUCERS;

/// Protocols that a member of a group may support. Clients have at most four, and each is compared
/// with those of all members.
pub const MAX_GROUP_PROTOCOLS: usize = 64;

/// Bytes of records in one batch of a coordinator, unless a single record is larger. With its
/// framing a batch stays below Kafka's default of `max.message.bytes`.
pub const MAX_BATCH_BYTES: usize = 900_000;

/// Bytes of the record of a group of the classic protocol: its members and their assignments. It is
/// a batch of its own, and with its framing below the `max.message.bytes` of `__consumer_offsets`.
pub const MAX_GROUP_BYTES: usize = 2 * MAX_BATCH_BYTES - 50_000;

/// Bytes that all members of the groups in one partition of `__consumer_offsets` may keep in memory:
/// thousands of ordinary members. Further ones wait.
pub const MAX_MEMBERS_BYTES: usize = 64 * 1024 * 1024;

/// The part of them for one group, so that a client with the permission for one group leaves room for others.
pub const MAX_GROUP_MEMBERS_BYTES: usize = MAX_MEMBERS_BYTES / 4;

/// Topics of all members of a group of the consumer protocol, counted for each member. The
/// partitions of so many are assigned in about 0.1 s, and the thread does nothing else meanwhile.
pub const MAX_SUBSCRIPTIONS: usize = 200_000;

/// How long the first members of a group wait for another one to join, in milliseconds (G25).
/// Consumers that start together find the coordinator within a fraction of this time. A consumer
/// that joins later causes another rebalance, which costs the members a heartbeat interval.
pub const QUIET_JOIN_MILLISECONDS: i32 = 100;

/// How long a group waits at least for absent static members before it looks again, in milliseconds.
/// Clients can choose a rebalance timeout of 0.
pub const MIN_ABSENCE_MILLISECONDS: i32 = 1_000;

/// The time between two heartbeats of a consumer while its group moves partitions, in milliseconds
/// (N16). A partition that one member gives up to another takes about three heartbeats.
pub const BUSY_HEARTBEAT_MILLISECONDS: i32 = 200;

/// The same while every member has its partitions: within this time a member learns that it has to
/// give some up.
pub const CALM_HEARTBEAT_MILLISECONDS: i32 = 1_000;

/// Milliseconds by which each member lengthens these times, so that a group sends at most 100
/// heartbeats a second.
pub const HEARTBEAT_MILLISECONDS_PER_MEMBER: i32 = 10;

/// How often partitions are moved between members with different subscriptions, until the rest of
/// the imbalance is accepted (Kafka's figure).
pub(crate) const BALANCING_ROUNDS: usize = 16;

/// Requests of one coordinator that wait for the end of a transaction: as many as the producers that
/// a broker can serve at once. Beyond that, clients try again.
pub const MAX_PARKED_REQUESTS: usize = 10_000;

/// Requests of one group or transactional id that wait for the end of its transaction, or until their coordinator has
/// loaded. All of them are then decided without a pause.
pub const MAX_PARKED_REQUESTS_OF_ONE: usize = 16;

/// How long such a request waits at least before the client has to repeat it, in milliseconds. A marker
/// takes some milliseconds, unless its partition has no leader.
pub const PARKED_MILLISECONDS: i64 = 2_000;

/// The time until a refused marker is sent again, in milliseconds. A partition has its next leader
/// about as fast.
pub(crate) const MARKER_RETRY_MILLISECONDS: u32 = 20;

/// The moves that the balancer runs at a time. Their list fits into [`MAX_CONFIG_VALUE`].
pub const MAX_AUTO_MOVES: usize = 200;

/// Subtopologies of a streams group, each of which every heartbeat looks at. Large applications have about a hundred.
pub(crate) const MAX_SUBTOPOLOGIES: usize = 1_000;
