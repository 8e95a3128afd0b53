//! The bytes in which classic clients name their topics and partitions.

use kraft_model::TopicPartition;
use kraft_model::collect::CollectByInsert;
use kraft_model::group::{Partitions, read_assignment, write_assignment};

use super::broker::Broker;

/// The metadata of a classic consumer.
pub(super) struct Metadata {
    pub version: i16,
    pub topics: Vec<String>,
    /// From version 1 on.
    pub owned: Partitions,
    /// From version 3 on.
    pub rack: Option<String>,
}

/// A length for "none", and the generation of a client that has none.
const NONE: [u8; 4] = [0xff; 4];

impl Metadata {
    pub(super) fn write(&self, broker: &Broker) -> Vec<u8> {
        let mut bytes = self.version.to_be_bytes().to_vec();
        bytes.extend((self.topics.len() as i32).to_be_bytes());
        bytes.extend(self.topics.iter().flat_map(|topic| text(topic)));
        bytes.extend(NONE);
        if self.version > 0 {
            // The partitions are as in an assignment, whose last field stands for the generation.
            let assignment = assignment(0, &self.owned, broker);
            bytes.extend(&assignment[2..assignment.len() - if self.version > 1 { 0 } else { 4 }]);
        }
        bytes.extend(self.rack.iter().flat_map(|rack| text(rack)));
        bytes
    }

    /// Reads what [`Metadata::write`] has written, without the rack.
    pub(super) fn read(bytes: &[u8], broker: &Broker) -> Metadata {
        let mut rest = bytes.get(6..).unwrap_or_default();
        let topics = (0..bytes.get(5).copied().unwrap_or_default()).map(|_| {
            let (name, others) = rest[2..].split_at(rest[1].into());
            rest = others;
            String::from_utf8_lossy(name).into_owned()
        });
        let topics = topics.collect();
        let owned = assigned(rest.get(2..).unwrap_or_default(), broker);
        Metadata { version: bytes.get(1).map_or(0, |&it| it.into()), topics, owned, rack: None }
    }
}

fn text(text: &str) -> Vec<u8> {
    [&(text.len() as i16).to_be_bytes(), text.as_bytes()].concat()
}

/// Without the partitions of deleted topics.
pub(super) fn assignment(version: i16, partitions: &Partitions, broker: &Broker) -> Vec<u8> {
    let named = broker.topics.values().map(|topic| {
        let own = partitions.iter().filter(|it| it.topic == topic.id);
        (topic.name.clone(), own.map(|it| it.partition).collect::<Vec<_>>())
    });
    write_assignment(version, &named.filter(|(_, own)| !own.is_empty()).collect())
}

/// The partitions of an assignment, as far as they exist.
pub(super) fn assigned(assignment: &[u8], broker: &Broker) -> Partitions {
    let named = read_assignment(assignment).ok().flatten().unwrap_or_default();
    let is_named = |it: &TopicPartition| {
        let mut own = named.iter().filter(|(name, _)| broker.name_of(it.topic) == Some(name));
        own.any(|(_, numbers)| numbers.contains(&it.partition))
    };
    broker.partitions(|_| true).into_iter().filter(is_named).collect_by_insert()
}
