//! The abstract quorum has as many states as its specification, and finds known bugs.

use kraft_check::quorum_abstract::{Bounds, QuorumAbstract};
use kraft_check::{Mutated, counterexample, explore};
use kraft_model::Bug;

fn model(epochs: u8, records: u8, bug: Option<Bug>) -> QuorumAbstract<3> {
    QuorumAbstract::new(Bounds { epochs, records, rules: Mutated { bug, ..Mutated::SHIPPED } })
}

/// `tla/quorum_counts.py` compares this number with TLC's. Here it is checked without Java.
#[test]
fn the_abstract_quorum_holds_and_has_the_states_of_its_specification() {
    let outcome = explore(&model(1, 1, None));
    assert!(outcome.holds(), "{outcome:?}");
    assert_eq!(outcome.unique_states, 130_667);
}

#[test]
fn the_abstract_quorum_finds_known_bugs() {
    for (bug, epochs) in
        [(Bug::SkipLogUpToDate, 2), (Bug::VoteTwice, 1), (Bug::IgnoreDivergence, 2)]
    {
        assert!(counterexample(&model(epochs, 0, Some(bug))).is_some(), "{bug:?}");
    }
}
