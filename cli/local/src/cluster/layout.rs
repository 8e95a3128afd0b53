//! `cluster.json` and the paths beside it.

use std::io;
use std::path::{Path, PathBuf};

use kraft_admin::access::Access;
use kraft_client::ClientOptions;
use kraft_model::{NodeId, ReplicaKey};
use kraft_output::{Context, Failure, command};
use kraft_storage::{VoterEndpoint, VoterNode};
use serde::{Deserialize, Serialize};

use super::files::{CLUSTER, is_supervised};
use super::place::{NodeFiles, settle};
use super::ports::controller_base;
use super::secure;
use crate::stored::{self, PUBLIC};

const VERSION: u32 = 1;

/// The number of nodes of each role.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shape {
    /// Ids 1 to C are controllers, the ids after them brokers.
    Separate { controllers: usize, brokers: usize },
    /// Every node is both.
    Combined(usize),
}

/// The nodes of a cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Cluster {
    pub version: u32,
    pub cluster_id: String,
    /// The name of this machine for clients in containers, if they have a listener.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// Connections are encrypted, with the certificates in `secure`.
    #[serde(default, skip_serializing_if = "is_false")]
    pub secure: bool,
    /// Its nodes are stand-ins for containers, which have the data. Its directory only describes them.
    #[serde(default, skip_serializing_if = "is_false")]
    pub in_containers: bool,
    /// By their ids.
    pub nodes: Vec<Node>,
    /// How kraft's own commands connect.
    #[serde(skip)]
    pub access: Access,
}

/// In the directory of a cluster of containers whose clients must all log in: the properties of kraft's own commands.
pub const CONTAINERS_LOGIN: &str = "login.properties";

fn is_false(value: &bool) -> bool {
    !value
}

/// A node: a controller, a broker, or both.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Node {
    pub id: i32,
    pub directory_id: String,
    pub controller_port: Option<u16>,
    pub broker_port: Option<u16>,
    /// For clients in containers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_port: Option<u16>,
    /// For clients with passwords, in a cluster that encrypts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login_port: Option<u16>,
}

impl Cluster {
    pub fn ports(&self) -> impl Iterator<Item = u16> {
        self.nodes.iter().flat_map(Node::ports)
    }

    pub fn new(cluster_id: String, nodes: Vec<Node>) -> Cluster {
        let (host, secure, access) = (None, false, Access::default());
        Cluster { version: VERSION, cluster_id, host, secure, in_containers: false, nodes, access }
    }

    /// `None` if there is no cluster in `dir`. If it was moved or copied there, its files are changed to say so.
    pub fn load_if_any(dir: &Path) -> Result<Option<Cluster>, Failure> {
        let path = dir.join(CLUSTER);
        let text = match std::fs::read(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => {
                return Err(error).doing(|| format!("cannot read {}", path.display()));
            }
        };
        let mut cluster: Cluster = serde_json::from_slice(&text).map_err(|error| {
            let failure = Failure::new(format!("cannot read {}", path.display())).because(error);
            if !Cluster::is_unreadable(dir) {
                return failure;
            }
            failure.next(format!(
                "restore it from a copy, or delete the cluster with its records: {}",
                command!("kraft down --delete --dir {}", dir.display())
            ))
        })?;
        if cluster.version != VERSION {
            return Err(Failure::new(format!("cannot use {}", path.display()))
                .because(format!(
                    "its version is {}, this kraft supports {VERSION}",
                    cluster.version
                ))
                .next("use the version of kraft that created it"));
        }
        let top = Path::new("");
        let files = |node: &Node| NodeFiles { config: node.config(top), data: node.data(top) };
        settle(dir, cluster.nodes.iter().map(files))?;
        if cluster.secure {
            cluster.access = secure::access(dir)?;
        } else if cluster.in_containers && dir.join(CONTAINERS_LOGIN).exists() {
            cluster.access = Access::read(&dir.join(CONTAINERS_LOGIN))?;
        }
        Ok(Some(cluster))
    }

    /// Whether `dir` has the nodes of a cluster whose description is damaged. A file of that name may also be somebody else's.
    pub fn is_unreadable(dir: &Path) -> bool {
        let is_damaged = |text: Vec<u8>| {
            let version = serde_json::from_slice::<serde_json::Value>(&text)
                .ok()
                .and_then(|all| all["version"].as_u64());
            version.is_none_or(|version| version == u64::from(VERSION))
                && serde_json::from_slice::<Cluster>(&text).is_err()
        };
        let is_node = |entry: std::fs::DirEntry| entry.path().join("node.properties").exists();
        std::fs::read(dir.join(CLUSTER)).is_ok_and(is_damaged)
            && std::fs::read_dir(dir).is_ok_and(|entries| entries.flatten().any(is_node))
    }

