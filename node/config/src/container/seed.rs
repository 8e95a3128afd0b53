//! The topics and users that images create when they start.

use kraft_model::Secret;
use kraft_model::metadata::{NewTopic, ScramMechanism};

use super::settings::Settings;

/// What a broker creates before it serves clients.
#[derive(Clone, Default, Debug)]
pub struct Seed {
    pub topics: Vec<NewTopic>,
    pub users: Vec<SeedUser>,
}

#[derive(Clone, Debug)]
pub struct SeedUser {
    pub name: String,
    pub mechanism: ScramMechanism,
    pub password: Secret,
}

/// wurstmeister's `KAFKA_CREATE_TOPICS=NAME:PARTITIONS:REPLICAS[:CLEANUP-POLICY],...`. As there, a wrong entry does
/// not stop the broker.
pub(super) fn topics(settings: &mut Settings) -> Vec<NewTopic> {
    const LIST: &str = "KAFKA_CREATE_TOPICS";
    const SEPARATOR: &str = "KAFKA_CREATE_TOPICS_SEPARATOR";
    settings.variable(SEPARATOR);
    // Each of its characters separates, and they may be white space.
    let separators = settings.environment.iter().find(|(name, _)| name == SEPARATOR);
    let separators = separators.map_or(",", |(_, value)| value);
    let list = settings.variable(LIST).unwrap_or_default();
    let entries = list.split(|letter| separators.contains(letter));
    let entries = entries.map(|entry| entry.trim().trim_matches(['"', '\'']));
    let mut topics: Vec<NewTopic> = Vec::new();
    for entry in entries.filter(|entry| !entry.is_empty()) {
        match topic(entry) {
            Some(topic) if topics.iter().any(|other| other.name == topic.name) => {}
            Some(topic) => topics.push(topic),
            None => {
                let form = "NAME:PARTITIONS:REPLICAS[:CLEANUP-POLICY]";
                settings.warn(LIST, format!("'{entry}' is not created: expected {form}"));
            }
        }
    }
    topics
}

fn topic(entry: &str) -> Option<NewTopic> {
    let mut parts = entry.splitn(4, ':').map(str::trim);
    let name = parts.next()?.to_owned();
    let partitions = parts.next().map(str::parse).transpose().ok()?;
    let replication_factor = parts.next().map(str::parse).transpose().ok()?;
    let policy = parts.next().filter(|policy| !policy.is_empty());
    let configs = policy.map(|policy| ("cleanup.policy".to_owned(), policy.to_owned()));
    let (assignments, configs) = (Vec::new(), configs.into_iter().collect());
    Some(NewTopic { name, partitions, replication_factor, assignments, configs })
}
