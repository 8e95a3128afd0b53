//! JoinGroup in a group of the consumer protocol: a heartbeat of a client that speaks the other one.

use crate::coordinator::RequestId;
use crate::group::active::Active;
use crate::group::config::MigrationPolicy;
use crate::group::consumer::{
    Beat, ClassicMember, ConsumerGroup, ConsumerHeartbeat, Draft, JOIN, revocation,
};
use crate::group::embedded::{ConsumerMetadata, Protocol};
use crate::group::join::member_id;
use crate::group::protocols::CONSUMER;
use crate::group::request::{Join, JoinError, Joined, Request, Response};
use crate::group::service::{GroupService, Step};
use crate::limits::{MAX_BATCH_BYTES, MAX_GROUP_PROTOCOLS};
use crate::{ErrorCode, Rules};

use super::partitions::with_ids;

impl GroupService {
    /// N22: the member does not wait for others. Its partitions follow with SyncGroup. Returns the
    /// request if the group has changed to the classic protocol with it (N23).
    pub(crate) fn join_consumers<R: Rules>(
        &self,
        active: &mut Active,
        request: RequestId,
        mut join: Join,
        entropy: u64,
        step: &mut Step<'_, R>,
    ) -> Option<Request> {
        let mut draft = Draft::of(&join.group, step.latest());
        let refused = |error| Response::Join(Err(error));
        let too_large = |code| JoinError { code, member: join.member.clone() };
        let heartbeat = self.as_heartbeat(&draft.group, &join, entropy);
        let admitted = heartbeat.and_then(|heartbeat| {
            let replaced = draft.admit(&heartbeat, &self.topics).map_err(too_large)?;
            active.check_memory_for(&draft, step.latest()).map_err(too_large)?;
            Ok((heartbeat, replaced))
        });
        let (heartbeat, replaced) = match admitted {
            Ok(admitted) => admitted,
            Err(error) => {
                step.reply(request, refused(error));
                return None;
            }
        };
        let (group, id) = (&heartbeat.group, &heartbeat.member);
        let session = active.sessions.get_mut(group, replaced.as_ref().unwrap_or(id));
        if session
            .is_some_and(|session| session.held.refuse_join_as_late(join.accepted, step.rules()))
        {
            step.reply(request, Response::NotCoordinator);
            return None;
        }
        let draft = self.downgrade(active, draft, step);
        let draft = match draft.map(|draft| draft.assigned(&self.topics)).transpose() {
            Ok(draft) => draft,
            Err(code) => {
                step.reply(request, refused(too_large(code)));
                return None;
            }
        };
        if let Some(replaced) = replaced {
            active.sessions.remove(group, &replaced, step);
        }
        let Some(draft) = draft else {
            join.member = heartbeat.member;
            return Some(Request::Join(join));
        };
        let beat = self.beat(&mut active.sessions, draft, &heartbeat, step);
        if let Some(session) = active.sessions.get_mut(group, id) {
            // Now it has to send SyncGroup.
            session.is_awaited = true;
            step.set_timer(revocation(group, id).after(join.rebalance_timeout));
        }
        step.reply(request, Response::Join(Ok(joined(beat, join.protocols))));
        None
    }

    /// The request in the form of the consumer protocol. The first check that fails determines the
    /// error.
    fn as_heartbeat(
        &self,
        group: &ConsumerGroup,
        join: &Join,
        entropy: u64,
    ) -> Result<ConsumerHeartbeat, JoinError> {
        let error = |code| JoinError { code, member: join.member.clone() };
        self.check_join(join).map_err(error)?;
        if self.config.migration == MigrationPolicy::Disabled || !group.supports(join) {
            return Err(error(ErrorCode::InconsistentGroupProtocol));
        }
        if join.member_size() > MAX_BATCH_BYTES / 2 {
            return Err(error(ErrorCode::GroupMaxSizeReached));
        }
        let metadata = join.protocols.first().map(|own| ConsumerMetadata::read(&own.metadata));
        let Some(Ok(metadata)) = metadata else {
            return Err(error(ErrorCode::InconsistentGroupProtocol));
        };
        let owned = with_ids(&metadata.owned, &self.topics);
        let is_known = group.member(&join.member).is_some();
        let member = if join.member.is_empty() {
            member_id(join.instance.as_ref().unwrap_or(&join.client_id), entropy)
        } else if join.instance.is_some() || !(is_known || owned.is_empty()) {
            // A client that was removed has to give up everything first.
            group.named(&join.member, join.instance.as_deref()).map_err(error)?
        } else {
            join.member.clone()
        };
        let heartbeat = ConsumerHeartbeat {
            accepted: join.accepted,
            group: join.group.clone(),
            member,
            epoch: JOIN,
            client_id: join.client_id.clone(),
            client_host: join.client_host.clone(),
            instance: join.instance.clone(),
            rack: metadata.rack,
            rebalance_timeout: Some(join.rebalance_timeout),
            topics: Some(metadata.topics),
            pattern: Some(String::new()),
            assignor: None,
            owned: Some(owned),
            classic: Some(ClassicMember {
                session_timeout: join.session_timeout,
                protocols: join.protocols.clone(),
            }),
        };
        group.check(&heartbeat, None, self.config.consumer_max_size).map_err(error)?;
        if heartbeat.size() > MAX_BATCH_BYTES / 2 {
            return Err(error(ErrorCode::GroupMaxSizeReached));
        }
        if join.member.is_empty() && join.instance.is_none() && join.knows_member_id_required {
            return Err(JoinError { code: ErrorCode::MemberIdRequired, member: heartbeat.member });
        }
        Ok(heartbeat)
    }
}

impl ConsumerGroup {
    /// Whether the client is a consumer, and supports a protocol that all other classic members
    /// have. They need it when the group changes its protocol.
    fn supports(&self, join: &Join) -> bool {
        let others = self.members().filter(|(id, _)| *id != join.member);
        let others: Vec<_> = others.filter_map(|(_, it)| it.subscriber.classic.as_ref()).collect();
        let has =
            |other: &ClassicMember, name: &str| other.protocols.iter().any(|it| it.name == name);
        let is_common = |own: &Protocol| others.iter().all(|other| has(other, &own.name));
        join.protocol_type == CONSUMER
            && join.protocols.len() <= MAX_GROUP_PROTOCOLS
            && join.protocols.iter().any(is_common)
    }
}

/// No member is the leader, so that none assigns partitions.
fn joined(beat: Beat, protocols: Vec<Protocol>) -> Joined {
    Joined {
        member: beat.member,
        generation: beat.epoch,
        protocol_type: CONSUMER.to_owned(),
        protocol: protocols.into_iter().next().map(|own| own.name).unwrap_or_default(),
        leader: String::new(),
        skip_assignment: false,
        members: Vec::new(),
    }
}
