//! Transactions: which are open, for how long, and how many records they hold back.

use kraft_client::{Client, ClientError, TransactionDescription};
use serde::Serialize;

use kraft_formats::moment::now_ms;
use kraft_output::{Context, Failure};

#[derive(Serialize)]
pub struct Transaction {
    pub transactional_id: String,
    pub state: String,
    /// When it began, in milliseconds since 1970. `None` if it has no partition yet, or has ended.
    pub started_ms: Option<i64>,
    /// How long it has been open.
    pub open_ms: Option<i64>,
    pub timeout_ms: i32,
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub coordinator: i32,
    /// `TOPIC/PARTITION`, where consumers of committed records wait for its end.
    pub partitions: Vec<String>,
}

#[derive(Serialize)]
pub struct DescribedTransaction {
    #[serde(flatten)]
    pub transaction: Transaction,
    /// The partitions that it has written to, or is about to write to.
    pub written: Vec<Written>,
}

#[derive(Serialize)]
pub struct Written {
    pub topic: String,
    pub partition: i32,
    /// The offset of its first record. `None` if it has not written any yet.
    pub start_offset: Option<i64>,
    /// The records that consumers of committed records cannot read yet, because of this transaction or another one.
    pub held_back: i64,
}

/// The oldest open transaction comes first. Without `all`, only transactions that have not ended.
pub async fn list(client: &Client, all: bool) -> Result<Vec<Transaction>, Failure> {
    let mut transactions: Vec<_> = known(client).await?.into_iter().map(summary).collect();
    transactions.retain(|it| all || !it.partitions.is_empty());
    transactions.sort_by_key(|it| std::cmp::Reverse(it.open_ms));
    Ok(transactions)
}

pub async fn describe(
    client: &Client,
    ids: &[String],
) -> Result<Vec<DescribedTransaction>, Failure> {
    let known = known(client).await?;
    let mut described = Vec::new();
    for id in ids {
        let found = known.iter().find(|it| it.id == *id).ok_or_else(|| {
            let next = "see 'kraft transactions list --all'";
            Failure::new(format!("there is no transactional id '{id}'")).next(next)
        })?;
        let mut written = Vec::new();
        for (topic, partition) in &found.partitions {
            let failed = || format!("cannot describe partition {topic}/{partition}");
            let place = written_to(client, found.producer_id, topic, *partition);
            written.push(place.await.doing(failed)?);
        }
        described.push(DescribedTransaction { transaction: summary(found.clone()), written });
    }
    Ok(described)
}

async fn known(client: &Client) -> Result<Vec<TransactionDescription>, Failure> {
    client.transactions().await.doing(|| "cannot list the transactions".to_owned())
}

async fn written_to(
    client: &Client,
    producer: i64,
    topic: &str,
    partition: i32,
) -> Result<Written, ClientError> {
    let producers = client.active_producers(topic, partition).await?;
    let start_offset = producers.iter().find(|it| it.id == producer).and_then(|it| it.open_since);
    let end = client.latest_offsets(topic, &[partition]).await?.remove(&partition);
    let stable = client.stable_offsets(topic, &[partition]).await?.remove(&partition);
    let held_back = end.zip(stable).map_or(0, |(end, stable)| (end - stable).max(0));
    Ok(Written { topic: topic.to_owned(), partition, start_offset, held_back })
}

fn summary(it: TransactionDescription) -> Transaction {
    let started_ms = it.started_ms.filter(|_| !it.partitions.is_empty());
    let now_ms = i64::try_from(now_ms()).unwrap_or(i64::MAX);
    Transaction {
        transactional_id: it.id,
        state: it.state,
        started_ms,
        open_ms: started_ms.map(|started| (now_ms - started).max(0)),
        timeout_ms: it.timeout_ms,
        producer_id: it.producer_id,
        producer_epoch: it.producer_epoch,
        coordinator: it.coordinator,
        partitions: it.partitions.iter().map(|(topic, index)| format!("{topic}/{index}")).collect(),
    }
}
