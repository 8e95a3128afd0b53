//! P1: topics are created and deleted, and get more partitions.

use std::collections::BTreeSet;
use std::ops::Range;

use kraft_model::ErrorCode::{
    InvalidConfig, InvalidPartitions, InvalidReplicaAssignment, InvalidReplicationFactor,
    InvalidRequest, InvalidTopic, PolicyViolation, TopicAlreadyExists, TopicDeletionDisabled,
    UnknownServerError, UnknownTopicId, UnknownTopicOrPartition,
};
use kraft_model::collect::CollectByInsert;
use kraft_model::inline::Nodes;
use kraft_model::limits::{MAX_PARTITIONS_PER_TOPIC, MAX_RECORDS_PER_BATCH, MAX_REPLICAS};
use kraft_model::metadata::{
    Configs, CreatePartitions, NewTopic, Partition, ResourceKind, Response, TopicCreated, TopicRef,
};
use kraft_model::mirror::IdRange;
use kraft_model::{NodeId, TopicId, TopicPartition};

use super::configs::stored;
use super::features::{INTERNAL_TOPICS, is_mirror};
use super::told::{Topic, sorted};
use super::{Answer, Decision, counts, has_repeats, placement, unless, worded};

impl Decision<'_> {
    pub(super) fn create_topics(&mut self, topics: &[NewTopic], entropy: u64) -> Response {
        let names = counts(topics.iter().map(|it| &it.name));
        let total: usize = topics.iter().map(|it| self.partitions_of(it)).sum();
        let mut create = |nth, asked: &NewTopic| {
            unless(total > MAX_RECORDS_PER_BATCH, PolicyViolation)?;
            unless(names[&asked.name] > 1, InvalidRequest)?;
            let created = self.create_topic(TopicId::drawn(entropy, nth), asked)?;
            // M7: the cluster's own producers keep clear of the ids in mirrored batches.
            if is_mirror(asked) && self.told.next_producer_id == 0 {
                self.told.next_producer_id = IdRange::drawn(entropy).first().0;
            }
            Ok(created)
        };
        let answer = |(nth, it): (_, &NewTopic)| (it.name.clone(), worded(create(nth, it)));
        Response::CreateTopics(topics.iter().enumerate().map(answer).collect())
    }

    fn partitions_of(&self, asked: &NewTopic) -> usize {
        match (asked.assignments.len(), asked.partitions.unwrap_or(-1)) {
            (0, -1) => self.defaults.num_partitions as usize,
            (0, count) => count.max(0) as usize,
            (assigned, _) => assigned,
        }
    }

    fn create_topic(&mut self, id: TopicId, asked: &NewTopic) -> Answer<TopicCreated> {
        let (name, count) = (asked.name.clone(), self.partitions_of(asked));
        unless(self.told.topics.contains_key(&id), UnknownServerError)?;
        unless(self.told.topic_id(&name).is_some(), TopicAlreadyExists)?;
        let collides = |other: &Topic| other.name.replace('.', "_") == name.replace('.', "_");
        unless(!is_legal(&name) || self.told.topics.values().any(collides), InvalidTopic)?;
        unless(is_mirror(asked) && INTERNAL_TOPICS.contains(&&*name), InvalidConfig)?;
        self.check_room(1 + asked.configs.len() + count)?;
        let mut configs: Configs = asked.configs.iter().cloned().collect_by_insert();
        for (key, value) in &mut configs {
            *value = stored(ResourceKind::Topic, key, value)?;
        }
        self.check_lags(&configs)?;
        let numbers = (asked.partitions.unwrap_or(-1), asked.replication_factor.unwrap_or(-1));
        let (factor, partitions) = match (asked.assignments.first(), numbers) {
            (Some(first), (-1, -1)) => {
                (first.len(), self.assigned(&asked.assignments, first.len())?)
            }
            (Some(_), _) => return Err(InvalidRequest),
            (None, (_, ..=-2 | 0)) => return Err(InvalidReplicationFactor),
            (None, (_, factor)) => {
                unless(count == 0, InvalidPartitions)?;
                let default = self.defaults.default_replication_factor.expect("each model has one");
                let factor = if factor == -1 { default } else { factor } as usize;
                (factor, self.placed(id, 0..count as i32, factor)?)
            }
        };
        self.room -= 1 + configs.len() + count;
        self.set_configs(ResourceKind::Topic, &name, configs.clone());
        self.told.topics.insert(id, Topic { name, partitions });
        let configs = configs.into_iter().collect();
        Ok(TopicCreated {
            id,
            partitions: count as i32,
            replication_factor: factor as i16,
            configs,
        })
    }

    /// New partitions with the replicas that an operator has chosen.
    fn assigned(&self, assignments: &[Vec<NodeId>], factor: usize) -> Answer<Vec<Partition>> {
        let new = |replicas: &Vec<NodeId>| {
            let partition = self.new_partition(self.replicas(replicas)?);
            let is_wrong = replicas.len() != factor || partition.leader.is_none();
            unless(is_wrong, InvalidReplicaAssignment).map(|()| partition)
        };
        assignments.iter().map(new).collect()
    }

    /// New partitions with the replicas that the controller has chosen.
    fn placed(
        &mut self,
        topic: TopicId,
        numbers: Range<i32>,
        factor: usize,
    ) -> Answer<Vec<Partition>> {
        let brokers = &self.told.brokers;
        let is_possible = factor <= brokers.len().min(MAX_REPLICAS)
            && brokers.keys().any(|&it| self.told.is_active(it));
        unless(!is_possible, InvalidReplicationFactor)?;
        // There are none if the request only validates.
        let chosen = |partition| self.chosen.partition(TopicPartition { topic, partition });
        let replicas: Vec<Nodes> =
            numbers.clone().filter_map(chosen).map(|it| it.replicas).collect();
        self.expected.is_misplaced |= !placement::is_fair(self.told, &replicas, factor);
        let mut partitions: Vec<_> =
            replicas.into_iter().map(|it| self.new_partition(it)).collect();
        partitions.resize(numbers.len(), Partition::default());
        Ok(partitions)
    }

    fn new_partition(&self, replicas: Nodes) -> Partition {
        let isr: Nodes = replicas.iter().copied().filter(|&it| self.told.is_active(it)).collect();
        sorted(Partition { replicas, isr, leader: isr.first().copied(), ..Partition::default() })
    }

    /// A list of replicas has registered brokers, each once.
    pub(super) fn replicas(&self, asked: &[NodeId]) -> Answer<Nodes> {
        let is_valid = (1..=MAX_REPLICAS).contains(&asked.len())
            && !has_repeats(asked)
            && asked.iter().all(|it| self.told.brokers.contains_key(it));
        unless(!is_valid, InvalidReplicaAssignment).map(|()| asked.iter().copied().collect())
    }

    pub(super) fn delete_topics(&mut self, topics: &[TopicRef]) -> Response {
        let mut deleted = BTreeSet::new();
        let mut delete = |asked: &TopicRef| {
            unless(!self.defaults.delete_topics, TopicDeletionDisabled)?;
            let id = match asked {
                TopicRef::Name(name) => {
                    self.before.topic_id(name).ok_or(UnknownTopicOrPartition)?
                }
                TopicRef::Id(id) => *id,
            };
            let name = self.before.topics.get(&id).ok_or(UnknownTopicId)?.name.clone();
            unless(!deleted.insert(id), InvalidRequest)?;
            self.check_room(deleted.len())?;
            self.told.topics.remove(&id);
            self.set_configs(ResourceKind::Topic, &name, Configs::new());
            Ok((id, name))
        };
        Response::DeleteTopics(topics.iter().map(|it| (it.clone(), worded(delete(it)))).collect())
    }

    pub(super) fn create_partitions(&mut self, topics: &[CreatePartitions]) -> Response {
        let names = counts(topics.iter().map(|it| &it.topic));
        let answer = |it: &CreatePartitions| {
            let answer = unless(names[&it.topic] > 1, InvalidRequest).and_then(|()| self.grow(it));
            (it.topic.clone(), worded(answer))
        };
        Response::CreatePartitions(topics.iter().map(answer).collect())
    }

    /// New partitions have as many replicas as the first one will have after its reassignment.
    fn grow(&mut self, asked: &CreatePartitions) -> Answer {
        let id = self.told.topic_id(&asked.topic).ok_or(UnknownTopicOrPartition)?;
        let present = &self.before.topics[&id].partitions;
        let numbers = present.len() as i32..asked.total;
        unless(numbers.is_empty() || asked.total > MAX_PARTITIONS_PER_TOPIC, InvalidPartitions)?;
        self.check_room(numbers.len())?;
        let factor = present[0].replicas.len() - present[0].removing.len();
        let new = match asked.assignments.len() {
            0 => self.placed(id, numbers, factor)?,
            count if count == numbers.len() => self.assigned(&asked.assignments, factor)?,
            _ => return Err(InvalidReplicaAssignment),
        };
        self.room -= new.len();
        self.told.topics.entry(id).and_modify(|topic| topic.partitions.extend(new));
        Ok(())
    }
}

fn is_legal(name: &str) -> bool {
    (1..250).contains(&name.len())
        && ![".", "..", "__cluster_metadata"].contains(&name)
        && name.bytes().all(|it| it.is_ascii_alphanumeric() || b"._-".contains(&it))
}
