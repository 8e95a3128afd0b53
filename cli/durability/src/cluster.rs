//! Reads all that a verdict needs from a cluster of kraft or Apache Kafka, and notes what it cannot learn.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use kraft_admin::system::{System, Vendor};
use kraft_check::durability::{Placement, RuleSet, Settings};
use kraft_client::{
    Client, ClientError, ClusterMetadata, PartitionMetadata, PartitionName, Reassignment,
    TopicMetadata, within,
};
use kraft_model::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use kraft_model::limits::MAX_REPLICAS;
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION};
use kraft_model::replica::Acks;
use kraft_model::{ErrorCode, NodeId};
use kraft_output::{Context, Failure, Gap, list};

use crate::assumptions::{Assumptions, BEFORE_ACK, KAFKA_FLUSH, KRAFT_FLUSH};
use crate::brokers::{Brokers, PATIENCE};
use crate::quorum::Quorum;
use crate::rules::{Rules, refuse_other_protocols};
use crate::unclean::{ControllerDefault, Correction};

/// Consumers and transactional producers of any topic need these.
const INTERNAL_TOPICS: [&str; 2] = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC];

pub struct Cluster {
    /// The topics that were asked for, and the internal ones that they need.
    pub(crate) topics: BTreeMap<String, TopicMetadata>,
    /// Those of them that were not asked for.
    pub(crate) added: BTreeSet<String>,
    /// No topic was named, and the client may not describe all.
    pub(crate) hidden_topics: Option<Gap>,
    /// Why a record may be lost with fewer faults than the answer says.
    pub(crate) gaps: Vec<Gap>,
    /// The directory of a cluster on this machine.
    pub(crate) local: Option<PathBuf>,
    pub(crate) moves: Result<BTreeMap<PartitionName, Reassignment>, ClientError>,
    pub(crate) brokers: Brokers,
    pub(crate) quorum: Quorum,
    pub(crate) rules: Rules,
    pub(crate) warnings: Vec<String>,
    acks: Acks,
    min_isrs: BTreeMap<String, i32>,
    uncleans: BTreeMap<String, bool>,
    flushing: Flushing,
}

/// Which partitions sync each record before it counts.
enum Flushing {
    Assumed(bool),
    /// kraft's brokers with `log.flush=before-ack`.
    Brokers(BTreeSet<i32>),
    /// Kafka's `flush.messages`, by topic.
    EveryRecords(BTreeMap<String, i64>),
}

impl Cluster {
    /// Reads these topics, or all if none is named. `local` is the cluster's directory, if it is on this machine.
    pub async fn read(
        client: &Client,
        named: &[String],
        assumed: &Assumptions,
        local: Option<&Path>,
    ) -> Result<Cluster, Failure> {
        let overview = client.metadata(Some(&[])).await.doing(cannot_read_topics)?;
        let system = System::of(client).await?;
        refuse_other_protocols(&system)?;
        // The moves come before the topics, so that the replicas of one that ends meanwhile are not taken for the final ones.
        let (moves, mut quorum, brokers) = tokio::join!(
            within(PATIENCE, client.reassignments()),
            Quorum::read(client),
            Brokers::read(client, &overview)
        );
        if system.vendor == Vendor::Kraft {
            quorum.read_keys(client, &brokers).await;
        }
        let rules = Rules::of(&system, &brokers, assumed.rules)?;
        let mut cluster = Cluster {
            topics: topics(client, named).await?.topics,
            added: BTreeSet::new(),
            hidden_topics: None,
            gaps: Vec::from_iter(rules.gap.clone()),
            local: local.map(Path::to_owned),
            warnings: Vec::from_iter(rules.warning.clone()),
            moves,
            brokers,
            quorum,
            rules,
            acks: assumed.acks,
            min_isrs: BTreeMap::new(),
            uncleans: BTreeMap::new(),
            flushing: Flushing::Assumed(false),
        };
        cluster.read_settings(client, assumed).await?;
        if cluster.add_internal_topics(client).await? && named.is_empty() {
            let what = "this client may not describe all topics, so some may be missing here";
            cluster.hidden_topics =
                Some(Gap::new("hidden-topics", what).next("name the topics that you mean"));
        }
        if assumed.unclean.is_none() {
            let default = ControllerDefault::read(&cluster.brokers, &cluster.quorum, local);
            match default.correct(client, &mut cluster.uncleans).await? {
                Some(Correction::Made(warning)) => cluster.warnings.push(warning),
                Some(Correction::Unknown(gap)) => cluster.gaps.push(gap),
                None => {}
            }
        }
        Ok(cluster)
    }

    /// The settings of a partition of this topic that has these replicas.
    pub(crate) fn settings(
        &self,
        topic: &TopicMetadata,
        partition: &PartitionMetadata,
        replicas: &[i32],
    ) -> Result<Settings, Failure> {
        let different = BTreeSet::from_iter(replicas).len();
        if different != replicas.len() || !(1..=MAX_REPLICAS).contains(&different) {
            return Err(Failure::new(format!("cannot check {}/{}", topic.name, partition.index))
                .because(format!(
                    "its replicas are {}, and the model takes 1 to {MAX_REPLICAS} different ones",
                    list(replicas)
                ))
                .next("name the other topics"));
        }
        let place = |&id| Placement {
            broker: NodeId(id),
            rack: self.brokers.rack_of(id).map(str::to_owned),
        };
        Ok(Settings {
            replicas: replicas.iter().map(place).collect(),
            min_isr: self.min_isrs[&topic.name].max(1),
            // The coordinators write to the internal topics, whatever producers do.
            acks: if topic.internal { Acks::All } else { self.acks },
            unclean: self.uncleans[&topic.name],
            flush: match &self.flushing {
                Flushing::Assumed(flushes) => *flushes,
                Flushing::Brokers(brokers) => replicas.iter().all(|id| brokers.contains(id)),
                Flushing::EveryRecords(records) => records.get(&topic.name) == Some(&1),
            },
            rules: self.rules.set,
        })
    }

