//! Asks the controllers themselves which of them run. Brokers know that only from an active one.

use std::collections::BTreeMap;
use std::io::ErrorKind;

use futures_util::future::join_all;
use kraft_base::quorum_view::{QuorumView, VoterView};
use kraft_client::{Client, ResourceKind};
use kraft_model::collect::CollectByInsert;
use kraft_model::{DirectoryId, ReplicaKey};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::access::Access;
use crate::quorum::{TIMEOUT, address_of, introduce};

const STATIC_VOTERS: &str = "controller.quorum.voters";
const BOOTSTRAP_SERVERS: &str = "controller.quorum.bootstrap.servers";

/// How to reach a cluster's controllers.
pub struct Controllers {
    /// The addresses in a local cluster. For any other one they come from a broker's configuration.
    pub local: Vec<String>,
    pub access: Access,
    /// The command's timeout, of which a silent controller gets only a part.
    pub timeout: std::time::Duration,
}

/// What a broker's configuration says about the quorum. It is empty if the user may not read it.
#[derive(Default)]
pub(super) struct Configured {
    addresses: Vec<String>,
    /// The voters cannot be changed.
    pub is_static: bool,
}

/// What is at an address.
pub(super) enum Found {
    Node {
        key: ReplicaKey,
        view: QuorumView,
    },
    /// The host refuses connections to the port.
    Nothing,
    /// There is no response, for this reason. A controller may run there.
    Unknown(String),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum VoterState {
    Leads,
    Runs,
    /// A node with its id runs, but with this directory id, so it is not the voter.
    OtherDirectory(DirectoryId),
    Down,
    Unknown(String),
}

pub(super) struct Voter {
    pub id: i32,
    pub state: VoterState,
}

/// What is at each address that was asked.
#[derive(Default)]
pub(super) struct Answers(pub BTreeMap<String, Found>);

impl Configured {
    pub(super) async fn of(client: &Client, broker: Option<i32>) -> Configured {
        let Some(broker) = broker else { return Configured::default() };
        let name = broker.to_string();
        let described =
            timeout(TIMEOUT, client.describe_configs(ResourceKind::Broker, &name)).await;
        let keys = described.ok().and_then(Result::ok).unwrap_or_default();
        let value = |name: &str| {
            let key = keys.iter().find(|key| key.name == name)?;
            key.value.as_deref().filter(|value| !value.trim().is_empty())
        };
        let entries = value(STATIC_VOTERS).or_else(|| value(BOOTSTRAP_SERVERS));
        let entries = entries.into_iter().flat_map(|entries| entries.split(','));
        // A voter is ID@HOST:PORT, which a directory id may follow.
        let address = |entry: &str| {
            let address = entry.rsplit('@').next().unwrap_or(entry).trim();
            let port_first =
                address.rsplit_once(':').filter(|(_, last)| last.parse::<u16>().is_err());
            port_first.map_or(address, |(address, _)| address).to_owned()
        };
        Configured {
            addresses: entries.map(address).collect(),
            is_static: value(STATIC_VOTERS).is_some(),
        }
    }
}

impl Controllers {
    pub(super) fn is_local(&self) -> bool {
        !self.local.is_empty()
    }

    /// Asks the known controllers, and then the voters that these know.
    pub(super) async fn ask_all(&self, configured: &Configured) -> Answers {
        let known = if self.is_local() { &self.local } else { &configured.addresses };
        let mut answers = self.ask(known.iter().cloned()).await;
        let voters = answers.newest_view().into_iter().flat_map(|view| &view.voters);
        let missing = voters.filter(|voter| answers.of_node(voter.id.0).is_none());
        let further =
            missing.filter_map(address_of).filter(|address| !answers.0.contains_key(address));
        let further = Vec::from_iter(further);
        answers.0.append(&mut self.ask(further).await.0);
        answers
    }

    pub(super) async fn ask(&self, addresses: impl IntoIterator<Item = String>) -> Answers {
        let patience = TIMEOUT.min(self.timeout / 6);
        let ask = async |address: String| {
            let found = timeout(patience, self.find(&address)).await;
            (
                address,
                found.unwrap_or_else(|_| Found::Unknown(format!("no response in {patience:.0?}"))),
            )
        };
        Answers(join_all(addresses.into_iter().map(ask)).await.into_iter().collect_by_insert())
    }

    async fn find(&self, address: &str) -> Found {
        match introduce(address, &self.access).await {
            Ok((key, view)) => Found::Node { key, view },
            Err(why) => match TcpStream::connect(address).await {
                Err(error) if error.kind() == ErrorKind::ConnectionRefused => Found::Nothing,
                _ => Found::Unknown(why),
            },
        }
    }
}

impl Answers {
    /// The voters of the newest view. There are none if no controller has responded that knows any.
    pub(super) fn voters(&self) -> Vec<Voter> {
        let voters = self.newest_view().into_iter().flat_map(|view| &view.voters);
        let voter = |voter: &VoterView| Voter {
            id: voter.id.0,
            state: self.state_of(voter.id.0, voter.directory, address_of(voter).as_deref()),
        };
        voters.map(voter).collect()
    }

    pub(super) fn state_of(
        &self,
        id: i32,
        directory: DirectoryId,
        address: Option<&str>,
    ) -> VoterState {
        if let Some((key, view)) = self.of_node(id) {
            // A static quorum need not know the directory ids.
            return if directory != DirectoryId::default() && directory != key.directory {
                VoterState::OtherDirectory(key.directory)
            } else if view.leader == Some(key.id) {
                VoterState::Leads
            } else {
                VoterState::Runs
            };
        }
        match address.and_then(|address| self.0.get_key_value(address)) {
            Some((_, Found::Nothing)) => VoterState::Down,
            Some((address, Found::Unknown(why))) => {
                VoterState::Unknown(format!("{address}: {why}"))
            }
            Some((address, Found::Node { key, .. })) => {
                VoterState::Unknown(format!("node {} responds at {address}", key.id))
            }
            None => VoterState::Unknown("its address is not known".to_owned()),
        }
    }

    fn nodes(&self) -> impl Iterator<Item = (&ReplicaKey, &QuorumView)> {
        self.0.values().filter_map(|found| match found {
            Found::Node { key, view } => Some((key, view)),
            Found::Nothing | Found::Unknown(_) => None,
        })
    }

    fn of_node(&self, id: i32) -> Option<(&ReplicaKey, &QuorumView)> {
        self.nodes().find(|(key, _)| key.id.0 == id)
    }

    fn newest_view(&self) -> Option<&QuorumView> {
        let views = self.nodes().map(|(_, view)| view).filter(|view| !view.voters.is_empty());
        views.max_by_key(|view| (view.epoch, view.high_watermark))
    }
}
