//! Creating and deleting topics, and adding partitions (P1).

use std::collections::{BTreeMap, BTreeSet};

use crate::collect::CollectByInsert;
use crate::inline::Nodes;
use crate::limits::{
    Limit, MAX_CONFIGURED_BYTES, MAX_PARTITIONS_PER_TOPIC, MAX_REPLICAS, MAX_TOPIC_NAME,
};
use crate::metadata::METADATA_TOPIC;
use crate::metadata::config;
use crate::metadata::config::MIN_INSYNC_REPLICAS;
use crate::metadata::image::metric_name;
use crate::metadata::partition::Brokers;
use crate::metadata::{
    ConfigRecord, CreatePartitions, Image, NewTopic, Partition, PartitionRecord, Record, Refusal,
    ResourceKind, Response, Topic, TopicCreated, TopicDeleted, TopicRef,
};
use crate::{Bug, ErrorCode, NodeId, Rules, TopicId, TopicPartition};

use super::defaults::{SAFE_MIN_ISR, SAFE_REPLICAS};
use super::mirrors;
use super::placement::Placer;
use super::scope::{ControllerResult, DecisionContext};

impl<R: Rules> DecisionContext<R> {
    /// All records are in one batch, so that a topic is never visible with only some of its
    /// partitions.
    pub fn create_topics(
        &self,
        image: &Image,
        topics: &[NewTopic],
        validate_only: bool,
    ) -> ControllerResult {
        let mut records = Vec::from_iter(mirrors::move_producer_ids(image, topics, self.entropy));
        let moves_producer_ids = !records.is_empty();
        let mut placer = Placer::new(image, self.entropy);
        let (mut created, mut written) = (BTreeSet::new(), 0);
        let mut results = Vec::with_capacity(topics.len());
        let repeated = repeated(topics.iter().map(|topic| topic.name.as_str()));
        let has_too_many_partitions = self.has_too_many_partitions(topics);
        for (nth, topic) in topics.iter().enumerate() {
            let id = TopicId::drawn(self.entropy, nth);
            let result = if has_too_many_partitions {
                refuse(ErrorCode::PolicyViolation, TOO_MANY_PARTITIONS)
            } else if repeated.contains(topic.name.as_str()) {
                refuse(ErrorCode::InvalidRequest, "Duplicate topic name.")
            } else if image.topic(id).is_some() {
                refuse(ErrorCode::UnknownServerError, "The topic id that was drawn is taken.")
            } else {
                let size = 1 + topic.configs.len() + self.partitions_of(topic);
                self.check_name(image, &created, &topic.name)
                    .and_then(|()| mirrors::check_new(topic))
                    .and_then(|()| check_room(records.len() + size, self.rules))
                    .and_then(|()| self.create_topic(image, id, topic, &mut placer))
                    .and_then(|(new, answer)| {
                        count_configured(&new, &mut written)?;
                        records.extend(new);
                        Ok(answer)
                    })
            };
            if result.is_ok() {
                created.extend(metric_name(&topic.name));
            }
            results.push((topic.name.clone(), result));
        }
        let mut outcomes = topics.iter().zip(&results);
        if moves_producer_ids
            && !outcomes.any(|(topic, (_, result))| topic.is_mirror() && result.is_ok())
        {
            records.remove(0);
        }
        if validate_only {
            records.clear();
        }
        ControllerResult { records, response: Response::CreateTopics(results) }
    }

    /// Whether the topics have too many partitions in total for one request. This is checked first,
    /// because everything else takes time in proportion to them.
    fn has_too_many_partitions(&self, topics: &[NewTopic]) -> bool {
        let partitions = topics.iter().map(|topic| self.partitions_of(topic));
        Limit::RecordsPerBatch.is_exceeded(partitions.fold(0, usize::saturating_add), self.rules)
    }

    /// The number of partitions that a new topic will have.
    fn partitions_of(&self, topic: &NewTopic) -> usize {
        let asked = topic.partitions.filter(|&it| it != -1).unwrap_or(self.defaults.num_partitions);
        match topic.assignments.len() {
            0 => usize::try_from(asked).unwrap_or(0),
            assigned => assigned,
        }
    }

