//! A saved counterexample can be replayed.

use kraft_check::{End, Mutation, SearchLimits, mutations};
use kraft_model::Bug;

fn mutation() -> Mutation {
    let found = mutations().into_iter().find(|it| it.bug == Bug::JoinBelowHighWatermark);
    found.expect("a model searches for the bug")
}

#[test]
fn a_counterexample_violates_the_same_invariant_again() {
    let found = (mutation().search)(&SearchLimits::default()).violation.expect("the bug is found");
    let actions: Vec<_> = found.steps.iter().map(|step| step.action.clone()).collect();
    let again = (mutation().subject.replay)(&actions);
    assert_eq!(again.steps, found.steps);
    assert_eq!(again.end, End::Violated { property: found.property, rule: found.rule });
    // The path of a page names the initial state and each step by its index.
    let indices = again.page.rsplit("/#/steps/").next().unwrap_or_default().split('/');
    assert_eq!(indices.count(), actions.len() + 1);

    let shorter = (mutation().subject.replay)(&actions[..actions.len() - 1]);
    assert_eq!(shorter.end, End::Holds);
}

#[test]
fn an_impossible_step_ends_the_replay() {
    let lost = (mutation().subject.replay)(&["NoSuchAction".to_owned()]);
    assert_eq!((lost.steps.len(), lost.end), (0, End::Impossible));
}
