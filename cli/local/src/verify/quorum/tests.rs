use kraft_base::quorum_view::QuorumView;
use kraft_model::DirectoryId;
use kraft_model::raft::StoredState;

use super::*;
use crate::verify::entry::tests::log;
use crate::verify::report::Verdict;

const COMMITTED: Known = Known::Committed { end: Offset(3), epoch: Epoch(2) };
const ALL: &[(i32, u32)] = &[(1, 10), (1, 11), (2, 12)];

fn key(id: i32) -> ReplicaKey {
    ReplicaKey { id: NodeId(id), directory: DirectoryId(id as u128) }
}

/// A node that follows, or leads as node 1, and knows of all committed records.
fn node(id: i32, start: i64, content: &[(i32, u32)]) -> NodeSnapshot {
    let state = StoredState { epoch: Epoch(2), leader: Some(NodeId(1)), vote: None };
    let view = QuorumView {
        leader: Some(NodeId(1)),
        epoch: Epoch(2),
        high_watermark: Offset(3),
        voters: Vec::new(),
        observers: Vec::new(),
    };
    NodeSnapshot {
        id,
        key: key(id),
        view: Some(view),
        states: [state; 2],
        entries: log(start, content),
        snapshot: Offset(start),
        is_mending: false,
    }
}

fn three() -> Vec<NodeSnapshot> {
    (1..=3).map(|id| node(id, 0, ALL)).collect()
}

fn checked(nodes: &[NodeSnapshot], known: &Known) -> Report {
    let mut report = Report::about(&[("quorum", rows())]);
    let voters: Vec<_> = (1..=3).map(key).collect();
    check(&nodes.iter().collect::<Vec<_>>(), &voters, known, &mut report);
    report
}

/// The violated invariants, each with its first violation.
fn violated(nodes: &[NodeSnapshot]) -> Vec<(&'static str, String)> {
    let report = checked(nodes, &COMMITTED);
    let violated = report.invariants.into_iter().filter(|row| row.verdict == Verdict::Violated);
    violated.map(|row| (row.invariant, row.violations[0].clone())).collect()
}

fn names(violated: &[(&'static str, String)]) -> Vec<&'static str> {
    violated.iter().map(|(name, _)| *name).collect()
}

#[test]
fn valid_logs_violate_no_invariant() {
    let mut nodes = three();
    nodes[2] = node(3, 2, &[(2, 12), (2, 13)]);
    let report = checked(&nodes, &COMMITTED);
    for row in &report.invariants {
        assert_eq!(row.verdict, Verdict::Holds, "{}: {:?}", row.invariant, row.violations);
    }
    assert!(report.not_checked.is_empty(), "{:?}", report.not_checked);
}

#[test]
fn without_a_high_watermark_committed_records_are_not_checked() {
    let report = checked(&three(), &Known::Settled(Offset(3)));
    let silent = report.invariants.iter().filter(|row| row.verdict == Verdict::NothingToCheck);
    let silent: Vec<_> = silent.map(|row| row.invariant).collect();
    assert_eq!(silent, [REACHES, IMMUTABLE, COMPLETE, DURABLE]);
}

#[test]
fn different_records_of_the_same_epoch_are_reported() {
    let mut nodes = three();
    nodes[1] = node(2, 0, &[(1, 10), (1, 99), (2, 12)]);
    let violated = violated(&nodes);
    assert_eq!(names(&violated), [MATCH, IMMUTABLE]);
    for part in ["offset 1", "nodes 1, 3: the batch at 1", "node 2: the batch at 1", "0x00000063"] {
        assert!(violated[0].1.contains(part), "{part} in {}", violated[0].1);
    }
    assert!(violated[1].1.starts_with("node 2 at offset 1"), "{}", violated[1].1);
}

#[test]
fn an_epoch_that_falls_or_is_above_the_nodes_own_is_detected() {
    let mut nodes = three();
    nodes[2] = node(3, 0, &[(1, 10), (1, 11), (2, 12), (1, 13)]);
    assert_eq!(names(&violated(&nodes)), [ASCEND]);
    nodes[2] = node(3, 0, &[(1, 10), (1, 11), (2, 12), (3, 13)]);
    assert_eq!(names(&violated(&nodes)), [ASCEND]);
}

#[test]
fn a_changed_vote_and_a_second_leader_are_detected() {
    let mut nodes = three();
    let vote = |id| Some(key(id));
    nodes[0].states[0].vote = vote(2);
    nodes[0].states[1].vote = vote(3);
    assert_eq!(names(&violated(&nodes)), [ONE_VOTE]);
    let mut nodes = three();
    nodes[2].states[1].leader = Some(NodeId(3));
    let violated = violated(&nodes);
    assert_eq!(names(&violated), [ONE_LEADER]);
    assert!(violated[0].1.starts_with("epoch 2: node 1 names node 1, node 3"), "{}", violated[0].1);
}

#[test]
fn records_missing_before_the_log_start_are_detected() {
    let mut nodes = three();
    nodes[2] = NodeSnapshot { snapshot: Offset(1), ..node(3, 2, &[(2, 12)]) };
    assert_eq!(names(&violated(&nodes)), [COVERS]);
}

#[test]
fn a_log_that_is_shorter_than_reported_is_detected() {
    let mut nodes = three();
    nodes[2] = node(3, 0, &ALL[..2]);
    assert_eq!(names(&violated(&nodes)), [REACHES, IMMUTABLE]);
    nodes[0] = node(1, 0, &ALL[..2]);
    let violated = violated(&nodes);
    assert_eq!(names(&violated), [REACHES, IMMUTABLE, COMPLETE, DURABLE]);
    assert!(violated[3].1.contains("nodes 1, 3: its log ends at 2"), "{}", violated[3].1);
}

#[test]
fn a_missing_log_is_no_violation() {
    let mut nodes = three();
    nodes.pop();
    nodes[1].is_mending = true;
    let report = checked(&nodes, &COMMITTED);
    assert!(!report.is_violated(), "{}", report.text());
    assert_eq!(report.not_checked[0].what, [DURABLE]);
}
