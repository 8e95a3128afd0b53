//! The configurations of the model, and their bounds.

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation, step_mutation};
use kraft_model::LeaderEpoch;

use super::shell::ShellBudget;
use super::state::Budget;
use super::{Action, RESIGNS, Witness};

/// One configuration of the model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplicaModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// Acknowledge records only when they are flushed.
    pub flush: bool,
    /// Whether the records are a transaction: one of its producer, and then the marker.
    pub is_transaction: bool,
    /// Whether fetches and responses can arrive late.
    pub fetches_in_flight: bool,
    /// Whether no broker has replayed the creation of the partition at the start.
    pub is_fresh: bool,
    pub max_leader_epoch: LeaderEpoch,
    pub left: Budget,
    /// The bounds of the shells' events, if open requests, timers and deletions are modelled.
    pub shells: Option<ShellBudget>,
    /// Whether a deposed leader can send an AlterPartition before it replays the change.
    pub expects_stale_leader: bool,
    /// These actions come before all others.
    pub prelude: &'static [Action],
    /// The conditions that some state must meet, in place of the usual ones about failovers and the ISR.
    pub witnesses: &'static [Witness],
}

/// Two records, three leader epochs, and no faults.
const NO_FAULTS: ReplicaModel = ReplicaModel {
    name: "replica",
    rules: Mutated::SHIPPED,
    flush: false,
    is_transaction: false,
    fetches_in_flight: false,
    is_fresh: false,
    max_leader_epoch: LeaderEpoch(2),
    left: Budget {
        appends: 2,
        resends: 0,
        fences: 0,
        silences: 0,
        clean_stops: 0,
        lossy_stops: 0,
        late_appends: 0,
    },
    shells: None,
    expects_stale_leader: true,
    prelude: &[],
    witnesses: &[],
};

/// One fencing and one power failure. Records are acknowledged from the page cache.
pub const PAGE_CACHE: ReplicaModel =
    ReplicaModel { left: Budget { fences: 1, lossy_stops: 1, ..NO_FAULTS.left }, ..NO_FAULTS };

/// The same, but records are flushed before they are acknowledged.
pub const FLUSHED: ReplicaModel = ReplicaModel { name: "replica-flush", flush: true, ..PAGE_CACHE };

/// One clean stop and one power failure: the ELR, its elections and its losses.
pub const RESTARTS: ReplicaModel = ReplicaModel {
    name: "replica-restarts",
    left: Budget { clean_stops: 1, lossy_stops: 1, ..NO_FAULTS.left },
    expects_stale_leader: false,
    ..NO_FAULTS
};

/// The same, but records are flushed before they are acknowledged.
pub(super) const RESTARTS_FLUSHED: ReplicaModel =
    ReplicaModel { name: "replica-flush-restarts", flush: true, ..RESTARTS };

/// A fencing as well.
pub(super) const STOPS: ReplicaModel = ReplicaModel {
    name: "replica-stops",
    left: Budget { fences: 1, ..RESTARTS.left },
    expects_stale_leader: true,
    ..RESTARTS
};

/// The same, but records are flushed before they are acknowledged.
pub(super) const STOPS_FLUSHED: ReplicaModel =
    ReplicaModel { name: "replica-flush-stops", flush: true, ..STOPS };

/// The leader removes a silent follower from the ISR while the controller fences a broker.
pub const SHRINKS: ReplicaModel = ReplicaModel {
    name: "replica-shrinks",
    left: Budget { fences: 1, silences: 1, ..NO_FAULTS.left },
    ..NO_FAULTS
};

/// Late fetches and responses, one for each pair of brokers.
pub(crate) const IN_FLIGHT: ReplicaModel = ReplicaModel {
    name: "replica-in-flight",
    fetches_in_flight: true,
    left: Budget { fences: 1, ..NO_FAULTS.left },
    expects_stale_leader: false,
    ..NO_FAULTS
};

/// A new partition: its first leader may fail before the other replicas know it, and before anything is
/// committed.
pub(crate) const FRESH: ReplicaModel = ReplicaModel {
    name: "replica-fresh",
    is_fresh: true,
    left: Budget { appends: 1, fences: 1, lossy_stops: 1, ..NO_FAULTS.left },
    ..NO_FAULTS
};

/// An idempotent producer that sends a record again to the present leader.
pub const PRODUCER: ReplicaModel = ReplicaModel {
    name: "replica-producer",
    left: Budget { resends: 1, fences: 1, ..NO_FAULTS.left },
    expects_stale_leader: false,
    ..NO_FAULTS
};

/// A transaction whose marker is sent again if it is not acknowledged.
pub const TRANSACTION: ReplicaModel = ReplicaModel {
    name: "replica-transaction",
    is_transaction: true,
    left: Budget { resends: 1, clean_stops: 1, ..NO_FAULTS.left },
    expects_stale_leader: false,
    ..NO_FAULTS
};

/// Late fetches and objections after a power failure, when a leader may not trust its log (D3).
const LATE_OBJECTION: ReplicaModel = ReplicaModel {
    name: "replica-objection",
    fetches_in_flight: true,
    max_leader_epoch: LeaderEpoch(2),
    left: Budget { appends: 1, lossy_stops: 1, ..NO_FAULTS.left },
    witnesses: &[RESIGNS],
    ..NO_FAULTS
};

