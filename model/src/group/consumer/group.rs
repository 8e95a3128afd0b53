//! A group of the consumer protocol, as its records describe it.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::collect::CollectByInsert;
use crate::group::counts::Sign;
use crate::group::description::GroupKind;
use crate::group::streams::{Application, Process, Task};
use crate::shared_map::SharedMap;
use crate::{Bug, ErrorCode, Rules, TopicPartition};

use super::record::{
    AssignmentEpoch, ConsumerRecord, Current, GroupEpoch, Partitions, ResolvedPattern, Subscriber,
};
use super::tally::Tally;

/// So many topics are searched in each subscription rather than compared with it as a whole.
const FEW_TOPICS: usize = 16;

/// N1: a group has three kinds of epochs. The *group epoch* grows when the assignment has to
/// change, the *assignment epoch* is that of the present targets, and each member has the epoch of
/// the last target that it has reached.
///
/// Each record sets a separate value, so compaction does not change the result (G15).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ConsumerGroup {
    epoch: Option<GroupEpoch>,
    assignment: AssignmentEpoch,
    members: SharedMap<Arc<str>, Stored>,
    patterns: SharedMap<String, Arc<ResolvedPattern>>,
    /// Roughly the bytes of all subscriptions.
    bytes: usize,
    tally: Arc<Tally>,
    application: Option<Arc<Application>>,
}

/// The values of a member. It is one as long as it has a subscription.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Stored {
    subscriber: Option<Arc<Subscriber>>,
    target: Arc<Partitions>,
    current: Arc<Current>,
    process: Option<Arc<Process>>,
}

/// A member of a group.
#[derive(Clone, Copy, Debug)]
pub struct Consumer<'a> {
    pub subscriber: &'a Subscriber,
    /// The partitions that the member will have.
    pub target: &'a Partitions,
    pub current: &'a Current,
    /// In a streams group.
    pub process: Option<&'a Process>,
}

impl Consumer<'_> {
    /// The error for a request with an epoch that the member does not have.
    pub(crate) fn stale_epoch(&self) -> ErrorCode {
        match self.subscriber.classic {
            Some(_) => ErrorCode::IllegalGeneration,
            None => ErrorCode::StaleMemberEpoch,
        }
    }
}

impl Stored {
    /// Roughly the bytes in memory. The session and its timer have the id, too.
    fn size(&self, id: &str) -> usize {
        self.subscriber.as_ref().map_or(0, |subscriber| 512 + 3 * id.len() + subscriber.size())
            + self.process.as_deref().map_or(0, Process::size)
    }

    fn consumer(&self) -> Option<Consumer<'_>> {
        #[cfg(test)]
        crate::group::visits::note();
        let subscriber = self.subscriber.as_ref()?;
        Some(Consumer {
            subscriber,
            target: &self.target,
            current: &self.current,
            process: self.process.as_deref(),
        })
    }

    /// Counts the values that the member does not share with `other`, its state on the other side of a record.
    fn count(&self, id: &Arc<str>, other: &Stored, sign: Sign, tally: &mut Tally) {
        let Some(subscriber) = &self.subscriber else { return };
        let Some(other_subscriber) = &other.subscriber else {
            tally.count_subscriber(id, subscriber, sign);
            tally.count_target(id, &self.target, sign);
            return tally.count_current(&self.current, &Current::default(), sign);
        };
        if !Arc::ptr_eq(subscriber, other_subscriber) {
            tally.count_subscriber(id, subscriber, sign);
        }
        if !Arc::ptr_eq(&self.target, &other.target) {
            tally.count_target(id, &self.target, sign);
        }
        if !Arc::ptr_eq(&self.current, &other.current) {
            tally.count_current(&self.current, &other.current, sign);
        }
    }
}

impl ConsumerGroup {
    pub fn epoch(&self) -> GroupEpoch {
        self.epoch.unwrap_or_default()
    }

    /// `None` unless it is a streams group.
    pub fn application(&self) -> Option<&Application> {
        self.application.as_deref()
    }

    pub fn kind(&self) -> GroupKind {
        if self.application.is_some() { GroupKind::Streams } else { GroupKind::Consumer }
    }

    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn tally(&self) -> &Tally {
        &self.tally
    }

    pub fn assignment_epoch(&self) -> i32 {
        self.assignment.epoch
    }

