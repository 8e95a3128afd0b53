//! What becomes of a cluster as it is today when some nodes go away: of each partition, and of the quorum.

use std::collections::{BTreeMap, BTreeSet};

use kraft_admin::system::Fact;
use kraft_check::durability::{Minimum, RuleSet, Service, Today};
use kraft_client::{Client, PartitionMetadata, PartitionName, TopicMetadata};
use kraft_model::NodeId;
use kraft_model::inline::Nodes;
use kraft_model::metadata::{Partition, effective_min_isr};
use kraft_output::{Failure, Gap, list, visible};

use crate::cluster::Cluster;
use crate::quorum::{Fetching, Quorum};
use crate::survey::{Doubt, doubt_about};
use crate::suspects::Suspects;

/// The partitions in one response about eligible leader replicas.
const PAGE: i32 = 2000;

/// The eligible leader replicas of the partitions that have any.
type Elrs = BTreeMap<PartitionName, Vec<i32>>;

pub struct Outage {
    /// The nodes that go away.
    pub without: BTreeSet<i32>,
    pub partitions: Vec<PartitionOutage>,
    /// `None` if the voters are unknown.
    pub quorum: Option<QuorumOutage>,
    pub rules: RuleSet,
    /// The rules are those that the cluster has shown.
    pub knows_rules: bool,
    /// Why it is not certain that writes go on, even if nothing stops them.
    pub unknowns: Vec<Gap>,
    /// Why a record may be lost with fewer faults than the partitions' minimums say.
    pub gaps_of_losses: Vec<Gap>,
    pub warnings: Vec<String>,
}

pub struct PartitionOutage {
    pub name: PartitionName,
    /// Its topic was not asked for.
    pub is_added: bool,
    pub min_isr: i32,
    pub isr: Vec<i32>,
    pub isr_after: Vec<i32>,
    pub effect: Option<Effect>,
    /// What a loss takes after the outage.
    pub minimum: Minimum,
    pub doubt: Option<Doubt>,
}

/// The worst comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Effect {
    UncleanElection,
    NoLeader,
    NotEnoughReplicas,
    /// It takes no writes today. The nodes that go away are not in its ISR, or may be what holds it up.
    AlreadyStopped,
    /// Writes go on, until one more member of the ISR fails.
    NoMargin,
}

pub struct QuorumOutage {
    pub voters: BTreeSet<i32>,
    /// Those that run, have caught up, and do not go away.
    pub remaining: BTreeSet<i32>,
}

impl Effect {
    /// Whether it forbids the outage.
    pub fn is_harm(self) -> bool {
        self < Effect::AlreadyStopped
    }
}

impl PartitionOutage {
    fn is_harmed(&self) -> bool {
        self.effect.is_some_and(Effect::is_harm)
    }
}

impl QuorumOutage {
    pub fn stays(&self) -> bool {
        2 * self.remaining.len() > self.voters.len()
    }
}

impl Outage {
    /// Each of the `names` is the id of a node, or a rack.
    pub async fn of(
        client: &Client,
        cluster: &Cluster,
        names: &[String],
    ) -> Result<Outage, Failure> {
        let mut outage = Outage {
            without: BTreeSet::new(),
            partitions: Vec::new(),
            quorum: None,
            rules: cluster.rules.set,
            knows_rules: cluster.rules.is_known,
            unknowns: cluster.hidden_topics.iter().cloned().chain(cluster.quorum.gap()).collect(),
            gaps_of_losses: cluster.gaps.clone(),
            warnings: cluster.warnings.clone(),
        };
        for name in names {
            outage.take_away(cluster, name.trim())?;
        }
        let elrs = outage.read_elrs(client, cluster).await;
        outage.partitions = partitions_without(cluster, &elrs, &outage.without)?;
        outage.unknowns.extend(min_isr_warning(cluster)?.map(|what| Gap::new("min-isr", what)));
        let fetching = outage.watch_quorum(client, cluster).await;
        let suspects = Suspects::find(client, cluster, fetching.as_ref(), &outage.without).await;
        outage.weigh(cluster, &elrs, suspects)?;
        let fenced =
            Vec::from_iter(cluster.brokers.0.keys().filter(|&&id| !cluster.brokers.is_active(id)));
        if !fenced.is_empty() {
            outage.warnings.push(format!("fenced already: broker {}", list(fenced)));
        }
        Ok(outage)
    }

