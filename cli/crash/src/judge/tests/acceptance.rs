//! An accepted finding keeps a test green, and nothing else does.

use super::*;

fn losing(scenario: &str) -> Run {
    run_of(scenario, orders("out", 1..10))
}

fn passing(scenario: &str) -> Run {
    run_of(scenario, orders("out", ALL))
}

/// Returns a judge that has accepted what these runs show.
fn accepting(runs: &[Run]) -> Judge {
    let mut judge = by_id(Promise::ExactlyOnce);
    let mut summary = conclusion(&judge, runs);
    judge.criteria.accepted = summary.accept(&judge.criteria, &[]).expect("all is judged");
    assert_eq!(summary.verdict, Verdict::Accepted);
    judge
}

#[test]
fn a_finding_is_known_by_its_scenario_and_its_kind() {
    let judge =
        accepting(&[losing("kill-under-load"), passing("kill-after-commit"), passing("backlog")]);
    for (run, verdict) in [
        (losing("kill-under-load"), Verdict::Accepted),
        (losing("kill-after-commit"), Verdict::Broken),
        (losing("backlog"), Verdict::Broken),
        (losing("kill-before-commit"), Verdict::Broken),
        (killed(orders("out", (1..10).chain([9]))), Verdict::Broken),
    ] {
        assert_eq!(conclusion(&judge, &[run]).verdict, verdict);
    }
}

#[test]
fn a_finding_with_another_cause_is_new() {
    let scenario: Scenario = "call-outage".parse().expect("it exists");
    let (kind, scenarios) = (ViolationKind::LostResults, vec![scenario.clone()]);
    let known = Acceptance { kind, cause: Cause::EarlyCommit, scenarios, by_chance: Vec::new() };
    let covers = |cause| known.covers(&Sighting { scenario: scenario.clone(), kind, cause });
    assert!(covers(Cause::EarlyCommit) && !covers(Cause::IgnoredCallError));
}

#[test]
fn a_finding_has_gone_only_if_its_scenario_has_run() {
    let judge = accepting(&[losing("backlog"), losing("call-outage")]);
    let mut summary = conclusion(&judge, &[passing("backlog")]);
    assert_eq!((summary.verdict, summary.gone.len()), (Verdict::Held, 1));
    let left = summary.accept(&judge.criteria, &judge.criteria.accepted).expect("all is judged");
    assert_eq!(left[0].scenarios, [losing("call-outage").scenario]);
}

#[test]
fn nothing_is_accepted_of_a_test_that_has_not_judged_all_its_scenarios() {
    let judge = by_id(Promise::AtLeastOnce);
    assert!(conclusion(&judge, &[losing("undisturbed")]).accept(&judge.criteria, &[]).is_err());
    let mut summary = conclusion(&judge, &[losing("backlog")]);
    summary.error = Some("a scenario could not be run".to_owned());
    assert!(summary.accept(&judge.criteria, &[]).is_err());
}
