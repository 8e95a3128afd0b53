//! The cluster of a page. The nodes of a cluster on this machine can be killed, paused and restarted.

use std::path::PathBuf;

use kraft_admin::access::Access;
use kraft_admin::protection;
use kraft_admin::registry::Registry;
use kraft_client::{Client, ClientError, ClientOptions, Informant};
use kraft_local::cluster::{
    Cluster, NodeOrder, NodeState, Signal, SupervisorState, cut_off, heal, mute, note_fault, order,
};
use kraft_local::named_clusters::protector_of;
use kraft_local::status::ClusterStatus;
use kraft_model::schemas::SCHEMAS_TOPIC;
use kraft_output::Failure;

use super::limits::{CALM, CHECKING, LOCAL_PATIENCE, PATIENCE};

#[derive(Clone, Debug)]
pub struct Site {
    /// By this a person recognises the cluster, before the page changes it.
    pub title: String,
    pub is_read_only: bool,
    pub bootstrap: Vec<String>,
    pub access: Access,
    /// It takes the place of a UI that the user has opened to all, so its address has no secret.
    pub is_public: bool,
    pub local: Option<Local>,
    /// In the place of a local cluster's own. An optional one is that of these brokers.
    pub registry: Option<Registry>,
    /// All clients of the page share it.
    pub informant: Informant,
}

/// A cluster on this machine, as its directory describes it.
#[derive(Clone, Debug)]
pub struct Local {
    pub dir: PathBuf,
    cluster: Cluster,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Fault {
    Kill,
    /// Kill it, and leave it down.
    Hold,
    Pause,
    Resume,
    /// Stop it in order, and start it again.
    Restart,
}

/// The network of a node, or the way to its disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Network {
    Works,
    /// Nothing arrives from other nodes, and maybe not from clients.
    Cut {
        clients: bool,
    },
    /// Everything arrives later, by this number of milliseconds.
    Slow(u64),
    /// What the node sends reaches no other node.
    Mute,
    /// Each sync takes longer, by this number of milliseconds.
    SlowDisk(u64),
}

impl Site {
    pub fn local(dir: PathBuf, cluster: Cluster) -> Site {
        let (bootstrap, access) = (cluster.bootstrap(), cluster.access.clone());
        let place = dir.canonicalize().unwrap_or_else(|_| dir.clone());
        let title = format!("the local cluster in {}", place.display());
        let local = Some(Local { dir, cluster });
        Site {
            title,
            is_read_only: false,
            is_public: false,
            bootstrap,
            access,
            local,
            registry: None,
            informant: Informant::default(),
        }
    }

    /// `name` is that of `--cluster`.
    pub fn remote(name: Option<String>, bootstrap: Vec<String>, access: Access) -> Site {
        let name = name.map(|name| format!(" '{name}'")).unwrap_or_default();
        let title = format!("the cluster{name} at {}", bootstrap.join(", "));
        Site {
            title,
            is_read_only: false,
            is_public: false,
            bootstrap,
            access,
            local: None,
            registry: None,
            informant: Informant::default(),
        }
    }

    /// Whether a profile protects this local cluster, and this process does not obey profiles: the
    /// supervisor also serves the page.
    pub(crate) fn is_protected_elsewhere(&self) -> bool {
        let is_protected = |local: &Local| protector_of(&local.cluster.cluster_id).is_some();
        !protection::is_watched() && self.local.as_ref().is_some_and(is_protected)
    }

    /// Whether a profile that was written after the page's start forbids changes of this local cluster.
    pub(crate) fn has_become_read_only(&self) -> bool {
        let protector =
            self.local.as_ref().and_then(|local| protector_of(&local.cluster.cluster_id));
        protector.is_some_and(|(level, _)| level == protection::Level::ReadOnly)
    }

    pub(crate) fn is_secured(&self) -> bool {
        self.access.is_secured() || self.registry.as_ref().is_some_and(Registry::is_secured)
    }

    pub(crate) fn registry(&self) -> Result<Option<Registry>, Failure> {
        Ok(match (&self.registry, &self.local) {
            (None, Some(it)) => {
                it.cluster().registry(&it.dir, None, PATIENCE)?.map(Registry::optional)
            }
            (given, _) => given.clone().map(|it| it.within(PATIENCE)),
        })
    }

