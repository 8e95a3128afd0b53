//! The terms of the model in the form of the coordinator's interface.

use std::sync::LazyLock;

use kraft_model::collect::CollectByInsert;
use kraft_model::coordinator::RequestId;
use kraft_model::group::{
    self, Assignment, Caller, CommitOffsets, Committed, Event, FetchOffsets, Join, KnownTopic,
    Leave, Notice, OffsetToCommit, OwnTimes, Protocol, Request, TimerKey, TopicToFetch,
    member_suffix,
};
use kraft_model::limits::MAX_SUBSCRIPTIONS;
use kraft_model::{LeaderEpoch, Offset, TopicId};

use crate::group::names;
use crate::group::state::CLIENTS;

use super::terms::{
    Commit, Id, Input, Metadata, Name, Offer, Plan, Position, Sender, Share, Time, Timer, Topic,
};

/// The groups that can have members.
pub(super) const GROUPS: [Name; 2] = ["g", "h"];

/// The number of member ids of each client.
pub(super) const NUMBERS: u8 = 6;

/// The entropy for each number of a member id, so that ids and their texts have the same order.
static ENTROPIES: LazyLock<Vec<u64>> = LazyLock::new(|| {
    let mut entropies: Vec<u64> = (0..NUMBERS.into()).collect();
    entropies.sort_by_key(|&entropy| member_suffix(entropy));
    entropies
});

static TEXTS: LazyLock<Vec<(Id, String)>> = LazyLock::new(|| {
    let text = |id: Id| names::name(id.client.into()).to_owned() + &member_suffix(id.entropy());
    let ids = (0..CLIENTS as u8).flat_map(Id::all_of);
    ids.map(|id| (id, text(id))).collect()
});

impl Id {
    pub(super) fn all_of(client: u8) -> impl Iterator<Item = Id> {
        (0..NUMBERS).map(move |number| Id { client, number })
    }

    pub(super) fn text(self) -> String {
        TEXTS[usize::from(self.client * NUMBERS + self.number)].1.clone()
    }

    fn entropy(self) -> u64 {
        ENTROPIES[usize::from(self.number)]
    }
}

/// A member id, or the empty text.
pub(super) fn member_text(id: Option<Id>) -> String {
    id.map(Id::text).unwrap_or_default()
}

pub(super) fn instance_text(instance: Option<u8>) -> Option<String> {
    instance.map(|client| names::name(client.into()).to_owned())
}

impl Sender {
    /// That of a static member is not its instance id, so that it shows which of them is used.
    pub(super) fn client_id(self) -> Name {
        if self.instance.is_some() { "process" } else { names::name(self.client.into()) }
    }

    fn caller(self) -> Caller {
        Caller {
            group: self.group.to_owned(),
            member: member_text(self.member),
            instance: instance_text(self.instance),
            generation: self.generation,
        }
    }

    fn join(self, connection: u64, offer: Offer) -> Join {
        let protocol = |&name: &Name| Protocol {
            name: name.to_owned(),
            metadata: offer.metadata.encode(self.client, name),
        };
        Join {
            connection,
            accepted: self.connection,
            group: self.group.to_owned(),
            member: member_text(self.member),
            instance: instance_text(self.instance),
            client_id: self.client_id().to_owned(),
            client_host: offer.host.to_owned(),
            session_timeout: offer.session_timeout,
            rebalance_timeout: offer.rebalance_timeout,
            protocol_type: offer.protocol_type.to_owned(),
            protocols: offer.protocols.iter().map(protocol).collect(),
            knows_member_id_required: !self.is_old,
            knows_skip_assignment: !self.is_old,
        }
    }

    /// Every sender assigns partitions, though only those of the leader count.
    fn assignments(self, plan: Plan, members: &[Id]) -> Vec<Assignment> {
        let assigned = members.iter().filter_map(|&id| {
            let assignment = Share::encode(Some(plan.share(self, id)?));
            Some(Assignment { member: id.text(), assignment })
        });
        let stranger = Assignment { member: "stranger".to_owned(), assignment: vec![0] };
        assigned.chain([stranger]).collect()
    }

