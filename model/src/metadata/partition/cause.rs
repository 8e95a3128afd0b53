//! What can change a partition.

use crate::NodeId;
use crate::inline::Nodes;

/// An event that changes a partition.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Cause {
    /// The leader's proposal, which [`super::alter`] has accepted (P3).
    Altered { isr: Nodes, recovering: bool },
    /// A broker is fenced or stops. It leaves the ISR, but keeps its records.
    Left(NodeId),
    /// A broker has restarted after an unclean stop, and may have lost unflushed records (B1). It
    /// leaves the ISR and the ELR. It can still be the last known leader, whose log is the best one
    /// left if all brokers went down at once (P6).
    LostTail(NodeId),
    /// A broker's log is lost: its disk was replaced or damaged, or it was unregistered. It cannot
    /// be elected cleanly, not even as the last known leader.
    LostLog(NodeId),
    /// An election, because a broker has returned or an operator has ordered it.
    Elect(Election),
    /// A reassignment to these replicas begins. [`super::reassign`] has allowed it (P7).
    Reassigned { target: Nodes },
    /// The reassignment is cancelled. [`super::reassign`] has allowed it (P7).
    Cancelled,
    /// A handover: the leader has ended its epoch, because `successor` has more records (D3). That one is the ISR from now
    /// on, and the eligible replicas stay eligible. If it is gone, the leader succeeds itself.
    Resigned { successor: NodeId },
}

/// Which replicas an election may choose, and in which order (P5).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Election {
    /// The present leader if it is eligible, otherwise the first eligible replica.
    Online,
    /// The first replica if it is eligible, otherwise as `Online`.
    Preferred,
    /// As `Online`, but if no replica is eligible, the active one with the longest log (D2). This can lose records.
    Unclean,
}
