//! `kafka-configs`.

mod clients;
mod resources;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;

use clap::{ArgAction, ArgMatches, ValueEnum};
use kraft_admin::block_on;
use kraft_client::Client;
use kraft_model::collect::CollectByInsert;
use kraft_output::{Failure, line, visible};

use super::connect::Cluster;
use super::fault::{Fault, said};
use super::properties::Properties;
use super::words::parse_with_places;

/// Kafka's kafka-configs, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-configs")]
#[group(id = "action", required = true, multiple = false)]
struct Args {
    /// Show the configuration of entities
    #[arg(long, group = "action")]
    describe: bool,
    /// Change the configuration of an entity
    #[arg(long, group = "action")]
    alter: bool,
    /// The type of the entity. Together, users and clients mean the clients of a user
    #[arg(long, value_name = "TYPE")]
    entity_type: Vec<Kind>,
    /// The name or id of the entity, one for each --entity-type
    #[arg(long, value_name = "NAME")]
    entity_name: Vec<String>,
    /// Instead of a name: all brokers, users, clients or ips
    #[arg(long, num_args = 0, action = ArgAction::Append, default_missing_value = "")]
    entity_default: Vec<String>,
    #[command(flatten)]
    short: ShortForms,
    /// The keys to set: KEY=VALUE,KEY=[VALUE,VALUE]
    #[arg(long, conflicts_with = "describe")]
    add_config: Option<String>,
    /// A file of properties to add
    #[arg(long, value_name = "FILE", conflicts_with = "add_config")]
    add_config_file: Option<PathBuf>,
    /// The keys to reset to their defaults, comma-separated
    #[arg(long, value_name = "KEY", value_delimiter = ',', conflicts_with = "describe")]
    delete_config: Vec<String>,
    /// Include the keys that the entity has not set itself
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    cluster: Cluster,
}

/// Each stands for a type with a name.
#[derive(Debug, clap::Args)]
#[group(conflicts_with_all = ["entity_type", "entity_name", "entity_default"])]
struct ShortForms {
    /// The entity is this topic
    #[arg(long, value_name = "NAME")]
    topic: Option<String>,
    /// The entity is this client id
    #[arg(long, value_name = "ID")]
    client: Option<String>,
    /// The entity is this user
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// The entity is this broker
    #[arg(long, value_name = "ID")]
    broker: Option<String>,
    /// The entity is the log levels of this broker
    #[arg(long, value_name = "ID")]
    broker_logger: Option<String>,
    /// The entity is this IP address
    #[arg(long)]
    ip: Option<String>,
    /// The entity is this subscription to client metrics
    #[arg(long, value_name = "NAME")]
    client_metrics: Option<String>,
    /// The entity is this group
    #[arg(long, value_name = "ID")]
    group: Option<String>,
    /// The entity is the default of all client ids
    #[arg(long)]
    client_defaults: bool,
    /// The entity is the default of all users
    #[arg(long)]
    user_defaults: bool,
    /// The entity is the default of all brokers
    #[arg(long)]
    broker_defaults: bool,
    /// The entity is the default of all IP addresses
    #[arg(long)]
    ip_defaults: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Kind {
    Topics,
    Brokers,
    BrokerLoggers,
    Groups,
    ClientMetrics,
    Users,
    Clients,
    Ips,
}

impl Kind {
    fn plural(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    fn singular(self) -> String {
        self.plural().trim_end_matches('s').to_owned()
    }

    fn has_quotas(self) -> bool {
        matches!(self, Kind::Users | Kind::Clients | Kind::Ips)
    }
}

/// A type and its name, which is empty for the default. `None`: all of that type.
type Part = (Kind, Option<String>);

struct Changes {
    set: BTreeMap<String, String>,
    delete: Vec<String>,
}

pub(crate) fn run(words: &[OsString]) -> Result<(), Failure> {
    let (args, places) = parse_with_places::<Args>(words)?;
    let entity = args.entity(&places)?;
    let changes = if args.alter { Some(args.changes()?) } else { None };
    let client = args.cluster.client()?;
    block_on(async {
        let (kind, name) = &entity[0];
        Ok(match changes {
            Some(changes) => alter(&client, &entity, &changes).await,
            None if kind.has_quotas() => clients::describe(&client, &entity).await,
            None => resources::describe(&client, *kind, name.as_deref(), args.all).await,
        }?)
    })
}

async fn alter(client: &Client, entity: &[Part], changes: &Changes) -> Result<(), Fault> {
    let (kind, name) = (entity[0].0, entity[0].1.as_deref().unwrap_or_default());
    match kind.has_quotas() {
        true => clients::alter(client, entity, changes).await?,
        false => resources::alter(client, kind, name, changes).await?,
    }
    Ok(line(&match name {
        "" => format!("Completed updating default config for {} in the cluster.", kind.plural()),
        _ => format!("Completed updating config for {} {}.", kind.singular(), visible(name)),
    })?)
}

impl Args {
    /// One part, or a user and a client.
    fn entity(&self, places: &ArgMatches) -> Result<Vec<Part>, Fault> {
        let places = |option| places.indices_of(option).into_iter().flatten();
        let defaults = places("entity_default").zip(&self.entity_default);
        let names: BTreeMap<_, _> =
            places("entity_name").zip(&self.entity_name).chain(defaults).collect_by_insert();
        let mut names = names.into_values().cloned();
        let mut parts: Vec<Part> =
            self.entity_type.iter().map(|kind| (*kind, names.next())).collect();
        parts.extend(self.short.parts());
        let has = |kind| parts.iter().any(|part| part.0 == kind);
        if parts.is_empty() || names.next().is_some() {
            return said(
                "pass --entity-type TYPE for each --entity-name, or a short form like --topic NAME",
            );
        }
        if parts.len() > 1 && !(parts.len() == 2 && has(Kind::Users) && has(Kind::Clients)) {
            return said("only the entity types users and clients go together");
        }
        for (kind, name) in &parts {
            let (has_default, plural) =
                (kind.has_quotas() || *kind == Kind::Brokers, kind.plural());
            match name.as_deref() {
                Some("") if !has_default => {
                    return said(format!("{plural} have no --entity-default"));
                }
                None if self.alter || *kind == Kind::BrokerLoggers => {
                    return said(format!("which of the {plural}? Pass --entity-name"));
                }
                _ => {}
            }
        }
        Ok(parts)
    }

