//! A small Kafka client, for kraft's command line and its tests.
//!
//! ```text
//! Client ── metadata cache, leaders, retries ──▶ Connection ── requests in order ──▶ broker
//!   ├─ admin     topics, groups, configurations, cluster, quorum
//!   ├─ Producer  one open batch per partition, one request per leader
//!   └─ Consumer  one fetch in flight per leader; records are read where they were received
//!        └─ GroupConsumer  the same for the partitions that a group gives it
//! ```
//!
//! ```no_run
//! use kraft_client::{Client, ClientError, ClientOptions, Consumer, NewTopic, Producer, Start};
//!
//! # async fn example() -> Result<(), ClientError> {
//! let client = Client::new(ClientOptions::new(vec!["127.0.0.1:9092".to_owned()]));
//! client.create_topic(&NewTopic::named("orders"), false).await?;
//!
//! let producer = Producer::open(&client, "orders", Default::default()).await?;
//! producer.send(0, Some(b"key"), Some(b"value")).await?;
//! producer.close().await?;
//!
//! let mut consumer =
//!     Consumer::open(&client, "orders", &[], Start::Earliest, Default::default()).await?;
//! let fetched = consumer.next().await?;
//! println!("{} batches of partition {}", fetched.batches.len(), fetched.partition);
//! # Ok(())
//! # }
//! ```
//!
//! It runs on a tokio runtime and allocates nothing per record. A producer or a consumer has one topic.
//! It commits no transactions.

#![warn(unreachable_pub)]

mod admin;
mod admission;
mod connection;
mod consumer;
mod deadline;
mod delays;
mod error;
mod failover;
#[cfg(test)]
mod fake;
mod fields;
pub mod frame;
mod group;
pub mod guard;
mod informant;
mod introduction;
mod login;
mod metadata;
mod murmur2;
mod offsets;
mod options;
mod overlap;
mod pipeline;
mod producer;
mod retry;
mod routing;
mod scatter;
mod security;
mod share;
#[cfg(test)]
mod tests;
mod transactional;
mod verbatim;
mod versions;

pub use admin::{
    ActiveProducer, AlterOp, ConfigEntry, CreatedTopic, EligibleLeaders, GroupDescription,
    GroupEpochs, GroupMember, ListEdit, ListedGroup, LogDir, LogSize, MemberEpoch, NewTopic,
    Outcomes, PartitionName, Reassignment, ShareOffset, StreamsTasks, Synonym,
    TransactionDescription, Trouble, UserDescription, VoterListener, is_unknown_topic,
};
pub use connection::Connection;
pub use consumer::{Cause, Consumer, ConsumerConfig, End, Fetched, Jump, Position, Stall};
pub use deadline::within;
pub use delays::Delays;
pub use error::{ClientError, is_retriable_code};
pub use group::{
    GroupConsumer, GroupConsumerConfig, Next, Offsets, Partitions, Positions, next_of_any,
};
pub use informant::Briefing;
pub use introduction::{Features, Introduction};
pub use kraft_model::Secret;
pub use kraft_model::metadata::{ElectionType, ResourceKind, ScramMechanism};
pub use kraft_tls::Invalid;
pub use login::Login;
pub use metadata::{Broker, ClusterMetadata, PartitionMetadata, TopicMetadata};
pub use murmur2::partition_of_key;
pub use offsets::{CommitOffset, CommittedOffset, OffsetSpec, Start};
pub use options::{ClientOptions, Informant};
pub use producer::{Acks, BatchReport, Producer, ProducerConfig};
pub use proto_kafka::messages::{ApiKey, DescribeQuorumResponse};
pub use routing::Client;
pub use scatter::Answers;
pub use security::Security;
pub use share::{ShareConsumer, Taken};
