//! Topics: list, describe, create, alter, delete.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use futures_util::future::join_all;
use kraft_client::{
    AlterOp, Answers, ApiKey, Client, ClientError, CreatedTopic, NewTopic, OffsetSpec,
    PartitionName, ResourceKind, TopicMetadata, is_unknown_topic, within,
};
use kraft_model::ErrorCode;
use kraft_model::access::{AclFilter, Operation, ResourceType};
use kraft_model::collect::CollectByInsert;
use serde::Serialize;

use super::configs::Config;
use super::gaps::ELECTION;
use crate::placement::Disks;
use kraft_output::{self as output, Context, Failure, warn};

/// The outcome of a command for a topic: `created`, `exists`, `altered`, `deleted`, `absent` ...
#[derive(Serialize)]
pub struct Done {
    pub topic: String,
    pub done: &'static str,
}

#[derive(Serialize)]
pub struct Topic {
    pub name: String,
    pub id: String,
    pub partitions: usize,
    pub replication_factor: usize,
    pub internal: bool,
}

#[derive(Serialize)]
pub struct TopicDescription {
    pub name: String,
    pub id: String,
    pub internal: bool,
    pub partitions: Vec<Partition>,
    /// Those that are not default. `None` if the client may not read them.
    pub configs: Option<Vec<Config>>,
}

#[derive(Serialize)]
pub struct Partition {
    pub partition: i32,
    pub leader: Option<i32>,
    pub leader_epoch: i32,
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
    pub offline: Vec<i32>,
    /// On its leader. Unknown if that does not respond, or the client may not describe the cluster.
    pub size_bytes: Option<u64>,
    /// The first offset of its log, and the one behind the last. Unknown if its leader does not respond.
    pub start: Option<i64>,
    pub end: Option<i64>,
    /// The largest timestamp of its records.
    pub last_write_ms: Option<i64>,
}

pub async fn list(client: &Client, internal: bool) -> Result<Vec<Topic>, Failure> {
    let metadata = client.metadata(None).await.doing(|| "cannot list the topics".to_owned())?;
    let shown = metadata.topics.into_values().filter(|topic| internal || !topic.internal);
    let topic = |topic: TopicMetadata| Topic {
        replication_factor: topic.partitions.first().map_or(0, |first| first.replicas.len()),
        id: kafka_id(topic.id),
        name: topic.name,
        partitions: topic.partitions.len(),
        internal: topic.internal,
    };
    Ok(shown.map(topic).collect())
}

/// Describes these topics, or all if none is named.
pub async fn describe(
    client: &Client,
    names: &[String],
    only_under_replicated: bool,
) -> Result<Vec<TopicDescription>, Failure> {
    let mut described = describe_without_sizes(client, names, only_under_replicated).await?;
    add_logs(client, &mut described).await;
    Ok(described)
}

async fn describe_without_sizes(
    client: &Client,
    names: &[String],
    only_under_replicated: bool,
) -> Result<Vec<TopicDescription>, Failure> {
    let mut topics = Vec::new();
    for (name, found) in
        names.iter().zip(join_all(names.iter().map(|name| client.existing_topic(name))).await)
    {
        topics.push(found.doing(|| format!("cannot describe topic '{name}'"))?);
    }
    if names.is_empty() {
        let all = client.metadata(None).await.doing(|| "cannot list the topics".to_owned())?;
        topics.extend(all.topics.into_values());
    }
    topics.retain(|topic| !only_under_replicated || !partitions(topic, true).is_empty());
    let names = Vec::from_iter(topics.iter().map(|topic| topic.name.as_str()));
    let all_configs =
        client.topic_configs(&names).await.doing(|| "cannot describe the topics".to_owned())?;
    let mut described = Vec::new();
    for topic in topics {
        let configs = match all_configs[&topic.name].clone() {
            Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed.code()) => None,
            // It was deleted a moment ago.
            Err(error) if is_unknown_topic(&error) => continue,
            entries => {
                let entries =
                    entries.doing(|| format!("cannot describe topic '{}'", topic.name))?;
                Some(
                    entries
                        .into_iter()
                        .map(|entry| Config::of(ResourceKind::Topic, entry))
                        .collect(),
                )
            }
        };
        described.push(TopicDescription {
            id: kafka_id(topic.id),
            internal: topic.internal,
            configs,
            partitions: partitions(&topic, only_under_replicated),
            name: topic.name,
        });
    }
    Ok(described)
}

