//! What the parts of a broker, and other brokers, ask of the schema registry.

use bytes::Bytes;
use kraft_model::{ErrorCode, LeaderEpoch, TopicPartition};
use serde::{Deserialize, Serialize};

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RegistryQuestion {
    /// For the leader of `_schemas/0`.
    Forward(ApiRequest),
    /// R6: for another replica of that partition.
    LeaderEpoch(TopicPartition),
    /// Asks the leader whether the registry has changed. The answer is a [`RegistryAnswer::Response`].
    /// `kraft_peer::wire` has its form in a frame.
    #[serde(skip)]
    Revision,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RegistryAnswer {
    Response(Result<ApiResponse, Unanswered>),
    LeaderEpoch(Result<LeaderEpoch, ErrorCode>),
}

/// A request of the REST API, whose sender may make it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ApiRequest {
    pub method: String,
    /// The path with its query, still percent-encoded.
    pub target: String,
    /// A frame has it behind its header.
    #[serde(skip)]
    pub body: Bytes,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ApiResponse {
    pub status: u16,
    #[serde(skip)]
    pub body: Bytes,
}

/// Why the broker that was asked has no response.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Unanswered {
    pub code: ErrorCode,
    /// The change may be in the log.
    pub is_in_doubt: bool,
}

impl From<ErrorCode> for Unanswered {
    fn from(code: ErrorCode) -> Unanswered {
        Unanswered { code, is_in_doubt: false }
    }
}

/// The parts of records that must fit a registered schema.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Checked {
    Parts {
        key: bool,
        value: bool,
    },
    /// Those with a subject `TOPIC-key` or `TOPIC-value`. Nothing is checked while many batches wait for this.
    WithSubject,
}

/// A key or a value that fits no registered schema.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Misfit {
    /// It has the form of an id, which the registry lacks.
    pub has_unknown_id: bool,
    /// Such as "the value of record 3 has no schema id".
    pub why: String,
    /// The record's index in its batch. It is unknown if one of several records has ended a worker.
    pub record: Option<usize>,
}

/// Kafka's errors as those of the registry: `error_code`, whose first three digits are the status.
pub const REGISTRY_ERRORS: [(ErrorCode, u32); 9] = [
    (ErrorCode::SaslAuthenticationFailed, 401),
    (ErrorCode::TopicAuthorizationFailed, 403),
    (ErrorCode::ResourceNotFound, 40403),
    (ErrorCode::InvalidRecord, 409),
    (ErrorCode::InvalidRequest, 42201),
    (ErrorCode::ThrottlingQuotaExceeded, 429),
    (ErrorCode::KafkaStorageError, 50001),
    (ErrorCode::RequestTimedOut, 50002),
    (ErrorCode::LeaderNotAvailable, 50004),
];
