//! Deletes offsets and groups: on request, with their topic, or when they expire.

use std::collections::{BTreeMap, BTreeSet};

use crate::collect::CollectByInsert;
use crate::time::is_future;
use crate::{ErrorCode, Rules, TopicId};

use super::active::Active;
use super::consumer::{AssignmentEpoch, ConsumerRecord};
use super::event::TimerKey;
use super::readers::Readers;
use super::record::{GroupMetadata, Record, StoredOffset};
use super::service::{GroupService, Step};
use super::state::GroupState;

/// O8: deletes offsets of topics to which no member subscribes. Returns a result for each
/// partition.
pub(super) fn delete_offsets<R: Rules>(
    active: &Active,
    group: &str,
    partitions: &[(String, i32)],
    step: &mut Step<'_, R>,
) -> Result<Vec<Result<(), ErrorCode>>, ErrorCode> {
    let readers = Readers::of(active, step.latest(), group);
    if readers.is_none() && !step.latest().contains(group) {
        return Err(ErrorCode::GroupIdNotFound);
    }
    if readers.is_some_and(|readers| !readers.are_consumers()) {
        return Err(ErrorCode::NonEmptyGroup);
    }
    let subscription = readers.map(|readers| readers.subscription());
    let mut records = Vec::new();
    let results = partitions.iter().map(|(topic, partition)| {
        if subscription.as_ref().is_some_and(|it| it.may_contain(topic)) {
            return Err(ErrorCode::GroupSubscribedToTopic);
        }
        let is_pending = step.latest().transactions().contains(group, topic, *partition);
        if is_pending || step.latest().offset(group, topic, *partition).is_some() {
            records.push(tombstone(group, topic, *partition));
        }
        Ok(())
    });
    let results = results.collect();
    if !records.is_empty() {
        records.splice(..0, remainder(active, step.latest(), group));
    }
    step.append(records);
    Ok(results)
}

/// O10: the record with which a group that has only offsets outlives them, until the next expiry.
fn remainder(active: &Active, state: &GroupState, group: &str) -> Option<Record> {
    let has_record = state.group(group).is_some() || state.consumer_group(group).is_some();
    let is_unknown = !has_record && Readers::of(active, state, group).is_none();
    let metadata = Some(GroupMetadata::default());
    is_unknown.then(|| Record::Group { group: group.to_owned(), metadata })
}

/// O8: deletes a group without members, with all its offsets.
pub(super) fn delete_group<R: Rules>(
    active: &Active,
    group: &str,
    step: &mut Step<'_, R>,
) -> Result<(), ErrorCode> {
    if Readers::of(active, step.latest(), group).is_some() {
        return Err(ErrorCode::NonEmptyGroup);
    }
    if !step.latest().contains(group) {
        return Err(ErrorCode::GroupIdNotFound);
    }
    let mut records = offset_tombstones(step.latest(), group, |_, _| true);
    // If this takes several batches, and the coordinator fails between them, the group remains with
    // fewer offsets. It can then be deleted again.
    records.extend(tombstones(group, step.latest()));
    step.append(records);
    Ok(())
}

/// The records that delete these offsets of a group. Pending ones are among them: otherwise they
/// would return when their transactions are committed.
fn offset_tombstones(
    state: &GroupState,
    group: &str,
    is_meant: impl Fn(&str, &StoredOffset) -> bool,
) -> Vec<Record> {
    let committed = state.offsets(group).into_iter().flatten().flat_map(|(topic, partitions)| {
        partitions.iter().map(move |(&partition, stored)| (topic.as_str(), partition, stored))
    });
    let all = committed.chain(state.transactions().offsets(group));
    let meant = all.filter(|(topic, _, stored)| is_meant(topic, stored));
    let keys: BTreeSet<_> =
        meant.map(|(topic, partition, _)| (topic, partition)).collect_by_insert();
    keys.into_iter().map(|(topic, partition)| tombstone(group, topic, partition)).collect()
}

/// The records that delete a group without members.
fn tombstones(group: &str, state: &GroupState) -> Vec<Record> {
    let name = || group.to_owned();
    let Some(consumers) = state.consumer_group(group) else {
        return vec![Record::Group { group: name(), metadata: None }];
    };
    let records = consumers.tombstones().into_iter();
    records.map(|record| Record::Consumer { group: name(), record }).collect()
}

