//! Checks a sequence of images batch by batch. Only the part of an image that a batch can have
//! affected is checked, so the cost depends on the change and not on the size of the metadata.

use std::collections::BTreeSet;

use crate::TopicId;
use crate::collect::CollectByInsert;
use crate::metadata::{Image, Record, ResourceKind, Touched, touched};

/// The sequence of images. If an operation needs several batches (K1), each is checked by itself,
/// because the controller may fail over between them.
#[derive(Debug, Default)]
pub struct Steps {
    /// The image that was checked last.
    before: Image,
}

impl Steps {
    /// Begins after an image that was checked already.
    pub fn from(image: Image) -> Steps {
        Steps { before: image }
    }

    /// Call this when `records` have led to `after`. Returns the parts of the previous image and of
    /// this one that must be checked.
    pub fn follow(&mut self, records: &[Record], after: &Image) -> (Image, Image) {
        changed(std::mem::replace(&mut self.before, after.clone()), records, after)
    }
}

/// The parts of both images that `records` can have affected. Whether a topic is valid depends on
/// the topic itself, on its configuration and the cluster's, and on which brokers are active.
fn changed(before: Image, records: &[Record], after: &Image) -> (Image, Image) {
    let mut topics = BTreeSet::new();
    for record in records {
        match touched(record) {
            Touched::Nothing | Touched::BrokerConfig(_) => {}
            Touched::Partition(id) => {
                topics.insert(id.topic);
            }
            Touched::Topic(id) => {
                topics.insert(id);
            }
            Touched::TopicConfig(name) => {
                topics.extend([&before, after].iter().filter_map(|it| it.topic_ids.get(name)));
            }
            Touched::Broker(_) | Touched::Everything => return (before, after.clone()),
        }
    }
    // Include all topics that have or had the same name.
    let named = |id: &TopicId| [&before, after].into_iter().find_map(|it| it.topic(*id));
    let names: BTreeSet<_> =
        topics.iter().filter_map(named).map(|it| it.name.clone()).collect_by_insert();
    let known =
        |it: &Image| names.iter().filter_map(|name| it.topic_ids.get(name).copied()).collect();
    topics.extend::<Vec<TopicId>>(known(&before));
    topics.extend::<Vec<TopicId>>(known(after));
    let part = |image: &Image| {
        let mut part = Image {
            end: image.end,
            brokers: image.brokers.clone(),
            next_producer_id: image.next_producer_id,
            ..Image::default()
        };
        let found = topics.iter().filter_map(|id| image.topics.get_key_value(id));
        part.topics.extend(found.map(|(id, topic)| (*id, topic.clone())));
        let found = names.iter().filter_map(|name| image.topic_ids.get_key_value(name));
        part.topic_ids.extend(found.map(|(name, id)| (name.clone(), *id)));
        let keys = names.iter().map(|name| (ResourceKind::Topic, name.to_string()));
        for key in keys.chain([(ResourceKind::Broker, String::new())]) {
            part.configs.extend(image.configs.get(&key).map(|it| (key, it.clone())));
        }
        part
    };
    (part(&before), part(after))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::invariant::metadata::examples::{image, invalid_images, invalid_progress, sound};
    use crate::invariant::metadata::{IMAGE, PROGRESS, violated, violated_between};
    use crate::metadata::config::MIN_INSYNC_REPLICAS;
    use crate::metadata::{
        BrokerRegistrationChange, ConfigRecord, Partition, PartitionChange, Topic,
    };
    use crate::{BrokerEpoch, NodeId, TopicPartition};

    /// Records that could have led to the invalid images of the other tests.
    fn of_partition() -> Record {
        let id = TopicPartition { topic: TopicId(1), partition: 0 };
        Record::PartitionChange(PartitionChange { id, ..Default::default() })
    }

    fn of_broker() -> Record {
        Record::BrokerRegistrationChange(BrokerRegistrationChange {
            broker: NodeId(2),
            epoch: BrokerEpoch(2),
            fenced: None,
            in_controlled_shutdown: None,
        })
    }

    fn of_topic() -> Record {
        Record::Topic { id: TopicId(1), name: "orders".to_owned() }
    }

    /// `image` with ten more topics, all of them valid.
    fn among_others(mut image: Image) -> Image {
        for number in 100..110 {
            let (id, name): (_, Arc<str>) = (TopicId(number), Arc::from(format!("t{number}")));
            let topic = Topic { id, name: name.clone(), partitions: [(0, sound())].into() };
            image.topics.insert(id, Arc::new(topic));
            image.topic_ids.insert(name, id);
        }
        image
    }

    #[test]
    fn a_batch_that_violates_an_invariant_is_detected_in_the_checked_part() {
        let records = [of_partition, of_broker, of_partition, of_broker, of_broker, of_topic];
        let images = invalid_images();
        assert_eq!((IMAGE.len(), images.len()), (records.len(), records.len()));
        for (((name, _), found), record) in IMAGE.iter().zip(images).zip(records) {
            let mut steps = Steps::from(among_others(image(sound())));
            let (_, part) = steps.follow(&[record()], &among_others(found));
            assert_eq!(violated(&part), Some(*name));
        }
    }

    #[test]
    fn an_epoch_that_falls_is_detected_in_the_checked_part() {
        let producers =
            || Record::ProducerIds { broker: NodeId(1), epoch: BrokerEpoch(1), next: 0 };
        let records = [of_partition, of_partition, of_partition, of_broker, producers];
        let found = invalid_progress();
        assert_eq!((PROGRESS.len(), found.len()), (records.len(), records.len()));
        for (((name, _), (was, is)), record) in PROGRESS.iter().zip(found).zip(records) {
            let mut steps = Steps::from(among_others(was));
            let (was, is) = steps.follow(&[record()], &among_others(is));
            assert_eq!(violated_between(&was, &is), Some(*name));
        }
    }

    #[test]
    fn only_the_topics_that_a_batch_affects_are_checked() {
        let all = among_others(image(sound()));
        let (was, is) = Steps::from(all.clone()).follow(&[of_partition()], &all);
        assert_eq!((was.topics.len(), is.topics.len(), is.topic_ids.len()), (1, 1, 1));
        assert_eq!((violated(&is), violated_between(&was, &is)), (None, None));
        let (_, is) = Steps::from(all.clone()).follow(&[of_broker()], &all);
        assert_eq!(is, all, "a change of a broker affects every partition");
    }

    #[test]
    fn a_second_topic_with_the_same_name_is_detected() {
        let before = among_others(image(sound()));
        let mut after = before.clone();
        let (id, name): (_, Arc<str>) = (TopicId(7), Arc::from("orders"));
        after.topics.insert(id, Arc::new(Topic { id, name: name.clone(), partitions: [].into() }));
        after.topic_ids.insert(name, id);
        let record = Record::Topic { id, name: "orders".to_owned() };
        let (_, part) = Steps::from(before).follow(&[record], &after);
        assert_eq!(violated(&part), Some("topic names and ids are one to one"));
    }

    #[test]
    fn a_topic_is_checked_with_its_own_and_the_clusters_configuration() {
        let elr = [NodeId(3)].into_iter().collect();
        let mut all = among_others(image(Partition { elr, ..sound() }));
        let config = |kind, resource: &str, value: &str| ConfigRecord {
            kind,
            resource: resource.to_owned(),
            name: MIN_INSYNC_REPLICAS.to_owned(),
            value: Some(value.to_owned()),
        };
        let sets =
            [config(ResourceKind::Topic, "orders", "3"), config(ResourceKind::Broker, "", "3")];
        for set in sets {
            let mut after = all.clone();
            let record = Record::Config(set);
            after.replay(after.end, &record).expect("a valid record");
            let (_, is) = Steps::from(all.clone()).follow(&[record], &after);
            assert_eq!(violated(&is), None, "an ELR beside a short ISR");
            let (_, is) = Steps::from(after.clone()).follow(&[of_partition()], &after);
            assert_eq!(violated(&is), None, "the same after a record of another kind");
        }
        all.configs.clear();
        let (_, is) = Steps::from(all.clone()).follow(&[of_partition()], &all);
        assert_eq!(
            violated(&is),
            Some("the ELR is empty while the ISR has min.insync.replicas members")
        );
    }
}
