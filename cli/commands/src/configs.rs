//! `kraft configs`.

use kraft_admin::requests::configs::{self, Altered, Config};
use kraft_admin::requests::min_isr;
use kraft_admin::requests::preconditions::check_controller;
use kraft_admin::{block_on, config_value};
use kraft_client::ResourceKind;
use kraft_local::target::Target;
use kraft_output::{Failure, OutputArgs, or_dash, table, visible};

/// Describe and alter the configuration of topics, brokers and groups
///
/// JSON: describe: {kind, name, configs: [{name, value, source, read_only, sensitive,
/// without_effect}]}; alter: {kind, name, changed}.
#[derive(Debug, clap::Args)]
pub struct ConfigsArgs {
    #[command(subcommand)]
    command: ConfigsCommand,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum ConfigsCommand {
    /// Show the configuration
    Describe {
        /// The type of the resource
        kind: Kind,
        /// The name of a topic or a group, or a broker's id
        name: String,
        /// Include defaults
        #[arg(long)]
        all: bool,
    },
    /// Change some keys
    Alter {
        /// The type of the resource
        kind: Kind,
        /// The name of a topic or a group, or a broker's id; an empty broker name means all brokers
        name: String,
        /// Set this key; can be given several times
        #[arg(long, value_name = "KEY=VALUE", value_parser = config_value)]
        set: Vec<(String, String)>,
        /// Reset this key to its default
        #[arg(long, value_name = "KEY")]
        delete: Vec<String>,
        /// Only check whether the change is valid
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Kind {
    Topic,
    Broker,
    Group,
}

impl From<Kind> for ResourceKind {
    fn from(kind: Kind) -> ResourceKind {
        match kind {
            Kind::Topic => ResourceKind::Topic,
            Kind::Broker => ResourceKind::Broker,
            Kind::Group => ResourceKind::Group,
        }
    }
}

pub fn run(args: &ConfigsArgs) -> Result<(), Failure> {
    let client = args.target.client()?;
    block_on(async {
        match &args.command {
            ConfigsCommand::Describe { kind, name, all } => {
                let described = configs::describe(&client, (*kind).into(), name, *all).await?;
                args.output.answer(&described, |described| config_table(&described.configs))
            }
            ConfigsCommand::Alter { kind, name, set, delete, dry_run } => {
                let changes = configs::changes(set, delete);
                if changes.is_empty() {
                    return Err(Failure::usage("nothing to change")
                        .next("pass --set KEY=VALUE or --delete KEY"));
                }
                let kind = (*kind).into();
                configs::warn_of_unknown_resets(kind, delete);
                let what = format!("alter the configuration of '{name}'");
                check_controller(&client, &what).await?;
                if kind == ResourceKind::Topic {
                    min_isr::warn_of_change(&client, name, &changes).await;
                }
                let effect = configs::effect(&client, kind, name, &changes).await;
                args.target.before_change(effect, &what, *dry_run)?;
                let altered = configs::alter(&client, kind, name, &changes, *dry_run).await?;
                args.output.answer(&altered, |altered| altered_text(altered, *dry_run))
            }
        }
    })
}

fn altered_text(altered: &Altered, dry_run: bool) -> String {
    let Altered { kind, name, changed, without_effect } = altered;
    let keys = if *changed == 1 { "key" } else { "keys" };
    let how = if dry_run { "could be changed" } else { "changed" };
    let notes = without_effect.iter().map(|(key, why)| format!("\n{key} has no effect: {why}"));
    let name = visible(name);
    format!("{kind} '{name}': {changed} {keys} {how}") + &notes.collect::<String>()
}

/// Keys and values, however they were set.
pub(crate) fn config_table(configs: &[Config]) -> String {
    let rows = configs.iter().map(|Config { entry, without_effect }| {
        let value =
            if entry.sensitive { "(hidden)".to_owned() } else { or_dash(entry.value.as_ref()) };
        let source = match without_effect {
            Some(why) => format!("{}, without effect: {why}", entry.source),
            None => entry.source.to_owned(),
        };
        vec![entry.name.clone(), value, source]
    });
    table(&["key", "value", "source"], rows)
}
