//! Invariants of the metadata: of one partition, of an image after each batch of records, and of
//! two images of which one is later.

use std::collections::BTreeSet;

use crate::collect::CollectByInsert;
use crate::metadata::partition::{Brokers, Policy};
use crate::metadata::{Image, Partition, effective_min_isr};
use crate::{BrokerEpoch, NodeId, TopicPartition};

/// An invariant of a partition's registration, with its name.
pub type PartitionInvariant = (&'static str, fn(&Partition) -> bool);

/// An invariant of an image, with its name.
pub type ImageInvariant = (&'static str, fn(&Image) -> bool);

/// An invariant of an image and any later one of the same log, with its name.
pub type Progress = (&'static str, fn(&Image, &Image) -> bool);

pub const PARTITION: &[PartitionInvariant] = &[
    ("no list of replicas has duplicates", lists_have_no_duplicates),
    ("the ISR is within the replicas", isr_within_replicas),
    ("the ELR is within the replicas", elr_within_replicas),
    ("ISR and ELR are disjoint", isr_and_elr_disjoint),
    ("the leader is in the ISR", leader_in_isr),
    ("a partition with an ISR has a leader", isr_has_a_leader),
    ("only a partition without a leader has a last known one", last_known_while_leaderless),
    ("a reassignment moves replicas of the partition", reassignment_within_replicas),
    ("a recovering leader is alone in the ISR", recovering_leader_is_alone),
];

pub const IMAGE: &[ImageInvariant] = &[
    ("every partition is valid by itself", partitions_are_valid),
    ("the ISR holds active brokers only", isr_active),
    ("the ELR is empty while the ISR has min.insync.replicas members", no_elr_above_min_isr),
    ("broker epochs are unique and below the end", broker_epochs_unique),
    ("no two brokers share a directory", directories_unique),
    ("topic names and ids are one to one", topic_names_one_to_one),
];

pub const PROGRESS: &[Progress] = &[
    ("a partition's epochs never fall", partition_epochs_grow),
    ("a new leader has a new leader epoch", leader_epoch_names_leader),
    ("a changed partition has a new partition epoch", partition_epoch_names_state),
    ("a broker's epoch never falls", broker_epochs_grow),
    ("producer ids are not handed out twice", producer_ids_grow),
];

/// The first invariant that `image` breaks.
pub fn violated(image: &Image) -> Option<&'static str> {
    IMAGE.iter().find(|(_, holds)| !holds(image)).map(|&(name, _)| name)
}

/// The first invariant that the change from `before` to `after` breaks.
pub fn violated_between(before: &Image, after: &Image) -> Option<&'static str> {
    PROGRESS.iter().find(|(_, holds)| !holds(before, after)).map(|&(name, _)| name)
}

/// The first invariant that `partition` breaks by itself.
pub fn violated_by(partition: &Partition) -> Option<&'static str> {
    PARTITION.iter().find(|(_, holds)| !holds(partition)).map(|&(name, _)| name)
}

pub(crate) fn lists_have_no_duplicates(partition: &Partition) -> bool {
    let Partition { replicas, isr, elr, adding, removing, .. } = partition;
    let is_set =
        |nodes: &[NodeId]| nodes.iter().enumerate().all(|(at, node)| !nodes[..at].contains(node));
    [replicas, isr, elr, adding, removing].iter().all(|nodes| is_set(nodes))
}

pub(crate) fn isr_within_replicas(partition: &Partition) -> bool {
    partition.isr.is_subset(&partition.replicas)
}

pub(crate) fn elr_within_replicas(partition: &Partition) -> bool {
    partition.elr.is_subset(&partition.replicas)
}

pub(crate) fn isr_and_elr_disjoint(partition: &Partition) -> bool {
    partition.isr.iter().all(|member| !partition.elr.contains(member))
}

pub(crate) fn leader_in_isr(partition: &Partition) -> bool {
    partition.leader.is_none_or(|leader| partition.isr.contains(&leader))
}

pub(crate) fn isr_has_a_leader(partition: &Partition) -> bool {
    partition.isr.is_empty() || partition.leader.is_some()
}

pub(crate) fn last_known_while_leaderless(partition: &Partition) -> bool {
    let last = &partition.last_known_elr;
    last.is_empty()
        || (last.len() == 1 && last.is_subset(&partition.replicas) && partition.leader.is_none())
}

pub(crate) fn reassignment_within_replicas(partition: &Partition) -> bool {
    let Partition { replicas, adding, removing, .. } = partition;
    adding.is_subset(replicas)
        && removing.is_subset(replicas)
        && adding.iter().all(|replica| !removing.contains(replica))
        && removing.len() < replicas.len().max(1)
}

pub(crate) fn recovering_leader_is_alone(partition: &Partition) -> bool {
    !partition.recovering || partition.isr.len() <= 1
}

pub(crate) fn partitions_are_valid(image: &Image) -> bool {
    image.partitions().all(|(_, partition)| violated_by(partition).is_none())
}

/// B5. The leader is in the ISR, so it is active too.
pub fn isr_active(image: &Image) -> bool {
    image.partitions().all(|(_, partition)| partition.isr.iter().all(|&id| image.is_active(id)))
}

/// P6.
pub(crate) fn no_elr_above_min_isr(image: &Image) -> bool {
    image.topics.values().all(|topic| {
        let configured = image.policy(&topic.name, Policy { min_isr: 1, unclean: false }).min_isr;
        topic.partitions.values().all(|partition| {
            let min_isr = effective_min_isr(configured, partition);
            partition.elr.is_empty() || partition.isr.len() < min_isr
        })
    })
}

