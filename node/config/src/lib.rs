//! A node's configuration: Kafka's keys from several sources, validated.
//!
//! ```text
//! defaults < file < environment (KRAFT_...) < --set     source, container
//!        └──▶ known key? valid value? any effect?      reader
//!               └──▶ valid together? ──▶ NodeConfig     load, listeners
//! ```
//!
//! [`NodeConfig::load`] reports all errors at once. The table of keys is in the model
//! ([`kraft_model::metadata::config`]), because the controller validates changes with it.

#![warn(unreachable_pub)]

mod access;
pub mod balancer;
mod cleaner;
mod container;
mod coordinators;
pub mod effective;
mod endpoint;
mod error;
mod lacking_logins;
mod listeners;
mod load;
mod peer_listeners;
mod placeholders;
mod properties;
mod reader;
mod registry;
mod sasl;
mod secrets;
mod source;
#[cfg(test)]
mod tests;
mod tls;
mod topic_rules;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use kraft_base::audit::AuditConfig;
use kraft_base::secure::sasl::SaslSettings;
use kraft_base::trace::TraceConfig;
use kraft_model::access::AccessPolicy;
use kraft_model::group::GroupConfig;
use kraft_model::metadata::Endpoint;
use kraft_model::quota::Windows;
use kraft_model::transaction::TransactionConfig;
use kraft_model::{DirectoryId, NodeId};

pub use cleaner::CleanerConfig;
pub use container::{HttpApi, HttpPort, Redpanda, Seed, SeedUser};
pub use coordinators::{CoordinatorKind, CoordinatorTopicConfig};
pub use endpoint::voter as parse_voter;
pub use error::{ConfigError, ConfigErrors, Warning};
pub use peer_listeners::PeerListener;
pub use placeholders::{Placeholders, Providers};
pub use properties::{parse_properties, read as read_properties};
pub use registry::RegistryConfig;
pub use sasl::OwnLogin;
pub use secrets::HIDDEN;
pub use secrets::is_secret;
pub use source::{Sources, variable_of_key};
pub use tls::{ListenerTls, PeerTls};
pub use topic_rules::TopicRules;

