//! The keys that limit the rate of a move (KIP-73).

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use kraft_client::{AlterOp, Client, ClientError, ResourceKind, is_unknown_topic, within};
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::config::MIN_INSYNC_REPLICAS;
use kraft_output::{command, warn};

use super::disks::patience;
use super::plan::Step;

/// For the side that sends, and for the side that receives.
const RATES: [&str; 2] =
    ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
const REPLICAS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// The changes that bring back what the keys were before.
#[derive(Default)]
pub struct Throttle(Vec<(ResourceKind, String, Vec<AlterOp>)>);

impl Throttle {
    /// Sets the rate, in bytes a second, at each broker that runs. If an `unresponsive` one wakes up and sends, the rate of
    /// its receivers still limits it.
    pub async fn set_rate(
        &mut self,
        client: &Client,
        steps: &[Step],
        rate: u64,
        unresponsive: &BTreeSet<i32>,
    ) -> Result<(), ClientError> {
        let copying = steps.iter().filter(|it| it.added().next().is_some());
        let involved: BTreeSet<&_> =
            copying.flat_map(|it| it.from.iter().chain(&it.replicas)).collect_by_insert();
        for id in client.unfenced_brokers().await?.iter().filter(|id| involved.contains(id)) {
            if unresponsive.contains(id) {
                // Still true: the rate of its receivers limits what it sends.
                warn(format!("broker {id} does not respond, so it gets no throttle"));
                continue;
            }
            self.set(
                client,
                ResourceKind::Broker,
                &id.to_string(),
                &RATES.map(|key| (key, rate.to_string())),
            )
            .await?;
        }
        Ok(())
    }

    /// Names the replicas to which the rate applies. With `*`, Kafka would count all traffic of a topic against it.
    pub async fn set_replicas(
        &mut self,
        client: &Client,
        steps: &[Step],
    ) -> Result<(), ClientError> {
        let mut topics = BTreeMap::<_, [Vec<String>; 2]>::new();
        for step in steps.iter().filter(|it| it.added().next().is_some()) {
            let [senders, receivers] = topics.entry(&step.topic).or_default();
            senders.extend(step.from.iter().map(|id| format!("{}:{id}", step.partition)));
            receivers.extend(step.added().map(|id| format!("{}:{id}", step.partition)));
        }
        for (topic, lists) in topics {
            let values = [0, 1].map(|side| (REPLICAS[side], lists[side].join(",")));
            unless_deleted(self.set(client, ResourceKind::Topic, topic, &values).await)?;
        }
        Ok(())
    }

    /// See [`Plan::lowered`](super::Plan::lowered).
    pub(super) async fn set_min_isr(
        &mut self,
        client: &Client,
        topic: &str,
        count: usize,
    ) -> Result<(), ClientError> {
        unless_deleted(
            self.set(
                client,
                ResourceKind::Topic,
                topic,
                &[(MIN_INSYNC_REPLICAS, count.to_string())],
            )
            .await,
        )
    }

    async fn set(
        &mut self,
        client: &Client,
        kind: ResourceKind,
        name: &str,
        values: &[(&str, String)],
    ) -> Result<(), ClientError> {
        // A topic can be in several waves of a plan.
        if !self.0.iter().any(|it| it.0 == kind && it.1 == name) {
            let mut own = client.describe_configs(kind, name).await?;
            own.retain(|it| ["dynamic-topic", "dynamic-broker"].contains(&it.source));
            let undo = values.iter().map(|&(key, _)| {
                match own.iter().find(|it| it.name == key).and_then(|it| it.value.clone()) {
                    Some(value) => AlterOp::Set(key.to_owned(), value),
                    None => AlterOp::Delete(key.to_owned()),
                }
            });
            self.0.push((kind, name.to_owned(), undo.collect()));
        }
        client
            .alter_configs(
                kind,
                name,
                &Vec::from_iter(
                    values
                        .iter()
                        .map(|(key, value)| AlterOp::Set((*key).to_owned(), value.clone())),
                ),
                false,
            )
            .await
    }

    /// A broker that is down or hangs keeps its rate, which has no effect without the keys of a topic.
    pub(crate) async fn undo(self, client: &Client) -> Result<(), ClientError> {
        let alive: Vec<_> = client.unfenced_brokers().await?.iter().map(i32::to_string).collect();
        let mut rates = Vec::new();
        for (kind, name, changes) in self.0.iter().rev() {
            if *kind == ResourceKind::Topic {
                unless_deleted(client.alter_configs(*kind, name, changes, false).await)?;
            } else if alive.contains(name) {
                rates.push(restore_rate(client, name, changes));
            }
        }
        join_all(rates).await.into_iter().collect()
    }
}

/// Only a broker's refusal is an error. Nothing finds its rate again once the topics have lost their keys, so each failure
/// gets the command that restores it.
async fn restore_rate(
    client: &Client,
    broker: &str,
    changes: &[AlterOp],
) -> Result<(), ClientError> {
    let restoring = client.alter_configs(ResourceKind::Broker, broker, changes, false);
    let Err(error) = within(patience(client), restoring).await else { return Ok(()) };
    let options = changes.iter().flat_map(|change| match change {
        AlterOp::Set(key, value) => ["--set".to_owned(), format!("{key}={value}")],
        AlterOp::Delete(key) => ["--delete".to_owned(), key.clone()],
    });
    let restore = command!("kraft configs alter broker {}", broker).with(options);
    // Still true: a broker's rate has no effect without the keys of a topic.
    warn(format!("broker {broker} may keep its throttle ({error}); later, run {restore:#}"));
    if error.is_retriable() { Ok(()) } else { Err(error) }
}

/// Deletes the keys of these topics, and of all brokers that run.
pub async fn clear(
    client: &Client,
    topics: impl IntoIterator<Item = &String>,
) -> Result<(), ClientError> {
    let deleted = |keys: [&str; 2]| keys.map(|key| AlterOp::Delete(key.to_owned())).to_vec();
    let brokers = client.unfenced_brokers().await?.into_iter();
    let brokers = brokers.map(|id| (ResourceKind::Broker, id.to_string(), deleted(RATES)));
    let topics =
        topics.into_iter().map(|name| (ResourceKind::Topic, name.clone(), deleted(REPLICAS)));
    Throttle(brokers.chain(topics).collect()).undo(client).await
}

/// Those that list single replicas, as moves do. `*` is an operator's lasting choice.
pub async fn topics_of_moves(client: &Client) -> Result<BTreeSet<String>, ClientError> {
    let (topics, mut found) = (client.metadata(None).await?.topics, BTreeSet::new());
    for key in REPLICAS {
        let values = client
            .permitted_topic_values(&Vec::from_iter(topics.keys().map(String::as_str)), key)
            .await?;
        found.extend(
            values.into_iter().filter(|(_, value)| value.contains(':')).map(|(topic, _)| topic),
        );
    }
    Ok(found)
}

fn unless_deleted(result: Result<(), ClientError>) -> Result<(), ClientError> {
    result.or_else(|error| if is_unknown_topic(&error) { Ok(()) } else { Err(error) })
}
