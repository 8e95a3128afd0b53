//! The committed metadata: every node replays the same, and replicas with all records stay electable.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::coordinator::Fold;
use kraft_model::invariant::{metadata as invariant, replica as data};
use kraft_model::metadata::partition::Policy;
use kraft_model::metadata::{Departures, Image, IsrProposal, Partition, Record, ResourceKind};
use kraft_model::{BrokerEpoch, NodeId, Offset, TopicId, TopicPartition};

use super::verdict::{Verdict, Violation, ensure};

const SAME_IMAGE: &str = "an image contains exactly the committed records";
const VALID: &str = "a controller's latest image is valid";
const FINISHED: &str = "a reassignment completes with min.insync.replicas in the ISR";
const ENOUGH: &str = "replicas are removed only if enough others have every record";
const STAY: &str = "replicas stay electable while the ISR is below min.insync.replicas";
const ACCEPTED: &str = "an accepted ISR proposal is committed";
const SEEN: &str = "a new ISR member has the broker epoch that its leader saw";
const MOVED: &str = "the balancer lowers no ISR, and leaves an operator's reassignment alone";
const STOPS: &str = "a broker that may stop is fenced and leads no partition";

/// `min.insync.replicas` of the simulated nodes.
const DEFAULT: Policy = Policy { min_isr: 2, unclean: false };

#[derive(Default)]
pub(super) struct Metadata {
    /// All committed metadata.
    pub image: Image,
    /// The image after each batch, by its end.
    images: BTreeMap<Offset, Image>,
    /// The records of each batch.
    records: BTreeMap<Offset, Vec<Record>>,
    /// Partitions that an unclean election allows to lose records.
    pub unclean: BTreeSet<TopicPartition>,
    /// Topics with an election outside ISR and ELR.
    pub recovered: BTreeSet<TopicId>,
    /// Brokers that have had a reason to report a loss. The replicas of all others stay electable when they register.
    pub may_report_loss: BTreeSet<NodeId>,
    /// Brokers that may go on without a log directory (D4), until they register again.
    pub with_failed_directory: BTreeSet<NodeId>,
    /// The replicas whose brokers have created their logs. The others are not electable after a restart (D1).
    pub created: BTreeSet<(NodeId, TopicPartition)>,
    /// Broker epochs that were fenced after they had been active.
    fenced: BTreeSet<(NodeId, BrokerEpoch)>,
    replayed: BTreeMap<NodeId, Offset>,
    pub auto_moves: u64,
    pub departures: Departures,
}

impl Metadata {
    pub(super) fn ended(&mut self, node: NodeId) {
        self.replayed.remove(&node);
    }

    /// Returns the brokers that these records register, if they are new.
    pub(super) fn committed(
        &mut self,
        node: NodeId,
        base: Offset,
        records: &[Record],
    ) -> Result<Vec<NodeId>, Violation> {
        let known = self.records.entry(base).or_insert_with(|| records.to_vec());
        let is_same = *known == records;
        ensure(is_same, SAME_IMAGE, || format!("node {node} replays {records:?} at {base}"))?;
        if base < self.image.end() {
            return Ok(Vec::new());
        }
        let registered: Vec<NodeId> = records.iter().filter_map(registered).collect();
        let is_unregistered =
            records.iter().any(|it| matches!(it, Record::UnregisterBroker { .. }));
        let may_lose = |broker: &NodeId| is_unregistered || self.may_report_loss.contains(broker);
        let lossy: Vec<NodeId> = registered.iter().copied().filter(may_lose).collect();
        let earlier = self.image.clone();
        for (offset, record) in (base.0..).zip(records) {
            let before = changed(&self.image, record);
            let replayed = self.image.replay(Offset(offset), record);
            let error = replayed.err();
            ensure(error.is_none(), SAME_IMAGE, || format!("{record:?} at {offset}: {error:?}"))?;
            self.note(record, before.map(|(_, before)| before));
            if let Some((id, before)) = before {
                let mut lost = registered.clone();
                lost.retain(|node| lossy.contains(node) || !self.created.contains(&(*node, id)));
                lost.extend(&self.with_failed_directory);
                for broker in &lost {
                    self.departures.note_loss(*broker);
                }
                self.judge_change(id, &before, &lost)?;
                let replicas = self.image.partition(id).map(|it| it.replicas).unwrap_or_default();
                for node in before.replicas.without(&replicas).iter() {
                    self.created.remove(&(*node, id));
                }
            }
        }
        self.departures.note_batch(records, &self.image);
        self.judge_balancer(&earlier)?;
        self.with_failed_directory.retain(|broker| !registered.contains(broker));
        self.images.insert(self.image.end(), self.image.clone());
        Ok(registered)
    }

    fn note(&mut self, record: &Record, before: Option<Partition>) {
        match record {
            Record::BrokerRegistrationChange(change) if change.fenced == Some(true) => {
                self.fenced.insert((change.broker, change.epoch));
            }
            Record::PartitionChange(change) if change.recovering == Some(true) => {
                self.recovered.insert(change.id.topic);
                // D2: the longest of all logs lacks no record that any replica has.
                let is_active =
                    |node: &NodeId| self.image.broker(*node).is_some_and(|it| it.is_active());
                let is_safe = before.is_some_and(|it| it.replicas.iter().all(is_active));
                if !is_safe {
                    self.unclean.insert(change.id);
                }
            }
            _ => {}
        }
    }

