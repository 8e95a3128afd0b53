//! Sets of voters, as bits by position.

use std::ops::BitOr;

use crate::limits::MAX_VOTERS;
use crate::log::Voters;
use crate::{NodeId, ReplicaKey};

/// A set of voters, as bits by position. Node ids go up to 2^31-1, too far for bits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct VoterSet(u8);

const _: () = assert!(MAX_VOTERS <= u8::BITS as usize);

impl VoterSet {
    pub(super) const EMPTY: VoterSet = VoterSet(0);

    pub(super) fn of(position: usize) -> Self {
        VoterSet(1 << position)
    }

    pub(super) fn insert(&mut self, position: usize) {
        self.0 |= 1 << position;
    }

    pub(super) fn remove(&mut self, position: usize) {
        self.0 &= !(1 << position);
    }

    pub(super) fn contains(self, position: usize) -> bool {
        self.0 & (1 << position) != 0
    }

    pub(super) fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    pub(super) fn bits(self) -> u8 {
        self.0
    }

    /// The same set after the voter at each position `at` has moved to `places[at]`.
    #[cfg(feature = "check")]
    pub(super) fn renamed(self, places: &[usize]) -> Self {
        let moved = places.iter().enumerate().filter(|&(at, _)| self.contains(at));
        moved.fold(VoterSet::EMPTY, |set, (_, &place)| set | VoterSet::of(place))
    }

    /// The same voters by their positions in `to`, without those that are not in it.
    pub(super) fn moved(self, from: &Voters, to: &Voters) -> VoterSet {
        let mut moved = VoterSet::EMPTY;
        for (at, voter) in to.iter().enumerate() {
            let before = from.iter().position(|other| other == voter);
            if before.is_some_and(|before| self.contains(before)) {
                moved.insert(at);
            }
        }
        moved
    }
}

impl BitOr for VoterSet {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        VoterSet(self.0 | other.0)
    }
}

/// Whether `key` belongs to `voter`. A static voter has no directory, and matches its node id with
/// any directory.
pub(super) fn same_voter(voter: ReplicaKey, key: ReplicaKey) -> bool {
    voter.id == key.id && (voter.directory.is_zero() || voter.directory == key.directory)
}

/// The position of the voter with this id.
pub(super) fn position(voters: &[ReplicaKey], id: NodeId) -> Option<usize> {
    voters.iter().position(|voter| voter.id == id)
}
