//! DescribeLogDirs and AlterReplicaLogDirs: this broker's directories and what its replicas take up there (KIP-113).

use std::collections::{BTreeMap, BTreeSet, HashMap};

use kraft_base::partitions::{LogDirInfo, Trouble};
use kraft_model::{ErrorCode, TopicId, TopicPartition};

use super::wire::{NONE, PARTITION_BYTES, error_code, string, topic_name};
use super::{Api, Call, Operation, Versions};
use kraft_messages::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult, AlterReplicaLogDirsRequest,
    AlterReplicaLogDirsResponse, DescribeLogDirsPartition, DescribeLogDirsRequest,
    DescribeLogDirsResponse, DescribeLogDirsResult, DescribeLogDirsTopic, TroubleEntry,
};

/// Topics by name with the partitions that were asked for; `None`: all.
type Wanted = Option<BTreeMap<String, BTreeSet<i32>>>;

impl Api for DescribeLogDirsRequest {
    const SERVED: Versions = 1..=5;
    const LEGACY_FROM: i16 = 0;

    fn answer_bytes(&self, call: &Call) -> usize {
        call.cluster().partition_count() * PARTITION_BYTES
    }

    async fn answer(self, call: &Call) -> DescribeLogDirsResponse {
        let granted = match call.authorize_cluster(Operation::Describe) {
            Ok(granted) => granted,
            // Before version 3 there is no error of the whole request, and the list is empty.
            Err(_) if call.version < 3 => return DescribeLogDirsResponse::default(),
            Err(denied) => {
                return DescribeLogDirsResponse::default().with_error_code(denied.code());
            }
        };
        let wanted: Wanted = self.topics.map(|topics| {
            let mut wanted = BTreeMap::<_, BTreeSet<i32>>::new();
            for topic in topics {
                wanted.entry(topic.topic.to_string()).or_default().extend(topic.partitions);
            }
            wanted
        });
        let dirs = call.log_dirs(granted).await;
        let troubles = match self.extension {
            Some((TroubleEntry::TAG, _)) => Some(call.troubles(granted).await),
            _ => None,
        };
        let cluster = call.cluster();
        let name_of = |id| cluster.name_of(granted, id);
        let results = dirs.iter().map(|dir| describe(name_of, dir, &wanted));
        let entries = |all: Vec<Trouble>| all.iter().filter_map(|it| entry(name_of, it)).collect();
        let extension = troubles.map(entries).map(TroubleEntry::field);
        DescribeLogDirsResponse { results: results.collect(), extension, ..Default::default() }
    }
}

/// `None` if its topic was deleted.
fn entry<'a>(
    name_of: impl Fn(TopicId) -> Option<&'a str>,
    trouble: &Trouble,
) -> Option<TroubleEntry> {
    let of = |kind, id: &TopicPartition, from| {
        let name = string(name_of(id.topic)?);
        Some(TroubleEntry { kind, name, partition: id.partition, from, ..Default::default() })
    };
    match trouble {
        Trouble::Damaged { id, from, to } => {
            Some(of(TroubleEntry::DAMAGED, id, from.0)?.with_to(to.0))
        }
        Trouble::Lost { id, from, to } => Some(of(TroubleEntry::LOST, id, from.0)?.with_to(to.0)),
        Trouble::LostJournal(id) => of(TroubleEntry::LOST_JOURNAL, id, -1),
        Trouble::Unloadable(id, at) => of(TroubleEntry::UNLOADABLE, id, at.0),
        Trouble::Hanging(id, at) => of(TroubleEntry::HANGING, id, at.0),
        Trouble::Loading(id) => of(TroubleEntry::LOADING, id, -1),
        Trouble::Full { dir, minimum } => {
            let (name, from) = (string(dir), i64::try_from(*minimum).unwrap_or(i64::MAX));
            Some(TroubleEntry { kind: TroubleEntry::FULL, name, from, ..Default::default() })
        }
        Trouble::Held { id, from, by } => {
            Some(of(TroubleEntry::HELD, id, from.0)?.with_to(by.0.into()))
        }
        Trouble::Uncreated { topic, missing_brokers, why } => {
            let entry = TroubleEntry::default().with_kind(TroubleEntry::UNCREATED);
            Some(entry.with_name(string(topic)).with_from(*missing_brokers as i64).with_reason(why))
        }
        Trouble::Silent(follower) => {
            Some(TroubleEntry::default().with_kind(TroubleEntry::SILENT).with_to(follower.0.into()))
        }
        Trouble::NotContinued(controller) => {
            let entry = TroubleEntry::default().with_kind(TroubleEntry::NOT_CONTINUED);
            Some(entry.with_to(controller.0.into()))
        }
    }
}

