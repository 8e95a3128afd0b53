//! A state of the quorum as a scene, and who lacks what in it.

use kraft_model::log::Extent;

use super::record::{Record, Run};
use super::{QuorumModel, State};
use crate::scene::{Entry, Node, Scene};

pub(super) fn scene<const N: usize>(model: &QuorumModel<N>, state: &State<N>) -> Scene {
    let node = |at: usize| {
        let (machine, log) = (state.machine(model, at), state.nodes[at].log.full_log());
        let mut facts = vec![format!("{} in epoch {}", machine.role(), machine.epoch())];
        facts.extend(machine.vote().map(|vote| format!("voted for {}", vote.id)));
        let entry = |(offset, record)| Entry {
            name: format!("{record:?}"),
            is_committed: offset < machine.high_watermark().0,
        };
        let log = Some((log.base().0..).zip(log.as_slice()).map(entry).collect());
        Node { name: format!("node {}", at + 1), facts, is_faulty: false, log }
    };
    Scene { nodes: (0..N).map(node).collect() }
}

/// The first committed record that each leader lacks. Other nodes may be behind.
pub(super) fn leaders_that_lack<const N: usize>(
    model: &QuorumModel<N>,
    state: &State<N>,
) -> Vec<String> {
    let leads = |&at: &usize| {
        let machine = state.machine(model, at);
        machine.leader() == Some(machine.me().id)
    };
    let lack = |at: usize| {
        let record = first_missing(state, state.nodes[at].log.full_log())?;
        Some(format!("node {} leads, but lacks the committed record {record:?}", at + 1))
    };
    (0..N).filter(leads).filter_map(lack).collect()
}

/// The first committed record that each node would not have after a power failure.
pub(super) fn disks_that_lack<const N: usize>(state: &State<N>) -> Vec<String> {
    let lack = |at: usize| {
        let log = state.nodes[at].log;
        let record = first_missing(state, log.recovered(log.durable, false).full_log())?;
        Some(format!("the disk of node {} lacks the committed record {record:?}", at + 1))
    };
    (0..N).filter_map(lack).collect()
}

fn first_missing<const N: usize>(state: &State<N>, log: Run) -> Option<Record> {
    let mut committed = state.history.committed.as_slice().iter().enumerate();
    let (_, record) =
        committed.find(|&(offset, record)| log.as_slice().get(offset) != Some(record))?;
    Some(*record)
}
