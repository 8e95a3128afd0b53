//! The differences between clusters: their roles, and limits that make rare parts of the code common.

use std::net::{IpAddr, Ipv4Addr};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

use fastrand::Rng;
use kraft_config::{NodeConfig, Sources};
use kraft_model::{ClusterId, DirectoryId, NodeId, ReplicaKey};
use kraft_storage::{MetaProperties, StorageError, VoterEndpoint, VoterNode, format_voter};

use crate::setup::Setup;

pub(crate) const REGISTRY_PORT: u16 = 8_081;

/// The directory of a node's metadata and logs.
pub(crate) const HOME: &str = "/data";

/// All of `log.dirs`, if a cluster's brokers have two.
pub(crate) const LOG_DIRS: [&str; 2] = [HOME, "/more"];

/// Without them, a cluster has three nodes that are both controllers and brokers.
pub(crate) const MORE_NODES: &str = "more nodes";

/// The controllers that vote at first.
pub(crate) const VOTERS: RangeInclusive<u8> = 1..=3;

/// The controllers of a quorum whose voters change.
pub(crate) const DYNAMIC_CONTROLLERS: RangeInclusive<u8> = 1..=5;

/// The beginnings of the keys that set when a failure is noticed. A healthy core runs without them.
const DETECTION_KEYS: [&str; 3] = ["controller.quorum.", "broker.", "replica."];
const DEFAULT_FETCH_TIMEOUT: Duration = Duration::from_secs(2);
const DEFAULT_LONGEST_LAG: Duration = Duration::from_secs(30);

const CLUSTER: ClusterId = ClusterId(1);

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Shape {
    pub controllers: RangeInclusive<u8>,
    pub brokers: RangeInclusive<u8>,
    /// Whether controllers can join the voters and leave them.
    pub is_dynamic: bool,
    /// After the faults, a voter misses the addition of two others.
    pub misses_voters: bool,
    /// Whether a record is on the disk before it is acknowledged. Only then all nodes may lose
    /// their power.
    pub flushes: bool,
    /// `controller.quorum.fetch.timeout.ms`
    pub fetch_timeout: Duration,
    /// `replica.lag.time.max.ms`
    pub longest_lag: Duration,
    /// Many busy logs compete for few open files, and at first one broker has a slow disk.
    pub is_crowded: bool,
    /// The writers rest this many times as long as in the busiest clusters.
    pub slowness: u64,
    /// During the faults, administrators change voters, replicas and configurations many times a second.
    pub has_busy_administrators: bool,
    /// Files of one broker may be damaged, and all brokers look for that every few seconds.
    pub has_bad_disk: bool,
    /// The controller moves replicas by itself, a moment after it has fenced a broker.
    pub has_balancer: bool,
    /// Each broker has two log directories.
    pub has_two_dirs: bool,
    /// The nodes follow orders as those of a local cluster do, and one client skips time.
    pub skips_time: bool,
    /// A shard handles one piece of work of each kind in a turn. The clock does not move within a turn, so longer time
    /// slices never end.
    has_short_slices: bool,
    /// More lines of the configuration.
    limits: Vec<String>,
    /// Lines in the file of only the last broker.
    own_limits: Vec<String>,
}

impl Shape {
    pub(crate) fn pick(random: &mut Rng, setup: &Setup) -> Shape {
        let has_more = setup.has(MORE_NODES);
        let is_dynamic = random.u8(..4) == 0 && has_more && !setup.has_healthy_core;
        let (controllers, brokers) = match random.u8(..4) {
            // Controllers are nodes of their own.
            0 if !is_dynamic && has_more => (VOTERS, 4..=6),
            // Two of them are no brokers, and do not vote at first.
            _ if is_dynamic => (DYNAMIC_CONTROLLERS, 1..=3),
            _ => (VOTERS, 1..=3),
        };
        let flushes = random.u8(..3) == 0;
        let fetch_timeout = Duration::from_millis(random.u64(300..2_000));
        let longest_lag = Duration::from_millis(random.u64(500..3_000));
        let is_crowded = random.u8(..6) == 0 && setup.has("crowded topic");
        let mut times = times(random, fetch_timeout, longest_lag);
        let (fetch_timeout, longest_lag) = if setup.has_healthy_core {
            times.retain(|line| !DETECTION_KEYS.iter().any(|prefix| line.starts_with(prefix)));
            (DEFAULT_FETCH_TIMEOUT, DEFAULT_LONGEST_LAG)
        } else {
            (fetch_timeout, longest_lag)
        };
        let limits = [times, local_limits(random), limits(random, is_crowded)].concat();
        let own_limits = if random.bool() { local_limits(random) } else { Vec::new() };
        // A quiet cluster would need a long time for its steps.
        let slowness = random.choice([1, 3, 10]).filter(|_| setup.steps.is_none()).unwrap_or(1);
        Shape {
            controllers,
            brokers,
            is_dynamic,
            misses_voters: is_dynamic && setup.seed % 3 == 2 && setup.has("voters"),
            flushes,
            fetch_timeout,
            longest_lag,
            is_crowded,
            slowness,
            has_busy_administrators: random.bool(),
            has_bad_disk: setup.seed.is_multiple_of(2),
            has_balancer: setup.seed % 5 == 2 && setup.has("balancer"),
            has_two_dirs: setup.seed.is_multiple_of(3),
            skips_time: setup.seed % 7 == 3 && setup.has("skipped time"),
            has_short_slices: setup.seed % 8 == 7,
            limits,
            own_limits,
        }
    }

