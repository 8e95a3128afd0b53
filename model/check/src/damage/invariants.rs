//! The invariants.

use kraft_model::Offset;
use kraft_model::invariant::replica::electable;
use kraft_model::log::Log;

use crate::frame::Invariant;
use crate::observed::has_each_record_once;

use super::DamageModel;
use super::state::{Broker, State};

pub(super) const KEPT: &str = "after a loss that shows, electable replicas have all that is left, unless no replica was eligible and the logs had diverged";
pub(super) const TRUNCATED: &str =
    "no follower truncates a committed record while a leader can be known to lack it";
pub(super) const OTHER: &str = "a partition whose logs are complete keeps an electable replica";
pub(super) const CHOSEN: &str = "no replica deletes records that no leader has deleted";
pub(super) const CONFIRMED: &str = "no electable replica has records whose deletion was confirmed";
pub(super) const ONCE: &str =
    "an idempotent producer's record is stored once, at the offset that it was told";

/// Every invariant with its rule.
pub(super) const INVARIANTS: &[Invariant<DamageModel>] = &[
    (
        KEPT,
        |_, state| {
            let committed = (0..state.history.committed.len() as i64).map(Offset);
            let has_all = |broker: &Broker| {
                let held = state.held(&broker.log);
                committed.clone().all(|at| at < broker.log.start() || held.contains(&at))
            };
            state.history.rolled_back.is_some()
                || state.history.has_compared_diverged_logs
                || committed.clone().all(|at| state.is_kept(at)) && candidates(state).all(has_all)
        },
        "D1, D2: a replica without its log is not electable, and the longest log is elected",
    ),
    (
        TRUNCATED,
        |_, state| !state.history.has_truncated,
        "D3: the leader resigns for a follower with a longer log, or with committed records",
    ),
    (
        OTHER,
        |_, state| !electable(&state.controller.other).is_empty(),
        "D1: a loss counts only for its own partition",
    ),
    (
        CHOSEN,
        |_, state| state.brokers.iter().all(|it| it.log.start() <= state.history.chosen_start),
        "D5: followers delete only below the leader's start",
    ),
    (
        CONFIRMED,
        |_, state| candidates(state).all(|it| it.log.start() >= state.history.confirmed_start),
        "D6: the members of ISR and ELR have a start before it is confirmed, and before they join",
    ),
    (
        ONCE,
        |_, state| {
            !state.history.has_false_receipt
                && state.brokers.iter().all(|it| has_each_record_once(&it.log))
        },
        "I1, I3: each leader has the producer's state from its log, also after a repair or a loss",
    ),
];

/// The running replicas that a clean election can choose. A stopped one registers first.
fn candidates(state: &State) -> impl Iterator<Item = &Broker> {
    let members = electable(&state.controller.partition).to_vec();
    members
        .into_iter()
        .map(|node| &state.brokers[node.0 as usize])
        .filter(|it| it.stopped.is_none())
}
