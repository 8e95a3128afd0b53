//! The messages between nodes after the handshake.

use kraft_model::cleaner::PurgePoint;
use kraft_model::metadata::{Request, Response};
use kraft_model::monitor::Pulse;
use kraft_model::raft::{VoterChange, VoterChangeError};
use kraft_model::replica::{FetchOutcome, FetchPosition, Marker, Objection};
use kraft_model::share::Store;
use kraft_model::transaction::{self, Producer, TransactionVersion};
use kraft_model::{
    BrokerEpoch, ErrorCode, LeaderEpoch, Offset, PartitionEpoch, TopicPartition, raft,
};
use serde::{Deserialize, Serialize};

use kraft_base::quorum_view::QuorumView;
use kraft_base::registry::{RegistryAnswer, RegistryQuestion};
use kraft_base::shares::AtLeader;
use kraft_records::Records;
use kraft_storage::VoterEndpoint;

use crate::time::{TimeRequest, TimeResponse};

/// A message on a link. Record batches are not part of the CBOR header. They follow it as raw bytes
/// ("attachments"), in the same order as in the message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Message {
    /// The messages of the quorum. The receiver responds with another one.
    Quorum(raft::Message<Records>),
    /// A request to the active controller. The response is [`Message::ControllerReply`] with the
    /// same `id`.
    Controller {
        id: u64,
        request: Request,
    },
    ControllerReply {
        id: u64,
        response: Response,
    },
    /// A follower's incremental fetch from a broker (the idea of KIP-227 in a format of our own).
    ReplicaFetch(ReplicaFetch),
    ReplicaFetched(ReplicaFetched),
    /// How far the sender has compacted logs of which the receiver has replicas too (C12).
    CleanPoints(Vec<CleanPoint>),
    /// Requests the high watermarks of partitions that the receiver leads, for metrics. The
    /// response is [`Message::HighWatermarksFound`].
    HighWatermarks {
        id: u64,
        partitions: Vec<TopicPartition>,
    },
    /// Partitions that the sender does not lead are missing.
    HighWatermarksFound {
        id: u64,
        found: Vec<(TopicPartition, Offset)>,
    },
    /// A question about transactions, share groups or schemas. The response is [`Message::BrokerAnswer`].
    BrokerQuestion {
        id: u64,
        question: BrokerQuestion,
    },
    BrokerAnswer {
        id: u64,
        answer: BrokerAnswer,
    },
    /// Requests the receiver's view of the quorum (DescribeQuorum, `kraft quorum status`).
    DescribeQuorum {
        id: u64,
    },
    QuorumDescribed {
        id: u64,
        view: QuorumView,
    },
    /// W1: asks for a clock. It may be lost, and is repeated.
    TimeRequest(TimeRequest),
    TimeResponse(TimeResponse),
    /// A voter change (Q12). The leader responds with [`Message::VotersChanged`] when the change is
    /// committed or has failed.
    ChangeVoters {
        id: u64,
        change: VoterChange,
        /// The endpoints of the voter that is added or updated.
        endpoints: Vec<VoterEndpoint>,
    },
    VotersChanged {
        id: u64,
        result: Result<(), VoterChangeError>,
    },
    /// Prevents the timeout of an idle link. The response is [`Message::Pong`].
    Ping,
    Pong,
    /// Between two replicas of a partition. It may be lost, and is repeated.
    Repair {
        id: TopicPartition,
        repair: Repair<Records>,
    },
    /// From the leader of the quorum to a node that fetches from it: its log lacks that node's commit point (Q15).
    NotContinued(raft::CommitPoint),
    /// H1: between brokers, and between a broker and the active controller. It may be lost.
    Pulse(Pulse),
}

/// A fetcher's request: the changes since its last one. Each shard of the follower is a fetcher,
/// which has one request in flight per leader.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ReplicaFetch {
    /// Identifies the follower's fetcher. The leader has a session for each.
    pub fetcher: u32,
    /// 0 starts a session with a full list. Later requests count up. A leader that does not know
    /// the session responds with [`ReplicaFetched::unknown_session`], and the follower starts a new
    /// one.
    pub sequence: u64,
    pub broker_epoch: BrokerEpoch,
    pub max_wait_ms: u32,
    pub max_bytes: u32,
    /// Positions that are new or have moved since the last request.
    pub partitions: Vec<PartitionFetch>,
    /// Partitions that are no longer fetched.
    pub forgotten: Vec<TopicPartition>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PartitionFetch {
    pub id: TopicPartition,
    pub position: FetchPosition,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplicaFetched {
    pub fetcher: u32,
    pub sequence: u64,
    pub unknown_session: bool,
    /// Only partitions with records, a new high watermark, a divergence or an error.
    pub partitions: Vec<FetchedPartition>,
}

/// The number of the attachment with the records.
pub(super) type Attached = u32;

/// [`ReplicaFetched`] without its records.
#[derive(PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct FetchedHeader {
    pub fetcher: u32,
    pub sequence: u64,
    pub unknown_session: bool,
    pub partitions: Vec<(TopicPartition, FetchPosition, FetchOutcome<Option<Attached>>)>,
    /// The producers of each [`FetchOutcome::OutOfRangeWithProducers`], which `partitions` has without them. Release 0.2.0
    /// skips this field, but would refuse an unknown variant or attachment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub producers: Vec<DeletedProducers>,
}

