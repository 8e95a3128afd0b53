//! What a node in a container takes from Kafka's images besides keys: their defaults, their other variables and
//! their paths. The images are Apache's, Confluent's, Bitnami's and wurstmeister's. A node does not know which of them a
//! compose file was written for, and goes by the variables.

mod bitnami;
mod ports;
mod quorum;
mod redpanda;
mod seed;
mod settings;
mod stores;
#[cfg(test)]
mod tests;
mod zookeeper;

use std::os::unix::fs::MetadataExt;
use std::path::Path;

pub use self::redpanda::{HttpApi, HttpPort, Redpanda};
pub use self::seed::{Seed, SeedUser};
use self::settings::Settings;
use super::endpoint;
use super::error::{ConfigError, Warning};
use super::source::Layer;
use super::tls::HOST_CHECK;

/// The data of Apache's and Confluent's images.
const DATA: &str = "/var/lib/kafka/data";
const DATA_OF_BITNAMI: &str = "/bitnami/kafka/data";

/// Variables for the start script of the image, or for `kraft node --from-environment` itself.
const OF_OTHERS: [&str; 7] = [
    "KAFKA_CLUSTER_ID",
    "KAFKA_KRAFT_CLUSTER_ID",
    "KAFKA_INITIAL_CONTROLLERS",
    "KAFKA_HOME",
    "KAFKA_BROKER_ID_COMMAND",
    "KAFKA_NODE_ID_COMMAND",
    "KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND",
];

/// What the variables of a container say beyond keys.
#[derive(Default)]
pub(super) struct Extras {
    pub seed: Seed,
    pub redpanda: Option<Redpanda>,
    pub has_zookeeper: bool,
}

/// Adds the defaults of a container to the keys that are `given`.
pub(super) fn add_defaults(
    given: &mut Layer,
    environment: &[(String, String)],
    errors: &mut Vec<ConfigError>,
    warnings: &mut Vec<Warning>,
) -> Extras {
    // `KAFKA_A=${A:-}` in a compose file leaves an empty value, which means the default.
    given.retain(|key, given| !given.value.trim().is_empty() || key.ends_with(HOST_CHECK));
    let settings = &mut Settings { given, environment, errors, warnings };
    let is_bitnami = bitnami::is_meant(environment);
    let has_roles = settings.has("process.roles");
    let has_zookeeper = !has_roles && settings.has("zookeeper.connect");
    for name in OF_OTHERS {
        settings.variable(name);
    }
    let mut seed = Seed { topics: seed::topics(settings), users: seed::users(settings) };
    if is_bitnami {
        bitnami::add_older_names(settings);
    }
    if has_roles && !is_bitnami {
        ports::follow_advertised(settings);
    } else {
        if !has_roles {
            zookeeper::replace_older_values(settings);
        }
        let has_defaults = !has_zookeeper && !is_bitnami;
        ports::add_for_clients(settings, has_defaults, !has_zookeeper || is_bitnami);
        if has_zookeeper {
            zookeeper::check_that_alone(settings, &seed, is_bitnami);
        }
        quorum::complete(settings, has_zookeeper);
    }
    stores::add_jaas_file(settings);
    stores::add_from_secrets(settings);
    if is_bitnami {
        seed.users.extend(bitnami::add_security(settings));
    }
    if !settings.has("log.dir") {
        settings.add("log.dirs", data_directory(has_zookeeper, is_in_volume));
    }
    // Only the container's own network reaches its listeners, and the ports that its user publishes.
    settings.add("allow.plaintext", "true");
    Extras { seed, redpanda: Redpanda::read(settings), has_zookeeper }
}

/// The data belongs where the compose file has mounted a volume.
fn data_directory(has_zookeeper: bool, is_in_volume: impl Fn(&str) -> bool) -> String {
    if is_in_volume(DATA) || Path::new(DATA).join("meta.properties").exists() {
        DATA.to_owned()
    } else if is_in_volume(DATA_OF_BITNAMI) {
        DATA_OF_BITNAMI.to_owned()
    } else if has_zookeeper && is_in_volume("/kafka") {
        // As in wurstmeister's image, whose brokers may share the volume.
        format!("/kafka/kafka-logs-{}", endpoint::node_name())
    } else {
        DATA.to_owned()
    }
}

/// Whether the directory, which need not exist yet, is in another file system than the image.
fn is_in_volume(dir: &str) -> bool {
    let device = |dir: &Path| dir.metadata().ok().map(|found| found.dev());
    Path::new(dir).ancestors().find_map(device) != device(Path::new("/"))
}
