//! From the classic protocol to the consumer protocol.

use std::collections::BTreeMap;

use crate::collect::CollectByInsert;
use crate::group::classic::{ClassicGroup, Phase};
use crate::group::consumer::{
    AssignmentEpoch, ClassicMember, ConsumerGroup, ConsumerHeartbeat, ConsumerRecord, Current,
    Draft, GroupEpoch, Held, JOIN, MemberPhase, Partitions, Session, Sessions, Subscriber,
    revocation_timer,
};
use crate::group::embedded::{ConsumerMetadata, read_assignment};
use crate::group::event::Report;
use crate::group::member::Member;
use crate::group::protocols::CONSUMER;
use crate::group::service::{GroupService, Step};
use crate::{Bug, ErrorCode, Rules, TopicPartition};

use super::partitions::with_ids;

impl GroupService {
    /// N21: the group with the records of the consumer protocol, if it can change to it.
    pub fn upgrade<R: Rules>(
        &self,
        classic: &ClassicGroup,
        heartbeat: &ConsumerHeartbeat,
        step: &Step<'_, R>,
    ) -> Result<Draft, ErrorCode> {
        if heartbeat.epoch != JOIN {
            // It was removed before the group changed its protocol, and can join again, unless
            // another process has its place.
            let holder = heartbeat.instance.as_deref().and_then(|it| classic.static_member(it));
            return Err(match holder.is_some_and(|holder| holder != heartbeat.member) {
                true => ErrorCode::FencedInstanceId,
                false => ErrorCode::UnknownMemberId,
            });
        }
        let mut draft = Draft::of(&classic.name, step.latest());
        if classic.phase == Phase::Empty {
            return Ok(draft);
        }
        if !self.config.migration.allows_upgrade() || classic.protocol_type != CONSUMER {
            return Err(ErrorCode::GroupIdNotFound);
        }
        let epoch = classic.generation;
        draft.write(ConsumerRecord::Epoch(Some(GroupEpoch { epoch, topics: 0 })));
        let assigned = AssignmentEpoch { epoch, emptied: None };
        draft.write(ConsumerRecord::AssignmentEpoch(Some(assigned)));
        let stored = step.latest().group(&classic.name);
        // A client that has never been in a generation has no partitions, and joins anew.
        for (id, member) in classic.members.iter().filter(|(_, member)| !member.is_new) {
            let stored = stored.and_then(|group| group.members.get(id));
            let assignment = stored.map(|member| member.assignment.as_slice()).unwrap_or_default();
            if assignment.is_empty() && step.rules().injects(Bug::UpgradeNeedsAssignment) {
                return Err(ErrorCode::GroupIdNotFound);
            }
            let converted = self.convert(member, assignment, epoch);
            let (subscriber, current) = converted.ok_or(ErrorCode::GroupIdNotFound)?;
            let partitions = Some(current.assigned.keys().copied().collect_by_insert());
            draft.set_current(id, current);
            draft.write(ConsumerRecord::Target { member: id.clone(), partitions });
            draft.set_subscriber(id, subscriber);
        }
        // N14: a member that gives partitions up twice needs an epoch between its generation and
        // that of the first targets.
        if draft.group.members().any(|(_, it)| it.current.phase == MemberPhase::Unrevoked) {
            let epoch = epoch.saturating_add(1);
            draft.write(ConsumerRecord::Epoch(Some(GroupEpoch { epoch, topics: 0 })));
        }
        // A failover between two batches would remove some of the members.
        match draft.is_atomic() {
            true => Ok(draft),
            false => Err(ErrorCode::GroupMaxSizeReached),
        }
    }

    /// A member that has its assignment, and may still read what it has reported in its last
    /// JoinGroup request. `None` if only the members understand the assignment.
    fn convert(
        &self,
        member: &Member,
        assignment: &[u8],
        epoch: i32,
    ) -> Option<(Subscriber, Current)> {
        let metadata = ConsumerMetadata::read(&member.protocols.first()?.metadata).ok()?;
        let assigned = match assignment {
            [] => Partitions::new(),
            _ => with_ids(&read_assignment(assignment).ok()??, &self.topics),
        };
        let revoking = &with_ids(&metadata.owned, &self.topics) - &assigned;
        let since = |all: Partitions| -> BTreeMap<TopicPartition, i32> {
            all.into_iter().map(|partition| (partition, epoch)).collect_by_insert()
        };
        let phase = match revoking.is_empty() {
            true => MemberPhase::Stable,
            false => MemberPhase::Unrevoked,
        };
        let current = Current {
            epoch,
            previous: epoch,
            phase,
            assigned: since(assigned),
            revoking: since(revoking),
        };
        let subscriber = Subscriber {
            instance: member.instance.clone(),
            rack: metadata.rack,
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            topics: metadata.topics.into_iter().collect_by_insert(),
            rebalance_timeout: member.rebalance_timeout,
            classic: Some(ClassicMember {
                session_timeout: member.session_timeout,
                protocols: member.protocols.clone(),
            }),
            ..Subscriber::default()
        };
        Some((subscriber, current))
    }

    /// The members of the classic group continue in `group`. Those that wait for others must join
    /// again.
    pub fn hand_over<R: Rules>(
        &self,
        classic: ClassicGroup,
        group: &ConsumerGroup,
        sessions: &mut Sessions,
        step: &mut Step<'_, R>,
    ) {
        classic.timers().for_each(|key| step.cancel_timer(key.after(0)));
        let name = &classic.name;
        let why = "a client of the consumer protocol has joined";
        step.report(Report::Rebalance { group: name.clone(), why });
        for (id, member) in classic.members {
            if let Some(parked) = member.parked {
                parked.refuse(ErrorCode::RebalanceInProgress, &id, step);
            }
            let Some(consumer) = group.member(&id) else { continue };
            let held = Held::join(member.accepted, consumer.current.partitions());
            let committed_on = member.committed_on;
            sessions.insert(name, &id, Session { held, committed_on, is_awaited: false });
            step.set_timer(self.session_timer(name, &id, consumer));
            revocation_timer(name, &id, consumer).into_iter().for_each(|it| step.set_timer(it));
        }
    }
}
