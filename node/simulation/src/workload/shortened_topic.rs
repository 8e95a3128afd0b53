//! A topic whose first records are deleted, often up to the middle of a batch. A follower that was away begins
//! there.

use std::rc::Rc;
use std::time::Duration;

use kraft_client::{Client, NewTopic};
use proto_kafka::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use proto_kafka::messages::{DeleteRecordsRequest, TopicName};
use proto_kafka::protocol::StrBytes;

use super::{Workload, create, pause, producer};
use crate::clock;
use crate::history::History;

const TOPIC: &str = "diary";

pub(super) async fn run(client: Client, shared: Workload) {
    let topic = NewTopic { partitions: Some(1), ..NewTopic::named(TOPIC) };
    create(&client, &topic, &shared).await;
    let (mut history, mut confirmed) = (History::default(), 0);
    // A follower that returns later has no other chance than to begin where the log begins then.
    let mut last = clock::elapsed() + Duration::from_millis(fastrand::u64(0..20_000));
    while !shared.borrow().is_over {
        let Ok(producer) = producer::open(&client, TOPIC, 0).await else { continue };
        loop {
            let lend = |change: &mut dyn FnMut(&mut History)| change(&mut history);
            let written = producer::write_some(&producer, 0, lend).await;
            if written.is_err() || shared.borrow().is_over {
                break;
            }
            if clock::elapsed() < last {
                // The leader may have changed.
                let has_missed_it =
                    shorten(&client, &shared, &mut confirmed).await.unwrap_or(false);
                if has_missed_it && fastrand::bool() {
                    last = Duration::ZERO;
                }
            }
            pause(&shared, 200).await;
        }
    }
}

/// Deletes all records except the last few. Returns whether a follower is away.
async fn shorten(client: &Client, shared: &Workload, confirmed: &mut i64) -> Option<bool> {
    let judge = Rc::clone(&shared.borrow().judge);
    let start = *client.earliest_offsets(TOPIC, &[0]).await.ok()?.get(&0)?;
    if start < *confirmed && !judge.has_recovered(TOPIC) {
        shared
            .borrow_mut()
            .history
            .breaks(format!("a confirmed deletion stays: {start} is below {confirmed}"));
    }
    let ends = client.latest_offsets(TOPIC, &[0]).await.ok()?;
    let before = (ends.get(&0)? - fastrand::i64(0..4)).max(0);
    let topic = client.refresh_topic(TOPIC).await.ok()?;
    let found = topic.partitions.first()?;
    let partition = DeleteRecordsPartition::default().with_partition_index(0).with_offset(before);
    let topic = DeleteRecordsTopic::default()
        .with_name(TopicName(StrBytes::from_static_str(TOPIC)))
        .with_partitions(vec![partition]);
    let request = DeleteRecordsRequest::default().with_timeout_ms(1_000).with_topics(vec![topic]);
    let connection = client.broker(found.leader?).await.ok()?;
    let response = connection.call(&request, Duration::from_secs(1)).await.ok()?;
    let result = response.topics.first()?.partitions.first()?;
    if result.error_code == 0 {
        *confirmed = result.low_watermark;
    }
    Some(found.isr.len() < found.replicas.len())
}