    fn create_topic(
        &self,
        image: &Image,
        id: TopicId,
        topic: &NewTopic,
        placer: &mut Placer,
    ) -> Result<(Vec<Record>, TopicCreated), Refusal> {
        let mut configs = checked_configs(image, topic, self.defaults.legacy_clients)?;
        let replicas = if topic.assignments.is_empty() {
            let partitions = topic.partitions.filter(|&it| it != -1);
            let factor = topic.replication_factor.filter(|&it| it != -1);
            let partitions = partitions.unwrap_or(self.defaults.num_partitions);
            // Kafka reports a wrong factor first.
            if factor.is_none_or(|factor| factor > 0) {
                check_count(partitions)?;
            }
            let factor = factor.or(self.defaults.default_replication_factor);
            let possible = image.brokers.len().clamp(1, SAFE_REPLICAS) as i16;
            placer.place(partitions, factor.unwrap_or(possible))?
        } else {
            check_manual(image, topic)?
        };
        let has_spare = replicas.iter().all(|nodes| nodes.len() >= SAFE_REPLICAS);
        let is_chosen = configs.iter().any(|(name, _)| name == MIN_INSYNC_REPLICAS)
            || image.has_chosen_min_isr();
        if self.defaults.raises_min_isr && has_spare && !is_chosen {
            configs.push((MIN_INSYNC_REPLICAS.to_owned(), SAFE_MIN_ISR.to_string()));
        }
        let mut records = vec![Record::Topic { id, name: topic.name.clone() }];
        records.extend(configs.iter().map(|(name, value)| {
            Record::Config(ConfigRecord {
                kind: ResourceKind::Topic,
                resource: topic.name.clone(),
                name: name.clone(),
                value: Some(value.clone()),
            })
        }));
        let answer = TopicCreated {
            id,
            partitions: replicas.len() as i32,
            replication_factor: replicas.first().map_or(0, |nodes| nodes.len() as i16),
            configs,
        };
        records.extend(self.new_partitions(image, id, 0, &replicas)?);
        Ok((records, answer))
    }

    pub fn delete_topics(&self, image: &Image, topics: &[TopicRef]) -> ControllerResult {
        let mut records = Vec::new();
        let mut results: Vec<TopicDeleted> = Vec::with_capacity(topics.len());
        let mut deleted = BTreeSet::new();
        for topic in topics {
            let allowed = if self.defaults.delete_topics {
                Ok(())
            } else {
                refuse(ErrorCode::TopicDeletionDisabled, "Topic deletion is disabled.")
            };
            let found = allowed.and_then(|()| find(image, topic));
            let result = found.and_then(|&Topic { id, ref name, .. }| {
                if !deleted.insert(id) {
                    return refuse(ErrorCode::InvalidRequest, "The topic is in the request twice.");
                }
                check_room(records.len() + 1, self.rules)?;
                records.push(Record::RemoveTopic { id });
                Ok((id, name.to_string()))
            });
            results.push((topic.clone(), result));
        }
        ControllerResult { records, response: Response::DeleteTopics(results) }
    }

    pub fn create_partitions(
        &self,
        image: &Image,
        topics: &[CreatePartitions],
        validate_only: bool,
    ) -> ControllerResult {
        let mut records = Vec::new();
        let mut placer = Placer::new(image, self.entropy);
        let mut results = Vec::with_capacity(topics.len());
        let repeated = repeated(topics.iter().map(|asked| asked.topic.as_str()));
        for asked in topics {
            let result = if repeated.contains(asked.topic.as_str()) {
                refuse(ErrorCode::InvalidRequest, "Duplicate topic name.")
            } else {
                self.more_partitions(image, asked, &records, &mut placer)
                    .map(|new| records.extend(new))
            };
            results.push((asked.topic.clone(), result));
        }
        if validate_only {
            records.clear();
        }
        ControllerResult { records, response: Response::CreatePartitions(results) }
    }

    fn check_name(
        &self,
        image: &Image,
        created: &BTreeSet<String>,
        name: &str,
    ) -> Result<(), Refusal> {
        let is_taken = image.topic_ids.contains_key(name);
        if is_taken && !self.rules.injects(Bug::TopicNameTwice) {
            return refuse(
                ErrorCode::TopicAlreadyExists,
                format!("Topic '{name}' already exists."),
            );
        }
        check_topic_name(name)?;
        check_collision(image, created, name)
    }

    fn more_partitions(
        &self,
        image: &Image,
        asked: &CreatePartitions,
        before: &[Record],
        placer: &mut Placer,
    ) -> Result<Vec<Record>, Refusal> {
        let topic = find(image, &TopicRef::Name(asked.topic.clone()))?;
        let present = topic.partitions.len() as i32;
        let additional = asked.total.saturating_sub(present);
        if additional <= 0 {
            let message = if additional == 0 {
                format!("Topic already has {present} partition(s).")
            } else {
                let (name, total) = (&asked.topic, asked.total);
                format!(
                    "The topic {name} currently has {present} partition(s); {total} would not be an \
                 increase."
                )
            };
            return refuse(ErrorCode::InvalidPartitions, message);
        }
        check_count(asked.total)?;
        check_room(before.len() + additional as usize, self.rules)?;
        let factor = topic
            .partitions
            .get(&0)
            .map_or(1, |partition| partition.replicas.without(&partition.removing).len());
        let assignments = if asked.assignments.is_empty() {
            placer.place(additional, factor as i16)?
        } else if asked.assignments.len() != additional as usize {
            let message = format!(
                "Attempted to add {additional} additional partition(s), but only {} assignment(s) \
             were specified.",
                asked.assignments.len()
            );
            return refuse(ErrorCode::InvalidReplicaAssignment, message);
        } else {
            let check = |replicas: &Vec<NodeId>| check_replicas(image, replicas, Some(factor));
            asked.assignments.iter().map(check).collect::<Result<_, _>>()?
        };
        self.new_partitions(image, topic.id, present, &assignments)
    }

