//! Where a cluster's replicas are, and how large.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use kraft_client::{Client, ClientError, PartitionName, Reassignment, ResourceKind, within};
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, topic_key};
use serde::Serialize;

use super::disks::Disks;
use super::names::{Selector, named};
use super::standings::Standings;
use crate::system::{Fact, System};
use crate::units::in_unit_of_topics;
use kraft_output::{Context, Failure, command, counted, list, warn};

#[derive(Debug, Default)]
pub struct Survey {
    pub system: System,
    /// The topics whose configurations the client may not see. Their `min.insync.replicas` counts as 1.
    pub without_configs: usize,
    /// Why it is unknown which partitions move. They all count as staying then.
    pub without_moves: Option<ClientError>,
    /// Those that are registered or have replicas.
    pub brokers: BTreeMap<i32, Broker>,
    pub partitions: BTreeMap<PartitionName, Partition>,
    pub disks: Disks,
    pub standings: Standings,
}

#[derive(Debug, Default)]
pub struct Broker {
    pub rack: Option<String>,
    pub is_alive: bool,
    /// The free bytes below which a broker of kraft refuses producers, if they are configured.
    pub reserve: Option<u64>,
    /// Its values of [`DISCARDING_KEYS`] for topics without their own, as far as it shows them.
    pub topic_defaults: BTreeMap<&'static str, String>,
}

#[derive(Clone, Debug, Default, Serialize)]
pub struct Partition {
    pub leader: Option<i32>,
    /// During a move: those before it and those after it.
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
    /// Empty until [`Survey::ask_for_eligible_leaders`].
    #[serde(skip)]
    pub elr: Vec<i32>,
    pub adding: Vec<i32>,
    pub removing: Vec<i32>,
    pub min_isr: usize,
    /// The client may not read `min_isr`, which counts as 1 then.
    #[serde(skip)]
    pub hides_min_isr: bool,
    pub size_bytes: Option<u64>,
    #[serde(skip)]
    pub is_internal: bool,
}

/// What a broker has.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Usage {
    pub replicas: usize,
    pub leaders: usize,
    pub size_bytes: u64,
}

impl Partition {
    pub fn is_moving(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }

    /// The replicas that it has when its move is complete.
    pub fn target(&self) -> Vec<i32> {
        self.replicas.iter().copied().filter(|it| !self.removing.contains(it)).collect()
    }

    pub(crate) fn has_too_few_replicas(&self) -> bool {
        self.replicas.len() < self.min_isr
    }

    /// Whether `acks=all` would fail during a copy, because a replica that is being added raises
    /// what it needs. Without the cap on the minimum it fails already.
    pub(crate) fn is_stopped_by_a_copy(&self, system: &System) -> bool {
        system.caps_min_isr != Fact::No && (self.needed()..self.min_isr).contains(&self.isr.len())
    }

    /// The in-sync replicas that `acks=all` needs, if the partition has enough replicas or the
    /// system caps the minimum.
    pub(crate) fn needed(&self) -> usize {
        self.min_isr.min(self.replicas.len()).max(1)
    }
}

impl Broker {
    async fn read_keys(&mut self, client: &Client, id: i32) {
        let keys = client
            .describe_configs(ResourceKind::Broker, &id.to_string())
            .await
            .unwrap_or_default();
        let value = |name: &str| keys.iter().find(|key| key.name == name)?.value.as_deref();
        self.reserve = value("log.min.free.bytes").and_then(|value| value.parse().ok());
        for key in DISCARDING_KEYS {
            let mut names =
                topic_key(key).into_iter().flat_map(|key| key.node_keys).map(|it| it.name);
            self.topic_defaults
                .extend(names.find_map(|name| Some((key, in_unit_of_topics(name, value(name)?)?))));
        }
    }
}

/// The keys of topics by which a broker removes records.
pub(crate) const DISCARDING_KEYS: [&str; 3] = ["cleanup.policy", "retention.bytes", "retention.ms"];