    fn changes(&self) -> Result<Changes, Fault> {
        if self.add_config.is_none()
            && self.add_config_file.is_none()
            && self.delete_config.is_empty()
        {
            return said("--alter needs --add-config, --add-config-file or --delete-config");
        }
        let mut set = Properties::of(self.add_config_file.as_deref(), &[])?.0;
        for setting in
            self.add_config.iter().flat_map(|text| split(text, ',')).filter(|it| !it.is_empty())
        {
            let [key, value] = split(setting, '=')[..] else {
                return said(
                    "--add-config takes KEY=VALUE,KEY=VALUE; put a value with ',' or '=' in brackets",
                );
            };
            set.insert(key.trim().to_owned(), value.replace(['[', ']'], "").trim().to_owned());
        }
        let is_legal = |letter: char| letter.is_ascii_alphanumeric() || "$._-".contains(letter);
        if let Some(key) = set.keys().find(|key| !key.chars().all(is_legal)) {
            return said(format!("Invalid character found for config key: {key}"));
        }
        Ok(Changes {
            set,
            delete: self.delete_config.iter().map(|key| key.trim().to_owned()).collect(),
        })
    }
}

impl ShortForms {
    fn parts(&self) -> impl Iterator<Item = Part> {
        let default = |is_set: bool| is_set.then(String::new);
        let all = [
            (Kind::Topics, self.topic.clone()),
            (Kind::Clients, self.client.clone()),
            (Kind::Users, self.user.clone()),
            (Kind::Brokers, self.broker.clone()),
            (Kind::BrokerLoggers, self.broker_logger.clone()),
            (Kind::Ips, self.ip.clone()),
            (Kind::ClientMetrics, self.client_metrics.clone()),
            (Kind::Groups, self.group.clone()),
            (Kind::Clients, default(self.client_defaults)),
            (Kind::Users, default(self.user_defaults)),
            (Kind::Brokers, default(self.broker_defaults)),
            (Kind::Ips, default(self.ip_defaults)),
        ];
        all.into_iter().filter(|(_, name)| name.is_some())
    }
}

/// Splits at each `border` that is in no brackets.
fn split(text: &str, border: char) -> Vec<&str> {
    let mut is_inside = false;
    let is_border = |letter: char| {
        is_inside = (is_inside || letter == '[') && letter != ']';
        letter == border && !is_inside
    };
    text.split(is_border).collect()
}
