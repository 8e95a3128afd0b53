//! What the rules promise to the clients of classic groups, from the inputs alone.
//!
//! This shares no code with the coordinator, and has another shape. Requests only note who is in a
//! group and who waits. [`Decision::settle`] then draws the conclusions, and the timers and the
//! records are functions of the state (`views.rs`).

mod joins;
mod members;
mod offsets;
mod views;

use std::collections::BTreeMap;

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_model::coordinator::RequestId;
use kraft_model::group::{Response, StoredOffset};

use super::terms::{Client, Id, Input, Name, Offer, Sender, Share, Time, Timer};
use super::wire::Circumstances;

pub(crate) use offsets::{MAX_TEXT, RETENTION};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Spec {
    /// The groups that have members, or have given out member ids.
    pub groups: BTreeMap<Name, Group>,
    pub stored: Stored,
    pub time: Time,
    /// `group.max.size`
    pub max_size: usize,
}

/// G16: what outlives a coordinator.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Stored {
    pub generations: BTreeMap<Name, Generation>,
    /// By group, topic and partition.
    pub offsets: BTreeMap<(Name, Name, i32), StoredOffset>,
}

/// The last generation of a group that got its assignments, or had no members.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Generation {
    pub terms: Agreement,
    pub since: Option<i64>,
    /// Each has only the protocol of the generation.
    pub members: BTreeMap<Id, (Profile, Option<Share>)>,
}

/// What all members of a generation are told.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Agreement {
    pub generation: i32,
    pub protocol_type: Name,
    pub protocol: Name,
    pub leader: Option<Id>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Group {
    pub phase: Phase,
    pub terms: Agreement,
    pub members: BTreeMap<Id, Member>,
    /// G22: the ids with which no client has joined yet, each with its session timeout.
    pub promised: BTreeMap<Id, i32>,
}

/// G20
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) enum Phase {
    #[default]
    Empty,
    /// The first members wait for others (G25).
    Gathering,
    /// The members join again (G26).
    Joining,
    /// The same after the time was over, and only absent static members were left (G27).
    Overdue,
    Assigning,
    Stable,
}

/// What a member has said about itself.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Profile {
    pub instance: Option<Client>,
    pub client_id: Name,
    pub offer: Offer,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Member {
    pub profile: Profile,
    pub step: Step,
    /// It was never told a generation.
    pub is_new: bool,
    /// The connections of its last JoinGroup and OffsetCommit requests (G18, O3).
    pub joined_on: u64,
    pub committed_on: u64,
    /// The earlier connection of the last JoinGroup request that was refused since it has joined.
    pub refused_on: Option<u64>,
}

/// Where a member is in a rebalance.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Step {
    Idle,
    Joins(RequestId),
    /// It was told the generation, and must send SyncGroup (G30).
    Told,
    Syncs(RequestId),
}

/// What an input must cause, besides the next state.
#[derive(Default)]
pub(super) struct Expected {
    pub responses: Vec<(RequestId, Response)>,
    /// Timers that begin again, if they run afterwards.
    pub(crate) renewed: Vec<Timer>,
}

/// One input to one group.
struct Decision<'a> {
    name: Name,
    group: Group,
    /// The rest, without this group.
    spec: &'a mut Spec,
    request: RequestId,
    expected: &'a mut Expected,
    /// The members or their wishes have changed, so the generation is outdated.
    is_outdated: bool,
}

impl Spec {
    /// The state of a coordinator that takes over (G16).
    pub(super) fn load(stored: Stored, time: Time, max_size: usize) -> Spec {
        let groups = stored.generations.iter().filter(|(_, it)| !it.members.is_empty());
        let groups = groups.map(|(&name, last)| {
            let members = last.members.iter().map(|(&id, &(profile, _))| (id, Member::of(profile)));
            let phase = if last.members.len() > max_size { Phase::Joining } else { Phase::Stable };
            let promised = BTreeMap::new();
            (
                name,
                Group { phase, terms: last.terms, members: members.collect_by_insert(), promised },
            )
        });
        Spec { groups: groups.collect_by_insert(), stored, time, max_size }
    }

    pub(super) fn apply(&mut self, input: Input, around: &Circumstances) -> Expected {
        let mut expected = Expected::default();
        let request = around.request;
        let mut decide = |name, decide: &dyn Fn(&mut Decision<'_>)| {
            self.decide(name, request, &mut expected, decide);
        };
        match input {
            Input::Join(from, offer) => {
                decide(from.group, &|it| it.join(from, offer, around.fresh))
            }
            Input::Sync(from, terms, plan) => decide(from.group, &|it| it.sync(from, terms, plan)),
            Input::Heartbeat(from) => decide(from.group, &|it| it.heartbeat(from)),
            Input::Leave(first, second) => decide(first.group, &|it| it.leave(first, second)),
            Input::Commit(from, commit) => decide(from.group, &|it| it.commit(from, commit)),
            Input::Disconnect(group, closed) => decide(group, &|it| it.disconnect(closed)),
            Input::Timeout(Timer::Session(group, id)) => decide(group, &|it| it.remove(id)),
            Input::Timeout(Timer::Sync(group)) => decide(group, &|it| it.remove_late()),
            Input::Timeout(Timer::Join(group) | Timer::Quiet(group)) => {
                decide(group, &|it| it.begin_generation());
            }
            Input::Timeout(Timer::Expiry) => self.expire(),
            Input::Clock(time) => self.time = time,
            Input::Housekeeping(time) => {
                self.time = time;
                self.expire();
            }
            Input::TopicsDeleted(topics) => self.delete_topics(topics),
            Input::News(_) => {}
            Input::Fetch(group, topics) => expected.tell(request, self.fetch(group, topics)),
            Input::DeleteOffsets(group, partitions) => {
                let result = self.delete_offsets(group, partitions);
                expected.tell(request, Response::DeleteOffsets(result));
            }
            Input::DeleteGroup(group) => {
                expected.tell(request, Response::DeleteGroup(self.delete_group(group)));
            }
            Input::Describe(group) => expected.tell(request, self.describe(group)),
            Input::DescribeConsumers(_) => {
                let refusal = Response::DescribeConsumerGroup(Err(ErrorCode::GroupIdNotFound));
                expected.tell(request, refusal);
            }
            Input::List => expected.tell(request, self.list()),
        }
        expected
    }

