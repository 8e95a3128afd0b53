//! Checks the controller's decisions about a partition against the steps of `model/proofs/replication` ([`crate::proof`]).

use crate::inline::Nodes;
use crate::metadata::{Finding, IsrProposal, LogReport, Partition, PartitionChange, Record};
use crate::proof::{Departure, assume, depart, require};
use crate::{BrokerEpoch, ErrorCode, NodeId};

use super::{Brokers, Cause, Election, Policy, Restart};

/// The replicas that have every committed record: the ISR and the ELR.
fn eligible(partition: &Partition) -> Nodes {
    let mut all = partition.isr;
    partition.elr.iter().for_each(|&member| all.insert(member));
    all
}

fn min_isr(policy: Policy, partition: &Partition) -> usize {
    (policy.min_isr.max(1) as usize).min(partition.replicas.len())
}

fn applied(partition: &Partition, record: Option<&PartitionChange>) -> Partition {
    let mut after = *partition;
    record.and_then(|record| after.apply(record));
    after
}

/// The controller changes the partition, or leaves it as it is.
pub(super) fn change(
    before: &Partition,
    cause: Cause,
    policy: Policy,
    is_active: &dyn Fn(NodeId) -> bool,
    record: Option<&PartitionChange>,
) {
    let after = applied(before, record);
    raise_epochs(before, &after, cause);
    let (leaving, lossy) = match cause {
        Cause::Left(broker) => (Some(broker), None),
        Cause::LostTail(broker) | Cause::LostLog(broker) => (Some(broker), Some(broker)),
        _ => (None, None),
    };
    let (sound, are) = (eligible(before).without(lossy.as_slice()), eligible(&after));
    require("a leader is in the isr", after.leader.is_none_or(|it| after.isr.contains(&it)));
    require("only replicas are eligible", are.is_subset(&after.replicas));
    require(
        "the elr is empty beside an isr of min.insync.replicas",
        after.isr.len() < min_isr(policy, &after) || after.elr.is_empty(),
    );

    let named = match cause {
        Cause::Altered { isr, .. } => isr,
        Cause::Resigned { successor } => Nodes::from_iter([successor]),
        _ => Nodes::new(),
    };
    require(
        "within a leader epoch only proposed members join the isr",
        after.leader_epoch > before.leader_epoch
            || after.isr.without(&before.isr).is_subset(&named),
    );
    let newcomers = are.without(&eligible(before)).without(&named.intersect(&after.isr));
    if !newcomers.is_empty() && after.recovering {
        let is_allowed = policy.unclean || cause == Cause::Elect(Election::Unclean);
        let can_lead = |&it: &NodeId| is_active(it) && Some(it) != leaving;
        if sound.is_empty() {
            return depart(Departure::NoEligibleReplica);
        }
        if is_allowed && !sound.intersect(&after.replicas).iter().any(can_lead) {
            return depart(Departure::UncleanElection);
        }
    }
    require(
        "a replica becomes eligible only as a proposed member or a successor",
        newcomers.is_empty(),
    );
    // Such a leader gives way to a log that has diverged, which is no step of the proof.
    assume("an eligible leader is not marked as unclean", before.recovering || !after.recovering);
    let may_drop = policy.unclean && matches!(cause, Cause::Cancelled | Cause::Reassigned { .. });
    if may_drop && !sound.is_subset(&are) {
        return depart(Departure::UncleanCancellation);
    }
    keep_enough_eligible(sound, policy, &after);
}

fn raise_epochs(before: &Partition, after: &Partition, cause: Cause) {
    let is_new_epoch = after.leader_epoch > before.leader_epoch;
    require(
        "the epochs of a partition never fall",
        after.leader_epoch >= before.leader_epoch
            && after.partition_epoch >= before.partition_epoch,
    );
    require(
        "a new isr or leader epoch raises the partition epoch",
        after.partition_epoch > before.partition_epoch
            || (!is_new_epoch && after.isr == before.isr),
    );
    let has_resigned = matches!(cause, Cause::Resigned { .. });
    require(
        "a change of the leader raises the leader epoch",
        is_new_epoch || (after.leader == before.leader && !has_resigned),
    );
    require(
        "removing a replica raises the leader epoch",
        is_new_epoch || before.replicas.is_subset(&after.replicas),
    );
}

