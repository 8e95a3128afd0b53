//! Compose files from ZooKeeper's time. kraft does not use ZooKeeper, so it cannot find other brokers there.

use super::seed::Seed;
use super::settings::Settings;
use crate::error::ConfigError;
use crate::{access, endpoint};

const KEY: &str = "zookeeper.connect";
/// For the line that a user adds. Such files often give 9093 to a broker.
const CONTROLLER_PORT: u16 = 9190;

/// Values that only a cluster with ZooKeeper has.
pub(super) fn replace_older_values(settings: &mut Settings) {
    const AUTHORIZERS: [&str; 2] =
        ["kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"];
    // It orders an id from ZooKeeper.
    if settings.text("broker.id").as_deref() == Some("-1") {
        settings.take("broker.id");
    }
    if let Some(class) = settings.given.get_mut("authorizer.class.name")
        && AUTHORIZERS.contains(&class.value.trim())
    {
        access::STANDARD.clone_into(&mut class.value);
    }
}

/// Refuses to make a cluster of one from a broker that seems to be one of several.
pub(super) fn check_that_alone(settings: &mut Settings, seed: &Seed, is_bitnami: bool) {
    if settings.has("controller.quorum.voters") {
        return;
    }
    let id = settings.text("broker.id").or_else(|| settings.text("node.id"));
    let id: Option<u32> = id.and_then(|id| id.parse().ok());
    let hosts = settings.listeners("advertised.listeners").into_iter().map(|at| at.host);
    let own_name = numbered(&endpoint::node_name()).filter(|(_, number)| id == Some(*number));
    let numbered = hosts.filter_map(|host| numbered(&host)).next().or(own_name);
    let of_first = numbered.as_ref().filter(|_| !is_bitnami && has_three_replicas(settings));
    let of_first = of_first.map(|(stem, number)| {
        format!("its name is {stem}{number}, and offsets.topic.replication.factor is left at 3")
    });
    let Some(sign) = sign_of_others(settings, seed, id, numbered.as_ref()).or(of_first) else {
        let message = "ZooKeeper is not used: this node is a cluster of one. If there are more brokers, give \
                       each KAFKA_CONTROLLER_QUORUM_VOTERS";
        settings.warn(KEY, message);
        settings.take(KEY);
        return;
    };
    let own_id = id.or(numbered.as_ref().map(|(_, number)| *number)).unwrap_or(1);
    let voter = |nth: u32| {
        let id = own_id - own_id % 10 + nth;
        match &numbered {
            Some((stem, number)) if *number == own_id => {
                format!("{id}@{stem}{id}:{CONTROLLER_PORT}")
            }
            _ => format!("{id}@SERVICE{nth}:{CONTROLLER_PORT}"),
        }
    };
    let problem = format!(
        "this seems to be one of several brokers ({sign}), and kraft cannot find the others through ZooKeeper.\n\
         Give each broker its own id, and all of them the same list with the id and the service of each broker:\n\
         \x20   KAFKA_BROKER_ID: {own_id}\n\
         \x20   KAFKA_CONTROLLER_QUORUM_VOTERS: {}\n\
         A broker that has run alone needs an empty volume for that.\n\
         If it is the only broker, the list is {own_id}@localhost:{CONTROLLER_PORT}",
        [1, 2, 3].map(voter).join(",")
    );
    let origin = settings.given[KEY].origin.clone();
    settings.errors.push(ConfigError::Syntax { origin, problem });
}

/// Single brokers have ids such as 0, 1, 100 or 1001, and one replica of everything.
fn sign_of_others(
    settings: &Settings,
    seed: &Seed,
    id: Option<u32>,
    numbered: Option<&(String, u32)>,
) -> Option<String> {
    const REPLICAS: [&str; 3] =
        ["offsets.topic.replication.factor", "default.replication.factor", "min.insync.replicas"];
    let of_key = REPLICAS.into_iter().find_map(|key| {
        let replicas: u32 = settings.text(key)?.parse().ok()?;
        (replicas > 1).then(|| format!("{key} is {replicas}"))
    });
    let of_topic = seed.topics.iter().find(|topic| topic.replication_factor > Some(1));
    // Beside an id, a longer number in a name is rather a version or a port.
    let of_host = numbered.filter(|(_, number)| (id.is_none() || *number < 10) && number % 10 > 1);
    of_key
        .or_else(|| of_topic.map(|topic| format!("topic '{}' has several replicas", topic.name)))
        .or_else(|| id.filter(|id| id % 10 > 1).map(|id| format!("its id is {id}")))
        .or_else(|| of_host.map(|(stem, number)| format!("its name is {stem}{number}")))
}

/// Only Confluent's image starts without `KAFKA_LISTENERS`, and there the default for offsets needs three brokers.
fn has_three_replicas(settings: &Settings) -> bool {
    let is_set = |name: &str| settings.environment.iter().any(|(known, _)| known == name);
    is_set("KAFKA_ADVERTISED_LISTENERS")
        && !is_set("KAFKA_LISTENERS")
        && !settings.has("offsets.topic.replication.factor")
}

/// `kafka-` and 2 for the host `kafka-2`.
fn numbered(host: &str) -> Option<(String, u32)> {
    let stem = host.trim_end_matches(|letter: char| letter.is_ascii_digit());
    let number = host[stem.len()..].parse().ok().filter(|number| *number < 10_000)?;
    (stem.contains("kafka") || stem.contains("broker")).then(|| (stem.to_owned(), number))
}