    pub fn load(dir: &Path) -> Result<Cluster, Failure> {
        Cluster::load_if_any(dir)?.ok_or_else(|| {
            Failure::new(format!("there is no cluster in '{}'", dir.display()))
                .next("start one with 'kraft up', or name its directory with --dir")
        })
    }

    /// With the nodes that it has now, if its file can be read.
    pub fn latest(&self, dir: &Path) -> Cluster {
        let read =
            std::fs::read(dir.join(CLUSTER)).ok().and_then(|it| serde_json::from_slice(&it).ok());
        Cluster { access: self.access.clone(), ..read.unwrap_or_else(|| self.clone()) }
    }

    pub fn save(&self, dir: &Path) -> Result<(), Failure> {
        let path = dir.join(CLUSTER);
        let write = || {
            let is_new = !path.exists();
            stored::write(&path, (serde_json::to_string_pretty(self)? + "\n").as_bytes(), PUBLIC)?;
            if is_new { stored::keep_directory(dir) } else { Ok(()) }
        };
        write().doing(|| format!("cannot write {}", path.display()))
    }

    pub fn node(&self, id: i32) -> Result<&Node, Failure> {
        self.nodes.iter().find(|node| node.id == id).ok_or_else(|| {
            let ids: Vec<_> = self.nodes.iter().map(|node| node.id).collect();
            Failure::usage(format!("the cluster has no node {id}"))
                .next(format!("its nodes are {}", kraft_output::list(&ids)))
        })
    }

    pub fn check_that_it_scales(&self) -> Result<(), Failure> {
        if self.in_containers {
            return Err(Failure::new("cannot add or remove a node of this cluster")
                .because("its nodes are containers")
                .next("change the compose file, and run 'kraft compose up' again"));
        }
        Ok(())
    }

