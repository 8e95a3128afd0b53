//! `kraft check`: checks the models, and lets them find injected bugs.

mod explorer;
mod junit;
mod outcome;
mod replay;
mod run;
mod show;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use kraft_check::{Configuration, Expected, Mutation, Tier};
use kraft_model::Bug;
use kraft_output::{Context, Failure, OutputArgs, table};
use outcome::Outcome;
use replay::Recorded;
use serde::Serialize;

/// Check the protocol exhaustively within bounds: all orders of events, with crashes and lost
/// messages
///
/// JSON: [{model, bounds, tier, mutation, unique, generated, depth, seconds, collision_chance,
/// verdict, reached, missed, violated, rule, trace, actions, first_steps}]. 'verdict' is holds, violated,
/// vacuous (a required state was not reached) or unfinished. The exit code is 3 if an invariant is
/// violated or a model is vacuous or unfinished; with --mutate if the result for a bug is not the expected one.
#[derive(Debug, clap::Args)]
pub struct CheckArgs {
    /// The models to check, or with --mutate those that must find the bug [default: all of the
    /// tier]
    models: Vec<String>,
    /// List the models and the mutations with their bounds
    #[arg(long)]
    list: bool,
    /// The models to check: quick takes about six minutes on two cores, full up to an hour, deep
    /// many hours
    #[arg(long, value_enum, default_value_t = TierArg::Quick)]
    tier: TierArg,
    /// Stop a model after about this number of generated states
    #[arg(long, value_name = "STATES")]
    states: Option<usize>,
    /// The number of models that are checked at a time [default: the number of cores]
    #[arg(long)]
    threads: Option<usize>,
    /// Inject one bug into the protocol, or each bug in turn: the checker must find it
    #[arg(long, value_name = "NAME|all")]
    mutate: Option<String>,
    /// Also write a report to this file: JUnit XML if the name ends in .xml, otherwise JSON
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Replay the counterexamples in a JSON report instead of searching. The exit code is 0 if all
    /// of them still violate their invariants, otherwise 1
    #[arg(long, value_name = "FILE", conflicts_with_all = ["models", "mutate", "report", "list"])]
    replay: Option<PathBuf>,
    /// Explore the states of one model in a browser instead of checking it. With --replay it begins
    /// at the end of the counterexample
    #[arg(long, value_name = "ADDRESS", conflicts_with_all = ["report", "list"])]
    explore: Option<SocketAddr>,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
enum TierArg {
    Quick,
    Full,
    Deep,
}

impl From<TierArg> for Tier {
    fn from(tier: TierArg) -> Tier {
        match tier {
            TierArg::Quick => Tier::Quick,
            TierArg::Full => Tier::Full,
            TierArg::Deep => Tier::Deep,
        }
    }
}

pub fn run(args: &CheckArgs) -> Result<(), Failure> {
    if args.list {
        return args.output.answer(&list(), |all| list_table(all));
    }
    if let Some(file) = &args.replay {
        return replay(args, file);
    }
    let jobs: Vec<run::Job> = match &args.mutate {
        Some(name) => mutations(name, &args.models)?.into_iter().map(run::Job::from).collect(),
        None => configurations(args)?.into_iter().map(run::Job::from).collect(),
    };
    if let Some(address) = args.explore {
        return explorer::run(&jobs, address);
    }
    let threads = args.threads.unwrap_or_else(run::cores).max(1);
    let mut outcomes = run::all(&jobs, threads, args.states.unwrap_or(usize::MAX));
    let written = args.report.as_deref().map_or(Ok(()), |path| {
        for (job, outcome) in jobs.iter().zip(&mut outcomes) {
            outcome.first_steps = job.first_steps();
        }
        report(path, &outcomes)
    });
    // A long search is not lost with its report.
    args.output.answer(&outcomes, |outcomes| show::outcomes(outcomes))?;
    written?;
    if outcomes.iter().all(|outcome| outcome.as_expected) {
        Ok(())
    } else {
        Err(Failure::Violation)
    }
}

fn report(path: &Path, outcomes: &[Outcome]) -> Result<(), Failure> {
    let text = if path.extension().is_some_and(|extension| extension == "xml") {
        junit::document(outcomes)
    } else {
        serde_json::to_string_pretty(outcomes)
            .map_err(|error| Failure::new("cannot write the report").because(error))?
    };
    std::fs::write(path, text).doing(|| format!("cannot write {}", path.display()))
}

fn replay(args: &CheckArgs, file: &Path) -> Result<(), Failure> {
    let recorded = replay::read(file)?;
    if let Some(address) = args.explore {
        return replay::explore(&recorded, address);
    }
    let replays: Vec<_> = recorded.into_iter().map(Recorded::replay).collect::<Result<_, _>>()?;
    args.output.answer(&replays, |replays| show::replays(replays))?;
    match replays.iter().all(|replay| replay.reproduced) {
        true => Ok(()),
        false => Err(Failure::new("a counterexample cannot be reproduced")),
    }
}

#[derive(Clone, Debug, Serialize)]
struct Listed {
    name: &'static str,
    kind: String,
    judge: &'static str,
    bounds: String,
}

fn list() -> Vec<Listed> {
    let models = kraft_check::models().into_iter().map(|model| Listed {
        name: model.name,
        kind: format!("model, {}", model.tier.name()),
        judge: model.name,
        bounds: (model.subject.bounds)(),
    });
    let mutations = kraft_check::mutations().into_iter().map(|mutation| Listed {
        name: mutation.bug.name(),
        kind: match mutation.expected {
            Expected::Killed => "mutation, must be found".to_owned(),
            Expected::Survives => "mutation, violates nothing".to_owned(),
        },
        judge: mutation.model,
        bounds: (mutation.subject.bounds)(),
    });
    models.chain(mutations).collect()
}

fn list_table(all: &[Listed]) -> String {
    let row = |it: &Listed| {
        vec![it.name.to_owned(), it.kind.clone(), it.judge.to_owned(), it.bounds.clone()]
    };
    table(&["name", "kind", "model", "bounds"], all.iter().map(row))
}

/// The named models of any tier, or all models up to the tier.
fn configurations(args: &CheckArgs) -> Result<Vec<Configuration>, Failure> {
    let all = kraft_check::models();
    if let Some(unknown) =
        args.models.iter().find(|name| all.iter().all(|model| model.name != **name))
    {
        let names: Vec<_> = all.iter().map(|model| model.name).collect();
        return Err(Failure::usage(format!("there is no model '{unknown}'"))
            .next(format!("they are: {}", names.join(", "))));
    }
    let tier = Tier::from(args.tier);
    let is_wanted = |model: &Configuration| match args.models.is_empty() {
        true => model.tier <= tier,
        false => args.models.iter().any(|name| name == model.name),
    };
    Ok(all.into_iter().filter(is_wanted).collect())
}

/// The named mutation, or all, with the models that search for it. `models` selects some of these.
fn mutations(asked: &str, models: &[String]) -> Result<Vec<Mutation>, Failure> {
    let all = kraft_check::mutations();
    let is_searched =
        |it: &Mutation| models.is_empty() || models.iter().any(|name| name == it.model);
    let is_asked = |it: &Mutation| asked == "all" || it.bug.name() == asked;
    let chosen: Vec<_> = all.iter().filter(|it| is_asked(it) && is_searched(it)).copied().collect();
    if chosen.is_empty() {
        let judges: Vec<_> = all.iter().filter(|it| is_asked(it)).map(|it| it.model).collect();
        let names: Vec<_> = all.iter().map(|it| it.bug.name()).collect();
        return Err(if !judges.is_empty() && asked != "all" {
            Failure::usage(format!("these models do not search for the mutation '{asked}'"))
                .next(format!("name none, or one of: {}", judges.join(", ")))
        } else if Bug::ALL.iter().any(|bug| bug.name() == asked) {
            Failure::usage(format!("no model searches for the mutation '{asked}'"))
                .next(format!("simulate clusters with it: kraft sim --mutate {asked}"))
        } else {
            Failure::usage(format!("there is no mutation '{asked}' for these models"))
                .next(format!("they are: {}", names.join(", ")))
        });
    }
    Ok(chosen)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mutation_is_chosen_by_its_name() {
        let count = |name: &str, models: &[String]| mutations(name, models).ok().map(|it| it.len());
        assert_eq!(count("vote-twice", &[]), Some(1));
        assert_eq!(count("all", &[]), Some(kraft_check::mutations().len()));
        assert_eq!(count("no-such", &[]), None);
        assert_eq!(count("vote-twice", &["quorum".to_owned()]), Some(1));
        assert_eq!(count("vote-twice", &["controller".to_owned()]), None);
    }

    #[test]
    fn a_counterexample_begins_with_the_given_steps_of_its_model() {
        for bug in ["successor-unflushed", "deletion-hides-rollback"] {
            let searches = mutations(bug, &[]).expect("a model searches for the bug");
            let jobs: Vec<_> = searches.into_iter().map(run::Job::from).collect();
            let trace = run::all(&jobs, 1, usize::MAX).remove(0).trace;
            let given: Vec<_> = trace.iter().map(|step| step.starts_with("(given) ")).collect();
            assert!(given[0] && !given[1..].contains(&true), "{trace:?}");
        }
    }

    #[test]
    fn each_model_searches_for_a_bug_only_once() {
        let mut all: Vec<_> =
            kraft_check::mutations().iter().map(|it| (it.bug.name(), it.model)).collect();
        let count = all.len();
        all.sort_unstable();
        all.dedup();
        assert_eq!(all.len(), count);
    }

    #[test]
    fn model_names_are_unique() {
        let mut names: Vec<_> = kraft_check::models().iter().map(|model| model.name).collect();
        let count = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), count);
    }
}
