//! The settings that a node in a container takes from Kafka's images: variables such as `KAFKA_NODE_ID`, and the
//! defaults with which a single node starts without any setting.

use super::endpoint::{self, Listener};
use super::reader::Given;
use super::source::Layer;

/// The data of Kafka's images.
const DATA: &str = "/var/lib/kafka/data";

/// A cluster of one node, as in Apache Kafka's image. The voter is added with its id.
const SINGLE_NODE: &[(&str, &str)] = &[
    ("process.roles", "broker,controller"),
    ("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"),
    ("advertised.listeners", "PLAINTEXT://localhost:9092"),
    ("controller.listener.names", "CONTROLLER"),
    ("offsets.topic.replication.factor", "1"),
    ("transaction.state.log.replication.factor", "1"),
    ("transaction.state.log.min.isr", "1"),
];

/// Adds the defaults of a container to the keys that are `given`.
pub(super) fn add_defaults(given: &mut Layer) {
    // `KAFKA_A=${A:-}` in a compose file leaves an empty value, which means the default.
    given.retain(|_, given| !given.value.trim().is_empty());
    if !given.contains_key("process.roles") {
        let id = given.get("node.id").or_else(|| given.get("broker.id"));
        let id = id.map_or_else(|| "1".to_owned(), |id| id.value.trim().to_owned());
        add(given, "controller.quorum.voters", format!("{id}@localhost:9093"));
        add(given, "node.id", id);
        for (key, value) in SINGLE_NODE {
            add(given, key, (*value).to_owned());
        }
    }
    if let Some(advertised) = given.get("advertised.listeners") {
        let everywhere = on_all_interfaces(&advertised.value);
        add(given, "listeners", everywhere);
    }
    if !given.contains_key("log.dir") {
        add(given, "log.dirs", DATA.to_owned());
    }
    // Only the container's own network reaches its listeners, and the ports that its user publishes.
    add(given, "allow.plaintext", "true".to_owned());
}

fn add(given: &mut Layer, key: &str, value: String) {
    let default = || Given { value, origin: "default of a container".to_owned() };
    given.entry(key.to_owned()).or_insert_with(default);
}

/// `A://host:1,B://host:2` without the hosts.
fn on_all_interfaces(advertised: &str) -> String {
    let without_host = |text: &str| match endpoint::listener(text.trim()) {
        Some(Listener { name, port, .. }) => format!("{name}://:{port}"),
        None => text.to_owned(),
    };
    advertised.split(',').map(without_host).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_model::NodeId;

    use super::super::{ConfigErrors, NodeConfig, Sources, Warning};

    fn started(variables: &[(&str, &str)]) -> Result<(NodeConfig, Vec<Warning>), ConfigErrors> {
        let environment =
            variables.iter().map(|&(name, value)| (name.to_owned(), value.to_owned()));
        let environment = environment.collect();
        NodeConfig::load(&Sources { environment, in_container: true, ..Sources::default() })
    }

    fn addresses(endpoints: &[kraft_model::metadata::Endpoint]) -> Vec<String> {
        endpoints.iter().map(|at| format!("{}://{}:{}", at.listener, at.host, at.port)).collect()
    }

    #[test]
    fn a_container_without_settings_is_a_cluster_of_one_node() {
        let (config, _) = started(&[("KAFKA_HEAP_OPTS", "-Xmx1g"), ("HOME", "/")]).expect("valid");
        assert!(config.roles.broker && config.roles.controller);
        assert_eq!(addresses(&config.listeners), ["PLAINTEXT://:9092", "CONTROLLER://:9093"]);
        assert_eq!(addresses(&config.advertised_listeners)[0], "PLAINTEXT://localhost:9092");
        assert_eq!(config.log_dirs, [Path::new("/var/lib/kafka/data")]);
        let (config, _) = started(&[("KAFKA_BROKER_ID", "7"), ("KAFKA_NUM_PARTITIONS", "3")])
            .expect("the other settings of the single node remain");
        assert_eq!((config.node_id, config.voters[0].id), (NodeId(7), NodeId(7)));
        assert_eq!(config.num_partitions, 3);
    }

    /// The variables that Testcontainers' modules for Java, Go and Node.js set.
    #[test]
    fn the_variables_of_testcontainers_are_understood() {
        let (config, warnings) = started(&[
            ("CLUSTER_ID", "4L6g3nShT-eMCtK--X86sw"),
            ("KAFKA_LISTENERS", "PLAINTEXT://0.0.0.0:9093,BROKER://:9092,CONTROLLER://:9094"),
            ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://localhost:32768,BROKER://c0ffee:9092"),
            (
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
                "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            ),
            ("KAFKA_INTER_BROKER_LISTENER_NAME", "BROKER"),
            ("KAFKA_PROCESS_ROLES", "broker,controller"),
            ("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
            ("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@localhost:9094"),
            ("KAFKA_BROKER_ID", "1"),
            ("KAFKA_NODE_ID", "1"),
            ("KAFKA_REST_BOOTSTRAP_SERVERS", "PLAINTEXT://0.0.0.0:9092"),
            ("KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE", "false"),
            ("KAFKA_LOG_FLUSH_INTERVAL_MESSAGES", "9223372036854775807"),
            ("KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS", "1"),
        ])
        .expect("valid");
        assert_eq!(config.inter_broker_listener, "BROKER");
        assert_eq!(addresses(&config.advertised_listeners)[0], "PLAINTEXT://localhost:32768");
        // That the controller is advertised as localhost, as it has no other name.
        assert_eq!(warnings.len(), 1, "{warnings:?}");
    }

    #[test]
    fn a_broker_binds_all_interfaces_at_its_advertised_ports() {
        let broker = [
            ("KAFKA_PROCESS_ROLES", "broker"),
            ("KAFKA_NODE_ID", "4"),
            ("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
            ("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@one:9093"),
            ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://[fd00::4]:19092"),
            ("KAFKA_BROKER_RACK", ""),
        ];
        let (config, _) = started(&broker).expect("valid");
        assert_eq!(addresses(&config.listeners), ["PLAINTEXT://:19092"]);
        let closed = [&broker[..], &[("KAFKA_ALLOW_PLAINTEXT", "false")]].concat();
        let (config, _) = started(&closed).expect("valid");
        assert_eq!(addresses(&config.listeners), ["PLAINTEXT://127.0.0.1:19092"]);
    }

    #[test]
    fn an_unknown_variable_is_a_warning_and_a_wrong_value_an_error() {
        let (_, warnings) = started(&[("KAFKA_NUM_PARTITION", "3")]).expect("it may mean no key");
        assert!(
            warnings.iter().any(|warning| warning.to_string().contains("num.partitions")),
            "{warnings:?}"
        );
        let errors = started(&[("KAFKA_NUM_PARTITIONS", "three")]).expect_err("no number");
        assert!(
            errors.to_string().contains("environment variable KAFKA_NUM_PARTITIONS"),
            "{errors}"
        );
    }
}
