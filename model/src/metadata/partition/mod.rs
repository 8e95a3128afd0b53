//! The decisions about one partition, as pure functions of its metadata (P2 to P7).
//!
//! ```text
//!  the event (Cause) ─────┐
//!  the partition ─────────┼──▶ change ──▶ PartitionChange ──▶ Partition::apply
//!  its topic's Policy ────┤      finish reassignment, ELR, election, epochs
//!  active brokers ────────┘
//! ```
//!
//! [`alter`] checks a leader's proposal (P3) and [`reassign`] an operator's request (P7) before
//! they become a [`Cause`]. The controller and the checker's models use the same functions.

mod alter;
mod apply;
mod cause;
mod change;
mod logs;
pub(super) mod proof;
mod reassign;
mod state;

#[cfg(test)]
mod tests;

pub use alter::{alter, refusal};
pub use cause::{Cause, Election};
pub use change::change;
pub use logs::{Restart, reported};
pub use proof::check_registration;
pub use reassign::{Refused, reassign};
pub use state::{Partition, effective_min_isr};

use crate::metadata::Reluctance;
use crate::{BrokerEpoch, EpochEnd, NodeId, TopicPartition};

/// The state of brokers that decisions about partitions need.
pub trait Brokers {
    /// B5: whether the broker is registered, and neither fenced nor stopping.
    fn is_active(&self, broker: NodeId) -> bool;

    /// The epoch of the broker's registration, if it has one.
    fn epoch(&self, broker: NodeId) -> Option<BrokerEpoch>;

    /// P14, H5: whether the broker should lead only if no other replica can.
    fn reluctance(&self, _broker: NodeId) -> Reluctance {
        Reluctance::None
    }

    /// D2: the broker's log of a partition without a leader.
    fn log_end(&self, _id: TopicPartition, _broker: NodeId) -> LogEnd {
        LogEnd::Awaited
    }
}

/// What the controller knows about a log of a partition without a leader.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum LogEnd {
    /// The replica will report it.
    Awaited,
    Known(EpochEnd),
    /// The replica cannot use its log.
    Offline,
}

/// The part of a topic's configuration that concerns leaders and ISRs.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Policy {
    /// `min.insync.replicas` as configured.
    pub min_isr: i32,
    /// `unclean.leader.election.enable`.
    pub unclean: bool,
}
