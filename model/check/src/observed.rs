//! The common parts of the models `replica` and `cluster`: the records that the clients of one partition have observed,
//! the invariants about them, and the messages of a replica.

use kraft_model::inline::InlineVec;
use kraft_model::invariant::replica::{self as invariant, ReplicaLog};
use kraft_model::metadata::IsrProposal;
use kraft_model::replica::small_log::{SmallBatch, SmallLog, SmallRecord};
use kraft_model::replica::{Effect, Event, FetchOutcome, Objection, Timer};
use kraft_model::{ErrorCode, Offset};

use crate::shared::Shared;

/// The largest number of records.
pub(crate) const RECORDS: usize = 4;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Observed {
    /// The offset of each acknowledged record, by its value.
    pub acknowledged: [Option<u8>; RECORDS],
    /// The first record that a replica has returned to a consumer, by offset.
    pub shown: InlineVec<SmallRecord, RECORDS>,
}

impl Observed {
    /// After a step, producers receive their responses, and consumers read all records that the replica returns.
    pub fn note(&mut self, replica: &impl ReplicaLog<Record = SmallRecord>, effects: &[Effect]) {
        for effect in effects {
            if let Effect::ProduceResponse { request, result: Ok(appended) } = effect
                && let Some(slot) = self.acknowledged.get_mut(*request as usize)
            {
                *slot = Some(appended.base.0 as u8);
            }
        }
        let visible = replica.high_watermark();
        while (self.shown.len() as i64) < visible.0 {
            let Some(record) = replica.record(Offset(self.shown.len() as i64)) else { return };
            self.shown.push(record);
        }
    }

    pub(crate) fn forget_acknowledged_below(&mut self, start: Offset) {
        for acknowledged in &mut self.acknowledged {
            acknowledged.take_if(|offset| Offset(i64::from(*offset)) < start);
        }
    }

    pub fn shown(&self) -> impl Iterator<Item = (Offset, SmallRecord)> + '_ {
        (0..).map(Offset).zip(self.shown.iter().copied())
    }

    pub(crate) fn acknowledged_are_on(
        &self,
        replica: &impl ReplicaLog<Record = SmallRecord>,
    ) -> bool {
        (0..).zip(self.acknowledged).all(|(value, offset)| {
            let found = |at: u8| replica.record(Offset(at.into()));
            offset.is_none_or(|at| found(at).is_some_and(|record| record.value == value))
        })
    }

    pub(crate) fn shown_are_on(&self, replica: &impl ReplicaLog<Record = SmallRecord>) -> bool {
        invariant::has_acknowledged_records(replica, self.shown())
    }

    pub(crate) fn agrees_with<B: ReplicaLog<Record = SmallRecord>>(
        &self,
        brokers: &[Shared<B>],
    ) -> bool {
        brokers.iter().all(|broker| invariant::serves_the_same_records(&**broker, self.shown()))
    }

    /// This includes records that were deleted since.
    pub(crate) fn has_shown_each_record_once(&self) -> bool {
        are_once_and_in_order(&self.shown)
    }

    /// Whether a leader after the first one has appended an acknowledged record.
    pub(crate) fn has_record_of_later_leader(&self) -> bool {
        let offsets = self.acknowledged.iter().flatten();
        offsets.filter_map(|&at| self.shown.get(usize::from(at))).any(|record| record.epoch > 0)
    }
}

pub(crate) fn logs_agree<B: ReplicaLog>([a, b, c]: &[Shared<B>; 3]) -> bool {
    let pairs = [(a, b), (a, c), (b, c)];
    pairs.into_iter().all(|(one, other)| invariant::agree_below_high_watermark(&**one, &**other))
}

pub(crate) fn has_each_record_once(log: &SmallLog) -> bool {
    are_once_and_in_order(log.records())
}

fn are_once_and_in_order(records: &[SmallRecord]) -> bool {
    let records = records.iter().filter(|record| !record.is_marker());
    let sequences = records.filter_map(|record| record.produced);
    invariant::once_and_in_order(sequences.map(|(_, sequence)| i32::from(sequence)))
}

/// The response to a fetch, among the effects of the leader's step.
pub(crate) fn fetch_outcome(effects: &[Effect]) -> Option<&FetchOutcome<Offset>> {
    effects.iter().find_map(|effect| match effect {
        Effect::FetchResponse { outcome, .. } => Some(outcome),
        _ => None,
    })
}

/// D3: the objection among the effects of a follower's step.
pub(crate) fn objection(effects: &[Effect]) -> Option<Objection> {
    effects.iter().find_map(|effect| match effect {
        Effect::Object { objection, .. } => Some(*objection),
        _ => None,
    })
}

/// D3: whether the leader's step has overruled an objection.
pub(crate) fn overrules(effects: &[Effect]) -> bool {
    effects.iter().any(|effect| matches!(effect, Effect::Overrule { .. }))
}

/// D3: whether the follower flushes its log before it objects. The models do that at once.
pub(crate) fn flushes_first(effects: &[Effect]) -> bool {
    effects.contains(&Effect::Flush) && pauses(effects)
}

/// Whether the follower waits before its next fetch. The models end that pause at once.
pub(crate) fn pauses(effects: &[Effect]) -> bool {
    effects.contains(&Effect::SetTimer(Timer::FetchRetry))
}

/// A leader receives the controller's response to its proposal.
pub(crate) fn alter_response(
    proposal: IsrProposal,
    answer: Result<(), ErrorCode>,
) -> Event<SmallBatch> {
    let IsrProposal { leader_epoch, partition_epoch, .. } = proposal;
    Event::AlterPartitionResponse { leader_epoch, partition_epoch, answer: Some(answer) }
}
