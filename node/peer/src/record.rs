//! Metadata records as the values of the metadata log: CBOR arrays `[kind, version, body]`.
//!
//! The number of a kind is Kafka's API key for the record with that name. Snapshots contain the
//! same records. The golden files have an example of each. A changed body needs a new version,
//! and a new kind or version a format level.

use bytes::Bytes;
use kraft_model::inline::Nodes;
use kraft_model::metadata::{PartitionChange, Record};
use kraft_model::{NodeId, Offset, Secret, TopicPartition};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};

use super::cbor::{self, CborError};
use kraft_records::{BatchError, RecordBatch, Records, values};

/// The version in which all records are written.
const VERSION: u8 = 0;

/// The highest metadata.version whose records this release supports (Kafka's numbering, 4.0-IV3).
pub(crate) const NEWEST_METADATA_VERSION: i16 = 25;

/// Why bytes are not a metadata record that this release can replay.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    #[error("a metadata record cannot be encoded")]
    Encode(#[source] CborError),
    #[error("a metadata record of kind {kind} cannot be read")]
    Body {
        kind: u16,
        #[source]
        source: CborError,
    },
    #[error("a change of partition names {0} as its leader, which is no node's id")]
    Leader(i32),
    #[error("not a metadata record")]
    Form(#[source] CborError),
    #[error(
        "metadata records of kind {kind} need {}, which this release does not replay",
        needed(*kind)
    )]
    Kind { kind: u16 },
    #[error(
        "version {version} of metadata record kind {kind} needs a metadata.version above \
         {NEWEST_METADATA_VERSION}; run a newer release"
    )]
    Version { kind: u16, version: u8 },
}

/// Why a batch of the metadata log cannot be replayed.
#[derive(Debug, thiserror::Error)]
pub enum UnreadableBatch {
    #[error("the metadata batch at offset {0} cannot be read: {1}")]
    Batch(Offset, BatchError),
    #[error("the metadata batch at offset {0} cannot be read: {1}")]
    Record(Offset, RecordError),
}

/// Kafka's kinds that kraft does not support, with the metadata.version that introduces them.
const FOREIGN: &[(u16, &str, i16)] = &[
    (7, "FenceBroker", 1),
    (8, "UnfenceBroker", 1),
    (10, "DelegationToken", 14),
    (21, "ZkMigrationState", 8),
    (23, "BeginTransaction", 13),
    (24, "EndTransaction", 13),
    (25, "AbortTransaction", 13),
    (26, "RemoveDelegationToken", 14),
];

fn needed(kind: u16) -> String {
    match FOREIGN.iter().find(|&&(number, ..)| number == kind) {
        Some((_, name, level)) => format!("metadata.version {level} with {name}"),
        None => format!("a metadata.version above {NEWEST_METADATA_VERSION}"),
    }
}

/// [`PartitionChange`] with Kafka's numbers for the leader: CBOR encodes nested options as one
/// null, which would turn "no leader" into "unchanged".
#[derive(Serialize, Deserialize)]
struct ChangeBody {
    id: TopicPartition,
    replicas: Option<Nodes>,
    isr: Option<Nodes>,
    removing: Option<Nodes>,
    adding: Option<Nodes>,
    leader: i32,
    recovering: Option<bool>,
    elr: Option<Nodes>,
    last_known_elr: Option<Nodes>,
}

#[derive(Serialize, Deserialize)]
struct SecretBody {
    #[serde(with = "kraft_model::secret::exposed")]
    secret: Secret,
}

/// Kafka has no such record. Its own numbers are far below.
const SALT_SECRET: u16 = 1000;

const LEADER_UNCHANGED: i32 = -2;
const NO_LEADER: i32 = -1;

/// The bytes of one record.
///
/// # Errors
/// [`RecordError::Encode`], which does not happen with our records.
pub fn encode(record: &Record) -> Result<Bytes, RecordError> {
    match record {
        Record::RegisterBroker(body) => value(0, body),
        Record::UnregisterBroker { broker, epoch } => value(1, &(broker, epoch)),
        Record::Topic { id, name } => value(2, &(id, name)),
        Record::Partition(body) => value(3, body),
        Record::Config(body) => value(4, body),
        Record::PartitionChange(change) => value(5, &change_body(change)),
        Record::RemoveTopic { id } => value(9, &(id,)),
        Record::FeatureLevel { name, level } => value(12, &(name, level)),
        Record::ProducerIds { broker, epoch, next } => value(15, &(broker, epoch, next)),
        Record::BrokerRegistrationChange(body) => value(17, body),
        Record::ClientQuota { entity, kind, rate } => value(14, &(entity, kind, rate)),
        Record::NoOp => value(20, &()),
        Record::RegisterController(body) => value(27, body),
        Record::AccessControlEntry(acl) => value(18, acl),
        Record::RemoveAccessControlEntry(acl) => value(19, acl),
        Record::ClearElr { topic } => value(28, &(topic,)),
        Record::UserScramCredential { user, mechanism, credential } => {
            value(11, &(user, mechanism, credential))
        }
        Record::RemoveUserScramCredential { user, mechanism } => value(22, &(user, mechanism)),
        Record::SaltSecret { secret } => value(SALT_SECRET, &SecretBody { secret: secret.clone() }),
    }
}

