//! Counts the steps of a run that leave the proofs on purpose, and judges whether the run had a reason for them.

use std::collections::{BTreeMap, BTreeSet};

use crate::NodeId;
use crate::proof::Departure;

use super::partition::Policy;
use super::{Image, Record, effective_min_isr};

/// Each cluster has its own minimum in its metadata.
const NO_POLICY: Policy = Policy { min_isr: 1, unclean: false };

/// The departures of one run, and what may explain them.
#[derive(Clone, Debug, Default)]
pub struct Departures {
    counts: BTreeMap<Departure, u64>,
    /// The brokers that have lost data, or cannot know that they have not.
    lossy: BTreeSet<NodeId>,
    /// So many of them are enough to leave some partition without an eligible replica.
    lowest_min_isr: Option<usize>,
}

impl Departures {
    pub fn count(&mut self, departure: Departure) {
        *self.counts.entry(departure).or_default() += 1;
    }

    pub fn counts(&self) -> &BTreeMap<Departure, u64> {
        &self.counts
    }

    pub fn note_loss(&mut self, broker: NodeId) {
        self.lossy.insert(broker);
    }

    /// A batch of metadata, and an image that has it.
    pub fn note_batch(&mut self, records: &[Record], image: &Image) {
        for record in records {
            match record {
                Record::UnregisterBroker { broker, .. } => self.note_loss(*broker),
                // A partition that is created while brokers are down has fewer copies from the start.
                Record::Partition(new) => self.note_min_isr(new.partition.isr.len().max(1)),
                _ => {}
            }
        }
        let may_lower = |record: &Record| match record {
            Record::Config(_) | Record::Partition(_) => true,
            Record::PartitionChange(change) => change.replicas.is_some(),
            _ => false,
        };
        if !records.iter().any(may_lower) {
            return;
        }
        for topic in image.topics.values() {
            let configured = image.policy(&topic.name, NO_POLICY).min_isr;
            for partition in topic.partitions.values() {
                self.note_min_isr(effective_min_isr(configured, partition));
            }
        }
    }

    fn note_min_isr(&mut self, min_isr: usize) {
        self.lowest_min_isr = Some(self.lowest_min_isr.unwrap_or(min_isr).min(min_isr));
    }

    /// A departure that the theorem rules out for this run.
    pub fn unexplained(&self) -> Option<Departure> {
        self.counts.keys().copied().find(|departure| !self.has_reason_for(*departure))
    }

    fn has_reason_for(&self, departure: Departure) -> bool {
        let has = |departure| self.counts.contains_key(&departure);
        let has_unclean_leader =
            has(Departure::UncleanElection) || has(Departure::NoEligibleReplica);
        match departure {
            // The check of steps calls a step so only if a user has allowed it.
            Departure::UncleanElection | Departure::UncleanCancellation => true,
            Departure::NoEligibleReplica => {
                let has_enough_losses = self.lossy.len() >= self.lowest_min_isr.unwrap_or(1);
                let has_fewer_copies =
                    has(Departure::UncleanElection) || has(Departure::UncleanCancellation);
                has_enough_losses || has_fewer_copies
            }
            Departure::StandInGivesWay => has_unclean_leader,
            // One disk is enough, if it is wrong without showing it.
            Departure::LeaderLacksCommitted => has_unclean_leader || !self.lossy.is_empty(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_election_without_an_eligible_replica_needs_min_insync_replicas_losses() {
        let mut departures = Departures::default();
        departures.note_min_isr(2);
        departures.count(Departure::NoEligibleReplica);
        departures.note_loss(NodeId(1));
        departures.note_loss(NodeId(1));
        assert_eq!(departures.unexplained(), Some(Departure::NoEligibleReplica));
        departures.note_loss(NodeId(2));
        assert_eq!(departures.unexplained(), None);
    }

    #[test]
    fn no_leader_lacks_records_or_gives_way_in_a_run_without_losses_and_unclean_elections() {
        for departure in [Departure::LeaderLacksCommitted, Departure::StandInGivesWay] {
            let mut departures = Departures::default();
            departures.count(departure);
            assert_eq!(departures.unexplained(), Some(departure));
            departures.count(Departure::UncleanElection);
            assert_eq!(departures.unexplained(), None);
        }
    }
}
