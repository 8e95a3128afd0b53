//! The configurations of the model, and the known bugs that they must find.

use super::bounds::{BalancerModel, Incident};
use super::invariants::{BESIDE_OPERATOR, HEALS_AND_RELIEVES, LEADERLESS, NEW_IN_ELR};
use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};
use kraft_model::limits::Limit;

use Incident::{
    CancelAll, Delete, Die, Failover, Fill, Lag, Late, Reassign, ReassignAll, ReportWithout,
    Restart, Return, Switch, Unregister,
};

const PLAIN: BalancerModel = BalancerModel {
    name: "balancer",
    rules: Mutated::SHIPPED,
    capacities: &[],
    racks: &[],
    absent: 0,
    partitions: &[],
    sizes: &[],
    min_isr: 1,
    is_unclean: false,
    patience: 1,
    reports_at_any_time: true,
    given: &[],
    incidents: &[],
    most_incidents: 3,
    witnesses: &[],
};

/// With unclean elections, P7 does not keep the balancer from dropping a replica in the ELR.
pub(super) const DEATHS: BalancerModel = BalancerModel {
    name: "balancer-deaths",
    capacities: &[1; 5],
    partitions: &[&[0, 1, 2]],
    min_isr: 2,
    is_unclean: true,
    incidents: &[Die(0), Die(1), Die(2), Die(3), Return(0), Unregister(1), Failover],
    witnesses: &[NEW_IN_ELR.0, LEADERLESS.0],
    ..PLAIN
};

pub(super) const OPERATOR: BalancerModel = BalancerModel {
    name: "balancer-operator",
    min_isr: 2,
    capacities: &[2; 3],
    partitions: &[&[0, 1], &[0, 1]],
    incidents: &[
        Reassign(0, &[0, 1]),
        Reassign(1, &[0, 2]),
        CancelAll(&[0, 1]),
        Die(0),
        Failover,
        Switch,
    ],
    witnesses: &[BESIDE_OPERATOR.0],
    ..PLAIN
};

pub(super) const DISKS: BalancerModel = BalancerModel {
    name: "balancer-disks",
    capacities: &[1, 3, 1],
    partitions: &[&[0, 1], &[0, 1], &[0]],
    incidents: &[Fill(1), Fill(2), Die(1), Late, Failover],
    ..PLAIN
};

pub(super) const SINGLE: BalancerModel = BalancerModel {
    name: "balancer-single",
    capacities: &[2, 2, 3],
    partitions: &[&[0], &[0], &[0, 1]],
    min_isr: 2,
    ..DISKS
};

/// A dead broker has more replicas than may move at a time.
const QUEUED: BalancerModel = BalancerModel {
    name: "balancer-queued",
    rules: Mutated::SHIPPED.lowering(Limit::AutoMoves),
    capacities: &[3; 3],
    partitions: &[&[0, 1], &[0, 1], &[0, 1]],
    incidents: &[Die(0), Failover],
    most_incidents: 2,
    ..PLAIN
};

/// Each kind of incident meets each other one.
const ALL_KINDS: &[Incident] = &[
    Die(1),
    Die(3),
    Restart(0),
    Return(0),
    Return(4),
    Unregister(0),
    Fill(1),
    Fill(3),
    Lag(1, 2),
    Reassign(1, &[1, 3]),
    ReassignAll(&[2, 0], &[2, 1]),
    Reassign(1, &[2]),
    CancelAll(&[0, 1, 2]),
    Delete(0),
    Late,
    ReportWithout(3),
    Failover,
    Switch,
];

/// A broker is dead, so a partition has an ELR. Another broker's disk is full, and only one of the
/// two can be mended.
pub(super) const TROUBLED: BalancerModel = BalancerModel {
    name: "balancer-troubled",
    capacities: &[2, 1, 1, 1, 1],
    absent: 1,
    partitions: &[&[0, 1], &[1, 2]],
    min_isr: 2,
    reports_at_any_time: false,
    given: &[Die(0)],
    incidents: ALL_KINDS,
    most_incidents: 2,
    witnesses: &[HEALS_AND_RELIEVES.0, BESIDE_OPERATOR.0, LEADERLESS.0],
    ..PLAIN
};

/// The dead broker has two partitions with different ISRs.
const SCARCE: BalancerModel = BalancerModel {
    name: "balancer-scarce",
    capacities: &[3, 2, 2, 2, 2],
    partitions: &[&[0, 1, 2], &[1, 2], &[0, 1]],
    most_incidents: 1,
    witnesses: &[HEALS_AND_RELIEVES.0, BESIDE_OPERATOR.0],
    ..TROUBLED
};

/// A healthy cluster with racks and partitions of different sizes gets new brokers.
pub(super) const GROWING: BalancerModel = BalancerModel {
    name: "balancer-growing",
    capacities: &[3, 3, 2, 2, 3],
    racks: &["a", "b", "a", "b", "a"],
    sizes: &[1, 2],
    min_isr: 1,
    given: &[],
    witnesses: &[BESIDE_OPERATOR.0],
    ..TROUBLED
};

/// A broker joins while there is trouble in other partitions than those that it would get.
pub(super) const JOINING: BalancerModel = BalancerModel {
    name: "balancer-joining",
    capacities: &[3, 1, 1, 2],
    absent: 1,
    partitions: &[&[0], &[0], &[1, 2]],
    reports_at_any_time: false,
    incidents: &[Return(3), Die(0), Die(1), Return(1), Reassign(2, &[1, 0]), Fill(2)],
    ..PLAIN
};

/// The delay is longer than one check. A drained broker is the only one with room for both
/// partitions.
pub(super) const DRAINED: BalancerModel = BalancerModel {
    name: "balancer-drained",
    capacities: &[2, 2, 1, 2],
    partitions: &[&[0, 1], &[0, 1], &[2, 3]],
    patience: 2,
    reports_at_any_time: false,
    given: &[Reassign(2, &[2]), Fill(1)],
    incidents: &[
        Die(0),
        Restart(0),
        Return(0),
        Fill(0),
        Unregister(3),
        Return(3),
        Delete(2),
        Failover,
    ],
    most_incidents: 2,
    ..PLAIN
};

/// The configurations that must hold.
pub(crate) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(DEATHS, Tier::Quick),
        configuration!(OPERATOR, Tier::Quick),
        configuration!(DISKS, Tier::Quick),
        configuration!(SINGLE, Tier::Quick),
        configuration!(QUEUED, Tier::Quick),
        configuration!(TROUBLED, Tier::Quick),
        configuration!(SCARCE, Tier::Quick),
        configuration!(GROWING, Tier::Quick),
        configuration!(JOINING, Tier::Quick),
        configuration!(DRAINED, Tier::Quick),
    ]
}

/// Known bugs, each with a configuration that must find it.
pub(crate) fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(HealAtOnce, DEATHS),
        mutation!(HealInOutage, DEATHS),
        mutation!(CancelInSync, DEATHS),
        mutation!(OverrideOperator, OPERATOR),
        mutation!(RefillDrained, OPERATOR),
        mutation!(MoveWithoutRoom, DISKS),
        mutation!(BalanceOnOldReport, DISKS),
        mutation!(MoveBelowMinIsr, SINGLE),
        mutation!(FillInTrouble, JOINING),
        mutation!(RelieveBeforeHealing, TROUBLED),
        mutation!(KeepStuckMove, DEATHS),
        mutation!(MoveWithoutLeader, JOINING),
        mutation!(OrderKeepsReports, TROUBLED),
    ]
}