    /// P1: the ISR consists of the active replicas, and the first of them leads.
    fn new_partitions(
        &self,
        image: &Image,
        topic: TopicId,
        first: i32,
        assignments: &[Nodes],
    ) -> Result<Vec<Record>, Refusal> {
        let may_be_in_sync =
            |id: NodeId| image.is_active(id) || self.rules.injects(Bug::InactiveInNewIsr);
        let new = |(number, &replicas): (i32, &Nodes)| {
            let mut isr = replicas;
            isr.retain(|&replica| may_be_in_sync(replica));
            let Some(&leader) = isr.iter().min_by_key(|&&member| image.reluctance(member)) else {
                let message = format!(
                    "All brokers specified in the manual partition assignment for partition {number} \
                 are fenced or in controlled shutdown."
                );
                return refuse(ErrorCode::InvalidReplicaAssignment, message);
            };
            let partition =
                Partition { replicas, isr, leader: Some(leader), ..Partition::default() };
            let id = TopicPartition { topic, partition: number };
            Ok(Record::Partition(PartitionRecord { id, partition }))
        };
        (first..).zip(assignments).map(new).collect()
    }
}

/// Kafka's message.
const TOO_MANY_PARTITIONS: &str = "Excessively large number of partitions per request.";

fn refuse<T>(code: ErrorCode, message: impl Into<String>) -> Result<T, Refusal> {
    Err(Refusal::new(code, message))
}

/// The values of a new topic as they are stored. Of a repeated key the last one counts.
fn checked_configs(
    image: &Image,
    topic: &NewTopic,
    legacy_clients: bool,
) -> Result<Vec<(String, String)>, Refusal> {
    let last: BTreeMap<&str, &str> =
        topic.configs.iter().map(|(name, it)| (&**name, &**it)).collect_by_insert();
    let checked = last.iter().map(|(&name, value)| {
        Ok((
            name.to_owned(),
            config::checked_with(legacy_clients, ResourceKind::Topic, name, value)?,
        ))
    });
    let checked = checked.collect::<Result<_, Refusal>>()?;
    let default = |name: &str| image.config(ResourceKind::Broker, "", config::broker_name(name));
    config::check_together(|name| last.get(name).copied().or_else(|| default(name)))?;
    Ok(checked)
}

/// The items that occur more than once.
pub(super) fn repeated<T: Ord + Copy>(all: impl Iterator<Item = T>) -> BTreeSet<T> {
    let mut once = BTreeSet::new();
    all.filter(|&item| !once.insert(item)).collect_by_insert()
}

/// Checks whether a batch has room for so many records (K1). This comes before any other work for them.
#[track_caller]
pub(super) fn check_room(records: usize, rules: impl Rules) -> Result<(), Refusal> {
    if !Limit::RecordsPerBatch.is_exceeded(records, rules) {
        return Ok(());
    }
    let room = Limit::RecordsPerBatch.value(rules);
    let message = format!("The request needs more than {room} changes at once. Send fewer of them");
    refuse(ErrorCode::PolicyViolation, message)
}

/// Adds the bytes of the configuration in `new` to `written`, if the batch has room for them.
pub(super) fn count_configured(new: &[Record], written: &mut usize) -> Result<(), Refusal> {
    let bytes = |record: &Record| match record {
        Record::Config(ConfigRecord { resource, name, value, .. }) => {
            resource.len() + name.len() + value.as_ref().map_or(0, String::len)
        }
        _ => 0,
    };
    let total = *written + new.iter().map(bytes).sum::<usize>();
    if total > MAX_CONFIGURED_BYTES {
        let message = format!(
            "The request writes more than {MAX_CONFIGURED_BYTES} bytes of configuration at once. \
             Send fewer resources or values"
        );
        return refuse(ErrorCode::PolicyViolation, message);
    }
    *written = total;
    Ok(())
}

