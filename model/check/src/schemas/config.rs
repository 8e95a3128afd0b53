//! The configurations of the model, and the known bugs that they must find.

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

/// One configuration of the model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SchemasModel {
    pub name: &'static str,
    pub rules: Mutated,
    pub clients: usize,
    /// Of all clients, without repetitions and refused ones.
    pub changes: u8,
    pub failovers: u8,
    /// Registrations by another registry.
    pub foreign: u8,
    pub compactions: u8,
}

pub(super) const RACES: SchemasModel = SchemasModel {
    name: "schemas",
    rules: Mutated::SHIPPED,
    clients: 2,
    changes: 3,
    failovers: 1,
    foreign: 1,
    compactions: 0,
};

pub(super) const COMPACTION: SchemasModel =
    SchemasModel { name: "schemas-compaction", clients: 1, changes: 4, compactions: 1, ..RACES };

/// The configurations that must hold.
pub fn configurations() -> Vec<Configuration> {
    vec![configuration!(RACES, Tier::Quick), configuration!(COMPACTION, Tier::Quick)]
}

/// Known bugs, each with a configuration that must find it.
pub fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(ReplyBeforeCommit, RACES),
        mutation!(NextIdFromLiveSchemas, RACES),
        mutation!(AppendBehindForeign, RACES),
        mutation!(HighestIdNotStored, COMPACTION),
        mutation!(RegisterAgain, RACES),
        mutation!(StaleVerdict, RACES),
        mutation!(DeleteReferenced, RACES),
        mutation!(ReadBeforeCatchingUp, RACES),
        mutation!(ReadFromDeposed, RACES),
        mutation!(ReadFromLoneLeader, RACES),
        mutation!(TombstoneOfOwnKey, COMPACTION),
    ]
}
