//! `kraft check`: checks the models, and lets them find injected bugs.

mod explanation;
mod explorer;
mod guarantees;
mod junit;
mod list;
mod outcome;
mod replay;
mod run;
mod show;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use explanation::Explanation;
use kraft_check::{Configuration, Mutation, Tier};
use kraft_model::Bug;
use kraft_output::{Context, Failure, OutputArgs, command, warn};
use outcome::Outcome;
use replay::Recorded;
use show::Lines;

/// Check the protocol exhaustively within bounds: all orders of events, with crashes and lost
/// messages
///
/// kraft check --guarantees; kraft check --list; kraft check replica; kraft check --mutate join-below-high-watermark. For the
/// settings of your own topics, see 'kraft durability'. Without names, the output is a table of kraft's
/// guarantees, after the models that have failed.
///
/// JSON: [{model, about, invariants, bounds, tier, mutation, unique, generated, depth, seconds, collision_chance,
/// verdict, reached, missed, violated, rule, trace, actions,
/// first_steps, explanation: {broken_rule, given, first_state, evidence}}]. 'verdict' is holds, violated,
/// vacuous (a required state was not reached) or unfinished. The exit code is 3 if an invariant is
/// violated or a model is vacuous or unfinished; with --mutate if the result for a bug is not the expected one.
#[derive(Debug, clap::Args)]
pub struct CheckArgs {
    /// The models to check, or with --mutate those that must find the bug [default: all of the
    /// tier]
    models: Vec<String>,
    /// List the families of models, or the models and bugs with the given names. JSON has all, with their bounds
    #[arg(long)]
    list: bool,
    /// Print kraft's guarantees with their assumptions, and how to run the proofs. This explores nothing. JSON:
    /// {guarantees: [{statement, proved, bounds, assumptions, function, file, families}], proofs_command}
    #[arg(long, conflicts_with_all = [
        "models", "list", "tier", "details", "states", "threads", "mutate", "report", "report_html", "replay", "explore"
    ])]
    guarantees: bool,
    /// The models to check: quick takes about six minutes on two cores, full up to an hour, deep
    /// many hours [default: quick, and all with --list]
    #[arg(long, value_enum)]
    tier: Option<TierArg>,
    /// Print the bounds, invariants and verdict of each model, as for models that you name
    #[arg(long)]
    details: bool,
    /// Stop a model after about this number of generated states
    #[arg(long, value_name = "STATES")]
    states: Option<usize>,
    /// The number of models that are checked at a time [default: the number of cores]
    #[arg(long)]
    threads: Option<usize>,
    /// Inject one bug into the protocol, or each bug in turn: the checker must find it, unless it
    /// costs only availability
    #[arg(long, value_name = "NAME|all")]
    mutate: Option<String>,
    /// Explore the configurations of --mutate without their bugs: each must hold. 'all' leaves out
    /// those that are listed as models
    #[arg(long, requires = "mutate", conflicts_with = "explore")]
    without_bug: bool,
    /// Also write a report to this file: JUnit XML if the name ends in .xml, otherwise JSON
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Also write one HTML file, with a picture of each counterexample
    #[arg(long, value_name = "FILE", conflicts_with_all = ["list", "explore"])]
    report_html: Option<PathBuf>,
    /// Replay the counterexamples in a JSON report, or those of the named models, instead of searching. The exit code is 0 if all
    /// of them still violate their invariants, otherwise 1
    #[arg(long, value_name = "FILE", conflicts_with_all = ["mutate", "report", "list"])]
    replay: Option<PathBuf>,
    /// Explore the states of one model in a browser instead of checking it. With --replay it begins
    /// at the end of the first counterexample
    #[arg(long, value_name = "ADDRESS", value_parser = explorer::address, conflicts_with_all = ["report", "list"])]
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
    if args.guarantees {
        return args
            .output
            .answer(&guarantees::Listing::of_all(), |_| guarantees::unexplored_text());
    }
    if args.list {
        let bug = args.mutate.iter().filter(|name| *name != "all");
        let names = Vec::from_iter(args.models.iter().chain(bug).cloned());
        let chosen = list::chosen(&names, args.tier.map_or(Tier::Deep, Tier::from))?;
        return args.output.answer(&chosen, |all| {
            match names.is_empty() && args.mutate.is_none() {
                true => list::overview(all),
                false => list::details(all, &names),
            }
        });
    }
    if let Some(file) = &args.replay {
        return replay(args, file);
    }
    let jobs: Vec<run::Job> = match &args.mutate {
        Some(name) if args.without_bug => {
            run::Job::without_bugs(mutations(name, &args.models)?, name == "all")
        }
        Some(name) => mutations(name, &args.models)?.into_iter().map(run::Job::from).collect(),
        None => configurations(args)?.into_iter().map(run::Job::from).collect(),
    };
    if let Some(address) = args.explore {
        return explorer::run(&jobs, address);
    }
    let threads = args.threads.unwrap_or_else(run::cores).max(1);
    let is_whole_tier = args.models.is_empty() && args.mutate.is_none();
    let lines = if is_whole_tier && !args.details { Lines::OfFailures } else { Lines::OfAll };
    let mut outcomes = run::all(&jobs, threads, args.states.unwrap_or(usize::MAX), lines);
    let written = args.report.as_deref().map_or(Ok(()), |path| {
        for (job, outcome) in jobs.iter().zip(&mut outcomes) {
            outcome.first_steps = job.first_steps();
        }
        report(path, &outcomes)
    });
    let explained = outcomes.iter().flat_map(|outcome| &outcome.explanation);
    let written =
        written.and(write_page(args, || explanation::page(&show::summary(&outcomes), explained)));
    // A long search is not lost with its report.
    args.output.answer(&outcomes, |outcomes| match is_whole_tier {
        true => show::tier(outcomes, lines),
        false => show::outcomes(outcomes),
    })?;
    written?;
    if outcomes.iter().all(|outcome| outcome.as_expected) {
        Ok(())
    } else {
        Err(Failure::Violation)
    }
}

