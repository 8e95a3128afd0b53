//! The settings of the topic `_schemas`, whoever causes its creation (R1).
//!
//! With the defaults of other topics, retention would delete schemas, and their ids would be given again.

use kraft_model::metadata::NewTopic;
use kraft_model::schemas::SCHEMAS_TOPIC;

use crate::limits::REGISTRY_BODY;

/// The topic as the registry creates it.
pub fn schemas_topic(replication_factor: i16) -> NewTopic {
    // A schema can grow when it is printed.
    let configs = [
        ("cleanup.policy", "compact".to_owned()),
        ("max.message.bytes", (2 * REGISTRY_BODY).to_string()),
    ];
    NewTopic {
        name: SCHEMAS_TOPIC.to_owned(),
        partitions: Some(1),
        replication_factor: Some(replication_factor),
        assignments: Vec::new(),
        configs: configs.map(|(key, value)| (key.to_owned(), value)).into(),
    }
}

/// If a client asks for `_schemas`, the registry's settings fill in what its request leaves open.
pub fn complete(mut wanted: NewTopic, replication_factor: i16) -> NewTopic {
    if wanted.name != SCHEMAS_TOPIC {
        return wanted;
    }
    let own = schemas_topic(replication_factor);
    if wanted.assignments.is_empty() {
        wanted.partitions = wanted.partitions.or(own.partitions);
        wanted.replication_factor = wanted.replication_factor.or(own.replication_factor);
    }
    for (key, value) in own.configs {
        if wanted.configs.iter().all(|(given, _)| *given != key) {
            wanted.configs.push((key, value));
        }
    }
    wanted
}
