//! What a configuration of the model consists of.

use crate::Mutated;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct BalancerModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// The room for replicas on each broker, from id 0 on.
    pub capacities: &'static [i64],
    /// The rack of each broker. It is empty in a cluster without racks.
    pub racks: &'static [&'static str],
    /// How many of the last brokers have not joined the cluster at the start.
    pub absent: usize,
    /// The first replicas of each partition.
    pub partitions: &'static [&'static [i32]],
    /// The sizes of the first partitions. The others have the size 1.
    pub sizes: &'static [i64],
    pub min_isr: i32,
    pub is_unclean: bool,
    /// The delay, in checks.
    pub patience: u32,
    /// Otherwise reports come just before a check, or as an incident.
    pub reports_at_any_time: bool,
    /// These have happened at the start.
    pub given: &'static [Incident],
    /// Each can happen at any moment, also more than once.
    pub incidents: &'static [Incident],
    pub most_incidents: u32,
    /// The names of the further conditions that some state must meet.
    pub witnesses: &'static [&'static str],
}

/// With the ids of brokers, and the numbers of partitions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Incident {
    Die(i32),
    Unregister(i32),
    /// A new process registers and sends a heartbeat, but does not get ready.
    Restart(i32),
    /// The broker becomes active. One that is not registered joins the cluster.
    Return(i32),
    /// Its disk has less room.
    Fill(i32),
    /// A follower leaves the ISR of a partition.
    Lag(usize, i32),
    Reassign(usize, &'static [i32]),
    /// These two name several partitions in one request.
    ReassignAll(&'static [usize], &'static [i32]),
    CancelAll(&'static [usize]),
    /// A partition's topic is deleted, and the brokers report the room.
    Delete(usize),
    /// Reports are delayed.
    Late,
    /// All brokers but one report.
    ReportWithout(i32),
    Failover,
    /// The balancer is switched off, or on again.
    Switch,
}
