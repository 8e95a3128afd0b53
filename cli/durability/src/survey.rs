//! Reads the settings of topics from any Kafka cluster, and collects the partitions that have the same ones.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;
use std::time::Duration;

use kraft_check::durability::{Placement, RuleSet, Settings};
use kraft_client::{
    Client, ClientOptions, ClusterMetadata, PartitionMetadata, ResourceKind, TopicMetadata,
};
use kraft_model::NodeId;
use kraft_model::limits::MAX_REPLICAS;
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION};
use kraft_model::metadata::{FORMAT_FEATURE, FormatLevel};
use kraft_model::replica::Acks;
use kraft_output::{Context, Failure, counted, list};

use crate::assumptions::{Assumptions, BEFORE_ACK, KAFKA_FLUSH, KRAFT_FLUSH};

const ELR_FEATURE: &str = "eligible.leader.replicas.version";
/// A broker that has just died is still in the metadata. It must not delay the answer for long.
const BROKER_PATIENCE: Duration = Duration::from_secs(5);

/// Settings, and the partitions that have them.
#[derive(Clone, Debug)]
pub struct Question {
    /// With the brokers and racks of the first of these partitions.
    pub settings: Settings,
    /// Their indexes by topic. Empty if the settings are only those of the command line.
    pub partitions: BTreeMap<String, Vec<i32>>,
    /// One of these partitions has a replica on a broker that is down, which may share a rack with another replica.
    pub has_unknown_rack: bool,
}

#[derive(Clone, Debug, Default)]
pub struct Survey {
    pub questions: Vec<Question>,
    /// What could not be read, and why the answers may be too kind for the cluster's present state.
    pub warnings: Vec<String>,
}

/// The questions for these topics, or for all if none is named.
pub async fn survey(
    client: &Client,
    topics: &[String],
    assumed: &Assumptions,
) -> Result<Survey, Failure> {
    let metadata = metadata(client, topics).await?;
    let names = Vec::from_iter(metadata.topics.keys().map(String::as_str));
    let mut survey = Survey::default();
    let found = survey.rules_of(client).await?;
    let rules = assumed.rules.unwrap_or(found);
    let min_isrs = values(client, &names, MIN_INSYNC_REPLICAS, assumed.min_isr).await?;
    let uncleans = values(client, &names, UNCLEAN_LEADER_ELECTION, assumed.unclean).await?;
    let flushing = match assumed.flush(rules)? {
        Some(flushes) => Flushing::Assumed(flushes),
        None if rules == RuleSet::Kraft => survey.flushing_brokers(client, &metadata).await,
        None => Flushing::EveryRecords(values(client, &names, KAFKA_FLUSH, None).await?),
    };
    if rules == RuleSet::Kraft {
        survey.warn_of_kafkas_flush(client, &names).await?;
    }
    let has_racks = metadata.brokers.values().any(|broker| broker.rack.is_some());
    let mut known = Vec::new();
    for (name, topic) in &metadata.topics {
        for partition in &topic.partitions {
            let settings = Settings {
                replicas: placements(&metadata, topic, partition)?,
                min_isr: min_isrs[name].max(1),
                // The coordinators write to the internal topics, whatever producers do.
                acks: if topic.internal { Acks::All } else { assumed.acks },
                unclean: uncleans[name],
                flush: flushing.applies_to(name, partition),
                rules,
            };
            let is_down = |id| !metadata.brokers.contains_key(id);
            let has_unknown_rack =
                has_racks && partition.replicas.len() > 1 && partition.replicas.iter().any(is_down);
            let key = (settings.anonymous(), has_unknown_rack);
            let index = known.iter().position(|other| *other == key).unwrap_or(known.len());
            if index == known.len() {
                known.push(key);
                survey.questions.push(Question {
                    settings,
                    partitions: BTreeMap::new(),
                    has_unknown_rack,
                });
            }
            let partitions = &mut survey.questions[index].partitions;
            partitions.entry(name.clone()).or_default().push(partition.index);
        }
    }
    survey.warn_of_present_faults(&metadata);
    Ok(survey)
}

async fn metadata(client: &Client, topics: &[String]) -> Result<ClusterMetadata, Failure> {
    let named = Vec::from_iter(topics.iter().map(String::as_str));
    let asked = client.metadata((!named.is_empty()).then_some(&named)).await;
    let mut metadata = asked.doing(|| "cannot read the topics".to_owned())?;
    let mut all = BTreeSet::from_iter(topics.iter().chain(metadata.topics.keys()).cloned());
    all.retain(|name| metadata.topics.get(name).is_none_or(|topic| topic.error != 0));
    // This call waits for a topic that is being created, and explains all other errors.
    for name in all {
        let topic =
            client.existing_topic(&name).await.doing(|| format!("cannot read topic '{name}'"))?;
        metadata.topics.insert(name, topic);
    }
    if metadata.topics.is_empty() {
        return Err(Failure::new("there is nothing to check")
            .because("the cluster has no topic that this client may describe")
            .next("ask about settings instead: kraft durability --replication-factor 3"));
    }
    Ok(metadata)
}

/// The value of a key for each of the topics. The cluster is asked only if none is assumed.
async fn values<T: FromStr + Copy>(
    client: &Client,
    topics: &[&str],
    key: &str,
    assumed: Option<T>,
) -> Result<BTreeMap<String, T>, Failure> {
    let asked = if assumed.is_none() { topics } else { &[] };
    let texts =
        client.permitted_topic_values(asked, key).await.doing(|| format!("cannot read {key}"))?;
    let value = |topic: &&str| {
        let found =
            texts.get(*topic).and_then(|text| text.trim().to_ascii_lowercase().parse().ok());
        let value = assumed.or(found).ok_or_else(|| {
            Failure::new(format!("cannot read {key} of topic '{topic}'"))
                .because("the cluster has sent no valid value, as it does without the permission DescribeConfigs")
                .next(format!("name other topics, or give the value with --set {key}=VALUE"))
        })?;
        Ok(((*topic).to_owned(), value))
    };
    topics.iter().map(value).collect()
}

