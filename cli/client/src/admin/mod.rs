//! Administration: topics, groups, configuration, the cluster and its quorum.

mod acls;
mod cluster;
mod configs;
mod consumer_groups;
mod features;
mod groups;
mod log_dirs;
mod quotas;
mod replicas;
mod topics;
mod transactions;
mod users;

use proto_kafka::messages::{ApiKey, TopicName};
use proto_kafka::protocol::StrBytes;

pub use cluster::VoterListener;
pub use configs::{AlterOp, ConfigEntry, Synonym};
pub use consumer_groups::{GroupEpochs, MemberEpoch};
pub use features::Features;
pub use groups::{CommitOffset, CommittedOffset, GroupDescription, GroupMember, ListedGroup};
pub use replicas::{EligibleLeaders, Reassignment};
pub use topics::{NewTopic, is_unknown_topic};
pub use transactions::{ActiveProducer, TransactionDescription};
pub use users::UserDescription;

use crate::error::ClientError;

pub fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

pub fn topic_name(name: &str) -> TopicName {
    TopicName(text(name))
}

/// The only item of a response to a request about one thing.
pub fn first<T>(api: ApiKey, what: &str, items: Vec<T>) -> Result<T, ClientError> {
    let missing = || ClientError::Incomplete { api, what: what.to_owned() };
    items.into_iter().next().ok_or_else(missing)
}
