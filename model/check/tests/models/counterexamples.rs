//! Counterexamples that the documentation explains.

use kraft_check::{Counterexample, Mutation, SearchLimits, cluster, controller};

fn counterexample(mutations: Vec<Mutation>) -> Counterexample {
    let bug = mutations.into_iter().find(|it| it.bug.name() == "elr-outside-replicas");
    let found = bug.and_then(|bug| (bug.search)(&SearchLimits::default()).violation);
    found.expect("the loss is found")
}

/// `docs/internals/elr.md` has this counterexample.
#[test]
fn a_removed_replica_that_stays_in_the_elr_costs_acknowledged_records() {
    let found = counterexample(controller::mutations());
    assert_eq!(found.property, "no leader misses an acknowledged record");
    let text = found.to_string();
    let page = include_str!("../../../../docs/internals/elr.md");
    for step in &found.steps {
        let first = step.text.lines().next().unwrap_or_default();
        assert!(page.contains(first), "the page lacks '{first}' of\n{text}");
    }
}

#[test]
fn a_removed_replica_in_the_elr_can_lose_an_acknowledged_record() {
    let found = counterexample(cluster::mutations());
    assert_eq!(found.property, "an acknowledged record is on every electable replica");
    let moves = found.steps.iter().filter(|step| step.action == "Reassign");
    assert_eq!(moves.count(), 2, "{found}");
}

#[test]
fn each_model_says_what_it_is_about_and_what_it_checks() {
    for model in kraft_check::models() {
        let about = kraft_check::about(model.name).unwrap_or_default();
        let is_told = about.subject.ends_with('.') && about.first_state.ends_with('.');
        assert!(is_told, "model/check/src/about.txt lacks {}", model.name);
        assert!(!model.subject.invariants().is_empty(), "{}", model.name);
    }
}

#[test]
fn the_verdict_on_a_wrong_step_names_its_condition() {
    let mutations = kraft_check::mutations();
    let bug = mutations.iter().find(|mutation| mutation.bug.name() == "successor-unflushed");
    let found = bug.and_then(|bug| (bug.search)(&SearchLimits::default()).violation);
    assert_eq!(
        found.expect("the step is found").verdict,
        "a step breaks the condition: a follower offers to lead only if those records are durable"
    );
}

#[test]
fn bounds_list_nothing_absent_and_count_one_in_the_singular() {
    let models = kraft_check::models();
    let bounds_of = |name| {
        let model = models.iter().find(|model| model.name == name).expect("it is listed");
        (model.subject.bounds)()
    };
    assert_eq!(
        bounds_of("replica-transaction"),
        "3 brokers, 1 partition, min.insync.replicas 2, 2 records, 3 leader epochs, 1 stop that loses nothing, \
         1 resend, fetches at once, acknowledged from the page cache"
    );
    assert_eq!(
        bounds_of("quorum-reconfig"),
        "3 voters and 1 observer, 1 epoch, 1 timeout, 1 voter added, 1 voter removed; requests at once, \
         responses in order, up to renaming"
    );
}
