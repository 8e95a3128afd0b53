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
    /// The other members of the ISR.
    pub witnesses: Vec<NodeId>,
    /// So many other replicas leave fewer than `min.insync.replicas` to a later leader.
    pub quorum: usize,
}

impl Standing {
    /// # Errors
    /// The replica does not lead.
    pub fn of<R: Rules>(replica: &Replica<R>, log: &impl DataLog) -> Result<Standing, ErrorCode> {
        let has_caught_up = match replica.latest(log, None) {
            Err(ErrorCode::OffsetNotAvailable) => false,
            other => other.map(|_| true)?,
        };
        let replicas = replica.partition().replicas.len();
        let others = replica.isr().iter().filter(|it| Some(**it) != replica.leader());
        Ok(Standing {
            epoch: replica.leader_epoch(),
            high_watermark: replica.high_watermark(),
            end: log.end(),
            has_caught_up,
            witnesses: others.copied().collect(),
            quorum: replicas.saturating_sub(replica.view().min_isr as usize),
        })
    }

    /// Whether the records below the high watermark are all acknowledged ones, if so many witnesses have since said that
    /// they know no later leader epoch.
    pub fn is_current(&self, confirmations: usize, rules: impl Rules) -> bool {
        (self.has_caught_up || rules.injects(Bug::ReadBeforeCatchingUp))
            && (confirmations >= self.quorum.min(self.witnesses.len())
                || rules.injects(Bug::ReadFromDeposed))
    }
}