    pub(crate) fn config(&self, id: u8) -> NodeConfig {
        let at = address(id);
        let (clients, peers) =
            (format!("PLAINTEXT://{at}:9092"), format!("CONTROLLER://{at}:9093"));
        let (roles, listeners) = match (self.brokers.contains(&id), self.controllers.contains(&id))
        {
            (true, true) => ("broker,controller", format!("{clients},{peers}")),
            (false, _) => ("controller", peers),
            (true, false) => ("broker", clients),
        };
        let server = |id| format!("{}:9093", address(id));
        let quorum = match self.is_dynamic {
            true => ("bootstrap.servers", VOTERS.map(server).collect::<Vec<_>>()),
            false => ("voters", VOTERS.map(|id| format!("{id}@{}", server(id))).collect()),
        };
        let mut set = vec![
            format!("process.roles={roles}"),
            format!("node.id={id}"),
            format!("log.dirs={}", self.log_dirs(id).join(",")),
            format!("listeners={listeners}"),
            format!("controller.quorum.{}={}", quorum.0, quorum.1.join(",")),
            // The smallest journal, so that its files take turns.
            "log.journal.bytes=131072".to_owned(),
            format!("log.flush={}", if self.flushes { "before-ack" } else { "page-cache" }),
            // This applies to the internal topics, too.
            "min.insync.replicas=2".to_owned(),
            "controller.listener.names=CONTROLLER".to_owned(),
            "allow.plaintext=true".to_owned(),
            format!("schema.registry.listener={at}:{REGISTRY_PORT}"),
        ];
        set.extend(self.limits.iter().cloned());
        if id == *self.brokers.end() {
            set.extend(self.own_limits.iter().cloned());
        }
        if self.has_bad_disk {
            set.extend([
                line("log.scrub.interval.ms", 8_000),
                line("log.scrub.bytes.per.second", 1 << 28),
            ]);
        }
        if self.has_balancer {
            set.extend([
                line("auto.balance.enable", true),
                line("auto.balance.interval.ms", 100),
                line("auto.balance.delay.ms", 200),
            ]);
        }
        let sources = Sources { set, ..Sources::default() };
        let (mut config, _) = NodeConfig::load(&sources).expect("the configuration is valid");
        if self.has_short_slices {
            config.time_slice = Duration::ZERO;
        }
        config.faults = self.skips_time.then(orders_dir);
        config
    }

    fn log_dirs(&self, id: u8) -> &'static [&'static str] {
        &LOG_DIRS[..1 + usize::from(self.has_two_dirs && self.brokers.contains(&id))]
    }

    /// Formats the directories of a new node.
    pub(crate) fn format(&self, id: u8) -> Result<(), StorageError> {
        let is_voter = self.is_dynamic && VOTERS.contains(&id);
        let voters: Vec<_> = VOTERS.filter(|_| is_voter).map(voter).collect();
        format_disk(self.log_dirs(id), key(id), &voters)
    }

    pub(crate) fn fetches_single_batches(&self) -> bool {
        self.limits.contains(&line("replica.fetch.response.max.bytes", 0))
    }

    pub(crate) fn nodes(&self) -> u8 {
        *self.controllers.end().max(self.brokers.end())
    }
}

/// Where nodes read the orders of a local cluster. It is on the real disk, because no simulated computer owns it.
pub(crate) fn orders_dir() -> PathBuf {
    std::env::temp_dir().join(format!("kraft-simulation-{}", std::process::id()))
}

pub(crate) fn address(host: u8) -> IpAddr {
    Ipv4Addr::new(10, 0, 0, host).into()
}

pub(crate) fn address_of(node: NodeId) -> IpAddr {
    address(node.0 as u8)
}

/// Formats the disk that replaces a node's first one.
pub(crate) fn format_new_disk(config: &NodeConfig) -> Result<(), StorageError> {
    let (id, dirs) = (config.node_id, &LOG_DIRS[..config.directories().len()]);
    format_disk(dirs, ReplicaKey { id, directory: DirectoryId(2_000 + id.0 as u128) }, &[])
}

