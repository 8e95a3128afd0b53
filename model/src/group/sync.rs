//! SyncGroup: the leader assigns the partitions, and every member receives its own.

use std::collections::BTreeMap;

use crate::collect::CollectByInsert;
use crate::coordinator::RequestId;
use crate::limits::MAX_GROUP_BYTES;
use crate::{Bug, ErrorCode, Rules};

use super::active::Active;
use super::classic::{ClassicGroup, Phase};
use super::member::{Parked, ParkedKind};
use super::request::{Assignment, Response, Sync, Synced};
use super::service::{GroupService, Step};

impl GroupService {
    pub fn sync<R: Rules>(
        &self,
        active: &mut Active,
        request: RequestId,
        sync: Sync,
        step: &mut Step<'_, R>,
    ) {
        let caller = &sync.caller;
        let group = active.group(&caller.group);
        let checked = match group {
            _ if caller.group.is_empty() => Err(ErrorCode::InvalidGroupId),
            None => Err(ErrorCode::UnknownMemberId),
            Some(group) => group.check_sync(&sync, step.rules()).map(|()| group),
        };
        match checked {
            Ok(group) => group.sync(self, request, sync, step),
            Err(code) => step.reply(request, Response::Sync(Err(code))),
        }
    }
}

impl ClassicGroup {
    /// G28: checks a SyncGroup request.
    fn check_sync(&self, sync: &Sync, rules: impl Rules) -> Result<(), ErrorCode> {
        let caller = &sync.caller;
        self.check_member(&caller.member, caller.instance.as_deref())?;
        if caller.generation != self.generation && !rules.injects(Bug::SyncAnyGeneration) {
            return Err(ErrorCode::IllegalGeneration);
        }
        let differs =
            |own: &String, asked: &Option<String>| asked.as_ref().is_some_and(|asked| asked != own);
        if differs(&self.protocol_type, &sync.protocol_type)
            || differs(&self.protocol, &sync.protocol)
        {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        match self.phase {
            Phase::Preparing { .. } => Err(ErrorCode::RebalanceInProgress),
            Phase::Empty | Phase::Completing | Phase::Stable => Ok(()),
        }
    }

    /// A member of this generation requests its assignment.
    fn sync<R: Rules>(
        &mut self,
        service: &GroupService,
        request: RequestId,
        sync: Sync,
        step: &mut Step<'_, R>,
    ) {
        let id = &sync.caller.member;
        self.supersede(id, step);
        step.cancel_timer(self.session_key(id).after(0));
        self.progress(id, |member| {
            let connection = sync.connection;
            member.parked = Some(Parked { kind: ParkedKind::Sync, request, connection });
            member.owes_sync = false;
        });
        if self.tally().owing_sync == 0 {
            step.cancel_timer(self.sync_key().after(0));
        }
        if self.phase == Phase::Stable {
            // No other member waits in a stable group.
            let released = self.release_one(id.clone(), step);
            self.answer_syncs(released, step);
        } else if *id == self.leader {
            self.assign(service, sync.assignments, step);
        }
    }

    /// G29: appends the group's record with the assignments. Responses with assignments wait for
    /// its commit, like all responses (K1).
    fn assign<R: Rules>(
        &mut self,
        service: &GroupService,
        assignments: Vec<Assignment>,
        step: &mut Step<'_, R>,
    ) {
        let assigned = assignments.into_iter().map(|it| (it.member, it.assignment));
        let mut assigned: BTreeMap<String, Vec<u8>> = assigned.collect_by_insert();
        // Members that the leader has omitted get an empty assignment.
        let members = self.members.keys();
        let members = members.filter_map(|id| {
            let assignment = assigned.remove(id).unwrap_or_default();
            Some((id.clone(), self.stored_member(id, assignment)?))
        });
        let record = self.record(members.collect_by_insert(), service.now);
        if record.size() > MAX_GROUP_BYTES {
            for (member, parked) in self.release(ParkedKind::Sync, step) {
                parked.refuse(ErrorCode::UnknownServerError, &member, step);
            }
            return self.rebalance(service, "the assignments are too large for the log", step);
        }
        step.append(vec![record]);
        self.phase = Phase::Stable;
        let released = self.release(ParkedKind::Sync, step);
        self.answer_syncs(released, step);
    }

    /// Sends each of these members its assignment from the group's record.
    fn answer_syncs<R: Rules>(
        &self,
        released: impl IntoIterator<Item = (String, Parked)>,
        step: &mut Step<'_, R>,
    ) {
        for (id, parked) in released {
            let stored = step.latest().group(&self.name);
            let member = stored.and_then(|group| group.members.get(&id));
            let assignment = member.map_or_else(Vec::new, |member| member.assignment.clone());
            let (protocol_type, protocol) = (self.protocol_type.clone(), self.protocol.clone());
            let synced = Synced { protocol_type, protocol, assignment };
            step.reply(parked.request, Response::Sync(Ok(synced)));
        }
    }
}
