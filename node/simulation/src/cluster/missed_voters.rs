//! Q13: a majority elects a leader, although one of its members has never heard of the others.

use std::ops::RangeInclusive;
use std::time::Duration;

use kraft_model::NodeId;

use super::{CLIENTS, Cluster, Failure};
use crate::clock;
use crate::shape::{DYNAMIC_CONTROLLERS, VOTERS, address};

const ELECTS: &str = "a majority of the committed voters elects a leader";

/// The time for the changes of the voters, and for the election.
const PATIENCE: Duration = Duration::from_secs(30);

/// After this time no earlier request of an administrator is left, and every voter has the last change.
const SETTLING: Duration = Duration::from_secs(4);

impl Cluster {
    /// Three voters become five while one is cut off. It returns, and the two other old ones are cut off.
    pub(super) fn miss_new_voters(&mut self) -> Result<(), Failure> {
        let result = self.elect_with_new_voters();
        self.network.heal();
        self.workload.borrow_mut().wanted_voters = None;
        result
    }

    fn elect_with_new_voters(&mut self) -> Result<(), Failure> {
        if !self.change_voters_to(VOTERS)? {
            return Ok(());
        }
        let away = self.random.u8(VOTERS);
        self.isolate(away);
        // Otherwise the administrators would keep asking its broker.
        self.network.block(address(CLIENTS), address(away));
        self.network.break_connections(address(CLIENTS), address(away));
        let has_leader = |cluster: &Cluster| cluster.judge.has_working_leader(NodeId(away.into()));
        self.wait_until("a node that is cut off gives up its leader", PATIENCE, |cluster| {
            has_leader(cluster).then(|| format!("node {away}"))
        })?;
        if !self.change_voters_to(DYNAMIC_CONTROLLERS)? {
            return Ok(());
        }
        tracing::info!(away, "returns, and has missed the new voters");
        self.network.heal();
        VOTERS.filter(|id| *id != away).for_each(|id| self.isolate(id));
        self.wait_until(ELECTS, PATIENCE, |cluster| {
            (!has_leader(cluster)).then(|| format!("node {away} and the new voters have none"))
        })?;
        *self.workload.borrow_mut().done.entry("elections with missed voters").or_default() += 1;
        Ok(())
    }

    /// Returns whether exactly these controllers have become the voters. An earlier fault can prevent that.
    fn change_voters_to(&mut self, ids: RangeInclusive<u8>) -> Result<bool, Failure> {
        let wanted: Vec<NodeId> = ids.map(|id| NodeId(id.into())).collect();
        self.workload.borrow_mut().wanted_voters = Some(wanted.clone());
        let has_them = |cluster: &Cluster| {
            let voters = cluster.judge.voters();
            let is_voter = |id| cluster.judge.key(id).is_some_and(|key| voters.contains(&key));
            voters.len() == wanted.len() && wanted.iter().copied().all(is_voter)
        };
        let end = clock::elapsed() + PATIENCE;
        while !has_them(self) && clock::elapsed() < end {
            self.run_for(Duration::from_millis(100))?;
        }
        self.run_for(SETTLING)?;
        Ok(has_them(self))
    }
}