    /// The brokers' own one is left alone until it has its topic.
    pub(crate) async fn registry_in_use(&self) -> Result<Option<Registry>, Failure> {
        let Some(registry) = self.registry()? else { return Ok(None) };
        let is_unused = registry.is_optional()
            && matches!(
                self.looking().refresh_topic(SCHEMAS_TOPIC).await,
                Err(ClientError::UnknownTopic(_))
            );
        Ok((!is_unused).then_some(registry))
    }

    pub fn options(&self) -> ClientOptions {
        let options = self.access.options(
            self.local
                .as_ref()
                .map_or_else(|| self.bootstrap.clone(), |it| it.cluster().bootstrap()),
        );
        let client_id = kraft_base::tap::LOOKING_CLIENT.to_owned();
        ClientOptions { client_id, informant: self.informant.clone(), ..options }
    }

    /// A client without retries, for questions that the page repeats anyway.
    pub(crate) fn looking(&self) -> Client {
        let patience = if self.local.is_some() { LOCAL_PATIENCE } else { PATIENCE };
        Client::new(ClientOptions {
            connect_timeout: patience,
            request_timeout: patience,
            total_timeout: patience,
            ..self.options()
        })
    }

    /// A client for `kraft health`, which must tell a slow node from a silent one.
    pub(crate) fn checking(&self) -> Client {
        Client::new(ClientOptions {
            request_timeout: CHECKING,
            total_timeout: CHECKING,
            refusal_timeout: CALM,
            ..self.options()
        })
    }

    /// A client for a question of a person, who does not wait longer.
    pub(crate) fn asking(&self) -> Client {
        Client::new(ClientOptions {
            request_timeout: PATIENCE,
            total_timeout: PATIENCE,
            ..self.options()
        })
    }
}

impl Local {
    /// Nodes come and go.
    pub fn cluster(&self) -> Cluster {
        self.cluster.latest(&self.dir)
    }

    pub fn status(&self) -> Result<ClusterStatus, Failure> {
        ClusterStatus::of(&self.dir, &self.cluster())
    }

    /// Waits until the nodes know it.
    pub(crate) fn set_network(&self, id: i32, network: Network) -> Result<(), Failure> {
        let cluster = self.cluster();
        cluster.node(id)?;
        order(&self.dir, &cluster, |orders| {
            orders.cuts.retain(|(one, other)| ![*one, *other].contains(&id));
            orders.unreachable.remove(&id);
            orders.delays.remove(&id);
            orders.one_way_cuts.retain(|(from, to)| ![*from, *to].contains(&id));
            orders.sync_delays.remove(&id);
            match network {
                Network::Works => {}
                Network::Cut { clients } => cut_off(orders, &cluster, id, clients),
                Network::Slow(delay) => _ = orders.delays.insert(id, delay),
                Network::Mute => mute(orders, &cluster, id),
                Network::SlowDisk(delay) => _ = orders.sync_delays.insert(id, delay),
            }
        })
    }

    /// Ends all faults but those of nodes that are down.
    pub fn heal(&self) -> Result<(), Failure> {
        heal(&self.dir, &self.cluster()).map(drop)
    }

    pub(crate) fn inflict(&self, fault: Fault, id: i32) -> Result<(), Failure> {
        let cluster = self.cluster();
        let node = cluster.node(id)?;
        let state = SupervisorState::load(&self.dir)?;
        let process = state.node(id).and_then(NodeState::running);
        SupervisorState::check_permission(&self.dir)?;
        match fault {
            Fault::Hold => NodeOrder::StayDown.leave(&self.dir, node)?,
            // Before the signal: the supervisor then restarts the node at once.
            Fault::Restart => NodeOrder::Start.leave(&self.dir, node)?,
            _ => {}
        }
        let Some(process) = process else {
            return match fault {
                Fault::Restart => Ok(()),
                _ => Err(Failure::new(format!("node {id} is not running"))),
            };
        };
        let signal = match fault {
            Fault::Kill | Fault::Hold => Signal::KILL,
            Fault::Pause => Signal::STOP,
            Fault::Resume => Signal::CONT,
            Fault::Restart => Signal::TERM,
        };
        if !process.send(signal)? && fault != Fault::Restart {
            return Err(Failure::new(format!("node {id} is not running")));
        }
        match fault {
            Fault::Kill | Fault::Hold => note_fault(&self.dir, id, "kill"),
            Fault::Pause => note_fault(&self.dir, id, "pause"),
            Fault::Restart => note_fault(&self.dir, id, "restart"),
            Fault::Resume => {}
        }
        if fault == Fault::Restart {
            // A paused process handles SIGTERM only once it is resumed.
            process.send(Signal::CONT)?;
        }
        Ok(())
    }
}
