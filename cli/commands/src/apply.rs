//! `kraft export` and `kraft apply`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use kraft_admin::declared::{
    self, Declaration, Difference, Doubts, Exported, Kept, Observed, Outcome, Part, Run, Step,
    Surroundings,
};
use kraft_admin::pattern::Pattern;
use kraft_admin::requests::preconditions::check_controller;
use kraft_admin::signals::Signals;
use kraft_admin::system::System;
use kraft_admin::{block_on, protection};
use kraft_client::Client;
use kraft_local::target::{Effect, Target};
use kraft_output::{Failure, Format, OutputArgs, Waivers, counted, line, notice, visible, warn};
use serde_json::{Value, json};

use crate::moving::MoveArgs;

/// So many names are shown of each part that only the cluster has.
const SHOWN_NAMES: usize = 3;

/// Print the topics, their settings, the ACLs and the quotas of a cluster as YAML, for 'kraft apply'
///
/// If you may not read a part, a comment names it, and the exit code is 1. Internal topics are left out.
///
/// JSON: {topics: [{name, partitions, replication_factor, config}], acls, quotas, owns}, which 'kraft apply' reads, too.
#[derive(Debug, clap::Args)]
pub struct ExportArgs {
    /// Only some of: topics,acls,quotas
    #[arg(long, value_name = "PARTS", value_delimiter = ',', value_parser = part)]
    only: Vec<Part>,
    /// Only the topics whose whole names match this regular expression, such as 'shop\..*'. The file
    /// then owns only these, so that 'kraft apply --delete topics' leaves the others
    #[arg(long, value_name = "PATTERN")]
    topics: Option<String>,
    #[command(flatten)]
    waivers: Waivers,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

/// Make the topics, their settings, the ACLs and the quotas of a cluster match a file
///
/// It shows the differences, and checks all of them before it makes any. What only the cluster has stays, unless
/// --delete names it and the file owns it. At a terminal it asks for each deletion. Without one it needs --yes,
/// unless the file has 'owns:' and no typing error, unfilled template or lockout is suspected. 'kraft export' prints such a file.
///
/// JSON: {changes: [{action, what, made, outcome}], undeclared: [{part, name, kept}]}; 'action' is create, alter or
/// delete; 'outcome' is made, not-made, declined or unknown; 'kept' is without-delete, not-owned or of-tool.
#[derive(Debug, clap::Args)]
pub struct ApplyArgs {
    /// Files in YAML or JSON, as 'kraft export' prints them or with Strimzi's KafkaTopic, or directories of them.
    /// They add up; - is standard input
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Only compare. The exit code is 3 if there is something to change, and 1 if not all can be compared
    #[arg(long, conflicts_with = "dry_run")]
    check: bool,
    #[command(flatten)]
    waivers: Waivers,
    /// Delete the items that the files own but do not list. Kinds: topics,settings,acls,quotas
    #[arg(long, value_name = "PARTS", value_delimiter = ',', value_parser = part)]
    delete: Vec<Part>,
    #[command(flatten)]
    moving: MoveArgs,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

fn part(text: &str) -> Result<Part, String> {
    let found = Part::ALL.into_iter().find(|part| part.name() == text);
    found.ok_or_else(|| format!("expected some of {}", Part::ALL.map(Part::name).join(",")))
}

pub fn export(args: &ExportArgs) -> Result<(), Failure> {
    if args.only.contains(&Part::Settings) {
        return Err(
            Failure::usage("settings are exported with their topics").next("pass --only topics")
        );
    }
    let parts = if args.only.is_empty() { &Part::ALL } else { &args.only[..] };
    let pattern = args.topics.as_deref();
    let checked = pattern.map(Pattern::new).transpose();
    checked.map_err(|why| Failure::usage("cannot use --topics").because(why))?;
    let Exported { declaration, gaps } =
        block_on(declared::export(&args.target.client()?, parts, pattern))?;
    if let Some(start) = pattern.and_then(|pattern| pattern.strip_suffix(".*"))
        && start.ends_with(char::is_alphanumeric)
    {
        // Still true: the file has the expression, and owns what that matches.
        warn(format!(
            "--topics is a regular expression, so the file also owns '{start}x'. \
             For the names that begin with '{start}.', pass '{start}\\..*'"
        ));
    }
    let comments = String::from_iter(gaps.iter().map(|gap| format!("# {}\n", visible(&gap.what))));
    let answer = declaration.to_json();
    let shown = args.output.answer(&answer, |_| format!("{comments}{}", declaration.to_yaml()));
    args.waivers.require(gaps, "the export is incomplete").and(shown)
}

pub fn apply(args: &ApplyArgs) -> Result<(), Failure> {
    let wanted = Declaration::read(&args.files)?;
    wanted.check_deletable(&args.delete)?;
    let client = args.target.client()?;
    block_on(async {
        let system = System::of(&client).await?;
        let present = Observed::of(&client, &system, &wanted, &args.delete).await?;
        if let Some(blind_spot) = present.blind_spot().filter(|_| !args.check) {
            // Still true: the topic counts as missing, and a creation that the brokers refuse is an error.
            warn(blind_spot);
        }
        let difference = Difference::between(&wanted, &present, &args.delete)?;
        if args.output.output == Format::Table {
            // Output that nobody reads (`| head`) must not end the command as if all were done.
            let _ = lines_of(args, &difference).iter().try_for_each(|text| line(&visible(text)));
        }
        let surroundings = Surroundings::of(&client, &present, &difference.steps).await;
        let doubts = Doubts::of(&wanted, &present, &surroundings, &difference.steps);
        doubts.print();
        let run = Run::new(&client, &system, &wanted, &args.delete, &difference.steps);
        let result = match difference.steps.len() {
            _ if args.check => {
                let is_known =
                    |step: &Step| !step.change.topic().is_some_and(|name| present.is_hidden(name));
                let judgement = args
                    .waivers
                    .judge(difference.steps.iter().any(is_known), present.gaps(&wanted));
                judgement.conclude("cannot compare the file with the cluster")
            }
            0 => Ok(()),
            _ => carry_out(args, &client, &wanted, &run, &doubts).await,
        };
        let unlisted = present.unlisted.clone().filter(|_| result.is_ok() && !args.check);
        let all_listed = args.waivers.require(unlisted, "topics may be left to delete");
        let outcomes = run.outcomes();
        let shown = args.output.answer(&json_of(&difference, &outcomes), |_| {
            if outcomes.is_empty() && (result.is_err() || all_listed.is_err()) {
                return "no difference is known".to_owned();
            }
            conclusion(args, &outcomes, result.is_ok())
        });
        result.and(all_listed).and(shown)
    })
}

async fn carry_out(
    args: &ApplyArgs,
    client: &Client,
    wanted: &Declaration,
    run: &Run<'_>,
    doubts: &Doubts,
) -> Result<(), Failure> {
    check_controller(client, "apply the file").await?;
    run.check(args.moving.is_throttled()).await?;
    let (steps, has_yes) = (run.steps(), protection::has_consent());
    if !has_yes && !protection::can_ask() {
        doubts.stop_deletions(&steps)?;
    }
    let effect = Effect::destroys_if(steps.iter().any(|step| step.change.may_destroy()));
    let what = format!("make {}", counted(steps.len(), "change"));
    args.target.before_change(effect, &what, args.moving.dry_run)?;
    if args.moving.dry_run {
        return Ok(());
    }
    if !has_yes && !protection::can_ask() {
        Doubts::demand_boundary(wanted, &steps)?;
    } else if !has_yes {
        ask_for_deletions(run, doubts)?;
        // New replicas may count on a setting that now stays.
        if run.steps().len() < steps.len() {
            run.check(args.moving.is_throttled()).await?;
        }
    }
    let mut signals = Signals::catch()?;
    let mut exit_code = None;
    let interrupted_twice = async {
        exit_code = Some(signals.next().await);
        run.stop();
        notice("waiting for the requests in flight; a second Ctrl-C ends that");
        signals.next().await
    };
    let result = tokio::select! {
        biased;
        result = run.make(async |plan| args.moving.carry_out(client, plan).await) => result,
        _ = interrupted_twice => Err(Failure::new("apply was interrupted")),
    };
    match (result, exit_code) {
        (Ok(()), _) => run.settle().await,
        (Err(failure), None) => return Err(failure),
        (Err(failure), Some(code)) => {
            failure.exit();
            return Err(Failure::Command(code));
        }
    }
    Ok(())
}

fn ask_for_deletions(run: &Run<'_>, doubts: &Doubts) -> Result<(), Failure> {
    let mut agrees_to_all = false;
    run.choose(&mut |step| {
        while !agrees_to_all && doubts.takes_away(step) {
            let question = format!("{} {}? [y/N/all/quit]", step.change.action(), step.text);
            match protection::ask(&question)?.as_str() {
                "y" | "yes" => break,
                "" | "n" | "no" => return Ok(false),
                "a" | "all" => agrees_to_all = true,
                "q" | "quit" => {
                    return Err(Failure::new("nothing is changed").because("the answer was 'quit'"));
                }
                _ => notice("answer y to make this change, n to leave it out, all for this and all others, or quit"),
            }
        }
        Ok(true)
    })
}

fn line_of(step: &Step) -> String {
    format!("{:6} {}", step.change.action(), step.text)
}

fn lines_of(args: &ApplyArgs, difference: &Difference) -> Vec<String> {
    let mut lines = Vec::from_iter(difference.steps.iter().map(line_of));
    for part in Part::ALL {
        let mut by_reason: BTreeMap<Kept, Vec<&str>> = BTreeMap::new();
        for (_, name, kept) in difference.undeclared.iter().filter(|(of, ..)| *of == part) {
            by_reason.entry(*kept).or_default().push(name);
        }
        for (kept, names) in by_reason {
            let reason = match kept {
                Kept::WithoutDelete => format!("without --delete {}", part.name()),
                // What belongs to others is of interest only to whom might expect its deletion.
                _ if !args.delete.contains(&part) => continue,
                Kept::NotOwned => "because the file does not own it".to_owned(),
                Kept::OfTool(tool) => format!("as a topic of {tool}, unless 'owns:' names it"),
            };
            let mut shown = names[..names.len().min(SHOWN_NAMES)].join("; ");
            if let more @ 1.. = names.len().saturating_sub(SHOWN_NAMES) {
                shown += &format!("; and {more} more");
            }
            lines.push(format!("only in the cluster, and kept {reason}: {shown}"));
        }
    }
    lines
}

fn conclusion(args: &ApplyArgs, outcomes: &[(&Step, Outcome)], has_succeeded: bool) -> String {
    let changes = counted(outcomes.len(), "change");
    let listed = |wanted: Outcome| {
        let steps = outcomes.iter().filter(|(_, outcome)| *outcome == wanted);
        Vec::from_iter(steps.map(|(step, _)| format!("\n  {}", visible(&line_of(step)))))
    };
    let (made, unknown) = (listed(Outcome::Made), listed(Outcome::Unknown));
    if outcomes.is_empty() {
        "nothing to change".to_owned()
    } else if args.check {
        format!("{changes} needed")
    } else if has_succeeded && args.moving.dry_run {
        format!("{changes} could be made")
    } else if made.len() == outcomes.len() {
        format!("{changes} made")
    } else {
        let mut text = format!("{} of {changes} made{}", made.len(), made.concat());
        if !unknown.is_empty() {
            text += &format!(
                "\n{} may be made, or made in part; 'kraft apply --check' tells{}",
                counted(unknown.len(), "other change"),
                unknown.concat()
            );
        }
        text
    }
}

fn json_of(difference: &Difference, outcomes: &[(&Step, Outcome)]) -> Value {
    let changes = outcomes.iter().map(|(step, outcome)| {
        let name = match outcome {
            Outcome::NotMade => "not-made",
            Outcome::Declined => "declined",
            Outcome::Unknown => "unknown",
            Outcome::Made => "made",
        };
        let made = *outcome == Outcome::Made;
        json!({ "action": step.change.action(), "what": step.text, "made": made, "outcome": name })
    });
    let undeclared = difference.undeclared.iter().map(|(part, name, kept)| {
        let kept = match kept {
            Kept::WithoutDelete => "without-delete",
            Kept::NotOwned => "not-owned",
            Kept::OfTool(_) => "of-tool",
        };
        json!({ "part": part.name(), "name": name, "kept": kept })
    });
    json!({ "changes": Vec::from_iter(changes), "undeclared": Vec::from_iter(undeclared) })
}