    fn decide(
        &mut self,
        name: Name,
        request: RequestId,
        expected: &mut Expected,
        decide: &dyn Fn(&mut Decision<'_>),
    ) {
        let terms = self.stored.generations.get(name).map(|it| it.terms).unwrap_or_default();
        let group = self.groups.remove(name).unwrap_or(Group { terms, ..Group::default() });
        let mut it = Decision { name, group, spec: self, request, expected, is_outdated: false };
        decide(&mut it);
        it.settle();
        if it.group.is_alive() {
            it.spec.groups.insert(name, it.group);
        }
    }

    pub(super) fn members(&self, group: Name) -> impl Iterator<Item = (Id, &Member)> {
        self.groups.get(group).into_iter().flat_map(|it| &it.members).map(|(&id, it)| (id, it))
    }

    /// The requests that wait for other members.
    pub(super) fn waiting(&self) -> impl Iterator<Item = RequestId> {
        let members = self.groups.values().flat_map(|group| group.members.values());
        members.filter_map(|member| member.step.request())
    }

    /// Whether the id means something to the group or to its record.
    pub(super) fn knows(&self, group: Name, id: Id) -> bool {
        let is_live = |it: &Group| it.has(id) || it.terms.leader == Some(id);
        self.groups.get(group).is_some_and(is_live) || self.stored.has_member(group, id)
    }
}

impl Stored {
    fn has_group(&self, group: Name) -> bool {
        self.generations.contains_key(group) || self.offsets.keys().any(|key| key.0 == group)
    }

    pub(super) fn has_member(&self, group: Name, id: Id) -> bool {
        self.generations.get(group).is_some_and(|last| last.members.contains_key(&id))
    }

    fn share(&self, group: Name, id: Id) -> Option<Share> {
        self.generations.get(group)?.members.get(&id)?.1
    }
}

impl Group {
    pub(super) fn has(&self, id: Id) -> bool {
        self.members.contains_key(&id) || self.promised.contains_key(&id)
    }

    fn is_alive(&self) -> bool {
        !self.members.is_empty() || !self.promised.is_empty()
    }

    /// The member that has this instance id.
    fn holder(&self, instance: Option<Client>) -> Option<Id> {
        let mut statics = self.members.iter().filter(|_| instance.is_some());
        statics.find(|(_, it)| it.profile.instance == instance).map(|(&id, _)| id)
    }

    /// G31: the member that has sent a request. A replaced process is fenced.
    fn identify(&self, from: Sender) -> Result<Id, ErrorCode> {
        let id = match from.instance {
            Some(_) => self.holder(from.instance),
            None => from.member.filter(|id| self.members.contains_key(id)),
        };
        let id = id.ok_or(ErrorCode::UnknownMemberId)?;
        if from.member == Some(id) { Ok(id) } else { Err(ErrorCode::FencedInstanceId) }
    }

    /// The same for a request that must be of the present generation.
    fn identify_current(&self, from: Sender) -> Result<Id, ErrorCode> {
        let id = self.identify(from)?;
        let is_current = from.generation == self.terms.generation;
        if is_current { Ok(id) } else { Err(ErrorCode::IllegalGeneration) }
    }
}

impl Phase {
    /// Whether the group waits for JoinGroup requests.
    pub(super) fn is_preparing(self) -> bool {
        matches!(self, Phase::Gathering | Phase::Joining | Phase::Overdue)
    }
}

impl Member {
    fn of(profile: Profile) -> Member {
        Member {
            profile,
            step: Step::Idle,
            is_new: false,
            joined_on: 0,
            committed_on: 0,
            refused_on: None,
        }
    }

    fn has_joined(&self) -> bool {
        matches!(self.step, Step::Joins(_))
    }
}

impl Step {
    pub(super) fn request(self) -> Option<RequestId> {
        match self {
            Step::Joins(request) | Step::Syncs(request) => Some(request),
            Step::Idle | Step::Told => None,
        }
    }
}

impl Expected {
    fn tell(&mut self, request: RequestId, response: Response) {
        self.responses.push((request, response));
    }
}

impl Decision<'_> {
    fn respond(&mut self, response: Response) {
        self.expected.tell(self.request, response);
    }

    fn member(&mut self, id: Id) -> &mut Member {
        self.group.members.get_mut(&id).expect("a member of the group")
    }

    fn ids(&self, is_meant: impl Fn(&Member) -> bool) -> Vec<Id> {
        self.group.members.iter().filter(|(_, it)| is_meant(it)).map(|(&id, _)| id).collect()
    }

    fn renew_session(&mut self, id: Id) {
        self.expected.renewed.push(Timer::Session(self.name, id));
    }

    fn is_known(&self) -> bool {
        self.group.is_alive() || self.spec.stored.has_group(self.name)
    }
}
