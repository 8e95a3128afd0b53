//! The configurations of the model, and the known bugs that they must find.

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

use super::state::Budget;

/// One configuration of the model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct MigrationModel {
    pub name: &'static str,
    pub rules: Mutated,
    pub partitions: u8,
    /// The largest group epoch, and the largest generation.
    pub epochs: i8,
    /// Whether the classic client reads its partitions while it joins.
    pub is_cooperative: bool,
    pub left: Budget,
}

/// The classic client gives up its partitions before it joins.
pub(super) const EAGER: MigrationModel = MigrationModel {
    name: "migration",
    rules: Mutated::SHIPPED,
    partitions: 2,
    epochs: 7,
    is_cooperative: false,
    left: Budget { silences: 1, leaves: 2 },
};

/// The classic client goes on to read them.
pub(super) const COOPERATIVE: MigrationModel =
    MigrationModel { name: "migration-cooperative", is_cooperative: true, ..EAGER };

/// The configurations that must hold.
pub(crate) fn configurations() -> Vec<Configuration> {
    vec![configuration!(EAGER, Tier::Quick), configuration!(COOPERATIVE, Tier::Quick)]
}

/// Known bugs, each with a configuration that must find it.
pub(crate) fn mutations() -> Vec<Mutation> {
    vec![mutation!(UpgradeNeedsAssignment, EAGER)]
}
