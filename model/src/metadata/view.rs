//! What a replica gets from the metadata.

use serde::{Deserialize, Serialize};

use crate::inline::InlineVec;
use crate::limits::MAX_REPLICAS;
use crate::{BrokerEpoch, NodeId};

use super::Partition;

/// The part of the metadata that a replica knows: its partition, and the brokers that hold it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct View {
    pub partition: Partition,
    /// `min.insync.replicas` as configured. Controller and brokers both calculate the value in
    /// force with [`crate::metadata::effective_min_isr`].
    pub min_isr: i32,
    /// The registered brokers among `partition.replicas`, in the same order: their broker epochs,
    /// and whether they are active (B5). A suspect that must stay out of the ISR counts as not active (H5).
    pub brokers: InlineVec<(NodeId, BrokerEpoch, bool), MAX_REPLICAS>,
    /// Only flushed records are acknowledged and committed (`log.flush`).
    pub flush_before_ack: bool,
}