fn report(path: &Path, outcomes: &[Outcome]) -> Result<(), Failure> {
    if path.extension().is_some_and(|extension| extension == "html") {
        // Still true: the file has the JSON that this option promises.
        warn("--report writes JSON; --report-html writes a page");
    }
    let text = if path.extension().is_some_and(|extension| extension == "xml") {
        junit::document(outcomes)
    } else {
        serde_json::to_string_pretty(outcomes)
            .map_err(|error| Failure::new("cannot write the report").because(error))?
    };
    std::fs::write(path, text).doing(|| format!("cannot write {}", path.display()))
}

fn write_page(args: &CheckArgs, page: impl FnOnce() -> String) -> Result<(), Failure> {
    let Some(path) = &args.report_html else { return Ok(()) };
    std::fs::write(path, page()).doing(|| format!("cannot write {}", path.display()))
}

fn replay(args: &CheckArgs, file: &Path) -> Result<(), Failure> {
    let recorded = replay::read(file, &args.models)?;
    if let Some(address) = args.explore {
        return replay::explore(&recorded, address);
    }
    let replays: Vec<_> = recorded.into_iter().map(Recorded::replay).collect::<Result<_, _>>()?;
    let explained = || replays.iter().map(|replay| &replay.explanation);
    args.output.answer(&replays, |_| explained().map(Explanation::text).collect())?;
    write_page(args, || explanation::page("", explained()))?;
    match replays.iter().all(|replay| replay.reproduced) {
        true => Ok(()),
        false => Err(Failure::new("a counterexample cannot be reproduced")),
    }
}

