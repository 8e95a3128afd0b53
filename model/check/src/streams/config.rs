//! The configurations of the model, and the known bugs that they must find.

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};
use Change::{
    Crash, CreateChangelog, CreateSource, Grow, Join, Leave, LoseResponse, NextCoordinator,
    NoStandbys, Rejoin, Retag, Stop,
};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StreamsModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// These have happened at the start, and the group has come to rest.
    pub before: &'static [Change],
    /// Each can happen once.
    pub changes: &'static [Change],
}

/// Threads 0 and 1 are those of one process.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Change {
    Join(usize),
    /// It drops its tasks, and joins again with its id.
    Rejoin(usize),
    /// The same, with other tags.
    Retag(usize),
    Leave(usize),
    /// Its session ends afterwards.
    Crash(usize),
    /// It leaves, and asks all others to stop.
    Stop(usize),
    LoseResponse(usize),
    NextCoordinator,
    CreateSource,
    CreateChangelog,
    /// The source gets more partitions than the changelog has.
    Grow,
    NoStandbys,
}

pub(super) const TASKS: StreamsModel = StreamsModel {
    name: "streams",
    rules: Mutated::SHIPPED,
    before: &[CreateSource, CreateChangelog, Join(0)],
    changes: &[Join(1), Join(2), Crash(2)],
};

const FAILOVER: StreamsModel = StreamsModel {
    name: "streams-failover",
    before: &[CreateSource, CreateChangelog],
    changes: &[Join(0), Join(2), LoseResponse(0), NextCoordinator, Leave(0)],
    ..TASKS
};

const TOPICS: StreamsModel = StreamsModel {
    name: "streams-topics",
    before: &[Join(0), Join(2)],
    changes: &[CreateSource, CreateChangelog, Grow, NoStandbys, Stop(2)],
    ..TASKS
};

const REJOIN: StreamsModel = StreamsModel {
    name: "streams-rejoin",
    before: &[CreateSource, Join(0), CreateChangelog],
    changes: &[Join(2), Rejoin(0), Retag(2)],
    ..TASKS
};

pub fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(TASKS, Tier::Quick),
        configuration!(FAILOVER, Tier::Quick),
        configuration!(TOPICS, Tier::Quick),
        configuration!(REJOIN, Tier::Quick),
    ]
}

pub fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(StandbyBesideActive, TASKS),
        mutation!(GrantUnreleased, TASKS),
        mutation!(PendingIsFree, TASKS),
        mutation!(AdvanceWithoutRevocation, TASKS),
        mutation!(ReportedIsHeld, FAILOVER),
    ]
}
