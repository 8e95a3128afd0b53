//! Producers and consumers.

use kraft_model::replica::Origin;

use super::*;

/// Produces one record with this value.
pub async fn produce(
    broker: &Partitions,
    partition: i32,
    value: &str,
    acks: Acks,
) -> Result<Produced, ErrorCode> {
    produce_batch(broker, partition, &[value], acks).await
}

pub async fn produce_batch(
    broker: &Partitions,
    partition: i32,
    values: &[&str],
    acks: Acks,
) -> Result<Produced, ErrorCode> {
    let batch =
        Records::build(Offset::ZERO, 0, 1_000, false, values.iter().map(|it| it.as_bytes()));
    let item = ProduceItem { partition: id(partition), batch: batch.bytes, origin: Origin::Client };
    let turn = ProduceOrder::new(Arc::new(tokio::sync::Mutex::new(())).lock_owned().await, None);
    let results = broker.append(vec![item], acks, Duration::from_secs(10), turn).await;
    results.into_iter().next().expect("one item, one result")
}

/// A consumer's fetch from one partition.
pub fn wanted(partition: i32, offset: i64) -> FetchItem {
    FetchItem {
        partition: id(partition),
        offset: Offset(offset),
        leader_epoch: None,
        last_epoch: None,
        max_bytes: 1 << 20,
        from_leader_only: false,
        only_check: false,
        committed_only: false,
    }
}

/// Fetches as a consumer.
pub async fn fetch(
    broker: &Partitions,
    partition: i32,
    offset: i64,
    max_wait: Duration,
) -> Result<FetchRead, ErrorCode> {
    only(broker.fetch(asks(wanted(partition, offset), max_wait), &Waits::default()).await)
}

/// A fetch that any new record completes.
pub fn asks(item: FetchItem, max_wait: Duration) -> FetchSpec {
    let memory = Budget::new(1 << 30);
    FetchSpec { items: vec![item], max_wait, min_bytes: 1, max_bytes: 1 << 20, memory }
}

pub fn only(fetched: Fetched) -> Result<FetchRead, ErrorCode> {
    fetched.items.into_iter().next().expect("one item, one answer").result
}

/// The committed values of a partition on a broker, from the log's start.
pub async fn values(broker: &Partitions, partition: i32) -> Vec<String> {
    let mut values = Vec::new();
    let mut offset = 0;
    loop {
        let Ok(read) = fetch(broker, partition, offset, Duration::ZERO).await else { break };
        let Some(bytes) = read.records.into_iter().next() else { break };
        let records = Records::parse(bytes).expect("whole batches");
        offset = records.end().0;
        for (at, _) in records.batches() {
            for value in kraft_records::values(&records.bytes[at..]) {
                let value = value.expect("a record").to_vec();
                values.push(String::from_utf8(value).expect("text"));
            }
        }
    }
    values
}
