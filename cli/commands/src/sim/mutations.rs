//! `kraft sim --mutate`: with a known bug, some cluster must fail that does not fail without it.

use std::time::Instant;

use kraft_model::Bug;
use kraft_output::{self as output, Failure, grouped, or_dash, table};
use serde::Serialize;

use super::SimArgs;
use super::simulator::Simulator;
use crate::junit::{Body, Suite};

/// The most seeds for a bug that must be found, and for another one.
const SEEDS_TO_FIND: u64 = 3_000;
const SEEDS_TO_SURVIVE: u64 = 600;

/// They break no promise. model/check/results/tables.py has the reasons.
const HARMLESS: [&str; 6] = [
    "drop-end-quorum",
    "add-before-caught-up",
    "removed-leader-leads",
    "unfence-at-once",
    "new-epoch-same-process",
    "bump-on-shrink",
];

/// Only these models are known to find their bugs, by the beginnings of their names.
const ONLY_MODELS: [&str; 23] = [
    "balancer",
    "broker",
    "cleaner",
    "cluster-elr",
    "cluster-neighbour",
    "consumers",
    "controller-many-elrs",
    "damage",
    "group",
    "levels",
    "migration",
    "mirror",
    "outages",
    "quorum-catching-up",
    "replica-deleted-retry",
    "replica-flush-restarts",
    "replica-objection",
    "replica-successor",
    "replica-transaction",
    "schemas",
    "share",
    "streams",
    "transactions",
];

/// The bugs of those models that simulated clusters find too.
const ALSO_SIMULATED: [&str; 3] =
    ["loss-of-whole-broker", "shorter-log-leads", "next-id-from-live-schemas"];

#[derive(Debug, Serialize)]
struct Searched {
    mutation: &'static str,
    fate: &'static str,
    seeds: u64,
    steps: u64,
    seconds: f64,
    seed: Option<u64>,
    property: Option<String>,
    how: Option<String>,
    as_expected: bool,
}

/// Whether simulated clusters must find the bug, or must not. `None`: either result is right.
fn must_be_found(bug: Bug) -> Option<bool> {
    let first = kraft_check::mutations().into_iter().find(|mutation| mutation.bug == bug);
    let is_for_models =
        first.is_some_and(|it| ONLY_MODELS.iter().any(|name| it.model.starts_with(name)));
    let has_expectation = !is_for_models || ALSO_SIMULATED.contains(&bug.name());
    has_expectation.then(|| !HARMLESS.contains(&bug.name()))
}

/// The bug with this name, or for `all` those with an expected result.
pub(super) fn named(name: &str) -> Result<Vec<Bug>, Failure> {
    let all = Bug::ALL.iter().copied();
    let bugs: Vec<Bug> = match name {
        "all" => all.filter(|bug| must_be_found(*bug).is_some()).collect(),
        _ => all.filter(|bug| bug.name() == name).collect(),
    };
    if bugs.is_empty() {
        let names: Vec<_> = Bug::ALL.iter().map(|bug| bug.name()).collect();
        return Err(Failure::usage(format!("there is no mutation '{name}'"))
            .next(format!("they are: {}", names.join(", "))));
    }
    Ok(bugs)
}

pub(super) fn search(args: &SimArgs, simulator: &Simulator, bugs: &[Bug]) -> Result<(), Failure> {
    let results = bugs.iter().map(|bug| search_one(args, simulator, *bug));
    let results = results.collect::<Result<Vec<_>, _>>()?;
    let mut suite = Suite::new("sim");
    for result in &results {
        let text = text(std::slice::from_ref(result));
        let body = match result.as_expected {
            true => Body::Output(text),
            false => Body::Failure { message: format!("it was {}", result.fate), text },
        };
        suite.add(result.mutation, result.seconds, body);
    }
    args.answer(&results, suite, |results| text(results))?;
    if results.iter().all(|it| it.as_expected) { Ok(()) } else { Err(Failure::Violation) }
}

fn search_one(args: &SimArgs, simulator: &Simulator, bug: Bug) -> Result<Searched, Failure> {
    output::notice(&format!("looking for {}", bug.name()));
    let (began, expected) = (Instant::now(), must_be_found(bug));
    let seeds = args.seeds(if expected == Some(true) { SEEDS_TO_FIND } else { SEEDS_TO_SURVIVE });
    let mut failed = Vec::new();
    let mut runs = simulator.run_each(seeds, Some(bug), |run| {
        if run.failure.is_some() && failed.iter().all(|seed| run.seed < *seed) {
            match simulator.run(run.seed, None)?.failure {
                Some(broken) => output::notice(&format!(
                    "seed {} fails without the bug, too: {}",
                    run.seed, broken.property
                )),
                None => failed.push(run.seed),
            }
        }
        Ok(failed.is_empty())
    })?;
    // The result must not depend on which thread was faster.
    let seed = failed.into_iter().min();
    runs.retain(|run| seed.is_none_or(|seed| run.seed <= seed));
    let broken = seed.and_then(|_| runs.last()?.failure.clone());
    let (property, how) = broken.map(|broken| (broken.property, broken.how)).unzip();
    Ok(Searched {
        mutation: bug.name(),
        fate: match expected {
            Some(true) => "to be caught",
            Some(false) => "to survive",
            None => "not for the simulator",
        },
        seeds: runs.len() as u64,
        steps: runs.iter().map(|run| run.steps()).sum(),
        seconds: began.elapsed().as_secs_f64(),
        seed,
        property,
        how,
        as_expected: expected.is_none_or(|expected| expected == seed.is_some()),
    })
}

fn text(results: &[Searched]) -> String {
    let rows = results.iter().map(|it| {
        vec![
            it.mutation.to_owned(),
            it.fate.to_owned(),
            grouped(it.seeds),
            grouped(it.steps),
            format!("{:.1}", it.seconds),
            or_dash(it.seed),
            it.property.as_deref().unwrap_or("holds").to_owned(),
            if it.as_expected { "yes" } else { "NO" }.to_owned(),
        ]
    });
    let header =
        ["mutation", "fate", "seeds", "steps", "seconds", "seed", "verdict", "as expected"];
    table(&header, rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expected(name: &str) -> Option<bool> {
        must_be_found(named(name).expect("a known bug")[0])
    }

    #[test]
    fn a_bug_must_be_found_or_survive_or_is_for_the_models() {
        assert_eq!(expected("vote-twice"), Some(true));
        assert_eq!(HARMLESS.map(expected), [Some(false); 6]);
        assert_eq!(["parked-twice", "stable-is-inclusive"].map(expected), [None; 2]);
    }

    #[test]
    fn exactly_the_bugs_that_clusters_have_shown_must_be_found() {
        let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../model/check/results/proof.md");
        let page = std::fs::read_to_string(page).expect("the page of results");
        for bug in Bug::ALL.iter() {
            let start = format!("| `{}` |", bug.name());
            let row = page.lines().rfind(|row| row.starts_with(&start));
            let was_found = row.is_some_and(|row| row.contains(", seed "));
            assert_eq!(must_be_found(*bug) == Some(true), was_found, "{}", bug.name());
        }
    }
}
