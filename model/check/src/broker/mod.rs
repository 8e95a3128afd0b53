//! The `broker` models: the decisions of `kraft_model::broker`, each in a small model of its own.
//!
//! | module | subject |
//! |---|---|
//! | [`lifecycle`] | registration, heartbeats and shutdown, with every timer, and two processes with the same id |
//! | [`fetch`] | a follower's fetch sessions |
//! | [`replay`] | the replay of the metadata log |
//!
//! The `cluster` models have the broker machine together with replicas.

pub mod fetch;
pub mod lifecycle;
pub mod replay;

use crate::{Configuration, Mutation, Tier, configuration, mutation};

/// The configurations that must hold.
pub fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(lifecycle::ALONE, Tier::Quick),
        configuration!(lifecycle::UNFINISHED, Tier::Quick),
        configuration!(lifecycle::REPLACED, Tier::Quick),
        configuration!(fetch::SESSIONS, Tier::Quick),
        configuration!(replay::REPLAY, Tier::Quick),
    ]
}

/// Known bugs, each with a configuration that must find it.
pub fn mutations() -> Vec<Mutation> {
    vec![mutation!(SessionOutlivesEpoch, fetch::SESSIONS), mutation!(ReplayOverGap, replay::REPLAY)]
}
