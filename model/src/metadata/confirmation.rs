//! K9: a broker asks the controller whether the leader epochs that it knows are still the latest.
//!
//! The question is an AlterPartition request that is older than every partition, so it can change nothing. Each of its
//! proposals gets the error of the first check that fails, and the leader epoch is checked before the rest (P3).

use std::collections::BTreeMap;

use crate::{BrokerEpoch, ErrorCode, LeaderEpoch, NodeId, PartitionEpoch, TopicPartition};

use super::{AlterPartition, IsrProposal, Request, Response};

const BEFORE_ALL_CHANGES: PartitionEpoch = PartitionEpoch(i32::MIN);

pub type LeaderEpochs = BTreeMap<TopicPartition, LeaderEpoch>;

/// Without any partition it asks only whether the controller is the active one.
pub fn question(broker: NodeId, epoch: BrokerEpoch, known: &LeaderEpochs) -> Request {
    // This partition never exists. Without any proposal the request would be no question.
    let placeholder = (&TopicPartition::default(), &LeaderEpoch::UNKNOWN);
    let proposals = known.iter().chain([placeholder]).map(|(&id, &leader_epoch)| IsrProposal {
        id,
        leader_epoch,
        partition_epoch: BEFORE_ALL_CHANGES,
        isr: Default::default(),
        isr_epochs: Default::default(),
        recovering: false,
    });
    Request::AlterPartition(AlterPartition { broker, epoch, partitions: proposals.collect() })
}

pub(super) fn is_question(request: &AlterPartition) -> bool {
    request.partitions.iter().any(|proposal| proposal.partition_epoch == BEFORE_ALL_CHANGES)
}

/// Whether none of the partitions had a later leader epoch when the [`question`] was sent.
pub fn is_confirmed(response: &Response) -> bool {
    let Response::AlterPartition(Ok(answers)) = response else { return false };
    let mut answers = answers.iter().filter(|(id, _)| *id != TopicPartition::default());
    // The first error is for a broker that leads the partition, and the second one for any other.
    answers.all(|(_, answer)| {
        matches!(answer, Err(ErrorCode::InvalidUpdateVersion | ErrorCode::InvalidRequest))
    })
}
