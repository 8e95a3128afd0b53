//! `kafka-log-dirs`.

use kraft_admin::block_on;
use kraft_client::{Client, LogDir, LogSize};
use kraft_output::{Failure, line};
use serde_json::json;

use super::connect::Cluster;
use super::fault::{Fault, exception, said};
use super::java::{self, joined};

/// Kafka's kafka-log-dirs, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-log-dirs")]
#[command(mut_arg("bootstrap_server", |option| option.alias(None)))]
pub(crate) struct Args {
    /// Show the log directories of brokers, with the size of each replica
    #[arg(long, required = true)]
    describe: bool,
    /// Only these brokers, such as 4,5 [default: all]
    #[arg(long, value_delimiter = ',')]
    broker_list: Vec<i32>,
    /// Only these topics, such as orders,payments [default: all]
    #[arg(long, value_delimiter = ',')]
    topic_list: Vec<String>,
    #[command(flatten)]
    cluster: Cluster,
}

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        let client = self.cluster.client()?;
        block_on(async { Ok(self.print(&client).await?) })
    }

    async fn print(&self, client: &Client) -> Result<(), Fault> {
        let registered = client.describe_cluster().await?.brokers;
        let mut ids =
            Vec::from_iter(registered.iter().filter(|it| !it.is_fenced).map(|it| it.broker_id.0));
        ids.sort_unstable();
        if let Some(id) = self.broker_list.iter().find(|id| !ids.contains(id)) {
            return said(format!(
                "--broker-list has {id}, and the running brokers are {}",
                joined(&ids)
            ));
        }
        ids.retain(|id| self.broker_list.is_empty() || self.broker_list.contains(id));
        line("Querying brokers for log directories information")?;
        let mut brokers = Vec::new();
        for &id in &ids {
            let dirs =
                Vec::from_iter(client.log_dirs(id, None).await?.iter().map(|dir| self.json(dir)));
            brokers.push(format!(r#"{{"broker":{id},"logDirs":[{}]}}"#, dirs.join(",")));
        }
        line(&format!("Received log directory information from brokers {}", joined(&ids)))?;
        Ok(line(&format!(r#"{{"brokers":[{}],"version":1}}"#, brokers.join(",")))?)
    }

    /// With the fields in Kafka's order, because scripts search it as text.
    fn json(&self, dir: &LogDir) -> String {
        let are_all = self.topic_list.iter().all(String::is_empty);
        let shown =
            dir.logs.iter().filter(|it| are_all || self.topic_list.contains(&it.partition.0));
        let logs = shown.map(|LogSize { partition, bytes, offset_lag, is_future }| {
            let name = json!(java::partition(partition));
            format!(r#"{{"partition":{name},"size":{bytes},"offsetLag":{offset_lag},"isFuture":{is_future}}}"#)
        });
        let error = dir.error.as_ref().map(exception);
        let class = json!(error.as_ref().and_then(|it| it.split(':').next()));
        format!(
            r#"{{"partitions":[{}],"error":{class},"logDir":{}}}"#,
            Vec::from_iter(logs).join(","),
            json!(dir.path)
        )
    }
}