async fn add_logs(client: &Client, topics: &mut [TopicDescription]) {
    let all = || {
        topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|it| ((topic.name.clone(), it.partition), it.leader))
        })
    };
    let names = Vec::from_iter(all().map(|it| it.0).collect_by_insert::<BTreeSet<_>>());
    let leaders = all().filter_map(|it| it.1).collect_by_insert::<BTreeSet<_>>();
    let led = Vec::from_iter(all().filter(|it| it.1.is_some()).map(|it| it.0));
    let offsets = |spec| within(ELECTION, client.partition_offsets(&led, spec, Duration::ZERO));
    let (disks, starts, ends, times) = tokio::join!(
        Disks::glance(client, leaders, Some(&names)),
        offsets(OffsetSpec::Earliest),
        offsets(OffsetSpec::Latest),
        within(ELECTION, client.newest_times(&led, Duration::ZERO)),
    );
    disks.warn_of_silent();
    for topic in topics {
        for it in &mut topic.partitions {
            let name = (topic.name.clone(), it.partition);
            let known = |answers: &Answers<PartitionName, i64>| answers.get(&name)?.clone().ok();
            it.size_bytes = it.leader.and_then(|leader| disks.size(&name, leader));
            (it.start, it.end) = (known(&starts), known(&ends));
            it.last_write_ms = known(&times).filter(|ms| *ms >= 0);
        }
    }
}

fn partitions(topic: &TopicMetadata, only_under_replicated: bool) -> Vec<Partition> {
    let shown = topic.partitions.iter();
    let shown = shown.filter(|p| !only_under_replicated || p.isr.len() < p.replicas.len());
    let partition = |p: &kraft_client::PartitionMetadata| Partition {
        partition: p.index,
        leader: p.leader,
        leader_epoch: p.leader_epoch,
        replicas: p.replicas.clone(),
        isr: sorted_like(&p.replicas, &p.isr),
        offline: p.offline.clone(),
        size_bytes: None,
        start: None,
        end: None,
        last_write_ms: None,
    };
    shown.map(partition).collect()
}

/// The members of the ISR in the order of the replicas.
fn sorted_like(replicas: &[i32], isr: &[i32]) -> Vec<i32> {
    replicas.iter().copied().filter(|replica| isr.contains(replica)).collect()
}

/// A topic with partitions that have no leader, or not all replicas in sync.
pub struct Waiting {
    topic: String,
    partitions: usize,
    /// Replicas that are not in sync.
    replicas: BTreeSet<i32>,
}

impl fmt::Display for Waiting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of '{}'", output::counted(self.partitions, "partition"), self.topic)?;
        let (have, wait) = if self.partitions == 1 { ("has", "waits") } else { ("have", "wait") };
        match self.replicas.is_empty() {
            true => write!(f, " {have} no leader"),
            false => write!(f, " {wait} for the replicas {}", output::list(&self.replicas)),
        }
    }
}

