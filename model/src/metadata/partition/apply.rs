//! Applies a change record to a partition (P2). Only this changes epochs.

use crate::inline::Nodes;
use crate::metadata::{Partition, PartitionChange};

impl Partition {
    /// The replicas after the running reassignment, if there is one.
    pub fn target(&self) -> Nodes {
        self.replicas.without(&self.removing)
    }

    /// Applies `change`. It raises the partition epoch by one, and also the leader epoch if the
    /// record contains a leader, even the present one. Returns `None` and changes nothing if there
    /// is no next epoch.
    pub fn apply(&mut self, change: &PartitionChange) -> Option<()> {
        let partition_epoch = self.partition_epoch.next()?;
        let leader_epoch = match change.leader {
            Some(_) => self.leader_epoch.next()?,
            None => self.leader_epoch,
        };
        set(&mut self.replicas, change.replicas);
        set(&mut self.isr, change.isr);
        set(&mut self.removing, change.removing);
        set(&mut self.adding, change.adding);
        set(&mut self.leader, change.leader);
        set(&mut self.recovering, change.recovering);
        set(&mut self.elr, change.elr);
        set(&mut self.last_known_elr, change.last_known_elr);
        self.partition_epoch = partition_epoch;
        self.leader_epoch = leader_epoch;
        Some(())
    }

    /// Gives each broker a new id, and sorts all lists of brokers. For the symmetry of a model.
    #[cfg(feature = "check")]
    pub fn rename(&mut self, new: &dyn Fn(crate::NodeId) -> crate::NodeId) {
        let Partition { replicas, isr, elr, last_known_elr, removing, adding, leader, .. } = self;
        *leader = leader.map(new);
        for list in [replicas, isr, elr, last_known_elr, removing, adding] {
            list.iter_mut().for_each(|broker| *broker = new(*broker));
            list.sort_unstable();
        }
    }

    /// Whether a reassignment is in progress (P7).
    pub fn is_reassigning(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }
}

fn set<T>(field: &mut T, value: Option<T>) {
    if let Some(value) = value {
        *field = value;
    }
}
