//! Scenarios of groups from the clients' point of view.

mod bounds;
mod consumers;
mod joining;
mod life;
mod log;
mod offsets;
mod replay;
mod scripts;
mod shares;
mod statics;
mod streams;
mod syncing;
mod transactions;

use std::collections::BTreeMap;

use kraft_model::coordinator::RequestId;
use kraft_model::group::{
    Assignment, Caller, CommitOffsets, Committed, Connection, Effect, Event, FetchOffsets,
    GroupConfig, GroupCoordinator, GroupPhase, Join, Joined, KnownTopic, Leave, Notice,
    OffsetToCommit, Protocol, Record, Request, Response, Sync, Synced, TimerKey, TopicToFetch,
};
use kraft_model::{Epoch, ErrorCode, Offset, Shipped, TopicId};

/// The group of all tests that need only one.
const GROUP: &str = "readers";

/// The time at the beginning of each test, in milliseconds since 1970.
const BEGINNING: i64 = 1_800_000_000_000;

/// A coordinator and its log. Records are committed at once unless the log `is_stuck`.
struct Broker {
    coordinator: GroupCoordinator<Shipped>,
    log: Vec<Record>,
    is_stuck: bool,
    timers: BTreeMap<TimerKey, u32>,
    responses: BTreeMap<RequestId, Response>,
    requests: RequestId,
    topics: Vec<KnownTopic>,
}

impl Broker {
    fn new() -> Broker {
        Broker::with(GroupConfig::default())
    }

    fn with(config: GroupConfig) -> Broker {
        let mut broker = Broker {
            coordinator: GroupCoordinator::new(config, BEGINNING),
            log: Vec::new(),
            is_stuck: false,
            timers: BTreeMap::new(),
            responses: BTreeMap::new(),
            requests: 0,
            topics: Vec::new(),
        };
        broker.step(Event::Lead { epoch: Epoch(1), next: Offset::ZERO });
        broker
    }

    fn step(&mut self, event: Event) {
        let mut fx = Vec::new();
        self.coordinator.step(event, &mut fx);
        for effect in fx {
            match effect {
                Effect::Append { base, records } => {
                    assert_eq!(base, Offset(self.log.len() as i64));
                    self.log.extend(records);
                }
                Effect::Reply { id, response } => {
                    let earlier = self.responses.insert(id, response);
                    assert_eq!(earlier, None, "request {id} is answered twice");
                }
                Effect::SetTimer(timer) => drop(self.timers.insert(timer.key, timer.after)),
                Effect::CancelTimer(timer) => drop(self.timers.remove(&timer.key)),
                Effect::Service(_) => {}
                Effect::Violation(promise) => panic!("{promise}"),
            }
        }
        if !self.is_stuck {
            self.commit();
        }
    }

    /// The high watermark reaches the end of the log.
    fn commit(&mut self) {
        let (base, end) = (self.committed(), Offset(self.log.len() as i64));
        if base < end {
            let records = self.log[base.0 as usize..].to_vec();
            self.step(Event::Committed { base, records, end });
        }
    }

    fn committed(&self) -> Offset {
        kraft_model::coordinator::Fold::end(self.coordinator.committed())
    }

    /// Another broker takes over with the committed records.
    fn fail_over(&mut self) {
        self.fail_over_to(GroupConfig::default());
    }

    fn fail_over_to(&mut self, config: GroupConfig) {
        self.step(Event::LostLeadership);
        assert!(self.timers.is_empty(), "{:?} run on", self.timers);
        self.log.truncate(self.committed().0 as usize);
        self.is_stuck = false;
        self.coordinator = GroupCoordinator::new(config, BEGINNING);
        self.step(Event::Notice(Notice::TopicsChanged(self.topics.clone())));
        self.commit();
        self.step(Event::Lead { epoch: Epoch(2), next: Offset(self.log.len() as i64) });
    }

    /// The topic is new, or has more partitions than before.
    fn know(&mut self, name: &str, id: u128, partitions: i32) {
        let topic = KnownTopic { name: name.to_owned(), id: TopicId(id), partitions };
        self.topics.push(topic.clone());
        self.step(Event::Notice(Notice::TopicsChanged(vec![topic])));
    }