/// The first directory gets the id in `key`, and the voters.
fn format_disk(dirs: &[&str], key: ReplicaKey, voters: &[VoterNode]) -> Result<(), StorageError> {
    for (number, dir) in (0..).zip(dirs) {
        let directory = DirectoryId(key.directory.0 + number * 100);
        let properties = MetaProperties { cluster: CLUSTER, node: key.id, directory };
        format_voter(Path::new(dir), properties, if number == 0 { voters } else { &[] })?;
    }
    Ok(())
}

/// The directory of a partition's log on the disk of this thread.
pub(crate) fn log_dir(partition: &str) -> PathBuf {
    let [first, second] = LOG_DIRS.map(|dir| Path::new(dir).join(partition));
    // A power failure can leave an empty directory in the other one.
    let is_second = kraft_storage::read_topic(&second).is_ok_and(|id| id.is_some());
    if is_second { second } else { first }
}

/// The identity of a node with its first disk.
fn key(id: u8) -> ReplicaKey {
    ReplicaKey { id: NodeId(id.into()), directory: DirectoryId(1_000 + u128::from(id)) }
}

fn voter(id: u8) -> VoterNode {
    let (name, host) = ("CONTROLLER".to_owned(), address(id).to_string());
    VoterNode { key: key(id), endpoints: vec![VoterEndpoint { name, host, port: 9093 }] }
}

fn line(key: &str, value: impl std::fmt::Display) -> String {
    format!("{key}={value}")
}

/// Failures are noticed after very different times.
fn times(random: &mut Rng, fetch_timeout: Duration, longest_lag: Duration) -> Vec<String> {
    let (fetch, lag) = (fetch_timeout.as_millis() as u64, longest_lag.as_millis() as u64);
    let session = random.u64(1_000..9_000);
    vec![
        line("controller.quorum.fetch.timeout.ms", fetch),
        line("controller.quorum.fetch.max.wait.ms", fetch / 3),
        line("controller.quorum.election.timeout.ms", random.u64(100..1_000)),
        line("broker.session.timeout.ms", session),
        line("broker.heartbeat.interval.ms", session / 5),
        line("replica.lag.time.max.ms", lag),
        line("replica.fetch.wait.max.ms", random.u64(20..lag / 3)),
        line("leader.imbalance.check.interval.seconds", random.u64(1..20)),
        line("group.initial.rebalance.delay.ms", random.u64(0..2_000)),
        line("group.consumer.session.timeout.ms", random.u64(2_000..9_000)),
        line("group.consumer.heartbeat.interval.ms", random.u64(100..1_000)),
        line("group.streams.session.timeout.ms", session + 1_000),
        line("group.streams.heartbeat.interval.ms", fetch / 3),
        line("group.streams.num.standby.replicas", 1),
        line("group.share.session.timeout.ms", 3_000),
        line("group.share.record.lock.duration.ms", fetch),
        line("group.share.partition.max.record.locks", 100),
        line("group.share.delivery.count.limit", 25),
    ]
}

/// Segments, snapshots, checkpoints and deletions that come every few hundred records.
fn local_limits(random: &mut Rng) -> Vec<String> {
    let mut limits = Vec::new();
    let mut set = |key: &str, value: u64| limits.push(line(key, value));
    set("num.io.threads", random.u64(1..=3));
    set("log.roll.ms", random.u64(20..3_000));
    set("log.index.interval.bytes", random.choice([0, 200, 4_096]).unwrap_or(0));
    set("log.retention.check.interval.ms", random.u64(100..3_000));
    set("log.cleaner.backoff.ms", random.u64(50..1_000));
    set("replica.high.watermark.checkpoint.interval.ms", random.u64(50..100) << random.u8(..7));
    set("metadata.log.max.record.bytes.between.snapshots", random.u64(500..50_000));
    limits
}

/// The keys that are equal on all nodes.
fn limits(random: &mut Rng, is_crowded: bool) -> Vec<String> {
    let mut limits = Vec::new();
    let mut set = |key: &str, value: u64| limits.push(line(key, value));
    set("offsets.topic.num.partitions", random.u64(1..=4));
    set("transaction.state.log.num.partitions", random.u64(1..=2));
    set("default.replication.factor", 3);
    set("metadata.log.check.interval.ms", 700);
    set("offsets.retention.check.interval.ms", 1_000);
    if random.u8(..4) == 0 || is_crowded {
        set("open.files", random.u64(16..24));
    }
    if random.u8(..4) == 0 {
        set("message.max.bytes", 300);
    }
    if random.u8(..4) == 0 {
        set("controller.quorum.fetch.max.bytes", random.u64(1..1_000));
    }
    if random.u8(..8) == 0 {
        // One batch at a time.
        set("replica.fetch.max.bytes", 0);
        set("replica.fetch.response.max.bytes", 0);
    }
    limits
}
