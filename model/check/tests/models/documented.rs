//! Checks that a model holds, and that it has as many states as model/check/results/proof.md says.

use kraft_check::{Outcome, Tier, first_difference, models};

/// `model/check/results/tables.py` writes both from the reports of `kraft check`: the number of states of each model,
/// and its first steps in numbers.
const PAGE: &str = include_str!("../../results/proof.md");
const FIRST_STEPS: &str = include_str!("../../results/first-steps.txt");

/// All invariants hold in all states within the bounds, every witness is met, and the number of states is
/// that of the page. So a change in the machines' behaviour is noticed even if it violates no invariant.
#[track_caller]
pub fn holds(outcome: &Outcome) {
    if let Some(found) = &outcome.violation {
        panic!("{found}");
    }
    assert!(outcome.complete, "{outcome:?}");
    assert!(outcome.holds(), "some conditions are never met: {:?}", outcome.reached);
    let states = documented(outcome.model, &outcome.bounds);
    let states = states.unwrap_or_else(|| panic!("results/proof.md lacks {outcome:?}"));
    assert!(
        outcome.unique_states == states,
        "{}: {} states instead of {states}. A machine behaves differently than when results/proof.md was \
         written, and no invariant has noticed. {}. Treat this as a bug until you can say which decision has \
         changed, and why that is right (docs/internals/recipes.md, \"Changing a protocol rule\")",
        outcome.model,
        outcome.unique_states,
        changed_behaviour(outcome.model)
    );
}

/// The first step of the model that is different from the documented one.
fn changed_behaviour(name: &str) -> String {
    let models = models();
    let Some(model) = models.iter().find(|model| model.name == name) else {
        return format!("{name} is not in the list of models");
    };
    let now = (model.subject.first_steps)();
    let before: Vec<&str> = documented_steps(name).skip(1).collect();
    let difference =
        first_difference(&before, &now).map(|it| format!("The first difference is in {it}"));
    difference.unwrap_or_else(|| format!("The first {} steps are as before", now.len()))
}

/// The model's part of the file: a title with the number of states, and a line for each step.
fn documented_steps(model: &str) -> impl Iterator<Item = &'static str> {
    let title = format!("{model}: ");
    let part = FIRST_STEPS.split("\n\n").find(|part| part.starts_with(&title));
    part.unwrap_or_default().lines()
}

/// The states of the table's row for this model with these bounds.
fn documented(model: &str, bounds: &str) -> Option<usize> {
    let rows = PAGE.lines().map(|line| line.split(" | ").collect::<Vec<_>>());
    let mut found = rows.filter(|row| {
        row.first() == Some(&&*format!("| `{model}`"))
            && row.last().is_some_and(|last| last.trim_end_matches(" |") == bounds)
    });
    found.next()?.get(2)?.replace(',', "").parse().ok()
}

#[test]
fn the_page_is_read() {
    let bounds = "3 voters, 2 epochs, 1 record, 2 timeouts, 1 partition; requests at once, \
                  responses in order, up to renaming";
    assert!(documented("quorum-prevote", bounds).is_some_and(|states| states > 10_000));
    assert_eq!(documented("quorum-prevote", "others"), None);
}

/// Otherwise the message of [`holds`] would compare with other machines than those of the page.
#[test]
fn the_first_steps_are_as_old_as_the_page() {
    for model in models().iter().filter(|model| model.tier == Tier::Quick) {
        let states = documented(model.name, &(model.subject.bounds)());
        let title = documented_steps(model.name).next().unwrap_or_default();
        let counted = title.split([' ', ',']).filter(|word| word.parse::<u32>().is_ok());
        let counted = counted.collect::<String>().parse().ok();
        assert!(states.is_some(), "results/proof.md lacks {}", model.name);
        assert_eq!(counted, states, "first-steps.txt is not of proof.md: {}", model.name);
    }
    let same = changed_behaviour("cluster-fresh");
    assert!(same.ends_with("steps are as before"), "{same}");
}