    pub fn does_harm(&self) -> bool {
        self.partitions.iter().any(PartitionOutage::is_harmed)
            || self.quorum.as_ref().is_some_and(|quorum| !quorum.stays())
    }

    /// The suspects leave no verdict.
    fn weigh(&mut self, cluster: &Cluster, elrs: &Elrs, suspects: Suspects) -> Result<(), Failure> {
        let Suspects { mut nodes, gaps } = suspects;
        self.unknowns.extend(gaps);
        nodes.retain(|id, _| !self.without.contains(id));
        if nodes.is_empty() {
            return Ok(());
        }
        let gone = BTreeSet::from_iter(self.without.iter().chain(nodes.keys()).copied());
        let loses_quorum =
            self.quorum.as_ref().is_some_and(|QuorumOutage { voters, remaining }| {
                !QuorumOutage { voters: voters.clone(), remaining: remaining - &gone }.stays()
            });
        let evidence = Vec::from_iter(BTreeSet::from_iter(nodes.into_values())).join("; ");
        let gap = if loses_quorum
            || partitions_without(cluster, elrs, &gone)?.iter().any(PartitionOutage::is_harmed)
        {
            Gap::new(
                "failing-nodes",
                format!("writes depend on nodes that may have failed already: {evidence}"),
            )
        } else {
            Gap::new(
                "stall",
                format!(
                    "writes may stall until the ISRs have shrunk, and the margins may be smaller: {evidence}"
                ),
            )
        };
        self.unknowns.push(gap.next(
            "fix that, then run the command again; 'kraft health' says more about the nodes",
        ));
        Ok(())
    }

    fn take_away(&mut self, cluster: &Cluster, name: &str) -> Result<(), Failure> {
        let (brokers, limits) = (&cluster.brokers, cluster.quorum.limits(&cluster.brokers));
        let partitions = cluster.topics.values().flat_map(|topic| &topic.partitions);
        let replicas = partitions.flat_map(|partition| &partition.replicas);
        let nodes = BTreeSet::from_iter(brokers.0.keys().chain(&limits.voters).chain(replicas));
        let node =
            name.strip_prefix("node:").unwrap_or(name).parse().ok().filter(|id| nodes.contains(id));
        let rack = name.strip_prefix("rack:").unwrap_or(name);
        let in_rack = nodes
            .iter()
            .map(|id| **id)
            .filter(|&id| cluster.quorum.rack_of(id, brokers) == Some(rack));
        match (node, Vec::from_iter(in_rack)) {
            (Some(id), in_rack) if in_rack.is_empty() => _ = self.without.insert(id),
            (Some(_), _) => {
                return Err(Failure::usage(format!("both a node and a rack are called {name}"))
                    .next(format!("use --without node:{name}, or --without rack:{name}")));
            }
            (None, in_rack) if in_rack.is_empty() => {
                let racks = BTreeSet::from_iter(brokers.0.values().flat_map(|broker| &broker.rack));
                let racks = if racks.is_empty() { "none".to_owned() } else { list(racks) };
                return Err(Failure::new(visible(&format!(
                    "the cluster has no node or rack '{name}'"
                )))
                .next(visible(&format!("its nodes: {}; its racks: {racks}", list(nodes)))));
            }
            (None, in_rack) => {
                self.without.extend(in_rack);
                self.unknowns
                    .extend(limits.gap_of_racks().filter(|gap| !self.unknowns.contains(gap)));
            }
        }
        Ok(())
    }

    /// Only partitions with replicas outside the ISR can have an ELR.
    async fn read_elrs(&mut self, client: &Client, cluster: &Cluster) -> Elrs {
        let is_short =
            |partition: &PartitionMetadata| partition.isr.len() < partition.replicas.len();
        let short = cluster.topics.values().filter(|topic| topic.partitions.iter().any(is_short));
        let names = Vec::from_iter(short.map(|topic| topic.name.as_str()));
        if names.is_empty() || self.rules == RuleSet::KafkaWithoutElr {
            return BTreeMap::new();
        }
        let found = client.eligible_leaders(&names, PAGE).await.unwrap_or_else(|error| {
            let what = "the eligible leader replicas cannot be read, so only the ISR counts";
            self.warnings.push(format!("{what}: {error}"));
            BTreeMap::new()
        });
        found.into_iter().map(|(name, eligible)| (name, eligible.current)).collect()
    }

