//! The decisions of the in-memory broker as its own controller.

use std::sync::Arc;

use kraft_model::metadata::{
    ConfigChange, ConfigOp, CreatePartitions, NewTopic, Refusal, Request, ResourceKind, Response,
    TopicCreated, TopicRef, UserChange,
};
use kraft_model::quota::QuotaChange;
use kraft_model::{ErrorCode, TopicId};
use kraft_protocol::Backend;

use super::{FakeBackend, insert};

impl FakeBackend {
    pub(super) fn decide(&self, request: Request) -> Response {
        match request {
            Request::CreateTopics { topics, validate_only } => Response::CreateTopics(
                topics
                    .into_iter()
                    .map(|new| (new.name.clone(), self.create(new, validate_only)))
                    .collect(),
            ),
            Request::DeleteTopics { topics } => Response::DeleteTopics(
                topics.into_iter().map(|topic| (topic.clone(), self.delete(&topic))).collect(),
            ),
            Request::CreatePartitions { topics, .. } => {
                let grow = |wanted: CreatePartitions| {
                    let id = self.image().topic_ids.get(wanted.topic.as_str()).copied();
                    if let Some(id) = id {
                        self.edit(|image| insert(image, id, &wanted.topic, wanted.total));
                    }
                    let unknown = Refusal::new(ErrorCode::UnknownTopicOrPartition, "no such topic");
                    (wanted.topic, id.map(|_| ()).ok_or(unknown))
                };
                Response::CreatePartitions(topics.into_iter().map(grow).collect())
            }
            Request::AlterConfigs { changes, .. } => {
                let alter = |change: ConfigChange| {
                    let key = (change.kind, change.resource.clone());
                    self.edit(|image| {
                        let mut set = image.configs.get(&key).map(|it| (**it).clone());
                        let set = set.get_or_insert_default();
                        for (name, op) in change.ops {
                            match op {
                                ConfigOp::Set(value) => set.insert(name, value),
                                _ => set.remove(&name),
                            };
                        }
                        image.configs.insert(key, Arc::new(std::mem::take(set)));
                    });
                    (change.kind, change.resource, Ok(()))
                };
                Response::AlterConfigs(changes.into_iter().map(alter).collect())
            }
            Request::ElectLeaders(elect) => Response::ElectLeaders(
                elect
                    .partitions
                    .unwrap_or_default()
                    .into_iter()
                    .map(|id| (id, Err(ErrorCode::ElectionNotNeeded)))
                    .collect(),
            ),
            Request::ReassignPartitions { partitions } => Response::ReassignPartitions(
                partitions.into_iter().map(|change| (change.id, Ok(()))).collect(),
            ),
            Request::AlterUsers(asked) => {
                let alter = |UserChange { user, mechanism, credential }| {
                    let key = (user, mechanism);
                    self.edit(|image| match credential {
                        Some(credential) => {
                            image.users.insert(key.clone(), Arc::new(credential));
                        }
                        None => drop(image.users.remove(&key)),
                    });
                    (key.0, Ok(()))
                };
                Response::AlterUsers(asked.changes.into_iter().map(alter).collect())
            }
            Request::AlterQuotas { changes, .. } => {
                for QuotaChange { entity, rates } in &changes {
                    for &(kind, rate) in rates {
                        self.edit(|image| image.quotas.set(entity, kind, rate));
                    }
                }
                Response::AlterQuotas(vec![Ok(()); changes.len()])
            }
            Request::UpdateFeatures { .. } => Response::UpdateFeatures(Ok(())),
            Request::UnregisterBroker { .. } => Response::UnregisterBroker(Ok(())),
            _ => Response::NotController { leader: None },
        }
    }

    fn create(&self, new: NewTopic, validate_only: bool) -> Result<TopicCreated, Refusal> {
        if self.image().topic_ids.contains_key(new.name.as_str()) {
            let message = format!("topic '{}' exists", new.name);
            return Err(Refusal::new(ErrorCode::TopicAlreadyExists, message));
        }
        let factor = new.replication_factor.unwrap_or(1);
        if usize::try_from(factor).is_ok_and(|factor| factor > self.image().brokers.len()) {
            let message = "there are fewer brokers";
            return Err(Refusal::new(ErrorCode::InvalidReplicationFactor, message));
        }
        let partitions = new.partitions.unwrap_or(1).max(new.assignments.len() as i32);
        let id = TopicId::drawn(fastrand::u64(..), 0);
        if !validate_only {
            // As in a real cluster, the response may arrive before the broker's image has the
            // topic.
            let (backend, name, configs) = (self.clone(), new.name, new.configs.clone());
            tokio::task::spawn_local(async move {
                tokio::task::yield_now().await;
                backend.edit(|image| {
                    insert(image, id, &name, partitions);
                    let key = (ResourceKind::Topic, name);
                    image.configs.insert(key, Arc::new(configs.into_iter().collect()));
                });
            });
        }
        Ok(TopicCreated { id, partitions, replication_factor: 1, configs: new.configs })
    }

    fn delete(&self, topic: &TopicRef) -> Result<(TopicId, String), Refusal> {
        let image = self.image();
        let id = match topic {
            TopicRef::Id(id) => Some(*id),
            TopicRef::Name(name) => image.topic_ids.get(name.as_str()).copied(),
        };
        let found = id.and_then(|id| image.topics.get(&id)).ok_or_else(|| {
            Refusal::new(ErrorCode::UnknownTopicOrPartition, "there is no such topic")
        })?;
        self.edit(|image| {
            image.topics.remove(&found.id);
            image.topic_ids.remove(&found.name);
        });
        Ok((found.id, found.name.to_string()))
    }
}
