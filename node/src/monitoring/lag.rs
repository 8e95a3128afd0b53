//! The lag of consumer groups, for the metrics endpoint.
//!
//! ```text
//!   coordinators ──▶ committed offsets ──┐
//!                                        ├──▶ text
//!   leaders ──▶ high watermarks ─────────┘
//! ```
//!
//! Each broker reports the groups that it coordinates. A follower's high watermark can be old, so
//! those of all partitions come from their leaders. A lag that is unknown is left out, and counted.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt::Write;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use futures_util::future::join_all;
use kraft_base::limits::{METRICS_OFFSETS, METRICS_PEER_TIME, METRICS_REUSE};
use kraft_broker::coordinator::GroupCoordinators;
use kraft_broker::shard::Partitions;
use kraft_model::group::GroupState;
use kraft_model::metadata::{Image, Topic};
use kraft_model::{NodeId, Offset, TopicPartition};
use tokio::sync::{Mutex, watch};
use tokio::time::timeout;

use crate::monitoring::samples::{escaped, header};

/// The committed offsets and lags of the groups that this broker coordinates.
pub(crate) struct GroupLags {
    pub groups: GroupCoordinators,
    pub partitions: Partitions,
    pub images: watch::Receiver<Arc<Image>>,
    /// `inter.broker.listener.name`
    pub listener: String,
    pub last: Mutex<Option<(Instant, Bytes)>>,
}

impl GroupLags {
    /// The metrics in OpenMetrics' text format. One collection runs at a time, and scrapes at the
    /// same time share it.
    pub(crate) async fn text(&self) -> Bytes {
        let mut last = self.last.lock().await;
        if let Some((at, text)) = &*last
            && at.elapsed() < METRICS_REUSE
        {
            return text.clone();
        }
        let text = self.collect().await;
        *last = Some((Instant::now(), text.clone()));
        text
    }

    /// Work that grows with the number of groups runs on a thread that may be busy for long.
    async fn collect(&self) -> Bytes {
        let known =
            Known { groups: self.groups.committed().await, image: self.images.borrow().clone() };
        let wanted = kraft_platform::spawn_blocking(move || (known.by_leader(), known));
        let Ok((wanted, known)) = wanted.await else { return Bytes::new() };
        let of_leader = async |(leader, partitions): (NodeId, BTreeSet<TopicPartition>)| {
            let endpoint = known.image.endpoint(leader, &self.listener)?;
            let partitions: Vec<TopicPartition> = partitions.into_iter().collect();
            let found = self.partitions.high_watermarks(leader, endpoint, &partitions);
            timeout(METRICS_PEER_TIME, found).await.ok()
        };
        let found = join_all(wanted.into_iter().map(of_leader)).await;
        let ends: HashMap<TopicPartition, Offset> = found.into_iter().flatten().flatten().collect();
        let text = kraft_platform::spawn_blocking(move || known.text(&ends)).await;
        text.map(Bytes::from).unwrap_or_default()
    }
}

struct Known {
    groups: Vec<GroupState>,
    image: Arc<Image>,
}

/// An offset that a group has committed.
struct CommittedOffset<'a> {
    group: &'a str,
    topic: &'a Topic,
    partition: i32,
    offset: i64,
}

impl CommittedOffset<'_> {
    fn labels(&self, kind: &str) -> String {
        let (group, topic, partition) = (escaped(self.group), &self.topic.name, self.partition);
        format!("{{{kind}=\"{group}\",topic=\"{topic}\",partition=\"{partition}\"}}")
    }

    fn id(&self) -> TopicPartition {
        TopicPartition { topic: self.topic.id, partition: self.partition }
    }
}