    async fn watch_quorum(&mut self, client: &Client, cluster: &Cluster) -> Option<Fetching> {
        let (voters, watched) = match &cluster.quorum {
            Quorum::NotShown | Quorum::Unreadable(_) => return None,
            Quorum::Voters(voters) => (
                BTreeSet::from_iter(voters.keys().copied()),
                Fetching::watch(client, &cluster.brokers).await,
            ),
        };
        match &watched {
            Ok(fetching) => {
                let remaining = &fetching.voters - &self.without;
                self.quorum = Some(QuorumOutage { voters, remaining });
            }
            Err(error) => self
                .unknowns
                .push(Gap::new("controllers", format!("the quorum cannot be described: {error}"))),
        }
        watched.ok()
    }
}

/// Names a partition of which it is unknown whether it takes any write.
fn min_isr_warning(cluster: &Cluster) -> Result<Option<String>, Failure> {
    for topic in cluster.topics.values() {
        for partition in &topic.partitions {
            let settings = cluster.settings(topic, partition, &partition.replicas)?;
            if cluster.rules.refuse_writes(&settings) == Fact::CannotTell {
                return Ok(Some(format!(
                    "{}/{} has fewer replicas than min.insync.replicas, so this system may refuse every write, as Kafka before 3.7 does",
                    topic.name, partition.index
                )));
            }
        }
    }
    Ok(None)
}

fn partitions_without(
    cluster: &Cluster,
    elrs: &Elrs,
    gone: &BTreeSet<i32>,
) -> Result<Vec<PartitionOutage>, Failure> {
    let (gone, mut all) = (Vec::from_iter(gone.iter().copied().map(NodeId)), Vec::new());
    for topic in cluster.topics.values() {
        for partition in &topic.partitions {
            let elr = elrs.get(&(topic.name.clone(), partition.index));
            all.push(of_partition(cluster, topic, partition, elr, &gone)?);
        }
    }
    Ok(all)
}

fn of_partition(
    cluster: &Cluster,
    topic: &TopicMetadata,
    shown: &PartitionMetadata,
    elr: Option<&Vec<i32>>,
    gone: &[NodeId],
) -> Result<PartitionOutage, Failure> {
    let settings = cluster.settings(topic, shown, &shown.replicas)?;
    let replicas = settings.brokers();
    let among =
        |ids: &[i32]| Nodes::from_iter(replicas.iter().copied().filter(|id| ids.contains(&id.0)));
    let moving = cluster.move_of(topic, shown);
    let partition = Partition {
        replicas,
        isr: among(&shown.isr),
        elr: elr.map(|ids| among(ids)).unwrap_or_default(),
        adding: moving.map(|moving| among(&moving.adding)).unwrap_or_default(),
        removing: moving.map(|moving| among(&moving.removing)).unwrap_or_default(),
        leader: shown.leader.map(NodeId),
        ..Partition::default()
    };
    let mut active = replicas;
    active.retain(|id| cluster.brokers.is_active(id.0));
    let today = Today { partition, active };
    let after = today.without(&settings, gone);
    let may_resume = !gone.is_empty()
        && today.service(&settings) == Service::NotEnoughReplicas
        && after.active.len() >= effective_min_isr(settings.min_isr, &after.partition);
    let is_concerned = gone.is_empty() || partition.isr.iter().any(|id| gone.contains(id));
    let service = match after.service(&settings) {
        Service::Writes { .. } if cluster.rules.refuse_writes(&settings) == Fact::Yes => {
            Service::NotEnoughReplicas
        }
        service => service,
    };
    let effect = match service {
        Service::Writes { margin: 0 } if is_concerned => Some(Effect::NoMargin),
        Service::Writes { .. } => None,
        _ if !is_concerned => Some(Effect::AlreadyStopped),
        Service::UncleanLeader => Some(Effect::UncleanElection),
        Service::NoLeader => Some(Effect::NoLeader),
        Service::NotEnoughReplicas if may_resume => Some(Effect::AlreadyStopped),
        Service::NotEnoughReplicas => Some(Effect::NotEnoughReplicas),
    };
    Ok(PartitionOutage {
        name: (topic.name.clone(), shown.index),
        is_added: cluster.added.contains(&topic.name),
        min_isr: settings.min_isr,
        isr: shown.isr.clone(),
        isr_after: after.partition.isr.iter().map(|id| id.0).collect(),
        effect,
        minimum: after.minimum(&settings),
        doubt: doubt_about(cluster, shown).filter(|&doubt| doubt == Doubt::UnknownRack),
    })
}
