//! Which actions are possible in a state.

use kraft_model::log::Log;

use super::action::Action;
use super::config::ReplicaModel;
use super::controller::{BROKERS, Controller, Stop, node};
use super::state::{AlterMessage, Broker, FetchMessage, State};

impl ReplicaModel {
    pub(super) fn list_actions(&self, state: &State, all: &mut Vec<Action>) {
        for (index, broker) in (0..).zip(&state.brokers) {
            self.list_controller_actions(state, index, all);
            if broker.is_up() {
                self.list_broker_actions(state, index, broker, all);
                self.list_shell_actions(state, index, all);
            } else {
                all.push(Action::Restart { broker: index });
            }
            if !self.fetches_in_flight
                && let Some((leader, _)) = broker.replica.fetching()
                && state.brokers[leader.0 as usize].is_up()
            {
                all.push(Action::Fetch { follower: index, leader: leader.0 as u8 });
            }
            for leader in 0..BROKERS as u8 {
                self.list_fetch_actions(state, index, leader, all);
            }
            self.list_alter_actions(state, index, all);
        }
        all.retain(|&action| self.stays_within_epochs(state, action));
    }

    fn list_controller_actions(&self, state: &State, index: u8, all: &mut Vec<Action>) {
        let is_fenced = state.controller.registrations[usize::from(index)].fenced;
        if !is_fenced && state.left.fences > 0 {
            all.push(Action::Fence { broker: index });
        }
        if is_fenced && state.brokers[usize::from(index)].is_up() {
            all.push(Action::Unfence { broker: index });
        }
    }

    fn list_broker_actions(
        &self,
        state: &State,
        index: u8,
        broker: &Broker,
        all: &mut Vec<Action>,
    ) {
        let left = &state.left;
        if broker.replica.is_leader() {
            if left.appends > 0 {
                all.push(Action::Append { leader: index });
            }
            if left.resends > 0 && left.appends < self.left.appends {
                all.push(Action::Resend { leader: index });
            }
            if left.late_appends > 0 && left.appends > 0 && broker.replica.leader_epoch().0 > 0 {
                all.push(Action::AppendLate { leader: index });
            }
            for follower in (0..BROKERS as u8).filter(|&one| one != index && left.silences > 0) {
                if broker.replica.isr().contains(&node(usize::from(follower))) {
                    all.push(Action::FindSilent { leader: index, follower });
                }
            }
            let shell = state.shell(usize::from(index));
            if shell.map_or(broker.replica.is_rolled_back(), |shell| shell.has_retry_timer) {
                all.push(Action::RetryAlter { leader: index });
            }
        }
        if reacts_to(broker, &state.controller) {
            all.push(Action::Replay { broker: index });
        }
        if broker.replica.log_report(&broker.log).is_some() {
            all.push(Action::Report { broker: index });
        }
        if self.flush && unflushed(broker) > 0 {
            all.push(Action::Flush { broker: index });
        }
        if left.clean_stops > 0 {
            all.push(Action::Stop { broker: index });
        }
        if left.lossy_stops > 0 {
            all.extend((0..=unflushed(broker)).map(|kept| Action::Crash { broker: index, kept }));
        }
    }

    fn list_fetch_actions(&self, state: &State, follower: u8, leader: u8, all: &mut Vec<Action>) {
        match state.fetches[usize::from(follower)][usize::from(leader)].as_deref() {
            None => {}
            Some(FetchMessage::Request(fetch)) => {
                if state.brokers[usize::from(leader)].is_up() {
                    all.push(Action::AnswerFetch { follower, leader });
                }
                if !self.is_wanted(state, fetch, leader) {
                    all.push(Action::LoseFetch { follower, leader });
                }
            }
            Some(FetchMessage::Objection(..)) => {
                if state.brokers[usize::from(leader)].is_up() {
                    all.push(Action::AnswerFetch { follower, leader });
                }
                all.push(Action::LoseFetch { follower, leader });
            }
            Some(FetchMessage::Response(_) | FetchMessage::Overruled(_)) => {
                all.push(Action::ReceiveFetchResponse { follower, leader });
                all.push(Action::LoseFetch { follower, leader });
            }
        }
    }

    fn list_alter_actions(&self, state: &State, leader: u8, all: &mut Vec<Action>) {
        match state.alters[usize::from(leader)].as_deref() {
            None => {}
            Some(AlterMessage::Request { proposal, .. }) => {
                all.push(Action::Decide { leader });
                let broker = &state.brokers[usize::from(leader)];
                if broker.replica.open_proposal() != Some(*proposal) {
                    all.push(Action::LoseAlter { leader });
                }
            }
            Some(AlterMessage::Response { .. }) => {
                all.push(Action::ReceiveAlterResponse { leader });
                all.push(Action::LoseAlter { leader });
            }
        }
    }

    /// Excludes actions that would begin a leader epoch beyond the bound.
    fn stays_within_epochs(&self, state: &State, action: Action) -> bool {
        let stays = |change: &dyn Fn(&mut Controller)| {
            let mut controller = *state.controller;
            change(&mut controller);
            controller.partition.leader_epoch <= self.max_leader_epoch
        };
        match action {
            Action::Fence { broker } => stays(&|it| it.fence(usize::from(broker), self.rules)),
            Action::Unfence { broker } => stays(&|it| it.unfence(usize::from(broker), self.rules)),
            Action::Restart { broker } => {
                let index = usize::from(broker);
                let stop = state.brokers[index].stop.unwrap_or(Stop::Clean);
                stays(&|it| it.register(index, stop, self.flush, self.rules))
            }
            Action::Report { broker } => {
                let index = usize::from(broker);
                stays(&|it| self.report(it, index, &state.brokers[index]))
            }
            _ => true,
        }
    }
}

/// Whether replaying the metadata has an effect on the replica. For a follower only leader and
/// leader epoch matter.
pub(super) fn reacts_to(broker: &Broker, controller: &Controller) -> bool {
    if broker.replica.is_leader() {
        !controller.is_known_as(broker.replica.known())
    } else {
        broker.replica.leader_epoch() != controller.partition.leader_epoch
    }
}

/// The number of records that a power failure can remove.
fn unflushed(broker: &Broker) -> u8 {
    broker.log.end().since(broker.log.flushed()) as u8
}
