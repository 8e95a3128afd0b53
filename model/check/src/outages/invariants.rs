//! The invariants, and the conditions that some state must meet.

use kraft_model::NodeId;
use kraft_model::metadata::{Brokers, Partition};

use super::config::OutagesModel;
use super::faults::{BROKERS, CONTROLLER, Fault};
use super::state::{MIN_ISR, Mistake, State};
use crate::frame::{Invariant, Witness};

pub(super) const OWN: &str = "the controller reports no violation";
pub(super) const COMMITS: &str = "writes go on three seconds after one fault";
pub(super) const CALM: &str =
    "nobody is suspected without witnesses, or against a node's own timeouts";
pub(super) const HARMLESS: &str = "a suspicion stops no partition that could go on slowly";
pub(super) const NEEDED: &str = "a suspect returns to an ISR that is too small";
pub(super) const STAYS_AWAY: &str = "a suspect gets no partition back";
pub(super) const PROBATION: &str = "a broker that fails again waits longer";
pub(super) const REDIRECTS: &str = "a replaced leader sends its clients on";

/// Every invariant with its rule.
pub(super) const INVARIANTS: &[Invariant<OutagesModel>] = &[
    (OWN, |_, state| state.mistake != Some(Mistake::Own), "K1: every record fits the log"),
    (COMMITS, commits, "H2 to H5: a broken broker leaves the partitions that work without it"),
    (CALM, is_calm, "H2: the other nodes must work, and agree"),
    (
        HARMLESS,
        |_, state| state.mistake != Some(Mistake::Harm),
        "H3, H4: a suspect stays where the others are not enough",
    ),
    (NEEDED, has_needed_followers, "H5: a slow follower is better than too few"),
    (
        STAYS_AWAY,
        |_, state| state.mistake != Some(Mistake::Returned),
        "H5: a suspect is elected only if no other replica can be",
    ),
    (PROBATION, waits_longer, "H5: each failure doubles the probation"),
    (REDIRECTS, redirects, "H6: a leader learns from any node that it was replaced"),
];

pub(super) fn witnesses(model: &OutagesModel) -> Vec<Witness<OutagesModel>> {
    let mut witnesses: Vec<Witness<OutagesModel>> =
        vec![("a broker sends its clients on", |_, state| {
            state.nodes.iter().any(|node| node.is_replaced)
        })];
    if !model.has_own_timeouts {
        witnesses.push(("a broker recovers twice", |_, state| state.probations.len() == 2));
        witnesses
            .push(("two brokers are suspected", |_, state| state.image().suspects().len() == 2));
    }
    witnesses
}

/// The fault, if there has been only one kind.
fn only_fault(state: &State) -> Option<Fault> {
    let first = *state.begun.first()?;
    state.begun.iter().all(|fault| *fault == first).then_some(first)
}

fn shared_partitions(state: &State) -> impl Iterator<Item = &Partition> {
    let partitions = state.image().partitions().map(|(_, partition)| partition);
    partitions.filter(|partition| partition.replicas.len() > 1)
}

fn commits(model: &OutagesModel, state: &State) -> bool {
    if model.has_own_timeouts || only_fault(state).is_none_or(|fault| fault == Fault::AllSyncsHang)
    {
        return true;
    }
    shared_partitions(state).all(|partition| {
        let stores = |leader: NodeId, member: NodeId| {
            state.are_linked(leader, member)
                && !state.do_syncs_hang(member)
                && !state.is_paused(member)
        };
        let commits_by = |leader| partition.isr.iter().all(|member| stores(leader, *member));
        partition.isr.len() >= MIN_ISR && partition.leader.is_some_and(commits_by)
    })
}

fn is_calm(model: &OutagesModel, state: &State) -> bool {
    let may_suspect =
        !model.has_own_timeouts && state.begun.iter().any(|fault| fault.has_witnesses());
    may_suspect || state.image().suspects().is_empty()
}

fn has_needed_followers(_: &OutagesModel, state: &State) -> bool {
    shared_partitions(state).filter(|partition| partition.isr.len() < MIN_ISR).all(|partition| {
        let can_propose = |leader: &NodeId| {
            state.are_linked(*leader, CONTROLLER) && !state.do_syncs_hang(*leader)
        };
        let Some(leader) = partition.leader.filter(can_propose) else { return true };
        let could_join = |replica: &NodeId| {
            state.image().is_active(*replica) && state.are_linked(*replica, leader)
        };
        !partition.replicas.without(&partition.isr).iter().any(could_join)
    })
}

fn waits_longer(_: &OutagesModel, state: &State) -> bool {
    only_fault(state).is_none() || state.probations.is_sorted_by(|earlier, later| earlier < later)
}

fn redirects(model: &OutagesModel, state: &State) -> bool {
    let is_stale = |broker: NodeId| {
        let believed = state.node(broker).image.partitions().map(|(_, partition)| partition.leader);
        let actual = state.image().partitions().map(|(_, partition)| partition.leader);
        believed.zip(actual).any(|(believed, actual)| {
            believed == Some(broker) && actual.is_some_and(|leader| leader != broker)
        })
    };
    let misleads = |broker: NodeId| {
        is_stale(broker) && !state.is_paused(broker) && !state.node(broker).is_replaced
    };
    match only_fault(state) {
        None => true,
        // It cannot tell whether its session has ended.
        Some(Fault::Isolated(_)) if model.has_own_timeouts => true,
        Some(_) => !BROKERS.into_iter().any(misleads),
    }
}
