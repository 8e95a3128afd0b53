//! The configurations of the model, and the known bugs that they must find.

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

#[derive(Clone, Debug)]
pub(super) struct MirrorModel {
    pub name: &'static str,
    pub rules: Mutated,
    pub elections: u8,
    pub late_requests: u8,
    /// The target has given out producer ids from 0 on, as the source has.
    pub counts_from_zero: bool,
}

pub(super) const MIRROR: MirrorModel = MirrorModel {
    name: "mirror",
    rules: Mutated::SHIPPED,
    elections: 2,
    late_requests: 1,
    counts_from_zero: false,
};
pub(super) const RENUMBERED: MirrorModel =
    MirrorModel { name: "mirror-renumbered", elections: 1, counts_from_zero: true, ..MIRROR };

pub(crate) fn configurations() -> Vec<Configuration> {
    vec![configuration!(RENUMBERED, Tier::Quick), configuration!(MIRROR, Tier::Quick)]
}

pub(crate) fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(MarkerInMirror, MIRROR),
        mutation!(AppendAnywhere, MIRROR),
        mutation!(AppendAfterPromotion, MIRROR),
        mutation!(PromoteBeforeCommit, MIRROR),
        mutation!(HoleKept, MIRROR),
        mutation!(OpenForEver, MIRROR),
        mutation!(MirrorReadsCommitted, MIRROR),
        mutation!(OffsetBeyondEnd, MIRROR),
        mutation!(ProducerIdsMeet, RENUMBERED),
    ]
}
