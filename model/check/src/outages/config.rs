//! The configurations of the model, and the known bugs that they must find.

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

/// One configuration of the model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct OutagesModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// How many faults begin.
    pub faults: usize,
    pub steps: u8,
    /// The file of one broker sets a timeout.
    pub has_own_timeouts: bool,
}

pub(super) const OUTAGES: OutagesModel = OutagesModel {
    name: "outages",
    rules: Mutated::SHIPPED,
    faults: 2,
    steps: 4,
    has_own_timeouts: false,
};

pub(super) const OWN_TIMEOUTS: OutagesModel =
    OutagesModel { name: "outages-own-timeouts", faults: 1, has_own_timeouts: true, ..OUTAGES };

/// The configurations that must hold.
pub(crate) fn configurations() -> Vec<Configuration> {
    vec![configuration!(OUTAGES, Tier::Quick), configuration!(OWN_TIMEOUTS, Tier::Quick)]
}

/// Known bugs, each with a configuration that must find it.
pub(crate) fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(SuspectWithoutWitnesses, OUTAGES),
        mutation!(IgnoreHangingSyncs, OUTAGES),
        mutation!(IgnoreOwnTimeouts, OWN_TIMEOUTS),
        mutation!(SuspectStaysFollower, OUTAGES),
        mutation!(SpareBelowMinIsr, OUTAGES),
        mutation!(SuspectStaysLeader, OUTAGES),
        mutation!(HandOverToNobody, OUTAGES),
        mutation!(SuspectRejoins, OUTAGES),
        mutation!(NeededSuspectStaysOut, OUTAGES),
        mutation!(ProbationNeverGrows, OUTAGES),
        mutation!(ElectReluctant, OUTAGES),
        mutation!(ReplacedLeaderStays, OUTAGES),
        mutation!(CutOffLeaderStays, OUTAGES),
    ]
}