/// The named models of any tier, or all models up to the tier.
fn configurations(args: &CheckArgs) -> Result<Vec<Configuration>, Failure> {
    let all = kraft_check::models();
    if let Some(unknown) =
        args.models.iter().find(|name| all.iter().all(|model| model.name != **name))
    {
        if Bug::ALL.iter().any(|bug| bug.name() == unknown) {
            return Err(Failure::usage(format!("there is no model '{unknown}', but such a bug"))
                .next(format!("search for it: {}", command!("kraft check --mutate {}", unknown))));
        }
        return Err(list::unknown(
            "model",
            unknown,
            &Vec::from_iter(all.iter().map(|model| model.name)),
        ));
    }
    let tier = args.tier.map_or(Tier::Quick, Tier::from);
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
            Failure::usage(format!("no model searches for the mutation '{asked}'")).next(format!(
                "simulate clusters with it: {}",
                command!("kraft sim --mutate {}", asked)
            ))
        } else if kraft_check::about(asked).is_some() {
            Failure::usage(format!("there is no mutation '{asked}', but such a model"))
                .next(format!("see its bugs: {}", command!("kraft check --list {}", asked)))
        } else if asked == "all" {
            list::unknown("search for a bug in a model", &models.join(" "), &judges)
        } else {
            list::unknown("mutation", asked, &names)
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
            let text = show::outcomes(&run::all(&jobs, 1, usize::MAX, Lines::OfAll));
            let places = ["The bug breaks", "\nGiven: ", "\nAt first: ", "\n   1  "]
                .map(|part| text.find(part));
            assert!(places[0].is_some() && places.is_sorted(), "{text}");
        }
    }

    #[test]
    fn a_tier_ends_with_the_guarantees_and_names_only_its_failed_models() {
        let mut models = kraft_check::models();
        models.retain(|model| ["cleaner-times", "replica-producer"].contains(&model.name));
        let mut jobs = Vec::from_iter(models.into_iter().map(run::Job::from));
        let text =
            |jobs: &[run::Job], states, lines| show::tier(&run::all(jobs, 1, states, lines), lines);
        let verdict = |text: &str, guarantee: &str| {
            let row = text.lines().find(|line| line.contains(guarantee)).expect(guarantee);
            row.split("  ").next().unwrap_or_default().to_owned()
        };
        let held = text(&jobs, usize::MAX, Lines::OfFailures);
        assert_eq!(verdict(&held, "acks=all"), "holds");
        assert_eq!(verdict(&held, "The quorum has"), "not checked");
        assert!(!held.contains("replica-producer"), "{held}");
        assert!(text(&jobs, usize::MAX, Lines::OfAll).contains("replica-producer"));

        let stopped = text(&jobs, 10, Lines::OfFailures);
        assert_eq!(verdict(&stopped, "acks=all"), "UNFINISHED");
        assert!(stopped.contains("replica-producer"), "{stopped}");

        let bug = mutations("join-below-high-watermark", &[]).expect("a model searches for it");
        jobs.extend(bug.into_iter().map(run::Job::from));
        let failed = text(&jobs, usize::MAX, Lines::OfFailures);
        assert_eq!(verdict(&failed, "acks=all"), "FAILED");
        assert_eq!(verdict(&failed, "Compaction keeps"), "holds");
    }

    #[test]
    fn the_guarantees_are_listed_with_the_way_to_their_proofs() {
        let text = guarantees::unexplored_text();
        for guarantee in kraft_check::GUARANTEES {
            assert!(text.contains(guarantee.statement), "{text}");
            assert!(text.contains(guarantee.assumptions), "{text}");
        }
        assert!(text.contains(".ci/run proofs"), "{text}");
        let json = serde_json::to_value(guarantees::Listing::of_all()).expect("plain types");
        assert_eq!(json["guarantees"][0]["proved"], true);
        assert_eq!(json["proofs_command"], ".ci/run proofs");
    }

    #[test]
    fn a_wrong_step_has_its_condition_in_the_verdict() {
        let searches = mutations("successor-unflushed", &[]).expect("a model searches for the bug");
        let jobs: Vec<_> = searches.into_iter().map(run::Job::from).collect();
        let text = show::outcomes(&run::all(&jobs, 1, usize::MAX, Lines::OfAll));
        assert!(
            text.contains("VIOLATED: a step breaks the condition: a follower offers"),
            "{text}"
        );
        assert!(text.contains("=> violated: a step breaks the condition: a follower"), "{text}");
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
