//! `kraft export` and `kraft apply`.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use kraft_admin::block_on;
use kraft_admin::declared::{self, Change, Declaration, Difference, Observed, Part, Step};
use kraft_admin::pattern::Pattern;
use kraft_admin::requests::acls::permits_changing_acls;
use kraft_admin::requests::preconditions::check_controller;
use kraft_client::Client;
use kraft_local::target::{Effect, Target};
use kraft_output::{Failure, Format, OutputArgs, counted, line, notice, visible};
use serde_json::{Value, json};

use crate::moving::MoveArgs;

/// A broker learns of a change a moment after the controller. The command waits at most so long for that.
const METADATA_LAG: Duration = Duration::from_secs(2);
const METADATA_POLL: Duration = Duration::from_millis(50);
/// So many names are shown of each part that only the cluster has.
const SHOWN_NAMES: usize = 3;

/// Print the topics, their settings, the ACLs and the quotas of a cluster as YAML, for 'kraft apply'
///
/// What you may not read is named in a warning and in a comment. Internal topics are left out.
///
/// JSON: {topics: [{name, partitions, replication_factor, config}], acls, quotas}, which 'kraft apply' reads, too.
#[derive(Debug, clap::Args)]
pub struct ExportArgs {
    /// Only some of: topics,acls,quotas
    #[arg(long, value_name = "PARTS", value_delimiter = ',', value_parser = part)]
    only: Vec<Part>,
    /// Only the topics whose whole names match this regular expression, such as 'shop\..*'
    #[arg(long, value_name = "PATTERN")]
    topics: Option<String>,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

/// Make the topics, their settings, the ACLs and the quotas of a cluster those of a file
///
/// It shows the differences, and checks all of them before it makes any. What only the cluster has stays, unless
/// --delete names it. 'kraft export' prints such a file.
///
/// JSON: {changes: [{action, what, made}], undeclared: [{part, name}]}; 'action' is create, alter or delete.
#[derive(Debug, clap::Args)]
pub struct ApplyArgs {
    /// Files in YAML or JSON, which add up; - is standard input
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Only compare. The exit code is 3 if there is something to change
    #[arg(long, conflicts_with = "dry_run")]
    check: bool,
    /// Delete what the files lack, of some of: topics,settings,acls,quotas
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
    let pattern = args.topics.as_deref().map(Pattern::new).transpose();
    let pattern = pattern.map_err(|why| Failure::usage("cannot use --topics").because(why))?;
    let is_wanted = |name: &str| pattern.as_ref().is_none_or(|pattern| pattern.matches(name));
    let parts = if args.only.is_empty() { &Part::ALL } else { &args.only[..] };
    let Observed { declaration, gaps } =
        block_on(declared::export(&args.target.client()?, parts, &is_wanted))?;
    let mut comments = String::new();
    for gap in gaps {
        notice(&format!("warning: {gap}"));
        comments += &format!("# {}\n", visible(&gap));
    }
    let answer = declaration.to_json();
    if pattern.is_some() && answer["topics"] == json!([]) {
        notice("warning: --topics matches the whole name of no topic");
    }
    args.output.answer(&answer, |_| format!("{comments}{}", declaration.to_yaml()))
}

pub fn apply(args: &ApplyArgs) -> Result<(), Failure> {
    let wanted = Declaration::read(&args.files)?;
    let client = args.target.client()?;
    block_on(async {
        let difference = Difference::of(&client, &wanted, &args.delete).await?;
        let steps = &difference.steps;
        if args.output.output == Format::Table {
            // Output that nobody reads (`| head`) must not end the command as if all were done.
            let _ = lines_of(&difference).iter().try_for_each(|text| line(&visible(text)));
        }
        difference.warn_of_typing_errors(&client, &wanted).await;
        difference.doubts.iter().for_each(|doubt| notice(&format!("warning: {doubt}")));
        let mut made = Vec::new();
        let result = match steps.len() {
            0 => Ok(()),
            _ if args.check => Err(Failure::Violation),
            _ => carry_out(args, &client, steps, &mut made).await,
        };
        if result.is_ok() && !made.is_empty() {
            settle(args, &client, &wanted).await;
        }
        let shown = args.output.answer(&json_of(&difference, &made), |_| {
            conclusion(args, steps, &made, result.is_ok())
        });
        result.and(shown)
    })
}

async fn carry_out(
    args: &ApplyArgs,
    client: &Client,
    steps: &[Step],
    made: &mut Vec<bool>,
) -> Result<(), Failure> {
    check_controller(client, "apply the file").await?;
    declared::check(client, steps, args.moving.is_throttled()).await?;
    for step in steps {
        if let Change::RemoveAcl(acl) = &step.change
            && permits_changing_acls(acl)
        {
            notice(&visible(&format!(
                "warning: {} loses an ACL that lets it change ACLs",
                acl.entry.principal
            )));
        }
    }
    let effect = Effect::destroys_if(steps.iter().any(|step| step.change.may_destroy()));
    args.target.before_change(
        effect,
        &format!("make {}", counted(steps.len(), "change")),
        args.moving.dry_run,
    )?;
    if args.moving.dry_run {
        return Ok(());
    }
    declared::make(client, steps, made, async |plan| args.moving.carry_out(client, plan).await)
        .await
}

/// Waits until the broker shows the changes, so that the next command sees them.
async fn settle(args: &ApplyArgs, client: &Client, wanted: &Declaration) {
    let began = Instant::now();
    // The changes may have taken the permission to look.
    while let Ok(left) = Difference::of(client, wanted, &args.delete).await
        && let Some(step) = left.steps.first()
    {
        if began.elapsed() > METADATA_LAG {
            return notice(&format!(
                "warning: the cluster has accepted this, but does not show it yet: {}",
                step.text
            ));
        }
        tokio::time::sleep(METADATA_POLL).await;
    }
}

fn line_of(step: &Step) -> String {
    format!("{:6} {}", step.change.action(), step.text)
}

fn lines_of(difference: &Difference) -> Vec<String> {
    let mut lines = Vec::from_iter(difference.steps.iter().map(line_of));
    for part in Part::ALL {
        let mut names = Vec::from_iter(
            difference
                .undeclared
                .iter()
                .filter(|(of, _)| *of == part)
                .map(|(_, name)| name.clone()),
        );
        if let more @ 1.. = names.len().saturating_sub(SHOWN_NAMES) {
            names.splice(SHOWN_NAMES.., [format!("and {more} more")]);
        }
        if !names.is_empty() {
            lines.push(format!(
                "only in the cluster, and kept without --delete {}: {}",
                part.name(),
                names.join("; ")
            ));
        }
    }
    lines
}

fn conclusion(args: &ApplyArgs, steps: &[Step], made: &[bool], has_succeeded: bool) -> String {
    let changes = counted(steps.len(), "change");
    if steps.is_empty() {
        "nothing to change".to_owned()
    } else if args.check {
        format!("{changes} needed")
    } else if has_succeeded {
        format!("{changes} {}", if args.moving.dry_run { "could be made" } else { "made" })
    } else {
        let done = Vec::from_iter(steps.iter().zip(made).filter(|(_, is_made)| **is_made));
        let list = String::from_iter(
            done.iter().map(|(step, _)| format!("\n  {}", visible(&line_of(step)))),
        );
        format!("{} of {changes} made{list}", done.len())
    }
}

fn json_of(difference: &Difference, made: &[bool]) -> Value {
    let changes = difference.steps.iter().enumerate().map(|(index, step)| {
        json!({ "action": step.change.action(), "what": step.text, "made": made.get(index) == Some(&true) })
    });
    let undeclared = difference
        .undeclared
        .iter()
        .map(|(part, name)| json!({ "part": part.name(), "name": name }));
    json!({ "changes": Vec::from_iter(changes), "undeclared": Vec::from_iter(undeclared) })
}