fn value<T: Serialize>(kind: u16, body: &T) -> Result<Bytes, RecordError> {
    cbor::encode(&(kind, VERSION, body)).map_err(RecordError::Encode)
}

/// The metadata records in a batch. A control batch has none.
///
/// # Errors
/// If it is no batch, or if one of its values is no record ([`decode`]).
pub fn decode_batch(batch: &Records) -> Result<Vec<Record>, UnreadableBatch> {
    let fault = |error| UnreadableBatch::Batch(batch.base, error);
    if RecordBatch::read(&batch.bytes).map_err(fault)?.is_control() {
        return Ok(Vec::new());
    }
    let record = |value: Result<_, _>| {
        let decoded = decode(value.map_err(fault)?);
        decoded.map_err(|error| UnreadableBatch::Record(batch.base, error))
    };
    values(&batch.bytes).map(record).collect()
}

/// Decodes `bytes`, which must contain exactly one record.
///
/// # Errors
/// [`RecordError::Kind`] and [`RecordError::Version`] for records of a newer release, otherwise
/// damage.
pub fn decode(bytes: &[u8]) -> Result<Record, RecordError> {
    let (kind, version, _): (u16, u8, IgnoredAny) =
        cbor::decode(bytes).map_err(RecordError::Form)?;
    let known =
        matches!(kind, 0..=5 | 9 | 11 | 12 | 14 | 15 | 17..=20 | 22 | 27 | 28 | SALT_SECRET);
    if !known {
        return Err(RecordError::Kind { kind });
    }
    if version != VERSION {
        return Err(RecordError::Version { kind, version });
    }
    Ok(match kind {
        0 => Record::RegisterBroker(body(kind, bytes)?),
        1 => {
            let (broker, epoch) = body(kind, bytes)?;
            Record::UnregisterBroker { broker, epoch }
        }
        2 => {
            let (id, name) = body(kind, bytes)?;
            Record::Topic { id, name }
        }
        3 => Record::Partition(body(kind, bytes)?),
        4 => Record::Config(body(kind, bytes)?),
        5 => Record::PartitionChange(change(body(kind, bytes)?)?),
        9 => {
            let (id,) = body(kind, bytes)?;
            Record::RemoveTopic { id }
        }
        11 => {
            let (user, mechanism, credential) = body(kind, bytes)?;
            Record::UserScramCredential { user, mechanism, credential }
        }
        12 => {
            let (name, level) = body(kind, bytes)?;
            Record::FeatureLevel { name, level }
        }
        14 => {
            let (entity, kind, rate) = body(kind, bytes)?;
            Record::ClientQuota { entity, kind, rate }
        }
        15 => {
            let (broker, epoch, next) = body(kind, bytes)?;
            Record::ProducerIds { broker, epoch, next }
        }
        17 => Record::BrokerRegistrationChange(body(kind, bytes)?),
        18 => Record::AccessControlEntry(body(kind, bytes)?),
        19 => Record::RemoveAccessControlEntry(body(kind, bytes)?),
        20 => {
            let () = body(kind, bytes)?;
            Record::NoOp
        }
        22 => {
            let (user, mechanism) = body(kind, bytes)?;
            Record::RemoveUserScramCredential { user, mechanism }
        }
        27 => Record::RegisterController(body(kind, bytes)?),
        28 => {
            let (topic,) = body(kind, bytes)?;
            Record::ClearElr { topic }
        }
        SALT_SECRET => {
            let SecretBody { secret } = body(kind, bytes)?;
            Record::SaltSecret { secret }
        }
        _ => return Err(RecordError::Kind { kind }),
    })
}

fn body<T: DeserializeOwned>(kind: u16, bytes: &[u8]) -> Result<T, RecordError> {
    let decoded: Result<(u16, u8, T), CborError> = cbor::decode(bytes);
    decoded.map(|(_, _, body)| body).map_err(|source| RecordError::Body { kind, source })
}

fn change_body(change: &PartitionChange) -> ChangeBody {
    let &PartitionChange {
        id,
        replicas,
        isr,
        removing,
        adding,
        leader,
        recovering,
        elr,
        last_known_elr,
    } = change;
    let leader = match leader {
        None => LEADER_UNCHANGED,
        Some(None) => NO_LEADER,
        Some(Some(NodeId(id))) => id,
    };
    ChangeBody { id, replicas, isr, removing, adding, leader, recovering, elr, last_known_elr }
}

fn change(body: ChangeBody) -> Result<PartitionChange, RecordError> {
    let ChangeBody { id, replicas, isr, removing, adding, leader, recovering, elr, last_known_elr } =
        body;
    let leader = match leader {
        LEADER_UNCHANGED => None,
        NO_LEADER => Some(None),
        id if id >= 0 => Some(Some(NodeId(id))),
        other => return Err(RecordError::Leader(other)),
    };
    Ok(PartitionChange {
        id,
        replicas,
        isr,
        removing,
        adding,
        leader,
        recovering,
        elr,
        last_known_elr,
    })
}
