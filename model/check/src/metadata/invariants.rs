//! The invariants, and the conditions that some state must meet.

use super::config::{MIXED, SETTINGS, STOPS};
use super::mixed::{brokers, cluster, settings};
use super::state::{
    ANSWER, CHANGES, IDLE, MISFIT, PLACED, REPORTED, RESTORED, SNAPSHOT, TIMERS, TOLD, VALID, WAITS,
};
use super::{MetadataModel, State};
use crate::frame::{Invariant, Witness};

/// Every invariant with its rule.
pub(super) const INVARIANTS: &[Invariant<MetadataModel>] = &[
    (ANSWER, |_, it| keeps(it, ANSWER), "K1: each request gets one response, by its rules"),
    (
        TOLD,
        |_, it| keeps(it, TOLD),
        "K1: a request changes what its rules say, and a refused one nothing",
    ),
    (PLACED, |_, it| keeps(it, PLACED), "P1: a rack's failure takes as few replicas as possible"),
    (TIMERS, |_, it| keeps(it, TIMERS), "K2, K3, B3, P8: sessions and sweeps have timers"),
    (REPORTED, |_, it| keeps(it, REPORTED), "K1, B3: records are valid, and fencings are logged"),
    (SNAPSHOT, |_, it| keeps(it, SNAPSHOT), "K4: an image depends only on its records"),
    (CHANGES, |_, it| keeps(it, CHANGES), "K4: a broker acts on all that it has replayed"),
    (MISFIT, |_, it| keeps(it, MISFIT), "K4: a node stops at a damaged log"),
    (RESTORED, |_, it| keeps(it, RESTORED), "P2, K6: epochs and producer ids are used once"),
    (
        VALID,
        |_, state| keeps(state, VALID),
        "K1, B4, B5, P1: an operator's request is one batch, and ISRs have only active brokers",
    ),
    (IDLE, |_, state| keeps(state, IDLE), "K1, K3, P4: no record is written without a change"),
    (WAITS, |_, state| keeps(state, WAITS), "K1, K2: no response reports what a failover can undo"),
];

pub(super) fn witnesses(model: &MetadataModel) -> Vec<Witness<MetadataModel>> {
    let common: Witness<MetadataModel> =
        ("all steps are taken", |model, state| state.steps == model.steps);
    let own = match model.name {
        name if name == MIXED.name => cluster::WITNESSES,
        name if name == SETTINGS.name => settings::WITNESSES,
        name if name == STOPS.name => brokers::WITNESSES,
        _ => &[],
    };
    [&[common], own].concat()
}

fn keeps(state: &State, invariant: &str) -> bool {
    !state.broken.contains_key(invariant)
}
