//! Tests that each invariant of the probes can fail: see [`crate::negative_control`].

use kraft_model::Bug;
use kraft_model::log::Log;
use kraft_model::raft::Timer;

use crate::Mutated;
use crate::negative_control::{in_model, in_state, negative_controls};
use crate::quorum::configurations::{PROBED, PROBED_VOTERS};
use crate::quorum::describe::{CHANGES, LIMITS, REQUESTS, RESPONSES, TIMERS};
use crate::quorum::{Bounds, QuorumModel};

fn by_bug(invariant: &'static str, bug: Bug, bounds: Bounds) {
    in_model(invariant, QuorumModel::<3>::probed(Bounds { rules: Mutated::with(bug), ..bounds }));
}

negative_controls! {
    super::invariants::<3>().map(|it| it.name);

    a_timer_of_another_role_is_detected: TIMERS =>
        in_state(QuorumModel::<3>::probed(PROBED), |state| state.nodes[0].timers.set(Timer::Fetch)),
    a_change_before_the_first_commit_is_detected:
        CHANGES => by_bug(Bug::ReconfigureBeforeCommit, PROBED_VOTERS),
    a_vote_in_the_name_of_a_lost_disk_is_detected:
        REQUESTS => by_bug(Bug::VoterWithoutDirectory, PROBED),
    a_commit_by_a_diverging_leader_is_detected: RESPONSES => by_bug(Bug::HwFromDivergence, PROBED),
    a_log_without_its_beginning_is_detected: LIMITS => in_state(
        QuorumModel::<3>::probed(PROBED),
        |state| state.nodes[0].log.restart_at(kraft_model::Offset(1))
    ),
}
