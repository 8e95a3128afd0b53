//! S5: which partitions a member asks. It follows from the members and the topics, so no record has it.

use std::collections::BTreeMap;

use super::group::ShareGroup;
use crate::TopicPartition;
use crate::collect::CollectByInsert;
use crate::coordinator::partition_of;
use crate::group::consumer::{Partitions, Topics};

/// The subscribers of each topic, by their ids.
pub(super) struct Assignment<'a>(BTreeMap<&'a str, Vec<&'a str>>);

impl<'a> Assignment<'a> {
    pub(super) fn of(group: &'a ShareGroup) -> Assignment<'a> {
        let mut subscribers: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (id, member) in &group.members {
            member.topics.iter().for_each(|topic| subscribers.entry(topic).or_default().push(id));
        }
        Assignment(subscribers)
    }

    /// Deals the longer of two lists, subscribers and partitions, round the shorter one. Each topic begins with another
    /// member, so that the remainders spread.
    pub(super) fn partitions(&self, id: &str, topics: &Topics) -> Partitions {
        let own = self.0.iter().filter_map(|(name, subscribers)| {
            let (place, topic) = (subscribers.binary_search(&id).ok()?, topics.get(name)?);
            let members = subscribers.len();
            let turn = (place as i32 + partition_of(name, members)) % members as i32;
            let dealt = (turn.checked_rem(topic.partitions)?..topic.partitions).step_by(members);
            Some(dealt.map(|partition| TopicPartition { topic: topic.id, partition }))
        });
        own.flatten().collect_by_insert()
    }
}
