//! Classic members name topics, and the consumer protocol has their ids.

use std::collections::BTreeMap;

use crate::TopicPartition;
use crate::collect::CollectByInsert;
use crate::group::consumer::{Partitions, Subscriber, Topics};
use crate::group::embedded::{ConsumerMetadata, NamedPartitions, write_assignment};

/// Without those that do not exist. The topic may have been deleted, and clients can write anything.
pub(super) fn with_ids(named: &NamedPartitions, topics: &Topics) -> Partitions {
    let known = named.iter().filter_map(|(name, own)| Some((topics.get(name)?, own)));
    let all = known.flat_map(|(topic, own)| {
        let existing = own.iter().filter(|it| (0..topic.partitions).contains(it));
        existing.map(|&partition| TopicPartition { topic: topic.id, partition })
    });
    all.collect_by_insert()
}

/// The assignment of a classic member, in the version that it understands.
pub(super) fn assignment<'a>(
    member: &Subscriber,
    partitions: impl Iterator<Item = &'a TopicPartition>,
    topics: &Topics,
) -> Vec<u8> {
    let protocol = member.classic.iter().flat_map(|classic| &classic.protocols).next();
    let metadata = protocol.and_then(|own| ConsumerMetadata::read(&own.metadata).ok());
    let known = member.topics.iter().filter_map(|name| topics.get(name));
    let names: BTreeMap<_, _> = known.map(|topic| (topic.id, &topic.name)).collect_by_insert();
    let mut named: BTreeMap<&String, Vec<i32>> = BTreeMap::new();
    for TopicPartition { topic, partition } in partitions {
        if let Some(&name) = names.get(topic) {
            named.entry(name).or_default().push(*partition);
        }
    }
    let named = named.into_iter().map(|(name, own)| (name.clone(), own)).collect();
    write_assignment(metadata.unwrap_or_default().version, &named)
}
