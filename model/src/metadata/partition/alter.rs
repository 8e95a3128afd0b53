//! Checks of a leader's ISR proposal (P3).

use crate::metadata::{IsrProposal, Partition, PartitionChange};
use crate::{BrokerEpoch, Bug, ErrorCode, NodeId, Rules, TopicPartition};

use super::{Brokers, Cause, proof};

/// Checks `sender`'s proposal. The first failed check determines the error. The caller has already
/// checked that the sender has the broker epoch in the request, and that the partition exists.
pub fn alter<R: Rules>(
    partition: &Partition,
    sender: NodeId,
    asked: &IsrProposal,
    brokers: &impl Brokers,
    rules: R,
) -> Result<Cause, ErrorCode> {
    check_epochs(partition, sender, asked, rules)?;
    check_shape(partition, sender, asked)?;
    check_members(asked, brokers, rules)?;
    if rules.checks_steps() {
        proof::grant(partition, sender, asked, &|member| brokers.epoch(member));
    }
    Ok(Cause::Altered { isr: asked.isr, recovering: asked.recovering })
}

/// The record of a refusal for an ineligible member. It only raises the partition epoch, so that
/// copies of the proposal that are still in flight are refused too. After the refusal the leader no
/// longer counts that member, so a copy must not be granted when the member is eligible again.
/// Other refusals need no record: the leader counts the proposed members until it has newer
/// metadata.
pub fn refusal(id: TopicPartition) -> PartitionChange {
    PartitionChange { id, ..PartitionChange::default() }
}

/// If the sender has a higher epoch, it has seen metadata of a newer controller, and should send
/// its request there.
fn check_epochs<R: Rules>(
    partition: &Partition,
    sender: NodeId,
    asked: &IsrProposal,
    rules: R,
) -> Result<(), ErrorCode> {
    if asked.leader_epoch > partition.leader_epoch
        || asked.partition_epoch > partition.partition_epoch
    {
        return Err(ErrorCode::NotController);
    }
    if asked.leader_epoch < partition.leader_epoch {
        return Err(ErrorCode::FencedLeaderEpoch);
    }
    if partition.leader != Some(sender) {
        return Err(ErrorCode::InvalidRequest);
    }
    if asked.partition_epoch < partition.partition_epoch && !rules.injects(Bug::SkipPartitionEpoch)
    {
        return Err(ErrorCode::InvalidUpdateVersion);
    }
    Ok(())
}

fn check_shape(
    partition: &Partition,
    sender: NodeId,
    asked: &IsrProposal,
) -> Result<(), ErrorCode> {
    let is_unique =
        asked.isr.iter().enumerate().all(|(at, member)| !asked.isr[..at].contains(member));
    let is_valid = is_unique
        && asked.isr.is_subset(&partition.replicas)
        && asked.isr.contains(&sender)
        && asked.isr_epochs.len() == asked.isr.len()
        && !(asked.recovering && asked.isr.len() > 1)
        && (!asked.recovering || partition.recovering);
    if is_valid { Ok(()) } else { Err(ErrorCode::InvalidRequest) }
}

/// P3: each member must be active, and have the broker epoch with which the leader has seen it
/// fetch (KIP-903).
fn check_members<R: Rules>(
    asked: &IsrProposal,
    brokers: &impl Brokers,
    rules: R,
) -> Result<(), ErrorCode> {
    let is_eligible = |member: NodeId, seen: BrokerEpoch| {
        let same = seen == BrokerEpoch::NONE
            || brokers.epoch(member) == Some(seen)
            || rules.injects(Bug::AnyBrokerEpochJoins);
        same && (brokers.is_active(member) || rules.injects(Bug::FencedJoinsIsr))
    };
    let mut members = asked.isr.iter().zip(&asked.isr_epochs);
    if members.all(|(&member, &seen)| is_eligible(member, seen)) {
        Ok(())
    } else {
        Err(ErrorCode::IneligibleReplica)
    }
}
