//! The partitions' high watermarks, from their leaders or from checkpoints.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use kraft_admin::access::Access;
use kraft_client::{Client, ClientOptions};
use kraft_model::collect::CollectByInsert;
use kraft_model::invariant::replica::electable;
use kraft_model::metadata::Image;
use kraft_model::{ErrorCode, NodeId, Offset, TopicPartition};

use super::broker_dirs::Brokers;

/// How long a leader may take to respond.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Asks each leader once for all its partitions. Where the leader is down, takes the highest checkpoint of an
/// electable replica.
pub(super) async fn high_watermarks(
    access: &Access,
    image: &Image,
    brokers: &Brokers<'_>,
    wanted: &[TopicPartition],
) -> BTreeMap<TopicPartition, Result<Offset, String>> {
    let mut found = BTreeMap::new();
    let mut led: BTreeMap<NodeId, Vec<TopicPartition>> = BTreeMap::new();
    for id in wanted {
        let Some((topic, partition)) = image.topic(id.topic).zip(image.partition(*id)) else {
            continue;
        };
        match partition
            .leader
            .filter(|leader| brokers.get(leader).is_some_and(|broker| broker.runs))
        {
            Some(leader) => led.entry(leader).or_default().push(*id),
            None => {
                let key = (topic.name.to_string(), id.partition);
                let known = electable(partition).iter().filter_map(|member| brokers.get(member));
                let marks = known.filter_map(|broker| broker.high_watermarks.get(&key).copied());
                found.insert(*id, Ok(marks.max().unwrap_or(Offset::ZERO)));
            }
        }
    }
    let asked = led.iter().filter_map(|(leader, partitions)| {
        let port = brokers.get(leader)?.node.broker_port?;
        let options = access.options(vec![format!("127.0.0.1:{port}")]);
        let client = Client::new(ClientOptions {
            connect_timeout: TIMEOUT,
            request_timeout: TIMEOUT,
            ..options
        });
        Some(ask(image, client, *leader, partitions))
    });
    found.extend(join_all(asked).await.into_iter().flatten());
    found
}

async fn ask(
    image: &Image,
    client: Client,
    leader: NodeId,
    partitions: &[TopicPartition],
) -> BTreeMap<TopicPartition, Result<Offset, String>> {
    let question = |id: &TopicPartition| {
        let topic = image.topic(id.topic)?;
        Some((&*topic.name, id.partition, image.partition(*id)?.leader_epoch.0))
    };
    let asked: Vec<_> = partitions.iter().filter_map(question).collect();
    let answers = match client.high_watermarks(&asked).await {
        Ok(answers) => answers,
        Err(error) => {
            let why = format!("its leader, node {leader}, did not respond: {error}");
            return partitions.iter().map(|id| (*id, Err(why.clone()))).collect_by_insert();
        }
    };
    let answer = |id: &TopicPartition| {
        let key = (image.topic(id.topic)?.name.to_string(), id.partition);
        let found = answers.get(&key)?.map(Offset).map_err(|code| {
            let known = ErrorCode::from_code(code).map(|code| format!("{code:?}"));
            let code = known.unwrap_or_else(|| code.to_string());
            format!("its leader, node {leader}, reported no high watermark: {code}")
        });
        Some((*id, found))
    };
    partitions.iter().filter_map(answer).collect_by_insert()
}
