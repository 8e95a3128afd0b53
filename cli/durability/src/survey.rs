//! Collects the partitions of a cluster that have the same settings, so that each set is one question.

use std::collections::{BTreeMap, BTreeSet};

use kraft_admin::system::Fact;
use kraft_check::durability::{Availability, Minimum, RuleSet, Settings};
use kraft_client::{PartitionMetadata, TopicMetadata};
use kraft_model::coordinator::OFFSETS_TOPIC;
use kraft_output::{Failure, Gap, counted, list};

use crate::cluster::Cluster;
use crate::quorum::QuorumLimits;

const UNWRITABLE: &str = "fewer replicas than min.insync.replicas, so Apache Kafka before 3.7 refuses every write with acks=all";

/// Settings, and the partitions that have them.
#[derive(Clone, Debug)]
pub struct Question {
    /// With the brokers and racks of the first of these partitions.
    pub settings: Settings,
    /// Their indexes by topic. Empty if the settings are only those of the command line.
    pub partitions: BTreeMap<String, Vec<i32>>,
    /// Why the settings of one of these partitions may be weaker.
    pub doubt: Option<Doubt>,
}

/// Why a loss cannot be ruled out, although none was found.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Doubt {
    OutOfStates,
    /// The machines have played no story with as little as the minimum demands, or one with less.
    Disagreement,
    /// A replica is on a broker that is down, which may share a rack with another replica.
    UnknownRack,
    /// The list of replicas may be that of a move, which has the old and the new ones.
    UnknownMove,
}

/// A topic that was not asked for, and that clients need.
#[derive(Clone, Debug)]
pub struct InternalTopic {
    pub name: String,
    /// Those of its weakest partition.
    pub settings: Settings,
}

#[derive(Clone, Debug, Default)]
pub struct Survey {
    pub questions: Vec<Question>,
    pub internal_topics: Vec<InternalTopic>,
    pub quorum: QuorumLimits,
    /// Whether the cluster's version has eligible leader replicas. `None` without a cluster.
    pub has_elr: Option<Fact>,
    /// Whether a `min.insync.replicas` above the replicas counts as their number.
    pub caps_min_isr: Fact,
    /// The topics that were asked for, and that have a partition which refuses every write. Such a
    /// partition is in no question.
    pub unwritable: BTreeSet<String>,
    /// The rules are those that a cluster has shown.
    pub knows_rules: bool,
    /// What could not be read, and why the answers may be too kind for the cluster's present state.
    pub warnings: Vec<String>,
    /// Why a record may be lost with fewer faults than the answers say.
    pub gaps_of_losses: Vec<Gap>,
    /// Why writes may stop sooner than the answers say.
    pub gaps_of_outages: Vec<Gap>,
}

impl Survey {
    pub fn of_settings(settings: Settings) -> Survey {
        let settings = settings.led_from_largest_rack();
        let caps_min_isr = match settings.rules {
            RuleSet::KafkaWithoutElr => Fact::CannotTell,
            RuleSet::Kraft | RuleSet::Kafka => Fact::Yes,
        };
        let question = Question { settings, partitions: BTreeMap::new(), doubt: None };
        Survey { questions: vec![question], caps_min_isr, ..Survey::default() }
    }

    pub fn of(cluster: &Cluster) -> Result<Survey, Failure> {
        if cluster.topics.is_empty() {
            return Err(Failure::new("there is nothing to check")
                .because("the cluster has no topic that this client may describe")
                .next("ask about settings instead: kraft durability --replication-factor 3"));
        }
        let mut survey = Survey {
            knows_rules: cluster.rules.is_known,
            quorum: cluster.quorum.limits(&cluster.brokers),
            has_elr: Some(cluster.rules.has_elr),
            caps_min_isr: cluster.rules.caps_min_isr,
            warnings: cluster.warnings.clone(),
            ..Survey::default()
        };
        for (name, topic) in &cluster.topics {
            let mut all = Vec::new();
            for partition in &topic.partitions {
                for replicas in assignments(cluster, topic, partition) {
                    all.push((partition, cluster.settings(topic, partition, &replicas)?));
                }
            }
            let count = all.len();
            all.retain(|(_, settings)| cluster.rules.refuse_writes(settings) != Fact::Yes);
            if all.len() < count {
                survey.leave_out(name, cluster.added.contains(name));
            }
            if cluster.added.contains(name) {
                let weakest = all.into_iter().map(|(_, settings)| settings).min_by_key(strength);
                let name = name.clone();
                survey
                    .internal_topics
                    .extend(weakest.map(|settings| InternalTopic { name, settings }));
                continue;
            }
            for (partition, settings) in all {
                survey.add(name, partition.index, settings, doubt_about(cluster, partition));
            }
        }
        if survey.questions.is_empty() {
            survey.check_writable()?;
        }
        survey.gaps_of_losses =
            cluster.gaps.iter().chain(&cluster.hidden_topics).cloned().collect();
        let of_racks = survey.quorum.gap_of_racks().filter(|_| cluster.brokers.has_racks());
        survey.gaps_of_outages = cluster.quorum.gap().into_iter().chain(of_racks).collect();
        survey.warn_of_present_state(cluster);
        survey.warn_of_missing_offsets_topic(cluster);
        Ok(survey)
    }