fn describe<'a>(
    name_of: impl Fn(TopicId) -> Option<&'a str>,
    dir: &LogDirInfo,
    wanted: &Wanted,
) -> DescribeLogDirsResult {
    let mut topics = BTreeMap::<TopicId, Vec<DescribeLogDirsPartition>>::new();
    for &(id, size, lag) in &dir.replicas {
        let described = DescribeLogDirsPartition::default()
            .with_partition_index(id.partition)
            .with_partition_size(size)
            .with_offset_lag(lag);
        topics.entry(id.topic).or_default().push(described);
    }
    let topics = topics.into_iter().filter_map(|(id, mut partitions)| {
        let name = name_of(id)?;
        if let Some(wanted) = wanted {
            let indexes = wanted.get(name)?;
            partitions.retain(|partition| indexes.contains(&partition.partition_index));
        }
        let topic = DescribeLogDirsTopic::default().with_name(topic_name(name));
        (!partitions.is_empty()).then(|| topic.with_partitions(partitions))
    });
    DescribeLogDirsResult::default()
        .with_error_code(dir.error.map_or(NONE, |error| error.code()))
        .with_log_dir(string(&dir.path))
        .with_topics(topics.collect())
        .with_total_bytes(dir.total_bytes)
        .with_usable_bytes(dir.usable_bytes)
}

/// Replicas do not move between directories, so only the one in which a replica is can be chosen. Kafka's tool names that
/// one when it rolls a reassignment back.
impl Api for AlterReplicaLogDirsRequest {
    const SERVED: Versions = 1..=2;
    const LEGACY_FROM: i16 = 0;

    async fn answer(self, call: &Call) -> AlterReplicaLogDirsResponse {
        let granted = call.authorize_cluster(Operation::Alter);
        let dirs = match granted {
            Ok(granted) => call.log_dirs(granted).await,
            Err(_) => Vec::new(),
        };
        let places = dirs.iter().flat_map(|dir| dir.replicas.iter().map(move |it| (it.0, dir)));
        let (places, cluster): (HashMap<_, _>, _) = (places.collect(), call.cluster());
        let mut codes = BTreeMap::<_, BTreeMap<i32, i16>>::new();
        for (wanted, topic) in
            self.dirs.iter().flat_map(|dir| dir.topics.iter().map(move |it| (dir, it)))
        {
            let found = granted.map(|granted| cluster.any_topic(granted, &topic.name));
            let dir = dirs.iter().find(|dir| dir.path == *wanted.path);
            let choose = |partition| {
                let topic = found?.filter(|topic| topic.partitions.contains_key(&partition));
                let dir = dir.ok_or(ErrorCode::LogDirNotFound)?;
                dir.error.map_or(Ok(()), Err)?;
                let topic = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?.id;
                let place = places
                    .get(&TopicPartition { topic, partition })
                    .ok_or(ErrorCode::ReplicaNotAvailable)?;
                (place.path == dir.path).then_some(()).ok_or(ErrorCode::PolicyViolation)
            };
            let chosen = topic.partitions.iter().map(|&index| (index, error_code(&choose(index))));
            codes.entry(&topic.name).or_default().extend(chosen);
        }
        let topics =
            codes.into_iter().filter(|(_, codes)| !codes.is_empty()).map(|(name, codes)| {
                let partitions = codes.into_iter().map(|(index, code)| {
                    AlterReplicaLogDirPartitionResult::default()
                        .with_partition_index(index)
                        .with_error_code(code)
                });
                AlterReplicaLogDirTopicResult::default()
                    .with_topic_name(name.clone())
                    .with_partitions(partitions.collect())
            });
        AlterReplicaLogDirsResponse::default().with_results(topics.collect())
    }
}