/// A node's validated configuration with all defaults. Fields are named after Kafka's keys. Fields
/// that only the node reads are not public, so that the compiler reports those that nothing reads
/// any more, whose keys would be accepted without effect.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    pub node_id: NodeId,
    pub roles: Roles,
    /// `log.dirs`. The metadata log is in `metadata.log.dir`, by default the first of them.
    pub log_dirs: Vec<PathBuf>,
    pub metadata_log_dir: PathBuf,
    /// `controller.quorum.voters`: id, host, port.
    pub voters: Vec<Voter>,
    /// `controller.quorum.bootstrap.servers`: host, port.
    pub bootstrap_servers: Vec<(String, u16)>,
    /// `controller.quorum.auto.join.enable`, on a controller of a dynamic quorum.
    pub auto_join: bool,
    /// The listeners to bind. Port 0 means any free port.
    pub listeners: Vec<Endpoint>,
    /// The endpoints for clients and brokers. Port 0 means the port that was bound.
    pub advertised_listeners: Vec<Endpoint>,
    pub inter_broker_listener: String,
    pub controller_listeners: Vec<String>,
    /// How the listeners with SSL or SASL_SSL encrypt, by their names.
    pub tls: BTreeMap<String, ListenerTls>,
    /// How clients log in at the listeners with SASL_PLAINTEXT or SASL_SSL, by their names.
    pub sasl: BTreeMap<String, Arc<SaslSettings>>,
    /// `connection.failed.authentication.delay.ms`
    pub failed_login_delay: Duration,
    /// `peer.tls.*`, if nodes identify each other by certificates.
    pub peer_tls: Option<PeerTls>,
    /// How nodes without `peer.tls.*` meet at the listeners with TLS or SASL, by their names.
    pub peer_listeners: BTreeMap<String, PeerListener>,
    /// `allow.plaintext`: other hosts may connect without encryption.
    pub allow_plaintext: bool,
    pub rack: Option<String>,
    /// `replica.selector.class`: consumers read a replica in their rack, if there is one (F3).
    pub rack_aware_reads: bool,
    /// `authorizer.class.name`, `super.users`, `allow.everyone.if.no.acl.found`. `None`: every client may do everything.
    pub access: Option<AccessPolicy>,
    /// `audit.log.*`, if a broker writes an audit log.
    pub audit: Option<AuditConfig>,
    /// The address of the metrics and health endpoint (`metrics.listener`), if configured.
    pub metrics_listener: Option<String>,

    pub consumer_min_heartbeat_interval: Duration,
    pub broker_session_timeout: Duration,
    pub broker_heartbeat_interval: Duration,
    pub controlled_shutdown_timeout: Duration,
    pub quorum_election_timeout: Duration,
    pub quorum_fetch_timeout: Duration,
    pub quorum_fetch_max_wait: Duration,
    pub metadata_check_interval: Duration,
    pub quorum_fetch_max_bytes: usize,
    pub metadata_snapshot_bytes: u64,
    pub auto_leader_rebalance: bool,
    pub leader_imbalance_check_interval: Duration,
    pub unclean_leader_election_interval: Duration,

    pub replica_lag_time_max: Duration,
    pub replica_fetch_wait_max: Duration,
    pub replica_fetch_max_bytes: usize,
    pub replica_fetch_response_max_bytes: usize,

    /// `log.flush`: whether acknowledgements wait for an fsync.
    pub flush: FlushPolicy,
    /// `log.journal.bytes`
    pub journal_bytes: u64,
    /// `log.min.free.bytes`. Without it the size of the disk decides.
    pub min_free_bytes: Option<u64>,
    pub auto_create_topics: bool,
    pub delete_topics: bool,
    /// `legacy.clients.enable`
    pub legacy_clients: bool,
    pub num_partitions: i32,
    /// `None`: up to three.
    pub default_replication_factor: Option<i16>,
    /// Whether a new topic with three replicas gets `min.insync.replicas=2`.
    pub raises_min_isr: bool,
    pub retention_check_interval: Duration,
    pub watermark_checkpoint_interval: Duration,
    pub scrub_bytes_per_second: u64,
    pub scrub_interval: Duration,
    /// [`kraft_base::limits::TIME_SLICE`]. It has no key: tests and the simulator shorten it.
    pub time_slice: Duration,
    pub producer_id_expiration: Duration,
    pub cleaner: CleanerConfig,
    pub groups: GroupConfig,
    /// For share groups without values of their own.
    pub shares: kraft_model::share::Settings,
    /// `group.share.max.share.sessions`
    pub max_share_sessions: usize,
    pub offsets_topic: CoordinatorTopicConfig,
    pub transactions: TransactionConfig,
    pub transactions_topic: CoordinatorTopicConfig,
    pub offsets_commit_timeout: Duration,

    pub socket_request_max_bytes: usize,
    /// `connections.max.idle.ms`. For -1 it is a hundred years.
    pub connections_max_idle: Duration,
    pub fetch_max_bytes: usize,
    pub max_decompressed_bytes: usize,
    /// `coordinator.id.max.bytes`
    pub longest_id: usize,
    pub max_connections: usize,
    pub max_connections_per_ip: usize,
    pub quota_windows: Windows,
    pub worker_threads: usize,
    pub open_files: usize,
    /// Where the node looks for ordered faults. No key sets it: only `kraft up` and `kraft run` do.
    pub faults: Option<PathBuf>,
    /// Where the node writes the address of its metrics. No key sets it: only `kraft up` does.
    pub metrics_address_file: Option<PathBuf>,
    pub registry: RegistryConfig,
    /// `trace.dir` and its limits, if the machines are recorded.
    pub trace: Option<TraceConfig>,
    /// The defaults of topic settings by their topic-level names (`retention.ms`,
    /// `min.insync.replicas` ...), from the corresponding node keys (`log.retention.ms` ...).
    pub topic_defaults: BTreeMap<String, String>,
    /// All configured keys that have an effect, with their values, for DescribeConfigs.
    pub given: BTreeMap<String, String>,
    /// The same for the keys without effect.
    pub given_unused: BTreeMap<String, String>,
    /// The topics and users that the variables of a container ask for.
    pub seed: Seed,
    /// The listeners for clients also answer the schema registry's HTTP. No key sets it: they do so in a container.
    pub registry_at_listeners: bool,
    /// A Metadata response has the topics that its request has created. No key sets it: it holds in a container that was
    /// written for ZooKeeper or Redpanda. These do not call such a topic unknown, and tests with kafkajs rely on that.
    pub lists_created_topics: bool,
    /// A warning for each listener of a stand-in that is closed, or has lost a mechanism of SASL,
    /// because kraft lacks what it needs.
    pub closed_logins: Vec<String>,
    /// If `rpk redpanda start` has started the node.
    pub redpanda: Option<Redpanda>,
    /// The log levels that operators have set while the node runs.
    pub loggers: kraft_base::loggers::Loggers,
}

/// The log directories of a configuration and their node: what tools need to inspect them.
#[derive(Clone, Debug)]
pub struct Directories {
    pub node_id: NodeId,
    pub log_dirs: Vec<PathBuf>,
    /// `metadata.log.dir`, by default the first of `log_dirs`.
    pub metadata_log_dir: PathBuf,
}

