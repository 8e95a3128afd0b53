//! The configurations that must hold: small ones for every commit, large ones for a release.

use super::{Action, Bounds, Delivery, QuorumModel, Reductions};
use crate::{Configuration, Mutated, Tier, configuration};
use kraft_model::raft::{ElectionDelay, Timer};

/// No faults: only timers expire.
pub(super) const NO_FAULTS: Bounds = Bounds {
    name: "quorum",
    rules: Mutated::SHIPPED,
    epochs: 2,
    records: 1,
    crashes: 0,
    timeouts: 2,
    breaks: 0,
    losses: 0,
    duplicates: 0,
    peers_gone: 0,
    descriptions: 0,
    resigns: 0,
    snapshots: 0,
    partitions: 0,
    adds: 0,
    removes: 0,
    wipes: 0,
    damages: 0,
    strangers: false,
    lies: 0,
    observers: None,
    prologue: &[],
    candidates: u8::MAX,
    delivery: Delivery::RequestsAtOnce,
    reductions: Reductions::ALL,
    checks_stability: false,
    checks_voter_sets: true,
    checks_electability: false,
    checks_catching_up: false,
};

/// A crash that loses unflushed writes, at any time in two epochs, and a follower that takes its
/// leader for dead, rightly or wrongly.
const CRASH: Bounds = Bounds { name: "quorum", crashes: 1, peers_gone: 1, ..NO_FAULTS };

/// Late requests and a broken connection.
const IN_ORDER: Bounds =
    Bounds { name: "quorum-in-order", breaks: 1, delivery: Delivery::InOrder, ..NO_FAULTS };

/// Messages in any order.
const ANY_ORDER: Bounds =
    Bounds { name: "quorum-any-order", epochs: 1, delivery: Delivery::AnyOrder, ..NO_FAULTS };

/// Three epochs, one of which can end with a resignation. Any majority must be able to elect a
/// leader.
const FAILOVER: Bounds = Bounds {
    name: "quorum-failover",
    epochs: 3,
    records: 2,
    timeouts: 3,
    resigns: 1,
    checks_electability: true,
    ..NO_FAULTS
};

/// Four leaders in a row, which append only their LeaderChange records.
const ELECTIONS: Bounds =
    Bounds { name: "quorum-elections", epochs: 4, records: 0, timeouts: 4, ..NO_FAULTS };

/// Ignored responses arrive too, to show that dropping them elsewhere hides nothing.
const EVERY_ANSWER: Bounds = Bounds {
    name: "quorum-every-answer",
    records: 0,
    delivery: Delivery::InOrder,
    reductions: Reductions { ignored_responses: false, ..Reductions::ALL },
    ..NO_FAULTS
};

/// Three epochs, two records, and a crash at any time.
const WIDE: Bounds =
    Bounds { name: "quorum-wide", epochs: 3, records: 2, timeouts: 3, crashes: 1, ..NO_FAULTS };

/// A lost message and a duplicate.
const LOSSY: Bounds = Bounds {
    name: "quorum-lossy",
    losses: 1,
    duplicates: 1,
    records: 0,
    delivery: Delivery::InOrder,
    ..NO_FAULTS
};

/// All network faults at once, and a crash. These are about a hundred million states and take
/// hours, so the smaller configurations below run more often.
const DEEP_NET: Bounds = Bounds {
    name: "quorum-deep-net",
    crashes: 1,
    losses: 1,
    duplicates: 1,
    delivery: Delivery::InOrder,
    ..NO_FAULTS
};

const DEEP_NET_LOSS: Bounds = Bounds { name: "quorum-deep-net-loss", duplicates: 0, ..DEEP_NET };

const DEEP_NET_TWICE: Bounds = Bounds { name: "quorum-deep-net-twice", losses: 0, ..DEEP_NET };

const DEEP_NET_CALM: Bounds = Bounds { name: "quorum-deep-net-no-crash", crashes: 0, ..DEEP_NET };

/// Every kind of network partition, and a node that returns after it: no leader is replaced without
/// need.
pub(super) const PREVOTE: Bounds =
    Bounds { name: "quorum-prevote", partitions: 1, checks_stability: true, ..NO_FAULTS };

const PREVOTE_FULL: Bounds = Bounds { name: "quorum-prevote-wide", timeouts: 3, ..PREVOTE };

/// A lagging follower fetches a snapshot, and a node crashes while it installs one.
pub(super) const SNAPSHOT: Bounds =
    Bounds { name: "quorum-snapshot", epochs: 1, snapshots: 1, crashes: 1, ..NO_FAULTS };

const SNAPSHOT_FULL: Bounds = Bounds { name: "quorum-snapshot-wide", epochs: 2, ..SNAPSHOT };

/// A node learns of a change of the voters from a snapshot.
const SNAPSHOT_VOTERS: Bounds = Bounds { name: "quorum-snapshot-voters", snapshots: 1, ..RECONFIG };

/// A voter is added and a voter is removed in one epoch.
pub(super) const RECONFIG: Bounds = Bounds {
    name: "quorum-reconfig",
    epochs: 1,
    records: 0,
    timeouts: 1,
    adds: 1,
    removes: 1,
    observers: Some(1),
    ..NO_FAULTS
};

