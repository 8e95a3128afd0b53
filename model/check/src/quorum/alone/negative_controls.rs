//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;
use kraft_model::raft::{Effect, Event, Timer};

use super::config::{CHANGING, ELECTIONS, EVEN, FOLLOWER, LEADING};
use super::events::{ELECTION, hints};
use super::invariants::*;
use super::judged_step;
use super::state::{Input, Step};
use crate::negative_control::{assert_detects_in, by_bug, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&ELECTIONS);

    a_vote_that_does_not_wait_for_the_disk_is_detected: STORED => by_bug(Bug::VoteBeforeDurable, ELECTIONS),
    a_missing_election_timer_is_detected: TIMERS => without_timer(),
    a_second_vote_is_detected: VOTES => by_bug(Bug::VoteTwice, ELECTIONS),
    a_victory_with_half_of_the_votes_is_detected: CAMPAIGNS => by_bug(Bug::MajorityIsHalf, EVEN),
    an_ignored_leader_is_detected: LEADERS => ignores_a_hint(),
    a_fetch_before_the_flush_is_detected: COPIES => by_bug(Bug::CountUnflushed, FOLLOWER),
    an_acknowledgement_by_another_log_is_detected: FETCHES => by_bug(Bug::CommitOnNack, LEADING),
    a_commit_without_a_record_of_the_epoch_is_detected: COMMITS => by_bug(Bug::HwAtEpochStart, LEADING),
    a_removed_leader_that_stays_is_detected: CHANGES => by_bug(Bug::RemovedLeaderLeads, CHANGING),
    a_vote_of_an_earlier_epoch_is_detected: DESCRIBED => by_bug(Bug::StaleVoteCounts, ELECTIONS),
}

/// The follower asks for pre-votes, but its timer is lost.
fn without_timer(invariant: &'static str) {
    let (before, input) = (ELECTIONS.initial(), Input::Event(Event::Timeout(Timer::Fetch)));
    let (mut after, effects) = judged_step(&ELECTIONS, &before, &input);
    assert!(effects.contains(&Effect::SetTimer(ELECTION)));
    after.known.timers.stop(ELECTION);
    after.findings =
        judge(&Step { before: &before, input: &input, effects: &effects, after: &after });
    assert_detects_in(&ELECTIONS, &after, invariant);
}

/// The node stays as it is when it hears of the next epoch.
fn ignores_a_hint(invariant: &'static str) {
    let (before, mut inputs) = (FOLLOWER.initial(), Vec::new());
    hints(&before, &mut inputs);
    let (input, mut after) = (inputs.last().expect("a hint"), before.clone());
    after.findings = judge(&Step { before: &before, input, effects: &[], after: &before });
    assert_detects_in(&FOLLOWER, &after, invariant);
}
