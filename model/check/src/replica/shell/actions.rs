//! The actions that need a shell, and their effects on the state.

use kraft_model::log::Log;
use kraft_model::metadata::IsrProposal;
use kraft_model::replica::{Acks, DataLog, Event, Timer};

use crate::replica::controller::{BROKERS, node};
use crate::replica::state::AlterMessage;
use crate::replica::{Action, ReplicaModel, State};

impl ReplicaModel {
    pub(crate) fn list_shell_actions(&self, state: &State, index: u8, all: &mut Vec<Action>) {
        let Some(shells) = &state.shells else { return };
        let (shell, left) = (&shells.brokers[usize::from(index)], shells.left);
        let broker = &state.brokers[usize::from(index)];
        if left.weak_appends > 0 && state.left.appends > 0 && broker.replica.is_leader() {
            all.push(Action::AppendWithAcks0 { leader: index });
            all.push(Action::AppendWithAcks1 { leader: index });
        }
        if left.request_timeouts > 0 {
            let places = 0..shell.requests.len() as u8;
            all.extend(places.map(|place| Action::ExpireRequest { leader: index, place }));
        }
        for follower in 0..BROKERS as u8 {
            if left.lag_timeouts > 0 && shell.lag_timers[usize::from(follower)] {
                all.push(Action::ExpireLag { leader: index, follower });
            }
        }
        if left.alter_timeouts > 0 && broker.replica.open_proposal().is_some() {
            all.push(Action::ExpireAlter { leader: index });
        }
        if shell.fetch.is_some() {
            all.push(Action::FailFetch { follower: index });
        }
        let deletable = broker.replica.deletable(None);
        if left.deletions > 0 && deletable.is_ok_and(|end| end > broker.log.start()) {
            all.push(Action::DeleteRecords { leader: index });
        }
    }

    pub(crate) fn append_weakly(&self, state: &mut State, leader: usize, acks: Acks) {
        state.change_shells(|shells| shells.left.weak_appends -= 1);
        self.append(state, leader, acks);
    }

    pub(crate) fn expire_request(&self, state: &mut State, leader: usize, place: usize) {
        let Some(shell) = state.shell(leader) else { return };
        let event = Event::RequestExpired(shell.requests[place].id());
        state.change_shells(|shells| shells.left.request_timeouts -= 1);
        self.step(state, leader, event);
    }

    pub(crate) fn expire_lag(&self, state: &mut State, leader: usize, follower: usize) {
        state.change_shells(|shells| shells.left.lag_timeouts -= 1);
        self.expire_timer(state, leader, Timer::Lag(node(follower)));
    }

    pub(crate) fn expire_timer(&self, state: &mut State, index: usize, timer: Timer) {
        state.change_shells(|shells| self.switch_timer(&mut shells.brokers[index], timer, false));
        self.step(state, index, Event::Timeout(timer));
    }

    /// A response is lost, but a request can still reach the controller.
    pub(crate) fn expire_alter(&self, state: &mut State, leader: usize) {
        let Some(proposal) = state.brokers[leader].replica.open_proposal() else { return };
        let IsrProposal { leader_epoch, partition_epoch, .. } = proposal;
        state.change_shells(|shells| shells.left.alter_timeouts -= 1);
        state.alters[leader].take_if(|message| matches!(**message, AlterMessage::Response { .. }));
        let event = Event::AlterPartitionResponse { leader_epoch, partition_epoch, answer: None };
        self.step(state, leader, event);
    }

    /// This needs no bound: it leads to the same state if the follower repeats its fetch.
    pub(crate) fn fail_fetch(&self, state: &mut State, follower: usize) {
        let Some((leader, position)) = self.open_fetch(state, follower) else { return };
        state.change_shells(|shells| shells.brokers[follower].fetch = None);
        self.step(state, follower, Event::FetchFailed { leader, position });
    }

    /// The acknowledgements of the deleted records promise nothing from now on.
    pub(crate) fn delete_records(&self, state: &mut State, leader: usize) {
        let Ok(start) = state.brokers[leader].replica.deletable(None) else { return };
        state.change_shells(|shells| shells.left.deletions -= 1);
        state.history.observed.forget_acknowledged_below(start);
        state.brokers[leader].change(|broker| broker.log.advance_start(start));
        self.step(state, leader, Event::StartMoved(start));
    }
}
