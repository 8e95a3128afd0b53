//! `kafka-configs`.

use kraft_client::{ResourceKind, ScramMechanism, Secret};

use super::cluster::Cluster;
use crate::admin::configs::{self, changes};
use crate::admin::users::{self, ITERATIONS};
use crate::commands::{block_on, key_value};
use crate::output::{line, or_dash};
use crate::report::Failure;

/// Kafka's kafka-configs, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-configs")]
#[group(id = "action", required = true, multiple = false)]
pub struct Args {
    #[arg(long, group = "action")]
    describe: bool,
    #[arg(long, group = "action")]
    alter: bool,
    /// topics, brokers or users
    #[arg(long, value_name = "TYPE")]
    entity_type: Option<String>,
    #[arg(long, value_name = "NAME")]
    entity_name: Option<String>,
    /// All brokers
    #[arg(long)]
    entity_default: bool,
    #[arg(long, value_name = "NAME")]
    topic: Option<String>,
    #[arg(long, value_name = "ID")]
    broker: Option<String>,
    /// KEY=VALUE,KEY=[VALUE,VALUE]
    #[arg(long)]
    add_config: Option<String>,
    #[arg(long, value_name = "KEY", value_delimiter = ',')]
    delete_config: Vec<String>,
    /// Include defaults
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    cluster: Cluster,
}

impl Args {
    pub fn run(&self) -> Result<(), Failure> {
        if self.entity_type.as_deref() == Some("users") {
            return self.run_for_users();
        }
        let (kind, name) = self.entity()?;
        let kind_name = if kind == ResourceKind::Topic { "topic" } else { "broker" };
        let client = self.cluster.client()?;
        block_on(async {
            if self.alter {
                let set = settings(self.add_config.as_deref().unwrap_or_default())?;
                let changes = changes(&set, &self.delete_config);
                configs::alter(&client, kind, &name, &changes, false).await?;
                return line(&format!("Completed updating config for {kind_name} {name}."));
            }
            let found = configs::describe(&client, kind, &name, self.all).await?;
            let which = if self.all { "All" } else { "Dynamic" };
            line(&format!("{which} configs for {kind_name} {name} are:"))?;
            let shown = found.configs.iter().map(|config| &config.entry);
            let mut shown = shown.filter(|it| self.all || it.source.starts_with("dynamic"));
            shown.try_for_each(|entry| {
                let value = or_dash(entry.value.as_ref());
                line(&format!("  {}={value} sensitive={}", entry.name, entry.sensitive))
            })
        })
    }

    /// Passwords of users, `SCRAM-SHA-512=[iterations=8192,password=SECRET]`.
    fn run_for_users(&self) -> Result<(), Failure> {
        let client = self.cluster.client()?;
        let name = self.entity_name.as_deref();
        block_on(async {
            if !self.alter {
                let users = users::list(&client, name).await?;
                return users.iter().try_for_each(|user| {
                    let configs = user.mechanisms.iter().map(|mechanism| {
                        format!("{}=iterations={}", mechanism.name, mechanism.iterations)
                    });
                    let configs = configs.collect::<Vec<_>>().join(", ");
                    let user = &user.name;
                    line(&format!(
                        "SCRAM credential configs for user-principal '{user}' are {configs}"
                    ))
                });
            }
            let name = name
                .ok_or_else(|| Failure::usage("whose password?").next("pass --entity-name NAME"))?;
            for (mechanism, options) in settings(self.add_config.as_deref().unwrap_or_default())? {
                let (password, iterations) = password(&options)?;
                let mechanism = mechanism_named(&mechanism)?;
                users::set(&client, name, mechanism, &password, iterations).await?;
            }
            for mechanism in &self.delete_config {
                users::remove(&client, name, Some(mechanism_named(mechanism)?)).await?;
            }
            line(&format!("Completed updating config for user {name}."))
        })
    }

    fn entity(&self) -> Result<(ResourceKind, String), Failure> {
        let name = || self.entity_name.clone().or(self.entity_default.then(String::new));
        let found = match (&self.topic, &self.broker, self.entity_type.as_deref()) {
            (Some(topic), ..) => Some((ResourceKind::Topic, topic.clone())),
            (_, Some(broker), _) => Some((ResourceKind::Broker, broker.clone())),
            (.., Some("topics")) => name().map(|name| (ResourceKind::Topic, name)),
            (.., Some("brokers")) => name().map(|name| (ResourceKind::Broker, name)),
            _ => None,
        };
        found.ok_or_else(|| {
            Failure::usage("whose configuration?")
                .next("pass --entity-type topics or brokers, and --entity-name NAME; for quotas use 'kraft quotas'")
        })
    }
}

fn mechanism_named(name: &str) -> Result<ScramMechanism, Failure> {
    ScramMechanism::from_name(name).ok_or_else(|| {
        Failure::usage(format!("users have no configuration '{name}'"))
            .next("pass SCRAM-SHA-256 or SCRAM-SHA-512; for quotas use 'kraft quotas'")
    })
}

/// The password and the iterations in `iterations=8192,password=SECRET`.
fn password(options: &str) -> Result<(Secret, i32), Failure> {
    let wrong = |text| Failure::usage(text).next("write SCRAM-SHA-512=[password=SECRET]");
    // The password can contain commas.
    let (before, password) = options.split_once("password=").unwrap_or((options, ""));
    if password.is_empty() {
        return Err(wrong("the password is missing"));
    }
    let iterations = match before.trim().trim_end_matches(',') {
        "" => ITERATIONS,
        option => {
            let number = option.strip_prefix("iterations=").and_then(|text| text.parse().ok());
            number.ok_or_else(|| wrong("expected only iterations and password"))?
        }
    };
    Ok((Secret::new(password), iterations))
}

/// Splits at the commas that are in no brackets.
fn settings(text: &str) -> Result<Vec<(String, String)>, Failure> {
    let mut is_inside = false;
    let is_border = |letter: char| {
        is_inside = (is_inside || letter == '[') && letter != ']';
        letter == ',' && !is_inside
    };
    let settings = text.split(is_border).filter(|setting| !setting.is_empty()).map(|setting| {
        let (key, value) = key_value(setting).map_err(Failure::usage)?;
        Ok((key, value.trim_matches(['[', ']']).to_owned()))
    });
    settings.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_can_contain_commas() {
        let found = |options| password(options).ok();
        assert_eq!(found("password=a,b=c"), Some((Secret::new("a,b=c"), 4096)));
        assert_eq!(found("iterations=8192,password=x"), Some((Secret::new("x"), 8192)));
        assert!(found("iterations=8192").is_none() && found("salt=x,password=y").is_none());
    }

    #[test]
    fn a_value_in_brackets_may_have_commas() {
        let found =
            settings("cleanup.policy=[compact,delete],retention.ms=1").expect("it is valid");
        let pair = |key: &str, value: &str| (key.to_owned(), value.to_owned());
        assert_eq!(found, [pair("cleanup.policy", "compact,delete"), pair("retention.ms", "1")]);
        assert!(settings("retention.ms").is_err());
    }
}
