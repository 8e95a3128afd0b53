//! Tests that each invariant of the quorum model can fail: see [`crate::negative_control`].

use stateright::Model;

use super::configurations::{CATCHING_UP, DAMAGED, NO_FAULTS, PREVOTE, RECONFIG, SNAPSHOT};
use super::record::{Record, Run};
use super::state::State;
use super::{Bounds, Delivery, QuorumModel, describe, properties};
use crate::Mutated;
use crate::negative_control::{
    Check, assert_detects_in, assert_misses, finds_violation, in_model, negative_controls,
};
use kraft_model::log::Log;
use kraft_model::{Bug, Epoch};

/// As small as possible: a test needs only one violation.
const SMALL: Bounds = Bounds { records: 0, ..NO_FAULTS };

fn with_bug<const N: usize>(bug: Bug, bounds: Bounds) -> QuorumModel<N> {
    QuorumModel::new(Bounds { rules: Mutated::with(bug), ..bounds })
}

const TWO_CANDIDATES: Bounds = Bounds { epochs: 1, delivery: Delivery::InOrder, ..SMALL };
const TWO_RECORDS: Bounds = Bounds { records: 2, checks_electability: true, ..NO_FAULTS };
const LAGGING: Bounds = Bounds { timeouts: 3, peers_gone: 1, candidates: 0b101, ..SNAPSHOT };

fn by_bug(invariant: &'static str, bug: Bug, bounds: Bounds) {
    in_model(invariant, with_bug::<3>(bug, bounds));
}

fn by_bug_of_four(invariant: &'static str, bug: Bug, bounds: Bounds) {
    in_model(invariant, with_bug::<4>(bug, bounds));
}

negative_controls! {
    properties::invariants::<3>(&EVERYTHING).into_iter().map(|it| it.name);

    two_leaders_of_one_epoch_are_detected:
        describe::ONE_LEADER => by_bug(Bug::VoteTwice, TWO_CANDIDATES),
    a_changed_vote_is_detected: describe::ONE_VOTE => by_bug(Bug::VoteTwice, TWO_CANDIDATES),
    a_falling_high_watermark_is_detected: describe::HIGH_WATERMARK => by_bug(Bug::HwFalls, SMALL),
    a_violation_that_a_machine_reports_is_detected: describe::NO_VIOLATION =>
        by_bug(Bug::HwFromDivergence, Bounds { epochs: 3, timeouts: 3, ..SMALL }),
    logs_that_differ_within_an_epoch_are_detected:
        describe::LOGS_MATCH => by_bug(Bug::MajorityIsHalf, TWO_CANDIDATES),
    epochs_that_fall_along_a_log_are_detected: describe::EPOCHS_ASCEND => append_falling_epochs(),
    a_leader_without_a_committed_record_is_detected:
        describe::COMPLETE => by_bug(Bug::SkipLogUpToDate, SMALL),
    a_changed_committed_record_is_detected:
        describe::IMMUTABLE => by_bug(Bug::HwBeyondOwnEnd, Bounds { epochs: 1, ..NO_FAULTS }),
    a_commit_on_too_few_disks_is_detected:
        describe::DURABLE => by_bug(Bug::CommitOnNack, NO_FAULTS),
    an_election_against_a_followed_leader_is_detected: describe::STABLE =>
        by_bug(Bug::PrevoteUnderLiveLeader, Bounds { records: 0, partitions: 0, ..PREVOTE }),
    a_majority_that_cannot_elect_a_leader_is_detected:
        describe::ELECTABLE => by_bug(Bug::CompareLogMemberwise, TWO_RECORDS),
    a_follower_that_never_catches_up_is_detected:
        describe::CATCHES_UP => by_bug(Bug::TruncateToLeadersEnd, CATCHING_UP),
    a_snapshot_with_other_records_is_detected: describe::SNAPSHOT_RECORDS =>
        by_bug(Bug::SkipLogUpToDate, Bounds { crashes: 0, epochs: 2, ..SNAPSHOT }),
    a_log_that_begins_after_its_snapshot_is_detected:
        describe::COVERED => by_bug(Bug::SnapshotOffByOne, Bounds { crashes: 0, ..SNAPSHOT }),
    a_leader_that_loads_a_snapshot_is_detected: describe::LEADER_LOADS =>
        by_bug(Bug::SkipLogUpToDate, Bounds { crashes: 0, epochs: 2, records: 0, ..LAGGING }),
    a_node_with_other_voters_than_its_log_is_detected: describe::VOTERS_FOLLOW =>
        by_bug_of_four(Bug::VotersOnCommit, Bounds { adds: 0, ..RECONFIG }),
    two_uncommitted_voter_sets_are_detected: describe::ONE_UNCOMMITTED =>
        by_bug_of_four(Bug::TwoUncommittedVoterSets, Bounds { adds: 0, removes: 2, ..RECONFIG }),
}

fn append_falling_epochs(invariant: &'static str) {
    let model = QuorumModel::<3>::new(SMALL);
    let mut state = model.init_states()[0];
    let falling = [Record::data(Epoch(2), 1), Record::data(Epoch(1), 2)];
    state.nodes[1].log.append(falling.into_iter().fold(Run::default(), |mut run, record| {
        run.push(record);
        run
    }));
    assert_detects_in(&model, &state, invariant);
}

/// Checks the leaders of older epochs by mistake, and not those of newer ones.
fn complete_with_epochs_swapped(_: &QuorumModel<3>, state: &State<3>) -> bool {
    let committed = state.history.committed();
    state.nodes.iter().all(|node| {
        let older = node.packed.epoch() < committed.epoch;
        let log = node.log.full_log();
        !node.packed.is_leader() || !older || log.as_slice().starts_with(committed.log)
    })
}

#[test]
fn a_check_that_compares_epochs_the_wrong_way_round_finds_nothing() {
    let model = || with_bug::<3>(Bug::SkipLogUpToDate, SMALL);
    assert_misses(model(), describe::COMPLETE, Check::Weakened(complete_with_epochs_swapped));
}

/// Whether a majority has the committed records, flushed or not.
fn durable_without_flushing(_: &QuorumModel<3>, state: &State<3>) -> bool {
    let committed = state.history.committed.as_slice();
    let holds = |log: &super::DiskLog| log.full_log().as_slice().starts_with(committed);
    state.nodes.iter().filter(|node| holds(&node.log)).count() * 2 > 3
}

#[test]
fn a_check_that_counts_unflushed_records_misses_what_a_crash_would_lose() {
    let bounds = Bounds { crashes: 1, epochs: 1, timeouts: 1, ..SMALL };
    let model = || with_bug::<3>(Bug::CountUnflushed, bounds);
    assert!(finds_violation(model(), Check::Invariant(describe::DURABLE)));
    let before_the_crash = |model: &QuorumModel<3>, state: &State<3>| {
        state.spent.crashes > 0 || durable_without_flushing(model, state)
    };
    assert!(!finds_violation(model(), Check::Weakened(before_the_crash)));
    assert!(!finds_violation(QuorumModel::<3>::new(bounds), Check::Invariant(describe::DURABLE)));
}

#[test]
fn a_voter_that_does_not_know_of_its_damage_elects_a_leader_without_a_committed_record() {
    let model = QuorumModel { notices_damage: false, ..QuorumModel::<3>::new(DAMAGED) };
    assert!(finds_violation(model, Check::Invariant(describe::COMPLETE)));
}

/// Has all invariants.
const EVERYTHING: Bounds = Bounds {
    snapshots: 1,
    observers: Some(1),
    checks_stability: true,
    checks_electability: true,
    checks_catching_up: true,
    ..NO_FAULTS
};
