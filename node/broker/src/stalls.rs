//! Offsets at which clients are stuck, and which no shard can see.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use kraft_model::{LeaderEpoch, Offset, TopicPartition};

type Unloadable = BTreeMap<(TopicPartition, LeaderEpoch), Offset>;

#[derive(Debug, Default)]
pub struct Stalls {
    unloadable: Mutex<Unloadable>,
    hanging: Mutex<BTreeMap<TopicPartition, Offset>>,
}

/// Lasts as long as a coordinator cannot read.
pub(crate) struct Stall<'a> {
    stalls: &'a Stalls,
    key: (TopicPartition, LeaderEpoch),
}

impl Stalls {
    /// The offsets that coordinators cannot read.
    pub fn unloadable(&self) -> MutexGuard<'_, Unloadable> {
        self.unloadable.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The last stable offsets that had not moved for longer than any transaction's timeout at the last look.
    pub fn hanging(&self) -> MutexGuard<'_, BTreeMap<TopicPartition, Offset>> {
        self.hanging.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn cannot_read(
        &self,
        id: TopicPartition,
        epoch: LeaderEpoch,
        at: Offset,
    ) -> Stall<'_> {
        self.unloadable().insert((id, epoch), at);
        Stall { stalls: self, key: (id, epoch) }
    }
}

impl Drop for Stall<'_> {
    fn drop(&mut self) {
        self.stalls.unloadable().remove(&self.key);
    }
}
