//! JoinGroup: adds members, and begins rebalances.

use crate::coordinator::RequestId;
use crate::limits::MAX_BATCH_BYTES;
use crate::{Bug, ErrorCode, Rules, TopicId};

use super::active::Active;
use super::classic::{ClassicGroup, Phase};
use super::late_joins::refuse_once;
use super::member::Member;
use super::record::{GroupMetadata, Record};
use super::request::{Join, JoinError, Joined, JoinedMember, Response};
use super::service::{GroupService, Step};

impl GroupService {
    /// G21: the first failed check determines the response.
    pub fn join<R: Rules>(
        &self,
        active: &mut Active,
        request: RequestId,
        join: Join,
        entropy: u64,
        step: &mut Step<'_, R>,
    ) {
        let is_known = active.contains(&join.group) || step.latest().contains(&join.group);
        let is_possible = is_known || join.member.is_empty();
        let checked = self.check_join(&join);
        let checked = checked.and(is_possible.then_some(()).ok_or(ErrorCode::UnknownMemberId));
        if let Err(code) = checked {
            return refuse(request, code, join.member, step);
        }
        let member = active.get(&join.group).and_then(|group| group.members.get(&join.member));
        let more = join.member_bytes().saturating_sub(member.map_or(0, Member::bytes));
        if let Err(code) = active.check_memory(&join.group, more, step.latest()) {
            return refuse(request, code, join.member, step);
        }
        let mut group = active.take(&join.group, step.latest());
        group.join(self, request, join, entropy, step);
        // Until then the record of the group says since when it is empty (O9).
        if !group.members.is_empty() {
            leave_consumer_protocol(&group.name, step);
        }
        active.put(group);
    }

    /// The checks that do not depend on the group.
    pub fn check_join(&self, join: &Join) -> Result<(), ErrorCode> {
        let timeouts = self.config.min_session_timeout..=self.config.max_session_timeout;
        if join.group.is_empty() {
            Err(ErrorCode::InvalidGroupId)
        } else if !timeouts.contains(&join.session_timeout) {
            Err(ErrorCode::InvalidSessionTimeout)
        } else {
            Ok(())
        }
    }
}

/// N20: a group of the consumer protocol without members becomes a classic one. It keeps the time
/// since which it was empty, for a coordinator that takes over before the first assignment (O9).
fn leave_consumer_protocol<R: Rules>(group: &str, step: &mut Step<'_, R>) {
    let Some(consumers) = step.latest().consumer_group(group) else { return };
    let records = consumers.tombstones().into_iter();
    let records = records.map(|record| Record::Consumer { group: group.to_owned(), record });
    let metadata = Some(GroupMetadata { since: consumers.emptied(), ..GroupMetadata::default() });
    step.append(records.chain([Record::Group { group: group.to_owned(), metadata }]).collect());
}

fn refuse<R: Rules>(request: RequestId, code: ErrorCode, member: String, step: &mut Step<'_, R>) {
    step.reply(request, Response::Join(Err(JoinError { code, member })));
}

impl ClassicGroup {
    fn join<R: Rules>(
        &mut self,
        service: &GroupService,
        request: RequestId,
        join: Join,
        entropy: u64,
        step: &mut Step<'_, R>,
    ) {
        if self.refuse_as_late(&join, step.rules()) {
            return step.reply(request, Response::NotCoordinator);
        }
        if !self.has_room(&join, service.config.max_size) {
            refuse(request, ErrorCode::GroupMaxSizeReached, String::new(), step);
            return self.remove([join.member], service, "the group is full", step);
        }
        if !self.supports(&join.protocol_type, &join.protocols) {
            return refuse(request, ErrorCode::InconsistentGroupProtocol, join.member, step);
        }
        if !join.member.is_empty() {
            return self.rejoin(service, request, join, step);
        }
        // G22
        let name = join.instance.as_ref().unwrap_or(&join.client_id);
        let id = member_id(name, entropy);
        let holder = join.instance.as_deref().and_then(|instance| self.static_member(instance));
        if let Some(holder) = holder {
            let holder = holder.to_owned();
            self.replace(service, &holder, id, request, join, step);
        } else if join.instance.is_none() && join.knows_member_id_required {
            if !step.rules().injects(Bug::PendingIdNeverExpires) {
                step.set_timer(self.session_key(&id).after(join.session_timeout));
            }
            self.add_pending(&id);
            self.wait_for_quiet(step);
            refuse(request, ErrorCode::MemberIdRequired, id, step);
        } else {
            self.add(service, id, request, join, step);
        }
    }

    /// G18: whether the request may be a late one of the member whose place it claims.
    fn refuse_as_late(&mut self, join: &Join, rules: impl Rules) -> bool {
        let holder = || self.static_member(join.instance.as_deref()?);
        let id = if join.member.is_empty() { holder() } else { Some(join.member.as_str()) };
        let Some(id) = id.map(str::to_owned) else { return false };
        let refuse = |member: &mut Member| {
            refuse_once(join.accepted, member.accepted, &mut member.refused_on, rules)
        };
        self.progress(&id, refuse).unwrap_or(false)
    }

    /// Whether the group has room for this member. During a rebalance only members that have joined
    /// count, so a group that is too large keeps those that join first.
    fn has_room(&self, join: &Join, max_size: usize) -> bool {
        let member = self.members.get(&join.member);
        let (is_in, members) = match self.phase {
            Phase::Empty => (false, 0),
            Phase::Preparing { .. } => {
                (member.is_some_and(Member::has_joined), self.tally().joined)
            }
            Phase::Completing | Phase::Stable => (member.is_some(), self.members.len()),
        };
        (is_in || members < max_size) && self.has_bytes(join)
    }

