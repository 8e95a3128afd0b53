//! The invariants of the model, and the conditions that some state must meet.

use kraft_model::Offset;
use kraft_model::log::Log;

use super::config::MirrorModel;
use super::log::Batch;
use super::source::{COMMITTED, MIRRORED, OF_CLIENT, OPEN};
use super::state::State;
use crate::frame::{Invariant, Witness};

pub(super) const SAME: &str = "a mirrored batch has the offset that it has at the source";
pub(super) const ONE_WRITER: &str = "no mirrored batch follows a batch of the target";
pub(super) const THERE: &str = "the acknowledged record of a new producer is in the log";
pub(super) const WHOLE: &str = "both replicas have a finished copy";
pub(super) const OUTCOME: &str = "transactions in a finished copy have the source's outcome";
pub(super) const SETTLES: &str = "a finished copy has no open transaction";
pub(super) const OFFSET_SAFE: &str = "a copied offset is within the log";

/// Every invariant with its rule.
pub(super) const INVARIANTS: &[Invariant<MirrorModel>] = &[
    (
        SAME,
        |_, state| {
            log(state)
                .filter(|it| is_mirrored(it))
                .all(|it| it.tag == Some((MIRRORED, it.header.base.0 as usize)))
        },
        "M2, M5: batches are appended only where the log ends",
    ),
    (
        ONE_WRITER,
        |_, state| !log(state).skip_while(|it| is_mirrored(it)).any(is_mirrored),
        "M1, M2: a topic takes either kind",
    ),
    (
        THERE,
        |_, state| {
            state.acknowledged.is_none_or(|at| {
                log(state).any(|it| it.header.base == at && it.tag == Some((OF_CLIENT, 0)))
            })
        },
        "M7: the producer ids of two clusters do not meet",
    ),
    (WHOLE, is_whole, "M2: the response waits for the commit"),
    (OUTCOME, keeps_outcomes, "M9: a commit marker can lie above the last stable offset"),
    (
        SETTLES,
        |_, state| {
            state.group.is_none()
                || state.replicas.leader.replica.producers().first_open().is_none()
        },
        "M8: no coordinator ends a foreign transaction",
    ),
    (
        OFFSET_SAFE,
        |_, state| state.group.is_none_or(|offset| offset <= state.position),
        "M12: the group would miss new records",
    ),
];

pub(super) const WITNESSES: &[Witness<MirrorModel>] = &[
    ("a producer continues a finished copy after all elections", |_, state| {
        state.group.is_some() && state.acknowledged.is_some() && state.elections == 0
    }),
    ("a new leader lacks mirrored batches", |_, state| {
        state.replicas.leader.replica.is_mirror()
            && state.replicas.leader.log.end() < state.replicas.follower.log.end()
    }),
];

fn log(state: &State) -> impl Iterator<Item = &Batch> {
    state.replicas.leader.log.batches.0.iter()
}

fn is_mirrored(batch: &Batch) -> bool {
    matches!(batch.tag, Some((MIRRORED, _)))
}

fn is_whole(model: &MirrorModel, state: &State) -> bool {
    let counts = state
        .replicas
        .hosts()
        .map(|host| host.log.batches.0.iter().filter(|it| is_mirrored(it)).count());
    state.group.is_none() || counts == [model.copy().len(); 2]
}

fn keeps_outcomes(_: &MirrorModel, state: &State) -> bool {
    let leader = &state.replicas.leader;
    let stable = leader.replica.producers().first_open().unwrap_or(leader.log.end());
    let reads =
        |offset| leader.consume(Offset::ZERO, stable).iter().any(|it| it.header.base == offset);
    state.group.is_none() || reads(COMMITTED) && !reads(OPEN)
}
