//! How the state of a replica's log changes its partition (D1 to D4).

use crate::metadata::{Finding, Partition};
use crate::{Bug, NodeId, Rules};

use super::{Brokers, Cause, Election};

/// The state of one log when its broker registers again.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Restart {
    /// The broker has all that its last process acknowledged, unless its disks say otherwise (L6).
    pub is_intact: bool,
    /// The broker has found the log, and no sign of a loss in it.
    pub has_log: bool,
    /// The broker has found a loss in any of its logs, or has lost a disk.
    pub has_any_loss: bool,
    /// The broker's disk is an older copy.
    pub is_rolled_back: bool,
}

impl Restart {
    /// D1: a loss belongs to a partition. A log that is missing without a trace may never have been created. Another
    /// replica is the safer choice then, if there is one.
    pub fn cause(self, broker: NodeId, partition: &Partition, rules: impl Rules) -> Cause {
        let is_lost = self.has_any_loss && (!self.has_log || rules.injects(Bug::LossOfWholeBroker));
        let is_missing = self.is_intact && !self.has_log && !rules.injects(Bug::MissingLogCounts);
        if is_lost || ((is_missing || self.is_rolled_back) && partition.replicas.len() > 1) {
            Cause::LostLog(broker)
        } else if self.is_intact && !self.is_rolled_back {
            Cause::Left(broker)
        } else {
            Cause::LostTail(broker)
        }
    }
}

/// The consequence of a report that `sender` has made in the partition's present leader epoch.
pub fn reported(
    partition: &Partition,
    sender: NodeId,
    finding: Finding,
    brokers: &impl Brokers,
) -> Option<Cause> {
    let leads = partition.leader == Some(sender);
    let give_way = || {
        let successor = partition.successor(sender, |node| brokers.is_active(node));
        successor.map(|_| Cause::Left(sender))
    };
    match finding {
        Finding::Lacks { holder, epoch } if leads => {
            let is_there = partition.replicas.contains(&holder)
                && brokers.is_active(holder)
                && brokers.epoch(holder) == Some(epoch);
            Some(Cause::Resigned { successor: if is_there { holder } else { sender } })
        }
        Finding::Damaged if leads => give_way(),
        Finding::Full if partition.isr.contains(&sender) => give_way(),
        Finding::Offline if partition.depends_on(sender) => Some(Cause::LostLog(sender)),
        Finding::Ends(_) | Finding::Offline if partition.leader.is_none() => {
            Some(Cause::Elect(Election::Online))
        }
        _ => None,
    }
}

impl Partition {
    /// Whether the broker is in the ISR or ELR, or the last known leader.
    pub fn depends_on(&self, broker: NodeId) -> bool {
        [&self.isr, &self.elr, &self.last_known_elr].iter().any(|nodes| nodes.contains(&broker))
    }

    /// A replica that a clean election could choose in place of `leader`.
    pub(crate) fn successor(
        &self,
        leader: NodeId,
        is_active: impl Fn(NodeId) -> bool,
    ) -> Option<NodeId> {
        let mut electable = self.isr.iter().chain(self.elr.iter()).copied();
        electable.find(|&node| node != leader && is_active(node))
    }
}
