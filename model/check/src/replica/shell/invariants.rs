//! What the shells' clients can rely on. The probes step a copy of the state.

use kraft_model::log::Log;
use kraft_model::replica::Event;

use super::progress::writes_continue;
use crate::frame::Invariant;
use crate::replica::controller::BROKERS;
use crate::replica::{ReplicaModel, State, electable};

pub(crate) const TRUTHFUL: &str = "a producer gets at most one response, and it is true";
pub(crate) const PROGRESS: &str = "writes succeed after the faults, even if one follower stalls";
pub(crate) const DELETED: &str = "no electable replica has records whose deletion was confirmed";
pub(crate) const REMOVED: &str = "a removed replica sends all its clients away";

pub(crate) const INVARIANTS: &[Invariant<ReplicaModel>] = &[
    (
        TRUTHFUL,
        |_, state| state.shells.iter().all(|shells| !shells.has_misinformed),
        "I2, I5: an acknowledged record is in the leader's log at its offset, flushed if the topic \
         demands it, and a refused one is not",
    ),
    (DELETED, deletions_stay, "D6: DeleteRecords waits for every replica that can be elected"),
    (
        REMOVED,
        removal_ends_all_requests,
        "P7: a removed replica deletes its log, so it must neither acknowledge nor return records",
    ),
    (
        PROGRESS,
        writes_continue,
        "L1, L3, L4: fetches and proposals are repeated, a follower that has caught up joins the ISR, \
         and one that lags leaves it",
    ),
];

fn deletions_stay(_: &ReplicaModel, state: &State) -> bool {
    let Some(shells) = &state.shells else { return true };
    electable(state).all(|broker| broker.log.start() >= shells.deleted)
}

fn removal_ends_all_requests(model: &ReplicaModel, before: &State) -> bool {
    let mut state = before.clone();
    (0..BROKERS).all(|index| {
        model.step(&mut state, index, Event::ReplicaRemoved);
        let broker = &state.brokers[index];
        state.history.observed == before.history.observed
            && state.shell(index).is_some_and(|shell| shell.requests.is_empty())
            && broker.replica.readable(&broker.log, None).is_err()
    })
}