/// The topics for which somebody would have to wait; of all topics if none is named. `down`: nodes that
/// are known to have ended. The controllers may notice it later.
pub async fn waiting(
    client: &Client,
    names: &[String],
    only_leaders: bool,
    down: &BTreeSet<i32>,
) -> Result<Vec<Waiting>, Failure> {
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let wanted = (!names.is_empty()).then_some(&names[..]);
    let metadata = client.refresh(wanted).await.doing(|| "cannot list the topics".to_owned())?;
    if let Some(name) = names.iter().find(|name| !metadata.topics.contains_key(**name)) {
        return Err(Failure::new(format!("topic '{name}' does not exist"))
            .next("list the topics with 'kraft topics list'"));
    }
    let waiting = metadata.topics.into_values().filter_map(|topic| {
        let is_in_sync = |it: &kraft_client::PartitionMetadata, id: &i32| {
            it.isr.contains(id) && !down.contains(id)
        };
        let is_late = |it: &&kraft_client::PartitionMetadata| {
            let is_led = it.leader.is_some_and(|leader| !down.contains(&leader));
            !is_led || (!only_leaders && !it.replicas.iter().all(|id| is_in_sync(it, id)))
        };
        let late: Vec<_> = topic.partitions.iter().filter(is_late).collect();
        let missing =
            late.iter().flat_map(|it| it.replicas.iter().filter(|id| !is_in_sync(it, id)));
        let replicas = missing.copied().collect_by_insert();
        let partitions = late.len();
        (partitions > 0).then_some(Waiting { topic: topic.name, partitions, replicas })
    });
    Ok(waiting.collect())
}

/// What [`create`] reports for a topic that it has left as it was.
pub const EXISTS: &str = "exists";

/// `dry_run`: only checks whether the topic could be created.
pub async fn create(
    client: &Client,
    topic: &NewTopic,
    if_not_exists: bool,
    dry_run: bool,
) -> Result<Done, Failure> {
    create_and_describe(client, topic, if_not_exists, dry_run).await.map(|(done, _)| done)
}

/// As [`create`]. Also returns what the new topic has, unless there is one already.
pub async fn create_and_describe(
    client: &Client,
    topic: &NewTopic,
    if_not_exists: bool,
    dry_run: bool,
) -> Result<(Done, Option<CreatedTopic>), Failure> {
    let exists = ErrorCode::TopicAlreadyExists.code();
    let (done, created) = match client.create_and_describe_topic(topic, &[], dry_run).await {
        Err(error) if if_not_exists && error.code() == Some(exists) => (EXISTS, None),
        result => {
            let created = result.doing(|| format!("cannot create topic '{}'", topic.name))?;
            (if dry_run { "could be created" } else { "created" }, Some(created))
        }
    };
    Ok((Done { topic: topic.name.clone(), done }, created))
}

/// Raises the partition count, if one is given, and changes the configuration.
pub async fn alter(
    client: &Client,
    topic: &str,
    partitions: Option<i32>,
    changes: &[AlterOp],
) -> Result<Done, Failure> {
    let failed = || format!("cannot alter topic '{topic}'");
    // The settings come first, because partitions cannot be taken back.
    if !changes.is_empty() {
        client.alter_configs(ResourceKind::Topic, topic, changes, false).await.doing(failed)?;
    }
    if let Some(count) = partitions {
        let half = if changes.is_empty() {
            ""
        } else {
            ": its settings are changed, but not its partitions"
        };
        client.create_partitions(topic, count).await.doing(|| failed() + half)?;
    }
    Ok(Done { topic: topic.to_owned(), done: "altered" })
}

/// Fails if [`alter`] would.
pub async fn validate_alteration(
    client: &Client,
    topic: &str,
    partitions: Option<i32>,
    changes: &[AlterOp],
) -> Result<Done, Failure> {
    let failed = || format!("cannot alter topic '{topic}'");
    if let Some(count) = partitions {
        client.validate_partitions(topic, count).await.doing(failed)?;
    }
    if !changes.is_empty() {
        client.alter_configs(ResourceKind::Topic, topic, changes, true).await.doing(failed)?;
    }
    Ok(Done { topic: topic.to_owned(), done: "could be altered" })
}