    fn commit(self, commit: Commit) -> CommitOffsets {
        let offsets = commit.positions.iter().map(|position| {
            let Committed { offset, leader_epoch, metadata } = commit.value(position);
            let (topic, topic_id) = (position.topic.name.to_owned(), position.topic.id());
            let partition = position.partition;
            OffsetToCommit { topic, topic_id, partition, offset, leader_epoch, metadata }
        });
        CommitOffsets {
            accepted: self.connection,
            caller: self.caller(),
            version: commit.version,
            retention: commit.retention,
            offsets: offsets.collect(),
        }
    }
}

impl Metadata {
    /// A consumer's subscription. The data for the assignor tells the client and the protocol.
    pub(super) fn encode(self, client: u8, protocol: Name) -> Vec<u8> {
        let (topics, count, zeros) = match self {
            Metadata::Garbled(bytes) => return bytes.to_vec(),
            Metadata::Topics(topics) => (topics, topics.len(), 0),
            Metadata::Large(bytes) => (&[][..], 0, bytes),
            // Each has an empty name.
            Metadata::Countless => (&[][..], MAX_SUBSCRIPTIONS + 1, 2 * (MAX_SUBSCRIPTIONS + 1)),
        };
        let mut bytes = Vec::with_capacity(32);
        bytes.extend([0, 0].into_iter().chain((count as i32).to_be_bytes()));
        for topic in topics {
            bytes.extend((topic.len() as i16).to_be_bytes().into_iter().chain(topic.bytes()));
        }
        bytes.extend_from_slice(&vec![0; zeros]);
        bytes.extend([client].into_iter().chain(protocol.bytes()));
        bytes
    }
}

impl Share {
    pub(super) fn encode(share: Option<Share>) -> Vec<u8> {
        let Some(Share { client, author, generation, bytes }) = share else { return Vec::new() };
        [&[client, author, generation as u8][..], &vec![0; bytes]].concat()
    }
}

impl Topic {
    pub(super) fn id(self) -> TopicId {
        TopicId(self.id.into())
    }
}

impl Commit {
    /// What a consumer must be told for this position. The versions with a retention time have no
    /// leader epoch.
    pub(super) fn value(self, position: &Position) -> Committed {
        Committed {
            offset: Offset(position.offset.into()),
            leader_epoch: self.retention.is_none().then_some(LeaderEpoch(position.offset + 1)),
            metadata: position.text.to_owned(),
        }
    }
}

impl Time {
    pub(super) fn event(self) -> Event {
        let notice = if self.is_confirmed { Notice::Clock } else { Notice::UnconfirmedClock };
        Event::Notice(notice(self.ms))
    }
}

impl Timer {
    /// `None` if no group or member of the model can have such a timer.
    pub(super) fn of(key: &TimerKey) -> Option<Timer> {
        let name = |group: &str| GROUPS.into_iter().find(|name| *name == group);
        Some(match key {
            TimerKey::Session { group, member } => {
                Timer::Session(name(group)?, TEXTS.iter().find(|(_, text)| text == member)?.0)
            }
            TimerKey::Join { group } => Timer::Join(name(group)?),
            TimerKey::Quiet { group } => Timer::Quiet(name(group)?),
            TimerKey::Sync { group } => Timer::Sync(name(group)?),
            TimerKey::Expiry => Timer::Expiry,
            TimerKey::Revocation { .. } => return None,
        })
    }

    pub(super) fn event(self) -> Event {
        let key = match self {
            Timer::Session(group, id) => {
                TimerKey::Session { group: group.to_owned(), member: id.text() }
            }
            Timer::Join(group) => TimerKey::Join { group: group.to_owned() },
            Timer::Quiet(group) => TimerKey::Quiet { group: group.to_owned() },
            Timer::Sync(group) => TimerKey::Sync { group: group.to_owned() },
            Timer::Expiry => TimerKey::Expiry,
        };
        Event::Timeout(group::Timer { key, after: 0 })
    }
}

