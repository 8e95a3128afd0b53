//! Executes one step.

use super::actions::Action;
use super::client::{TOPIC, answer_of, heartbeat};
use super::config::ConsumerModel;
use super::state::{Broken, CLIENTS, Client, Commit, GROUP, HeartbeatAnswer, IDS, Sent, State};
use crate::Mutated;
use crate::host::Host;
use crate::shared::Shared;

use kraft_model::group::{
    Caller, CommitOffsets, Effect, Event, GroupConfig, GroupCoordinator, KnownTopic, Notice,
    OffsetToCommit, Request, Response, Timer, TimerKey,
};
use kraft_model::{Epoch, ErrorCode, Offset};

/// Connections that a client may have had.
const CONNECTIONS: u64 = 16;
/// The request that commits an offset.
const COMMIT: u64 = CLIENTS as u64 * CONNECTIONS;
/// A request whose response is ignored.
const LEAVE: u64 = COMMIT + 1;

impl ConsumerModel {
    pub(super) fn initial(&self) -> State {
        let state = State {
            machine: Shared::new(self.coordinator()),
            tail: Shared::new(Vec::new()),
            clients: Default::default(),
            commit: None,
            left: self.left,
            broken: None,
        };
        let mut turn = Turn::new(self, state);
        turn.run(Event::Lead { epoch: Epoch(1), next: Offset::ZERO });
        let given = self.given.iter();
        given.fold(turn.finish(), |state, &action| {
            self.act(&state, action).expect("the given steps are possible")
        })
    }

    fn coordinator(&self) -> GroupCoordinator<Mutated> {
        coordinator(self.rules, self.partitions.into())
    }

    /// `None` if the action changes nothing or leads out of the bounds.
    pub(super) fn act(&self, before: &State, action: Action) -> Option<State> {
        let mut turn = Turn::new(self, before.clone());
        turn.enact(action)?;
        if self.lag == 0 {
            turn.commit(turn.host.tail.len());
        }
        let mut after = turn.finish();
        after.overtake();
        let is_within = after.epoch() <= i32::from(self.epochs) && after.tail.len() <= self.lag;
        (is_within && after != *before).then_some(after)
    }
}

/// A new coordinator that knows the topic.
pub(crate) fn coordinator(rules: Mutated, partitions: i32) -> GroupCoordinator<Mutated> {
    let mut machine = GroupCoordinator::with_rules(GroupConfig::default(), 0, rules);
    let topic = KnownTopic { name: "t".to_owned(), id: TOPIC, partitions };
    machine.step(Event::Notice(Notice::TopicsChanged(vec![topic])), &mut Vec::new());
    machine
}

impl State {
    pub(crate) fn is_member(&self, client: usize) -> bool {
        self.group().is_some_and(|group| group.member(IDS[client]).is_some())
    }

    /// Notes whether another member reads the partition of the offset that is under way.
    fn overtake(&mut self) {
        let Some(Commit { client, partition, .. }) = self.commit else { return };
        let is_overtaken = self.members().any(|(at, other)| {
            at != usize::from(client) && other.member.owns >> partition & 1 == 1
        });
        if let Some(commit) = &mut self.commit {
            commit.is_overtaken |= is_overtaken;
        }
    }
}

/// A step in progress.
struct Turn<'a> {
    model: &'a ConsumerModel,
    state: State,
    host: Host,
    /// The offset that arrives in this step must be refused.
    is_overtaken: bool,
}

