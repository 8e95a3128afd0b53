//! The voters of the metadata quorum. Without a majority of them no leader is elected and no ISR shrinks, so writes stop, too.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use kraft_client::{Client, ClientError, ConfigEntry, within};
use kraft_model::ErrorCode;
use kraft_output::{Gap, list};

use crate::brokers::{Brokers, PATIENCE};

const PAUSE: Duration = Duration::from_millis(100);
/// A node that runs fetches at least twice a second.
const QUIET: Duration = Duration::from_secs(3);

pub(crate) enum Quorum {
    /// Each has the keys that it has told a broker, if it is no broker itself.
    Voters(BTreeMap<i32, Vec<ConfigEntry>>),
    /// The brokers lack DescribeQuorum, as with ZooKeeper and at managed services.
    NotShown,
    Unreadable(ClientError),
}

/// Which outages of brokers take the majority with them, because those brokers are controllers too.
#[derive(Clone, Debug, Default)]
pub struct QuorumLimits {
    /// Empty if they are unknown.
    pub voters: Vec<i32>,
    /// The majority survives so many brokers that are down. `None` if it survives all.
    pub brokers_down: Option<usize>,
    /// The racks whose outage it does not survive.
    pub fatal_racks: Vec<String>,
    /// The voters that are no brokers, and have told no rack.
    pub without_known_rack: Vec<i32>,
}

impl QuorumLimits {
    /// For a question about the outage of a rack.
    pub(crate) fn gap_of_racks(&self) -> Option<Gap> {
        let what = format!("the rack of controller {} is unknown", list(&self.without_known_rack));
        let next =
            "set broker.rack in the files of kraft's controllers, or name the nodes of the rack";
        (!self.without_known_rack.is_empty()).then(|| Gap::new("controller-racks", what).next(next))
    }
}

impl Quorum {
    pub(crate) async fn read(client: &Client) -> Quorum {
        let is_unsupported = |error: &ClientError| {
            error.is_withheld()
                && error.code() != Some(ErrorCode::ClusterAuthorizationFailed.code())
        };
        match Description::read(client).await {
            Ok(described) => Quorum::Voters(
                described.voters.iter().map(|voter| (voter.id, Vec::new())).collect(),
            ),
            Err(error) if is_unsupported(&error) => Quorum::NotShown,
            Err(error) => Quorum::Unreadable(error),
        }
    }

    /// Only kraft's controllers tell their keys.
    pub(crate) async fn read_keys(&mut self, client: &Client, brokers: &Brokers) {
        let Quorum::Voters(voters) = self else { return };
        let separate = voters.iter_mut().filter(|(id, _)| !brokers.0.contains_key(id));
        let read = async |(id, keys): (&i32, &mut Vec<ConfigEntry>)| {
            *keys = within(PATIENCE, client.controller_configs(*id)).await.unwrap_or_default();
        };
        join_all(separate.map(read)).await;
    }

    pub(crate) fn value(&self, voter: i32, key: &str) -> Option<&str> {
        let Quorum::Voters(voters) = self else { return None };
        voters.get(&voter)?.iter().find(|entry| entry.name == key)?.value.as_deref()
    }

    pub(crate) fn rack_of<'a>(&'a self, node: i32, brokers: &'a Brokers) -> Option<&'a str> {
        brokers.rack_of(node).or_else(|| self.value(node, "broker.rack"))
    }

    /// Why the voters are unknown.
    pub(crate) fn gap(&self) -> Option<Gap> {
        let why = match self {
            Quorum::Voters(_) => return None,
            Quorum::NotShown => "its brokers have no DescribeQuorum, as with ZooKeeper".to_owned(),
            Quorum::Unreadable(error) => error.to_string(),
        };
        Some(Gap::new(
            "controllers",
            format!(
                "the cluster's controllers are unknown ({why}). Writes go on only while a majority of them runs"
            ),
        ))
    }

    pub(crate) fn limits(&self, brokers: &Brokers) -> QuorumLimits {
        let Quorum::Voters(voters) = self else { return QuorumLimits::default() };
        let spare = voters.len().saturating_sub(1) / 2;
        let (combined, mut separate): (Vec<i32>, Vec<i32>) =
            voters.keys().partition(|id| brokers.0.contains_key(id));
        separate.retain(|&id| self.rack_of(id, brokers).is_none());
        let racks = Vec::from_iter(voters.keys().filter_map(|&id| self.rack_of(id, brokers)));
        let is_fatal = |rack: &&str| racks.iter().filter(|other| *other == rack).count() > spare;
        let fatal_racks = BTreeSet::from_iter(racks.iter().copied().filter(is_fatal));
        QuorumLimits {
            voters: voters.keys().copied().collect(),
            brokers_down: (combined.len() > spare).then_some(spare),
            fatal_racks: fatal_racks.into_iter().map(str::to_owned).collect(),
            without_known_rack: separate,
        }
    }
}

/// Who follows the active controller. Only a fetch after the first description shows that: a node may have ended a moment ago.
pub(crate) struct Fetching {
    /// The voters that run and have caught up.
    pub voters: BTreeSet<i32>,
    /// The brokers that are not fenced, and have not caught up.
    pub quiet_brokers: BTreeSet<i32>,
}

impl Fetching {
    pub(crate) async fn watch(client: &Client, brokers: &Brokers) -> Result<Fetching, ClientError> {
        let (began, first) = (Instant::now(), Description::read(client).await?);
        let since_ms =
            first.voters.iter().map(|voter| voter.caught_up_ms).max().unwrap_or_default();
        loop {
            tokio::time::sleep(PAUSE).await;
            let Description { leader, voters, observers } = Description::read(client).await?;
            let follows = |node: &&Member| node.id == leader || node.caught_up_ms > since_ms;
            let following = |nodes: &[Member]| {
                BTreeSet::from_iter(nodes.iter().filter(follows).map(|node| node.id))
            };
            let all = &following(&voters) | &following(&observers);
            let fetching = Fetching {
                voters: following(&voters),
                quiet_brokers: brokers.active().filter(|id| !all.contains(id)).collect(),
            };
            let is_complete =
                fetching.voters.len() == voters.len() && fetching.quiet_brokers.is_empty();
            if is_complete || began.elapsed() >= QUIET {
                return Ok(fetching);
            }
        }
    }
}

struct Description {
    leader: i32,
    voters: Vec<Member>,
    observers: Vec<Member>,
}

struct Member {
    id: i32,
    /// By the leader's clock.
    caught_up_ms: i64,
}

impl Description {
    async fn read(client: &Client) -> Result<Description, ClientError> {
        let response = within(PATIENCE, client.describe_quorum()).await?;
        let mut described = Description { leader: -1, voters: Vec::new(), observers: Vec::new() };
        for partition in response.topics.iter().flat_map(|topic| &topic.partitions) {
            described.leader = partition.leader_id.0;
            let lists = [
                (&partition.current_voters, &mut described.voters),
                (&partition.observers, &mut described.observers),
            ];
            for (shown, members) in lists {
                members.extend(shown.iter().map(|node| Member {
                    id: node.replica_id.0,
                    caught_up_ms: node.last_caught_up_timestamp,
                }));
            }
        }
        Ok(described)
    }
}