/// The log directories, and that of the metadata if it is another one.
fn all_directories(log_dirs: &[PathBuf], metadata: &Path) -> Vec<PathBuf> {
    let other = Some(metadata).filter(|dir| log_dirs.iter().all(|log_dir| log_dir != dir));
    log_dirs.iter().cloned().chain(other.map(Path::to_owned)).collect()
}

impl Directories {
    /// The log directories, and that of the metadata if it is another one.
    pub fn all(&self) -> Vec<PathBuf> {
        all_directories(&self.log_dirs, &self.metadata_log_dir)
    }

    /// Reads only these keys. The rest of the configuration may be invalid.
    ///
    /// # Errors
    /// As for [`NodeConfig::load`].
    pub fn load(sources: &Sources) -> Result<Directories, ConfigErrors> {
        load::directories(sources)
    }
}

impl NodeConfig {
    /// The value of a key, unless it is left to its default.
    pub fn given_number<T: std::str::FromStr>(&self, key: &str) -> Option<T> {
        self.given_text(key)?.parse().ok()
    }

    /// The same as text, also for keys without effect.
    pub fn given_text(&self, key: &str) -> Option<&str> {
        self.given.get(key).or_else(|| self.given_unused.get(key)).map(String::as_str)
    }

    /// The time slice for new metadata and retention.
    pub fn short_slice(&self) -> Duration {
        self.time_slice / kraft_base::limits::SHORT_SLICES
    }

    /// Only whole segments of the metadata log are deleted after a snapshot.
    pub fn metadata_segment_bytes(&self) -> u64 {
        (self.metadata_snapshot_bytes / 2).clamp(1 << 20, 1 << 30)
    }

    /// The log directories, and that of the metadata if it is another one.
    pub fn directories(&self) -> Vec<PathBuf> {
        all_directories(&self.log_dirs, &self.metadata_log_dir)
    }

    /// Reads all sources, adds the defaults and validates the result.
    ///
    /// # Errors
    /// All errors: unreadable files, unknown keys, invalid values, missing keys and invalid
    /// combinations. Each names its source and what would be valid.
    pub fn load(sources: &Sources) -> Result<(NodeConfig, Vec<Warning>), ConfigErrors> {
        load::load(sources)
    }

    /// A node that is broker and controller, with its data under `dir`, on free loopback ports: the
    /// smallest cluster. `settings` are added to its configuration.
    ///
    /// # Errors
    /// As for [`NodeConfig::load`], if `settings` are invalid.
    pub fn on_loopback(
        node_id: NodeId,
        dir: &Path,
        settings: &[(&str, &str)],
    ) -> Result<NodeConfig, ConfigErrors> {
        let base = [
            "process.roles=broker,controller".to_owned(),
            format!("node.id={node_id}"),
            format!("log.dirs={}", dir.display()),
            "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0".to_owned(),
            "controller.listener.names=CONTROLLER".to_owned(),
            format!("controller.quorum.voters={node_id}@127.0.0.1:0"),
        ];
        let more = settings.iter().map(|(key, value)| format!("{key}={value}"));
        let set = base.into_iter().chain(more).collect();
        NodeConfig::load(&Sources { set, ..Sources::default() }).map(|(config, _)| config)
    }

    /// The endpoints of this controller for the other controllers: its advertised controller
    /// listeners. A listener on all interfaces without an entry in `advertised.listeners` is left
    /// out, because its host name is unknown.
    pub fn controller_endpoints(&self) -> impl Iterator<Item = &Endpoint> {
        let given = self.given.get("advertised.listeners").map(|text| text.to_ascii_uppercase());
        let given = given.unwrap_or_default();
        let is_named = move |name: &str| given.contains(&format!("{name}://"));
        let everywhere = |name: &str| {
            let mut bound = self.listeners.iter().filter(|at| at.listener == name);
            bound.any(|at| endpoint::is_wildcard(&at.host))
        };
        let of_controller = self
            .advertised_listeners
            .iter()
            .filter(|at| self.controller_listeners.contains(&at.listener));
        of_controller.filter(move |at| is_named(&at.listener) || !everywhere(&at.listener))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Roles {
    pub controller: bool,
    pub broker: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Voter {
    pub id: NodeId,
    pub host: String,
    pub port: u16,
    /// The directory id, if the configuration contains it (`id@host:port:directory`). Otherwise the
    /// voter may have any directory, as with Kafka's static voters.
    pub directory: Option<DirectoryId>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FlushPolicy {
    /// Acknowledge when the records are in the page cache: Kafka's default.
    PageCache,
    /// Acknowledge after an fsync, which several requests share.
    BeforeAck,
}