/// `sound` are the replicas that were eligible, and have lost no data.
fn keep_enough_eligible(sound: Nodes, policy: Policy, after: &Partition) {
    let are = eligible(after);
    require(
        "all that lost no data stay eligible, or min.insync.replicas are eligible",
        sound.is_subset(&are) || are.len() >= min_isr(policy, after),
    );
}

/// The controller grants a leader's proposal.
pub(super) fn grant(
    partition: &Partition,
    sender: NodeId,
    proposal: &IsrProposal,
    broker_epoch: &dyn Fn(NodeId) -> Option<BrokerEpoch>,
) {
    require(
        "a granted proposal names the present partition epoch",
        partition.leader == Some(sender)
            && proposal.leader_epoch == partition.leader_epoch
            && proposal.partition_epoch == partition.partition_epoch,
    );
    let mut members = proposal.isr.iter().zip(&proposal.isr_epochs);
    require(
        "a new member is registered with the broker epoch in the proposal",
        members.all(|(it, &seen)| partition.isr.contains(it) || broker_epoch(*it) == Some(seen)),
    );
}

/// The record for a proposal, and the response to its leader.
pub(crate) type Answer = Result<(Option<Record>, Result<(), ErrorCode>), ErrorCode>;

/// After INELIGIBLE_REPLICA, the leader does not count the proposed members any more.
pub(crate) fn answer(partition: &Partition, proposal: &IsrProposal, answer: &Answer) {
    let record = match answer {
        Ok((Some(Record::PartitionChange(record)), Err(ErrorCode::IneligibleReplica))) => {
            Some(record)
        }
        Ok((_, Err(ErrorCode::IneligibleReplica))) | Err(ErrorCode::IneligibleReplica) => None,
        _ => return,
    };
    require(
        "a refused proposal names the present partition epoch",
        proposal.partition_epoch == partition.partition_epoch,
    );
    require(
        "a refusal raises the partition epoch",
        applied(partition, record).partition_epoch > partition.partition_epoch,
    );
}

/// The controller acts on a replica's report.
pub(crate) fn hand_over(
    partition: &Partition,
    sender: NodeId,
    report: &LogReport,
    cause: Option<Cause>,
    brokers: &impl Brokers,
) {
    let Some(Cause::Resigned { successor }) = cause else { return };
    let is_named = |epoch| report.finding == Finding::Lacks { holder: successor, epoch };
    require(
        "a resignation names the present leader epoch",
        (partition.leader, partition.leader_epoch) == (Some(sender), report.leader_epoch),
    );
    // A leader that succeeds itself only begins a new epoch, which any change may do.
    require(
        "a successor is registered with the broker epoch in the resignation",
        successor == sender || brokers.epoch(successor).is_some_and(is_named),
    );
}

/// The controller takes a new process at its word.
pub(crate) fn register(
    broker: NodeId,
    restart: Restart,
    policy: Policy,
    before: &Partition,
    record: Option<&PartitionChange>,
) {
    // D1: the only replica of a partition may not have created its log yet.
    let lacks_log = !restart.has_log && (restart.has_any_loss || before.replicas.len() > 1);
    let has_lost_records = !restart.is_intact || restart.is_rolled_back || lacks_log;
    check_registration(broker, has_lost_records, policy, before, &applied(before, record));
}

/// A new process of `broker` has registered, which has changed the partition from `before` to `after`. `has_lost_records` is
/// whether its log lacks any that it has acknowledged, or may do so.
///
/// The controller has only the broker's word for that. A model knows the truth, and calls this, too.
pub fn check_registration(
    broker: NodeId,
    has_lost_records: bool,
    policy: Policy,
    before: &Partition,
    after: &Partition,
) {
    let lossy = has_lost_records.then_some(broker);
    require("a new process is not the leader", after.leader != Some(broker));
    require(
        "a new process that has lost data is not eligible",
        lossy.is_none_or(|it| !eligible(after).contains(&it)),
    );
    keep_enough_eligible(eligible(before).without(lossy.as_slice()), policy, after);
}
