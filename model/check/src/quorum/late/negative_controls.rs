//! Tests that each invariant about changes of the voters can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::config::{one_leader, successor};
use crate::Mutated;
use crate::negative_control::{in_model, in_state, negative_controls};
use crate::quorum::describe::{CONFIRMED, COUNTED, ELECTED, REMOVED, STEPWISE};
use crate::quorum::record::Record;
use crate::quorum::{Action, Bounds, QuorumModel};

fn by_bug(invariant: &'static str, bug: Bug, model: QuorumModel<3>) {
    let bounds = Bounds { rules: Mutated::with(bug), ..model.bounds };
    in_model(invariant, QuorumModel::<3>::with_slow_links(bounds, model.slow_links));
}

negative_controls! {
    super::invariants::invariants::<3>().map(|invariant| invariant.name);

    a_change_before_the_first_commit_is_detected:
        STEPWISE => by_bug(Bug::ReconfigureBeforeCommit, successor()),
    a_leader_without_a_majority_is_detected: ELECTED => by_bug(Bug::MajorityIsHalf, one_leader()),
    a_diverged_log_that_counts_is_detected: COUNTED => by_bug(Bug::CommitOnNack, successor()),
    a_removed_leader_that_stays_is_detected:
        REMOVED => by_bug(Bug::RemovedLeaderLeads, one_leader()),
    a_confirmed_change_that_is_lost_is_detected: CONFIRMED => commit_another_record(),
}

/// Another record is committed at the offset of the leader's change.
fn commit_another_record(invariant: &'static str) {
    let model = one_leader();
    in_state(invariant, model.clone(), |state| {
        model.bounds.prologue.iter().for_each(|&given| model.apply(state, given));
        state.history.committed.push(Record::data(state.nodes[0].packed.epoch(), 0));
        model.apply(state, Action::Remove { at: 0, voter: 1 });
    });
}
