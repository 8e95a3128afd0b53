//! The stored progress of share partitions: leaders load and store it, and administrators reset it.

use std::collections::BTreeSet;

use super::group::{Granted, ShareGroup, ShareRecord};
use crate::collect::CollectByInsert;
use crate::coordinator::Fold;
use crate::group::active::Active;
use crate::group::consumer::Topics;
use crate::group::record::Record;
use crate::group::service::Step;
use crate::group::state::GroupState;
use crate::share::{Progress, Store};
use crate::{Bug, ErrorCode, LeaderEpoch, Offset, Rules, TopicId, TopicPartition};

pub(super) fn append<R: Rules>(
    name: &str,
    records: impl IntoIterator<Item = ShareRecord>,
    step: &mut Step<'_, R>,
) {
    let named = records.into_iter().map(|record| Record::Share { group: name.to_owned(), record });
    step.append(named.collect());
}

pub(super) fn existing<'a>(state: &'a GroupState, name: &str) -> Result<&'a ShareGroup, ErrorCode> {
    state.share_group(name).ok_or(ErrorCode::GroupIdNotFound)
}

/// S1: a name belongs to one type of group.
pub(super) fn existing_or_new(
    active: &Active,
    state: &GroupState,
    name: &str,
) -> Result<ShareGroup, ErrorCode> {
    match active.contains(name) || state.contains(name) {
        true => Err(ErrorCode::GroupIdNotFound),
        false => Ok(state.share_group(name).cloned().unwrap_or_default()),
    }
}

fn empty(group: &ShareGroup) -> Result<&ShareGroup, ErrorCode> {
    group.members.is_empty().then_some(group).ok_or(ErrorCode::NonEmptyGroup)
}

/// S24: the grant is the offset of its record, so none is given twice. S25: this record has the first start offset.
pub(super) fn load<R: Rules>(
    name: &str,
    topics: &Topics,
    partition: TopicPartition,
    leader_epoch: LeaderEpoch,
    proposed: Offset,
    step: &mut Step<'_, R>,
) -> Result<Store, ErrorCode> {
    let (group, rules) = (existing(step.latest(), name)?, step.rules());
    if !topics.has(partition.topic) {
        // Nothing would delete the record of a deleted topic. If it is new instead, the leader asks again.
        return Err(ErrorCode::UnknownTopicId);
    }
    let last = group.partitions.get(&partition);
    if last.is_some_and(|it| it.leader_epoch > leader_epoch) && !rules.injects(Bug::LoadAnyEpoch) {
        return Err(ErrorCode::FencedLeaderEpoch);
    }
    let last = last.filter(|it| !(rules.injects(Bug::StartNotStored) && it.store.number == 0));
    let is_new = group.topics.get(&partition.topic).is_some_and(|&had| partition.partition >= had)
        && !rules.injects(Bug::NewPartitionAtLatest);
    let first = Progress::at(if is_new { Offset::ZERO } else { proposed }, Some(leader_epoch));
    let progress = last.map_or(first, |it| it.store.progress.clone());
    let store = Store { grant: step.latest().end(), number: 0, progress };
    let granted = Granted { leader_epoch, store: store.clone() };
    append(name, [ShareRecord::Partition(partition, Some(granted))], step);
    Ok(store)
}

/// S27: leaders repeat their stores, so one can arrive after a later one, or after a reset.
pub(super) fn store<R: Rules>(
    name: &str,
    partition: TopicPartition,
    store: Store,
    step: &mut Step<'_, R>,
) -> Result<(), ErrorCode> {
    let (last, rules) = (existing(step.latest(), name)?.partitions.get(&partition), step.rules());
    let last = last.filter(|it| it.store.grant == store.grant || rules.injects(Bug::StoreAnyGrant));
    let last = last.ok_or(ErrorCode::FencedStateEpoch)?;
    if store.number > last.store.number || rules.injects(Bug::StoreAnyOrder) {
        let granted = Granted { leader_epoch: last.leader_epoch, store };
        append(name, [ShareRecord::Partition(partition, Some(granted))], step);
    }
    Ok(())
}

/// S7: creates a missing group. No leader has the new grant.
pub(super) fn reset<R: Rules>(
    active: &Active,
    name: &str,
    starts: Vec<(TopicPartition, Offset)>,
    step: &mut Step<'_, R>,
) -> Result<(), ErrorCode> {
    let (group, grant) = (existing_or_new(active, step.latest(), name)?, step.latest().end());
    let epoch = ShareRecord::Epoch(Some(empty(&group)?.epoch.unwrap_or_default()));
    let records = starts.into_iter().map(|(partition, start)| {
        let leader_epoch =
            group.partitions.get(&partition).map_or(LeaderEpoch(0), |it| it.leader_epoch);
        let store = Store { grant, number: 0, progress: Progress::at(start, None) };
        let granted = (start >= Offset::ZERO).then_some(Granted { leader_epoch, store });
        ShareRecord::Partition(partition, granted)
    });
    append(name, [epoch].into_iter().chain(records), step);
    Ok(())
}

/// Returns the topics that the group knew.
pub(super) fn forget<R: Rules>(
    name: &str,
    topics: &BTreeSet<TopicId>,
    step: &mut Step<'_, R>,
) -> Result<BTreeSet<TopicId>, ErrorCode> {
    let records = tombstones_of(empty(existing(step.latest(), name)?)?, topics);
    let known = records.iter().filter_map(ShareRecord::topic).collect_by_insert();
    append(name, records, step);
    Ok(known)
}

/// These topics were deleted.
pub(crate) fn forget_topics<R: Rules>(topics: &BTreeSet<TopicId>, step: &mut Step<'_, R>) {
    for (name, group) in &step.latest().share_groups().clone() {
        append(name, tombstones_of(group, topics), step);
    }
}

fn tombstones_of(group: &ShareGroup, topics: &BTreeSet<TopicId>) -> Vec<ShareRecord> {
    group.tombstones().filter(|it| it.topic().is_some_and(|id| topics.contains(&id))).collect()
}

pub(crate) fn delete_share_group<R: Rules>(
    name: &str,
    step: &mut Step<'_, R>,
) -> Result<(), ErrorCode> {
    let records: Vec<_> = empty(existing(step.latest(), name)?)?.tombstones().collect();
    append(name, records, step);
    Ok(())
}
