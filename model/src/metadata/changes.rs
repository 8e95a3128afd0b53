//! The changes between two images that concern one broker.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::collect::CollectByInsert;
use crate::{NodeId, TopicId, TopicPartition};

use super::{Image, Partition, Partitions, ResourceKind};

/// The changes for one broker between two images.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Changes {
    /// Brokers that were registered, unregistered or changed.
    pub brokers: BTreeSet<NodeId>,
    /// Partitions with a replica on this broker, if anything that the replica needs has changed:
    /// the partition, its configuration, or the registration of a broker with another replica.
    pub present: Vec<TopicPartition>,
    /// Partitions whose replica on this broker was removed.
    pub gone: Vec<TopicPartition>,
}

impl Image {
    /// The differences from `before` that concern the broker `me`. The cost is proportional to the
    /// changes, except when a broker's registration or a default of all topics has changed: these
    /// concern every partition.
    pub fn changes_since(&self, before: &Image, me: NodeId) -> Changes {
        let brokers: BTreeSet<NodeId> = before
            .brokers
            .changes(&self.brokers)
            .filter(|(_, was, now)| !is_same(*was, *now))
            .map(|(&id, ..)| id)
            .collect_by_insert();
        let (configured, defaults) = self.configured_since(before, me);
        let mut topics: BTreeSet<TopicId> =
            before.topics.changes(&self.topics).map(|(&id, ..)| id).collect_by_insert();
        topics.extend(&configured);
        if defaults || !brokers.is_empty() {
            topics.extend(self.topics.keys());
        }
        let mut changes = Changes { brokers, ..Changes::default() };
        for id in topics {
            let is_configured = defaults || configured.contains(&id);
            let of = |image: &Image| image.topic(id).map(|it| it.partitions.clone());
            let partitions = (of(before).unwrap_or_default(), of(self).unwrap_or_default());
            changes.add_topic(id, (&partitions.0, &partitions.1), is_configured, me);
        }
        changes
    }

    /// Topics whose configuration has changed, and whether a default for this broker's topics has.
    fn configured_since(&self, before: &Image, me: NodeId) -> (BTreeSet<TopicId>, bool) {
        let (mut topics, mut defaults) = (BTreeSet::new(), false);
        let changes = before.configs.changes(&self.configs);
        for ((kind, resource), ..) in changes.filter(|(_, was, now)| !is_same(*was, *now)) {
            match kind {
                ResourceKind::Topic => topics.extend(self.topic_ids.get(resource.as_str())),
                ResourceKind::Broker => {
                    defaults |= resource.is_empty() || *resource == me.to_string();
                }
                ResourceKind::Group | ResourceKind::ClientMetrics => {}
            }
        }
        (topics, defaults)
    }
}

impl Changes {
    fn add_topic(
        &mut self,
        topic: TopicId,
        (before, after): (&Partitions, &Partitions),
        is_configured: bool,
        me: NodeId,
    ) {
        let mut numbers: BTreeSet<i32> =
            before.changes(after).map(|(&number, ..)| number).collect_by_insert();
        if is_configured || !self.brokers.is_empty() {
            numbers.extend(after.keys());
        }
        let has_replica = |partition: &&Partition| partition.replicas.contains(&me);
        for number in numbers {
            let id = TopicPartition { topic, partition: number };
            let (was, now) = (before.get(&number), after.get(&number));
            match now.filter(has_replica) {
                Some(present) => {
                    let mut replicas = present.replicas.iter();
                    if is_configured || was != now || replicas.any(|it| self.brokers.contains(it)) {
                        self.present.push(id);
                    }
                }
                None if was.is_some_and(|it| has_replica(&it)) => self.gone.push(id),
                None => {}
            }
        }
    }
}

