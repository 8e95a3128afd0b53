//! The configurations that must hold, and the mutations that they must notice.

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

use super::actions::Action;
use super::state::Budget;

/// Something that a state space must contain for its invariants to mean anything; `invariants.rs`
/// says when.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Witness {
    Shared,
    Revoking,
    Waiting,
    Overtaken,
    LateOffset,
    TakenOver,
}

/// One configuration of the model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerModel {
    pub name: &'static str,
    pub rules: Mutated,
    pub clients: u8,
    pub partitions: u8,
    /// Group epochs that may begin.
    pub epochs: i8,
    /// Whether clients take a while until they read other partitions.
    pub has_callbacks: bool,
    /// Batches that may be appended and not committed; 0: everything is committed at once.
    pub lag: usize,
    pub left: Budget,
    /// The model begins after these steps.
    pub given: &'static [Action],
    /// The states that must be reached.
    pub reaches: &'static [Witness],
}

pub(super) const NOTHING: Budget =
    Budget { silences: 0, leaves: 0, breaks: 0, late: 0, failovers: 0, commits: 0 };

/// Two clients, and nothing that happens to them.
pub(super) const CALM: ConsumerModel = ConsumerModel {
    name: "consumers",
    rules: Mutated::SHIPPED,
    clients: 2,
    partitions: 2,
    epochs: 4,
    has_callbacks: false,
    lag: 0,
    left: NOTHING,
    given: &[],
    reaches: &[Witness::Shared, Witness::Revoking, Witness::Waiting],
};

/// Members leave or are silent, and responses are lost.
pub(super) const MEMBERS: ConsumerModel =
    ConsumerModel { left: Budget { silences: 1, leaves: 1, breaks: 1, ..NOTHING }, ..CALM };

/// Heartbeats arrive after later ones.
pub(super) const LATE_HEARTBEATS: ConsumerModel = ConsumerModel {
    name: "consumers-late",
    left: Budget { silences: 1, late: 1, ..NOTHING },
    reaches: &[Witness::Shared, Witness::Overtaken],
    ..CALM
};

/// Clients take their time until they read other partitions.
pub(super) const CALLBACKS: ConsumerModel = ConsumerModel {
    name: "consumers-callbacks",
    epochs: 5,
    has_callbacks: true,
    left: Budget { silences: 1, leaves: 1, breaks: 1, ..NOTHING },
    ..CALM
};

/// The same, while another broker takes over. A client may notice it with another request.
pub(super) const TAKEOVER: ConsumerModel = ConsumerModel {
    name: "consumers-takeover",
    left: Budget { breaks: 1, failovers: 1, ..NOTHING },
    epochs: 4,
    ..CALLBACKS
};

/// Another broker takes over, with or without the last records.
pub(super) const FAILOVER: ConsumerModel = ConsumerModel {
    name: "consumers-failover",
    lag: 2,
    left: Budget { silences: 1, failovers: 1, ..NOTHING },
    reaches: &[Witness::Shared, Witness::TakenOver],
    ..CALM
};

/// Offsets of three members are overtaken.
pub(super) const COMMITS: ConsumerModel = ConsumerModel {
    name: "consumers-commits",
    left: Budget { silences: 1, leaves: 1, commits: 1, ..NOTHING },
    reaches: &[Witness::Shared, Witness::LateOffset],
    ..CALM
};

/// The first of three members has all three partitions, and has to give some up twice.
pub(super) const WIDE: ConsumerModel = ConsumerModel {
    name: "consumers-wide",
    clients: 3,
    partitions: 3,
    epochs: 3,
    left: Budget { commits: 1, ..NOTHING },
    given: &[
        Action::Start { client: 0 },
        Action::Beat { client: 0 },
        Action::Receive { client: 0 },
        Action::Start { client: 1 },
        Action::Beat { client: 1 },
        Action::Receive { client: 1 },
    ],
    reaches: &[Witness::Shared, Witness::Revoking, Witness::LateOffset],
    ..CALM
};

/// The configurations that must hold, the quick ones first.
pub fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(MEMBERS, Tier::Quick),
        configuration!(LATE_HEARTBEATS, Tier::Quick),
        configuration!(CALLBACKS, Tier::Quick),
        configuration!(TAKEOVER, Tier::Quick),
        configuration!(FAILOVER, Tier::Quick),
        configuration!(COMMITS, Tier::Quick),
        configuration!(WIDE, Tier::Quick),
    ]
}

/// Every guard of the consumer protocol, with the configuration that shows whether it is needed.
pub fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(OvertakenHeartbeat, LATE_HEARTBEATS),
        mutation!(PendingIsFree, MEMBERS),
        mutation!(GrantUnreleased, MEMBERS),
        mutation!(AdvanceWithoutRevocation, MEMBERS),
        mutation!(ReportedIsHeld, CALLBACKS),
        mutation!(UnknownIsReported, TAKEOVER),
        mutation!(EpochKept, WIDE),
        mutation!(EmptyGroupBehind, MEMBERS),
        mutation!(CommitAnyEpoch, COMMITS),
        mutation!(AssignmentEpochIgnored, COMMITS),
    ]
}
