//! Shows the machines of this thread to a simulation, before and after each of their steps. In debug builds
//! only.

use std::cell::RefCell;
use std::rc::Rc;

use kraft_model::group::{self, GroupCoordinator};
use kraft_model::metadata::{Controller, Record};
use kraft_model::raft::{self, Message, Quorum};
use kraft_model::replica::{self, Replica};
use kraft_model::{BrokerEpoch, NodeId, Offset, Shipped, TopicPartition};
use kraft_records::Records;
use kraft_storage::{MetadataLog, PartitionLog};

use crate::Links;

/// Judges what all nodes do together. Methods with an event come before the step, the others after it.
pub trait Witness {
    fn quorum_event(&self, quorum: &Quorum<Shipped>, event: &raft::Event<Records>);

    fn quorum(&self, quorum: &Quorum<Shipped>, log: &MetadataLog);

    /// A controller sends this to another node, at this moment.
    fn sends(&self, from: NodeId, to: NodeId, message: &Message<Records>);

    /// This node's controller replays these records, which are committed.
    fn committed(&self, node: NodeId, base: Offset, records: &[Record]);

    fn controller(&self, node: NodeId, controller: &Controller<Shipped>);

    /// The active controller has allowed this broker to stop.
    fn may_stop(&self, broker: NodeId, epoch: BrokerEpoch);

    /// The next steps of replicas are those of the shard with this number, on whichever thread.
    fn shard_turn(&self, _shard: u32) {}

    fn replica_event(
        &self,
        place: (NodeId, TopicPartition),
        replica: &Replica<Shipped>,
        log: &PartitionLog,
        event: &replica::Event<Records>,
    );

    fn replica(
        &self,
        place: (NodeId, TopicPartition),
        replica: &Replica<Shipped>,
        log: &PartitionLog,
    );

    /// `partition` is the coordinator's.
    fn groups_event(&self, partition: TopicPartition, event: &group::Event);

    fn groups(&self, partition: TopicPartition, coordinator: &GroupCoordinator);

    /// A process has started its links. A simulation sends wrong and repeated messages on them.
    fn linked(&self, links: &Links);

    /// A broker begins to serve its listeners. `memory` returns the bytes that its clients have reserved.
    fn listens(&self, broker: NodeId, memory: Box<dyn Fn() -> usize>);
}

thread_local! {
    static WITNESS: RefCell<Option<Rc<dyn Witness>>> = const { RefCell::new(None) };
}

/// From now on the machines of this thread are shown to `witness`.
pub fn show_to(witness: Option<Rc<dyn Witness>>) {
    WITNESS.set(witness);
}

/// Calls `show` if there is a witness.
#[inline]
pub fn with(show: impl FnOnce(&dyn Witness)) {
    if cfg!(debug_assertions) {
        WITNESS.with_borrow(|witness| witness.as_deref().map(show));
    }
}