    /// When the last member left, in milliseconds since 1970.
    pub fn emptied(&self) -> Option<i64> {
        self.assignment.emptied
    }

    pub fn member(&self, id: &str) -> Option<Consumer<'_>> {
        self.members.get(id).and_then(Stored::consumer)
    }

    /// By their ids.
    pub fn members(&self) -> impl Iterator<Item = (&str, Consumer<'_>)> {
        self.members.iter().filter_map(|(id, stored)| Some((id.as_ref(), stored.consumer()?)))
    }

    pub fn has_members(&self) -> bool {
        self.tally.members > 0
    }

    /// The member that has this instance id.
    pub fn static_member(&self, instance: &str) -> Option<&str> {
        self.tally.instances.first(instance).map(|id| &**id)
    }

    pub fn pattern(&self, pattern: &str) -> Option<&ResolvedPattern> {
        self.patterns.get(pattern).map(|resolved| &**resolved)
    }

    /// Whether a member subscribes by the pattern.
    pub(crate) fn is_used(&self, pattern: &str) -> bool {
        self.tally.patterns.of(pattern) > 0
    }

    pub fn patterns(&self) -> impl Iterator<Item = &str> {
        self.patterns.keys().map(String::as_str)
    }

    /// The patterns by which members subscribe.
    pub(crate) fn used_patterns(&self) -> BTreeSet<&str> {
        self.tally.patterns.keys().map(|pattern| &**pattern).collect_by_insert()
    }

    /// The topics that the member names, and those that match its pattern.
    pub(crate) fn topics_of<'a>(&'a self, member: &'a Subscriber) -> BTreeSet<&'a str> {
        let pattern = member.pattern.as_deref().and_then(|pattern| self.pattern(pattern));
        let matching = pattern.into_iter().flat_map(|resolved| &resolved.topics);
        member.topics.iter().chain(matching).map(String::as_str).collect_by_insert()
    }

    /// The topics of all members.
    pub fn topics(&self) -> BTreeSet<&str> {
        let named = self.tally.topics.keys().map(|topic| &**topic);
        let used = self.used_patterns().into_iter().filter_map(|pattern| self.pattern(pattern));
        let matching = used.flat_map(|resolved| &resolved.topics);
        named.chain(matching.map(String::as_str)).collect_by_insert()
    }

    /// Whether a member subscribes to one of these topics. If there are many of them, all groups may.
    pub fn may_read<'a>(&self, topics: impl ExactSizeIterator<Item = &'a str> + Clone) -> bool {
        let mut used = self.used_patterns().into_iter().filter_map(|pattern| self.pattern(pattern));
        let is_in = |names: &BTreeSet<String>| topics.clone().any(|topic| names.contains(topic));
        topics.len() > FEW_TOPICS
            || topics.clone().any(|topic| self.tally.topics.of(topic) > 0)
            || used.any(|resolved| is_in(&resolved.topics))
    }

    /// The number of topics, counted for each member.
    pub(crate) fn subscriptions(&self) -> usize {
        let named = self.tally.topics.iter().map(|(_, members)| members);
        let matching = self.tally.patterns.iter().map(|(pattern, members)| {
            members * self.pattern(pattern).map_or(0, |resolved| resolved.topics.len())
        });
        named.chain(matching).sum()
    }

    /// N12: those of the partitions that no other member has, or had and may still be reading.
    pub fn free<'a>(
        &self,
        partitions: impl Iterator<Item = &'a TopicPartition>,
        for_member: &str,
        rules: impl Rules,
    ) -> BTreeSet<&'a TopicPartition> {
        let nothing = Current::default();
        let own = self.member(for_member).map_or(&nothing, |member| member.current);
        let Tally { assigned, revoking, .. } = self.tally();
        let is_assigned = |it| assigned.of(it) > usize::from(own.assigned.contains_key(it));
        let is_revoked = |it| revoking.of(it) > usize::from(own.revoking.contains_key(it));
        let is_taken =
            |it| is_assigned(it) || (is_revoked(it) && !rules.injects(Bug::PendingIsFree));
        let Some(process) = self.member(for_member).and_then(|member| member.process) else {
            return partitions.filter(|&it| !is_taken(it)).collect_by_insert();
        };
        // S34: a task can have many standbys. The threads of a process share its directory for the task's state.
        let threads = self.members().filter(|(id, it)| {
            *id != for_member && it.process.is_some_and(|it| it.id == process.id)
        });
        let beside: BTreeSet<Task> =
            threads.flat_map(|(_, it)| it.current.partitions()).map(Task::of).collect_by_insert();
        let unowned = partitions.filter(|&it| Task::is_standby(*it) || !is_taken(it));
        unowned
            .filter(|&&it| {
                !beside.contains(&Task::of(it)) || rules.injects(Bug::StandbyBesideActive)
            })
            .collect_by_insert()
    }

    /// Whether all records of the group are deleted.
    pub(crate) fn is_gone(&self) -> bool {
        self.epoch.is_none()
            && self.assignment == AssignmentEpoch::default()
            && self.members.is_empty()
            && self.patterns.is_empty()
            && self.application.is_none()
    }

    pub fn replay(&mut self, record: &ConsumerRecord) {
        match record {
            ConsumerRecord::Epoch(epoch) => self.epoch = *epoch,
            ConsumerRecord::Application(application) => {
                self.application = application.clone().map(Arc::new)
            }
            ConsumerRecord::Process { member, process } => {
                self.change(member, |it| it.process = process.clone().map(Arc::new));
            }
            ConsumerRecord::AssignmentEpoch(epoch) => {
                self.assignment = epoch.unwrap_or_default();
            }
            ConsumerRecord::Member { member, subscriber } => {
                self.change(member, |it| it.subscriber = subscriber.clone().map(Arc::new));
            }
            ConsumerRecord::Target { member, partitions } => self
                .change(member, |it| it.target = Arc::new(partitions.clone().unwrap_or_default())),
            ConsumerRecord::Current { member, current } => {
                self.change(member, |it| {
                    it.current = Arc::new(current.clone().unwrap_or_default());
                });
            }
            ConsumerRecord::Pattern { pattern, resolved: Some(resolved) } => {
                self.patterns.insert(pattern.clone(), Arc::new(resolved.clone()));
            }
            ConsumerRecord::Pattern { pattern, resolved: None } => {
                self.patterns.remove(pattern);
            }
        }
    }

    fn change(&mut self, member: &str, change: impl FnOnce(&mut Stored)) {
        let mut stored = self.members.get(member).cloned().unwrap_or_default();
        let before = stored.clone();
        change(&mut stored);
        self.bytes = self.bytes - before.size(member) + stored.size(member);
        let (id, tally) = (Arc::from(member), Arc::make_mut(&mut self.tally));
        before.count(&id, &stored, Sign::Minus, tally);
        stored.count(&id, &before, Sign::Plus, tally);
        if stored == Stored::default() {
            self.members.remove(member);
        } else {
            self.members.insert(id, stored);
        }
    }

    /// Records that lead to an equal group.
    pub fn records(&self) -> Vec<ConsumerRecord> {
        let mut records = vec![
            ConsumerRecord::Epoch(self.epoch),
            ConsumerRecord::AssignmentEpoch(Some(self.assignment)),
        ];
        for (id, stored) in &self.members {
            let (member, subscriber) = (id.to_string(), stored.subscriber.as_deref().cloned());
            records.push(ConsumerRecord::Member { member: member.clone(), subscriber });
            let partitions = Some(Partitions::clone(&stored.target));
            records.push(ConsumerRecord::Target { member: member.clone(), partitions });
            if let process @ Some(_) = stored.process.as_deref().cloned() {
                records.push(ConsumerRecord::Process { member: member.clone(), process });
            }
            let current = Some(Current::clone(&stored.current));
            records.push(ConsumerRecord::Current { member, current });
        }
        records.extend(self.application().map(|it| ConsumerRecord::Application(Some(it.clone()))));
        records.extend(self.patterns.iter().map(|(pattern, resolved)| ConsumerRecord::Pattern {
            pattern: pattern.clone(),
            resolved: Some(ResolvedPattern::clone(resolved)),
        }));
        records
    }

    /// Deletes a group without members.
    pub fn tombstones(&self) -> Vec<ConsumerRecord> {
        let patterns = self.patterns.keys().cloned();
        let patterns = patterns.map(|pattern| ConsumerRecord::Pattern { pattern, resolved: None });
        patterns
            .chain([ConsumerRecord::AssignmentEpoch(None), ConsumerRecord::Epoch(None)])
            .chain(self.application().map(|_| ConsumerRecord::Application(None)))
            .collect()
    }
}
