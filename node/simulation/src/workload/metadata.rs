//! Asks single brokers for the metadata.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_client::{ClientOptions, Connection};
use proto_kafka::messages::metadata_request::MetadataRequestTopic;
use proto_kafka::messages::{MetadataRequest, MetadataResponse, TopicName};
use proto_kafka::protocol::StrBytes;
use tokio::time::sleep;

use super::{PARTITIONS, TOPIC, Workload};

const PATIENCE: Duration = Duration::from_secs(5);

/// The topic exists. A broker that has known it once knows it from then on, also after a restart.
pub(super) async fn run(broker: String, shared: Workload) {
    let (options, mut has_known) = (ClientOptions::new(Vec::new()), false);
    // Some clients wait for a broker that does not run, and ask as soon as it listens.
    let is_eager = fastrand::bool();
    loop {
        let Ok(connection) = Connection::open(&broker, &options).await else {
            sleep(Duration::from_millis(fastrand::u64(0..if is_eager { 2 } else { 300 }))).await;
            continue;
        };
        while let Ok(found) = connection.call(&request(), PATIENCE).await {
            let count = found.topics.len();
            if count != 1 {
                let what = format!("{broker} answers {count} times about one topic");
                shared.borrow_mut().history.breaks(what);
            }
            let knows = found.topics.iter().all(|it| it.partitions.len() == PARTITIONS as usize);
            if has_known && !knows {
                let what = format!("{broker} has forgotten the topic: {found:?}");
                shared.borrow_mut().history.breaks(what);
            }
            // librdkafka would forget all addresses.
            if found.brokers.is_empty() {
                shared.borrow_mut().history.breaks(format!("{broker} lists no broker: {found:?}"));
            }
            has_known |= knows;
            if fastrand::u8(..8) == 0 {
                break;
            }
            sleep(Duration::from_millis(fastrand::u64(0..300))).await;
        }
        sleep(Duration::from_millis(fastrand::u64(0..if is_eager { 2 } else { 300 }))).await;
    }
}

/// It names the topic twice.
fn request() -> MetadataRequest {
    let name = TopicName(StrBytes::from_static_str(TOPIC));
    let topic = MetadataRequestTopic::default().with_name(Some(name));
    MetadataRequest::default().with_topics(Some(vec![topic.clone(), topic]))
}

/// Waits until all brokers have the same metadata.
pub(super) async fn agree(brokers: &[String]) {
    let options = ClientOptions::new(Vec::new());
    loop {
        let mut views = Vec::new();
        for broker in brokers {
            let Ok(connection) = Connection::open(broker, &options).await else { continue };
            let request = MetadataRequest::default().with_topics(None);
            let found = connection.call(&request, PATIENCE).await;
            views.extend(found.map(view));
        }
        if views.len() == brokers.len() && views.iter().all(|view| *view == views[0]) {
            return;
        }
        sleep(Duration::from_millis(200)).await;
    }
}

fn view(found: MetadataResponse) -> BTreeMap<String, String> {
    let topics = found.topics.into_iter();
    topics.map(|topic| (format!("{:?}", topic.name), format!("{topic:?}"))).collect()
}
