//! Gives epochs the smallest numbers in the same order. The machines only compare epochs. So a cluster that has healed is
//! the one from before its faults, and a search comes to an end although the faults do not.

use kraft_model::NodeId;
use kraft_model::limits::MAX_REPLICAS;
use kraft_model::replica::EpochMut;

const COUNTERS: usize = 2 + MAX_REPLICAS;

/// A function that visits each epoch in a part of a state.
pub(crate) type Visit<'a> = &'a mut dyn FnMut(EpochMut<'_>);

/// A bit for each number in use: of the leader epoch, of the partition epoch, and of each broker's epoch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Used([u32; COUNTERS]);

impl Used {
    /// The numbers in a part of a state. With `ranks`, each is also replaced by its rank among those. `index_of` gives the
    /// place of a broker among the replicas.
    pub(crate) fn pass_over(
        ranks: Option<Used>,
        index_of: impl Fn(NodeId) -> usize,
        part: impl FnOnce(Visit<'_>),
    ) -> Used {
        let mut used = Used::default();
        let mut renumber = |counter: usize, number: i64| {
            // A negative number stands for no epoch.
            let Ok(number) = u32::try_from(number) else { return number };
            let bit = 1_u32.checked_shl(number).expect("one step raises an epoch only a few times");
            used.0[counter] |= bit;
            i64::from(ranks.map_or(number, |ranks| (ranks.0[counter] & (bit - 1)).count_ones()))
        };
        part(&mut |epoch| match epoch {
            EpochMut::Leader(epoch) => *epoch = renumber(0, (*epoch).into()) as i32,
            EpochMut::Partition(epoch) => epoch.0 = renumber(1, epoch.0.into()) as i32,
            EpochMut::Broker(broker, epoch) => epoch.0 = renumber(2 + index_of(broker), epoch.0),
        });
        used
    }

    pub(crate) fn add(&mut self, other: &Used) {
        self.0.iter_mut().zip(other.0).for_each(|(all, own)| *all |= own);
    }

    pub(crate) fn has_gap(&self) -> bool {
        self.0.iter().any(|bits| bits.trailing_ones() != bits.count_ones())
    }
}
