//! The configurations for the ELR (P6), and what clients may expect of a partition without a
//! leader.
//!
//! Each begins shortly before its case, and has no more losses than its min.insync.replicas covers.

use kraft_model::metadata::Brokers;

use super::action::Action::{
    self, Append, Configure, ExpireSession, Fetch, Kill, PeerGone, Reassign, Replay,
};
use super::config::{ClusterModel, MinIsr, NO_FAULTS, ONE_RECORD, for_clients};
use super::process::next_image;
use super::state::{BROKERS, Budget, State, Stop, node, partition};
use super::{ELR_KEPT, Witness};
use crate::{Configuration, Mutation, Tier, configuration, mutation};

pub(super) const LEADS: &str =
    "a partition without a leader waits only for a broker that may have all acknowledged records";

pub(super) const REPLACED: &str = "a dead leader is replaced when the controller's timers expire";

/// A host that loses power closes no connection, so only its session tells the controller.
pub(super) fn dead_leader_is_replaced(model: &ClusterModel, state: &State) -> bool {
    let dead_leader = |state: &State| {
        let leader = partition(state.quorum.controller().latest()).leader;
        leader.map(|id| id.0 as usize).filter(|&index| !state.brokers[index].is_up())
    };
    let Some(dead) = dead_leader(state) else { return true };
    let mut state = state.clone();
    model.run_session_timer(&mut state, dead);
    dead_leader(&state) != Some(dead)
}

/// Judges the states in which only the reports about the logs are still to come.
pub(super) fn waits_with_reason(model: &ClusterModel, state: &State) -> bool {
    let is_busy = |index: usize| {
        state.brokers[index].is_up()
            && (next_image(state, index).is_some() || model.has_lifecycle_request(state, index))
    };
    let is_awaited = |index: usize| {
        let broker = &state.brokers[index];
        let may_have_all = broker.stop == Some(Stop::Lossy)
            || state.history.observed.acknowledged_are_on(&**broker)
            || state.quorum.newest().is_active(node(index));
        !broker.is_up() && state.partition().replicas.contains(&node(index)) && may_have_all
    };
    if state.partition().leader.is_some()
        || !state.quorum.pending.is_empty()
        || (0..BROKERS).any(|index| is_busy(index) || is_awaited(index))
    {
        return true;
    }
    let mut state = state.clone();
    for index in 0..BROKERS {
        if state.brokers[index].log_report().is_some() {
            model.report(&mut state, index);
        }
    }
    while !state.quorum.pending.is_empty() {
        model.commit(&mut state);
    }
    state.partition().leader.is_some()
}

const fn fetch(follower: u8) -> Action {
    Fetch { follower, lost: false }
}

const OUTLASTS_LEADER: Witness =
    ("the first leader has lost an acknowledged record, and a later one has it", |_, state| {
        let observed = &state.history.observed;
        let is_alone = state.partition().isr.len() == 1 && state.partition().leader.is_some();
        is_alone && !observed.acknowledged_are_on(&*state.brokers[0])
    });

const LAST_LEADER: Witness =
    ("the last known leader leads again while others are down", |_, state| {
        state.partition().recovering && !state.brokers[1].is_up()
    });

const WITHOUT_MEMBER: Witness = ("a record is acknowledged without broker 1", |_, state| {
    !state.history.observed.acknowledged_are_on(&*state.brokers[1])
});

/// KIP-966's last replica standing: the ISR shrinks to the leader, which loses its tail. The
/// minimum falls, but not to the size of the ISR.
pub(super) const ELR: ClusterModel = ClusterModel {
    name: "cluster-elr",
    replicas: &[0, 1],
    faulty: &[0],
    min_isr: 3,
    min_isr_changes: &[MinIsr::OfTopic(2)],
    left: Budget { fences: 1, lossy_stops: 1, configs: 1, ..ONE_RECORD },
    opening: &[
        Append { leader: 0 },
        fetch(1),
        fetch(1),
        ExpireSession { broker: 1 },
        Replay { broker: 0 },
    ],
    witnesses: &[ELR_KEPT, OUTLASTS_LEADER],
    ..NO_FAULTS
};

