//! The configuration of the model.

use crate::Mutated;

/// One configuration of the model.
#[derive(Clone, Debug)]
pub struct FetchModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// How often the replicas, the leaders, the links or the clock change something.
    pub changes: u8,
}

pub const SESSIONS: FetchModel =
    FetchModel { name: "broker-fetch", rules: Mutated::SHIPPED, changes: 3 };
