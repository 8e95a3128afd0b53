//! The projects of `kraft compose` that a release has left: each with its file, its directory of
//! state, and the release's answers about its records, offsets and schemas.

use std::path::{Path, PathBuf};

use kraft_tests::local::Local;

use super::answers::{self, Answers};
use super::{CONTENTS, archive, kill};
use crate::releases::program::{printed, read, run, words, write};

struct Project {
    name: &'static str,
    file: &'static str,
    /// The command of `kraft compose` that ends it.
    end: Option<&'static str>,
    /// The number of its processes that are killed then, as by a reboot.
    killed: usize,
}

const PROJECTS: [Project; 3] = [
    Project { name: "zookeeper", file: WITH_ZOOKEEPER, end: Some("down"), killed: 0 },
    Project { name: "killed", file: WITH_OUTER_VOLUME, end: None, killed: 2 },
    Project { name: "stopped", file: WITHOUT_VOLUME, end: Some("stop"), killed: 1 },
];

/// The metadata is in the volume of ZooKeeper's stand-in. A job counts its runs in an external
/// volume.
const WITH_ZOOKEEPER: &str = "\
name: shop
services:
  zookeeper:
    image: confluentinc/cp-zookeeper:7.6.0
    environment: {ZOOKEEPER_CLIENT_PORT: 2181}
    volumes: [zookeeper:/var/lib/zookeeper/data]
  kafka:
    image: confluentinc/cp-kafka:7.6.0
    depends_on: [zookeeper]
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 2
      KAFKA_OFFSETS_RETENTION_MINUTES: 2147483647
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
    volumes: [kafka:/var/lib/kafka/data]
  counter:
    image: confluentinc/cp-kafka:7.6.0
    command: sh -c 'echo run >> /notes/runs; cat /notes/runs'
    volumes: [notes:/notes]
volumes:
  zookeeper:
  kafka:
  notes: {external: true}
";

/// The data directory is two levels below the volume.
const WITH_OUTER_VOLUME: &str = "\
name: shop
services:
  kafka:
    image: bitnami/kafka:3.9
    environment:
      KAFKA_CFG_NODE_ID: 0
      KAFKA_CFG_PROCESS_ROLES: controller,broker
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 0@kafka:9093
      KAFKA_CFG_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_CFG_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CFG_OFFSETS_TOPIC_NUM_PARTITIONS: 2
      KAFKA_CFG_OFFSETS_RETENTION_MINUTES: 2147483647
      KAFKA_CFG_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
    volumes: [kafka:/bitnami]
volumes:
  kafka:
";

/// The records are in the container's anonymous volume, which stays until `down`.
const WITHOUT_VOLUME: &str = "\
name: shop
services:
  kafka:
    image: apache/kafka:4.1.0
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: controller,broker
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 2
      KAFKA_OFFSETS_RETENTION_MINUTES: 2147483647
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
";

const SCHEMA: &str =
    r#"{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}"#;
const QUESTIONS: [&str; 4] =
    ["topics describe orders", "consume orders", "groups describe readers", "GET /schemas"];

impl Project {
    fn archive(&self, release: &Path) -> PathBuf {
        release.join(format!("compose-{}.tar.gz", self.name))
    }
}

pub fn record(release: &Path) {
    for project in &PROJECTS {
        let local = Local::empty();
        write(&local.dir.path().join("compose.yaml"), project.file);
        write(&local.dir.path().join("order.avsc"), SCHEMA);
        run(&local, "compose up --wait");
        run(&local, "topics create orders --partitions 1 --config retention.ms=-1");
        let orders = b"{\"id\": 1}\n{\"id\": 2}\n{\"id\": 3}\n";
        local.feed(&words("produce orders --schema order.avsc"), orders);
        run(&local, "consume orders --group readers --from-beginning --max-messages 2");
        let answers = answers::ask(&local, &QUESTIONS);
        write(&local.dir.path().join(CONTENTS), serde_json::to_vec_pretty(&answers).expect("JSON"));
        if let Some(end) = project.end {
            run(&local, &format!("compose {end}"));
        }
        if project.killed > 0 {
            kill(&local, project.killed);
        }
        archive::pack_state(&local, &project.archive(release));
    }
}

/// Starts each project of the release with this build, and returns their number.
pub fn open(release: &Path) -> usize {
    let mut archives = PROJECTS.map(|project| project.archive(release)).to_vec();
    archives.retain(|archive| archive.exists());
    for archive in &archives {
        continue_project(archive);
    }
    archives.len()
}

fn continue_project(archive: &Path) {
    println!("opening {}", archive.display());
    let local = Local::empty();
    archive::unpack_state(archive, &local);
    let up = local.output(&words("compose up --wait"));
    assert!(up.status.success(), "the project does not start: {}", printed(&up));
    let answers: Answers =
        serde_json::from_str(&read(&local.dir.path().join(CONTENTS))).expect("the answers");
    answers::assert_same(&local, &answers);

    local.feed(&words("produce orders --schema orders-value"), b"{\"id\": 4}\n");
    let unread = run(&local, "consume orders --group readers --exit-at-end");
    assert_eq!(unread, "{\"id\":3}\n{\"id\":4}\n");
    let has_counter = read(&local.dir.path().join("compose.yaml")).contains("counter:");
    if has_counter {
        assert_eq!(run(&local, "compose logs --no-log-prefix counter"), "run\nrun\n");
    }
    // The name of a stored volume says how long it stays.
    run(&local, "compose down --volumes");
    let volumes = local.dir.path().join("state/kraft/compose/shop/volumes");
    assert_eq!(volumes.read_dir().map_or(0, Iterator::count), usize::from(has_counter));
}
