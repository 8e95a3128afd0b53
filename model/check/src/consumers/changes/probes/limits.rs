//! N6, N17, N21, N23: requests and groups that are too large, or that cannot change their protocol.

use kraft_model::ErrorCode::{GroupIdNotFound, GroupMaxSizeReached, InvalidRequest};
use kraft_model::TopicId;
use kraft_model::collect::CollectByInsert;
use kraft_model::group::{
    Assignment, Caller, ConsumerHeartbeat, Event, Join, KnownTopic, Notice, Request, Response,
    Timer, write_assignment,
};
use kraft_model::limits::{
    HEARTBEAT_MILLISECONDS_PER_MEMBER, MAX_BATCH_BYTES, MAX_GROUP_MEMBERS_BYTES, MAX_SUBSCRIPTIONS,
};

use super::super::bounds::{Role, Speaks};
use super::super::broker::{Broker, error_of, quiet, session};
use super::super::classic::sync;
use super::super::state::Process;
use super::super::turn::Turn;
use super::super::verdict::{LIMITS, Verdict, require};
use crate::consumers::GROUP;

/// The most bytes of a member's record, and somewhat fewer.
const HALF: usize = MAX_BATCH_BYTES / 2;
const LARGE: usize = HALF - 10_000;

fn consumer(member: &str) -> ConsumerHeartbeat {
    let (group, member, topics) = (GROUP.to_owned(), member.to_owned(), Some(vec!["t".to_owned()]));
    ConsumerHeartbeat { group, member, topics, ..ConsumerHeartbeat::default() }
}

fn with_rack(member: &str, bytes: usize) -> Request {
    Request::ConsumerHeartbeat(ConsumerHeartbeat {
        rack: Some("r".repeat(bytes)),
        ..consumer(member)
    })
}

impl Turn<'_> {
    /// Each trial begins with a copy of an empty group.
    pub(crate) fn try_limits(&mut self) -> Verdict {
        let trials =
            [Broker::fill, Broker::resolve, Broker::assign, Broker::upgrade, Broker::downgrade];
        let broker = &self.state.broker;
        let is_empty = broker.members().next().is_none();
        trials.iter().filter(|_| is_empty).try_for_each(|trial| trial(&mut broker.clone()))
    }
}

impl Broker {
    fn accepts(&mut self, request: Request) -> Verdict<Response> {
        let (response, _) = self.ask(request)?;
        let error = error_of(&response);
        require!(LIMITS, error.is_none(), "a request within the limits gets {error:?}");
        Ok(response)
    }

    /// JoinGroup of a client whose metadata has so many further bytes.
    fn classic_join(&self, name: &'static str, bytes: usize) -> Join {
        let role = Role::of(name, Speaks::Eager);
        let mut join = Process::default().join(&role, self);
        join.protocols[0].metadata.extend(vec![0; bytes]);
        join
    }

    /// Members take all the memory of a group. The coordinator chooses their ids.
    fn fill(&mut self) -> Verdict {
        self.refuses("a large heartbeat", with_rack("", HALF), InvalidRequest)?;
        self.accepts(with_rack("first", LARGE))?;
        let mut twice = self.classic_join("alice", LARGE);
        twice.protocols.push(twice.protocols[0].clone());
        for join in [self.classic_join("alice", HALF), twice] {
            self.refuses("large metadata", Request::Join(join), GroupMaxSizeReached)?;
        }
        for count in 2..=MAX_GROUP_MEMBERS_BYTES / (LARGE + 1_000) {
            let event =
                Event::Request { id: 0, request: with_rack("", LARGE), entropy: count as u64 };
            let response = self.run(event)?.response(0)?;
            let least = count as i32 * HEARTBEAT_MILLISECONDS_PER_MEMBER;
            let is_right = matches!(&response, Response::ConsumerHeartbeat(Ok(beat))
                if self.is_member(&beat.member) && beat.interval >= least);
            require!(
                LIMITS,
                is_right && self.members().count() == count,
                "member {count}: {response:?}"
            );
        }
        let join = Request::Join(self.classic_join("alice", LARGE));
        self.refuses("a classic member without memory", join, GroupMaxSizeReached)?;
        self.refuses("a member without memory", with_rack("last", LARGE), GroupMaxSizeReached)
    }

