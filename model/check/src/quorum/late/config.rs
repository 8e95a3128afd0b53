//! The configurations. The first node is the first leader, and the second is its rival.

use kraft_model::raft::Timer;

use crate::quorum::Action::{Add, Ask, Deliver, DeliverAll, Remove, Timeout};
use crate::quorum::configurations::{ELECTION, RECONFIG};
use crate::quorum::{Bounds, Delivery, QuorumModel, Reductions};
use crate::{Configuration, Tier, configuration};

/// The slow links tell the nodes apart, so there is no symmetry.
const LATE: Bounds = Bounds {
    epochs: 2,
    timeouts: 0,
    adds: 0,
    removes: 1,
    delivery: Delivery::AnyOrder,
    reductions: Reductions { symmetry: false, ..Reductions::ALL },
    checks_electability: true,
    ..RECONFIG
};

/// One leader makes four changes, so a fetch can arrive after its sender was removed and added again.
pub(super) fn one_leader() -> QuorumModel<3> {
    let bounds = Bounds {
        name: "quorum-late-changes",
        epochs: 1,
        adds: 2,
        removes: 2,
        prologue: &[Timeout(0, ELECTION), DeliverAll, Ask { at: 2, place: 0 }, DeliverAll],
        ..LATE
    };
    QuorumModel::with_slow_links(bounds, &[(0, 1), (1, 0), (0, 2), (2, 0)])
}

/// The leader of two voters removes one and resigns, so that an observer may have to be elected.
fn observer() -> QuorumModel<2> {
    let bounds = Bounds {
        name: "quorum-late-observer",
        observers: Some(0),
        timeouts: 1,
        resigns: 1,
        prologue: &[Timeout(0, ELECTION), DeliverAll],
        ..LATE
    };
    QuorumModel::with_slow_links(bounds, &[(0, 1), (1, 0)])
}

/// The leader adds a fourth voter, while the rival campaigns among the old three. The rival then removes a voter.
fn addition() -> QuorumModel<4> {
    let bounds = Bounds {
        name: "quorum-rival-addition",
        prologue: &[
            Timeout(0, ELECTION),
            DeliverAll,
            Ask { at: 3, place: 0 },
            DeliverAll,
            Add { at: 0, voter: 3 },
            Timeout(2, Timer::Fetch),
            Timeout(1, Timer::Fetch),
            Deliver { from: 1, to: 2, at: 0 },
            Deliver { from: 1, to: 2, at: 0 },
        ],
        ..LATE
    };
    QuorumModel::with_slow_links(bounds, &[(0, 1), (0, 2), (0, 3), (1, 0), (1, 2)])
}

/// The leader removes the third voter, which elects the rival. The rival then adds the observer.
fn removal() -> QuorumModel<4> {
    let bounds = Bounds {
        name: "quorum-rival-removal",
        adds: 1,
        removes: 0,
        timeouts: 1,
        candidates: 0b0100,
        prologue: &[
            Timeout(0, ELECTION),
            DeliverAll,
            Ask { at: 3, place: 0 },
            DeliverAll,
            Remove { at: 0, voter: 2 },
            Timeout(2, Timer::Fetch),
            Timeout(1, Timer::Fetch),
        ],
        ..LATE
    };
    QuorumModel::with_slow_links(bounds, &[(0, 1), (0, 2), (1, 0), (1, 3), (3, 1)])
}

/// The leader removes itself. The rival campaigns at any time, with that record or without it, and removes a voter.
pub(super) fn successor() -> QuorumModel<3> {
    let bounds = Bounds {
        name: "quorum-rival-successor",
        observers: Some(0),
        timeouts: 1,
        candidates: 0b010,
        prologue: &[
            Timeout(0, ELECTION),
            DeliverAll,
            Remove { at: 0, voter: 0 },
            Timeout(2, Timer::Fetch),
        ],
        ..LATE
    };
    QuorumModel::with_slow_links(bounds, &[(0, 1), (0, 2), (1, 0), (2, 1)])
}

pub(in crate::quorum) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(one_leader(), Tier::Quick),
        configuration!(observer(), Tier::Quick),
        configuration!(addition(), Tier::Quick),
        configuration!(removal(), Tier::Quick),
        configuration!(successor(), Tier::Quick),
    ]
}
