//! A state of the quorum as a scene, and who lacks what in it.

use kraft_model::log::Extent;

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

pub(super) fn evidence<const N: usize>(state: &State<N>) -> Vec<String> {
    let first_lack = |at: usize| {
        let log = state.nodes[at].log.full_log();
        let mut committed = state.history.committed.as_slice().iter().enumerate();
        let (offset, record) =
            committed.find(|&(offset, record)| log.as_slice().get(offset) != Some(record))?;
        Some(format!("node {} lacks the committed record {record:?} at offset {offset}", at + 1))
    };
    (0..N).filter_map(first_lack).collect()
}
