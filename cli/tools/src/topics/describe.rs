//! `kafka-topics --describe`.

use kraft_client::{
    Client, ClientError, ConfigEntry, EligibleLeaders, PartitionMetadata, Reassignment,
    ResourceKind, TopicMetadata,
};
use kraft_model::{ClusterId, ErrorCode};
use kraft_output::{Failure, line, visible};

use crate::fault::{Fault, code};
use crate::java::{hash, joined, sort_by_hash};

const OTHER_ACTIONS: [&str; 4] = ["list", "create", "delete", "alter"];

#[derive(Debug, clap::Args)]
pub(super) struct Selection {
    /// Describe only partitions with a replica outside the ISR
    #[arg(long, conflicts_with_all = OTHER_ACTIONS)]
    under_replicated_partitions: bool,
    /// Describe only partitions without a leader
    #[arg(long, conflicts_with_all = OTHER_ACTIONS)]
    unavailable_partitions: bool,
    /// Describe only partitions whose ISR is smaller than min.insync.replicas
    #[arg(long, conflicts_with_all = OTHER_ACTIONS)]
    under_min_isr_partitions: bool,
    /// Describe only partitions whose ISR has exactly min.insync.replicas members
    #[arg(long, conflicts_with_all = OTHER_ACTIONS)]
    at_min_isr_partitions: bool,
    /// Describe only topics with a configuration that is not the default
    #[arg(long, conflicts_with_all = OTHER_ACTIONS)]
    topics_with_overrides: bool,
    /// The most partitions to request at a time
    #[arg(long, value_name = "COUNT", default_value_t = 2000)]
    partition_size_limit_per_response: i32,
}

struct Partition<'a> {
    metadata: &'a PartitionMetadata,
    reassignment: Option<&'a Reassignment>,
    /// `None` if the brokers do not know the concept.
    eligible: Option<&'a EligibleLeaders>,
}

impl Selection {
    pub(super) async fn describe(
        &self,
        client: &Client,
        mut topics: Vec<TopicMetadata>,
    ) -> Result<(), Fault> {
        if self.topics_with_overrides && self.selects_partitions() {
            return Err(Failure::usage("--topics-with-overrides shows no partitions").into());
        }
        if topics.is_empty() {
            return Ok(());
        }
        let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
        let page = self.partition_size_limit_per_response;
        let eligible = if_available(client.eligible_leaders(&names, page).await)?;
        let reassignments = if_available(client.reassignments().await)?;
        sort_by_hash(&mut topics, 1, |topic| hash(&topic.name));
        for topic in &topics {
            let configs = client.describe_configs(ResourceKind::Topic, &topic.name).await?;
            let partitions = topic.partitions.iter().map(|metadata| {
                let place = (topic.name.clone(), metadata.index);
                let (reassignment, eligible) = (reassignments.get(&place), eligible.get(&place));
                Partition { metadata, reassignment, eligible }
            });
            self.print(topic, configs, &partitions.collect::<Vec<_>>())?;
        }
        Ok(())
    }

    fn selects_partitions(&self) -> bool {
        self.under_replicated_partitions
            || self.unavailable_partitions
            || self.under_min_isr_partitions
            || self.at_min_isr_partitions
    }

    fn print(
        &self,
        topic: &TopicMetadata,
        mut configs: Vec<ConfigEntry>,
        partitions: &[Partition<'_>],
    ) -> Result<(), Failure> {
        let min_isr = configs.iter().find(|entry| entry.name == "min.insync.replicas");
        let min_isr = min_isr.and_then(|entry| entry.value.as_ref()?.parse().ok()).unwrap_or(1);
        // Keys in one bucket keep the order of their definitions in Kafka, which is this one for the usual keys.
        configs.sort_by(|one, other| other.name.cmp(&one.name));
        sort_by_hash(&mut configs, 16, |entry| hash(&entry.name));
        configs.retain(|entry| entry.source != "default");
        if !(self.selects_partitions() || self.topics_with_overrides && configs.is_empty()) {
            let setting =
                |it: &ConfigEntry| format!("{}={}", it.name, it.value.as_deref().unwrap_or("null"));
            line(&format!(
                "Topic: {}\tTopicId: {}\tPartitionCount: {}\tReplicationFactor: {}\tConfigs: {}",
                topic.name,
                ClusterId(topic.id.as_u128()),
                partitions.len(),
                partitions.first().map_or(0, Partition::replication_factor),
                visible(&configs.iter().map(setting).collect::<Vec<_>>().join(","))
            ))?;
        }
        let is_shown = |it: &&Partition<'_>| {
            let (isr, is_offline) = (it.metadata.isr.len(), it.metadata.leader.is_none());
            !(self.selects_partitions() || self.topics_with_overrides)
                || (self.under_replicated_partitions && isr < it.replication_factor())
                || (self.unavailable_partitions && is_offline)
                || (self.under_min_isr_partitions && (is_offline || isr < min_isr))
                || (self.at_min_isr_partitions && isr == min_isr)
        };
        partitions.iter().filter(is_shown).try_for_each(|it| line(&it.text(&topic.name)))
    }
}

impl Partition<'_> {
    fn replication_factor(&self) -> usize {
        self.metadata
            .replicas
            .len()
            .saturating_sub(self.reassignment.map_or(0, |it| it.adding.len()))
    }

    fn text(&self, topic: &str) -> String {
        let PartitionMetadata { index, leader, replicas, isr, .. } = self.metadata;
        let leader = leader.map_or_else(|| "none".to_owned(), |leader| leader.to_string());
        let moving = self.reassignment.map_or_else(String::new, |it| {
            let (adding, removing) = (joined(&it.adding), joined(&it.removing));
            format!("\tAdding Replicas: {adding}\tRemoving Replicas: {removing}")
        });
        let (elr, last_known) = match self.eligible {
            Some(it) => (joined(&it.current), joined(&it.last_known)),
            None => ("N/A".to_owned(), "N/A".to_owned()),
        };
        let (replicas, isr) = (joined(replicas), joined(isr));
        format!(
            "\tTopic: {topic}\tPartition: {index}\tLeader: {leader}\tReplicas: {replicas}\tIsr: {isr}{moving}\
             \tElr: {elr}\tLastKnownElr: {last_known}"
        )
    }
}

/// Nothing if the brokers are too old, or the user may only describe topics.
fn if_available<T: Default>(result: Result<T, ClientError>) -> Result<T, ClientError> {
    match result {
        Err(ClientError::Version { .. }) => Ok(T::default()),
        Err(error) if code(&error) == Some(ErrorCode::ClusterAuthorizationFailed) => {
            Ok(T::default())
        }
        result => result,
    }
}
