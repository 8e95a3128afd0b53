//! Stores the subscription of a member.

use super::draft::Draft;
use super::record::{ClassicMember, ConsumerRecord, Current, Subscriber};
use super::request::{ConsumerHeartbeat, JOIN};
use super::topics::Topics;
use crate::ErrorCode;
use crate::collect::CollectByInsert;
use crate::limits::MAX_SUBSCRIPTIONS;

impl ConsumerHeartbeat {
    /// Roughly the bytes that the member's record takes up.
    pub fn size(&self) -> usize {
        let texts = [&self.instance, &self.rack, &self.pattern, &self.assignor];
        let texts = texts.into_iter().flatten().chain([&self.member, &self.client_id]);
        let topics = self.topics.iter().flatten();
        let classic = self.classic.as_ref().map_or(0, ClassicMember::size);
        texts.chain(topics).map(|text| text.len() + 5).sum::<usize>() + classic
    }

    /// The member with the fields of this heartbeat.
    fn update(&self, mut member: Subscriber) -> Subscriber {
        let changed = |new: &Option<String>, old: Option<String>| new.clone().or(old);
        member.instance = changed(&self.instance, member.instance);
        member.rack = changed(&self.rack, member.rack);
        member.assignor = changed(&self.assignor, member.assignor);
        member.classic.clone_from(&self.classic);
        member.client_id.clone_from(&self.client_id);
        member.client_host.clone_from(&self.client_host);
        member.rebalance_timeout = self.rebalance_timeout.unwrap_or(member.rebalance_timeout);
        if let Some(topics) = &self.topics {
            member.topics = topics.iter().cloned().collect_by_insert();
        }
        if let Some(pattern) = &self.pattern {
            member.pattern = Some(pattern.clone()).filter(|pattern| !pattern.is_empty());
        }
        member
    }
}

impl Draft {
    /// The sender is a member with this subscription. Returns the member whose place it has taken.
    pub fn admit(
        &mut self,
        heartbeat: &ConsumerHeartbeat,
        topics: &Topics,
    ) -> Result<Option<String>, ErrorCode> {
        let last = self.take_over(heartbeat);
        self.subscribe(heartbeat, topics)?;
        Ok(last)
    }

    /// N6: a member that is new or subscribes to something else begins an epoch.
    fn subscribe(
        &mut self,
        heartbeat: &ConsumerHeartbeat,
        topics: &Topics,
    ) -> Result<(), ErrorCode> {
        let before = self.group.member(&heartbeat.member).map(|it| it.subscriber.clone());
        let after = heartbeat.update(before.clone().unwrap_or_default());
        let is_same =
            |before: &Subscriber| before.topics == after.topics && before.pattern == after.pattern;
        let (is_known, keeps) =
            (before.as_ref() == Some(&after), before.as_ref().is_some_and(is_same));
        if !is_known {
            self.set_subscriber(&heartbeat.member, after);
        }
        if !keeps {
            self.forget_patterns();
            if self.group.subscriptions() > MAX_SUBSCRIPTIONS {
                return Err(ErrorCode::GroupMaxSizeReached);
            }
        }
        // N21: the coordinator has assigned nothing yet in a group that was a classic one.
        let has_other_topics =
            || topics.digest_of(self.group.topics()) != self.group.epoch().topics;
        if !keeps || (heartbeat.epoch == JOIN && has_other_topics()) {
            self.begin_epoch(topics);
        }
        Ok(())
    }

    /// N5: the next process of a static member takes the place of the last one, whose id is
    /// returned.
    fn take_over(&mut self, heartbeat: &ConsumerHeartbeat) -> Option<String> {
        let instance = heartbeat.instance.as_deref().filter(|_| heartbeat.epoch == JOIN)?;
        let last = self.group.static_member(instance)?.to_owned();
        let member = self.group.member(&last).filter(|_| last != heartbeat.member)?;
        let (subscriber, partitions) = (member.subscriber.clone(), Some(member.target.clone()));
        let assigned = member.current.assigned.clone();
        self.erase(&last);
        let member = heartbeat.member.clone();
        self.set_subscriber(&member, subscriber);
        self.set_current(&member, Current { assigned, ..Current::default() });
        self.write(ConsumerRecord::Target { member, partitions });
        Some(last)
    }
}