/// The same with a crash.
const RECONFIG_FULL: Bounds = Bounds { name: "quorum-reconfig-wide", crashes: 1, ..RECONFIG };

/// A voter is removed, and another leader is elected. A controller's description of the quorum reaches a voter at any time.
const DESCRIBED: Bounds = Bounds {
    name: "quorum-described",
    records: 0,
    removes: 1,
    descriptions: 1,
    observers: Some(0),
    ..NO_FAULTS
};

pub(super) const ELECTION: Timer = Timer::Election(ElectionDelay::Full);

/// The leader of two voters changes them, and resigns at any time. The longest log can then be that
/// of an observer.
pub(super) const OBSERVER_ELECTED: Bounds = Bounds {
    name: "quorum-observer-elected",
    epochs: 3,
    timeouts: 2,
    resigns: 1,
    prologue: &[Action::Timeout(0, ELECTION), Action::DeliverAll],
    checks_electability: true,
    ..RECONFIG
};

/// The same without the third node, and with a crash.
const OBSERVER_CRASHES: Bounds = Bounds {
    name: "quorum-observer-crashes",
    adds: 0,
    crashes: 1,
    observers: Some(0),
    ..OBSERVER_ELECTED
};

/// A third voter is added while the second one fetches nothing. These two must be able to elect a
/// leader, although one of them has never heard of the other.
pub(super) const MISSED_VOTER: Bounds = Bounds {
    name: "quorum-missed-voter",
    epochs: 2,
    records: 1,
    timeouts: 3,
    removes: 0,
    peers_gone: 1,
    prologue: &[Action::Timeout(0, ELECTION), Action::DeliverAll],
    candidates: 0b100,
    checks_electability: true,
    ..RECONFIG
};

/// One of three voters is replaced, and another one may miss both changes.
const MISSED_REPLACEMENT: Bounds = Bounds {
    name: "quorum-missed-replacement",
    timeouts: 0,
    prologue: &[
        Action::Timeout(0, ELECTION),
        Action::DeliverAll,
        Action::Ask { at: 3, place: 0 },
        Action::DeliverAll,
    ],
    checks_electability: true,
    ..RECONFIG
};

/// Four voters and an observer. The first leader has appended a voter set with the observer, and
/// only the two of them have that record. The second leader is elected by the earlier voter set,
/// and has received no fetch yet.
pub(super) const FOUR_AND_ONE: Bounds = Bounds {
    name: "quorum-reconfig-4+1",
    epochs: 3,
    timeouts: 1,
    adds: 0,
    removes: 1,
    prologue: &[
        Action::Timeout(0, ELECTION),
        Action::DeliverAll,
        Action::Ask { at: 4, place: 0 },
        Action::DeliverAll,
        Action::Add { at: 0, voter: 4 },
        Action::Deliver { from: 0, to: 4, at: 0 },
        Action::PeerGone { at: 1, gone: 0 },
        Action::PeerGone { at: 2, gone: 0 },
        Action::PeerGone { at: 3, gone: 0 },
        Action::Timeout(1, ELECTION),
        Action::Deliver { from: 2, to: 1, at: 0 },
        Action::Deliver { from: 3, to: 1, at: 0 },
        Action::Deliver { from: 2, to: 1, at: 0 },
        Action::Deliver { from: 3, to: 1, at: 0 },
    ],
    candidates: 0b00001,
    ..RECONFIG
};

/// Three voters and two observers that follow. This looks for the consequences of two uncommitted
/// voter sets, so it does not forbid them.
pub(super) const THREE_AND_TWO: Bounds = Bounds {
    name: "quorum-reconfig-3+2",
    epochs: 2,
    adds: 2,
    removes: 0,
    peers_gone: 1,
    observers: Some(2),
    prologue: &[
        Action::Timeout(0, ELECTION),
        Action::DeliverAll,
        Action::Ask { at: 3, place: 0 },
        Action::Ask { at: 4, place: 0 },
        Action::DeliverAll,
    ],
    candidates: 0b00010,
    checks_voter_sets: false,
    ..RECONFIG
};

/// Two observers become voters, one after the other. There is only one epoch.
const TWO_OBSERVERS: Bounds = Bounds { epochs: 1, checks_voter_sets: true, ..THREE_AND_TWO };

/// A node loses its disk and restarts with an empty one. It must not vote as if it still had its
/// log.
pub(super) const WIPED: Bounds = Bounds { name: "quorum-wiped", wipes: 1, ..NO_FAULTS };

/// Twice a node loses the end of its log, from any record on. It must not vote until it has fetched those records again.
pub(super) const DAMAGED: Bounds = Bounds { name: "quorum-damaged", damages: 2, ..NO_FAULTS };

/// Three leaders in a row, so that a follower can have records of an epoch that its leader lacks.
pub(super) const CATCHING_UP: Bounds = Bounds {
    name: "quorum-catching-up",
    epochs: 3,
    records: 0,
    timeouts: 3,
    checks_catching_up: true,
    ..NO_FAULTS
};

