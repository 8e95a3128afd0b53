//! A decision about a group, before it is in the log.

use crate::coordinator::fit;
use crate::group::record::Record;
use crate::group::service::GroupService;
use crate::group::state::GroupState;
use crate::group::streams;
use crate::limits::MAX_BATCH_BYTES;
use crate::{Bug, ErrorCode, Rules};

use super::assignor;
use super::group::ConsumerGroup;
use super::record::{AssignmentEpoch, ConsumerRecord, Current, GroupEpoch, Subscriber};
use super::topics::Topics;

/// The records of a decision, and the group with these records replayed. They are appended
/// together. In a very large group they may take several batches. The group can continue after a
/// failover between two of them.
#[derive(Clone)]
pub struct Draft {
    pub name: String,
    pub group: ConsumerGroup,
    records: Vec<Record>,
    /// The digest of the topics for which the targets were computed, if they were up to date before this decision.
    assigned_topics: Option<i64>,
}

impl Draft {
    pub fn of(name: &str, state: &GroupState) -> Draft {
        let group = state.consumer_group(name).cloned().unwrap_or_default();
        let GroupEpoch { epoch, topics } = group.epoch();
        let assigned_topics = (group.assignment_epoch() == epoch).then_some(topics);
        let mut draft =
            Draft { name: name.to_owned(), group, records: Vec::new(), assigned_topics };
        if state.group(name).is_some() {
            // N20: the group had members of the classic protocol.
            draft.records.push(Record::Group { group: name.to_owned(), metadata: None });
        }
        draft
    }

    pub fn write(&mut self, record: ConsumerRecord) {
        self.group.replay(&record);
        self.records.push(Record::Consumer { group: self.name.clone(), record });
    }

    pub(crate) fn into_records(self) -> Vec<Record> {
        self.records
    }

    /// Whether no failover can separate the records.
    pub(crate) fn is_atomic(&self) -> bool {
        fit::<GroupService>(&self.records)
    }

    /// Whether the log accepts each record. Half a batch is left, because the record of a member's
    /// present partitions can contain those of two targets.
    pub(crate) fn is_storable(&self) -> bool {
        self.records.iter().all(|record| record.size() <= MAX_BATCH_BYTES / 2)
    }

    pub(crate) fn set_subscriber(&mut self, member: &str, subscriber: Subscriber) {
        let member = member.to_owned();
        self.write(ConsumerRecord::Member { member, subscriber: Some(subscriber) });
    }

    pub fn set_current(&mut self, member: &str, current: Current) {
        self.write(ConsumerRecord::Current { member: member.to_owned(), current: Some(current) });
    }

    /// N6: begins a group epoch, in which the partitions are assigned again.
    pub(crate) fn begin_epoch(&mut self, topics: &Topics) {
        let epoch = self.group.epoch().epoch.saturating_add(1);
        let topics = topics.digest_of(self.group.topics());
        self.write(ConsumerRecord::Epoch(Some(GroupEpoch { epoch, topics })));
    }

    /// N7: with the targets of the present group epoch. The record of the assignment epoch comes
    /// last: if a failover cuts it off, the next coordinator computes the targets again.
    pub fn assigned(mut self, topics: &Topics) -> Result<Draft, ErrorCode> {
        let epoch = self.group.epoch().epoch;
        if self.group.assignment_epoch() < epoch {
            let has_same_topics = self.assigned_topics == Some(self.group.epoch().topics);
            let targets = match self.group.application() {
                Some(application) => streams::assign(&self.group, application, topics),
                None if has_same_topics => assignor::reassign(&self.group, topics),
                None => assignor::assign(&self.group, topics),
            };
            for (member, partitions) in targets {
                if self.group.member(&member).is_some_and(|it| *it.target != partitions) {
                    self.write(ConsumerRecord::Target { member, partitions: Some(partitions) });
                }
            }
            let assigned = AssignmentEpoch { epoch, emptied: None };
            self.write(ConsumerRecord::AssignmentEpoch(Some(assigned)));
        }
        match self.is_storable() {
            true => Ok(self),
            false => Err(ErrorCode::GroupMaxSizeReached),
        }
    }

    /// Deletes the records of a member.
    pub(crate) fn erase(&mut self, member: &str) {
        let member = member.to_owned();
        self.write(ConsumerRecord::Current { member: member.clone(), current: None });
        self.write(ConsumerRecord::Target { member: member.clone(), partitions: None });
        self.write(ConsumerRecord::Member { member: member.clone(), subscriber: None });
        if self.group.application().is_some() {
            self.write(ConsumerRecord::Process { member, process: None });
        }
    }

    /// N15: removes members. The group epoch that begins assigns their partitions to the others.
    /// `now` is the time in milliseconds since 1970.
    pub fn remove(&mut self, members: &[String], topics: &Topics, now: i64, rules: impl Rules) {
        let mut is_changed = false;
        for member in members {
            if self.group.member(member).is_some() {
                self.erase(member);
                is_changed = true;
            }
        }
        if !is_changed {
            return;
        }
        self.forget_patterns();
        self.begin_epoch(topics);
        if !self.group.has_members() && !rules.injects(Bug::EmptyGroupBehind) {
            let assigned = AssignmentEpoch { epoch: self.group.epoch().epoch, emptied: Some(now) };
            self.write(ConsumerRecord::AssignmentEpoch(Some(assigned)));
        }
    }

    /// Deletes patterns that no member uses.
    pub(crate) fn forget_patterns(&mut self) {
        let used = self.group.used_patterns();
        let unused = self.group.patterns().filter(|pattern| !used.contains(pattern));
        for pattern in unused.map(str::to_owned).collect::<Vec<_>>() {
            self.write(ConsumerRecord::Pattern { pattern, resolved: None });
        }
    }
}
