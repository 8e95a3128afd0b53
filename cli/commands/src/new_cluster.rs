//! The arguments of `kraft up` and `kraft run` for a new cluster.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use kraft_admin::config_value;
use kraft_admin::declared::{Declaration, apply_to_local};
use kraft_admin::protection::{self, Level};
use kraft_admin::registry::SchemaFile;
use kraft_admin::requests::topics;
use kraft_client::{Client, NewTopic};
use kraft_local::cluster::{Cluster, NewCluster, Shape, add_first_users};
use kraft_local::named_clusters::protector_of;
use kraft_local::stored;
use kraft_model::metadata::check_topic_name;
use kraft_output::{Context, Failure, notice};
use kraft_transfer::fixture::lines::is_by_hand;

use crate::{fixture, report};

/// This file in a cluster's directory says that it has its fixture, because a script starts it with the same arguments again.
const LOADED: &str = "fixture-loaded";

/// Kafka's defaults are for clusters that live long and have many groups. A test would wait for them: 150 replicas of
/// `__consumer_offsets` must be created before its first group, and deleted at its end.
///
/// The delay of the first rebalance stays: without it, the second of two consumers waits for a heartbeat of the first.
const OF_SHORT_LIFE: [(&str, &str); 2] =
    [("offsets.topic.num.partitions", "3"), ("transaction.state.log.num.partitions", "3")];

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct NewClusterArgs {
    /// The number of controllers, which form the metadata quorum
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=7))]
    controllers: Option<u8>,
    /// The number of brokers. With 0 the cluster has only controllers
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(0..=100))]
    brokers: Option<u8>,
    /// Use this number of nodes that are both controller and broker
    #[arg(
        long,
        value_name = "N",
        conflicts_with_all = ["controllers", "brokers"],
        value_parser = clap::value_parser!(u8).range(1..=7)
    )]
    combined: Option<u8>,
    /// The racks of a new cluster's brokers, assigned round-robin: a,b,c
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    racks: Vec<String>,
    /// Encrypt all connections, and accept only clients with a certificate or a password. Their
    /// properties are in DIR/secure
    #[arg(long)]
    pub secure: bool,
    /// A key of every node's configuration; can be given several times. The cluster keeps it for later starts
    #[arg(long, value_name = "KEY=VALUE", value_parser = config_value)]
    pub set: Vec<(String, String)>,
    /// Create this topic, if it does not exist; can be given several times
    #[arg(long, value_name = "NAME[:PARTITIONS]", value_parser = topic)]
    topic: Vec<NewTopic>,
    /// Create the topics, ACLs and quotas of a file of 'kraft export', of Strimzi's KafkaTopic, or of a directory of
    /// them, with at most as many replicas as there are brokers; can be given several times
    #[arg(long, value_name = "FILE")]
    apply: Vec<PathBuf>,
    /// What those files declare. A pipe can be read only once, and a command may start many clusters.
    #[arg(skip)]
    declared: Arc<OnceLock<Declaration>>,
    /// Register this file (.avsc, .proto or .json), and the files that it imports; can be given several times
    #[arg(long, value_name = "SUBJECT=FILE", value_parser = subject_and_file)]
    pub schema: Vec<(String, PathBuf)>,
    /// Start with the topics and groups in this file of 'kraft fixture save', or with the records in
    /// TOPIC.jsonl or in a directory of such files
    #[arg(long, value_name = "FILE")]
    pub fixture: Option<PathBuf>,
    /// Let retention and compaction remove the fixture's old records
    #[arg(long, requires = "fixture")]
    keep_retention: bool,
    /// Observe the clients, to find what they do wrong. 'kraft run' ends with the report; see also
    /// 'kraft report'
    #[arg(long)]
    pub report: bool,
}

impl NewClusterArgs {
    /// The nodes that the arguments ask for, if they do.
    pub(crate) fn shape(&self) -> Option<Shape> {
        let count = |given: Option<u8>| usize::from(given.unwrap_or(3));
        match (self.combined, self.controllers.or(self.brokers)) {
            (Some(nodes), _) => Some(Shape::Combined(usize::from(nodes))),
            (None, None) => None,
            (None, Some(_)) => Some(Shape::Separate {
                controllers: count(self.controllers),
                brokers: count(self.brokers),
            }),
        }
    }

