//! How an application uses Kafka. The profile decides which scenarios apply to it, and tells the
//! engine which requests to disturb and how long to wait for them.

use std::collections::BTreeSet;
use std::time::Duration;

use super::record::Partition;

/// What an application has been seen to do: in one run, or in all its undisturbed runs.
#[derive(Clone, Debug, Default)]
pub(crate) struct AppProfile {
    /// The partitions of its results, in which scenarios hold or refuse writes.
    pub written_partitions: BTreeSet<Partition>,
    /// The longest time from a delivery to the next commit. It is `None` if the application has
    /// not committed before it was told to stop.
    pub commit_period: Option<Duration>,
    /// The groups for which it commits offsets outside transactions.
    pub committing_groups: BTreeSet<String>,
    /// Whether it acknowledges the records of a share group.
    pub acknowledges: bool,
    pub has_transactions: bool,
    /// Whether it joins a group, rather than assigning partitions to itself.
    pub is_member: bool,
    /// Whether its groups have the classic protocol, with JoinGroup and SyncGroup.
    pub uses_classic_protocol: bool,
    /// Whether its input has lines for aborted transactions.
    pub has_aborted_input: bool,
}

impl AppProfile {
    /// Adds what the application has done in another run.
    pub(super) fn merge(&mut self, other: &AppProfile) {
        self.written_partitions.extend(other.written_partitions.iter().cloned());
        self.commit_period = self.commit_period.max(other.commit_period);
        self.committing_groups.extend(other.committing_groups.iter().cloned());
        self.acknowledges |= other.acknowledges;
        self.has_transactions |= other.has_transactions;
        self.is_member |= other.is_member;
        self.uses_classic_protocol |= other.uses_classic_protocol;
        self.has_aborted_input |= other.has_aborted_input;
    }

    /// Returns the topics of the written partitions, each once.
    pub(crate) fn written_topics(&self) -> Vec<String> {
        let partitions = self.written_partitions.iter();
        let mut topics: Vec<String> = partitions.map(|partition| partition.topic.clone()).collect();
        topics.dedup();
        topics
    }
}
