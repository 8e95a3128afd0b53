//! `rpk topic`.

use std::collections::BTreeMap;

use kraft_admin::key_value;
use kraft_client::{AlterOp, ClientError, NewTopic, ResourceKind, TopicMetadata};
use kraft_model::ErrorCode;
use kraft_output::{Context, Failure, line, table, visible};

use super::addresses::Keys;
use super::flags::Flags;
use super::target::Target;
use crate::fault::{code, message};

pub(super) async fn create(target: &Target, mut flags: Flags) -> Result<(), Failure> {
    let mut topic = NewTopic {
        name: String::new(),
        partitions: flags.number(&["--partitions", "-p"])?,
        replication_factor: flags.number(&["--replicas", "-r"])?,
        configs: configs(&flags.values(&["--topic-config", "--config", "-c"])?)?,
    };
    let (may_exist, is_dry) = (flags.switch(&["--if-not-exists"]), flags.switch(&["--dry", "-d"]));
    let (names, client) = (names(flags)?, target.client().await?);
    let mut outcomes = Outcomes::default();
    for name in names {
        topic.name = name;
        let result = match client.create_topic(&topic, is_dry).await {
            Err(error) if may_exist && code(&error) == Some(ErrorCode::TopicAlreadyExists) => {
                Ok(())
            }
            result => result,
        };
        outcomes.add(&topic.name, result)?;
    }
    outcomes.print()
}

pub(super) async fn alter(target: &Target, mut flags: Flags) -> Result<(), Failure> {
    let set = configs(&flags.values(&["--set", "-s"])?)?
        .into_iter()
        .map(|(key, value)| AlterOp::Set(key, value));
    let deleted = flags.values(&["--delete", "-d"])?.into_iter().map(AlterOp::Delete);
    let changes = Vec::from_iter(set.chain(deleted));
    flags.switch(&["--no-confirm"]);
    let (names, client) = (names(flags)?, target.client().await?);
    let mut outcomes = Outcomes::default();
    for name in names {
        outcomes
            .add(&name, client.alter_configs(ResourceKind::Topic, &name, &changes, false).await)?;
    }
    outcomes.print()
}

pub(super) async fn delete(target: &Target, flags: Flags) -> Result<(), Failure> {
    let (names, client) = (names(flags)?, target.client().await?);
    let mut outcomes = Outcomes::default();
    for name in names {
        outcomes.add(&name, client.delete_topic(&name).await.map(drop))?;
    }
    outcomes.print()
}

pub(super) async fn list(target: &Target, mut flags: Flags) -> Result<(), Failure> {
    let shows_internal = flags.switch(&["--internal", "-i"]);
    let names = flags.arguments()?;
    let cluster = target.client().await?.metadata(None).await;
    let mut topics = cluster.doing(|| "cannot list the topics".to_owned())?.topics;
    topics.retain(|name, topic| {
        names.contains(name) || names.is_empty() && (shows_internal || !topic.internal)
    });
    line(overview(&topics).trim_end())
}

pub(super) async fn describe(target: &Target, flags: Flags) -> Result<(), Failure> {
    let (names, client) = (names(flags)?, target.client().await?);
    for name in names {
        let failed = || format!("cannot describe topic '{name}'");
        let [name, partitions, replicas] =
            summary(&client.existing_topic(&name).await.doing(failed)?);
        section(
            "SUMMARY",
            &format!("NAME        {name}\nPARTITIONS  {partitions}\nREPLICAS    {replicas}\n"),
        )?;
        let configs = client.describe_configs(ResourceKind::Topic, &name).await.doing(failed)?;
        let rows = configs.into_iter().map(|it| vec![it.name, it.value.unwrap_or_default()]);
        section("CONFIGS", &table(&["key", "value"], Vec::from_iter(rows)))?;
    }
    Ok(())
}

pub(super) fn section(title: &str, lines: &str) -> Result<(), Failure> {
    line(&format!("{title}\n{}\n{lines}", "=".repeat(title.len())))
}

pub(super) fn overview(topics: &BTreeMap<String, TopicMetadata>) -> String {
    table(
        &["name", "partitions", "replicas"],
        Vec::from_iter(topics.values().map(|it| summary(it).into())),
    )
}

fn summary(topic: &TopicMetadata) -> [String; 3] {
    let replicas = topic.partitions.first().map_or(0, |it| it.replicas.len());
    [visible(&topic.name), topic.partitions.len().to_string(), replicas.to_string()]
}

fn names(flags: Flags) -> Result<Vec<String>, Failure> {
    let names = Some(flags.arguments()?).filter(|names| !names.is_empty());
    names.ok_or_else(|| Failure::usage("the name of a topic is missing"))
}

/// Without the keys that only Redpanda has.
fn configs(settings: &[String]) -> Result<Keys, Failure> {
    const OF_REDPANDA: [&str; 4] =
        ["redpanda.", "retention.local.", "write.caching", "flush.bytes"];
    let mut configs = Keys::new();
    for setting in settings {
        let (key, value) = key_value(setting).map_err(Failure::usage)?;
        if OF_REDPANDA.iter().any(|it| key.starts_with(it)) {
            super::properties::warn_of(&key);
        } else {
            configs.push((key, value));
        }
    }
    Ok(configs)
}

/// A row for each topic. A refusal does not spare the other topics.
#[derive(Default)]
struct Outcomes(Vec<Vec<String>>);

impl Outcomes {
    fn add(&mut self, topic: &str, result: Result<(), ClientError>) -> Result<(), Failure> {
        let status = match result.as_ref().map_err(|error| (error, code(error))) {
            Ok(()) => "OK".to_owned(),
            Err((error, Some(code))) => format!("{}: {}", in_capitals(code), message(error)),
            Err(_) => return result.doing(|| format!("cannot change topic '{topic}'")),
        };
        self.0.push(vec![topic.to_owned(), status]);
        Ok(())
    }

    fn print(self) -> Result<(), Failure> {
        let has_failed = self.0.iter().any(|row| row[1] != "OK");
        line(table(&["topic", "status"], self.0).trim_end())?;
        if has_failed { Err(Failure::Command(1)) } else { Ok(()) }
    }
}

/// Scripts search for `TOPIC_ALREADY_EXISTS`.
fn in_capitals(code: ErrorCode) -> String {
    let mut name = String::new();
    for letter in format!("{code:?}").chars() {
        name.extend((letter.is_ascii_uppercase() && !name.is_empty()).then_some('_'));
        name.push(letter.to_ascii_uppercase());
    }
    name
}