/// A follower needs a snapshot or a record, and loses its connection or its memory.
const CATCHING_UP_AFTER_FAULTS: Bounds = Bounds {
    name: "quorum-catching-up-faults",
    epochs: 1,
    timeouts: 1,
    snapshots: 1,
    breaks: 1,
    crashes: 1,
    checks_catching_up: true,
    ..NO_FAULTS
};

/// Five voters, of which two may lack a committed record.
pub(super) const FIVE_VOTERS: Bounds = Bounds { name: "quorum-five-voters", ..NO_FAULTS };

/// A node from outside the cluster sends any messages, and they have no effect.
pub(super) const STRANGERS: Bounds =
    Bounds { name: "quorum-strangers", strangers: true, ..NO_FAULTS };

/// One false message in the name of a voter. No other node stops.
pub(super) const LIES: Bounds =
    Bounds { name: "quorum-lies", lies: 1, epochs: 1, timeouts: 1, ..NO_FAULTS };

const LIES_FULL: Bounds = Bounds { name: "quorum-lies-wide", lies: 1, ..NO_FAULTS };

/// Small enough for the probes: a static quorum in which a follower fetches a snapshot.
pub(super) const PROBED: Bounds =
    Bounds { name: "quorum-probed", epochs: 1, timeouts: 1, snapshots: 1, resigns: 1, ..NO_FAULTS };

/// The same for a second election.
const PROBED_ELECTIONS: Bounds =
    Bounds { name: "quorum-probed-elections", records: 0, ..NO_FAULTS };

/// The same for two voters, which are changed.
pub(super) const PROBED_VOTERS: Bounds = Bounds { name: "quorum-probed-voters", ..RECONFIG };

pub(crate) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(QuorumModel::<3>::probed(PROBED), Tier::Quick),
        configuration!(QuorumModel::<3>::probed(PROBED_ELECTIONS), Tier::Quick),
        configuration!(QuorumModel::<3>::probed(PROBED_VOTERS), Tier::Quick),
        configuration!(QuorumModel::<3>::new(CRASH), Tier::Quick),
        configuration!(QuorumModel::<3>::new(IN_ORDER), Tier::Quick),
        configuration!(QuorumModel::<3>::new(ANY_ORDER), Tier::Quick),
        configuration!(QuorumModel::<3>::new(FAILOVER), Tier::Quick),
        configuration!(QuorumModel::<3>::new(ELECTIONS), Tier::Quick),
        configuration!(QuorumModel::<3>::new(EVERY_ANSWER), Tier::Quick),
        configuration!(QuorumModel::<3>::new(LOSSY), Tier::Full),
        configuration!(QuorumModel::<3>::new(WIPED), Tier::Quick),
        configuration!(QuorumModel::<3>::new(DAMAGED), Tier::Quick),
        configuration!(QuorumModel::<3>::new(CATCHING_UP), Tier::Quick),
        configuration!(QuorumModel::<3>::new(CATCHING_UP_AFTER_FAULTS), Tier::Quick),
        configuration!(QuorumModel::<5>::new(FIVE_VOTERS), Tier::Quick),
        configuration!(QuorumModel::<3>::new(STRANGERS), Tier::Quick),
        configuration!(QuorumModel::<3>::new(LIES), Tier::Quick),
        configuration!(QuorumModel::<3>::new(PREVOTE), Tier::Quick),
        configuration!(QuorumModel::<3>::new(SNAPSHOT), Tier::Quick),
        configuration!(QuorumModel::<4>::new(RECONFIG), Tier::Quick),
        configuration!(QuorumModel::<3>::new(SNAPSHOT_VOTERS), Tier::Quick),
        configuration!(QuorumModel::<3>::new(DESCRIBED), Tier::Quick),
        configuration!(QuorumModel::<2>::new(OBSERVER_CRASHES), Tier::Quick),
        configuration!(QuorumModel::<3>::new(MISSED_VOTER), Tier::Quick),
        configuration!(QuorumModel::<4>::new(MISSED_REPLACEMENT), Tier::Quick),
        configuration!(QuorumModel::<3>::new(OBSERVER_ELECTED), Tier::Full),
        configuration!(QuorumModel::<3>::new(WIDE), Tier::Full),
        configuration!(QuorumModel::<3>::new(DEEP_NET_LOSS), Tier::Full),
        configuration!(QuorumModel::<3>::new(DEEP_NET_TWICE), Tier::Deep),
        configuration!(QuorumModel::<3>::new(DEEP_NET_CALM), Tier::Full),
        configuration!(QuorumModel::<3>::new(DEEP_NET), Tier::Deep),
        configuration!(QuorumModel::<3>::new(LIES_FULL), Tier::Full),
        configuration!(QuorumModel::<3>::new(PREVOTE_FULL), Tier::Full),
        configuration!(QuorumModel::<3>::new(SNAPSHOT_FULL), Tier::Full),
        configuration!(QuorumModel::<5>::new(FOUR_AND_ONE), Tier::Full),
        configuration!(QuorumModel::<5>::new(TWO_OBSERVERS), Tier::Full),
        configuration!(QuorumModel::<4>::new(RECONFIG_FULL), Tier::Deep),
    ]
}
