//! Who is a member, and how the epoch and the partitions of one may change.

use std::collections::BTreeSet;

use kraft_model::collect::CollectByInsert;
use kraft_model::group::{ConsumerGroup, MemberPhase, Partitions};

use super::super::bounds::PAUSE;
use super::super::state::State;
use super::super::verdict::{COMMITS, MEMBERS, OWNER, RELOAD, STEPS, Verdict, require};
use super::step::Step;
use crate::consumers::GROUP;

impl Step<'_> {
    /// N15, N21: members come and go only by their own requests and timers. A classic client that
    /// is in no generation yet joins again after an upgrade.
    pub(crate) fn judge_membership(&self) -> Verdict {
        let classic = self.before.classic();
        let is_new = |id: &str| classic.is_some_and(|group| group.members[id].is_new);
        let stays = |id: &&str| self.cause.removed.as_deref() != Some(id) && !is_new(id);
        let earlier = self.before.members().map(|(id, _)| id).filter(stays);
        let expected: BTreeSet<_> = earlier.chain(self.cause.sender.as_deref()).collect_by_insert();
        let members: Vec<_> = self.after.members().map(|(id, _)| id).collect();
        let is_right = members.iter().eq(&expected);
        require!(MEMBERS, is_right, "the members are {members:?}, not {expected:?}");
        Ok(())
    }

    /// Only the sender's member changes, apart from targets.
    pub(crate) fn judge_members(&self, group: &ConsumerGroup) -> Verdict {
        let Some(before) = self.before.group() else { return Ok(()) };
        for (id, is) in group.members() {
            let Some(was) = before.member(self.cause.earlier(id)) else { continue };
            if !self.cause.is_sender(id) {
                let is_same = is.subscriber == was.subscriber && is.current == was.current;
                require!(MEMBERS, is_same, "{id} changes from {was:?} to {is:?}");
            }
        }
        self.cause.sender.as_ref().map_or(Ok(()), |id| self.judge_sender(before, group, id))
    }

    /// N8, N10, N11, N14: one step towards the target, such that late commits can be told apart.
    fn judge_sender(&self, before: &ConsumerGroup, group: &ConsumerGroup, id: &str) -> Verdict {
        let Some(member) = group.member(id).filter(|it| it.current.epoch != PAUSE) else {
            return Ok(());
        };
        let (is, earlier) = (member.current, self.cause.earlier(id));
        let mut was = before.member(earlier).map(|it| it.current.clone()).unwrap_or_default();
        if earlier != id {
            // N5: what the last process had to give up is free.
            (was.epoch, was.revoking) = Default::default();
        }
        require!(
            STEPS,
            is.epoch >= was.epoch,
            "its epoch falls from {} to {}",
            was.epoch,
            is.epoch
        );
        for (partition, &since) in is.assigned.iter().chain(&is.revoking) {
            let kept = was.assigned.get(partition);
            let kept = kept.or(was.revoking.get(partition).filter(|_| !is.revoking.is_empty()));
            let expected = kept.copied().unwrap_or(is.epoch);
            require!(
                COMMITS,
                since == expected,
                "it has {partition:?} since {since}, not {expected}"
            );
            let is_due = kept.is_some() || member.target.contains(partition);
            require!(STEPS, is_due, "it gets {partition:?}, which is not in its target");
        }
        let assigned: Partitions = was.assigned.keys().copied().collect_by_insert();
        let keeps = (&assigned & member.target).iter().all(|it| is.assigned.contains_key(it));
        require!(STEPS, keeps, "it loses partitions of its target: {member:?}");
        let is_fenced = was.partitions().is_subset(&is.partitions()) || is.epoch > was.epoch;
        let is_last = self.after.is_at_last_epoch();
        require!(COMMITS, is_fenced || is_last, "it has given partitions up, and keeps its epoch");
        Ok(())
    }
}

impl State {
    /// N10, N13, N21: no two members read a partition, and the group knows who reads what. A process
    /// that was removed and does not know it reads on; its offsets are refused (O11).
    pub(crate) fn judge_readers(&self) -> Verdict {
        let (broker, mut read) = (&self.broker, Partitions::new());
        for process in self.processes.iter().filter(|it| broker.is_member(&it.id)) {
            let (id, member) = (&process.id, broker.group().and_then(|it| it.member(&process.id)));
            for partition in process.reads().iter().filter(|it| broker.name_of(it.topic).is_some())
            {
                require!(OWNER, read.insert(*partition), "{id} and another read {partition:?}");
                let is_known = member.is_none_or(|it| it.current.has(partition));
                require!(OWNER, is_known, "{id} reads {partition:?}, and others can get it");
            }
        }
        Ok(())
    }

    /// N8: the phase of a member follows from its partitions.
    pub(crate) fn judge_phases(&self) -> Verdict {
        let Some(group) = self.broker.group() else { return Ok(()) };
        for (id, member) in group.members() {
            let current = member.current;
            let is_revoking = current.phase == MemberPhase::Unrevoked;
            let has_target = current.assigned.keys().eq(member.target);
            let is_settled = current.epoch == group.epoch().epoch && !is_revoking;
            let is_right = is_revoking != current.revoking.is_empty()
                && (!is_settled || has_target == (current.phase == MemberPhase::Stable));
            require!(STEPS, is_right, "{id} is {member:?}");
        }
        Ok(())
    }

    /// G15: the compacted log has the state in memory, and nothing of what is gone.
    pub(crate) fn judge_log(&self) -> Verdict {
        let (loaded, latest) = (self.broker.load()?, self.broker.machine.latest());
        require!(RELOAD, loaded == *latest, "the log has {loaded:?}");
        let Some(group) = self.broker.group() else { return Ok(()) };
        require!(RELOAD, latest.group(GROUP).is_none(), "the log has the group in both protocols");
        let used =
            |pattern| group.members().any(|(_, it)| it.subscriber.pattern.as_deref() == pattern);
        require!(RELOAD, group.patterns().map(Some).all(used), "the log has an unused pattern");
        // Two records for the epochs, three for each member, and one for each pattern.
        let needed = 2 + 3 * group.members().count() + group.patterns().count();
        require!(RELOAD, group.records().len() == needed, "the log has a former member: {group:?}");
        Ok(())
    }
}
