//! The configurations of the model, and the known bugs that they must find.

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};
use Incident::{Cancel, Die, Failover, Fill, Late, Reassign, Return, SwitchOff, Unregister};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BalancerModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// How many replicas fit on each broker, from id 0 on.
    pub capacities: &'static [i64],
    /// The first replicas of each partition.
    pub partitions: &'static [&'static [i32]],
    pub min_isr: i32,
    /// Each happens at most once, at any moment.
    pub incidents: &'static [Incident],
    pub most_incidents: u32,
}

/// With the id of a broker, or the number of a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Incident {
    Die(i32),
    Unregister(i32),
    Return(i32),
    /// One replica less fits on its disk.
    Fill(i32),
    Reassign(usize, &'static [i32]),
    Cancel(usize),
    /// Reports are delayed.
    Late,
    Failover,
    SwitchOff,
}

pub(super) const DEATHS: BalancerModel = BalancerModel {
    name: "balancer-deaths",
    rules: Mutated(None),
    capacities: &[1; 5],
    partitions: &[&[0, 1, 2]],
    min_isr: 1,
    incidents: &[Die(0), Die(1), Die(2), Die(3), Return(0), Unregister(1), Failover],
    most_incidents: 3,
};

pub(super) const OPERATOR: BalancerModel = BalancerModel {
    name: "balancer-operator",
    min_isr: 2,
    capacities: &[2; 3],
    partitions: &[&[0, 1], &[0, 1]],
    incidents: &[
        Reassign(0, &[0, 1]),
        Reassign(1, &[0, 2]),
        Cancel(0),
        Cancel(1),
        Die(0),
        Failover,
        SwitchOff,
    ],
    ..DEATHS
};

pub(super) const DISKS: BalancerModel = BalancerModel {
    name: "balancer-disks",
    capacities: &[1, 3, 1],
    partitions: &[&[0, 1], &[0, 1], &[0]],
    incidents: &[Fill(1), Fill(2), Die(1), Late, Failover],
    ..DEATHS
};

pub(super) const SINGLE: BalancerModel = BalancerModel {
    name: "balancer-single",
    capacities: &[2, 2, 3],
    partitions: &[&[0], &[0], &[0, 1]],
    min_isr: 2,
    ..DISKS
};

/// The configurations that must hold.
pub fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(DEATHS, Tier::Quick),
        configuration!(OPERATOR, Tier::Quick),
        configuration!(DISKS, Tier::Quick),
        configuration!(SINGLE, Tier::Quick),
    ]
}

/// Known bugs, each with a configuration that must find it.
pub fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(HealAtOnce, DEATHS),
        mutation!(HealInOutage, DEATHS),
        mutation!(CancelInSync, DEATHS),
        mutation!(OverrideOperator, OPERATOR),
        mutation!(RefillDrained, OPERATOR),
        mutation!(MoveWithoutRoom, DISKS),
        mutation!(BalanceOnOldReport, DISKS),
        mutation!(MoveBelowMinIsr, SINGLE),
    ]
}
