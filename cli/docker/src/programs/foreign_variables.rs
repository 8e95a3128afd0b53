//! Warns of the variables that kraft obeys, and that the container's real image would ignore.
//!
//! A node understands the variables of all images at once. So with such a variable, one compose file
//! gives two different clusters: one under kraft, and one under Docker.

use std::collections::BTreeMap;

use kraft_model::metadata::config::{listener_key, node_key};

use crate::container::vendor::Vendor;

/// By this `kraft compose up` finds the warning in a container's log.
pub(crate) const BEGINNING: &str = "kraft obeys ";

const ONLY_OF_WURSTMEISTER: [&str; 5] = [
    "CUSTOM_INIT_SCRIPT",
    "HOSTNAME_COMMAND",
    "KAFKA_CREATE_TOPICS",
    "PORT_COMMAND",
    "RACK_COMMAND",
];
/// Besides `KAFKA_CFG_*`.
const ONLY_OF_BITNAMI: [&str; 6] = [
    "KAFKA_CERTIFICATE_PASSWORD",
    "KAFKA_CLIENT_PASSWORDS",
    "KAFKA_CLIENT_USERS",
    "KAFKA_INITIAL_CONTROLLERS",
    "KAFKA_KRAFT_CLUSTER_ID",
    "KAFKA_TLS_CLIENT_AUTH",
];
/// Bitnami's image takes only these keys without `CFG_`. `LOG_DIR` is a variable of its own.
const ALIASES_OF_BITNAMI: &str = "ADVERTISED_LISTENERS AUTO_CREATE_TOPICS_ENABLE BROKER_ID \
    CONTROLLER_QUORUM_VOTERS DEFAULT_REPLICATION_FACTOR DELETE_TOPIC_ENABLE \
    INTER_BROKER_LISTENER_NAME LISTENERS LISTENER_SECURITY_PROTOCOL_MAP LOG_DIR LOG_DIRS \
    LOG_FLUSH_INTERVAL_MESSAGES LOG_FLUSH_INTERVAL_MS LOG_MESSAGE_FORMAT_VERSION \
    LOG_RETENTION_BYTES LOG_RETENTION_HOURS LOG_SEGMENT_BYTES MESSAGE_MAX_BYTES NODE_ID \
    NUM_IO_THREADS NUM_NETWORK_THREADS NUM_PARTITIONS NUM_RECOVERY_THREADS_PER_DATA_DIR \
    OFFSETS_TOPIC_REPLICATION_FACTOR PROCESS_ROLES SOCKET_RECEIVE_BUFFER_BYTES \
    SOCKET_REQUEST_MAX_BYTES SOCKET_SEND_BUFFER_BYTES SSL_ENDPOINT_IDENTIFICATION_ALGORITHM \
    TRANSACTION_STATE_LOG_MIN_ISR TRANSACTION_STATE_LOG_REPLICATION_FACTOR ZOOKEEPER_CONNECT \
    ZOOKEEPER_CONNECTION_TIMEOUT_MS";

/// The warning for a broker with these variables, if it needs one.
pub(super) fn warning(vendor: Vendor, variables: &BTreeMap<String, String>) -> Option<String> {
    let mut ignored = Vec::new();
    for (name, value) in variables {
        // Some files set a key under both names, so that they work with each image.
        let is_repeated = other_name(name).and_then(|other| variables.get(&other)) == Some(value);
        if !value.trim().is_empty() && !is_repeated && is_ignored_by(vendor, name) {
            ignored.push(name.as_str());
        }
    }
    let them = match ignored.len() {
        0 => return None,
        1 => "it",
        _ => "them",
    };
    let names = ignored.join(", ");
    Some(format!(
        "{BEGINNING}{names}, but the real image ignores {them}, so Docker gives another cluster"
    ))
}

/// `KAFKA_CFG_A` for `KAFKA_A`, and the other way round.
fn other_name(name: &str) -> Option<String> {
    let rest = name.strip_prefix("KAFKA_")?;
    Some(
        rest.strip_prefix("CFG_").map_or(format!("KAFKA_CFG_{rest}"), |key| format!("KAFKA_{key}")),
    )
}

fn is_ignored_by(vendor: Vendor, name: &str) -> bool {
    let is_wurstmeisters = ONLY_OF_WURSTMEISTER.contains(&name);
    let is_bitnamis = name.starts_with("KAFKA_CFG_") || ONLY_OF_BITNAMI.contains(&name);
    match vendor {
        Vendor::Bitnami => is_wurstmeisters || is_key_without_alias(name),
        Vendor::Wurstmeister => is_bitnamis,
        Vendor::Apache
        | Vendor::Confluent
        | Vendor::ConfluentLocal
        | Vendor::Debezium
        | Vendor::Quarkus
        | Vendor::Ubuntu
        | Vendor::WithZooKeeper => is_wurstmeisters || is_bitnamis,
        // kraft ignores the variables of Strimzi's image too, and an unknown image may obey any.
        Vendor::Kraft | Vendor::Strimzi | Vendor::Unknown => false,
    }
}

fn is_key_without_alias(name: &str) -> bool {
    let Some(rest) = name.strip_prefix("KAFKA_") else { return false };
    let key = rest.to_ascii_lowercase().replace('_', ".");
    let is_key = node_key(&key).is_some() || listener_key(&key).is_some();
    is_key && !ALIASES_OF_BITNAMI.split(' ').any(|alias| alias == rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_image_ignores_the_variables_of_the_others() {
        let variables = [
            ("KAFKA_CFG_NUM_PARTITIONS", "6"),
            ("KAFKA_CREATE_TOPICS", "orders:3:1"),
            ("KAFKA_MIN_INSYNC_REPLICAS", "2"),
            ("KAFKA_LISTENERS", "PLAINTEXT://:9092"),
            ("KAFKA_CFG_BROKER_RACK", "same"),
            ("KAFKA_BROKER_RACK", "same"),
            ("HOSTNAME_COMMAND", ""),
        ];
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        for (vendor, ignored) in [
            (Vendor::Apache, Some("KAFKA_CFG_NUM_PARTITIONS, KAFKA_CREATE_TOPICS")),
            (Vendor::Bitnami, Some("KAFKA_CREATE_TOPICS, KAFKA_MIN_INSYNC_REPLICAS")),
            (Vendor::Wurstmeister, Some("KAFKA_CFG_NUM_PARTITIONS")),
            (Vendor::Unknown, None),
        ] {
            let warning = warning(vendor, &variables);
            let names = warning.as_ref().and_then(|text| text.split_once(", but"));
            let names = names.and_then(|(before, _)| before.strip_prefix("kraft obeys "));
            assert_eq!(names, ignored, "{vendor:?}");
        }
    }
}
