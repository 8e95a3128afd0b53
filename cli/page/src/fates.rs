//! Whether the transactions of some messages were committed: those are what a `read_committed` consumer gets.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use kraft_client::{Client, ClientError, Consumer, ConsumerConfig};

use super::decoder::records;
use super::limits::SEARCHING;
use super::messages::config;

/// `committed`, `aborted` or `undecided` by `PARTITION:OFFSET`. Those that there was no time for are missing.
pub(crate) async fn fates(
    client: &Client,
    topic: &str,
    places: BTreeSet<(i32, i64)>,
) -> Result<BTreeMap<String, &'static str>, ClientError> {
    let partitions = Vec::from_iter(BTreeSet::from_iter(places.iter().map(|it| it.0)));
    let stable = client.stable_offsets(topic, &partitions).await?;
    let firsts = client.earliest_offsets(topic, &partitions).await?;
    let (mut fates, deadline) = (BTreeMap::new(), Instant::now() + SEARCHING);
    let (mut committed, mut read_to) = (BTreeSet::new(), (-1, 0));
    for (partition, offset) in places.into_iter().filter(|it| Some(&it.1) >= firsts.get(&it.0)) {
        let is_decided = Some(&offset) < stable.get(&partition);
        if is_decided && (partition, offset) >= read_to {
            let config = ConsumerConfig { committed_only: true, ..config() };
            let mut consumer = Consumer::at(client, topic, [(partition, offset)].into(), config);
            committed.clear();
            while !consumer.has_reached(&[(partition, offset + 1)].into()) {
                if Instant::now() >= deadline {
                    return Ok(fates);
                }
                // A fetch with only aborted records moves the position, and returns nothing.
                if let Some(fetched) =
                    consumer.next_before(Instant::now() + SEARCHING / 100).await?
                {
                    records(&fetched, fetched.from, |_, record| {
                        _ = committed.insert(record.offset.0)
                    });
                }
            }
            read_to = (partition, consumer.returned()[&partition]);
        }
        let fate = match committed.contains(&offset) {
            _ if !is_decided => "undecided",
            true => "committed",
            false => "aborted",
        };
        fates.insert(format!("{partition}:{offset}"), fate);
    }
    Ok(fates)
}