fn failed() -> String {
    "cannot describe the cluster's partitions".to_owned()
}

impl Survey {
    /// For a command that changes the placement, and so has to know the moves.
    pub async fn of(client: &Client) -> Result<Survey, Failure> {
        let moves = client.reassignments().await.doing(failed)?;
        Survey::with_moves(client, moves).await
    }

    /// For a command that only shows the placement. It warns of what is unknown.
    pub async fn to_show(client: &Client) -> Result<Survey, Failure> {
        let survey = Survey::as_far_as_known(client).await?;
        if let Some(error) = &survey.without_moves {
            // Still true: the replicas and leaders that the answer shows are the present ones.
            warn(format!("it is unknown which partitions move: {error}"));
        }
        survey.disks.warn_of_silent();
        survey.system.warn_of_hidden_isr();
        Ok(survey)
    }

    /// It needs no permission for the cluster, no active controller, and no other API than Metadata.
    pub(crate) async fn as_far_as_known(client: &Client) -> Result<Survey, Failure> {
        // The first connection may take the whole timeout.
        client.metadata(Some(&[])).await.doing(failed)?;
        let moves = within(client.options().total_timeout / 6, client.reassignments()).await;
        let without_moves = moves.as_ref().err().cloned();
        Ok(Survey { without_moves, ..Survey::with_moves(client, moves.unwrap_or_default()).await? })
    }

    /// The moves are asked for first, so that the replicas of one that ends meanwhile are not taken for the final ones.
    async fn with_moves(
        client: &Client,
        mut moves: BTreeMap<PartitionName, Reassignment>,
    ) -> Result<Survey, Failure> {
        let (cluster, system) = tokio::join!(client.describe_cluster(), System::ask(client));
        let (registered, system) =
            (cluster.doing(failed)?.brokers.into_iter(), system.doing(failed)?);
        let brokers = registered.map(|it| {
            (
                it.broker_id.0,
                Broker {
                    rack: it.rack.map(|it| it.to_string()),
                    is_alive: !it.is_fenced,
                    ..Broker::default()
                },
            )
        });
        let mut survey =
            Survey { system, brokers: brokers.collect_by_insert(), ..Survey::default() };
        let topics = client.metadata(None).await.doing(failed)?.topics;
        let has_minimum = !survey.system.ignores_topic_setting(MIN_INSYNC_REPLICAS);
        let names = Vec::from_iter(topics.keys().map(String::as_str).filter(|_| has_minimum));
        let min_isrs = match client.permitted_topic_values(&names, MIN_INSYNC_REPLICAS).await {
            Err(error) if error.is_withheld() => BTreeMap::new(),
            values => values.doing(failed)?,
        };
        survey.without_configs = names.len() - min_isrs.len();
        survey.standings = Standings::ask(client, &survey.system).await.doing(failed)?;
        survey.disks = Disks::of(client, survey.alive()).await;
        let responding =
            survey.brokers.iter_mut().filter(|(id, _)| survey.disks.dirs.contains_key(id));
        join_all(responding.map(|(id, broker)| broker.read_keys(client, *id))).await;
        for (topic, described) in topics {
            let min_isr = min_isrs.get(&topic).and_then(|it| it.trim().parse().ok()).unwrap_or(1);
            let is_internal = described.internal;
            for it in described.partitions {
                let name = (topic.clone(), it.index);
                let (adding, removing) =
                    moves.remove(&name).map(|it| (it.adding, it.removing)).unwrap_or_default();
                it.replicas.iter().for_each(|&id| _ = survey.brokers.entry(id).or_default());
                let isr = it.replicas.iter().copied().filter(|id| it.isr.contains(id)).collect();
                let (leader, replicas, size_bytes) =
                    (it.leader, it.replicas, survey.disks.largest(&name));
                survey.partitions.insert(
                    name,
                    Partition {
                        leader,
                        replicas,
                        isr,
                        elr: Vec::new(),
                        adding,
                        removing,
                        min_isr,
                        hides_min_isr: has_minimum && !min_isrs.contains_key(&topic),
                        size_bytes,
                        is_internal,
                    },
                );
            }
        }
        Ok(survey)
    }

