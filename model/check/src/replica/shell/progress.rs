//! A probe: the faults end, except that one follower never fetches again. The other two brokers must accept writes.

use kraft_model::log::Log;
use kraft_model::replica::small_log::SmallBatch;
use kraft_model::replica::{Acks, Event, Origin, Timer};

use super::Produce;
use crate::replica::actions::reacts_to;
use crate::replica::controller::{BROKERS, node};
use crate::replica::{Action, ReplicaModel, State};

/// A cluster that still changes after this many rounds counts as one that never comes to rest.
const ROUNDS: usize = 20;

pub(super) fn writes_continue(model: &ReplicaModel, state: &State) -> bool {
    let state = &mut state.clone();
    let Some(leader) = settle(model, state) else { return false };
    let value = model.left.appends;
    let request = Produce { value, acks: Acks::All };
    model.send(state, leader, request, SmallBatch::new(value, None), Origin::Client);
    settle(model, state).is_some()
        && state.history.observed.acknowledged[usize::from(value)].is_some()
        && (0..BROKERS)
            .filter_map(|index| state.shell(index))
            .all(|shell| shell.requests.is_empty())
}

/// Runs the cluster until nothing changes, and returns its leader.
fn settle(model: &ReplicaModel, state: &mut State) -> Option<usize> {
    for _ in 0..ROUNDS {
        let before = state.clone();
        (0..BROKERS).for_each(|index| take_turn(model, state, index));
        if *state == before {
            return state.controller.partition.leader.map(|leader| leader.0 as usize);
        }
    }
    None
}

fn stalled_follower(leader: usize) -> usize {
    (leader + 1) % BROKERS
}

fn take_turn(model: &ReplicaModel, state: &mut State, index: usize) {
    let broker = index as u8;
    model.act(state, Action::Restart { broker });
    if state.controller.registrations[index].fenced {
        model.act(state, Action::Unfence { broker });
    }
    model.send_waiting_requests(state);
    model.act(state, Action::Decide { leader: broker });
    model.act(state, Action::ReceiveAlterResponse { leader: broker });
    if reacts_to(&state.brokers[index], &state.controller) {
        model.act(state, Action::Replay { broker });
    }
    if let Some((leader, _)) = model.open_fetch(state, index)
        && index != stalled_follower(leader.0 as usize)
    {
        model.act(state, Action::Fetch { follower: broker, leader: leader.0 as u8 });
    }
    if model.flush && state.brokers[index].log.flushed() < state.brokers[index].log.end() {
        model.act(state, Action::Flush { broker });
    }
    if state.brokers[index].replica.log_report(&state.brokers[index].log).is_some() {
        model.act(state, Action::Report { broker });
    }
    if state.brokers[index].replica.is_leader() {
        pass_time(model, state, index);
    }
}

fn pass_time(model: &ReplicaModel, state: &mut State, leader: usize) {
    let stalled = stalled_follower(leader);
    if state.shell(leader).is_some_and(|shell| shell.has_retry_timer) {
        model.expire_timer(state, leader, Timer::AlterRetry);
    }
    if !model.has_lag_timers() {
        model.step(state, leader, Event::FollowerSilent(node(stalled)));
    } else if state.shell(leader).is_some_and(|shell| shell.lag_timers[stalled]) {
        model.expire_timer(state, leader, Timer::Lag(node(stalled)));
    }
}