    /// One half of the record's largest size is for the members, the other one for the assignments.
    /// The new member must fit in beside the present ones, so it cannot displace them.
    fn has_bytes(&self, join: &Join) -> bool {
        let holder = join.instance.as_deref().and_then(|instance| self.static_member(instance));
        let replaced = holder.filter(|&id| id != join.member).into_iter().chain([&*join.member]);
        let replaced = replaced.filter_map(|id| self.members.get(id));
        let others = self.tally().size - replaced.map(Member::size).sum::<usize>();
        others + join.member_size() <= MAX_BATCH_BYTES
    }

    /// G23: a client joins with a member id that it already has.
    fn rejoin<R: Rules>(
        &mut self,
        service: &GroupService,
        request: RequestId,
        join: Join,
        step: &mut Step<'_, R>,
    ) {
        if join.instance.is_none() && self.remove_pending(&join.member) {
            let id = join.member.clone();
            return self.add(service, id, request, join, step);
        }
        if let Err(code) = self.check_member(&join.member, join.instance.as_deref()) {
            return refuse(request, code, join.member, step);
        }
        let is_leader = join.member == self.leader;
        let is_unchanged = self.members[&join.member].protocols == join.protocols;
        let is_current = match self.phase {
            Phase::Empty | Phase::Preparing { .. } => false,
            Phase::Completing => is_unchanged,
            // The leader joins again when it has noticed that the partitions have changed.
            Phase::Stable => is_unchanged && !is_leader,
        };
        if is_current {
            // It has not received the response to its last request.
            self.supersede(&join.member, step);
            self.touch(&join.member, step);
            self.progress(&join.member, |member| {
                (member.accepted, member.refused_on) = (join.accepted, 0)
            });
            return self.answer_join(request, self.joined(&join.member), step);
        }
        let id = join.member.clone();
        self.park_join(&id, request, join, step);
        self.go_on(service, "a member has joined again", step);
    }

    fn add<R: Rules>(
        &mut self,
        service: &GroupService,
        id: String,
        request: RequestId,
        join: Join,
        step: &mut Step<'_, R>,
    ) {
        if self.members.is_empty() {
            self.protocol_type.clone_from(&join.protocol_type);
            self.leader.clone_from(&id);
        }
        self.park_join(&id, request, join, step);
        self.wait_for_quiet(step);
        self.go_on(service, "a new member has joined", step);
    }

    /// Keeps the request until all members have joined.
    pub(crate) fn park_join<R: Rules>(
        &mut self,
        id: &str,
        request: RequestId,
        join: Join,
        step: &mut Step<'_, R>,
    ) {
        self.supersede(id, step);
        step.cancel_timer(self.session_key(id).after(0));
        let mut member = Member::joining(request, join);
        if let Some(before) = self.remove_member(id) {
            (member.instance, member.is_new) = (before.instance, before.is_new);
            member.committed_on = before.committed_on;
        }
        self.insert_member(id.to_owned(), member);
    }

    /// A member has joined. Completes the rebalance if no other member is missing, or begins one.
    pub fn go_on<R: Rules>(
        &mut self,
        service: &GroupService,
        why: &'static str,
        step: &mut Step<'_, R>,
    ) {
        match self.phase {
            Phase::Preparing { .. } => self.complete_join_if_due(service, step),
            Phase::Empty | Phase::Completing | Phase::Stable => self.rebalance(service, why, step),
        }
    }

    /// The present generation, in the form of a response to this member.
    pub fn joined(&self, id: &str) -> Joined {
        let member = |(id, member): (&String, &Member)| JoinedMember {
            member: id.clone(),
            instance: member.instance.clone(),
            metadata: member.metadata(&self.protocol).to_vec(),
        };
        let is_leader = id == self.leader;
        let members =
            if is_leader { self.members.iter().map(member).collect() } else { Vec::new() };
        Joined {
            member: id.to_owned(),
            generation: self.generation,
            protocol_type: self.protocol_type.clone(),
            protocol: self.protocol.clone(),
            leader: self.leader.clone(),
            skip_assignment: false,
            members,
        }
    }

    /// Responds to a JoinGroup request. The member must now send SyncGroup in time (G30).
    pub(crate) fn answer_join<R: Rules>(
        &mut self,
        request: RequestId,
        joined: Joined,
        step: &mut Step<'_, R>,
    ) {
        let is_timed = self.tally().owing_sync > 0;
        if !is_timed && !step.rules().injects(Bug::NoSyncTimer) {
            step.set_timer(self.sync_key().after(self.rebalance_timeout()));
        }
        self.progress(&joined.member, |member| (member.is_new, member.owes_sync) = (false, true));
        step.reply(request, Response::Join(Ok(joined)));
    }
}

/// G22: a member id consists of the client's name and a unique part.
pub(super) fn member_id(name: &str, entropy: u64) -> String {
    let id = format!("{:032x}", TopicId::drawn(entropy, 0).0);
    let [a, b, c, d, e] = [&id[..8], &id[8..12], &id[12..16], &id[16..20], &id[20..]];
    format!("{name}-{a}-{b}-{c}-{d}-{e}")
}
