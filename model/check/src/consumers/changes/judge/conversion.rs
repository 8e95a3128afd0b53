//! When a group changes its protocol, and what its members keep.

use kraft_model::collect::CollectByInsert;
use kraft_model::group::{ClassicGroup, ConsumerGroup, Partitions, Phase};

use super::super::bounds::{ChangeModel, PROTOCOL, PROTOCOL_TYPE};
use super::super::embedded::{Metadata, assigned};
use super::super::state::State;
use super::super::verdict::{CONVERTED, NEEDED, Verdict, require};
use super::step::Step;
use crate::consumers::GROUP;

impl Step<'_> {
    /// N21: the members keep their generation, their timeouts and their assignments. They have to
    /// give up what else they have reported.
    pub(crate) fn judge_upgrade(&self, classic: &ClassicGroup, group: &ConsumerGroup) -> Verdict {
        let (epoch, generation) = (group.epoch().epoch, classic.generation);
        let is_next = epoch > generation || self.after.is_at_last_epoch();
        require!(NEEDED, is_next, "generation {generation} is followed by epoch {epoch}");
        let stored = self.before.machine.latest().group(GROUP);
        for (id, is) in group.members().filter(|(id, _)| !self.cause.is_sender(id)) {
            let (was, it) = (&classic.members[id], is.subscriber);
            let metadata = Metadata::read(was.metadata(PROTOCOL), self.before);
            let is_same = (&it.instance, &it.client_id, &it.client_host, it.rebalance_timeout)
                == (&was.instance, &was.client_id, &was.client_host, was.rebalance_timeout)
                && it.classic.as_ref().map(|it| (it.session_timeout, &it.protocols))
                    == Some((was.session_timeout, &was.protocols))
                && it.topics.iter().eq(&metadata.topics)
                && it.rack.is_some() == (metadata.version > 2);
            require!(CONVERTED, is_same, "{id} was {was:?}, and is {it:?}");
            let assignment = stored.and_then(|it| it.members.get(id)).map(|it| &it.assignment[..]);
            let own = assigned(assignment.unwrap_or_default(), self.before);
            let current = is.current;
            let mut epochs = current.assigned.values().chain(current.revoking.values());
            let has_same = current.assigned.keys().eq(&own)
                && current.revoking.keys().eq(metadata.owned.difference(&own))
                && (current.epoch, current.previous) == (generation, generation)
                && epochs.all(|&since| since == generation);
            require!(CONVERTED, has_same, "{id} had {own:?}, and has {current:?}");
        }
        Ok(())
    }

    /// N23: the members keep their timeouts and their partitions, and a rebalance begins. The
    /// generation is the epoch of those that had their targets.
    pub(crate) fn judge_downgrade(&self, group: &ConsumerGroup, classic: &ClassicGroup) -> Verdict {
        require!(CONVERTED, self.model.may_downgrade(), "the policy forbids a downgrade");
        require!(CONVERTED, classic.members.len() <= self.model.max_sizes[1], "too many members");
        let is_rebalancing = matches!(classic.phase, Phase::Preparing { is_first: false })
            || (classic.members.len() == 1 && self.cause.sender.is_some());
        require!(CONVERTED, is_rebalancing, "the group is {:?}", classic.phase);
        let stored = self.after.machine.latest().group(GROUP);
        let stored = stored.filter(|it| {
            (it.generation, &*it.protocol_type, it.protocol.as_deref())
                == (group.assignment_epoch(), PROTOCOL_TYPE, Some(PROTOCOL))
                && it.members.keys().eq(classic.members.keys())
        });
        require!(CONVERTED, stored.is_some(), "the record of the classic group is wrong");
        for (id, is) in classic.members.iter().filter(|(id, _)| !self.cause.is_sender(id)) {
            let Some(was) = group.member(id) else { continue };
            let it = was.subscriber;
            let is_same = (&it.instance, &it.client_id, &it.client_host, it.rebalance_timeout)
                == (&is.instance, &is.client_id, &is.client_host, is.rebalance_timeout)
                && it.classic.as_ref().map(|it| (it.session_timeout, &it.protocols))
                    == Some((is.session_timeout, &is.protocols))
                && !is.is_new;
            require!(CONVERTED, is_same, "{id} was {it:?}, and is {is:?}");
            let had: Partitions = was.current.assigned.keys().copied().collect_by_insert();
            let had = &had & &self.after.partitions(|topic| it.topics.contains(topic));
            let has = stored.map(|it| assigned(&it.members[id].assignment, self.after));
            require!(CONVERTED, has.as_ref() == Some(&had), "{id} had {had:?}, and has {has:?}");
        }
        Ok(())
    }
}

impl State {
    /// N23: a group of classic members speaks their protocol if it may.
    pub(crate) fn judge_protocol(&self, model: &ChangeModel) -> Verdict {
        let Some(group) = self.broker.consumers() else { return Ok(()) };
        require!(CONVERTED, self.broker.machine.live(GROUP).is_none(), "it speaks both protocols");
        let is_due = model.may_downgrade()
            && group.members().count() <= model.max_sizes[1]
            && group.members().all(|(_, it)| it.subscriber.classic.is_some());
        require!(CONVERTED, !is_due, "only classic members are left");
        Ok(())
    }
}
