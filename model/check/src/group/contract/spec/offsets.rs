//! The offsets of a group: the last ones that it has committed, until they are deleted or expire.

use std::collections::BTreeSet;

use kraft_model::collect::CollectByInsert;
use kraft_model::group::{Response, StoredOffset};
use kraft_model::time::TOLERANCE_MS;
use kraft_model::{ErrorCode, TopicId};

use super::super::terms::{Commit, Name, Position, Sender, Topic};
use super::{Decision, Phase, Spec};

/// `offsets.retention.minutes`, in milliseconds.
pub(crate) const RETENTION: i64 = 60_000;

/// `offset.metadata.max.bytes`
pub(crate) const MAX_TEXT: usize = 2;

type Results = Result<Vec<Result<(), ErrorCode>>, ErrorCode>;

/// O7: an unknown id may be that of any topic with the name.
pub(super) fn is_of(stored: &StoredOffset, topic: Topic) -> bool {
    [topic.id(), TopicId::ZERO].contains(&stored.topic_id) || topic.id == 0
}

impl Decision<'_> {
    pub(super) fn commit(&mut self, from: Sender, commit: Commit) {
        let result = self.admit_commit(from, commit.version).map(|is_late| {
            commit.positions.iter().map(|it| self.store(commit, it, is_late)).collect()
        });
        self.respond(Response::CommitOffsets(result));
    }

    /// O1, O2. Returns whether the member has already committed on a later connection (O3).
    fn admit_commit(&mut self, from: Sender, version: i16) -> Result<bool, ErrorCode> {
        if self.group.members.is_empty() {
            return match (from.generation, self.is_known(), version) {
                (..0, ..) => Ok(false),
                (_, true, _) => Err(ErrorCode::UnknownMemberId),
                (_, false, 9..) => Err(ErrorCode::GroupIdNotFound),
                (_, false, _) => Err(ErrorCode::IllegalGeneration),
            };
        }
        let id = self.group.identify_current(from)?;
        if self.group.phase == Phase::Assigning {
            return Err(ErrorCode::RebalanceInProgress);
        }
        self.renew_session(id);
        let member = self.member(id);
        member.committed_on = member.committed_on.max(from.connection);
        Ok(from.connection != 0 && from.connection < member.committed_on)
    }

    /// O3, O4
    fn store(&mut self, commit: Commit, it: &Position, is_late: bool) -> Result<(), ErrorCode> {
        let (key, committed) = ((self.name, it.topic.name, it.partition), commit.value(it));
        let before = self.spec.stored.offsets.get(&key).filter(|before| is_of(before, it.topic));
        if is_late && before.is_some_and(|before| before.committed.offset > committed.offset) {
            return Err(ErrorCode::RebalanceInProgress);
        }
        if it.text.chars().map(char::len_utf16).sum::<usize>() > MAX_TEXT {
            return Err(ErrorCode::OffsetMetadataTooLarge);
        }
        let at = self.spec.time.ms;
        let (topic_id, expires) = match commit.retention {
            Some(retention) => (TopicId::ZERO, Some(at.saturating_add(retention))),
            None => (it.topic.id(), None),
        };
        self.spec.stored.offsets.insert(key, StoredOffset { committed, topic_id, at, expires });
        Ok(())
    }
}

impl Spec {
    /// O8
    pub(super) fn delete_offsets(&mut self, group: Name, partitions: &[(Name, i32)]) -> Results {
        if !self.has_members(group) && !self.stored.has_group(group) {
            return Err(ErrorCode::GroupIdNotFound);
        }
        if self.members(group).any(|(_, it)| it.profile.offer.protocol_type != "consumer") {
            return Err(ErrorCode::NonEmptyGroup);
        }
        let results = partitions.iter().map(|&(topic, partition)| {
            if self.may_read(group, topic) {
                return Err(ErrorCode::GroupSubscribedToTopic);
            }
            self.delete_offset((group, topic, partition));
            Ok(())
        });
        Ok(results.collect())
    }

    /// O8
    pub(super) fn delete_group(&mut self, group: Name) -> Result<(), ErrorCode> {
        if self.has_members(group) {
            return Err(ErrorCode::NonEmptyGroup);
        }
        if !self.stored.has_group(group) {
            return Err(ErrorCode::GroupIdNotFound);
        }
        self.stored.offsets.retain(|key, _| key.0 != group);
        self.stored.generations.remove(group);
        Ok(())
    }

    /// O10
    pub(super) fn delete_topics(&mut self, topics: &[Topic]) {
        for (key, stored) in self.stored.offsets.clone() {
            if topics.iter().any(|&topic| topic.name == key.1 && is_of(&stored, topic)) {
                self.delete_offset(key);
            }
        }
    }

    /// O10: the group remains until the next check for expired offsets.
    fn delete_offset(&mut self, key: (Name, Name, i32)) {
        if self.stored.offsets.remove(&key).is_some() && !self.has_members(key.0) {
            self.stored.generations.entry(key.0).or_default();
        }
    }

    /// O9, O10, W1
    pub(super) fn expire(&mut self) {
        if !self.time.is_confirmed {
            return;
        }
        self.correct_times();
        let offsets = self.stored.offsets.iter();
        let expired = offsets.filter(|((group, topic, _), it)| self.has_expired(group, topic, it));
        let expired: BTreeSet<_> = expired.map(|(&key, _)| key).collect_by_insert();
        self.stored.offsets.retain(|key, _| !expired.contains(key));
        let with_members = self.groups.keys().copied().filter(|group| self.has_members(group));
        let in_use = with_members.chain(self.stored.offsets.keys().map(|key| key.0));
        let in_use: BTreeSet<Name> = in_use.collect_by_insert();
        self.stored.generations.retain(|group, _| in_use.contains(group));
    }

    /// W2
    fn correct_times(&mut self) {
        let now = self.time.ms;
        let is_future = |at: i64| at - now > TOLERANCE_MS;
        for last in self.stored.generations.values_mut() {
            if last.members.is_empty() && last.since.is_some_and(is_future) {
                last.since = Some(now);
            }
        }
        for stored in self.stored.offsets.values_mut().filter(|it| is_future(it.at)) {
            stored.expires = stored.expires.map(|expires| now + (expires - stored.at));
            stored.at = now;
        }
    }

    /// O9: during a rebalance it is not known which topics the next members read.
    fn has_expired(&self, group: Name, topic: Name, stored: &StoredOffset) -> bool {
        let last_use = if !self.has_members(group) {
            let emptied = self.stored.generations.get(group).and_then(|last| last.since);
            emptied.map_or(stored.at, |emptied| emptied.max(stored.at))
        } else if self.groups[group].phase != Phase::Stable || self.may_read(group, topic) {
            return false;
        } else {
            stored.at
        };
        self.time.ms >= stored.expires.unwrap_or(last_use + RETENTION)
    }

    pub(crate) fn has_members(&self, group: Name) -> bool {
        self.members(group).next().is_some()
    }

    /// Only the metadata of consumers says which topics they read.
    pub(crate) fn may_read(&self, group: Name, topic: Name) -> bool {
        let mut offers = self.members(group).map(|(_, member)| member.profile.offer);
        offers.any(|offer| offer.protocol_type != "consumer" || offer.metadata.may_read(topic))
    }
}
