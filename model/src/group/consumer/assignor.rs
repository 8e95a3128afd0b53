//! The assignors among which members choose.

use super::candidate::Candidate;
use super::group::ConsumerGroup;
use super::record::Partitions;
use super::topics::Topics;
use super::{range, uniform};
use crate::collect::CollectByInsert;

/// Returns the partitions of each member. Every partition of a topic goes to one that subscribes to
/// it.
type Assignor = fn(&[Candidate<'_>]) -> Vec<Partitions>;

const UNIFORM: &str = "uniform";

/// The first one is the default.
const ASSIGNORS: &[(&str, Assignor)] = &[(UNIFORM, uniform::assign), ("range", range::assign)];

pub(super) fn is_known(name: &str) -> bool {
    ASSIGNORS.iter().any(|(own, _)| *own == name)
}

/// The assignor that most members want, of those that want any.
pub(super) fn elected(group: &ConsumerGroup) -> &'static str {
    choose(group).0
}

fn choose(group: &ConsumerGroup) -> (&'static str, Assignor) {
    let votes = |name: &str| group.tally().assignors.of(name);
    // The first one of several with the same number of votes.
    let elected = ASSIGNORS.iter().rev().max_by_key(|(name, _)| votes(name));
    *elected.unwrap_or(&ASSIGNORS[0])
}

/// A target for each member.
pub(crate) fn assign(group: &ConsumerGroup, topics: &Topics) -> Vec<(String, Partitions)> {
    let candidates = group.members().map(|(id, member)| {
        let names = group.topics_of(member.subscriber).into_iter();
        let known = names.filter_map(|name| topics.get(name));
        Candidate {
            id,
            instance: member.subscriber.instance.as_deref(),
            topics: known.map(|topic| (topic.id, topic.partitions)).collect_by_insert(),
            before: member.target,
        }
    });
    let candidates: Vec<_> = candidates.collect();
    let (_, assignor) = choose(group);
    let targets = assignor(&candidates);
    candidates.iter().map(|it| it.id.to_owned()).zip(targets).collect()
}

/// As [`assign`], for a group whose targets were computed for the topics that it still has. It may
/// leave out members that keep their targets, so that a join costs only what it moves.
pub(super) fn reassign(group: &ConsumerGroup, topics: &Topics) -> Vec<(String, Partitions)> {
    let known = group.topics().into_iter().filter_map(|name| topics.get(name));
    let partitions: usize = known.map(|topic| topic.partitions as usize).sum();
    let tally = group.tally();
    // The target of a member that was deleted without a new epoch is missing.
    let is_complete = tally.load() == partitions;
    match elected(group) == UNIFORM && tally.has_one_subscription() && is_complete {
        true => uniform::level(group),
        false => assign(group, topics),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::group::consumer::record::{ConsumerRecord, Subscriber};
    use crate::group::consumer::topics::KnownTopic;
    use crate::{TopicId, TopicPartition};

    /// Members by their names, each with its topics. A topic has as many partitions as its number
    /// says.
    fn assigned(
        assignor: Assignor,
        members: &[(&'static str, &[i32])],
        before: &BTreeMap<String, Partitions>,
    ) -> BTreeMap<String, Partitions> {
        let nothing = Partitions::new();
        let topics = |topics: &[i32]| topics.iter().map(|&it| (TopicId(it as u128), it)).collect();
        let candidate = |&(id, own): &(&'static str, &[i32])| Candidate {
            id,
            instance: None,
            topics: topics(own),
            before: before.get(id).unwrap_or(&nothing),
        };
        let candidates: Vec<_> = members.iter().map(candidate).collect();
        let names = members.iter().map(|(name, _)| (*name).to_owned());
        names.zip(assignor(&candidates)).collect()
    }

    fn loads(targets: &BTreeMap<String, Partitions>) -> Vec<usize> {
        targets.values().map(Partitions::len).collect()
    }

    fn at(topic: i32, partition: i32) -> TopicPartition {
        TopicPartition { topic: TopicId(topic as u128), partition }
    }

    #[test]
    fn members_share_equally_and_keep_what_they_can() {
        let alone = assigned(uniform::assign, &[("a", &[8])], &BTreeMap::new());
        let two = assigned(uniform::assign, &[("a", &[8]), ("b", &[8])], &alone);
        assert_eq!(loads(&two), [4, 4]);
        let three = assigned(uniform::assign, &[("a", &[8]), ("b", &[8]), ("c", &[8])], &two);
        assert_eq!(loads(&three), [3, 3, 2]);
        assert!(three["a"].is_subset(&two["a"]) && three["b"].is_subset(&two["b"]));
        let without = assigned(uniform::assign, &[("b", &[8]), ("c", &[8])], &three);
        assert_eq!(loads(&without), [4, 4]);
        assert!(three["b"].is_subset(&without["b"]) && three["c"].is_subset(&without["c"]));
        let all = without.values().flatten().copied().collect::<Partitions>();
        assert_eq!(all.len(), 8, "each has one owner");
    }

    #[test]
    fn members_with_different_topics_get_equally_many_partitions_as_far_as_possible() {
        let alone = assigned(uniform::assign, &[("a", &[2, 6])], &BTreeMap::new());
        let members: &[(&'static str, &[i32])] = &[("a", &[2, 6]), ("b", &[6]), ("c", &[3])];
        let targets = assigned(uniform::assign, members, &alone);
        assert_eq!(loads(&targets), [4, 4, 3]);
        assert!([at(2, 0), at(2, 1)].iter().all(|it| targets["a"].contains(it)));
        let fewer = assigned(uniform::assign, &[("a", &[2]), ("b", &[6])], &targets);
        assert_eq!(loads(&fewer), [2, 6]);
    }

    #[test]
    fn reading_only_some_members_gives_the_same_targets_for_any_loads() {
        let subscriber =
            Subscriber { topics: ["orders".to_owned()].into(), ..Subscriber::default() };
        let write = |mut group: ConsumerGroup, (member, target)| {
            group.replay(&ConsumerRecord::Target { member, partitions: Some(target) });
            group
        };
        // The digits of `loads` are those of five members. The last partition may be in no target.
        for (loads, missing) in (0..5_i32.pow(5)).flat_map(|loads| [(loads, 0), (loads, 1)]) {
            let (mut group, mut next) = (ConsumerGroup::default(), 0);
            for place in 0..5 {
                let (member, load) = (place.to_string(), loads / 5_i32.pow(place) % 5);
                let target = (next..next + load).map(|partition| at(1, partition)).collect();
                group = write(group, (member.clone(), target));
                group.replay(&ConsumerRecord::Member {
                    member,
                    subscriber: Some(subscriber.clone()),
                });
                next += load;
            }
            let (name, partitions) = ("orders".to_owned(), next + missing);
            let topics = Topics::from(vec![KnownTopic { name, id: TopicId(1), partitions }]);
            let [some, all] = [reassign, assign]
                .map(|it| it(&group, &topics).into_iter().fold(group.clone(), write));
            assert_eq!(some, all);
        }
    }

    #[test]
    fn a_range_is_the_same_in_all_topics_of_the_same_size() {
        let members: &[(&'static str, &[i32])] = &[("a", &[3, 5]), ("b", &[3, 5])];
        let targets = assigned(range::assign, members, &BTreeMap::new());
        assert_eq!(targets["b"], [at(3, 2), at(5, 3), at(5, 4)].into());
        assert_eq!(loads(&targets), [5, 3]);
    }

    #[test]
    fn static_members_come_first_so_that_their_next_process_has_the_same_range() {
        let (nothing, topics) = (Partitions::new(), BTreeMap::from([(TopicId(2), 2)]));
        let candidate =
            |id, instance| Candidate { id, instance, topics: topics.clone(), before: &nothing };
        let targets = range::assign(&[candidate("a", None), candidate("b", Some("first"))]);
        assert_eq!(targets, [[at(2, 1)].into(), [at(2, 0)].into()]);
    }
}