impl Known {
    /// The committed offsets for partitions that exist.
    fn offsets(&self) -> impl Iterator<Item = CommittedOffset<'_>> {
        let groups = self.groups.iter().flat_map(|state| {
            state.groups().filter_map(|(group, _)| Some((group, state.offsets(group)?)))
        });
        let topics = groups.flat_map(move |(group, topics)| {
            topics.iter().filter_map(move |(name, partitions)| {
                Some((group, self.image.topic_named(name)?, partitions))
            })
        });
        let offsets = topics.flat_map(|(group, topic, partitions)| {
            partitions.iter().map(move |(&partition, stored)| CommittedOffset {
                group,
                topic,
                partition,
                offset: stored.committed.offset.0,
            })
        });
        offsets.filter(|it| it.topic.partitions.contains_key(&it.partition))
    }

    /// The same for share groups: the start offset plus the finished records above it, from which the lag follows (S8).
    fn shared(&self) -> impl Iterator<Item = CommittedOffset<'_>> {
        let groups = self.groups.iter().flat_map(GroupState::share_groups);
        let offsets = groups.flat_map(move |(group, it)| {
            it.partitions().filter_map(move |(at, granted)| {
                let (topic, stored) = (self.image.topics.get(&at.topic)?, granted.offset());
                let offset = stored.start.0 + stored.standing.finished;
                Some(CommittedOffset { group, topic, partition: at.partition, offset })
            })
        });
        offsets.take(METRICS_OFFSETS)
    }

    fn by_leader(&self) -> BTreeMap<NodeId, BTreeSet<TopicPartition>> {
        let mut wanted: BTreeMap<NodeId, BTreeSet<TopicPartition>> = BTreeMap::new();
        let read = self.offsets().take(METRICS_OFFSETS).chain(self.shared());
        for topic in BTreeMap::from_iter(read.map(|it| (it.topic.id, it.topic))).into_values() {
            for (&partition, state) in &topic.partitions {
                if let Some(leader) = state.leader {
                    wanted
                        .entry(leader)
                        .or_default()
                        .insert(TopicPartition { topic: topic.id, partition });
                }
            }
        }
        wanted
    }

    fn text(&self, ends: &HashMap<TopicPartition, Offset>) -> String {
        let mut offsets = header(OFFSET, "Offset that the group has committed");
        let mut lags = header(LAG, "Records between the committed offset and the high watermark");
        let mut all = self.offsets();
        let mut unknown = BTreeMap::<(&str, &str), usize>::new();
        let mut to_read = HashMap::new();
        for it in all.by_ref().take(METRICS_OFFSETS) {
            let labels = it.labels("consumergroup");
            // Writing into a string does not fail.
            let _ = writeln!(offsets, "{OFFSET}{labels} {}", it.offset);
            // Without an offset, a partition counts unless it is known to have no records.
            let without_offsets =
                *to_read.entry(it.topic.id).or_insert_with(|| maybe_written(it.topic, ends));
            let count = unknown.entry((it.group, &it.topic.name)).or_insert(without_offsets);
            let end = ends.get(&it.id()).map(|end| end.0);
            *count -= usize::from(end != Some(0));
            match end.filter(|end| *end >= it.offset) {
                Some(end) => _ = writeln!(lags, "{LAG}{labels} {}", end - it.offset),
                None => *count += 1,
            }
        }
        lags += &header(
            UNKNOWN,
            "Partitions without an offset, with one beyond the end, or without a leader",
        );
        for ((group, topic), count) in unknown {
            let group = escaped(group);
            let _ =
                writeln!(lags, "{UNKNOWN}{{consumergroup=\"{group}\",topic=\"{topic}\"}} {count}");
        }
        lags += &header(SHARE_LAG, "Records that the share group has not finished");
        for it in self.shared() {
            if let Some(end) = ends.get(&it.id()) {
                let _ = writeln!(
                    lags,
                    "{SHARE_LAG}{} {}",
                    it.labels("group"),
                    (end.0 - it.offset).max(0)
                );
            }
        }
        let omitted = header(OMITTED, "Committed offsets that this response leaves out");
        format!("{offsets}{lags}{omitted}{OMITTED} {}\n", all.count())
    }
}

/// The number of partitions that are not known to be empty.
fn maybe_written(topic: &Topic, ends: &HashMap<TopicPartition, Offset>) -> usize {
    let ids =
        topic.partitions.keys().map(|&partition| TopicPartition { topic: topic.id, partition });
    ids.filter(|id| ends.get(id) != Some(&Offset::ZERO)).count()
}

/// The names that common exporters use, so that existing dashboards and alerts work.
const OFFSET: &str = "kafka_consumergroup_current_offset";
const LAG: &str = "kafka_consumergroup_lag";
const UNKNOWN: &str = "kraft_consumergroup_partitions_without_lag";
const SHARE_LAG: &str = "kraft_share_group_lag";
const OMITTED: &str = "kraft_consumergroup_offsets_omitted";

#[cfg(test)]
mod tests {
    use kraft_model::TopicId;
    use kraft_model::group::{Committed, Record, StoredOffset};
    use kraft_model::metadata::Partition;

    use super::*;

    const TOPIC: TopicId = TopicId(7);

    fn known() -> Known {
        let partitions = [0, 1, 3].map(|number| (number, Partition::default()));
        let topic = Topic { id: TOPIC, name: "t".into(), partitions: partitions.into() };
        let mut image = Image::default();
        image.topic_ids.insert("t".into(), TOPIC);
        image.topics.insert(TOPIC, Arc::new(topic));
        let record = |(topic, partition): (&str, i32)| {
            let committed =
                Committed { offset: Offset(5), leader_epoch: None, metadata: String::new() };
            let stored = StoredOffset { committed, topic_id: TOPIC, at: 0, expires: None };
            let (group, topic, stored) = ("a\"b\\".to_owned(), topic.to_owned(), Some(stored));
            Record::Offset { group, topic, partition, stored }
        };
        let records = [("t", 0), ("t", 1), ("t", 2), ("deleted", 0)].map(record);
        let mut state = serde_json::to_value(GroupState::default()).expect("a state is JSON");
        state[1] = serde_json::to_value(records).expect("records are JSON");
        let state: GroupState = serde_json::from_value(state).expect("a state has records");
        Known { groups: vec![state], image: Arc::new(image) }
    }

    #[test]
    fn a_lag_that_is_unknown_is_left_out_and_counted() {
        let at = |partition, end| (TopicPartition { topic: TOPIC, partition }, Offset(end));
        let group = r#"consumergroup="a\"b\\",topic="t""#;
        let labels = |partition| format!(r#"{{{group},partition="{partition}"}}"#);
        // Partition 0 has no leader, or ends before its offset. Partition 3 has no offset.
        for (ends, unknown) in
            [(vec![at(3, 0)], 1), (vec![at(0, 0), at(3, 0)], 1), (vec![at(0, 4), at(3, 1)], 2)]
        {
            let text = known().text(&ends.into_iter().chain([at(1, 7)]).collect());
            let samples: Vec<&str> = text.lines().filter(|line| !line.starts_with('#')).collect();
            let expected = [
                format!("{OFFSET}{} 5", labels(0)),
                format!("{OFFSET}{} 5", labels(1)),
                format!("{LAG}{} 2", labels(1)),
                format!("{UNKNOWN}{{{group}}} {unknown}"),
                format!("{OMITTED} 0"),
            ];
            assert_eq!(samples, expected);
        }
    }
}
