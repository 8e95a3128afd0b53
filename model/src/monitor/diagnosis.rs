//! Which broker is to blame for the delays in the reports of one tick (H2).

use std::collections::{BTreeMap, BTreeSet};

use crate::collect::CollectByInsert;
use crate::metadata::{Ailment, Brokers, Image};
use crate::{Bug, NodeId, Rules};

use super::pulse::{Delay, DiskReport, Report};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Condition {
    Works,
    /// It was blamed for a broken link, but the other end has turned out to be the cause.
    Exonerated,
    Broken(Ailment),
    /// It has delays, or there are not enough witnesses.
    Unclear,
}

pub(super) struct Diagnosis<'a, R> {
    rules: R,
    image: &'a Image,
    /// Of the controller, and of the nodes that it hears in time.
    reports: BTreeMap<NodeId, &'a Report>,
    /// The controller and the active brokers.
    members: BTreeSet<NodeId>,
    /// The controller, and brokers that it hears. They all hear each other in time.
    witnesses: BTreeSet<NodeId>,
}

impl<'a, R: Rules> Diagnosis<'a, R> {
    pub(super) fn new(
        rules: R,
        image: &'a Image,
        controller: NodeId,
        reports: BTreeMap<NodeId, &'a Report>,
    ) -> Diagnosis<'a, R> {
        let brokers = image.active_brokers().map(|broker| broker.id);
        let members: BTreeSet<NodeId> = brokers.chain([controller]).collect_by_insert();
        let witnesses = members.clone();
        let mut diagnosis = Diagnosis { rules, image, reports, members, witnesses };
        while let Some(broker) = diagnosis.most_doubtful_witness(controller) {
            diagnosis.witnesses.remove(&broker);
        }
        diagnosis
    }

    /// The broker with the most delayed links to the remaining witnesses. If two have only their common link, either could go:
    /// then it is the one that is suspected already, or that the controller does not hear.
    fn most_doubtful_witness(&self, controller: NodeId) -> Option<NodeId> {
        let mut links = BTreeSet::new();
        for (&reporter, report) in &self.reports {
            let delayed = report.delayed.iter().map(|&(node, _)| node);
            links.extend(delayed.map(|node| (node.min(reporter), node.max(reporter))));
        }
        let mut delayed_links: BTreeMap<NodeId, usize> = BTreeMap::new();
        for (one, other) in links {
            if self.witnesses.contains(&one) && self.witnesses.contains(&other) {
                *delayed_links.entry(one).or_default() += 1;
                *delayed_links.entry(other).or_default() += 1;
            }
        }
        delayed_links.remove(&controller);
        let doubt = |&(broker, links): &(NodeId, usize)| {
            let is_suspected = self.image.ailment_of(broker).is_some();
            (links, !self.reports.contains_key(&broker), is_suspected)
        };
        delayed_links.into_iter().max_by_key(doubt).map(|(broker, _)| broker)
    }

    /// The worse of what the two ends report.
    fn delay_between(&self, one: NodeId, other: NodeId) -> Option<Delay> {
        let reported = |by: NodeId, of: NodeId| self.reports.get(&by)?.delay_of(of);
        reported(one, other).max(reported(other, one))
    }

    fn disk_of(&self, node: NodeId) -> DiskReport {
        self.reports.get(&node).map_or(DiskReport::Untested, |report| report.disk)
    }

    /// Whether these nodes are enough to speak against another: two at least, and most of those that are not suspected.
    fn are_enough(&self, witnesses: usize) -> bool {
        let is_unsuspected = |node: &&NodeId| self.image.ailment_of(**node).is_none();
        let unsuspected = self.members.iter().filter(is_unsuspected).count();
        (witnesses >= 2 && 2 * witnesses > unsuspected)
            || self.rules.injects(Bug::SuspectWithoutWitnesses)
    }

    pub(super) fn condition_of(&self, broker: NodeId) -> Condition {
        if !self.image.is_active(broker) {
            return Condition::Unclear;
        }
        if !self.witnesses.contains(&broker) {
            return self.ailment_of_links(broker).map_or(Condition::Unclear, Condition::Broken);
        }
        match (self.disk_of(broker), self.image.ailment_of(broker)) {
            (DiskReport::Delayed(Delay::Overdue), _) if self.are_other_disks_quick() => {
                Condition::Broken(Ailment::Disk)
            }
            (DiskReport::Delayed(_), _) => Condition::Unclear,
            (DiskReport::Untested, Some(Ailment::Disk)) => Condition::Unclear,
            (_, Some(Ailment::Links)) if self.has_link_to_new_culprit(broker) => {
                Condition::Exonerated
            }
            _ => Condition::Works,
        }
    }

    /// A broker that only the controller misses holds up no write, so it keeps its whole session.
    fn ailment_of_links(&self, broker: NodeId) -> Option<Ailment> {
        let delay_to = |witness: &NodeId| self.delay_between(broker, *witness);
        let mut other_brokers = self.witnesses.iter().filter(|node| self.image.is_active(**node));
        let is_missed = other_brokers.any(|witness| delay_to(witness) == Some(Delay::Overdue));
        if !is_missed || !self.are_enough(self.witnesses.len()) {
            return None;
        }
        let is_silent = self.witnesses.iter().all(|witness| delay_to(witness).is_some());
        Some(if is_silent { Ailment::Silent } else { Ailment::Links })
    }

    fn are_other_disks_quick(&self) -> bool {
        let quick = self.witnesses.iter().filter(|node| self.disk_of(**node) == DiskReport::Quick);
        self.are_enough(quick.count()) && !self.rules.injects(Bug::IgnoreHangingSyncs)
    }

    fn has_link_to_new_culprit(&self, broker: NodeId) -> bool {
        let is_new_culprit = |other: &&NodeId| {
            self.image.ailment_of(**other).is_none() && self.ailment_of_links(**other).is_some()
        };
        let mut culprits = self.members.difference(&self.witnesses).filter(is_new_culprit);
        culprits.any(|culprit| self.delay_between(broker, *culprit).is_some())
    }
}
