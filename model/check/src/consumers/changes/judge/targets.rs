//! When a group epoch begins, and what the assignors promise.

use std::collections::BTreeSet;

use kraft_model::collect::CollectByInsert;
use kraft_model::group::{ConsumerGroup, Partitions, Subscriber};

use super::super::broker::Broker;
use super::super::state::State;
use super::super::verdict::{FAIR, NEEDED, TARGETS, Verdict, require};
use super::step::Step;

/// Whether the member names the topic, or its pattern is known to match it.
pub(crate) fn subscribes(group: &ConsumerGroup, member: &Subscriber, topic: &str) -> bool {
    let resolved = member.pattern.as_ref().and_then(|pattern| group.pattern(pattern));
    member.topics.contains(topic) || resolved.is_some_and(|it| it.topics.contains(topic))
}

/// N7: `range` needs more votes than `uniform`.
pub(crate) fn assignor(group: &ConsumerGroup) -> &'static str {
    let wishes = || group.members().filter_map(|(_, it)| it.subscriber.assignor.as_deref());
    let is_range = 2 * wishes().filter(|&it| it == "range").count() > wishes().count();
    if is_range { "range" } else { "uniform" }
}

/// A member, as far as the promises are about it.
struct Share<'a> {
    /// Its place for `range`: static members come first.
    place: (bool, Option<&'a str>, &'a str),
    /// The partitions of its topics.
    wanted: Partitions,
    /// Those of them that were in its last target.
    before: Partitions,
    target: &'a Partitions,
}

fn shares<'a>(broker: &Broker, group: &'a ConsumerGroup) -> Vec<Share<'a>> {
    let shares = group.members().map(|(id, it)| {
        let instance = it.subscriber.instance.as_deref();
        Share {
            place: (instance.is_none(), instance, id),
            wanted: broker.partitions(|topic| subscribes(group, it.subscriber, topic)),
            before: Partitions::new(),
            target: it.target,
        }
    });
    shares.collect()
}

/// N6: everything on which the targets depend, apart from the assignor. A static member counts by
/// its instance id.
fn inputs(broker: &Broker) -> impl PartialEq {
    let members = broker.group().into_iter().flat_map(|group| {
        group.members().map(move |(id, member)| {
            let it = member.subscriber;
            let resolved = it.pattern.as_ref().and_then(|pattern| group.pattern(pattern));
            let wanted = broker.partitions(|topic| subscribes(group, it, topic));
            let name = it.instance.as_deref().unwrap_or(id);
            (name, &it.topics, &it.pattern, resolved.map(|it| &it.topics), wanted)
        })
    });
    members.collect_by_insert::<BTreeSet<_>>()
}

impl Step<'_> {
    /// N6: an epoch begins if and only if the partitions have to be assigned again.
    pub(crate) fn judge_epoch(&self) -> Verdict {
        let (before, after) = (self.before, self.after);
        let [was, is] = [before, after].map(|it| it.group().map_or(0, |it| it.epoch().epoch));
        let is_same = self.effects.records.is_empty() && before.topics == after.topics;
        let is_due = !is_same && inputs(before) != inputs(after);
        let expected = was.saturating_add(is_due.into());
        require!(NEEDED, is == expected, "the group epoch is {is}, not {expected}");
        Ok(())
    }

    /// N7, N18, N19: targets change only with the assignment epoch, and as the assignor promises.
    pub(crate) fn judge_targets(&self, group: &ConsumerGroup) -> Verdict {
        let before = self.before.group();
        let earlier = |id| Some(before?.member(self.cause.earlier(id))?.target);
        if before.is_some_and(|it| it.assignment_epoch() == group.assignment_epoch()) {
            let is_same =
                group.members().all(|(id, it)| earlier(id).is_none_or(|was| was == it.target));
            require!(NEEDED, is_same, "targets change within an assignment epoch");
            return Ok(());
        }
        if self.after.is_at_last_epoch() {
            return Ok(());
        }
        let mut shares = shares(self.after, group);
        for share in &mut shares {
            share.before = earlier(share.place.2).map(|it| it & &share.wanted).unwrap_or_default();
        }
        match assignor(group) {
            "range" => judge_range(self.after, shares),
            _ => judge_uniform(&shares),
        }
    }
}

