//! The partitions of a fetch session, and which of them have to be read.
//!
//! ```text
//!          nothing to read            watched, and again nothing to read
//!   busy ───────────────────▶ idle ──────────────────────────────────────▶ left out
//!     ▲                                                                        │
//!     └────────────── its shard or the client reports a change ────────────────┘
//! ```
//!
//! The watch begins before the last read, so no change can fall between the two. A busy partition
//! is never watched: the fetch itself waits for it.

use std::collections::{HashMap, HashSet};
use std::mem;
use std::sync::Arc;

use bytes::Bytes;
use kraft_base::limits::SESSION_REFRESH;
use kraft_base::partitions::Watch;
use kraft_model::limits::MAX_TOPIC_NAME;
use kraft_model::{Offset, TopicPartition};
use proto_kafka::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use proto_kafka::messages::fetch_response::{FetchableTopicResponse, PartitionData};
use proto_kafka::messages::{BrokerId, TopicName};
use proto_kafka::protocol::StrBytes;
use tokio::time::Instant;
use uuid::Uuid;

/// What the result for a partition depends on, besides its log and its position.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Circumstances {
    /// The end of the metadata, which has topics, ACLs and replicas.
    pub metadata: Offset,
    pub version: i16,
    pub committed_only: bool,
    pub is_replica: bool,
    pub rack: String,
}

/// A topic has its name or its id, depending on the version.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Key {
    name: TopicName,
    id: Uuid,
    index: i32,
}

struct Entry {
    wanted: FetchPartition,
    /// Partitions are read in this order. One with records goes to the end, so that none starves.
    turn: u64,
    /// What the client knows.
    told: Option<Marks>,
    is_idle: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Marks {
    high_watermark: i64,
    last_stable: i64,
    log_start: i64,
}

#[derive(Default)]
pub(crate) struct SessionPartitions {
    entries: HashMap<Key, Entry>,
    turns: u64,
    /// The partitions of the request, if the response must have them all.
    whole: Option<Vec<Key>>,
    /// Those that are not left out.
    due: HashSet<Key>,
    /// Those that are being read, each with whether it is watched.
    reading: Vec<(Key, bool)>,
    watch: Arc<Watch>,
    watched: HashMap<TopicPartition, Key>,
    circumstances: Circumstances,
    refreshed: Option<Instant>,
}

impl SessionPartitions {
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(crate) fn has_idle(&self) -> bool {
        self.entries.values().any(|entry| entry.is_idle)
    }

    pub(crate) fn is_whole(&self) -> bool {
        self.whole.is_some()
    }

    /// The request names all partitions, in the order in which they are read.
    pub(crate) fn replace(&mut self, topics: &[FetchTopic]) {
        let (first, mut all) = (self.turns, Vec::with_capacity(self.len()));
        for (key, wanted) in named(topics) {
            let turn = self.next_turn();
            self.want(&key, wanted).turn = turn;
            all.push(key);
        }
        if self.len() > all.len() {
            let others = self.entries.iter().filter(|(_, entry)| entry.turn <= first);
            let others: Vec<_> = others.map(|(key, _)| key.clone()).collect();
            others.iter().for_each(|key| self.forget(key));
        }
        self.whole = Some(all);
    }

    /// The request names the changes.
    pub(crate) fn update(&mut self, topics: &[FetchTopic], forgotten: &[ForgottenTopic]) {
        named(topics).for_each(|(key, wanted)| _ = self.want(&key, wanted));
        for topic in forgotten.iter().filter(|topic| topic.topic.len() <= MAX_TOPIC_NAME) {
            for &index in &topic.partitions {
                self.forget(&Key { name: topic.topic.clone(), id: topic.topic_id, index });
            }
        }
        self.whole = None;
    }

    fn want(&mut self, key: &Key, wanted: &FetchPartition) -> &mut Entry {
        let wanted = wanted.clone().with_unknown_tagged_fields(Default::default());
        let entry = self.entries.entry(key.clone()).or_insert_with(|| {
            self.due.insert(key.clone());
            self.turns += 1;
            Entry { wanted: wanted.clone(), turn: self.turns, told: None, is_idle: false }
        });
        if entry.wanted != wanted {
            (entry.wanted, entry.is_idle) = (wanted, false);
            self.due.insert(key.clone());
        }
        entry
    }

    fn forget(&mut self, key: &Key) {
        self.entries.remove(key);
        self.due.remove(key);
    }

    fn next_turn(&mut self) -> u64 {
        self.turns += 1;
        self.turns
    }

    /// The next read leaves nothing out.
    pub(crate) fn refresh(&mut self) {
        self.due.extend(self.entries.keys().cloned());
        self.refreshed = Some(Instant::now());
    }