    fn send(&mut self, request: Request) -> RequestId {
        self.requests += 1;
        let (id, entropy) = (self.requests, self.requests);
        self.step(Event::Request { id, request, entropy });
        id
    }

    /// The response, if there is one.
    fn response(&mut self, id: RequestId) -> Option<Response> {
        self.responses.remove(&id)
    }

    /// The response to a request that waits for no other member.
    fn ask(&mut self, request: Request) -> Response {
        let id = self.send(request);
        self.response(id).expect("a response at once")
    }

    /// The client's connection has closed.
    fn disconnect(&mut self, client: &str) {
        let (group, connection) = (GROUP.to_owned(), connection(client));
        self.step(Event::Notice(Notice::Disconnected { group, connection }));
    }

    /// The timer expires.
    fn time_out(&mut self, key: TimerKey) {
        let after = self.timers.remove(&key);
        let after = after.unwrap_or_else(|| panic!("{key:?} does not run: {:?}", self.timers));
        self.step(Event::Timeout(kraft_model::group::Timer { key, after }));
    }

    fn heartbeat(&mut self, joined: &Joined) -> Result<(), ErrorCode> {
        match self.ask(Request::Heartbeat(caller(joined))) {
            Response::Heartbeat(result) => result,
            other => panic!("{other:?}"),
        }
    }

    /// The client joins as a new member, with the id that it receives. The response comes later.
    fn begin_join(&mut self, client: &str) -> RequestId {
        let Response::Join(Err(error)) = self.ask(Request::Join(join(client, ""))) else {
            panic!("it needs a member id");
        };
        assert_eq!(error.code, ErrorCode::MemberIdRequired);
        self.send(Request::Join(join(client, &error.member)))
    }

    fn joined(&mut self, id: RequestId) -> Joined {
        match self.response(id) {
            Some(Response::Join(Ok(joined))) => joined,
            other => panic!("{other:?}"),
        }
    }

    /// The only member of a group joins.
    fn join_alone(&mut self, client: &str) -> Joined {
        let request = self.begin_join(client);
        self.time_out(quiet());
        self.joined(request)
    }

    /// The members of a new group join, and receive their assignments.
    fn stable(&mut self, clients: &[&str]) -> Vec<Joined> {
        let requests: Vec<_> = clients.iter().map(|client| self.begin_join(client)).collect();
        self.time_out(quiet());
        self.assigned(&requests)
    }

    /// The members receive the responses to their joins, and then their assignments.
    fn assigned(&mut self, joins: &[RequestId]) -> Vec<Joined> {
        let members: Vec<_> = joins.iter().map(|&request| self.joined(request)).collect();
        let syncs: Vec<_> = members.iter().map(|member| self.send(sync(member))).collect();
        for (member, request) in members.iter().zip(syncs) {
            assert_eq!(self.synced(request).assignment, member.member.as_bytes());
        }
        members
    }

    /// The member joins again; the response may come later.
    fn rejoin(&mut self, member: &Joined) -> RequestId {
        self.send(Request::Join(join(client(member), &member.member)))
    }

    fn phase(&mut self) -> Option<GroupPhase> {
        match self.ask(Request::DescribeGroup { group: GROUP.to_owned() }) {
            Response::DescribeGroup(description) => description.ok().map(|it| it.phase),
            other => panic!("{other:?}"),
        }
    }

    fn synced(&mut self, id: RequestId) -> Synced {
        match self.response(id) {
            Some(Response::Sync(Ok(synced))) => synced,
            other => panic!("{other:?}"),
        }
    }

    fn commit_offset(&mut self, joined: &Joined, offset: i64) -> Result<(), ErrorCode> {
        match self.ask(Request::CommitOffsets(commit(caller(joined), offset))) {
            Response::CommitOffsets(result) => result.and_then(|partitions| partitions[0]),
            other => panic!("{other:?}"),
        }
    }