    /// A pattern matches more topics than a record holds, or than the group can have.
    fn resolve(&mut self) -> Verdict {
        const MEMBERS: usize = 5;
        let join = |number: usize| {
            let pattern = Some("all".to_owned());
            let heartbeat =
                ConsumerHeartbeat { pattern, topics: None, ..consumer(&number.to_string()) };
            Request::ConsumerHeartbeat(heartbeat)
        };
        let most = MAX_SUBSCRIPTIONS / MEMBERS;
        for (members, count, kept) in [(1, HALF / 9, 0), (MEMBERS, most + 1, 0), (0, most, most)] {
            (0..members).try_for_each(|number| self.accepts(join(number)).map(drop))?;
            let topics = (0..count).map(|number| format!("{number:05}")).collect_by_insert();
            let (group, pattern, version) = (GROUP.to_owned(), "all".to_owned(), count as i64);
            self.accepts(Request::ResolvePattern { group, pattern, topics, version })?;
            let stored = self.group().and_then(|it| it.pattern("all")).map(|it| it.topics.len());
            require!(LIMITS, stored == Some(kept), "of {count} topics the group has {stored:?}");
        }
        let classic = Request::Join(self.classic_join("alice", 0));
        self.refuses("another classic subscription", classic, GroupMaxSizeReached)?;
        self.refuses("another subscription", join(MEMBERS), GroupMaxSizeReached)
    }

    /// The group's topic, among many others, gets more partitions than a target can have.
    fn assign(&mut self) -> Verdict {
        self.accepts(with_rack("first", 0))?;
        let others = (100..120).map(|id| KnownTopic {
            name: id.to_string(),
            id: TopicId(id),
            partitions: 1,
        });
        let grown = KnownTopic { partitions: HALF as i32 / 3, ..self.topics["t"].clone() };
        self.run(Event::Notice(Notice::TopicsChanged(others.chain([grown]).collect())))?;
        let is_due = self.group().is_some_and(|it| it.epoch().epoch > it.assignment_epoch());
        require!(LIMITS, is_due, "a notice of many topics begins no epoch");
        let role = Role::of("alice", Speaks::Eager);
        let join = Request::Join(Process::default().join(&role, self));
        self.refuses("a classic member with a large target", join, GroupMaxSizeReached)?;
        self.refuses("a member with a large target", with_rack("first", 0), GroupMaxSizeReached)
    }

    /// N21: classic groups whose members the consumer protocol cannot take over.
    fn upgrade(&mut self) -> Verdict {
        let plain = self.classic_join("alice", 0);
        let connect = Join { protocol_type: "connect".to_owned(), ..plain.clone() };
        let far = Join { client_host: "h".repeat(MAX_BATCH_BYTES), ..plain.clone() };
        let with_data = vec![0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 7];
        let mut groups = vec![
            (connect, vec![], GroupIdNotFound),
            (plain.clone(), with_data, GroupIdNotFound),
            (far, vec![], GroupMaxSizeReached),
        ];
        // The bytes end anywhere before the end of the topic's name, or of its partition.
        let whole = write_assignment(0, &vec![("t".to_owned(), vec![0])]);
        groups.extend((1..17).map(|end| (plain.clone(), whole[..end].to_vec(), GroupIdNotFound)));
        groups.extend((0..9).map(|end| {
            let mut join = plain.clone();
            join.protocols[0].metadata.truncate(end);
            (join, vec![], GroupIdNotFound)
        }));
        for (join, assignment, code) in groups {
            let mut broker = self.clone();
            broker.run(Event::Request { id: 0, request: Request::Join(join), entropy: 0 })?;
            broker.run(Event::Timeout(Timer { key: quiet(), after: 0 }))?;
            let Some(group) = broker.classic() else { continue };
            let (member, generation) = (group.leader.clone(), group.generation);
            let assignments = vec![Assignment { member: member.clone(), assignment }];
            let caller = Caller { group: GROUP.to_owned(), member, instance: None, generation };
            let mut sync = sync(caller, assignments);
            sync.protocol_type = None;
            broker.accepts(Request::Sync(sync))?;
            broker.refuses("an upgrade", with_rack("first", 0), code)?;
            require!(LIMITS, broker.classic().is_some(), "a refused upgrade ends the group");
        }
        Ok(())
    }

    /// N23: the group stays as it is until enough classic members have left. Their hosts count only
    /// in its record.
    fn downgrade(&mut self) -> Verdict {
        self.accepts(with_rack("first", 0))?;
        let names = ["alice", "bob", "carol"];
        let large = |name| self.classic_join(name, HALF / 3);
        let far = |name| Join {
            client_host: "h".repeat(MAX_BATCH_BYTES / 3),
            ..self.classic_join(name, 0)
        };
        for joins in [names.map(large), names.map(far)] {
            let mut broker = self.clone();
            joins.into_iter().try_for_each(|it| broker.accepts(Request::Join(it)).map(drop))?;
            let alice = broker.members().next().map(|(id, _)| session(id));
            for (key, left) in [session("first")].into_iter().chain(alice).zip([3, 2]) {
                broker.run(Event::Timeout(Timer { key, after: 0 }))?;
                let is_right =
                    broker.members().count() == left && broker.classic().is_some() == (left == 2);
                require!(LIMITS, is_right, "{left} large members have the wrong protocol");
            }
        }
        Ok(())
    }
}
