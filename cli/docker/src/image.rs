//! The images that kraft stands in for. Each is a few scripts for the containers' shell.

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Image {
    Kafka,
    Redpanda,
    ZooKeeper,
    SchemaRegistry,
}

/// The command of a container without one of its own.
pub(crate) const START: &str = "/etc/confluent/docker/run";
/// Its names in other images.
const OTHER_STARTS: [&str; 5] = [
    "/etc/kafka/docker/run",
    "/etc/kafka/docker/launch",
    "/opt/bitnami/scripts/kafka/run.sh",
    "/run.sh",
    "/usr/lib/kraft/start",
];

impl Image {
    /// By the last part of the name, so that mirrors count: `mirror.example/apache/kafka:4.1.0`.
    pub(crate) fn named(name: &str) -> Option<Image> {
        match name.rsplit('/').next()?.split([':', '@']).next()? {
            "kafka" | "kafka-native" | "cp-kafka" | "cp-server" | "confluent-local"
            | "kraft-kafka" => Some(Image::Kafka),
            "redpanda" => Some(Image::Redpanda),
            "zookeeper" | "cp-zookeeper" => Some(Image::ZooKeeper),
            "cp-schema-registry" => Some(Image::SchemaRegistry),
            _ => None,
        }
    }

    pub(crate) fn entry_point(self) -> Option<&'static str> {
        (self == Image::Redpanda).then_some("/entrypoint.sh")
    }

    /// Those that "publish all" publishes.
    pub(crate) fn ports(self) -> &'static [u16] {
        match self {
            Image::Kafka => &[9092],
            Image::Redpanda => &[8081, 8082, 9092, 9644],
            Image::ZooKeeper => &[2181],
            Image::SchemaRegistry => &[8081],
        }
    }

    pub(crate) fn files(self) -> Vec<(&'static str, &'static str)> {
        let server = match self {
            Image::Redpanda => return vec![("/entrypoint.sh", r#"rpk "$@""#)],
            Image::Kafka => "kafka-server-start",
            Image::ZooKeeper => "zookeeper-server-start",
            Image::SchemaRegistry => "schema-registry-start",
        };
        let mut files = vec![
            (
                START,
                "/etc/confluent/docker/configure && /etc/confluent/docker/ensure && /etc/confluent/docker/launch",
            ),
            ("/etc/confluent/docker/bash-config", "set -e\n"),
            // Start scripts add lines to these two.
            ("/etc/confluent/docker/configure", ""),
            ("/etc/confluent/docker/ensure", ""),
            ("/etc/confluent/docker/launch", server),
            ("/opt/bitnami/scripts/kafka/setup.sh", ""),
            ("/entrypoint.sh", r#""$@""#),
            ("/__cacert_entrypoint.sh", r#""$@""#),
            ("/opt/bitnami/scripts/kafka/entrypoint.sh", r#""$@""#),
        ];
        files.extend(OTHER_STARTS.map(|name| (name, START)));
        files
    }
}

/// Whether `given`, of `--real-image`, is the name or its last parts, with or without the tag.
pub(crate) fn is_meant(name: &str, given: &str) -> bool {
    format!("/{name}:").replace('@', ":").contains(&format!("/{given}:").replace('@', ":"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_is_known_by_the_last_part_of_its_name() {
        for name in [
            "apache/kafka:4.1.0",
            "mirror.example:5000/confluentinc/cp-kafka",
            "kraft-kafka@sha256:0",
        ] {
            assert_eq!(Image::named(name), Some(Image::Kafka), "{name}");
        }
        for name in [
            "postgres:16",
            "confluentinc/cp-kafka-connect",
            "kafka/postgres",
            "redpandadata/console",
            "",
        ] {
            assert_eq!(Image::named(name), None, "{name}");
        }
    }

    #[test]
    fn a_real_image_is_named_by_whole_parts() {
        let given = ["cp-kafka", "confluentinc/cp-kafka:7.6.1", "kafka", "cp-kafka:7"];
        assert_eq!(
            given.map(|it| is_meant("confluentinc/cp-kafka:7.6.1", it)),
            [true, true, false, false]
        );
    }
}
