//! One step: events for the coordinator, and their effects.

use crate::host::Host;
use crate::shared::Shared;

use kraft_model::group::{Effect, Event, GroupState, Record};
use kraft_model::group::{Timer, TimerKey};

use super::client::{received, request};
use super::config::GroupModel;
use super::names;
use super::state::{Bits, Broken, GROUP, Received, Sent, State, Timers};

/// The largest number of connections of a client.
const CONNECTIONS: u64 = 8;

/// The state during an action.
pub(super) struct Turn<'a> {
    pub model: &'a GroupModel,
    pub state: State,
    pub host: Host,
}

impl<'a> Turn<'a> {
    pub(super) fn new(model: &'a GroupModel, state: State) -> Turn<'a> {
        let (machine, tail) = ((*state.machine).clone(), (*state.tail).clone());
        Turn { model, state, host: Host { machine, tail } }
    }

    /// The client sends a request on its own connection, and waits for the response.
    pub(super) fn send(&mut self, client: u8, sent: Sent) -> Option<()> {
        let it = &mut self.state.clients[usize::from(client)];
        it.waits = true;
        if let Sent::Join { .. } = sent {
            it.owns = 0;
        }
        let connection = it.connection;
        self.ask(client, connection, sent)?;
        let sender = &mut self.state.clients[usize::from(client)];
        let is_refused = sender.response == Some(Received::NotCoordinator)
            && self.host.machine.active().is_some();
        if std::mem::replace(&mut sender.was_refused, is_refused) && is_refused {
            self.state.broken = Some(Broken::Refused);
        }
        Some(())
    }

    /// A request arrives at the coordinator. `None` if it needs another member id and all are in
    /// use.
    pub(super) fn ask(&mut self, client: u8, connection: u8, sent: Sent) -> Option<()> {
        let id = id(client, connection);
        let entropy = match sent {
            Sent::Join { member: None } => self.free_number()?,
            _ => 0,
        };
        self.state.open |= 1 << id;
        let group = self.host.machine.live(GROUP);
        let ids = group.iter().flat_map(|group| group.members.keys());
        let accepted = self.state.clients[usize::from(client)].accepted(connection);
        let request = request(usize::from(client), self.model.are_static, id, accepted, sent, ids);
        self.run(Event::Request { id, request, entropy });
        Some(())
    }

    /// A number that no member, record, client or message contains.
    fn free_number(&self) -> Option<u64> {
        let in_record = |record: &Record| match record {
            Record::Group { metadata: Some(metadata), .. } => {
                names::numbers(metadata.members.keys())
            }
            _ => 0,
        };
        let in_state = |state: &GroupState| {
            state.group(GROUP).map_or(0, |group| names::numbers(group.members.keys()))
        };
        let group = self.host.machine.live(GROUP);
        let live = group.map_or(0, |it| names::numbers(it.members.keys().chain(&it.pending)));
        let records = self.host.tail.iter().flat_map(|batch| &batch.records);
        let used = live
            | in_state(self.host.machine.committed())
            | in_state(self.host.machine.latest())
            | records.fold(0, |all, record| all | in_record(record))
            | self.state.clients.iter().fold(0, |all, client| all | client.numbers());
        (0..u64::from(Bits::BITS)).find(|number| used >> number & 1 == 0)
    }

    pub(super) fn end_session(&mut self, member: u8) -> Option<()> {
        let is_alive = self.state.clients.iter().any(|it| it.member == Some(member));
        self.state.left.silences -= u8::from(is_alive);
        let group = self.host.machine.live(GROUP)?;
        let mut members = group.members.keys().chain(&group.pending);
        let member = members.find(|id| names::number(id) == Some(member))?.clone();
        self.time_out(TimerKey::Session { group: GROUP.to_owned(), member });
        Some(())
    }

    pub(super) fn time_out(&mut self, key: TimerKey) {
        self.state.timers.set(&key, false);
        self.run(Event::Timeout(Timer { key, after: 0 }));
    }

    pub(super) fn run(&mut self, event: Event) {
        let effects = self.host.step(event);
        self.carry_out(effects);
    }

    fn carry_out(&mut self, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::Reply { id, response } => {
                    if self.state.open & 1 << id == 0 {
                        self.state.broken = Some(Broken::SecondResponse);
                    }
                    self.state.open &= !(1 << id);
                    let client = &mut self.state.clients[(id / CONNECTIONS) as usize];
                    if client.waits && u64::from(client.connection) == id % CONNECTIONS {
                        (client.waits, client.response) = (false, Some(received(response)));
                    }
                }
                Effect::SetTimer(timer) => self.state.timers.set(&timer.key, true),
                Effect::CancelTimer(timer) => self.state.timers.set(&timer.key, false),
                Effect::Violation(_) => self.state.broken = Some(Broken::Own),
                Effect::Append { .. } | Effect::Service(_) => {}
            }
        }
    }

    pub(super) fn commit(&mut self, batches: usize) {
        let effects = self.host.commit(batches);
        self.carry_out(effects);
    }

    /// Another broker becomes the coordinator. It receives no messages that were sent to the previous one.
    pub(super) fn fail_over(&mut self, kept: usize) {
        self.run(Event::LostLeadership);
        self.state.clients.iter_mut().for_each(|client| client.lost = None);
        self.state.timers = Timers::default();
        let effects = self.host.hand_over(self.model.coordinator(), kept);
        self.carry_out(effects);
    }

    pub(super) fn finish(mut self) -> State {
        self.host.forget_offsets();
        State {
            machine: Shared::new(self.host.machine),
            tail: Shared::new(self.host.tail),
            ..self.state
        }
    }
}

/// The id of a request and of its connection. A client has one request on each connection.
pub(super) fn id(client: u8, connection: u8) -> u64 {
    u64::from(client) * CONNECTIONS + u64::from(connection)
}