/// # Errors
/// INVALID_TOPIC_EXCEPTION, if no new topic can have this name.
pub fn check_topic_name(name: &str) -> Result<(), Refusal> {
    let is_legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    let fault = if name.is_empty() {
        "the empty string is not allowed".to_owned()
    } else if name == "." || name == ".." {
        "'.' and '..' are not allowed".to_owned()
    } else if name == METADATA_TOPIC {
        format!("'{name}' is the log of the cluster's metadata")
    } else if name.len() > MAX_TOPIC_NAME {
        format!("the length of '{name}' is longer than the max allowed length {MAX_TOPIC_NAME}")
    } else if !name.chars().all(is_legal) {
        format!(
            "'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' \
             and '-'"
        )
    } else {
        return Ok(());
    };
    refuse(ErrorCode::InvalidTopic, format!("Topic name is invalid: {fault}"))
}

/// Checks that no other topic has the same name in metrics.
fn check_collision(image: &Image, created: &BTreeSet<String>, name: &str) -> Result<(), Refusal> {
    let Some(written) = metric_name(name) else { return Ok(()) };
    let other = match image.metric_names.get(&written).and_then(|&id| image.topic(id)) {
        Some(topic) => &topic.name,
        None if created.contains(&written) => "another one of this request",
        None => return Ok(()),
    };
    let message = format!("Topic '{name}' collides with existing topic: {other}");
    refuse(ErrorCode::InvalidTopic, message)
}

fn check_count(partitions: i32) -> Result<(), Refusal> {
    if (1..=MAX_PARTITIONS_PER_TOPIC).contains(&partitions) {
        return Ok(());
    }
    let message = format!(
        "Number of partitions was set to {partitions}; it must be between 1 and \
         {MAX_PARTITIONS_PER_TOPIC}."
    );
    refuse(ErrorCode::InvalidPartitions, message)
}

/// A manual assignment determines the numbers of partitions and replicas, so the request must not
/// contain them.
fn check_manual(image: &Image, topic: &NewTopic) -> Result<Vec<Nodes>, Refusal> {
    let has_numbers = topic.partitions.is_some_and(|it| it != -1)
        || topic.replication_factor.is_some_and(|it| it != -1);
    if has_numbers {
        let message = "A manual partition assignment was specified, but numPartitions and \
                       replicationFactor were not both left to it (-1).";
        return refuse(ErrorCode::InvalidRequest, message);
    }
    check_count(i32::try_from(topic.assignments.len()).unwrap_or(i32::MAX))?;
    let factor = topic.assignments.first().map_or(0, Vec::len);
    topic.assignments.iter().map(|replicas| check_replicas(image, replicas, Some(factor))).collect()
}

/// P7, P1: the replicas must be registered brokers, each once, and as many as those of the topic's
/// other partitions.
pub(super) fn check_replicas(
    image: &Image,
    replicas: &[NodeId],
    factor: Option<usize>,
) -> Result<Nodes, Refusal> {
    let invalid = |message: String| refuse(ErrorCode::InvalidReplicaAssignment, message);
    if replicas.is_empty() {
        return invalid("The manual partition assignment includes an empty replica list.".into());
    }
    let Ok(nodes) = Nodes::try_from_slice(replicas) else {
        return invalid(format!("A partition can have {MAX_REPLICAS} replicas at most."));
    };
    if let Some(unknown) = replicas.iter().find(|&&id| image.broker(id).is_none()) {
        let message = "The manual partition assignment includes broker";
        return invalid(format!("{message} {unknown}, but no such broker is registered."));
    }
    let is_twice = |(at, id): (usize, &NodeId)| replicas[..at].contains(id);
    if replicas.iter().enumerate().any(is_twice) {
        return invalid("The manual partition assignment includes a broker more than once.".into());
    }
    if let Some(factor) = factor.filter(|&factor| factor != replicas.len()) {
        return invalid(format!(
            "The manual partition assignment includes a partition with {} replica(s), but this \
             is not consistent with other partitions, which have {factor} replica(s).",
            replicas.len()
        ));
    }
    Ok(nodes)
}

fn find<'a>(image: &'a Image, topic: &TopicRef) -> Result<&'a Topic, Refusal> {
    let found = match topic {
        TopicRef::Name(name) => image.topic_named(name),
        TopicRef::Id(id) => image.topic(*id),
    };
    match (found, topic) {
        (Some(topic), _) => Ok(topic),
        (None, TopicRef::Name(_)) => refuse(
            ErrorCode::UnknownTopicOrPartition,
            "This server does not host this topic-partition.",
        ),
        (None, TopicRef::Id(_)) => {
            refuse(ErrorCode::UnknownTopicId, "This server does not host this topic ID.")
        }
    }
}
