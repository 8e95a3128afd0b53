//! The effects of an action on the clients and on the coordinator.

use crate::Mutated;
use crate::shared::Shared;
use kraft_model::group::{Event, GroupConfig, GroupCoordinator, Notice, TimerKey};
use kraft_model::{Epoch, Offset};

use super::actions::Action;
use super::client::PARTITIONS;
use super::config::GroupModel;
use super::state::{Broken, Client, GROUP, Phase, Received, State, Timers};
use super::turn::{Turn, id};

impl GroupModel {
    pub(super) fn initial(&self) -> State {
        let state = State {
            machine: Shared::new(self.coordinator()),
            tail: Shared::new(Vec::new()),
            timers: Timers::default(),
            clients: Default::default(),
            open: 0,
            left: self.left,
            broken: None,
        };
        let mut turn = Turn::new(self, state);
        turn.run(Event::Lead { epoch: Epoch(1), next: Offset::ZERO });
        turn.finish()
    }

    /// A coordinator without any history.
    pub(super) fn coordinator(&self) -> GroupCoordinator<Mutated> {
        GroupCoordinator::with_rules(GroupConfig::default(), 0, self.rules)
    }

    /// `None` if the action changes nothing or leads beyond the bounds.
    pub(super) fn act(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        if state.enact(action)? {
            return Some(state);
        }
        let mut turn = Turn::new(self, state);
        turn.enact(action)?;
        if self.lag == 0 {
            turn.commit(turn.host.tail.len());
        }
        let mut after = turn.finish();
        let is_lost = |partition| after.offset(partition) < before.offset(partition);
        if !matches!(action, Action::Failover { .. }) && (0..PARTITIONS as i32).any(is_lost) {
            after.broken = Some(Broken::Offset);
        }
        if let Action::Arrive { client } = action
            && self.are_static
            && before.is_member(client)
            && !after.is_member(client)
        {
            after.broken = Some(Broken::Fenced);
        }
        let generations = i32::from(self.generations);
        let is_within = after.generation() <= generations && after.tail.len() <= self.lag;
        (is_within && after != *before).then_some(after)
    }
}

impl State {
    fn client(&mut self, client: u8) -> &mut Client {
        &mut self.clients[usize::from(client)]
    }

    /// Applies actions that concern only clients. `Some(false)` for all others.
    fn enact(&mut self, action: Action) -> Option<bool> {
        let left = &mut self.left;
        match action {
            Action::Start { client } => self.client(client).phase = Phase::Joins,
            Action::Receive { client } => {
                let client = self.client(client);
                let received = client.response.take()?;
                client.receive(received);
            }
            Action::SendLate { client } => {
                left.late -= 1;
                let client = self.client(client);
                client.reconnect(Some(client.next()));
                client.owns = 0;
            }
            Action::CommitLate { client } => {
                let number = left.commits;
                (left.late, left.commits) = (left.late - 1, left.commits - 1);
                let client = self.client(client);
                client.reconnect(Some(client.commit(number)?));
            }
            Action::Break { client } => {
                left.breaks -= 1;
                self.client(client).reconnect(None);
            }
            Action::Die { client } => {
                left.deaths -= 1;
                self.client(client).reconnect(None);
                self.client(client).die();
            }
            Action::Hang { client } => {
                left.hangs -= 1;
                self.client(client).phase = Phase::Hangs;
            }
            Action::Restart { client } => {
                left.restarts -= 1;
                let client = self.client(client);
                client.reconnect(None);
                client.receive(Received::Unknown);
            }
            Action::Standby { client } => {
                left.standbys -= 1;
                let client = self.client(client);
                client.reconnect(None);
                client.oldest = Some(client.connection);
                client.receive(Received::Unknown);
            }
            _ => return Some(false),
        }
        Some(true)
    }
}

impl Turn<'_> {
    fn enact(&mut self, action: Action) -> Option<()> {
        match action {
            Action::Send { client } => {
                let sent = self.state.client(client).next();
                self.send(client, sent)?;
            }
            Action::Heartbeat { client } => {
                let sent = self.state.client(client).heartbeat()?;
                self.send(client, sent)?;
                // A successful heartbeat changes nothing.
                self.state.client(client).response.take_if(|received| *received == Received::Done);
            }
            Action::Commit { client } => {
                let number = self.state.left.commits;
                self.state.left.commits -= 1;
                let sent = self.state.client(client).commit(number)?;
                self.send(client, sent)?;
            }
            Action::Arrive { client } => {
                let (connection, sent) = self.state.client(client).lost.take()?;
                self.state.client(client).lost = Some((connection, None));
                self.ask(client, connection, sent?)?;
            }
            Action::Notice { client } => {
                let (connection, _) = self.state.client(client).lost.take()?;
                let (group, connection) = (GROUP.to_owned(), id(client, connection));
                self.run(Event::Notice(Notice::Disconnected { group, connection }));
            }
            Action::SessionEnds { member } => self.end_session(member)?,
            Action::JoinEnds => self.time_out(TimerKey::Join { group: GROUP.to_owned() }),
            Action::SyncEnds => self.time_out(TimerKey::Sync { group: GROUP.to_owned() }),
            Action::Committed => self.commit(1),
            Action::Failover { kept } => {
                self.state.left.failovers -= 1;
                self.fail_over(usize::from(kept));
            }
            _ => return None,
        }
        Some(())
    }
}