/// Fails if the topic does not exist, or the broker says that this client may not delete it.
pub async fn validate_deletion(client: &Client, topic: &str) -> Result<(), ClientError> {
    client.existing_topic(topic).await?;
    // Delete on the cluster is for all topics.
    if client.may_on_topic(Operation::Delete, topic).await? == Some(false)
        && !might_delete_all(client).await?
    {
        let code = ErrorCode::TopicAuthorizationFailed.code();
        return ClientError::check(
            ApiKey::DeleteTopics,
            code,
            Some("it needs the permission Delete"),
        );
    }
    Ok(())
}

/// Brokers do not list Delete among the operations on the cluster, and do not tell a client its principal. So this is
/// false only if the ACLs rule it out.
async fn might_delete_all(client: &Client) -> Result<bool, ClientError> {
    let of_cluster = AclFilter { resource: Some(ResourceType::Cluster), ..super::acls::EVERY };
    match client.acls(&of_cluster).await {
        // Delete would include Describe.
        Err(error) => Ok(error.code() != Some(ErrorCode::ClusterAuthorizationFailed.code())),
        Ok(acls) if acls.iter().any(|acl| acl.entry.operation == Operation::Delete) => Ok(true),
        // All includes both.
        Ok(_) => Ok(client.may_on_cluster(Operation::ClusterAction).await? != Some(false)),
    }
}

/// The names of topics that are to be created together.
#[derive(Default)]
pub struct NewNames {
    by_metric_name: BTreeMap<String, String>,
}

impl NewNames {
    /// Kafka refuses a name that differs from another one only by `.` and `_`.
    pub fn add(&mut self, name: &str) -> Result<(), String> {
        match self.by_metric_name.insert(name.replace('.', "_"), name.to_owned()) {
            Some(other) => Err(format!("its name collides with '{other}'")),
            None => Ok(()),
        }
    }
}

/// Warns if a topic that exists is not as it would have been created. What cannot be read is not compared.
pub async fn warn_of_differences(client: &Client, wanted: &NewTopic) {
    let described = describe_without_sizes(client, std::slice::from_ref(&wanted.name), false).await;
    let Ok([found]) = described.as_deref() else { return };
    let replicas = found.partitions.first().map_or(0, |first| first.replicas.len());
    let mut others = Vec::new();
    if wanted.partitions.is_some_and(|count| count > 0 && count as usize != found.partitions.len())
    {
        others.push(output::counted(found.partitions.len(), "partition"));
    }
    if wanted.replication_factor.is_some_and(|count| count > 0 && count as usize != replicas) {
        others.push(output::counted(replicas, "replica"));
    }
    for (key, value) in &wanted.configs {
        let is_it = |config: &Config| {
            config.entry.name == *key && config.entry.value.as_ref() == Some(value)
        };
        if found.configs.as_ref().is_some_and(|configs| !configs.iter().any(is_it)) {
            others.push(format!("another {key}"));
        }
    }
    if !others.is_empty() {
        // Still true: the user has asked to create the topic only if it is missing.
        warn(format!("topic '{}' stays as it is, with {}", wanted.name, others.join(" and ")));
    }
}

pub async fn delete(client: &Client, topic: &str, if_exists: bool) -> Result<Done, Failure> {
    let done = match client.delete_topic(topic).await {
        Err(error) if if_exists && is_unknown_topic(&error) => "absent",
        Err(error) => return Err(failed_deletion(topic, &error)),
        Ok(_) => "deleted",
    };
    Ok(Done { topic: topic.to_owned(), done })
}

/// The usual advice for a missing topic is to create it, which does not help here.
pub fn failed_deletion(topic: &str, error: &ClientError) -> Failure {
    let failure = Failure::of_client(format!("cannot delete topic '{topic}'"), error);
    match is_unknown_topic(error) {
        true => failure.next("list the topics with 'kraft topics list', or pass --if-exists"),
        false => failure,
    }
}

/// A topic's id in the form that Kafka prints.
pub fn kafka_id(id: uuid::Uuid) -> String {
    kraft_model::TopicId(id.as_u128()).to_string()
}
