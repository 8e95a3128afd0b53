//! Checks the result of each decision against the steps of `model/proofs/replication` ([`crate::proof`]).
//!
//! In the proof a step is the difference between two versions of the metadata, and so it is here: each batch is replayed, and
//! the partitions before and after it are compared. So it does not matter which code has made a record, or has left one out.
//! What a step may do follows from the request alone.

use std::collections::BTreeMap;

use crate::inline::Nodes;
use crate::metadata::partition::proof::{Circumstances, check_change, check_registration};
use crate::metadata::partition::{Brokers, Policy};
use crate::metadata::{
    BrokerRegistration, ElectionType, Finding, Image, Inventory, Partition, Record, Request, Topic,
};
use crate::{NodeId, Offset, Rules, TopicPartition};

use super::ControllerDefaults;
use super::service::Step;

/// A decision that is about to be made.
pub(super) struct Decision<'a> {
    before: Image,
    /// The number of earlier effects in the step's list.
    earlier_effects: usize,
    default_policy: Policy,
    occasion: Occasion<'a>,
}

/// What the request tells the controller.
#[derive(Default)]
struct Occasion<'a> {
    /// The members of a proposal, or the successor in a resignation.
    named: BTreeMap<TopicPartition, Nodes>,
    /// The replicas that report their logs as offline.
    offline: BTreeMap<TopicPartition, NodeId>,
    unregistered: Option<NodeId>,
    new_process: Option<NewProcess<'a>>,
    orders_unclean_election: bool,
}

/// A process that asks for the place of its broker's last one.
struct NewProcess<'a> {
    broker: NodeId,
    /// It has all that the last process has acknowledged, as far as it knows, and the metadata that this has reported.
    continues_last: bool,
    /// It has found damage, or lacks a directory.
    has_any_loss: bool,
    logs: Option<&'a Inventory>,
}