    /// Fails if a topic that was asked for has no verdict, because it acknowledges no record.
    pub fn check_writable(&self) -> Result<(), Failure> {
        let Some(first) = self.unwritable.first() else { return Ok(()) };
        let more = match self.unwritable.len() - 1 {
            0 => String::new(),
            others => format!(" and {others} more"),
        };
        Err(Failure::new(format!("there is no verdict for topic '{first}'{more}"))
            .because(format!("it has {UNWRITABLE}"))
            .next(
                "add replicas or lower the minimum, as 'kraft health' says, or name other topics",
            ))
    }

    fn leave_out(&mut self, topic: &str, is_added: bool) {
        self.warnings.push(format!("topic '{topic}' is left out: it has {UNWRITABLE}"));
        if !is_added {
            self.unwritable.insert(topic.to_owned());
        }
    }

    fn add(&mut self, topic: &str, index: i32, settings: Settings, doubt: Option<Doubt>) {
        let anonymous = settings.anonymous();
        let is_equal =
            |known: &Question| known.doubt == doubt && known.settings.anonymous() == anonymous;
        let place = self.questions.iter().position(is_equal).unwrap_or(self.questions.len());
        if place == self.questions.len() {
            let settings = settings.led_from_largest_rack();
            self.questions.push(Question { settings, partitions: BTreeMap::new(), doubt });
        }
        let indexes = self.questions[place].partitions.entry(topic.to_owned()).or_default();
        if indexes.last() != Some(&index) {
            indexes.push(index);
        }
    }

    fn warn_of_present_state(&mut self, cluster: &Cluster) {
        let (mut moving, mut behind, mut absent) = (Vec::new(), Vec::new(), BTreeSet::new());
        for topic in cluster.topics.values().filter(|topic| !cluster.added.contains(&topic.name)) {
            for partition in &topic.partitions {
                let name = format!("{}/{}", topic.name, partition.index);
                if let [before, after] = &assignments(cluster, topic, partition)[..] {
                    moving.push(format!(
                        "{name}, from brokers {} to {}",
                        list(before),
                        list(after)
                    ));
                } else if partition.isr.len() < partition.replicas.len() {
                    behind.push(name);
                }
                let is_absent = |id: &&i32| !cluster.brokers.0.contains_key(id);
                absent.extend(partition.replicas.iter().filter(is_absent));
            }
        }
        self.warnings.extend(moving.first().map(|first| {
            format!(
                "replicas are being reassigned in {}, such as {first}. Each has an answer for its \
                 replicas before the reassignment, and one for those after it",
                counted(moving.len(), "partition")
            )
        }));
        self.warnings.extend(behind.first().map(|first| {
            format!(
                "replicas are out of sync in {}, such as {first}. These answers are for a full ISR; --now begins with the current one",
                counted(behind.len(), "partition")
            )
        }));
        if let (Err(error), false) = (&cluster.moves, behind.is_empty()) {
            self.warnings.push(format!("it is unknown which partitions move: {error}"));
        }
        if !absent.is_empty() && cluster.brokers.has_racks() {
            self.warnings.push(format!(
                "the racks of brokers that are down are unknown ({}). Each counts as a rack of its \
                 own, so a record may be lost with fewer faults than shown",
                list(absent)
            ));
        }
    }

    /// The first consumer group creates the topic, with the replicas that a broker's file names.
    fn warn_of_missing_offsets_topic(&mut self, cluster: &Cluster) {
        const KEY: &str = "offsets.topic.replication.factor";
        let entries = cluster.brokers.entries(KEY);
        let factors = entries.values().filter_map(|entry| entry.value.as_ref()?.parse().ok());
        let replicas = self.questions.iter().map(|question| question.settings.replicas.len()).min();
        if let Some(factor) = factors.min().filter(|&factor: &usize| Some(factor.max(1)) < replicas)
            && factor < 3
            && !cluster.topics.contains_key(OFFSETS_TOPIC)
        {
            self.warnings.push(format!(
                "consumer groups need {OFFSETS_TOPIC}, which will get only {} ({KEY})",
                counted(factor, "replica")
            ));
        }
    }
}

/// The partition's replicas. While it moves, those before the move and those after it.
fn assignments(
    cluster: &Cluster,
    topic: &TopicMetadata,
    partition: &PartitionMetadata,
) -> Vec<Vec<i32>> {
    let without = |others: &[i32]| {
        Vec::from_iter(partition.replicas.iter().copied().filter(|id| !others.contains(id)))
    };
    let mut all = match cluster.move_of(topic, partition) {
        Some(moving) => vec![without(&moving.adding), without(&moving.removing)],
        None => vec![partition.replicas.clone()],
    };
    // A move that has ended since it was listed can leave none of the earlier replicas.
    all.retain(|replicas| !replicas.is_empty() || partition.replicas.is_empty());
    all
}

pub(crate) fn doubt_about(cluster: &Cluster, partition: &PartitionMetadata) -> Option<Doubt> {
    let is_absent = |id| !cluster.brokers.0.contains_key(id);
    // A move ends when all its replicas are in sync.
    if cluster.moves.is_err() && partition.isr.len() < partition.replicas.len() {
        Some(Doubt::UnknownMove)
    } else if cluster.brokers.has_racks() && partition.replicas.len() > 1 {
        partition.replicas.iter().any(is_absent).then_some(Doubt::UnknownRack)
    } else {
        None
    }
}

fn strength(settings: &Settings) -> (u8, usize, u8) {
    let minimum = Minimum::of(settings);
    (minimum.unclean_stops, Availability::of(settings).brokers_down, minimum.faults)
}
