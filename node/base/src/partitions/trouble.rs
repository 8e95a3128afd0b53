//! What stops clients although the metadata shows nothing wrong.

use kraft_model::{NodeId, Offset, TopicPartition};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Trouble {
    /// D9: this replica has a hole. `to` is exclusive.
    Damaged { id: TopicPartition, from: Offset, to: Offset },
    /// A power failure has taken these committed records from all replicas that could be elected. `to` is exclusive.
    Lost { id: TopicPartition, from: Offset, to: Offset },
    /// The replica's journal was lost, and no other replica is known to have its last records.
    LostJournal(TopicPartition),
    /// The partition's coordinator cannot read the records at this offset.
    Unloadable(TopicPartition, Offset),
    /// The transaction that begins at this offset hangs: no coordinator ends it.
    Hanging(TopicPartition, Offset),
    /// M1: the partition refuses producers until the load of its fixture ends.
    Loading(TopicPartition),
    /// A log directory refuses producers, because fewer than `minimum` bytes are free.
    Full { dir: String, minimum: u64 },
    /// The leader has held the records from `from` on for long, because `by` has not stored them.
    Held { id: TopicPartition, from: Offset, by: NodeId },
    /// This member of an ISR has stopped to fetch from the leader. A write would wait for it.
    Silent(NodeId),
    /// Clients wait for a topic that the controller refuses. It lacks so many brokers, if that is the reason.
    Uncreated { topic: String, missing_brokers: usize, why: String },
    /// Q15: the log of this active controller does not continue the broker's copy of the metadata.
    NotContinued(NodeId),
}