pub(crate) fn broker_epochs_unique(image: &Image) -> bool {
    let epochs: BTreeSet<_> = image.brokers.values().map(|broker| broker.epoch).collect_by_insert();
    epochs.len() == image.brokers.len() && epochs.iter().all(|epoch| epoch.0 < image.end.0)
}

pub(crate) fn directories_unique(image: &Image) -> bool {
    let all = || image.brokers.values().flat_map(|broker| &broker.directories);
    all().collect_by_insert::<BTreeSet<&_>>().len() == all().count()
}

pub(crate) fn topic_names_one_to_one(image: &Image) -> bool {
    image.topics.len() == image.topic_ids.len()
        && image
            .topics
            .iter()
            .all(|(id, topic)| topic.id == *id && image.topic_ids.get(&topic.name) == Some(id))
}

/// The partitions that are in both images, before and after.
fn common<'a>(
    before: &'a Image,
    after: &'a Image,
) -> impl Iterator<Item = (&'a Partition, &'a Partition)> {
    let later = |(id, was): (TopicPartition, &'a Partition)| Some((was, after.partition(id)?));
    before.partitions().filter_map(later)
}

pub(crate) fn partition_epochs_grow(before: &Image, after: &Image) -> bool {
    common(before, after).all(|(was, is)| {
        was.leader_epoch <= is.leader_epoch && was.partition_epoch <= is.partition_epoch
    })
}

pub(crate) fn leader_epoch_names_leader(before: &Image, after: &Image) -> bool {
    common(before, after)
        .all(|(was, is)| was.leader == is.leader || was.leader_epoch < is.leader_epoch)
}

/// There is one change without a record of the partition itself: clearing the ELR after
/// min.insync.replicas was changed.
pub(crate) fn partition_epoch_names_state(before: &Image, after: &Image) -> bool {
    common(before, after).all(|(was, is)| {
        let same = Partition { elr: is.elr, ..*was } == *is;
        same || was.partition_epoch < is.partition_epoch
    })
}

pub(crate) fn broker_epochs_grow(before: &Image, after: &Image) -> bool {
    before.brokers.iter().all(|(&id, was)| after.epoch(id).is_none_or(|epoch| was.epoch <= epoch))
}

pub(crate) fn producer_ids_grow(before: &Image, after: &Image) -> bool {
    before.next_producer_id <= after.next_producer_id
}

/// P5: a clean election picks a member of the ISR, of the ELR, or of the ISR that this change
/// installs (`joined`). If these contain only replicas whose log is `lost`, the last known leader
/// may be elected, and the partition is marked as recovering.
pub fn elected_soundly(
    before: &Partition,
    after: &Partition,
    joined: &[NodeId],
    lost: &[NodeId],
) -> bool {
    let Some(leader) = after.leader.filter(|_| before.leader != after.leader) else { return true };
    let holds = [&before.isr[..], &before.elr[..], joined].iter().any(|it| it.contains(&leader));
    let nobody_does = before.isr.is_subset(lost) && before.elr.is_subset(lost);
    holds || (nobody_does && before.last_known_elr[..] == [leader] && after.recovering)
}

/// P7: a reassignment that is completed, not cancelled, leaves min.insync.replicas members in the
/// ISR.
pub fn finished_in_sync(before: &Partition, after: &Partition, min_isr: i32) -> bool {
    let finishes = before.is_reassigning() && !after.is_reassigning();
    !finishes || after.isr.len() >= effective_min_isr(min_isr, after)
}

/// P6: while the ISR is below min.insync.replicas, replicas that could be elected remain electable,
/// except those that have `lost` their log or were removed from the partition. After an unclean
/// election this starts again.
pub fn electable_stay(
    before: &Partition,
    after: &Partition,
    min_isr: i32,
    lost: &[NodeId],
) -> bool {
    let is_short = after.isr.len() < effective_min_isr(min_isr, after);
    let stays = |node: &NodeId| after.isr.contains(node) || after.elr.contains(node);
    let mut held = before.isr.iter().chain(before.elr.iter());
    let answers = |node: &NodeId| after.replicas.contains(node) && !lost.contains(node);
    !is_short || after.recovering || held.all(|node| !answers(node) || stays(node))
}

/// P7: replicas with all committed records are removed only if min.insync.replicas others have them
/// too.
pub fn enough_are_left(before: &Partition, after: &Partition, min_isr: i32) -> bool {
    let is_electable = |node: &NodeId| before.isr.contains(node) || before.elr.contains(node);
    let dropped = before.replicas.without(&after.replicas);
    let rest = Partition { replicas: before.replicas.without(&dropped), ..*after };
    let left = after.isr.len() + after.elr.len();
    !dropped.iter().any(is_electable) || left >= effective_min_isr(min_isr, &rest)
}

/// B2, B4: a broker that may stop is fenced or no longer registered, and leads no partition.
pub fn may_stop(image: &Image, broker: NodeId, epoch: BrokerEpoch) -> bool {
    let registered = image.brokers.get(&broker).filter(|it| it.epoch == epoch);
    let leads = |partition: &Partition| partition.leader == Some(broker);
    registered.is_none_or(|it| it.fenced)
        && (registered.is_none() || !image.partitions().any(|(_, partition)| leads(partition)))
}

/// P2, for one record.
pub fn epochs_move_by_one(before: &Partition, after: &Partition) -> bool {
    let leader_epoch = after.leader_epoch.0 - before.leader_epoch.0;
    Some(after.partition_epoch) == before.partition_epoch.next()
        && (leader_epoch == 1 || (leader_epoch == 0 && before.leader == after.leader))
}

#[cfg(any(test, feature = "check"))]
pub mod examples;
#[cfg(test)]
mod tests;