/// N19: the subscribers of each topic get its partitions in their order, and the first ones get
/// what cannot be divided.
fn judge_range(broker: &Broker, mut shares: Vec<Share<'_>>) -> Verdict {
    shares.sort_by_key(|share| share.place);
    for topic in broker.topics.keys() {
        let all = broker.partitions(|name| name == topic);
        let subscribers = shares.iter().filter(|share| all.is_subset(&share.wanted));
        let ranges: Vec<_> = subscribers.map(|share| share.target & &all).collect();
        let (Some(first), Some(last)) = (ranges.first(), ranges.last()) else { continue };
        let is_even =
            first.len() <= last.len() + 1 && ranges.is_sorted_by(|a, b| a.len() >= b.len());
        let is_ordered = ranges.iter().flatten().eq(&all);
        require!(FAIR, is_even && is_ordered, "the ranges of {topic} are {ranges:?}");
    }
    Ok(())
}

/// N18: the targets are even. With equal subscriptions as few partitions move as possible. With
/// different ones none moves if the last targets are still complete and even.
fn judge_uniform(shares: &[Share<'_>]) -> Verdict {
    require!(FAIR, is_even(shares, |it| it.target), "the targets are uneven");
    let before: Partitions = shares.iter().flat_map(|it| &it.before).copied().collect_by_insert();
    let all: Partitions = shares.iter().flat_map(|it| &it.wanted).copied().collect_by_insert();
    if before.len() < shares.iter().map(|it| it.before.len()).sum() {
        // A failover has cut off some of the last targets.
        return Ok(());
    }
    let kept: usize = shares.iter().map(|it| it.before.intersection(it.target).count()).sum();
    let possible = if shares.iter().all(|it| it.wanted == all) {
        let (least, rest) = (all.len() / shares.len(), all.len() % shares.len());
        let with_more = shares.iter().filter(|it| it.before.len() > least).count();
        shares.iter().map(|it| it.before.len().min(least)).sum::<usize>() + rest.min(with_more)
    } else if before == all && is_even(shares, |it| &it.before) {
        all.len()
    } else {
        0
    };
    require!(FAIR, kept >= possible, "members keep {kept} partitions, and could keep {possible}");
    Ok(())
}

/// Whether no partition could go to a member that has at least two fewer than its owner.
fn is_even<'a>(shares: &'a [Share<'_>], of: fn(&'a Share<'_>) -> &'a Partitions) -> bool {
    shares.iter().all(|rich| {
        let mut poor = shares.iter().filter(|poor| of(poor).len() + 2 <= of(rich).len());
        poor.all(|poor| poor.wanted.is_disjoint(of(rich)))
    })
}

impl State {
    /// N6, N7: unless new targets are due, each partition of a subscribed topic is in the target of
    /// exactly one of its subscribers.
    pub(crate) fn judge_coverage(&self) -> Verdict {
        let is_assigned = |group: &&ConsumerGroup| group.assignment_epoch() == group.epoch().epoch;
        let group = self.broker.group().filter(is_assigned);
        let Some(group) = group.filter(|_| !self.broker.is_at_last_epoch()) else { return Ok(()) };
        let shares = shares(&self.broker, group);
        for Share { place: (.., id), wanted, target, .. } in &shares {
            require!(TARGETS, target.is_subset(wanted), "{id} has not subscribed to {target:?}");
            for partition in wanted {
                let owners = shares.iter().filter(|it| it.target.contains(partition)).count();
                require!(TARGETS, owners == 1, "{partition:?} is in {owners} targets");
            }
        }
        Ok(())
    }
}
