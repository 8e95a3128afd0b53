//! The configurations of the model, and the known bugs that they must find.

use kraft_model::metadata::FormatLevel;

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

/// One configuration of the model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LevelsModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// The newest level of the release from which the cluster is upgraded.
    pub old: FormatLevel,
    /// How often processes end.
    pub stops: u8,
    /// The length of the metadata log.
    pub batches: usize,
}

pub(super) const PREVIOUS: LevelsModel = LevelsModel {
    name: "levels",
    rules: Mutated(None),
    // The first level with coordinators. It lacks the records of all later ones.
    old: FormatLevel::GROUPS,
    stops: 4,
    batches: 4,
};

pub(super) const FIRST: LevelsModel =
    LevelsModel { name: "levels-first", old: FormatLevel::TOPICS, ..PREVIOUS };

/// The configurations that must hold.
pub fn configurations() -> Vec<Configuration> {
    vec![configuration!(PREVIOUS, Tier::Quick), configuration!(FIRST, Tier::Quick)]
}

/// Known bugs, each with a configuration that must find it.
pub fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(RecordAboveLevel, PREVIOUS),
        mutation!(RecordAboveLevel, FIRST),
        mutation!(RaiseWithoutVoters, PREVIOUS),
        mutation!(RaiseWithStoppedNode, PREVIOUS),
    ]
}