/// A restarted leader from the ELR has resigned for its predecessor, which has an uncommitted record. That one is then alone
/// in the ISR, and the others are fenced. One power failure must still lose nothing.
const SUCCESSOR: ReplicaModel = ReplicaModel {
    name: "replica-successor",
    max_leader_epoch: LeaderEpoch(4),
    left: Budget { fences: 3, clean_stops: 1, lossy_stops: 1, ..NO_FAULTS.left },
    prelude: &[
        Action::Fence { broker: 2 },
        Action::Replay { broker: 0 },
        Action::Append { leader: 0 },
        Action::Fetch { follower: 1, leader: 0 },
        Action::Fetch { follower: 1, leader: 0 },
        Action::Append { leader: 0 },
        Action::Stop { broker: 1 },
        Action::Restart { broker: 1 },
        Action::Unfence { broker: 1 },
        Action::Fence { broker: 0 },
        Action::Unfence { broker: 0 },
        Action::Replay { broker: 0 },
        Action::Replay { broker: 1 },
        Action::Fetch { follower: 0, leader: 1 },
        Action::Fetch { follower: 0, leader: 1 },
        Action::Report { broker: 1 },
        Action::Fence { broker: 1 },
    ],
    witnesses: &[RESIGNS],
    ..NO_FAULTS
};

/// The same, before the predecessor fetches.
const BEFORE_HANDOVER: ReplicaModel =
    ReplicaModel { prelude: SUCCESSOR.prelude.split_at(13).0, ..SUCCESSOR };

/// All brokers lose power. They have flushed before they acknowledged, so they stay eligible (L6).
pub(super) const OUTAGE: ReplicaModel = ReplicaModel {
    name: "replica-outage",
    flush: true,
    max_leader_epoch: LeaderEpoch(4),
    left: Budget { appends: 1, lossy_stops: 3, ..NO_FAULTS.left },
    witnesses: &[RESIGNS],
    ..NO_FAULTS
};

/// The rules of `kraft durability --rules kafka`: there are no reports and no objections.
const KAFKA: ReplicaModel = ReplicaModel { name: "replica-kafka", rules: Mutated::KAFKA, ..FRESH };

/// All faults at once.
pub const FAULTS: ReplicaModel = ReplicaModel {
    name: "replica-faults",
    left: Budget { fences: 1, silences: 1, clean_stops: 1, lossy_stops: 1, ..NO_FAULTS.left },
    ..NO_FAULTS
};

/// The configurations that must hold, the quick ones first.
pub(super) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(PRODUCER, Tier::Quick),
        configuration!(TRANSACTION, Tier::Quick),
        configuration!(IN_FLIGHT, Tier::Quick),
        configuration!(FRESH, Tier::Quick),
        configuration!(RESTARTS, Tier::Full),
        configuration!(SHRINKS, Tier::Full),
        configuration!(PAGE_CACHE, Tier::Quick),
        configuration!(LATE_OBJECTION, Tier::Quick),
        configuration!(SUCCESSOR, Tier::Quick),
        configuration!(KAFKA, Tier::Quick),
        configuration!(OUTAGE, Tier::Full),
        configuration!(FLUSHED, Tier::Full),
        configuration!(RESTARTS_FLUSHED, Tier::Full),
        configuration!(STOPS, Tier::Deep),
        configuration!(STOPS_FLUSHED, Tier::Deep),
        configuration!(FAULTS, Tier::Deep),
    ]
}

/// A configuration with small bounds, for one bug.
pub(super) const fn small(leader_epochs: i32, appends: u8, fences: u8) -> ReplicaModel {
    ReplicaModel {
        name: "replica",
        max_leader_epoch: LeaderEpoch(leader_epochs - 1),
        left: Budget { appends, fences, ..NO_FAULTS.left },
        ..NO_FAULTS
    }
}

/// The leader is alone in the ISR, and a broker loses power.
const ONE_CRASH: ReplicaModel = ReplicaModel {
    left: Budget { lossy_stops: 1, ..small(3, 1, 2).left },
    prelude: &[Action::Fence { broker: 1 }, Action::Fence { broker: 2 }],
    ..small(3, 1, 2)
};

/// A coordinator whose broker has lost and regained the leadership.
pub(super) const COORDINATOR: ReplicaModel =
    ReplicaModel { left: Budget { late_appends: 1, ..small(2, 1, 1).left }, ..small(2, 1, 1) };

const LATE_FETCH: ReplicaModel = ReplicaModel { fetches_in_flight: true, ..small(2, 2, 1) };

/// The known bugs of a replica, each with a configuration that shows its effect.
pub(super) fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(HwOverCommittedIsr, small(3, 1, 1)),
        mutation!(TruncateToHighWatermark, small(3, 2, 1)),
        mutation!(HwUnderMinIsr, ONE_CRASH),
        mutation!(FencedJoinsIsr, small(2, 1, 1)),
        mutation!(SkipPartitionEpoch, small(1, 1, 2)),
        mutation!(StaleFetchResponse, LATE_FETCH),
        mutation!(JoinBelowHighWatermark, small(3, 1, 1)),
        mutation!(KeepFollowerState, small(3, 2, 1)),
        mutation!(SkipSequenceCheck, PRODUCER),
        mutation!(KeepProducerState, PRODUCER),
        mutation!(DuplicateAboveHighWatermark, PRODUCER),
        mutation!(StableBeforeCommit, TRANSACTION),
        mutation!(StableIsInclusive, TRANSACTION),
        mutation!(SkipLeaderEpoch, IN_FLIGHT),
        mutation!(AppendInLaterEpoch, COORDINATOR),
        mutation!(IgnoreDivergence, small(2, 2, 1)),
        step_mutation!(SuccessorUnflushed, BEFORE_HANDOVER),
        step_mutation!(HandoverClearsElr, LATE_OBJECTION),
        step_mutation!(SuccessorIsUnclean, LATE_OBJECTION),
        step_mutation!(PowerFailureIsLoss, RESTARTS_FLUSHED),
        mutation!(ElectAnyReplica, small(2, 1, 2)),
    ]
}
