//! Requests that must be refused, and must change nothing.

use kraft_model::ErrorCode::{self, *};
use kraft_model::group::{
    Caller, ConsumerHeartbeat, Event, FetchOffsets, Join, Leave, MigrationPolicy, Protocol,
    Request, Response, Sync,
};
use kraft_model::limits::MAX_GROUP_PROTOCOLS;

use super::super::bounds::{JOIN, LEAVE, PAUSE, Role, Speaks};
use super::super::broker::ANONYMOUS;
use super::super::classic::sync;
use super::super::offsets::{FIRST, administrator, stale};
use super::super::state::Process;
use super::super::turn::Turn;
use super::super::verdict::{ANSWERS, Verdict, require};
use crate::consumers::GROUP;

/// Requests in words, each with its error.
type Wrong = Vec<(&'static str, Request, ErrorCode)>;

fn fetch(caller: Caller) -> Request {
    Request::FetchOffsets(FetchOffsets { caller, topics: None, require_stable: false })
}

impl Turn<'_> {
    pub(crate) fn try_refusals(&mut self) -> Verdict {
        let (before, mut all) = (self.state.broker.clone(), Wrong::new());
        for (it, role) in self.state.processes.iter().zip(self.model.roles) {
            match before.is_member(&it.id) {
                true => self.of_member(it, role, &mut all),
                false => self.of_former_member(it, role, &mut all),
            }
            match role.is_classic() {
                true => self.join_on_earlier_connection(it, role)?,
                false => self.beat_on_earlier_connection(it, role, &mut all),
            }
        }
        if before.consumers().is_some() {
            self.of_strangers(&mut all);
        }
        for (what, request, code) in all {
            self.state.broker.refuses(what, request, code)?;
        }
        require!(ANSWERS, self.state.broker == before, "a refused request changes the group");
        Ok(())
    }

    /// N2, N23: the process was removed or replaced, and may still run.
    fn of_former_member(&self, it: &Process, role: &Role, all: &mut Wrong) {
        let broker = &self.state.broker;
        let code = broker.error_for_stranger(role.instance, &it.id);
        let epoch = broker.group().map_or(1, |group| group.assignment_epoch().max(1));
        for epoch in [epoch, LEAVE, PAUSE] {
            let heartbeat = Request::ConsumerHeartbeat(it.short_heartbeat(role, epoch));
            all.push(("a heartbeat of a former member", heartbeat, code));
        }
        if broker.consumers().is_none() {
            return;
        }
        let caller = it.caller(role, epoch);
        let members = vec![(caller.member.clone(), role.instance())];
        let leave = Request::Leave(Leave { group: GROUP.to_owned(), members });
        all.extend([
            ("Heartbeat of a former member", Request::Heartbeat(caller.clone()), code),
            ("SyncGroup of a former member", Request::Sync(sync(caller.clone(), Vec::new())), code),
            ("LeaveGroup of a former member", leave, code),
            ("OffsetFetch of a former member", fetch(caller), UnknownMemberId),
        ]);
        let mut reader = it.clone();
        (reader.classic.has_id, reader.member.owns) = (true, broker.partitions(|_| true));
        if self.model.policy != MigrationPolicy::Disabled && !reader.member.owns.is_empty() {
            let join = reader.join(&Role { speaks: Speaks::Cooperative, ..*role }, broker);
            all.push(("JoinGroup of a former member with partitions", Request::Join(join), code));
        }
    }

    /// N3, N22, O7: the member has another epoch, name or protocol.
    fn of_member(&self, it: &Process, role: &Role, all: &mut Wrong) {
        let broker = &self.state.broker;
        let Some(member) = broker.group().and_then(|group| group.member(&it.id)) else { return };
        let (epoch, previous) = (member.current.epoch, member.current.previous);
        let others = [epoch.saturating_add(1).max(1), epoch - 1, previous - 1];
        let others = others.into_iter().filter(|&other| other > JOIN && other != epoch);
        let caller = |epoch| it.caller(role, epoch);
        for other in others {
            all.push((
                "OffsetFetch in another epoch",
                fetch(caller(other)),
                stale(role.is_classic()),
            ));
            if role.is_classic() {
                let sync = Request::Sync(sync(caller(other), Vec::new()));
                all.push(("SyncGroup in another epoch", sync, IllegalGeneration));
                let heartbeat = Request::Heartbeat(caller(other));
                all.push(("Heartbeat in another epoch", heartbeat, IllegalGeneration));
                continue;
            }
            let owned = if other == previous { broker.partitions(|_| true) } else { [].into() };
            if other != previous || !owned.is_subset(&member.current.partitions()) {
                let wrong =
                    ConsumerHeartbeat { owned: Some(owned), ..it.short_heartbeat(role, other) };
                let wrong = Request::ConsumerHeartbeat(wrong);
                all.push(("a heartbeat in another epoch", wrong, FencedMemberEpoch));
            }
        }
        let other = Some("other".to_owned());
        if role.is_classic() {
            let right = sync(caller(epoch), Vec::new());
            let named = Sync { protocol: other.clone(), ..right.clone() };
            for wrong in [named, Sync { protocol_type: other, ..right }].map(Request::Sync) {
                all.push(("SyncGroup for another protocol", wrong, InconsistentGroupProtocol));
            }
            return;
        }
        let wrong = ConsumerHeartbeat { instance: other, ..it.short_heartbeat(role, epoch.max(1)) };
        all.push(("another instance id", Request::ConsumerHeartbeat(wrong), UnknownMemberId));
        all.push(("a classic Heartbeat", Request::Heartbeat(caller(epoch)), UnknownMemberId));
        if epoch > JOIN {
            let mut old = broker.commit(caller(epoch), &[], FIRST);
            old.version = 8;
            all.push(("an old OffsetCommit", Request::CommitOffsets(old), UnsupportedVersion));
        }
        if previous > JOIN && previous != epoch && it.heard.on.is_none() {
            let unknown = Request::ConsumerHeartbeat(it.short_heartbeat(role, previous));
            all.push(("the previous epoch with unknown partitions", unknown, FencedMemberEpoch));
        }
    }

    /// G18: the request is refused once, also if the group has changed its protocol since the member's last one.
    fn join_on_earlier_connection(&self, process: &Process, role: &Role) -> Verdict {
        let Some(last) = process.heard.on else { return Ok(()) };
        let mut late = Process { connection: last - 1, ..process.clone() };
        late.classic.has_id = role.instance.is_none();
        let mut broker = self.state.broker.clone();
        let request = Request::Join(late.join(role, &broker));
        broker.refuses("an overtaken JoinGroup request", request.clone(), NotCoordinator)?;
        let mut effects = broker.run(Event::Request { id: ANONYMOUS, request, entropy: 0 })?;
        // A request that waits for other members has no response yet.
        let is_refused = matches!(effects.response(ANONYMOUS), Ok(Response::NotCoordinator));
        require!(ANSWERS, !is_refused, "a repeated JoinGroup request is refused again");
        Ok(())
    }

    /// N4: also if the group has changed its protocol since the member's last request.
    fn beat_on_earlier_connection(&self, it: &Process, role: &Role, all: &mut Wrong) {
        let Some(last) = it.heard.on else { return };
        let late = Process { connection: last - 1, ..it.clone() };
        for epoch in [it.member.epoch, JOIN, LEAVE] {
            let heartbeat = Request::ConsumerHeartbeat(late.short_heartbeat(role, epoch));
            all.push(("an overtaken heartbeat", heartbeat, NotCoordinator));
        }
    }

    /// Clients that cannot be members of this group.
    fn of_strangers(&self, all: &mut Wrong) {
        let (broker, role) = (&self.state.broker, Role::of("stranger", Speaks::Eager));
        let it = Process::new(0, &role);
        let assignor = Some("other".to_owned());
        let heartbeat = ConsumerHeartbeat { assignor, ..it.short_heartbeat(&role, JOIN) };
        let commit = Request::CommitOffsets(broker.commit(administrator(GROUP), &[], FIRST));
        let join = it.join(&role, broker);
        let hasty = Request::Join(Join { session_timeout: 1, ..join.clone() });
        all.extend([
            ("an unknown assignor", Request::ConsumerHeartbeat(heartbeat), UnsupportedAssignor),
            ("an administrator's commit", commit, UnknownMemberId),
            (
                "OffsetFetch with an epoch",
                fetch(Caller { generation: 0, ..administrator(GROUP) }),
                UnknownMemberId,
            ),
            ("OffsetFetch with an id", fetch(it.caller(&role, -1)), UnknownMemberId),
            ("a short session", hasty, InvalidSessionTimeout),
        ]);
        let own = &join.protocols[0];
        let mut lists = vec![
            Vec::new(),
            vec![Protocol { metadata: Vec::new(), ..own.clone() }],
            vec![own.clone(); MAX_GROUP_PROTOCOLS + 1],
        ];
        let mut members = broker.group().into_iter().flat_map(|group| group.members());
        if members.any(|(_, it)| it.subscriber.classic.is_some()) {
            lists.push(vec![Protocol { name: "other".to_owned(), ..own.clone() }]);
        }
        let joins = lists.into_iter().map(|protocols| Join { protocols, ..join.clone() });
        for join in joins.chain([Join { protocol_type: "connect".to_owned(), ..join.clone() }]) {
            all.push((
                "JoinGroup with other protocols",
                Request::Join(join),
                InconsistentGroupProtocol,
            ));
        }
    }
}