    /// P12, P13: the moves that a batch has begun.
    fn judge_balancer(&mut self, earlier: &Image) -> Verdict {
        let running = earlier.auto_moves();
        for (id, begun) in
            self.image.auto_moves().into_iter().filter(|(id, it)| running.get(id) != Some(it))
        {
            self.auto_moves += 1;
            let change = earlier.partition(id).zip(self.image.partition(id));
            let is_right = change.is_some_and(|(before, after)| {
                (!before.is_reassigning() || running.contains_key(&id))
                    && before.target().len() == begun.target.len()
                    && after.isr.len() >= before.isr.len().min(begun.target.len())
            });
            ensure(is_right, MOVED, || format!("{change:?}, because {}", begun.reason))?;
        }
        Ok(())
    }

    /// P6, P7. `lost`: brokers that may have lost their records.
    fn judge_change(&self, id: TopicPartition, before: &Partition, lost: &[NodeId]) -> Verdict {
        let found = self.image.topic(id.topic).zip(self.image.partition(id));
        let Some((topic, after)) = found else { return Ok(()) };
        let (name, at) = (&topic.name, id.partition);
        tracing::info!("{name}-{at}: leader {:?}, ISR {:?}", after.leader, after.isr);
        let min_isr = self.image.policy(name, DEFAULT).min_isr;
        let how = || format!("{before:?} became {after:?}, min.insync.replicas {min_isr}");
        let target = before.replicas.without(&before.removing);
        let is_finished =
            after.replicas == target && target != before.replicas.without(&before.adding);
        let is_safe = !is_finished || invariant::finished_in_sync(before, after, min_isr);
        ensure(is_safe, FINISHED, how)?;
        ensure(invariant::enough_are_left(before, after, min_isr), ENOUGH, how)?;
        ensure(invariant::electable_stay(before, after, min_isr, lost), STAY, how)
    }

    /// K4: the image of a node after a step, and the one with its uncommitted decisions.
    pub(super) fn judge(&mut self, node: NodeId, committed: &Image, latest: &Image) -> Verdict {
        if self.replayed.insert(node, committed.end) != Some(committed.end) {
            let known = self.images.get(&committed.end);
            let is_same = known.is_none_or(|known| known == committed);
            ensure(is_same, SAME_IMAGE, || format!("node {node} at {}", committed.end))?;
        }
        let violated = if latest.end > committed.end { invariant::violated(latest) } else { None };
        ensure(violated.is_none(), VALID, || format!("node {node}: {violated:?}"))
    }

    /// L3, P3: a leader receives the response that its proposal is accepted.
    pub(super) fn accepted(&self, asked: &IsrProposal) -> Verdict {
        let Some(partition) = self.image.partition(asked.id) else { return Ok(()) };
        let is_committed = data::decision_is_committed(partition, asked);
        ensure(is_committed, ACCEPTED, || format!("{asked:?}, committed is {partition:?}"))?;
        // The partition has not changed since.
        let is_last = Some(partition.partition_epoch) == asked.partition_epoch.next();
        let mut members = asked.isr.iter().zip(asked.isr_epochs.iter());
        let is_known = |(member, seen): (&NodeId, &BrokerEpoch)| {
            let registered = self.image.broker(*member).map(|broker| broker.epoch);
            !partition.isr.contains(member) || data::joined_as_seen(*seen, registered)
        };
        ensure(!is_last || members.all(is_known), SEEN, || format!("{asked:?}"))
    }

    /// B2, B4. After the permission to stop, a late heartbeat of the broker can unfence it again.
    pub(super) fn may_stop(&self, broker: NodeId, epoch: BrokerEpoch) -> Verdict {
        let was_fenced = self.fenced.contains(&(broker, epoch));
        let may_stop = was_fenced || invariant::may_stop(&self.image, broker, epoch);
        ensure(may_stop, STOPS, || format!("{:?}", self.image.broker(broker)))
    }

    /// A partition in the metadata that this node has replayed.
    pub(super) fn replayed(&self, node: NodeId, id: TopicPartition) -> Option<&Partition> {
        self.images.get(self.replayed.get(&node)?)?.partition(id)
    }

    /// The committed image at `since`, and after each later batch.
    pub(super) fn images_since(&self, since: Offset) -> impl Iterator<Item = &Image> {
        self.images.range(since..).map(|(_, image)| image)
    }

    /// All replicas are in sync, and the balancer rests.
    pub(super) fn is_in_sync(&self) -> bool {
        self.image.partitions().all(|(_, it)| it.isr.len() == it.replicas.len())
            && self.image.auto_moves().is_empty()
    }

    /// Compaction removes records, and so whole epochs.
    pub(super) fn is_compacted(&self, id: TopicPartition) -> bool {
        let topic = self.image.topic(id.topic);
        let policy = topic.and_then(|topic| {
            self.image.config(ResourceKind::Topic, &topic.name, "cleanup.policy")
        });
        policy.is_some_and(|policy| policy.contains("compact"))
    }
}

fn registered(record: &Record) -> Option<NodeId> {
    match record {
        Record::RegisterBroker(registered) => Some(registered.broker),
        Record::UnregisterBroker { broker, .. } => Some(*broker),
        _ => None,
    }
}

/// The partition that a record changes, before the change.
fn changed(image: &Image, record: &Record) -> Option<(TopicPartition, Partition)> {
    let Record::PartitionChange(change) = record else { return None };
    Some((change.id, *image.partition(change.id)?))
}