    pub(crate) fn move_of(
        &self,
        topic: &TopicMetadata,
        partition: &PartitionMetadata,
    ) -> Option<&Reassignment> {
        self.moves.as_ref().ok()?.get(&(topic.name.clone(), partition.index))
    }

    async fn read_settings(
        &mut self,
        client: &Client,
        assumed: &Assumptions,
    ) -> Result<(), Failure> {
        let names = Vec::from_iter(self.topics.keys().map(String::as_str));
        self.min_isrs = values(client, &names, MIN_INSYNC_REPLICAS, assumed.min_isr).await?;
        self.uncleans = values(client, &names, UNCLEAN_LEADER_ELECTION, assumed.unclean).await?;
        let is_kraft = self.rules.set == RuleSet::Kraft;
        self.flushing = match assumed.flush(self.rules.set)? {
            Some(flushes) => Flushing::Assumed(flushes),
            None if is_kraft => flushing_brokers(&self.brokers, &mut self.warnings),
            None => Flushing::EveryRecords(values(client, &names, KAFKA_FLUSH, None).await?),
        };
        let all_flush =
            matches!(&self.flushing, Flushing::Brokers(ids) if ids.len() == self.brokers.0.len());
        if is_kraft && !all_flush {
            self.warnings.extend(warning_of_kafkas_flush(client, &names).await?);
        }
        Ok(())
    }

    /// They keep their own settings, whatever is assumed for the named topics. One that may not be read costs only a warning.
    ///
    /// Returns whether one may not even be described. Nothing else shows that a list of all topics is incomplete.
    async fn add_internal_topics(&mut self, client: &Client) -> Result<bool, Failure> {
        let mut is_denied = false;
        for name in INTERNAL_TOPICS {
            if self.topics.contains_key(name) {
                continue;
            }
            let mut found = client.metadata(Some(&[name])).await.doing(cannot_read_topics)?.topics;
            let Some(topic) = found.remove(name).filter(|topic| !is_missing(topic)) else {
                continue;
            };
            is_denied |= topic.error == ErrorCode::TopicAuthorizationFailed.code();
            let min_isr = values(client, &[name], MIN_INSYNC_REPLICAS, None).await;
            let unclean = values(client, &[name], UNCLEAN_LEADER_ELECTION, None).await;
            let (0, Ok(min_isr), Ok(unclean)) = (topic.error, min_isr, unclean) else {
                self.warnings.push(format!(
                    "the settings of {name} cannot be read, so the answer says nothing about the clients that need it"
                ));
                continue;
            };
            self.min_isrs.extend(min_isr);
            self.uncleans.extend(unclean);
            self.topics.insert(name.to_owned(), topic);
            self.added.insert(name.to_owned());
        }
        Ok(is_denied)
    }
}

fn is_missing(topic: &TopicMetadata) -> bool {
    topic.error == ErrorCode::UnknownTopicOrPartition.code()
}

fn cannot_read_topics() -> String {
    "cannot read the topics".to_owned()
}

async fn topics(client: &Client, topics: &[String]) -> Result<ClusterMetadata, Failure> {
    let named = Vec::from_iter(topics.iter().map(String::as_str));
    let asked = client.metadata((!named.is_empty()).then_some(&named)).await;
    let mut metadata = asked.doing(cannot_read_topics)?;
    let mut all = BTreeSet::from_iter(topics.iter().chain(metadata.topics.keys()).cloned());
    all.retain(|name| metadata.topics.get(name).is_none_or(|topic| topic.error != 0));
    // This call waits for a topic that is being created, and explains all other errors.
    for name in all {
        let topic =
            client.existing_topic(&name).await.doing(|| format!("cannot read topic '{name}'"))?;
        metadata.topics.insert(name, topic);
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

fn flushing_brokers(brokers: &Brokers, warnings: &mut Vec<String>) -> Flushing {
    let mut entries = brokers.entries(KRAFT_FLUSH);
    let unknown = Vec::from_iter(brokers.0.keys().filter(|id| !entries.contains_key(id)));
    let is_any_known = !entries.is_empty();
    entries.retain(|_, entry| entry.value.as_deref() == Some(BEFORE_ACK));
    // Beside brokers that do not sync, it makes no difference.
    if !(unknown.is_empty() || is_any_known && entries.is_empty()) {
        warnings.push(format!(
            "{KRAFT_FLUSH} of broker {} cannot be read, so it counts as one that does not sync",
            list(unknown)
        ));
    }
    Flushing::Brokers(entries.into_keys().collect())
}

async fn warning_of_kafkas_flush(
    client: &Client,
    topics: &[&str],
) -> Result<Option<String>, Failure> {
    let asked = client.permitted_topic_values(topics, KAFKA_FLUSH).await;
    let values = asked.doing(|| format!("cannot read {KAFKA_FLUSH}"))?;
    let first = values.iter().find(|(_, value)| *value == "1");
    Ok(first.map(|(topic, _)| {
        format!("{KAFKA_FLUSH}=1, as of topic {topic}, is not counted: only with {KRAFT_FLUSH}={BEFORE_ACK} does a broker stay eligible after a power failure")
    }))
}