    /// Only a partition with too few in-sync replicas has any.
    pub async fn ask_for_eligible_leaders(&mut self, client: &Client) -> Result<(), Failure> {
        let short = self.those(|partition| partition.isr.len() < partition.needed());
        let mut topics = Vec::from_iter(short.iter().map(|name| name.0.as_str()));
        topics.dedup();
        if topics.is_empty() || self.system.has_elr != Fact::Yes {
            return Ok(());
        }
        for (name, eligible) in client.eligible_leaders(&topics, i32::MAX).await.doing(failed)? {
            self.partitions.entry(name).and_modify(|partition| partition.elr = eligible.current);
        }
        Ok(())
    }

    pub(crate) fn alive(&self) -> impl Iterator<Item = i32> + '_ {
        self.brokers.iter().filter(|(_, it)| it.is_alive).map(|(&id, _)| id)
    }

    pub fn is_alive(&self, id: i32) -> bool {
        self.brokers.get(&id).is_some_and(|it| it.is_alive)
    }

    pub fn check_broker(&self, id: i32) -> Result<(), Failure> {
        if self.brokers.contains_key(&id) {
            return Ok(());
        }
        Err(Failure::new(format!("the cluster has no broker {id}"))
            .next(format!("its brokers are {}", list(self.brokers.keys()))))
    }

    pub fn those(&self, holds: impl Fn(&Partition) -> bool) -> Vec<&PartitionName> {
        self.partitions.iter().filter(|(_, it)| holds(it)).map(|(name, _)| name).collect()
    }

    /// All partitions if there is no selector.
    pub fn select(
        &self,
        selectors: &[Selector],
    ) -> Result<BTreeMap<&PartitionName, &Partition>, Failure> {
        if selectors.is_empty() {
            return Ok(self.partitions.iter().collect_by_insert());
        }
        let mut selected = BTreeMap::new();
        for selector in selectors {
            let Selector { topic, index } =
                selector.among(|name| self.partitions.contains_key(&(name.to_owned(), 0)));
            let first = (topic.clone(), index.unwrap_or(0));
            self.partition(&first)?;
            selected
                .extend(self.partitions.range(first..=(topic.clone(), index.unwrap_or(i32::MAX))));
        }
        Ok(selected)
    }

    pub fn partition(&self, name: &PartitionName) -> Result<&Partition, Failure> {
        let topic = &name.0;
        self.partitions.get(name).ok_or_else(|| {
            match self.partitions.keys().filter(|it| it.0 == *topic).count() {
                0 => Failure::new(format!("topic '{topic}' does not exist"))
                    .next("list the topics with 'kraft topics list'"),
                count => Failure::new(format!("there is no partition {}", named(name)))
                    .because(format!(
                        "the topic has {}, numbered from 0",
                        counted(count, "partition")
                    ))
                    .next(format!(
                        "list them with {:#}",
                        command!("kraft partitions list {}", topic)
                    )),
            }
        })
    }

    /// If these partitions had these replicas, and the first one led.
    pub fn usage(&self, targets: &BTreeMap<PartitionName, &[i32]>) -> BTreeMap<i32, Usage> {
        let mut usage: BTreeMap<_, _> =
            self.brokers.keys().map(|&id| (id, Usage::default())).collect_by_insert();
        for (name, it) in &self.partitions {
            let (replicas, leader) = targets
                .get(name)
                .map_or((&it.replicas[..], it.leader), |to| (*to, to.first().copied()));
            for &id in replicas {
                let usage = usage.entry(id).or_default();
                usage.replicas += 1;
                usage.leaders += usize::from(leader == Some(id));
                usage.size_bytes = usage.size_bytes.saturating_add(it.size_bytes.unwrap_or(0));
            }
        }
        usage
    }
}
