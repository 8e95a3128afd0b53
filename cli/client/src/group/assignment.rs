//! The data that members exchange through their coordinator: their subscriptions and their assignments.

use crate::fields::{text, topic_name};

use std::collections::{BTreeMap, BTreeSet};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use kraft_model::collect::CollectByInsert;
use proto_kafka::messages::consumer_protocol_assignment::TopicPartition;
use proto_kafka::messages::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use proto_kafka::protocol::{Decodable, Encodable};

/// Partitions by topic.
pub type Partitions = BTreeMap<String, Vec<i32>>;

/// The version in which this client writes. Every other client reads it.
const VERSION: i16 = 0;
/// The newest version that it reads. Newer ones have more fields at their ends.
const NEWEST: i16 = 3;

fn encoded(message: &impl Encodable) -> Bytes {
    let mut out = BytesMut::new();
    out.put_i16(VERSION);
    message.encode(&mut out, VERSION).expect("names of topics fit");
    out.freeze()
}

fn decoded<T: Decodable>(bytes: &Bytes) -> Option<T> {
    let mut bytes = bytes.clone();
    let version = bytes.try_get_i16().ok()?;
    T::decode(&mut bytes, version.clamp(0, NEWEST)).ok()
}

/// The subscription to these topics.
pub(super) fn subscription(topics: &[String]) -> Bytes {
    let topics = topics.iter().map(|topic| text(topic)).collect();
    encoded(&ConsumerProtocolSubscription::default().with_topics(topics))
}

/// The topics of a subscription; none if it is no consumer's.
pub(super) fn subscribed(subscription: &Bytes) -> Vec<String> {
    let read = decoded::<ConsumerProtocolSubscription>(subscription);
    read.into_iter().flat_map(|it| it.topics).map(|topic| topic.to_string()).collect()
}

pub(super) fn assignment(partitions: &Partitions) -> Bytes {
    let topics = partitions.iter().map(|(topic, partitions)| {
        TopicPartition::default().with_topic(topic_name(topic)).with_partitions(partitions.clone())
    });
    let assigned = ConsumerProtocolAssignment::default().with_assigned_partitions(topics.collect());
    encoded(&assigned)
}

/// The partitions of an assignment; none if it is no consumer's.
pub(crate) fn assigned(assignment: &Bytes) -> Partitions {
    let read = decoded::<ConsumerProtocolAssignment>(assignment);
    let topics = read.into_iter().flat_map(|it| it.assigned_partitions);
    topics.map(|it| (it.topic.to_string(), it.partitions)).collect_by_insert()
}

/// Kafka's range assignor: each topic's partitions in equal runs over the members that want it, in the order of their
/// names; the first members get one more where they do not divide.
pub(super) fn range(
    members: &BTreeMap<String, Vec<String>>,
    partitions: &BTreeMap<String, usize>,
) -> BTreeMap<String, Partitions> {
    let mut assigned: BTreeMap<String, Partitions> =
        members.keys().map(|member| (member.clone(), Partitions::new())).collect_by_insert();
    let topics: BTreeSet<&String> = members.values().flatten().collect_by_insert();
    for topic in topics {
        let wanting: Vec<_> = members.iter().filter(|(_, topics)| topics.contains(topic)).collect();
        let count = partitions.get(topic).copied().unwrap_or(0);
        let (each, more) = (count / wanting.len(), count % wanting.len());
        let mut next = 0;
        for (at, (member, _)) in wanting.into_iter().enumerate() {
            let end = next + each + usize::from(at < more);
            if next < end
                && let Some(own) = assigned.get_mut(member)
            {
                own.insert(topic.clone(), (next as i32..end as i32).collect());
            }
            next = end;
        }
    }
    assigned
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_partition_has_one_member_that_wants_its_topic() {
        let wants = |topics: &[&str]| topics.iter().map(|&topic| topic.to_owned()).collect();
        let members = BTreeMap::from([
            ("a".to_owned(), wants(&["orders"])),
            ("b".to_owned(), wants(&["orders", "bills"])),
            ("c".to_owned(), wants(&["gone"])),
        ]);
        let partitions = BTreeMap::from([("orders".to_owned(), 5), ("bills".to_owned(), 1)]);
        let found = range(&members, &partitions);
        let of = |topic: &str, partitions: &[i32]| (topic.to_owned(), partitions.to_vec());
        assert_eq!(found["a"], Partitions::from([of("orders", &[0, 1, 2])]));
        assert_eq!(found["b"], Partitions::from([of("orders", &[3, 4]), of("bills", &[0])]));
        assert_eq!(found["c"], Partitions::new());
    }

    #[test]
    fn an_assignment_is_read_back_and_invalid_bytes_are_empty() {
        let topics = ["bills".to_owned(), "orders".to_owned()];
        assert_eq!(subscribed(&subscription(&topics)), topics);
        let partitions = Partitions::from([("orders".to_owned(), vec![1, 2])]);
        assert_eq!(assigned(&assignment(&partitions)), partitions);
        assert_eq!(assigned(&Bytes::from_static(b"\0")), Partitions::new());
        assert_eq!(subscribed(&Bytes::from_static(b"\0\0\x7f\xff\xff\xff")), [""; 0]);
    }
}
