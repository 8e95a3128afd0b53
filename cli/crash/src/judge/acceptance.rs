//! A team may live with a known finding. An [`Acceptance`] keeps it from failing the test, and any
//! other finding still does.

use serde::Serialize;

use super::causes::Cause;
use super::scenario::Scenario;
use super::violation::ViolationKind;

/// One known mistake, and the scenarios in which it does not fail the test.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Acceptance {
    pub kind: ViolationKind,
    pub cause: Cause,
    /// These have shown it. If one no longer does, the verdict says so.
    pub scenarios: Vec<Scenario>,
    /// These have shown it only in a run that they have shared, or the user knows that they may.
    pub by_chance: Vec<Scenario>,
}

/// A finding in one scenario.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Sighting {
    pub scenario: Scenario,
    pub kind: ViolationKind,
    pub cause: Cause,
}

impl Acceptance {
    /// Whether it names the scenario, or one of its parts.
    fn names(&self, scenario: &Scenario) -> bool {
        self.scenarios.iter().chain(&self.by_chance).any(|named| named.includes(scenario))
    }

    /// A run that has no evidence of a cause may well show the accepted one.
    pub(super) fn covers(&self, sighting: &Sighting) -> bool {
        self.kind == sighting.kind
            && (self.cause == sighting.cause || sighting.cause.is_vague())
            && self.names(&sighting.scenario)
    }
}
