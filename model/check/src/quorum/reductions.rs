//! Tests that the reductions hide nothing: they visit the same small bounds with and without each.

use std::collections::BTreeSet;

use stateright::Model;

use super::configurations::NO_FAULTS;
use super::state::{History, State};
use super::turn::Turn;
use super::{Bounds, Delivery, QuorumModel, Reductions};
use crate::{Mutated, SearchLimits, explore, search_within};
use kraft_model::Bug;

const SMALL: Bounds = Bounds { epochs: 1, records: 0, ..NO_FAULTS };

/// A crash while requests and responses are in flight.
const CRASH: Bounds = Bounds { crashes: 1, timeouts: 1, delivery: Delivery::InOrder, ..SMALL };

fn with(reductions: Reductions, bounds: Bounds) -> QuorumModel<3> {
    QuorumModel::new(Bounds { reductions, ..bounds })
}

/// Every state within the bounds.
fn visit(model: &QuorumModel<3>) -> BTreeSet<State<3>> {
    let mut seen: BTreeSet<_> = model.init_states().into_iter().collect();
    let mut waiting: Vec<_> = seen.iter().copied().collect();
    let mut actions = Vec::new();
    while let Some(state) = waiting.pop() {
        model.actions(&state, &mut actions);
        let next = actions.drain(..).filter_map(|action| model.next_state(&state, action));
        let next = next.filter(|state| model.within_boundary(state));
        waiting.extend(next.filter(|&state| seen.insert(state)));
    }
    seen
}

fn every_renaming() -> impl Iterator<Item = [usize; 3]> {
    [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]].into_iter()
}

#[test]
fn a_renaming_takes_reachable_states_to_reachable_ones_and_one_of_each_is_visited() {
    let bounds = Bounds { epochs: 2, records: 1, ..SMALL };
    let all = visit(&with(Reductions { symmetry: false, ..Reductions::ALL }, bounds));
    let mut representatives = BTreeSet::new();
    for state in &all {
        let representative = state.representative();
        representatives.insert(representative);
        for places in every_renaming() {
            let renamed = state.renamed(&places);
            assert!(all.contains(&renamed), "{state:?} as {places:?}");
            assert_eq!(renamed.representative(), representative, "{state:?} as {places:?}");
        }
    }
    let visited = explore(&with(Reductions::ALL, bounds)).unique_states;
    assert_eq!(visited, representatives.len());
    assert!(all.len() > 5 * visited, "{} states, {visited} of them different", all.len());
}

#[test]
fn ignored_responses_change_nothing() {
    let bounds = Bounds { epochs: 2, ..SMALL };
    let few = Reductions { symmetry: false, ..Reductions::ALL };
    let reduced = with(few, bounds);
    let all = visit(&with(Reductions { ignored_responses: false, ..few }, bounds));
    let reduced_states = all.iter().map(|state| {
        let mut state = *state;
        Turn::new(&mut state, &reduced).drop_ignored_responses();
        state
    });
    let reduced_states: BTreeSet<_> = reduced_states.collect();
    assert!(reduced_states.len() < all.len());
    let visited = visit(&reduced);
    let missing = reduced_states.symmetric_difference(&visited).next();
    assert!(missing.is_none(), "{} and {}: {missing:?}", reduced_states.len(), visited.len());
}

#[test]
fn events_during_a_write_have_the_same_effect_before_or_after_it() {
    let few = Reductions { symmetry: false, ..Reductions::ALL };
    let at_rest = |reductions| -> BTreeSet<_> {
        let all = visit(&with(reductions, CRASH)).into_iter();
        all.filter(|state| state.nodes.iter().all(|node| node.file.pending.is_none())).collect()
    };
    let excluding = at_rest(few);
    let interleaved = at_rest(Reductions { atomic_stores: false, ..few });
    assert!(excluding.is_subset(&interleaved));
    let missing: Vec<_> = interleaved.difference(&excluding).take(1).collect();
    assert!(missing.is_empty(), "{} and {}: {missing:?}", excluding.len(), interleaved.len());
}

#[test]
fn a_slow_disk_changes_no_history_without_a_later_crash() {
    let no_crash = Bounds { crashes: 0, ..CRASH };
    let few = Reductions { symmetry: false, ..Reductions::ALL };
    let histories = |reductions| -> BTreeSet<History> {
        visit(&with(reductions, no_crash)).into_iter().map(|state| state.history).collect()
    };
    let quick = histories(few);
    assert!(quick == histories(Reductions { immediate_flushes: false, ..few }));
    assert!(quick.len() > 5, "{}", quick.len());
}

#[test]
fn the_same_bugs_are_found_without_any_reduction() {
    let two_epochs = Bounds { epochs: 2, ..SMALL };
    let two_candidates = Bounds { delivery: Delivery::InOrder, ..SMALL };
    let cases = [
        (None, SMALL),
        (Some(Bug::SkipLogUpToDate), two_epochs),
        (Some(Bug::CommitOnNack), Bounds { records: 1, ..two_epochs }),
        (Some(Bug::PrevoteIsVote), two_epochs),
        (Some(Bug::MajorityIsHalf), SMALL),
        (Some(Bug::VoteTwice), two_candidates),
        (Some(Bug::VoteBeforeDurable), Bounds { crashes: 1, ..two_candidates }),
    ];
    for (bug, bounds) in cases {
        let bounds = Bounds { rules: Mutated { bug, ..Mutated::SHIPPED }, ..bounds };
        let violated = |reductions| {
            let found = search_within(&with(reductions, bounds), &SearchLimits::default());
            assert!(found.complete || found.violation.is_some());
            found.violation.map(|it| it.property)
        };
        assert_eq!(violated(Reductions::ALL).is_some(), bug.is_some(), "{bug:?}");
        assert_eq!(violated(Reductions::NONE).is_some(), bug.is_some(), "{bug:?}");
    }
}
