//! `kraft features`.

use kraft_admin::requests::features::{self, Change, Row};
use kraft_admin::requests::preconditions::check_controller;
use kraft_admin::{block_on, key_value};
use kraft_local::target::{Action, Target};
use kraft_model::metadata::{FeatureUpdate, FormatLevel};
use kraft_output::{Failure, OutputArgs, list, or_dash, table};

/// Show and change the levels of features; raise the format level after an upgrade
///
/// JSON: describe: [{name, level, min, max, old_brokers}]; upgrade, downgrade: [{name, from, to}].
#[derive(Debug, clap::Args)]
pub struct FeaturesArgs {
    #[command(subcommand)]
    command: FeaturesCommand,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum FeaturesCommand {
    /// Show each feature's level, the levels that the brokers support, and the brokers of older releases
    #[command(visible_alias = "list")]
    Describe,
    /// Raise features. After a new format level (kraft.format), older releases cannot run the cluster
    Upgrade {
        /// The features with their new levels. By default kraft.format rises to the newest level
        #[arg(value_name = "FEATURE=LEVEL", value_parser = level)]
        levels: Vec<(String, i16)>,
        /// Only check whether it is possible
        #[arg(long)]
        dry_run: bool,
    },
    /// Lower features, such as transaction.version=1
    Downgrade {
        /// The features with their new levels
        #[arg(required = true, value_name = "FEATURE=LEVEL", value_parser = level)]
        levels: Vec<(String, i16)>,
        /// Only check whether it is possible
        #[arg(long)]
        dry_run: bool,
    },
}

fn level(text: &str) -> Result<(String, i16), String> {
    let (name, level) = key_value(text)?;
    let number = level.parse().ok().filter(|level| *level >= 0);
    let wrong = || format!("'{level}' is not a level: 'kraft features describe' shows the numbers");
    Ok((name, number.ok_or_else(wrong)?))
}

pub fn run(args: &FeaturesArgs) -> Result<(), Failure> {
    let client = args.target.client()?;
    let (levels, is_dry_run, is_downgrade) = match &args.command {
        FeaturesCommand::Describe => {
            let rows = block_on(features::describe(&client))?;
            return args.output.answer(&rows, |rows| feature_table(rows));
        }
        FeaturesCommand::Upgrade { levels, dry_run } => (levels, *dry_run, false),
        FeaturesCommand::Downgrade { levels, dry_run } => (levels, *dry_run, true),
    };
    let mut updates: Vec<FeatureUpdate> = Vec::new();
    for (name, level) in levels.iter().cloned() {
        if updates.iter().any(|update| update.name == name) {
            return Err(Failure::usage(format!("{name} is named twice")));
        }
        updates.push(FeatureUpdate { name, level, is_downgrade });
    }
    let changes = block_on(async {
        if updates.is_empty() {
            let newest = features::newest_format(&client).await?;
            hint_at_newer_level(&newest);
            updates.push(newest);
        }
        let levels = Vec::from_iter(
            updates.iter().map(|update| format!("{}={}", update.name, update.level)),
        );
        let what = format!("set {}", levels.join(", "));
        check_controller(&client, &what).await?;
        let changes = features::update(&client, &updates, true).await?;
        let is_new_level = changes.iter().any(|change| change.from != change.to);
        args.target.before_change(Action::SetFeature { is_new_level }, &what, is_dry_run)?;
        if is_dry_run || !is_new_level {
            return Ok(changes);
        }
        features::update(&client, &updates, false).await
    })?;
    args.output.answer(&changes, |changes| {
        changes.iter().map(|change| sentence(change, is_dry_run)).collect::<Vec<_>>().join("\n")
    })
}

fn hint_at_newer_level(FeatureUpdate { level, .. }: &FeatureUpdate) {
    if FormatLevel(*level) < FormatLevel::NEWEST {
        eprintln!(
            "note: no broker offers more than level {level}, and this program knows level {}. \
             Upgrade the nodes; those that cannot log in to each other say so in their logs.",
            FormatLevel::NEWEST
        );
    }
}

fn sentence(Change { name, from, to }: &Change, is_dry_run: bool) -> String {
    let verb = if to > from { "raised" } else { "lowered" };
    match (from == to, is_dry_run) {
        (true, _) => format!("{name} is at level {to} already"),
        (false, true) => format!("{name} can be {verb} from level {from} to {to}"),
        (false, false) => format!("{name} was {verb} from level {from} to {to}"),
    }
}

fn feature_table(rows: &[Row]) -> String {
    let cells = |row: &Row| {
        let old = or_dash((!row.old_brokers.is_empty()).then(|| list(&row.old_brokers)));
        vec![row.name.clone(), row.level.to_string(), format!("{} to {}", row.min, row.max), old]
    };
    table(&["feature", "level", "supported", "old brokers"], rows.iter().map(cells))
}
