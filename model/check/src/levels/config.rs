//! The configurations of the model, and the known bugs that they must find.

use kraft_model::metadata::FormatLevel;

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

/// The newest levels of two releases that follow each other.
pub(super) const OLD: FormatLevel = FormatLevel::OLDEST;
pub(super) const NEW: FormatLevel = FormatLevel(OLD.0 + 1);

/// One configuration of the model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct LevelsModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// How often processes end.
    pub stops: u8,
    /// The length of the metadata log.
    pub batches: usize,
}

pub(super) const UPGRADE: LevelsModel =
    LevelsModel { name: "levels", rules: Mutated::SHIPPED, stops: 4, batches: 4 };

/// The configurations that must hold.
pub(crate) fn configurations() -> Vec<Configuration> {
    vec![configuration!(UPGRADE, Tier::Quick)]
}

/// Known bugs, each with a configuration that must find it.
pub(crate) fn mutations() -> Vec<Mutation> {
    vec![mutation!(RaiseWithoutVoters, UPGRADE), mutation!(RaiseWithStoppedNode, UPGRADE)]
}
