//! The table of the kinds of findings: the name of each, how bad it is, its words, and its cure.
//! The report lists them in this order.

use serde::{Deserialize, Serialize};

/// How bad a finding is, the worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Level {
    /// The damage has been done in this run.
    Happened,
    /// No damage was seen, but a fault or a restart would cause it.
    AtRisk,
    /// Correct applications can have it, too.
    Note,
}

/// What a finding says. Its sentence is a count, the noun and the predicate.
pub(crate) struct Words {
    pub noun: &'static str,
    pub predicate: &'static str,
    pub cure: &'static str,
}

macro_rules! kinds {
    ($($kind:ident $name:literal $level:ident, $noun:literal $what:literal, $cure:literal;)*) => {
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
        pub enum Kind { $(#[serde(rename = $name)] $kind,)* }

        impl Kind {
            pub const ALL: &[Kind] = &[$(Kind::$kind,)*];

            pub fn name(self) -> &'static str {
                match self { $(Kind::$kind => $name,)* }
            }

            pub fn level(self) -> Level {
                match self { $(Kind::$kind => Level::$level,)* }
            }

            pub(crate) fn words(self) -> Words {
                match self { $(Kind::$kind => Words { noun: $noun, predicate: $what, cure: $cure },)* }
            }
        }
    };
}

kinds! {
    LostRecords "lost-records" Happened,
        "record" "acknowledged with acks=1 or sent with acks=0, and lost in a failover",
        "set acks=all";
    DuplicateRecords "duplicate-records" Happened,
        "record" "written twice by a retry",
        "set enable.idempotence=true";
    ReorderedRecords "reordered-records" Happened,
        "record" "written out of order by a retry",
        "set enable.idempotence=true";
    ReusedSequence "reused-sequence" Happened,
        "record" "sent with the sequence numbers of an aborted batch and not written, by a bug of librdkafka",
        "call flush() before abort_transaction(), or replace the producer after an abort";
    SkippedByReset "skipped-by-reset" Happened,
        "record" "skipped when the group had no valid offset, and never delivered to it",
        "set auto.offset.reset=earliest, and keep records (retention.ms) for longer than the group can be behind";
    SkippedByCommit "skipped-by-commit" Happened,
        "record" "skipped by an offset commit, and never delivered to the group",
        "commit the offset of the last processed record plus one, and do not seek over records";
    RewoundOffsets "rewound-offsets" Happened,
        "record" "delivered again after the group had committed them",
        "keep the group's offsets: do not commit lower ones, or let them expire (offsets.retention.minutes)";
    ReadAgainUncommitted "read-again-uncommitted" Happened,
        "record" "delivered again, because the group never commits",
        "commit offsets after processing, or set enable.auto.commit=true";
    SlowMember "slow-member" Happened,
        "member" "removed for being too slow",
        "poll more often: lower max.poll.records, or raise max.poll.interval.ms (session.timeout.ms in clients without a heartbeat thread)";
    NoLeave "no-leave" Happened,
        "member" "ended without leaving the group",
        "close the consumer before its process ends";
    OpenTransaction "open-transaction" Happened,
        "transaction" "left open, which holds read_committed consumers back",
        "commit or abort on every path, within transaction.timeout.ms";
    AbortedRead "aborted-read" Happened,
        "record" "of aborted transactions delivered to a consumer",
        "set isolation.level=read_committed";
    ConnectionPerRecord "connection-per-record" Happened,
        "connection" "opened for a single produce request",
        "create one producer, and reuse it";
    ForeignCommit "foreign-commit" Happened,
        "commit" "for a partition of another member, which moved its offset back",
        "commit only the partitions that the member owns: forget the offsets of revoked ones";
    SharedTransactionalId "shared-transactional-id" Happened,
        "producer" "fenced by another one with the same transactional.id, while both were alive",
        "give each instance a transactional.id of its own";
    DeliveryLimit "delivery-limit" Happened,
        "record" "delivered to a share group up to its limit, and never accepted",
        "acknowledge with ACCEPT after processing, and with REJECT what can never succeed";
    RefusedSchema "refused-schema" Happened,
        "registration" "of a schema refused by the registry",
        "change the schema as the subject's level of compatibility allows; 'kraft schemas check' tries a change";
    RefusedVersion "refused-version" Happened,
        "connection" "closed, because the brokers do not support a request's version",
        "upgrade the client, or change its setting for Kafka's version; a client of Kafka 2 or 3 can also stay as it is, with --set legacy.clients.enable=true, unless it uses a record format from before Kafka 0.11";
    WeakAcks "weak-acks" AtRisk,
        "record" "written with acks=0 or acks=1, which a failover can lose",
        "set acks=all";
    NoIdempotence "no-idempotence" AtRisk,
        "record" "written without idempotence, which a retry can duplicate or reorder",
        "set enable.idempotence=true";
    CommitAhead "commit-ahead" AtRisk,
        "commit" "beyond all that was delivered: a restart would skip records",
        "commit the offset of the last processed record plus one";
    CommitOneShort "commit-one-short" AtRisk,
        "commit" "off by one (the last delivered offset instead of the next one): a restart reads the last record again",
        "commit the offset of the last processed record plus one";
    NoCommit "no-commit" AtRisk,
        "record" "delivered to a group that never commits: a restart reads them again, or skips newer ones",
        "commit offsets after processing, or set enable.auto.commit=true";
    PollInterval "poll-interval" AtRisk,
        "member" "left and joined again, as clients do when the application does not poll in time",
        "poll more often: lower max.poll.records, or raise max.poll.interval.ms";
    UncommittedRead "uncommitted-read" AtRisk,
        "partition" "with transactions read by a consumer that would also get aborted records",
        "set isolation.level=read_committed";
    AccidentalTopic "accidental-topic" AtRisk,
        "topic" "created automatically, and not both written and read",
        "check the name; create topics explicitly, and set auto.create.topics.enable=false";
    UnknownSchemaId "unknown-schema-id" AtRisk,
        "record" "written with a schema id that is not in the registry, which deserializers refuse",
        "give the serializer this cluster's registry (SCHEMA_REGISTRY_URL), not a mock or another one";
    UndecodableRecords "undecodable-records" AtRisk,
        "record" "written to a topic with a subject, and not decodable by a schema",
        "use the schema registry's serializer in every producer of the topic";
    Incomplete "incomplete" AtRisk,
        "limit" "of the report reached, so it leaves out the findings that need all events",
        "split the test, or use fewer client ids";
    ReadAgain "read-again" Note,
        "record" "delivered again after a rebalance or a restart; the client may only have prefetched them",
        "commit before partitions are revoked, and make processing idempotent";
    UnreadTopic "unread-topic" Note,
        "topic" "written and never read",
        "check the consumers' subscriptions";
}

impl Kind {
    /// If this kind is a risk, returns the kinds that show its damage, and have the same cure.
    pub fn comes_true_as(self) -> &'static [Kind] {
        use Kind::*;
        match self {
            WeakAcks => &[LostRecords],
            NoIdempotence => &[DuplicateRecords, ReorderedRecords],
            NoCommit => &[ReadAgainUncommitted],
            UncommittedRead => &[AbortedRead],
            _ => &[],
        }
    }

    /// Returns the kinds beside which a report leaves this one out for the same client and group,
    /// because it is their risk or their mere consequence.
    pub(crate) fn superseded_by(self) -> &'static [Kind] {
        use Kind::*;
        match self {
            WeakAcks => &[LostRecords],
            NoIdempotence => &[DuplicateRecords],
            UncommittedRead => &[AbortedRead],
            // A client that has lost its place in the group does not send its commits.
            NoCommit => &[ReadAgainUncommitted, SlowMember, PollInterval],
            ReadAgainUncommitted => &[SlowMember, PollInterval],
            OpenTransaction => &[SharedTransactionalId],
            _ => &[],
        }
    }

    /// Whether idempotence in the producer would prevent it.
    pub(crate) fn is_lack_of_idempotence(self) -> bool {
        matches!(self, Kind::NoIdempotence | Kind::DuplicateRecords | Kind::ReorderedRecords)
    }

    /// Whether it says that something has not happened, which only an observer of all events knows.
    pub(crate) fn needs_all_events(self) -> bool {
        use Kind::*;
        matches!(
            self,
            SkippedByReset
                | SkippedByCommit
                | ReadAgainUncommitted
                | SlowMember
                | NoLeave
                | OpenTransaction
                | CommitAhead
                | CommitOneShort
                | NoCommit
                | DeliveryLimit
                | AccidentalTopic
                | UnreadTopic
        )
    }
}