    /// Begins a read, and returns its partitions.
    pub(crate) fn read(&mut self, circumstances: &Circumstances) -> Vec<FetchTopic> {
        // Shards keep the watches of forgotten partitions as long as the watch lives.
        if self.watched.len() > 2 * self.len() {
            (self.watch, self.watched) = Default::default();
            self.refreshed = None;
        }
        let is_old = self.refreshed.is_none_or(|at| at.elapsed() >= SESSION_REFRESH);
        if is_old || self.circumstances != *circumstances {
            self.circumstances.clone_from(circumstances);
            self.refresh();
        }
        for key in self.watch.take().iter().filter_map(|id| self.watched.remove(id)) {
            if let Some(entry) = self.entries.get_mut(&key) {
                entry.is_idle = false;
                self.due.insert(key);
            }
        }
        let mut due: Vec<_> = self.due.iter().map(|key| (key, &self.entries[key])).collect();
        due.sort_unstable_by_key(|(_, entry)| entry.turn);
        self.reading = due.iter().map(|&(key, _)| (key.clone(), false)).collect();
        let topics = due.chunk_by(|(one, _), (next, _)| one.is_beside(next)).map(|run| {
            let (Key { name, id, .. }, _) = run[0];
            let partitions = run.iter().map(|(_, entry)| entry.wanted.clone()).collect();
            FetchTopic::default()
                .with_topic(name.clone())
                .with_topic_id(*id)
                .with_partitions(partitions)
        });
        topics.collect()
    }

    /// Of the partitions of this read, those that must be watched before it. `found` has the id of
    /// each that exists, and that the client may read.
    pub(crate) fn newly_watched(
        &mut self,
        found: impl Iterator<Item = Option<TopicPartition>>,
    ) -> Vec<TopicPartition> {
        let mut new = Vec::new();
        for ((key, is_watched), id) in self.reading.iter_mut().zip(found) {
            let Some(id) = id.filter(|_| self.entries[key].is_idle) else { continue };
            *is_watched = true;
            new.extend(self.watched.insert(id, key.clone()).is_none().then_some(id));
        }
        new
    }

    pub(crate) fn watch(&self) -> &Arc<Watch> {
        &self.watch
    }

    /// Whether this read leaves out some partitions.
    pub(crate) fn leaves_out(&self) -> bool {
        self.reading.len() < self.len()
    }

    /// Takes the results of this read, and returns what the client is told.
    pub(crate) fn settle(
        &mut self,
        results: Vec<FetchableTopicResponse>,
    ) -> Vec<FetchableTopicResponse> {
        let results = results.into_iter().flat_map(|topic| topic.partitions);
        let mut told = Vec::new();
        for ((key, is_watched), data) in mem::take(&mut self.reading).into_iter().zip(results) {
            if self.note(&key, is_watched, &data) || self.is_whole() {
                told.push((key, data));
            }
        }
        let Some(all) = self.whole.take() else { return grouped(told) };
        let mut read = told.into_iter().peekable();
        grouped(all.into_iter().filter_map(|key| {
            read.next_if(|(own, _)| *own == key).or_else(|| {
                let data = self.entries[&key].told?.idle(key.index, &self.circumstances);
                Some((key, data))
            })
        }))
    }

    /// Returns whether the result is new to the client.
    fn note(&mut self, key: &Key, is_watched: bool, data: &PartitionData) -> bool {
        let turn = self.next_turn();
        let Some(entry) = self.entries.get_mut(key) else { return false };
        let has_records = data.records.as_ref().is_some_and(|records| !records.is_empty());
        let is_refused = data.error_code != 0 || data.preferred_read_replica.0 >= 0;
        let is_urgent = has_records || is_refused || data.diverging_epoch.epoch >= 0;
        let marks = Marks::of(data);
        // A response also lacks records if it is full.
        let end = if self.circumstances.committed_only {
            marks.last_stable
        } else {
            marks.high_watermark
        };
        entry.is_idle = !is_urgent && entry.wanted.fetch_offset >= end;
        if has_records {
            entry.turn = turn;
        }
        if entry.is_idle && is_watched {
            self.due.remove(key);
        }
        entry.told.replace(marks) != Some(marks) || is_urgent
    }
}

/// The partitions of a request, with names that do not keep its frame.
fn named(topics: &[FetchTopic]) -> impl Iterator<Item = (Key, &FetchPartition)> {
    topics.iter().flat_map(|topic| {
        let (name, id) =
            (TopicName(StrBytes::from_string(topic.topic.to_string())), topic.topic_id);
        topic
            .partitions
            .iter()
            .map(move |it| (Key { name: name.clone(), id, index: it.partition }, it))
    })
}

fn grouped(all: impl IntoIterator<Item = (Key, PartitionData)>) -> Vec<FetchableTopicResponse> {
    let mut topics: Vec<FetchableTopicResponse> = Vec::new();
    for (Key { name, id, .. }, data) in all {
        match topics.last_mut().filter(|last| last.topic_id == id && last.topic == name) {
            Some(last) => last.partitions.push(data),
            None => topics.push(
                FetchableTopicResponse::default()
                    .with_topic(name)
                    .with_topic_id(id)
                    .with_partitions(vec![data]),
            ),
        }
    }
    topics
}

impl Key {
    /// Whether both are of one topic.
    fn is_beside(&self, other: &Key) -> bool {
        self.id == other.id && self.name == other.name
    }
}

impl Marks {
    fn of(data: &PartitionData) -> Marks {
        let (high_watermark, last_stable) = (data.high_watermark, data.last_stable_offset);
        Marks { high_watermark, last_stable, log_start: data.log_start_offset }
    }

    /// The result for a partition that is left out.
    fn idle(self, index: i32, circumstances: &Circumstances) -> PartitionData {
        PartitionData::default()
            .with_partition_index(index)
            .with_high_watermark(self.high_watermark)
            .with_last_stable_offset(self.last_stable)
            .with_log_start_offset(self.log_start)
            .with_preferred_read_replica(BrokerId(-1))
            .with_aborted_transactions(circumstances.committed_only.then(Vec::new))
            .with_records(Some(Bytes::new()))
    }
}
