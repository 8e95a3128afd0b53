//! Fencing a broker (B4).

use std::sync::Arc;

use crate::metadata::partition::Cause;
use crate::metadata::{Broker, Fenced, Image, Partition, Record, ShrinkReason};
use crate::{NodeId, Rules};

use super::scope::DecisionContext;
use super::service::Step;

impl<R: Rules> DecisionContext<R> {
    /// Fences a broker that is not fenced yet.
    pub(crate) fn fence_broker(
        &self,
        broker: NodeId,
        reason: ShrinkReason,
        step: &mut Step<'_, R>,
    ) {
        let registered = step.latest().broker(broker).filter(|broker| !broker.fenced);
        let Some(registered) = registered else { return };
        let records = self.fence(step.latest(), registered);
        step.append(records);
        step.report(Fenced { broker, reason });
    }

    /// The bug that B3 forbids: fences two brokers with decisions based on the same image.
    pub(crate) fn fence_two(&self, broker: NodeId, step: &mut Step<'_, R>) {
        let image = step.latest();
        let is_other = |it: &&Arc<Broker>| !it.fenced && it.id != broker;
        let other = image.brokers.values().find(is_other);
        let both = image.brokers.get(&broker).filter(|it| !it.fenced).into_iter().chain(other);
        let records = both.flat_map(|it| self.fence(image, it)).collect();
        step.append(records);
    }

    /// The partitions change first, then the registration.
    fn fence(&self, image: &Image, broker: &Broker) -> Vec<Record> {
        let mut records = self.leave_isrs(image, broker.id);
        records.push(broker.change(Some(true), None));
        records
    }

    /// Removes the broker from every ISR. It then leads no partition.
    pub(crate) fn leave_isrs(&self, image: &Image, broker: NodeId) -> Vec<Record> {
        let is_member = |it: &Partition| it.isr.contains(&broker);
        self.change_all(image, image, &is_member, Cause::Left(broker)).collect()
    }
}