/// O10: deletes the offsets of deleted topics in all groups.
pub(super) fn topics_deleted<R: Rules>(
    active: &Active,
    deleted: &BTreeMap<String, TopicId>,
    step: &mut Step<'_, R>,
) {
    let state = step.latest();
    let mut records = Vec::new();
    for (group, _) in state.groups() {
        let own = offset_tombstones(state, group, |topic, stored| {
            deleted.get(topic).is_some_and(|&id| stored.is_of(id))
        });
        if !own.is_empty() {
            records.extend(remainder(active, state, group));
            records.extend(own);
        }
    }
    step.append(records);
}

impl GroupService {
    /// O9, O10: deletes expired offsets, and then the groups without members and offsets.
    pub fn expire<R: Rules>(&self, active: &Active, step: &mut Step<'_, R>) {
        let state = step.latest();
        let mut records = Vec::new();
        for (group, metadata) in state.groups().filter(|_| self.is_confirmed) {
            // These come first, so that they do not restore what expires.
            self.correct_times(state, group, step.rules(), &mut records);
            let readers = Readers::of(active, state, group);
            let is_left = self.expire_offsets(state, readers, group, &mut records);
            let has_record = metadata.is_some() || state.consumer_group(group).is_some();
            if !is_left && readers.is_none() && has_record {
                records.extend(tombstones(group, state));
            }
        }
        step.append(records);
        step.set_timer(TimerKey::Expiry.after(self.config.retention_check_interval));
    }

    /// W2: replaces the group's times that lie in the future.
    fn correct_times(
        &self,
        state: &GroupState,
        group: &str,
        rules: impl Rules,
        records: &mut Vec<Record>,
    ) {
        let (is_future, name) = (|at| is_future(rules, at, self.now), || group.to_owned());
        let empty = state.group(group).filter(|it| it.members.is_empty());
        if let Some(metadata) = empty.filter(|it| it.since.is_some_and(is_future)) {
            let metadata = Some(GroupMetadata { since: Some(self.now), ..metadata.clone() });
            records.push(Record::Group { group: name(), metadata });
        }
        let empty = state.consumer_group(group).filter(|it| !it.has_members());
        if let Some(consumers) = empty.filter(|it| it.emptied().is_some_and(is_future)) {
            let (epoch, emptied) = (consumers.assignment_epoch(), Some(self.now));
            let record = ConsumerRecord::AssignmentEpoch(Some(AssignmentEpoch { epoch, emptied }));
            records.push(Record::Consumer { group: name(), record });
        }
        for (topic, partitions) in state.offsets(group).into_iter().flatten() {
            for (&partition, stored) in partitions.iter().filter(|(_, it)| is_future(it.at)) {
                // A later record would count instead of the offset in an open transaction.
                if !state.transactions().contains(group, topic, partition) {
                    let expires = stored.expires.map(|at| at.saturating_sub(stored.at - self.now));
                    let stored = Some(StoredOffset { at: self.now, expires, ..stored.clone() });
                    let topic = topic.to_owned();
                    records.push(Record::Offset { group: name(), topic, partition, stored });
                }
            }
        }
    }

    /// O9: the age of an offset begins with its last commit. Offsets of a topic that the group
    /// reads do not expire. Returns whether the group still has offsets, pending ones included.
    fn expire_offsets(
        &self,
        state: &GroupState,
        readers: Option<Readers<'_>>,
        group: &str,
        records: &mut Vec<Record>,
    ) -> bool {
        let emptied = match readers {
            Some(_) => None,
            None => match state.consumer_group(group) {
                Some(consumers) => consumers.emptied(),
                None => state.group(group).and_then(|metadata| metadata.since),
            },
        };
        let used = readers.map(|readers| readers.used_topics());
        let mut is_left = state.transactions().contains_group(group);
        for (topic, partitions) in state.offsets(group).into_iter().flatten() {
            let is_used = used.as_ref().is_some_and(|used| used.may_contain(topic));
            for (&partition, stored) in partitions {
                let since = stored.at.max(emptied.unwrap_or(stored.at));
                let expires = since.saturating_add(self.config.offsets_retention);
                let is_open = state.transactions().contains(group, topic, partition);
                if is_used || is_open || self.now < stored.expires.unwrap_or(expires) {
                    is_left = true;
                } else {
                    records.push(tombstone(group, topic, partition));
                }
            }
        }
        is_left
    }
}

fn tombstone(group: &str, topic: &str, partition: i32) -> Record {
    let (group, topic) = (group.to_owned(), topic.to_owned());
    Record::Offset { group, topic, partition, stored: None }
}
