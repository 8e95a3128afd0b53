//! Administration: topics, groups, configuration, the cluster and its quorum.

mod acls;
mod cluster;
mod configs;
mod consumer_groups;
mod dry_runs;
mod features;
mod groups;
mod log_dirs;
mod partitions;
mod quotas;
mod replicas;
mod share_groups;
mod streams_groups;
mod topics;
mod transactions;
mod troubles;
mod users;

pub use cluster::VoterListener;
pub(crate) use cluster::describe_quorum_at;
pub use configs::{AlterOp, ConfigEntry, ListEdit, Synonym};
pub use consumer_groups::{GroupEpochs, MemberEpoch};
pub use groups::{GroupDescription, GroupMember, ListedGroup};
pub use log_dirs::{LogDir, LogSize};
pub use partitions::{Outcomes, PartitionName};
pub use replicas::{EligibleLeaders, Reassignment};
pub use share_groups::ShareOffset;
pub use streams_groups::StreamsTasks;
pub use topics::{CreatedTopic, NewTopic, is_unknown_topic};
pub use transactions::{ActiveProducer, TransactionDescription};
pub use troubles::Trouble;
pub use users::UserDescription;
