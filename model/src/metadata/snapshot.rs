//! Snapshots: an image as records, which replay to an equal image (K4).

use crate::{BrokerEpoch, NodeId, Offset};

use super::record::{ConfigRecord, PartitionRecord, Record, RegisterBroker};
use super::replay::ReplayError;
use super::users::ScramCredential;
use super::{Broker, Image, ResourceKind};

impl Image {
    /// The records of a snapshot. Their offsets do not matter, because brokers and partitions
    /// contain their epochs. The records of a topic are consecutive.
    pub fn records(&self) -> Vec<Record> {
        let features = self
            .features
            .iter()
            .map(|(name, &level)| Record::FeatureLevel { name: name.clone(), level });
        let controllers =
            self.controllers.values().map(|it| Record::RegisterController((**it).clone()));
        let brokers = self.brokers.values().map(|broker| registration(broker));
        let mut records: Vec<Record> = features.chain(controllers).chain(brokers).collect();
        for ((kind, resource), configs) in &self.configs {
            records
                .extend(configs.iter().map(|(name, value)| config(*kind, resource, name, value)));
        }
        for topic in self.topics.values() {
            records.push(Record::Topic { id: topic.id, name: topic.name.to_string() });
            let partitions = topic.numbered();
            records.extend(
                partitions
                    .map(|(id, &partition)| Record::Partition(PartitionRecord { id, partition })),
            );
        }
        if !self.salt_secret.is_empty() {
            records.push(Record::SaltSecret { secret: self.salt_secret.clone() });
        }
        records.extend(self.users.iter().map(|((user, mechanism), credential)| {
            let (user, credential) = (user.clone(), ScramCredential::clone(credential));
            Record::UserScramCredential { user, mechanism: *mechanism, credential }
        }));
        records.extend(self.acls.iter().map(Record::AccessControlEntry));
        for (entity, rates) in self.quotas.iter() {
            records.extend(rates.iter().map(|(&kind, &rate)| Record::ClientQuota {
                entity: entity.clone(),
                kind,
                rate: Some(rate),
            }));
        }
        if self.next_producer_id > 0 {
            let next = self.next_producer_id;
            records.push(Record::ProducerIds {
                broker: NODE_OF_NONE,
                epoch: BrokerEpoch::NONE,
                next,
            });
        }
        records
    }

    /// The image from the records of a snapshot. `end` is the offset in the snapshot's name.
    pub fn load<'a>(
        end: Offset,
        records: impl IntoIterator<Item = &'a Record>,
    ) -> Result<Image, ReplayError> {
        let mut image = Image::default();
        for record in records {
            image.replay(image.end, record)?;
        }
        image.end = end;
        Ok(image)
    }
}

/// The broker id in a snapshot's ProducerIds record, which belongs to no broker.
const NODE_OF_NONE: NodeId = NodeId(-1);

fn registration(broker: &Broker) -> Record {
    Record::RegisterBroker(RegisterBroker {
        broker: broker.id,
        epoch: Some(broker.epoch),
        incarnation: broker.incarnation,
        endpoints: broker.endpoints.clone(),
        features: broker.features.clone(),
        rack: broker.rack.clone(),
        directories: broker.directories.clone(),
        fenced: broker.fenced,
        in_controlled_shutdown: broker.in_controlled_shutdown,
    })
}

fn config(kind: ResourceKind, resource: &str, name: &str, value: &str) -> Record {
    Record::Config(ConfigRecord {
        kind,
        resource: resource.to_owned(),
        name: name.to_owned(),
        value: Some(value.to_owned()),
    })
}
