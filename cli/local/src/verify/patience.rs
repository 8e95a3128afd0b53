//! How long the check waits for a cluster that recovers from a fault.

use std::time::{Duration, Instant};

use kraft_base::ledger::Ledger;
use kraft_model::NodeId;
use kraft_model::metadata::Image;
use kraft_output::{Failure, notice};

use super::snapshot::ClusterRef;
use crate::cluster::{NodeOrder, SupervisorState};

/// The time for nodes to start and for partitions to get leaders, as in `kraft wait`.
const RECOVERY: Duration = Duration::from_secs(30);
/// The same while a node is kept down: what depends on it will not recover.
const WITHOUT_A_NODE: Duration = Duration::from_secs(5);
/// The time for replicas to join the ISR again. The check does not need them, but their return can still lose records.
const REJOINING: Duration = Duration::from_secs(3);
/// After this time a person wants to know the reason.
const SILENCE: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(50);

pub(super) struct Patience<'a> {
    local: ClusterRef<'a>,
    began: Instant,
    limit: Duration,
    held: Vec<NodeId>,
    is_silent: bool,
}

impl<'a> Patience<'a> {
    pub(super) fn with(local: ClusterRef<'a>) -> Result<Patience<'a>, Failure> {
        let nodes = local.cluster.nodes.iter();
        let held =
            nodes.filter(|node| NodeOrder::read(local.dir, node) == Some(NodeOrder::StayDown));
        let held = held.map(|node| NodeId(node.id)).collect::<Vec<_>>();
        let limit = match SupervisorState::load(local.dir)?.running() {
            None => Duration::ZERO,
            Some(_) if held.is_empty() => RECOVERY,
            Some(_) => WITHOUT_A_NODE,
        };
        Ok(Patience { local, began: Instant::now(), limit, held, is_silent: true })
    }

    pub(super) fn is_over(&self) -> bool {
        self.began.elapsed() >= self.limit
    }

    /// Whether a node has just ended, or a replica of acknowledged records may soon join its ISR.
    pub(super) fn expects_replicas(&self, image: &Image, ledger: &Ledger) -> Result<bool, Failure> {
        if self.began.elapsed() >= self.limit.min(REJOINING) {
            return Ok(false);
        }
        let mut partitions = ledger.accounts.keys().filter_map(|id| image.partition(*id));
        let is_out_of_sync = partitions.any(|partition| {
            partition
                .replicas
                .iter()
                .any(|node| !partition.isr.contains(node) && !self.held.contains(node))
        });
        Ok(is_out_of_sync || SupervisorState::load(self.local.dir)?.has_just_lost_a_node())
    }

    /// Pauses before the next attempt.
    pub(super) async fn wait(&mut self, why: &str) {
        if self.is_silent && self.began.elapsed() >= SILENCE {
            notice(&format!("waiting: {why}"));
            self.is_silent = false;
        }
        tokio::time::sleep(PAUSE).await;
    }
}
