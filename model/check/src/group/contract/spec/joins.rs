//! JoinGroup, and the generations that follow from it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use kraft_model::ErrorCode;
use kraft_model::group::{GroupConfig, JoinError, Joined, JoinedMember, Response};
use kraft_model::limits::{
    MAX_BATCH_BYTES, MAX_GROUP_MEMBERS_BYTES, MAX_GROUP_PROTOCOLS, MAX_MEMBERS_BYTES,
};

use super::super::terms::{Id, Name, Offer, Sender, Timer};
use super::super::wire::{instance_text, member_text};
use super::{Agreement, Decision, Generation, Group, Member, Phase, Profile, Step};

pub(super) fn refusal(code: ErrorCode, member: Option<Id>) -> Response {
    Response::Join(Err(JoinError { code, member: member_text(member) }))
}

impl Decision<'_> {
    /// `fresh` is the id for a new member.
    pub(super) fn join(&mut self, from: Sender, offer: Offer, fresh: Id) {
        if let Err(code) = self.check_join(from, offer) {
            return self.respond(refusal(code, from.member));
        }
        let holder = self.group.holder(from.instance);
        let known = from.member.or(holder).and_then(|id| self.group.members.get_mut(&id));
        // G18
        if let Some(member) = known
            && from.connection != 0
            && from.connection < member.joined_on
            && member.refused_on != Some(from.connection)
        {
            member.refused_on = Some(from.connection);
            return self.respond(Response::NotCoordinator);
        }
        if self.is_full(from, offer) {
            self.respond(refusal(ErrorCode::GroupMaxSizeReached, None));
            return from.member.into_iter().for_each(|id| self.remove(id));
        }
        if !self.group.agrees_with(offer) {
            return self.respond(refusal(ErrorCode::InconsistentGroupProtocol, from.member));
        }
        let is_dynamic = from.instance.is_none();
        match (from.member, holder) {
            (None, Some(holder)) => self.replace(holder, fresh, from, offer),
            // G22
            (None, None) if is_dynamic && !from.is_old => {
                self.group.promised.insert(fresh, offer.session_timeout);
                self.expected.renewed.push(Timer::Quiet(self.name));
                self.respond(refusal(ErrorCode::MemberIdRequired, Some(fresh)));
            }
            (None, None) => self.admit(fresh, from, offer),
            (Some(id), _) if is_dynamic && self.group.promised.contains_key(&id) => {
                self.admit(id, from, offer);
            }
            (Some(_), _) => match self.group.identify(from) {
                Ok(id) => self.join_again(id, from, offer),
                Err(code) => self.respond(refusal(code, from.member)),
            },
        }
    }

    /// G21. The models' sizes are far from the limits, so only the metadata counts here.
    fn check_join(&self, from: Sender, offer: Offer) -> Result<(), ErrorCode> {
        let GroupConfig { min_session_timeout: min, max_session_timeout: max, .. } =
            GroupConfig::default();
        let memory = |offer: Offer| offer.protocols.len() * offer.metadata.bytes();
        let others = self.group.members.iter().filter(|(id, _)| Some(**id) != from.member);
        let own = memory(offer) + others.map(|(_, it)| memory(it.profile.offer)).sum::<usize>();
        let elsewhere = self.spec.groups.values().flat_map(|group| group.members.values());
        let all = own + elsewhere.map(|it| memory(it.profile.offer)).sum::<usize>();
        let checks = [
            (self.name.is_empty(), ErrorCode::InvalidGroupId),
            (!(min..=max).contains(&offer.session_timeout), ErrorCode::InvalidSessionTimeout),
            (from.member.is_some() && !self.is_known(), ErrorCode::UnknownMemberId),
            (all > MAX_MEMBERS_BYTES, ErrorCode::CoordinatorNotAvailable),
            (own > MAX_GROUP_MEMBERS_BYTES, ErrorCode::GroupMaxSizeReached),
        ];
        checks.into_iter().find(|&(fails, _)| fails).map_or(Ok(()), |(_, code)| Err(code))
    }

    /// G21: during a rebalance, only members that have joined count.
    fn is_full(&self, from: Sender, offer: Offer) -> bool {
        let counted = self.ids(|it| it.has_joined() || !self.group.phase.is_preparing());
        let is_counted = from.member.is_some_and(|id| counted.contains(&id));
        let own = [from.member, self.group.holder(from.instance)];
        let others = self.group.members.iter().filter(|(id, _)| !own.contains(&Some(**id)));
        let others: usize = others.map(|(_, it)| it.profile.offer.metadata.bytes()).sum();
        (!is_counted && counted.len() >= self.spec.max_size)
            || others + offer.metadata.bytes() > MAX_BATCH_BYTES
    }

    fn admit(&mut self, id: Id, from: Sender, offer: Offer) {
        if self.group.members.is_empty() {
            self.group.terms.protocol_type = offer.protocol_type;
            self.group.terms.leader = Some(id);
        }
        self.group.promised.remove(&id);
        self.group.members.insert(id, self.newcomer(from, offer));
        self.expected.renewed.push(Timer::Quiet(self.name));
        self.is_outdated = true;
    }

    fn newcomer(&self, from: Sender, offer: Offer) -> Member {
        let profile = Profile { instance: from.instance, client_id: from.client_id(), offer };
        let (step, joined_on) = (Step::Joins(self.request), from.connection);
        Member { step, is_new: true, joined_on, ..Member::of(profile) }
    }

    /// G23
    fn join_again(&mut self, id: Id, from: Sender, offer: Offer) {
        self.abandon(id);
        let (phase, step) = (self.group.phase, Step::Joins(self.request));
        let has_news = phase == Phase::Stable && self.group.terms.leader == Some(id);
        let member = self.member(id);
        let before = member.profile.offer;
        let is_same = (before.protocols, before.metadata) == (offer.protocols, offer.metadata);
        (member.joined_on, member.refused_on) = (from.connection, None);
        if is_same && !has_news && !phase.is_preparing() {
            return self.tell_generation(id, self.request, self.group.joined(id));
        }
        (member.profile.offer, member.profile.client_id) = (offer, from.client_id());
        member.step = step;
        self.is_outdated = true;
    }

    /// G31
    fn replace(&mut self, holder: Id, id: Id, from: Sender, offer: Offer) {
        self.refuse_waiting(holder, ErrorCode::FencedInstanceId, Some(holder));
        self.group.members.remove(&holder);
        let member = self.newcomer(from, offer);
        self.group.members.insert(id, member);
        let leads = self.group.terms.leader == Some(holder);
        if leads {
            self.group.terms.leader = Some(id);
        }
        let terms = self.group.terms;
        let may_go_on = self.group.phase == Phase::Stable && self.group.vote() == terms.protocol;
        let last = self.spec.stored.generations.get(self.name).filter(|_| may_go_on);
        let next = last.cloned().map(|mut next| {
            let share = next.members.remove(&holder).and_then(|(_, share)| share);
            next.members.insert(id, (member.profile.with_only(terms.protocol), share));
            Generation { terms, ..next }
        });
        let Some(next) = next.filter(Generation::fits) else {
            self.is_outdated = true;
            return;
        };
        self.spec.stored.generations.insert(self.name, next);
        let mut joined = self.group.joined(id);
        if leads && from.is_old {
            (joined.leader, joined.members) = (holder.text(), Vec::new());
        } else {
            joined.skip_assignment = leads;
        }
        self.tell_generation(id, self.request, joined);
    }

    /// G30: the time for SyncGroup begins when the first member is told the generation.
    fn tell_generation(&mut self, id: Id, request: u64, joined: Joined) {
        if self.ids(|it| it.step == Step::Told).is_empty() {
            self.expected.renewed.push(Timer::Sync(self.name));
        }
        let member = self.member(id);
        (member.step, member.is_new) = (Step::Told, false);
        self.renew_session(id);
        self.expected.tell(request, Response::Join(Ok(joined)));
    }

    /// G20, G26: an outdated generation begins a rebalance, and that ends when nobody is missing.
    pub(super) fn settle(&mut self) {
        if self.is_outdated && !self.group.phase.is_preparing() {
            let is_first = self.group.phase == Phase::Empty;
            self.group.phase = if is_first { Phase::Gathering } else { Phase::Joining };
            for id in self.ids(|it| !it.has_joined()) {
                self.refuse_waiting(id, ErrorCode::RebalanceInProgress, None);
            }
        }
        let Group { phase, members, promised, .. } = &self.group;
        let is_complete = promised.is_empty() && members.values().all(Member::has_joined);
        let is_due = members.is_empty() || (is_complete && *phase != Phase::Gathering);
        if phase.is_preparing() && is_due {
            self.begin_generation();
        }
    }

    /// G27
    pub(super) fn begin_generation(&mut self) {
        self.group.members.retain(|_, it| it.has_joined() || it.profile.instance.is_some());
        let (joined, before) = (self.ids(Member::has_joined), self.group.terms);
        let generation = if before.generation == i32::MAX { 0 } else { before.generation + 1 };
        if self.group.members.is_empty() {
            let terms = Agreement { generation, protocol: "", leader: None, ..before };
            (self.group.phase, self.group.terms) = (Phase::Empty, terms);
            let (since, members) = (Some(self.spec.time.ms), BTreeMap::new());
            self.spec.stored.generations.insert(self.name, Generation { terms, since, members });
            return;
        }
        let Some(&first) = joined.first() else {
            self.group.phase = Phase::Overdue;
            return self.expected.renewed.push(Timer::Join(self.name));
        };
        let leader = before.leader.filter(|id| joined.contains(id)).or(Some(first));
        self.group.terms = Agreement { generation, protocol: self.group.vote(), leader, ..before };
        self.group.phase = Phase::Assigning;
        for id in joined {
            let request = self.member(id).step.request().expect("it has joined");
            self.tell_generation(id, request, self.group.joined(id));
        }
    }
}