/// Whether both images share the value. Compares only the pointers.
fn is_same<T>(before: Option<&Arc<T>>, after: Option<&Arc<T>>) -> bool {
    match (before, after) {
        (Some(before), Some(after)) => Arc::ptr_eq(before, after),
        (before, after) => before.is_none() && after.is_none(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inline::Nodes;
    use crate::metadata::config::MIN_INSYNC_REPLICAS;
    use crate::metadata::{
        BrokerRegistrationChange, ConfigRecord, PartitionChange, PartitionRecord, Record,
        RegisterBroker,
    };
    use crate::{BrokerEpoch, Incarnation};

    const ME: NodeId = NodeId(1);

    fn nodes(ids: &[i32]) -> Nodes {
        ids.iter().copied().map(NodeId).collect()
    }

    fn id(topic: u128, partition: i32) -> TopicPartition {
        TopicPartition { topic: TopicId(topic), partition }
    }

    fn topic(topic: u128, name: &str, replicas: &[&[i32]]) -> Vec<Record> {
        let mut records = vec![Record::Topic { id: TopicId(topic), name: name.to_owned() }];
        records.extend((0..).zip(replicas).map(|(number, ids)| {
            let partition = Partition { replicas: nodes(ids), ..Partition::default() };
            Record::Partition(PartitionRecord { id: id(topic, number), partition })
        }));
        records
    }

    fn replay(image: &mut Image, records: &[Record]) {
        for record in records {
            image.replay(image.end, record).expect("the record is valid");
        }
    }

    /// Brokers 1 to 3; `orders` with a partition on 1 and 2, one on 2 and 3; `other` with one on 1 and 3.
    fn image() -> Image {
        let mut image = Image::default();
        let broker = |id| {
            Record::RegisterBroker(RegisterBroker {
                broker: NodeId(id),
                epoch: Some(BrokerEpoch(id.into())),
                incarnation: Incarnation(1),
                endpoints: Vec::new(),
                features: Vec::new(),
                rack: None,
                directories: Vec::new(),
                fenced: false,
                in_controlled_shutdown: false,
            })
        };
        replay(&mut image, &[1, 2, 3].map(broker));
        replay(&mut image, &topic(1, "orders", &[&[1, 2], &[2, 3]]));
        replay(&mut image, &topic(2, "other", &[&[1, 3]]));
        image
    }

    fn config(kind: ResourceKind, resource: &str) -> Record {
        let (resource, name) = (resource.to_owned(), MIN_INSYNC_REPLICAS.to_owned());
        Record::Config(ConfigRecord { kind, resource, name, value: Some("2".to_owned()) })
    }

    #[track_caller]
    fn check(records: &[Record], present: &[TopicPartition], gone: &[TopicPartition]) {
        let before = image();
        let mut after = before.clone();
        replay(&mut after, records);
        let changes = after.changes_since(&before, ME);
        assert_eq!((&changes.present[..], &changes.gone[..]), (present, gone), "{records:?}");
    }

    #[test]
    fn a_partition_concerns_the_brokers_that_have_or_had_a_replica() {
        check(&[], &[], &[]);
        check(&topic(3, "new", &[&[2], &[3, 1]]), &[id(3, 1)], &[]);
        let isr = |id| PartitionChange { id, isr: Some(nodes(&[2])), ..Default::default() };
        check(&[Record::PartitionChange(isr(id(1, 0)))], &[id(1, 0)], &[]);
        check(&[Record::PartitionChange(isr(id(1, 1)))], &[], &[]);
        let moved = |id, to| PartitionChange { id, replicas: Some(nodes(to)), ..isr(id) };
        check(&[Record::PartitionChange(moved(id(1, 0), &[2]))], &[], &[id(1, 0)]);
        check(&[Record::PartitionChange(moved(id(1, 1), &[1]))], &[id(1, 1)], &[]);
        check(&[Record::RemoveTopic { id: TopicId(1) }], &[], &[id(1, 0)]);
    }

    #[test]
    fn a_configuration_concerns_the_partitions_to_which_it_applies() {
        check(&[config(ResourceKind::Topic, "orders")], &[id(1, 0)], &[]);
        check(&[config(ResourceKind::Broker, "2")], &[], &[]);
        for broker in ["", "1"] {
            check(&[config(ResourceKind::Broker, broker)], &[id(1, 0), id(2, 0)], &[]);
        }
    }

    #[test]
    fn a_broker_concerns_the_brokers_that_share_a_partition_with_it() {
        let fenced = |broker| {
            Record::BrokerRegistrationChange(BrokerRegistrationChange {
                broker: NodeId(broker),
                epoch: BrokerEpoch(broker.into()),
                fenced: Some(true),
                in_controlled_shutdown: None,
            })
        };
        check(&[fenced(2)], &[id(1, 0)], &[]);
        check(&[fenced(3)], &[id(2, 0)], &[]);
        let (before, mut after) = (image(), image());
        replay(
            &mut after,
            &[Record::UnregisterBroker { broker: NodeId(3), epoch: BrokerEpoch(3) }],
        );
        let changes = after.changes_since(&before, ME);
        assert!(changes.brokers.contains(&NodeId(3)));
    }
}
