//! Takes a suspected broker out of the partitions that work without it (H3, H4).
//!
//! It is not fenced, so it goes on to serve the partitions that have no other choice.

use crate::metadata::partition::Cause;
use crate::metadata::{Ailment, Brokers, Image, Partition, Record, Topic, effective_min_isr};
use crate::{Bug, NodeId, Rules};

use super::active::Active;
use super::scope::DecisionContext;
use super::service::Step;

impl Active {
    /// The suspicion is stored first, so that no leader takes the broker back into its ISR (H5).
    pub fn suspect<R: Rules>(
        &mut self,
        scope: &DecisionContext<R>,
        broker: NodeId,
        ailment: Ailment,
        step: &mut Step<'_, R>,
    ) {
        let image = step.latest();
        // The notice comes with every tick, but only new metadata can free more partitions.
        if !image.is_active(broker) || self.spared_at.get(&broker) == Some(&image.end) {
            return;
        }
        let mut suspects = image.suspects();
        suspects.entry(broker).or_insert(ailment);
        step.append(Vec::from_iter(step.latest().record_of_suspects(&suspects)));

        let image = step.latest();
        let topics = image.topics.values();
        let records = topics.flat_map(|topic| scope.spare(image, topic, broker)).collect();
        step.append(records);
        self.spared_at.insert(broker, step.latest().end);
    }

    pub fn recovered<R: Rules>(&mut self, broker: NodeId, step: &mut Step<'_, R>) {
        self.spared_at.remove(&broker);
        let mut suspects = step.latest().suspects();
        suspects.remove(&broker);
        step.append(Vec::from_iter(step.latest().record_of_suspects(&suspects)));
    }
}

impl<R: Rules> DecisionContext<R> {
    /// The records by which the suspect leaves the ISRs of this topic that can do without it.
    fn spare(&self, image: &Image, topic: &Topic, suspect: NodeId) -> Vec<Record> {
        let min_isr = self.policy(image, topic).min_isr;
        let can_spare = |partition: &Partition| {
            let min_isr = effective_min_isr(min_isr, partition);
            if partition.leader == Some(suspect) {
                self.can_spare_leader(image, partition, suspect, min_isr)
            } else {
                partition.isr.contains(&suspect) && self.can_spare_follower(partition, min_isr)
            }
        };
        self.change_topic(image, topic, image, can_spare, Cause::Left(suspect)).collect()
    }

    /// H3: below the minimum no write would succeed, and a slow follower is better than that.
    fn can_spare_follower(&self, partition: &Partition, min_isr: usize) -> bool {
        let keeps_minimum =
            partition.isr.len() > min_isr || self.rules.injects(Bug::SpareBelowMinIsr);
        keeps_minimum && !self.rules.injects(Bug::SuspectStaysFollower)
    }

    /// H4: a working replica must have all records, and enough of them must be left to commit. These need not be in
    /// the ISR: the suspect may be the reason why they are not.
    fn can_spare_leader(
        &self,
        image: &Image,
        partition: &Partition,
        suspect: NodeId,
        min_isr: usize,
    ) -> bool {
        let works = |broker: NodeId| image.is_active(broker) && image.ailment_of(broker).is_none();
        let working = partition.replicas.iter().filter(|&&replica| works(replica)).count();
        let has_successors = working >= min_isr && partition.successor(suspect, works).is_some();
        (has_successors || self.rules.injects(Bug::HandOverToNobody))
            && !self.rules.injects(Bug::SuspectStaysLeader)
    }
}