impl<'a> Turn<'a> {
    fn new(model: &'a ConsumerModel, state: State) -> Turn<'a> {
        let (machine, tail) = ((*state.machine).clone(), (*state.tail).clone());
        Turn { model, state, host: Host { machine, tail }, is_overtaken: false }
    }

    fn client(&mut self, client: u8) -> &mut Client {
        &mut self.state.clients[usize::from(client)]
    }

    fn enact(&mut self, action: Action) -> Option<()> {
        match action {
            Action::Start { client } => self.client(client).is_on = true,
            Action::Beat { client } => {
                let it = self.client(client);
                let (sent, connection) = (it.member.next(), it.connection);
                it.sent();
                it.waits = true;
                self.ask(client, connection, sent);
            }
            Action::Receive { client } => {
                let has_callbacks = self.model.has_callbacks;
                let client = self.client(client);
                let answer = client.response.take()?;
                client.receive(answer, has_callbacks);
            }
            Action::Adopt { client } => self.client(client).member.adopt()?,
            Action::Leave { client } => {
                self.state.left.leaves -= 1;
                let connection = self.client(client).connection;
                let sent = Sent { epoch: -1, owned: None, is_full: false };
                self.client(client).stop();
                let heartbeat = heartbeat(client.into(), connection, sent);
                self.request(LEAVE, Request::ConsumerHeartbeat(heartbeat));
            }
            Action::Break { client } => {
                self.state.left.breaks -= 1;
                self.client(client).reconnect();
            }
            Action::BeatLate { client } => {
                self.state.left.late -= 1;
                let it = self.client(client);
                it.late = Some((it.connection, it.member.next()));
                it.reconnect();
            }
            Action::Arrive { client } => {
                let (connection, sent) = self.client(client).late.take()?;
                self.ask(client, connection, sent);
            }
            Action::SessionEnds { client } => self.end_session(client),
            Action::Commit { client, partition } => {
                self.state.left.commits -= 1;
                let epoch = self.client(client).member.epoch;
                let commit = Commit { client, epoch, partition, is_overtaken: false };
                self.state.commit = Some(commit);
            }
            Action::CommitArrives => {
                let commit = self.state.commit.take()?;
                self.commit_offset(commit);
            }
            Action::Committed => self.commit(1),
            Action::Failover { kept } => {
                self.state.left.failovers -= 1;
                self.fail_over(usize::from(kept));
            }
        }
        Some(())
    }

    /// A heartbeat reaches the coordinator.
    fn ask(&mut self, client: u8, connection: u8, sent: Sent) {
        let id = u64::from(client) * CONNECTIONS + u64::from(connection);
        let heartbeat = heartbeat(client.into(), connection, sent);
        self.request(id, Request::ConsumerHeartbeat(heartbeat));
    }

    fn request(&mut self, id: u64, request: Request) {
        self.run(Event::Request { id, request, entropy: 0 });
    }

    fn end_session(&mut self, client: u8) {
        let it = self.client(client);
        if it.is_on {
            it.is_removed = true;
            self.state.left.silences -= 1;
        }
        let (group, member) = (GROUP.to_owned(), IDS[usize::from(client)].to_owned());
        let key = TimerKey::Session { group, member };
        self.run(Event::Timeout(Timer { key, after: 0 }));
    }

    fn commit_offset(&mut self, commit: Commit) {
        let Commit { client, epoch, partition, is_overtaken } = commit;
        self.is_overtaken = is_overtaken;
        let member = IDS[usize::from(client)].to_owned();
        let caller = Caller { group: GROUP.to_owned(), member, instance: None, generation: epoch };
        let offset = OffsetToCommit {
            topic: "t".to_owned(),
            topic_id: TOPIC,
            partition: partition.into(),
            offset: Offset(1),
            leader_epoch: None,
            metadata: String::new(),
        };
        let offsets = vec![offset];
        let request = CommitOffsets { accepted: 0, caller, version: 9, retention: None, offsets };
        self.request(COMMIT, Request::CommitOffsets(request));
    }

    fn run(&mut self, event: Event) {
        let effects = self.host.step(event);
        self.carry_out(effects);
    }

    fn carry_out(&mut self, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::Reply { id, response } => self.reply(id, response),
                Effect::Violation(_) => self.state.broken = Some(Broken::Own),
                _ => {}
            }
        }
    }

    fn reply(&mut self, id: u64, response: Response) {
        let result = match response {
            Response::ConsumerHeartbeat(result) => result,
            Response::NotCoordinator => Err(ErrorCode::NotCoordinator),
            Response::CommitOffsets(Ok(_)) if self.is_overtaken => {
                return self.state.broken = Some(Broken::Offset);
            }
            _ => return,
        };
        let Some(client) = self.state.clients.get_mut((id / CONNECTIONS) as usize) else { return };
        if client.waits && u64::from(client.connection) == id % CONNECTIONS {
            if result == Err(ErrorCode::FencedMemberEpoch) && !client.is_removed {
                self.state.broken = Some(Broken::Fenced);
            }
            (client.waits, client.response) = (false, Some(answer_of(result)));
            // A heartbeat that finds nothing new leaves no trace.
            let nothing = HeartbeatAnswer::Beat { epoch: client.member.epoch, assigned: None };
            client.response.take_if(|answer| *answer == nothing);
        }
    }

    fn commit(&mut self, batches: usize) {
        let effects = self.host.commit(batches);
        self.carry_out(effects);
    }

    /// The next coordinator knows what is committed, and nothing else. All clients have to find it,
    /// and what was on its way to the last one will not reach it.
    fn fail_over(&mut self, kept: usize) {
        self.run(Event::LostLeadership);
        for client in &mut self.state.clients {
            client.late = None;
            client.connection += 1;
        }
        let effects = self.host.hand_over(self.model.coordinator(), kept);
        self.carry_out(effects);
    }

    fn finish(mut self) -> State {
        self.host.forget_offsets();
        State {
            machine: Shared::new(self.host.machine),
            tail: Shared::new(self.host.tail),
            ..self.state
        }
    }
}