fn placements(
    metadata: &ClusterMetadata,
    topic: &TopicMetadata,
    partition: &PartitionMetadata,
) -> Result<Vec<Placement>, Failure> {
    let different = BTreeSet::from_iter(&partition.replicas).len();
    if different != partition.replicas.len() || !(1..=MAX_REPLICAS).contains(&different) {
        return Err(Failure::new(format!("cannot check {}/{}", topic.name, partition.index))
            .because(format!(
                "its replicas are {}, and the search takes 1 to {MAX_REPLICAS} different ones",
                list(&partition.replicas)
            ))
            .next("name the other topics"));
    }
    let rack = |id| metadata.brokers.get(id)?.rack.clone().filter(|rack| !rack.is_empty());
    Ok(partition
        .replicas
        .iter()
        .map(|id| Placement { broker: NodeId(*id), rack: rack(id) })
        .collect())
}

/// Which partitions sync each record before it counts.
enum Flushing {
    Assumed(bool),
    /// kraft's brokers with `log.flush=before-ack`.
    Brokers(BTreeSet<i32>),
    /// Kafka's `flush.messages`, by topic.
    EveryRecords(BTreeMap<String, i64>),
}

impl Flushing {
    fn applies_to(&self, topic: &str, partition: &PartitionMetadata) -> bool {
        match self {
            Flushing::Assumed(flushes) => *flushes,
            Flushing::Brokers(brokers) => partition.replicas.iter().all(|id| brokers.contains(id)),
            Flushing::EveryRecords(records) => records[topic] == 1,
        }
    }
}

impl Survey {
    async fn rules_of(&mut self, client: &Client) -> Result<RuleSet, Failure> {
        let all =
            client.features().await.doing(|| "cannot read the cluster's features".to_owned())?;
        let features = all.into_values().max_by_key(|features| features.epoch).unwrap_or_default();
        let level = |name| features.finalized.get(name).copied().unwrap_or(0);
        if !features.supported.contains_key(FORMAT_FEATURE) {
            return Ok(if level(ELR_FEATURE) > 0 {
                RuleSet::Kafka
            } else {
                RuleSet::KafkaWithoutElr
            });
        }
        if FormatLevel(level(FORMAT_FEATURE)) < FormatLevel::REPAIRS {
            self.warnings.push(format!(
                "below format level {} this cluster does not elect the longest log, so the answers may be too kind: \
                 raise the level, or use --rules kafka",
                FormatLevel::REPAIRS
            ));
        }
        Ok(RuleSet::Kraft)
    }

    async fn flushing_brokers(&mut self, client: &Client, metadata: &ClusterMetadata) -> Flushing {
        let mut flushing = BTreeSet::new();
        let client = Client::new(ClientOptions {
            total_timeout: BROKER_PATIENCE,
            ..client.options().clone()
        });
        for &id in metadata.brokers.keys() {
            match client.describe_configs(ResourceKind::Broker, &id.to_string()).await {
                Ok(entries) => {
                    let entry = entries.into_iter().find(|entry| entry.name == KRAFT_FLUSH);
                    let value = entry.and_then(|entry| entry.value);
                    flushing.extend((value.as_deref() == Some(BEFORE_ACK)).then_some(id));
                }
                Err(error) => self.warnings.push(format!(
                    "{KRAFT_FLUSH} of broker {id} cannot be read, so it counts as a broker that does not sync: {error}"
                )),
            }
        }
        Flushing::Brokers(flushing)
    }

    async fn warn_of_kafkas_flush(
        &mut self,
        client: &Client,
        topics: &[&str],
    ) -> Result<(), Failure> {
        let asked = client.permitted_topic_values(topics, KAFKA_FLUSH).await;
        let values = asked.doing(|| format!("cannot read {KAFKA_FLUSH}"))?;
        let first = values.iter().find(|(_, value)| *value == "1");
        self.warnings.extend(first.map(|(topic, _)| {
            format!("{KAFKA_FLUSH}=1, as of topic {topic}, has no effect in kraft: its brokers have {KRAFT_FLUSH}={BEFORE_ACK} for that")
        }));
        Ok(())
    }

    fn warn_of_present_faults(&mut self, metadata: &ClusterMetadata) {
        let (mut behind, mut absent) = (Vec::new(), BTreeSet::<i32>::new());
        for topic in metadata.topics.values() {
            for partition in &topic.partitions {
                if partition.isr.len() < partition.replicas.len() {
                    behind.push(format!("{}/{}", topic.name, partition.index));
                }
                absent.extend(
                    partition.replicas.iter().filter(|id| !metadata.brokers.contains_key(id)),
                );
            }
        }
        if let Some(first) = behind.first() {
            self.warnings.push(format!(
                "replicas are out of sync in {}, such as {first}. The answers are for a full ISR, so count each missing replica as a \
                 fault that has happened",
                counted(behind.len(), "partition")
            ));
        }
        if !absent.is_empty() {
            self.warnings.push(format!(
                "the rack and the {KRAFT_FLUSH} of brokers that are down are unknown ({}). Each counts as a rack of its own, which may be too \
                 kind",
                list(&absent)
            ));
        }
    }
}
