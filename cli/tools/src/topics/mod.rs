//! `kafka-topics`.

mod describe;

use kraft_admin::{block_on, key_value};
use kraft_client::{Client, NewTopic, TopicMetadata};
use kraft_model::{ClusterId, ErrorCode};
use kraft_output::{Failure, line, notice};

use super::connect::Cluster;
use super::fault::{Fault, code, message, said};
use super::java::joined;
use super::pattern::{all_topics, topic_pattern};

/// Kafka's kafka-topics, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-topics")]
#[group(id = "action", required = true, multiple = false)]
pub(crate) struct Args {
    /// List the names of topics
    #[arg(long, group = "action")]
    list: bool,
    /// Create a topic
    #[arg(long, group = "action", requires = "topic")]
    create: bool,
    /// Show the partitions, leaders, replicas and ISR of topics
    #[arg(long, group = "action")]
    describe: bool,
    /// Delete topics and all their records
    #[arg(long, group = "action", requires = "topic")]
    delete: bool,
    /// Add partitions. kafka-configs alters the configuration
    #[arg(long, group = "action", requires_all = ["topic", "partitions"])]
    alter: bool,
    /// A name. Except with --create, also a regular expression or a list with commas
    #[arg(long)]
    topic: Option<String>,
    /// With --describe: the topic's id, instead of --topic
    #[arg(long, value_name = "ID")]
    topic_id: Option<ClusterId>,
    /// The number of partitions, for --create or --alter
    #[arg(long, conflicts_with_all = ["list", "describe", "delete"])]
    partitions: Option<i32>,
    /// The number of replicas of each partition, for --create
    #[arg(long, conflicts_with_all = ["list", "describe", "delete", "alter"])]
    replication_factor: Option<i32>,
    /// The brokers of each partition: 1:2,2:3
    #[arg(long, conflicts_with_all = ["list", "describe", "delete", "replication_factor"])]
    replica_assignment: Option<String>,
    /// A topic configuration, for --create; may be repeated
    #[arg(long, value_name = "KEY=VALUE", conflicts_with_all = ["list", "describe", "delete"])]
    config: Vec<String>,
    #[arg(long, hide = true)]
    delete_config: Vec<String>,
    /// With --create: succeed if the topic already exists
    #[arg(long, conflicts_with_all = ["list", "describe", "delete", "alter"])]
    if_not_exists: bool,
    /// Succeed if the topic does not exist
    #[arg(long, conflicts_with_all = ["list", "create"])]
    if_exists: bool,
    /// Leave out internal topics, such as __consumer_offsets
    #[arg(long, conflicts_with_all = ["create", "delete", "alter"])]
    exclude_internal: bool,
    /// It has no effect: no tool asks before it changes topics
    #[arg(long, hide = true)]
    force: bool,
    #[command(flatten)]
    selection: describe::Selection,
    #[command(flatten)]
    cluster: Cluster,
}

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        if self.alter && !self.config.is_empty() {
            let next = "use kafka-configs --alter --topic NAME --add-config KEY=VALUE";
            return Err(Failure::usage("--alter changes the number of partitions").next(next));
        }
        if self.create && self.replica_assignment.is_some() && self.partitions.is_some() {
            return Err(Failure::usage("--replica-assignment says how many partitions there are")
                .next("leave --partitions out"));
        }
        if self.if_exists && self.topic.is_none() && self.topic_id.is_none() {
            return Err(Failure::usage("--if-exists needs --topic or --topic-id"));
        }
        if !self.delete_config.is_empty() {
            notice("--delete-config has no effect since Kafka 4; kafka-configs has this option");
        }
        let client = self.cluster.client()?;
        block_on(async {
            let done = self.act(&client).await;
            done.map_err(|fault| fault.announced("Error while executing topic command : ", message))
        })
    }

    async fn act(&self, client: &Client) -> Result<(), Fault> {
        if self.create {
            return self.create(client).await;
        }
        let topics = self.topics(client).await?;
        if self.list {
            let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
            return Ok(line(&names.join("\n"))?);
        }
        if topics.is_empty() && !self.if_exists {
            match (self.topic_id, self.topic.as_deref()) {
                (Some(id), _) => return said(format!("TopicId '{id}' does not exist as expected")),
                (_, None | Some("")) => {}
                (_, Some(name)) => {
                    return said(format!("Topic '{name}' does not exist as expected"));
                }
            }
        }
        if self.describe {
            return self.selection.describe(client, topics).await;
        }
        // As in one request for all of them, a refusal does not spare the other topics.
        let (replicas, mut result) = (self.replicas()?, Ok(()));
        for TopicMetadata { name, partitions, .. } in &topics {
            let new = replicas.get(partitions.len()..).unwrap_or_default();
            let new = Some(new).filter(|_| !replicas.is_empty());
            result = result.and(match self.partitions {
                Some(count) => client.create_partitions_on(name, count, new).await,
                None => client.delete_topic(name).await.map(drop),
            });
        }
        Ok(result?)
    }

    /// Those that the options select, by name.
    async fn topics(&self, client: &Client) -> Result<Vec<TopicMetadata>, Fault> {
        let pattern = self.topic.as_deref().map(topic_pattern).transpose()?;
        let id = self.topic_id.filter(|id| self.describe && id.0 != 0);
        let is_selected = |topic: &TopicMetadata| match (id, &pattern) {
            _ if self.exclude_internal && topic.internal => false,
            (Some(id), _) => topic.id.as_u128() == id.0,
            (None, pattern) => pattern.as_ref().is_none_or(|it| it.matches(&topic.name)),
        };
        let topics = all_topics(client, self.topic.as_deref()).await?;
        Ok(topics.into_values().filter(is_selected).collect())
    }

    async fn create(&self, client: &Client) -> Result<(), Fault> {
        let (name, replicas) = (self.topic.clone().unwrap_or_default(), self.replicas()?);
        let configs = self
            .config
            .iter()
            .map(|text| key_value(text).map(|(key, value)| (key, value.trim().to_owned())));
        let Ok(configs) = configs.collect() else {
            return said(
                "requirement failed: Invalid topic config: all configs to be added must be in the format \"key=val\".",
            );
        };
        if name.contains(['.', '_']) {
            // Still true: this is a line of Apache's tool, and a real collision is refused.
            line(
                "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could \
                 collide. To avoid issues it is best to use either, but not both.",
            )?;
        }
        let replication_factor = match self.replication_factor.map(i16::try_from) {
            None => None,
            Some(Ok(factor @ 1..)) => Some(factor),
            Some(_) => return said("The replication factor must be between 1 and 32767 inclusive"),
        };
        if self.partitions.is_some_and(|count| count < 1) {
            return said("The partitions must be greater than 0");
        }
        let topic = NewTopic { name, partitions: self.partitions, replication_factor, configs };
        match client.create_topic_on(&topic, &replicas, false).await {
            Ok(()) => Ok(line(&format!("Created topic {}.", topic.name))?),
            Err(error) if code(&error) != Some(ErrorCode::TopicAlreadyExists) => Err(error.into()),
            Err(_) if self.if_not_exists => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// The brokers of each partition in `--replica-assignment`.
    fn replicas(&self) -> Result<Vec<Vec<i32>>, Fault> {
        let mut all: Vec<Vec<i32>> = Vec::new();
        for text in self.replica_assignment.as_deref().unwrap_or_default().split_terminator(',') {
            let id = |text: &str| {
                text.parse().map_err(|_| Fault::Said(format!("For input string: \"{text}\"")))
            };
            let ids = text.split(':').map(str::trim).map(id).collect::<Result<Vec<i32>, _>>()?;
            if let Some(at) = (0..ids.len()).find(|at| ids[..*at].contains(&ids[*at])) {
                let id = ids[at];
                return said(format!(
                    "Partition replica lists may not contain duplicate entries: {id}"
                ));
            }
            if all.first().is_some_and(|first| first.len() != ids.len()) {
                let (index, ids) = (all.len(), joined(&ids).replace(',', ", "));
                return said(format!(
                    "Partition {index} has different replication factor: [{ids}]"
                ));
            }
            all.push(ids);
        }
        Ok(all)
    }
}