impl Group {
    fn is_common(&self, protocol: Name) -> bool {
        self.members.values().all(|it| it.profile.offer.protocols.contains(&protocol))
    }

    /// G21
    fn agrees_with(&self, offer: Offer) -> bool {
        let has_type = match self.members.is_empty() {
            true => !offer.protocol_type.is_empty(),
            false => offer.protocol_type == self.terms.protocol_type,
        };
        has_type
            && offer.protocols.len() <= MAX_GROUP_PROTOCOLS
            && offer.protocols.iter().any(|protocol| self.is_common(protocol))
    }

    /// G27: the common protocol that most members prefer, or the first of these by name.
    fn vote(&self) -> Name {
        let offers = self.members.values().map(|it| it.profile.offer.protocols.iter().copied());
        let votes = offers.filter_map(|mut own| own.find(|protocol| self.is_common(protocol)));
        let count = |protocol| votes.clone().filter(|&vote| vote == protocol).count();
        votes.clone().min_by_key(|&vote| (Reverse(count(vote)), vote)).unwrap_or_default()
    }

    /// Only the leader is told the members.
    fn joined(&self, id: Id) -> Joined {
        let Agreement { generation, protocol_type, protocol, leader } = self.terms;
        let members = self.members.iter().filter(|_| leader == Some(id));
        let members = members.map(|(id, member)| JoinedMember {
            member: id.text(),
            instance: instance_text(member.profile.instance),
            metadata: member.profile.offer.metadata.encode(id.client, protocol),
        });
        Joined {
            member: id.text(),
            generation,
            protocol_type: protocol_type.to_owned(),
            protocol: protocol.to_owned(),
            leader: member_text(leader),
            skip_assignment: false,
            members: members.collect(),
        }
    }
}
