//! The known bugs of the controller, each with a configuration that must find it.

use crate::{Mutation, mutation, step_mutation};

use super::config::{ControllerModel, LIFE, MANY_ELRS, NO_EVENTS, NO_FAULTS};
use super::state::Budget;

const fn exact(model: ControllerModel) -> ControllerModel {
    ControllerModel { exact: true, ..model }
}

/// One partition on three brokers, with these faults.
pub(super) const fn small(left: Budget) -> ControllerModel {
    ControllerModel { left, ..NO_FAULTS }
}

/// A partition on brokers 1 and 2, with these possible reassignments.
pub(super) const fn move_to(
    targets: &'static [(u8, &'static [i32])],
    left: Budget,
) -> ControllerModel {
    ControllerModel {
        name: "controller-reassign",
        topics: &[&[&[1, 2]]],
        targets,
        left,
        ..NO_FAULTS
    }
}

pub(super) const fn lagging(left: Budget) -> ControllerModel {
    ControllerModel { name: "controller-failover", lag: 1, left, ..NO_FAULTS }
}

const fn with_elr(left: Budget) -> ControllerModel {
    ControllerModel { name: "controller-elr", left, ..NO_FAULTS }
}

/// One fencing, or two.
pub(super) const FENCES: Budget = Budget { fences: 1, ..NO_EVENTS };
pub(super) const TWO_FENCES: Budget = Budget { fences: 2, ..NO_EVENTS };
const LOSS: Budget = Budget { fences: 2, losses: 1, ..NO_EVENTS };
pub(super) const MOVE: Budget = Budget { reassignments: 1, proposals: 1, ..NO_EVENTS };

/// The second partition has more replicas than the first.
const UNEQUAL: ControllerModel =
    ControllerModel { topics: &[&[&[1, 2, 3], &[1, 2, 3]]], moved: &[(0, &[1])], ..with_elr(LOSS) };

const ALONE: ControllerModel =
    ControllerModel { topics: &[&[&[1, 2]]], min_isr: 1, ..with_elr(LOSS) };

const OTHER_MIN_ISR: ControllerModel =
    ControllerModel { min_isrs: &[1], ..with_elr(Budget { configs: 1, ..TWO_FENCES }) };

/// The bug with which Apache Kafka loses records: `docs/internals/elr.md`.
pub(super) const KAFKA: ControllerModel = ControllerModel {
    only_losses: true,
    ..move_to(
        &[(0, &[3]), (0, &[3, 1])],
        Budget { reassignments: 2, fences: 1, proposals: 1, ..NO_EVENTS },
    )
};

/// All known bugs of the controller.
pub fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(FencedJoinsIsr, exact(small(Budget { proposals: 2, ..FENCES }))),
        mutation!(SkipPartitionEpoch, exact(small(Budget { proposals: 1, ..TWO_FENCES }))),
        mutation!(UncleanKeepsElr, exact(with_elr(Budget { fences: 3, ..LOSS }))),
        mutation!(ElectDeadLastLeader, exact(ALONE)),
        mutation!(ElectionWipesElr, exact(with_elr(LOSS))),
        mutation!(ElrOutsideReplicas, exact(KAFKA)),
        mutation!(
            ReassignBelowMinIsr,
            exact(move_to(&[(0, &[3, 2])], Budget { fences: 1, ..MOVE }))
        ),
        mutation!(
            CancelBelowMinIsr,
            exact(move_to(&[(0, &[2, 3])], Budget { fences: 1, losses: 1, cancels: 1, ..MOVE }))
        ),
        mutation!(TwoMinIsrs, exact(UNEQUAL)),
        mutation!(ElectAnyReplica, exact(small(TWO_FENCES))),
        mutation!(PreferredFromAnywhere, exact(small(FENCES))),
        mutation!(AnyBrokerEpochJoins, exact(small(Budget { proposals: 1, ..LOSS }))),
        mutation!(MinIsrKeepsElr, exact(OTHER_MIN_ISR)),
        step_mutation!(LargeChangeClearsAllElrs, exact(MANY_ELRS)),
        mutation!(RemovedStaysInIsr, exact(move_to(&[(0, &[2, 3])], MOVE))),
        mutation!(ReplyBeforeCommit, exact(lagging(Budget { producers: 1, ..NO_EVENTS }))),
        mutation!(KeepOverlay, exact(lagging(Budget { fences: 1, failovers: 1, ..NO_EVENTS }))),
        mutation!(ProducerIdsUnrecorded, exact(small(Budget { producers: 2, ..NO_EVENTS }))),
        mutation!(RestartKeepsIsr, exact(small(Budget { clean_stops: 1, ..NO_EVENTS }))),
        mutation!(FenceTwoAtOnce, exact(small(FENCES))),
        mutation!(StoppingStaysInIsr, exact(small(Budget { shutdowns: 1, ..NO_EVENTS }))),
        mutation!(StopWhileLeading, exact(small(Budget { shutdowns: 1, ..NO_EVENTS }))),
        mutation!(UnregisterKeepsIsr, exact(small(Budget { unregistrations: 1, ..NO_EVENTS }))),
        mutation!(InactiveInNewIsr, exact(small(Budget { deletions: 1, ..FENCES }))),
        mutation!(TopicNameTwice, exact(small(Budget { deletions: 1, ..NO_EVENTS }))),
        mutation!(UnfenceAtOnce, Survives, LIFE),
        mutation!(BumpOnShrink, Survives, LIFE),
        mutation!(
            NewEpochSameProcess,
            Survives,
            lagging(Budget {
                fences: 1,
                registrations: 1,
                proposals: 1,
                failovers: 1,
                ..NO_EVENTS
            })
        ),
    ]
}
