//! The invariants, and the conditions that some state must meet.

use kraft_model::metadata::FormatLevel;

use crate::frame::{Invariant, Witness};

use super::config::{LevelsModel, NEW, OLD};
use super::state::{Broken, raises};

pub(super) const OWN: &str = "the controller reports no violation";
pub(super) const READABLE: &str = "every node with a link can read a new record";
pub(super) const RAISE: &str =
    "a level is raised only while all voters and registered brokers run a release with it";
pub(super) const BROKERS: &str = "every registered broker supports the level";

/// Every invariant with its rule.
pub(super) const INVARIANTS: &[Invariant<LevelsModel>] = &[
    (OWN, |_, state| state.broken != Some(Broken::Own), "K1: every record fits the log"),
    (
        READABLE,
        |_, state| state.broken != Some(Broken::Unreadable),
        "K8: a node that is only linked may be about to register",
    ),
    (
        RAISE,
        |_, state| state.broken != Some(Broken::EarlyRaise),
        "K8: a raise needs a link to a process with the level on each of these nodes",
    ),
    (
        BROKERS,
        |_, state| {
            state.controller.iter().map(|it| it.latest()).all(|image| {
                let mut brokers = image.brokers.values();
                brokers.all(|it| FormatLevel::supported_by(&it.features) >= image.format_level())
            })
        },
        "K5, K8: a raise and the registration of an old broker exclude each other",
    ),
];

pub(super) const WITNESSES: &[Witness<LevelsModel>] = &[
    ("all directories are at the new level", |_, state| {
        state.nodes.iter().all(|node| node.stored == NEW)
    }),
    ("the old release starts on a node that has missed the raise", |_, state| {
        state.records().any(raises) && state.nodes.iter().any(|node| node.release == Some(OLD))
    }),
];
