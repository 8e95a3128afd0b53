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

/// Each line of `KAFKA_ADD_SCRAM` is a value of `kafka-storage format --add-scram`.
pub(super) fn users(settings: &mut Settings) -> Vec<SeedUser> {
    const LIST: &str = "KAFKA_ADD_SCRAM";
    let (list, mut users) = (settings.variable(LIST).unwrap_or_default(), Vec::new());
    for (number, line) in (1..).zip(list.lines()).filter(|(_, line)| !line.trim().is_empty()) {
        match user(line.trim()) {
            Some(user) => users.push(user),
            // The message must not repeat the password.
            None => settings.refuse(
                LIST,
                format!("line {number}: expected SCRAM-SHA-256=[name=NAME,password=PASSWORD], or SCRAM-SHA-512"),
            ),
        }
    }
    users
}

fn user(text: &str) -> Option<SeedUser> {
    let (mechanism, options) = text.split_once('=')?;
    let mut rest = options.strip_prefix('[')?.strip_suffix(']')?;
    let (mut name, mut password) = (None, None);
    while !rest.is_empty() {
        let (key, behind) = rest.split_once('=')?;
        // A value in quotes can contain commas.
        let (value, behind) = match behind.strip_prefix('"') {
            Some(quoted) => {
                quoted.split_once("\",").or_else(|| Some((quoted.strip_suffix('"')?, "")))?
            }
            None => behind.split_once(',').unwrap_or((behind, "")),
        };
        match key.trim() {
            _ if value.is_empty() => return None,
            "name" => name = Some(value.to_owned()),
            "password" => password = Some(Secret::new(value)),
            // They make no difference to a login.
            "iterations" | "salt" => {}
            _ => return None,
        }
        rest = behind;
    }
    Some(SeedUser {
        name: name?,
        mechanism: ScramMechanism::from_name(mechanism)?,
        password: password?,
    })
}