    pub fn brokers(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.broker_port.is_some())
    }

    pub fn shape(&self) -> Shape {
        let brokers = self.brokers().count();
        let controllers = self.nodes.iter().filter(|node| node.controller_port.is_some()).count();
        if brokers == self.nodes.len() && controllers == brokers {
            Shape::Combined(brokers)
        } else {
            Shape::Separate { controllers, brokers }
        }
    }

    /// Whether the first broker listens at `port`. Without brokers: whether the controllers have the ports that
    /// go with it.
    pub fn begins_at(&self, port: u16) -> bool {
        match self.brokers().next() {
            Some(first) => first.broker_port == Some(port),
            None => self.moved_ports(port).is_empty(),
        }
    }

    /// The ports that differ from those of a cluster whose first broker listens at `first`: the usual port
    /// and the one here.
    pub fn moved_ports(&self, first: u16) -> Vec<(u16, u16)> {
        let brokers = self.brokers().filter_map(|node| node.broker_port);
        let controllers = self.nodes.iter().filter_map(|node| node.controller_port);
        let wanted_and_found =
            (first..).zip(brokers).chain((controller_base(first)..).zip(controllers));
        wanted_and_found.filter(|(wanted, found)| wanted != found).collect()
    }

    /// Every broker's address.
    pub fn bootstrap(&self) -> Vec<String> {
        let ports = self.brokers().filter_map(|node| node.broker_port);
        ports.map(|port| format!("127.0.0.1:{port}")).collect()
    }

    /// Every broker's address for clients with passwords.
    pub fn login_bootstrap(&self) -> Vec<String> {
        let ports = self.nodes.iter().filter_map(|node| node.login_port);
        ports.map(|port| format!("127.0.0.1:{port}")).collect()
    }

    /// The options of a client with its own properties, for the listeners that fit them.
    pub fn options_with(&self, access: &Access) -> ClientOptions {
        let logins = access.login().map(|_| self.login_bootstrap()).filter(|all| !all.is_empty());
        access.options(logins.unwrap_or_else(|| self.bootstrap()))
    }

    /// The options of a client for all brokers.
    pub fn client_options(&self) -> ClientOptions {
        self.access.options(self.bootstrap())
    }

    /// Gives each broker a port for clients in containers, which know this machine as `host`.
    pub(crate) fn open_to(&mut self, host: &str, ports: &[u16]) {
        self.host = Some(host.to_owned());
        let brokers = self.nodes.iter_mut().filter(|node| node.broker_port.is_some());
        brokers.zip(ports).for_each(|(node, port)| node.host_port = Some(*port));
    }

    /// Every broker's address for clients in containers.
    pub fn host_bootstrap(&self) -> Vec<String> {
        let ports = self.nodes.iter().filter_map(|node| node.host_port);
        ports.zip(self.host.iter().cycle()).map(|(port, host)| format!("{host}:{port}")).collect()
    }

    /// `advertised.listeners` of a broker with a port for clients in containers.
    pub fn advertised(&self, node: &Node) -> Option<String> {
        let (host, port, own) = (self.host.as_ref()?, node.host_port?, node.broker_port?);
        let protocol = self.protocol();
        let logins = node.login_listener().map(|it| format!(",{it}")).unwrap_or_default();
        Some(format!("{protocol}://127.0.0.1:{own},HOST://{host}:{port}{logins}"))
    }

    /// The protocol of all listeners without logins, and the name of those for this machine.
    pub fn protocol(&self) -> &'static str {
        if self.secure { "SSL" } else { "PLAINTEXT" }
    }

    /// `listeners` of a node.
    pub fn listeners(&self, node: &Node) -> String {
        let has_own_login = self.in_containers && self.access.is_secured();
        let protocol = if has_own_login { "SASL_PLAINTEXT" } else { self.protocol() };
        let broker = node.broker_port.map(|port| format!("{protocol}://127.0.0.1:{port}"));
        let controller = node.controller_port.map(|port| format!("CONTROLLER://127.0.0.1:{port}"));
        let host = node.host_port.map(|port| format!("HOST://{}:{port}", self.host_interface()));
        [broker, host, node.login_listener(), controller]
            .into_iter()
            .flatten()
            .collect::<Vec<_>>()
            .join(",")
    }

    /// `listener.security.protocol.map` of a node.
    pub(crate) fn protocols(&self, node: &Node) -> String {
        let protocol = self.protocol();
        let host = node.host_port.map(|_| format!(",HOST:{protocol}")).unwrap_or_default();
        let logins = node.login_port.map_or("", |_| ",SASL_SSL:SASL_SSL");
        format!("CONTROLLER:{protocol},{protocol}:{protocol}{host}{logins}")
    }

    /// Every controller's address.
    pub fn controllers(&self) -> Vec<String> {
        let ports = self.nodes.iter().filter_map(|node| node.controller_port);
        ports.map(|port| format!("127.0.0.1:{port}")).collect()
    }

    /// The voters with which the quorum is formatted. Later changes are in the quorum's own log.
    pub fn voters(&self) -> Result<Vec<VoterNode>, Failure> {
        let voter = |node: &Node| {
            let port = node.controller_port?;
            let (name, host) = ("CONTROLLER".to_owned(), "127.0.0.1".to_owned());
            let directory = node.directory_id.parse().map_err(|error| {
                Failure::new("the cluster's description cannot be used").because(error)
            });
            Some(directory.map(|directory| VoterNode {
                key: ReplicaKey { id: NodeId(node.id), directory },
                endpoints: vec![VoterEndpoint { name, host, port }],
            }))
        };
        self.nodes.iter().filter_map(voter).collect()
    }
}

impl Node {
    /// `process.roles`.
    pub fn roles(&self) -> &'static str {
        match (self.controller_port, self.broker_port) {
            (Some(_), Some(_)) => "broker,controller",
            (Some(_), None) => "controller",
            _ => "broker",
        }
    }

    pub fn ports(&self) -> impl Iterator<Item = u16> {
        [self.broker_port, self.controller_port, self.host_port, self.login_port]
            .into_iter()
            .flatten()
    }

    fn login_listener(&self) -> Option<String> {
        self.login_port.map(|port| format!("SASL_SSL://127.0.0.1:{port}"))
    }

    pub fn dir(&self, cluster: &Path) -> PathBuf {
        cluster.join(format!("node-{}", self.id))
    }

    pub fn config(&self, cluster: &Path) -> PathBuf {
        self.dir(cluster).join("node.properties")
    }

    pub fn log(&self, cluster: &Path) -> PathBuf {
        self.dir(cluster).join("node.log")
    }

    /// The file in which its process names the address of its metrics.
    pub fn metrics_address(&self, cluster: &Path) -> PathBuf {
        self.dir(cluster).join("metrics-address")
    }

    pub fn data(&self, cluster: &Path) -> PathBuf {
        self.dir(cluster).join("data")
    }
}

/// Deletes the directory of a cluster of containers whose engine was killed. Any other directory stays.
pub fn remove_abandoned(dir: &Path) -> Result<(), Failure> {
    let description = std::fs::read(dir.join(CLUSTER)).unwrap_or_default();
    let described = serde_json::from_slice::<Cluster>(&description);
    if described.is_ok_and(|cluster| cluster.in_containers) && !is_supervised(dir)? {
        std::fs::remove_dir_all(dir).doing(|| format!("cannot delete '{}'", dir.display()))?;
    }
    Ok(())
}
