//! A Kafka client: its next request, and its reaction to a response.

use kraft_model::group::{
    Assignment, Caller, CommitOffsets, Join, OffsetToCommit, Protocol, Request, Response, Sync,
};
use kraft_model::{ErrorCode, Offset, TopicId};

use super::actions::bits;
use super::names;
use super::state::{Bits, Client, GROUP, Phase, Received, Sent};

impl Client {
    /// The next request: JoinGroup or SyncGroup.
    pub fn next(&self) -> Sent {
        match (self.phase, self.member) {
            (Phase::Syncs, Some(member)) => {
                Sent::Sync { member, generation: self.generation, leads: self.leads }
            }
            _ => Sent::Join { member: self.member },
        }
    }

    pub fn heartbeat(&self) -> Option<Sent> {
        Some(Sent::Heartbeat { member: self.member?, generation: self.generation })
    }

    /// Commits the offset of one of its partitions. `left` is the number of commits that the model
    /// still allows, including this one.
    pub fn commit(&self, left: u8) -> Option<Sent> {
        let (generation, partition) = (self.generation, bits(self.owns).next()?);
        let offset = (generation + 1) * COMMITS - left;
        Some(Sent::Commit { member: self.member?, generation, partition, offset })
    }

    /// A client gives up its partitions before it joins again, and when it is no longer a member.
    pub fn receive(&mut self, received: Received) {
        match received {
            Received::Member(member) => self.member = Some(member),
            Received::Joined { member, generation, leads } => {
                (self.member, self.generation, self.leads) = (Some(member), generation, leads);
                self.phase = Phase::Syncs;
            }
            Received::Assigned(owns) => (self.phase, self.owns) = (Phase::Works, owns),
            Received::Done => {}
            Received::Rebalance => self.phase = Phase::Joins,
            Received::IllegalGeneration => (self.phase, self.owns) = (Phase::Joins, 0),
            Received::Unknown => {
                self.begin(Phase::Joins);
            }
            Received::Fenced => self.die(),
            Received::NotCoordinator if self.phase == Phase::Syncs => self.phase = Phase::Joins,
            Received::NotCoordinator => {}
        }
    }

    pub(crate) fn die(&mut self) {
        self.begin(Phase::Dead);
    }

    /// Forgets everything but its connections.
    fn begin(&mut self, phase: Phase) {
        let Client { connection, lost, oldest, .. } = *self;
        *self = Client { phase, connection, lost, oldest, ..Client::default() };
    }

    /// Uses another connection for its next request. The coordinator notices later that the old one
    /// has closed.
    pub(crate) fn reconnect(&mut self, under_way: Option<Sent>) {
        self.lost = Some((self.connection, under_way));
        self.connection += 1;
        (self.waits, self.was_refused) = (false, false);
    }
}

/// More commits than a configuration allows.
const COMMITS: u8 = 4;

/// The number of partitions in the topic that the group reads.
pub(super) const PARTITIONS: usize = 2;

/// The client's request in the form of the coordinator's interface. `ids` are the members that the
/// leader knows.
pub(super) fn request<'a>(
    client: usize,
    is_static: bool,
    connection: u64,
    accepted: u64,
    sent: Sent,
    ids: impl Iterator<Item = &'a String>,
) -> Request {
    let (group, name) = (GROUP.to_owned(), names::name(client));
    let instance = is_static.then(|| name.to_owned());
    let caller = |member, generation: u8| Caller {
        group: GROUP.to_owned(),
        member: names::id(client, member),
        instance: instance.clone(),
        generation: generation.into(),
    };
    match sent {
        Sent::Join { member } => Request::Join(Join {
            connection,
            accepted,
            group,
            member: member.map(|member| names::id(client, member)).unwrap_or_default(),
            instance,
            client_id: name.to_owned(),
            client_host: String::new(),
            session_timeout: 10_000,
            rebalance_timeout: 10_000,
            protocol_type: "p".to_owned(),
            protocols: vec![Protocol { name: "p".to_owned(), metadata: Vec::new() }],
            knows_member_id_required: true,
            knows_skip_assignment: true,
        }),
        Sent::Sync { member, generation, leads } => Request::Sync(Sync {
            connection,
            caller: caller(member, generation),
            protocol_type: None,
            protocol: None,
            assignments: assign(leads, ids),
        }),
        Sent::Heartbeat { member, generation } => Request::Heartbeat(caller(member, generation)),
        Sent::Commit { member, generation, partition, offset } => {
            Request::CommitOffsets(CommitOffsets {
                accepted,
                caller: caller(member, generation),
                version: 9,
                retention: None,
                offsets: vec![OffsetToCommit {
                    topic: "t".to_owned(),
                    topic_id: TopicId::ZERO,
                    partition: partition.into(),
                    offset: Offset(offset.into()),
                    leader_epoch: None,
                    metadata: String::new(),
                }],
            })
        }
    }
}

/// Assigns the partitions round-robin to the members that the leader knows. Members that have left
/// are not in `ids`.
fn assign<'a>(leads: Bits, ids: impl Iterator<Item = &'a String>) -> Vec<Assignment> {
    let members: Vec<u8> = bits(leads).collect();
    let assigned = ids.filter_map(|id| {
        let place = members.iter().position(|&member| names::number(id) == Some(member))?;
        let own = (0..PARTITIONS).filter(|partition| partition % members.len() == place);
        let own: Bits = own.fold(0, |all, partition| all | 1 << partition);
        Some(Assignment { member: id.clone(), assignment: vec![own] })
    });
    assigned.collect()
}

/// The part of a response that matters to the client.
pub(super) fn received(response: Response) -> Received {
    let refused = |code| match code {
        ErrorCode::RebalanceInProgress => Received::Rebalance,
        ErrorCode::IllegalGeneration => Received::IllegalGeneration,
        ErrorCode::UnknownMemberId => Received::Unknown,
        ErrorCode::FencedInstanceId => Received::Fenced,
        code => panic!("no client of this model receives {code}"),
    };
    let number = |id: &str| names::number(id).expect("a member of this model");
    match response {
        Response::Join(Ok(joined)) => Received::Joined {
            member: number(&joined.member),
            generation: joined.generation as u8,
            leads: names::numbers(joined.members.iter().map(|member| &member.member)),
        },
        Response::Join(Err(error)) if error.code == ErrorCode::MemberIdRequired => {
            Received::Member(number(&error.member))
        }
        Response::Join(Err(error)) => refused(error.code),
        Response::Sync(Ok(synced)) => {
            Received::Assigned(synced.assignment.first().copied().unwrap_or_default())
        }
        Response::Heartbeat(Ok(())) | Response::CommitOffsets(Ok(_)) => Received::Done,
        Response::Sync(Err(code))
        | Response::Heartbeat(Err(code))
        | Response::CommitOffsets(Err(code)) => refused(code),
        Response::NotCoordinator => Received::NotCoordinator,
        response => panic!("no client of this model receives {response:?}"),
    }
}