/// What an input needs from the state in which it happens.
pub(super) struct Circumstances {
    /// The id of the request and of its connection.
    pub request: RequestId,
    /// The member id that the coordinator gives out if it needs one.
    pub fresh: Id,
    /// The members to which a SyncGroup request assigns partitions.
    pub members: Vec<Id>,
}

impl Input {
    pub(super) fn events(self, around: &Circumstances) -> Vec<Event> {
        let (id, entropy) = (around.request, around.fresh.entropy());
        let request = match self {
            Input::Join(from, offer) => Request::Join(from.join(id, offer)),
            Input::Sync(from, believed, plan) => Request::Sync(group::Sync {
                connection: id,
                caller: from.caller(),
                protocol_type: believed.map(|(protocol_type, _)| protocol_type.to_owned()),
                protocol: believed.map(|(_, protocol)| protocol.to_owned()),
                assignments: from.assignments(plan, &around.members),
            }),
            Input::Heartbeat(from) => Request::Heartbeat(from.caller()),
            Input::Leave(first, second) => {
                let named = [first].into_iter().chain(second);
                let members = named.map(|it| (member_text(it.member), instance_text(it.instance)));
                Request::Leave(Leave { group: first.group.to_owned(), members: members.collect() })
            }
            Input::Commit(from, commit) => Request::CommitOffsets(from.commit(commit)),
            Input::Fetch(group, topics) => Request::FetchOffsets(fetch(group, topics)),
            Input::DeleteOffsets(group, partitions) => Request::DeleteOffsets {
                group: group.to_owned(),
                partitions: partitions.iter().map(|&(topic, at)| (topic.to_owned(), at)).collect(),
            },
            Input::DeleteGroup(group) => Request::DeleteGroup { group: group.to_owned() },
            Input::Describe(group) => Request::DescribeGroup { group: group.to_owned() },
            Input::DescribeConsumers(group) => {
                Request::DescribeConsumerGroup { group: group.to_owned() }
            }
            Input::List => Request::ListGroups,
            Input::Disconnect(group, connection) => {
                let group = group.to_owned();
                return vec![Event::Notice(Notice::Disconnected { group, connection })];
            }
            Input::Timeout(timer) => return vec![timer.event()],
            Input::Clock(time) => return vec![time.event()],
            Input::Housekeeping(time) => return vec![time.event(), Timer::Expiry.event()],
            Input::TopicsDeleted(topics) => {
                let topics = topics.iter().map(|topic| (topic.name.to_owned(), topic.id()));
                return vec![Event::Notice(Notice::TopicsDeleted(topics.collect_by_insert()))];
            }
            Input::News(group) => return news(group),
        };
        vec![Event::Request { id, request, entropy }]
    }
}

/// The partitions for which OffsetFetch asks.
pub(super) const PARTITIONS: [i32; 2] = [0, 1];

fn fetch(group: Name, topics: Option<&[Topic]>) -> FetchOffsets {
    let asked = |topic: &Topic| TopicToFetch {
        topic: topic.name.to_owned(),
        id: topic.id(),
        partitions: PARTITIONS.to_vec(),
    };
    FetchOffsets {
        caller: Sender::outside(group).caller(),
        topics: topics.map(|topics| topics.iter().map(asked).collect()),
        require_stable: topics.is_some(),
    }
}

fn news(group: Name) -> Vec<Event> {
    let grown = KnownTopic { name: "t".to_owned(), id: TopicId(1), partitions: 3 };
    let times =
        OwnTimes { session_timeout: Some(1), heartbeat_interval: Some(1), ..OwnTimes::NONE };
    let configured = Notice::Configured([(group.to_owned(), times)].into());
    [Notice::TopicsChanged(vec![grown]), configured].map(Event::Notice).into()
}
