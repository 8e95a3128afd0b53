//! When a damaged log is whole again (Q3). The log remembers its damage, because that must outlast the process.

use super::proof::{LeadersEnd, Repair, State};
use super::{FetchOutcome, FetchResponse, Quorum, RaftLog};
use crate::{NodeId, Offset, Rules};

impl<R: Rules> Quorum<R> {
    /// Q3: whether `response` shows that this node has flushed all records of its leader. A damaged log is whole then, even
    /// before its former end: that may be wrong, or the end of records that were never committed.
    pub fn has_caught_up<L: RaftLog>(
        &self,
        log: &L,
        from: NodeId,
        response: &FetchResponse<L::Batch>,
    ) -> bool {
        let is_from_leader = Some(from) == self.leader() && response.epoch == self.epoch;
        let is_for_log_end =
            response.offset == log.end() && response.last_epoch.0 == log.last_epoch();
        let has_no_records = matches!(response.outcome, FetchOutcome::Records { batch: None, .. });
        is_from_leader && is_for_log_end && has_no_records && log.flushed() >= log.end()
    }

    /// For the [check of steps](crate::proof). Call this when the log has stopped counting as damaged: after a flush, or
    /// because of `response`.
    pub fn check_repair<L: RaftLog>(
        &self,
        log: &L,
        former_end: Offset,
        response: Option<&FetchResponse<L::Batch>>,
    ) {
        if self.rules.checks_steps() {
            let leaders_end = response.and_then(LeadersEnd::of);
            Repair { node: State::of(self, log), former_end, leaders_end }.check();
        }
    }
}
