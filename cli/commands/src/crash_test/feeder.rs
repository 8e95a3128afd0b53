//! Writes the input, little by little.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::{Duration, Instant};

use kraft_admin::registry::Registry;
use kraft_admin::requests::topics;
use kraft_client::{Client, NewTopic, Producer, ProducerConfig, partition_of_key};
use kraft_formats::moment::now_ms;
use kraft_output::{Context, Failure};
use kraft_records::NewRecord;
use kraft_verdict::crash::{Partition, Record};

use super::decoder::Decoder;
use super::input::{Input, InputRecord};
use super::schemas::encoded;
use crate::new_cluster::NewClusterArgs;
use kraft_admin::writing::Encoder;
use kraft_formats::records::FileRecord;

/// At a steady pace, the whole input takes so long.
const STEADY: Duration = Duration::from_secs(3);
const TRANSACTIONAL_ID: &str = "kraft-crash-test";

#[derive(Clone, Copy)]
pub(super) enum Pace {
    Stopped,
    Steady,
    /// What is allowed would last so long at the first rate. The rate falls with the rest, so a wait of unknown length
    /// has input until its end.
    Fading(Duration),
}

pub(super) struct Feeder<'a> {
    input: &'a Input,
    client: Client,
    /// For the input's encodings, with the ids of this scenario.
    encoders: Vec<Encoder>,
    decoder: Decoder,
    /// The numbers of partitions.
    pub topics: BTreeMap<String, usize>,
    producers: BTreeMap<Partition, Producer>,
    pub pace: Pace,
    fed: usize,
    allowed: usize,
    /// The part of a record that has become due.
    credit: f64,
    looked: Instant,
}

impl<'a> Feeder<'a> {
    /// Creates the topics that do not exist, and registers their schemas.
    pub(super) async fn open(
        client: &Client,
        registry: Option<&Registry>,
        new: &NewClusterArgs,
        input: &'a Input,
    ) -> Result<Feeder<'a>, Failure> {
        let mut counts = BTreeMap::new();
        for (name, &partitions) in &input.topics {
            topics::create(client, &NewTopic { partitions, ..NewTopic::named(name) }, true, false)
                .await?;
            let topic = client.topic(name).await.doing(|| format!("cannot feed '{name}'"))?;
            counts.insert(name.clone(), topic.partitions.len());
        }
        let is_beyond = |it: &&InputRecord| {
            it.content.partition.is_some_and(|index| index as usize >= counts[&it.topic])
        };
        if let Some(InputRecord { topic, origin, .. }) =
            input.records.iter().chain(&input.aborted).find(is_beyond)
        {
            return Err(Failure::new(format!("cannot feed '{topic}'"))
                .because(format!("{origin} names a partition beyond its {}", counts[topic]))
                .next(format!("raise the number in --topic {topic}:{}", counts[topic])));
        }
        let mut encoders = Vec::new();
        for encoding in &input.encodings {
            encoders.push(encoding.encoder(new, registry).await?);
        }
        Ok(Feeder {
            input,
            encoders,
            decoder: Decoder::of(registry),
            client: client.clone(),
            topics: counts,
            producers: BTreeMap::new(),
            pace: Pace::Stopped,
            fed: 0,
            allowed: 0,
            credit: 0.0,
            looked: Instant::now(),
        })
    }

    /// Lets the input flow up to this part of the whole.
    pub(super) fn allow(&mut self, part: f64) {
        self.allowed =
            self.allowed.max(((self.input.records.len() as f64 * part).round() as usize).max(1));
    }

    /// Whether all that is allowed was fed.
    pub(super) fn is_idle(&self) -> bool {
        self.fed >= self.allowed
    }

    /// Feeds what has become due.
    pub(super) async fn flow(&mut self) -> Result<(), Failure> {
        let elapsed = std::mem::replace(&mut self.looked, Instant::now())
            .elapsed()
            .min(Duration::from_millis(100));
        self.credit += match self.pace {
            Pace::Stopped => 0.0,
            Pace::Steady => self.input.records.len() as f64 * elapsed.div_duration_f64(STEADY),
            Pace::Fading(time) => (self.allowed - self.fed) as f64 * elapsed.div_duration_f64(time),
        };
        let due = self.credit as usize;
        self.credit -= due as f64;
        self.feed(due).await
    }

    /// Feeds this part of what is still allowed, at once.
    pub(super) async fn burst(&mut self, part: f64) -> Result<(), Failure> {
        self.feed(((self.allowed - self.fed) as f64 * part).ceil() as usize).await
    }

    /// Feeds the last tenth once more. Returns the number of its records.
    pub(super) async fn repeat(&mut self) -> Result<usize, Failure> {
        let again = self.fed - self.fed.div_ceil(10)..self.fed;
        for index in again.clone() {
            self.send(index).await?;
        }
        Ok(again.len())
    }

    /// Writes one of the aborted records.
    pub(super) async fn abort(&mut self, index: usize) -> Result<Record, Failure> {
        let record = &self.input.aborted[index];
        let content = self.content(record)?;
        let partition = self.partition(&record.topic, &content, index);
        let write = async |it: &NewRecord<'_>| {
            self.client.write_aborted(TRANSACTIONAL_ID, (&partition.0, partition.1), it).await
        };
        content
            .send(now_ms() as i64, write)
            .await
            .doing(|| format!("cannot feed {}", record.origin))?;
        self.decoder.learn(&content, true).await?;
        Ok(self.decoder.record((partition, -1), &content))
    }

    pub(super) async fn flush(&self) -> Result<(), Failure> {
        for ((topic, _), producer) in &self.producers {
            producer.flush().await.doing(|| format!("cannot feed '{topic}'"))?;
        }
        Ok(())
    }

    async fn feed(&mut self, most: usize) -> Result<(), Failure> {
        for index in (self.fed..self.allowed).take(most) {
            self.send(index).await?;
            self.fed += 1;
        }
        Ok(())
    }

    /// As it is written.
    fn content(&self, record: &'a InputRecord) -> Result<Cow<'a, FileRecord>, Failure> {
        let Some(index) = record.encoding else { return Ok(Cow::Borrowed(&record.content)) };
        encoded(&record.content, &self.encoders[index])
            .map(Cow::Owned)
            .map_err(|why| Failure::new(format!("cannot feed {}", record.origin)).because(why))
    }

    /// The same in each scenario, so that each record has the same offset.
    fn partition(&self, topic: &str, record: &FileRecord, index: usize) -> Partition {
        let count = self.topics[topic];
        let chosen = record.key.as_ref().map_or(index % count, |key| partition_of_key(key, count));
        (topic.to_owned(), record.partition.unwrap_or(chosen as i32))
    }

    async fn send(&mut self, index: usize) -> Result<(), Failure> {
        let record = &self.input.records[index];
        let failed = || format!("cannot feed '{}', at or before {}", record.topic, record.origin);
        let content = self.content(record)?;
        let partition = self.partition(&record.topic, &content, index);
        let config = ProducerConfig { partition: Some(partition.1), ..ProducerConfig::default() };
        let producer = match self.producers.entry(partition) {
            Entry::Occupied(open) => open.into_mut(),
            Entry::Vacant(new) => {
                new.insert(Producer::open(&self.client, &record.topic, config).await.doing(failed)?)
            }
        };
        content.send(now_ms() as i64, async |it| producer.send_record(it).await).await.doing(failed)
    }
}
