//! States that differ only in the names of their brokers have the same future, so the search visits one of them.

use kraft_model::Offset;
use kraft_model::log::Log;
use kraft_model::metadata::partition::Brokers;
use kraft_model::replica::small_log::SmallRecord;

use super::state::{Names, Relabel, State, index_of};
use crate::replica::controller::{BROKERS, node};

/// What tells a broker from the others, apart from its name. Two that are equal in this may still differ: their states
/// are then visited twice, which costs only time.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Traits<'a> {
    is_leader: bool,
    is_in_isr: bool,
    is_in_elr: bool,
    is_active: bool,
    records: &'a [SmallRecord],
    flushed: Offset,
    high_watermark: Offset,
    broker_epoch: u8,
    is_confirmed: bool,
    /// As the leader knows it.
    position: Option<Offset>,
    is_proposed: bool,
}

impl State {
    fn traits(&self, index: usize) -> Traits<'_> {
        let (id, broker, partition) =
            (node(index), &self.brokers[index], &self.controller.partition);
        let leader = partition.leader.map(|leader| &self.brokers[index_of(leader)].replica);
        Traits {
            is_leader: partition.leader == Some(id),
            is_in_isr: partition.isr.contains(&id),
            is_in_elr: partition.elr.contains(&id),
            is_active: self.controller.is_active(id),
            records: broker.log.records(),
            flushed: broker.log.flushed(),
            high_watermark: broker.replica.high_watermark(),
            broker_epoch: self.controller.registrations[index].epoch,
            is_confirmed: broker.replica.is_confirmed(),
            position: leader.and_then(|it| it.follower_ends().find(|(of, _)| *of == id)?.1),
            is_proposed: leader.and_then(|it| it.proposed_isr()).is_some_and(|it| it.contains(&id)),
        }
    }

    /// The same state with its brokers in the order of their traits.
    pub(super) fn representative(&self) -> State {
        let traits: [Traits<'_>; BROKERS] = std::array::from_fn(|index| self.traits(index));
        let place = |index: usize| {
            (0..BROKERS).filter(|&other| (&traits[other], other) < (&traits[index], index)).count()
        };
        let names = Names(std::array::from_fn(|index| place(index) as u8));
        let mut state = self.clone();
        if !names.0.is_sorted() {
            for (index, broker) in self.brokers.iter().enumerate() {
                state.brokers[names.of(index)] = broker.clone();
            }
            state.relabel(Relabel::Brokers(names));
        }
        state
    }
}