/// Broker 2 leaves an ISR that is large enough, and broker 1 one that is not. Broker 2 fills it
/// again.
pub(super) const REFILLED: ClusterModel = ClusterModel {
    name: "cluster-elr-refilled",
    faulty: &[0, 2],
    left: Budget { fences: 3, kills: 1, ..ONE_RECORD },
    opening: &[
        ExpireSession { broker: 2 },
        Replay { broker: 0 },
        Kill { broker: 1 },
        PeerGone { broker: 1 },
        Replay { broker: 0 },
    ],
    witnesses: &[ELR_KEPT, WITHOUT_MEMBER],
    ..NO_FAULTS
};

/// The only member of the ISR loses power, but no record. The other replica is behind, and can be
/// down.
pub(super) const LAST: ClusterModel = ClusterModel {
    name: "cluster-elr-last-leader",
    replicas: &[1, 0],
    faulty: &[0, 1],
    min_isr: 1,
    loses_tails: false,
    left: Budget { kills: 1, lossy_stops: 1, ..ONE_RECORD },
    opening: &[Kill { broker: 1 }, PeerGone { broker: 1 }],
    witnesses: &[LAST_LEADER, WITHOUT_MEMBER],
    ..NO_FAULTS
};

/// The topic's own minimum is deleted while it has an ELR, so that the cluster's lower one applies.
pub(super) const LOWERED: ClusterModel = ClusterModel {
    name: "cluster-elr-lowered",
    replicas: &[0, 1],
    faulty: &[0],
    min_isr: 1,
    min_isr_changes: &[MinIsr::OfTopic(2), MinIsr::Inherited],
    left: Budget { fences: 2, configs: 2, ..ONE_RECORD },
    opening: &[Configure, Replay { broker: 0 }, ExpireSession { broker: 1 }],
    witnesses: &[ELR_KEPT, WITHOUT_MEMBER],
    ..NO_FAULTS
};

/// The partition moves to one broker, and a removed replica is added again (docs/internals/elr.md).
pub(super) const MOVED: ClusterModel = ClusterModel {
    name: "cluster-elr-moved",
    replicas: &[0, 1],
    faulty: &[2],
    targets: &[Some(&[2]), Some(&[2, 0])],
    left: Budget { fences: 1, reassignments: 2, ..ONE_RECORD },
    opening: &[Reassign, Replay { broker: 0 }, Replay { broker: 2 }],
    witnesses: &[ELR_KEPT, WITHOUT_MEMBER],
    ..NO_FAULTS
};

/// A new replica stands in for a dead one. The operator cancels its move, and the leader loses its
/// tail.
pub(super) const CANCELLED: ClusterModel = ClusterModel {
    name: "cluster-elr-cancelled",
    faulty: &[0],
    targets: &[Some(&[0, 1, 2]), None],
    left: Budget { kills: 1, lossy_stops: 1, reassignments: 2, ..ONE_RECORD },
    opening: &[
        Kill { broker: 1 },
        PeerGone { broker: 1 },
        Reassign,
        Replay { broker: 0 },
        Replay { broker: 0 },
        Replay { broker: 2 },
        fetch(2),
    ],
    witnesses: &[WITHOUT_MEMBER, OUTLASTS_LEADER],
    ..MOVED
};

pub(super) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(ELR, Tier::Quick),
        configuration!(REFILLED, Tier::Quick),
        configuration!(LAST, Tier::Quick),
        configuration!(LOWERED, Tier::Quick),
        configuration!(MOVED, Tier::Quick),
        configuration!(CANCELLED, Tier::Quick),
    ]
}

pub(super) fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(UncleanKeepsElr, for_clients(ELR)),
        mutation!(ElectionWipesElr, for_clients(ELR)),
        mutation!(LastLeaderBeforeElr, for_clients(ELR)),
        mutation!(ForgetLastLeader, ClusterModel { only: Some(LEADS), ..LAST }),
        mutation!(ElectFirstLog, for_clients(LAST)),
        mutation!(MinIsrKeepsElr, for_clients(LOWERED)),
        mutation!(CancelBelowMinIsr, for_clients(CANCELLED)),
        mutation!(ElrOutsideReplicas, for_clients(MOVED)),
    ]
}
