//! Nodes that the metadata counts as healthy although something shows otherwise. An ISR shrinks only after a timeout, or by a write.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use kraft_check::durability::RuleSet;
use kraft_client::{Client, Trouble, within};
use kraft_local::cluster::ordered_cuts;
use kraft_output::Gap;

use crate::brokers::PATIENCE;
use crate::cluster::Cluster;
use crate::quorum::Fetching;

#[derive(Default)]
pub(crate) struct Suspects {
    /// The evidence against each node, as a sentence.
    pub nodes: BTreeMap<i32, String>,
    /// What could not be looked at.
    pub gaps: Vec<Gap>,
}

impl Suspects {
    pub(crate) async fn find(
        client: &Client,
        cluster: &Cluster,
        fetching: Option<&Fetching>,
        without: &BTreeSet<i32>,
    ) -> Suspects {
        let mut suspects = Suspects::default();
        for (id, error) in cluster.brokers.silent() {
            suspects.add(id, format!("broker {id} does not respond ({error})"));
        }
        for id in fetching.into_iter().flat_map(|fetching| &fetching.quiet_brokers) {
            suspects.add(*id, format!("broker {id} does not fetch the metadata"));
        }
        match cluster.local.as_deref().map(ordered_cuts).transpose() {
            Ok(cuts) => {
                // A link does not matter if one of its nodes is away in any case.
                let is_fenced =
                    |id| cluster.brokers.0.contains_key(&id) && !cluster.brokers.is_active(id);
                let stays = |id| !without.contains(&id) && !is_fenced(id);
                let cuts = cuts.into_iter().flatten();
                for (one, other) in cuts.filter(|&(one, other)| stays(one) && stays(other)) {
                    let why =
                        format!("'kraft cut' has cut the link between nodes {one} and {other}");
                    [one, other].into_iter().for_each(|id| suspects.add(id, why.clone()));
                }
            }
            Err(failure) => suspects.gaps.push(Gap::new("links", failure.reason())),
        }
        if cluster.rules.set == RuleSet::Kraft {
            suspects.ask_brokers(client, cluster, without).await;
        }
        suspects
    }

    /// kraft's brokers tell of full disks, and of followers that have stopped to fetch.
    async fn ask_brokers(&mut self, client: &Client, cluster: &Cluster, without: &BTreeSet<i32>) {
        let ask = async |id| (id, within(PATIENCE, client.troubles(id)).await);
        let asked = cluster.brokers.active().filter(|id| !self.nodes.contains_key(id));
        let mut refusal = None;
        for (id, troubles) in join_all(asked.map(ask)).await {
            for trouble in troubles.map_err(|error| refusal = Some(error)).unwrap_or_default() {
                match trouble {
                    Trouble::Full { .. } => self.add(id, format!("a disk of broker {id} is full")),
                    Trouble::Silent { follower } if !without.contains(&id) => {
                        self.add(
                            follower,
                            format!("broker {follower} has stopped to fetch from broker {id}"),
                        );
                    }
                    _ => {}
                }
            }
        }
        let unknown = |error| {
            Gap::new(
                "disks",
                format!("it is unknown whether a disk is full or a link is broken: {error}"),
            )
        };
        self.gaps.extend(refusal.map(unknown));
    }

    fn add(&mut self, id: i32, evidence: String) {
        self.nodes.entry(id).or_insert(evidence);
    }
}