/// The producers of the records that a leader has deleted.
#[derive(PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct DeletedProducers {
    /// The place of the response in [`FetchedHeader::partitions`].
    pub place: usize,
    /// In the form of a producer snapshot.
    #[serde(with = "serde_bytes")]
    pub snapshot: Vec<u8>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FetchedPartition {
    pub id: TopicPartition,
    pub position: FetchPosition,
    /// `Records { records: None, .. }`: only the high watermark or the log start has moved.
    pub outcome: FetchOutcome<Option<Records>>,
}

/// About records that one replica lacks. `B` stands for records.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Repair<B> {
    /// D3: from a follower to its leader.
    Objection {
        broker_epoch: BrokerEpoch,
        objection: Objection,
    },
    Overruled(Objection),
    /// D9: the sender's records at these offsets are damaged. The response is [`Repair::Found`].
    Wanted {
        from: Offset,
        to: Offset,
    },
    Found {
        from: Offset,
        supply: Supply<B>,
    },
    /// C14: the sender's purge point.
    Purged(PurgePoint),
    /// A follower's own purge point, in response to its leader's.
    Adopted(PurgePoint),
    /// Precedes [`Repair::Found`]: the sender has compacted its log below this point.
    Cleaned(PurgePoint),
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Supply<B> {
    /// The replica's first committed records from the wanted offset on, even if they lie behind the
    /// wanted range. So the answer says what the replica lacks, also if it arrives during a later
    /// question.
    Records(B),
    /// The replica may have them, but does not know yet that they are committed.
    Later,
    /// The replica has no records from there on.
    Never,
}

impl<B> Repair<B> {
    /// The same message with `f(records)` in place of its records.
    pub(super) fn try_map<C, E>(
        self,
        f: impl FnOnce(B) -> Result<Supply<C>, E>,
    ) -> Result<Repair<C>, E> {
        Ok(match self {
            Repair::Objection { broker_epoch, objection } => {
                Repair::Objection { broker_epoch, objection }
            }
            Repair::Overruled(objection) => Repair::Overruled(objection),
            Repair::Purged(point) => Repair::Purged(point),
            Repair::Adopted(point) => Repair::Adopted(point),
            Repair::Cleaned(point) => Repair::Cleaned(point),
            Repair::Wanted { from, to } => Repair::Wanted { from, to },
            Repair::Found { from, supply } => {
                let supply = match supply {
                    Supply::Records(records) => f(records)?,
                    Supply::Later => Supply::Later,
                    Supply::Never => Supply::Never,
                };
                Repair::Found { from, supply }
            }
        })
    }
}

/// The questions that brokers ask each other about transactions, share groups and schemas.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum BrokerQuestion {
    /// For the coordinator of this partition of `__transaction_state`.
    Transaction {
        partition: TopicPartition,
        request: transaction::Request,
    },
    /// Markers for partitions that the receiver leads.
    #[serde(rename = "Write")]
    WriteMarkers(Vec<MarkerOrder>),
    Share {
        group: String,
        question: ShareQuestion,
    },
    Registry(RegistryQuestion),
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ShareQuestion {
    /// From a leader to the group's coordinator (S24).
    Load { partition: TopicPartition, epoch: LeaderEpoch, start: Offset },
    /// The same way (S27).
    Store { partition: TopicPartition, store: Store },
    /// From the coordinator to a leader (S8).
    Standings(Vec<TopicPartition>),
}

/// In the order of the question.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum BrokerAnswer {
    #[serde(rename = "Coordinator")]
    Transaction(Result<transaction::Response, ErrorCode>),
    /// For each order.
    #[serde(rename = "Written")]
    MarkersWritten(Vec<Result<(), ErrorCode>>),
    Loaded(Result<Store, ErrorCode>),
    Stored(Result<(), ErrorCode>),
    /// Partitions that the sender does not lead are missing.
    Standings(Vec<AtLeader>),
    Registry(RegistryAnswer),
}

/// A transaction has ended, and this partition needs its marker (T24).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MarkerOrder {
    pub producer: Producer,
    pub marker: Marker,
    pub version: TransactionVersion,
    pub partition: TopicPartition,
}

/// The sender's log of a partition has one record of each key below `end`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CleanPoint {
    pub id: TopicPartition,
    /// The partition's state as the sender knows it. The replicas may have changed since.
    pub partition_epoch: PartitionEpoch,
    pub end: Offset,
}
