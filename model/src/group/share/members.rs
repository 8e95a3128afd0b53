//! The members of share groups (S3, S4).

use super::assignment::Assignment;
use super::group::{ShareGroup, ShareMember, ShareRecord};
use super::progress::{append, existing_or_new};
use super::request::{DescribedShareMember, ShareGroupDescription, ShareHeartbeat};
use crate::group::active::Active;
use crate::group::consumer::{Beat, GroupEpoch, JOIN, Session, Sessions, session};
use crate::group::description::GroupKind;
use crate::group::service::{GroupService, Step};
use crate::limits::MAX_BATCH_BYTES;
use crate::{ErrorCode, Rules};

impl GroupService {
    pub(super) fn share_heartbeat<R: Rules>(
        &self,
        active: &mut Active,
        name: &str,
        heartbeat: ShareHeartbeat,
        step: &mut Step<'_, R>,
    ) -> Result<Beat, ErrorCode> {
        let ShareHeartbeat { member: id, epoch, rack, client_id, client_host, topics } = heartbeat;
        let mut group = match epoch {
            JOIN => existing_or_new(active, step.latest(), name)?,
            _ => step.latest().share_group(name).ok_or(ErrorCode::GroupIdNotFound)?.clone(),
        };
        let known = group.members.get(&id).cloned();
        match known {
            None if epoch != JOIN => return Err(ErrorCode::UnknownMemberId),
            None if group.members.len() >= self.config.share.max_size => {
                return Err(ErrorCode::GroupMaxSizeReached);
            }
            _ if epoch > group.epoch() => return Err(ErrorCode::FencedMemberEpoch),
            _ if epoch < JOIN => {
                self.remove_sharer(active, name, &id, step);
                return Ok(Beat {
                    member: id,
                    epoch,
                    interval: 0,
                    assignment: None,
                    unresolved: None,
                });
            }
            _ => {}
        }
        let (is_full, before) = (topics.is_some(), known.as_deref().cloned().unwrap_or_default());
        let (rack, topics) = (rack.or(before.rack), topics.unwrap_or(before.topics));
        let member = ShareMember { rack, client_id, client_host, topics };
        if known.as_deref() != Some(&member) {
            let (size, had) = (member.size(&id), known.map_or(0, |it| it.size(&id)));
            if size > MAX_BATCH_BYTES {
                return Err(ErrorCode::InvalidRequest);
            }
            active.check_memory(name, size.saturating_sub(had), step.latest())?;
            let topics = member.topics.iter().filter_map(|name| self.topics.get(name));
            let new = topics.filter(|topic| !group.topics.contains_key(&topic.id));
            let mut records =
                Vec::from_iter(new.map(|it| ShareRecord::Topic(it.id, Some(it.partitions))));
            records.push(ShareRecord::Member(id.clone(), Some(member)));
            group = self.begin_share_epoch(name, group, records, step);
        }
        self.expect_sharer(&mut active.sessions, name, &id, step);
        // S6: already the first response has it.
        let assignment = (is_full || epoch < group.epoch())
            .then(|| Assignment::of(&group).partitions(&id, &self.topics));
        let interval = self.heartbeat_interval(GroupKind::Share, name, group.members.len(), false);
        Ok(Beat { member: id, epoch: group.epoch(), interval, assignment, unresolved: None })
    }

    /// The epoch comes first in the log, so that no failover leaves a change without it.
    fn begin_share_epoch<R: Rules>(
        &self,
        name: &str,
        mut group: ShareGroup,
        changes: Vec<ShareRecord>,
        step: &mut Step<'_, R>,
    ) -> ShareGroup {
        changes.iter().for_each(|record| group.replay(record));
        let topics = self.topics.digest_of(group.subscribed());
        group.epoch = Some(GroupEpoch { epoch: group.epoch().saturating_add(1), topics });
        append(name, [ShareRecord::Epoch(group.epoch)].into_iter().chain(changes), step);
        group
    }

    fn expect_sharer<R: Rules>(
        &self,
        sessions: &mut Sessions,
        name: &str,
        id: &str,
        step: &mut Step<'_, R>,
    ) {
        sessions.insert(name, id, Session::default());
        step.set_timer(session(name, id).after(self.session_timeout(GroupKind::Share, name)));
    }

    /// The member has left, or was silent for too long.
    pub(in crate::group) fn remove_sharer<R: Rules>(
        &self,
        active: &mut Active,
        name: &str,
        id: &str,
        step: &mut Step<'_, R>,
    ) {
        active.sessions.remove(name, id, step);
        let group = step.latest().share_group(name).cloned().unwrap_or_default();
        self.begin_share_epoch(name, group, vec![ShareRecord::Member(id.to_owned(), None)], step);
    }

    /// The coordinator becomes active. Every member gets a full session.
    pub(in crate::group) fn lead_share_groups<R: Rules>(
        &self,
        sessions: &mut Sessions,
        step: &mut Step<'_, R>,
    ) {
        for (name, group) in &step.latest().share_groups().clone() {
            group.members.keys().for_each(|id| self.expect_sharer(sessions, name, id, step));
        }
        self.shared_topics_changed(step);
    }

    /// S26: a topic that is younger than the subscription has only new partitions.
    pub(in crate::group) fn shared_topics_changed<R: Rules>(&self, step: &mut Step<'_, R>) {
        for (name, group) in &step.latest().share_groups().clone() {
            let names = group.subscribed();
            if self.topics.digest_of(names.iter().copied())
                != group.epoch.unwrap_or_default().topics
            {
                let topics = names.into_iter().filter_map(|name| self.topics.get(name));
                let new = topics.filter(|topic| !group.topics.contains_key(&topic.id));
                let records = new.map(|topic| ShareRecord::Topic(topic.id, Some(0))).collect();
                self.begin_share_epoch(name, group.clone(), records, step);
            }
        }
    }

    pub(super) fn describe_share_group(&self, group: &ShareGroup) -> ShareGroupDescription {
        let assignment = Assignment::of(group);
        let members = group.members.iter().map(|(id, member)| DescribedShareMember {
            id: id.clone(),
            member: ShareMember::clone(member),
            assigned: assignment.partitions(id, &self.topics),
        });
        ShareGroupDescription {
            phase: group.phase(),
            epoch: group.epoch(),
            members: members.collect(),
        }
    }
}