impl<'a> Decision<'a> {
    /// Call this before a decision without a request. `None` if steps are not checked.
    pub(super) fn begin<R: Rules>(
        defaults: &ControllerDefaults,
        step: &Step<'_, R>,
    ) -> Option<Decision<'a>> {
        if !step.rules().checks_steps() {
            return None;
        }
        Some(Decision {
            before: step.latest().clone(),
            earlier_effects: step.effect_count(),
            default_policy: Policy {
                min_isr: defaults.min_insync_replicas,
                unclean: defaults.unclean_leader_election,
            },
            occasion: Occasion::default(),
        })
    }

    /// `replayed` has the end of the metadata that each broker has reported.
    pub(super) fn of_request(
        mut self,
        request: &'a Request,
        replayed: &BTreeMap<NodeId, Offset>,
    ) -> Decision<'a> {
        let occasion = &mut self.occasion;
        match request {
            Request::OfClient(of_client) => return self.of_request(&of_client.request, replayed),
            Request::AlterPartition(asked) => {
                for proposal in &asked.partitions {
                    occasion.named.entry(proposal.id).or_insert(proposal.isr);
                }
            }
            Request::ReportLogs(asked) => {
                for report in &asked.reports {
                    match report.finding {
                        Finding::Lacks { holder, .. } => {
                            occasion.named.entry(report.id).or_default().insert(holder);
                        }
                        Finding::Offline => {
                            occasion.offline.insert(report.id, asked.broker);
                        }
                        Finding::Ends(_) | Finding::Damaged | Finding::Full => {}
                    }
                }
            }
            Request::UnregisterBroker { broker } => occasion.unregistered = Some(*broker),
            Request::RegisterBroker(asked) => {
                occasion.new_process = NewProcess::of(&self.before, asked, None, replayed);
            }
            Request::RegisterWithLogs(asked, logs) => {
                occasion.new_process = NewProcess::of(&self.before, asked, Some(logs), replayed);
            }
            Request::ElectLeaders(asked) => {
                occasion.orders_unclean_election = asked.kind == ElectionType::Unclean;
            }
            _ => {}
        }
        self
    }

    /// Call this after the decision.
    pub(super) fn check<R: Rules>(self, step: &Step<'_, R>) {
        let last = step.latest();
        let mut before = self.before.clone();
        for batch in step.batches_since(self.earlier_effects) {
            if before.end.plus(batch.len() as i64) == last.end {
                return self.check_batch(&before, last, batch, last);
            }
            let mut after = before.clone();
            let is_replayed = batch.iter().all(|record| after.replay(after.end, record).is_ok());
            debug_assert!(is_replayed, "the controller has replayed the same records");
            self.check_batch(&before, &after, batch, last);
            before = after;
        }
    }

    /// `last` is the image after the whole decision. A broker's own record may come in a later batch than its consequences.
    fn check_batch(&self, before: &Image, after: &Image, batch: &[Record], last: &Image) {
        let is_registration =
            batch.iter().any(|record| matches!(record, Record::RegisterBroker(_)));
        let is_configuration = batch.iter().any(|record| matches!(record, Record::Config(_)));
        if is_registration || is_configuration {
            // These also concern the partitions that have stayed the same.
            for topic in after.topics.values() {
                self.check_topic(before, after, topic, last, is_registration);
            }
        } else {
            for topic in before.topics.changes(&after.topics).filter_map(|(_, _, now)| now) {
                self.check_topic(before, after, topic, last, false);
            }
        }
    }

    fn check_topic(
        &self,
        before: &Image,
        after: &Image,
        topic: &Topic,
        last: &Image,
        is_registration: bool,
    ) {
        let policy = after.policy(&topic.name, self.default_policy);
        for (id, now) in topic.numbered() {
            let was = before.partition(id).unwrap_or(now);
            let lossy = self.occasion.lossy(id, was);
            let circumstances = Circumstances {
                policy,
                named: self.occasion.named.get(&id).copied().unwrap_or_default(),
                lossy,
                orders_unclean_election: self.occasion.orders_unclean_election,
                can_lead: &|broker| last.is_active(broker),
            };
            check_change(was, now, &circumstances);
            if is_registration && let Some(process) = &self.occasion.new_process {
                check_registration(process.broker, lossy.is_some(), policy, was, now);
            }
        }
    }
}

impl Occasion<'_> {
    /// The broker whose log of this partition may lack records that it has acknowledged.
    fn lossy(&self, id: TopicPartition, partition: &Partition) -> Option<NodeId> {
        match &self.new_process {
            Some(process) if process.has_lost_records(id, partition) => Some(process.broker),
            Some(_) => None,
            None => self.unregistered.or(self.offline.get(&id).copied()),
        }
    }
}

impl<'a> NewProcess<'a> {
    /// `None` for a broker's first process, and for a repeated registration.
    fn of(
        image: &Image,
        asked: &BrokerRegistration,
        logs: Option<&'a Inventory>,
        replayed: &BTreeMap<NodeId, Offset>,
    ) -> Option<NewProcess<'a>> {
        let last = image.broker(asked.broker)?;
        let lacks_directory = last.directories.iter().any(|id| !asked.directories.contains(id));
        if last.incarnation == asked.incarnation && !lacks_directory {
            return None;
        }
        let is_older_copy = match (logs, replayed.get(&asked.broker)) {
            (Some(logs), Some(reported)) => logs.metadata_end < *reported,
            _ => false,
        };
        Some(NewProcess {
            broker: asked.broker,
            continues_last: asked.previous_epoch == last.epoch && !is_older_copy,
            has_any_loss: asked.damaged || lacks_directory,
            logs,
        })
    }

    fn has_lost_records(&self, id: TopicPartition, partition: &Partition) -> bool {
        let lacks_log = match self.logs {
            // D1: the only replica of a partition may not have created its log yet.
            Some(logs) => !logs.has(id) && (self.has_any_loss || partition.replicas.len() > 1),
            None => self.has_any_loss,
        };
        lacks_log || !self.continues_last
    }
}
