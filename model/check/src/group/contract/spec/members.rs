//! The other requests of members, and their removal.

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_model::group::{Response, Synced};
use kraft_model::limits::MAX_GROUP_BYTES;

use super::super::terms::{Id, Name, Offer, Plan, Sender, Share};
use super::joins::refusal;
use super::{Agreement, Decision, Generation, Phase, Profile, Step};

impl Decision<'_> {
    /// G28, G29. `believed` has the protocol type and the protocol of the request.
    pub(super) fn sync(&mut self, from: Sender, believed: Option<(Name, Name)>, plan: Plan) {
        let Agreement { protocol_type, protocol, leader, .. } = self.group.terms;
        let checked = self.check_member(from).and_then(|id| {
            if believed.is_some_and(|believed| believed != (protocol_type, protocol)) {
                return Err(ErrorCode::InconsistentGroupProtocol);
            }
            self.check_not_preparing().map(|()| id)
        });
        let id = match checked {
            Ok(id) => id,
            Err(code) => return self.respond(Response::Sync(Err(code))),
        };
        self.abandon(id);
        self.member(id).step = Step::Syncs(self.request);
        if self.group.phase == Phase::Assigning && leader == Some(id) {
            self.assign(from, plan);
        }
        if self.group.phase == Phase::Stable {
            for id in self.ids(|it| matches!(it.step, Step::Syncs(_))) {
                let assignment = Share::encode(self.spec.stored.share(self.name, id));
                let (protocol_type, protocol) = (protocol_type.to_owned(), protocol.to_owned());
                self.release(
                    id,
                    Response::Sync(Ok(Synced { protocol_type, protocol, assignment })),
                );
            }
        }
    }

    fn assign(&mut self, from: Sender, plan: Plan) {
        let (terms, since) = (self.group.terms, Some(self.spec.time.ms));
        let members = self.group.members.iter().map(|(&id, member)| {
            (id, (member.profile.with_only(terms.protocol), plan.share(from, id)))
        });
        let assigned = Generation { terms, since, members: members.collect_by_insert() };
        if assigned.fits() {
            self.spec.stored.generations.insert(self.name, assigned);
            self.group.phase = Phase::Stable;
        } else {
            for id in self.ids(|_| true) {
                self.refuse_waiting(id, ErrorCode::UnknownServerError, None);
            }
            self.is_outdated = true;
        }
    }

    /// G32
    pub(super) fn heartbeat(&mut self, from: Sender) {
        let result = self.check_member(from).map(|id| self.renew_session(id));
        self.respond(Response::Heartbeat(result.and(self.check_not_preparing())));
    }

    /// G32: a member is named by its id, by its instance id, or by both.
    pub(super) fn leave(&mut self, first: Sender, second: Option<Sender>) {
        if self.name.is_empty() {
            return self.respond(Response::Leave(Err(ErrorCode::InvalidGroupId)));
        }
        let named = [first].into_iter().chain(second).map(|named| match named.member {
            None => self.group.holder(named.instance).ok_or(ErrorCode::UnknownMemberId),
            Some(id) if self.group.promised.contains_key(&id) => Ok(id),
            Some(_) => self.group.identify(named),
        });
        let named: Vec<_> = named.collect();
        let results = named.into_iter().map(|named| match named? {
            id if self.group.has(id) => {
                self.remove(id);
                Ok(())
            }
            _ => Err(ErrorCode::UnknownMemberId),
        });
        let results = results.collect();
        self.respond(Response::Leave(Ok(results)));
    }

    /// G17: the client of a new member may not know its id, unless it has an instance id.
    pub(super) fn disconnect(&mut self, connection: u64) {
        for id in self.ids(|it| it.step.request() == Some(connection)) {
            self.abandon(id);
            let member = self.member(id);
            if member.is_new && member.profile.instance.is_none() {
                self.remove(id);
            }
        }
    }

    /// G30
    pub(super) fn remove_late(&mut self) {
        self.ids(|it| it.step == Step::Told).into_iter().for_each(|id| self.remove(id));
    }

    pub(super) fn remove(&mut self, id: Id) {
        self.group.promised.remove(&id);
        if self.group.members.contains_key(&id) {
            self.refuse_waiting(id, ErrorCode::UnknownMemberId, None);
            self.group.members.remove(&id);
            self.is_outdated = true;
        }
    }

    /// G17: the member's client no longer waits for the response to its earlier request.
    pub(super) fn abandon(&mut self, id: Id) {
        match self.member(id).step {
            Step::Joins(_) => self.release(id, Response::NotCoordinator),
            Step::Syncs(_) => {
                self.release(id, Response::NotCoordinator);
                self.member(id).step = Step::Told;
            }
            Step::Idle | Step::Told => {}
        }
    }

    /// Ends the member's part in a rebalance. `told` is the member id in a response to JoinGroup.
    pub(super) fn refuse_waiting(&mut self, id: Id, code: ErrorCode, told: Option<Id>) {
        let has_joined = self.member(id).has_joined();
        self.release(id, if has_joined { refusal(code, told) } else { Response::Sync(Err(code)) });
    }

    /// G24: responds to the member's request, if one waits. Its session then begins again.
    fn release(&mut self, id: Id, response: Response) {
        if let Some(request) = std::mem::replace(&mut self.member(id).step, Step::Idle).request() {
            self.expected.tell(request, response);
            self.renew_session(id);
        }
    }

    fn check_member(&self, from: Sender) -> Result<Id, ErrorCode> {
        match self.name {
            "" => Err(ErrorCode::InvalidGroupId),
            _ => self.group.identify_current(from),
        }
    }

    fn check_not_preparing(&self) -> Result<(), ErrorCode> {
        if self.group.phase.is_preparing() { Err(ErrorCode::RebalanceInProgress) } else { Ok(()) }
    }
}

impl Profile {
    /// What the log says about the member of a generation with this protocol.
    pub(crate) fn with_only(self, protocol: Name) -> Profile {
        let mut each = self.offer.protocols.chunks(1);
        let protocols = each.find(|one| *one == [protocol]).expect("a protocol of all members");
        Profile { offer: Offer { protocols, ..self.offer }, ..self }
    }
}

impl Generation {
    /// Whether it can be one record.
    pub(crate) fn fits(&self) -> bool {
        let sizes = self.members.values().map(|(profile, share)| {
            profile.offer.metadata.bytes() + share.map_or(0, |share| share.bytes)
        });
        sizes.sum::<usize>() <= MAX_GROUP_BYTES
    }
}