    /// A cluster on any free ports.
    pub(crate) fn wanted(&self, default: Shape) -> NewCluster<'_> {
        let shape = self.shape().unwrap_or(default);
        NewCluster {
            secure: self.secure,
            settings: &self.set,
            racks: &self.racks,
            ..NewCluster::of(shape)
        }
    }

    /// The settings of a cluster that ends with its test. The user's come last, so that they win.
    pub(crate) fn of_short_life(&self) -> Vec<(String, String)> {
        let defaults = OF_SHORT_LIFE.map(|(key, value)| (key.to_owned(), value.to_owned()));
        [&defaults, &self.set[..]].concat()
    }

    pub(crate) fn has_content(&self) -> bool {
        !self.topic.is_empty()
            || !self.apply.is_empty()
            || !self.schema.is_empty()
            || self.fixture.is_some()
    }

    fn declared(&self) -> Result<&Declaration, Failure> {
        if let Some(declared) = self.declared.get() {
            return Ok(declared);
        }
        let read = Declaration::read(&self.apply)?;
        Ok(self.declared.get_or_init(|| read))
    }

    /// Refuses an invalid name, or a mistake in a file of topics, before a cluster is created for it.
    pub(crate) fn check_topic_names(&self) -> Result<(), Failure> {
        self.declared()?;
        self.topic.iter().try_for_each(|NewTopic { name, .. }| {
            check_topic_name(name).map_err(|refusal| {
                Failure::new(format!("cannot create topic '{name}'")).because(refusal.message)
            })
        })
    }

    /// Finds the mistakes that would otherwise show only when the tests start a container.
    pub(crate) fn check_for_containers(&self) -> Result<(), Failure> {
        for file in self.fixture.iter().chain(self.schema.iter().map(|it| &it.1)) {
            file.metadata().doing(|| format!("cannot read '{}'", file.display()))?;
        }
        for topic in &self.topic {
            check_topic_name(&topic.name).map_err(|refusal| Failure::usage(refusal.message))?;
        }
        self.declared()?;
        kraft_local::configuration::check_settings(&self.set)
    }

    /// Adds the first users, the fixture, the schemas, the topics and the observer to a cluster that is ready.
    pub(crate) async fn populate(&self, dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
        // --set may have replaced the authorizer or the super users. The cluster works without these users.
        if let Err(failure) = add_first_users(dir, cluster).await {
            notice(&failure.to_string());
        }
        match protector_of(&cluster.cluster_id) {
            None => self.add_content(dir, cluster).await?,
            Some((level, name)) => {
                let advice = "Start it without --apply, --topic, --schema and --fixture, and use the commands for them";
                protection::raise_by(level, &format!("cluster '{name}'"), Some(advice));
                let added = self.add_content(dir, cluster).await;
                // This process may go on as the cluster's supervisor.
                protection::lift();
                added?;
            }
        }
        if self.report { report::start(dir) } else { Ok(()) }
    }

    async fn add_content(&self, dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
        // A saved topic comes with its partitions, and lines go into those of --topic.
        let (lines, saved): (Vec<_>, Vec<_>) =
            self.fixture.iter().partition(|path| is_by_hand(path));
        for file in &saved {
            self.load(dir, cluster, file).await?;
        }
        // After the fixture, whose schemas need their ids.
        for (subject, file) in &self.schema {
            let registry = cluster
                .own_registry(dir)?
                .ok_or_else(|| Failure::usage("--schema needs a cluster with brokers"))?;
            registry.register(subject, &SchemaFile::read(file)?).await?;
        }
        let client = Client::new(cluster.client_options());
        if !self.apply.is_empty() {
            apply_to_local(&client, self.declared()?.clone(), !saved.is_empty()).await?;
        }
        for topic in &self.topic {
            let exists = async |dry_run| {
                topics::create(&client, topic, true, dry_run)
                    .await
                    .map(|made| made.done == topics::EXISTS)
            };
            // A read-only profile refuses the real request, also for a topic that exists.
            if protection::level() == Level::ReadOnly && exists(true).await?
                || exists(false).await?
            {
                topics::warn_of_differences(&client, topic).await;
            }
        }
        for files in lines {
            self.load(dir, cluster, files).await?;
        }
        Ok(())
    }

    async fn load(&self, dir: &Path, cluster: &Cluster, path: &Path) -> Result<(), Failure> {
        if dir.join(LOADED).exists() {
            notice(
                "the cluster has got its fixture at an earlier start; 'kraft fixture load' adds another one",
            );
            return Ok(());
        }
        fixture::load(
            cluster.client_options(),
            cluster.own_registry(dir)?,
            path,
            self.keep_retention,
            std::future::pending(),
        )
        .await?;
        stored::write(&dir.join(LOADED), &[], stored::PUBLIC)
            .doing(|| format!("cannot write to '{}'", dir.display()))
    }
}

fn subject_and_file(text: &str) -> Result<(String, PathBuf), String> {
    let parts = text.split_once('=').filter(|it| !it.0.is_empty() && !it.1.is_empty());
    parts
        .map(|it| (it.0.to_owned(), it.1.into()))
        .ok_or_else(|| "write SUBJECT=FILE, such as orders-value=order.avsc".to_owned())
}

/// `orders` or `orders:3`.
fn topic(text: &str) -> Result<NewTopic, String> {
    let (name, partitions) = match text.split_once(':') {
        Some((name, count)) => match count.parse::<i32>() {
            Ok(count) if count > 0 => (name, Some(count)),
            _ => return Err(format!("'{count}' is not a number of partitions")),
        },
        None => (text, None),
    };
    let (name, configs) = (name.to_owned(), Vec::new());
    Ok(NewTopic { name, partitions, replication_factor: None, configs })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_has_a_name_and_maybe_partitions() {
        let parts = |text| topic(text).map(|topic| (topic.name, topic.partitions));
        assert_eq!(parts("orders"), Ok(("orders".to_owned(), None)));
        assert_eq!(parts("orders:3"), Ok(("orders".to_owned(), Some(3))));
        assert!(parts("orders:").is_err() && parts("orders:0").is_err());
    }
}
