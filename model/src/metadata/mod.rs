//! Cluster metadata: the records, the image that they build, and the controller's decisions.
//!
//! ```text
//!  Request ──▶ Controller::step ──▶ records ──▶ the quorum's log ──▶ Committed ──▶ image.replay
//!                    │ reads the latest image (committed + own appends)       on every node
//!                    └──▶ response, which waits until its records are committed
//! ```
//!
//! [`Record`]s are the contents of the log, and [`Image`] is the state after them. [`Request`] and
//! [`Response`] are the active controller's messages, [`Event`] and [`Effect`] the machine's
//! interface.

mod balancing;
mod changes;
mod conceal;
pub mod config;
pub mod confirmation;
mod controller;
mod departures;
mod event;
mod features;
mod image;
mod level;
mod logs;
mod lookup;
pub mod partition;
mod peer_access;
mod record;
mod replay;
mod request;
mod restore;
mod snapshot;
mod standing;
mod traced;
mod users;
mod view;

/// The metadata log's name in responses to clients. No topic can have it, because the directory of
/// the metadata log has this name.
pub const METADATA_TOPIC: &str = "__cluster_metadata";

pub use crate::coordinator::RequestId;
pub use balancing::{AutoMove, AutoMoves, BalancerSettings, MoveReason};
pub use changes::Changes;
pub use controller::{
    Controller, ControllerDefaults, MetadataService, ReportedEnd, Start, check_topic_name,
    replace_process,
};
pub use departures::Departures;
pub use event::{Effect, Effects, Event, Fenced, Notice, Timer};
pub use features::{Feature, METADATA_VERSION, TRANSACTION_FEATURE};
pub use image::{Broker, Configs, Image, Partitions, Topic};
pub use level::{FORMAT_FEATURE, FormatLevel, METADATA_VERSION_FEATURE};
pub use logs::{Finding, Inventory, LogReport, LogSize, ReportLogs, ReportSpace};
pub use partition::{Brokers, Partition, effective_min_isr};
pub use peer_access::{LinkCondition, PeerAccess};
pub use record::{
    BrokerRegistrationChange, ConfigRecord, Endpoint, PartitionChange, PartitionRecord, Record,
    RegisterBroker, RegisterController, ResourceKind, SecurityProtocol,
};
pub use replay::{ReplayError, Touched, touched};
pub use request::{
    AlterAnswer, AlterPartition, AlterUsers, BrokerHeartbeat, BrokerRegistration, ConfigChange,
    ConfigOp, CreatePartitions, ElectLeaders, ElectionType, FeatureUpdate, HeartbeatReply,
    IsrProposal, NewTopic, OfClient, ReassignPartition, Refusal, Request, Response, ShrinkReason,
    TopicCreated, TopicDeleted, TopicRef,
};
pub use standing::{Ailment, Reluctance, Suspects, read_broker_ids};
pub use users::{ScramCredential, ScramMechanism, UserChange};
pub use view::View;