    fn fetch_offset(&mut self) -> Option<i64> {
        let topics =
            vec![TopicToFetch { topic: "orders".to_owned(), id: TopicId(7), partitions: vec![0] }];
        let caller = nobody();
        let fetch = FetchOffsets { caller, topics: Some(topics), require_stable: false };
        match self.ask(Request::FetchOffsets(fetch)) {
            Response::FetchOffsets(Ok(offsets)) => {
                let committed: &Option<Committed> =
                    offsets[0].partitions[0].committed.as_ref().expect("stable");
                committed.as_ref().map(|committed| committed.offset.0)
            }
            other => panic!("{other:?}"),
        }
    }
}

/// A consumer's first request (`member` is empty), or a later one.
fn join(client: &str, member: &str) -> Join {
    Join {
        connection: connection(client),
        accepted: 0,
        group: GROUP.to_owned(),
        member: member.to_owned(),
        instance: None,
        client_id: client.to_owned(),
        client_host: "/127.0.0.1".to_owned(),
        session_timeout: 45_000,
        rebalance_timeout: 300_000,
        protocol_type: "consumer".to_owned(),
        protocols: vec![Protocol { name: "range".to_owned(), metadata: subscription(&["orders"]) }],
        knows_member_id_required: true,
        knows_skip_assignment: true,
    }
}

fn client(member: &Joined) -> &str {
    member.member.split('-').next().unwrap_or_default()
}

/// Every client has a connection of its own.
fn connection(client: &str) -> Connection {
    client.bytes().map(u64::from).sum()
}

fn subscription(topics: &[&str]) -> Vec<u8> {
    let mut bytes = vec![0, 1, 0, 0, 0, topics.len() as u8];
    for topic in topics {
        bytes.extend([0, topic.len() as u8]);
        bytes.extend(topic.as_bytes());
    }
    bytes.extend([0xff; 4]);
    bytes
}

fn caller(joined: &Joined) -> Caller {
    Caller {
        group: GROUP.to_owned(),
        member: joined.member.clone(),
        instance: None,
        generation: joined.generation,
    }
}

/// An administrator.
fn nobody() -> Caller {
    Caller { group: GROUP.to_owned(), member: String::new(), instance: None, generation: -1 }
}

/// The leader assigns each member its own name; all others send nothing.
fn sync(joined: &Joined) -> Request {
    let assign = |member: &kraft_model::group::JoinedMember| Assignment {
        member: member.member.clone(),
        assignment: member.member.clone().into_bytes(),
    };
    Request::Sync(Sync {
        connection: connection(client(joined)),
        caller: caller(joined),
        protocol_type: Some(joined.protocol_type.clone()),
        protocol: Some(joined.protocol.clone()),
        assignments: joined.members.iter().map(assign).collect(),
    })
}

fn commit(caller: Caller, offset: i64) -> CommitOffsets {
    let offset = OffsetToCommit {
        topic: "orders".to_owned(),
        topic_id: TopicId(7),
        partition: 0,
        offset: Offset(offset),
        leader_epoch: None,
        metadata: String::new(),
    };
    CommitOffsets { accepted: 0, caller, version: 9, retention: None, offsets: vec![offset] }
}

fn leave(joined: &Joined) -> Request {
    let members = vec![(joined.member.clone(), None)];
    Request::Leave(Leave { group: GROUP.to_owned(), members })
}

fn refused(response: Option<Response>) -> ErrorCode {
    match response {
        Some(Response::Join(Err(error))) => error.code,
        Some(Response::Sync(Err(code))) => code,
        other => panic!("{other:?}"),
    }
}

fn quiet() -> TimerKey {
    TimerKey::Quiet { group: GROUP.to_owned() }
}

fn session(joined: &Joined) -> TimerKey {
    TimerKey::Session { group: GROUP.to_owned(), member: joined.member.clone() }
}

fn join_time() -> TimerKey {
    TimerKey::Join { group: GROUP.to_owned() }
}

fn sync_time() -> TimerKey {
    TimerKey::Sync { group: GROUP.to_owned() }
}
