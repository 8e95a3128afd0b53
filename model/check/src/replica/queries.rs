//! What clients would be told if they asked now. The models `replica` and `cluster` ask in every state, which adds no states.
//!
//! The answers are compared with the records that consumers have read. They read at once, so these are all committed ones.

use kraft_model::log::Log;
use kraft_model::replica::Replica;
use kraft_model::replica::small_log::SmallLog;
use kraft_model::{ErrorCode, LeaderEpoch, Offset};

use crate::Mutated;
use crate::observed::Observed;

pub(crate) const LATEST: &str = "the latest offset that a client is told never falls";
pub(crate) const CONTINUES: &str = "no electable replica tells a consumer to go back";
pub(crate) const COMMITTED: &str = "clients can read and delete only committed records";

/// A client with the newest metadata, and the replica that it asks.
pub(crate) struct Query<'a> {
    pub replica: &'a Replica<Mutated>,
    pub log: &'a SmallLog,
    pub leader_epoch: LeaderEpoch,
    pub observed: &'a Observed,
}

impl Query<'_> {
    fn committed(&self) -> Offset {
        Offset(self.observed.shown.len() as i64)
    }

    /// ListOffsets returns an error or the end of the committed records, which only rises.
    pub(crate) fn latest_is_current(self) -> bool {
        let latest = self.replica.latest(self.log, Some(self.leader_epoch));
        latest.ok().is_none_or(|range| range.high_watermark == self.committed())
    }

    /// A consumer can continue behind each record that it has read anywhere, unless the next one is deleted.
    pub(crate) fn consumers_continue(self) -> bool {
        self.observed.shown().all(|(offset, record)| {
            let (next, last_epoch) = (offset.plus(1), LeaderEpoch(record.epoch.into()));
            match self.replica.consumed(self.log, Some(self.leader_epoch), next, Some(last_epoch)) {
                Ok((_, divergence)) => divergence.is_none(),
                Err(ErrorCode::OffsetOutOfRange) => next < self.log.start(),
                Err(_) => true,
            }
        })
    }

    /// These requests name no leader epoch, so a deposed leader answers them too.
    pub(crate) fn offers_only_committed(self) -> bool {
        let ends = [
            self.replica.readable(self.log, None).map(|range| range.high_watermark),
            self.replica.deletable(None),
            self.replica.deletable(Some(self.committed().plus(1))),
        ];
        ends.into_iter().flatten().all(|end| end <= self.committed())
    }
}
