//! When the leader of `_schemas/0` knows all acknowledged changes (R6).

use crate::replica::{DataLog, Replica};
use crate::{Bug, ErrorCode, LeaderEpoch, NodeId, Offset, Rules};

/// The partition at its leader, after a request has arrived.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Standing {
    pub epoch: LeaderEpoch,
    pub high_watermark: Offset,
    pub end: Offset,
    /// Whether the records of earlier leaders are below the high watermark.
    pub has_caught_up: bool,
    /// The replicas that may be elected in its place.
    pub witnesses: Vec<NodeId>,
}

impl Standing {
    /// # Errors
    /// The replica does not lead.
    pub fn of<R: Rules>(replica: &Replica<R>, log: &impl DataLog) -> Result<Standing, ErrorCode> {
        let has_caught_up = match replica.latest(log, None) {
            Err(ErrorCode::OffsetNotAvailable) => false,
            other => other.map(|_| true)?,
        };
        Ok(Standing {
            epoch: replica.leader_epoch(),
            high_watermark: replica.high_watermark(),
            end: log.end(),
            has_caught_up,
            witnesses: replica.possible_successors(),
        })
    }

    /// Whether the records below the high watermark are all acknowledged ones, if so many witnesses have since said that
    /// they know no later leader epoch. The controller can say this for all of them (K9).
    pub fn is_current(&self, confirmations: usize, rules: impl Rules) -> bool {
        (self.has_caught_up || rules.injects(Bug::ReadBeforeCatchingUp))
            && (confirmations >= self.witnesses.len() || rules.injects(Bug::ReadFromDeposed))
    }
}
