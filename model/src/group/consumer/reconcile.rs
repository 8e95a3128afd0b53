//! Moves a member towards its target.
//!
//! ```text
//!                 has to give some up              all are given up
//!   Stable ───────────────────────▶ Unrevoked ───────────────────────▶ Stable, in the epoch of its target
//!     │                                                                  ▲
//!     └── others have some that it is to get ──▶ Unreleased ── free ─────┘
//! ```

use std::collections::BTreeMap;

use crate::collect::CollectByInsert;
use crate::{Bug, Rules, TopicPartition};

use super::group::ConsumerGroup;
use super::record::{Current, MemberPhase, Partitions};

impl ConsumerGroup {
    /// The partitions that the member has and is to lose.
    pub fn leaving(&self, id: &str) -> impl Iterator<Item = &TopicPartition> {
        self.member(id).into_iter().flat_map(|member| {
            let assigned = member.current.assigned.keys();
            assigned.filter(|partition| !member.target.contains(partition))
        })
    }

    /// N8: the member's next step towards its target. `known` is the epoch of its client, and
    /// `held` the partitions that the client has reported.
    pub(crate) fn reconcile(
        &self,
        id: &str,
        known: i32,
        held: &Partitions,
        rules: impl Rules,
    ) -> Option<Current> {
        let member = self.member(id)?;
        let current = member.current;
        let has_given_up = |partitions: &BTreeMap<TopicPartition, i32>| {
            partitions.keys().all(|partition| !held.contains(partition))
                || rules.injects(Bug::AdvanceWithoutRevocation)
        };
        let is_done = match current.phase {
            MemberPhase::Stable => current.epoch == self.assignment_epoch(),
            MemberPhase::Unrevoked => !has_given_up(&current.revoking),
            MemberPhase::Unreleased => false,
        };
        if is_done {
            return None;
        }
        let assigned = current.assigned.clone().into_iter();
        let (kept, revoking): (BTreeMap<_, _>, BTreeMap<_, _>) =
            assigned.partition(|(partition, _)| member.target.contains(partition));
        let mut next = match has_given_up(&revoking) {
            true => self.advance(id, member.target, kept, rules),
            false => Current {
                epoch: self.epoch_while_revoking(current, rules),
                previous: current.previous,
                phase: MemberPhase::Unrevoked,
                assigned: kept,
                revoking,
            },
        };
        next.previous = if next.epoch == current.epoch { current.previous } else { known };
        (next != *current).then_some(next)
    }

    /// N14: a member that has given partitions up gets a higher epoch, also if it has to give up
    /// more. Otherwise its late commits could replace those of the next owner.
    fn epoch_while_revoking(&self, current: &Current, rules: impl Rules) -> i32 {
        let has_given_up = current.phase == MemberPhase::Unrevoked;
        match has_given_up && !rules.injects(Bug::EpochKept) {
            true => self.assignment_epoch() - 1,
            false => current.epoch,
        }
    }

    /// N9, N11: the member has the epoch of its target now, and gets what nobody else has.
    fn advance(
        &self,
        id: &str,
        target: &Partitions,
        mut assigned: BTreeMap<TopicPartition, i32>,
        rules: impl Rules,
    ) -> Current {
        let epoch = self.assignment_epoch();
        let missing = target.iter().filter(|&partition| !assigned.contains_key(partition));
        let free = match rules.injects(Bug::GrantUnreleased) {
            true => missing.clone().collect_by_insert(),
            false => self.free(missing.clone(), id, rules),
        };
        let has_all = free.len() == missing.count();
        let phase = if has_all { MemberPhase::Stable } else { MemberPhase::Unreleased };
        assigned.extend(free.into_iter().map(|&partition| (partition, epoch)));
        Current { epoch, previous: epoch, phase, assigned, revoking: BTreeMap::new() }
    }
}
